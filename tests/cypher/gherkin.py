"""Scenarios from Gherkin feature files, as far as the openCypher TCK uses that language."""

import dataclasses
import re
import textwrap


@dataclasses.dataclass
class Step:
    text: str  # without Given, When, Then or And
    document: str = ""
    table: list[list[str]] = dataclasses.field(default_factory=list)


@dataclasses.dataclass
class Scenario:
    name: str  # "Match1 [4]", or "Match1 [4] 2" for an outline's second example
    steps: list[Step]


def cells(line: str) -> list[str]:
    escapes = {"n": "\n", "|": "|", "\\": "\\"}
    return [
        re.sub(r"\\([n|\\])", lambda match: escapes[match[1]], cell.strip())
        for cell in re.findall(r"((?:\\.|[^|\\])*)\|", line[1:])
    ]


def fill(steps: list[Step], values: dict[str, str]) -> list[Step]:
    def filled(text: str) -> str:
        return re.sub(r"<(\w+)>", lambda match: values.get(match[1], match[0]), text) if "<" in text else text

    return [
        Step(filled(step.text), filled(step.document), [[filled(cell) for cell in row] for row in step.table])
        for step in steps
    ]


def scenarios(feature: str, text: str) -> list[Scenario]:
    background: list[Step] = []
    outlines: list[Scenario] = []
    steps, lines = background, iter(text.splitlines())
    for line in map(str.strip, lines):
        word, _, rest = line.partition(" ")
        if word in ("Scenario:", "Scenario"):
            steps = list(background)
            outlines.append(Scenario(f"{feature} {line[line.index('[') : line.index(']') + 1]}", steps))
        elif word in ("Given", "When", "Then", "And", "Examples:"):
            steps.append(Step(rest.strip() or word))
        elif line == '"""':
            body = []
            while (inner := next(lines)).strip() != '"""':
                body.append(inner)
            steps[-1].document = textwrap.dedent("\n".join(body))
        elif line.startswith("|"):
            steps[-1].table.append(cells(line))
        elif line and not line.startswith(("#", "@", "Feature:", "Background:")):
            raise ValueError(f"{feature}: unknown line {line!r}")
    found = []
    for outline in outlines:
        if outline.steps[-1].text != "Examples:":
            found.append(outline)
            continue
        header, *rows = outline.steps[-1].table
        found += [
            Scenario(f"{outline.name} {number}", fill(outline.steps[:-1], dict(zip(header, row))))
            for number, row in enumerate(rows, 1)
        ]
    return found
