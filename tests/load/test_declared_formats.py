#!/usr/bin/env python3
"""In a load by label, the format of an input's dates or numbers applies to its endpoints, and never to a stored key."""

import datetime
import itertools
import json
from typing import Any, NamedTuple

import support.package  # noqa: F401
import sluice
from support.program import ProgramTest, main


class Format(NamedTuple):
    type: str
    options: dict[str, Any]
    values: list[Any]  # the first two are stored
    texts: list[str]


DAYS = [datetime.date(2020, 3, 4), datetime.date(2020, 4, 3), datetime.date(2020, 5, 6)]
TIMES = [datetime.datetime(day.year, day.month, day.day, 8, 15, tzinfo=datetime.UTC) for day in DAYS]


def dated(type: str, values: list[Any], format: str) -> Format:
    return Format(type, {"date_format": format}, values, [value.strftime(format) for value in values])


FORMATS = [
    dated("date", DAYS, "%Y-%d-%m"),  # the text of each stored key is the standard text of the other
    dated("date", DAYS, "%d.%m.%Y"),
    dated("date", DAYS, "%Y%m%d"),
    dated("date", DAYS, "%b %d, %Y"),
    dated("timestamp", TIMES, "%Y-%d-%m %H:%M:%S"),
    Format("float64", {"decimal_comma": True}, [1.5, 1234.5, 3.25], ["1,5", "1.234,50", "3,25"]),
]


