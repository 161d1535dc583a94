#!/usr/bin/env python3
"""Text files as people save them: each form gives the clean result, or names its cause."""

import gzip
import os
import subprocess

from support.program import ProgramTest, main, some

CLEAN = "id,name\n1,Zoë\n2,Bob\n"
ROWS = [{"id": 1, "name": "Zoë"}, {"id": 2, "name": "Bob"}]
VALUES = {"b": "bool?", "n": "int64?", "x": "float64?", "d": "date?", "t": "timestamp?", "s": "string?"}


class Forms(ProgramTest):
    def setUp(self):
        super().setUp()
        self.environment["SLUICE_WORKERS"] = "1"
        self.init({"nodes": {"P": {"key": "id", "properties": {"id": "int64", "name": "string?"}},
                             "V": {"properties": VALUES}}})

    def loaded(self, kind, text, *words, name="a.csv"):
        self.load(f"{kind}={self.write(name, text)}", "--mode", "overwrite", *words)
        return [{k: v for k, v in row.items() if v is not None and k != "_row_id"} for row in self.rows(kind)]

    def test_forms_are_detected(self):
        for name, text in some([
            *(("a.csv", CLEAN.replace(",", delimiter)) for delimiter in ";|\t"),
            ("a.txt", " id  name\n 1 \t Zoë \n 2 Bob"), ("a.csv", CLEAN.replace("\n", "\r")),
            ("a.csv", "\ufeffsep=;\r\n" + CLEAN.replace(",", ";")), ("a.csv", "# one\n# two, three\n" + CLEAN),
            ("a.csv", "Staff,\n,\n" + CLEAN + ",\n  \n"), ("a.csv", CLEAN.replace("id,name", "ID, Name")),
            ("a.csv.gz", gzip.compress(CLEAN.replace(",", "\t").encode("utf-16"))),
        ], 4):
            self.assertEqual(self.loaded("P", text, name=name), ROWS, text)
        self.assertEqual(self.loaded("P", CLEAN.encode("latin1"), "--encoding", "latin1"), ROWS)
        self.assertEqual(self.loaded("P", 'id,name\r\n1\r\n#x\n2,"\n#,\r"', "--short-rows", "--comment", "#"),
                         [{"id": 1}, {"id": 2, "name": "\n#,\r"}])

    def test_what_looks_like_a_form_but_is_data_stays(self):
        self.assertEqual(self.loaded("V", "s,n\n#a;b,1\n,\nNA,NA\n"), [{"s": "#a;b", "n": 1}, {}, {"s": "NA"}])
        self.assertEqual(self.loaded("V", "# a;b\nc;d\n", "--no-header", "--columns", "s"),
                         [{"s": "# a;b"}, {"s": "c;d"}])
        self.assertEqual(self.loaded("V", "s\na;b\nc;d\n"), [{"s": "a;b"}, {"s": "c;d"}])
        self.assertEqual(self.loaded("V", "#,s\n1,a\n", "--ignore-unknown"), [{"s": "a"}])

    def test_declared_spellings(self):
        want = [{"b": True, "x": 1.5, "d": "2026-02-01", "t": "1970-01-01T00:00:02Z"}]
        self.assertEqual(self.loaded("V", "b;x;d;t:timestamp{epoch:ms}\nt;1,5;01.02.2026;2000\n", "--decimal-comma",
                                     "--date-format", "%d.%m.%Y"), want)
        self.assertEqual(self.loaded("V", "d:date{format:%Y-%d-%m}\n2026-01-02\n"), [{"d": "2026-02-01"}])

    def test_doubtful_values_are_refused_at_their_line(self):
        for text, words, cause in [
            ("Title\n\nn,d\n1,01/02/2026\n", (), "(?s)a.csv:4: .*ambiguous.*--date-format"),
            ("n\n1.000\n", (), "a.csv:2"), ("x\n1.23\n", ("--decimal-comma",), "a.csv:2"),
            ("d\n30/02/2026\n", ("--date-format", "%d/%m/%Y"), "a.csv:2"),
            ("t:timestamp{epoch:ns}\n1001\n", (), "a.csv:2"), ("s\n\né\n", ("--encoding", "ascii"), "a.csv:3"),
        ]:
            self.assertRegex(self.refused(4, "load", "G", "V=" + self.write("a.csv", text), *words).err, cause)

    def test_import_detects_forms_and_its_plan_keeps_them(self):
        self.write("m.mtx", "%%MatrixMarket matrix coordinate real general\n% x\n3 3 2\n1 2 0.5\n2  3 1\n")
        self.done("import", "M", "m.mtx", "--plan-out", "plan")
        self.done("import", "M", "--plan", "plan")
        self.assertEqual([(e["from"], e["to"], e["value"]) for e in self.rows("m", "M")], [(1, 2, 0.5), (2, 3, 1)])
        with subprocess.Popen(["printf", r"# graph\n# a\tb\n1\t2\r\n1\t3\r\n"], stdout=subprocess.PIPE) as pipe:
            result = self.done("import", "S", "-", "--json", stdin=pipe.stdout)
        self.assertEqual(result.document["rows"], {"Node": 3, "Edge": 2})

    def test_directories_of_parts_and_exports_keep_their_types(self):
        self.done("import", "A", self.write("T.csv", 'id,j:json,l:int32[]\n1,{},1;2\n'))
        self.done("export", "A", "out", "--format", "arrow")
        self.done("import", "B", "out")
        self.assertEqual(self.done("schema", "show", "B").out, self.done("schema", "show", "A").out)
        os.mkdir(self.path("d"))
        for name, text in ("part-0", CLEAN), ("part-1", "id\n3\n"), ("_SUCCESS", ""):
            self.write("d/" + name, text)
        self.assertEqual(self.load("P=d")["rows"], {"P": 3})


if __name__ == "__main__":
    main()
