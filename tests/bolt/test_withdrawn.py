"""An old primary stops admitting what its successor has revoked or removed."""

import os
import threading
import unittest
from typing import Any

from bolting import FAILURE, HELLO, LOGON, RUN, SUCCESS, Bare
from gateway import free_port
from machines import MachinesTest
from support.program import TIMEOUT, main


class Withdrawn(MachinesTest):  # type: ignore[misc]
    def test_a_fenced_host_only_loses_access(self) -> None:
        port = free_port()
        a = self.machine({"bolt": {"listen": f"127.0.0.1:{port}"}}, lag_seconds=0.1, acknowledge="local")
        b = self.machine(lag_seconds=0.1, acknowledge="local")
        a.boot()
        token, removed, restored = a.tenant("G", 1), a.tenant("removed", 1), a.tenant("restored", 1)
        revoked = a.operator.grant("G", "revoked")["token"]
        a.operator.update("G", uids=[7001, 7002])
        a.run_host("backup")
        a.proxy.rule = lambda request: (403, "AccessDenied")
        b.run_host("restore", "--take-over")
        a.command("query", "removed", "CREATE (:P {id: 2})", env={"SLUICE_SOCKET": a.socket_path})
        late = a.tenant("late", 1)
        a.proxy.rule = None
        a.until("it is fenced", lambda: a.status()["role"] == "fenced")
        bolt = Bare(port)
        self.addCleanup(bolt.close)
        self.assertEqual((bolt.ask(HELLO, {})[0], bolt.ask(LOGON, {"credentials": revoked})[0]), (SUCCESS, SUCCESS))
        feed = a.start("changes", f"http://127.0.0.1:{a.port}/v1/graphs/G", "--follow", env={"SLUICE_TOKEN": revoked})
        a.until("the feed runs", lambda: a.graph_status("G")["running"] == 1)

        b.boot()
        added = b.operator.grant("G", "added")["token"]
        b.operator.update("G", uids=[7002, 7003])
        b.operator.revoke("G", "revoked")
        b.operator.remove("removed")
        b.operator.remove("restored", keep="1h")
        a.until("the withdrawal", lambda: not a.accepts("G", revoked) and a.names() == ["G", "late"])
        self.assertEqual(bolt.ask(RUN, "RETURN 1", {}, {})[0], FAILURE)
        self.assertNotEqual(a.say(feed).code, 0)
        pairs = ("G", token), ("late", late), ("G", added), ("removed", removed)
        self.assertEqual([a.accepts(*pair) for pair in pairs], [True, True, False, False])
        self.assertEqual(a.entry("G")["settings"]["uids"], [7002])

        b.operator.restore("restored")
        b.end()
        a.end()
        a.run_host("restore", "--take-over")
        a.boot()
        self.assertTrue(a.accepts("G", added) and a.accepts("restored", restored))
        kept = {item["graph"]: item["commits"] for item in a.run_host("uncopied").document["uncopied"]}
        self.assertEqual((a.names(), kept), (["G", "restored"], {"late": 2, "removed": 1}))

    @unittest.skipUnless(os.getuid() == 0, "needs root, to be somebody else")
    def test_an_open_socket_connection_loses_access_despite_a_damaged_record(self) -> None:
        backup = {"destination": self.path("backup"), "lag_seconds": 0.1, "acknowledge": "local"}
        a, b = (self.machine({"socket_mode": "0666"}, **backup) for _ in "ab")
        a.boot()
        a.tenant("G", uids=[7001])
        a.tenant("damaged")
        damaged = a.operator.show("damaged")["entry"]
        a.end()
        b.run_host("restore", "--take-over")
        self.write(f"backup/records/{damaged}.json", "damage")
        a.boot()
        a.until("the warning", lambda: f"key={damaged} code=CORRUPT" in a.read("log"))
        os.chmod(a.sockets, 0o755)
        os.seteuid(7001)
        try:
            user = a.connect()
        finally:
            os.seteuid(0)
        self.addCleanup(user.close)
        self.assertIn("result", user.ask("submit", graph="G", command="count", words=["G"]))
        b.boot()
        b.operator.update("G", uids=[7002])
        a.until("the withdrawal", lambda: not user.ask("status")["result"]["graphs"])
        self.assertIn("error", user.ask("submit", graph="G", command="count", words=["G"]))

    def test_a_revocation_does_not_wait_for_the_rewind(self) -> None:
        a, b = self.machine(lag_seconds=0.1, acknowledge="local"), self.machine(lag_seconds=0.1, acknowledge="local")
        a.boot()
        token = a.tenant("G", 1)
        path = a.path("tenants/" + a.operator.show("G")["entry"])
        a.end()
        a.command("query", path, "CREATE (:P {id: 2})")
        b.run_host("restore", "--take-over")
        b.boot()
        b.operator.revoke("G", "app")
        b.end()
        gate = threading.Event()
        self.addCleanup(gate.set)

        def hold_graphs(request: Any) -> None:
            if "/graphs/" in request.key:
                gate.wait(TIMEOUT)

        a.proxy.rule = hold_graphs
        a.boot("--standby")
        a.until("the revocation", lambda: not a.operator.show("G").get("tokens"), step=1)  # the held task becomes long
        self.assertNotEqual(a.ask("GET", "jobs", graph="G", token=token).status, 200)
        self.assertNotRegex(a.read("log"), "copy-failed|graph-set-aside")

    def test_a_revocation_does_not_wait_for_other_tenants(self) -> None:
        a, b = self.machine(lag_seconds=0.1, acknowledge="local"), self.machine(lag_seconds=0.1, acknowledge="local")
        a.boot()
        tokens = {f"t{number}": a.tenant(f"t{number}") for number in range(9)}  # one more than is checked at a time
        a.end()
        b.run_host("restore", "--take-over")
        b.boot()
        for name in tokens:
            b.operator.revoke(name, "app")
        b.end()
        keys: list[str] = []
        gate = threading.Event()
        self.addCleanup(gate.set)

        def hold_fetches(request: Any) -> None:
            keys.append(request.key)
            if "/records/" in request.key and keys.count(request.key) > 1:
                gate.wait(TIMEOUT)

        a.proxy.rule = hold_fetches
        a.boot("--standby")
        a.until("the revocations", lambda: not any(a.operator.show(name).get("tokens") for name in tokens))
        self.assertEqual([key for key in keys if "/graphs/" in key], [])
        gate.set()
        a.until("the fetches", lambda: len({key for key in keys if key.endswith("/ROOT")}) == len(tokens))


if __name__ == "__main__":
    main()
