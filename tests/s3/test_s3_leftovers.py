#!/usr/bin/env python3
"""An update by column deletes its staged rows, and the lease of a killed write is reported as a holder."""

import shutil
import signal
import time
import uuid
from datetime import datetime

from support.program import main
from support.s3 import S3Test

ROWS = 1100
BORROW = {"SLUICE_TEST_BORROW": "1"}


class Leftovers(S3Test):
    def setUp(self) -> None:
        super().setUp()
        self.graph = self.url("g")
        properties = {"id": "int64", "text": "string?", "a": "int64?"}
        self.init({"nodes": {"P": {"key": "id", "properties": properties}}}, self.graph)
        self.write("p.csv", "id,text\n" + "".join(f"{i},{i:x<100}\n" for i in range(ROWS)))
        self.load("P=p.csv", graph=self.graph)

    def prepare_upsert(self, value: int) -> tuple[str, ...]:
        """The second input has only new rows, so the commit may name its staged files."""
        self.write("old.csv", "id,a\n" + "".join(f"{i},{value}\n" for i in range(ROWS)))
        self.write("new.csv", "id,a\n" + "".join(f"{value * ROWS + i},{value}\n" for i in range(ROWS)))
        return ("load", self.graph, "P=old.csv", "P=new.csv", "--mode", "upsert", "--op-id", str(uuid.uuid4()))

    def test_staged_rows_are_deleted(self) -> None:
        for value, (action, code) in enumerate(((None, 0), ("kill", 0), ("killpool", -signal.SIGKILL)), 1):
            words = (*self.prepare_upsert(value), "--workers", "2")
            fault = {"SLUICE_FAILPOINT": f"gc.after_delete={action}"} if action else {}
            result = self.run_program(*words, env={**BORROW, **fault})
            self.assertEqual(result.code, code, result.err)
            self.assertTrue(self.done(*words, "--json").document["repeated"])
            self.assertNotRegex(self.done("gc", self.graph, "--dry-run").out, r"/fragments/|\.run")
            query = f"MATCH (p:P) WHERE p.a = {value} RETURN count(*)"
            shutil.rmtree(self.path("cache"))
            self.assertIn(str(2 * ROWS), self.done("query", self.graph, query).out)
        self.clean(self.graph)

    def test_a_lease_is_a_holder(self) -> None:
        def kill_upsert() -> None:
            fault = {"SLUICE_FAILPOINT": "bucket.after_upload=killpool"}
            self.assertEqual(self.run_program(*self.prepare_upsert(1), env=fault).code, -signal.SIGKILL)

        purge = ("optimize", self.graph, "--purge", "--op-id", str(uuid.uuid4()))
        gc = ("gc", self.graph, "--keep", "1")
        kill_upsert()
        (lease,) = self.done(*purge, "--json").document["holders"]
        self.assertEqual(lease["kind"], "lease")
        expires = datetime.fromisoformat(lease["expires"].replace("Z", "+00:00"))
        self.assertEqual(round((expires.timestamp() - time.time()) / 3600), 6)
        self.assertEqual(self.done(*gc, "--json").document["leases"], [lease])
        for words in (purge, gc):
            self.assertRegex(self.done(*words).out, f"expires at {lease['expires']}.*SLUICE_LEASE_SECONDS=0")
        kill_upsert()  # it began after the purge
        self.assertEqual(self.done(*purge, "--json").document["holders"], [lease])
        self.assertNotIn("leases", self.done(*gc, "--json", env={"SLUICE_LEASE_SECONDS": "0"}).document)
        self.assertEqual(self.done(*purge, "--json").document["holders"], [])


if __name__ == "__main__":
    main()
