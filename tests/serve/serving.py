"""A supervisor for tests: started over graphs in the test's folder, spoken to through the program and through its socket."""

import array
import json
import os
import shutil
import signal
import socket
import struct
import tempfile
import time

from support.clock import ClockTest
from support.program import TIMEOUT, end_of_orphans, process_state, workers
from support.waiting import has_killed_children, until

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "v": "string?"}}}, "edges": {}}


def insert(*keys):
    return "".join('{"op": "insert", "node": "P", "set": {"id": %d, "v": "x"}}\n' % key for key in keys)


class Connection:
    """One connection to the control socket."""

    def __init__(self, path):
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        try:
            self.socket.connect(path)  # waits for its turn, as it would not with a time-out
            # who called listen(); a child of a killed supervisor may keep its socket for a moment
            self.listener = struct.unpack("3i", self.socket.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[0]
            self.socket.settimeout(TIMEOUT)
        except OSError:
            self.socket.close()
            raise
        self.file = self.socket.makefile("rb")

    def send(self, method, request=1, descriptors=(), **params):
        self.send_params(method, params, request, descriptors)

    def submit(self, graph, operation, request, descriptors=(), **params):
        self.send_params("submit", {"graph": graph, "operation": operation, "request": request, **params}, 1, descriptors)
        return self

    def send_params(self, method, params, request, descriptors):
        line = json.dumps({"jsonrpc": "2.0", "id": request, "method": method, "params": params}).encode() + b"\n"
        rights = [(socket.SOL_SOCKET, socket.SCM_RIGHTS, array.array("i", descriptors))] if descriptors else []
        self.socket.sendmsg([line], rights)

    def receive(self):
        """The next document; None when the supervisor has closed the connection."""
        try:
            line = self.file.readline()
        except ConnectionResetError:
            return None
        return json.loads(line) if line else None

    def ask(self, method, **params):
        self.send(method, **params)
        return self.receive()

    def close(self):
        self.file.close()
        self.socket.close()


class ServeTest(ClockTest):
    def setUp(self):
        super().setUp()
        self.server = None
        self.made = None
        self.addCleanup(self.leave_nobody)
        self.sockets = tempfile.mkdtemp(prefix="sluice-", dir="/tmp")  # the path of a socket is short, that of a build may be long
        self.addCleanup(shutil.rmtree, self.sockets, ignore_errors=True)
        self.socket_path = os.path.join(self.sockets, "s")
        self.http_path = os.path.join(self.sockets, "http")

    def leave_nobody(self):
        if self.server and self.server.poll() is None:
            self.server.kill()
            self.server.communicate()
        end_of_orphans()

    def graphs(self, *names):
        for name in names:
            if not self.made:
                self.init(SCHEMA, name)
                self.made = name
            else:
                shutil.copytree(self.path(self.made), self.path(name))

    def configure(self, *graphs, **more):
        """A graph is a name, or a dict of what is configured for it.

        A removed tenant is deleted at once, unless the test gives `keep_removed`, or None for the host's default.
        """
        if "directory" in more and more.setdefault("keep_removed", "0s") is None:
            del more["keep_removed"]
        entries = [{"path": graph} if isinstance(graph, str) else graph for graph in graphs]
        self.write("c.json", {"socket": self.socket_path, "workers": 2, "stopped_seconds": 0, "graphs": entries, **more})

    def serve(self, *flags, **options):
        """Starts the supervisor and waits until it listens."""
        with open(self.path("log"), "ab") as log:
            self.server = self.start("serve", "--config", "c.json", *flags, stdout=log, stderr=log, **options)
        deadline = time.monotonic() + TIMEOUT
        while time.monotonic() < deadline:
            self.assertIsNone(self.server.poll(), self.read("log"))
            try:
                connection = self.connect()
                connection.close()
                if connection.listener == self.server.pid:
                    return
            except OSError:
                pass
            time.sleep(0.005)
        self.fail("the supervisor does not listen")

    def connect(self):
        return Connection(self.socket_path)

    def status(self, **more):
        connection = self.connect()
        answer = connection.ask("status", **more)["result"]
        connection.close()
        return answer

    def fetch(self, path):
        """The status and body of a monitoring page."""
        with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as connection, connection.makefile("rb") as answer:
            connection.settimeout(TIMEOUT)
            connection.connect(self.http_path)
            connection.sendall(b"GET %s HTTP/1.0\r\n\r\n" % path.encode())
            head, _, body = answer.read().decode().partition("\r\n\r\n")
        return int(head.split()[1]), body

    def graph_status(self, name):
        return [graph for graph in self.status()["graphs"] if graph["name"] == name][0]

    def jobs(self):
        connection = self.connect()
        answer = connection.ask("list")["result"]["jobs"]
        connection.close()
        return answer

    def until(self, what, condition, step=0, pause=0.005):
        """Polls while the supervisor runs. With `step`, each failed poll advances a held clock by so many seconds."""
        def holds():
            if condition():
                return True
            self.assertIsNone(self.server.poll(), self.read("log"))
            if step and self.clock.held:
                self.clock.advance(step)
            return False

        until(what, holds, pause)

    def await_rest(self):
        """Waits until the host has done all that is due (host/socket/rest.c), and has reaped what the test has killed."""
        self.until("killed children are reaped", lambda: not has_killed_children(self.server.pid))
        connection = self.connect()
        answer = connection.ask("await_rest")
        connection.close()
        self.assertIn("result", answer)

    def elapse(self, seconds):
        """Lets a host at rest do the work that becomes due after so long."""
        self.await_rest()
        self.clock.advance(seconds)
        self.await_rest()

    def end(self, signal_number=signal.SIGTERM, code=0):
        """Ends the supervisor and sees that nobody is left."""
        self.server.send_signal(signal_number)
        self.finish(self.server)
        self.assertEqual(self.server.returncode, code, self.read("log"))
        self.assertEqual(end_of_orphans(), [])
        log = self.read("log")
        for bad in ("Sanitizer", "runtime error:", "assertion failed"):
            self.assertNotIn(bad, log)

    def mutate(self, text, graph="G", **options):
        """Starts a mutation; its records come from a file."""
        name = "m%d.jsonl" % len(os.listdir(self.folder))
        self.write(name, text)
        return self.start("mutate", graph, name, "--json", **options)

    def say(self, process):
        """The end of a client of the supervisor, whose other children are none of its own."""
        out, err = process.communicate(timeout=TIMEOUT)
        from support.program import Result
        return Result(process.returncode, out.decode(), err.decode())

    def stopped(self):
        return self.stopped_worker(self.server)

    def keys(self, graph="G"):
        result = self.say(self.start("scan", graph, "P", "--json"))
        self.assertEqual(result.code, 0, result.err)
        return sorted(row["id"] for row in result.lines)


__all__ = ["ServeTest", "SCHEMA", "insert", "Connection", "process_state", "workers"]
