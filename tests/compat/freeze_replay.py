#!/usr/bin/env python3
"""Records commits with replay data, and the answers to their retries, in releases/NAME. It is run like freeze.py."""

import pathlib
import sys

from compat.freeze import freeze
from compat.freeze_receipts import lines
from compat.receipts import Receipts
from compat.recording import RELEASES, pack

STAMP = "CREATE (s:Stamp {at: toString(datetime())}) RETURN s.at AS at"
NOW = "RETURN toString(datetime()) AS now"
BULK = "UNWIND range(1, 5000) AS n CREATE (:Bulk {n: n})"
PICK = "MATCH (t:Tie) WITH t ORDER BY t.rank LIMIT 1 CREATE (:Pick {k: t.k}) RETURN t.k AS k"
MOVE = "MATCH (t:Tie {k: 0}) SET t.moved = true"
COUNT = "MATCH (s:Stamp) RETURN count(s) AS stamps"


def transaction(*texts: str, concurrent: str | None = None) -> str:
    return f"transact_for_rows(labels, op, {', '.join(map(repr, texts))}, concurrent={concurrent!r})"


# For each operation id, the first attempt and its retry.
REQUESTS = {
    "clocks-in-manifest": (transaction(BULK, STAMP, NOW),) * 2,
    "clocks-in-row-record": (transaction(STAMP, STAMP, NOW),) * 2,
    "base": (transaction(PICK, concurrent=MOVE), transaction(PICK)),
    "first": (f"labels.query({STAMP!r}, operation=op)",) * 2,
}


class Freezer(Receipts):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        self.done("init", "labels", "--open")
        self.done("query", "labels", "UNWIND range(0, 2) AS k CREATE (:Tie {k: k, rank: 0, moved: false})")
        retries = []
        with self.handles():
            for operation, (request, retry) in REQUESTS.items():
                first = self.send(request, operation)
                self.assertTrue(first["rows"] and not first["repeated"], first)
                retries.append({"operation": operation, "request": retry, "result": {**first, "repeated": True}})
            on_head = self.send(transaction(COUNT), "unused")  # under a used id, "first" shows that it is no retry
            retries += [{"operation": used, "request": transaction(COUNT), "result": on_head} for used in REQUESTS]
            self.check_retries(retries)
        release.mkdir()
        pack(self.folder, release / "receipts.tar.xz")
        (release / "receipts.jsonl").write_text(lines(*retries))


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
