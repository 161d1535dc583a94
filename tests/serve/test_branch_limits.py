#!/usr/bin/env python3
"""Tokens that are limited to branches, on every route and parameter of the route table.

A new route must be in VALID or WHOLE. A new parameter whose description suggests a branch or a commit must be in USES
or HARMLESS. Each use is then tried with a name that the token may use and with one that it may not.
"""

import json
import re

from gateway import CSV, entry
from managed import ManagedTest, sluice
from serving import SCHEMA, insert
from support.program import main

OWN = {"branch": "job/1"}
LOAD = {**OWN, "load": "0190a000-0000-7000-8000-000000000001"}
SCHEMA_TEXT = json.dumps(SCHEMA)
# Parameters and body of a request that the job's token may make.
VALID = {
    **dict.fromkeys(
        ("count", "describe", "log", "changes", "snapshot", "schema_show", "schema_open", "optimize", "index"),
        (OWN, None),
    ),
    **dict.fromkeys(("load", "import", "infer"), ({**OWN, "type": "P"}, "id\n")),
    **dict.fromkeys(("schema_plan", "schema_apply"), (OWN, SCHEMA_TEXT)),
    "commits": (OWN, None),
    "accept": ({**OWN, "type": "rows"}, "rows"),
    "parts_begin": (OWN, None),
    "parts_stage": ({**LOAD, "type": "P"}, "id\n"),
    "parts_commit": ({**LOAD, "op_id": "o"}, None),
    **dict.fromkeys(("parts_renew", "parts_end"), (LOAD, None)),
    "splits": ({**OWN, "type": "P"}, None),
    "scan": ({**OWN, "type": "P"}, None),
    "get": ({**OWN, "type": "P", "keys": 1}, None),
    "history": ({**OWN, "type": "P", "key": 1}, None),
    "neighbors": ({**OWN, "type": "P", "key": 1}, None),
    "path": ({**OWN, "type": "P", "key": 1, "to_type": "P", "to_key": 1}, None),
    "search": ({**OWN, "type": "P"}, None),
    "sql": (OWN, "nonsense"),  # the host authorizes before it starts DuckDB
    "query": (OWN, "RETURN 1"),
    "mutate": (OWN, insert(1)),
    "show": ({**OWN, "commit": "head"}, None),
    "diff": ({**OWN, "from": "head", "to": "head"}, None),
    "snapshot_diff": ({**OWN, "to_branch": "job/1"}, None),
    "merge": ({"source": "shared", "into": "job/1"}, None),
    "imports_show": (OWN, None),
    "imports_forget": ({**OWN, "names": "P"}, None),
    "revert": ({**OWN, "to": "head"}, None),
    "undo": ({**OWN, "commit": "head"}, None),
    "branch_create": ({"name": "job/1", "from": "shared"}, None),
    "branch_delete": ({"name": "job/absent"}, None),
    "checkpoint_create": ({"name": "job/mark", "branch": "shared"}, None),
    "checkpoint_delete": ({"name": "job/absent"}, None),
    **dict.fromkeys(("branch_list", "checkpoint_list", "jobs"), ({}, None)),
    "cancel": ({"job": "0190a000-0000-7000-8000-000000000001"}, None),
}
WHOLE = {
    **dict.fromkeys(("status", "verify", "copy", "files"), "read"),
    **dict.fromkeys(("gc", "recover", "upgrade"), "write"),
}
# By route and parameter, or by parameter. "route": read or write, as the route's role is.
USES = {
    "branch": "route",
    "at": "place",
    "if_schema": "place",
    "undo.commit": "place",
    "to_branch": "read",
    **dict.fromkeys(("diff.from", "diff.to", "show.commit", "revert.to", "snapshot_diff.to", "changes.since"), "place"),
    **dict.fromkeys(
        ("merge.source", "branch_create.from", "load.from", "import.from", "checkpoint_create.branch"), "read"
    ),
    **dict.fromkeys(("merge.into", "branch_create.name", "branch_delete.name"), "write"),
    **dict.fromkeys(("checkpoint_create.name", "checkpoint_delete.name"), "write"),
}
# They name no other branch, or test_flags_and_indirect_names covers them.
HARMLESS = {"if_head", "message", "create_branch", "merge.delete_source", "merge.on_conflict", "query.transaction"}
HARMLESS |= {"gc.keep", "undo.on_conflict"}
HARMLESS |= {"commits.since", "commits.depth", "files.names"}  # tests/replica/test_hosted.py covers them
HARMLESS |= {"parts_begin.op_id", "parts_begin.parts", "scan.split"}  # test_hosted_parts.py covers the last
SUSPECT = re.compile(r"branch|commit|checkpoint|\bplace|generation|cursor|transaction|snapshot")


