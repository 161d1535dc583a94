#!/usr/bin/env python3
"""The continuous copy of a host, its standby, and the steps of a promotion."""

import glob
import json
import os
import shutil
import time

import support.package  # noqa: F401
import sluice
from machines import MachinesTest
from serving import insert
from support.program import main


def state(machine, name="tenants/term.json"):
    return json.loads(machine.read(name))


def rows(machine, name, token):
    reply = machine.ask("GET", "log", graph=name, token=token)
    return machine.ids(name, token) if reply.status == 200 else None


def write(machine, name, token, number):
    return machine.ask("POST", "mutate", insert(number), graph=name, token=token)


class Standby(MachinesTest):
    def pair(self, **backup):
        return [self.machine(lag_seconds=0.1, **backup) for _ in range(2)]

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
        with sluice.open(a.path("tenants/" + a.operator.show("t")["entry"])) as direct:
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
        b.boot("--standby")  # as its service would
        self.assertEqual(write(b, "idle", idle, 8).status, 200)
        b.end()
        a.end()
        self.assertEqual(a.run_host("promote").document["term"], 3)
        a.boot()
        self.assertEqual(rows(a, "idle", idle), [7, 8])
        b.boot()
        self.assertIn(b"FENCED", write(b, "idle", idle, 9).body)

    def test_there_and_back_through_s3(self):
        self.there_and_back(*self.pair())

    def test_there_and_back_through_a_directory(self):
        self.there_and_back(*self.pair(destination=self.path("backup")))


if __name__ == "__main__":
    main()
