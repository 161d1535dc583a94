"""Every other command on graphs whose types statements have added, and the labels that import keeps."""

import json
import os
import shutil
from typing import Any

from support.program import ProgramTest, main

PEOPLE = """CREATE (a:Person {name: 'Ann', age: 30, `_note`: 'x'}),
                   (b:Person {name: 'Bo', age: 'old', rest: duration('P1D')}),
                   (c {name: 'none'}), (a)-[:KNOWS {from: 2020}]->(b), (a)-[:KNOWS]->(b), (b)-[:KNOWS]->(c)
            SET b:Admin"""


class Case(ProgramTest):
    def query(self, text: str, *words: str, graph: str = "G") -> list[list[Any]]:
        return list(self.done("query", graph, text, "--format", "typed", *words).lines[1:-1])

    def elements(self, graph: str = "G", *words: str) -> list[str]:
        nodes = self.query("MATCH (n) RETURN labels(n), properties(n)", *words, graph=graph)
        edges = self.query("MATCH (a)-[r]->(b) RETURN a.name, type(r), properties(r), b.name", *words, graph=graph)
        return sorted(json.dumps(row) for row in [[sorted(labels), rest] for labels, rest in nodes] + edges)


class Open(Case):
    def setUp(self) -> None:
        super().setUp()
        self.done("init", "G", "--open")
        self.query(PEOPLE)

    def test_reads_and_maintenance(self) -> None:
        before = self.elements()
        self.assertEqual(
            self.done("count", "G", "--json").document,
            {"Person": 2, "unlabeled": 1, "Person_KNOWS_Person": 2, "Person_KNOWS_unlabeled": 1},
        )
        joined = self.done(
            "sql", "G", 'SELECT b.name, b._labels FROM Person_KNOWS_Person JOIN Person b ON "to" = b._id', "--json"
        )
        self.assertEqual(
            [(row["name"], sorted(row["_labels"])) for row in joined.lines], [("Bo", ["Admin", "Person"])] * 2
        )
        ann = self.rows("Person", "G", "--where", "name = Ann")[0]
        self.assertEqual(self.done("get", "G", "Person", str(ann["_id"]), "--json").document | {"rest": None}, ann)
        self.assertEqual(len(self.done("neighbors", "G", "Person", str(ann["_id"]), "--depth", "2", "--json").lines), 2)
        for words in (["describe"], ["optimize"], ["index"], ["gc", "--keep", "1"], ["status"], ["backup", "B"]):
            self.done(words[0], "G", *words[1:])
        self.assertEqual((self.elements(), self.elements("B")), (before, before))
        self.clean()

    def test_exports_load_again(self) -> None:
        self.write("schema.json", self.done("schema", "show", "G").out)
        for form in ("csv", "jsonl", "arrow"):
            self.done("export", "G", form, "--format", form)
            self.done("init", form + "-copy", "--schema", "schema.json")
            files = [name for name in os.listdir(self.path(form)) if not name.startswith(".")]
            self.done("load", form + "-copy", *(f"{name.split('.')[0]}={form}/{name}" for name in files))
            self.assertEqual(self.elements(form + "-copy"), self.elements(), form)
        self.done("export", "G", "xml", "--format", "graphml")
        self.done("import", "X", *(f"xml/{name}" for name in os.listdir(self.path("xml")) if name.endswith(".graphml")))
        self.assertEqual(self.elements("X"), self.elements())
        self.query("CREATE (:New)", graph="X")

    def test_loads_and_mutations(self) -> None:
        for _ in range(2):
            self.load("Person=" + self.write("more.csv", "name,age\nCy,1\nDi,2\n"))
        self.load(
            "type:Person="
            + self.write("one.jsonl", '{"_id": 1, "name": "Ed", "_labels": ["Admin"], "_extra": {"x": 1}}\n')
        )
        self.load("Person_KNOWS_Person=" + self.write("edges.csv", "from,to\n1,1\n1,1\n"))
        self.done("mutate", "G", self.write("m", '{"op": "update", "node": "Admin", "key": 1, "set": {"age": 5}}\n'))
        self.assertEqual(self.query("MATCH (p:Admin)-->(p) RETURN labels(p), p.x, p.age"), [[["Admin"], 1, 5]] * 2)
        self.assertEqual(self.query("MATCH (p:Person) RETURN count(DISTINCT elementId(p))"), [[6]])
        before = self.content()
        for values, said in (
            ({"_labels": ["Other"]}, "does not have the label"),
            ({"_labels": [None]}, "not a list of labels"),
            ({"_extra": [1]}, "not a JSON object"),
        ):
            self.assertIn(said, self.refused(4, "load", "G", "type:Person=" + self.write("bad.jsonl", values)).err)
            record = {"op": "update", "node": "type:Person", "key": 1, "set": values}
            self.assertIn(said, self.run_program("mutate", "G", self.write("bad.jsonl", record)).err)
        self.assertIn("_id", self.refused(4, "load", "G", "Person=more.csv", "--mode", "upsert").err)
        self.assertEqual(self.content(), before)
        self.clean()

    def test_history(self) -> None:
        before = self.elements()
        self.query("MATCH (a {name: 'Ann'}) SET a.city = 'Rome' CREATE (a)-[:OWNS]->(:Cat)")
        changed = {
            line["type"]: (line["inserted"], line["updated"])
            for line in self.done("diff", "G", "2", "3", "--json").lines
            if "inserted" in line
        }
        self.assertEqual(changed, {"Person": (0, 1), "Cat": (1, 0), "Person_OWNS_Cat": (1, 0)})
        feed = [line["change"] for line in self.done("changes", "G", "--json").lines]
        self.assertEqual([feed.count(kind) for kind in ("schema", "insert", "update")], [2, 8, 1])
        self.done("revert", "G", "--to", "2")
        self.assertEqual(self.elements(), before)
        self.query("CREATE (:Cat), (:Person {city: 'Oslo'})")
        self.assertEqual(self.query("MATCH (n) RETURN count(n), collect(n.city)"), [[5, ["Oslo"]]])
        self.done("revert", "G", "--to", "3")
        self.assertEqual(self.query("MATCH (n) RETURN count(n), collect(n.city)"), [[4, ["Rome"]]])
        self.clean()

    def test_branches_that_add_the_same_things_merge(self) -> None:
        self.done("branch", "create", "G", "side")
        for branch, who, label in (("main", "Ann", "Owner"), ("side", "Bo", "Vet")):
            self.query(
                f"MATCH (p {{name: $who}}) SET p.city = $who, p:{label} "
                "CREATE (p)-[:OWNS {n: 1}]->(:Cat {name: $who})",
                "--branch",
                branch,
                "--param",
                "who=" + who,
            )
        self.done("optimize", "G", "--branch", "side")
        self.done("merge", "G", "side")
        found = "MATCH (p)-[r:OWNS]->(c:Cat) RETURN p.city, r.n, c.name, p:Owner, p:Vet ORDER BY p.city"
        self.assertEqual(self.query(found), [["Ann", 1, "Ann", True, False], ["Bo", 1, "Bo", False, True]])
        self.done("merge", "G", "main", "--into", "side")
        self.assertEqual(self.elements("G", "--branch", "side"), self.elements())
        for branch, value in (("main", "1"), ("side", "'one'")):
            self.query(f"CREATE (:Cat {{lives: {value}}})", "--branch", branch)
        self.done("merge", "G", "side")
        self.assertCountEqual(self.query("MATCH (c) WHERE c.lives IS NOT NULL RETURN c.lives"), [[1], ["one"]])
        self.clean()

    def test_a_dropped_property_stays_dropped_and_a_closed_schema_refuses_growth(self) -> None:
        schema = self.done("schema", "show", "G").document
        del schema["nodes"]["Person"]["properties"]["name"]
        self.done("schema", "apply", "G", self.write("s.json", schema), "--allow-data-loss")
        self.query("CREATE (:Person {name: 'Cy'})")
        self.assertEqual(self.query("MATCH (p:Person) RETURN collect(p.name)"), [[["Cy"]]])
        self.done(
            "schema", "apply", "G", self.write("s.json", {**self.done("schema", "show", "G").document, "open": False})
        )
        self.query("CREATE (:Person {name: 'Di'})")
        self.assertNotEqual(self.run_program("query", "G", "CREATE (:Cat)").code, 0)
        self.assertNotIn("Cat", self.done("count", "G", "--json").document)

    def test_a_copy_without_empty_directories_can_be_written(self) -> None:
        shutil.copytree(self.path("G"), self.path("C"))
        for folder, _, _ in os.walk(self.path("C"), topdown=False):
            if not os.listdir(folder):
                os.rmdir(folder)
        self.load("Person=" + self.write("more.csv", "name\nCy\n"), graph="C")
        self.clean("C")


