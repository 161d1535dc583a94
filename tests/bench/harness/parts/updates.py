"""Bulk updates, in four sections that --section chooses from:

columns     one float into each row with text and a vector, by upsert and by PageRank; then reads after ten updates
statements  SET and DETACH DELETE under --memory 256M, beside the loads with the same effect
merge       the same for LOAD CSV with MERGE
embed       Graph.embed without a model, beside upserts of the same batches

Each database is loaded once. Every result is compared with a checksum that the maker of the inputs has computed.
"""

import contextlib
import functools
import itertools
import json
import math
import os
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

from harness import measure
from harness.bars import Bar
from harness.bench import SOURCES
from harness.parts.api import hosting
from harness.parts.jobs import PYTHON, finish, library, longest

PART, SECTIONS, PEERS = "updates", ("columns", "statements", "merge", "embed"), ("duckdb", "ladybug", "pylance")
ROUNDS, RATE, LIMIT = 10, 50, ("--memory", "256M")
REPEAT_SECONDS = 10  # a case that has taken longer starts no further run
PATIENCE_SECONDS = 240  # for one program, so that a job that starves costs only its own result
UPSERT, RANK, READS, EMBED = "columns: upsert", "columns: PageRank with SET", "columns: reads", "embed: CPU time"
LOAD, FRESH, UPDATED = "sluice load", "fresh load", "after ten updates"
SETTER, INSERTER, BOTH = "sluice, beside updates", "sluice, beside inserts", "sluice, beside both"
SNAPSHOT = "sluice, with snapshot beside inserts"
WRITERS = {SETTER: ["update"], INSERTER: ["insert"], SNAPSHOT: ["insert"], BOTH: ["update", "insert"]}
PAGE_RANK = "CALL algo.pageRank({maxIterations: 20, dampingFactor: %s, snapshot: %s}) YIELD node, score "
STATEMENTS = {  # the case, the statement, and the load's arguments
    "set": ("statements: SET", "MATCH (n:N) SET n.score = n.score + 1", ["N=set.parquet", "--mode", "upsert"]),
    "delete": (
        "statements: DETACH DELETE of a tenth",
        "MATCH (n:N) WHERE n.id % 10 = 0 DETACH DELETE n",
        ["N=delete.parquet", "--mode", "delete", "--detach"],
    ),
    "merge": (
        "merge: LOAD CSV with MERGE",
        "LOAD CSV WITH HEADERS FROM 'file:///merge.csv' AS r "
        "MERGE (n:N {id: toInteger(r.id)}) SET n.score = toFloat(r.score)",
        ["N=merge.csv", "--mode", "upsert"],
    ),
}
SCORED = {"id": "int64", "age": "int64?", "score": "float64?"}
WIDE = {"text": "string?", "v": "vector<384>?"}
INDEXES = {"words": {"kind": "text", "on": "text"}, "near": {"kind": "vector", "on": "v"}}
EMBEDDED = {"id": "int64", **WIDE, "v_source": "string?"}
NAMINGS = {
    "by type": ("N", {"nodes": {"N": {"key": "id", "properties": EMBEDDED}}}),
    "by label": (":N", {"open": True, "nodes": {"N": {"key": "_id", "properties": {"_id": "int64", **EMBEDDED}}}}),
    "by label without columns": (":N", {"open": True}),
}
PLACES = ("embedded", "hosted")


def make_bars() -> list[Bar]:
    def bound(case: str, subject: str, name: str, limit: float) -> Bar:
        return Bar(f"{case}, {subject}: {name}".replace(", sluice", ""), "", (PART, case, subject, name), None, limit)

    def ratio(case: str, subject: str, other: str, name: str, limit: float) -> Bar:
        return Bar(f"{case}, {subject}: {name}", other, (PART, case, subject, name), (PART, case, other, name), limit)

    large = [case for case, _, _ in STATEMENTS.values()]
    live = [(case, subject) for case in (UPSERT, RANK) for subject in (SETTER, INSERTER)]
    live += [(RANK, SNAPSHOT), *((case, BOTH) for case in large)]
    embeds = [f"{naming}, {place}" for naming in NAMINGS for place in PLACES]
    return [
        *(
            bound(case, "sluice", *each)
            for case in (UPSERT, RANK)
            for each in (("bytes a row", 40), ("new index files", 0))
        ),
        bound(UPSERT, UPDATED, "bytes a row", 40),  # the mean, since a median hides an update that copies the rows
        bound(UPSERT, UPDATED, "new index files", 0),
        *(ratio(UPSERT, "sluice", peer, "cpu", 1) for peer in PEERS),
        *(
            ratio(READS, UPDATED, FRESH, name, 1.1)
            for name in ("scan of the score", "scan of the text", "500 lookups", "open and get")
        ),
        *(bound(case, "sluice", "anonymous memory", 256) for case in large),
        *(ratio(case, "sluice", LOAD, "cpu", 2) for case in large[:2]),
        *(bound(*job, *each) for job in live for each in (("failed small writes", 0), ("longest wait's share", 0.1))),
        *(
            Bar(f"embed {each}", "upserts", (PART, EMBED, each, "embed"), (PART, EMBED, each, "upserts"), 3)
            for each in embeds
        ),
    ]


