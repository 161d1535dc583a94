"""Small writes to a graph on an object store share swaps: those of a process's threads, and those of a host's clients.

Q has no key, so only the protocol keeps a write from being applied twice.
"""

import contextlib
import itertools
import json
import os
import signal
import subprocess
import sys
import threading
import time
import unittest
from concurrent.futures import FIRST_COMPLETED, ThreadPoolExecutor, wait
from unittest import mock

from bolting import BoltTest
from s3.graphs import is_swap
from support.program import TIMEOUT, descendants, main
from support.s3 import shared_server, without_aws
from support.s3_proxy import FaultProxy

import support.package  # noqa: F401

import neo4j  # noqa: E402
import sluice  # noqa: E402
from sluice._cancel import Cancellation  # noqa: E402
from sluice._writers import Writers  # noqa: E402
from sluice.parts import DistributedLoad, stage  # noqa: E402

SCHEMA = {
    "nodes": {
        "Q": {"properties": {"n": "int64"}},
        "P": {"key": "id", "properties": {"id": "int64", "v": "int64?", "text": "string?"}},
    }
}
CLIENTS = 8
LONG = bool(os.environ.get("SLUICE_LONG"))
WRITER = """
import concurrent.futures, os, sys, sluice
def write(n):
    graph.mutate([{"op": "insert", "node": "Q", "set": {"n": n}}], operation=f"write {n}")
    os.write(1, b"%d\\n" % n)
with sluice.Graph.open(sys.argv[1]) as graph, concurrent.futures.ThreadPoolExecutor(8) as pool:
    list(pool.map(write, range(48)))
"""


def insert(graph, n, **options):
    return graph.mutate(json.dumps({"op": "insert", "node": "Q", "set": {"n": n}}), **options)


def in_parallel(work, items, clients=CLIENTS):
    with ThreadPoolExecutor(clients) as pool:
        return list(pool.map(work, items))


def outcome_of(work, *arguments, **options):
    try:
        return work(*arguments, **options)
    except sluice.SluiceError as error:
        return error


