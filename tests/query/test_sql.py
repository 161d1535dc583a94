"""The commands sql, path and neighbors, and lookups in --where."""

import glob
import json
import os
import signal
import subprocess
import time

from support.program import ProgramTest, main

VALUES = {
    "bool": True, "int32": -7, "int64": -2**63, "uint64": 2**64 - 1, "float32": 1.5, "float64": 0.1,
    "string": "longer than twelve bytes, é", "bytes": "AAEC", "date": "1969-12-31",
    "timestamp": "2024-02-29T01:02:03.000004Z", "decimal(4,1)": "-1.5", "decimal(30,2)": "-12345678901234567890.25",
    "json": {"a": [1]}, "list<string>": ["a", None], "list<bool>": [True], "vector<2>": [3.5, 4.5],
}
COLUMNS = {f"c{i}": name + "?" for i, name in enumerate(VALUES)}
TYPED = {"nodes": {"T": {"key": "id", "properties": {"id": "int64", **COLUMNS}}}}
LINKED = {
    "nodes": {"P": {"key": "id", "properties": {"id": "string", "n": "int32?"}, "unique": [["n"]]}},
    "edges": {"K": {"from": "P", "to": "P"}},
}
ENDLESS = "SELECT count(*) FROM range(1000000000000000) WHERE hash(range) = 0"


