"""One fact in different spellings of MERGE gives one element. Other equal rows stay two until they are paired.

SLUICE_TEST_SEEDS=FIRST:END runs other random cases.
"""

import os
import random
import shlex
from unittest import mock

from support.program import main
from test_twins import UNIQUE, TwinsTest, content

import sluice

START = "CREATE (:P {k: 'Ann'}), (:P {k: 'Cy'})"
ANN = "MATCH (a:P {k: 'Ann'}) "
BOTH = "MATCH (a:P {k: 'Ann'}), (c:P {k: 'Cy'}) "
STEPS = ANN + "MERGE (b:P {k: 'Bo'}) MERGE (a)-[:R]->(b) "
# The merge must equal the second after the first, in both directions, and leave no look-alikes.
SERIAL = (
    (ANN + "MERGE (a)-[r:R]->(:P {k: 'Bo'}) SET r.since = 2020", STEPS),
    ("MERGE (t:T {k: 'a'}) SET t:Hot", "MERGE (:T:Hot {k: 'a'})"),
    (BOTH + "MERGE (a)-[r:R]->(c) ON CREATE SET r.w = 1", BOTH + "MERGE (a)-[:R {w: 1}]->(c)"),
    (ANN + "MERGE (a)-[:R]->(:M {k: 1})-[:S]->(:D {k: 2})", ANN + "MERGE (:D {k: 2})<-[:S]-(:M {k: 1})<-[:R]-(a)"),
    ("MERGE (x:X {k: 1})-[:R]->(:X {k: 2})-[:R]->(x)", "MERGE (y:X {k: 2})-[:R]->(:X {k: 1})-[:R]->(y)"),
    (ANN + "CALL apoc.merge.node(['P'], {k: 'Bo'}, {x: 1}) YIELD node "
     "CALL apoc.merge.relationship(a, 'R', {}, {w: 1}, node) YIELD rel RETURN 1",
     ANN + "MERGE (a)-[:R {w: 1}]->(:P {k: 'Bo', x: 1})"),
    (*[BOTH + "MERGE (a)-[:R]->(c)-[:S]->(:D)"] * 2,),
    # These stay two.
    ("MERGE (:T {k: 1, x: 1})", "MERGE (:T {k: 1, x: 2})"),
    (BOTH + "MERGE (a)-[:R {day: 1}]->(c)", BOTH + "MERGE (a)-[:R {day: 2}]->(c)"),
    (BOTH + "MERGE (a)-[:R]->(c)", BOTH + "MERGE (c)-[:R]->(a)"),
    (ANN + "MERGE (:X)-[:R]->(a)-[:S]->(:Y)", ANN + "MERGE (:X)-[:R]->(a)-[:S]->(:Z)"),
    ("CREATE (:T {name: 'a', age: 3})", "CREATE (:T {name: 'b', age: 3})"),
)
# The second finds the first's nodes, but not the reverse. So all nodes stay apart.
ONE_ORDER = (
    *((ANN + path, ANN + "MERGE (b:B {k: 1}) MERGE (a)-[:R {w: 1}]->(b)")
      for path in ("MERGE (a)-[:R]->(:B {k: 1})-[:S]->(:D)", "MERGE (a)-[:R]->(:B {k: 1, x: 1})")),
    ("MERGE (:T:Hot {k: 1, x: 2})", "MERGE (t:T {k: 1.0}) SET t.y = 3"),
    ("MERGE (:T {k: 1})", "MERGE ({k: 1})"),
    (ANN + "MERGE (a)-[:R]->(:M {k: 1})-[:S]->(:D {k: 2})", ANN + "MERGE (a)-[:R]->(m:M) MERGE (m)-[:S]->(:D)"),
    (ANN + "MERGE (b:B {k: 1, x: 2}) MERGE (a)-[:R]->(b) MERGE (:B {k: 1, x: 3})", ANN + "MERGE (a)-[:R]->(:B {k: 1})"),
    (BOTH + "MERGE (a)-[:R]->(c)-[:S]->(:D)", BOTH + "MERGE (a)-[:R]->(c) MERGE (d:D) MERGE (c)-[:S]->(d)"),
)
# Two sides that stay apart, the argument that pairs them, and what it gives. Only equal rows cause a warning.
ALIKE = (
    ("MERGE (:T {k: 1})", "CREATE (:T {k: 1, x: 2})", "T.k", "CREATE (:T {k: 1, x: 2})"),
    (*["CREATE (:T {k: 1, x: 2}), (:T {k: 2})"] * 2, "T.k", "CREATE (:T {k: 1, x: 2}), (:T {k: 2})"),
    ("CREATE (:T {name: 'a', x: 1})", "CREATE (:T:U {name: 'a', y: 1})", "T.name",
     "CREATE (:T:U {name: 'a', x: 1, y: 1})"),
    ("CREATE ({k: 1})", "CREATE ({k: 1})", ".k", "CREATE ({k: 1})"),
    ("MERGE (:T)", "CREATE (:T)", "T.*", "CREATE (:T)"),
    (*["CREATE (:`a.b's` {`x,``y`: 1})"] * 2, "`a.b's`.`x,``y`", "CREATE (:`a.b's` {`x,``y`: 1})"),
    (BOTH + "MERGE (a)-[:R]->(c)", BOTH + "CREATE (a)-[:R {w: 1}]->(c)", "R", BOTH + "CREATE (a)-[:R {w: 1}]->(c)"),
    (BOTH + "MERGE (a)-[:R]->(c)", BOTH + "CREATE (a)-[:R {x: 1}]->(c), (a)-[:R {x: 1}]->(c)", "R",
     BOTH + "CREATE (a)-[:R {x: 1}]->(c), (a)-[:R {x: 1}]->(c)"),
    (BOTH + "CREATE (a)-[:R {x: 1}]->(c)", BOTH + "CREATE (a)-[:R {y: 1}]->(c)", "R",
     BOTH + "CREATE (a)-[:R {x: 1, y: 1}]->(c)"),
    (*[BOTH + f"UNWIND {order} AS n CREATE (a)-[:R {{n: n, {own}: 0}}]->(c)"
       for order, own in (([1, 2], "x"), ([2, 1], "y"))],
     "R.n", BOTH + "UNWIND [1, 2] AS n CREATE (a)-[:R {n: n, x: 0, y: 0}]->(c)"),
    (ANN + "MERGE (a)-[:R]->(:B {k: 1})", BOTH + "MERGE (c)-[:R]->(:B {k: 1})", "B.k",
     BOTH + "CREATE (a)-[:R]->(:B {k: 1})<-[:R]-(c)"),
)
# Neither MERGE matches in the other's branch, although a part of its path does. The merge must unite nothing.
PARTIAL = (
    (BOTH + "MERGE (a)-[:R]->(c)-[:S]->(:D {k: 1})", BOTH + "MERGE (c)-[:S]->(:D:E {k: 1})"),
    (BOTH + "MERGE (a)-[:R]->(c)-[:S]->(:D)", BOTH + "MERGE (a)-[:R {w: 1}]->(c)"),
    (BOTH + "MERGE (a)-[:R]->(c)-[:S]->(a)", BOTH + "MERGE (a)-[:R {w: 1}]->(c)"),
)


