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
        cases = ("OrderDate", "45323", "int64", 45322), ("created_at", "45323", "int64", 45322)
        cases += (("v", "2024-02-01", "string", "45322"),)
        for name, second, kind, wanted in cases:
            for words in self.writes(f"id,{name}\n1,45322\n2,{second}\n"):
                self.assertRegex(self.refused(4, *words).err, f"spreadsheet.*P.{name}={kind}")
                self.done(*words, "--type", f"P.{name}={kind}")
                self.assertEqual(self.values(words[1], name)[0], wanted)
        for words in self.writes("id,update,date\n1,45322,20240131\n"):
            self.done(*words)

    def test_amounts_with_one_sign_are_numbers(self) -> None:
        cases = (('id,v\n1,"$1,250.50"\n2,-$7\n3,NA\n4,$-0.5\n', [1250.5, -7.0, None, -0.5]),
                 ('id,v\n1,"$100,200,300"\n2,"$200,300,400"\n', [100200300, 200300400]),
                 ("id;v\n1;1.250,5\u00a0€\n2;-7 €\n3;0\n", [1250.5, -7.0, 0.0]),
                 ("id,v\n1,12%\n2, 7 % \n3,0%\n4,1%\n", [12, 7, 0, 1]))
        for text, numbers in cases:
            for words in self.writes(text):
                self.done(*words)
                self.assertEqual(self.values(words[1]), numbers)
        for words in self.writes("id,v\n1,$5\n2,$6\n", "--type", "P.v=string"):
            self.done(*words)
            self.assertEqual(self.values(words[1]), ["$5", "$6"])

    def test_a_stated_decimal_comma_reads_amounts_too(self) -> None:
        for words in self.writes("id;v\n1;5,5 €\n2;1.250 €\n", "--decimal-comma"):
            self.done(*words)
            self.assertEqual(self.values(words[1]), [5.5, 1250.0])

    def test_a_plain_number_after_percentages_is_found_beyond_the_sample(self) -> None:
        self.done("import", "G", self.write("P.csv", "id,v\n0,7.5%\n"))
        self.write("other.csv", "id,v\n" + "".join(f"{key},0\n" for key in range(1, 12000)) + "12000,0.12\n")
        self.assertIn("has no unit", self.refused(4, "import", "G", "P=other.csv").err)

    def test_a_load_by_type_takes_no_plain_number_after_percentages(self) -> None:
        self.write("a.csv", "id,v\n2,0\n3,0.12\n")
        self.write("a.jsonl", '{"id": 2, "v": 0}\n{"id": 3, "v": 0.12}\n')
        self.write("zero.jsonl", '{"id": 4, "v": 0}\n')
        for words in self.writes("id,v\n1,7.5%\n"):
            self.done(*words)
            for given in ["P=a.jsonl"], ["P=a.csv", "--no-as-before"], ["P=a.jsonl", "--tables"], ["type:P=a.jsonl"]:
                self.assertIn("has no unit", self.refused(4, "load", words[1], *given).err)
            self.done("load", words[1], "P=zero.jsonl")
            self.done("load", words[1], "P=a.jsonl", "--type", "P.v=float64")
            self.assertEqual(self.values(words[1]), [7.5, 0, 0.12, 0])
            with open(self.path(f"{words[1]}.arrows"), "wb") as file:
                self.assertEqual(self.start("scan", words[1], "P", "--format", "arrow", stdout=file).wait(), 0)
            self.done("load", words[1], f"P={words[1]}.arrows", "--mode", "overwrite")

    def test_a_merge_unites_no_different_units(self) -> None:
        self.done("import", "G", self.write("P.csv", "id\n1\n"), "--header", "each")
        self.done("branch", "create", "G", "side")
        for branch, row in ("main", "2,$5"), ("side", "3,€5"):
            self.done("import", "G", self.write("P.csv", f"id,v\n{row}\n"), "--evolve", "--branch", branch)
        self.assertIn("different units", self.refused(4, "merge", "G", "side").err)

    def test_later_files_need_the_same_sign(self) -> None:
        for first, same, other in ("$1.50", "$2.5", "€3.5"), ("1.5%", "2.50%", "0.035"), ("1.5", "2.5", "$3.5"):
            for command, graph, *inputs in self.writes(f"id,v\n1,{first}\n"):
                self.write("P.csv", f"id,v\n1,{first}\n")
                self.done(command, graph, *inputs)
                name = "P" if command == "import" else ":P"
                for file in "P.csv", "other.csv":
                    self.refused(4, command, graph, f"{name}=" + self.write(file, f"id,v\n3,{other}\n"))
                for key, file in (2, "P.csv"), (3, "other.csv"):
                    self.done(command, graph, f"{name}=" + self.write(file, f"id,v\n{key},{same}\n"))
                self.refused(4, "load", graph, f"{name}=" + self.write("P.csv", f"id,v\n4,{other}\n"))
                self.assertEqual(self.values(graph), [1.5, 2.5, 2.5])

    def test_a_unit_is_remembered_and_no_other_is_dropped(self) -> None:
        self.write("P.csv", "id,v\n1,5 kg\n2,6 kg\n")
        self.refused(2, "import", "G", "P.csv", "--type", "P.v=int64{unit:kg}")  # it leaves the decimal mark open
        self.done("import", "G", "P.csv", "--type", "P.v=int64{unit:kg,thousands:comma}")
        for command, value in ("import", 7), ("load", 8):
            self.write("P.csv", f"id,v\n1,{value} kg\n2,6\n")
            self.done(command, "G", "P=P.csv", "--mode", "sync")
            self.write("P.csv", "id,v\n1,9 lb\n2,6 lb\n")
            self.refused(4, command, "G", "P=P.csv", "--mode", "sync")
            self.assertEqual(self.values("G"), [value, 6])

    def test_other_text_with_such_signs_stays_text(self) -> None:
        for first, second in ("$5", "€5"), ("$5", "free"), ("$5-$9", "$7"), ("$", "$$"), ("5%", "$5%"), ("5%", "7"),\
                ("%20", "%21"):
            for words in self.writes(f"id,v\n1,{first}\n2,{second}\n"):
                self.done(*words)
                self.assertEqual(self.values(words[1]), [first, second])

    def test_a_load_reads_a_file_that_quotes_every_field_as_an_import_does(self) -> None:
        self.write("P.csv", "id,v,n,w\n1,x,1,y\n2,,,\n")
        self.done("import", "G", "P.csv", "--type", "P.w=string")
        for key, name in (3, "P.csv"), (4, "other.csv"):
            self.write(name, f'"id","v","n","w"\n"{key}","","NA",""\n')
            self.done("load", "G", f"P={name}")
        self.write("P.csv", '"id","v","n","w"\n5,"",5,""\n')
        self.done("load", "G", "P=P.csv")
        self.assertEqual([self.values("G", name)[2:] for name in "vnw"], [[None, None, ""], [None, None, 5], [""] * 3])

    def test_a_load_does_not_take_the_quotes_of_an_earlier_file_for_its_own(self) -> None:
        self.write("P.csv", '"id","v"\n"1","x"\n"2",""\n')
        self.done("import", "G", "P.csv")
        for text in '"id","v"\n"3",""\n', 'id,v\n4,""\n5,\n':
            self.write("P.csv", text)
            self.done("load", "G", "P=P.csv")
        self.assertEqual(self.values("G"), ["x", None, None, "", None])

    def test_a_point_is_a_question_beside_a_decimal_comma_of_an_earlier_file(self) -> None:
        self.write("P.tsv", "id\tv\tx\n1\t5\t1,5\n2\t999\t2,25\n")
        self.done("import", "G", "P.tsv")
        self.write("P.tsv", "id\tv\tx\n1\t5\t1\n2\t1.001\t2\n")
        words = "import", "G", "P.tsv", "--mode", "sync", "--evolve"
        self.assertIn("P.v=int64{decimal:comma}", self.refused(4, *words).err)
        self.done(*words, "--type", "P.v=int64{decimal:comma}")
        self.assertEqual(self.values("G"), [5, 1001])

    def test_text_that_begins_like_a_code_is_refused_as_no_number(self) -> None:
        self.write("P.csv", "id,v\n1,66740\n")
        self.done("import", "G", "P.csv")
        self.write("P.csv", "id,v\n1,0066740 |\n")
        for command in "import", "load":
            self.assertNotIn("leading zeros", self.refused(4, command, "G", "P=P.csv", "--mode", "sync").err)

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
