#!/usr/bin/env python3
"""A type keeps its compression through every writer, optimize never grows a table, and readers stay within bounds."""

import pathlib
import random
import re
from collections.abc import Callable, Iterator
from typing import Any

from support.program import SANITIZED, ProgramTest, main, seed_of_run

import support.package  # noqa: F401
import pyarrow
import sluice

PROPERTIES = {"id": "int64", "text": "string?", "n": "int64?"}
TEXT = "https://example.org/sources/collection/" * 6
ROWS = 5000  # over a MiB, and too many for a log record


def make_schema(**more: str) -> dict[str, Any]:
    return {
        "nodes": {"P": {"key": "id", "properties": {**PROPERTIES, **more}}},
        "edges": {"K": {"from": "P", "to": "P"}},
    }


def make_rows(first: int = 0, count: int = ROWS, n: int = 0) -> pyarrow.Table:
    keys = range(first, first + count)
    return pyarrow.table({"id": keys, "text": [TEXT + str(i) if i % 50 else None for i in keys], "n": [n] * count})


def read_setting(path: pathlib.Path) -> str:
    """From the footer, where the value of sluice.compression is a string with a length and a terminator."""
    data = path.read_bytes()
    found = re.search(rb"\0\0\0(on|off|declined)(,\d+)?\0", data[-10 - int.from_bytes(data[-10:-6], "little") :])
    return found[1].decode() if found else "unset"


def is_packed(path: pathlib.Path) -> bool:
    return path.read_bytes().startswith(b"SLUICE")


