"""What depends on the compiler, the C library or a loaded library gives the same answers as on Linux."""

import gzip
import importlib.metadata
import math
import os
import pathlib
import pickle
import subprocess
import sys
import threading

from installed import TIMEOUT, Case

import sluice

STAGE = """
import pickle, sys, sluice
sys.stdout.buffer.write(pickle.dumps(sluice.stage(*pickle.load(sys.stdin.buffer))))
"""


class Features(Case):
    def test_numbers_keep_all_their_bits(self) -> None:
        graph, numbers = (
            self.create(),
            [5e-324, 2.2250738585072011e-308, 0.1 + 0.2, 1.7976931348623157e308, 1e23, 2**63 - 1],
        )
        self.assertEqual(graph.query(f"RETURN {numbers}".replace("e+", "e")).all()[0][0], numbers)
        self.assertEqual(self.documents("query", "G", "RETURN $x AS x", "--param", f"x={numbers}"), [{"x": numbers}])
        self.assertEqual(
            graph.query("RETURN [10.0 ^ 22, exp(1), sin(1e22), log10(1000)]").all()[0][0],
            [1e22, math.e, math.sin(1e22), 3.0],
        )
        pathlib.Path("N.csv").write_text("id,exact,inexact\n1,0.30000000000000004,0.30000000000000001\n")
        self.assertEqual(sluice.infer_schema({"N": "N.csv"})["nodes"]["N"]["properties"]["exact"], "float64")

    def test_wide_floats_have_their_precision_and_range(self) -> None:
        graph = self.create(schema={"nodes": {"N": {"key": "id", "properties": {"id": "int64", "x": "float64"}}}})
        pathlib.Path("N.csv").write_text(f"id,x\n1,{2**53 + 1}\n")
        with self.assertRaises(sluice.SluiceError) as raised:
            graph.load({"N": "N.csv"})
        self.assertEqual(raised.exception.code, "CONSTRAINT_TYPE")
        graph = self.enterContext(sluice.Graph.create("H"))
        graph.query("CREATE (:A)<-[:R {huge: 1.5e308, one: 1.0}]-(:A)-[:R {huge: 1.5e308, one: 1.0}]->(:A)")
        rank = "CALL algo.pageRank({weight: $weight}) YIELD score RETURN collect(score)"
        huge, one = (graph.query(rank, {"weight": weight}).all()[0][0] for weight in ("huge", "one"))
        self.assertEqual(huge, one)

    def test_time_zones_and_date_formats(self) -> None:
        graph = self.create(schema={"nodes": {"T": {"key": "id", "properties": {"id": "int64", "at": "timestamp"}}}})
        rome = "RETURN toString(datetime({year: 2020, month: 7, day: 1, timezone: $zone}))"
        self.assertEqual(
            graph.query(rome, {"zone": "Europe/Rome"}).all()[0][0], "2020-07-01T00:00:00+02:00[Europe/Rome]"
        )
        for device in ("CON", "NUL"):
            self.assertRaises(sluice.SluiceError, graph.query, rome, {"zone": device})
        self.command(
            "load",
            "G",
            "T=-",
            "--format",
            "csv",
            "--date-format",
            "%d %b %Y %I%p%z",
            input=b"id,at\n1,5 Mar 2001 1pm-0130\n",
        )
        self.assertEqual(self.documents("scan", "G", "T")[0]["at"][:19], "2001-03-05T14:30:00")
        self.assertIn("tzdata", [need.split(">=")[0] for need in importlib.metadata.requires("sluice-graph")])
        self.assertEqual(graph.to_arrow("T")["at"][0].as_py().isoformat(), "2001-03-05T14:30:00+00:00")

    def test_the_deepest_statements_fit_into_a_default_stack(self) -> None:
        graph, deepest = self.create(), []

        def descend() -> None:
            for nest in (
                lambda n: "RETURN " + "abs(" * n + "1" + ")" * n,
                lambda n: "RETURN " + "(" * n + "1" + "+1)" * n,
                lambda n: "RETURN " + "EXISTS { MATCH (n) WHERE " * n + "true" + " RETURN 1 }" * n,
                lambda n: "CALL { " * n + "RETURN 1 AS x" + " } RETURN x" * n,
            ):
                for depth in range(500, 0, -10):
                    try:
                        graph.query(nest(depth)).all()
                    except sluice.SluiceError:
                        continue
                    deepest.append(depth)
                    break

        graph.mutate([{"op": "insert", "node": "Person", "key": 1}])
        self.addCleanup(threading.stack_size, threading.stack_size(1 << 20))
        thread = threading.Thread(target=descend)
        thread.start()
        thread.join()
        self.assertTrue(len(deepest) == 4 and min(deepest) >= 50, deepest)

    def test_sql_follows_commits_and_spills_nothing_for_good(self) -> None:
        graph = self.create()
        for key in range(3):
            graph.load({"Person": [{"id": key, "name": "x"}]})
            self.assertEqual(graph.sql("SELECT count(*) AS n FROM Person")["n"].to_pylist(), [key + 1])
        with self.assertRaises(sluice.SluiceError) as raised:
            graph.sql("SELECT sum(hash(range)) FROM range(1e13::BIGINT)", timeout=1)
        self.assertEqual(raised.exception.code, "TIMEOUT")
        os.mkdir("tmp")
        self.command("sql", "G", "FROM Person", "--format", "parquet", env={**os.environ, "TMP": "tmp", "TMPDIR": ""})
        self.assertEqual([files for _, _, files in os.walk("tmp") if files], [])

    def test_patterns_and_compressed_inputs(self) -> None:
        graph = self.create()
        pathlib.Path("a.csv.gz").write_bytes(gzip.compress("id,name\n1,\u00c4da\n2,Bob\n".encode()))
        graph.load({"Person": "a.csv.gz"})
        self.assertEqual(graph.query("MATCH (p) WHERE p.name =~ '(?i)\u00e4.*' RETURN p.id").all()[0][0], 1)
        self.command("export", "G", "out.graphml", "--format", "graphml")
        self.command("import", "H", "out.graphml")
        self.assertEqual(self.documents("count", "H"), [{"Person": 2}])

    def test_processes_share_a_distributed_load(self) -> None:
        graph = self.create()
        with sluice.DistributedLoad(graph, 2) as load:
            tasks = [pickle.dumps(("G", load.ticket, part, {"Person": [{"id": part}]})) for part in range(2)]
            results = [
                subprocess.check_output([sys.executable, "-c", STAGE], input=task, timeout=TIMEOUT) for task in tasks
            ]
            self.assertEqual(load.commit([pickle.loads(result) for result in results]).inserted, 2)
        self.assertEqual(graph.verify()["problems"], [])

    def test_maintenance_beside_a_reader(self) -> None:
        graph = self.create()
        graph.create_branch("side")
        for key in range(4):
            graph.load({"Person": [{"id": key}]}, branch="side")
        with graph.snapshot("side") as snapshot, graph.changes(branch="side") as feed:
            self.assertEqual(len(feed.read()), 8)
            graph.merge("side", delete_source=True)
            graph.optimize()
            graph.gc(keep=1)
            self.assertEqual(snapshot.to_arrow("Person").num_rows, 4)
        graph.add_property("Person", "age", "int32?")
        graph.mutate([{"op": "delete", "node": "Person", "key": 0}])
        graph.optimize(purge=True)
        graph.backup("copy")
        self.assertEqual(graph.verify()["problems"], [])
        self.assertEqual(
            (self.documents("count", "copy"), self.documents("verify", "copy")[0]["problems"]), ([{"Person": 3}], [])
        )
        self.assertEqual(graph.status()["filesystem"], "ntfs")
