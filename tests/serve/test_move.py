#!/usr/bin/env python3
"""The manual's own commands move a tenant between two hosts, under writes and across interruptions."""

import json
import logging
import random
import re
import shlex
import signal
import subprocess
import threading
import time
from pathlib import Path
from typing import Any

import neo4j
from gateway import entry, rows
from machines import Machine, MachinesTest, sluice
from serving import SCHEMA, insert
from support.ports import free_port
from support.program import TIMEOUT, main, seed_of_run
from support.s3_proxy import in_turn
from support.waiting import until

logging.getLogger("neo4j").setLevel(logging.CRITICAL)
PAGE = (Path(__file__).parents[2] / "docs/recipes/move.md").read_text()
STEPS = ("Stop the writes", "Back up", "Restore at the new host", "Verify", "Open it at the new host")
STOP, BACK_UP, RESTORE, VERIFY, OPEN = STEPS
REMOVE = "Remove it from the old host"
APPEND = "MATCH (p:P {id: $id}) SET p.v = p.v + $step"  # shows a write that is lost or applied twice


def commands_of(heading: str) -> str:
    """The first block of a section of the recipe."""
    block = PAGE.partition(f"\n## {heading}\n")[2].partition("```console\n")[2].partition("```")[0]
    commands = re.findall(r"(?m)^\$ (.*)", block)
    assert commands, heading
    return "\n".join(commands)


class Writer(threading.Thread):
    """Appends 0, 1, 2 and so on to its own node. It repeats each write until the host that it is sent to answers."""

    def __init__(self, test: MoveTest, key: int, interface: str) -> None:
        super().__init__(daemon=True)
        self.test, self.key, self.interface = test, key, interface
        self.acknowledged: list[Machine] = []
        self.refusals = 0
        self.clients: dict[Machine, Any] = {}
        self.stopping, self.failure = False, None

    def connect(self, host: Machine) -> Any:
        if self.interface == "bolt":
            auth = "people", self.test.token
            return neo4j.GraphDatabase.driver(f"bolt://127.0.0.1:{host.bolt_port}", auth=auth, telemetry_disabled=True)
        if self.interface == "socket":
            return sluice.connect("people", socket=host.socket_path)
        return sluice.connect(host.url("people"), token=self.test.token)

    def send(self, host: Machine, step: int) -> bool:
        operation, values = f"{self.key}/{step}", {"id": self.key, "step": f"{step},"}
        try:
            if host not in self.clients:
                self.clients[host] = self.connect(host)
            if self.interface == "bolt":
                with self.clients[host].session() as session:
                    session.run(neo4j.Query(APPEND, {"sluice_op_id": operation}), values).consume()
            else:
                self.clients[host].query(APPEND, values, operation=operation)
        except (sluice.SluiceError, neo4j.exceptions.TransientError) as error:
            if isinstance(error, sluice.SluiceError) and not error.retryable:
                raise
            self.refusals += "read-only" in str(error)
            return False
        return True

    def run(self) -> None:
        try:
            while not self.stopping:
                step = len(self.acknowledged)
                while not self.send(host := self.test.route, step):
                    time.sleep(0.1)
                if self.acknowledged and self.acknowledged[-1] is not host:  # as if the old host's reply was lost
                    until("the repetition", lambda: self.send(self.test.route, len(self.acknowledged) - 1))
                self.acknowledged.append(host)
                time.sleep(0.02)
        except BaseException as error:
            self.failure = error
        finally:
            for client in self.clients.values():
                client.close()


