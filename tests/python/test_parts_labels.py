"""Loads in parts that write by label do what one ordinary load of the same inputs does, also beside parts by type."""

import datetime
import decimal
import gzip
import json
import os
import random
import re
import resource
import threading
import uuid
from pathlib import Path
from unittest import mock

from support.program import ProgramTest, main, seed_of_run
from support.s3 import S3Test, without_aws

import support.package  # noqa: F401
import sluice

DECLARED = {
    "nodes": {
        "P": {"key": "id", "properties": {"id": "int64", "age": "int32", "mail": "string?"}, "unique": [["mail"]]},
        "Q": {"key": "id", "properties": {"id": "int64"}},
    },
    "edges": {"K": {"from": "P", "to": "P", "key": [], "properties": {"w": "int64?"}}, "SAW": {"from": "P", "to": "P"}},
}


def outcome(load, *arguments, **options):
    rejects, emptied = [], []
    try:
        receipt = load(*arguments, rejects=rejects, emptied=emptied, **{"strict": False, **options})
    except sluice.SluiceError as error:
        return error.code
    skipped = sorted((each.code, re.sub(r"^part \d+: ", "", each.input), each.line) for each in rejects)
    return receipt.inserted, receipt.updated, receipt.deleted, skipped, emptied


def elements(graph, branch=None):
    nodes = graph.query("MATCH (n) RETURN labels(n), properties(n)", branch=branch)
    edges = graph.query("MATCH (a)-[r]->(b) RETURN a.id, type(r), properties(r), b.id", branch=branch)
    return sorted(json.dumps(list(row), sort_keys=True, default=repr) for rows in (nodes, edges) for row in rows)


