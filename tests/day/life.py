"""A day in the life of one graph: loaders, small writers, readers, a sync, optimize and gc at once, with kills.

    python -m day.life GRAPH DIRECTORY [--accounts N] [--rounds N] ...

It creates the graph, keeps its inputs in the directory, and prints each actor's figures and the problems as JSON.

The director forks the actors (actors.py), which report the beginning and the result of each step on a pipe. It kills
actors in the middle of steps, and starts successors that repeat those steps. Afterwards it checks all results against
a model (model.py). The day ends when every actor has done its rounds and had its kills, so no outcome depends on time.
"""

import argparse
import contextlib
import dataclasses
import json
import mmap
import os
import random
import selectors
import signal
import sys
import time
import traceback
from collections import Counter

import sluice
from day import model
from day.actors import ACTORS, OPENING, Step
from support.program import TIMEOUT, become_subreaper, descendants, end_of_orphans

TRIES = 20  # of one step
SHORTEST_REACH = 0.001  # seconds; a shorter step may have ended before the director can time a kill


@dataclasses.dataclass(frozen=True)
class Plan:
    accounts: int = 2000
    rounds: int = 3  # steps of each actor, at least
    kills: int = 1  # of each actor, spread over the rounds
    small_pause: float = 0.02  # mean seconds between the steps of a small writer or reader
    job_pause: float = 0.1
    seed: int = 0
    history: int = 0  # seconds that gc keeps; on S3, where readers pin nothing, a longer read may fail


@dataclasses.dataclass
class Running:
    """The director's knowledge of an actor. Its steps before `step` are done."""

    name: str
    pid: int = 0
    step: int = 0
    unread: bytes = b""
    struck: bool = False  # in this step
    dying: bool = False  # until its successor starts
    kills: int = 0
    kill_at: float | None = None
    reach: float = 0.0  # seconds into a step within which a kill is tried
    failures: Counter = dataclasses.field(default_factory=Counter)


