"""Compares a program's outcomes on a release with those on the build under test.

Each difference must match an exception, and an exception never ends a comparison. If the exception can rewrite the
program to avoid the cause, that runs instead, so other differences in the same step still show. Otherwise a step that
only reads is passed over. One that writes may have left the two graphs different, so the program runs again without it.
A step in which the release shows a defect is removed in the same way.
"""

from collections import Counter
from contextlib import closing
from typing import Any, NamedTuple

from releases import builds
from releases.program import HANDOVER, Step, reduce_program, without

MISSING = "<missing>"
DEFECTS = "CRASH", "HANG", "INTERNAL", "CORRUPT"  # never a right answer, since no program damages a graph


class Difference(NamedTuple):
    release: str
    program: list  # up to the step that differs
    path: tuple  # of the member of the outcome, such as ("report", 0, "inserted")
    old: Any
    new: Any
    old_outcomes: list  # up to the step that differs
    new_outcomes: list

    @property
    def step(self):
        return self.program[-1]

    @property
    def action(self):
        """The action of a transaction that differs, as a step, or else the step."""
        if self.path[0] != "actions" or len(self.path) == 1:
            return self.step
        graph, actions = self.step.arguments
        kind, action = actions[self.path[1]]
        return Step(*action) if kind == "beside" else Step(kind, [graph, action], {})

    @property
    def member(self):
        """The member of the action's outcome that differs, such as "error"."""
        return self.path[2] if self.path[0] == "actions" and len(self.path) > 2 else self.path[0]

    @property
    def symptom(self):
        """What a smaller program must keep to count as the same failure."""
        return self.release, self.action.kind, self.member, *((self.old, self.new) if self.member == "error" else ())

    def outcome(self, outcomes):
        return outcomes[-1]["actions"][self.path[1]] if self.action is not self.step else outcomes[-1]


def changed_members(old, new, path=()):
    """Yields the path and both values of each difference. Members that only `new` has are no difference."""
    if isinstance(old, dict) and isinstance(new, dict):
        for name in old:
            if name != "said":
                yield from changed_members(old[name], new.get(name, MISSING), (*path, name))
    elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new) and "rows" not in path:
        for position, (old_item, new_item) in enumerate(zip(old, new)):
            yield from changed_members(old_item, new_item, (*path, position))
    elif old != new or type(old) is not type(new):
        yield path, old, new


def changed_outcome(old, new, path=()):
    """Like changed_members, but ends at another error, of which all later differences are effects."""
    found = []
    for position, (old_action, new_action) in enumerate(zip(old.get("actions", ()), new.get("actions", ()))):
        found += changed_outcome(old_action, new_action, ("actions", position))
        if old_action["error"] != new_action["error"]:
            return found
    if old["error"] != new["error"] or new["error"] in DEFECTS:
        return [*found, ((*path, "error"), old["error"], new["error"])]
    compared = {name: old[name] for name in ("status", "report", "rows", "state") if name in old}
    return found + list(changed_members(compared, new, path))


def rewritten(program, difference, exception):
    """The program without the exception's cause, also in the later retries of the step."""
    start = exception.rewrite(difference)
    return start + [start[-1] if step == difference.step else step for step in program[len(difference.program):]]


class Comparison:
    """Compares programs on one release and one build, and counts the exceptions used and the steps that agreed."""

    def __init__(self, release, build, exceptions, run=builds.run):
        self.release, self.build, self.exceptions, self.run = release, build, exceptions, run
        self.excepted, self.succeeded, self.refused = Counter(), Counter(), Counter()

    def check(self, program):
        """The first difference without an exception, or None. The build runs the whole program, and then its second
        half on what the release wrote."""
        difference, program, outcomes = self.compare(program)
        if difference:
            return difference
        for step, outcome in zip(program, outcomes):
            (self.refused if outcome["error"] else self.succeeded)[step.kind] += 1
        half = len(program) // 2
        return self.compare([*program[:half], HANDOVER, *program[half:]],
                            [*outcomes[:half], {"error": None}, *outcomes[half:]])[0]

    def compare(self, program, old=None):
        """Returns a difference or None, the program without its excepted writes, and the release's outcomes."""
        while True:
            start = program.index(HANDOVER) if HANDOVER in program else 0
            with closing(self.run((self.release, program))) as on_release, \
                    closing(self.run((self.release, program[:start]), (self.build, program[start:]))) as on_build:
                # Without a handover the two advance together, and so both stop at a difference.
                old = old or (list(on_release) if start else on_release)
                difference, revised, old = self.judge(program, old, on_build)
            if revised is None:
                return difference, program, old
            program, old = revised, None

    def judge(self, program, old_outcomes, new_outcomes):
        """Returns the first difference without an exception, or else the program that must run instead, and the
        release's outcomes so far."""
        old, new = [], []
        for position, (old_outcome, new_outcome) in enumerate(zip(old_outcomes, new_outcomes)):
            old, new, diverges = [*old, old_outcome], [*new, new_outcome], False
            for path, old_value, new_value in changed_outcome(old_outcome, new_outcome):
                difference = Difference(self.release.name, program[:position + 1], path, old_value, new_value, old, new)
                if old_value in DEFECTS and new_value not in DEFECTS:
                    return None, without(program, position), old
                exception = next((one for one in self.exceptions if one.covers(difference)), None)
                if exception is None:
                    return difference, None, old
                self.excepted[exception.name] += 1
                if exception.rewrite:
                    return None, rewritten(program, difference, exception), old
                diverges |= difference.member in ("error", "state") and "state" in old_outcome
            if diverges:
                return None, without(program, position), old
        return None, None, old

    def shrink(self, difference):
        """The same failure in a smaller program."""
        smallest = difference

        def still_fails(program):
            nonlocal smallest
            found = Comparison(self.release, self.build, self.exceptions, self.run).compare(program)[0]
            if found is None or found.symptom != difference.symptom:
                return False
            smallest = found
            return True

        reduce_program(difference.program, still_fails)
        return smallest
