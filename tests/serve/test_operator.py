"""What an operator relies on: an honest health check, a record of who did what, short restarts, and a proxy."""

import contextlib
import gzip
import hashlib
import http.client
import json
import re
import signal
import ssl
import threading

import pyarrow.ipc
import support.package  # noqa: F401
from gateway import ARROW, CSV, ApiTest, free_port, rows
from serving import SCHEMA, insert
from support.program import TIMEOUT, main
from support.s3 import shared_server, without_aws
from support.s3_proxy import FaultProxy

import sluice

EVENTS = {"Accept": "application/vnd.sluice.events"}


def caller(secret):
    return "token:" + hashlib.sha256(secret.encode()).hexdigest()[:12]


class Operated(ApiTest):
    def monitored(self, **api):
        self.graphs("G")
        self.configure_api("G", host={"http": self.http_path}, **api)
        self.serve()

    def metric(self, series):
        return int(re.search(r"^%s (\d+)$" % re.escape(series), self.fetch("/metrics")[1], re.M)[1])

    def events(self, name):
        lines = [dict(re.findall(r"(\w+)=(\S+)", line)) for line in self.read("log").splitlines()]
        return [line for line in lines if line.get("event") == name]

    def run_reload(self):
        return self.say(self.start("reload", "--socket", self.socket_path))


class Health(Operated):
    def test_a_failed_reload_shows_until_one_succeeds(self):
        self.monitored()
        self.write("c.json", self.read("c.json").replace('"workers"', '"wokers"'))
        failed = self.run_reload()
        self.assertEqual((failed.code, "wokers" in failed.err), (4, True), failed.err)
        self.assertEqual(self.fetch("/healthz"),
                         (200, "degraded: the last reload failed, and earlier settings apply\n"))
        self.assertEqual(self.metric('sluice_degraded{reason="reload"}'), 1)
        self.write("key.pem", "no key")
        self.configure_api("G", host={"http": self.http_path}, tls={"certificate": "key.pem", "key": "key.pem"})
        self.assertEqual(self.run_reload().code, 2)
        self.assertIn("reload failed", self.fetch("/healthz")[1])
        self.configure_api("G", host={"http": self.http_path})
        self.assertEqual(self.run_reload().code, 0)
        self.assertEqual(self.fetch("/healthz"), (200, "ok\n"))
        self.assertEqual([line["code"] for line in self.events("admin")], ["INPUT_SYNTAX", "USAGE", "OK"])

    def test_a_store_that_denies_the_host_shows_without_a_request_and_blames_no_tenant(self):
        store = shared_server()
        bucket = store.make_bucket()
        self.environment = without_aws(self.environment)
        self.done("init", f"s3://{bucket}/G", "--schema", self.write("schema.json", SCHEMA),
                  env={**store.environment, "SLUICE_CACHE_DIR": self.path("own-cache")})
        proxy = FaultProxy(store)
        self.addCleanup(proxy.close)
        proxy.rule = lambda request: (403, "AccessDenied")
        self.configure_api("G", host={"http": self.http_path})
        self.write("c.json", self.read("c.json").replace('"path": "G"', f'"path": "s3://{bucket}/G"'))
        self.serve(env={**proxy.environment, "SLUICE_CACHE_DIR": self.path("cache")})
        self.until("the probe fails", lambda: "object store of 1 of 1" in self.fetch("/healthz")[1])
        self.assertEqual((self.metric('sluice_graph_up{graph="1"}'), self.run_reload().code), (0, 1))
        for reply in (self.ask("GET", "count"), self.ask("POST", "mutate", insert(1)),
                      self.ask("POST", "load", rows(1, 1), CSV, type="P")):
            self.assertEqual((reply.outcome, reply.document["error"]["retryable"]), ((503, "WRITER_BUSY"), True))
            self.assertNotRegex(reply.body.decode(), bucket + r"|127\.0\.0\.1")
        self.assertNotIn(bucket, self.read("log"))
        proxy.rule = lambda request: None
        self.until("the probe succeeds", lambda: self.fetch("/healthz")[1] == "ok\n", step=2)
        self.assertEqual(self.count(), 0)

    def test_public_monitoring_has_metrics_and_health_but_no_page(self):
        self.graphs("G")
        port = free_port()
        self.configure("G", http=f"0.0.0.0:{port}")
        self.assertIn("http_public", self.say(self.start("serve", "--config", "c.json", "--check")).err)
        self.configure("G", http=f"127.0.0.2:{port}", http_public=True)
        self.serve()
        for path, status in (("/healthz", 200), ("/metrics", 200), ("/", 403), ("/graph/1", 403)):
            with contextlib.closing(http.client.HTTPConnection("127.0.0.2", port, timeout=TIMEOUT)) as connection:
                connection.request("GET", path, headers={"Host": "monitor.example"})
                self.assertEqual(connection.getresponse().status, status, path)


