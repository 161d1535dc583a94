"""Dropped segments leave a graph on an object store, a continuous copy and a standby."""

import os

from s3 import test_follower
from s3.graphs import SCHEMA, GraphTest
from support.clock import Clock
from support.program import TIMEOUT, Result, main
from support.s3_proxy import FaultProxy


class Dropped(GraphTest):  # type: ignore[misc]
    leaks = False

    def run_program(self, *words: str, timeout: float = TIMEOUT, **options: object) -> Result:
        """Followers keep running."""
        return self.finish(self.start(*words, **options), timeout)

    def test_a_graph_its_copy_and_a_standby_stay_small(self) -> None:
        clock = Clock(self.path("clock"))
        self.environment: dict[str, str] = {**self.environment, **clock.environment}
        self.proxy = FaultProxy(self.server)
        self.addCleanup(self.proxy.close)
        graph, copy = self.url("source"), self.url("c")
        self.init(SCHEMA, graph)
        followers = [test_follower.Follower(self, graph, copy, 1)]
        followers[0]()
        followers.append(test_follower.Follower(self, copy, "standby"))
        self.done("load", graph, self.people(1, 2))
        followers[0]()
        laggard = test_follower.Follower(self, copy, "laggard")
        laggard()
        self.done("backup", graph, "old")
        counts = []
        for _ in range(5):
            clock.skip(31 * 86400)
            self.done("load", graph, self.people(1, 3), "--mode", "overwrite")
            self.done("optimize", graph, "--purge")  # which starts a segment
            self.done("gc", graph, "--keep", "1", "--drop-metadata")
            for follower in followers:
                follower(), follower("tidy")
            counts.append(sum(len(files) for _, _, files in os.walk(self.path("standby"))))
        self.assertLessEqual(counts[4], counts[2], counts)
        self.assertEqual(len(os.listdir(self.path("standby/control/log"))), 1)
        log = self.done("log", graph, "--json").out
        self.assertNotIn('"init"', log)
        laggard()
        self.done("backup", graph, "old")
        for place in (graph, copy, "standby", "laggard", "old"):
            self.assertEqual(self.done("log", place, "--json").out, log)
            self.done("verify", place)


if __name__ == "__main__":
    main()
