#!/usr/bin/env python3
"""Random scripts of rules, labels, mixed values, loads, merges and reverts on an open graph, against dictionaries.

A step must be refused exactly if the model would then break a constraint. The model knows neither indexes nor types.
Each script runs with its indexes in other places and with other budgets of types, so neither may change a result.
"""

import copy
import json
import os
import random
import tempfile
import unittest
import warnings
from unittest import mock

import support.package  # noqa: F401

import sluice
from support.seeds import failed_seeds, seeds_of

LONG_STEPS = 120
SCRIPTS, STEPS = (20, LONG_STEPS) if os.environ.get("SLUICE_LONG") else (1, 70)
LABELS, KINDS, NAMES = ["A", "B", "C"], ["R", "S"], ["x", "y", "_z"]
SCALARS = [1, 2, 3, 4, 1.0, 2.0, 2.5, "1", "a", "b", True]
VALUES = [*SCALARS, [1, 2], [1.0, 2.0], ["a"], [], [0.123456789012, 1.0]]
INDEXES = [
    "INDEX IF NOT EXISTS FOR %s ON (e.%s)",
    "TEXT INDEX IF NOT EXISTS FOR %s ON (e.%s)",
    "INDEX IF NOT EXISTS FOR %s ON (e.%s, e.n)",
    "FULLTEXT INDEX IF NOT EXISTS FOR %s ON EACH [e.%s]",
    "VECTOR INDEX IF NOT EXISTS FOR %s ON e.%s OPTIONS {indexConfig: {`vector.dimensions`: 2}}",
]


def pattern(label):
    return f"()-[e:{label}]->()" if label in KINDS else f"(e:{label})"


def identity(value):
    """Equal for the values that openCypher calls equal."""
    return tuple(value) if isinstance(value, list) else (isinstance(value, bool), value, None)


class Model:
    def __init__(self):
        self.elements = {}  # by the property n: labels, properties, and a relationship's endpoints
        self.constraints = {}

    def having(self, label):
        return {n: values for n, (labels, values, _) in self.elements.items() if label in labels}

    def is_valid(self):
        for label, names in self.constraints.values():
            tuples = [
                tuple(identity(values[name]) for name in names)
                for values in self.having(label).values()
                if all(name in values for name in names)
            ]
            if len(set(tuples)) < len(tuples):
                return False
        return True


