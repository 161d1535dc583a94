"""History as data agrees with a plain model: the states that `at` reads, compared commit by commit."""

import itertools
import json
import logging
import os
import random
import subprocess

from support.program import ProgramTest, main
from support.seeds import has_fixed_seed, seeds_of

import support.package  # noqa: F401
import sluice

LONG = bool(os.environ.get("SLUICE_LONG"))
KEYS = range(4)
PERSON = {"key": "id", "properties": {"id": "int64", "v": "int64?", "s": "string?"}}
KNOWS = {"from": "P", "to": "P", "properties": {"n": "int64", "w": "int64?"}}
SCHEMA = {"nodes": {"P": PERSON}, "edges": {"K": KNOWS}}


def plain(values):
    """A row without its nulls and generated members, and with the name `v` for the property that gets renamed."""
    ignored = ("_id", "_row_id", "from", "to")
    return values and {"v" if name == "v2" else name: value for name, value in values.items() if name not in ignored}


def compare(old, new):
    """The change, before and after of two versions of a row, either of which may be None; or None."""
    if old == new:
        return None
    if old is None or new is None:
        return ("insert" if old is None else "delete", old, new)
    names = [name for name in {*old, *new} if old.get(name) != new.get(name)]
    return ("update", {name: old.get(name) for name in names}, {name: new.get(name) for name in names})


def unordered(items):
    return sorted(json.dumps(item, sort_keys=True) for item in items)


class ClosedGraph:
    """Declared keys, parallel edges, and a type and a property that are renamed back and forth."""

    def __init__(self, path, chance):
        self.graph, self.chance, self.numbers = sluice.Graph.create(path, SCHEMA), chance, itertools.count(1)
        self.graph.load({"P": [{"id": key, "v": 0} for key in KEYS]})

    def names(self, **place):
        ((name, definition),) = self.graph.schema(**place)["nodes"].items()
        return name, "v" if "v" in definition["properties"] else "v2"

    def node_name(self, **place):
        return self.names(**place)[0]

    def write(self, branch):
        chance, (name, v) = self.chance, self.names(branch=branch)
        key, other, value = chance.choice(KEYS), chance.choice(KEYS[:2]), chance.choice([None, 1, 2, 3])
        pair = f"MATCH (:{name} {{id: {other}}})-[k:K]->(:{name} {{id: {key}}})"
        ends = f"MATCH (a:{name} {{id: {other}}}), (b:{name} {{id: {key}}})"
        statements = [
            f"MERGE (p:{name} {{id: {key}}}) SET p.{v} = $x",
            f"MATCH (p:{name} {{id: {key}}}) DETACH DELETE p",
        ]
        statements += [f"{ends} CREATE (a)-[:K {{n: {next(self.numbers)}, w: $x}}]->(b)"] * 2
        statements += [
            "MATCH ()-[k:K]->() WHERE k.n % 2 = 0 SET k.w = $x",
            f"{pair} WITH k LIMIT 1 DELETE k",
            None,
            None,
        ]
        if statement := chance.choice(statements):
            self.graph.query(statement, {"x": value} if "$x" in statement else {}, branch=branch)
        else:
            rows = [{"id": each, "s": chance.choice("ab")} for each in chance.sample(KEYS, 3)]
            self.graph.load({name: rows}, mode="upsert", branch=branch, strict=False)

    def rename(self):
        schema, (name, v) = self.graph.schema(), self.names()
        if self.chance.random() < 0.5:
            properties = schema["nodes"][name]["properties"]
            del properties[v]
            properties["v2" if v == "v" else "v"] = {"type": "int64?", "renamed_from": v}
        else:
            new = "Q" if name == "P" else "P"
            schema["nodes"] = {new: {**schema["nodes"][name], "renamed_from": name}}
            schema["edges"]["K"].update({"from": new, "to": new})
        self.graph.apply_schema(schema)

    def state(self, commit):
        """Nodes and edges by their identity, each with the keys that name it and its values."""
        with self.graph.snapshot(at=commit) as snapshot:
            nodes, edges = (snapshot.to_arrow(name).to_pylist() for name in (self.node_name(at=commit), "K"))
        return {row["id"]: ((row["id"],), row) for row in nodes}, {
            row["n"]: ((row["from"], row["to"]), row) for row in edges
        }


