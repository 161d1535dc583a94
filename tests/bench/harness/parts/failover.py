"""A host with a continuous backup on S3, where each request takes 25 ms longer: lag, commits and promotion.

Clients insert one row at a time through the control socket, without pauses. The lag is the host's own figure for the
tenant that is furthest behind. As a check on it, the host is killed under load, and the oldest lost commit is found.

A worker compacts far more often during its first 256 commits, and each compaction adds three uploads. Commits are
therefore compared both just after a start and later. The samples of the lag cover both periods.
"""

import collections
import concurrent.futures
import contextlib
import itertools
import json
import os
import random
import selectors
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from bench_tenants import SCHEMA, Client
from harness import measure
from harness.bars import Bar
from harness.delay import Relay
from harness.parts import s3

DELAY, LAG_SECONDS, CLIENTS, PATIENCE = 0.025, 1, 64, 180
MANY, TAKEOVER, ONE = "tenants, of which 5% write", "takeover", f"{CLIENTS} clients of one graph"
FOLLOWED, ALONE = f"lag_seconds {LAG_SECONDS}", "without a copy"
UNGROUPED = "on S3, one client"
LATER, WARM_COMMITS = "later commits", 256
BARS = [
    Bar(f"p99 of the lag, {FOLLOWED}", "",
        ("failover", MANY, FOLLOWED, "p99 of the lag"), None, 2 * LAG_SECONDS, unit=" s"),
    Bar(f"commits, {FOLLOWED}", ALONE,
        ("failover", MANY, FOLLOWED, "commits"), ("failover", MANY, ALONE, "commits"), 0.8, least=True),
    Bar(f"commits after each tenant's first {WARM_COMMITS}, {FOLLOWED}", ALONE,
        ("failover", MANY, FOLLOWED, LATER), ("failover", MANY, ALONE, LATER), 0.8, least=True),
    Bar("host promote", "host restore",
        ("failover", TAKEOVER, "host promote", "wall"), ("failover", TAKEOVER, "host restore", "wall"), 0.2),
    Bar(f"commits of {CLIENTS} clients, acknowledged when copied", "one client of a hosted graph on S3",
        ("failover", ONE, "copied", "commits"), ("failover", ONE, UNGROUPED, "commits"), 20, least=True),
]
KEYS = itertools.count()


def checked(job: dict[str, Any]) -> dict[str, Any]:
    if job.get("exit") != 0:
        raise measure.Failed(f"a job failed: {job}")
    return job


