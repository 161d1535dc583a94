"""No source file cites a page that the project lacks. State the reason in place, or cite a page under docs/.

Obligations such as OW-001 may be cited, because docs/internals/obligations.md lists them.
"""

import re
import unittest
from collections.abc import Iterator
from pathlib import Path

from tree import test_rules
from tree.test_rules import files, found_in, text_of

SUFFIXES = (".c", ".h", ".py", ".pyi", ".sh", ".js", ".pml", ".cmake", ".in", "CMakeLists.txt", "Makefile")
EXEMPT = {*text_of("scripts/lib/lint-exempt").splitlines(), "tests/tree/test_citations.py"}

NOTES = re.compile(r"\b(?:DESIGN|LESSONS|DECISIONS|INTERFACE|OBLIGATIONS|PEERS)\b")
ITEMS = re.compile(
    r"\b(?:(?:[Dd]ecision|[Ll]esson)s? (?:#|[A-Z]-?)?\d+"
    r"|(?<!-)(?:[B-DFGIK-PRSUW]-0?\d\d?)(?![\w-])"  # a numbered lesson, but not the curve P-256
    r"|spec/[\w-]+\.(?:txt|md)|graph-write-protocol|durability-isolation-contract)"
)
PAGES = re.compile(r"(?<![\w/])docs/[\w/-]+\.md")
C_COMMENTS = re.compile(r"""(//[^\n]*|/\*.*?\*/)|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'""", re.S)
SCRIPT_COMMENTS = re.compile(r'''(#[^\n]*|""".*?""")|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*\'''', re.S)


def citations() -> Iterator[str]:
    """Only comments and docstrings count: INTERFACE is also a keyword of CMake, and PEERS a variable."""
    for path in sorted({*files(*SUFFIXES), *files("", folders=["scripts", ".ci"])} - EXEMPT):
        text = text_of(path)
        tokens = C_COMMENTS if path.endswith((".c", ".h", ".h.in", ".js", ".pml")) else SCRIPT_COMMENTS
        for token in tokens.finditer(text):
            if comment := token[1]:
                missing = [page for page in PAGES.findall(comment) if not Path(test_rules.ROOT, page).exists()]
                for name in NOTES.findall(comment) + ITEMS.findall(comment) + missing:
                    line = text.count("\n", 0, token.start() + comment.index(name)) + 1
                    yield f"{path}:{line}: cites {name}"


class Citations(unittest.TestCase):
    maxDiff = None

    def test_no_source_cites_a_missing_page(self) -> None:
        self.assertEqual(list(citations()), [], __doc__)

    def test_a_planted_citation_is_found(self) -> None:
        names = ["DESIGN", "LESSONS", "DECISIONS", "INTERFACE", "OBLIGATIONS", "PEERS", "L-017", "K-04", "I-2"]
        names += ["decision 12", "lesson 6", "spec/writes.txt", "graph-write-protocol", "docs/none.md"]
        forms = {
            "store/x.c": "/*\n * Keys (%s).\n */\n",
            "host/x.js": "\n// See %s.\n",
            "python/x.py": '"""Keys.\nSee %s."""\n',
            "cmake/x.cmake": "\nadd_library(x INTERFACE) # %s\n",
            "scripts/x": "#!/bin/sh\n# See %s.\n",
        }
        for path, form in forms.items():
            for name in names:
                self.assertEqual(found_in({path: form % name}, citations), [f"{path}:2: cites {name}"])

    def test_keywords_existing_pages_and_exempt_files_pass(self) -> None:
        tree = {
            "cmake/x.cmake": "add_library(x INTERFACE)\n",
            "tests/x.py": 'PEERS = ("#", "DESIGN")\n',
            "store/x.c": "/* OW-001, SHA-256, UTF-8, P-256 and docs/x.md. */\n",
            "docs/x.md": "",
            "examples/people.c": "/* DESIGN 2 */\n",
        }
        self.assertEqual(found_in(tree, citations), [])


if __name__ == "__main__":
    unittest.main()
