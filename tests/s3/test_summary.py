"""Summaries: a cold get takes at most ten requests however many files the table has, and its answer stays right."""

import json
import os

from s3.graphs import GraphTest, insert
from support.program import main
from support.s3_proxy import FaultProxy

EVICTING = {"SLUICE_LEASE_SECONDS": "0"}


class Summaries(GraphTest):
    def setUp(self):
        super().setUp()
        self.environment["SLUICE_TEST_TASK_INPUTS"] = "1"  # a fragment for each file
        self.proxy = FaultProxy(self.server)
        self.addCleanup(self.proxy.close)
        self.names = {}

    def add(self, first, files, rows=4, *words):
        """One load, which makes a fragment of each file."""
        self.done("load", self.graph, *(self.people(first + i * rows, rows) for i in range(files)), *words)
        self.names.update({n: f"name {n}" for n in range(first, first + files * rows)})

    def change(self, *records):
        self.done("mutate", self.graph, self.records(*records))

    def rename(self, key, name):
        self.change({"op": "update", "node": "P", "key": key, "set": {"name": name}})
        self.names[key] = name

    def cold_requests(self, key, *words, graph=None):
        self.proxy.requests.clear()
        result = self.run_program(
            "get", graph or self.graph, "P", str(key), "--json", *words, env=self.elsewhere(**self.proxy.environment)
        )
        if key in self.names:
            self.assertEqual(result.document["name"], self.names[key])
        else:
            self.assertEqual(result.error["code"], "NOT_FOUND")
        return len(self.proxy.requests)

    def check(self, *words, graph=None, bound=10):
        """The newest key and a missing one are the dearest to find."""
        for key in (max(self.names), 10**9):
            self.assertLessEqual(
                self.cold_requests(key, *words, graph=graph), bound, [r.key for r in self.proxy.requests]
            )
        found = self.done(
            "get", graph or self.graph, "P", *map(str, self.names), "--json", *words, env=self.elsewhere()
        )
        self.assertEqual({row["id"]: row["name"] for row in found.lines}, self.names)

    def shards(self):
        return {key for key in self.objects() if key.endswith(".shard")}

    def test_many_fragments_list_pages_and_changes(self):
        self.add(0, 1000 if os.environ.get("SLUICE_LONG") else 200, 1)
        self.add(1000, 1, 100)  # too large for a compaction to merge
        for number in range(32):  # the edits are compacted into list pages on the way
            self.rename(number * 6, f"renamed {number}")
        self.assertGreater(sum("/lists/" in key for key in self.objects()), 6)
        self.change({"op": "delete", "node": "P", "key": 5}, insert(7000, "in the log"))
        del self.names[5]
        self.names[7000] = "in the log"
        self.assertLessEqual(self.cold_requests(5), 10)
        self.check()
        self.done("gc", self.graph, "--keep", "1", env=EVICTING)
        self.check()

    def test_each_of_many_loads_keeps_the_bound(self):
        self.add(0, 6, 100)
        for first in range(1000, 1160, 20):
            self.add(first, 3, 2 if first % 100 else 6)
            self.assertLessEqual(self.cold_requests(10**9), 9)
        self.check()
        written = self.shards()
        self.done("gc", self.graph)
        self.assertTrue(1 < len(self.shards()) <= 3 < len(written))
        self.check()

    def test_optimized_fragments_with_deleted_rows(self):
        """Their row ids are in a column, which applying an edit would otherwise read."""
        self.add(0, 8, 500)
        self.done("optimize", self.graph, "--fragment-size", "8K")
        self.check()
        rows = "".join(f"{n},new {n}\n" for n in range(0, 4000, 2))
        self.done("load", self.graph, "P=" + self.write("new.csv", "id,name\n" + rows), "--mode", "upsert")
        self.names.update({n: f"new {n}" for n in range(0, 4000, 2)})
        for key in range(1, 4000, 500):
            self.rename(key, "renamed")
        self.check()
        self.assertEqual(self.ids(), list(range(4000)))
        self.clean(self.graph)

    def test_a_tier_of_several_shards(self):
        self.done("load", self.graph, *(self.people(first, 100_000) for first in range(0, 600_000, 100_000)))
        self.assertEqual(len(self.shards()), 2)
        self.names = {n: f"name {n}" for n in range(0, 600_000, 499)}
        # The root, the log, the footer and one range of a shard, and the footer and two columns of a packed fragment.
        self.check(bound=7)

    def test_branches_backups_and_earlier_commits(self):
        self.add(0, 12)
        self.done("branch", "create", self.graph, "side")
        early = dict(self.names)
        self.names = {}
        self.add(100, 12, 4, "--mode", "overwrite")
        self.done("backup", self.graph, self.url("copy"))
        self.done("backup", self.graph, self.url("copy"))
        self.check(graph=self.url("copy"))
        self.names = early
        self.check("--at", "2", bound=20)
        self.done("gc", self.graph, "--keep", "1")
        self.check("--branch", "side")
        self.check("--branch", "side", graph=self.url("copy"))
        self.done("branch", "delete", self.graph, "side")
        self.done("gc", self.graph, "--keep", "1")
        self.assertEqual(len(self.shards()), 1)

    def test_a_lost_shard_or_summary_is_bypassed(self):
        self.add(0, 12)
        for key in (*self.shards(), *self.objects("log/")):
            content = self.server.get(self.bucket, key)
            self.server.put(self.bucket, key, content[::-1])
            self.check(bound=20)
            self.done("gc", self.graph)
            self.server.delete(self.bucket, key)
            self.check(bound=24)
            self.server.put(self.bucket, key, content)
            self.check()

    def test_the_shards_of_a_dropped_type_are_collected(self):
        self.add(0, 12)
        self.write("other.json", json.dumps({"nodes": {"Q": {"key": "id", "properties": {"id": "int64"}}}}))
        self.done("schema", "apply", self.graph, "other.json", "--allow-data-loss")
        self.done("gc", self.graph, "--keep", "1")
        self.assertEqual(self.shards(), set())


if __name__ == "__main__":
    main()
