"""After a conflict an upsert, a sync or a delete redoes only touched rows, and ends as if it had run alone.

The load stops after each plan. Other writers then commit, and a branch keeps the state on which it finally runs.
"""

import glob
import json
import os
import pathlib
import random
import re
import signal
import time
from collections import Counter
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple
from unittest import mock

import pyarrow.ipc
from support.program import ProgramTest, descendants, main, process_state, seed_of_run

import support.package  # noqa: F401

import sluice  # noqa: E402

Row = dict[str, Any]
Tables = dict[str, list[Row]]
Rival = Callable[[], object]

SCHEMA: dict[str, Any] = {
    "nodes": {
        "N": {
            "key": "id",
            "unique": [["mail"], ["a", "b"]],
            "properties": {
                "id": "int64",
                "day": "int32",
                "mail": "string?",
                "a": "int32?",
                "b": "int32?",
                "x": "int64?",
            },
        },
        "C": {"key": "name", "properties": {"name": "string", "day": "int32", "x": "int64?"}},
        "L": {"properties": {"day": "int32", "x": "int64?"}},
    },
    "edges": {
        "E": {"from": "N", "to": "N", "properties": {"day": "int32", "x": "int64?"}},
        "K": {
            "from": "N",
            "to": "C",
            "key": [],
            "cardinality": {"out": "0..2"},
            "unique": [["mail"]],
            "properties": {"day": "int32", "mail": "string?", "x": "int64?"},
        },
        "M": {"from": "C", "to": "L", "key": [], "properties": {"day": "int32", "x": "int64?"}},
    },
}
KEYS = {"N": ("id",), "C": ("name",), "K": ("from", "to"), "M": ("from", "to")}
ENDS = {name: {"from": edge["from"], "to": edge["to"]} for name, edge in SCHEMA["edges"].items()}
SMALL = {
    "SLUICE_TEST_CHUNK": "600",
    "SLUICE_TEST_SLICE": "7",
    "SLUICE_TEST_BULK": "1",
    "SLUICE_NO_RESERVATIONS": "1",  # a rival would wait for the stopped load
}
MODES = ("upsert", "sync", "delete")
LONG = bool(os.environ.get("SLUICE_LONG"))


class Raced(NamedTuple):
    result: Row
    plans: int
    full: int  # those of them that checked all rows


def text(row: Row) -> str:
    return json.dumps(row, sort_keys=True)


def has_choice(stored: Tables, wanted: Tables) -> bool:
    """Does a sync delete only some of several equal nodes, of which one has edges? It may then take any of them."""

    def values(row: Row) -> tuple[Any, Any]:
        return row["day"], row["x"]

    have, want = (Counter(map(values, tables.get("L", ()))) for tables in (stored, wanted))
    ends = {edge["to"] for edge in stored["M"]}
    return any(row["_row_id"] in ends and 0 < want[values(row)] < have[values(row)] for row in stored["L"])


