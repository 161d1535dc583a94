"""Questions about a library of recordings in which a few nodes have most of the edges, in processor time.

Each is asked as one would naturally write it, of Sluice and of Ladybug, and of Sluice also in a rewording that avoids
the hubs by hand. All answers must agree. No answer depends on using an edge twice, which only Ladybug would allow.
"""

import random
from typing import Any

from harness.bars import Bar
from harness.statements import ONE_THREAD, Case

CASE = "recordings"
REWORDED = "sluice, reworded"
FACTOR, ALLOWANCE_MS = 5, 30
NODES = {"Listener": 400, "Track": 400, "Album": 100, "Imprint": 2, "Playlist": 40}  # for each 100 of Sizes.persons
EDGES = {  # from, to, edges for each source, and the share of them that go to the target with key 0
    "PLAYED": ("Listener", "Track", 3, 0.2),
    "SKIPPED": ("Listener", "Track", 1, 0.3),
    "FOLLOWS": ("Listener", "Listener", 2, 0.1),
    "APPEARS_ON": ("Track", "Album", 1, 0),
    "ISSUED_BY": ("Album", "Imprint", 1, 0.8),
    "LISTS": ("Playlist", "Track", 8, 0.1),
    "SAMPLES": ("Track", "Track", 4, 0),
}
READS = {  # the natural wording, and the rewording
    "optional return to a hub": (
        "MATCH (:Track {id: 0})<-[:PLAYED]-(a:Listener) MATCH (t:Track {id: 0}) "
        "OPTIONAL MATCH (t)<-[:PLAYED]-(b:Listener)-[:FOLLOWS]->(a) RETURN count(DISTINCT a.id), count(b.id)",
        "MATCH (:Track {id: 0})<-[:PLAYED]-(a:Listener) OPTIONAL MATCH (b:Listener)-[:FOLLOWS]->(a) "
        "WHERE EXISTS { MATCH (b)-[:PLAYED]->(:Track {id: 0}) } RETURN count(DISTINCT a.id), count(b.id)"),
    "same grandparent": (
        "MATCH (i:Imprint)<-[:ISSUED_BY]-(:Album)<-[:APPEARS_ON]-(a:Track)-[:SAMPLES]->(b:Track) "
        "WHERE EXISTS { MATCH (i)<-[:ISSUED_BY]-(:Album)<-[:APPEARS_ON]-(b) } RETURN count(*)",
        "MATCH (i:Imprint)<-[:ISSUED_BY]-(:Album)<-[:APPEARS_ON]-(a:Track)-[:SAMPLES]->(b:Track) "
        "MATCH (b)-[:APPEARS_ON]->(:Album)-[:ISSUED_BY]->(k:Imprint) WITH i.id AS x, k.id AS y WHERE x = y "
        "RETURN count(*)"),
    "triangle through a hub": (
        "MATCH (a:Listener)-[:PLAYED]->(:Track)<-[:PLAYED]-(b:Listener), (a)-[:FOLLOWS]->(b) RETURN count(*)",
        "MATCH (a:Listener)-[:FOLLOWS]->(b:Listener) WITH [(a)-[:PLAYED]->(t) | t.id] AS x, "
        "[(b)-[:PLAYED]->(t) | t.id] AS y RETURN sum(size([id IN x WHERE id IN y]))"),
    "subquery for a repeated node": (
        "MATCH (:Listener)-[:PLAYED]->(t:Track) "
        "WHERE COUNT { MATCH (t)<-[:SKIPPED]-(s:Listener) WHERE s.n < 10 } > 0 RETURN count(*)",
        "MATCH (:Listener)-[:PLAYED]->(t:Track) WITH t, count(*) AS plays "
        "WHERE COUNT { MATCH (t)<-[:SKIPPED]-(s:Listener) WHERE s.n < 10 } > 0 RETURN sum(plays)"),
    "hub filtered for each row": (
        "MATCH (a:Listener)-[:PLAYED]->(t:Track) OPTIONAL MATCH (t)<-[:SKIPPED]-(s:Listener) WHERE s.n = 7 "
        "RETURN count(s.id)",
        "MATCH (t:Track)<-[:SKIPPED]-(:Listener {n: 7}) WITH t, count(*) AS skips "
        "RETURN sum(skips * COUNT { (t)<-[:PLAYED]-() })"),
    "equal values across a hub": (
        "MATCH (:Listener)-[p:PLAYED]->(:Track)<-[s:SKIPPED]-(:Listener) WHERE p.n = s.n RETURN count(*)",
        "MATCH (t:Track)<-[e:PLAYED|SKIPPED]-() WITH t, e.n AS n, count(*) AS both, "
        "count(CASE type(e) WHEN 'PLAYED' THEN 1 END) AS plays RETURN sum(plays * (both - plays))"),
    "path to one target": (
        "MATCH (t:Track) WHERE t.id > 1 AND t.n < 50 AND EXISTS { MATCH (t)-[:SAMPLES*1..6]->(:Track {id: 1}) } "
        "RETURN count(*)",
        "MATCH (:Track {id: 1})<-[:SAMPLES*1..6]-(t:Track) WITH DISTINCT t WHERE t.id > 1 AND t.n < 50 "
        "RETURN count(*)"),
    "two optional lists": (
        "MATCH (t:Track) OPTIONAL MATCH (t)<-[:PLAYED]-(a:Listener) OPTIONAL MATCH (t)<-[:SKIPPED]-(b:Listener) "
        "RETURN t.id, count(DISTINCT a.id), count(DISTINCT b.id)",
        "MATCH (t:Track) RETURN t.id, COUNT { (t)<-[:PLAYED]-() }, COUNT { (t)<-[:SKIPPED]-() }"),
    "repeats before DISTINCT": (
        "MATCH (:Playlist)-[:LISTS]->(:Track)<-[:PLAYED]-(:Listener)-[:FOLLOWS]->(b:Listener) "
        "RETURN count(DISTINCT b.id)",
        "MATCH (:Playlist)-[:LISTS]->(t:Track) WITH DISTINCT t MATCH (t)<-[:PLAYED]-(a:Listener) WITH DISTINCT a "
        "MATCH (a)-[:FOLLOWS]->(b:Listener) RETURN count(DISTINCT b.id)"),
    "aggregates across a hub": (
        "MATCH (a:Listener)-[:PLAYED]->(:Track)<-[:SKIPPED]-(b:Listener) RETURN a.id, sum(b.n), max(b.n)",
        "MATCH (t:Track)<-[:SKIPPED]-(b:Listener) WITH t, sum(b.n) AS total, max(b.n) AS most "
        "MATCH (a:Listener)-[:PLAYED]->(t) RETURN a.id, sum(total), max(most)"),
    "above the mean of a hub": (
        "MATCH (:Listener)-[p:PLAYED]->(:Track)<-[s:SKIPPED]-(:Listener) WITH p, avg(s.n) AS mean WHERE p.n > mean "
        "RETURN count(*)",
        "MATCH (t:Track)<-[s:SKIPPED]-(:Listener) WITH t, avg(s.n) AS mean MATCH (t)<-[p:PLAYED]-(:Listener) "
        "WHERE p.n > mean RETURN count(*)"),
    "count above an outer property": (
        "MATCH (a:Album) RETURN sum(COUNT { MATCH (p:Playlist) WHERE p.n > a.n })",
        "MATCH (a:Album) WITH a.n AS n, count(*) AS albums "
        "RETURN sum(albums * COUNT { MATCH (p:Playlist) WHERE p.n > n })"),
    "predicate between two nodes": (
        "MATCH (a:Listener)-[:PLAYED]->(:Track)<-[:SKIPPED]-(b:Listener) "
        "WHERE EXISTS { MATCH (a)-[f:FOLLOWS]->(b) WHERE f.n < 500 } RETURN count(*)",
        "MATCH (a:Listener)-[f:FOLLOWS]->(b:Listener) WHERE f.n < 500 WITH DISTINCT a, b "
        "MATCH (a)-[:PLAYED]->(:Track)<-[:SKIPPED]-(b) RETURN count(*)"),
    "subquery with a selective far end": (
        "MATCH (a:Listener) WHERE NOT EXISTS { "
        "MATCH (a)-[:PLAYED]->(:Track)-[:SAMPLES]->(:Track)-[:SAMPLES]->(t:Track) WHERE t.n = 7 } RETURN count(*)",
        "MATCH (a:Listener)-[:PLAYED]->(:Track)-[:SAMPLES]->(:Track)-[:SAMPLES]->(:Track {n: 7}) "
        "WITH count(DISTINCT a) AS found RETURN COUNT { (:Listener) } - found"),
    "count with a small bound": (
        "MATCH (:Listener)-[p:PLAYED]->(t:Track) "
        "WHERE COUNT { MATCH (t)<-[s:SKIPPED]-(:Listener) WHERE s.n > p.n } < 3 RETURN count(*)",
        "MATCH (t:Track) WITH t, COLLECT { MATCH (t)<-[s:SKIPPED]-() RETURN s.n ORDER BY s.n DESC }[2] AS third "
        "MATCH (t)<-[p:PLAYED]-() WHERE third IS NULL OR p.n >= third RETURN count(*)"),
    "count across a hub": (
        "MATCH (a:Listener) RETURN a.id, "
        "COUNT { MATCH (a)-[:PLAYED]->(:Track)<-[:SKIPPED]-(b:Listener) WHERE b.n < 500 }",
        "MATCH (a:Listener) OPTIONAL MATCH (a)-[:PLAYED]->(t:Track) "
        "RETURN a.id, sum(COUNT { MATCH (t)<-[:SKIPPED]-(b:Listener) WHERE b.n < 500 })"),
    "path in rising order": (
        "MATCH (t:Track)-[r:SAMPLES*4..4]->(:Track) WHERE t.n < 300 "
        "AND all(i IN range(0, 2) WHERE r[i].n < r[i + 1].n AND r[i + 1].n < r[i].n + 100) RETURN count(*)",
        "MATCH (t:Track)-[a:SAMPLES]->(:Track)-[b:SAMPLES]->(:Track)-[c:SAMPLES]->(:Track)-[d:SAMPLES]->(:Track) "
        "WHERE t.n < 300 AND a.n < b.n AND b.n < a.n + 100 AND b.n < c.n AND c.n < b.n + 100 "
        "AND c.n < d.n AND d.n < c.n + 100 RETURN count(*)"),
}
FOR_LADYBUG = {
    "path to one target": READS["path to one target"][1],  # the natural wording takes it 20 s
    # It cannot parse the natural wording, and version 0.22 miscounts the rewording.
    "path in rising order": (
        "MATCH (t:Track)-[a:SAMPLES]->(:Track)-[b:SAMPLES]->(:Track)-[c:SAMPLES]->(:Track)-[d:SAMPLES]->(:Track) "
        "WITH t.n AS s, a.n AS w, b.n AS x, c.n AS y, d.n AS z WHERE s < 300 AND w < x AND x < w + 100 "
        "AND x < y AND y < x + 100 AND y < z AND z < y + 100 RETURN count(*)"),
}
SCHEMA = {
    "nodes": {name: {"key": "id", "properties": {"id": "int64", "n": "int64"}} for name in NODES},
    "edges": {name: {"from": a, "to": b, "properties": {"n": "int64"}} for name, (a, b, *_) in EDGES.items()},
}


