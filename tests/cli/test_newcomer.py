#!/usr/bin/env python3
"""What somebody who knows neither the program nor the words of its documents does first: what was understood is said, what was not is
told in a way that leads on."""

import re

from support.program import ProgramTest, main

SCHEMA = {"nodes": {"Person": {"key": "id", "properties": {"id": "int64", "name": "string?", "age": "int32?"}}, "Note": {"properties": {"text": "string"}}},
          "edges": {"KNOWS": {"from": "Person", "to": "Person", "properties": {"since": "date?"}, "key": []},
                    "SAW": {"from": "Person", "to": "Person", "properties": {"w": "int64?"}}, "WROTE": {"from": "Person", "to": "Note", "properties": {}}}}


class Inferred(ProgramTest):
    def lines(self, *words):
        return [line for line in self.run_program(*words).err.splitlines() if not line.startswith("sluice: the filesystem")]

    def told(self, *inputs):
        """What `load --infer` says of each type."""
        return dict(line.split(": ", 1) for line in self.lines("load", "none", "--infer", *inputs))

    def test_every_type_is_told_as_nodes_or_edges_with_its_key_and_columns(self):
        self.write("p.csv", "id,name\n1,Ada\n2,Bob\n")
        self.write("k.csv", "from,to,since\n1,2,2026-01-31\n")
        self.write("links.csv", "person,friend\n1,2\n")
        said = self.told("P=p.csv", "K=k.csv", "L=links.csv")
        self.assertEqual(said["P"], "nodes, key id, 2 columns")
        self.assertEqual(said["K"], "edges from P to P, 1 column besides from and to")
        self.assertEqual(said["L"], "nodes without a key, 2 columns: none is called id, key, L_id or Lid (a file of edges has columns from and to)")
        self.assertIn("links.csv may hold edges", said.pop("sluice"))
        self.assertEqual(list(said), ["P", "K", "L"])
        self.assertEqual(self.lines("init", "G", "--infer", "P=p.csv", "K=k.csv")[0], "P: nodes, key id, 2 columns")
        self.assertEqual(self.told("P=p.csv") and self.lines("load", "G", "--infer", "P=p.csv"), ["P: nodes, as the graph has them"])
        self.assertEqual(self.done("load", "none", "--infer", "P=p.csv").document["nodes"]["P"]["key"], "id")

    def test_why_a_column_is_no_key_is_told(self):
        for text, why in (("album_id,t\n1,a\n2,b\n1,c\n", 'column album_id has "1" twice, on line 2 and line 4'), ("id,t\n1,a\n,b\n", "column id is empty in some row"),
                          ("id,t\n1.5,a\n", "column id is a float64; keys must be integers or strings"), ("id,t\n%s,a\n" % ("x" * 1100), "exceeds the key length limit"),
                          ("id,key\n1,a\n1,a\n", 'column id has "1" twice, on line 2 and line 3'), ("_row_id,t\n1,a\n", "_row_id names them")):
            self.write("a.csv", text)
            said = self.told("Album=a.csv")["Album"]
            self.assertTrue(said.startswith("nodes without a key"), said)
            self.assertIn(why, said)
        self.write("a.csv", "_row_id,t\n%s,a\n" % ("x" * 1100))
        self.assertIn("a name exceeds the key length limit", self.refused(10, "load", "none", "--infer", "Album=a.csv").err)
        self.write("a.csv", "id\n1\n2\n")
        self.write("b.csv", "id\n3\n2\n")
        self.assertIn('column id has "2" twice, on line 3 of a.csv and line 3 of b.csv', self.told("A=a.csv", "A=b.csv")["A"])

    def test_ends_in_nodes_without_a_key_lead_back_to_what_was_said(self):
        self.write("a.csv", "id\n1\n2\n1\n")
        self.write("p.csv", "id\n7\n")
        self.write("k.csv", "from,to\n7,2\n")
        for inputs in (("Album=a.csv", "K=k.csv"), ("Person=p.csv", "Album=a.csv", "K=k.csv")):
            said = self.lines("init", "G", "--infer", *inputs)
            self.assertTrue(any('column id has "1" twice' in line for line in said), said)
            self.assertRegex(said[-1], "^hint: Album has no key")


