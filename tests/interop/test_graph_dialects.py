#!/usr/bin/env python3
"""Defaults of GEXF, GraphML, GML and Pajek, and the dialects of their writers."""

import itertools
import math

import support.package  # noqa: F401

# isort: split
import sluice
from support.program import ProgramTest, main

NAMES = itertools.count()
TWO = '<node id="1"/><node id="2"/>'


def gexf(edges="", nodes=TWO, graph="", attributes=""):
    return (
        f'<gexf><graph {graph}><attributes class="node">{attributes}</attributes>'
        f"<nodes>{nodes}</nodes><edges>{edges}</edges></graph></gexf>"
    )


def edges(*attributes):
    return "".join(f'<edge source="1" target="2" {text}/>' for text in attributes)


def gexf_values(kind, *values):
    node = '<node id="{}"><attvalues><attvalue for="0" value="{}"/></attvalues></node>'
    nodes = "".join(itertools.starmap(node.format, enumerate(values)))
    return gexf(nodes=nodes, attributes=f'<attribute id="0" title="v" type="{kind}"/>')


def graphml_values(kind, *values):
    nodes = "".join(f'<node id="{i}"><data key="v">{value}</data></node>' for i, value in enumerate(values))
    return f'<graphml><key id="v" attr.type="{kind}"/><graph>{nodes}</graph></graphml>'


