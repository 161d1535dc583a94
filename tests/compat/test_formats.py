#!/usr/bin/env python3
"""The recording of 0.5.0 has each format that the release introduced, and each required feature that it knows.

Other tests use these files: test_stored.py those in graphs.tar.xz, test_receipts.py those in receipts.tar.xz,
test_parts.py those in parts.tar.xz, and test_copies.py those in failover.tar.xz.
"""

import fnmatch
import hashlib
import json

from compat.recording import RELEASES, Session
from support.program import main
from support.trees import members_of

RELEASE = RELEASES / "0.5.0"
# This format is stored only as a digest. The request is `undo G 3` on main, without flags or an expected head.
UNDO_REQUEST = hashlib.sha256(b"\0".join((b"sluice-undo-request/1", b"3", b"main", bytes(2 + 16))))
# The bytes that identify a format, the archive, and the files of which one must have those bytes.
FORMATS = (
    (b"sluice-graph/4", "dropped/graphs.tar.xz", "dropped/FORMAT"),
    (b"sluice-opening/2", "dropped/graphs.tar.xz", "dropped/branches/*/log/*"),
    (b"sluice-control-delta/1", "dropped/graphs.tar.xz", "dropped/control/log/*"),
    (b"sluice-control-notes/1", "dropped/graphs.tar.xz", "dropped/control/log/*"),
    (b"sluice-schema/6", "merge_rules/graphs.tar.xz", "declared/schema/*"),
    (b"fragment/2", "borrowed/graphs.tar.xz", "G/tables/*/fragments/*"),
    (b"sluice-notes/1", "notes/graphs.tar.xz", "G/branches/*/log/*"),
    (b"sluice-notes/1", "imports/receipts.tar.xz", "closed/branches/*/log/*"),
    (b"sluice-replay/1", "replay/receipts.tar.xz", "labels/branches/*/log/*"),
    (UNDO_REQUEST.hexdigest().encode(), "undo/graphs.tar.xz", "G/branches/*/log/*"),
    (b"sluice-load-part/3", "parts/parts.tar.xz", "part"),
    (b"sluice-hosted-graph/3", "failover/failover.tar.xz", "directory/primary/*.json"),
    (b"sluice-host-term/2", "failover/failover.tar.xz", "directory/primary/term.json"),
    (b"sluice-host-heartbeat/1", "failover/failover.tar.xz", "directory/copy/hosts/term-*.json"),
    (b"sluice-uncopied/1", "failover/failover.tar.xz", "directory/rejoined/*/uncopied.json"),
)
# A feature, the directory of a graphs.tar.xz, and the graph in it that requires the feature.
FEATURES = (
    ("derived-ids", ".", "evolved"),
    ("rewritten-types", ".", "rekeyed"),
    ("large-schemas", ".", "large"),
    ("control-deltas", "dropped", "dropped"),
    ("dropped-metadata", "dropped", "dropped"),
    ("borrowed-columns", "borrowed", "G"),
    ("merge-rules", "merge_rules", "declared"),
    ("points", "points", "points"),
)


class Formats(Session):  # type: ignore[misc]
    def test_each_new_format_is_stored(self) -> None:
        for identifier, archive, pattern in FORMATS:
            with self.subTest(format=identifier):
                holders = [member.name for member, content in members_of(RELEASE / archive) if identifier in content]
                self.assertTrue(fnmatch.filter(holders, pattern), holders)

    def test_each_feature_is_required_by_a_graph_that_recorded_commands_use(self) -> None:
        for feature, directory, graph in FEATURES:
            with self.subTest(feature=feature):
                self.setUp()
                self.unpack(RELEASE / directory, graph)
                required = self.done("status", graph, "--json").document["features"]
                self.assertIn(feature, [entry["feature"] for entry in required])
                steps = (RELEASE / directory / "commands.jsonl").read_text().splitlines()
                self.assertIn(f"verify {graph}", [json.loads(step)["command"] for step in steps])


if __name__ == "__main__":
    main()