class RewordingBar(Bar):
    """The time of the natural wording, as a share of what its rewording allows."""

    def value(self, results: Any) -> float | None:
        natural, reworded = results.median(self.above), results.median(self.below)
        if natural is None or reworded is None:
            return None
        return float(natural / (FACTOR * reworded + ALLOWANCE_MS))


BARS = [RewordingBar(f"{name}, first run: CPU time", f"{FACTOR} × its rewording + {ALLOWANCE_MS} ms",
                     *(("skewed", CASE, f"{subject}, first", name) for subject in ("sluice", REWORDED)), 1)
        for name in READS]


def write_tables(case: Case, persons: int) -> None:
    """There are no loops or parallel edges. A source with one edge has exactly one."""
    dice, counts = random.Random(1), {name: max(2, share * persons // 100) for name, share in NODES.items()}
    for name, count in counts.items():
        case.write_table(name, "id,n", (f"{key},{dice.randrange(1000)}" for key in range(count)))
    for name, (a, b, each, hub_share) in EDGES.items():
        pairs = {(source, 0 if dice.random() < hub_share else dice.randrange(counts[b]))
                 for source in range(counts[a]) for _ in range(each)}
        case.write_table(name, "from,to,n", (f"{source},{target},{dice.randrange(1000)}"
                                             for source, target in sorted(pairs) if a != b or source != target))


def make_work(case: Case, engine: str) -> tuple[Any, ...]:
    texts = {name: reworded if engine == REWORDED else natural for name, (natural, reworded) in READS.items()}
    if engine == ONE_THREAD:
        texts.update(FOR_LADYBUG)
    return case.work(engine, reads={name: {"text": text, "commits": [], "cpu": True} for name, text in texts.items()})


def run(bench: Any) -> None:
    case = Case(bench, "skewed", CASE)
    write_tables(case, bench.sizes.persons)
    case.load(SCHEMA)
    case.compare({engine: make_work(case, engine) for engine in ("sluice", REWORDED, *case.ladybugs[:1])})
    bench.remove("skewed")
