"""The comparison with earlier releases (tests/releases) finds planted differences, and its exceptions hide no others.

The current build plays both roles, so this needs no history.
"""

import io
import os
import unittest
from contextlib import closing, redirect_stdout
from types import SimpleNamespace

from releases import builds
from releases.compare import Comparison, changed_outcome
from releases.exceptions import EXCEPTIONS, Intended
from releases.grammar import generate
from releases.main import FIXED_SEEDS, summarize
from releases.program import HANDOVER, parse, step, text_of

RELEASE, BUILD = SimpleNamespace(name="0.4.0"), SimpleNamespace(name="new")


def simulated(answer):
    """A stand-in for builds.run. `answer` gives the members of an outcome from the build, step and earlier steps."""

    def run(*stages):
        done = [(build, one) for build, program in stages for one in program]
        return ({"error": None, **answer(build, one, done[:at])} for at, (build, one) in enumerate(done))

    return run


def differs(program, old, new):
    """Whether the real exceptions leave a difference between two outcomes of the program's last step."""
    agreed = [{"error": None}] * (len(program) - 1)
    old, new = ([*agreed, {"error": None, **last}] for last in (old, new))
    return Comparison(RELEASE, BUILD, EXCEPTIONS).judge(program, old, new)[0] is not None


class Outcomes(unittest.TestCase):
    def paths(self, old, new):
        return [path for path, _, _ in changed_outcome({"error": None, **old}, {"error": None, **new})]

    def test_added_members_and_wording_pass(self):
        old, new = {"report": [{"a": 1}], "said": "x"}, {"report": [{"a": 1, "b": 2}], "said": "y"}
        self.assertEqual(self.paths(old, new), [])

    def test_everything_else_is_a_difference(self):
        for old, new, path in (
            ({"report": {"a": 1, "b": 2}}, {"report": {"a": 1}}, ("report", "b")),
            ({"report": {"a": 1}}, {"report": {"a": 1.0}}, ("report", "a")),
            ({"report": [{"a": 1}]}, {"report": []}, ("report",)),
            ({"rows": ['{"a": 1}']}, {"rows": ['{"a": 1, "b": 2}']}, ("rows",)),
            ({"error": "USAGE", "status": 2}, {"error": "USAGE", "status": 1}, ("status",)),
            ({"error": "KEY_CONFLICT"}, {"rows": []}, ("error",)),
            ({"error": "CORRUPT"}, {"error": "CORRUPT"}, ("error",)),
            ({"actions": [{"error": None}]}, {"actions": [{"error": "WRITER_BUSY"}]}, ("actions", 0, "error")),
        ):
            self.assertEqual(self.paths(old, new), [path])


class Exceptions(unittest.TestCase):
    def test_each_has_a_reason(self):
        self.assertEqual([one.name for one in EXCEPTIONS if not one.reason], [])

    def test_one_that_no_fixed_seed_matches_is_reported(self):
        fixed, new = (Comparison(RELEASE, BUILD, EXCEPTIONS) for _ in range(2))
        fixed.excepted.update(one.name for one in EXCEPTIONS[1:])
        new.excepted.update([EXCEPTIONS[0].name])
        results = [(FIXED_SEEDS[0], fixed, None), (max(FIXED_SEEDS) + 1, new, None)]
        with redirect_stdout(io.StringIO()) as output:
            self.assertTrue(summarize(results, SimpleNamespace(is_full_run=True)))
        self.assertEqual(output.getvalue().count("FAILED"), 1)
        self.assertIn(f"{EXCEPTIONS[0].name} matches nothing", output.getvalue())

    def test_only_its_own_thread_may_now_write_during_a_transaction(self):
        old, new = ({"actions": [{"error": None}, {"error": code}]} for code in ("WRITER_BUSY", None))
        process, thread = step("command", "query", "graph", "CREATE ()"), step("query", "graph", "CREATE ()")
        for rival, is_break in (process, True), (thread, False):
            program = [step("create", "graph", None, mode="single"),
                       step("transaction", "graph", [["run", "CREATE ()"], ["beside", list(rival)]])]
            self.assertEqual(differs(program, old, new), is_break)

    def test_only_a_file_that_is_no_copy_may_now_be_read(self):
        for text, is_break in ("id\n1\n", True), ("id\n2\n", False):
            program = [step("write", "in/a.csv", "id\n1\n"), step("write", "in/a.csv.gz", text),
                       step("command", "load", "graph", "A=in")]
            self.assertEqual(differs(program, {"report": {"inserted": 1}}, {"report": {"inserted": 2}}), is_break)

    def test_a_search_with_punctuation_may_only_gain_rows(self):
        search = 'CALL db.index.fulltext.queryNodes("words", "refund?") YIELD node RETURN node.id'
        for rows, is_break in (["1", "2"], False), (["2"], True), ([], True):
            self.assertEqual(differs([step("query", "graph", search)], {"rows": ["1"]}, {"rows": rows}), is_break)


