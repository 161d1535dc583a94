#!/usr/bin/env python3
"""Each release's backup of a host is restored. From 0.6.0 on, clients of HTTP, Bolt and MCP get the same answers."""

import json

from compat.clients import OBSERVERS, Clients
from compat.recording import differences, expected, releases
from support.program import main


class Recorded(Clients):  # type: ignore[misc]
    def test_clients_get_the_recorded_answers(self) -> None:
        for release in releases("clients.json"):
            parts = json.loads((release / "clients.json").read_text())
            for part, recorded in expected(release, parts, stored=("restored host",)).items():
                with self.subTest(release=release.name, part=part):
                    self.setUp()
                    self.unpack(release)
                    self.assertEqual(list(differences(recorded, OBSERVERS[part](self))), [])


if __name__ == "__main__":
    main()
