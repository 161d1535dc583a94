#!/usr/bin/env python3
"""GraphML as other programs write it, refusals and limits, and exports that import back equal."""

import gzip
import json
import os
from pathlib import Path

import networkx
from support.program import ProgramTest, main

SAMPLES = Path(__file__).parent.parent / "fuzz/corpus/readers"


def document(body, keys=""):
    return f"<graphml>{keys}<graph>\n{body}</graph></graphml>"


class GraphML(ProgramTest):
    def test_apoc_yed_and_gephi(self):
        for name, expected in {
            "apoc": {"Film": [{"id": "n0", "x": "Café"}], "Actor": [{"id": "n1", "label": ":Actor:Person"}],
                     "IN": [{"from": "n1", "to": "n0", "edge_id": "e0", "x": [1, 2]}]},
            "yed": {"Node": [{"id": "n0", "label": "Group", "parent": None},
                             {"id": "n0::n0", "label": "Inner", "parent": "n0"}]},
            "gephi": {"Node": [{"id": 1, "label": "A"}, {"id": 2, "label": None}],
                      "Edge": [{"from": 1, "to": 2, "Edge Label": "<a>", "weight": 1.5}]},
        }.items():
            self.done("import", name, str(SAMPLES / name))
            for type_name, rows in expected.items():
                self.assertCountEqual(self.rows(type_name, name), rows)

    def test_networkx_ids_defaults_and_mixed_types(self):
        graph = networkx.Graph(node_default={"w": 9})
        graph.add_node(7, w=1, ok=True, source="a", target="")
        graph.add_node("007", w=2.5, ok=False, source="NA", target=" 1 ")
        networkx.write_graphml(graph, self.path("x.graphml"))
        self.done("import", "G", "x.graphml")
        self.assertCountEqual(self.rows("Node"), [{"id": str(n), **data} for n, data in graph.nodes(data=True)])

    def test_compressed_encoded_piped_and_planned(self):
        data = (SAMPLES / "apoc").read_bytes()
        self.done("import", "G", self.write("x.xml", data), "--plan-out", "plan")
        self.done("import", "G", "--plan", "plan")
        self.done("import", "gz", self.write("x.graphml.gz", gzip.compress(data)))
        self.done("import", "wide", self.write("x.graphml", data.decode().encode("utf-16")))
        reader, writer = os.pipe()
        os.write(writer, data)
        os.close(writer)
        self.done("import", "pipe", "-", stdin=reader)
        os.close(reader)
        for name in "G", "gz", "wide", "pipe":
            self.assertEqual(self.rows("Film", name), [{"id": "n0", "x": "Café"}])
        self.assertIn("needs `import`", self.refused(2, "load", "G", "Film=x.graphml").err)

    def test_bad_files_name_line_and_cause(self):
        for text, cause in [
            (document('<node id="1"/>')[:-4], "truncated"),
            (document("<node/>"), "lacks the attribute id"),
            (document("<hyperedge/>"), "not supported"),
            (document('<node id="1"/><edge source="1" target="2"/>'), "there is no Node"),
            (document('<node id="1"><data key="k">abc</data></node>', '<key id="k" attr.type="int"/>'), "abc"),
            (document('<node id="1"><data key="k"/><data key="k"/></node>'), "twice"),
            ('\n<!DOCTYPE graphml [<!ENTITY a "b">]><graphml/>', "DOCTYPE"),
            ("\n<svg/>", "not <graphml>"),
            (document("<a>" * 64), "64 deep"),
            (document('<key id="k" for="port"/>' * 8193), "8192 keys"),
            (document("<!--" + "x" * (18 << 20)), "8 MiB"),
        ]:
            with self.subTest(cause):
                result = self.run_program("import", "G", self.write("x.graphml", text))
                self.assertRegex(result.err, f"(?s)x.graphml:2:.*{cause}")
                self.assertNotEqual(result.code, 0)
                self.assertFalse(os.path.exists(self.path("G")))

    def test_export_imports_back_equal_and_networkx_reads_it(self):
        text = ' <a:b> & "é"\r\n\t]]> '
        values = {"bool": True, "float32": 0.1, "float64": "-Infinity", "uint64": 2**64 - 1, "bytes": "", "string": "",
                  "date": "2020-02-29", "timestamp": "2020-01-01T00:00:00.000001Z", "json": {"a": [text]},
                  "list<string>": [text, "\1"], "vector<2>": [1, 2], "decimal(5,2)": "1.50"}
        properties = {"id": "int64", "labelV": {"type": "string?", "default": "d"}, **{t: t + "?" for t in values}}
        self.init({"nodes": {"A": {"key": "id", "properties": properties}, "Free": {"properties": {}},
                             "B": {"key": ["id", "n"], "properties": {"n": "int32", "id": "string"}},
                             "Empty": {"key": "id", "properties": {"id": "string"}}},
                   "edges": {"E": {"from": "A", "to": "B"}, "F": {"from": "Free", "to": "A"}}})
        rows = {"A": [{"id": 1, **values}, {"id": 2, "labelV": None, "json": "1"}], "B": [{"id": text, "n": 1}],
                "E": [{"from": 1, "to": [text, 1]}] * 2, "Free": [{"_row_id": 5}], "F": [{"from": 5, "to": 2}]}
        self.load(*(f"{t}=" + self.write(f"{t}.jsonl", "\n".join(map(json.dumps, r))) for t, r in rows.items()))
        self.done("export", "G", "out", "--format", "graphml")
        self.done("import", "copy", "out/graph.graphml")
        self.assertEqual(self.done("schema", "show", "copy").out, self.done("schema", "show", "G").out)
        for name in "A", "B", "E", "Empty":
            self.assertCountEqual(self.rows(name, "copy"), self.rows(name))
        self.assertEqual(self.rows("F", "copy"), [{"from": self.rows("Free", "copy")[0]["_row_id"], "to": 2}])
        graph = networkx.read_graphml(self.path("out/graph.graphml"))
        self.assertEqual((len(graph), graph.size(), graph.nodes["A:1"]["bool"]), (4, 3, True))
        self.assertEqual([graph.nodes[n] for n in graph["A:1"]], [{"labelV": "B", "id": text, "n": 1}])

        before = self.read("out/graph.graphml")
        self.load("Empty=" + self.write("bad.csv", "id\na\1\n"))
        self.assertIn("U+0001", self.run_program("export", "G", "out", "--format", "graphml", "--force").err)
        self.assertEqual(self.read("out/graph.graphml"), before)


if __name__ == "__main__":
    main()
