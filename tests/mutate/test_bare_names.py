"""In an open graph, a type's name means its label where the type would refuse the write."""

import json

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
            ("delete", "c,a,", "a,a,1 a,b,4 b,c,3"),
            ("sync", "a,a,1 a,b,6", "a,a,1 a,b,6"),
            ("overwrite", "c,b,7", "c,b,7"),
        ):
            done = self.done(*self.load_relationships("\n".join(["from,to,v", *rows.split()]), "--mode", mode))
            self.assertEqual(done.err.count("R means [:R]"), 1)
            self.assertEqual("warning: R means" in done.err, mode in ("sync", "overwrite"))
            self.assertEqual(self.relationships(), expected.split())

    def test_an_endpoint_of_another_type_may_be_in_the_same_load(self):
        self.declare_relationship()
        self.done(*self.load_relationships("from,to\na,e\n", "P_X=" + self.write("p.csv", "k\ne\n")))
        self.assertEqual(self.relationships(), ["a,e,"])

    def test_a_load_that_the_relationship_type_takes_keeps_the_type(self):
        self.declare_relationship()
        self.done("query", "G", "MATCH (n {k: 'c'}) SET n.k = 7")
        self.done(*self.load_relationships("from,to,_id\n7,7,1\n"))
        self.done(*self.load_relationships("from,to\na,a\n", "--mode", "sync"))
        self.done(*self.load_relationships("from,to\na,a\na,b\n", "--on-error", "skip"))
        self.assertEqual(self.relationships(), ["7,7,", "a,a,", "a,a,"])

    def test_a_relationship_type_means_its_label(self):
        self.declare_relationship()
        self.done("query", "G", "CREATE CONSTRAINT FOR ()-[r:R]-() REQUIRE r.ref IS UNIQUE")
        for record in (
            {"op": "insert", "from": "a", "to": "b", "set": {"ref": "x"}},
            {"op": "upsert", "from": "b", "to": "c", "set": {"ref": "y"}},
            {"op": "update", "key": "x", "set": {"v": 1}},
            {"op": "upsert", "key": "x", "set": {"w": 2}},
            {"op": "assert", "key": "x", "absent": True},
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

    def test_an_upsert_inserts_a_value_that_its_type_converts(self):
        self.done("query", "G", "CREATE (:Q {k: 1}), (:Q:X {k: '7'})")
        self.done("query", "G", "CREATE CONSTRAINT FOR (q:Q) REQUIRE q.k IS UNIQUE")
        self.done(*self.mutation("upsert", {"k": "7"}, node="Q", set={"v": 5}))
        self.assertLessEqual({"7,", "7,5"}, set(self.nodes()))

    def test_a_large_mutation_decides_for_each_upsert(self):
        self.done("query", "G", "CREATE (:Q {k: 0}) WITH 1 AS one UNWIND range(1, 12000) AS k CREATE (:Q:X {k: k})")
        self.done("query", "G", "CREATE CONSTRAINT FOR (q:Q) REQUIRE q.k IS UNIQUE")
        records = [{"op": "upsert", "node": "Q", "set": {"k": k, "v": 1}} for k in range(1, 12001)]
        records += [{"op": "delete", "node": "Q_X", "key": {"k": k}} for k in range(1, 5001)]
        self.done("mutate", "G", self.write("m.jsonl", "\n".join(map(json.dumps, records))))
        found = self.done(
            "query", "G", "MATCH (q:Q {v: 1}) RETURN q:X AS x, count(*) AS n ORDER BY n", "--format", "csv"
        )
        self.assertEqual(found.out.split()[1:], ["false,5000", "true,7000"])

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
        self.assertIn("P.y is a new property", done.err)

    def test_an_assertion_keeps_the_type(self):
        self.done(*self.mutation("assert", "b", absent=True))

    def test_a_sync_warns_that_the_label_covers_more_nodes(self):
        done = self.done("load", "G", "P=" + self.write("p.csv", "k,v\na,1\nb,2\n"), "--mode", "sync")
        self.assertRegex(done.err, "warning: P means the label .* also deletes .* write :P")
        self.assertEqual(self.nodes(), ["a,1", "b,2", "d,"])


if __name__ == "__main__":
    main()