class MoveTest(MachinesTest):
    real_time = True  # its clients run freely

    def host(self, name: str, **backup: object) -> Machine:
        port = free_port()
        settings = {"bolt": {"listen": f"127.0.0.1:{port}"}, "keep_removed": "7d"}
        machine = self.machine(settings, destination=self.url(name), **backup)
        machine.bolt_port, machine.destination = port, self.url(name)
        return machine

    def begin(self, unwell: bool = False, **backup: object) -> None:
        self.old, self.new = self.host("old", **backup), self.host("new", **backup)
        for number, machine in enumerate((self.old, self.new)):
            if unwell:
                machine.use_unwell_store(random.Random(seed_of_run() + number))
            machine.boot()
        self.token = self.old.tenant("people", 1, 2, 3, quota="1G")
        self.route = self.old

    def step(self, heading: str, failpoint: str = "", code: int = 0) -> str:
        """Returns the warnings. Each function has the directory, the socket and the proxy of its machine."""
        script = "set -o pipefail -e\n"
        for name, machine in ("old", self.old), ("new", self.new):
            variables = {**machine.environment, "SLUICE_SOCKET": machine.socket_path, "SLUICE_FAILPOINT": failpoint}
            words = ["env", "-i", "-C", machine.folder, *map("=".join, variables.items()), self.program]
            script += f'{name}() {{ {shlex.join(words)} "$@"; }}\n'
        script += commands_of(heading).replace("serve.json", "c.json").replace("s3://graphs/old", self.old.destination)
        done = subprocess.run(["bash"], input=script, cwd=self.folder, capture_output=True, text=True, timeout=TIMEOUT)
        self.assertEqual(done.returncode, code, (heading, done.stdout, done.stderr))
        return done.stderr

    def write(self, machine: Machine, key: int) -> int:
        status: int = machine.ask("POST", "mutate", insert(key), graph="people", token=self.token).status
        return status

    def get(self, machine: Machine, route: str, **query: object) -> Any:
        return machine.ok("GET", route, graph="people", token=self.token, **query).lines

    def end(self) -> None:
        self.old.end()
        self.new.end()


class UnderWrites(MoveTest):
    def await_writers(self, what: str, condition: Any) -> None:
        until(what, lambda: all(writer.failure or condition(writer) for writer in self.writers))
        self.assertEqual([writer.failure for writer in self.writers], [None] * 3)

    def move(self, *steps: str) -> None:
        old, new, at_people = self.old, self.new, {"graph": "people", "token": self.token}
        neighbour = old.tenant("neighbour")
        old.ok("POST", "branch_create", name="draft", **at_people)
        old.ok("POST", "load", rows(10, 2000), {"Content-Type": "text/csv"}, type="P", branch="draft", **at_people)
        old.ok("POST", "checkpoint_create", name="early", **at_people)
        self.writers = [Writer(self, key, interface) for key, interface in enumerate(("http", "bolt", "socket"), 1)]
        for writer in self.writers:
            writer.start()
        self.await_writers("writes at the old host", lambda writer: len(writer.acknowledged) >= 3)

        history = None
        for key, heading in enumerate(steps):
            self.step(heading)
            history = history or self.get(old, "log")
            self.assertEqual(self.get(old, "log"), history)
            until("the neighbour writes", lambda key=key: self.write_neighbour(neighbour, key))
            self.await_writers("refusals", lambda writer: writer.refusals > 0)
            if heading == RESTORE:
                self.assertEqual((self.write(new, 9), self.get(new, "log")), (503, history))
        self.route = new
        self.await_writers("writes at the new host", lambda writer: writer.acknowledged.count(new) >= 3)
        self.step(REMOVE)
        for writer in self.writers:
            writer.stopping = True
        self.await_writers("the last writes", lambda writer: not writer.is_alive())

        expected = {w.key: "x" + "".join(f"{step}," for step in range(len(w.acknowledged))) for w in self.writers}
        self.assertEqual({row["id"]: row["v"] for row in self.get(new, "scan", type="P")}, expected)
        self.assertEqual([row["v"] for row in self.get(new, "scan", type="P", at="early")], ["x"] * 3)
        self.assertEqual(self.get(new, "count", branch="draft")[0]["P"], 2003)
        self.assertEqual(new.operator.show("people")["settings"], {"quota": "1G"})
        self.assertEqual((old.names(), old.accepts("people", self.token)), (["neighbour"], False))
        self.end()

    def write_neighbour(self, token: str, key: int) -> bool:
        reply = self.old.ask("POST", "mutate", insert(key), graph="neighbour", token=token, op_id=f"write {key}")
        self.assertTrue(reply.status == 200 or reply.document["error"]["details"] == {"copied": False}, reply.body)
        return bool(reply.status == 200)

    def test_with_a_backup_on_request(self) -> None:
        self.begin()
        self.move(*STEPS)

    def test_a_continuous_copy_needs_no_backup_even_if_it_lags(self) -> None:
        self.begin(lag_seconds=3600, acknowledge="local")
        self.move(STOP, RESTORE, VERIFY, OPEN)

    def test_on_a_store_that_fails_and_stalls(self) -> None:
        self.begin(unwell=True, lag_seconds=0.1, acknowledge="copied")
        faults = ("stall", "drop-reply")  # whatever the seed, the restore meets these
        self.new.proxy.rule = in_turn(*faults, when=lambda request: request.key.startswith("old/graphs/"))
        self.move(*STEPS)
        self.assertTrue(any(request.key.startswith("old/graphs/") for request in self.new.proxy.requests))


