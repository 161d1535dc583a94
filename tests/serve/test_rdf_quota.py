#!/usr/bin/env python3
"""An import of N-Triples by a host's runner, whose temporary files count towards the graph's quota."""

from serve.gateway import ApiTest
from support.program import main


class Quota(ApiTest):
    def imported(self, count):
        """The triples are all equal, so the graph itself needs no room for more of them."""
        self.write("in.nt", f'<a:s> <a:p> "{"x" * 1000}" .\n' * count)
        return self.finish(self.start("import", self.url(), "in.nt", "--mode", "upsert", "--json"))

    def test_temporary_files_count(self):
        self.environment["SLUICE_TOKEN"] = "G-admin"
        self.host("G", host={"defaults": {"quota": "8M"}})
        refused = self.imported(10000)
        self.assertEqual((refused.code, refused.error["code"]), (10, "QUOTA"), refused.err)
        self.assertIn("temporary files", refused.error["message"])
        done = self.imported(1000)
        self.assertEqual((done.code, done.document["nodes"]), (0, 1), done.err)
        self.end()


if __name__ == "__main__":
    main()
