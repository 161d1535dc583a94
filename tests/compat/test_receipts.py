#!/usr/bin/env python3
"""A retry of a release's load, import, mutation, statement or transaction is recognized. Other content is refused.

The digests of some imports and of purges by 0.3.0 are not computed any more. Their retries are refused too.
"""

import json

from compat.receipts import Receipts
from compat.recording import name_of, releases
from support.program import main
from support.trees import extract


class Retries(Receipts):  # type: ignore[misc]
    def test_retries_get_the_recorded_answers_and_commit_nothing(self) -> None:
        for release in releases("receipts.jsonl"):
            self.setUp()
            extract(release / "receipts.tar.xz", self.folder, "")
            retries = [json.loads(line) for line in (release / "receipts.jsonl").read_text().splitlines()]
            with self.subTest(release=name_of(release)), self.handles():
                self.check_retries(retries)


if __name__ == "__main__":
    main()
