#!/usr/bin/env python3
"""What a file or a branch says about its values survives an import, an export or a merge, or else that is refused."""

import json
import os
from pathlib import Path
from typing import Any

import pyarrow as pa
import pyarrow.parquet as pq
from support.program import ProgramTest, main

GRAPHML = '<graphml>{keys}<graph edgedefault="directed">{elements}</graph></graphml>'


class LostValues(ProgramTest):
    def column(self, name: str, graph: str = "G", type_name: str = "P") -> list[Any]:
        return [row[name] for row in sorted(self.rows(type_name, graph), key=lambda row: row["id"])]

    def assert_doubt(self, code: str, *words: str) -> None:
        self.assertIn(f"--allow {code}", self.refused(4, *words).err)

    def test_the_text_of_a_point_keeps_the_crs_of_its_header(self) -> None:
        self.write("P.csv", "id,at:point{crs:WGS-84},way:point[]{crs:WGS-84}\n"
                            '1,"{x:1,y:2}","{x:1,y:2};{x:3,y:4}"\n'
                            '2,"{latitude:2,longitude:1}",\n'
                            '3,"{x:1,y:2,crs:cartesian}",\n'
                            "4,,\n")
        self.done("import", "G", "P.csv")
        read = "MATCH (p:P) RETURN point(p.at).srid AS at, [w IN p.way | point(w).srid] AS way ORDER BY p.id"
        self.assertEqual([(row["at"], row["way"]) for row in self.done("query", "G", read, "--json").lines],
                         [(4326, [4326, 4326]), (4326, None), (7203, None), (None, None)])
        self.assertEqual(self.column("at")[1], "{latitude:2,longitude:1}")
        again = self.done("import", "G", "P.csv", "--mode", "sync")
        self.assertIn("nothing to do", again.out + again.err)
        self.write("Q.csv", 'id,at:point{crs:NAD83}\n1,"{x:1,y:2}"\n')
        self.assertIn("a crs that is unknown", self.refused(4, "import", "G", "Q.csv").err)

    def test_plain_numbers_of_any_format_do_not_join_percentages(self) -> None:
        self.write("P.csv", "id,rate\n1,12.5%\n2,50.5%\n")
        self.write("P.jsonl", '{"id": 3, "rate": 0.5}\n')
        pq.write_table(pa.table({"id": [3], "rate": [0.5]}), self.path("P.parquet"))
        self.done("import", "G", "P.csv")
        for file in "P.jsonl", "P.parquet":
            self.assert_doubt("value-unfit", "import", "G", file)
        self.done("import", "G", self.write("P.ndjson", '{"id": 4, "rate": 0}\n'))
        self.done("import", "G", "P.jsonl", "--type", "P.rate=float64")
        self.assertEqual(self.column("rate"), [12.5, 50.5, 0.5, 0])

        self.done("init", "open", "--open")
        self.assert_doubt("value-unfit", "load", "open", ":P=P.csv", ":P=P.jsonl")
        self.assert_doubt("value-unfit", "load", "open", ":P=P.jsonl", ":P=P.csv")
        self.done("load", "open", ":P=P.csv", ":Other=P.jsonl")
        self.assert_doubt("value-unfit", "load", "open", ":P=P.jsonl")
        self.write("scan.jsonl", self.done("scan", "open", ":P", "--format", "jsonl").out)
        self.done("load", "open", ":P=scan.jsonl", "--mode", "upsert")

    def test_only_quads_of_several_graphs_are_refused(self) -> None:
        self.write("a.nq", "<a:1> <a:p> <a:2> <a:g> .\n<a:2> <a:p> <a:3> <a:g> .\n")
        self.write("b.nq", "<a:3> <a:p> <a:4> <a:h> .\n")
        self.write("c.nt", "<a:3> <a:p> <a:4> .\n")
        self.assert_doubt("part-skipped", "import", "G", "a.nq", "b.nq")
        self.assert_doubt("part-skipped", "import", "G", "a.nq", "c.nt")
        self.done("import", "G", "a.nq")

    def test_the_descriptions_of_graphml_are_properties(self) -> None:
        elements = ('<desc>all</desc><node id="1"><desc>first</desc></node><node id="2"><port name="n"/></node>'
                    '<edge source="1" target="2"><desc>a &amp; b</desc><data key="d">own</data></edge>')
        keys = '<key id="d" for="edge" attr.name="desc" attr.type="string"/>'
        self.done("import", "G", self.write("g.graphml", GRAPHML.format(keys=keys, elements=elements)))
        self.assertEqual(self.column("desc", type_name="Node"), ["first", None])
        (edge,) = self.rows("Edge")
        self.assertEqual((edge["desc"], edge["graphml_desc"]), ("own", "a & b"))
        elements = '<node id="1"><port name="n"><data key="x">5</data></port></node>'
        self.write("ports.graphml", GRAPHML.format(keys="", elements=elements))
        self.assert_doubt("part-skipped", "import", "H", "ports.graphml")

    def test_a_script_that_would_change_a_value_is_not_written(self) -> None:
        self.done("init", "G", "--open")
        self.done("query", "G", "CREATE (:P {v: [1, 2.5]})")
        self.done("export", "G", "exact", "--format", "cypher")
        self.done("query", "G", "CREATE (:P {v: [1, 'a']})")
        self.assert_doubt("value-unfit", "export", "G", "out", "--format", "cypher")
        self.assertEqual(os.listdir(self.path("out")), [])
        self.done("export", "G", "out", "--format", "cypher", "--allow", "value-unfit")

    def test_a_damaged_page_of_parquet_is_refused(self) -> None:
        texts = [f"text {number:04}" + "x" * 300 * (number == 0) for number in range(900)]
        self.init({"nodes": {"P": {"key": "id", "properties": {"id": "int64", "text": "string"}}}})
        path = Path(self.path("P.parquet"))
        for version, has_dictionary in ("1.0", True), ("2.0", False):
            pq.write_table(pa.table({"id": range(900), "text": texts}), path, compression="none", row_group_size=300,
                           data_page_size=512, write_batch_size=50, write_page_checksum=True,
                           data_page_version=version, use_dictionary=has_dictionary)
            self.done("load", "G", "P=P.parquet", "--mode", "upsert")
            intact = path.read_bytes()
            for number in 123, 877:
                path.write_bytes(intact.replace(f"text {number:04}".encode(), b"damaged!!"))
                refused = self.refused(4, "load", "G", "P=P.parquet", "--mode", "upsert", "--on-error", "skip")
                self.assertIn("fails its checksum", refused.err)
        self.assertIn("fails its checksum", self.refused(4, "import", "H", "P.parquet").err)
        self.assertEqual(self.column("text"), texts)

    def import_day(self, number: int, day: str, *flags: str) -> None:
        self.done("import", "G", self.write("P.csv", f"id,day\n{number},{day}\n"), *flags)

    def test_a_merge_combines_the_flags_that_two_branches_remember(self) -> None:
        self.import_day(1, "01/02/2026", "--date-format", "%d/%m/%Y")
        self.done("branch", "create", "G", "dev")
        self.import_day(2, "03/04/2026", "--date-format", "%m/%d/%Y", "--branch", "dev")
        self.import_day(3, "05/06/2026", "--trim")
        self.done("merge", "G", "dev")
        self.import_day(4, "07/08/2026")
        self.assertEqual(self.column("day"), ["2026-02-01", "2026-03-04", "2026-06-05", "2026-07-08"])
        self.assertIn("--trim", self.done("imports", "show", "G").out)

    def test_a_merge_refuses_two_formats_of_one_column(self) -> None:
        self.init({"nodes": {"P": {"key": "id", "properties": {"id": "int64", "day": "date"}}}})
        for branch in "same", "other":
            self.done("branch", "create", "G", branch)
        self.import_day(1, "31/01/2026")
        self.import_day(2, "01/02/2026", "--type", "P.day=date{format:%d/%m/%Y}", "--branch", "same")
        self.import_day(3, "01/30/2026", "--branch", "other")
        self.done("merge", "G", "same")
        self.assert_doubt("reading-changed", "merge", "G", "other")
        merged = self.done("merge", "G", "other", "--allow", "reading-changed", "--json")
        self.assertIn("column day", json.dumps(merged.document["coded_warnings"]))
        self.import_day(4, "03/04/2026")
        self.assertEqual(self.column("day")[3], "2026-04-03")


if __name__ == "__main__":
    main()
