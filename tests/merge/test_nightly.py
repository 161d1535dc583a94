"""Imports that run again on changed files, and merges of the branches that they make."""

import json

from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice
import sluice.parts

SYNC = ("--mode", "sync")


class Case(ProgramTest):
    def imports(self, *words, status=0, **files):
        """Writes each NAME.csv and imports it; returns all that the command printed."""
        names = [self.write(name + ".csv", text) for name, text in files.items()]
        process = self.start("import", "g", *names, *words)
        said = b"".join(process.communicate()).decode()
        self.assertEqual(process.returncode, status, said)
        return said

    def open(self):
        graph = sluice.Graph.open(self.path("g"))
        self.addCleanup(graph.close)
        return graph

    def create(self, schema):
        sluice.Graph.create(self.path("g"), schema).close()
        return self.open()

    def rows(self, type, *columns):
        with sluice.Graph.open(self.path("g")) as graph:
            return sorted(tuple(row[name] for name in columns) for row in graph.to_arrow(type).to_pylist())


class Imports(Case):
    def test_endpoints_only_add_nodes(self):
        for mode in "sync", "overwrite":
            self.imports(*SYNC, "--create-nodes", E="from,to\na,b\nb,c\nc,d\n")
            self.imports("--mode", mode, "--create-nodes", E="from,to\na,b\n")
            self.assertEqual(self.rows("Node", "id"), [("a",), ("b",), ("c",), ("d",)])
        self.assertIn("hint: --create-nodes", self.imports(*SYNC, "--no-as-before", status=4, E="from,to\na,z\n"))
        self.imports(*SYNC, E="from,to\na,b\na,z\n")
        self.assertEqual(self.rows("Node", "id"), [("a",), ("b",), ("c",), ("d",), ("z",)])

    def test_nodes_that_other_edges_join_stay(self):
        self.imports(E="from,to\na,b\n", F="from,to\nc,d\n")
        self.imports(*SYNC, "--create-nodes", E="from,to\nb,a\n")
        self.assertEqual(len(self.rows("Node", "id")), 4)

    def test_an_upsert_leaves_no_edge_of_a_former_reference(self):
        link = ("--link", "item.kind=kinds", "--mode")
        self.imports(*link, "upsert", item="id,kind\n1,1\n2,\n", kinds="id,name\n1,a\n2,b\n")
        for rows, edges in ("1,2\n", [(1, 2)]), ("1,\n", []), ("2,2\n2,1\n", [(2, 1)]):
            self.imports(*link, "upsert", item="id,kind\n" + rows)
            self.assertEqual(self.rows("item_kind", "from", "to"), edges)
        self.imports(*link, "upsert", item="id,kind\n1,1\n2,2\n")
        self.assertEqual(self.rows("item_kind", "from", "to"), [(1, 1), (2, 2)])
        self.imports(*link, "sync", item="id,kind\n1,2\n2,\n")
        self.assertEqual(self.rows("item_kind", "from", "to"), [(1, 2)])

    def test_a_label_without_rows(self):
        nodes, header = "~id,~label,name\n1,P,a\n2,P,b\n", "~id,~from,~to,~label\n"
        said = self.imports(*SYNC, nodes=nodes, edges=header + "3,1,2,knows\n4,2,1,likes\n")
        self.assertNotIn("warning", said)
        self.assertIn("has rows of knows", self.imports(*SYNC, status=4, nodes=nodes, edges=header))
        said = self.imports(*SYNC, nodes=nodes, edges=header + "3,1,2,knows\n")
        self.assertEqual((self.rows("likes", "from"), len(self.rows("knows", "from"))), ([], 1))
        self.assertIn("result: 0 nodes and 0 edges written, 1 row deleted", said)
        self.assertNotIn("0 rows", said)
        self.assertNotIn("warning", said)

    def test_evolve_keeps_leading_zeros(self):
        self.imports(P="id,zip,x\n1,12345,0.5\n")
        graph = self.open()
        for row in "2,01234,1", "02,1,1", "2,1,-01.5", "2,A12,1":
            self.write("P.csv", f"id,zip,x\n{row}\n")
            with self.assertRaises(sluice.SluiceError) as caught:
                graph.load({"P": self.path("P.csv")}, evolve=True)
            self.assertIn("schema apply", caught.exception.hint)
        said = self.imports(*SYNC, "--evolve", status=4, P="id,zip,x\n2,01234,0.5\n")
        self.assertIn('P.csv:2: column zip: "01234" would lose its leading zeros', said)
        self.imports("--evolve", "--on-error", "skip", P="id,zip,x\n2,01234,1\n3,0,0.25\n")
        self.assertEqual(self.rows("P", "id", "zip"), [(1, 12345), (3, 0)])

    def test_a_distributed_load_does_not_evolve(self):
        with self.assertRaisesRegex(ValueError, "does not take evolve: change the schema first"):
            sluice.parts.stage(self.path("g"), "", 0, {"P": []}, evolve=True)


