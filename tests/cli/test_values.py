#!/usr/bin/env python3
"""A column has one type, and no conversion that nobody has stated makes different values equal."""

import datetime
import json
from typing import Any

import pandas
from support.program import ProgramTest, main

import support.package  # noqa: F401

import sluice  # noqa: E402

LAST, FIRST = datetime.date(2026, 1, 31), datetime.date(2026, 2, 1)
READ: list[tuple[str, list[str], list[Any]]] = [  # the delimiter, the cells, and their values
    (";", ["10,5", "9"], [10.5, 9.0]),
    (";", ["1.234,5", "12"], [1234.5, 12.0]),
    (";", ["1.012.000", "1.250"], [1012000, 1250]),
    (";", ["1 234", "12"], [1234, 12]),
    (";", ["1.251", "0.5"], [1.251, 0.5]),
    (",", ["1.251", "980"], [1.251, 980.0]),
    (",", ['"1,234"', "12"], [1234, 12]),
    (",", ['"1,2"', '"3,4"'], ["1,2", "3,4"]),
    (",", ['"101,102"', '"99,000"'], [101102, 99000]),
    (",", ["31/01/2026", "01/02/2026"], [LAST, FIRST]),
    (",", ["31/01/2026", "2026-02-01"], [LAST, FIRST]),
    (",", ["1/31/2026", "2/1/2026"], [LAST, FIRST]),
    (",", ["31 Jan 2026", "1 Feb 2026"], [LAST, FIRST]),
    (",", ["31/01/26", "01/02/26"], ["31/01/26", "01/02/26"]),
    (",", ["40 ", " 9"], [40, 9]),
    (",", ["a ", "b"], ["a ", "b"]),
    (",", ["40", "#N/A", "-", "None", "#DIV/0!"], [40, None, None, None, None]),
    (",", ["NULL", "\\N", '"NULL"', "NA", "x"], [None, None, "NULL", "NA", "x"]),
    (",", ["555 123 456", "555 123 457"], ["555 123 456", "555 123 457"]),
    (",", ["2024.1.5", "2024.01.05"], ["2024.1.5", "2024.01.05"]),
    (",", ["Up", "42"], ["Up", "42"]),
    (",", ["unknown", "Up", "42"], ["unknown", "Up", "42"]),
    (",", ["unknown", "12a", "42"], ["unknown", "12a", "42"]),
    (",", ["02134", "unknown", "10115"], ["02134", "unknown", "10115"]),
    (",", ["unknown", "unknown"], ["unknown", "unknown"]),
    (",", ["02134", "10115"], ["02134", "10115"]),
    (",", ["47.30", "1.25"], [47.3, 1.25]),
]
REFUSED = [  # the delimiter, the cells, and the cause
    (",", ["1.1", "1.10"], "trailing zeros"),
    (",", ["9", "unknown", "40"], "--null unknown"),
    (",", ["$9", "unknown", "$40"], "--null unknown"),
    (",", ["31/01/2026", "missing", "28/02/2026"], "--null missing"),
    (";", ["9,5", "unknown"], "--null unknown"),
    (",", ["TBD", "2026-01-31", "missing"], "--null TBD"),
    (",", ["1412.6980", "1501.01230"], "trailing zeros"),
    (",", ["12345678901234567.89"], "more digits"),
    (",", ["4.00638E+12", "4006381333931"], "a spreadsheet has rounded"),
    (",", ["01/02/2026", "03/04/2026"], "day or with the month"),
    (";", ["1.251", "980"], "separate thousands"),
    (";", ["1,251", "980"], "separate thousands"),
]


