"""Statements and transactions on a graph in an object store."""

import os
from unittest import mock

import support.package  # noqa: F401
from s3.graphs import GraphTest
from support.program import main

import sluice

COUNT = "MATCH (n)-[:KNOWS]->() RETURN count(*) AS n"
CREATE = "CREATE (:Person {name: 'Ann'})-[:KNOWS]->(:Pet)"


class Statements(GraphTest):
    def test_the_command_and_long_lived_handles(self) -> None:
        place = self.graph + "-open"
        self.done("init", place, "--open")
        self.done("query", place, CREATE)
        self.assertEqual(self.done("query", place, COUNT, "--json").lines, [{"n": 1}])
        self.done("optimize", place)
        with mock.patch.dict(os.environ, self.environment, clear=True), sluice.Graph.open(place) as graph:
            self.assertEqual(graph.query(COUNT).single().n, 1)
            with graph.transaction() as tx:
                tx.query(CREATE)
                self.done("query", place, "CREATE (:Other)-[:KNOWS]->(:Other)")
            self.assertEqual(graph.query(COUNT).single().n, 3)
            self.done("query", place, CREATE)
            self.assertEqual(graph.query(COUNT).single().n, 4)
        self.clean(place)


if __name__ == "__main__":
    main()
