"""A load by label keeps the spelling of labels, relationship types and values."""

from typing import Any

from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice


class Spellings(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.graph = self.enterContext(sluice.Graph.create(self.path("G")))
        self.ask("CREATE CONSTRAINT FOR (p:P) REQUIRE p.k IS UNIQUE")

    def ask(self, text: str) -> list[Any]:
        return [row[0] for row in self.graph.query(text)]

    def put(self, name: str, text: str, form: str = "csv") -> Any:
        return self.graph.load({name: self.path(self.write("p." + form, text))}, mode="upsert", workers=0)

    def test_nan_is_a_word_among_words(self) -> None:
        self.put(":P", "k,x\nAKL,1.5\nNAN,inf\n")
        self.put(":P", "k,x\nINF,NaN\n")
        self.assertEqual(repr(self.ask("MATCH (p) RETURN [p.k, p.x] ORDER BY p.k")),
                         "[['AKL', 1.5], ['INF', nan], ['NAN', inf]]")

    def test_a_vector_index_refuses_no_value(self) -> None:
        self.ask("CREATE (:P {k: 0, x: []})")
        self.ask("CREATE VECTOR INDEX FOR (p:P) ON p.x OPTIONS {indexConfig: {`vector.dimensions`: 2}}")
        self.put(":P", '{"k": 1, "x": 2.5}\n{"k": 2, "x": [0.5]}\n{"k": 3, "x": [0.5, 1.5]}\n', "jsonl")
        self.assertEqual(self.ask("MATCH (p) RETURN p.x ORDER BY p.k"), [[], 2.5, [0.5], [0.5, 1.5]])

    def test_a_scan_keeps_its_labels(self) -> None:
        self.ask('CREATE (p:P {k: 1}) SET p:`biolink:Gene`:`a"b`:`c\\d`:`[e]`:` f`')
        for form in "csv", "jsonl":
            self.assertEqual(self.put(":P", self.done("scan", "G", ":P", "--format", form).out, form).updated, 0)

    def test_names_with_colons_and_backticks(self) -> None:
        self.put(":P:`biolink:Gene`:`a`` b`", "k\nx\n")
        self.assertEqual(sorted(*self.ask("MATCH (p) RETURN labels(p)")), ["P", "a` b", "biolink:Gene"])
        for name in ("[:biolink:a]", ":`biolink:b`", "[:`c d`]") * 2:
            self.put(name, "from,to\nx,x\n")
            self.assertEqual(self.graph.count(name), 1)
        self.assertEqual(sorted(self.ask("MATCH ()-[r]->() RETURN type(r)")), ["biolink:a", "biolink:b", "c d"])
        self.assertEqual(self.graph.count(":`biolink:Gene`:P"), 1)
        for name in ":biolink:c", ":`a", ":`a`b", ":``", "[:`a`:b]", "[:a":
            with self.assertRaisesRegex(sluice.SluiceError, "INVALID_NAME"):
                self.put(name, "from,to\nx,x\n")


main()