class Comparisons(unittest.TestCase):
    PROGRAM = [step("query", "graph", text) for text in "abcdefgh"]

    def test_an_excepted_write_hides_no_later_difference(self):
        def answer(build, one, earlier):
            written = [str(done) for _, done in [*earlier, (build, one)] if done != self.PROGRAM[1] or build is BUILD]
            return {"state": written, "rows": [build.name] if one == self.PROGRAM[6] else []}

        second = Intended("second", ("0.4.0",), "", lambda difference: difference.step == self.PROGRAM[1])
        comparison = Comparison(RELEASE, BUILD, [second], simulated(answer))
        self.assertEqual(comparison.check(self.PROGRAM).step, self.PROGRAM[6])
        self.assertEqual(comparison.excepted, {"second": 1})
        comparison = Comparison(RELEASE, BUILD, [second._replace(releases=("0.5.0",))], simulated(answer))
        self.assertEqual(comparison.check(self.PROGRAM).step, self.PROGRAM[1])

    def test_a_graph_of_the_release_is_continued_and_the_failure_shrunk(self):
        def answer(build, one, earlier):
            return {"rows": [build is BUILD and one == self.PROGRAM[6] and (RELEASE, self.PROGRAM[2]) in earlier]}

        comparison = Comparison(RELEASE, BUILD, [], simulated(answer))
        shrunk = comparison.shrink(comparison.check(self.PROGRAM))
        self.assertEqual(shrunk.program, [self.PROGRAM[2], HANDOVER, self.PROGRAM[6]])

    def test_a_seed_has_one_program_which_survives_printing(self):
        for seed in range(20):
            self.assertEqual(parse(text_of(generate(seed, "0.4.0"))), generate(seed, "0.4.0"))

    def test_a_planted_difference_in_a_real_build_shows_at_its_write(self):
        program = [step("create", "graph"),
                   step("command", "query", "graph", "CREATE (e:Event {id: 1, at: datetime()}) RETURN e"),
                   step("transaction", "graph", [["run", "MATCH (e:Event) SET e.n = 1"]]),
                   step("query", "graph", "MATCH (e) RETURN e")]

        def planted(*stages):
            return builds.run(*((build, parse(text_of(steps).replace("n = 1", "n = 2")) if build is new else steps)
                                for build, steps in stages))

        places = os.environ["SLUICE_SOURCE_DIR"], os.environ["SLUICE_BUILD_DIR"]
        with closing(builds.Build("0.4.0", *places)) as old, closing(builds.Build("new", *places)) as new:
            self.assertIsNone(Comparison(old, new, []).check(program))
            difference = Comparison(old, new, EXCEPTIONS, planted).check(program)
        self.assertEqual(difference.step, program[2])
        self.assertEqual(difference.path, ("state", "graph", "rows", "main", "nodes"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
