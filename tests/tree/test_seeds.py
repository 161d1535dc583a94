"""The same code gets the same verdict: tests choose only by their seed, and every seed that once failed is run."""

import os
import re
import unittest

from support.seeds import TESTS, read_failed_seeds

VARYING = r"\b(time\.|time\(|datetime\.|getpid\(|clock|uuid|pf_now)"
DRAWS = "random|rand[a-z]+|getrandbits|choices?|sample|shuffle|uniform|gauss|normal|permutation"
# Each pattern has an example that it must find. A UUID that only names something, such as an operation, is allowed.
UNSEEDED = {
    r"rev-parse": "git rev-parse HEAD",
    r"SystemRandom|\burandom\(|\bsecrets\.token|\bgetrandom\(\w": "os.urandom(8)",
    r"\b(Random|RandomState|default_rng|random\.seed)\((None)?\)": "random.Random()",
    rf"\b(Random|RandomState|default_rng|seed|srand|srandom)\([^)]*{VARYING}": "random.Random(os.getpid())",
    rf"(?i)\bseed *= [^,;]*{VARYING}": "uint64_t seed = time(NULL);",
    rf"((?<![\w.])|\b(numpy|np)\.)random\.({DRAWS})\(": "random.choice(rows)",
    r"^\s*from random import|^\s*(from|import) hypothesis": "from hypothesis import given",
    r"\$\{?S?RANDOM\b|\bMath\.random\(": "sleep 0.$RANDOM",
}
ALLOWED = {
    "cli/test_skip.py": "the random bits of an operation id",
    "support/disk.py": "the name of a mount point",
    "tree/test_seeds.py": "the examples above",
    "tree/test_tiers.py": "the commits of a scratch repository",
}


def unseeded_lines(text: str) -> list[str]:
    return [line for line in text.splitlines() if any(re.search(pattern, line) for pattern in UNSEEDED)]


class Seeds(unittest.TestCase):
    def test_no_test_chooses_without_its_seed(self) -> None:
        found = {}
        for path in TESTS.rglob("*"):
            name = path.relative_to(TESTS).as_posix()
            if path.suffix in (".py", ".c", ".h", ".sh", ".js", ".mjs") and not name.startswith("bench/"):
                text = path.read_text(encoding="utf-8")
                if re.search("(?i)rand|seed|rng|secrets|rev-parse|hypothesis", text):
                    found[name] = unseeded_lines(text)
        self.assertEqual({name: lines for name, lines in found.items() if lines and name not in ALLOWED}, {})
        self.assertEqual([name for name in ALLOWED if not found.get(name)], [], "no longer needs its exception")

    def test_each_pattern_finds_its_example(self) -> None:
        for pattern, example in UNSEEDED.items():
            self.assertRegex(example, pattern)
        self.assertEqual(unseeded_lines("self.random = random.Random(SEED)\nself.random.choice(rows)"), [])

    def test_sets_of_strings_have_one_order(self) -> None:
        self.assertEqual(os.environ.get("PYTHONHASHSEED"), "0")

    def test_each_failed_seed_is_run_by_its_test(self) -> None:
        rows = [row[:2] for row in read_failed_seeds()]
        self.assertEqual(len(rows), len(set(rows)))
        for test in {test for test, _ in rows}:
            (source,) = TESTS.glob(test.replace(".", "/") + ".*")
            self.assertTrue(re.search(rf'(seeds_of|failed_seeds?)\("{test}"', source.read_text(encoding="utf-8")), test)


if __name__ == "__main__":
    unittest.main()
