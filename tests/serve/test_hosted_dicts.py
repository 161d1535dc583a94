"""Loads of dicts through a host, whose temporary file has another name in each attempt."""

import datetime

import support.package  # noqa: F401
from support.program import main

from gateway import ApiTest

import sluice


class Dicts(ApiTest):
    def test_they_are_retried_and_not_remembered(self) -> None:
        schema = {"nodes": {"T": {"key": "id", "properties": {"id": "int64", "day": "date?", "_extra": "json?"}}}}
        sluice.Graph.create(self.path("G"), schema).close()
        self.configure_api("G")
        self.serve()
        graphs = [self.enterContext(sluice.connect(self.url(), token="G-admin")),
                  self.enterContext(sluice.connect("G", socket=self.socket_path))]
        for key in range(10):  # more names than a type remembers
            data = {"T": [{"id": key, "day": datetime.date(2026, 1, 1)}]}
            graph, evolve = graphs[key % 2], key < 4
            repeated = [graph.load(data, operation=f"load {key}", evolve=evolve).repeated for _ in range(2)]
            self.assertEqual(repeated, [False, True])
        keys = self.write("keys.csv", "id\n" + "".join(f"{key}\n" for key in range(10)))
        self.assertEqual(graphs[0].load({"T": self.path(keys)}, mode="sync").updated, 0)

    def test_a_client_need_not_mark_their_file(self) -> None:
        """The package of 0.6.0 sends only the file."""
        properties = {"id": "int64", "vec": "vector<1>?", "vec_source": "string?"}
        sluice.Graph.create(self.path("G"), {"nodes": {"T": {"key": "id", "properties": properties}}}).close()
        self.configure_api("G")
        self.serve()
        graph = self.enterContext(sluice.connect(self.url(), token="G-admin"))
        for name, text in (("dicts-k3x_9abc.jsonl", '{"id": 1, "vec": [1.5], "vec_source": "a"}\n'),
                           ("dicts-0qw8rt7z.jsonl", '{"id": 1}\n')):
            graph.load({"T": self.path(self.write(name, text))}, mode="sync")
            self.assertEqual(graph.query("MATCH (n:T) RETURN n.vec").all(), [([1.5],)])


if __name__ == "__main__":
    main()
