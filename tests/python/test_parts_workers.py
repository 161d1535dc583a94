"""Commits of loads in parts whose tasks run on workers, which repeat them, lose them, die and come late."""

import concurrent.futures
import itertools
import json
import os
import random
import signal
import subprocess
import uuid
from pathlib import Path
from unittest import mock

from support.program import TIMEOUT, ProgramTest, main, seed_of_run
from support.s3 import S3Test, without_aws

import support.package  # noqa: F401
import sluice

PARTS = Path(os.environ["SLUICE_BUILD_DIR"]) / "tests/s3_parts"  # obeys SLUICE_FAILPOINT
SCHEMA = {
    "nodes": {
        "P": {"key": "id", "properties": {"id": "int64", "age": "int32", "mail": "string?"}, "unique": [["mail"]]},
        "Note": {"properties": {"text": "string?"}},
    },
    "edges": {"K": {"from": "P", "to": "P", "key": [], "properties": {"w": "int64?"}}},
}
UPSERT = [
    {"P": [{"id": 1, "age": 11}, {"id": 6, "age": 6}]},
    {"K": [{"from": 0, "to": 1, "w": 2}, {"from": 6, "to": 1}]},
]
UPSERTED = [{0: 0, 1: 11, 2: 2, 3: 3, 4: 4, 5: 5, 6: 6}, {(0, 1): 2, (6, 1): None}]


def outcome(commit, *arguments, **options):
    rejects = []
    try:
        receipt = commit(*arguments, rejects=rejects, **options)
    except sluice.SluiceError as error:
        return error.code, str(error)
    return receipt.inserted, receipt.updated, receipt.deleted, rejects