class Limits(ManagedTest):
    def setUp(self):
        super().setUp()
        self.manage()
        tokens = [
            entry("all", "admin"),
            {**entry("job", "admin"), "branches": ["shared", "job/*", "0*"], "write_branches": ["job/*", "main"]},
            {**entry("writer", "admin"), "write_branches": ["job/*"]},
        ]
        self.operator.create("G", SCHEMA, tokens=tokens)
        for name in ("job/1", "shared", "secret", "2026-99-99"):
            self.ok("POST", "branch_create", token="all", name=name)
        self.commit = self.ok("POST", "mutate", insert(666), token="all", branch="secret").document["commit"]["id"]
        self.ok("POST", "checkpoint_create", token="all", name="mark", branch="secret")

    def refuses(self, route, parameters, body=None, token="job"):
        """Whether the limit refused it, in which case no job has started."""
        reply = self.ask(
            "POST", route, body, CSV if route in ("load", "import", "infer") else None, token, **parameters
        )
        error = reply.document["error"] if reply.status >= 400 else {}
        self.assertNotRegex(
            error.get("text") or "", "unknown parameter|the parameter .* is missing", (route, parameters)
        )
        self.assertNotIn(b'"id":666', reply.body)
        self.assertEqual(reply.status == 403, (error.get("details") or {}).get("limited", False), reply.body)
        return reply.status == 403

    def test_the_fork_is_never_read_from_a_third_branch(self):
        for name in ("job/1", "shared"):
            self.ok("POST", "merge", token="all", source="secret", into=name)
        reply = self.ask("POST", "snapshot_diff", token="job", branch="shared", to_branch="job/1", since_fork="true")
        self.assertEqual(reply.status, 404, reply.body)
        self.assertIn(b"third branch", reply.body)
        self.ok("POST", "mutate", insert(777), token="all", branch="job/1")
        for token in ("all", "writer"):
            reply = self.ok("POST", "snapshot_diff", token=token, branch="shared", to_branch="job/1", since_fork="true")
            self.assertEqual((b'"id":777' in reply.body, b'"id":666' in reply.body), (True, False))

    def test_a_relative_place_gives_no_further_right(self):
        def is_refused(place):
            answers = {
                self.refuses("scan", {**OWN, "type": "P", "at": place}),
                self.refuses("diff", {**OWN, "from": "head", "to": place, "values": "true"}),
            }
            (answer,) = answers
            return answer

        self.ok("POST", "mutate", insert(1), token="all", branch="job/1")
        for name in ("head~2", "job/mark", "0~1"):
            self.ok("POST", "checkpoint_create", token="all", name=name, branch="secret" if "head" in name else "job/1")
        self.ok("POST", "branch_create", token="all", name="shared~3", **{"from": "secret"})
        for place in ("head~1", "job/1~1", "shared~0", "0~1", "job/mark~0"):
            self.assertFalse(is_refused(place), place)
        for place in ("secret~0", "mark~0", "head~2", "head~2~0", "shared~3", "shared~3~0", "job/mark~1"):
            self.assertTrue(is_refused(place), place)
        self.assertTrue(self.refuses("branch_create", {"name": "job/2", "from": self.commit + "~0"}))
        self.assertFalse(self.refuses("branch_create", {"name": "job/2", "from": "job/1~1"}))
        self.assertEqual(self.ok("GET", "count", token="all", at="head~2").document["P"], 1)
        with sluice.connect(self.url(), token="job") as graph, graph.snapshot("shared", "job/1~0") as snapshot:
            self.assertEqual(snapshot.count("P"), 1)
            self.assertEqual(len(graph.diff("head~1", "head", branch="job/1", types="P")), 1)
        self.end()

    def test_sql_and_history_check_each_place(self):
        self.ok("POST", "mutate", json.dumps({"op": "delete", "node": "P", "key": 666}), token="all", branch="secret")
        self.ok("POST", "checkpoint_create", token="all", name="job/mark", branch="secret")
        self.ok("POST", "mutate", insert(1), token="all", branch="job/1")
        forms = ("scan('P', at := {})", "scan('P', branch := {})", "diff('P', 'head', {})", "diff('P', {}, 'head')")
        forms += ("changes('P', at := {})", "changes('P', since := {})", "commits(branch := {})")
        refused = [form.format(name) for form in forms for name in ("'sec' || 'ret'", "'mark'")]
        refused += ["scan('P', at := 'secret~1')", "scan('P', at := 'job/mark~1')", "changes('P', at := 'job/mark')"]
        refused += [f"scan('P', branch := '{name}', at := 2)" for name in ("secret", "main")]
        cases = [({}, call) for call in refused]
        cases += [({"at": "job/mark"}, call) for call in ("scan('P', at := 'head~1')", "changes('P')", "commits()")]
        for place, call in cases:
            self.assertTrue(self.refuses("sql", {**OWN, **place}, "FROM " + call), call)
        self.assertTrue(self.refuses("history", {**OWN, "at": "job/mark", "type": "P", "key": 666}))
        with sluice.connect(self.url(), token="job") as graph:
            for place in ({}, {"at": 1}, {"at": "job/mark"}):  # the first commit is in the log of main
                ids = graph.sql("SELECT id FROM scan('P', at := 2)", branch="job/1", **place)["id"]
                self.assertEqual(ids.to_pylist(), [1])
                with self.assertRaises(sluice.SluiceError) as caught:
                    graph.sql("FROM scan('P', at := ?)", [self.commit], branch="job/1", **place)
                self.assertEqual(caught.exception.code, "NOT_FOUND")
            keys = graph.sql("SELECT key FROM diff('P', 'job/mark', 'job/1')", branch="shared")["key"]
            self.assertEqual(keys.to_pylist(), ["1"])
            self.assertEqual([each.change for each in graph.history("P", 1, branch="job/1")], ["insert"])
        with sluice.connect(self.url(), token="all") as graph:
            self.assertEqual([each.change for each in graph.history("P", 666, at="job/mark")], ["delete", "insert"])
        self.end()

    def test_an_undo_does_not_look_into_a_merged_branch(self):
        self.ok("POST", "merge", token="all", source="secret", into="job/1")
        self.assertEqual(self.ask("POST", "undo", token="job", commit=self.commit, **OWN).outcome, (404, "NOT_FOUND"))
        self.assertEqual(self.ok("POST", "undo", token="writer", commit=self.commit, **OWN).document["deleted"], 1)
        self.end()

    def test_every_route_and_parameter(self):
        paths = self.ok("GET", "/v1/openapi.json").document["paths"]
        routes = [route for verbs in paths.values() for route in verbs.values() if route["x-role"] != "operator"]
        routes = [route for route in routes if not route["operationId"].endswith("_post")]  # a GET's fields as a body
        refused = []
        for route in routes:
            name = route["operationId"]
            self.assertIn(name, {**VALID, **WHOLE}, "say how this route uses branches")
            if name in WHOLE:
                refused += [(name, {}, None)] + [(name, {}, None, "writer")] * (WHOLE[name] == "write")
                self.assertEqual(self.refuses(name, {}, token="writer"), WHOLE[name] == "write", name)
            valid, body = VALID.get(name, ({}, None))
            if name in VALID:
                self.assertEqual(self.refuses(name, valid, body), name == "checkpoint_create", name)
            for parameter in route["parameters"]:
                field, text = parameter["name"], parameter["name"] + " " + parameter.get("description", "")
                use = USES.get(name + "." + field, USES.get(field))
                if not use:
                    is_flag = parameter.get("schema", {}).get("type") == "boolean"
                    suspect = "branch" in text if is_flag else SUSPECT.search(text)
                    harmless = HARMLESS & {field, name + "." + field} or not suspect
                    self.assertTrue(harmless, "say how %s.%s uses branches" % (name, field))
                    continue
                writes = use == "write" or (use == "route" and route["x-role"] != "read")
                names = ["secret", "main", "job", "xjob/1"] + ["mark", "2026-99-99"] * (use == "place")
                names += ["shared"] * writes + [self.commit] * (use != "place")
                refused += [(name, {**valid, field: other}, body) for other in names]
                if use != "place":  # main by default
                    refused += [(name, {**valid, field: "secret"}, body, "writer")] * writes
                    if field in valid and not parameter["required"]:
                        refused.append((name, {key: valid[key] for key in valid if key != field}, body))
                if not writes and name != "checkpoint_create":
                    self.assertFalse(self.refuses(name, {**valid, field: "shared"}, body), (name, field))
        before = self.jobs()[-1]["job"]
        self.assertEqual([case for case in refused if not self.refuses(*case)], [])
        self.assertEqual(self.jobs()[-1]["job"], before)
        self.end()

    def test_flags_and_indirect_names(self):
        def transaction(at):
            return {**OWN, "format": "typed", "transaction": json.dumps({"at": at, "operation": "o", "statements": []})}

        rows, writes = {**OWN, "type": "P"}, "CREATE (:P {id: 5})"
        for case in (
            ("merge", {"source": "shared", "into": "job/1", "delete_source": "true"}),
            ("load", {**rows, "branch": "job/2", "create_branch": "true"}, "id\n"),
            ("import", {**rows, "branch": "job/2", "create_branch": "true"}, "id\n"),
            ("log", {**OWN, "audit": "true"}),
            ("changes", {"branch": "secret", "follow": "true"}),
            ("query", {"branch": "shared"}, writes),
            ("query", {"branch": "shared"}, "CREATE CONSTRAINT FOR (p:P) REQUIRE p.v IS UNIQUE"),
            ("query", transaction("mark"), "MATCH (p) RETURN p.id AS id"),
            ("query", {}, json.dumps({**OWN, "query": "RETURN 1", "transaction": {"at": "mark"}})),
            ("query", {**transaction("head"), "branch": "shared", "op_id": "o"}, "COMMIT"),
            ("count", {}, '{"branch": "secret"}'),
            ("count", {}, '{"branch": null}'),
        ):
            self.assertTrue(self.refuses(*case), case)
        load = self.ok("GET", "/v1/openapi.json").document["paths"]["/v1/graphs/{graph_name}/load"]
        for mode in next(each for each in load["post"]["parameters"] if each["name"] == "mode")["schema"]["enum"]:
            self.assertTrue(self.refuses("load", {**rows, "mode": mode, "branch": "shared"}, "id\n"), mode)
        # What needs no right of its own is looked up only on the request's branch.
        cursor = self.ok("GET", "changes", token="all", branch="secret").lines[-1]["cursor"]
        for route, parameters, body in (
            ("scan", {**rows, "at": self.commit}, None),
            ("scan", {**rows, "at": "2"}, None),
            ("changes", {**OWN, "since": cursor}, None),
            ("diff", {**OWN, "from": "head", "to": self.commit}, None),
            ("revert", {**OWN, "to": self.commit}, None),
            ("branch_create", {"name": "job/2", "from": "shared", "at": self.commit}, None),
            ("query", transaction(self.commit), "MATCH (p) RETURN p.id AS id"),
        ):
            self.assertEqual(
                self.ask("POST", route, body, token="job", **parameters).outcome, (404, "NOT_FOUND"), route
            )
        self.assertEqual(self.ask("POST", "cancel", token="job", job=self.jobs()[1]["job"]).status, 403)
        connection = self.connect()
        self.addCleanup(connection.close)
        answer = connection.ask("submit", graph="G", token=entry("job", "")["sha256"], command="count", words=["G"])
        self.assertEqual(answer["error"]["data"]["code"], "PERMISSION")
        self.end()

    def test_a_job_writes_its_own_branch_and_only_a_reviewer_merges(self):
        with sluice.connect(self.url(), token="job") as blind:
            self.fails("PERMISSION", blind.backup, self.path("copy"))
        with sluice.connect(self.url(), token="writer") as job, sluice.connect(self.url(), token="all") as reviewer:
            job.load({"P": [{"id": 1}]}, branch="job/night", create_branch=True)
            with job.transaction(branch="job/night") as transaction:
                transaction.query("CREATE (:P {id: 2})")
            self.assertIn('may not write "main"', self.fails("PERMISSION", job.merge, "job/night").text)
            self.assertEqual(self.ids("G", "writer"), [])
            reviewer.merge("job/night")
            self.assertEqual(self.ids("G", "writer"), [1, 2])
        self.end()

    def test_patterns(self):
        for pattern, matching, others in (
            ("a*b*c", ["abc", "a/b/c", "abbcbc"], ["ab", "acb", "xabc", "abcx"]),
            ("*-tmp", ["-tmp", "a-tmp-tmp"], ["a-tmpx"]),
            ("a?[b]", ["a?[b]"], ["axb", "a?[b]\n", "A?[b]"]),
            ("*a" * 100 + "b", ["a" * 200 + "b"], ["a" * 255]),
        ):
            token = self.operator.grant("G", "t", branches=pattern)["token"]
            refused = [name for name in matching + others if self.refuses("count", {"branch": name}, token=token)]
            self.assertEqual(refused, others, pattern)
        self.end()


if __name__ == "__main__":
    main()
