#!/usr/bin/env python3
"""Values that look like numbers but may be something else, and types that are stated for them."""

import datetime
from typing import Any

from support.program import ProgramTest, main

import support.package  # noqa: F401

import sluice  # noqa: E402


class DoubtfulValues(ProgramTest):  # type: ignore[misc]
    graphs = 0

    def writes(self, text: str, *flags: str) -> list[list[str]]:
        """The ways to store the text without a schema, each with a new graph as its second word."""
        self.graphs += 1
        self.write("P.csv", text)
        self.done("init", f"L{self.graphs}", "--open")
        return [["import", f"I{self.graphs}", "P.csv", *flags], ["load", f"L{self.graphs}", ":P=P.csv", *flags]]

    def values(self, graph: str, name: str = "v") -> list[Any]:
        with sluice.Graph.open(self.path(graph)) as opened:
            return [value for value, in opened.query(f"MATCH (p:P) RETURN p.{name} ORDER BY p.id")]

    def test_integers_with_commas_may_be_lists(self) -> None:
        for words in self.writes('id,v\n1,"1,200,300"\n2,7\n'):
            self.assertIn("items of a list", self.refused(4, *words).err)
            self.done(*words, "--type", "P.v=int64{thousands:comma}")
            self.assertEqual(self.values(words[1]), [1200300, 7])

    def test_one_amount_rules_out_lists_also_for_later_files(self) -> None:
        for words in self.writes('id,v\n1,"1,200,300"\n2,"1,050"\n'):
            self.write("P.csv", 'id,v\n1,"1,200,300"\n2,"1,050"\n')
            self.done(*words)
            self.write("P.csv", 'id,v\n3,"400,500"\n')
            self.done(*words)
            self.assertEqual(self.values(words[1]), [1200300, 1050, 400500])

    def test_the_serial_numbers_of_dates_are_refused(self) -> None:
        cases = ("OrderDate", "45323", "int64", 45322), ("v", "2024-02-01", "string", "45322")
        for name, second, kind, wanted in cases:
            for words in self.writes(f"id,{name}\n1,45322\n2,{second}\n"):
                self.assertRegex(self.refused(4, *words).err, f"spreadsheet.*P.{name}={kind}")
                self.done(*words, "--type", f"P.{name}={kind}")
                self.assertEqual(self.values(words[1], name)[0], wanted)
        for words in self.writes("id,update,date\n1,45322,20240131\n"):
            self.done(*words)

    def test_full_width_digits_are_digits(self) -> None:
        for words in self.writes("id,v,w,code\n1,１２,－１．５,０７\n2,13,2,8\n"):
            self.done(*words)
            found = [self.values(words[1], name) for name in ("v", "w", "code")]
            self.assertEqual(found, [[12, 13], [-1.5, 2.0], ["０７", "8"]])
        self.write("later.csv", "id,v,w,code\n3,０７,1,x\n")
        self.assertIn("leading zeros", self.refused(4, "load", "I1", "P=later.csv").err)

    def test_stated_text_keeps_an_empty_text_in_a_file_that_quotes_every_field(self) -> None:
        for words in self.writes('"id","v","w"\n"1","",""\n"2","x","y"\n', "--type", "P.v=string"):
            self.done(*words)
            self.assertEqual((self.values(words[1]), self.values(words[1], "w")), (["", "x"], [None, "y"]))
        self.assertIn("nothing to do", self.done("import", "I1", "P.csv", "--mode", "sync").out)

    def test_a_load_of_json_applies_the_remembered_types(self) -> None:
        flags = "--type", "P.v=string", "--type", "P.day=date{format:%d/%m/%Y}"
        self.done("init", "L", "--open")
        for graph, name in ("G", "P"), ("L", ":P"):
            self.write("P.jsonl", '{"id": 1, "v": 10115, "day": "31/01/2026"}\n')
            self.done("import", graph, f"{name}=P.jsonl", *flags)
            self.write("P.jsonl", '{"id": 2, "v": 1.10, "day": "01/02/2026"}\n')
            self.done("load", graph, f"{name}=P.jsonl")
            self.assertEqual(self.values(graph), ["10115", "1.10"])
            self.assertEqual(self.values(graph, "day"), [datetime.date(2026, 1, 31), datetime.date(2026, 2, 1)])


if __name__ == "__main__":
    main()
