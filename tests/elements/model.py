"""What loads and mutations do to a graph, written from the manual alone and without any of the product's code.

A node is known by its first label and its key. Relationships have no key, so they are a multiset.
"""

import collections
import copy
import dataclasses
from typing import Any, NamedTuple

KEYS = {"P": "name", "Q": "id"}
ENDPOINTS = {"K": ("P", "Q"), "L": ("P", "P")}
Row = dict[str, Any]
Identity = tuple[str, Any]


class Refused(Exception):
    """The write must fail with this code."""


class Undecided(Exception):
    """The manual allows several outcomes, or the modes differ as documented."""


@dataclasses.dataclass
class Node:
    labels: frozenset[str]
    properties: Row


@dataclasses.dataclass
class Relationship:
    type: str
    start: Identity
    end: Identity
    properties: Row

    @property
    def pair(self) -> tuple[str, Identity, Identity]:
        return self.type, self.start, self.end


class Input(NamedTuple):
    labels: tuple[str, ...]
    rows: list[Row]


@dataclasses.dataclass
class Effect:
    counts: collections.Counter = dataclasses.field(default_factory=collections.Counter)
    stayed: set[str] = dataclasses.field(default_factory=set)  # in a sync, only because a header lacks them
    bad: list[tuple[Row, str]] = dataclasses.field(default_factory=list)  # with their codes


def without_nulls(row: Row) -> Row:
    return {name: value for name, value in row.items() if value is not None}


def without(row: Row, *names: str | None) -> Row:
    return {name: value for name, value in row.items() if name not in names}


def relationship_of(type: str, row: Row) -> Relationship:
    start, end = ENDPOINTS[type]
    return Relationship(type, (start, row["from"]), (end, row["to"]), without_nulls(without(row, "from", "to")))


def is_meant(stored: Relationship, named: Relationship, row: Row) -> bool:
    """By a row of a delete."""
    values = without(row, "from", "to")
    return stored.pair == named.pair and all(stored.properties.get(name) == values[name] for name in values)


class Graph:
    def __init__(self) -> None:
        self.nodes: dict[Identity, Node] = {}
        self.relationships: list[Relationship] = []

    def nodes_with(self, labels: tuple[str, ...]) -> dict[Identity, Node]:
        return {identity: node for identity, node in self.nodes.items() if node.labels >= set(labels)}

    def has_endpoints(self, relationship: Relationship) -> bool:
        return relationship.start in self.nodes and relationship.end in self.nodes

    def remove_relationships(self, removed: list[Relationship], effect: Effect) -> None:
        self.relationships = [each for each in self.relationships if not any(each is other for other in removed)]
        effect.counts["deleted"] += len(removed)

    def remove_dangling(self, detach: bool, effect: Effect) -> None:
        dangling = [each for each in self.relationships if not self.has_endpoints(each)]
        if dangling and not detach:
            raise Refused("CONSTRAINT_ENDPOINT")
        self.remove_relationships(dangling, effect)

    def upsert_node(self, identity: Identity, labels: tuple[str, ...], row: Row) -> None:
        old = self.nodes.get(identity, Node(frozenset(), {}))
        self.nodes[identity] = Node(old.labels | set(labels), without_nulls({**old.properties, **row}))

    def count_nodes(self, before: dict[Identity, Node], effect: Effect) -> None:
        effect.counts["inserted"] += len(self.nodes.keys() - before.keys())
        effect.counts["deleted"] += len(before.keys() - self.nodes.keys())
        effect.counts["updated"] += sum(self.nodes.get(identity, node) != node for identity, node in before.items())


