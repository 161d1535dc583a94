"""Writes seeded cases in the format of case_text.py. What they expect comes from model.py."""

import json
import random
from typing import Any

from elements import model
from elements.inputs import fits_arrow, fits_csv
from elements.model import ENDPOINTS, KEYS, Effect, Graph, Input, Refused, Row, Undecided

STEPS = 12
NODE = {"a": "int64?", "b": "string?", "c": "float64?"}
RELATIONSHIP = {"w": "int64?", "note": "string?"}
SCHEMA = {
    "nodes": {
        "P": {"key": "name", "properties": {"name": "string", **NODE}},
        "Q": {"key": "id", "properties": {"id": "int64", **NODE}},
    },
    "edges": {name: {"from": start, "to": end, "properties": RELATIONSHIP} for name, (start, end) in ENDPOINTS.items()},
}
P_X = {"labels": ["P", "X"], "key": "name", "properties": {"name": "string"}}
SCHEMA_WITH_X = {**SCHEMA, "nodes": {**SCHEMA["nodes"], "P_X": P_X}}
VALUES: dict[str, list[Any]] = {
    "name": ["ann", "bo", "cy", "di", "ed", "flo", "gus"],
    "id": [1, 2, 3, 4, 5],
    "a": [1, 1, 2, -3, None],
    "b": ["red", "green, blue", 'a "word"', None],
    "c": [0.5, -2.25, 1e21, None],
    "w": [1, 2, 3, None],
    "note": ["late", "paid", None],
    "mixed": [3, 9.99, "text", "007", True, [1, 2], ["p"], [0.5], None],
}
ANY_VALUES = [0, 7, -(2**63), 2**53 + 1, 7.0, 0.1, 1e300, "", "7", "true", "2026-01-31", "Zürich\n", True, False]
ANY_VALUES += [[], [1, 2], [1.5], [1, "a"], ["a", "b"], ["1"], [True]]


def notation(value: Any) -> str:
    """In the TCK's notation, which is also openCypher's."""
    if isinstance(value, dict):
        return "{" + ", ".join(f"{name}: {notation(each)}" for name, each in value.items()) + "}"
    if isinstance(value, list):
        return f"[{', '.join(map(notation, value))}]"
    if isinstance(value, str):
        return "'" + value.replace("\n", "\\n") + "'"
    return json.dumps(value).replace("e+", "e")


def name_of(labels: Any) -> str:
    return "".join(f":{label}" for label in sorted(labels))


def state_lines(graph: Graph) -> list[str]:
    nodes = [f"({name_of(node.labels)} {notation(node.properties)})" for node in graph.nodes.values()]
    relationships = [
        f"{notation(each.start[1])}, [:{each.type} {notation(each.properties)}], {notation(each.end[1])}"
        for each in graph.relationships
    ]
    return [f"=> {line}" for line in (nodes or ["no nodes"]) + (relationships or ["no relationships"])]


def input_lines(given: Input, as_json: bool) -> list[str]:
    if as_json:
        return [f"file {name_of(given.labels)} jsonl", *(f"| {json.dumps(row)}" for row in given.rows)]
    rows = [f"| {notation(list(row.values()))[1:-1]}" for row in given.rows]
    return [f"input {name_of(given.labels)} {', '.join(given.rows[0])}", *rows]


def has_header(given: Input) -> bool:
    """Unless a mode asks for JSON Lines."""
    columns = [[row[name] for row in given.rows] for name in given.rows[0]]
    return "mixed" not in given.rows[0] and all(fits_csv(column) and fits_arrow(column) for column in columns)


def changes_line(effect: Effect) -> str:
    return f"changes {notation({name: count for name, count in effect.counts.items() if count})}"


