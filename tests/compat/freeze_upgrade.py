#!/usr/bin/env python3
"""Records hosts that rely on the defaults in releases/NAME, for test_upgrade.py. It is run like freeze.py.

upgrade.tar.xz has a directory for each kind of destination, with the backup or copy in `copy`:

    unscheduled/primary   has only a destination, and made one backup on request
    scheduled/primary     also has `every_seconds`
    continuous/primary    has a continuous copy, which it has taken over
    continuous/rejoined   its standby, which has set an uncopied commit aside

Each host has the tenant "t", and a primary also has the removed tenant "gone". upgrade.json has the member `backup` of
each configuration, the token of "t" and its commits.
"""

import json
import os
import pathlib
import sys
from typing import Any

from compat.copies import FOR_EVER, Copies
from compat.freeze import freeze
from compat.recording import RELEASES, pack
from serve.serving import insert

SETTINGS: dict[str, dict[str, Any]] = {
    "unscheduled": {},
    "scheduled": {"every_seconds": 3600},
    "continuous": {"lag_seconds": 0.1, "acknowledge": "copied"},
}


class Freezer(Copies):  # type: ignore[misc]
    real_time = True  # a release has no test clock

    def host(self, kind: str, **backup: Any) -> Any:
        return self.machine(destination=self.path(kind + "/copy"), **{"every_seconds": None, **backup})

    def fail_over(self, old: Any, token: str) -> Any:
        """Returns the new primary. The old one has rejoined, and has stopped."""
        old.ok("POST", "mutate", insert(99), graph="t", token=token)
        old.end()
        new = self.host("continuous", **SETTINGS["continuous"])
        new.run_host("restore", "--take-over")
        new.boot()
        old.boot("--standby")
        old.until("the rewind", lambda: "graph-set-aside" in old.read("log") and old.names() == ["t"])
        old.end()
        os.rename(old.path("tenants"), self.path("continuous/rejoined"))
        return new

    def record(self, kind: str) -> dict[str, Any]:
        os.mkdir(self.path(kind))
        host = self.host(kind, **SETTINGS["scheduled" if kind == "scheduled" else "unscheduled"])
        host.boot()
        token = host.tenant("t", 1)
        for key in 2, 3:
            host.ok("POST", "mutate", insert(key), graph="t", token=token)
        host.operator.backup()
        if kind == "continuous":
            host = self.fail_over(host, token)
        host.tenant("gone", 7)
        host.operator.remove("gone", keep=FOR_EVER)
        log = host.ok("GET", "log", graph="t", token=token).lines
        host.end()
        os.rename(host.path("tenants"), self.path(kind + "/primary"))
        return {"backup": SETTINGS[kind], "token": token, "commits": [each["commit"] for each in log]}

    def freeze(self, release: pathlib.Path) -> None:
        facts = {kind: self.record(kind) for kind in SETTINGS}
        release.mkdir()
        pack(self.folder, release / "upgrade.tar.xz")
        (release / "upgrade.json").write_text(json.dumps(facts, indent=1) + "\n")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
