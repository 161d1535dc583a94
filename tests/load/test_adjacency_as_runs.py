#!/usr/bin/env python3
"""A type with many edges has adjacency in place of endpoint runs, however few rows its fragments have.
Only `index`, `import` and --index store far endpoints in it."""

import collections
import glob
import struct
from pathlib import Path

from support.program import ProgramTest, main

LARGE, NODES = 262144, 4001
MANY_FRAGMENTS = {"SLUICE_TEST_CHUNK": "125000"}  # between 17 and 32
NEAR_ONLY, WITH_FAR, WITH_RANKS = 4, 3, 4  # versions of a file


def edges_up_to(count: int) -> list[tuple[int, int]]:
    return [(i % NODES, i * i // 7 % NODES) for i in range(count)]


class AdjacencyAsRuns(ProgramTest):
    leaks = False

    def prepare(self, count: int = LARGE, key_type: str = "int64") -> None:
        if not self.done("version", "--json").document["build"]["failpoints"]:
            self.skipTest("a build without failpoints")
        edge = {"from": "P", "to": "P"}
        self.init({"nodes": {"P": {"key": "id", "properties": {"id": key_type}}}, "edges": {"K": edge, "L": edge}})
        self.edges = edges_up_to(count)
        self.write("p.csv", "id\n" + "".join(f"{i}\n" for i in range(NODES)))
        self.write("k.csv", "from,to\n" + "".join(f"{a},{b}\n" for a, b in self.edges))

    def fill(self, *words: str) -> None:
        self.done("load", "G", "P=p.csv", "K=k.csv", *words, env=MANY_FRAGMENTS)

    def files(self) -> tuple[int, list[int]]:
        """The number of endpoint runs, and the version of each adjacency file."""
        self.done("gc", "G", "--keep", "1")
        tables = glob.escape(self.path("G/tables"))
        runs = glob.glob(tables + "/*/keys/*.from.run") + glob.glob(tables + "/*/keys/*.to.run")
        adjacency = glob.glob(tables + "/*/indexes/*")
        return len(runs), sorted(struct.unpack_from("<I", Path(path).read_bytes(), 8)[0] for path in adjacency)

    def counts(self) -> tuple[int, int]:
        """The fragments of K, and those that are reported as indexed."""
        types = self.done("status", "G", "--json").document["branches"][0]["types"]
        return next((each["fragments"], each["indexed"]) for each in types if each["type"] == "K")

    def check_hops(self) -> None:
        for direction, pattern, end in ("out", "-[:K]->", 0), ("in", "<-[:K]-", 1):
            expected = collections.Counter(edge[1 - end] for edge in self.edges if edge[end] == 7)
            found = self.done("neighbors", "G", "P", "7", "--edge", "K", "--direction", direction, "--json").lines
            self.assertEqual({int(line["key"]) for line in found}, set(expected) - {7})
            hop = f"MATCH (a:P) WHERE a.id IN [7, '7'] MATCH (a){pattern}(b) RETURN b.id AS id"
            rows = self.done("query", "G", hop, "--json").lines
            self.assertEqual(collections.Counter(int(row["id"]) for row in rows), expected)
        self.clean()

    def test_a_load_omits_far_endpoints_and_index_adds_them(self) -> None:
        for key_type, version in ("int64", WITH_FAR), ("string", WITH_RANKS):
            with self.subTest(key_type):
                self.setUp()
                self.prepare(key_type=key_type)
                self.fill()
                fragments, indexed = self.counts()
                self.assertIn(fragments, range(17, 33))
                self.assertEqual((indexed, self.files()), (0, (0, [NEAR_ONLY] * 4)))
                self.check_hops()
                self.done("index", "G")
                self.assertEqual((self.counts(), self.files()), ((fragments, fragments), (0, [version] * 4)))
                self.check_hops()
                names = sorted(Path(self.path("G")).glob("tables/*/indexes/*"))
                self.assertEqual([path for path in names if ".n." in path.name], [])  # none omits far endpoints
                self.done("index", "G")
                self.assertEqual(sorted(Path(self.path("G")).glob("tables/*/indexes/*")), names)

    def test_a_smaller_load_keeps_its_runs(self) -> None:
        self.prepare(LARGE - 1)
        self.fill()
        self.assertEqual(self.files(), (2 * self.counts()[0], []))

    def test_each_type_counts_alone_but_over_all_of_its_inputs(self) -> None:
        self.prepare(LARGE // 2)
        self.write("again.csv", self.read("k.csv"))
        self.write("l.csv", "from,to\n1,2\n")
        self.done("load", "G", "P=p.csv", "K=k.csv", "L=l.csv", "K=again.csv")
        self.assertEqual(self.files(), (2, [NEAR_ONLY] * 2))

    def test_the_flag_leaves_no_runs_in_any_mode(self) -> None:
        for words in (), ("--on-error", "skip"):
            with self.subTest(words):
                self.setUp()
                self.prepare()
                self.fill("--index", *words)
                self.assertEqual(self.files(), (0, [WITH_FAR] * 4))
                self.check_hops()

    def test_index_replaces_the_runs_of_a_skipping_load(self) -> None:
        self.prepare()
        self.fill("--on-error", "skip")
        self.assertEqual(self.files(), (2 * self.counts()[0], []))
        self.done("index", "G")
        self.assertEqual(self.files(), (0, [WITH_FAR] * 4))

    def test_optimize_keeps_what_its_sources_had(self) -> None:
        for words, version in ((), NEAR_ONLY), (("--on-error", "skip"), NEAR_ONLY), (("--index",), WITH_FAR):
            with self.subTest(words):
                self.setUp()
                self.prepare()
                self.fill(*words)
                self.done("optimize", "G")
                self.assertEqual((self.counts(), self.files()), ((1, version == WITH_FAR), (0, [version] * 2)))
                self.check_hops()

    def test_a_missing_endpoint_is_refused(self) -> None:
        self.prepare()
        self.write("k.csv", self.read("k.csv") + f"1,{NODES}\n")
        refused = self.run_program("load", "G", "P=p.csv", "K=k.csv", env=MANY_FRAGMENTS)
        self.assertIn(f"k.csv:{LARGE + 2}", refused.err)
        self.assertEqual(self.files(), (0, []))

    def test_deleted_edges_and_a_lost_file_change_no_answer(self) -> None:
        self.prepare()
        self.fill()
        gone = next(b for a, b in self.edges if a == 7 and b != 7)
        self.done("query", "G", f"MATCH (p:P {{id: {gone}}}) DETACH DELETE p")
        self.edges = [edge for edge in self.edges if gone not in edge]
        self.check_hops()
        hop = "neighbors", "G", "P", "7", "--edge", "K", "--depth", "2"
        before = self.done(*hop).out
        min(Path(self.path("G")).glob("tables/*/indexes/*.out")).unlink()
        self.assertEqual(self.done(*hop).out, before)
        self.done("index", "G")
        self.assertEqual(self.files(), (0, [WITH_FAR] * 4))
        self.check_hops()


if __name__ == "__main__":
    main()
