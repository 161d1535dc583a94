#!/usr/bin/env python3
"""scripts/check-skips and the contract gate's reading of results, on real runs of ctest."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

ROOT = pathlib.Path(os.environ["SLUICE_SOURCE_DIR"])
sys.path.insert(0, str(ROOT / "scripts/lib"))
import capabilities  # noqa: E402
from ctest_results import SKIPS, UNNAMED, WHOLE, Results, read_rules  # noqa: E402

UNITTEST = '''import unittest
class A(unittest.TestCase):
    def test_passes(self): pass
    def test_skips(self):
        """A description."""
        print("ok", flush=True)
        self.skipTest("it's absent")
    def test_skips_a_part(self):
        with self.subTest(n=1): self.skipTest("absent")
class B(A):
    @classmethod
    def setUpClass(cls): raise unittest.SkipTest("absent")
unittest.main(verbosity=%d)
'''
CMOCKA = """#include "tests/support/test.h"
static void passes(void **state) { print_message("no newline"); }
static void skips(void **state) { skip(); }
int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(passes), cmocka_unit_test(skips)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
"""
SCRIPTS = {
    "test_verbose.py": UNITTEST % 2,
    "test_quiet.py": UNITTEST % 1,
    "test_fails.sh": "exit 1",
    "test_passes.sh": "exit 0",
    "test_skips.sh": "exit 77",
    "test_cases.sh": "echo 'SKIP a x'; echo 'PASS b x; not run: step 1'; echo 'PASS c x'",
}


class Runs(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.root = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory())).resolve()
        cls.build = cls.root / "build"
        shutil.copytree(ROOT / "scripts", cls.root / "scripts")
        for directory in ("tests/x", "build/tests"):
            (cls.root / directory).mkdir(parents=True)
        program = cls.build / "tests/test_c"
        compiler = ["cc", f"-I{ROOT}", f"-I{ROOT}/include", "-xc", "-", "-o", program, "-lcmocka"]
        subprocess.run(compiler, input=CMOCKA, text=True, check=True)
        lines = [f'add_test(x.test_c "{program}")']
        for name, text in SCRIPTS.items():
            path = cls.root / "tests/x" / name
            path.write_text(text)
            lines.append(f'add_test(x.{path.stem} "{sys.executable if path.suffix == ".py" else "sh"}" "{path}")')
        lines.append("set_tests_properties(x.test_skips PROPERTIES SKIP_RETURN_CODE 77)\n")
        (cls.build / "CTestTestfile.cmake").write_text("\n".join(lines))
        subprocess.run(["ctest", "--test-dir", cls.build, "-Q", "--output-junit", "results.xml"], check=False)

    def results(self, rules="", sanitize="OFF"):
        (self.root / SKIPS).write_text(rules)
        (self.build / "CMakeCache.txt").write_text(f"SLUICE_SANITIZE:BOOL={sanitize}\nNEXT:BOOL=ON\n")
        return Results(self.root, self.build)

    def test_every_kind_of_skip_is_found(self):
        expected = {
            "c": ["skips"],
            "cases": ["a", "b"],
            "quiet": [UNNAMED],
            "skips": [WHOLE],
            "verbose": ["A.test_skips", "A.test_skips_a_part", "B.setUpClass"],
        }
        self.assertEqual(self.results().skips(), [("x.test_" + t, case) for t in expected for case in expected[t]])

    def test_an_unlisted_skip_fails_the_run(self):
        for pattern, status in (("x.*", 0), ("x.test_[cqv]*", 1)):
            self.results(f"always: the reason\n  {pattern}\n")
            command = [sys.executable, self.root / "scripts/check-skips", self.build]
            run = subprocess.run(command, capture_output=True, text=True, check=False)
            self.assertEqual((run.returncode, "x.test_skips" in run.stderr), (status, bool(status)))
            self.assertIn("x.test_c:skips: the reason", run.stdout)

    def test_a_listed_test_is_required_where_it_can_run(self):
        rules = "no-loop or sanitized: why\n  x.test_c:skips\n"
        for loop, sanitize, verdict in (
            (True, "OFF", "was skipped"),
            (False, "OFF", "excused"),
            (True, "ON", "excused"),
        ):
            with mock.patch.dict(capabilities.PROBES, loop=mock.Mock(return_value=loop)):
                self.assertEqual(self.results(rules, sanitize).verdict("tests/x/test_c.c:skips"), verdict)

    def test_a_rule_needs_a_known_condition_and_a_reason(self):
        for rules in ("  x.*\n", "always:\n  x.*\n", "no-luck: why\n  x.*\n"):
            self.assertRaisesRegex(ValueError, "skips.txt:1", self.results, rules)

    def test_only_what_ran_and_passed_is_evidence(self):
        for verdict, names in {
            "ok": ("c.c:passes", "verbose.py:test_passes", "passes.sh"),
            "was skipped": ("c.c:skips", "verbose.py:test_skips", "verbose.py:test_skips_a_part", "skips.sh"),
            "has not run": ("c.c:absent", "verbose.py:test_absent", "absent.sh"),
            "failed": ("fails.sh",),
            "ran in another build or checkout": ("passes.c",),
        }.items():
            for name in names:
                self.assertEqual(self.results().verdict("tests/x/test_" + name), verdict, name)
        os.utime(self.root / "tests/x/test_cases.sh", (0, self.results().log.stat().st_mtime + 1))
        self.assertEqual(self.results().verdict("tests/x/test_cases.sh"), "is newer than its results")

    def test_a_long_part_must_prove_all_that_is_cited_of_its_own_files(self):
        with mock.patch.dict(os.environ, SLUICE_LONG="1"):
            whole = self.results("short: slow\n  x.test_c:skips\n")
            part = Results(self.root, self.build, part=True)
        for name, verdict in {"c.c:skips": "was skipped", "c.c:absent": "has not run", "elsewhere.sh": "ok"}.items():
            self.assertEqual(part.verdict("tests/x/test_" + name), verdict)
        self.assertEqual(whole.verdict("tests/x/test_elsewhere.sh"), "has not run")

    def test_the_skip_list_names_tests_that_exist(self):
        for rule in read_rules(ROOT / SKIPS):
            test, _, case = rule.pattern.partition(":")
            files = list(ROOT.glob(f"tests/{test.replace('.', '/')}.*"))
            name = case.strip(".*").split(".")[-1].split("*")[0]
            self.assertTrue(any(name in file.read_text() or (file.parent / name).exists() for file in files), rule)


if __name__ == "__main__":
    unittest.main(verbosity=2)