class Asked(ProgramTest):
    def setUp(self):
        super().setUp()
        self.init(SCHEMA)
        self.write("p.csv", "id,name,age\n1,Ada,36\n2,Bob,\n3,,17\n4,Ada,1\n")
        self.write("n.csv", "text\nhello\n")
        self.write("k.csv", "from,to\n1,2\n")
        self.load("Person=p.csv", "Note=n.csv", "KNOWS=k.csv", "SAW=k.csv")

    def hint(self, code, *words):
        hints = re.findall(r"^hint: (.*)$", self.refused(code, *words).err, re.M)
        self.assertEqual(len(hints), 1, words)
        return hints[0]

    def test_nodes_without_a_key_are_asked_for_by_row_id(self):
        for code, words in ((2, ("get", "G", "Note", "hello")), (8, ("get", "G", "Note", "999")), (8, ("neighbors", "G", "Note", "999")), (2, ("neighbors", "G", "Note", "x"))):
            self.assertEqual(self.hint(code, *words), "Note has no key: its nodes are identified by _row_id, which `sluice scan G Note` shows")
        row = self.rows("Note")[0]["_row_id"]
        self.done("get", "G", "Note", str(row))
        self.write("w.csv", "from,to\n1,999\n")
        self.assertIn("`sluice scan G Note` shows", self.hint(4, "load", "G", "WROTE=w.csv"))
        self.write("w.csv", "from,to\n1,%d\n" % row)
        self.load("WROTE=w.csv")

    def test_types_of_edges_are_listed_to_who_names_nodes(self):
        self.assertEqual(self.hint(2, "neighbors", "G", "Person", "1", "--edge", "Note"), "edge types: KNOWS, SAW, WROTE")

    def test_headings_without_ends_are_told_to_have_them_however_many_columns_there_are(self):
        for name, text in (("e.csv", "a,b\n1,3\n"), ("e.csv", "a,b,w\n1,3,5\n"), ("e.csv", "x,a,b\n0,1,3\n"), ("e.jsonl", '{"a": 1, "b": 3}\n')):
            self.write(name, text)
            self.assertIn("columns from and to", self.hint(4, "load", "G", "SAW=" + name))
        for text in ("from,b\n1,3\n", "from,to,x\n1,3,0\n"):
            self.write("e.csv", text)
            self.assertIn("--ignore-unknown", self.hint(4, "load", "G", "SAW=e.csv"))

    def where(self, text):
        return [row["id"] for row in self.rows("Person", "G", "--where", text)]

    def test_filters(self):
        for text, found in (("age = null", [2]), ("age = NULL", [2]), ("age != null", [1, 3, 4]), ("name != Ada", [2]), ("name != 'Ada' and age = null", [2]), ("age > 18", [1]),
                            ("age >= 17 AND id <= 3", [1, 3]), ("age<>36", [3, 4]), ("name == Ada and age < 2", [4]), ('"name" = \'Ada\'', [1, 4]), ("name = 'null'", [])):
            self.assertEqual(self.where(text), found, text)

    def test_what_no_filter_has_is_told_with_what_there_is(self):
        for text, said in (("name is null", "without a value: name = null; with one: name != null"), ("name IS NOT NULL", "name != null"), ("name like 'A%'", "filters only compare"),
                           ("id in 1, 2", "id in (1, 2)"), ("id = $id", "--param"),
                           ("(age > 18", "for example"), ("not age > 18", "no NOT"), ('name = "Ada"', "single quotes"), ("nam = Ada", "did you mean name"),
                           ("_row_id = 7", "`get` finds a row by it"), ("age > 18 and", "for example"), ("age >", "for example")):
            self.assertIn(said, self.hint(2, "scan", "G", "Person", "--where", text), text)
        for text in ("age > 18 and", "age >", ""):
            self.assertIn(" at the end", self.refused(2, "scan", "G", "Person", "--where", text).err)
        self.assertEqual(self.where("name = 'Ada or Bob'"), [])

    def mutation(self, code, text):
        self.write("m.jsonl", text + "\n")
        return self.hint(code, "mutate", "G", "m.jsonl")

    def test_mutations_that_name_things_wrongly_are_told_how(self):
        self.assertIn("remove this line", self.mutation(8, '{"op": "delete", "node": "Person", "key": 77}'))
        self.assertIn("remove this line", self.mutation(8, '{"op": "delete", "edge": "KNOWS", "from": 2, "to": 1}'))
        self.assertIn('"upsert"', self.mutation(8, '{"op": "update", "node": "Person", "key": 77, "set": {"age": 1}}'))
        self.assertIn('properties belong in "set", as in "set": {"age": ...}', self.mutation(4, '{"op": "upsert", "node": "Person", "key": 1, "age": 1}'))
        self.assertIn('did you mean "detach"?', self.mutation(4, '{"op": "delete", "node": "Person", "key": 1, "detatch": true}'))
        self.assertIn('"key": 7', self.mutation(4, '{"op": "delete", "node": "Person"}'))
        hint = self.mutation(4, '{"op": "delete", "edge": "SAW", "from": 1, "to": 2}')
        self.assertIn("`sluice scan G SAW --columns _row_id,from,to` shows them", hint)
        row = self.rows("SAW", "G", "--columns", "_row_id,from,to")[0]["_row_id"]
        self.write("m.jsonl", '{"op": "delete", "edge": "SAW", "_row_id": %d}\n' % row)
        self.done("mutate", "G", "m.jsonl")
        for words in (("mutate", "G", "nowhere.jsonl"), ("load", "G", "Person=nowhere.csv")):
            self.assertIn("check the path", self.hint(2, *words))

    def test_what_other_stores_call_it_leads_to_what_it_is_called_here(self):
        for word, said in (("cypher", "`query`"), ("insert", "`mutate`"),  ("ls", "`describe`"), ("dump", "`export`"), ("vacuum", "`optimize`"),
                           ("checkout", "--branch"), ("fsck", "`verify`"), ("cout", "did you mean count?"), ("zzz", "`sluice help`")):
            self.assertIn(said, self.hint(2, word, "G"))
        hint = self.hint(8, "schema", "show", "nowhere")
        self.assertRegex(hint, "sluice import nowhere .*sluice init nowhere --open.*sluice init nowhere --schema")

    def test_who_meets_a_conflict_can_look_at_both_sides(self):
        self.done("branch", "create", "G", "b")
        for branch, age in (("main", 40), ("b", 41)):
            self.write("m.jsonl", '{"op": "update", "node": "Person", "key": 1, "set": {"age": %d}}\n' % age)
            self.done("mutate", "G", "m.jsonl", "--branch", branch)
        self.assertIn("get with --branch shows", self.hint(3, "merge", "G", "b"))
        ages = [self.done("get", "G", "Person", "1", "--branch", branch, "--json").lines[0]["age"] for branch in ("main", "b")]
        self.assertEqual(ages, [40, 41])

    def test_an_inferred_schema_replaces_no_input_and_nothing_of_the_graph(self):
        self.write("c.csv", "id\n1\n")
        for path, said in (("c.csv", "also an input"), ("G/../c.csv", "also an input"), ("G/s.json", "inside the graph")):
            self.assertIn(said, self.refused(2, "load", "G", "--infer", "C=c.csv", "--schema-out", path).err)
        self.assertEqual(self.read("c.csv"), "id\n1\n")

    def test_a_bare_value_does_not_swallow_another_comparison(self):
        for where in ("name != x && age > 99", "name = z, id = 1", "name = a || b", "name === x", "name => x", "age > 1 & age < 9"):
            self.assertIn("joined by AND", self.hint(2, "scan", "G", "Person", "--where", where))
        for where in ("name = 'z, id = 1'", "name = AT&T, Inc!"):
            self.assertEqual(self.rows("Person", "G", "--where", where), [])
        self.done("init", "H", "--schema", self.write("h.json", {"nodes": {"B": {"properties": {"b": "bytes"}}}}))
        self.done("scan", "H", "B", "--where", "b = YQ==")

    def test_a_conflict_names_its_key_and_the_commits_of_both_sides(self):
        self.done("branch", "create", "G", "b")
        commits = []
        for branch, since in (("main", "2020-01-01"), ("b", "2021-01-01")):
            self.write("m.jsonl", {"op": "insert", "edge": "KNOWS", "from": 1, "to": 1, "set": {"since": since}})
            commits.append(self.done("mutate", "G", "m.jsonl", "--branch", branch, "--json").document["commit"]["id"])
        self.assertIn("\n  ours:   commit %s of main\n  theirs: commit %s of b\n" % tuple(commits), self.refused(3, "merge", "G", "b").out)
        self.assertEqual(self.refused(3, "merge", "G", "b", "--json").lines[0]["conflicts"][0]["key"], [1, 1])

    def test_bools_of_excel_are_bools(self):
        self.write("x.csv", "id,ok\n1,TRUE\n2,FALSE\n")
        self.done("init", "X", "--infer", "X=x.csv")
        self.load("X=x.csv", graph="X")
        self.assertEqual([row["ok"] for row in self.rows("X", "X")], [True, False])

    def test_the_check_of_a_configuration_warns_of_missing_folders(self):
        self.write("c.json", {"socket": "/nowhere/s", "graphs": [{"path": "G"}, {"path": "/nowhere/H"}]})
        self.assertEqual(self.done("serve", "--config", "c.json", "--check").err.splitlines(),
                         ["sluice: warning: the graph /nowhere/H does not exist", "sluice: warning: the directory of the socket /nowhere/s does not exist"])

    def test_slips_and_guesses_are_led_on(self):
        self.done("branch", "create", "G", "draft")
        for code, line, said in ((2, "diff G main drat", 'did you mean the branch "draft"?'), (2, "branch craete G x", "did you mean branch create?"),
                                 (2, "schema aply G x", "did you mean schema apply?"), (2, "checkpoint zzz G", "usage: sluice checkpoint create|"),
                                 (2, "count G Person --where age=1", "sluice scan G TYPE --where"), (8, "get G Person 999", "`sluice scan G Person --limit 10`"),
                                 (2, "load G Person=p.csv --columns id", "--ignore-unknown")):
            self.assertIn(said, self.hint(code, *line.split()))

    def test_a_dry_run_of_schema_apply_is_its_plan(self):
        self.write("more.json", {**SCHEMA, "nodes": {**SCHEMA["nodes"], "Tag": {"properties": {"text": "string"}}}})
        before = self.done("log", "G").out
        self.assertEqual(self.done("schema", "apply", "G", "more.json", "--dry-run").out, self.done("schema", "plan", "G", "more.json").out)
        self.assertEqual(self.done("log", "G").out, before)

    def test_show_draws_the_history_around_a_commit_or_of_a_branch(self):
        self.done("branch", "create", "G", "draft")
        self.assertEqual(self.done("show", "G", "draft").out, self.done("show", "G", "head").out)
        commits = []
        for key in range(100, 134):
            self.write("m.jsonl", {"op": "insert", "node": "Person", "key": key})
            commits.append(self.done("mutate", "G", "m.jsonl", "--json", "--branch", ("main", "draft")[key % 2]).document["commit"]["id"])
        self.done("checkpoint", "create", "G", "there", "--branch", "draft")
        for name in ("draft", "there"):
            self.assertIn("◆  " + commits[-1], self.done("show", "G", name).out)
        self.assertIn('"draft"', self.hint(2, "show", "G", "drat"))
        self.done("merge", "G", "draft")
        drawn = self.done("show", "G", commits[10]).out.split("\n\n")[1].splitlines()[1:]
        self.assertEqual([line.split()[2] for line in drawn], commits[13:3:-1])
        self.assertTrue(drawn[3].startswith("◆ │"), drawn)
        self.assertIn("|%s█| 17\n" % ("▁" * 29), self.done("show", "G", "main").out)


if __name__ == "__main__":
    main()
