"""Writes, transactions and busy tenants through Neo4j's Python driver. Prints measures as JSON Lines.

bench_bolt_work.py writes SETTINGS   on any Bolt server that has the nodes of bench_bolt.py
bench_bolt_work.py host SETTINGS     on Sluice, with the tenants `other`, `heavy` and `light`

SETTINGS is a JSON object with the fields of `Server`. Each client is a process.
"""

import contextlib
import dataclasses
import functools
import http.client
import json
import logging
import multiprocessing
import os
import random
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

import neo4j
from bench_bolt import LOOKUP

CREATE = "CREATE (:Person {id: $id, name: 'new', age: 1})"
INCREMENT = "MATCH (p:Person {id: -1}) SET p.age = p.age + 1 RETURN p.age"
SPIN = "UNWIND range(1, $n) AS a UNWIND range(1, $n) AS b WITH sum((a + b) % 7) AS total "
TENANT_CLIENTS = 4
FORK = multiprocessing.get_context("fork")


@dataclasses.dataclass
class Server:
    url: str
    token: str
    graph: str
    nodes: int
    seconds: float  # of each measure
    clients: int  # that write at once
    lengths: list[int]  # of transactions
    pid: int = 0  # the rest is Sluice's
    http_port: int = 0
    load: list[str] = dataclasses.field(default_factory=list)  # a command

    def processor_seconds(self, pid: int) -> float:
        """Of a process and its descendants, including those that have exited."""
        try:
            with open(f"/proc/{pid}/stat") as stat, open(f"/proc/{pid}/task/{pid}/children") as children:
                ticks = sum(map(int, stat.read().rpartition(")")[2].split()[11:15]))
                below = sum(self.processor_seconds(int(child)) for child in children.read().split())
        except (FileNotFoundError, ProcessLookupError):
            return 0
        return ticks / os.sysconf("SC_CLK_TCK") + below


class Client:
    """Each method is one unit of work."""

    def __init__(self, server: Server, graph: str) -> None:
        self.server, self.graph = server, graph
        self.driver: Any = neo4j.GraphDatabase.driver(server.url, auth=(graph, server.token), telemetry_disabled=True)
        self.session = self.driver.session(database=graph)
        self.session.run("RETURN 1").consume()
        self.http = http.client.HTTPConnection("127.0.0.1", server.http_port)

    def run(self) -> None:
        self.session.run(CREATE, id=new_key()).consume()

    def execute(self, text: str = CREATE) -> Any:
        return self.driver.execute_query(text, id=new_key(), database_=self.graph).records

    def mutate(self) -> None:
        record = json.dumps({"op": "insert", "node": "Person", "set": {"id": new_key(), "name": "new", "age": 1}})
        headers = {"Authorization": "Bearer " + self.server.token}
        self.http.request("POST", f"/v1/graphs/{self.graph}/mutate", record, headers)
        response = self.http.getresponse()
        if (body := response.read()) and response.status != 200:
            sys.exit(body.decode())

    def transact(self, length: int) -> None:
        with self.session.begin_transaction() as tx:
            for _ in range(length):
                tx.run(CREATE, id=new_key()).consume()

    def look_up(self) -> None:
        self.session.run(LOOKUP, id=random.randrange(self.server.nodes)).single(strict=True)

    def load(self) -> None:
        subprocess.run(self.server.load, check=True, stdout=subprocess.DEVNULL)

    def spin(self, ending: str) -> None:
        self.session.run(SPIN + ending, n=int(600 * self.server.seconds**0.5), id=new_key()).consume()

    def spin_endlessly(self) -> None:
        text: Any = SPIN + "RETURN total"
        try:
            self.session.run(neo4j.Query(text, timeout=self.server.seconds), n=100000).consume()
        except neo4j.exceptions.ClientError as error:
            if "TimedOut" not in str(error.code):
                raise


Work = tuple[str, Callable[[Client], Any]]  # with its graph


@dataclasses.dataclass
class Tally:
    times: list[float] = dataclasses.field(default_factory=list)
    in_time: float = 0  # units of work within the period; the last one counts in part
    failures: int = 0


def new_key() -> int:
    return 1 << 62 | random.getrandbits(62)


