#!/usr/bin/env python3
"""Points keep their kind on every route into and out of a graph, and the first one gives its schema points."""

import datetime
import itertools
import json
import re

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice

TEXT = "SRID=4326;POINT(12.5 55.7)"
TAG = {"$point": TEXT}
RESPELLED = {"$point": "SRID=4326;POINT (12.50 557e-1)"}
POINT = "point({longitude: 12.5, latitude: 55.7})"
READ = "MATCH (p:P) WHERE p.at IS NOT NULL RETURN p.at ORDER BY p.id"


class Points(ProgramTest):
    def create(self, graph="G"):
        """It has `_extra` already, so that a point changes nothing else in its schema."""
        self.done("init", graph, "--open")
        self.done("query", graph, "CREATE CONSTRAINT FOR (p:P) REQUIRE p.id IS UNIQUE")
        self.done("query", graph, "CREATE (:P {id: 0, wait: duration('P1D')})")

    def values(self, graph="G", text=READ, *words):
        return [row[0] for row in self.done("query", graph, text, "--format", "typed", *words).lines[1:-1]]

    def has_points(self, graph="G"):
        return json.loads(self.done("schema", "show", graph).out).get("points", False)

    def test_each_writer_stores_points(self):
        row = {"id": 1, "at": TAG}
        self.write("change.jsonl", json.dumps({"op": "insert", "node": ":P", "set": row, "points": True}))
        self.write("plain.jsonl", json.dumps({"op": "insert", "node": "P", "set": row}))
        self.write("p.jsonl", json.dumps(row))
        self.write("p.csv", 'id,at:point{crs:WGS-84}\n1,"{x:12.5, y:55.7}"\n2,\n')
        writers = (
            ("query", "CREATE (:P {id: 1, at: $p})", "--param", f"p:point={TEXT}"),
            ("query", "CREATE (:P {id: $id, at: $at})", "--params", json.dumps({"id": 1, "at:point": TAG})),
            ("query", "CREATE (:P {id: $id, at: $at})", "--params", json.dumps(row)),
            ("mutate", "change.jsonl"),
            ("mutate", "plain.jsonl"),
            ("load", ":P=p.jsonl", "--points"),
            ("load", ":P=p.jsonl"),
            ("import", ":P=p.jsonl"),
            ("load", ":P=p.csv", "--mode", "upsert"),
            ("load", "P=p.csv"),
            ("import", ":P=p.csv"),
            ("load", "P=p.jsonl"),
            ("load", "P=p.jsonl", "--evolve"),
            ("import", "P=p.jsonl"),
            ("import", "P=p.csv"),
            ("import", "P=p.csv", "--mode", "upsert"),
            ("import", "P=p.csv", "--mode", "upsert", "--evolve"),
            ("import", "P=p.csv", "--mode", "sync", "--evolve"),
        )
        for number, (command, *words) in enumerate(writers):
            with self.subTest(command, words=words):
                self.create(graph := f"g{number}")
                self.done(command, graph, *words)
                self.assertEqual((self.values(graph), self.has_points(graph)), ([TAG], True))
                self.clean(graph)

    def test_a_load_by_type_keeps_a_tag_as_a_map_until_the_graph_has_points(self):
        self.write("p.jsonl", json.dumps({"id": 1, "at": TAG}))
        words = "P=p.jsonl", "--tables", "--allow", "point-as-map"
        self.create()
        self.assertIn("$point", self.done("load", "G", *words).err)
        self.assertEqual((self.values(), self.has_points()), ([{"$map": TAG}], False))
        self.create("points")
        self.done("schema", "open", "points", "--points")
        self.assertNotIn("$point", self.done("load", "points", *words).err)
        self.assertEqual(self.values("points"), [TAG])

    def test_a_tag_in_a_parameter_is_a_point_unless_the_graph_is_closed_or_has_such_maps(self):
        read = "RETURN valueType($p) AS t", "--params", json.dumps({"p": TAG})
        self.create()
        self.assertEqual(self.values("G", *read), ["POINT NOT NULL"])
        self.store_map()
        self.assertIn("P.at holds a map", self.refused(4, "query", "G", *read).err)
        self.write("change.jsonl", json.dumps({"op": "insert", "node": "P", "set": {"id": 2, "at": TAG}}))
        self.assertIn("P.at holds a map", self.refused(4, "mutate", "G", "change.jsonl").err)
        self.init({"nodes": {"P": {"key": "id", "properties": {"id": "int64"}}}}, "closed")
        self.assertEqual(self.values("closed", *read), ["MAP NOT NULL"])
        self.assertIn("schema open GRAPH --points", self.done("query", "closed", *read).err)

    def test_a_returned_map_has_the_checksum_of_earlier_releases(self):
        """A retry compares its rows with the end of the commit id. The value is that of release 0.4.0."""
        self.create()
        write = "query", "G", "CREATE (:P) RETURN $p", "--param", "p=" + json.dumps({"$map": TAG})
        for form in "table", "typed":
            result = self.done(*write, "--format", form)
            self.assertRegex(result.out + result.err, "-[0-9a-f]{4}856df93e")

    def test_the_shell_keeps_the_points_of_an_expression(self):
        self.create()
        script = (f":param p => {POINT}\n:param {{m: {{`$point`: '{TEXT}'}}}}\n:param both => [{{at: $p}}, $m]\n"
                  "RETURN [$p.x, $both[0].at.x, $m, $both[1]] AS v;\nSELECT $p AS v;\n")
        with open(self.path(self.write("script", script))) as file:
            result = self.done("shell", "G", "--json", stdin=file)
        self.assertEqual((result.lines, result.err), ([{"v": [12.5, 12.5, TAG, TAG]}, {"v": TEXT}], ""))

    def test_a_filter_and_sql_take_a_point_parameter(self):
        self.create()
        self.done("query", "G", f"CREATE (:P {{id: 1, at: {POINT}}})")
        scan = "scan", "G", ":P", "--where", "at = $p"
        for words in scan, ("sql", "G", 'SELECT id FROM ":P" WHERE "at" = $p'):
            found = self.done(*words, "--param", f"p:point={POINT}", "--json").lines
            self.assertEqual([each["id"] for each in found], [1])
            self.assertIn("parameter $p", self.refused(2, *words, "--param", "p:point=[1]").err)

    def test_undo_and_revert_warn_of_a_map_that_returns_as_a_point(self):
        self.create()
        self.store_map()
        self.done("query", "G", "MATCH (p:P {id: 1}) DELETE p")
        self.done("query", "G", f"CREATE (:P {{id: 2, at: {POINT}}})")
        self.assertNotIn("$point", self.done("undo", "G", "head", "--dry-run").err)
        self.assertNotIn("$point", self.done("revert", "G", "--to", "head~1", "--dry-run").err)
        for command, *words in ("undo", "head~1"), ("revert", "--to", "head~3"):
            self.assertEqual(self.done(command, "G", *words, "--no-strict").err.count("become points"), 1)
        self.assertEqual(self.values(), [TAG])

    def test_python_loads_a_tag_in_a_list_as_a_point(self):
        with sluice.Graph.create(self.path("G")) as graph:
            graph.load({":P": [{"id": 1, "at": [TAG], "day": datetime.date(2020, 1, 1)}]})
            self.assertEqual([row[0] for row in graph.query(READ)], [[sluice.Point.parse(TEXT)]])

    def test_spooled_and_spilled_writes_keep_points(self):
        self.create()
        text = "UNWIND range(1, 300) AS i WITH i, point({x: i, y: -i}) AS p ORDER BY p CREATE (:P {id: i, at: p})"
        self.done("query", "G", text, env={"SLUICE_TEST_SPOOL": "1", "SLUICE_TEST_BULK": "1"})
        self.assertEqual(self.values(), [{"$point": f"SRID=7203;POINT({i} {-i})"} for i in range(1, 301)])

    def test_a_point_column_takes_lists_and_refuses_other_text(self):
        self.write("p.csv", f'id,at:point[]\n1,"{{x:1}}"\n0,"{TEXT};{{latitude:55.7,longitude:12.5}}"\n2,\n')
        for mode in "upsert", "overwrite":
            self.create(mode)
            self.assertIn("p.csv:2", self.refused(4, "load", mode, ":P=p.csv", "--mode", mode).err)
            self.assertFalse(self.has_points(mode))
            self.load(":P=p.csv", "--mode", mode, "--on-error", "skip", graph=mode)
            rows = self.values(mode, "MATCH (p:P) RETURN [p.id, p.at] ORDER BY p.id")
            self.assertEqual(rows, [[0, [TAG, TAG]], [2, None]])

    def test_an_import_into_a_type_keeps_the_text(self):
        text = "{latitude:55.7, longitude:12.5}"
        self.write("p.csv", f'id:ID,at:point\n1,"{text}"\n')
        self.assertIn("P.at keeps its points as text", self.done("import", "G", "P=p.csv", "--open").err)
        self.assertEqual(self.values(), [text])
        self.done("query", "G", "MATCH (p:P) SET p.place = point(p.at)")
        self.assertEqual(self.values("G", "MATCH (p:P) RETURN p.place"), [TAG])

    def test_an_import_into_a_type_splits_a_list_between_its_points(self):
        self.write("p.csv", 'id:ID,at:point[]\n1,"{x:1,y:2};{x:3,y:4}"\n2,"{x:5,y:6}"\n')
        self.done("import", "G", "P=p.csv")
        self.assertEqual(self.values(), [["{x:1,y:2}", "{x:3,y:4}"], ["{x:5,y:6}"]])

    def test_a_map_that_resembles_the_tag_stays_a_map(self):
        self.create()
        for content in "here", {"x": 1, "y": 2}, [1, 2], "POINT(1 2)":
            given = {"$point": content}
            self.assertEqual(self.values("G", "RETURN $p", "--params", json.dumps({"p": given})), [given])
        self.load("P=" + self.write("p.jsonl", json.dumps({"id": 1, "_extra": {"at": TAG}})))
        self.assertEqual((self.values(), self.has_points()), ([{"$map": TAG}], False))
        self.assertIn("P.at holds a map", self.refused(4, "query", "G", f"CREATE (:Q {{at: {POINT}}})").err)
        same = ":P=" + self.write("same.jsonl", json.dumps({"id": 1, "at": TAG}))
        self.assertIn("P.at holds a map", self.refused(4, "load", "G", same, "--mode", "upsert").err)
        self.assertFalse(self.has_points())
        schema = {**json.loads(self.done("schema", "show", "G").out), "points": True}
        self.done("schema", "apply", "G", self.write("points.json", schema))
        self.assertEqual((self.values(), self.has_points()), ([TAG], True))

    def store_map(self, *words):
        self.load("P=" + self.write("map.jsonl", json.dumps({"id": 1, "_extra": {"at": TAG}})), *words)

    def test_readers_of_a_label_show_such_a_map_as_a_map(self):
        self.create()
        self.done("query", "G", "CREATE (:P {id: 2, at: duration('P1D')})")
        self.store_map()
        self.assertEqual([row["at"] for row in self.done("scan", "G", ":P", "--json").lines], [None, "P1D", TAG])
        self.assertEqual(self.done("scan", "G", ":P", "--where", f"at = '{TEXT}'", "--json").lines, [])
        self.assertIn("$point", self.done("diff", "G", "head~1", "head", "--values").out)

    def test_a_merge_turns_no_map_into_a_point(self):
        self.create()
        self.done("branch", "create", "G", "side")
        self.store_map("--branch", "side")
        self.done("query", "G", f"MATCH (p:P) SET p.at = {POINT}")
        for words in ("side",), ("main", "--into", "side"):
            self.assertIn("P.at holds a map", self.refused(4, "merge", "G", *words).err)
        self.done("query", "G", "MATCH (p:P {id: 1}) SET p.at = 'here'", "--branch", "side")
        self.done("merge", "G", "side")
        self.assertEqual(self.values(), [TAG, "here"])

    def test_readers_without_tags_show_the_text(self):
        self.create()
        self.done("checkpoint", "create", "G", "before")
        self.done("query", "G", f"MATCH (p:P) SET p.at = {POINT}")
        for words in (
            ("query", "G", READ, "--json"),
            ("query", "G", READ, "--format", "csv"),
            ("scan", "G", ":P", "--json"),
            ("scan", "G", ":P", "--where", f"at = '{TEXT}'", "--json"),
            ("sql", "G", 'SELECT "at" FROM ":P"', "--json"),
            ("diff", "G", "before", "main", "--values", "--json"),
            ("changes", "G", "--json"),
        ):
            with self.subTest(words):
                self.assertIn(TEXT, self.done(*words).out)
        self.load(":P=" + self.write("p.csv", self.done("scan", "G", ":P", "--format", "csv").out), "--mode", "upsert")
        self.assertEqual(self.values(), [TAG])

    def test_exports_import_with_their_points(self):
        self.create()
        self.done("query", "G", f"MATCH (p:P) SET p.at = {POINT} CREATE (p)-[:R {{via: [p.at]}}]->(p)")
        self.done("init", "from-csv", "--open")
        for kind in "csv", "jsonl", "arrow", "parquet", "graphml":
            with self.subTest(kind):
                self.done("export", "G", target := "out.graphml" if kind == "graphml" else kind, "--format", kind)
                self.done("import", graph := f"from-{kind}", target)
                self.assertEqual(self.values(graph, "MATCH (p)-[r]->() RETURN [p.at, r.via]"), [[TAG, [TAG]]])
                self.assertTrue(self.has_points(graph))

    def test_points_outlast_a_merge_an_undo_and_an_older_schema_file(self):
        self.create()
        self.write("older.json", self.done("schema", "show", "G").out)
        self.done("branch", "create", "G", "side")
        self.done("query", "G", f"MATCH (p:P) SET p.at = {POINT}", "--branch", "side")
        self.done("query", "G", "MATCH (p:P) SET p.wait = duration('P2D')")
        merged = self.done("merge", "G", "side", "--json").document["commit"]["id"]
        self.assertEqual(self.values(), [TAG])
        self.done("query", "G", f"CREATE (:P {{id: 1, at: [{POINT}]}})")
        self.done("undo", "G", merged)
        self.done("schema", "apply", "G", "older.json")
        self.assertEqual(self.values(), [[TAG]])

    def test_a_constraint_sees_through_the_spelling(self):
        self.create()
        self.done("query", "G", "CREATE CONSTRAINT FOR (p:P) REQUIRE p.at IS UNIQUE")
        self.done("query", "G", f"CREATE (:P {{id: 1, at: {POINT}}})")
        self.write("p.jsonl", json.dumps({"id": 2, "at": {"$point": "SRID=4326;POINT (372.50 557e-1)"}}))
        self.assertEqual(self.run_program("load", "G", ":P=p.jsonl", "--json").error["code"], "CONSTRAINT_UNIQUE")

    def mutate(self, *records):
        self.done("mutate", "G", self.write("records.jsonl", "\n".join(map(json.dumps, records))))

    def store_two_spellings(self, graph, *writer):
        rows = [{"id": 1, "at": TAG}, {"id": 2, "at": RESPELLED}]
        self.write("p.jsonl", "\n".join(map(json.dumps, rows)))
        self.write("change.jsonl", "\n".join(json.dumps({"op": "insert", "node": ":P", "set": row}) for row in rows))
        self.done("query", graph, "CREATE CONSTRAINT one_at FOR (p:P) REQUIRE p.at IS UNIQUE")
        return self.run_program(writer[0], graph, *writer[1:], "--json")

    def store_two_maps(self):
        maps = [{"id": 1, "_extra": {"at": TAG}}, {"id": 2, "_extra": {"at": RESPELLED}}]
        self.load("P=" + self.write("maps.jsonl", "\n".join(map(json.dumps, maps))))
        self.done("query", "G", "CREATE CONSTRAINT one_at FOR (p:P) REQUIRE p.at IS UNIQUE")

    def test_a_constraint_compares_maps_by_their_text(self):
        """As in release 0.4.0, whose graphs can have both."""
        self.create()
        self.store_two_maps()
        self.clean("G")
        for number, spelled in enumerate((TAG, RESPELLED), 1):
            self.assertEqual(self.done("get", "G", ":P", json.dumps({"at": spelled}), "--json").document["id"], number)
        for writer in ("load", ":P=p.jsonl"), ("mutate", "change.jsonl"):
            with self.subTest(writer):
                self.create(graph := writer[0])
                self.done("schema", "open", graph, "--points")
                self.assertEqual(self.store_two_spellings(graph, *writer).error["code"], "CONSTRAINT_UNIQUE")

    def test_a_json_column_has_no_equal_spellings(self):
        self.create()
        self.done("schema", "open", "G", "--points")
        self.write("first.jsonl", json.dumps({"id": 9, "at": {"a": 1}}))
        self.done("load", "G", ":P=first.jsonl")
        self.assertEqual(self.store_two_spellings("G", "load", "P=p.jsonl", "--tables", "--no-strict").code, 0)
        self.assertEqual(self.done("get", "G", ":P", json.dumps({"at": RESPELLED}), "--json").document["id"], 2)
        self.mutate({"op": "assert", "node": ":P", "key": {"id": 2}, "equals": {"at": RESPELLED}})
        self.clean("G")

    def test_two_unique_maps_cannot_become_one_point(self):
        self.create()
        self.store_two_maps()
        refusal = self.run_program("schema", "open", "G", "--points", "--json")
        self.assertEqual((refusal.error["code"], self.has_points()), ("CONSTRAINT_UNIQUE", False))
        self.done("query", "G", "MATCH (p:P {id: 1}) DELETE p")
        self.done("schema", "open", "G", "--points")
        self.assertEqual(self.values("G", f"MATCH (p:P {{at: {POINT}}}) RETURN p.id"), [2])
        self.clean("G")

    def test_restoring_two_unique_maps_as_one_point_is_refused(self):
        self.create()
        self.store_two_maps()
        self.done("checkpoint", "create", "G", "both")
        self.done("query", "G", "MATCH (p:P {id: 1}) DELETE p")
        self.done("checkpoint", "create", "G", "one")
        self.done("schema", "open", "G", "--points")
        self.done("query", "G", "CREATE (:P {id: 3})")
        for command in ("revert", "G", "--to", "both"), ("undo", "G", "one"):
            self.assertNotEqual(self.run_program(*command).code, 0)
        self.assertIn("the same point", self.run_program("revert", "G", "--to", "both", "--no-strict").err)
        self.done("revert", "G", "--to", "one", "--allow", "map-as-point")
        self.assertEqual(self.values(), [TAG])
        self.clean()

    def test_the_request_with_the_first_points_sees_through_their_spelling(self):
        for graph in "G", "loaded":
            self.create(graph)
            self.done("query", graph, "CREATE CONSTRAINT FOR (p:Q) REQUIRE p.at IS UNIQUE")
        self.mutate({"op": "insert", "node": ":Q", "set": {"at": TAG, "n": 0}, "points": True},
                    {"op": "update", "node": ":Q", "key": {"at": TAG}, "set": {"at": RESPELLED}, "points": True},
                    {"op": "update", "node": ":Q", "key": {"at": RESPELLED}, "set": {"n": 2}, "points": True})
        self.write("q.jsonl", json.dumps({"at": RESPELLED, "n": 1}) + "\n" + json.dumps({"at": TAG, "n": 2}))
        self.done("load", "loaded", ":Q=q.jsonl", "--points", "--mode", "upsert")
        for graph in "G", "loaded":
            self.assertEqual(self.values(graph, "MATCH (q:Q) RETURN q.n"), [2])

    def test_a_condition_compares_maps_by_their_text_and_points_by_their_coordinates(self):
        self.create()
        self.write("assert.jsonl", json.dumps({"op": "assert", "node": ":P", "key": 1, "equals": {"at": RESPELLED}}))
        self.store_map()
        self.assertEqual(self.run_program("mutate", "G", "assert.jsonl", "--json").error["code"], "WRITE_CONFLICT")
        self.done("schema", "open", "G", "--points")
        self.done("mutate", "G", "assert.jsonl")

    def test_an_open_handle_finds_a_map_that_has_become_a_point(self):
        self.create()
        self.load("P=" + self.write("map.jsonl", json.dumps({"id": 1, "_extra": {"at": RESPELLED}})))
        self.done("query", "G", "CREATE CONSTRAINT FOR (p:P) REQUIRE p.at IS UNIQUE")
        with sluice.Graph.open(self.path("G")) as graph:
            graph.optimize()
            find = "MATCH (p:P {at: $at}) RETURN p.id"
            self.assertEqual(list(graph.query(find, {"at": datetime.timedelta(1)})), [])
            self.done("schema", "open", "G", "--points")
            self.assertEqual([row[0] for row in graph.query(find, {"at": sluice.Point.parse(TEXT)})], [1])

    def test_python_passes_points_in_parameters_rows_and_frames(self):
        point = sluice.Point.wgs84(12.5, 55.7)
        with sluice.Graph.create(self.path("G")) as graph:
            graph.load({":P": {"id": [1], "at": [point]}})
            graph.load({":P": [{"id": 2, "at": point}]})
            graph.mutate([{"op": "insert", "node": ":P", "set": {"id": 3, "at": point}}])
            graph.query("CREATE (:P {id: 4, at: $p})", {"p": point})
            self.assertEqual([row[0] for row in graph.query(READ)], [point] * 4)
            self.assertEqual(graph.query(READ).to_pandas()["p.at"].tolist(), [point] * 4)
            self.assertEqual(graph.query(READ).to_arrow()["p.at"].to_pylist(), [TEXT] * 4)
        points = [sluice.Point(sign * 10.0**power, -0.0, 1) for power in range(-9, 24) for sign in (1, -1.25)]
        given = json.dumps({"all": [{"$point": str(each)} for each in points]})
        self.assertEqual(self.values("G", "RETURN {all: $all}", "--params", given), [json.loads(given)])
        for arguments in (1, 91, None, 4326), (1, 2, 3, 7203), (1, float("inf")):
            self.assertRaises(ValueError, sluice.Point, *arguments)

    def test_python_stores_points_under_the_name_of_a_type(self):
        self.create()
        with sluice.Graph.open(self.path("G")) as graph:
            graph.query("MATCH (p:P) SET p.text = 'here'")
            for x, (mode, as_frame) in enumerate(itertools.product(("upsert", "sync", "overwrite"), (False, True))):
                point = sluice.Point(x, 1)
                row = {"id": 0, "at": point, "text": point, "via": [point]}
                graph.load({"P": {name: [value] for name, value in row.items()} if as_frame else [row]}, mode=mode,
                           allow="values-removed")
                found = [tuple(each) for each in graph.query("MATCH (p:P) RETURN p.at, p.text, p.via")]
                self.assertEqual(found, [(point, point, [point])], (mode, as_frame))
            self.assertEqual(graph.to_pandas(":P")["at"].map(sluice.Point.parse).tolist(), [point])

    def test_a_distributed_load_stores_points_under_the_name_of_a_type(self):
        self.create()
        point = sluice.Point.parse(TEXT)
        parts = [{"P": [{"id": 1, "at": point}]}, {"P": {"id": [2], "at": [point]}}]
        with sluice.Graph.open(self.path("G")) as graph, sluice.DistributedLoad(graph, 2) as load:
            load.commit([sluice.stage(graph.path, load.ticket, number, part) for number, part in enumerate(parts)])
        self.assertEqual(self.values(), [TAG, TAG])

    def test_python_refuses_a_point_that_would_become_a_map(self):
        def check_refusal(hint, write, *arguments, **options):
            with self.assertRaises(sluice.SluiceError) as caught:
                write(*arguments, **options)
            self.assertIn(hint, caught.exception.hint)

        point = sluice.Point.parse(TEXT)
        row = {"id": 1, "at": point}
        declared = {"open": True, "nodes": {"D": {"key": "id", "properties": {"id": "int64", "at": "json?"}}}}
        with sluice.Graph.create(self.path("G"), declared) as graph:
            graph.query("CREATE (:P {id: 0})")
            graph.load({"P": [{"id": 0, "at": {"a": 1}}]})
            for rows in [row], {"id": [1], "at": [point]}:
                check_refusal("Graph.create", sluice.import_graph, self.path("new"), {"P": rows}, open=True)
                check_refusal("':Q'", graph.load, {"Q": rows}, evolve=True)
                check_refusal("a new one", graph.load, {":D": rows})
                check_refusal("':P'", graph.load, {"type:P": rows})
                graph.load({":P": rows})
                graph.load({"P": rows})
            check_refusal("Graph.create", sluice.infer_schema, {"P": [row]})
            for rows in [{"at": {"a": point}}], {"at": [[[point]]]}:
                check_refusal("of its own", graph.load, {":P": rows})
            check_refusal("':P'", graph.mutate, [{"op": "insert", "node": "type:P", "set": row}])
            graph.mutate([{"op": "insert", "node": name, "set": row} for name in (":P", "P")])
        self.assertEqual(self.values(), [{"a": 1}, *[TAG] * 6])

    def test_a_json_property_keeps_a_tag_as_a_map_with_a_warning(self):
        for number, (command, name, *flags) in enumerate(
            (("import", "P", "--open"), ("import", "P"), ("load", "P"), ("load", ":P"))
        ):
            self.write("p.jsonl", json.dumps({"id": number, "at": TAG}))
            said = self.done(command, "G", f"{name}=p.jsonl", *flags, "--allow", "point-as-map").err
            self.assertEqual(said.count("stored as a map"), 1, number)
        self.assertEqual(self.values(), [{"$map": TAG}] * 4)

    def test_the_advice_of_an_import_leads_to_points(self):
        self.write("p.csv", f"id:ID,at:point\n1,{TEXT}\n")
        note = self.done("import", "G", "P=p.csv", "--open").err
        self.done("query", "G", "MATCH (n) " + re.search("`(SET .*?)`", note)[1])
        self.assertEqual(self.values("G", "MATCH (n) RETURN n.at_point"), [TAG])
        hint = self.run_program("import", "GRAPH", ":P=p.csv", "--open").err
        for graph, advice in ("NEW", note), ("GRAPH", hint):
            for command in re.findall("`sluice (.*?)`", advice):
                self.done(*command.replace("FILE", "p.csv").replace("LABEL", "P").split())
            self.assertEqual(self.values(graph), [TAG])
        convert = "query", "G", "MATCH (n) SET n.at = point(n.at)"
        self.assertIn("set a new property", self.refused(4, *convert).err)
        self.assertIn("point.distance()?", self.run_program("query", "G", "RETURN distance(1, 2)").err)

    def test_a_load_warns_of_values_that_only_resemble_points(self):
        def upsert(name, text):
            return self.done("load", "G", ":P=" + self.write(name, text), "--mode", "upsert", "--no-strict").err

        self.create()
        self.done("query", "G", f"MATCH (p:P) SET p.at = {POINT}")
        scan = self.done("scan", "G", ":P", "--format", "csv").out
        self.assertNotIn("warning", upsert("p.csv", scan))
        for name, text in (
            ("p.csv", scan.replace("12.5", "13")),
            ("p.csv", f"id,at\n1,{TEXT}\n"),
            ("p.jsonl", json.dumps({"id": 2, "at": TEXT})),
        ):
            self.assertIn("name the column at:point", upsert(name, text))
            self.assertNotIn("warning", upsert(name, re.sub(r"\bat\b", "at:point", text)))
        self.assertEqual(self.values(), [{"$point": TEXT.replace("12.5", "13")}, TAG, TAG])
        for value in {"$point": "SRID=4326;POINT(1 91)"}, [TAG, {"$point": ""}]:
            self.assertIn("p.jsonl:1: an invalid point", upsert("p.jsonl", json.dumps({"id": 3, "at": value})))


if __name__ == "__main__":
    main()
