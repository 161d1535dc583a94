"""Directories and patterns stand for the same files on every route, and each file is read once."""

import contextlib
import glob
import gzip
import logging.handlers
import os
import random
import re
import sys
import threading
from collections.abc import Iterator
from pathlib import Path
from unittest import mock

import pyarrow.feather
import pyarrow.parquet
from support.program import main, seed_of_run

import support.package  # noqa: F401

sys.path.insert(0, str(Path(__file__).parents[1] / "serve"))
from gateway import ApiTest  # noqa: E402

import sluice  # noqa: E402
import sluice.dask  # noqa: E402
from sluice import _paths  # noqa: E402

ROWS = {"properties": {"file": "string", "day": "int64?"}}  # without a key, so that a second reading shows
OVERLAP = "--allow", "files-overlap"
SCHEMA = {
    "nodes": {"P": ROWS, "Q": ROWS, "K": {"key": ["file", "day"], "properties": {"file": "string", "day": "int64"}}}
}


def put(*names: str) -> None:
    """Each file has one row, with its name. "a -> b" is a link, and "a = b" has the row of b."""
    for name in names:
        name, _, target = name.partition(" -> ")
        name, row = name.split(" = ")[0], name.split(" = ")[-1]
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        text = (f'{{"file": "{row}"}}\n' if name.endswith(".jsonl") else f'file\n"{row}"\n').encode()
        if target:
            os.symlink(target, name)
        elif name.endswith(".arrow"):
            pyarrow.feather.write_feather(pyarrow.table({"file": [name]}), name)
        elif name.endswith(".parquet"):
            pyarrow.parquet.write_table(pyarrow.table({"file": [name]}), name)
        elif name.endswith(".zst"):
            Path(name).write_bytes(pyarrow.compress(text, "zstd", asbytes=True))
        else:
            Path(name).write_bytes(gzip.compress(text) if name.endswith(".gz") else text)


