#!/usr/bin/env python3
"""A damaged commit does not pass for an interrupted one when the watermark is damaged too."""

import os
import pathlib

from support.program import ProgramTest, main


def flip(path, offset):
    content = bytearray(path.read_bytes())
    content[offset] ^= 1
    path.write_bytes(content)


class Tail(ProgramTest):
    def test_nothing_is_read_or_collected_until_the_loss_is_accepted(self):
        self.init({"nodes": {"T": {"key": "id", "properties": {"id": "int64"}}}})
        for key in (1, 2):
            self.load("T=" + self.write("t.csv", f"id\n{key}\n"))
        graph = pathlib.Path(self.path("G"))
        segment, watermark = graph / "branches/1/log/1.seg", graph / "branches/1/acknowledged"
        fragments = sorted(graph.glob("tables/*/fragments/*"))
        flip(segment, len(segment.read_bytes().rstrip(b"\0")) - 1)
        flip(watermark, 9)
        for command in ("count", "gc"):
            self.assertIn("remove branches/1/acknowledged", self.refused(6, command, "G").err)
        self.refused(6, "verify", "G")
        self.assertEqual(sorted(graph.glob("tables/*/fragments/*")), fragments)
        os.remove(watermark)
        self.assertEqual(self.rows("T"), [{"id": 1}])


if __name__ == "__main__":
    main()
