"""In a merge or an undo, the edges that an import made from a column follow the value that the column keeps."""

import itertools
import os
import shutil
from unittest import mock

from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice

FIRST = {1: (1, 0), 2: (1, 0)}  # shop: city, staff
EDGES = "MATCH (s:Shop) OPTIONAL MATCH (s)-[:IN]->(c) RETURN s.id AS shop, s.city AS city, collect(c.id) AS edges"


class Linked(ProgramTest):
    def says(self, *words, status=0):
        process = self.start(*words)
        said = b"".join(process.communicate()).decode()
        self.assertEqual(process.returncode, status, said)
        return said

    def shops(self, rows):
        return self.write("Shop.csv", "id,city,staff\n" + "".join(f"{k},{c},{s}\n" for k, (c, s) in rows.items()))

    def begin(self, rows=FIRST, link="Shop.city=City:IN"):
        shutil.rmtree(self.path("g"), ignore_errors=True)
        cities = self.write("City.csv", "id,name\n1,Oslo\n2,Rome\n3,Bern\n4,Riga\n")
        self.says("import", "g", cities, self.shops(rows), "--link", link)
        self.says("branch", "create", "g", "b")

    def night(self, rows, mode="sync", branch="main"):
        self.says("import", "g", self.shops(rows), "--as-before", "--mode", mode, "--branch", branch)

    def cities(self, branch="main"):
        """Checks that each shop has the edges of its column, and returns the columns."""
        with sluice.Graph.open(self.path("g")) as graph:
            rows = list(graph.query(EDGES, branch=branch))
        for row in rows:
            wanted = [int(item) for item in str(row["city"] or "").split(";") if item]
            self.assertEqual(sorted(row["edges"]), wanted, row)
        return {row["shop"]: row["city"] for row in rows}

    def test_every_pair_of_changes(self):
        versions = [None, (1, 0), (1, 5), (1, 6), (2, 0), (2, 7), (3, 0), ("", 0)]
        cases = dict(enumerate(itertools.product([None, (1, 0), ("", 0)], versions, versions), 1))
        modes = ["sync", "upsert", "overwrite"]
        pairs = itertools.product(modes, modes) if os.environ.get("SLUICE_LONG") else zip(modes, modes)
        for ours, theirs in pairs:
            base, mine, yours = ({k: case[i] for k, case in cases.items() if case[i]} for i in range(3))
            self.begin(base)
            self.night(mine, ours)
            self.night(yours, theirs, "b")
            if ours == "upsert":
                self.says("optimize", "g")
            for choice in "ours", "theirs", "ours-value", "theirs-value":
                large = {"SLUICE_TEST_BULK": "1"} if choice in ("theirs", "ours-value") else {}
                with self.subTest(ours=ours, theirs=theirs, choice=choice), mock.patch.dict(os.environ, large):
                    self.says("branch", "create", "g", choice)
                    self.assertNotIn("warning", self.says("merge", "g", "b", "--into", choice, "--on-conflict", choice))
                    self.cities(choice)

    def test_rules(self):
        self.begin()
        self.night({1: (2, 0), 2: (1, 0)})
        self.night({1: (3, 0), 2: (1, 0)}, branch="b")
        report = self.says("merge", "g", "b", status=3)
        self.assertIn("--rule city=ours or =theirs\n", report)
        self.assertNotIn("max", report)
        accepted = "--allow=sum-doubtful", "--allow=link-mixed"
        self.assertIn("--mode upsert", self.says("merge", "g", "b", "--rule", "city=sum", "--dry-run", *accepted))
        self.says("merge", "g", "b", "--rule", "city=theirs")
        self.assertEqual(self.cities(), {1: 3, 2: 1})

    def test_a_merge_after_one_that_united_two_edges(self):
        self.begin()
        for branch in "main", "b":
            self.night({1: (2, 0)}, "upsert", branch)
        self.says("merge", "g", "b")
        self.night({1: (3, 0)}, "upsert", "b")
        self.says("merge", "g", "b")
        self.assertEqual(self.cities(), {1: 3, 2: 1})

    def test_a_new_reference_to_a_value_that_the_other_side_has_moved(self):
        def night(cities, shops, branch):
            files = self.write("City.csv", "id,name\n" + cities), self.write("Shop.csv", "id,city\n" + shops)
            self.says("import", "g", *files, "--link", "Shop.city=City.name:IN", "--mode", "sync", "--branch", branch)

        night("1,Oslo\n2,Rome\n3,Bern\n", "1,Oslo\n", "main")
        for branch in "swapped", "other":
            self.says("branch", "create", "g", branch)
        night("1,Rome\n2,Oslo\n3,Bern\n", "1,Oslo\n", "swapped")
        night("1,Oslo\n2,Rome\n3,Bern\n", "1,Oslo\n2,Rome\n", "main")
        night("1,Oslo\n2,Rome\n3,Bern\n", "1,Oslo\n2,Bern\n", "other")
        for source, target in ("swapped", "main"), ("main", "swapped"):
            self.assertIn("link-mixed", self.says("merge", "g", source, "--into", target, status=4))
        self.says("merge", "g", "swapped", "--into", "other")

    def test_references_from_a_side_without_the_link(self):
        cases = [
            ({1: (2, 0), 2: (1, 0)}, True),
            ({**FIRST, 3: (2, 0)}, True),
            ({1: (1, 5), 2: (1, 0), 3: ("", 0), 4: ("", 1)}, False),
        ]
        for (rows, is_mixed), (linked, plain) in itertools.product(cases, [("main", "b"), ("b", "main")]):
            shutil.rmtree(self.path("g"), ignore_errors=True)
            self.says("import", "g", self.write("City.csv", "id\n1\n2\n"), self.shops({**FIRST, 4: ("", 0)}))
            self.says("branch", "create", "g", "b")
            self.says("import", "g", "Shop.csv", "--link", "Shop.city=City:IN", "--mode", "sync", "--branch", linked)
            self.night(rows, "upsert", plain)
            self.assertEqual("link-mixed" in self.says("merge", "g", "b", status=4 if is_mixed else 0), is_mixed)
            if is_mixed:
                self.says("merge", "g", "b", "--allow", "link-mixed")
                self.night({4: ("", 0), **rows})
            self.assertEqual(self.cities(), {4: None} | {shop: row[0] or None for shop, row in rows.items()})

    def test_lists(self):
        self.begin({1: ("1;2", 0)}, "Shop.city=City[;]:IN")
        self.night({1: ("1;3", 0)}, "upsert")
        self.night({1: ("1;2;4", 0)}, "upsert", "b")
        self.says("merge", "g", "b", "--on-conflict", "theirs-value")
        self.assertEqual(self.cities(), {1: "1;2;4"})

    def test_a_new_edge_of_a_deleted_node_still_conflicts(self):
        self.begin()
        self.night({2: (1, 0)})
        self.says("query", "g", "MATCH (s:Shop {id: 1}), (c:City {id: 2}) CREATE (s)-[:IN]->(c)", "--branch", "b")
        self.assertIn("orphan-edge", self.says("merge", "g", "b", status=3))

    def test_a_statement_on_the_edges_of_a_moved_node_is_not_lost_unnoticed(self) -> None:
        self.begin()
        self.says("branch", "create", "g", "by-hand")
        self.says("query", "g", "MATCH (s:Shop {id: 1}) SET s.city = 2", "--branch", "by-hand")
        self.night({1: (2, 0), 2: (1, 0)})
        cases = [
            ("SET s.staff = 9 CREATE (s)-[:IN]->(bern)", "main", True),
            ("CREATE (s)-[:IN]->(oslo)", "main", True),
            ("DELETE r", "by-hand", True),
            ("DELETE r", "main", False),
            ("DELETE r CREATE (s)-[:IN]->(oslo)", "main", False),
        ]
        for number, (change, moved, is_lost) in enumerate(cases):
            edited = f"b{number}"
            self.says("branch", "create", "g", edited, "--from", "b")
            match = "MATCH (s:Shop {id: 1})-[r:IN]->(oslo), (bern:City {id: 3}) "
            self.says("query", "g", match + change, "--branch", edited)
            for source, target in (edited, moved), (moved, edited):
                said = self.says("merge", "g", source, "--into", target, "--dry-run", status=4 if is_lost else 0)
                self.assertEqual("link-mixed" in said, is_lost, change)
        self.says("merge", "g", "b0", "--allow", "link-mixed")
        self.assertEqual(self.cities(), {1: 2, 2: 1})

    def test_the_edge_that_a_sync_makes_for_an_unchanged_column_gives_way(self) -> None:
        self.begin()
        self.says("query", "g", "MATCH (s:Shop {id: 1}) SET s.city = 2")
        self.says("branch", "create", "g", "repaired")
        self.night({1: (2, 0), 2: (1, 0)}, branch="repaired")
        self.night({1: (3, 0), 2: (1, 0)})
        self.says("merge", "g", "repaired")
        self.assertEqual(self.cities(), {1: 3, 2: 1})

    def test_the_edge_that_a_sync_makes_for_an_item_of_an_unchanged_list_gives_way(self) -> None:
        def shop(text: str, items: list[int]) -> str:
            return self.shops({1: (text, 0)}) if text else self.write("Shop.jsonl", {"id": 1, "city": items})

        for form, both, moved in ("[;]", "1; 2", "3;4"), ("[list]", '"[1, 2]"', '"[3, 4]"'), ("", "", ""):
            with self.subTest(form):
                shutil.rmtree(self.path("g"), ignore_errors=True)
                cities = self.write("City.csv", "id,name\n1,Oslo\n3,Bern\n4,Riga\n")
                link = f"Shop.city=City{form}:IN"
                self.says("import", "g", cities, shop(both, [1, 2]), "--link", link, "--omit-dangling")
                self.says("branch", "create", "g", "doubled")
                self.says("query", "g", "MATCH (s:Shop)-[:IN]->(c) CREATE (s)-[:IN]->(c)", "--branch", "doubled")
                self.says("branch", "create", "g", "completed")
                self.says("query", "g", "CREATE (:City {id: 2, name: 'Rome'})", "--branch", "completed")
                self.says("import", "g", shop(both, [1, 2]), "--mode", "sync", "--branch", "completed")
                self.says("import", "g", shop(moved, [3, 4]), "--mode", "sync")
                self.assertIn("link-mixed", self.says("merge", "g", "doubled", status=4))
                self.says("merge", "g", "completed")
                with sluice.Graph.open(self.path("g")) as graph:
                    self.assertEqual(sorted(graph.query(EDGES).single()["edges"]), [3, 4])

    def test_undo(self):
        for choice, city in ("ours-value", 3), ("theirs-value", 1):
            self.begin()
            self.night({1: (2, 0), 2: (2, 0)})
            self.night({1: (3, 0), 2: (2, 0)})
            self.says("undo", "g", "head~1", "--on-conflict", choice)
            self.assertEqual(self.cities(), {1: city, 2: 1})

    def test_undo_after_a_repair_by_hand(self):
        self.begin()
        self.night({1: (2, 0), 2: (2, 0)})
        repair = "MATCH (s:Shop {id: 1})-[r:IN]->(), (c:City {id: 1}) DELETE r SET s.city = 1 CREATE (s)-[:IN]->(c)"
        self.says("query", "g", repair)
        self.says("undo", "g", "head~1")
        self.assertEqual(self.cities(), {1: 1, 2: 1})


