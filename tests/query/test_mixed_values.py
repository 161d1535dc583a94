"""SQL, schema changes, loads and exports treat a value alike, whether or not it fits its column."""

import ctypes
import json
import os
import pty
import random
import signal
import struct
import subprocess
import warnings
from typing import Any
from xml.etree import ElementTree

import support.package
from support.program import ProgramTest, main

import sluice

VALUES = [10, 9.99, 100, "n/a", -3, "10", True, None, 10.0, ""]


class MixedValues(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.graph = sluice.Graph.create(self.path("G"))
        self.addCleanup(self.graph.close)
        self.ask("CREATE CONSTRAINT FOR (p:P) REQUIRE p.k IS UNIQUE")
        self.graph.query("UNWIND range(0, 9) AS i CREATE (:P {k: 'k' + i, v: $v[i]})", {"v": VALUES})

    def ask(self, text: str) -> list[Any]:
        return [row[0] for row in self.graph.query(text)]

    def test_sql_agrees_with_statements(self) -> None:
        tests = ["p.v > 9.995", "-4 < p.v", "p.v = 10", "p.v <> 10", "NOT p.v < 10", "p.v = '10'", "p.v <> ''"]
        tests += ["p.v >= 'a' OR p.v<-1", "p.v IN (-3, 9.99)", "p.v = true", "p.v <> true"]
        tests += ["p.v IN (10, 'n/a', -3, true)", "NOT p.v IN ('10', 9.99)", "NOT p.v IN ('', 1, null)"]
        cases = [(test, "k") for test in tests] + [("true", "p.v, k"), ("p.v IS NOT NULL", "p.v DESC, k")]
        with warnings.catch_warnings():
            warnings.simplefilter("error")
            for test, order in cases:
                found = self.graph.sql(f'SELECT k, v FROM ":P" p WHERE {test} ORDER BY {order}')["k"].to_pylist()
                listed = test.replace("(", "[").replace(")", "]")
                self.assertEqual(found, self.ask(f"MATCH (p:P) WHERE {listed} RETURN p.k AS k ORDER BY {order}"), test)
        text = 'SELECT MIN(v), max(v), sum(v * 2) s FROM ":P" WHERE v > $x'
        row = json.loads(self.done("sql", "G", text, "--param", "x=0", "--json").out)
        self.assertEqual(row, {"min(v)": 9.99, "max(v)": 100, "s": 259.98})

    def test_sql_follows_aliases_and_compares_columns(self) -> None:
        ordered = "RETURN a.k ORDER BY a.v, a.k"
        cases = {
            "k, v FROM @ ORDER BY 2, k": ordered,
            "k, a.v AS x FROM @ a ORDER BY x, k": ordered,
            "k, max(v) m FROM @ GROUP BY k ORDER BY m, k": ordered,
            "k FROM (SELECT k, v AS x FROM @) ORDER BY x, k": ordered,
            "k, * FROM @ ORDER BY 4, 1;": ordered,
            "k, * FROM @ ORDER BY 4 DESC NULLS FIRST, 1 LIMIT 4": "RETURN a.k ORDER BY a.v DESC, a.k LIMIT 4",
            "k, max(v) m FROM @ GROUP BY k HAVING m > 9.995 ORDER BY m, k": "WHERE a.v > 9.995 " + ordered,
            "count(*) FROM @ GROUP BY v ORDER BY v": "RETURN count(*), a.v ORDER BY a.v",
            "count(*), v FROM @ GROUP BY ALL ORDER BY 2": "RETURN count(*), a.v ORDER BY a.v",
            "k, v FROM @ GROUP BY ALL ORDER BY v, k": ordered,
            "count(*) FROM (SELECT DISTINCT 1, v FROM @)": "WITH DISTINCT a.v AS v RETURN count(*)",
            "count(*) OVER (PARTITION BY v) FROM @ ORDER BY k LIMIT 1": "WHERE a.v = 10 RETURN count(*)",
            "k FROM @ WHERE upper(v) = 'N/A'": "WHERE a.v = 'n/a' RETURN a.k",
            "count(*) FROM @ WHERE starts_with(v, '10')": "WHERE toString(a.v) STARTS WITH '10' RETURN count(*)",
            "count(DISTINCT v) FROM @": "RETURN count(DISTINCT a.v)",
            "count(*) FROM @ WHERE v IS DISTINCT FROM 10": "WHERE a.v IS NULL OR a.v <> 10 RETURN count(*)",
        }
        for test in "a.v = b.v", "a.v <> b.v", "a.v < b.v", "NOT a.v >= b.v":
            cases[f"count(*) FROM @ a JOIN @ b ON {test}"] = f", (b:P) WHERE {test} RETURN count(*)"
        with warnings.catch_warnings():
            warnings.simplefilter("error")
            for text, statement in cases.items():
                found = self.graph.sql("SELECT " + text.replace("@", '":P"'))[0].to_pylist()
                self.assertEqual(found, self.ask("MATCH (a:P) " + statement), text)

    def test_sql_returns_distinct_values_in_order(self) -> None:
        self.graph.query("UNWIND $v AS v CREATE (:P {v: v})", {"v": ['" 1.0', [1], [1.0], 0, -0.0, 1e15, 10**15]})
        wanted = self.ask("MATCH (p:P) WHERE p.v IS NOT NULL RETURN DISTINCT p.v ORDER BY p.v")
        for text in "DISTINCT v @ ORDER BY ALL", "DISTINCT v @ ORDER BY v", "v @ UNION SELECT v @ ORDER BY v":
            result = self.run_program("sql", "G", "SELECT " + text.replace("@", 'FROM ":P"'), "--json")
            self.assertEqual([json.loads(line)["v"] for line in result.out.splitlines()], [*wanted, None], result.err)

    def test_an_index_adds_no_column_to_a_label(self) -> None:
        def read() -> list[Any]:
            tables = [self.graph.to_arrow(":P"), self.graph.sql('FROM ":P"'), self.graph.to_arrow(":K")]
            return [*tables, self.done("describe", "G", ":P").out]

        self.ask("MATCH (p:P {k: 'k0'}) CREATE (p)-[:K]->(p)")
        before = read()
        self.ask("CREATE INDEX FOR (p:P) ON (p.a)")
        self.ask("CREATE FULLTEXT INDEX t FOR (p:P) ON EACH [p.b]")
        self.ask("CREATE INDEX FOR ()-[r:K]-() ON (r.c)")
        self.assertEqual(read(), before)
        self.ask("CREATE (:P {a: 'late'})")
        self.assertEqual(self.graph.to_arrow(":P")["a"].drop_null().to_pylist(), ["late"])

    def test_a_property_can_be_named_after_its_last_value_is_removed(self) -> None:
        self.ask("MATCH (p:P {k: 'k0'}) SET p.a = 1, p.b = 'x'")
        self.ask("MATCH (p:P) REMOVE p.a, p.b")
        self.assertEqual(self.graph.to_arrow(":P", columns=["a"])["a"].to_pylist(), [None] * 10)
        found = self.graph.to_arrow(":P", where="a > 0 or v = 100")
        self.assertEqual((found.num_rows, found.column_names), (1, ["_id", "k", "v", "_labels"]))
        self.assertEqual(self.graph.sql('SELECT "b" FROM ":P" WHERE A > 0 OR v = 100').to_pylist(), [{"b": None}])
        printed = self.done("scan", "G", ":P", "--columns=b", "--limit=1", "--json").out
        self.assertEqual(json.loads(printed), {"b": None})

    def test_sql_keeps_a_float_that_it_does_not_group(self) -> None:
        texts = ["v @ UNION ALL SELECT v @", "max(v) @ GROUP BY k", "v @ AND k IS DISTINCT FROM ''"]
        self.enterContext(warnings.catch_warnings(action="error"))
        for text in texts:
            found = self.graph.sql("SELECT " + text.replace("@", "FROM \":P\" WHERE k = 'k8'"))
            self.assertEqual(found[0][0].as_py(), "10.0", text)
        self.assertEqual(self.graph.sql('SELECT v FROM ":P" UNION SELECT v FROM ":P" ORDER BY v').num_rows, 9)

    def test_sql_never_sorts_as_text_silently(self) -> None:
        texts = ["SELECT max(COLUMNS('v')) FROM @", "SELECT v FROM @ UNION ALL SELECT '1' FROM @"]
        texts += ["SELECT k FROM @ ORDER BY (v, k)", "SELECT list_sort(list(v))[1] FROM @", "SUMMARIZE FROM @"]
        for text in texts:
            with self.assertRaisesRegex(sluice.SluiceError, "several kinds", msg=text):
                self.graph.sql(text.replace("@", '":P"'))
        with warnings.catch_warnings():
            warnings.simplefilter("error")
            self.graph.sql('SELECT k, count(*) FROM ":P" GROUP BY 1')
            found = self.graph.sql('SELECT k, max(v) AS m FROM ":P" WHERE v > 0 GROUP BY k ORDER BY max(v), k')
        self.assertEqual(found["k"].to_pylist(), ["k1", "k0", "k8", "k2"])

    def test_filters_keep_the_kind_of_a_parameter(self) -> None:
        counts = {"v = $n": 2, "v = $s": 1, "v = '010'": 0, "v in ($s, -3)": 2, "v != $n": 7, "v = 10": 3}
        for where, count in counts.items():
            found = self.graph.to_arrow(":P", where=where, parameters={"n": 10, "s": "10"})
            self.assertEqual(found.num_rows, count, where)

    def test_a_sync_filters_by_all_values(self) -> None:
        for where, rows, left in ("v = null", "", "012345689"), ("v > 0 and v <= 10 or v = 100", "k1,9.5\n", "134569"):
            name = ":P=" + self.write("p.csv", "k,v\n" + rows)
            self.done("load", "G", name, "--mode", "sync", "--where", where, "--max-deleted", "100%")
            self.assertEqual(self.ask("MATCH (p:P) RETURN right(p.k, 1) ORDER BY p.k"), list(left))

    def test_rename_and_drop(self) -> None:
        schema = json.loads(self.done("schema", "show", "G").out)
        node = schema["nodes"]["P"]
        node["properties"]["w"] = {"type": node["properties"].pop("v"), "renamed_from": "v"}
        node["inferred"] = ["k"]
        self.done("schema", "apply", "G", self.write("s.json", schema))
        self.assertEqual(repr(self.ask("MATCH (p:P) WHERE p.v IS NULL RETURN p.w ORDER BY p.k")), repr(VALUES))
        del node["properties"]["w"]
        self.assertIn("9 values", self.run_program("schema", "apply", "G", self.write("s.json", schema)).err)
        self.done("schema", "apply", "G", "s.json", "--allow-data-loss")
        self.assertEqual(self.ask("MATCH (p:P) RETURN DISTINCT keys(p)"), [["k"]])
        self.done("verify", "G")

    def test_an_upsert_adds_labels(self) -> None:
        self.ask("MATCH (p:P {k: 'k1'}) SET p:`x;y`")
        self.write("p.csv", "k\nk0\nk1\nnew\n")
        self.done("load", "G", ":P:A=p.csv", ":P:B=p.csv", ":P=p.csv", "--mode", "upsert")
        found = self.ask("MATCH (p:A) RETURN labels(p) + p.k ORDER BY p.k")
        self.assertEqual(list(map("".join, found)), ["ABPk0", "ABPx;yk1", "ABPnew"])

    def test_a_load_reports_text_among_numbers(self) -> None:
        words = "load", "G", ":P=" + self.write("p.csv", "k , v\na,1\nb,2\nc,about 3\n")
        self.assertIn('"about 3" is read as string, unlike other values of :P.v', self.refused(4, *words).err)
        self.done(*words, "--allow", "value-unfit")
        self.assertEqual(self.ask("MATCH (p:P {k: 'a'}) RETURN p.v"), [1])

    def test_a_concurrent_duplicate_is_skipped(self) -> None:
        self.ask("CREATE (:P:X {k: 'x'})")
        for name in ("P", ":P"):
            self.write("p.csv", f"k\n{name}1\n{name}2\n")
            stop = {"SLUICE_FAILPOINT": "load.after_edits=stop@1"}
            process = self.start("load", "G", name + "=p.csv", "--on-error", "skip", env=stop)
            stopped = self.stopped_process(process)
            self.ask(f"CREATE (:P:X {{k: '{name}1'}})")
            os.kill(stopped, signal.SIGCONT)
            result = self.finish(process)
            found = self.ask(f"MATCH (p:P) WHERE p.k STARTS WITH '{name}' RETURN p:X ORDER BY p.k")
            self.assertEqual(found, [True, False], result.err)

    def test_endpoints_have_names(self) -> None:
        self.ask("MATCH (p:P {k: 'k0'}) CREATE (p)-[:K]->(:P:X {k: 7})-[:K]->(p)-[:K]->(p)")
        counts = {"from = k0": 2, "to = 7": 1, "from in (k0, 7, no)": 3, "to = no": 0, "to != no": 3, "to != $k": 1}
        for where, count in counts.items():
            self.assertEqual(self.graph.to_arrow(":K", where=where, parameters={"k": "k0"}).num_rows, count, where)
        self.assertEqual(len(self.done("neighbors", "G", ":P", "k0").out.split()), 6)  # scripts get three fields
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        subprocess.run([os.environ["SLUICE"], "neighbors", self.path("G"), ":P", "k0"], stdout=terminal, check=True)
        os.close(terminal)
        shown = b""
        while shown.count(b"\n") < 2:
            shown += os.read(screen, 4096)
        self.assertIn(b"(:P:X {k: 7})", shown)
        self.assertIn('label="(:P:X {k: 7})"', self.done("path", "G", ":P", "k0", ":P", "7", "--format", "dot").out)

    def test_graphml_shows_labels_and_values(self) -> None:
        self.ask("MATCH (p:P {k: 'k0'}) CREATE (p)-[:K]->(:P:X {k: 'x'}) SET p.v = '\\u0001'")
        self.done("export", "G", "out", "--format", "graphml")
        root = ElementTree.parse(self.path("out/graph.graphml"))
        keys = {key.get("id"): (key.get("attr.name"), key.get("attr.type")) for key in root.iterfind("{*}key")}
        found = {(*keys[data.get("key")], data.text) for data in root.iterfind(".//{*}data")}
        wanted = {("v (double)", "double", "9.99"), ("typeE", "string", "K"), ("labelsV", "string", '["P","X"]')}
        self.assertEqual(len({(key.get("for"), key.get("attr.name")) for key in root.iterfind("{*}key")}), len(keys))
        self.assertLessEqual(wanted, found)
        self.done("import", "H", "out/graph.graphml")
        self.assertEqual(*(sorted(self.done("scan", graph, "P", "--json").out.splitlines()) for graph in "GH"))

    def test_lookups_in_c(self) -> None:
        library = ctypes.CDLL(support.package.LIBRARY)
        graph, snapshot, rows, plain = (ctypes.c_void_p() for _ in range(4))
        self.assertEqual(library.sluice_open(os.fsencode(self.path("G")), 0, ctypes.byref(graph), None), 0)
        self.addCleanup(library.sluice_close, graph)
        self.assertEqual(library.sluice_snapshot_open(graph, None, None, ctypes.byref(snapshot), None), 0)
        self.addCleanup(library.sluice_snapshot_close, snapshot)
        one, value = ctypes.c_size_t(1), ctypes.create_string_buffer(32)
        for handle, name in (rows, b"v:any"), (plain, b"v"):
            library.sluice_rows_open(snapshot, b"P", (ctypes.c_char_p * 1)(name), one, ctypes.byref(handle), None)
            self.addCleanup(library.sluice_rows_close, handle)
        found = []
        for key in self.graph.to_arrow(":P").sort_by("k")["_id"].to_pylist():
            lookup = struct.pack("IIq", 2, 0, key), one, value, (ctypes.c_bool * 1)()
            self.assertEqual(library.sluice_rows_get(rows, *lookup, None), 0)
            kind, length, item = struct.unpack_from("II" + "q?qQdP"[value.raw[0]], value)
            found.append(ctypes.string_at(item, length).decode() if kind == 5 else item if kind else None)
            error = ctypes.create_string_buffer(1 << 16)
            if library.sluice_rows_get(plain, *lookup, error) == 0:  # the plain name gives only its column's kind
                self.assertIn((kind, value.raw[0]), [(0, 0), (2, 2)])
            else:
                self.assertNotIn(kind, (0, 2))
                self.assertIn(b'"v:any"', error.raw)
        self.assertEqual(repr(found), repr(VALUES))

    def test_long_fractions_are_rounded_once(self) -> None:
        draw = random.Random(1).randrange
        texts = [f"{draw(-(10**19), 10**19) >> draw(12)}e-{draw(1, 30)}" for _ in range(3000)]
        texts += [f"{2**52 + i}.{tail}" for i in (0, 1) for tail in ("499", "5", "501")]
        self.done("load", "G", ":F=" + self.write("f.csv", "\n".join(["x:double", *texts])))
        self.assertEqual(self.ask("MATCH (f:F) RETURN f.x ORDER BY f.x"), sorted(map(float, texts)))


if __name__ == "__main__":
    main()
