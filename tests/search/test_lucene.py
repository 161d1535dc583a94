"""Lucene's syntax and the analyzers, over index files and over rows that no index holds."""

import os
import tempfile
import unittest
from pathlib import Path
from typing import Any

from support.program import main

import support.package  # noqa: F401

import sluice  # noqa: E402

os.environ["SLUICE_TEST_INDEX_PART"] = "1"  # a part for each row
INDEX = "CREATE FULLTEXT INDEX x FOR (d:D) ON EACH [d.t, d.g]"
WRITE = "UNWIND range(0, size($rows) - 1) AS i CREATE (:D {i: i, t: $rows[i][0], g: $rows[i][1]})"
FIND = "CALL db.index.fulltext.queryNodes('x', $text, $options) YIELD node, score RETURN node.i, score"
ROWS = [
    ["red apple", "one"],
    ["green apples", "two"],
    ["red car number one", "two"],
    ["the university", "my_group"],
    [None, "my_other a"],
]
HITS = {
    "0": ("red AND apple", "+red +apple", "red -car", "red && !car", "g:one", '"apple red"~2', "red AND apple OR car"),
    "1": ("apple NOT red", 'g:"two" AND (apple)', 'apple -"red apple"', "gr??n", "/gre+n/", "geren~1", "apples~0"),
    "2": ("t:one", '"red number"~1', '"red c\\u0061r"', "t:{apples TO car]", "red -g:one", "where is the car?"),
    "3": ("UNIVERSITY*", "universit*", "*sity", "univresitu~", "g:my_group", "my_gr*", "+the", "t:[s TO *]"),
    "4": ("g:a", "* -t:*", "a"),
    "01": ("app*", "apple*", "the apple", "apple AND \\(", "appling AND *e*", "aple~0.5"),
    "012": ('"red car" apple', "red - apple", "red-apple", "(red AND car) OR apple"),
    "01234": ("*", "*:*"),
    "": ("", "\\?", "NOT red", "red AND (NOT car)", '"apple red"~1', '"apple one"~9', '"red red"~9', "grn~1"),
}
ANALYZED = (  # analyzer, text, queries that find it, queries that do not
    ("none", "我的猫很可爱", "猫 我 爱", "狗"),
    ("none", "2024年度请用Python写代码", '"2024年" "用Python写"', '"2024度" "请Python"'),
    ("turkish", "İstanbul Irmak I\u0307z", "istanbul ırmak iz IRM* İst*", "irmak"),
    ("standard-folding", "Café Łódź œuf мой", "cafe CAFÉ lodz oeuf łó*", "cafes мои"),
    ("french-folding", "l'étudiant", "etudiants d’étudiant", "l'eau l’eau"),
    ("english", "Ann's café WHO", "Ann’s ann WHO,report", "Bob's cafe who,report"),
    ("standard", "university", "University", "universe"),
    ("code", "getHTTPName2 max_size C#", 'http name 2 "httpName" "maxSize" c#', "C\\+\\+ c"),
    ("turkish", "AB üyesi", "AB'nin 是'AB'", "Ali'nin"),
    ("none", "x9", r"/X\d/ /\D9/", r"/x\D/"),
    ("code", "getUserName 東京都庁", "getUser* get_us* 東京都*", "getName* geUser* 東京府*"),
    ("simple", "abc123def", "def", "123"),
    ("whitespace", "Wi-Fi a.b", "Wi-Fi a.*", "wi-fi Wi"),
    ("keyword", "New York", "New*rk", "New"),
    ("english-folding", "theorem¹⁴ 10² H₂O", "theorems 10 h2o", "102 theorem14"),
)


