"""Runs the text cases of import and load in several lanes at once, so that a test can compare the lanes.

A lane is a build and its environment, with a directory of its own. All lanes get the same files and commands.
The cases are those of tests/cli/*_hints.txt, whose form test_import_hints.py describes, and import_passes.txt.
The expectations of the former are left to their own test. The latter has these further lines:

    rows NAME A-B: HEAD :: ROW  writes HEAD, and ROW for each i from A to B. In ROW and NAME, $(...) is a Python
                                expression of i. Each file that NAME gives begins with HEAD, which may be empty
    append NAME: TEXT           adds TEXT to a file
    pack SUFFIX PATTERN         replaces the CSV files with .gz or .parquet files
    chunk BYTES                 the size of a chunk, for a case whose files are large
    ok COMMAND, bad COMMAND     runs a command that must succeed, or fail
"""

import collections
import dataclasses
import gzip
import json
import re
import shlex
import shutil
import subprocess
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import pyarrow.csv
import pyarrow.feather
import pyarrow.parquet

from support.program import TIMEOUT

CASES = Path(__file__).resolve().parents[1] / "cli"
PASSES = "import_passes.txt"
FLAG = re.compile(r"--[a-z][a-z-]+")
VARIABLE = re.compile(r"\{([^{}=]*)=([^{}]*)\}")
EXPRESSION = re.compile(r"\$\(((?:[^()]|\([^()]*\))*)\)")
REPEATABLE = ("--key", "--link", "--endpoints", "--allow")
RANDOM_ID = re.compile(r'"_id":(-?\d{10,}),?')
UNSTABLE = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|\b\d+\.\d+ s$|^sluice: the filesystem .*\n", re.M)


class Case(NamedTuple):
    source: str  # the name of its file
    title: str
    lines: list[str]  # after the common ones, which all hints take from import_hints.txt


class Outcome(NamedTuple):
    status: int
    output: str  # without ids and durations, like the messages
    messages: str
    files: dict[str, str]  # the plan of an import, and the files of --plan-out and --rejects
    graph: dict[str, Any]  # afterwards: the schema, the record of imports, and each type's rows in stored order


class Played(NamedTuple):
    words: list[str]
    graphs_before: list[dict[str, Any]]  # by lane
    outcomes: list[Outcome]


def split_file(path: Path) -> list[str]:
    return path.read_text(encoding="utf-8").split("\n== ")


def read_cases() -> list[Case]:
    cases = []
    for path in CASES / PASSES, *sorted(CASES.glob("*_hints.txt")):
        common = split_file(path if path.name == PASSES else CASES / "import_hints.txt")[0]
        for text in split_file(path)[1:]:
            title, *lines = text.splitlines()
            kept = [line for line in common.splitlines() + lines if line and not line.startswith("#")]
            cases.append(Case(path.name, title, kept))
    return cases


def with_flags(command: Sequence[str], flags: list[str]) -> list[str]:
    """A flag replaces the command's own for the same thing."""
    words = list(command)
    for flag, value in zip(flags, [*flags[1:], ""]):
        for at, (word, old) in enumerate(zip(words, words[1:])):
            is_same = flag not in REPEATABLE or old.split("=")[0] == value.split("=")[0]
            if word == flag and FLAG.fullmatch(flag) and is_same:
                del words[at:at + 2]
                break
    return words + flags


def unescape(text: str) -> bytes:
    return text.encode().decode("unicode_escape").encode("latin-1")


def fill(template: str, row: int) -> str:
    return EXPRESSION.sub(lambda found: str(eval(found[1], {"i": row})), template)


def write_table(path: Path, content: str) -> None:
    columns = {name: pyarrow.array(values) for name, values in json.loads(content).items()}
    if values := columns.get("union"):
        columns["union"] = pyarrow.UnionArray.from_sparse(pyarrow.array([0] * len(values), "int8"), [values])
    write = pyarrow.parquet.write_table if path.suffix == ".parquet" else pyarrow.feather.write_feather
    write(pyarrow.table(columns), path)