class Script:
    """Each step changes the model that it is given, and then the graph."""

    def __init__(self, test, directory, seed):
        self.test, self.directory, self.chance = test, directory, random.Random(seed)
        self.graph = sluice.Graph.create(os.path.join(directory, "g"))
        self.model, self.serial, self.branch, self.parity, self.log = Model(), 0, "main", None, []
        self.history = []  # of main: commits and their models

    def run(self, text, **parameters):
        self.log.append(f"{self.branch}: {text} {parameters}")
        self.graph.query(text, parameters, branch=self.branch)

    def new_values(self, names=NAMES, values=VALUES):
        self.serial += 1
        return {"n": self.serial, **{name: self.chance.choice(values) for name in names if self.chance.random() < 0.6}}

    def pick(self, model, edges=False):
        found = [
            n for n, (_, _, ends) in model.elements.items() if bool(ends) == edges and self.parity in (None, n % 2)
        ]
        return self.chance.choice(found) if found else None

    def create(self, model):
        labels, values = self.chance.sample(LABELS, self.chance.choice([0, 1, 1, 1, 2, 3])), self.new_values()
        model.elements[self.serial] = (set(labels), values, ())
        self.run("CREATE (e%s) SET e = $values" % "".join(":" + label for label in labels), values=values)

    def relate(self, model):
        ends, kind, values = (self.pick(model), self.pick(model)), self.chance.choice(KINDS), self.new_values()
        if ends[0]:
            model.elements[self.serial] = ({kind}, values, ends)
            self.run(
                f"MATCH (a {{n: $a}}), (b {{n: $b}}) CREATE (a)-[e:{kind}]->(b) SET e = $values",
                a=ends[0],
                b=ends[1],
                values=values,
            )

    def assign(self, model):
        edges = self.chance.random() < 0.3
        n, name, value = self.pick(model, edges), self.chance.choice(NAMES), self.chance.choice([*VALUES, None, None])
        if n:
            model.elements[n][1][name] = value
            if value is None:
                del model.elements[n][1][name]
            self.run(f"MATCH {'()-[e]->()' if edges else '(e)'} WHERE e.n = $n SET e.{name} = $value", n=n, value=value)

    def relabel(self, model):
        n, label = self.pick(model), self.chance.choice(LABELS)
        if n:
            model.elements[n][0].symmetric_difference_update({label})
            self.run(f"MATCH (e {{n: $n}}) {'SET' if label in model.elements[n][0] else 'REMOVE'} e:{label}", n=n)

    def delete(self, model):
        gone = self.pick(model)
        model.elements = {n: element for n, element in model.elements.items() if gone not in (n, *element[2])}
        self.run("MATCH (e {n: $n}) DETACH DELETE e", n=gone)

    def constrain(self, model):
        label, names = (
            self.chance.choice(LABELS + KINDS),
            sorted(self.chance.sample(NAMES, self.chance.choice([1, 1, 1, 2]))),
        )
        name = f"one {label} {' '.join(names)}"
        if model.constraints.pop(name, None):
            self.run(f"DROP CONSTRAINT `{name}`")
        else:
            model.constraints[name] = (label, names)
            properties = ", ".join("e." + each for each in names)
            self.run(f"CREATE CONSTRAINT `{name}` FOR {pattern(label)} REQUIRE ({properties}) IS UNIQUE")

    def load(self, model):
        label, values = self.chance.choice(LABELS), self.new_values(NAMES[:2], [1, 2, 3, 2.5, "a", "b"])
        if not model.having(label):  # a load that adds a type gives it another key
            return
        model.elements[self.serial] = ({label}, values, ())
        path = os.path.join(self.directory, "rows.jsonl")
        with open(path, "w") as file:
            json.dump(values, file)
        self.log.append(f"{self.branch}: load {label} {values}")
        self.graph.load({":" + label: path}, evolve=True, branch=self.branch)

    def optimize(self, _model):
        self.log.append("optimize")
        self.graph.optimize()

    def revert(self, model):
        if self.history:
            commit, older = self.chance.choice(self.history[-8:])
            vars(model).update(vars(copy.deepcopy(older)))
            self.log.append(f"{self.branch}: revert to {commit}")
            self.graph.revert(commit, branch=self.branch)

    def check_diff(self, a, b, before, after):
        before, after = before.elements, after.elements
        expected = [
            "insert" if n not in before else "delete" if n not in after else "update"
            for n in changed(before, after)
        ]
        self.test.assertEqual(sorted(row.change for row in self.graph.diff(a, b)), sorted(expected), (a, b))

    def merge(self, model):
        """One side may revert. Conflicts, and twins, which would become one, are left to the tests of merges."""
        base, sides, reverter = copy.deepcopy(model), [], self.chance.choice(["side", "main", None])
        self.graph.create_branch("side")
        for self.parity, self.branch in enumerate(["side", "main"]):
            sides.append(self.attempt(base, self.revert) if self.branch == reverter else base)
            for step in self.chance.choices([self.create, self.relate, self.assign, self.relabel, self.load], k=3):
                sides[-1] = self.attempt(sides[-1], step)
        self.parity = None
        self.check_diff("side", "main", *sides)
        theirs, ours = (changed(base.elements, side.elements) for side in sides)
        model.elements = {n: element for n, element in {**sides[1].elements, **theirs}.items() if element}
        model.constraints = sides[reverter != "side"].constraints
        endpoints = {n for _, _, ends in model.elements.values() for n in ends}
        if model.is_valid() and not theirs.keys() & ours.keys() and endpoints <= model.elements.keys():
            self.log.append("merge")
            self.graph.merge("side")
            self.check_diff("main", "side", model, sides[0])
        else:
            vars(model).update(vars(sides[1]))
        self.graph.delete_branch("side")

    def attempt(self, before, step):
        after = copy.deepcopy(before)
        try:
            step(after)
        except sluice.SluiceError as error:
            if after.is_valid() or error.code != "CONSTRAINT_UNIQUE":
                raise
            self.log[-1] += " (refused)"
            return before
        self.test.assertTrue(after.is_valid(), "a duplicate was accepted")
        return after

    def step(self):
        steps = [
            self.create,
            self.relate,
            self.assign,
            self.relabel,
            self.delete,
            self.constrain,
            self.load,
            self.optimize,
            self.merge,
            self.revert,
        ]
        self.model = self.attempt(self.model, self.chance.choices(steps, [8, 5, 6, 5, 2, 5, 2, 1, 3, 1])[0])
        self.history.append((self.graph.log(limit=1)[0].commit, self.model))
        self.log.append(f"at {self.history[-1][0]}")

    def check(self):
        graph, equal = self.graph, self.test.assertEqual
        rows = graph.query(
            "MATCH (e) RETURN labels(e) AS l, properties(e) AS p, [] AS ends UNION ALL "
            "MATCH (a)-[e]->(b) RETURN [type(e)] AS l, properties(e) AS p, [a.n, b.n] AS ends"
        )
        equal(sorted(map(exact, rows)), sorted(map(exact, self.model.elements.values())))
        equal(sorted(row[0] for row in graph.query("SHOW CONSTRAINTS YIELD name")), sorted(self.model.constraints))
        for label in LABELS + KINDS:
            having, name, value = self.model.having(label), self.chance.choice(NAMES), self.chance.choice(VALUES)
            found = graph.query(f"MATCH {pattern(label)} WHERE e.{name} = $value RETURN e.n", {"value": value})
            equal(
                sorted(row[0] for row in found),
                sorted(n for n in having if identity(having[n].get(name)) == identity(value)),
                (label, name, value),
            )
            if having:
                equal(sorted(graph.to_arrow(":" + label)["n"].to_pylist()), sorted(having))


