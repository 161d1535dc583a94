"""The machines of a recorded continuous copy, for freeze_copies.py, freeze_failover.py and test_copies.py."""

import json
import pathlib
import sys
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "serve"))
from machines import MachinesTest  # noqa: E402

PLACES = ("directory", "s3")
FOR_EVER = "36500d"  # a removed tenant's copy must not expire as the recording ages


def rows(machine: Any, tenant: str, token: str) -> list[int] | None:
    """The keys that a token reads; None if it is refused."""
    reply = machine.ask("GET", "scan", graph=tenant, token=token, type="P")
    return sorted(row["id"] for row in reply.lines) if reply.status == 200 else None


def set_destination(directory: str, destination: str) -> None:
    """A host's role holds only for the destination that its term.json names, and a recorded copy changes its path."""
    term = pathlib.Path(directory, "term.json")
    text = term.read_text()
    term.write_text(text.replace(json.loads(text)["destination"], destination))


class Copies(MachinesTest):  # type: ignore[misc]
    leaks = False  # the tests of failover check for leaks

    def destination(self, place: str) -> str:
        return str(self.url("copy") if place == "s3" else self.path(place + "/copy"))

    def settings(self, place: str, keep_removed: str = FOR_EVER) -> dict[str, Any]:
        """The member `backup` of a configuration."""
        copying = {"lag_seconds": 0.1, "acknowledge": "copied", "keep_removed": keep_removed}
        return {"destination": self.destination(place), **copying}
