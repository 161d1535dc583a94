#!/usr/bin/env python3
"""The hint for a lost or damaged FORMAT repairs the graph."""

import os
import re

from support.program import ProgramTest, main


class LostFormat(ProgramTest):
    def test_the_hint_repairs_the_graph(self) -> None:
        self.init({"nodes": {"P": {"key": "id", "properties": {"id": "int64"}}}})
        rows = "P=" + self.write("p.csv", "id\n1\n2\n")
        self.load(rows)
        for damage in (lambda: os.remove(self.path("G/FORMAT")), lambda: os.truncate(self.path("G/FORMAT"), 3)):
            damage()
            [line] = re.findall(r"hint: .* the one line (\S+),", self.refused(7, "count", "G").err)
            self.write("G/FORMAT", line + "\n")
            self.clean()
        self.assertEqual(self.done("count", "G", "P").out, "2\n")
        os.rename(self.path("G/FORMAT"), self.path("G/FORMAT.new"))  # as an interrupted init leaves it
        self.assertIn("run the same `init` again", self.refused(7, "count", "G").err)


if __name__ == "__main__":
    main()
