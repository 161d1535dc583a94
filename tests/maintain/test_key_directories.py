"""optimize codes edges by key directories, and verify, status, gc, backups, merges and salvage know those files."""

import functools
import json
import uuid
from pathlib import Path

from support.program import ProgramTest, main

NODE = {"key": "id", "properties": {"id": "string"}}
SCHEMA = {
    "nodes": {"P": NODE, "Q": NODE},
    "edges": {
        "K": {"from": "P", "to": "P", "properties": {"n": "int64"}},
        "L": {"from": "Q", "to": "P", "properties": {}},
    },
}
FORCED = {"SLUICE_TEST_PACK": "1"}
DIRECTORY_BATCH = 2048


@functools.cache
def make_key(number: int) -> str:
    return str(uuid.uuid5(uuid.NAMESPACE_OID, str(number)))


class CodedGraph(ProgramTest):
    nodes = 0
    edges = 0

    def setUp(self) -> None:
        super().setUp()
        self.environment.pop("SLUICE_TEST_PACK", None)
        self.init(SCHEMA)

    def write_nodes(self, count: int) -> str:
        first, self.nodes = self.nodes, self.nodes + count
        return self.write("p.csv", "id\n" + "".join(f"{make_key(i)}\n" for i in range(first, self.nodes)))

    def write_edges(self, count: int) -> str:
        first, self.edges = self.edges, self.edges + count
        rows = (f"{make_key(i % self.nodes)},{make_key(i * 7919 % self.nodes)},{i}\n" for i in range(first, self.edges))
        return self.write("k.csv", "from,to,n\n" + "".join(rows))

    def fill(self, nodes: int = 10000, edges: int = 40000) -> None:
        """Leaves the endpoints as plain text, like an older release."""
        self.load("P=" + self.write_nodes(nodes), "K=" + self.write_edges(edges), "--no-compress")

    def optimize(self, *words: str) -> None:
        self.done("optimize", "G", *words)

    def code(self, nodes: int = 10000, edges: int = 40000) -> Path:
        self.fill(nodes, edges)
        self.optimize("--compress")
        [directory] = self.collect()
        return directory

    def list_files(self, pattern: str, graph: str = "G") -> list[Path]:
        return sorted(Path(self.path(graph)).glob("tables/*/fragments/" + pattern))

    def collect(self) -> list[Path]:
        """Returns the directories that the head needs."""
        self.done("gc", "G", "--keep", "1")
        return self.list_files("*.keys")

    def assert_optimized(self, *words: str) -> None:
        log, files = self.done("log", "G", "--json").out, self.list_files("*")
        self.optimize(*words)
        self.assertEqual((self.done("log", "G", "--json").out, self.list_files("*")), (log, files))

    def find_problems(self, *words: str) -> list[str]:
        result = self.run_program("verify", "G", "--json", *words)
        return [problem["object"] for problem in result.lines[0]["problems"]]


def flip_byte(path: Path, share: float) -> None:
    content = bytearray(path.read_bytes())
    content[int(len(content) * share)] ^= 0xFF
    path.chmod(0o644)
    path.write_bytes(content)


