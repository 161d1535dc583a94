"""Tests control a host's time: the held clock, and the wait for a host at rest."""

import os
import select
import signal
import time
from typing import Any

from serving import ServeTest, insert
from support.program import TIMEOUT, main, process_state

MAINTAINED = {"path": "G", "maintenance": {"every_seconds": 1, "optimize": {"fragments": 9}, "gc": {"bytes": 1 << 30}}}


class Held(ServeTest):
    real_time = False

    def begin(self, graph: Any = "G", failpoint: str = "", **host: Any) -> None:
        self.graphs("G")
        self.configure(graph, **host)
        self.serve(env={"SLUICE_FAILPOINT": failpoint})

    def client(self) -> Any:
        client = self.connect()
        self.addCleanup(client.close)
        return client

    def check_rest_waits_for(self, pid: int) -> None:
        waiter = self.client()
        waiter.send("await_rest")
        self.assertEqual(select.select([waiter.socket], [], [], 0.1)[0], [])
        os.kill(pid, signal.SIGCONT)
        self.assertEqual(waiter.receive()["result"], {})

    def test_a_round_is_due_exactly_when_the_clock_has_moved_by_its_interval(self) -> None:
        self.begin(MAINTAINED)
        self.await_rest()
        for move, seconds, rounds, left in (
            (self.clock.advance, 0.99, 0, 0.01),
            (time.sleep, 0.05, 0, 0.01),
            (self.clock.advance, 0.01, 1, 1),
            (self.clock.skip, 1, 2, 1),
        ):
            move(seconds)
            self.await_rest()
            state = self.graph_status("G")["maintenance"]
            self.assertEqual((state["gc"]["nothing"], state["next_in_seconds"]), (rounds, left))
        self.end()

    def test_rest_waits_for_a_job_whose_deadline_no_step_reaches(self) -> None:
        self.begin({"path": "G", "deadline_seconds": TIMEOUT}, "gates.after=stop@1")
        self.client().submit("G", "mutate", {"text": insert(1)})
        runner = self.stopped()
        self.clock.advance(TIMEOUT + 1)
        self.check_rest_waits_for(runner)
        self.assertEqual([job["state"] for job in self.jobs()], ["done"])
        self.end()

    def test_rest_waits_for_a_backup(self) -> None:
        self.begin(directory="tenants", backup={"destination": "bk", "every_seconds": 1})
        self.await_rest()
        self.assertEqual(self.read("log").count("event=backup-ended code=OK"), 1)
        self.end()

    def test_rest_waits_for_killed_runners_but_not_for_a_feed(self) -> None:
        self.begin()
        self.client().submit("G", "changes", {"follow": True}, stream=True)
        self.until("it follows", lambda: self.graph_status("G")["running"])
        runners = {each["command"] == "changes": each["pid"] for each in self.status(detail=True)["processes"]}
        os.kill(runners[False], signal.SIGKILL)
        self.await_rest()
        self.assertEqual(process_state(runners[False]), "")
        self.client().ask("cancel", job=self.jobs()[0]["job"])
        self.await_rest()
        self.assertEqual(process_state(runners[True]), "")
        self.end()


class RealTime(ServeTest):
    real_time = True

    def test_the_clock_moves_by_itself(self) -> None:
        self.graphs("G")
        self.configure(MAINTAINED)
        self.serve()
        self.until("it moves", lambda: self.graph_status("G")["maintenance"].get("next_in_seconds", 1) < 1)
        self.end()


if __name__ == "__main__":
    main()
