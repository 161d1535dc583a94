#!/usr/bin/env python3
"""The table of a continuous copy's costs in docs/reference/copies.md is true."""

import re
import time
from collections.abc import Callable
from pathlib import Path

from copy_work import CopyTest
from support.program import main
from support.s3_proxy import Request

MANUAL = Path(__file__).resolve().parents[2] / "docs/reference/copies.md"


class Costs(CopyTest):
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
