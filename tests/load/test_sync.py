"""load --mode sync in one process: against a model, the equality of values, and what it refuses."""

import json
import math
import os
import random
from collections import Counter
from decimal import Decimal
from typing import Any
from unittest import mock

import pyarrow as pa
from support.program import ProgramTest, main, seed_of_run

import support.package  # noqa: F401

import sluice  # noqa: E402

Row = dict[str, Any]
Tables = dict[str, list[Row]]

SCHEMA = {"nodes": {"N": {"key": "id", "unique": [["mail"]],
                          "properties": {"id": "int64", "day": "int32", "mail": "string?", "x": "float64?"}},
                    "C": {"key": ["a", "b"], "properties": {"a": "int32", "b": "string", "day": "int32"}},
                    "L": {"properties": {"day": "int32", "text": "string?", "flag": "bool?"}}},
          "edges": {"E": {"from": "N", "to": "N", "properties": {"day": "int32", "x": "float64?"}},
                    "K": {"from": "N", "to": "C", "key": [], "cardinality": {"out": "0..1"},
                          "properties": {"day": "int32", "w": "int64?"}}}}
KEYS = {"N": ("id",), "C": ("a", "b"), "K": ("from", "to")}
FLOATS = (None, 0.0, -0.0, 1.5, math.nan, math.inf)
SMALL = {"SLUICE_TEST_CHUNK": "1500", "SLUICE_TEST_SLICE": "13", "SLUICE_TEST_RANGE": "20", "SLUICE_CHECK_READS": "1"}


def text(row: Row) -> str:
    return json.dumps(row, sort_keys=True)  # keeps NaN equal to itself, and -0.0 apart from 0.0


def identity(name: str, row: Row) -> str:
    return text({column: row[column] for column in KEYS.get(name, row)})


def changes(before: Tables, after: Tables) -> tuple[int, int, int]:
    """The fewest inserts, updates and deletes."""
    inserted = updated = deleted = 0
    for name in before:
        old, new = (Counter(identity(name, row) for row in tables[name]) for tables in (before, after))
        inserted += (new - old).total()
        deleted += (old - new).total()
        updated += (Counter(map(text, after[name])) - Counter(map(text, before[name]))).total() - (new - old).total()
    return inserted, updated, deleted


def next_dump(chance: random.Random, old: Tables, day: int | None) -> Tables:
    """A valid graph in which some rows differ: with `day` only its rows, and the edges that lose a node."""
    def kept(name: str, vary: Any) -> list[Row]:
        return [row if day not in (None, row["day"]) or chance.random() < 0.7 else {**row, **vary()}
                for row in old[name] if day not in (None, row["day"]) or chance.random() < 0.85]

    def fresh(name: str, rows: list[Row], more: list[Row]) -> list[Row]:
        taken = {identity(name, row) for row in old[name]}
        return rows + list({identity(name, row): row for row in more if identity(name, row) not in taken}.values())

    def today() -> int:
        return chance.randrange(3) if day is None else day

    def x() -> Row:
        return {"x": chance.choice(FLOATS)}

    def log() -> Row:
        return {"text": chance.choice((None, "", "a", "long" * 80)), "flag": chance.choice((None, True, False))}

    nodes = fresh("N", kept("N", x), [{"id": chance.randrange(-40, 40) << chance.choice((0, 0, 0, 40)), "day": today(),
                                       "mail": None, **x()} for _ in range(9)])
    moved = [i for i, row in enumerate(nodes) if day in (None, row["day"]) and chance.random() < 0.3]
    used = {row["mail"] for i, row in enumerate(nodes) if i not in moved}
    free = [mail for mail in map(str, range(len(nodes))) if mail not in used]
    for i, mail in zip(moved, chance.sample(free, len(moved))):  # also from removed rows to others
        nodes[i] = {**nodes[i], "mail": mail}
    pairs = fresh("C", kept("C", dict), [{"a": chance.randrange(6), "b": chance.choice(("", "x", "y")), "day": today()}
                                         for _ in range(4)])
    ids, targets = [row["id"] for row in nodes], [{"a": row["a"], "b": row["b"]} for row in pairs]
    edges = kept("E", lambda: chance.choice((x(), {"to": chance.choice(ids)})))
    edges += [{"from": chance.choice(ids), "to": chance.choice(ids), "day": today(), **x()} for _ in range(12)]
    edges += [row for row in edges if day in (None, row["day"]) and chance.random() < 0.15]
    keyed = [row for row in kept("K", lambda: {"w": chance.randrange(3)}) if row["to"] in targets]
    idle = sorted(set(ids) - {row["from"] for row in keyed})
    keyed = fresh("K", keyed, [{"from": source, "to": chance.choice(targets), "day": today(), "w": None}
                               for source in chance.sample(idle, min(len(idle), 5)) if targets])
    return {"N": nodes, "C": pairs, "L": kept("L", log) + [{"day": today(), **log()} for _ in range(8)],
            "E": [row for row in edges if row["from"] in ids and row["to"] in ids],
            "K": [row for row in keyed if row["from"] in ids]}


