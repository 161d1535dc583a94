"""Chromium uses what an analyst needs: appearance, exports, parameters, completion and the history."""

import csv
import io
import json
import math
import pathlib
import struct

from browser import CONTROL
from captions import CAPTIONS, SCHEMA, create_captioned
from exploring import PageTest
from support.program import main

HOSTILE = "<img src=x>`'"
BIG = 2**63 - 1
GREY = "#a5b1c0"
PORTS = """CREATE (a:Port {id: 1, code: 'AUS', city: 'Austin', land: 'US', gates: 2, `note <img src=x>``'`: $odd}),
    (b:Port {id: 2, code: 'JFK', city: 'New York', land: 'US', gates: 4}),
    (c:Port {id: 3, code: 'ZRH', city: 'The largest city of all: Zürich', land: 'CH'}),
    (a)-[:ROUTE]->(b)-[:ROUTE]->(c)-[:ROUTE]->(a), (a)-[:ROUTE]->(:`Rail <b>` {name: 'far'})"""


def distance(a: dict[str, float], b: dict[str, float]) -> float:
    return math.hypot(a["x"] - b["x"], a["y"] - b["y"])


class Analysis(PageTest):
    def nodes(self, data: str) -> list:
        return self.browser.evaluate(f"cy().nodes().map((node) => {data})")

    def legend(self) -> list[str]:
        return self.browser.texts("#legend b, #legend .name")

    def field(self, name: str = "statement") -> str:
        return self.browser.evaluate(f"all('#{name}')[0].firstChild.CodeMirror.getValue()")

    def test_each_function(self):
        self.command("init", "G", "--schema", self.write("schema.json", SCHEMA))
        self.command("query", "G", PORTS + create_captioned(), "--param", "odd=" + HOSTILE)
        process, self.link = self.ui("G", "--write")
        self.browser.open(self.link)
        for step in (self.follow_fields, self.see_matches, self.export, self.refuse_exports, self.complete, self.bind,
                     self.recall):
            step(self.browser)
        self.stop(process)

    def follow_fields(self, page):
        self.run_statement("MATCH (n) WHERE n.nth >= 0 RETURN n ORDER BY n.nth")
        self.assertEqual(self.nodes("node.data('label')"), list(CAPTIONS))
        self.run_statement("MATCH (p:Port) RETURN p ORDER BY p.id")
        self.assertEqual((self.drawn(), self.legend()), ([["AUS", "JFK", "ZRH"], ["ROUTE"] * 3], ["Port"]))
        page.click("#connect")
        self.assertEqual(self.drawn()[1], [])
        self.run_statement("MATCH (p:Port) RETURN 1.0 / p.id AS score, p, p.id / 2 AS community ORDER BY p.id")
        self.assertEqual(self.legend(), ["community", "1", "0", "score", "0.3333", "1"])
        self.assertEqual(self.nodes("Math.round(node.width())"), [64, 34, 14])
        alone, *pair = self.nodes("node.position()")  # a community is drawn together, without overlap
        self.assertTrue(24 < distance(*pair) < min(distance(alone, each) for each in pair), (alone, pair))
        page.choose("#color", "score")
        self.assertEqual(self.nodes("node.data('color')"), ["#6a3d9a", "#86b84a", "#e9c13c"])
        for menu, name in (("#caption", HOSTILE), ("#color", HOSTILE), ("#size", "gates")):
            page.choose(menu, name)
        self.assertEqual(self.legend(), ["note " + HOSTILE, HOSTILE, "(other)", "gates", "2", "4"])
        self.assertEqual(self.nodes("[node.data('label'), node.data('color'), node.width()]"),
                         [[HOSTILE, "#0f8b8d", 14], ["JFK", GREY, 64], ["ZRH", GREY, 14]])
        page.choose("#color", "land")
        page.click_drawn("Port:1")
        self.assertIn("score\n1.0", page.text("#details"))
        self.assertEqual(self.legend()[:4], ["land", "US", "CH", "(other)"])
        page.shoot("appearance")

    def see_matches(self, page):
        for text, caption, match, marked in (("aus", "AUS", "code: AUS", "AUS"),
                                             ("ZÜRICH", "ZRH", "city: …ity of all: Zürich", "Zürich"),
                                             ("yorks", "JFK", "city: New York", "York"),
                                             ("<img", "AUS", f"note {HOSTILE}: {HOSTILE}", "<img")):
            self.assertEqual(self.search(text) + page.texts(".match, mark"), [caption, match, marked])

    def export(self, page):
        kind, width = struct.unpack_from(">x3s12xI", self.download("graph.png"))
        self.assertEqual(kind, b"PNG")
        self.assertGreater(width, 2 * page.evaluate("cy().elements().boundingBox().w") + 160)  # with its legend
        self.run_statement(f"""MATCH (p:Port {{id: 2}}) UNWIND range(0, 200) AS i RETURN i - {BIG} AS `=n`,
            '=1+"é",\\n' AS text, null AS nothing, [date('2026-01-31'), {BIG}] AS list, p""")
        head, *rows = csv.reader(io.StringIO(self.download("rows.csv").decode("utf-8-sig")))
        self.assertEqual((head[0], len(rows)), ("'=n", 201))
        self.assertEqual(rows[0][:4], [str(-BIG), "'=1+\"é\",\n", "", f'["2026-01-31",{BIG}]'])
        last = json.loads(self.download("rows.json"))[200]
        self.assertEqual(last.pop("p")["properties"]["code"], "JFK")
        self.assertEqual(last, {"=n": 200 - BIG, "text": '=1+"é",\n', "nothing": None, "list": ["2026-01-31", BIG]})

    def refuse_exports(self, page):
        for text, refusal in (("UNWIND range(0, 100000) AS i RETURN null", "exports up to 100,000 rows"),
                              ("CREATE (:Once) WITH 1 AS one UNWIND range(0, 100000) AS i RETURN i", "exports up to")):
            self.run_statement(text)
            page.click("#csv")
            self.assertIn(refusal, page.text("#error"))
            page.click("#writes")
        self.assertFalse(pathlib.Path(self.path("rows.csv")).exists())
        self.assertEqual(self.command("query", "G", "MATCH (n:Once) RETURN count(n) AS n"), [{"n": 1}])

    def complete(self, page):
        for before, typed, completed in (("", "unw", "UNWIND"), ("MATCH (n:", "R", "`Rail <b>`"),
                                         ("MATCH ()-[:", "R", "ROUTE"), ("RETURN n.", "ga", "gates"),
                                         ("CALL ", "db.lab", "db.labels"), ("SELECT * FROM ", "po", '"Port"')):
            page.type("#statement", before + typed)
            page.settle()
            page.press("Tab")
            self.assertEqual(self.field(), before + completed)
        page.type("#statement", "MATCH (n:Port {code: 'it\\'s // $no'}) /* $no */ RETURN size(n) AS co")
        page.shoot("completion")
        self.assertEqual([page.texts("#statement .cm-" + kind) for kind in ("keyword", "label", "string", "comment")],
                         [["MATCH", "RETURN", "AS"], [":Port"], ["'it\\'s // $no'"], ["/* $no */"]])
        self.assertIn("count", page.texts(".CodeMirror-hint"))
        page.press("Enter")  # takes nothing from a list that came unasked
        self.assertEqual((self.field()[-3:], page.texts("#parameters")), ("co\n", []))
        page.type("#statement", "MATCH (n {g")
        page.press(" ", CONTROL)
        page.press("Enter")
        self.assertEqual(self.field(), "MATCH (n {gates")

    def bind(self, page):
        page.type("#statement", "RETURN $big, $text")
        page.type("#parameters", "{big: 1}")
        page.click("#run")
        self.assertIn("not valid JSON", page.text("#error"))
        page.type("#parameters", json.dumps({"big": BIG, "text": HOSTILE, "unused": 1}))
        for text in ("RETURN $big, $text", "SELECT $big, $text"):
            self.run_statement(text)
            self.assertEqual((page.text("#error"), self.rows()), ("", [[str(BIG), HOSTILE]]))

    def recall(self, page):
        token = page.evaluate("JSON.parse(localStorage['sluice-session']).token")
        self.run_statement(f"RETURN '{token}'")
        page.open(self.link.partition("#")[0])
        page.press("e")
        page.press("ArrowUp", CONTROL)
        self.assertEqual((self.field(), json.loads(self.field("parameters"))["big"]), ("SELECT $big, $text", BIG))
        page.click("#history")
        page.shoot("history")
        page.click(".entry", "RETURN p ORDER")
        self.assertEqual(self.field(), "MATCH (p:Port) RETURN p ORDER BY p.id")
        self.assertIn("sluice-history:G", page.evaluate("Object.keys(localStorage)"))
        page.click("#details button", "Clear history")
        self.assertEqual((page.texts(".entry"), page.evaluate("Object.keys(localStorage)")), ([], ["sluice-session"]))


if __name__ == "__main__":
    main()
