#!/usr/bin/env python3
"""Hosted results arrive complete or fail visibly, and a slow or dead client never keeps a worker."""

import base64
import os
import signal
import socket
import subprocess
import time

from serve.serving import ServeTest, insert, workers
from support.program import TIMEOUT, main

ROWS = "id,v\n" + "".join(f"{key},{'x' * 1000}\n" for key in range(4000))
SCAN = {"graph": "G", "command": "scan", "words": ["G", "P", "--format", "csv"]}
COUNT = {"graph": "G", "command": "count", "words": ["G", "P"]}


def bytes_written(pid):
    try:
        with open(f"/proc/{pid}/io") as file:
            return int(dict(line.split(": ") for line in file)["wchar"])
    except OSError:
        return 0


def rest(client):
    """The streamed text and the final answer."""
    parts = []
    while "method" in (message := client.receive()):
        parts.append(message["params"]["text"])
    return "".join(parts), message


class Output(ServeTest):
    def host(self, **options):
        self.graphs("G")
        self.load("P=" + self.write("p.csv", ROWS), "--workers", "1")
        self.configure("G", workers=1)
        self.serve(**options)

    def client(self):
        client = self.connect()
        self.addCleanup(client.close)
        return client

    def by_name(self, *words):
        """Starts a command where the graph's directory is out of sight."""
        return subprocess.Popen([self.program, *words], cwd=self.sockets, stdout=subprocess.PIPE,
                                stderr=subprocess.PIPE, env={**self.environment, "SLUICE_SOCKET": self.socket_path})

    def blocked_scan(self):
        """A scan whose client does not read: the client, the job id and the runner."""
        earlier = set(workers(self.server.pid))
        client = self.client()
        client.send("submit", stream=True, **SCAN)

        def runners():
            return [pid for pid in set(workers(self.server.pid)) - earlier if bytes_written(pid) > 1 << 19]

        self.until("the scan writes", runners)
        time.sleep(0.1)  # lets the buffers fill; the assertions hold either way
        return client, self.jobs()[-1]["job"], runners()[0]

    def assert_worker_is_free(self):
        self.assertEqual(self.client().ask("submit", **COUNT)["result"]["stdout"].strip(), "4000")

    def test_a_scan_resumes_when_its_client_reads_again(self):
        self.host()
        client, job, _ = self.blocked_scan()
        client.socket.shutdown(socket.SHUT_WR)  # not a hang-up
        self.assertEqual(self.client().ask("watch", job=job)["error"]["data"]["code"], "RESOURCE_LIMIT")
        text, answer = rest(client)
        self.assertEqual(answer["result"]["exit"], 0)
        self.assertNotIn("truncated", answer["result"])
        self.assertTrue(text == ROWS)
        self.end()

    def test_a_blocked_scan_ends_with_its_client_a_cancel_or_its_runner(self):
        self.host(preexec_fn=lambda: signal.signal(signal.SIGCHLD, signal.SIG_IGN))
        client, _, _ = self.blocked_scan()
        queued = self.client()
        queued.send("submit", **SCAN)
        queued.close()
        self.until("the queued scan ends", lambda: [job["state"] for job in self.jobs()] == ["running", "cancelled"])
        client.close()
        self.assert_worker_is_free()
        self.until("the running scan ends", lambda: self.jobs()[0]["state"] == "cancelled")

        client, job, _ = self.blocked_scan()
        self.client().ask("cancel", job=job)
        self.assert_worker_is_free()
        self.assertEqual(rest(client)[1]["error"]["data"]["code"], "CANCELLED")

        client, _, runner = self.blocked_scan()
        os.kill(runner, signal.SIGKILL)
        text, answer = rest(client)
        self.assertTrue(ROWS.startswith(text), "rows were sent twice")
        self.assertIn("incomplete", answer["error"]["data"]["hint"])
        self.end()

    def test_a_result_that_does_not_fit_one_answer_is_an_error(self):
        self.host()
        client = self.client()
        request = {**SCAN, "operation_id": "11111111-1111-4111-8111-111111111111"}
        error = client.ask("submit", **request)["error"]["data"]
        self.assertEqual((error["code"], error["hint"]), ("RESOURCE_LIMIT", 'submit it with "stream": true'))
        client.send("submit", stream=True, **request)
        self.assertTrue(rest(client)[0] == ROWS)
        self.end()

    def test_binary_output_arrives_intact_or_is_refused(self):
        self.host()
        client = self.client()
        words = ["P", "--format", "arrow"]
        local = self.start("scan", "G", *words).communicate(timeout=TIMEOUT)
        self.assertGreater(len(local[0]), 4000000)
        self.assertTrue(self.by_name("scan", "G", *words).communicate(timeout=TIMEOUT) == local)

        request = {**SCAN, "words": ["G", *words, "--limit", "2"]}
        self.assertEqual(base64.b64decode(client.ask("submit", binary=True, **request)["result"]["base64"]),
                         self.start("scan", *request["words"]).communicate(timeout=TIMEOUT)[0])
        for stream in (False, True):
            client.send("submit", stream=stream, **request)
            self.assertIn("binary", rest(client)[1]["error"]["message"])
        self.end()

    def test_messages_for_a_tenant(self):
        self.host()
        self.assertIn("does not run through a host", self.say(self.by_name("salvage", "G", "P", "--into", "out")).err)
        results = []
        for start in (self.start, self.by_name):
            scan = start("scan", "G", "P", "--format", "csv")
            scan.stdout.close()
            results.append((scan.communicate(timeout=TIMEOUT)[1], scan.returncode))
        self.assertEqual(results, [(b"", 1)] * 2)
        self.end()

    def test_an_unreadable_answer_leaves_the_outcome_unknown(self):
        with socket.socket(socket.AF_UNIX) as listener:
            listener.bind(self.socket_path)
            listener.listen()
            listener.settimeout(TIMEOUT)
            client = self.mutate(insert(1), env={"SLUICE_SOCKET": self.socket_path})
            with listener.accept()[0] as connection:
                connection.sendall(b"nonsense\n")
                error = self.say(client).error
        self.assertEqual((error["code"], error["committed"]), ("IO", None))

    def test_request_envelopes(self):
        self.host()
        client = self.client()

        def ask(line):
            client.socket.sendall(line + b"\n")
            return client.receive()

        self.assertEqual(ask(b'{"jsonrpc":"2.0","id":7,"method":"list","params":[]}')["result"], {"jobs": []})
        for line, echoed, text in [
            (b'{"jsonrpc":"2.0","id":7,"method":"list","params":[1]}', 7, "named parameters"),
            (b'{"id":"a","method":"list"}', "a", "JSON-RPC 2.0"),
            (b'{"jsonrpc":"2.0","id":true,"method":"list"}', None, "string or a number"),
            (b'[{"jsonrpc":"2.0","id":7,"method":"list"}]', None, "batches"),
        ]:
            answer = ask(line)
            self.assertEqual((answer["id"], answer["error"]["code"]), (echoed, -32600))
            self.assertIn(text, answer["error"]["message"])
        self.end()


if __name__ == "__main__":
    main()
