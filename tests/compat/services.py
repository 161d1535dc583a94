"""Observes what a build offers besides commands on a directory: graphs on S3, the HTTP API over a host's catalog, and
the fields of requests. freeze.py stores the data and records the observations in services.json; test_services.py
repeats them. A later release needs further requests in a table of its own, because a recording may not lack an answer.
"""

import json
import os
import pathlib
import re
import shutil
import sys

from compat import interfaces
from compat.recording import Session
from support.s3 import shared_server, without_aws

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "serve"))
import sluice  # noqa: E402, F401 (others import it from here)
from gateway import ARROW, ROLES, ApiTest, entry  # noqa: E402

ROW = '{"op": "insert", "node": "P", "set": {"id": %d}}'
SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64", "name": "string?"}}},
    "edges": {"E": {"from": "P", "to": "P", "key": [], "properties": {}}},
}
CSV = {"Content-Type": "text/csv"}
KEY = {"Idempotency-Key": "stored"}
# Token, method, route, body and headers, in the order in which they are sent.
REQUESTS = [
    ("read", "GET", "count"),
    ("read", "GET", "scan?type=P&limit=1"),
    ("read", "GET", "scan?type=P", None, {"Accept": "text/csv"}),
    ("read", "GET", "scan?type=P", None, {"Accept": ARROW}),
    ("read", "GET", "scan?type=P", None, {"Accept": "image/png"}),
    ("read", "GET", "scan?type=Absent"),
    ("read", "GET", "get?type=P&keys=1"),
    ("read", "GET", "get?type=P&keys=99"),
    ("read", "GET", "neighbors?type=P&key=1"),
    ("read", "POST", "sql", "select count(*) as n from P"),
    *(("read", "GET", route) for route in ("describe", "log", "branch_list", "schema_show", "snapshot", "status")),
    *(("read", "GET", route) for route in ("verify", "changes?since=1", "count?branch=absent", "absent")),
    ("read", "GET", "mutate"),
    ("read", "POST", "mutate", ROW % 5),
    ("none", "GET", "count"),
    ("write", "POST", "mutate", ROW % 4, KEY),
    ("write", "POST", "mutate", ROW % 5, KEY),
    ("write", "POST", "mutate", ROW % 5),
    ("write", "POST", "mutate", ROW % 1),
    ("write", "POST", "mutate", "{"),
    ("write", "POST", "load?type=P", "id\n6\n", CSV),
    ("write", "POST", "load?type=E", "from,to\n1,99\n", CSV),
    ("write", "POST", "load?type=P", "id\n7\n", {"Content-Type": "text/csv", "Content-Encoding": "br"}),
    ("write", "POST", "branch_create?name=side"),
    ("write", "POST", "branch_create?name=side"),
    ("write", "POST", "mutate?branch=side", ROW % 8),
    ("write", "POST", "merge?source=side"),
    ("write", "POST", "checkpoint_create?name=now"),
    ("write", "POST", "gc"),
    *(("admin", "POST", route) for route in ("optimize", "index", "gc")),
    ("read", "GET", "jobs"),
    ("admin", "DELETE", "/v1/graphs/G"),
    ("operator", "PUT", "/v1/graphs/G", json.dumps({"schema": SCHEMA})),
    ("operator", "PUT", "/v1/graphs/new", json.dumps({"schema": SCHEMA})),
    ("operator", "DELETE", "/v1/graphs/new"),
    ("operator", "DELETE", "/v1/graphs/new"),
]
ON_BUCKET = """verify {}
count {}
scan {} P
scan {} P --branch side
scan {} P --at first
neighbors {} P 1 --edge E
log {} --all
mutate {} new.jsonl
merge {} side
gc {} --keep 1
scan {} P --columns id
verify {} --quick"""


