#!/usr/bin/env python3
"""Plans whose cost follows the answer: each gives the rows of the plan without its optimization, and reads few."""

import contextlib
import datetime
import math
import os
import random
import re
import shutil
import tempfile
import unittest
from collections.abc import Iterator
from typing import Any
from unittest import mock

import support.package  # noqa: F401
from support.seeds import has_fixed_seed

import sluice
from test_patterns import ARROWS, SEED, random_edges

ROUNDS = 10 if os.environ.get("SLUICE_LONG") else 1
os.environ.update(SLUICE_TEST_INDEX_PART="40000")  # small fragments get index files, of several parts


def rows_of(target: Any, text: str, values: Any) -> list[str]:
    """As text, which distinguishes 1 from 1.0 and makes NaN equal to itself."""
    try:
        return [repr(tuple(row)) for row in target.query(text, values)]
    except sluice.SluiceError as error:
        if error.code != "CONSTRAINT_TYPE":
            raise
        return [error.code]


class Case(unittest.TestCase):
    switch = ""
    writes: tuple[str, ...] = ()  # pending, in each statement's transaction

    def create(self, schema: dict[str, Any] | None = None) -> sluice.Graph:
        parent = os.path.realpath(os.environ.get("SLUICE_TEST_DIR") or os.environ["SLUICE_BUILD_DIR"])
        self.path = self.enterContext(tempfile.TemporaryDirectory(dir=parent)) + "/g"
        self.chance = random.Random(SEED)
        self.graph: sluice.Graph = self.enterContext(sluice.Graph.create(self.path, schema))
        return self.graph

    @contextlib.contextmanager
    def reader(self, graph: sluice.Graph) -> Iterator[Any]:
        if not self.writes:
            yield graph
            return
        with graph.transaction() as transaction:
            for text in self.writes:
                transaction.query(text)
            yield transaction
            transaction.rollback()

    def compare(self, texts: list[str], values: Any = None, in_order: bool = False) -> None:
        with (
            mock.patch.dict(os.environ, SLUICE_TEST_WITHOUT=self.switch),
            sluice.Graph.open(self.path) as plain,
            self.reader(plain) as reader,
        ):
            expected = [rows_of(reader, text, values) for text in texts]
        if has_fixed_seed():
            self.assertGreater(sum(len(rows) > 0 for rows in expected), len(texts) / 3)
        with self.reader(self.graph) as reader:
            for text, rows in zip(texts, expected):
                with self.subTest(text, writes=self.writes):
                    found = rows_of(reader, text, values)
                    self.assertEqual(*((found, rows) if in_order else (sorted(found), sorted(rows))))

    def reads(self, target: Any, text: str, values: Any = None) -> int:
        return sum(map(int, re.findall(r"; read (\d+)", str(target.query(f"PROFILE {text}", values).all()))))

    def check_reads(self, most: int, texts: list[str], values: Any = None) -> None:
        """Without the optimization, each statement reads more."""
        self.compare(texts, values)
        with mock.patch.dict(os.environ, SLUICE_TEST_WITHOUT=self.switch), sluice.Graph.open(self.path) as plain:
            before = [self.reads(plain, text, values) for text in texts]
        with self.reader(self.graph) as reader:
            for text, reads in zip(texts, before):
                with self.subTest(text):
                    self.assertLessEqual(self.reads(reader, text, values), most)
                    self.assertGreater(reads, most)

    def check_conflict(self, read: str, values: Any, write: str) -> None:
        """A transaction that stores what it has read must not commit once `write` has changed that."""
        with self.assertRaises(sluice.SluiceError) as raised, self.graph.transaction() as transaction:
            before = rows_of(transaction, read, values)
            transaction.query("CREATE (:Note {id: 1, text: $rows})", {"rows": str(before)})
            with sluice.Graph.open(self.path) as other:
                other.query(write, values)
                self.assertNotEqual(rows_of(other, read, values), before)
        self.assertIn("CONFLICT", raised.exception.code)


NOTE = {"key": "id", "properties": {"id": "int64", "text": "string"}}


