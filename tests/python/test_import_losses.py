"""Import and load lose nothing unnoticed: all questions in one run, partitions, hidden types, and the counts."""

import json
import os
import subprocess
from pathlib import Path

from support.program import ProgramTest, main

import support.package  # noqa: F401

import sluice  # noqa: E402


class Losses(ProgramTest):
    def put(self, files: dict[str, str]) -> None:
        for name, text in files.items():
            Path(self.path(name)).parent.mkdir(parents=True, exist_ok=True)
            Path(self.path(name)).write_text(text)

    def test_headers_delimiters_and_keys_are_asked_in_one_run(self) -> None:
        self.put({"d/a.csv": "Ada,Bob\nCy,Di\n", "d/b.csv": "Eve,Fay\nGil,Hal\n", "d/c.csv": "id;v|w\n1;2|3\n"})
        self.put({"d/e.csv": "id;v\n1\n2\n", "d/stops.csv": "id,name\na,x\na,x\n"})
        said = self.run_program("import", "g", "d").err
        questions = [line for line in said.splitlines() if ": question " in line]
        self.assertEqual(len(questions), 5, said)
        for line, words in zip(questions, ("is a header", "is a header", "delimiter may", "only column", "stops.csv")):
            self.assertIn(words, line)
        self.assertRegex(said, "fill in the capitals of .*--drop-duplicates.*--delimiter CHOICE.*--header CHOICE")
        for flag in ("--header", "--delimiter"):
            self.assertEqual(self.run_program("import", "g", "d", flag, "CHOICE").code, 2)
        self.assertFalse(os.path.exists(self.path("g")))

    def test_created_nodes_that_match_no_key_are_reported_and_counted(self) -> None:
        self.put({"d/users.csv": "id\nu1\nu2\nu3\n", "d/likes.csv": "from,to\nu1,m1\nu2,m1\n"})
        result = sluice.import_graph(self.path("g"), self.path("d"), create_nodes=True, workers=0, strict=False)
        self.assertRegex("\n".join(result["decisions"]), "warning: .*column to: no value .*likes=users,TO_TYPE")
        self.assertEqual([result[name] for name in ("nodes", "edges", "unconnected")], [4, 2, 1])
        done = self.done("import", "h", "d", "--create-nodes", "--endpoints", "likes=users,Movie", "--json")
        self.assertNotIn("no value", done.err)
        self.assertEqual(json.loads(done.out)["rows"], {"users": 3, "Movie": 1, "likes": 2})
        self.assertIsNone(sluice.import_graph(self.path("i"), self.path("d/users.csv"), dry_run=True)["unconnected"])

    def test_an_export_keeps_types_that_start_with_a_dot(self) -> None:
        node = {"key": "id", "properties": {"id": "int32"}}
        for number, names in enumerate(([".A"], [".A", "B"])):
            with sluice.Graph.create(self.path(f"g{number}"), {"nodes": dict.fromkeys(names, node)}) as graph:
                graph.load({".A": [{"id": 7}]})
                graph.export(self.path(f"e{number}"))
                sluice.import_graph(self.path(f"h{number}"), self.path(f"e{number}"), workers=0)
                with sluice.Graph.open(self.path(f"h{number}")) as copy:
                    self.assertEqual((copy.schema(), copy.get(".A", 7)), (graph.schema(), {"id": 7}))

    def test_partitions_of_text_files_are_imported(self) -> None:
        self.put(
            {"d/city=Oslo/part-0.csv": "id\n1\n", "e/city=Rome/part-0.csv": "id\n2\n", "f/a=b/p.csv": "id,city\n3,x\n"}
        )
        sluice.import_graph(self.path("g"), {"P": self.path("d")}, workers=0)
        self.done("import", "g", "P=e")
        self.done("load", "g", "P=f", "--ignore-unknown", "--mode", "upsert", "--dry-run")
        with sluice.Graph.open(self.path("g")) as graph:
            self.assertEqual([graph.get("P", key)["city"] for key in (1, 2)], ["Oslo", "Rome"])

    def test_parquet_results_refuse_the_times_that_other_formats_refuse(self) -> None:
        sluice.Graph.create(self.path("g")).close()
        for value in ("'infinity'::TIMESTAMPTZ", "['-infinity'::DATE]"):
            arrow, parquet = (
                self.run_program(
                    "sql", "g", f'SELECT {value} AS "it\'s"', "--format", format, stdout=subprocess.DEVNULL
                )
                for format in ("arrow", "parquet")
            )
            self.assertIn("column it's: a value is outside the range", parquet.err)
            self.assertEqual((parquet.code, parquet.err), (arrow.code, arrow.err))
        query = (
            "SELECT DATE '0000-01-01', TIMESTAMP '9999-12-31 23:59:59.999999', [NULL::TIMESTAMP_MS], NULL::TIMESTAMP_S"
        )
        self.done("sql", "g", query, "--format", "parquet", stdout=subprocess.DEVNULL)


if __name__ == "__main__":
    main()