class Record(Operated):
    def test_refusals_and_administration_are_logged_and_counted(self):
        self.monitored()
        self.assertEqual(self.ask("POST", "gc", token="G-read").status, 403)
        self.assertEqual(self.ask("GET", "count", token="guessed").status, 401)
        self.ok("POST", "gc")
        self.count()
        self.until("all are counted", lambda: self.metric('sluice_http_requests_total{status="200"}') == 2)
        self.until("both are logged", lambda: len(self.events("refused")) == 2)
        refused = {(line["operation"], line["by"], line["graph"], line["status"]) for line in self.events("refused")}
        self.assertEqual(refused, {("gc", caller("G-read"), "1", "403"), ("count", "-", "0", "401")})
        self.assertEqual([(line["operation"], line["by"], line["code"]) for line in self.events("admin")],
                         [("gc", caller("G-admin"), "OK")])
        self.assertEqual(self.metric('sluice_http_requests_total{status="403"}'), 1)
        self.assertEqual(self.events("request"), [])

    def test_the_access_log_holds_no_text_of_a_user(self):
        self.monitored(access_log=True)
        forged = "x%0Atime=1%20level=info%20event=FORGED"
        for route in (f"/v1/graphs/{forged}/count", f"/v1/graphs/G/{forged}", f"/v1/graphs/G/count?type={forged}"):
            self.ask("GET", route, headers={"User-Agent": "FORGED"})
        self.until("all are logged", lambda: len(self.events("request")) == 3)
        self.assertEqual(sorted(line["operation"] for line in self.events("request")), ["-", "count", "count"])
        self.assertNotRegex(self.read("log"), "FORGED|G-admin")

    def test_a_flood_of_refusals_is_counted_whole(self):
        self.monitored()
        for _ in range(200):
            self.ask("GET", "count", token=None)
        self.until("each is logged or counted", lambda: len(self.events("refused")) + sum(
            int(line["count"]) for line in self.events("refusals-omitted")) == 200)
        self.assertEqual(self.metric('sluice_http_requests_total{status="401"}'), 200)


class Restarts(Operated):
    def test_a_reader_that_stalls_does_not_hold_the_host_up(self):
        self.monitored(idle_seconds=3600)
        self.ok("POST", "load", "id,v\n" + "".join(f"{i},{'x' * 4000}\n" for i in range(8000)), CSV, type="P")
        response = self.send("GET", "scan", type="P").getresponse()
        response.read(1000)
        self.server.send_signal(signal.SIGTERM)
        self.assertEqual(self.server.wait(TIMEOUT), 0)
        self.assertRaises((http.client.IncompleteRead, ConnectionResetError), response.read)

    def test_feeds_resume_after_a_restart_and_a_kill(self):
        self.monitored()
        self.ok("POST", "mutate", insert(0))
        command = self.start("changes", self.url(), "--follow", "--since", "head", env={"SLUICE_TOKEN": "G-read"})
        self.addCleanup(lambda: (command.kill(), command.communicate()))
        self.until("it follows", lambda: [job["state"] for job in self.jobs()][1:] == ["done", "running"])
        graph = self.enterContext(sluice.connect(self.url(), token="G-read"))
        feed, seen = graph.changes(since="head"), []

        def follow():
            for change in feed:
                seen.extend(change.name.values() if change.after else ())
                if len(seen) == 2:
                    return

        follower = threading.Thread(target=follow, daemon=True)
        follower.start()
        for key, number in ((1, signal.SIGTERM), (2, signal.SIGKILL)):
            self.server.send_signal(number)
            self.server.wait(TIMEOUT)
            self.assertEqual(self.say(self.mutate(insert(key))).code, 0)
            self.serve()
            lines = [json.loads(command.stdout.readline()) for _ in range(2)]
            self.assertEqual([(line["change"], line.get("key")) for line in lines], [("insert", key), ("commit", None)])
        follower.join(TIMEOUT)
        self.assertEqual(seen, [1, 2])
        self.configure_api("G", roles=("admin",))
        self.reload()
        self.assertNotEqual(command.wait(TIMEOUT), 0)  # a revoked token is not retried

    def test_each_kind_of_feed_has_a_heartbeat_that_its_readers_skip(self):
        self.monitored(idle_seconds=2)
        lines, arrow, events = (self.send("GET", "changes", headers=headers, follow="true", since="head")
                                for headers in ({}, {"Accept": ARROW}, EVENTS))
        lines, batches = lines.getresponse(), pyarrow.ipc.open_stream(arrow.getresponse())
        self.assertEqual((lines.headers["X-Accel-Buffering"], lines.read(1)), ("no", b" "))
        self.assertEqual(batches.read_next_batch().num_rows, 0)
        self.assertEqual(events.getresponse().readline(), b"0\n")
        self.ok("POST", "mutate", insert(7))
        self.assertEqual(json.loads(lines.readline())["key"], 7)
        self.assertEqual(next(batch for batch in batches if batch.num_rows)["change"].to_pylist(), ["insert", "commit"])