def expect(name: str, found: float, expected: float) -> None:
    if not math.isclose(found, expected, rel_tol=1e-10):
        raise measure.Failed(f"{name} is {found}, not {expected}")


@contextlib.contextmanager
def containing_errors() -> Iterator[None]:
    """A full disk or an unexpected output fails like a program, after which the harness goes on."""
    try:
        yield
    except (OSError, ValueError, LookupError) as error:
        raise measure.Failed(repr(error)) from error


class Section:
    """Programs run in its directory, where each engine has a directory of its name."""

    def __init__(self, bench: Any, rows: int) -> None:
        self.bench, self.rows, self.directory = bench, rows, Path(bench.path(PART))
        self.add = functools.partial(bench.results.add, PART)

    def start(self, *words: Any) -> Any:
        return measure.run(
            ["timeout", "--foreground", "-v", "-k10", PATIENCE_SECONDS, *words], self.directory, library(self.bench)
        )

    def sluice(self, command: str, *words: str) -> Any:
        return self.start(self.bench.program, *command.split(), "sluice", *words)

    def ask(self, text: str) -> float:
        return float(self.sluice("query", text, "--format", "csv").output.split()[-1])

    def read_checksum(self) -> float:
        return self.ask("MATCH (n:N) WHERE n.id >= 0 RETURN sum(n.id * n.score)")  # small writers insert negative keys

    def run_step(self, *words: Any) -> dict[str, float]:
        ran = self.start(PYTHON, os.path.join(SOURCES, "bench_bulk.py"), *words)
        return {name: value for name, (_, value) in ran.measures().items()}

    def run_peer(self, peer: str, step: str, given: str) -> dict[str, float]:
        ran = self.start(
            self.bench.python, os.path.join(SOURCES, "peers/bulk_peer.py"), peer, step, self.directory / peer, given
        )
        return {"anonymous": ran.anonymous, **{name: value for name, (_, value) in ran.measures().items()}}

    def create(self, schema: dict[str, Any]) -> None:
        self.bench.remove(PART + "/sluice")
        (self.directory / "schema.json").write_text(json.dumps(schema))
        self.sluice("init", "--schema", "schema.json")

    def create_graph(self, **nodes: Any) -> None:
        self.create({"nodes": {"N": {"key": "id", **nodes}}, "edges": {"E": {"from": "N", "to": "N"}}})

    def size_of(self, engine: str) -> int:
        return int(measure.size_of(str(self.directory / engine)))

    def keep(self, case: str, subject: str, number: int, found: dict[str, float], growth: float) -> None:
        self.add(case, subject, "wall", "s", number, found["wall"])
        self.add(case, subject, "cpu", "s", number, found["cpu"])
        self.add(case, subject, "anonymous memory", "MiB", number, found["anonymous"] / 2**20)
        self.add(case, subject, "bytes a row", "", number, growth)

    def start_writer(self, kind: str) -> subprocess.Popen[bytes]:
        """It ends with its input."""
        words = [PYTHON, os.path.join(SOURCES, "bench_small_writer.py"), "sluice", kind, str(self.rows), str(RATE)]
        pipe, variables = subprocess.PIPE, {**os.environ, **library(self.bench)}
        return subprocess.Popen(words, cwd=self.directory, env=variables, stdin=pipe, stdout=pipe, stderr=pipe)

    def measure_job(
        self, case: str, subject: str, number: int, words: Sequence[str], check: Callable[[], None]
    ) -> None:
        before = self.size_of("sluice")
        with contextlib.ExitStack() as running:
            writers = [running.enter_context(self.start_writer(kind)) for kind in WRITERS.get(subject, ())]
            for writer in writers:
                assert writer.stdout
                os.read(writer.stdout.fileno(), len("ready\n"))
            began = time.monotonic()
            ran = self.sluice(*words)
            ended = time.monotonic()
            logs = [json.loads(finish(writer)) for writer in writers]
        growth = self.size_of("sluice") - before
        check()
        self.keep(case, subject, number, vars(ran), growth / self.rows)
        if logs:
            wait, codes = (
                max(longest(log, began, ended) for log in logs),
                [code for log in logs for _, _, code in log if code],
            )
            self.add(case, subject, "longest wait", "ms", number, 1e3 * wait)
            self.add(case, subject, "longest wait's share", "", number, wait / ran.wall)
            self.add(case, subject, "failed small writes", "", number, len(codes))
            if codes:  # a median could hide them
                raise measure.Failed(f"small writes failed with {', '.join(sorted(set(codes)))}")

    def take_turns(self, case: str, once: Callable[[str, int], None], *subjects: str, runs: int | None = None) -> None:
        @containing_errors()
        def take_turn(subject: str, number: int) -> None:
            if is_due.setdefault(number, time.monotonic() < deadline):
                once(subject, number)

        is_due, deadline = {0: True}, time.monotonic() + REPEAT_SECONDS
        present = [name for name in subjects if name not in PEERS or name in self.bench.peers]
        self.bench.in_turns(PART, case, {name: functools.partial(take_turn, name) for name in present}, runs)