class Sync(ProgramTest):
    def create(self, schema: Any, name: str = "G") -> None:
        self.graph = sluice.Graph.create(self.path(name), schema)
        self.addCleanup(self.graph.close)

    def files(self, tables: dict[str, Any]) -> dict[str, str]:
        """Text is CSV, and rows are JSON Lines."""
        return {name: self.path(self.write(name + ".csv", rows) if isinstance(rows, str) else
                                self.write(name + ".jsonl", "".join(text(row) + "\n" for row in rows)))
                for name, rows in tables.items()}

    def sync(self, tables: dict[str, Any], mode: str = "sync", **flags: Any) -> tuple[int, int, int]:
        receipt = self.graph.load(self.files(tables), mode=mode, workers=0, **flags)
        return receipt.inserted, receipt.updated, receipt.deleted

    def refusal(self, code: str, message: str, tables: dict[str, Any], **flags: Any) -> None:
        commits = len(self.graph.log())
        with self.assertRaises(sluice.SluiceError) as raised:
            self.sync(tables, **flags)
        self.assertRegex(str(raised.exception), message)
        self.assertEqual((raised.exception.code, len(self.graph.log())), (code, commits))

    def stored(self, name: str, **choice: Any) -> list[Row]:
        rows: list[Row] = self.graph.to_arrow(name, **choice).to_pylist()
        return rows if choice else [{k: v for k, v in row.items() if k != "_row_id"} for row in rows]

    def test_against_a_model(self) -> None:
        chance = random.Random(seed_of_run())
        for number, (flags, env) in enumerate((({}, SMALL),
                                               ({"compress": True, "index": True}, {"SLUICE_TEST_BULK": "1"}))):
            self.create(SCHEMA, "G%d" % number)
            model: Tables = {name: [] for name in "NCLEK"}
            for night in range(30 if os.environ.get("SLUICE_LONG") else 5):
                day = chance.choice((None, None, 0, 1)) if night else None
                new = next_dump(chance, model, day)
                dump = {name: chance.sample(covered, len(covered)) for name, rows in new.items()
                        for covered in ([row for row in rows if day in (None, row["day"])],)}
                how = {"where": None if day is None else "day = %d" % day, "detach": day is not None,
                       "max_deleted": "100%", **flags}
                head = self.graph.log()[0].commit
                with mock.patch.dict(os.environ, env):
                    if night % 3 == 1:
                        self.assertEqual(self.sync(dump, dry_run=True, **how), changes(model, new))
                    self.assertEqual(self.sync(dump, **how), changes(model, new))
                self.assertEqual(self.sync(dump, **how), (0, 0, 0))
                self.assertEqual(self.graph.log()[1].commit, head)
                self.assertEqual(len(self.graph.diff(head, "head")), sum(changes(model, new)))
                for name, rows in new.items():
                    self.assertCountEqual(map(text, self.stored(name)), map(text, rows))
                model = new
                if night % 4 == 2:
                    self.graph.optimize(workers=0)
                if night % 4 == 3:  # a row that the log holds
                    model["L"].append({"day": 0, "text": "a", "flag": None})
                    self.graph.mutate([{"op": "insert", "node": "L", "set": model["L"][-1]}])
            self.assertEqual(self.graph.verify(workers=0)["problems"], [])

    def test_every_type_of_value_is_compared(self) -> None:
        pairs: dict[str, tuple[Any, Any]] = {
            "bool": (False, True), "int32": (0, -1), "int64": (0, 1 << 32), "uint64": (0, (1 << 64) - 1),
            "float32": (0.0, -0.0), "float64": (math.nan, 0.0), "string": ("", "a"), "bytes": ("", "AA=="),
            "date": ("1970-01-01", "1969-12-31"), "timestamp": ("1970-01-01T00:00:00Z", "1970-01-01T00:00:00.000001Z"),
            "decimal(38,0)": ("0", str(1 << 64)), "json": ({}, []), "list<string>": (["a", "b"], ["ab"]),
            "vector<2>": ([0, 1], [1, 0])}
        types = {"p%d" % i: name + "?" for i, name in enumerate([*pairs] * 5)}  # more than a word of nulls
        values = [*pairs.values()] * 5
        self.create({"nodes": {"K": {"key": "id", "properties": {"id": "int32", **types}}, "L": {"properties": types}}})
        for which, counts in ((0, (140, 0, 0)), (0, (0, 0, 0)), (1, (70, 70, 70)), (None, (70, 70, 70)),
                              (0, (70, 70, 70))):
            rows = [{column: None if which is None else pair[which]} for column, pair in zip(types, values)]
            self.assertEqual(self.sync({"K": [{"id": i, **row} for i, row in enumerate(rows)], "L": rows}), counts)

    def test_the_key_minus_zero_is_the_key_zero(self) -> None:
        self.create({"nodes": {"N": {"key": "id", "properties": {"id": "float64", "n": "int32"}}}})
        self.sync({"N": "id,n\n0.0,1\n"})
        self.assertEqual(self.sync({"N": "id,n\n-0.0,1\n"}), (0, 0, 0))
        self.assertEqual(self.sync({"N": "id,n\n-0.0,2\n"}), (0, 1, 0))

    def test_missing_columns_and_older_layouts(self) -> None:
        def schema(**more: Any) -> Any:
            properties = {"id": "int32", "note": "string?", **more}
            return {"nodes": {"N": {"key": "id", "properties": properties}, "L": {"properties": properties}}}

        self.create(schema(i="int32", x="float32", d="decimal(4,1)"))
        dump = "id,i,x,d,note\n1,-1,0.5,1.5,a\n2,0,0.1,2.5,\n"
        self.sync(dict.fromkeys("NL", dump))
        self.graph.apply_schema(schema(i="int64", x="float64", d="decimal(9,1)", n={"type": "int32?", "default": 7}))
        self.assertEqual(self.sync(dict.fromkeys("NL", dump)), (0, 0, 0))
        rows = [{"id": 1, "i": -1, "x": 0.5, "d": "1.5"}, {"id": 2, "i": 0, "x": 0.1, "d": "2.5", "n": None}]
        self.assertEqual(self.sync(dict.fromkeys("NL", rows), allow="values-removed"), (2, 2, 2))
        for name in "NL":
            self.assertCountEqual(self.stored(name), [{**rows[0], "d": Decimal("1.5"), "note": None, "n": 7},
                                                      {**rows[1], "d": Decimal("2.5"), "note": None}])

    def test_refusals(self) -> None:
        nodes, pairs = "id,day,mail\n1,1,a\n2,1,b\n3,2,c\n4,2,d\n", "a,b,day\n1,x,1\n2,x,1\n"
        edges, keyed = "from,to,day\n1,2,1\n3,1,2\n", "from,to.a,to.b,day\n1,1,x,1\n"
        self.create(SCHEMA)
        self.sync({"N": nodes, "C": pairs, "E": edges, "K": keyed})
        without_2 = nodes.replace("2,1,b\n", "")
        for code, message, tables, flags in (
            ("KEY_CONFLICT", "N.csv:6.*already on line 2", {"N": nodes + "1,1,a\n"}, {}),
            ("KEY_CONFLICT", "N.csv:6.*already on line 2", {"N": nodes + "1,1,z\n"}, {}),
            ("KEY_CONFLICT", "N.csv:7.*already on line 6", {"N": nodes + "9,1,\n9,1,\n"}, {}),
            ("KEY_CONFLICT", "N.csv:4.*in a row outside", {"N": "id,day\n1,1\n2,1\n3,1\n"},
             {"where": "day = 1"}),
            ("CONSTRAINT_CHECK", "N.csv:4: the row does not match", {"N": nodes}, {"where": "day = 1"}),
            ("CONSTRAINT_CHECK", "L.csv:2: the row does not match", {"L": "day\n2\n"}, {"where": "day = 1"}),
            ("CONSTRAINT_UNIQUE", "N.csv:6", {"N": nodes + "9,1,a\n"}, {}),
            ("CONSTRAINT_UNIQUE", "N.csv:2", {"N": "id,day,mail\n1,1,c\n2,1,b\n"}, {"where": "day = 1"}),
            ("CONSTRAINT_TYPE", "N.csv:3", {"N": nodes.replace("2,1", "2,x")}, {}),
            ("CONSTRAINT_NULL", "N.csv:3.*correct the input", {"N": nodes.replace("2,1", "2,")}, {}),
            ("CONSTRAINT_CARDINALITY", "K.csv:3", {"K": keyed + "1,2,x,1\n"}, {}),
            ("CONSTRAINT_ENDPOINT", "E from \"1\" to \"2\".*detach", {"N": without_2}, {}),
            ("CONSTRAINT_ENDPOINT", "the input has this edge", {"N": without_2, "E": edges}, {"detach": True}),
            ("CONSTRAINT_ENDPOINT", "the input has this edge", {"C": "a,b,day\n2,x,1\n", "K": keyed},
             {"detach": True, "where": "day = 1"}),
            ("CONSTRAINT_ENDPOINT", "E.csv:4", {"N": nodes[:-6], "E": edges + "1,4,1\n"}, {"detach": True}),
            ("CONSTRAINT_CHECK", "E.csv has no rows", {"N": nodes, "E": "from,to,day\n"}, {}),
            ("CONSTRAINT_CHECK", "E.jsonl has no rows", {"E": []}, {}),
            ("CONSTRAINT_CHECK", "delete 2 rows", {"N": without_2}, {"max_deleted": 1, "detach": True}),
            ("CONSTRAINT_CHECK", "1 of 4 rows of N", {"N": without_2}, {"max_deleted": "24.9%", "dry_run": True}),
            ("CONSTRAINT_CHECK", "1 of 2 rows of N", {"N": "id,day\n3,2\n"}, {"max_deleted": "49%", "where": "day=2"}),
            ("USAGE", "no column \"mail\"", {"N": nodes, "E": edges}, {"where": "mail != ''"}),
            ("USAGE", "skipped rows", {"N": nodes}, {"on_error": "skip"}),
            ("USAGE", "requires", {"N": nodes}, {"mode": "upsert", "where": "day = 1"}),
            ("USAGE", "requires", {"N": nodes}, {"mode": "upsert", "max_deleted": 0}),
            ("KEY_CONFLICT", "no key detects duplicates in E", {"N": nodes, "E": edges}, {"mode": "insert"}),
            *(("USAGE", "number of rows", {"N": nodes}, {"max_deleted": limit})
              for limit in ("%", "-1", "101%", "1.5", "1.%", "5 %", "9" * 20, "0.00001%"))):
            with self.subTest(message=message, **flags):
                self.refusal(code, message, tables, **flags)
        self.assertEqual(self.sync({"L": "day\n"}), (0, 0, 0))
        self.assertEqual(self.sync({"K": keyed.replace("1,1,x", "1,2,x")}, max_deleted=1), (1, 0, 1))
        self.assertEqual(self.sync({"N": without_2}, max_deleted="25%", detach=True), (0, 0, 2))
        self.assertEqual(self.sync({"E": "from,to,day\n"}, max_deleted=1), (0, 0, 1))

    def test_nodes_without_a_key_keep_their_edges(self) -> None:
        self.create({"nodes": {"L": {"properties": {"n": "int32"}}}, "edges": {"E": {"from": "L", "to": "L"}}})
        named = {"L": "_row_id,n\na,1\nb,2\nc,3\n", "E": "from,to\na,b\n"}
        self.sync(named, mode="insert")
        self.refusal("USAGE", "temporary names", named)
        self.refusal("CONSTRAINT_ENDPOINT", "detach", {"L": "n\n1\n3\n"})
        ids = {row["n"]: row["_row_id"] for row in self.stored("L", columns=["_row_id", "n"])}
        self.refusal("CONSTRAINT_ENDPOINT", "E.csv:2", {"L": "n\n1\n2\n", "E": "from,to\n%d,%d\n" % (ids[1], ids[3])})
        self.assertEqual(self.sync({"L": "n\n2\n4\n1\n"}), (1, 0, 1))
        self.assertEqual([(row["from"], row["to"]) for row in self.stored("E")], [(ids[1], ids[2])])

    def test_a_generated_key_must_be_given(self) -> None:
        self.create(None)
        self.graph.query("CREATE (:P {n: 1})")
        self.refusal("CONSTRAINT_NULL", "identifies", {"P": "n\n1\n"})

    def test_a_branch_and_a_repeated_request(self) -> None:
        self.create(SCHEMA)
        self.sync({"L": "day\n1\n2\n"})
        how = {"branch": "night", "create_branch": True, "operation": "5d1c1c0e-8a3b-4c52-9a55-0c5f0e9a7b11"}
        for _ in range(2):
            self.assertEqual(self.sync({"L": "day\n2\n3\n"}, **how), (1, 0, 1))
        self.refusal("IDEMPOTENCY_CONFLICT", "operation", {"L": "day\n2\n3\n"}, where="day > 1", **how)
        self.assertEqual([commit.kind for commit in self.graph.log("night")], ["sync", "sync", "init"])
        self.assertEqual([row["day"] for row in self.stored("L")], [1, 2])

    def test_deleting_rows_without_a_key(self) -> None:
        self.create(SCHEMA)
        self.sync({"N": "id,day\n1,1\n2,1\n3,1\n", "L": "day\n1\n2\n",
                   "E": "from,to,day\n1,2,1\n1,2,2\n1,3,3\n2,1,4\n3,3,5\n3,3,6\n3,3,7\n"})
        self.refusal("NOT_FOUND", "E.csv:3.*the edge", {"E": "from,to\n1,2\n2,3\n"}, mode="delete")
        self.assertEqual(self.sync({"E": "to,from\n2,1\n2,1\n3,2\n"}, mode="delete", on_error="skip"), (0, 0, 2))
        ids = {row["day"]: row["_row_id"] for row in self.stored("E", columns=["_row_id", "day"])}
        self.refusal("NOT_FOUND", "E.csv:2.*row id", {"E": "_row_id\n1\n"}, mode="delete")
        self.assertEqual(self.sync({"E": "_row_id,from,to\n%d,3,3\n" % ids[5]}, mode="delete"), (0, 0, 1))
        both = {"E": [{"_row_id": ids[day]} for day in (3, 4, 4)], "N": "id\n1\n"}
        self.assertEqual(self.sync(both, mode="delete", dry_run=True), (0, 0, 3))
        self.assertEqual(self.sync(both, mode="delete"), (0, 0, 3))
        self.graph.load({"E": pa.table({"_row_id": [ids[7]]})}, mode="delete", workers=0)
        self.assertEqual([row["day"] for row in self.stored("E")], [6])
        self.refusal("USAGE", "has no key", {"L": "day\n1\n"}, mode="delete")
        self.sync({"L": self.stored("L", columns=["_row_id"], where="day = 1")}, mode="delete")
        self.assertEqual([row["day"] for row in self.stored("L")], [2])
        self.assertEqual(self.graph.verify(workers=0)["problems"], [])


if __name__ == "__main__":
    main()
