#!/usr/bin/env python3
"""The Python package under threads and Ctrl-C, with frames as people have them, maintenance, and worker processes.

One file, because importing the frame libraries costs more than most of these tests.
"""

import concurrent.futures
import datetime
import decimal
import gc
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import threading
import unittest
import uuid
from functools import partial
from unittest import mock

from test_python import SOURCE, duckdb, numpy, pandas, polars, pyarrow, sluice

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "n": "int32?", "s": "string?",
                                                     "t": "timestamp?"}}},
          "edges": {"E": {"from": "P", "to": "P"}}}


def insert(key, **values):
    return [{"op": "insert", "node": "P", "set": {"id": key, **values}}]


def nodes(count, first=0):
    return pyarrow.table({"id": numpy.arange(first, first + count)})


class Case(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(dir=os.environ.get("SLUICE_TEST_DIR") or os.path.realpath("."))
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        self.graph = sluice.Graph.create(self.folder / "g", SCHEMA)
        self.addCleanup(self.graph.close)

    def rows(self, *columns):
        return sorted(self.graph.to_polars("P", columns=["id", *columns]).rows())

    def write(self, name, text):
        (self.folder / name).write_text(text)
        return self.folder / name

    def python(self, script, **environment):
        return subprocess.run([sys.executable, "-c", script], cwd=self.folder, capture_output=True, text=True,
                              timeout=120, env=dict(os.environ, PYTHONPATH=f"{SOURCE}/python", **environment))


class Threads(Case):
    def test_eight_threads_that_write_scan_follow_and_close_lose_nothing(self):
        graph, rounds = self.graph, 200 if os.environ.get("SLUICE_LONG") else 12
        feed, acknowledged, followed, shared = graph.changes(), [], [], []

        def step(key):
            graph.mutate(insert(key)) if key % 5 else graph.load({"P": nodes(1, key)})
            acknowledged.append(key)
            self.assertEqual(graph.get("P", key)["id"], key)
            shared.append((key, graph.snapshot(), graph.scan("P")))
            followed.extend(feed.read(3))
            cycle = [graph.snapshot(), graph.scan("P"), graph.changes()]
            cycle.append(cycle)  # finalized by whichever thread collects next
            other, snapshot, reader = shared.pop(0)
            snapshot.close()
            self.assertIn(other, reader.read_all()["id"].to_pylist())
            gc.collect(1)

        def work(first):
            with self.assertRaisesRegex(ValueError, "the graph is closed"):
                for key in range(first, 10**9, 8):
                    step(key)
                    if len(acknowledged) >= 8 * rounds:
                        graph.close()

        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(work, range(8)))
        keys = [change.name["key"] for change in followed + feed.read() if change.change == "insert"]
        self.assertEqual(sorted(keys), sorted(acknowledged))
        with sluice.Graph.open(graph.path) as self.graph:
            self.assertEqual(self.rows(), [(key,) for key in sorted(acknowledged)])
            self.assertEqual(self.graph.verify()["problems"], [])

    def test_a_waiting_feed_blocks_nobody_and_can_be_closed(self):
        with concurrent.futures.ThreadPoolExecutor(1) as pool, self.graph.changes() as feed:
            feed.wait(0)
            waiting = pool.submit(feed.wait, 600)
            self.assertEqual(self.graph.count("P"), 0)
            self.graph.mutate(insert(1))
            self.assertTrue(waiting.result(60))
            following = pool.submit(list, feed)
            feed.close()
            self.assertRaisesRegex(ValueError, "closed", following.result, 60)

    def test_duckdb_reads_the_graph_from_its_threads_while_it_is_loaded(self):
        self.graph.load({"P": nodes(100)})
        database = duckdb.connect(config={"threads": 4})
        database.register("a", self.graph.scan("P"))
        database.register("b", self.graph.scan("P"))
        edges = database.sql('select a.id as "from", b.id as "to" from a join b on a.id + 1 = b.id')
        counts = []
        self.graph.load({"E": edges}, progress=lambda *_: counts.append(self.graph.count("P")))
        self.assertEqual((self.graph.count("E"), set(counts)), (99, {100}))

    def test_a_scan_does_not_wait_for_the_callback_of_another_threads_read(self):
        self.graph.load({"P": nodes(2), "E": {"from": [0], "to": [1]}})
        older, newer = self.graph.snapshot(at=1), self.graph.snapshot(at=2)
        for read in (lambda: self.graph.neighbors("P", 0), lambda: older.diff(newer), self.graph.changes().read):
            readers = [self.graph.scan("P")]
            with concurrent.futures.ThreadPoolExecutor(1) as pool:
                def in_callback(_text, readers=readers, pool=pool):
                    if readers:
                        self.assertEqual(pool.submit(polars.DataFrame, readers.pop()).result(60).height, 2)

                with mock.patch("json.loads", in_callback):
                    read()
            self.assertEqual(readers, [])

    def test_a_child_forked_during_a_write_is_refused_instead_of_hanging(self):
        done = self.python("""if True:
            import os, threading, sluice
            graph, inside, forked = sluice.Graph.open("g"), threading.Event(), threading.Event()
            def pause(*_):
                inside.set()
                forked.wait()
            threading.Thread(target=lambda: graph.load({"P": [{"id": 1}]}, progress=pause)).start()
            inside.wait()
            if os.fork() == 0:
                try:
                    graph.create_branch("b")
                except sluice.SluiceError as error:
                    print(error.code, flush=True)
                os._exit(0)
            os.wait()
            forked.set()""")
        self.assertEqual((done.stdout, self.rows()), ("USAGE\n", [(1,)]), done.stderr)


