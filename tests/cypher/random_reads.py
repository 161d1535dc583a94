"""Random read statements over the graph of test_optimizations.py.

Each has exactly one right answer: ORDER BY lists all columns, sums of floats are exact, and no two equal values of a
property differ in kind. None can fail, and each is cheap even if its clauses run as they are written.
"""

import random
from typing import Any

from test_patterns import ARROWS

SIZES = {"A": 1120, "B": 280}  # A has more nodes than a vector
ENDPOINTS = {"T": ("A", "A"), "U": ("A", "B"), "V": ("B", "A")}
# Nodes and edges have the same properties. k is unique, and r has a sorted index.
CONSTANTS: dict[str, list[Any]] = {
    "k": [0, 1, 2, 3, 7.0, 8, 20, 40.5, 100, 279, 1030, 1119, 5000],
    "r": [-1, 0, 1, 2, 3.0, 4.5, 10, 50, 98, 99],
    "i": [-1, 0, 1, 2, 2.0, 2.5, 4],
    "f": [0, 0.25, 1, 2.0, 5.5, 9.75],
    "s": ["", "a", "ab", "b", "é", "a longer string 1"],
    "m": [0, 1, 2.0, 0.5, 1.5, "a", True],
}


def parameters(chance: random.Random) -> dict[str, Any]:
    """$k is a value for the property k, and $ks a list of them."""
    lists = {f"{name}s": chance.choices(values, k=chance.choice((0, 3, 40))) for name, values in CONSTANTS.items()}
    return {**lists, **{name: chance.choice(values) for name, values in CONSTANTS.items()}}


