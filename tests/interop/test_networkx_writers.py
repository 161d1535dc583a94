#!/usr/bin/env python3
"""NetworkX writes seeded random graphs in each of its formats. After import, every value and direction is equal."""

import ast
import json
import math
import os
import random
from functools import partial
from pathlib import Path
from unittest import mock

import support.package  # noqa: F401

# isort: split
import networkx as nx
import sluice
from support.program import ProgramTest, main

SEEDS = range(40) if os.environ.get("SLUICE_LONG") else (2, 9)
KINDS = nx.DiGraph, nx.Graph, nx.MultiDiGraph, nx.MultiGraph
WORDS = ["é", "東京", "😀", "a b", "R&D <x>", "it's", 'the "b" c', "x,y;z", "C:\\new", "box", "[x", "50%", "NA", "007"]
VALUES = {
    "weight": lambda r: r.choice([1, 1.0, 0, -2.5, r.random() * 10 ** r.randint(-12, 12)]),
    "house": lambda r: r.choice(WORDS),
    "text": lambda r: r.choice([*WORDS, "", " x ", "a\nb", "&amp;", '"', "null", "12"]),
    "count": lambda r: r.randint(-(2**31), 2**31 - 1),
    "ratio": lambda r: r.choice([r.randint(0, 9), r.random(), 1e300, math.inf, -math.inf]),
    "flag": lambda r: r.random() < 0.5,
    "large": lambda r: r.randint(-(2**63), 2**63 - 1),
    "tags": lambda r: r.sample(WORDS, r.randint(0, 3)),
    "nested": lambda r: {"a": r.randint(0, 9), "b": {"c": r.choice(WORDS)}},
}
SCALARS = [name for name in VALUES if name not in ("tags", "nested")]


def as_json(shape, **options):
    return lambda graph, path: Path(path).write_text(json.dumps(shape(graph, **options)), encoding="utf-8")


def write_gexf(graph, path, **options):
    """NetworkX refuses an attribute that mixes integers and floats."""
    for *_, data in [*graph.nodes(data=True), *graph.edges(data=True)]:
        data.update({name: float(data[name]) for name in ("weight", "ratio") if name in data})
    nx.write_gexf(graph, path, **options)


def random_graph(seed, of_nodes, of_edges, *, words=WORDS, share=0.7, tree=False):
    r = random.Random(seed)
    graph = nx.DiGraph() if tree else KINDS[seed % 4]()
    ids = [f"n{i}{r.choice(words)}" if words and seed % 3 else i for i in r.sample(range(100), 20)]

    def values(names):
        return {name: VALUES[name](r) for name in names if r.random() < share}

    graph.add_nodes_from((node, values(of_nodes)) for node in ids)
    pairs = (
        [(r.choice(ids[:i]), ids[i]) for i in range(1, 20)] if tree else [r.choices(ids[:12], k=2) for _ in range(40)]
    )
    graph.add_edges_from((a, b, values(of_edges)) for a, b in pairs)
    return graph


def rows_of(table):
    nested = [field.name for field in table.schema if "json" in str(field.type)]
    return [{**row, **{name: json.loads(row[name] or "null") for name in nested}} for row in table.to_pylist()]


