"""The OpenAPI document against the host: every route's real result fits its schema, and a generated client works."""

import json
import os
import re
import subprocess
import sys
import unittest

import jsonschema_rs
from gateway import ApiTest, entry
from serving import insert
from support.program import TIMEOUT

SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64", "v": {"type": "string?", "default": "x"}},
                    "checks": {"id": {"min": 0}}, "indexes": {"words": {"kind": "text", "on": "v"}}},
              "Loose": {"properties": {"n": "int64", "_labels": "list<string>?"}, "unique": [["n"]], "labels": ["A"],
                        "other_labels": ["B"]}},
    "edges": {"E": {"from": "P", "to": "P", "key": [], "cardinality": {"out": "0..1"}, "label": "TO"}},
}
GROWN = {**SCHEMA, "nodes": {**SCHEMA["nodes"], "New": {"key": ["a", "b"], "properties": {"a": "int64", "b": "date"}}}}
RECORDS = [{"op": "insert", "node": "P", "set": {"id": 1}}, {"op": "upsert", "node": "P", "key": 2, "set": {}},
           {"op": "insert", "edge": "E", "from": 1, "to": 2}, {"op": "insert", "node": "Loose", "set": {"n": 1}},
           {"op": "assert", "node": "P", "key": 9, "absent": True}]
# The operation, its parameters, and its body. They run in this order.
REQUESTS = [
    ("create_graph", "", {"schema": SCHEMA, "quota": "1G", "tokens": [entry("G-admin", "admin")]}),
    ("mutate", "", RECORDS),
    ("mutate", "dry_run=true", [{"op": "delete", "node": "P", "key": 1, "detach": True, "if": {"v": "x"}}]),
    ("load", "type=P&evolve=true", [{"id": 3, "w": 1}]),
    ("load", "type=P&mode=sync&where=id=3&allow=values-removed", [{"id": 3, "v": "y"}]),
    ("infer", "type=T", [{"id": 1}]),
    ("schema_plan", "", GROWN),
    ("schema_apply", "allow_data_loss=true", GROWN),
    ("schema_open", ""),
    ("import", "type=Town", [{"id": 1}, {"id": 2}]),
    ("imports_show", ""),
    ("imports_forget", "names=Town"),
    ("checkpoint_create", "name=then"),
    ("branch_create", "name=side"),
    ("branch_create", "name=other"),
    *(("mutate", "branch=" + name, [{"op": "update", "node": "P", "key": 1, "set": {"v": name}}])
      for name in ("side", "other")),
    ("branch_list", ""),
    ("merge", "source=side&delete_source=true"),
    ("merge", "source=other", None, 409),
    ("branch_delete", "name=other"),
    *((name, "") for name in ("count", "describe", "log", "changes", "checkpoint_list", "schema_show",
                              "snapshot", "status", "verify", "recover", "upgrade", "index", "gc", "jobs")),
    ("log", "audit=true"),
    ("show", "commit=2"),
    ("scan", "type=P&limit=1"),
    ("scan", "type=Absent", None, 400),
    ("scan_post", "", {"type": "P", "where": "id in $ids", "params": {"ids": [1]}, "limit": 5}),
    ("splits", "type=P&count=2"),
    ("get", "type=P&keys=1&keys=9"),
    ("search", "type=P&text=side"),
    ("search_post", "", {"type": "P", "text": "side", "keys": [1]}),
    ("sql", "query=FROM+P"),
    ("sql_post", "", {"query": "SELECT $n", "param": ["n=1"]}),
    ("query", "query=MATCH+(n:Nobody)+RETURN+n&format=typed"),
    ("query_post", "", {"query": "MATCH (p:P {id: $id}) SET p.v = 'z' RETURN p", "params": {"id": 2}}),
    ("query_post", "", {"query": "CREATE INDEX by_v FOR (p:P) ON (p.v)", "format": "typed"}),
    ("neighbors", "type=P&key=1&columns=v"),
    ("neighbors_post", "", {"type": "P", "key": "1"}),
    ("path", "type=P&key=1&to_type=P&to_key=2&columns=v"),
    ("diff", "from=1&to=head"),
    ("diff", "from=1&to=head&keys=true"),
    ("diff", "from=then&to=head&keys=true"),
    ("snapshot_diff", "at=then&to=head"),
    ("history", "type=P&key=2"),
    ("history", "type=P&key=2&blame=true"),
    ("revert", "to=head"),
    ("undo", "commit=head&dry_run=true"),
    ("optimize", "purge=true"),
    ("gc", "dry_run=true&keep=1"),
    ("checkpoint_delete", "name=then"),
    ("create_token", "name=t&role=read&expires=1d&branches=main"),
    ("expire_token", "name=t&expires=2d"),
    ("update_graph", "", {"weight": 2}),
    ("show_graph", ""),
    ("revoke_token", "name=t"),
    ("show_backup", ""),
]
LAST = [("list_jobs", ""),
        ("remove_graph", "keep=1h"), ("list_graphs", ""), ("restore_graph", ""), ("list_graphs", ""),
        ("remove_graph", "keep=1h"), ("purge_graph", ""), ("start_backup", "")]
