"""In Jupyter, a drawing follows properties and columns, and a result shows its warnings and changes."""

import re
from pathlib import Path
from xml.etree.ElementTree import Element, fromstring

from captions import CAPTIONS, SCHEMA, create_captioned
from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice

GUIDE = Path(__file__).resolve().parents[2] / "docs/guides/explorer.md"


def circles(page: Element, attribute: str) -> list[str | None]:
    return [circle.get(attribute) for circle in page.iter("circle")]


def legend(page: Element) -> str:
    return " ".join("".join(page.findall("p")[0].itertext()).split())


class Notebook(ProgramTest):
    def setUp(self):
        super().setUp()
        self.graph = sluice.Graph.create(self.path("G"), SCHEMA)
        self.addCleanup(self.graph.close)

    def test_default_captions(self):
        self.graph.query(create_captioned())
        page = fromstring(self.graph.query("MATCH (n) RETURN n ORDER BY n.nth")._repr_html_())
        self.assertEqual([text.text for text in page.iter("text")], list(CAPTIONS))

    def test_appearance_follows_columns_and_properties(self):
        self.graph.query("CREATE (:P {i: 1, name: 'a', `<i>`: '<u>'}), (:P {i: 2, name: 'b'}), (:P {i: 3, name: 'c'})")
        result = self.graph.query("MATCH (p) RETURN 1.0 / p.i AS score, p, p.i / 2 AS community ORDER BY p.i")
        page = fromstring(result._repr_html_())
        self.assertEqual(legend(page), "community ● 1 ● 0 score • 0.3333 ⬤ 1")
        self.assertEqual(circles(page, "r"), ["20", "11.3", "6"])
        self.assertEqual(circles(page, "fill"), ["#d9711a", "#0f8b8d", "#0f8b8d"])
        page = fromstring(result.draw(caption="<i>", color="<i>", size="i")._repr_html_())
        self.assertEqual(legend(page), "<i> ● <u> ● (other) i • 1 ⬤ 3")
        self.assertEqual([text.text for text in page.iter("text")], ["<u>", "b", "c"])
        page = fromstring(result.draw(color="score", size="")._repr_html_())
        self.assertEqual(circles(page, "fill") + circles(page, "r"), ["#6a3d9a", "#86b84a", "#e9c13c"] + ["11"] * 3)
        pair = self.graph.query("MATCH (a {i: 1}), (b {i: 2}) RETURN a, b, 'x' AS tag").draw(caption="tag")
        self.assertEqual([text.text for text in fromstring(pair._repr_html_()).iter("text")], ["a", "x"])
        self.assertRaisesRegex(ValueError, "'typo'.*'community'", result.draw, color="typo")
        self.assertRaisesRegex(ValueError, "needs numbers", result.draw, size="name")
        self.assertRaisesRegex(ValueError, "1 to 100 nodes", self.graph.query("RETURN 1").draw)

    def test_the_statements_of_the_guide(self):
        self.graph.query("CREATE (:Person {name: 'Bo'})-[:RATED]->(:Film {title: 'Up'})")
        statements = re.findall(r"```cypher\n(.*?)```", GUIDE.read_text(encoding="utf-8"), re.S)
        paths, communities = (fromstring(self.graph.query(text)._repr_html_()) for text in statements)
        self.assertEqual(len(circles(paths, "r")), 2)
        self.assertRegex(legend(communities), "^community ●")

    def test_warnings_and_changes(self):
        for text, note in (("CREATE (:P)", "nodes created: 1"), ("CREATE (p:P) RETURN p", "nodes created: 1"),
                           ("MERGE (:P)", "no data changed"),
                           ("MATCH (a:`<Q>`) RETURN count(a)", "warning: .*<Q>")):
            result = self.graph.query(text)
            for shown in (fromstring(result._repr_html_())[-1].text, repr(result), repr(sluice.preview(result))):
                self.assertRegex(shown, note)


if __name__ == "__main__":
    main()
