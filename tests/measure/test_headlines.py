#!/usr/bin/env python3
"""The published ratios follow the runs of their parts, and agree with the README."""

import os
import sys
import tempfile
import unittest
from pathlib import Path

SOURCE = Path(os.environ["SLUICE_SOURCE_DIR"])
sys.path.insert(0, str(SOURCE / "tests/bench"))

from harness import headlines, report, results  # noqa: E402

CASES = {"commits": ("1 writer", "commits", "/s"), "queries": ("integer keys", "join", "ms")}


def measure(**parts):
    """Each part maps its subjects to the values of their runs."""
    found = results.Results()
    for part, subjects in parts.items():
        case, figure, unit = CASES[part]
        found.durations[part] = 1
        for subject, values in subjects.items():
            for run, value in enumerate(values):
                found.add(part, case, subject, figure + (", cached" if subject == "duckdb" else ""), unit, run, value)
    return found


def read_table(text, heading):
    lines = text.split(f"## {heading}\n")[1].split("\n## ")[0].splitlines()
    return [line.strip("| ").split(" | ") for line in lines if line.startswith("| ")][1:]


class Headlines(unittest.TestCase):
    def test_a_row_has_ratios_of_medians_and_the_fewest_runs(self):
        found = measure(commits={"sluice": [9000, 3127, 10], "sqlite": [5000, 5200], "rocksdb": [1000] * 3})
        self.assertEqual([row[1:] for row in read_table(report.whole(found, [], {"Sluice": "abc"}), "Headlines")],
                         [["3,100 a second", "0.61 × SQLite, 3.1 × RocksDB", "2", "`commits` at abc"]])

    def test_a_row_is_replaced_or_removed_with_its_part(self):
        def publish(only=None, **parts):
            headlines.publish(page, measure(**parts), "abc", only or parts)
            self.assertEqual(headlines.split_document(page)[::2], ("## Results\n", "\nrest\n"))
            return [row[2] for row in read_table(page.read_text(), "Results")]

        with tempfile.TemporaryDirectory() as folder:
            page = Path(folder, "page.md")
            page.write_text(f"## Results\n{headlines.BEGIN}{headlines.END}\nrest\n")
            self.assertEqual(publish(commits={"sluice": [2], "sqlite": [1]}), ["2 × SQLite"])
            both = {"commits": {"sluice": [3], "sqlite": [1]}, "queries": {"sluice": [1], "duckdb": [2]}}
            self.assertEqual(publish(["queries"], **both), ["0.5 × DuckDB", "2 × SQLite"])
            self.assertEqual(publish(**both), ["0.5 × DuckDB", "3 × SQLite"])
            self.assertEqual(publish(queries={"sluice": [1]}), ["3 × SQLite"])
            page.write_text("no marks\n")
            self.assertRaises(ValueError, publish, commits={"sluice": [2], "sqlite": [1]})

    def test_the_readme_repeats_published_medians(self):
        published = read_table((SOURCE / "docs/guides/performance.md").read_text(), "Results")
        self.assertEqual([row[0] for row in published], [headline.work for headline in headlines.HEADLINES])
        medians = [row[:3] for row in published if int(row[3]) >= 3]
        repeated = read_table((SOURCE / "README.md").read_text(), "Speed")
        self.assertTrue(repeated)
        for row in repeated:
            self.assertIn(row, medians)


if __name__ == "__main__":
    unittest.main(verbosity=2)
