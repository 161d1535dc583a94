"""diff, relative places and undo through a host: on its socket and over HTTP, for a directory and for S3."""

import support.package  # noqa: F401
import sluice
from gateway import ApiTest
from support.program import main
from support.s3 import shared_server, without_aws

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "n": "int64?"}}}}


class HostedUndo(ApiTest):
    def open(self, schema, path="G"):
        self.init(schema, path)
        self.configure_api("G")
        self.write("c.json", self.read("c.json").replace('"path": "G"', f'"path": "{path}"'))
        self.serve()
        self.admin, self.writer, self.reader = (
            self.enterContext(sluice.connect(self.url(), token="G-" + role)) for role in ("admin", "write", "read")
        )

    def denied(self, graph, commit, **options):
        with self.assertRaises(sluice.SluiceError) as caught:
            graph.undo(commit, **options)
        self.assertEqual((caught.exception.code, caught.exception.committed), ("PERMISSION", False))

    def review_and_undo(self, graph):
        graph.load({"P": [{"id": 1, "n": 1}, {"id": 2, "n": 2}]}, mode="overwrite")
        bad = graph.query("MATCH (p:P) SET p.n = 0").receipt.commit
        graph.query("MATCH (p:P {id: 2}) SET p.n = 9")
        (change,) = graph.diff("head~1", "head", types=":P")
        self.assertEqual((change.before, change.after), ({"n": 0}, {"n": 9}))
        with self.assertRaises(sluice.MergeConflict) as caught:
            graph.undo("head~1")
        self.assertEqual([each.values for each in caught.exception.conflicts], [{"base": 0, "ours": 9, "theirs": 2}])
        first, again = (graph.undo("head~1", on_conflict="ours", operation=bad) for _ in range(2))
        self.assertEqual((first.updated, again.commit), (1, first.commit))
        self.assertEqual([graph.get("P", key)["n"] for key in (1, 2)], [1, 9])
        self.assertEqual(graph.get("P", 1, at="head~1")["n"], 0)

    def test_each_client(self):
        self.open(SCHEMA)
        self.review_and_undo(self.writer)
        self.review_and_undo(self.enterContext(sluice.connect("G", socket=self.socket_path)))
        line = self.ok("GET", "diff", to="head", values="true", type="P", **{"from": "head~1"}).lines[0]
        self.assertEqual((line["before"], line["after"]), ({"n": 0}, {"n": 1}))
        self.denied(self.reader, "head")
        for env in ({"SLUICE_SOCKET": self.socket_path}, {"SLUICE_TOKEN": "G-write"}):
            graph = "G" if "SLUICE_SOCKET" in env else self.url()
            self.assertIn("updated 1", self.finish(self.start("undo", graph, "head", env=env)).out)
            table = self.finish(self.start("diff", graph, "head~1", "head", "--values", "--type=P", env=env)).out
            self.assertRegex(table, r"updated +P +1 +n +(1 +0|0 +1)\n")
            refused = self.finish(self.start("undo", graph, "3", env=env))
            self.assertEqual((refused.code, refused.out[:25]), (3, "conflict divergent-update"), refused.err)

    def test_an_object_store(self):
        store = shared_server()
        self.environment = {**without_aws(self.environment), **store.environment}
        self.environment["SLUICE_CACHE_DIR"] = self.path("cache")
        self.open(SCHEMA, f"s3://{store.make_bucket()}/G")
        self.review_and_undo(self.writer)
        self.admin.undo(self.admin.load({"P": [{"id": 3, "x": 1}]}, mode="sync", evolve=True).commit)
        self.admin.gc(keep=1)
        self.assertEqual([self.admin.get("P", key) for key in (1, 3)], [{"id": 1, "n": 1}, None])
        self.admin.verify()

    def test_a_writer_stores_and_undoes_the_first_point(self):
        self.open({"open": True})
        point = sluice.Point(1, 2)
        commit = self.writer.query("CREATE (:P {at: $p})", {"p": point}).receipt.commit
        self.assertEqual([row[0] for row in self.reader.query("MATCH (p) RETURN p.at")], [point])
        self.assertEqual(self.writer.undo(commit).deleted, 1)

    def test_a_writer_restores_a_deleted_branch(self):
        self.open(SCHEMA)
        self.writer.create_branch("b")
        commit = self.writer.load({"P": [{"id": 1, "n": 1}]}, branch="b").commit
        self.writer.delete_branch("b")
        self.writer.create_branch("b", commit)
        self.assertEqual(self.writer.merge("b").receipt.inserted, 1)

    def test_a_writer_keeps_patterns_apart_and_undoes_a_widening(self):
        self.open({**SCHEMA, "open": True})
        self.writer.create_branch("b")
        self.writer.query("MERGE (:City {name: 'Paris'})")
        self.writer.query("MERGE (:City {name: 'Paris', state: 'Texas'})", branch="b")
        self.assertEqual(self.writer.merge("b").receipt.inserted, 1)
        self.writer.load({"P": [{"id": 1, "n": 1}]})
        night = self.admin.load({"P": [{"id": 1, "n": 1.5}]}, mode="upsert", evolve=True).commit
        with self.assertLogs("sluice.merge") as logged:
            self.writer.undo(night)
        self.assertIn("needs the role admin: P.n: int64 becomes float64", logged.output[0])
        self.assertEqual(repr(self.admin.get("P", 1)["n"]), "1.0")

    def test_a_writer_does_not_restore_a_type_that_a_merge_has_changed(self):
        self.open({"open": True, "nodes": {}})
        self.admin.query("CREATE (:P {n: '5'})")
        self.admin.create_branch("b")
        schema = self.admin.schema()
        schema["nodes"]["P"]["properties"]["n"] = "int64?"
        self.admin.apply_schema(schema, branch="b")
        self.denied(self.writer, self.admin.merge("b").receipt.commit)

    def test_a_writer_never_changes_the_schema(self):
        self.open(SCHEMA)
        before = self.admin.schema()
        evolved = self.admin.load({"P": [{"id": 1, "x": 1}]}, evolve=True).commit
        grown = self.admin.schema()
        with self.assertLogs("sluice.merge") as logged:
            self.assertEqual(self.writer.undo(evolved).deleted, 1)
        self.assertIn("needs the role admin: P.x", logged.output[0])
        self.assertEqual(self.admin.schema(), grown)
        for change in (
            lambda: self.admin.undo(evolved),
            lambda: self.admin.add_property("P", "y", "date"),
            lambda: self.admin.query("CREATE CONSTRAINT FOR (p:P) REQUIRE p.n IS UNIQUE").receipt,
        ):
            commit = change().commit
            self.denied(self.writer, commit)
            self.denied(self.writer, commit, dry_run=True)
        self.assertEqual(self.admin.schema(at="head~2"), before)


if __name__ == "__main__":
    main()
