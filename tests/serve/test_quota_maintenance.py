#!/usr/bin/env python3
"""Maintenance costs a tenant no quota, keeps its directory bounded, and never blocks the way out of a full quota."""

import os
import re
import signal
import threading
from pathlib import Path
from typing import Any

import machines
from managed import ManagedTest, sluice
from steady_load import list_sizes
from support.program import TIMEOUT, descendants, main, process_state
from support.seeds import noise

SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64", "v": "string?"}}},
    "edges": {"K": {"from": "P", "to": "P"}},
}
QUOTA = 8 << 20
OPTIMIZE = {"optimize": {"fragments": 4}}


class Tenant:
    def __init__(self, host: Any, **settings: object) -> None:
        self.host, self.rows = host, 0
        host.operator.create("t", SCHEMA, **{"quota": QUOTA, "maintenance": False, **settings})
        self.tokens = {role: host.operator.grant("t", role, role=role)["token"] for role in ("write", "admin")}
        self.graph = host.enterContext(sluice.connect(host.url("t"), token=self.tokens["write"]))
        self.directory = Path(host.path("tenants/" + host.operator.show("t")["entry"]))

    def load(self, size: int, rows: int = 300, **flags: object) -> None:
        flags = {"no_compress": True, **flags}  # packing would halve the size
        lines = (f"{self.rows + i},{noise(size // rows // 2).hex()}\n" for i in range(rows))
        self.graph.load({"P": self.host.path(self.host.write("p.csv", "id,v\n" + "".join(lines)))}, **flags)
        self.rows += rows

    def run(self, *words: str) -> Any:
        words = tuple(self.host.url("t") if word == "GRAPH" else word for word in words)
        return self.host.command(*words, "--json", env={"SLUICE_TOKEN": self.tokens["admin"]})

    def measure_charge(self) -> int:
        return int(self.graph.status()["disk_bytes"])

    def measure_directory(self) -> int:
        return sum(list_sizes(str(self.directory)).values())

    def count_merged(self, pattern: str = "tables/*/fragments") -> int:
        return len(list(self.directory.glob(pattern + "/*.*.arrow*")))


