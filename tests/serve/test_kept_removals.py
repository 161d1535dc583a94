"""A removed tenant can be restored for a week, also after a failover, unless it was erased."""

import datetime
import json
import os

from machines import Machine, MachinesTest
from serving import insert
from support.program import main


def removed(machine: Machine) -> dict[str, str]:
    return {each["graph"]: each["restorable_until"] for each in machine.operator.removed()}


class KeptRemovals(MachinesTest):
    def pair(self, destination: str) -> tuple[Machine, Machine]:
        a, b = (self.machine({"keep_removed": None}, destination=destination, lag_seconds=0.1) for _ in range(2))
        a.boot()
        return a, b

    def test_a_standby_keeps_what_the_primary_keeps(self) -> None:
        a, b = self.pair(self.path("backup"))
        tokens = {name: a.tenant(name, 1) for name in ("kept", "erased", "purged")}
        record = f"backup/records/{a.operator.show('kept')['entry']}.json"
        b.boot("--standby")
        b.until("it follows", lambda: len(b.names()) == 3)
        until = a.operator.remove("kept")
        end = datetime.datetime.fromisoformat(until)
        self.assertAlmostEqual((end - datetime.datetime.now(datetime.UTC)) / datetime.timedelta(days=1), 7, delta=0.1)
        self.assertEqual(json.loads(self.read(record))["kept_until"], str(int(end.timestamp())))
        a.operator.remove("erased", keep="0s")
        a.operator.remove("purged")
        b.until("it keeps two", lambda: sorted(removed(b)) == ["kept", "purged"] and not b.names())
        a.operator.purge("purged")
        b.until("it has erased the others", lambda: b.files() == ["", ".removed"])
        a.kill()
        b.run_host("promote")
        b.await_role("primary")
        self.assertEqual(removed(b), {"kept": until})
        b.operator.restore("kept")
        b.ok("POST", "mutate", insert(2), graph="kept", token=tokens["kept"])
        a.boot("--standby")
        a.until("it has the tenant again", lambda: a.names() == ["kept"] and a.ids("kept", tokens["kept"]) == [1, 2])

    def test_a_promotion_fetches_the_last_commits_and_purges_of_removed_tenants(self) -> None:
        a, b = self.pair(self.url("backup"))
        tokens = {name: a.tenant(name, 1) for name in ("behind", "purged")}
        a.operator.remove("purged")
        b.boot("--standby")
        b.until("it follows", lambda: b.names() == ["behind"] and removed(b))
        b.end()
        tokens["unseen"] = a.tenant("unseen", 1)
        for name in ("behind", "unseen"):
            a.ok("POST", "mutate", insert(2), graph=name, token=tokens[name])
            a.operator.remove(name)
        a.operator.purge("purged")
        kept = removed(a)
        a.kill()
        b.run_host("promote", env={"SLUICE_FAILPOINT": "host_standby.after_copy=kill"}, code=1)
        b.run_host("promote")
        b.boot()
        self.assertEqual((b.names(), removed(b)), ([], kept))
        for name in kept:
            b.operator.restore(name)
            b.ok("POST", "mutate", insert(3), graph=name, token=tokens[name])
            self.assertEqual(b.ids(name, tokens[name]), [1, 2, 3])

    def test_a_purge_ends_the_longer_time_of_the_copy(self) -> None:
        a = self.machine({"keep_removed": "30d"}, destination=self.path("backup"), lag_seconds=0.1, keep_removed="1m")
        a.boot()
        a.tenant("t", 1)
        a.operator.remove("t")
        a.await_rest()
        self.clock.skip(7200)
        a.await_rest()
        self.assertEqual(len(os.listdir(self.path("backup/graphs"))), 1)
        a.operator.purge("t")
        self.clock.skip(3601)
        a.until("the copy is deleted", lambda: not os.listdir(self.path("backup/graphs")))


if __name__ == "__main__":
    main()