class IndexOrder(Case):
    switch = "index_order"

    def create_posts(self) -> None:
        count = 8000
        properties = {"id": "int64", "at": "int64?", "score": "float64?", "title": "string", "open": "bool"}
        graph = self.create(
            {
                "nodes": {
                    "Post": {"key": "id", "properties": properties},
                    "User": {"key": "id", "properties": {"id": "int64"}},
                    "Note": NOTE,
                },
                "edges": {"WROTE": {"from": "User", "to": "Post", "properties": {"at": "int64"}}},
            }
        )
        ids, times = list(range(count)), [i * 7919 % count for i in range(count)]
        posts = {"id": ids, "at": times, "title": [f"t{i:04}" for i in times], "open": [i % 3 > 0 for i in ids]}
        posts["score"] = [i / 2 if i % 2 else None for i in times]
        wrote = {"from": [i % 400 for i in ids], "to": ids, "at": times}
        graph.load({"Post": posts, "User": {"id": ids[:400]}, "WROTE": wrote}, workers=0)
        for name in ("at", "score", "title"):
            graph.query(f"CREATE INDEX FOR (p:Post) ON (p.{name})")
        graph.query("CREATE INDEX FOR ()-[w:WROTE]-() ON (w.at)")

    def test_the_first_rows_cost_little(self) -> None:
        self.create_posts()
        texts = [
            "MATCH (p:Post) RETURN p.id ORDER BY p.at DESC LIMIT 20",
            "MATCH (p:Post) RETURN p.at AS at ORDER BY at, p.id SKIP $n LIMIT $n",
            "MATCH (p:Post) WHERE p.at > $after RETURN p.id ORDER BY p.at LIMIT 20",
            "MATCH (p:Post) WHERE p.at < $after OR (p.at = $after AND p.id < 5) RETURN p.id ORDER BY p.at DESC LIMIT 9",
            "MATCH (p:Post {open: true}) RETURN p.id ORDER BY p.at DESC LIMIT 10",
            "MATCH (p:Post) WHERE p.title STARTS WITH 't3' RETURN p.id ORDER BY p.title DESC LIMIT 10",
            "MATCH (p:Post) WHERE p.score IS NOT NULL RETURN p.id ORDER BY p.score DESC LIMIT 10",
            "MATCH (p:Post) WITH p ORDER BY p.title RETURN p.id LIMIT 10",
            "MATCH (p:Post) RETURN DISTINCT p.score ORDER BY p.score LIMIT 10",
            "MATCH (p:Post) RETURN min(p.at), max(p.at)",
            "MATCH (p:Post) WITH p.score AS score RETURN max(score)",
            "MATCH (u:User)-[:WROTE]->(p:Post) RETURN u.id, p.id ORDER BY p.at DESC LIMIT 10",
            "MATCH (p:Post) OPTIONAL MATCH (p)<--(u) RETURN p.at, count(u) ORDER BY p.at DESC LIMIT 10",
            "MATCH (u)-[w:WROTE]->(p) RETURN u.id, p.id ORDER BY w.at DESC LIMIT 10",
            "UNWIND [1, 2] AS i CALL (i) { MATCH (p:Post) WHERE p.id > i RETURN p ORDER BY p.at LIMIT 3 } RETURN p.id",
        ]
        self.check_reads(200, texts, {"n": 10, "after": 4000})
        self.writes = ("MATCH (p:Post {id: 5}) SET p.at = 9000", "MATCH (p:Post {at: 7999}) DETACH DELETE p")
        self.check_reads(200, texts[:5], {"n": 10, "after": 4000})

    def test_paging_by_a_key_needs_no_index(self) -> None:
        graph = self.create({"nodes": {"N": {"key": "id", "properties": {"id": "int64"}}}})
        for first in (0, -6000, 6000, 12000):
            graph.load({"N": {"id": list(range(first, first + 6000, 3))}}, workers=0)
        graph.query("MATCH (n:N) WHERE 300 < n.id < 330 OR n.id > 17990 DELETE n")
        texts = [f"MATCH (n:N) WHERE n.id > {last} RETURN n.id ORDER BY n.id LIMIT 10" for last in (-9000, -10, 290.5)]
        texts += [
            "MATCH (n:N) WHERE n.id < 12010 RETURN n.id ORDER BY n.id DESC LIMIT 10",
            "MATCH (n:N) RETURN max(n.id)",
        ]
        self.check_reads(4100, texts)
        graph.load({"N": {"id": [-(2**63), 2**63 - 1, *range(1, 6000, 3)]}}, workers=0)
        self.compare([*texts, "MATCH (n:N) RETURN n.id ORDER BY n.id LIMIT 3"], in_order=True)

    def test_nulls_come_first_in_descending_order(self) -> None:
        count, properties = 140_000, {"id": "int64", "few": "int64?", "many": "int64?"}
        indexes = {name: {"kind": "sorted", "on": name} for name in ("few", "many")}
        graph = self.create({"nodes": {"N": {"key": "id", "properties": properties, "indexes": indexes}}})
        ids, absent = range(count), (0, 63, 64, 8191, count - 1)
        columns = {"few": [None if i in absent else i for i in ids], "many": [i if i % 2 else None for i in ids]}
        graph.load({"N": {"id": list(ids), **columns}}, index=True, workers=0)
        self.check_reads(100, ["MATCH (n:N) RETURN n.id ORDER BY n.few DESC LIMIT 9"])
        rare = "MATCH (n:N) WHERE n.id % 50000 = 1 RETURN n.id ORDER BY n.many DESC LIMIT 9"
        self.compare([rare], in_order=True)
        self.assertLessEqual(self.reads(graph, rare), count)

    def test_a_write_depends_on_the_rows_that_were_not_read(self) -> None:
        self.create_posts()
        newest = "MATCH (p:Post) RETURN p.id ORDER BY p.at DESC LIMIT 3"
        self.check_conflict(newest, {}, "MATCH (p:Post {id: 4000}) SET p.at = 9000")
        self.check_conflict(newest, {}, "MATCH (p:Post {id: 4001}) SET p.at = null")
        self.check_conflict(
            "MATCH (p:Post) RETURN min(p.at)", {}, "CREATE (:Post {id: -1, at: -1, title: '', open: true})"
        )

    def test_every_type_of_column(self) -> None:
        day, noon = datetime.date(1969, 12, 1), datetime.datetime(1969, 12, 31, 23, 59, tzinfo=datetime.UTC)
        columns: dict[str, Any] = {
            "bool": lambda i: i % 50 > 0,
            "int32": lambda i: i - 300,
            "uint64": lambda i: 2**63 - 599 + i,  # no Integer holds the last
            "float32": lambda i: (i - 300) / 10,
            "float64": lambda i: {0: "-Infinity", 599: "Infinity"}.get(i, (i - 300) / 7),
            "decimal(20,2)": lambda i: f"{i - 300}.25",
            "string": lambda i: "a" + "é" * 200 + str(i) if i % 2 else str(i),
            "date": lambda i: day + datetime.timedelta(days=i),
            "timestamp": lambda i: noon + datetime.timedelta(seconds=i),
        }
        names = {kind: re.sub(r"\W", "", kind) for kind in columns}
        properties = {"id": "int64", **{name: kind for kind, name in names.items()}}
        graph = self.create({"nodes": {"N": {"key": "id", "properties": properties}}})
        rows = [{"id": i, **{names[kind]: make(i) for kind, make in columns.items()}} for i in range(600)]
        with mock.patch.dict(os.environ, SLUICE_NO_ATTACH="1"):
            graph.mutate([{"op": "insert", "node": "N", "set": row} for row in self.chance.sample(rows, len(rows))])
        for name in names.values():
            graph.query(f"CREATE INDEX FOR (n:N) ON (n.{name})")
        graph.index(workers=0)
        first = "MATCH (n:N) WHERE n.id % 7 = 4 RETURN n.id ORDER BY n.{} LIMIT 2"
        self.assertEqual(rows_of(graph, first.format("uint64"), {}), ["(4,)", "(11,)"])
        orders = [name + way for name in names.values() for way in ("", " DESC") if name + way != "uint64"]
        self.compare([first.format(order) for order in orders], in_order=True)
        exact = [name for name in names.values() if name not in ("bool", "uint64", "string")]
        self.check_reads(60, [first.format(name + way) for name in exact for way in ("", " DESC")])

    def random_order(self) -> str:
        pick = self.chance.choice
        key, bound = pick("iffsm"), pick(("3", "40", "77.5", "'b'", "null", "true"))
        where = pick(("true", "n.k % 9 = 1", "n.{} IS NOT NULL", "n.{} > {}", "n.{} <= {}", "n.{} <> {}", "n.i < 30"))
        where = pick((where, where, f"({where} OR n.k = 3)", "(n.{0} > {1} OR n.{0} >= 'a')")).format(key, bound)
        order = f"ORDER BY n.{key}{pick(('', ' DESC'))}{pick(('', '', ', n.k DESC'))}"
        cut = pick(("LIMIT 1", "LIMIT 7", "SKIP 4 LIMIT 20", "LIMIT 0"))
        rest = pick(
            (
                f"RETURN n.k {order} {cut}",
                f"RETURN n.k {order} {cut}",
                f"WITH n {order} RETURN n.k {cut}",
                f"UNWIND range(1, n.k % 3) AS j RETURN n.k, j {order} {cut}",
                f"RETURN DISTINCT n.{key} ORDER BY n.{key} DESC {cut}",
                f"RETURN n.{key}, collect(n.k) ORDER BY n.{key} {cut}",
                f"RETURN {pick(('min', 'max'))}(n.{key}), {pick(('min', 'max'))}(n.{key}) AS other",
            )
        )
        return f"{pick(('', '', 'UNWIND [1, 2] AS twice '))}MATCH (n:{pick('AAM')}) WHERE {where} {rest}"

    def test_ties_nulls_and_mixed_kinds(self) -> None:
        graph, pick = self.create(), self.chance.choice

        def add(labels: str, first: int, count: int, odd: list[Any], **fixed: Any) -> None:
            rows = []
            for k in range(first, first + count):
                number = self.chance.randrange(100)
                row = {"k": k, "i": number, "f": k * 37 % 400 / 4, "s": pick("abc") + str(number), "m": number, **fixed}
                rows.append({**row, pick("ffm"): pick(odd)} if odd and self.chance.random() < 0.02 else row)
            with mock.patch.dict(os.environ, SLUICE_NO_ATTACH=str(int(count > 100))):
                graph.query(f"UNWIND $rows AS r CREATE (n:{labels}) SET n = r", {"rows": rows})

        def check() -> None:
            self.compare([self.random_order() for _ in range(60 * ROUNDS)], in_order=True)

        add("A:M", 0, 1200, [])
        add("B:M", 2000, 200, [], m="text", s=None)
        for name in "ifsm":
            graph.query(f"CREATE INDEX FOR (n:M) ON (n.{name})")
            graph.query(f"CREATE INDEX FOR (n:A) ON (n.{name})")
        check()
        add("A:M", 3000, 600, [None, math.nan, 3.0, 99.0, -1.5, math.inf])
        graph.query("MATCH (n:A) WHERE n.i > 97 OR n.i < 2 DELETE n")
        graph.index(workers=0)
        check()
        add("A:M", 4000, 300, ["b", True, [1], datetime.date(2020, 1, 1), 200, -7])
        add("A:M", 5000, 60, [None])
        with mock.patch.dict(os.environ, SLUICE_NO_ATTACH="1"):
            graph.query("MATCH (n:A) WHERE n.k < 1200 SET n.s = n.s + 'x'")  # a thin fragment
        graph.index(workers=0)
        check()
        self.writes = (
            "MATCH (n:A) WHERE n.k % 97 = 0 SET n.i = 100 - n.i, n.f = null, n.m = 'a'",
            "MATCH (n:A) WHERE n.f < 2 DELETE n",
            "CREATE (:A:M {k: 6000, i: 97, f: -9, s: ''}), (:A:M {k: 6001}), (:C:M {k: 6002, i: 2.0})",
        )
        check()
        folder = f"{self.path}/derived"
        for table in os.listdir(folder):
            for index in os.listdir(f"{folder}/{table}"):
                for name in sorted(os.listdir(f"{folder}/{table}/{index}"))[::2]:
                    os.remove(f"{folder}/{table}/{index}/{name}")
        self.graph, self.writes = self.enterContext(sluice.Graph.open(self.path)), ()
        check()
        shutil.rmtree(folder)
        self.graph = self.enterContext(sluice.Graph.open(self.path))
        self.compare([self.random_order() for _ in range(10)], in_order=True)


