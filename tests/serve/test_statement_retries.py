"""A committed statement or transaction returns its own rows, or an error that reports the commit."""

import contextlib
import json
import os
import signal

import support.package  # noqa: F401
from gateway import ApiTest
from support.program import main

import sluice

ORDER = "MATCH (c:Counter {id: 1}) SET c.n = c.n + 1 CREATE (o:Order {no: c.n, token: randomUUID()}) RETURN o.no, o"
TIMED = ORDER + ", toString(datetime()), rand()"


class Fixture(ApiTest):
    def setUp(self):
        super().setUp()
        self.local = self.enterContext(sluice.Graph.create(self.path("G")))
        self.local.query("CREATE CONSTRAINT FOR (c:Counter) REQUIRE c.id IS UNIQUE")
        self.local.query("CREATE (:Counter {id: 1, n: 0}), (:Order {no: 0, token: ''})")

    def hosted(self, **options):
        self.configure_api("G")
        self.serve(**options)
        return self.enterContext(sluice.connect(self.url(), token="G-write"))

    def failure(self, call, *arguments, **options):
        with self.assertRaises(sluice.SluiceError) as caught:
            call(*arguments, **options)
        return caught.exception.code, caught.exception.committed

    def counter(self):
        return self.local.query("MATCH (c:Counter) RETURN c.n").single()[0]


