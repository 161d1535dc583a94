#!/usr/bin/env python3
"""A point index gives the rows of a scan that tests every point, and reads few."""

import math
import unittest

import support.package  # noqa: F401

from sluice import Point
from test_access_paths import ROUNDS, Case, rows_of

COUNT = 1500
NEAR = "MATCH (n:P) WHERE point.distance(n.at, $centre) <= $radius RETURN n.id"
BOX = "MATCH (n:P) WHERE point.withinBBox(n.at, $low, $high) RETURN n.id"
ON_EDGES = "MATCH ()-[n:R]->() WHERE $radius >= point.distance($centre, n.at) RETURN n.id"
NAMED = "MATCH (n:P) WITH n, point.distance(n.at, $centre) AS d WHERE d <= $radius RETURN n.id, d"
EQUAL = [
    "MATCH (n:P {at: $border}) RETURN n.id",
    "MATCH ()-[n:R]->() WHERE n.at IN [$border, $centre] RETURN n.id",
    "UNWIND [$border, $centre, 3, $border] AS p MATCH (n:P {at: p}) RETURN n.id",
]
COMBINED = [
    "MATCH (n:P) WHERE 0 < point.distance(n.at, $centre) < $radius OR n.id = 7 OR n.at = 3 RETURN n.id",
    "MATCH (n:P) WHERE n.id > 99 AND (point.withinBBox(n.at, $low, $high) OR point.distance(n.at, $centre) = $radius)"
    " RETURN n.id ORDER BY n.id DESC LIMIT 5",
    "MATCH (n:P) WHERE NOT point.withinBBox(n.at, $low, $high) RETURN count(*)",
    "MATCH (n:P) WHERE point.distance(n.at, $centre) <= $radius RETURN n.at ORDER BY n.at LIMIT 5",
    "MATCH (n:P) WHERE n.at = $border OR n.at IN [$centre, 3] OR n.at = 'text' RETURN n.id",
]
WRITES = (
    "MATCH (n:P) WHERE n.id % 9 = 0 SET n.at = n.other",
    "MATCH (n:P) WHERE n.id % 9 = 1 DETACH DELETE n",
    "MATCH (n:P) WHERE n.id % 9 = 2 CREATE (m:P:Q {id: -n.id, at: n.other})-[:R {id: -n.id, at: n.other}]->(n)",
)


