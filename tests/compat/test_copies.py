#!/usr/bin/env python3
"""A release's continuous copy is verified, restored, followed and taken over, and its deleted tenants stay deleted.

freeze_copies.py, freeze_failover.py, freeze_removals.py and freeze_tenants.py describe the recordings.
"""

import json
import pathlib
import shutil
import tarfile
from collections.abc import Callable
from typing import Any

from compat.copies import PLACES, Copies, rows, set_destination
from compat.recording import differences, name_of, releases
from serve.serving import insert
from support.program import main
from support.trees import extract

LIVE = ["kept", "late"]


class Recorded(Copies):  # type: ignore[misc]
    def for_each_copy(self, check: Callable[[], None], places: tuple[str, ...] = PLACES) -> None:
        for release in releases("copies.json"):
            for place in places:
                with self.subTest(release=release.name, place=place):
                    self.setUp()
                    self.archive, self.place = release / "copies.tar.xz", place
                    self.facts = json.loads((release / "copies.json").read_text())[place]
                    self.unpack_copy()
                    try:
                        check()
                    finally:
                        self.doCleanups()

    def unpack_copy(self) -> None:
        extract(self.archive, self.folder, self.place + "/copy")
        for path in pathlib.Path(self.path("s3")).rglob("*"):
            if path.is_file():
                self.server.put(self.bucket, str(path.relative_to(self.path("s3"))), path.read_bytes())

    def host(self, directory: str | None = None) -> Any:
        """A machine that is new, or has one of the recorded directories."""
        machine = self.machine(**self.settings(self.place))
        if directory:
            extract(self.archive, self.folder, f"{self.place}/{directory}")
            shutil.move(self.path(f"{self.place}/{directory}"), machine.path("tenants"))
            set_destination(machine.path("tenants"), self.destination(self.place))
        return machine

    def read_all(self, machine: Any) -> dict[str, Any]:
        tokens = self.facts["tokens"]
        return {name: rows(machine, "kept" if name == "revoked" else name, token) for name, token in tokens.items()}

    def check_tenants(self, machine: Any) -> None:
        self.assertEqual((machine.names(), self.read_all(machine)), (LIVE, self.facts["rows"]))

    def add_row(self, machine: Any, key: int, headers: dict[str, str] | None = None) -> Any:
        return machine.ask("POST", "mutate", insert(key), headers, graph="kept", token=self.facts["tokens"]["kept"])

    def check_primary(self, machine: Any) -> None:
        """It has the tenants, recognizes a retry of the first primary's write, and continues the copy."""
        self.check_tenants(machine)
        self.assertTrue(self.add_row(machine, 2, {"Idempotency-Key": "stored"}).document["repeated"])
        self.assertEqual(self.add_row(machine, 9).status, 200)
        machine.end()
        self.facts["rows"]["kept"].append(9)
        machine.run_host("verify")
        (copy,) = (each for each in machine.run_host("list").document["copies"] if each["graph"] == "kept")
        stored = machine.command("scan", f"{self.destination(self.place)}/graphs/{copy['entry']}", "P", "--json").lines
        self.assertEqual(sorted(row["id"] for row in stored), self.facts["rows"]["kept"])

    def check_fenced(self, machine: Any) -> None:
        machine.boot()
        machine.until("the fence", lambda: json.loads(machine.read("tenants/term.json"))["role"] == "fenced")
        self.assertIn(b"FENCED", self.add_row(machine, 9).body)
        machine.end()

    def follow_and_promote(self, machine: Any) -> None:
        machine.boot("--standby")
        machine.until(
            "the copy's state", lambda: (machine.names(), self.read_all(machine)) == (LIVE, self.facts["rows"])
        )
        self.assertIn(b"FENCED", self.add_row(machine, 9).body)
        self.assertEqual(machine.run_host("promote").document["term"], self.facts["term"] + 1)
        self.check_primary(machine)

    def test_it_is_verified_and_restored(self) -> None:
        def check() -> None:
            machine = self.host()
            machine.run_host("verify")
            listed = {each["graph"]: each["state"] for each in machine.run_host("list").document["copies"]}
            self.assertEqual(listed, {"kept": "copied", "late": "copied", "removed": "removed"})
            self.assertEqual(machine.run_host("restore", "--take-over").document["term"], self.facts["term"] + 1)
            self.assertEqual(machine.run_host("restore", "--graph", "erased", code=8).error["code"], "NOT_FOUND")
            machine.boot()
            self.check_primary(machine)

        self.for_each_copy(check)

    def test_its_primary_continues(self) -> None:
        def check() -> None:
            machine = self.host("primary")
            machine.boot()
            self.check_primary(machine)

        self.for_each_copy(check)

    def test_a_standby_that_missed_the_deletions_follows_and_is_promoted(self) -> None:
        self.for_each_copy(lambda: self.follow_and_promote(self.host("standby")))

    def test_the_replaced_primary_is_fenced_and_returns_as_a_standby(self) -> None:
        def check() -> None:
            machine = self.host("replaced")
            self.check_fenced(machine)
            self.follow_and_promote(machine)

        self.for_each_copy(check)

    def test_the_revisions_fence_an_outdated_image_of_the_primary(self) -> None:
        self.for_each_copy(lambda: self.check_fenced(self.host("outdated")))

    def test_a_root_below_the_minimum_term_counts_as_lost(self) -> None:
        def check() -> None:
            key = min(self.server.sizes(self.bucket, "copy/records/"))
            text = self.server.get(self.bucket, key).decode()
            raised = {name: value for name, value in json.loads(text).items() if name != "checksum"}
            self.server.put(self.bucket, key, json.dumps({**raised, "min_term": "9"}).encode())
            self.assertEqual(self.host().run_host("verify", code=8).error["code"], "NOT_FOUND")

        self.for_each_copy(check, ("s3",))


