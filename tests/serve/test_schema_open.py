"""A refusal that an open schema would not make names the command that opens it, in the spelling of each interface."""

import json
import re
import shlex

import support.package  # noqa: F401
import sluice
from managed import ManagedTest
from support.program import main

SCORE = "MATCH (p:P) SET p.region = 1"
REGION = json.dumps({"op": "update", "node": "P", "key": 1, "set": {"region": 1}})
CURED = (
    ("query", SCORE),
    ("query", "MATCH (p:P) SET p.nam = 1"),
    ("query", "MATCH (p:P) SET p:X"),
    ("query", "MATCH (p:P) CREATE (p)-[:R]->(p)"),
    ("query", "CREATE INDEX FOR ()-[r:R]-() ON (r.x)"),
    ("load", "Zone=P.csv"),
    ("load", ":Zone=P.csv"),
    ("mutate", "property.jsonl"),
    ("mutate", "label.jsonl"),
)


class SchemaOpen(ManagedTest):
    def import_graph(self) -> None:
        self.write("P.csv", "id,name\n1,x\n")
        self.done("import", "closed", "P.csv")

    def test_the_hint_leads_to_a_write_that_succeeds(self) -> None:
        self.import_graph()
        self.write("property.jsonl", REGION)
        self.write("label.jsonl", json.dumps({"op": "insert", "node": ":Zone", "set": {"region": 1}}))
        for number, (command, operand) in enumerate(CURED):
            with self.subTest(operand=operand):
                self.done("branch", "create", "closed", branch := f"b{number}")
                words = (command, "closed", operand, "--branch", branch)
                (hinted,) = re.findall(r"`sluice (schema open .*?)`", self.run_program(*words).err)
                self.done(*shlex.split(hinted))
                self.done(*words)
        self.assertEqual(self.done(*shlex.split(hinted)).out, "nothing to do\n")
        self.assertNotIn("open", self.done("schema", "show", "closed").out)

    def test_in_python_and_through_a_host(self) -> None:
        self.import_graph()
        schema = json.loads(self.done("schema", "show", "closed").out)
        self.manage()
        self.operator.create("hosted", schema)
        tokens = {role: self.operator.grant("hosted", role, role=role)["token"] for role in ("write", "admin")}
        writer, admin = (self.enterContext(sluice.connect(self.url("hosted"), token=each)) for each in tokens.values())
        admin.query("CREATE (:P {id: 1, name: 'x'})")
        self.fails("PERMISSION", writer.open_schema)
        answer = self.ask("POST", "/v1/graphs/hosted/mutate", REGION, {"Content-Type": "application/x-ndjson"},
                          token=tokens["admin"])
        self.assertIn("POST schema_open", answer.body.decode())
        for graph in (self.enterContext(sluice.Graph.open(self.path("closed"))), admin):
            graph.create_branch("side")
            self.assertIn("graph.open_schema()", self.fails("INPUT_SYNTAX", graph.query, SCORE).hint)
            refusal = self.fails("INPUT_SYNTAX", graph.query, SCORE, branch="side")
            self.assertIn("graph.open_schema(branch='side')", refusal.hint)
            first = graph.open_schema(branch="side", operation="once")
            graph.query(SCORE, branch="side")
            self.assertEqual(graph.open_schema(branch="side", operation="once").commit, first.commit)
            self.assertIsNone(graph.open_schema(branch="side").commit)
            graph.merge("side")
            self.assertEqual(graph.query("MATCH (p:P) RETURN p.region").single()[0], 1)
        self.end()

    def test_a_hosted_merge_warns_of_look_alikes(self) -> None:
        self.manage()
        self.operator.create("hosted", open=True)
        token = self.operator.grant("hosted", "write", role="write")["token"]
        graph = self.enterContext(sluice.connect(self.url("hosted"), token=token))
        graph.create_branch("side")
        for branch in ("main", "side"):
            graph.query("CREATE (:Tag {name: 'red'})", branch=branch)
        with self.assertLogs("sluice.merge") as logged:
            graph.merge("side", dry_run=True, strict=False)
        graph.merge("side", pair=logged.output[0].rpartition("--pair ")[2])
        self.assertEqual(graph.query("MATCH (t:Tag) RETURN count(*)").single()[0], 1)
        self.end()


if __name__ == "__main__":
    main()
