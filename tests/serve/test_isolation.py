#!/usr/bin/env python3
"""Marked data never crosses tenants.

The tenants have the same schema, keys, statements and operation ids, so only the tenant tells two requests apart. Each
value has its tenant's mark. Concurrent clients send a seeded mix of requests, each over one connection per interface
for all tenants. The host has fewer workers and open graphs than tenants. A reply may have only its tenant's marks,
and in the end each tenant has exactly its acknowledged rows.
"""

import itertools
import json
import logging
import random
import re
import socket
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import neo4j
from gateway import ARROW, CSV, Reply
from managed import ManagedTest, sluice
from support.ports import free_port
from support.program import TIMEOUT, main, seed_of_run

logging.getLogger("neo4j").setLevel(logging.CRITICAL)
MARK = re.compile(rb"secret-of-([a-z]+)-")
NAMES, CLIENTS = ("ash", "birch", "cedar"), 2
CREATE, READ = "CREATE (p:P {id: $id, v: $v}) RETURN p.v", "MATCH (p:P) RETURN p.v"


class Tenant:
    def __init__(self, test: Isolation, name: str, owner: str) -> None:
        """`owner` is in its marks, and differs between two tenants that have had one name."""
        self.name, self.owner, self.token = name, owner, test.tenant(name)
        self.rows = {0: self.mark(0)}
        test.ok("POST", "load", f"id,v\n0,{self.rows[0]}\n", CSV, graph=name, token=self.token, type="P")

    def mark(self, key: int) -> str:
        return f"secret-of-{self.owner}-{key}"


