"""A model of jobs on 32 processors, from a machine that has fewer.

Each job runs once with one worker, and once with 32 under SLUICE_TASK_TRACE. The model's time is the sum of:

- the supervisor's processor time until it has started the workers, and after the job;
- the leader's, outside its tasks;
- for each phase, the end of its last task, if each goes in order to the first idle worker;
- all other processor time, such as the start and exit of workers, divided by 32.

The speedup is the processor time with one worker, divided by that. It ignores waits for the disk and the limits of
memory bandwidth.
"""

import dataclasses
import heapq
import os
import subprocess
import tempfile
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from harness import bars, measure

WORKERS = 32
MEMORY = "32G"  # a limit, as on a machine of that size; about 5 GiB are used
JOBS = ("load", "index", "optimize", "load --index", "sync", "optimize with adjacency")
LIFE = ("load", "index", "sync", "optimize with adjacency")
ALL_FOUR = "load, index, sync and optimize together"


@dataclasses.dataclass
class Phase:
    name: str
    tasks: list[float]  # processor seconds, in order of index

    def seconds(self, workers: int) -> float:
        idle_at = [0.0] * workers
        for task in self.tasks:
            heapq.heapreplace(idle_at, idle_at[0] + task)
        return max(idle_at)


@dataclasses.dataclass
class Trace:
    phases: list[Phase]
    leader: float  # processor seconds outside its tasks
    watching: float  # the supervisor's, while the workers run

    @classmethod
    def read(cls, lines: Iterable[str]) -> Trace:
        phases: list[Phase] = []
        tasks: dict[int, float] = {}
        in_tasks: dict[str, float] = {}
        leader = watching = 0.0
        for line in lines:
            process, kind, name, number, begun, ended = line.split()
            seconds = (int(ended) - int(begun)) / 1e6
            if kind == "task":
                tasks[int(number)] = seconds
                in_tasks[process] = in_tasks.get(process, 0) + seconds
            elif kind == "phase":
                phases.append(Phase(name, [tasks[index] for index in range(int(number))]))
                tasks = {}
            elif kind == "watch":
                watching += seconds
            else:
                leader += int(ended) / 1e6 - in_tasks.get(process, 0)
        return cls(phases, leader, watching)

    def serial(self, supervisor: float) -> float:
        return supervisor - self.watching + self.leader

    def seconds(self, workers: int, total: float, supervisor: float) -> float:
        rest = total - self.serial(supervisor) - sum(sum(phase.tasks) for phase in self.phases)
        return self.serial(supervisor) + sum(phase.seconds(workers) for phase in self.phases) + max(rest, 0) / workers


def processor_seconds(words: Sequence[str], folder: str, env: dict[str, str]) -> tuple[float, float]:
    """Of all of a command's processes, and of its first one alone."""
    with tempfile.TemporaryFile(dir=folder) as errors:
        process = subprocess.Popen(
            words, cwd=folder, stdout=subprocess.DEVNULL, stderr=errors, env={**os.environ, **env}
        )
        os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOWAIT)
        with open(f"/proc/{process.pid}/schedstat") as file:
            own = int(file.read().split()[0]) / 1e9
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        errors.seek(0)
        if process.returncode != 0:
            raise measure.Failed(f"{' '.join(words)} ended with {process.returncode}: {measure.end_of(errors.read())}")
    return usage.ru_utime + usage.ru_stime, own


def graph_of(sizes: Any) -> tuple[str, int, int]:
    """Four times the first graph."""
    nodes, edges = (4 * count for count in sizes.graphs[0][1:])
    return f"{edges // 10**6}M edges" if edges >= 10**6 else f"{edges} edges", nodes, edges


def bars_of(sizes: Any) -> Iterator[Any]:
    case = graph_of(sizes)[0]
    for job in (*JOBS, ALL_FOUR):
        work = f"{job} of {case}, {WORKERS} workers (a model)"
        yield bars.Bar(work, "one worker", ("cores", case, job, "speedup, modelled"), None, 16, least=True, unit=" ×")


def run(bench: Any) -> None:
    graph = graph_of(bench.sizes)
    case, trace_path = graph[0], bench.path("cores.trace")
    first = os.path.dirname(bench.files(*graph)[0])
    os.makedirs(bench.path("cores dump"), exist_ok=True)
    bench.run(bench.path("next_dump"), first, bench.path("cores dump"), graph[1], 1)

    seconds: dict[str, tuple[float, float]] = {}  # with one worker, and in the model

    def inputs(folder: str) -> list[str]:
        return [f"N={folder}/nodes.csv", f"E={folder}/edges.csv"]

    def model(job: str, start: str | None, verb: str, *words: str) -> None:
        """Runs the job on copies of the graph `start`, and leaves one result as "cores after"."""

        def once(workers: int, env: dict[str, str]) -> tuple[float, float]:
            if start:
                bench.remove("cores after")
                bench.run("cp", "-a", start, "cores after")
            else:
                bench.new_graph("cores after")
            command = [bench.program, verb, "cores after", *words, "--workers", str(workers), "--memory", MEMORY]
            return processor_seconds(command, bench.folder, env)

        def add(what: str, unit: str, value: float) -> None:
            bench.results.add("cores", case, job, what, unit, 0, value)

        bench.show(f"cores     {case}  {job}")
        alone, _ = once(1, {})
        bench.remove("cores.trace")
        total, supervisor = once(WORKERS, {"SLUICE_TASK_TRACE": trace_path})
        with open(trace_path) as lines:
            trace = Trace.read(lines)
        add("cpu, 1 worker", "s", alone)
        add(f"cpu, {WORKERS} workers", "s", total)
        add("serial", "s", trace.serial(supervisor))
        for number, phase in enumerate(trace.phases, 1):
            add(f"phase {number}: {len(phase.tasks)} × {phase.name}, modelled", "s", phase.seconds(WORKERS))
        seconds[job] = alone, trace.seconds(WORKERS, total, supervisor)
        add("speedup, modelled", "×", alone / seconds[job][1])

    def keep() -> None:
        bench.remove("cores before")
        os.rename(bench.path("cores after"), bench.path("cores before"))

    model("load", None, "load", *inputs(first))
    keep()
    model("index", "cores before", "index")
    model("optimize", "cores before", "optimize")
    model("load --index", None, "load", *inputs(first), "--index")
    keep()
    model("sync", "cores before", "load", *inputs(bench.path("cores dump")), "--mode", "sync")
    model("optimize with adjacency", "cores before", "optimize")
    together = sum(seconds[job][0] for job in LIFE) / sum(seconds[job][1] for job in LIFE)
    bench.results.add("cores", case, ALL_FOUR, "speedup, modelled", "×", 0, together)
    bench.remove("cores before", "cores after", "cores dump", "cores.trace", "files " + case)