class Values(ProgramTest):  # type: ignore[misc]
    graphs = 0

    def save(self, cells: list[str], delimiter: str = ",", name: str = "P.csv") -> None:
        rows = [("id", "v"), *enumerate(cells, 1)]
        self.write(name, "".join(f"{key}{delimiter}{cell}\n" for key, cell in rows))

    def values(self, graph: str = "G") -> list[Any]:
        with sluice.Graph.open(self.path(graph)) as opened:
            return [value for value, in opened.query("MATCH (p:P) RETURN p.v ORDER BY p.id")]

    def first_writes(self) -> list[list[str]]:
        """The ways to store P.csv without a schema, each with a new graph as its second word."""
        self.graphs += 1
        self.done("init", f"L{self.graphs}", "--open")
        return [["import", f"I{self.graphs}", "P.csv", "--strict"], ["load", f"L{self.graphs}", ":P=P.csv", "--strict"]]

    def test_an_import_and_a_load_by_label_read_a_column_alike(self) -> None:
        for delimiter, cells, wanted in READ:
            self.save(cells, delimiter)
            for words in self.first_writes():
                with self.subTest(words[0], cells=cells):
                    self.done(*words)
                    found = self.values(words[1])
                    self.assertEqual((found, list(map(str, found))), (wanted, list(map(str, wanted))))

    def test_a_doubtful_column_is_refused_until_its_type_is_stated(self) -> None:
        for delimiter, cells, cause in REFUSED:
            self.save(cells, delimiter)
            for words in self.first_writes():
                with self.subTest(words[0], cells=cells):
                    result = self.run_program(*words)
                    self.assertNotEqual(result.code, 0)
                    self.assertIn(cause, result.err)
                    self.done(*words, "--type", "P.v=string")
                    self.assertEqual(self.values(words[1]), cells)

    def test_a_format_that_was_found_settles_later_files(self) -> None:
        self.save(["31/01/2026"])
        self.done("import", "G", "P.csv")
        for words in ["import", "G", "P.csv"], ["load", "G", "P=P.csv"]:
            self.save(["02/02/2026", "31/01/2026"])
            self.done(*words, "--mode", "sync")
            self.save(["01/02/2026"])
            self.done(*words, "--mode", "upsert")
            self.assertEqual(self.values(), [FIRST, LAST])
            self.save(["01/22/2026"])
            self.refused(4, *words, "--mode", "upsert")

    def test_an_import_by_label_remembers_the_order_of_dates(self) -> None:
        self.done("init", "G", "--open")
        self.done("query", "G", "CREATE CONSTRAINT FOR (p:P) REQUIRE p.id IS UNIQUE")
        self.save(["31/01/2026"])
        self.done("import", "G", ":P=P.csv")
        upsert = ["import", "G", ":P=P.csv", "--mode", "upsert"]
        self.save(["01/02/2026", "01/02/2026"])
        self.done(*upsert)
        self.save(["03/01/2026", "01/31/2026"])
        self.refused(4, *upsert)
        self.assertIn("another format", self.refused(4, *upsert, "--on-error", "skip").err)
        self.assertEqual(self.values(), [FIRST, FIRST])

    def test_a_remembered_decimal_comma_does_not_apply_between_commas(self) -> None:
        self.save(["10,5"], ";")
        self.done("import", "G", "P.csv")
        self.save(["1.251"])
        self.done("import", "G", "P.csv", "--mode", "sync")
        self.assertEqual(self.values(), [1.251])

    def test_the_rows_after_the_sample_decide_too(self) -> None:
        self.save(["01/01/2026"] * 10_000 + ["01/31/2026"])
        self.done("import", "G", "P.csv")
        self.assertEqual(self.values()[-1], LAST)
        self.save(["1.5"] * 10_000 + ["1.50"])
        self.assertIn("spelling-lost", self.run_program("import", "H", "P.csv", "--strict").err)

    def test_a_later_version_is_refused_among_inferred_floats(self) -> None:
        self.save(["1.1"])
        self.done("import", "G", "P.csv")
        self.save(["1.1", "1.10"])
        self.assertIn("spelling-lost", self.run_program("import", "G", "P.csv", "--mode", "sync", "--strict").err)
        self.assertEqual(self.values(), [1.1])

    def test_a_short_value_among_long_measurements_is_no_version(self) -> None:
        self.save(["890.368980", "0.5"])
        self.done("import", "G", "P.csv")
        self.done("load", "G", "P=P.csv", "--mode", "sync")
        self.assertEqual(self.values(), [890.36898, 0.5])

    def test_a_late_short_value_among_long_measurements_costs_no_second_pass(self) -> None:
        self.save(["890.368980"] * 200_000)
        self.done("import", "G", "P.csv")
        self.save(["890.368980"] * 200_000 + ["0.5"])
        self.assertNotIn("reading all rows", self.done("import", "G", "P.csv", "--mode", "sync", "--evolve").err)

    def test_a_load_refuses_a_version_among_inferred_floats(self) -> None:
        self.save(["1.1"])
        self.done("import", "G", "P.csv")
        self.init({"nodes": {"P": {"key": "id", "properties": {"id": "int64", "v": "float64"}}}}, "D")
        self.save(["1.1", "1.10"])
        self.done("load", "D", "P=P.csv")
        load = ["load", "G", "P=P.csv", "--mode", "sync"]
        for flags in [], ["--evolve"]:
            self.assertIn("trailing zeros", self.refused(4, *load, *flags).err)
        self.assertEqual(self.values(), [1.1])
        for flags in ["--type", "P.v=float64"], ["--allow", "spelling-lost"]:
            self.done(*load, *flags)
            self.assertEqual(self.values(), [1.1, 1.1])
        self.save(["47.30", "1.25"])
        self.done("import", "prices", "P.csv")
        self.done("load", "prices", *load[2:])
        self.assertEqual(self.values("prices"), [47.3, 1.25])

    def test_a_version_is_refused_after_one_that_has_lost_its_zero(self) -> None:
        for words in self.first_writes():
            self.save(["1.10", "1.25"])
            self.done(*words)
            graph, name = words[1], "P=P.csv"
            self.write("P.csv", "id,v\n3,1.1\n")
            for command in "import", "load":
                self.assertIn("trailing zeros", self.refused(4, command, graph, name).err)
            self.done("load", graph, name, "--type", "P.v=float64")
            self.write("P.csv", "id,v\n4,2.75\n5,2.50\n")
            self.done("load", graph, name)
            self.assertEqual(self.values(graph), [1.1, 1.25, 1.1, 2.75, 2.5])

    def test_such_a_version_is_refused_after_the_sample_too(self) -> None:
        self.write("P.csv", "id,v\n0,1.10\n")
        self.done("import", "G", "P.csv")
        self.save(["1.25"] * 11000 + ["1.1"])
        self.assertIn("trailing zeros", self.refused(4, "import", "G", "P.csv").err)
        self.save(["1.1", "1.25"])
        self.done("import", "G", "P.csv", "--mode", "sync")
        self.assertEqual(self.values(), [1.1, 1.25])

    def test_numbers_after_a_single_word_for_null_are_not_stored_as_text(self) -> None:
        for words in self.first_writes():
            self.save(["NA"])
            self.done(*words)
            self.write("P.csv", "id,v\n2,5\n")
            self.assertIn("word-as-null", self.refused(4, *words).err)
            self.write("P.csv", "id,v\n2,ZA\n")
            self.done(*words)
            self.write("P.csv", "id,v\n3,5\n")
            self.done(*words, "--type", "P.v=string")
            self.assertEqual(self.values(words[1]), ["NA", "ZA", "5"])

    def test_the_name_of_a_column_can_show_that_it_may_hold_lists(self) -> None:
        for name in "tag_ids", "ParentIds":
            self.write("P.csv", f'id,{name},list_price,bids\n1,"1,200","1,200","1,200"\n')
            for words in self.first_writes():
                self.assertIn("the items of a list", self.run_program(*words).err)
                self.done(*words, "--type", f"P.{name}=string")
                statement = f"MATCH (p:P) RETURN p.{name}, p.list_price, p.bids"
                found = self.done("query", words[1], statement, "--format", "csv")
                self.assertEqual(found.out.splitlines()[1], '"1,200",1200,1200')

    def test_forgetting_an_import_declares_no_type(self) -> None:
        self.save(["10115"])
        self.done("import", "G", "P.csv", "--plan-out", "plan.json")
        self.done("import", "planned", "--plan", "plan.json")
        self.done("imports", "forget", "planned", "P")
        self.done("export", "planned", "out")
        self.done("import", "copy", "out")
        self.save(["02134"])
        for graph in "planned", "copy":
            for command in "load", "import":
                self.assertIn("leading zeros", self.refused(4, command, graph, "P=P.csv", "--mode", "upsert").err)
            self.assertEqual(self.values(graph), [10115])

    def test_a_leading_zero_is_refused_unless_somebody_has_declared_the_number(self) -> None:
        self.save(["10115"])
        self.done("import", "G", "P.csv")
        self.done("import", "O", "P.csv", "--open")
        self.init({"nodes": {"P": {"key": "id", "properties": {"id": "int64", "v": "int64"}}}}, "D")
        self.done("import", "D", "P.csv")
        self.save(["02134"], name="other.csv")
        self.write("other.jsonl", json.dumps({"id": 1, "v": "02134"}) + "\n")
        self.write("key.csv", "id,v\n001,5\n")
        for graph, command in ("G", "import"), ("G", "load"), ("O", "import"), ("O", "load"):
            for name in "other.csv", "other.jsonl", "key.csv":
                with self.subTest(command, graph=graph, name=name):
                    said = self.refused(4, command, graph, f"P={name}", "--mode", "upsert").err
                    self.assertIn("leading zeros", said)
                    self.assertEqual(self.values(graph), [10115])
        self.done("load", "G", "P=other.csv", "--mode", "upsert", "--type", "P.v=int64")
        self.done("import", "D", "P=other.csv", "--mode", "upsert")
        self.assertEqual(self.values() + self.values("D"), [2134, 2134])

    def test_an_edited_export_keeps_its_leading_zero_or_is_refused(self) -> None:
        self.save(["10115"])
        self.done("import", "G", "P.csv")
        self.done("export", "G", "out", "--format", "csv")
        self.write("out/P.csv", self.read("out/P.csv").replace("10115", "01234"))
        self.assertIn("leading zeros", self.run_program("import", "H", "out").err)

    def test_a_stated_type_is_remembered(self) -> None:
        self.save(["10115"])
        self.done("import", "G", "P.csv", "--type", "P.v=string")
        self.assertIn("--type 'P.v=string'", self.done("imports", "show", "G").out)
        self.save(["NULL", "02134"])
        self.done("import", "G", "P.csv", "--mode", "sync")
        self.assertEqual(self.values(), ["NULL", "02134"])

    def test_a_stated_type_must_fit(self) -> None:
        self.save(["1"])
        self.done("import", "G", "P.csv")
        self.done("init", "O", "--open")
        for words in ["import", "G", "P.csv"], ["load", "G", "P=P.csv"], ["load", "O", ":P=P.csv"]:
            for item in "P.w=string", "Q.v=string", "P.v=text?", "v=string":
                self.refused(2, *words, "--type", item)
        for words in ["import", "G", "P.csv"], ["load", "G", "P=P.csv"]:
            self.refused(4, *words, "--mode", "upsert", "--type", "P.v=string")

    def test_a_type_can_be_stated_for_json_and_frames(self) -> None:
        self.write("P.jsonl", '{"id": 1, "v": 10115}\n')
        sources: list[Any] = [self.path("P.jsonl"), pandas.DataFrame({"id": [1], "v": [10115]})]
        for number, source in enumerate(sources):
            sluice.import_graph(self.path(f"I{number}"), {"P": source}, type={"P.v": "string"})
            self.done("init", f"L{number}", "--open")
            with sluice.Graph.open(self.path(f"L{number}")) as graph:
                graph.load({":P": source}, type="P.v=string")
            self.assertEqual(self.values(f"I{number}") + self.values(f"L{number}"), ["10115", "10115"])

    def test_the_files_of_a_label_share_the_type_of_a_column(self) -> None:
        self.done("init", "G", "--open")
        self.write("a.csv", "id,v\n1,42\n")
        self.write("b.csv", "id,v\n2,Up\n")
        self.done("load", "G", ":P=a.csv", ":P=b.csv")
        self.assertEqual(self.values(), ["42", "Up"])

    def test_several_words_can_be_null(self) -> None:
        self.save(["1", "Indef.", "tbd"])
        self.done("import", "G", "P.csv", "--null", "Indef.", "--null", "tbd")
        self.done("import", "G", "P.csv", "--mode", "sync")
        self.assertEqual(self.values(), [1, None, None])

    def test_a_placeholder_makes_no_text_of_later_numbers(self) -> None:
        self.save(["unknown"])
        for words in self.first_writes():
            self.done(*words)
        for cells in ["9", "40"], ["unknown", "9", "40"]:
            self.save(cells)
            for words in ["import", "I1", "P.csv"], ["load", "I1", "P=P.csv"], ["load", "L1", ":P=P.csv"]:
                with self.subTest(words=words, cells=cells):
                    self.assertIn("word-as-null", self.refused(4, *words, "--mode", "overwrite").err)
        self.assertEqual(self.values("I1") + self.values("L1"), ["unknown", "unknown"])
        for cells, flags in (["Up", "42"], []), (["9", "40"], ["--type", "P.v=string"]):
            self.save(cells)
            for words in ["import", "I1", "P.csv"], ["load", "I1", "P=P.csv"], ["load", "L1", ":P=P.csv"]:
                self.done(*words, "--mode", "overwrite", *flags)
                self.assertEqual(self.values(words[1]), cells)

    def test_a_placeholder_after_the_sample_is_refused_too(self) -> None:
        self.save(["$9"] * 10_000 + ["unknown"])
        for words in self.first_writes():
            self.assertIn("--null unknown", self.refused(4, *words).err)
            self.done(*words, "--null", "unknown")
            self.assertEqual(self.values(words[1])[-2:], [9, None])

    def test_a_placeholder_that_a_statement_stored_makes_no_text_of_numbers(self) -> None:
        self.done("init", "G", "--open")
        self.done("query", "G", "CREATE (:P {id: -1, v: 'unknown'}), (:P {id: 0, v: 'N/A'})")
        self.save(["7"])
        for command, name in ("load", ":P"), ("load", "P"), ("import", ":P"), ("import", "P"):
            with self.subTest(command, name=name):
                self.assertIn("word-as-null", self.refused(4, command, "G", f"{name}=P.csv").err)
        for graph in "stated", "title":
            self.done("backup", "G", graph)
        self.done("load", "stated", ":P=P.csv", "--type", "P.v=string")
        self.done("query", "title", "MATCH (p:P {id: 0}) SET p.v = 'Up'")
        self.done("load", "title", ":P=P.csv")
        self.done("query", "G", "MATCH (p:P) REMOVE p.v")
        self.done("load", "G", ":P=P.csv")
        self.assertEqual([self.values(graph)[-1] for graph in ("stated", "title", "G")], ["7", "7", 7])

    def test_a_placeholder_makes_no_text_of_json_numbers(self) -> None:
        self.write("P.jsonl", '{"id": 1, "v": "unknown"}\n{"id": 2, "v": 9}\n')
        self.assertIn("write null in the file", self.refused(4, "import", "G", "P.jsonl").err)
        self.done("import", "G", "P.jsonl", "--type", "P.v=string")
        self.assertEqual(self.values(), ["unknown", "9"])
        for command in "load", "import":
            self.done("init", command, "--open")
            self.done(command, command, ":P=P.jsonl")
            self.assertEqual(self.values(command), ["unknown", 9])

    def test_a_file_that_quotes_every_field_has_quoted_nulls(self) -> None:
        for text, wanted in ('"id","v"\n"1",""\n"2","x"\n', [None, "x"]), ('"id","v"\n"1",""\n"2",\n', ["", None]):
            self.write("P.csv", text)
            for words in self.first_writes():
                self.done(*words)
                self.assertEqual(self.values(words[1]), wanted)

    def test_a_word_for_null_is_no_node_and_no_reference(self) -> None:
        self.write("goals.csv", "from,to,minute\nSalas,Chile,44\nNA,Fiji,NA\n")
        self.assertIn("word-as-null", self.run_program("import", "G", "goals.csv", "--strict").err)
        self.write("P.csv", "id,v\na,NULL\nb,a\n")
        self.done("import", "G", "P.csv", "--link", "P.v=P", "--strict")
        self.done("import", "G", "P.csv", "--mode", "upsert", "--strict")
        self.assertEqual(self.values(), [None, "a"])
        self.assertEqual(len(self.rows("P_v")), 1)

    def test_a_load_of_another_file_reads_the_words_for_null_of_its_type(self) -> None:
        self.save(["NULL", "a"])
        self.done("import", "G", "P.csv")
        self.save(["b", "\\N"], name="other.csv")
        self.done("load", "G", "P=other.csv", "--mode", "upsert")
        self.assertEqual(self.values(), ["b", None])

    def test_a_format_that_was_found_gets_a_note(self) -> None:
        self.save(['"1,200"'])
        for words in self.first_writes():
            self.assertIn("P.v is read as int64{thousands:comma}", self.done(*words).err)

    def test_a_decimal_comma_holds_only_for_the_files_that_show_it(self) -> None:
        self.write("a.csv", "id;v\n1;10,5\n")
        self.write("b.csv", "id,v\n2,1.125\n")
        self.done("init", "L", "--open")
        self.done("import", "G", "P=a.csv", "P=b.csv")
        self.done("load", "L", ":P=a.csv", ":P=b.csv")
        self.assertEqual((self.values(), self.values("L")), ([10.5, 1.125], [10.5, 1.125]))
        self.done("import", "H", "P=a.csv")
        self.write("other.csv", "id;v\n1;3.500\n")
        self.assertIn("separate thousands", self.run_program("import", "H", "P=other.csv", "--mode", "upsert").err)

    def test_a_point_is_questioned_beside_a_column_with_a_decimal_comma(self) -> None:
        for text in "id|w|v\n1|10,5|1.251\n2|3,5|950\n", "id\tv\tw\n1\t1.251\t10,5\n2\t950\t3,5\n":
            self.write("P.csv", text)
            for words in self.first_writes():
                self.assertIn("separate thousands", self.run_program(*words).err)
                self.done(*words, "--type", "P.v=int64{decimal:comma}")
                self.assertEqual(self.values(words[1]), [1251, 950])
        self.save(["1.251", "950"], "\t")
        for words in self.first_writes():
            self.done(*words)
            self.assertEqual(self.values(words[1]), [1.251, 950.0])

    def test_thousands_are_questioned_under_another_delimiter(self) -> None:
        self.save(['"1,200"'])
        self.done("import", "G", "P.csv")
        self.save(["1,250"], ";")
        self.assertIn("separate thousands", self.run_program("import", "G", "P.csv", "--mode", "sync").err)

    def test_each_label_of_a_file_has_its_own_format(self) -> None:
        self.write("n.csv", ":LABEL,id:ID,v\nP,1,31/01/2026\nB,2,01/31/2026\n")
        self.done("import", "G", "n.csv")
        self.write("n.csv", ":LABEL,id:ID,v\nP,1,01/02/2026\nB,2,01/31/2026\n")
        self.done("import", "G", "n.csv", "--mode", "sync")
        self.assertEqual(self.values(), [FIRST])

    def test_skipping_rows_does_not_hide_another_format(self) -> None:
        self.save(["31/01/2026"])
        self.done("import", "G", "P.csv")
        self.save(["02/01/2026", "01/31/2026"])
        skipping = ["--mode", "upsert", "--on-error", "skip"]
        for words in ["import", "G", "P.csv"], ["load", "G", "P=P.csv"]:
            self.assertIn("another format", self.refused(4, *words, *skipping).err)
        self.save(["01/02/2026", "31/01/2026", "01/31/2026", "never"])
        self.assertIn("--date-format '%d/%m/%Y'", self.refused(4, "load", "G", "P=P.csv", *skipping).err)
        self.run_program("load", "G", "P=P.csv", *skipping, "--date-format", "%d/%m/%Y")
        self.assertEqual(self.values(), [FIRST, LAST])

    def test_a_key_is_neither_shortened_nor_null(self) -> None:
        self.write("P.csv", "id,v\n1.1,a\n")
        self.done("import", "G", "P.csv", "--key", "P=id")
        self.done("init", "L", "--open")
        self.done("query", "L", "CREATE CONSTRAINT FOR (p:P) REQUIRE p.id IS UNIQUE")
        self.done("load", "L", ":P=P.csv")
        self.write("P.csv", "id,v\n1.10,b\n")
        for words in ["import", "G", "P.csv"], ["load", "L", ":P=P.csv"]:
            self.assertIn("spelling-lost", self.refused(4, *words, "--mode", "upsert").err)
        self.write("Q.csv", "id,v\n1,a\n-,b\n")
        self.done("query", "L", "CREATE CONSTRAINT FOR (q:Q) REQUIRE q.id IS UNIQUE")
        for words in ["import", "G", "Q.csv"], ["load", "L", ":Q=Q.csv"]:
            self.done(*words)
            self.assertEqual(sorted(row["id"] for row in self.rows("Q", words[1])), ["-", "1"])

    def test_stored_values_under_a_label_keep_their_reading(self) -> None:
        self.done("init", "G", "--open")
        self.done("query", "G", "CREATE CONSTRAINT FOR (p:P) REQUIRE p.id IS UNIQUE")
        self.done("query", "G", "CREATE (:P {id: 1, v: '10,5', w: ''}), (:P {id: 2, v: 3, w: 'x'})")
        self.write("P.csv", '"id";"v";"w"\n"1";"10,5";""\n"2";"3";"x"\n')
        self.assertIn("nothing to do", self.done("load", "G", ":P=P.csv", "--mode", "sync").out)

    def test_stored_text_without_a_guess_keeps_words_for_null(self) -> None:
        self.done("init", "G", "--open")
        self.done("query", "G", "CREATE (:P {id: -1}), (:P {id: 0, v: 'Smith'})")
        self.save(["NULL"])
        self.done("load", "G", ":P=P.csv")
        self.assertEqual(self.values(), [None, "Smith", "NULL"])

    def guess(self, cells: list[str]) -> list[str]:
        """Graphs with these values, whose types are guessed, but which have no record of an import."""
        self.save(cells)
        self.done("import", "forgotten", "P.csv")
        self.done("imports", "forget", "forgotten", "P")
        self.done("export", "forgotten", "out", "--format", "csv")
        self.done("import", "exported", "out")
        self.done("import", "opened", "P.csv", "--open")
        self.done("imports", "forget", "opened", "P")
        self.done("init", "inferred", "--infer", "P=P.csv")
        self.done("load", "inferred", "P=P.csv")
        self.write("shown.json", self.done("schema", "show", "inferred").out.replace('"v":', '"w": "bool?", "v":'))
        self.done("schema", "apply", "inferred", "shown.json")
        return ["forgotten", "exported", "opened", "inferred"]

    def test_a_guessed_number_refuses_codes_and_versions_without_a_record(self) -> None:
        graphs = self.guess(["1.1"])
        refused = {"1,02134": "leading zeros", "001,5": "leading zeros", "1,1.10": "trailing zeros"}
        refused |= {"12E3,5": "a code", "+1,5": "a code"}
        for row, cause in refused.items():
            self.write("later.csv", f"id,v\n{row}\n")
            for graph in graphs:
                for command in "import", "load":
                    with self.subTest(command, graph=graph, row=row):
                        self.assertIn(cause, self.refused(4, command, graph, "P=later.csv", "--mode", "upsert").err)
        self.assertEqual([self.values(graph) for graph in graphs], [[1.1]] * len(graphs))

    def test_a_schema_file_that_changes_a_type_declares_it(self) -> None:
        self.save(["1"])
        self.done("init", "G", "--infer", "P=P.csv")
        self.write("s.json", self.done("schema", "show", "G").out.replace('"v": "int64"', '"v": "float64"'))
        self.done("schema", "apply", "G", "s.json")
        self.save(["01.10", "2"])
        self.done("load", "G", "P=P.csv")
        self.assertEqual(self.values(), [1.1, 2.0])

    def test_guessed_text_reads_words_for_null_without_a_record(self) -> None:
        self.save(["Smith", "NULL"])
        for words in self.first_writes():
            self.done(*words)
        self.done("imports", "forget", "I1", "P")
        self.write("later.csv", "id,v\n3,NULL\n")
        for graph in "I1", "L1":
            self.done("load", graph, "P=later.csv")
            self.assertEqual(self.values(graph), ["Smith", None, None])

    def test_a_label_remembers_the_decimals_of_its_first_file(self) -> None:
        for graph, first, status in ("versions", "1.1", 4), ("prices", "1.25", 0):
            self.done("init", graph, "--open")
            self.save([first])
            self.done("load", graph, ":P=P.csv")
            self.save(["1.10"])
            self.assertEqual(self.run_program("load", graph, ":P=P.csv").code, status)

    def test_a_load_judges_each_float_however_late(self) -> None:
        self.save(["1.25"])
        self.done("import", "G", "P.csv")
        for cells, cause in (
            (["1.5"] * 12_000 + ["1.10"], "P.csv:12002: .*trailing zeros"),
            (["1.10"] * 12_000 + ["1.1"], "P.csv:12002: .*trailing zeros"),
            (["0.12345678901234567890123"], "rounded"),
        ):
            self.save(cells)
            self.assertRegex(self.refused(4, "load", "G", "P=P.csv", "--mode", "sync").err, cause)

    def test_a_widened_float32_keeps_its_digits(self) -> None:
        properties = {"id": "int64", "v": "float32"}
        self.init({"nodes": {"P": {"key": "id", "properties": properties, "checks": {"v": {"max": 7.1}}}}})
        self.save(["7.1", "2.2"])
        self.done("load", "G", "P=P.csv")
        self.done("branch", "create", "G", "narrow")
        self.done("query", "G", "MATCH (p:P {id: 2}) SET p.v = 2.7 CREATE (:P {id: 3, v: 5.1})", "--branch", "narrow")
        self.write("wide.csv", "id,v\n4,0.123456789012\n")
        self.done("load", "G", "P=wide.csv", "--evolve")
        self.assertEqual(self.values(), [7.1, 2.2, 0.123456789012])
        self.done("merge", "G", "narrow")
        self.assertEqual(self.values(), [7.1, 2.7, 5.1, 0.123456789012])

    def test_quoted_nulls_that_were_found_are_examined_again(self) -> None:
        self.write("P.csv", '"id","v"\n"1",""\n')
        self.done("import", "G", "P.csv")
        self.assertIn("nothing to do", self.done("import", "G", "P.csv", "--mode", "sync").out)
        self.write("P.csv", 'id,v\n1,""\n2,\n')
        self.done("import", "G", "P.csv", "--mode", "sync")
        self.assertEqual(self.values(), ["", None])

    def test_a_stated_integer_does_not_become_a_version(self) -> None:
        self.save(["1"])
        self.done("import", "G", "P.csv", "--type", "P.v=int32")
        self.save(["1.10", "1.1"])
        self.assertIn("spelling-lost", self.refused(4, "import", "G", "P.csv", "--mode", "sync", "--evolve").err)

    def test_a_declared_text_property_keeps_words_for_null(self) -> None:
        self.init({"nodes": {"P": {"key": "id", "properties": {"id": "int64", "v": "string?"}}}})
        self.save(["NULL", "10,5"], ";")
        self.done("import", "G", "P.csv")
        self.assertEqual(self.values(), ["NULL", "10,5"])


if __name__ == "__main__":
    main()
