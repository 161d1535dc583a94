"""Small dumps of a database, which change from night to night, and the ways in which people save them.

A dump is its own model: rows() gives what a graph must hold, without reading any file. All choices come from the
generator that the caller passes. A way changes how a table is written, and never its rows.
"""

import dataclasses
import gzip
import json
import random
from collections.abc import Callable, Iterator
from typing import Any

Row = dict[str, Any]

SYNTAX = ("separator", "spaces", "quotes", "crlf", "bom", "gz", "parts", "jsonl", "dated")
NAMING = ("case", "spelling", "order")
WEEKDAYS = "Friday Saturday Sunday Monday Tuesday Wednesday Thursday".split()
WORDS = "amber birch cedar delta ember fjord grove heath inlet jetty knoll larch marsh north oasis pine".split()


@dataclasses.dataclass
class Table:
    name: str
    columns: dict[str, Callable[[], Any]]  # each draws a value
    identity: tuple[str, ...] = ()  # unique columns, which never change
    endpoints: tuple[str, ...] = ()  # of a table of edges
    rows: list[Row] = dataclasses.field(default_factory=list)
    is_bare: bool = False  # it has no header row
    title: list[str] = dataclasses.field(default_factory=list)  # lines, which may show {day} and {weekday}

    def draw_row(self) -> Row:
        return {name: draw() for name, draw in self.columns.items()}


class Dump:
    """Its tables are in an order in which each refers only to earlier ones."""

    impossible = {"dangling", "untitled", "header"}  # ways

    def __init__(self, generator: random.Random) -> None:
        self.random = generator
        self.tables: list[Table] = []
        self.flags: list[str] = []  # of the first import
        self.serial = 0

    def number(self) -> int:
        self.serial += 1
        return self.serial

    def word(self) -> str:
        return self.random.choice(WORDS)

    def phrase(self) -> str:
        return self.word().title() + self.random.choice([" ", " ", " ", ", ", "é "]) + self.word()

    def handle(self) -> str:
        return f"{self.word()}{self.number()}"

    def add_table(self, table: Table, count: int) -> Table:
        self.tables.append(table)
        table.rows = [table.draw_row() for _ in range(count)]
        return table

    def reference(self, table: Table, column: str) -> Callable[[], Any]:
        return lambda: self.random.choice(table.rows)[column]

    def is_referenced(self, table: Table, row: Row) -> bool:
        later = self.tables[self.tables.index(table) + 1:]
        items = {item for other in later for one in other.rows for value in one.values()
                 for item in str(value).split(";")}
        return any(str(row[column]) in items for column in table.identity)

    def change(self) -> None:
        """Deletes, inserts and updates a few rows of each table."""
        for table in self.tables:
            doomed = self.random.choice(table.rows)
            if not self.is_referenced(table, doomed):
                table.rows.remove(doomed)
            table.rows += [table.draw_row() for _ in range(self.random.randint(1, 2))]
            for row in self.random.sample(table.rows, 2):
                column = self.random.choice([name for name in table.columns if name not in table.identity])
                row[column] = table.columns[column]()

    def add_column(self) -> None:
        """Its name is one that no way respells, since the first spelling would name the property."""
        table, name = self.random.choice(self.tables), f"note{self.number()}"
        table.columns[name] = self.phrase
        for row in table.rows:
            row[name] = self.phrase()

    def rows(self) -> dict[str, list[Row]]:
        """The rows of each type of the graph."""
        types = {}
        for table in self.tables:
            names = dict(zip(table.endpoints, ("from", "to")))
            types[table.name] = [{names.get(name, name): value for name, value in row.items()} for row in table.rows]
        return types


class Shops(Dump):
    """Foreign keys to a key and to another column, and a list. All ids are small, so a wrong column can fit too."""

    impossible = Dump.impossible - {"dangling"}

    def __init__(self, generator: random.Random) -> None:
        super().__init__(generator)
        self.cities = self.add_table(Table("City", {
            "id": self.number, "code": lambda: self.handle().upper(), "city_name": self.phrase}, ("id", "code")), 12)
        code = self.reference(self.cities, "code")
        self.shops = self.add_table(Table("Shop", {
            "id": self.number, "shop_name": self.phrase, "city_id": self.reference(self.cities, "id"),
            "home_code": code, "serves": lambda: ";".join(code() for _ in range(generator.randint(1, 3))),
            "staff_count": lambda: generator.randint(1, 12)}, ("id",)), 14)
        self.shops.rows[3]["city_id"] = None
        self.shops.rows[0]["serves"] = f"{code()};{code()}"
        self.flags = "--link Shop.city_id=City --link Shop.home_code=City --link Shop.serves=City:SERVES".split()

    def add_dangling_row(self) -> Row:
        row = self.shops.draw_row()
        row |= self.random.choice([{"city_id": 9999}, {"home_code": "GONE0"}, {"serves": row["serves"] + ";GONE0"}])
        self.shops.rows.append(row)
        return row

    def edges(self, column: str, target: str) -> list[Row]:
        ids = {str(city[target]): city["id"] for city in self.cities.rows}
        return [{"from": shop["id"], "to": ids[item]}
                for shop in self.shops.rows for item in str(shop[column]).split(";") if item in ids]

    def rows(self) -> dict[str, list[Row]]:
        return super().rows() | {"Shop_city_id": self.edges("city_id", "id"), "SERVES": self.edges("serves", "code"),
                                 "Shop_home_code": self.edges("home_code", "code")}


