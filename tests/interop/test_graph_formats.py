#!/usr/bin/env python3
"""GEXF, GML, Pajek and JSON graphs as other programs write them, and the formats that are refused by name."""

import gzip
import itertools
import json
import math
import os
import shlex
import subprocess
import sys
import zipfile
from pathlib import Path

import support.package  # noqa: F401

# isort: split
import networkx
import sluice
from support.program import ProgramTest, main

SAMPLES = Path(__file__).parent.parent / "fuzz/corpus/readers"
NAMES = itertools.count()


def rows_of(table):
    nested = [field.name for field in table.schema if "json" in str(field.type)]
    return [{**row, **{name: json.loads(row[name] or "null") for name in nested}} for row in table.to_pylist()]


def write_workbook(path, **sheets):
    """The smallest .xlsx file with these rows of numbers and text."""

    def cell(value):
        return f'<c t="inlineStr"><is><t>{value}</t></is></c>' if isinstance(value, str) else f"<c><v>{value}</v></c>"

    def relationships(*links):
        kinds = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
        items = "".join(f'<Relationship Id="{name}" Type="{kinds}/{kind}" Target="{to}"/>' for name, kind, to in links)
        return f"<Relationships>{items}</Relationships>"

    with zipfile.ZipFile(path, "w") as book:
        listed = "".join(f'<sheet name="{name}" r:id="{name}"/>' for name in sheets)
        book.writestr("_rels/.rels", relationships(("book", "officeDocument", "xl/workbook.xml")))
        book.writestr("xl/workbook.xml", f'<workbook xmlns:r="r"><sheets>{listed}</sheets></workbook>')
        book.writestr("xl/_rels/workbook.xml.rels",
                      relationships(*((name, "worksheet", f"worksheets/{name}.xml") for name in sheets)))
        for name, rows in sheets.items():
            text = "".join(f"<row>{''.join(map(cell, row))}</row>" for row in rows)
            book.writestr(f"xl/worksheets/{name}.xml", f"<worksheet><sheetData>{text}</sheetData></worksheet>")


