"""With "manage_databases", an operator creates and drops tenants over Bolt, and reaches no rows."""

import contextlib
import logging
import os
import signal
import socket
from typing import Any

import neo4j
from bolting import BEGIN, COMMIT, FAILURE, HELLO, LOGOFF, LOGON, PULL, RUN, SUCCESS, BoltTest, entry, message
from support.ports import free_port
from support.program import main

logging.getLogger("neo4j").setLevel(logging.CRITICAL)
NAMES = "SHOW DATABASES YIELD name WHERE name <> 'system' RETURN collect(name)"
UNSUPPORTED, ARGUMENT = "UnsupportedAdministrationCommand", "ArgumentError"
BAD_NAMES = "system", "``", "`../d`", "`..`", "` d`", "$nul", "$null", "d" * 256
REFUSALS = {
    "CREATE DATABASE G": "ExistingDatabaseFound",
    "DROP DATABASE g": "DatabaseNotFound",
    "CALL sluice.grant('none', 'app')": "DatabaseNotFound",
    "CREATE OR REPLACE DATABASE G": UNSUPPORTED,
    "CREATE DATABASE d OPTIONS {seedURI: 'file'}": UNSUPPORTED,
    "DROP DATABASE G DESTROY DATA": UNSUPPORTED,
    "STOP DATABASE G": UNSUPPORTED,
    "CREATE DATABASE my-shop": "SyntaxError",
    "CREATE DATABASE d IF EXISTS": "SyntaxError",
    "CREATE DATABASE d RETURN 1": "SyntaxError",
    "CREATE DATABASE $absent": "ParameterMissing",
    "CREATE DATABASE $number": "TypeError",
    **{f"CREATE DATABASE {name}": ARGUMENT for name in BAD_NAMES},
    "DROP DATABASE G IF EXISTS": ARGUMENT,  # it is listed
    "PROFILE CREATE DATABASE d": ARGUMENT,
    "CALL sluice.grant('t', 'app', 'operator')": ARGUMENT,
    "CALL sluice.grant('t', 'app', 'read', 'soon')": ARGUMENT,
    "CALL sluice.grant('t', $nul)": ARGUMENT,
    "CALL sluice.grant('t', 'app') YIELD token RETURN 1 / 0": "ArithmeticError",
    "UNWIND ['a', 'b'] AS name CALL sluice.grant('t', name) YIELD token RETURN token": "ForbiddenDueToTransactionType",
    "CALL sluice.grant('t', 'app') YIELD token CREATE ()": "SemanticError",
    "MATCH (n) RETURN n": "SemanticError",
    "RETURN apoc.cypher.runFirstColumnSingle('MATCH (n) RETURN n', {})": "SemanticError",
    "UNWIND range(1, 100000) AS a UNWIND range(1, 100000) AS b RETURN a": "TransactionValidationFailed",
}


