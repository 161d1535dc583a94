"""A property's column and its member of _extra are one value; labels and removed types across merges and reverts."""

from typing import Any

from support.program import ProgramTest, main


class Case(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.done("init", "G", "--open")

    def query(self, text: str, branch: str = "main") -> list[list[Any]]:
        return list(self.done("query", "G", text, "--format", "typed", "--branch", branch).lines[1:-1])

    def nodes(self, branch: str = "main") -> list[Any]:
        return [row[0] for row in self.query("MATCH (n) RETURN properties(n) ORDER BY n.k", branch)]

    def fails(self, said: str, *words: str) -> None:
        result = self.run_program(*words)
        self.assertNotEqual(result.code, 0, words)
        self.assertIn(said, result.err + result.out)

    def diverge(self, ours: str, theirs: str) -> None:
        self.done("branch", "create", "G", "side")
        self.query(ours)
        self.query(theirs, "side")

    def schema(self, properties: dict[str, Any], **members: Any) -> str:
        """The current schema with these properties of P replaced; None drops one."""
        schema = {**self.done("schema", "show", "G").document, **members}
        merged = {**schema["nodes"]["P"]["properties"], **properties}
        schema["nodes"]["P"]["properties"] = {name: value for name, value in merged.items() if value}
        return self.write("s.json", schema)


class Merges(Case):
    def test_a_column_conflicts_with_its_member(self) -> None:
        self.query("CREATE (:P {k: 1}), (:P {k: 2, y: 0}), (:P {k: 3, y: 'a'}), (:P {k: 4, d: duration('P1D')})")
        self.query("MATCH (n {k: 2}) REMOVE n.y")
        change = "MATCH (a {k: 1}), (b {k: 2}), (c {k: 3}), (d {k: 4}) SET a.x = %s, b.y = %s, c.y = %s, d.d = %s"
        self.diverge(change % (1, 5, 5, "null"), change % ("duration('P1D')", "'s'", "null", "duration('P2D')"))
        self.fails("4 conflicts", "merge", "G", "side")
        self.done("merge", "G", "side", "--on-conflict", "theirs")
        self.assertEqual(self.nodes(), self.nodes("side"))

    def test_members_and_labels_merge_one_by_one(self) -> None:
        self.query("CREATE (n:P {k: 1, x: 1, y: 1, `a b`: 1, `c d`: 1, `$date`: 1})-[:R {`a b`: 1}]->(n)")
        self.query("MATCH (n) SET n:Old")
        self.diverge(
            "MATCH (n)-[r]->() SET n:A, n.x = 's', n.`a b` = null, n.`e f` = 2, r.`c d` = 2",
            "MATCH (n)-[r]->() SET n:B, n.y = 't', n.`c d` = 3, n.`e f` = 2, r.`a b` = null REMOVE n:Old",
        )
        self.done("merge", "G", "side")
        self.assertEqual(self.nodes(), [{"k": 1, "x": "s", "y": "t", "c d": 3, "e f": 2, "$date": 1}])
        ((labels, edge),) = self.query("MATCH (n)-[r]->() RETURN labels(n), properties(r)")
        self.assertEqual((sorted(labels), edge), (["A", "B", "P"], {"c d": 2}))
        self.clean()

    def test_labels_merge_with_those_of_the_type(self) -> None:
        self.query("CREATE (:P {k: 1})")
        self.diverge("MATCH (n) SET n:Z", "MATCH (n) SET n:B")
        self.done("merge", "G", "side")
        self.assertEqual(self.query("MATCH (n:B:P:Z) RETURN size(labels(n))"), [[3]])

    def test_nothing_escapes_a_new_constraint(self) -> None:
        self.query("CREATE (:P {k: 1}), (:Q {k: 1})")
        self.diverge("CREATE CONSTRAINT FOR (p:P) REQUIRE p.k IS UNIQUE", "CREATE (:P {k: 'a'}), (:P {k: 'a'})")
        self.fails("violate a constraint", "merge", "G", "side")
        for change in ("MATCH (n {k: 'a'}) DELETE n CREATE (:P:Z {k: 1})", "MATCH (z:Z), (q:Q) DELETE z SET q:P"):
            self.query(change, "side")
            self.fails("violate a constraint", "merge", "G", "side")
            self.fails("violate a constraint", "merge", "G", "main", "--into", "side")
        self.query("MATCH (q:Q) REMOVE q:P", "side")
        self.done("merge", "G", "side")

    def test_a_rename_does_not_leave_the_other_branch_s_member(self) -> None:
        self.query("CREATE (:P {k: 1, x: 1})")
        self.diverge("RETURN 1", "MATCH (n) SET n.x = 's'")
        self.done("schema", "apply", "G", self.schema({"x": None, "y": {"type": "int64?", "renamed_from": "x"}}))
        self.fails("_extra", "merge", "G", "main", "--into", "side")
        self.done("merge", "G", "side")
        found = self.done("query", "G", "MATCH (n) RETURN properties(n) AS p", "--json").document
        self.assertEqual(found, {"p": {"k": 1, "y": "s"}})


class Reverts(Case):
    def test_what_is_added_again_is_empty(self) -> None:
        self.query("CREATE (:P {k: 1}), (:P {k: 2})")
        for _ in range(2):
            self.query("MATCH (a {k: 1}) CREATE (a)-[:R]->(a), (:T {k: 3})")
            self.query("CREATE CONSTRAINT FOR (p:P) REQUIRE p.k IS UNIQUE")
            self.assertEqual(self.query("MATCH (t:T), ()-[r]->(:P {k: 1}) RETURN count(*)"), [[1]])
            self.done("revert", "G", "--to", "2")
        self.clean()

    def test_a_merged_revert(self) -> None:
        self.query("CREATE (:P {k: 1})")
        self.query("MATCH (p) SET p.x = 1 CREATE (p)-[:R]->(:T {k: 2})")
        for branch in ("side", "ahead", "apart"):
            self.done("branch", "create", "G", branch)
        self.done("revert", "G", "--to", "2")
        self.query("CREATE (:U {k: 4})", "apart")
        for branch, more in (("ahead", []), ("apart", [{"k": 4}])):
            self.done("merge", "G", "main", "--into", branch)
            self.query("MATCH (p:P) CREATE (p)-[:R]->(:T {k: 3}), (:P {k: 2, x: 2})", branch)
            self.assertEqual(self.nodes(branch), [{"k": 1}, {"k": 2, "x": 2}, {"k": 3}, *more])
        self.query("CREATE (:T {k: 5})", "side")
        self.done("merge", "G", "side")
        self.assertEqual(self.nodes("main"), [{"k": 1}, {"k": 5}])
        self.clean()


class Columns(Case):
    def setUp(self) -> None:
        super().setUp()
        self.query("CREATE (:P {k: 1, x: 1}), (:P {k: 2, x: 's', `$date`: 1}), (:P {k: 3, x: 't'})")
        self.ids = {row["k"]: row["_id"] for row in self.rows("P", "G")}

    def test_schema_changes_that_would_miss_members(self) -> None:
        checked = self.done("schema", "show", "G").document
        checked["nodes"]["P"]["checks"] = {"x": {"min": 0}}
        self.fails("_extra", "schema", "apply", "G", self.write("s.json", checked))
        self.done("schema", "apply", "G", self.schema({"k": None, "j": {"type": "int64?", "renamed_from": "k"}}))

    def test_writing_the_column_removes_the_member(self) -> None:
        for value in (7, None):
            record = {"op": "update", "node": "P", "key": self.ids[2], "set": {"x": value}}
            self.done("mutate", "G", self.write("m.jsonl", record))
        self.load("P=" + self.write("u.jsonl", {"_id": self.ids[3], "k": 4}), "--mode", "upsert")
        self.assertEqual(self.nodes()[2], {"k": 4, "x": "t"})
        self.load("P=" + self.write("u.jsonl", {"_id": self.ids[3], "x": None}), "--mode", "upsert")
        self.assertEqual(self.nodes(), [{"k": 1, "x": 1}, {"k": 2, "$date": 1}, {"k": 4}])
        self.assertNotIn("_extra", self.done("sql", "G", "SELECT sum(x) FROM P").err)
        self.clean()

    def test_a_load_cannot_put_a_unique_property_there(self) -> None:
        self.query("CREATE CONSTRAINT FOR (p:P) REQUIRE p.k IS UNIQUE")
        self.fails("k has a constraint", "load", "G", "P=" + self.write("u.jsonl", {"_extra": {"k": 1}}))

    def test_a_closed_schema_gets_no_new_property(self) -> None:
        self.done("schema", "apply", "G", self.schema({}, open=False))
        self.fails("no property zz", "query", "G", "MATCH (n) SET n.zz = 1")
        self.query("MATCH (n {k: 2}) SET n.`$date` = 2, n.x = 'u'")
        self.assertEqual(self.nodes()[1], {"k": 2, "x": "u", "$date": 2})


class Values(Case):
    def test_parquet_keeps_names_that_differ_only_by_case(self) -> None:
        self.query("CREATE (:P {K: 1, k: 2})")
        self.done("export", "G", "out", "--format", "parquet")
        self.done("load", "G", "P=out/P.parquet", "--mode", "overwrite")
        self.assertEqual(self.query("MATCH (n:P) RETURN n.K, n.k"), [[1, 2]])


if __name__ == "__main__":
    main()
