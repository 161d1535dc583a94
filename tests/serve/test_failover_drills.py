#!/usr/bin/env python3
"""Failover under load, with a store that loses requests and replies. A drill checks that

  - every tenant of the new host is a prefix of its history, and passes `verify`;
  - with "copied", that prefix has every write that any host acknowledged, and a retry doubles none;
  - with "copied", the old host acknowledges no write that was sent after the promotion;
  - the backup is intact afterwards, and brings the old machine, as a standby, to the new host's state.

Half of the seeds, those that leave 0 or 1 when divided by 4, run with the shortest configuration that has a standby.
A seed fixes the scenario and each client's writes, but not their timing. These drills promote by command, and those
of unattended_drills.py leave it to the standbys. Two and one run, or 100 of each with SLUICE_LONG=1.
In that form the store also fails 5% of all requests, and stalls a few.
SLUICE_DRILLS="7 8" selects seeds, and the argument Drills or Unattended one kind.
"""

import contextlib
import math
import os
import random
import threading
import time

from drill_client import Client, settings_of
from machines import MachinesTest, print_warnings
from serving import SCHEMA
from support.program import TIMEOUT, main
from support.seeds import seeds_of
from unattended_drills import LONG, UnattendedDrills

LOSSES = ("killed", "frozen", "alive")
PROMOTIONS = ("running", "killed", "simultaneous", "stopped", "restore", "image", "standby image")
FAULTS = ("drop-reply", "drop-reply", "drop-request", "late", "repeat", (503, "SlowDown"))
SHARED = ("s0", "s1")


def content(machine, tenant):
    """{branch: {key: value}}, or None if the tenant or its token is missing."""
    access = {"graph": tenant, "token": tenant}
    if not machine.accepts(tenant, tenant):
        return None
    return {
        name: {row["id"]: row["v"] for row in machine.ok("GET", "scan", type="P", branch=name, **access).lines}
        for name in (row["branch"] for row in machine.ok("GET", "branch_list", **access).lines)
    }


@contextlib.contextmanager
def watching(machine, watch):
    """Calls `watch` before each of the machine's requests goes on to the store."""
    rule = machine.proxy.rule

    def both(request):
        watch(request)
        return rule(request)

    machine.proxy.rule = both
    yield
    machine.proxy.rule = rule


