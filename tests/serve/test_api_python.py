"""sluice.connect: the methods of a graph at a URL give what those of the same graph on disk give."""

import concurrent.futures
import datetime
import os
import signal
import subprocess
import sys
import unittest
from unittest import mock

import pyarrow
from gateway import ApiTest, rows
from serving import insert
from support.program import TIMEOUT, descendants, process_state, workers

import support.package  # noqa: F401
import sluice  # noqa: E402

SCHEMA = {
    "nodes": {
        "P": {"key": "id", "properties": {"id": "int64", "v": "string?", "born": "date?"}},
        "K": {"key": ["a", "b"], "properties": {"a": "string", "b": "int64"}},
        "N": {"properties": {"x": "int64"}},
    },
    "edges": {"E": {"from": "P", "to": "P"}},
}


def update(key, **values):
    return [{"op": "update", "node": "P", "key": key, "set": values}]


class Connect(ApiTest):
    def open(self, **api):
        self.host("G", **api)
        remote = sluice.connect(self.url(), token="G-admin")
        self.addCleanup(remote.close)
        return remote

    def code(self, function, *arguments, **options):
        with self.assertRaises(sluice.SluiceError) as caught:
            function(*arguments, **options)
        return caught.exception.code

    def test_a_job_finishes_although_its_program_is_killed(self):
        """The package sends a file itself. It sends a pattern through the command, which ends with the program."""
        self.graphs("G")
        self.configure_api("G")
        for key, write in (1, "graph.load({'P': 'p.csv'})"), (2, "graph.load({'P': 'p*.csv'})"):
            self.serve(env={"SLUICE_FAILPOINT": "prepare.after_plan=stop"})
            self.write("p.csv", f"id,v\n{key},a\n")
            text = f"import sluice; graph = sluice.connect('{self.url()}', token='G-admin'); {write}"
            variables = {**self.environment, "PYTHONPATH": support.package.SOURCE}
            with subprocess.Popen([sys.executable, "-c", text], cwd=self.folder, env=variables) as program:
                try:
                    runner = self.stopped_among(program, lambda _: workers(self.server.pid))
                    commands = descendants(program.pid)
                finally:
                    program.kill()
            self.assertEqual(len(commands), key - 1)
            self.until("its command ends", lambda: all(process_state(each) in ("", "Z") for each in commands))  # noqa: B023
            self.assertEqual(self.jobs()[-1]["state"], "running")
            os.kill(runner, signal.SIGCONT)
            self.until("the job is done", lambda: self.jobs()[-1]["state"] == "done")
            self.assertEqual(self.keys(), [1, 2][:key])
            self.end()

    def test_import_plans_and_many_files(self):
        remote, plan = self.open(), self.path("plan.json")
        towns = self.path(self.write("towns.csv", "id;size\n1;5\n"))
        sluice.import_graph(remote, towns, plan_out=plan)
        self.assertEqual(sluice.import_graph(remote, towns)["rows"], {"towns": 1})
        self.write("towns.csv", "id;size\n2;6\n")
        self.assertEqual((remote.load({}, plan=plan).inserted, remote.count("towns")), (1, 2))
        for count in (70, 200):
            parts = [self.path(self.write("%d.csv" % key, rows(key, 1))) for key in range(count)]
            remote.load({"P": parts}, mode="overwrite")
            self.assertEqual(remote.count("P"), count)

    def test_import_links_a_list_to_another_column(self):
        remote = self.open()
        files = [self.path(self.write("lands.csv", "id,code\n7,NO\n8,IT\n")),
                 self.path(self.write("ships.csv", "id,ports\n1,IT;NO\n2,IT\n"))]
        sluice.import_graph(remote, *files, link={"ships.ports": "lands:VISITS"})
        edges = remote.query("MATCH (a)-[:VISITS]->(b) RETURN a.id, b.id")
        self.assertEqual(sorted(map(tuple, edges)), [(1, 7), (1, 8), (2, 8)])

    def open_by_name(self):
        self.graphs("G")
        self.configure({"path": "G", "name": "people"})
        self.serve()
        return sluice.connect("people", socket=self.socket_path)

    def test_the_socket_takes_plans_many_files_and_large_batches(self):
        remote = self.open_by_name()
        parts = [self.path(self.write("%d.csv" % key, rows(key, 1))) for key in range(70)]
        frames = [pyarrow.table({"id": [key]}) for key in (70, 71)]
        self.assertEqual(remote.load({"P": [frames[0], *parts, frames[1]]}).inserted, 72)
        other = self.path(self.write("other.csv", "a\n72\n"))
        plan = self.write("plan", {"inputs": [{"file": other, "mappings": [{"type": "P", "columns": {"id": "a"}}]}]})
        self.assertEqual(remote.load({}, plan=self.path(plan)).inserted, 1)
        self.assertEqual(remote.mutate(update(1, v="\u00e9" * 700000)).updated, 1)
        self.assertEqual((self.keys(), remote.get("P", 1)["v"]), (list(range(73)), "\u00e9" * 700000))
        self.assertEqual(self.code(sluice.connect, "absent", socket=self.socket_path), "NOT_FOUND")
        self.assertEqual(self.code(sluice.import_graph, remote, other), "USAGE")
        self.end()
        self.assertEqual(self.code(remote.count, "P"), "IO")

    def test_methods_agree_with_a_local_graph(self):
        self.check_methods(self.open())

    def test_methods_agree_through_the_socket(self):
        self.check_methods(self.open_by_name())

    def check_methods(self, remote):
        rejects = []
        remote.apply_schema(SCHEMA)
        sources = {
            "P": self.path(self.write("p.csv", rows(0, 5) + "x,bad\n")),
            "K": [{"a": "x,y", "b": 1}],
            "N": pyarrow.table({"x": [7]}),
            "E": {"from": [0, 1], "to": [1, 2]},
        }
        receipt = remote.load(sources, on_error="skip", rejects=rejects, message="a b&c", workers=0)
        self.assertEqual((receipt.inserted, [(each.input, each.line) for each in rejects]), (9, [("p.csv", 7)]))
        remote.create_branch("b")
        remote.create_checkpoint("c")
        remote.mutate(update(1, v="theirs"), branch="b")
        before = remote.snapshot()
        remote.mutate(update(1, v="ours", born=datetime.date(2000, 1, 2)))
        self.assertEqual((before.commit, before.get("P", 1)["v"]), (receipt.commit, "value 1"))
        with self.assertRaises(sluice.MergeConflict) as caught:
            remote.merge("b")
        self.assertEqual([conflict.property for conflict in caught.exception.conflicts], ["v"])
        self.assertEqual(remote.merge("b", on_conflict="ours").outcome, "merged")
        calls = (
            "id",
            "count('P', branch='b')",
            "get('P', 1, typed=True)",
            "get('P', 9)",
            "get('K', ['x,y', 1])",
            "neighbors('P', 0, depth=2)",
            "neighbors('P', 0, columns=['v'])[0].properties",
            "shortest_path('P', 0, 'P', 2)",
            "shortest_path('P', 2, 'P', 0)",
            "sql('select v from P where id = ?', [1])",
            "to_arrow('N')",
            "to_arrow('E')",
            "scan('P', columns=['v'], where='id > 1', limit=2).read_all()",
            "sorted_scan('P', where='id > 1', memory='64M').read_all()",
            "to_arrow('P', at='c', limit=0)",
            "table('P').schema",
            "describe('P')",
            "log()",
            "diff(1, 3)",
            "diff('b', 'main')",
            "branches()",
            "checkpoints()",
            "changes().read()",
            "changes(3).read(1)",
            "changes('head').cursor",
            "snapshot('b').time",
            "snapshot().schema()",
        )
        with sluice.Graph.open(self.path("G"), write=False) as local:
            for call in calls:
                self.assertEqual(eval("remote." + call), eval("local." + call), call)
            late = """sql("SELECT if(i < 900000, i, error('after some rows')) FROM range(1000000) t(i)")"""
            for call in ("count('Q')", "get('P', 'x')", "snapshot('absent')", "changes('sc1x')", "sql('selec')", late):
                codes = [self.code(eval, "graph." + call, {"graph": graph}) for graph in (remote, local)]
                self.assertEqual(*codes, call)
        self.assertIsNotNone(remote.revert("c").commit)
        for method in (remote.optimize, remote.index, remote.gc, remote.recover, remote.verify):
            method()
        remote.delete_branch("b")
        remote.delete_checkpoint("c")
        self.assertEqual((len(remote.branches()), remote.checkpoints()), (1, []))
        self.assertEqual([remote.backup(self.path("copy")).first for _ in range(2)], [True, False])
        with mock.patch.dict(os.environ, SLUICE_PROGRESS_MS="0"), self.assertRaises(ZeroDivisionError):
            remote.backup(self.path("other"), workers=2, memory="256M", progress=lambda so_far: so_far.files / 0)
        self.assertEqual(remote.export(self.path("out"), format="jsonl", force=True)["rows"]["P"], 5)
        self.assertEqual(self.code(remote.export, self.path("out"), format="jsonl"), "ALREADY_EXISTS")
        remote.close()
        self.assertRaises(ValueError, remote.count, "P")
        self.end()

    def test_threads_share_a_graph_and_a_feed_follows_them(self):
        remote = self.open()
        with remote.changes("head") as feed, concurrent.futures.ThreadPoolExecutor(4) as pool:
            self.assertFalse(feed.wait(0))
            writes = [
                pool.submit(remote.mutate, [{"op": "insert", "node": "P", "set": {"id": key}}]) for key in range(20)
            ]
            self.assertTrue(feed.wait(TIMEOUT))
            keys = (change.name["key"] for change in feed if change.change == "insert")
            self.assertEqual(sorted(next(keys) for _ in writes), list(range(20)))
        self.assertEqual(len({write.result().commit for write in writes}), 20)
        self.end()

    def test_sluice_call_takes_a_url_as_its_path(self):
        remote = self.open()
        operation = sluice._operation.Operation("load", {}, sluice._sources.resolve({"P": {"id": [1, 2]}}))
        with mock.patch.dict(os.environ, SLUICE_TOKEN="G-write"):
            sluice._local.call_library(operation, path=self.url())
        self.assertEqual((operation.receipt.inserted, operation.document["rows"], remote.count("P")), (2, {"P": 2}, 2))
        self.end()

    def test_failures(self):
        remote = self.open(max_body="1M", env={"SLUICE_FAILPOINT": "gates.after=stop@1"})
        self.assertEqual(self.code(sluice.connect, self.url(), token="wrong"), "PERMISSION")
        self.assertEqual(
            self.code(remote.load, {"P": self.path(self.write("p.csv", rows(0, 500000)))}), "RESOURCE_LIMIT"
        )
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            write = pool.submit(remote.mutate, insert(1))
            stopped = self.stopped()
            os.kill(self.gateway(), signal.SIGKILL)
            lost = write.exception()
        self.assertEqual((lost.code, lost.committed), ("IO", None))
        os.kill(stopped, signal.SIGCONT)
        self.until("the write finishes", lambda: self.jobs()[-1]["state"] == "done")
        self.assertTrue(remote.mutate(insert(1), operation=lost.operation_id).repeated)
        self.end()

    def test_tls_is_verified(self):
        self.host("G", tls=self.certify())
        url = self.url(scheme="https")
        self.assertEqual(self.code(sluice.connect, url, token="G-read"), "IO")
        with sluice.connect(url, token="G-write", ca_file=self.path("cert.pem")) as secure:
            self.assertEqual(secure.load({"P": self.path(self.write("q.csv", rows(5, 20000)))}).inserted, 20000)
        self.end()


if __name__ == "__main__":
    unittest.main(verbosity=2)
