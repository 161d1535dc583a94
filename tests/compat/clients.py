"""Observes what releases offer from 0.3.0 on: statements over HTTP, Bolt and MCP, tenants, and a host's backup.

freeze.py stores the data and records the observations in clients.json; test_clients.py repeats them.
"""

import asyncio
import inspect
import json
import logging
import os
import shutil
from typing import Any

from compat import interfaces
from compat.services import ROLES, Services, entry, sluice

JSON = {"Content-Type": "application/json", "Accept": "application/json"}
TENANT = "/v1/graphs/G"
# Token, method, route and body, in the order in which they are sent to the restored host.
REQUESTS = [
    ("G-read", "POST", "query", {"query": "MATCH (p:P {id: $id}) RETURN p", "params": {"id": 1}}),
    ("G-read", "POST", "query", {"query": "CREATE (:P {id: 3})"}),
    ("G-write", "POST", "query", {"query": "CREATE (p:P {id: 3}) RETURN p.id"}),
    ("G-write", "POST", "query", {"query": "CREATE INDEX FOR (p:P) ON (p.id)"}),
    ("G-write", "POST", "query", {"query": "RETURN ("}),
    ("limited", "POST", "query", {"query": "CREATE (:P {id: 4})"}),
    ("limited", "POST", "branch_create?name=nightly/1", None),
    ("G-read", "GET", "search?type=P&text=Ann&on=name", None),
    ("G-read", "GET", "scan?type=P&offset=1", None),
    ("operator", "GET", "/v1/graphs", None),
    ("operator", "GET", TENANT, None),
    ("operator", "PATCH", TENANT, {"weight": 2}),
    ("operator", "POST", "token_create?name=new&role=read", None),
    ("operator", "POST", "token_expire?name=new&expires=1h", None),
    ("operator", "POST", "token_revoke?name=new", None),
    ("operator", "DELETE", TENANT + "?keep=1d", None),
    ("operator", "POST", "restore", None),
    ("operator", "DELETE", TENANT + "?keep=1d", None),
    ("operator", "POST", "purge", None),
]
# Token, database and statement.
BOLT = [
    ("G-read", "G", "MATCH (p:Person) RETURN p.name, p.age, labels(p) ORDER BY p.name"),
    ("G-read", "G", "RETURN date('2020-02-29') AS day, duration('P1D') AS length, [1, 1.5, null] AS list"),
    ("G-read", "G/side", "MATCH (c:Cat) RETURN c"),
    ("G-write", "G", "CREATE (p:Person {name: 'Flo'})-[:KNOWS]->(p) RETURN p.name"),
    ("G-write", "G", "CREATE (:Person {name: 'Ann'})"),
    ("G-write", "G", "MATCH (p:Person {name: 'Ann'}) DELETE p"),
    ("G-write", "G", "MATCH (p:Person {name: 'Ann'}) DETACH DELETE p RETURN p.name"),
    ("G-write", "G", "MERGE (:Person {name: null})"),
    ("G-write", "G", "DROP INDEX by_year"),
    ("G-admin", "G", "CREATE INDEX by_year FOR (d:Doc) ON (d.year)"),
    ("G-read", "G", "CREATE (:Person)"),
    ("G-read", "G", "RETURN ("),
    ("G-read", "G", "RETURN $absent"),
    ("G-read", "G", "RETURN 1 / 0"),
    ("G-read", "G", "RETURN range(1, 2, 0)"),
    ("G-read", "G", "UNWIND [1, 'a'] AS x RETURN x - 1"),
    ("G-read", "G", "CALL db.absent()"),
    ("G-read", "G/absent", "RETURN 1"),
    ("unknown", "G", "RETURN 1"),
]
MCP = [
    ("schema", {"type": "Person"}),
    ("query", {"statement": "MATCH (p:Person {name: $name}) RETURN p.age", "parameters": {"name": "Ann"}}),
    ("query", {"statement": "UNWIND range(1, 9) AS n RETURN n", "branch": "main", "at": "head"}),
    ("query", {"statement": "CREATE (:Person)"}),
    ("search", {"type": "Doc", "text": "t7", "limit": 1}),
    ("write", {"statement": "CREATE (p:Person {name: 'Flo'}) RETURN p.name", "message": "new"}),
    ("diff", {}),
]


