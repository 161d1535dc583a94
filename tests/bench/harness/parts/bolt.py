"""Bolt: lookups, writes and busy tenants through the Python driver, beside Neo4j. Both are warmed first."""

import contextlib
import functools
import json
import os
import socket
import struct
import subprocess
from collections.abc import Iterator
from typing import Any

from harness import measure
from harness.bench import ROOT, TINY
from harness.parts import api
from harness.parts.cypher import SCHEMA
from harness.statements import PYTHON

CLIENT = (PYTHON, os.path.join(ROOT, "tests/bench/bench_bolt.py"))
WORK = (PYTHON, "-B", os.path.join(ROOT, "tests/bench/bench_bolt_work.py"))
WEIGHTS = {"other": 1, "heavy": 10, "light": 1}
WARMING = 10  # times the lookups of a run, for the JVM to compile its code


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        return int(probe.getsockname()[1])


@contextlib.contextmanager
def neo4j(bench: Any, nodes: int, count: int) -> Iterator[str]:
    port = free_port()
    words = [*bench.peers["neo4j"].words, bench.path("bolt/neo4j"), str(port)]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as server:  # it ends with its input
        if not server.stdout or b"ready\n" not in server.stdout:
            raise measure.Failed("Neo4j did not start")
        url = f"bolt://127.0.0.1:{port}"
        bench.run(*CLIENT, "fill", url, api.TOKEN, nodes)
        bench.run(*CLIENT, "warm", url, api.TOKEN, nodes, WARMING * count)
        yield url


def pid_at(path: str) -> int:
    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect(path)
        return int(struct.unpack("3i", connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[0])


def measure_work(bench: Any, urls: dict[str, str], nodes: int, control: str, http_port: int) -> None:
    sizes = {"clients": 2, "lengths": [10]} if bench.sizes is TINY else {"clients": 16, "lengths": [10, 100, 1000]}
    common = {"token": api.TOKEN, "nodes": nodes, "seconds": bench.sizes.seconds / 2, **sizes}
    load = [bench.program, "load", "bolt/sluice", "Visitor=bolt/visitors.csv", "--mode", "overwrite"]
    own: dict[str, dict[str, Any]] = {
        "sluice": {"graph": "G", "pid": pid_at(control), "http_port": http_port, "load": load},
        "neo4j": {"graph": "neo4j"},
    }

    def work(case: str, subject: str) -> Any:
        return bench.run(*WORK, case, json.dumps({"url": urls[subject], **common, **own[subject]}))

    def keep(case: str, subject: str, number: int) -> None:
        for what, (unit, value) in work(case, subject).measures().items():
            bench.results.add("bolt", case, subject, what, unit, number, value)

    runs = min(bench.runs, 3)
    bench.in_turns("bolt", "host", {"sluice": functools.partial(keep, "host", "sluice")}, runs)
    for _ in range(runs if "neo4j" in urls else 0):  # for the JVM to compile its writes
        work("writes", "neo4j")
    bench.in_turns("bolt", "writes", {subject: functools.partial(keep, "writes", subject) for subject in urls}, runs)


def run(bench: Any) -> None:
    nodes, count, port = bench.sizes.graphs[0][1] // 10, int(bench.sizes.seconds * 1000), free_port()

    def keep(subject: str, number: int) -> None:
        ran = bench.run(*CLIENT, "read", urls[subject], api.TOKEN, nodes, count)
        for what, (unit, value) in ran.measures().items():
            bench.results.add("bolt", "by key", subject, what, unit, number, value)

    bench.remove("bolt")
    os.mkdir(bench.path("bolt"))
    with open(bench.path("bolt/schema.json"), "w") as file:
        json.dump({**SCHEMA, "nodes": dict.fromkeys(("Person", "Visitor"), SCHEMA["nodes"]["Person"])}, file)
    for name, rows in (("nodes", nodes), ("visitors", 30 * nodes)):
        with open(bench.path(f"bolt/{name}.csv"), "w") as file:
            file.write("id,name,age\n")
            file.writelines(f"{i},name{i},{i % 100}\n" for i in range(rows))
    for name in ("sluice", *WEIGHTS):
        bench.new_graph("bolt/" + name, "bolt/schema.json")
    bench.run(bench.program, "load", "bolt/sluice", "Person=bolt/nodes.csv", "--index")
    with contextlib.ExitStack() as servers:
        bolt = {"bolt": {"listen": f"127.0.0.1:{port}"}}
        tenants = [{"path": bench.path("bolt/" + name), "weight": weight} for name, weight in WEIGHTS.items()]
        hosting = api.hosting(bench.program, bench.path("bolt/sluice"), 2, host=bolt, tenants=tenants)
        control, http_port = servers.enter_context(hosting)
        urls = {"sluice": f"bolt://127.0.0.1:{port}"}
        if "neo4j" in bench.peers:
            urls["neo4j"] = servers.enter_context(neo4j(bench, nodes, count))
        for url in urls.values():  # with one client, which leaves the JVM a processor to finish compiling
            bench.run(*CLIENT, "read", url, api.TOKEN, nodes, count // 2)
        bench.in_turns("bolt", "by key", {subject: functools.partial(keep, subject) for subject in urls})
        measure_work(bench, urls, nodes, control, http_port)
    bench.remove("bolt")
