#!/usr/bin/env python3
"""The command follows a feed across connections that break inside a line or an Arrow message."""

import json
import signal
import socket
import subprocess
import threading
from collections.abc import Iterator

import pyarrow.ipc
from gateway import ApiTest
from serving import insert
from support.program import TIMEOUT, main


class FeedCuts(ApiTest):
    def cutting_proxy(self, marks: list[bytes]) -> str:
        """Each connection ends just after the next mark of its reply. Returns the graph's URL."""
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))

        def relay(client: socket.socket, mark: bytes | None) -> None:
            with client, socket.create_connection(("127.0.0.1", self.port)) as host:
                request = b""
                while not request.endswith(b"}"):
                    request += client.recv(65536)
                host.sendall(request)
                seen = b""
                while piece := host.recv(65536):
                    sent, seen = len(seen), seen + piece
                    if mark and mark in seen:
                        client.sendall(seen[sent : seen.index(mark) + len(mark)])
                        return
                    client.sendall(piece)

        def accept() -> None:
            try:
                while True:
                    arguments = (listener.accept()[0], marks.pop(0) if marks else None)
                    threading.Thread(target=relay, args=arguments, daemon=True).start()
            except OSError:
                return  # the test is over

        threading.Thread(target=accept, daemon=True).start()
        return f"http://127.0.0.1:{listener.getsockname()[1]}/G"

    def follow(self, url: str, *words: str) -> subprocess.Popen[bytes]:
        command = self.start("changes", url, "--follow", *words, env={"SLUICE_TOKEN": "G-read"})
        self.addCleanup(lambda: (command.kill(), command.communicate()))
        return command

    def test_an_arrow_feed_is_one_stream_across_cuts_and_restarts(self) -> None:
        self.host("G")
        self.ok("POST", "mutate", insert(0))
        marks = [b"", b'{"id":1}']
        command = self.follow(self.cutting_proxy(marks), "--format", "arrow")
        stream = pyarrow.ipc.open_stream(command.stdout)

        def keys() -> Iterator[int]:
            for batch in stream:
                yield from (json.loads(key)["key"] for key in batch["key"].to_pylist() if key)

        seen = keys()
        self.assertEqual(next(seen), 0)
        self.ok("POST", "mutate", insert(1))
        self.assertEqual((next(seen), marks), (1, []))
        for key, number in ((2, signal.SIGTERM), (3, signal.SIGKILL)):
            self.server.send_signal(number)
            self.server.wait(TIMEOUT)
            self.assertEqual(self.say(self.mutate(insert(key))).code, 0)
            self.serve()
            self.assertEqual(next(seen), key)
        command.send_signal(signal.SIGINT)
        self.assertEqual(list(seen), [])
        self.assertIn(b"resuming", command.communicate(timeout=TIMEOUT)[1])

    def test_a_backlog_that_is_cut_off_is_resumed(self) -> None:
        self.host("G")
        self.ok("POST", "mutate", insert(*range(100)))
        marks = [b'"key":50']
        command = self.follow(self.cutting_proxy(marks))
        lines = [json.loads(command.stdout.readline()) for _ in range(101)]
        self.assertCountEqual([line["key"] for line in lines if line["change"] == "insert"], range(100))
        self.assertEqual(marks, [])


if __name__ == "__main__":
    main()