PROGRAM = """
import sys
from client import AuthenticatedClient
from client.api.default import count, get, load, mutate, query, query_post, scan
from client.models import Mutation, MutationOp, QueryPostBody, Row

with AuthenticatedClient(sys.argv[1], "G-write") as client:
    records = [Mutation(op=MutationOp.INSERT, node="P", set_=Row.from_dict({"id": 2**53 + n})) for n in (1, 2)]
    done = mutate.sync("G", client=client, body=records)
    assert (done.inserted, done.commit.branch) == (2, "main"), done
    assert mutate.sync("G", client=client, body=records).error.code == "KEY_CONFLICT"
    assert load.sync("G", client=client, type_="P", body=[Row.from_dict({"id": 5, "v": "loaded"})]).inserted == 1
    page = scan.sync("G", client=client, type_="P", limit=3)
    rest = scan.sync("G", client=client, type_="P", limit=3, at=page.next_.at, offset=page.next_.offset)
    assert rest.next_ is None
    assert get.sync("G", client=client, type_="P", keys=["5"]).rows[0]["v"] == "loaded"
    asked = QueryPostBody(query="MATCH (p:P {id: $id}) SET p.v = 'set' RETURN p.v AS v", params={"id": 1})
    changed = query_post.sync("G", client=client, body=asked)
    assert (changed.rows[0]["v"], changed.summary.updated, count.sync("G", client=client)["P"]) == ("set", 1, 4)
    assert query.sync("G", client=client, query="RETURN $a AS a", param=["a=7"]).rows[0]["a"] == 7
    assert scan.sync("G", client=client, type_="P", where="id = $id", param=["id=5"]).rows[0]["v"] == "loaded"
    print(sorted(row["id"] for row in page.rows + rest.rows))
"""


def closed(schema):
    """The published schemas admit members of later releases. These admit only what they describe."""
    if isinstance(schema, list):
        return [closed(each) for each in schema]
    if not isinstance(schema, dict):
        return schema
    listed = schema.get("type") == "object" and "properties" in schema
    return {**({"additionalProperties": False} if listed else {}),
            **{name: closed(value) for name, value in schema.items()}}


