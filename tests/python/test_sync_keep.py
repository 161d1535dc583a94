"""A sync keeps embeddings and the properties that it is told to keep, and names those that it empties."""

from typing import Any

from support.program import main

import support.package  # noqa: F401
import pyarrow
import sluice
from test_evolve import Case

COLUMNS = {"id": "int64", "body": "string", "v": "vector<2>?", "v_source": "string?", "rank": "int64?", "no": "bool?"}

RECORDS = '{"id": 1, "body": "x"}\n{"id": 2, "body": "xx"}\n'  # no header says that they lack a property on purpose


class Keep(Case):
    def documents(self, name: str = "G", keyed: bool = True) -> sluice.Graph:
        graph = self.make({"nodes": {"D": {**({"key": "id"} if keyed else {}), "properties": COLUMNS}}}, name)
        graph.load({"D": [{"id": i, "body": "x" * i, "rank": i} for i in (1, 2)]})
        self.embed(graph)
        return graph

    def record_columns(self, graph: sluice.Graph) -> None:
        """Nothing is remembered of dicts, so the first sync of a file commits although no row differs."""
        before, same = graph.to_arrow("D"), self.csv("id,body\n1,x\n2,xx\n")
        self.assertIsNotNone(graph.load({"D": same}, mode="sync", keep="rank").commit)
        self.assertEqual(graph.to_arrow("D"), before)

    def embed(self, graph: sluice.Graph) -> int:
        return graph.embed("D", "v", source="body", model="m", using=lambda texts: [[len(t), 0] for t in texts])

    def column(self, graph: sluice.Graph, name: str) -> list[Any]:
        return graph.to_arrow("D").sort_by("id")[name].to_pylist()

    def sync(self, graph: sluice.Graph, data: Any, **options: Any) -> list[str]:
        emptied: list[str] = []
        graph.load({"D": data}, mode="sync", emptied=emptied, allow="values-removed", **options)
        return emptied

    def test_only_changed_texts_are_embedded_again(self) -> None:
        for keyed in (True, False):
            graph = self.documents(f"G{keyed}", keyed)
            self.record_columns(graph)
            for same in (
                self.csv("id,body\n1,x\n2,xx\n"),
                self.csv('{"id": 1, "body": "x"}\n{"id": 2, "body": "xx"}\n', "d.jsonl"),
                pyarrow.table({"id": [1, 2], "body": ["x", "xx"]}),
                [{"id": 1, "body": "x"}, {"id": 2, "body": "xx"}],
            ):
                self.assertIsNone(graph.load({"D": same}, mode="sync", keep="rank").commit)
            changed = self.csv("id,body\n1,x\n2,four\n3,new\n")
            emptied = self.sync(graph, changed, keep=["D.rank"], workers=2)
            self.assertEqual(emptied, [] if keyed else ["D.v", "D.v_source", "D.rank"])
            self.assertEqual(self.column(graph, "rank"), [1, 2 if keyed else None, None])
            self.assertEqual((self.embed(graph), self.column(graph, "v")), (2, [[1, 0], [4, 0], [3, 0]]))

    def test_emptied_properties_are_named(self) -> None:
        rows = self.csv(RECORDS, "d.jsonl")
        for keyed in (True, False):
            graph = self.documents(f"G{keyed}", keyed)
            for verb in ("load", "import"):
                said = self.run_program(verb, f"G{keyed}", "D=" + rows, "--mode", "sync", "--dry-run").err
                self.assertIn("lacks D.rank, so the sync would remove", said)
            with self.assertLogs("sluice.sync") as logged:
                graph.load({"D": rows}, mode="sync", dry_run=True, allow="values-removed")
            self.assertIn("D.rank", logged.output[0])
            self.assertEqual(self.sync(graph, rows), ["D.rank"] if keyed else ["D.v", "D.v_source", "D.rank"])
            self.assertEqual((self.sync(graph, rows), self.column(graph, "rank")), ([], [None, None]))

    def test_without_a_key_only_a_replaced_row_is_a_loss(self) -> None:
        graph = self.documents(keyed=False)
        mixed = self.csv('{"id": 1, "body": "x"}\n{"id": 2, "body": "xx", "rank": 2}\n', "d.jsonl")
        self.assertIn("D.rank", self.sync(graph, mixed, keep="rank", dry_run=True))
        self.assertEqual(self.sync(graph, self.csv("id,body\n1,x\n"), keep="rank"), [])

    def test_an_import_tells_an_absent_member_from_a_null(self) -> None:
        one = '{"id": 1, "body": "x"}'
        two = '{"id": 2, "body": "xx", "rank": null, "v": [7, 7], "v_source": "s", "no": true}'
        for name, text in (("a.json", f"[{one}, {two}]"), ("b.jsonl", f'{{"data": {one}}}\n{{"data": {two}}}\n')):
            graph, rows = self.documents(name[0]), {"D": self.csv(text, name)}
            self.assertEqual(sluice.import_graph(graph, rows, mode="sync", dry_run=True)["updated"], 2)
            for repeated in (False, True):
                done = sluice.import_graph(graph, rows, mode="sync", keep="rank", operation="night")
                self.assertEqual((done["updated"], done["repeated"]), (1, repeated))
            self.assertEqual((self.column(graph, "rank"), self.column(graph, "v")), ([1, None], [[1, 0], [7, 7]]))

    def test_a_value_of_the_input_wins(self) -> None:
        graph = self.documents()
        rows = self.csv('{"id": 1, "body": "x", "rank": null, "v": null}\n{"id": 2, "body": "xx"}\n', "d.jsonl")
        self.assertEqual(self.sync(graph, rows, keep="rank"), ["D.v_source"])
        self.assertEqual((self.column(graph, "rank"), self.embed(graph)), ([None, 2], 1))

    def test_a_value_of_another_type_is_kept_in_an_open_graph(self) -> None:
        properties = {"id": "int64", "rank": "int64?", "other": "int64?"}
        type = {"key": "id", "properties": properties, "inferred": ["rank", "other"]}
        graph = self.make({"open": True, "nodes": {"D": type}})
        graph.query("CREATE (:D {id: 1, rank: 1, other: 1})")
        graph.query("CREATE (:D {id: 2, rank: 'high', other: 'x'})")
        self.assertEqual(self.sync(graph, [{"id": 2}], keep="rank"), ["D.other"])
        said = self.run_program("query", "G", "MATCH (d:D) RETURN d.rank, d.other", "--format", "csv").out
        self.assertEqual(said.splitlines()[1:], ["high,"])

    def test_nodes_from_endpoints_keep_their_values(self) -> None:
        nodes = {"D": {"key": "id", "properties": {"id": "int64", "rank": "int64?"}}}
        graph = self.make({"nodes": nodes, "edges": {"K": {"from": "D", "to": "D"}}})
        graph.load({"D": [{"id": 1, "rank": 5}]})
        sluice.import_graph(graph, {"K": self.csv("from,to\n1,2\n")}, mode="sync", create_nodes=True, keep="rank")
        self.assertEqual(self.column(graph, "rank"), [5, None])

    def test_mistakes_are_refused(self) -> None:
        graph, rows = self.documents(), self.csv("id,body\n1,y\n")
        self.assertIn("rnak", self.refusal(self.sync, graph, rows, keep="rnak").text)
        self.assertEqual(self.refusal(graph.load, {"D": rows}, mode="overwrite", keep="rank").code, "USAGE")
        self.sync(graph, rows, operation="x")
        self.assertEqual(self.refusal(self.sync, graph, rows, operation="x", keep="rank").code, "IDEMPOTENCY_CONFLICT")

    def test_on_a_host(self) -> None:
        self.record_columns(self.documents())
        self.configure_api("G")
        self.serve()
        rows = self.csv(RECORDS, "d.jsonl")
        for graph in (sluice.connect(self.url(), token="G-admin"), sluice.connect("G", socket=self.socket_path)):
            with graph:
                self.assertIsNone(graph.load({"D": rows}, mode="sync", keep=["rank", "no"]).commit)
                self.assertEqual(self.sync(graph, rows, dry_run=True), ["D.rank"])
        with sluice.connect(self.url(), token="G-admin") as graph:
            self.assertIsNone(sluice.import_graph(graph, {"D": rows}, mode="sync", keep="rank")["commit"])


if __name__ == "__main__":
    main()
