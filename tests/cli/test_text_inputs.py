#!/usr/bin/env python3
"""Text files: inference keeps or reports what a value says, wherever it stands, and headers are told from data."""

import json
import os
import re
import resource

from support.program import SAMPLED, SANITIZED, ProgramTest, Result, main

SAMPLE_ROWS = 10000
LATE = [  # format, the usual value, one other value, the type of both, what is reported
    ("csv", "true", "1", "string", "no other type holds"),
    ("csv", "7", "41.0", "float64", ""),
    ("csv", "0.5", "12E3", "string", "is a string because"),
    ("csv", "0.5", "1.10", "float64", "trailing zeros"),
    ("csv", "0.5", "0.12345678901234567890", "float64", "more digits than a float"),
    ("csv", "2026-01-31T10:00Z", "2026-01-31T10:00+02:00", "timestamp", "loses its offset"),
    ("jsonl", "10115", '"01067"', "string", "stored as text"),
    ("jsonl", "10115", '"1067"', "int64", "loses its quotes"),
    ("jsonl", "0.5", "9007199254740993", "string", "stored as text"),
    ("jsonl", '["a"]', "[1]", "json", ""),
    ("jsonl", "[1]", '"[2]"', "json", ""),
]


class TextInputs(ProgramTest):
    def put(self, name: str, text: str) -> str:
        os.makedirs(os.path.dirname(self.path(name)), exist_ok=True)
        self.write(name, text)
        return name

    def imported(self, *words: str, graph: str = "G") -> Result:
        result: Result = self.done("import", graph, *words, "--workers", "1")
        return result

    def test_a_value_after_the_sample_gives_the_same_type_and_note(self) -> None:
        for number, (form, usual, other, wanted, note) in enumerate(LATE[::5] if SAMPLED else LATE):
            values = [usual] * SAMPLE_ROWS + [other]
            line = "{},{}\n" if form == "csv" else '{{"id":{},"v":{}}}\n'
            text = ("id,v\n" if form == "csv" else "") + "".join(line.format(*row) for row in enumerate(values))
            said = self.imported("P=" + self.write(f"p.{form}", text), "--allow", "spelling-lost",
                                 "--allow", "value-rounded", graph=f"G{number}")
            schema = self.done("schema", "show", f"G{number}").document
            self.assertEqual(schema["nodes"]["P"]["properties"]["v"], wanted, other)
            self.assertIn(note, said.err, other)

    def test_ordinary_values_and_reported_changes_need_no_second_pass(self) -> None:
        rows = "".join(f"{i - 5},{i / 7!r},{i / 100:.2f},{i or 'NA'},True\n" for i in range(SAMPLE_ROWS + 50))
        said = self.imported("P=" + self.write("p.csv", "id,x,price,n,b\n" + rows + "1e+05,nan,1.50,NA,false\n"))
        self.assertNotIn("reading all rows", said.out + said.err)
        self.assertNotIn("P.price", said.err)

    def test_json_keeps_every_digit_and_reads_nan(self) -> None:
        big = 123456789012345678901234
        records = [{"id": big, "x": float("nan"), "l": [float("-inf")]}, {"id": big + 1, "x": 0.5, "l": []}]
        wanted = [{"id": str(big), "x": "NaN", "l": ["-Infinity"]}, {"id": str(big + 1), "x": 0.5, "l": []}]
        self.imported("P=" + self.write("p.json", json.dumps(records)))
        self.assertEqual(self.rows("P"), wanted)

    def test_json_takes_nan_exponents_and_a_date_format_but_no_decimal_comma(self) -> None:
        self.init({"nodes": {"P": {"key": "id", "properties": {"id": "int64", "d": "date", "x": "float64"}}}})
        self.write("p.jsonl", '{"id":3e+05,"d":"10 Dec 1985","x":NaN}\n{"id":2.0,"d":"1985-12-11","x":0.5}\n')
        self.load("P=p.jsonl", "--date-format", "%d %b %Y", "--decimal-comma")
        wanted = [{"id": 300000, "d": "1985-12-10", "x": "NaN"}, {"id": 2, "d": "1985-12-11", "x": 0.5}]
        self.assertEqual(self.rows("P"), wanted)

    def test_years_dates_and_row_names_are_headers(self) -> None:
        files = {
            "years.csv": "country,2019,2020\nDE,15,25\nFR,35,45\n",
            "days.csv": "city,2024-01-01,2024-01-02\nOslo,1,2\nRome,3,4\n",
            "frame.csv": ",0,1\n0,a,7\n1,b,9\n",
            "quoted.csv": "'id','text'\n'k','a,b'\n'l','c'\n",
            "born.csv": "Ada,1815\nAlan,1912\n",
        }
        self.imported(*(self.write(*file) for file in files.items()))
        self.assertEqual(self.done("count", "G", "--json").document, {name[:-4]: 2 for name in files})
        self.assertEqual(self.rows("quoted")[0], {"id": "k", "text": "a,b"})
        for text in ("country,2019\nDE,15\nFR,35\n", "0,1,2\n0.5,0.5,0.5\n1.5,1.5,1.5\n"):
            self.assertIn("--header each", self.refused(4, "import", "H", self.write("p.csv", text)).err)

    def test_a_part_without_a_header_takes_that_of_its_type(self) -> None:
        said = self.imported("P=" + self.write("a.csv", "id,name\n1,Ada\n"), "P=" + self.write("b.csv", "2,Bob\n"))
        self.assertIn("b.csv has no header row, so it takes that of a.csv", said.err)
        self.assertEqual(self.rows("P"), [{"id": 1, "name": "Ada"}, {"id": 2, "name": "Bob"}])

    def test_biocypher_quotes_and_lists(self) -> None:
        self.put("out/P-header.csv", ":ID;name;genes:string[];:LABEL")
        self.put("out/P-part000.csv", "P1;'alpha';'g1|g2';P|Entity\nP2;'a;b';'g3';P|Entity\n")
        self.imported("out")
        found = [(row["name"], row["genes"]) for row in self.rows("P")]
        self.assertEqual(found, [("alpha", ["g1", "g2"]), ("a;b", ["g3"])])

    def test_partition_directories_are_columns(self) -> None:
        self.put("d/p/year=2020/city=S%C3%A3o%2FP/part-0.csv", "id\n1\n")
        self.put("d/p/year=2021/city=__HIVE_DEFAULT_PARTITION__/part-0.json", '{"id":2}\n')
        self.put("d/p/year=2022/city=x/part-0.csv", "id,city\n3,own\n")
        self.imported("d", "--plan-out", "plan.json")
        self.imported("--plan", "plan.json")
        found = [(row["id"], row["year"], row["city"]) for row in self.rows("p")]
        self.assertEqual(found, [(1, 2020, "S\u00e3o/P"), (2, 2021, None), (3, 2022, "own")])

    def test_ignore_unknown_names_each_column_once(self) -> None:
        self.init({"nodes": {"P": {"key": "id", "properties": {"id": "int64"}}}})
        self.write("p.csv", "id,a,x:IGNORE\n1,1,1\n")
        self.write("p.jsonl", '{"id":2,"a":1}\n{"id":3}\n{"id":4,"late":1}\n')
        said = self.done("load", "G", "P=p.csv", "P=p.jsonl", "--ignore-unknown")
        self.assertEqual(re.findall("skipped column (.*)", said.err), ['"a" of P', '"late" of P'])

    def test_a_record_too_large_for_memory_has_its_place_and_limit(self) -> None:
        self.write("p.jsonl", '{"id":1}\n{"id":2,"s":"' + "x" * (60 << 20) + '"}\n')

        def limit() -> None:
            if not SANITIZED:  # a sanitizer's own mappings exceed any limit
                resource.setrlimit(resource.RLIMIT_DATA, (100 << 20, 100 << 20))

        said = self.refused(10, "import", "G", "p.jsonl", "--memory", "100M", preexec_fn=limit)
        self.assertRegex(said.err, r"p.jsonl:2: a record .* limit of \d+ bytes")


if __name__ == "__main__":
    main()
