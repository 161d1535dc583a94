"""Commands with an empty cache give the same answers on S3 as in a directory, for columns of every type."""

import datetime
import decimal
import itertools
import json

import numpy
import pyarrow
import pyarrow.feather
from support.program import main
from support.s3 import S3Test

ROWS = 36000  # so that even a column of four-byte values is fetched in blocks
VALUES = {
    "bool": lambda n: n % 3 == 0,
    "int32": lambda n: n,
    "int64": lambda n: -n * n,
    "uint64": lambda n: n * n,
    "float32": lambda n: n % 100000 + 0.5,
    "float64": lambda n: n / 7,
    "string": lambda n: f"w{n % 5000}é " * (n % 4) if n % 4999 else "long " * 30000,
    "bytes": lambda n: n.to_bytes(4, "big") * (n % 5),
    "date": lambda n: datetime.date.fromordinal(700000 + n % 50000),
    "timestamp": lambda n: datetime.datetime.fromtimestamp(n, datetime.UTC),
    "decimal(12,2)": lambda n: decimal.Decimal(n).scaleb(-2),
    "json": lambda n: '{"a":%d}' % n,
    "list<int64>": lambda n: [n] * (n % 3),
    "list<string>": lambda n: [str(n)] * (n % 3),
    "vector<3>": lambda n: [n % 997 + 1.0, n % 991 + 1.0, n % 983 + 1.0],
}
COLUMNS = {"c_" + "".join(filter(str.isalnum, kind)): kind for kind in VALUES}
PROPERTIES = {"id": "string", "u": "int64", **{name: kind + "?" for name, kind in COLUMNS.items()}}
INDEXES = {"s": {"kind": "sorted", "on": "c_int32"}, "t": {"kind": "text", "on": "c_string"}}
SCHEMA = {"nodes": {"N": {"key": "id", "properties": PROPERTIES, "unique": [["u"]], "indexes": INDEXES}},
          "edges": {"E": {"from": "N", "to": "N", "properties": {"w": "int64"}}}}
NUMBERS = numpy.random.default_rng(1).integers(1, 1 << 31, ROWS).tolist()
LONG_ROW = next(row for row, n in enumerate(NUMBERS) if n % 4999 == 0 and n % 11)  # its text spans three blocks


class ColdAnswers(S3Test):
    def setUp(self):
        super().setUp()
        self.machines = itertools.count()
        keys = [f"key{row}" for row in range(ROWS)]
        nodes = {name: [VALUES[kind](n) if n % 11 else None for n in NUMBERS] for name, kind in COLUMNS.items()}
        edges = {"from": keys, "to": [keys[n % ROWS] for n in NUMBERS], "w": NUMBERS}
        self.change("init", "--schema", self.write("schema.json", json.dumps(SCHEMA)))
        self.change("load", self.save("N", {"id": keys, "u": range(ROWS), **nodes}), self.save("E", edges))

    def save(self, name, columns):
        pyarrow.feather.write_feather(pyarrow.table(columns), self.path(name + ".arrow"), "uncompressed")
        return f"{name}={name}.arrow"

    def change(self, verb, *words):
        """Runs a command on both graphs, and returns its outputs."""
        cold = {"SLUICE_CACHE_DIR": self.path(f"machine-{next(self.machines)}")}
        return [self.done(*verb.split(), graph, *words, "--json", env=cold).out for graph in ("local", self.url("g"))]

    def compare(self, *words):
        local, remote = (sorted(out.splitlines()) for out in self.change(*words))
        self.assertTrue(local, words)
        self.assertTrue(local == remote, (words, [pair for pair in zip(local, remote) if pair[0] != pair[1]][:1]))

    def compare_reads(self, row):
        few = [0, row, LONG_ROW, next(i for i in range(row, ROWS) if NUMBERS[i] % 11 == 0), ROWS - 1]
        names = list(COLUMNS)
        for first in range(0, len(names), 2):  # more columns at once would fetch the whole file
            values = ", ".join("n." + name for name in names[first : first + 2])
            self.compare("query", f"UNWIND {few} AS u MATCH (n:N {{u: u}}) RETURN {values}")
        self.compare("get", "N", f"key{row}", f"key{LONG_ROW}")
        self.compare("scan", "N", "--where", f"u in {tuple(few)}", "--columns", "id,c_string")
        self.compare("sql", f"SELECT c_decimal122, c_listint64 FROM N WHERE u IN {tuple(few)}")
        self.compare("query", "MATCH (n:N) WHERE n.c_int32 < 500000 RETURN n.id, n.c_timestamp")
        self.compare("query", "MATCH (n:N) RETURN n.c_date ORDER BY n.c_int64 LIMIT 3")
        self.compare("query", f"MATCH (:N {{u: {row}}})-[e:E*1..2]-(n) RETURN e[-1].w, n.c_float64")
        self.compare("neighbors", "N", f"key{row}", "--depth", "3", "--columns", "c_bytes")
        self.compare("search", "N", "--text", "w77é", "--columns", "id,c_json")

    def compare_writes(self, row):
        self.change("branch create", f"b{row}")
        self.change("query", f"MATCH (n:N {{u: {row}}})-[e]->(m) SET n.c_int64 = m.c_int64, e.w = e.w + 1")
        self.change("query", f"MATCH (n:N) WHERE n.u IN [{row}, {row + 20000}] SET n.c_bool = true",
                    "--branch", f"b{row}")
        self.change("merge", f"b{row}")
        self.change("load", self.save("N", {"id": [f"key{row + 1}"], "c_int32": [5]}), "--mode", "upsert")
        update = {"op": "update", "node": "N", "key": f"key{row + 2}", "set": {"c_int32": 6}}
        self.change("mutate", self.write("update.jsonl", json.dumps(update)))
        self.change("query", f"MATCH (n:N {{u: {row + 3}}}) DETACH DELETE n")
        self.change("undo", "head")
        self.compare("scan", "N", "--where", f"u >= {row} and u <= {row + 3} or u = {row + 20000}")
        self.compare("scan", "E")

    def test_plain_and_thin_fragments(self):
        self.change("optimize", "--no-compress")
        self.compare_reads(8191)
        self.compare_writes(8191)
        self.environment["SLUICE_TEST_BORROW"] = "1"
        update = self.save("N", {"id": [f"key{row}" for row in range(ROWS)], "c_int64": NUMBERS})
        self.change("load", update, "--mode", "upsert")
        self.compare_reads(16384)


if __name__ == "__main__":
    main()
