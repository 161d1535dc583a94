"""The cases of redo_cases.py in a directory, and the rules that a kept plan must not get around."""

import functools
import pathlib
import signal
import uuid

from statements.redo_cases import DECLARED, GROWING, IN_BATCHES, NOT_LOCAL, OPEN, ROWS, STATEMENTS, RedoCases
from support.program import main


class InDirectory(RedoCases):
    def test_a_declared_graph(self) -> None:
        self.fill(DECLARED, self.path("G"))
        self.compare_all(STATEMENTS + NOT_LOCAL)

    def test_an_open_graph(self) -> None:
        self.fill(OPEN, self.path("G"))
        self.compare_all(GROWING + self.random.sample(STATEMENTS, 2))

    def test_a_changed_row_can_violate_a_constraint(self) -> None:
        self.fill(DECLARED, self.path("G"))
        self.graph.query("MATCH ()-[e]->() DELETE e")
        for statement, rival, words in [
            ("MATCH (p:P) SET p.n = p.m", "MATCH (p:P {id: 9}) REMOVE p.m", "CONSTRAINT_NULL"),
            ("MATCH (p:P) WHERE p.id > 0 SET p.u = 'u' + p.id", "MATCH (p:P {id: 0}) SET p.u = 'u9'", "UNIQUE"),
            ("MATCH (p:P) DELETE p", "MATCH (p:P {id: 9}) CREATE (p)-[:E]->(p)", "still has relationships"),
        ]:
            result = self.race(statement, [functools.partial(self.graph.query, rival)])
            self.assertIn(words, result.err)
            self.assertIs(result.error["committed"], False)

    def test_a_fragment_of_only_changed_rows_is_dropped(self) -> None:
        self.fill(OPEN, self.path("G"))
        self.graph.query("UNWIND range(1, 200) AS i CREATE (:Q {m: i})")
        rivals = [lambda: self.graph.query("MATCH (q:Q) SET q.m = 0"), lambda: None]
        self.assertEqual(self.race("MATCH (p) SET p.m = p.m + 1", rivals, **IN_BATCHES).code, 0)
        self.assertEqual({row["m"] for row in self.rows("Q")}, {1})
        self.assertEqual(self.graph.log(limit=1)[0].updated, ROWS + 200)
        self.clean()

    def test_the_mark_of_increments_covers_kept_and_changed_rows(self) -> None:
        self.fill(DECLARED, self.path("G"))
        add = "MATCH (p:P {id: 9}) SET p.m = p.m + 1"
        rival = functools.partial(self.graph.query, "MATCH (p:P {id: 9}) SET p.n = p.n + 100")
        either = ("MATCH (p:P) FOREACH (_ IN CASE WHEN %s THEN [1] END | SET p.m = 5000) "
                  "FOREACH (_ IN CASE WHEN p.id > 0 THEN [1] END | SET p.m = p.m + 1)")
        for number, (condition, status) in enumerate([("p.n > 1000", 0), ("p.n > 200", 3), ("p.id = 0", 3)]):
            self.graph.create_branch(f"b{number}")
            self.graph.query(add, branch=f"b{number}")
            raced = self.race(either % condition, [rival, lambda: None])
            self.assertEqual(raced.lines[-1]["restarts"], 1)
            merged = self.run_program("merge", "G", f"b{number}", "--rule", "m=sum")
            self.assertEqual(merged.code, status, condition)

    def test_a_retry_after_a_kill_applies_it_once(self) -> None:
        self.fill(DECLARED, self.path("G"))
        statement = "MATCH (p:P) SET p.m = p.m + 1"
        for done, point in enumerate(("arm.before_frame_sync", "arm.after", "publish.after_log_record_write"), 1):
            words = "--op-id", str(uuid.uuid4())
            killed = self.race(statement, [lambda: self.graph.query("MATCH (p:P {id: 9}) SET p.n = p.n + 1")], *words,
                               SLUICE_FAILPOINT=f"prepare.after_plan=stop,{point}=killpool")
            self.assertEqual(killed.code, -signal.SIGKILL)
            self.done("query", "G", statement, *words)
            wanted = [(i, i % 8 + done * (i == 9), i + done) for i in range(ROWS)]
            self.assertTrue(sorted((row["id"], row["n"], row["m"]) for row in self.rows("P")) == wanted, point)
        self.graph.gc(keep=1)
        self.clean()

    def test_values_that_a_purge_erased_do_not_come_back(self) -> None:
        def is_stored() -> bool:
            return any(b"secret" in file.read_bytes() for file in pathlib.Path(self.place).rglob("*.arrow"))

        def erase() -> None:
            self.graph.query("MATCH (p:P {id: 9}) REMOVE p.u")
            self.graph.optimize(workers=0)

        self.fill(DECLARED, self.path("G"))
        self.graph.query("MATCH (p:P {id: 9}) SET p.u = 'secret'")
        self.graph.optimize(workers=0)
        self.assertTrue(is_stored())
        rivals = [erase, lambda: self.graph.optimize(workers=0, purge=True), lambda: None]
        self.assertEqual(self.race(STATEMENTS[0], rivals).code, 0)
        self.graph.gc(keep=1)
        self.assertFalse(is_stored())


if __name__ == "__main__":
    main()
