#!/usr/bin/env python3
"""scan --order-by key agrees with Python's sort, with a limit and beyond its memory."""

import itertools
import json
import random

from support.program import ProgramTest, main

KEYS = {"string": ["", "\1", "\1\1", "\2", "a", "a\1", "ab", "é", "x" * 20, "x" * 21], "bool": [False, True],
        "int32": [-2**31, -1, 0, 256], "int64": [-2**40, -1, 1], "uint64": [0, 255, 2**40],
        "float64": [-2.5, -1.5, 0, 0.5], "date": ["1960-01-01", "2020-01-01"]}


class OrderedScan(ProgramTest):
    def load_shuffled(self, name, rows):
        self.write("rows.jsonl", "".join(json.dumps(row) + "\n" for row in random.Random(1).sample(rows, len(rows))))
        self.load(name + "=rows.jsonl")

    def test_every_key_type(self):
        self.init({"nodes": {"N": {"key": list(KEYS), "properties": {**{k: k for k in KEYS}, "v": "list<int32>?"}}},
                   "edges": {"E": {"from": "N", "to": "N", "properties": {"w": "int32"}}}})
        keys = sorted(random.Random(1).sample(list(itertools.product(*KEYS.values())), 1500))
        self.load_shuffled("N", [{**dict(zip(KEYS, key)), "v": [i] if i % 3 else None} for i, key in enumerate(keys)])
        for limit in 0, 1, 7, 2000:
            rows = self.rows("N", "G", "--order-by", "key", "--columns", "v", "--limit", str(limit))
            self.assertEqual([row["v"] for row in rows], [[i] if i % 3 else None for i in range(1500)][:limit])
        self.load_shuffled("E", [{"from": keys[i // 9 * 99], "to": keys[i % 9], "w": i} for i in range(90)] * 2)
        self.assertEqual(self.rows("E", "G", "--order-by", "key"), sorted(self.rows("E"), key=lambda row: row["w"]))

    def test_spills_unless_the_limit_is_small(self):
        self.init({"nodes": {"N": {"key": "id", "properties": {"id": "int32", "v": "string"}}}})
        rows = [{"id": i, "v": "v" * (i * 37 % 20000)} for i in range(900)]
        self.load_shuffled("N", rows)
        words = ("scan", "G", "N", "--json", "--order-by", "key", "--memory", "32M")
        self.assertTrue(self.done(*words).lines == rows)
        self.assertTrue(self.done(*words, "--limit", "150").lines == rows[:150])
        nowhere = {"TMPDIR": self.path("missing")}
        self.assertEqual(self.done(*words, "--limit", "3", env=nowhere).lines, rows[:3])
        self.assertIn("TMPDIR", self.run_program(*words, env=nowhere).err)


if __name__ == "__main__":
    main()
