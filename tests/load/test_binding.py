"""The binder of a load by label gives one result, however its work is divided and whichever process dies."""

import json
import os
import shutil
import signal

from support.program import ProgramTest, main

TINY_TASKS = {"SLUICE_TEST_CHUNK": "16", "SLUICE_TEST_BULK": "1", "SLUICE_CHECK_READS": "1"}
DIVISIONS = ({}, TINY_TASKS)


class Binding(ProgramTest):
    def setUp(self):
        super().setUp()
        self.done("init", "G", "--open")
        self.ask("CREATE CONSTRAINT FOR (a:A) REQUIRE a.k IS UNIQUE")
        self.ask("CREATE (:A {k: 1, v: 1})-[:R {e: 1}]->(:A {k: 2, v: 2})")

    def ask(self, statement, graph="G"):
        return self.done("query", graph, statement, "--format", "csv").out.split()[1:]

    def nodes(self, graph="G"):
        return self.ask("MATCH (a) RETURN a.k, a.v, size(labels(a)) ORDER BY a.k", graph)

    def edges(self, graph="G"):
        return self.ask("MATCH (a)-[r]->(b) RETURN a.k, b.k, r.e, r.f ORDER BY a.k, b.k, r.e, r.f", graph)

    def copies(self):
        """A fresh copy of the graph for each division of the work."""
        for number, division in enumerate(DIVISIONS):
            shutil.copytree(self.path("G"), self.path(f"G{number}"))
            yield f"G{number}", division

    def test_a_worker_or_the_leader_may_die_after_any_task(self):
        self.ask("MATCH (a:A {k: 1}), (b:A {k: 2}) CREATE (a)-[:R {e: 2, f: 'flag'}]->(b)")
        self.write("a.csv", "k,v\n1,10\n3,x\n2,2\n")
        self.write("r.csv", "from,to,e\n3,1,5\n1,2,2\n1,2,9\n")
        words = [":A=a.csv", ":R=r.csv", "--mode", "sync", "--keep", "f", "--workers", "2", "--allow", "value-unfit"]
        trace = {"SLUICE_FAILPOINT_TRACE": self.path(self.write("trace", ""))}
        self.done("load", "G", *words, "--dry-run", env={**TINY_TASKS, **trace})
        tasks = self.read("trace").count("load.after_task_result")
        self.assertGreater(tasks, 20)
        points = [f"load.after_task_result=kill@{number}" for number in range(1, tasks, 2)]
        for point in (*points, "load.after_binding=kill", "load.after_edits=kill"):
            with self.subTest(point):
                shutil.rmtree(self.path("C"), ignore_errors=True)
                shutil.copytree(self.path("G"), self.path("C"))
                self.write("trace", "")
                self.done("load", "C", *words, env={**TINY_TASKS, **trace, "SLUICE_FAILPOINT": point})
                self.assertIn(" kill", self.read("trace"))
                self.assertEqual(self.nodes("C"), ["1,10,1", "2,2,1", "3,x,1"])
                self.assertEqual(self.edges("C"), ["1,2,2,flag", "1,2,9,", "3,1,5,"])

    def test_an_endpoint_has_the_same_readings_with_and_without_an_index(self):
        self.ask("CREATE (:A {k: '3'}), (:A {k: true}), (:A {k: 'true story'}), (:A {k: 4.5}), (:A {k: '007'})")
        self.ask("CREATE (:A {k: 5}), (:A {k: '5'}), (:A {k: date('2020-01-02')}), (:A {k: '9abc-1'})")
        found = ["2", "2.0", "3", "true", "true story", "4.50", "007", "2020-01-02", "9abc-1", "new"]
        self.write("a.csv", "k\nnew\n")
        self.write("r.csv", "from,to,e\n" + "".join(f"1,{to},{e}\n" for e, to in enumerate([*found, "5", "6", "02"])))
        outcomes = []
        for graph, division in self.copies():
            self.done("load", graph, ":A=a.csv", ":S=r.csv", "--on-error", "skip", "--rejects", "bad", env=division)
            rejects = [(row["line"], row["message"]) for row in map(json.loads, self.read("bad").splitlines())]
            outcomes.append((self.ask("MATCH ()-[s:S]->(b) RETURN s.e, b.k ORDER BY s.e", graph), rejects))
        self.assertEqual(outcomes[0], outcomes[1])
        self.assertEqual([line for line, _ in outcomes[0][1]][:2], [12, 13])
        self.assertIn("matches several nodes", outcomes[0][1][0][1])

    def test_plain_numbers_are_read_like_any_other(self):
        texts = ["0", "-12", "0.1", "-0.5", "2.50", "999999999999999", "1234567.1234567", "1234567890123456", "0.3e1"]
        self.write("n.csv", "i,x\n" + "".join(f"{i},{text}\n" for i, text in enumerate(texts)))
        self.write("n.jsonl", "".join(f'{{"i": {i}, "x": {text}}}\n' for i, text in enumerate(texts)))
        self.done("load", "G", ":C=n.csv", ":J=n.jsonl", "--allow", "spelling-lost")
        for label, convert in ("C", float), ("J", json.loads):
            rows = self.done("query", "G", f"MATCH (n:{label}) RETURN n.x AS x ORDER BY n.i", "--format", "jsonl").lines
            self.assertEqual(repr([row["x"] for row in rows]), repr([convert(text) for text in texts]))

    def test_parallel_relationships_that_a_scan_writes_alike_keep_their_values(self):
        zones = "datetime('2020-01-01T01:00+01:00'), datetime('2020-01-01T00:00Z'), 10, 10.0"
        self.ask(f"MATCH (a:A {{k: 1}}) UNWIND range(0, 3) AS f CREATE (a)-[:T {{e: [{zones}][f], f: f}}]->(a)")
        self.write("t.csv", self.done("scan", "G", "[:T]", "--columns", "from,to,e", "--format", "csv").out)
        for graph, division in self.copies():
            result = self.done("load", graph, "[:T]=t.csv", "--mode", "sync", "--keep", "f", "--json", env=division)
            self.assertIsNone(result.document["commit"])

    def test_rows_that_delete_the_same_relationships_do_not_multiply(self):
        self.write("r.csv", "from,to\n" + "1,2\n" * 3000)
        self.done("load", "G", ":R=r.csv")
        trace = {"SLUICE_FAILPOINT_TRACE": self.path(self.write("trace", ""))}
        result = self.done("load", "G", ":R=r.csv", "--mode", "delete", "--json", env=trace)
        self.assertEqual((result.document["deleted"], self.edges()), (3001, []))
        self.assertLess(self.read("trace").count("volume.write"), 100)  # 9 million bound rows would take more

    def test_a_skipped_row_stands_in_the_way_of_no_other(self):
        self.ask("CREATE (:A:X {k: 9})")
        self.write("a.jsonl", '{"k": 5, "v": {"a": 1}}\n{"k": 5, "v": 2}\n')
        self.write("r.jsonl", '{"from": 5, "to": 1}\n')
        self.write("x.jsonl", '{"k": 1, "v": {"a": 1}}\n')
        self.write("b.jsonl", '{"k": 1, "v": 7}\n')
        for graph, division in self.copies():
            self.done("load", graph, ":A=a.jsonl", ":R=r.jsonl", "--on-error", "skip", env=division)
            inputs = ":A:X=x.jsonl", ":A=b.jsonl"
            self.done("load", graph, *inputs, "--mode", "upsert", "--on-error", "skip", "--no-strict", env=division)
            self.assertEqual(self.nodes(graph), ["1,7,1", "2,2,1", "5,2,1", "9,,2"])
            self.assertEqual(self.edges(graph), ["1,2,1,", "5,1,,"])

    def test_an_input_may_have_no_row_or_only_bad_ones(self):
        self.write("a.csv", "k\n9\n")
        for rows in ("", "7,8\n"):
            self.write("r.csv", "from,to\n" + rows)
            self.done("load", "G", ":R=r.csv", ":A=a.csv", "--mode", "upsert", "--on-error", "skip",
                      "--allow", "file-empty", env=TINY_TASKS)
        self.assertEqual((len(self.nodes()), self.edges()), (3, ["1,2,1,"]))

    def test_a_relationship_is_skipped_if_another_commit_takes_its_unique_value(self):
        self.ask("CREATE CONSTRAINT FOR ()-[r:R]-() REQUIRE r.e IS UNIQUE")
        self.ask("MATCH (a:A {k: 1}) CREATE (a)-[:R {e: 2}]->(:Z)")
        words = ["load", "G", ":R=" + self.write("r.csv", "from,to,e\n2,1,5\n2,2,6\n"), "--on-error", "skip", "--json"]
        process = self.start(*words, env={"SLUICE_FAILPOINT": "load.after_edits=stop@1"})
        stopped = self.stopped_process(process)
        self.assertEqual(self.finish(self.start("query", "G", "MATCH (z:Z) CREATE (z)-[:R {e: 5}]->(z)")).code, 0)
        os.kill(stopped, signal.SIGCONT)
        self.assertEqual(self.finish(process).document["rejected"], 1)
        self.assertIn("2,2,6,", self.edges())

    def test_a_sync_matches_again_if_another_commit_changes_the_node_that_its_filter_names(self):
        self.ask("MATCH ()-[r]->() SET r.f = 'x'")
        ids = self.done("scan", "G", ":R", "--columns", "from,to", "--format", "csv").out.split()[1]
        rows = ":R=" + self.write("r.csv", f"from,to,e\n{ids},3\n")
        words = ["load", "G", rows, "--mode", "sync", "--keep", "f", "--where", "from = 7 or e > 2"]
        process = self.start(*words, env={"SLUICE_FAILPOINT": "load.after_edits=stop@1"})
        stopped = self.stopped_process(process)
        self.assertEqual(self.finish(self.start("query", "G", "MATCH (a:A {k: 1}) SET a.k = 7")).code, 0)
        os.kill(stopped, signal.SIGCONT)
        self.assertEqual(self.finish(process).code, 0)
        self.assertEqual(self.edges(), ["7,2,3,x"])

    def test_an_import_adds_no_type_for_a_label_that_the_graph_has(self):
        self.done("import", "G", "R=" + self.write("r.csv", "from,to,e\n2,1,5\n"))
        self.done("load", "G", "R=" + self.write("r.csv", "from,to,f\n2,2,6\n"), "--evolve")
        self.assertEqual(self.edges(), ["1,2,1,", "2,1,5,", "2,2,,6"])
        self.assertNotIn("R", self.done("schema", "show", "G").document["edges"])

    def test_evolve_replaces_relationships_whose_bare_name_gets_no_type(self):
        self.done("import", "H", "N=" + self.write("n.csv", "k,v\na,1\nb,2\n"), "--key", "N=k", "--open")
        self.done("load", "H", ":R=" + self.write("r.csv", "from,to,e\na,b,1\n"))
        for mode, row in ("sync", "b,a,2"), ("overwrite", "a,a,3"):
            self.done("load", "H", "R=" + self.write("r.csv", f"from,to,e\n{row}\n"), "--mode", mode, "--evolve")
            self.assertEqual(self.edges("H"), [row + ","])

    def test_a_number_for_a_declared_string_gets_a_hint_that_works(self):
        self.init({"open": True, "nodes": {"P": {"key": "k", "properties": {"k": "int64", "v": "string"}}}}, "H")
        refused = self.refused(4, "load", "H", ":P=" + self.write("p.jsonl", {"k": 1, "v": 12, "new": 1}))
        self.assertIn("in double quotes", refused.err)
        self.done("load", "H", ":P=" + self.write("p.jsonl", {"k": 1, "v": "12"}))
        self.assertEqual(self.nodes("H"), ["1,12,1"])

    def test_a_sync_under_a_bare_name_does_not_delete_from_other_tables(self):
        self.ask("CREATE (z:Z {k: 3, v: 3}) SET z:A CREATE (y:Z {k: 4, v: 4}) SET y:A")
        for rows in "k,v\n1,1\n2,5\n3,6\n", "k,v\n1,1\n2,5\n":
            for mode in "sync", "overwrite":
                refused = self.refused(2, "load", "G", "A=" + self.write("a.csv", rows), "--mode", mode)
                self.assertIn(":A=FILE", refused.err)
        self.done("load", "G", "A=a.csv", "--mode", "sync", "--tables")
        self.assertEqual(self.nodes(), ["1,1,1", "2,5,1", "3,3,2", "4,4,2"])
        self.write("a.csv", "k,v\n1,1\n2,5\n3,6\n")
        self.write("d.csv", "k\n3\n")
        for graph, division in self.copies():
            killed = {**division, "SLUICE_FAILPOINT": "load.after_binding=kill"}
            self.done("load", graph, ":A=a.csv", "--mode", "sync", env=killed)
            self.assertEqual(self.nodes(graph), ["1,1,1", "2,5,1", "3,6,2"])
            self.done("load", graph, "A=d.csv", "--mode", "delete", env=division)
            self.assertEqual(self.nodes(graph), ["1,1,1", "2,5,1"])

    def test_directories_tell_parallel_relationships_apart(self):
        self.ask("MATCH (a {k: 1})-[r]->(b) SET r.w = 1 CREATE (a)-[:R {e: 2, w: 0.5, f: 'x'}]->(b)")
        self.ask("MATCH (a {k: 1}), (b {k: 2}) CREATE (a)-[:R {e: 3, w: 1, f: 'y'}]->(b)")
        for e, w in (2, 0.5), (3, 1), (4, 1):
            for directory, cell in ("plain", w), ("scanned", float(w)):
                os.makedirs(self.path(f"{directory}/e={e}"))
                self.write(f"{directory}/e={e}/r.csv", f"from,to,w\n1,2,{cell}\n")
        for (graph, division), rows in zip(self.copies(), ("A_R_A=plain", ":R=scanned")):
            result = self.done("load", graph, rows, "--mode", "sync", "--keep", "f", env=division)
            self.assertNotRegex(result.err, "lacks|fill no property")
            self.assertEqual(self.edges(graph), ["1,2,2,x", "1,2,3,y", "1,2,4,"])

    def test_a_directory_gives_the_key_of_rows_that_have_a_new_property(self):
        self.init({"open": True, "nodes": {"P": {"key": "id", "properties": {"id": "int64"}}}}, "keyed")
        for key in 1, 2:
            os.makedirs(self.path(f"rows/id={key}"))
            self.write(f"rows/id={key}/p.csv", f"x\n{key}0\n")
        shutil.copytree(self.path("keyed"), self.path("by-label"))
        self.write("r.csv", "from,to\n1,2\n")
        for graph, name in ("keyed", "P"), ("by-label", ":P"):
            self.done("load", graph, f"{name}=rows", ":R=r.csv")
            self.assertEqual(self.ask("MATCH (a)-[:R]->(b) RETURN a.id, b.id", graph), ["1,2"])
            self.assertEqual(self.ask("MATCH (p:P) RETURN p.id, p.x ORDER BY p.id", graph), ["1,10", "2,20"])
        self.write("rows/id=2/p.csv", "y\n5\n")
        self.done("load", "keyed", "P=rows", "--mode", "upsert")
        self.assertEqual(self.ask("MATCH (p:P) RETURN p.id, p.x, p.y ORDER BY p.id", "keyed"), ["1,10,", "2,20,5"])

    def test_a_key_from_a_directory_is_read_in_the_given_format(self):
        self.init({"open": True, "nodes": {"P": {"key": "day", "properties": {"day": "date"}}}}, "keyed")
        os.makedirs(self.path("rows/day=2026-01-02"))
        self.write("rows/day=2026-01-02/p.csv", "x\n1\n")
        self.done("load", "keyed", ":P=rows", "--date-format", "%Y-%d-%m")
        self.assertEqual(self.ask("MATCH (p:P) RETURN p.day", "keyed"), ["2026-02-01"])

    def test_a_unique_value_does_not_override_the_key_of_a_directory(self):
        node = {"key": "id", "properties": {"id": "int64", "u": "string"}}
        self.init({"open": True, "nodes": {"P": node}}, "keyed")
        self.ask("CREATE CONSTRAINT FOR (p:P) REQUIRE p.u IS UNIQUE", "keyed")
        self.ask("CREATE (:P {id: 1, u: 'a'}), (:P {id: 2, u: 'b'})", "keyed")
        for directory, content in ("same/id=01", "a,8"), ("other/id=2", "a,9"), ("changed/id=2", "c,9"):
            os.makedirs(self.path(directory))
            self.write(f"{directory}/p.csv", f"u,x\n{content}\n")
        for name in "P", ":P":
            self.done("load", "keyed", f"{name}=same", "--mode", "upsert")
            self.assertIn("another key", self.refused(4, "load", "keyed", f"{name}=other", "--mode", "upsert").err)
        inputs = ":P=" + self.write("first.csv", "id,u\n3,c\n"), ":P=changed"
        self.assertIn("another key", self.refused(4, "load", "keyed", *inputs, "--mode", "upsert").err)
        self.done("load", "keyed", ":P=changed", "--mode", "upsert")
        self.assertEqual(self.ask("MATCH (p:P) RETURN p.id, p.u, p.x ORDER BY p.id", "keyed"), ["1,a,8", "2,c,9"])

    def test_a_conflict_shows_the_key_that_a_directory_gives(self):
        self.init({"nodes": {"P": {"key": "id", "properties": {"id": "int64", "x": "int64"}}}}, "keyed")
        os.makedirs(self.path("rows/id=1"))
        self.write("rows/id=1/p.csv", "x\n5\n6\n")
        self.assertIn('p.csv:3: column id: the key "1" ', self.refused(4, "load", "keyed", "P=rows").err)

    def test_a_directory_that_is_new_to_a_label_adds_its_property(self):
        for directory in "csv/day=1", "csv/day=2", "json/day=2026-01-03":
            os.makedirs(self.path(directory))
        self.write("csv/day=1/e.csv", "n\n1\n")
        self.write("csv/day=2/e.csv", "n\n2\n")
        self.write("json/day=2026-01-03/f.jsonl", '{"n": 3}\n')
        for graph, division in self.copies():
            for _ in "new", "stored":
                self.done("load", graph, ":E=csv", "F=json", env=division)
            days = self.ask("MATCH (e:E) RETURN e.n, e.day + 1 AS next ORDER BY e.n", graph)
            self.assertEqual(days, ["1,2", "1,2", "2,3", "2,3"])
            self.assertEqual(self.ask("MATCH (f:F) RETURN f.n, f.day.month", graph), ["3,1"] * 2)

    def test_directories_that_fill_nothing_are_refused(self):
        os.makedirs(self.path("rows/e=5/other=1"))
        self.write("rows/e=5/other=1/r.csv", "from,to\n2,1\n")
        warnings = self.refused(4, "load", "G", "type:A_R_A=rows").err
        self.assertIn('"other" fill no property', warnings)
        self.assertNotIn('"e"', warnings)
        for name in ":R", "R", "[:R]":
            self.done("load", "G", f"{name}=rows")
        self.assertEqual(self.ask("MATCH ()-[r {e: 5}]->() RETURN r.other"), ["1"] * 3)

        self.ask("CREATE CONSTRAINT FOR (b:B) REQUIRE b.k IS UNIQUE")
        self.ask("CREATE (:B {k: 3})")
        self.write("rows/e=5/other=1/r.csv", "from,to\n2,1\n3,1\n3,2\n")
        for graph, division in self.copies():
            for lacking in "a new type", "B_R_A":
                self.refused(4, "load", graph, ":R=rows", env=division)
                warnings = self.done("load", graph, ":R=rows", "--allow", "part-skipped", env=division).err
                self.assertEqual(warnings.count(f'"e" fill no property in rows of {lacking}'), 1, warnings)

    def test_a_warning_names_an_edited_cell_that_keeps_the_quotes_of_a_scan(self):
        self.ask("MATCH (a:A {k: 2}) SET a.v = 'old'")
        scan = self.done("scan", "G", ":A", "--columns", "k,v", "--format", "csv").out
        for rows, warnings in (scan, 0), (scan.replace("old", "new"), 1):
            result = self.done("load", "G", ":A=" + self.write("a.csv", rows), "--mode", "upsert", "--no-strict")
            self.assertEqual(result.err.count("is stored with its quotes"), warnings)


main()
