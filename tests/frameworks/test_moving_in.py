"""The manual's recipes for Neo4j, Kuzu and Delta tables, on what those programs write."""

import contextlib
import datetime
import os
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

from support.manual import examples_in
from support.ports import free_port
from support.program import SANITIZED, ProgramTest, main

if not os.environ.get("SLUICE_LONG") or SANITIZED:
    print("skipped: slow")
    sys.exit(77)
ROOT = Path(os.environ["SLUICE_SOURCE_DIR"])
sys.path.append(str(ROOT / "build/moving-in"))  # from scripts/setup --long
import support.package  # noqa: E402, F401, I001
import deltalake  # noqa: E402
import kuzu  # noqa: E402
import neo4j  # noqa: E402
import pyarrow  # noqa: E402
import sluice  # noqa: E402

PAGE = "docs/recipes/moving-in.md"
SEED = (
    "CREATE CONSTRAINT emails FOR (n:Person) REQUIRE n.email IS UNIQUE",
    "CREATE INDEX births FOR (n:Person) ON (n.born)",
    "CREATE INDEX years FOR ()-[r:KNOWS]-() ON (r.since)",
    """CREATE FULLTEXT INDEX notes FOR (n:Person) ON EACH [n.note]
       OPTIONS {indexConfig: {`fulltext.analyzer`: 'german'}}""",
    """CREATE VECTOR INDEX faces FOR (n:Person) ON (n.face)
       OPTIONS {indexConfig: {`vector.dimensions`: 2, `vector.similarity_function`: 'cosine'}}""",
    r"""CREATE (a:Person:`Odd label` {email: 'ann', born: date('1990-01-02'), face: [0.5, 1.0],
             note: 'Häuser; "a"\n\\'}),
         (b:Person {email: 'bo', born: 'unknown', big: 9007199254740993, tags: ['a,b', ''], none: [], ok: true}),
         (c {at: datetime('2020-06-01T12:00:00.123456789[Europe/Oslo]'), local: localdatetime('2020-06-01T12:00'),
             time: time('12:00+02:00'), noon: localtime('12:00:01'), took: duration('P1M2DT3.5S')}),
         (:Place {flat: point({x: 1.5, y: 2}), round: point({latitude: 59.9, longitude: 10.7, height: 3})}),
         (a)-[:KNOWS {since: 2020, from: 2.0}]->(b), (a)-[:KNOWS]->(b), (c)-[:`SEES IT`]->(c)""",
    "UNWIND range(1, 100) AS i CREATE (:Item {i: i})-[:IN {share: i / 7.0}]->(:Box)",
)


def ask(path: str, text: str) -> list[list[Any]]:
    with sluice.Graph.open(path) as graph:
        return [list(row) for row in graph.query(text)]


class Recipes(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.enterContext(contextlib.chdir(self.folder))

    def start_neo4j(self) -> neo4j.Driver:
        port = free_port()
        Path("neo4j").mkdir()
        Path("neo4j/plugins").symlink_to(ROOT / "build/apoc")
        # APOC would load Hadoop, of which Neo4j's artifact brings only a part.
        jars = [str(jar) for jar in (ROOT / "build/peers/neo4j").glob("*.jar") if not jar.name.startswith("hadoop-")]
        words = ["java", "-XX:TieredStopAtLevel=1", "-Xmx1g", f"-Duser.home={self.folder}",
                 "-Dapoc.export.file.enabled=true", "-cp", ":".join([*jars, f"{ROOT}/build/apoc/*"]),
                 f"{ROOT}/tests/bench/peers/Neo4jServer.java", "neo4j", str(port)]
        server = self.enterContext(subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.assertIn(b"ready\n", server.stdout or ())  # it ends with its input
        return self.enterContext(neo4j.GraphDatabase.driver(f"bolt://127.0.0.1:{port}", telemetry_disabled=True))

    def shell(self, *words: str, script: str = "") -> None:
        command = [os.environ["SLUICE"], "shell", "people", *words]
        ran = subprocess.run(command, input=script, text=True, capture_output=True)
        self.assertEqual(ran.returncode, 0, ran.stderr)

    def test_neo4j(self) -> None:
        page = (ROOT / PAGE).read_text(encoding="utf-8")
        export, list_indexes = re.findall(r"(?ms)^```cypher\n(.*?);\n```$", page)
        checks = re.findall(r"(?ms)--format csv <<'END'\n(.*?);\nEND$", page)[0].split(";\n")
        self.done("init", "people", "--open")
        driver = self.start_neo4j()
        for statement in *SEED, "CALL db.awaitIndexes()", export:
            driver.execute_query(statement)
        self.shell("--restore", str(next(Path().rglob("all.cypher"))))
        self.shell(script="\n".join(row[0] for row in driver.execute_query(list_indexes).records))
        for check in *checks, "CALL db.index.fulltext.queryNodes('notes', 'Haus') YIELD node RETURN node.email":
            expected = [list(row) for row in driver.execute_query(check).records]
            self.assertTrue(expected, check)
            self.assertEqual(ask("people", check), expected)
        before = ask("people", checks[0])
        ask("people", "MATCH ()-[r:KNOWS {since: 2020}]->() SET r.from = 2")
        self.assertNotEqual(ask("people", checks[0]), before)
        ask("people", "MATCH (a:Person {email: 'ann'}) REMOVE a.born CREATE (a)-[:KNOWS]->(:Person {email: 'cy'})")

    def test_kuzu(self) -> None:
        kuzu.Connection(kuzu.Database(":memory:")).execute("""
            CREATE NODE TABLE Person(name STRING PRIMARY KEY, born DATE, tags STRING[]);
            CREATE REL TABLE Knows(FROM Person TO Person, since INT64);
            CREATE (:Person {name: 'Ann', born: date('1990-01-02')})-[:Knows {since: 2020}]->
                   (:Person {name: '007', tags: ['a,b']});
            EXPORT DATABASE 'kuzu-export';""")
        (example,) = examples_in(PAGE, "Kuzu")
        exec(example, {})
        self.assertEqual(ask("friends", "MATCH (a)-[k:Knows]->(b) RETURN a.born, k.since, b.name, b.tags"),
                         [[datetime.date(1990, 1, 2), 2020, "007", ["a,b"]]])

    def test_a_delta_table(self) -> None:
        first, later = examples_in(PAGE, "Delta tables")
        names: dict[str, Any] = {}
        deltalake.write_deltalake("customers", pyarrow.table({"id": [1, 2, 3], "city": ["Oslo", "Rome", "Bern"]}),
                                  partition_by="city")
        for example, deleted, left in (first, 1, [[2, "Rome"], [3, "Bern"]]), (later, 2, [[3, "Bern"]]):
            deltalake.DeltaTable("customers").delete(f"id = {deleted}")
            exec(example, names)
            self.assertEqual(ask("shop", "MATCH (c:Customer) RETURN c.id, c.city ORDER BY c.id"), left)


if __name__ == "__main__":
    main()
