"""An export as CSV marks the cells that a spreadsheet would run, and every way to load it gives the stored text."""

import contextlib
import csv
import gzip
import shutil
import sys
from pathlib import Path

from support.program import main

import support.package  # noqa: F401

sys.path.insert(0, str(Path(__file__).parents[1] / "serve"))
from gateway import ApiTest  # noqa: E402

import sluice  # noqa: E402
import sluice.dask  # noqa: E402

SCHEMA = {"nodes": {"P": {"key": "text", "properties": {"text": "string"}}}, "edges": {"E": {"from": "P", "to": "P"}}}
MARKED = ["=1+2", " =A1", "\t=A1", "@SUM(A1)", "-2+LOG10 (5)", "+cmd|'/c calc'!A0", "'=1", "''@ada", "'-5"]
UNMARKED = ["+1 (555) 010-2030", "+47-555", "@ada", "-5", "-", "a=b", "'tis", "NULL", "\\N"]
TEXTS = sorted(MARKED + UNMARKED)


def read_column(path: str) -> list[str]:
    with open(path, newline="") as file:
        return sorted(row[0] for row in list(csv.reader(file))[1:])


class TextMarks(ApiTest):
    def setUp(self) -> None:
        super().setUp()
        self.enterContext(contextlib.chdir(self.folder))
        with sluice.Graph.create("source", SCHEMA) as source:
            source.load({"P": [{"text": text} for text in TEXTS], "E": [{"from": "=1+2", "to": "'=1"}]},
                        allow="keys-padded")
        self.done("export", "./source", "out")
        self.graph = self.enterContext(sluice.Graph.create("G", SCHEMA))

    def assert_restored(self) -> None:
        """Also empties the graph for the next load."""
        self.assertEqual(sorted(self.graph.to_arrow("P")["text"].to_pylist()), TEXTS)
        self.graph.query("MATCH (p:P) DETACH DELETE p")

    def test_only_cells_that_would_run_or_look_marked_get_a_mark(self) -> None:
        self.assertEqual(read_column("out/P.csv"), sorted(["'" + text for text in MARKED] + UNMARKED))
        self.assertEqual(read_column("out/E.csv"), ["'=1+2"])

    def test_an_import_removes_the_marks(self) -> None:
        self.done("export", "./source", "wider", "--spreadsheet")
        self.assertIn("'+47-555", read_column("wider/P.csv"))
        for directory in "out", "wider":
            self.done("import", f"./{directory}-graph", directory)
            self.assertEqual(self.content(f"./{directory}-graph"), self.content("./source"))

    def test_every_route_of_a_load_removes_the_marks(self) -> None:
        for flags in (), ("--evolve",):
            self.done("load", "./G", "P=out/P.csv", "E=out/E.csv", *flags)
            self.assert_restored()
        self.graph.load({"P": "out/P.csv"})
        self.assert_restored()
        sluice.dask.load(self.graph, {"P": ["out/P.csv"]}, client="sync")
        self.assert_restored()
        self.configure_api("G")
        self.serve()
        sent = self.finish(self.start("load", self.url(), "P=out/P.csv", env={"SLUICE_TOKEN": "G-admin"}))
        self.assertEqual(sent.code, 0, sent.err)
        self.assert_restored()
        with sluice.connect(self.url(), token="G-admin") as remote:
            remote.load({"P": "out/P.csv"})
        self.assert_restored()

    def test_a_compressed_file_and_a_label_lose_the_marks_too(self) -> None:
        Path("out/P.csv.gz").write_bytes(gzip.compress(Path("out/P.csv").read_bytes()))
        self.done("init", "open", "--open")
        self.done("load", "./open", ":P=out/P.csv.gz")
        self.assertLessEqual(set(MARKED), {row["text"] for row in self.rows("P", "./open")})

    def test_a_file_that_has_left_its_export_is_refused_unless_its_apostrophes_are_data(self) -> None:
        shutil.copy("out/P.csv", "out/mine.csv")
        shutil.copy("out/P.csv", "P.csv")
        self.done("init", "open", "--open")
        for words in (("load", "./G", "P=out/mine.csv"), ("load", "./G", "P=P.csv"), ("load", "./open", ":P=P.csv"),
                      ("import", "./new", "P.csv", "--header", "each")):
            self.assertIn("--allow export-mismatch", self.refused(4, *words).err)
        self.done("load", "./G", "P=out/mine.csv", "--allow", "export-mismatch")
        self.assertEqual(sorted(row["text"] for row in self.rows("P", "./G")), read_column("out/P.csv"))

    def test_apostrophes_that_no_export_has_written_are_data(self) -> None:
        self.write("bare.csv", "text\n'=1\n'+47 555\n\"'-5, cold\"\n")
        self.write("quoted.csv", '"text"\n"\'=2"\n')
        self.done("load", "./G", "P=bare.csv", "P=quoted.csv")
        self.assertCountEqual([row["text"] for row in self.rows("P", "./G")], ["'=1", "'+47 555", "'-5, cold", "'=2"])

    def test_a_verbatim_export_has_no_marks_and_declares_none(self) -> None:
        self.done("export", "./source", "out", "--verbatim", "--force")
        self.assertEqual(read_column("out/P.csv"), TEXTS)
        self.done("load", "./G", "P=out/P.csv")
        self.assert_restored()

    def test_streams_stay_exact(self) -> None:
        for command, what in ("scan", "P"), ("query", "MATCH (p:P) RETURN p.text"), ("sql", "SELECT text FROM P"):
            self.write("stream.csv", self.done(command, "./source", what, "--format", "csv").out)
            self.assertEqual(read_column("stream.csv"), TEXTS, command)

    def test_an_export_does_not_leave_the_file_of_a_type_that_is_gone(self) -> None:
        self.init({"nodes": SCHEMA["nodes"]}, "smaller")
        refused = self.run_program("export", "./smaller", "out", "--force")
        self.assertIn("out/E.csv is from an earlier export", refused.err)
        self.assertEqual(read_column("out/E.csv"), ["'=1+2"])
        Path("out/E.csv").unlink()
        self.done("export", "./smaller", "out", "--force")


if __name__ == "__main__":
    main()