class DeclaredFormats(ProgramTest):
    def graph(self, format: Format, is_open: bool) -> sluice.Graph:
        """The nodes a and b. Their `k` is the key in a closed schema, and unique in an open graph."""
        node = {"key": "k", "properties": {"k": format.type, "name": "string?", "n": "int64?"}, "unique": [["name"]]}
        schema = {"nodes": {"D": node}, "edges": {"E": {"from": "D", "to": "D"}}}
        graph = sluice.Graph.create(self.path(f"g{next(self.numbers)}"), None if is_open else schema)
        self.addCleanup(graph.close)
        for name in ("k", "name") if is_open else ():
            graph.query(f"CREATE CONSTRAINT FOR (d:D) REQUIRE d.{name} IS UNIQUE")
        graph.query("CREATE (:D {k: $k[0], name: 'a'}), (:D {k: $k[1], name: 'b'})", {"k": format.values})
        return graph

    def setUp(self) -> None:
        super().setUp()
        self.numbers = itertools.count()

    def csv(self, *rows: list[str]) -> str:
        lines = [",".join(f'"{cell}"' if "," in cell else cell for cell in row) + "\n" for row in rows]
        return self.path(self.write(f"{next(self.numbers)}.csv", "".join(lines)))

    def jsonl(self, header: list[str], *rows: list[str]) -> str:
        lines = [json.dumps(dict(zip(header, row))) + "\n" for row in rows]
        return self.path(self.write(f"{next(self.numbers)}.jsonl", "".join(lines)))

    def take_edges(self, graph: sluice.Graph) -> list[str]:
        rows = graph.query("MATCH (a)-[e:E]->(b) DELETE e RETURN a.name + b.name")
        return sorted(row[0] for row in rows)

    def test_a_unique_value_finds_its_own_node(self) -> None:
        for format in FORMATS:
            with self.subTest(format.options):
                graph = self.graph(format, is_open=False)
                graph.load({":D": self.csv(["name", "n"], ["a", "1"])}, mode="upsert", **format.options)
                graph.load({":E": self.csv(["from.name", "to.name"], ["a", "b"])}, **format.options)
                self.assertEqual(self.take_edges(graph), ["ab"])
                graph.load({":D": self.csv(["name"], ["b"])}, mode="delete", **format.options)
                rows = graph.query("MATCH (d:D) RETURN d.k = $k, d.name, d.n", {"k": format.values[0]})
                self.assertEqual([tuple(row) for row in rows], [(True, "a", 1)])

    def test_endpoints_name_stored_and_new_nodes_in_the_format(self) -> None:
        for format, is_open in itertools.product(FORMATS, (False, True)):
            a, b, c = format.texts
            graph = self.graph(format, is_open)
            writers = (self.csv, self.jsonl) if "date_format" in format.options else (self.csv,)
            for write, header in itertools.product(writers, (["from", "to"], ["from.k", "to.k"])):
                with self.subTest(format.options, is_open=is_open, file=write.__name__, header=header):
                    inputs = {":D": write(["k", "name"], [c, "c"]), ":E": write(header, [a, b], [b, c])}
                    graph.load(inputs, **format.options)
                    edges = self.take_edges(graph)
                    graph.query("MATCH (c:D {name: 'c'}) DELETE c")
                    self.assertEqual(edges, ["ab", "bc"])

    def test_a_string_or_an_integer_is_found_as_it_is_written(self) -> None:
        for format, value in (FORMATS[0], "2020-06-05"), (FORMATS[1], "04.03.2020"), (FORMATS[2], 20200304):
            with self.subTest(format.options):
                graph = self.graph(format, is_open=True)
                graph.query("CREATE (:D {k: $k, name: 'c'})", {"k": value})
                graph.load({":E": self.csv(["from", "to"], [str(value), "b"])}, **format.options)
                self.assertEqual(self.take_edges(graph), ["cb"])

    def test_a_text_in_the_format_names_no_other_date_and_no_string(self) -> None:
        for format, value, text in (
            (FORMATS[0], datetime.date(2020, 6, 5), "2020-06-05"),
            (FORMATS[1], "2020-05-06", "06.05.2020"),
            (FORMATS[-1], "3.25", "3,25"),
        ):
            with self.subTest(format.options):
                graph = self.graph(format, is_open=True)
                graph.query("CREATE (:D {k: $k, name: 'c'})", {"k": value})
                with self.assertRaises(sluice.SluiceError) as refusal:
                    graph.load({":E": self.csv(["from", "to"], [text, "b"])}, **format.options)
                self.assertEqual(refusal.exception.code, "CONSTRAINT_ENDPOINT")

    def test_each_member_of_a_unique_tuple_is_in_its_format(self) -> None:
        graph = self.graph(FORMATS[0], is_open=True)
        graph.query("CREATE CONSTRAINT FOR (d:D) REQUIRE (d.day, d.size, d.site) IS UNIQUE")
        graph.query("MATCH (d:D) SET d.day = d.k, d.size = 1.5, d.site = 'x,y'")
        edges = self.csv(["from.day", "from.size", "from.site", "to.name"], ["2020-04-03", "1,5", "x,y", "b"])
        graph.load({":E": edges}, date_format="%Y-%d-%m", decimal_comma=True)
        self.assertEqual(self.take_edges(graph), ["ab"])
        edges = self.csv(["from.day", "from.size", "from.site", "to.name"], ["2020-03-04", "1,5", "x,y", "b"])
        graph.load({":E": edges}, date_format="%Y-%m-%d", decimal_comma=True)
        self.assertEqual(self.take_edges(graph), ["ab"])

    def test_midnight_is_a_timestamp_if_the_format_has_a_time(self) -> None:
        graph = self.graph(FORMATS[0], is_open=True)
        graph.query("CREATE (:D {k: datetime('2020-03-04T00:00:00Z'), name: 'c'})")
        for format, text, edge in (
            ("%Y-%m-%d %H:%M:%S", "2020-03-04 00:00:00", "cb"),
            ("%Y-%d-%m %H:%M:%S", "2020-04-03 00:00:00", "cb"),
            ("%d.%m.%Y %H:%M", "04.03.2020 00:00", "cb"),
            ("%d.%m.%Y %H:%M", "03.04.2020 00:00", "bb"),  # only a date has it
            ("%d.%m.%Y", "04.03.2020", "ab"),
        ):
            with self.subTest(text):
                graph.load({":E": self.csv(["from", "to"], [text, "b"])}, date_format=format)
                self.assertEqual(self.take_edges(graph), [edge])
        graph.load({":E": self.csv(["from.k:datetime{epoch:s}", "to.name"], ["1583280000", "b"])})
        self.assertEqual(self.take_edges(graph), ["cb"])

    def test_a_heading_overrides_the_format_of_its_input(self) -> None:
        for is_open in False, True:
            graph = self.graph(FORMATS[0], is_open)
            for heading, options, edge in (
                ("from.k:date{format:%Y-%m-%d}", FORMATS[0].options, "ba"),
                ("from.k:date{format:%Y-%d-%m}", {}, "aa"),
                ("from.k:date", FORMATS[0].options, "aa"),
                ("from.k:string", FORMATS[0].options, "aa"),
            ):
                with self.subTest(heading, is_open=is_open):
                    graph.load({":E": self.csv([heading, "to.name"], ["2020-04-03", "a"])}, **options)
                    self.assertEqual(self.take_edges(graph), [edge])

    def test_the_time_zone_of_a_heading_applies(self) -> None:
        times = [TIMES[0], TIMES[0] + datetime.timedelta(hours=2)]
        for is_open in False, True:
            graph = self.graph(dated("timestamp", times, ""), is_open)
            for options, text in ("", "2020-03-04T10:15:00"), ("format:%d.%m.%Y %H:%M,", "04.03.2020 10:15"):
                with self.subTest(options, is_open=is_open):
                    heading = f"from.k:datetime{{{options}timezone:+02:00}}"
                    for flags in {}, FORMATS[1].options:
                        graph.load({":E": self.csv([heading, "to.name"], [text, "b"])}, **flags)
                        self.assertEqual(self.take_edges(graph), ["ab"])
            days = self.graph(FORMATS[0], is_open)
            days.load({":E": self.csv(["from.k:datetime{timezone:+02:00}", "to.name"], ["2020-03-04", "b"])})
            self.assertEqual(self.take_edges(days), ["ab"])

    def test_a_named_zone_needs_an_offset(self) -> None:
        for is_open in False, True:
            graph = self.graph(dated("timestamp", TIMES, ""), is_open)
            for column in "from.k", "from":
                headings = [column + ":datetime{timezone:Europe/Berlin}", "to.name"]
                with self.assertRaisesRegex(sluice.SluiceError, "has no offset.*CONSTRAINT_TYPE"):
                    graph.load({":E": self.csv(headings, ["2020-03-04T08:15:00", "b"])})
                graph.load({":E": self.csv(headings, ["2020-03-04T09:15:00+01:00", "b"])})
                self.assertEqual(self.take_edges(graph), ["ab"])

    def test_a_key_in_the_format_hides_a_unique_string(self) -> None:
        graph = self.graph(FORMATS[0], is_open=False)
        graph.query("CREATE (:D {k: $k, name: '2020-04-03'})", {"k": DAYS[2]})
        for name in "E", ":E":
            graph.load({name: self.csv(["from", "to"], FORMATS[0].texts[:2])}, **FORMATS[0].options)
            self.assertEqual(self.take_edges(graph), ["ab"])

    def test_the_format_applies_to_an_object_in_a_cell(self) -> None:
        graph = self.graph(FORMATS[0], is_open=False)
        edges = self.path(self.write("e.csv", 'from,to.name\n"{""k"": ""2020-04-03""}",b\n'))
        graph.load({":E": edges}, **FORMATS[0].options)
        self.assertEqual(self.take_edges(graph), ["ab"])

    def test_a_key_with_a_point_is_not_guessed_among_decimal_commas(self) -> None:
        graph = self.graph(FORMATS[-1]._replace(values=[1.23, 1234.0]), is_open=False)
        for name, heading in itertools.product(("E", ":E"), ("from", "from.k")):
            with self.subTest(name, heading=heading), self.assertRaisesRegex(sluice.SluiceError, "declared format"):
                graph.load({name: self.csv([heading, "to"], ["1.23", "1234"])}, decimal_comma=True)
        graph.query("CREATE (:D {k: 2.0, name: '2.5'})")
        graph.load({":E": self.csv(["from.name", "to"], ["2.5", "1234"])}, decimal_comma=True)
        self.assertEqual(self.take_edges(graph), ["2.5b"])


if __name__ == "__main__":
    main()
