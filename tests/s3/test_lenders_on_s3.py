#!/usr/bin/env python3
"""A cold read of thin fragments downloads only the lenders, columns and batches that it needs."""

import shutil

from support.program import main
from support.s3 import S3Test

PARTS, ROWS, WIDTH = 5, 1100, 500
ALL = PARTS * ROWS


class Lenders(S3Test):
    def test_readers_fetch_what_they_read(self) -> None:
        graph = self.url("g")
        properties = {"id": "int64", "text": "string", "a": "int64?", "b": "int64?"}
        self.init({"nodes": {"P": {"key": "id", "properties": properties}}}, graph)
        for first in range(0, ALL, ROWS):
            self.write("p.csv", "id,text\n" + "".join(f"{i},{i:x<{WIDTH}}\n" for i in range(first, first + ROWS)))
            self.load("P=p.csv", graph=graph)
        for name in "ab":
            self.write("p.csv", f"id,{name}\n" + "".join(f"{i},{3 * i}\n" for i in range(ALL)))
            self.done("load", graph, "P=p.csv", "--mode", "upsert", env={"SLUICE_TEST_BORROW": "1"})
        self.assertLess(sum(self.server.sizes(self.bucket, "g/tables/").values()), 1.3 * ALL * WIDTH)
        proxy = self.use_proxy()
        for share, expected, words in (
            (0.2, "5499", ("scan", graph, "P", "--columns", "id,a")),
            (0.2, str(7 * sum(range(ALL))), ("sql", graph, "SELECT sum(id + a + b) FROM P")),
            (0.2, str(3 * sum(range(ALL))), ("query", graph, "MATCH (p:P) RETURN sum(p.a)")),
            (0.4, "4000xx", ("query", graph, "MATCH (p:P) WHERE p.a > 11999 AND p.a < 12001 RETURN p.text")),
            (0.4, "4000xx", ("get", graph, "P", "4000")),
            (1.3, "5499xx", ("scan", graph, "P")),
        ):
            shutil.rmtree(self.path("cache"))
            proxy.reply_sizes.clear()
            self.assertIn(expected, self.done(*words).out)
            self.assertLess(sum(proxy.reply_sizes), share * ALL * WIDTH, words)
        self.clean(graph)


if __name__ == "__main__":
    main()
