#!/usr/bin/env python3
"""What an import looks up in the graph is in its read set, so a race ends as if the other commit had come first.

The import is stopped after its lookups, and another command commits. Before the barrier, that commit becomes the base
of the load's plan, which must check the lookups. After the plan, it must conflict with the plan's declared reads.
"""

import itertools
import json
import os
import shlex
import signal
from typing import Any, NamedTuple

from support.program import ProgramTest, Result, main, some
from support.trees import mirror

PAUSES = ("barrier.before", "prepare.after_plan")
ROUTES = ("probe", "scan")
CITY = {"key": "id", "properties": {"id": "int64", "code": "string", "name": "string?"}, "unique": [["code"]]}
FILES = {
    "City.csv": "id,code,name\n1,OSL,ROM\n2,ROM,BER\n3,BER,OSL\n",
    "Shop.csv": "id,home,near\n10,ROM,2\n11,ROM,2\n",
    "new.csv": "id,home,near\n20,OSL,1\n",
    "far.csv": "id,home,near\n20,LIM,1\n",
    "moved.csv": "id,home,near\n10,OSL,2\n",
    "kept.csv": "id,home,near\n10,ROM,2\n20,OSL,1\n",
    "Fair.csv": "id,site\n30,4\n",
    "Film.csv": "id,genre\n1,drama\n",
    "more.csv": "id,genre\n2,noir\n",
    "renamed.csv": "id,code\n2,OLD\n4,ROM\n",
    "first.nt": '<a:ann> <a:name> "Ann" .\n<a:bo> <a:name> "Bo" .\n<a:bo> <a:mail> "b" .\n',
    "next.nt": '<a:ann> <a:name> "Ann" .\n<a:ann> <a:mail> "c" .\n',
}
INSERT = "Shop=new.csv --as-before"
MOVE = "Shop=moved.csv --as-before --mode upsert"
SWAP = "MATCH (a:City {id: 1}), (b:City {id: 3}) SET a.code = 'OLD', b.code = 'OSL'"
NEW_CITY = "CREATE (:City {id: 4, code: 'LIM'})"
NEW_EDGE = "MATCH (s:Shop {id: 10}), (c:City {id: 3}) CREATE (s)-[:IN]->(c)"
NO_EDGE = "MATCH (:Shop {id: 10})-[e:IN]->() DELETE e"


class Outcome(NamedTuple):
    error: str | None
    rows: dict[str, list[str]]

    def edges(self, name: str) -> list[tuple[Any, Any]]:
        return sorted((edge["from"], edge["to"]) for edge in map(json.loads, self.rows[name]))


def query(statement: str) -> tuple[str, ...]:
    return ("query", "G", statement)


