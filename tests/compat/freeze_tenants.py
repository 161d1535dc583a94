#!/usr/bin/env python3
"""Records a host's directory and its backup in releases/NAME, for test_copies.py. It is run like freeze.py.

The tenant "frozen" is read-only, and "fitted" fits its history to its quota. tenants.tar.xz has:

    directory/primary   the directory of the host
    directory/copy      its backup, whose graphs are guarded because they keep earlier states

tenants.json has each tenant's token, settings and rows, and a time at which "fitted" had only its first row.
"""

import datetime
import json
import os
import pathlib
import sys

from compat.copies import Copies, rows
from compat.freeze import freeze
from compat.recording import RELEASES, pack
from serve.serving import insert

YEAR = 365 * 86400


class Freezer(Copies):  # type: ignore[misc]
    real_time = True  # the earlier state is named by its time

    def freeze(self, release: pathlib.Path) -> None:
        os.mkdir(self.path("directory"))
        host = self.machine(destination=self.destination("directory"), keep_seconds=YEAR)
        host.boot()
        tokens = {
            "frozen": host.tenant("frozen", 5),
            "fitted": host.tenant("fitted", 1, quota="64M", retention={"keep": 1000, "fit_quota": True}),
        }
        host.ok("PATCH", "/v1/graphs/frozen", json.dumps({"read_only": True}), token="operator")
        host.operator.backup()
        earlier = datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        host.ok("POST", "mutate", insert(2), graph="fitted", token=tokens["fitted"])
        host.operator.backup()
        tenants = {
            name: {"token": token, "settings": host.operator.show(name)["settings"], "rows": rows(host, name, token)}
            for name, token in tokens.items()
        }
        host.end()
        os.rename(host.path("tenants"), self.path("directory/primary"))
        formats = [path.read_text() for path in pathlib.Path(self.folder).glob("directory/copy/graphs/*/FORMAT")]
        self.assertEqual([text[-1] for text in formats], ["+", "+"])
        release.mkdir()
        pack(self.folder, release / "tenants.tar.xz")
        (release / "tenants.json").write_text(json.dumps({"tenants": tenants, "earlier": earlier}, indent=1) + "\n")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
