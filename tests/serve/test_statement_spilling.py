#!/usr/bin/env python3
"""A hosted statement spills within its graph's quota."""

from stating import StatementTest
from support.program import main


def distinct_kilobytes(count: int) -> str:
    return f"UNWIND range(1, {count}) AS i WITH DISTINCT toString(i) + '{'x' * 1000}' AS s WITH count(*) AS n "


class Spilling(StatementTest):
    def test_temporary_files_end_at_the_quota(self) -> None:
        self.begin(G={"quota": "24M"})
        for rest in ("RETURN n", "CREATE (:P {id: n}) RETURN n"):
            self.assertEqual(self.query(distinct_kilobytes(14_000) + rest, memory="8M"), [[14_000]])
            self.assertEqual(self.query(distinct_kilobytes(40_000) + rest, memory="8M"), "RESOURCE_LIMIT")
        self.end()


if __name__ == "__main__":
    main()
