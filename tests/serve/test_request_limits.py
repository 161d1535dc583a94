"""Requests near each limit of size get a result or RESOURCE_LIMIT, and end neither a runner nor a connection."""

import json
import os
from typing import Any

from serve.serving import Connection, ServeTest
from support.ports import free_port
from support.program import main

MIB = 1 << 20


def line_of(length: int) -> bytes:
    """A statement's request of this length, without the newline that ends it."""
    params = {"graph": "G", "operation": "query", "request": {"query": "RETURN 1 //@"}}
    line = json.dumps({"jsonrpc": "2.0", "id": length, "method": "submit", "params": params})
    return line.replace("@", "x" * (length - len(line) + 1)).encode() + b"\n"


class RequestLimits(ServeTest):
    def host(self, **more: Any) -> Connection:
        self.graphs("G")
        self.configure("G", **more)
        self.serve()
        connection = self.connect()
        self.addCleanup(connection.close)
        return connection

    def expect_refusal(self, connection: Connection, request: Any) -> None:
        reply = connection.receive()
        self.assertEqual((reply["id"], reply["error"]["data"]["code"]), (request, "RESOURCE_LIMIT"))

    def test_a_line_of_the_control_socket(self) -> None:
        connection = self.host()
        for length in MIB + 1, MIB + 2, MIB + 1000, MIB + 65535, MIB + 65536, 3 * MIB:
            connection.socket.sendall(line_of(length) + line_of(MIB))
            self.expect_refusal(connection, length)
            self.assertEqual(connection.receive()["result"]["exit"], 0)
        self.end()
        self.assertNotIn("runner-died", self.read("log"))

    def test_the_values_and_descriptors_of_a_request(self) -> None:
        connection = self.host()
        connection.send("status", "many", values=[0] * 70000)
        self.expect_refusal(connection, "many")
        with open(os.devnull, "rb") as file:
            connection.send("status", 2, [file.fileno()] * 65)
        self.expect_refusal(connection, 2)
        self.assertIn("result", connection.ask("status"))
        self.end()

    def test_sql_has_the_same_limit_through_the_socket_and_http(self) -> None:
        port = free_port()
        self.host(directory="tenants", api={"listen": f"localhost:{port}"})
        local = {"SLUICE_SOCKET": self.socket_path}
        self.say(self.start("tenant", "create", "t", "--open", env=local))
        granted = self.say(self.start("tenant", "grant", "t", "reader", "--role", "read", "--json", env=local))
        remote = {"SLUICE_TOKEN": granted.document["token"]}
        for graph, env in ("t", local), (f"http://127.0.0.1:{port}/v1/graphs/t", remote):
            for length, filler in (70000, "x"), (MIB, "x"), (MIB, "\x01"), (MIB + 1, "x"):
                text = "SELECT /*@*/ 7 AS n".replace("@", filler * (length - 18))
                with open(self.path(self.write("query", text)), "rb") as query:
                    result = self.say(self.start("sql", graph, "-", "--json", env=env, stdin=query))
                self.assertIn('{"n":7}' if length <= MIB else "RESOURCE_LIMIT", result.out, (graph, length))
        self.end()


if __name__ == "__main__":
    main()
