"""A TCP relay on loopback that delays or fails HTTP requests. It parses nothing, so it costs little CPU time."""

import asyncio
import collections
import multiprocessing
import random
import socket
from typing import Any

METHODS = (b"GET /", b"PUT /", b"HEAD /", b"POST /", b"DELETE /")
REFUSAL = b"HTTP/1.1 503 Slow Down\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"


class Replies(asyncio.Protocol):
    def __init__(self, client: asyncio.Transport, relay: Relay) -> None:
        self.client, self.relay = client, relay

    def data_received(self, data: bytes) -> None:
        self.relay.fetched.value += len(data)
        if not self.client.is_closing():
            self.client.write(data)

    def connection_lost(self, error: Exception | None) -> None:
        self.client.close()


class Requests(asyncio.Protocol):
    def __init__(self, relay: Relay) -> None:
        self.relay, self.loop = relay, asyncio.get_running_loop()
        self.held: collections.deque[bytes] = collections.deque()  # timers that are due together fire in any order

    def connection_made(self, client: Any) -> None:
        self.client, self.has_refused = client, False
        connecting = self.loop.create_connection(
            lambda: Replies(client, self.relay), "127.0.0.1", self.relay.upstream)
        self.server = self.loop.create_task(connecting)

    def data_received(self, data: bytes) -> None:
        self.relay.requests.value += data.startswith(METHODS)
        if data.startswith(METHODS) and random.random() < self.relay.failing.value:
            self.has_refused = True
            self.loop.call_later(self.relay.seconds.value, self.client.write, REFUSAL)
        if data and self.has_refused:
            return
        self.held.append(data)
        self.loop.call_later(self.relay.seconds.value, self.server.add_done_callback, self.forward)

    def connection_lost(self, error: Exception | None) -> None:
        self.data_received(b"")

    def forward(self, connected: asyncio.Future[Any]) -> None:
        server, data = connected.result()[0], self.held.popleft()
        if data and not server.is_closing():
            server.write(data)
        else:
            server.close()


class Relay:
    """Runs in its own process. `seconds.value` sets the delay, and `requests.value` counts.

    `fetched.value` counts the bytes of the replies, with their headers. `failing.value` is the share that gets 503.
    """

    def __init__(self, upstream: int) -> None:
        context = multiprocessing.get_context("fork")
        self.upstream, self.seconds, self.requests = upstream, context.RawValue("d", 0), context.RawValue("q", 0)
        self.fetched, self.failing = context.RawValue("q", 0), context.RawValue("d", 0)
        with socket.create_server(("127.0.0.1", 0), backlog=1024) as listener:
            listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.endpoint = f"http://127.0.0.1:{listener.getsockname()[1]}"
            self.process = context.Process(target=lambda: asyncio.run(self.serve(listener)), daemon=True)
            self.process.start()

    async def serve(self, listener: socket.socket) -> None:
        server = await asyncio.get_running_loop().create_server(lambda: Requests(self), sock=listener, backlog=1024)
        await server.serve_forever()

    def close(self) -> None:
        self.process.kill()
        self.process.join()
