"""A label's scan loads back unchanged, and a CSV row means the same in any file."""

import os
import subprocess
from typing import Any
from unittest import mock

from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice

ROWS = [
    "v: 10, price: 10, d: duration('P1D'), t: datetime('2020-01-01T00:00+02:00'), l: [1], s: '12', big: 0.5",
    "v: 'n/a', price: 9.99, t: datetime('2020-01-01T00:00[Europe/Oslo]'), l: [1.5], s: 'NA', big: 9007199254740993",
    "v: 10.0, price: 10.0, d: localtime('10:00'), t: datetime('2020-01-01T00:00:00.123456789Z'), l: [], s: ''",
    "v: date('2020-01-01'), price: 0.0 / 0.0, d: 'P1D', l: [1, 2.5], s: '\"q\"'",
    "v: '10', s: 'true', day: date('2020-01-01')",
    "v: [duration('P1D')], s: '2020-01-01'",
    "v: '', s: '1.10'",
    "v: datetime('2020-01-01T00:00+02:00')",
]


class OwnTypes(ProgramTest):
    own_types = "100"

    def setUp(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, SLUICE_TEST_OWN_TYPES=self.own_types))
        super().setUp()
        self.graph = self.enterContext(sluice.Graph.create(self.path("G")))
        self.ask("CREATE CONSTRAINT FOR (p:P) REQUIRE p.name IS UNIQUE")

    def ask(self, text: str) -> list[Any]:
        return [row[0] for row in self.graph.query(text)]

    def put(self, text: str, *words: str, name: str = ":P") -> Any:
        return self.run_program("load", "G", f"{name}={self.write('p.csv', text)}", "--mode", "upsert", *words)

    def elements(self) -> list[str]:
        text = "MATCH (n) OPTIONAL MATCH (n)-[r]->() UNWIND [n, r] AS e UNWIND keys(e) AS k"
        text += " RETURN [e.name, k, valueType(e[k]), e[k]]"
        return sorted(map(repr, self.ask(text)))

    def round_trips(self, name: str, modes: str, *words: str) -> None:
        before = self.elements()
        for form, mode in zip(("csv", "jsonl", "arrow"), modes.split()):
            with open(self.path("o." + form), "wb") as file:
                scan = [os.environ["SLUICE"], "scan", self.path("G"), name, "--format", form, *words]
                subprocess.run(scan, stdout=file, check=True)
            commits = len(self.graph.log())
            self.graph.load({name: file.name}, mode=mode)
            self.assertEqual(self.elements(), before, (name, form))
            self.assertTrue(mode == "overwrite" or len(self.graph.log()) == commits, (name, form))

    def test_unedited_scans(self) -> None:
        odd = "`a:int`: 'x', from: 1, _id: 2"
        paths = (
            f"(n{i}:P {{name: {i or repr('x')}, {row}}})-[:K {{name: {i}, {row}, {odd}}}]->(n0)"
            for i, row in enumerate(ROWS)
        )
        self.ask("CREATE " + ", ".join(paths))
        self.round_trips(":P", "upsert overwrite sync")
        self.round_trips(":K", "sync upsert upsert")
        self.round_trips(":P", "upsert upsert upsert", "--columns", "name,v,price,d,t,l,s,big,day")

    def test_relationships_without_ids(self) -> None:
        edges = ":START_ID,:END_ID,:TYPE,name\n" + "".join(f"1,1,K,{i}\n" for i in range(len(ROWS)))
        self.done("import", "G", self.write("n.csv", "id:ID,:LABEL\n1,N\n"), self.write("e.csv", edges))
        self.ask(f"MATCH ()-[r]->() SET r += [{', '.join('{' + row + '}' for row in ROWS)}][r.name]")
        self.round_trips(":K", "sync sync overwrite")

    def test_edits_of_a_scan(self) -> None:
        self.ask("CREATE (:P {name: 'a', v: 'one', s: 'two'}), (:P {name: 'b', v: '3'}), (:P {name: 'c', v: true})")
        text = self.done("scan", "G", ":P", "--format", "csv").out
        self.put(text.replace("one", "1").replace("two", "2").replace('"""3"""', "3").replace("true", "[4]"))
        self.assertEqual(self.ask("MATCH (p) RETURN [p.v, p.s] ORDER BY p.name"), [["1", "2"], [3, None], [[4], None]])
        self.put("name,s:long\na,2\n")
        self.assertEqual(self.ask("MATCH (p {name: 'a'}) RETURN p.s"), [2])

    def test_lost_types_are_reported(self) -> None:
        self.done("branch", "create", "G", "empty")
        self.ask("CREATE (:P {d: duration('P1D')})")
        text = self.done("scan", "G", ":P", "--format", "csv").out
        self.assertNotIn("warning", self.put(text).err)
        self.assertIn("`export`", self.put(text, "--branch", "empty").err)
        self.assertIn("becomes a string", self.put(text.replace("P1D", "P2D")).err)

    def test_a_key_finds_its_node_whatever_the_type_of_its_column(self) -> None:
        self.put("name,n\n12,1\nx,2\n")
        self.put("name,n\n12,3\n")
        self.assertEqual(self.ask("MATCH (p) RETURN [p.name, p.n] ORDER BY p.n"), [["x", 2], ["12", 3]])

    def test_a_cell_among_text_keeps_its_spelling(self) -> None:
        rows = "\na,1.10\nb,beta\n"
        self.put("name,v" + rows)
        self.put("name,w" + rows, "--null", "beta")
        self.put("name,x:double" + rows)
        found = self.ask("MATCH (p) RETURN [p.v, p.w, p.x] ORDER BY p.name")
        self.assertEqual(found, [["1.10", 1.1, 1.1], ["beta", None, "beta"]])


class SharedTypes(OwnTypes):
    own_types = "0"


main()
