"""optimize and index whose tasks run on workers, which repeat them, lose them, die and come late."""

import concurrent.futures
import itertools
import multiprocessing
import os
import random
import signal
import subprocess
import uuid
from pathlib import Path
from unittest import mock

import pyarrow
from support.program import TIMEOUT, ProgramTest, main, seed_of_run
from support.s3 import S3Test, without_aws
from support.stored_text import files_holding

import support.package  # noqa: F401
import sluice

PARTS = Path(os.environ["SLUICE_BUILD_DIR"]) / "tests/s3_parts"  # obeys SLUICE_FAILPOINT
LONG = bool(os.environ.get("SLUICE_LONG"))
INDEXES = {
    "by_age": {"kind": "sorted", "on": "age"},
    "words": {"kind": "text", "on": "name"},
    "near": {"kind": "vector", "on": "emb"},
}
PERSON = {"id": "int64", "age": "int64", "name": "string", "emb": "vector<2>"}
SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": PERSON, "unique": [["name"]], "indexes": INDEXES}},
    "edges": {"K": {"from": "P", "to": "P", "properties": {"w": "int64?"}}},
}
PEOPLE = 40


def person(key):
    return {"id": key, "age": key % 7, "name": f"name{key}x", "emb": [1.0, key]}


def layout(result):
    """Without the bytes, which depend on the ids of commits."""
    sizes = {name: (each["after"]["fragments"], each["after"]["indexed"]) for name, each in result["tables"].items()}
    return sizes, result["commit"] is not None, result.get("index_files")


