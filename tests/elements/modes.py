"""The modes in which a case runs, and the documented differences between them. A mode has one row of each axis."""

import itertools
import random
from collections.abc import Iterable
from collections.abc import Callable
from typing import NamedTuple

from elements.case_text import Case

TINY_TASKS = {
    "SLUICE_TEST_CHUNK": "16",
    "SLUICE_TEST_SLICE": "2",
    "SLUICE_TEST_TASK_INPUTS": "1",
    "SLUICE_TEST_BULK": "1",
}

# Each row has the switches that it sets. The first row of an axis is the plainest.
AXES: dict[str, dict[str, dict[str, str]]] = {
    "naming": {
        "label": {},  # :P and :KNOWS, in an open graph with unique constraints
        "bare": {},  # P and KNOWS, in the same graph
        "type": {},  # P, and the table P_KNOWS_P if it has the columns
        "declared": {},  # P and KNOWS, in a closed schema with keys
        "declared-label": {},  # :P and :KNOWS, in that schema
        "opened": {},  # P and KNOWS, in that schema once it is open. Writers take the route by type if they can
        "opened-label": {"SLUICE_TEST_BY_LABEL": "1"},  # :P and :KNOWS in the same, by the other route
    },
    "values": {
        "columns": {},  # each property has a column of its type
        "new": {},  # only identifying properties have columns at first
        "extra": {},  # each other property has a column of another type, so its values lie in _extra
        "no-columns": {},  # they lie there because the shared types have used up their columns
    },
    "layout": {
        "small": {},  # the constraints come first, so a label has one type
        "apart": {},  # they come last, so each set of labels has its own type
        "shared": {"SLUICE_TEST_OWN_TYPES": "0"},
        "wide": {"SLUICE_TEST_WIDE_TABLES": "1", "SLUICE_TEST_LARGE_SCHEMAS": "1"},  # otherwise as apart
    },
    "route": {
        "embedded": {},
        "workers": TINY_TASKS,  # three processes, and an input spans many tasks
        "hosted": {},
        "parts": {},  # a distributed load, with two parts for each input
    },
    "format": {"jsonl": {}, "csv": {}, "arrow": {}},  # JSON Lines for an input that the format cannot express
}
ROWS = {row for axis in AXES.values() for row in axis}


class Mode(NamedTuple):
    naming: str
    values: str
    layout: str
    route: str
    format: str

    def __str__(self) -> str:
        return " ".join(self)

    @property
    def is_open(self) -> bool:
        """Have statements made its types?"""
        return self.naming in ("label", "bare", "type")

    @property
    def switches(self) -> dict[str, str]:
        return {name: value for axis, row in zip(AXES.values(), self) for name, value in axis[row].items()}

    @property
    def exists(self) -> bool:
        if not self.is_open:
            return (self.values, self.layout) == ("columns", "small")
        return self.values != "no-columns" or self.layout == "shared"


MODES = [mode for mode in itertools.starmap(Mode, itertools.product(*AXES.values())) if mode.exists]

# What a case may need, and the modes that have it. The pages are in docs/guides.
DIFFERENCES: dict[str, Callable[[Mode], bool]] = {
    # schema.md: a closed schema gains no labels or properties, and a column there has values of one kind.
    "an open graph": lambda mode: mode.is_open,
    # open-graphs.md: a label covers several types, and the input decides a value's type.
    "labels": lambda mode: mode.naming in ("label", "bare"),
    # schema.md: a declared column converts values.
    "declared columns": lambda mode: mode.naming in ("declared", "opened", "opened-label"),
    "a type's name": lambda mode: mode.naming == "declared",
    # open-graphs.md: a label lies in several types if the constraints come last.
    "a type for each set of labels": lambda mode: mode.is_open and mode.layout in ("apart", "wide"),
    "typed columns": lambda mode: mode.values == "columns",
    # open-graphs.md: an alias converts no JSON string. loading.md: an overwrite of part of a type skips no row.
    "types of their own": lambda mode: mode.layout != "shared",
    # loading.md: an open graph adds a label's unknown columns, where a closed schema refuses, ignores or evolves.
    "a closed schema": lambda mode: mode.naming.startswith("declared"),
    # open-graphs.md: a schema lists, and so can drop or rename, only the properties that have a column.
    "columns": lambda mode: mode.values in ("columns", "extra"),
    # sync.md: a property stays if a header lacks it, but not if all records of JSON do.
    "a header": lambda mode: mode.format != "jsonl",
    "JSON": lambda mode: mode.format == "jsonl",
    # search.md: embed takes a label only if its keys are generated.
    "embed": lambda mode: mode.naming not in ("declared-label", "opened-label"),
}
# open-graphs.md: what identifies a node in an open graph is a unique value, not a key.
CODES_OF_OPEN_GRAPHS = {"CONSTRAINT_UNIQUE": "KEY_CONFLICT"}
# loading.md: an overwrite of some rows of a type is counted as a sync is, so only its net count is compared.
NET_COUNT_ONLY = {"overwrite"}
# clusters.md: parts do not take these options, so such a load runs embedded.
NOT_IN_PARTS = {"dry_run", "evolve"}


def modes_of(case: Case, rows: Iterable[str] = ()) -> list[Mode]:
    """The modes that differ for this case. If `rows` has any of an axis, only modes with one of them."""
    modes = [mode for mode in MODES if all(DIFFERENCES[need](mode) for need in case.needs)]
    for number, axis in enumerate(AXES.values()):
        if chosen := axis.keys() & rows:
            modes = [mode for mode in modes if mode[number] in chosen]
    if all(each.format for step in case.steps for each in step.inputs):
        modes = [mode for mode in modes if mode.format == modes[0].format]
    if not any(step.inputs for step in case.steps):
        modes = [mode for mode in modes if mode.route != "parts"]
    return modes


def combinations(modes: Iterable[Mode], size: int) -> set[tuple[str, ...]]:
    return {rows for mode in modes for rows in itertools.combinations(mode, size)}


def cover(modes: list[Mode], size: int, rng: random.Random) -> list[Mode]:
    """A few of the modes, which have every combination of `size` rows that any of them has."""
    candidates = {mode: combinations([mode], size) for mode in rng.sample(modes, len(modes))}
    missing, chosen = combinations(modes, size), []
    while missing:
        chosen.append(max(candidates, key=lambda mode: len(candidates[mode] & missing)))
        missing -= candidates[chosen[-1]]
    return sorted(chosen, key=modes.index)