def pack(path: Path, suffix: str) -> None:
    if suffix == ".gz":
        path.with_name(path.name + suffix).write_bytes(gzip.compress(path.read_bytes(), mtime=0))
    else:
        pyarrow.parquet.write_table(pyarrow.csv.read_csv(path), path.with_suffix(suffix), row_group_size=7)
    path.unlink()


def write_files(directory: Path, kind: str, text: str) -> None:
    name, _, content = text.partition(": ")
    files: dict[str, bytes] = {}
    if kind == "file":
        files[name] = unescape(content)
    elif kind == "append":
        files[name] = (directory / name).read_bytes() + unescape(content)
    elif kind == "rows":
        name, _, numbers = name.rpartition(" ")
        first, last = map(int, numbers.split("-"))
        head, row = content.split(":: ")
        parts = collections.defaultdict(list)
        for number in range(first, last + 1):
            parts[fill(name, number)].append(fill(row, number))
        files = {part: unescape(head.rstrip(" ") + "".join(rows)) for part, rows in parts.items()}
    elif kind == "table":
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        write_table(directory / name, content)
    elif kind == "pack":
        suffix, pattern = text.split()
        for path in list(directory.glob(pattern)):
            pack(path, suffix)
    else:
        raise ValueError(f"a case has a line of the unknown kind {kind!r}")
    for name, data in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_bytes(data)


def without_random_ids(types: dict[str, list[str]]) -> dict[str, list[str]]:
    """The ids of an open graph's nodes are random. Where an edge has one, it gets the rest of that node's row."""
    nodes = {found[1]: name + RANDOM_ID.sub("", row)
             for name, rows in types.items() for row in rows if (found := RANDOM_ID.search(row))}
    return {name: [re.sub(r"-?\d{10,}", lambda number: nodes.get(number[0], number[0]), RANDOM_ID.sub("", row))
                   for row in rows] for name, rows in types.items()}


@dataclasses.dataclass
class Lane:
    name: str
    program: str
    environment: dict[str, str]
    directory: Path  # emptied for each case
    with_plans: bool = False  # each import is first run with --plan-out
    founder: str | None = None  # another program, for the commands that find no graph
    graph: dict[str, Any] = dataclasses.field(default_factory=dict)
    saved_graph: dict[str, Any] = dataclasses.field(default_factory=dict)
    settings: dict[str, str] = dataclasses.field(default_factory=dict)  # those of the case

    def clear(self) -> None:
        if self.directory.exists():
            shutil.rmtree(self.directory)
        self.directory.mkdir()
        self.graph, self.saved_graph, self.settings = {}, {}, {}

    def copy_graph(self, source: str, target: str) -> None:
        if (self.directory / target).exists():
            shutil.rmtree(self.directory / target)
        if (self.directory / source).exists():
            shutil.copytree(self.directory / source, self.directory / target)

    def save(self) -> None:
        self.copy_graph("G", "before")
        self.saved_graph = self.graph

    def restore(self) -> None:
        self.copy_graph("before", "G")
        self.graph = self.saved_graph

    def execute(self, words: Sequence[str]) -> tuple[int, str, str]:
        """The exit status, output and messages. `< FILE` among the words pipes that file to the command."""
        at = words.index("<") if "<" in words else len(words)
        piped = b"".join((self.directory / name).read_bytes() for name in words[at + 1:at + 2])
        program = self.program if self.graph else self.founder or self.program
        done = subprocess.run([program, *words[:at], *words[at + 2:]], cwd=self.directory, input=piped,
                              env=self.environment | self.settings, capture_output=True, timeout=TIMEOUT)
        out, err = (text.decode(errors="replace").replace(str(self.directory), ".")
                    for text in (done.stdout, done.stderr))
        if done.returncode < 0 or re.search("Sanitizer|runtime error:|assertion failed", err):
            raise AssertionError(f"{self.name}: `sluice {shlex.join(words)}` crashed ({done.returncode}):\n{err}")
        return done.returncode, UNSTABLE.sub("", out), UNSTABLE.sub("", err)

    def ask(self, *words: str) -> str:
        status, out, err = self.execute(words)
        if status:
            raise AssertionError(f"{self.name}: `sluice {shlex.join(words)}` failed:\n{err}")
        return out

    def read_graph(self) -> dict[str, Any]:
        if not (self.directory / "G").exists():
            return {}
        self.ask("export", "G", "exported", "--format", "jsonl", "--workers", "1")
        rows = {path.stem: path.read_text(encoding="utf-8").splitlines()
                for path in sorted((self.directory / "exported").glob("*.jsonl"))}
        shutil.rmtree(self.directory / "exported")
        return {"schema": self.ask("schema", "show", "G", "--json"), "rows": without_random_ids(rows),
                "record": self.ask("imports", "show", "G", "--json")}

    def read_file(self, name: str) -> str:
        path = self.directory / name
        return path.read_text(encoding="utf-8", errors="replace") if path.is_file() else "no such file"

    def run(self, words: list[str]) -> Outcome:
        files = {}
        if self.with_plans and words[0] == "import" and "--plan-out" not in words:
            (self.directory / "planned.json").unlink(missing_ok=True)
            status, _, messages = self.execute([*words, "--plan-out", "planned.json"])
            files["the plan"] = f"status {status}\n{messages}{self.read_file('planned.json')}"
        result = self.execute(words)
        for flag, name in zip(words, words[1:]):
            if flag in ("--plan-out", "--rejects"):
                files[name] = self.read_file(name)
        self.graph = self.read_graph()
        return Outcome(*result, files, self.graph)


