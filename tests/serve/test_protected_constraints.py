"""No commit of the role `write` removes or weakens a constraint or changes a merge rule, by any operation."""

import os
import signal
from typing import Any

import support.package  # noqa: F401
import sluice
from gateway import ApiTest, Reply
from support.program import main
from support.s3 import shared_server, without_aws

UNIQUE = "CREATE CONSTRAINT FOR (p:Person) REQUIRE p.name IS UNIQUE"
PROPERTIES = {"id": "int64", "a": "int32", "b": "string?", "c": "string?"}
CHECKS = {"a": {"min": 0, "max": 9}, "c": {"pattern": "x+"}}


def schema(edge: Any = None, open: bool = False, **node: Any) -> Any:
    nodes = {"N": {"key": "id", "properties": PROPERTIES, "unique": [["a", "b"]], "checks": CHECKS, **node}, "M": {}}
    link = {"from": "N", "to": "N", "key": [], "cardinality": {"out": "0..2", "in": "0..2"}, **(edge or {})}
    return {"open": open, "nodes": nodes, "edges": {"E": {k: v for k, v in link.items() if v is not None}}}


WEAKER = [
    ("unique constraint of N.a", schema(unique=[["a", "b", "c"]])),
    ("key of N", schema(key=["id", "a"])),
    ("not-null constraint of N.a", schema(properties={**PROPERTIES, "a": "int32?"})),
    ("check of N.a", schema(checks={**CHECKS, "a": {"min": 1, "max": 10}})),
    ("check of N.c", schema(checks={"a": CHECKS["a"]}, properties={**PROPERTIES, "c": "int64?"})),
    ("cardinality of E", schema({"cardinality": {"out": "0..1", "in": "0..3"}})),
    ("key of E", schema({"key": None})),
    ("key of E", {**schema(), "edges": {}}),
    ("endpoint types of E", schema({"to": "M"})),
    ("closed schema", schema(open=True)),
]
NOT_WEAKER = [
    schema(unique=[["b"]]),
    schema(key="a", unique=[["id"]]),
    schema(properties={**PROPERTIES, "a": "int64", "d": "date?"}),
    schema({"cardinality": {"out": "0..1", "in": "0..2"}}, checks={**CHECKS, "a": {"min": 1, "max": 9}}),
    schema(
        key="no",
        properties={"no": {"type": "int64", "renamed_from": "id"}, "a": "int32", "b": "string?", "c": "string?"},
    ),
]


