"""Loads in parts: by their three calls, and on a Dask cluster whose workers die and repeat tasks."""

import faulthandler
import os
import signal
import sys
import threading
import types
import uuid
from pathlib import Path
from unittest import mock

from support.program import TIMEOUT, ProgramTest, main
from support.s3 import S3Test, without_aws

import support.package  # noqa: F401
import sluice

SCHEMA = {
    "nodes": {
        "P": {"key": "id", "properties": {"id": "int64", "mail": "string?"}, "unique": [["mail"]]},
        "Note": {"properties": {"text": "string?"}},
    },
    "edges": {
        "K": {"from": "P", "to": "P", "key": []},
        "BOSS": {"from": "P", "to": "P", "cardinality": {"out": "0..1"}},
        "SAW": {"from": "P", "to": "P"},
    },
}


def people(*ids):
    return {"P": [{"id": each} for each in ids]}


def edges(name, *pairs):
    return {name: [{"from": source, "to": target} for source, target in pairs]}


def dying(function, doomed, folder):
    """The function, but the processes in `doomed` are killed when it has done its work and before it returns."""

    def call(*arguments):
        os.environ["SLUICE_CACHE_DIR"] = f"{folder}/cache-{os.getpid()}"  # each worker is a machine
        result = function(*arguments)
        if os.getpid() in doomed:
            Path(folder, f"died-{os.getpid()}").touch()
            os.kill(os.getpid(), signal.SIGKILL)
        return result

    return call