class Interrupted(MoveTest):
    def assert_nobody_writes(self) -> None:
        self.assertEqual(self.write(self.old, 9), 503)
        self.assertIn(self.write(self.new, 9), (401, 503))

    def test_each_step_is_repeated_after_a_kill(self) -> None:
        self.begin()
        for heading, failpoint in zip(STEPS, ("", "host_backup.after_copy", "host_restore.after_copy", "")):
            if failpoint:
                self.step(heading, failpoint + "=kill", code=128 + signal.SIGKILL)
                self.assert_nobody_writes()
            self.step(heading)
            for machine in self.old, self.new:
                machine.kill()
                machine.boot()
            self.assert_nobody_writes()
        self.step(OPEN)
        self.step(REMOVE)
        self.old.operator.restore("people")
        self.assertEqual((self.write(self.old, 4), self.write(self.new, 4)), (503, 200))
        self.assertEqual(self.new.ids("people", self.token), [1, 2, 3, 4])
        self.end()

    def test_a_move_that_was_given_up_leaves_no_old_rows_to_the_next(self) -> None:
        self.begin()
        self.step(STOP)
        self.step(BACK_UP)
        self.step(RESTORE, "host_restore.after_copy=kill", code=128 + signal.SIGKILL)
        self.old.operator.update("people", read_only=None)
        self.assertEqual(self.write(self.old, 4), 200)
        for heading in STEPS:
            self.step(heading)
        self.assertEqual(self.new.ids("people", self.token), [1, 2, 3, 4])
        self.end()

    def test_the_comparison_finds_an_old_backup_and_a_late_revocation(self) -> None:
        self.begin()
        self.old.operator.grant("people", "leaver")
        self.step(STOP)
        self.step(BACK_UP)
        self.old.operator.update("people", read_only=None)
        self.assertEqual(self.write(self.old, 4), 200)
        self.step(STOP)
        self.step(RESTORE)
        self.step(VERIFY, code=1)
        for is_revoked in False, True:
            self.new.operator.remove("people")
            for heading in BACK_UP, RESTORE, VERIFY:
                self.step(heading)
            if not is_revoked:
                self.old.operator.revoke("people", "leaver")
                self.step(VERIFY, code=1)
        self.step(OPEN)
        self.step(REMOVE)
        self.assertEqual(self.write(self.new, 5), 200)

        self.old, self.new = self.new, self.old
        for heading in STEPS:
            self.step(heading)
        self.assertEqual(self.new.ids("people", self.token), [1, 2, 3, 4, 5])
        self.end()

    def test_a_promoted_standby_still_refuses_writes(self) -> None:
        self.begin(lag_seconds=0.1, acknowledge="local")
        self.assertEqual(self.write(self.old, 4), 200)
        self.step(STOP)
        self.old.kill()
        self.old = self.host("old", lag_seconds=0.1, acknowledge="local")
        self.old.boot("--standby")
        self.old.run_host("promote")
        self.old.await_role("primary")
        refusal = self.old.ask("POST", "mutate", insert(9), graph="people", token=self.token).document["error"]
        self.assertEqual(refusal["details"], {"read_only": True})
        for heading in (*STEPS[1:], REMOVE):
            self.step(heading)
        self.assertEqual(self.new.ids("people", self.token), [1, 2, 3, 4])
        self.end()