class ImportRaces(ProgramTest):  # type: ignore[misc]
    def setUp(self) -> None:
        super().setUp()
        self.environment["SLUICE_CHECK_READS"] = "1"
        self.numbers = itertools.count()
        for name, text in FILES.items():
            self.write(name, text)

    def make_graph(self, words: str) -> None:
        self.done("import", "G", *words.split())
        mirror(self.path("G"), self.path("before"))

    def make_shops(self) -> None:
        self.init({"nodes": {"City": CITY}})
        self.make_graph("City.csv Shop.csv --link Shop.home=City.code:IN --link Shop.near=City:NEAR")

    def observe(self, result: Result) -> Outcome:
        directory = f"export{next(self.numbers)}"
        self.done("export", "G", directory, "--format", "jsonl", "--workers", "1")
        names = (name.removesuffix(".jsonl") for name in os.listdir(self.path(directory)) if name.endswith(".jsonl"))
        rows = {name: sorted(self.read(f"{directory}/{name}.jsonl").splitlines()) for name in names}
        return Outcome(result.error["code"] if result.code else None, rows)

    def run_in_order(self, words: str, rival: tuple[str, ...]) -> Outcome:
        mirror(self.path("before"), self.path("G"))
        self.done(*rival)
        return self.observe(self.run_program("import", "G", *shlex.split(words), "--json"))

    def race(self, words: str, rivals: list[tuple[str, ...]], pause: str, route: str) -> Result:
        mirror(self.path("before"), self.path("G"))
        switches = {"SLUICE_FAILPOINT": f"{pause}=stop@1", "SLUICE_FAILPOINT_TRACE": self.write("trace", ""),
                    "SLUICE_TEST_STORED": route}
        process = self.start("import", "G", *shlex.split(words), "--json", env=switches)
        self.addCleanup(process.kill)
        stopped = self.stopped_process(process)
        try:
            others = [self.finish(self.start(*rival)) for rival in rivals]
        finally:
            os.kill(stopped, signal.SIGCONT)
        result = self.finish(process)
        self.assertEqual([other.err for other in others if other.code], [])
        self.assertTrue(result.out, result.err)
        return result

    def count_attempts(self, pause: str) -> int:
        """Of the last race. Each plan passes the barrier. A commit after a plan makes that attempt plan again."""
        passages = [line.split() for line in self.read("trace").splitlines()]
        plans = max(int(count) for name, count, *_ in passages if name == "barrier.before")
        return plans - (pause == "prepare.after_plan")

    def expect_serial(self, words: str, rival: tuple[str, ...], attempts: int | None = None) -> Outcome:
        serial = self.run_in_order(words, rival)
        for pause, route in some(itertools.product(PAUSES, ROUTES), 2):
            with self.subTest(words=words, rival=rival, pause=pause, route=route):
                self.assertEqual(self.observe(self.race(words, [rival], pause, route)), serial)
                if attempts:
                    self.assertEqual(self.count_attempts(pause), attempts)
        return serial

    def test_a_link_follows_a_value_to_another_node(self) -> None:
        self.make_shops()
        self.assertEqual(self.expect_serial(INSERT, query(SWAP), 2).edges("IN"), [(10, 2), (11, 2), (20, 3)])

    def test_a_link_to_a_value_that_has_gone_is_refused(self) -> None:
        self.make_shops()
        serial = self.expect_serial(INSERT, query("MATCH (c:City {id: 1}) SET c.code = 'OLD'"))
        self.assertEqual(serial.error, "CONSTRAINT_ENDPOINT")

    def test_a_renamed_target_is_a_conflict(self) -> None:
        """Under its old name the column has no values, or other ones, so references would seem to dangle."""
        self.make_shops()
        schema = self.done("schema", "show", "G", "--json").document

        def change(name: str, members: dict[str, Any]) -> tuple[str, ...]:
            changed = {"nodes": {name: CITY | members, "Shop": schema["nodes"]["Shop"]},
                       "edges": {edge: others | {"to": name} for edge, others in schema["edges"].items()}}
            return ("schema", "apply", "G", self.write(f"schema{next(self.numbers)}.json", changed))

        moved = {"id": "int64", "old": {"type": "string", "renamed_from": "code"}, "name": "string?"}
        reused = {"id": "int64", "old": "string", "code": {"type": "string?", "renamed_from": "name"}}
        rename = change("City", {"properties": moved, "unique": [["old"]]})
        reuse = change("City", {"properties": reused, "unique": [["old"]]})
        for rivals in [rename], [rename, reuse], [change("Town", {"renamed_from": "City"})]:
            for pause, route in zip(PAUSES, ROUTES):
                with self.subTest(rivals=rivals, pause=pause):
                    raced = self.observe(self.race(f"{INSERT} --omit-dangling", rivals, pause, route))
                    self.assertEqual((raced.error, raced.edges("IN")), ("READ_SET_CHANGED", [(10, 2), (11, 2)]))
            self.done("import", "G", *INSERT.split())
            self.assertIn({"from": 20, "to": 1}, self.rows("IN"))

    def test_a_reference_is_not_omitted_once_its_node_exists(self) -> None:
        self.make_shops()
        by_column = self.expect_serial("Shop=far.csv --as-before --omit-dangling", query(NEW_CITY), 2)
        self.assertEqual(by_column.edges("IN"), [(10, 2), (11, 2), (20, 4)])
        by_key = self.expect_serial("Fair.csv --link Fair.site=City.id:AT --omit-dangling", query(NEW_CITY), 2)
        self.assertEqual(by_key.edges("AT"), [(30, 4)])

    def test_a_missing_node_is_not_created_twice(self) -> None:
        self.make_graph("Film.csv --link Film.genre=Genre.name:OF --create-nodes")
        serial = self.expect_serial("Film=more.csv --as-before", query("CREATE (:Genre {name: 'noir'})"), 2)
        self.assertEqual(serial.edges("OF"), [(1, "drama"), (2, "noir")])

    def test_an_upsert_replaces_an_edge_that_was_added(self) -> None:
        self.make_shops()
        self.assertEqual(self.expect_serial(MOVE, query(NEW_EDGE), 2).edges("IN"), [(10, 1), (11, 2)])

    def test_an_upsert_misses_no_deletion_of_an_edge(self) -> None:
        self.make_shops()
        self.assertEqual(self.expect_serial(MOVE, query(NO_EDGE), 2).edges("IN"), [(10, 1), (11, 2)])
        restored = self.expect_serial("Shop=kept.csv --as-before --mode upsert", query(NO_EDGE), 2)
        self.assertEqual(restored.edges("IN"), [(10, 2), (11, 2), (20, 1)])

    def test_other_rows_and_columns_cause_no_second_attempt(self) -> None:
        self.make_shops()
        unrelated = ("MATCH (a:City {id: 1}), (b:City {id: 3}), (s:Shop {id: 11}) SET a.name = 'Oslo', b.code = 'OLD' "
                     "CREATE (s)-[:IN]->(b), (:City {id: 4, code: 'LIM'})")
        self.assertEqual(self.expect_serial(MOVE, query(unrelated), 1).edges("IN"), [(10, 1), (11, 2), (11, 3)])

    def test_with_an_expected_head_it_fails_instead(self) -> None:
        self.make_shops()
        head = self.done("log", "G", "--json").lines[0]["commit"]
        serial = self.expect_serial(f"{INSERT} --if-head {head}", query(SWAP))
        self.assertEqual((serial.error, serial.edges("IN")), ("READ_SET_CHANGED", [(10, 2), (11, 2)]))

    def test_an_upsert_of_triples_removes_no_value_that_was_added(self) -> None:
        self.make_graph("first.nt")
        words = "next.nt --mode upsert"
        self.done("import", "G", *words.split())
        serial = self.expect_serial(words, query("MATCH (r:Resource {name: 'Ann'}) SET r.mail = 'a'"))
        self.assertIsNone(serial.error)
        (ann,) = (row for rows in serial.rows.values() for row in rows if '"Ann"' in row)
        self.assertRegex(ann, r'"a\\?", ?\\?"c|"c\\?", ?\\?"a')


if __name__ == "__main__":
    main()
