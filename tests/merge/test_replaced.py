"""Merges of types without a key that both branches replaced, and the counts of fast-forwards."""

import collections
import os
import random
from unittest import mock

from support.program import ProgramTest, main, seed_of_run

import support.package  # noqa: F401
import pyarrow
import sluice

SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64", "v": "int64?"}}, "N": {"properties": {"w": "int64"}}},
    "edges": {"K": {"from": "P", "to": "P", "properties": {"w": "int64"}}, "O": {"from": "N", "to": "P"}},
}
MODES = ("overwrite", "sync")


def edges(rows):
    return {
        "K": pyarrow.table(
            {name: pyarrow.array([row[i] for row in rows], "int64") for i, name in enumerate(("from", "to", "w"))}
        )
    }


def people(first, last, value=0):
    return {"P": pyarrow.table({"id": range(first, last), "v": [value] * (last - first)})}


def groups(rows):
    found = collections.defaultdict(list)
    for row in sorted(rows):
        found[row[:2]].append(row)
    return found


class Merges(ProgramTest):
    def setUp(self):
        super().setUp()
        self.graph = sluice.Graph.create(self.path("g"), SCHEMA)
        self.addCleanup(self.graph.close)
        self.graph.load(people(0, 4))

    def edges(self):
        return sorted((row["from"], row["to"], row["w"]) for row in self.graph.to_arrow("K").to_pylist())

    def conflicts(self, source):
        with self.assertRaises(sluice.MergeConflict) as caught:
            self.graph.merge(source)
        return [each.kind for each in caught.exception.conflicts]

    def test_the_edges_between_two_nodes_are_always_one_sides(self):
        r, graph = random.Random(seed_of_run()), self.graph

        def varied(rows):
            added = [(r.randrange(3), r.randrange(3), r.randrange(2)) for _ in range(r.randint(1, 2))]
            return [row for row in rows if r.random() < 0.8] + added

        for number in range(200 if os.environ.get("SLUICE_LONG") else 12):
            base, name = self.edges(), f"b{number}"
            ours = varied(base)
            theirs = ours if number % 6 == 0 else varied(base)
            if not all(collections.Counter(side) - collections.Counter(base) for side in (ours, theirs)):
                continue  # a sync that adds no row only deletes
            graph.load(edges(theirs), mode=r.choice(MODES), branch=name, create_branch=True)
            graph.load(edges(ours), mode=r.choice(MODES))
            if r.random() < 0.3:
                graph.optimize(branch=r.choice(("main", name)))
            b, o, t = map(groups, (base, ours, theirs))
            pairs, rule = {*b, *o, *t}, r.choice(("ours", "theirs"))
            clashes = {pair for pair in pairs if b[pair] != o[pair] != t[pair] != b[pair]}
            if clashes:
                self.assertEqual(self.conflicts(name), ["divergent-replace"] * len(clashes))
            with mock.patch.dict(os.environ, {"SLUICE_TEST_BULK": "1"} if number % 2 else {}):
                done = graph.merge(name, on_conflict=rule if clashes else "fail", delete_source=True).receipt
            taken = {pair for pair in pairs if o[pair] == b[pair] or (pair in clashes and rule == "theirs")}
            self.assertEqual(self.edges(), sorted(row for pair in pairs for row in (t if pair in taken else o)[pair]))
            self.assertEqual(done.inserted - done.deleted, len(self.edges()) - len(ours))
        self.assertEqual(graph.verify()["problems"], [])

    def test_after_gc_has_removed_the_evidence(self):
        graph = self.graph
        graph.load(edges([(0, 1, 0)]))
        for night, mode in enumerate(MODES):
            dump = edges([(0, 1, 0), (1, 2, night), (1, 2, night)])
            for name in "ab":
                graph.load(dump, mode=mode, branch=name, create_branch=True)
            graph.merge("a", delete_source=True)
            graph.optimize(purge=True, branch="b")
            graph.gc(keep=1)
            graph.merge("b", delete_source=True)
            self.assertEqual(graph.count("K"), 3)

    def test_rows_that_were_only_inserted_stay_distinct(self):
        self.graph.load(edges([(0, 1, 0)]), mode="overwrite", branch="b", create_branch=True)
        self.graph.load(edges([(0, 1, 0)]))
        self.graph.merge("b", keep_apart=True)
        self.assertEqual(self.edges(), [(0, 1, 0)] * 2)

    def test_nodes_are_one_group_and_keep_their_edges(self):
        graph = self.graph
        for name, values in ("same", (1, 2)), ("linked", (1, 2)), ("other", (1, 3)):
            graph.load({"N": [{"w": w} for w in values]}, mode="overwrite", branch=name, create_branch=True)
        graph.load({"N": [{"w": 2}, {"w": 1}]}, mode="overwrite")
        node = graph.to_arrow("N", branch="linked", columns=["_row_id"])["_row_id"][0].as_py()
        graph.load({"O": [{"from": node, "to": 0}]}, branch="linked")
        with mock.patch.dict(os.environ, SLUICE_TEST_BULK="1"):
            self.assertEqual(self.conflicts("linked"), ["orphan-edge"])
        self.assertEqual(graph.merge("same").receipt.inserted, 0)
        self.assertEqual(self.conflicts("other"), ["divergent-replace"])
        graph.merge("other", on_conflict="theirs")
        self.assertEqual(sorted(graph.to_arrow("N")["w"].to_pylist()), [1, 3])

    def check_fast_forward(self, expected):
        graph = self.graph
        summary, head = graph.diff_summary("main", "b"), graph.log()[0].commit
        dry = graph.merge("b", dry_run=True, delete_source=True)
        self.assertEqual((dry.outcome, graph.log()[0].commit), ("fast-forward", head))
        for each in dry.receipt, graph.merge("b", delete_source=True).receipt, graph.log()[0]:
            self.assertEqual((each.inserted, each.updated, each.deleted), expected)
        self.assertEqual(tuple(sum(each[i] for each in summary.values()) for i in range(3)), expected)
        return summary

    def test_a_fast_forward_counts_what_diff_counts(self):
        graph = self.graph
        graph.load({**people(4, 6000), "N": [{"w": 1}]}, branch="b", create_branch=True)
        self.check_fast_forward((5997, 0, 0))
        graph.load(people(1000, 6300, 1), mode="upsert", branch="b", create_branch=True)
        graph.load(people(0, 200), mode="delete", branch="b")
        graph.optimize(branch="b")
        self.assertEqual(self.check_fast_forward((300, 5000, 200)), {"P": sluice.Difference(300, 5000, 200, None)})
        graph.load(people(200, 210, 2), mode="upsert", branch="b", create_branch=True)
        graph.apply_schema({"nodes": {"P": SCHEMA["nodes"]["P"]}}, allow_data_loss=True, branch="b")
        self.assertEqual(self.check_fast_forward((0, 10, 1))["N"].schema, "dropped")


if __name__ == "__main__":
    main()
