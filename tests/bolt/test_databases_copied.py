"""An operator's statements follow the rules for tenants on a standby, a replaced primary and a continuous copy."""

import logging
from typing import Any

import neo4j
from bolting import FAILURE, HELLO, LOGON, RUN, Bare
from machines import MachinesTest
from support.program import main

logging.getLogger("neo4j").setLevel(logging.CRITICAL)
CHANGES = (
    "CREATE DATABASE d IF NOT EXISTS",
    "DROP DATABASE none IF EXISTS",
    "DROP DATABASE d",
    "CALL sluice.grant('d', 'app')",
)


class Copied(MachinesTest):  # type: ignore[misc]
    def hosts(self, count: int) -> Any:
        """An idle primary learns of a takeover only at a heartbeat."""
        backup = {"lag_seconds": 0.1, "heartbeat_seconds": 0.2, "acknowledge": "copied"}
        return self.peers(count, {"manage_databases": True}, {"keep_removed": "1d"}, **backup)

    def driver(self, machine: Any, scheme: str = "bolt", auth: Any = ("neo4j", "operator")) -> Any:
        address = f"{scheme}://127.0.0.1:{machine.bolt_port}"
        return self.enterContext(neo4j.GraphDatabase.driver(address, auth=auth, initial_retry_delay=0.05))

    def refuses_changes(self, machine: Any) -> None:
        for text in CHANGES:
            client = Bare(machine.bolt_port)
            self.addCleanup(client.close)
            client.ask(HELLO, {})
            client.ask(LOGON, {"credentials": "operator"})
            tag, error = client.ask(RUN, text, {}, {})
            self.assertEqual((tag, b"Cluster.NotALeader" in error), (FAILURE, True), error)

    def test_only_the_primary_makes_changes(self) -> None:
        a, b = self.hosts(2)
        a.serve()
        b.serve("--standby")
        b.until("it has loaded", lambda: b.fetch("/healthz")[0] == 200)
        operator = self.driver(b, "neo4j")
        operator.execute_query("CREATE DATABASE d")
        token = operator.execute_query("CALL sluice.grant('d', 'app', 'write')").records[0]["token"]
        self.refuses_changes(b)
        b.run_host("promote")
        a.await_role("fenced")
        self.refuses_changes(a)
        self.driver(a, "neo4j", ("d", token)).execute_query("CREATE ()")
        operator.execute_query("DROP DATABASE d")
        self.assertEqual([graph["graph"] for graph in b.operator.removed()], ["d"])

    def test_a_change_that_the_copy_lacks_is_not_acknowledged(self) -> None:
        (a,) = self.hosts(1)
        a.serve(env={"SLUICE_TEST_COPY_WAIT": "300"})
        operator = self.driver(a)
        a.until("it is healthy", lambda: a.fetch("/healthz")[1].startswith("ok"))
        a.cut()
        for _ in range(2):  # a repetition promises as much
            with self.assertRaisesRegex(neo4j.exceptions.DatabaseError, "(?s)not in the host's copy.*was committed\n"):
                operator.execute_query("CREATE DATABASE d IF NOT EXISTS")
        self.assertEqual(len(operator.execute_query("SHOW DATABASE d").records), 1)


if __name__ == "__main__":
    main()
