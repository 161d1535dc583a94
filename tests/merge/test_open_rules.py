"""The types, columns and indexes that statements derive never make the branches of an open graph conflict."""

import itertools
import os
import random
from unittest import mock

from support.program import main
from support.seeds import seeds_of
from test_twins import TwinsTest

import sluice

SEEDS = seeds_of("merge.test_open_rules", 100 if os.environ.get("SLUICE_LONG") else 0)
RULES = {
    "sorted": "INDEX %s FOR (e:%s) ON (e.%s)",
    "string": "TEXT INDEX %s FOR (e:%s) ON (e.%s)",
    "text": "FULLTEXT INDEX %s FOR (e:%s) ON EACH [e.%s]",
    "vector": "VECTOR INDEX %s FOR (e:%s) ON e.%s OPTIONS {indexConfig: {`vector.dimensions`: 2}}",
    "unique": "CONSTRAINT %s FOR (e:%s) REQUIRE e.%s IS UNIQUE",
}
NODE = "MATCH (e) RETURN labels(e), e.n, e.x, e.y"


def facts(graph: sluice.Graph, branch: str) -> set[str]:
    kinds = "INDEXES", "CONSTRAINTS"
    names = [row[0] for kind in kinds for row in graph.query(f"SHOW {kind} YIELD name", branch=branch)]
    return {*names, *(repr(tuple(row)) for row in graph.query(NODE, branch=branch))}


def run_script(graph: sluice.Graph, chance: random.Random, log: list[str]) -> None:
    """Nodes never change, and a rule's name decides its definition. So a merge is that of sets, and cannot conflict."""
    rules = chance.sample(list(itertools.product(RULES, "AB", "xy")), 4)
    graph.query("CREATE (:Z)")
    graph.create_branch("side")
    base = facts(graph, "main")
    history: dict[str, list[tuple[int, str]]] = {"main": [], "side": []}
    for n in range(30):
        (branch, other), step = chance.sample(sorted(history), 2), chance.random()
        history[branch].append((n, graph.log(branch=branch, limit=1)[0].commit))
        if step < 0.2:
            log.append(f"{n} {branch}: merge")
            ours, theirs = facts(graph, branch), facts(graph, other)
            graph.merge(other, into=branch)
            wrong = facts(graph, branch) ^ (ours & theirs | (ours | theirs) - base)
            assert not wrong, wrong
            base = theirs
        elif step < 0.35:
            before, commit = chance.choice(history[branch][-5:])
            log.append(f"{n} {branch}: revert to before {before}")
            graph.revert(commit, branch=branch)
        else:
            kind, label, name = rule = chance.choice(rules)
            x, y = chance.choices([n, n + 0.5, f"'{n}'", [n, 0.5], "null", "null"], k=2)
            if step > 0.65:
                text = f"CREATE (e:{chance.choice(['A', 'B', 'A:B'])} {{n: {n}, x: {x}, y: {y}}})"
                text += chance.choice(["", "", "", " SET e:A", " REMOVE e:B"])
            elif "_".join(rule) in facts(graph, branch):
                text = f"DROP {'CONSTRAINT' if kind == 'unique' else 'INDEX'} {'_'.join(rule)}"
            else:
                text = "CREATE " + RULES[kind] % ("_".join(rule), label, name)
            log.append(f"{n} {branch}: {text}")
            graph.query(text, branch=branch)
    graph.verify()


class Rules(TwinsTest):
    def test_a_first_value_merges_with_the_revert_of_its_type(self) -> None:
        use = "CREATE (:A:B {x: 4})"
        for rule, kept in itertools.product(RULES.values(), (True, False)):
            with self.subTest(rule=rule, kept=kept):
                create = "CREATE " + rule % ("r", "A", "x")
                start = "CREATE (:Z);" + create * kept
                first = self.fork("main", start)
                base = self.fork(first, create * (not kept) + ";CREATE (:A:B)")
                undone, user = self.fork(base), self.fork(base, use)
                self.graph.revert(self.graph.log(branch=first, limit=1)[0].commit, branch=undone)
                for branch in self.merged(undone, user), self.merged(user, undone):
                    self.expect(branch, f"{start};{use}")
        self.graph.verify()

    def test_restored_data_survives_a_revival(self) -> None:
        for write in "CREATE (:A {x: %d})", "MATCH (z:Z {k: %d}) SET z.x = 7":
            with self.subTest(write):
                start = "CREATE (:Z {k: 1}), (:Z {k: 2})"
                first = self.fork("main", start)
                a = self.fork(first, write % 1)
                b = self.fork(a, write % 2)
                before, after = (self.graph.log(branch=each, limit=1)[0].commit for each in (first, a))
                self.graph.revert(before, branch=a)
                self.graph.merge(a, into=b)
                self.graph.revert(after, branch=a)
                for branch in self.merged(a, b), self.merged(b, a):
                    self.expect(branch, f"{start};{write % 1};{write % 2}")

    def test_a_revert_gives_a_type_the_name_of_a_revived_one(self) -> None:
        first = self.fork("main", "CREATE (:Z)")
        a = self.fork(first, "CREATE (:B {n: 1})")
        b = self.fork(a)
        self.graph.revert(self.graph.log(branch=first, limit=1)[0].commit, branch=b)
        self.graph.query("CREATE (:B {n: 2})", branch=b)  # another type, with the name of the first
        before = self.graph.log(branch=b, limit=1)[0].commit
        self.graph.query("CREATE (:B {n: 3})", branch=a)
        self.graph.merge(b, into=a)  # renames it
        self.graph.merge(a, into=b)
        self.graph.query("CREATE (:B {n: 4})", branch=a)
        self.graph.revert(before, branch=b)
        for branch in self.merged(a, b), self.merged(b, a):
            self.expect(branch, "CREATE (:Z), (:B {n: 2}), (:B {n: 4})")

    def test_a_revival_renames_no_unrelated_type(self) -> None:
        first = self.fork("main", "CREATE (:B {n: 1})")
        base = self.fork(first, "CREATE (:R {n: 2})")
        source, target = self.fork(base), self.fork(base, "CREATE (:R {n: 3})")
        self.graph.revert(self.graph.log(branch=first, limit=1)[0].commit, branch=source)
        schema = self.graph.schema(branch=target)
        schema["nodes"]["C"] = {**schema["nodes"].pop("B"), "renamed_from": "B"}
        self.graph.apply_schema(schema, branch=target)
        self.graph.query("CREATE (:B {n: 4})", branch=target)
        self.assertEqual(sorted(self.graph.schema(branch=self.merged(source, target))["nodes"]), ["B", "C", "R"])

    def test_random_scripts(self) -> None:
        for seed in SEEDS:
            log: list[str] = []
            with (
                self.subTest(seed=seed),
                mock.patch.dict(os.environ, SLUICE_TEST_OWN_TYPES="100" if seed % 4 else "2"),
                sluice.Graph.create(self.path(str(seed))) as graph,
            ):
                try:
                    run_script(graph, random.Random(seed), log)
                except (AssertionError, sluice.SluiceError) as error:
                    raise AssertionError("\n".join([*log, str(getattr(error, "conflicts", error))])) from None


if __name__ == "__main__":
    main()
