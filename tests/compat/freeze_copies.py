"""Records the continuous copy of a running host, in a directory and on S3. freeze.py calls it.

The first primary is killed and a standby is promoted. That one revokes a token, deletes the tenant "erased" with its
copy, removes the tenant "removed", creates "late", and is killed too. For each place, copies.tar.xz has:

    copy       the copy; of S3, its objects
    replaced   the directory of the first primary
    standby    that of a standby which stopped before the promotion
    outdated   an image of the promoted host from before the revocation, with the copy's owner and term
    primary    that of the promoted host

copies.json has the tokens, the rows that each must read, and the copy's last term.
"""

import json
import pathlib
import shutil
from typing import Any

from compat.copies import PLACES, Copies, rows
from compat.recording import pack
from serve.serving import insert

ROWS = {"kept": [1, 2, 3, 4], "revoked": None, "erased": None, "removed": None, "late": [7]}


class Freezer(Copies):  # type: ignore[misc]
    real_time = True  # the copy must be tidied, as in a release

    def documents(self, place: str) -> dict[str, Any]:
        """The copy's host.json and records, by path."""
        if place == "directory":
            root = pathlib.Path(self.destination(place))
            paths = (root / "host.json", *root.glob("records/*.json"))
            return {str(path.relative_to(root)): json.loads(path.read_bytes()) for path in paths}
        keys = ("copy/host.json", *self.server.sizes(self.bucket, "copy/records/"))
        return {key.removeprefix("copy/"): json.loads(self.server.get(self.bucket, key)) for key in keys}

    def keep(self, machine: Any, place: str, name: str) -> None:
        shutil.copytree(machine.path("tenants"), self.path(f"{place}/{name}"))

    def fail_over(self, place: str) -> tuple[Any, dict[str, str]]:
        """Returns the promoted host, which runs, and the tokens."""
        first, second, third = (self.machine(**self.settings(place, "0s")) for _ in range(3))
        first.boot()
        tokens = {name: first.tenant(name, key) for name, key in (("kept", 1), ("erased", 5), ("removed", 6))}
        first.ok("POST", "mutate", insert(2), {"Idempotency-Key": "stored"}, graph="kept", token=tokens["kept"])
        tokens["revoked"] = first.operator.grant("kept", "revoked")["token"]
        for standby in (second, third):
            standby.boot("--standby")
            for name in ("kept", "erased", "removed"):
                standby.until("the rows", lambda s=standby, n=name: rows(s, n, tokens[n]) == rows(first, n, tokens[n]))
            standby.until("the token", lambda s=standby: rows(s, "kept", tokens["revoked"]))
        third.end()
        first.kill()
        self.keep(first, place, "replaced")
        self.keep(third, place, "standby")
        second.run_host("promote")
        return second, tokens

    def record(self, place: str) -> dict[str, Any]:
        pathlib.Path(self.path(place)).mkdir()
        host, tokens = self.fail_over(place)
        host.ok("POST", "mutate", insert(3), graph="kept", token=tokens["kept"])
        host.operator.remove("erased")
        host.operator.backup()
        host.until("the record's deletion", lambda: len(self.documents(place)) == 3)
        host.end()
        host.write("c.json", {**json.loads(host.read("c.json")), "backup": self.settings(place)})
        host.boot()
        tokens["late"] = host.tenant("late", 7)
        host.ok("POST", "mutate", insert(4), graph="kept", token=tokens["kept"])
        host.freeze()
        self.keep(host, place, "outdated")
        host.wake()
        host.operator.revoke("kept", "revoked")
        host.operator.remove("removed")
        host.until("the removal", lambda: any(d.get("state") == "removed" for d in self.documents(place).values()))
        host.kill()
        self.keep(host, place, "primary")

        records = self.documents(place)
        head = records.pop("host.json")
        self.assertEqual(head["format"], "sluice-host-backup/2")
        self.assertIn("deleted", head)
        for record in records.values():
            self.assertLessEqual({"revision", *["min_term"] * (place == "s3")}, set(record), record)
        return {"tokens": tokens, "rows": ROWS, "term": int(head["term"])}

    def freeze(self, release: pathlib.Path) -> None:
        facts = {place: self.record(place) for place in PLACES}
        for key in self.server.sizes(self.bucket):
            path = pathlib.Path(self.path("s3"), key)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(self.server.get(self.bucket, key))
        pack(self.folder, release / "copies.tar.xz")
        (release / "copies.json").write_text(json.dumps(facts, indent=1) + "\n")
