"""Dicts and parameters are written fast, and with the bytes by whose digest a retry is recognized."""

import datetime
import decimal
import json
import random
import uuid
from collections.abc import Callable, Iterator
from typing import Any
from unittest import mock

import support.package  # noqa: F401
from support.program import ProgramTest, main

import numpy
import pandas
import sluice
from sluice import _dicts, _library
from sluice._dicts import Encoder
from sluice.elements import parameters_text

NOON = datetime.datetime(2026, 1, 2, 12, 3, 4, tzinfo=datetime.UTC)
TYPES = ["int64", "float32", "decimal(9,2)", "string", "bytes", "date", "timestamp", "json", "list<date>", "vector<20>"]
NODES = {"T": {"key": "c0", "properties": {f"c{i}": type for i, type in enumerate(TYPES)}}}
VECTOR = numpy.arange(20, dtype="float32") / 7000
VALUES = [
    None, 1, 0.5, "a", "$point", NOON, NOON.replace(year=987), NOON.replace(tzinfo=None, microsecond=50), NOON.date(),
    NOON.astimezone(datetime.timezone(datetime.timedelta(hours=2))), pandas.Timestamp(NOON), pandas.NaT, pandas.NA,
    numpy.datetime64("2026-01-02"), numpy.datetime64("NaT"), decimal.Decimal("1.50"), decimal.Decimal("1E+2"),
    decimal.Decimal("0.12345678901234567890"), uuid.UUID(int=7), b"\xff", numpy.int8(3), numpy.float32(0.1),
    numpy.float32("nan"), VECTOR, VECTOR.tolist(), VECTOR + numpy.inf, [*VECTOR.tolist(), 1], numpy.arange(3),
    numpy.array(["2026-01-02"], "datetime64[D]"), [NOON.date()], [{"$date": "a"}], {"a": NOON, "b": VECTOR},
    {"a": decimal.Decimal(1)}, {1}, sluice.Point(1, 2),
]


def draw_rows(seed: int, count: int) -> Iterator[dict[str, Any]]:
    draw = random.Random(seed)
    names = [*NODES["T"]["properties"], "other"]
    for _ in range(count):
        yield {name: draw.choice(VALUES) for name in draw.sample(names, draw.randint(1, 3))}


def outcome(write: Callable[..., Any], *arguments: Any) -> Any:
    try:
        return write(*arguments)
    except (TypeError, ValueError, sluice.SluiceError) as error:
        return type(error), str(error)


class Text(ProgramTest):
    def test_earlier_rows_change_no_line_and_no_error(self) -> None:
        ways: list[Callable[[Encoder, Any], Any]] = [
            lambda encoder, row: encoder.row("T", row), lambda encoder, row: encoder.row(":New", row),
            lambda encoder, row: [*encoder.changes([{"op": "upsert", "node": "T", "key": 1, "set": row}])]]
        for is_open in (False, True):
            schema = {"nodes": NODES, "open": is_open}
            for seed, write in enumerate(ways):
                used = Encoder(schema.copy)
                for row in draw_rows(seed, 1500):
                    self.assertEqual(outcome(write, used, row), outcome(write, Encoder(schema.copy), row), row)

    def test_only_the_first_row_is_compared_with_the_schema(self) -> None:
        row = {"c2": decimal.Decimal("1.50"), "c5": NOON.date(), "c6": NOON, "c9": numpy.full(20, 0.1, "float32")}
        line = ('{"c2": "1.50", "c5": "2026-01-02", "c6": "2026-01-02T12:03:04+00:00", "c9": [%s]}'
                % ", ".join(["0.10000000149011612"] * 20))
        encoder = Encoder({"nodes": NODES}.copy)
        self.assertEqual(encoder.row("T", row), line)
        with mock.patch.object(_dicts, "_text", side_effect=AssertionError("compared again")):
            self.assertEqual(encoder.row("T", row), line)

    def test_times_are_written_as_by_isoformat(self) -> None:
        encoder = Encoder({"nodes": NODES}.copy)
        for time in (each for each in VALUES if type(each) is datetime.datetime):
            self.assertEqual(encoder.row("T", {"c6": time}), json.dumps({"c6": time.isoformat()}))

    def test_floats_are_written_as_by_json(self) -> None:
        draw = numpy.random.default_rng(1)
        wide = draw.normal(size=20000) * 10.0 ** draw.integers(-7, 19, 20000)
        edges = numpy.array([0.0, 1e-4, 1e14, 1e16, 5e-324, *(2.0 ** power for power in range(-60, 60))])
        around = numpy.concatenate([edges, -edges, numpy.nextafter(edges, 0), numpy.nextafter(edges, 1e20)])
        for missing in ("", "no library"):
            for floats in (wide, wide.astype("float32"), around):
                with mock.patch.object(_library, "missing", missing):
                    text = parameters_text({"v": floats})
                self.assertTrue(text == json.dumps({"v": floats.tolist()}, separators=(",", ":")))

    def test_a_generator_may_reuse_its_dict_and_array(self) -> None:
        def rows() -> Iterator[dict[str, Any]]:
            row: dict[str, Any] = {"v": numpy.zeros(20, "float32")}
            for row["id"] in range(3):
                row["v"][:] = row["id"]
                yield row
            yield {"id": 3, "v": row["v"], "at": NOON}

        properties = {"id": "int64", "v": "vector<20>", "at": {"type": "timestamp", "default": "2000-01-01"}}
        with sluice.Graph.create(self.path("G"), {"nodes": {"T": {"key": "id", "properties": properties}}}) as graph:
            graph.load({"T": rows()})
            found = graph.query("MATCH (n:T) RETURN n.v[19], n.at.year ORDER BY n.id").all()
        self.assertEqual(found, [(0, 2000), (1, 2000), (2, 2000), (2, 2026)])


if __name__ == "__main__":
    main()
