#!/usr/bin/env python3
"""The newest release's recording has each layout that only a particular history produces.

Other tests use these files: test_stored.py those in graphs.tar.xz, test_receipts.py those in receipts.tar.xz,
and test_copies.py those in failover.tar.xz and tenants.tar.xz.
"""

import fnmatch
import hashlib
import unittest

from compat.recording import newest_release
from support.program import main
from support.trees import members_of

RELEASE = newest_release()
# This format is stored only as a digest. The request is `undo G 3` on main, without flags or an expected head.
UNDO_REQUEST = hashlib.sha256(b"\0".join((b"sluice-undo-request/1", b"3", b"main", bytes(2 + 16))))
# The bytes that identify a format, the archive, and the files of which one must have those bytes.
FORMATS = (
    (b"sluice-opening/2", "dropped/graphs.tar.xz", "dropped/branches/*/log/*"),
    (b"sluice-control-delta/1", "dropped/graphs.tar.xz", "dropped/control/log/*"),
    (b"sluice-control-notes/1", "dropped/graphs.tar.xz", "dropped/control/log/*"),
    (b"sluice-schema/6", "merge_rules/graphs.tar.xz", "declared/schema/*"),
    (b"fragment/2", "borrowed/graphs.tar.xz", "G/tables/*/fragments/*"),
    (b"sluice-notes/1", "notes/graphs.tar.xz", "G/branches/*/log/*"),
    (b"sluice-notes/1", "imports/receipts.tar.xz", "closed/branches/*/log/*"),
    (b"sluice-notes/1", "intents/graphs.tar.xz", "G/attempts/*/notes-*"),
    (b"sluice-replay/1", "replay/receipts.tar.xz", "labels/branches/*/log/*"),
    (UNDO_REQUEST.hexdigest().encode(), "undo/graphs.tar.xz", "G/branches/*/log/*"),
    (b"sluice-hosted-graph/4", "tenants/tenants.tar.xz", "directory/primary/*.json"),
    (b"sluice-host-term/2", "failover/failover.tar.xz", "directory/primary/term.json"),
    (b"sluice-host-heartbeat/1", "failover/failover.tar.xz", "directory/copy/hosts/term-*.json"),
    (b"sluice-uncopied/1", "failover/failover.tar.xz", "directory/rejoined/*/uncopied.json"),
)


class Formats(unittest.TestCase):
    def test_each_layout_is_stored(self) -> None:
        for identifier, archive, pattern in FORMATS:
            with self.subTest(format=identifier):
                holders = [member.name for member, content in members_of(RELEASE / archive) if identifier in content]
                self.assertTrue(fnmatch.filter(holders, pattern), holders)


if __name__ == "__main__":
    main()
