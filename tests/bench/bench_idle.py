#!/usr/bin/env python3
"""Lookups over Bolt on a host with default settings, with and without four idle connections for each of its tenants.

    bench_idle.py SLUICE FOLDER SECONDS TENANTS

It fails if a connection is refused or lost. Memory is the growth of the Bolt process and the supervisor, without the
kernel's part. Prints a JSON line per measure."""

import hashlib
import json
import os
import re
import resource
import shutil
import socket
import statistics
import struct
import subprocess
import sys
import tempfile
import time

from bench_tenants import SCHEMA, Client

POOL = 4
QUIET, IDLE = "without idle connections", "beside idle connections"
HELLO, RUN, PULL, SUCCESS, RECORD = 0x01, 0x10, 0x3F, 0x70, 0x71
LOOKUP = "MATCH (p:P {id: $id}) RETURN p.v"
REST_SECONDS = 0.5  # for the host to release what idle and closed connections hold


def pack(value):
    if isinstance(value, int):
        return b"\xcb" + struct.pack(">q", value)
    if isinstance(value, str):
        return b"\xd0" + bytes([len(value)]) + value.encode()
    return bytes([0xA0 + len(value)]) + b"".join(pack(key) + pack(item) for key, item in value.items())


def message(tag, *fields):
    body = bytes([0xB0 + len(fields), tag]) + b"".join(map(pack, fields))
    return struct.pack(">H", len(body)) + body + b"\0\0"


class Bolt:
    """A bare client, since a driver's own time would hide the host's."""

    def __init__(self, port, tenant):
        self.socket = socket.create_connection(("127.0.0.1", port))
        self.file = self.socket.makefile("rb")
        self.socket.sendall(b"\x60\x60\xb0\x17" + b"\0\0\0\5".ljust(16, b"\0"))
        self.file.read(4)
        self.exchange(message(HELLO, {"principal": tenant, "credentials": tenant}), [SUCCESS])

    def exchange(self, request, tags):
        self.socket.sendall(request)
        for tag in tags:
            body = b""
            while size := int.from_bytes(self.file.read(2), "big"):
                body += self.file.read(size)
            if body[1:2] != bytes([tag]):
                sys.exit("a connection was not served: %r" % body)

    def look_up(self):
        self.exchange(message(RUN, LOOKUP, {"id": 7}, {}) + message(PULL, {"n": -1}), [SUCCESS, RECORD, SUCCESS])

    def close(self):
        self.file.close()
        self.socket.close()


def time_lookups(client, seconds):
    latencies, until = [], time.perf_counter() + seconds
    while len(latencies) < 3 or time.perf_counter() < until:
        began = time.perf_counter()
        client.look_up()
        latencies.append(time.perf_counter() - began)
    return latencies


def anonymous_kib(pids):
    total = 0
    for pid in pids:
        with open("/proc/%d/status" % pid) as file:
            total += int(re.search(r"RssAnon:\s*(\d+)", file.read())[1])
    return total


def fill_pools(port, tenants):
    pools = []
    for tenant in tenants:
        for _ in range(POOL):
            pools.append(Bolt(port, tenant))
            pools[-1].look_up()
    time.sleep(REST_SECONDS)
    return pools


def measure(port, tenants, pids, seconds):
    """Each pass over the tenants starts a worker for each, which takes most of the time, so the pools fill once."""
    client = Bolt(port, tenants[0])
    for tenant in tenants:  # so that both cases have the same graphs open
        first = Bolt(port, tenant)
        first.look_up()
        first.close()
    time.sleep(REST_SECONDS)
    latencies = {QUIET: time_lookups(client, seconds)}
    before = anonymous_kib(pids)
    pools = fill_pools(port, tenants)
    memory = (anonymous_kib(pids) - before) / len(pools)
    latencies[IDLE] = time_lookups(client, 2 * seconds)
    for each in pools:
        each.look_up()
        each.close()
    time.sleep(REST_SECONDS)
    latencies[QUIET] += time_lookups(client, seconds)
    rows = [(host, "p50", "us", 1e6 * statistics.median(times)) for host, times in latencies.items()]
    rows += [(IDLE, "memory of a connection", "KiB", memory), (IDLE, "connections served", "", len(pools))]
    for host, name, unit, value in rows:
        print(json.dumps({"read": "Bolt lookup", "host": host, "measure": name, "unit": unit, "value": value}))


def make_graphs(sluice, tenants):
    with open("schema.json", "w") as file:
        json.dump(SCHEMA, file)
    for words in (("init", "model", "--schema", "schema.json"), ("query", "model", "CREATE (:P {id: 7, v: 'seven'})")):
        subprocess.run([sluice, *words], check=True, capture_output=True)
    for tenant in tenants:
        shutil.copytree("model", tenant)
        token = {"name": "app", "role": "read", "sha256": hashlib.sha256(tenant.encode()).hexdigest()}
        yield {"path": tenant, "tokens": [token]}


def main(sluice, folder, seconds, count):
    os.chdir(folder)
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    tenants = ["t%d" % number for number in range(count)]
    with tempfile.TemporaryDirectory(dir="/tmp") as short, socket.socket() as holder:  # a socket's path is bounded
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        port = holder.getsockname()[1]
        config = {"socket": short + "/socket", "bolt": {"listen": "127.0.0.1:%d" % port}}
        with open("config.json", "w") as file:
            json.dump({**config, "graphs": list(make_graphs(sluice, tenants))}, file)
        command = [sluice, "serve", "--config", "config.json"]
        with open("log", "w") as log, subprocess.Popen(command, stderr=log) as host:
            try:
                Client(config["socket"], host).ask("list")
                with open("log") as file:
                    gateway = int(re.search(r"event=bolt-serving pid=(\d+)", file.read())[1])
                measure(port, tenants, (host.pid, gateway), seconds)
            finally:
                host.kill()


if __name__ == "__main__":
    if len(sys.argv) != 5:
        sys.exit(__doc__)
    main(os.path.abspath(sys.argv[1]), sys.argv[2], float(sys.argv[3]), int(sys.argv[4]))
