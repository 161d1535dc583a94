"""The layers hold for linked symbols too, so a hand-written declaration cannot bypass the rule on includes."""

import json
import os
import subprocess
import unittest
from pathlib import Path

from support.layers import MODULES, may_use

ROOT, BUILD = Path(os.environ["SLUICE_SOURCE_DIR"]), Path(os.environ["SLUICE_BUILD_DIR"])


def uses():
    """(user, symbol, definer) for every reference from one source file of the product to another."""
    compiled = {Path(each["file"]).resolve() for each in json.loads((BUILD / "compile_commands.json").read_text())}
    objects = {
        f"CMakeFiles/sluice_{module}.dir/{path.relative_to(ROOT)}.o": str(path.relative_to(ROOT))
        for module in MODULES
        for path in (ROOT / module).rglob("*.c")
        if path != ROOT / "cli/main.c" and path.resolve() in compiled  # some are for another system
    }
    listing = subprocess.check_output(["nm", "-APg", *objects], cwd=BUILD, text=True)
    rows = [(objects[file[:-1]], name, kind) for file, name, kind, *_ in map(str.split, listing.splitlines())]
    defined = {name: file for file, name, kind in rows if kind not in "Uw"}
    return [(file, name, defined[name]) for file, name, kind in rows if kind == "U" and name in defined]


def bypasses_operations(user, symbol, definer):
    """The command touches no graph. The library only reads, through a handle that the operations layer opened."""
    if not user.startswith(("cli/", "lib/")):
        return False
    allowed = ("cli/", "lib/", "host/", "ops/", "platform/", "store/format/", "store/value/", "store/schema/",
               "store/arrow/")
    if user.startswith("lib/"):
        if symbol in ("st_graph_close", "st_graph_begin_call", "st_graph_id", "st_graph_volume", "st_layout_find",
                      "st_graph_trim"):
            return False
        allowed += ("store/read/", "store/edges/", "store/diff/", "store/labels/", "store/feed/", "store/fragment/")
    return not definer.startswith(allowed)


class Layers(unittest.TestCase):
    def test_symbols_are_used_downward(self):
        found = uses()
        self.assertIn(("adapters/revert/revert.c", "co_write_run", "coord/write.c"), found)
        self.assertEqual([], [use for use in found if not may_use(use[0], use[2])])

    def test_front_ends_reach_graphs_through_operations(self):
        self.assertEqual([], [use for use in uses() if bypasses_operations(*use)])
        for planted in (
            ("cli/x.c", "st_snapshot_open", "store/read/snapshot.c"),
            ("lib/x.c", "st_graph_open", "store/graph/open.c"),
            ("lib/x.c", "co_merge", "adapters/merge/merge.c"),
        ):
            self.assertTrue(bypasses_operations(*planted), planted)

    def test_upward_and_sideways_uses_are_refused(self):
        for user, used in (
            ("coord/write.c", "adapters/registry.h"),
            ("lib/graph.c", "host/base/host.h"),
            ("store/graph/open.c", "store/state/state.h"),
            ("store/read/scan.c", "store/labels/split.h"),
            ("store/labels/source.c", "store/rules/rule_check.h"),
            ("coord/gc/gc.c", "coord/backup/backup.h"),
            ("host/backup/restore.c", "host/failover/failover.h"),
            ("ops/input/formats/table.c", "ops/input/import/survey.h"),
            ("ops/input/import/plan.c", "ops/input/infer/infer.h"),
            ("adapters/load/load.c", "adapters/merge/merge.h"),
            ("adapters/common/deletes.h", "adapters/mutate/mutate.h"),
        ):
            self.assertFalse(may_use(user, used), (user, used))


if __name__ == "__main__":
    unittest.main()