class Optimize(CodedGraph):
    def test_text_endpoints_are_coded_once(self) -> None:
        self.fill()
        before = self.content()
        self.optimize("--compress")
        [directory] = self.collect()
        self.assertLess(sum(file.stat().st_size for file in directory.parent.glob("*.arrow")), 40000 * 8)
        self.assertEqual(self.content(), before)
        self.clean()
        self.assert_optimized()
        self.assert_optimized("--compress")

    def test_appended_edges_are_coded_when_it_pays(self) -> None:
        self.load("P=" + self.write_nodes(30000))
        for _ in range(5):
            self.load("K=" + self.write_edges(8000))
        before = self.content()
        self.optimize()
        self.assertEqual(len(self.collect()), 1)
        self.assertEqual(self.content(), before)
        self.assert_optimized()

    def test_few_edges_get_no_directory(self) -> None:
        self.fill(nodes=40000, edges=3000)
        self.optimize("--compress")
        self.assertEqual(self.collect(), [])
        self.assert_optimized()

    def test_a_rewritten_group_keeps_its_directory(self) -> None:
        directory = self.code()
        self.load("P=" + self.write_nodes(100000))
        self.done("query", "G", "MATCH ()-[k:K]->() WHERE k.n % 4 = 0 DELETE k")
        before, fragments = self.content(), set(directory.parent.glob("*.arrow"))
        self.optimize()
        self.assertEqual(self.collect(), [directory])
        self.assertFalse(fragments & set(directory.parent.glob("*.arrow")))
        self.assertEqual(self.content(), before)
        self.clean()
        self.assert_optimized()

    def test_a_directory_of_unchanged_nodes_is_not_written_again(self) -> None:
        directory = self.code()
        self.done("query", "G", "MATCH ()-[k:K]->() WHERE k.n % 4 = 0 DELETE k")
        self.optimize()
        self.assertEqual(self.collect(), [directory])

    def test_nothing_is_coded_without_compression(self) -> None:
        self.fill()
        self.optimize()
        self.assertEqual(self.collect(), [])
        before = self.content()
        self.optimize("--compress")
        self.optimize("--no-compress")
        self.assertEqual(self.collect(), [])
        self.assertEqual({file.read_bytes()[:6] for file in self.list_files("*")}, {b"ARROW1"})
        self.assertEqual(self.content(), before)
        self.assert_optimized()

    def test_pack_codes_a_plain_type_again(self) -> None:
        self.fill()
        before = self.content()
        self.optimize("--pack")
        self.assertEqual(len(self.collect()), 1)
        self.assertEqual(self.content(), before)
        self.assert_optimized("--pack")

    def test_a_kill_after_the_directories_leaves_only_orphans(self) -> None:
        self.fill()
        before = self.content()
        self.run_program("optimize", "G", "--compress", env={"SLUICE_FAILPOINT": "keys.after_directory=killpool"})
        self.assertEqual(len(self.list_files("*.keys")), 1)
        self.assertEqual(self.collect(), [])
        self.assertEqual(self.content(), before)
        self.clean()

    def test_a_worker_that_dies_is_replaced(self) -> None:
        self.fill(nodes=300, edges=900)
        before = self.content()
        points = ["keys.after_directory=kill@1", "worker.after_take=kill@2", "worker.after_take=kill@4"]
        for point in points:
            with self.subTest(point):
                self.optimize("--no-compress")
                self.done("optimize", "G", "--compress", "--workers", "2", env={**FORCED, "SLUICE_FAILPOINT": point})
                self.assertEqual(len(self.collect()), 1)
                self.assertEqual(self.content(), before)
                self.clean()


