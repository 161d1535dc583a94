"""`sluice ui` as a server: its ticket, its rights, other writers of its graph, and its end."""

import os
import pathlib
import signal
import socket

from exploring import ExplorerTest
from support.program import end_of_orphans, main
from support.s3 import shared_server, without_aws

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64"}}}}


class Ui(ExplorerTest):
    def trade(self, link, **options):
        return self.ask("POST", "/v1/ui/session", token=link.partition("#ticket=")[2], **options)

    def enter(self, *words, **options):
        process, link = self.ui(*words, **options)
        self.token = self.trade(link).document["token"]
        return process

    def query(self, text, **options):
        return self.ask("POST", "query", text, token=self.token, graph="graph", **options)

    def ids(self):
        return [row["id"] for row in self.query("MATCH (p:P) RETURN p.id AS id ORDER BY id").lines]

    def test_the_ticket_works_once_and_only_for_this_site(self):
        self.init(SCHEMA)
        process, link = self.ui("G", env={"SLUICE_LOG": "debug"})
        ticket = link.partition("#ticket=")[2]
        self.assertRegex(link, r"^http://127\.0\.0\.1:\d+/v1/ui/#ticket=\w{64,}$")
        self.assertEqual(self.ask("GET", "count", token=ticket, graph="graph").status, 401)
        for wrong in (ticket[:-1], None):
            self.assertEqual(self.ask("POST", "/v1/ui/session", token=wrong).status, 403)
        foreign = [
            {"Host": "site.example"},
            {"Host": "127.0.0.1.site.example"},
            {"Origin": "http://site.example"},
            {"Origin": "http://127.0.0.1:1"},
            {"Origin": "null"},
        ]
        for headers in foreign:
            self.assertEqual(self.trade(link, headers=headers).status, 403, headers)
        session = self.trade(link).document
        self.assertEqual(self.trade(link).status, 410)
        self.token = session.pop("token")
        self.assertEqual(session, {"graph": "graph", "writes": False, "title": "G"})
        for headers in foreign:
            self.assertEqual(self.query("RETURN 1", headers=headers).status, 403, headers)
            self.assertEqual(self.ask("GET", "/v1/ui/", headers=headers).status, 403, headers)
        self.assertEqual(
            self.query("RETURN 1", headers={"Host": "localhost:9", "Origin": "http://localhost:9"}).status, 200
        )

        self.assertEqual(self.query("CREATE (:P {id: 1})").outcome, (403, "PERMISSION"))
        for route in ("mutate", "branch_create", "gc"):
            self.assertEqual(self.ask("POST", route, token=self.token, graph="graph").outcome, (403, "PERMISSION"))
        self.assertEqual(self.ids(), [])

        page = self.ok("GET", "/v1/ui/", token=None)
        self.assertIn("default-src 'none'", page.headers["Content-Security-Policy"])
        self.assertNotIn("unsafe", page.headers["Content-Security-Policy"])
        for library in ("cytoscape.min.js", "codemirror.js"):
            self.assertIn(b"Permission is hereby granted", self.ok("GET", "/v1/ui/" + library, token=None).body)
        self.assertEqual(self.ask("GET", "/v1/ui").headers["Location"], "ui/")
        self.assertEqual([self.ask(verb, "/v1/ui/../http.c").status for verb in ("GET", "PUT")], [404, 405])
        process.terminate()
        log = self.finish(process).err
        self.assertIn("event=refused", log)
        self.assertFalse(ticket in log or self.token in log)

    def test_it_runs_beside_a_host_and_other_writers(self):
        self.init(SCHEMA)
        first = self.enter("G", "--write")
        port, self.port = self.port, 0
        self.configure("G")
        self.serve()  # which the explorer does not keep from its graph
        self.port = port
        self.command("query", "G", "CREATE (:P {id: 1})")
        self.assertEqual(self.query("CREATE (:P {id: 2})").status, 200)
        self.assertEqual(self.ask("POST", "gc", token=self.token, graph="graph").outcome, (403, "PERMISSION"))
        self.stop(first)
        second = self.enter(self.path("G") + "/.")
        self.assertEqual(self.ids(), [1, 2])
        self.command("query", "G", "CREATE (:P {id: 3})")
        self.assertEqual(self.ids(), [1, 2, 3])
        self.assertEqual((len(self.jobs()), self.read("G/cache/host")), (2, self.socket_path))
        self.assertEqual(self.command("log", "G")[1]["actor"], "explorer")
        self.stop(second)
        self.end()

    def test_no_signal_leaves_anything_behind(self):
        self.init(SCHEMA)
        os.mkdir(self.path("tmp"))
        self.done("count", "G")
        before = sorted(pathlib.Path(self.folder).rglob("*"))
        for number in (signal.SIGINT, signal.SIGHUP, signal.SIGKILL):
            process = self.enter("G", env={"TMPDIR": self.path("tmp"), "HOME": self.path("tmp")})
            self.assertEqual(self.ids(), [])
            process.send_signal(number)
            self.assertEqual(self.finish(process).code, -number if number == signal.SIGKILL else 0)
            self.assertEqual((end_of_orphans(), sorted(pathlib.Path(self.folder).rglob("*"))), ([], before))

    def test_a_graph_on_an_object_store(self):
        store = shared_server()
        address = f"s3://{store.make_bucket()}/G"
        self.environment = {
            **without_aws(self.environment),
            **store.environment,
            "SLUICE_CACHE_DIR": self.path("cache"),
        }
        self.command("init", address, "--schema", self.write("schema.json", SCHEMA))
        process = self.enter(address, "--write")
        self.assertEqual(self.query("CREATE (:P {id: 1})").status, 200)
        self.command("query", address, "CREATE (:P {id: 2})")
        self.assertEqual(self.ids(), [1, 2])
        self.stop(process)
        store.close()

    def test_mistakes_are_reported_before_a_link(self):
        self.init(SCHEMA)
        self.assertEqual(self.refused(8, "ui", "missing").out, "")
        self.assertIn("/v1/ui/", self.refused(2, "ui", self.url()).err)
        self.assertIn("65535", self.refused(2, "ui", "G", "--port", "65536").err)
        with socket.create_server(("127.0.0.1", 0)) as taken:
            result = self.run_program("ui", "G", "--port", str(taken.getsockname()[1]))
        self.assertEqual((result.code != 0, result.out, "--port" in result.err), (True, "", True))


if __name__ == "__main__":
    main()