class Import(Case):
    def test_labels_of_nodes_and_of_edges_between_several_types(self) -> None:
        self.write(
            "nodes.csv",
            "id:ID,name,:LABEL\n1,Ann,Person;Actor\n2,Bo,Person\n3,Up,Film;Work\n4,Cy,Person;Actor;Writer\n",
        )
        self.write("edges.csv", ":START_ID,:END_ID,:TYPE\n1,2,LIKES\n1,3,LIKES\n4,3,WROTE\n")
        self.done("import", "G", "nodes.csv", "edges.csv")
        labels = {name: sorted(found) for name, found in self.query("MATCH (n) RETURN n.name, labels(n)")}
        self.assertEqual(
            labels,
            {"Ann": ["Actor", "Person"], "Bo": ["Person"], "Up": ["Film", "Work"], "Cy": ["Actor", "Person", "Writer"]},
        )
        self.assertEqual(self.query("MATCH (:Actor)-[:LIKES]->(x) RETURN x.name ORDER BY x.name"), [["Bo"], ["Up"]])
        self.assertNotIn("_labels", self.rows("Film")[0])
        self.done("import", "H", "nodes.csv", "edges.csv", "--plan-out", "plan.json")
        self.done("import", "H", "--plan", "plan.json")
        self.assertEqual(self.elements("H"), self.elements())

    def test_other_spellings_and_subtypes(self) -> None:
        self.write("apoc.csv", "_id,_labels,name,_start,_end,_type\n1,:A:B,a,,,\n2,:A,b,,,\n,,,1,2,T\n")
        self.write(
            "nodes.jsonl",
            '{"type": "node", "id": 1, "labels": ["A", "B"], "properties": {"name": "a"}}\n'
            '{"type": "node", "id": 2, "labels": ["A"], "properties": {"name": "b"}}\n',
        )
        self.write("places.csv", "id:ID,name,:LABEL\n1,a,B\n2,b,\n")
        for graph, source in enumerate(("apoc.csv", "nodes.jsonl", "A=places.csv")):
            self.done("import", str(graph), source)
            found = self.query("MATCH (n:A) RETURN n.name, n:B ORDER BY n.name", graph=str(graph))
            self.assertEqual(found, [["a", True], ["b", False]], source)

    def test_a_property_is_required_unless_a_node_that_needs_it_lacks_it(self) -> None:
        self.write("Person.csv", "id:ID,name,born\n1,Ann,1970\n")
        self.write("some.csv", "id:ID,name,:LABEL\n2,Bo,Actor;Person\n3,Cy,Actor\n")
        self.write("all.csv", "id:ID,name,:LABEL\n2,Bo,Actor;Person\n")  # Actor is declared with the label Person
        self.write("born.csv", "id:ID,name,born,:LABEL\n2,Bo,1960,Actor;Person\n3,Cy,,Actor\n")
        self.write("unborn.csv", "id:ID,name,born,:LABEL\n2,Bo,,Actor;Person\n3,Cy,1960,Actor\n")
        cases = {
            "some.csv --open": "int64?",
            "Actor=some.csv --open": "int64?",
            "unborn.csv --open": "int64?",
            "some.csv": "int64",
            "all.csv --open": "int64",
            "born.csv --open": "int64",
            "Actor=born.csv --open": "int64",
        }
        for number, (arguments, born) in enumerate(cases.items()):
            graph = f"G{number}"
            self.done("import", graph, "Person.csv", *arguments.split())
            person = self.done("schema", "show", graph, "--json").document["nodes"]["Person"]
            self.assertEqual(person["properties"], {"id": "int64", "name": "string", "born": born}, arguments)
            self.assertEqual(self.query("MATCH (n:Person) RETURN n.name ORDER BY n.id", graph=graph), [["Ann"], ["Bo"]])

    def test_a_property_stays_required_if_no_stored_node_lacks_it(self) -> None:
        self.write("Person.csv", "id:ID,name,born\n1,Ann,1970\n")
        self.write("skipped.csv", "id:ID,age:int,:LABEL\n2,x,Actor;Person\n3,4,Actor\n")
        self.write("replaced.csv", "id:ID,name,:LABEL\n2,Bo,Actor;Person\n2,Bo,Actor\n")
        self.write("some.csv", "id:ID,name,:LABEL\n2,Bo,Actor;Person\n3,Cy,Actor\n")
        properties = {"id": "int64", "name": "string", "born": {"type": "int64", "default": 0},
                      "label": "list<string>?", "_labels": "list<string>?"}
        actor = {"key": "id", "other_labels": ["Person"], "properties": properties}
        self.init({"open": True, "nodes": {"Actor": actor}}, "K")
        for graph, *arguments in (("G", "skipped.csv", "--open", "--on-error", "skip", "--allow", "file-empty"),
                                  ("H", "replaced.csv", "--open", "--mode", "upsert"), ("K", "some.csv")):
            self.done("import", graph, "Person.csv", *arguments)
            person = self.done("schema", "show", graph, "--json").document["nodes"]["Person"]
            self.assertEqual(person["properties"]["born"], "int64", arguments)

    def test_a_label_that_nodes_have_without_the_property_gets_no_keyed_type(self) -> None:
        self.write("Person.csv", "id:ID,name,born\n1,Ann,1970\n")
        self.write("first.csv", "id:ID,name,:LABEL\n2,Bo,Actor;Person\n3,Cy,\n")
        self.write("next.csv", "id:ID,name,:LABEL\n4,Di,Actor;Person\n5,Ed,Actor\n")
        self.done("import", "G", "Actor=first.csv", "--open")
        self.done("import", "G", "Person.csv", "Actor=next.csv")
        self.assertEqual(self.done("schema", "show", "G").document["nodes"]["Person"]["key"], "_id")

    def test_a_label_with_its_own_type_may_occur_in_a_shared_one(self) -> None:
        self.write("a.csv", "id:ID(u),name,:LABEL\n1,a,A\n2,b,A;Z\n3,c,B\n")
        self.write("z.csv", "id:ID(u),size,:LABEL\n3,30,Z\n9,90,Z;A\n")  # the repeated key keeps Z apart
        self.write("e.csv", ":START_ID(u),:END_ID(u),:TYPE\n1,2,K\n")
        self.done("import", "G", "a.csv", "z.csv", "e.csv", "--shared-types")
        self.assertEqual(self.query("MATCH (n:Z) RETURN n.id, n.size ORDER BY n.id"), [[2, None], [3, 30], [9, 90]])

    def test_an_open_graph_stays_open(self) -> None:
        self.done("init", "G", "--open")
        self.query(PEOPLE)
        self.done("import", "G", self.write("City.csv", "id,name\n1,Rome\n"))
        self.query("MATCH (a {name: 'Ann'}), (c:City {id: 1}) CREATE (a)-[:IN]->(c) SET c.size = 3")
        self.assertEqual(self.query("MATCH (:Person)-[:IN]->(c) RETURN c.name, c.size"), [["Rome", 3]])


if __name__ == "__main__":
    main()