class Labels:
    """Subclasses provide `location`, `stored_inputs` and ROUNDS."""

    def create(self, schema=None):
        self.graph = sluice.Graph.create(self.location, schema)
        self.addCleanup(self.graph.close)
        if schema is None:
            self.graph.query("CREATE CONSTRAINT FOR (p:Person) REQUIRE p.id IS UNIQUE")

    def stage(self, load, parts, **flags):
        """Each part with a cache of its own, as on another machine."""
        results = []
        for number, data in enumerate(parts):
            with mock.patch.dict(os.environ, SLUICE_CACHE_DIR=self.path(uuid.uuid4().hex)):
                results.append(sluice.stage(self.graph.path, load.ticket, number, data, **flags))
        return results

    def commit(self, parts, branch=None, reading=None, **options):
        shared = {name: options[name] for name in ("mode", "on_error", "max_errors") if name in options}
        with sluice.DistributedLoad(self.graph, len(parts), branch=branch) as load:
            return load.commit(self.stage(load, parts, **shared, **reading or {}), **options)

    def equals_one_load(self, parts, reading=None, **options):
        """Both branches are equal before, and must be afterwards."""
        whole = [pair for part in parts for pair in part.items()]
        wanted = outcome(self.graph.load, whole, **options, **reading or {})
        self.assertEqual(outcome(self.commit, parts, "parts", reading, **options), wanted, (parts, options))
        self.assertEqual(elements(self.graph, "parts"), elements(self.graph), (parts, options))
        return wanted

    def fails(self, code, text, function, *arguments, **options):
        with self.assertRaises(sluice.SluiceError) as caught:
            function(*arguments, **options)
        self.assertEqual(caught.exception.code, code, caught.exception)
        self.assertRegex(str(caught.exception), text)

    def test_parts_equal_one_load(self):
        r = random.Random(seed_of_run())

        def rows(name, mode):
            if name == ":KNOWS":
                made = [{"from": r.randrange(7), "to": r.randrange(6), "w": r.randrange(9)} for _ in range(2)]
            else:
                made = [{"id": r.randrange(14), r.choice(("age", "city")): r.choice((1, "x", None))} for _ in range(2)]
            return [{k: v for k, v in row.items() if mode != "delete" or k in ("id", "from", "to")} for row in made]

        self.create()
        self.graph.create_branch("parts")
        self.equals_one_load([{":Person": [{"id": i}]} for i in range(3)] + [{":KNOWS": [{"from": 0, "to": 2}]}])
        for mode in ("upsert", "insert", "sync", "delete", "overwrite") * self.ROUNDS:
            names = [r.choice((":Person", ":Person", ":Person:Staff", ":KNOWS")) for _ in range(3)]
            options = {"detach": True} if mode in ("sync", "delete") else {}
            if mode != "sync" and r.random() < 0.7:
                options["on_error"] = "skip"
            self.equals_one_load([{name: rows(name, mode)} for name in names], mode=mode, **options)
        self.graph.gc()  # on an object store, it removes the inputs of the loads that failed
        self.assertEqual((self.stored_inputs(), self.graph.verify()["problems"]), ([], []))

    def test_parts_by_type_and_by_label_equal_one_load(self):
        self.create(DECLARED)
        self.graph.create_branch("parts")
        people = [{"id": i, "age": i, "mail": f"m{i}"} for i in range(4)]
        by_mail = {":K": [{"from.mail": "m0", "to.mail": "m3", "w": 1}]}
        bad = {"P": [{"id": "x", "age": 1}, {"id": 5, "age": 5}, {"id": 5, "age": 6}, {"id": 6}, {"id": 7, "age": 7}]}
        for counts, parts, options in (
            ((6, 0, 0), [by_mail, {"P": people[:2], "SAW": [{"from": 0, "to": 1}]}, {"P": people[2:]}], {}),
            ((0, 2, 0), [{"P": [{"id": 1, "age": 9}]}, {"P": [{"id": 2, "mail": None}]}, by_mail], {"mode": "upsert"}),
            ((3, 0, 0), [bad, {":Q": [{"id": 1}]}], {"on_error": "skip"}),
            ((0, 0, 3), [{"P": [{"id": 7}], "SAW": [{"from": 0, "to": 1}]}, {":Q": [{"id": 1}]}], {"mode": "delete"}),
            ((1, 3, 2), [{"P": [{"id": i, "age": 8} for i in (0, 1, 3)]}, {":Q": [{"id": 2}]}],
             {"mode": "sync", "keep": "mail"}),
        ):
            self.assertEqual(self.equals_one_load(parts, **options)[:3], counts, options)
        parts = [{"P": [{"id": "x", "age": 1}]}, {"P": [{"id": "y", "age": 1}]}, {":Q": [{"id": 2}]}]
        self.fails("CONSTRAINT_TYPE", r'part 1: dicts of P:1: .*"y"', self.commit, parts, on_error="skip", max_errors=1)
        self.fails("KEY_CONFLICT", "part 2", self.commit, parts, on_error="skip", max_errors=2)
        self.graph.gc()
        self.assertEqual(self.graph.verify()["problems"], [])

    def test_a_staged_part_keeps_absent_values_apart_from_nulls(self):
        """Beside `:Q` the rows are bound. Beside `Q`, which only might need that, the loader takes them as they are."""
        r = random.Random(seed_of_run())
        values = {"n": "int64", "s": "string?", "j": "json?", "d": {"type": "int64?", "default": 7}}
        self.create({
            "nodes": {"V": {"key": ["id", "b"], "properties": {"id": "int64", "b": "string", **values}},
                      "Q": {"key": "id", "properties": {"id": "int64", "_extra": "json?"}}},
            "edges": {"E": {"from": "V", "to": "V", "key": [], "properties": values}},
        })
        self.graph.create_branch("parts")

        def draw(mode):
            row = {"n": r.randrange(99), "s": r.choice(("", "x", None)), "j": r.choice(([1], "1", None))}
            row["d"] = r.choice((1, None))
            return {k: v for k, v in row.items() if r.random() < 0.5 or (k == "n" and mode != "upsert")}

        for name in "Q", ":Q":
            for options in {"mode": "overwrite"}, {"mode": "upsert"}, {"mode": "sync", "keep": "s"}:
                nodes = [{"id": i, "b": "x", **draw(options["mode"])} for i in range(12)]
                edges = [{"from": [i, "x"], "to": [0, "x"], **draw(options["mode"])} for i in range(12)]
                parts = [{"V": nodes[:6], "E": edges}, {name: [{"id": 1}]}, {"V": nodes[6:]}]
                self.assertGreater(sum(self.equals_one_load(parts, **options)[:2]), 6)

    def test_tries_that_are_not_committed_change_nothing_and_are_removed(self):
        self.create()
        with sluice.DistributedLoad(self.graph, 2) as load:
            self.stage(load, [{":Person": [{"id": 8}]}, {":Person": [{"id": 9}]}])
            results = self.stage(load, [{":Person": [{"id": 1}]}, {":KNOWS": [{"from": 1, "to": 2}]}])
            self.fails("CONSTRAINT_ENDPOINT", "part 1: dicts of :KNOWS:1", load.commit, results)
            self.graph.query("CREATE (:Person {id: 2}), (:City)")  # which changes the schema
            self.graph.gc()
            self.assertEqual(load.commit(reversed(results), map=self.fail).inserted, 2)
            self.assertEqual(len(self.stored_inputs()), 2)
        self.fails("FENCED", "has ended", self.stage, load, [{":Person": [{"id": 8}]}])
        self.graph.gc()
        self.assertEqual((self.stored_inputs(), len(elements(self.graph))), ([], 4))

    def test_worker_processes_of_the_driver_load_the_rows(self):
        self.create()
        self.graph.create_branch("parts")
        parts = [{":Person": [{"id": 1}]}, {":Person": [{"id": 2}], ":KNOWS": [{"from": 1, "to": to} for to in (9, 2)]}]
        with mock.patch("sluice._command.run", wraps=sluice._command.run) as command:
            self.assertEqual(self.equals_one_load(parts, on_error="skip", workers=2)[0], 3)
            with mock.patch("sluice._local.POOL_BYTES", 9), sluice.DistributedLoad(self.graph, 1) as load:
                results = self.stage(load, [{":Person": [{"id": 3}]}])
                self.assertEqual(load.commit(results).inserted, 1)
                self.fails("USAGE", "already committed", load.commit, results)
        self.assertEqual([call.args[0].name for call in command.call_args_list], ["load"] + 2 * ["load_commit"])
        self.assertEqual((self.stored_inputs(), self.graph.verify()["problems"]), ([], []))


