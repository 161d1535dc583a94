#!/usr/bin/env python3
"""A tenant that moves to another host keeps the history that its old host has kept."""

from typing import Any

from machines import Machine, MachinesTest
from serving import insert
from support.program import main

CSV = {"Content-Type": "text/csv"}
SHORT = {"retention": {"keep": 1}}
MONTH = {"older_than": "30d", "drop_metadata": False}
# The defaults of the old host and of the new one, the tenant's own settings, and the retention that the move stores.
CASES: list[tuple[dict[str, Any], dict[str, Any], dict[str, Any], Any]] = [
    ({}, SHORT, {"quota": "1G"}, False),
    ({"retention": MONTH}, SHORT, {}, MONTH),
    ({"retention": MONTH}, {"retention": {"older_than": "1w"}}, {}, MONTH),
    ({"retention": MONTH}, {"retention": {**MONTH, "drop_metadata": True}}, {}, MONTH),
    ({"retention": MONTH}, {"retention": {**MONTH, "fit_quota": True}, "quota": "1G"}, {}, MONTH),
    ({**SHORT, "maintenance": {"gc": False}}, SHORT, {}, False),
    ({"retention": MONTH}, {"retention": {"older_than": "5w", "keep": 3}}, {}, None),
    ({"retention": MONTH}, {}, {}, None),
    ({}, SHORT, {"retention": {"keep": 5}}, {"keep": 5}),
]


class MovedRetention(MachinesTest):
    def move(self, old_defaults: dict[str, Any], new_defaults: dict[str, Any], **own: Any) -> tuple[Machine, str]:
        old, new = (self.machine({"defaults": each}, destination="copy") for each in (old_defaults, new_defaults))
        old.boot()
        token = old.tenant("t", 1, **own)
        old.ok("POST", "mutate", insert(2), graph="t", token=token)
        old.run_host("backup")
        old.end()
        new.boot()
        new.run_host("restore", old.path("copy"), "--graph", "t")
        return new, token

    def test_the_old_retention_is_stored_if_the_new_one_keeps_less(self) -> None:
        for old_defaults, new_defaults, own, stored in CASES:
            with self.subTest(old=old_defaults, new=new_defaults):
                new, _ = self.move(old_defaults, new_defaults, **own)
                settings = new.operator.show("t")["settings"]
                self.assertEqual((settings.get("retention"), settings.get("quota")), (stored, own.get("quota")))
                new.end()

    def test_history_stays_until_the_setting_is_cleared(self) -> None:
        new, token = self.move({}, {**SHORT, "maintenance": {"gc": {"bytes": 1}}})
        first = new.ok("GET", "log", graph="t", token=token).lines[1]["commit"]
        rows = "id\n" + "".join(f"{key}\n" for key in range(5000))

        def has_first_state() -> bool:
            for _ in range(2):  # so that gc has files to free
                new.ok("POST", "load", rows, CSV, graph="t", token=token, type="P", mode="overwrite")
            new.elapse(3600)
            return bool(new.ask("GET", "scan", graph="t", token=token, type="P", at=first).status == 200)

        self.assertTrue(has_first_state())
        new.ok("PATCH", "/v1/graphs/t", '{"retention": null}', token="operator")
        self.assertFalse(has_first_state())
        new.end()


if __name__ == "__main__":
    main()
