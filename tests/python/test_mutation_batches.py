#!/usr/bin/env python3
"""Seeded mutations under every kind of constraint give the same rows, counts and errors in batches
(SLUICE_TEST_BULK) as in one model. SLUICE_LONG runs many."""

import collections
import json
import os
import random
from unittest import mock

from support.program import ProgramTest, main, seed_of_run
from support.seeds import has_fixed_seed

import support.package  # noqa: F401
import sluice

VALUES = {"u": "int32?", "v": "int32?"}
SCHEMA = {
    "nodes": {
        "P": {"key": "id", "properties": {"id": "string", **VALUES}, "unique": [["u"]]},
        "C": {"key": ["a", "b"], "properties": {"a": "string", "b": "int64", **VALUES}, "unique": [["u", "v"]]},
        "I": {"key": "id", "properties": {"id": "int64", **VALUES}},
        "F": {"properties": VALUES},
    },
    "edges": {
        "K": {"from": "P", "to": "P", "key": [], "properties": VALUES, "unique": [["u"]]},
        "M": {"from": "C", "to": "I", "key": [], "properties": VALUES, "cardinality": {"out": "0..1"}},
        "L": {"from": "P", "to": "F", "properties": VALUES, "cardinality": {"in": "0..1"}},
    },
}
KEYS = {"P": ["p%d" % i for i in range(4)], "C": [["c", i] for i in range(3)], "I": [-1, 0, 2**40]}


def rows(graph, branch):
    with graph.snapshot(branch) as snapshot:
        columns = {"F": ["_row_id", "u", "v"], "L": ["_row_id", "from", "to", "u", "v"]}
        return {
            name: snapshot.to_arrow(name, columns=columns.get(name)).to_pylist()
            for name in (*SCHEMA["nodes"], *SCHEMA["edges"])
        }


def content(graph, branch):
    """Branches number their new rows differently."""
    return {
        name: sorted(json.dumps({**row, "_row_id": 0}, sort_keys=True) for row in table)
        for name, table in rows(graph, branch).items()
    }


def some_records(chance, now):
    keys = {**KEYS, "F": [row["_row_id"] for row in now["F"]] or [99], "L": [row["_row_id"] for row in now["L"]] or [9]}
    name = chance.choice("PPPCIFKKKMML")
    edge, values = SCHEMA["edges"].get(name), {chance.choice("uv"): chance.choice((None, *range(6)))}
    kind = {"edge" if edge else "node": name}
    ends = {end: chance.choice(keys[edge[end]]) for end in ("from", "to")} if edge else {}
    if name in "FL":
        row = {**kind, "_row_id": chance.choice(keys[name])}
        make = {"op": "insert", **kind, **ends, "set": values}
    else:
        row = {**kind, **(ends or {"key": chance.choice(keys[name])})}
        make = {"op": "upsert", **row, "set": values}
    delete = {"op": "delete", **row, **({} if edge else {"detach": chance.random() < 0.85})}
    if chance.random() < 0.04:  # most of these are faults
        return [
            chance.choice(
                (
                    {**make, "op": "insert"},
                    {**make, "set": {"u": "text"}},
                    {"op": "assert", **row, "absent": True},
                    {"op": "update", **row, "set": values},
                    {"op": "nothing"},
                    delete,
                )
            )
        ]
    conditional = {**delete, "if": {"v": None}}
    return chance.choice(([make], [make], [make], [make, delete], [make, conditional], [make, delete, make]))


class Batches(ProgramTest):
    def mutate(self, graph, records, branch, environment):
        with mock.patch.dict(os.environ, environment):
            try:
                receipt = graph.mutate(records, branch=branch)
            except sluice.SluiceError as error:
                return error.code, error.text, error.hint
        return "ok", receipt.inserted, receipt.updated, receipt.deleted, receipt.skipped, content(graph, branch)

    def test_batches_equal_one_model(self):
        chance, outcomes = random.Random(seed_of_run()), collections.Counter()
        with sluice.Graph.create(self.path("G"), SCHEMA) as graph:
            for number in range(1000 if os.environ.get("SLUICE_LONG") else 80):
                now = rows(graph, "main")
                records = [record for _ in range(chance.randrange(1, 7)) for record in some_records(chance, now)]
                graph.create_branch("twin")
                expected = self.mutate(graph, records, "twin", {})
                self.assertEqual(self.mutate(graph, records, "main", {"SLUICE_TEST_BULK": "1"}), expected, records)
                outcomes[expected[0]] += 1
                graph.delete_branch("twin")
                if number % 30 == 29:
                    graph.optimize(compress=chance.random() < 0.5)
                    graph.gc(keep=1)
        print(dict(outcomes))
        if has_fixed_seed():
            self.assertGreater(min(outcomes["ok"] // 5, outcomes["CONSTRAINT_ENDPOINT"]), 2)
        self.clean()


if __name__ == "__main__":
    main()