class Workers:
    """Subclasses provide `location`, `stored`, `holders`, STEPS and POINTS."""

    def create(self, name):
        """Each type has two fragments with a deleted row, and neither adjacency nor index files."""
        graph = self.enterContext(sluice.Graph.create(self.location(name), SCHEMA))
        with mock.patch.dict(os.environ):
            os.environ.pop("SLUICE_TEST_INDEX_PART", None)
            for keys in range(PEOPLE // 2), range(PEOPLE // 2, PEOPLE):
                graph.load({"P": list(map(person, keys)), "K": [{"from": key, "to": key % 3} for key in keys]})
            graph.query("MATCH (p:P) WHERE p.id IN [9, 29] DETACH DELETE p")
        self.enterContext(mock.patch.dict(os.environ, SLUICE_TEST_INDEX_PART="4096"))
        return graph

    def elsewhere(self, function, *arguments):
        """Calls it with an empty cache, as on another machine."""
        with mock.patch.dict(os.environ, SLUICE_CACHE_DIR=self.path(uuid.uuid4().hex)):
            return function(*arguments)

    def machines(self, function, tasks):
        return [self.elsewhere(function, task) for task in tasks]

    def answers(self, graph=None, **place):
        graph = graph or self.graph
        return (
            [graph.to_arrow(name, **place).to_pylist() for name in "PK"],
            sorted(each.key for each in graph.neighbors("P", 1, direction="in", **place)),
            graph.search("P", "name5x", **place)["id"].to_pylist(),
            graph.search("P", vector=[1.0, 0.0], **place)["id"].to_pylist(),
        )

    def check_intact(self):
        """Also that gc leaves only the files that a copy of the graph has."""
        self.graph.gc()
        self.assertEqual(self.graph.verify()["problems"], [])
        copy = Path(self.path(uuid.uuid4().hex))
        self.graph.backup(copy)
        named = {str(path.relative_to(copy)) for path in copy.glob("tables/*/*/*")}
        self.assertEqual({name for name in self.stored() if not name.endswith(".shard")}, named)

    def is_killed(self, point, *arguments):
        environment = {**os.environ, "SLUICE_FAILPOINT": point, "SLUICE_CACHE_DIR": self.path(uuid.uuid4().hex)}
        command = [PARTS, self.graph.path, *arguments]
        ran = subprocess.run(command, env=environment, capture_output=True, timeout=TIMEOUT)
        self.assertIn(ran.returncode, (0, -signal.SIGKILL), ran.stderr)
        return ran.returncode != 0

    def test_unreliable_workers_give_the_results_of_a_local_run(self):
        def unreliable(function, tasks):
            tries = [self.machines(function, [task] * r.choice((1, 2))) for task in tasks]
            lost = {task for task in tasks if task not in seen and r.random() < 0.2}
            seen.update(tasks)
            return r.sample([None if task in lost else r.choice(each) for task, each in zip(tasks, tries)], len(tasks))

        r, seen, twin = random.Random(seed_of_run()), set(), self.create("twin")
        self.enterContext(mock.patch.dict(os.environ, SLUICE_TEST_BULK="1", SLUICE_TEST_ADJACENCY_RUNS="1"))
        for graph in self.graph, twin:
            graph.create_branch("side")
        steps = [
            ("index", ["K"], {}, True),
            ("optimize", [], {"purge": True}, True),
            ("optimize", [], {"branch": "side", "if_fragments": 3}, False),
            ("optimize", [], {"branch": "side", "fragment_size": 1}, False),
            ("index", [], {"branch": "side"}, True),
            ("optimize", [":P"], {"branch": "side", "compress": True, "no_index": True}, True),
            ("index", [":P"], {"branch": "side"}, False),
            ("optimize", ["P"], {"branch": "side", "compress": False}, False),
            ("optimize", ["P"], {"branch": "side", "no_compress": True}, True),
            ("index", [], {}, False),
        ]
        for verb, types, flags, commits in steps[: self.STEPS]:
            result = getattr(self.graph, verb)(*types, map=unreliable, workers=6, memory="64M", **flags)
            self.assertEqual(layout(result), layout(getattr(twin, verb)(*types, **flags)), (verb, flags))
            self.assertEqual(result["commit"] is not None, commits, (verb, flags))
            self.assertEqual(*(self.answers(graph, branch=flags.get("branch")) for graph in (self.graph, twin)))
        self.check_intact()

    def test_workers_are_killed_beside_a_writer_and_gc(self):
        def killing(function, tasks):
            for point, task in zip(set(self.POINTS) - killed, itertools.cycle(tasks)):
                killed.update([point] * self.is_killed(point + "=kill", task))
            self.graph.query("MATCH (p:P {id: $id}) DETACH DELETE p", {"id": left.pop()})
            self.graph.gc(keep=1)
            return self.machines(function, tasks)

        left = [key for key in range(PEOPLE) if key not in (9, 29)]
        for job in self.graph.index, self.graph.optimize:
            killed = set()
            self.assertTrue(job(map=killing)["commit"])
            self.assertEqual(killed, set(self.POINTS))
        self.assertEqual(layout(self.graph.index()), ({"P": (1, 0), "K": (1, 1)}, False, 0))
        self.assertEqual(self.graph.to_arrow("P").to_pylist(), list(map(person, left)))
        self.assertEqual(self.answers()[1], [key for key in left[2:] if key % 3 == 1])
        self.check_intact()

    def test_the_result_has_sizes_although_gc_expires_its_commits(self):
        def collecting(function, tasks):  # on an object store, the round of the summaries follows the commit
            self.graph.gc(keep=1)
            return self.machines(function, tasks)

        def count_fragments():
            tables = self.graph.optimize(map=collecting, operation=operation, no_index=True)["tables"]
            return {name: (each["before"]["fragments"], each["after"]["fragments"]) for name, each in tables.items()}

        operation = str(uuid.uuid4())
        self.assertEqual(count_fragments(), {"P": (2, 1), "K": (2, 1)})
        self.graph.gc(keep=1)
        self.assertEqual(count_fragments(), {"P": (1, 1), "K": (1, 1)})

    def test_the_driver_is_killed_after_each_phase(self):
        before, commits = self.answers(), len(self.graph.log())
        for phase, added in (1, 0), (2, 0), (3, 1):  # the survey, the fragments, the index files
            self.assertTrue(self.is_killed(f"cluster.after_round=kill@{phase}", "optimize", "{}"))
            self.assertEqual((self.answers(), len(self.graph.log())), (before, commits + added))
        self.done("gc", self.graph.path, env={"SLUICE_LEASE_SECONDS": "0"})
        self.check_intact()

    def test_late_tasks_change_nothing(self):
        def recording(function, tasks):
            calls.append((function, tasks))
            return self.machines(function, tasks)

        calls, before = [], self.answers()
        self.graph.optimize(map=recording, purge=True)
        self.check_intact()
        stored = self.stored()
        for call in calls:
            self.machines(*call)
        self.assertEqual((self.stored(), self.answers()), (stored, before))

    def test_tasks_that_outlast_a_purge_restore_no_erased_value(self):
        def stalling(function, tasks):
            points = "load.after_fragment_write=stop,index.before_publish=stop"
            environment = {**os.environ, "SLUICE_FAILPOINT": points, "SLUICE_CACHE_DIR": self.path(uuid.uuid4().hex)}
            for task in tasks:
                command = [PARTS, self.graph.path, task]
                worker = self.enterContext(subprocess.Popen(command, env=environment, stdout=subprocess.DEVNULL))
                self.addCleanup(worker.kill)
                if os.waitid(os.P_PID, worker.pid, os.WEXITED | os.WSTOPPED | os.WNOWAIT).si_code == os.CLD_STOPPED:
                    stalled.append(worker)
            return self.machines(function, tasks)

        stalled = []
        self.graph.optimize("P", map=stalling, no_compress=True)
        self.assertEqual(len(stalled), 1 + len(INDEXES))
        self.assertTrue(self.holders(b"name30x"))
        self.graph.query("MATCH (p:P {id: 30}) DETACH DELETE p")
        is_held = bool(self.graph.optimize(purge=True)["holders"])  # in a directory, the tasks are readers
        self.graph.gc(keep=1)
        before = self.answers()
        for worker in stalled:
            worker.send_signal(signal.SIGCONT)
            self.assertEqual(worker.wait(TIMEOUT), 0)
        self.assertEqual((self.answers(), bool(self.holders(b"name30x"))), (before, is_held))
        self.graph.gc(keep=1)
        self.assertEqual(self.holders(b"name30x"), [])
        self.check_intact()


class Local(Workers, ProgramTest):
    STEPS = None
    POINTS = ("maintain.after_task_result", "index.before_publish")

    def setUp(self):
        super().setUp()
        self.graph = self.create("g")

    def location(self, name):
        return self.path(name)

    def files(self, pattern):
        return sorted(path for path in Path(self.graph.path).glob(pattern) if path.is_file())

    def stored(self):
        found = self.files("tables/*/*/*") + self.files("attempts/*/*") + self.files("derived/*/*/*.new")
        return {str(path.relative_to(self.graph.path)) for path in found}

    def holders(self, value):
        return files_holding(self.graph.path, value)

    def test_two_tries_of_each_task_run_at_once(self):
        def twice(function, tasks):
            return list(pool.map(function, [task for task in tasks for _ in "ab"]))[::2]

        before = self.answers(self.create("twin"))  # a search stores index files
        with concurrent.futures.ThreadPoolExecutor(4) as pool, mock.patch.dict(os.environ, SLUICE_TEST_BULK="1"):
            self.assertEqual(self.graph.index(map=twice, workers=8)["index_files"], 6)
            self.graph.optimize(map=twice, workers=8)
        self.assertEqual(self.answers(), before)
        self.check_intact()

    def test_workers_that_are_forked_during_a_job_keep_none_of_its_locks(self):
        with concurrent.futures.ProcessPoolExecutor(2, multiprocessing.get_context("fork")) as pool:
            self.graph.optimize(map=pool.map)
            self.assertEqual(layout(self.graph.index(map=pool.map)), ({"P": (1, 0), "K": (1, 1)}, True, 0))
            self.graph.gc(keep=1)
            self.assertEqual((len(self.files("tables/*/fragments/*")), self.files("attempts/*/*")), (2, []))

    def test_workers_find_and_replace_damaged_files(self):
        self.graph.index()
        for pattern in "derived/*/*/*", "tables/*/keys/*.key.run", "tables/*/indexes/*.in":
            self.files(pattern)[-1].write_bytes(b"damaged")
        self.assertEqual(self.graph.index(map=map)["index_files"], 1)
        self.graph.gc(keep=1)
        self.check_intact()

    def test_a_purge_erases_deleted_values(self):
        self.assertTrue(self.holders(b"name29x"))
        self.graph.optimize(map=map, purge=True, no_compress=True)
        self.graph.gc(keep=1)
        self.assertEqual(self.holders(b"name29x"), [])

    def test_a_new_schema_makes_a_new_work_list(self):
        def changing(function, tasks):
            if next(calls) == 1:
                wider = {**SCHEMA["nodes"]["P"], "properties": {**PERSON, "more": "int64?"}}
                self.graph.apply_schema({**SCHEMA, "nodes": {"P": wider}})
            return map(function, tasks)

        calls, (people, _) = itertools.count(), self.answers()[0]
        self.assertEqual(layout(self.graph.optimize(map=changing))[0], {"P": (1, 0), "K": (1, 0)})
        self.assertEqual(self.answers()[0][0], [{**row, "more": None} for row in people])
        self.check_intact()

    def test_progress_counts_the_rows_of_all_workers(self):
        counts = []
        self.graph.optimize(map=map, progress=lambda rows, size: counts.append(rows))
        self.assertEqual(counts[-1], 2 * (PEOPLE - 2))

    def test_a_failing_scheduler_never_hides_a_commit(self):
        def failing_after(count):
            calls = itertools.count()
            return lambda function, tasks: map(function, tasks) if next(calls) < count else 1 // 0

        stored = self.stored()
        self.assertRaises(ZeroDivisionError, self.graph.optimize, map=failing_after(1))
        self.assertRaisesRegex(sluice.SluiceError, "no result after 5", self.graph.index, map=lambda *_: [])
        self.assertRaisesRegex(TypeError, "map is a function", self.graph.index, map=4)
        self.assertEqual(self.stored(), stored)
        with self.assertLogs("sluice.maintain") as logs:
            self.assertTrue(self.graph.optimize(map=failing_after(2))["commit"])
        self.assertRegex(" ".join(logs.output), "ZeroDivisionError.*index files may be missing")
        with self.assertRaises(sluice.SluiceError) as caught:
            self.graph.index(map=failing_after(2))
        self.assertEqual((caught.exception.committed, type(caught.exception.__cause__)), (True, ZeroDivisionError))
        self.assertEqual(self.graph.index(map=map)["index_files"], 3)

    def test_a_graph_that_only_reads_sends_no_task(self):
        with sluice.Graph.open(self.graph.path, write=False) as reader:
            self.assertRaises(sluice.SluiceError, reader.optimize, map=lambda *_: self.fail())


class OnS3(Workers, S3Test):
    STEPS = None if LONG else 2
    POINTS = ("cluster.after_reserve", "bucket.after_upload", "index.after_publish")

    def setUp(self):
        super().setUp()
        self.proxy = self.use_proxy()
        self.enterContext(mock.patch.dict(os.environ, {**without_aws(os.environ), **self.environment}, clear=True))
        self.graph = self.create("g")

    def location(self, name):
        return self.url(name)

    def stored(self):
        return {key.removeprefix("g/") for key in self.server.sizes(self.bucket, "g/tables/")}

    def holders(self, value):
        return [key for key in self.server.sizes(self.bucket, "g/") if value in self.server.get(self.bucket, key)]

    def test_a_run_gets_another_name_than_a_dead_worker_has_reserved(self):
        def killing(function, tasks):
            kills.append(self.is_killed("cluster.after_reserve=kill", tasks[0]))
            return self.machines(function, tasks)

        kills = []
        with mock.patch.dict(os.environ, SLUICE_TEST_BULK="1"):  # each run is a task, and those come first
            self.graph.optimize("P", map=killing, workers=8, no_index=True)
        self.assertEqual(kills, [False, True, False])
        self.check_intact()

    def test_an_evicted_lease_ends_the_job(self):
        def evicted(function, tasks):
            self.done("gc", self.graph.path, env={"SLUICE_LEASE_SECONDS": "0"})
            return self.machines(function, tasks)

        with self.assertRaises(sluice.SluiceError) as caught:
            self.graph.optimize(map=evicted)
        self.assertEqual((caught.exception.code, caught.exception.committed), ("FENCED", False))
        self.check_intact()

    def test_the_driver_transfers_no_whole_fragment_and_no_run_shard_or_index(self):
        def unrecorded(function, tasks):
            known = len(self.proxy.requests)
            graph.query("MATCH (n:N {id: $id}) DETACH DELETE n", {"id": next(doomed)})
            results = self.machines(function, tasks)
            del self.proxy.requests[known:]
            return results

        def on_a_new_driver(verb, flags):
            with sluice.Graph.open(graph.path) as driver:
                self.assertTrue(getattr(driver, verb)(map=unrecorded, **flags)["commit"])

        properties, doomed = {"id": "int64", "data": "bytes"}, itertools.count(10, 100)
        nodes = {"key": "id", "properties": properties, "indexes": {"by_id": {"kind": "sorted", "on": "id"}}}
        schema = {"nodes": {"N": nodes}, "edges": {"E": {"from": "N", "to": "N", "properties": properties}}}
        graph, r = self.enterContext(sluice.Graph.create(self.url("large"), schema)), random.Random(1)
        for first in range(0, 2100, 300):
            rows = {"id": range(first, first + 300), "data": [r.randbytes(1000) for _ in range(300)]}
            graph.load({"N": pyarrow.table(rows), "E": pyarrow.table({**rows, "from": rows["id"], "to": [0] * 300})})
        graph.query("MATCH (n:N {id: 7}) DETACH DELETE n")
        self.assertTrue(any(key.endswith(".shard") for key in self.server.sizes(self.bucket, "large/")))
        for step in ("index", {}), ("optimize", {"purge": True, "fragment_size": 1}), ("optimize", {}):
            self.proxy.requests.clear()
            self.elsewhere(on_a_new_driver, *step)
            keys = {each.key for each in self.proxy.requests if "range" not in each.headers}
            self.assertFalse({key for key in keys if key.endswith((".arrow", ".run", ".shard", ".in", ".out"))}, step)
        self.assertEqual(graph.verify()["problems"], [])

    def test_workers_of_dask_are_killed(self):
        """It comes last, since multiprocessing leaves a process that the checks of later commands would report."""
        import sluice.dask
        from support.dask_cluster import KillOnce, local_cluster

        before = self.answers(self.create("twin"))
        with local_cluster(self.folder, 2 if LONG else 1) as client:
            self.assertEqual(sluice.dask.index(self.graph, client=client)["index_files"], 6)
            client.register_plugin(KillOnce(self.path("killed"), spared=1))
            result = sluice.dask.optimize(self.graph, "P", "K", client=client, compress=True)
        self.assertTrue(os.path.exists(self.path("killed")))
        self.assertEqual((layout(result)[0], self.answers()), ({"P": (1, 0), "K": (1, 1)}, before))
        self.check_intact()


if __name__ == "__main__":
    main()
