"""Long-lived handles on a graph in an object store."""

import os
import shutil
import signal
import threading
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from s3.graphs import SCHEMA, GraphTest, insert
from support.program import main
from support.seeds import noise

import support.package  # noqa: F401

import sluice  # noqa: E402


class Handles(GraphTest):
    def setUp(self):
        super().setUp()
        self.proxy = self.use_proxy()
        self.enterContext(mock.patch.dict(os.environ, self.environment, clear=True))

    def open(self):
        return self.enterContext(sluice.Graph.open(self.graph))

    def test_each_call_sees_what_others_have_committed(self):
        one, two = self.open(), self.open()
        before, feed = self.enterContext(two.snapshot()), self.enterContext(two.changes("head"))
        one.load({"P": [{"id": 1}, {"id": 2}], "E": [{"from": 1, "to": 2}]})
        self.assertEqual((two.count("P"), before.count("P")), (2, 0))
        one.create_branch("side")
        two.mutate([insert(3)], branch="side")
        one.merge("side", delete_source=True)
        self.assertEqual([branch.name for branch in two.branches()], ["main"])
        one.mutate([insert(4, "four")])
        self.assertEqual(two.get("P", 4)["name"], "four")
        one.optimize()
        self.assertEqual(two.sql("select sum(id)::int s from P").to_pylist(), [{"s": 10}])
        self.assertEqual(sum(change.change == "insert" for change in feed.read()), 5)
        self.assertTrue(two.verify()["ok"])

    def test_a_feed_waits_for_another_machine(self):
        with self.open().changes("head") as feed, ThreadPoolExecutor(1) as pool:
            self.proxy.requests.clear()
            change = pool.submit(next, iter(feed))
            while not self.proxy.requests:
                self.assertFalse(change.done())
                self.ids()
            self.done("mutate", self.graph, self.records(insert(7)), env=self.elsewhere())
            self.assertEqual(change.result().after["id"], 7)

    def test_a_small_mutation_is_one_read_and_one_swap(self):
        graph = self.open()
        graph.mutate([insert(1)])
        self.proxy.requests.clear()
        graph.mutate([insert(2)])
        sent = [(request.method, request.key) for request in self.proxy.requests]
        self.assertEqual((set(sent[:-1]), sent[-1]), ({("GET", "g/ROOT")}, ("PUT", "g/ROOT")))

    def test_root_stays_small_while_racing_writers_fill_the_log(self):
        def write(writer):
            with sluice.Graph.open(self.graph) as graph:
                for number in range(writer * 20, (writer + 1) * 20):
                    graph.mutate([insert(number, noise(5000).hex())])

        with ThreadPoolExecutor(3) as pool:
            list(pool.map(write, range(3)))
        self.assertLess(self.objects("ROOT")["g/ROOT"], 100_000)
        images = len(self.objects("log/"))
        self.open().gc(keep=1)
        self.assertLess(len(self.objects("log/")), images)
        self.assertEqual(self.ids(), list(range(60)))
        self.clean(self.graph)

    def test_a_handle_outlives_its_cache(self):
        graph = self.open()
        graph.load({"P": [{"id": n} for n in range(3000)]})
        before = self.enterContext(graph.snapshot())
        for call, expected in (
            (lambda: len(before.to_arrow("P")), 3000),
            (lambda: graph.mutate([insert(3000)]).inserted, 1),
            (lambda: graph.load({"P": [{"id": n} for n in range(4000, 7000)]}).inserted, 3000),
            (lambda: bool(graph.optimize()), True),
            (lambda: len(graph.to_arrow("P")), 6001),
            (lambda: graph.verify()["ok"], True),
        ):
            shutil.rmtree(self.path("cache"))
            self.assertEqual(call(), expected)

    def test_an_interrupt_ends_the_wait_for_a_silent_store(self):
        graph, released = self.open(), threading.Event()

        def interrupt_and_stay_silent(request):
            signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)
            if not released.wait(30):  # well below the time after which the client gives up by itself
                self.proxy.rule = None

        self.proxy.rule = interrupt_and_stay_silent
        self.addCleanup(released.set)
        with self.assertRaises(KeyboardInterrupt):
            graph.mutate([insert(1)])
        self.assertIsNotNone(self.proxy.rule, "it has waited for the answer")
        self.proxy.rule = None
        self.assertEqual(graph.mutate([insert(1)]).inserted, 1)

    def test_a_replaced_graph_fences_its_handles(self):
        graph = self.open()
        self.server.delete(self.bucket, "g/ROOT")
        sluice.Graph.create(self.graph, SCHEMA).close()
        with self.assertRaises(sluice.SluiceError) as caught:
            graph.mutate([insert(1)])
        self.assertEqual((caught.exception.code, self.ids()), ("FENCED", []))


if __name__ == "__main__":
    main()
