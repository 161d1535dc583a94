#!/usr/bin/env python3
"""Each release's S3 graphs, catalogs, tickets, HTTP routes and request fields work as they were recorded."""

import json

from compat.recording import differences, releases
from compat.services import OBSERVERS, Services
from support.program import main


class Recorded(Services):
    def compare(self, part):
        for release in releases("services.json"):
            self.setUp()
            self.unpack(release)
            recorded = json.loads((release / "services.json").read_text())[part]
            self.assertEqual(list(differences(recorded, OBSERVERS[part](self), release.name)), [])

    def test_the_http_api_serves_a_stored_catalog(self):
        self.compare("api")

    def test_a_stored_bucket_opens_and_takes_writes(self):
        self.compare("bucket")

    def test_drivers_and_workers_of_different_releases_share_a_load(self):
        self.compare("parts")

    def test_requests_keep_their_fields(self):
        self.compare("operations")


if __name__ == "__main__":
    main()