class Interrupts(Case):
    def setUp(self):
        super().setUp()
        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))

    def interrupted(self, function, callback=1):
        """Sends SIGINT as C enters its n-th callback: where Python first sees a signal that arrived during the call."""
        def trace(frame, _event, _argument):
            nonlocal callback
            callback -= frame.f_code.co_name == "forward"
            if callback == 0:
                signal.raise_signal(signal.SIGINT)

        with self.assertRaises(KeyboardInterrupt):
            sys.settrace(trace)
            try:
                function()
            finally:
                sys.settrace(None)

    def test_no_write_commits_and_no_read_returns_a_part(self):
        graph = self.graph
        graph.load({"P": nodes(9), "E": {"from": [0] * 9, "to": range(9)}})
        graph.create_branch("side")
        graph.mutate(insert(10), branch="side")
        graph.mutate(insert(11))
        before = graph.log()
        wider = {**SCHEMA, "edges": {**SCHEMA["edges"], "F": {"from": "P", "to": "P"}}}
        calls = [lambda: graph.mutate(insert(12)), lambda: graph.load({"P": nodes(5, 20)}),
                 lambda: graph.load({"P": self.write("p.csv", "id\n30\n")}, progress=lambda *_: None),
                 lambda: graph.merge("side"), lambda: graph.revert(2), lambda: graph.apply_schema(wider),
                 graph.optimize, graph.index, lambda: graph.gc(keep=1), graph.verify, graph.describe,
                 lambda: graph.backup(self.folder / "copy"), lambda: graph.diff(1, 2), lambda: graph.neighbors("P", 0)]
        for number, call in enumerate(calls):
            with self.subTest(number):
                self.interrupted(call)
                self.assertEqual(graph.log(), before)

    def test_a_feed_skips_nothing(self):
        self.graph.load({"P": nodes(9)})
        everything = self.graph.changes().read()
        with self.graph.changes() as feed:
            start = feed.cursor
            self.interrupted(feed.read, 5)
            self.assertEqual(feed.cursor, start)
            self.assertEqual(next(iter(feed)), everything[0])  # as after a `break`
            self.assertEqual(feed.cursor, everything[0].cursor)
            self.assertEqual(feed.read(), everything[1:])

    def test_an_interrupt_in_the_source_stays_an_interrupt(self):
        def batches():
            yield from nodes(5).to_batches()
            signal.raise_signal(signal.SIGINT)

        for workers in (None, 2):
            with self.assertRaises(KeyboardInterrupt):
                self.graph.load({"P": pyarrow.RecordBatchReader.from_batches(nodes(0).schema, batches())},
                                workers=workers)
        self.assertEqual(self.rows(), [])

    def test_a_load_that_waits_for_input_stops(self):
        os.mkfifo(path := self.folder / "p.csv")

        def feed_and_interrupt():
            with open(path, "w") as pipe:
                print("id", *range(50000), sep="\n", file=pipe, flush=True)  # more than a pipe holds
                signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)
                stopped.wait(60)

        for workers in (None, 2):
            with self.subTest(workers):
                stopped = threading.Event()
                feeding = threading.Thread(target=feed_and_interrupt, daemon=True)
                feeding.start()
                self.assertRaises(KeyboardInterrupt, self.graph.load, {"P": path}, workers=workers)
                self.assertTrue(feeding.is_alive())
                stopped.set()
                feeding.join()
                self.assertRaises(ChildProcessError, os.wait)
                self.assertEqual(self.rows(), [])


