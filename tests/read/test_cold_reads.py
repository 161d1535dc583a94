"""Small work in files that are not cached reads a few blocks from the disk, and not the columns around them."""

import collections
import os
import pathlib
import random
import resource

from support.program import ProgramTest, main

SCHEMA = {"nodes": {"N": {"key": "id", "properties": {"id": "string", "v": "int64"}}},
          "edges": {"E": {"from": "N", "to": "N"}}}
NODES = 50000


def key(number):
    return "%0128d" % number  # a column of keys has 6 MB or more in a batch


class ColdTest(ProgramTest):
    def run_cold(self, most, *words):
        for path in filter(os.path.isfile, pathlib.Path(self.path("G/tables")).rglob("*")):
            with open(path) as file:
                os.fdatasync(file.fileno())
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        before = resource.getrusage(resource.RUSAGE_CHILDREN).ru_inblock
        result = self.done(*words)
        read = 512 * (resource.getrusage(resource.RUSAGE_CHILDREN).ru_inblock - before)
        self.assertLess(read, most, words)
        return result

class ColdReads(ColdTest):
    def setUp(self):
        super().setUp()
        self.init(SCHEMA)
        self.write("n.csv", "id,v\n" + "".join(key(i) + ",0\n" for i in range(NODES)))
        self.write("e.csv", "from,to\n" + "".join(f"{key(i % NODES)},{key(i // 2)}\n" for i in range(2 * NODES)))
        self.load("N=n.csv", "E=e.csv", "--index", "--no-compress")  # packed, all keys would take only 1 MB

    def test_hops_read_no_endpoints(self):
        statement = f"MATCH (:N {{id: '{key(7)}'}})-[:E]->()-[:E]->(n) RETURN n.id ORDER BY n.id"
        words, reached = ("query", "G", statement, "--format", "csv"), [key(i) for i in (1, 12501, 25001, 37501)]
        self.done(*words)  # brings the program into the cache
        self.assertEqual(self.run_cold(1_600_000, *words).out.split()[1:], reached)

        # The second hop needs the key of its node once an edge is not indexed. That node has a dead row too.
        self.done("query", "G", f"MATCH (a:N {{id: '{key(3)}'}}), (b:N {{id: '{key(40000)}'}}) "
                                "SET a.v = 1 CREATE (a)-[:E]->(b)")
        self.assertEqual(self.done(*words).out.split()[1:], [*reached, key(40000)])

    def test_small_changes_read_blocks(self):
        self.write("few.csv", "id,v\n" + "".join(f"{key(i)},1\n" for i in (7, 30000)))
        self.write("gone.csv", f"id\n{key(9)}\n{key(40000)}\n")
        self.done("branch", "create", "G", "b")
        self.run_cold(2_000_000, "load", "G", "N=few.csv", "--mode", "upsert")
        deleted = self.run_cold(6_000_000, "load", "G", "N=gone.csv", "--mode", "delete", "--detach", "--branch", "b",
                                "--json").document
        self.assertEqual(deleted["deleted"], 10)
        self.run_cold(6_000_000, "merge", "G", "b", "--into", "main")
        self.done("load", "G", "N=few.csv", "--mode", "upsert", "--branch", "b")
        self.run_cold(6_000_000, "undo", "G", deleted["commit"]["id"], "--branch", "b")
        for branch, edges in ("main", 2 * NODES - 8), ("b", 2 * NODES):
            counted = self.done("query", "G", "MATCH ()-[:E]->() RETURN count(*)", "--branch", branch)
            self.assertEqual(int(counted.out.split()[-1]), edges)

        for path in pathlib.Path(self.path("G/tables")).glob("*/fragments/*"):
            path.chmod(0o600)
            path.write_bytes(path.read_bytes().replace(key(20001).encode(), key(NODES).encode()))
        self.write("few.csv", f"id,v\n{key(20000)},1\n")  # its own bytes are intact, but not its block
        refused = self.run_program("load", "G", "N=few.csv", "--mode", "upsert")
        self.assertNotEqual(refused.code, 0)
        self.assertIn("is not what was written", refused.err)


class PackedColdReads(ColdTest):
    """The fragments have 4 MB. Each column takes 500 KB, and 41 KB in a batch. A lookup also reads 420 KB of runs."""

    def test_reads_take_their_columns_and_batches(self):
        names, chance = [f"c{i}" for i in range(8)], random.Random(1)
        self.init({"nodes": {"N": {"key": "id", "properties": dict.fromkeys(["id", *names], "int64")}}})
        rows = [[i, *(chance.getrandbits(40) for _ in names)] for i in range(100000)]
        self.write("n.csv", "".join(",".join(map(str, row)) + "\n" for row in [["id", *names], *rows]))
        self.load("N=n.csv")
        for most, statement, expected in (
            (550_000, "MATCH (n:N {id: 50000}) RETURN n.c3", rows[50000][4]),
            (650_000, "MATCH (n:N) RETURN max(n.c3)", max(row[4] for row in rows)),
        ):
            words = ("query", "G", statement, "--format", "csv")
            self.done(*words)  # brings the program into the cache
            self.assertEqual(self.run_cold(most, *words).out.split()[1:], [str(expected)])


