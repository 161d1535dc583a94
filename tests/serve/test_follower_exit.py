#!/usr/bin/env python3
"""`changes --follow` through a host ends as a direct follower does, and names the cursor that resumes it."""

import json
import os
import re
import signal
import subprocess

import pyarrow.ipc
from gateway import ApiTest
from serving import insert
from support.program import TIMEOUT, main


class FollowerExit(ApiTest):
    def setUp(self) -> None:
        super().setUp()
        self.graphs("G")
        os.mkdir(self.path("away"))  # where the name G is no directory, so that the host answers
        self.configure_api("G")
        self.serve()
        self.environment.update(SLUICE_TOKEN="G-read", SLUICE_SOCKET=self.socket_path)
        self.ok("POST", "mutate", insert(0))

    def followers(self) -> list[str]:
        return [job["job"] for job in self.jobs() if job["state"] == "running"]

    def follow(self, graph: str, *words: str) -> subprocess.Popen[bytes]:
        """Returns when the feed has passed its backlog."""
        self.until("earlier feeds end", lambda: not self.followers())
        before = len(self.jobs())
        command = subprocess.Popen(
            [self.program, "changes", graph, "--follow", *words],
            cwd=self.path("away"),
            env=self.environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
        )
        self.addCleanup(lambda: (command.kill(), command.wait()))
        self.until("it follows", lambda: [job["state"] for job in self.jobs()][before:] == ["done", "running"])
        self.assertEqual(len(self.followers()), 1)
        return command

    def cursor_of_head(self) -> str:
        return str(self.say(self.start("changes", "G")).lines[-1]["cursor"])

    def test_a_signal_ends_the_stream_and_prints_the_cursor(self) -> None:
        cursor = self.cursor_of_head()
        for graph in (self.url(), "G"):
            for form, number in (("jsonl", signal.SIGTERM), ("arrow", signal.SIGINT)):
                with self.subTest(graph=graph, form=form):
                    command = self.follow(graph, "--format", form)
                    command.send_signal(number)
                    out, err = command.communicate(timeout=TIMEOUT)
                    self.assertEqual((command.returncode, re.findall(r"cursor (\S+)", err.decode())), (0, [cursor]))
                    if form == "arrow":
                        self.assertEqual(pyarrow.ipc.open_stream(out).read_all()["cursor"][-1].as_py(), cursor)
                        self.assertEqual(out[-8:], b"\xff\xff\xff\xff\0\0\0\0")
                    else:
                        self.assertEqual(json.loads(out.splitlines()[-1])["cursor"], cursor)
        self.end()

    def test_a_closed_pipe_ends_a_quiet_feed(self) -> None:
        for graph in (self.url(), "G"):
            command = self.follow(graph)
            assert command.stdout
            command.stdout.close()
            said = self.finish(command)
            self.assertEqual(said.code, 0, said.err)
        self.end()

    def test_the_hint_after_a_lost_host_skips_no_change(self) -> None:
        for key, number in ((1, signal.SIGTERM), (2, signal.SIGKILL)):
            command = self.follow("G", "--since", "head")
            self.server.send_signal(number)
            self.server.wait(TIMEOUT)
            said = self.finish(command)
            self.assertNotEqual(said.code, 0)
            [cursor] = re.findall(r"hint: resume the feed with --since (\S+)", said.err)
            self.serve()
            self.ok("POST", "mutate", insert(key))
            changes = self.say(self.start("changes", "G", "--since", cursor)).lines
            self.assertEqual([change.get("key") for change in changes], [key, None])
        self.end()


if __name__ == "__main__":
    main()