class Frames(Case):
    def loads_as(self, source, expected, *columns):
        for workers in (None, 1):
            self.graph.load({"P": source}, mode="overwrite", workers=workers)
            self.assertEqual(self.rows(*columns), expected)

    def test_missing_values_and_filters_of_pandas_also_through_parquet(self):
        frame = pandas.DataFrame({"id": [1, 2, 3, 4], "n": [1, 2, None, 4], "s": numpy.nan}).query("id != 2")
        frame.to_parquet(self.folder / "p.parquet")
        for source in (frame, self.folder / "p.parquet"):
            self.loads_as(source, [(1, 1, None), (3, None, None), (4, 4, None)], "n", "s")
        for inexact in ({"id": [9], "n": [1.5]}, {"id": [2.0**60]}):
            self.assertRaisesRegex(sluice.SluiceError, "CONSTRAINT_TYPE", self.graph.load, {"P": inexact})

    def test_directories_globs_and_lists(self):
        table = pyarrow.table({"id": [1, 2, 3], "s": ["007", "a/b", None]})
        pyarrow.parquet.write_to_dataset(table, self.folder / "parts", partition_cols=["s"])
        pyarrow.parquet.write_table(pyarrow.table({"n": [7], "id": [4]}), self.folder / "parts/z.parquet")
        self.write("parts/_SUCCESS", "")
        for source in ("parts", "parts/**/*.parquet"):
            self.loads_as(self.folder / source, [(1, "007", None), (2, "a/b", None), (3, None, None), (4, None, 7)],
                          "s", "n")
        files = [self.write("a[1].csv", "id\n1\n"), self.write("a1.csv", "id\n2\n")]
        self.loads_as(files, [(1,), (2,)])
        self.loads_as([self.folder / "*.csv", nodes(1)], [(0,), (1,), (2,)])
        self.assertRaisesRegex(sluice.SluiceError, r"\*\.tsv", self.graph.load, {"P": self.folder / "*.tsv"})
        self.assertRaisesRegex(ValueError, "empty list", self.graph.load, {"P": []}, mode="overwrite")

    def test_lazy_frames_dicts_uuids_and_decimals(self):
        name = uuid.UUID(int=7)
        self.loads_as(polars.LazyFrame({"id": [1, 2]}).filter(polars.col("id") > 1), [(2,)])
        self.loads_as({"id": [1], "s": [decimal.Decimal("1.25")]}, [(1, "1.25")], "s")
        for source in (pandas.DataFrame({"id": [1, 2], "s": [None, name]}), [{"id": 1}, {"id": 2, "s": name}],
                       {"id": [1, 2], "s": pyarrow.array([None, name.bytes], pyarrow.uuid())}):
            self.loads_as(source, [(1, None), (2, str(name))], "s")
        self.graph.load({"P": iter([{"id": 1, "s": "a"}, {"id": 2, "n": 5}])}, mode="upsert")
        self.assertEqual(self.rows("n", "s"), [(1, None, "a"), (2, 5, str(name))])

    def test_values_in_mutations_and_back(self):
        moment = datetime.datetime(2026, 1, 31, 12, 0, 0, 500000, datetime.UTC)
        self.graph.mutate(insert(1, n=pandas.NA, t=pandas.NaT) + insert(2, t=pandas.Timestamp(moment)))
        self.assertEqual(self.graph.get("P", 1, typed=True), {"id": 1, "n": None, "s": None, "t": None})
        self.assertEqual(self.graph.get("P", 2, typed=True)["t"], moment)
        self.assertRaisesRegex(ValueError, "use None", self.graph.mutate, insert(3, n=numpy.nan))

    def test_lists_vectors_and_decimals(self):
        types = {"id": "int64", "days": "list<date>?", "v": "vector<2>", "price": "decimal(20,2)"}
        row = {"id": 1, "days": [datetime.date(2026, 1, 31)], "v": numpy.array([0.5, 2], "float32"),
               "price": decimal.Decimal("123456789012345678.10")}
        with sluice.Graph.create(self.folder / "h", {"nodes": {"P": {"key": "id", "properties": types}}}) as graph:
            graph.mutate(insert(1, **row))
            graph.load({"P": graph.to_pandas("P").assign(id=2)})
            graph.load({"P": graph.to_polars("P").with_columns(polars.col("id") + 2)}, workers=1)
            for key in (1, 2, 3):
                self.assertEqual(graph.get("P", key, typed=True), {**row, "id": key, "v": [0.5, 2]})

    def test_a_table_can_be_queried_repeatedly(self):
        self.graph.load({"P": nodes(3)})
        database = duckdb.connect()
        database.register("p", self.graph.to_arrow("P"))
        for _ in range(2):
            self.assertEqual(database.sql("select count(*) from p a join p b using (id)").fetchall(), [(3,)])

    def test_a_second_read_of_a_scan_is_never_empty(self) -> None:
        self.graph.load({"P": nodes(3)})
        readers = {
            "read_all": lambda rows: len(rows.read_all()),
            "batches": lambda rows: sum(map(len, rows)),
            "pandas": lambda rows: len(rows.read_pandas()),
            "pyarrow": lambda rows: len(pyarrow.table(rows)),
            "polars": lambda rows: len(polars.DataFrame(rows)),
            "duckdb": lambda rows: len(duckdb.connect().register("p", rows).sql("from p").fetchall()),
        }
        for name, count in readers.items():
            for scan in self.graph.scan, self.graph.sorted_scan:
                with self.subTest(name, scan=scan.__name__):
                    rows = scan("P")
                    self.assertEqual(count(rows), 3)
                    try:
                        again = count(rows)
                    except Exception as error:
                        self.assertRegex(str(error), "already read to its end|already been consumed")
                    else:
                        self.assertEqual(again, 3)

    def test_a_graph_is_created_from_frames(self):
        data = {"City": pandas.DataFrame({"id": ["a", "b"], "area": [1.5, None]}),
                "ROAD": self.write("roads.csv", "from,to\na,b\n")}
        with sluice.Graph.create(self.folder / "h", sluice.infer_schema(data)) as graph:
            graph.load(data)
            self.assertEqual(graph.get("City", "a"), {"id": "a", "area": 1.5})
            self.assertEqual(graph.neighbors("City", "a"), [("City", "b", 1)])

    def test_import_takes_files_and_frames_and_repeats_a_plan(self):
        roads, plan = self.write("roads.csv", "Source,Target\na,b\n"), self.folder / "plan"
        cities = {"City": pandas.DataFrame({"id": ["a", "b"]})}
        sluice.import_graph(self.folder / "h", cities, roads, plan_out=plan)
        for name, workers in ("h", 0), ("i", 1):
            result = sluice.import_graph(self.folder / name, cities, roads, workers=workers)
            self.assertEqual(result["rows"], {"City": 2, "roads": 1})
            self.assertIn("edges from City to City", str(result["decisions"]))
        with sluice.Graph.open(self.folder / "h") as graph:
            self.assertEqual(graph.load({"roads": roads}, plan=str(plan)).inserted, 1)


