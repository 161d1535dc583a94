#!/usr/bin/env python3
"""Small commits as a user of `sluice serve` gets them: clients of the control socket or the HTTP API, each with one row at a time.

    bench_hosted.py SLUICE FOLDER SECONDS CLIENTS socket|http

One process keeps all connections busy, as pgbench does. Prints a JSON line per measure, like the peers."""
import json
import os
import select
import socket
import subprocess
import sys
import time

from harness.parts.api import TOKEN, hosting

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "n": "int32"}}}}
REQUEST = (json.dumps({"jsonrpc": "2.0", "id": 1, "method": "submit", "params": {
    "graph": "G", "operation": "mutate", "request": {"text": '{"op":"insert","node":"P","set":{"id":%d,"n":1}}\n'}}}) + "\n").encode()
RECORD = b'{"op":"insert","node":"P","set":{"id":%d,"n":1}}\n'
POST = b"POST /v1/graphs/G/mutate HTTP/1.1\r\nHost: bench\r\nAuthorization: Bearer " + TOKEN.encode()
POST += b"\r\nContent-Length: %d\r\n\r\n%s"


class Client:
    def __init__(self, family, address):
        self.socket, self.http = socket.socket(family), family == socket.AF_INET
        self.socket.connect(address)
        self.since, self.latencies = 0.0, []

    def ask(self, key):
        self.since = time.perf_counter()
        self.socket.sendall(POST % (len(RECORD % key), RECORD % key) if self.http else REQUEST % key)

    def take_answer(self):
        answer = b""
        while not answer.endswith(b"}\n") and (more := self.socket.recv(65536)):
            answer += more
        if (b"HTTP/1.1 200" if self.http else b'"exit":0') not in answer:
            sys.exit("a commit failed: %r" % answer)
        self.latencies.append(time.perf_counter() - self.since)


def race(clients, seconds):
    """Returns how long it took until the last answer."""
    busy, ready = {client.socket.fileno(): client for client in clients}, select.epoll()
    began, key = time.perf_counter(), 0
    for key, client in enumerate(clients):
        ready.register(client.socket, select.EPOLLIN)
        client.ask(key)
    while busy:
        for number, _ in ready.poll():
            busy[number].take_answer()
            key += 1
            if time.perf_counter() - began < seconds:
                busy[number].ask(key)
            else:
                ready.unregister(busy.pop(number).socket)
    return time.perf_counter() - began


def main(sluice, folder, seconds, count, transport):
    graph = os.path.join(folder, "G")
    subprocess.run([sluice, "init", graph, "--schema", "-"], input=json.dumps(SCHEMA).encode(), check=True, capture_output=True)
    with hosting(sluice, graph, count, max_jobs=count) as (path, port):
        place = (socket.AF_INET, ("127.0.0.1", port)) if transport == "http" else (socket.AF_UNIX, path)
        clients = [Client(*place) for _ in range(count)]
        spent = race(clients, seconds)
    latencies = sorted(latency for client in clients for latency in client.latencies)
    stored = subprocess.run([sluice, "scan", graph, "P", "--json"], check=True, capture_output=True).stdout.count(b"\n")
    if stored != len(latencies):
        sys.exit("%d commits were answered, %d rows are there" % (len(latencies), stored))
    counts = [len(client.latencies) for client in clients]
    for measure, unit, value in (("commits", "/s", len(latencies) / spent), ("p50", "us", 1e6 * latencies[len(latencies) // 2]),
                                 ("p99", "us", 1e6 * latencies[len(latencies) * 99 // 100]),
                                 ("least of one writer", "commits", min(counts)), ("most of one writer", "commits", max(counts))):
        print(json.dumps({"measure": measure, "unit": unit, "value": value}))


if __name__ == "__main__":
    if len(sys.argv) != 6:
        sys.exit(__doc__)
    main(sys.argv[1], os.path.abspath(sys.argv[2]), float(sys.argv[3]), int(sys.argv[4]), sys.argv[5])
