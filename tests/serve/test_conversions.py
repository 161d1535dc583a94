"""Boundary values of every Arrow type go through every route in and out, and each is equal or refused, as the table in
docs/reference/conversions.md says. The ordinary run takes a seeded sample; SLUICE_LONG takes every combination."""

import itertools
import json
import os
import random
import unittest
import uuid
from datetime import date, datetime
from decimal import Decimal
from pathlib import Path
from typing import Any

import support.package  # noqa: F401

import dask
import dask.dataframe
import numpy
import pandas
import polars
import pyarrow as pa
import pyarrow.feather
import pyarrow.parquet as pq
from boundary_values import PROPERTIES, Case, as_json, cases, equal, nearest, value_of
from gateway import ApiTest

import sluice  # noqa: E402
import sluice.dask  # noqa: E402

LONG = bool(os.environ.get("SLUICE_LONG"))
SEED = int(os.environ.get("SLUICE_SEED", "1"))
TYPES = {type: f"T{number}" for number, type in enumerate(PROPERTIES)}
SCHEMA = {
    "nodes": {name: {"key": "id", "properties": {"id": "int64", "x": type + "?"}} for type, name in TYPES.items()}
}
TYPED = ("file", "stream", "pyarrow", "http", "parquet")  # these keep the Arrow type, so the table decides
ROUTES = (*TYPED, "pandas", "polars", "dicts", "dask")
OUTS = ("sql", "query", "csv", "jsonl", "arrow", "parquet")
PAGE = Path(__file__).parents[2] / "docs/reference/conversions.md"
TABLE = {
    cells[1]: cells[2:12]
    for line in PAGE.read_text().splitlines()
    if len(cells := [cell.strip() for cell in line.split("|")]) == 14 and cells[1] not in ("Source", "---")
}


