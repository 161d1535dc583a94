#!/usr/bin/env python3
"""A refused write starts the cleanup, "fit_quota" lets the oldest history go, and QUOTA and --check name the causes."""

import json
import re
import socket
from pathlib import Path
from typing import Any

from managed import ManagedTest, sluice
from support.program import main
from support.seeds import noise_text

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "v": "string?"}}}}
FIXTURE = Path(__file__).parent / "fixtures/fitting/entry.json"
PACKAGED = json.loads((Path(__file__).parents[2] / "packaging/serve.json").read_text())["defaults"]
MONTH = {"older_than": "30d"}
MIB = 1 << 20
TOO_LARGE = 28 * MIB  # the concurrent workers of a load can pass the quota by a few MiB


class FitQuota(ManagedTest):
    real_time = False  # no round may begin before the test lets it

    def begin(self, **settings: object) -> None:
        self.manage(defaults={**PACKAGED, "quota": "16M"})
        self.operator.create("t", SCHEMA, **settings)
        token = self.operator.grant("t", "app", role="write")["token"]
        self.graph = self.enterContext(sluice.connect(self.url("t"), token=token))
        self.commits: list[Any] = []

    def replace_rows(self, size: int = MIB) -> None:
        rows = "".join(f"{key},{noise_text(size // 100)}\n" for key in range(100))
        result = self.graph.load({"P": self.path(self.write("p.csv", "id,v\n" + rows))}, mode="upsert")
        self.commits.append(result.commit)
        self.clock.skip(1)  # the ages differ

    def fill(self) -> Any:
        """Without maintenance, so that the course does not depend on when the host measures the disk."""
        self.operator.update("t", maintenance=False)
        refusal = self.fails("QUOTA", lambda: [self.replace_rows() for _ in range(20)])
        self.operator.update("t", maintenance=None)
        return refusal

    def is_readable(self, commit: object) -> bool:
        try:
            return bool(self.graph.count("P", at=commit) == 100)
        except sluice.SluiceError as error:
            self.assertEqual(error.code, "NOT_FOUND")
            return False

    def list_expiries(self) -> list[str]:
        return re.findall(r"expired-early graph=1 generations=(\d+) bytes=\d+ kept_seconds=\d+", self.read("log"))

    def test_the_oldest_history_goes_and_a_checkpoint_stays(self) -> None:
        self.begin()
        self.replace_rows()
        self.graph.create_checkpoint("first")
        self.fill()
        self.elapse(300)
        readable = [self.is_readable(commit) for commit in self.commits]
        self.assertEqual((readable[:2], readable[-2:]), ([True, False], [True, True]))
        self.assertEqual(readable[1:], sorted(readable[1:]))
        self.assertGreaterEqual(sum(map(int, self.list_expiries())), readable.count(False))
        self.replace_rows()
        self.end()

    def test_a_larger_quota_settles_the_earlier_refusals(self) -> None:
        self.begin(maintenance=False)
        self.fails("QUOTA", lambda: [self.replace_rows() for _ in range(20)])
        self.operator.update("t", quota="32M", maintenance=None)
        for _ in range(2):
            self.elapse(600)
        self.assertEqual((self.is_readable(self.commits[0]), self.list_expiries()), (True, []))
        self.end()

    def test_a_token_of_one_branch_learns_nothing_of_the_others(self) -> None:
        self.begin()
        token = self.operator.grant("t", "narrow", role="write", branches="main")["token"]
        self.graph = self.enterContext(sluice.connect(self.url("t"), token=token))
        self.assertNotIn("other branches", self.fails("QUOTA", self.replace_rows, TOO_LARGE).message)
        self.end()

    def test_without_the_option_history_stays_and_the_refusal_names_it(self) -> None:
        self.begin(retention=MONTH)
        self.graph.create_checkpoint("empty")
        self.graph.create_branch("other")
        sizes = r"tables of main: [\d.]+ MiB, .*logs: [\d.]+ .iB, history and other files: [\d.]+ MiB"
        self.assertRegex(self.fill().message, sizes + "; checkpoints: 1, other branches: 1, readers: 0")
        self.elapse(300)
        self.assertTrue(all(map(self.is_readable, self.commits)))
        self.assertEqual(self.list_expiries(), [])
        self.end()

    def test_two_generations_of_replaced_rows_fit(self) -> None:
        self.begin(retention={"keep": 2})
        self.fill()
        self.elapse(300)
        self.replace_rows()
        self.assertEqual(self.list_expiries(), [])
        self.end()

    def test_the_entry_stores_the_option(self) -> None:
        self.manage()
        self.operator.create("t", SCHEMA, quota="16M", retention={**MONTH, "fit_quota": True})
        self.assertEqual(self.entry("t"), json.loads(FIXTURE.read_text()))
        stored = Path(self.path(f"tenants/{self.operator.show('t')['entry']}.json"))
        self.end()
        stored.write_bytes(FIXTURE.read_bytes())
        self.restart()
        self.assertTrue(self.operator.show("t")["effective"]["retention"]["fit_quota"])
        self.operator.update("t", retention={"fit_quota": None})
        self.assertNotIn("fit_quota", self.entry("t")["settings"]["retention"])
        self.end()
        self.assertRegex(self.done("serve", "--config", "c.json", "--check").err, "^[^\n]*graph t: .*fit_quota.*\n$")

    def test_the_check_warns_of_quotas(self) -> None:
        self.graphs("G")
        local, bucket = {"path": "G"}, {"path": "s3://graphs/shop"}
        keys = {"AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": "secret", "AWS_REGION": "us-east-1"}
        store = self.enterContext(socket.create_server(("127.0.0.1", 0)))  # the check never connects to it
        endpoint = f"http://127.0.0.1:{store.getsockname()[1]}"
        self.environment.update(keys, AWS_ENDPOINT_URL=endpoint, SLUICE_CACHE_DIR=self.path("cache"))
        for defaults, graph, expected in [
            (PACKAGED, local, ""),
            ({}, local, ""),
            ({"quota": "1G"}, local, '"defaults": history will fill the quota'),
            ({"quota": "1G", "retention": MONTH}, local, '"defaults": the retained history can fill the quota'),
            (PACKAGED, {**local, "retention": MONTH}, "the graph G: the retained history can fill the quota"),
            (PACKAGED, {**local, "maintenance": False}, "the graph G: history will fill the quota, because gc is off"),
            (PACKAGED, bucket, "the graph shop: the default quota does not apply on S3"),
            (PACKAGED, {**bucket, "quota": False}, ""),
        ]:
            with self.subTest(defaults=defaults, graph=graph):
                self.write("c.json", {"socket": "s", "defaults": defaults, "graphs": [graph]})
                warnings = self.done("serve", "--config", "c.json", "--check").err.splitlines()
                self.assertEqual([expected in line for line in warnings], [True] if expected else [], warnings)


if __name__ == "__main__":
    main()