def repeat(server: Server, work: Work, seconds: float, start: Any, pipe: Any) -> None:
    client, tally = Client(server, work[0]), Tally()
    start.wait()
    began = time.perf_counter()
    end = began + seconds
    while began < end:
        try:
            work[1](client)
            tally.times.append(time.perf_counter() - began)
            tally.in_time += min((end - began) / tally.times[-1], 1)
        except neo4j.exceptions.TransientError:
            tally.failures += 1
        began = time.perf_counter()
    pipe.send(tally)


def together(server: Server, works: list[Work], factor: float = 1, may_fail: bool = False) -> list[Tally]:
    start, pipes = FORK.Barrier(len(works), timeout=60), []
    with contextlib.ExitStack() as processes:
        for work in works:
            ours, theirs = FORK.Pipe(False)
            process = FORK.Process(target=repeat, args=(server, work, server.seconds * factor, start, theirs))
            process.start()
            theirs.close()
            processes.callback(process.join)
            processes.callback(process.kill)
            pipes.append(ours)
        tallies: list[Tally] = [pipe.recv() for pipe in pipes]
    if not may_fail and any(tally.failures for tally in tallies):
        sys.exit("a statement without contention failed")
    return tallies


def writes(server: Server) -> Iterator[tuple[str, str, float]]:
    styles: dict[str, Callable[[Client], Any]] = {"session.run": Client.run, "execute_query": Client.execute}
    if server.pid:
        styles["mutate"] = Client.mutate
    for style, write in styles.items():
        for clients in (1, server.clients):
            name, before = f"{style}, {clients} at once", server.processor_seconds(server.pid)
            tallies = together(server, [(server.graph, write)] * clients)
            yield name, "us", server.seconds / sum(tally.in_time for tally in tallies) * 1e6
            if server.pid:
                used = server.processor_seconds(server.pid) - before
                yield name + ": processor", "us", used / sum(len(tally.times) for tally in tallies) * 1e6
    for length in server.lengths:
        (tally,) = together(server, [(server.graph, functools.partial(Client.transact, length=length))])
        yield f"statement in a transaction of {length}", "us", statistics.median(tally.times) / length * 1e6
    client = Client(server, server.graph)
    with client.driver:
        client.execute("MERGE (p:Person {id: -1, name: 'hot'}) SET p.age = 0")
        tallies = together(server, [(server.graph, lambda each: each.execute(INCREMENT))] * server.clients, 3, True)
        if client.execute(INCREMENT)[0][0] != 1 + sum(len(tally.times) for tally in tallies):
            sys.exit("an increment was lost or doubled")
    yield "hot row", "1/s", sum(tally.in_time for tally in tallies) / (3 * server.seconds)
    yield "hot row: failures", "", sum(tally.failures for tally in tallies)
    yield "hot row: slowest", "s", max(max(tally.times, default=0) for tally in tallies)


def host(server: Server) -> Iterator[tuple[str, str, float]]:
    rivals: dict[str, list[Work]] = {
        "on a quiet host": [],
        "while its graph loads": [(server.graph, Client.load)],
        "beside endless statements": [("other", Client.spin_endlessly)] * TENANT_CLIENTS,
    }
    for name, works in rivals.items():
        times = together(server, [(server.graph, Client.look_up), *works])[0].times
        yield "lookup " + name, "us", statistics.median(times) * 1e6
        yield f"lookup {name}: mean", "us", statistics.mean(times) * 1e6  # shows the few that wait long
    for name, ending in (("reads", "RETURN total"), ("writes", CREATE)):
        spin = functools.partial(Client.spin, ending=ending)
        tallies = together(server, [(graph, spin) for graph in ("heavy", "light") * TENANT_CLIENTS], 4)
        ratio = sum(tally.in_time for tally in tallies[::2]) / sum(tally.in_time for tally in tallies[1::2])
        yield f"{name} at weights 10 and 1: ratio", "", ratio
        yield f"{name} at weights 10 and 1: deviation", "", max(ratio / 10, 10 / ratio)


if __name__ == "__main__":
    logging.getLogger("neo4j").setLevel(logging.ERROR)  # it warns of each retry
    for measure, unit, value in {"writes": writes, "host": host}[sys.argv[1]](Server(**json.loads(sys.argv[2]))):
        print(json.dumps({"measure": measure, "unit": unit, "value": value}), flush=True)