class Maintenance(Case):
    def test_a_graph_is_compacted_indexed_described_exported_and_verified(self):
        graph = self.graph
        for key, workers in ((0, None), (2, 2)):
            graph.load({"P": nodes(1, key)})
            graph.load({"P": nodes(1, key + 1), "E": [{"from": key, "to": key + 1}]})
            self.assertEqual(graph.optimize("P", workers=workers)["tables"]["P"]["after"]["fragments"], 1)
            self.assertEqual(graph.index(workers=workers)["commit"]["id"], graph.log()[0].commit)
        self.assertEqual([each["rows"] for each in graph.status()["branches"][0]["types"]], [4, 2])
        self.assertEqual(graph.describe("P")["P"]["columns"][0]["maximum"], 3)
        self.assertEqual(graph.export(self.folder / "out", at=2)["rows"], {"P": 1, "E": 0})
        self.assertEqual((self.folder / "out/P.csv").read_text(), "id,n,s,t\n0,,,\n")
        self.assertEqual((graph.recover(), graph.verify()["ok"]), ([], True))
        for fragment in (self.folder / "g").rglob("*.arrow"):
            fragment.unlink()
        with self.assertRaisesRegex(sluice.SluiceError, "CORRUPT") as caught:
            graph.verify()
        self.assertTrue(caught.exception.report["problems"])

    def test_the_hint_for_a_missing_graph_names_calls(self):
        with self.assertRaisesRegex(sluice.SluiceError, "call Graph.open_or_create or import_graph"):
            sluice.Graph.open("no such graph")

    def test_a_library_of_another_version_is_refused(self):
        self.assertIn(f'version = "{sluice.version()}"', pathlib.Path(SOURCE, "pyproject.toml").read_text())
        for version, reason in (("0.0.9", "is version 0.0.9"), (sluice.version(), "lacks sluice_")):
            source = self.write("old.c", f'const char *sluice_version(void) {{ return "{version}"; }}')
            subprocess.run(["cc", "-shared", "-fPIC", "-o", self.folder / "old.so", source], check=True)
            self.assertRegex(self.python("import sluice", SLUICE_LIBRARY="./old.so").stderr, "ImportError.*" + reason)


