"""Commits on workers beside other writers, with altered texts, and on Dask workers that cannot run their tasks."""

import base64
import concurrent.futures
import hashlib
import json
import os
import uuid
from unittest import mock

from support.program import TIMEOUT, ProgramTest, main
from support.s3 import S3Test, without_aws

import support.package  # noqa: F401
import sluice

SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64", "age": "int32", "note": "string?"}}},
    "edges": {"K": {"from": "P", "to": "P", "key": []}},
}
COUNT = 200


def altered(text, change):
    """With a digest that matches."""
    fields = json.loads(text)
    body = change(base64.b64decode(fields["body"]))
    return json.dumps({**fields, "body": base64.b64encode(body).decode(), "digest": hashlib.sha256(body).hexdigest()})


class Live:
    def create(self, location):
        self.graph = self.enterContext(sluice.Graph.create(location, SCHEMA))
        self.graph.load({"P": [{"id": i, "age": 0} for i in range(COUNT)]})

    def elsewhere(self, function, *arguments, **options):
        with mock.patch.dict(os.environ, SLUICE_CACHE_DIR=self.path(uuid.uuid4().hex)):
            return function(*arguments, **options)

    def begin(self, parts, mode):
        load = self.enterContext(sluice.DistributedLoad(self.graph, len(parts)))
        stage = (sluice.stage, self.graph.path, load.ticket)
        return load, [self.elsewhere(*stage, number, data, mode=mode) for number, data in enumerate(parts)]

    def overtake(self, mode, touched):
        """A new plan's first call also repeats the lost plan's tasks. Counts the plans that had tasks."""

        def with_stragglers(function, tasks):
            if not calls:
                other.load({"P": [{"id": i, "age": -1, "note": "new"} for i in range(touched)]}, mode="upsert")
            calls.append((json.loads(tasks[0])["plan"], tasks))
            if calls[-1][0] != calls[0][0] and calls[-2][0] == calls[0][0]:
                for task in (task for _, earlier in calls[:-1] for task in earlier):
                    self.elsewhere(function, task)
            return [self.elsewhere(function, task) for task in tasks]

        calls, ids = [], range(1, COUNT + 9)
        parts = [{"P": [{"id": i, "age": i} for i in ids]}, {"K": [{"from": i, "to": 1} for i in ids]}]
        load, results = self.begin(parts, mode)
        with self.elsewhere(sluice.Graph.open, self.graph.path) as other:
            receipt = load.commit(results, mode=mode, index=True, map=with_stragglers, allow="values-removed")
        load.close()
        self.graph.gc()
        expected = {i: (i, "new" if mode == "upsert" and i < touched else None) for i in ids}
        expected.update({0: (-1, "new")} if mode == "upsert" else {})
        rows = self.graph.to_arrow("P").to_pylist()
        self.assertEqual({row["id"]: (row["age"], row["note"]) for row in rows}, expected)
        self.assertEqual(sorted(each.key for each in self.graph.neighbors("P", 1, direction="in")), list(ids[1:]))
        self.assertEqual((receipt.restarts, self.graph.verify()["problems"]), (1, []))
        return len({plan for plan, _ in calls} - {str(uuid.UUID(int=0))})  # the summaries have none

    def test_the_driver_redoes_few_rows_of_a_sync(self):
        self.assertEqual(self.overtake("sync", 3), 1)

    def test_late_tasks_of_a_discarded_upsert_change_nothing(self):
        self.assertEqual(self.overtake("upsert", COUNT), 2)

    def test_altered_texts_are_refused(self):
        def head_end(body):
            return 8 + int.from_bytes(body[:8], "little")

        load, results = self.begin([{"P": [{"id": -1, "age": 1}]}], "insert")
        for change in (
            lambda body: b"\xff" * 8 + body[8:],  # the length of the head
            lambda body: body[: head_end(body) - 4],
            lambda body: body[: head_end(body)] + b"\xff" * 16,
            lambda body: body + b"../../FORMAT",
        ):
            for text, scheduler in (
                ("not a task", lambda function, tasks, change=change: [function(altered(tasks[0], change))]),
                ("not the result", lambda function, tasks, change=change: [altered(function(tasks[0]), change)]),
            ):
                with self.assertRaisesRegex(sluice.SluiceError, text) as caught:
                    load.commit(results, map=scheduler)
                self.assertEqual((caught.exception.code, caught.exception.committed), ("USAGE", False))
        self.assertEqual(load.commit(results, map=map).inserted, 1)


class Local(Live, ProgramTest):
    def setUp(self):
        super().setUp()
        self.create(self.path("g"))

    def test_the_driver_redoes_few_rows_of_an_upsert(self):
        self.assertEqual(self.overtake("upsert", 3), 1)

    def test_late_tasks_of_a_discarded_sync_change_nothing(self):
        self.assertEqual(self.overtake("sync", COUNT), 2)

    def load_on_dask(self, key, client="synchronous"):
        import sluice.dask

        return sluice.dask.load(self.graph, {"P": [{"id": key, "age": 1}]}, client=client)

    def test_dask_commits_alone_if_the_workers_cannot(self):
        def other_release(path, task):
            return run(path, json.dumps({**json.loads(task), "release": "0.0.1"}))

        def raising(error):
            def fail(path, task):
                raise error

            return fail

        run = sluice.parts._run_task
        for key, worker in (-1, other_release), (-2, raising(AttributeError("no _run_task in this release"))):
            with mock.patch("sluice.parts._run_task", worker), self.assertLogs("sluice.dask"):
                self.assertEqual(self.load_on_dask(key).inserted, 1)
        with self.assertNoLogs("sluice.dask"):
            self.assertRaisesRegex(sluice.SluiceError, "already exists", self.load_on_dask, -1)
            with mock.patch("sluice.parts._run_task", raising(concurrent.futures.CancelledError())):
                self.assertRaises(concurrent.futures.CancelledError, self.load_on_dask, -3)
        self.assertEqual(self.graph.count("P"), COUNT + 2)

    def test_dask_shares_a_thread_pool_with_writers_of_the_same_graph(self):
        def write():
            """Gives up instead of hanging."""
            if written := mutex.acquire(timeout=TIMEOUT):
                mutex.release()
            return written

        class Busy(concurrent.futures.ThreadPoolExecutor):
            def submit(self, *arguments):
                if all(each.result() for each in writes):
                    writes.append(super().submit(write))
                return super().submit(*arguments)

        mutex, writes = self.graph._local.writer.lock.mutex, []
        with Busy(1) as pool:
            self.assertEqual(self.load_on_dask(-1, pool).inserted, 1)
        self.assertEqual({each.result() for each in writes}, {True})


class OnS3(Live, S3Test):
    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch.dict(os.environ, {**without_aws(os.environ), **self.environment}, clear=True))
        self.create(self.url("g"))


if __name__ == "__main__":
    main()
