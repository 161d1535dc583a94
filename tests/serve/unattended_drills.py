"""Drills without an operator: a primary and two standbys with --promote-after suffer one fault after another.

A Neo4j driver and our Python client stay open throughout, and a bare client writes to each machine whatever its role.
Each write appends its number to its client's row, so a lost or doubled one shows in the value.
Each fault directly follows a `sluice import` of one more row. After each fault:

  - the sound tenants have a primary again, the open clients write there, and the other machines follow it;
  - the primary has every acknowledged write once, and so has each standby that is given the bookmark;
  - no term had two acknowledging hosts, and none acknowledged a write that was sent after a later term's first.

An outage of the store must also leave the term unchanged. At other times a starved primary may be replaced, which is
one more failover and fails nothing. After a series, the hosts' graphs and the copy pass `verify`.
With SLUICE_LONG, the store fails 5% of the requests throughout, and stalls a few.
"""

import collections
import contextlib
import http.client
import itertools
import logging
import os
import random
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

import neo4j
from drill_client import settings_of
from gateway import CSV, rows
from machines import MachinesTest, print_warnings
from serving import SCHEMA
from support import disk
from support.program import TIMEOUT
from support.s3 import ON_CEPH
from support.waiting import until

import sluice

LONG = bool(os.environ.get("SLUICE_LONG"))
TENANTS = ("s0", "s1")
PROMOTE_AFTER = 2
APPEND = "MERGE (p:P {id: %d}) SET p.v = coalesce(p.v, '') + '%d,'"
logging.getLogger("neo4j").setLevel(logging.CRITICAL)


class Acknowledgement(NamedTuple):
    term: int
    port: int
    sent: float
    received: float


class Writer(threading.Thread):
    """`send` takes a statement, and returns whether it was acknowledged."""

    def __init__(self, tenant: str, key: int, send: Callable[[str], bool]) -> None:
        super().__init__(daemon=True)
        self.tenant, self.key, self.send, self.stopping = tenant, key, send, threading.Event()
        self.acknowledged: list[int] = []

    def run(self) -> None:
        for step in itertools.count():
            if self.stopping.wait(0.1):
                return
            if self.send(APPEND % (self.key, step)):
                self.acknowledged.append(step)


