"""Dumps in the forms that APOC and Memgraph write: whole, truncated, and with invalid statements."""

import json
from typing import Any

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice

LABEL, ID = "`UNIQUE IMPORT LABEL`", "`UNIQUE IMPORT ID`"
CONSTRAINT = f"CREATE CONSTRAINT UNIQUE_IMPORT_NAME FOR (node:{LABEL}) REQUIRE (node.{ID}) IS UNIQUE;"
REMOVAL = f"MATCH (n:{LABEL})  WITH n LIMIT 20000 REMOVE n:{LABEL} REMOVE n.{ID};"
DROP = "DROP CONSTRAINT UNIQUE_IMPORT_NAME;"
OLD_CONSTRAINT = f"CONSTRAINT ON (node:{LABEL}) ASSERT node.{ID} IS UNIQUE;"
SINGLE_ELEMENTS = [
    f'CREATE (:Person:{LABEL} {{name:"Ann", {ID}:0}});',
    f'CREATE (:City:{LABEL} {{name:"Oslo", {ID}:1}});',
    f"MATCH (n1:{LABEL}{{{ID}:0}}), (n2:{LABEL}{{{ID}:1}}) CREATE (n1)-[r:IN]->(n2);",
]


def make_batches(verb: str, setter: str = "SET") -> list[str]:
    nodes = [f'UNWIND [{{_id:{number}, properties:{{name:"{name}"}}}}] AS row\n'
             f"{verb} (n:{LABEL}{{{ID}: row._id}}) {setter} n += row.properties SET n:{label};"
             for number, (name, label) in enumerate((("Ann", "Person"), ("Oslo", "City")))]
    return [*nodes, "UNWIND [{start: {_id:0}, end: {_id:1}, properties:{}}] AS row\n"
                    f"MATCH (start:{LABEL}{{{ID}: row.start._id}})\nMATCH (end:{LABEL}{{{ID}: row.end._id}})\n"
                    "CREATE (start)-[r:IN]->(end) SET r += row.properties;"]


DUMPS = {
    "shell": [f":begin\n{step}\n:commit" for step in (CONSTRAINT, *make_batches("CREATE"), REMOVAL, DROP)],
    "merging": [CONSTRAINT, *make_batches("MERGE"), REMOVAL, DROP],
    "single": [*SINGLE_ELEMENTS[:2], CONSTRAINT, SINGLE_ELEMENTS[2], REMOVAL, DROP],
    "old": [*SINGLE_ELEMENTS[:2], "CREATE " + OLD_CONSTRAINT, SINGLE_ELEMENTS[2], REMOVAL, "DROP " + OLD_CONSTRAINT],
    "memgraph": [
        'CREATE (:__mg_vertex__:`Person` {__mg_id__: 0, `name`: "Ann"});',
        'CREATE (:__mg_vertex__:`City` {__mg_id__: 1, `name`: "Oslo"});',
        "CREATE INDEX ON :__mg_vertex__(__mg_id__);",
        "MATCH (u:__mg_vertex__), (v:__mg_vertex__) WHERE u.__mg_id__ = 0 AND v.__mg_id__ = 1 CREATE (u)-[:`IN`]->(v);",
        "DROP INDEX ON :__mg_vertex__(__mg_id__);",
        "MATCH (u) REMOVE u:__mg_vertex__, u.__mg_id__;",
    ],
}
CONTENT = ("MATCH (a)-->(b) UNWIND [a, b] AS n "
           "RETURN labels(n), properties(n), split(elementId(n), ':')[0], COUNT { () }")
WHOLE = [[["Person"], {"name": "Ann"}, "Person", 2], [["City"], {"name": "Oslo"}, "City", 2]]


