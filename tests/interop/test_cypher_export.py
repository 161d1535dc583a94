#!/usr/bin/env python3
"""export --format cypher: its script restores an equal graph in Sluice and, in the long form, in a real Neo4j."""

import json
import math
import os
import random
import struct
import subprocess
import unittest
from typing import Any

from support.ports import free_port
from support.program import TIMEOUT, ProgramTest, main, seed_of_run

ROOT = os.environ["SLUICE_SOURCE_DIR"]
ALLOW = ("--allow", "value-unfit")
LABELS = ["Person", "Staff", "a b", "tick`s", "`", "x`) DETACH DELETE n //", "\\u0060) DETACH DELETE n //", "end\\",
          "back\\`tick", "mid\\dle", "it's", 'say "x";', ":exit", "/* open", "NOT", "é😀", "_id", "$(1)"]
NAMES = [*LABELS, "line\n:exit\n;", "cr\r\nlf", "cr\r", "\\\\u0041", "\\U0001F600", "tab\t", "null", "from", "_extra",
         "id", "properties"]
STRINGS = [*NAMES, "", "\x1b\x7f\x85\u2028\ufeff\uffff", "\\", "\\'", "\\u005C", "\\u", "// x", "007",
           " two  spaces ", "]}", "{[("]
KINDS = [  # expressions, of which a list may hold any of one line
    ["true", "false"],
    ["0", "-1", "9223372036854775807", "-9223372036854775808"],
    ["0.0", "-0.0", "1.0", "0.1", "1e23", "5e-324", "1.7976931348623157e308", "NaN", "Infinity", "-Infinity"],
    [json.dumps(text) for text in STRINGS],
    ["date('2026-01-31')", "date('-0001-12-31')", "date('+999999999-12-31')", "date('-999999999-01-01')"],
    ["localtime('00:00')", "localtime('23:59:59.999999999')"],
    ["time('12:00Z')", "time('01:02:03.000000004-18:00')", "time('12:00+01:02:03')"],
    ["localdatetime('2026-01-31T00:00')", "localdatetime('-0044-03-15T12:00:00.000000001')"],
    ["datetime('2026-01-31T12:00:00.123456Z')", "datetime('1969-12-31T23:59:59.999999999+05:45')",
     "datetime('2025-10-26T02:30+02:00[Europe/Berlin]')", "datetime('2025-10-26T02:30+01:00[Europe/Berlin]')",
     "datetime('1900-01-01T00:00-00:30:15')", "datetime('1960-01-01T00:00[Africa/Monrovia]')"],
    ["duration('PT0S')", "duration('P1Y2M3DT4H5M6.000000007S')", "duration({months: -14, days: 3, seconds: -0.5})",
     "duration({seconds: -3661, nanoseconds: -1})", "duration({seconds: 9007199254740993})"],
    ["point({x: 1.5, y: -0.0})", "point({x: 1e300, y: 0.1})"],
    ["point({x: 1, y: 2, z: 3})"],
    ["point({longitude: -179.5, latitude: 55.7})"],
    ["point({longitude: 12.5, latitude: -90, height: 7})"],
]
RULES = [
    "CREATE CONSTRAINT `one;\n:number` FOR (n:Person) REQUIRE n.number IS UNIQUE",
    "CREATE CONSTRAINT pair FOR (n:`tick``s`) REQUIRE (n.number, n.`a b`) IS UNIQUE",
    "CREATE CONSTRAINT serial FOR ()-[r:`mid\\dle`]-() REQUIRE r.number IS UNIQUE",
    "CREATE INDEX sorted FOR (n:`it's`) ON (n.`mid\\dle`)",
    "CREATE INDEX of_edges FOR ()-[r:Staff]-() ON (r.number)",
    "CREATE TEXT INDEX strings FOR (n:Staff) ON (n.id)",
    "CREATE POINT INDEX places FOR (n:Staff) ON (n.home)",
    "CREATE FULLTEXT INDEX words FOR (n:Person|Staff) ON EACH [n.title, n.body] "
    "OPTIONS {indexConfig: {`fulltext.analyzer`: 'german'}}",
    "CREATE VECTOR INDEX near FOR (n:Doc) ON n.v "
    "OPTIONS {indexConfig: {`vector.dimensions`: 2, `vector.similarity_function`: 'euclidean'}}",
]
DECLARED = {
    "nodes": {
        "City": {"key": ["land", "name"], "unique": [["code"]],
                 "properties": {"land": "string", "name": "string", "code": {"type": "int32?", "default": 0},
                                "v": "vector<2>?", "at": "timestamp?", "price": "decimal(38,2)?", "big": "uint64?",
                                "raw": "bytes?", "any": "json?"},
                 "checks": {"code": {"min": 0}},
                 "indexes": {"near": {"kind": "vector", "on": "v", "metric": "dot"},
                             "words": {"kind": "text", "on": "name", "language": "german-folding"}}},
        "Cat": {"labels": ["Pet", "Cat"], "key": "name", "properties": {"name": "string"}},
        "Dog": {"labels": ["Pet"], "key": "name", "properties": {"name": "string"}},
    },
    "edges": {"Home": {"label": "LIVES_IN", "from": "Cat", "to": "City", "key": []}},
}
# Each property as its name and its items, and each item as its type and a value that every client returns exactly.
PROPERTIES = """[name IN keys(e) | [name, e[name] IS :: LIST<ANY>,
    [item IN CASE WHEN e[name] IS :: LIST<ANY> THEN e[name] ELSE [e[name]] END | [valueType(item), CASE
        WHEN item IS :: POINT THEN [item.srid, item.x, item.y, CASE WHEN item.srid IN [4979, 9157] THEN item.z END]
        WHEN item IS :: DURATION THEN [item.months, item.days, item.seconds, item.nanosecondsOfSecond]
        WHEN item IS :: BOOLEAN | INTEGER | FLOAT | STRING THEN item
        ELSE toString(item) END]]]]"""


