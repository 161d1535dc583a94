#!/usr/bin/env python3
"""A hosted statement spills within its graph's quota."""

from stating import Job, StatementTest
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

    def spilled_columns(self, text: str) -> int:
        job = Job(self, "PROFILE " + text)
        self.assertIsInstance(job.wait(), list, job.replies[1])
        return int(job.summary["memory"]["consumers"]["decompressed_columns"]["spilled"])

    def test_the_files_of_columns_leave_the_quota_when_their_statement_ends(self) -> None:
        self.begin(workers=1, G={"quota": "64M", "memory": "128M"})
        self.write("p.csv", "id,v\n" + "".join(f"{i},{i:0200}\n" for i in range(2, 3000)))
        self.assertEqual(self.say(self.start("load", "G", "P=p.csv", "--compress")).code, 0)
        items = (128 << 20) // 20  # of 16 bytes, so they leave no room
        text = f"WITH range(1, {items}) AS held MATCH (p:P) RETURN sum(size(p.v) + held[p.id])"
        self.assertGreater(self.spilled_columns(text), 0)
        self.assertEqual(self.spilled_columns("RETURN 1"), 0)
        self.end()


if __name__ == "__main__":
    main()
