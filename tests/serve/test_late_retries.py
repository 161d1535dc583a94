#!/usr/bin/env python3
"""A host records the operation ids that its clients choose, and a promoted standby knows them."""

import glob

from machines import Machine, MachinesTest
from serving import insert
from support.program import main

WRITES = 80  # more than the first segment holds


class LateRetries(MachinesTest):  # type: ignore[misc]
    real_time = True

    def runs(self, machine: Machine) -> list[str]:
        return glob.glob(machine.path(f"tenants/*/tables/{2**42 - 1}/keys/*"))

    def test_a_promoted_standby_applies_no_retry(self) -> None:
        old, new = (self.machine(lag_seconds=0.1, acknowledge="local") for _ in range(2))
        for machine in old, new:
            machine.environment["SLUICE_TEST_RECEIPTS"] = "1"
        old.boot()
        chooser, other = old.tenant("chooser"), old.tenant("other")
        new.boot("--standby")
        for key in range(WRITES):
            old.ok("POST", "mutate", insert(key), graph="other", token=other)
        self.assertEqual(self.runs(old), [])
        for key in range(WRITES):
            old.ok("POST", "mutate", insert(key), graph="chooser", token=chooser, op_id=f"write-{key}")
        new.until("the standby's ledger", lambda: self.runs(new))
        old.end()
        new.run_host("promote")
        for key in 0, WRITES - 1:
            retry = new.ok("POST", "mutate", insert(key), graph="chooser", token=chooser, op_id=f"write-{key}")
            self.assertTrue(retry.document["repeated"])
        refused = new.ask("POST", "mutate", insert(WRITES), graph="chooser", token=chooser, op_id="write-0")
        self.assertIn(b"IDEMPOTENCY_CONFLICT", refused.body)
        new.end()


if __name__ == "__main__":
    main()