class Clients(Services):  # type: ignore[misc]
    def store_host_backup(self) -> None:
        self.configure_api(host={"directory": "tenants"})
        self.serve()
        tokens = [entry("G-" + role, role) for role in ROLES]
        tokens.append({**entry("limited", "write"), "write_branches": ["nightly/*"], "expires": "2200-01-01T00:00:00Z"})
        graph = {"schema": {"open": True, "nodes": {}}, "quota": "64M", "weight": 3, "tokens": tokens}
        self.assertEqual(self.ask("PUT", TENANT, json.dumps(graph), token="operator").status, 201)
        self.ok("POST", "query", "CREATE (:P {id: 1, name: 'Ann'})-[:E]->(:P {id: 2})")
        self.end()
        self.done("host", "backup", "host-backup", "--config", "c.json")
        shutil.rmtree(self.path("tenants"))
        for name in ("c.json", "log"):
            os.remove(self.path(name))

    def observe_restored_host(self) -> dict[str, Any]:
        self.configure_api(host={"directory": "tenants"})
        found = {
            action: self.varying(self.observe(f"host {action} host-backup --config c.json"))
            for action in ("list", "verify", "restore", "backup")
        }
        self.serve()
        found["counts"] = self.ok("GET", "count").document
        found["settings"] = self.ok("GET", TENANT, token="operator").document["settings"]
        for number, (token, verb, route, body) in enumerate(REQUESTS):
            reply = self.ask(verb, route, body and json.dumps(body), JSON, token=token)
            found[f"{number} {token} {verb} {route}"] = {"status": reply.status, "body": self.varying(reply.document)}
        self.end()
        return found

    def observe_bolt(self) -> dict[str, Any]:
        import neo4j

        logging.getLogger("neo4j").setLevel(logging.CRITICAL)
        graph = {"path": "open", "name": "G", "tokens": [entry("G-" + role, role) for role in ROLES]}
        self.configure(graph, bolt={"listen": f"127.0.0.1:{self.port}"})
        self.serve()

        def connect(token: str) -> Any:
            address = f"bolt://127.0.0.1:{self.port}"
            return neo4j.GraphDatabase.driver(address, auth=("G", token), telemetry_disabled=True)

        found: dict[str, Any] = {}
        for token, database, text in BOLT:
            with connect(token) as driver, driver.session(database=database) as session:
                try:
                    result = session.run(text)
                    rows = json.loads(json.dumps(result.data(), default=str))
                    outcome = {"rows": rows, "counters": result.consume().metadata.get("stats", {})}
                except neo4j.exceptions.Neo4jError as error:
                    outcome = {"code": error.code}
            found[f"{token} {database} {text}"] = outcome
        increment = "MATCH (p:Person {name: 'Ann'}) SET p.age = p.age + 1 RETURN p.age"
        with connect("G-write") as driver, driver.session() as session, session.begin_transaction() as transaction:
            transaction.run(increment).consume()
            driver.execute_query(increment)
            with self.assertRaises(neo4j.exceptions.Neo4jError) as raised:
                transaction.commit()
        self.end()
        return {**found, "conflict": {"code": raised.exception.code}}

    def observe_mcp(self) -> dict[str, Any]:
        from mcp import Client
        from sluice.mcp import server

        found = {"server": interfaces.signature(server)}

        async def converse(graph: Any) -> None:
            async with Client(server(graph, write="agent", max_rows=5)) as client:
                for tool in (await client.list_tools()).tools:
                    found[tool.name] = {
                        "arguments": dict.fromkeys(tool.input_schema["properties"], True),
                        "required": tool.input_schema.get("required", []),
                    }
                for number, (name, arguments) in enumerate(MCP):
                    result = await client.call_tool(name, arguments)
                    found[f"{number} {name}"] = {
                        "failed": result.is_error,
                        "result": self.varying(result.structured_content),
                        "rows": (result.structured_content or {}).get("rows"),
                    }

        with sluice.Graph.open(self.path("open")) as graph:
            asyncio.run(converse(graph))
        return found

    def observe_constructors(self) -> dict[str, Any]:
        """Those of the classes that programs instantiate; interface.json has only methods."""
        names = ("DistributedLoad", "Duration", "Node", "Operator", "Path", "Relationship", "Temporal")
        return {name: interfaces.signature(value) for name, value in inspect.getmembers(sluice) if name in names}


OBSERVERS = {
    "restored host": Clients.observe_restored_host,
    "bolt": Clients.observe_bolt,
    "mcp": Clients.observe_mcp,
    "constructors": Clients.observe_constructors,
}