class Racing(ProgramTest):
    """Runs loads beside other writers. `location` is the graph's."""

    def make(self, schema: Row, location: str | None = None) -> None:
        self.location = location or self.path("G")
        self.graph = sluice.Graph.create(self.location, schema)
        self.addCleanup(self.graph.close)

    def files(self, tables: Tables) -> dict[str, str]:
        return {
            name: self.path(self.write(name + ".jsonl", "".join(text(row) + "\n" for row in rows)))
            for name, rows in tables.items()
        }

    def inline(self, files: dict[str, str], options: Row, rivals: Sequence[Rival], env: dict[str, str]) -> Row:
        """The library has no failpoints. Its base is pinned by its first report of progress, so the rivals run then."""
        pending, rejects = list(rivals), []

        def progress(*_: int) -> None:
            while pending:
                with mock.patch.dict(os.environ, usual, clear=True), ThreadPoolExecutor(1) as other:
                    other.submit(pending.pop(0)).result()

        usual = dict(os.environ)
        try:
            with mock.patch.dict(os.environ, env), sluice.Graph.open(self.location) as graph:
                receipt = graph.load(files, workers=0, rejects=rejects, emptied=[], progress=progress, **options)
        except sluice.SluiceError as error:
            return {"error": str(error)}
        return {
            "inserted": receipt.inserted,
            "updated": receipt.updated,
            "deleted": receipt.deleted,
            "rejects": rejects,
        }

    def begin(self, files: dict[str, str], options: Row, workers: int, env: dict[str, str]) -> Any:
        flags = [
            "--" + name.replace("_", "-") + ("" if value is True else "=%s" % value) for name, value in options.items()
        ]
        flags += ["--rejects", "rejects.jsonl"] if "on_error" in options else []
        return self.start(
            "load",
            self.location,
            *("%s=%s" % pair for pair in files.items()),
            *flags,
            "--json",
            "--workers",
            str(workers),
            env=env,
        )

    def result(self, process: Any, options: Row) -> Row:
        done = self.finish(process)
        self.assertTrue(done.out, done.err)
        found = done.document
        if "error" in found:
            told = [line for line in done.err.splitlines() if line.startswith("sluice: ")]
            return {"error": told[-1] if told else found["error"]}
        if "on_error" in options:
            found["rejects"] = self.read("rejects.jsonl")
        return {name: found.get(name) for name in ("inserted", "updated", "deleted", "rejects")}

    def race(
        self,
        files: dict[str, str],
        options: Row,
        rivals: Sequence[Rival],
        workers: int = 1,
        env: dict[str, str] | None = None,
        failpoint: str = "",
    ) -> Raced:
        """Runs one rival after each plan. Without workers, the plans are not counted."""
        if workers == 0:
            return Raced(self.inline(files, options, rivals, env or {}), 0, 0)
        trace = self.path(self.write("trace", ""))
        stops = ["load.after_edits=stop@%d" % (i + 1) for i in range(len(rivals))] + [failpoint] * bool(failpoint)
        process = self.begin(
            files,
            options,
            workers,
            {**(env or {}), "SLUICE_FAILPOINT": ",".join(stops), "SLUICE_FAILPOINT_TRACE": trace},
        )
        for number, rival in enumerate(rivals, 1):
            stopped: list[int] = []
            while process.poll() is None and not stopped:
                time.sleep(0.002)
                if "load.after_edits %d stop" % number in self.read("trace"):
                    stopped = [pid for pid in [process.pid, *descendants(process.pid)] if process_state(pid) == "T"]
            try:
                for _ in stopped:
                    rival()
            finally:
                for pid in stopped:
                    os.kill(pid, signal.SIGCONT)
        result = self.result(process, options)
        hits = Counter(words[0] for words in map(str.split, self.read("trace").splitlines()) if len(words) == 2)
        return Raced(result, hits["prepare.after_pin"], hits["load.before_key_check"])


