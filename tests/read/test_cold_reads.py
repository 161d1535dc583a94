"""A lookup in files that are not cached reads a few blocks from the disk, and not the columns or files around them."""

import os
import pathlib
import resource

from support.program import ProgramTest, main

SCHEMA = {"nodes": {"N": {"key": "id", "properties": {"id": "string"}}}, "edges": {"E": {"from": "N", "to": "N"}}}


def key(number):
    return "%064d" % number


class ColdReads(ProgramTest):
    def test_a_hop_reads_blocks(self):
        self.init(SCHEMA)
        self.write("n.csv", "id\n" + "".join(key(i) + "\n" for i in range(50000)))
        self.write("e.csv", "from,to\n" + "".join(f"{key(i % 50000)},{key(i // 2)}\n" for i in range(100000)))
        self.load("N=n.csv", "E=e.csv", "--index")
        words = ("query", "G", f"MATCH (:N {{id: '{key(7)}'}})-[:E]->(n) RETURN n.id", "--format", "csv")
        self.done(*words)  # brings the program into the cache
        for path in filter(os.path.isfile, pathlib.Path(self.path("G/tables")).rglob("*")):
            with open(path) as file:
                os.fdatasync(file.fileno())
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        before = resource.getrusage(resource.RUSAGE_CHILDREN).ru_inblock
        self.assertEqual(sorted(self.done(*words).out.split()[1:]), [key(3), key(25003)])
        read = 512 * (resource.getrusage(resource.RUSAGE_CHILDREN).ru_inblock - before)
        self.assertLess(read, 4_000_000)  # each of the three columns has 3 MB or more in a batch


if __name__ == "__main__":
    main()
