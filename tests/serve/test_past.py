#!/usr/bin/env python3
"""The earlier states in the backup of a host, and `host restore --at`."""

import contextlib
import datetime
import json
import os
import pathlib
import random
import signal
import tarfile
import time

from machines import MachinesTest
from serving import SCHEMA, insert
from support.program import main
from support.stored_text import files_holding, may_hold

SECRET = "q7Zx-erase-4Kw"
SEEDS = range(4) if os.environ.get("SLUICE_LONG") else ()


def now():
    return datetime.datetime.now(datetime.UTC).isoformat()


def files(root):
    found = {}
    for folder, _, names in os.walk(root):
        for name in names:
            with contextlib.suppress(FileNotFoundError):  # a host is writing there
                found[os.path.join(folder, name)] = pathlib.Path(folder, name).read_bytes()
    return found


class InDirectory(MachinesTest):
    real_time = True  # the copy is tidied and checked meanwhile

    def destination(self):
        return self.path("backup")

    def stored(self):
        return files(self.destination())

    def begin(self, schema=SCHEMA, **backup):
        self.host = self.machine(destination=self.destination(), **backup)
        self.host.boot()
        self.host.operator.create("t", schema)
        self.token = self.host.operator.grant("t", "app", role="admin")["token"]
        self.graph = self.directory("t")
        self.add(1)

    def directory(self, name):
        return "tenants/" + self.host.operator.show(name)["entry"]

    def act(self, line):
        return self.host.command(*(self.graph if word == "G" else word for word in line.split()))

    def add(self, key, branch="main"):
        self.host.ok("POST", "mutate", insert(key), graph="t", token=self.token, branch=branch)

    def load(self, key, value="x"):
        self.host.write("p.csv", f"id,v\n{key},{value}\n")
        self.act("load G P=p.csv")

    def erase(self, key):
        self.host.ok(
            "POST", "mutate", json.dumps({"op": "delete", "node": "P", "key": key}), graph="t", token=self.token
        )
        self.act("optimize G --purge")
        self.act("gc G --keep 1")

    def state(self, name="t"):
        refs = pathlib.Path(self.host.path(self.directory(name)), "refs").glob("*.json")
        branches = [json.loads(ref.read_text())["name"] for ref in refs]
        return {branch: self.host.ids(name, self.token, branch=branch) for branch in branches}

    def restore(self, moment, *words, **options):
        return self.host.run_host("restore", "--graph", "t", "--at", moment, *words, **options)

    def state_at(self, moment):
        name = f"r{len(self.host.names())}"
        self.restore(moment, "--as", name)
        state = self.state(name)
        self.host.ok("POST", "mutate", insert(-1), graph=name, token=self.token)
        self.act("verify " + self.directory(name))
        return state

    def has_secret(self):
        return may_hold(self.stored(), SECRET)

    def keep(self, seconds):
        config = json.loads(self.host.read("c.json"))
        config["backup"]["keep_seconds"] = seconds
        self.host.write("c.json", json.dumps(config))

    def test_states_outlive_dropped_metadata(self) -> None:
        clock = self.clock
        self.begin(keep_seconds=3600)
        self.erase(1)
        clock.skip(31 * 86400)
        moments = []
        for key in (2, 3):
            self.add(key)
            self.host.run_host("backup")
            moments.append(clock.now())
            self.act("gc G --drop-metadata")
            self.host.run_host("backup")
            moments.append(clock.now())
        self.assertNotIn(" init ", self.act("log G").out)
        self.assertEqual([self.state_at(moment) for moment in moments[:2]], [{"main": [2]}] * 2)

    def test_states_outlive_what_the_graph_destroys_until_they_expire(self):
        self.begin(keep_seconds=3600)
        early = now()
        self.act("branch create G draft")
        self.host.run_host("backup")
        forked = now()
        self.load(2, SECRET)
        self.add(3, "draft")
        between = now()
        self.add(4, "draft")
        self.act("revert G --to 2")
        self.add(5)
        self.host.run_host("backup")
        self.act("branch delete G draft")
        self.erase(1)
        for point in ("past.after_note=kill", "past.after_note=error"):
            failed = self.host.start("host", "backup", "-c", "c.json", env={"SLUICE_FAILPOINT": point})
            self.assertNotEqual(self.host.say(failed).code, 0)
        undone = now()
        self.host.run_host("backup")
        last = now()
        self.assertEqual(self.state_at(forked), {"main": [1], "draft": [1]})
        self.assertEqual(self.state_at(between), {"main": [1, 2], "draft": [1, 3]})
        self.assertEqual(self.state_at(undone), {"main": [1, 5], "draft": [1, 3, 4]})
        since = self.host.run_host("list").document["copies"][0]["kept_since"]
        for moment in (early, "2999-01-01T00:00:00Z"):
            self.assertIn(since, self.restore(moment, "--as", "x", code=8).error["message"])
        for name in set(self.host.names()) - {"t"}:
            self.host.operator.remove(name)

        self.keep(1)
        time.sleep(1)
        self.host.run_host("backup", env={"SLUICE_FAILPOINT": "past.after_expiry=kill"}, code=-9)
        self.assertTrue(self.has_secret())
        self.host.run_host("backup")
        self.assertFalse(self.has_secret())
        self.restore(between, "--as", "x", code=8)
        self.assertEqual(self.state_at(last), {"main": [5]})

    def test_an_idle_tenant_is_erased_from_a_continuous_copy(self):
        self.begin(lag_seconds=0.1, keep_seconds=1, acknowledge="copied")
        self.load(2, SECRET)
        self.add(3)
        self.assertTrue(self.has_secret())
        self.erase(2)
        self.host.until("the state has expired", lambda: time.sleep(0.2) or not self.has_secret())

    def test_random_histories(self):
        if not SEEDS:
            self.skipTest("needs SLUICE_LONG")
        for seed in SEEDS:
            with self.subTest(seed=seed):
                self.destination = lambda seed=seed: type(self).destination(self) + str(seed)
                self.check_history(random.Random(seed))

    def check_history(self, dice):
        self.begin({**SCHEMA, "open": True}, keep_seconds=3600)
        states = []
        for step in range(2, 24):
            self.host.run_host("backup")
            states.append((now(), self.state()))
            branch = dice.choice(sorted(states[-1][1]))
            choices = [
                f"branch create G b{step} --from {branch}",
                "gc G --keep 1",
                "gc G --keep 3",
                "optimize G --purge",
            ]
            choices += [f"optimize G --branch {branch}", f"query G CREATE(:T{step}{{a:1}})"]
            if branch != "main":
                choices += [f"branch delete G {branch}"] * 3 + [f"merge G {branch}"]
            self.load(step)
            self.add(100 + step, branch)
            self.act(dice.choice(choices))
        for moment, state in states:
            self.assertEqual(self.state_at(moment), state)
        self.host.end()