class Formats(ProgramTest):
    def imported(self, *inputs, **flags):
        """The rows of each type, without their nulls."""
        path = self.path(f"G{next(NAMES)}")
        sluice.import_graph(path, *map(self.path, inputs), workers=0, allow="part-skipped", **flags)
        with sluice.Graph.open(path) as graph:
            return {
                name: [{k: v for k, v in row.items() if v is not None} for row in rows_of(graph.to_arrow(name))]
                for name in graph.describe()
            }

    def failure(self, name, content=None):
        with self.assertRaises(sluice.SluiceError) as caught:
            self.imported(name if content is None else self.write(name, content))
        return caught.exception

    def test_samples(self):
        for name, nodes, edges in [
            (
                "gexf",
                [
                    {
                        "id": "a",
                        "label": "A & B",
                        "size": 7,
                        "tags": ["x", "y, z"],
                        "gexf_size": 2.0,
                        "x": 1.0,
                        "y": -2.5,
                        "rank": [{"value": 1.5, "end": 2010}, {"value": 2, "start": 2010}],
                        "start": "2009-03-01",
                        "color_r": 1,
                        "color_g": 2,
                        "color_b": 3,
                    },
                    {"id": "b", "parent": "a", "size": 3, "tags": ["u", "v"]},
                    {"id": "c", "parent": "a", "size": 7, "spells": [{"start": 1, "end": 2}], "parents": ["a", "b"]},
                ],
                [{"from": "a", "to": "b", "edge_id": "0", "weight": 2.0, "kind": "road", "open": True}],
            ),
            (
                "gml",
                [
                    {
                        "id": 1,
                        "label": 'Café "😀" R&D [x]',
                        "code": "007",
                        "size": 0.5,
                        "graphics": {"x": 100.0, "point": [{"y": 1}, {"y": 2}]},
                    },
                    {"id": 2, "label": "two\nlines", "size": -math.inf, "tag": ["a"]},
                ],
                [{"from": 1, "to": 2, "id": 9, "value": 3}],
            ),
            (
                "pajek",
                [
                    {"id": 2, "label": "New York", "x": 0.1, "y": 0.2, "shape": "box", "ic": "Red", "time": "[1-3, 7]"},
                    {"id": 1, "label": "007"},
                    {"id": 3},
                    {"id": 4},
                ],
                [
                    {"from": 1, "to": 2, "directed": True, "relation": "likes", "weight": 2.5, "c": "Blue"},
                    {"from": 2, "to": 3, "directed": False, "weight": 1},
                    {"from": 2, "to": 1, "directed": False, "weight": 1},
                ],
            ),
            (
                "two-mode",
                [{"id": 1, "mode": 1}, {"id": 2, "mode": 2}, {"id": 3, "mode": 2}],
                [{"from": 1, "to": 3, "weight": 4}],
            ),
            (
                "cytoscape",
                [{"id": "1", "source": "web", "target": "x", "selected": 1, "node_selected": False, "locked": True}],
                [{"from": "1", "to": "1", "id": "e"}],
            ),
            (
                "jgf",
                [{"id": "a", "label": "A", "n": 1}, {"id": "b"}],
                [{"from": "a", "to": "b", "relation": "r", "w": [1, 2]}],
            ),
            ("adjacency", [{"id": "[0,1]"}, {"id": "[0,2]"}], [{"from": "[0,1]", "to": "[0,2]", "w": 1}]),
            (
                "tree",
                [{"id": 0, "name": "root"}, {"id": 1, "name": "a"}, {"id": 2, "name": "a", "value": 3}],
                [{"from": 0, "to": 1}, {"from": 1, "to": 2}],
            ),
            (
                "d3",
                [{"id": 0, "name": "a", "index": 0}, {"id": 1, "name": "b", "index": 1}],
                [{"from": 1, "to": 0}, {"from": 0, "to": 1, "weight": 2.5}],
            ),
            ("doctype", [{"id": "é&"}], []),
        ]:
            data = (SAMPLES / name).read_bytes()
            with self.subTest(name):
                found = self.imported(self.write(name, data))
                self.assertCountEqual(json.loads(json.dumps(found["Node"], default=str)), nodes)
                self.assertCountEqual(found.get("Edge", []), edges)
                self.assertEqual(self.imported(self.write("x.gz", gzip.compress(b"\xef\xbb\xbf" + data))), found)
                sluice.import_graph(self.path("unused"), self.path(name), plan_out=self.path("plan"), workers=0)
                self.assertEqual(self.imported(plan=self.path("plan")), found)

    def test_what_networkx_writes(self):
        for graph in networkx.MultiDiGraph(), networkx.Graph():
            graph.add_nodes_from(["é <1>", "b c", "alone"], kind="k")
            graph.add_weighted_edges_from([("é <1>", "b c", 0.5), ("b c", "é <1>", 1e-9), ("b c", "b c", 2.0)])
            for extension, write in (
                ("gexf", networkx.write_gexf),
                ("gml", networkx.write_gml),
                ("net", networkx.write_pajek),
            ):
                write(graph, self.path("g." + extension))
            shapes = networkx.adjacency_data, networkx.cytoscape_data, networkx.node_link_data
            for name in "g.gexf", "g.gml", "g.net", *(self.write(f.__name__ + ".json", f(graph)) for f in shapes):
                with self.subTest(name=name, directed=graph.is_directed()):
                    found = self.imported(name)
                    labels = {
                        node["id"]: node.get("label", node["id"]) for node in found["Node"] if node["kind"] == "k"
                    }
                    self.assertCountEqual(labels.values(), graph)
                    order = list if graph.is_directed() else sorted
                    self.assertCountEqual(
                        [(order([labels[e["from"]], labels[e["to"]]]), e["weight"]) for e in found["Edge"]],
                        [(order([a, b]), weight) for a, b, weight in graph.edges(data="weight")],
                    )

    def test_cytoscape_styles_are_no_nodes(self):
        elements = [{"data": {"id": "a"}}, {"data": {"source": "a", "target": "a"}}]
        for form in elements, {"nodes": elements[:1], "edges": elements[1:]}:
            self.assertEqual(
                self.imported(self.write("g.json", {"elements": form, "style": [{"selector": "node"}]})),
                {"Node": [{"id": "a"}], "Edge": [{"from": "a", "to": "a"}]},
            )

    def test_encodings(self):
        text = 'graph [\nnode [ id 1 label "é" ] ]'
        expected = {"Node": [{"id": 1, "label": "é"}]}
        self.assertIn("g.gml:2:", str(self.failure("g.gml", text.encode("latin1"))))
        self.assertEqual(self.imported("g.gml", encoding="latin1"), expected)
        self.assertEqual(self.imported(self.write("g.txt", text.encode("utf-16"))), expected)

    def test_nan_in_an_integer_attribute_is_null(self):
        text = (
            '<graphml><key id="n" attr.type="long"/><graph><node id="1"><data key="n">NaN</data></node>'
            '<node id="2"><data key="n">3</data></node></graph></graphml>'
        )
        self.assertEqual(self.imported(self.write("g.graphml", text)), {"Node": [{"id": 1}, {"id": 2, "n": 3}]})

    def test_a_matrix_has_the_nodes_that_it_states(self):
        head = "%%MatrixMarket matrix coordinate pattern general\n"
        found = self.imported(self.write("m.mtx", head + "4 4 1\n3 2\n"))
        self.assertCountEqual([node["id"] for node in found["Node"]], [1, 2, 3, 4])
        found = self.imported(self.write("m.mtx", head + "2 3 1\n1 1\n"), skip_lines=2, endpoints=["m=Row,Column"])
        self.assertEqual({name: len(rows) for name, rows in found.items()}, {"Row": 2, "Column": 3, "m": 1})
        self.assertEqual(len(self.imported(self.write("m.mtx", head + f"{10**12} {10**12} 1\n3 2\n"))["Node"]), 2)

    def test_bad_files_name_line_and_cause(self):
        for name, text, cause in [
            ("x.gml", "graph [\nnode [ id 1", "truncated"),
            ("x.gml", 'graph [\nnode [ id "1 ] ]', "never closed"),
            ("x.gml", "graph [\nnode [ id 1 id 2 ] ]", "exactly one id"),
            ("x.gml", "graph [\nedge [ source 1 ] ]", "exactly one target"),
            ("x.gml", "graph [\nnode [ id 1 " + "a [ " * 9999 + "] " * 10001, "10 deep"),
            ("x.gml", "graph [ ]\nnode [ id 1 ]", "inside graph"),
            ("x.net", "%\n*Vertices 4000000000", "may declare"),
            ("x.net", "*Vertices 2\n3 c", "a vertex from 1 to 2"),
            ("x.net", "*Vertices 2\n1 New York", "no value"),
            ("x.net", "*Vertices 2\n*Matrix", "0 of 4 numbers"),
            ("x.net", "*Vertices 2\n*Vertices 2", "second network"),
            ("x.gexf", '<gexf><graph>\n<node id="1"/></graph></gexf>', "unexpected <node>"),
            ("x.gexf", '\n<!DOCTYPE gexf [<!ENTITY a "b">]><gexf/>', "DOCTYPE"),
            ("x.graphml", '<!DOCTYPE graphml SYSTEM "g.dtd"><graphml><graph>\n<node id="caf&eacute;"/>', "&eacute;"),
            ("x.json", '{"graph":{"nodes":{"a":{}},\n"hyperedges":[{"nodes":["a"]}]}}', "hyperedges"),
            ("x.json", '{"nodes":[{"id":1}],\n"links":{"e":{"source":1,"target":1}}}', "array of edges"),
            ("x.json", '{"nodes":{"a":{}},"edges":[\n{"source":"a"}]}', "a source and a target"),
            (
                "x.json",
                '{"directed":false,"nodes":[{"id":1},{"id":2}],\n"adjacency":[[],[{"id":1}]]}',
                "only one endpoint",
            ),
        ]:
            with self.subTest(cause):
                self.assertRegex(str(self.failure(name, text)), f"{name}:2:.*{cause}")

    def test_other_formats_are_refused_by_name(self):
        self.init({"nodes": {"N": {"properties": {"a": "string?"}}}})
        for table, log in (
            ("delta", "_delta_log/0.json"),
            ("iceberg", "metadata/1.metadata.json"),
            ("hudi", ".hoodie/hoodie.properties"),
        ):
            for name in log, "data/p=1/a.parquet":
                os.makedirs(os.path.dirname(self.path(f"{table}/{name}")))
                self.write(f"{table}/{name}", "{}")
        for name, content, title in [
            ("delta", None, "Delta"),
            ("delta/data/p=1/a.parquet", None, "Delta"),
            ("iceberg/data", None, "Iceberg"),
            ("hudi/*/*/*.parquet", None, "Hudi"),
            ("a", "@prefix a: <a:> .\n", "RDF"),
            ("a.jsonld", "{}", "RDF"),
            ("a.xlsx", b"PK\3\4", "workbook"),
            ("a.xls", b"\xd0\xcf\x11\xe0", "workbook"),
            ("a.adjlist.gz", gzip.compress(b"a b c\n"), "adjacency list"),
            ("a.txt", "#x.py\n# GMT Mon\n# \na b\n", "adjacency list"),
            ("a.dot", '/* x */\nstrict digraph "a b" {\n', "DOT"),
            ("a.gdf", "nodedef>name VARCHAR\n", "GDF"),
            ("a.gr", "c roads\np sp 3 1\na 1 2 803\n", "DIMACS"),
        ]:
            with self.subTest(name):
                self.assertIn(title, str(self.failure(name, content)))
                self.assertIn(title, self.refused(7, "load", "G", "N=" + name).err)
        self.assertIn("RDF", str(self.failure("a.owl", '<?xml version="1.0"?><rdf:RDF/>')))
        self.assertIn("RDF", str(self.failure("a.json", '{"@context":{},"@graph":[{"@id":"a"}]}')))
        self.assertIn(
            "Pajek needs `import`", self.refused(2, "load", "G", "N=" + self.write("a.net", "*Vertices 1\n")).err
        )
        self.assertEqual(self.imported(self.write("t.xls", "id\tn\n1\t2\n")), {"t_xls": [{"id": 1, "n": 2}]})
        self.assertEqual(self.imported(self.write("t.adj", "id\n1\n"), format="csv"), {"t_adj": [{"id": 1}]})

        command = self.failure("a.gr").hint.partition(": ")[2].replace("FILE", "a.gr")
        subprocess.run(command, shell=True, check=True, cwd=self.folder)
        self.assertEqual(
            self.imported("graph.net"),
            {"Node": [{"id": 1}, {"id": 2}, {"id": 3}], "Edge": [{"from": 1, "to": 2, "weight": 803}]},
        )

    def test_the_hint_for_a_workbook_keeps_its_values(self):
        write_workbook(self.path("a.xlsx"), people=[["id", "zip", "name", "n"], [1, "02134", "NA", 4006381333931],
                                                    [2, "10", 'Å, "x"', 7]], knows=[["from", "to"], [1, 2]])
        command = self.failure("a.xlsx").hint.partition("run: python3")[2].replace("FILE", "a.xlsx")
        subprocess.run(shlex.quote(sys.executable) + command, shell=True, check=True, cwd=self.folder)
        self.assertEqual(
            self.imported("people.csv", "knows.csv"),
            {
                "people": [
                    {"id": 1, "zip": "02134", "name": "NA", "n": 4006381333931},
                    {"id": 2, "zip": "10", "name": 'Å, "x"', "n": 7},
                ],
                "knows": [{"from": 1, "to": 2}],
            },
        )


if __name__ == "__main__":
    main()