class RelationshipIds(Case):
    switch = "edge_seek"

    def setUp(self) -> None:
        graph = self.create(
            {
                "nodes": {
                    "P": {"key": "id", "properties": {"id": "int64"}},
                    "Q": {"key": ["a", "b"], "properties": {"a": "string", "b": "int64"}},
                    "R": {"properties": {"id": "int64"}},
                    "Note": NOTE,
                },
                "edges": {
                    "MANY": {"from": "P", "to": "P", "properties": {"w": "int64"}},
                    "KEYED": {"from": "Q", "to": "P", "key": "w", "properties": {"w": "int64"}},
                    "ONCE": {"from": "R", "to": "Q", "key": [], "properties": {"w": "int64"}},
                },
            }
        )
        graph.query("UNWIND range(0, 99) AS i CREATE (:R {id: i})")
        graph.query(
            "MATCH (r:R) WITH r, r.id AS i CREATE (p:P {id: i})-[:MANY {w: i}]->(p), (q:Q {a: $text, b: i}),"
            " (q)-[:KEYED {w: i}]->(p), (q)-[:KEYED {w: -1}]->(p), (r)-[:ONCE {w: i}]->(q)",
            {"text": 'a",]\\'},
        )
        self.ids = [row[0] for row in graph.query("MATCH ()-[r {w: 7}]->() RETURN elementId(r) ORDER BY type(r)")]

    def test_seeks(self) -> None:
        keyed, many, once = self.ids
        wrong = [
            "",
            "MANY",
            "MANY:",
            "MANY:-1",
            "MANY: " + many[5:],
            "P:7",
            "KEYED:[",
            keyed[:-1],
            keyed + "]",
            7,
            None,
        ]
        values = {"ids": [*self.ids, keyed, *wrong, keyed.replace(",7]", ",-1]")], "one": once, "other": many}
        texts = [
            "MATCH (a)-[r]->(b) WHERE elementId(r) = $one RETURN a, r, b",
            "MATCH (a)-[r]-(b) WHERE elementId(r) IN $ids RETURN a, r, b",
            "MATCH (a:P)<-[r:KEYED|ONCE]-(b) WHERE elementId(r) IN $ids AND r.w > 0 RETURN a, r, b",
            "MATCH ()-[r]->() WHERE elementId(r) = $one OR elementId(r) = $other RETURN r",
            "UNWIND $ids AS id OPTIONAL MATCH ()-[r]->() WHERE id = elementId(r) RETURN id, r",
            "MATCH ()-[r]->()-[s]-() WHERE elementId(r) = $one RETURN s",
        ]
        self.check_reads(12, texts, values)
        self.writes = ("MATCH ()-[r:KEYED|MANY {w: 7}]->() DELETE r", "MATCH ()-[r:ONCE]->() SET r.w = 0")
        self.compare(texts, values)

    def test_new_relationships(self) -> None:
        with self.graph.transaction() as transaction:
            ids = transaction.query(
                "MATCH (r:R {id: 0}) CREATE (r)-[a:ONCE {w: 1}]->(:Q {a: '', b: 0})-[b:KEYED {w: 2}]->(p:P {id: -1}),"
                " (p)-[c:MANY {w: 3}]->(p) RETURN [elementId(a), elementId(b), elementId(c)]"
            ).single()[0]
            read = "MATCH ()-[r]->() WHERE elementId(r) IN $ids RETURN r.w", {"ids": ids}
            self.assertEqual(rows_of(transaction, *read), ["(1,)", "(2,)", "(3,)"])
        self.assertEqual(rows_of(self.graph, *read), ["(1,)", "(2,)", "(3,)"])

    def test_a_write_depends_on_the_relationship(self) -> None:
        match = "MATCH (a)-[r]->() WHERE elementId(r) = $id"
        self.check_conflict(f"{match} RETURN r.w", {"id": self.ids[1]}, f"{match} SET r.w = 0")
        for each, write in zip(self.ids, ("DELETE r", "DETACH DELETE a", "DELETE r")):
            self.check_conflict(f"{match} RETURN 1", {"id": each}, f"{match} {write}")
        create = "MATCH (q:Q {b: 8}), (p:P {id: 8}) CREATE (q)-[:KEYED {w: 0}]->(p)"
        self.check_conflict(f"{match} RETURN 1", {"id": self.ids[0].replace("7,7,7]", "8,8,0]")}, create)


