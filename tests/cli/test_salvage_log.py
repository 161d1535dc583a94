#!/usr/bin/env python3
"""Damage to a log costs salvage the rows of the damaged record and no others."""

import json
import pathlib
import shutil
import struct

from support.program import ProgramTest, main, some

BLOCK = 4096
NODE = {"key": "id", "properties": {"id": "int64"}}


class SalvageLog(ProgramTest):
    leaks = False

    def insert(self, key, node="P", **values):
        self.write("m.jsonl", {"op": "insert", "node": node, "set": {"id": key, **values}})
        return self.done("mutate", "G", "m.jsonl", "--json").document["commit"]["generation"]

    def records(self):
        """(segment file, offset, generation) in log order; the generation of an opening record is None."""
        for path in sorted(pathlib.Path(self.path("G/branches/1/log")).iterdir()):
            data = path.read_bytes()
            for at in range(0, len(data), BLOCK):
                if data.startswith(b"SLUICER1", at):
                    yield path, at, struct.unpack_from("<Q", data, at + 16)[0] if at else None

    def salvage_without(self, path, at):
        """The report and the keys that salvage yields while a block of a segment is zeroed."""
        intact = path.read_bytes()
        path.write_bytes(intact[:at] + bytes(BLOCK) + intact[at + BLOCK :])
        into = f"new-{path.stem}-{at}"
        result = self.run_program("salvage", "G", "P", "--into", into, "--workers", "1", "--json")
        path.write_bytes(intact)
        return json.loads(result.out.splitlines()[0]), {row["id"] for row in self.rows("P", into)}

    def test_a_log_with_gaps_loses_nothing(self):
        """Version 0.1.0 wrote this log when four threads shared one handle, after a commit of 499 rows."""
        shutil.unpack_archive(pathlib.Path(__file__).with_name("log-with-gaps.tar.xz"), self.path("G"))
        self.done("salvage", "G", "P", "--into", "new")
        acknowledged = [0, 1, 2, 3, 4, 5, 8, 9, 23, 43, 61, 62, 63, 79, 97, 99]
        self.assertCountEqual([row["id"] for row in self.rows("P", "new")], [*acknowledged, *range(1000, 1499)])

    def test_records_around_a_damaged_one_are_recovered_in_every_segment(self):
        node = {"key": "id", "properties": {"id": "int64", "text": "string"}}
        self.init({"nodes": {"P": node, "Q": node}})
        keys = {}
        while sum(path.stem == "2" for path, _, _ in self.records()) < 5:
            key = len(keys)
            generation = self.insert(key, "Q" if key % 2 else "P", text="x" * 2 * BLOCK)  # too few for a compaction
            keys[generation] = None if key % 2 else key
        records = list(self.records())
        for path, at, generation in some(records[:5] + records[-7:], 4):
            with self.subTest(segment=path.name, generation=generation):
                report, found = self.salvage_without(path, at)
                self.assertEqual(found, set(keys.values()) - {None, keys.get(generation)})
                if keys.get(generation) is not None:
                    self.assertFalse(report["whole"])

    def test_files_of_a_load_whose_record_is_damaged_are_recovered(self):
        self.init({"nodes": {"P": NODE}})
        self.write("p.csv", "id\n" + "".join(f"{i}\n" for i in range(500)))
        loaded = self.load("P=p.csv")["commit"]["generation"]
        self.insert(500)
        report, found = self.salvage_without(*next(r[:2] for r in self.records() if r[2] == loaded))
        self.assertEqual(found, set(range(501)))
        self.assertTrue(report["guesses"])

    def test_a_lost_state_page_of_other_tables_costs_nothing(self):
        self.init({"nodes": {"P": NODE, **{f"Q{i}": NODE for i in range(60)}}})
        other = self.insert(0, "Q59")
        self.insert(1)
        self.insert(2)
        report, found = self.salvage_without(*next(r[:2] for r in self.records() if r[2] == other))
        self.assertEqual((found, report["whole"]), ({1, 2}, True))


if __name__ == "__main__":
    main()