class Workers(Case):
    def setUp(self):
        super().setUp()
        self.assertTrue(sluice._command.is_usable())  # asks once, so that the tests count only jobs

    def test_the_pool_gives_the_same_receipts_rejects_and_errors(self):
        data = {"P": [self.write("p.txt", "id;n\n1;1\n2;x\n"), nodes(3)]}

        def outcome(branch, **pool):
            rejects, progress = [], []
            options = dict(branch=branch, format="csv", delimiter=";", **pool)
            receipt = self.graph.load(data, create_branch=True, on_error="skip", rejects=rejects, actor="me",
                                      progress=lambda rows, _: progress.append(rows), **options)
            head = self.graph.log(branch)[0]
            self.assertEqual((head.commit, head.time, head.actor), (receipt.commit, receipt.time, "me"))
            with self.assertRaisesRegex(sluice.SluiceError, "stream of P.*mode='upsert'") as caught:
                self.graph.load({"P": nodes(1)}, branch=branch, **pool)
            return receipt[5:], rejects, progress[-1], {**vars(caught.exception), "operation_id": None}

        self.assertEqual(outcome("a"), outcome("b", workers=2, memory="256M"))
        self.assertRaisesRegex(sluice.SluiceError, "memory", self.graph.load, {"P": nodes(1)}, memory=1000)
        with sluice.Graph.open(self.graph.path, write=False) as reader:
            self.assertRaises(sluice.SluiceError, reader.load, {"P": nodes(1)}, workers=2)

    def test_batch_jobs_take_workers_memory_and_progress(self):
        graph, keys, seen = self.graph, list(range(5000)), set()

        def job(name, **more):
            return {"memory": "128M", "progress": lambda *_: seen.add(name), **more}

        def update(**values):
            return [{"op": "update", "node": "P", "key": key, "set": values} for key in keys]

        graph.load({"P": {"id": keys[::-1]}})
        graph.create_branch("b")
        with mock.patch.dict(os.environ, SLUICE_PROGRESS_MS="0", SLUICE_TEST_BULK="1"):
            self.assertEqual(graph.mutate(update(n=1, s="b"), branch="b", **job("mutate", workers=2)).updated, 5000)
            graph.mutate(update(n=2), workers=0)
            graph.create_checkpoint("mark", branch="b")
            with graph.snapshot() as older, graph.snapshot("b") as newer:
                self.assertTrue(graph.diff("main", "mark", **job("diff")) == older.diff(newer))
            self.assertEqual(graph.backup(self.folder / "copy", **job("backup", workers=2)),
                             graph.backup(self.folder / "same"))
            for memory in None, "64M":
                for call in (partial(graph.diff, "main", "b"), partial(graph.backup, self.folder / f"no{memory}"),
                             partial(graph.export, self.folder / "no", force=True), partial(graph.sorted_scan, "P"),
                             partial(graph.mutate, update(n=2)), graph.verify):
                    with self.subTest(call=call, memory=memory), self.assertRaises(ZeroDivisionError):
                        call(memory=memory, progress=lambda *_: 1 / 0)
            self.assertRaisesRegex(sluice.SluiceError, "at least 8M", graph.diff, 1, 2, memory="1M")
            with self.assertRaises(sluice.MergeConflict) as caught:
                graph.merge("b", **job("merge"))
            self.assertEqual(caught.exception.conflicts[0].values, {"base": None, "ours": 2, "theirs": 1})
            with self.assertRaises(ZeroDivisionError):
                graph.merge("b", on_conflict="theirs", progress=lambda *_: 1 / 0)
            self.assertEqual(graph.merge("b", on_conflict="theirs", workers=2).receipt.updated, 5000)
            with sluice.Graph.open(graph.path, write=False) as reader:
                self.assertTrue(reader.verify(**job("verify", workers=2))["ok"])
                self.assertEqual(reader.export(self.folder / "out", **job("export", workers=2))["rows"]["P"], 5000)
                for workers in 0, 2:
                    found = reader.sorted_scan("P", columns=["id"], **job("scan", workers=workers)).read_all()
                    self.assertEqual(found["id"].to_pylist(), keys)
        self.assertEqual(seen, {"mutate", "merge", "scan", "diff", "backup", "verify", "export"})

    def test_a_library_call_sizes_its_buffers_by_memory(self):
        self.graph.load({"P": nodes(50000)})
        request = {"type": "P", "order_by": "key", "format": "csv", "workers": 0}
        with mock.patch.dict(os.environ, TMPDIR=str(self.folder / "missing")):
            with self.assertRaisesRegex(sluice.SluiceError, "temporary file"):
                self.graph._run("scan", memory="8M", **request)
            self.assertEqual(self.graph._run("scan", **request).output.count(b"\n"), 50001)

    def test_large_inputs_use_the_pool_unasked(self):
        with mock.patch("sluice._local.POOL_BYTES", 800), mock.patch("subprocess.Popen", wraps=subprocess.Popen) as spy:
            self.graph.load({"P": nodes(99)})
            self.graph.load({"P": nodes(100, 100)}, workers=0)
            self.assertEqual(spy.call_count, 0)
            self.graph.load({"P": nodes(100, 200)})
            self.assertEqual((spy.call_count, self.graph.count("P")), (1, 299))

    def test_maintenance_of_large_types_uses_the_pool_unasked(self):
        self.graph.load({"P": nodes(5000)})
        wider = {**SCHEMA, "nodes": {"P": {"key": "id", "properties": {**SCHEMA["nodes"]["P"]["properties"],
                                                                       "n": "string?"}}}}
        with mock.patch("subprocess.Popen", wraps=subprocess.Popen) as spy:
            verified = self.graph.verify()
            with mock.patch("sluice._local.POOL_BYTES", 9000):
                self.graph.verify(quick=True)
                self.graph.index("E")
                self.graph.index(workers=0)
                self.assertEqual(spy.call_count, 0)
                with sluice.Graph.open(self.graph.path, write=False) as reader:
                    self.assertEqual(reader.verify(), verified)
                    self.assertRaises(sluice.SluiceError, reader.optimize)
                self.assertEqual(spy.call_count, 1)
                self.graph.index()
                self.assertIsNotNone(self.graph.apply_schema(wider).commit)
                self.graph.optimize("P")
                self.assertEqual(spy.call_count, 4)

    def test_a_load_of_files_with_an_operation_id_may_change_sides(self):
        with mock.patch("sluice._local.POOL_BYTES", 9), mock.patch("subprocess.Popen", wraps=subprocess.Popen) as spy:
            for key, (first, second) in enumerate([(0, None), (None, 0)]):
                rows = {"P": self.write("p.csv", f"id,s\n{key},some text\n")}
                receipt = self.graph.load(rows, operation=f"night-{key}", workers=first)
                again = self.graph.load(rows, operation=f"night-{key}", workers=second)
                self.assertEqual((again.repeated, again.commit, spy.call_count), (True, receipt.commit, key + 1))
            self.graph.load({"P": nodes(100, 2)}, operation="frame")
            self.assertEqual(spy.call_count, 2)

    def test_a_pool_that_nobody_asked_for_does_not_fail_a_job_for_memory(self):
        rows, rejects = {"P": self.write("p.csv", "id\n1\nbad\n2\n")}, []
        with mock.patch("sluice._local.POOL_BYTES", 1), mock.patch("subprocess.Popen", wraps=subprocess.Popen) as spy:
            with mock.patch("sluice._command.to_json", lambda request: json.dumps({**request, "memory": "8M"})):
                with self.assertRaises(sluice.SluiceError) as caught:
                    self.graph.load(rows, on_error="skip", workers=2)
                self.assertEqual(caught.exception.code, "RESOURCE_LIMIT")
                self.assertEqual(self.graph.load(rows, on_error="skip", rejects=rejects, operation="a").inserted, 2)
                self.graph.optimize(compress=True)
            self.assertEqual((spy.call_count, len(rejects)), (3, 1))

    def test_the_command_takes_a_schema_as_the_library_does(self):
        with mock.patch("sluice._local.POOL_BYTES", 0), mock.patch("subprocess.Popen", wraps=subprocess.Popen) as spy:
            self.assertIsNotNone(self.graph.set_merge_rules({"P.s": "ours"}).commit)
            with self.assertRaisesRegex(sluice.SluiceError, "^schema:1: not valid JSON"):
                self.graph.apply_schema('{"nodes": ')
        self.assertEqual(spy.call_count, 2)

    def test_a_pool_that_nobody_asked_for_does_not_need_a_usable_command(self):
        stranger = self.write("sluice", "#!/bin/sh\necho sluice 0.0.1\ntest $1 = --version\n")
        stranger.chmod(0o700)
        obstacles = [mock.patch("sluice._command.find", return_value=stranger),
                     mock.patch("sluice._library.version", return_value="0.0.1"),
                     mock.patch("subprocess.Popen", side_effect=PermissionError),
                     mock.patch("tempfile.TemporaryFile", side_effect=FileNotFoundError)]
        for key, obstacle in enumerate(obstacles):
            rows = {"P": self.write("p.csv", f"id\n{key}\n")}
            with self.subTest(key), mock.patch("sluice._local.POOL_BYTES", 0), obstacle:
                self.assertEqual(self.graph.load(rows, operation=f"night-{key}").inserted, 1)
                self.assertEqual(self.graph.verify(), self.graph.verify(workers=0))
                self.assertRaises((sluice.SluiceError, OSError), self.graph.verify, workers=2)

    def test_a_job_that_reached_the_command_does_not_run_again_for_an_error_of_the_caller(self):
        with mock.patch("sluice._local.POOL_BYTES", 0), mock.patch("sluice._local.Local._run_in_library") as rerun:
            with mock.patch("sluice._command._follow", side_effect=BrokenPipeError):
                self.assertRaises(BrokenPipeError, self.graph.optimize)
        rerun.assert_not_called()

    def test_a_killed_command_leaves_the_outcome_unknown(self):
        command = self.write("sluice", "#!/bin/sh\necho oops >&2\nkill -9 $$\n")
        command.chmod(0o700)
        with mock.patch("sluice._command.find", return_value=command):
            with self.assertRaisesRegex(sluice.SluiceError, "oops") as caught:
                self.graph.load({"P": nodes(1)}, workers=1)
        self.assertIsNone(caught.exception.committed)


