"""A server that has nothing but its volume, as a container platform hands it over."""

import json
import os
import subprocess
import sys
import urllib.error
import urllib.request
from typing import Any

import neo4j
from support.program import SANITIZED, TIMEOUT, ProgramTest, Result, main
from support.remount import remount, writable_by_group
from support.s3 import shared_server, without_aws

READ_ONLY_ROOT = "mount -t tmpfs -o ro none /var/tmp"
LIMIT = 512 << 20
MEMORY_LIMIT = (f"mount -t tmpfs none /sys/fs/cgroup && mkdir /sys/fs/cgroup/memory && echo {LIMIT} | "
                "tee /sys/fs/cgroup/memory.max >/sys/fs/cgroup/memory/memory.limit_in_bytes")
JOBS_REMEMBERED = 256
LARGE = "WITH [i IN range(1, $count) | toString(i)] AS list RETURN size(list)"
PROGRAM = """
import support.package, pyarrow, sluice
with sluice.Graph.create("data/graph", {"open": True}) as graph:
    graph.load({"A": pyarrow.table({"v": [1]})})
    graph.load({"A": [{"v": 2}]})
    print(graph.count("A"), sluice._command.scratch_directory())
"""


class Contained(ProgramTest):
    leaks = False

    def setUp(self) -> None:
        super().setUp()
        os.mkdir(self.path("data"))
        self.environment.pop("TMPDIR", None)
        self.environment["SLUICE_TOKEN"] = "secret"

    def mount(self, commands: str) -> None:
        """From here on, the program runs in a mount namespace of its own, which these commands prepare."""
        if subprocess.run(["unshare", "--mount", "true"], capture_output=True, check=False).returncode != 0:
            self.skipTest("needs root and mounts")
        script = f"#!/bin/sh\nexec unshare --mount sh -c '{commands} && exec \"$0\" \"$@\"' {self.program} \"$@\"\n"
        self.program = self.path(self.write("contained", script))
        os.chmod(self.program, 0o755)

    def serve(self, *words: str, graph: str = "data/graph") -> None:
        self.server = self.start("serve", graph, "--port", "0", "--http-port", "0", "--json", *words)
        self.addCleanup(self.kill, self.server)
        self.served: dict[str, Any] = json.loads(self.server.stdout.readline())

    def kill(self, server: subprocess.Popen[bytes]) -> None:
        if server.returncode is None:
            server.kill()
            server.communicate(timeout=TIMEOUT)

    def beside(self, *words: str) -> Result:
        return self.finish(self.start(*words))

    def query(self, text: str, **parameters: Any) -> list[Any]:
        auth = ("neo4j", "secret")
        with neo4j.GraphDatabase.driver(self.served["url"], auth=auth, telemetry_disabled=True) as driver:
            with driver.session() as session:
                return [record[0] for record in session.run(text, parameters)]

    def get(self, path: str, **headers: str) -> tuple[int, str]:
        request = urllib.request.Request(self.served["http_url"].replace("/v1/graphs/graph", path), headers=headers)
        try:
            response = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=TIMEOUT)
        except urllib.error.HTTPError as error:
            response = error
        with response:
            return response.status, response.read().decode()

    def list_jobs(self) -> list[str]:
        text = self.get("/v1/graphs/graph/jobs", Authorization="Bearer secret")[1]
        return [job["job"] for job in json.loads(text)["jobs"]]

    def test_it_serves_a_volume_that_is_mounted_again_also_while_it_runs(self) -> None:
        del self.environment["SLUICE_TOKEN"]
        self.write("data/password", "secret\n")
        for count in 1, 2:
            remount(self.path("data"))
            self.serve("--token-file", "data/password")
            self.assertEqual(writable_by_group(self.path("data")), [self.path("data")])
            remount(self.path("data/graph"))
            self.query("CREATE (:A)")
            self.assertEqual(self.query("MATCH (a:A) RETURN count(*)"), [count])
            self.assertEqual(writable_by_group(self.path("data/graph")), [])
            self.kill(self.server)

    def test_a_read_only_root_fails_nothing_large(self) -> None:
        self.mount(READ_ONLY_ROOT)
        self.serve()
        self.assertEqual(len(self.query("UNWIND range(1, 30000) AS i CREATE (n:C {x: i}) RETURN n.x")), 30000)
        self.assertEqual(self.query("RETURN size($value)", value="x" * 500000), [500000])
        loaded = self.beside("load", self.served["http_url"], "C=" + self.write("c.csv", "x\n0\n"))
        self.assertEqual(loaded.code, 0, loaded.err)
        for graph in "data/graph", self.served["http_url"]:
            archive = self.beside("backup", graph, "-")
            self.assertEqual((archive.code, archive.err, archive.out[:5]), (0, "", "graph"))
        self.kill(self.server)
        self.assertEqual(os.listdir(self.path("data")), ["graph"])

    def test_a_read_only_root_serves_a_graph_on_an_object_store(self) -> None:
        self.mount(READ_ONLY_ROOT)
        store = shared_server()
        self.addCleanup(store.close)
        self.environment = {**without_aws(self.environment), **store.environment, "HOME": "/var/tmp"}
        for name in "SLUICE_CACHE_DIR", "XDG_CACHE_HOME":
            self.environment.pop(name, None)
        graph = f"s3://{store.make_bucket()}/G"
        self.done("init", graph, "--open")
        self.done("shell", graph, "--restore", self.write("dump", ":begin\nCREATE ();\n:commit\n"))
        explorer = self.start("ui", graph, "--json")
        self.addCleanup(self.kill, explorer)
        self.assertIn(b"http://", explorer.stdout.readline())
        self.serve(graph=graph)
        self.assertEqual(len(self.query("UNWIND range(1, 30000) AS i CREATE (n:C {x: i}) RETURN n.x")), 30000)
        self.assertEqual(self.get("/healthz"), (200, "ok\n"))

    def test_a_read_only_root_fails_no_program_that_uses_the_library(self) -> None:
        self.program = sys.executable
        self.mount(READ_ONLY_ROOT)
        self.write("program.py", PROGRAM)
        result = self.run_program("program.py", env={**os.environ, "TMPDIR": ""})
        self.assertEqual((result.code, result.err), (0, ""))
        self.assertEqual(result.out.split(), ["2", self.path("data") + "/"])
        self.assertEqual(os.listdir(self.path("data")), ["graph"])

    def test_it_does_not_start_without_temporary_files(self) -> None:
        self.assertIn("TMPDIR", self.run_program("serve", "data/graph", "--port", "0", env={"TMPDIR": "missing"}).err)

    def test_the_probe_fails_when_statements_would(self) -> None:
        os.mkdir(self.path("tmp"))
        self.environment["TMPDIR"] = self.path("tmp")
        self.serve()
        self.assertEqual(self.get("/healthz"), (200, "ok\n"))
        os.rmdir(self.path("tmp"))
        self.assertEqual(self.get("/healthz")[0], 503)
        os.mkdir(self.path("tmp"))
        os.chmod(self.path("data/graph/graph.json"), 0o606)
        status, text = self.get("/healthz")
        self.assertEqual((status, json.loads(text)["error"]["message"]), (503, "statements would fail: PERMISSION"))
        os.chmod(self.path("data/graph/graph.json"), 0o600)
        self.assertEqual(self.get("/healthz"), (200, "ok\n"))
        os.rename(self.path("data/graph"), self.path("data/moved"))
        self.assertEqual(self.get("/healthz")[0], 503)

    def test_probes_do_not_displace_the_jobs_that_the_server_remembers(self) -> None:
        self.serve()
        self.query("CREATE (:A)")
        jobs = self.list_jobs()
        self.assertTrue(jobs)
        for _ in range(JOBS_REMEMBERED + 1):
            self.assertEqual(self.get("/healthz")[0], 200)
        self.assertEqual(self.list_jobs(), jobs)

    def test_metrics_need_the_password(self) -> None:
        self.serve()
        self.assertEqual(self.get("/metrics")[0], 401)
        self.assertEqual(self.get("/metrics", Authorization="Bearer wrong")[0], 401)
        status, text = self.get("/metrics", Authorization="Bearer secret")
        self.assertEqual(status, 200)
        self.assertIn("\nsluice_start_time_seconds ", text)

    def test_a_statement_gets_half_of_the_memory_or_what_the_flag_gives(self) -> None:
        self.mount(MEMORY_LIMIT)
        self.assertIn("at most 384M", self.refused(2, "serve", "data/graph", "--memory", "400M").err)
        if SANITIZED:  # whose own memory counts
            return
        self.serve()
        self.assertEqual(self.query(LARGE, count=2000000), [2000000])
        with self.assertRaisesRegex(neo4j.exceptions.Neo4jError, "at most 256 MiB.*--memory"):
            self.query(LARGE, count=20000000)
        self.kill(self.server)
        self.serve("--memory", "64M")
        with self.assertRaisesRegex(neo4j.exceptions.Neo4jError, "at most 64 MiB"):
            self.query(LARGE, count=2000000)


if __name__ == "__main__":
    main()
