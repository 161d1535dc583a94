"""Case mappings and normal forms agree with Python's, and =~ reads Java's patterns."""

import ctypes
import ctypes.util
import sys
import tempfile
import unicodedata
import unittest
from pathlib import Path

from support.program import main

import support.package  # noqa: F401

import sluice  # noqa: E402

JAVA = (  # pattern, a text that matches, one that does not
    (r"(?iu).*müller", "MÜLLER", "MULLER"),
    (r"[\w-.]+@x", "a.b-c@x", "a,@x"),
    (r"[\u4e00-\u9fa5]\ud83d\ude00\0101", "中😀A", "a😀A"),
    (r"\p{Alnum}\p{Punct}\P{Upper}", "a$É", "é$É"),
    (r"\p{IsHan}\p{IsLu}\p{IsAlphabetic}", "中Éé", "、Éé"),
    (r"\p{InCyrillic}\p{javaLowerCase}", "яé", "яÉ"),
    (r"[\W\p{Punct}]+", "中_", "a"),
    (r"[a-z&&[^aeiou]]+", "xyz", "xaz"),
    (r"[^a[b-d]\P{Alpha}]", "e", "c"),
    (r"(?U)\w+\b.", "हिन्दी!", "éé"),
    (r"((?U)\w)\w", "éa", "éé"),
    (r"(?U)[^\W\d]", "é", "٣"),
    (r"\Q[\u0041\E\\u0041", r"[\u0041\u0041", "[AA"),
    ("(?x) [a b] # [\n\\u0041", "bA", " A"),
    ("a.b", "a\fb", "a\rb"),
    ("(?s)a..b", "a\r\nb", "a\rb"),
    ("(?d)a.b", "a\rb", "a\nb"),
    (r"(?m)a$\s+^b", "a\r\nb", "a b"),
    ("(?x)a # [\r\\u0041", "aA", "a"),
)
PCRE2 = (
    (r"[[:alpha:]_]+", "xy_", ":"),
    (r".*[[:<:]]b[[:>:]]", "a b", "ab"),
    (r"[^][]+", "a", "["),
    (r"[a[]", "[", "b"),
    (r"(?P<x>[a&&b])\g1", "&&", "ab"),
    (r"(*UCP)\w\p{Han}", "é中", "éa"),
    (r"\p{Greek}\p{Lowercase}\N", "αéa", "aéa"),
    (r"(?x)a[ ]b", "a b", "ab"),
    (r"(?P<x>a).b", "a b", "a\rb"),
    (r"(*LF)a.b", "a\rb", "a\nb"),
)


class Unicode(unittest.TestCase):
    def setUp(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory(dir="."))).resolve()
        self.graph = self.enterContext(sluice.Graph.create(folder / "g"))

    def test_every_code_point(self) -> None:
        # Python may have a later version of Unicode than utf8proc, whose category for an unassigned code point is 0.
        category = ctypes.CDLL(ctypes.util.find_library("utf8proc")).utf8proc_category
        printable = [c for c in map(chr, range(sys.maxunicode // 5)) if c.isprintable() and c != " "]
        points = [c for c in printable if all(category(ord(each)) for each in c + c.upper() + c.lower())]
        self.assertGreater(len(points), 140_000)
        text = " ".join(points) + " ΟΔΟΣ ΑΣ'Α Α\u0301Σ. q\u0307\u0323 \u1112\u1161\u11ab"
        wanted = {"toUpper($t)": text.upper(), "toLower($t)": text.lower()}
        for form in ("NFC", "NFD", "NFKC", "NFKD"):
            wanted[f"normalize($t, '{form}')"] = unicodedata.normalize(form, text)
        for call, want in wanted.items():
            got = self.graph.query("RETURN " + call, {"t": text}).all()[0][0]
            self.assertTrue(
                got == want, got == want or [(call, a, b) for a, b in zip(got.split(), want.split()) if a != b][:9]
            )

    def test_normal_forms(self) -> None:
        query = "RETURN normalize(''), isNormalized('é'), isNormalized('é', 'NFD'), isNormalized(1)"
        self.assertEqual(self.graph.query(query).all(), [("", True, False, None)])
        self.assertRaisesRegex(sluice.SluiceError, "NFKD", self.graph.query, "RETURN normalize('a', 'x')")
        with self.assertRaisesRegex(sluice.SluiceError, "combining marks"):
            self.graph.query("RETURN normalize($t)", {"t": "\u0307" * 256 + "\u0323"})

    def test_patterns(self) -> None:
        for case in JAVA + PCRE2:
            with self.subTest(case[0]):
                result = self.graph.query("RETURN $c[1] =~ $c[0], $c[2] =~ $c[0]", {"c": list(case)})
                self.assertEqual(result.all(), [(True, False)])

    def test_only_a_line_feed_ends_a_line_in_a_check(self) -> None:
        checked = {"properties": {"s": "string"}, "checks": {"s": {"pattern": "a.b"}}}
        with sluice.Graph.temporary({"nodes": {"P": checked}}) as graph:
            graph.query("CREATE (:P {s: $s})", {"s": "a\rb"})
            self.assertRaises(sluice.SluiceError, graph.query, "CREATE (:P {s: $s})", {"s": "a\nb"})


if __name__ == "__main__":
    main()
