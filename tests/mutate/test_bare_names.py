"""In an open graph, a name means its label, and a declared table says how its rows are read."""

import itertools
import json
import os
import signal

from support.program import ProgramTest, main


class BareNames(ProgramTest):
    def setUp(self):
        super().setUp()
        self.done("init", "G", "--open")
        nodes = "(:P {k: 'a', v: 1}), (:P:X {k: 'b', v: 2}), (:P:X {k: 'c', v: 3}), (:X {k: 'd'})"
        self.done("query", "G", "CREATE " + nodes)
        self.done("query", "G", "CREATE CONSTRAINT FOR (p:P) REQUIRE p.k IS UNIQUE")

    def mutation(self, op, key, **more):
        return "mutate", "G", self.write("m.jsonl", json.dumps({"op": op, "node": "P", "key": key, **more}) + "\n")

    def nodes(self):
        return self.done("query", "G", "MATCH (n) RETURN n.k, n.v ORDER BY n.k", "--format", "csv").out.split()[1:]

    def test_an_update_and_a_delete_find_a_node_of_another_type(self):
        self.done(*self.mutation("update", "b", set={"v": "007"}), env={"SLUICE_CHECK_READS": "1"})
        self.done(*self.mutation("delete", "c"))
        self.refused(8, *self.mutation("delete", "d"))
        self.assertEqual(self.nodes(), ["a,1", "b,007", "d,"])

    def declare_relationship(self):
        schema = json.loads(self.done("schema", "show", "G").out)
        schema["edges"] = {"R": {"from": "P", "to": "P", "key": ["_id"], "properties": {"_id": "int64"}}}
        self.done("schema", "apply", "G", self.write("s.json", json.dumps(schema)))

    def load_relationships(self, text, *options):
        return "load", "G", "R=" + self.write("r.csv", text), *options

    def relationships(self):
        found = self.done("query", "G", "MATCH (a)-[r:R]->(b) RETURN a.k, b.k, r.v", "--format", "csv")
        return sorted(found.out.split()[1:])

    def test_a_load_of_a_relationship_type_means_its_label(self):
        self.declare_relationship()
        for mode, rows, expected in (
            ("insert", "a,a,1 a,b,2 b,c,3", "a,a,1 a,b,2 b,c,3"),
            ("upsert", "a,b,4 c,a,5", "a,a,1 a,b,4 b,c,3 c,a,5"),
            ("delete", "c,a,5", "a,a,1 a,b,4 b,c,3"),
            ("sync", "a,a,1 a,b,6", "a,a,1 a,b,6"),
            ("overwrite", "c,b,7", "c,b,7"),
        ):
            text = "\n".join(["from,to,v", *rows.split()])
            command, graph, source, *flags = self.load_relationships(text, "--mode", mode)
            if mode in ("sync", "overwrite"):
                self.assertIn("[:R]=FILE", self.refused(2, command, graph, source, *flags).err)
                source = "[:R]" + source.removeprefix("R")
            self.done(command, graph, source, *flags)
            self.assertEqual(self.relationships(), expected.split())

    def test_an_endpoint_of_another_type_may_be_in_the_same_load(self):
        self.declare_relationship()
        self.done(*self.load_relationships("from,to\na,e\n", "P_X=" + self.write("p.csv", "k\ne\n")))
        self.assertEqual(self.relationships(), ["a,e,"])

    def test_a_relationship_type_means_its_label(self):
        self.declare_relationship()
        self.done("query", "G", "CREATE CONSTRAINT FOR ()-[r:R]-() REQUIRE r.ref IS UNIQUE")
        for record in (
            {"op": "insert", "from": "a", "to": "b", "set": {"ref": "x"}},
            {"op": "upsert", "from": "b", "to": "c", "set": {"ref": "y"}},
            {"op": "update", "key": "x", "set": {"v": 1}},
            {"op": "upsert", "key": "x", "set": {"w": 2}},
            {"op": "assert", "key": "x", "present": True},
            {"op": "delete", "from": "b", "to": "c"},
        ):
            self.done("mutate", "G", self.write("m.jsonl", json.dumps({"edge": "R", **record})))
        found = self.done("query", "G", "MATCH (a)-[r:R]->(b) RETURN a.k, b.k, r.v, r.w", "--format", "csv")
        self.assertEqual(found.out.split()[1:], ["a,b,1,2"])

    def test_an_endpoint_of_a_relationship_type_may_give_its_own_name(self):
        self.declare_relationship()
        for op, value in ("insert", 1), ("update", 2), ("upsert", 3):
            record = {"op": op, "edge": "R", "from": "a", "to": {"node": "P", "key": "a"}, "set": {"v": value}}
            self.done("mutate", "G", self.write("m.jsonl", record))
            self.assertEqual(self.relationships(), [f"a,a,{value}"])

    def test_an_import_adds_a_column_as_the_label_would(self):
        operation = "--op-id", "01890000-0000-7000-8000-000000000001"
        for _ in range(2):
            self.done("import", "G", "P=" + self.write("p.csv", "k,w\na,7\ne,8\n"), "--mode", "upsert", *operation)
        self.done("import", "G", "P=" + self.write("p.jsonl", '{"k": "f"}\n{"k": "g", "x": 9}\n'))
        found = self.done("query", "G", "MATCH (n:P) WHERE NOT n:X RETURN n.k, n.v, n.w, n.x", "--format", "csv")
        self.assertEqual(sorted(found.out.split()[1:]), ["a,1,7,", "e,,8,", "f,,,", "g,,,9"])
        self.declare_relationship()
        self.done("import", "G", "R=" + self.write("r.csv", "from,to,v\na,e,1\n"))
        self.assertEqual(self.relationships(), ["a,e,1"])

    def test_an_import_still_finds_the_columns_that_it_renamed(self):
        for row in "1,2,3", "4,5,6":
            self.done("import", "G", "T=" + self.write("t.csv", f"id,price/kg,\n{row}\n"))
        found = self.done("query", "G", "MATCH (t:T) RETURN t.price_kg, size(keys(t))", "--format", "csv")
        self.assertEqual(sorted(found.out.split()[1:]), ["2,3", "5,3"])

    def test_a_renamed_column_stays_one_property_beside_a_new_column(self):
        self.done("import", "G", "T=" + self.write("t.csv", "id,a/b\n1,1\n"))
        self.done("import", "G", "T=" + self.write("t.csv", "id,a/b,c/d\n1,2,3\n"), "--mode", "upsert", "--evolve")
        self.done("import", "G", "T=" + self.write("t.csv", "id,A/B,n\n1,4,5\n"), "--mode", "upsert")
        found = self.done("query", "G", "MATCH (t:T) RETURN properties(t) AS p", "--format", "jsonl")
        self.assertEqual(json.loads(found.out)["p"], {"id": 1, "a_b": 4, "c_d": 3, "n": 5})

    def test_a_new_column_is_read_as_under_the_label(self):
        for command, name in ("load", "x"), ("import", "y"):
            self.done(command, "G", "P=" + self.write("p.csv", f"k,empty\n{name}0,\n"))
            done = self.done(command, "G", "P=" + self.write("p.csv", f'k,{name} \n{name}1,"1,5"\n'))
            self.assertIn(f'P.{name} is a string because of "1,5"', done.err)

    def ask(self, graph, text):
        return sorted(self.done("query", graph, text, "--format", "csv").out.split()[1:])

    def test_a_retry_of_a_sync_is_not_refused_for_later_rows(self):
        words = "load", "G", "X=" + self.write("x.csv", "k\nd\n"), "--mode", "overwrite", "--op-id", "night"
        self.done("query", "G", "MATCH (p:P:X) DELETE p")
        self.done(*words)
        self.done("query", "G", "CREATE (:P:X {k: 'e'})")
        self.assertIn("done before", self.done(*words).out)

    def test_an_upsert_finds_the_id_among_its_values(self):
        row = next(row for row in self.rows(":P") if row["k"] == "b")
        record = {"op": "upsert", "node": "P", "set": {"_id": row["_id"], "v": 9}}
        self.done("mutate", "G", self.write("m.jsonl", record))
        self.assertEqual(self.nodes(), ["a,1", "b,9", "c,3", "d,"])

    def test_a_type_with_further_labels_gives_them_to_its_rows(self):
        admin = {"labels": ["Admin", "User"], "key": "k", "properties": {"k": "string"}}
        self.init({"open": True, "nodes": {"Admin": admin}}, "H")
        self.done("load", "H", "Admin=" + self.write("a.csv", "k\na\n"))
        self.done("mutate", "H", self.write("m.jsonl", {"op": "insert", "node": "Admin", "key": "b"}))
        self.assertEqual(self.ask("H", "MATCH (n:Admin:User) RETURN n.k"), ["a", "b"])

    def test_a_prefix_names_the_table(self):
        self.done("load", "G", "type:P=" + self.write("p.csv", "k,v\ne,5\n"), "--mode", "sync")
        self.assertEqual(self.nodes(), ["b,2", "c,3", "d,", "e,5"])
        self.refused(2, "load", "G", "type:Z=p.csv")
        self.refused(2, "load", "G", "type:Z=p.csv", ":P=p.csv")
        self.done("import", "H", "type:Z=p.csv")
        self.assertEqual(self.ask("H", "MATCH (z:Z) RETURN z.v"), ["5"])

    def import_people_and_cities(self, graph):
        self.write("Person.csv", "id,First Name\n1,Ann\n2,Bo\n")
        self.write("City.csv", "id,name\n1,Rome\n2,Oslo\n3,Bern\n")
        self.write("LIVES.csv", "from,to\n1,2\n")
        self.done("import", graph, "Person.csv", "City.csv", "LIVES.csv", "--endpoints", "LIVES=Person,City", "--open")

    def test_the_endpoints_of_a_declared_type_have_its_labels_on_both_routes(self):
        for number, (name, forced) in enumerate(itertools.product(("LIVES", "[:LIVES]"), "01")):
            self.import_people_and_cities(graph := f"H{number}")
            env = {"SLUICE_TEST_BY_LABEL": forced}
            self.done("load", graph, f"{name}=" + self.write("l.jsonl", {"from": "2", "to": "1"}), env=env)
            upsert = {"op": "upsert", "node": "Person", "set": {"id": "2", "First Name": "Bob"}}
            self.assertIn("updated 1", self.done("mutate", graph, self.write("m.jsonl", upsert), env=env).out)
            edge = {"op": "insert", "edge": name, "from": 2, "to": 3}
            self.done("mutate", graph, self.write("m.jsonl", edge), env=env)
            self.refused(4, "load", graph, f"{name}=" + self.write("l.csv", "from,to\n3,1\n"), env=env)
            self.refused(4, "mutate", graph, self.write("m.jsonl", {**edge, "from": 3, "to": 1}), env=env)
            self.done("load", graph, f"{name}=" + self.write("l.csv", ":START_ID(City),to\n3,1\n"), env=env)
            found = self.ask(graph, "MATCH (a)-[:LIVES]->(b:City) RETURN labels(a)[0], a.id, b.id")
            self.assertEqual(found, ["City,3,1", "Person,1,2", "Person,2,1", "Person,2,3"])

    def test_a_nightly_import_spares_a_node_that_has_lost_the_label(self):
        self.import_people_and_cities("H")
        self.done("query", "H", "MATCH (p:Person {id: 2}) REMOVE p:Person SET p:Former")
        self.write("Person.csv", "id,First Name\n1,Anna\n")
        self.done("import", "H", "Person.csv", "--mode", "sync")
        found = self.ask("H", "MATCH (p) WHERE NOT p:City RETURN labels(p)[0], size(keys(p)), p.`First Name` AS name")
        self.assertEqual(found, ["Former,2,Bo", "Person,2,Anna"])

    def test_a_sync_by_type_notices_that_a_node_loses_its_label_meanwhile(self):
        for graph, before in ("H", "RETURN 1"), ("I", "MATCH (p:Person {id: 1}) SET p:Former"):
            self.import_people_and_cities(graph)
            self.done("query", graph, before)
            words = "load", graph, "Person=" + self.write("Person.csv", "id,First Name\n1,Ann\n"), "--mode", "sync"
            process = self.start(*words, env={"SLUICE_FAILPOINT": "load.after_edits=stop@1", "SLUICE_TEST_BULK": "1"})
            stopped = self.stopped_process(process)
            self.finish(self.start("query", graph, "MATCH (p:Person {id: 2}) REMOVE p:Person SET p:Former"))
            os.kill(stopped, signal.SIGCONT)
            self.assertEqual(self.finish(process).code, 0)
            self.assertEqual(self.ask(graph, "MATCH (p:Former) WHERE NOT p:Person RETURN p.id"), ["2"])

    def test_a_node_keeps_its_other_labels_on_every_route(self):
        routes = ("load", "0"), ("load", "1"), ("import", "0")
        for number, ((command, forced), mode) in enumerate(itertools.product(routes, ("upsert", "sync", "overwrite"))):
            self.import_people_and_cities(graph := f"H{number}")
            self.done("query", graph, "MATCH (p:Person {id: 1}) SET p:Vip")
            people = "Person=" + self.write("Person.csv", "id,First Name\n1,Anna\n2,Bo\n")
            self.done(command, graph, people, "--mode", mode, "--strict", env={"SLUICE_TEST_BY_LABEL": forced})
            self.assertEqual(self.ask(graph, "MATCH (p:Person:Vip) RETURN p.`First Name` AS name"), ["Anna"])

    def test_the_files_of_an_export_name_their_tables_in_every_mode(self):
        self.done("query", "G", "MATCH (a {k: 'a'}), (b {k: 'b'}) CREATE (a)-[:R {at: date('2026-01-31')}]->(b)")
        self.done("query", "G", "CREATE (p:P {k: 'e', day: date('2026-01-31'), v: '007'}) REMOVE p:P SET p:Former")
        everything = "MATCH (n) OPTIONAL MATCH (n)-[r]->(m) RETURN n, r, m.k ORDER BY n.k"
        expected = self.done("query", "G", everything, "--format", "jsonl").out
        schema = self.done("schema", "show", "G").document
        for form in "csv", "jsonl", "parquet":
            self.done("export", "G", form, "--format", form)
            self.init(schema, graph := f"copy-{form}")
            inputs = [f"{name}={form}/{name}.{form}" for name in [*schema["nodes"], *schema["edges"]]]
            for mode in "insert", "upsert", "sync", "overwrite":
                self.done("load", graph, *inputs, "--mode", mode)
                self.assertEqual(self.done("query", graph, everything, "--format", "jsonl").out, expected)
            self.done("load", graph, *inputs, "--mode", "delete")
            self.assertEqual(self.ask(graph, "MATCH (n) RETURN count(*)"), ["0"])


if __name__ == "__main__":
    main()
