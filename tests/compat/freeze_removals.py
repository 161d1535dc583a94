#!/usr/bin/env python3
"""Records a continuous copy with removed tenants in releases/NAME, for test_copies.py. It is run like freeze.py.

The host keeps the files of "kept", and has purged those of "purged". removals.tar.xz has the copy as directory/copy.
removals.json has the token of "kept", and the time until which it can be restored.
"""

import json
import os
import pathlib
import sys

from compat.copies import FOR_EVER, Copies
from compat.freeze import freeze
from compat.recording import RELEASES, pack


class Freezer(Copies):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        os.mkdir(self.path("directory"))
        host = self.machine({"keep_removed": FOR_EVER}, **self.settings("directory"))
        host.boot()
        token = host.tenant("kept", 1)
        host.tenant("purged", 2)
        until = host.operator.remove("kept")
        host.operator.remove("purged")
        host.operator.purge("purged")
        host.end()
        records = [json.loads(path.read_text()) for path in pathlib.Path(self.folder).glob("*/copy/records/*.json")]
        self.assertEqual(sorted(record["kept_until"] == "1" for record in records), [False, True])
        self.assertTrue(all("copy_time" in record for record in records))
        release.mkdir()
        pack(self.folder, release / "removals.tar.xz")
        (release / "removals.json").write_text(json.dumps({"token": token, "until": until}, indent=1) + "\n")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
