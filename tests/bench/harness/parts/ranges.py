"""A range of 0.1% of an ordered column that has no index: beside DuckDB and Ladybug, and cold from S3."""

import contextlib
from typing import Any

from harness import measure
from harness.bars import Bar
from harness.parts import s3
from harness.statements import Case

WARM, COLD = "in a directory", "cold from S3"
SCHEMA = {"nodes": {"Sale": {"key": "id", "properties": {"id": "int64", "tick": "int64", "amount": "int64"}}}}
CYPHER = "MATCH (s:Sale) WHERE s.tick >= $low AND s.tick < $high RETURN count(*), max(s.amount)"
SQL = "SELECT count(*), max(amount) FROM Sale WHERE tick >= $low AND tick < $high"
WORK = "openCypher, 0.1% of an ordered column without an index"
BARS = [
    Bar(WORK, "duckdb", ("ranges", WARM, "sluice", "range"), ("ranges", WARM, "duckdb", "range"), 2),
    Bar(f"{WORK}, {COLD}: bytes", "the same for all rows",
        ("ranges", COLD, "the range", "bytes"), ("ranges", COLD, "all rows", "bytes"), 0.05),
]
UPDATE = "MATCH (s:Sale {id: 0}) SET s.amount = s.amount + 1"


def read_cold(bench: Any, server: Any, rows: int) -> None:
    part = s3.Part(bench, server)
    part.sluice("init", part.url, "--schema", "ranges/schema.json")
    part.sluice("load", part.url, "Sale=ranges/Sale.csv", "--index")
    part.sluice("query", part.url, UPDATE)
    with contextlib.closing(s3.s3_proxy.FaultProxy(server)) as proxy:
        for name, first, count in (("the range", rows // 2, rows // 1000), ("all rows", 0, rows)):
            bench.remove("s3 cache")
            proxy.reply_sizes.clear()
            bounds = f'{{"low": {3 * first}, "high": {3 * (first + count)}}}'
            ran = part.sluice("query", part.url, CYPHER, "--params", bounds, "--format", "csv", **proxy.environment)
            if b"\n%d," % count not in ran.output:
                raise measure.Failed(f"{name} has {count} rows, but the result is {ran.output}")
            bench.results.add("ranges", COLD, name, "bytes", "MB", 0, sum(proxy.reply_sizes) / 1e6)
            bench.results.add("ranges", COLD, name, "requests", "", 0, len(proxy.reply_sizes))


def run(bench: Any) -> None:
    case, rows = Case(bench, "ranges", WARM), bench.sizes.graphs[0][2]
    case.write_table("Sale", "id,tick,amount", (f"{i},{3 * i + i % 2},{i * 7919 % 100003}" for i in range(rows)))
    case.load(SCHEMA)
    values = [{"low": 3 * first, "high": 3 * (first + rows // 1000)} for first in range(1, rows, rows // 20)]

    def work(engine: str, text: str, update: str) -> tuple[Any, ...]:
        return case.work(engine, reads={"range": {"text": text, "commits": [update], "parameters": values}})

    commands = {engine: work(engine, CYPHER, UPDATE) for engine in ("sluice", *case.ladybugs)}
    if "duckdb" in bench.peers:
        case.run(case.work("duckdb", setup=[["CREATE TABLE Sale AS FROM 'ranges/Sale.csv'"]]))
        commands["duckdb"] = work("duckdb", SQL, "UPDATE Sale SET amount = amount + 1 WHERE id = 0")
    case.compare(commands)
    if server := s3.start_server(bench):
        with contextlib.closing(server):
            read_cold(bench, server, rows)
    bench.remove("ranges", "s3 cache")