def spell(rng: random.Random, nodes: list, edges: list, side: str) -> tuple[str, dict]:
    """A statement that merges a chain from Ann. It leaves the same labels and values in any spelling."""
    parameters, later = {}, [f"n0.{side} = 1"]

    def element(variable: str, labels: list, values: dict) -> tuple[str, str]:
        given = {name: value for name, value in values.items() if name == "k" or rng.random() < 0.5}
        for name, value in given.items():
            parameters[f"{variable}{name}"] = float(value) if name == "k" and rng.random() < 0.2 else value
        named = labels[:rng.randint(1, len(labels))]
        later.extend([f"{variable}.{name} = {value}" for name, value in values.items() if name not in given]
                     + [f"{variable}:{label}" for label in labels[len(named):]])
        inner = ", ".join(f"{name}: ${variable}{name}" for name in given)
        return f"{variable}:{':'.join(named)} {{{inner}}}", f"{named}, {{{inner}}}"

    text, at = ANN + rng.choice(("", "UNWIND [1, 2] AS twice ")), 0
    while at < len(nodes):
        end = rng.randint(at + 1, len(nodes))
        parts = [f"(n{at - 1})" if at else "(a)"]
        for i in range(at, end):
            node, arguments = element(f"n{i}", *nodes[i])
            if end == at + 1 and rng.random() < 0.6:
                text += rng.choice((f"MERGE ({node}) ",
                                    f"WITH * CALL apoc.merge.node({arguments}) YIELD node AS n{i} "))
                node = f"n{i}"
            parts += [f"[{element(f'r{i}', *edges[i])[0]}]", f"({node})"]
        backwards = rng.random() < 0.3
        for i in range(1, len(parts), 2):
            parts[i] = f"<-{parts[i]}-" if backwards else f"-{parts[i]}-" + rng.choice((">", ">", ""))
        text += f"MERGE {''.join(parts[::-1] if backwards else parts)} "
        at = end
    return text + "SET " + ", ".join(later), parameters


