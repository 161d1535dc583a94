"""Bolt: a lookup by key through the Python driver, beside Neo4j. Both servers stay up, and are warmed first."""

from __future__ import annotations

import contextlib
import functools
import json
import os
import socket
import subprocess
from collections.abc import Iterator
from typing import Any

from harness import measure
from harness.bench import ROOT
from harness.parts import api
from harness.parts.cypher import PYTHON, SCHEMA

CLIENT = (PYTHON, os.path.join(ROOT, "tests/bench/bench_bolt.py"))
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


def run(bench: Any) -> None:
    nodes, count, port = bench.sizes.graphs[0][1] // 10, int(bench.sizes.seconds * 1000), free_port()

    def keep(subject: str, number: int) -> None:
        ran = bench.run(*CLIENT, "read", urls[subject], api.TOKEN, nodes, count)
        for what, (unit, value) in ran.measures().items():
            bench.results.add("bolt", "by key", subject, what, unit, number, value)

    bench.remove("bolt")
    os.mkdir(bench.path("bolt"))
    with open(bench.path("bolt/schema.json"), "w") as file:
        json.dump(SCHEMA, file)
    with open(bench.path("bolt/nodes.csv"), "w") as file:
        file.write("id,name,age\n")
        file.writelines(f"{i},name{i},{i % 100}\n" for i in range(nodes))
    bench.new_graph("bolt/sluice", "bolt/schema.json")
    bench.run(bench.program, "load", "bolt/sluice", "Person=bolt/nodes.csv", "--index")
    with contextlib.ExitStack() as servers:
        bolt = {"bolt": {"listen": f"127.0.0.1:{port}"}}
        servers.enter_context(api.hosting(bench.program, bench.path("bolt/sluice"), 2, host=bolt))
        urls = {"sluice": f"bolt://127.0.0.1:{port}"}
        if "neo4j" in bench.peers:
            urls["neo4j"] = servers.enter_context(neo4j(bench, nodes, count))
        for url in urls.values():  # with one client, which leaves the JVM a processor to finish compiling
            bench.run(*CLIENT, "read", url, api.TOKEN, nodes, count // 2)
        bench.in_turns("bolt", "by key", {subject: functools.partial(keep, subject) for subject in urls})
    bench.remove("bolt")