def until(state: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + PATIENCE
    while not condition():
        if time.monotonic() > deadline:
            raise measure.Failed(f"waited {PATIENCE} s until {state}")
        time.sleep(0.2)


class Host:
    def __init__(self, part: Part, name: str, **config: Any) -> None:
        self.part, self.socket = part, f"{part.sockets}/{name}"
        self.directory, self.variables = Path(part.bench.path(f"failover/{name}")), part.variables
        self.config = part.bench.path(f"failover/{name}.json")
        self.acknowledged: dict[str, list[float]] = collections.defaultdict(list)  # the times of each graph's commits
        with open(self.config, "w") as file:
            json.dump({"socket": self.socket, "directory": name, "requests_per_second": 1000000, **config}, file)

    @contextlib.contextmanager
    def running(self, *flags: str) -> Iterator[Host]:
        words = [self.part.bench.program, "serve", "--config", self.config, *flags]
        with subprocess.Popen(words, env=os.environ | self.variables, stderr=subprocess.DEVNULL) as self.process:
            try:
                self.client = self.connect()
                yield self
            finally:
                self.kill()

    def kill(self) -> None:
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGSTOP)
            for pid in [*measure.descendants(self.process.pid), self.process.pid]:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            self.process.wait()
            os.remove(self.socket)  # a dying child may still hold it open

    def connect(self) -> Client:
        return Client(self.socket, self.process)

    def create(self, names: list[str], **settings: Any) -> None:
        def create(name: str) -> None:
            checked(self.connect().ask("create_graph", graph=name, schema=SCHEMA, settings=settings))

        with concurrent.futures.ThreadPoolExecutor(4) as threads:
            list(threads.map(create, names))

    def count(self, name: str) -> int:
        return json.loads(checked(self.client.ask("submit", graph=name, operation="count", request={}))["stdout"])["P"]

    def try_write(self, name: str) -> bool:
        """False if the host does not take the tenant's writes yet."""
        client, text = self.connect(), '{"op": "insert", "node": "P", "set": {"id": %d, "v": "x"}}' % next(KEYS)
        client.send("submit", graph=name, operation="mutate", request={"text": text})
        reply = json.loads(client.answers.readline())
        if "error" in reply and reply["error"]["data"]["code"] in ("FENCED", "WRITER_BUSY", "QUEUE_FULL"):
            return False
        return bool(checked(reply.get("result", reply)))

    def load(self, names: list[str], rows: int) -> None:
        path, dice = self.part.bench.path("failover/rows.csv"), random.Random(next(KEYS))
        Path(path).write_text("id,v\n" + "".join(f"{next(KEYS)},{dice.randbytes(50).hex()}\n" for _ in range(rows)))
        for name in names:
            self.part.bench.run(self.part.bench.program, "load", name, "P=" + path, env={"SLUICE_SOCKET": self.socket})

    def lag(self) -> float:
        return self.client.ask("status").get("lag_seconds", 0)

    def write(self, names: list[str], seconds: float) -> tuple[float, list[float]]:
        """One client for each name. Returns the commits a second, and samples of the lag."""

        def send(client: Client, name: str) -> None:
            text = '{"op": "insert", "node": "P", "set": {"id": %d, "v": "x"}}' % next(KEYS)
            client.send("submit", graph=name, operation="mutate", request={"text": text})

        with selectors.DefaultSelector() as waiting:
            began, commits, lags = time.monotonic(), 0, []
            for name in names:
                client = self.connect()
                waiting.register(client.socket, selectors.EVENT_READ, (client, name))
                send(client, name)
            while waiting.get_map():
                for key, _ in waiting.select(0.1):
                    client, name = key.data
                    reply = json.loads(client.answers.readline())
                    checked(reply.get("result", reply))
                    self.acknowledged[name].append(time.monotonic())
                    commits += 1
                    if time.monotonic() < began + seconds:
                        send(client, name)
                    else:
                        waiting.unregister(client.socket)
                if len(lags) * 0.19 < time.monotonic() - began:  # out of step with the rounds
                    lags.append(self.lag())
            return commits / (time.monotonic() - began), lags


