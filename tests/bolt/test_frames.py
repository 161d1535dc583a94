"""The frames of a statement (host/request/frame.h), sent by the gateway and directly on the control socket."""

import contextlib
import json
import resource
import select
import socket
import struct
from typing import Any

from bolting import BEGIN, COMMIT, DISCARD, FAILURE, PULL, RECORD, RESET, RUN, SUCCESS, BoltTest, entry, message
from support.program import main

MAGIC = b"\xf5SLF"
REQUEST_TEXTS = ("query", "params", "branch", "message", "op_id")
TEXTS = ("graph", "token", "effect", "bookmarks", *REQUEST_TEXTS, "at", "operation", "resume", "statements")
STATEMENT, REPLY = struct.Struct("=4sI3Q13IHH"), struct.Struct("=4sIIII")
FIRST_LENGTH, FLAGS = 32, 84  # offsets in a statement's header
OUTPUT, EVENTS, END = range(3)
LINE_MAX, DESCRIPTORS_MAX = 1 << 20, 64
WRITE = {"graph": "G", "operation": "query", "request": {"query": "CREATE (:Smuggled)"}}
SMUGGLED = "\n" + json.dumps({"jsonrpc": "2.0", "id": 7, "method": "submit", "params": WRITE}) + "\n"


def frame(query: str | bytes, secret: str | None = "G-admin", **more: str) -> bytes:
    given = {"graph": "G", "token": secret and entry(secret, "")["sha256"], "effect": "read", "query": query, **more}
    values = [given.get(name) for name in TEXTS]
    texts = [b"" if text is None else (text.encode() if isinstance(text, str) else text) + b"\0" for text in values]
    lengths = [len(text) for text in texts]
    return STATEMENT.pack(MAGIC, STATEMENT.size + sum(lengths), 0, 0, 0, *lengths, 1, 0) + b"".join(texts) + b"\n"


def patched(data: bytes, offset: int, layout: str, number: int) -> bytes:
    changed = bytearray(data)
    struct.pack_into(layout, changed, offset, number)
    return bytes(changed)