class Dumps(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.done("init", "G", "--open")

    def ask(self, text: str, name: str = "G") -> list[list[Any]]:
        with sluice.Graph.open(self.path(name)) as graph:
            return [list(row) for row in graph.query(text)]

    def pipe(self, text: str, *words: str, name: str = "G") -> Any:
        with open(self.path(self.write("piped", text))) as file:
            return self.run_program("shell", name, *words, stdin=file)

    def restore(self, *statements: str) -> Any:
        return self.done("shell", "G", "--restore", self.write("dump", "\n".join(statements) + "\n"))

    def assert_truncated(self, result: Any) -> None:
        self.assertEqual((result.code, "the dump is truncated" in result.err), (2, True), result.err)

    def test_each_cut_fails_and_the_whole_dump_continues(self) -> None:
        for name, steps in DUMPS.items():
            with self.subTest(name):
                self.done("init", name, "--open")
                for count in range(1, len(steps)):
                    self.assert_truncated(self.pipe("\n".join(steps[:count]), "--restore", "-", name=name))
                self.done("shell", name, "--restore", self.write("dump", "\n".join(steps)))
                self.assertEqual(self.ask(CONTENT, name), WHOLE)
                self.assertEqual(self.ask("SHOW INDEXES", name) + self.ask("SHOW CONSTRAINTS", name), [])
                self.assertCountEqual(json.loads(self.done("schema", "show", name).out)["nodes"], ["Person", "City"])

    def test_a_cut_fails_on_standard_input_and_in_a_source(self) -> None:
        self.assert_truncated(self.pipe(DUMPS["single"][0] + "\n" + DUMPS["single"][1].rstrip(";")))
        self.assertEqual(self.ask("MATCH (n) RETURN n.name"), [["Ann"]])  # the unfinished statement did not run
        self.assert_truncated(self.pipe(":source " + self.write("part", DUMPS["memgraph"][0])))
        self.assert_truncated(self.pipe(DUMPS["shell"][0] + "\n:begin\n"))

    def test_a_cut_export_fails_on_standard_input(self) -> None:
        self.ask("CREATE (:A)")
        self.done("export", "G", "out", "--format", "cypher")
        script = self.read("out/graph.cypher")
        cut = script[: script.index(";\n") + 2]
        for text in cut, cut + script, script[:-5], script[: script.index(" SET n +=")]:
            self.assert_truncated(self.pipe(text))
        self.assertEqual(self.ask("MATCH (n) RETURN count(n)"), [[2]])  # only from the one that lacks part of its end
        self.assertEqual(self.pipe(script + script).code, 0)

    def test_whole_input_is_not_taken_for_truncated(self) -> None:
        files = [self.write(f"part{i}", step) for i, step in enumerate(DUMPS["shell"])]
        quoting = f"CREATE (:Note {{text: '{CONSTRAINT} (:__mg_vertex__)\n// Sluice export of commit 1'}});"
        for text in ("".join(f":source {file}\n" for file in files), quoting,
                     "\n".join(make_batches("MERGE", "ON CREATE SET"))):  # the format addStructure has no end
            result = self.pipe(text)
            self.assertEqual(result.code, 0, result.err)

    def test_many_sets_of_labels_get_a_limited_number_of_types(self) -> None:
        self.restore(":begin", *(f"CREATE (:L{i}:{LABEL} {{{ID}:{i}}});" for i in range(130)), REMOVAL, ":commit",
                     CONSTRAINT, DROP)
        self.assertEqual(len(json.loads(self.done("schema", "show", "G").out)["nodes"]), 121)
        self.assertCountEqual(self.ask("MATCH (n) RETURN labels(n)"), [[[f"L{i}"]] for i in range(130)])
        self.assertEqual(self.ask("MATCH (n:L129) RETURN count(n)"), [[1]])

    def test_a_label_with_a_declared_key(self) -> None:
        schema = {"open": True, "nodes": {"Person": {"key": "name", "properties": {"name": "string"}}}}
        sluice.Graph.create(self.path("H"), schema).close()
        self.done("shell", "H", "--restore", self.write("dump", "\n".join(DUMPS["shell"])))
        self.assertEqual([row[:2] for row in self.ask(CONTENT, "H")], [row[:2] for row in WHOLE])

    def test_index_names_without_quotes(self) -> None:
        names = ["by-name", "2 words", "Ann's; // `", "a.b"]
        self.restore(f"CREATE RANGE INDEX {names[0]} FOR (n:A) ON (n.a);",
                     f"CREATE TEXT INDEX {names[1]} IF NOT EXISTS FOR ()-[rel:R]-() ON (rel.a);",
                     f"CREATE FULLTEXT INDEX {names[2]} FOR (n:A|B) ON EACH [n.`a`,n.`b`];",
                     f"CREATE POINT INDEX {names[3]} FOR (n:A) ON (n.p);",
                     "CREATE RANGE INDEX plain /* a comment */ FOR (n:A) ON (n.price€);",
                     "CREATE RANGE INDEX IF NOT EXISTS FOR (n:A) ON (n.c);")
        self.assertCountEqual([row[0] for row in self.ask("SHOW INDEXES YIELD name")], [*names, "plain", "A_c"])
        self.assertEqual(self.pipe("CREATE RANGE INDEX x IF NOT EXIST FOR (n:A) ON (n.d);").code, 4)

    def test_other_forms_of_a_statement_are_no_part_of_a_name(self) -> None:
        self.restore("CREATE RANGE INDEX a if not exists FOR (n:A) ON (n.a);",
                     "CREATE RANGE INDEX b for (p:A) ON (p.b); CREATE RANGE INDEX c FOR (n:A) ON (n.c);",
                     "CREATE RANGE INDEX d FOR(p:A) ON (p.d); CREATE RANGE INDEX e FOR (n:A) ON (n.e);")
        self.assertCountEqual(self.ask("SHOW INDEXES YIELD name"), [[name] for name in "abcde"])

    def test_the_rules_of_memgraph(self) -> None:
        self.restore("CREATE INDEX ON :`A`;", "CREATE EDGE INDEX ON :`R`;", "CREATE EDGE INDEX ON :`R`(`w`);",
                     "CREATE CONSTRAINT ON (u:`A`) ASSERT u.`a`, u.`b` IS UNIQUE;")
        listing = " YIELD entityType, labelsOrTypes, properties"
        self.assertEqual(self.ask("SHOW INDEXES" + listing) + self.ask("SHOW CONSTRAINTS" + listing),
                         [["RELATIONSHIP", ["R"], ["w"]], ["NODE", ["A"], ["a", "b"]]])
        self.assertIn("A has no such index", self.pipe("DROP INDEX ON :A(a, b);").err)

    def test_constraints_are_weakened_only_on_request(self) -> None:
        dump = self.write("dump", ":begin\nCREATE CONSTRAINT k FOR (node:A) REQUIRE (node.k) IS NODE KEY;\n"
                                  "CREATE CONSTRAINT r FOR ()-[rel:R]-() REQUIRE (rel.k) IS NODE KEY;\n:commit\n"
                                  ":begin\nCREATE CONSTRAINT e FOR (node:A) REQUIRE (node.v) IS NOT NULL;\n:commit\n"
                                  "CREATE CONSTRAINT ON (u:`A`) ASSERT EXISTS (u.`v`);\nCREATE (:A {k: 1, v: 1});\n")
        self.assertRegex(self.run_program("shell", "G", "--restore", dump).err, "(?s)CONSTRAINT_CHECK.*rule-dropped")
        self.assertEqual(self.done("shell", "G", "--restore", dump, "--allow", "rule-dropped").err.count("warning"), 4)
        self.assertEqual(self.ask("SHOW CONSTRAINTS YIELD name ORDER BY name") + self.ask("MATCH (a) RETURN a.k"),
                         [["k"], ["r"], [1]])

    def test_options_of_a_vector_index(self) -> None:
        create = "CREATE VECTOR INDEX `v` FOR (n:`A`|`B`) ON (n.`v`) WITH [n.`a`, n.`b`] OPTIONS {indexConfig: {%s}};"
        for option in "`vector.dimension`: 2", "`vector.similarity`: 'euclidean'", "`vector.dimensions`: 0", "m: 1":
            self.assertIn("unknown for this kind", self.pipe(create % option).err)
        self.restore(create % "`vector.of_next_year`: 3.0, `vector.dimensions`: 2, `vector.quantization.type`: 'X'")
        self.assertEqual(self.ask("SHOW INDEXES YIELD options RETURN options.indexConfig.`vector.dimensions`"), [[2]])

    def test_an_analyzer_without_a_stemmer(self) -> None:
        self.restore("CREATE FULLTEXT INDEX `t` FOR (n:`A`) ON EACH [n.`t`] OPTIONS {indexConfig: "
                     "{`fulltext.analyzer`: 'czech',`fulltext.eventually_consistent`: false}};")
        self.assertEqual(self.ask("SHOW INDEXES YIELD options AS o RETURN o.indexConfig.`fulltext.analyzer`"),
                         [["none"]])

    def test_values(self) -> None:
        self.restore("CREATE (:A {v:[NaN, -Infinity, 1.0E-5], p:point({x: 1.0, y: 2.0, crs: 'cartesian'}), null:1, "
                     "d:datetime('2020-01-02T03:04+01:00[Europe/Oslo]'), t:time('12:00Z'), e:duration('P1M-2DT-0.5S'), "
                     f'long:"{"x" * (5 << 20)}"}});')
        self.assertEqual(self.ask("MATCH (a) RETURN toString(a.v[1]), size(a.long), size(keys(a))"),
                         [["-Infinity", 5 << 20, 7]])

    def test_too_many_tokens(self) -> None:
        self.assertRegex(self.pipe("RETURN [" + "1," * (1 << 21) + "1];").err, "(?s)RESOURCE_LIMIT.*unwindBatchSize")


if __name__ == "__main__":
    main()
