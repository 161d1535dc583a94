"""Loads that name labels and unique values give the same graph, whichever types hold the rows."""

import json
import os
import signal
import uuid
from typing import Any
from unittest import mock

from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice


class OwnTypes(ProgramTest):
    own_types = 100

    def setUp(self) -> None:
        super().setUp()
        self.enterContext(mock.patch.dict(os.environ, SLUICE_TEST_OWN_TYPES=str(self.own_types)))
        self.graph = self.enterContext(sluice.Graph.create(self.path("G"), {"open": True}))
        self.addCleanup(lambda: self.assertEqual(self.graph.verify()["problems"], []))
        self.ask(
            "CREATE (a:P {name: 'a', n: 1})-[:K {w: 1}]->(b:P:X {name: 'b', n: 2}), (a)-[:L]->(b),"
            " (:Q {name: 'a', n: 'text', code: '7'})"
        )
        self.ask("CREATE CONSTRAINT FOR (p:P) REQUIRE p.name IS UNIQUE")

    def ask(self, text: str) -> list[list[Any]]:
        return [list(row) for row in self.graph.query(text)]

    def put(self, name: str, text: str, mode: str = "insert", **options: Any) -> Any:
        file = self.write("rows.jsonl" if text.startswith("{") else "rows.csv", text)
        return self.graph.load({name: str(self.path(file))}, mode=mode, **options)

    def refusal(self, *arguments: str, **options: Any) -> str:
        with self.assertRaises(sluice.SluiceError) as raised:
            self.put(*arguments, **options)
        return str(raised.exception.code)

    def nodes(self) -> str:
        rows = self.ask("MATCH (n) RETURN labels(n), n.name, n.n")
        return " ".join(sorted(f"{''.join(sorted(labels))}:{name}={n!r}" for labels, name, n in rows))

    def edges(self) -> str:
        rows = self.ask("MATCH (a)-[r]->(b) RETURN a.name, type(r), b.name, r.w")
        return " ".join(sorted(f"{a}{label}{b}={w}" for a, label, b, w in rows))

    def test_upsert_and_delete_by_unique_value(self) -> None:
        self.put("P", "name,n\nb,9.99\nc,0\nc,3\n", "upsert")
        self.assertEqual(self.nodes(), "P:a=1 P:c=3.0 PX:b=9.99 Q:a='text'")
        self.put(":P", '{"name":"a","n":2.0}\n{"name":"b","_x":1}\n{"name":"c","n":"3"}\n', "upsert")
        self.assertEqual(self.nodes(), "P:a=2.0 P:c='3' PX:b=9.99 Q:a='text'")
        self.put(":P", '{"name":"b","n":4}\n', "upsert")
        self.assertEqual(self.ask("MATCH (n:X) RETURN properties(n)"), [[{"name": "b", "n": 4, "_x": 1}]])
        self.put(":P", "name,_x,code\nb,,7\n", "upsert")
        self.assertEqual(self.ask("MATCH (n:X) RETURN properties(n)"), [[{"name": "b", "n": 4, "code": 7}]])
        self.assertEqual(self.refusal(":P", "name\nz\n", "delete"), "NOT_FOUND")
        self.assertEqual(self.refusal(":Q", "name\na\n", "upsert"), "CONSTRAINT_NULL")
        self.put("P", "name\na\n", "delete", detach=True)
        self.assertEqual((self.nodes(), self.edges()), ("P:c='3' PX:b=4 Q:a='text'", ""))

    def test_sync_and_overwrite_spare_other_labels(self) -> None:
        self.put(":P", "name,n\na,1\nb,5\nc,3\n", "sync")
        self.assertEqual(self.nodes(), "P:a=1 P:c=3 PX:b=5 Q:a='text'")
        commits = len(self.graph.log())
        self.put(":P", "name,n\na,1\nb,5\nc,3\n", "sync")
        self.assertEqual(len(self.graph.log()), commits)
        self.put("K", "from,to,w\na,c,2\na,c,3\n", "sync")
        self.assertEqual(self.edges(), "aKc=2 aKc=3 aLb=None")
        self.assertEqual(self.refusal("K", "from,to,w\na,c,4\n", "upsert"), "KEY_CONFLICT")
        self.put("K", "from,to,w\nb,a,4\n", "overwrite")
        self.put(":P", "name\na\nb\n", "overwrite")
        self.assertEqual((self.nodes(), self.edges()), ("P:a=None PX:b=None Q:a='text'", "aLb=None bKa=4"))
        self.assertEqual(self.refusal(":P", "name\n", "sync"), "CONSTRAINT_CHECK")
        self.assertEqual(self.refusal(":P", "name\na\n", "sync"), "CONSTRAINT_ENDPOINT")
        self.put(":New", "name\nz\n", "overwrite")
        self.put(":P", "name\na\n", "sync", detach=True)
        self.assertEqual((self.nodes(), self.edges()), ("New:z=None P:a=None Q:a='text'", ""))

    def test_endpoints_by_unique_value(self) -> None:
        self.graph.load({"K": [{"from": "c", "to": "b", "w": 2}], "P": [{"name": "c"}]})
        self.put("P_K_P_X", "from,to,w\na,b,1.5\n", "upsert")
        self.assertEqual(self.edges(), "aKb=1.5 aLb=None cKb=2")
        self.put("K", "from.name,to.name\na,b\n", "delete")
        self.ask("CREATE CONSTRAINT FOR (q:Q) REQUIRE q.name IS UNIQUE")
        self.assertEqual(self.refusal("K", "from,to\na,b\n"), "CONSTRAINT_ENDPOINT")
        self.put(":M", ":START_ID(Q),to\na,b\n")
        self.assertEqual(self.edges(), "aLb=None aMb=None cKb=2")
        self.assertEqual(self.ask("MATCH (n)-[:M]->() RETURN labels(n)"), [[["Q"]]])

    def test_a_rule_before_the_data_decides_no_type(self) -> None:
        self.ask("CREATE CONSTRAINT FOR (t:T) REQUIRE t.id IS UNIQUE")
        self.put("T", "id\n30\n9\n")
        self.put("T", "id\nx\n", allow="value-unfit")
        self.put(":R", '{"from":30,"to":{"id":"x"}}\n')
        self.assertEqual(self.ask("MATCH (a)-[:R]->(b) RETURN a.id, b.id"), [[30, "x"]])
        self.assertEqual(self.refusal("T", "id\nx\n"), "CONSTRAINT_UNIQUE")

    def test_duplicates_across_types(self) -> None:
        self.assertEqual(self.refusal("P", "name\nb\n", dry_run=True), "CONSTRAINT_UNIQUE")
        self.write("p.csv", "name,n\nb,1\nc,2\nc,3\nd\n")
        self.run_program("load", "G", "P=p.csv", "--on-error", "skip", "--rejects", "bad.jsonl")
        self.assertEqual(self.nodes(), "P:a=1 P:c=2 PX:b=2 Q:a='text'")
        self.assertEqual(
            [(row["line"], row["code"], row["record"]) for row in map(json.loads, self.read("bad.jsonl").splitlines())],
            [(2, "CONSTRAINT_UNIQUE", "b,1"), (4, "CONSTRAINT_UNIQUE", "c,3"), (5, "INPUT_SYNTAX", "d")],
        )

    def test_a_concurrent_write_is_matched_again_and_a_retry_is_not(self) -> None:
        self.write("p.csv", "name,n\na,7\n")
        words = ["load", "G", ":P=p.csv", "--mode", "upsert", "--op-id", str(uuid.uuid4())]
        process = self.start(*words, env={"SLUICE_FAILPOINT": "load.after_edits=stop@1"})
        stopped = self.stopped_process(process)
        self.ask("MATCH (p:P {name: 'a'}) SET p.name = 'renamed'")
        os.kill(stopped, signal.SIGCONT)
        self.assertEqual(self.finish(process).code, 0)
        self.ask("MATCH (p:P {name: 'a'}) SET p.n = p.n + 1")
        self.done(*words)
        self.assertEqual(self.nodes(), "P:a=8 P:renamed=1 PX:b=2 Q:a='text'")

    def load_beside(self, statement: str, *words: str, point: str = "load.after_edits") -> Any:
        self.write("p.csv", "name,n\na,7\nb,2\nc,7\n")
        process = self.start("load", "G", ":P=p.csv", "--json", *words, env={"SLUICE_FAILPOINT": point + "=stop@1"})
        stopped = self.stopped_process(process)
        self.ask(statement)
        os.kill(stopped, signal.SIGCONT)
        return self.finish(process)

    def count_bindings(self, statement: str, *words: str) -> int:
        """Of a load, if the statement commits after its first plan."""
        trace = self.path(self.write("trace", ""))
        stop = {"SLUICE_FAILPOINT": "load.after_edits=stop@1", "SLUICE_FAILPOINT_TRACE": str(trace)}
        process = self.start("load", "G", *words, env=stop)
        stopped = self.stopped_process(process)
        self.ask(statement)
        os.kill(stopped, signal.SIGCONT)
        self.assertEqual(self.finish(process).code, 0)
        return self.read("trace").count("load.after_binding")

    def test_only_a_change_of_a_sought_value_costs_a_second_binding(self) -> None:
        self.write("p.csv", "name,n\na,7\nb,2\nc,7\n")
        for statement, bindings in (
            ("CREATE (:P {name: 'c'})", 2),
            ("MATCH (p:P {name: 'a'}) SET p.n = 0", 1),
            ("CREATE (:P {name: 'd', n: 0})", 1),
            ("MATCH (p:P {name: 'd'}) SET p.name = 'e'", 1),
            ("MATCH (p:P {name: 'e'}) DELETE p", 1),
            ("MATCH (p:P {name: 'b'}) REMOVE p:X", 2),
        ):
            with self.subTest(statement):
                self.ask("MATCH (p:P {name: 'a'}) SET p.n = 1")
                self.assertEqual(self.count_bindings(statement, ":P=p.csv", "--mode", "upsert"), bindings)
        self.assertEqual(self.nodes(), "P:a=7 P:b=2 P:c=7 Q:a='text'")

    def test_an_endpoint_is_the_node_that_has_its_value_at_the_commit(self) -> None:
        self.write("e.csv", "from.name,to.name,w\nb,b,5\n")
        swap = "MATCH (p:P {name: 'b'}) SET p.name = 'old' CREATE (:P {name: 'b'})"
        self.assertEqual(self.count_bindings(swap, ":K=e.csv"), 2)
        self.assertIn("bKb=5", self.edges())

    def test_an_overwrite_survives_a_new_schema_but_not_a_change_of_its_rows(self) -> None:
        result = self.load_beside("CREATE (:P {name: 'z'})", "--mode", "overwrite")
        self.assertEqual(result.error["code"], "WRITE_CONFLICT")
        self.load_beside("CREATE INDEX FOR (z:Z) ON (z.n)", "--mode", "overwrite")
        self.assertEqual(self.nodes(), "P:a=7 P:c=7 PX:b=2 Q:a='text'")

    def test_a_retry_finds_the_commit_that_it_recovers(self) -> None:
        words = ["load", "G", "P=" + self.write("p.csv", "name,n\nc,1.5\n"), "--op-id", str(uuid.uuid4())]
        scratch = self.path("scratch")
        os.mkdir(scratch)
        self.finish(self.start(*words, env={"SLUICE_FAILPOINT": "arm.after=killpool", "TMPDIR": str(scratch)}))
        self.assertEqual((os.listdir(scratch), self.nodes()), ([], "P:a=1 PX:b=2 Q:a='text'"))
        self.assertTrue(self.done(*words, "--json").document["repeated"])
        self.assertEqual(self.nodes(), "P:a=1 P:c=1.5 PX:b=2 Q:a='text'")

    def test_a_filtered_sync_spares_other_labels(self) -> None:
        self.put(":P", "name,n\na,5\n", "sync", where="name = 'a'")
        self.assertEqual(self.nodes(), "P:a=5 PX:b=2 Q:a='text'")
        self.put("K", "from,to,w\na,b,1\na,b,2\n", "sync", where="w = null or w > 0")
        self.assertEqual(self.edges(), "aKb=1 aKb=2 aLb=None")

    def test_a_filter_names_the_node_that_has_its_value_at_the_commit(self) -> None:
        self.ask("MATCH (a:P {name: 'a'}) CREATE (:P {name: 'c'})-[:M]->(a)")
        [[a]] = [row.values() for row in self.graph.to_arrow(":P", columns=["_id"], where="name = a").to_pylist()]
        words = "P_M_P=e.csv", "--mode", "sync", "--where", "from in (a, c)"
        self.enterContext(mock.patch.dict(self.environment, SLUICE_TEST_BULK="1"))  # any load is worth a redo
        for id, old, new, others in (5, "c", "d", " dMa=None"), (6, "d", "c", ""):
            self.write("e.csv", f"from,to,_id\n{a},{a},{id}\n")  # by ids, so that only the filter reads a name
            rename = f"MATCH (p:P {{name: '{old}'}}) SET p.name = '{new}'"
            self.assertEqual(self.count_bindings(rename, *words), 1)  # a leader that crashed would bind again
            self.assertEqual(self.edges(), "aKb=1 aLb=None aMa=None" + others)

    def test_a_stranded_relationship_is_named_with_its_line(self) -> None:
        self.write("p.csv", "name\na\n")
        self.write("e.csv", "from.name,to.name,w\na,a,2\na,b,1\n")
        said = self.finish(self.start("load", "G", ":P=p.csv", ":K=e.csv", "--mode", "sync", "--detach")).err
        self.assertIn('e.csv:3: edge (:P {name: "a"})-[:K]->(:P:X {name: "b"}) would lose an endpoint', said)

    def test_a_scan_loads_back_unchanged(self) -> None:
        self.ask("CREATE (:S:T {i: 10, f: 1.5, l: [1]}), (:S:T {i: 9.99, f: 3, l: [1.5]})")
        name, query = "S_T" if self.own_types else "shared", "MATCH (s:S) RETURN s.i, s.f, s.l ORDER BY s.i"
        for form in ("csv", "jsonl"):
            self.put(name, self.done("scan", "G", name, "--format", form).out, "sync")
            self.assertEqual(repr(self.ask(query)), "[[9.99, 3, [1.5]], [10, 1.5, [1]]]")

    def test_rules_survive_an_export_and_evolving(self) -> None:
        self.done("export", "G", "files")
        self.done("init", "copy", "--open")
        self.done("import", "copy", "files")
        self.assertEqual(self.done("schema", "show", "copy").out, self.done("schema", "show", "G").out)
        self.done("load", "copy", "Z=" + self.write("z.csv", "id\n1\n"), "--evolve")
        self.refused(4, "import", "copy", self.write("P.csv", "name\nb\n"))