def commands_after_hint(kind: str, text: str, hinted: Played) -> list[list[str]]:
    """The commands of an `add`, `try` or `run` line. A suggested command is that of the first lane."""
    if kind == "add":
        return [with_flags(hinted.words, shlex.split(VARIABLE.sub(r"\2", text)))]
    if kind == "run":
        return [shlex.split(command) for command in text.split(" && ")]
    suggested = re.search(r"`sluice (import [^`]*)`", hinted.outcomes[0].messages)
    if not suggested:
        raise AssertionError(f"`sluice {shlex.join(hinted.words)}` suggests no command:\n{hinted.outcomes[0].messages}")
    answers = dict(answer.split("=") for answer in text.split())
    return [shlex.split(re.sub(r"\w+", lambda word: answers.get(word[0], word[0]), suggested[1]))]


def play(case: Case, lanes: Sequence[Lane]) -> Iterator[Played]:
    """Runs each command of the case in all lanes. Fails if the first lane contradicts an `ok` or `bad` line."""

    def run(words: list[str]) -> Played:
        return Played(words, [lane.graph for lane in lanes], [lane.run(words) for lane in lanes])

    for lane in lanes:
        lane.clear()
    hinted, is_after_hint = Played([], [], []), False
    for line in case.lines:
        kind, _, text = line.partition(" ")
        if kind == "base":
            yield run(["import", "G", "p.csv", "e.csv"])
        elif kind in ("$", "ok", "bad"):
            for lane in lanes:
                (lane.restore if is_after_hint else lane.save)()
            hinted, is_after_hint = run(shlex.split(text)), False
            yield hinted
            first = hinted.outcomes[0]
            if kind != "$" and (first.status == 0) != (kind == "ok"):
                raise AssertionError(f"`{line}` has the status {first.status}:\n{first.messages}")
        elif kind in ("add", "try", "run"):
            for lane in lanes:
                lane.restore()
            yield from map(run, commands_after_hint(kind, text, hinted))
            is_after_hint = True
        elif kind == "chunk":
            for lane in lanes:
                if "SLUICE_TEST_CHUNK" in lane.environment:
                    lane.settings["SLUICE_TEST_CHUNK"] = text
        elif kind not in ("says", "never", "="):
            for lane in lanes:
                write_files(lane.directory, kind, text)