class Embedded(Fixture):
    def setUp(self):
        super().setUp()
        self.graph = self.local

    def statement(self, text, **options):
        result = self.graph.query(text, **options)
        return repr(result.all()), result.receipt.commit

    def transaction(self, text, **options):
        with self.graph.transaction(**options) as tx:
            seen = tx.query("MATCH (c:Counter) RETURN c.n").single()[0]
            rows = tx.query(text, {"seen": seen}).all()
        return repr(rows), tx.receipt.commit

    def test_a_retry_returns_the_first_rows(self):
        self.local.create_branch("b")
        for branch in ("b", "main"):
            for write, text in ((self.statement, TIMED), (self.transaction, ORDER), (self.transaction, TIMED + ", 0")):
                first = write(text, operation=text, branch=branch)
                self.graph.query(ORDER + ", 1", branch=branch)
                self.assertEqual(write(text, operation=text, branch=branch), first)
                self.assertEqual(self.failure(write, ORDER + ", 2", operation=text, branch=branch),
                                 ("IDEMPOTENCY_CONFLICT", False))
        self.assertEqual(self.counter(), 6)
        self.assertEqual(self.graph.query(TIMED, operation=TIMED).changes.nodes_created, 0)

    def test_rows_that_cannot_be_reproduced_are_an_error_with_the_commit(self):
        lost = ("ALREADY_EXISTS", True)
        self.statement(ORDER, operation="one")
        self.transaction(ORDER, operation="two")
        plain = self.statement("CREATE (:Plain)", operation="three")
        self.local.gc(keep=1)
        self.assertEqual(self.failure(self.statement, ORDER, operation="one"), lost)
        self.assertEqual(self.failure(self.transaction, ORDER, operation="two"), ("IDEMPOTENCY_CONFLICT", None))
        self.assertEqual(self.statement("CREATE (:Plain)", operation="three"), plain)
        self.assertEqual(self.counter(), 2)

    def test_each_statement_of_a_retry_has_its_own_first_clock(self):
        def run():
            with self.graph.transaction(operation="clocks") as tx:
                tx.query("CREATE (:Stamp {at: toString(datetime())})")
                tx.query("MATCH (c:Counter {id: 1}) SET c.at = toString(datetime())")
                return tx.query("MATCH (s:Stamp), (c:Counter) RETURN s.at, c.at, toString(datetime())").single()

        first = run()
        self.assertEqual((len(set(first)), run()), (3, first))

    def test_lost_rows_are_an_error_only_when_they_are_read(self):
        def run():
            with self.graph.transaction(operation="two") as tx:
                result = tx.query(TIMED)
            return result, tx.receipt

        firsts = self.graph.query(TIMED, operation="one").receipt, run()[1]
        self.graph.query(ORDER)
        self.local.gc(keep=1)
        alone = self.graph.query(TIMED, operation="one")
        for first, (result, receipt) in zip(firsts, ((alone, alone.receipt), run())):
            self.assertEqual(receipt, first._replace(repeated=True))
            self.assertIn("rows lost", repr(result))
            for read in (len, bool, list, sluice.Result.single, sluice.Result.to_arrow, lambda r: list(r.batches())):
                self.assertEqual(self.failure(read, result), ("ALREADY_EXISTS", True))
        self.assertEqual((alone.changes.nodes_created, self.counter()), (0, 3))

    def test_a_transaction_that_only_reads_under_a_used_id_never_ends_with_stale_rows(self):
        def read(text, operation):
            with self.graph.transaction(operation=operation) as tx:
                value = tx.query(text).single()[0]
            return value, tx.receipt.commit

        self.statement(ORDER, operation="one")
        self.transaction(ORDER, operation="two")
        self.graph.load({"Counter": [{"id": 2, "n": 10}]}, operation="load")
        for operation in ("one", "two", "load"):
            self.assertEqual(read("MATCH (c:Counter) RETURN sum(c.n)", operation), (12, None))
        # It begins as the transaction under this id did, so it reads the state before that one.
        same_start = "MATCH (c:Counter) RETURN c.n"
        self.assertEqual(self.failure(read, same_start, "two"), ("IDEMPOTENCY_CONFLICT", False))
        self.graph.query("MATCH (c:Counter {id: 2}) DELETE c WITH 1 AS one MATCH (d:Counter {id: 1}) SET d.n = 1")
        self.assertEqual(read(same_start, "two"), (1, None))

    def test_a_transaction_that_only_reads_under_a_used_id_never_ends_with_an_old_time(self):
        def read_time(*writes):
            with self.graph.transaction(operation="used") as tx:
                now = tx.query("RETURN toString(datetime())").single()[0]
                for text in writes:
                    tx.query(text)
            return now

        first = read_time(ORDER)
        self.assertEqual(self.failure(read_time), ("IDEMPOTENCY_CONFLICT", False))
        self.local.gc(keep=1)
        self.assertNotEqual(read_time(), first)

    def test_another_transaction_under_a_used_id_is_never_reported_as_committed(self):
        def run(text):
            with self.graph.transaction(operation="used") as tx:
                tx.query(text).all()

        run(ORDER)
        self.assertEqual(self.failure(run, "CREATE (p:Payment) RETURN p"), ("IDEMPOTENCY_CONFLICT", False))
        self.graph.query(ORDER)
        self.local.gc(keep=1)
        self.assertEqual(self.failure(run, "CREATE (p:Payment) RETURN p"), ("IDEMPOTENCY_CONFLICT", None))
        self.assertEqual(self.failure(run, "CREATE ("), ("INPUT_SYNTAX", None))
        self.assertEqual(self.failure(run, ORDER), ("ALREADY_EXISTS", True))

    def test_of_two_open_attempts_the_second_succeeds_only_with_the_same_rows(self):
        for interferes in (False, True):
            late = self.graph.transaction(operation=str(interferes))
            late.query(ORDER).all()
            if interferes:
                self.graph.query(ORDER)
            with self.graph.transaction(operation=str(interferes)) as first:
                first.query(ORDER)
            self.local.gc(keep=1)
            if interferes:
                self.assertEqual(self.failure(late.commit), ("ALREADY_EXISTS", True))
            else:
                self.assertEqual(late.commit().commit, first.receipt.commit)

    def test_one_operation_id_gives_other_ids_on_another_branch(self):
        create = "CREATE (:Order {no: 1, token: randomUUID()})"
        self.local.create_branch("b")
        for branch in ("main", "b"):
            self.statement(create, operation="one", branch=branch)
            self.transaction(create, operation="two", branch=branch)
        self.local.merge("b")
        self.assertEqual(self.graph.query("MATCH (o:Order {no: 1}) RETURN count(DISTINCT o.token)").single()[0], 4)

    def test_any_failure_of_a_statement_discards_the_transaction(self):
        for text, parameters in (("RETURN unknown", None), ("RETURN $x", None), ("RETURN $x", {"x": object()}),
                                 ("RETURN (", None), ("RETURN '\0'", None)):
            tx = self.graph.transaction()
            tx.query(ORDER)
            self.assertRaises((sluice.SluiceError, TypeError, ValueError), tx.query, text, parameters)
            self.assertEqual(self.failure(tx.commit), ("USAGE", False))
        self.assertEqual(self.counter(), 0)

    def test_a_changed_order_conflicts_only_if_it_was_asked_for(self):
        self.graph.query("CREATE (:W {name: 'a', load: 1}), (:W {name: 'b', load: 2})")
        for tail in ("RETURN w.name ORDER BY w.load", "WITH w ORDER BY w.load RETURN w.name", "RETURN w.name"):
            conflict = self.assertRaisesRegex(sluice.SluiceError, "result of statement 1")
            with conflict if "ORDER" in tail else contextlib.nullcontext(), self.graph.transaction() as tx:
                name = tx.query("MATCH (w:W) " + tail).all()[0][0]
                tx.query(ORDER)
                self.graph.query("MATCH (w:W {name: $name}) SET w.load = w.load + 10", {"name": name})
        self.assertEqual(self.counter(), 1)

    def make_ties(self):
        self.local.query("UNWIND range(0, 39) AS k CREATE (a:A {k: k, r: k / 20, g: k % 3, z: 0}) "
                         "WITH a MATCH (c:Counter) CREATE (c)-[:T {k: a.k, r: 0, z: 0}]->(a)")

    def test_rows_that_move_among_their_ties_cause_no_conflict(self):
        self.make_ties()
        reads = ["MATCH (a:A) RETURN a.k ORDER BY a.r",
                 "MATCH (a:A) RETURN a.k ORDER BY a.r DESC LIMIT 3",
                 "MATCH (a:A) RETURN a.k ORDER BY a.r SKIP 1 LIMIT 2",
                 "MATCH (a:A) RETURN a.k ORDER BY a",
                 "MATCH (a:A) RETURN a.k ORDER BY a.r, a DESC, a.g",
                 "MATCH (a:A) WITH a ORDER BY a.r RETURN collect(a.k)",
                 "MATCH (a:A) WITH a ORDER BY a.r LIMIT 30 RETURN a.k ORDER BY a.g",
                 "MATCH (a:A) WITH a.r AS r, a.g AS g RETURN g ORDER BY r",
                 "MATCH (a:A) RETURN DISTINCT a.g, a.r ORDER BY a.r",
                 "MATCH (a:A) RETURN a.g, count(*) AS n ORDER BY n > 0",
                 "MATCH ()-[t:T]->() RETURN t.k ORDER BY t.r LIMIT 5",
                 "MATCH (c:Counter) WITH c ORDER BY c.id LIMIT 2 MATCH (c)-[t:T]->() RETURN t.k",
                 "MATCH (a:A) RETURN a.k, COLLECT { UNWIND [2, 1] AS x RETURN x ORDER BY x }",
                 "MATCH (a:A) CALL () { MATCH (b:A) RETURN b ORDER BY b.r LIMIT 1 } RETURN a.k, b.k",
                 "MATCH (a:A) WITH a ORDER BY a.r LIMIT 1 CREATE (:Pick {k: a.k}) RETURN a.k"]
        for moved, optimizes in (([0, 1], False), ([2, 3], True)):
            before = [self.local.query(text, dry_run=True).all() for text in reads]
            with self.graph.transaction() as tx:
                seen = [tx.query(text).all() for text in reads]
                self.local.query("MATCH ()-[t:T]->(a:A) WHERE a.k % 20 IN $ks SET a.z = 1, t.z = 1", {"ks": moved})
                if optimizes:
                    self.local.optimize()
            self.assertEqual(seen, before)
            self.assertIn(seen[-1][0], self.local.query("MATCH (p:Pick) RETURN p.k").all())
            for text, rows in zip(reads, seen):  # or this test would show nothing
                self.assertNotEqual(self.local.query(text, dry_run=True).all(), rows, text)

    def test_ties_hide_no_real_change(self):
        self.make_ties()
        first = "MATCH (a:A) WITH a ORDER BY a.r LIMIT 1 "
        for read, write in (("MATCH (a:A) RETURN a.k ORDER BY a.r LIMIT 2", first + "SET a.r = 5"),
                            ("MATCH (a:A) RETURN a.k ORDER BY a.r LIMIT 2", first + "DETACH DELETE a"),
                            ("MATCH (a:A) RETURN a.k ORDER BY a.r LIMIT 2", "CREATE (:A {k: 40, r: -1, g: 0})"),
                            ("MATCH (a:A) WITH a ORDER BY a.k RETURN a.r ORDER BY a.z LIMIT 1",
                             "MATCH (a:A {k: 39}) SET a.k = -1"),
                            ("MATCH (a:A) WITH a ORDER BY a.k WITH collect(a) AS all UNWIND all AS a RETURN a.r",
                             "MATCH (a:A {k: 38}) SET a.k = 10"),
                            ("MATCH (a:A) WITH a ORDER BY a.k LIMIT 3 MATCH (a)<-[t]-() RETURN t.k",
                             "MATCH (a:A)<-[t]-() WHERE a.k IN [2, 3] SET t.k = 5 - t.k"),
                            ("CALL () { MATCH (a:A) RETURN a ORDER BY a.k } RETURN a.r",
                             "MATCH (a:A {k: 37}) SET a.k = 15")):
            with self.assertRaisesRegex(sluice.SluiceError, "result of statement 1", msg=read):
                with self.graph.transaction() as tx:
                    tx.query(read)
                    tx.query(ORDER)
                    self.local.query(write)

    def test_a_retry_has_the_ties_of_its_first_attempt(self):
        def run(moves):
            with self.graph.transaction(operation="ties") as tx:
                rows = tx.query("MATCH (a:A) WITH a ORDER BY a.r LIMIT 2 CREATE (:Pick {k: a.k}) RETURN a.k").all()
                if moves:
                    self.local.query("MATCH (a:A {k: 0}) SET a.z = 1")
            return rows, tx.receipt.commit

        self.make_ties()
        self.assertEqual(run(moves=True), run(moves=False))