class Conversions(ApiTest):
    def setUp(self) -> None:
        super().setUp()
        self.enterContext(dask.config.set({"dataframe.convert-string": False, "scheduler": "synchronous"}))
        self.graph = self.enterContext(sluice.Graph.create(self.path("L"), SCHEMA))
        self.numbers = itertools.count()

    def source(self, route: str, table: Any) -> Any:
        """The table as the route takes it; None if the other library cannot hold its value."""
        path = self.path("in." + route)
        try:
            if route == "parquet":
                pq.write_table(table, path)
                return (
                    path
                    if value_of(pq.read_table(path)["x"][0]) == value_of(table["x"][0])
                    or pa.types.is_floating(table["x"].type)
                    else None
                )
            if route in ("file", "stream"):
                with (pa.ipc.new_file if route == "file" else pa.ipc.new_stream)(path, table.schema) as writer:
                    writer.write_table(table)
                return path
            if route == "dicts":
                return table.to_pylist() if table["x"].type != pa.timestamp("ns") else None
            if route == "polars":
                if any(
                    word in str(table["x"].type)
                    for word in (
                        "decimal256",
                        "decimal32",
                        "decimal64",
                        "union",
                        "view<",
                        "run_end",
                        "interval",
                        "extension",
                        "map",
                        "[s",
                    )
                ):
                    return None  # it panics, or changes them
                return polars.from_arrow(table)
            if route in ("pandas", "dask"):
                frame = table.to_pandas()
                if not pa.table({"x": pa.array(frame["x"], table["x"].type)}).equals(table.select(["x"])):
                    return None
                return frame if route == "pandas" else dask.dataframe.from_pandas(frame, npartitions=1)
        except (pa.ArrowException, ValueError, OverflowError):
            return None
        return table

    def check_in(self, case: Case, type: str, route: str) -> int | None:
        """Returns the key if the value was stored."""
        key, name, kind = next(self.numbers), TYPES[type], case.array.type
        source = self.source(route, pa.table({"id": [key], "x": case.array}))
        cell, graph = TABLE[case.row][PROPERTIES[type]], self.remote if route == "http" else self.graph
        untyped = route in ("dicts", "pandas", "dask")
        if source is None or (
            untyped and ("map" in str(kind) or "extension" in str(kind) and "uuid" not in str(kind))
        ):  # as pairs and plain integers
            return None
        try:
            sluice.dask.load(graph, {name: source}) if route == "dask" else graph.load({name: source})
        except (sluice.SluiceError, TypeError, ValueError) as error:
            self.assertRegex(str(error), r"column x\b|^dicts of .*U\+0000")  # no JSON line may hold it
            if route in TYPED:
                self.assertTrue(error.hint or cell in ("parsed", "items") or "map" in str(kind), error)
                self.assertNotEqual(cell, "exact", error)
            self.assertTrue(type != case.home or (route == "dicts" and "NaN" in str(error)), error)
            return None
        given = value_of(case.array[0])
        if route in TYPED:
            self.assertNotEqual(cell, "no")
            self.assertTrue(cell != "nulls" or given is None)
        stored = value_of(graph.to_arrow(name, where=f"id = {key}")["x"][0])
        if (
            cell == "parsed"
            or "values=string" in str(kind)
            and type not in (case.home, "json")
            or route == "dicts"
            and (type != case.home or "N:" in str(kind))
            or untyped
            and type == "string"
            and pa.types.is_nested(kind)
        ):
            return None  # text forms have their own tests
        if type == "json":
            given, stored = as_json(given, kind), stored and json.loads(stored, parse_float=Decimal)
        elif "float" in type or "vector" in type:
            given = nearest(given, type)
        single = type == "float32" or "float" in str(kind)  # pyarrow calls a float64 double
        self.assertTrue(equal(given, stored, single), f"{given!r} is stored as {stored!r}")
        return key if graph is self.graph else None

    def check_out(self, type: str, key: int, out: str) -> None:
        name = TYPES[type]
        stored = value_of(self.graph.to_arrow(name, where=f"id = {key}")["x"][0])
        try:
            if out == "sql":
                found = self.graph.sql(f"SELECT x FROM {name} WHERE id = {key}")["x"][0]
            elif out == "query":  # to another property and back, as Python's datetime has fewer years
                self.graph.query(
                    f"MATCH (n:{name} {{id: {key}}}) WITH n.x AS x MERGE (m:{name} {{id: -1}}) SET m.x = x"
                )
                found = self.graph.to_arrow(name, where="id = -1")["x"][0]
            else:
                with sluice.Graph.create(
                    self.path(f"E{next(self.numbers)}"), {"nodes": {name: SCHEMA["nodes"][name]}}
                ) as one:
                    one.load({name: self.graph.to_arrow(name, where=f"id = {key}")})
                    folder = self.path(f"out{next(self.numbers)}")
                    one.export(folder, format=out)
                    one.load({name: f"{folder}/{name}.{out}"}, mode="overwrite")
                    found = one.to_arrow(name)["x"][0]
        except sluice.SluiceError as error:
            self.assertEqual(out, "query", error)  # its integers have 64 bits and a sign
            self.assertIn(type, ("uint64", "json", "decimal(38,9)"), error)
            return
        if out == "query" and type == "json" and stored:  # a statement's maps are sorted by key
            self.assertEqual(json.loads(found.as_py(), parse_float=Decimal), json.loads(stored, parse_float=Decimal))
        else:
            self.assertEqual(repr(value_of(found)), repr(stored))

    def test_every_value_is_equal_or_refused(self) -> None:
        sluice.Graph.create(self.path("G"), SCHEMA).close()
        self.configure_api("G")
        self.serve()
        self.remote = self.enterContext(sluice.connect(self.url(), token="G-admin"))
        rng, values = random.Random(SEED), cases()
        self.assertEqual({case.row for case in values}, set(TABLE))
        trials = list(itertools.product(values, PROPERTIES, ROUTES))
        if not LONG:
            trials = rng.sample(trials, 80) + [(case, case.home or "json", rng.choice(ROUTES)) for case in values]
        for case, type, route in trials:
            with self.subTest(seed=SEED, type=type, route=route, value=f"{case.array.type} {case.array.to_string()}"):
                key = self.check_in(case, type, route)
                outs = OUTS * (route == "file") if LONG else rng.sample(OUTS, rng.random() < 0.3)
                for out in outs if key is not None and type == case.home else ():
                    with self.subTest(out=out):
                        self.check_out(type, key, out)
        pq.write_to_dataset(pa.table({"id": [-5], "x": ["a=b/c"]}), self.path("parts"), ["x"])
        self.remote.load({TYPES["string"]: self.path("parts")})
        self.assertEqual(self.remote.get(TYPES["string"], -5)["x"], "a=b/c")

    def imported(self, source: Any) -> tuple[dict[str, str], list[dict[str, Any]]]:
        path = self.path(f"I{next(self.numbers)}")
        sluice.import_graph(path, {"P": source}, workers=0)
        with sluice.Graph.open(path) as graph, graph.snapshot() as snapshot:
            keys = sorted(graph.to_arrow("P")["id"].to_pylist())
            return snapshot.schema()["nodes"]["P"]["properties"], [graph.get("P", key) for key in keys]

    def forms(self, table: Any) -> list[Any]:
        pq.write_table(table, self.path("t.parquet"), row_group_size=2)
        pyarrow.feather.write_feather(table, self.path("t.feather"), chunksize=2)
        return [table, self.path("t.parquet"), self.path("t.feather")]

    def test_import_keeps_declared_types_and_a_range_index(self) -> None:
        frame = pandas.DataFrame({"price": [None] * 3}, index=pandas.RangeIndex(9, 0, -3, name="id"), dtype=float)
        table = pa.Table.from_pandas(frame)
        for name, column in (
            ("s", pa.array([{"a": 1, "A": [2]}] * 3)),
            ("S", pa.array([bytes(16)] * 3, pa.uuid())),
            ("v", pa.array([[1, 2]] * 3, pa.list_(pa.float32(), 2))),
            ("j", pa.array(["1"] * 3, pa.json_())),
            ("__index_level_0__", pa.array([4, 5, 6])),
        ):
            table = table.append_column(name, column)
        for source in self.forms(table):
            types, rows = self.imported(source)
            self.assertEqual(
                {name: type.rstrip("?") for name, type in types.items()},
                {"price": "float64", "s": "json", "S": "string", "v": "vector<2>", "j": "json", "id": "int64"},
            )
            self.assertEqual(
                rows,
                [
                    {"id": key, "price": None, "s": {"a": 1, "A": [2]}, "S": str(uuid.UUID(int=0)), "v": [1, 2], "j": 1}
                    for key in (3, 6, 9)
                ],
            )

    def test_a_nested_column_is_no_text_with_or_without_workers(self) -> None:
        columns = (pa.array([{"a": 1}]), pa.array([[[1]]]), pa.array([[("a", 1)]], pa.map_(pa.string(), pa.int8())))
        for column, workers in itertools.product(columns, (0, 2)):
            table = pa.table({"id": [next(self.numbers)], "x": column})
            with self.assertRaisesRegex(sluice.SluiceError, "column x: .* cannot be converted to string.* type json"):
                self.graph.load({TYPES["string"]: table}, workers=workers)
            self.assertEqual(self.graph.load({TYPES["json"]: table}, workers=workers).inserted, 1)

    def test_a_slice_of_a_polars_struct_with_nulls_loads(self) -> None:
        frame = polars.DataFrame({"id": [1, 2, 3], "x": [{"n": 1}, {"n": 2}, None]}).slice(1)
        schema = {"nodes": {"T": {"key": "id", "properties": {"id": "int64", "x": "json?"}}}}
        with sluice.Graph.create(self.path("sliced"), schema) as graph:
            graph.load({"T": frame})
            self.assertEqual([graph.get("T", key)["x"] for key in (2, 3)], [{"n": 2}, None])

    def test_long_nested_columns_keep_their_rows(self) -> None:
        values = [None if i % 7 == 0 else {"l": [[i] * (i % 3), None], "s": str(i)} for i in range(9001)]
        values[9] = {"l": [[1] * 150000] * 2, "s": "more items than a slice has"}
        table = pa.table({"id": range(9001), "x": values}).slice(3)
        pyarrow.feather.write_feather(table, self.path("t.feather"), compression="uncompressed")
        for source in (table, self.path("t.feather")):
            self.graph.load({TYPES["json"]: source}, mode="overwrite")
            found = self.graph.to_arrow(TYPES["json"]).sort_by("id")["x"].to_pylist()
            self.assertTrue([each and json.loads(each) for each in found] == values[3:])

    def test_periods_are_refused_with_a_cure_that_works(self) -> None:
        frame = pandas.DataFrame({"id": [1], "x": pandas.period_range("2024-01", periods=1, freq="M")})
        for source in (frame, *self.forms(pa.Table.from_pandas(frame))):
            self.assertRaisesRegex(
                sluice.SluiceError, r"column x: .*pandas.period.*astype\(str\)", self.imported, source
            )
        self.assertRaisesRegex(sluice.SluiceError, "column x: ", self.imported, frame.astype({"x": "category"}))
        self.assertEqual(self.imported(frame.astype({"x": str}))[1], [{"id": 1, "x": "2024-01"}])

    def test_int96_keeps_its_range_and_loses_no_nanosecond(self) -> None:
        path, name = self.path("t.parquet"), TYPES["timestamp"]
        for column, type, error in (
            (pa.array([datetime(9999, 12, 31)] * 2), name, ""),
            (pa.array([1000, 1001], pa.timestamp("ns")), name, ":2: column x: .*000001001"),
            (pa.array([[0], [1]], pa.list_(pa.timestamp("ns"))), TYPES["json"], ":2: column x"),
        ):
            pq.write_table(pa.table({"id": [1, 2], "x": column}), path, use_deprecated_int96_timestamps=True)
            if error:
                self.assertRaisesRegex(sluice.SluiceError, error, self.graph.load, {type: path}, mode="overwrite")
            else:
                self.graph.load({type: path})
        self.assertEqual(self.graph.get(name, 2)["x"], "9999-12-31T00:00:00Z")

    def test_python_objects_are_not_forced_into_the_type_of_the_first(self) -> None:
        token = uuid.UUID(int=5)
        for values, wanted in (
            ([{"a": 1}, {"b": 2.5}], None),
            ([[1, "a"], []], None),
            ([2**64 - 1, 0], None),
            ([token, None], [str(token), None]),
            ([date(2024, 1, 1), datetime(2024, 1, 1, 12)], ["2024-01-01T00:00:00Z", "2024-01-01T12:00:00Z"]),
            (["a", b"b"], "no common type"),
            ([2**53 + 1, 0.5], "9007199254740993"),
            ([object(), None], "object"),
            ([pandas.Timestamp(1), None], "finer than microseconds"),
        ):
            for source in (
                {"id": [1, 2], "x": values},
                pandas.DataFrame({"id": [1, 2], "x": pandas.Series(values, dtype=object)}),
                polars.DataFrame({"id": [1, 2], "x": polars.Series(values, dtype=polars.Object)}),
            ):
                if isinstance(wanted, str):
                    self.assertRaisesRegex(sluice.SluiceError, "column x: .*" + wanted, self.imported, source)
                else:
                    self.assertEqual([row["x"] for row in self.imported(source)[1]], wanted or values)

    def test_text_that_dask_made_of_objects_is_refused(self) -> None:
        for type, value in (("bytes", b"abcd"), ("list<float64>", numpy.array([1 / 3]))):
            with dask.config.set({"dataframe.convert-string": None}):
                frame = dask.dataframe.from_pandas(pandas.DataFrame({"id": [1], "x": [value]}), npartitions=1).persist()
                self.assertRaisesRegex(
                    sluice.SluiceError, "column x: .*convert-string", sluice.dask.load, self.graph, {TYPES[type]: frame}
                )

    def test_text_from_dask_that_loses_nothing_is_loaded(self) -> None:
        for type, value, stored in (
            ("json", '{"a": [0.5]}', {"a": [0.5]}),
            ("list<float64>", [1 / 3, 2.0], [1 / 3, 2.0]),
            ("list<float64>", [1 / 3, None], [1 / 3, None]),
        ):
            with self.subTest(value), dask.config.set({"dataframe.convert-string": None}):
                key = next(self.numbers)
                frame = dask.dataframe.from_pandas(pandas.DataFrame({"id": [key], "x": [value]}), npartitions=1)
                sluice.dask.load(self.graph, {TYPES[type]: frame.persist()})
                self.assertEqual(self.graph.get(TYPES[type], key)["x"], stored)

    def test_dask_stores_objects_as_pandas_does(self) -> None:
        self.enterContext(dask.config.set({"dataframe.convert-string": None}))
        graph = self.enterContext(sluice.Graph.create(self.path("open")))
        rows = pandas.DataFrame({
            "id": [1, 2, 3], "name": ["a", None, "c"], "tags": [["x"], None, ["y", "z"]], "map": [{"a": 1}, None, {}],
            "day": [date(2020, 1, 2), None, date(2021, 3, 4)], "price": [Decimal("1.50"), None, Decimal("2.25")]})
        graph.load({"Pandas": rows})

        def stored(label: str) -> list[Any]:
            return [list(row) for row in graph.query(f"MATCH (n:{label}) RETURN properties(n) ORDER BY n.id")]

        frame = dask.dataframe.from_pandas(rows, npartitions=3)
        delayed = dask.dataframe.from_delayed([dask.delayed(rows)], meta=rows.head(0))
        mapped = dask.dataframe.from_map(lambda i: rows[i:i + 1], range(3), meta=rows.head(0))
        joined = dask.dataframe.concat([frame[frame.id < 3], frame[frame.id == 3]]).repartition(npartitions=2)
        reshaped = frame.assign(key=frame.id * 1, other=0).drop(columns=["id", "other"]).rename(columns={"key": "id"})
        for number, source in enumerate([frame, delayed, mapped, joined, reshaped]):
            with self.subTest(number):
                sluice.dask.load(graph, {f":Dask{number}": source})
                self.assertEqual(stored(f"Dask{number}"), stored("Pandas"))

        # With the objects, these computations could have other results.
        for chosen in frame[frame.day == "2020-01-02"], delayed.map_partitions(pandas.DataFrame.head, 1):
            with self.assertRaisesRegex(sluice.SluiceError, "column tags: .*convert-string"):
                sluice.dask.load(graph, {"T": chosen})
            sluice.dask.load(graph, {"T": chosen[["id", "name"]]})
        self.assertEqual(stored("T"), [[{"id": 1, "name": "a"}]] * 2)

    def test_dask_stores_no_text_of_renamed_or_persisted_objects(self) -> None:
        self.enterContext(dask.config.set({"dataframe.convert-string": None}))
        graph = self.enterContext(sluice.Graph.create(self.path("open")))
        rows = pandas.DataFrame({"id": [1], "name": ['["a"]'], "tags": [["x"]]})
        frame = dask.dataframe.from_pandas(rows, npartitions=1)
        computed, kept = frame.map_partitions(pandas.DataFrame.head, 1), frame.persist()
        for source in (computed.rename(columns={"tags": "name", "name": "tags"})[["name"]], computed.add_prefix("a"),
                       computed.assign(other=computed.tags)[["other"]], frame.merge(frame, on="id"), kept,
                       kept.rename(columns={"tags": "other"})):
            with self.assertRaisesRegex(sluice.SluiceError, "column tags: .*convert-string"):
                sluice.dask.load(graph, {"T": source})
        days = pandas.DataFrame({"day": [date(2024, 1, 1)], "n": [1]})
        sums = dask.dataframe.from_pandas(days, npartitions=1).groupby("day").n.sum().reset_index()
        with self.assertRaisesRegex(sluice.SluiceError, "column day: .*convert-string"):
            sluice.dask.load(graph, {"T": sums})
        for source in computed, kept:
            sluice.dask.load(graph, {"T": source[["name"]].rename(columns={"name": "tags"})})
        self.assertEqual([row[0] for row in graph.query("MATCH (t:T) RETURN t.tags")], ['["a"]'] * 2)
        with dask.config.set({"dataframe.convert-string": False}):
            sluice.dask.load(graph, {"U": dask.dataframe.from_pandas(rows, npartitions=1).persist()})
        self.assertEqual([row[0] for row in graph.query("MATCH (u:U) RETURN u.tags")], [["x"]])

    def test_errors_in_dicts_name_the_dict_and_the_column(self) -> None:
        name, rejects = TYPES["int32"], []
        for value, error in (("a", sluice.SluiceError), (object(), TypeError), (numpy.nan, ValueError)):
            self.assertRaisesRegex(
                error, f"^dicts of {name}:2: column x: ", self.graph.load, {name: [{"id": 1}, {"id": 2, "x": value}]}
            )
        self.graph.load({name: [{"id": 1, "x": "a"}]}, on_error="skip", rejects=rejects, allow="file-empty")
        self.assertEqual([each.input for each in rejects], [f"dicts of {name}"])

    def test_dicts_follow_the_table_in_loads_imports_and_mutations(self) -> None:
        sluice.Graph.create(self.path("G"), SCHEMA).close()
        self.configure_api("G")
        self.serve()
        remote = self.enterContext(sluice.connect(self.url(), token="G-admin"))
        token, day, noon = uuid.UUID(int=5), date(2024, 1, 2), datetime(2024, 1, 2, 12)
        for value, stored in (
            (b"\xd7m\xf8", {"bytes": "1234"}),  # its base64 is also a number
            (day, {"date": "2024-01-02", "timestamp": "2024-01-02T00:00:00Z", "string": str(day), "json": str(day)}),
            (noon, {"timestamp": "2024-01-02T12:00:00Z", "string": noon.isoformat(), "json": noon.isoformat()}),
            (token, {"string": str(token), "json": str(token), "bytes": "AAAAAAAAAAAAAAAAAAAABQ=="}),
            (
                Decimal("0.1"),
                {"float32": 0.1, "float64": 0.1, "decimal(38,9)": "0.100000000", "string": "0.1", "json": 0.1},
            ),
            (Decimal("0.10000000000000000001"), {"string": "0.10000000000000000001", "json": 0.1}),
            ([b"ab"], {"json": ["YWI="]}),
            ({"a": Decimal("1.5"), "b": day}, {"json": {"a": 1.5, "b": "2024-01-02"}}),
        ):
            for (type, name), route in itertools.product(TYPES.items(), ("load", "mutate", "import")):
                key = next(self.numbers)
                if not LONG and type not in stored and key % 4:
                    continue
                graph, row = remote if key % 5 == 0 and route != "import" else self.graph, {"id": key, "x": value}
                write = {
                    "load": lambda: graph.load({name: [row]}),  # noqa: B023
                    "mutate": lambda: graph.mutate([{"op": "insert", "node": name, "set": row}]),  # noqa: B023
                    "import": lambda: sluice.import_graph(graph.path, {name: [row]}, workers=0),  # noqa: B023
                }[route]
                with self.subTest(value=value, type=type, route=route, remote=graph is remote):
                    if type in stored:
                        write()
                        self.assertEqual(graph.get(name, key)["x"], stored[type])
                    else:
                        self.assertRaisesRegex(sluice.SluiceError, r":1:.* x\b", write)
        types, rows = self.imported([{"id": 1, "b": b"ab", "d": Decimal("1.50"), "t": day}, {"id": 2}])
        self.assertEqual(types, {"id": "int64", "b": "bytes?", "d": "decimal(3,2)?", "t": "date?"})
        self.assertEqual(rows[0], {"id": 1, "b": "YWI=", "d": "1.50", "t": "2024-01-02"})
        for value in day, Decimal("1.50"):
            rows = self.imported([{"id": 1, "x": value}, {"id": 2, "x": "a"}])[1]
            self.assertEqual([row["x"] for row in rows], [str(value), "a"])
        rows = self.imported([*({"id": key} for key in range(10000)), {"id": -1, "x": Decimal("1.50")}])[1]
        self.assertEqual([row["x"] for row in rows if row["id"] < 0], ["1.50"])
        self.assertRaisesRegex(
            sluice.SluiceError, "common type", self.imported, [{"id": 1, "x": b"a"}, {"id": 2, "x": "a"}]
        )

    def test_a_cursor_with_only_to_arrow_reader_loads(self) -> None:
        class Cursor:
            to_arrow_reader = pa.table({"id": [1]}).to_reader

        self.assertEqual(self.graph.load({TYPES["bool"]: Cursor()}).inserted, 1)


if __name__ == "__main__":
    unittest.main(verbosity=2)
