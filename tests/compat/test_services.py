#!/usr/bin/env python3
"""Each release's S3 graphs and catalogs work as recorded. From 0.6.0 on, so do its HTTP routes and request fields."""

import json

from compat.recording import differences, expected, releases
from compat.services import OBSERVERS, Services
from support.program import main


class Recorded(Services):
    def compare(self, part, stored=None):
        for release in releases("services.json"):
            recorded = expected(release, json.loads((release / "services.json").read_text())[part], stored)
            if recorded:
                self.setUp()
                self.unpack(release)
                found = differences(recorded, OBSERVERS[part](self), release.name)
                # The changelog of 0.7.0 has the step for writes that are now strict by default.
                self.assertEqual([line for line in found if ".strict.default:" not in line], [])

    def test_the_http_api_serves_a_stored_catalog(self):
        self.compare("api", stored=("replies", "settings"))

    def test_a_stored_bucket_opens_and_takes_writes(self):
        self.compare("bucket")

    def test_requests_keep_their_fields(self):
        self.compare("operations", stored=())


if __name__ == "__main__":
    main()
