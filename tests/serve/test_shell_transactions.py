#!/usr/bin/env python3
"""The shell's transactions go through a running host, by its socket or its URL."""

import json
import os
import subprocess
from typing import Any

from managed import ManagedTest, sluice
from support.program import main

DUMP = """:begin
CREATE RANGE INDEX FOR (n:Person) ON (n.born);
CREATE CONSTRAINT UNIQUE_IMPORT_NAME FOR (node:`UNIQUE IMPORT LABEL`) REQUIRE (node.`UNIQUE IMPORT ID`) IS UNIQUE;
:commit
:begin
:commit
:param rows => [{_id:0, properties:{born:date('1990-01-02')}}, {_id:1, properties:{born:date('1991-03-04')}}]
:begin
UNWIND $rows AS row
CREATE (n:`UNIQUE IMPORT LABEL`{`UNIQUE IMPORT ID`: row._id}) SET n += row.properties SET n:Person;
MATCH (a:`UNIQUE IMPORT LABEL`{`UNIQUE IMPORT ID`: 0}), (b:`UNIQUE IMPORT LABEL`{`UNIQUE IMPORT ID`: 1})
CREATE (a)-[:KNOWS]->(b);
:commit
:begin
MATCH (n:`UNIQUE IMPORT LABEL`) WITH n LIMIT 20000 REMOVE n:`UNIQUE IMPORT LABEL` REMOVE n.`UNIQUE IMPORT ID`;
:commit
:begin
DROP CONSTRAINT UNIQUE_IMPORT_NAME;
:commit
"""
COUNT = "MATCH (n) RETURN count(n) AS n;\n"


