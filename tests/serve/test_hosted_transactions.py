"""Transactions through a host, which the client keeps."""

import json
import uuid
from typing import Any

import support.package  # noqa: F401
from gateway import ApiTest
from support.program import main

import sluice

COUNT = "MATCH (n) RETURN count(*)"


class Transactions(ApiTest):
    def setUp(self) -> None:
        super().setUp()
        self.done("init", "G", "--open")
        self.configure_api("G")
        self.serve()
        self.graph = sluice.connect(self.url(), token="G-write")
        self.addCleanup(self.graph.close)

    def code(self, call: Any, *arguments: Any) -> str:
        with self.assertRaises(sluice.SluiceError) as caught:
            call(*arguments)
        return caught.exception.code

    def test_what_was_seen_is_committed(self) -> None:
        read = "MATCH (q:Q) RETURN q ORDER BY q.at"
        with sluice.connect("G", socket=self.socket_path) as by_socket:
            for graph in (self.graph, by_socket):
                before = graph.query(COUNT).single()[0]
                with graph.transaction(message="both") as tx:
                    made = tx.query("CREATE (:Q {a: $a, r: rand(), u: randomUUID(), at: datetime()})", {"a": b"\xff"})
                    graph.query("CREATE (:Other)")
                    tx.query("MATCH (q:Q) SET q.r = q.r + rand()")
                    seen = tx.query(read).all()
                    self.assertEqual(graph.query(COUNT).single()[0], before + 1)
                self.assertEqual((made.changes.nodes_created, made.receipt), (1, None))
                self.assertEqual([row.q.properties for row in graph.query(read)], [row.q.properties for row in seen])
                self.assertEqual((graph.log()[0].commit, graph.log()[0].message), (tx.receipt.commit, "both"))
                self.assertRaisesRegex(ValueError, "closed", tx.query, "RETURN 1")

    def test_conflicts_failures_and_retries(self) -> None:
        tx = self.graph.transaction()
        tx.query("CREATE (:Q {seen: $n})", {"n": tx.query(COUNT).single()[0]})
        self.graph.query("CREATE (:Other)")
        self.assertEqual(self.code(tx.commit), "WRITE_CONFLICT")
        with self.assertRaisesRegex(sluice.SluiceError, "has ended"), self.graph.transaction() as tx:
            tx.query("CREATE (:Q)")
            self.code(tx.query, "CREATE (:Q) RETURN 1 / 0")
        for repeated in (False, True):
            with self.graph.transaction(operation="order 7") as tx:
                tx.query("CREATE (:Q)")
            self.assertEqual(tx.receipt.repeated, repeated)
        self.assertEqual(self.graph.query(COUNT).single()[0], 2)

    def test_roles_and_bad_records(self) -> None:
        with sluice.connect(self.url(), token="G-read") as reader:
            with reader.transaction() as tx:
                self.assertEqual(tx.query(COUNT).single()[0], 0)
            self.assertIsNone(tx.receipt.commit)
            self.assertEqual(self.code(reader.transaction().query, "CREATE (:Q)"), "PERMISSION")
        unique = "CREATE CONSTRAINT FOR (q:Q) REQUIRE q.a IS UNIQUE"
        with sluice.connect(self.url(), token="G-admin") as admin:
            self.assertEqual(self.code(admin.transaction().query, unique), "USAGE")
        record = {"at": self.graph.log()[0].commit, "operation": str(uuid.uuid4()), "statements": []}

        def send(text: str, token: str = "G-write", **members: Any) -> Any:
            body = {"query": text, "format": "typed", "transaction": {**record, **members}}
            body |= {"op_id": record["operation"]} if text == "COMMIT" else {}
            return self.ask("POST", "query", json.dumps(body), {"Content-Type": "application/json"}, token=token)

        made = {"query": "CREATE (:Q)", "mark": send("CREATE (:Q)").lines[-1]["mark"]}
        self.assertEqual(send("COMMIT", "G-read", statements=[made]).outcome, (403, "PERMISSION"))
        self.assertEqual(send(unique, schema=True).outcome, (403, "PERMISSION"))
        for members, code in (
            ({"statements": [{**made, "query": unique}]}, "PERMISSION"),
            ({"statements": [{**made, "query": unique}], "schema": True}, "PERMISSION"),
            ({"statements": [{**made, "query": "CREATE (:Q), (:Q)"}]}, "WRITE_CONFLICT"),
            ({"statements": [{**made, "mark": "x"}]}, "USAGE"),
            ({"statements": [7]}, "USAGE"),
            ({"statements": [made], "operation": str(uuid.uuid4())}, "USAGE"),
            ({"at": None}, "USAGE"),
        ):
            self.assertEqual(send("COMMIT", **members).outcome[1], code, members)
        admins = {"resume": send(unique, "G-admin", schema=True, keep=True).lines[-1]["kept"]}
        for text in "CREATE (:Q)", "COMMIT":
            self.assertEqual(send(text, **admins).outcome, (404, "NOT_FOUND"))
        self.assertEqual(send("CREATE (:Q)", "G-admin", schema=True, **admins).status, 200)
        self.assertEqual(len(self.graph.log()), 1)
        self.assertEqual(send("COMMIT", statements=[made]).lines[-1]["inserted"], 1)

    def test_a_replay_uses_the_plan_that_the_run_ended_with(self) -> None:
        self.graph.query(
            "CREATE (hub:D) WITH hub UNWIND range(0, 899) AS i CREATE (:A {id: i})-[:USES]->(hub), (:D), (:D) "
            "WITH count(*) AS done MATCH (a:A) UNWIND [7, 5, 3] AS k MATCH (b:A {id: (a.id + k) % 900}) "
            "CREATE (a)-[:PAID]->(b)"
        )
        text = "MATCH (a:A)-[:USES]->(:D)<-[:USES]-(b:A), (a)-[:PAID]->(b) RETURN collect(b.id)"
        record = {"at": self.graph.log()[0].commit, "operation": str(uuid.uuid4())}

        def send(query: str, *statements: Any) -> Any:
            body = {"query": query, "format": "typed", "transaction": {**record, "statements": statements}}
            return self.ask("POST", "query", json.dumps(body), {"Content-Type": "application/json"}, token="G-write")

        mark = send(text).lines[-1]["mark"]
        self.assertTrue(mark.endswith("r"), mark)
        self.assertEqual(send("RETURN 1", {"query": text, "mark": mark}).status, 200)
        self.assertEqual(send("RETURN 1", {"query": text, "mark": mark[:-1]}).outcome[1], "WRITE_CONFLICT")


if __name__ == "__main__":
    main()
