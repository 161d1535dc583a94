#!/usr/bin/env python3
"""Graph.clone, fetch, pull, push and remote."""

import os
from unittest import mock

import support.package  # noqa: F401
from support.program import main

import sluice
from replica.replicas import READER, WRITER, ReplicaTest


class Replicas(ReplicaTest):
    def test_a_replica_of_a_hosted_graph(self) -> None:
        self.make_origin()
        url = self.serve_graph()
        self.enterContext(mock.patch.dict(os.environ, READER, no_proxy="*", SLUICE_PROGRESS_MS="0"))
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

    def test_a_writable_clone_of_a_hosted_graph(self) -> None:
        self.make_origin()
        url = self.serve_graph()
        self.enterContext(mock.patch.dict(os.environ, WRITER, no_proxy="*", SLUICE_PROGRESS_MS="0"))
        shown: list[tuple[int, int]] = []
        with sluice.Graph.clone(url, self.path("A")) as graph:
            graph.query("MATCH (p:P {id: 1}) SET p.name = 'ours'")
            self.done("query", "G", "MATCH (p:P {id: 1}) SET p.name = 'theirs'")
            self.assertEqual(graph.fetch()["commits"], 1)
            self.assertEqual([graph.remote()[count] for count in ("ahead", "behind")], [1, 1])
            with self.assertRaisesRegex(sluice.SluiceError, "lacks"):
                graph.push()
            for workers in None, 2:  # in the library, and in the command
                with self.assertRaises(sluice.MergeConflict) as raised:
                    graph.pull(workers=workers)
                self.assertEqual(raised.exception.by_property, {"name": 1})
            self.assertEqual(graph.pull(rules={"name": "ours"})["outcome"], "merged")
            pushed = graph.push(message="renamed", progress=lambda *done: shown.append(done))
            self.assertEqual((pushed["updated"], self.log("G")[0][4]), (1, "renamed"))
            self.assertIn(pushed["bytes"], [size for _, size in shown])
        self.assertEqual(self.state("A"), self.state("G"))

    def test_a_callback_cancels_a_clone(self) -> None:
        def stop(_commits: int, _size: int) -> None:
            raise KeyboardInterrupt

        self.make_origin()
        with mock.patch.dict(os.environ, SLUICE_PROGRESS_MS="0"), self.assertRaises(KeyboardInterrupt):
            sluice.Graph.clone(self.path("G"), self.path("R"), replica=True, progress=stop)
        self.assertFalse(os.path.exists(self.path("R")))


if __name__ == "__main__":
    main()