class History:
    """Loads and mutations on one graph. A third of the histories need labels, and a sixth a closed schema."""

    def __init__(self, seed: int) -> None:
        self.rng, self.graph = random.Random(seed), Graph()
        self.by_label, self.is_closed, self.filters = seed % 3 == 0, seed % 6 == 1, seed % 2 == 0
        self.added_count = 0
        self.needs_header = False
        self.supplied: set[tuple[str, str]] = set()  # the labels and columns of earlier inputs

    def chance(self, probability: float) -> bool:
        return self.rng.random() < probability

    def choose_labels(self, first: str) -> tuple[str, ...]:
        return (first, "X") if first == "P" and self.by_label and self.chance(0.3) else (first,)

    def choose_columns(self, name: str) -> list[str]:
        names = [*(NODE if name in KEYS else RELATIONSHIP), *(["mixed"] if self.by_label and name in KEYS else [])]
        return [each for each in names if self.chance(0.65)]

    def choose_values(self, columns: list[str]) -> Row:
        return {column: self.rng.choice(VALUES[column]) for column in columns}

    def choose_key(self, label: str, stored_share: float) -> Any:
        stored = [key for first, key in self.graph.nodes if first == label]
        others = [key for key in VALUES[KEYS[label]] if key not in stored]
        return self.rng.choice(stored if stored and (not others or self.chance(stored_share)) else others)

    def choose_row(self, name: str, columns: list[str], mode: str, earlier: list[Row]) -> Row:
        row = self.choose_values(columns)
        if name in KEYS:
            key = self.choose_key(name, {"insert": 0.1, "delete": 0.9}.get(mode, 0.7))
            stored = self.graph.nodes.get((name, key))
            same = {column: stored.properties.get(column) for column in columns} if stored and self.chance(0.4) else {}
            return {KEYS[name]: key, **row, **same}
        known = [{"from": each.start[1], "to": each.end[1], **each.properties} for each in self.stored(name)] + earlier
        if known and self.chance(0.9 if mode == "delete" else 0.6):  # an equal or a parallel relationship
            like = self.rng.choice(known)
            return {"from": like["from"], "to": like["to"], **row} | (
                {column: like.get(column) for column in columns} if self.chance(0.6) else {}
            )
        start, end = (self.choose_key(label, 0.95) for label in ENDPOINTS[name])
        return {"from": start, "to": end, **row}

    def stored(self, type: str) -> list[model.Relationship]:
        return [each for each in self.graph.relationships if each.type == type]

    def choose_inputs(self, mode: str, names: list[str], required: list[str]) -> list[Input]:
        inputs, repeats = [], self.chance(0.8 if mode in ("upsert", "delete") else 0.25)
        for name in names:
            labels, columns, earlier = self.choose_labels(name), self.choose_columns(name), []
            for _ in range(self.rng.choice((1, 1, 2))):
                if mode in ("insert", "upsert") and self.chance(0.5):
                    labels, columns = self.choose_labels(name), self.choose_columns(name)
                count = len(earlier)
                for _ in range(self.rng.randint(1, 6)):
                    row = self.choose_row(name, list(dict.fromkeys(columns + required)), mode, earlier)
                    if repeats or name not in KEYS or all(row[KEYS[name]] != each[KEYS[name]] for each in earlier):
                        earlier.append(row)
                inputs += [Input(labels, earlier[count:])] if earlier[count:] else []
        return self.rng.sample(inputs, len(inputs))

    def choose_sync_options(self, names: list[str]) -> dict[str, Any]:
        options: dict[str, Any] = {}
        elements = [each for name in names for each in (*self.graph.nodes_with((name,)).values(), *self.stored(name))]
        with_values = sorted({name for each in elements for name in each.properties} - {*KEYS.values()})
        is_one_label = len(names) == 1 and names[0] in KEYS
        if with_values and self.chance(0.5):
            options["keep"] = self.rng.choice(with_values)
        if self.filters and is_one_label and "a" in with_values and self.chance(0.7):
            options["where"] = "a = 1"
        if self.chance(0.3):
            limits = [0, 2, 5] + (["30%", "50%"] if is_one_label and "where" not in options else [])
            options["max_deleted"] = self.rng.choice(limits)
        return options

    def choose_options(self, mode: str, names: list[str]) -> dict[str, Any]:
        chances = {"dry_run": 0.1} | ({"index": 0.2, "compress": 0.2, "evolve": 0.15} if mode != "delete" else {})
        chances["detach"] = 0.7 if mode in ("delete", "sync") else 0
        chances["ignore_unknown"] = 0.3 if self.is_closed else 0
        options: dict[str, Any] = {name: True for name, probability in chances.items() if self.chance(probability)}
        if mode == "sync":
            return options | self.choose_sync_options(names)
        return options | ({"on_error": "skip"} if self.chance(0.4) else {})

    def add_unknown_column(self, inputs: list[Input], options: dict[str, Any]) -> list[Input]:
        """The inputs as they are written. The model's own rows get the column only if the load stores it."""
        if not options.keys() & {"evolve", "ignore_unknown"}:
            return inputs
        self.added_count += 1
        column = {f"added{self.added_count}": 5}
        if "ignore_unknown" not in options:
            for row in inputs[0].rows:
                row.update(column)
        return [Input(inputs[0].labels, [row | column for row in inputs[0].rows]), *inputs[1:]]

    def load(self, mode: str) -> list[str]:
        names = self.rng.sample([*KEYS, *ENDPOINTS], self.rng.choice((1, 1, 2, 3)))
        options = self.choose_options(mode, names)
        inputs = self.choose_inputs(mode, names, ["a"] if "where" in options else [])
        for row in inputs[0].rows if "where" in options and self.chance(0.9) else ():
            row["a"] = 1
        written = self.add_unknown_column(inputs, options)
        lines = [f"load {mode} {notation(options)}"]
        lines += [line for each in written for line in input_lines(each, "mixed" in each.rows[0])]
        load = model.Load(self.graph, inputs, {"mode": mode, **options}, self.by_label)
        try:
            after = load.run()
        except Refused as refused:
            return self.refusal(lines, refused)
        if any(all(any(row is bad for bad, _ in load.effect.bad) for row in each.rows) for each in inputs):
            raise Undecided  # a file without a good row has a warning, but a load in parts knows no files
        if mode == "overwrite" and "on_error" in options and any("X" in each.labels for each in inputs):
            raise Undecided  # it is refused if these nodes share their type with others, which the model does not know
        if load.effect.stayed and not all(has_header(each) for each in written):
            raise Undecided  # a member that all records lack is removed
        if load.effect.stayed & {column for label, column in self.supplied if label in names}:
            raise Undecided  # whether the column has vanished depends on the names of the files, and on the route
        self.needs_header |= bool(load.effect.stayed)
        self.supplied |= {(each.labels[0], column) for each in written for column in each.rows[0]}
        self.graph = after
        if mode != "overwrite" and "dry_run" not in options:
            lines.append(changes_line(load.effect))
        return lines + [f"rejects {code}" for _, code in load.effect.bad] + state_lines(after)

    def choose_record(self) -> Row:
        name = self.rng.choice([*KEYS, *KEYS, *ENDPOINTS])
        values = self.choose_values(self.choose_columns(name))
        if name in ENDPOINTS:
            start, end = (self.choose_key(label, 1) for label in ENDPOINTS[name])
            end = {"id": end} if name == "K" else end  # a bare number may be taken for an _id
            return {"op": "insert", "edge": f":{name}", "from": start, "to": end, "set": values}
        op = self.rng.choice(("insert", "upsert", "update", "delete"))
        record: Row = {"op": op, "node": name_of(self.choose_labels(name))}
        key = {KEYS[name]: self.choose_key(name, {"insert": 0, "upsert": 0.5}.get(op, 0.95))}
        if op == "insert":
            return record | {"set": key | values}
        guard = {"if": key if self.chance(0.5) else {KEYS[name]: self.choose_key(name, 0)}}
        record |= {"key": key} | (guard if op != "upsert" and self.chance(0.3) else {})
        return record | ({"detach": True} if op == "delete" else {"set": values or self.choose_values(["a"])})

    def mutate(self) -> list[str]:
        records = [self.choose_record() for _ in range(self.rng.randint(1, 6))]
        lines = ["mutate", *(f"| {json.dumps(record)}" for record in records)]
        try:
            self.graph, effect = model.mutate(self.graph, records)
        except Refused as refused:
            return self.refusal(lines, refused)
        return [*lines, changes_line(effect), *state_lines(self.graph)]

    def refusal(self, lines: list[str], refused: Refused) -> list[str]:
        if self.chance(0.85):  # most random writes would fail
            raise Undecided
        return [*lines, f"error {refused.args[0]}"]

    def step(self, kinds: tuple[str, ...]) -> list[str]:
        kind = self.rng.choice(kinds)
        while True:
            try:
                return self.mutate() if kind == "mutate" else self.load(kind)
            except Undecided:
                kind = self.rng.choice(kinds) if self.chance(0.02) else kind  # the graph may allow none of this kind

    def lines(self) -> list[str]:
        needs = {"labels": self.by_label, "a closed schema": self.is_closed}
        kinds = ("insert", "insert", "upsert", "upsert", "overwrite", "delete", "sync", "sync", "sync", "mutate")
        steps = [self.step(kinds if number > 1 else ("insert", "upsert")) for number in range(STEPS)]
        needs["types of their own"] = any(step[0].startswith("load overwrite") and "skip" in step[0] for step in steps)
        needs["a header"] = self.needs_header
        return [f"needs {need}" for need in needs if needs[need]] + [line for step in steps for line in ["", *step]]


