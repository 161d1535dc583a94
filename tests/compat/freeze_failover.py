#!/usr/bin/env python3
"""Records two hosts after an incomplete failover in releases/NAME, for test_copies.py. It is run like freeze.py.

The tenant "rewound" has a retention and the row 1. Its row 2 never reached the copy. The tenant "pending" has the rows
5 and 6, but the copy has lost one of its files, so the promoted host has not taken it over. failover.tar.xz has:

    directory/copy       the copy, with the heartbeats of both hosts
    directory/primary    the directory of the promoted host
    directory/rejoined   that of the old primary, now a standby, which has set the uncopied commit aside
    lost                 the lost file, under its path in the copy

failover.json has the tokens, and the settings, uncopied commits and last heartbeat as the release reported them.
"""

import json
import os
import pathlib
import sys
from typing import Any

from compat.copies import Copies, rows
from compat.freeze import freeze
from compat.recording import RELEASES, pack
from serve.serving import insert

SETTINGS = {"retention": {"keep": 1000}, "quota": False}


class Freezer(Copies):  # type: ignore[misc]
    real_time = True  # the copy must be tidied, as in a release

    def diverge(self, old: Any, new: Any) -> dict[str, str]:
        """Leaves both hosts stopped, with an uncopied commit and a lost file. Returns the tokens."""
        old.boot()
        tokens = {"rewound": old.tenant("rewound", 1, **SETTINGS), "pending": old.tenant("pending", 5)}
        entries = {name: old.operator.show(name)["entry"] for name in tokens}
        old.ok("POST", "optimize", graph="rewound", token=tokens["rewound"])  # writes a file for the rewind to share
        new.boot("--standby")
        new.until("the tenants", lambda: all(rows(new, name, token) for name, token in tokens.items()))
        new.end()
        old.ok("POST", "optimize", graph="pending", token=tokens["pending"])  # writes a file that the standby lacks
        old.ok("POST", "mutate", insert(6), graph="pending", token=tokens["pending"])
        old.end()
        old.command("query", "tenants/" + entries["rewound"], "CREATE (:P {id: 2})")
        copy = pathlib.Path(self.destination("directory"))
        (fragment,) = copy.glob(f"graphs/{entries['pending']}/tables/*/fragments/*")
        lost = pathlib.Path(self.path("lost"), fragment.relative_to(copy))
        lost.parent.mkdir(parents=True)
        fragment.rename(lost)
        return tokens

    def freeze(self, release: pathlib.Path) -> None:
        os.mkdir(self.path("directory"))
        old, new = (self.machine(**self.settings("directory"), heartbeat_seconds=0.2) for _ in range(2))
        tokens = self.diverge(old, new)
        new.boot("--standby")
        self.assertTrue(new.run_host("promote", code=6).error["details"]["promoted"])
        settings = new.operator.show("rewound")["settings"]
        old.boot("--standby")
        old.until("the rewind", lambda: rows(old, "rewound", tokens["rewound"]) == [1])
        old.end()
        new.end()

        (uncopied,) = old.run_host("uncopied").document["uncopied"]
        for machine_dependent in ("path", "bytes", "shared_bytes"):
            del uncopied[machine_dependent]
        last_heard = old.run_host("promote", "--dry-run").document["last_heard"]
        self.assertIsNotNone(last_heard)
        for machine, name in ((new, "primary"), (old, "rejoined")):
            os.rename(machine.path("tenants"), self.path("directory/" + name))  # a copy would lose the hard links
        release.mkdir()
        pack(self.folder, release / "failover.tar.xz")
        facts = {"tokens": tokens, "settings": settings, "uncopied": uncopied, "last_heard": last_heard}
        (release / "failover.json").write_text(json.dumps(facts, indent=1) + "\n")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
