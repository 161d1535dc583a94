"""LOAD CSV, and scripts that were written for cypher-shell."""

import bz2
import gzip
import lzma
import os
import subprocess
from typing import Any

import support.package  # noqa: F401
from support.clock import Clock
from support.program import ProgramTest, main

import sluice

LOAD = "LOAD CSV FROM 'file:///a.csv' AS r CREATE (:A {v: r[0]})"
DUMP = """\ufeff/* an export;
*/
:use neo4j
:begin
CREATE RANGE INDEX FOR (n:Person) ON (n.born);
CREATE CONSTRAINT UNIQUE_IMPORT_NAME FOR (node:`UNIQUE IMPORT LABEL`) REQUIRE (node.`UNIQUE IMPORT ID`) IS UNIQUE;
:commit
CALL db.awaitIndexes(300);
:param rows => [{_id:0, properties:{name:"A;n\\"n", born:date('1990-01-02')}},
  {_id:1, properties:{name:"Bo"}}]
:begin
UNWIND $rows AS row
CREATE (n:`UNIQUE IMPORT LABEL`{`UNIQUE IMPORT ID`: row._id}) SET n += row.properties SET n:Person;
UNWIND [{start: {_id:0}, end: {_id:1}, properties:{since:2.0}}] AS row
MATCH (start:`UNIQUE IMPORT LABEL`{`UNIQUE IMPORT ID`: row.start._id})
MATCH (end:`UNIQUE IMPORT LABEL`{`UNIQUE IMPORT ID`: row.end._id})
CREATE (start)-[r:KNOWS]->(end) SET r += row.properties;
:commit
:begin
MATCH (n:`UNIQUE IMPORT LABEL`)  WITH n LIMIT 20000 REMOVE n:`UNIQUE IMPORT LABEL` REMOVE n.`UNIQUE IMPORT ID`;
:commit
:begin
DROP CONSTRAINT UNIQUE_IMPORT_NAME;
:commit
"""


