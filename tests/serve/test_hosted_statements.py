"""The operation query on a host: over HTTP, through the socket, from the command and from Python."""

import json
from typing import Any

import support.package  # noqa: F401
from gateway import ApiTest
from support.program import main

import sluice

COUNT = "MATCH (n) RETURN count(*) AS n"
MANY = "UNWIND range(1, 100000) AS a UNWIND range(1, 100000) AS b RETURN b"


class Hosted(ApiTest):
    def setUp(self) -> None:
        super().setUp()
        self.done("init", "G", "--open")
        self.configure_api("G")
        self.serve()

    def client(self, *words: str, **options: Any) -> Any:
        result = self.say(self.start(*words, **options))
        self.assertEqual(result.code, 0, result.err)
        return result

    def test_http(self) -> None:
        body = json.dumps(
            {
                "query": "CREATE (p:P {name: $name, born: $born}) RETURN p.born AS born",
                "params": {"name": "Ann", "born": {"$date": "2020-01-31"}},
            }
        )
        headers = {"Content-Type": "application/json", "Idempotency-Key": "ann"}
        self.assertEqual(self.ok("POST", "query", body, headers, token="G-write").lines, [{"born": "2020-01-31"}])
        self.assertTrue(self.ok("POST", "query", body, headers, token="G-write", format="typed").lines[-1]["repeated"])
        self.assertEqual(self.ok("GET", "log").lines[0]["actor"], "G-write")
        self.assertEqual(
            self.ok("POST", "query", "CREATE (:Q)", token="G-write").document["changes"]["nodes_created"], 1
        )
        self.assertEqual(self.ok("GET", "query", token="G-read", query=COUNT).lines, [{"n": 2}])
        self.assertEqual(
            self.ok("POST", "query", "RETURN $x AS `set`", {"Accept": "text/csv"}, token="G-read", param="x=1").body,
            b"set\n1\n",
        )
        self.assertEqual(self.ask("POST", "query", "RETURN nobody").outcome, (400, "INPUT_SYNTAX"))
        self.assertEqual(self.ask("POST", "query", "CREATE (:Q)", format="arrow").outcome, (400, "USAGE"))
        self.assertEqual(self.ask("GET", "query", query="CREATE (:Q)").outcome, (405, "USAGE"))
        self.assertEqual(self.ask("POST", "query", "CREATE (:Q)", at="2").status // 100, 4)
        self.assertEqual(self.ok("POST", "query", COUNT).lines, [{"n": 2}])

    def test_a_read_token_cannot_write(self) -> None:
        for text in (
            "CREATE (:Q)",
            "/* x */ merge (q:Q) RETURN q",
            "CALL { CREATE (:Q) }",
            "FOREACH (i IN [1] | CREATE (:Q))",
            "CREATE CONSTRAINT FOR (q:Q) REQUIRE q.a IS UNIQUE",
        ):
            self.assertEqual(self.ask("POST", "query", text, token="G-read").outcome, (403, "PERMISSION"), text)
        self.ok("POST", "query", "EXPLAIN CREATE (:Q)", token="G-read")
        self.assertEqual(len(self.ok("GET", "log").lines), 1)

    def test_a_constraint_needs_admin(self) -> None:
        rest = "FOR (q:Q) REQUIRE q.a IS UNIQUE"
        for text in (f"CREATE CONSTRAINT {rest}", f"// x\ncreate /* y */\u00a0constraint named IF NOT EXISTS {rest}"):
            self.assertEqual(self.ask("POST", "query", text, token="G-write").outcome, (403, "PERMISSION"), text)
        self.assertEqual(self.ask("GET", "query", query=f"CREATE CONSTRAINT {rest}").outcome, (405, "USAGE"))
        self.assertEqual(len(self.ok("GET", "log").lines), 1)
        self.ok("POST", "query", "CREATE (:Constraint {constraint: 1})", token="G-write")
        made = self.ok("POST", "query", f"CREATE /* y */ CONSTRAINT {rest}", token="G-admin")
        self.assertEqual(made.document["changes"]["constraints_added"], 1)
        self.assertEqual(self.ask("POST", "query", "DROP CONSTRAINT Q_a", token="G-write").outcome, (403, "PERMISSION"))
        self.ok("POST", "query", "DROP CONSTRAINT Q_a", token="G-admin")

    def test_the_command_and_the_socket(self) -> None:
        self.assertIn("nodes created: 1", self.client("query", "G", "CREATE (:Q)").out)
        self.assertEqual([job["command"] for job in self.jobs()], ["query"])
        token = {"SLUICE_TOKEN": "G-write"}
        self.assertEqual(
            self.client("query", self.url(), "CREATE (q:Q {a: $a}) RETURN q.a AS a", "--param", "a=1", env=token).out,
            "a\n1\n",
        )
        connection = self.connect()
        self.addCleanup(connection.close)
        self.assertEqual(connection.submit("G", "query", {"query": "CREATE (:Q)"}).receive()["result"]["exit"], 0)
        self.assertEqual(
            connection.ask("submit", graph="G", command="query", words=["G", "CREATE (:Q)"])["result"]["exit"], 0
        )
        with open(self.path(self.write("script", f":schema\n{COUNT};\n"))) as script:
            self.assertRegex(
                self.client("shell", self.url(), env=token, stdin=script).out, r'(?s)"open": true.*\nn\n4\n$'
            )

    def test_a_write_returns_many_rows(self) -> None:
        rows = self.ok("POST", "query", "CREATE (:Q) WITH 1 AS one UNWIND range(1, 200000) AS a RETURN a").lines
        self.assertEqual((len(rows), rows[-1]), (200000, {"a": 200000}))

    def test_python(self) -> None:
        for graph in (sluice.connect(self.url(), token="G-write"), sluice.connect("G", socket=self.socket_path)):
            with graph, graph.snapshot() as before:
                made = graph.query(
                    "CREATE (q:Q {a: $a}) RETURN q", {"a": b"\xff"}, message="m", timeout=9.5, memory="64M"
                )
                self.assertEqual((made.single().q["a"], made.changes.nodes_created), (b"\xff", 1))
                self.assertEqual(made.receipt.commit, graph.log()[0].commit)
                self.assertEqual(graph.query(COUNT).single().n, before.query(COUNT).single().n + 1)
                self.assertRaises(sluice.SluiceError, before.query, "CREATE (:Q)")
                with graph.query(MANY) as streaming:
                    self.assertIn((20000,), iter(streaming))


if __name__ == "__main__":
    main()
