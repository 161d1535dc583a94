"""A unique value may be longer than a key, and every kind of write compares all of it."""

import support.package  # noqa: F401

# isort: split
import sluice
from support.program import ProgramTest, main

LONG = "x" * 2000
PROPERTIES = {"id": "int64", "s": "string?", "t": "string?"}


def schema(*unique: str, **types: str) -> dict:
    return {"nodes": {"P": {"key": "id", "properties": {**PROPERTIES, **types}, "unique": [list(unique)]}}}


class LongUniqueValues(ProgramTest):
    def create(self, *unique: str) -> None:
        self.graph = self.enterContext(sluice.Graph.create(self.path("G"), schema(*unique)))
        self.addCleanup(self.graph.verify)

    def by_statement(self, key: int, text: str, branch: str = "main") -> None:
        self.graph.query("CREATE (:P {id: $key, s: $text})", {"key": key, "text": text}, branch=branch)

    def by_mutation(self, key: int, text: str) -> None:
        self.graph.mutate([{"op": "insert", "node": "P", "key": key, "set": {"s": text}}])

    def by_load(self, key: int, text: str, **options: str) -> None:
        self.graph.load({"P": self.path(self.write("p.csv", f"id,s\n{key},{text}\n"))}, workers=0, **options)

    def by_upsert(self, key: int, text: str) -> None:
        self.by_load(key, text, mode="upsert")

    def test_every_writer_tells_them_apart_by_their_last_byte(self) -> None:
        self.create("s")
        writers = self.by_statement, self.by_mutation, self.by_load, self.by_upsert
        for key, write in enumerate(writers):
            write(key, f"{LONG}{key}")
        for key, write in enumerate(writers):
            with self.subTest(write.__name__), self.assertRaisesRegex(sluice.SluiceError, "CONSTRAINT_UNIQUE"):
                write(9, f"{LONG}{3 - key}")
        found = self.graph.query("MATCH (p:P {s: $s}) RETURN p.id", {"s": LONG + "2"})
        self.assertEqual([row[0] for row in found], [2])

    def test_a_skipping_upsert_compares_completed_tuples(self) -> None:
        self.create("s", "t")
        for key in (1, 2, 3):
            self.by_statement(key, LONG)
        self.write("t.csv", f"id,t\n1,{LONG}a\n2,{LONG}a\n3,{LONG}b\n")
        self.assertEqual(self.load("P=t.csv", "--mode", "upsert", "--on-error", "skip")["rejected"], 1)
        self.assertEqual({row["id"]: row["t"] for row in self.rows("P")}, {1: LONG + "a", 2: None, 3: LONG + "b"})

    def test_a_merge_combines_a_tuple_and_finds_a_duplicate(self) -> None:
        self.create("s", "t")
        self.graph.query("CREATE (:P {id: 1})")
        self.graph.create_branch("side")
        self.graph.create_branch("rival")
        self.graph.query("MATCH (p:P) SET p.s = $text", {"text": LONG})
        self.graph.query("MATCH (p:P) SET p.t = $text", {"text": LONG}, branch="side")
        self.graph.query("CREATE (:P {id: 2, s: $text, t: $text})", {"text": LONG}, branch="rival")
        self.graph.merge("side")
        self.assertEqual(self.rows("P"), [{"id": 1, "s": LONG, "t": LONG}])
        self.assertRaises(sluice.MergeConflict, self.graph.merge, "rival")

    def test_a_type_that_has_them_is_rewritten(self) -> None:
        self.create("s")
        self.by_statement(1, LONG)
        self.graph.apply_schema(schema("s", id="string"))
        self.assertEqual(self.rows("P"), [{"id": "1", "s": LONG, "t": None}])


if __name__ == "__main__":
    main()
