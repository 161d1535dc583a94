"""A statement's warnings are logged once, and follow each snapshot's schema. tests/cypher/cases has their rules."""

import datetime

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice


class Warnings(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.graph = self.enterContext(sluice.Graph.create(self.path("G")))
        self.graph.query("CREATE (:Game {id: 1, start: datetime('2026-03-01T15:00Z')})")

    def test_each_text_is_logged_once(self) -> None:
        with self.assertLogs("sluice.query") as logged, self.graph.transaction() as transaction:
            for _ in range(2):
                self.graph.query("MATCH (g:Game) WHERE g.start > $t RETURN g", {"t": datetime.date(2026, 1, 1)})
                transaction.query("MATCH (g:Gaem) RETURN g")
                streamed = self.graph.query("UNWIND range(1, 99999) AS i OPTIONAL MATCH (n:Nil) RETURN i")
                self.assertEqual(sum(1 for _ in streamed), 99999)
        self.assertEqual(len(logged.output), 3)
        for line, words in zip(logged.output, ("a Date from $t", "`Gaem`", "`Nil`")):
            self.assertIn(words, line)

    def test_a_datetime_without_a_zone_finds_its_row(self) -> None:
        result = self.graph.query("MATCH (g:Game {start: $t}) RETURN g.id", {"t": datetime.datetime(2026, 3, 1, 15)})
        self.assertEqual((result.single()[0], len(result.warnings)), (1, 0))

    def test_one_text_on_several_schemas(self) -> None:
        self.graph.create_branch("b")
        self.graph.query("CREATE (:Game {id: '1'})", branch="b")
        for branch, rows in (("main", 0), ("b", 1), ("main", 0)):
            result = self.graph.query("MATCH (g:Game {id: '1'}) RETURN g", branch=branch)
            self.assertEqual((len(result), len(result.warnings)), (rows, 1 - rows))

    def test_explain_does_not_judge_what_follows_a_write(self) -> None:
        self.assertTrue(self.graph.query("EXPLAIN MATCH (g:Game {id: '1'}) DELETE g").warnings)
        self.assertFalse(self.graph.query("EXPLAIN CREATE (:Game {id: '1'}) WITH 1 AS one MATCH (g:Game {id: '1'}) "
                                          "RETURN g").warnings)

    def test_the_cells_of_load_csv_are_strings(self) -> None:
        self.write("ids.csv", "id\n1\n")
        for cell, rows in (("row.id", 0), ("toInteger(row.id)", 1)):
            text = f"LOAD CSV WITH HEADERS FROM 'file:///ids.csv' AS row MATCH (g:Game {{id: {cell}}}) RETURN g"
            result = self.graph.query(text, import_dir=self.folder)
            self.assertEqual((len(result), len(result.warnings)), (rows, 1 - rows))


if __name__ == "__main__":
    main()
