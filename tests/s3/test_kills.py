"""A process is killed at each durable step on an object store.

Afterwards the graph is as before the write or as after it. Another machine can collect, and repeating the operation
applies it once. A last collection leaves no lease, and no object that a fresh copy of the graph lacks.
"""

import os
import signal
import subprocess
import uuid
from functools import partial
from pathlib import Path

from s3.graphs import SCHEMA, GraphTest, insert
from support.program import TIMEOUT, end_of_orphans, main, some

EVICTING = {"SLUICE_LEASE_SECONDS": "0"}
PARTS = Path(os.environ["SLUICE_BUILD_DIR"]) / "tests/s3_parts"


class Kills(GraphTest):
    leaks = False

    def setUp(self):
        super().setUp()
        self.load(self.people(0, 4), graph=self.graph)
        self.present = list(range(4))

    def kill(self, point, *words, action="kill"):
        """`point` may end in @N. Returns the machine's environment."""
        name, at, passage = point.partition("@")
        machine = self.elsewhere()
        result = self.run_program(*words, env={**machine, "SLUICE_FAILPOINT": f"{name}={action}{at}{passage}"})
        self.assertEqual(result.code, -signal.SIGKILL, (point, result.err))
        return machine

    def settle(self, point, added, committed, repeat):
        self.assertEqual(self.ids(), self.present + added * committed, point)
        self.done("gc", self.graph, env=self.elsewhere(**EVICTING))
        repeat()
        self.present += added
        self.assertEqual(self.ids(), self.present, point)

    def check_nothing_is_left(self, graph=None):
        graph = graph or self.graph
        self.done("gc", graph, env=EVICTING)
        self.assertEqual(self.done("gc", graph, "--json", env=EVICTING).document["attempts"], 0)
        self.clean(graph)
        self.done("backup", graph, "fresh")
        named = {str(path.relative_to(self.path("fresh"))) for path in Path(self.path("fresh")).glob("tables/*/*/*")}
        prefix = graph.rpartition("/")[2] + "/"
        stored = {key.removeprefix(prefix) for key in self.server.sizes(self.bucket, prefix + "tables/")}
        shards = {key for key in stored if key.endswith(".shard")}
        self.assertEqual(stored - shards, named)
        self.assertLessEqual(len(shards), 3)

    def test_a_load(self):
        """Its first swap takes the lease, and its second commits."""
        steps = [("bucket.before_swap", False), ("lease.after_take", False), ("bucket.after_upload", False)]
        steps += [("cache.before_admit", False), ("bucket.before_swap@2", False), ("bucket.after_swap@2", True)]
        for number, (point, committed) in enumerate(some(steps, 3), 1):
            words = ("load", self.graph, self.people(10 * number, 2), "--op-id", str(uuid.uuid4()))
            machine = self.kill(point, *words, action="killpool")
            self.settle(point, [10 * number, 10 * number + 1], committed, partial(self.done, *words, env=machine))
        self.check_nothing_is_left()

    def test_a_leader_is_replaced_at_its_lease_and_at_its_commit(self):
        for number, point in enumerate(
            ("lease.after_take=kill", "bucket.before_swap=kill@2", "bucket.after_swap=kill@2"), 1
        ):
            trace = self.path(self.write("trace", ""))
            self.done(
                "load",
                self.graph,
                self.people(10 * number, 1),
                env={"SLUICE_FAILPOINT": point, "SLUICE_FAILPOINT_TRACE": trace},
            )
            self.assertIn(" kill", self.read("trace"))
        self.assertEqual(self.ids(), [*self.present, 10, 20, 30])
        self.assertEqual(self.done("gc", self.graph, "--json", env=EVICTING).document["attempts"], 0)

    def test_a_mutation_that_moves_the_log_into_an_image(self):
        for number in range(10, 14):
            self.done("mutate", self.graph, self.records(insert(number, "x" * 30000)))
            self.present.append(number)
        words = ("mutate", self.graph, self.records(insert(20, "x" * 30000)), "--op-id", str(uuid.uuid4()))
        self.kill("bucket.after_image", *words)
        orphan = set(self.objects("log/"))
        self.settle("bucket.after_image", [20], False, partial(self.done, *words))
        self.check_nothing_is_left()
        self.assertTrue(orphan and orphan.isdisjoint(self.objects("log/")))

    def test_the_pins_of_a_dead_writer_hold_until_its_lease_is_evicted(self):
        self.load(self.people(10, 4), graph=self.graph)
        self.kill("bucket.after_upload", "optimize", self.graph, action="killpool")
        self.load(self.people(20, 4), "--mode", "overwrite", graph=self.graph)
        self.done("gc", self.graph, "--keep", "1")
        self.assertEqual(self.ids("--at", "3"), [*range(4), *range(10, 14)])
        self.done("gc", self.graph, "--keep", "1", env=EVICTING)
        self.assertIn("was collected", self.refused(8, "count", self.graph, "--at", "3").err)
        self.check_nothing_is_left()

    def test_a_summary(self):
        for first, point in ((100, "summary.before_publish"), (200, "bucket.after_image")):
            added = list(range(first, first + 6))
            words = ("load", self.graph, *(self.people(key, 1) for key in added), "--op-id", str(uuid.uuid4()))
            self.kill(point, *words, action="killpool")
            self.settle(point, added, True, partial(self.done, *words))
            proxy = self.use_proxy()
            self.done("get", self.graph, "P", str(added[-1]), env=self.elsewhere())
            self.assertLessEqual(len(proxy.requests), 5, "the repetition makes up for it")
        self.check_nothing_is_left()

    def test_a_collection(self):
        for number, point in enumerate(("bucket.before_swap", "gc.after_expiry", "gc.after_delete"), 1):
            self.load(self.people(10 * number, 2), "--mode", "overwrite", graph=self.graph)
            self.kill(point, "gc", self.graph, "--keep", "1")
            self.assertEqual(self.ids(), [10 * number, 10 * number + 1])
            self.clean(self.graph)
        self.check_nothing_is_left()

    def test_a_creation(self):
        for point, created in (
            ("bucket.after_claim", False),
            ("bucket.before_swap", False),
            ("bucket.after_swap", True),
        ):
            graph = self.url(point)
            self.kill(point, "init", graph, "--schema", "schema.json")
            self.assertEqual(self.run_program("count", graph).code == 0, created, point)
            if not created:
                self.init(SCHEMA, graph)
            self.clean(graph)

    def test_a_backup(self):
        """Its first swap takes the lease, unless it creates the copy."""
        copy = self.url("copy")
        self.kill("bucket.after_upload", "backup", self.graph, copy)
        self.done("backup", self.graph, copy)
        for number, point in enumerate(("bucket.after_swap", "bucket.after_upload", "bucket.before_swap@2"), 1):
            self.load(self.people(10 * number, 1), graph=self.graph)
            self.kill(point, "backup", self.graph, copy)
            self.done("gc", copy, env=EVICTING)
            self.assertEqual(self.ids(graph=copy), self.present)
            self.done("backup", self.graph, copy)
            self.present.append(10 * number)
        self.assertEqual(self.ids(graph=copy), self.present)
        self.check_nothing_is_left(copy)

    def kill_distributed_loads(self, name, *steps):
        def run(command, expected, **variables):
            environment = {**self.environment, **self.elsewhere(**variables)}
            code = subprocess.run(command, cwd=self.folder, env=environment, timeout=TIMEOUT).returncode
            self.assertEqual((code, end_of_orphans()), (expected, []))

        for number, point in enumerate(("parts." + step for step in steps), 1):
            added = [10 * number, 10 * number + 1]
            command = [PARTS, self.graph, str(uuid.uuid4()), name, *(self.people(key, 1)[2:] for key in added)]
            run(command, -signal.SIGKILL, SLUICE_FAILPOINT=point + "=kill")
            self.settle(point, added, point == "parts.after_commit", partial(run, command, 0))
        self.check_nothing_is_left()

    def test_a_distributed_load(self):
        self.kill_distributed_loads("P", "after_begin", "after_stage", "before_commit", "after_commit")

    def test_a_distributed_load_by_label(self):
        self.kill_distributed_loads(":P", "while_storing", "after_stage", "after_gather", "after_commit")


if __name__ == "__main__":
    main()