class SharedTypes(OwnTypes):
    own_types = 0

    def test_the_id_of_another_label_is_refused(self) -> None:
        other = next(row["_id"] for row in self.rows("shared") if row["_labels"] == ["Q"])
        self.assertEqual(self.refusal("P", f"_id,name\n{other},z\n", "upsert"), "KEY_CONFLICT")
        self.assertEqual(self.refusal("P", f"_id\n{other}\n", "delete"), "NOT_FOUND")

    def test_a_label_column_cannot_match_generated_keys(self) -> None:
        self.refused(2, "import", "G", self.write("n.csv", "name:ID,:LABEL\nz,P\n"), "--mode", "sync")

    def test_a_property_has_one_value(self) -> None:
        key = next(row["_id"] for row in self.rows("shared") if row["_labels"] == ["P"])
        self.put("shared", json.dumps({"_id": key, "_extra": {"n": "x"}}), "upsert")
        self.assertEqual(self.nodes(), "P:a='x' PX:b=2 Q:a='text'")
        self.put("shared", json.dumps({"_id": key, "n": 5, "_extra": {"n": "y"}}), "upsert")
        self.assertEqual([(row["n"], row["_extra"]) for row in self.rows("shared") if row["_id"] == key], [(5, None)])


class Imports(ProgramTest):
    def ask(self, text: str) -> list[list[Any]]:
        return [list(row.values()) for row in self.done("query", "G", text, "--format", "jsonl").lines]

    def take(self, text: str, *words: str) -> None:
        self.done("import", "G", self.write("n.csv", text), *words)

    def test_labels_and_values_of_a_later_import(self) -> None:
        self.take("id:ID,:LABEL,a\n1,P,x\n2,P,\n3,Q,y\n")
        self.take("id:ID,:LABEL\n1,P;X\n", "--mode", "upsert", "--evolve")
        self.take("id:ID,:LABEL\n2,P;Y\n", "--mode", "upsert", "--evolve")
        self.take("id:ID,:LABEL,a\n1,X;P,\n3,Q,y\n", "--mode", "upsert")
        query = "MATCH (n:P) RETURN n:X, n:Y, n.a ORDER BY n.id"
        self.assertEqual(self.ask(query), [[True, False, None], [False, True, None]])
        self.take("id:ID,:LABEL\n1,P\n", "--mode", "upsert")
        self.assertEqual(self.ask(query), [[False, False, None], [False, True, None]])

    def test_only_an_inferred_empty_column_takes_another_type(self) -> None:
        self.take("id,a,b:string,c\n1,,,x\n")
        self.take("id,a,b,c\n1,10,10,10\n", "--mode", "sync", "--evolve")
        self.assertEqual(self.ask("MATCH (n) RETURN n.a, n.b, n.c"), [[10, "10", "10"]])

    def test_an_index_before_the_data_decides_no_type(self) -> None:
        self.done("init", "G", "--open")
        self.ask("CREATE INDEX FOR (p:P) ON (p.id)")
        self.take("id:ID,:LABEL\n1,P\n2,Q\n")
        self.assertEqual(self.ask("MATCH (n:P) RETURN n.id"), [[1]])

    def test_many_relationship_types_share_types(self) -> None:
        header = ":START_ID,:END_ID,:TYPE\n"
        edges = "".join(f"{a},{b},R{i}\n" for i in range(260) for a in (1, 2) for b in (1, 2))
        self.take("id:ID,:LABEL\n1,A\n2,B\n", self.write("e.csv", header + edges))
        self.assertEqual(len(json.loads(self.done("schema", "show", "G").out)["edges"]), 1)
        query = "MATCH (:A)-[r]->(:B) RETURN count(r), count(DISTINCT type(r))"
        self.take(header + "1,2,R7\n1,2,R7\n1,2,NEW\n", "--mode", "sync", "--allow", "reading-changed")
        self.assertEqual(self.ask(query), [[262, 261]])
        self.take(header + "1,2,R7\n", "--mode", "overwrite")
        self.assertEqual(self.ask(query), [[261, 261]])
        self.done("load", "G", "R8=" + self.write("r.csv", "from,to\n2,1\n"), "--mode", "sync")
        self.assertEqual(self.ask("MATCH ()-[r]->() RETURN count(r)"), [[1035]])
        self.refused(2, "load", "G", "R8=r.csv", "--mode", "delete")

    def test_many_labels_share_a_type_unless_their_values_clash(self) -> None:
        header = "id:ID(S),:LABEL,v\n"
        edges = "".join(f"{a},{b},R{i}\n" for i in range(250) for a in (1, 2, 3) for b in (1, 2, 3))
        nodes = header + "1,A,1\n2,B;X,2\n3,C,x\n4,A,4\n"
        file = self.write("e.csv", ":START_ID(S),:END_ID(S),:TYPE\n" + edges)
        self.take(nodes, file)
        self.assertEqual(sorted(json.loads(self.done("schema", "show", "G").out)["nodes"]), ["C", "shared_S"])
        log = self.done("log", "G").out
        self.take(nodes, file, "--mode", "sync")
        self.assertEqual(self.done("log", "G").out, log)
        self.done("import", "G", self.write("some.csv", header + "1,A;Y,5\n3,C,x\n"), "--mode", "sync", "--evolve")
        self.assertEqual(
            self.ask("MATCH (n) RETURN labels(n), n.v ORDER BY n.id"), [[["A", "Y"], 5], [["B", "X"], 2], [["C"], "x"]]
        )
        self.assertEqual(self.ask("MATCH ()-[r]->() RETURN count(r)"), [[2250]])


main()