class Queries(ProgramTest):
    def linked(self):
        self.init(LINKED)
        self.write("p.csv", 'id,n\na,1\nb,2\n"c""\\",3\nalone,\n')
        self.load("P=p.csv", "K=" + self.write("k.csv", 'from,to\na,b\n"c""\\",b\n'))

    def sql(self, query, *words):
        return self.done("sql", "G", query, "--json", *words).lines

    def damage(self, paths):
        for path in paths:
            with open(path, "r+b") as file:
                file.seek(os.path.getsize(path) // 2)
                file.write(b"\xa5" * 64)

    def test_every_type_passes_through_sql_arrow_and_parquet(self):
        self.init(TYPED)
        full = {f"c{i}": value for i, value in enumerate(VALUES.values())}
        rows = [{"id": i, **(full if i % 3 else dict.fromkeys(full))} for i in range(2100)]  # more than one vector
        self.load("T=" + self.write("t.jsonl", "".join(json.dumps(row) + "\n" for row in rows)))
        self.assertTrue(self.sql("FROM T") == rows)
        near = self.sql("SELECT array_distance(c15, $v::FLOAT[2]) d FROM T WHERE id = 1", "--param", "v=[0.5, 0.5]")
        self.assertEqual(near, [{"d": 5}])
        for form in ("arrow", "parquet"):
            self.init(TYPED, form)
            pipe = f'"$0" sql G "FROM T;" --format {form} | "$0" load {form} T=- --format {form}'
            subprocess.run(["sh", "-c", pipe, self.program], cwd=self.folder, check=True, stdout=subprocess.DEVNULL)
            self.assertTrue(self.rows("T", form) == rows, form)

    def test_other_result_types_become_text_or_json_and_never_wrap(self):
        self.linked()
        self.assertEqual(self.sql("SELECT INTERVAL 1 DAY i, {a: [[1]]} s, sum(n) n, -1::TINYINT n FROM P -- note"),
                         [{"i": "1 day", "s": {"a": [[1]]}, "n": 6, "n_1": -1}])
        for value in ("9223372036854775808", "'infinity'::DATE"):
            self.assertIn("column v", self.refused(4, "sql", "G", f"SELECT {value} v").err)

    def test_parameters_stay_values_and_the_query_may_come_from_standard_input(self):
        self.linked()
        self.write("q.sql", "SELECT $a a, $b b, $c c, $d d, (SELECT count(*) FROM P) n;\n")
        with open(self.path("q.sql")) as file:
            given = ("a='; DROP VIEW P", 'b="7"', "c=7", "d=null")
            said = self.done("sql", "G", "--json", "--at", "1", *(f"--param={each}" for each in given), stdin=file)
        self.assertEqual(said.lines, [{"a": "'; DROP VIEW P", "b": "7", "c": 7, "d": None, "n": 0}])

    def test_parameters_have_the_type_of_their_json_or_the_given_one(self):
        self.linked()
        given = {f"c{i}:{name}": json.dumps(value).strip('"') if name != "string" else value
                 for i, (name, value) in enumerate(VALUES.items()) if name != "json"}
        query = "SELECT " + ", ".join("${0} {0}".format(name.split(":")[0]) for name in given)
        self.assertEqual(self.sql(query, *(f"--param={name}={text}" for name, text in given.items())),
                         [{f"c{i}": value for i, (name, value) in enumerate(VALUES.items()) if name != "json"}])
        types = {"=[1, null]": "BIGINT[]", "=[1, 0.5]": "DOUBLE[]", f"={2**63}": "UBIGINT", '=[1, "a"]': "VARCHAR",
                 f"={-2**64}": "DECIMAL(38,0)", ":bytes=": "BLOB", ":date=2024-02-29": "DATE",
                 ":vector<1>=[1]": "FLOAT[1]"}
        query = "SELECT [" + ", ".join(f"typeof($p{i})" for i in range(len(types))) + "] t"
        self.assertEqual(self.sql(query, *(f"--param=p{i}{each}" for i, each in enumerate(types))),
                         [{"t": list(types.values())}])
        self.assertEqual(self.sql("SELECT id FROM P WHERE id IN $1 OR id IN $2 OR n IN $2",  # no substring, "a"
                                  "--param", '1=["alone", "b"]', "--param", "2=[]"), [{"id": "b"}, {"id": "alone"}])
        for wrong in ("p:date=2023-02-29", "p:day=1", "p=1e400"):
            self.assertIn("parameter $p", self.refused(2, "sql", "G", "SELECT $p", "--param", wrong).err)

    def test_a_list_is_a_composite_key(self):
        self.init({"nodes": {"C": {"key": ["a", "b"], "properties": {"a": "string", "b": "int32"}}},
                   "edges": {"E": {"from": "C", "to": "C"}}})
        self.load("C=" + self.write("c.csv", 'a,b\n"x, y",1\nz,2\n'),
                  "E=" + self.write("e.jsonl", '{"from": ["x, y", 1], "to": ["z", 2]}'))
        self.assertEqual(self.sql("SELECT key FROM path('C', $1, 'C', ['z', '2'])", "--param", '1=["x, y", "1"]'),
                         self.sql("SELECT key FROM path('C', $1, 'C', 'z,2')", "--param", '1=["x, y", 1]'))
        self.assertEqual(self.sql("SELECT key FROM neighbors('C', ['x, y', '1'])"), [{"key": "z,2"}])

    def test_plans_and_common_mistakes_are_readable(self):
        self.linked()
        plan = self.done("sql", "G", "EXPLAIN SELECT count(*) FROM K").out
        self.assertGreater(plan.count("\n"), 4)
        self.assertNotIn("\\n", plan)
        for query, advice in (("SELECT from, to FROM K", "double quotes"), (" delete from K", "mutate"),
                              ("PIVOT P ON n", "IN (VALUE"), ("SELECT lower(1, 2)", "functions: lower(")):
            self.assertIn(advice, self.refused(2, "sql", "G", query).err)

    def test_a_query_reaches_no_file_and_changes_nothing(self):
        self.linked()
        for query, reason in (("FROM 'p.csv'", "Permission"), ("COPY P TO 'out.csv'", ""),
                              ("FROM P; FROM K", "multiple"), ("CREATE TABLE t (a INT)", "read-only"),
                              ("SET enable_external_access = true", "read-only")):
            self.assertIn(reason, self.refused(2, "sql", "G", query).err)
        self.assertFalse(os.path.exists(self.path("out.csv")))

    def test_names_that_differ_by_case_are_never_confused(self):
        self.init({"nodes": {name: {"properties": {"v": "int32", "V": "int32"}} for name in ("a", "A", "it's \"x\"")}})
        self.load("A=" + self.write("a.jsonl", '{"v": 1, "V": 2}'))
        self.refused(2, "sql", "G", "FROM A")
        self.assertEqual(self.sql("SELECT * EXCLUDE _row_id FROM scan('A')"), [{"v#1": 1, "V#2": 2}])

    def test_timeout_and_ctrl_c_stop_a_query(self):
        self.linked()
        self.assertEqual(self.run_program("sql", "G", ENDLESS, "--timeout", "1", "--json").error["code"], "TIMEOUT")
        process = self.start("sql", "G", ENDLESS)
        while process.poll() is None and len(os.listdir(f"/proc/{process.pid}/task")) < 2:
            time.sleep(0.01)
        process.send_signal(signal.SIGINT)
        self.assertIn(self.finish(process).code, (130, -signal.SIGINT))

    def test_without_duckdb_only_sql_and_parquet_fail(self):
        self.environment["SLUICE_DUCKDB"] = self.path("absent.so")
        self.linked()
        for words in (("sql", "G", "FROM P"), ("load", "G", "P=" + self.write("p.parquet", b"PAR1" + bytes(60)))):
            self.assertIn("SLUICE_DUCKDB", self.refused(7, *words).err)
        self.done("path", "G", "P", "a", "P", "b")

    def test_damage_fails_a_scan_and_does_not_concern_a_lookup_elsewhere(self):
        self.linked()
        first = set(glob.glob(self.path("G/tables/*/*/*.arrow")))
        self.write("p.csv", "id,n\n" + "".join(f"k{i},{i}\n" for i in range(10, 5000)))
        self.load("P=p.csv", "K=" + self.write("k.csv", "from,to\n" + "k10,k11\n" * 5000))
        self.damage(set(glob.glob(self.path("G/tables/*/*/*.arrow"))) - first)
        self.refused(6, "sql", "G", "SELECT max(id), sum(n) FROM P")
        self.refused(6, "scan", "G", "K", "--where", "from >= a")
        for name, where, count in (("P", "id = a", 1), ("P", "n = 2", 1), ("P", "id = a and n = 2", 0),
                                   ("K", "from = a", 1), ("K", "to = b", 2)):
            self.assertEqual(len(self.rows(name, "G", "--where", where)), count, where)

    def test_a_damaged_run_does_not_change_a_lookup(self):
        self.linked()
        runs = glob.glob(self.path("G/tables/*/keys/*"))
        self.assertTrue(runs)
        self.damage(runs)
        self.assertEqual(self.rows("P", "G", "--where", "id = b"), [{"id": "b", "n": 2}])

    def test_paths(self):
        self.linked()
        words = ("path", "G", "P", "a", "P", 'c"\\')
        self.assertEqual(self.refused(8, *words).out, "")
        self.refused(8, *words, "--direction", "both", "--max-depth", "1")
        hops = self.done(*words, "--direction", "both", "--json").lines
        self.assertEqual([(hop["key"], hop["edge"], hop["direction"]) for hop in hops],
                         [("a", None, None), ("b", "K", "out"), ('c"\\', "K", "in")])
        both = "FROM path('P', 'a', 'P', $1, direction := 'both') UNION ALL FROM path('P', 'a', 'P', 'alone')"
        self.assertEqual(self.sql(both, "--param", '1=c"\\'), hops)
        self.refused(8, "sql", "G", "FROM neighbors('P', 'nobody')")

    def test_neighbors_filtered_with_columns_and_as_dot(self):
        self.linked()
        words = ("neighbors", "G", "P", "a", "--direction", "both", "--depth", "2")
        self.assertEqual(self.done(*words, "--where", "n > 2", "--columns", "n", "--json").lines,
                         [{"type": "P", "key": 'c"\\', "depth": 2, "properties": {"n": 3}}])
        self.assertEqual(self.done(*words, "--format", "dot").out.splitlines()[2:],
                         ['  "P: a" -> "P: b" [label="K"];', r'  "P: c\"\\" -> "P: b" [label="K"];', "}"])
        self.refused(2, *words, "--where", "m = 1")
        self.refused(2, *words, "--columns", "m")


if __name__ == "__main__":
    main()