class Load:
    """One load. `run` returns the graph after it, and leaves the one before it unchanged."""

    def __init__(self, before: Graph, inputs: list[Input], options: dict[str, Any], by_label: bool) -> None:
        self.before, self.graph, self.effect = before, copy.deepcopy(before), Effect()
        self.options, self.by_label = options, by_label
        self.covered_count = 0  # of the nodes that a sync compares
        self.names = list(dict.fromkeys(each.labels for each in inputs))
        rows = [(each.labels, row) for each in inputs for row in each.rows]
        self.node_rows = [((name[0], row[KEYS[name[0]]]), name, row) for name, row in rows if name[0] in KEYS]
        self.relationship_rows = [(relationship_of(name[0], row), row) for name, row in rows if name[0] in ENDPOINTS]

    def insert_nodes(self) -> None:
        for identity, labels, row in self.node_rows:
            if identity in self.graph.nodes:
                self.effect.bad.append((row, "KEY_CONFLICT"))
            else:
                self.graph.upsert_node(identity, labels, row)

    def insert_relationship(self, relationship: Relationship, row: Row) -> None:
        if self.graph.has_endpoints(relationship):
            self.graph.relationships.append(relationship)
            self.effect.counts["inserted"] += 1
        else:
            self.effect.bad.append((row, "CONSTRAINT_ENDPOINT"))

    def insert(self) -> None:
        self.insert_nodes()
        for relationship, row in self.relationship_rows:
            self.insert_relationship(relationship, row)

    def upsert(self) -> None:
        for identity, labels, row in self.node_rows:
            self.graph.upsert_node(identity, labels, row)
        last: dict[Any, tuple[Relationship, Row]] = {}
        for relationship, row in self.relationship_rows:
            earlier = last.get(relationship.pair, (None, {}))[1]
            if not self.by_label or any(earlier[name] != row[name] for name in earlier.keys() & row.keys()):
                raise Undecided  # only endpoints unite different rows, which is a doubt
            if not self.graph.has_endpoints(relationship):
                raise Undecided  # its repetitions are reported under another code
            folded = {**earlier, **row}
            last[relationship.pair] = relationship_of(relationship.type, folded), folded
        for relationship, row in last.values():
            stored = [each for each in self.graph.relationships if each.pair == relationship.pair]
            if len(stored) > 1:
                repeats = [row for each, row in self.relationship_rows if each.pair == relationship.pair]
                self.effect.bad += [(row, "KEY_CONFLICT") for row in repeats]
            elif stored:
                properties = without_nulls({**stored[0].properties, **without(row, "from", "to")})
                self.effect.counts["updated"] += properties != stored[0].properties
                stored[0].properties = properties
            else:
                self.insert_relationship(relationship, row)

    def delete(self) -> None:
        for identity, labels, row in self.node_rows:
            if identity in self.before.nodes_with(labels):
                self.graph.nodes.pop(identity, None)
            else:
                self.effect.bad.append((row, "NOT_FOUND"))
        for relationship, row in self.relationship_rows:
            if not self.before.has_endpoints(relationship):
                raise Undecided  # either the endpoint or the relationship is missing
            if not any(is_meant(each, relationship, row) for each in self.before.relationships):
                self.effect.bad.append((row, "NOT_FOUND"))
            matches = [each for each in self.graph.relationships if is_meant(each, relationship, row)]
            self.graph.remove_relationships(matches, self.effect)

    def matches_filter(self, properties: Row) -> bool:
        name, _, value = self.options.get("where", "").partition(" = ")
        return not name or properties.get(name) == int(value)

    def remove_covered_nodes(self) -> dict[Identity, Node]:
        named = {identity: node for name in self.names for identity, node in self.before.nodes_with(name).items()}
        for identity, labels, _ in self.node_rows:
            if identity in self.before.nodes and self.before.nodes[identity].labels != set(labels):
                raise Undecided  # the manual does not say which labels it then has
        covered = {identity: node for identity, node in named.items() if self.matches_filter(node.properties)}
        self.graph.nodes = {identity: node for identity, node in self.graph.nodes.items() if identity not in covered}
        return covered

    def overwrite(self) -> None:
        covered = self.remove_covered_nodes()
        replaced = [each for each in self.graph.relationships if (each.type,) in self.names]
        self.graph.remove_relationships(replaced, self.effect)
        if not self.by_label and any({each.start, each.end} & covered.keys() for each in self.graph.relationships):
            raise Undecided  # a type's name may generate new keys
        self.insert()

    def sync_nodes(self) -> dict[Identity, Node]:
        covered, kept = self.remove_covered_nodes(), self.options.get("keep")
        self.effect.bad += [(row, "CONSTRAINT_CHECK") for _, _, row in self.node_rows if not self.matches_filter(row)]
        self.insert_nodes()
        for identity, _, row in self.node_rows:
            lacked = without(covered[identity].properties, *row) if identity in covered else {}
            if lacked:
                self.graph.nodes[identity].properties.update(lacked)
            self.effect.stayed |= lacked.keys() - {kept}
        return covered

    def sync_relationships(self) -> None:
        kept = self.options.get("keep")
        stored = [each for each in self.graph.relationships if (each.type,) in self.names]
        left, new = list(stored), []
        for relationship, row in self.relationship_rows:
            if kept in row or any(without(each.properties, kept, *row) for each in stored):
                raise Undecided  # which properties count as emptied in rows that are deleted
            known = {name for each in stored if each.type == relationship.type for name in each.properties}
            if relationship.properties.keys() - known and any(each.pair == relationship.pair for each in stored):
                raise Undecided  # by label, a new property does not tell parallel relationships apart
            equal = [
                each
                for each in left
                if each.pair == relationship.pair and without(each.properties, kept) == relationship.properties
            ]
            if equal and self.graph.has_endpoints(relationship):
                left = [each for each in left if each is not equal[0]]
            else:
                new.append((relationship, row))
        for gone in left:
            is_lone = sum(each.pair == gone.pair for each in stored) == 1
            if is_lone and any(each.pair == gone.pair for each, _ in new):
                raise Undecided  # its endpoints identify it, so it may be updated instead
            if any(each.pair == gone.pair and kept in each.properties for each in stored):
                raise Undecided  # any one of equal rows is deleted
        self.graph.remove_relationships(left, self.effect)
        for relationship, row in new:
            self.insert_relationship(relationship, row)

    def sync(self) -> None:
        self.covered_count = len(self.sync_nodes())
        self.sync_relationships()

    def exceeds_max_deleted(self) -> bool:
        limit = self.options.get("max_deleted")
        if isinstance(limit, str):
            return 100 * len(self.before.nodes.keys() - self.graph.nodes.keys()) > int(limit[:-1]) * self.covered_count
        return limit is not None and self.effect.counts["deleted"] > limit

    def run(self) -> Graph:
        getattr(self, self.options["mode"])()
        self.graph.count_nodes(self.before.nodes, self.effect)
        codes = set() if self.options.get("on_error") == "skip" else {code for _, code in self.effect.bad}
        try:
            self.graph.remove_dangling(self.options.get("detach", False), self.effect)
        except Refused as refused:
            codes.add(refused.args[0])
            # A sync may count them against its limit before it refuses them.
            self.graph.remove_dangling(True, self.effect)
        if self.exceeds_max_deleted():
            codes.add("CONSTRAINT_CHECK")
        if len(codes) > 1:
            raise Undecided
        if codes:
            raise Refused(codes.pop())
        self.effect.counts["skipped"] = len(self.effect.bad)
        return self.before if self.options.get("dry_run") else self.graph