class OpenGraph:
    """Generated keys, unique values, changing labels, and values of several kinds."""

    def __init__(self, path, chance):
        self.graph, self.chance, self.numbers = sluice.Graph.create(path), chance, itertools.count(1)
        self.graph.query("CREATE CONSTRAINT FOR (p:P) REQUIRE p.id IS UNIQUE")
        self.graph.query("UNWIND range(0, 3) AS id CREATE (:P {id: id, v: 0})")
        self.graph.query("MATCH (a:P {id: 0}), (b:P {id: 1}) CREATE (a)-[:K {n: 0}]->(b)")

    def node_name(self, **place):
        return ":P"

    def write(self, branch):
        chance = self.chance
        key, other, value = chance.choice(KEYS), chance.choice(KEYS[:2]), chance.choice([None, 1, 2, "x", 2.5, [1]])
        node, ends = f"MATCH (p:P {{id: {key}}})", f"MATCH (a:P {{id: {other}}}), (b:P {{id: {key}}})"
        statements = [f"MERGE (p:P {{id: {key}}}) SET p.v = $x", f"MERGE (p:P:B {{id: {key}}})"]
        statements += [f"{node} SET p.{chance.choice('abc')} = $x", f"{node} SET p:A", f"{node} REMOVE p:A"]
        statements += [f"{node} DETACH DELETE p", f"{ends} CREATE (a)-[:K {{n: {next(self.numbers)}, w: $x}}]->(b)"]
        statements += ["MATCH ()-[k:K]->() WHERE k.n % 2 = 0 SET k.w = $x"]
        statement = chance.choice(statements)
        if "P:B" not in statement or not self.graph.get(":P", key, branch=branch):
            self.graph.query(statement, {"x": value} if "$x" in statement else {}, branch=branch)

    def rename(self):
        self.write(None)

    def state(self, commit):
        with self.graph.snapshot(at=commit) as snapshot:
            nodes = snapshot.query("MATCH (p:P) RETURN elementId(p), properties(p), labels(p)").all()
            edges = snapshot.query("MATCH (a)-[k:K]->(b) RETURN elementId(k), a.id, b.id, properties(k)").all()
        return (
            {row[0]: ((row[1]["id"],), {**row[1], "_labels": sorted(row[2])}) for row in nodes},
            {row[0]: ((row[1], row[2]), row[3]) for row in edges},
        )


