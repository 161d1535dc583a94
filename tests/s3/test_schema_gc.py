#!/usr/bin/env python3
"""gc on an object store removes open schemas, but a writer whose schema it removes still commits."""

import os
import signal

from support.program import main
from support.s3 import S3Test


class SchemaCollection(S3Test):  # type: ignore[misc]
    def test_expired_and_uncommitted_schemas_go(self) -> None:
        url = self.url("g")
        self.environment["SLUICE_TEST_LARGE_SCHEMAS"] = "1"
        self.init({"open": True, "nodes": {"Old": {"key": "k", "properties": {"k": "int64"}}}}, url)
        self.done("query", url, "CREATE (:Old {k: 1})")
        renamed = {"open": True, "nodes": {"A": {"renamed_from": "Old", "key": "k", "properties": {"k": "int64"}}}}
        self.done("schema", "apply", url, self.write("renamed.json", renamed))
        self.done("query", url, "CREATE (:B {k: 2})")
        self.done("optimize", url)
        writer = self.start("query", url, "CREATE (:C {k: 4})", env={"SLUICE_FAILPOINT": "gates.after=stop"})
        stopped = self.stopped_process(writer)
        collector = self.finish(self.start("gc", url, "--keep", "1"))
        os.kill(stopped, signal.SIGCONT)
        self.assertEqual((collector.code, self.finish(writer).code), (0, 0), collector.err)
        # Only a commit whose schema is gone shows today's name.
        self.assertEqual(self.done("show", url, "2", "--json").document["types"][0]["type"], "A")
        self.assertEqual(self.done("query", url, "MATCH (n) RETURN sum(n.k) AS v", "--json").lines[0]["v"], 7)
        self.clean(url)


if __name__ == "__main__":
    main()
