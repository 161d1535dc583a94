"""The command with a URL as its graph."""

import json
import os
import re
import resource
import signal
import subprocess
import unittest

from gateway import ApiTest, entry, rows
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

    def test_import_plans_and_output_files_work_as_on_a_directory(self):
        self.host("G", "L")
        os.makedirs(self.path("data/City"))
        for part in (1, 2):
            self.write("data/City/part-%d.csv" % part, "name;size\nc%d;1\nd%d;2\n" % (part, part))
        self.write("data/roads.csv", "from,to,km\nc1,c2,1.5\n")
        self.write("data/README", "no data")
        self.write("bad.csv", "id,v\n1,a\nten,b\n")
        self.write("more.csv", "name;size\ne;3\n")

        def both(line, written=None):
            found = []
            for graph in ("L", self.url()):
                result = self.sluice(*line.replace("@", graph).split())
                said = re.sub(r"commit .*", "", result.out), result.err
                found.append((said, written and self.read(written)))
                if written and graph == "L":
                    os.remove(self.path(written))
            self.assertEqual(found[1], found[0], line)
            return found[1]

        self.assertIn("data/roads.csv", both("import @ data --plan-out -")[0][0])
        self.assertIn("data/roads.csv", both("import @ data --plan-out plan.json", "plan.json")[1])
        self.assertIn('"size"', both("load @ T=more.csv --infer --schema-out s.json", "s.json")[1])
        self.assertIn("City: 4 rows", both("import @ data")[0][0])
        with open(self.path("sjis.csv"), "wb") as file:
            file.write("name,size\n\u6771\u4eac,1\n".encode("shift_jis"))
        both("load @ City=sjis.csv --encoding shift_jis")
        both("load @ City=sjis.csv --mode upsert --encoding ascii --encoding sjis.csv=shift_jis")
        with open(self.path("sjis.csv"), "rb") as file:
            self.sluice("load", self.url(), "City=-", "--mode", "upsert", "--encoding", "-=shift_jis", stdin=file)
        both("get @ City \u6771\u4eac")
        both("load @ --plan plan.json --mode overwrite")
        both("load @ --plan plan.json data/roads.csv")
        skip = "load @ P=bad.csv --on-error skip --rejects out.jsonl --op-id 0190a000-0000-7000-8000-000000000001"
        rejected = both(skip, "out.jsonl")[1]
        self.assertEqual(json.loads(rejected)["record"], "ten,b")
        self.sluice(*skip.replace("@", self.url()).split())
        self.assertEqual(self.read("out.jsonl"), rejected)
        self.assertEqual(both("count @ --json")[0][0], '{"P":1,"City":4,"roads":2}\n')
        onto_input = ("load", self.url(), "P=bad.csv", "--on-error", "skip", "--rejects", "bad.csv")
        self.assertIn("also an input", self.sluice(*onto_input, code=2).err)
        self.assertIn("admin", self.sluice("import", self.url(), "data", code=2, env={"SLUICE_TOKEN": "G-write"}).err)
        self.end()

    def test_an_export_takes_its_schema_to_the_host(self):
        self.init({"nodes": {"Stop": {"key": "pos", "properties": {"id": "int32", "pos": "int32"}}}}, "S")
        self.done("load", "S", "Stop=" + self.write("s.csv", "id,pos\n1,2\n"))
        self.done("export", "S", "out")
        self.host("G")
        self.sluice("import", self.url(), "out")
        self.assertEqual(self.sluice("get", self.url(), "Stop", "2", "--json").document, {"id": 1, "pos": 2})

    def test_an_import_that_adds_types_is_retried_safely(self):
        self.host("G", env={"SLUICE_FAILPOINT": "publish.after_log_record_sync=killpool@2"})
        words = ("import", self.url(), "Town=t.csv", "--json", "--op-id", "0190a000-0000-7000-8000-000000000001")
        self.write("t.csv", "id,size\n1,5\n2,6\n")
        first, second = (self.sluice(*words).document for _ in range(2))
        self.assertGreater(self.jobs()[0]["attempts"], 1)
        self.assertEqual((second["repeated"], second["commit"]), (True, first["commit"]))
        self.write("t.csv", "id,size\n3,5\n4,6\n")
        self.assertEqual(self.finish(self.start(*words)).error["code"], "IDEMPOTENCY_CONFLICT")
        self.assertEqual(self.sluice("count", self.url(), "Town").out, "2\n")
        self.assertNotIn("import-", self.sluice("branch", "list", self.url()).out)
        self.end()

    def test_triples_are_imported(self):
        self.host("G")
        lines = (f'<a:{at}> <a:next> <a:{at + 1}> .\n<a:{at}> <a:name> "{at}" .\n' for at in range(50))
        self.write("t.nt", "".join(lines))
        imported = self.sluice("import", self.url(), "t.nt", "--json").document
        self.assertEqual(imported["rows"], {"Resource": 51, "next": 50})
        self.assertIn("nothing to do", self.sluice("import", self.url(), "t.nt", "--mode", "sync").out)
        node = self.sluice("get", self.url(), "Resource", "a:7", "--json").document
        self.assertEqual(node, {"uri": "a:7", "name": "7"})
        self.end()

    def test_a_quote_in_a_name_arrives(self):
        self.host("G")
        self.sluice("import", self.url(), self.write('a"b.csv', "id\n1\n"))
        self.sluice("load", self.url(), 'a"b=' + self.write("more.csv", "id\n2\n"))
        self.assertEqual(self.sluice("count", self.url(), "--json").document, {"P": 0, 'a"b': 2})
        self.end()

    def test_a_rejects_file_that_cannot_be_stored_does_not_hide_the_commit(self):
        self.host("G")
        self.write("bad.csv", "id,v\n1,a\nten,b\n")
        said = self.finish(self.start("load", self.url(), "P=bad.csv", "--on-error", "skip", "--rejects", "/dev/full"))
        self.assertIn("committed: yes, commit " + self.sluice("log", "G", "--json").lines[0]["commit"], said.err)
        self.assertRegex(said.err, r"(?s)--op-id (\S+) reports the skipped rows again.*operation \1:")
        self.end()

    def test_a_read_reports_that_its_graph_was_removed(self):
        self.configure_api(host={"directory": "graphs"})
        self.serve()
        settings = {"schema": SCHEMA, "tokens": [entry("G-admin", "admin")]}
        self.assertEqual(self.ask("PUT", "/v1/graphs/G", json.dumps(settings), token="operator").status, 201)
        feed = self.start("changes", self.url(), "--follow", "--json")
        self.addCleanup(feed.kill)
        self.until("the feed runs", lambda: any(job["state"] == "running" for job in self.jobs()))
        # The command's first request does not follow. The second row is too late for that request.
        for key in 1, 2:
            self.sluice("load", self.url(), "P=" + self.write("p.csv", f"id,v\n{key},row{key}\n"))
            self.assertTrue(any(b"row%d" % key in line for line in feed.stdout))
        self.assertEqual(self.ask("DELETE", "/v1/graphs/G", token="operator").status, 200)
        said = self.finish(feed).err
        self.assertIn("the graph was removed (CANCELLED)", said)
        self.assertNotRegex(said, "operation|committed|again")
        self.end()

    def test_a_load_takes_more_files_than_a_process_may_open(self):
        self.host("G")
        os.mkdir(self.path("parts"))
        for key in range(300):
            self.write("parts/%d.csv" % key, rows(key, 1))
        with open(self.path("parts/z"), "wb") as file:
            self.sluice("sql", "G", "select 300 as id", "--format", "parquet", stdout=file)
        few = {"preexec_fn": lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (128, 128))}
        for graph in (self.url(), "G"):
            self.sluice("load", graph, "P=parts", "--mode", "overwrite", **few)
            self.assertEqual((self.keys(), self.jobs()[-1]["command"]), (list(range(301)), "load"))
        self.assertEqual(len(self.jobs()), 2)
        self.write("parts/99.csv", "id,v\nbad,x\n")
        self.assertIn("parts/99.csv:2", self.sluice("load", self.url(), "P=parts", "--mode", "upsert", code=4).err)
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
