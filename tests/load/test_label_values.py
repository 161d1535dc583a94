"""Under a label, no column decides what a value means or which element it names."""

import datetime
import json
import os
import uuid
from typing import Any
from unittest import mock

from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice


class OwnTypes(ProgramTest):
    own_types, first = "100", "name: 1, f: 1.5, b: true, d: date('2020-01-01'), i: 1, l: [1.5]"
    three: object = 3

    def setUp(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, SLUICE_TEST_OWN_TYPES=self.own_types, SLUICE_CHECK_READS="1"))
        super().setUp()
        self.graph = self.enterContext(sluice.Graph.create(self.path("G")))
        self.ask(f"CREATE (:P {{{self.first}}})")
        self.ask("CREATE CONSTRAINT FOR (p:P) REQUIRE p.name IS UNIQUE")
        self.ask("CREATE (:P {name: 'a'})-[:L]->(:P {name: 'b'})")

    def ask(self, text: str) -> list[Any]:
        return [row[0] for row in self.graph.query(text)]

    def put(self, name: str, text: str, mode: str = "upsert", **options: Any) -> None:
        file = self.write("rows.jsonl" if text.startswith("{") else "rows.csv", text)
        self.graph.load({name: str(self.path(file))}, mode=mode, **options)

    def test_texts(self) -> None:
        self.ask("CREATE (:P {name: '007'}), (:P {name: 7}), (:P {name: '7'})")
        self.put(":P", "name,f,i\n007,3,01\n", allow="value-unfit")
        self.assertEqual(repr(self.ask("MATCH (p {i: '01'}) RETURN [p.name, p.f]")), repr([["007", self.three]]))
        with self.assertRaisesRegex(sluice.SluiceError, "several nodes"):
            self.put(":P", "name\n7\n", "delete")
        self.put(":P", "name:string\n7\n", "delete")
        self.put("P", "name\n007\n", "delete")
        with self.assertRaisesRegex(sluice.SluiceError, "CONSTRAINT_ENDPOINT"):
            self.put(":L", "from,to\n007,a\n")
        self.put(":P", "name,v\n02134,1\n2134,1\n7,1\n", allow="value-unfit")
        self.assertCountEqual(self.ask("MATCH (p {v: 1}) RETURN p.name"), ["02134", 2134, 7])

    def test_json(self) -> None:
        day, time = datetime.date(2021, 1, 1), datetime.datetime(2021, 1, 1, 5, tzinfo=datetime.UTC)
        rows: list[dict[str, Any]] = [
            {"b": "true", "d": "2021-01-01", "f": 3, "i": "007", "l": [1], "name": "2021-01-02", "s": ["2021-01-01"]},
            {"b": b"x", "d": day, "f": 3.0, "i": time, "l": [day], "name": day, "t": time},
        ]
        for by_load in (True, False):
            for _ in range(2):
                if by_load:
                    self.graph.load({":P": rows}, mode="upsert")
                else:
                    self.graph.mutate([{"op": "upsert", "node": ":P", "set": row} for row in rows])
            found = self.ask("MATCH (p {f: 3}) WITH p, properties(p) AS v DELETE p RETURN v ORDER BY v.s")
            self.assertEqual((found, repr([found[0]["l"], [row["f"] for row in found]])), (rows, "[[1], [3, 3.0]]"))

    def test_a_scan_loads_back(self) -> None:
        self.ask("CREATE (s:S {day: date('2020-01-01'), s: '7', x: 0.0 / 0.0})-[:R {day: date('2020-01-01')}]->(s)")
        query = "MATCH (s)-[r:R]->() RETURN [s.day, s.s, s.x, r.day]"
        before = repr(self.ask(query))
        for name, form in (":S", "csv"), (":S", "jsonl"), (":R", "jsonl"):
            self.put(name, self.done("scan", "G", name, "--format", form).out, "sync")
            self.assertEqual(repr(self.ask(query)), before)

    def test_relationships_of_two_branches_are_twins(self) -> None:
        self.done("branch", "create", "G", "x")
        self.ask("MATCH (a)-[:L]->(b) MERGE (a)-[:K]->(b) MERGE (b)-[:L]->(a)")
        self.put(":K", "from,to\na,b\n", branch="x")
        self.graph.mutate([{"op": "upsert", "edge": ":L", "from": "b", "to": "a"}], branch="x")
        for branch in ("main", "x"):
            self.put(":M", "from,to\na,b\na,b\n", "sync", branch=branch)
        self.graph.merge("x")
        self.assertCountEqual(self.ask("MATCH ()-[r]->() RETURN type(r)"), "KLLMM")

    def test_mutations_find_relationships(self) -> None:
        def edge(op: str, **members: Any) -> dict[str, Any]:
            return {"op": op, "edge": ":K", "from": "a", "to": "b", **members}

        self.ask("MATCH (a)-[:L]->(b) CREATE (a)-[:K {id: 1}]->(b)")
        self.ask("CREATE CONSTRAINT FOR ()-[r:K]-() REQUIRE r.id IS UNIQUE")
        other = json.loads(self.done("scan", "G", ":L", "--format", "jsonl").out)["_id"]
        self.graph.mutate([edge("update", set={"w": 1}), edge("upsert", key=2), edge("upsert", set={"id": 2, "w": 2})])
        self.assertCountEqual(self.ask("MATCH ()-[r:K]->() RETURN [r.id, r.w]"), [[1, 1], [2, 2]])
        for text, record in [
            ("several relationships", edge("delete")),
            ("NOT_FOUND", edge("delete", key=other)),
            ("NOT_FOUND", edge("delete", key=1, to="a")),
        ]:
            with self.assertRaisesRegex(sluice.SluiceError, text):
                self.graph.mutate([record])
        self.graph.mutate([{"op": "delete", "edge": ":K", "key": {"id": 1}}, edge("delete"), edge("insert")])
        self.graph.mutate([edge("update", edge=":L", key=other, set={"w": 5}), edge("upsert", set={"w": 6})])
        self.assertCountEqual(self.ask("MATCH ()-[r]->() RETURN [type(r), r.w]"), [["L", 5], ["K", 6]])

    def test_python_values_keep_their_kinds_under_every_spelling(self) -> None:
        values = {"d": datetime.date(2021, 1, 1), "i": datetime.date(2021, 1, 2), "new": b"x"}
        self.ask("CREATE (:P:X {name: 'other'})")
        tables = [f"type:{name}" for name in self.graph.schema()["nodes"] if name == "P"]
        for name in [":P", "P", "X", "Fresh", *tables]:
            self.graph.load({name: [{"way": 1, **values}]})
            self.graph.mutate([{"op": "insert", "node": name, "set": {"way": 2, **values}}])
            found = self.ask("MATCH (n) WHERE n.way > 0 WITH n, n {.d, .i, .new} AS v DELETE n RETURN v")
            self.assertEqual(found, [values, values], name)

    def test_a_label_column_overwrites_its_label_sets(self) -> None:
        self.ask("CREATE (:A {k: 'a'}), (:A:X {k: 'ax'}), (:B {k: 'b', v: 1})")
        file, operation = self.write("n.csv", "k:ID,:LABEL,v\n1,A,\n2,B,02\n3,A,\n"), str(uuid.uuid4())
        if self.own_types != "0":
            self.assertIn("leading zeros", self.refused(4, "import", "G", file, "--mode", "overwrite").err)
            self.write("n.csv", "k:ID,:LABEL,v\n1,A,\n2,B,2\n3,A,\n")
        for _ in range(2):
            self.done("import", "G", file, "--mode", "overwrite", "--op-id", operation)
        self.assertEqual(
            self.ask("MATCH (n) WHERE NOT n:P RETURN [labels(n), n.k, n.v] ORDER BY n.k"),
            [[["A"], "1", None], [["B"], "2", 2], [["A"], "3", None], [["A", "X"], "ax", None]],
        )
        self.assertEqual(self.ask("MATCH (n:P) RETURN count(*)"), [3])


class SharedStrings(OwnTypes):
    own_types, first = "0", "name: 'x', f: 'x', b: 'x', d: 'x', i: 'x', l: 'x'"
    three = "3"  # a property that holds only text stays text


main()
