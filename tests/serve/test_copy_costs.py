#!/usr/bin/env python3
"""The table of a continuous copy's costs in docs/reference/copies.md is true."""

import os
import re
import threading
import time
import unittest
from collections.abc import Callable
from pathlib import Path

from copy_work import CopyTest
from serving import insert
from support.program import TIMEOUT, main
from support.s3_proxy import Request

MANUAL = Path(__file__).resolve().parents[2] / "docs/reference/copies.md"


class Costs(CopyTest):
    real_time = True  # the copy is tidied and checked meanwhile

    def measure(self, work: Callable[[], None]) -> tuple[int, int, int, int]:
        """Returns the swaps, the other PUTs, the reads and the bytes sent. host.json is published by time."""
        requests: list[Request] = []
        self.host.proxy.rule = requests.append
        work()
        self.host.proxy.rule = None
        requests = [each for each in requests if each.method == "HEAD" or each.key != "backup/host.json"]
        puts = [each for each in requests if each.method == "PUT"]
        swaps = sum(each.key.endswith("/ROOT") for each in puts)
        return swaps, len(puts) - swaps, len(requests) - len(puts), sum(len(each.body) for each in puts)

    def test_each_write_costs_what_the_manual_says(self) -> None:
        self.begin(keep_seconds=86400, lag_seconds=3600)  # so only an awaited write starts a round
        works = {
            "a commit of one row": self.commit,
            "a load of 2,000 rows": self.load,
            "a checkpoint": lambda: self.act(f"checkpoint create t c{time.monotonic_ns()}"),
            "a branch": self.merge_branch,
        }
        for name, work in works.items():
            with self.subTest(name):
                (row,) = re.findall(rf"^\| {name}[^|]*\| (\d+) \| (\d+) \| (\d+) \| (\d+) KB", MANUAL.read_text(), re.M)
                *counts, sent = min(self.measure(work) for _ in range(2))  # a tidying may fall into one of them
                self.assertEqual(counts, [int(cell) for cell in row[:3]])
                self.assertAlmostEqual(sent / 1000, int(row[3]), delta=int(row[3]) / 2)

    def test_a_heartbeat_costs_a_put_a_listing_and_a_get_and_a_denied_one_is_not_hurried(self) -> None:
        self.begin(keep_seconds=86400, lag_seconds=3600, heartbeat_seconds=0.5)
        proxy = self.host.proxy

        def find_heartbeats() -> list[int]:
            return [at for at, each in enumerate(proxy.requests) if each.method == "PUT" and "hosts/" in each.key]

        def has_quiet_round() -> bool:
            places = find_heartbeats()
            return any(after - before == 3 for before, after in zip(places, places[1:]))

        proxy.requests.clear()
        self.wait("a round of three requests", has_quiet_round)
        proxy.rule = lambda request: (403, "AccessDenied") if "hosts/" in request.key else None
        began = time.monotonic()
        proxy.requests.clear()
        self.wait("denials", lambda: len(find_heartbeats()) >= 5)
        self.assertLessEqual(len(find_heartbeats()), (time.monotonic() - began) / 0.5 + 2)
        self.commit()
        self.assertRegex(self.host.fetch("/healthz")[1], "^ok\n")

    def test_a_large_host_json_is_downloaded_only_after_a_change(self) -> None:
        self.host = self.machine(lag_seconds=0.1, acknowledge="copied")
        self.host.write("c.json", self.host.read("c.json").replace("{", "{" + " " * 9000, 1))  # which it contains
        self.host.boot()
        standby = self.machine(lag_seconds=0.1)
        standby.boot("--standby")
        requests = standby.proxy.requests
        self.wait("polls without a download", lambda: [each.method for each in requests[-5:]] == ["HEAD"] * 5)
        self.host.tenant("t")
        self.wait("the tenant", standby.names)

    @unittest.skipUnless(os.environ.get("SLUICE_LONG"), "needs more tenants than there are copiers")
    def test_long_an_awaited_round_overtakes_a_backlog(self) -> None:
        self.begin(keep_seconds=86400)
        entry, passes, order = self.host.operator.show("t")["entry"], threading.Event(), []
        tokens = {f"n{number}": self.host.tenant(f"n{number}", acknowledge="local") for number in range(80)}
        self.wait("the copies", lambda: self.host.status()["lag_seconds"] == 0)
        self.commit()  # so its last round is the newest
        self.addCleanup(passes.set)

        def hold(request: Request) -> None:
            if request.key.endswith("/ROOT") and request.method == "PUT":
                passes.wait(TIMEOUT)
                order.append(request.key.split("/")[2])

        self.host.proxy.rule = hold
        for name, token in tokens.items():
            self.host.ok("POST", "mutate", insert(1), graph=name, token=token)
        connection = self.host.send("POST", "mutate", insert(2), graph="t", token=self.token)
        self.wait("the commit", lambda: self.host.ids("t", self.token) == [0, 1, 2])
        passes.set()
        self.assertEqual(connection.getresponse().status, 200)
        self.assertLess(len(set(order[: order.index(entry)])), 55)

    def test_an_idle_standby_reads_one_object_per_lag(self) -> None:
        self.begin(keep_seconds=86400)
        self.host.end()
        standby = self.start_standby()
        self.host = standby
        self.wait("the tenant", standby.names)
        standby.proxy.requests.clear()
        self.wait("a quiet time", lambda: len(standby.proxy.requests) > 45)
        began = time.monotonic()
        standby.proxy.requests.clear()
        self.wait("more polls", lambda: len(standby.proxy.requests) > 6)
        polls = sum(request.key == "backup/host.json" for request in standby.proxy.requests)
        self.assertLessEqual(polls, (time.monotonic() - began) / 0.1 + 2)  # a slow machine only polls less


if __name__ == "__main__":
    main()