class PointIndex(Case):
    switch = "point_index"

    def draw_near(self, *anchors):
        """Often on an anchor, or very near it."""
        return self.chance.choice(anchors) + self.chance.uniform(-1, 1) * self.chance.choice((0, 1e-9, 1e-3, 1, 40))

    def draw_point(self):
        srid = self.chance.choice((4326, 4979, 7203, 9157))
        z = self.draw_near(0, 8000, -3e6) if srid in (4979, 9157) else None
        if srid > 5000:
            return Point(self.draw_near(0, 5e5, 2**35, -1e150), self.draw_near(0, -64, -(2**35)), z)
        return Point.wgs84(self.draw_near(-180, 180, 0, 77), max(-90, min(90, self.draw_near(-90, 90, 0, 60))), z)

    def fill(self, values, schema=None):
        graph = self.create(schema)
        graph.query("CREATE POINT INDEX places FOR (n:P) ON (n.at)")
        self.rows = [{"id": i, "at": values(i), "other": self.draw_point()} for i in range(COUNT)]
        graph.query(
            "UNWIND $rows AS row CREATE (n:P)-[:R {id: row.id, at: row.at}]->(n) SET n = row", {"rows": self.rows}
        )
        graph.query("CREATE POINT INDEX FOR ()-[r:R]-() ON (r.at)")
        graph.query("CREATE INDEX FOR (n:P) ON (n.id)")
        graph.query("CREATE INDEX FOR (n:P) ON (n.at)")
        graph.optimize()

    def draw_region(self, centre=None):
        """A stored point is on the border of the circle, and in a corner of the box."""
        centre = centre or self.draw_point()
        points = [row["at"] for row in self.rows if getattr(row["at"], "srid", 0) == centre.srid]
        text = "UNWIND $points AS p RETURN p, point.distance(p, $centre) AS d ORDER BY d SKIP $skip LIMIT 1"
        values = {"points": points, "centre": centre, "skip": self.chance.choice((0, 5, 20, 80))}
        ((border, radius),) = self.graph.query(text, values)
        low, high = (list(map(pick, centre.coordinates, border.coordinates)) for pick in (min, max))
        if centre.srid < 5000 and high[0] - low[0] > 180:
            low[0], high[0] = high[0], low[0]
        corners = {"low": Point(*low, srid=centre.srid), "high": Point(*high, srid=centre.srid)}
        return {"centre": centre, "radius": radius, "border": border, **corners}

    def compare_regions(self, count, draw_centre=lambda: None):
        narrowed = 0
        for _ in range(count):
            region = self.draw_region(draw_centre())
            self.compare([NEAR, BOX, ON_EDGES], region)
            narrowed += self.reads(self.graph, NEAR, region) < COUNT / 4
        self.assertGreater(narrowed, count / 4)

    def test_dense_points_at_the_date_line_and_near_the_poles(self):
        def draw(_=None):
            pole = self.chance.choice((-1, 1))
            return Point.wgs84(self.chance.gauss(180, 6), pole * self.chance.uniform(60, 90))

        self.fill(draw)
        self.compare_regions(60 * ROUNDS, draw)

    def test_random_regions_give_the_rows_of_a_scan(self):
        others = ["text", 3, None, [Point(0, 0)]]
        for schema in None, {"shared_types": True}:
            self.fill(lambda i: others[i % 50] if i % 50 < len(others) else self.draw_point(), schema)
            self.compare_regions(20 * ROUNDS)
            for radius in -1, math.nan, math.inf, None, "far", Point(1, 1):
                self.compare([NEAR, BOX, *COMBINED[:3]], {**self.draw_region(), "radius": radius})
            for self.writes in WRITES, ():
                for _ in range(3 * ROUNDS):
                    self.compare([NEAR, BOX, ON_EDGES, NAMED, *EQUAL, *COMBINED], self.draw_region())
                for text in self.writes:
                    self.graph.query(text)

    def test_a_small_region_reads_few_rows_and_conflicts_with_a_move_into_it(self):
        self.fill(lambda i: Point.wgs84(155 + i % 50, i // 50))
        corners = {"low": Point.wgs84(179, 9), "high": Point.wgs84(-179, 10)}
        values = {"centre": Point.wgs84(180, 10), "radius": 120000, "border": corners["low"], **corners}
        self.assertEqual(
            [row[0] for row in self.graph.query(f"{NEAR} ORDER BY n.id", values)], [475, 524, 525, 526, 575]
        )
        self.check_reads(60, [NEAR, BOX, ON_EDGES, NAMED, EQUAL[1]], values)
        for text in NEAR.replace("WHERE", "WHERE n.id < 5 AND"), f"{NEAR} ORDER BY n.id LIMIT 3":
            self.assertLess(self.reads(self.graph, text, {**values, "radius": 1e8}), COUNT / 4)
        self.assertIn("places", str(rows_of(self.graph, f"EXPLAIN {NEAR}", values)))
        join = "MATCH (a:P), (b:P) WHERE a.id < 10 AND point.distance(a.at, b.at) < $radius RETURN a.id, b.id"
        self.check_reads(600, [join], values)
        self.graph.query("CREATE (:Note {id: 0, text: ''})")
        self.check_conflict(NEAR, values, "MATCH (n:P {id: 0}) SET n.at = $centre")
        self.check_conflict(EQUAL[0], values, "MATCH (n:P {id: 1}) SET n.at = $border")
        self.check_conflict(BOX, values, "CREATE (:P {id: -1, at: $centre})")
        self.check_conflict(ON_EDGES, values, "MATCH ()-[r:R {id: 0}]->() SET r.at = $centre")


if __name__ == "__main__":
    unittest.main()
