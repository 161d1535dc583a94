"""What no driver does: other versions, broken messages, abandoned transactions, floods; and the gateway's life."""

import functools
import os
import re
import resource
import select
import signal
import socket

from bolting import (
    BEGIN,
    COMMIT,
    DISCARD,
    ENDLESS,
    FAILURE,
    HELLO,
    IGNORED,
    LOGOFF,
    LOGON,
    PULL,
    RECORD,
    RESET,
    RUN,
    SUCCESS,
    Bare,
    BoltTest,
    message,
)
from support.program import main, process_state

CLOSED = (None, b"")


class Connections(BoltTest):
    def refused(self, response: tuple[int | None, bytes], text: bytes) -> None:
        self.assertEqual(response[0], FAILURE)
        self.assertIn(text, response[1])

    def test_versions_and_broken_messages(self) -> None:
        self.host("G")
        for offer, version in (
            ("000001ff00080805", "0405"),
            ("00000205", "0205"),
            ("00020805", "0000"),
            ("00000404", "0404"),
            ("0000040400000105", "0105"),
            ("00000003", "0000"),
        ):
            client = Bare(self.port, bytes.fromhex(offer))
            self.assertEqual(client.version.hex(), "0000" + version)
            client.close()
        client = Bare(self.port, b"\0\0\0\5")
        self.assertEqual(client.ask(HELLO, {"credentials": "G-read"})[0], SUCCESS)
        self.assertEqual(client.ask(RUN, "RETURN 1", {}, {})[0], SUCCESS)
        client.close()

        for token, request, text in (
            (None, (RUN, "RETURN 1", {}, {}), b"Request.Invalid"),
            (None, (HELLO, {"user_agent": "x" * 9000}), b"at most 8192 bytes"),
            ("G-read", (RUN, "RETURN 1", {"a": b"\xd6\xff\xff\xff\xff"}, {}), b"truncated"),
            ("G-read", (RUN, b"\x81\xff", {}, {}), b"not UTF-8"),
            ("G-read", (RUN, "RETURN 1"), b"wrong fields"),
            ("G-read", (PULL, {"n": 1}), b"not allowed now"),
            ("G-read", (0x42,), b"unknown"),
        ):
            client = self.bare(token)
            self.refused(client.ask(*request), text)
            self.assertEqual(client.receive(), CLOSED)

        client = self.bare()
        for value, text in (
            (b"\x91" * 200 + b"\1", b"nest more than"),
            (b"\xb1t\xff", b"out of range"),
            (b"\xb3i\0\0\x83Mu/", b"unknown time zone"),
        ):
            self.refused(client.ask(RUN, "RETURN $a", {"a": value}, {}), text)
            self.assertEqual([client.ask(PULL, {"n": -1})[0], client.ask(RESET)[0]], [IGNORED, SUCCESS])
        for byte in b"\0\0" + message(RUN, "UNWIND range(1, 3) AS i RETURN i", {}, {}):
            client.socket.sendall(bytes([byte]))
        self.assertEqual(client.receive()[0], SUCCESS)
        self.assertEqual(client.ask(DISCARD, {"n": 2}), (SUCCESS, b"\xa1\x88has_more\xc3"))
        self.assertEqual([client.ask(PULL, {"n": 5}), client.receive()[0]], [(RECORD, b"\x91\3"), SUCCESS])
        self.assertEqual(client.ask(LOGOFF)[0], SUCCESS)
        self.refused(client.ask(RUN, "RETURN 1", {}, {}), b"Request.Invalid")
        self.end()

    def test_a_reset_or_a_hang_up_cancels_a_statement(self) -> None:
        self.host("G")
        client = self.bare()
        for ending in ("RETURN c", "CREATE (:N)"):
            client.socket.sendall(message(RUN, ENDLESS + ending, {}, {}) + message(PULL, {"n": -1}))
            self.until("it runs", self.running)
            self.refused(client.ask(RESET), b"Transaction.Terminated")
            self.assertEqual([client.receive()[0], client.receive()[0]], [IGNORED, SUCCESS])
        client.socket.sendall(message(RUN, ENDLESS + "RETURN c", {}, {}))
        self.until("it runs", self.running)
        client.close()
        self.until("it is cancelled", lambda: self.jobs()[-1]["state"] == "cancelled")
        self.end()

    def test_what_is_abandoned_ends_by_itself_and_holds_up_nobody(self) -> None:
        self.host("G", "F", host={"workers": 1}, idle_seconds=1)
        resting, abandoned, unread, revoked, partial = (
            self.bare(token) for token in ["G-admin"] * 3 + ["F-read", "G-read"]
        )
        tasks = f"/proc/{self.gateway()}/task"
        threads = len(os.listdir(tasks))
        self.assertEqual([abandoned.ask(BEGIN, {})[0], abandoned.ask(RUN, "CREATE (:N)", {}, {})[0]], [SUCCESS] * 2)
        jobs = self.graph_status("G")["done"] + 2  # the next statement, and the rollback
        self.assertEqual(unread.ask(RUN, "UNWIND range(1, 16) AS i RETURN $pad", {"pad": "x" * 900000}, {})[0], SUCCESS)
        unread.socket.sendall(message(PULL, {"n": -1}))
        self.await_rest()  # its job ends although no row is read
        self.assertEqual(revoked.ask(RUN, "RETURN 1", {}, {})[0], SUCCESS)
        self.configure_bolt("G", host={"workers": 1}, idle_seconds=1)
        self.reload()
        partial.socket.sendall(b"\0\7\xb3")
        closing = [partial.socket, revoked.socket]
        self.until("both are closed", lambda: len(select.select(closing, [], [], 0)[0]) == 2, step=0.005)
        self.assertEqual([partial.receive(), revoked.receive()], [CLOSED, CLOSED])
        self.until("it is rolled back", lambda: self.graph_status("G")["done"] == jobs, step=0.005)
        self.refused(abandoned.ask(COMMIT), b"TransactionTimedOut")
        self.assertEqual(abandoned.ask(RESET)[0], SUCCESS)
        self.until("three connections have ended", lambda: len(os.listdir(tasks)) == threads - 3)
        self.assertEqual(resting.ask(RUN, "MATCH (n) RETURN count(n)", {}, {})[0], SUCCESS)
        self.assertEqual(resting.ask(PULL, {"n": 1}), (RECORD, b"\x91\0"))
        self.end()

    def test_a_stall_of_the_host_does_not_expire_a_transaction(self) -> None:
        self.host("G", idle_seconds=3)
        client = self.bare()
        self.assertEqual([client.ask(BEGIN, {})[0], client.ask(RUN, "CREATE (:N)", {}, {})[0]], [SUCCESS] * 2)
        os.kill(self.gateway(), signal.SIGSTOP)
        self.until("the gateway has stopped", lambda: process_state(self.gateway()) == "T")
        client.socket.sendall(message(COMMIT))
        self.clock.advance(3.1)
        os.kill(self.gateway(), signal.SIGCONT)
        self.assertEqual(client.receive()[0], SUCCESS)
        self.end()

    def test_a_transaction_may_pause_for_ten_minutes_by_default(self) -> None:
        self.host("G")
        for pause, answer in (590, SUCCESS), (601, FAILURE):
            client, stalled = self.bare(), self.bare()
            stalled.socket.sendall(message(RESET) + b"\0")
            self.assertEqual(stalled.receive()[0], SUCCESS)
            self.assertEqual([client.ask(BEGIN, {})[0], client.ask(RUN, "CREATE (:N)", {}, {})[0]], [SUCCESS] * 2)
            self.assertEqual(client.ask(PULL, {"n": -1})[0], SUCCESS)
            jobs = len(self.jobs())
            self.clock.advance(pause)
            self.assertIsNone(stalled.receive()[0])  # half a message gets no such time
            if answer == FAILURE:
                self.until("it is rolled back", lambda before=jobs: len(self.jobs()) > before)
            tag, fields = client.ask(COMMIT)
            self.assertEqual((tag, b"unused for over 600 s" in fields), (answer, answer == FAILURE))
        self.assertIn(b'set "idle_seconds" above 600', fields)  # a smaller value would shorten the pause
        self.assertEqual(self.command("query", "G", "MATCH (n) RETURN count(n) AS n"), [{"n": 1}])
        self.end()

    def test_connections_are_shared_and_anonymous_ones_evicted(self) -> None:
        self.host("G", "F", connections=4)
        tenants = [self.bare(), self.bare()]
        third = self.bare(None)
        third.ask(HELLO, {})
        self.refused(third.ask(LOGON, {"credentials": "G-read"}), b"Neo.TransientError")
        flood = [self.bare(None) for _ in range(5)]
        self.assertEqual(flood[0].receive(), CLOSED)
        for client in (*tenants, self.bare("F-read")):
            self.assertEqual(client.ask(RUN, "RETURN 1", {}, {})[0], SUCCESS)
        self.end()

    def wake_together(self, pool: list[Bare]) -> None:
        """All their links fit into the backlog of a supervisor that accepts none, and so does an operator's."""
        os.kill(self.server.pid, signal.SIGSTOP)
        try:
            for client in pool:
                client.socket.sendall(message(RUN, "RETURN 1", {}, {}))
            if int(self.read("/proc/sys/net/core/somaxconn")) > len(pool):  # 4096 since Linux 5.4
                # The kernel lists a connection that is not accepted yet under its listener's path.
                self.until("all are linked", lambda: self.read("/proc/net/unix").count(self.socket_path) > len(pool))
                with socket.socket(socket.AF_UNIX) as operator:
                    operator.setblocking(False)
                    operator.connect(self.socket_path)
        finally:
            os.kill(self.server.pid, signal.SIGCONT)
        self.assertEqual({client.receive()[0] for client in pool}, {SUCCESS})

    def test_idle_connections_keep_nobody_out_and_leave_the_supervisor(self) -> None:
        self.host("G", "F", graph={"queue": 512})
        pool = [self.bare() for _ in range(260)]
        self.assertEqual([pool[0].ask(BEGIN, {})[0], pool[0].ask(RUN, "CREATE (:N)", {}, {})[0]], [SUCCESS] * 2)
        self.assertEqual(self.bare("F-read").ask(RUN, "RETURN 1", {}, {})[0], SUCCESS)
        self.until("only this request is connected", lambda: self.status()["connections"] == 1)
        counted = 'sluice_client_connections{protocol="bolt"} 261\n'
        self.until("they are counted", lambda: counted in self.fetch("/metrics")[1])
        self.assertEqual([pool[0].ask(COMMIT)[0], pool[1].ask(RUN, "RETURN 1", {}, {})[0]], [SUCCESS] * 2)
        self.assertEqual(self.command("query", "G", "MATCH (n) RETURN count(n) AS n"), [{"n": 1}])
        self.wake_together(pool[2:])
        for client in pool:
            client.close()
        self.until("they are gone", lambda: counted.replace("261", "1") in self.fetch("/metrics")[1])

    def test_the_default_limit_follows_from_the_descriptors(self) -> None:
        self.assertEqual(self.say(self.start("init", "G", "--open")).code, 0)
        for descriptors, host, limit in ((512, {}, 256), (1024, {}, 384), (1024, {"connections": 1424}, 300)):
            self.configure_bolt("G", host=host)
            self.serve(preexec_fn=functools.partial(resource.setrlimit, resource.RLIMIT_NOFILE, (descriptors,) * 2))
            self.assertIn(f'sluice_client_connections_limit{{protocol="bolt"}} {limit}\n', self.fetch("/metrics")[1])
            self.end()

    def gateway(self) -> int:
        return int(re.findall(r"event=bolt-serving pid=(\d+)", self.read("log"))[-1])

    def test_the_gateway_is_replaced_and_finishes_its_transactions(self) -> None:
        self.host("G")
        first, resting, working = self.gateway(), self.bare(), self.bare()
        self.assertEqual([working.ask(BEGIN, {})[0], working.ask(RUN, "CREATE (:N)", {}, {})[0]], [SUCCESS] * 2)
        self.configure_bolt("G", server_agent="Other/1")
        self.reload()
        self.assertEqual(resting.receive(), CLOSED)
        self.assertEqual([working.ask(COMMIT)[0], working.receive()], [SUCCESS, CLOSED])
        self.await_exit(first)
        os.kill(self.gateway(), signal.SIGKILL)
        self.until("it is missed", lambda: "event=bolt-died" in self.read("log"))
        self.assertIn(b"Other/1", self.bare(None).ask(HELLO, {})[1])
        self.assertEqual(self.command("query", "G", "MATCH (n) RETURN count(n) AS n"), [{"n": 1}])
        self.end()

    def test_a_statement_that_a_stopped_host_never_got_can_be_retried(self) -> None:
        self.host("G")
        client = self.bare()
        self.assertEqual([client.ask(BEGIN, {})[0], client.ask(RUN, "CREATE (:N)", {}, {})[0]], [SUCCESS] * 2)
        later = self.connect()  # the supervisor closes it after the gateway's link, and then awaits the gateway
        self.addCleanup(later.close)
        later.ask("list")
        self.server.send_signal(signal.SIGTERM)
        self.assertIsNone(later.receive())
        self.refused(client.ask(COMMIT), b"TransientError.General.DatabaseUnavailable")
        client.close()
        self.finish(self.server)

    def test_clear_text_stays_on_loopback(self) -> None:
        self.write("key.pem", "no key")
        for bolt, text in (
            ({"listen": "0.0.0.0:7687"}, "bolt.listen: tokens would cross the network in clear text"),
            (
                {"listen": "127.0.0.1:7687", "tls": {"certificate": "key.pem", "key": "key.pem"}},
                "Bolt could not be started",
            ),
            ({"listen": "127.0.0.1:7687", "server_agent": "x" * 64}, "more than 63 bytes"),
        ):
            self.configure("G", bolt=bolt, api={"listen": "0.0.0.0:8080", "proxy": True})
            result = self.say(self.start("serve", "--config", "c.json", "--check"))
            self.assertNotEqual(result.code, 0)
            self.assertIn(text, result.err)


if __name__ == "__main__":
    main()
