#!/usr/bin/env python3
"""A host as the origin of writable clones: roles, branches, quotas, its fence, and pushes that no clone would send."""

import json
import os
import pathlib
import random
import re
import struct
import subprocess
from typing import Any

from replica.replicas import ADMIN, READER, SIDE_WRITER, WRITER, ReplicaTest
from support.program import main

FOREIGN, DROPPED = "Zk3-of-another-branch", "Wm5-dropped-column"
STRICT = {
    "nodes": {
        "P": {
            "key": "id",
            "unique": [["name"]],
            "properties": {"id": "int64", "name": "string", "n": "int64"},
            "checks": {"n": {"max": 900000}},
        }
    },
    "edges": {"K": {"from": "P", "to": "P", "cardinality": {"out": "0..1"}}},
}
type Frames = list[tuple[str, bytes]]


def split_frames(stream: bytes) -> Frames:
    frames = []
    while stream:
        line, _, stream = stream.partition(b"\n")
        size, name = line.decode().split()
        frames.append((name, stream[: int(size)]))
        stream = stream[int(size) :]
    return frames


def join_frames(frames: Frames) -> bytes:
    return b"".join(f"{len(content)} {name}\n".encode() + content for name, content in frames)


def number(value: int) -> bytes:
    return struct.pack("<Q", value)


