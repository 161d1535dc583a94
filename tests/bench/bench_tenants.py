#!/usr/bin/env python3
"""One tenant's read latency on a quiet host, and beside a tenant with idle uploads, slow scans and endless SQL.

    bench_tenants.py SLUICE FOLDER SECONDS

The hog has two jobs of each kind, each kind on a graph of its own, since one graph would get only as many places
as there are workers. Prints a JSON line per measure."""

import json
import os
import select
import socket
import subprocess
import sys
import tempfile
import threading
import time

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "v": "string"}}}}
READS = {
    "get": {"type": "P", "keys": ["7"]},
    "scan": {"type": "P", "limit": 100},
    "sql": {"query": "SELECT count(*) FROM P"},
}
ENDLESS = "SELECT sum(hash(a.range * b.range)) FROM range(1000000000) a, range(1000000) b"
HOGS = ("uploads", "scans", "queries")


class Client:
    def __init__(self, path, supervisor):
        self.socket = socket.socket(socket.AF_UNIX)
        while self.socket.connect_ex(path) != 0:
            if supervisor.poll() is not None:
                sys.exit("the supervisor has ended")
            time.sleep(0.01)
        self.answers = self.socket.makefile("rb")

    def send(self, method, descriptors=(), **params):
        line = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}).encode() + b"\n"
        socket.send_fds(self.socket, [line], descriptors)

    def ask(self, method, **params):
        self.send(method, **params)
        return json.loads(self.answers.readline())["result"]


def measure(client, host, seconds):
    for read, request in READS.items():
        latencies, until = [], time.perf_counter() + seconds
        while len(latencies) < 3 or time.perf_counter() < until:
            began = time.perf_counter()
            result = client.ask("submit", graph="victim", operation=read, request=request)
            latencies.append(time.perf_counter() - began)
            if result["exit"] != 0:
                sys.exit("a read failed: %r" % result)
            time.sleep(0.001)  # a tenant that never sleeps would be a second hog
        latencies = sorted(latencies[1:])
        for name, share in (("p50", 50), ("p99", 99)):
            print(
                json.dumps(
                    {
                        "read": read,
                        "host": host,
                        "measure": name,
                        "value": 1e6 * latencies[len(latencies) * share // 100],
                    }
                )
            )


def read_slowly(clients, over):
    while not over.wait(0.05):
        ready, _, _ = select.select([client.socket for client in clients], [], [], 0)  # a queued scan sends nothing
        for waiting in ready:
            waiting.recv(4096)


def running(client):
    return {graph["name"] for graph in client.ask("status")["graphs"] if graph["running"]}


def beside_hog(connect, victim, seconds):
    hog, scans, over = connect(), [connect(), connect()], threading.Event()
    pipes = [os.pipe(), os.pipe()]
    for scan, (upload, _) in zip(scans, pipes):
        hog.send("submit", graph="queries", operation="sql", request={"query": ENDLESS})
        hog.send(
            "submit", [upload], graph="uploads", operation="load", request={"inputs": ["P=-"]}, inputs=["-"], once=True
        )
        scan.send("submit", graph="scans", operation="scan", request={"type": "P"}, stream=True)
    reader = threading.Thread(target=read_slowly, args=(scans, over), daemon=True)
    reader.start()
    deadline = time.monotonic() + 60
    while running(victim) != set(HOGS) and time.monotonic() < deadline:
        time.sleep(0.05)
    time.sleep(0.3)
    measure(victim, "beside a hog", seconds)
    if running(victim) != set(HOGS):
        sys.exit("the hog's jobs did not run throughout")
    over.set()
    reader.join()


def main(sluice, folder, seconds):
    os.chdir(folder)
    with tempfile.TemporaryDirectory(dir="/tmp") as short:  # the path of a socket is bounded
        graphs = [{"path": name, "memory": "256M"} for name in ("victim", *HOGS)]
        for name, document in (
            ("schema.json", SCHEMA),
            ("config.json", {"socket": short + "/socket", "workers": 2, "graphs": graphs}),
        ):
            with open(name, "w") as file:
                json.dump(document, file)
        for name, rows in (("victim", 1000), ("uploads", 1), ("scans", 20000), ("queries", 1)):
            subprocess.run([sluice, "init", name, "--schema", "schema.json"], check=True, capture_output=True)
            subprocess.run(
                [sluice, "load", name, "P=-"],
                check=True,
                capture_output=True,
                input=("id,v\n" + "".join("%d,%s\n" % (row, "x" * 400) for row in range(rows))).encode(),
            )
        with subprocess.Popen([sluice, "serve", "--config", "config.json"], stderr=subprocess.DEVNULL) as supervisor:
            try:
                victim = Client(short + "/socket", supervisor)
                measure(victim, "quiet", seconds)
                beside_hog(lambda: Client(short + "/socket", supervisor), victim, seconds)
            finally:
                supervisor.kill()


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    main(os.path.abspath(sys.argv[1]), sys.argv[2], float(sys.argv[3]))