class RandomHistories(ProgramTest):
    def setUp(self):
        super().setUp()
        logging.disable(logging.WARNING)  # the model also queries early commits, which lack its labels
        self.addCleanup(logging.disable, logging.NOTSET)

    def play(self, subject, steps):
        graph, chance = subject.graph, subject.chance
        for step in range(steps):
            roll = chance.random()
            if roll < 0.1:
                graph.create_branch(f"b{step}")
                for branch in (f"b{step}", None, f"b{step}"):
                    subject.write(branch)
                try:
                    graph.merge(f"b{step}", on_conflict="theirs", strict=False, keep_apart=True)
                except sluice.MergeConflict:
                    pass  # such as an edge to a deleted node; the history simply has no merge here
                graph.delete_branch(f"b{step}")
            elif roll < 0.17:
                graph.optimize()
            elif roll < 0.22 and step > 3 and len(graph.log(limit=8)) == 8:
                graph.revert("head~2", strict=False)
            elif roll < 0.32:
                subject.rename()
            else:
                subject.write(None)

    def changes_of(self, states, part):
        """The commit, identity, keys and change of each changed row, newest first."""
        for (commit, new), (_, old) in itertools.pairwise(states):
            for identity in {*old[part], *new[part]}:
                versions = [each[part].get(identity) for each in (old, new)]
                values = [each and {k: v for k, v in plain(each[1]).items() if v is not None} for each in versions]
                if change := compare(*values):
                    yield commit, identity, (versions[1] or versions[0])[0], change

    def check_row(self, graph, name, keys, present, changes, oldest):
        expected = [(commit, *change) for commit, _, _, change in changes]
        if not present and not expected:
            self.assertRaisesRegex(sluice.SluiceError, "no such row", graph.history, name, *keys)
            return
        found = graph.history(name, *keys)
        if oldest:
            self.assertEqual((found[-1].change, found.pop().commit), ("expired", oldest))
        self.assertEqual([each for each in found if each.change == "schema" and (each.before or each.after)], [])
        found = [
            (each.commit, each.change, plain(each.before), plain(each.after))
            for each in found
            if each.change != "schema"
        ]
        self.assertEqual(unordered(found), unordered(expected), (name, keys))
        self.assertEqual([each[0] for each in found], [each[0] for each in expected])
        if not present:
            self.assertRaisesRegex(sluice.SluiceError, "no such row", graph.history, name, *keys, blame=True)
            return
        blamed = []
        for identity, values in present.items():
            for property, value in plain(values).items():
                setters = (
                    commit for commit, own, _, (_, _, after) in changes if own == identity and property in (after or ())
                )
                if value is not None:
                    commit = next(setters, None)
                    blamed.append(({property: value}, commit, None if commit else oldest))
        found = [
            (plain({each.property: each.value}), each.commit, each.unchanged_since)
            for each in graph.history(name, *keys, blame=True)
        ]
        self.assertEqual(unordered(each for each in found if each[0]), unordered(blamed), (name, keys))

    def check(self, subject, states, oldest):
        graph, head = subject.graph, states[0][1]
        for part, name in enumerate((subject.node_name(), "K")):
            changes = list(self.changes_of(states, part))
            self.kinds |= {(part, change[0]) for *_, change in changes}
            rows = graph.sql(
                "SELECT commit, change, before::TEXT AS b, after::TEXT AS a FROM changes(?)", [name]
            ).to_pylist()
            found = [
                (row["commit"], row["change"], *(plain(json.loads(row[side] or "null")) for side in "ba"))
                for row in rows
            ]
            expected = [(commit, *change) for commit, _, _, change in changes] + [
                (oldest, "expired", None, None)
            ] * bool(oldest)
            self.assertEqual(unordered(found), unordered(expected), name)
            for keys in itertools.product(KEYS[:2], KEYS) if part else zip(KEYS):
                present = {identity: values for identity, (own, values) in head[part].items() if own == keys}
                self.check_row(graph, name, keys, present, [each for each in changes if each[2] == keys], oldest)

    def check_places(self, subject, states):
        (newer, new), (older, old) = sorted(subject.chance.sample(states[:-3], 2), key=states.index)
        name = subject.node_name(at=newer)
        rows = subject.graph.sql(
            "SELECT change, before::TEXT AS b, after::TEXT AS a FROM diff(?, ?, ?)", [name, older, newer]
        )
        found = [
            (row["change"], *(plain(json.loads(row[side] or "null")) for side in "ba")) for row in rows.to_pylist()
        ]
        self.assertEqual(
            unordered(found), unordered(each[3] for each in self.changes_of([(newer, new), (older, old)], 0))
        )
        ids = subject.graph.sql("SELECT id FROM scan(?, at := ?) ORDER BY id", [name, newer])["id"].to_pylist()
        self.assertEqual(ids, sorted(keys[0] for keys, _ in new[0].values()))

    def run_seeds(self, kind):
        self.kinds = set()
        for seed in seeds_of("python.test_row_history", 40 if LONG else 2):
            subject = kind(self.path(f"G{seed}"), random.Random(seed))
            with self.subTest(seed=seed), subject.graph as graph:
                self.play(subject, 50)
                commits = [each.commit for each in graph.log()]
                self.assertEqual(graph.sql("SELECT commit FROM commits()")["commit"].to_pylist(), commits)
                states = [(commit, subject.state(commit)) for commit in commits]
                self.check(subject, states, None)
                self.check_places(subject, states)
                graph.create_checkpoint("early", at=commits[-4])
                graph.gc(keep=10)
                kept = list(itertools.takewhile(lambda each: self.is_retained(graph, each[0]), states))
                self.assertLess(len(kept), len(states))
                self.check(subject, kept, kept[-1][0])
        if has_fixed_seed():
            self.assertEqual(self.kinds, set(itertools.product((0, 1), ("insert", "update", "delete"))))

    def is_retained(self, graph, commit):
        try:
            graph.snapshot(at=commit).close()
        except sluice.SluiceError as error:
            self.assertEqual(error.code, "NOT_FOUND")
            return False
        return True

    def test_a_closed_graph(self):
        self.run_seeds(ClosedGraph)

    def test_an_open_graph(self):
        self.run_seeds(OpenGraph)