class Merges(Case):
    def conflict(self, graph, source):
        with self.assertRaises(sluice.MergeConflict) as caught:
            graph.merge(source)
        return caught.exception

    def test_the_same_rewrite_of_keyless_rows(self):
        self.imports(P="id\n1\n2\n", K="from,to,w\n1,2,5\n")
        graph = self.open()
        for name, w in ("x", 7.5), ("y", 7.5), ("z", 8.5):
            self.write("K.csv", f"from,to,w,new\n1,2,5,a\n2,1,{w},b\n")
            graph.load({"K": self.path("K.csv")}, mode="sync", evolve=True, branch=name, create_branch=True)
        graph.create_branch("between")
        graph.create_branch("zz", start="between")
        graph.delete_branch("between")
        listed = json.loads(self.start("branch", "list", "g", "--json").communicate()[0].splitlines()[-1])
        self.assertEqual(listed["from"]["ancestor"], "main")
        graph.merge("x")
        graph.merge("y")
        self.assertIn("repeat the source's load", self.conflict(graph, "z").hint)
        graph.load({"K": self.path("K.csv")}, mode="sync")
        graph.merge("z")
        self.assertEqual(self.rows("K", "w", "new"), [(5, "a"), (8.5, "b")])
        self.assertEqual(graph.verify()["problems"], [])

    def test_syncs_of_different_parts(self):
        graph = self.create({"nodes": {"L": {"properties": {"day": "int64", "v": "string"}}}})
        graph.load({"L": [{"day": day, "v": v} for day, v in ((1, "a"), (2, "b"), (2, "b"), (3, "c"))]})
        for name, day, values in ("one", 1, "x"), ("two", 2, "by"), ("four", 4, "zz"), ("rival", 1, "w"):
            rows = [{"day": day, "v": v} for v in values]
            graph.load({"L": rows}, mode="sync", where=f"day = {day}", branch=name, create_branch=True)
        for name in "one", "two", "four":
            graph.merge(name, delete_source=True)
            graph.gc(keep=1)
        self.assertEqual(self.rows("L", "day", "v"), [(1, "x"), (2, "b"), (2, "y"), (3, "c"), (4, "z"), (4, "z")])
        self.assertIn("discards the other branch's changes to the whole", self.conflict(graph, "rival").hint)
        self.assertEqual(graph.verify()["problems"], [])

    def test_the_same_new_type(self):
        self.imports(P="id\n1\n")
        for name in "xy":
            self.imports("--create-branch", "--branch", name, Q="id\n1\n")
        graph = self.open()
        graph.merge("x")
        self.assertIn("both branches make them with evolve=True", self.conflict(graph, "y").hint)

    def test_a_narrowing_is_kept(self):
        def schema(type):
            return {"nodes": {name: {"key": "id", "properties": {"id": "int64", "n": type if name == "P" else "int64"}}
                              for name in "PQ"}}

        graph = self.create(schema("int64"))
        graph.load({"P": [{"id": 1, "n": 1}]})
        for name, type in ("other", "Q"), ("same", "P"):
            graph.load({type: [{"id": 2, "n": 2}]}, branch=name, create_branch=True)
        graph.apply_schema(schema("int32"))
        graph.create_branch("narrow")
        graph.merge("other")
        graph.merge("narrow", into="other")
        graph.merge("same")
        for branch in "main", "other":
            self.assertEqual(graph.schema(branch=branch)["nodes"]["P"]["properties"]["n"], "int32")
        self.assertEqual(self.rows("P", "n"), [(1,), (2,)])
        self.assertEqual(graph.verify()["problems"], [])


if __name__ == "__main__":
    main()
