#!/usr/bin/env python3
"""With the production recipe's settings and a smaller quota, no tenant whose rows take under half of it is locked out.

The long form runs for a year of the test clock, and the short form until each tenant's history has met the quota.
No write is retried, so a single QUOTA fails the test.
"""

import json
import os
import re
from pathlib import Path
from typing import Any
from unittest import mock

import support.package  # noqa: F401
import machines
import sluice
from support.program import main
from support.seeds import noise_text

LONG = bool(os.environ.get("SLUICE_LONG"))
DAYS, COMMITS, VALUE = (365, 60, 16_000) if LONG else (10, 20, 100_000)  # the last two of the busy tenant
MIB, DAY = 1 << 20, 86400
QUOTA, ROW = 16 * MIB, 8192
SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "v": "string?"}}}}
# Of each tenant: its rows, those that it replaces each night, and its small commits of each day.
TENANTS = {"busy": (100, 0, COMMITS), "nightly": (300, 300, 0), "large": (QUOTA * 45 // 100 // ROW, 150, 1)}


def read_recipe() -> dict[str, Any]:
    page = (Path(__file__).parents[2] / "docs/recipes/production.md").read_text()
    return dict(json.loads(page.split("cat >a/serve.json <<END\n")[1].split("\nEND\n")[0]))


def read_values(graph: Any, **place: str) -> dict[int, str]:
    return {row["id"]: row["v"] for row in graph.query("MATCH (p:P) RETURN p.id AS id, p.v AS v", **place)}


class Year(machines.MachinesTest):
    real_time = False  # a round begins only when the test lets time pass, or a write waits for it

    def setUp(self) -> None:
        super().setUp()
        self.enterContext(mock.patch("time.time_ns", self.clock.time_ns))  # or the client's operation ids expire
        recipe = read_recipe()
        del recipe["backup"]["destination"]
        settings = {"defaults": {**recipe["defaults"], "quota": QUOTA}, "keep_removed": None}
        self.host = self.machine(settings, **recipe["backup"])
        self.host.environment.update(self.server.environment)  # the proxy would only cost time
        self.host.boot()
        self.tenants: dict[str, Any] = {}
        self.values: dict[str, dict[int, str]] = {name: {} for name in TENANTS}
        for name, (rows, _, _) in TENANTS.items():
            self.host.operator.create(name, SCHEMA)
            token = self.host.operator.grant(name, "app", role="write")["token"]
            self.tenants[name] = self.enterContext(sluice.connect(self.host.url(name), token=token))
            self.load(name, list(range(rows)))

    def pass_time(self, seconds: int) -> None:
        self.host.await_rest()
        self.clock.skip(seconds)
        self.host.await_rest()

    def load(self, name: str, keys: list[int]) -> None:
        rows = {key: noise_text(ROW) for key in keys}
        file = self.write("rows.csv", "id,v\n" + "".join(f"{key},{value}\n" for key, value in rows.items()))
        self.tenants[name].load({"P": self.path(file)}, mode="upsert")
        self.values[name].update(rows)

    def update(self, name: str, key: int) -> None:
        value = noise_text(VALUE)
        change = [{"op": "update", "node": "P", "key": key, "set": {"v": value}}]
        self.tenants[name].mutate(change)
        self.values[name][key] = value

    def test_no_tenant_is_locked_out(self) -> None:
        self.tenants["nightly"].create_checkpoint("first")
        first = dict(self.values["nightly"])
        for day in range(DAYS):
            for name, (rows, replaced, commits) in TENANTS.items():
                if replaced:
                    self.load(name, [(day * replaced + i) % rows for i in range(replaced)])
                for i in range(commits):
                    self.update(name, (day * commits + i) % 8)
            self.pass_time(DAY)
            if day % 30 == 29:
                print(f"day {day + 1}", flush=True)
        log = self.host.read("log")
        expiries = re.findall(r"history-expired-early graph=(\d+)", log)
        waits = re.findall(r"job-needs-room graph=\d+ last=(\d)", log)
        print(f"{DAYS} days: {len(waits)} waits, {waits.count('1')} for a purge, {len(expiries)} early expiries")
        self.assertEqual(len(set(expiries)), len(TENANTS), "a tenant has never met its quota")
        for name, graph in self.tenants.items():
            self.assertTrue(read_values(graph) == self.values[name], name)
        self.assertTrue(read_values(self.tenants["nightly"], at="first") == first)
        self.host.end()
        self.host.run_host("verify")


if __name__ == "__main__":
    main()
