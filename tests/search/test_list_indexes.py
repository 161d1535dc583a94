#!/usr/bin/env python3
"""A vector index that a type declares on a list works like one on a vector."""

import json

from support.program import ProgramTest, main


def node(vector, **more):
    return {"key": "id", "properties": {"id": "string", "v": vector}, **more}


def near(dimensions):
    return {"near": {"kind": "vector", "on": "v", "metric": "l2", "dimensions": dimensions}}


class ListIndexes(ProgramTest):
    def test_a_search_takes_its_metric_and_hides_only_its_column(self):
        self.init({"nodes": {"A": node("list<float64>", indexes=near(2)), "B": node("list<string>")}})
        self.done("query", "G", "CREATE (:A {id: 'far', v: [9.0, 0.0]}), (:A {id: 'close', v: [1.0, 0.25]})")
        self.done("query", "G", "CREATE (:B {id: 'word', v: ['shown']})")
        for choice in (), ("--using", "near"), ("--on", "v"):
            lines = self.done("search", "G", "A", "--vector", "[1,0]", *choice).out.splitlines()
            self.assertEqual([line.split()[:-1] for line in lines], [["id"], ["close"], ["far"]])
        self.assertIn("shown", self.done("search", "G", "B", "--text", "word", "--on", "id").out)

    def test_other_dimensions_than_a_vector_has_are_refused(self):
        self.write("s.json", json.dumps({"nodes": {"A": node("vector<3>", indexes=near(4))}}))
        self.assertIn("has 3 dimensions, not 4", self.run_program("init", "G", "--schema", "s.json").err)


if __name__ == "__main__":
    main()
