"""A load by label through a host: over HTTP, and over the socket."""

import unittest

from gateway import ApiTest, rows


class Labels(ApiTest):
    def test_a_label_reaches_the_job_of_a_writer_only(self) -> None:
        self.host("G")

        def sync(graph: str, token: str, first: int) -> int:
            self.environment["SLUICE_TOKEN"] = token
            dump = ":P=" + self.write("dump.csv", rows(first, 10))
            return int(self.finish(self.start("load", graph, dump, "--mode", "sync")).code)

        self.assertEqual((sync(self.url(), "G-admin", 0), sync("G", "G-admin", 1)), (0, 0))
        self.assertNotEqual(sync(self.url(), "G-read", 2), 0)
        self.assertEqual((self.keys(), len(self.jobs())), (list(range(1, 11)), 2))
        self.end()


if __name__ == "__main__":
    unittest.main()
