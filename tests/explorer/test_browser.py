"""Chromium uses each function of the explorer, in one start. SLUICE_SCREENSHOTS=DIRECTORY keeps pictures.

The graph is like the quickstart's. With SLUICE_LONG its hub has 100,000 edges, and that graph itself is explored too.
"""

import json
import os
import pathlib
import subprocess
import unittest
import urllib.parse

from browser import CONTROL
from exploring import PageTest, entry
from support.program import main

ROOT = pathlib.Path(__file__).resolve().parents[2]
HOSTILE = "<img src=x onerror=alert(1)>'\"`$x\\"
ODD_NODE, ODD_EDGE = "a`) <b>", "`]-() DETACH DELETE n"
BIG = 2**63 - 1
WIDE, DECIMAL = 2**64 - 1, "1234567890123456789012345678.0123456789"
LONG = bool(os.environ.get("SLUICE_LONG"))
HUB_EDGES = 100_000 if LONG else 300
EDGE = {"from": "Package", "to": "Package"}
SCHEMA = {
    "nodes": {
        "Package": {
            "key": "name",
            "properties": {"name": "string", "summary": "string?", "size": "int64?"},
            "indexes": {"words": {"kind": "text", "on": ["summary"]}},
        },
        "Virtual": {"key": "name", "properties": {"name": "string"}},
        "Machine": {"key": "id", "properties": {"id": "int64"}},
        ODD_NODE: {"key": "id", "properties": {"id": "int64"}},
    },
    "edges": {
        "DEPENDS": {**EDGE, "key": [], "properties": {"version": "string?"}},
        "SUGGESTS": EDGE,
        "PROVIDES": {**EDGE, "to": "Virtual"},
        "RUNS": {**EDGE, "from": "Machine"},
        ODD_EDGE: {**EDGE, "from": ODD_NODE},
    },
}
ROWS = {
    "Package": [
        {"name": "bash", "summary": "GNU Bourne Again shell", "size": 7164},
        {"name": "libc6"},
        {"name": "dash", "summary": "POSIX shells"},
        {"name": "libtinfo6"},
        {"name": HOSTILE},
        {"name": "linux", "summary": "\u202ekernel"},
        *({"name": f"tool{i}"} for i in range(30)),
    ],
    "Virtual": [{"name": "sh"}],
    ODD_NODE: [{"id": BIG}, {"id": BIG - 1}],
    "DEPENDS": [
        {"from": "bash", "to": "libc6", "version": "2.36"},
        {"from": "bash", "to": "libtinfo6"},
        {"from": "dash", "to": "libc6"},
        *({"from": f"tool{i}", "to": "libc6"} for i in range(30)),
    ],
    "SUGGESTS": [{"from": "dash", "to": "bash"}, {"from": "dash", "to": "bash"}, {"from": "bash", "to": "bash"}],
    "PROVIDES": [{"from": "bash", "to": "sh"}],
    ODD_EDGE: [{"from": BIG, "to": HOSTILE}, {"from": BIG - 1, "to": "dash"}],
}


def package(name):
    return "Package:" + json.dumps(name)


