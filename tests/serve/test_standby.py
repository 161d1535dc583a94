#!/usr/bin/env python3
"""The continuous copy of a host, its standby, and the steps of a promotion."""

import glob
import json
import os
import shutil
import threading
import time

import support.package  # noqa: F401
import sluice
from machines import MachinesTest
from serving import SCHEMA, insert
from support.program import TIMEOUT, main
from support.seeds import noise_text

FIXTURE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "fixtures", "owned")


def state(machine, name="tenants/term.json"):
    return json.loads(machine.read(name))


def rows(machine, name, token):
    reply = machine.ask("GET", "scan", graph=name, token=token, type="P")
    return sorted(row["id"] for row in reply.lines) if reply.status == 200 else None


def write(machine, name, token, number):
    return machine.ask("POST", "mutate", insert(number), graph=name, token=token)


def on_put(part, faults):
    return lambda request: next(faults, None) if request.method == "PUT" and part in request.key else None


class Standby(MachinesTest):
    real_time = True  # the copy is tidied and checked meanwhile

    def pair(self, **backup):
        return [self.machine(lag_seconds=0.1, **{"acknowledge": "local", **backup}) for _ in range(2)]

    def follows(self, machine, name, token, expected):
        machine.until("the standby's rows", lambda: rows(machine, name, token) == expected)

    def there_and_back(self, a, b):
        a.boot()
        token, idle = a.tenant("t", 1), a.tenant("idle", 7)
        b.boot("--standby")
        self.follows(b, "t", token, [1])
        write(a, "t", token, 2)
        self.follows(b, "t", token, [1, 2])
        self.assertIn(b"FENCED", write(b, "t", token, 9).body)

        reader = a.operator.grant("t", "reader")["token"]
        self.follows(b, "t", reader, [1, 2])
        a.operator.revoke("t", "reader")
        self.follows(b, "t", reader, None)
        first = a.tenant("again", 1)
        self.follows(b, "again", first, [1])
        a.operator.remove("again")
        self.follows(b, "again", a.tenant("again", 2), [2])
        self.assertEqual(a.run_host("backup").document["graphs"], 3)
        self.assertEqual(b.run_host("backup", code=5).error["code"], "FENCED")

        report = b.run_host("promote").document
        self.assertEqual((report["term"], report["graphs"], report["copied"]["files"]), (2, 3, 0))
        self.assertEqual(write(b, "t", token, 3).status, 200)
        with sluice.Graph.open(a.path("tenants/" + a.operator.show("t")["entry"])) as direct:
            direct.query("CREATE (:P {id: 4})")
        a.until("the report", lambda: "commits=1" in a.read("log"))
        self.assertIn(b"FENCED", write(a, "idle", idle, 9).body)
        self.assertEqual(a.run_host("promote", code=5).error["code"], "FENCED")
        a.end()
        a.boot("--standby")
        self.follows(a, "t", token, [1, 2, 3])
        (kept,) = glob.glob(a.path("tenants/.*.uncopied-*"))
        self.assertEqual(a.command("query", kept, "MATCH (n {id: 4}) RETURN n.id AS id", "--json").document, {"id": 4})

        b.end()
        b.boot()
        self.assertEqual(write(b, "idle", idle, 8).status, 200)
        b.end()
        a.end()
        self.assertEqual(a.run_host("promote").document["term"], 4)
        a.boot()
        self.assertEqual(rows(a, "idle", idle), [7, 8])
        b.boot()
        self.assertIn(b"FENCED", write(b, "idle", idle, 9).body)

    def test_there_and_back_through_s3(self):
        self.there_and_back(*self.pair())

    def test_there_and_back_through_a_directory(self):
        self.there_and_back(*self.pair(destination=self.path("backup"), keep_removed="0s"))

    def test_a_killed_promotion_is_repeated(self):
        a, b = self.pair()
        a.boot()
        token = a.tenant("t", 1)
        a.end()  # copies the rest
        self.assertEqual(b.run_host("promote", code=2).error["code"], "USAGE")
        for point, code in (
            ("host_term.before_swap", -9),
            ("host_term.after_swap", -9),
            ("host_promote.after_raise", 1),
            ("host_standby.after_copy", 1),
            ("host_promote.before_admit", -9),
        ):
            b.run_host("restore", "--take-over", env={"SLUICE_FAILPOINT": point + "=kill"}, code=code)
            self.assertEqual(state(b)["role"], "standby", point)
        b.boot()
        self.assertIn(b"FENCED", write(b, "t", token, 9).body)
        for _ in range(2):
            self.assertEqual(b.run_host("promote").document["term"], 6)
        self.assertEqual(write(b, "t", token, 2).status, 200)
        b.end()

        (entry,) = glob.glob(a.path("tenants/*-*.json"))
        a.command("query", entry.removesuffix(".json"), "CREATE (:P {id: 4})")
        a.run_host("restore", "--take-over", env={"SLUICE_FAILPOINT": "host_standby.after_set_aside=kill"}, code=1)
        self.assertEqual(a.run_host("promote").document["term"], 8)
        a.boot()
        self.assertEqual((rows(a, "t", token), len(glob.glob(a.path("tenants/.*.uncopied-*")))), ([1, 2], 1))

    def test_simultaneous_promotions_have_one_winner_despite_lost_replies(self):
        self.machine().run_host("backup")
        rivals, both = self.pair(), threading.Barrier(2)

        def at_once():
            both.wait(TIMEOUT)
            yield "drop-reply"

        for rival in rivals:
            rival.proxy.rule = on_put("/host.json", at_once())
        running = [(rival, rival.start("host", "restore", "--take-over", "--config", "c.json")) for rival in rivals]
        outcomes = sorted((rival.say(process).code, state(rival)["role"]) for rival, process in running)
        self.assertEqual(outcomes, [(0, "primary"), (5, "standby")])

    def test_a_tenant_that_is_created_during_a_takeover_is_fenced(self):
        a, b = self.pair(acknowledge="copied")
        a.boot()
        done = threading.Event()

        def take_over():
            b.run_host("restore", "--take-over")
            done.set()
            yield "drop-reply"

        a.proxy.rule = on_put("/records/", take_over())
        a.fails("FENCED", a.operator.create, "late", SCHEMA)
        done.wait(TIMEOUT)  # host.json may have fenced it earlier
        self.assertEqual((state(b)["role"], b.run_host("list").document["copies"]), ("primary", []))

    def test_a_takeover_fences_a_host_with_plain_backups(self):
        a, b = (self.machine(destination=self.path("backup")) for _ in range(2))
        a.boot()
        token = a.tenant("t", 1)
        a.run_host("backup")
        members = ["format", "directory", "time", "configuration", "release", "checksum"]
        self.assertEqual(list(state(self, "backup/host.json")), members)
        b.run_host("restore")
        self.assertEqual(b.run_host("restore", "--take-over").document["term"], 1)
        self.assertEqual(a.run_host("backup", code=5).error["code"], "FENCED")
        self.assertIn(b"FENCED", write(a, "t", token, 9).body)
        self.assertEqual(b.run_host("backup").document["graphs"], 1)

    def test_idle_tenants_cost_nothing_and_a_stuck_one_delays_no_other(self):
        a, b = self.pair()
        a.boot()
        tokens = {name: a.tenant(name, 1) for name in ("idle", "stuck", "busy")}
        idle, stuck = (a.operator.show(name)["entry"] for name in ("idle", "stuck"))
        b.boot("--standby")
        for name, token in tokens.items():
            self.follows(b, name, token, [1])
        seen, released = [], threading.Event()
        self.addCleanup(released.set)

        def record(request):
            seen.append(request.key)
            if request.method == "PUT" and stuck in request.key:
                released.wait(TIMEOUT)

        def is_quiet():
            seen.clear()
            time.sleep(0.4)
            return not seen

        a.proxy.rule = record
        b.proxy.rule = lambda request: None if request.key.endswith("host.json") else record(request)
        a.until("no request", is_quiet)
        for name in ("stuck", "busy"):
            write(a, name, tokens[name], 2)
        self.follows(b, "busy", tokens["busy"], [1, 2])
        self.assertEqual(rows(b, "stuck", tokens["stuck"]), [1])
        self.assertEqual([key for key in seen if idle in key], [])

    def test_a_listed_graph_gets_its_index_files(self):
        listed = {"graphs": [{"path": "G", "quota": "1G"}]}
        backup = {"destination": self.path("backup"), "lag_seconds": 0.1, "acknowledge": "local"}
        a, b, c = (self.machine(listed, **backup) for _ in range(3))
        a.init(SCHEMA)
        a.command("query", "G", "CREATE INDEX FOR (p:P) ON (p.v)")
        a.write("p.csv", "id,v\n" + "".join(f"{key},{noise_text(600)}\n" for key in range(9000)))
        a.command("load", "G", "P=p.csv")

        def index_files(machine):
            return sorted(name for _, _, names in os.walk(machine.path("G/derived")) for name in names)

        self.assertTrue(index_files(a))
        b.boot("--standby")  # before there is a backup
        a.boot()
        b.until("index files", lambda: index_files(b) == index_files(a))
        b.until("it is served", lambda: "graph-hosted" in b.read("log"))
        self.assertEqual(b.run_host("restore", code=5).error["code"], "FENCED")
        self.assertIn("another host owns", c.run_host("restore").err)
        self.assertEqual(index_files(c), index_files(a))
        full = self.machine({"graphs": [{"path": "G", "quota": "8M"}]}, destination=self.path("backup"))
        self.assertIn("index files are missing", full.run_host("restore").err)
        self.assertEqual(index_files(full), [])
        same_path = self.machine({"graphs": [{"path": a.path("G")}]}, destination=self.path("backup"))
        refusal = same_path.say(same_path.start("host", "restore", "--take-over", "-c", "c.json"))
        self.assertIn("another supervisor", refusal.err)

    def test_a_lost_backup_is_written_again(self):
        a, b = self.pair(destination=self.path("backup"))
        a.boot()
        token, idle = a.tenant("t", 1), a.tenant("idle", 7)
        b.boot("--standby")
        self.follows(b, "idle", idle, [7])
        a.freeze()
        shutil.rmtree(self.path("backup"))
        a.wake()
        a.run_host("backup")
        write(a, "t", token, 2)
        self.follows(b, "t", token, [1, 2])
        self.follows(b, "idle", idle, [7])
        a.end()
        self.assertEqual(a.run_host("verify").document["graphs"], 2)
        self.assertNotIn("graph-leaves", b.read("log"))

    def test_the_stored_formats(self):
        a = self.machine(destination=self.path("backup"))
        for name, target in (("backup", self.path("backup")), ("tenants", a.path("tenants"))):
            for source in glob.glob("**/*.json", root_dir=os.path.join(FIXTURE, name), recursive=True):
                os.makedirs(os.path.dirname(os.path.join(target, source)), 0o700, exist_ok=True)
                os.chmod(shutil.copyfile(os.path.join(FIXTURE, name, source), os.path.join(target, source)), 0o600)
        before = state(self, "backup/host.json")
        a.run_host("backup")
        varying = {"time": None, "configuration": None, "release": None, "checksum": None}
        self.assertEqual(state(self, "backup/host.json") | varying, before | varying)
        a.write("tenants/term.json", "{")
        self.assertIn("term.json", a.command("serve", "--config", "c.json", code=6).err)


if __name__ == "__main__":
    main()