class Local(Labels, ProgramTest):
    ROUNDS = 4

    def setUp(self):
        super().setUp()
        self.location = self.path("g")

    def stored_inputs(self):
        return list(Path(self.location).glob("attempts/*/*.input"))

    def file(self, name, content):
        path = Path(self.path(name))
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
        return str(path)

    def test_each_input_is_read_in_its_own_format(self):
        import pyarrow.parquet

        self.create()
        self.graph.create_branch("parts")
        for name, key in (("day=1/a.parquet", 5), ("b.parquet", 6)):
            pyarrow.parquet.write_table(pyarrow.table({"id": [key]}), self.file(name, b""))
        self.file("tree/city=Rome/a.csv", b"id\n7\n")
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(self.folder)
        sources = (
            self.file("a.csv.gz", gzip.compress(b"id;name\n1;a,b\n2;c\n")),
            self.file("b.tsv", "id\tname\n3\té\n".encode("utf-16")),
            pyarrow.table({"id": [4], "born": [datetime.date(2000, 1, 2)]}),
            "day=1/a.parquet", "b.parquet", "tree",
        )
        self.assertEqual(self.equals_one_load([{":Person": each} for each in sources])[0], 7)
        flags = {"delimiter": "|", "null": "-", "skip_lines": 1, "comment": "#", "encoding": "windows-1252"}
        parts = [{":Person": self.file("c.txt", b"title\nid|name\n#note\n8|-\n9|\xe9\n")}]
        self.assertEqual(self.equals_one_load(parts, flags)[0], 2)

    def test_a_header_row_names_only_the_files_of_its_part(self):
        self.create()
        texts = (b'id,"a,b"\n1,10\n', b"2,20\n", b'"a,b",id\n30,3\n', b"40,4\n")
        files = [self.file(f"{i}.csv", text) for i, text in enumerate(texts)]
        self.commit([{":Person": files[:2]}, {":Person": files[2:]}], reading={"header": "first"})
        rows = self.graph.query("MATCH (p) RETURN p.id, p.`a,b` ORDER BY p.id")
        self.assertEqual([tuple(row) for row in rows], [(i, 10 * i) for i in range(1, 5)])

    def test_a_pipe(self):
        self.create()
        os.mkfifo(self.path("pipe.csv"))
        writer = threading.Thread(target=self.file, args=("pipe.csv", b"id\n1\n2\n"))
        writer.start()
        self.assertEqual(self.commit([{":Person": self.path("pipe.csv")}]).inserted, 2)
        writer.join()

    def test_a_type_that_statements_made_takes_what_its_label_takes(self):
        self.create()
        self.graph.query("CREATE (:Person {id: 1, age: 1})")
        self.graph.create_branch("parts")
        parts = [{"Person": [{"id": 1, "age": "old"}]}, {"Person": [{"id": 2}]}]
        self.assertEqual(self.equals_one_load(parts, mode="upsert")[:2], (1, 1))

    def test_a_staged_part_keeps_every_type_of_value(self):
        values = {
            "int64": -2**63, "uint64": 2**63 - 1, "float32": 0.1, "float64": "NaN", "bool": True,
            "string": 'a\n"\\é', "bytes": b"\0\xff", "date": datetime.date(1, 2, 3), "json": {"a": [1, "x", None]},
            "timestamp": datetime.datetime(2026, 1, 2, 3, 4, 5, 6, datetime.UTC), "list<string>": ["", "x"],
            "decimal(20,4)": decimal.Decimal("1234567.5"), "vector<2>": [0.1, -2.5],
        }
        properties = {f"p{i}": kind + "?" for i, kind in enumerate(values)}
        self.create({
            "nodes": {"V": {"key": ["a", "b"], "properties": {"a": "int64", "b": "string", **properties}},
                      "Note": {"properties": {"n": "int64"}}, "Q": DECLARED["nodes"]["Q"]},
            "edges": {"E": {"from": "V", "to": "V"}},
        })
        self.graph.load({"Note": [{"n": 1}, {"n": 2}]})
        self.graph.create_branch("parts")
        rows = [{"a": 1, "b": "x", **dict(zip(properties, values.values()))}, {"a": 2, "b": "", "p8": "text"}]
        parts = [{"V": rows, "E": [{"from": [1, "x"], "to": [2, ""]}]}, {":Q": [{"id": 1}]}]
        self.assertEqual(self.equals_one_load(parts, {"compress": True})[0], 4)
        self.assertEqual(*(str(self.graph.to_arrow("V", branch=each).to_pylist()) for each in ("main", "parts")))
        empty = [{"E": self.file("e.csv", b"from.a,from.b,to.a,to.b\n")}, parts[1]]
        self.assertEqual(self.equals_one_load(empty, mode="overwrite", max_deleted="100%")[:3], (1, 0, 2))
        row_id = self.graph.to_arrow("Note", columns=["_row_id"])["_row_id"][0].as_py()
        self.assertEqual(self.commit([{"Note": [{"_row_id": row_id}]}, parts[1]], mode="delete").deleted, 2)

    def test_a_sync_may_have_empty_parts_unless_all_are(self):
        import pyarrow

        self.create()
        empty = {":Person": pyarrow.table({"id": pyarrow.array([], "int64")})}
        self.commit([{":Person": [{"id": 1}, {"id": 2}]}])
        self.assertEqual(self.commit([empty, {":Person": [{"id": 1}]}, empty], mode="sync").deleted, 1)
        self.fails("CONSTRAINT_CHECK", "part 0: .* has no rows", self.commit, [empty, empty], mode="sync")

    def test_there_may_be_more_parts_than_descriptors(self):
        self.create()
        limits = resource.getrlimit(resource.RLIMIT_NOFILE)
        self.addCleanup(resource.setrlimit, resource.RLIMIT_NOFILE, limits)
        resource.setrlimit(resource.RLIMIT_NOFILE, (len(os.listdir("/dev/fd")) + 60, limits[1]))
        self.assertEqual(self.commit([{":Person": [{"id": i}]} for i in range(70)]).inserted, 70)

    def test_a_part_refuses_what_no_commit_could_take(self):
        self.create(DECLARED)
        with sluice.DistributedLoad(self.graph, 1) as load:
            self.fails("USAGE", "no label", self.stage, load, [{":Nope": [{"id": 1}]}])
            self.fails("INPUT_SYNTAX", "a.csv:3", self.stage, load, [{":Q": self.file("a.csv", b"id\n1\n2,3\n")}])
            self.assertEqual(self.stored_inputs(), [])

    def test_the_commit_checks_the_parts(self):
        self.create(DECLARED)
        self.graph.create_branch("b")
        parts = [{":Q": [{"id": 1, "unknown": 1}]}, {":Q": [{"id": 2}]}]
        with sluice.DistributedLoad(self.graph, 2, branch="b") as load:
            strict = self.stage(load, parts)
            self.fails("USAGE", "another mode", load.commit, strict, mode="upsert")
            self.fails("USAGE", "not the result", load.commit, [strict[0].replace("checksum", "x"), strict[1]])
            for path in self.stored_inputs():
                path.write_bytes(path.read_bytes().replace(b"2", b"3"))
            self.fails("CORRUPT", "part 1: .* damaged", load.commit, strict)
            for path in self.stored_inputs():
                path.unlink()
            self.fails("NOT_FOUND", "part 0: .* not in the graph", load.commit, strict)
            strict, lenient = self.stage(load, parts), self.stage(load, parts, ignore_unknown=True)
            self.fails("USAGE", "part 1 differs", load.commit, [lenient[0], strict[1]])
            self.assertEqual(load.commit(lenient).inserted, 2)
        with sluice.DistributedLoad(self.graph, 1, branch="b") as load:
            results = self.stage(load, parts[1:])
            self.graph.delete_branch("b")
            self.graph.create_branch("b")
            self.fails("READ_SET_CHANGED", "created again", load.commit, results)

    def test_dask(self):
        import dask.bag
        import dask.dataframe
        import pandas
        import sluice.dask

        self.create()
        self.graph.query("CREATE (:Person {id: 0, age: 30})")
        people = dask.dataframe.from_pandas(pandas.DataFrame({"id": range(4), "age": range(4)}), npartitions=2)
        knows = dask.bag.from_sequence([{"from": i, "to": 0} for i in range(4)], npartitions=2)
        data = {":KNOWS": knows.filter(lambda edge: edge["from"] > 1), ":Person": people}
        receipt = sluice.dask.load(self.graph, data, mode="upsert", client="synchronous")
        self.assertEqual((receipt.inserted, receipt.updated), (5, 1))
        self.graph.query("CREATE (:Person {id: 9, tags: ['a']})")
        printed = dask.dataframe.from_pandas(pandas.DataFrame({"id": [5], "tags": ["['a' 'b'] ..."]}), npartitions=1)
        self.fails("CONSTRAINT_TYPE", "Dask may have converted", sluice.dask.load, self.graph, {":Person": printed},
                   client="synchronous")


class OnS3(Labels, S3Test):
    ROUNDS = 1

    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch.dict(os.environ, {**without_aws(os.environ), **self.environment}, clear=True))
        self.location = self.url("g")

    def stored_inputs(self):
        return [key for key in self.server.sizes(self.bucket, "g/tables/") if key.endswith(".input")]


if __name__ == "__main__":
    main()
