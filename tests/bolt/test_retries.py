"""What makes a driver's retries safe, and the settings that outlast a statement."""

import logging
import os
import subprocess
from typing import Any

import neo4j
from bolting import BEGIN, CLIENTS, COMMIT, IGNORED, PULL, RECORD, RESET, RUN, SUCCESS, BoltTest, message
from support.program import TIMEOUT, main
from support.s3 import Minio, without_aws

logging.getLogger("neo4j").setLevel(logging.CRITICAL)
PAY, PAID = "CREATE (p:Pay {u: randomUUID() + toString(datetime())}) RETURN p.u", "MATCH (p:Pay) RETURN p.u AS u"


class Retries(BoltTest):
    real_time = True  # its clients run freely

    def driver(self, **options: Any) -> Any:
        url = f"bolt://127.0.0.1:{self.port}"
        driver = neo4j.GraphDatabase.driver(url, auth=("G", "G-admin"), telemetry_disabled=True, **options)
        self.addCleanup(driver.close)
        return driver

    def test_an_operation_id_repeats_the_first_rows(self) -> None:
        self.host("G")
        driver, made = self.driver(), []
        with driver.session() as session:
            styles = (lambda query: list(session.run(query)), lambda query: driver.execute_query(query).records)
            for number, run in enumerate(styles):
                payment = neo4j.Query(PAY, {"sluice_op_id": f"pay {number}"})
                made += run(payment)
                self.assertEqual(run(payment), made[-1:])
                with self.assertRaisesRegex(neo4j.exceptions.Neo4jError, "IDEMPOTENCY_CONFLICT"):
                    run(neo4j.Query("CREATE (:Other)", payment.metadata))
                with self.assertRaisesRegex(neo4j.exceptions.ClientError, "non-empty string"):
                    run(neo4j.Query(PAY, {"sluice_op_id": 7}))
                definition: Any = f"CREATE CONSTRAINT FOR (c:C{number}) REQUIRE c.k IS UNIQUE"
                for _ in range(2):
                    run(neo4j.Query(definition, {"sluice_op_id": definition}))
        for routing in "wr":
            found = driver.execute_query(neo4j.Query(PAID, payment.metadata), routing_=routing).records
            self.assertCountEqual([row[0] for row in found], [row[0] for row in made])
        self.end()

    def test_a_row_that_moves_among_its_ties_causes_no_conflict(self) -> None:
        self.host("G")
        driver, first = self.driver(), "MATCH (a:A) RETURN a.k ORDER BY a.r LIMIT 2"
        driver.execute_query("UNWIND range(0, 3) AS k CREATE (:A {k: k, r: 0, z: 0})")
        with driver.session() as session, session.begin_transaction() as tx:
            seen = tx.run(first).value()
            tx.run(PAY).consume()
            driver.execute_query("MATCH (a:A {k: $k}) SET a.z = 1", k=seen[0])
            tx.commit()
        self.assertNotEqual([row[0] for row in driver.execute_query(first).records], seen)
        self.end()

    def test_the_javascript_driver_loses_the_reply_to_a_commit(self) -> None:
        self.host("G")
        words = [
            "node",
            os.path.join(os.path.dirname(os.path.abspath(__file__)), "retry.js"),
            str(self.port),
            "G-write",
        ]
        environment = {**os.environ, "NODE_PATH": CLIENTS + "/node_modules"}
        returned = subprocess.check_output(words, env=environment, text=True, timeout=TIMEOUT)
        self.assertEqual(self.command("query", "G", PAID), [{"u": returned.strip()}])
        self.end()

    def test_a_reset_overtakes_queued_messages(self) -> None:
        self.host("G")
        client = self.bare()
        client.socket.sendall(
            message(RUN, PAY, {}, {}) + message(PULL, {"n": -1}) + message(RESET) + message(BEGIN, {})
        )
        self.assertEqual([client.receive()[0] for _ in range(4)], [IGNORED, IGNORED, SUCCESS, SUCCESS])
        self.assertEqual(self.jobs(), [])
        self.assertEqual(client.ask(RUN, PAY, {}, {})[0], SUCCESS)
        client.socket.sendall(message(COMMIT) + message(RESET))
        self.assertEqual([client.receive()[0] for _ in range(2)], [IGNORED, SUCCESS])
        self.assertEqual(self.command("query", "G", PAID), [])
        self.end()

    def test_a_driver_sets_the_default_for_notifications(self) -> None:
        self.host("G")
        severity, categories = "notifications_min_severity", "notifications_disabled_classifications"
        cases: Any = (
            ({severity: "OFF"}, {}, False),
            ({severity: "OFF"}, {severity: "WARNING"}, True),
            ({categories: ["UNRECOGNIZED"]}, {severity: "WARNING"}, False),
            ({categories: ["UNRECOGNIZED"]}, {categories: ["HINT"]}, True),
        )
        for default, own, warns in cases:
            with self.driver(**default).session(**own) as session:
                self.assertEqual("notifications" in session.run(PAID).consume().metadata, warns, (default, own))
        self.end()

    def test_unfetched_rows_outlast_the_idle_limit(self) -> None:
        self.host("G", idle_seconds=1)
        reader = self.bare()
        self.assertEqual(reader.ask(RUN, "UNWIND [1, 2] AS i RETURN i", {}, {})[0], SUCCESS)
        stalled = self.bare()
        stalled.socket.sendall(b"\0")
        self.assertIsNone(stalled.receive()[0])
        self.assertEqual(reader.ask(PULL, {"n": 1}), (RECORD, b"\x91\1"))
        self.end()

    def test_an_unreachable_store_is_transient(self) -> None:
        store = Minio()
        self.addCleanup(store.close)
        address = f"s3://{store.make_bucket()}/G"
        self.environment = {**without_aws(self.environment), **store.environment, "SLUICE_CACHE_DIR": self.path("own")}
        self.command("init", address, "--open")
        self.configure_bolt("G", graph={"path": address})
        self.serve(env={"AWS_MAX_ATTEMPTS": "1"})
        with self.driver().session() as session:
            session.run(PAY).consume()
            store.kill()
            self.assertRaisesRegex(neo4j.exceptions.TransientError, "storage", session.run, PAID)
        self.end()


if __name__ == "__main__":
    main()
