#!/usr/bin/env python3
"""Steps that differ for large inputs: late or batched comparisons of keys, merge passes and compression."""

import pathlib
import random

from support.program import ProgramTest, main

SCHEMA = {"nodes": {"N": {"key": "id", "properties": {"id": "string", "v": "string?"}}}}


class LargeSteps(ProgramTest):
    def test_the_only_row_with_a_hash_is_not_taken_for_an_upserted_one(self):
        equal = {"SLUICE_TEST_EQUAL_HASHES": "1"}
        self.init(SCHEMA)
        self.done("load", "G", "N=" + self.write("n.csv", "id,v\na,old\n"), env=equal)
        self.done("load", "G", "N=" + self.write("n.csv", "id,v\nb,1\na,2\nc,3\n"), "--mode", "upsert", env=equal)
        rows = self.done("scan", "G", "N", "--json", env=equal).lines
        self.assertEqual(sorted((row["id"], row["v"]) for row in rows), [("a", "2"), ("b", "1"), ("c", "3")])

    def test_inference_names_the_first_missing_endpoint_wherever_it_is_in_a_batch(self):
        self.write("n.csv", "id\n" + "".join("k%d\n" % i for i in range(150)))
        for missing in 0, 63, 64, 100, 149:
            ends = ("k%d,%s%d\n" % (i, "x" if i in (missing, 149) else "k", i) for i in range(150))
            self.write("e.csv", "from,to\n" + "".join(ends))
            said = self.refused(4, "init", "G", "--infer", "N=n.csv", "E=e.csv").err
            self.assertRegex(said, 'e.csv:%d: .*"x%d"' % (missing + 2, missing))

    def test_the_offsets_of_short_texts_compress_to_less_than_two_bytes(self):
        rows, choose = 30000, random.Random(1).choice
        self.init({"nodes": {"N": {"properties": {"v": "string"}}}})
        self.write("n.csv", "v\n" + "".join("a" * choose(range(5, 20)) + "\n" for _ in range(rows)))
        self.load("N=n.csv", "--compress")
        stored = sum(path.stat().st_size for path in pathlib.Path(self.path("G")).glob("tables/*/fragments/*"))
        self.assertTrue(rows / 2 < stored < 2 * rows, stored)

    def test_an_ordered_scan_merges_more_runs_than_its_memory_holds(self):
        self.init(SCHEMA)
        keys = ["k%03d" % (i * 37 % 500) for i in range(500)]
        self.load("N=" + self.write("n.csv", "id,v\n" + "".join("%s,%s\n" % (key, key * 33000) for key in keys)))
        said = self.done("scan", "G", "N", "--order-by", "key", "--format", "csv", "--memory", "8M")
        self.assertTrue(said.out.split()[1:] == ["%s,%s" % (key, key * 33000) for key in sorted(keys)])


if __name__ == "__main__":
    main()