class SwapTest(BoltTest):
    """Swaps are slow, so that writes meet. `on_swap` gets each one's number, and returns its fault."""

    real_time = True  # its clients run freely

    def setUp(self):
        super().setUp()
        store = shared_server()
        self.address = f"s3://{store.make_bucket()}/G"
        self.proxy = FaultProxy(store, self.judge)
        self.addCleanup(self.proxy.close)
        self.delay, self.is_down = 0.05, False
        self.watch_swaps(lambda number: None)
        self.elsewhere = {**store.environment, "SLUICE_CACHE_DIR": self.path("elsewhere")}
        self.environment = {
            **without_aws(self.environment),
            **self.proxy.environment,
            "SLUICE_CACHE_DIR": self.path("cache"),
        }
        self.enterContext(mock.patch.dict(os.environ, self.environment, clear=True))
        with mock.patch.dict(os.environ, self.elsewhere):
            self.rival = self.enterContext(sluice.Graph.create(self.address, SCHEMA))

    def watch_swaps(self, on_swap):
        self.numbers, self.on_swap = itertools.count(1), on_swap

    def judge(self, request):
        if self.is_down:
            return 403, "AccessDenied"
        if not is_swap(request):
            return None
        time.sleep(self.delay)
        return self.on_swap(next(self.numbers))

    def stored(self):
        return sorted(self.rival.scan("Q").read_all()["n"].to_pylist())

    def check_sharing(self, write, count=6 * CLIENTS):
        """`write` inserts its number into Q."""
        before = self.stored()
        numbers = range(len(before), len(before) + count)
        self.watch_swaps(lambda number: None)
        results = in_parallel(write, numbers)
        self.assertLess(next(self.numbers), count * 3 // 4)
        self.assertEqual(self.stored(), [*before, *numbers])
        return results


class Cases:
    """For `self.graph`, which threads share."""

    def test_each_write_has_its_own_commit_and_result(self):
        def create(n):
            result = self.graph.query("CREATE (q:Q {n: $n}) RETURN q.n AS n", {"n": n})
            self.assertEqual([row["n"] for row in result], [n])

        receipts = self.check_sharing(lambda n: insert(self.graph, n, message=str(n)))
        messages = {commit.commit: commit.message for commit in self.rival.log()}
        for n, receipt in enumerate(receipts):
            self.assertEqual((messages[receipt.commit], receipt.inserted, receipt.repeated), (str(n), 1, False))
        self.check_sharing(create)
        self.check_sharing(lambda n: create(n) if n % 2 else insert(self.graph, n))

    def test_writes_of_one_row_are_arbitrated(self):
        def add(_):
            return next(iter(self.graph.query("MATCH (p:P {id: 0}) SET p.v = p.v + 1 RETURN p.v AS v")))["v"]

        def claim(n):
            return outcome_of(self.graph.mutate, [{"op": "insert", "node": "P", "set": {"id": n // 4, "v": 0}}])

        codes = [getattr(outcome, "code", "") for outcome in in_parallel(claim, range(16))]
        self.assertEqual(sorted(codes), [""] * 4 + ["KEY_CONFLICT"] * 12)
        self.assertEqual(sorted(in_parallel(add, range(16))), list(range(1, 17)))

    def test_no_write_is_answered_or_seen_before_its_swap(self):
        answered, early = [], []

        def look(_number):
            known = {*answered, *self.graph.scan("Q").read_all()["n"].to_pylist()}
            early.append(known - set(self.stored()))

        self.watch_swaps(look)
        in_parallel(lambda n: (insert(self.graph, n), answered.append(n)), range(24))
        self.assertEqual(set.union(*early), set())

    def test_a_lost_swap_repeats_the_group_on_the_winners_state(self):
        def claim(graph, n, owner):
            outcome = outcome_of(graph.mutate, [{"op": "insert", "node": "P", "set": {"id": n, "v": owner}}])
            if not isinstance(outcome, Exception):
                winners.append((n, owner))

        def overtake(number):
            for n in sorted(waiting)[::3] if number in (2, 4) else ():
                claim(self.rival, n, 1)

        winners, waiting = [], set()
        self.watch_swaps(overtake)
        in_parallel(lambda n: (waiting.add(n), claim(self.graph, n, 0), waiting.remove(n)), range(32))
        rows = self.rival.scan("P").read_all().to_pylist()
        self.assertEqual(sorted(winners), sorted((row["id"], row["v"]) for row in rows))
        self.assertEqual((len(rows), {owner for _, owner in winners}), (32, {0, 1}))

    def test_lost_and_repeated_requests_change_no_answer(self):
        self.watch_swaps({2: "drop-reply", 4: "repeat", 5: "late", 7: "drop-request"}.get)
        receipts = in_parallel(lambda n: insert(self.graph, n), range(48))
        self.assertEqual(self.proxy.deliver_late(), [412])
        self.assertEqual((self.stored(), len({receipt.commit for receipt in receipts})), (list(range(48)), 48))

    def test_after_an_outage_each_outcome_is_found_by_its_operation_id(self):
        def fail(number):
            self.is_down = number >= 2
            return "late" if self.is_down else None

        self.check_sharing(lambda n: insert(self.graph, n))
        self.watch_swaps(fail)
        outcomes = in_parallel(lambda n: outcome_of(insert, self.graph, n), range(48, 64))
        self.watch_swaps(lambda number: None)
        self.is_down = False
        self.assertIn(200, self.proxy.deliver_late())
        stored = self.stored()
        for n, outcome in enumerate(outcomes, 48):
            if isinstance(outcome, Exception):
                self.assertTrue(outcome.committed is None or n not in stored, outcome)
                self.assertEqual(insert(self.graph, n, operation=outcome.operation_id).repeated, n in stored)
        self.assertEqual(self.stored(), list(range(64)))

    def test_a_statement_keeps_its_rows_when_gc_follows_its_swap(self):
        def collect_before_reads(request):
            if request.method == "GET" and request.key.endswith("/ROOT"):
                self.rival.gc(keep=1)
            return self.judge(request)

        def create(n):
            return [row["n"] for row in self.graph.query("CREATE (q:Q {n: $n}) RETURN q.n AS n", {"n": n})]

        in_parallel(create, range(8), 4)
        self.proxy.rule = collect_before_reads
        self.assertEqual(in_parallel(create, range(8, 24), 4), [[n] for n in range(8, 24)])
        self.assertEqual(self.stored(), list(range(24)))

    def test_beside_other_writers_gc_and_compaction(self):
        def write(n):
            changes = [{"op": "insert", "node": "Q", "set": {"n": n}}]
            changes += [{"op": "upsert", "node": "P", "set": {"id": n % 500, "v": n}}] * (n % 5 == 0)
            self.graph.mutate("\n".join(map(json.dumps, changes)))

        def disturb():
            for n in itertools.count(count):
                insert(self.rival, n)
                self.rival.gc(keep=1)
                if done.wait(0.3):
                    return n + 1

        count, done, self.delay = 8000 if LONG else 400, threading.Event(), 0.005
        with ThreadPoolExecutor(1) as pool:
            total = pool.submit(disturb)
            try:
                in_parallel(write, range(count), 16)
            finally:
                done.set()
        self.assertEqual(self.stored(), list(range(total.result())))
        self.assertTrue(any(each.method == "PUT" and "/tables/" in each.key for each in self.proxy.requests))
        self.assertTrue(self.rival.verify()["ok"])


class Threads(Cases, SwapTest):
    def setUp(self):
        super().setUp()
        self.graph = self.enterContext(sluice.Graph.open(self.address))

    def queues(self):
        return os.listdir(self.path("cache/sluice-cache-1/incoming"))

    def test_separate_handles_and_transactions_share_swaps(self):
        def open_and_write(n):
            with sluice.Graph.open(self.address) as graph:
                insert(graph, n)

        def transact(n):
            with self.graph.transaction() as transaction:
                transaction.query("CREATE (:Q {n: $n})", {"n": n})

        self.delay = 0.1
        self.check_sharing(open_and_write)
        self.check_sharing(transact)
        self.assertEqual(self.queues(), [])

    def test_the_writes_of_one_graph_object_never_conflict(self):
        def write(n):
            if n % 16 == 15:
                return self.graph.load({"P": [{"id": 0, "v": n}]}, mode="overwrite")
            values = {"v": n, "text": "é" * 8000 * (n % 2)}  # too many bytes for the queue
            change = {"op": "update", "node": "P", "key": 0, "set": values}
            return self.graph.mutate(json.dumps(change, ensure_ascii=False))

        self.graph.mutate([{"op": "insert", "node": "P", "set": {"id": 0}}])
        self.assertEqual(len({receipt.commit for receipt in in_parallel(write, range(24))}), 24)

    @contextlib.contextmanager
    def holding_a_swap(self):
        """Yields a pool of threads, one of which inserts 0. Its swap reaches the store when the block ends."""
        held, released = threading.Event(), threading.Event()

        def hold(number):
            if number == 1:
                held.set()
                released.wait(TIMEOUT)

        self.watch_swaps(hold)
        with ThreadPoolExecutor(2) as pool:
            leader = pool.submit(insert, self.graph, 0)
            try:
                self.assertTrue(held.wait(TIMEOUT))
                yield pool
            finally:
                released.set()
        self.assertEqual((leader.result().inserted, self.stored()), (1, [0]))

    def test_a_waiting_write_can_be_cancelled(self):
        cancellation = Cancellation()
        with self.holding_a_swap() as pool:
            queue = self.path("cache/sluice-cache-1/incoming/" + self.queues()[0])
            member = pool.submit(outcome_of, cancellation.run, lambda: insert(self.graph, 1))
            while not os.path.getsize(queue) and not member.done():  # until it has posted its offer
                time.sleep(0.01)
            cancellation.request()
            error = member.result()
        self.assertEqual((error.code, error.committed), ("CANCELLED", False))

    def test_a_write_that_leaves_a_silent_leader_fences_before_it_is_refused(self):
        change = [{"op": "insert", "node": "P", "set": {"id": 0}}]
        self.rival.mutate(change)
        with self.holding_a_swap():
            error = outcome_of(self.graph.mutate, change)
            swaps = sum(map(is_swap, self.proxy.requests))
        self.assertEqual((error.code, error.committed, swaps), ("KEY_CONFLICT", False, 2))

    def test_each_write_needs_the_rights_of_its_own_graph(self):
        def refuse_writes_with_token(request):
            if "x-amz-security-token" not in request.headers:
                return self.judge(request)
            return "ignore-token" if request.method in ("GET", "HEAD") else (403, "AccessDenied")

        def write(n):
            return getattr(outcome_of(insert, graphs[n % len(graphs)], n), "code", "")

        self.proxy.rule = refuse_writes_with_token
        other = self.enterContext(sluice.Graph.open(self.address))
        os.environ["AWS_SESSION_TOKEN"] = "reader"
        graphs = [self.graph, other, self.enterContext(sluice.Graph.open(self.address))]
        self.assertEqual(in_parallel(write, range(24)), ["", "", "PERMISSION"] * 8)
        self.assertEqual(self.stored(), [n for n in range(24) if n % 3 < 2])

    def check_excludes_mutations(self, run):
        """`run` calls its argument while it works."""

        def start_mutations(*_):
            if not mutations:
                mutations.extend(pool.submit(insert, self.graph, n) for n in range(3))
                early.extend(wait(mutations, 1, FIRST_COMPLETED).done)

        mutations, early = [], []
        with ThreadPoolExecutor(3) as pool:
            run(start_mutations)
        self.assertEqual((early, self.stored()), ([], [0, 1, 2]))

    def test_a_backup_excludes_the_mutations_of_its_graph_object(self):
        self.rival.load({"P": [{"id": 0}]})
        self.check_excludes_mutations(lambda meanwhile: self.graph.backup(self.path("copy"), progress=meanwhile))

    def test_a_distributed_commit_excludes_the_mutations_of_its_graph_object(self):
        def commit(meanwhile):
            with DistributedLoad(self.graph, 1) as load:
                result = stage(self.address, load.ticket, 0, {"P": [{"id": 0}]})
                self.watch_swaps(meanwhile)
                load.commit([result])

        self.check_excludes_mutations(commit)

    def test_a_killed_process_loses_and_doubles_nothing(self):
        def run(point):
            variables = {**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)}
            words = [sys.executable, "-c", WRITER, self.address]
            with subprocess.Popen(words, env=variables, stdout=subprocess.PIPE) as process:
                self.watch_swaps(lambda number: (process.kill() or point) if number == 2 else None)
                answered = set(map(int, process.communicate(timeout=TIMEOUT)[0].split()))
            self.assertEqual(process.returncode, -signal.SIGKILL)
            self.assertLessEqual(answered, set(self.stored()))

        run("drop-reply")
        run("late")
        self.assertEqual(len(self.queues()), 1)
        in_parallel(lambda n: insert(self.graph, n, operation=f"write {n}"), range(48))
        self.assertEqual((self.proxy.deliver_late(), self.stored()), ([412], list(range(48))))
        sluice.Graph.open(self.address).close()
        self.assertEqual(self.queues(), [])


class Interrupts(unittest.TestCase):
    def test_an_interrupted_write_holds_up_no_other_thread(self):
        self.addCleanup(signal.signal, signal.SIGALRM, signal.signal(signal.SIGALRM, signal.default_int_handler))
        writers, interrupts = Writers(None), []
        for microseconds in range(20, 220):
            try:
                signal.setitimer(signal.ITIMER_REAL, microseconds / 1e6)
                for _ in range(100_000):  # not for ever, since a finalizer may swallow the interrupt
                    writers.mutate(lambda handle: None, lambda: None)
                    writers.run_alone(lambda: None)
            except KeyboardInterrupt as interrupt:
                interrupts.append(interrupt)  # a notebook keeps the traceback too
        other = threading.Thread(target=writers.run_alone, args=(lambda: None,), daemon=True)
        other.start()
        other.join(TIMEOUT)
        self.assertFalse(other.is_alive())


class Socket(Cases, SwapTest):
    def setUp(self):
        super().setUp()
        self.open_host()

    def open_host(self, graph=None, **host):
        self.configure({"name": "G", "path": self.address, **(graph or {})}, **host)
        self.serve()
        self.graph = self.enterContext(sluice.connect("G", socket=self.socket_path))

    def test_no_write_is_answered_or_seen_before_its_swap(self):
        """Each swap waits for a read, so the writers must not be able to take all of the host's places."""
        self.end()
        self.open_host({"max_jobs": CLIENTS + 1}, workers=CLIENTS + 1)
        super().test_no_write_is_answered_or_seen_before_its_swap()

    def test_readers_that_share_a_request_see_every_earlier_commit(self):
        def write_and_read(n):
            self.rival.mutate([{"op": "insert", "node": "P", "set": {"id": n}}])
            return self.graph.get("P", n)["id"]

        self.assertEqual(in_parallel(write_and_read, range(64)), list(range(64)))

    def test_killed_runners_lose_and_double_nothing(self):
        def kill_runners(number):
            fault = {3: "drop-reply", 6: "late", 9: "drop-request"}.get(number)
            for pid in descendants(self.server.pid) if fault else ():
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            return fault

        self.watch_swaps(kill_runners)
        receipts = in_parallel(lambda n: insert(self.graph, n), range(80))
        self.assertEqual(self.proxy.deliver_late(), [412])
        self.assertEqual((self.stored(), len({receipt.commit for receipt in receipts})), (list(range(80)), 80))


class Gateways(SwapTest):
    def test_http(self):
        self.configure_api("G")
        self.write("c.json", self.read("c.json").replace('"path": "G"', f'"path": "{self.address}"'))
        self.serve()
        with sluice.connect(self.url(), token="G-admin") as graph:
            self.check_sharing(lambda n: insert(graph, n))
            self.check_sharing(lambda n: graph.query("CREATE (:Q {n: $n})", {"n": n}))

    def test_bolt(self):
        def run(n):
            with driver.session() as session:
                self.assertEqual(session.run("CREATE (q:Q {n: $n}) RETURN q.n", n=n).single()[0], n)

        self.configure_bolt("G", graph={"path": self.address})
        self.serve()
        options = {"auth": ("G", "G-admin"), "telemetry_disabled": True}
        with neo4j.GraphDatabase.driver(f"bolt://127.0.0.1:{self.port}", **options) as driver:
            self.check_sharing(run)
            self.check_sharing(lambda n: driver.execute_query("CREATE (:Q {n: $n})", n=n))


if __name__ == "__main__":
    main()
