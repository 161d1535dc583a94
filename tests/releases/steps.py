"""Runs programs on the build that PATH, PYTHONPATH and SLUICE_LIBRARY name, and records the outcome of each step.

An outcome has these members, where they apply:

  actions  the outcomes of a transaction's actions
  error    the code of the failure, or None
  status   the exit status of a command
  report   JSON that describes the operation, to which a later version may add members
  rows     the user's data, each row as one text, so that an added property is a difference
  state    after a write, the nodes and relationships on every branch of the graphs that the step names
  said     the wording of an error, for the report and the exceptions

The state makes a wrong write show at the step that made it. Wording, ids, times and sizes are not compared.

The process forks for each program, so that programs share the time of the imports, but no handles. It speaks JSON Lines
with builds.py, which waits for each reply: neither process can buffer input that is meant for the other.
"""

import gzip
import io
import json
import os
import re
import signal
import subprocess
import sys
import traceback
import warnings
from pathlib import Path

import pyarrow
import pyarrow.feather
import pyarrow.parquet
import sluice

from releases.builds import STANDARD_ERROR
from releases.program import WRITES, Step

SECONDS_PER_STEP = 120  # only a step that hangs takes so long

UNSTABLE_MEMBERS = {
    *"text message hint warnings details phase".split(),  # wording
    *"generation generations index incarnation cursor _row_id schema".split(),  # ids
    *"time time_us seconds".split(),
    *"bytes memory_peak files segments attempts checked tables copied reused removed".split(),  # the layout on disk
    *"reused_files reused_bytes removed_files".split(),
}
UUID = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")
CLOCK = re.compile(r"20[2-9]\d-\d\d-\d\d([T ][\d:.]+(Z|\+00:00)?)?")  # generated dates are before 2020
CLOCK_MILLISECONDS = 1_577_836_800_000  # 2020, which is above every generated integer

READING_COMMANDS = set("get scan count describe sql search neighbors path log diff changes verify export".split())
ROW_COMMANDS = set("get scan sql search query".split())
READING_METHODS = set("get count neighbors shortest_path search sql to_arrow log diff_summary verify schema".split())
ROW_METHODS = set("get search sql to_arrow".split())

handles = {}


def plain(value):
    """The value as JSON, without ids and readings of the clock."""
    if isinstance(value, sluice.Node):
        return {"labels": sorted(value.labels), "properties": plain(value.properties)}
    if isinstance(value, sluice.Relationship):
        return {"type": value.type, "properties": plain(value.properties)}
    if isinstance(value, pyarrow.Table):
        return plain(value.to_pylist())
    if hasattr(value, "_asdict"):
        return plain(value._asdict())
    if isinstance(value, dict):
        if "properties" in value and "id" in value:  # a node or relationship, as the command prints it
            value = {name: sorted(member) if name == "labels" else member
                     for name, member in value.items() if name not in ("id", "start", "end")}
        return {name: plain(member) for name, member in value.items() if name != "_row_id"}
    if isinstance(value, (list, tuple)):
        return [plain(item) for item in value]
    if isinstance(value, float):
        return float(f"{value:.12g}")  # the last digits of a sum depend on the order of its terms
    if isinstance(value, int):
        return "<clock>" if value > CLOCK_MILLISECONDS else value
    if value is None:
        return None
    text = CLOCK.sub("<clock>", UUID.sub("<id>", str(value)))
    return text if isinstance(value, str) else {f"${type(value).__name__}": text}


def stable(document):
    if isinstance(document, dict):
        return {name: stable(member) for name, member in document.items() if name not in UNSTABLE_MEMBERS}
    return [stable(item) for item in document] if isinstance(document, list) else document


def report_of(value, ordered=True):
    report = stable(plain(value))
    return report if ordered or not isinstance(report, list) else sorted(report, key=identity_of)


def identity_of(line):
    """Orders the lines of a report by members that every version prints."""
    names = "branch name checkpoint type change key from to before after".split()
    return json.dumps([line.get(name) for name in names], sort_keys=True)


def rows_of(rows, ordered=False):
    texts = [json.dumps(plain(row), sort_keys=True, ensure_ascii=False) for row in rows]
    return texts if ordered else sorted(texts)


def attempt(action):
    try:
        return {"error": None, **action()}
    except sluice.SluiceError as error:
        advice = {"committed": error.committed, "retryable": error.retryable, "action": error.action}
        return {"error": error.code, "report": advice, "said": str(error)}
    except (TypeError, ValueError, KeyError, AttributeError, OSError) as error:
        return {"error": type(error).__name__, "said": str(error)}


def contents(path):
    with sluice.Graph.open(path, write=False) as graph:
        found = {}
        for branch in graph.branches():
            nodes = graph.query("MATCH (n) RETURN n", branch=branch.name)
            edges = graph.query("MATCH (a)-[r]->(b) RETURN a.id, r, b.id", branch=branch.name)
            found[branch.name] = {"nodes": rows_of(row[0] for row in nodes), "edges": rows_of(map(list, edges))}
        return {"branches": sorted(found), "rows": found}


def state_of(arguments):
    graphs = [name for name in arguments if isinstance(name, str) and name.startswith("graph") and os.path.isdir(name)]
    return {name: attempt(lambda name=name: contents(name)) for name in graphs}