class Statement:
    def __init__(self, chance: random.Random) -> None:
        self.chance = chance
        self.nodes: dict[str, str] = {}  # the variables in scope, with their labels
        self.edges: list[str] = []
        self.numbers: list[str] = []  # integer expressions in scope
        self.names = 0
        self.hops = 4  # that it may still add
        forms = (self.clauses, self.chain, self.scan, self.join, self.paths, self.hub,
                 self.first_rows, self.by_id, self.ends, self.repeats)
        self.text = chance.choices(forms, (8, 4, 4, 2, 4, 1, 2, 1, 2, 3))[0]()

    def pick(self, *choices: str) -> str:
        return self.chance.choice(choices)

    def maybe(self, share: float) -> bool:
        return self.chance.random() < share

    def name(self) -> str:
        self.names += 1
        return f"v{self.names}"

    def element(self) -> str:
        return self.pick(*self.nodes, *self.edges)

    # ---- expressions ----

    def constant(self, key: str) -> str:
        if self.maybe(0.25):
            return self.pick(*[f"${key}"] * 6, "null", "'a'")
        return repr(self.chance.choice(CONSTANTS[key]))

    def condition(self, element: str = "", depth: int = 2) -> str:
        if depth and self.maybe(0.35):
            form = self.pick("({} OR {})", "({} OR {})", "{} AND {}", "{} AND {}", "NOT ({})", "({} XOR {})")
            return form.format(self.condition(element, depth - 1), self.condition(element, depth - 1))
        subject, key = element or self.element(), self.pick(*CONSTANTS, "k", "r")
        if subject in self.nodes and self.maybe(0.15):
            labels = (f"{subject}:X", f"{subject}:B|X", f"'B' IN labels({subject})")
            return self.pick(*labels, f"{subject} <> {self.pick(*self.nodes)}", f"{subject} IS NOT NULL")
        value, sign = f"{subject}.{key}", self.pick("=", "=", "<>", "<", "<=", ">", ">=")
        a, b, c = (self.constant(key) for _ in range(3))
        return self.pick(
            *[f"{value} {sign} {a}"] * 3,
            f"{a} {sign} {value}",
            f"{a} <= {value} < {b}",
            f"{value} IN [{a}, {b}, {c}]",
            f"{self.pick('', 'NOT ')}{value} IN ${key}s",
            f"{value} IS {self.pick('', 'NOT ')}NULL",
            f"{subject}.s {self.pick('STARTS WITH', 'ENDS WITH', 'CONTAINS')} {self.constant('s')}",
            f"{value} {sign} {self.element()}.{self.pick(key, 'i')}",
            f"{self.number()} {sign} {subject}.i",
        )

    def where(self, share: float = 0.6) -> str:
        conditions = [self.condition()] if self.maybe(share) else []
        if self.hops > 0 and self.maybe(0.2):
            form = self.pick("EXISTS {}", "NOT EXISTS {}", "COUNT {} > 1", "(EXISTS {} OR {})")
            conditions.append(form.format(self.subquery(), self.condition()))
        return " WHERE " + " AND ".join(conditions) if conditions else ""

    def subquery(self) -> str:
        outer = dict(self.nodes), list(self.edges)
        text = f"{{ MATCH {self.pattern(1)}{self.where(0.4)} }}"
        self.nodes, self.edges = outer
        return text

    def number(self) -> str:
        a, b = self.element(), self.element()
        computed = self.pick(f"{a}.k % 3", f"{a}.r / 7", f"{a}.i - {b}.r", f"{a}.r * {b}.f", f"coalesce({a}.i, 9)")
        return self.pick(f"{a}.i", f"{a}.r", f"{a}.f", computed, *self.numbers)

    def value(self) -> str:
        if self.maybe(0.1):
            return f"({self.condition()})"
        return self.number() if self.maybe(0.4) else f"{self.element()}.{self.pick(*CONSTANTS, 'b')}"

    def aggregate(self) -> str:
        distinct = self.pick("", "", "DISTINCT ")
        return self.pick(
            "count(*)",
            f"count({distinct}{self.element()})",
            self.pick("count({})", "count({})", "size(collect({}))").format(distinct + self.value()),
            f"{self.pick('min', 'max')}({self.value()})",
            f"{self.pick('sum', 'sum', 'avg')}({distinct}{self.number()})",
        )

    # ---- patterns ----

    def inline(self, share: float) -> str:
        key = self.pick("k", "r", "i", "s")
        return f" {{{key}: {self.constant(key)}}}" if self.maybe(share) else ""

    def node(self, label: str) -> str:
        name = self.name() if not self.nodes or self.maybe(0.8) else ""
        if name:
            self.nodes[name] = label
        return f"({name}{self.pick(*[':' + label] * 12, '', '', '', ':X')}{self.inline(0.08)})"

    def pattern(self, hops: int) -> str:
        """Starts at a node in scope, if there is one, and may return to one."""
        start = self.pick(*self.nodes) if self.nodes else ""
        label = self.nodes.get(start) or self.pick("A", "A", "B")
        text = f"({start})" if start else self.node(label)
        self.hops -= hops
        for _ in range(hops):
            steps = [(kind, side) for kind in "TTUV" for side in (0, 1) if ENDPOINTS[kind][side] == label]
            kind, side = self.chance.choice(steps)
            label, name = ENDPOINTS[kind][1 - side], self.name() if self.maybe(0.4) else ""
            self.edges += [name] if name else []
            more = self.pick(*[""] * 14, "|V", "" if name else self.pick("*1..2", "*0..1"))
            text += ARROWS[2 if self.maybe(0.15) else side].format(f"[{name}:{kind}{more}{self.inline(0.04)}]")
            bound = [node for node, its in self.nodes.items() if its == label]
            text += f"({self.pick(*bound)})" if bound and self.maybe(0.15) else self.node(label)
        return text

    # ---- clauses ----

    def projection(self) -> str:
        kept = self.chance.sample(list(self.nodes), self.chance.randint(1, len(self.nodes)))
        renamed = {name: self.name() if self.maybe(0.3) else name for name in kept}
        items, number = ", ".join(f"{old} AS {new}" for old, new in renamed.items()), self.name()
        order = ", ".join(f"{name}.k, {name}:A" for name in renamed.values())
        text = self.pick(
            items,
            f"DISTINCT {items}",
            f"{items}, {self.element()}.i AS {number}",
            f"{items}, count({self.pick('*', self.element())}) AS {number}",
            f"{items} ORDER BY {order} LIMIT 50",
        )
        self.nodes, self.edges = {new: self.nodes[old] for old, new in renamed.items()}, []
        self.numbers = [number] if text.endswith(number) else []
        return f" WITH {text}{self.where(0.5)}"

    def result(self) -> str:
        grouped = self.maybe(0.65)
        items = [self.value() for _ in range(self.chance.randint(0, 2) + (not grouped))]
        items += [self.aggregate() for _ in range(self.chance.randint(1, 3) * grouped)]
        text = f" RETURN {self.pick('', '', 'DISTINCT ')}" + ", ".join(f"{x} AS c{i}" for i, x in enumerate(items))
        if self.maybe(0.5):
            keys = [f"c{i}{self.pick('', ' DESC')}" for i in self.chance.sample(range(len(items)), len(items))]
            text += f" ORDER BY {', '.join(keys)}{self.pick('', '', ' LIMIT 1', ' LIMIT 20', ' SKIP 3 LIMIT 1030')}"
        return text

    # ---- statements ----

    def clauses(self) -> str:
        text = f"MATCH {self.pattern(self.chance.randint(0, 1))}{self.where(0.4)}"
        for _ in range(self.chance.randint(1, 3)):
            if self.hops <= 1 or self.maybe(0.35):
                text += self.projection()
            else:
                pattern = self.pattern(self.chance.choice((1, 1, 2)))
                text += f" {self.pick('', '', 'OPTIONAL ')}MATCH {pattern}{self.where(0.4)}"
        return text + self.result()

    def chain(self) -> str:
        text = f"MATCH {self.pattern(self.chance.randint(1, 3))}"
        if self.hops > 1 and self.maybe(0.6):
            cycle = f"({self.pick(*self.nodes)}){self.pick(*ARROWS).format('[:T]')}({self.pick(*self.nodes)})"
            text += self.pick(", ", ", ", " MATCH ") + (cycle if self.maybe(0.5) else self.pattern(1))
        return f"{text}{self.where(0.3)} RETURN {self.pick('', '', self.value() + ', ')}count(*)"

    def scan(self) -> str:
        return f"MATCH {self.pattern(self.chance.randint(0, 1))}{self.where(0.8)}{self.result()}"

    def join(self) -> str:
        self.hops = 0
        key, pattern = self.pick(*CONSTANTS), self.pattern(self.chance.randint(0, 1))
        match = f"MATCH {pattern} WHERE {self.element()}.{key} ="
        if self.maybe(0.3):
            values = ", ".join(self.constant(key) for _ in range(6))
            return f"UNWIND [{values}] AS x {match} x{self.result()}"
        first, match = "MATCH (x:B) WHERE x.k < 10", f"{match} x.{self.pick(key, key, 'f', 'm')}"
        if self.maybe(0.3):
            return f"{first} AND {self.pick('', 'NOT ')}EXISTS {{ {match} }} RETURN x.k"
        self.nodes["x"] = "B"
        return f"{first} {self.pick('', '', 'OPTIONAL ')}{match}{self.result()}"

    def paths(self) -> str:
        search = self.pick("", "", "", "shortestPath", "allShortestPaths")
        least = self.pick("0", "1", "1", "1" if search else "2")
        step = f"[e:{self.pick('T', 'T', 'T|U|V')}*{least}..{self.pick('2', '3', '4')}{self.inline(0.05)}]"
        start = self.chance.choice((0, 1, self.chance.randrange(SIZES["A"])))
        end = self.pick(":A", ":B", "", f":A {{k: {start + self.chance.randint(0, 3)}}}")
        self.nodes = {"a": "A"}
        each = f"{self.pick('all', 'all', 'none', 'any')}(x IN {self.pick('e', 'relationships(p)', 'nodes(p)')}"
        conditions = [f"a.k = {start}" if search or self.maybe(0.5) else f"{start} <= a.k < {start + 4}"]
        conditions += ["a <> b"] if search or self.maybe(0.3) else []
        conditions += [f"{each} WHERE {self.condition('x', 1)})"] if self.maybe(0.5) else []
        self.nodes["b"] = "A"
        conditions += [self.pick(self.condition("b"), "length(p) > 1")] if self.maybe(0.3) else []
        rest = f" WHERE {' AND '.join(conditions)}" + self.pick(
            " RETURN count(DISTINCT b)",
            " RETURN DISTINCT a.k, b.k",
            " RETURN length(p), count(*)",
            " WITH b, min(length(p)) AS d RETURN b.k, d",
            " RETURN b.k, size(e)" if search == "shortestPath" else " RETURN [x IN nodes(p) | x.k], [x IN e | x.k]",
            self.result(),
        )
        pattern = f"(a:A){self.pick(*ARROWS).format(step)}(b{end})"
        return f"MATCH {'p = ' if '(p)' in rest else ''}{f'{search}({pattern})' if search else pattern}{rest}"

    def first_rows(self) -> str:
        self.nodes = {"a": "A"}
        text = f"MATCH (a:A), {self.pattern(self.chance.randint(0, 1))}{self.where()}"
        order = f"r{self.pick('', ' DESC')}, k {self.pick('', 'SKIP 5 ')}LIMIT {self.pick('1', '12')}"
        return text + self.pick(f" RETURN a.r AS r, a.k AS k ORDER BY {order}", " RETURN min(a.r), max(a.r)")

    def by_id(self) -> str:
        """Relationships by their ids, or nodes by a list of keys at the far end of a pattern."""
        self.nodes, self.edges, self.hops = {"a": "A", "b": "A"}, ["e"], 0
        first = f"MATCH (:A {{k: {self.constant('k')}}})-[x]-(c)"
        step = f"(a){self.pick(*ARROWS).format('[e:T|U]')}"
        return self.pick(
            f"{first} WITH collect(elementId(x)) AS ids MATCH {step}(b) WHERE elementId(e) IN ids{self.result()}",
            f"{first}-[:T]-{step}(b:A) WHERE b.k IN $ks{self.result()}",
        )

    def ends(self) -> str:
        self.nodes = {"x": "A", "y": "A"}
        step = self.pick(*ARROWS).format("[:T]")
        trails = self.pick(f" ((x){step}(y) WHERE {self.condition()}){{1,4}} ", f"-[:T*1..3]-(){step}", "-[:T*2..4]-")
        return "MATCH (a:A) WHERE a.k IN $ks " + self.pick(
            f"MATCH (a){trails}(b) RETURN DISTINCT a.k, b.k",
            f"MATCH (a)-[:T*1..3]->(b){step}(c) RETURN DISTINCT a.k, b.k, c.k",
            f"MATCH (b:A {{k: a.k + 1}}) RETURN a.k, COUNT {{ (a){trails}(b) }} > 0",
        )

    def hub(self) -> str:
        """Only these statements follow H, of which one node has more edges than a vector."""
        self.nodes, self.edges, self.hops = {"a": "A"}, ["e"], 1
        step = self.pick(*ARROWS[1:]).format(self.pick("[e:H]", "[e]"))
        text = f"MATCH (:B{self.pick('', ' {k: 0}')}){step}(a{self.inline(0.3)}){self.where(0.4)}"
        return text + self.pick(self.result(), " RETURN count(*)", " WITH a LIMIT 1030 RETURN count(a)")

    def repeats(self) -> str:
        """Work for a node that many rows reach."""
        self.nodes, self.edges, self.numbers, self.hops = {"b": "A"}, ["e"], [], 1
        if self.maybe(0.4):
            own = self.condition()
            self.nodes["a"] = "A"
            test = self.pick(own, "b.r = a.r", "e.m = a.m", f"b.i = a.f AND {own}", f"{own} AND {self.condition()}")
            hops = "(a)-[:H]->()<-[e:H]-(b)" + self.pick("", "", "-[:U]->(:B {i: 1})", "-[:T]-(a)")
            match = self.pick("MATCH", "OPTIONAL MATCH")
            return f"MATCH (a:A) WHERE a.k % 97 = 5 {match} {hops} WHERE {test}{self.result()}"
        if self.maybe(0.25):
            test = self.pick("", " WHERE a <> b", f" WHERE {self.condition()}")
            totals = f"{self.aggregate()} AS x, {self.aggregate()} AS y"
            return f"MATCH (a:A) WHERE a.k % 97 = 5 MATCH (a)-[:H]->()<-[e:H]-(b){test} RETURN a.i, {totals}"
        inner = f"MATCH (d)-[e:T{self.pick('', '|V')}]-(b){self.where(0.8)}"
        return "MATCH (a:A)-[:T]-(d) WHERE a.k < 200 " + self.pick(
            f"RETURN a.k, d.k, {self.pick('COUNT', 'EXISTS')} {{ {inner} }}",
            f"RETURN a.k, size(COLLECT {{ {inner} RETURN DISTINCT {self.value()} }})",
            f"CALL (d) {{ {inner} RETURN {self.aggregate()} AS x }} RETURN a.k, x",
            f"CALL (d) {{ {inner} RETURN b.i AS x }} WITH * WHERE x = a.f RETURN a.k, x",
            f"OPTIONAL {inner}{self.result()}",
            f"RETURN d.k, COUNT {{ (d)-[:T]-()-[:U]->(:B {{r: {self.constant('r')}}}) }}{self.pick('', ' < 2')}",
            f"RETURN a.k, d.k, COUNT {{ MATCH (b:B) WHERE b.i < a.{self.pick(*CONSTANTS)} }}",
            f"AND a.k < 9 MATCH (b:A) WHERE EXISTS {{ {inner} }} RETURN a.k, d.k, b.k",
            "MATCH (b:A {k: 1}) RETURN d.k, EXISTS { (d)-[:T*1..4]->(b) }",
        )