class Columns(Section):
    damping = 0.851

    def list_index_files(self) -> set[int]:
        """Their inodes, so that a link is no new file. `index` builds those that an update has put off."""
        self.sluice("index", "N")
        return {path.stat().st_ino for directory in self.indexes for path in directory.iterdir()}

    def update(self, case: str, subject: str, number: int, words: Sequence[str], check: Callable[[], None]) -> None:
        before = self.list_index_files() if subject == "sluice" else None
        self.measure_job(case, subject, number, words, check)
        if before:
            self.add(case, subject, "new index files", "", number, len(self.list_index_files() - before))

    def upsert(self, subject: str, number: int) -> None:
        turn = next(self.turns)
        words = ["load", f"N=scores-{turn}.parquet", "--mode", "upsert"]
        self.update(
            UPSERT, subject, number, words, lambda: expect("the checksum", self.read_checksum(), self.sums[turn])
        )

    def upsert_repeatedly(self, _subject: str, _number: int) -> None:
        """A failure leaves no figures for reads, which would be those of fewer updates."""
        files, size = self.list_index_files(), self.size_of("sluice")
        for number in range(ROUNDS):
            self.upsert("sluice", number)
        self.add(UPSERT, UPDATED, "bytes a row", "", 0, (self.size_of("sluice") - size) / self.rows / ROUNDS)
        self.add(UPSERT, UPDATED, "new index files", "", 0, len(self.list_index_files() - files))
        self.take_turns(READS, self.read, "sluice")

    def upsert_peer(self, subject: str, number: int) -> None:
        if number == 0:
            self.run_peer(subject, "documents", "documents.arrow")
        before = self.size_of(subject)
        found = self.run_peer(subject, "upsert", f"scores-{number % ROUNDS}.parquet")
        expect("the checksum", found["checksum"], self.sums[str(number % ROUNDS)])
        self.keep(UPSERT, subject, number, found, (self.size_of(subject) - before) / self.rows)

    def rank(self, subject: str, number: int) -> None:
        """Each run has another damping factor, so that it changes every score."""
        self.damping -= 0.001
        call = PAGE_RANK % (self.damping, json.dumps(subject == SNAPSHOT))
        if subject == "sluice":
            expected = self.ask(call + "RETURN sum(node.id * score)")

        def check() -> None:
            expect("the sum of the scores", self.ask("MATCH (n:N) RETURN round(sum(n.score), 6)"), 1)
            if subject == "sluice":
                expect("the checksum", self.read_checksum(), expected)

        self.update(RANK, subject, number, ["query", call + "SET node.score = score"], check)

    def read(self, _subject: str, number: int) -> None:
        for name, value in self.run_step("reads", "sluice", self.rows, self.bench.sizes.calls).items():
            branch, work = name.split("/")
            self.add(READS, FRESH if branch == "fresh" else UPDATED, work, "ms", number, value)

    def run(self) -> None:
        self.sums = self.run_step("documents", self.rows, ROUNDS)
        self.turns = itertools.cycle(self.sums)
        self.create_graph(properties={**SCORED, **WIDE}, indexes=INDEXES)
        edges = self.bench.files(*self.bench.sizes.graphs[0])[1]
        self.sluice("load", "N=documents.arrow", "E=" + edges, "--ignore-unknown", "--index")
        self.indexes = list(self.directory.glob("sluice/derived/*/*/"))
        expect("the number of indexes with files", len(self.indexes), len(INDEXES))
        self.sluice("branch create", "fresh")
        self.take_turns(UPSERT, self.upsert_repeatedly, "sluice", runs=1)
        self.take_turns(UPSERT, self.upsert_peer, *PEERS)
        self.take_turns(RANK, self.rank, "sluice")
        self.take_turns(UPSERT, self.upsert, SETTER, INSERTER)
        self.take_turns(RANK, self.rank, SETTER, INSERTER, SNAPSHOT)


