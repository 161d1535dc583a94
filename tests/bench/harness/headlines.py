"""The table of headline ratios that leads the results. The README repeats some of its rows.

A row comes from one run of one part, and is replaced together with that part's section, so the two always agree.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Any, NamedTuple

SECTION = "Headlines"
HEADER = ("| Work | Sluice | Ratio | Runs | Part |", "|---|---|---|---|---|")
UNITS = {"us": "µs", "/s": "a second"}
PEER_NAMES = {
    "duckdb": "DuckDB", "kuzu": "Kuzu", "ladybug": "Ladybug", "neo4j": "Neo4j", "networkit": "NetworKit",
    "postgresql": "PostgreSQL", "rocksdb": "RocksDB", "sqlite": "SQLite", "sluice, alone": "the same job alone",
}


class Headline(NamedTuple):
    work: str
    part: str
    case: str
    measure: str
    peers: tuple[str, ...]
    subject: str = "sluice"
    peer_measure: str | None = None  # if it is not `measure`


HEADLINES = (
    Headline("Load and index 30 million rows of CSV with `sluice load`",
             "load", "5M + 25M", "wall", ("kuzu", "duckdb"), "sluice --index"),
    Headline("Disk space of that graph", "load", "5M + 25M", "disk", ("kuzu", "duckdb"), "sluice --index"),
    Headline("Upsert 10 million rows while another writer updates them", "jobs",
             "upsert of 10,000,000 rows in a directory", "wall", ("sluice, alone",), "sluice, beside writers"),
    Headline("Find a node by its key, in openCypher from Python",
             "cypher", "reads", "by key, parameters", ("ladybug",)),
    Headline("Follow a node's edges, in openCypher from Python", "cypher", "reads", "1 hop, parameters", ("ladybug",)),
    Headline("Write one row with `execute_query` of Neo4j's Python driver",
             "bolt", "writes", "execute_query, 1 at once", ("neo4j",)),
    Headline("Add 100 episodes from four processes of Graphiti, a memory library for agents",
             "graphiti", "4 processes", "wall", ("neo4j",)),
    Headline("Repeat PageRank on 5 million edges, on one core",
             "algorithms", "1M + 5M", "pageRank", ("networkit", "igraph")),
    Headline("Aggregate 5 million edges in SQL",
             "queries", "integer keys", "aggregate", ("duckdb",), peer_measure="aggregate, cached"),
    Headline("Join 5 million edges to their nodes in SQL, by dense integer keys",
             "queries", "integer keys", "join", ("duckdb",), peer_measure="join, cached"),
    Headline("Durable one-row commits of one C program", "commits", "1 writer", "commits", ("sqlite", "rocksdb")),
    Headline("Durable one-row commits of 16 C programs together",
             "commits", "16 writers", "commits", ("postgresql", "rocksdb")),
)


def round_figure(value: float) -> str:
    """To two significant digits, since runs differ in the third."""
    return f"{float(f'{value:.2g}'):,.10g}"


def format_row(headline: Headline, results: Any) -> str | None:
    """None unless the run has measured Sluice and at least one of the peers."""
    def key_of(subject: str) -> tuple[str, ...]:
        measure = headline.peer_measure if subject in headline.peers else None
        return headline.part, headline.case, subject, measure or headline.measure

    ours = results.median(key_of(headline.subject))
    peers = {peer: median for peer in headline.peers if (median := results.median(key_of(peer)))}
    if ours is None or not peers:
        return None
    unit = results.units[key_of(headline.subject)]
    ratios = (f"{round_figure(ours / theirs)} × {PEER_NAMES.get(peer, peer)}" for peer, theirs in peers.items())
    runs = min(len(results.values(*key_of(subject))) for subject in (headline.subject, *peers))
    cells = (headline.work, f"{round_figure(ours)} {UNITS.get(unit, unit)}", ", ".join(ratios), str(runs),
             f"[{headline.part}](#{headline.part})")
    return f"| {' | '.join(cells)} |"


def find_row(headline: Headline, section: str) -> str | None:
    return next((line for line in section.splitlines() if line.startswith(f"| {headline.work} |")), None)


def join_rows(rows: list[str | None]) -> str:
    return "\n".join([f"## {SECTION}", "", *HEADER, *filter(None, rows)]) if any(rows) else ""


def format_section(results: Any) -> str:
    """Empty if the run has no headline."""
    return join_rows([format_row(headline, results) for headline in HEADLINES])


def merge_sections(old: str, new: str, parts: Collection[str]) -> str:
    """Takes the rows of these parts from the new section, and the others from the old one."""
    return join_rows([find_row(headline, new if headline.part in parts else old) for headline in HEADLINES])
