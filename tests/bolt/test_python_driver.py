"""Neo4j's Python driver against a host: values, transactions, access and limits."""

import contextlib
import datetime
import logging
import math
import os
import signal
import threading
from typing import Any

import neo4j
import pytz
from bolting import ENDLESS, BoltTest
from gateway import entry, free_port
from neo4j.exceptions import AuthError, ClientError, Neo4jError, ServiceUnavailable, TransientError
from neo4j.spatial import CartesianPoint, WGS84Point
from neo4j.time import Date, DateTime, Duration, Time
from support.program import main
from support.seeds import noise

logging.getLogger("neo4j").setLevel(logging.CRITICAL)
ROME = pytz.timezone("Europe/Rome")
STRUCTURES = {
    "date('1969-07-20')": Date(1969, 7, 20),
    "localtime('23:59:59.999999999')": Time(23, 59, 59, 999999999),
    "time('00:30-05:30')": Time(0, 30, tzinfo=pytz.FixedOffset(-330)),
    "localdatetime('1901-02-03T04:05:06.000000007')": DateTime(1901, 2, 3, 4, 5, 6, 7),
    "datetime('1969-12-31T23:59:59.5+02:00')": DateTime(1969, 12, 31, 23, 59, 59, 500000000, pytz.FixedOffset(120)),
    "datetime('2026-10-25T02:30+02:00[Europe/Rome]')": ROME.localize(datetime.datetime(2026, 10, 25, 2, 30), True),
    "datetime('2026-10-25T02:30+01:00[Europe/Rome]')": ROME.localize(datetime.datetime(2026, 10, 25, 2, 30), False),
    "duration('P1Y2M3DT4.000000005S')": Duration(months=14, days=3, seconds=4, nanoseconds=5),
    "duration('P-1M2DT-0.25S')": Duration(months=-1, days=2, milliseconds=-250),
    "point({x: 1, y: -2.5})": CartesianPoint((1, -2.5)),
    "point({x: 1, y: 2, z: 3e300})": CartesianPoint((1, 2, 3e300)),
    "point({longitude: 12.5, latitude: 55.7})": WGS84Point((12.5, 55.7)),
    "point({longitude: 12.5, latitude: 55.7, height: 9})": WGS84Point((12.5, 55.7, 9)),
}


