"""Moving out: an export as a script, and its restore by `sluice shell` and by Neo4j's cypher-shell.

It needs scripts/setup --long.
"""

import functools
import os
import subprocess
from collections.abc import Iterator
from typing import Any

from harness import bars, measure
from harness.bench import ROOT
from harness.parts.bolt import free_port

PART = "moving"
MEMORY = ("--memory", "256M")
SCRIPT = f"{PART}/out/graph.cypher"
CLIENTS = os.path.join(ROOT, "build/bolt-clients/java")
NEO4J_HEAP = "-Xmx8g"  # so that memory does not slow it
COUNT = "RETURN COUNT { (:N) } + COUNT { ()-[:E]->() } AS elements"


def graph_of(sizes: Any) -> tuple[str, int, int]:
    elements = sizes.graphs[0][1]
    return f"{elements:,} elements", elements // 4, elements - elements // 4


def bars_of(sizes: Any) -> Iterator[Any]:
    case = graph_of(sizes)[0]
    work = f"export and restore of {case}, --memory 256M"
    ours, theirs = (PART, case, "sluice"), (PART, case, "neo4j")
    yield bars.Bar(work, "Neo4j's restore", (*ours, "wall"), (*theirs, "wall"), 1)
    yield bars.Bar(f"{work}: peak memory", "", (*ours, "anonymous memory"), None, 256, unit=" MiB")


def check_count(ran: Any, expected: int) -> None:
    if ran.output.split()[-1] != str(expected).encode():
        raise measure.Failed(f"the restored graph has {ran.output.decode()!r} instead of {expected} elements")


def export(bench: Any) -> Any:
    return bench.run(bench.program, "export", f"{PART}/graph", f"{PART}/out", "--format", "cypher", "--force", *MEMORY)


def move_to_sluice(bench: Any, number: int) -> None:
    case, nodes, edges = graph_of(bench.sizes)
    target = f"{PART}/restored"
    bench.remove(target)
    bench.run(bench.program, "init", target, "--open")
    exported = export(bench)
    restored = bench.run("sh", "-c", f'exec "$@" <{SCRIPT} >/dev/null', "sh", bench.program, "shell", target, *MEMORY)
    check_count(bench.run(bench.program, "query", target, COUNT), nodes + edges)
    both = measure.Run(exported.wall + restored.wall, exported.cpu + restored.cpu,
                       max(exported.anonymous, restored.anonymous), b"", 0, 0)
    for subject, ran in (("sluice", both), ("sluice, export", exported), ("sluice, restore", restored)):
        bench.keep(PART, case, subject, number, ran)


def read_cpu_seconds(pid: int) -> float:
    with open(f"/proc/{pid}/stat") as file:
        user, system = file.read().rpartition(")")[2].split()[11:13]
    return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")


def move_to_neo4j(bench: Any, number: int) -> None:
    case, nodes, edges = graph_of(bench.sizes)
    port = free_port()
    java = [NEO4J_HEAP if word.startswith("-Xmx") else word for word in bench.peers["neo4j"].words]
    shell = ["java", "-Dfile.encoding=UTF-8", "-Duser.home=" + bench.path(PART), "-cp", CLIENTS + "/*",
             "org.neo4j.shell.Main", "--format", "plain", "-a", f"bolt://127.0.0.1:{port}"]
    bench.remove(f"{PART}/neo4j")
    words = [*java, bench.path(f"{PART}/neo4j"), str(port)]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as server:  # it ends with its input
        if not server.stdout or b"ready\n" not in server.stdout:
            raise measure.Failed("Neo4j did not start")
        before = read_cpu_seconds(server.pid)
        ran = bench.run(*shell, "-f", SCRIPT)
        ran.cpu += read_cpu_seconds(server.pid) - before
        ran.anonymous += measure.anonymous(server.pid)
        check_count(bench.run(*shell, COUNT), nodes + edges)
    bench.keep(PART, case, "neo4j", number, ran)


def run(bench: Any) -> None:
    graph = graph_of(bench.sizes)
    subjects = {"sluice": functools.partial(move_to_sluice, bench)}
    if "neo4j" in bench.peers and os.path.exists(CLIENTS):
        subjects["neo4j"] = functools.partial(move_to_neo4j, bench)
    elif "neo4j" in bench.peers:
        bench.results.fail(PART, graph[0], "neo4j", "cypher-shell is missing; scripts/setup --long fetches it")
    bench.remove(PART)
    os.mkdir(bench.path(PART))
    bench.load_sluice(graph, f"{PART}/graph")
    export(bench)
    bench.in_turns(PART, graph[0], subjects, min(bench.runs, 3))
    bench.remove(PART)
