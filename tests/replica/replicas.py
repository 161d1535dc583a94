"""An origin on each transport, and the comparison of a replica with it."""

import json
import pathlib
import sys
from typing import Any

from support.s3 import shared_server, without_aws

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "serve"))
from gateway import ApiTest, entry  # noqa: E402

SCHEMA = {
    "open": True,
    "nodes": {"P": {"key": "id", "properties": {"id": "int64", "name": "string", "n": "int64?"}}},
    "edges": {"K": {"from": "P", "to": "P", "properties": {"w": "int64?"}}},
}
SHARED = ("commit", "kind", "actor", "time", "message", "inserted", "updated", "deleted")  # members of `log`
READER = {"SLUICE_TOKEN": "reader"}  # may run a backup
LIMITED = {"SLUICE_TOKEN": "limited"}  # reads only `main` and `side`
SIDE_ONLY = {"SLUICE_TOKEN": "side-only"}
WRITER = {"SLUICE_TOKEN": "writer"}
SIDE_WRITER = {"SLUICE_TOKEN": "side-writer"}  # reads and writes only `side`
ADMIN = {"SLUICE_TOKEN": "admin"}


class ReplicaTest(ApiTest):  # type: ignore[misc]
    def run_program(self, *words: str, **options: Any) -> Any:
        """A host or a follower may be running, so other processes are no fault."""
        result = self.finish(self.start(*words, **options))
        for report in "Sanitizer", "runtime error:", "assertion failed":
            self.assertNotIn(report, result.err)
        return result

    def serve_graph(self, name: str = "G", **settings: Any) -> str:
        """Returns the graph's URL."""
        tokens = [
            entry("reader", "read"),
            entry("writer", "write"),
            entry("admin", "admin"),
            {**entry("side-writer", "write"), "branches": ["side", "*/*"]},
            {**entry("limited", "read"), "branches": ["main", "side"]},
            {**entry("side-only", "read"), "branches": ["side"]},
        ]
        self.configure({"path": name, "tokens": tokens, **settings}, api={"listen": f"127.0.0.1:{self.port}"})
        self.serve()
        return str(self.url(name))

    def use_bucket(self) -> str:
        """Returns the address for a graph."""
        store = shared_server()
        self.environment: dict[str, str] = {
            **without_aws(self.environment),
            **store.environment,
            "SLUICE_CACHE_DIR": self.path("cache"),
        }
        return f"s3://{store.make_bucket()}/origin"

    def people(self, keys: Any, name: str = "person", file: str = "p.csv") -> str:
        return "P=" + str(self.write(file, "id,name\n" + "".join(f"{key},{name} {key}\n" for key in keys)))

    def make_origin(self, graph: str = "G", rows: int = 300) -> None:
        self.init(SCHEMA, graph)
        self.done("load", graph, self.people(range(rows)))

    def pull(self, replica: str = "R", **options: Any) -> Any:
        return self.done("pull", replica, "--json", **options).document

    def push(self, clone: str = "A", *words: str, **options: Any) -> Any:
        return self.done("push", clone, *words, "--json", **options).document

    def failure(self, *words: str, **options: Any) -> Any:
        """The error of a command that must fail."""
        result = self.run_program(*words, "--json", **options)
        self.assertGreater(result.code, 0, (words, result.out, result.err))
        return result.error

    def branches(self, graph: str = "G") -> list[str]:
        return sorted(branch["branch"] for branch in self.done("branch", "list", graph, "--json").lines)

    def log(self, graph: str, *words: str) -> list[Any]:
        commits = self.done("log", graph, "--json", *words).lines
        return [(*(commit[name] for name in SHARED), commit["parents"][1:]) for commit in commits]

    def state(self, graph: str, *words: str) -> dict[str, Any]:
        """The schema, notes and rows, with their ids."""
        schema = self.done("schema", "show", graph, *words).document
        found = {"schema": schema, "notes": self.done("imports", "show", graph, "--json", *words).lines}
        for kind, ends in (("nodes", []), ("edges", ["from", "to"])):
            for name, definition in schema.get(kind, {}).items():
                columns = ",".join(["_row_id", *ends, *definition.get("properties", ())])
                found[name] = sorted(
                    self.done("scan", graph, name, "--columns", columns, "--json", *words).out.splitlines()
                )
        return found

    def check_equal(self, replica: str = "R", origin: str = "G", *words: str) -> None:
        self.assertEqual(self.state(replica), self.state(origin, *words))
        self.assertEqual(self.log(replica, "-n", "1"), self.log(origin, "-n", "1", *words))

    def holders(self, graph: str, secret: str) -> list[str]:
        """The files that have these bytes."""
        files = [path for path in pathlib.Path(self.path(graph)).rglob("*") if path.is_file()]
        return [str(path) for path in files if secret.encode() in path.read_bytes()]

    def insert(self, key: int, name: str = "small", *words: str, graph: str = "G") -> None:
        record = {"op": "insert", "node": "P", "set": {"id": key, "name": name}}
        self.done("mutate", graph, self.write("m.jsonl", json.dumps(record)), *words)
