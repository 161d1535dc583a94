#!/usr/bin/env python3
"""What a file says is followed or refused: header options, id spaces, backslash sequences. Valid input is accepted."""

import gzip

from support.program import ProgramTest, main

NODE = {"key": "id", "properties": {"id": "int64", "n": "int64?", "s": "string?", "t": "timestamp?"}}
SCHEMA = {"nodes": {"P": NODE, "M": NODE}, "edges": {"E": {"from": "P", "to": "M"}}}


class Misreads(ProgramTest):
    def setUp(self):
        super().setUp()
        self.init(SCHEMA)

    def column(self, name, text, *flags, file="p.csv"):
        self.load("P=" + self.write(file, text), "--mode", "overwrite", *flags)
        return [row[name] for row in self.rows("P")]

    def refusal(self, text, *flags, file="p.csv"):
        return self.refused(4, "load", "G", "P=" + self.write(file, text), *flags).err

    def test_the_time_zone_of_a_header_applies_to_times_without_an_offset(self):
        rows = "1,2018-05-10T10:30\n2,2018-05-10T10:30Z\n3,2018-05-10\n"
        self.assertEqual(
            self.column("t", "id:ID,t:datetime{timezone:+02:00}\n" + rows),
            ["2018-05-10T08:30:00Z", "2018-05-10T10:30:00Z", "2018-05-09T22:00:00Z"],
        )
        self.assertRegex(
            self.refusal("id,t:datetime{timezone:Europe/Stockholm}\n8,2018-05-10T10:30Z\n9,2018-05-10\n"),
            "p.csv:3: .*time zone",
        )

    def test_other_parts_of_a_heading_are_refused(self):
        for heading in ("t:datetime{calendar:julian}", "s:time{timezone:+02:00}", "t:datetime{timezone:+02"):
            self.assertIn("p.csv:1: ", self.refusal(f"id,{heading}\n1,2018-05-10\n"))

    def test_ids_of_another_space_or_column_never_become_endpoints(self):
        nodes = ["P=" + self.write("p.csv", "id:ID(a)\n1\n2\n"), "M=" + self.write("m.csv", "id:ID(b)\n1\n2\n")]
        for name, text in (
            ("e.csv", ":START_ID(b),:END_ID(a)\n1,2\n"),
            ("e.csv", ":START_ID(M),:END_ID(P)\n1,2\n"),
            ("e.jsonl", '{":START_ID(M)":1,":END_ID(P)":2}\n'),
        ):
            self.assertRegex(self.refused(4, "load", "G", *nodes, "E=" + self.write(name, text)).err, ":1: .*ids of M")
        edges = "E=" + self.write("e.csv", ":START_ID(a),:END_ID(b)\n1,2\n")
        self.assertIn("not the key of P", self.refusal("n:ID(a),id\n1,2\n2,1\n", nodes[1], edges, file="n.csv"))
        self.load(*nodes, edges)
        self.assertEqual(self.rows("E"), [{"from": 1, "to": 2}])

    def test_labels_may_be_several_or_none(self):
        self.assertEqual(self.column("id", "id,:LABEL\n1,P;Actor\n2,\n3,Actor;P\n"), [1, 2, 3])
        self.assertIn("p.csv:2: ", self.refusal("id,:LABEL\n4,PP;Actor\n"))

    def test_backslash_sequences_are_decoded_in_a_dump_and_refused_where_ambiguous(self):
        text = "id,s\n1,up\\ndown\\t\n2,up\\\\ndown\n3,\\N\n"
        self.assertRegex(self.refusal(text, "--escape", "\\"), r"(?s)p.csv:2: .*--null '\\N'")
        self.assertIn("p.csv:2: ", self.refusal("id,s\n1,\\x41\n", "--escape", "\\", "--null", "\\N"))
        self.assertEqual(self.column("s", text, "--escape", "\\", "--null", "\\N"), ["up\ndown\t", "up\\ndown", None])

    def test_zeros_may_pad_a_gzip_file(self):
        packed = gzip.compress(b"id\n1\n")
        self.assertIn("INPUT_SYNTAX", self.refusal(packed + bytes(512) + packed, file="p.csv.gz"))
        self.assertEqual(self.column("id", packed + bytes(300000), file="p.csv.gz"), [1])

    def test_a_time_to_read_at_is_rounded_down(self):
        for time in ("2999-01-01 00:00:00.123456789+01:00", "2998-12-31T23:59:60Z"):
            self.assertEqual(self.done("count", "G", "P", "--at", time).out, "0\n")

    def test_a_pattern_takes_long_values_with_and_without_jit(self):
        for graph, prefix in (("A", ""), ("B", "(*NO_JIT)")):
            self.init({"nodes": {"P": {**NODE, "checks": {"s": {"pattern": prefix + r"(\w|\s)*"}}}}}, graph)
            self.write("p.csv", f"id,s\n1,{'word ' * 12000}\n2,{'word ' * 12000}!\n")
            self.assertRegex(self.refused(4, "load", graph, "P=p.csv").err, "(?s)p.csv:3: .*must match")

    def test_null_survives_a_csv_export_where_there_is_a_default(self):
        properties = {
            "id": "int64",
            "n": {"type": "decimal(3,1)?", "default": 5},
            "s": {"type": "string?", "default": "x"},
        }
        self.init({"nodes": {"P": {"key": "id", "properties": properties}}}, "D")
        self.load("P=" + self.write("p.jsonl", '{"id":1,"n":null}\n{"id":2,"s":""}\n'), graph="D")
        self.done("export", "D", "out")
        self.assertEqual(self.read("out/P.csv").splitlines()[0], "id,n,s")
        self.load("P=out/P.csv", "--mode", "overwrite", graph="D")
        self.assertEqual(self.rows("P", "D"), [{"id": 1, "n": None, "s": "x"}, {"id": 2, "n": "5.0", "s": ""}])
        self.load("P=" + self.write("old.csv", 'id,"n:decimal(3,1){empty:null}"\n3,\n'), graph="D")
        self.assertEqual(self.rows("P", "D")[2], {"id": 3, "n": None, "s": "x"})

    def test_formulas_are_exact_with_one_warning_or_neutralised_on_request(self):
        text = 'id,s\n1,=1+1\n2,"\t@a"\n3,-2+3\n4,+a\n-5,-5\n-6,a=b\n'
        self.load("P=" + self.write("p.csv", text), "M=p.csv")
        scan = ("scan", "G", "P", "--columns", "id,s", "--format", "csv")
        exact, safe = self.done(*scan), self.done(*scan, "--spreadsheet")
        self.assertEqual((exact.out, exact.err.count("formula")), (text, 1))
        self.assertEqual(
            (safe.out, safe.err), ("""id,s\n1,"'=1+1"\n2,"'\t@a"\n3,"'-2+3"\n4,"'+a"\n-5,-5\n-6,a=b\n""", "")
        )
        self.assertEqual(self.done(*scan, "--where", "id < 0").err, "")
        self.done("export", "G", "safe", "--spreadsheet")
        self.assertIn("'=1+1", self.read("safe/M.csv"))
        self.refused(2, "scan", "G", "P", "--spreadsheet")


if __name__ == "__main__":
    main()
