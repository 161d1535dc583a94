"""A sync through a host: over HTTP, and over the socket."""

import unittest

from gateway import ApiTest, rows


class Sync(ApiTest):
    def test_the_options_reach_the_job(self) -> None:
        self.host("G")
        self.environment["SLUICE_TOKEN"] = "G-admin"
        for graph in (self.url(), "G"):
            def sync(first: int, count: int, *flags: str) -> tuple[int, str]:
                dump = "P=" + self.write("dump.csv", rows(first, count))
                result = self.finish(self.start("load", graph, dump, "--mode", "sync", *flags))  # noqa: B023
                return result.code, result.out + result.err

            self.assertEqual(sync(0, 10)[0], 0)
            self.assertRegex("%d %s" % sync(7, 5, "--where", "id >= 5", "--max-deleted", "39%"), "(?s)^4 .*2 of 5 rows")
            self.assertIn("new: 2, updated: 0, removed: 2",
                          sync(7, 5, "--where", "id >= 5", "--max-deleted", "40%", "--detach")[1])
            self.assertEqual(self.keys(), [*range(5), *range(7, 12)])
        self.assertEqual(len(self.jobs()), 6)
        self.end()


if __name__ == "__main__":
    unittest.main()
