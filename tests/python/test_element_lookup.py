#!/usr/bin/env python3
"""A node that a statement has changed is found by its element id each time that it is looked up."""

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice


class ElementLookup(ProgramTest):
    def test_a_changed_node_without_a_key_is_found_again(self):
        with sluice.Graph.create(self.path("G"), {"nodes": {"N": {"properties": {"a": "int64?"}}}}) as graph:
            graph.query("CREATE (:N {a: 1})")
            found = graph.query(
                "MATCH (n:N) SET n.a = 2 WITH elementId(n) AS id UNWIND [1, 2, 3] AS i "
                "MATCH (m) WHERE elementId(m) = id RETURN m.a AS a"
            )
            self.assertEqual([row["a"] for row in found], [2, 2, 2])


if __name__ == "__main__":
    main()