class Client:
    """A method that begins with `send_` makes a request of self.tenant, and returns whether self.row is then stored."""

    def __init__(self, test: Isolation, number: int) -> None:
        self.test, self.dice = test, random.Random(f"{seed_of_run()}/{number}")
        self.number = number
        self.http, self.control = test.http(), test.connect()
        test.addCleanup(self.control.close)
        url = f"bolt://127.0.0.1:{test.bolt_port}"
        self.bolt = test.enterContext(
            neo4j.GraphDatabase.driver(url, max_connection_pool_size=1, telemetry_disabled=True)
        )

    def run(self, targets: list[Tenant], tenants: list[Tenant]) -> None:
        """Sends each kind of request to every target, with the same key and operation id."""
        kinds = [name for name in vars(Client) if name.startswith("send_")]
        keys = itertools.count(self.number + 1, CLIENTS)
        requests = [(kind, key, tenant) for kind, key in zip(kinds, keys) for tenant in targets]
        self.dice.shuffle(requests)
        for kind, key, tenant in requests:
            self.tenant, self.row = tenant, {"id": key, "v": tenant.mark(key)}
            self.other = self.dice.choice([each for each in tenants if each is not tenant])
            self.csv, self.operation = f"id,v\n{key},{tenant.mark(key)}\n", f"operation {key}"
            if getattr(self, kind)():
                tenant.rows[key] = tenant.mark(key)

    def see(self, reply: object, has_own: bool = False) -> None:
        self.test.assert_only(self.tenant, reply if isinstance(reply, bytes) else repr(reply).encode(), has_own)

    # ---- HTTP ----

    def ask(self, verb: str, route: str, body: Any = None, headers: Any = None, **query: Any) -> Reply:
        query = {"graph": self.tenant.name, "token": self.tenant.token, **query}
        reply = Reply(self.test.send(verb, route, body, headers, connection=self.http, **query).getresponse())
        self.see(reply.body + bytes(reply.headers))
        return reply

    def expect(self, status: int, *request: Any, **query: Any) -> bytes:
        reply = self.ask(*request, **query)
        self.test.assertEqual(reply.status, status, reply.body)
        return bytes(reply.body)

    def post_statement(self, status: int, text: str, **more: object) -> bytes:
        body = json.dumps({"query": text, "params": {**self.row, **more}})
        headers = {"Content-Type": "application/json", "Idempotency-Key": self.operation}
        return self.expect(status, "POST", "query", body, headers)

    def send_load(self) -> bool:
        self.expect(200, "POST", "load", self.csv, CSV, type="P", op_id=self.operation, message=self.row["v"])
        return True

    def send_load_with_a_bad_row(self) -> bool:
        self.expect(422, "POST", "load", f"{self.csv}{self.row['v']},x\n", CSV, type="P")
        return False

    def send_load_with_a_bad_option(self) -> bool:
        option = self.dice.choice([{"mode": self.row["v"]}, {"delimiter": ""}, {"op_id": ""}, {"branch": "absent"}])
        self.test.assertIn(self.ask("POST", "load", self.csv, CSV, type="P", **option).status, (400, 404))
        return False

    def send_load_with_the_token_of_another(self) -> bool:
        self.expect(401, "POST", "load", self.csv, CSV, type="P", token=self.other.token)
        return False

    def send_half_a_load(self) -> bool:
        headers = {**CSV, "Content-Length": str(len(self.csv) + 1)}
        self.test.send("POST", "load", self.csv, headers, self.tenant.token, self.tenant.name, type="P").close()
        return False

    def send_mutation(self) -> bool:
        self.expect(200, "POST", "mutate", json.dumps({"op": "insert", "node": "P", "set": self.row}))
        return True

    def send_statement_twice(self) -> bool:
        for _ in range(2):
            self.see(self.post_statement(200, CREATE), has_own=True)
        return True

    def send_statement_whose_parameters_go_by_file(self) -> bool:
        self.see(self.post_statement(200, CREATE, padding=self.row["v"] * 80000), has_own=True)
        return True

    def send_reads(self) -> bool:
        for route, headers, query in (
            ("query", None, {"query": READ}),
            ("sql", None, {"query": "SELECT v FROM P"}),
            ("scan", {"Accept": ARROW}, {"type": "P"}),
            ("changes", None, {"since": "1"}),
        ):
            self.see(self.expect(200, "GET", route, None, headers, **query), has_own=True)
        for route in "log", "jobs", "status":
            self.expect(200, "GET", route)
        self.expect(401, "GET", "scan", type="P", token=self.other.token)
        return False

    # ---- Bolt ----

    def session(self, **options: Any) -> Any:
        return self.bolt.session(**{"auth": (self.tenant.name, self.tenant.token), "fetch_size": 10, **options})

    def send_bolt_transaction(self) -> bool:
        commits = self.dice.random() < 0.5
        with self.session() as session, session.begin_transaction() as transaction:
            transaction.run(CREATE, self.row).consume()
            self.see(transaction.run("MATCH (p:P {id: 0}) RETURN p.v").value(), has_own=True)
            (transaction.commit if commits else transaction.rollback)()
        return commits

    def send_bolt_failure(self) -> bool:
        with self.session() as session, self.test.assertRaises(neo4j.exceptions.ClientError) as caught:
            session.run(CREATE + ", date($v)", self.row).consume()
        self.see(str(caught.exception))
        return False

    def send_bolt_read_of_another_database(self) -> bool:
        with self.session(database=self.other.name) as session, self.test.assertRaises(neo4j.exceptions.ClientError):
            self.see(session.run(READ).value())
        return False

    def send_bolt_read_and_leave_rows(self) -> bool:
        with self.session() as session:
            self.see(session.run("MATCH (p:P) UNWIND range(1, 100) AS n RETURN p.v").fetch(15), has_own=True)
        return False

    # ---- the control socket ----

    def submit_load(self, ahead: bool = False, method: str = "submit", **changes: Any) -> Any:
        """True, or else the reply."""
        load = {"graph": self.tenant.name, "operation": "load", "request": {"inputs": ["P=r.csv"]}, "inputs": ["r.csv"]}
        with tempfile.TemporaryFile(dir=self.test.folder) as file:
            file.write(self.csv.encode())
            file.seek(0)
            if ahead:
                socket.send_fds(self.control.socket, [b"\n"], [file.fileno()])
                self.test.assertIn("error", self.control.receive())  # of the empty line
            params = {name: value for name, value in {**load, **changes}.items() if value is not None}
            self.control.send_params(method, params, 1, [] if ahead else [file.fileno()])
        reply = self.control.receive()
        self.see(reply)
        return reply.get("result", {}).get("exit") == 0 or reply

    def send_descriptor(self) -> bool:
        self.test.assertIs(self.submit_load(self.dice.random() < 0.5, operation_id=self.operation), True)
        return True

    def send_descriptor_with_a_mistake(self) -> bool:
        """The next load on the connection is another tenant's, and must not read these files."""
        for mistake in {"graph": "absent"}, {"operation": "lode"}, {"method": "submitted"}, {"inputs": None}:
            self.test.assertIsNot(self.submit_load(**mistake), True)
        key = next(self.test.spare_keys)
        own, self.tenant, self.csv = self.tenant, self.other, f"id,v\n{key},{self.other.mark(key)}\n"
        self.test.assertEqual(self.submit_load()["error"]["code"], -32602)  # the unlisted file may have been for it
        self.control = self.test.connect()
        self.test.addCleanup(self.control.close)
        self.test.assertIs(self.submit_load(), True)
        self.other.rows[key], self.tenant = self.other.mark(key), own
        return False

    def send_read_with_a_common_operation_id(self) -> bool:
        reply = self.control.submit(self.tenant.name, "query", {"query": READ}, operation_id="common").receive()
        self.see(reply, has_own=True)
        return False

    def send_from_python(self) -> bool:
        with sluice.connect(self.tenant.name, socket=self.test.socket_path) as graph:
            self.see(list(graph.query(CREATE, self.row, operation=self.operation)), has_own=True)
        return True