class Statements(Section):
    def __init__(self, bench: Any, rows: int, *steps: str) -> None:
        super().__init__(bench, rows)
        self.steps = steps

    def restore(self, engine: str) -> None:
        """The first call saves the loaded database, and later ones copy it back."""
        used, saved = self.directory / engine, self.directory / f"{engine} saved"
        if saved.exists():
            shutil.rmtree(used)
        else:
            used.rename(saved)
        shutil.copytree(saved, used)
        os.sync()

    def change_peer(self, step: str, peer: str, number: int) -> None:
        prefix, subject, rows = (
            ("tenth-", peer + ", a tenth", self.rows // 10) if peer == "ladybug" else ("", peer, self.rows)
        )
        if prefix not in self.sums:
            self.sums[prefix] = self.run_step("records", rows, prefix)
        if not (self.directory / peer).exists():
            self.run_peer(peer, "records", prefix)
        self.restore(peer)
        before = self.size_of(peer)
        found = self.run_peer(peer, step, prefix)
        expect("the checksum", found["checksum"], self.sums[prefix][step])
        if step == "delete":
            expect("the number of edges", found["edges"], self.sums[prefix]["edges after delete"])
        self.keep(STATEMENTS[step][0], subject, number, found, (self.size_of(peer) - before) / rows)

    def change(self, step: str, subject: str, number: int) -> None:
        def check() -> None:
            expect("the checksum", self.read_checksum(), self.sums[""][step])
            if step == "delete":
                expect(
                    "the number of edges",
                    self.ask("MATCH ()-[e:E]->() RETURN count(*)"),
                    self.sums[""]["edges after delete"],
                )

        case, text, load = STATEMENTS[step]
        self.restore("sluice")
        self.measure_job(
            case, subject, number, ["load", *load, *LIMIT] if subject == LOAD else ["query", text, *LIMIT], check
        )

    def run(self) -> None:
        self.sums = {"": self.run_step("records", self.rows, "")}
        self.create_graph(properties={**SCORED, "name": "string?"})
        self.sluice("load", "N=nodes.parquet", "E=edges.parquet", "--index")
        for step in self.steps:
            case = STATEMENTS[step][0]
            self.take_turns(case, functools.partial(self.change, step), "sluice", LOAD, BOTH)
            self.take_turns(case, functools.partial(self.change_peer, step), *PEERS)


class Embed(Section):
    def embed(self, subject: str, number: int) -> None:
        naming, place = subject.split(", ")
        (name, schema), address = NAMINGS[naming], str(self.directory / "sluice")
        self.create(schema)
        with contextlib.ExitStack() as running:
            if place == "hosted":
                _, port = running.enter_context(hosting(self.bench.program, address, 2))
                address = f"http://127.0.0.1:{port}/v1/graphs/G"
            for way, value in self.run_step("embed", address, name, self.rows, os.getpid()).items():
                self.add(EMBED, subject, way, "us/row", number, value)

    def run(self) -> None:
        self.take_turns(EMBED, self.embed, *(f"{naming}, {place}" for naming in NAMINGS for place in PLACES))


def run(bench: Any) -> None:
    rows = bench.sizes.graphs[0][1]
    sections = (
        Columns(bench, rows),
        Statements(bench, 10 * rows, "set", "delete"),
        Statements(bench, 10 * rows, "merge"),
        Embed(bench, max(rows // 100, 1024)),
    )
    for name in bench.sections or SECTIONS:
        os.mkdir(bench.path(PART))
        try:
            with containing_errors():
                sections[SECTIONS.index(name)].run()
        except measure.Failed as failed:
            bench.results.fail(PART, name, "sluice", str(failed))
        bench.remove(PART)