class OnObjectStore(InDirectory):
    def destination(self):
        return self.url("backup")

    def stored(self):
        return {key: self.server.request("GET", f"/{self.bucket}/{key}")[-1] for key in self.server.sizes(self.bucket)}

    def test_an_idle_tenant_is_kept_from_a_reload_on(self):
        self.begin(lag_seconds=0.1, keep_seconds=0, acknowledge="copied")
        self.assertIn("keep_seconds", self.restore(now(), "--as", "x", code=8).err)
        self.keep(3600)
        self.host.server.send_signal(signal.SIGHUP)
        self.host.until("its state is kept", lambda: "kept_since" in self.host.run_host("list").out)

    def test_a_promoted_standby_completes_an_erasure(self):
        self.begin(lag_seconds=0.1, keep_seconds=1, acknowledge="copied")
        self.load(2, SECRET)
        standby = self.machine(lag_seconds=0.1, keep_seconds=1)

        def has_secret():
            time.sleep(0.1)
            return may_hold(files(standby.path("tenants")), SECRET)

        standby.boot("--standby")
        standby.until("the row", has_secret)
        self.erase(2)
        self.add(3)
        self.act("gc G --keep 1")  # a round may have held the first
        self.add(4)
        standby.run_host("promote")
        standby.ok("POST", "mutate", insert(5), graph="t", token=self.token)
        standby.until("the erasure", lambda: not has_secret())

    def test_states_outlive_a_promotion(self):
        self.begin(lag_seconds=0.1, acknowledge="copied")
        self.host.ok("POST", "mutate", insert(9).replace("x", SECRET), graph="t", token=self.token)
        self.act("branch create G draft")
        self.add(2, "draft")
        moment = now()
        self.add(3, "draft")
        self.act("branch delete G draft")
        self.erase(9)
        self.add(4)
        self.host.kill()
        self.host = self.machine(lag_seconds=0.1, acknowledge="copied")
        self.host.run_host("restore", "--take-over")
        self.assertEqual(files_holding(self.host.folder + "/tenants", SECRET), [])
        self.host.boot()
        self.add(5)
        self.host.run_host("backup")
        self.assertEqual(self.state_at(moment), {"main": [1, 9], "draft": [1, 2, 9]})
        self.assertEqual(self.state(), {"main": [1, 4, 5]})

    def test_a_removed_tenant_returns_without_revoked_tokens(self):
        self.begin(keep_seconds=3600)
        revoked = self.host.operator.grant("t", "old")["token"]
        self.host.run_host("backup")
        first = now()
        self.add(2)
        second = now()
        self.add(3)
        self.host.run_host("backup")
        self.host.operator.revoke("t", "old")
        self.assertEqual(self.restore(first, code=8).error["code"], "ALREADY_EXISTS")
        self.restore("yesterday", code=2)
        self.host.operator.remove("t")
        self.assertEqual(self.restore(first).document["revoked_tokens"], 0)  # the backup no longer has the token
        self.assertFalse(self.host.accepts("t", revoked))
        self.add(7)
        self.assertEqual((self.state(), self.host.run_host("backup").document["graphs"]), ({"main": [1, 7]}, 1))
        # Two copies have the name now. What a killed restore leaves never passes for the state of another time.
        self.restore(second, "--as", "x", env={"SLUICE_FAILPOINT": "host_restore.after_copy=kill"}, code=-9)
        self.assertIn("--as", self.restore(first, "--as", "x", code=8).err)
        self.restore(second, "--as", "x")
        self.assertEqual(self.state("x"), {"main": [1, 2]})


class Stored(MachinesTest):
    real_time = True  # the copy is tidied and checked meanwhile

    def test_the_first_format_restores(self):
        """The fixture never changes."""
        host = self.machine(destination="backup")
        with tarfile.open(pathlib.Path(__file__).parent / "../golden/past-1.tar.xz") as archive:
            archive.extractall(host.folder)
        host.run_host("restore", "--graph", "t", "--at", host.read("moment"))
        (graph,) = pathlib.Path(host.folder).glob("tenants/*/FORMAT")
        rows = host.command("scan", str(graph.parent), "P", "--branch", "draft", "--json").out.splitlines()
        self.assertEqual([json.loads(row)["id"] for row in rows], [1, 2])


if __name__ == "__main__":
    main()