class Maintenance(ManagedTest):
    real_time = True  # it observes maintenance as the host schedules it

    def begin(self, failpoint: str = "", eager: bool = False, **settings: object) -> Tenant:
        if eager:
            self.environment["SLUICE_TEST_EAGER_COMPACTION"] = "1"
        self.manage(failpoint=failpoint)
        return Tenant(self, **settings)

    def start_round(self) -> None:
        """Near the quota, the round may begin early by itself."""

        def has_begun() -> bool:
            state = self.graph_status("t")["maintenance"]
            return state["state"] in ("waiting", "running") or any(state["optimize"].values())

        self.operator.update("t", maintenance=OPTIMIZE)
        self.until("it is planned", lambda: has_begun() or "next_in_seconds" in self.graph_status("t")["maintenance"])
        if not has_begun():
            self.clock.skip(601)

    def await_round(self, failures: int = 0) -> None:
        self.until("the round ends", lambda: sum(self.graph_status("t")["maintenance"]["gc"].values()))
        self.assertEqual(self.graph_status("t")["maintenance"]["optimize"]["failed"], failures)

    def test_a_scheduled_optimize_takes_no_room(self) -> None:
        tenant = self.begin(retention={"keep": 3})
        for _ in range(6):
            tenant.load(900_000)
        before = tenant.measure_charge()
        self.start_round()
        self.await_round()
        self.assertGreater(tenant.measure_directory(), QUOTA)
        self.assertAlmostEqual(tenant.measure_charge(), before, delta=300_000)
        tenant.load(QUOTA - before - 600_000)

    def test_nor_does_one_that_is_still_running(self) -> None:
        def find_stopped() -> list[int]:
            return [pid for pid in descendants(self.server.pid) if process_state(pid) == "T"]

        tenant = self.begin("maintain.after_edits=stop@1")
        for _ in range(6):
            tenant.load(800_000, no_compress=True)
        self.start_round()
        self.until("its files are written", find_stopped)
        self.assertGreater(tenant.measure_directory(), QUOTA)
        tenant.graph.query("CREATE (:P {id: -1})")
        os.kill(find_stopped()[0], signal.SIGCONT)
        self.await_round()

    def test_nor_does_one_that_fails(self) -> None:
        tenant = self.begin("maintain.after_edits=error")
        for _ in range(6):
            tenant.load(800_000, no_compress=True)
        before = tenant.measure_directory()
        self.start_round()
        self.await_round(failures=1)
        self.assertAlmostEqual(tenant.measure_directory(), before, delta=300_000)
        tenant.load(800_000)

    def test_nor_does_the_adjacency_that_it_rebuilds(self) -> None:
        tenant = self.begin(quota="64M")
        tenant.load(100_000, rows=5000)
        edges = self.write("k.csv", "from,to\n" + "".join(f"{i % 5000},{i * i % 4999}\n" for i in range(20_000)))
        for _ in range(4):
            tenant.graph.load({"K": self.path(edges)})
        tenant.run("index", "GRAPH")
        before = tenant.measure_charge()
        self.start_round()
        self.await_round()
        self.assertEqual(tenant.count_merged(), 1)
        self.assertAlmostEqual(tenant.measure_charge(), before, delta=300_000)

    def test_it_writes_no_more_than_is_exempt(self) -> None:
        tenant = self.begin(quota=False)
        for _ in range(4):
            tenant.load(2_200_000)
        self.operator.update("t", quota=QUOTA)
        self.operator.update("t", maintenance={**OPTIMIZE, "every_seconds": 1})
        self.await_round()
        self.assertEqual(len(list(tenant.directory.glob("tables/*/fragments/*"))), 4)

    def test_rows_that_a_checkpoint_holds_count_once(self) -> None:
        tenant = self.begin(eager=True, quota="64M")
        for number in range(6):  # each merges the earlier ones again
            tenant.load(500_000)
            if number == 1:
                tenant.graph.create_checkpoint("kept")
        before = tenant.measure_charge()
        tenant.run("gc", "GRAPH", "--keep", "1")
        self.assertEqual(tenant.count_merged(), 1)
        self.assertAlmostEqual(tenant.measure_charge(), before, delta=300_000)
        self.assertGreater(tenant.measure_directory(), before + 700_000)
        tenant.graph.delete_checkpoint("kept")
        tenant.run("gc", "GRAPH", "--keep", "1")
        self.assertAlmostEqual(tenant.measure_charge(), tenant.measure_directory(), delta=300_000)

    def test_compaction_stops_when_the_directory_reaches_the_quota(self) -> None:
        tenant = self.begin(eager=True)
        while tenant.measure_directory() < QUOTA:
            tenant.load(120_000)
        merged = tenant.count_merged()
        for _ in range(3):
            tenant.load(120_000)
        self.assertEqual(tenant.count_merged(), merged)
        self.assertLess(tenant.measure_charge(), QUOTA * 3 // 4)
        self.until("the host warns", lambda: self.graph_status("t").get("retention_missing"))
        tenant.load(QUOTA - tenant.measure_charge() - 600_000)

    def test_a_statement_indexes_the_fragments_that_it_merges(self) -> None:
        tenant = self.begin(eager=True, quota="64M")
        tenant.run("query", "GRAPH", "CREATE INDEX FOR (p:P) ON (p.v)")
        for _ in range(2):
            tenant.load(100_000, rows=5000)
        tenant.graph.query("UNWIND range(1, 5000) AS i CREATE (:P {id: -i, v: toString(i)})")
        self.assertEqual((tenant.count_merged(), tenant.count_merged("derived/*/*")), (1, 1))
        self.assertEqual(len(list(tenant.directory.glob("derived/*/*/*"))), 3)


class WithCopy(machines.MachinesTest):
    real_time = True  # it observes maintenance as the host schedules it

    def test_the_hint_works_under_a_retention_while_the_copy_is_slow(self) -> None:
        entered, released = threading.Event(), threading.Event()

        def hold_uploads(request: Any) -> None:
            if request.method == "PUT" and "/tables/" in request.key:
                entered.set()
                released.wait(TIMEOUT)

        host = self.machine(lag_seconds=0.1, acknowledge="local")
        host.boot()
        tenant = Tenant(host, quota=False, maintenance={"gc": {"bytes": 1}}, retention={"older_than": "30d"})
        tenant.load(QUOTA)
        host.operator.update("t", quota=QUOTA)
        tenant.graph.query("MATCH (p:P) WHERE p.id >= 5 DELETE p")
        hint = host.fails("QUOTA", tenant.load, 1000).hint
        self.assertRegex(hint, 'write token.*retention.*admin token.*"quota"$')
        first, purge, last = (line.split() for line in re.findall(r"`sluice ([^`]+)`", hint))
        tenant.run(*first)
        host.until("it is measured", lambda: host.graph_status("t").get("disk_bytes", 0) > QUOTA)
        host.until("it is copied", lambda: host.status()["lag_seconds"] == 0)
        host.proxy.rule = hold_uploads
        self.addCleanup(released.set)
        tenant.run(*purge)
        self.assertTrue(entered.wait(TIMEOUT))
        threading.Timer(1, released.set).start()
        tenant.run(*last)
        tenant.load(1000)
        host.end()


if __name__ == "__main__":
    main()
