"""No source file cites a page that the project lacks. State the reason in place, or cite a page under docs/."""

import re
import unittest
from pathlib import Path

from tree import test_rules
from tree.test_rules import files, found_in, text_of

SUFFIXES = (".c", ".h", ".py", ".pyi", ".sh", ".js", ".pml", ".cmake", ".in", "CMakeLists.txt", "Makefile")
EXEMPT = set(text_of("scripts/lib/lint-exempt").splitlines())

PAGES = re.compile(r"(?<![\w/])docs/[\w/-]+\.md")
C_COMMENTS = re.compile(r"""(//[^\n]*|/\*.*?\*/)|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'""", re.S)
SCRIPT_COMMENTS = re.compile(r'''(#[^\n]*|""".*?""")|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*\'''', re.S)


def citations():
    """Only comments and docstrings count, since tests may create pages of their own."""
    for path in sorted({*files(*SUFFIXES), *files("", folders=["scripts", ".ci"])} - EXEMPT):
        text = text_of(path)
        tokens = C_COMMENTS if path.endswith((".c", ".h", ".h.in", ".js", ".pml")) else SCRIPT_COMMENTS
        for token in tokens.finditer(text):
            for page in PAGES.finditer(token[1] or ""):
                if not Path(test_rules.ROOT, page[0]).exists():
                    line = text.count("\n", 0, token.start() + page.start()) + 1
                    yield f"{path}:{line}: cites {page[0]}"


class Citations(unittest.TestCase):
    maxDiff = None

    def test_no_source_cites_a_missing_page(self):
        self.assertEqual(list(citations()), [], __doc__)

    def test_a_planted_citation_is_found_unless_its_page_exists(self):
        page = "docs/keys.md"
        forms = {
            "store/x.c": "/*\n * Keys (%s).\n */\n",
            "host/x.js": "\n// See %s.\n",
            "python/x.py": '"""Keys.\nSee %s."""\n',
            "cmake/x.cmake": "\nadd_library(x) # %s\n",
            "scripts/x": "#!/bin/sh\n# See %s.\n",
        }
        for path, form in forms.items():
            self.assertEqual(found_in({path: form % page}, citations), [f"{path}:2: cites {page}"])
            self.assertEqual(found_in({path: form % page, page: ""}, citations), [])


if __name__ == "__main__":
    unittest.main()
