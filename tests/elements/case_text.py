"""Reads cases of loads and mutations. A case is a list of steps on an empty graph, each with what it must do.

    graph SCHEMA            the declared schema of the following cases, in JSON. In an open graph, its keys and unique
                            properties become constraints, and the rest only tells the modes what to prepare
    case NAME               starts a case
    needs NAME              the case runs only in the modes that this row of modes.DIFFERENCES allows

The steps:

    load MODE [{keep: 'a'}] a load, with these arguments of Graph.load
      input :P id, name     one of its inputs, with these columns. Each mode chooses its name and format
      | 1, 'Ann'            a row of that input, in the TCK's notation
      file :P csv           an input in this format, whatever the mode
      | id,name             a line of that file
    mutate                  a mutation
      | {"op": ...}         one of its records. Each mode chooses the names that replace ":P"
    STATEMENT               starts with a capital letter
    embed :P VECTOR TEXT    Graph.embed, where the vector of a text is [its length, 0.5]
    drop NAME               drops a property from each type that lists it
    rename NAME NEW         renames it there
    on BRANCH               the following steps use this branch, which is created from the current one if it is new
    merge BRANCH            merges it into the current one

What a step must do:

    => (:P {id: 1})         a node of the graph afterwards. If any is listed, all must be, in any order
    => 1, [:K {w: 1}], 2    likewise a relationship, with the first identifying value of each endpoint
    => no nodes             or: no relationships
    changes {inserted: 1}   its counts, of which the others are 0; {} if it commits nothing. An overwrite has `net`
    error CODE[: WORDS]     it fails with this code, has the words in its text or hint, and commits nothing
    warning WORDS           exactly one of its warnings has these words. All warnings must be listed
    emptied a, b            the properties that a sync reports as emptied; otherwise none
    rejects CODE, CODE      the codes of the rows that a load skips, in any order; otherwise none

The indentation above only shows what belongs together. In a file, an indented line continues the line before it,
and # starts a line of comment. Whatever a case does not list must still be equal in all its modes.
"""

import dataclasses
import json
import re
from typing import Any

from cypher.notation import parse

STEPS = ("load", "mutate", "embed", "drop", "rename", "on", "merge")
EXPECTATIONS = ("=>", "changes", "error", "warning", "emptied", "rejects")


@dataclasses.dataclass
class Input:
    name: str
    columns: list[str]
    format: str | None = None  # of a file, whose rows are lines of text
    rows: list[Any] = dataclasses.field(default_factory=list)


@dataclasses.dataclass
class Step:
    place: str
    kind: str  # one of STEPS, or "statement"
    text: str
    inputs: list[Input] = dataclasses.field(default_factory=list)
    records: list[str] = dataclasses.field(default_factory=list)
    expected: dict[str, list[str]] = dataclasses.field(default_factory=dict)  # by keyword

    @property
    def options(self) -> dict[str, Any]:
        """The arguments of a load."""
        mode, _, options = self.text.partition(" ")
        return {"mode": mode, **parse(options or "{}")}


@dataclasses.dataclass
class Case:
    name: str
    schema: dict[str, Any]
    needs: list[str] = dataclasses.field(default_factory=list)
    steps: list[Step] = dataclasses.field(default_factory=list)


def add_to_step(step: Step, keyword: str, rest: str) -> None:
    name, _, details = rest.partition(" ")
    if keyword in EXPECTATIONS:
        step.expected.setdefault(keyword, []).append(rest)
    elif keyword == "input" and step.kind == "load":
        step.inputs.append(Input(name, details.split(", ")))
    elif keyword == "file" and step.kind == "load":
        step.inputs.append(Input(name, [], details))
    elif keyword == "|" and step.kind == "mutate":
        step.records.append(rest)
    elif keyword == "|" and step.inputs and step.inputs[-1].format:
        step.inputs[-1].rows.append(rest)
    elif keyword == "|" and step.inputs:
        row = parse(f"[{rest}]")
        if len(row) != len(step.inputs[-1].columns):
            raise ValueError("the row does not have one value for each column")
        step.inputs[-1].rows.append(row)
    else:
        raise ValueError(f"unexpected {keyword!r}")


def read(file_name: str, content: str) -> list[Case]:
    cases: list[Case] = []
    schema = None
    for match in re.finditer(r"^[^#\n].*(?:\n .*)*", content, re.MULTILINE):
        line, number = re.sub(r"\n +", " ", match[0]), content.count("\n", 0, match.start()) + 1
        keyword, _, rest = line.partition(" ")
        place = f"{file_name}:{number}"
        try:
            if keyword == "graph":
                schema = {"edges": {}, **json.loads(rest)}
            elif keyword == "case" and schema:
                cases.append(Case(rest, schema))
            elif keyword == "needs":
                cases[-1].needs.append(rest)
            elif keyword in STEPS:
                cases[-1].steps.append(Step(place, keyword, rest))
            elif line[0].isupper():
                cases[-1].steps.append(Step(place, "statement", line))
            else:
                add_to_step(cases[-1].steps[-1], keyword, rest)
        except (ValueError, IndexError, AssertionError) as error:
            raise ValueError(f"{place}: cannot read this line: {error}") from error
    return cases
