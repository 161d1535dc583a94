"""An upsert that names a node under several labels keeps the values of each."""

import json
import random
from typing import Any

from support.program import ProgramTest, main, seed_of_run


class RepeatedNodes(ProgramTest):  # type: ignore[misc]
    def setUp(self) -> None:
        super().setUp()
        self.done("init", "G", "--open")
        self.done("query", "G", "CREATE CONSTRAINT FOR (n:P) REQUIRE n.k IS UNIQUE")

    def nodes(self) -> dict[object, object]:
        lines = self.done("query", "G", "MATCH (n) RETURN properties(n) AS n", "--json").lines
        return {line["n"]["k"]: line["n"] for line in lines}

    def test_columns_add_up_and_the_node_counts_once(self) -> None:
        first = self.write("a.csv", 'k,a,c,l:int[],s,first name\nx,1,1,1;2,"a,""b",n\n')
        second = self.write("b.csv", "k,b,c\nx,2,2\n")
        ended = self.done("load", "G", f":P:A={first}", f":P:B={second}", "--mode", "upsert", "--json")
        self.assertEqual(self.nodes(),
                         {"x": {"k": "x", "a": 1, "b": 2, "c": 2, "l": [1, 2], "s": 'a,"b', "first name": "n"}})
        self.assertEqual(ended.document["rows"], {":P:A": 0, ":P:B": 1})

    def upsert_declared(self, first: str, second: str, *words: str) -> Any:
        columns = {"k": "string", "u": "int64", "a": "int64?", "b": "int64?"}
        node = {"key": "k", "properties": columns, "unique": [["u"]], "checks": {"b": {"max": 5}}}
        self.init({"open": True, "nodes": {"D": node}}, "H")
        self.done("query", "H", "CREATE (:D {k: 'x', u: 7})")
        self.done("load", "H", f":D:A={self.write('a.csv', first)}", f":D:B={self.write('b.csv', second)}",
                  "--mode", "upsert", *words)
        return self.done("query", "H", "MATCH (n) RETURN n.a AS a, n.b AS b, n:A AS first", "--json").lines

    def test_by_key_and_then_by_unique_value(self) -> None:
        self.assertEqual(self.upsert_declared("k,a\nx,1\n", "u,b\n7,2\n"), [{"a": 1, "b": 2, "first": True}])

    def test_a_skipped_row_gives_nothing(self) -> None:
        bad = "k,u,a,b\nx,7,2,6\nx,,3,1\n"
        self.assertEqual(self.upsert_declared(bad, "k,u,b\nx,7,2\n", "--on-error", "skip"),
                         [{"a": None, "b": 2, "first": False}])

    def test_warnings_appear_once(self) -> None:
        first, second = self.write("a.csv", "k,a,n\nx,s,1\ny,t,NA\nz,1,2\n"), self.write("b.csv", "k\nx\n")
        notes = self.done("load", "G", f":P:A={first}", f":P:B={second}", "--mode", "upsert").err
        self.assertEqual((notes.count("is read as"), notes.count("as null")), (1, 1), notes)

    def test_the_last_row_under_each_name_applies(self) -> None:
        dice = random.Random(seed_of_run())
        model: dict[object, dict[str, Any]] = {}
        for step in range(8):
            last: dict[object, dict[str, Any]] = {}
            words = []
            for i, name in enumerate(dice.choices([":P", ":P:A", ":P:B"], k=4)):
                columns = dice.sample("abcd", 2)
                rows = [{"k": step // 2 + dice.randrange(3),
                         **{c: dice.choice([1, 2, 0.5, "", "x", [1], None]) for c in columns if dice.random() < 0.7}}
                        for _ in range(3)]
                words.append(f"{name}={self.write(f'{i}.jsonl', chr(10).join(map(json.dumps, rows)))}")
                for row in rows:
                    last.pop((name, row["k"]), None)
                    last[name, row["k"]] = row
            for row in last.values():
                model[row["k"]] = {c: v for c, v in (model.get(row["k"], {}) | row).items() if v is not None}
            self.done("load", "G", *words, "--mode", "upsert", *["--on-error", "skip"] * (step % 2),
                      env={"SLUICE_TEST_LARGE_SCHEMAS": str(step // 4), "SLUICE_TEST_WIDE_TABLES": "1"})
            self.assertEqual(self.nodes(), model, step)
        self.clean()


if __name__ == "__main__":
    main()
