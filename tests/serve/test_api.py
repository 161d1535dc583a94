"""The HTTP API as curl and other plain clients use it."""

import gzip
import http.client
import json
import os
import signal
import socket
import subprocess
import time
import unittest
import uuid

import pyarrow
import pyarrow.ipc
import pyarrow.parquet
from gateway import ARROW, CSV, ApiTest, Reply, rows
from serving import SCHEMA, insert
from support.program import TIMEOUT, workers


class Api(ApiTest):
    def curl(self, *words):
        return subprocess.run(
            ["curl", "-sS", "-H", "Authorization: Bearer G-write", *words],
            cwd=self.folder,
            env=self.environment,
            capture_output=True,
            timeout=TIMEOUT,
        )

    def test_rows_go_in_by_content_type_and_out_by_accept(self):
        self.host("G")
        sink = pyarrow.BufferOutputStream()
        table = pyarrow.table({"id": [5], "v": ["arrow"]})
        with pyarrow.ipc.new_stream(sink, table.schema) as writer:
            writer.write_table(table)
        for body, headers in (
            (rows(1, 2), CSV),
            ('{"id": 3, "v": "\u00e9"}\n', {"Content-Type": "application/x-ndjson"}),
            (gzip.compress(rows(4, 1).encode()), {**CSV, "Content-Encoding": "gzip"}),
            (sink.getvalue().to_pybytes(), {"Content-Type": ARROW}),
            (iter([b"id,v\n6,", b"chunked\n"]), {"Content-Type": "text/csv; charset=utf-8"}),
        ):
            self.assertIsNotNone(self.ok("POST", "load", body, headers, type="P").document["commit"])
        values = ["value 1", "value 2", "\u00e9", "value 4", "arrow", "chunked"]

        def scan(accept, **query):
            return self.ok("GET", "scan", headers={"Accept": accept}, type="P", order_by="key", **query)

        self.assertEqual([row["v"] for row in scan("*/*").lines], values)
        self.assertEqual(pyarrow.ipc.open_stream(scan(ARROW).body).read_all()["v"].to_pylist(), values)
        csv = scan(ARROW + ";q=0.5, text/csv, */*", where="id < 2")
        self.assertEqual((csv.headers["Content-Type"], csv.body), ("text/csv; charset=utf-8", b"id,v\n1,value 1\n"))
        self.assertEqual(scan(ARROW, format="csv", limit=1).body, csv.body)
        self.assertEqual([row["id"] for row in self.ok("GET", "get", type="P", key=[2, 5]).lines], [2, 5])
        self.assertEqual(self.ok("POST", "sql", "select sum(id)::bigint as n from P").lines, [{"n": 21}])
        self.assertEqual(
            self.ok("POST", "sql", json.dumps({"query": "select $x as x", "param": ["x=7"]})).lines, [{"x": 7}]
        )
        parquet = {"Accept": "application/vnd.apache.parquet", "Content-Type": "application/vnd.apache.parquet"}
        moved = self.ok("GET", "sql", headers=parquet, query="select id + 10 as id from P").body
        self.assertEqual(pyarrow.parquet.ParquetFile(pyarrow.BufferReader(moved)).metadata.num_rows, 6)
        for headers in (parquet, {}):  # also recognized by its content
            self.assertEqual(self.ok("POST", "load", moved, headers, type="P", dry_run=1).document["rows"], {"P": 6})
        self.assertEqual(sum(line["change"] == "insert" for line in self.ok("GET", "changes").lines), 6)
        self.assertEqual({job["actor"] for job in self.ok("GET", "jobs").document["jobs"]}, {"G-admin"})
        self.end()

    def test_several_inputs_are_one_commit(self):
        self.host("G")
        os.mkdir(self.path("d"))
        self.write("a.csv", rows(0, 30000))
        self.write("d/a.csv", rows(30000, 5))
        self.write("b.jsonl", '{"id": -1}\n')
        self.write("bad.csv", "id,v\n-2,x\nten,y\n")
        failed = json.loads(self.curl("-F", "P=@a.csv", "-F", "P=@bad.csv", self.url() + "/load").stdout)["error"]
        self.assertEqual((failed["code"], failed["committed"], self.count()), ("CONSTRAINT_TYPE", False, 0))
        self.assertIn("bad.csv:3", failed["text"])
        done = self.curl("-F", "P=@a.csv", "-F", "P=@d/a.csv", "-F", "P=@b.jsonl", self.url() + "/load")
        self.assertEqual(json.loads(done.stdout)["rows"], {"P": 30006})
        self.assertEqual([commit["kind"] for commit in self.ok("GET", "log").lines].count("load"), 1)
        self.end()

    def test_errors_keep_their_envelope(self):
        self.host("G")
        self.ok("POST", "mutate", insert(1))
        cut = '--edge\r\nContent-Disposition: form-data; name="P"; filename="p.csv"\r\n\r\n' + rows(7, 9)
        for outcome, arguments, query in (
            ((409, "KEY_CONFLICT"), ("POST", "mutate", insert(1)), {}),
            ((400, "INPUT_SYNTAX"), ("POST", "mutate", b"\xff\n"), {}),
            ((400, "INPUT_SYNTAX"), ("POST", "mutate", b"a\0b\n"), {}),
            ((400, "INPUT_SYNTAX"), ("POST", "load", cut, {"Content-Type": "multipart/form-data; boundary=edge"}), {}),
            ((400, "INPUT_SYNTAX"), ("POST", "count", "{"), {}),
            ((422, "CONSTRAINT_TYPE"), ("POST", "load", "id\nx\n", CSV), {"type": "P"}),
            ((404, "NOT_FOUND"), ("GET", "count"), {"branch": "absent"}),
            ((404, "NOT_FOUND"), ("GET", "export"), {}),
            ((404, "NOT_FOUND"), ("GET", "/"), {}),
            ((400, "USAGE"), ("GET", "scan"), {}),
            ((400, "USAGE"), ("GET", "scan"), {"type": "P", "limt": 1}),
            ((400, "USAGE"), ("GET", "scan"), {"type": "P", "limit": [1, 2]}),
            ((400, "USAGE"), ("GET", "scan"), {"type": "P\0"}),
            ((400, "USAGE"), ("POST", "load", rows(2, 1), CSV), {}),
            ((405, "USAGE"), ("GET", "load"), {}),
            ((406, "USAGE"), ("GET", "scan", None, {"Accept": "image/png"}), {"type": "P"}),
            (
                (415, "USAGE"),
                ("POST", "load", "id", {"Content-Type": "application/x-www-form-urlencoded"}),
                {"type": "P"},
            ),
        ):
            reply = self.ask(*arguments, **query)
            self.assertEqual(reply.outcome, outcome, (arguments, reply.body))
            self.assertIs(reply.document["error"]["committed"], False)
        self.assertEqual(self.count(), 1)
        self.ok("POST", "branch_create", name="b")
        for branch in ("b", "main"):
            self.ok(
                "POST",
                "mutate",
                json.dumps({"op": "update", "node": "P", "key": 1, "set": {"v": branch}}),
                branch=branch,
            )
        conflict = self.ask("POST", "merge", source="b")
        self.assertEqual(conflict.outcome, (409, "MERGE_CONFLICT"))
        self.assertEqual(len(conflict.document["result"]["conflicts"]), 1)
        self.end()

    def test_every_commit_records_its_token(self):
        self.host("G")
        self.ok("POST", "load", rows(1, 1), CSV, type="P", token="G-write")
        self.ok("POST", "branch_create", json.dumps({"name": "b"}))
        self.ok("POST", "mutate", insert(2), branch="b")
        self.ok("POST", "mutate", insert(*range(3, 4000)), token="G-write")  # too large to travel in the request
        self.ok("POST", "merge", source="b", token="G-write")
        self.ok("POST", "revert", to="2")
        self.ok("POST", "schema_apply", json.dumps({"nodes": {**SCHEMA["nodes"], "Q": SCHEMA["nodes"]["P"]}}))
        signed = [(commit["kind"], commit["actor"]) for commit in self.ok("GET", "log").lines]
        self.assertEqual(signed[:3], [("schema", "G-admin"), ("revert", "G-admin"), ("merge", "G-write")])
        self.assertLessEqual({("load", "G-write"), ("mutate", "G-write")}, set(signed))
        self.assertEqual(self.say(self.mutate(insert(-1))).code, 0)  # in the runner that the tokens used
        self.assertEqual(self.ok("GET", "log", limit=1).lines[0]["actor"], "cli")
        self.end()

    def test_an_idempotency_key_is_the_operation_id(self):
        self.host("G")
        given = str(uuid.uuid4())
        for key, route, body, other, query in (
            (given, "mutate", insert(1), insert(2), {}),
            ("order 17", "load", rows(5, 2), rows(8, 2), {"type": "P"}),
        ):
            headers = {**CSV, "Idempotency-Key": key}
            first, again = (self.ok("POST", route, body, headers, **query).document for _ in range(2))
            self.assertEqual((first["repeated"], again["repeated"], again["commit"]), (False, True, first["commit"]))
            self.assertEqual(first["operation_id"] == given, key == given)
            self.assertEqual(self.ask("POST", route, other, headers, **query).outcome, (409, "IDEMPOTENCY_CONFLICT"))
        self.assertEqual(self.keys(), [1, 5, 6])
        self.end()

    def test_a_broken_upload_commits_nothing(self):
        self.host("G")
        before = self.open_files()
        for route, body in (("load?type=P", rows(0, 1000).encode()), ("mutate", insert(1, 2).encode())):
            for framing in (
                b"Content-Length: %d\r\n\r\n%s" % (len(body) + 1, body),
                b"Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n" % (len(body), body),
            ):
                with socket.create_connection(("127.0.0.1", self.port), TIMEOUT) as client:
                    client.sendall(
                        b"POST /v1/graphs/G/%s HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer G-write\r\n"
                        b"Content-Type: text/csv\r\n%s" % (route.encode(), framing)
                    )
                    client.shutdown(socket.SHUT_WR)
                    self.assertEqual(client.recv(100), b"")
        self.until("the temporary files are gone", lambda: self.open_files() <= before)
        self.assertEqual((self.jobs(), self.count()), ([], 0))
        self.end()

    def test_a_broken_download_never_looks_complete(self):
        self.host("G")
        endless = "select * from range(1000000000000)"
        for headers in ({}, {"Connection": "close"}):
            response = self.send("GET", "sql", headers=headers, query=endless).getresponse()
            self.assertEqual((response.status, response.readline()), (200, b'{"range":0}\n'))
            for pid in set(workers(self.server.pid)) - {self.gateway()}:
                os.kill(pid, signal.SIGKILL)
            self.assertRaises(http.client.IncompleteRead, response.read)
        late = "select case when range = 3000000 then error('late') else 1 end from range(3000001)"
        self.assertEqual(self.curl("-o", os.devnull, "-d", late, self.url() + "/sql?format=csv").returncode, 18)
        old = self.curl("--http1.0", "-d", endless, self.url() + "/sql")
        self.assertIn("HTTP/1.1", json.loads(old.stdout)["error"]["message"])
        connection = self.send("GET", "sql", query=endless)
        connection.getresponse().close()
        connection.close()
        self.until(
            "reads end with their clients",
            lambda: all(job["state"] not in ("running", "cancelling") for job in self.jobs()),
        )
        self.end()

    def test_a_lost_supervisor_is_retryable_only_with_a_key(self):
        """A mock supervisor at the host's socket authorizes a request and then hangs up."""
        self.host("G")
        os.remove(self.socket_path)
        with socket.socket(socket.AF_UNIX) as listener:
            listener.bind(self.socket_path)
            listener.listen()
            listener.settimeout(TIMEOUT)
            for headers in ({"Idempotency-Key": "k"}, {}):
                connection = self.send("POST", "mutate", insert(1), headers)
                with listener.accept()[0] as link, link.makefile("rb") as requests:
                    requests.readline()
                    link.sendall(b'{"result": {"role": 2}}\n')
                    requests.readline()
                reply = Reply(connection.getresponse())
                error = reply.document["error"]
                self.assertEqual((reply.status, error["committed"], error["retryable"]), (503, None, bool(headers)))
        self.end()

    def test_a_host_waits_for_the_port_of_its_predecessor(self):
        self.graphs("G")
        self.configure_api("G")
        with socket.create_server(("127.0.0.1", self.port)), open(self.path("log"), "ab") as log:
            self.server = self.start("serve", "--config", "c.json", stdout=log, stderr=log)
            self.until("it is about to listen", lambda: "event=graph-hosted" in self.read("log"))
            time.sleep(0.05)  # time to give up wrongly
        self.until("it serves", lambda: "event=serving" in self.read("log"))
        self.assertEqual(self.count(), 0)
        self.end()

    def test_the_gateway_is_replaced_and_drains(self):
        self.host("G", env={"SLUICE_FAILPOINT": "load.after_boundaries=stop"})
        first = self.gateway()
        os.kill(first, signal.SIGKILL)
        self.await_exit(first)
        self.ok("POST", "mutate", insert(1))
        second, upload = self.gateway(), self.http()
        upload.putrequest("POST", "/v1/graphs/G/mutate?dry_run")
        for header in (
            ("Authorization", "Bearer G-write"),
            ("Content-Length", len(insert(2))),
            ("Expect", "100-continue"),
        ):
            upload.putheader(*header)
        upload.endheaders()
        self.assertIn(b"100 Continue", upload.sock.recv(100))
        self.configure_api("G", idle_seconds=300)
        self.reload()
        self.assertNotEqual(self.gateway(), second)
        upload.send(insert(2).encode())
        self.assertEqual(Reply(upload.getresponse()).document["inserted"], 1)
        self.await_exit(second)
        waiting = self.send("POST", "load", rows(3, 1), CSV, type="P")
        stopped = self.stopped()
        self.server.send_signal(signal.SIGTERM)
        self.until("draining", lambda: "event=draining" in self.read("log"))
        os.kill(stopped, signal.SIGCONT)
        self.assertEqual(Reply(waiting.getresponse()).document["inserted"], 1)
        self.assertEqual(self.finish(self.server).code, 0)
        self.assertEqual(self.keys(), [1, 3])


if __name__ == "__main__":
    unittest.main()
