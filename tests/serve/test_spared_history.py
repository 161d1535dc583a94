#!/usr/bin/env python3
"""Under "fit_quota", history expires only for a write that commits, and only on the branches that its token may write.

The schedule clock is held, so a round of maintenance begins for a waiting write, or when the test lets time pass.
"""

import hashlib
import json
import os
import signal
import subprocess
from pathlib import Path
from typing import Any

from machines import MachinesTest
from managed import ManagedTest, sluice
from serving import insert, process_state
from support.program import main
from support.seeds import noise_text

PACKAGED = json.loads((Path(__file__).parents[2] / "packaging/serve.json").read_text())["defaults"]
OPTIMIZE = {**PACKAGED["maintenance"]["optimize"], "compress": False}  # so that sizes are known
MIB = 1 << 20
QUOTA = 16 * MIB


def make_rows(first: int, size: int) -> str:
    """A hundred of them."""
    return "id,v\n" + "".join(f"{key},{noise_text(size // 100)}\n" for key in range(first, first + 100))


def read_status(pid: int) -> dict[str, str]:
    return dict(line.split(":", 1) for line in Path(f"/proc/{pid}/status").read_text().splitlines())


class SparedHistory(ManagedTest):
    real_time = False

    def begin(self, states: int = 6, **settings: object) -> None:
        """Gives main so many states of 1 MiB."""
        defaults = {**PACKAGED, "quota": QUOTA, "maintenance": {"optimize": OPTIMIZE}}
        self.manage(defaults=defaults, env={"SLUICE_TEST_READER_WAIT_MS": "0"})
        self.token = self.tenant("t", **settings)
        self.graph = self.open(self.token)
        self.states = [self.load(self.graph, 0, MIB).commit for _ in range(states)]

    def open(self, token: str) -> Any:
        return self.enterContext(sluice.connect(self.url("t"), token=token))

    def open_limited(self, name: str, pattern: str) -> Any:
        return self.open(self.operator.grant("t", name, role="write", write_branches=pattern)["token"])

    def write_rows(self, first: int, size: int) -> dict[str, str]:
        return {"P": self.path(self.write("p.csv", make_rows(first, size)))}

    def load(self, graph: Any, first: int, size: int, mode: str = "overwrite", **options: object) -> Any:
        result = graph.load(self.write_rows(first, size), mode=mode, **options)
        self.clock.skip(1)  # the ages differ
        return result

    def count_kept(self, commits: list[Any], branch: str = "main") -> int:
        kept = 0
        for commit in commits:
            try:
                kept += self.graph.count("P", at=commit, branch=branch) == 100
            except sluice.SluiceError as error:
                self.assertEqual(error.code, "NOT_FOUND")
        return kept

    def assert_main_is_whole(self) -> None:
        self.elapse(700)  # for a scheduled round
        self.assertEqual(self.count_kept(self.states), len(self.states))

    def fill_with_rows(self, graph: Any, branch: str) -> None:
        """Until the smallest step gets QUOTA."""
        keys = iter(range(1000, 10_000, 100))
        for size in (MIB, MIB // 8):
            with self.assertRaises(sluice.SluiceError) as refusal:
                for first in keys:
                    self.load(graph, first, size, "insert", branch=branch)
            self.assertEqual(refusal.exception.code, "QUOTA")

    def test_writes_that_do_not_commit_cost_nothing(self) -> None:
        self.begin()
        self.fails("QUOTA", self.load, self.graph, 1000, 2 * QUOTA, "insert")
        self.assert_main_is_whole()
        self.load(self.graph, 1000, 11 * MIB, "insert", dry_run=True)
        self.assert_main_is_whole()
        broken = self.write("broken.csv", make_rows(1000, 11 * MIB) + "1000,twice\n")
        self.fails("KEY_CONFLICT", self.graph.load, {"P": self.path(broken)})
        self.assert_main_is_whole()
        self.assertNotIn("history-expired-early", self.read("log"))
        self.end()

    def await_interrupt_of_parent(self, worker: int) -> None:
        """The runner gets the signal. It has told its workers once it has taken that and sleeps again."""
        runner = int(read_status(worker)["PPid"])
        bit = 1 << (signal.SIGINT - 1)
        self.until("the runner takes the signal", lambda: not int(read_status(runner)["ShdPnd"], 16) & bit)
        self.until("the runner sleeps", lambda: process_state(runner) == "S")

    def test_a_cancelled_write_costs_nothing(self) -> None:
        self.begin()
        self.end()
        self.restart("load.before_key_check=stop")
        self.graph, client = self.open(self.token), self.connect()
        with open(self.write_rows(1000, 11 * MIB)["P"], "rb") as rows:
            load = self.connect().submit("t", "load", {"inputs": ["P=-"]}, [rows.fileno()], inputs=["-"])
        self.addCleanup(load.close)
        worker = self.stopped()
        files = [path for path in Path(self.path("tenants")).glob("*/tables/**/*") if path.is_file()]
        self.assertGreater(sum(path.stat().st_size for path in files), QUOTA)
        (job,) = (job for job in self.jobs() if job["state"] == "running" and job["command"] == "load")
        self.assertIn("result", client.ask("cancel", job=job["job"]))
        self.await_interrupt_of_parent(worker)
        os.kill(worker, signal.SIGCONT)
        self.assertIn("CANCELLED", json.dumps(load.receive()))
        client.close()
        self.assert_main_is_whole()
        self.end()

    def test_the_purge_for_a_refused_write_does_not_count_towards_keep(self) -> None:
        self.begin(retention={"keep": 6, "fit_quota": True})
        self.fails("QUOTA", self.load, self.graph, 1000, 2 * QUOTA, "insert")
        self.assertEqual(self.graph.log(limit=1)[0].kind, "purge")
        self.assert_main_is_whole()
        self.load(self.graph, 0, MIB)
        self.load(self.graph, 0, MIB)
        self.elapse(700)
        self.assertEqual((self.count_kept(self.states[:2]), self.count_kept(self.states[2:])), (0, 4))
        self.end()

    def test_an_open_load_costs_nothing_until_it_commits(self) -> None:
        self.begin()
        data = self.write_rows(1000, 11 * MIB)
        with sluice.DistributedLoad(self.graph, 1) as load:
            sluice.stage(load.location, load.ticket, 0, data)
            self.graph.mutate(insert(2000))
            transaction = self.graph.transaction()
            transaction.query("CREATE (:P {id: 2001})")
            transaction.rollback()
            self.elapse(60)
            self.assertEqual(self.count_kept(self.states), len(self.states))
        self.assert_main_is_whole()
        with sluice.DistributedLoad(self.graph, 1) as load:
            load.commit([sluice.stage(load.location, load.ticket, 0, data)])
        self.elapse(700)
        self.assertEqual((self.graph.count("P"), self.count_kept(self.states[:2])), (201, 0))
        self.assertLess(self.graph.status()["disk_bytes"], QUOTA)
        self.end()

    def test_a_failed_try_of_a_part_removes_only_its_own_files(self) -> None:
        self.begin(states=0)
        with sluice.DistributedLoad(self.graph, 2) as load:
            first = sluice.stage(load.location, load.ticket, 0, self.write_rows(0, MIB))
            self.fails("QUOTA", sluice.stage, load.location, load.ticket, 1, self.write_rows(100, 2 * QUOTA))
            load.commit([first, sluice.stage(load.location, load.ticket, 1, self.write_rows(100, 11 * MIB))])
        self.assertEqual(self.graph.query("MATCH (p:P) RETURN count(p.v) AS n")[0]["n"], 200)
        self.end()

    def test_a_part_by_label_needs_no_room_for_its_stored_input_at_the_commit(self) -> None:
        self.begin(states=0)
        data = {":P": self.write_rows(0, 6 * MIB)["P"]}
        with sluice.DistributedLoad(self.graph, 1) as load:
            load.commit([sluice.stage(load.location, load.ticket, 0, data)])
        self.assertEqual(self.graph.count("P"), 100)
        self.end()

    def test_a_pipe_needs_no_more_room_than_a_file(self) -> None:
        self.begin(states=0, retention=False)
        for size, status in ((2 * QUOTA, 10), (12 * MIB, 0)):
            process = self.start("load", "t", "P=-", stdin=subprocess.PIPE, env={"SLUICE_SOCKET": self.socket_path})
            _, errors = process.communicate(make_rows(0, size).encode())
            self.assertEqual(process.returncode, status, errors)
        self.assertEqual(self.graph.count("P"), 100)
        self.end()

    def test_a_limited_token_cannot_spend_the_history_of_main(self) -> None:
        self.begin()
        nightly, head = self.open_limited("nightly", "nightly/*"), self.graph.log(limit=1)
        nightly.create_branch("nightly/1")
        refusal = self.fails("QUOTA", self.load, nightly, 1000, 11 * MIB, "insert", branch="nightly/1")
        self.assertIn("that this token may write", refusal.hint)
        self.fill_with_rows(nightly, "nightly/1")
        self.assert_main_is_whole()
        self.assertEqual(self.graph.log(limit=1), head)  # nor has a purge added to it
        self.end()
        self.restart()
        self.graph = self.open(self.token)
        self.assert_main_is_whole()
        self.operator.revoke("t", "nightly")
        self.assert_main_is_whole()
        self.load(self.graph, 0, MIB)  # a write to main does cost its history
        self.elapse(700)
        self.assertEqual(self.count_kept(self.states[:2]), 0)
        self.end()

    def test_a_commit_far_from_the_quota_does_not_pay_for_a_later_one(self) -> None:
        self.begin()
        nightly = self.open_limited("nightly", "nightly/*")
        nightly.create_branch("nightly/1")
        self.load(nightly, 1000, 8 * MIB, "insert", branch="nightly/1")
        self.assert_main_is_whole()
        self.assertGreater(self.graph.status()["disk_bytes"], QUOTA * 3 // 4)
        self.end()

    def test_the_new_branches_of_a_limited_token_cost_main_nothing(self) -> None:
        self.begin(states=11)
        nightly = self.open_limited("nightly", "nightly/*")
        self.operator.update("t", maintenance=False)
        nightly.create_branch("nightly/1")
        self.operator.update("t", quota=QUOTA // 2, maintenance=None)  # as if that branch had passed the quota
        self.assert_main_is_whole()
        self.end()

    def test_a_lower_quota_costs_nothing_until_a_write_commits(self) -> None:
        self.begin(states=9)
        self.operator.update("t", quota=QUOTA // 2)
        self.assert_main_is_whole()
        self.fails("QUOTA", self.load, self.graph, 1000, 2 * QUOTA, "insert")  # after a purge, which adds files
        self.assert_main_is_whole()
        self.graph.mutate(insert(1000))
        self.elapse(700)
        self.assertEqual(self.count_kept(self.states[:2]), 0)
        self.end()

    def test_a_mutation_in_a_group_has_only_the_overdraft_of_its_own_token(self) -> None:
        self.begin(states=9, max_jobs=1, maintenance={"optimize": False})  # which would meet the failpoint
        limited = self.operator.grant("t", "nightly", role="write", write_branches="nightly")["token"]
        self.graph.create_branch("nightly")
        self.operator.update("t", quota=QUOTA // 2)
        self.end()
        self.restart("prepare.after_plan=stop@1")

        def submit(key: int, token: str) -> Any:
            digest = hashlib.sha256(token.encode()).hexdigest()
            client = self.connect().submit("t", "mutate", {"text": insert(key), "branch": "nightly"}, token=digest)
            self.addCleanup(client.close)
            return client

        clients = [submit(1000, self.token)]
        runner = self.stopped()  # it has waited for the overdrafts
        for token in self.token, limited, self.token:
            clients.append(submit(1000 + len(clients), token))
            self.until("it waits", lambda: self.graph_status("t")["queued"] == len(clients) - 1)
        os.kill(runner, signal.SIGCONT)
        results = [json.loads(client.receive()["result"]["stdout"]) for client in clients]
        first = results[0]["commit"]["generation"]
        self.assertEqual([result["commit"]["generation"] - first for result in results], [0, 1, 2, 1])
        self.assertEqual(self.read("log").count("event=job-needs-room"), 2)
        self.end()

    def test_a_deleted_branch_belongs_to_the_tokens_that_could_write_it(self) -> None:
        self.begin(states=1)
        wide = self.open_limited("job", "*")
        commits = {}
        for branch in "work", "nightly/0":
            wide.create_branch(branch)
            commits[branch] = self.load(wide, 0, MIB, branch=branch).commit
            wide.delete_branch(branch)
        self.operator.revoke("t", "job")
        self.end()
        self.restart()
        self.graph, narrow = self.open(self.token), self.open_limited("job", "nightly/*")
        narrow.create_branch("nightly/1")
        for _ in range(7):
            self.load(narrow, 0, 2 * MIB, branch="nightly/1")
        self.assert_main_is_whole()
        self.fails("NOT_FOUND", self.graph.create_branch, "nightly/0", commits["nightly/0"])
        self.graph.create_branch("work", commits["work"])
        self.assertEqual(self.graph.count("P", branch="work"), 100)
        self.end()

    def test_a_kill_after_the_name_of_a_deleted_branch_is_stored(self) -> None:
        self.begin(states=1)
        self.graph.create_branch("nightly/0")
        commit = self.load(self.graph, 0, MIB, branch="nightly/0").commit
        self.end()
        self.restart("branch.before_remove=stop")
        deletion = self.connect().submit("t", "branch_delete", {"name": "nightly/0"})
        self.addCleanup(deletion.close)
        self.stopped()
        self.server.kill()  # its runners die with it
        self.finish(self.server)
        self.assertEqual([path.read_bytes() for path in Path(self.path("")).rglob("branches/*/name")], [b"nightly/0"])
        self.restart()
        self.graph, nightly = self.open(self.token), self.open_limited("nightly", "nightly/*")
        self.assertEqual(self.graph.count("P", branch="nightly/0"), 100)
        nightly.delete_branch("nightly/0")
        nightly.create_branch("nightly/1")
        for _ in range(7):
            self.load(nightly, 0, 2 * MIB, branch="nightly/1")
        self.assert_main_is_whole()
        self.fails("NOT_FOUND", self.graph.create_branch, "nightly/0", commit)
        self.end()

    def test_a_limited_token_spends_its_own_history_and_deleted_branches(self) -> None:
        self.begin()
        self.graph.create_branch("work")
        work = self.graph.mutate(insert(1000), branch="work").commit
        self.graph.delete_branch("work")
        nightly = self.open_limited("nightly", "nightly/*")
        for night in range(6):
            nightly.create_branch(f"nightly/{night}")
            for _ in range(2):
                self.load(nightly, 0, 2 * MIB, branch=f"nightly/{night}")
            nightly.delete_branch(f"nightly/{night}")
        self.assert_main_is_whole()
        self.assertIn("history-expired-early", self.read("log"))
        self.graph.create_branch("work", work)
        self.assertEqual(self.graph.count("P", branch="work"), 101)
        self.end()

    def test_limited_tokens_that_fill_the_quota_together_can_all_write(self) -> None:
        self.begin(states=3)
        writers = {name: self.open_limited(name, name) for name in ("a", "b", "c")}
        for name, graph in writers.items():
            graph.create_branch(name)
        for _ in range(12):
            for name, graph in writers.items():
                self.load(graph, 0, MIB, branch=name)
        self.assert_main_is_whole()
        self.end()

    def test_a_token_that_never_writes_again_keeps_its_history(self) -> None:
        self.begin(states=2)
        writers = {name: self.open_limited(name, name) for name in "abc"}
        for name, graph in writers.items():
            graph.create_branch(name)
        idle = writers.pop("a")
        commits = [self.load(idle, 0, size, branch="a").commit for size in (6 * MIB, 1000)]
        self.fails("QUOTA", self.load, writers["b"], 0, 11 * MIB, branch="b")
        for name, graph in writers.items():
            for size in 2 * MIB, 2 * MIB, 2 * MIB, 1000:
                self.load(graph, 0, size, branch=name)
                self.assertLess(self.graph.status()["disk_bytes"], 2 * QUOTA)
            self.elapse(700)
            self.assertLess(self.graph.status()["disk_bytes"], QUOTA)
        self.assertIn("history-expired-early", self.read("log"))
        self.assertEqual(self.count_kept(commits, "a"), 2)
        self.assert_main_is_whole()
        self.end()

    def test_a_commit_does_not_pay_for_later_growth(self) -> None:
        self.begin(states=3)
        nightly = self.open_limited("nightly", "nightly/*")
        nightly.create_branch("nightly/1")
        for _ in range(5):
            self.load(nightly, 0, 2 * MIB, branch="nightly/1")
        self.graph.merge("nightly/1", delete_source=True)  # near the quota
        self.graph = self.open(self.operator.grant("t", "admin", role="admin")["token"])
        self.graph.gc(keep_seconds=30 * 86400)
        self.assertLess(self.graph.status()["disk_bytes"], QUOTA // 2)
        nightly.create_branch("nightly/2")
        self.load(nightly, 1001, 10 * MIB, "insert", branch="nightly/2")
        self.assert_main_is_whole()
        self.end()

    def test_a_commit_pays_no_more_when_another_token_fills_the_graph(self) -> None:
        self.begin(states=3)
        nightly = self.open_limited("nightly", "nightly")
        nightly.create_branch("nightly")
        self.load(nightly, 1000, 19 * MIB // 2, "insert", branch="nightly")
        self.graph.create_branch("work")  # near the quota, but main's history is within half of the room
        self.load(nightly, 2000, 5 * MIB // 2, "insert", branch="nightly")
        self.assert_main_is_whole()
        self.end()

    def pass_the_quota(self) -> list[Any]:
        """Commits beyond it with a token for "nightly", before any history expires. Returns its earlier commits."""
        nightly = self.open_limited("nightly", "nightly")
        nightly.create_branch("nightly")
        commits = [self.load(nightly, 0, 2 * MIB, branch="nightly").commit for _ in range(4)]
        nightly.load(self.write_rows(0, 8 * MIB), mode="overwrite", branch="nightly")
        self.assertGreater(self.graph.status()["disk_bytes"], QUOTA)
        self.assertEqual(self.count_kept(commits, "nightly"), 4)
        return commits

    def assert_the_next_commit_pays(self, commits: list[Any]) -> None:
        self.assert_main_is_whole()
        self.assertEqual(self.count_kept(commits, "nightly"), 4)
        self.load(self.open_limited("next", "nightly"), 0, 1000, branch="nightly")
        self.assert_main_is_whole()
        self.assertEqual((self.count_kept(commits[:2], "nightly"), self.graph.count("P", branch="nightly")), (0, 100))
        self.assertLess(self.graph.status()["disk_bytes"], QUOTA)

    def test_a_kill_between_the_commit_and_the_expiry(self) -> None:
        self.begin(states=3)
        commits = self.pass_the_quota()
        self.await_rest()
        self.server.kill()
        self.finish(self.server)
        self.restart()
        self.graph = self.open(self.token)
        self.assert_the_next_commit_pays(commits)
        self.end()

    def test_a_revocation_between_the_commit_and_the_expiry(self) -> None:
        self.begin(states=3)
        commits = self.pass_the_quota()
        self.operator.revoke("t", "nightly")
        self.assert_the_next_commit_pays(commits)
        self.end()

    def test_the_last_of_many_limited_tokens_can_use_its_history(self) -> None:
        self.begin(states=0)
        writers = [self.open_limited(f"writer{number}", "main") for number in range(70)]
        self.states = [self.load(self.graph, 0, MIB).commit for _ in range(6)]
        self.load(writers[-1], 1000, 11 * MIB, "insert")
        self.assertEqual(self.graph.count("P"), 200)
        self.end()

    def test_a_token_of_main_cannot_spend_the_history_of_another_branch(self) -> None:
        self.begin(states=0)
        self.graph.create_branch("dev")
        commits = [self.load(self.graph, 0, MIB, branch="dev").commit for _ in range(6)]
        application = self.open_limited("application", "main")
        for _ in range(20):
            self.load(application, 0, MIB)
        self.elapse(700)
        self.assertEqual(self.count_kept(commits, "dev"), 6)
        self.end()


class Failover(MachinesTest):
    real_time = False

    def test_the_new_primary_expires_history_for_its_first_commit(self) -> None:
        defaults = {**PACKAGED, "quota": QUOTA // 2, "maintenance": {"optimize": OPTIMIZE}}
        first, second = (self.machine({"defaults": defaults}, lag_seconds=0.1) for _ in range(2))
        first.boot()
        token = first.tenant("t")
        limited = first.operator.grant("t", "nightly", role="write", write_branches="nightly")["token"]

        def load(secret: str, branch: str, size: int) -> Any:
            with sluice.connect(first.url("t"), token=secret) as graph:
                data = {"P": first.path(first.write("p.csv", make_rows(0, size)))}
                return graph.load(data, mode="overwrite", branch=branch).commit

        kept = load(token, "main", MIB // 2)
        load(token, "main", MIB // 2)
        with sluice.connect(first.url("t"), token=limited) as graph:
            graph.create_branch("nightly")
        expired = load(limited, "nightly", 4 * MIB)
        load(limited, "nightly", 1000)
        load(limited, "nightly", 5 * MIB)
        self.assertNotIn("history-expired-early", first.read("log"))
        first.kill()
        second.boot("--standby")
        second.run_host("promote")
        second.await_role("primary")
        with sluice.connect(second.url("t"), token=token) as graph:
            self.assertGreater(graph.status()["disk_bytes"], QUOTA // 2)
            self.assertEqual(graph.count("P", at=expired, branch="nightly"), 100)
            with sluice.connect(second.url("t"), token=limited) as nightly:
                nightly.mutate([{"op": "update", "node": "P", "key": 0, "set": {"v": "x"}}], branch="nightly")
            second.until("history expires", lambda: "history-expired-early" in second.read("log"), step=60)
            self.assertEqual((graph.count("P", at=kept), graph.count("P", branch="nightly")), (100, 100))
            second.fails("NOT_FOUND", graph.count, "P", at=expired, branch="nightly")
            self.assertLess(graph.status()["disk_bytes"], QUOTA // 2)
        second.end()


if __name__ == "__main__":
    main()
