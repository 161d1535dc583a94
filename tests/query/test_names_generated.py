"""In random open graphs, every reader finds under a name what a statement finds under that label."""

import json
import os
import random
import warnings
from typing import Any

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice

LABELS, TYPES = ("A", "B", "C"), ("K", "L")
VALUES = (1, 2, 2.5, "007", "fish", True)
GRAPHS = 3
Row = tuple[int, str]  # an element's number, and its value of v as JSON


def make_statements(dice: random.Random) -> list[tuple[str, dict[str, Any]]]:
    """Each element has a number n and a value v. Some nodes gain and lose labels."""
    made = []
    for n in range(10):
        labels = ":".join(LABELS if n == 0 else dice.sample(LABELS, dice.randint(1, 2)))
        made.append((f"CREATE (:{labels} {{n: {n}, v: $v, t: 'fish'}})", {"v": dice.choice(VALUES)}))
    for n in range(8):
        type = TYPES[n] if n < len(TYPES) else dice.choice(TYPES)
        ends = f"(a {{n: {dice.randrange(3)}}}), (b {{n: {dice.randrange(3, 10)}}})"
        made.append((f"MATCH {ends} CREATE (a)-[:{type} {{n: {n}, v: $v}}]->(b)", {"v": dice.choice(VALUES)}))
    for n in dice.sample(range(1, 10), 4):
        made.append((f"MATCH (a {{n: {n}}}) {dice.choice(('SET', 'REMOVE'))} a:{dice.choice(LABELS)}", {}))
    made += [(f"CREATE CONSTRAINT FOR (a:{label}) REQUIRE a.n IS UNIQUE", {}) for label in LABELS]
    return made


def comparable(value: Any) -> str:
    """A column of numbers shows 1 as 1.0."""
    return json.dumps(float(value) if type(value) is int else value)


def rows_of(table: Any) -> list[Row]:
    is_json = hasattr(table.schema.field("v").type, "storage_type")
    return sorted((row["n"], comparable(json.loads(row["v"]) if is_json else row["v"])) for row in table.to_pylist())


class Names(ProgramTest):
    def check_rows(self, snapshot: sluice.Snapshot, name: str, expected: list[Row]) -> None:
        self.assertEqual(snapshot.count(name), len(expected))
        self.assertEqual(rows_of(snapshot.to_arrow(name)), expected)
        self.assertEqual(rows_of(snapshot.to_arrow(name, where="n > 2")), [row for row in expected if row[0] > 2])
        splits = snapshot.splits(name.removeprefix(":"), 3)
        self.assertEqual(
            sorted(row for each in splits for row in rows_of(snapshot.to_arrow(name, split=each))), expected
        )
        self.assertEqual(rows_of(snapshot.sql(f'FROM "{name.lower()}"')), expected)

    def check_nodes(self, snapshot: sluice.Snapshot, name: str, numbers: list[int]) -> None:
        self.assertEqual([n for n in range(10) if snapshot.get(name, {"n": n})], numbers)
        self.assertEqual(sorted(snapshot.search(name, "fish", on="t")["n"].to_pylist()), numbers)
        call = "CALL sluice.search($name, {text: 'fish', on: 't'}) YIELD node RETURN node.n ORDER BY node.n"
        self.assertEqual([row[0] for row in snapshot.query(call, {"name": name})], numbers)
        for n, type in zip(numbers[:2], TYPES):
            reached = snapshot.query(f"MATCH ({{n: {n}}})-[:{type}]-(b) RETURN DISTINCT b.n ORDER BY b.n")
            found = snapshot.neighbors(name, {"n": n}, edge=type, direction="both", columns=["n"])
            self.assertEqual(sorted((each.properties or {})["n"] for each in found), [row[0] for row in reached])

    def check_graph(self, path: str, graph: sluice.Graph) -> dict[str, list[Row]]:
        """Returns the rows of each label."""
        answers = {}
        with graph.snapshot() as snapshot:
            for label in (*LABELS, *TYPES):
                pattern = f"(e:{label})" if label in LABELS else f"()-[e:{label}]->()"
                found = snapshot.query(f"MATCH {pattern} RETURN e.n, e.v")
                answers[label] = expected = sorted((row[0], comparable(row[1])) for row in found)
                self.assertEqual(snapshot.to_arrow(label), snapshot.to_arrow(f":{label}"))
                for name in label, f":{label}":
                    self.check_rows(snapshot, name, expected)
                    if label in LABELS:
                        self.check_nodes(snapshot, name, [row[0] for row in expected])
                printed = self.done("scan", path, label, "--json").lines
                self.assertEqual(sorted((row["n"], comparable(row["v"])) for row in printed), expected)
                changed = self.done("diff", path, "1", "head", "--type", label, "--keys", "--json").lines
                self.assertEqual(len(changed), len(expected))
            drawn = snapshot.to_networkx()
            self.assertEqual((drawn.number_of_nodes(), drawn.number_of_edges()), (10, 8))
        embedded = graph.embed("A", "e", source="t", using=lambda texts: [[0.5]] * len(texts), model="m")
        self.assertEqual(embedded, len(answers["A"]))
        self.assertEqual(graph.query("MATCH (a:A) RETURN count(a.e)").single()[0], embedded)
        return answers

    def test_readers(self) -> None:
        self.enterContext(warnings.catch_warnings())
        warnings.simplefilter("error", RuntimeWarning)
        first = int(os.environ.get("SLUICE_SEED", "1"))
        for seed in range(first, first + GRAPHS):
            answers = []
            for option in "open", "shared_types":
                path = f"{option}-{seed}"
                with self.subTest(path), sluice.Graph.create(self.path(path), {option: True}) as graph:
                    for text, parameters in make_statements(random.Random(seed)):
                        graph.query(text, parameters)
                    answers.append(self.check_graph(path, graph))
            self.assertEqual(answers[:1], answers[1:])


if __name__ == "__main__":
    main()