class Dialects(ProgramTest):
    def read(self, text, name, into=None, **flags):
        """The rows of a type, without their nulls."""
        path = self.path(into or f"G{next(NAMES)}")
        sluice.import_graph(path, self.path(self.write("input", text)), workers=0, allow="part-skipped", **flags)
        with sluice.Graph.open(path) as graph:
            return [{k: v for k, v in row.items() if v is not None} for row in graph.to_arrow(name).to_pylist()]

    def test_a_backslash_of_pajek_is_an_escape_only_if_all_in_the_file_are(self):
        for written, expected in [
            ([r'"a \"b\" c"', r'"C:\\new\\"', r'"\""'], ['a "b" c', "C:\\new\\", '"']),
            ([r'"\\host\share"', r'"a\\b"'], [r"\\host\share", r"a\\b"]),
            ([r'"dir\"', r'"a\\b"'], ["dir\\", r"a\\b"]),
            ([r'"dir\" l "x"'], ["dir\\"]),
            ([r"a\\b"], [r"a\\b"]),
        ]:
            with self.subTest(written):
                text = f"*Vertices {len(written)}\n" + "\n".join(f"{i} {each}" for i, each in enumerate(written, 1))
                self.assertEqual([row["label"] for row in self.read(text, "Node")], expected)

    def test_defaults_and_spellings(self):
        mixed = '<graphml><graph edgedefault="undirected">' + TWO + edges("", 'directed="1"') + "</graph></graphml>"
        lists = 'graph [ node [ id 1 v "[]" ] node [ id 2 v 1 v 2 ] ]'
        for text, column, expected in [
            (gexf(edges("", 'weight="3"', 'weight=""')), "Edge.weight", [1, 3, 1]),
            (gexf(edges("")), "Edge.weight", [None]),
            (gexf(edges("", 'type="directed"')), "Edge.type", ["undirected", "directed"]),
            (gexf(edges("", 'type="road"', 'type="1"')), "Edge.type", [None, "road", "1"]),
            (gexf(edges("") + '<edge source="2" target="2"/>', graph='defaultedgetype="mutual"'), "Edge.to", [2, 1, 2]),
            (gexf(edges('type="mutual" weight="2"', "")), "Edge.weight", [2, 2, 1]),
            (gexf_values("long", 1, 2.5, "null", "-INF"), "Node.v", [1, 2.5, None, -math.inf]),
            (gexf_values("long", 1, "NA", " x"), "Node.v", ["1", "NA", " x"]),
            (gexf_values("long", 2**53 + 1, 0.5), "Node.v", [str(2**53 + 1), "0.5"]),
            (gexf_values("long", 2**53 + 1, "1.0E7"), "Node.v", [2**53 + 1, 10**7]),
            (gexf_values("boolean", "true", 5), "Node.v", ["true", "5"]),
            (
                gexf_values("liststring", r"['x, y\'', z, null]", "&lt;empty>", "['a' 'b']"),
                "Node.v",
                [["x, y'", "z", None], [], ["a", "b"]],
            ),
            (graphml_values("boolean", "tRUE", " No "), "Node.v", [True, False]),
            (graphml_values("long", 1, 2**70), "Node.v", ["1", str(2**70)]),
            (graphml_values("float", (-0.1).hex(), "0x1p+3", "None"), "Node.v", [-0.1, 8, None]),
            (mixed, "Edge.directed", [False, True]),
            (lists, "Node.v", [[], [1, 2]]),
            ('graph [ node [ id 1 v "[]" w 1 w 2 ] ]', "Node.v", ["[]"]),
            (
                r'graph [ node [ v "a \"b\"" ] node [ v "C:\" w " " ] node [ v "5\" x" ] ]',
                "Node.v",
                ['a "b"', "C:\\", '5" x'],
            ),
            ("# Infomap\n*Links\n0 7\n7 2 0.5", "Node.id", [0, 7, 2]),
            ("*Bipartite 2\n1 2", "Node.mode", [1, 2]),
            ("*Vertices 3\n1 a  0  0  0 ic Red\n2 b  0  0  0\n3 c 0 0 0", "Node.ic", ["Red", "Red", None]),
            ("*Vertices 2\n1 a  0  0  0 ic 1  0\t.5 bc 0 0 1\n2 b  0  0  0", "Node.ic", ["1 0 .5"] * 2),
            ("*Vertices 1\n1 a 0 0 ic 1 0 0 circle", "Node.shape", ["circle"]),
            ("*Vertices 2\n*Arcs\n1 2 3 c 0 1 0 w 2\n2 1 c Red", "Edge.c", ["0 1 0", "Red"]),
            ("*Vertices 2\n1 a  0  0  0 box\n2 b  0  0  0", "Node.shape", ["box", "box"]),
            (
                mixed.replace(edges('directed="1"'), "</graph><graph>" + edges("")),
                "Edge.directed",
                [False, True],
            ),
            ("graph [ node [ ] node [ id 0 ] node [ ] ]", "Node.id", [-1, 0, -2]),
            ("*Vertices 2\n*Arcs 4\n1 2\n1 2 inf\n1 2 NA\n1 2 weight 3\n\x1a", "Edge.weight", [1, math.inf, None, 3]),
            (
                '*Vertices 2\n*Arcs:1 "a"\n*Arcs : 2 b\n*Arcs 3\n1 2\n1: 1 2\n3: 1 2\n*Arcs :2\n1 2',
                "Edge.relation",
                [None, "a", "3", "b"],
            ),
            (
                '*Vertices 2\n*Edges\n1 2 1 "a b" c Red\n1 2 house\n1 2 1 man x % y',
                "Edge.label",
                ["a b", "house", None],
            ),
            ("A title, or two\n*Description x\n*Vertices 3\n*Arcslist\n-1 -2 3", "Edge.to", [2, 3]),
            ('*Date "1/2"\n*Author\nAnn\n*Vertices 2\n*Source x\n% y\n*Arcs\n1 2\n*End', "Edge.to", [2]),
            ("*Partition p\n*Vertices 2\n7\n7\n*Vertices 2\n*Links\n1 2", "Edge.to", [2]),
            ("*Vertices 2\n0 a\n7 b\n*Edges\n7 0", "Edge.to", [0]),
            ("*Vertices\n0 a 0.5\n1 b 2", "Node.weight", [0.5, 2]),
            ("*Vertices 3\n*Bipartite 3\n1 3", "Node.mode", [1, 1, 2]),
            ('id,text\n1,"\n*Vertices 2\n"\n', "input.text", ["\n*Vertices 2\n"]),
        ]:
            with self.subTest(text):
                name, member = column.split(".")
                self.assertCountEqual([row.get(member) for row in self.read(text, name)], expected)

    def test_pajek_vertices(self):
        lines = {
            'a 1 2 "circle"': {"shape": "circle"},
            '"a" ic red 1 2 circle': {"shape": "circle", "ic": "red"},
            'a 1 2 box ic "1 0 0.5" [1-3]': {"shape": "box", "ic": "1 0 0.5", "time": "[1-3]"},
            '"the "b" c" 1 2': {"label": 'the "b" c'},
            "[a 1 2 ellipse label b x 3 house y": {
                "label": "[a",
                "shape": "ellipse",
                "node_label": "b",
                "node_x": 3,
                "house": "y",
            },
            "a 1 2": {},
        }
        text = "*Vertices 6\n" + "".join(f"{i} {line}\n" for i, line in enumerate(lines, 1))
        expected = [{"id": i, "label": "a", "x": 1, "y": 2, **more} for i, more in enumerate(lines.values(), 1)]
        self.assertCountEqual(self.read(text, "Node"), expected)

    def test_errors_name_the_word(self):
        for text, word in [
            ("*Vertices 2\n*Events\nTI 1", "*Events"),
            ("*Arc\n2 1\n*Vertices 2", "*Arc"),
            ("*Vertices 2\n*Arcs\n1 ann", '"ann"'),
            ("*Vertices 2\n*Arcs\n1 2 0,5", '"0,5"'),
            ("*Vertices 2\n*Arcs\n1 2 1 is married to", '"to"'),
            ("*Vertices 2\n1 New York 0.1 0.2 0.5", "number 0.2"),
            ("*Vertices\n0 a\n*Matrix\n1", "*Matrix needs"),
            (gexf(edges('weight="1,5"')), "weight has a comma"),
            (gexf_values("double", "1,5"), 'the value "1,5"'),
            (b"*Vertices 2\n1 a\0", "zero byte"),
            ("*Vertices 1\n1 a ic 1 0", '"ic" has several'),
            ("*Vertices 1\n1 a ic 1 0 0 0.5", '"ic" has several'),
            ("graph [ node [ id 1 2nd 3 ] ]", "2nd"),
            (gexf(nodes='<node id="1" end="2020-01-01T12:00:00"/>', graph='timezone="Asia/Edo"'), "Asia/Edo"),
            ('<?xml version="1.0" encoding="runes"?><gexf/>', '"runes"'),
            ("*Intra\n1 1 2 3", "*Intra"),
        ]:
            with self.subTest(text):
                with self.assertRaises(sluice.SluiceError) as caught:
                    self.read(text, "Node")
                self.assertIn(word, str(caught.exception))

    def test_xml_states_its_encoding_zone_and_weight(self):
        for name, word in ("windows-1252", "€"), ("Shift_JIS", "東京"):
            text = f'<?xml version="1.0" encoding="{name}"?>' + gexf_values("string", word)
            self.assertEqual(self.read(text.encode(name), "Node"), [{"id": 0, "v": word}])
        node = '<node id="1" start="2020-01-01T12:00:00" end="2020-07-01T12:00:00" timestamp="2020-07-01T12:00:00Z"/>'
        for zone, hours in ("Europe/Rome", [11, 10, 12]), ("GMT-02:00", [14, 14, 12]):
            (row,) = self.read(gexf(nodes=node, graph=f'timezone="{zone}"'), "Node")
            self.assertEqual([row[name].hour for name in ("start", "end", "timestamp")], hours)
        text = gexf(
            edges("", 'weight="2"'), attributes='<attribute id="weight" title="W"><default>5</default></attribute>'
        )
        self.assertCountEqual([e.get("weight") for e in self.read(text.replace('"node"', '"edge"'), "Edge")], [None, 2])

    def test_the_encoding_hint_keeps_the_text(self):
        line = '2 "€"'.encode("cp1252")
        with self.assertRaises(sluice.SluiceError) as caught:
            self.read(b"*Vertices 2\n" + line, "Node")
        found = self.read(b"*Vertices 2\n" + line, "Node", encoding=caught.exception.hint.split()[-1])
        self.assertIn({"id": 2, "label": "€"}, found)
        with self.assertRaises(sluice.SluiceError) as caught:
            self.read("*Vertices 2\n1 é\n".encode() + line, "Node")
        self.assertNotIn("--encoding", caught.exception.hint)

    def test_a_sync_fills_the_properties_that_the_graph_requires(self):
        self.read(gexf(edges('weight="3"')), "Edge", "A")
        self.assertEqual(self.read(gexf(edges("")), "Edge", "A", mode="sync"), [{"from": 1, "to": 2, "weight": 1}])
        text = gexf('<edge source="1" target="2"><attvalues><attvalue for="weight" value="2"/></attvalues></edge>')
        self.assertEqual(self.read(text, "Edge", "C"), self.read(text, "Edge", "C", mode="sync"))
        before = self.read("*Vertices 2\n*Arcs :1\n1 2", "Edge", "B")
        self.assertEqual(self.read("*Vertices 2\n*Arcs 1\n1 2", "Edge", "B", mode="sync"), before)


if __name__ == "__main__":
    main()
