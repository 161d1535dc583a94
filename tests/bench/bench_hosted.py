#!/usr/bin/env python3
"""Small commits as a user of `sluice serve` gets them: clients of the control socket, each with one row at a time.

    bench_hosted.py SLUICE FOLDER SECONDS CLIENTS

One process keeps all connections busy, as pgbench does. Prints a JSON line per measure, like the peers."""
import json
import os
import select
import socket
import subprocess
import sys
import tempfile
import time

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "n": "int32"}}}}
REQUEST = (json.dumps({"jsonrpc": "2.0", "id": 1, "method": "submit", "params": {
    "graph": "G", "command": "mutate", "words": ["G", "--json"], "text": '{"op":"insert","node":"P","set":{"id":%d,"n":1}}\n'}}) + "\n").encode()


class Client:
    def __init__(self, path, supervisor):
        self.socket = socket.socket(socket.AF_UNIX)
        while self.socket.connect_ex(path) != 0:
            if supervisor.poll() is not None:
                sys.exit("the supervisor has ended")
            time.sleep(0.01)
        self.answers = self.socket.makefile("rb")
        self.since, self.latencies = 0.0, []

    def ask(self, key):
        self.since = time.perf_counter()
        self.socket.sendall(REQUEST % key)

    def take_answer(self):
        answer = self.answers.readline()
        if b'"exit":0' not in answer:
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


def main(sluice, folder, seconds, count):
    graph = os.path.join(folder, "G")
    with tempfile.TemporaryDirectory(dir="/tmp") as short:  # the path of a socket is bounded
        path = short + "/socket"
        config = {"socket": path, "workers": count, "graphs": [{"path": graph, "max_jobs": count}]}
        for name, document in (("/schema.json", SCHEMA), ("/config.json", config)):
            with open(short + name, "w") as file:
                json.dump(document, file)
        subprocess.run([sluice, "init", graph, "--schema", short + "/schema.json"], check=True, capture_output=True)
        with subprocess.Popen([sluice, "serve", "--config", short + "/config.json"], stderr=subprocess.DEVNULL) as supervisor:
            try:
                clients = [Client(path, supervisor) for _ in range(count)]
                spent = race(clients, seconds)
            finally:
                supervisor.terminate()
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
    if len(sys.argv) != 5:
        sys.exit(__doc__)
    main(sys.argv[1], os.path.abspath(sys.argv[2]), float(sys.argv[3]), int(sys.argv[4]))
