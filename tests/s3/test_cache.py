"""Parallel downloads, a cache that is too small or is deleted, and interrupts while the store is silent."""

import collections
import itertools
import shutil
import signal
import threading
from pathlib import Path

from s3.graphs import GraphTest, insert, is_swap
from support.program import TIMEOUT, main


def is_fragment(request):
    return request.method == "GET" and "/fragments/" in request.key


class ReadAhead(GraphTest):
    def setUp(self):
        super().setUp()
        self.environment["SLUICE_TEST_TASK_INPUTS"] = "1"  # a fragment for each file
        self.done("load", self.graph, *(self.people(first, 80) for first in range(1000, 3000, 80)))
        self.fragments = {key: size for key, size in self.objects().items() if "/fragments/" in key}
        self.assertGreater(len(self.fragments), 21)

    def test_a_scan_downloads_sixteen_files_at_once(self):
        """After one file and then four, the store answers none until sixteen are waiting."""
        for words in (("scan", self.graph, "P"), ("sql", self.graph, "select max(name) from P")):
            numbers, together = itertools.count(), threading.Barrier(16, timeout=TIMEOUT / 5)

            def rule(request, numbers=numbers, together=together):
                if is_fragment(request) and 5 <= next(numbers) < 21:
                    together.wait()

            proxy = self.use_proxy(rule)
            self.done(*words, env=self.elsewhere())
            self.assertFalse(together.broken)
            self.assertEqual(sorted(r.key for r in proxy.requests if is_fragment(r)), sorted(self.fragments))

    def test_it_stays_within_the_cache_and_a_limit(self):
        proxy, bound = self.use_proxy(), 10 * max(self.fragments.values())
        small = self.elsewhere(SLUICE_CACHE_SIZE=str(bound))
        held = []
        proxy.rule = lambda request: held.append(len(list(Path(small["SLUICE_CACHE_DIR"]).glob("*/incoming/*"))))
        self.assertEqual(len(self.done("scan", self.graph, "P", "--json", env=small).lines), 2000)
        self.assertEqual(sorted(r.key for r in proxy.requests if is_fragment(r)), sorted(self.fragments))
        self.assertIn(max(held), (2, 3))
        proxy.requests.clear()
        self.done("scan", self.graph, "P", "--limit", "1", env=self.elsewhere())
        self.assertEqual(sum(map(is_fragment, proxy.requests)), 1)


class SmallCache(GraphTest):
    def test_downloads_do_not_grow_with_the_rows(self):
        proxy = self.use_proxy()
        small = self.elsewhere(SLUICE_CACHE_SIZE="1")
        rows = "".join(f"{n * 7919 % 3000},{(n * 104729 + n // 3000) % 3000}\n" for n in range(20000))
        edges = "E=" + self.write("edges.csv", "from,to\n" + rows)
        for words in (
            ("load", self.graph, self.people(0, 3000), edges, "--index", "--workers", "1"),
            ("load", self.graph, edges, "--mode", "upsert", "--branch", "side", "--create-branch", "--workers", "1"),
            ("load", self.graph, self.links(1, 2000), "--mode", "upsert", "--branch", "side", "--workers", "1"),
            ("load", self.graph, self.people(3000, 3000), "--workers", "1"),
            ("merge", self.graph, "side"),
            ("scan", self.graph, "E"),
            ("optimize", self.graph, "--workers", "1"),
            ("verify", self.graph),
        ):
            before = len(proxy.requests)
            self.done(*words, env=small)
            gets = collections.Counter(
                r.key for r in proxy.requests[before:] if r.method == "GET" and "/tables/" in r.key
            )
            self.assertLessEqual(max(gets.values(), default=0), 12, words)  # three for each process
            self.assertEqual(list(Path(small["SLUICE_CACHE_DIR"]).glob("*/incoming/*")), [], words)


class DeletedCache(GraphTest):
    def test_a_running_load_fails_and_names_the_cache(self):
        def rule(request):
            if is_swap(request):
                shutil.rmtree(self.path("cache"), ignore_errors=True)

        self.use_proxy(rule)
        result = self.finish(self.start("load", self.graph, self.people(0, 3000), self.links(0, 2000)))
        self.assertIn("SLUICE_CACHE_DIR", result.err)
        self.assertEqual(self.ids(), [])


class Interrupts(GraphTest):
    def test_the_next_command_removes_the_downloads_of_a_killed_one(self):
        self.load(self.people(0, 3000), graph=self.graph)
        machine = self.elsewhere()
        stopped = self.start("scan", self.graph, "P", env={**machine, "SLUICE_FAILPOINT": "cache.before_admit=stop"})
        self.stopped_process(stopped)
        (partial,) = Path(machine["SLUICE_CACHE_DIR"]).glob("*/incoming/*")
        self.assertEqual(self.finish(self.start("count", self.graph, env=machine)).code, 0)
        self.assertTrue(partial.exists(), "its owner lives")
        stopped.kill()
        self.finish(stopped)
        self.done("count", self.graph, env=machine)
        self.assertFalse(partial.exists())

    def interrupted_at(self, is_silent, *words):
        reached, released = threading.Event(), threading.Event()

        def rule(request):
            if is_silent(request):
                reached.set()
                released.wait(TIMEOUT)

        self.use_proxy(rule)
        self.addCleanup(released.set)
        process = self.start(*words, "--json", env=self.elsewhere())
        self.assertTrue(reached.wait(TIMEOUT))
        process.send_signal(signal.SIGINT)
        return self.finish(process)

    def test_a_mutation_stops_waiting_for_the_store(self):
        result = self.interrupted_at(lambda request: True, "mutate", self.graph, self.records(insert(1)))
        self.assertIn("CANCELLED", result.out + result.err)

    def test_a_load_stops_waiting_for_a_download(self):
        self.load(self.people(0, 3000), graph=self.graph)
        result = self.interrupted_at(
            lambda r: r.method == "GET" and "/tables/" in r.key, "load", self.graph, self.links(0, 2000)
        )
        self.assertIn("CANCELLED", result.out + result.err)

    def test_an_unanswered_commit_is_not_called_cancelled(self):
        result = self.interrupted_at(is_swap, "mutate", self.graph, self.records(insert(1)))
        self.assertIn('"committed":null', (result.out + result.err).replace(" ", ""))


if __name__ == "__main__":
    main()