class Parts:
    """Subclasses provide `location` and `stored`."""

    def create(self):
        self.graph = sluice.Graph.create(self.location("g"), SCHEMA)
        self.addCleanup(self.graph.close)

    def begin(self, count, **options):
        load = sluice.DistributedLoad(self.graph, count, **options)
        self.addCleanup(load.close)
        return load

    def stage(self, load, *parts):
        return [sluice.stage(self.graph.path, load.ticket, number, data) for number, data in enumerate(parts)]

    def commit(self, *parts, operation=None, **options):
        with self.begin(len(parts), operation=operation) as load:
            return load.commit(self.stage(load, *parts), **options)

    def fails(self, code, text, function, *arguments, **options):
        with self.assertRaises(sluice.SluiceError) as caught:
            function(*arguments, **options)
        self.assertEqual(caught.exception.code, code, caught.exception)
        self.assertRegex(str(caught.exception), text)

    def ids(self, **options):
        return sorted(self.graph.to_arrow("P", **options)["id"].to_pylist())

    def test_parts_become_one_commit_and_gc_keeps_them_until_then(self):
        self.graph.load(people(1))
        self.graph.create_branch("b")
        with self.begin(3, branch="b") as load:
            parts = edges("K", (1, 2), (3, 4)), {**people(2, 3), "Note": [{"text": "x"}]}, people(4)
            self.stage(load, *parts)
            results = self.stage(load, *parts)
            self.graph.gc()
            self.graph.load(people(5), branch="b")
            self.assertEqual(self.ids(branch="b"), [1, 5])
            receipt = load.commit(reversed(results), index=True, message="all")
        head = self.graph.log("b")[0]
        self.assertEqual((receipt.inserted, head.commit, head.message), (6, receipt.commit, "all"))
        self.graph.gc()
        self.assertEqual(len(self.stored("fragments")), 2 + 4)  # those of the first tries are gone
        self.assertEqual((self.ids(), self.ids(branch="b")), ([1], [1, 2, 3, 4, 5]))
        self.assertEqual([node.key for node in self.graph.neighbors("P", 3, branch="b")], [4])
        self.assertEqual(self.graph.verify()["problems"], [])

    def test_constraints_hold_over_all_parts_and_the_graph(self):
        self.graph.load(people(1, 2))
        mail = [{"P": [{"id": each, "mail": "a@b"}]} for each in (3, 4)]
        for code, text, *parts in (
            (
                "KEY_CONFLICT",
                r'part 1: .*row 2: column id: the key "3" is already on row 1 of part 0',
                people(3),
                people(4, 3),
            ),
            ("KEY_CONFLICT", 'the key "2" already exists', people(3), people(2)),
            ("KEY_CONFLICT", 'columns from, to: the edge "1", "2"', edges("K", (1, 2)), edges("K", (1, 2))),
            ("CONSTRAINT_UNIQUE", 'column mail: the unique value "a@b"', *mail),
            ("CONSTRAINT_ENDPOINT", 'there is no P with the key "9"', people(3), edges("SAW", (3, 9))),
            ("CONSTRAINT_CARDINALITY", "at most 1", edges("BOSS", (1, 2)), edges("BOSS", (1, 1))),
            ("CONSTRAINT_TYPE", "column id", people(3), people("x")),
            ("USAGE", "has no key", {"Note": [{"_row_id": 1}]}),
        ):
            self.fails(code, text, self.commit, *parts)
        self.graph.gc()
        self.assertEqual((self.ids(), len(self.stored("fragments"))), ([1, 2], 1))

    def test_what_changed_meanwhile_is_checked(self):
        self.graph.load(people(1, 2))
        load = self.begin(1)
        results = self.stage(load, edges("K", (1, 2)))
        self.graph.mutate([{"op": "delete", "node": "P", "key": 2}])
        self.fails("CONSTRAINT_ENDPOINT", '"2"', load.commit, results)
        self.graph.load(people(2))
        self.assertEqual(load.commit(results).inserted, 1)

        load = self.begin(1)
        results = self.stage(load, people(3))
        self.graph.apply_schema({**SCHEMA, "nodes": {**SCHEMA["nodes"], "New": {"properties": {"x": "int64"}}}})
        self.fails("READ_SET_CHANGED", "schema changed", load.commit, results)
        self.fails("READ_SET_CHANGED", "schema changed", self.stage, load, people(3))

    def test_overwrite(self):
        self.commit(people(1, 2), edges("K", (1, 2)))
        self.fails("CONSTRAINT_ENDPOINT", "would lose an endpoint", self.commit, people(1), people(3), mode="overwrite")
        self.assertEqual(self.commit(people(2), people(1, 3), mode="overwrite").deleted, 2)
        self.assertEqual(self.ids(), [1, 2, 3])

    def test_an_operation_id_commits_once(self):
        operation, parts = str(uuid.uuid4()), (people(1), edges("SAW", (1, 1)))
        first, second = (self.commit(*parts, operation=operation) for _ in range(2))
        self.assertEqual((first.repeated, second.repeated, second.commit), (False, True, first.commit))
        self.fails("IDEMPOTENCY_CONFLICT", "another request", self.commit, people(2), parts[1], operation=operation)
        self.assertEqual(self.graph.count("SAW"), 1)

    def test_exactly_one_result_for_each_part_of_this_load(self):
        load, other = self.begin(2), self.begin(2)
        first, again = (self.stage(load, people(1), people(2)) for _ in range(2))
        self.fails("USAGE", "part 1 of 2 has no result", load.commit, first[:1])
        self.fails("USAGE", "part 0 has two results", load.commit, first + again[:1])
        self.fails("USAGE", "another load", other.commit, first)
        self.fails("USAGE", "from 0 to 1", sluice.stage, self.graph.path, load.ticket, 2, people(3))
        sluice.Graph.create(self.location("h"), SCHEMA).close()
        self.fails("USAGE", "another graph", sluice.stage, self.location("h"), load.ticket, 0, people(3))
        self.assertEqual(load.commit([first[0], again[1]]).inserted, 2)
        other.close()
        self.fails("FENCED", "has ended", self.stage, other, people(3))


class Local(Parts, ProgramTest):
    def setUp(self):
        super().setUp()
        self.create()

    def location(self, name):
        return self.path(name)

    def stored(self, kind):
        return list(Path(self.graph.path).glob(f"tables/*/{kind}/*"))

    def test_staging_while_another_thread_imports_a_frame_library(self):
        import pyarrow

        table = pyarrow.table({"id": [1]})
        with mock.patch.dict(sys.modules, polars=types.ModuleType("polars")):
            self.assertEqual(self.commit({"P": table}).inserted, 1)

    def test_closing_removes_what_was_staged(self):
        with self.begin(1) as load:
            self.stage(load, people(1))
            self.assertEqual(len(self.stored("fragments")), 1)
        self.assertEqual(self.stored("*") + os.listdir(self.path("g/attempts")), [])


