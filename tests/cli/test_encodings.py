#!/usr/bin/env python3
"""Every text that a user supplies is decoded by its byte order mark or its stated encoding."""

import gzip
import json
import re
import shlex

from support.program import ProgramTest, main

import support.package  # noqa: F401

import sluice  # noqa: E402

MARKED = ("utf-8", "utf-16-le", "utf-16-be", "utf-32-le", "utf-32-be")
SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "name": "string"}}}}
WESTERN = "id,name\n1,René €\n".encode("cp1252")
UTF8 = "id,name\n2,Šiauliai\n".encode()


def marked(text, codec):
    return ("\ufeff" + text).encode(codec)


def insert(key):
    return json.dumps({"op": "insert", "node": "P", "set": {"id": key, "name": "é"}}, ensure_ascii=False) + "\r\n"


class Encodings(ProgramTest):
    def piped(self, content, *words):
        with open(self.path(self.write("piped", content)), "rb") as source:
            return self.done(*words, stdin=source)

    def names(self, type_name="P", graph="G"):
        return [row["name"] for row in sorted(self.rows(type_name, graph), key=lambda row: row["id"])]

    def hinted_flag(self, result):
        return shlex.split(re.search(r"--encoding ('.*?'|\S+)", result.err)[0])

    def test_each_command_heeds_a_byte_order_mark(self):
        for codec in MARKED:
            with self.subTest(codec):
                graph = codec
                self.write("schema.json", marked(json.dumps(SCHEMA), codec))
                self.done("init", graph, "--schema", "schema.json")
                self.done("schema", "apply", graph, "schema.json")
                self.done("load", graph, "P=" + self.write("a.csv", marked("id,name\n1,é\n", codec)))
                self.piped(marked("id,name\n2,é\n", codec), "load", graph, "P=-")
                self.piped(marked('{"id": 3, "name": "é"}\n', codec), "load", graph, "P=-", "--format", "jsonl")
                self.piped(marked("#\nid,name\n4,é\n", codec), "load", graph, "P=-", "--comment", "#")
                self.done("mutate", graph, self.write("changes", marked(insert(5), codec)))
                self.piped(marked(insert(6), codec), "mutate", graph, "-")
                self.piped(marked("CREATE (:P {id: 7, name: 'é'})", codec), "query", graph, "-")
                self.write("more.cypher", marked("CREATE (:P {id: 8, name: 'é'});\r\n", codec))
                script = ":source more.cypher\r\nCREATE (:P {id: 9, name: 'é'});\r\n"
                self.piped(marked(script, codec), "shell", graph)
                self.assertEqual(self.names(graph=graph), ["é"] * 9)
                self.assertIn("é", self.piped(marked("SELECT 'é'", codec), "sql", graph, "-").out)

    def test_a_dump_and_a_plan_heed_a_byte_order_mark(self):
        self.done("import", "G", self.write("P.csv", UTF8), "--plan-out", "plan.json")
        self.write("plan.json", marked(self.read("plan.json"), "utf-16-le"))
        self.write("P.csv", marked(UTF8.decode(), "utf-16-be"))
        self.done("import", "G", "--plan", "plan.json")
        self.assertEqual(self.names(), ["Šiauliai"])
        self.done("init", "H", "--open")
        self.write("dump.cypher", marked("CREATE (:P {id: 1, name: 'é'});\n", "utf-16-le"))
        self.done("shell", "H", "--restore", "dump.cypher")
        self.assertIn("é", self.done("query", "H", "MATCH (p:P) RETURN p.name").out)

    def test_a_format_is_recognized_after_a_byte_order_mark(self):
        for codec in MARKED:
            with self.subTest(codec):
                self.piped(marked('[{"id": 1, "name": "é"}]', codec), "import", codec, "P=-")
                self.done("load", codec, "P=" + self.write("rows", marked('{"id": 2, "name": "é"}\n', codec)))
                self.assertEqual(self.names(graph=codec), ["é"] * 2)
                self.write("net.txt", marked('*Vertices 2\n1 "é"\n2 "b"\n*Edges\n1 2\n', codec))
                self.assertIn("Node: 2 rows", self.done("import", codec + "-net", "net.txt").out)

    def test_a_truncated_text_is_refused(self):
        self.init(SCHEMA)
        self.write("changes", marked(insert(1), "utf-16-le")[:-1])
        self.assertIn("changes:1: the text is not valid UTF-16", self.refused(4, "mutate", "G", "changes").err)
        self.assertEqual(self.names(), [])

    def test_utf8_is_refused_under_a_single_byte_encoding(self):
        self.init(SCHEMA)
        self.write("west.csv", WESTERN)
        late = b"id,name\n" + b"".join(b"%d,a\n" % key for key in range(3, 20000)) + "2,Š\n".encode()
        cases = (
            ("load", "my towns.csv", UTF8, "windows-1252"),
            ("import", "towns.csv.gz", gzip.compress(UTF8), "Latin1"),
            ("load", "quote.csv", "id,name\n2,Š”\n".encode(), "cp1252"),  # which lacks a byte of the quote
            ("import", "late.csv", late, "cp1252"),
        )
        for command, name, content, encoding in cases:
            with self.subTest(name):
                inputs = ("P=west.csv", "P=" + self.write(name, content))
                words = (command, "G", *inputs, "--mode", "overwrite", "--encoding", encoding)
                before = self.content()
                refusal = self.refused(4, *words)
                self.assertIn(name, refusal.err)
                self.assertEqual(self.content(), before)
                self.done(*words, *self.hinted_flag(refusal))
                self.assertEqual([text[:4] if text[0] == "R" else text[0] for text in self.names()[:2]], ["René", "Š"])

    def test_a_load_hints_at_the_one_file_that_needs_the_flag(self):
        self.init(SCHEMA)
        words = ("load", "G", "P=" + self.write("west's.csv", WESTERN), "P=" + self.write("towns.csv", UTF8))
        hint = self.refused(4, *words).err.partition("such as ")[2].partition(" for ")[0]
        self.assertEqual(shlex.split(hint), ["--encoding", "west's.csv=windows-1252"])
        self.done(*words, *shlex.split(hint))
        self.assertEqual(self.names(), ["René €", "Šiauliai"])

    def test_the_most_specific_name_wins(self):
        self.init(SCHEMA)
        self.write("a.csv", WESTERN)
        self.write("b.csv", UTF8)
        for names in (("b.csv=utf-8", "P=cp1252", "ascii"), ("P=utf-8", "a.csv=cp1252")):
            flags = [f"--encoding={name}" for name in names]
            self.done("load", "G", "P=./a.csv", "P=b.csv", "--mode", "overwrite", *flags)
            self.assertEqual(self.names(), ["René €", "Šiauliai"])
        self.assertIn('"c.csv" is neither', self.refused(2, "load", "G", "P=a.csv", "--encoding", "c.csv=cp1252").err)
        self.assertIn("twice", self.refused(2, "load", "G", "P=a.csv", "--encoding=cp1252", "--encoding=latin1").err)

    def test_an_import_remembers_the_encoding_of_each_input(self):
        files = (self.write("P.csv", WESTERN), self.write("T.csv", UTF8))
        self.done("import", "G", *files, "--encoding", "P=cp1252")
        self.write("P.csv", WESTERN.replace(b"Ren", b"Andr"))
        again = ("import", "G", *files, "--as-before", "--mode", "sync")
        self.done(*again)
        self.assertEqual(self.names() + self.names("T"), ["André €", "Šiauliai"])
        self.write("P.csv", UTF8)
        self.done(*again, *self.hinted_flag(self.refused(4, *again)))
        self.done(*again)
        self.assertEqual(self.names(), ["Šiauliai"])

    def test_a_named_encoding_overrides_a_plan(self):
        self.done("import", "G", self.write("P.csv", WESTERN), "--encoding", "cp1252", "--plan-out", "plan.json")
        self.write("P.csv", UTF8)
        words = ("import", "G", "--plan", "plan.json")
        self.done(*words, *self.hinted_flag(self.refused(4, *words)))
        self.assertEqual(self.names(), ["Šiauliai"])

    def test_a_retry_finds_the_commit_of_a_file_that_was_read_as_utf8(self):
        self.init(SCHEMA)
        words = ("load", "G", "P=" + self.write("towns.csv", "id,name\n1,Zürich\n".encode()), "--op-id", "first")
        self.done(*words)
        self.assertIn("done before", self.done(*words, "--encoding", "windows-1252").out)

    def test_a_retry_finds_the_commit_of_a_file_that_was_garbled(self):
        """Release 0.6.0 committed these. A file that is garbled already leaves the same receipt."""
        self.init(SCHEMA)
        late = "".join(f"{key},a\n" for key in range(10, 20000)) + "3,ü\n"
        for rows, encoding in ("1,Zürich\n", "latin1"), ("2,Š\n", "windows-1252"), (late, "windows-1252"):
            with self.subTest(rows[:10]):
                content = ("id,name\n" + rows).encode()
                garbled = self.write("garbled.csv", content.decode(encoding).encode())
                self.done("load", "G", "P=" + garbled, "--op-id", rows[:2])
                flags = ("--op-id", rows[:2], "--encoding", encoding)
                self.assertIn("done before", self.done("load", "G", "P=" + self.write("a.csv", content), *flags).out)
                self.assertIn("done before", self.piped(content, "load", "G", "P=-", *flags).out)

    def test_python(self):
        schema = self.path(self.write("schema.json", marked(json.dumps(SCHEMA), "utf-16-le")))
        files = [self.path(self.write("a.csv", WESTERN)), self.path(self.write("b.csv", UTF8))]
        with sluice.Graph.create(self.path("G"), schema) as graph:
            graph.apply_schema(schema)
            graph.load({"P": files}, encoding={files[0]: "cp1252"})
            graph.mutate(marked(insert(3), "utf-32-le"))
        self.assertEqual(self.names(), ["René €", "Šiauliai", "é"])


if __name__ == "__main__":
    main()