class SharedHashes(ProgramTest):
    def test_hops_compare_the_keys_of_nodes_that_share_a_hash(self):
        self.environment["SLUICE_TEST_EQUAL_HASHES"] = "1"
        self.init(SCHEMA)
        self.write("n.csv", "id,v\n" + "".join(f"k{i},{i}\n" for i in range(2000)))
        self.write("e.csv", "from,to\n" + "".join(f"k{i},k{i + 1}\n" for i in range(1999)))
        self.load("N=n.csv", "E=e.csv", "--index")
        self.assertTrue(list(pathlib.Path(self.path("G/tables")).glob("*/indexes/*.out")))
        reached = self.done("query", "G", "MATCH (:N {id: 'k7'})-[:E]->()-[:E]->(n) RETURN n.v", "--format", "csv")
        self.assertEqual(reached.out.split()[1:], ["9"])

    def check_hops(self, edges, *options):
        """`edges` has the values of `v` at the endpoints of E and of F."""
        def pairs(statement):
            lines = self.done("query", "G", statement, "--format", "csv", *options).out.split()[1:]
            return sorted(tuple(map(int, line.split(","))) for line in lines)

        after = collections.defaultdict(list)
        for a, b in edges["E"]:
            after[a].append(b)
        twice = sorted((a, c) for a, b in edges["E"] for c in after[b])
        by_key = "UNWIND range(0, 2999) AS i MATCH (a:N {id: 'k' + toString(i)}) WITH a "  # some do not exist
        self.assertEqual(pairs(by_key + "MATCH (a)-[:E]->()-[:E]->(c) RETURN a.v, c.v"), twice)
        self.assertEqual(pairs(by_key + "MATCH (a)<-[:E]-()<-[:E]-(c) RETURN c.v, a.v"), twice)
        self.assertEqual(pairs(by_key + "MATCH (a)-[:F]->(m) RETURN a.v, m.v"), sorted(edges["F"]))
        self.assertEqual(pairs("MATCH (m:M) WITH m MATCH (m)<-[:F]-(a) RETURN a.v, m.v"), sorted(edges["F"]))

    def test_hops_agree_with_a_model_while_nodes_begin_and_cease_to_share_hashes(self):
        self.environment.update(SLUICE_TEST_EQUAL_HASHES="2000", SLUICE_TEST_WITHOUT="topology", SLUICE_TEST_SPARSE="1")
        self.init({"nodes": {**SCHEMA["nodes"],
                             "M": {"key": ["id", "v"], "properties": {"id": "string", "v": "int64"}}},
                   "edges": {**SCHEMA["edges"], "F": {"from": "N", "to": "M"}}})
        first = {"E": [(i, (i + step) % 2000) for i in range(2000) for step in (1, 37)],
                 "F": [(i, i * 7 % 2000) for i in range(2000)]}
        self.write("n.csv", "id,v\n" + "".join(f"k{i},{i}\n" for i in range(2000)))
        self.write("e.csv", "from,to\n" + "".join(f"k{a},k{b}\n" for a, b in first["E"]))
        self.write("f.csv", "from,to.id,to.v\n" + "".join(f"k{a},k{b},{b}\n" for a, b in first["F"]))
        self.load("N=n.csv", "M=n.csv", "E=e.csv", "F=f.csv", "--index")
        self.done("branch", "create", "G", "first")

        # Adjacency keeps the edges of deleted nodes, and new nodes take over their hashes.
        self.write("gone.csv", "id\n" + "".join(f"k{i}\n" for i in range(0, 2000, 3)))
        self.done("load", "G", "N=gone.csv", "--mode", "delete", "--detach")
        self.done("query", "G", "UNWIND range(2000, 2499) AS i MATCH (a:N {id: 'k' + toString(i - 2000)}) "
                                "CREATE (a)-[:E]->(:N {id: 'k' + toString(i), v: i})")
        later = {"E": [(a, b) for a, b in first["E"] if a % 3 and b % 3] + [(i, i + 2000) for i in range(500) if i % 3],
                 "F": [(a, b) for a, b in first["F"] if a % 3]}
        self.check_hops(later)
        self.check_hops(first, "--branch", "first")


if __name__ == "__main__":
    main()
