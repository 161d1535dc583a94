#!/usr/bin/env python3
"""A cold read of a range of an ordered column downloads only the batch that has it."""

import shutil

from support.program import main
from support.s3 import S3Test

ROWS = 2 * 65536 + 2000


class Bounds(S3Test):
    def test_each_reader_skips_batches(self) -> None:
        graph = self.url("g")
        self.init({"nodes": {"P": {"properties": {"t": "int64", "v": "int64"}}}}, graph)
        for first, count in ((-40000, 40000), (0, ROWS)):
            self.write("p.csv", "t,v\n" + "".join(f"{i},{3 * i}\n" for i in range(first, first + count)))
            self.load("P=p.csv", "--workers", "1", graph=graph)
        proxy = self.use_proxy()
        for words in (
            ("scan", graph, "P", "--where", "t > 132000 and t < 132002"),
            ("sql", graph, "SELECT v FROM P WHERE t > 132000 AND t < 132002"),
            ("query", graph, "MATCH (p:P) WHERE p.t > 132000 AND p.t < 132002 RETURN sum(p.v)"),
        ):
            shutil.rmtree(self.path("cache"))
            proxy.reply_sizes.clear()
            self.assertIn("396003", self.done(*words).out)
            self.assertLess(sum(proxy.reply_sizes), 16 * ROWS // 20, words)


if __name__ == "__main__":
    main()