class LabelChoices(Case):
    switch = "label_choice"

    def setUp(self) -> None:
        graph = self.create()
        for label in ("City", "Land"):
            graph.query(f"CREATE CONSTRAINT FOR (n:{label}) REQUIRE n.k IS UNIQUE")
        graph.query("UNWIND range(1, 500) AS k CREATE (:Event:Thing {k: k})-[:NEXT]->(:Event:Thing {k: -k})")
        graph.query("UNWIND range(1, 5) AS k CREATE (:City:Thing {k: k})-[:IN {k: k}]->(:Land {k: k})-[:HAS]->(:Sea)")
        graph.query("MATCH (n:City {k: 1}) SET n:Land, n.k = 0")

    def test_only_the_chosen_tables_are_read(self) -> None:
        nodes = [
            "(n:City|Land)",
            "(n:City|Land {k: 2})",
            "(n:(City&Thing)|Sea)",
            "(n:Thing) WHERE n:City OR n:Land",
            "(n) WHERE (n:City AND n.k > 2) OR n:Land OR n:Absent",
            "(n) WHERE 'City' IN labels(n)",
            "(n) WHERE $label IN labels(n) OR labels(n)[0] = 'Sea'",
            "(n) WHERE any(l IN labels(n) WHERE l IN $labels)",
            "(n:$any($labels))",
            "(n:City|Land)--(:Sea|Land)",
        ]
        edges = ["type(n) = 'IN'", "type(n) IN ['IN', 'HAS']", "n:IN OR n:HAS", "type(n) = $type", "type(n) IN [$type]"]
        texts = [f"MATCH {each} RETURN n" for each in nodes + [f"()-[n]-() WHERE {each}" for each in edges]]
        texts += ["MATCH ()-[n:IN]->() RETURN n", "UNWIND $labels AS l MATCH (n) WHERE l IN labels(n) RETURN l, n"]
        values = {"label": "Land", "labels": ["City", "Land"], "type": "IN"}
        self.check_reads(40, texts, values)
        self.writes = ("MATCH (n:Event {k: 2}) SET n:Land, n.k = 9", "MATCH (n:City {k: 2}) REMOVE n:City")
        self.compare([text.replace("RETURN n", "RETURN n.k, n:Land") for text in texts], values)

    def test_conditions_that_are_no_choice(self) -> None:
        conditions = ["n:City OR n.k = 7", "NOT n:City", "n:City XOR n:Thing", "n:$all($none) OR n:Sea"]
        conditions += ["all(l IN labels(n) WHERE l = 'City')", "any(l IN labels(n) WHERE l = l)", "labels(n) = $none"]
        conditions += ["n:$any($odd)", "any(l IN labels(n) WHERE l IN $odd)", "labels(n)[0] = labels(n)[-1]"]
        self.graph.query("CREATE ()")
        self.compare(
            [f"MATCH (n) WHERE {each} RETURN count(*)" for each in conditions], {"none": [], "odd": ["Sea", 1]}
        )

    def test_a_write_depends_on_the_other_tables(self) -> None:
        self.graph.query("CREATE (:Note {id: 0, text: ''})")
        self.check_conflict("MATCH (n:Sea|Land) RETURN count(*)", {}, "MATCH (n:Event {k: 2}) SET n:Sea")
        self.check_conflict("MATCH (n:City|Land {k: 9}) RETURN 1", {}, "CREATE (:Land {k: 9})")
        self.check_conflict("MATCH ()-[r:IN]->() RETURN count(r)", {}, "MATCH (n:Event {k: 2}) CREATE (n)-[:IN]->(n)")


