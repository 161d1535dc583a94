#!/usr/bin/env python3
"""The warning keys-respelled where the graph is larger than its sample. import_hints.txt has the small cases."""

from collections.abc import Iterable

from support.program import ProgramTest, main

ROWS = 30_000


class Respelled(ProgramTest):  # type: ignore[misc]
    def write_keys(self, keys: Iterable[str]) -> None:
        self.write("t.csv", "id,n\n" + "".join(f"{key},1\n" for key in keys))

    def night(self, mode: str, keys: Iterable[str]) -> str:
        """What a strict import has refused, or nothing."""
        self.write_keys(keys)
        result = self.run_program("import", "G", "t.csv", "--as-before", "--mode", mode, "--strict", "--dry-run")
        self.assertEqual(result.code, 4 if "keys-respelled" in result.err else 0, result.err)
        return str(result.err) if result.code else ""

    def test_respelled_keys_are_found_among_many(self) -> None:
        keys = [f"Caf\u00e9 No{i}" for i in range(ROWS)]
        self.write_keys(keys)
        self.done("import", "G", "t.csv", "--compress")
        last = keys[-3:]
        for respell in str.upper, "'{}'".format, lambda key: key.encode().decode("latin-1"):
            self.assertIn("as most new keys do", self.night("upsert", ["other", *map(respell, last)]))
        self.assertIn("Unicode normalization", self.night("upsert", ["a", "b", f"Cafe\u0301 No{ROWS - 1}"]))
        self.assertEqual(self.night("upsert", [last[0].upper()]), "")
        self.assertEqual(self.night("upsert", [*map(str.upper, last), *last]), "")
        turnover = keys[:ROWS * 2 // 3] + [f"new {i}" for i in range(ROWS // 3)]
        self.assertEqual(self.night("sync", [*turnover, last[0].swapcase()]), "")
        self.assertIn("as most new keys do", self.night("sync", [*keys[:-3], *map(str.swapcase, last)]))

    def test_a_sync_finds_keys_that_have_become_numbers(self) -> None:
        self.write_keys(f"{i:06}" for i in range(ROWS))
        self.done("import", "G", "t.csv")
        self.assertIn("as most new keys do", self.night("sync", (f"{i:06}" if i % 3 else str(i) for i in range(ROWS))))

    def test_a_unique_value_under_a_label_is_found_among_many(self) -> None:
        self.done("init", "G", "--open")
        self.done("query", "G", "CREATE CONSTRAINT FOR (t:T) REQUIRE t.id IS UNIQUE")
        self.write_keys(f"k{i}" for i in range(ROWS))
        self.done("import", "G", ":T=t.csv")
        self.write_keys([f"K{ROWS - 1}", f"K{ROWS - 2}"])
        result = self.run_program("import", "G", ":T=t.csv", "--mode", "upsert", "--strict")
        self.assertIn(f'refuses the warning keys-respelled: T: the new key "K{ROWS - 1}"', result.err)

    def test_a_wide_import_is_checked(self) -> None:
        self.environment.update(SLUICE_TEST_LARGE_SCHEMAS="1", SLUICE_TEST_WIDE_TABLES="1")
        self.done("init", "G", "--open")
        self.done("query", "G", "CREATE CONSTRAINT FOR (t:T) REQUIRE t.id IS UNIQUE")
        self.done("query", "G", "CREATE (:T {id: 'a', n: 1}), (:T {id: 'b', n: 1})")
        self.write_keys(["A", "B"])
        for mode in "upsert", "sync":
            result = self.run_program("import", "G", ":T=t.csv", "--mode", mode, "--strict")
            self.assertIn("refuses the warning keys-respelled", result.err)
        self.write_keys(["c", "c "])
        self.assertIn("refuses the warning keys-padded", self.run_program("load", "G", ":T=t.csv", "--strict").err)
        self.write_keys(["A", "a", "B", "b"])
        self.done("import", "G", ":T=t.csv", "--mode", "upsert", "--strict")
        self.write_keys(["A"])
        self.done("import", "G", ":T=t.csv", "--mode", "upsert", "--strict")


if __name__ == "__main__":
    main()
