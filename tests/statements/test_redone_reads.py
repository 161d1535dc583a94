"""A plan that is redone without running its statement still conflicts with every change of what that statement used."""

import functools
from typing import Any

from statements.redo_cases import DECLARED, OPEN, ROWS, RedoCases
from support.program import main


class RedoneReads(RedoCases):
    def race_with(self, statement: str, *rivals: str) -> Any:
        """The last plan meets no rival."""
        plans: list[Any] = [functools.partial(self.graph.query, rival) for rival in rivals]
        result = self.race(statement, [*plans, lambda: None])
        self.assertEqual(result.code, 0, result.err)
        return result

    def value(self, statement: str) -> Any:
        return next(iter(self.graph.query(statement)))[0]

    def test_a_row_comes_to_match_in_two_steps(self) -> None:
        self.fill(DECLARED, self.path("G"))
        self.race_with(
            "UNWIND range(1, 1100) AS i MATCH (p:P {u: 'u' + i, n: 1}) WITH count(*) AS c CREATE (:P {id: -1, n: c})",
            "CREATE (:P {id: -2, u: 'u1', n: 0})",
            "MATCH (p:P {id: -2}) SET p.n = 1",
        )
        self.assertEqual(self.value("MATCH (p:P {id: -1}) RETURN p.n"), 1)

    def test_a_search_sees_a_property_that_got_its_column_meanwhile(self) -> None:
        self.fill(OPEN, self.path("G"))
        self.race_with(
            "UNWIND range(1, 1100) AS i MATCH (p:P {fresh: i}) WITH count(*) AS c CREATE (:P {id: -1, n: c})",
            "MATCH (p:P {id: 1}) SET p.fresh = 0",
            "MATCH (p:P {id: 2}) SET p.fresh = 1",
        )
        self.assertEqual(self.value("MATCH (p:P {id: -1}) RETURN p.n"), 1)

    def test_a_rival_gives_the_new_property_another_type(self) -> None:
        self.fill(OPEN, self.path("G"))
        self.race_with("MATCH (p:P) SET p.fresh = 1 RETURN sum(1)", "MATCH (p:P {id: 1}) SET p.fresh = 'text'")
        self.assertEqual(self.value("MATCH (p:P) RETURN sum(p.fresh)"), ROWS)
        self.clean()

    def test_only_the_second_run_of_an_algorithm_warns(self) -> None:
        self.fill(OPEN, self.path("G"))
        for options, rival, warns in [
            ("{}", "CREATE (:P)", True),
            ("{}", "MATCH (p:P {id: 1}) SET p.m = -1", False),
            ("{snapshot: true}", "CREATE (:P)", False),
        ]:
            self.graph.query("MATCH (p:P) REMOVE p.s")
            result = self.race_with(f"CALL algo.pageRank({options}) YIELD node, score SET node.s = score", rival)
            self.assertEqual("`snapshot: true`" in result.out + result.err, warns)

    def test_a_batch_that_failed_on_a_deleted_relationship_runs_again(self) -> None:
        keyed = {"from": "P", "to": "P", "key": "k", "properties": {"k": "int64"}}
        edges = {"E": {"from": "P", "to": "P", "properties": {"w": "int64?"}}, "K": keyed}
        self.fill({**DECLARED, "open": True, "edges": edges}, self.path("G"))
        self.graph.query("MATCH (p:P {id: 1}) CREATE (p)-[:K {k: 1}]->(p)")
        self.race_with(
            "MATCH (p:P) CALL (p) { CREATE (p)-[:K {k: 1}]->(p) } IN TRANSACTIONS OF 100 ROWS ON ERROR CONTINUE",
            "MATCH ()-[k:K]->() DELETE k",
        )
        self.assertEqual(self.value("MATCH ()-[k:K]->() RETURN count(*)"), ROWS)


if __name__ == "__main__":
    main()
