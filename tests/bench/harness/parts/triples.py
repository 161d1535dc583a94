"""One graph from N-Triples and from CSV, both imported with bounded memory."""

import functools
import os
import random
from collections.abc import Iterator
from typing import Any

from harness import bars, measure

PART = "triples"
TRIPLES_PER_NODE = 10  # a class, three literals and six edges
PREDICATES = ("knows", "follows")
NODE, TERM = "http://example.org/person/", "http://example.org/terms/"
TYPE, XSD = "http://www.w3.org/1999/02/22-rdf-syntax-ns#type", "http://www.w3.org/2001/XMLSchema#"
INPUTS = {
    "csv": ["Person=nodes.csv", *(f"{name}={name}.csv" for name in PREDICATES)],
    "by subject": ["subjects.nt"],
    "by predicate": ["predicates.nt"],
}


def case_of(sizes: Any) -> str:
    return f"{sizes.graphs[0][1] * TRIPLES_PER_NODE:,} triples"


def bars_of(sizes: Any) -> Iterator[Any]:
    case = case_of(sizes)
    work = f"import of {case}, --memory 256M"
    ours, csv = (PART, case, "by subject"), (PART, case, "csv")
    yield bars.Bar(f"{work}: processor time", "the same graph from CSV", (*ours, "cpu"), (*csv, "cpu"), 2)
    yield bars.Bar(f"{work}: peak memory", "", (*ours, "anonymous memory"), None, 256, unit=" MiB")


def make_people(count: int) -> Iterator[tuple[str, str, int, float, list[int]]]:
    chance = random.Random(1)
    for number in range(count):
        others = chance.sample(range(count), 3 * len(PREDICATES))
        yield f"{NODE}{number}", f"Person {number}", chance.randrange(100), chance.randrange(10000) / 100, others


def triples_of(iri: str, name: str, age: int, score: float, others: list[int]) -> list[str]:
    return [
        f"<{iri}> <{TYPE}> <{TERM}Person> .\n",
        f'<{iri}> <{TERM}name> "{name}" .\n',
        f'<{iri}> <{TERM}age> "{age}"^^<{XSD}integer> .\n',
        f'<{iri}> <{TERM}score> "{score}"^^<{XSD}double> .\n',
        *(f"<{iri}> <{TERM}{PREDICATES[at // 3]}> <{NODE}{other}> .\n" for at, other in enumerate(others)),
    ]


def write_files(directory: str, count: int) -> None:
    """In predicates.nt, no two triples of a subject are adjacent."""
    os.makedirs(directory)
    with open(f"{directory}/nodes.csv", "w") as file:
        file.write("id,name,age,score\n")
        file.writelines(f"{iri},{name},{age},{score}\n" for iri, name, age, score, _ in make_people(count))
    for at, predicate in enumerate(PREDICATES):
        with open(f"{directory}/{predicate}.csv", "w") as file:
            file.write("from,to\n")
            for iri, *_, others in make_people(count):
                file.writelines(f"{iri},{NODE}{other}\n" for other in others[3 * at : 3 * at + 3])
    with open(f"{directory}/subjects.nt", "w") as file:
        for person in make_people(count):
            file.writelines(triples_of(*person))
    with open(f"{directory}/predicates.nt", "w") as file:
        for first in range(TRIPLES_PER_NODE):
            with open(f"{directory}/subjects.nt") as lines:
                file.writelines(line for at, line in enumerate(lines) if at % TRIPLES_PER_NODE == first)


def run(bench: Any) -> None:
    case, directory = case_of(bench.sizes), bench.path(PART)
    bench.remove(PART)
    write_files(directory, bench.sizes.graphs[0][1])
    os.sync()

    def once(subject: str, number: int) -> None:
        bench.remove(f"{PART}/graph")
        words = [bench.program, "import", "graph", *INPUTS[subject], "--workers", "2", "--memory", "256M"]
        bench.keep(PART, case, subject, number, measure.run(words, directory))

    bench.in_turns(PART, case, {subject: functools.partial(once, subject) for subject in INPUTS})
    bench.remove(PART)
