#!/usr/bin/env python3
"""Bounds on the work of an import: the stored rows that it reads, its memory, and its temporary files.

The progress of an import counts each stored row that it scans. A probe reads only the rows with one value.
"""

import json
import resource
from collections.abc import Iterable
from typing import Any

from support.program import ProgramTest, main

ROWS = 20_000
CITY = {"key": "id", "properties": {"id": "int64", "code": "string"}, "unique": [["code"]]}


def table(header: str, rows: Iterable[str]) -> str:
    return "\n".join((header, *rows, ""))


class ImportCost(ProgramTest):  # type: ignore[misc]
    def count_scanned_rows(self, words: str, *flags: str, route: str = "") -> int:
        switches = {"SLUICE_PROGRESS_MS": "0", "SLUICE_TEST_STORED": route, "SLUICE_CHECK_READS": "1"}
        result = self.done("import", "G", *words.split(), *flags, "--json", env=switches)
        events = [json.loads(line) for line in result.err.splitlines() if line.startswith("{")]
        return max((event["done"] for event in events if event.get("unit") == "rows"), default=0)

    def import_by_probes(self, words: str) -> None:
        self.assertGreaterEqual(self.count_scanned_rows(words, "--dry-run", route="scan"), ROWS // 2)
        self.assertLess(self.count_scanned_rows(words), 100)

    def ask(self, statement: str) -> list[tuple[Any, ...]]:
        return sorted(tuple(row.values()) for row in self.done("query", "G", statement, "--json").lines)

    def make_shops(self) -> None:
        self.init({"nodes": {"City": CITY}})
        self.write("City.csv", table("id,code", (f"{i},C{i}" for i in range(ROWS))))
        self.write("Shop.csv", table("id,home", (f"{i},C{i // 2}" for i in range(ROWS))))
        self.done("import", "G", "City.csv", "Shop.csv", "--link", "Shop.home=City.code:IN")

    def test_a_small_import_probes_the_targets_and_edges_of_a_link(self) -> None:
        self.make_shops()
        self.write("Shop.csv", "id,home\n-1,C7\n")
        self.import_by_probes("Shop.csv --as-before")
        self.write("Shop.csv", "id,home\n-2,C8\n0,C9\n1,C0\n")
        self.import_by_probes("Shop.csv --as-before --mode upsert")
        self.assertEqual(self.ask("MATCH (s:Shop)-->(c) WHERE s.id < 2 RETURN s.id, c.id"),
                         [(-2, 8), (-1, 7), (0, 9), (1, 0)])

    def test_a_probe_finds_no_deleted_row_and_no_old_value(self) -> None:
        self.make_shops()
        self.done("query", "G", "MATCH (c:City) WHERE c.id IN [0, 1] DETACH DELETE c")
        self.done("query", "G", "MATCH (c:City {id: 2}) SET c.code = 'C0'")
        self.write("Shop.csv", "id,home\n0,C0\n1,C1\n2,C2\n3,C3\n")
        self.import_by_probes("Shop.csv --as-before --mode upsert --omit-dangling")
        self.assertEqual(self.ask("MATCH (s:Shop)-->(c) WHERE s.id < 4 RETURN s.id, c.id"), [(0, 2), (3, 3)])

    def test_a_probe_takes_a_composite_key(self) -> None:
        place = {"key": ["shop", "row"], "properties": {"shop": "int64", "row": "string"}}
        self.init({"nodes": {"Shelf": place, "Bin": place}})
        self.write("Shelf.csv", table("shop,row", (f"{i // 100},r{i % 100}" for i in range(ROWS))))
        self.load("Shelf=Shelf.csv", "Bin=" + self.write("Bin.csv", "shop,row\n1,r100\n-1,r2\n"))
        self.write("next.csv", "from.shop,from.row,to.shop,to.row\n1,r100,2,r1\n-1,r2,1,r2\n")
        self.import_by_probes("next.csv")
        self.assertEqual(self.ask("MATCH (a:Bin)-->(b:Shelf) RETURN a.row, b.row"), [("r100", "r1"), ("r2", "r2")])

    def test_probes_of_a_compressed_table_stay_within_the_memory(self) -> None:
        """The load's workers must not inherit the columns that the probes have decompressed."""
        count, padding = 16_000, "x" * 4000  # 64 MB of values
        self.init({"nodes": {"City": CITY}})
        self.write("City.csv", table("id,code", (f"{i},{i}{padding}" for i in range(count))))
        self.load("City=City.csv", "--compress")
        sought = range(0, count, 200)
        self.write("Shop.csv", table("id,home", (f"{i},{i}{padding}" for i in sought)))
        self.count_scanned_rows("Shop.csv --link Shop.home=City.code:IN --memory 64M --workers 2", route="probe")
        self.assertEqual(self.ask("MATCH (s:Shop)-->(c) RETURN s.id, c.id"), [(i, i) for i in sought])

    def test_many_edges_between_few_nodes_need_little_temporary_space(self) -> None:
        """Each endpoint would take 48 bytes, which is twelve times its text."""
        text = table("source,target", (f"n{i % 89},n{i % 97}" for i in range(100_000)))
        limit = 4 * len(text)
        switches = {"SLUICE_TEST_BULK": "1", "SLUICE_TEST_CHUNK": "100000", "SLUICE_TASK_TRACE": self.path("tasks")}
        result = self.done("import", "G", self.write("e.csv", text), "--workers", "2", "--dry-run", "--json",
                           env=switches, preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (limit, limit)))
        self.assertEqual((result.document["nodes"], result.document["edges"]), (97, 100_000))
        pools = self.read("tasks").partition(" task ")[0]  # those of the passes, since only the load's tasks are traced
        self.assertIn(" watch pool 2 ", pools)

    def test_many_small_files_arrive_whole_from_the_bytes_that_the_import_holds(self) -> None:
        """The files after the first 32 are held. Some have a byte order mark, or their columns in another order."""
        inputs = []
        for i in range(60):
            text = table("id,score", [f"{i},{i}.5"]) if i % 2 else table("score,id", [f"{i}.5,{i}"])
            inputs.append("T=" + self.write(f"part{i}.csv", "\ufeff" * (i % 3 == 0) + text))
        self.done("import", "G", *inputs, "--workers", "3", env={"SLUICE_TEST_BULK": "1"})
        self.assertEqual(self.ask("MATCH (t:T) RETURN t.id, t.score"), [(i, i + 0.5) for i in range(60)])


if __name__ == "__main__":
    main()