class Hosted(Embedded):
    def setUp(self):
        super().setUp()
        self.graph = self.hosted()

    def test_a_rebuilt_transaction_that_only_reads_under_a_used_id_keeps_its_random_numbers(self):
        with self.graph.transaction(operation="used") as tx:
            tx.query("RETURN rand()")
            tx.query(ORDER)
        for is_kept in (True, False):
            with self.graph.transaction(operation="used") as tx:
                tx._record["keep"] = is_kept
                tx.query("RETURN rand()")
            self.assertIsNone(tx.receipt.commit)

    def test_lost_rows_fail_a_request_over_http_with_the_receipt(self):
        first = self.graph.query("CREATE (o:Order) RETURN o", operation="one").receipt
        self.graph.query(ORDER)
        self.local.gc(keep=1)
        reply = self.ask("POST", "query", query="CREATE (o:Order) RETURN o", op_id="one")
        self.assertEqual(reply.outcome, (409, "ALREADY_EXISTS"))
        self.assertEqual(reply.document["error"]["details"]["receipt"]["generation"], first.generation)


class Interrupted(Fixture):
    def test_a_retry_may_ask_for_another_format(self):
        first = self.done("query", "G", ORDER, "--op-id", "one", "--format", "csv")
        self.assertIn(self.local.query(ORDER, operation="one").single()[1]["token"], first.out)

    def test_a_transaction_that_made_an_index_can_be_repeated(self):
        for repeated in (False, True):
            with self.local.transaction(operation="index") as tx:
                tx.query("CREATE INDEX FOR (o:Order) ON (o.no)")
            self.assertEqual(tx.receipt.repeated, repeated)

    def test_a_runner_that_dies_after_its_commit_loses_neither_rows_nor_counts(self):
        result = self.hosted(env={"SLUICE_FAILPOINT": "publish.after_mark=kill"}).query(TIMED)
        self.assertEqual((result.receipt.repeated, result.changes.nodes_created, result.single()[0]), (True, 1, 1))
        self.assertEqual(self.local.query("MATCH (o:Order {no: 1}) RETURN o.token").single()[0],
                         result.single()[1]["token"])

    def stop_at(self, point, *words):
        process = self.start("query", "G", *words, "--json", env={"SLUICE_FAILPOINT": point + "=stop@1"})
        return process, self.stopped_process(process)

    def resume(self, process, pid):
        os.kill(pid, signal.SIGCONT)
        result = self.finish(process)
        self.assertEqual(result.code, 0, result.err)
        return result.lines

    def commit_by_a_leader(self, start_member):
        lone, leader = (self.stop_at("prepare.after_pin", "CREATE (:Order {no: 0})") for _ in range(2))
        member = start_member()
        self.resume(*leader)
        self.resume(*lone)
        self.assertEqual(self.counter(), 1)
        return member

    def test_gc_keeps_the_state_that_a_member_of_the_queue_needs(self):
        member = self.commit_by_a_leader(lambda: self.stop_at("publish.after_line", ORDER))
        self.local.gc(keep=1)
        self.assertEqual(self.resume(*member)[0]["o.no"], 1)

    def test_a_leader_keeps_the_clocks_of_a_member(self):
        text = "MATCH (c:Counter {id: 1}) SET c.n = 1 RETURN toString(datetime())"
        record = {"at": "head", "operation": "member", "statements": []}
        step = self.done("query", "G", text, "--format", "typed", "--transaction", json.dumps(record))
        _, *first, summary = step.lines
        record.update(at=summary["at"], statements=[{"query": text, "mark": summary["mark"]}])
        words = ("--format", "typed", "--op-id", "member", "--transaction", json.dumps(record))
        self.resume(*self.commit_by_a_leader(lambda: self.stop_at("publish.after_line", "COMMIT", *words)))
        with self.local.transaction(operation="member") as tx:
            self.assertEqual([list(row) for row in tx.query(text)], first)


if __name__ == "__main__":
    main()
