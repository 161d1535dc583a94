"""The table of headline ratios, which are the only figures that the manual publishes. The README repeats some rows.

A row comes from one run of one part, and names the commit that was measured.
"""

from collections.abc import Collection
from pathlib import Path
from typing import Any, NamedTuple

BEGIN, END = "<!-- written by scripts/bench --into -->\n", "<!-- end of what scripts/bench has written -->"
HEADER = ("| Work | Sluice | Ratio | Runs | Part and commit |", "|---|---|---|---|---|")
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
    Headline("Load and index 6 million rows of CSV with UUID keys",
             "keys", "5,000,000 edges", "wall", ("ladybug", "duckdb"), "sluice --index"),
    Headline("Disk space of the graph with UUID keys",
             "keys", "5,000,000 edges", "disk", ("ladybug", "duckdb"), "sluice --index"),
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


def format_row(headline: Headline, results: Any, commit: str) -> str | None:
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
             f"`{headline.part}` at {commit}")
    return f"| {' | '.join(cells)} |"


def find_row(headline: Headline, table: str) -> str | None:
    return next((line for line in table.splitlines() if line.startswith(f"| {headline.work} |")), None)


def join_rows(rows: list[str | None]) -> str:
    return "\n".join([*HEADER, *filter(None, rows)]) if any(rows) else ""


def format_table(results: Any, commit: str) -> str:
    """Empty if the run has no headline."""
    return join_rows([format_row(headline, results, commit) for headline in HEADLINES])


def split_document(path: str) -> tuple[str, str, str]:
    """The text before, between and after the two marks."""
    before, begin, rest = Path(path).read_text(encoding="utf-8").partition(BEGIN)
    table, end, after = rest.partition(END)
    if not begin or not end:
        raise ValueError(f"{path} lacks the marks {BEGIN.strip()} and {END}")
    return before, table, after


def publish(path: str, results: Any, commit: str, parts: Collection[str]) -> None:
    """Replaces the rows of these parts in a document, and keeps its other rows."""
    before, old, after = split_document(path)
    new = format_table(results, commit)
    table = join_rows([find_row(headline, new if headline.part in parts else old) for headline in HEADLINES])
    Path(path).write_text(f"{before}{BEGIN}{table}\n{END}{after}", encoding="utf-8")