class Workers:
    """Subclasses provide `location`, `stored` and ROUNDS."""

    def create(self):
        self.graph = sluice.Graph.create(self.location("g"), SCHEMA)
        self.addCleanup(self.graph.close)
        self.graph.load({"P": [{"id": i, "age": i, "mail": f"m{i}"} for i in range(6)], "K": [{"from": 0, "to": 1}]})

    def elsewhere(self, function, *arguments, **options):
        """Calls it with an empty cache, as on another machine."""
        with mock.patch.dict(os.environ, SLUICE_CACHE_DIR=self.path(uuid.uuid4().hex)):
            return function(*arguments, **options)

    def machines(self, function, tasks):
        return [self.elsewhere(function, task) for task in tasks]

    def stage(self, load, parts, **flags):
        stage = (sluice.stage, self.graph.path, load.ticket)
        return [self.elsewhere(*stage, number, data, **flags) for number, data in enumerate(parts)]

    def begin(self, parts, **flags):
        load = self.enterContext(sluice.DistributedLoad(self.graph, len(parts)))
        return load, self.stage(load, parts, **flags)

    def commit(self, parts, map, branch=None, index=False, detach=False, rejects=None, **flags):
        with sluice.DistributedLoad(self.graph, len(parts), branch=branch) as load:
            results = self.stage(load, parts, **flags)
            return load.commit(results, map=map, index=index, detach=detach, rejects=rejects, **flags)

    def upsert(self, map):
        return self.commit(UPSERT, map, mode="upsert", index=True)

    def fails(self, code, text, function, *arguments, **options):
        with self.assertRaises(sluice.SluiceError) as caught:
            function(*arguments, **options)
        self.assertEqual((caught.exception.code, caught.exception.committed), (code, False), caught.exception)
        self.assertRegex(str(caught.exception), text)

    def rows(self):
        people, edges = (self.graph.to_arrow(name).to_pylist() for name in "PK")
        return [{row["id"]: row["age"] for row in people}, {(row["from"], row["to"]): row["w"] for row in edges}]

    def check_intact(self):
        """Also that gc leaves only the files that a copy of the graph has."""
        self.graph.gc()
        self.assertEqual(self.graph.verify()["problems"], [])
        copy = Path(self.path(uuid.uuid4().hex))
        self.graph.backup(copy)
        named = {path.name for path in copy.glob("tables/*/*/*")}
        self.assertEqual({name for name in self.stored() if not name.endswith(".shard")}, named)

    def test_unreliable_workers_change_no_outcome(self):
        r = random.Random(seed_of_run())

        def unreliable(function, tasks):
            """A first try is lost or chosen, after a second one has run."""
            tries = [self.machines(function, [task] * r.choice((1, 2))) for task in tasks]
            lost = {task for task in tasks if task not in seen and r.random() < 0.2}
            seen.update(tasks)
            return r.sample([None if task in lost else r.choice(each) for task, each in zip(tasks, tries)], len(tasks))

        def person(mode, bad):
            row = {"id": "x" if r.random() < bad else r.randrange(16)}
            more = {"age": r.randrange(99), "mail": r.choice((None, f"m{r.randrange(40)}"))}
            return row if mode == "delete" else {**row, **{k: v for k, v in more.items() if r.random() < 0.9}}

        def rows(branch):
            tables = [sorted(map(str, self.graph.to_arrow(name, branch=branch).to_pylist())) for name in "PK"]
            nodes = self.graph.to_arrow("P", branch=branch)["id"].to_pylist()
            return tables, {i: sorted(n.key for n in self.graph.neighbors("P", i, branch=branch)) for i in nodes}

        seen = set()
        self.enterContext(mock.patch.dict(os.environ, SLUICE_TEST_RANGE="4", SLUICE_TEST_SLICE="3"))
        self.graph.create_branch("alone")
        for number in range(self.ROUNDS):
            mode = ("upsert", "upsert", "delete", "insert", "overwrite")[number % 5]
            flags = {"mode": mode, "on_error": ("skip", "fail")[number % 2], "detach": mode == "delete"}
            flags.update(index=mode != "delete", compress=mode != "delete" and r.random() < 0.3)
            bad, size = (0.15, 6) if flags["on_error"] == "skip" else (0, 2)
            people = [[person(mode, bad) for _ in range(r.randint(1, size))] for _ in range(2)]
            edges = [{"from": r.randrange(4), "to": r.randrange(4)} for _ in range(size)]
            files = [
                self.write(f"{i}.jsonl", "\n".join(map(json.dumps, each))) for i, each in enumerate([*people, edges])
            ]
            parts = [{"P": self.path(files[0])}, {"P": self.path(files[1]), "K": self.path(files[2])}]
            found = outcome(self.commit, parts, unreliable, **flags)
            self.assertEqual(found, outcome(self.commit, parts, None, "alone", **flags), flags)
            self.assertEqual(rows("main"), rows("alone"), flags)
        self.assertGreaterEqual(len(seen), self.ROUNDS)
        self.check_intact()

    def test_workers_are_killed_and_gc_runs_between_all_phases(self):
        def killing(function, tasks):
            for point, task in zip(self.POINTS, itertools.cycle(tasks)):
                environment = {**os.environ, "SLUICE_FAILPOINT": point + "=kill"}
                environment["SLUICE_CACHE_DIR"] = self.path(uuid.uuid4().hex)
                ran = subprocess.run(
                    [PARTS, self.graph.path, task], env=environment, capture_output=True, timeout=TIMEOUT
                )
                self.assertIn(ran.returncode, (0, -signal.SIGKILL), ran.stderr)
                killed.update([point] * (ran.returncode != 0))
            other.load({"Note": [{"text": "x"}]})
            other.gc(keep=1)
            results = self.machines(function, tasks)
            other.gc(keep=1)
            return results

        killed = set()
        with self.elsewhere(sluice.Graph.open, self.graph.path) as other:
            receipt = self.upsert(killing)
        self.assertEqual((killed, receipt.inserted, receipt.updated, receipt.restarts), (set(self.POINTS), 2, 2, 0))
        self.assertEqual(self.rows(), UPSERTED)
        self.check_intact()

    def test_the_driver_is_killed_after_a_phase(self):
        before = self.rows()[0]
        command = [PARTS, self.graph.path, str(uuid.uuid4()), "P", self.path(self.write("p.csv", "id,age\n7,7\n"))]
        for point, code, added in ("cluster.after_round=kill", -signal.SIGKILL, {}), ("", 0, {7: 7}):
            environment = {**os.environ, "PARTS_WORKERS": "1", "SLUICE_FAILPOINT": point}
            self.assertEqual(subprocess.run(command, env=environment, timeout=TIMEOUT).returncode, code)
            self.assertEqual(self.rows()[0], {**before, **added})
            self.done("gc", self.graph.path, env={"SLUICE_LEASE_SECONDS": "0"})
        self.check_intact()

    def test_a_conflict_makes_a_new_plan_and_old_results_are_refused(self):
        def overtaken(function, tasks):
            results = self.machines(function, tasks)
            plans.setdefault((json.loads(results[0])["plan"], json.loads(results[0])["base"]), results)
            if len(bases) == 1:
                bases.append(other.load({"P": [{"id": 6, "age": 0, "mail": "new"}]}).commit)
            return results

        plans, bases = {}, [self.graph.log()[0].commit]
        with self.elsewhere(sluice.Graph.open, self.graph.path) as other:
            receipt = self.upsert(overtaken)
        self.assertEqual((receipt.restarts, receipt.updated, self.rows()), (1, 3, UPSERTED))
        self.assertEqual(([base for _, base in plans][:2], list(plans)[1][0]), (bases, receipt.commit))
        self.assertEqual(self.graph.get("P", 6)["mail"], "new")
        self.fails("USAGE", "another plan", self.upsert, lambda _, tasks: next(iter(plans.values()))[:1])
        self.check_intact()

    def test_tasks_after_the_end_of_the_load_change_nothing(self):
        def recording(function, tasks):
            calls.append((function, tasks))
            return self.machines(function, tasks)

        calls = []
        self.upsert(recording)
        self.check_intact()
        stored = self.stored()
        for call in calls:
            self.machines(*call)
        self.assertEqual((self.stored(), self.rows()), (stored, UPSERTED))


