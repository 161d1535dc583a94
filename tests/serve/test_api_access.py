"""Tokens, TLS and the limits of the HTTP API."""

import hashlib
import http.client
import itertools
import json
import os
import signal
import socket
import ssl
import unittest

from gateway import CSV, ROLES, ApiTest, entry, rows
from serving import SCHEMA, insert
from support.program import TIMEOUT

WRITERS = {
    "accept",
    "load",
    *("parts_" + step for step in ("begin", "stage", "renew", "commit", "end")),
    "mutate",
    "merge",
    "revert",
    "undo",
    "branch_create",
    "branch_delete",
    "checkpoint_create",
    "checkpoint_delete",
}
ADMINS = {"import", "imports_forget", "schema_apply", "schema_open", "optimize", "index", "gc", "recover"}


class Access(ApiTest):
    def routes(self):
        """(verb, path, description) of the route table."""
        paths = self.ok("GET", "/v1/openapi.json", token=None).document["paths"]
        return [
            (verb.upper(), path.replace("{graph_name}", "G"), route)
            for path, verbs in paths.items()
            for verb, route in verbs.items()
        ]

    def test_every_route_refuses_no_token_another_tenants_and_too_low_a_role(self):
        self.host("G", "H")
        routes = self.routes()
        roles = {route["operationId"]: route["x-role"] for _, _, route in routes}
        self.assertEqual({name for name in roles if roles[name] == "write"}, WRITERS)
        self.assertLessEqual(ADMINS, {name for name in roles if roles[name] == "admin"})
        self.assertEqual(
            (roles["create_graph"], roles["remove_graph"], roles["scan"]), ("operator", "operator", "read")
        )
        for verb, path, route in routes:
            role = route["x-role"]
            too_low = ROLES if role == "operator" else (*ROLES[: ROLES.index(role)], "operator")
            too_low = () if path.endswith(("/G/jobs", "/G/cancel")) else too_low
            cases = [(None, 401), ("wrong", 401), ("H-admin", 401)]
            refusal = 403 if path.startswith("/v1/graphs/G") else 401  # a graph's token is unknown to the whole host
            cases += [("operator" if low == "operator" else "G-" + low, refusal) for low in too_low]
            for (token, status), used in itertools.product(cases, {verb, "POST" if verb == "GET" else verb}):
                reply = self.ask(used, path, token=token)
                self.assertEqual(reply.outcome, (status, "PERMISSION"), (used, path, token))
                self.assertEqual(reply.headers["WWW-Authenticate"], "Bearer" if status == 401 else None)
        self.assertEqual(self.jobs(), [])
        for verb, path, route in routes:
            token = "operator" if route["x-role"] == "operator" else "G-" + route["x-role"]
            self.assertEqual(self.ask(verb, path, token=token, unknown=1).outcome, (400, "USAGE"), path)
        self.assertEqual(self.ask("GET", "count", graph="absent").body, self.ask("GET", "count", graph="H").body)
        self.end()

    def test_the_supervisor_checks_the_token_too(self):
        self.host("G", "H")
        self.ok("POST", "mutate", insert(1), graph="H", token="H-write")
        theirs = self.jobs()[0]["job"]
        self.assertEqual(self.ask("POST", "cancel", job=theirs).outcome, (404, "NOT_FOUND"))
        self.assertEqual(self.ask("POST", "cancel", job=theirs, graph="H", token="H-read").outcome, (403, "PERMISSION"))
        self.assertEqual(self.ok("GET", "jobs").document, {"jobs": []})
        connection = self.connect()
        self.addCleanup(connection.close)
        for method, params in (
            ("submit", {"operation": "gc"}),
            ("status", {}),
            ("watch", {"job": theirs}),
            ("remove_graph", {}),
        ):
            answer = connection.ask(method, graph="G", token=entry("G-write", "write")["sha256"], **params)
            self.assertEqual(answer["error"]["data"]["code"], "PERMISSION", method)
        self.end()

    def test_a_reload_revokes_a_token_on_open_connections_and_reads(self):
        self.host("G", idle_seconds=600)  # on a busy machine the query may be slow to begin
        kept = self.http()
        self.assertEqual(self.count(token="G-read", connection=kept), 0)
        download = self.send("GET", "sql", token="G-read", query="select * from range(1000000000000)").getresponse()
        made = self.say(self.start("token", "new one", "--role", "write", "--json")).document
        self.assertEqual(made["entry"]["sha256"], hashlib.sha256(made["token"].encode()).hexdigest())
        self.configure({"path": "G", "tokens": [made["entry"]]},
                       api={"listen": "127.0.0.1:%d" % self.port, "idle_seconds": 600})
        self.reload()
        self.assertEqual(self.ask("GET", "count", token="G-read", connection=kept).outcome, (401, "PERMISSION"))
        self.assertRaises(http.client.IncompleteRead, download.read)
        self.ok("POST", "mutate", insert(1), token=made["token"])
        self.assertNotIn(made["token"], self.read("log"))
        self.end()

    def test_an_operator_creates_and_removes_graphs(self):
        self.graphs("G")
        self.configure_api("G", host={"directory": "tenants"})
        self.serve()
        new = {"schema": SCHEMA, "quota": "64M", "tokens": [entry("theirs", "write")]}
        tenant = {"graph": "new%20one", "token": "theirs"}

        def operate(verb, body=None, name="new%20one", key=None):
            headers = {"Idempotency-Key": key} if key else {}
            return self.ask(verb, "/v1/graphs/" + name, body and json.dumps(body), headers, token="operator")

        for body in (None, {"quota": "1G"}, {**new, "path": "G"}, {**new, "quota": "x"}, {"schema": {"nodes": 1}}):
            self.assertEqual(operate("PUT", body).status, 400, body)
        created = operate("PUT", new, key="first")
        self.assertEqual((created.status, created.document), (201, {"graph": "new one"}))
        for body, key in ((new, None), (new, "second"), ({**new, "quota": "1G"}, "first")):
            self.assertEqual(operate("PUT", body, key=key).outcome, (409, "ALREADY_EXISTS"))
        self.ok("POST", "mutate", insert(1), **tenant)
        self.end(signal.SIGKILL, -signal.SIGKILL)
        self.serve()
        retried = operate("PUT", new, key="first")
        self.assertEqual((retried.status, retried.document), (201, {"graph": "new one", "repeated": True}))
        self.assertEqual(self.count(**tenant), 1)
        feed = self.send("GET", "changes", follow="true", **tenant).getresponse()
        self.assertEqual(operate("DELETE").status, 200)
        self.assertRaises(http.client.IncompleteRead, feed.read)
        self.assertEqual(self.ask("GET", "count", **tenant).status, 401)
        self.assertEqual(operate("DELETE").outcome, (404, "NOT_FOUND"))
        self.assertEqual((operate("DELETE", name="G").status // 100, self.count()), (4, 0))
        self.end()

    def test_no_request_names_a_path(self):
        self.host("G")
        secret = self.path(self.write("secret.csv", rows(1, 1)))
        for route, name in (
            ("load", "inputs"),
            ("load", "plan"),
            ("load", "rejects"),
            ("mutate", "file"),
            ("infer", "schema_out"),
        ):
            reply = self.ask("POST", route, "", CSV, **{name: secret})
            self.assertEqual(reply.outcome, (400, "USAGE"))
            self.assertIn("names no files", reply.document["error"]["text"])
        part = (
            '--edge\r\nContent-Disposition: form-data; name="P"; filename="%s"\r\n\r\nid\n9\n\r\n--edge--\r\n' % secret
        )
        self.ok("POST", "load", part, {"Content-Type": "multipart/form-data; boundary=edge"})
        self.assertEqual(self.keys(), [9])
        head = '--edge\r\nContent-Disposition: form-data; name="%s"; filename="%s"\r\n\r\n%s\r\n'
        plan = json.dumps({"inputs": [{"file": secret, "mappings": [{"type": "P", "columns": {"id": "id"}}]}]})
        form = {"Content-Type": "multipart/form-data; boundary=edge"}
        self.assertEqual(self.ask("POST", "load", head % ("_plan", "p", plan) + "--edge--\r\n", form).status, 400)
        body = head % ("_plan", secret, plan) + head % ("_file", secret, "id\n8\nbad\n") + "--edge--\r\n"
        form["Accept"] = "application/vnd.sluice.events"
        reply = self.ok("POST", "load", body, form, on_error="skip", rejects=secret)
        self.assertIn(b'"record":"bad"', reply.body.partition(b'{"event":"file"}')[2])
        self.assertEqual((self.keys(), self.read("secret.csv")), ([8, 9], rows(1, 1)))
        for query in ("from read_csv('%s')" % secret, "copy (select 1) to '%s'" % self.path("out")):
            self.assertEqual(self.ask("POST", "sql", query).status // 100, 4, query)
        self.assertFalse(os.path.exists(self.path("out")))
        slow = "select sum(hash(range)) from range(1000000000000)"
        self.assertEqual(self.ask("POST", "sql", slow, timeout=1).outcome, (504, "TIMEOUT"))
        large = "select list(range) from range(1000000000)"
        self.assertEqual(self.ask("POST", "sql", large, memory="128M").outcome, (413, "RESOURCE_LIMIT"))
        for route in ("status", "verify", "describe"):
            self.assertNotIn(self.folder.encode(), self.ok("GET", route).body)
        self.end()

    def test_limits_of_bodies_rate_and_idle_time(self):
        self.host("G", max_body=1000, requests_per_second=1, idle_seconds=1)
        self.assertEqual(
            self.ask("POST", "load", None, {**CSV, "Content-Length": 10**12}, type="P").outcome, (413, "RESOURCE_LIMIT")
        )
        self.assertEqual(
            self.ask("POST", "load", iter([rows(0, 200).encode()]), CSV, type="P").outcome, (413, "RESOURCE_LIMIT")
        )
        self.assertEqual(self.jobs(), [])
        refused = next(reply for reply in (self.ask("GET", "jobs") for _ in range(100)) if reply.status != 200)
        self.assertEqual((refused.outcome, refused.headers["Retry-After"]), ((429, "QUEUE_FULL"), "1"))
        self.assertEqual(self.count(token="G-read"), 0)
        idle = self.send("POST", "mutate", None, {"Content-Length": 10}, token="G-write")
        self.assertRaises(ConnectionError, idle.getresponse)
        self.configure_api("G", idle_seconds=1)
        self.reload()
        slow = "select sum(hash(range)) from range(1000000000000)"  # waiting for a job is not idling
        self.assertEqual(self.ask("POST", "sql", slow, timeout=2, memory="64M").outcome, (504, "TIMEOUT"))
        self.end()

    def test_a_graph_leaves_connections_to_others(self):
        self.host("G", "H", "I", connections=4, idle_seconds=TIMEOUT)
        kept = [self.http() for _ in range(4)]
        for connection in kept[:2]:
            self.ok("GET", "jobs", connection=connection)
        files = self.open_files()
        self.assertEqual(self.ask("GET", "jobs").outcome, (429, "QUEUE_FULL"))
        self.until("the refused connection is gone", lambda: self.open_files() <= files)
        self.ok("GET", "jobs", graph="H", token="H-read", connection=kept[2])
        self.ok("GET", "jobs", graph="I", token="I-read", connection=kept[3])
        self.assertEqual(self.ask("GET", "jobs", graph="H", token="H-read").outcome, (503, "QUEUE_FULL"))
        self.end()

    def test_an_idle_connection_leaves_the_supervisor(self):
        self.host("G", idle_seconds=TIMEOUT)
        kept = self.http()
        self.assertEqual(self.count(connection=kept), 0)
        self.until("only this request is connected", lambda: self.status()["connections"] == 1)
        self.assertEqual(self.count(connection=kept), 0)
        self.end()

    def test_connections_without_a_token_make_way(self):
        self.host("G", connections=4)
        early = self.http()
        early.connect()
        silent = [socket.create_connection(("127.0.0.1", self.port), TIMEOUT, ("127.0.0.2", 0)) for _ in range(12)]
        for each in silent:
            self.addCleanup(each.close)
        self.assertEqual([each.recv(1) for each in silent[:9]], [b""] * 9)
        self.assertEqual((self.count(connection=early), self.count()), (0, 0))
        self.end()

    def test_tls(self):
        self.host("G", tls=self.certify())
        context = ssl.create_default_context(cafile=self.path("cert.pem"))

        def count():
            connection = http.client.HTTPSConnection("127.0.0.1", self.port, context=context, timeout=TIMEOUT)
            self.addCleanup(connection.close)
            return self.count(connection=connection)

        self.assertEqual(count(), 0)
        self.assertRaises((http.client.HTTPException, ConnectionError), self.count)
        self.write("key.pem", "no key")
        self.reload()
        self.assertIn("event=api-not-reloaded", self.read("log"))
        self.assertEqual(count(), 0)
        self.end()
        for check in ((), ("--check",)):
            self.assertIn("certificate and key", self.refused(2, "serve", "--config", "c.json", *check).err)

    def test_the_configuration_is_checked(self):
        token = entry("a", "read")
        for api, tokens, problem in (
            ({"listen": "0.0.0.0:8080"}, [], "clear text"),
            ({"listen": "[::]:8080", "proxy": False}, [], "clear text"),
            ({"listen": "0.0.0.0:8080", "proxy": True}, [], None),
            ({"listen": "[::]:8443", "tls": self.certify()}, [token], None),
            ({"listen": "example.com:80"}, [], "ADDRESS:PORT"),
            ({"listen": "[::1]:80", "tokens": [token]}, [], "not operator"),
            ({"listen": "[::1]:80"}, [{**token, "role": "operator"}], "read, write, admin"),
            ({"listen": "[::1]:80"}, [{**token, "sha256": "a"}], "hex digits"),
            ({"listen": "[::1]:80"}, [{**token, "name": "uid:0"}], "letters"),
            ({"listen": "[::1]:80"}, [token, token], "already listed"),
        ):
            self.configure({"path": "G", "tokens": tokens}, api=api)
            result = self.run_program("serve", "--config", "c.json", "--check")
            self.assertEqual(result.code, 4 if problem else 0, result.err)
            self.assertIn(problem or "", result.err)
        with socket.create_server(("127.0.0.1", self.port)):
            self.configure_api()
            self.assertEqual(
                json.loads(self.refused(8, "serve", "--config", "c.json", "--json").out)["error"]["code"],
                "ALREADY_EXISTS",
            )


if __name__ == "__main__":
    unittest.main(verbosity=2)