class Model:
    """Random inputs and writes that mostly suit the graph's rows, and often meet each other."""

    def __init__(self, graph: sluice.Graph, chance: random.Random) -> None:
        self.graph, self.chance = graph, chance
        self.input: Tables = {}
        self.stored = self.read()

    def read(self, branch: str = "main") -> Tables:
        with self.graph.snapshot(branch) as snapshot:
            return {
                name: snapshot.to_arrow(name, columns=["_row_id", *self.columns(name)]).to_pylist() for name in "NCLEKM"
            }

    @staticmethod
    def columns(name: str) -> list[str]:
        return [*ENDS.get(name, ()), *SCHEMA["edges" if name in ENDS else "nodes"][name]["properties"]]

    def value(self, name: str, column: str) -> Any:
        pick = self.chance
        if column in ENDS.get(name, ()):
            node = ENDS[name][column]
            key = KEYS.get(node, ("_row_id",))[0]
            return pick.choice([row[key] for row in self.stored[node]] or [self.value(node, key)])
        return {
            "id": pick.randrange(40),
            "name": "c%d" % pick.randrange(14),
            "_row_id": 1,
            "day": pick.randrange(2),
            "mail": pick.choice((None, "m%d" % pick.randrange(150))),
            "a": pick.choice((None, pick.randrange(12))),
            "b": pick.choice((None, pick.randrange(12))),
            "x": pick.choice((None, 1, 2)),
        }[column]

    def fresh(self, name: str) -> Row:
        return {column: self.value(name, column) for column in self.columns(name)}

    def varied(self, name: str, row: Row, share: float) -> Row:
        fixed = (*KEYS.get(name, ()), *ENDS.get(name, ()))
        return {
            column: row[column] if column in fixed or self.chance.random() > share else self.value(name, column)
            for column in self.columns(name)
        }

    def valid(self, tables: Tables, others: Tables) -> Tables:
        """Without the rows that would break a constraint, if `others` stay in the graph."""
        taken: Counter[tuple[Any, ...]] = Counter()

        def admit(name: str, row: Row) -> bool:
            sets = [KEYS.get(name), *SCHEMA["edges" if name in ENDS else "nodes"][name].get("unique", ())]
            uses = {
                (name, *columns, *(row[c] for c in columns)): 1
                for columns in sets
                if columns and all(row[c] is not None for c in columns)
            }
            uses |= {("out", row["from"]): 2} if name == "K" else {}
            ends = [(node, *KEYS[node], row[end]) for end, node in ENDS.get(name, {}).items() if node in KEYS]
            if any(taken[use] >= most for use, most in uses.items()) or not all(taken[end] for end in ends):
                return False
            taken.update(uses.keys())
            return True

        kept = {}
        for name in "NCLEKM":
            for row in others.get(name, ()):
                admit(name, row)
            kept[name] = [row for row in tables.get(name, ()) if admit(name, row)]
        return {name: kept[name] for name in tables}

    def load(self, mode: str) -> Row:
        """Sets `input`, and returns the options."""
        pick = self.chance
        self.stored = self.read()
        options: Row = {"mode": mode} | ({"on_error": "skip"} if mode != "sync" and pick.random() < 0.5 else {})
        options |= {name: True for name in ("index", "compress") if mode != "delete" and pick.random() < 0.3}
        options |= {"detach": True} if mode != "upsert" and pick.random() < 0.85 else {}
        names = pick.sample("NCKM" if mode == "upsert" else "NCLEKM", pick.choice((1, 1, 2, 3)))
        self.input = getattr(self, mode)(names, options)
        return options

    def upsert(self, names: list[str], options: Row) -> Tables:
        pick = self.chance
        rows = {
            name: [self.varied(name, row, 0.25) for row in self.stored[name] if pick.random() < 0.7] for name in names
        }
        keys = {name: {tuple(row[c] for c in KEYS[name]) for row in rows[name]} for name in names}
        others = {
            name: [row for row in stored if name not in names or tuple(row[c] for c in KEYS[name]) not in keys[name]]
            for name, stored in self.stored.items()
        }
        rows = {name: rows[name] + [self.fresh(name) for _ in range(5)] for name in names}
        if "on_error" not in options or pick.random() < 0.3:
            rows = self.valid(rows, others)
        elif "K" in rows:
            rows["K"].append({**self.fresh("K"), "from": self.value("N", "id")})
        omitted = (
            pick.sample(("x", "x", "a", "day", "none", "none"), 2) if "on_error" in options else pick.choice(("x", "a"))
        )
        return {
            name: [
                {c: v for c, v in row.items() if c not in omitted or pick.random() < 0.3}
                for row in pick.sample(rows[name], min(2, len(rows[name]))) + rows[name]
            ]
            for name in names
        }

    def sync(self, names: list[str], options: Row) -> Tables:
        pick = self.chance
        options |= {"max_deleted": pick.choice(("100%", "100%", "35%"))}
        options |= {"where": "day = 0"} if pick.random() < 0.4 else {}
        options |= {"keep": "x"} if pick.random() < 0.3 and not {"L", "E"} & set(names) else {}
        days = (0,) if "where" in options else (0, 1)
        rows = {
            name: [
                self.varied(name, row, 0.1) for row in self.stored[name] if row["day"] in days and pick.random() < 0.85
            ]
            + [self.fresh(name) for _ in range(4)]
            for name in names
        }
        others = {
            name: [row for row in stored if name not in names or row["day"] not in days]
            for name, stored in self.stored.items()
        }
        rows = self.valid({name: [row for row in rows[name] if row["day"] in days] for name in names}, others)
        return {
            name: [{c: v for c, v in row.items() if c != options.get("keep")} for row in rows[name]] for name in names
        }

    def delete(self, names: list[str], options: Row) -> Tables:
        pick, rows = self.chance, {}
        for name in names:
            key = KEYS.get(name) or (("from", "to") if name == "E" and pick.random() < 0.6 else ("_row_id",))
            rows[name] = [{c: row[c] for c in key} for row in self.stored[name] if pick.random() < 0.2]
            rows[name] += [{c: self.value(name, c) for c in key} for _ in range(3 * ("on_error" in options))]
        return {name: found for name, found in rows.items() if found} or {"N": [{"id": 0}]}

    def changes(self) -> list[Row]:
        pick = self.chance
        name = pick.choice([*self.input, *self.input, *"NCLEKM"])
        kind = {"edge" if name in ENDS else "node": name}
        wanted = {**self.fresh(name), **pick.choice(self.input.get(name) or [{}])}
        new = wanted if pick.random() < 0.4 else self.fresh(name)
        new = {**new, "mail": wanted["mail"]} if "mail" in new and pick.random() < 0.15 else new

        def insert(row: Row) -> Row:
            return {
                "op": "insert",
                **kind,
                **{end: row[end] for end in ENDS.get(name, ())},
                "set": {c: row[c] for c in self.columns(name) if c not in ENDS.get(name, ())},
            }

        action = pick.choice(("update", "update", "update", "insert", "insert", "delete", "again"))
        if action == "insert" or not self.stored[name]:
            return [insert(new)]
        row = pick.choice(self.stored[name])
        which = (
            {"_row_id": row["_row_id"]}
            if name not in KEYS
            else {end: row[end] for end in ENDS[name]}
            if name in ENDS
            else {"key": row[KEYS[name][0]]}
        )
        if action == "update":
            column = pick.choice([c for c in self.columns(name) if c not in (*KEYS.get(name, ()), *ENDS.get(name, ()))])
            return [{"op": "update", **kind, **which, "set": {column: new[column]}}]
        delete = {"op": "delete", **kind, **which} | ({} if name in ENDS else {"detach": True})
        return [delete, insert(self.varied(name, row, 0.3))] if action == "again" else [delete]

    def write(self, count: int) -> None:
        self.stored = self.read()
        for _ in range(count):
            for change in self.changes():
                try:
                    self.graph.mutate([change])
                except sluice.SluiceError as error:
                    if not error.code.startswith(("CONSTRAINT", "KEY_CONFLICT", "NOT_FOUND")):
                        raise

    def fill(self) -> None:
        for name, least in {"N": 24, "C": 9, "L": 9, "E": 20, "K": 14, "M": 5}.items():
            self.stored = self.read()
            if len(self.stored[name]) < least:
                self.graph.load(
                    {name: [self.fresh(name) for _ in range(least)]}, on_error="skip", rejects=[], workers=0
                )


