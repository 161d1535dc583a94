"""exchange.py GRAPH TURN: checks the work of the earlier turns, and adds to it.

scripts/test-windows runs turn 0 on Linux, turn 1 on Windows and turn 2 on Linux, each on a copy of the last graph.
"""

import sys

import pyarrow

import sluice

ROWS = 5000  # enough for index files
SCHEMA = {
    "nodes": {
        "Doc": {
            "key": "id",
            "properties": {"id": "int64", "title": "string", "weight": "float64", "place": "vector<2>"},
            "indexes": {
                "words": {"kind": "text", "on": ["title"], "language": "english"},
                "near": {"kind": "vector", "on": "place", "metric": "l2"},
            },
        }
    },
    "edges": {"CITES": {"from": "Doc", "to": "Doc"}},
}


def check(graph: sluice.Graph, turns: int) -> None:
    assert graph.verify()["problems"] == []
    assert graph.index()["index_files"] == 0, "the other system's index files were not used"
    head = next(branch for branch in graph.status()["branches"] if branch["branch"] == "main")
    assert [index["built"] > 0 for index in head["types"][0]["indexes"]] == [turns > 0] * 2
    assert (graph.count("Doc"), graph.count("CITES")) == (turns * (ROWS - 1), turns)
    for turn in range(turns):
        key = turn * ROWS + 7
        assert graph.search("Doc", f'"\u00e4rger wing {key}"')["id"].to_pylist() == [key]
        assert graph.search("Doc", vector=[key, 1], limit=1, exact=True)["id"].to_pylist() == [key]
        assert graph.query("MATCH (:Doc {id: $key})-->(d) RETURN d.weight", {"key": key}).all()[0][0] == (key + 1) / 3
        assert graph.count("Doc", at=f"turn-{turn}") == (turn + 1) * (ROWS - 1)


def main(path: str, turn: int) -> None:
    with sluice.Graph.open(path) if turn else sluice.Graph.create(path, SCHEMA) as graph:
        check(graph, turn)
        keys, branch = range(turn * ROWS, (turn + 1) * ROWS), f"Turn-{turn}"
        graph.load(
            {
                "Doc": pyarrow.table(
                    {
                        "id": keys,
                        "title": [f"\u00c4RGER wings {key}" for key in keys],
                        "weight": [key / 3 for key in keys],
                        "place": [[key, 1.0] for key in keys],
                    }
                )
            }
        )
        graph.optimize(compress=turn == 1)
        graph.create_branch(branch)
        graph.mutate(
            [
                {"op": "delete", "node": "Doc", "key": keys[0]},
                {"op": "insert", "edge": "CITES", "from": keys[7], "to": keys[8]},
            ],
            branch=branch,
        )
        graph.merge(branch)
        graph.create_checkpoint(f"turn-{turn}")
        graph.index()
        graph.gc(keep=1)
        check(graph, turn + 1)


main(sys.argv[1], int(sys.argv[2]))
