"""Spark, in local mode on loopback, reads and writes graphs; tasks that die or run twice change no result."""

import contextlib
import datetime
import decimal
import os
import re
import shutil
import signal
import sys
import tempfile
from multiprocessing import AuthenticationError
from pathlib import Path

from support.manual import examples_in
from support.program import SANITIZED, main
from support.s3 import shared_server, without_aws

if not os.environ.get("SLUICE_LONG") or SANITIZED:
    print("skipped: slow")
    sys.exit(77)
ROOT = Path(os.environ["SLUICE_SOURCE_DIR"])
sys.path.insert(0, str(ROOT / "build/spark"))  # from scripts/setup --long
sys.path.append(str(ROOT / "tests/serve"))
import support.package  # noqa: E402, I001
import sluice  # noqa: E402
import sluice.spark  # noqa: E402
from gateway import ApiTest  # noqa: E402
from pyspark import TaskContext  # noqa: E402
from pyspark.sql import SparkSession  # noqa: E402

VALUES = {  # by the property's type: its type in Spark, and a value
    "bool": ("boolean", True),
    "int32": ("int", -2**31),
    "int64": ("bigint", 2**63 - 1),
    "uint64": ("decimal(20,0)", 2**64 - 1),
    "float32": ("float", 0.5),
    "float64": ("double", 1e300),
    "string": ("string", "Zürich"),
    "bytes": ("binary", b"\0\xff"),
    "date": ("date", datetime.date(1500, 2, 28)),
    "timestamp": ("timestamp", datetime.datetime(2026, 3, 29, 1, 30, 0, 1, datetime.UTC)),
    "decimal(38,2)": ("decimal(38,2)", decimal.Decimal("1" * 36 + ".25")),
    "list<uint64>": ("array<decimal(20,0)>", [2**64 - 1, None]),
    "list<timestamp>": ("array<timestamp>", [datetime.datetime(2026, 1, 1, tzinfo=datetime.UTC)]),
    "vector<2>": ("array<float>", [0.25, -1.0]),
    "json": ("string", {"a": [1, None]}),
}
NAMES = {kind: re.sub(r"\W", "", kind) for kind in VALUES}
WIDE = {"key": "id", "properties": {"id": "int64", **{name: kind + "?" for kind, name in NAMES.items()}}}
SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64", "n": "int64?"}}, "Wide": WIDE,
              "Pair": {"key": ["a", "b"], "properties": {"a": "uint64", "b": "string"}},
              "Note": {"properties": {"text": "string?"}}},
    "edges": {"K": {"from": "P", "to": "P"}, "HAS": {"from": "P", "to": "Pair"}},
}


def start_spark(folder):
    variables = {
        **without_aws(os.environ), **shared_server().environment, "SLUICE_CACHE_DIR": folder + "/cache",
        "SPARK_LOCAL_IP": "127.0.0.1", "SPARK_LOCAL_HOSTNAME": "localhost", "SPARK_LOCAL_DIRS": folder,
        "SPARK_HOME": str(ROOT / "build/spark/pyspark"), "PYSPARK_PYTHON": sys.executable,
        "PYTHONPATH": support.package.SOURCE,
    }
    os.environ.clear()
    os.environ.update(variables)
    spark = SparkSession.builder.master("local[2,4]").config(map={  # two tasks at once, each with four tries
        "spark.ui.enabled": "false", "spark.ui.showConsoleProgress": "false", "spark.log.level": "OFF",
        "spark.driver.host": "127.0.0.1", "spark.driver.bindAddress": "127.0.0.1",
        "spark.driver.extraJavaOptions": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC",
        "spark.sql.warehouse.dir": folder, "spark.sql.shuffle.partitions": "2",
        "spark.sql.session.timeZone": "Asia/Kolkata", "spark.sql.python.filterPushdown.enabled": "true",
    }).getOrCreate()
    sluice.spark.register(spark)
    return spark


