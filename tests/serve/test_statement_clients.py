"""The Python clients' large statements and kept transactions."""

from typing import Any
from unittest import mock

import support.package  # noqa: F401
from gateway import ApiTest
from support.program import main

import sluice

MIB = 1 << 20
LONG_WRITE = "WITH size('" + "€" * 400000 + "') AS n CREATE (:Text {n: n}) RETURN n"


class Clients(ApiTest):
    def start_host(self) -> None:
        self.done("init", "G", "--open")
        self.configure_api("G", host={"max_statement": "3M"})
        self.serve()

    def test_large_statements(self) -> None:
        self.start_host()
        with sluice.connect(self.url(), token="G-write") as web, sluice.connect("G", socket=self.socket_path) as local:
            for graph in (web, local):
                self.assertEqual(graph.query("RETURN size($a)", {"a": "x" * 2 * MIB}).single()[0], 2 * MIB)
                self.assertEqual(graph.query(LONG_WRITE).single()[0], 400000)
                with graph.transaction() as tx:
                    tx._record["keep"] = False  # type: ignore[attr-defined]
                    for count in (1, 2):
                        tx.query("CREATE (:N {n: size($a)})", {"a": "x" * MIB})
                        self.assertEqual(tx.query("MATCH (n:N) RETURN sum(n.n)").single()[0], count * MIB)
                self.assertEqual(graph.query("MATCH (n:N) DELETE n RETURN count(*)").single()[0], 2)
                with self.assertRaisesRegex(sluice.SluiceError, "3145728 bytes.*max_statement") as caught:
                    graph.query("CREATE (:N)", {"a": "x" * 20 * MIB})
                self.assertIs(caught.exception.committed, False)
        self.end()

    def test_statements_are_sent_again_only_after_a_loss(self) -> None:
        self.start_host()
        graph: Any = sluice.connect("G", socket=self.socket_path)
        tx, discarded = graph.transaction(), graph.transaction()
        with graph, mock.patch.object(graph._host, "run", wraps=graph._host.run) as run:
            for step in range(4):
                if step == 2:
                    self.end()
                    self.serve()
                tx.query("CREATE (:N)")
            self.assertEqual(tx.commit().inserted, 4)
            discarded.query("CREATE (:N)")
            discarded.rollback()
        requests = [call.args[0].request for call in run.call_args_list]
        self.assertEqual([i for i, sent in enumerate(requests) if "statements" in sent["transaction"]], [0, 3, 6])
        self.assertEqual((requests[7]["query"], self.jobs()[-1]["state"]), ("ROLLBACK", "done"))
        self.end()

    def test_a_commit_stays_in_doubt_after_a_failed_replay(self) -> None:
        self.start_host()
        graph: Any = sluice.connect(self.url(), token="G-write")
        for first, code, outcome in ((None, "QUOTA", None), (None, "WRITE_CONFLICT", False), (False, "QUOTA", False)):
            tx = graph.transaction()
            tx.query("CREATE (:N)")
            lost = sluice.SluiceError(
                {"code": "NOT_FOUND", "message": "", "committed": first, "details": {"kept": False}}
            )
            errors = [lost, sluice.SluiceError({"code": code, "message": "", "committed": False})]
            with (
                mock.patch.object(graph._host, "run", side_effect=errors),
                self.assertRaises(sluice.SluiceError) as caught,
            ):
                tx.commit()
            self.assertEqual((caught.exception.code, caught.exception.committed), (code, outcome))
        graph.close()
        self.end()


if __name__ == "__main__":
    main()
