"""A row of a label's scan finds its stored values without `_id`, in any order."""

import os
import subprocess

from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice

ZONED = "datetime('2020-01-01T02:00+02:00')"


class Lookalikes(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.graph = self.enterContext(sluice.Graph.create(self.path("G")))

    def values(self, pattern: str) -> list[str]:
        text = f"MATCH {pattern} UNWIND keys(e) AS k RETURN e.i, k, valueType(e[k]), e[k]"
        return sorted(repr(tuple(row)) for row in self.graph.query(text))

    def scan(self, name: str, form: str, columns: str) -> dict[str, str]:
        with open(self.path("o." + form), "wb") as file:
            words = ["scan", self.path("G"), name, "--format", form, "--columns", columns]
            subprocess.run([os.environ["SLUICE"], *words], stdout=file, check=True)
        return {name: file.name}

    def test_unique_values(self) -> None:
        kinds = ["duration('P1D')", ZONED, "[localtime('10:00')]", "date('2020-01-01')"]
        kinds.append(", ".join([*kinds, "10", "'x'"]))
        for n, values in enumerate(kinds):
            node, edge = f"(e:P{n})", f"()-[e:K{n}]->()"
            self.graph.query(f"CREATE CONSTRAINT FOR {node} REQUIRE e.k IS UNIQUE")
            self.graph.query(f"CREATE CONSTRAINT FOR {edge} REQUIRE (e.i, e.k) IS UNIQUE")
            self.graph.query(f"UNWIND [{values}] AS k CREATE (p:P{n} {{k: k}})-[:K{n} {{k: k, i: 1}}]->(p)")
            for pattern, name, columns in (edge, f":K{n}", "from,to,k,i"), (node, f":P{n}", "k"):
                before = self.values(pattern)
                for form, mode in ("csv", "upsert"), ("jsonl", "sync"), ("arrow", "upsert"), ("csv", "delete"):
                    with self.subTest(values=values, name=name, form=form, mode=mode):
                        self.graph.load(self.scan(name, form, columns), mode=mode, workers=0)
                        self.assertEqual(self.values(pattern), [] if mode == "delete" else before)

    def test_one_instant_in_two_zones_is_ambiguous(self) -> None:
        self.graph.query("CREATE CONSTRAINT FOR (p:P) REQUIRE p.k IS UNIQUE")
        self.graph.query(f"CREATE (:P {{k: {ZONED}}}), (:P {{k: datetime('2020-01-01T01:00+01:00')}})")
        with self.assertRaisesRegex(sluice.SluiceError, "several"):
            self.graph.load(self.scan(":P", "csv", "k"), mode="upsert")
        tagged = self.write("t.jsonl", '{"k": {"$datetime": "2020-01-01T01:00+01:00"}, "x": 1}\n')
        self.assertEqual(self.graph.load({":P": self.path(tagged)}, mode="upsert").updated, 1)

    def test_many_parallel_relationships(self) -> None:
        edges = ":START_ID,:END_ID,:TYPE,i\n" + "".join(f"1,1,K,{i}\n" for i in range(150))
        self.done("import", "G", self.write("n.csv", "id:ID,:LABEL\n1,N\n"), self.write("e.csv", edges))
        self.graph.query("MATCH ()-[e]->() SET e.d = duration({days: e.i}), e.n = [10, 10.0][e.i % 2], e.s = 'old'")
        for edit in "old", "new":
            before = [value.replace("old", edit) for value in self.values("()-[e]->()")]
            head, *rows = self.done("scan", "G", ":K", "--format", "csv").out.replace("old", edit).splitlines()
            self.write("k.csv", "\n".join([head, *rows[::-1]]))
            self.graph.load({":K": self.path("k.csv")}, mode="sync", workers=0)
            self.assertTrue(self.values("()-[e]->()") == before, edit)


main()