class IncompleteFailover(Copies):  # type: ignore[misc]
    def host(self, directory: str) -> Any:
        machine = self.machine(**self.settings("directory"))
        shutil.move(self.path("directory/" + directory), machine.path("tenants"))
        set_destination(machine.path("tenants"), self.destination("directory"))
        return machine

    def read_and_remove_uncopied_commit(self, standby: Any, recorded: dict[str, Any]) -> None:
        (uncopied,) = standby.run_host("uncopied").document["uncopied"]
        self.assertEqual(list(differences(recorded, uncopied)), [])
        self.assertGreater(uncopied["shared_bytes"], 0)
        self.assertEqual(sorted(row["id"] for row in self.rows("P", uncopied["path"])), [1, 2])
        self.assertEqual(standby.run_host("uncopied", "--remove", "all").document["removed"], [uncopied["path"]])

    def repair_pending_tenant(self, primary: Any, token: str) -> None:
        refusal = primary.ask("GET", "scan", graph="pending", token=token, type="P")
        self.assertEqual(refusal.status, 503)
        self.assertIs(refusal.document["error"]["details"]["taken_over"], False)
        (lost,) = pathlib.Path(self.path("lost")).rglob("*.arrow")
        lost.rename(self.destination("directory") / lost.relative_to(self.path("lost")))
        primary.until("the takeover", lambda: rows(primary, "pending", token) == [5, 6])

    def continue_hosts(self, facts: dict[str, Any]) -> None:
        primary, standby, tokens = self.host("primary"), self.host("rejoined"), facts["tokens"]
        self.assertEqual(standby.run_host("promote", "--dry-run").document["last_heard"], facts["last_heard"])
        self.read_and_remove_uncopied_commit(standby, facts["uncopied"])
        primary.boot()
        self.assertEqual(list(differences(facts["settings"], primary.operator.show("rewound")["settings"])), [])
        self.repair_pending_tenant(primary, tokens["pending"])
        primary.ok("POST", "mutate", insert(3), graph="rewound", token=tokens["rewound"])
        standby.boot("--standby")
        standby.until("the new row", lambda: rows(standby, "rewound", tokens["rewound"]) == [1, 3])
        standby.end()
        primary.end()
        primary.run_host("verify")

    def test_both_hosts_continue(self) -> None:
        for release in releases("failover.json"):
            with self.subTest(release=name_of(release)):
                self.setUp()
                with tarfile.open(release / "failover.tar.xz") as archive:
                    archive.extractall(self.folder)  # extract() refuses hard links
                self.continue_hosts(json.loads((release / "failover.json").read_text()))


class Tenants(Copies):  # type: ignore[misc]
    def check_tenants(self, host: Any, tenants: dict[str, Any]) -> None:
        host.boot()
        for name, recorded in tenants.items():
            self.assertEqual(host.operator.show(name)["settings"], recorded["settings"])
            self.assertEqual(rows(host, name, recorded["token"]), recorded["rows"])
            reply = host.ask("POST", "mutate", insert(9), graph=name, token=recorded["token"])
            self.assertEqual(reply.status == 200, "read_only" not in recorded["settings"], reply.body)
        host.end()

    def test_settings_and_earlier_states_are_kept(self) -> None:
        for release in releases("tenants.json"):
            with self.subTest(release=name_of(release)):
                self.setUp()
                extract(release / "tenants.tar.xz", self.folder, "")
                facts = json.loads((release / "tenants.json").read_text())
                backup = self.destination("directory")
                original, restored, rewound = (self.machine(destination=backup) for _ in range(3))
                rewound.run_host("restore", "--graph", "fitted", "--at", facts["earlier"])
                rewound.boot()
                self.assertEqual(rows(rewound, "fitted", facts["tenants"]["fitted"]["token"]), [1])
                rewound.end()
                restored.run_host("restore")
                self.check_tenants(restored, facts["tenants"])
                shutil.move(self.path("directory/primary"), original.path("tenants"))
                self.check_tenants(original, facts["tenants"])


class Removals(Copies):  # type: ignore[misc]
    def test_a_promoted_host_keeps_what_the_primary_kept(self) -> None:
        for release in releases("removals.json"):
            with self.subTest(release=name_of(release)):
                self.setUp()
                extract(release / "removals.tar.xz", self.folder, "")
                facts = json.loads((release / "removals.json").read_text())
                host = self.machine(**self.settings("directory"))
                self.assertEqual(host.run_host("verify").document["graphs"], 2)
                host.boot("--standby")
                host.until("it follows", host.operator.removed)
                host.run_host("promote")
                host.await_role("primary")
                kept = {each["graph"]: each["restorable_until"] for each in host.operator.removed()}
                self.assertEqual(kept, {"kept": facts["until"]})
                host.operator.restore("kept")
                self.assertEqual(rows(host, "kept", facts["token"]), [1])
                host.end()


if __name__ == "__main__":
    main()
