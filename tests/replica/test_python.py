#!/usr/bin/env python3
"""Graph.clone, pull and remote."""

import os
from unittest import mock

import support.package  # noqa: F401
from support.program import main

import sluice
from replica.replicas import READER, ReplicaTest


class Replicas(ReplicaTest):
    def test_a_replica_of_a_hosted_graph(self) -> None:
        self.make_origin()
        url = self.serve_graph()
        self.enterContext(mock.patch.dict(os.environ, READER, no_proxy="*", SLUICE_PROGRESS_MS="0"))
        with self.assertRaisesRegex(sluice.SluiceError, "replica"):
            sluice.Graph.clone(url, self.path("R"))
        shown: list[tuple[int, int]] = []
        with sluice.Graph.clone(url, self.path("R"), replica=True, progress=lambda *done: shown.append(done)) as graph:
            self.assertEqual(shown[-1][0], 2)
            self.assertGreater(shown[-1][1], 0)
            self.insert(1000)
            self.assertEqual(graph.remote()["behind"], 1)
            self.assertEqual(graph.pull()["commits"], 1)
            self.assertEqual(graph.count("P"), 301)
            with self.assertRaisesRegex(sluice.SluiceError, "replica of " + url):
                graph.query("CREATE (:Q)")
            self.assertEqual(graph.remote(set_url=self.path("G"))["origin"], self.path("G"))
            self.assertTrue(graph.remote(detach=True)["detached"])
            graph.query("CREATE (:Q)")
        self.clean("R")

    def test_a_callback_cancels_a_clone(self) -> None:
        def stop(_commits: int, _size: int) -> None:
            raise KeyboardInterrupt

        self.make_origin()
        with mock.patch.dict(os.environ, SLUICE_PROGRESS_MS="0"), self.assertRaises(KeyboardInterrupt):
            sluice.Graph.clone(self.path("G"), self.path("R"), replica=True, progress=stop)
        self.assertFalse(os.path.exists(self.path("R")))


if __name__ == "__main__":
    main()
