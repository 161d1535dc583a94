"""The library and the host keep graph handles open, so their calls go through op_run, which refreshes them."""

import re
import unittest

from support.layers import MODULES
from tree.test_symbols import ROOT, uses

# Every other function to which they may pass a graph, and why it does not act on a stale state.
ALLOWED = {
    "lib/": {
        "op_graph_open": "opens it",
        "st_graph_begin_call": "drops what is stale",
        "st_graph_close": "reads no state",
        "st_graph_id": "reads no state",
        "st_graph_trim": "reads no state",
        "st_graph_volume": "reads no state",
        "op_parts_end": "removes only the load's own files",
        "st_snapshot_open": "refreshes it",
        "st_split_open": "refreshes it",
        "st_feed_open": "refreshes it",
    },
    "host/": {
        "op_graph_open": "opens it",
        "co_graph_open": "opens it",
        "st_graph_begin_call": "drops what is stale",
        "st_graph_close": "reads no state",
        "st_graph_close_idle_logs": "reads no state",
        "st_graph_release_history": "reads no state",
        "st_graph_id": "reads no state",
        "st_graph_volume": "reads no state",
        "co_find_commit_outcome": "gets a handle that was just opened",
        "co_copy_compare": "gets a handle that was just opened",
        "co_copy_survey": "gets a handle that was just opened",
        "co_copy_list_uncopied": "gets a handle that was just opened",
        "co_graph_list_uncopied": "gets handles that were just opened",
        "st_cut_check_untouched": "gets a handle that was just opened",
        "st_graph_find_damage": "gets the view of a stored cut, which never changes",
        "co_follower_open": "each round refreshes it",
        "co_backup_with_cut": "is called by an operation",
        "co_combine_bring": "queues writes for an operation",
    },
}
# Files that read a graph's logs themselves.
LOG_READERS = {
    "host/copier/lag.c": {"st_graph_open", "st_graph_log", "st_ref_list"},  # opens its own handle each time
    "host/request/bookmark.c": {"st_graph_log", "st_ref_list"},  # defines an operation, which op_run calls
}
DEFINITION = re.compile(r"^(?!static)\w[\w *]*?(\w+)\(([^{};]*)\)\n\{", re.MULTILINE)


def take_graphs(source: str) -> set[str]:
    return {name for name, parameters in DEFINITION.findall(source) if re.search(r"\bst_graph \*", parameters)}


def bypasses(user: str, symbol: str, definer: str, graph_takers: set[str]) -> bool:
    front_end = user[: user.index("/") + 1]
    if front_end not in ALLOWED or definer.startswith(front_end) or symbol in ALLOWED[front_end]:
        return False
    if symbol in LOG_READERS.get(user, ()):
        return False
    # The engine's co_ functions open graphs by path, too.
    return symbol in graph_takers or (front_end == "lib/" and symbol.startswith("co_"))


class EntryPoints(unittest.TestCase):
    def test_graphs_are_passed_only_to_operations(self) -> None:
        sources = (path.read_text() for module in MODULES for path in (ROOT / module).rglob("*.c"))
        takers = set().union(*map(take_graphs, sources))
        self.assertEqual([], [use for use in uses() if bypasses(*use, takers)])
        self.assertTrue(bypasses("host/x.c", "st_ref_list", "store/graph/refs.c", takers))
        self.assertTrue(bypasses("lib/x.c", "op_hint_at_near_branch", "ops/run.c", takers))
        self.assertTrue(bypasses("lib/x.c", "co_salvage", "ops/salvage.c", takers))


if __name__ == "__main__":
    unittest.main()