class Lucene(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(dir="."))).resolve()
        self.graph = self.enterContext(sluice.Graph.create(self.folder / "g"))
        self.graph.query(INDEX)

    def find(self, text: str, reader: Any = None, **options: Any) -> dict[int, float]:
        result = (reader or self.graph).query(FIND, {"text": text, "options": options})
        self.warnings = " ".join(result.warnings)
        return {row[0]: row[1] for row in result}

    def test_hits_and_scores_do_not_depend_on_the_index(self) -> None:
        with self.graph.transaction() as transaction:
            transaction.query(WRITE, {"rows": ROWS})
            scores = {text: self.find(text, transaction) for texts in HITS.values() for text in texts}
        self.graph.query("CREATE (:D {i: 9, t: 'green apple car'})")
        self.graph.optimize()
        self.graph.query("MATCH (d {i: 9}) DELETE d")
        for want, texts in HITS.items():
            for text in texts:
                with self.subTest(text):
                    found = self.find(text)
                    self.assertEqual(("".join(map(str, sorted(found))), self.warnings), (want, ""))
                    self.assertEqual(found, scores[text])
                    self.assertEqual(list(self.find(text, skip=1, limit=1)), list(found)[1:2])

    def test_scores(self) -> None:
        self.graph.query(WRITE, {"rows": ROWS})
        apple = self.find("apple")[0]
        self.assertEqual(self.find("(apple^4)^0.5")[0], 2 * apple)
        self.assertEqual(self.find('apple (red AND car) g:red "apple red"')[0], apple)
        self.assertEqual(self.find("apple re*")[0], apple + 1)
        self.assertEqual([list(self.find(text)) for text in ("apple~", "apples~")], [[0, 1], [1, 0]])

    def test_warnings_and_refusals(self) -> None:
        self.graph.query(WRITE, {"rows": ROWS})
        deep = "(" * 33 + "car" + ")" * 33
        for text in ("car AND", "OR car", "(car", "car)", '"car', "car^", "car\\", "[car]", "/car(/", "--car", deep):
            self.assertEqual(list(self.find(text)), [2], text)
            self.assertIn("not in Lucene's syntax", self.warnings)
            self.assertRaises(sluice.SluiceError, self.graph.search, "D", text, lucene=True)
        for options in ({"limit": -1}, {"skip": "1"}, {"analyzer": "klingon"}, {"lucene": "no"}):
            self.assertRaises(sluice.SluiceError, self.find, "car", **options)
        self.assertRaisesRegex(sluice.SluiceError, "128 patterns", self.find, " ".join(f"a{i}*" for i in range(129)))
        self.assertEqual([len(self.graph.search("D", "red -car", lucene=flag)) for flag in (False, True)], [2, 1])
        self.assertRaisesRegex(sluice.SluiceError, "exclude", self.graph.search, "D", "a", lucene=True, literal=True)

    def test_punctuation_of_prose_is_no_syntax(self) -> None:
        self.graph.query(WRITE, {"rows": [["meeting at 10:30"], ["who likes pizza"], ["a cart", "re"], ["a car"]]})
        for text, want in ("10:30", [0]), ("9:10:11", [0]), ("re: meeting", [0, 2]), ("re : meeting", [0, 2]):
            self.assertEqual(self.find(text), self.find(text, lucene=False), text)
            self.assertEqual(sorted(self.find(text)), want, text)
            self.assertIn("was searched as text", self.warnings)
        self.find("wh*t?: meeting")
        self.assertIn('"wh*t?:" was searched as text', self.warnings)
        for text, want in ("t:(re:meeting)", [0]), ("pizza -10:30 meeting", [1]), ("g:re AND see:cart", [2]):
            self.assertEqual(sorted(self.find(text)), want, text)
        for text, want in ("pizza?", [1]), ("best pizzas?", [1]), ("who?", [1]), ("car?", [2, 3]), ("g:car?", []):
            self.assertEqual((sorted(self.find(text)), self.warnings), (want, ""), text)
        strict = "CALL sluice.search('D', {text: $text, lucene: true}) YIELD node RETURN node.i"
        self.assertEqual([row[0] for row in self.graph.query(strict, {"text": "car?"})], [2])
        result = self.graph.query(strict, {"text": "note: car"})
        self.assertEqual((list(result), '"note:" matches nothing' in result.warnings[0]), ([], True))

    def test_the_plain_syntax_is_an_option(self) -> None:
        self.graph.query(WRITE, {"rows": ROWS})
        self.graph.query("CREATE FULLTEXT INDEX y FOR ()-[r:R]-() ON EACH [r.t]")
        self.graph.query("CREATE (:A)-[:R {t: 'error 5'}]->(:A)")
        edges = "CALL db.index.fulltext.queryRelationships('y', 'error -5', {lucene: $lucene})"
        self.assertEqual([len(list(self.graph.query(edges, {"lucene": flag}))) for flag in (False, True)], [1, 0])
        for text, want in ("red -car", [0, 2]), ("NOT car", [2]), ('"red car" apple', [2]), ("app*", []):
            self.assertEqual((sorted(self.find(text, lucene=False)), self.warnings), (want, ""), text)

    def test_analyzers(self) -> None:
        self.graph.query(WRITE, {"rows": [[case[1]] for case in ANALYZED]})
        for row, (analyzer, _, hits, misses) in enumerate(ANALYZED):
            found = [text for text in f"{hits} {misses}".split() if row in self.find(text, analyzer=analyzer)]
            self.assertEqual(found, hits.split())
        for name, selected, _ in self.graph.query("CALL db.index.fulltext.listAvailableAnalyzers()"):
            self.assertEqual(list(self.find("university", analyzer=name)), [6], selected)

    def test_only_new_analyzers_need_the_new_format(self) -> None:
        for language, version in (("yiddish", 4), ("code", 5)):
            indexes = {"x": {"kind": "text", "on": "t", "language": language}}
            schema = {"nodes": {"D": {"key": "t", "properties": {"t": "string"}, "indexes": indexes}}}
            sluice.Graph.create(self.folder / language, schema).close()
            stored = b"".join(path.read_bytes() for path in (self.folder / language).glob("schema*/*"))
            self.assertIn(b"sluice-schema/%d" % version, stored)


if __name__ == "__main__":
    main()
