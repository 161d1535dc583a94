"""The command with a URL as its graph."""

import json
import os
import signal
import subprocess
import unittest

from gateway import ApiTest, rows
from serving import SCHEMA, insert
from support.program import workers


class Command(ApiTest):
    def setUp(self):
        super().setUp()
        self.environment["SLUICE_TOKEN"] = "G-admin"

    def sluice(self, *words, code=0, **options):
        result = self.finish(self.start(*words, **options))
        self.assertEqual(result.code, code, (words, result.err))
        return result

    def test_commands_print_the_same_for_a_url(self):
        self.host("G")
        url = self.url()
        os.mkdir(self.path("parts"))
        self.write("parts/1.csv", rows(0, 20000))
        self.write("parts/2.jsonl", '{"id": -1}\n')
        self.write("bad.csv", "id;v\n-2;a b&c=\u00e9\nten;y\n")
        self.write("new.json", {**SCHEMA, "edges": {"E": {"from": "P", "to": "P"}}})
        self.assertIn("P: 20001 rows", self.sluice("load", url, "P=parts", "-m", "a b&c=\u00e9").out)
        self.assertIn("bad.csv:3", self.sluice("load", url, "P=bad.csv", "--delimiter", ";", "--on-error", "skip").err)
        self.sluice("schema", "apply", url, "new.json")
        self.sluice("branch", "create", url, "b")
        with subprocess.Popen(["printf", r"from,to\n1,2\n2,3\n"], stdout=subprocess.PIPE) as pipe:
            self.sluice("load", url, "E=-", "--branch", "b", stdin=pipe.stdout)
        self.sluice("mutate", url, self.write("m.jsonl", insert(-3)))
        for words in (("merge", url, "b"), ("checkpoint", "create", url, "c"), ("optimize", url), ("gc", url)):
            self.sluice(*words)
        short = "http://127.0.0.1:%d/G/" % self.port
        for line in (
            "count @",
            "scan @ P --format csv",
            "scan @ P --format arrow",
            "scan @ P --limit 3",
            "get @ P 1 -- -9",
            "neighbors @ P 1 --depth 2",
            "path @ P 1 P 3 --json",
            "log @",
            "diff @ 2 3 --keys",
            "changes @ --since 3",
            "branch list @",
            "schema show @",
            "describe @ E",
            "sql @ from(select(1))",
            "load @ Q=parts/1.csv --infer",
        ):
            here, there = (self.sluice(*line.replace("@", graph).split()) for graph in ("G", short))
            self.assertEqual((there.out, there.err), (here.out, here.err), line)
            self.assertTrue(here.out, line)
        self.assertIn("a b&c=\u00e9", self.sluice("log", url).out)
        for words in (("mutate", "m.jsonl"), ("load", "P=bad.csv")):
            here, there = (self.sluice(words[0], graph, words[1], "--json", code=4).error for graph in ("G", url))
            self.assertEqual({**there, "operation_id": None}, {**here, "operation_id": None})
        for graph, name in (("G", "here"), (url, "there")):
            self.sluice("export", graph, name, env={"SLUICE_TOKEN": "G-read"})
        self.assertEqual(self.read("there/P.csv"), self.read("here/P.csv"))
        self.sluice("backup", url, "copy")
        self.sluice("verify", "copy")
        self.assertEqual(
            self.sluice("log", "copy").out, self.sluice("log", url, env={"SLUICE_SOCKET": self.socket_path}).out
        )
        os.makedirs(self.path("lake/v=east"))
        with open(self.path("lake/v=east/0.parquet"), "wb") as file:
            self.sluice("sql", url, "select -7 as id", "--format", "parquet", stdout=file)
        self.sluice("load", url, "P=lake")
        self.assertEqual(self.sluice("get", url, "P", "--json", "--", "-7").document, {"id": -7, "v": "east"})
        job = self.sluice("jobs", url, "--json").lines[0]["job"]
        self.assertIn("done", self.sluice("cancel", url, job).out)
        self.end()

    def test_changes_are_followed(self):
        self.host("G", idle_seconds=1)
        command = self.start("changes", self.url(), "--follow")
        plain = self.send("GET", "changes", follow="true").getresponse()
        for key in (1, 2):
            self.ok("POST", "mutate", insert(key))
            for feed in (command.stdout, plain):
                self.assertEqual([json.loads(feed.readline()).get("key") for _ in range(2)], [key, None])
            if key == 1:  # a quiet feed outlasts the idle limit
                idle = self.http()
                idle.connect()
                self.assertEqual(idle.sock.recv(1), b"")
        command.kill()
        self.finish(command)
        self.until("a feed ends with its client", lambda: sum(job["state"] == "running" for job in self.jobs()) == 1)
        self.end()

    def test_refusals(self):
        self.host("G", max_body="2M")
        self.write("large.csv", rows(0, 200000))
        for code, said, words, token in (
            (2, "SLUICE_TOKEN", ("count", self.url()), ""),
            (2, "one of its tokens: SLUICE_TOKEN", ("count", self.url()), "wrong"),
            (2, "control character", ("count", self.url()), "a\r\nX: y"),
            (2, "role write", ("load", self.url(), "P=large.csv"), "G-read"),
            (10, "at most 2097152 bytes", ("load", self.url(), "P=large.csv"), "G-write"),
            (2, "does not name a graph", ("count", "http://127.0.0.1:%d" % self.port), "G-read"),
            (2, "not a URL", ("salvage", self.url(), "P", "--into", "S"), "G-admin"),
        ):
            self.assertIn(said, self.sluice(*words, code=code, env={"SLUICE_TOKEN": token}).err)
        self.end()
        absent = self.sluice("mutate", self.url(), self.write("m.jsonl", insert(1)), "--json", code=1).error
        self.assertEqual((absent["code"], absent["committed"]), ("IO", False))

    def test_a_lost_outcome_is_unknown_and_a_retry_finds_it(self):
        self.host("G", env={"SLUICE_FAILPOINT": "gates.after=stop@1"})
        words = ("mutate", self.url(), self.write("m.jsonl", insert(1)), "--json")
        client = self.start(*words)
        stopped = self.stopped()
        client.send_signal(signal.SIGINT)
        error = self.finish(client).error
        self.assertEqual((client.returncode, error["committed"]), (130, None))
        os.kill(stopped, signal.SIGCONT)
        self.until("the write finishes", lambda: self.jobs()[0]["state"] == "done")
        self.assertTrue(self.sluice(*words, "--op-id", error["operation_id"]).document["repeated"])
        for victims in (lambda: set(workers(self.server.pid)) - {self.gateway()}, lambda: [self.gateway()]):
            reader = self.start("sql", self.url(), "from range(1000000000000)", "--format", "csv")
            self.assertEqual(reader.stdout.readline(), b"range\n")
            for pid in victims():
                os.kill(pid, signal.SIGKILL)
            self.assertEqual(self.finish(reader).code, 1)
        self.end()

    def test_tls_is_verified(self):
        self.host("G", tls=self.certify())
        url = self.url(scheme="https")
        self.assertIn("certificate", self.sluice("count", url, code=1).err)
        self.assertEqual(self.sluice("count", url, "P", env={"SSL_CERT_FILE": "cert.pem"}).out, "0\n")
        self.end()


if __name__ == "__main__":
    unittest.main()
