"""A program is a list of steps. Its text has one step a line: a call of a function of steps.py with literal arguments.

A transaction is one step. Its second argument lists its actions: ["fetch", STATEMENT] runs a statement and reads the
rows, ["run", STATEMENT] ignores them, and ["beside", STEP] runs another step while the transaction is open.

If a program has the step hand_over(), the release runs the steps before it in place of the build under test.
"""

import ast
import re
from typing import NamedTuple

WRITES = re.compile(r"\b(CREATE|MERGE|SET|REMOVE|DELETE|DROP)\b")  # generated text has none of these words


class Step(NamedTuple):
    function: str
    arguments: list
    options: dict

    def __str__(self):
        options = [f"{name}={value!r}" for name, value in self.options.items()]
        return f"{self.function}({', '.join([*map(repr, self.arguments), *options])})"

    @property
    def kind(self):
        """Such as "sluice import", "Graph.merge" or "transaction"."""
        if self.function == "command":
            return f"sluice {self.arguments[0]}"
        return f"Graph.{self.arguments[1]}" if self.function == "call" else self.function


def step(function, *arguments, **options):
    return Step(function, list(arguments), options)


HANDOVER = step("hand_over")


def text_of(program):
    return "".join(f"{one}\n" for one in program)


def parse(text):
    calls = [line.value for line in ast.parse(text).body]
    return [
        Step(call.func.id, [ast.literal_eval(argument) for argument in call.args],
             {option.arg: ast.literal_eval(option.value) for option in call.keywords})
        for call in calls
    ]


def without(items, start, count=1):
    return items[:start] + items[start + count:]


def reduce_list(items, still_fails):
    """Removes ever smaller runs of items, as long as the rest still fails."""
    size = max(len(items) // 2, 1)
    while size:
        for start in reversed(range(0, len(items), size)):
            if still_fails(without(items, start, size)):
                items = without(items, start, size)
        size //= 2
    return items


def reduce_program(program, still_fails):
    """Removes the steps before the last, and then the actions of transactions and the options that are not needed."""
    program = reduce_list(program[:-1], lambda rest: still_fails(rest + program[-1:])) + program[-1:]
    for position in range(len(program)):
        program[position] = reduce_step(
            program[position], lambda smaller, at=position: still_fails([*program[:at], smaller, *program[at + 1:]]))
    return program


def reduce_step(one, still_fails):
    options = reduce_list(list(one.options.items()), lambda rest: still_fails(one._replace(options=dict(rest))))
    one = one._replace(options=dict(options))
    if one.function != "transaction":
        return one
    graph, actions = one.arguments
    actions = reduce_list(actions, lambda rest: still_fails(one._replace(arguments=[graph, rest])))
    return one._replace(arguments=[graph, actions])
