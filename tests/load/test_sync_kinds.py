"""Which values a sync's --where covers if a property has several kinds, or lies outside its column."""

import json
import os
import signal

from support.program import ProgramTest, main


class SyncKinds(ProgramTest):
    def setUp(self):
        """Only `n` has a column, since a mutation adds none."""
        super().setUp()
        self.done("init", "G", "--open")
        self.done("query", "G", "CREATE (:P {k: 1, n: 10}), (:P {k: 2, n: 'x'}), (:P {k: 3})")
        self.done("query", "G", "CREATE CONSTRAINT FOR (p:P) REQUIRE p.k IS UNIQUE")
        codes = enumerate(["007", 7, "8"], 1)
        records = [{"op": "update", "node": ":P", "key": {"k": k}, "set": {"code": code}} for k, code in codes]
        self.done("mutate", "G", self.write("m.jsonl", "\n".join(map(json.dumps, records))))

    def sync(self, where):
        empty = self.write("p.csv", "k\n")
        return "load", "G", f":P={empty}", "--mode", "sync", "--max-deleted", "100%", "--where", where

    def keys(self):
        return self.done("query", "G", "MATCH (p:P) RETURN p.k ORDER BY p.k", "--format", "csv").out.split()[1:]

    def test_a_quoted_constant_covers_no_number(self):
        self.done(*self.sync("code = '007' or code in ('7')"))
        self.assertEqual(self.keys(), ["2", "3"])

    def assert_covers_as_a_scan(self, where, count):
        shown = self.done("scan", "G", ":P", "--where", where, "--columns", "k", "--format", "csv").out.split()[1:]
        self.assertEqual(len(shown), count, where)
        self.assertIn(f"removed: {count}", self.done(*self.sync(where), "--dry-run").out, where)

    def update(self, key, **values):
        record = {"op": "update", "node": ":P", "key": {"k": key}, "set": values}
        self.assertEqual(self.finish(self.start("mutate", "G", self.write("m.jsonl", json.dumps(record)))).code, 0)

    def test_a_property_without_a_column_is_read_as_in_a_scan(self):
        self.update(1, day="2026-04-01", size=5)
        for where, count in ("code != '007'", 2), ("code != 'x'", 3), ("code > 5", 1), ("day > '2026-03-01'", 1):
            self.assert_covers_as_a_scan(where, count)
        self.assertIn("not a valid int64", self.refused(2, *self.sync("size != 1O")).err)

    def test_a_constant_of_another_kind_than_the_column(self):
        for where, count in ("n = x", 1), ("n in (10, x)", 2), ("n < 10.5", 1):
            self.assert_covers_as_a_scan(where, count)

    def test_a_constant_of_the_columns_type_covers_other_kinds(self):
        self.assert_covers_as_a_scan("n != 5", 2)
        self.assertNotIn("warning", self.done(*self.sync("n != 5")).err)
        self.assertEqual(self.keys(), ["3"])

    def test_values_that_are_older_than_their_column(self):
        rows = ":P=" + self.write("p.jsonl", '{"k": 4, "code": "8"}')
        self.done("load", "G", rows, "--mode", "sync", "--where", "code = '8'")
        self.assertEqual(self.keys(), ["1", "2", "4"])

    def test_a_duration_is_read_as_in_a_scan(self):
        self.done("query", "G", "MATCH (p:P {k: 1}) SET p.s = 'a'")
        self.done("query", "G", "MATCH (p:P {k: 2}) SET p.s = duration('P1D')")
        self.assert_covers_as_a_scan("s != b", 2)

    def test_each_label_of_a_shared_type_has_its_own_kinds(self):
        self.environment["SLUICE_TEST_OWN_TYPES"] = "0"
        self.done("query", "G", "CREATE (:Other {v: true})")
        self.done(
            "query", "G", "CREATE (:A {k: 1, v: 10}), (:A {k: 2, v: 4}), (:B {k: 3, v: '10'}), (:B {k: 4, v: '6'})"
        )
        for label in "AB":
            self.done("query", "G", f"CREATE CONSTRAINT FOR (n:{label}) REQUIRE n.k IS UNIQUE")
        words = "load", "G", ":A=a.csv", ":B=" + self.write("b.csv", "k\n"), "--mode", "sync", "--max-deleted", "100%"
        for row in "1,3", "5,3":
            self.write("a.csv", f"k,v\n{row}\n")
            self.assertIn("does not match", self.run_program(*words, "--where", "v > 5").err)
        self.write("a.csv", "k,v\n5,11\n")
        self.done(*words, "--where", "v > 5")
        left = self.done("query", "G", "MATCH (n) WHERE n:A OR n:B RETURN n.k ORDER BY n.k", "--format", "csv")
        self.assertEqual(left.out.split()[1:], ["2", "3", "5"])

    def test_another_labels_column_decides_nothing(self):
        self.environment["SLUICE_TEST_OWN_TYPES"] = "0"
        self.done("query", "G", "CREATE (:Other {v: 's'})")
        self.done("query", "G", "CREATE (:A {k: 1, v: 7})")
        self.done("query", "G", "CREATE CONSTRAINT FOR (n:A) REQUIRE n.k IS UNIQUE")
        rows = ":A=" + self.write("a.csv", "k,v\n2,7\n")
        self.assertIn("removed: 1", self.done("load", "G", rows, "--mode", "sync", "--where", "v = 7").out)

    def test_the_kinds_are_those_at_the_commit(self):
        """The bound covers a string only as long as there is no number."""
        self.update(1, size="7")
        switches = {"SLUICE_FAILPOINT": "load.after_edits=stop@1", "SLUICE_TEST_BULK": "1"}
        process = self.start(*self.sync("size > 5 or k = 3"), env=switches)
        stopped = self.stopped_process(process)
        self.update(2, size=1)
        os.kill(stopped, signal.SIGCONT)
        self.assertEqual(self.finish(process).code, 0)
        self.assertEqual(self.keys(), ["1", "2"])

    def test_a_mistyped_constant_is_refused(self):
        for where in "n != 1O", "n > 1O", "code != 1O", "code > 1O":
            self.assertIn("not a valid number", self.refused(2, *self.sync(where)).err)
        adds_column = ":P=" + self.write("p.jsonl", '{"k": 4, "code": "8"}')
        self.refused(2, "load", "G", adds_column, "--mode", "sync", "--where", "code != 1O")
        self.assertEqual(self.keys(), ["1", "2", "3"])

    def test_quotes_mark_a_string_except_among_dates(self):
        self.assert_covers_as_a_scan("n != 'y'", 2)
        self.done("query", "G", "MATCH (p:P {k: 3}) SET p.n = date('2026-01-01')")
        self.assertIn("not a valid date", self.refused(2, *self.sync("n != '2026-13-01'")).err)

    def test_an_older_value_is_covered_only_if_a_scan_shows_it(self):
        rows = ":P=" + self.write("p.jsonl", '{"k": 4, "code": 1}')
        for _ in "adds the column", "finds it":
            self.done("load", "G", rows, "--mode", "sync", "--where", "code < 5")
            self.assertEqual(self.keys(), ["1", "2", "3", "4"])

    def test_a_new_column_replaces_no_relationship(self):
        self.done("query", "G", "MATCH (p:P) CREATE (p)-[:R {note: p.k}]->(p)")
        records = [{"op": "update", "edge": ":R", "from": k, "to": k, "set": {"v": v}} for k, v in ((1, 7), (2, "007"))]
        self.done("mutate", "G", self.write("m.jsonl", "\n".join(map(json.dumps, records))))
        for where, k, v in ("v = '007'", 2, "007"), ("v < 5", 2, 1):
            rows = ":R=" + self.write("r.jsonl", json.dumps({"from": k, "to": k, "v": v}))
            result = self.done("load", "G", rows, "--mode", "sync", "--keep", "note", "--where", where, "--dry-run")
            self.assertNotIn("removed: 1", result.out)

    def test_a_new_column_of_another_type_replaces_no_relationship(self):
        self.done("query", "G", "MATCH (p:P {k: 1}) CREATE (p)-[:R {note: 'kept', v: 7}]->(p)")
        self.done("query", "G", "MATCH (p:P {k: 2}) CREATE (p)-[:R {v: '007'}]->(p)")
        self.done("query", "G", "CREATE (b:B {k: 5})-[:R]->(b), (:B {k: 6})")
        self.done("query", "G", "CREATE CONSTRAINT FOR (b:B) REQUIRE b.k IS UNIQUE")
        rows = self.write("r.jsonl", "\n".join(json.dumps({"from": k, "to": k, "v": 1}) for k in (1, 6)))
        self.done("load", "G", f":R={rows}", "--mode", "sync", "--keep", "note", "--where", "v < 8")
        found = self.done("query", "G", "MATCH (:P {k: 1})-[r]->() RETURN r.note, r.v", "--format", "csv")
        self.assertEqual(found.out.split()[1:], ["kept,1"])


if __name__ == "__main__":
    main()