class WideReads(Case):
    def test_they_conflict_with_a_change_of_what_they_read_and_with_no_other(self):
        """The commit hashes whole batches of keys, also those of the relationships that were not read."""
        ends = [i % 100 for i in range(3000)]
        for number, key in enumerate([{}, {"key": ["k"]}]):
            schema = {"nodes": {"P": {"key": "id", "properties": {"id": "string"}}},
                      "edges": {"E": {"from": "P", "to": "P", "properties": {"k": "int64", "w": "int64"}, **key}}}
            with sluice.Graph.create(self.folder / str(number), schema) as graph:
                graph.load({"P": {"id": [f"p{i}" for i in range(100)]},
                            "E": {"from": [f"p{i}" for i in ends], "to": ["p99"] * 3000, "k": list(range(3000)),
                                  "w": [1] * 3000}})
                changes = [(2910, "SET e.w = 2", "w", True), (2910, "SET e.w = 3", "k", False),
                           (2911, "DELETE e", "k", True),
                           (2960, "SET e.w = 2", "w", False), (2961, "DELETE e", "w", False)]
                for k, change, read, conflicts in changes:
                    with self.subTest(key=key, change=change, k=k, read=read):
                        transaction = graph.transaction()
                        transaction.query(f"UNWIND range(0, 49) AS i MATCH (:P {{id: 'p' + toString(i)}})-[e:E]->() "
                                          f"WITH sum(e.{read}) AS s CREATE (:P {{id: randomUUID()}}) RETURN s").single()
                        graph.query(f"MATCH (:P {{id: 'p{k % 100}'}})-[e:E {{k: {k}}}]->() {change}")
                        if conflicts:
                            self.assertRaises(sluice.SluiceError, transaction.commit)
                        else:
                            transaction.commit()


