#!/usr/bin/env python3
"""With --trim, a padded CSV file gives the same rows as the clean one, on every route. --quoted-nulls works alike."""

import gzip
import json
import subprocess
from typing import Any

from support.program import ProgramTest, main

PADDED = ' id | a  |b \r\n1 |  x  y |  " q ""| " \r\n   \r\n  2|   | ""\r\n3  |NA |z  '
ROWS = [{"id": 1, "a": "x  y", "b": ' q "| '}, {"id": 2, "b": ""}, {"id": 3, "b": "z"}]
FLAGS = ["--trim", "--null", "NA"]


class Trim(ProgramTest):
    def nodes(self, graph: str) -> list[Any]:
        said = self.done("query", graph, "MATCH (p:P) RETURN properties(p) AS p ORDER BY p.id", "--format", "jsonl").out
        return [json.loads(line)["p"] for line in said.splitlines()]

    def test_each_delimiter_and_padding(self) -> None:
        for number, (delimiter, padding) in enumerate([", ", "; ", "| ", "\t ", ",\t", ";\t"]):
            with self.subTest(delimiter=delimiter, padding=padding):
                table = str.maketrans({"|": delimiter, " ": padding})
                self.done("import", f"G{number}", "P=" + self.write("p.txt", PADDED.translate(table)), *FLAGS)
                wanted = [{name: value if name == "id" else str(value).translate(table) for name, value in row.items()}
                          for row in ROWS]
                self.assertEqual(self.nodes(f"G{number}"), wanted)

    def test_each_route(self) -> None:
        self.write("p.csv", PADDED)
        self.write("p.csv.gz", gzip.compress(PADDED.encode("utf-16")))
        self.done("init", "typed", "--infer", "P=p.csv", *FLAGS)
        self.done("init", "open", "--open")
        for graph, name in ("typed", "P"), ("open", ":P"):
            for source in ["p.csv.gz"], ["-", "--delimiter", "|"]:
                with subprocess.Popen(["cat", self.path("p.csv")], stdout=subprocess.PIPE) as pipe:
                    self.done("load", graph, f"{name}={source[0]}", *source[1:], *FLAGS, "--mode", "overwrite",
                              stdin=pipe.stdout)
                self.assertEqual(self.nodes(graph), ROWS)

    def test_single_quotes_and_comments(self) -> None:
        self.done("import", "G", "P=" + self.write("p.csv", " 'id' , 'a' \n1 , 'x,y' \n  # note\n2,z\n3,z\n"), "--trim",
                  "--comment", "#")
        self.assertEqual([row["a"] for row in self.nodes("G")], ["x,y", "z", "z"])

    def test_quoted_nulls_at_every_offset_of_a_long_row(self) -> None:
        """--trim rewrites rows in pieces of 32 KiB."""
        lengths = range(32745, 32765)
        rows = "".join(f'"{length}","{"x" * length}", "NA" ,"",""""\r\n' for length in lengths)
        self.done("import", "G", "P=" + self.write("p.csv", "id,a,b,c,d\r\n" + rows + '"99999","","y","z",""'),
                  *FLAGS, "--quoted-nulls")
        self.assertEqual(self.nodes("G"), [*({"id": length, "a": "x" * length, "d": '"'} for length in lengths),
                                           {"id": 99999, "b": "y", "c": "z"}])

    def test_a_retry_must_repeat_the_flag(self) -> None:
        self.init({"nodes": {"P": {"key": "id", "properties": {"id": "string"}}}})
        words = ["load", "G", "P=" + self.write("p.csv", "id\na \n"), "--op-id", "0b9f6c0e-3a57-4c1b-9a51-0d1c6f1f2a10"]
        self.done(*words, "--trim")
        self.done(*words, "--trim")
        self.assertIn("IDEMPOTENCY_CONFLICT", self.run_program(*words).err)

    def test_faults_are_still_reported(self) -> None:
        self.init({"nodes": {"P": {"key": "id", "properties": {"id": "string"}}}})
        for text, said in ('id\n \n"a" "b"\n', "p.csv:3:"), ("id\na" + " " * (2 << 20), "consecutive spaces"):
            result = self.run_program("load", "G", "P=" + self.write("p.csv", text), "--trim")
            self.assertNotEqual(result.code, 0)
            self.assertIn(said, result.err)

    def test_a_padded_key_is_found_after_the_sample(self) -> None:
        rows = "id,name\n" + "".join(f"k{i},v\n" for i in range(10_050))
        self.done("import", "G", self.write("t.csv", rows + "alone ,v\n"), "--strict")
        self.write("t.csv", f"{rows}k10040\u00a0,v\n")
        for words in ["G", "--mode", "sync"], ["H"]:
            said = self.run_program("import", words[0], "t.csv", *words[1:], "--strict").err
            self.assertRegex(said, r"refuses the warning keys-padded: .*k10040\\u00A0")

    def test_padding_beyond_ascii(self) -> None:
        # Rows of an odd length divide some character between two pieces of the input.
        ids = range(1000, 4000)
        rows = "".join(f'\u3000{i:04},\ufeff\u20ac\u00a0\u00e0\u202f ,\u00a0"\u00a0q"\u200b\n' for i in ids)
        self.done("import", "G", "P=" + self.write("p.csv", "\ufeffid,a\u00a0,b\n" + rows[:-1]), "--trim")
        self.assertEqual(self.nodes("G"), [{"id": i, "a": "\u20ac\u00a0\u00e0", "b": "\u00a0q"} for i in ids])

    def test_a_remembered_quote_stays_while_the_first_rows_use_no_other(self) -> None:
        self.done("import", "G", self.write("t.csv", "'id','name'\n'a 1','old'\n"))
        self.write("t.csv", "id,name\n" + "".join(f"k{i},v\n" for i in range(12_000)) + "'a 1',new\n")
        night = "import", "G", "t.csv", "--as-before", "--mode", "upsert"
        self.assertIn("refuses the warning reading-doubtful", self.run_program(*night).err)
        self.done(*night, "--allow", "reading-doubtful")
        self.assertIn("new", self.done("get", "G", "t", "a 1").out)
        self.done(*night, "--strict", "--quote", "'")

    def test_a_header_row_in_single_quotes_confirms_the_remembered_quote(self) -> None:
        self.done("import", "G", self.write("t.csv", "'id','name'\n'a 1','old'\n"))
        self.write("t.csv", "'id','name'\n" + "".join(f"k{i},v\n" for i in range(12_000)) + "'a 1',new\n")
        self.done("import", "G", "t.csv", "--as-before", "--mode", "upsert", "--strict")
        self.assertIn("new", self.done("get", "G", "t", "a 1").out)


if __name__ == "__main__":
    main()
