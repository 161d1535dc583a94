#!/usr/bin/env python3
"""Adjacency is right whether or not its sorted entries can carry the far keys, and whether or not it has pieces."""

import glob
import pathlib
import random
import shutil

from support.program import ProgramTest, main, seed_of_run

SCHEMA = {"nodes": {"N": {"key": "id", "properties": {"id": "int64"}}}, "edges": {"E": {"from": "N", "to": "N"}}}
NODES = 9000  # more than two fences, and than are sorted without buckets


class Keys(ProgramTest):
    leaks = False

    def blocks(self, graph: str) -> list[bytes]:
        """Without the footers, which name fragments."""
        files = [pathlib.Path(path).read_bytes() for path in glob.glob(self.path(graph + "/tables/*/indexes/*"))]
        return sorted(data[: -int.from_bytes(data[-16:-8], "little")] for data in files)

    def check(self, least: int, late: int) -> None:
        """The key `late` appears only in the second fragment."""
        keys = range(least, least + NODES)
        far = random.Random(seed_of_run()).sample(keys, NODES)
        self.init(SCHEMA)
        self.write("n.csv", "id\n" + "".join(f"{key}\n" for key in (*keys, late)))
        self.write("a.csv", "from,to\n" + "".join(f"{key},{other}\n{least},{key}\n" for key, other in zip(keys, far)))
        self.write("b.csv", f"from,to\n{least},{late}\n{late},{least + 1}\n")
        self.load("N=n.csv", "E=a.csv", "E=b.csv")
        shutil.copytree(self.path("G"), self.path("H"))
        for verb, files, *flags in ("index", 2), ("optimize", 4, "--fragment-size", "64M"):  # wider keys take more disk
            self.done(verb, "G", *flags, "--workers", "1")
            self.done(verb, "H", *flags, "--workers", "7", env={"SLUICE_TEST_BULK": "1"})
            self.clean("H")  # compares the adjacency with the fragments
            self.assertEqual(len(self.blocks("H")), files)
            self.assertTrue(self.blocks("G") == self.blocks("H"), verb)

    def test_keys_around_zero(self) -> None:
        self.check(-100, -(2**31))

    def test_the_widest_span_that_is_carried(self) -> None:
        self.check(2**40 - 100, 2**40 - 100 + 2**32 - 1)

    def test_one_more(self) -> None:
        self.check(-100, -100 + 2**32)

    def test_all_64_bits(self) -> None:
        self.check(-(2**63), 2**63 - 1)


if __name__ == "__main__":
    main()
