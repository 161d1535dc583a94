#!/usr/bin/env python3
"""A column keeps its type and its values when later files or frames write them otherwise."""

import datetime
import math
import os
import signal
from typing import Any

import pandas
import pyarrow
import pyarrow.parquet
from support.program import ProgramTest, main

import support.package  # noqa: F401

import sluice  # noqa: E402


class LaterValues(ProgramTest):  # type: ignore[misc]
    def save(self, *cells: str, name: str = "P.csv", first: int = 1, delimiter: str = ",") -> None:
        rows = [("id", "v"), *enumerate(cells, first)]
        self.write(name, "".join(f"{key}{delimiter}{cell}\n" for key, cell in rows))

    def open_graph(self, graph: str) -> None:
        self.done("init", graph, "--open")
        self.done("query", graph, "CREATE CONSTRAINT FOR (p:P) REQUIRE p.id IS UNIQUE")

    def routes(self) -> list[list[str]]:
        """Makes three graphs of P.csv, and returns the command that syncs each."""
        self.done("import", "I", "P.csv")
        self.done("import", "T", "P.csv")
        self.open_graph("L")
        self.done("load", "L", ":P=P.csv")
        commands = [
            ["import", "I", "P.csv", "--evolve"],
            ["load", "T", "P=P.csv", "--evolve"],
            ["load", "L", ":P=P.csv"],
        ]
        return [[*words, "--mode", "sync"] for words in commands]

    def expect(self, graph: str, values: list[Any], name: str = "v") -> None:
        """Also compares which are floats, since 3 equals 3.0."""
        with sluice.Graph.open(self.path(graph)) as opened:
            stored = [value for value, in opened.query(f"MATCH (p:P) RETURN p.{name} ORDER BY p.id")]
        self.assertEqual(stored, values)
        self.assertEqual([isinstance(each, float) for each in stored], [isinstance(each, float) for each in values])

    def test_whole_floats_leave_integers_as_they_are(self) -> None:
        self.save("3", "4")
        for words in self.routes():
            self.write("P.csv", "id,v\n1.0,3.0\n2.0,\n3.0,12.0\n")
            self.done(*words)
            self.expect(words[1], [1, 2, 3], "id")
            self.expect(words[1], [3, None, 12])
            self.write("P.csv", "id;v\n1;3,0\n2;\n3;13,0\n")
            self.done(*words, "--decimal-comma")
            self.expect(words[1], [3, None, 13])

    def test_a_frame_of_whole_floats_leaves_integers_under_a_label(self) -> None:
        self.open_graph("L")
        with sluice.Graph.open(self.path("L")) as graph:
            graph.load({":P": pandas.DataFrame({"id": [1, 2], "v": [3, 4], "w": [5, 6]})})
            later = pandas.DataFrame({"id": [1.0, 2.0, 3.0], "v": [3, math.nan, 12], "w": [7.0, 7.5, 8.0]})
            graph.load({":P": later}, mode="upsert")
        self.expect("L", [1, 2, 3], "id")
        self.expect("L", [3, None, 12])
        self.expect("L", [7.0, 7.5, 8.0], "w")

    def test_a_float32_keeps_its_digits_as_a_float64(self) -> None:
        narrow = pyarrow.float32()
        columns = {"id": [1], "v": pyarrow.array([7.1], narrow), "w": pyarrow.array([[0.1]], pyarrow.list_(narrow))}
        pyarrow.parquet.write_table(pyarrow.table(columns), self.path("P.parquet"))
        self.init({"nodes": {"P": {"key": "id", "properties": {"id": "int64", "v": "float64", "w": "list<float64>"}}}})
        self.done("load", "G", "P=P.parquet")
        self.expect("G", [[0.1]], "w")
        self.done("import", "I", "P.parquet")
        self.open_graph("L")
        self.done("load", "L", ":P=P.parquet")
        for graph in "G", "I", "L":
            self.expect(graph, [7.1])

    def test_a_column_of_only_words_for_null_is_not_taken_for_text(self) -> None:
        self.open_graph("L")
        for words in ["import", "I", "P.csv"], ["load", "L", ":P=P.csv"]:
            self.save("NA", "NA")
            self.assertIn("add --null NA", self.refused(4, *words).err)
            self.done(*words, "--null", "NA")
            self.save("6", "NA")
            self.done(*words, "--mode", "sync", "--evolve")
            self.expect(words[1], [6, None])
        self.save("NA", "NA")
        self.done("import", "continents", "P.csv", "--type", "P.v=string")
        self.expect("continents", ["NA", "NA"])

    def test_a_column_of_only_nan_takes_the_type_of_its_first_values(self) -> None:
        self.done("init", "G", "--open")
        self.save("1")
        self.done("import", "T", "P.csv")
        for name, target in ("G", ":P"), ("T", "P"):
            with sluice.Graph.open(self.path(name)) as graph:
                for key, cell in (2, math.nan), (3, "text"):
                    graph.load({target: pandas.DataFrame({"id": [key], "v": [1], "w": [cell]})}, evolve=True)
        self.expect("G", [None, "text"], "w")
        self.expect("T", [None, None, "text"], "w")

    def test_a_load_by_type_asks_for_the_format_of_first_values(self) -> None:
        self.save("", "")
        by_import, by_type, _ = self.routes()
        self.save("31/01/2026", "")
        kind = "P.v=date{format:%d/%m/%Y}"
        self.assertIn(kind, self.refused(4, *by_type).err)
        for words in by_import, by_type:
            self.done(*words, "--type", kind)
            self.expect(words[1], [datetime.date(2026, 1, 31), None])

    def test_amounts_may_get_a_fixed_format_in_a_sync(self) -> None:
        self.save("1.5", "2.25")
        for words in self.routes():
            self.save("1.50", "3.25")
            self.assertIn("trailing zeros", self.refused(4, *words[:-1], "upsert").err)
            self.done(*words)
            self.expect(words[1], [1.5, 3.25])

    def test_accepted_zeros_do_not_admit_a_shorter_value(self) -> None:
        self.save("1.10", "1.11")
        self.done("import", "G", "P.csv")
        self.save("1.10", "1.11", "1.1")
        sync = "import", "G", "P.csv", "--mode", "sync", "--evolve"
        self.assertRegex(self.refused(4, *sync).err, "from 1 to 2 decimals.*confirm its guessed type with --type")
        self.done(*sync, "--type", "P.v=float64")
        self.save("1.10", "1.11", "1.1", "2")
        self.done(*sync)

    def test_a_version_is_refused_in_a_sync(self) -> None:
        self.save("1.9")
        for words in self.routes():
            self.save("1.10")
            self.assertIn("trailing zeros", self.refused(4, *words).err)

    def test_a_load_compares_the_decimals_of_all_its_files_and_chunks(self) -> None:
        self.save("1.25", first=0)
        self.done("import", "G", "P.csv")
        self.save("1.10", name="a.csv")
        self.save("1.1", name="b.csv", first=2)
        self.save("1.10", *["1.25"] * 2_000, "1.1")
        for inputs in ["P=a.csv", "P=b.csv"], ["P=P.csv"]:
            refusal = self.refused(4, "load", "G", *inputs, env={"SLUICE_TEST_CHUNK": "3000"})
            self.assertIn("P.v: some value would lose its trailing zeros", refusal.err)
        with sluice.Graph.open(self.path("G")) as graph, sluice.DistributedLoad(graph, 2) as load:
            parts = enumerate(["a.csv", "b.csv"])
            results = [sluice.stage(graph.path, load.ticket, number, {"P": self.path(name)}) for number, name in parts]
            with self.assertRaisesRegex(sluice.SluiceError, "trailing zeros"):
                load.commit(results)
        self.done("load", "G", "P=a.csv", "P=b.csv", "--type", "P.v=float64")
        self.expect("G", [1.25, 1.1, 1.1])

    def test_all_earlier_files_count_for_trailing_zeros(self) -> None:
        for number, (second, third) in enumerate([("1.10", "1.1"), ("1.1", "1.10")]):
            graphs = [f"{letter}{number}" for letter in "ITOL"]
            self.save("1.25")
            self.done("import", graphs[0], "P.csv")
            self.done("import", graphs[1], "P.csv")
            self.done("import", graphs[2], "P.csv", "--open")
            self.done("query", graphs[2], "CREATE (:P:Staff {id: 0, v: 2.75})")
            self.open_graph(graphs[3])
            self.done("load", graphs[3], ":P=P.csv")
            for command, graph, name in zip(["import", "load", "load", "load"], graphs, ["P", "P", ":P", ":P"]):
                words = command, graph, f"{name}=P.csv"
                self.save(second, first=2)
                self.done(*words)
                self.save(third, first=3)
                self.assertIn("--type 'P.v=float64'", self.refused(4, *words).err)
                self.done("export", graph, f"{graph}-export")
                self.done("import", f"{graph}-copy", f"{graph}-export")
                self.assertIn("trailing zeros", self.refused(4, command, f"{graph}-copy", f"{name}=P.csv").err)
                self.done(*words, "--type", "P.v=float64")

    def test_so_do_the_rows_of_a_first_file_after_its_sample(self) -> None:
        self.save(*["1.25"] * 11_000, "1.1")
        self.done("import", "G", "P.csv")
        self.save("1.10", first=0)
        self.assertIn("trailing zeros", self.refused(4, "import", "G", "P.csv").err)

    def test_a_sync_ends_the_spelling_of_earlier_files(self) -> None:
        self.save("12.50", "3.25")
        for words in self.routes():
            self.save("12.5", "4.25")
            self.done(*words)
            self.save("13.5")
            self.done(*words[:-1], "upsert")
            self.expect(words[1], [13.5, 4.25])

    def test_the_fractions_of_a_first_json_file_count_for_trailing_zeros(self) -> None:
        self.write("P.jsonl", '{"id":1,"v":1.1}\n{"id":2,"v":2.50}\n')
        self.done("import", "I", "P.jsonl")
        self.open_graph("L")
        self.done("load", "L", ":P=P.jsonl")
        self.save("1.10", first=3)
        for words in ["import", "I", "P.csv"], ["load", "I", "P=P.csv"], ["load", "L", ":P=P.csv"]:
            self.assertIn("trailing zeros", self.refused(4, *words, "--mode", "upsert").err)
            self.expect(words[1], [1.1, 2.5])
        self.done("import", "I", "P.csv", "--type", "P.v=float64")

    def test_a_sync_that_changes_no_row_records_its_spelling_once(self) -> None:
        self.save("1.10", "1.25")
        self.save("1.10", name="later.csv", first=3)
        for words, name in zip(self.routes(), ["P", "P", ":P"]):
            self.save("1.1", "1.25")
            self.done(*words)
            log = self.done("log", words[1]).out
            self.done(*words)
            self.assertEqual(self.done("log", words[1]).out, log)
            self.assertIn("trailing zeros", self.refused(4, "load", words[1], f"{name}=later.csv").err)

    def test_a_load_finds_the_columns_that_an_import_has_renamed(self) -> None:
        header = "id,Price: USD,km/h,Q:1"
        self.write("P.csv", f"{header}\n1,1.5,2,3\n")
        self.done("import", "T", "P.csv")
        self.done("import", "L", "P.csv", "--open")
        self.done("query", "L", "CREATE (:P:Staff {id: 0, `Price_ USD`: 0.5, km_h: 1, Q_1: 1})")
        for graph, name in ("T", "P"), ("L", ":P"):
            for number, flags in enumerate([[], ["--evolve"], ["--ignore-unknown"]]):
                self.write("P.csv", f"{header}\n1,{number}.5,{number},{number}\n")
                self.done("load", graph, f"{name}=P.csv", "--mode", "sync", *flags)
                for column, value in ("`Price_ USD`", number + 0.5), ("km_h", number), ("Q_1", number):
                    self.expect(graph, [value], column)
            self.write("P.csv", f"{header}\n2,2.50,2,3\n")
            self.assertIn("trailing zeros", self.refused(4, "load", graph, f"{name}=P.csv").err)
            self.write("P.csv", "id,km_h:itn\n2,2\n")
            self.assertIn("unknown type", self.refused(4, "load", graph, f"{name}=P.csv").err)

    def test_a_sync_may_return_to_the_format_of_the_first_file(self) -> None:
        nights = [("12.50", "3.10"), ("12.5", "3.1"), ("12.125", "3.1"), ("12.50", "3.20"), ("1.50", "3.10")]
        self.save(*nights[0])
        for words in self.routes():
            for cells in nights:
                self.save(*cells)
                self.done(*words)
            self.expect(words[1], [1.5, 3.1])

    def test_concurrent_loads_are_compared_for_trailing_zeros(self) -> None:
        switches = {"SLUICE_FAILPOINT": "prepare.after_plan=stop@1", "SLUICE_CHECK_READS": "1"}
        self.save("1.25")
        races = [("1.10", "1.1", 4), ("1.1", "1.10", 4), ("1.10", "2.20", 0), ("1.1", "1.125", 0)]
        for number, (slow, fast, code) in enumerate(races):
            graph = f"G{number}"
            self.done("import", graph, "P.csv")
            self.save(slow, name="slow.csv", first=2)
            self.save(fast, name="fast.csv", first=3)
            process = self.start("load", graph, "P=slow.csv", env=switches)
            self.addCleanup(process.kill)
            stopped = self.stopped_process(process)
            self.assertEqual(self.finish(self.start("load", graph, "P=fast.csv")).code, 0)
            os.kill(stopped, signal.SIGCONT)
            result = self.finish(process)
            self.assertEqual((result.code, "trailing zeros" in result.err), (code, code != 0), result.err)
            self.done("verify", graph)

    def test_so_are_branches(self) -> None:
        self.save("1.25")
        self.done("import", "G", "P.csv")
        for key, (branch, cell) in enumerate([("zero", "1.10"), ("short", "1.1"), ("long", "1.125")], 2):
            self.save(cell, name=f"{branch}.csv", first=key)
            self.done("load", "G", f"P={branch}.csv", "--branch", branch, "--create-branch")
        self.done("merge", "G", "short")
        self.done("merge", "G", "long")
        self.assertIn("spelling-lost", self.refused(4, "merge", "G", "zero").err)
        self.done("merge", "G", "zero", "--allow", "spelling-lost")
        self.expect("G", [1.25, 1.1, 1.1, 1.125])

    def test_so_is_the_last_of_many_columns(self) -> None:
        header = ",".join(["id", *(f"c{i}" for i in range(300))])
        for key, last in enumerate(["1.25", "1.10", "1.1"]):
            self.write(f"{key}.csv", f"{header}\n{key},{'2.25,' * 299}{last}\n")
        self.done("import", "G", "P=0.csv")
        self.done("load", "G", "P=1.csv")
        self.assertIn("P.c299", self.refused(4, "load", "G", "P=2.csv").err)

    def test_dates_in_json_are_found_under_a_label(self) -> None:
        def give(command: str, key: int, day: str, *flags: str) -> list[str]:
            self.write("P.jsonl", f'{{"id": {key}, "v": "{day}", "text": "31/12/2026"}}\n')
            return [command, command, ":P=P.jsonl", "--mode", "upsert", *flags]

        for command in "import", "load":
            self.open_graph(command)
            self.done("query", command, "CREATE (:P {id: 0, text: 'soon'})")
            self.assertIn("--date-format", self.run_program(*give(command, 1, "01/02/2026")).err)
            self.done(*give(command, 1, "31/01/2026"))
            self.done(*give(command, 2, "28/02/2026"))
            flags = ["--date-format", "%d/%m/%Y"] if command == "load" else []
            self.done(*give(command, 3, "01/03/2026", *flags))
            days = [datetime.date(2026, 1, 31), datetime.date(2026, 2, 28), datetime.date(2026, 3, 1)]
            self.expect(command, [None, *days])
            self.expect(command, ["soon", *["31/12/2026"] * 3], "text")

    def test_the_hint_for_a_later_zero_keeps_the_decimal_comma(self) -> None:
        self.save("1,1", delimiter=";")
        for words in self.routes():
            self.save("1,10", delimiter=";")
            self.assertIn("--type 'P.v=float64{decimal:comma}'", self.refused(4, *words).err)
            self.done(*words, "--type", "P.v=float64{decimal:comma}")

    def test_no_load_stores_numbers_as_text_after_a_single_word_for_null(self) -> None:
        self.save("NA")
        self.done("import", "G", "P.csv")
        self.done("import", "O", "P.csv", "--open")
        self.write("rows.csv", "2,5\n")
        self.save(*["NA"] * 11_000, "5", first=2)
        for graph in "G", "O":
            for words in ["P=P.csv"], ["P=P.csv", "--evolve"], ["P=rows.csv", "--no-header"]:
                self.assertIn("word-as-null", self.refused(4, "load", graph, *words).err)
        with sluice.Graph.open(self.path("G")) as opened, sluice.DistributedLoad(opened, 1) as load:
            result = sluice.stage(opened.path, load.ticket, 0, {"P": self.path("P.csv")})
            with self.assertRaisesRegex(sluice.SluiceError, "word-as-null"):
                load.commit([result])
        self.save("5", "ZA", first=2)
        self.done("load", "G", "P=P.csv")
        self.save("6", first=4)
        self.done("load", "G", "P=P.csv", "--type", "P.v=string")
        self.expect("G", ["NA", "5", "ZA", "6"])

    def test_no_load_rounds_the_first_vector_of_an_inferred_column(self) -> None:
        """The indexes of release 0.6.0 left such columns."""
        wide = [0.123456789012, 1.5]
        properties = {"id": "int64", "v": "vector<2>?"}
        schema = {"open": True, "nodes": {"P": {"key": "id", "properties": properties, "inferred": ["v"]}}}
        self.write("P.jsonl", f'{{"id": 1, "v": {wide}}}\n')
        self.save(f'"{wide}"')
        self.write("rows.csv", f'1,"{wide}"\n')
        pyarrow.parquet.write_table(pyarrow.table({"id": [1], "v": [wide]}), self.path("P.parquet"))
        inputs = [["P.jsonl"], ["P.csv"], ["P.parquet"], ["rows.csv", "--no-header"], ["P.jsonl", "--evolve"]]
        commands = [("load", *words) for words in inputs] + [("import", "P.jsonl")]
        for number, (command, file, *flags) in enumerate(commands):
            with self.subTest(command=command, file=file, flags=flags):
                self.init(schema, f"G{number}")
                self.done(command, f"G{number}", f"type:P={file}", *flags)
                self.expect(f"G{number}", [wide])

    def test_float32_keeps_such_a_column_unless_another_file_has_doubles(self) -> None:
        short, wide = [0.5, 1.5], [0.123456789012, 1.5]
        properties = {"id": "int64", "v": "vector<2>?"}
        schema = {"open": True, "nodes": {"P": {"key": "id", "properties": properties, "inferred": ["v"]}}}
        vectors = pyarrow.array([short], pyarrow.list_(pyarrow.float32(), 2))
        pyarrow.parquet.write_table(pyarrow.table({"id": [1], "v": vectors}), self.path("short.parquet"))
        pyarrow.parquet.write_table(pyarrow.table({"id": [2], "v": [wide]}), self.path("wide.parquet"))
        for command in "load", "import":
            for number, names in enumerate([["short"], ["short", "wide"], ["wide", "short"]]):
                graph = f"{command}{number}"
                self.init(schema, graph)
                self.done(command, graph, *(f"type:P={name}.parquet" for name in names))
                self.expect(graph, [short, wide][:len(names)])
                self.assertEqual("vector<2>" in self.done("schema", "show", graph).out, names == ["short"])

    def test_a_part_reads_words_for_null_as_a_load_does(self) -> None:
        self.save("Smith", "NULL")
        self.done("import", "G", "P.csv")
        self.save("NULL", name="a.csv", first=3)
        with sluice.Graph.open(self.path("G")) as graph, sluice.DistributedLoad(graph, 1) as load:
            load.commit([sluice.stage(graph.path, load.ticket, 0, {"P": self.path("a.csv")})])
        self.expect("G", ["Smith", None, None])

    def test_a_load_asks_about_a_point_however_late(self) -> None:
        self.init({"nodes": {"P": {"key": "id", "properties": {"id": "int64", "v": "float64"}}}})
        self.save(*["950"] * 12_000, "1.251", delimiter=";")
        self.assertIn("P.csv:12002: column v: the point", self.run_program("load", "G", "P=P.csv").err)
        self.save(*["1.251"] * 12_000, "0.5", delimiter=";")
        self.done("load", "G", "P=P.csv")


if __name__ == "__main__":
    main()