class Differential(Racing):
    def compare(self, model: Model, number: int, mode: str) -> Raced:
        pick = model.chance
        model.fill()
        options = model.load(mode)
        files, workers = self.files(model.input), pick.choice((0, 1, 1, 2))
        # The check would flag the lookups for a row that a later rule skips, though no answer to them could save it.
        env = SMALL | ({} if "on_error" in options else {"SLUICE_CHECK_READS": "1"})
        starts = [self.graph.log(limit=1)[0].commit]

        def rival() -> None:
            model.write(pick.choice((2, 4, 8)))
            if pick.random() < 0.25:
                self.graph.optimize(workers=0)
                model.write(1)
            if pick.random() < 0.04:
                self.graph.add_property("C", "added%d_%d" % (number, len(starts)), "int32?")
            starts.append(self.graph.log(limit=1)[0].commit)

        first = self.race(files, {**options, "dry_run": True}, [], 0, env).result if workers == 0 else {}
        if "error" in first or first.get("inserted") == first.get("updated") == first.get("deleted") == 0:
            workers = 1  # it would end on its first base, which only a stopped load keeps the rivals from passing
        raced = self.race(files, options, [rival, rival], workers, env)
        self.graph.create_branch("alone", starts[-1])
        start = model.read("alone")
        old_ids = {row["_row_id"] for rows in start.values() for row in rows}
        alone = self.race(files, {**options, "branch": "alone"}, [], workers, env).result
        about = "case %d: %s of %s with %d workers" % (number, options, list(files), workers)
        ours, theirs = (
            {
                name: sorted(
                    text(row if name in KEYS and row["_row_id"] in old_ids else {**row, "_row_id": 0}) for row in rows
                )
                for name, rows in model.read(branch).items()
            }
            for branch in ("main", "alone")
        )
        self.graph.delete_branch("alone")
        if mode != "sync" or not has_choice(start, model.input):
            self.assertEqual((raced.result, ours), (alone, theirs), about)
        elif "error" not in raced.result | alone:
            self.assertEqual({**ours, "M": []}, {**theirs, "M": []}, about)
        return raced

    def run_cases(self, count: int) -> None:
        model = Model(self.graph, random.Random(seed_of_run()))
        redone: Counter[str] = Counter()
        for number in range(count + 60):
            if number >= count and any(redone[mode] for mode in MODES):
                break
            mode = MODES[number % 3]
            raced = self.compare(model, number, mode)
            redone[mode] += raced.plans - raced.full
            redone["full"] += max(raced.full - 1, 0)
            redone["failed"] += "error" in raced.result
        print(dict(redone))
        self.assertTrue(any(redone[mode] for mode in MODES))
        self.clean(self.location)