def exact(element):
    return element and repr((sorted(element[0]), sorted(element[1].items()), tuple(element[2])))


def changed(before, after):
    """The elements of `after` that differ; None for a deleted one."""
    return {n: after.get(n) for n in {**before, **after} if exact(before.get(n)) != exact(after.get(n))}


class OpenModel(unittest.TestCase):
    maxDiff = None

    def check_scripts(self, own_types):
        warnings.simplefilter("ignore")
        for seed in seeds_of("cypher.test_open_model", SCRIPTS):
            steps = LONG_STEPS if seed in failed_seeds("cypher.test_open_model") else STEPS
            with (
                self.subTest(seed=seed),
                mock.patch.dict(os.environ, SLUICE_TEST_OWN_TYPES=str(own_types)),
                tempfile.TemporaryDirectory(dir=os.environ.get("SLUICE_TEST_DIR")) as directory,
            ):
                self.check_script(Script(self, directory, seed), random.Random(f"{seed} {own_types}"), steps)

    def check_script(self, script, places, steps):
        with script.graph:
            try:
                for step in range(steps):
                    if places.random() < (0.7 if step < 4 else 0.1):
                        script.run(
                            "CREATE "
                            + places.choice(INDEXES) % (pattern(places.choice(LABELS + KINDS)), places.choice(NAMES))
                        )
                    script.step()
                    script.check()
                script.graph.verify()
            except (AssertionError, sluice.SluiceError) as error:
                raise AssertionError("\n".join([*script.log, str(error)])) from None

    def test_each_label_has_its_type(self):
        self.check_scripts(100)

    def test_some_labels_share_a_type(self):
        with mock.patch.dict(os.environ, SLUICE_TEST_LARGE_SCHEMAS="1"):
            self.check_scripts(2)

    def test_all_labels_share_a_type(self):
        self.check_scripts(0)


if __name__ == "__main__":
    unittest.main()
