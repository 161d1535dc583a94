"""Under a large schema, writes with an intent make no files for small tables."""

import contextlib
import glob
import os
import signal

from support.program import ProgramTest, main

EDGES = "MATCH (a)-[r]->(b) RETURN a.k AS a, type(r) AS r, b.k AS b ORDER BY r, a"
NODES = "MATCH (a) RETURN a.k AS k, a.v AS v, id(a) AS id ORDER BY k"


class WideWrites(ProgramTest):  # type: ignore[misc]
    def setUp(self) -> None:
        super().setUp()
        self.environment["SLUICE_TEST_LARGE_SCHEMAS"] = "1"
        self.done("init", "G", "--open")
        for label in "AB":
            self.ask(f"CREATE CONSTRAINT FOR (n:{label}) REQUIRE n.k IS UNIQUE")
        self.load(":A=" + self.write("a.csv", "k,v\n1,1\n2,2\n3,3\n"), ":B=" + self.write("b.csv", "k,v\n4,4\n"))

    def ask(self, statement: str, *words: str, graph: str = "G") -> list[tuple[object, ...]]:
        return [tuple(row.values()) for row in self.done("query", graph, statement, "--json", *words).lines]

    def expect_tables(self, count: int) -> None:
        self.assertEqual(len(os.listdir(self.path("G/tables"))), count)
        self.clean()

    def edges(self) -> list[str]:
        return [":R=" + self.write(f"r{i}.csv", f"from.k,to.k\n{i % 3 + 1},4\n4,{i % 3 + 1}\n") for i in range(6)]

    def kill(self, point: str, *words: str) -> None:
        """With all its processes, so that only recovery can finish it."""
        writer = self.start(*words, env={"SLUICE_FAILPOINT": point + "=stop"})
        stopped = self.stopped_process(writer)
        for pid in dict.fromkeys([writer.pid, stopped]):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        self.finish(writer)

    def test_loads_and_a_revert(self) -> None:
        self.load(":A=" + self.write("a.csv", "k,v\n2,20\n5,5\n"), "--mode", "upsert")
        before, head = self.ask(NODES), self.done("log", "G", "--json").lines[0]["commit"]
        self.assertEqual([row[:2] for row in before], [(1, 1), (2, 20), (3, 3), (4, 4), (5, 5)])
        self.load(":A=" + self.write("a.csv", "k,v\n6,6\n1,0\n7,7\n"), "--on-error", "skip")
        self.assertEqual([row[1] for row in self.ask(NODES)], [1, 20, 3, 4, 5, 6, 7])
        self.done("revert", "G", "--to", head)  # lists a fragment with a deleted row again
        self.assertEqual(self.ask(NODES), before)
        self.expect_tables(0)
        self.done("backup", "G", "copy")
        self.assertEqual(self.ask(NODES, graph="copy"), before)

    def test_one_text_names_other_endpoints_by_other_properties(self) -> None:
        self.ask("CREATE CONSTRAINT FOR (n:B) REQUIRE n.w IS UNIQUE")
        self.ask("MATCH (b:B) SET b.w = 1")
        self.load(":R=" + self.write("r.csv", "from.k,to.w\n1,1\n"), ":S=" + self.write("s.csv", "from.w,to.k\n1,1\n"))
        self.assertEqual(self.ask(EDGES), [(1, "R", 4), (4, "S", 1)])

    def test_removing_directories_fails_no_other_writer(self) -> None:
        edges, rounds = self.edges(), 40 if os.environ.get("SLUICE_LONG") else 3
        for _ in range(rounds):
            jobs = [("load", "G", *edges), ("gc", "G"), ("load", "G", *edges), ("optimize", "G"),
                    ("query", "G", "MATCH (a {k: 1}), (b:B) CREATE (a)-[:R]->(b)")]
            for writer in [self.start(*job) for job in jobs]:
                ended = self.finish(writer)
                self.assertEqual(ended.code, 0, ended.err)
        self.assertEqual(len(self.ask(EDGES)), 25 * rounds)
        self.clean()

    def test_no_row_stays_in_a_slot_where_purge_would_miss_it(self) -> None:
        self.load(":A=" + self.write("a.csv", "k,text\n8,a secret\n"), "--branch", "new", "--create-branch")
        self.assertEqual(self.ask("MATCH (a {k: 8}) RETURN a.text", "--branch", "new"), [("a secret",)])
        with open(self.path("G/intents"), "rb") as intents:
            self.assertFalse(b"a secret" in intents.read())
        self.expect_tables(0)

    def test_recovery_publishes_the_rows_of_a_load(self) -> None:
        for point, count in ("arm.after_side_file", 0), ("arm.after", 12):
            self.kill(point, "load", "G", *self.edges())
            self.assertEqual(len(glob.glob(self.path("G/tables/*/fragments/*"))), 2)  # not one for each input
            self.assertEqual(self.ask(EDGES), [])
            self.done("recover", "G")
            self.assertEqual(len(self.ask(EDGES)), count)
            self.done("gc", "G")
            self.expect_tables(0)

    def test_a_merge_with_a_large_table_deletes_its_source_after_a_kill(self) -> None:
        self.done("branch", "create", "G", "side")
        self.load(*self.edges(), "--branch", "side")
        self.ask("UNWIND range(1, 3000) AS i CREATE (:Large {i: i})", "--branch", "side")
        self.ask("CREATE (:A {k: 9})")
        edges = self.ask(EDGES, "--branch", "side")
        self.kill("arm.after", "merge", "G", "side", "--delete-source")
        self.done("recover", "G")
        self.assertEqual((self.ask(EDGES), len(edges)), (edges, 12))
        self.refused(8, "log", "G", "--branch", "side")
        self.expect_tables(1)


if __name__ == "__main__":
    main()