class ProtectedConstraints(ApiTest):
    def open(self, declared: Any = None, path: str = "G", failpoint: str = "") -> None:
        self.init(declared or {"open": True, "nodes": {}}, path)
        self.configure_api("G")
        self.write("c.json", self.read("c.json").replace('"path": "G"', f'"path": "{path}"'))
        self.serve(env={"SLUICE_FAILPOINT": failpoint})
        self.admin, self.writer = (sluice.connect(self.url(), token="G-" + role) for role in ("admin", "write"))
        self.addCleanup(self.admin.close)
        self.addCleanup(self.writer.close)

    def head(self) -> str:
        return self.admin.log(limit=1)[0].commit

    def denied(self, constraint: str, function: Any, *arguments: Any) -> None:
        head = self.head()
        with self.assertRaisesRegex(sluice.SluiceError, constraint) as caught:
            function(*arguments)
        self.assertEqual((caught.exception.code, caught.exception.committed, self.head()), ("PERMISSION", False, head))

    def test_each_kind_of_constraint(self) -> None:
        self.open(schema())
        for number, (constraint, changed) in enumerate(WEAKER + [("", each) for each in NOT_WEAKER]):
            with self.subTest(number=number):
                source, target = f"source{number}", f"target{number}"
                self.writer.create_branch(source)
                self.admin.apply_schema(changed, branch=source, allow="rule-dropped")
                if constraint:
                    self.denied(constraint, self.writer.merge, source)
                else:
                    self.writer.create_branch(target)
                    self.writer.merge(source, into=target)
                    self.assertEqual(self.writer.schema(branch=target), self.writer.schema(branch=source))

    def reverts_and_merges(self) -> None:
        empty = self.head()
        self.writer.query("CREATE (:Person {name: 'Ada'})")
        unconstrained = self.head()
        self.writer.create_branch("early")
        self.admin.query(UNIQUE)
        self.admin.query("CREATE CONSTRAINT FOR (c:City) REQUIRE c.code IS UNIQUE")
        constrained = self.head()
        for place in (empty, unconstrained):
            self.denied("Person.name", self.writer.revert, place)
        self.writer.query("CREATE (:Person:Guest {name: 'Ada'})", branch="early")
        self.assertRaises(sluice.MergeConflict, self.writer.merge, "early")
        self.writer.query("MATCH (g:Guest) REMOVE g:Person", branch="early")
        self.writer.merge("early")
        self.writer.create_branch("loose")
        self.admin.query("DROP CONSTRAINT Person_name", branch="loose")
        # The first value replaces City.code with a property of another type.
        self.writer.query("CREATE (:Person:Guest {name: 'Bo', age: 3})-[:IN]->(:City {code: 7}), (:Pet)")
        self.denied("Person.name", self.writer.merge, "loose")
        self.writer.merge("loose", dry_run=True)
        self.assertEqual(self.writer.revert(constrained).deleted, 5)
        self.admin.revert(unconstrained)
        self.assertEqual(self.writer.query("SHOW CONSTRAINTS").all(), [])
        self.writer.revert(constrained)
        self.assertEqual(len(self.writer.query("SHOW CONSTRAINTS").all()), 2)
        with sluice.connect("G", socket=self.socket_path) as owner:
            owner.revert(empty)

    def test_an_open_graph(self) -> None:
        self.open()
        self.reverts_and_merges()

    def test_the_rules_of_labels(self) -> None:
        node = {"properties": {"k": "int64?"}}
        closed = {"nodes": {"P": {**node, "unique": [["k"]]}, "X": {**node, "labels": ["P", "X"]}}}
        self.open(closed)
        confined = self.head()
        self.admin.apply_schema({**closed, "open": True})
        self.denied("P.k", self.writer.revert, confined)
        self.writer.query("CREATE (:Q {k: 1})")
        self.admin.query("CREATE CONSTRAINT Q_k FOR (q:Q) REQUIRE q.k IS UNIQUE")
        declared = self.head()
        self.writer.query("CREATE (:Q {k: 'text'})")  # relaxes the tuple
        self.writer.create_branch("loose")
        self.admin.query("DROP CONSTRAINT Q_k", branch="loose")
        self.denied("Q.k", self.writer.merge, "loose")
        self.assertEqual(self.writer.revert(declared).deleted, 1)

    def merge_rules(self) -> None:
        count = "MERGE (p:P {k: 1}) SET p.n = coalesce(p.n, 0) + 1, p.s = $s"
        without = self.head()
        self.writer.create_branch("older")
        self.admin.set_merge_rules({"n": "sum"})
        self.writer.create_branch("agent")
        for change in {"s": "theirs"}, {"n": None}:
            self.denied("role admin", lambda rules=change: self.writer.set_merge_rules(rules, branch="agent"))
        self.denied("merge rules", lambda: self.writer.revert(without, branch="agent"))
        self.writer.merge("main", into="older")
        self.assertEqual(self.writer.schema(branch="older")["merge_rules"]["n"], "sum")
        self.admin.set_merge_rules({"s": "theirs"}, branch="older")
        self.denied("merge rules", self.writer.merge, "older")
        self.denied("merge rules", lambda: self.writer.merge("older", into="agent"))
        for branch in "main", "agent":
            self.writer.query(count, {"s": branch}, branch=branch)
        with self.assertRaises(sluice.MergeConflict) as caught:
            self.writer.merge("agent")
        self.assertEqual(caught.exception.by_property, {"s": 1})
        self.assertEqual(self.writer.merge("agent", rules={"P.s": "min"}).settled, 2)
        self.assertEqual(tuple(self.writer.query("MATCH (p:P) RETURN p.n, p.s").single()), (2, "agent"))

    def test_merge_rules(self) -> None:
        self.open()
        self.merge_rules()
        self.assertEqual(self.ask("POST", "schema_apply", merge_rule=["s=max", "n=none"]).status, 200)
        for words in ("schema", "apply", "G", "--merge-rule", "k=min"), ("merge", "G", "agent", "--rule", "n=sum"):
            result = self.finish(self.start(*words))
            self.assertEqual(result.code, 0, result.err)
        self.assertEqual(self.writer.schema()["merge_rules"], {"k": "min", "s": "max"})

    def test_an_object_store(self) -> None:
        store = shared_server()
        self.environment = {**without_aws(self.environment), **store.environment}
        self.environment["SLUICE_CACHE_DIR"] = self.path("cache")
        self.open({"open": True, "merge_rules": {"t": "max"}}, path=f"s3://{store.make_bucket()}/G")
        self.reverts_and_merges()
        self.merge_rules()

    def test_a_constraint_that_is_added_during_a_revert(self) -> None:
        self.open(failpoint="prepare.after_plan=stop@1")
        empty = self.head()
        with sluice.Graph.open(self.path("G")) as direct:
            direct.query("CREATE (:Person {name: 'Ada'})")
            connection = self.send("POST", "revert", token="G-write", to=empty)
            runner = self.stopped()
            direct.query(UNIQUE)
        os.kill(runner, signal.SIGCONT)
        self.assertEqual(Reply(connection.getresponse()).outcome, (403, "PERMISSION"))
        self.assertEqual(len(self.writer.query("SHOW CONSTRAINTS").all()), 1)


if __name__ == "__main__":
    main()