class Hosted(ReplicaTest):
    def change_schema(self, graph: str, change: Any, *words: str) -> None:
        schema = self.done("schema", "show", graph, *words).document
        change(schema["nodes"]["P"])
        self.done("schema", "apply", graph, self.write("next.json", schema), "--allow-data-loss", *words)

    def test_the_role_decides_and_no_token_is_stored(self) -> None:
        self.make_origin()
        self.change_schema("G", lambda people: people.update(unique=[["name"]]))
        self.done("clone", self.serve_graph(), "A", env=READER)
        self.done("query", "A", "CREATE (:City {name: 'Lima'})-[:NEAR]->(:P {id: 1000, name: 'x', born: 1970})")
        before = self.log("G")
        self.assertEqual(self.failure("push", "A", env=READER)["code"], "PERMISSION")
        self.assertEqual(self.log("G"), before)
        self.assertEqual(self.push(env=WRITER)["inserted"], 3)
        self.assertEqual(self.log("G")[0][2], "writer")
        for change in (lambda people: people.pop("unique"), lambda people: people["properties"].update(more="int64?")):
            self.change_schema("A", change)
            before = self.log("G")
            self.assertIn("role admin", self.failure("push", "A", env=WRITER)["message"])
            self.assertEqual((self.log("G"), self.branches()), (before, ["main"]))
            self.push(env=ADMIN)
        self.assertEqual(self.state("G"), self.state("A"))
        self.assertEqual(self.holders("A", "Bearer") + self.holders("A", READER["SLUICE_TOKEN"]), [])

    def test_a_writer_can_push_whatever_its_statements_make(self) -> None:
        pairs = {"key": ["a", "b"], "properties": {"a": "int32", "b": "string", "v": "vector<2>?", "at": "timestamp?"}}
        edges = {"E": {"from": "Pair", "to": "Bare", "key": []}}
        self.init({"open": True, "nodes": {"Pair": pairs, "Bare": {"properties": {"n": "int64?"}}}, "edges": edges})
        self.done("query", "G", "CREATE CONSTRAINT FOR (t:Tag) REQUIRE t.name IS UNIQUE")
        self.done("clone", self.serve_graph(), "A", env=WRITER)
        for statement in (
            "CREATE (:Pair {a: 1, b: 'x', v: [1.0, 2.0], at: datetime()}), (:Bare {n: 1})",
            "MATCH (p:Pair), (b:Bare) CREATE (p)-[:E]->(b)",
            "CREATE (:Tag:`Odd label` {name: 'a', list: [1, 2], `a/b`: [true]}), ({bare: 1})",
            "CREATE (:Tag {name: 'b', list: 'now a text'})-[:`of it` {w: 0.5}]->(:Tag {name: 'c', list: [1, 'mixed']})",
            "MATCH (t:Tag {name: 'b'}) SET t:Further, t.day = date('2020-01-02') REMOVE t.list",
            "MATCH (b:Bare) SET b.n = 2",
            "MATCH (b:Bare) DETACH DELETE b",
        ):
            self.done("query", "A", statement)
            self.push(env=WRITER)
            found = [self.done("query", graph, "MATCH (n) RETURN n, [(n)-[e]->() | e]").out for graph in "GA"]
            self.assertEqual(sorted(found[0].splitlines()), sorted(found[1].splitlines()), statement)
        self.clean()

    def test_only_an_admin_changes_the_remembered_imports(self) -> None:
        self.done("import", "G", "P=" + self.write("p.csv", "id,price\n1,0.5\n"))
        self.done("clone", self.serve_graph(), "A", env=WRITER)
        self.done("import", "A", "P=" + self.write("p.csv", "id,price\n1,0.5\n2,1.5\n"), "--mode", "sync")
        self.done("load", "A", "P=" + self.write("more.csv", "id,price\n3,2.25\n"), "--mode", "upsert")
        self.push(env=WRITER)
        remembered = self.state("G")["notes"]
        self.done("imports", "forget", "A", "P")
        self.assertIn("role admin", self.failure("push", "A", env=WRITER)["message"])
        self.assertEqual((self.state("G")["notes"], len(remembered)), (remembered, 1))
        self.done("undo", "A", "head")
        self.done("query", "A", "CREATE (:P {id: 4, price: 1.0})")
        self.assertEqual(self.push(env=WRITER)["inserted"], 1)
        self.done("imports", "forget", "A", "P")
        self.push(env=ADMIN)
        self.assertEqual(self.state("G")["notes"], [])

    def test_a_limited_token_exchanges_only_the_rows_of_its_branch(self) -> None:
        self.make_origin()
        self.done("branch", "create", "G", "side")
        self.insert(1000, FOREIGN)
        before = self.log("G")
        self.done("clone", self.serve_graph(), "A", "--branch", "side", env=SIDE_WRITER)
        for key in 1001, 1002:
            self.insert(key, graph="A")
            self.insert(key + 10, "other", "--branch", "side")
            self.assertEqual(self.push("A", "--merge", env=SIDE_WRITER)["inserted"], 1)
        self.assertEqual((self.state("A"), self.log("G")), (self.state("G", "--branch", "side"), before))
        self.assertEqual(self.holders("A", FOREIGN), [])
        link = pathlib.Path(self.path("A/origin.json"))
        link.write_text(link.read_text().replace('"side"', '"main"'))
        self.assertEqual(self.failure("push", "A", env=SIDE_WRITER)["code"], "PERMISSION")

    def test_the_branch_of_a_dead_push_is_closed_to_limited_tokens(self) -> None:
        self.make_origin()
        self.done("branch", "create", "G", "side")
        self.done("clone", "G", "A")
        self.insert(1000, FOREIGN, graph="A")
        self.run_program("push", "A", env={"SLUICE_FAILPOINT": "push.after_branch=kill@1"})
        _, left, _ = self.branches()
        self.serve_graph()
        self.assertEqual(self.ok("GET", "count", token="reader", branch=left).document["P"], 301)
        self.assertEqual(self.ask("GET", "count", token="side-writer", branch=left).outcome, (403, "PERMISSION"))
        same_id = {"type": "rows", "branch": "side", "op_id": left.rpartition("/")[2]}
        self.assertEqual(self.ask("POST", "accept", "junk", token="side-writer", **same_id).outcome[1], "INPUT_SYNTAX")
        self.assertIn(left, self.branches())

    def test_too_many_bytes_commit_nothing(self) -> None:
        self.make_origin()
        self.done("clone", self.serve_graph(quota="8M"), "A", env=WRITER)
        dice = random.Random(1)
        rows = "".join(f"{key},{dice.randbytes(4000).hex()}\n" for key in range(1000, 3000))
        self.done("load", "A", "P=" + self.write("large.csv", "id,name\n" + rows))
        before = self.log("G")
        self.assertEqual(self.failure("push", "A", env=WRITER)["code"], "QUOTA")
        self.assertRegex(self.run_program("push", "A", env=WRITER).err, "sluice gc http")
        self.assertEqual((self.log("G"), self.branches()), (before, ["main"]))
        self.done("query", "A", "MATCH (p:P) WHERE p.id > 1000 DELETE p")
        self.assertEqual(self.push(env=WRITER)["inserted"], 1)

    def test_the_fence_stops_a_push_by_directory(self) -> None:
        self.make_origin()
        self.done("clone", "G", "A")
        self.insert(1000, graph="A")
        self.serve_graph(read_only=True)
        before = self.log("G")
        refusal = self.failure("push", "A")
        self.assertEqual((refusal["code"], "push again" in refusal["hint"]), ("FENCED", False))
        self.assertEqual((self.log("G"), self.branches()), (before, ["main"]))

    def test_the_recipe_of_two_colleagues(self) -> None:
        page = pathlib.Path(os.environ["SLUICE_SOURCE_DIR"], "docs/guides/clones.md").read_text()
        (example,) = re.findall(r"```sh\n(.*?)```", page, re.S)
        self.init({"open": True})
        path = os.path.dirname(self.program) + os.pathsep + os.environ["PATH"]
        env = {**self.environment, "ORIGIN": self.serve_graph(), "ANA": "writer", "BEN": "admin", "PATH": path}
        subprocess.run(["sh", "-ec", example], cwd=self.folder, env=env, check=True, capture_output=True)
        found = self.done(
            "query", "G", "MATCH (c:City)<--(p) RETURN count(DISTINCT c) AS cities, count(p) AS people", "--json"
        )
        self.assertEqual(found.document, {"cities": 1, "people": 2})
        self.assertEqual([commit[2] for commit in self.log("G")[:2]], ["admin", "writer"])


