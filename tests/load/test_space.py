#!/usr/bin/env python3
"""What is not stored: the unused bits of integer endpoints, and end runs that adjacency holds. Every answer is compared
with the input."""

import glob
import os
import random

import pyarrow.ipc
from compat.recording import RELEASES, Session
from support.program import main

SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64"}}},
    "edges": {
        "E": {"from": "P", "to": "P"},
        "K": {"from": "P", "to": "P", "key": [], "cardinality": {"out": "0..200"}},
    },
}
LOW, HIGH = -(2**31), 2**31 - 1
NODES = [*range(-20, 80), LOW, HIGH, LOW - 1, HIGH + 1]
SHARED = {"SLUICE_TEST_ADJACENCY_RUNS": "1", "SLUICE_TEST_CHUNK": "4000"}
BATCH = 65536


class Space(Session):
    def setUp(self):
        super().setUp()
        self.pairs = random.Random(1).sample([(a, b) for a in range(-20, 80) for b in range(-20, 80)], 3000)
        self.write("p.csv", "id\n" + "".join(f"{i}\n" for i in NODES))
        self.init(SCHEMA, "N")
        self.load("P=p.csv", graph="N")

    def edges(self, pairs, edge="E"):
        self.write("e.csv", "from,to\n" + "".join(f"{a},{b}\n" for a, b in pairs))
        return edge + "=e.csv"

    def files(self, pattern, graph="N"):
        return sorted(glob.glob(os.path.join(glob.escape(self.path(graph)), "tables", pattern)))

    def expect(self, pairs, edge="E", *where):
        self.assertEqual(sorted((row["from"], row["to"]) for row in self.rows(edge, "N", *where)), sorted(pairs))

    def need_failpoints(self):
        if not self.done("version", "--json").document["build"]["failpoints"]:
            self.skipTest("a build without failpoints")

    def test_endpoints_around_32_bits_keep_their_values(self):
        loaded = []
        for pairs in ([(LOW, HIGH), (HIGH, LOW)], [(LOW - 1, 7)], [(7, HIGH + 1)]):
            self.load(self.edges(pairs), graph="N")
            loaded += pairs
        self.expect(loaded)
        with open(self.path("e.arrows"), "wb") as file:
            self.done("scan", "N", "E", "--format", "arrow", stdout=file)
        self.assertEqual(pyarrow.ipc.open_stream(self.path("e.arrows")).schema.field("to").type, pyarrow.int64())
        self.done("optimize", "N")
        self.expect(loaded)

    def test_a_late_wide_value_is_kept_under_either_flag(self):
        pairs = (self.pairs * 22)[:BATCH] + [(7, HIGH + 1), (LOW, 7)]
        for flag in "--compress", "--no-compress":
            self.load(self.edges(pairs), flag, "--mode", "overwrite", graph="N")
            self.expect(pairs)
        self.clean("N")

    def test_a_late_wide_value_widens_only_its_batch(self):
        pairs = (self.pairs * 22)[:BATCH] + [(7, HIGH + 1), (LOW, 7)]
        self.load(self.edges(pairs), graph="N")
        (fragment,) = self.files("65/fragments/*")
        self.assertLess(os.path.getsize(fragment), 2 * len(pairs))  # 100 nodes need 7 bits
        self.expect(pairs)
        self.expect([(7, HIGH + 1)], "E", "--where", f"to={HIGH + 1}")
        self.clean("N")

    def test_a_large_fragment_loses_its_end_runs_to_adjacency(self):
        self.load(self.edges(self.pairs * 88), "--index", graph="N")
        self.load(self.edges(self.pairs), "--index", graph="N")
        self.assertEqual((len(self.files("65/fragments/*")), len(self.files("65/keys/*"))), (2, 2))
        self.write("delete.jsonl", '{"op":"delete","node":"P","key":7,"detach":true}\n')
        self.done("mutate", "N", "delete.jsonl")
        left = 89 * sum(7 not in pair for pair in self.pairs)
        self.assertEqual(self.done("count", "N", "--json").document["E"], left)

    def test_runs_follow_their_adjacency_through_maintenance(self):
        self.need_failpoints()
        self.done("load", "N", self.edges(self.pairs[:2000], "K"), "--index", env=SHARED)
        self.done("load", "N", self.edges(self.pairs[2000:], "K"), env=SHARED)
        for number, words in enumerate((("index",), ("optimize",), ("optimize", "--compress"))):
            self.done(words[0], "N", *words[1:], env=SHARED)
            self.done("gc", "N", "--keep", "1")
            self.done("backup", "N", f"B{number}")
            self.clean(f"B{number}")
            self.assertEqual(self.files("66/keys/*.from.run", f"B{number}"), [])
            self.expect([pair for pair in self.pairs if pair[1] == 7], "K", "--where", "to=7")
        self.clean("N")

    def test_checks_read_runs_that_are_adjacency(self):
        self.need_failpoints()
        self.write("more.csv", "id\n" + "".join(f"{i}\n" for i in range(1000, 1200)))
        self.load("P=more.csv", graph="N")
        self.done("load", "N", self.edges(self.pairs, "K"), "--index", env=SHARED)
        room = 200 - sum(a == 7 for a, _ in self.pairs)
        self.refused(4, "load", "N", self.edges([(7, 1000 + i) for i in range(room + 1)], "K"))
        self.load(self.edges([(7, 1000 + i) for i in range(room)], "K"), graph="N")
        self.write("gone.csv", "id\n7\n8\n")
        self.refused(4, "load", "N", "P=gone.csv", "--mode", "delete")
        self.load("P=gone.csv", "--mode", "delete", "--detach", graph="N")
        self.expect([pair for pair in self.pairs if 7 not in pair and 8 not in pair], "K")

    def test_damaged_adjacency_is_bypassed_and_repaired(self):
        self.need_failpoints()
        self.done("load", "N", self.edges(self.pairs), "--index", env=SHARED)
        left = self.pairs
        for node, offset in ((7, 100), (8, -20), (9, None)):  # a block, the footer, the file
            (path,) = self.files("65/indexes/*.out")
            if offset is None:
                os.remove(path)
            else:
                with open(path, "r+b") as file:
                    file.seek(offset, os.SEEK_SET if offset > 0 else os.SEEK_END)
                    file.write(b"damage")
            self.write("delete.jsonl", f'{{"op":"delete","node":"P","key":{node},"detach":true}}\n')
            self.done("mutate", "N", "delete.jsonl")
            left = [pair for pair in left if node not in pair]
            self.expect(left)
        self.done("index", "N")
        self.expect([pair for pair in left if pair[0] == 10], "E", "--where", "from=10")
        self.load(self.edges([(10, 11)]), graph="N")

    def test_a_graph_of_format_1_gets_adjacency_as_its_runs_with_its_next_load(self):
        self.need_failpoints()
        os.rename(self.path("p.csv"), self.path("points.csv"))  # the release has a file of that name
        self.unpack(RELEASES / "0.1.0")
        schema = self.done("schema", "show", "G", "--json").document
        schema["nodes"]["Point"] = SCHEMA["nodes"]["P"]
        schema["edges"]["Line"] = {"from": "Point", "to": "Point"}
        self.write("both.json", schema)
        self.done("schema", "apply", "G", "both.json")
        self.load("Point=points.csv")
        before = set(self.files("*/*/*", "G"))
        self.done("load", "G", self.edges(self.pairs[:100], "Line"), "--index", env=SHARED)
        new = {path.rpartition(".")[2]: path for path in set(self.files("*/*/*", "G")) - before}
        with open(new["out"], "rb") as file:
            self.assertEqual(file.read(12)[8], 3)
        self.assertEqual(set(self.files("*/keys/*", "G")) - before, set())
        self.assertEqual([(row["from"], row["to"]) for row in self.rows("Line")], self.pairs[:100])
        self.clean()


if __name__ == "__main__":
    main()