class Paths(ApiTest):
    def setUp(self) -> None:
        super().setUp()
        self.enterContext(contextlib.chdir(self.folder))
        self.graph = self.enterContext(sluice.Graph.create("G", SCHEMA))
        self.logged = logging.handlers.BufferingHandler(1000)
        self.enterContext(mock.patch.object(logging.getLogger("sluice.inputs"), "handlers", [self.logged]))

    def take_warnings(self) -> list[str]:
        said = [record.getMessage() for record in self.logged.buffer]
        self.logged.flush()
        return said

    def stored(self, type: str = "P") -> list[tuple[str, int | None]]:
        return [(row["file"], row["day"]) for row in self.graph.to_arrow(type).to_pylist()]

    def overwrite(self, graph: sluice.Graph, paths: list[str], **flags: object) -> list[str]:
        self.logged.flush()
        graph.load({"P": paths}, mode="overwrite", strict=False, **flags)
        return self.take_warnings()

    def routes(self, *paths: str) -> Iterator[list[str]]:
        """Replaces the rows of P on each route in turn, and yields its warnings."""
        for flags in ("--no-strict",), ("--no-strict", "--evolve"):
            said = self.done("load", "./G", "--mode", "overwrite", *flags, *(f"P={path}" for path in paths)).err
            yield re.findall("warning: (.*)", said)
        for workers in 0, 2:
            yield self.overwrite(self.graph, list(paths), workers=workers)
        self.configure_api("G")
        self.serve()
        for remote in sluice.connect(self.url(), token="G-admin"), sluice.connect("G", socket=self.socket_path):
            with remote:
                yield self.overwrite(remote, list(paths))
                with mock.patch("sluice._library.missing", "a client without the library"):
                    said = self.overwrite(remote, list(paths))
                yield said
        self.end()

    def test_every_route_reads_each_file_once_and_names_the_others(self) -> None:
        read = ["d/a/b/e.csv", "d/a/e.csv", "d/e.csv", "d/f.csv.gz", "r/a/b/e.csv", "r/a/e.csv", "r/e.csv"]
        skipped = ["d/e.csv~", "d/e.csv.bak", "d/e.csv.bak.gz", "d/e.csv.tmp"]
        skipped += ["d/e.csv.gz = d/e.csv", "d/README", "d/0 -> a"]
        skipped += ["d/0.csv -> e.csv", "d/a/cycle -> ..", "d/outside -> ..", "r/a/cycle -> ."]
        put(*read, *skipped, "d/.hidden.csv", "d/_SUCCESS", "r/e.txt")
        os.link("d/e.csv", "d/hard.csv")
        paths = "d", "./d/e.csv", "r/**/*.csv"
        named = sorted([name.split()[0] for name in skipped] + ["d/hard.csv", "./d/e.csv"])

        def check(said: list[str]) -> None:
            self.assertEqual([file for file, _ in self.stored()], read)
            self.assertEqual(sorted(text.partition(": skipped")[0] for text in said), named)

        for said in self.routes(*paths):
            check(said)
        sluice.dask.load(self.graph, {"P": list(paths)}, mode="overwrite", client="sync")
        check(self.take_warnings())
        words = [f"P={path}" for path in paths]
        check(re.findall("warning: (.*)", self.done("import", "./G", "--mode", "overwrite", *words).err))
        self.assertIn("file", self.done("load", "./none", "--infer", *words).out)

    def test_a_compressed_file_is_skipped_only_if_it_is_a_copy(self) -> None:
        rotated = ["d/a.csv.gz", "d/a.csv.zst", "d/b.csv.gz", "d/c.csv.gz", "d/f.csv.zst"]
        read = sorted([*rotated, "d/a.csv", "d/b.csv", "d/c.csv", "d/e.csv.gz", "d/f.csv.gz"])
        copies = {"d/b.csv.zst": "d/b.csv", "d/c.csv.zst": "d/c.csv.gz", "d/e.csv.zst": "d/e.csv.gz"}
        put(*read, *(f"{copy} = {original}" for copy, original in copies.items()))

        def check(said: list[str]) -> None:
            self.assertEqual([file for file, _ in self.stored()], read)
            self.assertCountEqual([text.split(":")[0] for text in said if "not a copy" in text], rotated)
            self.assertCountEqual(
                [text for text in said if "not a copy" not in text],
                [f"{copy}: skipped, a compressed copy of {original}" for copy, original in copies.items()],
            )

        for said in self.routes("d"):
            check(said)
        check(re.findall("warning: (.*)", self.done("load", "./G", "--mode", "sync", "P=d/*.csv*", *OVERLAP).err))
        with self.assertRaisesRegex(sluice.SluiceError, "files-overlap"):
            sluice.dask.load(self.graph, {"P": ["d/[ab]*"]}, client="sync")
        self.take_warnings()
        sluice.dask.load(self.graph, {"P": ["d/[ab]*", "d/[c-f]*"]}, mode="overwrite", client="sync",
                         allow="files-overlap")
        check(self.take_warnings())

    def test_one_name_in_two_formats_is_a_doubt_unless_both_files_are_named(self) -> None:
        put("d/a.csv.gz", "d/a.jsonl", "d/b.1.csv", "d/b.2.jsonl")
        with self.assertRaisesRegex(sluice.SluiceError, "files-overlap: d/a.jsonl"):
            self.graph.load({"P": "d"})
        self.graph.load({"P": ["d/a.csv.gz", "d/a.jsonl"]})
        said = self.refused(4, "import", "H", "d/a.csv.gz", "d/a.jsonl", "--header", "each").err
        self.assertIn("files-overlap: d/a.jsonl", said)
        for warnings in self.routes("d"):
            self.assertEqual(warnings, ["d/a.jsonl: read, although it may hold the same rows as d/a.csv.gz"])

    def test_an_upsert_orders_namesakes_by_name(self) -> None:
        ages = {"d/a.csv.gz": 1, "d/a.csv": 1, "d/b.csv.gz": 2, "d/b.csv": 1, "d/c.csv.zst": 3, "d/c.csv.gz": 2,
                "d/c.csv": 1}
        put(*ages)
        for name, seconds in ages.items():
            os.utime(name, (seconds, seconds))
        self.assertEqual(_paths.expand([("P", "d")], [].append, upserts=True), {0: list(ages)})
        self.graph.load({"P": "d"}, allow="files-overlap")  # other modes keep the order of the names
        self.assertEqual([file for file, _ in self.stored()], sorted(ages))

        Path("e").mkdir()
        Path("e/k.csv").write_text("id,n\n1,plain\n")
        Path("e/k.csv.gz").write_bytes(gzip.compress(b"id,n\n1,packed\n"))
        for older in "e/k.csv", "e/k.csv.gz":
            os.utime("e/k.csv"), os.utime("e/k.csv.gz"), os.utime(older, (1, 1))
            self.done("import", "H", "e", "--mode", "upsert", "--key", "k=id", *OVERLAP)
            self.assertIn("plain", self.done("scan", "H", "k").out)
            self.done("load", "H", "k=e", "--mode", "upsert", "--op-id", "night", *OVERLAP)

    def test_a_receipt_with_namesakes_in_order_of_time_answers_its_retry(self) -> None:
        Path("d").mkdir()
        Path("d/a.csv").write_text("file,day\na,1\n")
        Path("d/a.csv.gz").write_bytes(gzip.compress(b"file,day\na,2\n"))
        os.utime("d/a.csv", (1, 1))
        first = self.graph.load({"K": ["d/a.csv", "d/a.csv.gz"]}, mode="upsert", operation="night")
        self.configure_api("G")
        self.serve()
        for graph in self.graph, self.enterContext(sluice.connect("G", socket=self.socket_path)):
            again = graph.load({"K": "d"}, mode="upsert", operation="night", allow="files-overlap")
            self.assertEqual((again.commit, again.repeated), (first.commit, True))
        for place in "./G", self.url():
            retry = self.start("load", place, "K=d", "--mode", "upsert", "--op-id", "night", *OVERLAP,
                               env={"SLUICE_TOKEN": "G-admin", "SLUICE_SOCKET": self.socket_path})
            done = self.finish(retry)
            self.assertIn("done before", done.out)
            self.assertEqual(done.err.count("is not a copy"), 1, done.err)

    def test_an_older_or_truncated_copy_is_skipped(self) -> None:
        def pack(text: bytes, suffix: str) -> bytes:
            return gzip.compress(text) if suffix == "gz" else pyarrow.compress(text, "zstd", asbytes=True)

        Path("d").mkdir()
        text, long = b"file\nfirst\nsecond\n", b"file\n" + b"".join(b"%0999d\n" % i for i in range(300))
        skipped, read = [], []
        for suffix in "gz", "zst":
            for name, original, copy, outcome in (
                ("older", text, pack(b"file\nfirst\n", suffix), skipped),
                ("unterminated", text, pack(b"file\nfirst", suffix), skipped),
                ("other_value", text, pack(b"file\nfir", suffix), read),
                ("longer", text, pack(text + b"third\n", suffix), read),
                ("almost", text, pack(text, suffix)[:-1], skipped),
                ("half", long, pack(long, suffix)[: len(pack(long, suffix)) * 2 // 3], skipped),
                ("empty", text, b"", skipped),
            ):
                Path(f"d/{name}_{suffix}.csv").write_bytes(original)
                Path(f"d/{name}_{suffix}.csv.{suffix}").write_bytes(copy)
                outcome.append(f"d/{name}_{suffix}.csv.{suffix}")
        Path("d/almost_gz.csv.zst").write_bytes(pack(text + b"third\n", "zst"))  # is not compared with the .gz
        read.append("d/almost_gz.csv.zst")
        in_python: list[str] = []
        _paths.expand([("P", "d")], in_python.append)
        for said in in_python, re.findall("warning: (.*)", self.done("load", "G", "P=d", *OVERLAP).err):
            self.assertCountEqual([line.split(":")[0] for line in said if "skipped, an older or" in line], skipped)
            self.assertCountEqual([line.split(":")[0] for line in said if "not a copy" in line], read)

    def test_a_truncated_file_with_other_rows_fails_the_load(self) -> None:
        rows = b"file\n" + b"".join(b"%0999d\n" % i for i in range(70))  # the difference is in the last piece
        Path("e.csv").write_bytes(rows + b"new\n")
        packed = {
            "e.csv.gz": gzip.compress(rows + b"old\n"),
            "e.csv.zst": b"".join(pyarrow.compress(part, "zstd", asbytes=True) for part in (rows + b"old\n", b"x")),
        }
        for name, content in packed.items():
            Path(name).write_bytes(content[:-1])
            self.assertRegex(self.refused(4, "load", "G", "P=e.csv*", *OVERLAP).err, f"{name}: truncated")
            self.assertEqual(_paths.expand([("P", "e.csv*")], [].append), {0: ["e.csv", name]})
            os.unlink(name)

    def test_a_damaged_file_is_no_copy(self) -> None:
        put("e.csv")
        for name in "e.csv.gz", "e.csv.zst":
            put(f"{name} = e.csv")
            Path(name).write_bytes(Path(name).read_bytes() + b"bytes of other rows")
            self.assertRegex(self.refused(4, "load", "G", "P=e.csv*").err, f"{name}: trailing data")
            self.assertEqual(_paths.expand([("P", "e.csv*")], [].append), {0: ["e.csv", name]})
            os.unlink(name)

    def test_a_pipe_is_not_read_for_a_comparison(self) -> None:
        put("d/e.csv.gz")
        os.mkfifo("d/e.csv")
        self.assertEqual(_paths.expand([("P", "d")], [].append), {0: ["d/e.csv", "d/e.csv.gz"]})
        threading.Thread(target=put, args=["d/e.csv"], daemon=True).start()
        self.assertEqual(self.load("P=d", *OVERLAP)["rows"], {"P": 2})

    def test_a_file_is_read_for_each_type_and_when_it_is_asked_for(self) -> None:
        put("d/P.csv", "d/Q.csv -> P.csv", "e/e.csv", "e/e.csv.gz = e/e.csv", "e/e.bak")
        self.assertEqual(self.load("P=d", "Q=d")["rows"], {"P": 1, "Q": 1})
        imported = self.done("import", "G", "d", "d/P.csv", "--mode", "insert", "--json").document
        self.assertEqual(imported["rows"], {"P": 1, "Q": 1})
        self.assertEqual(self.load("P=e", "P=e/e.csv.gz", "P=e/*.bak")["rows"], {"P": 3})

    def test_links_that_multiply_the_paths_do_not_multiply_the_work(self) -> None:
        put("30/e.csv", *(f"{level}/{name} -> ../{level + 1}" for level in range(30) for name in "ab"))
        self.assertEqual(len(self.overwrite(self.graph, ["0/**/e.csv"])), 30)
        self.assertEqual(self.stored(), [("30/e.csv", None)])

    def test_partitions_fill_properties_on_every_route(self) -> None:
        rows = [("d/day=1/city=x/a.csv", 1), ("d/day=2/city=y/a.jsonl", 2), ("d/day=3/more/a.arrow", 3)]
        rows += [("d/day=__HIVE_DEFAULT_PARTITION__/a.csv", None), ("e/day=5/a.csv", 5), ("e/day=%36/a.csv", 6)]
        put(*dict(rows), "d/current -> day=1", "day=7/a.csv -> ../d/day=1/city=x/a.csv")
        self.write("day=7/b.csv", "file,day\nown,8\n")
        for said in self.routes("d", "e/day=5", "e/./day=%36/a.csv", "day=*"):
            self.assertEqual(self.stored(), [*rows, (rows[0][0], 7), ("own", 8)])
            self.assertEqual(['"city" fill no property' in text for text in said], [False, True], said)

    def test_partitions_are_checked_like_columns(self) -> None:
        put("d/day=1/a.csv", "e/day=x/a.csv")
        for mode in "insert", "upsert", "sync":
            self.load("K=d", "--mode", mode)
            self.assertEqual(self.stored("K"), [("d/day=1/a.csv", 1)])
        self.assertIn("a.csv:2", self.run_program("load", "G", "K=d").err)
        self.assertRegex(self.refused(4, "load", "G", "P=e").err, "column day: .*\n.*COLUMN=VALUE")
        put("f/day=2/city=x/a.csv")
        self.assertIn('"city"', self.done("load", "G", "P=f", "--ignore-unknown").err)
        self.assertEqual(self.stored(), [("f/day=2/city=x/a.csv", 2)])

    def test_a_named_partition_fills_its_property_on_every_route(self) -> None:
        rows = [("run=a/b/day=1/a.csv", 1), ("d/Day=2/more/a.jsonl", 2), ("d/day=3/a.arrow", 3), ("d/a.csv", None)]
        put(*dict(rows))
        for said in self.routes("run=a/b/day=1", "d/Day=2/more/a.jsonl", "d/day=3/*", "d/day=3/../a.csv"):
            self.assertEqual((self.stored(), said), (rows, []))

    def test_parquet_takes_partitions_above_other_directories(self) -> None:
        rows = [("d/day=1/more/a.parquet", 1), ("d/day=2/more/day=3/a.parquet", 3), ("run=a/day=4/b/a.parquet", 4)]
        put(*dict(rows), "e/city=x/more/a.parquet")
        os.makedirs("z/day=5")
        Path("z/day=5/a.parquet.gz").write_bytes(gzip.compress(Path(rows[0][0]).read_bytes()))
        for said in self.routes("d", rows[2][0], "z"):
            self.assertEqual((self.stored(), said), ([*rows, (rows[0][0], 5)], []))
        for said in self.routes("e"):
            self.assertEqual(['"city" fill no property' in text for text in said], [True], said)
        self.done("import", "G", "Q=d")
        self.assertEqual(self.stored("Q"), rows[:2])

    def test_a_file_is_read_for_each_partition_above_other_directories(self) -> None:
        put("d/day=1/more/a.csv", "d/day=2/more/a.csv -> ../../day=1/more/a.csv")
        for said in self.routes("d"):
            self.assertEqual((sorted(day for _, day in self.stored()), said), ([1, 2], []))

    def test_an_import_needs_no_partition_whose_column_the_file_has(self) -> None:
        put("d/file=x/more/a.parquet", "e/city=x/more/a.parquet")
        self.done("import", "G", "Q=d")
        self.assertIn('"city" fill no property', self.refused(4, "import", "G", "R=e").err)

    def test_an_underscore_hides_no_table_on_any_route(self) -> None:
        read = ["d/_b.csv", "d/_c.jsonl", "d/_tmpl.csv.gz", "d/a.csv"]
        markers = "_SUCCESS", "_metadata", "_metadata.json", "_committed_1", "_delta_log/0.json", "_temporary/0/a.csv"
        put(*read, *(f"d/{name}" for name in markers))
        for said in self.routes("d"):
            self.assertEqual(([file for file, _ in self.stored()], said), (read, []))

    def test_the_same_bytes_in_another_partition_are_no_retry(self) -> None:
        put("d/day=1/a.csv", "e/day=2/a.csv -> ../../d/day=1/a.csv")
        for evolve in False, True:
            flags = {"operation": str(evolve), "evolve": evolve}
            self.assertEqual([self.graph.load({"P": "d"}, **flags).repeated for _ in range(2)], [False, True])
            self.assertRaisesRegex(sluice.SluiceError, "IDEMPOTENCY_CONFLICT", self.graph.load, {"P": "e"}, **flags)

    def test_evolving_keeps_the_properties_that_partitions_fill(self) -> None:
        put("d/day=1/a.csv")
        self.write("d/day=1/a.csv", "file,more\na,1\n")
        steps: list[str] = []
        self.graph.load({"K": "d", "P": "d"}, evolve=True, schema_changes=steps)
        self.assertEqual((self.stored("K"), self.stored("P"), len(steps)), ([("a", 1)], [("a", 1)], 2))

    def test_patterns_match_as_in_python_and_the_shell(self) -> None:
        put("d/1.csv", "d/\u00e4.csv", "d/[.csv", "d/_.csv", "d/.a/1.csv", "d/a/22.csv", "d/a-b/1.csv", "d/a/b/1.csv")
        same = (
            "**/*.csv",
            "**/**/1.csv",
            "**/b/*",
            "?.csv",
            "[!1].csv",
            "[\u00e0-\u00ef]*",
            "[[]*",
            "[*",
            ".*/*",
            "a**/*v",
        )
        spelled = {"[[:digit:]].csv": "1.csv", "[^1].csv": "[!1].csv", "\\[*": "[[]*", "[]1].csv": "1.csv"}
        for pattern in *same, *spelled:
            wanted = sorted(set(glob.glob("d/" + spelled.get(pattern, pattern), recursive=True)))
            self.assertEqual(self.overwrite(self.graph, ["d/" + pattern]), [])
            self.assertEqual([file for file, _ in self.stored()], wanted, pattern)
            self.assertEqual(_paths.expand([("P", "d/" + pattern)], self.fail), {0: wanted}, pattern)

    def test_a_client_without_the_library_agrees_on_random_trees(self) -> None:
        dice = random.Random(seed_of_run())
        directories = "a", "a-b", "_c", ".d", "day=1", "day=2"
        names = "e.csv", "e.csv.gz", "e.csv~", "#e#", "f.TMP", "_g.csv", "_SUCCESS", "notice.txt", "schema.csv", "x.md"
        components = "*", "**", "**", "a", "a*", "*.csv", "?.*", "[!a]*", "link0", ""
        for tree in range(20 if os.environ.get("SLUICE_LONG") else 2):
            files = [
                Path(f"t{tree}", *dice.choices(directories, k=dice.randrange(3)), dice.choice(names)) for _ in range(30)
            ]
            put(*map(str, files))
            for number in range(4):
                target = dice.choice(files).absolute()
                put(f"{dice.choice(files).parent}/link{number} -> {dice.choice([target, target.parent])}")
            for _ in range(12):
                paths = ["/".join([f"t{tree}", *dice.choices(components, k=dice.randrange(3))]) for _ in range(2)]
                with self.subTest(paths):
                    self.assertEqual(self.outcome(paths, in_python=True), self.outcome(paths, in_python=False))

    def test_a_final_double_star_matches_every_depth_in_python(self) -> None:
        names = ["d/_a.csv", "d/b/_c.csv", "d/b/f.csv", "d/b/_d/e.csv"]
        put(*names, "d/b/_SUCCESS", "d/b/.g.csv")
        for in_python in (False, True):
            self.assertEqual(self.outcome(["d/**"], in_python), ([(name, None) for name in names], []))

    def outcome(self, paths: list[str], in_python: bool) -> object:
        said: list[str] = []
        try:
            if in_python:
                listed = _paths.expand([("P", path) for path in paths], said.append)
                self.assertEqual(self.overwrite(self.graph, [path for each in listed.values() for path in each]), [])
            else:
                said = self.overwrite(self.graph, paths)
        except sluice.SluiceError as error:
            return error.code
        return self.stored(), sorted(set(said))  # a call reports identical warnings once


if __name__ == "__main__":
    main()