class Keyless(ProgramTest):
    """A sync replaces all linked nodes without a key, and their edges follow the version that a merge keeps."""

    def setUp(self) -> None:
        super().setUp()
        self.numbers = itertools.count()
        self.done("import", "G", self.write("City.csv", "id,name\n1,Oslo\n2,Rome\n3,Bern\n"),
                  self.shops("a,1,0", "b,1,0", "c,2,0"), "--key", "Shop=", "--link", "Shop.city=City:IN")
        for name in "one", "two":
            self.done("branch", "create", "G", name)

    def shops(self, *rows: str) -> str:
        return self.write("Shop.csv", "\n".join(("name,city,staff", *rows, "")))

    def sync(self, branch: str, *rows: str, options: tuple = ()) -> None:
        self.done("import", "G", self.shops(*rows), "--mode", "sync", "--branch", branch, *options)

    def edit(self, statement: str) -> None:
        self.done("query", "G", statement, "--branch", "two")

    def rows(self, branch: str) -> list[str]:
        """Checks that each shop has the edge of its column."""
        statement = "MATCH (s:Shop) RETURN s.name AS n, s.city AS c, s.staff AS s, [(s)-[:IN]->(c) | c.id] AS edges"
        found = self.done("query", "G", statement, "--branch", branch, "--json").lines
        self.assertEqual([row["edges"] for row in found], [[row["c"]] for row in found])
        return sorted(f"{row['n']},{row['c']},{row['s']}" for row in found)

    def check(self, expected: list[str] | str, *options: str, wins: str | None = None) -> None:
        """In both directions, the merge gives these rows, or a refusal with this text."""
        for source, target in ("one", "two"), ("two", "one"):
            into = f"b{next(self.numbers)}"
            rule = ("--on-conflict", "theirs" if wins == source else "ours") if wins else ()
            self.done("branch", "create", "G", into, "--from", target)
            merge = self.run_program("merge", "G", source, "--into", into, *options, *rule)
            if isinstance(expected, str):
                self.assertNotEqual(merge.code, 0)
                self.assertIn(expected, merge.out + merge.err)
            else:
                self.assertEqual((merge.code, self.rows(into)), (0, expected), merge.out + merge.err)
        self.clean()

    def test_both_sides_sync_the_unchanged_file(self) -> None:
        for branch in "one", "two":
            self.sync(branch, "a,1,0", "b,1,0", "c,2,0")
        self.check(["a,1,0", "b,1,0", "c,2,0"])

    def test_each_sync_changes_another_row(self) -> None:
        self.sync("one", "a,3,0", "b,1,0", "c,2,0", "d,1,0")
        self.sync("two", "a,1,0", "b,1,0")
        self.check(["a,3,0", "b,1,0", "d,1,0"])

    def test_each_sync_covers_another_part(self) -> None:
        self.sync("one", "a,1,7", "b,1,0", options=("--where", "city = 1"))
        self.sync("two", "c,2,0", "d,2,0", options=("--where", "city = 2"))
        self.check(["a,1,7", "b,1,0", "c,2,0", "d,2,0"])

    def test_both_syncs_change_one_row(self) -> None:
        self.sync("one", "a,2,0", "b,1,0", "c,2,0")
        self.sync("two", "a,3,0", "b,1,0", "c,2,0")
        self.check("conflict divergent-replace: Shop")
        self.check(["a,2,0", "b,1,0", "c,2,0"], wins="one")
        self.check(["a,3,0", "b,1,0", "c,2,0"], wins="two")

    def test_statements_change_rows_that_a_sync_has_copied(self) -> None:
        self.sync("one", "a,1,0", "b,1,0", "c,3,0")
        self.edit("MATCH (s:Shop {name: 'a'}) SET s.staff = 9")
        self.check(["a,1,9", "b,1,0", "c,3,0"])
        self.edit("MATCH (s:Shop {name: 'b'}) DETACH DELETE s")
        self.check(["a,1,9", "c,3,0"])

    def test_a_statement_changes_a_row_that_a_sync_has_changed(self) -> None:
        self.sync("one", "a,3,0", "b,1,0", "c,2,0")
        self.edit("MATCH (s:Shop {name: 'a'}) SET s.staff = 9")
        self.check("conflict divergent-replace: Shop")
        self.check(["a,3,0", "b,1,0", "c,2,0"], wins="one")
        self.check(["a,1,9", "b,1,0", "c,2,0"], "--pair", "Shop.name", wins="two")

    def test_a_deleted_edge_does_not_come_back_unnoticed(self) -> None:
        self.sync("one", "a,1,0", "b,1,0", "c,2,0")
        self.edit("MATCH (:Shop {name: 'a'})-[r]->() DELETE r")
        self.check("conflict divergent-replace: IN")

    def test_both_sides_add_the_same_target(self) -> None:
        for branch in "one", "two":
            self.done("query", "G", "CREATE (:City {id: 4, name: 'Riga'})", "--branch", branch)
            self.sync(branch, "a,4,0", "b,1,0", "c,2,0")
        self.check(["a,4,0", "b,1,0", "c,2,0"])

    def test_a_statement_on_the_edges_of_a_discarded_copy_is_not_lost_unnoticed(self) -> None:
        self.sync("one", "a,1,0", "b,1,0", "c,2,0")
        for statement in "DELETE r", "CREATE (s)-[:IN]->(c)":
            self.sync("two", "a,1,0", "b,1,0", "c,2,0")
            self.edit(f"MATCH (s:Shop {{name: 'a'}})-[r]->(c) {statement}")
            refusal = self.run_program("merge", "G", "two", "--into", "one")
            self.assertIn("one side has other edges IN", refusal.out + refusal.err)
            self.assertNotEqual(refusal.code, 0)

    def test_an_undone_sync(self) -> None:
        self.sync("one", "a,1,0", "b,1,0", "c,2,0", "d,3,0")
        self.done("merge", "G", "one", "--into", "two")
        self.done("undo", "G", "head", "--branch", "one")
        self.edit("MATCH (s:Shop {name: 'a'}) DETACH DELETE s")
        self.edit("MATCH (s:Shop {name: 'b'}) SET s.staff = 9")
        self.check("conflict divergent-replace: Shop")
        self.check(["b,1,9", "c,2,0"], wins="two")
        self.check(["a,1,0", "b,1,0", "c,2,0"], wins="one")

    def test_an_edge_to_a_new_target_is_not_lost_unnoticed(self) -> None:
        self.done("query", "G", "CREATE (:City {id: 4, name: 'Riga'})", "--branch", "one")
        for branch in "one", "two":
            self.sync(branch, "a,4,0", "b,1,0", "c,2,0", options=("--omit-dangling",))
        self.check("one side has other edges IN")
        self.done("merge", "G", "one", "--into", "two", "--allow", "link-mixed")
        self.sync("two", "a,4,0", "b,1,0", "c,2,0")
        self.assertEqual(self.rows("two"), ["a,4,0", "b,1,0", "c,2,0"])


if __name__ == "__main__":
    main()
