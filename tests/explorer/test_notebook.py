"""Which results draw themselves in Jupyter, and what the drawing holds."""

import itertools
import math
import xml.etree.ElementTree

from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice

HOSTILE = '"><script>&$x$\x1b'
BIG = 2**63 - 1


class Notebook(ProgramTest):
    def setUp(self):
        super().setUp()
        self.graph = sluice.Graph.create(self.path("G"))
        self.addCleanup(self.graph.close)

    def shown(self, text, parameters=None):
        return xml.etree.ElementTree.fromstring(self.graph.query(text, parameters)._repr_html_())

    def test_nodes_edges_and_paths_are_drawn_and_text_stays_text(self):
        page = self.shown("CREATE p = (a:P {name: $name})-[:`<R>`]->(b:Q {`<i>`: $big})<-[r:S]-(a), (b)-[s:S]->(b) "
                          "RETURN {deep: [p]}, s", {"name": HOSTILE, "big": BIG})
        self.assertEqual([len(page.findall(".//" + tag)) for tag in ("circle", "path")], [2, 3])
        self.assertEqual(len({path.get("d") for path in page.iter("path")}), 3)
        self.assertLessEqual({'"><script>&$x$\\x1b', "<R>", "S"}, {text.text for text in page.iter("text")})
        self.assertIn(f"<i>: {BIG}", "".join(page.find("svg").itertext()))
        tags = "div svg g title path polygon text circle p span details summary table thead tbody tr th td"
        self.assertEqual({element.tag for element in page.iter()}, set(tags.split()))
        self.assertFalse({"id", "href", "src"} & {name for element in page.iter() for name in element.attrib})
        self.assertEqual(len(self.shown("MATCH ()-[r:`<R>`]->() RETURN r").findall(".//circle")), 2)

    def test_a_caption_need_not_be_a_string(self):
        page = self.shown("CREATE (a:P {name: 42, city: 'Oslo'}), (b:Q {label: 7, title: 'Up'}) RETURN a, b")
        self.assertEqual([text.text for text in page.iter("text")], ["42", "Up"])

    def test_other_and_large_results_stay_tables(self):
        self.graph.query("CREATE (hub:N {i: 0}) WITH hub UNWIND range(1, 100) AS i CREATE (:N {i: i})-[:R]->(hub)")
        circles = self.shown("MATCH p = (n)-->() WHERE n.i < 100 RETURN p").findall(".//circle")
        points = [(float(circle.get("cx")), float(circle.get("cy"))) for circle in circles]
        self.assertEqual(len(points), 100)
        self.assertGreater(min(itertools.starmap(math.dist, itertools.combinations(points, 2))), 22)
        for text in ("MATCH (n) RETURN n.i", "MATCH (n) RETURN n", "MATCH (n {i: -1}) RETURN n",
                     "MATCH (n {i: 0}) UNWIND range(0, 300) AS i RETURN n"):
            self.assertEqual([element.tag for element in self.shown(text)], ["table", "p"], text)
        result = self.graph.query("MATCH (n {i: 0}) UNWIND range(1, 20000) AS i RETURN n")
        self.assertNotIn("<svg", result._repr_html_())
        self.assertEqual(sum(1 for _ in result), 20000)


if __name__ == "__main__":
    main()
