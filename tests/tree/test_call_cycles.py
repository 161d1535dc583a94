"""In these directories no source file calls, directly or through others, a file that calls it."""

import graphlib
import unittest
from collections.abc import Iterable

from tree.test_symbols import uses

ACYCLIC = ("coord/", "adapters/load/", "adapters/maintain/", "host/")


def find_cycle(references: Iterable[tuple[str, str, str]], directory: str) -> list[str]:
    """The files of one cycle, from (user, symbol, definer) triples. Empty if there is none."""
    graph: dict[str, set[str]] = {}
    for user, _, definer in references:
        if user.startswith(directory) and definer.startswith(directory):
            graph.setdefault(user, set()).add(definer)
    try:
        graphlib.TopologicalSorter(graph).prepare()
    except graphlib.CycleError as error:
        return list(error.args[1])
    return []


class CallCycles(unittest.TestCase):
    def test_there_is_none_and_a_planted_one_is_found(self) -> None:
        references = uses()
        for directory in ACYCLIC:
            self.assertEqual(find_cycle(references, directory), [])
            user, _, definer = next(r for r in references if r[0].startswith(directory) and r[2].startswith(directory))
            self.assertIn(user, find_cycle([*references, (definer, "planted", user)], directory))


if __name__ == "__main__":
    unittest.main()