class Spellings(TwinsTest):
    def warnings(self, source: str, target: str, **options: object) -> list:
        with mock.patch("logging.Logger.warning") as warn:
            self.graph.merge(source, into=target, strict=False, **options)
        return [call.args[1] for call in warn.call_args_list]

    def follow(self, source: str, target: str, **options: object) -> tuple[list, str]:
        """The arguments that a dry run suggests, and a branch that has merged with them."""
        pairs = [shlex.split(line.partition(": --pair ")[2])[0] for line in self.warnings(source, target, dry_run=True)]
        merged = self.fork(target)
        self.assertEqual(self.warnings(source, merged, pair=pairs, **options), [])
        return pairs, merged

    def count(self, branch: str, pattern: str = "()") -> int:
        return self.graph.query(f"MATCH {pattern} RETURN count(*)", branch=branch).single()[0]

    def load(self, branch: str, name: str, text: str, *flags: str) -> str:
        self.done("load", self.graph.path, f"{name}={self.write('rows.csv', text)}", "--branch", branch, *flags)
        return branch

    def test_a_merge_equals_the_statements_in_order(self) -> None:
        base = self.fork("main", START)
        for first, second in SERIAL:
            with self.subTest(first=first, second=second):
                a, b = self.fork(base, first), self.fork(base, second)
                expected, other = content(self.graph, self.fork(a, second)), self.fork(b)
                self.assertEqual(self.warnings(a, other) + self.warnings(b, a), [])
                self.assertEqual(content(self.graph, a), expected)
                self.assertEqual(str(content(self.graph, other)).replace("1.0", "1"), str(expected))

    def test_patterns_that_match_in_one_order_stay_apart(self) -> None:
        base = self.fork("main", START)
        for first, second in ONE_ORDER:
            with self.subTest(first=first, second=second):
                a, b = self.fork(base, first), self.fork(base, second)
                for merged in self.merged(a, b), self.merged(b, a):
                    self.assertEqual(self.count(merged), self.count(a) + self.count(b) - self.count(base))

    def test_random_spellings_equal_the_statements_in_order(self) -> None:
        default = "0:400" if os.environ.get("SLUICE_LONG") else "0:24"
        for seed in range(*map(int, os.environ.get("SLUICE_TEST_SEEDS", default).split(":"))):
            rng = random.Random(seed)
            if seed % 8 == 0 or not hasattr(self, "base"):
                schema = {"shared_types": True} if seed // 8 % 3 == 1 else None
                self.graph = self.enterContext(sluice.Graph.create(self.path(f"g{seed}"), schema))
                self.base = self.fork("main", START)
            nodes = [(["N", "X"][:rng.randint(1, 2)], {"k": i, "v": 7}) for i in range(rng.randint(1, 3))]
            edges = [([rng.choice("RS")], {"w": 1}) for _ in nodes]
            others = nodes[:rng.randint(1, len(nodes))]
            if rng.random() < 0.3:  # another fact
                others = [(labels, {**values, "k": values["k"] + 10}) for labels, values in others]
            statements = [spell(rng, nodes, edges, "ours"), spell(rng, others, edges, "theirs")]
            with self.subTest(seed=seed, statements=statements):
                self.compare_with_sequences(statements)

    def compare_with_sequences(self, statements: list) -> None:
        def run(start: str, statement: tuple) -> str:
            self.graph.query(*statement, branch=(name := self.fork(start)))
            return name

        def shown(branch: str) -> list:
            return sorted(each.replace(".0)", ")") for each in content(self.graph, branch))

        a, b = (run(self.base, statement) for statement in statements)
        expected, longer = sorted((shown(run(a, statements[1])), shown(run(b, statements[0]))), key=len)
        warnings = self.warnings(b, a)
        if len(expected) < len(longer):  # the result depends on the order
            self.assertGreater(len(shown(a)), len(expected))
        else:
            self.assertEqual((shown(a), warnings), (expected, []))

    def test_a_path_meets_steps_under_a_constraint_and_stays_paired(self) -> None:
        base = self.fork("main", f"{UNIQUE};{START}")
        a, b = (self.fork(base, script) for script in SERIAL[0])
        a = self.merged(b, a)
        later = "MATCH ()-[r]->() SET r.x = 1"
        self.expect(self.merged(self.fork(b, later), a), ";".join((UNIQUE, START, *SERIAL[0], later)))

    def test_look_alikes_stay_apart_until_they_are_paired(self) -> None:
        base = self.fork("main", START)
        for first, second, pair, united in ALIKE:
            with self.subTest(first=first, second=second):
                a, b = self.fork(base, first), self.fork(base, second)
                merged = self.fork(a)
                self.graph.merge(b, into=merged, pair=pair)
                self.expect(merged, f"{START};{united}")
                are_equal = first == second or pair == "B.k"
                self.assertEqual(self.follow(b, a)[0], [pair] if are_equal else [])
                self.graph.merge(b, into=a, keep_apart=True)
                self.assertGreater(len(content(self.graph, a)), len(content(self.graph, merged)))

    def test_a_part_of_a_path_unites_nothing(self) -> None:
        base = self.fork("main", START)
        for first, second in PARTIAL:
            with self.subTest(first=first, second=second):
                a, b = self.fork(base, first), self.fork(base, second)
                expected = content(self.graph, self.fork(a, second))
                for source, target in ((a, self.fork(b)), (b, self.fork(a))):
                    self.graph.merge(source, into=target, keep_apart=True)
                    self.assertEqual(content(self.graph, target), expected)

    def test_an_ambiguous_match_is_not_guessed(self) -> None:
        base = self.fork("main", START)
        for form in ("MERGE (:T {%s})", ANN + "MERGE (a)-[:R]->(:T {%s})"):
            one, two = self.fork(base, form % "k: 1"), self.fork(base, f"{form % 'k: 1, x: 1'};{form % 'k: 1, x: 2'}")
            for source, target in ((one, self.fork(two)), (two, self.fork(one))):
                self.graph.merge(source, into=target)
                self.assertEqual(self.count(target, "(:T)"), 3)

    def test_an_undirected_pattern_never_turns_a_directed_one(self) -> None:
        base = self.fork("main", START)
        for node in ("MERGE (b:B {k: 1}) MERGE (a)%s(b)", "MERGE (a)%s(:B {k: 1})"):
            either, inward = (self.fork(base, ANN + node % arrow) for arrow in ("-[:R]-", "<-[:R]-"))
            for source, target in (either, inward), (inward, either):
                merged = self.merged(source, target)
                self.assertEqual((self.count(merged, "(:P)-->()"), self.count(merged, "(:P)<--()")), (1, 1))

    def test_two_refreshes_of_a_label(self) -> None:
        base = self.load(self.fork("main"), ":Tag", "tag,night\nred,0\ngreen,0\n")
        a, b = (self.load(self.fork(base), ":Tag", "tag,night\nred,1\ngreen,1\n", "--mode", "overwrite") for _ in "ab")
        pairs, merged = self.follow(b, a)
        self.assertEqual((pairs, content(self.graph, merged)), (["Tag.night,tag"], content(self.graph, a)))

    def test_look_alikes_among_unrelated_nodes(self) -> None:
        base = self.fork("main", "CREATE (:T {k: -1, name: 'old'})")
        many = "UNWIND range(1, 50) AS i CREATE (:T {k: i}), (:T {name: 'n' + i, x: 1}), (:T {tId: i, x: 1})"
        others = self.fork(base, f"{many};CREATE (:T {{k: 'spilled'}}), (:T:U {{name: 7, x: 2}})")
        for one, pairs in (("MERGE (:T {k: 7.0})", ["T.k"]), ("MERGE (:T {k: 'spilled'})", ["T.k"]),
                           ("MERGE (:T {name: 7})", []), ("CREATE (:T {k: 8})", ["T.k"]),
                           ("CREATE (:T {name: 'n3', y: 1})", []), ("CREATE (:T {tId: 3})", []),
                           ("CREATE (:T {k: 'spilled'})", ["T.k"]), ("MERGE (:T {k: 51}) CREATE (:T {x: 1})", [])):
            with self.subTest(one=one):
                one = self.fork(base, one)
                for sides in ((one, others), (others, one)):
                    self.assertEqual(self.follow(*sides, on_conflict="ours")[0], pairs)

    def test_a_finished_merge_can_be_repeated_with_the_pair(self) -> None:
        a, b = (self.fork("main", f"CREATE (:T {{name: 'a'}})-[:{own}]->(:U {{{own}: 1}})") for own in "xy")
        repair = self.fork(a)
        self.assertIn("commit before it: --pair T.name", self.warning(b, a))
        self.graph.merge(b, into=repair, pair="T.name")
        self.expect(self.merged(repair, a), "CREATE (:U {y: 1})<-[:y]-(:T {name: 'a'})-[:x]->(:U {x: 1})")

    def test_a_closed_schema(self) -> None:
        nodes = {"P": {"key": "k", "properties": {"k": "string"}},
                 "G": {"key": "_id", "properties": {"_id": "int64", "k": "int64", "x": "int64?"}}}
        edges = {"R": {"from": "P", "to": "P", "properties": {"x": "int64?", "y": "int64?"}}}
        self.graph = self.enterContext(sluice.Graph.create(self.path("closed"), {"nodes": nodes, "edges": edges}))
        base = self.fork("main", START)
        scripts = [BOTH + "MERGE (a)-[r:R]->(c) SET r.x = 1 MERGE (:G {k: 1, x: 2})",
                   BOTH + "MERGE (a)-[r:R]->(c) SET r.y = 1 MERGE (:G {k: 1, x: 2})", "MATCH ()-[r]->() SET r.y = 2"]
        a, b = (self.fork(base, script) for script in scripts[:2])
        merged = self.fork(a)
        self.graph.merge(b, into=merged, pair="R")
        self.expect(merged, ";".join((START, *scripts[:2])))
        self.expect(self.merged(self.fork(b, scripts[2]), merged), ";".join((START, *scripts)))
        self.assertNotIn("open", self.graph.schema(branch=merged))
        self.graph.verify()

    def test_one_relationship_against_many_loaded_ones(self) -> None:
        schema = {"nodes": {"P": {"key": "k", "properties": {"k": "int64"}}}, "edges": {"R": {"from": "P", "to": "P"}}}
        self.graph = self.enterContext(sluice.Graph.create(self.path("closed"), schema))
        base = self.fork("main", "UNWIND range(0, 999) AS k CREATE (:P {k: k})")
        many = self.load(self.fork(base), "R", "from,to\n" + "".join(f"{k},{k + 1}\n" for k in range(999)))
        for end, pairs in ((8, ["R"]), (9, [])):
            one = self.fork(base, f"MATCH (a:P {{k: 7}}), (b:P {{k: {end}}}) MERGE (a)-[:R]->(b)")
            for sides in ((one, many), (many, one)):
                suggested, merged = self.follow(*sides)
                self.assertEqual((suggested, self.count(merged, "()-->()")), (pairs, 1000 - len(pairs)))

    def test_many_rows_within_little_memory(self) -> None:
        def rows(first: int) -> str:
            return "name\n" + "".join(f"n{i}\n" for i in range(first, first + 70_000))

        a, b = self.load(self.fork("main"), ":T", rows(0)), self.load(self.fork("main"), ":T", rows(69_999))
        said = self.refused(3, "merge", "g", b, "--into", a, "--dry-run", "--memory", "64M").out
        self.assertIn("--pair T.name ", said)
        a, b = (self.fork("main", f"UNWIND range({first}, {first + 29_999}) AS k MERGE {pattern}")
                for first, pattern in ((0, "(u:U {k: k}) SET u.x = 1"), (29_000, "(:U {k: k, x: 1})")))
        self.assertEqual(self.done("merge", "g", b, "--into", a, "--memory", "32M").err, "")
        self.assertEqual(self.count(a), 59_000)


if __name__ == "__main__":
    main()
