"""A proxy on loopback between the browser and a server, which holds or loses the requests that a test names."""

import contextlib
import http.client
import http.server
import threading
from typing import Any

from support.program import TIMEOUT

BROKEN = b"HTTP/1.1 200 OK\r\nContent-Type: application/vnd.sluice.events\r\nContent-Length: 99\r\n\r\n0\n"


class Relay(http.server.ThreadingHTTPServer):
    """`fault` applies to the next write, or with `to_all` to every request. It is one of these:

    "refuse"   answers 502 without passing the request on
    "hold"     passes it on once `released` is set
    "delay"    passes it on at once, and the reply once `released` is set
    "lose"     waits for the server's reply, and breaks off its own
    "die"      the same, and then refuses every request
    "leave"    breaks off its reply as soon as the server has the request
    """

    def __init__(self, target: int) -> None:
        super().__init__(("127.0.0.1", 0), Passing)
        self.target, self.origin = target, f"http://127.0.0.1:{self.server_port}"
        self.released = threading.Event()
        self.fault, self.to_all = "", False
        self.keys: list[str] = []  # the operation ids of the writes
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def inject(self, fault: str, to_all: bool = False) -> None:
        self.released.clear()
        self.fault, self.to_all = fault, to_all

    def mend(self) -> None:
        self.fault, self.to_all = "", False
        self.released.set()

    def close(self) -> None:
        self.mend()
        self.shutdown()
        self.server_close()


class Passing(http.server.BaseHTTPRequestHandler):
    server: Relay

    def log_message(self, *_: Any) -> None:
        """The tests check what the page shows."""

    def do_GET(self) -> None:
        relay, key = self.server, self.headers["Idempotency-Key"]
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        fault = relay.fault if key or relay.to_all else ""
        if key and not relay.to_all:
            relay.fault = ""
        if key:
            relay.keys.append(key)
        if fault == "hold":
            relay.released.wait(TIMEOUT)
        with contextlib.suppress(ConnectionError):  # the page has ended a read, or the test the server
            if fault == "refuse":
                self.send_error(502)
            else:
                self.pass_on(body, fault)

    do_POST = do_GET  # noqa: N815

    def pass_on(self, body: bytes, fault: str) -> None:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.server.target, TIMEOUT)) as connection:
            connection.request(self.command, self.path, body, dict(self.headers))
            response = connection.getresponse()
            content = b"" if fault == "leave" else response.read()
        if fault == "delay":
            self.server.released.wait(TIMEOUT)
        if fault == "die":
            self.server.inject("refuse", to_all=True)
        if fault in ("lose", "die", "leave"):
            self.wfile.write(BROKEN)
            return
        self.send_response(response.status)
        self.send_header("Content-Type", response.headers["Content-Type"])
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)
