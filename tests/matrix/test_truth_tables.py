#!/usr/bin/env python3
"""The truth table at the head of each adapter says what recovery does.

Each row's action must be that of the protocol. Where a kill can leave the row's state, a writer of that adapter is
killed there, and recovery must do what the row says. The other states need a forged intent: tests/coord/test_recover.c.
"""

import os
import re
from pathlib import Path

from support.program import end_of_orphans, main

from matrix.rules import Rules
from matrix.writers import WRITERS, Writer

ADAPTERS = Path(os.environ["SLUICE_SOURCE_DIR"], "adapters")
ROWS = {"mutate": "mutate-staged", "query": "query-schema", "merge": "merge-delete"}  # else the adapter's name

# The first three cells of a row, and the action that it must name.
STATES = {
    "unarmed": (r"none\|(-|not)\|-", "nothing"),
    "retired": (r"none\|its commit\|-", "nothing"),
    "armed": (r"armed\|not\|-", "discard"),
    "published": (r"confirmed\|its commit, (equal|same) delta\|-", "published"),
    "forged": (r"confirmed\|its commit, another delta\|-", "CORRUPT"),
    "valid": (r"confirmed\|not\|(still valid|all listed|the base's)", "roll forward"),
    "overtaken": (r"confirmed\|not\|(met by others|one is gone|another)", "discard"),
    "gone": (r"any\|branch incarnation gone\|-", "discard"),
}
CLASSIFIED = {"nothing": [], "published": ["published"], "roll forward": ["roll-forward"], "discard": ["invalid"]}
WINDOWS = {"unarmed": "prepare.after_plan", "published": "publish.after_mark", "valid": "arm.after"}


def truth_tables() -> dict[str, dict[str, str]]:
    """The action for each state, by adapter."""
    tables: dict[str, dict[str, str]] = {}
    for text in map(Path.read_text, ADAPTERS.glob("*/*.c")):
        for kind in re.findall(r"const co_adapter ad_(\w+) = \{", text):
            table = tables[kind] = {}
            for line in re.findall(r"(?m)^ \* \|(.*)\|$", text.split("*/")[0])[2:]:
                *cells, words = map(str.strip, line.split("|"))
                states = [name for name, (pattern, _) in STATES.items() if re.fullmatch(pattern, "|".join(cells))]
                actions = re.findall("nothing|discard|published|CORRUPT|roll forward", words)
                assert len(states) == len(actions) == 1 and states[0] not in table, f"{kind}: {line}"
                table[states[0]] = actions[0]
    return tables


class TruthTables(Rules):
    def leave(self, writer: Writer, state: str) -> None:
        if state in WINDOWS:
            last = self.template(writer)[2][WINDOWS[state]]  # an earlier record may be one of control/
            self.kill(self.words(writer), f"{WINDOWS[state]}@{last}", writer.env)
        elif state == "retired":
            self.done(*self.words(writer), env=writer.env)
        else:
            with self.stopped(self.words(writer), "arm.after", {**writer.env, "SLUICE_NO_GATES": "1"}):
                self.beside("load", "G", "P=rival.csv", "K=rival-k.csv", "--mode", "overwrite")
                self.beside("schema", "apply", "G", "vectors.json", "--allow-data-loss")
            self.assertEqual(end_of_orphans(), [])

    def check(self, kind: str, table: dict[str, str]) -> None:
        (writer,) = [each for each in WRITERS if each.name == ROWS.get(kind, kind)]
        self.prepare(writer)
        self.done(*self.words(writer), env=writer.env)
        self.assertEqual(self.commits(writer)[0]["kind"], kind)
        self.assertEqual(table, {state: STATES[state][1] for state in table})
        arms = "arm.after" in self.template(writer)[2] and writer.steps == 1  # a purge arms only as an optimize
        self.assertLessEqual(set(STATES) - {"retired", "armed"} if arms else {"unarmed", "retired"}, set(table))
        for state in sorted(set(table) - {"armed", "forged", "gone"}):
            with self.subTest(state=state):
                self.prepare(writer)
                self.leave(writer, state)
                before = self.commits(writer)
                found = [line["classification"] for line in self.done("recover", "G", "--json").lines]
                self.assertEqual(found, CLASSIFIED[table[state]])
                self.assertEqual(self.commits(writer)[table[state] == "roll forward" :], before)
                self.clean()

    def test_recovery_does_what_each_adapters_truth_table_says(self) -> None:
        tables = truth_tables()
        self.assertEqual(set(tables), set(re.findall(r"&ad_(\w+)", (ADAPTERS / "registry.c").read_text())))
        # It needs two graphs, so tests/replica/test_kills.py leaves these states.
        self.assertEqual(tables.pop("receive"), {"unarmed": "nothing", "retired": "nothing"})
        # So does a push: tests/replica/test_push_kills.py.
        of_push = ("unarmed", "armed", "valid", "published")
        self.assertEqual(tables.pop("push"), {state: STATES[state][1] for state in of_push})
        self.write("rival.csv", "id,name\n100,rival\n")
        self.write("rival-k.csv", "from,to\n100,100\n")
        for kind, table in sorted(tables.items()):
            with self.subTest(adapter=kind):
                self.check(kind, table)


if __name__ == "__main__":
    main()
