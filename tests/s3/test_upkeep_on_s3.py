#!/usr/bin/env python3
"""On an object store too, gc frees what optimize replaced, and adjacency is built in pieces."""

import json
import os
import signal

from support.program import main
from support.s3 import S3Test

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64"}}}, "edges": {"K": {"from": "P", "to": "P"}}}


class Upkeep(S3Test):
    def setUp(self) -> None:
        super().setUp()
        self.graph = self.url("g")
        self.init(SCHEMA, self.graph)

    def add(self, *keys: int) -> None:
        self.load("P=" + self.write("p.csv", "id\n" + "".join(f"{key}\n" for key in keys)), graph=self.graph)

    def stored(self, suffix: str) -> int:
        self.done("gc", self.graph, "--keep", "1")
        return sum(key.endswith(suffix) for key in self.server.sizes(self.bucket, "g/tables/"))

    def delete(self, key: int) -> None:
        self.write("m.jsonl", json.dumps({"op": "delete", "node": "P", "key": key}))
        self.assertEqual(self.finish(self.start("mutate", self.graph, "m.jsonl")).code, 0)

    def test_gc_frees_replaced_fragments_beside_a_writer(self) -> None:
        self.add(1, 2)
        self.add(3, 4)
        self.done("optimize", self.graph)
        self.add(5, 6)
        process = self.start("optimize", self.graph, env={"SLUICE_FAILPOINT": "maintain.after_edits=stop"})
        stopped = self.stopped_worker(process)
        try:
            self.delete(2)
        finally:
            os.kill(stopped, signal.SIGCONT)
        self.assertEqual(self.finish(process).code, 0)
        self.assertEqual(self.stored(".arrow"), 1)
        self.delete(5)
        self.assertEqual([row["id"] for row in self.rows("P", self.graph)], [1, 3, 4, 6])
        self.clean(self.graph)

    def test_split_tasks_upload_each_file_once(self) -> None:
        self.add(*range(50))
        self.write("k.csv", "from,to\n" + "".join(f"{i % 50},{i * 7 % 50}\n" for i in range(200)))
        env = {"SLUICE_TEST_BULK": "1", "SLUICE_TASK_TRACE": self.path("trace")}
        for _ in range(2):
            self.done("load", self.graph, "K=k.csv", "--index", "--workers", "4", env=env)
        self.done("optimize", self.graph, "--workers", "4", env=env)
        self.assertEqual(self.read("trace").count(" task piece "), 3 * 4 + 1)  # optimize copies its rows in that phase
        self.assertEqual([self.stored(suffix) for suffix in (".out", ".in", ".from.run")], [1, 1, 1])
        self.clean(self.graph)

    def check_text_keys_stay_on_the_machine(self, option: str, phase: str) -> None:
        graph = self.url("texts")
        self.init({**SCHEMA, "nodes": {"P": {"key": "id", "properties": {"id": "string"}}}}, graph)
        self.write("p.csv", "id\n" + "".join(f"key{i}\n" for i in range(2000)))
        self.write("k.csv", "from,to\n" + "".join(f"key{i},key{i}\n" for i in range(2000)))
        self.write("gone.csv", "id\n" + "".join(f"key{i}\n" for i in range(1990)))
        env = {"SLUICE_TEST_RANGE": "400", "SLUICE_TASK_TRACE": self.path("trace")}
        self.done("load", graph, "P=p.csv", "K=k.csv", option, "--workers", "2", env=env)
        self.assertIn(f" phase {phase} ", self.read("trace"))
        self.done("load", graph, "P=gone.csv", "--mode", "delete", "--detach", "--workers", "2", env=env)
        self.assertEqual(len(self.rows("K", graph)), 10)
        self.assertEqual([key for key in self.server.sizes(self.bucket, "texts/") if "attempts/" in key], [])

    def test_copies_of_text_keys_stay_on_the_machine(self) -> None:
        self.check_text_keys_stay_on_the_machine("--no-compress", "release")

    def test_pieces_of_a_key_directory_stay_on_the_machine(self) -> None:
        self.check_text_keys_stay_on_the_machine("--compress", "key-piece")


if __name__ == "__main__":
    main()