class Described(ApiTest):
    def validate(self, schema, value, where):
        validator = jsonschema_rs.Draft202012Validator({**schema, "components": self.components}, validate_formats=True)
        errors = [f"{error.instance_path}: {error.message}" for error in validator.iter_errors(value)]
        self.assertEqual(errors, [], where)

    def check(self, name, query, body=None, status=None):
        verb, path, route = self.routes[name]
        self.unseen.discard(name)
        if "dry_run" not in query and any(each.get("name") == "dry_run" for each in route["parameters"]):
            self.check(name, "&".join(filter(None, [query, "dry_run=true"])), body, status)
        if body is not None:
            content = route["requestBody"]["content"]
            media = content["application/merge-patch+json" if verb == "PATCH" else "application/json"]
            self.validate(media.get("schema", {}), body, name)
        defaults = [f"{each['name']}={each['schema']['default']}" for each in route["parameters"]
                    if "default" in each.get("schema", ())]
        target = path.replace("{graph_name}", "G") + "?" + "&".join(filter(None, [query, *defaults]))
        reply = self.ask(verb, target, body and json.dumps(body), {"Content-Type": "application/json"},
                         token="operator" if route["x-role"] == "operator" else "G-admin")
        expected = status or int(next(iter(route["responses"])))
        self.assertEqual((reply.status, reply.headers["Content-Type"]), (expected, "application/json"), reply.body)
        described = self.components["responses"]["Error"] if status else route["responses"][str(expected)]
        schema = described["content"]["application/json"]["schema"]
        self.assertNotEqual(schema, {"$ref": "#/components/schemas/Object"}, name + " has no shape")
        self.validate(schema, reply.document, reply.body)
        return reply.document

    def test_the_result_of_every_route_fits_its_schema(self):
        self.configure_api(host={"directory": "catalog", "backup": {"destination": "copies", "every_seconds": 0}})
        self.serve()
        document = self.ok("GET", "/v1/openapi.json").document
        self.components = closed(document["components"])
        self.routes = {route["operationId"]: (verb.upper(), path, route)
                       for path, verbs in document["paths"].items() for verb, route in verbs.items()}
        self.unseen = set(self.routes) - {"copy", "commits", "files", "accept"}  # which return or take bytes
        for request in REQUESTS:
            with self.subTest(request[:2]):
                self.check(*request)
        (row,) = self.check("query", "query=MATCH+(a)-[e]->()+RETURN+a,e")["rows"]
        self.validate({"$ref": "#/components/schemas/Node"}, row["a"], "a node")
        self.validate({"$ref": "#/components/schemas/Relationship"}, row["e"], "a relationship")
        begun = self.check("parts_begin", "parts=1")
        load = "load=" + begun["load"]
        result = self.check("parts_stage", load + "&type=P&part=0", [{"id": 77}])["result"]
        self.check("parts_renew", load)
        self.check("parts_commit", f"{load}&op_id={begun['operation_id']}&results={result}")
        self.check("parts_end", load)
        feed = self.send("GET", "changes", follow="true").getresponse()
        (job,) = [job for job in self.check("jobs", "")["jobs"]
                  if job["command"] == "changes" and job["state"] == "running"]
        self.check("cancel", "job=" + job["job"])
        feed.close()
        for request in LAST:
            with self.subTest(request):
                self.check(*request)
        self.assertEqual(self.unseen, set())
        with self.assertRaisesRegex(AssertionError, "extra"):
            self.validate({"$ref": "#/components/schemas/Files"}, {"files": 1, "bytes": 1, "extra": 1}, "")
        self.end()

    def test_a_generated_client_mutates_and_reads_rows(self):
        self.host("G")
        self.ok("POST", "mutate", insert(1))
        document = self.ok("GET", "/v1/openapi.json").document
        if not os.environ.get("SLUICE_LONG"):  # only what the program calls
            document["paths"] = {path: verbs for path, verbs in document["paths"].items()
                                 if path.rpartition("/")[2] in ("count", "get", "load", "mutate", "query", "scan")}
            schemas, used = document["components"]["schemas"], {}
            document["components"]["schemas"] = used
            while wanted := set(re.findall(r"schemas/(\w+)", json.dumps(document))) - set(used):
                used.update({name: schemas[name] for name in sorted(wanted)})
        self.write("openapi.json", document)
        self.write("generator.json", {"post_hooks": []})

        def python(*words):
            done = subprocess.run([sys.executable, *words], cwd=self.folder, env=self.environment, capture_output=True,
                                  text=True, timeout=4 * TIMEOUT)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            return done.stdout

        python(*"-m openapi_python_client generate --path openapi.json --config generator.json --meta none".split(),
               "--output-path", "client")
        generated = {name.removesuffix(".py").rstrip("_") for name in os.listdir(self.path("client/api/default"))}
        described = {route["operationId"] for verbs in document["paths"].values() for route in verbs.values()}
        self.assertEqual(described - generated, set())
        for name in os.listdir(self.path("client/api/default")):  # no argument hides a name of the generator's own
            source = self.read("client/api/default/" + name)
            own = re.findall(r"^    (\w+): dict.* = \{|^from urllib.parse import (\w+)", source, re.M)
            self.assertEqual([each for each in map("".join, own) if re.search(rf"^    {each}: .*,$", source, re.M)], [])
        self.assertEqual(python("-c", PROGRAM, "http://127.0.0.1:%d" % self.port), f"{[1, 5, 2**53 + 1, 2**53 + 2]}\n")


if __name__ == "__main__":
    unittest.main()
