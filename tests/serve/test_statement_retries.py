"""A committed statement or transaction returns its own rows, or an error that reports the commit."""

import contextlib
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
            for write, text in ((self.statement, TIMED), (self.transaction, ORDER)):
                first = write(text, operation=text, branch=branch)
                self.graph.query(ORDER + ", 1", branch=branch)
                self.assertEqual(write(text, operation=text, branch=branch), first)
                self.assertEqual(self.failure(write, ORDER + ", 2", operation=text, branch=branch),
                                 ("IDEMPOTENCY_CONFLICT", False))
        self.assertEqual(self.counter(), 4)
        self.assertEqual(self.graph.query(TIMED, operation=TIMED).changes.nodes_created, 0)

    def test_rows_that_cannot_be_reproduced_are_an_error_with_the_commit(self):
        lost = ("ALREADY_EXISTS", True)
        self.transaction(TIMED, operation="clock")
        self.assertEqual(self.failure(self.transaction, TIMED, operation="clock"), lost)
        self.statement(ORDER, operation="one")
        self.transaction(ORDER, operation="two")
        plain = self.statement("CREATE (:Plain)", operation="three")
        self.local.gc(keep=1)
        self.assertEqual(self.failure(self.statement, ORDER, operation="one"), lost)
        self.assertEqual(self.failure(self.transaction, ORDER, operation="two"), ("IDEMPOTENCY_CONFLICT", None))
        self.assertEqual(self.statement("CREATE (:Plain)", operation="three"), plain)
        self.assertEqual(self.counter(), 3)

    def test_another_transaction_under_a_used_id_is_never_reported_as_committed(self):
        def run(text):
            with self.graph.transaction(operation="used") as tx:
                tx.query(text)

        run(ORDER)
        self.assertEqual(self.failure(run, "MATCH (c:Counter) RETURN c.n"), ("IDEMPOTENCY_CONFLICT", False))
        self.graph.query(ORDER)
        self.local.gc(keep=1)
        self.assertEqual(self.failure(run, "CREATE (p:Payment) RETURN p"), ("IDEMPOTENCY_CONFLICT", None))
        self.assertEqual(self.failure(run, "CREATE ("), ("INPUT_SYNTAX", None))
        self.assertEqual(self.failure(run, ORDER), ("ALREADY_EXISTS", True))

    def test_of_two_open_attempts_the_second_succeeds_only_with_the_same_rows(self):
        for interferes in (False, True):
            late = self.graph.transaction(operation=str(interferes))
            late.query(ORDER)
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


class Hosted(Embedded):
    def setUp(self):
        super().setUp()
        self.graph = self.hosted()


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

    def test_gc_keeps_the_state_that_a_member_of_the_queue_needs(self):
        def stop_at(point, text):
            process = self.start("query", "G", text, "--json", env={"SLUICE_FAILPOINT": point + "=stop@1"})
            return process, self.stopped_process(process)

        def resume(process, pid):
            os.kill(pid, signal.SIGCONT)
            result = self.finish(process)
            self.assertEqual(result.code, 0, result.err)
            return result.lines

        lone, leader = (stop_at("prepare.after_pin", "CREATE (:Order {no: 0})") for _ in range(2))
        member = stop_at("publish.after_line", ORDER)
        resume(*leader)
        resume(*lone)
        self.assertEqual(self.counter(), 1)  # by the leader
        self.local.gc(keep=1)
        self.assertEqual(resume(*member)[0]["o.no"], 1)


if __name__ == "__main__":
    main()