def mutate(before: Graph, records: list[Row]) -> tuple[Graph, Effect]:
    graph, effect, seen = copy.deepcopy(before), Effect(), set()
    for record in records:
        if "edge" in record:
            endpoints = {"from": record["from"], "to": record["to"]["id"] if record["edge"] == ":K" else record["to"]}
            added = relationship_of(record["edge"][1:], {**endpoints, **record["set"]})
            graph.relationships.append(added)
            effect.counts["inserted"] += 1
            if not graph.has_endpoints(added):
                raise Undecided  # only under a key can a relationship precede its node
            continue
        labels, row = tuple(record["node"][1:].split(":")), {**record.get("key", {}), **record.get("set", {})}
        identity = labels[0], row[KEYS[labels[0]]]
        node = graph.nodes_with(labels).get(identity)
        if identity in seen - graph.nodes.keys() or (record["op"] == "insert" and identity in graph.nodes):
            raise Undecided  # a key names the same row again, and a unique value a new one
        if record["op"] in ("update", "delete") and not node:
            raise Refused("NOT_FOUND") if "if" not in record else Undecided
        seen.add(identity)
        if node and any(node.properties.get(name) != value for name, value in record.get("if", {}).items()):
            effect.counts["skipped"] += 1
        elif record["op"] == "delete":
            del graph.nodes[identity]
            if effect.counts["inserted"]:
                raise Undecided  # it might detach a relationship of this mutation, which is then not counted
            graph.remove_dangling(True, effect)
        else:
            graph.upsert_node(identity, labels, row)
    graph.count_nodes(before.nodes, effect)
    return graph, effect
