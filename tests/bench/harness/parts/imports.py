"""The processor time of imports, and the share of it that no further processor can shorten.

The serial time is that of the part "cores": the supervisor's own, except while it watches the workers, and the
leader's outside its tasks. The time of the supervisor's other children counts as parallel.

Two imports are also compared with a load of the same nodes and edges. If SLUICE_BASELINE names the command of another
build, such as the last release, that runs each import too, on graphs of its own.
"""

import functools
import gzip
import itertools
import json
import os
import random
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

from harness import bars
from harness.bench import SCHEMA
from harness.parts import cores

WORKERS = 16
FEW = 1000
LINK = "--link O.buyer=N"
CLEAN, NIGHTLY, SMALL = "two clean files", "the nightly sync with a link", "1,000 linked rows beside many nodes"
ORDERS = {"nodes": {"O": {"key": "id", "properties": {"id": "int64", "buyer": "int64", "total": "float64"}}},
          "edges": {"O_buyer": {"from": "O", "to": "N", "properties": {}}}}


class Job(NamedTuple):
    command: str  # G is the graph, and the files are those of write_inputs()
    setup: tuple[str, ...] = ()  # the commands that make the graph


LINKED = (f"import G N=nodes.csv O=orders.csv {LINK}",)
MANY = ("init G --schema ../schema.json", "load G N=many.csv")
IMPORTS = {
    CLEAN: Job("import G N=nodes.csv E=edges.csv"),
    "a link": Job(LINKED[0]),
    NIGHTLY: Job("import G N=next/nodes.csv O=next/orders.csv --as-before --mode sync --evolve", LINKED),
    "many small files": Job("import G N=nodes.csv E=small"),
    "64 compressed parts": Job("import G N=nodes.csv E=packed"),
    "--on-error skip": Job("import G N=nodes.csv E=edges.csv --on-error skip"),
    "a list of edges alone": Job("import G E=edges.csv"),
    "a late fraction": Job("import G N=nodes.csv E=late.csv"),
    SMALL: Job(f"import G O=few.csv {LINK}", MANY),
}
LOADS = {
    NIGHTLY: Job("load G N=next/nodes.csv O=next/orders.csv O_buyer=next/orders-edges.csv --mode sync", LINKED),
    SMALL: Job("load G O=few.csv O_buyer=few-edges.csv", (*MANY, "schema apply G orders.json")),
}


def bars_of(sizes: Any) -> Iterator[Any]:
    def key(job: str, subject: str, measure: str) -> tuple[str, str, str, str]:
        return "imports", f"{job}, {sizes.graphs[0][0]}", subject, measure

    for job in IMPORTS:
        work, cpu = f"import, {job}", key(job, "import", "cpu")
        if job != SMALL:
            limit = 8 if job in (CLEAN, NIGHTLY) else 15
            yield bars.Bar(f"{work}: serial share", "", key(job, "import", "serial share"), None, limit, unit=" %")
            yield bars.Bar(f"{work}: processor time", "SLUICE_BASELINE", cpu, key(job, "baseline", "cpu"), 1)
        if job in LOADS:
            limit_of_ratio = 1.5 if job == NIGHTLY else 2
            yield bars.Bar(f"{work}: processor time", "load", cpu, key(job, "load", "cpu"), limit_of_ratio)


def write_orders(path: Path, count: int, nodes: int, is_next: bool = False) -> None:
    """Also writes the edges of the link, for a load. On the next night, one order in 100 has another buyer."""
    generator = random.Random(1)
    with path.open("w") as orders, path.with_name(f"{path.stem}-edges.csv").open("w") as edges:
        orders.write("id,buyer,total\n")
        edges.write("from,to\n")
        for order in range(count):
            buyer = (generator.randrange(nodes) + (is_next and order % 100 == 0)) % nodes
            orders.write(f"{order},{buyer},{order % 997}.25\n")
            edges.write(f"{order},{buyer}\n")


def write_parts(source: Path, rows: int, directory: Path, count: int, suffix: str) -> None:
    directory.mkdir()
    with source.open("rb") as lines:
        header = next(lines)
        for part in range(count):
            data = header + b"".join(itertools.islice(lines, rows * (part + 1) // count - rows * part // count))
            packed = gzip.compress(data, compresslevel=1) if suffix.endswith(".gz") else data
            (directory / f"part-{part:04}{suffix}").write_bytes(packed)


def write_inputs(bench: Any, directory: Path) -> None:
    _, nodes, edges = graph = bench.sizes.graphs[0]
    (directory / "next").mkdir(parents=True)
    for path in bench.files(*graph):
        os.link(path, directory / os.path.basename(path))
    os.link(bench.files("many nodes", 10 * nodes, 1)[0], directory / "many.csv")
    bench.run(bench.path("next_dump"), directory, directory / "next", nodes, 1)
    write_orders(directory / "orders.csv", nodes * 6 // 5, nodes)
    write_orders(directory / "next/orders.csv", nodes * 6 // 5, nodes, is_next=True)
    write_orders(directory / "few.csv", FEW, 10 * nodes)
    write_parts(directory / "edges.csv", edges, directory / "small", min(4000, edges // 100), ".csv")
    write_parts(directory / "edges.csv", edges, directory / "packed", 64, ".csv.gz")
    bench.run("cp", directory / "edges.csv", directory / "late.csv")
    with (directory / "late.csv").open("a") as late:
        late.write("0,1,0.5,2010.5\n")
    (directory / "orders.json").write_text(json.dumps({kind: SCHEMA[kind] | ORDERS[kind] for kind in ORDERS}))


def run(bench: Any) -> None:
    directory, trace = Path(bench.path("imports")), Path(bench.path("imports.trace"))
    write_inputs(bench, directory)

    def measure(case: str, subject: str, program: str, job: Job, number: int) -> None:
        bench.remove("imports/G")
        for command in job.setup:
            cores.processor_seconds([program, *command.split()], str(directory), {})
        trace.write_text("")
        words = [program, *job.command.split(), "--workers", str(WORKERS), "--memory", cores.MEMORY]
        total, supervisor = cores.processor_seconds(words, str(directory), {"SLUICE_TASK_TRACE": str(trace)})
        serial = cores.Trace.read(trace.read_text().splitlines()).serial(supervisor)
        share = 100 * serial / total
        for name, unit, value in ("cpu", "s", total), ("serial", "s", serial), ("serial share", "%", share):
            bench.results.add("imports", case, subject, name, unit, number, value)

    for name, job in IMPORTS.items():
        case = f"{name}, {bench.sizes.graphs[0][0]}"
        subjects = {"import": (bench.program, job)}
        if name in LOADS:
            subjects["load"] = bench.program, LOADS[name]
        if baseline := os.environ.get("SLUICE_BASELINE"):
            subjects["baseline"] = os.path.abspath(baseline), job
        bench.in_turns("imports", case, {subject: functools.partial(measure, case, subject, *how)
                                         for subject, how in subjects.items()})
    bench.remove("imports", "imports.trace", "files many nodes")