class Writers(ProgramTest):
    def check(self, graph, path, key="id", weight=None, **flags):
        """`key` holds NetworkX's node, and `weight` is the format's default."""
        sluice.import_graph(path + ".graph", path, workers=0, **flags)
        with sluice.Graph.open(path + ".graph") as stored:
            tables = [rows_of(stored.to_arrow(name)) for name in stored.describe()]
        nodes, edges = sorted(tables, key=lambda rows: "from" in rows[0])
        names = {row["id"]: str(row[key]) for row in nodes}
        ends = list if graph.is_directed() else sorted

        def values(row):
            return {name: row[name] for name in VALUES if row.get(name) is not None}

        self.assertCountEqual(
            [(str(row[key]), values(row)) for row in nodes], [(str(n), data) for n, data in graph.nodes(data=True)]
        )
        self.assertCountEqual(
            [
                (
                    ends([names[e["from"]], names[e["to"]]]),
                    values(ast.literal_eval(e["literal"]) if "literal" in e else e),
                )
                for e in edges
            ],
            [(ends([str(a), str(b)]), values({"weight": weight, **data})) for a, b, data in graph.edges(data=True)],
        )

    def test_documents(self):
        in_gml = [name for name in VALUES if name != "large"]  # it would be written as a string
        for name, write, of_nodes, of_edges, options in [
            ("graphml", nx.write_graphml_xml, SCALARS, SCALARS, {}),
            (
                "named.graphml",
                partial(nx.write_graphml_xml, named_key_ids=True, infer_numeric_types=True),
                SCALARS,
                SCALARS,
                {},
            ),
            ("gexf", write_gexf, SCALARS, SCALARS, {"weight": 1}),
            ("1.gexf", partial(write_gexf, version="1.1draft"), SCALARS, SCALARS, {"weight": 1}),
            ("gml", nx.write_gml, in_gml, in_gml, {"key": "label"}),
            ("net", nx.write_pajek, ["house"], ["house", "weight"], {"key": "label", "weight": 1}),
            ("edges.json", as_json(nx.node_link_data, edges="edges"), VALUES, VALUES, {}),
            ("links.json", as_json(nx.node_link_data, edges="links"), VALUES, VALUES, {}),
            ("adjacency.json", as_json(nx.adjacency_data), VALUES, VALUES, {}),
            ("cytoscape.json", as_json(nx.cytoscape_data), VALUES, VALUES, {}),
        ]:
            for seed in SEEDS:
                with self.subTest(name, seed=seed):
                    graph, path = random_graph(seed, of_nodes, of_edges), self.path(f"{seed}.{name}")
                    write(graph, path)
                    self.check(graph, path, **options)

    def test_trees(self):
        for seed in SEEDS:
            with self.subTest(seed=seed):
                graph, path = random_graph(seed, VALUES, [], tree=True), self.path(f"{seed}.json")
                as_json(nx.tree_data, root=next(iter(graph)))(graph, path)
                self.check(graph, path)

    def test_edge_lists(self):
        for name, write, of_edges, share, flags in [
            ("plain", partial(nx.write_edgelist, data=False), [], 1, {"columns": "from,to"}),
            ("weighted", nx.write_weighted_edgelist, ["weight"], 1, {"columns": "from,to,weight"}),
            (
                "some",
                nx.write_weighted_edgelist,
                ["weight"],
                0.7,
                {"columns": "from,to,weight", "short_rows": True, "delimiter": " "},
            ),
            ("dicts", nx.write_edgelist, ["weight", "house", "flag"], 0.7, {"columns": "from,to,literal"}),
        ]:
            for seed in SEEDS:
                with self.subTest(name, seed=seed):
                    graph, path = (
                        random_graph(seed, [], of_edges, words=WORDS[:3], share=share),
                        self.path(f"{name}{seed}.edgelist"),
                    )
                    graph.remove_nodes_from(list(nx.isolates(graph)))
                    write(graph, path)
                    self.check(graph, path, no_header=True, **flags)

    def test_adjacency_lists_by_the_hint(self):
        for seed, (form, of_edges) in enumerate([("adjlist", []), ("multiline_adjlist", ["weight", "flag"])]):
            graph, path = random_graph(2 + 4 * seed, [], of_edges, words=WORDS[:3]), self.path(form)
            getattr(nx, "write_" + form)(graph, path)
            with self.assertRaisesRegex(sluice.SluiceError, "adjacency list") as caught:
                self.check(graph, path)
            program = caught.exception.hint.split("'")[1].replace("read_adjlist", "read_" + form)
            with mock.patch("sys.argv", ["-c", path]):
                exec(program.replace('"graph.graphml"', repr(path)), {})
            self.check(graph, path)


if __name__ == "__main__":
    main()
