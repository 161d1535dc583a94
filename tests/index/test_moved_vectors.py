"""Vectors that are stored before their index or column: the move, what stays, and the remedies of the warnings."""

import os
from collections.abc import Callable
from typing import Any
from unittest import mock

import pyarrow
import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice

WIDE, NARROW = [0.123456789012, 1.5], [0.1, 1.5]
NEAR = "CALL db.index.vector.queryNodes('v', 9, $vector) YIELD node RETURN node.id"


def index(dimensions: int = 2, pattern: str = "(d:Doc)") -> str:
    options = f"{{indexConfig: {{`vector.dimensions`: {dimensions}}}}}"
    return f"CREATE VECTOR INDEX v IF NOT EXISTS FOR {pattern} ON d.v OPTIONS {options}"


def constant(vector: list[Any]) -> Callable[[list[str]], Any]:
    return lambda texts: [vector] * len(texts)


class MovedVectors(ProgramTest):
    def create(self, *vectors: Any, schema: Any = None, rows: int = 0) -> None:
        """A mutation adds no column, so the vectors are in `_extra`."""
        self.graph = self.enterContext(sluice.Graph.temporary(schema))
        self.graph.query("CREATE CONSTRAINT FOR (d:Doc) REQUIRE d.id IS UNIQUE")
        self.graph.query("UNWIND range(0, $n - 1) AS i CREATE (:Doc {id: i, t: 'a'})", {"n": rows or len(vectors)})
        if vectors:
            self.put(*vectors)

    def put(self, *vectors: Any, **options: Any) -> None:
        records = [{"op": "update", "node": ":Doc", "key": key, "set": {"v": each}} for key, each in enumerate(vectors)]
        self.graph.mutate(records, **options)

    def values(self) -> list[Any]:
        return [row[0] for row in self.graph.query("MATCH (d:Doc) RETURN d.v ORDER BY d.id")]

    def column(self, type: str = "Doc", name: str = "v") -> list[Any]:
        """As it is stored."""
        return list(self.graph.to_arrow(f"type:{type}").sort_by("id")[name].to_pylist())

    def declare(self, column: str = "list<float64>?") -> Any:
        schema = self.graph.schema()
        schema["nodes"]["Doc"]["properties"]["v"] = column
        length = {} if column.startswith("vector") else {"dimensions": 2}
        schema["nodes"]["Doc"]["indexes"] = {"v": {"kind": "vector", "on": "v", **length}}
        return schema

    def follow(self, warning: str) -> None:
        self.graph.query(warning[warning.index("MATCH ") :])

    def embed(self, vector: list[Any], name: str = ":Doc", **options: Any) -> int:
        return self.graph.embed(name, "v", **{"source": "t", "using": constant(vector), "model": "m", **options})

    def test_a_mutation_does_not_round_the_first_vector_of_an_inferred_column(self) -> None:
        """The indexes of release 0.6.0 left such columns."""
        self.create(rows=2)
        schema = self.declare("vector<2>?")
        schema["nodes"]["Doc"]["inferred"].append("v")
        self.graph = self.enterContext(sluice.Graph.temporary(schema))
        self.graph.query("CREATE (:Doc {id: 0}), (:Doc {id: 1})")
        self.put(WIDE, NARROW)
        self.assertEqual(self.column(), [WIDE, NARROW])

    def test_a_statement_moves_what_fits_exactly(self) -> None:
        stored = [WIDE, [1e-300, -0.0], [1, 0.5], "none", [0.5]]
        for schema, type in (None, "Doc"), ({"shared_types": True}, "shared"):
            self.create(*stored, schema=schema)
            commits = len(self.graph.log())
            result = self.graph.query(index())
            self.assertEqual(repr(self.values()), repr(stored))
            self.assertEqual(self.column(type), [WIDE, [1e-300, -0.0], None, None, [0.5]])
            self.assertEqual(len(self.graph.log()), commits + 1)
            self.assertEqual(result.warnings + self.graph.query(index()).warnings, [])
            self.assertEqual(len(self.graph.query(NEAR, {"vector": WIDE}).all()), 2)
            self.graph.verify()

    def test_a_statement_moves_only_so_many_numbers(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, SLUICE_TEST_MOVED_ITEMS="4"))
        self.create(WIDE, NARROW)
        self.assertEqual((self.graph.query(index()).warnings, self.column()), ([], [WIDE, NARROW]))
        self.create(WIDE, NARROW, WIDE)
        (warning,) = self.graph.query(index()).warnings
        self.assertEqual((self.column(), self.values()), ([None] * 3, [WIDE, NARROW, WIDE]))
        self.assertEqual(len(self.graph.query(NEAR, {"vector": WIDE}).all()), 3)
        self.follow(warning)
        self.assertEqual(self.column(), [WIDE, NARROW, WIDE])
        self.create(WIDE, NARROW, WIDE)
        self.graph.apply_schema(self.declare())
        self.assertEqual(self.column(), [WIDE, NARROW, WIDE])

    def test_relationships_move_in_a_transaction(self) -> None:
        self.create(rows=1)
        self.graph.query("MATCH (d:Doc) CREATE (d)-[:`R 1` {id: 0, t: 'a'}]->(d), (d)-[:`R 1` {id: 1, t: 'b'}]->(d)")
        self.embed(WIDE, "[:R 1]", using=lambda _: [WIDE, NARROW])
        (type,) = self.graph.schema()["edges"]
        self.graph.add_property(type, "v", "vector<2>")
        with self.graph.transaction() as transaction:
            (warning,) = transaction.query(index(pattern="()-[d:`R 1`]-()")).warnings
        self.assertEqual([each is None for each in self.column(type)], [True, False])
        self.follow(warning)
        self.assertNotIn(None, self.column(type))

    def test_a_schema_moves_what_its_column_holds(self) -> None:
        for column, moved in ("list<float64>?", [WIDE, NARROW]), ("vector<2>?", [None, NARROW]):
            self.create(WIDE, NARROW)
            self.graph.mutate([{"op": "update", "node": ":Doc", "key": 1, "set": {"other": 1}}])
            receipt = self.graph.apply_schema(self.declare(column), strict=True)
            self.assertEqual(self.values(), [WIDE, NARROW])
            self.assertEqual([each is None for each in self.column()], [each is None for each in moved])
            self.assertEqual(self.column(name="_extra")[1], '{"other":1}')
            self.assertEqual([each.code for each in receipt.coded_warnings], ["vectors-unindexed"] * (None in moved))
            self.graph.verify()
        self.follow(receipt.coded_warnings[0].text)
        self.assertNotIn(None, self.column())

    def test_a_listed_rule_needs_a_column(self) -> None:
        self.create(WIDE)
        rule = {"name": "v", "kind": "vector", "nodes": ["Doc"], "on": ["v"]}
        (warning,) = self.graph.apply_schema({**self.graph.schema(), "rules": [rule]}).coded_warnings
        self.follow(warning.text)
        self.assertEqual(self.column(), [WIDE])
        self.create(WIDE)
        self.graph.add_property("Doc", "v", "list<float64>")
        self.assertEqual(self.graph.apply_schema({**self.graph.schema(), "rules": [rule]}).coded_warnings, ())
        self.assertEqual(self.column(), [WIDE])

    def test_vectors_outside_an_existing_index_are_reported(self) -> None:
        self.graph = self.enterContext(sluice.Graph.temporary())
        self.graph.query(index())
        self.graph.mutate([{"op": "insert", "node": ":Doc:Late", "set": {"id": 1, "v": [1, 0.5]}}])
        self.graph.optimize(workers=0)
        self.assertNotIn("v", self.graph.schema()["nodes"]["Doc_Late"]["properties"])
        (warning,) = self.graph.query(NEAR, {"vector": WIDE}).warnings
        self.assertEqual(self.graph.query(index()).warnings, [warning])
        self.assertIn(warning, self.done("index", str(self.graph.path)).err)
        self.follow(warning)
        self.assertEqual(self.graph.to_arrow("Doc_Late")["v"].to_pylist(), [[1.0, 0.5]])
        self.assertEqual(self.graph.query(NEAR, {"vector": WIDE}).warnings, [])

    def test_merges_see_no_changed_value(self) -> None:
        for by_schema in False, True:
            for moving, other in ("main", "b"), ("b", "main"):
                self.create(WIDE, WIDE, WIDE, WIDE)
                self.graph.create_branch("b")
                if by_schema:
                    self.graph.apply_schema(self.declare(), branch=moving)
                else:
                    self.graph.query(index(), branch=moving)
                self.put(NARROW, None, branch=other)
                self.graph.query("MATCH (a:Doc {id: 2}), (b:Doc {id: 3}) SET a.t = 'new' DELETE b", branch=other)
                self.graph.merge("b")
                self.assertEqual(self.values(), [NARROW, None, WIDE])

    def test_an_undo_sees_no_changed_value(self) -> None:
        for later, left in ("REMOVE d.v", [None, NARROW]), ("DELETE d", [NARROW]), ("SET d.t = 'b'", [WIDE, NARROW]):
            self.create(WIDE, NARROW)
            self.graph.query(index())
            created = self.graph.log(limit=1)[0].commit
            self.graph.query(f"MATCH (d:Doc {{id: 0}}) {later}")
            self.graph.undo(created)
            self.assertEqual((self.values(), self.graph.query("SHOW INDEXES").all()), (left, []))
        self.create(WIDE)
        self.put(NARROW)
        changed = self.graph.log(limit=1)[0].commit
        self.graph.query(index())
        self.graph.undo(changed)
        self.assertEqual(self.values(), [WIDE])

    def test_undoing_a_declared_column_restores_no_removed_vector(self) -> None:
        for later, left in ("REMOVE d.v", [None, NARROW]), ("DELETE d", [NARROW]):
            self.create(WIDE, NARROW)
            self.graph.query("MATCH (d:Doc {id: 1}) CREATE (d)-[:R]->(d)")
            self.graph.apply_schema(self.declare())
            created = self.graph.log(limit=1)[0].commit
            self.graph.create_branch("b")
            for branch in "main", "b":
                self.graph.query(f"MATCH (d:Doc {{id: 0}}) {later}", branch=branch)
            self.graph.undo(created)
            self.assertEqual(self.values(), left)
            self.assertNotIn("v", self.graph.schema()["nodes"]["Doc"]["properties"])
            self.graph.merge("b")
            self.assertEqual(self.values(), left)
            self.graph.verify()

    def test_a_value_after_a_deliberate_drop_is_new(self) -> None:
        self.create(rows=1)
        before = self.graph.schema()
        self.graph.apply_schema(self.declare())
        self.put(WIDE)
        self.graph.create_branch("b")
        self.graph.apply_schema(before, allow_data_loss=True)
        self.put(NARROW)
        self.graph.query("MATCH (d:Doc) REMOVE d.v", branch="b")
        self.graph.merge("b")
        self.assertEqual(self.values(), [NARROW])

    def test_a_single_commit_moves_earlier_vectors(self) -> None:
        self.graph = self.enterContext(sluice.Graph.temporary())
        self.graph.query("CREATE (:Doc {id: 0, t: 'a'}), (:Doc {id: 1, t: 'a'}), (:Doc:Late {id: 2, t: 'a'})")
        self.assertEqual(self.embed(WIDE, "Doc"), 3)
        self.graph.query("MATCH (d:Late) SET d.t = 'b'")
        self.assertEqual(self.embed(NARROW, "Doc", single_commit=True), 1)
        self.assertEqual(self.column() + self.column("Doc_Late"), [WIDE, WIDE, NARROW])
        self.assertEqual(self.column(name="_extra"), [None, None])
        commits = len(self.graph.log())
        self.assertEqual((self.embed(NARROW, single_commit=True), len(self.graph.log())), (0, commits))

    def test_the_procedure_refuses_unknown_names(self) -> None:
        self.create(WIDE)
        call = "CALL sluice.moveValues($type, 'v', $column)"
        for type, column, said in (":Doc", "string", "no type"), ("Doc", "vector<2>", "must be"), (None, "", "strings"):
            self.assertRaisesRegex(sluice.SluiceError, said, self.graph.query, call, {"type": type, "column": column})
        self.assertEqual(self.graph.query(call, {"type": "Doc", "column": "list<float64>"}).single()[0], 1)

    def test_the_first_vectors_under_an_index_are_not_rounded(self) -> None:
        self.enterContext(mock.patch("sluice._embed_writes._LOAD_COST", 1))  # so that batches go as arrays
        writers: list[Callable[[Any], Any]] = [
            lambda vector: self.put([1.0, 0.0], vector),
            lambda vector: self.graph.mutate([{"op": "insert", "node": "Doc", "set": {"id": 2, "v": vector}}]),
            lambda vector: self.embed(vector, batch_size=1),
            lambda vector: self.embed(vector, single_commit=True),
        ]
        for write in writers:
            for vector in WIDE, NARROW:
                self.create(rows=2)
                self.graph.query(index())
                self.graph.add_property("Doc", "v_source", "string")
                write(vector)
                self.assertEqual(self.values()[-1], vector)
                self.assertEqual(self.graph.schema()["nodes"]["Doc"]["properties"]["v"], "list<float64>?")

    def load(self, vector: list[Any], item: Any = None, **options: Any) -> list[Any]:
        """Into the type, from Arrow if the items have a type, and else from CSV. Returns the warnings."""
        if item:
            rows: Any = pyarrow.table({"id": [7], "v": pyarrow.array([vector], pyarrow.list_(item))})
        else:
            rows = self.path(self.write("rows.csv", f'id,v\n7,"{vector}"\n'))
        return list(self.graph.load({"type:Doc": rows}, **options).coded_warnings)

    def test_a_first_load_by_type_rounds_nothing(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, SLUICE_TEST_WIDE_TABLES="1"))
        for item, mode in (None, "insert"), (pyarrow.float64(), "insert"), (pyarrow.float64(), "upsert"):
            self.create(rows=1)
            self.graph.query(index())
            self.assertEqual((self.load(WIDE, item, mode=mode), self.values()), ([], [None, WIDE]))

    def test_the_shortest_text_of_the_greatest_float32_is_not_rounded(self) -> None:
        greatest = [3.4028235e38, -3.4028235e38]  # as doubles, these lie beyond it
        self.create(rows=1)
        self.graph.query(index())
        self.assertEqual([self.load(greatest, item, dry_run=True) for item in (None, pyarrow.float64())], [[], []])
        self.put(greatest)
        self.assertEqual(self.values(), [greatest])
        self.create(greatest)
        self.graph.apply_schema(self.declare("vector<2>?"))
        self.assertEqual(self.values(), [greatest])
        self.assertEqual(self.column(), [pyarrow.array(greatest, pyarrow.float32()).to_pylist()])

    def test_float32_that_was_chosen_causes_no_warning(self) -> None:
        self.create(rows=1)
        self.graph.query(index())
        widened = pyarrow.array(WIDE, pyarrow.float32()).to_pylist()
        for vector, item in (NARROW, None), (widened, None), (widened, pyarrow.float64()), (WIDE, pyarrow.float32()):
            self.assertEqual(self.load(vector, item, dry_run=True), [])
        self.put(NARROW)
        self.assertEqual(self.load(WIDE), [])
        self.create(rows=1)
        self.graph.query(index().replace("}}", ", `vector.property_type`: 'vector'}}"))
        self.assertEqual(self.load(WIDE), [])
        self.create(rows=1)
        self.graph.apply_schema(self.declare("vector<2>?"))
        self.assertEqual(self.load(WIDE), [])

    def test_a_closed_graph_joins_vectors_with_lists_of_float64(self) -> None:
        def evolve(branch: str, ids: list[int], vectors: list[Any], type: Any) -> None:
            rows = pyarrow.table({"id": ids, "v": pyarrow.array(vectors, type)})
            self.graph.load({"Doc": rows}, mode="upsert", evolve=True, branch=branch)

        for narrow, wide in ("main", "b"), ("b", "main"):
            schema = {"nodes": {"Doc": {"key": "id", "properties": {"id": "int64"}}}}
            self.graph = self.enterContext(sluice.Graph.temporary(schema))
            self.graph.create_branch("b")
            evolve(narrow, [0, 1], [NARROW, [0.25, 1.5]], pyarrow.list_(pyarrow.float32(), 2))
            evolve(wide, [0, 2], [NARROW, WIDE], pyarrow.list_(pyarrow.float64()))
            self.graph.merge("b")
            self.assertEqual(self.values(), [NARROW, [0.25, 1.5], WIDE])
            self.graph.verify()

    def test_embed_refuses_another_length_than_the_index_has(self) -> None:
        self.create(rows=2)
        self.graph.query(index(3))
        before = self.graph.log()
        for single_commit in False, True:
            with self.assertRaisesRegex(sluice.SluiceError, "2 dimensions .* the index v has 3"):
                self.embed(WIDE, batch_size=1, single_commit=single_commit)
        self.assertEqual(self.graph.log(), before)
        self.graph.query("DROP INDEX v")
        self.embed(WIDE)
        self.graph.query(index(2))
        self.assertEqual((self.column(), len(self.graph.query(NEAR, {"vector": WIDE}).all())), ([WIDE] * 2, 2))

    def test_embed_respects_the_index_of_a_further_label(self) -> None:
        self.create(rows=2)
        self.graph.query(index(3).replace(":Doc", ":Draft"))
        self.graph.query("MATCH (d:Doc) WITH d LIMIT 1 SET d:Draft")
        with self.assertRaisesRegex(sluice.SluiceError, "2 dimensions .* the index v has 3"):
            self.embed(WIDE)
        self.graph.query("MATCH (d:Draft) REMOVE d:Draft")
        self.assertEqual(self.embed(WIDE), 2)

    def test_embed_before_any_text(self) -> None:
        self.create(rows=1)
        with self.assertRaisesRegex(sluice.SluiceError, "^no row of :Doc has the property body .* spelling"):
            self.embed(WIDE, "Doc", source="body")
        self.assertEqual(self.embed(WIDE), 1)
        self.graph.query("MATCH (d:Doc) REMOVE d.t")
        self.assertEqual((self.embed(WIDE), self.values()), (1, [None]))
        self.graph.query("MATCH (d:Doc) DELETE d")
        self.assertEqual([self.embed(WIDE, "Doc", source="body", single_commit=each) for each in (False, True)], [0, 0])


if __name__ == "__main__":
    main()
