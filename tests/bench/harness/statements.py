"""What the openCypher parts share: a case's files and databases, and runs whose answers must agree."""

import functools
import json
import os
from collections.abc import Iterable
from typing import Any

from harness import measure
from harness.bench import ROOT, SOURCES

PYTHON = os.path.join(ROOT, "build/venv/bin/python")
ONE_THREAD = "ladybug, 1 thread"


class Case:
    """Its files are in the directory of its part, which it empties."""

    def __init__(self, bench: Any, part: str, name: str) -> None:
        self.bench, self.part, self.name = bench, part, name
        self.ladybugs = [ONE_THREAD, "ladybug"] if "ladybug" in bench.peers else []
        self.answers: dict[str, Any] = {}
        bench.remove(part)
        os.mkdir(bench.path(part))

    def write_json(self, name: str, content: Any) -> str:
        with open(self.bench.path(f"{self.part}/{name}.json"), "w") as file:
            file.write(json.dumps(content))
        return f"{self.part}/{name}.json"

    def write_table(self, name: str, header: str, lines: Iterable[str]) -> None:
        with open(self.bench.path(f"{self.part}/{name}.csv"), "w") as file:
            file.write(header + "\n")
            file.writelines(line + "\n" for line in lines)

    def command(self, engine: str, script: str, *arguments: Any) -> tuple[Any, ...]:
        python = PYTHON if engine.startswith("sluice") else self.bench.python
        return (python, os.path.join(SOURCES, script), *arguments, engine, f"{self.part}/{engine.partition(',')[0]}")

    def work(self, engine: str, **work: Any) -> tuple[Any, ...]:
        return (*self.command(engine, "bench_reads.py"), self.write_json(engine, work))

    def run(self, command: tuple[Any, ...]) -> Any:
        library = os.path.join(self.bench.builds, "libsluice.so")
        return self.bench.run(*command, env={"PYTHONPATH": os.path.join(ROOT, "python"), "SLUICE_LIBRARY": library})

    def load(self, schema: dict[str, Any]) -> None:
        """The tables of write_table, into Sluice and Ladybug."""
        self.bench.new_graph(f"{self.part}/sluice", self.write_json("schema", schema))
        files = [f"{name}={self.part}/{name}.csv" for types in schema.values() for name in types]
        self.bench.run(self.bench.program, "load", f"{self.part}/sluice", *files, "--index")
        self.load_ladybug(schema)

    def load_ladybug(self, schema: dict[str, Any]) -> None:
        setup = []
        for name, table in {**schema["nodes"], **schema.get("edges", {})}.items():
            columns = ", ".join(map(" ".join, table["properties"].items())).replace(" float64", " double")
            setup.append([f"CREATE NODE TABLE {name}({columns}, PRIMARY KEY({table['key']}))" if "key" in table else
                          f"CREATE REL TABLE {name}(FROM {table['from']} TO {table['to']}, {columns})"])
            setup.append([f"COPY {name} FROM '{self.part}/{name}.csv' (HEADER=true)"])
        if self.ladybugs:
            self.bench.remove(f"{self.part}/ladybug")
            self.run(self.work("ladybug", setup=[*setup, ["CHECKPOINT"]]))

    def keep(self, subject: str, command: tuple[Any, ...], number: int) -> Any:
        ran = self.run(command)
        for what, (unit, value) in ran.measures().items():
            if not what.startswith("answer"):
                name, *state = what.split("; ")
                self.bench.results.add(self.part, self.name, ", ".join([subject, *state]), name, unit, number, value)
            elif self.answers.setdefault(what, value) != value:
                raise measure.Failed(f"the {what} differs: its checksums are {value} and {self.answers[what]}")
        return ran

    def compare(self, commands: dict[str, tuple[Any, ...]]) -> None:
        subjects = {name: functools.partial(self.keep, name, command) for name, command in commands.items()}
        self.bench.in_turns(self.part, self.name, subjects, slow=self.ladybugs)
