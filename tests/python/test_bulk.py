#!/usr/bin/env python3
"""Seeded histories under every kind of constraint: merges and diffs give the same result by the paths for
many rows (SLUICE_TEST_BULK) as row by row. SLUICE_LONG runs many."""

import collections
import copy
import json
import os
import random
from unittest import mock

from support.program import ProgramTest, main
from support.seeds import has_fixed_seed, seeds_of

import support.package  # noqa: F401
import sluice

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "string", "u": "int32?", "v": "int32?"}, "unique": [["u"]]},
                    "F": {"properties": {"v": "int32?"}}},
          "edges": {"K": {"from": "P", "to": "P", "key": [], "properties": {"v": "int32?"},
                          "cardinality": {"out": "0..1"}},
                    "L": {"from": "P", "to": "F", "properties": {"v": "int32?"}}}}
BULK = {"SLUICE_TEST_BULK": "1"}
COLUMNS = {"P": None, "K": None, "F": ["_row_id", "v"], "L": ["_row_id", "from", "to", "v"]}


def rows(graph, branch):
    with graph.snapshot(branch) as snapshot:
        return {name: snapshot.to_arrow(name, columns=columns).to_pylist() for name, columns in COLUMNS.items()}


def content(graph, branch):
    return {name: sorted(json.dumps(row, sort_keys=True) for row in table) for name,
            table in rows(graph, branch).items()}


def some_change(chance, now):
    def key():
        return "p%d" % chance.randrange(14)

    name, value = chance.choice("PPPFKKL"), {"v": chance.randrange(3)}
    kind = {"node" if name in "PF" else "edge": name}
    if name == "P":
        value = chance.choice((value, {"u": chance.choice((None, *range(8)))}))
    if now[name] and chance.random() < 0.55:
        row = chance.choice(now[name])
        kind.update({"P": {"key": row.get("id")}, "K": {"from": row.get("from"), "to": row.get("to")}}.get(name)
                    or {"_row_id": row["_row_id"]})
        if chance.random() < 0.6:
            return {"op": "update", **kind, "set": value}
        return {"op": "delete", **kind, **({"detach": True} if name in "PF" else {})}
    if name == "P":
        return {"op": "upsert", **kind, "key": key(), "set": value}
    if name != "F":
        kind.update({"from": key(), "to": key()
                     if name == "K" else chance.choice(now["F"] or [{"_row_id": 1}])["_row_id"]})
    return {"op": "insert", **kind, "set": value}


class Bulk(ProgramTest):
    def write_some(self, graph, chance, branch, count):
        for _ in range(count):
            try:
                graph.mutate([some_change(chance, rows(graph, branch))], branch=branch)
            except sluice.SluiceError as error:
                self.assertRegex(error.code, "CONSTRAINT|KEY_CONFLICT")
        other = chance.randrange(8)
        if other < 2:
            graph.optimize(branch=branch)
        elif other == 2 and rows(graph, branch)["P"]:  # the same rows under new ids
            graph.load({"P": rows(graph, branch)["P"]}, mode="overwrite", branch=branch)

    def merge(self, graph, target, rule, environment):
        with mock.patch.dict(os.environ, environment):
            try:
                result = graph.merge("s", into=target, on_conflict=rule, keep_apart=True)
            except sluice.MergeConflict as error:
                return sorted({conflict.kind for conflict in error.conflicts})
        counts = result.receipt
        return result.outcome, counts.inserted, counts.updated, counts.deleted, content(graph, target)

    def history(self, graph, chance, seen):
        self.write_some(graph, chance, "main", 25)
        graph.create_branch("s")
        if chance.random() < 0.4:
            wider = copy.deepcopy(SCHEMA)
            wider["nodes"]["P"]["properties"].update(v="int64?", extra={"type": "int32?", "default": 7})
            graph.apply_schema(wider, branch=chance.choice(("main", "s")))
        for _ in range(6):
            self.write_some(graph, chance, "s", 5)
            self.write_some(graph, chance, "main", 3)
            with graph.snapshot("main") as ours, graph.snapshot("s") as theirs:
                compared = list(ours.diff(theirs))
                with mock.patch.dict(os.environ, BULK):
                    self.assertEqual(list(ours.diff(theirs)), compared)
            graph.create_branch("twin")
            for rule in ("fail", chance.choice(("ours", "theirs"))):
                expected = self.merge(graph, "twin", rule, {})
                self.assertEqual(self.merge(graph, "main", rule, BULK), expected)
                seen.update(expected if isinstance(expected, list) else expected[:1])
                if not isinstance(expected, list):
                    break
            else:
                graph.delete_branch("s")
                graph.create_branch("s")
            graph.delete_branch("twin")

    def test_bulk_merges_equal_merges_row_by_row(self):
        seen = collections.Counter()
        for seed in seeds_of("python.test_bulk", 300 if os.environ.get("SLUICE_LONG") else 4):
            with self.subTest(seed=seed), sluice.Graph.create(self.path("G%d" % seed), SCHEMA) as graph:
                self.history(graph, random.Random(seed), seen)
                graph.gc(keep=1)
                self.clean("G%d" % seed)
        print(dict(seen))
        if has_fixed_seed():
            self.assertGreater(seen["merged"], 4)


if __name__ == "__main__":
    main()