class Lists(Case):
    switch = "list_length"

    def setUp(self) -> None:
        sizes = {"Shop": 50, "Order": 3000, "Item": 3000}
        graph = self.create(
            {
                "nodes": {name: {"key": "id", "properties": {"id": "int64"}} for name in sizes},
                "edges": {"TOOK": {"from": "Shop", "to": "Order"}, "HAS": {"from": "Order", "to": "Item"}},
            }
        )
        orders = list(range(sizes["Order"]))
        shops = [0 if order % 2 else order // 2 % 50 for order in orders]  # shop 0 is a hub, and so are the first items
        tables = {name: {"id": list(range(count))} for name, count in sizes.items()}
        has = {"from": orders * 2, "to": [order // 100 % 3 for order in orders] + orders}
        graph.load({**tables, "TOOK": {"from": shops, "to": orders}, "HAS": has}, index=True, workers=0)

    def test_a_list_is_the_start_only_if_that_is_cheaper(self) -> None:
        match = "MATCH (:Shop {id: $shop})-[:TOOK]->(o:Order)-[:HAS]->(i:Item) WHERE i.id IN"
        lists = ("$ids", "$filter.ids", "range(0, 199)", "[x IN $ids | x + 1]", "[0, 1, 2]")
        texts = [f"{match} {each} RETURN o.id, i.id" for each in lists]
        texts.append(f"UNWIND $ids AS id WITH collect(id) AS ids {match} ids RETURN o.id, i.id")
        ids = list(range(200))
        self.check_reads(120, texts, {"shop": 7, "ids": ids, "filter": {"ids": ids}})
        few = {"shop": 0, "ids": [101, 103, None, 103.0, "a"]}
        self.compare(texts[:1], few)
        self.assertLess(self.reads(self.graph, texts[0], few), 20)  # with the plan that was made for the long list

    def test_lists_that_fail(self) -> None:
        match = "MATCH (:Shop {id: $shop})-[:TOOK]->(o:Order)-[:HAS]->(i:Item) WHERE i.id IN"
        texts = [f"{match} {each} RETURN count(*)" for each in ("$text", "$none", "[1, 1 / $zero]")]
        for shop in (0, 7, 99):
            self.compare(texts, {"shop": shop, "text": "a", "none": None, "zero": 0})


class DistinctEnds(Case):
    switch = "distinct_ends"

    def create_graph(self, nodes: int, edges: list[tuple[int, int]]) -> None:
        graph = self.create()
        graph.query("CREATE CONSTRAINT FOR (n:N) REQUIRE n.k IS UNIQUE")
        graph.query("UNWIND range(0, $n - 1) AS k CREATE (:N {k: k, ok: k % 4 < 3})", {"n": nodes})
        graph.query(
            "UNWIND range(0, size($edges) - 1) AS i MATCH (a:N {k: $edges[i][0]}), (b:N {k: $edges[i][1]})"
            " CREATE (a)-[:$(CASE i % 5 WHEN 0 THEN 'U' ELSE 'T' END) {w: i % 7}]->(b)",
            {"edges": [list(edge) for edge in edges]},
        )

    def test_no_wording_lists_trails(self) -> None:
        self.create_graph(30, [(a, (a * 7 + step * step) % 30) for a in range(30) for step in range(6)])
        patterns = [
            "(a) (()-[:T]->(n WHERE n.ok)){1,7} (b)",
            "(a) (()-[:T]-(:N)){1,4} (b)",
            "(a) ((x)-[r:T]->(y) WHERE r.w > 0 AND x.k <> y.k + a.k){1,6} (b)",
            "(a) (()-[:T]->()<-[:T]-()){1,3} (b)",
            "(a)-[:T*3..6]->(b)",
            "p = (a)-[:T*2..7]->(b) WHERE all(n IN nodes(p) WHERE n.ok)",
            "(a)-[:T*1..3]-(:N)-[:T]-(b {ok: true})",
            "(a)-[:T]->()-[:T*1..3]->()-[:T*1..2]->(b)",
            "(a)-[:T*1..3]->({ok: true})-[:T*1..4]->(b)",
        ]
        self.check_reads(2000, [f"MATCH (a:N {{k: 0}}) MATCH {each} RETURN count(DISTINCT b)" for each in patterns])

    def test_other_wordings_list_no_trails(self) -> None:
        """Node 30 has one relationship, so no trail passes through it, although it is near every node."""
        self.create_graph(31, [*((a, (a * 7 + step * step) % 30) for a in range(30) for step in range(6)), (0, 30)])
        for text, answer in (
            ("RETURN EXISTS { (z)-[*2..]-(z) }", False),
            ("RETURN EXISTS { (z)-[*]-()--(z) }", False),
            ("RETURN EXISTS { (a) (()--(n WHERE n.k <> 0))+ (z) }", False),
            ("RETURN EXISTS { (a)-[*]-(m WHERE m.k > 0)--(z) }", False),
            ("WHERE (a)-[*20..]-(z) RETURN true", True),
            ("MATCH p = (a)-[*2..]-(z) RETURN min(length(p)) < 5", True),
            ("MATCH p = (a)-[*]-(z) RETURN count(p) > 0", True),
            ("OPTIONAL MATCH p = (a)-[*]-(z) RETURN DISTINCT p IS NULL", False),
            ("RETURN COUNT { (a)-[*]-(z) } = 0", False),
            ("CALL (a) { MATCH (a)-[*]-(b WHERE b.k % 31 < 0) RETURN true AS x LIMIT 1 } RETURN count(x)", 0),
            ("RETURN size([(a)-[*]-(b) | b]) >= 1", True),
            ("WHERE z IN [(a)-[*]-(b) | b] RETURN true", True),
            ("MATCH (a)-[*]-(b)--(c) RETURN count(DISTINCT b)", 30),
            ("MATCH (a)-[*]-(b), (b)--(c) RETURN count(DISTINCT c)", 31),
            ("MATCH (a)-[*]-(b) UNWIND [b.k, -1] AS k RETURN count(DISTINCT k)", 32),
            ("MATCH (a)-[*]-(b) WITH b ORDER BY b.k DESC RETURN collect(DISTINCT b.k)[0]", 30),
            ("CALL (a) { MATCH (a)-[*]-(b) RETURN b } RETURN count(DISTINCT b)", 31),
            ("MATCH (a)-[*]-(b) RETURN b.k < 0 AS x UNION RETURN false AS x", False),
        ):
            with self.subTest(text):
                text = f"MATCH (a:N {{k: 1}}), (z:N {{k: 30}}) WITH * SKIP 0 {text}"
                self.assertEqual(self.graph.query(text, timeout=20).single()[0], answer)
                self.assertLess(self.reads(self.graph, text), 30000)

    def test_other_limits_count_each_trail(self) -> None:
        self.create_graph(2, [(0, 1)] * 3)
        for end, values in (
            ("1 LIMIT 1", [1]),
            ("1 LIMIT 2", [1, 1]),
            ("1 SKIP 2 LIMIT 1", [1]),
            ("count(*) LIMIT 1", [3]),
        ):
            with self.subTest(end):
                rows = self.graph.query(f"MATCH (:N {{k: 0}})-[*]->(:N {{k: 1}}) RETURN {end}")
                self.assertEqual([row[0] for row in rows], values)

    def test_each_trail_has_its_own_random_values(self) -> None:
        self.create_graph(4, [(0, 1), (1, 2), (2, 3)] * 2)
        trails = "MATCH (:N {k: 0})-[*]->(b)"
        for value in ("randomUUID()", "COLLECT { RETURN randomUUID() }", "[(b)-[*0]-() | randomUUID()][0]"):
            texts = [
                f"{trails} WITH DISTINCT {value} AS x RETURN count(x)",
                f"{trails} UNWIND [{value}] AS x RETURN count(DISTINCT x)",
                f"CALL () {{ {trails} RETURN b }} WITH {value} AS x RETURN count(DISTINCT x)",
                f"CALL () {{ {trails} RETURN {value} AS x UNION RETURN null AS x }} RETURN count(x)",
            ]
            if value != "randomUUID()":  # which an aggregate refuses
                texts.append(f"{trails} RETURN count(DISTINCT {value})")
            for text in texts:
                with self.subTest(text):
                    self.assertEqual(self.graph.query(text).single()[0], 2 + 4 + 8)

    def test_a_long_chain_costs_its_length(self) -> None:
        self.create_graph(1000, [(a, a + 1) for a in range(999)])
        for pattern, ends in (("(()-->(:N))+", 999), ("(()--(:N))+", 999), ("-[*2..]-", 998), ("-[*]-()--", 998)):
            text = f"MATCH (a:N {{k: 0}}) {pattern} (b) RETURN count(DISTINCT b)"
            self.assertEqual(self.graph.query(text).single()[0], ends)
            self.assertLess(self.reads(self.graph, text), 8000)

    def test_few_trails_cost_no_search(self) -> None:
        """The search would read a tree twice, and all that is within five hops before it finds a first end."""
        self.create_graph(1000, [((b - 1) // 3, b) for b in range(1, 1000)])
        start = "MATCH (a:N {k: 0})"
        self.assertLess(self.reads(self.graph, f"{start} -[*2..]- (b) RETURN count(DISTINCT b)"), 2100)
        self.assertLess(self.reads(self.graph, f"{start} WHERE EXISTS {{ (a)-[*5..9]->() }} RETURN 1"), 30)
        for pattern in ("(()-->(:N))+", "-[*1..5]->()-->"):
            self.assertLess(self.reads(self.graph, f"{start} {pattern} (b:N {{k: 999}}) RETURN count(DISTINCT b)"), 200)

    def test_one_trail_between_bound_nodes_is_enough(self) -> None:
        self.create_graph(8, [(a, b) for a in range(8) for b in range(a)])
        text = "MATCH (a:N {k: 0}), (b:N {k: 1}) WITH * SKIP 0 MATCH (a) (()--(:N)){1,6} (b) RETURN count(DISTINCT b)"
        self.check_reads(100, [text])

    def test_errors_in_steps_are_reported(self) -> None:
        self.create_graph(8, [(a, b) for a in range(8) for b in range(a)])
        text = "MATCH (a:N {k: 0}) (()--(n WHERE 6 / (n.k - 5) < 9)){1,4} (b) RETURN count(DISTINCT b)"
        for switch in ("", "listing_first"):
            with mock.patch.dict(os.environ, SLUICE_TEST_WITHOUT=switch), sluice.Graph.open(self.path) as graph:
                self.assertRaisesRegex(sluice.SluiceError, "zero", lambda: graph.query(text).all())

    def random_pattern(self) -> str:
        pick = self.chance.choice

        def hop(inside: str) -> str:
            return pick(ARROWS).format(f"[{inside}]")

        def part(i: int) -> str:
            kind, lengths = pick((":T", ":T", ":U", "")), pick(("0,3", "1,3", "1,5", "2,3", "3,5", "2,"))
            test = pick(("", "", f" WHERE y{i}.ok", f" WHERE x{i}.k < y{i}.k", f" WHERE r{i}.w <> a.k % 7"))
            return pick(
                (
                    hop(f"r{i}{kind}"),
                    hop(f"r{i}{kind}*{lengths.replace(',', '..')}"),
                    f" ((x{i}){hop(f'r{i}{kind}')}(y{i}){test}){{{lengths}}} ",
                    f" ((x{i}){hop(f'r{i}{kind}')}(){hop(':T')}(y{i}){test}){{{pick(('0,2', '1,3'))}}} ",
                )
            )

        text = "(a)" + part(0)
        inner = self.chance.random() < 0.6
        if inner:
            text += f"(m{pick(('', '', ':N', ' WHERE m.ok', ' WHERE m.k > a.k'))}){part(1)}"
        text += pick(("(b)", "(b)", "(b WHERE b.ok)"))
        text += pick(("", "", "", "", f", (b){hop(':T')}()", f", (a){hop(':T')}(:N {{k: 1}})"))
        where = pick(("", "", "", " WHERE all(n IN nodes(p) WHERE n.ok)", " WHERE length(p) % 2 = 0", " WHERE a = b"))
        results = ["DISTINCT a.k, b.k"] * 4 + ["a.k, b.k, min(length(p))", "a.k, max(length(p))", "a.k, count(*)"]
        results += ["a.k, count(DISTINCT r0)", *["DISTINCT a.k, m.k, b.k"] * inner]
        results += ["a.k, b.k, count(p) > 0", f"a.k, count(*) {self.comparison()}"]
        rest = f"{where} RETURN {pick(results)}"
        start = pick(("(a:N)", "(b:N)", "(a:N), (b:N) WHERE a.k < 3"))
        return f"MATCH {start} WITH * SKIP 0 MATCH {'p = ' * ('(p)' in rest)}{text}{rest}"

    def comparison(self) -> str:
        return f"{self.chance.choice(('=', '<>', '<', '<=', '>', '>='))} {self.chance.randrange(3)}"

    def random_use(self) -> str:
        """Of trails. Repeated rows matter to some of these, which differ little from the others."""
        pick = self.chance.choice
        trails = "(a)" + pick(ARROWS).format(f"[r*{pick(('', '0..3', '2..4'))}]")
        hop, number = pick(ARROWS).format("[s]"), pick(("b.k", "b.k", "size(r)"))
        count = f"count({pick(('DISTINCT ', 'DISTINCT ', ''))}x)"
        return "MATCH (a:N) WITH a SKIP 0 " + pick(
            (
                f"MATCH {trails}(b){hop}(c) RETURN DISTINCT a.k, {number}, s.w, c.k",
                f"MATCH {trails}(b){hop}(){pick(ARROWS).format('')}({pick('ac')}) RETURN DISTINCT a.k, b.k",
                f"MATCH {trails}(b){hop}(c) WHERE all(x IN r WHERE x.w > 0) RETURN DISTINCT a.k, b.k, c.k",
                f"MATCH {trails}(b){hop}(c) RETURN a.k, b.k, min(size(r))",
                f"MATCH {trails}(){hop}(a) RETURN DISTINCT a.k",
                f"MATCH (b:N) RETURN a.k, b.k, COUNT {{ {trails}(b) }} {self.comparison()}",
                f"MATCH (b:N) WHERE 1 {pick(('<', '<=', '>', '>='))} size([{trails}(b) | r]) RETURN a.k, b.k",
                f"RETURN a.k, {pick(('any', 'all', 'single'))}(x IN [{trails}(b) | {number}] WHERE x = 3)",
                f"MATCH {trails}(b) UNWIND [{number}, 1] AS x RETURN a.k, {count}",
                f"MATCH {trails}(b) WITH a, b.k AS x ORDER BY {number} DESC, x RETURN a.k, collect(DISTINCT x)",
                f"MATCH {trails}(b) RETURN a.k, count(*) > 0, {pick(('count(*)', 'count(r) = 0'))}",
                f"CALL (a) {{ MATCH {trails}(b) RETURN {pick(('b', 'r'))} AS x }} RETURN a.k, {count}",
                f"MATCH {trails}(b) RETURN [a.k, {number}] AS x UNION {pick(('', 'ALL'))} RETURN 1 AS x",
            )
        )

    def test_relationships_are_not_repeated(self) -> None:
        for round_ in range(2 * ROUNDS):
            self.create_graph(7, random_edges(random.Random(SEED + round_), 0)[:9])
            self.chance.seed(SEED + round_)
            self.switch = "breadth_first"
            self.compare([self.random_pattern() for _ in range(150)] + [self.random_use() for _ in range(80)])
            with mock.patch.dict(os.environ, SLUICE_TEST_WITHOUT="listing_first"):  # so the search finds every end
                self.graph = self.enterContext(sluice.Graph.open(self.path))
                self.compare([self.random_pattern() for _ in range(150)] + [self.random_use() for _ in range(80)])


class GrowingSeeks(Case):
    def test_a_merge_does_not_list_the_nodes_that_it_has_created(self) -> None:
        """The value repeats in the first statement, and the bound node in the second."""
        graph = self.create()
        for owner, value, label in ("i % 1000", "i % 2", "A"), ("-1", "i % 1000", "B"):
            path = f"(o)-[:HAS]->(:{label} {{k: {value}}})"
            text = f"UNWIND range(1, 2000) AS i MERGE (o:Owner {{k: {owner}}}) MERGE {path}"
            self.assertLess(self.reads(graph, text), 10_000)
            self.assertEqual(graph.query(f"MATCH (:Owner)-->(x:{label}) RETURN count(x)").all(), [(1000,)])

    def test_either_start_finds_the_same_paths(self) -> None:
        text = (
            "UNWIND $pairs AS pair MERGE (o:Owner {k: pair[0]}) MERGE (o)-[:HAS]->(x:A {k: pair[1]}) "
            "ON CREATE SET x.n = 0 ON MATCH SET x.n = x.n + 1 RETURN o.k, x.k, x.n"
        )
        chance = random.Random(SEED)
        pairs = [[chance.randrange(chance.choice((2, 50))), chance.randrange(40)] for _ in range(600)]
        results = []
        for without in "", "growing_seeks":
            with mock.patch.dict(os.environ, SLUICE_TEST_WITHOUT=without):
                results.append(rows_of(self.create(), text, {"pairs": pairs}))
        self.assertEqual(*results)


if __name__ == "__main__":
    unittest.main()