class Cases(ProgramTest):
    def create(self, schema=None):
        self.graph = self.enterContext(sluice.Graph.create(self.path("G"), schema))
        return self.graph

    def sql(self, query, **place):
        return [tuple(row.values()) for row in self.graph.sql(query, **place).to_pylist()]

    def code(self, call, *arguments, **options):
        with self.assertRaises(sluice.SluiceError) as caught:
            call(*arguments, **options)
        return caught.exception.code

    def blame(self, *name):
        return {each.property: each.message for each in self.graph.history(*name, blame=True)}

    def test_changes_of_the_schema(self):
        def apply(message, name, key, **properties):
            definition = {"key": key, "properties": {"id": "int64", **properties}}
            graph.apply_schema({"nodes": {name: definition}}, message=message, allow_data_loss=True, strict=False)

        graph = self.create({"nodes": {"P": PERSON}})
        graph.load({"P": [{"id": 1, "v": 5, "s": "a"}]}, message="load")
        apply("default", "P", "id", v="int64?", s="string?", d={"type": "int64", "default": 9})
        apply("rename", "P", "id", v="int64?", t={"type": "string?", "renamed_from": "s"}, d="int64")
        apply("reuse", "P", "id", v="int64?", t="string?", d="int64", s={"type": "string", "default": "a"})
        apply("convert", "P", "id", v="string?", t="string?", d="int64", s="string")
        apply("rekey", "P", ["s", "d"], v="string?", t="string?", d="int64", s="string")
        self.assertEqual(
            self.blame("P", ["a", 9]), {"id": "load", "v": "convert", "t": "load", "d": "default", "s": "reuse"}
        )
        found = [(each.change, each.after, each.renamed_from) for each in graph.history("P", ["a", 9])]
        self.assertEqual(
            found,
            [
                ("schema", {"v": "5"}, {}),
                ("schema", {"s": "a"}, {}),
                ("schema", {}, {"t": "s"}),
                ("schema", {"d": 9}, {}),
                ("insert", {"id": 1, "v": 5, "s": "a"}, {}),
            ],
        )
        self.assertEqual(self.sql("SELECT message FROM changes('P', key := ['a', '9'])"), [("load",)])
        apply("drop", "Other", "id")
        self.assertEqual(graph.history("P", "a,9")[0][:3], ("delete", "P", {"key": ["a", 9]}))
        self.assertEqual(self.sql("SELECT change, key FROM changes('P')"), [("delete", "a,9"), ("insert", "1")])

    def test_a_graph_that_was_opened_and_widened(self):
        graph = self.create(
            {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "f": "float32", "n": "int32"}}}}
        )
        graph.load({"P": [{"id": 1, "f": 7.1, "n": 1}]}, message="load")
        graph.query("MATCH (p:P) SET p.n = 2", message="set")
        graph.load({"P": [{"id": 2, "f": 0.1234567890123, "n": 2**40}]}, evolve=True, strict=False, message="widen")
        graph.open_schema()
        graph.query("MATCH (p:P {id: 1}) SET p.x = 1", message="spill")
        graph.optimize()
        self.assertEqual(self.blame("P", 1), {"id": "load", "f": "load", "n": "set", "x": "spill", "_labels": "load"})

    def test_a_name_that_another_type_has_taken(self):
        graph = self.create({"nodes": {"P": PERSON}})
        graph.load({"P": [{"id": 1}, {"id": 2}]}, message="old")
        graph.query("MATCH (p:P {id: 2}) DELETE p")
        graph.apply_schema({"nodes": {"Q": {**PERSON, "renamed_from": "P"}}})
        self.assertEqual(self.code(self.sql, "FROM changes('P')"), "USAGE")
        self.assertEqual(self.sql("SELECT key FROM diff('P', '1', 'head')"), [("1",)])
        graph.apply_schema({"nodes": {"Q": PERSON, "P": PERSON}})
        graph.load({"P": [{"id": 1}]}, message="new")
        self.assertEqual([self.blame(name, 1)["id"] for name in "PQ"], ["new", "old"])
        self.assertEqual(self.sql("SELECT message FROM changes('P')"), [("new",)])
        self.assertEqual(self.code(graph.history, "P", 2), "NOT_FOUND")

    def test_unique_values_and_kinds_in_shared_types(self):
        self.done("init", "G", "--open", "--shared-types")
        graph = self.graph = self.enterContext(sluice.Graph.open(self.path("G")))
        graph.query("CREATE CONSTRAINT FOR (p:P) REQUIRE p.name IS UNIQUE")
        graph.query(
            "CREATE (a:P {name: 'Al', day: '2020-01-01'})-[:K]->(b:P {name: 'Bo'}), (a)-[:L]->(b)", message="create"
        )
        graph.query("MATCH ()-[k:K]->() DELETE k", message="unlink")
        graph.query("MATCH (p:P {name: 'Al'}) SET p.name = 'Ada', p:Author", message="rename")
        graph.query("MATCH (p:Author) SET p.day = date('2020-01-01')", message="date")
        self.assertEqual(
            self.blame("P", "Ada"), {"_id": "create", "name": "rename", "_labels": "rename", "day": "date"}
        )
        self.assertEqual([each.message for each in graph.history("K", "Ada", "Bo")], ["unlink", "create"])
        self.assertEqual(self.code(graph.history, "P", "Al"), "NOT_FOUND")
        self.assertEqual(self.sql("SELECT message FROM changes(':Author')"), [("date",), ("rename",)])

    def test_edges_of_composite_and_keyless_nodes(self):
        nodes = {
            "C": {"key": ["a", "b"], "properties": {"a": "int64", "b": "string"}},
            "N": {"properties": {"x": "int64"}},
        }
        graph = self.create(
            {"nodes": nodes, "edges": {"E": {"from": "C", "to": "N", "key": ["k"], "properties": {"k": "int64"}}}}
        )
        graph.query("CREATE (:C {a: 1, b: 'x'}), (:N {x: 0})", message="create")
        graph.query("MATCH (c:C), (n:N) CREATE (c)-[:E {k: 3}]->(n), (c)-[:E {k: 4}]->(n)")
        graph.query("MATCH ()-[e {k: 3}]->(n) DELETE e SET n.x = 1", message="change")
        ((row_id,),) = self.sql("SELECT _row_id FROM N")
        self.assertEqual(self.blame("N", row_id), {"_row_id": "create", "x": "change"})
        found = self.sql(f"SELECT change, key FROM changes('E', key := '1,x', to_key := {row_id}) ORDER BY ALL")
        self.assertEqual(found, [("delete", "3"), ("insert", "3"), ("insert", "4")])

    def test_bulk_writes_and_more_rows_than_a_chunk(self):
        graph = self.create({"nodes": {"P": PERSON}})
        graph.load({"P": [{"id": i, "v": 0, "s": "text " * 20} for i in range(5000)]}, message="load")
        graph.load({"P": [{"id": i, "v": i % 2} for i in range(5000)]}, mode="upsert", message="upsert")
        graph.load({"P": [{"id": i, "v": 2, "s": "text " * 20} for i in range(1, 5000)]}, mode="sync", message="sync")
        graph.optimize()
        found = [[each.message for each in graph.history("P", key)] for key in range(3)]
        self.assertEqual(found, [["sync", "load"], ["sync", "upsert", "load"], ["sync", "load"]])
        found = self.sql(
            "SELECT message, count(DISTINCT key), count(*) FROM changes('P', since := 'head~3') GROUP BY 1 ORDER BY 1"
        )
        self.assertEqual(found, [("sync", 5000, 5000), ("upsert", 2500, 2500)])
        self.assertEqual(len(self.sql("FROM changes('P') LIMIT 3")), 3)

    def test_commits_of_one_group_are_told_apart(self):
        graph = self.create({"nodes": {"P": PERSON}})
        graph.load({"P": [{"id": key} for key in KEYS]})
        files = [self.write(f"{key}.jsonl", {"op": "update", "node": "P", "key": key, "set": {"v": 1}}) for key in KEYS]
        group = os.path.join(os.environ["SLUICE_BUILD_DIR"], "tests", "test_group")
        subprocess.run([group, "--mutate", "G", *files], cwd=self.folder, check=True, capture_output=True)
        log = graph.log(limit=len(KEYS))[::-1]
        self.assertEqual(len({each.generation for each in log}), 1)
        self.assertEqual([graph.history("P", key)[0].commit for key in KEYS], [each.commit for each in log])
        self.assertEqual(self.sql("SELECT key FROM changes('P', since := 'head~3', at := 'head~1')"), [("2",), ("1",)])

    def test_places(self):
        graph = self.create({"nodes": {"P": PERSON}})
        graph.load({"P": [{"id": 1}]})
        graph.create_branch("side")
        graph.load({"P": [{"id": 2}]})
        for key in (3, 4):
            graph.load({"P": [{"id": key}]}, branch="side")
        for arguments, place, total in (
            ("at := 'side'", {}, 8),
            ("at := 'side~1'", {}, 4),
            ("branch := 'side', at := 3", {}, 4),
            ("at := 3", {}, 3),
            ("at := 'head~1'", {"branch": "side", "at": 3}, 1),
            ("at := 3", {"branch": "side", "at": 1}, 4),
            ("at := now()", {}, 3),
        ):
            self.assertEqual(self.sql(f"SELECT sum(id) FROM scan('P', {arguments})", **place), [(total,)], arguments)
        self.assertEqual(
            self.sql("SELECT b.id FROM P a, scan('P', at := 'side') b WHERE a.id = 2 ORDER BY 1"), [(1,), (3,), (4,)]
        )
        self.assertEqual([each.generation for each in graph.history("P", 1, branch="side")], [2])
        self.assertEqual(self.sql("FROM changes('P', key := NULL)"), [])
        for call, code in (
            ("scan('P', at := 'sied')", "USAGE"),
            ("scan('P', branch := 'sied')", "NOT_FOUND"),
            ("diff('P', NULL, 1)", "USAGE"),
            ("scan('P', at := NULL)", "USAGE"),
            ("scan('P', branch := NULL)", "USAGE"),
            ("changes('P', since := NULL)", "USAGE"),
            ("changes('P', since := 'side')", "NOT_FOUND"),
            ("changes('P', since := 'head', at := 1)", "NOT_FOUND"),
            ("changes('P', key := 'x')", "USAGE"),
            ("changes('P', to_key := 1)", "USAGE"),
            ("diff('X', 1, 2)", "USAGE"),
            ("changes('P', key := 1, to_key := 1)", "USAGE"),
            ("commits(merged := 7)", "USAGE"),
        ):
            self.assertEqual(self.code(self.sql, "FROM " + call), code, call)
        graph.merge("side", delete_source=True)
        found = self.sql(
            "SELECT (SELECT list(len(parents)) FROM commits()), (SELECT count(*) FROM commits(merged := true))"
        )
        self.assertEqual(found, [([2, 1, 1, 0], 6)])
        graph.create_checkpoint("early", at=1)
        graph.gc(keep=1)
        self.assertEqual(self.code(self.sql, "FROM changes('P', since := 'early')"), "NOT_FOUND")

    def test_a_column_that_is_mixed_in_one_version(self):
        graph = self.create()
        graph.query("CREATE (:P {v: 10}), (:P {v: 9.99}), (:P {v: 'n/a'})")
        graph.query("MATCH (p:P) SET p.v = 1")
        self.assertEqual(
            self.sql("SELECT v::TEXT FROM scan('P', at := 'head~1') WHERE v > 9 ORDER BY v"), [("9.99",), ("10",)]
        )
        for place, value in (("?", "head~1"), ("? || '~1'", "head")):
            found = graph.sql(f"SELECT count(*) AS n FROM scan('P', at := {place}) WHERE v > 9", [value])
            self.assertEqual(found["n"].to_pylist(), [2])
        found = graph.sql("SELECT count(*) AS n FROM scan('P', at := ?) old, P new WHERE old.v > new.v", ["head~1"])
        self.assertEqual(found["n"].to_pylist(), [6])


if __name__ == "__main__":
    main()