class InDirectory(Differential):
    def test_it_ends_as_if_it_had_run_alone_afterwards(self) -> None:
        self.make(SCHEMA)
        self.run_cases(300 if LONG else 18)


class Counted(Racing):
    """4,000 rows, without the switch that makes every redo worth it."""

    ROWS = 4000
    SCHEMA = {
        "nodes": {
            "P": {
                "key": "id",
                "unique": [["mail"]],
                "properties": {"id": "int64", "n": "int64", "m": "int64?", "mail": "string?"},
            }
        },
        "edges": {
            "E": {"from": "P", "to": "P", "properties": {"n": "int64"}},
            "K": {"from": "P", "to": "P", "key": [], "cardinality": {"out": "0..1"}, "properties": {"n": "int64"}},
        },
    }
    # These are the costs of copied rows; test_borrowing.py has those of thin fragments.
    ENV = {"SLUICE_TEST_SLICE": "1000", "SLUICE_NO_RESERVATIONS": "1", "SLUICE_TEST_WITHOUT": "borrowing"}

    def fill(self, location: str | None = None) -> None:
        self.make(self.SCHEMA, location)
        self.graph.load({"P": self.people(0)}, workers=0)
        self.before = self.sizes()

    def people(self, n: int) -> list[Row]:
        return [{"id": i, "n": n, "mail": "m%d" % i} for i in range(self.ROWS)]

    def sizes(self) -> dict[str, int]:
        return {name: os.path.getsize(name) for name in glob.glob(self.path("G/tables/*/*/*"))}

    def staged(self, pattern: str) -> dict[str, int]:
        """The files of the load whose names match."""
        return {
            name: size for name, size in self.sizes().items() if name not in self.before and re.search(pattern, name)
        }

    def completed_rows(self) -> int:
        return sum(pyarrow.ipc.open_file(name).read_all().num_rows for name in self.staged(r"-p\d+-\d+\.arrow$"))

    def update(self, *keys: int, **values: Any) -> Rival:
        return lambda: self.graph.mutate([{"op": "update", "node": "P", "key": key, "set": values} for key in keys])

    def column(self, name: str) -> list[Any]:
        return self.graph.to_arrow("P").sort_by("id")[name].to_pylist()

    def check_redone_bytes(self, mode: str, workers: int) -> None:
        first: dict[str, int] = {}

        def after_first() -> None:
            first.update(self.staged(r"-p\d+-|-g\w+\.dead$"))
            self.update(5, 1500, 3999, m=7)()

        def after_second() -> None:
            self.assertEqual(
                [name for name in first if name not in self.sizes()], [name for name in first if name.endswith(".dead")]
            )
            self.update(5, 6, m=8)()

        options = {"mode": mode} | ({"keep": "m"} if mode == "sync" else {})
        raced = self.race(self.files({"P": self.people(1)}), options, [after_first, after_second], workers, self.ENV)
        self.assertEqual((raced.result["updated"], raced.plans, raced.full), (self.ROWS, 3, 1), raced)
        self.assertLess(sum(self.staged(r"-p\d+-|-g\w+").values()), 1.1 * sum(first.values()))
        self.assertEqual({i: m for i, m in enumerate(self.column("m")) if m}, {5: 8, 6: 8, 1500: 7, 3999: 7})
        self.assertEqual(set(self.column("n")), {1})
        self.clean(self.location)

    def check_discarded(self) -> None:
        """More changes than are worth a redo."""
        raced = self.race(
            self.files({"P": self.people(1)}),
            {"mode": "upsert"},
            [self.update(*range(600), m=1), lambda: self.assertEqual(self.staged("-p0-"), {})],
            1,
            self.ENV,
        )
        self.assertEqual((raced.plans, raced.full, self.column("m").count(1)), (2, 2, 600))
        self.assertNotEqual(self.staged("-p1-"), {})