def history(seed: int) -> str:
    generator = History(seed)
    schema = SCHEMA_WITH_X if generator.by_label else SCHEMA
    return "\n".join([f"graph {json.dumps(schema)}", f"case history-{seed}", *generator.lines(), ""])


def random_elements(rng: random.Random) -> Graph:
    def properties(names: list[str]) -> Row:
        return {name: rng.choice(ANY_VALUES) for name in names if rng.random() < 0.6}

    graph = Graph()
    for label, key in KEYS.items():
        for value in rng.sample(VALUES[key], 4):
            labels = (label, "X") if label == "P" and rng.random() < 0.5 else (label,)
            graph.upsert_node((label, value), labels, {key: value, **properties([*NODE, "other"])})
    for type in rng.choices(list(ENDPOINTS), k=8):
        start, end = (rng.choice(list(graph.nodes_with((label,)))[:2]) for label in ENDPOINTS[type])
        graph.relationships.append(model.Relationship(type, start, end, properties([*RELATIONSHIP, "other"])))
    return graph


def as_statement(graph: Graph) -> list[str]:
    names = {identity: f"n{number}" for number, identity in enumerate(graph.nodes)}
    nodes = [f"({names[key]}{name_of(node.labels)} {notation(node.properties)})" for key, node in graph.nodes.items()]
    relationships = [
        f"({names[each.start]})-[:{each.type} {notation(each.properties)}]->({names[each.end]})"
        for each in graph.relationships
    ]
    return ["CREATE " + ",\n  ".join(nodes + relationships)]


