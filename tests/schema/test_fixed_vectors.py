"""Properties whose type a vector index fixes: dropping the index, merging, and what a refusal says."""

import itertools

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice

EXACT = [0.123456789012, 2.0, 3.0]
DROP = "DROP INDEX v"


def index(dimensions=3, name="v", kind="vector"):
    options = f"`vector.dimensions`: {dimensions}, `vector.property_type`: '{kind}'"
    return f"CREATE VECTOR INDEX {name} FOR (m:M) ON m.e OPTIONS {{indexConfig: {{{options}}}}}"


def node(value, labels="M"):
    return f"CREATE (:{labels} {{e: {value}}})"


class FixedVectors(ProgramTest):
    numbers = itertools.count()

    def create(self, *statements):
        graph = self.enterContext(sluice.Graph.create(self.path(f"g{next(self.numbers)}")))
        for statement in statements:
            graph.query(statement)
        return graph

    def fork(self, base, ours, theirs):
        graph = self.create(*base)
        graph.create_branch("b")
        for branch, statements in ("main", ours), ("b", theirs):
            for statement in statements:
                graph.query(statement, branch=branch)
        return graph

    def refusal(self, call, *arguments):
        with self.assertRaises(sluice.SluiceError) as caught:
            call(*arguments)
        return caught.exception

    def values(self, graph):
        return [row[0] for row in graph.query("MATCH (m) WHERE m.e IS NOT NULL RETURN m.e ORDER BY m.e")]

    def nearest(self, graph, vector):
        text = "CALL db.index.vector.queryNodes('v', 9, $vector) YIELD node RETURN node.e ORDER BY node.e"
        return [row[0] for row in graph.query(text, {"vector": vector})]

    def statement(self, graph):
        return graph.query("SHOW INDEXES YIELD name, createStatement WHERE name = 'v' RETURN createStatement").single()[
            0
        ]

    def is_fixed(self, graph):
        return "vector.property_type" in self.statement(graph)

    def test_dropping_the_index_frees_an_empty_column(self):
        self.assertEqual(self.values(self.create(index(), DROP, node(EXACT), node([1.0]))), [EXACT, [1.0]])
        for history in [], [node([1, 2, 3]), node([1, 2, 3], "M:N"), "MATCH (m) REMOVE m.e"]:
            graph = self.create(index(), *history, DROP, index(4), node([1, 2, 3, 4]), node([2, 2, 3, 4], "M:N"))
            self.assertEqual(self.nearest(graph, [1, 2, 3, 4]), [[1, 2, 3, 4], [2, 2, 3, 4]])
            self.assertIn("vector<4>", self.refusal(graph.query, node([1, 2, 3])).text)
            graph.verify()

    def test_dropping_the_index_keeps_values_and_allows_others(self):
        graph = self.create(index(), node([1, 2, 3]), DROP, index())
        self.assertTrue(self.is_fixed(graph))
        for statement in DROP, index(4), node([1, 2, 3, 4]):
            graph.query(statement)
        self.assertEqual(self.values(graph), [[1, 2, 3], [1, 2, 3, 4]])
        self.assertEqual(self.nearest(graph, [1, 2, 3, 4]), [[1, 2, 3, 4]])
        self.assertFalse(self.is_fixed(graph))

    def test_an_index_of_another_length_is_refused(self):
        graph = self.create(index())
        for kind in "vector", "list":
            error = self.refusal(graph.query, index(4, "w", kind))
            self.assertIn("vector<3>, not 4 dimensions", error.text)
            self.assertIn("the index v", error.hint)

    def test_an_index_releases_a_column_that_a_merge_has_left_fixed(self):
        graph = self.fork([index()], [DROP], [node([1, 2, 3], "M:N")])
        graph.merge("b")
        graph.query(index(4, kind="list"))
        graph.query(node([1, 2, 3, 4], "M:N"))
        self.assertEqual(self.nearest(graph, [1, 2, 3, 4]), [[1, 2, 3, 4]])

    def test_a_schema_file_releases_such_a_column_too(self):
        graph = self.fork([index()], [DROP], [node([1, 2, 3], "M:N")])
        graph.merge("b")
        self.assertIn("min_length", self.refusal(graph.query, node([1.0], "M:N")).hint)
        schema = graph.schema()
        del schema["nodes"]["M_N"]["checks"]
        graph.apply_schema(schema, allow="rule-dropped")
        graph.query(node([1.0], "M:N"))

    def test_the_shown_statement_fixes_the_type_again(self):
        copy = self.create(self.statement(self.create(index())))
        self.assertIn("vector<3>", self.refusal(copy.query, node([1.0])).text)
        self.assertFalse(self.is_fixed(self.create(index(kind="list"))))

    def test_a_refusal_says_what_is_wrong_with_the_list(self):
        graph = self.create(index())
        for value, reason in (
            ("[1, 2]", "its length is 2"),
            ("[1, null, 3]", "the item at index 1 is null"),
            ("[1, 2, 1e300]", "the Float at index 2 does not fit float32"),
            ("['a', 'b', 'c']", "the String at index 0 does not fit float32"),
        ):
            self.assertIn(f"cannot hold this List: {reason}", self.refusal(graph.query, node(value)).text)

    def test_a_node_keeps_the_type_without_the_label(self):
        graph = self.create(index(), node([1, 2, 3]), "MATCH (m:M) REMOVE m:M SET m:Other")
        change = "MATCH (m:Other) SET m.e = 'text'"
        self.assertRegex(self.refusal(graph.query, change).hint, "the index v .* change of labels.* DROP INDEX")
        graph.query(DROP)
        graph.query(change)
        self.assertEqual(self.values(graph), ["text"])

    def test_a_value_in_another_type_refuses_the_index(self):
        graph = self.create(node([1.0, 2.0], "M:N"))
        error = self.refusal(graph.query, index())
        self.assertIn("M.e is not a vector<3>", error.text)
        self.assertIn("omit the option", error.hint)
        graph.query(index(kind="list"))

    def test_a_value_in_another_type_conflicts_until_the_index_is_dropped(self):
        graph = self.fork(["CREATE (:M)"], [index()], [node([1.0, 2.0], "M:N")])
        hint = self.refusal(graph.merge, "b").hint
        self.assertEqual(("DROP INDEX" in hint, "DROP CONSTRAINT" in hint), (True, False))
        graph.query(DROP)
        graph.merge("b")
        self.assertEqual(self.values(graph), [[1.0, 2.0]])

    def test_a_merge_keeps_all_values_and_the_type_if_it_can(self):
        one, four, clear = [1, 2, 3], [1, 2, 3, 4], "MATCH (m) REMOVE m.e"
        for base, ours, theirs, values, stays_fixed in (
            ([], [index()], [node(EXACT)], [EXACT], False),
            ([], [index(), node(one)], [node(EXACT), node("'text'")], [EXACT, one, "text"], False),
            ([], [index(), node(one)], [index(kind="list")], [one], True),
            ([], [index(), node(one)], [index(kind="list"), node(EXACT)], [EXACT, one], False),
            ([index()], [DROP, index(4), node(four)], ["CREATE (:M)"], [four], True),
            ([index()], [DROP, index(4), node(four)], [node(one)], [one, four], False),
            ([index(), node(one)], [clear, DROP, index(4), node(four)], [clear], [four], True),
            ([index(), node(one)], [clear, DROP, index(4), node(four)], ["CREATE (:M)"], [four], False),
        ):
            for sides in (ours, theirs), (theirs, ours):
                with self.subTest(base=base, sides=sides):
                    graph = self.fork(base, *sides)
                    graph.merge("b")
                    self.assertEqual((self.values(graph), self.is_fixed(graph)), (values, stays_fixed))
                    length = 4 if four in values else 3
                    matches = [value for value in values if value != "text" and len(value) == length]
                    self.assertEqual(self.nearest(graph, [1] * length), matches)
                    graph.verify()

    def test_a_merge_puts_no_other_value_beside_a_fixed_column(self):
        graph = self.fork([index(), node([1, 2, 3]), DROP], [index()], [node([1.0])])
        self.assertEqual(self.refusal(graph.merge, "b").code, "MERGE_CONFLICT")


if __name__ == "__main__":
    main()
