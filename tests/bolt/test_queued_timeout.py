"""A transaction's timeout ends a running write in the queued mode, which cannot cancel one."""

from bolting import ENDLESS, FAILURE, RUN, BoltTest
from support.program import main


class QueuedTimeout(BoltTest):
    def test_the_write_gets_the_timeout(self):
        self.host("G", graph={"mode": "queued", "deadline_seconds": 30})
        tag, fields = self.bare().ask(RUN, ENDLESS + "CREATE (:N)", {}, {"tx_timeout": 900})
        self.assertEqual(tag, FAILURE)
        self.assertIn(b"TransactionTimedOut", fields)
        self.assertNotIn(b"deadline of 30", fields)
        self.end()


if __name__ == "__main__":
    main()
