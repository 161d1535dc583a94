"""Which values a sync's --where covers if its constant is quoted or mistyped."""

import json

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

    def test_an_inequality_spares_both_readings(self):
        self.done(*self.sync("code != '007'"))
        self.assertEqual(self.keys(), ["1", "2"])

    def test_a_mistyped_number_covers_no_number(self):
        self.done(*self.sync("code != 1O"))
        self.assertEqual(self.keys(), ["2"])
        self.done(*self.sync("code != 10"))
        self.assertEqual(self.keys(), [])

    def test_a_mistyped_constant_is_refused(self):
        for where in "n != 1O", "n > 1O":
            self.assertIn("not a valid int64", self.refused(2, *self.sync(where)).err)
        self.assertEqual(self.keys(), ["1", "2", "3"])


if __name__ == "__main__":
    main()