class Forged(ReplicaTest):
    """The frames that a limited token receives for a commit of `side` are a valid push of that commit to main."""

    def record(self, *words: str) -> Frames:
        self.done("branch", "create", "G", "side")
        base = self.log("G")[0][0]
        self.done(*words, "--branch", "side")
        frames = split_frames(self.ok("GET", "commits", token="side-only", branch="side", since=base).body)
        self.done("branch", "delete", "G", "side")
        return [frame for frame in frames if frame[0] not in ("head", "changes", "mark")]

    def offer(self, body: bytes, token: str = "admin", **query: str) -> Any:
        return self.ask(
            "POST", "accept", body, {"Content-Type": "application/octet-stream"}, token=token, type="rows", **query
        )

    def check_refused(self, code: str, body: bytes, **options: str) -> None:
        reply = self.offer(body, **options)
        self.assertEqual(reply.outcome[1], code, reply.body)
        self.assertEqual((self.log("G"), self.branches()), (self.before, ["main"]))

    def test_the_origin_checks_every_row(self) -> None:
        self.init(STRICT)
        people = self.write("p.csv", "id,name,n\n1,name-old,0\n2,second,0\n")
        self.done("load", "G", "P=" + people, "K=" + self.write("k.csv", "from,to\n1,2\n"))
        self.serve_graph()
        self.before = self.log("G")
        people = self.write("p.csv", "id,name,n\n700001,name-one,800001\n700002,name-two,0\n")
        frames = self.record("load", "G", "P=" + people, "K=" + self.write("k.csv", "from,to\n700001,2\n"))
        valid = join_frames(frames)
        nodes, edges = (content for name, content in frames if name == "rows")
        first_id = 2 << 40

        def edit(block: bytes, old: bytes, new: bytes) -> bytes:
            self.assertIn(old, block)
            return valid.replace(block, block.replace(old, new))

        for code, body in (
            ("KEY_CONFLICT", edit(nodes, number(700002), number(1))),
            ("KEY_CONFLICT", edit(nodes, number(700002), number(700001))),
            ("CONSTRAINT_UNIQUE", edit(nodes, b"name-two", b"name-old")),
            ("CONSTRAINT_CHECK", edit(nodes, number(800001), number(900001))),
            ("CONSTRAINT_TYPE", edit(nodes, b"name-two", b"name-\xff\xff\xff")),
            ("CONSTRAINT_ENDPOINT", edit(edges, number(700001), number(700003))),
            ("CONSTRAINT_CARDINALITY", edit(edges, number(700001), number(1))),
            ("KEY_CONFLICT", edit(nodes, number(first_id), number(1 << 40))),  # a live row's id
            ("INPUT_SYNTAX", edit(nodes, number(first_id), number((1 << 40) + 100))),  # one of main's next
            ("INPUT_SYNTAX", edit(nodes, number(first_id + 1), number(1 << 60))),
            ("INPUT_SYNTAX", edit(nodes, number(first_id + 1), number(first_id))),
            ("INPUT_SYNTAX", valid.replace(nodes, b"A" + nodes[1:])),
            ("INPUT_SYNTAX", valid[:-5]),
            ("INPUT_SYNTAX", b"junk"),
        ):
            self.check_refused(code, body)
        self.check_refused("PERMISSION", valid, token="side-writer")

        self.done("query", "G", "CREATE (:P {id: 3, name: 'third', n: 0})")
        self.before = self.log("G")
        deletion = self.record("query", "G", "MATCH (p:P {id: 2}) DETACH DELETE p")
        last_table = max(at for at, frame in enumerate(deletion) if frame[0] == "table")
        self.check_refused("CONSTRAINT_ENDPOINT", join_frames(deletion[:last_table]))

        dice = random.Random(1)
        for _ in range(400 if os.environ.get("SLUICE_LONG") else 25):
            damaged = bytearray(valid)
            damaged[dice.randrange(len(damaged))] ^= 1 << dice.randrange(8)
            self.assertLess(self.offer(bytes(damaged)).status, 500, bytes(damaged))
        self.clean()

    def test_a_push_has_the_limits_of_a_load(self) -> None:
        properties = {"a": "string", "b": "string", "j": "json?"}
        self.init({"nodes": {"P": {"key": "a", "properties": properties}}})
        self.serve_graph()
        self.before = self.log("G")
        row = {"a": "x", "b": "y", "j": {'say "a b"\\': 1234567}}
        frames = self.record("load", "G", "P=" + self.write("p.jsonl", json.dumps(row)))
        valid = join_frames(frames)
        for spaced in b"\n234567", b" 234567":
            self.check_refused("CONSTRAINT_TYPE", valid.replace(b"1234567}", spaced + b"}"))

        self.done("branch", "create", "G", "side")
        rekeyed = {"nodes": {"P": {"key": "b", "properties": properties}}}
        self.done("schema", "apply", "G", self.write("next.json", json.dumps(rekeyed)), "--branch", "side")
        base = self.log("G", "--branch", "side")[0][0]
        self.done("load", "G", "P=" + self.write("p.csv", f"a,b\n{'x' * 1021},y\n"), "--branch", "side")
        long_key = split_frames(self.ok("GET", "commits", token="side-only", branch="side", since=base).body)
        self.done("branch", "delete", "G", "side")
        rows = [frame for frame in long_key if frame[0] in ("table", "add", "rows")]
        self.check_refused("CONSTRAINT_CHECK", join_frames([frames[0], *rows]))

        stored = dict(split_frames(self.ok("GET", "commits", token="limited", branch="main").body))["schema"]
        retired = [str(2**40 + i) for i in range(5000)]
        bloated = {"format": "sluice-schema/3", "retired": retired, "types": json.loads(stored)["types"]}
        schema = json.dumps(bloated, separators=(",", ":")).encode() + stored[len(stored.rstrip()) :]
        self.check_refused("PERMISSION", join_frames([frames[0], ("schema", schema)]), token="writer")
        self.assertEqual(self.offer(valid, token="writer").status, 200)

    def test_a_schema_cannot_show_dropped_values_or_skip_a_check(self) -> None:
        schema = json.dumps(STRICT)
        self.init(json.loads(schema.replace('"name": "string"', '"name": "string", "hidden": "string?"')))
        self.done("load", "G", "P=" + self.write("p.csv", f"id,name,n,hidden\n1,x,5,{DROPPED}\n"))
        with_column = self.log("G")[0][0]
        self.done("schema", "apply", "G", self.write("next.json", schema), "--allow-data-loss")
        self.serve_graph()
        self.before = self.log("G")
        restoring = [
            frame for frame in self.record("revert", "G", "--to", with_column) if frame[0] in ("commit", "schema")
        ]
        self.check_refused("INPUT_SYNTAX", join_frames(restoring))
        tightening = self.record("schema", "apply", "G", self.write("next.json", schema.replace("900000", "7")))
        forged = [(name, re.sub(rb'("max\w*":"?)7', rb"\g<1>4", content)) for name, content in tightening]
        self.assertNotEqual(forged, tightening)
        self.check_refused("CONSTRAINT_CHECK", join_frames(forged))
        self.assertEqual(self.offer(join_frames(tightening)).status, 200)


if __name__ == "__main__":
    main()
