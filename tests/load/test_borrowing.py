"""An upsert or a sync of many rows stores only the changed columns, with the same result as copying the rows."""

import os
import random
from collections import Counter
from pathlib import Path
from typing import Any
from unittest import mock

import support.package  # noqa: F401  isort: skip

import pyarrow as pa
import pyarrow.ipc
from load.test_redo import LONG, SCHEMA, Differential, Racing, Row, text
from support.program import main, seed_of_run
from support.seeds import has_fixed_seed

import sluice

FORCED = {"SLUICE_TEST_BORROW": "1"}
COPYING = {"SLUICE_TEST_WITHOUT": "borrowing"}
SMALL = {"SLUICE_TEST_CHUNK": "1100", "SLUICE_TEST_SLICE": "20", "SLUICE_TEST_BULK": "1"}


def read_schema(path: Path) -> pa.Schema:
    """A packed fragment has it too, after the magic."""
    return pyarrow.ipc.open_stream(path.read_bytes()[8:]).schema


def thin_files(graph: str) -> dict[Path, list[str]]:
    """The properties that each thin fragment stores."""
    schemas = {path: read_schema(path) for path in Path(graph).glob("tables/*/fragments/*.arrow")}
    return {
        path: [name for name in schema.names if name not in ("_row_id", "_commit")]
        for path, schema in schemas.items()
        if schema.metadata[b"sluice.format"] == b"fragment/2"
    }