def quote(name: str) -> str:
    return "`" + name.replace("`", "``") + "`"


def make_exact(value: Any) -> Any:
    """Floats become text, in which NaN equals itself and -0.0 differs from 0.0."""
    if isinstance(value, list):
        return [make_exact(item) for item in value]
    if isinstance(value, dict):
        return repr(float(value["$float"]))
    return repr(value) if isinstance(value, float) else value


def make_value(dice: random.Random) -> str:
    kind = dice.choice(KINDS)
    if dice.random() < 0.1:
        (real,) = struct.unpack("d", dice.randbytes(8))
        return repr(real).replace("+", "") if math.isfinite(real) else "NaN"
    if dice.random() < 0.3:
        return "[" + ", ".join(dice.choices(kind, k=dice.randrange(4))) + "]"
    return dice.choice(kind)


def make_properties(dice: random.Random, number: int) -> str:
    entries = [f"{quote(name)}: {make_value(dice)}" for name in dice.sample(NAMES, dice.randrange(5))]
    return "{" + ", ".join([f"number: {number}", *entries]) + "}"


def make_statement(dice: random.Random) -> str:
    """Creates every name and value, and then random nodes and relationships, with loops and parallel ones."""
    values = [*(value for kind in KINDS for value in kind), *(f"[{', '.join(kind)}]" for kind in KINDS), "[]"]
    values += ["'nul\\u0000'", "['\\u0000']"]  # only a column of their own holds them
    patterns = [
        "(:Doc {v: [0.1, 0.2]}), (), ()",
        "(n0 {number: 0, " + ", ".join(f"p{at}: {value}" for at, value in enumerate(values)) + "})",
        "(n1" + "".join(":" + quote(label) for label in LABELS) + " {number: 1})",
        "(n1)-[:Person {" + ", ".join(f"{quote(name)}: 1" for name in NAMES) + "}]->(n1)",
        *(f"(n0)-[:{quote(label)}]->(n1)" for label in [*LABELS, "Person"]),
    ]
    # A row without awkward names, calls or infinite floats is passed with :param, which the shells parse themselves.
    plain = [value for kind in KINDS[:4] for value in kind if value not in ("NaN", "Infinity", "-Infinity")]
    plain.remove("-9223372036854775808")
    plain += [f"[{', '.join(KINDS[3])}]", "[1.0, -0.0]", "[]", "date('2026-01-31')"]
    names = [name for name in [*NAMES, "two  spaces", "]}"] if name.isprintable() and not set(name) & set("`\\$")]
    entries = [*(f"q{at}: {value}" for at, value in enumerate(plain)), *(f"{quote(name)}: 1" for name in names)]
    patterns += ["(:Plain {" + ", ".join(entries) + "})", "(:Least {q: -9223372036854775808})"]
    label_sets = ["".join(":" + quote(label) for label in dice.sample(LABELS, size)) for size in (0, 1, 1, 2, 3)]
    patterns += [f"(n{at}{dice.choice(label_sets)} {make_properties(dice, at)})" for at in range(2, 40)]
    types = [quote(label) for label in dice.sample(LABELS, 2)]
    for at in range(60):
        start, end = dice.randrange(40), dice.randrange(40)
        patterns.append(f"(n{start})-[:{dice.choice(types)} {make_properties(dice, at)}]->(n{end})")
    return "CREATE " + ", ".join(patterns)