class Compression(ProgramTest):  # type: ignore[misc]
    leaks = False

    def create(self, **more: str) -> Any:
        self.dice = random.Random(seed_of_run())
        self.graph = self.enterContext(sluice.Graph.create(self.path("G"), make_schema(**more)))
        return self.graph

    def load(self, rows: Any, name: str = "P", **flags: Any) -> None:
        self.graph.load({name: rows}, workers=0, **flags)

    def optimize(self, **flags: Any) -> Any:
        """Checks that a second run has nothing to do."""
        result = self.graph.optimize(workers=0, **flags)
        self.assertIsNone(self.graph.optimize(workers=0, **flags)["commit"])
        self.graph.gc(keep=1)
        return result

    def files(self, directory: str = "fragments") -> set[pathlib.Path]:
        return set(pathlib.Path(self.path("G")).glob(f"tables/*/{directory}/*"))

    def settings(self) -> set[str]:
        return set(map(read_setting, self.files()))

    def size(self) -> int:
        return sum(path.stat().st_size for path in self.files("*"))

    def write_small(self, first: int, count: int) -> None:
        for key in range(first, first + count):
            self.graph.query("CREATE (:P {id: $id, text: $text})", {"id": key, "text": TEXT})

    def load_in_parts(self) -> None:
        with sluice.DistributedLoad(self.graph, 1) as load:
            load.commit([sluice.stage(self.path("G"), load.ticket, 0, {"P": make_rows(2 * ROWS)})], workers=0)

    def list_writers(self) -> Iterator[tuple[str, Callable[[], object]]]:
        graph = self.graph
        yield "insert", lambda: self.load(make_rows(ROWS))
        yield "parts", self.load_in_parts
        yield "overwrite", lambda: self.load(make_rows(), mode="overwrite")
        yield "upsert", lambda: self.load(make_rows(n=1).drop(["text"]), mode="upsert")
        yield "sync", lambda: self.load(make_rows(n=2), mode="sync")
        yield (
            "mutation",
            lambda: graph.mutate({"op": "update", "node": "P", "key": i, "set": {"n": 3}} for i in range(ROWS)),
        )
        self.done("branch", "create", "G", "side")
        yield "statement", lambda: graph.query("MATCH (p:P) SET p.n = 4")
        self.load(pyarrow.table({"id": range(ROWS), "text": [TEXT] * ROWS}), mode="upsert", branch="side")
        yield "merge", lambda: graph.merge("side")
        self.write_small(-1, 1)
        head = self.done("log", "G", "-n", "1", "--json").document["commit"]
        self.load(make_rows(), mode="overwrite")
        yield "revert", lambda: self.done("revert", "G", "--to", head)
        yield "compaction", lambda: self.write_small(-400, 300)
        yield "rewrite", lambda: graph.apply_schema(make_schema(n="string?"))
        graph.query("MATCH (p:P {id: 1}) DELETE p")
        yield "purge", lambda: graph.optimize(purge=True, workers=0)

    def check_writers(self, setting: str) -> None:
        for name, write in self.list_writers():
            before = self.files()
            write()
            self.assertEqual(set(map(read_setting, self.files() - before)), {setting}, name)
            self.assertEqual(set(map(is_packed, self.files() - before)), {setting == "on"}, name)
        self.clean()

    def test_every_writer_keeps_a_type_compressed(self) -> None:
        self.create()
        self.load(make_rows())
        self.optimize(compress=True)
        self.check_writers("on")

    def test_only_large_fragments_are_packed_and_no_arrow_reader_takes_them(self) -> None:
        self.create()
        self.load(make_rows(count=2000))
        (small,) = self.files()
        self.assertEqual(pyarrow.ipc.open_file(small).read_all().num_rows, 2000)
        self.load(make_rows(ROWS))
        (large,) = self.files() - {small}
        self.assertTrue(is_packed(large))
        self.assertLess(large.stat().st_size, make_rows().nbytes / 4)
        self.assertRaises(pyarrow.ArrowInvalid, pyarrow.ipc.open_file, large)

    def test_every_writer_keeps_a_type_plain(self) -> None:
        self.create()
        self.load(make_rows(), no_compress=True)
        self.assertIsNone(self.optimize()["commit"])
        self.check_writers("off")

    def test_an_emptied_type_keeps_its_setting(self) -> None:
        graph = self.create()
        ways = {
            "optimize": lambda: (graph.query("MATCH (p:P) DELETE p"), graph.optimize(workers=0)),
            "purge": lambda: (graph.query("MATCH (p:P) DELETE p"), graph.optimize(workers=0, purge=True)),
            "overwrite": lambda: self.load(make_rows().slice(0, 0), mode="overwrite", max_deleted="100%"),
        }
        for name, empty in ways.items():
            for flag, setting in ("compress", "on"), ("no_compress", "off"):
                self.load(make_rows(), mode="overwrite", **{flag: True})
                empty()
                graph.gc(keep=1)
                self.assertEqual(self.files(), set(), name)
                self.load(make_rows())
                self.assertEqual(self.settings(), {setting}, name)
        self.clean()

    def test_an_empty_type_takes_a_setting(self) -> None:
        self.create()
        self.done("optimize", "G", "P", "--no-compress")
        self.load(make_rows())
        self.assertEqual(self.settings(), {"off"})

    def test_the_note_of_an_empty_type_is_one_byte_that_a_crash_may_lose(self) -> None:
        self.create()
        self.done("optimize", "G", "P", "--no-compress")
        (note,) = pathlib.Path(self.path("G/cache")).glob("compression-*")
        self.assertEqual(note.read_bytes(), b"0")
        for content, setting in (b"1", "on"), (b"", "unset"), (b"\0", "unset"):
            note.write_bytes(content)
            self.load(make_rows())
            self.assertEqual(self.settings(), {setting}, content)
            self.load(make_rows().slice(0, 0), mode="overwrite", max_deleted="100%")
            self.graph.gc(keep=1)

    def test_loads_by_label_keep_compression(self) -> None:
        self.done("init", "G", "--open")
        self.graph = self.enterContext(sluice.Graph.open(self.path("G")))
        self.graph.query("CREATE CONSTRAINT FOR (p:P) REQUIRE p.id IS UNIQUE")
        self.load(make_rows(), ":P", compress=True)
        self.load(make_rows(ROWS // 2, n=1), ":P", mode="upsert")
        self.graph.gc(keep=1)
        self.assertEqual((self.settings(), len(self.files()) > 1), ({"on"}, True))

    def test_flags_convert_both_ways_and_false_converts_nothing(self) -> None:
        graph, rows = self.create(), make_rows(count=4 * ROWS)
        self.load(rows)
        for flags, setting in (
            ({"compress": False}, "declined"),  # which means packed, without zstd
            ({}, "declined"),
            ({"compress": True}, "on"),
            ({"compress": False}, "on"),
            ({"no_compress": True}, "off"),
            ({}, "off"),
            ({"compress": True}, "on"),
        ):
            self.optimize(**flags)
            self.assertEqual((self.settings(), self.size() < rows.nbytes / 4), ({setting}, setting != "off"), flags)
            if setting == "off":
                (path,) = self.files()
                self.assertTrue(pyarrow.ipc.open_file(path).read_all()["text"].equals(rows["text"]))
        (path,) = self.files()
        batches = re.search(rb"\0((?:\d+,){4,})\0", path.read_bytes())  # the value of sluice.rows
        assert batches
        self.assertLessEqual(max(map(int, batches[1].split(b",")[:-1])) * len(TEXT), 2**20)
        for _ in range(3):  # streamed, then kept, then from the cache
            self.assertTrue(pyarrow.table(graph.scan("P"))["text"].equals(rows["text"]))
        self.assertEqual(pyarrow.table(graph.scan("P", where="id > 19997"))["id"].to_pylist(), [19998, 19999])
        self.assertEqual(
            self.run_program("optimize", "G", "--compress", "--no-compress", "--json").error["code"], "USAGE"
        )

    def test_pack_returns_to_the_default(self) -> None:
        self.create()
        for flag in "no_compress", "compress":
            self.load(make_rows(), mode="overwrite", **{flag: True})
            self.load(make_rows(ROWS))
            self.load(make_rows(n=1).drop(["text"]), mode="upsert")
            before = self.content()
            self.optimize(pack=True)
            self.assertEqual((self.settings(), set(map(is_packed, self.files()))), ({"declined"}, {True}), flag)
            self.assertEqual(self.content(), before)
            self.assertIsNone(self.optimize()["commit"])
            self.load(make_rows(count=2000), mode="overwrite", max_deleted="100%")
            self.graph.gc(keep=1)
            self.assertEqual(self.settings(), {"unset"}, flag)
            self.assertEqual(self.run_program("optimize", "G", "--pack", "--" + flag.replace("_", "-")).code, 2)
        self.clean()

    def test_pack_clears_the_setting_of_an_empty_type(self) -> None:
        self.create()
        self.done("optimize", "G", "P", "--no-compress")
        self.done("optimize", "G", "--pack")
        self.load(make_rows())
        self.assertEqual(self.settings(), {"unset"})

    def test_compressed_fragments_do_not_become_small_ones(self) -> None:
        self.create()
        for number in range(3):
            self.load(make_rows(number * ROWS))
        self.assertEqual(self.optimize(fragment_size="1M")["tables"]["P"]["after"]["fragments"], 3)
        for number in 3, 4:
            self.load(make_rows(number * ROWS, 1000))
        self.assertIsNone(self.optimize(fragment_size="1M", if_fragments=3)["commit"])
        self.assertIsNotNone(self.optimize(fragment_size="1M", if_fragments=2)["commit"])

    def test_repeated_sql_joins_a_compressed_type_with_itself(self) -> None:
        graph = self.create()
        self.load(make_rows(count=2 * ROWS), compress=True)
        for deleted in range(1, 5):
            graph.query("MATCH (p:P {id: $id}) DELETE p", {"id": deleted})
            found = pyarrow.table(graph.sql("SELECT count(*) AS n FROM P a JOIN P b USING (text)"))
            self.assertEqual(found["n"].to_pylist(), [2 * ROWS * 49 // 50 - deleted])

    def test_vectors_stay_in_place(self) -> None:
        self.create(v="vector<256>")
        vector = pyarrow.array([self.dice.random() for _ in range(256)], pyarrow.float32())
        vectors = pyarrow.FixedSizeListArray.from_arrays(pyarrow.concat_arrays([vector] * 2000), 256)
        self.load(make_rows(count=2000).append_column("v", vectors))
        self.assertIsNone(self.optimize()["commit"])
        self.optimize(compress=True)
        (path,) = self.files()
        self.assertEqual((read_setting(path), path.read_bytes().count(vector.buffers()[1].to_pybytes())), ("on", 2000))

    def make_edges(self, count: int) -> pyarrow.Table:
        return pyarrow.table({end: self.dice.choices(range(ROWS), k=count) for end in ("from", "to")})

    def test_deleting_edges_shrinks_the_graph(self) -> None:
        self.create()
        for flags in ({}, {"compress": True}, {"no_compress": True}):
            data = {"P": pyarrow.table({"id": range(ROWS)}), "K": self.make_edges(30_000)}
            self.graph.load(data, mode="overwrite", workers=0, **flags)
            self.optimize()
            before = self.size()
            self.load(pyarrow.table({"id": range(0, ROWS, 7)}), mode="delete", detach=True)
            self.optimize()
            self.assertLess(self.size(), before, flags)

    def test_fragments_that_would_grow_are_combined_only_on_request(self) -> None:
        self.create(text="bool?")  # which leaves almost nothing to compress
        for flags in ({}, {"compress": True}, {"no_compress": True}):  # found by trying, and by the estimate
            for mode in ("overwrite", "insert"):
                numbers = {name: pyarrow.py_buffer(self.dice.randbytes(8 * 70_000)) for name in ("id", "n")}
                columns = {
                    name: pyarrow.Array.from_buffers(pyarrow.int64(), 70_000, [None, data])
                    for name, data in numbers.items()
                }
                self.load(pyarrow.table(columns), mode=mode, **flags)
            sizes = self.optimize(if_fragments=2)["tables"]["P"]
            self.assertEqual(sizes["after"], sizes["before"], flags)
        self.assertEqual(self.graph.optimize(workers=0, purge=True)["tables"]["P"]["after"], sizes["before"])
        self.assertEqual(self.optimize(fragment_size="64M")["tables"]["P"]["after"]["fragments"], 1)
        self.clean()

    def test_many_small_fragments_do_not_grow_either(self) -> None:
        self.create(text="bool?")
        for first in range(0, 32, 8):  # up to eight inputs get a fragment each
            for n in range(first, first + 8):
                self.write(f"{n}.csv", "id\n" + "".join(f"{n * 4000 + i}\n" for i in range(4000)))
            self.done("load", "G", *(f"P={n}.csv" for n in range(first, first + 8)), "--no-compress")
        sizes = self.optimize()["tables"]["P"]
        self.assertGreaterEqual(sizes["before"]["fragments"], 32)
        self.assertLessEqual(sizes["after"]["bytes"], sizes["before"]["bytes"])

    def test_decompressed_columns_leave_a_statement_its_memory(self) -> None:
        self.create()
        rows = 5000  # which need 34 MiB as plain files
        self.load(pyarrow.table({"id": range(rows), "text": pyarrow.repeat("x" * 5000, rows)}), compress=True)
        text = "MATCH (p:P) RETURN size(collect(p.text)) AS n"
        self.assertEqual(self.done("query", "G", text, "--memory", "41M", "--json").lines[0]["n"], rows)

    def test_a_statement_reads_more_than_its_memory(self) -> None:
        self.create()
        rows = 2000 if SANITIZED else 12_000  # the kernel enforces no limit under the sanitizers
        self.load(pyarrow.table({"id": range(rows), "text": pyarrow.repeat("x" * 10_000, rows)}), compress=True)
        text = "MATCH (p:P) WHERE p.text ENDS WITH 'x' RETURN count(*) AS n"
        self.assertEqual(self.done("query", "G", text, "--memory", "64M", "--json").lines[0]["n"], rows)


if __name__ == "__main__":
    main()
