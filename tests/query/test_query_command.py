"""sluice query: formats, parameters, places, retries, limits and bad input."""

import io
import signal
import subprocess
import time
import uuid
from typing import Any

import pyarrow.ipc
from support.program import ProgramTest, main

ENDLESS = "UNWIND range(1, 100000) AS a UNWIND range(1, 100000) AS b WITH a WHERE a + b < 0 "


class Command(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.done("init", "G", "--open")
        self.query("CREATE (:P {name: 'Ann', age: 30})-[:KNOWS {since: 2020}]->(:P:Admin {name: 'Bo, \"Jr\"'})")

    def query(self, text: str, *words: str) -> Any:
        return self.done("query", "G", text, *words)

    def value(self, text: str, *words: str) -> Any:
        (row,) = self.query(text, "--json", *words).lines
        (value,) = row.values()
        return value

    def test_a_table_shows_values_as_literals(self) -> None:
        text = r"CREATE p = (:A)-[:T]->()<-[:U {k: 1}]-(:`B C`) RETURN [p, 'a\n\'\u0001'] AS x"
        self.assertEqual(self.query(text).out.split("\n")[1], r"[<(:A)-[:T]->()<-[:U {k: 1}]-(:`B C`)>, 'a\n\'\u0001']")

    def test_a_retry_whose_state_has_expired_reports_the_commit(self) -> None:
        words = ("MATCH (p {name: 'Ann'}) SET p.age = p.age + 1 RETURN p.age", "--op-id", str(uuid.uuid4()))
        self.assertEqual(self.value(*words), 31)
        self.query("CREATE (:P)")
        self.done("gc", "G", "--keep", "1")
        error = self.run_program("query", "G", *words, "--json").error
        self.assertEqual(
            (error["code"], error["committed"], error["details"]["rows_lost"]), ("ALREADY_EXISTS", True, True)
        )
        self.assertEqual(self.value("MATCH (p {name: 'Ann'}) RETURN p.age"), 31)

    def test_formats(self) -> None:
        text = "MATCH (p:P) RETURN p.name AS name, p.age AS age ORDER BY name"
        self.assertEqual(self.query(text).out.split("\n"), ["name       age", "Ann         30", 'Bo, "Jr"  null', ""])
        self.assertEqual(self.query(text, "--format", "csv").out, 'name,age\nAnn,30\n"Bo, ""Jr""",\n')
        self.assertEqual(
            self.query(text, "--json").lines, [{"name": "Ann", "age": 30}, {"name": 'Bo, "Jr"', "age": None}]
        )
        self.assertEqual(
            self.query("RETURN date('2020-01-31') AS d, 1.0 AS f", "--format", "typed").out,
            '["d","f"]\n[{"$date":"2020-01-31"},1.0]\n{}\n',
        )
        self.assertIn("(:P {age: 30, name: 'Ann'})", self.query("MATCH (p {age: 30}) RETURN p").out)
        self.assertEqual(self.query("RETURN '' AS a, 'null' AS b, null AS c").out.split()[3:], ['""', '"null"', "null"])
        self.assertEqual(
            self.query("RETURN '=1' AS a, -1 AS b", "--format", "csv", "--spreadsheet").out, 'a,b\n"\'=1",-1\n'
        )
        self.assertEqual(self.query("MATCH (p:P) WHERE false RETURN p", "--format", "csv").out, "p\n")

    def test_arrow_columns_get_the_type_of_all_their_values(self) -> None:
        text = (
            "UNWIND range(1, 20000) AS i RETURN i, CASE i WHEN 20000 THEN 'x' ELSE i END AS mixed, null AS nothing, "
            "CASE i WHEN 1 THEN [] ELSE [0.5] END AS list, date('2020-01-31') AS day, duration('P1D') AS long, "
            "{a: 1} AS map, datetime('2020-01-31T12:00+01:00') AS time"
        )
        process = self.start("query", "G", text, "--format", "arrow")
        table = pyarrow.ipc.open_stream(io.BytesIO(process.communicate()[0])).read_all()
        first, last = table.slice(0, 1).to_pylist()[0], table.slice(19999).to_pylist()[0]
        self.assertEqual(
            [first[name] for name in ("i", "mixed", "nothing", "list", "long", "map")],
            [1, "1", None, [], "P1D", '{"a":1}'],
        )
        self.assertEqual(
            [last["mixed"], last["list"], str(last["day"]), last["time"].hour], ['"x"', [0.5], "2020-01-31", 11]
        )

    def test_parameters_are_values_and_never_text(self) -> None:
        for given, wanted in (
            ("x=7", 7),
            ("x=Ann", "Ann"),
            ('x={"a":[1,null]}', {"a": [1, None]}),
            ("x:string=7", "7"),
            ("x=') DETACH DELETE n //", "') DETACH DELETE n //"),
            ("x=", ""),
            ("x:float64=1", 1.0),
        ):
            self.assertEqual(self.value("RETURN $x", "--param", given), wanted)
        self.assertEqual(
            self.value("RETURN ($x + $y).day", "--param", "x:date=2020-01-31", "--param", "y:duration=P1D"), 1
        )
        self.assertEqual(self.value("RETURN $x.year", "--params", '{"x": {"$date": "2020-01-31"}}'), 2020)
        for words, said in (
            (["--param", "x"], "NAME=VALUE"),
            (["--param", "x:day=1"], "unknown type"),
            (["--param", "x:date=soon"], "parameter $x"),
            ([], "x"),
            (["--params", "[1]"], "object"),
            (["--param", "x=1", "--params", "{}"], "cannot be combined"),
        ):
            result = self.run_program("query", "G", "RETURN $x", *words)
            self.assertIn(result.code, (2, 4), words)
            self.assertIn(said, result.err)

    def test_a_write_reports_its_changes_without_breaking_its_rows(self) -> None:
        self.assertRegex(self.query("CREATE (:Q {a: 1})").out, r"^nodes created: 1, properties set: 1.*; commit \S+\n$")
        document = self.query("MATCH (q:Q) SET q.a = 2", "--json", "-m", "two").document
        self.assertEqual((document["changes"]["properties_set"], document["updated"]), (1, 1))
        newest = self.done("log", "G", "--json").lines[0]
        self.assertEqual((newest["commit"], newest["message"]), (document["commit"]["id"], "two"))
        both = self.query("MATCH (q:Q) SET q.a = 3 RETURN q.a AS a", "--json")
        self.assertEqual(both.lines, [{"a": 3}])
        self.assertIn("properties set: 1; commit", both.err)
        self.assertEqual(self.query("MATCH (q:Q {a: 0}) DELETE q").out, "nothing was changed\n")

    def test_dry_runs_and_retries_commit_at_most_once(self) -> None:
        before = self.done("schema", "show", "G").out
        self.assertIn("dry run", self.query("CREATE (:Q)", "--dry-run").out)
        self.assertEqual(self.done("schema", "show", "G").out, before)
        retry = ("--op-id", str(uuid.uuid4()), "--json")
        first, second = (self.query("CREATE (:Q {a: $a})", "--param", "a=1", *retry).document for _ in range(2))
        self.assertEqual((first["repeated"], second["repeated"], second["commit"]), (False, True, first["commit"]))
        self.refused(9, "query", "G", "CREATE (:Q {a: $a})", "--param", "a=2", *retry)
        self.refused(3, "query", "G", "CREATE (:Q)", "--if-head", str(uuid.uuid4()))
        self.assertEqual(self.value("MATCH (q:Q) RETURN count(*)"), 1)

    def test_branches_and_places(self) -> None:
        self.done("branch", "create", "G", "side")
        self.query("MATCH (p) DETACH DELETE p", "--branch", "side")
        count = "MATCH (p) RETURN count(*)"
        self.assertEqual([self.value(count, *words) for words in ((), ("--branch", "side"), ("--at", "1"))], [2, 0, 0])
        self.refused(2, "query", "G", "CREATE (:Q)", "--at", "2")
        self.assertIn('"side"', self.refused(8, "query", "G", count, "--branch", "sid").err)
        self.assertEqual(self.value(count), 2)

    def test_only_clauses_make_a_statement_a_write(self) -> None:
        for text in (
            "RETURN 'it\\'s CREATE' AS x",
            "/* SET */ RETURN 1 // DELETE",
            "RETURN {set: 1}.set AS `MERGE`",
            "EXPLAIN CREATE (n)",
            "WITH 1 AS remove RETURN remove",
        ):
            self.assertNotIn("commit", self.query(text).err)
        for text in (
            "// it's\ncreate(:Q)",
            "WITH '\\\\' AS a/**/CREATE(:Q)",
            "FOREACH(a IN[1]|CREATE(:Q))",
            "CALL{CREATE(:Q)}",
            "WITH 1 AS `\\` CREATE (:Q)",
        ):
            self.assertIn("nodes created: 1", self.query(text).out)

    def test_standard_input_and_errors(self) -> None:
        with open(self.path(self.write("q", "MATCH (p:P)\nRETURN count(*) AS n;\n"))) as file:
            self.assertEqual(self.done("query", "G", "--json", stdin=file).lines, [{"n": 2}])
        failed = self.refused(4, "query", "G", "MATCH (p:Secret)\nRETURN q", "--json")
        self.assertRegex(failed.err, r"\(INPUT_SYNTAX\)\n  RETURN q\n {9}\^\n")
        self.assertEqual((failed.error["details"]["detail"], failed.error["details"]["line"]), ("UndefinedVariable", 2))
        self.assertNotIn("Secret", failed.out)
        self.assertIn("Persn", self.query("MATCH (p:Persn) RETURN p").err)
        self.refused(4, "query", "G", "CREATE (:Q) RETURN 1 / 0")
        self.assertEqual(self.value("MATCH (p) RETURN count(*)"), 2)
        self.refused(4, "query", "G", "")
        self.refused(8, "query", "missing", "RETURN 1")

    def test_limits_end_a_statement(self) -> None:
        self.assertEqual(
            self.refused(1, "query", "G", ENDLESS + "RETURN a", "--timeout", "1", "--json").error["code"], "TIMEOUT"
        )
        hungry = "UNWIND range(1, 10000) AS a UNWIND range(1, 10000) AS b RETURN "
        self.assertIn("--memory", self.refused(10, "query", "G", hungry + "collect([a, b])", "--memory", "32M").err)

    def test_arrow_streams_with_the_types_of_the_first_rows(self) -> None:
        text = "UNWIND range(1, 10000) AS a RETURN a, $wide, CASE a WHEN 1 THEN 'x' ELSE a END AS early"
        flags = ("--format", "arrow", "--memory", "64M", "--param", "wide=" + "w" * 8000)
        batches = list(pyarrow.ipc.open_stream(self.start("query", "G", text, *flags).communicate()[0]))
        table = pyarrow.Table.from_batches(batches)
        self.assertGreater(len(batches), 4)
        self.assertEqual((table["a"].to_pylist(), table["early"][-1].as_py()), (list(range(1, 10001)), "10000"))
        late = self.start("query", "G", text + ", CASE a WHEN 9999 THEN 'x' ELSE a END AS late", *flags)
        self.assertIn(b"column `late` has a value of another type", late.communicate()[1])
        self.assertNotEqual(late.returncode, 0)

    def test_rows_stream_and_an_interrupted_write_commits_nothing(self) -> None:
        reader = self.start(
            "query", "G", "UNWIND range(1, 100000) AS a UNWIND range(1, 100000) AS b RETURN b", "--format", "jsonl"
        )
        self.assertEqual(reader.stdout.readline(), b'{"b":1}\n')
        reader.stdout.close()
        self.assertEqual((reader.wait(), reader.stderr.read()), (1, b""))
        reader.stderr.close()
        writer = self.start(
            "query", "G", "CREATE (:Q) WITH 1 AS one " + ENDLESS + "RETURN a", stdout=subprocess.DEVNULL
        )
        while not self.signal_masks(writer)[1] & 1 << signal.SIGINT - 1:
            time.sleep(0.002)
        writer.send_signal(signal.SIGINT)
        self.assertEqual(self.finish(writer).code, 130)
        self.assertEqual(self.value("MATCH (p) RETURN count(*)"), 2)


if __name__ == "__main__":
    main()
