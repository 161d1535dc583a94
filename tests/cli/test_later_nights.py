#!/usr/bin/env python3
"""Nightly imports into a graph that no import of those files has made: one of labels, or one made from an export."""

import os

from support.program import ProgramTest, main

SYNC = ("--mode", "sync", "--evolve")


class NightsByLabel(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.done("init", "G", "--open")
        self.ask("CREATE CONSTRAINT FOR (t:T) REQUIRE t.id IS UNIQUE")
        os.mkdir(self.path("d"))
        self.write("d/T.csv", "id,day\n1,31/01/2026\n2,01/02/2026\n")
        self.write("d/K.csv", "from,to,w\n1,2,-\n2,1,5\n")
        self.done("import", "G", "d", "--null", "-")

    def ask(self, statement: str) -> list[str]:
        return sorted(self.done("query", "G", statement, "--format", "csv").out.splitlines()[1:])

    def edges(self) -> list[str]:
        return self.ask("MATCH (a)-[k:K]->(b) RETURN a.id, b.id, k.w")

    def test_edges_between_other_nodes_are_not_deleted_unasked(self) -> None:
        self.ask("MATCH (t:T {id: 2}) CREATE (:User {id: 9})-[:K]->(t)")
        self.write("d/K.csv", "from,to,w\n1,2,-\n2,1,6\n")
        for mode in "sync", "overwrite":
            error = self.refused(2, "import", "G", "d", "--mode", mode).err
            self.assertRegex(error, r"(?s)User_K_T.*\[:K\]=FILE.*T_K_T=FILE")
        self.done("import", "G", "d", "T_K_T=d/K.csv", *SYNC, "--null", "-")
        self.assertEqual(self.edges(), ["1,2,", "2,1,6", "9,2,"])
        self.assertNotIn("has no file", self.done("import", "G", "d", "[:K]=d/K*.csv", *SYNC).err)
        self.assertEqual(self.edges(), ["1,2,", "2,1,6"])
        self.write("d/K.csv", "from,to,w\n1,2,-\n")
        self.done("import", "G", "d", *SYNC)
        self.assertEqual(self.edges(), ["1,2,"])

    def test_the_order_of_dates_is_remembered(self) -> None:
        self.write("d/T.csv", "id,day\n1,03/04/2026\n2,01/02/2026\n")
        self.done("import", "G", "d", *SYNC)
        self.write("d/T.csv", "id,day\n1,01/31/2026\n2,01/02/2026\n")
        self.refused(4, "import", "G", "d", *SYNC)
        self.assertEqual(self.ask("MATCH (t:T) RETURN t.day"), ["2026-02-01", "2026-04-03"])

    def test_the_record_shows_no_generated_key(self) -> None:
        shown = self.done("imports", "show", "G").out
        self.assertIn("--null", shown)
        self.assertNotIn("--key", shown)


class NightsAfterAnExport(ProgramTest):
    def test_an_empty_column_still_takes_the_type_of_its_first_values(self) -> None:
        self.write("T.csv", "id,v,day\n1,,\n2,,\n")
        self.done("import", "G", "T.csv")
        self.write("T.csv", "id,v,day\n1,5,31/01/2026\n2,10,\n")
        for form in "csv", "parquet":
            self.done("export", "G", form, "--format", form)
            self.done("import", "H" + form, form)
            self.done("import", "H" + form, "T.csv", *SYNC)
            self.assertEqual(
                self.done("scan", "H" + form, "T", "--format", "jsonl").out.splitlines(),
                ['{"id":1,"v":5,"day":"2026-01-31"}', '{"id":2,"v":10,"day":null}'],
            )


if __name__ == "__main__":
    main()
