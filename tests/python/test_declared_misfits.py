"""Rows of release 0.6.0 may have values that their declared columns cannot hold."""

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice

PERSON = {"key": "id", "properties": {"id": "int64", "age": "int32?", "_extra": "json?"}}


class DeclaredMisfits(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.graph = self.enterContext(sluice.Graph.temporary({"open": True, "nodes": {"P": PERSON}}))
        self.graph.load({"P": self.path(self.write("P.csv", 'id,age,_extra\n1,,"{""age"":""old""}"\n2,30,\n'))})

    def test_a_row_can_be_saved_with_the_value_that_it_has(self) -> None:
        row = {"id": 1, "age": "old", "room": 7}
        for update in "p += $row", "p = $row", "p.age = $row.age":
            saved = self.graph.query(f"MATCH (p:P {{id: 1}}) SET {update} RETURN properties(p)", {"row": row})
            self.assertEqual(saved.single()[0], row)

    def test_the_refusal_names_its_remedies(self) -> None:
        with self.assertRaises(sluice.SluiceError) as raised:
            self.graph.query("MATCH (p:P {id: 2}) SET p.age = p.age / 4.0")
        self.assertIn("convert the value, or set a new property", raised.exception.hint or "")
        self.graph.query("MATCH (p:P {id: 2}) SET p.age = toInteger(p.age / 4.0), p.quarter = p.age / 4.0")

    def test_no_row_gets_such_a_value(self) -> None:
        for key, age in (1, "older"), (2, "old"), (3, "old"):
            with self.assertRaisesRegex(sluice.SluiceError, "P.age has type int32"):
                self.graph.query("MERGE (p:P {id: $id}) SET p.age = $age", {"id": key, "age": age})


if __name__ == "__main__":
    main()