class RepeatedLoads(CodedGraph):
    def measure_edges(self) -> tuple[int, int]:
        [branch] = self.done("status", "G", "--json").document["branches"]
        [edges] = [table for table in branch["types"] if table["type"] == "K"]
        return edges["fragments"], edges["bytes"]

    def load_repeatedly(self, new_nodes: int, loads: int) -> None:
        self.environment.update(FORCED)
        self.load("P=" + self.write_nodes(3000))
        for _ in range(loads):
            nodes = ["P=" + self.write_nodes(new_nodes)] if new_nodes else []
            self.load(*nodes, "K=" + self.write_edges(5000))

    def test_compaction_keeps_endpoints_coded(self) -> None:
        self.load_repeatedly(new_nodes=5, loads=12)
        fragments, size = self.measure_edges()
        self.assertLess(fragments, 8)
        directories = self.collect()
        self.assertLessEqual(len(directories), fragments)
        self.assertLess(size - sum(file.stat().st_size for file in directories), 16 * self.edges)  # a key has 16 bytes
        found = {row["n"]: (row["from"], row["to"]) for row in self.rows("K")}
        for n in range(self.edges):
            nodes = 3000 + 5 * (n // 5000 + 1)
            self.assertEqual(found[n], (make_key(n % nodes), make_key(n * 7919 % nodes)))
        self.clean()

    def test_compaction_stores_a_newer_key_as_text(self) -> None:
        self.load_repeatedly(new_nodes=0, loads=4)
        for _ in range(8):
            self.load("P=" + self.write_nodes(1), "K=" + self.write_edges(5000), "--on-error", "skip")
        self.assertLess(self.measure_edges()[0], 8)
        self.assertEqual(len(self.collect()), 1)
        self.assertEqual({row["from"] for row in self.rows("K")}, set(map(make_key, range(self.nodes))))
        self.clean()

    def test_optimize_leaves_one_of_several_directories(self) -> None:
        self.load_repeatedly(new_nodes=5, loads=4)
        self.assertEqual(len(self.collect()), 4)
        self.optimize()
        self.assertEqual(len(self.collect()), 1)


class Lifetime(CodedGraph):
    def test_status_counts_a_shared_directory_once(self) -> None:
        self.environment.update(FORCED)
        directory = self.code(nodes=300, edges=900)
        [branch] = self.done("status", "G", "--json").document["branches"]
        [edges] = [table for table in branch["types"] if table["type"] == "K"]
        self.assertEqual(edges["bytes"], sum(file.stat().st_size for file in directory.parent.iterdir()))

    def test_a_backup_has_the_directory(self) -> None:
        directory = self.code()
        self.done("backup", "G", "R")
        self.assertEqual([file.name for file in self.list_files("*.keys", "R")], [directory.name])
        self.assertEqual(self.content("R"), self.content())
        self.clean("R")

    def test_a_merge_adopts_fragments_with_their_directory(self) -> None:
        self.environment.update(FORCED)
        self.done("branch", "create", "G", "side")
        self.load("P=" + self.write_nodes(300), "K=" + self.write_edges(5000), "--branch", "side", "--no-compress")
        self.optimize("--branch", "side", "--compress")
        self.load("Q=" + self.write("q.csv", "id\nq\n"))
        self.done("merge", "G", "side")
        self.done("branch", "delete", "G", "side")
        self.assertEqual(len(self.collect()), 1)
        self.assertEqual(len(self.rows("K")), 5000)
        self.clean()


class Damage(CodedGraph):
    def salvage(self) -> set[str]:
        """Returns the edges that are left."""
        self.run_program("salvage", "G", "K", "--into", "S")
        self.clean("S")
        return set(self.content("S")["K"])

    def forget_a_node(self) -> None:
        """Afterwards only the directory has its key, and so cannot be rebuilt."""
        self.done("query", "G", f"MATCH (p:P {{id: '{make_key(0)}'}}) DETACH DELETE p")
        self.optimize("P", "--no-compress")
        self.collect()

    def test_verify_reports_a_directory_once(self) -> None:
        directory = self.code()
        name = str(directory.relative_to(self.path("G")))
        flip_byte(directory, 0.5)
        self.assertEqual(self.find_problems(), [name])
        directory.unlink()
        self.assertEqual(self.find_problems("--quick"), [name])

    def test_a_damaged_batch_of_keys_loses_only_their_edges(self) -> None:
        directory = self.code()
        self.forget_a_node()
        self.done("query", "G", "MATCH ()-[k:K]->() WHERE k.n % 100 = 0 DELETE k")
        before = set(self.content()["K"])
        flip_byte(directory, 0.5)
        left = self.salvage()
        self.assertLess(left, before)
        seen = {json.loads(edge)[end] for edge in left for end in ("from", "to")}
        lost = [json.loads(edge) for edge in before - left]
        self.assertFalse([edge for edge in lost if edge["from"] in seen and edge["to"] in seen])
        self.assertGreater(len(left), 0.9 * len(before) * (1 - DIRECTORY_BATCH / self.nodes) ** 2)

    def test_a_damaged_batch_of_edges_does_not_lose_the_later_ones(self) -> None:
        [fragment] = self.code().parent.glob("*.arrow")
        flip_byte(fragment, 0.3)
        self.assertEqual(len(self.salvage()), self.edges - 8192)

    def test_a_missing_directory_loses_no_node(self) -> None:
        directory = self.code()
        self.forget_a_node()
        directory.unlink()
        self.assertEqual(self.salvage(), set())
        self.assertEqual(len(self.rows("P", "S")), self.nodes - 1)

    def test_a_fragment_that_no_list_names_finds_its_directory(self) -> None:
        directory = self.code()
        before = set(self.content()["K"])
        for page in (directory.parent.parent / "lists").iterdir():
            page.unlink()
        self.assertEqual(self.salvage(), before)


if __name__ == "__main__":
    main()