class Services(Session, ApiTest):
    def varying(self, value):
        """Marks output that has new ids, times or sizes in each run. A recording keeps only its shape."""
        return value

    def write_rows(self):
        self.write("people.csv", "id,name\n1,a\n2,b\n3,\n")
        self.write("links.csv", "from,to\n1,2\n1,3\n")

    # ---- the HTTP API, on a graph of the host's catalog ----

    def serve_catalog(self):
        self.configure_api(host={"directory": "catalog", "http": self.http_path})
        self.serve()

    def store_catalog(self):
        self.serve_catalog()
        graph = {"schema": SCHEMA, "quota": "64M", "weight": 3, "tokens": [entry("G-" + r, r) for r in ROLES]}
        self.assertEqual(self.ask("PUT", "/v1/graphs/G", json.dumps(graph), token="operator").status, 201)
        self.ok("POST", "load?type=P", self.read("people.csv"), CSV)
        self.ok("POST", "load?type=E", self.read("links.csv"), CSV)
        self.ok("POST", "mutate", ROW % 4, KEY)
        self.end()
        for name in ("c.json", "log"):
            os.remove(self.path(name))

    def observe_api(self):
        self.serve_catalog()
        replies = {}
        for number, (role, verb, route, *rest) in enumerate(REQUESTS):
            reply = self.ask(verb, route, *rest, token=role if role == "operator" else "G-" + role)
            media = reply.headers.get_content_type()
            body = (
                self.varying([reply.document] if media == "application/json" else reply.lines)
                if "json" in media
                else None
            )
            replies[f"{number} {role} {verb} {route}"] = {
                "status": reply.status,
                "type": media,
                "body": body or "<any>",
            }
        routes = {
            f"{verb} {path}": {
                "role": route.get("x-role"),
                "parameters": {parameter.get("name") or parameter["$ref"]: True for parameter in route["parameters"]},
            }
            for path, verbs in self.ok("GET", "/v1/openapi.json").document["paths"].items()
            for verb, route in verbs.items()
            if "parameters" in route
        }
        status = self.graph_status("G")
        metrics = dict(re.findall(r"^# TYPE (\S+) (\S+)", self.get("/metrics")[1], re.MULTILINE))
        self.end()
        return {
            "replies": replies,
            "routes": routes,
            "metrics": metrics,
            "settings": [status["quota_bytes"], status["weight"]],
        }

    # ---- a graph on S3; its objects are kept in the directory "bucket" ----

    def use_bucket(self):
        server = shared_server()
        bucket = server.make_bucket()
        cache = os.path.join(self.folder, "cache-" + bucket)
        self.environment = {**without_aws(self.environment), **server.environment, "SLUICE_CACHE_DIR": cache}
        return server, bucket, f"s3://{bucket}/g"

    def store_bucket(self):
        server, bucket, url = self.use_bucket()
        self.done("init", url, "--schema", self.write("small.json", SCHEMA))
        self.done("load", url, "P=people.csv", "E=links.csv", "--index")
        self.done("checkpoint", "create", url, "first")
        self.done("branch", "create", url, "side")
        for key in range(10, 50):  # enough small commits to be compacted
            self.done("mutate", url, self.write("small.jsonl", ROW % key))
        self.done("mutate", url, self.write("small.jsonl", ROW % 9), "--branch", "side")
        for key in server.sizes(bucket):
            path = pathlib.Path(self.path("bucket"), key)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(server.get(bucket, key))
        shutil.rmtree(self.environment["SLUICE_CACHE_DIR"])

    def observe_bucket(self):
        server, bucket, url = self.use_bucket()
        stored = pathlib.Path(self.path("bucket"))
        for path in stored.rglob("*"):
            if path.is_file():
                server.put(bucket, str(path.relative_to(stored)), path.read_bytes())
        results = {}
        for command in ON_BUCKET.split("\n"):
            result = self.observe(command.format(url))
            results[command] = (
                result if command.startswith(("count", "scan", "neighbors", "log")) else self.varying(result)
            )
        return results

    # ---- requests of the C API ----

    def observe_operations(self):
        """The fields of each request to sluice_call, and the signature of the module that __all__ omits."""
        from sluice import dask
        from sluice._library import ffi, lib

        result, error = ffi.new("char **"), ffi.new("sluice_error *")
        self.assertEqual(lib.sluice_call(ffi.NULL, b"operations", ffi.NULL, ffi.NULL, result, ffi.NULL, error), 0)
        operations = map(json.loads, ffi.string(result[0]).splitlines())
        lib.sluice_free(result[0])
        fields = {
            operation["operation"]: {
                name: {
                    "kind": field["kind"],
                    "choices": dict.fromkeys(re.findall(r"[^|]+", field["choices"] or ""), True),
                }
                for name, field in operation["fields"].items()
            }
            for operation in operations
        }
        return {"fields": fields, "dask.load": interfaces.signature(dask.load)}


OBSERVERS = {
    "api": Services.observe_api,
    "bucket": Services.observe_bucket,
    "operations": Services.observe_operations,
}