class KnownTenant(MoveTest):
    """The host that gets the tenant has had it before."""

    def test_a_return_revives_no_access_and_names_what_it_omits(self) -> None:
        self.begin()
        home, away = self.old, self.new
        tokens = {name: home.operator.grant("people", name)["token"] for name in ("expiring", "leaver", "lingerer")}
        home.operator.update("people", readers=[7001, 7002, 7003])
        for heading in STEPS:
            self.step(heading)
        home.operator.revoke("people", "lingerer")
        home.operator.update("people", readers=[7001, 7002])
        self.step(REMOVE)
        away.operator.revoke("people", "leaver")
        away.operator.expire("people", "expiring", "1d")
        away.operator.update("people", readers=[7001, 7003])
        tokens["newcomer"] = away.operator.grant("people", "newcomer")["token"]

        self.old, self.new = away, home
        self.step(STOP)
        self.step(BACK_UP)
        warnings = self.step(RESTORE)
        self.assertEqual([name for name, token in tokens.items() if home.accepts("people", token)], [])
        self.assertTrue(home.accepts("people", self.token))
        self.assertEqual(home.operator.show("people")["settings"]["readers"], [7001])
        self.assertEqual(re.findall(r"omitted the token (\w+)", warnings), ["expiring", "lingerer", "newcomer"])
        self.assertIn('omitted user 7003 from "readers"', warnings)
        self.step(VERIFY, code=1)

        for name in "expiring", "lingerer":
            away.operator.revoke("people", name)
        away.operator.update("people", readers=[7001])
        digest = re.findall(r"newcomer, .*--sha256 (\w{64})", warnings)[0]
        words = "tenant", "grant", "people", "newcomer", "--sha256", digest
        granted = home.command(*words, "--socket", home.socket_path)
        self.assertEqual(granted.out, f"id: {home.operator.show('people')['tokens'][-1]['id']}\n")
        self.step(VERIFY)
        self.assertTrue(home.accepts("people", tokens["newcomer"]))
        self.end()

    def test_a_lost_entry_returns_from_the_old_backup_without_undoing_later_changes(self) -> None:
        self.begin()
        for heading in STEPS:
            self.step(heading)
        new, at_people = self.new, {"graph": "people", "token": self.token}
        stored = Path(new.path(f"tenants/{new.operator.show('people')['entry']}.json"))
        for route, body, query in (
            ("checkpoint_create", None, {"name": "mark"}),
            ("branch_create", None, {"name": "draft"}),
            ("mutate", insert(4), {}),
        ):
            new.ok("POST", route, body, **at_people, **query)
            before = [self.get(new, route) for route in ("log", "checkpoint_list", "branch_list")]
            new.end()
            stored.unlink()
            self.step(RESTORE)
            new.boot()
            self.assertEqual([self.get(new, route) for route in ("log", "checkpoint_list", "branch_list")], before)
            self.step(OPEN)
        self.end()


class ListedGraph(MoveTest):
    def list_graph(self, machine: Machine, *graphs: dict[str, object]) -> None:
        listed = [{"name": "people", "tokens": [entry(self.token, "write")], **graph} for graph in graphs]
        machine.write("c.json", {**json.loads(machine.read("c.json")), "graphs": listed})

    def begin_with(self, path: str) -> None:
        self.old, self.new, self.token = self.host("old"), self.host("new"), "secret"
        self.old.write("s.json", SCHEMA)
        self.old.command("init", path, "--schema", "s.json")
        self.list_graph(self.old, {"path": path})
        self.old.boot()
        self.new.boot()
        self.assertEqual(self.write(self.old, 1), 200)

    def test_a_graph_in_a_directory_moves_through_the_backup(self) -> None:
        self.begin_with("people")
        closed = {"path": "people", "read_only": True}
        self.list_graph(self.old, closed)
        self.old.reload()
        self.step(BACK_UP)
        self.list_graph(self.new, closed)
        self.assertIn("the graph is restored, but", self.step(RESTORE, code=8))
        self.new.reload()
        self.step(VERIFY)
        self.assertEqual((self.write(self.old, 2), self.write(self.new, 2)), (503, 503))
        self.list_graph(self.new, {"path": "people"})
        self.new.reload()
        self.assertEqual(self.write(self.new, 2), 200)
        self.assertEqual(self.new.ids("people", self.token), [1, 2])
        self.end()

    def test_a_graph_on_s3_takes_writes_at_both_hosts_and_applies_a_retry_once(self) -> None:
        path = self.url("people")
        self.begin_with(path)
        self.list_graph(self.new, {"path": path})
        self.new.reload()
        for key, order in (2, (self.old, self.new)), (3, (self.new, self.old)):
            for machine in order:
                machine.ok("POST", "mutate", insert(key), graph="people", token=self.token, op_id=f"write {key}")
        self.list_graph(self.old)
        self.old.reload()
        self.assertEqual((self.write(self.old, 4), self.write(self.new, 4)), (401, 200))
        self.assertEqual(self.new.ids("people", self.token), [1, 2, 3, 4])
        self.end()


if __name__ == "__main__":
    main()
