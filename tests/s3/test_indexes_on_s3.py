#!/usr/bin/env python3
"""Index files on an object store: one PUT each, found by one listing, checked by verify and removed by gc."""

import shutil

from support.program import main
from support.s3 import S3Test

DOC = {"key": "id", "properties": {"id": "int64", "v": "int64"}, "indexes": {"by_v": {"kind": "sorted", "on": "v"}}}


class Indexes(S3Test):
    def files(self) -> list[str]:
        return sorted(self.server.sizes(self.bucket, "g/derived/"))

    def test_the_life_of_a_file(self) -> None:
        self.environment["SLUICE_TEST_INDEX_PART"] = "4000"
        graph, proxy = self.url("g"), self.use_proxy()

        def requests() -> list[str]:
            """Those about index files, since the last call."""
            seen = [
                ("LIST" if "prefix=" in each.target else each.method)
                for each in proxy.requests
                if "derived" in each.target
            ]
            proxy.requests.clear()
            return seen

        def found() -> list[int]:
            shutil.rmtree(self.path("cache"))
            return [row["id"] for row in self.rows("Doc", graph, "--where", "v = 7")]

        self.init({"nodes": {"Doc": DOC}}, graph)
        for first, flags in ((0, ()), (100, ("--no-index",))):
            self.write("d.csv", "id,v\n" + "".join(f"{i},{i % 50}\n" for i in range(first, first + 100)))
            self.load("Doc=d.csv", *flags, graph=graph)
        self.assertEqual(requests(), ["LIST", "PUT"])
        self.assertEqual((found(), requests()), ([7, 57, 107, 157], ["LIST", "GET"]))

        (key,) = self.files()
        intact = self.server.get(self.bucket, key)
        self.server.put(self.bucket, key, b"\xff" + intact[1:])
        self.assertIn("fails its checksums", self.run_program("verify", graph).out)
        self.assertEqual(found(), [7, 57, 107, 157])
        self.assertEqual(self.done("index", graph, "--json").document["index_files"], 2)
        self.assertEqual(self.server.get(self.bucket, key), intact)

        old = self.files()
        self.done("optimize", graph)
        self.done("gc", graph, "--keep", "1")
        (new,) = self.files()
        self.assertNotIn(new, old)
        self.assertIn("1 of 1 files", self.done("status", graph).out)


if __name__ == "__main__":
    main()