class Day:
    def __init__(self, path, folder, plan):
        self.path, self.folder, self.plan = path, folder, plan
        self.records, self.problems, self.seconds = [], [], 0.0
        self.actors = [Running(name) for name in ACTORS if name != OPENING]
        self._chance, self._pipes = random.Random(plan.seed), selectors.DefaultSelector()
        self._over = mmap.mmap(-1, 1)  # shared with the actors

    def _step(self, name, number):
        return Step(name, number, self.plan.accounts, self.plan.seed, self.plan.history)

    def changes_of(self, name, number):
        return ACTORS[name].changes(self._step(name, number))

    # ---- an actor's process ----

    def _perform(self, graph, name, number, report):
        """A failed step is repeated, as a program would after a retryable error. Its wait includes all tries."""
        call = ACTORS[name].prepare(graph, self._step(name, number), self.changes_of(name, number), self.folder)
        began = time.monotonic()
        report({"begins": number})
        for _ in range(TRIES):
            try:
                result = call()
                return report({"actor": name, "step": number, "began": began, "ended": time.monotonic(), **result})
            except sluice.SluiceError as error:
                report({"failed": error.code, "text": str(error)})
                if not error.retryable:
                    raise
        raise RuntimeError(f"step {number} failed {TRIES} times")

    def _act(self, actor, pipe):
        def report(message):
            os.write(pipe, json.dumps(message).encode() + b"\n")  # atomic, so a kill leaves no part of a line

        pause = self.plan.small_pause if ACTORS[actor.name].small else self.plan.job_pause
        chance = random.Random(f"{self.plan.seed} {actor.name} {actor.step}")
        try:
            with sluice.Graph.open(self.path) as graph:
                for number in range(actor.step, sys.maxsize):
                    self._perform(graph, actor.name, number, report)
                    wake = time.monotonic() + chance.uniform(0, 2 * pause)
                    while not self._over[0] and time.monotonic() < wake:
                        time.sleep(min(max(wake - time.monotonic(), 0), 0.1))
                    if self._over[0]:
                        return 0
        except Exception:
            report({"problem": traceback.format_exc()[-1500:]})
        return 1

    # ---- the director ----

    def _start(self, actor):
        reading, writing = os.pipe()
        actor.pid, actor.dying = os.fork(), False
        if actor.pid == 0:
            status = 1
            try:
                for other in (reading, *self._pipes.get_map()):  # so that it fails at once without the director
                    os.close(other)
                status = self._act(actor, writing)
            finally:
                os._exit(status)
        os.close(writing)
        self._pipes.register(reading, selectors.EVENT_READ, actor)

    def _kill(self, actor, everything=False):
        """Kills the actor with its job's processes, or every other time one worker of the job."""
        os.kill(actor.pid, signal.SIGSTOP)  # it starts no other job meanwhile
        victims = [actor.pid, *descendants(actor.pid)]  # then the job's supervisor, and its workers
        if victims[2:] and not everything and self._chance.random() < 0.5:
            victims = [self._chance.choice(victims[2:])]
        for pid in victims:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        os.kill(actor.pid, signal.SIGCONT)
        actor.kills, actor.kill_at, actor.struck, actor.dying = actor.kills + 1, None, True, actor.pid in victims

    def _receive(self, actor, message):
        if "begins" in message:
            due = actor.kills < min(self.plan.kills, actor.step * (self.plan.kills + 1) // self.plan.rounds)
            if due and not (actor.struck or actor.dying):
                actor.kill_at = time.monotonic() + self._chance.uniform(0, actor.reach)
                if actor.reach < SHORTEST_REACH:
                    self._kill(actor)
        elif "failed" in message:
            actor.failures[message["failed"]] += 1
            print(f"{actor.name}, step {actor.step}: {message['text']}", file=sys.stderr)
        elif "problem" in message:
            self.problems.append(f"{actor.name}, step {actor.step}: {message['problem']}")
        else:
            self.records.append({**message, "struck": actor.struck})
            took = message["ended"] - message["began"]
            actor.reach = took if actor.kill_at is None else min(took, actor.reach) / 2  # it ended before its kill
            actor.step, actor.kill_at, actor.struck = message["step"] + 1, None, False

    def _read(self, pipe, actor):
        content = os.read(pipe, 1 << 16)
        *lines, actor.unread = (actor.unread + content).split(b"\n")
        for line in lines:
            self._receive(actor, json.loads(line))
        if content:
            return
        self._pipes.unregister(pipe)
        os.close(pipe)
        status = os.waitstatus_to_exitcode(os.waitpid(actor.pid, 0)[1])
        actor.kill_at = None
        if status == -signal.SIGKILL and actor.dying:
            self._start(actor)
        elif status != 0:
            self.problems.append(f"{actor.name} exited with {status}")

    def _direct(self):
        progress = {}  # of each actor: its step, and when it reached that
        while self._pipes.get_map() and not self.problems:
            now, live = time.monotonic(), [key.data for key in self._pipes.get_map().values()]
            for actor in live:
                if progress.setdefault(actor.name, (actor.step, now))[0] != actor.step:
                    progress[actor.name] = actor.step, now
                elif now > progress[actor.name][1] + TIMEOUT:
                    self.problems.append(f"{actor.name}, step {actor.step}: no result within {TIMEOUT} s")
                if actor.kill_at is not None and actor.kill_at <= now:
                    self._kill(actor)
            if all(actor.step >= self.plan.rounds and actor.kills >= self.plan.kills for actor in self.actors):
                self._over[0] = 1
            wake = min([now + 1, *(actor.kill_at for actor in live if actor.kill_at is not None)])
            for key, _ in self._pipes.select(max(wake - time.monotonic(), 0)):
                self._read(key.fd, key.data)

    def run(self):
        """Lives the day, and checks it."""
        become_subreaper()
        with sluice.Graph.create(self.path, model.SCHEMA) as graph:
            self._perform(graph, OPENING, 0, lambda message: self._receive(Running(OPENING), message))
        began = time.monotonic()
        try:
            for actor in self.actors:
                self._start(actor)
            self._direct()
        finally:
            for key in list(self._pipes.get_map().values()):
                self._kill(key.data, everything=True)
                os.close(key.fd)
            self._pipes.close()
            self.problems += [f"process {pid} was left running" for pid in end_of_orphans()]
        self.seconds = time.monotonic() - began
        if not self.problems:
            with sluice.Graph.open(self.path) as graph:
                graph.recover()
                graph.gc(keep=1)
                graph.verify()
                self.problems = model.check(graph, self.records, self.changes_of)
        return self

    def figures(self):
        """For each actor. Its longest wait is that of a step in which it was not killed."""
        figures = {}
        for actor in self.actors:
            own = [record for record in self.records if record["actor"] == actor.name]
            waits = [record["ended"] - record["began"] for record in own if not record["struck"]]
            figures[actor.name] = {
                "steps": len(own), "rate": len(own) / self.seconds,
                "rows": sum(record.get("rows", 0) for record in own) / self.seconds,
                "longest wait": max(waits, default=0), "restarts": sum(record.get("restarts", 0) for record in own),
                "kills": actor.kills, "failures": dict(actor.failures)}
        return figures

    def table(self):
        line = "{:12}{:>8}{:>10}{:>12}{:>15}{:>10}{:>7}  {}".format
        lines = [line("actor", "steps", "steps/s", "rows/s", "longest wait", "restarts", "kills", "failures")]
        for name, its in self.figures().items():
            lines.append(line(name, its["steps"], f"{its['rate']:.1f}", f"{its['rows']:.0f}",
                              f"{its['longest wait']:.3f} s", its["restarts"], its["kills"], its["failures"] or 0))
        return "\n".join(lines)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("path", metavar="GRAPH")
    parser.add_argument("folder", metavar="DIRECTORY")
    for name, default in dataclasses.asdict(Plan()).items():
        parser.add_argument("--" + name.replace("_", "-"), type=type(default), default=default)
    options = vars(parser.parse_args())
    day = Day(options.pop("path"), options.pop("folder"), Plan(**options)).run()
    print(json.dumps({"actors": day.figures(), "problems": day.problems}))
    print(day.table(), *day.problems[:10], sep="\n", file=sys.stderr)
    return 1 if day.problems else 0


if __name__ == "__main__":
    sys.exit(main())