class NestedValues(Case):
    def test_frames_and_parquet_keep_them(self):
        properties = {"id": "int64", "l": "list<int64>?", "j": "json?", "v": "vector<2>?"}
        rows = [{"id": 0, "l": [2**53 + 1, None], "j": {"a": 1}, "v": [1.0, 2.0]},
                {"id": 1, "l": None, "j": None, "v": None}, {"id": 2, "l": [], "j": "1", "v": [3.0, 4.0]}]
        with sluice.Graph.create(self.folder / "n", {"nodes": {"N": {"key": "id", "properties": properties}}}) as graph:
            graph.load({"N": rows})
            self.assertEqual(list(graph.to_pandas("N")["l"][0]), rows[0]["l"])
            self.assertEqual(graph.to_polars("N")["j"].to_list(), ['{"a":1}', None, '"1"'])
            path = self.folder / "n.parquet"
            sluice.to_parquet(graph.scan("N"), path)
            self.assertEqual(pyarrow.parquet.read_table(path)["v"].to_pylist(), [row["v"] for row in rows])
            for source in (path, graph.to_polars("N"), graph.to_pandas("N")):
                graph.load({"N": source}, mode="overwrite")
                self.assertEqual([graph.get("N", key) for key in range(3)], rows)
            with self.assertRaisesRegex(sluice.SluiceError, "inside the graph"):
                graph.export(self.folder / "n" / "out")


if __name__ == "__main__":
    unittest.main(verbosity=2)