class Local(Workers, ProgramTest):
    ROUNDS = 200 if os.environ.get("SLUICE_LONG") else 10
    POINTS = ("load.before_fragment", "load.after_adjacency", "cluster.after_tasks")

    def setUp(self):
        super().setUp()
        self.create()

    def location(self, name):
        return self.path(name)

    def stored(self):
        return {path.name for path in Path(self.graph.path).glob("tables/*/*/*")}

    def test_two_tries_of_each_task_run_at_once(self):
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            self.upsert(lambda function, tasks: list(pool.map(function, [task for task in tasks for _ in "ab"]))[::2])
        self.assertEqual(self.rows(), UPSERTED)
        self.check_intact()

    def test_more_tasks_than_one_call_takes(self):
        def counting(function, tasks):
            counts.append(len(tasks))
            return map(function, tasks)

        counts, ids = [], range(10, 80)
        people = [{"id": i, "age": 0, "mail": f"m{i}"} for i in ids]
        with mock.patch.dict(os.environ, SLUICE_TEST_RANGE="1"):  # five probes of 64 ranges
            receipt = self.commit([{"P": people}, {"K": [{"from": i, "to": i} for i in ids]}], counting)
        self.assertEqual((counts, receipt.inserted), ([256], 140))

    def test_a_failing_scheduler_commits_nothing_and_the_commit_can_be_repeated(self):
        def changed(name, value):
            return lambda function, tasks: [json.dumps({**json.loads(function(tasks[0])), name: value})]

        before, calls = self.rows(), []
        load, results = self.begin(UPSERT, mode="upsert")
        for code, text, scheduler in (
            ("IO", "no result after 5 tries", lambda function, tasks: calls.append(tasks) or []),
            ("USAGE", "not the result of a task", lambda function, tasks: tasks),
            ("USAGE", "not the result of a task", lambda function, tasks: [function(tasks[0])[:-9]]),
            ("USAGE", "not the result of a task", changed("body", "AAAA" * 40)),
            ("USAGE", "another plan", changed("base", str(uuid.uuid4()))),
            ("UNSUPPORTED_FORMAT", "different releases: 0.0.1 and ", changed("release", "0.0.1")),
            ("USAGE", "not a task", lambda function, tasks: [function("{}")]),
        ):
            self.fails(code, text, load.commit, results, mode="upsert", map=scheduler)
        for error, scheduler in (
            (ZeroDivisionError, lambda function, tasks: 1 // 0),
            (TypeError, lambda function, tasks: [1]),
            (ValueError, lambda function, tasks: map(function, tasks * 2)),
        ):
            self.assertRaises(error, load.commit, results, mode="upsert", map=scheduler)
        self.assertEqual((len(calls), self.rows()), (5, before))
        load.commit(results, mode="upsert", map=map)
        self.assertEqual(self.rows(), UPSERTED)

    def test_a_failure_of_a_task_is_that_of_the_commit(self):
        load, results = self.begin([{"P": [{"id": 9, "age": 9}]}])
        for path in Path(self.graph.path).glob(f"tables/*/keys/{json.loads(load.ticket)['attempt']}-*"):
            path.unlink()
        failures = [outcome(load.commit, results, map=scheduler) for scheduler in (map, None)]
        self.assertEqual((failures[0], failures[0][0]), (failures[1], "CORRUPT"))

    def test_a_load_may_begin_before_its_number_of_parts_is_known(self):
        with sluice.DistributedLoad(self.graph, None) as load:
            results = [
                sluice.stage(self.graph.path, load.ticket, i, {"P": [{"id": 7 + i, "age": 1}]}) for i in range(3)
            ]
            self.fails("USAGE", "its commit needs one", load.commit, results[:2])
            self.fails("USAGE", "part 2 of 3 has no result", load.commit, results[:2], parts=3)
            self.fails("USAGE", "part 1 of 3 has no result", load.commit, results[::2], parts=3)
            self.fails("USAGE", "for part 2, but the last part is 1", load.commit, results, parts=2)
            self.fails("USAGE", "from 1 to", load.commit, [], parts=0)
            self.assertEqual(load.commit(results[::-1], map=map, parts=3).inserted, 3)
        with sluice.DistributedLoad(self.graph, 3) as load:
            self.fails("USAGE", "began with 3 parts, not 2", load.commit, [], parts=2)


class OnS3(Workers, S3Test):
    ROUNDS = 60 if os.environ.get("SLUICE_LONG") else 2
    POINTS = ("cluster.after_reserve", "bucket.after_upload", "cluster.after_tasks")

    def setUp(self):
        super().setUp()
        self.proxy = self.use_proxy()
        self.enterContext(mock.patch.dict(os.environ, {**without_aws(os.environ), **self.environment}, clear=True))
        self.create()

    def location(self, name):
        return self.url(name)

    def stored(self):
        return {key.rpartition("/")[2] for key in self.server.sizes(self.bucket, "g/tables/")}

    def uploads(self):
        puts = [each for each in self.proxy.requests if each.method == "PUT" and not each.conditional]
        return [each.key for each in puts if "/tables/" in each.key]

    def test_no_object_is_uploaded_twice_even_if_replies_are_lost(self):
        def twice(function, tasks):
            self.machines(function, tasks)
            return self.machines(function, tasks)

        faults = iter(("drop-reply", None, "repeat"))
        self.proxy.rule = lambda each: next(faults, None) if each.conditional and each.key.endswith(".name") else None
        self.upsert(twice)
        self.assertEqual((list(faults), self.rows()), ([], UPSERTED))
        self.assertEqual(sorted(self.uploads()), sorted(set(self.uploads())))

    def test_a_try_that_outlasts_the_load_and_gc_replaces_no_committed_file(self):
        def stall(request):
            if request.key.endswith(".name") and stalled and not stalled[0].done():
                self.proxy.rule = None
                stalled[0].set_result(None)
                collected.result(TIMEOUT)

        def with_a_straggler(function, tasks):
            if not stalled or not stalled[0].done():
                stalled[:] = [concurrent.futures.Future()]
                with mock.patch.dict(os.environ, SLUICE_CACHE_DIR=self.path("straggler")):
                    late = pool.submit(function, tasks[0])
                    concurrent.futures.wait([late, *stalled], TIMEOUT, concurrent.futures.FIRST_COMPLETED)
            return self.machines(function, tasks)

        stalled, collected, self.proxy.rule = [], concurrent.futures.Future(), stall
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            try:
                self.upsert(with_a_straggler)
                self.graph.gc()
                self.proxy.requests.clear()
            finally:
                collected.set_result(None)
        self.assertEqual((stalled[0].done(), self.uploads()), (True, []))
        self.check_intact()

    def test_an_evicted_lease_ends_the_load(self):
        def evicted(function, tasks):
            self.done("gc", self.graph.path, env={"SLUICE_LEASE_SECONDS": "0"})
            return self.machines(function, tasks)

        self.fails("FENCED", "has ended", self.upsert, evicted)
        self.check_intact()

    def test_the_driver_downloads_no_fragment_run_or_adjacency(self):
        import pyarrow

        def unrecorded(function, tasks):
            known = len(self.proxy.requests)
            results = self.machines(function, tasks)
            del self.proxy.requests[known:]
            return results

        ids, r = list(range(10, 1810)), random.Random(1)
        self.enterContext(mock.patch.dict(os.environ, SLUICE_TEST_ADJACENCY_RUNS="1"))
        for mode, age in ("insert", 1), ("upsert", 2):
            r.shuffle(ids)
            people = pyarrow.table({"id": ids, "age": [age] * 1800, "mail": [f"{each}@" for each in ids]})
            parts = [{"P": people.slice(first, 300)} for first in range(0, 1800, 300)]
            parts.append({"K": pyarrow.table({"from": ids, "to": ids, "w": [age] * 1800})})
            parts += [{"Note": [{"text": "x"}]}] * (mode == "insert")
            load, results = self.begin(parts, mode=mode)
            self.proxy.requests.clear()
            load.commit(results, mode=mode, index=True, map=unrecorded)
            fetched = {each.key for each in self.proxy.requests if each.method == "GET" and "/tables/" in each.key}
            self.assertEqual({key.rpartition(".")[2] for key in fetched} & {"arrow", "run", "in", "out"}, set(), mode)
        self.assertTrue(any(name.endswith(".shard") for name in self.stored()))  # a worker has made the summary
        people, edges = self.rows()
        self.assertEqual({(people[each], edges[each, each]) for each in ids}, {(2, 2)})
        self.check_intact()

    def test_a_large_file_of_the_job_is_shared_in_the_cache_and_checked(self):
        import pyarrow

        def one_machine(function, tasks):
            results = []
            for task in tasks:
                with mock.patch.dict(os.environ, SLUICE_CACHE_DIR=self.path("machine")):
                    results.append(function(task))
                for path in Path(self.path("machine")).rglob("*"):
                    if not torn and path.is_file() and path.stat().st_size == 16 * count:  # the directory of the keys
                        torn.append(path.write_bytes(bytes(16 * count)))
            return results

        count, torn = 70000, []
        self.graph.load({"P": pyarrow.table({"id": range(6, count), "age": [0] * (count - 6)})})
        ids = range(0, count, 2)
        parts = [{"P": pyarrow.table({"id": ids[i::4], "age": [-1] * len(ids[i::4])})} for i in range(4)]
        receipt = self.commit(parts, one_machine, mode="upsert")
        (key,) = (key for key, size in self.server.sizes(self.bucket, "g/tables/0/").items() if size == 16 * count)
        downloads = sum(each.method == "GET" and each.key == key for each in self.proxy.requests)
        self.assertEqual((len(torn), downloads, receipt.inserted, receipt.updated), (1, 1, 0, len(ids)))

    def test_the_driver_finishes_alone_if_the_scheduler_fails_after_the_commit(self):
        def until_committed(function, tasks):
            with sluice.Graph.open(self.graph.path) as other:
                return self.machines(function, tasks) if other.count("P") == 6 else 1 // 0

        receipt = self.commit([{"P": [{"id": 10 + i, "age": 1}]} for i in range(6)], until_committed)
        self.assertEqual((receipt.inserted, any(name.endswith(".shard") for name in self.stored())), (6, True))


if __name__ == "__main__":
    main()