class Twins(Racing):
    """Two graphs get the same random loads. One always borrows, and the other never does."""

    def value(self, column: str) -> Any:
        pick = self.pick
        if column != "need" and pick.random() < 0.2:
            return None
        choices: dict[str, list[Any]] = {
            "mail": ["m%d" % pick.randrange(3000)],
            "a": [pick.randrange(900)],
            "text": ["", "x", "long" * 20],
            "flag": [True, False],
            "v": [[0.5, 1.0], [2.0, -1.0]],
            "real": [0.0, -0.0, 1.5],
            "mixed": [1, 2, "one", 2.5, [1]],
            "wide": [1, 2, 3] + [1 << 40] * (pick.random() < 0.01),
        }
        return pick.choice(choices.get(column, [1, 2, 3]))

    def records(self, columns: list[str], mode: str) -> list[Row]:
        pick = self.pick
        keys = pick.sample(range(60), pick.choice((55, 60) if mode == "sync" else (10, 50, 60)))
        keys += pick.sample(keys, 2 * (mode == "upsert"))
        given, present = pick.sample(columns, pick.randint(1, 3)), pick.choice((0.7, 1))
        needed = {"need": 1} if mode == "sync" or pick.random() < 0.7 else {}
        return [
            {"id": "k%d" % key, **needed, **{name: self.value(name) for name in given if pick.random() < present}}
            for key in keys
        ]

    def outcome(self, graph: sluice.Graph, name: str, rows: list[Row], options: Row) -> Row:
        def row_ids() -> dict[str, int]:
            return {row["id"]: row["_row_id"] for row in graph.to_arrow("P", columns=["_row_id", "id"]).to_pylist()}

        halves = [
            self.path(self.write(f"{i}.jsonl", "".join(text(row) + "\n" for row in half)))
            for i, half in enumerate((rows[:7], rows[7:]))
        ]
        before, head = row_ids(), graph.log(limit=1)[0].commit
        lists: Row = {"rejects": [], "emptied": []}
        try:
            receipt = graph.load({name: halves}, workers=0, **lists, **options)
        except sluice.SluiceError as error:
            return {"error": str(error)}
        self.assertEqual([key for key, row in row_ids().items() if before.get(key, row) != row], [])
        return {
            "counts": (receipt.inserted, receipt.updated, receipt.deleted),
            "rejects": lists["rejects"],
            "emptied": sorted(lists["emptied"]),
            "diff": Counter(change.change for change in graph.diff(head, "main")),
            "rows": sorted(text(row["p"]) for row in graph.query("MATCH (n:P) RETURN properties(n) AS p")),
        }

    def compare(self, schema: Row | None, name: str, columns: list[str]) -> None:
        self.pick = pick = random.Random(seed_of_run())
        graphs = [sluice.Graph.create(self.path(place), schema) for place in ("G", "copying")]
        first = self.files({"P": [{"id": "k%d" % i, "need": 1} for i in range(55)]})["P"]
        for graph in graphs:
            self.addCleanup(graph.close)
            for unique in () if schema else ("id", "mail"):
                graph.query(f"CREATE CONSTRAINT FOR (n:P) REQUIRE n.{unique} IS UNIQUE")
            with mock.patch.dict(os.environ, SMALL):
                graph.load({name: first}, workers=0)
        for number in range(100 if LONG else 8):
            options: Row = {"mode": pick.choice(("upsert", "upsert", "sync")), "dry_run": pick.random() < 0.1}
            if options["mode"] == "sync":
                options |= {"keep": "text"} if schema and pick.random() < 0.5 else {}
            elif pick.random() < 0.5:
                options["on_error"] = "skip"
            rows = self.records([*columns, "new%d" % (number // 25)], options["mode"])
            options["evolve"] = schema is not None
            upkeep, compress, key = pick.random(), pick.random() < 0.5, "k%d" % pick.randrange(60)
            outcomes = []
            for graph, switch in zip(graphs, (FORCED, COPYING)):
                with mock.patch.dict(os.environ, SMALL | switch):
                    outcomes.append(self.outcome(graph, name, rows, options))
                if upkeep < 0.15:
                    graph.optimize(workers=0, compress=compress)
                elif upkeep < 0.4:
                    graph.query("MATCH (n:P {id: $k}) " + ("DELETE n" if compress else "SET n.need = 9"), {"k": key})
            self.assertEqual(outcomes[0], outcomes[1], f"load {number}: {options}")
        self.assertEqual(thin_files(self.path("copying")), {})
        if has_fixed_seed():
            self.assertGreater(len(thin_files(self.path("G"))), 3)
        self.clean()

    def test_by_type(self) -> None:
        properties = {"need": "int32", "mail": "string?", "a": "int32?", "b": {"type": "int32?", "default": 2}}
        properties |= {"text": "string?", "flag": "bool?", "v": "vector<2>?", "real": "float64?", "wide": "int32?"}
        node = {"key": "id", "properties": {"id": "string", **properties}, "unique": [["mail"], ["a", "b"]]}
        self.compare({"nodes": {"P": node}}, "P", list(properties))

    def test_by_label(self) -> None:
        self.compare(None, ":P", ["mail", "text", "flag", "mixed", "real", "odd name"])

    def test_a_value_or_a_null_in_its_column_replaces_a_spilled_one(self) -> None:
        with sluice.Graph.create(self.path("G")) as graph, mock.patch.dict(os.environ, FORCED):
            graph.query("CREATE CONSTRAINT FOR (n:P) REQUIRE n.id IS UNIQUE")
            for values in ([1, 2, 3], ["one", "two", 3], [4, None, 5], [None, None, 6]):
                file = self.files({"P": [{"id": i, "x": x} for i, x in enumerate(values)]})["P"]
                graph.load({":P": file}, mode="upsert", workers=0)
                self.assertEqual([row["x"] for row in graph.query("MATCH (n:P) RETURN n.x AS x ORDER BY n.id")], values)
        self.assertEqual(len(thin_files(self.path("G"))), 3)


class BesideRandomWriters(Differential):
    def test_it_ends_as_if_it_had_run_alone_afterwards(self) -> None:
        self.make(SCHEMA)
        self.environment.update(FORCED)
        with mock.patch.dict(os.environ, FORCED):
            self.run_cases(45 if LONG else 2)


class Costs(Racing):
    """Without a test switch, on several stored fragments."""

    ROWS = 2400

    def setUp(self) -> None:
        super().setUp()
        self.pick = random.Random(seed_of_run())
        properties = {"id": "int64", "text": "string", "rank": "int64?", "score": "float64?"}
        self.make({"nodes": {"P": {"key": "id", "properties": properties, "unique": [["rank"]]}}})
        self.texts = [self.pick.randbytes(60).hex() for _ in range(self.ROWS)]
        for ids in (range(0, self.ROWS, 2), range(1, self.ROWS, 2)):
            self.graph.load({"P": pa.table({"id": ids, "text": [self.texts[i] for i in ids], "rank": ids})})

    def scores(self, score: float, missed: int = 0) -> pa.Table:
        ids = self.pick.sample(range(self.ROWS), self.ROWS - missed)
        return pa.table({"id": ids, "score": [score] * len(ids)})

    def column(self, name: str) -> list[Any]:
        return list(self.graph.to_arrow("P", columns=["id", name]).sort_by("id")[name].to_pylist())

    def size(self) -> int:
        return sum(path.stat().st_size for path in Path(self.location).glob("tables/*/*/*"))

    def test_nights_that_miss_some_rows_leave_no_more_than_the_first(self) -> None:
        loaded, expected = self.size(), {}
        for night in range(1000 if LONG else 10):
            rows = self.scores(night + 0.5, missed=40)
            self.assertEqual(self.graph.load({"P": rows}, mode="upsert").updated, len(rows))
            expected.update(dict.fromkeys(rows["id"].to_pylist(), night + 0.5))
        self.graph.gc(keep=1)
        # The table's list may still name the fragments that its last edit has replaced.
        self.assertIn(list(thin_files(self.location).values()), ([["score"]] * 2, [["score"]] * 4))
        self.assertLess(self.size() - loaded, 2 * 40 * self.ROWS)
        self.assertEqual(self.column("score"), [expected[i] for i in range(self.ROWS)])
        self.assertEqual(self.column("text"), self.texts)

    def test_a_new_column_that_outweighs_the_rows_does_not_copy_them(self) -> None:
        values = pa.array(range(self.ROWS * 96), pa.float32())
        rows = pa.table(
            {"id": range(self.ROWS), "text": self.texts, "v": pa.FixedSizeListArray.from_arrays(values, 96)}
        )
        self.graph.load({"P": rows}, mode="upsert", evolve=True, workers=2)
        self.assertEqual(list(thin_files(self.location).values()), [["v"]] * 2)
        self.assertTrue(self.graph.to_arrow("P").sort_by("id")["v"].combine_chunks().flatten().equals(values))

    def test_numbers_from_arrow_are_staged_as_those_of_single_records(self) -> None:
        self.graph.add_property("P", "kind", "string", default="plain")
        self.graph.add_property("P", "small", "int32?")
        ids = [self.pick.randrange(self.ROWS + 20) for _ in range(3000)]
        rows = pa.table({"id": ids, "small": pa.array(range(3000), pa.int32()), "score": [None, 0.5] + [1.5] * 2998})
        rejects: list[sluice.Reject] = []
        batches = pa.Table.from_batches(rows.to_batches(700))
        with mock.patch.dict(os.environ, SLUICE_TEST_CHUNK="9000"):
            self.graph.load({"P": batches}, mode="upsert", on_error="skip", rejects=rejects, workers=0)
        last = {key: number for number, key in enumerate(ids)}
        self.assertEqual(self.column("small"), [last.get(key) for key in range(self.ROWS)])
        self.assertEqual([reject.line for reject in rejects], [i + 1 for i, key in enumerate(ids) if key >= self.ROWS])

    def test_few_changes_and_entire_rows_are_copied(self) -> None:
        ids = range(self.ROWS)
        few = pa.table({"id": ids, "score": [None if i % 51 else 1.0 for i in ids]})
        self.assertEqual(self.graph.load({"P": few}, mode="upsert").updated, 48)
        entire = pa.table({"id": ids, "text": self.texts[::-1], "score": [2.0] * self.ROWS})
        self.assertEqual(self.graph.load({"P": entire}, mode="upsert").updated, self.ROWS)
        self.assertEqual(thin_files(self.location), {})

    def test_borrowed_columns_are_not_read(self) -> None:
        for path in Path(self.location).glob("tables/*/fragments/*"):
            path.chmod(0o600)
            path.write_bytes(path.read_bytes().replace(self.texts[700].encode(), b"?" * 120))
        for score, on_error in ((1.0, "fail"), (2.0, "skip")):
            self.graph.load({"P": self.scores(score)}, mode="upsert", on_error=on_error)
            self.assertEqual(self.column("score"), [score] * self.ROWS)
        with self.assertRaisesRegex(Exception, "checksum|damaged"):
            self.column("text")

    def test_carried_rows_keep_their_commit_and_are_not_counted(self) -> None:
        self.graph.create_branch("other")
        self.graph.query("MATCH (n:P) WHERE n.id < 2 SET n.score = 9.0", branch="other")
        commits = []
        for first in (0, 1, 2):
            self.write("P.csv", "id,score\n" + "".join(f"{i},{first}\n" for i in range(first, self.ROWS)))
            out = self.done("load", "G", "P=P.csv", "--mode", "upsert").out
            self.assertIn(f"P: {self.ROWS - first} rows", out.replace(",", ""))
            commits.append(self.graph.log(limit=1)[0].commit)
        with self.assertRaises(sluice.SluiceError) as raised:
            self.graph.merge("other")
        self.assertCountEqual([conflict.ours for conflict in raised.exception.conflicts], commits[:2])

    def race_upsert(self, *rivals: Any) -> tuple[int, int]:
        """The input lacks the first ten rows."""
        self.write("P.csv", "id,score\n" + "".join(f"{i},1\n" for i in range(10, self.ROWS)))
        raced = self.race({"P": "P.csv"}, {"mode": "upsert"}, rivals, 1, {"SLUICE_NO_RESERVATIONS": "1"})
        self.assertEqual(raced.result.get("updated"), self.ROWS - 10, raced.result)
        self.graph.gc(keep=1)
        self.clean()
        return raced.plans, raced.full

    def test_a_redo_keeps_concurrent_writes_to_carried_and_changed_rows(self) -> None:
        writes = ("{id: 1}) SET n.score = 7.0", "{id: 2}) DELETE n", "{id: 20}) SET n.text = 'new'")
        rivals = [lambda write=write: self.graph.query("MATCH (n:P " + write) for write in writes]
        self.assertEqual(self.race_upsert(*rivals), (4, 1))
        self.assertEqual(self.column("score"), [None, 7.0] + [None] * 7 + [1.0] * (self.ROWS - 10))
        self.assertEqual(self.column("text"), [*self.texts[:2], *self.texts[3:20], "new", *self.texts[21:]])

    def test_a_lost_plan_leaves_its_lenders(self) -> None:
        def compact() -> None:
            self.graph.query("MATCH (n:P {id: 20}) SET n.score = 7.0")
            self.graph.optimize(workers=0)

        self.graph.create_branch("before")
        self.assertEqual(self.race_upsert(compact), (2, 2))
        self.assertEqual(self.graph.to_arrow("P", branch="before").sort_by("id")["text"].to_pylist(), self.texts)

    def test_a_task_whose_worker_dies_takes_the_next_name(self) -> None:
        self.write("P.csv", "id,rank\n" + "".join(f"{i},{i + 1}\n" for i in range(self.ROWS)))
        env = {
            "SLUICE_FAILPOINT": "load.after_fragment_sync=kill@3",
            "SLUICE_FAILPOINT_TRACE": self.path(self.write("trace", "")),
        }
        self.done("load", "G", "P=P.csv", "--mode", "upsert", "--workers", "1", env=env)
        self.assertIn("kill", self.read("trace"))
        self.assertEqual(self.column("rank"), list(range(1, self.ROWS + 1)))
        self.assertEqual(len(thin_files(self.location)), 2)
        self.clean()

    def test_a_distributed_upsert_borrows_and_names_a_duplicate(self) -> None:
        def upsert(ranks: list[int]) -> int:
            rows = pa.table({"id": range(self.ROWS), "rank": ranks})
            with sluice.DistributedLoad(self.graph, 2) as load:
                parts = enumerate((rows[:1000], rows[1000:]))
                results = [sluice.stage(self.location, load.ticket, i, {"P": part}, mode="upsert") for i, part in parts]
                return load.commit(results, mode="upsert", map=map).updated

        self.assertEqual(upsert(list(range(self.ROWS))[::-1]), self.ROWS)
        self.graph.gc(keep=1)
        self.assertEqual(list(thin_files(self.location).values()), [["rank"]] * 2)
        with self.assertRaisesRegex(sluice.SluiceError, "row 1400: .*row 6 of"):
            upsert([*range(self.ROWS - 1), 5])


if __name__ == "__main__":
    main()