class Spark(ApiTest):
    real_time = True  # its clients run freely

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        folder = tempfile.mkdtemp(prefix="sluice-spark-", dir=os.environ.get("SLUICE_TEST_DIR"))
        cls.addClassCleanup(shutil.rmtree, folder, ignore_errors=True)
        cls.spark = start_spark(folder)
        cls.addClassCleanup(cls.spark.stop)

    def setUp(self):
        super().setUp()
        self.graph = self.create(self.path("g"))

    def leave_nobody(self):
        """Spark's processes outlive each test."""
        if self.server:
            self.server.terminate()
            self.server.wait()

    def create(self, path):
        return self.enterContext(sluice.Graph.create(path, SCHEMA))

    def frame(self, type, graph=None, **options):
        return self.spark.read.format("sluice").options(type=type, **options).load((graph or self.graph).path)

    def save(self, frame, type, how="append", graph=None, **options):
        frame.write.format("sluice").mode(how).options(type=type, **options).save((graph or self.graph).path)

    def people(self, first, end, n="id % 7", tasks=2):
        return self.spark.range(first, end, 1, tasks).selectExpr("id", n + " as n")

    def stored(self):
        return {row["id"]: row["n"] for row in self.graph.to_arrow("P").to_pylist()}

    def test_every_type_is_read_and_written_back_unchanged(self):
        self.graph.load({"Wide": [{"id": 1, **{NAMES[kind]: value for kind, (_, value) in VALUES.items()}}, {"id": 2}],
                         "P": [{"id": 1}], "Pair": [{"a": 2**64 - 1, "b": "x"}], "Note": [{"text": "a"}, {"text": "b"}],
                         "HAS": [{"from": 1, "to": [2**64 - 1, "x"]}]})
        frames = {type: self.frame(type) for type in ("Wide", "P", "Pair", "HAS")}
        self.assertEqual(frames["Wide"].dtypes[1:], [(NAMES[kind], there) for kind, (there, _) in VALUES.items()])
        self.assertEqual(frames["HAS"].dtypes, [("from", "bigint"), ("to", "struct<a:decimal(20,0),b:string>")])
        seen = frames["Wide"].where("id = 1").selectExpr("uint64", "string(date)", "unix_micros(timestamp)", "json")
        self.assertEqual(tuple(seen.first()), (2**64 - 1, "1500-02-28", 1774747800000001, '{"a":[1,null]}'))
        copy = self.create(self.path("copy"))
        self.assertEqual(sluice.spark.load(copy, frames, index=True).inserted, 5)
        for type in frames:
            self.assertEqual(copy.to_arrow(type).to_pylist(), self.graph.to_arrow(type).to_pylist())
        self.save(self.frame("Note").where("text = 'a'").select("_row_id"), "Note", mode="delete")
        self.assertEqual(self.graph.to_arrow("Note")["text"].to_pylist(), ["b"])

    def test_a_frame_reads_one_commit_by_splits(self):
        for first in (0, 1000, 2000):
            self.graph.load({"P": [{"id": key, "n": key % 7} for key in range(first, first + 1000)]})
        frame = self.frame("P", partitions=3)
        self.graph.load({"P": [{"id": -1}]}, mode="overwrite")
        self.assertEqual(frame.rdd.getNumPartitions(), 3)
        self.assertEqual([frame.where("id = 8").count(), frame.count()], [1, 3000])  # Spark's pushdown gives 1 twice
        some = self.frame("P", at=4, columns="n", where="id in $ids", parameters='{"ids": [8, 2500]}')
        self.assertEqual([row.asDict() for row in some.collect()], [{"n": 1}, {"n": 1}])
        self.graph.gc(keep=1)
        self.assertRaisesRegex(Exception, "READ_SET_CHANGED", frame.count)

    def test_a_given_schema_chooses_columns_and_changes_no_value(self):
        def read(schema):
            return self.spark.read.format("sluice").schema(schema).option("type", "Wide").load(self.graph.path)

        frame = read("float64 double, listuint64 array<decimal(20,0)>, id long")
        self.graph.load({"Wide": [{"id": 1, "float64": 0.1}]})
        self.assertEqual([tuple(row) for row in frame.collect()], [(0.1, None, 1)])
        self.assertRaisesRegex(Exception, "float64 is double, not float", read("float64 float").collect)

    def test_a_relative_path_starts_at_the_current_directory(self):
        with contextlib.chdir(self.folder):
            self.people(0, 3).write.format("sluice").mode("append").option("type", "P").save("g")
            frame = self.spark.read.format("sluice").option("type", "P").load("g")
        self.assertEqual(frame.count(), 3)

    def test_the_socket_of_writes_needs_its_key(self):
        driver = sluice.spark._Driver(self.spark)
        self.assertEqual(Path(driver.address).parent.stat().st_mode & 0o077, 0)
        self.assertRaises(AuthenticationError, sluice.spark._ask, (driver.address, bytes(32)), "locate", "/")
        self.assertEqual(sluice.spark._ask((driver.address, driver.key), "locate", "/"), "/")

    def test_each_mode_makes_one_commit(self):
        before = len(self.graph.log())
        self.save(self.people(0, 6, "0", tasks=8), "P", message="first", operation="once")  # two tasks have no row
        self.save(self.people(0, 6, "0", tasks=8), "P", message="first", operation="once")
        self.assertEqual(self.graph.log()[0].message, "first")
        self.save(self.people(4, 8, "1"), "P", mode="upsert")
        self.graph.load({"K": [{"from": 0, "to": 5}]})
        self.save(self.spark.range(2), "P", mode="delete", detach=True)
        self.assertEqual((self.stored(), self.graph.count("K")), ({2: 0, 3: 0, 4: 1, 5: 1, 6: 1, 7: 1}, 0))
        self.save(self.spark.range(5, 9), "P", mode="sync", where="id > 2", keep="n", max_deleted="50%")
        self.assertEqual(self.stored(), {2: 0, 5: 1, 6: 1, 7: 1, 8: None})
        self.save(self.people(9, 11, "2"), "P", "overwrite")
        self.assertEqual(self.stored(), {9: 2, 10: 2})
        rejects = []
        sluice.spark.load(self.graph, {"P": self.people(10, 12, "3", tasks=4)}, on_error="skip", rejects=rejects)
        self.assertEqual((self.stored(), len(rejects)), ({9: 2, 10: 2, 11: 3}, 1))
        empty = {"P": self.people(0, 5).limit(0)}
        self.assertEqual(sluice.spark.load(self.graph, empty, mode="overwrite", max_deleted="100%").deleted, 3)
        self.assertEqual(len(self.graph.log()), before + 8)

    def test_a_write_by_label_is_repeated_in_another_order(self):
        def write(frame):
            options = {"type": ":Person", "mode": "upsert", "operation": "people"}
            frame.write.format("sluice").options(**options).mode("append").save(graph.path)

        graph = self.enterContext(sluice.Graph.create(self.path("open")))
        graph.query("CREATE CONSTRAINT FOR (p:Person) REQUIRE p.id IS UNIQUE")
        graph.query("CREATE (:Person {id: 1, age: 30, name: 'kept'})")
        people = self.spark.range(0, 50, 1, 2).selectExpr("id", "id + 1 as age")
        write(people)
        commits = len(graph.log())
        write(people.repartition(3).sortWithinPartitions("id", ascending=False))
        self.assertEqual(len(graph.log()), commits)
        with self.assertRaisesRegex(Exception, "IDEMPOTENCY_CONFLICT"):
            write(people.limit(49))
        knows = self.spark.range(49).selectExpr("id as `from.id`", "id + 1 as to")
        self.assertEqual(sluice.spark.load(graph, {":KNOWS": knows}, workers=2).inserted, 49)
        found = graph.query("MATCH (a:Person {id: 1})-[:KNOWS]->(b) RETURN a.name, a.age, b.id").single()
        self.assertEqual(tuple(found), ("kept", 2, 2))

    def test_a_failed_write_leaves_nothing(self):
        self.graph.load({"P": [{"id": 3}]})
        files = sorted(Path(self.graph.path, "tables").rglob("*.*"))
        failing = self.people(10, 20, "if(id = 19, raise_error('upstream'), 0)")
        for text, frame, options in (
            ("KEY_CONFLICT", self.people(0, 5), {}),
            ("CONSTRAINT_TYPE", self.people(10, 15, "'x'"), {}),
            ("upstream", failing, {}),
            ("column n: a variant", self.people(10, 15, "array(parse_json('1'))"), {}),
            ("no option brnach", self.people(10, 15), {"brnach": "b"}),
            ("option index cannot be", self.people(10, 15), {"index": "yes"}),
            ("keep requires the mode sync", self.people(10, 15), {"keep": "n"}),
            ("needs .mode", self.people(10, 15), {"how": "overwrite", "mode": "upsert"}),
        ):
            self.assertRaisesRegex(Exception, text, self.save, frame, "P", **options)
        self.assertRaisesRegex(Exception, "upstream", sluice.spark.load, self.graph, {"P": failing})
        self.assertRaisesRegex(TypeError, "take evolve", sluice.spark.load, self.graph, {"P": failing}, evolve=True)
        self.assertRaisesRegex(Exception, "no column", self.frame, "P", columns="m")
        self.graph.gc()
        self.assertEqual((self.stored(), sorted(Path(self.graph.path, "tables").rglob("*.*"))), ({3: None}, files))

    def test_tasks_that_die_or_run_twice_change_no_result(self):
        folder = self.folder

        def dying(batches):
            """Kills the first try of each task in the middle of its rows."""
            for number, batch in enumerate(batches):
                if number == 1 and TaskContext.get().attemptNumber() == 0:
                    Path(folder, f"died-{TaskContext.get().partitionId()}").touch()
                    os.kill(os.getpid(), signal.SIGKILL)
                yield batch

        self.save(self.people(0, 50000).mapInArrow(dying, "id long, n long"), "P")
        self.assertEqual(len(list(Path(folder).glob("died-*"))), 2)
        self.assertEqual(self.stored(), {key: key % 7 for key in range(50000)})

        def twice(function):
            """Kills the first try of each task when its work is done."""

            def wrapped(*arguments, **options):
                result = function(*arguments, **options)
                task = TaskContext.get()
                if task.attemptNumber() == 0:
                    Path(folder, f"twice-{task.stageId()}-{task.partitionId()}").touch()
                    os.kill(os.getpid(), signal.SIGKILL)
                return result

            return wrapped

        spread, run_task = sluice.spark._spread, sluice.spark._Stager.run_task
        staging = twice(lambda stager, rows: list(sluice.spark._Stager.run_task(stager, rows)))
        sluice.spark._spread = lambda spark, function, tasks: spread(spark, twice(function), tasks)
        sluice.spark._Stager.run_task = property(lambda stager: lambda rows: iter(staging(stager, rows)))
        try:
            edges = self.spark.range(0, 50000, 1, 2).selectExpr("id as `from`", "id div 2 as to")
            receipt = sluice.spark.load(self.graph, {"K": edges}, index=True)
        finally:
            sluice.spark._spread, sluice.spark._Stager.run_task = spread, run_task
        self.assertGreater(len(list(Path(folder).glob("twice-*"))), 2)  # the commit's tasks too
        self.graph.gc()
        self.assertEqual((receipt.inserted, self.graph.count("K"), len(self.graph.log())), (50000, 50000, 3))
        self.assertEqual(self.graph.verify()["problems"], [])

    def test_a_graph_on_s3_is_written_beside_gc_and_read(self):
        graph = self.create(f"s3://{shared_server().make_bucket()}/g")
        for each in (graph, self.graph):
            path = each.path

            def collecting(batches, path=path):
                yield from batches
                with sluice.Graph.open(path) as own:
                    own.gc()

            self.save(self.people(0, 1000, tasks=4).mapInArrow(collecting, "id long, n long"), "P", graph=each)
            self.assertEqual(self.frame("P", each, partitions=2).selectExpr("sum(id)").first()[0], 499500)

    def test_optimize_and_index_on_s3_survive_a_killed_task(self):
        def spread_and_kill(spark, function, tasks):
            def dying(task):
                result = function(task)
                if TaskContext.get().attemptNumber() == 0 and task == tasks[0]:
                    marker.touch()
                    os.kill(os.getpid(), signal.SIGKILL)
                return result

            return spread(spark, dying if len(tasks) > 1 else function, tasks)

        graph = self.create(f"s3://{shared_server().make_bucket()}/g")
        for keys in range(50), range(50, 100):
            graph.load({"P": [{"id": key} for key in keys], "K": [{"from": key, "to": 0} for key in keys]})
        before, marker, spread = graph.to_arrow("K"), Path(self.path("killed")), sluice.spark._spread
        self.addCleanup(setattr, sluice.spark, "_spread", spread)
        sluice.spark._spread = spread_and_kill
        (example,) = examples_in("docs/guides/clusters.md", "Optimizing with Spark")
        exec(example, {"path": graph.path})
        again = sluice.spark.index(graph, "K", spark=self.spark)
        size = again["tables"]["K"]["after"]
        self.assertEqual((marker.exists(), again["commit"], size["fragments"], size["indexed"]), (True, None, 1, 1))
        self.assertEqual((graph.to_arrow("K"), graph.verify()["problems"]), (before, []))

    def test_through_a_host(self):
        self.configure_api("g")
        self.serve()
        hosted = self.enterContext(sluice.connect(self.url("g"), token="g-write"))

        def dying(batches):
            yield from batches
            if TaskContext.get().attemptNumber() == 0:
                os.kill(os.getpid(), signal.SIGKILL)

        for frame in (self.people(0, 100).mapInArrow(dying, "id long, n long"), self.people(0, 100, tasks=3)):
            self.save(frame, "P", graph=hosted, token="g-write", operation="once")
        people = self.frame("P", hosted, token="g-read", partitions=2, where="id >= 10")
        edges = self.spark.range(99).selectExpr("id as `from`", "id + 1 as to")
        done = sluice.spark.load(hosted, {":P": self.people(100, 110), "K": edges}, index=True)
        self.assertEqual((done.inserted, self.stored()), (109, {key: key % 7 for key in range(110)}))
        self.assertEqual((people.rdd.getNumPartitions(), people.count()), (2, 90))
        self.graph.load({"Wide": [{"id": 1, **{NAMES[kind]: value for kind, (_, value) in VALUES.items()}}]})
        self.assertEqual(self.frame("Wide", hosted, token="g-read").collect(), self.frame("Wide").collect())
        with self.assertRaisesRegex(Exception, "PERMISSION") as caught:
            self.save(self.people(0, 1), "P", graph=hosted, token="g-read")
        self.assertNotIn("g-read", str(caught.exception) + people._jdf.queryExecution().toString())

    def test_the_manual(self):
        graph = self.enterContext(sluice.Graph.create(self.path("social"), ROOT / "examples/social/schema.json"))
        page = "docs/guides/clusters.md"
        blocks = examples_in(page, "Spark") + examples_in(page, "Spark's data source")
        exec("\n".join(blocks), {"spark": self.spark, "path": graph.path})
        self.assertEqual([graph.count("Person"), graph.count("KNOWS")], [1000, 999])


if __name__ == "__main__":
    main()