class Costs(Counted):
    def setUp(self) -> None:
        super().setUp()
        self.fill()

    def test_an_upsert_writes_only_the_touched_rows_again(self) -> None:
        self.check_redone_bytes("upsert", 1)
        self.assertEqual(self.completed_rows(), self.ROWS + 5)

    def test_so_does_a_sync(self) -> None:
        self.check_redone_bytes("sync", 2)
        self.assertEqual(self.completed_rows(), self.ROWS + 5)

    def test_so_does_an_upsert_without_a_pool(self) -> None:
        self.race(self.files({"P": self.people(1)}), {"mode": "upsert"}, [self.update(5, 6, m=1)], 0, self.ENV)
        self.assertEqual((self.completed_rows(), self.column("m").count(1)), (self.ROWS + 2, 2))

    def test_so_does_a_load_that_adds_a_property(self) -> None:
        for n, mode in enumerate(("upsert", "sync"), 1):
            rows = [{**row, mode: row["id"]} for row in self.people(n)]
            options = {"mode": mode, "evolve": True, "allow": "values-removed"}
            options |= {"keep": "m"} if mode == "sync" else {}
            raced = self.race(self.files({"P": rows}), options, [self.update(5, m=n), self.update(6, n=9)], 1, self.ENV)
            self.assertEqual((raced.result["updated"], raced.plans - raced.full), (self.ROWS, 2), raced)
            self.assertEqual(
                (self.column(mode), self.column("m")[5], set(self.column("n"))), (list(range(self.ROWS)), n, {n})
            )
        self.clean()

    def test_a_full_pass_first_removes_the_files_of_the_last(self) -> None:
        self.check_discarded()

    def test_compaction_between_passes_costs_no_full_pass(self) -> None:
        def stream() -> None:  # long enough for incremental compaction
            for key in range(200):
                self.update(key, m=1)()

        def optimize() -> None:
            self.update(300, m=1)()
            self.assertTrue(self.graph.optimize(workers=0)["commit"])

        raced = self.race(
            self.files({"P": self.people(1)[:3000]}), {"mode": "sync", "keep": "m"}, [stream, optimize], 1, self.ENV
        )
        self.assertEqual((raced.result["deleted"], raced.plans, raced.full), (1000, 3, 1))
        self.assertEqual((self.column("id"), self.column("m").count(1)), (list(range(3000)), 201))

    def test_values_that_a_purge_erased_do_not_come_back(self) -> None:
        def purge(key: int, **values: Any) -> None:
            self.update(key, **values)()
            self.graph.optimize(workers=0, purge=True)

        def holders(secret: str) -> list[str]:
            return [name for name in self.sizes() if secret.encode() in pathlib.Path(name).read_bytes()]

        before_redo, after_redo = [lambda: purge(1, mail=None)], [self.update(2, mail=None), lambda: purge(100, m=1)]
        compacted = [
            lambda: (self.update(3, mail=None)(), self.graph.optimize(workers=0)),
            lambda: self.graph.optimize(workers=0, purge=True),  # which changes none of the load's rows
        ]
        for n, rivals in enumerate((before_redo, after_redo, compacted), 1):
            self.update(n, mail="secret%d" % n)()
            self.graph.optimize(workers=0)
            self.assertTrue(holders("secret%d" % n))
            rows = [{"id": i, "n": n} for i in range(self.ROWS)]
            self.race(self.files({"P": rows}), {"mode": "upsert"}, rivals, 1, self.ENV)
            self.graph.gc(keep=1)
            self.assertEqual((holders("secret%d" % n), set(self.column("n"))), ([], {n}))

    def test_skipped_rows_stay_skipped_beside_updates(self) -> None:
        rows = [*self.people(1), {"id": 7, "mail": "m8"}, {"id": -1}]
        raced = self.race(
            self.files({"P": rows}), {"mode": "upsert", "on_error": "skip"}, [self.update(7, 8, m=1)], 1, self.ENV
        )
        self.assertEqual([json.loads(line)["line"] for line in raced.result["rejects"].splitlines()], [8, 4001, 4002])
        self.assertEqual((raced.result["updated"], raced.plans, raced.full), (self.ROWS - 1, 2, 1))

    def test_a_skipped_row_whose_reason_is_gone_is_loaded(self) -> None:
        rows = [*self.people(1)[10:], {"id": 7, "mail": "m8"}]
        raced = self.race(
            self.files({"P": rows}), {"mode": "upsert", "on_error": "skip"}, [self.update(8, mail=None)], 1, self.ENV
        )
        self.assertEqual((raced.result["rejects"], self.column("mail")[7]), ("", "m8"))

    def test_kept_rows_are_checked_against_new_commits(self) -> None:
        edges = [{"from": i, "to": i + 1, "n": 1} for i in range(3000)]
        for tables, change, code in (
            (
                {"P": [{**row, "mail": "new%d" % row["id"]} for row in self.people(0)[1:]]},
                {"op": "update", "node": "P", "key": 0, "set": {"mail": "new9"}},
                "CONSTRAINT_UNIQUE",
            ),
            (
                {"K": edges},
                {"op": "insert", "edge": "K", "from": 9, "to": 0, "set": {"n": 0}},
                "CONSTRAINT_CARDINALITY",
            ),
            ({"K": edges[10:]}, {"op": "delete", "node": "P", "key": 20}, "CONSTRAINT_ENDPOINT"),
        ):
            raced = self.race(
                self.files(tables), {"mode": "upsert"}, [lambda change=change: self.graph.mutate([change])], 1, self.ENV
            )
            self.assertIn(code, raced.result["error"])

    def test_redone_edges_get_adjacency(self) -> None:
        edges = [{"from": i, "to": i + 1, "n": 1} for i in range(3000)]
        self.graph.load({"E": edges[:2000]}, index=True, workers=0)
        gone = {"op": "delete", "edge": "E", "_row_id": self.graph.to_arrow("E", columns=["_row_id"])[0][0].as_py()}
        raced = self.race(
            self.files({"E": edges}), {"mode": "sync", "index": True}, [lambda: self.graph.mutate([gone])], 1, self.ENV
        )
        self.assertEqual((raced.result["inserted"], raced.plans, raced.full), (1001, 2, 1))
        status = [table for table in self.graph.status()["branches"][0]["types"] if table["type"] == "E"][0]
        self.assertEqual(status["indexed"], status["fragments"])
        self.assertEqual(len(self.graph.neighbors("P", 0, edge="E")), 1)

    def test_a_large_delete_ignores_updates_and_redoes_new_edges(self) -> None:
        self.graph.load({"P": [{"id": -i, "n": 0} for i in range(1, 501)]}, workers=0)
        edge = {"op": "insert", "edge": "E", "from": 1, "to": 2, "set": {"n": 0}}
        files, options = (
            self.files({"P": [{"id": i} for i in range(-400, self.ROWS)]}),
            {"mode": "delete", "detach": True},
        )
        self.graph.create_branch("edges")
        raced = self.race(files, options, [self.update(1, m=1)], 1, self.ENV)
        self.assertEqual((raced.result["deleted"], raced.plans), (4400, 1))
        raced = self.race(
            files, {**options, "branch": "edges"}, [lambda: self.graph.mutate([edge], branch="edges")], 1, self.ENV
        )
        self.assertEqual((raced.result["deleted"], raced.plans, raced.full), (4401, 2, 1))

    def test_kept_rows_name_the_commit_that_published_them(self) -> None:
        self.graph.create_branch("other")
        self.graph.mutate(
            [{"op": "update", "node": "P", "key": key, "set": {"n": 9}} for key in (1, 2)], branch="other"
        )
        self.race(self.files({"P": self.people(1)}), {"mode": "upsert"}, [self.update(1, m=1)], 1, self.ENV)
        commit = self.graph.log(limit=1)[0].commit

        def stream() -> None:
            for key in range(100, 300):
                self.update(key, m=2)()

        for move in (
            lambda: None,
            lambda: self.graph.load({"P": [{"id": -1, "n": 0}]}, mode="overwrite", workers=0),
            stream,
            lambda: self.graph.optimize(workers=0),
        ):
            if move() and self.graph.count("P") == 1:
                self.graph.revert(commit)
            with self.assertRaises(sluice.SluiceError) as raised:
                self.graph.merge("other")
            self.assertEqual([conflict.ours for conflict in raised.exception.conflicts], [commit, commit])

    def test_a_leader_that_dies_in_a_redo_changes_no_result(self) -> None:
        """The first pass writes five fragments: the staged one, and one for each slice."""
        for n, failpoint in enumerate(
            (
                "prepare.after_pin=kill@2",
                "load.after_fragment_write=kill@6",
                "load.after_fragment_write=kill@7",
                "load.after_edits=kill@2",
                "arm.after=kill@1",
            ),
            1,
        ):
            raced = self.race(
                self.files({"P": self.people(n)}), {"mode": "upsert"}, [self.update(5, m=n)], 2, self.ENV, failpoint
            )
            self.assertIn(" kill", self.read("trace"))
            self.assertEqual(
                (raced.result["updated"], set(self.column("n")), self.column("m")[5]), (self.ROWS, {n}, n), failpoint
            )
        self.clean()


if __name__ == "__main__":
    main()