class Databases(BoltTest):
    def setUp(self) -> None:
        super().setUp()
        self.api_port = free_port()
        self.command("init", "G", "--open")
        self.set_up_host()
        self.serve()

    def set_up_host(self, manages: bool = True, keep: str = "7d", operator: str = "op-secret") -> None:
        api = {"listen": f"127.0.0.1:{self.api_port}", "tokens": [{**entry(operator, "operator"), "name": "op"}]}
        host = {"api": api, "directory": "tenants", "keep_removed": keep, "defaults": {"quota": "1G"}}
        self.configure_bolt("G", host=host, manage_databases=manages, access_log=True)

    def driver(self, user: str = "neo4j", token: str = "op-secret", scheme: str = "bolt") -> Any:
        return self.enterContext(neo4j.GraphDatabase.driver(f"{scheme}://127.0.0.1:{self.port}", auth=(user, token)))

    def value(self, driver: Any, text: str, **parameters: Any) -> Any:
        return driver.execute_query(text, **parameters).records[0][0]

    def tenant(self, *words: str) -> Any:
        return self.command("tenant", *words, "--socket", self.socket_path)[0]

    def refuses(self, code: str, action: Any, *arguments: Any, **options: Any) -> None:
        with self.assertRaises(neo4j.exceptions.Neo4jError, msg=arguments) as caught:
            action(*arguments, **options)
        self.assertEqual(caught.exception.code.split(".")[-1], code, (arguments, caught.exception.message))

    def test_a_database_is_a_tenant(self) -> None:
        for scheme, database, name in ("bolt", None, "Shop"), ("neo4j", "system", "a-`b\" c"):
            operator, quoted = self.driver(scheme=scheme), "`" + name.replace("`", "``") + "`"

            def updates(text: str, operator: Any = operator, name: str = name, database: Any = database) -> Any:
                return operator.execute_query(text, name=name, database_=database).summary.counters.system_updates

            self.assertEqual([updates("CREATE DATABASE $name IF NOT EXISTS") for _ in range(2)], [1, 0])
            token = self.value(operator, "CALL sluice.grant($name, 'app', 'write', '1d') YIELD token", name=name)
            tenant = self.driver(name, token, scheme)
            tenant.execute_query("CREATE (:A {v: 7})")
            self.assertEqual(self.value(operator, NAMES), ["G", name])
            self.assertEqual(self.value(operator, f"SHOW DATABASE {quoted} YIELD currentStatus"), "online")
            shown = self.tenant("show", name)
            self.assertEqual((shown["settings"], shown["quota_bytes"]), ({}, 1 << 30))
            self.assertEqual(shown["tokens"][0]["role"], "write")
            self.assertEqual([updates(f"drop database {quoted} if exists nowait;") for _ in range(2)], [1, 0])
            self.refuses("Unauthorized", tenant.execute_query, "RETURN 1")
            self.tenant("restore", name)
            self.assertEqual(self.value(self.driver(name, token), "MATCH (a:A) RETURN a.v"), 7)
            with operator.session(database=database) as session:
                self.assertIs(session.run("DROP DATABASE $0 WAIT 5 SECONDS", {"0": name}).single()["success"], True)
                self.assertEqual(session.run("CREATE DATABASE a.b").keys(), [])
                for text, count in ("CREATE DATABASE a.b IF NOT EXISTS", 0), ("DROP DATABASE a.b", 1):
                    self.assertEqual(session.run(text).consume().counters.system_updates, count)
            public = self.read("log") + str([self.fetch(path) for path in ("/", "/metrics")])
            self.assertEqual((token in public, "op-secret" in public, "by=token:" in public), (False, False, True))

    def test_refusals_change_nothing(self) -> None:
        operator = self.driver("admin")
        operator.execute_query("CREATE DATABASE t")
        parameters = {"number": 1, "nul": "d\0", "null": None}
        with operator.session() as session:
            for text, code in REFUSALS.items():
                self.refuses(code, session.run, text, parameters)
            for text, code in list(REFUSALS.items())[:3]:
                self.refuses(code, operator.execute_query, text)
            self.refuses(ARGUMENT, session.run, neo4j.Query("DROP DATABASE t", {"sluice_op_id": "1"}))
        self.refuses("AccessMode", operator.execute_query, "DROP DATABASE t", routing_="r")
        for database in "G", "t", "system/draft":
            self.refuses("Forbidden", operator.execute_query, "RETURN 1", database_=database)
        self.refuses("SemanticError", self.driver("G").execute_query, "MATCH (n) RETURN n")
        tenant = self.driver("G", "G-admin")
        self.refuses(UNSUPPORTED, tenant.execute_query, "DROP DATABASE t", database_="system")
        self.refuses("ProcedureNotFound", tenant.execute_query, "CALL sluice.grant('t', 'app')", database_="system")
        hints = {"CREATE DATABASE d": "Only an operator's token", "CREATE USER G SET PASSWORD 'p'": "is a token"}
        for text, hint in hints.items():
            self.assertRaisesRegex(neo4j.exceptions.ClientError, hint, tenant.execute_query, text)
        self.assertEqual(self.value(tenant, NAMES), ["G", "neo4j"])
        self.assertEqual((self.value(operator, NAMES), self.tenant("show", "t")["tokens"]), (["G", "t"], []))

    def test_an_operator_can_ask_about_the_server(self) -> None:
        operator = self.driver("admin")
        for text, row in {
            "CALL db.ping()": [True],
            "ANALYZE RETURN 1": [1],  # it records peaks of memory, though there is no handle
            "CALL db.info()": [None, "system", None],
            "SHOW CURRENT USER YIELD user, roles": ["admin", ["operator"]],
            "SHOW HOME DATABASE YIELD name, type": ["system", "system"],
        }.items():
            self.assertEqual([list(record) for record in operator.execute_query(text).records], [row])
        client = self.bare("op-secret")
        client.ask(LOGOFF)
        client.ask(LOGON, {"credentials": "G-read"})
        self.assertIn(UNSUPPORTED.encode(), client.ask(RUN, "CREATE DATABASE d", {}, {})[1])

    def test_no_function_needs_a_graph_unless_system_refuses_it(self) -> None:
        """The gateway serves all tenants, so it must survive each."""
        with self.driver().session() as session:
            answered = 0
            for name in session.run("SHOW FUNCTIONS YIELD name").value():
                for arguments in "", "1", "'a'", "[1], 1", "'a', {}":
                    with contextlib.suppress(neo4j.exceptions.ClientError):
                        answered += len(session.run(f"RETURN {name}({arguments})").values())
        self.assertGreater(answered, 100)

    def test_a_change_happens_at_the_commit(self) -> None:
        operator = self.driver()
        operator.execute_query("CREATE DATABASE t")
        with operator.session() as session:
            for text in "CREATE DATABASE d WAIT", "DROP DATABASE t", "CALL sluice.grant('t', 'app')":
                with session.begin_transaction() as transaction:
                    transaction.run(text).consume()
                    transaction.rollback()
                transaction = session.begin_transaction()
                transaction.run(text).consume()
                self.refuses("ForbiddenDueToTransactionType", transaction.run, NAMES)
                transaction.close()
            self.assertEqual((self.value(operator, NAMES), self.tenant("show", "t")["tokens"]), (["G", "t"], []))
            for text in "CREATE DATABASE d IF NOT EXISTS", "DROP DATABASE d IF EXISTS":
                transaction = session.begin_transaction()
                self.assertEqual(transaction.run(text).consume().counters.system_updates, 1)
                operator.execute_query(text)
                self.refuses("Outdated", transaction.commit)

    def test_a_lost_directory_is_not_a_missing_database(self) -> None:
        with self.driver().session() as session:
            session.run("CREATE DATABASE t")
            os.rename(self.path("tenants"), self.path("moved"))
            with self.assertRaisesRegex(neo4j.exceptions.ClientError, "directory is gone"):
                session.run("DROP DATABASE t IF EXISTS")

    def pending(self, text: str) -> Any:
        client = self.bare("op-secret")
        for request in (BEGIN, {}), (RUN, text, {}, {}), (PULL, {"n": -1}):
            self.assertEqual(client.ask(*request)[0], SUCCESS)
        return client

    def test_a_revoked_token_stops_working_on_open_connections(self) -> None:
        idle, committing, fetching = self.bare("op-secret"), self.pending("CREATE DATABASE d"), self.bare("op-secret")
        self.assertEqual(fetching.ask(RUN, "CREATE DATABASE made WAIT", {}, {})[0], SUCCESS)
        self.set_up_host(operator="next")
        self.reload()
        self.assertIn(b"Unauthorized", idle.ask(RUN, "RETURN 1", {}, {})[1])
        self.assertIn(b"Unauthorized", committing.ask(COMMIT)[1])
        self.assertIn(b"the write was committed", fetching.ask(PULL, {"n": -1})[1])
        self.assertEqual(self.value(self.driver(token="next"), NAMES), ["G", "made"])

    def test_a_change_finishes_after_its_client_has_left(self) -> None:
        self.server.terminate()
        self.assertEqual(self.finish(self.server).code, 0)
        stops = "catalog.before_publish=stop,catalog.before_replace=stop,catalog.after_move=stop"
        self.serve(env={"SLUICE_FAILPOINT": stops})
        operator = self.driver()
        for text, is_complete in {
            "CREATE DATABASE d": lambda: self.value(operator, "SHOW DATABASE d YIELD currentStatus") == "online",
            "CALL sluice.grant('d', 'app')": lambda: self.tenant("show", "d")["tokens"],
            "DROP DATABASE d": lambda: not self.jobs(),
        }.items():
            client = self.bare("op-secret")
            client.socket.sendall(message(RUN, text, {}, {}))
            process = self.stopped()
            client.socket.shutdown(socket.SHUT_WR)
            self.assertIsNone(client.receive()[0])  # the gateway has dropped the session
            os.kill(process, signal.SIGCONT)
            self.until("the change is complete", is_complete)
        self.assertEqual(self.value(operator, NAMES), ["G"])
        self.assertEqual([token["name"] for token in self.tenant("restore", "d")["tokens"]], ["app"])

    def test_a_drop_always_needs_keep_removed(self) -> None:
        self.driver().execute_query("CREATE DATABASE t")
        dropping = self.pending("DROP DATABASE t")
        self.set_up_host(keep="0s")
        for words in ("serve", "--config", "c.json", "--check"), ("reload", "--socket", self.socket_path):
            self.assertIn("so that DROP DATABASE can be undone", self.say(self.start(*words)).err)
        self.set_up_host(manages=False, keep="0s")
        self.reload()
        self.assertIn(b"could not be undone", dropping.ask(COMMIT)[1])
        self.assertEqual(self.tenant("show", "t")["graph"], "t")
        self.until("the old gateway has exited", lambda: dropping.receive()[0] is None)
        client = self.bare(None)
        client.ask(HELLO, {})
        tag, error = client.ask(LOGON, {"credentials": "op-secret"})
        self.assertEqual((tag, b"role read, not operator" in error), (FAILURE, True))


if __name__ == "__main__":
    main()
