#!/usr/bin/env python3
"""Later imports read their files as the first did: by label, after an export, in JSON, and beside a parallel import."""

import json
import os

from support.program import ProgramTest, Result, main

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

    def test_a_key_keeps_the_byte_order_mark_that_it_begins_with(self) -> None:
        self.done("import", "G", self.write("K.jsonl", '{"k":"\\ufeffa","v":1}\n'), "--key", "K=k")
        self.done("export", "G", "out")
        self.write("scan.csv", self.done("scan", "G", "K", "--format", "csv").out)
        self.done("export", "G", "old")
        self.write("old/K.csv", "k,v\n\ufeffa,1\n")  # earlier releases wrote no quotes
        for file in "out/K.csv", "scan.csv", "old/K.csv":
            self.done("load", "G", f"K={file}", "--mode", "sync")
            self.assertEqual(json.loads(self.done("scan", "G", "K", "--format", "jsonl").out)["k"], "\ufeffa", file)


class DatesInJson(ProgramTest):
    def save(self, *days: str) -> None:
        self.write("T.jsonl", "".join(f'{{"id":{key},"day":"{day}"}}\n' for key, day in enumerate(days)))

    def days(self, graph: str) -> list[str]:
        return self.done("query", graph, "MATCH (t:T) RETURN t.day ORDER BY t.id", "--format", "csv").out.split()[1:]

    def test_a_format_that_was_found_settles_later_files(self) -> None:
        for graph, flags in ("closed", ()), ("open", ("--open",)):
            self.save("03/04/2026")
            self.refused(4, "import", graph, "T.jsonl", *flags)
            self.save("31/01/2026", "01/02/2026")
            self.done("import", graph, "T.jsonl", *flags)
            self.save("03/04/2026", "01/02/2026")
            self.done("import", graph, "T.jsonl", *SYNC)
            self.assertEqual(self.days(graph), ["2026-04-03", "2026-02-01"])
            self.save("05/06/2026")
            self.done("load", graph, "T=T.jsonl", "--mode", "upsert")
            self.save("01/31/2026")
            self.refused(4, "import", graph, "T.jsonl", *SYNC)
            self.assertEqual(self.days(graph), ["2026-06-05", "2026-02-01"])

    def test_stored_text_stays_text(self) -> None:
        self.save("soon")
        self.done("import", "G", "T.jsonl")
        self.save("31/01/2026")
        self.done("import", "G", "T.jsonl", *SYNC)
        self.assertEqual(self.days("G"), ["31/01/2026"])


class NewColumns(ProgramTest):
    def night(self, name: str, text: str, *flags: str) -> Result:
        return self.run_program("import", "G", self.write(name, text), *flags)

    def ask(self, statement: str) -> list[str]:
        return sorted(self.done("query", "G", statement, "--format", "csv").out.split()[1:])

    def test_a_new_pair_does_not_replace_the_endpoints(self) -> None:
        self.assertEqual(self.night("e.csv", "sender,receiver,w\nA,B,1\nB,C,2\n").code, 0)
        more = self.night("e.csv", "sender,receiver,w,origin,destination\nA,B,1,C,A\nB,C,2,C,B\n", *SYNC)
        self.assertEqual(more.code, 0, more.err)
        self.night("e.csv", "payer,payee,w,origin,destination,from_x,to_x\nA,B,1,C,A,x,y\nB,C,2,C,B,y,z\n", *SYNC)
        self.assertEqual(self.ask("MATCH (a)-[e]->(b) RETURN a.id, b.id, e.origin"), ["A,B,C", "B,C,C"])

    def test_a_new_member_does_not_take_the_property_of_another(self) -> None:
        self.assertEqual(self.night("j.jsonl", '{"id":1,"a/b":2}\n', "--open").code, 0)
        self.assertIn("could both be", self.night("j.jsonl", '{"id":1,"a=b":3,"a/b":2}\n', *SYNC).err)
        self.assertEqual(self.ask("MATCH (j) RETURN j.a_b"), ["2"])

    def test_an_index_that_pandas_has_named_is_still_the_key(self) -> None:
        self.assertEqual(self.night("u.csv", "Unnamed: 0,v\n10,1\n20,2\n").code, 0)
        self.assertEqual(self.night("u.csv", "Unnamed: 0,v\n10,3\n", "--mode", "upsert").code, 0)
        self.assertEqual(self.ask("MATCH (u) RETURN u.column1, u.v"), ["10,3", "20,2"])


class ParallelParts(ProgramTest):
    def test_a_column_that_one_part_leaves_empty_gets_the_type_of_the_others(self) -> None:
        for number, (cell, total) in enumerate((("", "4"), ("NULL", "4"), ("7", "11"), ("1.5", "5.5"))):
            graph, pipe = f"G{number}", f"late{number}.csv"
            self.done("import", graph, "P=" + self.write("first.csv", "id,v\n0,\n"))
            os.mkfifo(self.path(pipe))
            late = self.start("import", graph, f"P={pipe}", "--evolve")
            self.addCleanup(late.kill)
            with open(self.path(pipe), "w") as file:  # the import opens it after it has read the schema
                other = self.start("import", graph, "P=" + self.write("other.csv", "id,v\n1,4\n"), "--evolve")
                self.assertEqual(self.finish(other).code, 0)
                file.write(f"id,v\n2,{cell}\n")
            result = self.finish(late)
            self.assertEqual(result.code, 0, result.err)
            if cell == "1.5":
                self.assertEqual(result.err.count("P: nodes"), 2, "it infers again")
            found = self.done("query", graph, "MATCH (p:P) RETURN sum(p.v), count(*)", "--format", "csv")
            self.assertEqual(found.out.splitlines()[1], f"{total},3")


if __name__ == "__main__":
    main()