def handle_of(graph):
    if graph not in handles:
        handles[graph] = sluice.Graph.open(graph)
    return handles[graph]


def write(path, text):
    """Writes a file in the format of its name. For Parquet and Arrow, the text is JSON Lines."""
    data, suffixes = text.encode(), Path(path).suffixes
    if {".parquet", ".arrow"} & set(suffixes):
        table, sink = pyarrow.Table.from_pylist([json.loads(line) for line in text.splitlines()]), io.BytesIO()
        (pyarrow.parquet.write_table if ".parquet" in suffixes else pyarrow.feather.write_feather)(table, sink)
        data = sink.getvalue()
    if ".gz" in suffixes:
        data = gzip.compress(data, mtime=0)
    if ".zst" in suffixes:
        data = pyarrow.compress(data, "zstd", asbytes=True)
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_bytes(data)
    return {"error": None}


def command(*arguments, stdin="", ordered=False):
    """Runs `sluice ARGUMENTS --json`. The order of the lines counts only if `ordered`."""
    done = subprocess.run(["sluice", *arguments, "--json"], input=stdin, capture_output=True, text=True,
                          timeout=SECONDS_PER_STEP - 10)
    try:
        lines = [json.loads(line) for line in done.stdout.splitlines()]
    except ValueError:
        lines = [{"output": done.stdout}]
    said = "\n".join(re.findall("^(?:sluice|hint): .*", done.stderr, re.MULTILINE))
    if done.returncode:
        error = lines[-1].get("error", {}) if lines else {}
        return {"error": error.get("code", "CRASH" if done.returncode < 0 else "FAILED"), "status": done.returncode,
                "report": report_of(error), "said": said}
    is_summary = len(lines) == 1 and "operation_id" in lines[0]
    if arguments[0] in ROW_COMMANDS and not is_summary:
        return {"error": None, "status": 0, "rows": rows_of(lines, ordered), "said": said}
    return {"error": None, "status": 0, "report": report_of(lines, ordered), "said": said}


def create(graph, schema=None, **options):
    def run():
        handles[graph] = sluice.Graph.create(graph, schema, **options)
        return {}

    return attempt(run)


def call(graph, method, *arguments, **options):
    """Calls a method of sluice.Graph, on a handle that stays open."""

    def run():
        result = getattr(handle_of(graph), method)(*arguments, **options)
        if method in ROW_METHODS:
            return {"rows": rows_of([result] if method == "get" else plain(result))}
        return {"report": report_of(result, ordered=method == "log")}

    return attempt(run)


def outcome_of(result, fetch, ordered=False):
    if not fetch:
        return {}
    rows = rows_of(map(list, result.all()), ordered)
    return {"rows": rows, "report": report_of({
        "columns": result.columns, "changes": result.changes, "receipt": result.receipt})}


def query(graph, text, parameters=None, *, fetch=True, ordered=False, **options):
    """Calls Graph.query, and reads the result only if `fetch`."""
    return attempt(lambda: outcome_of(handle_of(graph).query(text, parameters, **options), fetch, ordered))


def transaction(graph, actions, *, rollback=False, **options):
    outcomes = []

    def run():
        with handle_of(graph).transaction(**options) as open_transaction:
            for kind, action in actions:
                if kind == "beside":
                    outcomes.append(perform(Step(*action)))
                else:
                    outcomes.append(attempt(
                        lambda kind=kind, text=action: outcome_of(open_transaction.query(text), kind == "fetch")))
                    if outcomes[-1]["error"]:
                        break
            if rollback or (outcomes and outcomes[-1]["error"] and kind != "beside"):
                open_transaction.rollback()
        return {}

    return {"actions": outcomes, **attempt(run)}


def hand_over():
    return {"error": None}


FUNCTIONS = {one.__name__: one for one in (write, command, create, call, query, transaction, hand_over)}


def perform(step):
    return FUNCTIONS[step.function](*step.arguments, **step.options)


def may_write(step):
    if step.function == "query" or step.kind == "sluice query":
        return bool(WRITES.search(str(step)))
    if step.function == "command":
        return step.arguments[0] not in READING_COMMANDS
    if step.function == "call":
        return step.arguments[1] not in READING_METHODS
    return step.function in ("create", "transaction")


def run_steps():
    """Answers each step with its outcome, until the line "null"."""
    print("null", flush=True)
    while request := json.loads(sys.stdin.readline() or "null"):
        step = Step(*request)
        signal.alarm(SECONDS_PER_STEP)
        outcome = perform(step)
        if may_write(step):
            outcome["state"] = state_of(step.arguments)
        signal.alarm(0)
        print(json.dumps(outcome), flush=True)
    for handle in handles.values():
        handle.close()


def serve():
    """For each directory that it reads, runs steps there in a child, and then prints the child's exit status."""
    warnings.simplefilter("ignore")
    while line := sys.stdin.readline():
        child = os.fork()
        if child == 0:
            try:
                os.chdir(json.loads(line))
                os.dup2(os.open(STANDARD_ERROR, os.O_WRONLY | os.O_CREAT | os.O_TRUNC), 2)  # the library's warnings
                run_steps()
            except BaseException:  # the child must never return into the loop
                traceback.print_exc()
                os._exit(1)
            os._exit(0)
        print(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), flush=True)


if __name__ == "__main__":
    serve()
