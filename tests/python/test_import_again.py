"""import into a graph that has the types already, and values that a first guess of their type does not hold."""

import json
from decimal import Decimal
from typing import Any

import pyarrow as pa
import pyarrow.parquet as pq
from support.program import ProgramTest, main

import support.package  # noqa: F401

import sluice  # noqa: E402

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