class IntoSluice(ProgramTest):
    def query(self, graph: str, text: str, *words: str) -> list[Any]:
        return self.done("query", graph, text, "--format", "typed", *words).lines[1:-1]

    def restore(self, script: str) -> None:
        self.done("init", "restored", "--open")
        with open(self.path(script), "rb") as file:
            self.done("shell", "restored", stdin=file)

    def ask(self, text: str) -> list[Any]:
        return self.query("restored", text)

    def move(self, *words: str) -> list[str]:
        """Exports G and restores it. Returns the warnings."""
        exported = self.done("export", "G", "out", "--format", "cypher", *words)
        self.assertEqual(os.listdir(self.path("out")), ["graph.cypher"])
        self.restore("out/graph.cypher")
        return [line.removesuffix(" [value-unfit]") for line in exported.err.splitlines() if "warning: " in line]

    def assert_warnings(self, warnings: list[str], *patterns: str) -> None:
        self.assertEqual(len(warnings), len(patterns), warnings)
        for warning, pattern in zip(warnings, patterns, strict=True):
            self.assertRegex(warning, pattern)

    def assert_same_elements(self, *words: str) -> None:
        def arrange(rows: list[Any]) -> list[str]:
            return sorted(json.dumps([sorted(row[0]), sorted(row[1]), *row[2:]]) for row in make_exact(rows))

        for text in (f"MATCH (e) RETURN labels(e), {PROPERTIES} AS properties",
                     f"MATCH (a)-[e]->(b) RETURN [type(e)], {PROPERTIES} AS properties, a.number, b.number"):
            self.assertEqual(arrange(self.ask(text)), arrange(self.query("G", text, *words)))

    def list_rules(self, graph: str | None = None) -> list[Any]:
        columns = "name, type, entityType, labelsOrTypes, properties"
        texts = (f"SHOW CONSTRAINTS YIELD {columns}",
                 f"SHOW INDEXES YIELD {columns}, owningConstraint, state "
                 f"WHERE type <> 'LOOKUP' AND owningConstraint IS NULL AND state = 'ONLINE' RETURN {columns}")
        rows = [row for text in texts for row in (self.query(graph, text) if graph else self.ask(text))]
        return sorted([*row[:3], sorted(row[3]), row[4]] for row in rows)

    def read_options(self, index: str) -> dict[str, Any]:
        ((options,),) = self.ask(f"SHOW INDEXES YIELD name, options WHERE name = '{index}' RETURN options")
        return dict(options["indexConfig"])

    def load_lines(self, name: str, *rows: dict[str, Any]) -> None:
        self.load(name + "=" + self.write("rows.jsonl", "".join(json.dumps(row) + "\n" for row in rows)))

    def test_a_seeded_graph_with_every_kind_of_value_and_awkward_names(self) -> None:
        self.done("init", "G", "--open")
        self.done("query", "G", make_statement(random.Random(seed_of_run())))
        self.done("query", "G", "MATCH (n) WHERE n.number % 10 = 5 DETACH DELETE n")
        self.done("query", "G", "MATCH (n) WHERE n.number % 10 = 6 SET n:Staff REMOVE n:Person")
        for rule in RULES:
            self.done("query", "G", rule)
        self.assert_warnings(self.move())
        self.assertRegex(self.read("out/graph.cypher"), r"(?m)^UNWIND \$rows AS row\nCREATE \(n:`Plain`\)")
        self.assert_same_elements()
        self.assertEqual(self.list_rules(), self.list_rules("G"))
        self.assertEqual(self.read_options("words")["fulltext.analyzer"], "german")
        self.assertEqual(self.read_options("near")["vector.dimensions"], 2)
        self.assertIn(self.read_options("near")["vector.similarity_function"], ("l2", "EUCLIDEAN"))
        labels = "CALL db.labels() YIELD label RETURN label"
        self.assertCountEqual(self.ask(labels), self.query("G", labels))

    def test_a_past_commit_of_a_branch_with_shared_types_and_many_batches(self) -> None:
        self.done("init", "G", "--shared-types")
        self.done("branch", "create", "G", "dev")
        self.done("query", "G", "--branch", "dev",
                  "UNWIND range(0, 299) AS i CREATE (:$('L' + toString(i % 3)) {number: i, text: $text})"
                  "-[:$('T' + toString(i % 2))]->({number: -i})",
                  "--param", "text=" + "x" * 8000)
        self.done("query", "G", "--branch", "dev",
                  "MATCH (n {number: -1}) UNWIND range(1, 130) AS i SET n:$('M' + toString(i))")
        self.done("query", "G", "--branch", "dev", "MATCH (n:L1) DETACH DELETE n")
        place = ("--branch", "dev", "--at", "head~1")
        self.assert_warnings(self.move(*place, "--memory", "32M"))
        self.assert_same_elements(*place)
        self.assertEqual(self.ask("MATCH ()-[r]->() RETURN count(r)"), [[300]])

    def test_values_that_are_longer_than_a_statement(self) -> None:
        self.done("init", "G", "--open")
        self.done("query", "G", "WITH reduce(text = 'é\\'😀', i IN range(1, 21) | text + text) AS text "
                                "CREATE (a:A {number: 1, text: text})-[:R {`\\u`: text, list: range(1, 300000)}]->(a)")
        self.assert_warnings(self.move())
        text = "MATCH (a)-[r]->() RETURN a.text, r['\\\\u'], r.list"
        self.assertTrue(self.ask(text) == self.query("G", text))
        self.assertEqual(self.ask("MATCH (n) RETURN labels(n)"), [[["A"]]])
        self.assertEqual(self.read("out/graph.cypher").count("_piece) DELETE"), 2)
        if type(self) is IntoSluice:
            self.assertEqual(list(json.loads(self.done("schema", "show", "restored").out)["nodes"]), ["A"])

    def test_a_declared_graph(self) -> None:
        self.init(DECLARED)
        self.load_lines("City", {"land": "a", "name": "b'", "code": 1, "v": [0.1, 2], "at": "2026-01-31T12:00:00Z",
                                 "price": "2.50", "big": 7, "raw": "AH//", "any": {"a": [1]}},
                        {"land": "b", "name": "b'", "code": None, "price": "1234567890123456789012.01",
                         "big": 2**64 - 1, "any": [[1]]})
        self.done("query", "G", "MATCH (c:City {land: 'b'}) CREATE (:Pet:Cat {name: 'Rex'})-[:LIVES_IN]->(c), "
                                "(:Pet {name: 'Rex'})")
        self.assert_warnings(
            self.move(*ALLOW), "bytes.*unique constraint.*: City.raw$", "maps.*: City.any$",
            "lists of lists.*: City.any$",
            "numbers.*: City.big and 1 more$", "require.*: City.land and 3 more$", "declared types",
            "checks.*: City.code$", "defaults.*: City.code$", "cardinalities.*: LIVES_IN$", "no label selects.*: Dog",
            "dot.*: near$", "analyzer.*: words$")
        self.assertEqual(
            self.ask("MATCH (c:City) RETURN c.code, c.v, toString(c.at), c.price, c.big, c.raw, c.any ORDER BY c.land"),
            [[1, [0.1, 2.0], "2026-01-31T12:00:00Z", 2.5, 7, [0, 127, -1], '{"a":[1]}'],
             [None, None, None, "1234567890123456789012.01", "18446744073709551615", None, "[[1]]"]])
        self.assertEqual(self.ask("MATCH (p:Pet:Cat)-[r]->(c) RETURN p.name, type(r), c.land"),
                         [["Rex", "LIVES_IN", "b"]])
        self.assertCountEqual(
            [rule[1:2] + rule[3:] for rule in self.list_rules()],
            [["UNIQUENESS", ["City"], ["land", "name"]], ["UNIQUENESS", ["City"], ["code"]],
             ["UNIQUENESS", ["Cat"], ["name"]], ["VECTOR", ["City"], ["v"]], ["FULLTEXT", ["City"], ["name"]]])

    def test_values_and_rules_of_an_open_graph_that_neo4j_lacks(self) -> None:
        self.done("init", "G", "--open")
        self.done("query", "G", "CREATE (n:A {holes: [1, null], mixed: [1, date('2026-01-31')], numbers: [1, 0.5], "
                                "points: [point({x: 1, y: 2}), point({x: 1, y: 2, z: 3})], long: $long, short: 1, "
                                "``: 1, `\"\"`: 2})", "--param", "long=" + "x" * 9000)
        for rule in ("CONSTRAINT too_long FOR (n:A) REQUIRE n.long IS UNIQUE",
                     "CONSTRAINT twice FOR (n:A) REQUIRE n.short IS UNIQUE",
                     "INDEX twice FOR (n:A) ON (n.other)",
                     "INDEX `end\\` FOR (n:B) ON (n.other)",
                     "INDEX ` ` FOR (n:C) ON (n.other)",
                     "INDEX escape FOR (n:A) ON (n.`\\u0060`)",
                     "VECTOR INDEX wide FOR (n:A) ON n.v OPTIONS {indexConfig: {`vector.dimensions`: 5000}}",
                     "FULLTEXT INDEX a FOR (n:A) ON EACH [n.t] OPTIONS {indexConfig: {`fulltext.analyzer`: 'none'}}",
                     "FULLTEXT INDEX b FOR (n:A) ON EACH [n.t] OPTIONS {indexConfig: {`fulltext.analyzer`: 'simple'}}"):
            self.done("query", "G", "CREATE " + rule)
        self.assert_warnings(
            self.move(*ALLOW), "nulls.*: A.holes$", "several kinds.*: A.mixed and 1 more$",
            "integers and floats.*: A.numbers$", "empty property name", "backslash.*: escape$", "renamed.* and 2 more$",
            "two indexes.*: b$", "8 KB.*: too_long$", "dimensions.*: wide$")
        ((properties,),) = self.ask("MATCH (n) RETURN properties(n)")
        self.assertEqual(properties, {
            "holes": "[1,null]", "mixed": '[1,{"$date":"2026-01-31"}]', "numbers": [1, 0.5], "long": "x" * 9000,
            "points": '[{"$point":"SRID=7203;POINT(1 2)"},{"$point":"SRID=9157;POINT Z (1 2 3)"}]',
            '"\\"\\""': 1, '""': 2, "short": 1})
        self.assertEqual([rule[0].split("_")[0] for rule in self.list_rules()],
                         ["a", "renamed", "renamed", "twice", "twice"])

    def test_time_zones_that_neo4j_lacks(self) -> None:
        self.done("init", "G", "--open")
        self.done("query", "G",
                  "WITH [zone IN ['Factory', 'Europe/Rome'] | datetime({year: 2026, timezone: zone})] AS all "
                  "CREATE (:A {one: all[0], several: all})")
        self.assert_warnings(self.move(*ALLOW), "time zones.*: A.one and 1 more$")
        plain, rome = "2026-01-01T00:00:00Z", "2026-01-01T00:00:00+01:00[Europe/Rome]"
        self.assertEqual(self.ask("MATCH (n) RETURN [at IN [n.one] + n.several | toString(at)]"),
                         [[[plain, plain, rome]]])

    def test_an_empty_graph(self) -> None:
        self.done("init", "G", "--open")
        self.assert_warnings(self.move())
        self.assertEqual(self.ask("MATCH (n) RETURN count(n)"), [[0]])

    def test_a_script_that_is_read_in_another_encoding_writes_nothing(self) -> None:
        self.done("init", "G", "--open")
        self.done("query", "G", "CREATE (:A {text: 'é'})")
        self.done("export", "G", "out", "--format", "cypher")
        with open(self.path("out/graph.cypher"), encoding="latin-1") as file:
            self.write("misread.cypher", file.read())
        self.assertRaisesRegex(AssertionError, "file.encoding=UTF-8", self.restore, "misread.cypher")
        self.assertEqual(self.ask("MATCH (n) RETURN count(n)"), [[0]])