class Isolation(ManagedTest):
    real_time = True  # its clients run freely

    def assert_only(self, tenant: Tenant, data: bytes, has_own: bool = False) -> None:
        owners = {owner.decode() for owner in MARK.findall(data)}
        self.assertEqual(owners if has_own else owners | {tenant.owner}, {tenant.owner}, data[:500])

    def assert_stored(self, tenant: Tenant) -> None:
        stored = self.ok("GET", "scan", graph=tenant.name, token=tenant.token, type="P").lines
        self.assertCountEqual([(row["id"], row["v"]) for row in stored], tenant.rows.items())
        entry = self.operator.show(tenant.name)["entry"]
        for home in f"tenants/{entry}", f"backup/graphs/{entry}":
            files = [path for path in Path(self.path(home)).rglob("*") if path.is_file()]
            self.assert_only(tenant, b"".join(map(Path.read_bytes, files)), has_own=True)

    def test_marked_data_stays_with_its_tenant(self) -> None:
        self.bolt_port, self.spare_keys = free_port(), itertools.count(-1, -1)
        backup = {"destination": "backup", "every_seconds": 0}
        host = {"directory": "tenants", "http": self.http_path, "open_graphs": 2, "backup": backup}
        host["bolt"] = {"listen": f"127.0.0.1:{self.bolt_port}"}
        self.configure_api(host=host, access_log=True, idle_seconds=TIMEOUT)
        self.restart(env={"SLUICE_LOG": "debug"})
        tenants = [Tenant(self, name, name) for name in NAMES]
        clients = [Client(self, number) for number in range(CLIENTS)]
        with ThreadPoolExecutor(CLIENTS) as pool:
            list(pool.map(lambda client: client.run(tenants, tenants), clients))

        former = tenants[0]  # its successor gets its name, connections and operation ids
        self.operator.remove(former.name)
        tenants[0] = Tenant(self, former.name, "successor")
        self.assertFalse(self.accepts(former.name, former.token))
        clients[0].run(tenants[:1], tenants)

        self.await_rest()
        self.command("host", "backup", "--config", "c.json")
        for tenant in tenants:
            self.assert_stored(tenant)
        shared = [self.fetch(page)[1] for page in ("/", "/metrics", "/healthz")]
        shared += [json.dumps(self.status(detail=True)), self.ok("GET", "/v1/graphs", token="operator").body.decode()]
        self.end()
        for text in [*shared, self.read("log")]:
            self.assertNotRegex(text, "|".join(["secret-of", *(tenant.token for tenant in tenants)]))


if __name__ == "__main__":
    main()
