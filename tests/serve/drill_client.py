"""A client of the failover drills: it makes random writes one after another, and models the state after each.

Clients of one tenant have disjoint keys and branch names, so each predicts its own part of the graph. A state is
{branch: {key: value}}, or None while the client's token opens no tenant.
"""

import copy
import http.client
import json
import math
import random
import threading
import time
from dataclasses import dataclass

from documents import list_documents, read_document
from gateway import CSV, entry
from serving import SCHEMA

KEYS = 1_000_000  # of each client


@dataclass
class Write:
    route: str
    body: str | None
    query: dict
    state: dict | None  # afterwards
    verb: str = "POST"
    sent: float = math.inf
    acknowledged: float = math.inf


@dataclass
class CommandReply:
    """The result of a command, in the form of a reply over HTTP."""

    status: int
    body: str

    @property
    def document(self):
        return json.loads(self.body)


def directory_of(machine, tenant):
    entries = list_documents(machine.path("tenants"), "*-*")
    return next(str(path.with_suffix("")) for path in entries if json.loads(read_document(path))["name"] == tenant)


def settings_of(tenant):
    """A tenant's name is also its token."""
    return {"tokens": [entry(tenant, "admin")]}


class Client(threading.Thread):
    """With `owner` it first creates its tenant, and may finally remove it or revoke its token.

    With `by_directory` its imports name the tenant's directory, which only a host may then write.
    """

    def __init__(self, machine, tenant, number, seed, owner=False, by_directory=False):
        super().__init__(daemon=True)
        self.machine, self.tenant, self.number, self.owner = machine, tenant, number, owner
        self.random, self.stopping = random.Random(f"{seed}/{number}"), threading.Event()
        self.by_directory = by_directory
        self.first = None if owner else {"main": {}}
        self.writes, self.acknowledged, self.refusal = [], 0, None

    def __repr__(self):
        last = [(write.verb, write.route, write.query) for write in self.writes[-3:]]
        return f"client {self.number} of {self.tenant}, {self.acknowledged}/{len(self.writes)}: {last} {self.refusal}"

    @property
    def states(self):
        return [self.first, *(write.state for write in self.writes)]

    def plan(self):
        state, step, address = copy.deepcopy(self.states[-1]), len(self.writes), "/v1/graphs/" + self.tenant
        if state is None:
            return Write(address, json.dumps({"schema": SCHEMA, **settings_of(self.tenant)}), {}, {"main": {}}, "PUT")
        branch, key = self.random.choice(["main", *state]), self.number * KEYS
        weights = {"append": 12, "load": 3, "import": 4, "branch": 3, "optimize": 1, "gc": 1}
        weights["close"] = 2 * self.owner
        rows = state[branch]
        kind = self.random.choices(list(weights), list(weights.values()))[0]
        if kind == "append":  # shows in the value if it is applied twice
            rows[key] = f"{rows.get(key, '')}{step},"
            text = f"MERGE (p:P {{id: {key}}}) SET p.v = coalesce(p.v, '') + '{step},'"
            return Write("query", text, {"branch": branch}, state)
        if kind in ("load", "import"):
            added = {key + 10 * step + row: str(step) for row in range(1, 4)}
            rows.update(added)
            text = "id,v\n" + "".join(f"{key},{value}\n" for key, value in added.items())
            return Write(kind, text, {"branch": branch, "type": "P"}, state)
        if kind == "branch" and branch == "main":
            name = f"c{self.number}-{step}"
            return Write("branch_create", None, {"name": name}, {**state, name: dict(rows)})
        if kind == "branch":
            del state[branch]
            return Write("branch_delete", None, {"name": branch}, state)
        if kind == "optimize":
            return Write("optimize", None, {}, state)
        if kind == "gc":
            return Write("gc", None, {"keep": 1}, state)
        if kind == "close" and self.random.random() < 0.5:
            return Write(address, None, {}, None, "DELETE")
        return Write(address + "/token_revoke", None, {"name": self.tenant}, None)

    def run_import(self, machine, step):
        write, name = self.writes[step], f"{self.number}/{step}"
        graph = directory_of(machine, self.tenant) if self.by_directory else self.tenant
        words = ["P=" + machine.write(f"{self.number}-{step}.csv", write.body), "--branch", write.query["branch"]]
        env = {} if self.by_directory else {"SLUICE_SOCKET": machine.socket_path}
        result = machine.say(machine.start("import", graph, *words, "--op-id", name, "--json", env=env))
        if result.code != 0 and machine.is_killed:
            raise ConnectionError(result.err)
        return CommandReply(500 if result.code else 200, result.out)

    def send(self, machine, step):
        write = self.writes[step]
        if write.route == "import":
            return self.run_import(machine, step)
        headers = dict(CSV) if write.route == "load" else {}
        if write.route != "gc" and write.state is not None:
            headers["Idempotency-Key"] = f"{self.number}/{step}"
        token = "operator" if write.route.startswith("/") else self.tenant
        return machine.ask(write.verb, write.route, write.body, headers, token, self.tenant, **write.query)

    def complete(self, write):
        """Repeats a write until it is acknowledged, or sets `refusal`."""
        self.writes.append(write)
        write.sent = time.monotonic()
        while True:
            try:
                reply = self.send(self.machine, self.acknowledged)
            except (OSError, http.client.HTTPException):
                self.refusal = {"code": "disconnected"}
                return
            if reply.status < 300 and write.route.endswith("token_revoke") and reply.document.get("copied") is False:
                self.refusal = {"code": "FENCED"}  # such a host revokes the token only for itself
                return
            if reply.status < 300:
                write.acknowledged = time.monotonic()
                self.acknowledged += 1
                return
            error = reply.document["error"]
            transient = error["code"] != "FENCED" and (error.get("retryable") or error.get("committed"))
            if not transient or write.state is None or self.stopping.wait(0.05):
                self.refusal = {**error, "code": "abandoned"} if transient else error
                return

    def run(self):
        """The pauses grow, so that a drill on a slow machine makes few more writes."""
        while not self.stopping.wait(self.random.random() * (0.1 if len(self.writes) < 16 else 1)):
            self.complete(self.plan())
            if self.refusal or self.states[-1] is None:
                return

    def part_of(self, graph):
        """This client's part of a tenant's content."""
        return graph and {
            branch: {key: value for key, value in rows.items() if key // KEYS == self.number}
            for branch, rows in graph.items()
            if branch == "main" or branch.startswith(f"c{self.number}-")
        }