class OnS3(Parts, S3Test):
    """Each part is staged with a cache of its own, as on another machine."""

    def setUp(self):
        super().setUp()
        self.proxy = self.use_proxy()
        self.enterContext(mock.patch.dict(os.environ, {**without_aws(os.environ), **self.environment}, clear=True))
        self.create()

    def location(self, name):
        return self.url(name)

    def stored(self, kind):
        return [key for key in self.server.sizes(self.bucket, "g/tables/") if f"/{kind}/" in key]

    def stage(self, load, *parts):
        results = []
        for number, data in enumerate(parts):
            with mock.patch.dict(os.environ, SLUICE_CACHE_DIR=self.path(uuid.uuid4().hex)):
                results.append(sluice.stage(self.graph.path, load.ticket, number, data))
        return results

    def test_a_dask_cluster_whose_workers_are_killed(self):
        import dask
        import dask.bag
        import dask.dataframe
        import distributed
        import pandas
        import sluice.dask

        faulthandler.dump_traceback_later(TIMEOUT)  # so that a hang shows where each thread waits
        self.addCleanup(faulthandler.cancel_dump_traceback_later)
        nodes = dask.dataframe.from_pandas(pandas.DataFrame({"id": range(3000)}), npartitions=3)
        pairs = dask.bag.from_sequence([{"from": i, "to": (i + 1) % 3000} for i in range(3000)], npartitions=3)
        files = [self.path(self.write(f"{i}.csv", f"from,to\n{i},0\n{i},0\n")) for i in range(2)]
        data = {"SAW": files, "P": nodes, "K": pairs.filter(lambda edge: edge["from"] >= 1000)}
        self.addCleanup(setattr, sluice.dask, "_stage", sluice.dask._stage)
        patient = {  # on a loaded machine, Dask would give up workers that are only slow
            "distributed.comm.timeouts.connect": TIMEOUT,
            "distributed.comm.timeouts.tcp": TIMEOUT,
            "distributed.deploy.lost-worker-timeout": TIMEOUT,
            "distributed.scheduler.worker-ttl": None,
            "distributed.worker.profile.enabled": False,
        }
        with (
            dask.config.set({"temporary-directory": self.folder, **patient}),
            distributed.LocalCluster(
                n_workers=2,
                threads_per_worker=1,
                host="127.0.0.1",
                dashboard_address=None,
                silence_logs=30,
                scheduler_kwargs={"dashboard": False, "dashboard_address": "127.0.0.1:0"},
                memory_limit=0,
            ) as cluster,
            distributed.Client(cluster) as client,
        ):
            doomed = set(client.run(os.getpid).values())  # not their successors, whose nannies may not be ready
            sluice.dask._stage = dying(sluice.dask._stage, doomed, self.folder)
            before = len(self.graph.log())
            self.assertEqual(sluice.dask.load(self.graph, data, client=client, index=True).inserted, 5004)
            self.fails("KEY_CONFLICT", "already exists", sluice.dask.load, self.graph, {"P": nodes})
            self.fails("CONSTRAINT_TYPE", "column id", sluice.dask.load, self.graph, people("x"))
        self.assertTrue(list(Path(self.folder).glob("died-*")))
        self.assertEqual(len(self.graph.log()), before + 1)
        self.graph.gc()
        self.assertEqual([self.graph.count(name) for name in ("P", "K", "SAW")], [3000, 2000, 4])
        self.assertEqual((len(self.stored("fragments")), self.graph.verify()["problems"]), (7, []))

    def test_dask_delayed_values_are_parts(self):
        import dask
        import dask.bag
        import sluice.dask

        rows = dask.delayed(lambda number: [{"id": number}])
        partitions = dask.bag.from_sequence([{"id": 4}, {"id": 5}], npartitions=2).to_delayed()
        for source in (rows(1), [rows(2), rows(3)], partitions):
            sluice.dask.load(self.graph, {"P": source}, client="synchronous")
        self.assertEqual(self.graph.count("P"), 5)

    def test_staging_never_writes_root_and_reads_inputs_from_the_store(self):
        self.server.put(self.bucket, "in/p.csv", b"id\n1\n2\n")
        load = self.begin(2)
        self.proxy.requests.clear()
        results = self.stage(load, {"P": self.url("in")}, edges("SAW", (1, 2)))
        written = {request.key.split("/")[1] for request in self.proxy.requests if request.method == "PUT"}
        self.assertEqual(written, {"tables"})
        self.assertEqual(load.commit(results).inserted, 3)
        fetched = {request.key.rpartition(".")[2] for request in self.proxy.requests if request.method == "GET"}
        self.assertEqual(fetched & {"run", "arrow"}, {"run"})  # of integer keys, the commit needs only the hashes
        self.graph.load({"P": self.url("in/*.csv")}, mode="upsert")
        self.graph.export(self.url("out"))
        self.assertEqual(self.server.get(self.bucket, "out/P.csv"), b"id,mail\n1,\n2,\n")

    def test_a_load_whose_lease_was_evicted_commits_nothing(self):
        load = self.begin(1)
        results = self.stage(load, {"Note": [{"text": "x"}]})
        self.proxy.rule = lambda request: "late" if request.method == "DELETE" else None
        gc = self.start("gc", self.graph.path, env={"SLUICE_LEASE_SECONDS": "0", "AWS_MAX_ATTEMPTS": "1"})
        self.assertEqual(self.finish(gc).code, 1)
        self.assertEqual(len(self.stored("fragments")), 1)  # only the lease can tell that the file is doomed
        self.fails("FENCED", "evicted", load.commit, results)
        self.fails("FENCED", "has ended", self.stage, load, people(1))
        self.proxy.deliver_late()
        self.assertEqual((self.graph.count("Note"), self.graph.verify()["problems"]), (0, []))

    def test_a_missing_staged_file_is_damage_only_while_the_lease_lasts(self):
        load = self.begin(1)
        results = self.stage(load, people(1))
        for key in self.server.sizes(self.bucket, "g/tables/"):
            self.server.delete(self.bucket, key)
        self.fails("CORRUPT", "tables/", load.commit, results)
        results = self.stage(load, people(1))
        # Not done(), which takes a helper process that Dask has left for an orphan of the command.
        collected = self.finish(self.start("gc", self.graph.path, env={"SLUICE_LEASE_SECONDS": "0"}))
        self.assertEqual(collected.code, 0, collected.err)
        self.assertEqual(self.stored("fragments"), [])
        self.fails("FENCED", "evicted", load.commit, results)
        self.assertEqual((self.graph.count("P"), self.graph.verify()["problems"]), (0, []))

    def test_a_commit_without_an_answer_can_be_repeated(self):
        for fault in ("drop-request", "drop-reply"):
            with mock.patch.dict(os.environ, AWS_MAX_ATTEMPTS="1"):
                self.graph = sluice.Graph.open(self.graph.path)
            self.addCleanup(self.graph.close)
            before, swaps = self.graph.count("Note"), []

            def break_off_at_the_commit(request, fault=fault, swaps=swaps):
                swaps += [request] if request.conditional else []
                return (
                    None if len(swaps) < self.swaps_of_a_commit else fault if request is swaps[-1] else "drop-request"
                )

            load = self.begin(1)
            results = self.stage(load, {"Note": [{"text": "x"}]})
            self.proxy.rule = break_off_at_the_commit
            self.fails("IO", "may be committed", load.commit, results)
            self.proxy.rule = None
            self.assertEqual(load.commit(results).repeated, fault == "drop-reply")
            self.assertEqual(self.graph.count("Note"), before + 1)

    swaps_of_a_commit = 2

    def test_tables_are_optimized_from_separate_caches_at_once(self):
        for first in range(0, 30, 10):
            ids = range(first, first + 10)
            self.graph.load({**people(*ids), **edges("K", *((each, 0) for each in ids))})
        both, seen = threading.Barrier(2), set()

        def meet_at_the_first_upload(request):
            table = request.key.split("/")[2] if request.method == "PUT" and "/fragments/" in request.key else None
            if table and table not in seen:
                seen.add(table)
                both.wait(TIMEOUT)

        self.proxy.rule = meet_at_the_first_upload
        jobs = [
            self.start("optimize", self.graph.path, name, env={"SLUICE_CACHE_DIR": self.path(name)}) for name in "PK"
        ]
        self.assertEqual([self.finish(job).code for job in jobs], [0, 0])
        self.assertEqual((len(seen), both.broken), (2, False))
        self.graph.gc(keep=1)
        self.assertEqual((len(self.stored("fragments")), self.ids(), self.graph.count("K")), (2, list(range(30)), 30))
        self.assertEqual(self.graph.verify()["problems"], [])


if __name__ == "__main__":
    main()