@unittest.skipUnless(os.environ.get("SLUICE_LONG"), "needs SLUICE_LONG, and scripts/setup --long")
class IntoNeo4j(IntoSluice):
    """The same cases, each with a new server."""

    def restore(self, script: str) -> None:
        import neo4j

        port = free_port()
        java = ("java", "-XX:TieredStopAtLevel=1", "-Xmx1g", "-Duser.home=" + self.folder, "-cp")
        source = ROOT + "/tests/bench/peers/Neo4jServer.java"
        server = subprocess.Popen([*java, ROOT + "/build/peers/neo4j/*", source, self.path("neo4j"), str(port)],
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.enterContext(server)  # it ends with its input
        self.assertIn(b"ready\n", server.stdout or ())
        url = f"bolt://127.0.0.1:{port}"
        self.driver = self.enterContext(neo4j.GraphDatabase.driver(url, telemetry_disabled=True))
        shell = (*java, ROOT + "/build/bolt-clients/java/*", "org.neo4j.shell.Main", "-a", url, "-f", self.path(script))
        ran = subprocess.run(shell, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=TIMEOUT,
                             env={**self.environment, "HOME": self.folder})
        self.assertEqual(ran.returncode, 0, (ran.stdout + ran.stderr)[:2000])
        self.ask("CALL db.awaitIndexes()")

    def ask(self, text: str) -> list[Any]:
        return [list(record) for record in self.driver.execute_query(text).records]

    def run_program(self, *words: str, timeout: int = TIMEOUT, **options: Any) -> Any:
        """Without the search for processes that were left running, which would find the server."""
        return self.finish(self.start(*words, **options), timeout)


if __name__ == "__main__":
    main()
