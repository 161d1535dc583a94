#!/usr/bin/env python3
"""Graphs written by each release open, verify, read the same and take writes, with the recorded results."""

import copy
import json
import re

from compat.recording import RELEASES, Session, differences, expected, read_steps, releases, shape
from support.program import SANITIZED, main
from support.trees import loose_files

# Recorded merges that the changelog's steps for 0.7.0 apply to, by fixture and command. Each runs with these
# options, and no longer gives its warning.
UPGRADED_MERGES = {
    ("merge_rules", "merge declared side"): "--allow sum-doubtful",
    ("merge_rules", "merge grown side"): "--allow sum-doubtful",
    ("format-schema-6", "merge declared side"): "--allow sum-doubtful",
    ("format-schema-6", "merge grown side"): "--allow sum-doubtful",
    ("pattern_ids", "merge undirected side"): "--pair D.k --pair R",
    ("format-pattern-ids-2", "merge undirected side"): "--pair D.k --pair R",
    ("pattern_ids", "merge partial side"): "",
}


def upgrade_step(release, step):
    """Returns the recorded step as a program runs it that has followed the changelog."""
    options = UPGRADED_MERGES.get((release.name, step["command"]))
    if options is None:
        return step
    upgraded = copy.deepcopy(step)
    upgraded["command"] = f"{step['command']} {options}".strip()
    for document in upgraded["result"]["output"]["<contains>"]:
        document.pop("coded_warnings", None)
    return upgraded


def delete_unconnected(graph, labels):
    """A sync no longer deletes the nodes that were made from endpoints. This is the changelog's step for that."""
    return {"command": f"query {graph} -- MATCH (n:{labels}) WHERE NOT (n)--() DELETE n", "result": {"exit": 0}}


def upgrade_script(release, script):
    for step in script:
        upgraded, words = copy.deepcopy(upgrade_step(release, step)), step["command"].split()
        if "stops-2.csv" in words:
            upgraded["result"]["output"]["<contains>"][0]["deleted"] -= 1
        yield upgraded
        if "stops-2.csv" in words:
            yield delete_unconnected("G", "Stop")
        if "track-2.csv" in words and words[1] == "closed":
            yield delete_unconnected("closed", "band|genre|halt")


class Stored(Session):
    def test_commands_give_the_recorded_results(self):
        for release in releases("commands.jsonl"):
            for script in read_steps(release).values():
                named = re.findall(r"[\w.-]+", " ".join(step["command"] for step in script))
                self.setUp()
                self.unpack(release, *named, *loose_files(release / "graphs.tar.xz"))
                self.replay(release, upgrade_script(release, script))

    def test_the_host_reads_the_ledger_and_gives_the_recorded_replies(self):
        for release in releases("host.json"):
            self.setUp()
            self.unpack(release)
            recorded = expected(release, json.loads((release / "host.json").read_text()), stored=("ledger", "keys"))
            found = differences(recorded, self.observe_host(), release.name)
            # The heap's metrics come from jemalloc, which the sanitizers replace.
            self.assertEqual([line for line in found if not (SANITIZED and "_heap_bytes" in line)], [])

    def test_additions_pass_and_removals_and_changes_fail(self):
        old = {"code": "IO", "rows": [{"n": 1}]}
        for recorded in (old, shape(old)):
            self.assertFalse(list(differences(recorded, {"code": "IO", "rows": [{"n": 1, "m": 2}], "new": 1})))
            for change in (
                {"code": "USAGE"},
                {"rows": []},
                {"rows": [{}]},
                {"rows": [{"n": "1"}]},
                {"rows": [{"n": True}]},
            ):
                self.assertTrue(list(differences(recorded, {**old, **change})), change)
        for rows in ([{"n": 2}], [{"n": 1}, {"n": 1}]):
            self.assertTrue(list(differences(old, {**old, "rows": rows})))

    def test_an_older_recording_promises_only_stored_facts(self):
        error = {"code": "IO", "retryable": True}
        recorded = {"rows": [{"n": 1, "map": {}}], **shape({"error": error, "jobs": [{"id": "a"}], "inserted": 2})}
        facts = {"rows": [{"n": 1, "map": {}}], "error": {"code": "IO"}, "inserted": 2}
        self.assertEqual(expected(RELEASES / "0.5.0/notes", recorded), facts)
        self.assertEqual(expected(RELEASES / "0.6.0/notes", recorded), recorded)


if __name__ == "__main__":
    main()
