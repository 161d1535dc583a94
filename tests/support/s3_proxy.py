"""A loopback HTTP proxy in front of an S3 server, which records requests and injects faults.

`proxy.rule(request)` is called for each request, on its connection's thread, so it may also block. It returns:

    None                 forward the request
    "drop-request"       close the connection; the server sees nothing
    "drop-reply"         forward it, then close the connection
    "cut-reply"          forward it, and close the connection in the middle of the reply's body
    "flip-reply"         forward it, and invert every byte of the reply's body
    "late"               close the connection, and keep the request until deliver_late()
    "stall"              the same, but wait for the client to close it. One that waits for 30 s gets its answer
    "stall-and-land"     wait likewise, and then forward it at about the time of the client's next try
    "repeat"             forward it twice, and return the second reply
    "ignore-conditions"  forward it without If-Match and If-None-Match
    "ignore-token"       forward it without its session token
    a function           forward it, and call the function in the middle of the reply's body
    (status, code)       answer with this S3 error; the server sees nothing. A third item is a dict of headers

`proxy.background` is a second rule, for the requests that the first would forward.
"""

import http.client
import http.server
import select
import ssl
import sys
import threading
import time
from dataclasses import dataclass
from urllib.parse import unquote

from support.s3 import environment, send, sign

IGNORED = {"ignore-conditions": ("if-match", "if-none-match"), "ignore-token": ("x-amz-security-token",)}


@dataclass
class Request:
    method: str
    target: str
    headers: dict  # names in lower case
    body: bytes

    @property
    def key(self):
        """Empty for a request to the bucket, such as a listing."""
        return unquote(self.target.partition("?")[0][1:].partition("/")[2])

    @property
    def conditional(self):
        return "if-match" in self.headers or "if-none-match" in self.headers


def in_turn(*faults, when=lambda request: True):
    """A rule that gives one fault after another to the requests that `when` selects, and then none."""
    left = iter(faults)
    return lambda request: next(left, None) if when(request) else None


def unwell(dice):
    """A rule that fails 5% of the requests, and stalls one in 200, but none within five seconds of another."""
    failures = ((503, "SlowDown"), (503, "SlowDown"), (500, "InternalError"), "drop-request", "drop-reply")
    next_stall = 0

    def rule(request):
        nonlocal next_stall
        if dice.random() < 0.005 and time.monotonic() >= next_stall:
            next_stall = time.monotonic() + 5
            return dice.choice(("stall", "stall-and-land"))
        return dice.choice(failures) if dice.random() < 0.05 else None

    return rule


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def relay(self):
        proxy, length = self.server, int(self.headers.get("content-length", 0))
        headers = {name.lower(): value for name, value in self.headers.items() if name.lower() != "expect"}
        request = Request(self.command, self.path, headers, self.rfile.read(length))
        self.close_connection = True
        if len(request.body) < length:
            return
        proxy.requests.append(Request(request.method, request.target, headers, b""))
        fault = proxy.rule(request) if proxy.rule else None
        if fault is None and proxy.background:
            fault = proxy.background(request)
        if fault in ("stall", "stall-and-land") and select.select([self.connection], [], [], 30)[0]:
            if fault == "stall":
                proxy.late.append(request)
            else:
                time.sleep(0.025)  # the mean of the client's random pause
                proxy.forward(request)
            return
        if fault == "late":
            proxy.late.append(request)
        if fault in ("late", "drop-request"):
            return
        if isinstance(fault, str) and fault in IGNORED:
            request.headers = sign(
                self.command, self.path, {k: v for k, v in headers.items() if k not in IGNORED[fault]}
            )
        if fault == "repeat":
            proxy.forward(request)
        if isinstance(fault, tuple):  # like Amazon's, the message echoes the request
            body = f"<Error><Code>{fault[1]}</Code><Message>{headers}</Message></Error>".encode()
            status, reply_headers = fault[0], [("Content-Length", str(len(body))), *dict(*fault[2:]).items()]
        else:
            status, reply_headers, body = proxy.forward(request)
        if fault == "flip-reply":
            body = body.translate(bytes(range(255, -1, -1)))
        proxy.reply_sizes.append(len(body))
        if callable(fault):
            self.reply(status, reply_headers, body, cut=True)
            fault()
            self.wfile.write(body[len(body) // 2 :])
        elif fault != "drop-reply":
            self.reply(status, reply_headers, body, cut=fault == "cut-reply")

    def reply(self, status, headers, body, cut):
        self.send_response_only(status)
        for name, value in headers:
            if name.lower() not in ("connection", "transfer-encoding"):
                self.send_header(name, value)
        if not any(name.lower() == "content-length" for name, _ in headers):
            self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body[: len(body) // 2] if cut else body)
        self.close_connection = cut

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = relay

    def log_message(self, *_):
        pass


class FaultProxy(http.server.ThreadingHTTPServer):
    """With `certificate` (a PEM file that also holds the key) it speaks TLS, as localhost."""

    request_queue_size = 128

    def __init__(self, server, rule=None, certificate=None):
        super().__init__(("127.0.0.1", 0), Handler)
        self.upstream, self.rule, self.requests, self.late = server.port, rule, [], []
        self.background = None
        self.reply_sizes = []  # of the bodies
        self.endpoint = f"{'https://localhost' if certificate else 'http://127.0.0.1'}:{self.server_address[1]}"
        self.environment = environment(self.endpoint)
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate)
            self.socket = context.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def forward(self, request):
        return send(self.upstream, request.method, request.target, request.headers, request.body)

    def deliver_late(self):
        """Sends the requests that were held back; returns their statuses."""
        statuses = []
        while self.late:
            statuses.append(self.forward(self.late.pop(0))[0])
        return statuses

    def handle_error(self, request, client_address):
        if not isinstance(sys.exc_info()[1], (OSError, http.client.HTTPException)):  # a killed client or server
            super().handle_error(request, client_address)

    def close(self):
        self.shutdown()
        self.server_close()
