"""salvage rebuilds a damaged key directory from the keys of the nodes, and only if the result is the very same file."""

import os
import shutil
from collections.abc import Callable
from pathlib import Path

from maintain.test_key_directories import FORCED, CodedGraph, flip_byte, make_key
from support.program import main

DAMAGES: dict[str, Callable[[Path], object]] = {
    "missing": Path.unlink,
    "truncated": lambda path: os.truncate(path, path.stat().st_size // 2),
    "footer": lambda path: flip_byte(path, 1 - 100 / path.stat().st_size),
    "batch": lambda path: flip_byte(path, 0.5),
}


class DirectorySalvage(CodedGraph):
    def setUp(self) -> None:
        super().setUp()
        os.mkdir(self.path("temporary"))
        self.environment["TMPDIR"] = self.path("temporary")

    def code_few(self) -> Path:
        self.environment.update(FORCED)
        self.load("P=" + self.write_nodes(300), "K=" + self.write_edges(3000))
        [directory] = self.list_files("*.keys")
        return directory

    def add_nodes(self, count: int) -> None:
        self.load("P=" + self.write_nodes(count))

    def delete_node(self, number: int) -> None:
        self.done("query", "G", f"MATCH (p:P {{id: '{make_key(number)}'}}) DETACH DELETE p")

    def drop_deleted_nodes(self) -> None:
        self.optimize("P", "--no-compress")

    def read_graph(self) -> dict[Path, bytes]:
        return {path: path.read_bytes() for path in Path(self.path("G")).rglob("*") if path.is_file()}

    def assert_rebuilt(
        self, *directories: Path, damage: str = "missing", edges: str = "K", branch: str = "main"
    ) -> None:
        expected = sorted(map(str, self.rows(edges, "G", "--branch", branch)))
        for directory in directories:
            directory.chmod(0o644)
            DAMAGES[damage](directory)
        self.refused(6, "scan", "G", edges, "--branch", branch)
        files = self.read_graph()
        report = self.done("salvage", "G", edges, "--branch", branch, "--into", "S", "--json").document
        self.assertEqual((report["whole"], report["losses"], report["lost_rows"]), (True, [], 0))
        self.assertEqual(sorted(map(str, self.rows(edges, "S"))), expected)
        self.assertTrue(self.read_graph() == files)
        self.assertEqual(os.listdir(self.path("temporary")), [])
        self.clean("S")
        shutil.rmtree(self.path("S"))

    def test_each_kind_of_damage(self) -> None:
        directory = self.code()
        intact = directory.read_bytes()
        for damage in DAMAGES:
            with self.subTest(damage):
                self.assert_rebuilt(directory, damage=damage)
            directory.write_bytes(intact)

    def test_the_directories_of_a_load_with_two_node_types(self) -> None:
        """The URLs have a table of symbols, which later batches inherit."""
        urls = [f"https://example.org/{'people/' * (i % 5)}{i * 7919}" for i in range(13000)]
        nodes = self.write_nodes(5000)
        rows = (f"{urls[i * 31 % len(urls)]},{make_key(i % self.nodes)}\n" for i in range(40000))
        self.write("q.csv", "id\n" + "".join(url + "\n" for url in urls))
        self.load("P=" + nodes, "Q=q.csv", "L=" + self.write("l.csv", "from,to\n" + "".join(rows)))
        first, second = self.collect()
        self.assert_rebuilt(first, second, edges="L")

    def test_nodes_were_added_and_the_history_has_expired(self) -> None:
        self.code_few()
        self.add_nodes(1000)
        self.load("K=" + self.write_edges(20000))
        self.add_nodes(2000)
        self.optimize("P", "--compress")
        first, second = self.collect()
        self.assert_rebuilt(first, second)

    def test_nodes_were_deleted_before_and_added_afterwards(self) -> None:
        self.add_nodes(50)
        self.delete_node(7)
        self.environment.update(FORCED)
        rows = (f"{make_key(10 + i % 40)},{make_key(3)},{i}\n" for i in range(3000))
        self.load("K=" + self.write("k.csv", "from,to,n\n" + "".join(rows)))
        self.add_nodes(5)
        self.assert_rebuilt(*self.collect())

    def test_deleted_nodes_are_still_in_their_fragment(self) -> None:
        self.code_few()
        self.delete_node(7)
        self.delete_node(8)
        self.add_nodes(5)
        self.done("query", "G", f"CREATE (:P {{id: '{make_key(7)}'}})")
        self.assert_rebuilt(*self.collect())

    def test_only_a_retained_state_has_the_deleted_nodes(self) -> None:
        self.add_nodes(1)
        directory = self.code_few()
        for number in range(5):
            self.delete_node(number)
            self.drop_deleted_nodes()
            self.add_nodes(1)
        self.assert_rebuilt(directory)

    def test_that_state_is_on_the_parent_of_the_branch(self) -> None:
        directory = self.code_few()
        self.delete_node(7)
        self.drop_deleted_nodes()
        self.done("branch", "create", "G", "side")
        self.load("P=" + self.write_nodes(1), "--branch", "side")
        self.assert_rebuilt(directory, branch="side")

    def test_the_log_is_lost_too(self) -> None:
        directory = self.code_few()
        before = self.content()["K"]
        directory.unlink()
        shutil.rmtree(self.path("G/branches"))
        self.refused(6, "salvage", "G", "K", "--into", "S")
        self.assertEqual(self.content("S")["K"], before)

    def test_as_many_other_keys_are_not_taken_for_the_lost_ones(self) -> None:
        directory = self.code_few()
        self.delete_node(7)
        self.add_nodes(1)
        self.drop_deleted_nodes()
        self.assertEqual(self.collect(), [directory])
        edges = len(self.rows("K"))
        directory.unlink()
        report = self.refused(6, "salvage", "G", "K", "--into", "S", "--json").lines[0]
        self.assertEqual((report["rows"], report["lost_rows"]), ({"P": 300, "K": 0}, edges))
        self.assertIn(directory.name, str(report["losses"]))

    def test_an_unusable_temporary_directory_is_no_loss(self) -> None:
        self.code_few().unlink()
        os.symlink(self.path("temporary"), self.path("link"))
        result = self.refused(7, "salvage", "G", "K", "--into", "S", env={"TMPDIR": self.path("link")})
        self.assertIn("set TMPDIR", result.err)
        self.done("salvage", "G", "K", "--into", "S")


if __name__ == "__main__":
    main()
