"""The setting max_statement, over Bolt and HTTP and through the command."""

import json
import os
import re
import subprocess
from typing import Any

from bolting import BEGIN, COMMIT, FAILURE, LOGOFF, LOGON, PULL, RECORD, RESET, RUN, SUCCESS, BoltTest, message
from gateway import Reply, free_port
from support.program import TIMEOUT, main

MIB = 1 << 20
LONG_WRITE = "WITH size('" + "€" * 400000 + "') AS n CREATE (:Text {n: n}) RETURN n"  # its excerpt ends in a character


class Sizes(BoltTest):
    def both(self, **host: Any) -> None:
        self.api_port = free_port()
        self.host("G", "F", host={"api": {"listen": f"127.0.0.1:{self.api_port}"}, **host})

    def url(self, graph: str = "G") -> str:
        return f"http://127.0.0.1:{self.api_port}/v1/graphs/{graph}"

    def http(self) -> Any:
        connection = super().http()
        connection.port = self.api_port
        return connection

    def test_the_command(self) -> None:
        self.both(max_statement="1500K")
        environment = {**self.environment, "SLUICE_TOKEN": "G-write", "SLUICE_SOCKET": self.socket_path}

        def run(graph: str, count: int) -> Any:
            words = [
                self.program,
                "query",
                graph,
                "-",
                "--json",
                *(f"--param=p{i}=" + "x" * 100000 for i in range(count)),
            ]
            text = " " * 100000 + "CREATE (:N) RETURN size($p0 + $p11) AS n"
            options: Any = {"cwd": self.folder, "env": environment, "capture_output": True, "timeout": TIMEOUT}
            return subprocess.run(words, input=text, text=True, **options)

        for graph in (self.url(), "G"):
            self.assertEqual(run(graph, 12).stdout, '{"n":200000}\n')
        self.assertEqual(len(self.jobs()), 2)
        self.assertIn("max_statement", run(self.url(), 16).stderr)
        self.end()

    def test_http(self) -> None:
        self.both()
        body = json.dumps({"params": {"a": [0.5] * 200000}, "query": "RETURN size($a) AS n"})
        self.assertEqual(self.ok("POST", "query", body, document="true").document["rows"], [{"n": 200000}])
        self.assertEqual(self.ok("POST", "query", LONG_WRITE).lines, [{"n": 400000}])
        self.assertEqual(self.ask("POST", "query", LONG_WRITE, token="G-read").status, 403)
        self.assertEqual(self.ask("POST", "query", body, params="{}").outcome, (400, "USAGE"))
        self.assertEqual(self.ask("POST", "query", body[:-1]).outcome[1], "INPUT_SYNTAX")
        self.assertEqual(self.ask("POST", "query", json.dumps({"query": "RETURN 1", "message": body})).status, 413)
        for token, size, status in (("G-read", 64 * MIB + 1, 413), ("wrong", 2 * MIB, 401)):  # before any of the body
            sent = self.send("POST", "query", None, {"Content-Length": str(size)}, token)
            self.assertEqual(Reply(sent.getresponse()).status, status)
        self.end()

    def test_bolt(self) -> None:
        self.both()
        client = self.bare()
        for request in ((BEGIN, {}), (RUN, LONG_WRITE, {"a": "x" * 9 * MIB}, {}), (COMMIT,)):
            self.assertEqual(client.ask(*request)[0], SUCCESS)
        self.assertEqual(self.command("query", "G", "MATCH (t:Text) RETURN t.n AS n"), [{"n": 400000}])
        for value, text in (
            ("x" * 64 * MIB, b"67108864 bytes"),
            (b"\xd6\0\x90\0\0" + bytes(9 * MIB), b"8388608 values"),
        ):
            self.assertIn(text, client.ask(RUN, "RETURN 1", {"a": value}, {})[1])
            self.assertEqual(client.ask(RESET)[0], SUCCESS)
        self.end()

    def test_a_refused_statement_leaves_its_parameters_to_no_other_tenant(self) -> None:
        """A large statement reaches the supervisor as a file, over a link that the gateway keeps for the connection."""
        self.host("G", "F")
        client = self.bare()
        statement = "RETURN left($text, 5) //" + "x" * 50000
        self.assertEqual(client.ask(RUN, statement, {"text": "first" * 14000}, {"db": "F"})[0], FAILURE)
        self.assertEqual(client.ask(RESET)[0], SUCCESS)
        self.assertEqual([client.ask(LOGOFF)[0], client.ask(LOGON, {"credentials": "F-admin"})[0]], [SUCCESS] * 2)
        self.assertEqual(client.ask(RUN, statement, {"text": "other" * 14000}, {})[0], SUCCESS)
        self.assertEqual(client.ask(PULL, {"n": -1}), (RECORD, b"\x91\x85other"))

    def test_nesting_fits_the_gateways_stacks(self) -> None:
        self.both()
        for opening in ("(", "[x IN ", "{a: ", "EXISTS { MATCH (n) WHERE ", "CASE WHEN ", "[(n {a: "):
            text = "CREATE (:N) RETURN " + opening * 1000
            self.assertEqual(self.bare().ask(RUN, text, {}, {})[0], FAILURE)
            self.assertIn(self.ask("POST", "query", text).status, (400, 413))
        self.end()

    def test_connections_of_a_graph_share_memory_and_temporary_files(self) -> None:
        self.both(max_statement="1M")
        gateway = re.findall(r"event=bolt-serving pid=(\d+)", self.read("log"))[-1]
        request = message(RUN, "RETURN size($a) > 0", {"a": "x" * (MIB - 100)}, {})
        clients, folder = [self.bare() for _ in range(32)], f"/proc/{gateway}/fd"
        for client in clients:
            client.socket.sendall(request[:-2])

        def size_of(descriptor: str) -> int:
            try:
                return os.stat(f"{folder}/{descriptor}").st_size
            except FileNotFoundError:  # the gateway has closed it since the listing
                return 0

        def spilled() -> int:
            return sum(size_of(each) >= MIB - (129 << 10) for each in os.listdir(folder))

        self.until("all wait in files", lambda: spilled() == 32)
        extra, other = self.bare(), self.bare("F-read")
        extra.socket.sendall(request)
        other.socket.sendall(request)
        self.assertIn(b"QUEUE_FULL", extra.receive()[1])
        self.assertEqual(other.receive()[0], SUCCESS)
        for client in clients:
            client.socket.sendall(b"\0\0" + message(PULL, {"n": 1}))
        for client in clients:
            self.assertEqual([client.receive()[0], client.receive()], [SUCCESS, (RECORD, b"\x91\xc3")])
        other.close()
        self.end()


if __name__ == "__main__":
    main()
