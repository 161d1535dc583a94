"""Transactions that a runner keeps, and loses."""

import os
import re
import signal

from bolting import BEGIN, COMMIT, PULL, RECORD, RESET, RUN, SUCCESS, Bare, BoltTest
from support.program import descendants, main
from support.seeds import noise

ROLLBACK = 0x13


class Kept(BoltTest):
    def begin(self, text: str) -> Bare:
        client = self.bare()
        for request in ((BEGIN, {}), (RUN, text, {}, {}), (PULL, {"n": -1})):
            self.assertEqual(client.ask(*request)[0], SUCCESS)
        return client

    def kill_runners(self) -> None:
        gateway = int(re.findall(r"event=bolt-serving pid=(\d+)", self.read("log"))[-1])
        for pid in set(descendants(self.server.pid)) - {gateway}:
            os.kill(pid, signal.SIGKILL)
        self.await_rest()

    def test_each_ending_releases_the_transaction(self) -> None:
        self.host("G", idle_seconds=2)
        for ending in (ROLLBACK, RESET, COMMIT, "close", "idle"):
            client = self.begin("MATCH (n) RETURN n" if ending == COMMIT else "CREATE (:N)")
            count = len(self.jobs()) + 2
            self.assertEqual(client.ask(RUN, "MATCH (n:None) RETURN n", {}, {})[0], SUCCESS)
            if isinstance(ending, int):
                self.assertEqual(client.ask(ending)[0], SUCCESS)
            elif ending == "close":
                client.close()
            step = 2 if ending == "idle" else 0
            self.until("it is rolled back", lambda n=count: [job["state"] for job in self.jobs()] == ["done"] * n, step)
        self.assertEqual(self.command("query", "G", "MATCH (n) RETURN n"), [])
        self.end()

    def test_a_commit_waits_for_room_below_the_quota(self) -> None:
        settings = {"quota": "32M", "retention": {"keep": 100, "fit_quota": True}}
        self.host("G", graph=settings)
        for _ in range(6):
            self.write("p.csv", "id,v\n" + "".join(f"{key},x{noise(5000).hex()}\n" for key in range(100)))
            self.command("import", "G", "P=p.csv", "--mode", "upsert")
        self.command("optimize", "G", "--purge")  # or the transaction would pin the replaced rows
        client = self.begin("CREATE (:N)")
        self.configure_bolt("G", graph={**settings, "quota": "8M"})
        self.reload()
        tag, fields = client.ask(COMMIT)
        self.assertEqual(tag, SUCCESS, fields)
        self.assertIn("job-needs-room", self.read("log"))
        self.assertEqual(self.command("query", "G", "MATCH (n:N) RETURN count(n) AS n"), [{"n": 1}])
        self.end()

    def test_a_lost_transaction_is_replayed(self) -> None:
        self.host("G")
        client, text = (
            self.begin("CREATE (:N {n: 0})"),
            "CREATE (:N {n: size($a)}) WITH 1 AS x MATCH (n) RETURN count(n)",
        )
        sizes = (1, 70000, 300000, 1)  # the earlier statements move from the request to an input, and to a file
        for count, size in enumerate(sizes, 2):
            self.kill_runners()
            self.assertEqual(client.ask(RUN, text, {"a": '"' * size}, {})[0], SUCCESS)
            self.assertEqual(
                [client.ask(PULL, {"n": -1}), client.receive()[0]], [(RECORD, bytes([0x91, count])), SUCCESS]
            )
        self.kill_runners()
        self.assertEqual(client.ask(COMMIT)[0], SUCCESS)
        self.assertEqual(sum(job["state"] == "failed" for job in self.jobs()), 5)
        self.assertEqual(self.command("query", "G", "MATCH (n) RETURN sum(n.n) AS n"), [{"n": sum(sizes)}])
        self.end()

    def test_deferred_unique_checks_outlast_the_runner(self) -> None:
        self.host("G")
        self.command("query", "G", "CREATE CONSTRAINT FOR (n:N) REQUIRE n.v IS UNIQUE")
        self.command("query", "G", "CREATE (:N {v: 1, old: true})")
        replace = ("CREATE (:N {v: 1, old: false})", "MATCH (n:N {old: true}) DELETE n")
        self.assertNotEqual(self.bare().ask(BEGIN, {"tx_metadata": {"sluice_defer_unique": "yes"}})[0], SUCCESS)
        for defers, packed in ((False, b"\xc2"), (True, b"\xc3")):
            client = self.bare()
            self.assertEqual(client.ask(BEGIN, {"tx_metadata": {"sluice_defer_unique": packed}})[0], SUCCESS)
            self.assertEqual(client.ask(RUN, replace[0], {}, {})[0] == SUCCESS, defers)
        self.kill_runners()
        for request in ((PULL, {"n": -1}), (RUN, replace[1], {}, {}), (PULL, {"n": -1}), (COMMIT,)):
            self.assertEqual(client.ask(*request)[0], SUCCESS)
        self.assertEqual(self.command("query", "G", "MATCH (n:N) RETURN n.old AS old"), [{"old": False}])
        self.end()


if __name__ == "__main__":
    main()