class Part:
    def __init__(self, bench: Any, bucket: str, relay: Relay, sockets: str) -> None:
        self.bench, self.url, self.relay, self.sockets = bench, f"s3://{bucket}/", relay, sockets
        self.variables = {**s3.s3.environment(relay.endpoint), "SLUICE_CACHE_DIR": bench.path("failover/cache")}
        self.backup = {"destination": self.url + "many", "lag_seconds": LAG_SECONDS, "acknowledge": "local"}
        self.tenants = [f"t{number}" for number in range(10 * bench.sizes.types)]
        self.writers, self.seconds = self.tenants[::20], 3 * bench.sizes.seconds

    def add(self, case: str, subject: str, name: str, unit: str, value: float, run: int = 0) -> None:
        self.bench.results.add("failover", case, subject, name, unit, run, value)

    def compare_commits(self, primary: Host, alone: Host) -> None:
        lags = []
        for figure, earlier_commits in (("commits", 1), (LATER, WARM_COMMITS)):
            for host in (alone, primary):
                while behind := [name for name in self.writers if len(host.acknowledged[name]) < earlier_commits]:
                    host.write(behind, self.seconds / 3)
            for run, host in enumerate((alone, primary, primary, alone, alone, primary)):
                until("the copy is current", lambda: not primary.lag())
                rate, samples = host.write(self.writers, self.seconds)
                self.add(MANY, FOLLOWED if host is primary else ALONE, figure, "/s", rate, run // 2)
                lags += samples if host is primary else []
        self.add(MANY, FOLLOWED, "p99 of the lag", "s", sorted(lags)[len(lags) * 99 // 100])
        self.add(MANY, FOLLOWED, "tenants", "", len(self.tenants))

    def transfer(self, host: Host, verb: str) -> None:
        before, began = self.relay.requests.value, time.monotonic()
        self.bench.run(self.bench.program, "host", verb, "--config", host.config, env=self.variables)
        self.add(TAKEOVER, "host " + verb, "wall", "s", time.monotonic() - began)
        self.add(TAKEOVER, "host " + verb, "requests", "", self.relay.requests.value - before)

    def fail_over(self, primary: Host, standby: Host) -> None:
        self.relay.seconds.value = 0
        until("the standby has all tenants", lambda: len(standby.client.ask("status")["graphs"]) == len(self.tenants))
        until("the standby is current", lambda: not standby.lag())
        self.relay.seconds.value = DELAY
        primary.write(self.writers, self.seconds)
        killed = time.monotonic()
        primary.kill()
        self.transfer(standby, "promote")
        lost = [at for name in self.writers for at in primary.acknowledged[name][standby.count(name) :]]
        self.add(TAKEOVER, "host promote", "age of the oldest lost commit", "s", killed - min(lost, default=killed))
        standby.write(self.writers, 0)

    def many_tenants(self) -> None:
        """The first copies are made without the delay, to save time. The hosts then restart, because the upkeep of
        all new copies would otherwise fall into the measurements of both."""
        primary, alone = Host(self, "primary", backup=self.backup), Host(self, "alone")
        with primary.running(), alone.running():
            for host in (primary, alone):  # the first copies overlap the second creation
                host.create(self.tenants)
            until("all tenants are copied", lambda: not primary.lag())
        with primary.running():
            with alone.running():
                until("all copies are checked", lambda: not primary.lag())
                self.relay.seconds.value = DELAY
                self.compare_commits(primary, alone)
            with Host(self, "standby", backup=self.backup).running("--standby") as standby:
                self.fail_over(primary, standby)
        self.bench.remove("failover/cache")
        self.transfer(Host(self, "restored", backup=self.backup), "restore")

    def one_graph(self) -> None:
        schema = self.bench.path("failover/schema.json")
        with open(schema, "w") as file:
            json.dump(SCHEMA, file)
        self.bench.run(self.bench.program, "init", self.url + "remote", "--schema", schema, env=self.variables)
        backup = {**self.backup, "destination": self.url + "one"}
        with Host(self, "one", backup=backup, graphs=[{"path": self.url + "remote"}]).running() as host:
            host.create(["local"], acknowledge="copied")
            for subject, name, clients in (("copied", "local", CLIENTS), (UNGROUPED, "remote", 1)):
                host.write([name], 0)
                self.add(ONE, subject, "commits", "/s", host.write([name] * clients, self.seconds)[0])
                if host.count(name) != len(host.acknowledged[name]):
                    raise measure.Failed(f"the rows of {name} are not those that were acknowledged")


def run_on_store(bench: Any, work: Callable[[Part], None]) -> None:
    if not (server := s3.start_server(bench)):
        return
    os.mkdir(bench.path("failover"))
    with (
        contextlib.closing(server),
        contextlib.closing(Relay(server.port)) as relay,
        tempfile.TemporaryDirectory(dir="/tmp") as sockets,  # the path of a socket is bounded
    ):
        work(Part(bench, server.make_bucket(), relay, sockets))
    bench.remove("failover")


def run(bench: Any) -> None:
    def work(part: Part) -> None:
        part.many_tenants()
        part.one_graph()

    run_on_store(bench, work)