class Payments(Dump):
    """Edges whose endpoint columns have no conventional names. In some dumps, every column is text."""

    def __init__(self, generator: random.Random) -> None:
        super().__init__(generator)
        is_text, states_columns = generator.random() < 0.6, generator.random() < 0.6
        key = "user_name" if is_text else "id"
        people = self.add_table(Table("Person", {
            key: self.handle if is_text else self.number, "name": lambda: f"{self.phrase()} {self.handle()}",
            "home_town": lambda: generator.choice([self.word(), self.word(), None])}, (key,)), 10)
        people.rows[-1]["home_town"] = None
        person = self.reference(people, key)
        columns: dict[str, Callable[[], Any]] = {"payer": person, "payee": person}
        if states_columns:
            columns = dict(reversed(columns.items()))  # so that the first two columns are a wrong guess
        columns["paid_for"] = self.word if is_text else lambda: generator.randint(1, 10)
        self.add_table(Table("PAID", columns, endpoints=("payer", "payee")), 16)
        self.flags = ["--endpoints", "PAID=Person:payer,Person:payee" if states_columns else "PAID=Person,Person"]
        if is_text:
            self.flags += ["--header", "each"]


class EdgeList(Dump):
    """Only edges, whose endpoints make the nodes. A node outlasts its edges."""

    def __init__(self, generator: random.Random) -> None:
        super().__init__(generator)
        draw = generator.choice([self.handle, self.number])
        nodes = [draw() for _ in range(14)]
        self.earlier_nodes: set[Any] = set()  # that the graph had before the night
        endpoints = generator.choice([("source", "target"), ("from", "to"), ("src", "dst")])
        columns: dict[str, Callable[[], Any]] = dict.fromkeys(endpoints, lambda: generator.choice(nodes))
        self.add_table(Table("road", columns, endpoints=endpoints), 16)

    def add_column(self) -> None:
        """A list of edges stays bare."""

    def rows(self) -> dict[str, list[Row]]:
        edges = super().rows()["road"]
        endpoints = {edge[end] for edge in edges for end in ("from", "to")}
        return {"road": edges, "Node": [{"id": key} for key in endpoints | self.earlier_nodes]}


class Listing(Dump):
    """Nodes without a header row, mostly below a dated title. In some dumps, every column is text."""

    # Spaces after delimiters are detected by the first row, which may lack its note here.
    impossible = {"dangling", "headless", "late", "late-order", "column", "jsonl", "spaces", *NAMING}

    def __init__(self, generator: random.Random) -> None:
        super().__init__(generator)
        key = generator.choice([self.handle, self.number])
        note = lambda: generator.choice([self.word(), self.phrase(), None])  # noqa: E731
        table = self.add_table(Table("Member", {"id": key, "note": note}, ("id",), is_bare=True), 12)
        table.rows[-1]["note"] = None
        table.title = generator.choice([[], ["Members on {day}"], ["Members, {weekday}"], ["{weekday}", "{day}", ""]])
        if "," in "".join(table.title):  # it would gain the shape of a row when commas return, which is a doubt
            self.impossible = self.impossible | {"separator"}
        self.flags = ["--no-header", "--columns", "id,note", "--skip-lines", str(len(table.title))]


def respell(name: str, ways: set[str], generator: random.Random) -> str:
    if name.startswith("note"):
        return name
    if "spelling" in ways:
        name = generator.choice([" ", "-", ""]).join(word.title() for word in name.split("_"))
    if "case" in ways:
        name = generator.choice([name.upper(), name.capitalize()])
    return name


def format_csv(lines: list[list[Any]], ways: set[str], separator: str) -> str:
    def format_cell(value: Any) -> str:
        if "all-quoted" in ways:
            return f'"{"" if value is None else value}"'
        if value is None:
            return "NULL" if "null-word" in ways else ""
        is_quoted = separator in str(value) or ("quotes" in ways and isinstance(value, str))
        return f'"{value}"' if is_quoted else str(value)

    between = separator + " " if "spaces" in ways and separator != "\t" else separator
    return "".join(between.join(map(format_cell, line)) + "\n" for line in lines)


def save(table: Table, ways: set[str], night: int, generator: random.Random) -> Iterator[tuple[str, bytes]]:
    """The names and contents of the table's files.

    The way "headless" omits the header row, "untitled" the first line of the title, and "header" gives a bare table
    a header row with other names. "titled" puts a new title above a header row, and "null-word" writes NULL for null.
    """
    columns = list(table.columns)
    while "order" in ways and columns == list(table.columns):
        generator.shuffle(columns)
    names = [respell(column, ways, generator) for column in columns]
    if "header" in ways:
        names = [generator.choice(WORDS) + "_" + name for name in names]
    has_header = "header" in ways if table.is_bare else "headless" not in ways
    title = "".join(line.format(day=f"2019-03-{night + 1:02}", weekday=WEEKDAYS[night % 7]) + "\n"
                    for line in table.title["untitled" in ways:])
    if "titled" in ways and has_header:
        title += f"Report of 2019-03-{night + 1:02}\n"
    lines = [[row[column] for column in columns] for row in table.rows]
    separator = generator.choice(";\t|") if "separator" in ways else ","
    parts = {"-part1": lines[:len(lines) // 2], "-part2": lines[len(lines) // 2:]} if "parts" in ways else {"": lines}
    for suffix, part in parts.items():
        name = table.name + (f"-2019-03-{night + 1:02}" if "dated" in ways else "") + suffix
        if "jsonl" in ways and "headless" not in ways:
            name += ".jsonl"
            text = "".join(json.dumps(dict(zip(names, line)), ensure_ascii=False) + "\n" for line in part)
        else:
            name += ".csv"
            text = title + format_csv([names, *part] if has_header else part, ways, separator)
        if "crlf" in ways:
            text = text.replace("\n", "\r\n")
        data = text.encode("utf-8-sig" if "bom" in ways else "utf-8")
        yield (name + ".gz", gzip.compress(data, mtime=0)) if "gz" in ways else (name, data)
