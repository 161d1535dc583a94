#!/usr/bin/env python3
"""neighbors and path keep to --memory by spilling, with the same results."""

from support.program import SANITIZED, ProgramTest, main

SCHEMA = {"nodes": {"N": {"key": "id", "properties": {"id": "string"}}}, "edges": {"E": {"from": "N", "to": "N"}}}
NODES = 140000  # their hash table alone takes 8 MiB


class TraversalMemory(ProgramTest):
    def test_a_search_of_the_whole_graph_spills(self):
        self.init(SCHEMA)
        self.write("n.csv", "id\n" + "".join("k%d\n" % i for i in range(NODES)))
        self.write("e.csv", "from,to\n" + "".join("k%d,k%d\n" % (i // 9, i) for i in range(1, NODES)))
        self.load("N=n.csv", "E=e.csv")
        search = ("neighbors", "G", "N", "k0", "--depth", "30")
        expected = self.done(*search).out
        self.assertEqual(expected.count("\n"), NODES)
        self.assertTrue(self.done(*search, "--memory", "8M").out == expected)
        path = ("path", "G", "N", "k0", "N", "k99999")
        self.assertEqual(self.done(*path, "--memory", "8M", env={"SLUICE_TEST_BULK": "1"}).out, self.done(*path).out)
        self.assertIn("at least 8M", self.refused(2, *search, "--memory", "1M").err)
        if not SANITIZED:  # whose shadow memory rules a limit out
            said = self.refused(10, *search, "--memory", "8M", env={"TMPDIR": self.path("absent")})
            self.assertRegex(said.err, "out of memory.*\nhint: .*TMPDIR")


if __name__ == "__main__":
    main()