class Frames(BoltTest):
    def link(self, data: bytes = b"") -> Any:
        connection = self.connect()
        self.addCleanup(connection.close)
        with contextlib.suppress(BrokenPipeError, ConnectionResetError):  # the host may refuse it before its end
            connection.socket.sendall(data)
        return connection

    def receive_job(self, link: Any) -> tuple[int, bytes, bytes]:
        """Returns the exit status, the output and the events."""
        streams = [b"", b""]
        while True:
            magic, length, kind, _, status = REPLY.unpack(link.file.read(REPLY.size))
            piece = link.file.read(length - REPLY.size)
            self.assertEqual((magic, link.file.read(1)), (MAGIC, b"\n"))
            if kind == END:
                return status, streams[OUTPUT], streams[EVENTS]
            streams[kind] += piece

    def assert_no_smuggled_write(self) -> None:
        self.await_rest()
        self.assertEqual(self.command("query", "G", "MATCH (n:Smuggled) RETURN count(n) AS n"), [{"n": 0}])

    def test_a_frame_gets_the_output_of_the_same_line(self) -> None:
        self.host("G")
        query, params = "RETURN $v AS v", json.dumps({"v": ['"\\\n\x01é', 2**63 - 1, 1.0, {"$date": "2020-01-02"}]})
        link = self.link()
        line = link.submit("G", "query", {"query": query, "params": params, "format": "typed"}).receive()["result"]
        link.socket.sendall(frame(query, params=params))
        self.assertEqual(self.receive_job(link), (0, line["stdout"].encode(), b""))
        link.socket.sendall(frame("RETURN 1 / 0"))
        status, _, events = self.receive_job(link)
        self.assertNotEqual(status, 0)
        self.assertEqual(json.loads(events)["event"], "error")
        self.assertIn("jobs", link.ask("list")["result"])

    def test_a_frame_may_arrive_in_pieces(self) -> None:
        self.host("G")
        query = "RETURN 1 AS n"
        data = frame(query + " " * (0x10A + 1 - len(frame(query))))
        self.assertEqual(data[4:5], b"\n")  # in its length
        other = self.link()
        for cut in (*range(1, 10), STATEMENT.size, len(data) - 1):
            link = self.link(data[:cut])
            other.ask("list")  # the supervisor takes its clients in turn
            link.socket.sendall(data[cut:])
            self.assertEqual(self.receive_job(link), (0, b'["n"]\n[1]\n{}\n', b""))

    def test_the_supervisor_checks_the_token_of_a_frame(self) -> None:
        self.host("G", more=[{**entry("limited", "write"), "branches": ["dev"]}])
        write = "CREATE (:Smuggled)"
        for data in (
            frame("RETURN 1", "unknown"),
            frame(write, "G-read", effect="rows"),
            frame(write, "limited", effect="rows"),
            frame("RETURN 1", "limited", branch="dev", at="main", operation="x", statements="[]"),
        ):
            self.assertEqual(self.link(data).receive()["error"]["data"]["code"], "PERMISSION")
        self.assertNotEqual(self.receive_job(self.link(frame(write, "G-read")))[0], 0)  # its effect is untrue
        self.assert_no_smuggled_write()

    def test_a_malformed_frame_closes_its_connection(self) -> None:
        self.host("G")
        good = frame("RETURN 1" + SMUGGLED)
        cases = {
            "no length": patched(good, 4, "=I", 0),
            "a part of a header": patched(good, 4, "=I", STATEMENT.size - 1),
            "ends within a text": patched(good, 4, "=I", good.index(SMUGGLED.encode())),
            "bytes after its texts": patched(good, 4, "=I", len(good)) + b"\n",
            "a text beyond its end": patched(good, FIRST_LENGTH, "=I", 2**32 - 1),
            "no NUL": good[:-2] + b"x\n",
            "an early NUL": frame("RETURN 1\0"),
            "not UTF-8": frame(b"RETURN '\xff'"),
            "an unknown flag": patched(good, FLAGS, "=H", 8),
            "no token": frame("RETURN 1", None),
            "statements that are not JSON": frame("RETURN 1", at="head", operation="x", statements="[{"),
        }
        for name, data in cases.items():
            with self.subTest(name):
                self.assertIsNone(self.link(data + SMUGGLED.encode()).receive())
        link = self.link(frame(SMUGGLED * (2 * LINE_MAX // len(SMUGGLED))))
        self.assertEqual(link.receive()["error"]["data"]["code"], "RESOURCE_LIMIT")
        self.assertIsNone(link.receive())
        self.assert_no_smuggled_write()

    def test_the_rest_of_a_frame_with_too_many_descriptors_is_not_read(self) -> None:
        self.host("G")
        data, link = frame("RETURN 1\n" + SMUGGLED), self.link()
        with open(self.path("log")) as file, contextlib.suppress(BrokenPipeError):
            socket.send_fds(link.socket, [data[: STATEMENT.size]], [file.fileno()] * (DESCRIPTORS_MAX + 1))
            link.socket.sendall(data[STATEMENT.size :])
        self.assertEqual(link.receive()["error"]["data"]["code"], "RESOURCE_LIMIT")
        self.assertIsNone(link.receive())
        self.assert_no_smuggled_write()

    def test_the_gateway_replaces_a_link_whose_frame_was_refused(self) -> None:
        self.host("G")
        client = self.bare()
        limits = resource.prlimit(self.server.pid, resource.RLIMIT_NOFILE)

        def is_refused() -> bool:
            """A large statement brings a descriptor, for which the supervisor has no room."""
            client.ask(RUN, "RETURN 1", {}, {})  # opens the link
            client.ask(DISCARD, {"n": -1})
            resource.prlimit(self.server.pid, resource.RLIMIT_NOFILE, (0, limits[1]))
            client.socket.sendall(message(RUN, "RETURN size($text)", {"text": "long" * 20000}, {}))
            select.select([client.socket], [], [], 2)  # no reply comes if the link was idle for too long
            resource.prlimit(self.server.pid, resource.RLIMIT_NOFILE, limits)
            tag, fields = client.receive()
            if tag == SUCCESS:
                client.ask(DISCARD, {"n": -1})
            return tag == FAILURE and b"descriptors" in fields

        self.until("a frame is refused", is_refused)
        client.socket.sendall(message(RESET) + message(RUN, "RETURN 1", {}, {}))  # before the link is idle
        self.assertEqual([client.receive()[0], client.receive()[0]], [SUCCESS, SUCCESS])

    def test_lines_in_a_statement_are_no_requests(self) -> None:
        self.host("G")
        client = self.bare()
        comment = "/*" + SMUGGLED * 300 + "*/"
        for text in ("short", "long" * 20000):  # the second sends a descriptor with its frame
            self.assertEqual(client.ask(BEGIN, {"tx_metadata": {"message": SMUGGLED}})[0], SUCCESS)
            statement = f"CREATE (n:N {{text: $text}}) {comment} RETURN n.text"
            self.assertEqual(client.ask(RUN, statement, {"text": text + SMUGGLED}, {})[0], SUCCESS)
            tag, row = client.ask(PULL, {"n": -1})
            self.assertEqual(tag, RECORD)
            self.assertEndsWith(row, (text + SMUGGLED).encode())
            self.assertEqual(client.receive()[0], SUCCESS)
            self.assertEqual(client.ask(COMMIT)[0], SUCCESS)
        self.assert_no_smuggled_write()


if __name__ == "__main__":
    main()