class Drills(MachinesTest):
    real_time = True  # its clients run freely
    leaks = False

    def faulty_machine(self):
        machine = self.machine(lag_seconds=0.2, **self.backup)
        machine.is_killed = False
        dice = random.Random(self.random.random())
        machine.proxy.rule = lambda request: dice.choice(FAULTS) if dice.random() < self.fault_rate else None
        if LONG:
            machine.use_unwell_store(random.Random(dice.random()))
        self.machines.append(machine)
        return machine

    def start_clients(self, machine, *tenants):
        """None stands for a new tenant."""
        for tenant in tenants:
            number = len(self.clients)
            self.clients.append(Client(machine, tenant or f"n{number}", number, self.seed, not tenant, self.copied))
            self.addCleanup(self.clients[-1].stopping.set)
            self.clients[-1].start()
        return self.clients[-len(tenants) :]

    def await_writes(self, clients, count):
        for client in clients:
            client.machine.until(f"{client} writes", lambda c=client: c.acknowledged >= count or not c.is_alive())
            if not client.owner:  # an owner may have closed its tenant
                self.assertGreaterEqual(client.acknowledged, count, client)

    def during_requests(self, machine, count, action):
        """Runs `action` while the machine's `count`-th request from now is in flight, or after a second without one."""
        reached, done, last = threading.Event(), threading.Event(), len(machine.proxy.requests) + count

        def hold(_):
            if len(machine.proxy.requests) >= last:
                reached.set()
                done.wait(TIMEOUT)

        with watching(machine, hold):
            reached.wait(1)
            action()
            done.set()

    def kill(self, machine):
        machine.is_killed = True
        machine.kill()

    def start_promotion(self, machine):
        return machine.start("host", "promote", "--config", "c.json", "--json")

    def race(self, *rivals):
        """Both have read the term before either writes. Returns the winner."""
        writing = {rival: threading.Event() for rival in rivals}

        def meet(rival, request):
            if request.method == "PUT" and request.key == "backup/host.json":
                writing[rival].set()
                for event in writing.values():
                    event.wait(TIMEOUT)

        with contextlib.ExitStack() as stack:
            for rival in rivals:
                stack.enter_context(watching(rival, lambda request, rival=rival: meet(rival, request)))
            commands = {rival: self.start_promotion(rival) for rival in rivals}
            results = {rival: rival.say(command) for rival, command in commands.items()}
        winners = [rival for rival in rivals if results[rival].code == 0]
        self.assertEqual(len(winners), 1, [result.out for result in results.values()])
        for loser in set(rivals) - set(winners):
            self.assertEqual(loser.ask("POST", "query", "CREATE (:P {id: -1})", None, "s0", "s0").outcome[1], "FENCED")
            loser.end()
        return winners[0]

    def promote(self, new, how):
        """Returns the new host, running."""
        if how == "simultaneous":
            rival = self.faulty_machine()
            rival.boot("--standby")
            for machine in (new, rival):
                machine.until("it follows", lambda machine=machine: machine.accepts("s0", "s0"))
            return self.race(new, rival)
        if how == "image":
            new.boot()
            new.until("its claim ends", lambda: new.status()["role"] == "fenced" or new.status()["lag_seconds"] == 0)
            if new.status()["role"] == "primary":
                return new
            new.end()
            new.say(new.start("host", "restore", "--take-over", "--config", "c.json"))  # may lose to the old host
            how = "restore"
        elif how == "standby image":
            new.boot("--standby")
        elif how == "killed":
            command = self.start_promotion(new)
            self.during_requests(new, self.random.randrange(2, 30), lambda: (command.kill(), new.kill()))
            new.say(command)
            if self.random.random() < 0.5:
                new.boot("--standby")
        elif how == "stopped":
            new.kill()
        new.run_host(*(("restore", "--take-over") if how == "restore" else ("promote",)))
        if not new.server or new.server.poll() is not None:
            new.boot()
        return new

    def contents(self, machine):
        return {tenant: content(machine, tenant) for tenant in {client.tenant for client in self.clients}}

    def check_prefixes(self, new):
        found, lost, kept = self.contents(new), {}, {}
        for client in self.clients:
            part, tenant = client.part_of(found[client.tenant]), client.tenant
            steps = [step for step, state in enumerate(client.states) if state == part]
            self.assertTrue(steps, f"no prefix of {client}: {part}")
            if self.copied or client.machine is new:
                self.assertGreaterEqual(steps[-1], client.acknowledged, f"a write is lost: {client}")
            if client.machine is not new:
                lost.setdefault(tenant, [math.inf]).extend(write.acknowledged for write in client.writes[steps[-1] :])
                kept.setdefault(tenant, [0]).extend(write.sent for write in client.writes[: steps[0]])
        for tenant in lost:
            self.assertLess(max(kept[tenant]), min(lost[tenant]), f"{tenant} has a write, but not an earlier one")

    def check_retries(self, new, clients):
        """Each client repeats its unanswered write on the new host, and the last answered ones of main."""
        for client in clients:
            if client.states[-1] is None:
                continue
            answered = [
                step for step in range(client.acknowledged) if client.writes[step].query.get("branch") == "main"
            ]
            for step in (*answered[-2:], *range(client.acknowledged, len(client.writes))):
                reply = client.send(new, step)
                self.assertLess(reply.status, 300, (client, step, reply.body))
            self.assertEqual(client.part_of(content(new, client.tenant)), client.states[-1], client)

    def verify(self, machine, contents):
        for tenant in filter(contents.get, contents):
            self.assertEqual(machine.ok("GET", "verify", graph=tenant, token=tenant).document["problems"], [])

    def check_backup(self, old, new):
        expected = self.contents(new)
        self.verify(new, expected)
        new.end()
        new.run_host("verify")
        old.leave_nobody()
        old.boot("--standby")
        old.run_host("promote")
        for client in self.clients:  # a takeover revives no token, even if its revocation was never copied
            revoked = client.machine is old and any(write.route.endswith("token_revoke") for write in client.writes)
            if revoked and expected[client.tenant]:
                old.operator.update(client.tenant, **settings_of(client.tenant))
        self.assertEqual(self.contents(old), expected)
        self.verify(old, expected)
        old.end()

    def drill(self, seed):
        loss, promotion = LOSSES[seed % 3], PROMOTIONS[seed % 7]
        self.seed, self.random, self.copied = seed, random.Random(seed), seed % 4 != 3
        self.machines, self.clients, self.fault_rate = [], [], 0
        self.backup = {
            "keep_seconds": self.random.choice((0, 1, 3600)),
            "keep_removed": self.random.choice(("0s", "1d")),
        }
        if self.random.random() < 0.4:  # these backups collect garbage in the copies
            self.backup["every_seconds"] = 1
        if seed % 4 < 2:
            self.backup = {}
        if not self.copied:
            self.backup["acknowledge"] = "local"
        print(f"old host {loss}, promotion {promotion}, copied {self.copied}, {self.backup}", flush=True)
        old, new = self.faulty_machine(), self.faulty_machine()
        old.boot()
        for tenant in SHARED:
            old.operator.create(tenant, SCHEMA, **settings_of(tenant))
        old.until("both are copied", lambda: old.status()["lag_seconds"] == 0)
        self.fault_rate = self.random.choice((0, 0.03, 0.08))
        if promotion != "restore" and "image" not in promotion:
            new.boot("--standby")

        before = self.start_clients(old, "s0", *SHARED, None)
        self.await_writes(before, self.random.randrange(3, 12))
        before += self.start_clients(old, None)
        if loss != "alive":
            freeze_or_kill = (lambda: self.kill(old)) if loss == "killed" else old.freeze
            self.during_requests(old, self.random.randrange(1, 25), freeze_or_kill)
        if "image" in promotion:
            old.image_to(new)
            if loss == "alive":
                old.wake()
        new = self.promote(new, promotion)
        promoted = time.monotonic()
        after = self.start_clients(new, *SHARED, None)
        self.await_writes(after, self.random.randrange(3))
        for machine in self.machines:
            machine.proxy.deliver_late()
        if loss == "frozen":
            old.wake()
        if loss != "killed":
            before += self.start_clients(old, None, *SHARED)  # the earlier clients may all have been refused by now
        self.await_writes(after, 4)
        for client in after:
            client.stopping.set()

        for client in self.clients:
            client.join(TIMEOUT)
            self.assertFalse(client.is_alive(), f"the old host is not fenced, or a write hangs: {client}")
            expected = "abandoned" if client in after else "disconnected" if loss == "killed" else "FENCED"
            if client.refusal:
                self.assertIn(client.refusal["code"], (expected, "abandoned"), client)
        self.fault_rate = 0
        self.check_prefixes(new)
        if self.copied:
            for client in before:
                late = [write for write in client.writes[: client.acknowledged] if write.sent > promoted]
                self.assertEqual([write for write in late if write.route not in ("gc", "optimize")], [], client)
            self.check_retries(new, before)
        self.check_backup(old, new)

    def drill_with_logs(self, seed):
        try:
            self.drill(seed)
        except Exception:
            print_warnings(self.machines)
            raise


class Unattended(UnattendedDrills):
    """Each test is a series of drills."""


def seeds(count, half):
    """The first half of the shards shares the unattended drills, and the second half the others."""
    if chosen := os.environ.get("SLUICE_DRILLS"):
        return map(int, chosen.split())
    shard, shards = map(int, os.environ.get("SLUICE_SHARD", "1/1").split("/"))
    chosen = seeds_of("serve.test_failover_drills", count)
    if shards == 1:
        return chosen
    assert shards % 2 == 0, "tests/long.txt must name an even number of shards"
    own_half, place = divmod(shard - 1, shards // 2)
    return chosen[place :: shards // 2] if own_half == half else []


if __name__ == "__main__":
    for each in seeds(100 if LONG else 2, half=1):
        setattr(Drills, f"test_seed_{each}", lambda self, seed=each: self.drill_with_logs(seed))
    for each in seeds(10 if LONG else 1, half=0):
        setattr(Unattended, f"test_seed_{each}", lambda self, seed=each: self.run_series(seed))
    main()