class Case(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.graph = sluice.Graph.create(self.path("G"))
        self.addCleanup(self.graph.close)
        os.mkdir(self.path("in"))

    def ask(self, text: str, **parameters: Any) -> list[list[Any]]:
        return [list(row) for row in self.graph.query(text, parameters, import_dir=self.path("in"))]


class LoadCsv(Case):
    def test_records(self) -> None:
        content = '\ufeffb;a\r\n"x;""\ny";é\n\n;""\n1\n2;3;'.encode()
        self.write("in/a b.csv", content)
        self.write("in/a.csv.gz", gzip.compress(content))
        self.write("in/empty.csv", "")
        rows = [{"b": 'x;"\ny', "a": "é"}, {"b": None, "a": ""}, {"b": "1", "a": None}, {"b": "2", "a": "3"}]
        names = ["file:///a%20b.csv", "empty.csv", "a.csv.gz"]
        self.assertEqual(
            self.ask("UNWIND $names AS name LOAD CSV WITH HEADERS FROM name AS r FIELDTERMINATOR ';' "
                     "CREATE () WITH r RETURN file(), linenumber(), r", names=names),
            [[name, i, row] for name in names[::2] for i, row in enumerate(rows, 2)])
        self.assertEqual(self.ask("LOAD CSV FROM 'a b.csv' AS r FIELDTERMINATOR ';' RETURN r SKIP 4"),
                         [[["2", "3", None]]])

    def test_a_missing_optional_column_gives_a_warning(self) -> None:
        self.write("a.csv", "a,c\n1,2")
        said = self.done("query", "G", "LOAD CSV WITH HEADERS FROM 'a.csv' AS r WITH r AS s RETURN s.a, s.b").err
        self.assertIn("a.csv has no column `b`", said)

    def test_a_missing_column_removes_no_stored_value(self) -> None:
        self.write("in/a.csv", "id,empty\n1,")
        self.ask("CREATE (:P {id: '1', x: 5})")
        begin = "LOAD CSV WITH HEADERS FROM 'a.csv' AS r MERGE (n:P {id: r.id}) "
        for change in (
            "SET n.x = r.gone",
            "SET n.x = toInteger(trim(r['gone'])) + 1",
            "SET n.x = coalesce(r.gone, r.lost)",
            "SET n.x = CASE r.gone WHEN 'Y' THEN 1 END",
            "SET n += {y: 1, x: r.gone}",
            "SET n = r {.id, .x}",
            "WITH n, r.gone AS v WITH n, [each IN split(v, ';') | each] AS v SET n.x = v",
            "WITH DISTINCT n, {x: r.gone} AS m SET n += m",
            "CALL (n, r) { SET n.x = r.gone } IN TRANSACTIONS",
        ):
            with self.subTest(change), self.assertRaisesRegex(sluice.SluiceError, "no column `(gone|x)`, so the"):
                self.ask(begin + change)
        for change, value in (
            ("SET n.y = r.gone", 5),
            ("SET n.x = coalesce(r.gone, n.x)", 5),
            ("WITH * WHERE r.gone IS NOT NULL SET n.x = r.gone", 5),
            ("SET n.y = r.gone, n.x = r.empty", None),
            ("SET n.x = coalesce(r.gone, null)", None),
            ("SET n.x = CASE WHEN r.gone IS NULL THEN r.empty ELSE r.gone END", None),
            ("SET n.y = r.gone REMOVE n.x", None),
        ):
            with self.subTest(change):
                self.ask("MATCH (n:P) SET n.x = 5")
                self.ask(begin + change)
                self.assertEqual(self.ask("MATCH (n:P) RETURN n.x"), [[value]])

    def test_a_column_is_absent_only_in_the_rows_of_a_file_that_lacks_it(self) -> None:
        self.write("in/lacks.csv", "id\n1")
        self.write("in/has.csv", "id,x\n2,")
        self.ask("CREATE (:P {id: '1'}), (:P {id: '2'})")
        values = "MATCH (n:P) RETURN n.x ORDER BY n.id"
        for files in ["lacks.csv", "has.csv"], ["has.csv", "lacks.csv"]:
            begin = f"UNWIND {files} AS f LOAD CSV WITH HEADERS FROM f AS r MATCH (n:P {{id: r.id}}) "
            for change in "SET n.x = r.x", "SET n.x = trim(r['x'])", "WITH * ORDER BY r.id SET n += r {.x}":
                with self.subTest(files=files, change=change):
                    self.ask("MATCH (n:P) SET n.x = 5")
                    self.assertRaisesRegex(sluice.SluiceError, "no column `x`, so the", self.ask, begin + change)
                    self.ask("MATCH (n:P {id: '1'}) REMOVE n.x")
                    self.ask(begin + change)
                    self.assertEqual(self.ask(values), [[None], [None]])

    def test_a_file_that_does_not_fit_its_statement_commits_nothing(self) -> None:
        named, indexed, whole = "{id: r.id, name: r.first_name}", "{id: r['id'], name: r['first_name']}", "r"
        for content, properties, said in [
            ("id;first_name\n1;Ida", named, ":1: the header has none of the columns"),
            ("id\tfirst_name\n1\tIda", indexed, ":1: the header has none of the columns"),
            ("id;first_name\n1;Ida", whole, ":1: the header is one column"),
            ("People,\nid,first_name\n1,Ida", named, ":1: the header has none of the columns"),
            ("People,\nid,first_name\n1,Ida", whole, ":2: the row has 2 values, but the header has 1"),
            ("id, first_name\n1, Ida", named, ":1: .*`first_name`, but the header has ` first_name`"),
            ("id,First Name\n1,Ida", indexed, ":1: .*`first_name`, but the header has `First Name`"),
            ("id,first_name,id\n1,Ida,2", named, ":1: the header has the column `id` twice"),
            ("id,first_name\n\n1,Ida\n2,Berg, Olu", named, ":4: the row has 3 values, but the header has 2"),
        ]:  # fmt: skip
            self.write("in/a.csv", content)
            with self.subTest(content), self.assertRaisesRegex(sluice.SluiceError, "a.csv" + said):
                self.ask(f"LOAD CSV WITH HEADERS FROM 'a.csv' AS r CREATE (n) SET n = {properties}")
        self.assertEqual(self.ask("MATCH (n) RETURN n"), [])

    def test_a_row_that_is_no_data_is_not_written(self) -> None:
        load, rows = "LOAD CSV WITH HEADERS FROM 'a.csv' AS r ", "ada,4\nbo,5\n"
        for content, said in [
            (rows + ",\n", ":4: this row has no values"),
            ("  \n" + rows, ":2: this row has no values"),
            (rows + ",9\n", ":4: this row may be a footer"),
            (",kg\n" + rows, ":2: this row may hold units"),
            (",-\n" + rows, ":2: this row has only dashes"),
            (rows + "n,name\n", ":4: this row repeats the header row"),
        ]:
            self.write("in/a.csv", "name,n\n" + content)
            with self.subTest(content):
                for write in "CREATE (:A {name: r.name})", "CALL (r) { CREATE (:A {name: r.name}) } IN TRANSACTIONS":
                    with self.assertRaisesRegex(sluice.SluiceError, "a.csv" + said):
                        self.ask(load + write)
                self.assertEqual(self.ask("MATCH (n) RETURN n"), [])
                self.assertEqual(self.ask(load + "WITH r WHERE true CREATE (n) DELETE n RETURN count(*)"), [[3]])
                counted = self.done("query", "G", load + "RETURN count(*)", "--import-dir", "in", "--format", "csv")
                self.assertEqual(counted.out.split()[-1], "3")
                self.assertIn("a.csv" + said, counted.err)

    def test_harmless_differences_from_the_header(self) -> None:
        load = "LOAD CSV WITH HEADERS FROM 'a.csv' AS r RETURN "
        self.write("in/a.csv", "id,Name,\n1,Ida,,\n#2\n")
        self.assertEqual(self.ask(load + "r"), [[{"id": "1", "Name": "Ida"}], [{"id": "#2", "Name": None}]])
        self.assertEqual(self.ask(load + "coalesce(r.name, r.Name)"), [["Ida"], [None]])

    def test_rows_outlive_the_buffer(self) -> None:
        self.write("in/a.csv", "k\n" + "".join(f"{i:0200}\n" for i in range(3000)))
        load = "LOAD CSV WITH HEADERS FROM 'a.csv' AS r "
        self.ask(load + "CALL (r) { MERGE (:A {k: r.k})-[:R]->(:B {line: linenumber()}) } IN TRANSACTIONS")
        self.assertEqual(self.ask(load + "MATCH (:A {k: r.k})-->(b) WHERE b.line = linenumber() "
                                  "RETURN count(DISTINCT r.k)"), [[3000]])

    def test_backslashes(self) -> None:
        self.write("in/a.csv", r'''"say \"hi\"","C:\\dir\new","a\,""b",\\server\,x''' + "\\\n" + '"\\\\"\n')
        self.assertEqual(self.ask(r"LOAD CSV FROM 'a.csv' AS r FIELDTERMINATOR ',' ESCAPE '\\' RETURN r"),
                         [[['say "hi"', r"C:\dir\new", r'a\,"b', "\\\\server\\", "x\\"]], [["\\"]]])
        with self.assertRaisesRegex(sluice.SluiceError, "a.csv:1: .*ESCAPE"):
            self.ask(LOAD)
        with self.assertRaisesRegex(sluice.SluiceError, "ESCAPE needs a backslash"):
            self.ask("LOAD CSV FROM 'a.csv' AS r ESCAPE '/' RETURN r")

    def test_other_encodings_and_line_ends(self) -> None:
        for encoding, end in ("utf-8", "\r"), ("utf-16-le", "\r\n"), ("utf-16-be", "\r"), ("utf-32-le", "\n"):
            content = f'\ufeffa,é{end}"x\ry",{end}'.encode(encoding)
            self.write("in/a.csv", content)
            self.write("in/a.csv.gz", gzip.compress(content))
            self.assertEqual(self.ask("UNWIND ['a.csv', 'a.csv.gz'] AS name LOAD CSV FROM name AS r RETURN r"),
                             [[["a", "é"]], [["x\ry", None]]] * 2, encoding)

    def test_malformed_records_commit_nothing(self) -> None:
        for record, said in (b'"a', "never closed"), (b'"a"b', "closing quote"), (b"\xe9", "UTF-8"), (b"a\rb", "CR"):
            self.write("in/a.csv", b"good\n" + record)
            with self.assertRaisesRegex(sluice.SluiceError, f"a.csv:2: .*{said}"):
                self.ask(LOAD)
        self.assertEqual(self.ask("MATCH (n) RETURN n"), [])

    def test_only_files_below_the_directory(self) -> None:
        text = "LOAD CSV FROM $name AS r RETURN r[0]"
        outside = self.path(self.write("in.csv", "outside"))
        self.write("in/a.csv", "inside")
        for name, target in ("out", outside), ("up", ".."), ("link", "a.csv"):
            os.symlink(target, self.path("in/" + name))
        os.mkfifo(self.path("in/pipe"))
        self.assertEqual(self.ask(text, name="link"), [["inside"]])
        for name in "../in.csv", "file:///%2e%2e/in.csv", outside, "out", "up/in.csv", "pipe", "", "-", "file:a.csv%00":
            with self.assertRaisesRegex(sluice.SluiceError, "no such file below"):
                self.ask(text, name=name)
        with self.assertRaisesRegex(sluice.SluiceError, "from a host"):
            self.ask(text, name="scheme:///a.csv")
        with self.assertRaisesRegex(sluice.SluiceError, "without an import directory"):
            self.graph.query(text, {"name": "in.csv"})
        self.assertIn("outside", self.done("query", "G", text, "--param", "name=in.csv").out)
        self.refused(2, "query", "G", text, "--param", "name=in.csv", "--import-dir", "in")

    def test_a_retry_notices_other_records(self) -> None:
        self.write("a.csv", "1")
        self.done("query", "G", LOAD, "--op-id", "once")
        self.assertIn("already committed", self.done("query", "G", LOAD, "--op-id", "once").out)
        self.write("a.csv", "2")
        self.assertIn("ALREADY_EXISTS", self.run_program("query", "G", LOAD, "--op-id", "once").err)
        self.assertEqual(self.ask("MATCH (a) RETURN a.v"), [["1"]])

    def test_a_file_that_changes_while_it_is_read(self) -> None:
        self.write("in/a.csv", ("x" * 999 + "\n") * 1000)
        result = self.graph.query("LOAD CSV FROM 'a.csv' AS r RETURN r", import_dir=self.path("in"))
        self.write("in/a.csv", ("y" * 999 + "\n") * 1001)
        with self.assertRaises(sluice.SluiceError) as caught:
            list(result)
        self.assertEqual(caught.exception.code, "INPUT_CHANGED")

    def test_a_transaction_commits_the_records_that_it_read(self) -> None:
        for later, conflicts in ("2", True), ("1", False):
            self.write("a.csv", "1")
            shell = self.start("shell", "G", stdin=subprocess.PIPE)
            os.write(shell.stdin.fileno(), f":begin\n{LOAD};\n".encode())
            shell.stdout.readline()
            self.write("a.csv", later)
            self.ask("CREATE (:B)")
            os.write(shell.stdin.fileno(), b":commit\n")
            self.assertEqual("WRITE_CONFLICT" in self.finish(shell).err, conflicts)
        self.assertEqual(self.ask("MATCH (a:A) RETURN a.v"), [["1"]])


class Shell(Case):
    def script(self, text: str) -> Any:
        with open(self.path(self.write("script", text.encode()))) as file:
            return self.run_program("shell", "G", "--format", "csv", stdin=file)

    def test_a_dump(self) -> None:
        result = self.script(DUMP)
        self.assertEqual(result.code, 0, result.err)
        self.assertEqual(self.ask("MATCH (a)-[r]->(b) RETURN labels(a), a.name, a.born.year, r.since, properties(b)"),
                         [[["Person"], 'A;n"n', 1990, 2.0, {"name": "Bo"}]])

    def test_auto(self) -> None:
        create = "UNWIND [';', 2] AS i\nCALL (i) { CREATE (:A {i: i}) } IN TRANSACTIONS"
        self.write("inner", f":auto\t{create};")
        result = self.script(f":auto {create};\n:AUTO // why\r\n{create}; :source inner\n:auto\n{create}")
        self.assertEqual((result.code, self.ask("MATCH (a) RETURN count(a)")), (0, [[8]]), result.err)
        for text, said in ((":auto", "needs a statement"), (":auto;", "needs a statement"), (":autos", "not a command"),
                           (f":begin\n:auto {create};\n:commit", "inside a transaction")):
            result = self.script(text)
            self.assertEqual((result.code, said in result.err), (2, True), result.err)

    def test_source(self) -> None:
        self.write("in/inner", ":param n => 2\nRETURN $n AS n")
        self.write("in/outer", "RETURN 1 AS n;\n:source in/inner\n:exit\nRETURN 3 AS n;")
        result = self.script(":source in/outer\nRETURN 4 AS n;")
        self.assertEqual((result.code, result.out.split()), (0, ["n", "1", "n", "2"]), result.err)
        self.write("in/loop", ":source in/loop")
        self.write("in/bad", "RETURN 1;\nRETURN x;\nCREATE ();")
        for name, said in ("in/loop", "nests at most"), ("in/bad", "in/bad stops .* line 2"), (__file__, "directory"):
            result = self.script(f":source {name}\nCREATE ();")
            self.assertRegex(result.err, said)
            self.assertNotEqual(result.code, 0)
        self.assertEqual(self.ask("MATCH (n) RETURN n"), [])

    def test_session_commands(self) -> None:
        result = self.script(":use system\nSHOW HOME DATABASE YIELD name;\n:use neo4j\n:access-mode read\n"
                             "MATCH (n) RETURN count(n) AS n;\n:access-mode\n:history\n:sysinfo\n")
        self.assertEqual((result.code, result.out.splitlines()[:6]),
                         (0, ["name", "neo4j", "n", "0", "read", ":use system"]), result.err)
        for line, said in ((":use system", "no graph"), (":access-mode read", "access mode"), (":use other", ":branch"),
                           (":connect -p hunter2", "another shell")):
            result = self.script(line + "\nCREATE ();")
            self.assertEqual((result.code != 0, said in result.err, "hunter2" in result.err), (True, True, False), line)
        self.assertEqual(self.ask("MATCH (n) RETURN n"), [])

    def test_a_dump_for_neo4j_shell(self) -> None:
        unique = "CONSTRAINT ON (node:`A B`) ASSERT node.`c d` IS UNIQUE;"
        result = self.script(f"BEGIN\nCREATE (:P:`A B` {{`c d`:0}});\nCOMMIT\nbegin\r\nCREATE INDEX ON :P(a,b);\n"
                             f"CREATE {unique}\ncommit\nSCHEMA AWAIT\nBEGIN\nDROP {unique}\nCOMMIT")
        self.assertEqual(result.code, 0, result.err)
        self.assertEqual(self.ask("SHOW CONSTRAINTS") + self.ask("SHOW INDEXES YIELD properties"), [[["a", "b"]]])

    def test_a_transaction_that_does_not_commit(self) -> None:
        for rest, code, said in (
            (":rollback", 0, "not yet committed"),
            ("", 2, "rolled back"),
            ("\nRETURN nobody;\n:commit", 4, "its line 5"),
            (":begin", 2, "inside a transaction"),
            (":branch main", 2, "inside a transaction"),
            ("SELECT 1;", 2, "inside a transaction"),
            (":rollback\n:commit", 2, "no open transaction"),
            (":import-dir ..", 2, "not a command"),
        ):
            result = self.script(":begin\r\nCREATE ();\r\nRETURN COUNT { () } AS n;\n" + rest)
            self.assertEqual((result.code, result.out), (code, "n\n1\n"), result.err)
            self.assertIn(said, result.err)
        self.assertEqual(self.ask("MATCH (n) RETURN n"), [])

    def test_parameters(self) -> None:
        script = ("// first\n:param gone=1\n:param clear\n:param a='Bo'\n:param b=>1 // one\n"
                  ":params {c: $b + 1,\nd: '}'};\n"
                  ":param `e f`: 1.0\n:param g=it's\n:param\nRETURN // last\n$c AS c; /* end */")
        for end in "\n", "\r\n", "\r":
            result = self.script(script.replace("\n", end))
            self.assertEqual((result.out, result.err), ('a="Bo"\nb=1\nc=2\nd="}"\ne f=1.0\ng=it\'s\nc\n2\n', ""))

    def test_semicolons_on_many_lines(self) -> None:
        self.assertEqual(self.script("RETURN size('" + "\\';\n" * 200000 + "') AS n;").out, "n\n600000\n")


class Restore(Case):
    def test_it_continues_after_a_kill_at_each_line(self) -> None:
        lines = (DUMP + "CREATE (:Last);\n").splitlines(keepends=True)
        self.write("dump", "".join(lines))
        for count in (i + 1 for i, line in enumerate(lines) if line.startswith((":commit", "CREATE"))):
            graph = f"G{count}"
            self.done("init", graph, "--open")
            shell = self.start("shell", graph, "--restore", "-", stdin=subprocess.PIPE)
            os.write(shell.stdin.fileno(), ("".join(lines[:count]) + " " * 100000).encode())  # more than a pipe holds
            shell.kill()
            self.finish(shell)
            self.assertEqual(self.done("shell", graph, "--restore", "dump").out, f"restored {len(lines)} lines\n")
            with sluice.Graph.open(self.path(graph)) as restored:
                rows = restored.query("MATCH (n) RETURN labels(n)[0] AS l, count(*), "
                                      "sum(COUNT { (n)-->() }) ORDER BY l")
                self.assertEqual([list(row) for row in rows], [["Last", 1, 0], ["Person", 2, 1]], count)

    def test_only_the_part_that_is_not_committed_may_change(self) -> None:
        start = ":param n => 1\nCREATE (:A {n: $n});\n:begin\nCREATE (:B);\n"
        self.write("dump", start + "CREATE (:C {n: nobody});\n:commit\n")
        self.assertIn("its line 5", self.run_program("shell", "G", "--restore", "dump").err)
        self.done("optimize", "G")
        for other in "", start.replace("=> 1", "=> 2") + ":commit":
            self.write("other", other)
            self.assertIn("another dump", self.refused(2, "shell", "G", "--restore", "other").err)
        self.write("dump", start + "CREATE (:C {n: $n});\n:commit\n")
        self.assertIn("continuing at line 3", self.done("shell", "G", "--restore", "dump").err)
        self.done("shell", "G", "--restore", "dump")
        self.assertEqual(self.ask("MATCH (n) RETURN labels(n)[0] AS l, n.n ORDER BY l"),
                         [["A", 1], ["B", None], ["C", 1]])
        self.ask("CREATE (:Own)")
        self.assertIn(f"made commit {self.head('G')}", self.refused(2, "shell", "G", "--restore", "dump").err)

    def head(self, graph: str) -> str:
        return str(self.done("log", graph, "-n", "1", "--json").lines[0]["commit"])

    def start_restore(self, graph: str, start: str) -> Any:
        """Returns when the statements of `start` have run."""
        self.done("init", graph, "--open")
        shell = self.start("shell", graph, "--restore", "-", stdin=subprocess.PIPE)
        os.write(shell.stdin.fileno(), (start + " " * 200000).encode())  # more than a pipe and a read hold
        return shell

    def test_a_graph_with_nodes_is_refused(self) -> None:
        self.ask("CREATE (:Own)")
        dump = self.write("dump", "CREATE (:A);")
        self.assertIn("needs an empty graph", self.refused(2, "shell", "G", "--restore", dump).err)

    def test_a_foreign_commit_fails_the_run_and_each_later_one(self) -> None:
        start, rest = "CREATE (:A), (:B);\n", "MATCH (a:A), (b:B) CREATE (a)-[:R]->(b);\nCREATE (:C);\n"
        self.write("dump", start + rest)
        for graph, statement in ("rows", "MATCH (b:B) DELETE b"), ("definitions", "CREATE INDEX FOR (n:A) ON (n.v)"):
            shell = self.start_restore(graph, start)
            self.finish(self.start("query", graph, statement))
            foreign = self.finish(self.start("log", graph, "-n", "1", "--json")).lines[0]["commit"]
            os.write(shell.stdin.fileno(), rest.encode())
            for result in self.finish(shell), self.run_program("shell", graph, "--restore", "dump"):
                self.assertEqual((result.code, result.out), (2, ""))
                self.assertIn(f"another writer made commit {foreign}", result.err)

    def test_another_dump_with_the_same_origin_is_foreign(self) -> None:
        shell = self.start_restore("H", "")
        other = self.finish(self.start("shell", "H", "--restore", self.write("other", "CREATE (:Other);")))
        self.assertEqual(other.code, 0, other.err)
        os.write(shell.stdin.fileno(), b"CREATE (:A);\n")
        self.assertIn("another writer", self.finish(shell).err)

    def test_it_continues_after_a_purge_but_not_without_its_history(self) -> None:
        clock = Clock(self.path("clock"))
        self.environment.update(clock.environment)
        steps = [f"CREATE (:A {{n: {n}}});\n" for n in range(4)]
        self.done("shell", "G", "--restore", self.write("dump", "".join(steps[:2])))
        self.done("optimize", "G", "--purge")
        self.done("gc", "G", "--keep", "1")
        clock.skip(31 * 86400)  # until then, retries need the metadata
        self.done("shell", "G", "--restore", self.write("dump", "".join(steps[:3])))
        self.done("gc", "G", "--keep", "1", "--drop-metadata")
        self.write("dump", "".join(steps))
        self.assertIn("history has expired", self.refused(2, "shell", "G", "--restore", "dump").err)
        self.assertEqual(self.ask("MATCH (a) RETURN a.n ORDER BY a.n"), [[0], [1], [2]])

    def test_a_truncated_export_fails_and_the_complete_one_continues(self) -> None:
        self.ask("CREATE (:A {n: 1})-[:R]->(:B)")
        self.done("export", "G", "out", "--format", "cypher")
        with open(self.path("out/graph.cypher"), encoding="utf-8") as file:
            lines = file.readlines()
        self.done("init", "H", "--open")
        for count in (i + 1 for i, line in enumerate(lines) if i == 0 or line.endswith(";\n")):
            self.write("cut", ("\ufeff" * (count % 2) + "".join(lines[:count])).encode())
            self.assertRegex(self.refused(2, "shell", "H", "--restore", "cut").err, "(?s)is truncated.*complete file")
        self.done("shell", "H", "--restore", "out/graph.cypher")
        with sluice.Graph.open(self.path("H")) as restored:
            rows = restored.query("MATCH (a)-->(b) RETURN labels(a), properties(a), labels(b), COUNT { () }")
            self.assertEqual([list(row) for row in rows], [[["A"], {"n": 1}, ["B"], 2]])

    def test_a_compressed_dump(self) -> None:
        for program, content in (("gzip", gzip.compress(DUMP.encode())), ("bzip2", bz2.compress(DUMP.encode())),
                                 ("xz", lzma.compress(DUMP.encode())), ("zstd", b"\x28\xb5\x2f\xfd\x20\0\1\0\0")):
            self.assertIn(f"`{program} -dc FILE | sluice shell G --restore -`",
                          self.refused(2, "shell", "G", "--restore", self.write("dump", content)).err)

    def test_it_does_not_continue_with_another_value_of_a_parameter(self) -> None:
        start = "CREATE (:A);\n:param n => COUNT { (:A) }\nCREATE (:A);\n"
        self.done("shell", "G", "--restore", self.write("dump", start))
        whole = self.write("dump", start + "CREATE (:R {n: $n});\n")
        self.assertIn("value of a :param", self.refused(2, "shell", "G", "--restore", whole).err)
        self.assertEqual(self.ask("MATCH (r:R) RETURN r.n"), [])

    def test_a_run_that_was_taken_for_dead_repeats_nothing(self) -> None:
        start = "CREATE (:A);\n"
        rest = "CREATE (:B);\n:begin\nCREATE (:C);\n:commit\nCREATE INDEX FOR (n:C) ON (n.v);\n"
        self.write("dump", start + rest)
        shell = self.start("shell", "G", "--restore", "-", stdin=subprocess.PIPE)
        os.write(shell.stdin.fileno(), (start + " " * 200000).encode())  # more than a pipe and a read hold
        self.assertIn("continuing at line 2", self.finish(self.start("shell", "G", "--restore", "dump")).err)
        os.write(shell.stdin.fileno(), rest.encode())
        result = self.finish(shell)
        self.assertEqual(result.code, 0, result.err)
        self.assertEqual(self.ask("MATCH (n) RETURN labels(n)[0] AS l ORDER BY l"), [["A"], ["B"], ["C"]])

    def test_two_runs_that_compute_different_parameters_commit_a_step_once(self) -> None:
        start, rest = "CREATE (:A);\n", ":param id => randomUUID()\nCREATE (:B {id: $id});\n"
        shell = self.start("shell", "G", "--restore", "-", stdin=subprocess.PIPE)
        os.write(shell.stdin.fileno(), (start + " " * 200000).encode())  # more than a pipe and a read hold
        other = self.finish(self.start("shell", "G", "--restore", self.write("dump", start + rest)))
        self.assertEqual(other.code, 0, other.err)
        os.write(shell.stdin.fileno(), rest.encode())
        self.assertIn("IDEMPOTENCY_CONFLICT", self.finish(shell).err)
        self.assertEqual(self.ask("MATCH (b:B) RETURN count(b)"), [[1]])

    def test_an_emptied_graph_and_a_new_branch_are_restored_again(self) -> None:
        self.write("dump", "CREATE (:A);\nMATCH (a) RETURN a;\n:begin\nCREATE (:B);\n:commit\n")
        for _ in range(2):
            self.done("branch", "create", "G", "trial")
            self.done("shell", "G", "--restore", "dump", "--branch", "trial")
            count = self.done("query", "G", "MATCH (n) RETURN count(n) AS n", "--branch", "trial", "--format", "csv")
            self.assertEqual(count.out.split(), ["n", "2"])
            self.done("branch", "delete", "G", "trial")
        for _ in range(2):
            self.done("shell", "G", "--restore", "dump")
            self.assertEqual(self.ask("MATCH (n) DELETE n RETURN count(*)"), [[2]])

    def test_a_truncated_statement_does_not_run(self) -> None:
        self.write("dump", "CREATE (:A);\nCREATE (b:B)")
        self.assertIn("truncated", self.refused(2, "shell", "G", "--restore", "dump").err)
        self.write("dump", "CREATE (:A);\nCREATE (b:B) SET b.n = 1; // the end")
        self.assertEqual(self.done("shell", "G", "--restore", "dump").out, "restored 2 lines\n")
        self.assertEqual(self.ask("MATCH (n) RETURN labels(n)[0] AS l, n.n ORDER BY l"), [["A", None], ["B", 1]])

    def test_progress(self) -> None:
        self.write("dump", f"CREATE (:A {{text: '{'x' * 600000}'}});\n" * 4)
        self.assertEqual(self.done("shell", "G", "--restore", "dump").err,
                         "line 3: 1.1 MiB of 2.3 MiB\nline 5: 2.3 MiB of 2.3 MiB\n")

    def test_import_suggests_it(self) -> None:
        node = '{"type":"node","id":"0","labels":["A"],"properties":{"v":1}}\n'
        table = '"_id","_labels","v","_start","_end","_type"\n"0",":A","1",,,\n'
        xml = '<graphml><graph><node id="n0" labels=":A"/></graph></graphml>'
        for name, content, advised in (("a.json", node, True), ("a.csv", table, True), ("a.graphml", xml, True),
                                       ("a.csv.gz", gzip.compress(table.encode()), True),
                                       ("b.json", '{"id":1,"type":"node"}', False),
                                       ("b.csv", "_id,_labels\n1,A", False),
                                       ("b.graphml", xml.replace(' labels=":A"', ""), False)):
            result = self.done("import", "of-" + name, self.write(name, content), "--strict")
            self.assertEqual("apoc.export.cypher.all" in result.err, advised, name)
        for script in DUMP, 'CREATE (:A {x: "a"}), (:B {x:1,"y"z});\n':
            self.assertIn("--restore FILE", self.run_program("import", "H", self.write("a.cypher", script)).err)
        self.assertNotIn("--restore", self.done("import", "I", self.write("a.cypher.csv", "id\n1\n")).err)


if __name__ == "__main__":
    main()
