"""import into a graph that has the types already, and values that a first guess of their type does not hold."""

import json
from decimal import Decimal
from typing import Any

import pyarrow as pa
import pyarrow.parquet as pq
from support.program import ProgramTest, main

import support.package  # noqa: F401

import sluice  # noqa: E402

UNCHANGED = "0 nodes and 0 edges written, 0 rows deleted"
D3 = json.dumps({"nodes": [{"name": name} for name in ("ash", "elm", "oak")],
                 "links": [{"source": 0, "target": 1}, {"source": 1, "target": 2}]})


class Again(ProgramTest):
    def file(self, name: str, text: str) -> str:
        return self.path(self.write(name, text))

    def imported(self, graph: str, source: Any, **flags: Any) -> str:
        sources = source if isinstance(source, list) else [source]
        return "\n".join(sluice.import_graph(self.path(graph), *sources, workers=0, **flags)["decisions"])

    def refusal(self, graph: str, source: Any, **flags: Any) -> sluice.SluiceError:
        with self.assertRaises(sluice.SluiceError) as raised:
            self.imported(graph, source, **flags)
        return raised.exception

    def columns(self, graph: str, name: str, *columns: str) -> list[tuple[Any, ...]]:
        with sluice.Graph.open(self.path(graph)) as opened:
            table = opened.to_arrow(name).sort_by(columns[0])
        return [tuple(row[column] for column in columns) for row in table.to_pylist()]

    def test_positions_are_found_again(self) -> None:
        source = self.file("d3.json", D3)
        self.imported("g", source)
        for flags in {}, {"on_error": "skip"}, {"create_nodes": True}:
            self.assertIn("3 nodes, 2 edges", self.imported("g", source, mode="overwrite", **flags))
            self.assertEqual(self.columns("g", "Edge", "from", "to"), [("ash", "elm"), ("elm", "oak")])
        hint = self.refusal("g", source).hint
        self.assertIn("sync", hint)
        self.assertNotRegex(hint, "upsert|skip")

    def test_an_open_graph_takes_its_first_file_again(self) -> None:
        rows = "1,5,b,1.5\n2,6,d,2.5\n"
        cases: list[tuple[str, dict[str, Any], str]] = [
            ("id,x,x,f\n", {}, "x_3"),
            ("id,x,id,f\n", {}, "id_3"),
            ("id,x:int,x:string,f\n", {}, "x_3"),
            ("id,a/b,a=b,f\n", {}, "node_a_b"),
            ("id,x,,f\n", {}, "column3"),
            ("id,x,X,f\n", {}, "X"),
            ("id,x,_id,f\n", {}, "node_id"),
            ("A title\nid,x,x,f\n", {"skip_lines": 1}, "x_3"),
            ("", {"no_header": True, "key": ["u=column1"]}, "column3"),
        ]
        for number, (header, flags, third) in enumerate(cases):
            with self.subTest(header):
                graph, source = f"g{number}", self.file("u.csv", header + rows)
                self.imported(graph, source, open=True, **flags)
                self.assertIn(UNCHANGED, self.imported(graph, source, mode="sync", evolve=True))
                self.imported(graph, self.file("u.csv", header + rows.replace("d", "e")), mode="sync", evolve=True)
                self.assertEqual(self.columns(graph, "u", third), [("b",), ("e",)])
        source = self.file("j.jsonl", '{"id": 1, "a/b": 2, "a=b": 3}\n')
        self.imported("j", source, open=True)
        self.assertIn(UNCHANGED, self.imported("j", source, mode="sync", evolve=True))
        self.assertEqual(self.columns("j", "j", "a_b", "node_a_b"), [(2, 3)])

    def test_the_placeholders_of_pandas_are_empty_headings(self) -> None:
        headers = [",name,,v,\n", "Unnamed: 0,name,Unnamed: 2,v,Unnamed: 4\n"]
        for number, (first, second) in enumerate([headers, headers[::-1]] * 2):
            with self.subTest(number):
                graph = f"g{number}"
                self.imported(graph, self.file("x.csv", first + "0,a,p,1,\n1,b,q,2,\n"), open=number > 1)
                source = self.file("x.csv", second + "0,a,p,1,\n1,b,q,2,\n")
                self.assertIn(UNCHANGED, self.imported(graph, source, mode="sync", evolve=True))
                self.assertEqual(self.columns(graph, "x", "column1", "column3"), [(0, "p"), (1, "q")])

    def test_a_property_from_a_placeholder_keeps_its_column(self) -> None:
        self.imported("g", self.file("x.csv", "id,Unnamed_ 1\n1,a\n"))
        self.imported("g", self.file("x.csv", "id,Unnamed: 1\n1,b\n"), mode="sync", evolve=True)
        self.assertEqual(self.columns("g", "x", "id", "Unnamed_ 1"), [(1, "b")])
        self.imported("h", self.file("x.csv", "id,Unnamed: 0\n1,a\n"))  # another position
        self.assertEqual(self.columns("h", "x", "id", "Unnamed_ 0"), [(1, "a")])

    def test_the_check_guards_existing_types(self) -> None:
        nodes = self.file("n.csv", "id,title\nf3,A\n9c,B\n")
        self.imported("g", [nodes, self.file("e.csv", "from,to\nf3,9c\n")])
        for rows, want in ("A,B\n", "not its key in the graph"), ("x,y\n", "there is no n"):
            edges = self.file("e.csv", "from,to\n" + rows)
            for flags in {}, {"on_error": "skip"}, {"create_nodes": True}:
                self.assertIn(want, self.refusal("g", [nodes, edges], mode="overwrite", **flags).text)
        self.assertIn("there is no n", self.refusal("g", edges, mode="overwrite", on_error="skip").text)
        self.assertEqual(self.columns("g", "e", "from", "to"), [("f3", "9c")])
        more = [nodes, self.file("f.csv", "from,to\n9c,f3\n")]
        self.assertNotRegex(self.refusal("g", more).hint, "upsert|overwrite")
        self.assertNotIn("rows are added", self.imported("g", more, on_error="skip", allow="file-empty"))
        self.assertEqual(self.columns("g", "f", "from", "to"), [("9c", "f3")])

    def test_keyless_rows_are_not_added_again(self) -> None:
        source = self.file("e.txt", "1 2\n2 3\n")
        self.assertNotIn("warning", self.imported("g", source))
        self.assertIn("most rows of e are stored already", self.refusal("g", source).text)
        self.assertNotIn("warning", self.imported("g", source, mode="overwrite"))
        self.assertEqual(self.columns("g", "e", "from", "to"), [(1, 2), (2, 3)])

    def test_undeclared_values_are_inferred(self) -> None:
        rows = [{"w": "10.0", "n": "1", "ok": "true", "code": "007", "mixed": "1.10", "gap": ""},
                {"w": "9.0", "n": "-2", "ok": "false", "code": "12", "mixed": " x", "gap": "3"}]
        for name, document, node, value in [
            ("a.gexf", "<gexf><graph><nodes>%s</nodes></graph></gexf>",
             '<node id="%d"><attvalues>%s</attvalues></node>', '<attvalue for="%s" value="%s"/>'),
            ("a.graphml", "<graphml><graph>%s</graph></graphml>",
             '<node id="%d">%s</node>', '<data key="%s">%s</data>'),
        ]:
            nodes = "".join(node % (i, "".join(value % item for item in row.items())) for i, row in enumerate(rows))
            self.imported("g" + name, self.file(name, document % nodes))
            self.assertEqual(repr(self.columns("g" + name, "Node", "id", *rows[0])),
                             repr([(0, 10.0, 1, True, "007", "1.10", None), (1, 9.0, -2, False, "12", " x", 3)]))

    def test_an_outer_member_yields_its_name(self) -> None:
        inner = {"data": {"id": "a", "selected": 1}}
        for graph, node in ("g", {**inner, "selected": True}), ("h", {"selected": True, **inner}):
            edge = {"data": {"source": "a", "target": "a", "selected": 2}, "selected": False}
            source = self.file("c.json", json.dumps({"nodes": [node], "edges": [edge]}))
            for mode in "insert", "overwrite":
                self.imported(graph, source, mode=mode)
                self.assertEqual(self.columns(graph, "Node", "selected", "node_selected"), [(1, True)])
                self.assertEqual(self.columns(graph, "Edge", "selected", "edge_selected"), [(2, False)])

    def test_a_type_holds_all_values(self) -> None:
        last = 10_001  # after the sample
        ids = pa.array(map(Decimal, range(last + 1)), pa.decimal128(38, 0))
        table = pa.table({"id": ids, "big": pa.array([Decimal(1)] * last + [Decimal(-(10**30))], ids.type),
                          "v": pa.array([[1, 2]] * last + [[1, None]], pa.list_(pa.float32(), 2))})
        pq.write_table(table, self.path("T.parquet"))
        self.imported("g", self.path("T.parquet"))
        self.assertEqual(repr(self.columns("g", "T", "id", "big", "v")[-1]),
                         repr((last, Decimal(-(10**30)), [1.0, None])))
        self.imported("h", {"T": pa.table({"id": [1], "v": table["v"][:1]})})
        rest = table.select(["id", "v"])[last:]
        pq.write_table(rest, self.path("T.parquet"))
        for source in rest, self.path("T.parquet"):
            self.assertIn("list<float32>", self.refusal("h", {"T": source}).hint)

    def test_cures_work(self) -> None:
        def nested(kind: pa.DataType) -> pa.DataType:
            return pa.struct([("t", kind)])

        for graph, column, word, cured, want in [
            ("g", pa.array(["a\0b"]), "binary", pa.binary(), b"a\0b"),
            ("h", pa.array([{"t": 1}], nested(pa.timestamp("ns"))), "int64", nested(pa.int64()), '{"t":1}'),
        ]:
            hint = self.refusal(graph, {"T": pa.table({"id": [1], "v": column})}).hint
            self.assertIn(word, hint)
            self.assertNotIn("tr -d", hint)
            self.imported(graph, {"T": pa.table({"id": [1], "v": column.cast(cured)})})
            self.assertEqual(self.columns(graph, "T", "id", "v"), [(1, want)])
        for value in Decimal("Infinity"), [Decimal("-Infinity")], Decimal("NaN"):
            self.assertIn("is not finite", self.refusal("i", {"T": {"id": [1], "v": [value]}}).text)


if __name__ == "__main__":
    main()