class Page(PageTest):
    def make_graph(self, machines=0):
        inputs = [
            f"{name}=" + self.write(f"{i}.jsonl", "\n".join(map(json.dumps, rows)))
            for i, (name, rows) in enumerate(ROWS.items())
        ]
        self.write("machines.csv", "id\n" + "".join(f"{i}\n" for i in range(machines)))
        self.write("runs.csv", "from,to\n" + "".join(f"{i},linux\n" for i in range(machines)))
        self.command("init", "G", "--schema", self.write("schema.json", SCHEMA))
        self.command("load", "G", *inputs, "Machine=machines.csv", "RUNS=runs.csv", "--message", "first load")

    def groups(self):
        return [text.split("\n") for text in self.browser.texts(".group")]

    def test_each_function(self):
        self.make_graph(HUB_EDGES)
        process, link = self.ui("G")
        self.browser.open(link)
        self.assertEqual(self.browser.evaluate("location.href"), link.partition("#")[0])
        self.assertEqual(self.browser.texts("#title, #read-only, #writes-label"), ["G", "read-only"])
        for step in (
            self.see_the_schema,
            self.run_statements,
            self.search_and_expand,
            self.use_the_keyboard,
            self.keep_text_and_keys,
            self.page_through_a_hub,
            self.travel_in_history,
        ):
            step(self.browser)
        self.browser.open(link)  # this browser has the token
        self.assertEqual(self.browser.text("#title"), "G")
        self.stop(process)
        self.run_statement("RETURN 1")
        self.assertIn("does not answer", self.browser.text("#error"))

    def see_the_schema(self, page):
        self.assertEqual(
            self.drawn("schema"),
            [[f"Machine\n{HUB_EDGES:,}", "Package\n36", "Virtual\n1", ODD_NODE + "\n2"], sorted(SCHEMA["edges"])],
        )
        page.click_drawn("Package", "schema")
        self.assertRegex(page.text("#details"), r"(?s)36 nodes.*summary\nstring\?.*key\nname")
        page.shoot("schema")
        page.click("#types button", "PROVIDES")
        self.assertEqual(self.drawn(), [["bash", "sh"], ["PROVIDES"]])

    def run_statements(self, page):
        self.run_statement("MATCH p = (:Package {name: 'dash'})-[:SUGGESTS]->()-[:PROVIDES]->() RETURN {in: [p]}")
        self.assertEqual(self.drawn(), [["bash", "dash", "sh"], ["PROVIDES", "SUGGESTS", "SUGGESTS"]])
        self.run_statement("MATCH ()-[r:DEPENDS {version: '2.36'}]->() RETURN r")
        self.assertEqual(self.drawn(), [["bash", "libc6"], ["DEPENDS"]])
        page.click_drawn(page.evaluate("cy().edges().id()"))
        self.assertIn("version\n2.36", page.text("#details"))
        self.run_statement(
            "MATCH (p:Package {name: 'bash'}) RETURN p, p.size, p.typo, 1.0, date('2026-01-31'), {`$date`: ''}"
        )
        page.click("#tab-table")
        self.assertEqual(self.rows(), [["bash", "7164", "null", "1.0", "2026-01-31", '{$date: ""}']])
        self.assertIn("typo", page.text("#status"))
        page.click("#table button")
        self.assertIn("GNU Bourne Again shell", page.text("#details"))
        page.shoot("table")
        self.run_statement("MATCH (m:Machine) RETURN m.id")
        self.assertEqual((len(self.rows()), "the first 200 rows" in page.text("#status")), (200, True))
        page.click("#more-rows")
        self.assertEqual(len(self.rows()), min(HUB_EDGES, 1000))
        self.run_statement('SELECT "to", count(*) FROM DEPENDS GROUP BY ALL ORDER BY 1')
        self.assertEqual(self.rows(), [["libc6", "32"], ["libtinfo6", "1"]])
        self.run_statement("MATCH (p)\nRETURN q")
        self.assertRegex(page.text("#error"), r"(?s)INPUT_SYNTAX.*`q`.*\n +RETURN q\n {9}\^")
        page.shoot("error")
        self.run_statement("MATCH (p) DETACH DELETE p")
        self.assertRegex(page.text("#error"), r"(?s)read-only.*--write")
        self.run_statement("MATCH (a), (b), (c), (d) WHERE [a, b, c, d] = [] RETURN count(*)", settles=False)
        page.until("all('#stop').length")
        page.press("Escape")
        self.assertEqual(page.texts("#status, #stop, #error"), ["Stopped."])

    def search_and_expand(self, page):
        self.assertEqual(self.search("sh"), ["sh", "bash", "dash"])  # the key comes first
        self.assertEqual(sorted(self.search("shelling")), ["bash", "dash"])  # by its stem
        self.assertEqual((self.search("nothing"), page.text("#hits p")), ([], "No node matches."))
        self.assertEqual(len(self.search("TOOL")), 15)
        page.click("#hits p button")
        self.assertEqual(len(page.texts("#hits .name")), 30)
        self.search("bash")
        page.click("#hits .item")
        self.assertEqual(
            self.drawn(),
            [["bash", "dash", "libc6", "libtinfo6", "sh"], ["DEPENDS"] * 2 + ["PROVIDES"] + ["SUGGESTS"] * 3],
        )
        page.click_drawn(package("libc6"))
        self.assertEqual(self.groups(), [["← DEPENDS", "25 of 32", "More"]])
        page.click(".group button")
        self.assertEqual((self.groups(), page.text("#drawn")), ([["← DEPENDS", "32"]], "35 nodes and 37 edges drawn"))
        page.shoot("expanded")
        page.click("#details button", "Hide")
        self.assertEqual(page.text("#drawn"), "34 nodes and 5 edges drawn")

    def use_the_keyboard(self, page):
        self.run_statement("MATCH (v:Virtual) RETURN v")
        self.run_statement("RETURN 1")
        page.press("ArrowUp", CONTROL)
        page.press("Enter", CONTROL)
        for key in ("Escape", "2", "ArrowRight", "Enter", "ArrowDown"):
            page.press(key)
        self.assertEqual((self.drawn(), page.text("#details h2")), ([["bash", "sh"], ["PROVIDES"]], "PROVIDES"))
        page.press("a")
        fitted = page.evaluate("cy().zoom()")
        page.press("-")
        self.assertLess(page.evaluate("cy().zoom()"), fitted)
        for key in ("f", "ArrowRight", "Delete", "/"):
            page.press(key)
        self.assertEqual(page.evaluate("[cy().zoom(), document.activeElement.id]"), [fitted, "search"])
        self.assertEqual(self.drawn(), [["sh"], []])

    def keep_text_and_keys(self, page):
        self.assertEqual(self.search(HOSTILE), [HOSTILE])
        page.click("#hits .item")
        self.assertEqual(self.drawn(), [[str(BIG), HOSTILE], [ODD_EDGE]])
        self.assertEqual(page.text("#details h2"), HOSTILE)
        page.click("#types button", ODD_NODE)
        page.click_drawn(f"{ODD_NODE}:{BIG - 1}")
        self.assertEqual(self.drawn(), [[str(BIG - 1), str(BIG), "dash"], [ODD_EDGE]])
        self.assertIn(f"id\n{BIG - 1}", page.text("#details"))
        self.assertEqual(self.search(str(BIG)), [str(BIG)])
        self.run_statement(f"RETURN {BIG} AS `<b>`, {json.dumps(HOSTILE)}")
        self.assertEqual((page.texts("#table th")[0], self.rows()), ("<b>", [[str(BIG), HOSTILE]]))

    def page_through_a_hub(self, page):
        self.search("linux")
        page.click("#hits .item")
        self.assertEqual(self.groups(), [["← RUNS", f"25 of {HUB_EDGES:,}", "More"]])
        self.assertIn("\\u202ekernel", page.text("#details"))
        page.click(".group button")
        page.click_drawn(package("linux"))
        self.assertEqual(
            (self.groups()[0][1], page.text("#drawn")), (f"75 of {HUB_EDGES:,}", "76 nodes and 75 edges drawn")
        )
        page.shoot("hub")

    def travel_in_history(self, page):
        self.run_statement("MATCH (p:Package {name: 'bash'}) RETURN p.size")
        self.command("branch", "create", "G", "<i>draft")
        self.command("query", "G", "MATCH (p:Package {name: 'bash'}) SET p.size = 1", "--message", "shrink")
        self.command(
            "query",
            "G",
            f"MATCH (:Package {{name: 'bash'}})-[r:PROVIDES]->() DELETE r CREATE (:Machine {{id: {BIG}}})",
            "--branch",
            "<i>draft",
        )
        self.assertEqual(self.rows(), [["7164"]])
        page.click("#refresh")
        self.assertEqual(self.rows(), [["1"]])
        page.choose("#commit", "first load")
        self.assertEqual(self.rows(), [["7164"]])
        page.choose("#commit", "latest")
        page.click("#tab-changes")
        self.assertEqual(
            self.rows("#difference"),
            [["Package", "0", "1", "0", ""], ["update", "Package", "bash", "\nsize: 7164 → 1"]],
        )
        page.choose("#branch", "<i>draft")
        page.choose("#base", "branch main")
        rows = [[cell.strip() for cell in row] for row in self.rows("#difference")]
        self.assertEqual(
            rows[:3], [["Package", "0", "1", "0", ""], ["Machine", "1", "0", "0", ""], ["PROVIDES", "0", "0", "1", ""]]
        )
        self.assertEqual(
            rows[3:],
            [
                ["update", "Package", "bash", "size: 1 → 7164"],
                ["insert", "Machine", str(BIG), f"id: {BIG}"],
                ["delete", "PROVIDES", "bash → sh", ""],
            ],
        )
        page.shoot("changes")
        page.click("#difference button", str(BIG))
        self.assertEqual(self.drawn(), [[str(BIG)], []])

    def test_writes_need_the_flag_and_the_switch(self):
        page = self.browser
        self.command("init", "G", "--open")
        process, link = self.ui("G", "--write")
        page.open(link)
        create = "CREATE (n:Note {text: 'hello'})-[:ABOUT]->(n) RETURN n"
        self.run_statement(create)
        self.assertIn("Allow writes", page.text("#error"))
        page.click("#writes")
        self.run_statement(create)
        self.assertIn("nodes created: 1", page.text("#status"))
        page.click_drawn(page.evaluate("cy().nodes().id()"))
        self.assertEqual((self.drawn(), self.drawn("schema")[0]), ([["hello"], ["ABOUT"]], ["Note\n1"]))
        page.click("#refresh")
        page.choose("#commit", "1 · ")
        self.run_statement(create)
        self.assertIn("Allow writes", page.text("#error"))
        self.assertEqual(self.command("count", "G", "Note"), [{"Note": 1}])
        page.evaluate("localStorage.clear()")  # as in another browser
        page.open(link)
        self.assertIn("has been used", page.text("#login"))
        self.assertEqual(page.texts("#explorer, #login-fields"), [])
        self.stop(process)

    def test_a_failed_load_and_unusual_rows(self):
        page = self.browser
        wide = {"key": "id", "properties": {"id": "uint64", "code": "decimal(38,10)", "note": "string"}}
        self.command("init", "G", "--schema", self.write("schema.json", {"open": True, "nodes": {"U": wide}}))
        self.command("load", "G", "U=" + self.write("u.csv", f"id,code,note\n{WIDE},{DECIMAL},widest\n"))
        self.command(
            "query",
            "G",
            "MATCH (u:U) CREATE (u)<-[:S]-(:P {name: 42, code: 404})-[:S]->(x:P:X {name: 'x'}), "
            "(:T {name: 'a', code: 404}), (t:T {name: 'b', code: 'Needle'}) REMOVE t:T",
        )
        process, link = self.ui("G")
        page.call("Network.setBlockedURLs", urls=["*/graph.js"])
        page.call("Page.navigate", url=link)
        page.until_requested("/graph.js", 3)
        page.until("all('#load-error').length")
        self.assertIn("could not load", page.text("body"))
        page.call("Network.setBlockedURLs", urls=[])
        page.call("Page.reload")  # the ticket is unused
        page.until_requested("/session", 1)
        page.settle()
        self.assertEqual(page.texts("#title, #loading, #load-error"), ["G"])
        self.assertEqual([self.search(text) for text in ("needle", "wides", "404")], [["b"], ["widest"], []])
        for name, drawn in (
            ("T", [["a"], []]),
            ("(no label)", [["b"], []]),
            ("S", [["42", "widest", "x"], ["S", "S"]]),
            ("P\n", [["42", "x"], ["S"]]),
        ):
            page.click("#types button", name)
            self.assertEqual(self.drawn(), drawn)
        page.click("#types button", "U\n")
        page.click_drawn(f"U:{WIDE}")
        self.assertEqual(self.drawn(), [["42", "widest"], ["S"]])
        self.assertIn(f"code\n{DECIMAL}\nid\n{WIDE}", page.text("#details"))
        self.command("branch", "create", "G", "agent")
        for value in (1, 2):
            self.command("query", "G", f"MATCH (n {{name: 'b'}}) SET n.code = {value}", "--branch", "agent")
        page.click("#refresh")
        page.choose("#branch", "agent")
        page.click("#tab-changes")
        self.assertEqual(
            self.rows("#difference")[1], ["update", "T", '({name: "b"})', '\ncode: "Needle" (string) → 2 (int64)']
        )
        self.stop(process)

    def test_the_page_of_a_host(self):
        page, name = self.browser, "a b#?"
        self.make_graph()
        self.command("branch", "create", "G", "team")
        tokens = [{**entry("secret", "read"), "branches": ["team"]}]
        self.configure({"path": "G", "name": name, "tokens": tokens}, api={"listen": f"127.0.0.1:{self.port}"})
        self.serve()
        page.open(f"http://127.0.0.1:{self.port}/v1/ui/#graph={urllib.parse.quote(name)}")
        page.type("#login-token", "wrong")
        page.press("Enter")
        page.until("all('#login-error').length")
        self.assertIn("not valid", page.text("#login-error"))
        page.shoot("login")
        page.type("#login-token", "secret")
        page.type("#login-branch", "team")
        page.press("Enter")
        page.until("all('#types button').length")
        page.click("#types button", "PROVIDES")
        self.assertEqual(
            (self.drawn(), page.evaluate("all('#branch')[0].value")), ([["bash", "sh"], ["PROVIDES"]], "team")
        )
        page.click("#writes")
        self.run_statement("CREATE (:Virtual {name: 'x'})")
        self.assertIn("PERMISSION", page.text("#error"))
        self.assertEqual(page.evaluate("[localStorage.length, document.cookie]"), [0, ""])
        self.assertIn("PROVIDES", page.evaluate("JSON.stringify(sessionStorage)"))  # the history
        page.click("#sign-out", settles=False)
        page.until("all('#login-fields').length && sessionStorage.length === 0")
        page.evaluate("window.old = true")
        page.until("!window.old || new Promise(() => location.reload())")  # a reload that always interrupts the wait
        page.until("all('#login-fields').length")

    def test_a_notebook_shows_a_drawing(self):
        import support.package  # noqa: F401
        import sluice

        self.make_graph()
        with sluice.Graph.open(self.path("G")) as graph:
            shown = graph.query(
                "MATCH (a)-[r]->(b) WHERE NOT coalesce(a.name, '') > 'tool2' RETURN a, r, b"
            )._repr_html_()
        self.browser.evaluate(f"document.body.innerHTML = {json.dumps(shown)}")
        self.assertIn(HOSTILE[:19] + "…", self.browser.evaluate("all('svg text').map((e) => e.textContent)"))
        self.assertEqual(self.browser.evaluate("[all('svg circle').length, document.images.length]"), [21, 0])
        self.browser.shoot("notebook")

    @unittest.skipUnless(LONG, "slow")
    def test_the_graph_of_the_quickstart(self):
        page = self.browser
        lists = [] if list(pathlib.Path("/var/lib/apt/lists").glob("*_Packages*")) else ["/var/lib/dpkg/status"]
        subprocess.run([ROOT / "scripts/debian-graph", self.path("csv"), *lists], check=True)
        self.command("init", "packages", "--schema", "csv/schema.json")
        self.command("load", "packages", *self.read("csv/load.txt").splitlines(), "--message", "package lists")
        self.command(
            "query", "packages", "MATCH (p:Package {name: 'bash'}) SET p.installed_size = p.installed_size + 1"
        )
        process, link = self.ui("packages")
        page.open(link)
        self.assertEqual([len(each) for each in self.drawn("schema")], [2, 10])
        page.shoot("packages-schema")
        self.assertEqual(self.search("bash")[0], "bash")
        page.click("#hits .item")
        self.assertIn("libc6", self.drawn()[0])
        page.click_drawn(package("libc6"))
        (row,) = self.command("sql", "packages", """SELECT count(*) AS n FROM DEPENDS WHERE "to" = 'libc6'""")
        self.assertRegex(page.text("#details"), f"← DEPENDS\n\\d+ of {row['n']:,}\nMore")
        page.shoot("packages-expanded")
        page.click("#tab-changes")
        self.assertEqual(self.rows("#difference")[1][:3], ["update", "Package", "bash"])
        page.choose("#commit", "package lists")
        self.assertIn("The first 200 rows", page.text("#difference"))
        page.choose("#commit", "latest")
        page.resize(1400, 860)
        self.addCleanup(page.resize)
        self.run_statement(  # the picture in the README
            "CALL { CALL algo.pageRank({types: 'DEPENDS', direction: 'both'}) YIELD node, score\n"
            "       RETURN node, score, 0 AS c UNION ALL CALL algo.communities({types: 'DEPENDS'})\n"
            "       YIELD node, community AS c RETURN node, 0 AS score, c }\n"
            "RETURN node, max(c) AS community, max(score) AS score ORDER BY score DESC LIMIT 36"
        )
        self.assertEqual((len(self.drawn()[0]), page.texts("#legend b")), (36, ["community", "score"]))
        for key in ("Escape", "2", "ArrowRight"):
            page.press(key)
        self.search("graph drawing")
        page.shoot("packages")
        page.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": "dark"}])
        page.shoot("packages-dark")
        page.call("Emulation.setEmulatedMedia", features=[])
        self.stop(process)


if __name__ == "__main__":
    main()