class UnattendedDrills(MachinesTest):  # type: ignore[misc]
    real_time = True  # its clients run freely
    leaks = False

    def until(self, state: str, condition: Callable[[], object]) -> None:
        """Unlike a machine's, it does not require that any particular host runs."""
        until(state, condition, pause=0.05)

    # ---- clients ----

    def send_by_driver(self, text: str) -> bool:
        while True:
            try:
                self.driver.execute_query(neo4j.Query(text, {"sluice_op_id": text}), database_="s0")
                return True
            except (neo4j.exceptions.IncompleteCommit, neo4j.exceptions.ConnectionAcquisitionTimeoutError):
                continue  # the driver leaves these to its caller
            except neo4j.exceptions.Neo4jError as error:
                if "was unused for over" in str(error):
                    continue  # a busy machine has stalled this thread for longer than the drills' short idle_seconds
                if not self.is_of_full_disk(error):
                    raise
                return False

    def send_by_client(self, text: str) -> bool:
        """Every other write is a transaction, which runs again after a conflict as an application's would."""
        try:
            with self.graph.transaction() if int(text[-3]) % 2 else contextlib.nullcontext(self.graph) as target:
                target.query(text)
        except sluice.SluiceError as error:
            if error.code == "WRITE_CONFLICT":
                return self.send_by_client(text)
            if not self.is_of_full_disk(error):
                raise
            return False
        return True

    def is_of_full_disk(self, error: Exception) -> bool:
        return bool(self.disks) and "NO_SPACE" in str(error)

    def sender_to(self, machine: Any) -> Callable[[str], bool]:
        term = 0  # its last own one: a delayed reply may leave a host that already follows the next

        def send(text: str) -> bool:
            nonlocal term
            sent = time.monotonic()
            try:
                reply = machine.ask("POST", "query", text, None, "s0", "s0")
            except (OSError, http.client.HTTPException):
                return False
            if reply.status == 200:
                role, _, number = reply.headers["Sluice-Role"].partition("; term=")
                term = term if role == "standby" else int(number)
                self.acknowledgements.append(Acknowledgement(term, machine.port, sent, time.monotonic()))
            return bool(reply.status == 200)

        return send

    def import_row(self) -> list[Any]:
        """Returns the machines as await_roles does. The first has just acknowledged the row."""
        key, machines = -10 - len(self.imported), []

        def is_acknowledged() -> bool:
            machines[:] = self.await_roles()
            primary = machines[0]
            words = "import", "s0", "P=" + primary.write("row.csv", f"id,v\n{key},imported\n"), "--op-id", f"row{key}"
            return bool(primary.say(primary.start(*words, env={"SLUICE_SOCKET": primary.socket_path})).code == 0)

        self.until("an import is acknowledged", is_acknowledged)
        self.imported.add(key)
        return machines

    def start_clients(self) -> None:
        self.driver = self.enterContext(neo4j.GraphDatabase.driver(
            f"neo4j://127.0.0.1:{self.machines[1].bolt_port}", auth=("s0", "s0"), connection_acquisition_timeout=2,
            initial_retry_delay=0.1, retry_delay_multiplier=1, max_transaction_retry_time=TIMEOUT))
        self.graph = self.enterContext(
            sluice.connect([machine.url("s1") for machine in self.machines], token="s1", failover_seconds=TIMEOUT))
        self.acknowledgements: list[Acknowledgement] = []
        self.imported: set[int] = set()
        self.followers = [Writer("s0", 0, self.send_by_driver), Writer("s1", 0, self.send_by_client)]
        self.writers = self.followers + [Writer("s0", each.port, self.sender_to(each)) for each in self.machines]
        for writer in self.writers:
            self.addCleanup(writer.stopping.set)
            writer.start()

    def await_writes(self) -> None:
        """Two each, since the first may have been answered before the fault. A bare client's write dates the term."""
        began = time.monotonic()
        self.until("a host acknowledges", lambda: any(each.sent > began for each in self.acknowledgements))
        for writer, count in [(writer, len(writer.acknowledged) + 2) for writer in self.followers]:
            self.until(f"the client of {writer.tenant} writes",
                       lambda w=writer, count=count: len(w.acknowledged) >= count or not w.is_alive())
        self.assertTrue(all(writer.is_alive() for writer in self.writers), "a client has failed")

    @contextlib.contextmanager
    def refusing_a_write(self, replaced: Any) -> Iterator[None]:
        """The write arrives before the host can learn of its successor. Its bare client is stuck in an older one."""
        connection = replaced.send("POST", "query", APPEND % (-2, 0), None, "s0", "s0")
        yield
        reply = connection.getresponse()
        self.assertRegex(f"{reply.status} {reply.read().decode()}", r'^[45].*("FENCED"|"copied":false)')

    # ---- faults: each lasts until its `yield`, at which the clients must be able to write ----

    def start_standby(self, machine: Any) -> None:
        machine.boot("--standby", "--promote-after", str(PROMOTE_AFTER))

    def kill(self, primary: Any, standbys: list[Any]) -> Iterator[None]:
        primary.kill()
        yield
        self.start_standby(primary)

    def hand_over(self, primary: Any, standbys: list[Any]) -> Iterator[None]:
        primary.end()
        yield
        self.start_standby(primary)

    def kill_a_promotion_too(self, primary: Any, standbys: list[Any]) -> Iterator[None]:
        """The candidate dies when the store has just made it the owner."""
        owners: list[Any] = []

        def intercept(machine: Any, request: Any) -> str | None:
            if machine in owners:
                return "drop-request"
            if owners or (request.method, request.key) != ("PUT", "backup/host.json"):
                return None
            if machine.proxy.forward(request)[0] == 200:
                owners.append(machine)
            return "drop-request"

        for machine in standbys:
            machine.proxy.rule = lambda request, machine=machine: intercept(machine, request)
        primary.kill()
        self.until("a standby takes a term", lambda: owners)
        owners[0].kill()
        self.reconnect(*standbys)
        yield
        self.start_standby(primary)
        self.start_standby(owners[0])

    def freeze(self, primary: Any, standbys: list[Any]) -> Iterator[None]:
        primary.freeze()
        yield
        with self.refusing_a_write(primary):
            primary.wake()

    def cut(self, primary: Any, standbys: list[Any]) -> Iterator[None]:
        """Its requests reach the store only after the promotion."""
        primary.proxy.rule = lambda request: "late"
        yield
        with self.refusing_a_write(primary):
            self.reconnect(primary)

    def reconnect(self, *machines: Any) -> None:
        for machine in machines:
            machine.proxy.rule = None
            machine.proxy.deliver_late()

    def promote_by_command(self, primary: Any, standbys: list[Any]) -> Iterator[None]:
        standbys[0].run_host("promote")
        yield

    def fill_the_primary(self, primary: Any, standbys: list[Any]) -> Iterator[None]:
        self.disks[primary].fill()
        refused = primary.ask("POST", "load", rows(100_000, 50_000), CSV, "s0", "s0", type="P")
        self.assertEqual(refused.outcome, (507, "NO_SPACE"))
        primary.kill()
        yield
        self.disks[primary].give_back()
        self.start_standby(primary)

    def fill_a_standby(self, primary: Any, standbys: list[Any]) -> Iterator[None]:
        self.disks[standbys[0]].fill()
        self.await_writes()
        yield from self.kill(primary, standbys)
        self.disks[standbys[0]].give_back()

    def lose_a_file(self, primary: Any, standbys: list[Any]) -> Iterator[None]:
        """Of a third tenant, before any standby has fetched it."""
        primary.operator.create("victim", SCHEMA, **settings_of("victim"))
        prefix = f"backup/graphs/{primary.operator.show('victim')['entry']}/tables/"
        for machine in standbys:
            machine.proxy.rule = lambda request: (404, "NoSuchKey") if request.key.startswith(prefix) else None
        primary.ok("POST", "load", rows(0, 3000), CSV, "victim", "victim", type="P")
        primary.kill()
        sizes = self.server.sizes(self.bucket, prefix)
        self.server.delete(self.bucket, max(sizes, key=sizes.get))
        self.reconnect(*standbys)
        yield
        replies = [each.ask("POST", "query", APPEND % (0, 0), None, "victim", "victim") for each in standbys]
        self.assertNotIn(200, [reply.status for reply in replies], "it is served without an acknowledged load")
        self.assertIn({"taken_over": False, "cause": "CORRUPT"},
                      [reply.document["error"].get("details") for reply in replies])
        sluice.Operator([f"http://127.0.0.1:{each.port}" for each in standbys], token="operator").remove("victim")
        self.start_standby(primary)

    def stop_the_store(self, primary: Any, standbys: list[Any]) -> Iterator[None]:
        term = primary.status()["term"]
        self.server.kill()
        time.sleep(2 * PROMOTE_AFTER)
        self.server.start()
        yield
        time.sleep(2 * PROMOTE_AFTER)
        self.assertEqual([machine.status()["term"] for machine in self.machines], [term] * 3)
        self.assertEqual(primary.status()["role"], "primary")

    # ---- checks ----

    def await_roles(self) -> list[Any]:
        """The primary, and then its standbys."""
        found: dict[Any, Any] = {}

        def are_settled() -> bool:
            found.update({machine: machine.status() for machine in self.machines})
            return (sorted(each["role"] for each in found.values()) == ["primary", "standby", "standby"]
                    and len({each["term"] for each in found.values()}) == 1)

        self.until("two standbys follow one primary", are_settled)
        return sorted(self.random.sample(self.machines, 3), key=lambda machine: found[machine]["role"])

    def insist(self, machine: Any, tenant: str, text: str, headers: dict[str, str]) -> Any:
        """The machine None is whichever is the primary."""
        replies = []

        def is_answered() -> bool:
            replies.append((machine or self.await_roles()[0]).ask("POST", "query", text, headers, tenant, tenant))
            return replies[-1].status not in (401, 503) and b'"FENCED"' not in replies[-1].body

        self.until(f"it serves {tenant}", is_answered)
        self.assertEqual(replies[-1].status, 200, replies[-1].body)
        return replies[-1]

    def check_writes(self, tenant: str) -> None:
        promised = {writer.key: set(writer.acknowledged) for writer in self.writers if writer.tenant == tenant}
        bookmark = self.insist(None, tenant, APPEND % (-1, 0), {}).headers["Sluice-Bookmark"]
        for machine in self.machines:
            reply = self.insist(machine, tenant, "MATCH (p:P) RETURN p.id, p.v", {"Sluice-Bookmark": bookmark})
            values = {row["p.id"]: row["p.v"] for row in reply.lines}
            if tenant == "s0":
                self.assertEqual({key for key, value in values.items() if value == "imported"}, self.imported)
            for key, acknowledged in promised.items():
                steps = [int(step) for step in values.get(key, "").split(",")[:-1]]
                self.assertEqual(len(steps), len(set(steps)), f"a write of {tenant} is doubled: {steps}")
                self.assertEqual(acknowledged - set(steps), set(), f"writes of {tenant} are lost")

    def check_terms(self) -> None:
        first: dict[int, Acknowledgement] = {}
        for each in sorted(self.acknowledgements, key=lambda each: each.received):
            self.assertEqual(first.setdefault(each.term, each).port, each.port, "two hosts have one term")
            rivals = [other for other in first.values() if other.term > each.term and other.received < each.sent]
            self.assertEqual(rivals, [], f"a replaced host has acknowledged a write: {each}")

    def check_files(self) -> None:
        for machine, tenant in itertools.product(self.machines, TENANTS):
            self.assertEqual(machine.ok("GET", "verify", graph=tenant, token=tenant).document["problems"], [])
        for machine in reversed(self.await_roles()):
            machine.end()
        result = self.machines[0].say(self.machines[0].start("host", "verify", "--config", "c.json"))
        if LONG:  # the copy keeps the removed tenant, with its damage
            self.assertRegex(result.err, r"(?s)victim.*1 of 3 graphs")
        else:
            self.assertEqual(result.code, 0, result.err)

    def check_faults(self) -> None:
        """The store was really unwell."""
        faults = collections.Counter(fault for machine in self.machines for fault in machine.injected)
        requests, stalled = faults.total(), faults["stall"] + faults["stall-and-land"]
        failed = requests - faults[None] - stalled
        print(f"{sum(len(writer.acknowledged) for writer in self.writers)} acknowledged writes; "
              f"of {requests} requests, {failed} failed and {stalled} stalled", flush=True)
        self.assertGreater(failed, 0.03 * requests)
        self.assertGreater(stalled, 0)

    # ---- a series ----

    def start_machines(self, on_small_disks: bool) -> None:
        self.machines = self.peers(3, {"idle_seconds": 2}, lag_seconds=0.2, heartbeat_seconds=0.25, rejoin=True,
                                   hand_over=True)
        self.disks: dict[Any, Any] = {}
        for machine in self.machines if on_small_disks else ():
            self.disks[machine] = disk.SmallDisk(machine.path("image"), machine.path("tenants"), 128)
            self.addCleanup(self.disks[machine].unmount)
            self.addCleanup(machine.leave_nobody)
        for machine in self.machines if LONG else ():
            machine.use_unwell_store(random.Random(self.random.random()))
        first, *others = self.machines
        first.boot("--promote-after", str(PROMOTE_AFTER))
        for tenant in TENANTS:
            first.operator.create(tenant, SCHEMA, **settings_of(tenant))
        for machine in others:
            self.start_standby(machine)
            for tenant in TENANTS:
                self.insist(machine, tenant, "RETURN 1", {})

    def run_series(self, seed: int) -> None:
        """Ten drills with SLUICE_LONG, or else a kill. Odd seeds have a locked bucket, and even ones full disks."""
        self.random, fills = random.Random(seed), LONG and seed % 2 == 0
        if fills and disk.possible():
            self.skipTest(disk.possible())
        if seed % 2 and not ON_CEPH:  # which cannot commit in a versioned bucket
            self.lock_objects()
        faults = [self.kill, self.hand_over, self.kill_a_promotion_too, self.freeze, self.cut, self.promote_by_command,
                  self.lose_a_file, self.stop_the_store,
                  *([self.fill_the_primary, self.fill_a_standby] if fills else [self.hand_over, self.cut])]
        self.start_machines(fills)
        try:
            self.start_clients()
            self.await_writes()
            for fault in self.random.sample(faults, len(faults)) if LONG else [self.kill]:
                primary, *standbys = self.import_row()
                print(f"{time.strftime('%X')} {fault.__name__}, primary {self.machines.index(primary)}", flush=True)
                with contextlib.contextmanager(fault)(primary, standbys):
                    self.await_writes()
                for tenant in TENANTS:
                    self.check_writes(tenant)
                self.check_terms()
            for writer in self.writers:
                writer.stopping.set()
                writer.join(TIMEOUT)
                self.assertFalse(writer.is_alive(), "a write hangs")
            for tenant in TENANTS:
                self.check_writes(tenant)
            self.check_terms()
            self.check_files()
            if LONG:
                self.check_faults()
        except Exception:
            print_warnings(self.machines)
            raise
