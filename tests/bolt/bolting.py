"""A host that serves open graphs over Bolt on a free loopback port, with tokens named GRAPH-ROLE; and a bare client."""

import json
import os
import shutil
import socket
import struct
import sys
from typing import Any

sys.path.insert(0, os.path.join(os.environ["SLUICE_SOURCE_DIR"], "tests/serve"))

from gateway import ROLES, ApiTest, entry  # noqa: E402
from support.program import TIMEOUT  # noqa: E402

CLIENTS = os.path.join(os.environ["SLUICE_SOURCE_DIR"], "build/bolt-clients")
HELLO, RESET, RUN, BEGIN, COMMIT, DISCARD, PULL, LOGON, LOGOFF = 0x01, 0x0F, 0x10, 0x11, 0x12, 0x2F, 0x3F, 0x6A, 0x6B
SUCCESS, RECORD, IGNORED, FAILURE = 0x70, 0x71, 0x7E, 0x7F
ENDLESS = "UNWIND range(1, 100000) AS a UNWIND range(1, 100000) AS b WITH a + b AS c WHERE c < 0 "


def pack(value: Any) -> bytes:
    """Integers, strings and maps, each in its widest form; bytes are packed already."""
    if isinstance(value, int):
        return b"\xcb" + struct.pack(">q", value)
    if isinstance(value, str):
        return b"\xd2" + struct.pack(">I", len(value.encode())) + value.encode()
    if isinstance(value, dict):
        return b"\xda" + struct.pack(">I", len(value)) + b"".join(pack(key) + pack(item) for key, item in value.items())
    return bytes(value)


def message(tag: int, *fields: Any) -> bytes:
    body = bytes([0xB0 + len(fields), tag]) + b"".join(map(pack, fields))
    chunks = [body[at : at + 65535] for at in range(0, len(body), 65535)]
    return b"".join(struct.pack(">H", len(chunk)) + chunk for chunk in [*chunks, b""])


class Bare:
    """For what no driver sends. Responses stay packed."""

    def __init__(self, port: int, offer: bytes = b"\0\4\4\5") -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), TIMEOUT)
        self.file = self.socket.makefile("rb")
        self.socket.sendall(b"\x60\x60\xb0\x17" + offer.ljust(16, b"\0"))
        self.version = self.file.read(4)

    def receive(self) -> tuple[int | None, bytes]:
        """The tag and the fields; None once the host has closed the connection."""
        body = b""
        try:
            while size := int.from_bytes(self.file.read(2), "big"):
                body += self.file.read(size)
        except ConnectionResetError:
            pass
        return (body[1], body[2:]) if body else (None, b"")

    def ask(self, tag: int, *fields: Any) -> tuple[int | None, bytes]:
        self.socket.sendall(message(tag, *fields))
        return self.receive()

    def close(self) -> None:
        self.file.close()
        self.socket.close()


class BoltTest(ApiTest):  # type: ignore[misc]
    def configure_bolt(self, *names: str, more: Any = (), host: Any = None, graph: Any = None, **bolt: Any) -> None:
        graphs = [
            {"path": name, "tokens": [*(entry(f"{name}-{role}", role) for role in ROLES), *more], **(graph or {})}
            for name in names
        ]
        self.configure(*graphs, bolt={"listen": f"127.0.0.1:{self.port}", **bolt}, http=self.http_path, **(host or {}))

    def host(self, *names: str, **settings: Any) -> None:
        self.assertEqual(self.say(self.start("init", names[0], "--open")).code, 0)
        for name in names[1:]:
            shutil.copytree(self.path(names[0]), self.path(name))
        self.configure_bolt(*names, **settings)
        self.serve()

    def command(self, *words: str) -> Any:
        result = self.say(self.start(*words, "--json"))
        self.assertEqual(result.code, 0, result.out + result.err)
        return [json.loads(line) for line in result.out.splitlines()]

    def bare(self, token: str | None = "G-admin") -> Bare:
        client = Bare(self.port)
        self.addCleanup(client.close)
        if token:
            self.assertEqual(client.ask(HELLO, {})[0], SUCCESS)
            self.assertEqual(client.ask(LOGON, {"credentials": token})[0], SUCCESS)
        return client

    def running(self) -> int:
        return sum(job["state"] in ("running", "cancelling") for job in self.jobs())