def as_mutation(graph: Graph) -> list[str]:
    records = [{"node": name_of(node.labels), "set": node.properties} for node in graph.nodes.values()]
    for each in graph.relationships:
        start, end = ({KEYS[label]: key} for label, key in (each.start, each.end))
        records.append({"edge": f":{each.type}", "from": start, "to": end, "set": each.properties})
    return ["mutate", *(f"| {json.dumps({'op': 'insert', **record})}" for record in records)]


def as_load(graph: Graph) -> list[str]:
    inputs: dict[tuple[str, ...], list[Row]] = {}
    for each in graph.relationships:
        inputs.setdefault((each.type,), []).append({"from": each.start[1], "to": each.end[1], **each.properties})
    for node in graph.nodes.values():
        inputs.setdefault(tuple(sorted(node.labels)), []).append(node.properties)
    return ["load insert", *(line for each in inputs.items() for line in input_lines(Input(*each), True))]


def writers(seed: int) -> str:
    """A statement, a mutation and a load write the same elements. The first of them decides the columns."""
    rng = random.Random(seed)
    graph, lines = random_elements(rng), [f"graph {json.dumps(SCHEMA_WITH_X)}", f"case writers-{seed}", "needs labels"]
    for writer in rng.sample([as_statement, as_mutation, as_load], 3):
        lines += ["", *writer(graph), *state_lines(graph), "MATCH (n) DETACH DELETE n"]
    return "\n".join([*lines, ""])