class Nginx(Operated):
    def test_the_manuals_block_carries_large_loads_and_live_feeds(self):
        self.monitored()
        port = self.start_nginx()
        tenant = {"SLUICE_TOKEN": "G-write", "SSL_CERT_FILE": self.path("cert.pem")}
        big = self.write("p.csv", "id,v\n" + "".join(f"{i},{'x' * 4000}\n" for i in range(1000)))
        self.assertEqual(self.say(self.start("load", f"https://127.0.0.1:{port}/G", "P=" + big, env=tenant)).code, 0)
        self.assertEqual(self.count(), 1000)
        context = ssl.create_default_context(cafile=self.path("cert.pem"))
        secure = http.client.HTTPSConnection("127.0.0.1", port, timeout=TIMEOUT, context=context)
        self.addCleanup(secure.close)
        feed = self.send("GET", "changes", connection=secure, follow="true", since="head", heartbeat=1).getresponse()
        self.assertEqual(feed.read(1), b" ")
        self.ok("POST", "mutate", insert(-1))
        self.assertEqual(json.loads(feed.readline())["key"], -1)


class Standards(Operated):
    def test_what_the_rfcs_allow(self):
        self.monitored()
        part = "--B\r\nContent-Disposition: form-data; %s\r\n\r\nid\n%d\r\n--B--%s"
        forms = [("boundary=B", part % ("name=P; filename=p.csv", 1, "\r\n")),
                 ("boundary=B; charset=UTF-8", part % ('name="P"; filename="p.csv"', 2, "")),
                 ('boundary="B"', "preamble\r\n" + part % ('filename="a;name=b.csv";NAME="P"', 3, "\r\n\r\nepilogue")),
                 ("boundary=B", part % ("name=P; filename=\"=?utf-8?B?w6k=?=\"; filename*=utf-8''%C3%A9.csv", 4, ""))]
        for parameters, body in forms:
            self.ok("POST", "load", body, {"Content-Type": "multipart/form-data; " + parameters})
        for body in (part[:-4] % ("name=P; filename=p.csv", 5), part % ('name="P; filename=p.csv', 5, ""), ""):
            reply = self.ask("POST", "load", body, {"Content-Type": "multipart/form-data; boundary=B"})
            self.assertEqual(reply.outcome, (400, "INPUT_SYNTAX"))
        self.ok("POST", "load", gzip.compress(b"id\n6\n"), {**CSV, "Content-Encoding": "x-gzip"}, type="P")
        self.assertEqual(sorted(row["id"] for row in self.ok("GET", "scan", type="P").lines), [1, 2, 3, 4, 6])
        for route in ("count", "/v1/openapi.json"):
            head, whole = self.ok("HEAD", route), self.ok("GET", route)
            self.assertEqual((head.body, head.headers["Content-Length"]), (b"", str(len(whole.body))))
        self.assertEqual(self.ask("HEAD", "query", query="CREATE (:P {id: 9})").status, 405)
        refusing_csv = self.ok("GET", "scan", headers={"Accept": "text/csv;Q=0, */*;q=0.1"}, type="P")
        self.assertEqual(refusing_csv.headers["Content-Type"], "application/x-ndjson")


if __name__ == "__main__":
    main()