class ShellTransactions(ManagedTest):  # type: ignore[misc]
    def setUp(self) -> None:
        super().setUp()
        self.manage(backup={"destination": "copy", "lag_seconds": 0.1})  # so only the host may write

    def create(self, name: str, **settings: Any) -> str:
        """Returns the directory of the new tenant."""
        self.operator.create(name, {"open": True}, **settings)
        return str(self.path("tenants/" + self.operator.show(name)["entry"]))

    def routes(self) -> list[tuple[str, str, dict[str, str]]]:
        """A new tenant for each way to reach one: its name, its address, and the environment."""
        directory = self.create("directory")
        self.create("name")
        self.create("url")
        token = self.operator.grant("url", "app", role="admin")["token"]
        return [
            ("directory", directory, {}),
            ("name", "name", {"SLUICE_SOCKET": self.socket_path}),
            ("url", self.url("url"), {"SLUICE_TOKEN": token}),
        ]

    def rows(self, name: str, text: str) -> list[list[Any]]:
        with sluice.connect(name, socket=self.socket_path) as graph:
            return [list(row) for row in graph.query(text)]

    def script(self, graph: str, text: str, *flags: str, **options: Any) -> Any:
        self.write("script", text)
        with open(self.path("script")) as script:
            return self.command("shell", graph, *flags, stdin=script, **options)

    def test_a_dump_is_restored_once(self) -> None:
        self.write("dump", DUMP)
        for name, address, env in self.routes():
            for _ in range(2):
                self.command("shell", address, "--restore", "dump", env=env)
                found = self.rows(name, "MATCH (a)-[:KNOWS]->(b) RETURN labels(a), a.born.year, b.born.year")
                self.assertEqual(found, [[["Person"], 1990, 1991]], name)
            self.assertEqual(self.rows(name, "SHOW CONSTRAINTS"), [])

    def test_the_output_is_that_of_a_direct_transaction(self) -> None:
        self.command("init", "local", "--open")
        text = (
            f":param v=1\n:begin\nCREATE (a:A {{v: $v}}) RETURN a.v;\n:param v=2\nCREATE (:A {{v: $v}});\n{COUNT}"
            f":rollback\n:begin\n{COUNT}:commit\n"
        )
        direct = self.script("local", text)
        self.assertIn("not yet committed", direct.out)
        for name, address, env in self.routes():
            hosted = self.script(address, text, env=env)
            self.assertEqual((hosted.out, hosted.err), (direct.out, direct.err), name)
            said = self.script(address, ":begin\nCREATE ();\nCREATE ();\n:commit\n", "--json", env=env).out
            first, _, receipt = map(json.loads, said.splitlines())
            self.assertEqual((list(first), receipt["inserted"], receipt["acknowledged"]), (["changes"], 2, True))

    def test_a_failed_transaction_commits_nothing(self) -> None:
        for name, address, env in self.routes():
            for rest, code in ("RETURN nobody;\n:commit", 4), ("SELECT 1;\n:commit", 2), ("", 2):
                self.script(address, ":begin\nCREATE (:A);\n" + rest, code=code, env=env)
            self.assertEqual(self.rows(name, "MATCH (n) RETURN n"), [])

    def test_the_quota_and_read_only_apply(self) -> None:
        graph = self.create("t", acknowledge="local", quota="8M")
        large = ":begin\nUNWIND range(1, 1000) AS i CREATE (:A {v: [j IN range(1, 2000) | rand()]});\n:commit\n"
        self.write("large", large)
        self.assertIn("QUOTA", self.say(self.start("shell", graph, "--restore", "large")).err)
        self.operator.update("t", read_only=True)
        self.assertIn("read-only", self.script(graph, ":begin\nCREATE ();\n:commit\n", code=3).err)
        self.assertEqual(self.script(graph, f":begin\n{COUNT}:commit\n", "--format", "csv").out.split(), ["n", "0"])

    def test_a_transaction_outlasts_a_restart_of_its_host(self) -> None:
        graph = self.create("t")
        self.write("a.csv", "x\n")
        shell = self.start("shell", graph, stdin=subprocess.PIPE)
        first = ":param v=7\n:begin\nLOAD CSV FROM 'file:///a.csv' AS row CREATE (:A {text: row[0], v: $v});\n"
        os.write(shell.stdin.fileno(), first.encode())
        self.assertIn(b"not yet committed", shell.stdout.readline())
        self.server.terminate()  # `end` would take the shell for an orphan
        self.server.wait()
        self.restart()
        os.write(shell.stdin.fileno(), b":param v=8\nCREATE (:A {v: $v});\n:commit\n:quit\n")
        result = self.say(shell)
        self.assertEqual(result.code, 0, result.err)
        self.assertEqual(self.rows("t", "MATCH (a) RETURN a.text, a.v ORDER BY a.v"), [["x", 7], [None, 8]])

    def test_a_changed_read_is_a_conflict(self) -> None:
        shell = self.start("shell", self.create("t"), stdin=subprocess.PIPE)
        os.write(shell.stdin.fileno(), b":begin\nMERGE (:A {v: 1});\n")
        self.assertIn(b"not yet committed", shell.stdout.readline())
        self.rows("t", "CREATE (:A {v: 1})")
        os.write(shell.stdin.fileno(), b":commit\n:quit\n")
        self.assertIn("WRITE_CONFLICT", self.say(shell).err)
        self.assertEqual(self.rows("t", "MATCH (a) RETURN a.v"), [[1]])

    def test_rows_and_indexes_change_together(self) -> None:
        self.script(self.create("t"), ":begin\nCREATE (:A {v: 1});\nCREATE INDEX by_v FOR (a:A) ON (a.v);\n:commit\n")
        self.assertEqual(self.rows("t", "MATCH (a) RETURN a.v"), [[1]])
        self.assertIn(["by_v"], self.rows("t", "SHOW INDEXES YIELD name"))

    def test_a_change_of_the_schema_makes_no_statement_run_again_before_the_commit(self) -> None:
        shell = self.start("shell", self.create("t"), "--json", stdin=subprocess.PIPE)

        def run(text: str) -> None:
            os.write(shell.stdin.fileno(), text.encode())
            self.assertIn(b"changes", shell.stdout.readline())

        self.write("a.csv", "x\n")
        run(":begin\nLOAD CSV FROM 'file:///a.csv' AS row CREATE (:A {v: row[0]});\n")
        os.remove(self.path("a.csv"))  # so that a replay fails
        run("CREATE INDEX by_v FOR (a:A) ON (a.v);\n")
        run("CREATE (:A {v: 'y'});\n")
        self.write("a.csv", "x\n")
        os.write(shell.stdin.fileno(), b":commit\n:quit\n")
        self.assertEqual(self.say(shell).err, "")
        self.assertEqual(self.rows("t", "MATCH (a) RETURN a.v ORDER BY a.v"), [["x"], ["y"]])
        self.assertIn(["by_v"], self.rows("t", "SHOW INDEXES YIELD name"))
        self.assertNotIn("job-failed", self.read("log"))

    def test_unique_checks_can_be_deferred(self) -> None:
        graph = self.create("t")
        self.script(graph, "CREATE CONSTRAINT FOR (a:A) REQUIRE a.v IS UNIQUE;\nCREATE (:A {v: 1, old: true});")
        swap = "CREATE (:A {v: 1});\nMATCH (a:A {old: true}) SET a.v = 2;\n:commit\n"
        self.script(graph, ":begin\n" + swap, code=4)
        self.script(graph, ":begin defer_unique\n" + swap)
        self.assertEqual(self.rows("t", "MATCH (a) RETURN a.v, a.old ORDER BY a.v"), [[1, None], [2, True]])


if __name__ == "__main__":
    main()