class Driver(BoltTest):
    def driver(self, token: str = "G-admin", user: str = "neo4j", scheme: str = "bolt", **options: Any) -> Any:
        driver = neo4j.GraphDatabase.driver(
            f"{scheme}://127.0.0.1:{self.port}", auth=(user, token), telemetry_disabled=True, **options
        )
        self.addCleanup(driver.close)
        return driver

    def value(self, driver: Any, text: Any, database: str | None = None, **parameters: Any) -> Any:
        with driver.session(database=database) as session:
            return session.run(text, parameters).single(strict=True)[0]

    def code(self, driver: Any, text: Any, database: str | None = None, **parameters: Any) -> str:
        with self.assertRaises(Neo4jError) as caught:
            self.value(driver, text, database, **parameters)
        return str(caught.exception.code).removeprefix("Neo.ClientError.")

    def test_values_and_entities(self) -> None:
        self.host("G")
        driver = self.driver(scheme="neo4j")
        self.assertRegex(driver.get_server_info().agent, r"^Sluice/\d")
        integers = [sign * 2**bits + step for bits in (4, 7, 15, 31, 62) for sign in (1, -1) for step in (-1, 0)]
        sized = [
            make(size) for size in (0, 15, 16, 255, 256, 65536) for make in ("é".__mul__, b"\xfe".__mul__, [1].__mul__)
        ]
        maps = [
            {"$date": "x"},
            {"$node": 1, "b": 2},
            {"$map": {"$bytes": b""}},
            {"$x": 1},
            {"$point": "SRID=7203;POINT(1 2)"},
            {"$point": [1, 2]},
            {str(i): {} for i in range(300)},
        ]
        plain = [
            None,
            True,
            False,
            -(2**63),
            2**63 - 1,
            1.0,
            1e300,
            -0.0,
            -math.inf,
            'a"\\,:[{\n\x01😀',
            [[{"a": [None]}]],
        ]
        for values in (integers, *sized, maps, plain):
            self.assertEqual(
                repr(self.value(driver, "RETURN $v", v=values)),
                repr(values) if values is not maps else repr([dict(sorted(one.items())) for one in maps]),
            )
        self.assertTrue(math.isnan(self.value(driver, "RETURN $v", v=math.nan)))
        self.assertEqual(self.value(driver, r"RETURN 'a\u0000b'"), "a\0b")
        self.assertEqual(
            str(self.value(driver, "RETURN reduce(l = 1, i IN range(1, 90) | [l])")), "[" * 90 + "1" + "]" * 90
        )
        for literal, value in STRUCTURES.items():
            back, equal = self.value(driver, f"RETURN [{literal}, {literal} = $v]", v=value)
            self.assertEqual(
                (back, str(getattr(back, "tzinfo", 0)), equal), (value, str(getattr(value, "tzinfo", 0)), True)
            )

        made = driver.execute_query(
            "CREATE p = (a:A:B $a)-[r:R {n: 1}]->(:C)<-[:S]-(:C) RETURN p, r, id(a), elementId(a)",
            a={f"{i:02}": value for i, value in enumerate(STRUCTURES.values())},
        )
        counters = made.summary.counters
        self.assertEqual((counters.nodes_created, counters.relationships_created, counters.properties_set), (3, 2, 14))
        self.assertEqual((made.summary.query_type, made.summary.database), ("rw", "G"))
        path, r, number, element = made.records[0]
        first, second, third = path.nodes
        self.assertEqual((first.id, first.element_id, first.labels), (number, element, {"A", "B"}))
        self.assertEqual(
            [(one.type, one.start_node, one.end_node) for one in path], [("R", first, second), ("S", third, second)]
        )
        self.assertEqual((r, dict(r)), (path.relationships[0], {"n": 1}))
        by_id = "MATCH (n) WHERE elementId(n) = $id RETURN n"
        self.assertEqual(list(self.value(driver, by_id, id=element).values()), list(STRUCTURES.values()))
        self.assertIn("SeekElementId", str(driver.execute_query("EXPLAIN " + by_id, id=element).summary.plan))

        with driver.session(fetch_size=7) as session, session.begin_transaction() as tx:
            results = [tx.run("UNWIND range(1, $n) AS i RETURN i, $pad", n=n, pad="x" * 900) for n in (400, 14, 30)]
            self.assertEqual([row[0] for row in results[0]], list(range(1, 401)))  # through a temporary file
            self.assertEqual(results[2].consume().query_type, "r")
            self.assertEqual(len(list(results[1])), 14)
        self.assertIn(
            "no label `Z`", driver.execute_query("MATCH (n:Z) RETURN n").summary.notifications[0]["description"]
        )
        summary = driver.execute_query("MATCH ()-[:R {n: $n}]->() RETURN 1", n=True).summary
        self.assertIn("comparison with a Boolean from $n", summary.notifications[0]["description"])
        self.assertIs(self.value(driver, "CALL db.ping()"), True)
        self.assertEqual(self.value(driver, "CALL dbms.components() YIELD versions RETURN versions"), ["5.26.0"])

        for text, parameters, code in (
            ("RETURN", {}, "Statement.SyntaxError"),
            ("RETURN $x", {}, "Statement.ParameterMissing"),
            ("RETURN 1 / $x", {"x": 0}, "Statement.ArithmeticError"),
            ("RETURN $x", {"x": WGS84Point((1, 91))}, "Statement.ArgumentError"),
            ("RETURN 1\0", {}, "Statement.ArgumentError"),
            ("CALL apoc.absent()", {}, "Procedure.ProcedureNotFound"),
            ("MATCH (a:A) DELETE a", {}, "Schema.ConstraintValidationFailed"),
            ("RETURN 1" + ",1" * 2**21 + ",1", {}, "Transaction.TransactionValidationFailed"),
        ):
            self.assertEqual(self.code(driver, text, **parameters), code, text)
        self.end()

    def test_transactions(self) -> None:
        self.host("G")
        driver = self.driver(initial_retry_delay=0.001)
        constraint = "CREATE CONSTRAINT FOR (c:C) REQUIRE c.k IS UNIQUE"
        with driver.session() as session:
            with (
                self.assertRaisesRegex(ClientError, "ForbiddenDueToTransactionType"),
                session.begin_transaction() as tx,
            ):
                tx.run(constraint)
                tx.run("CREATE (:C)")
            self.assertEqual(list(session.run("SHOW CONSTRAINTS")), [])
            self.assertEqual(driver.execute_query(constraint).summary.counters.constraints_added, 1)
            with session.begin_transaction(metadata={"message": "the first"}) as tx:
                tx.run("CREATE (:C {k: 1, n: 0})")
                self.assertEqual(tx.run("MATCH (c:C) RETURN count(c)").value(), [1])
                self.assertEqual(self.value(driver, "MATCH (c:C) RETURN count(c)"), 0)
            newest = self.command("log", "G")[0]
            self.assertEqual((newest["message"], newest["actor"]), ("the first", "G-admin"))
            self.assertEqual(session.last_bookmarks().raw_values, {newest["commit"]})
            with self.assertRaisesRegex(neo4j.exceptions.ConstraintError, "already exists with label"):
                driver.execute_query("CREATE (:C {k: 1})")
            with session.begin_transaction() as tx:
                tx.run("MATCH (c:C) DELETE c")
                tx.rollback()

            seen = []

            def double(tx: Any) -> None:
                seen.append(tx.run("MATCH (c:C {k: 1}) RETURN c.n").single()[0])
                if len(seen) == 1:
                    self.value(driver, "MATCH (c:C {k: 1}) SET c.n = 21 RETURN 1")
                    self.assertEqual(tx.run("MATCH (c:C {k: 1}) RETURN c.n").single()[0], 0)
                tx.run("MATCH (c:C {k: 1}) SET c.n = $n", n=2 * seen[-1])

            session.execute_write(double)
            self.assertEqual(seen, [0, 21])
            with self.assertRaisesRegex(ClientError, "Statement.AccessMode"):
                session.execute_read(lambda tx: tx.run("CREATE (:C)").consume())
        add = "MATCH (c:C {k: 1}) SET c.n = c.n + 1 RETURN c.n"
        threads = [threading.Thread(target=driver.execute_query, args=(add,)) for _ in range(3)]
        for step in (threading.Thread.start, threading.Thread.join):
            for thread in threads:
                step(thread)
        for text in (ENDLESS + "RETURN c", ENDLESS + "CREATE (:C)"):
            self.assertEqual(self.code(driver, neo4j.Query(text, timeout=0.05)), "Transaction.TransactionTimedOut")
        self.assertEqual(self.value(driver, "MATCH (c:C) RETURN collect(c.n)"), [45])
        self.assertEqual(driver.execute_query("MATCH (c:C) DELETE c").summary.counters.nodes_deleted, 1)
        self.end()

    def test_a_kept_runner_plans_a_transaction_as_the_one_that_commits_it(self) -> None:
        self.host("G")
        driver = self.driver()
        pairs = "MATCH (a:A), (b:B) RETURN collect([a.i, b.i])"
        self.value(
            driver,
            "UNWIND range(1, 4) AS i CREATE (:A {i: i}), (:B {i: i}) WITH count(*) AS n CREATE (:B {i: 5}) RETURN n",
        )
        self.value(driver, pairs)
        self.value(driver, "CREATE (:A {i: 5}), (:A {i: 6}) RETURN 1")
        with driver.session() as session, session.begin_transaction() as tx:
            tx.run("CREATE (:C {n: $n})", n=len(tx.run(pairs).single()[0]))
        self.assertEqual(self.value(driver, "MATCH (c:C) RETURN c.n"), 30)
        self.end()

    def test_tokens_roles_and_branches(self) -> None:
        limited = {**entry("limited", "write"), "branches": ["dev/*"]}
        old = {**entry("old", "read"), "expires": "2020-01-01T00:00:00Z"}
        api = {"listen": f"127.0.0.1:{free_port()}", "tokens": [entry("operator", "operator")], "access_log": True}
        self.host("G", "F", more=[limited, old], host={"api": api})
        self.command("branch", "create", "G", "dev/a")
        for token, user in (("wrong", "G"), ("G-read", "F"), ("old", "G"), ("", "G")):
            self.assertRaises(AuthError, self.driver(token, user).verify_connectivity)
        self.assertEqual(self.code(self.driver("operator"), "RETURN 1"), "Security.Forbidden")
        self.assertEqual(self.code(self.driver("G-read"), "CREATE (:N)"), "Security.Forbidden")
        writer = self.driver("G-write", scheme="neo4j")
        self.assertEqual(self.code(writer, "CREATE INDEX FOR (n:N) ON (n.a)"), "Security.Forbidden")
        for database in ("F", "absent", "G/absent", "G/"):
            self.assertEqual(self.code(writer, "RETURN 1", database), "Database.DatabaseNotFound", database)
        on_branch, count = self.driver("limited", "G/dev/a", "neo4j"), "MATCH (n) RETURN count(n)"
        on_branch.execute_query("CREATE (:N)")
        self.assertEqual(self.code(on_branch, count, "G"), "Security.Forbidden")
        self.assertEqual(self.value(on_branch, count, "neo4j/dev/a"), 1)
        self.assertEqual(
            [self.value(writer, count, name) for name in (None, "neo4j", "G/main", "G/dev/a")], [0, 0, 0, 1]
        )
        self.assertEqual(self.driver("F-read").execute_query(count).summary.database, "F")
        with writer.session(auth=("F", "F-read")) as session:  # on a connection of the pool
            self.assertEqual(session.run(count).consume().database, "F")

        with on_branch.session() as session:
            tx = session.begin_transaction()
            tx.run("CREATE (:N)").consume()
            self.configure_bolt("G", "F", host={"api": api})
            self.reload()
            self.assertRaises(AuthError, tx.commit)
        self.assertEqual(self.value(writer, count, "G/dev/a"), 1)
        self.assertEqual(self.read("log").count("event=bolt-serving"), 1)
        self.assertRegex(self.read("log"), r"event=refused operation=logon by=- graph=0 status=0 code=PERMISSION")
        self.assertRegex(self.read("log"), r"event=bolt-request operation=commit by=token:\w+ graph=\d code=OK")
        self.assertRegex(self.fetch("/metrics")[1], r'sluice_bolt_requests_total\{code="PERMISSION"\} 1\d\n')
        self.end()

    def test_a_shared_token_needs_a_user_and_a_revoked_one_gets_no_more_rows(self) -> None:
        self.host("G", "F", more=[entry("shared", "write"), {**entry("limited", "read"), "branches": ["dev/*"]}])
        self.assertRaisesRegex(AuthError, "several graphs", self.driver("shared").verify_connectivity)
        self.assertRaisesRegex(ClientError, "GRAPH/BRANCH", self.value, self.driver("limited", "G"), "RETURN 1")
        driver, rows = self.driver("shared", "G"), "UNWIND range(1, 9) AS i "
        with driver.session(fetch_size=2) as reader, driver.session(fetch_size=2, database="F") as writer:
            read, written = reader.run(rows + "RETURN i"), writer.run(rows + "CREATE (:N) RETURN i")
            self.assertEqual([next(read)[0] for _ in range(3)], [1, 2, 3])
            self.configure_bolt("G", "F")
            self.reload()
            self.assertRaises(AuthError, list, read)
            self.assertRaisesRegex(Neo4jError, "the write was committed", list, written)
        self.end()

    def test_large_parameters(self) -> None:
        self.host("G", host={"max_statement": "8M"})
        driver, quotes = self.driver(), '"' * (3 << 20)  # twice as large as JSON
        rows = [{"id": i, "name": f"person {i}"} for i in range(50000)]
        self.assertEqual(self.value(driver, "UNWIND $rows AS row RETURN sum(row.id)", rows=rows), 49999 * 25000)
        self.assertRaisesRegex(ClientError, "at most 8388608", self.value, driver, "RETURN 1", a=quotes * 3)
        with driver.session() as session:
            with session.begin_transaction() as tx:
                tx.run("CREATE (:N {n: size($a)})", a=quotes[:600000])
                self.assertEqual(tx.run("MATCH (n:N) SET n.n = n.n + $a RETURN n.n", a=1).single()[0], 600001)
            tx = session.begin_transaction()
            self.assertEqual(tx.run("RETURN size($a)", a=quotes * 2).single()[0], 6 << 20)
            self.assertRaisesRegex(ClientError, "at most 8388608", tx.run, "RETURN 1", a=quotes)
        self.assertEqual(self.value(driver, "MATCH (n:N) RETURN n.n"), 600001)
        self.end()

    def test_a_transaction_ends_with_its_branch_or_its_state(self) -> None:
        self.host("G")
        driver, create = self.driver(), "CREATE (:N) RETURN 1"
        self.value(driver, create)
        self.command("branch", "create", "G", "b")
        with driver.session(database="G/b") as session:
            for own_commits in (0, 1):
                for _ in range(own_commits):
                    self.value(driver, create, "G/b")
                tx = session.begin_transaction()
                tx.run("CREATE (:Old)").consume()
                for verb in ("delete", "create"):
                    self.command("branch", verb, "G", "b")
                self.assertRaisesRegex(TransientError, "deleted and created again", tx.commit)
            with session.begin_transaction() as tx:  # at a commit that the branch has from main
                tx.run(create).consume()
                tx.run(create).consume()
        self.assertEqual(self.value(driver, "MATCH (n) RETURN count(n)", "G/b"), 3)
        self.command("branch", "delete", "G", "b")
        with driver.session() as session:
            tx = session.begin_transaction()
            tx.run("MATCH (n) RETURN count(n)").consume()
            for runner in self.status(detail=True)["processes"]:  # one that keeps the transaction pins its state
                with contextlib.suppress(ProcessLookupError):  # it may have exited since the status
                    os.kill(runner["pid"], signal.SIGKILL)
            self.await_rest()
            for _ in range(2):
                self.value(driver, create)
            self.command("gc", "G", "--keep", "1")
            self.assertRaisesRegex(TransientError, "gc expired", tx.run, "RETURN 1")
        self.end()

    def test_limits_of_results_and_of_the_disk(self) -> None:
        self.host("G", max_results="1M", graph={"quota": "8M"})
        driver, rows = self.driver(), "UNWIND range(1, $n) AS i RETURN $pad"
        self.assertEqual(self.code(driver, rows, n=1200, pad="x" * 1000), "Transaction.TransactionValidationFailed")
        with driver.session(fetch_size=1) as session:
            unfetched = session.run(rows, n=700, pad="x" * 1000)
            self.await_rest()  # its job ends before its rows are fetched
            self.assertRaises(TransientError, self.value, driver, rows, n=700, pad="x" * 1000)
            self.assertEqual(len(list(unfetched)), 700)
        self.assertEqual(len(driver.execute_query(rows, n=700, pad="x" * 1000).records), 700)
        pad = noise(450000).hex()  # packing can halve it at best
        with self.assertRaisesRegex(ClientError, "QUOTA"):
            driver.execute_query("UNWIND range(1, 24) AS i CREATE (:N {text: $pad + i})", pad=pad)
        self.end()

    def test_tls_is_that_of_the_api(self) -> None:
        api = {"listen": f"127.0.0.1:{free_port()}", "tls": self.certify()}
        self.host("G", host={"api": api})

        def trusting() -> Any:
            return self.driver(encrypted=True, trusted_certificates=neo4j.TrustCustomCAs(self.path("cert.pem")))

        first = trusting()
        self.assertEqual(self.value(first, "RETURN $v", v="x" * 200000), "x" * 200000)
        self.assertRaises((ServiceUnavailable, OSError), self.driver().verify_connectivity)
        self.reload()
        self.assertEqual((self.value(first, "RETURN 1"), self.read("log").count("event=bolt-serving")), (1, 1))
        self.certify()
        self.reload()
        self.assertEqual(self.value(trusting(), "RETURN 2"), 2)
        self.write("key.pem", "no key")
        self.reload()
        self.assertIn("event=bolt-not-reloaded", self.read("log"))
        self.assertEqual(self.value(trusting(), "RETURN 3"), 3)
        self.end()


if __name__ == "__main__":
    main()
