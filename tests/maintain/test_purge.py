"""optimize --purge, then gc: no byte of the directory, the bucket or the cache has what was deleted."""

import os
import signal
import struct
import uuid
from pathlib import Path
from unittest import mock

from support.program import ProgramTest, main, some
from support.s3 import S3Test, without_aws
from support.seeds import noise
from support.stored_text import Undecodable, files_holding, list_contents, read_files

import support.package  # noqa: F401
import sluice

PROPERTIES = {"id": "int64", "name": "string?", "n": "int64?"}
INDEXES = {"by_name": {"kind": "sorted", "on": "name"}, "by_n": {"kind": "sorted", "on": "n"}}
SCHEMA = {
    "nodes": {
        "P": {"key": "id", "properties": PROPERTIES, "unique": [["name"]], "indexes": INDEXES},
        "S": {"key": "k", "properties": {"k": "string"}},
    },
    "edges": {"K": {"from": "P", "to": "P", "properties": {"note": "string?"}}},
}
WIDER = {
    "nodes": {
        **SCHEMA["nodes"],
        "Q": {"key": "id", "properties": {"id": "int64", "old": "string?"}},
        "Gone": {"properties": {"text": "string"}},
    },
    "edges": SCHEMA["edges"],
}
NARROWER = {**SCHEMA, "nodes": {**SCHEMA["nodes"], "Q": {"key": "id", "properties": {"id": "int64"}}}}
MASK = 2**64 - 1


def key_hash(word):
    """It is a bijection, so it gives an integer key away."""
    word = (word ^ word >> 30) * 0xBF58476D1CE4E5B9 & MASK
    word = (word ^ word >> 27) * 0x94D049BB133111EB & MASK
    return word ^ word >> 31


def forms(value):
    if isinstance(value, str):
        return [value.encode()[8:]]  # a sorted index omits the prefix that a text shares with the one before it
    hashed = key_hash(value)
    return [struct.pack("<q", value), str(value).encode(), struct.pack("<Q", hashed), b"%016x" % hashed]


def without_zeros(content):
    """Most of a log segment is zeros, and so is most of the intents file."""
    return (content.rstrip(b"\0") + bytes(8)).replace(bytes(1024), bytes(8))


class Erasure:
    """Subclasses provide `location` and `files`."""

    def create(self, schema=SCHEMA):
        self.graph = sluice.Graph.create(self.location, schema)
        self.addCleanup(self.graph.close)
        self.planted = []

    def text(self):
        self.planted.append("secret-" + noise(16).hex())
        return self.planted[-1]

    def public(self, label):
        """A distinct text that is no secret."""
        return label

    def number(self):
        self.planted.append(int.from_bytes(noise(8)) >> 2 | 1 << 62)
        return self.planted[-1]

    def found(self, within=""):
        """Each planted value that some file has, with that file."""
        pieces = [(name, without_zeros(piece)) for name, piece in list_contents(self.files()) if within in name]
        return {
            value: name for value in self.planted for name, piece in pieces if any(f in piece for f in forms(value))
        }

    def entries(self, suffix):
        """Runs and adjacency pack their keys in bits, so they are judged by the number of their entries."""
        files = self.files().items()
        return sum(struct.unpack_from("<Q", content, 24)[0] for name, content in files if name.endswith(suffix))

    def rows(self):
        names = [name for kind in self.graph.schema().values() for name in kind]
        return {name: sorted(map(str, self.graph.to_arrow(name).to_pylist())) for name in names}

    def erase(self):
        self.assertEqual(set(self.found()), set(self.planted))
        rows = self.rows()
        self.assertEqual(self.graph.optimize(purge=True)["holders"], [])
        self.graph.gc(keep=1)
        self.assertEqual(self.found(), {})
        self.assertEqual((self.rows(), self.graph.verify()["problems"]), (rows, []))

    def people(self, first, count, **options):
        """With one more, who has secrets and an edge; returns that one's key."""
        key = self.number()
        rows = [{"id": i, "name": self.public(f"name {i}")} for i in range(first, first + count)]
        edges = [{"from": i, "to": first} for i in range(first, first + count)]
        rows.append({"id": key, "name": self.text(), "n": self.number()})
        edges.append({"from": key, "to": first, "note": self.text()})
        self.graph.load({"P": rows, "K": edges}, **options)
        return key

    def delete(self, key, **options):
        self.graph.load({"P": [{"id": key}]}, mode="delete", detach=True, **options)

    def test_deleted_rows_old_values_and_dropped_data_of_every_kind_of_write(self):
        self.create(WIDER)
        graph = self.graph
        keys = [self.people(0, 100), self.people(100, 100, compress=True, index=True), self.people(200, 100)]
        graph.optimize("P", compress=True)  # its fragment has row ids, so gc keeps it until its removal is folded
        word = self.text()
        words = [{"k": word}, *({"k": self.public(str(i))} for i in range(50))]
        graph.load({"S": words, "Q": [{"id": 1, "old": self.text()}]})
        graph.load({"Gone": [{"text": self.text()}], "P": [{"id": 1000, "name": self.text(), "n": self.number()}]})
        graph.load({"P": [{"id": 1000, "name": "new", "n": 1}]}, mode="upsert")
        graph.load({"P": [{"id": 1001}, {"id": 1001, "name": self.text()}]}, on_error="skip")
        graph.create_branch("b")
        keys.append(self.people(2000, 5000, branch="b"))
        graph.mutate([{"op": "insert", "node": "P", "set": {"id": 9000, "name": self.text()}}], branch="b")
        graph.mutate([{"op": "insert", "node": "P", "set": {"id": 9001, "name": self.text()}}])
        graph.merge("b", delete_source=True)
        small = self.number()
        graph.mutate([{"op": "insert", "node": "P", "set": {"id": small, "name": self.text()}}])
        graph.mutate([{"op": "insert", "node": "Q", "set": {"id": 2, "old": self.text()}}])
        graph.mutate([{"op": "insert", "node": "Gone", "set": {"text": self.text()}}])
        graph.mutate([{"op": "update", "node": "P", "key": key, "set": {"name": None}} for key in (9000, 9001)])
        graph.mutate([{"op": "delete", "node": "P", "key": small}, {"op": "delete", "node": "S", "key": word}])
        graph.index()
        self.assertTrue(self.found("derived/"))
        for key in keys:
            self.delete(key)
        graph.apply_schema(NARROWER, allow_data_loss=True)
        self.erase()
        self.assertEqual(self.entries(".out"), graph.count("K"))
        self.assertIsNone(graph.optimize(purge=True)["commit"])

    def test_adjacency_and_shards_that_clean_fragments_share(self):
        self.create()
        key = self.people(100, 20)
        for first in range(0, 60, 10):
            rows = [{"id": i} for i in range(first, first + 10)]
            self.graph.load({"P": rows, "K": [{"from": row["id"], "to": 0} for row in rows]})
        self.graph.index()
        shards = {name for name in self.files() if name.endswith(".shard")}
        self.assertEqual(bool(shards), self.location.startswith("s3:"))
        self.delete(key)
        self.graph.optimize(purge=True, fragment_size=1)  # so that no fragment is rewritten for being small
        self.graph.gc(keep=1)
        self.assertEqual((self.found(), self.entries(".out"), self.entries(".in")), ({}, 80, 80))
        self.assertEqual(shards & set(self.files()), set())

    def test_refusals_and_retries(self):
        self.create()
        self.graph.mutate([{"op": "insert", "node": "S", "set": {"k": "a"}}])
        head, operation = self.graph.log()[0].commit, str(uuid.uuid4())
        for types, flags in (((), {"if_dead": 1}), (("Nobody",), {}), ((), {"if_head": operation})):
            self.assertRaises(sluice.SluiceError, self.graph.optimize, *types, purge=True, **flags)
        self.assertEqual(self.graph.log()[0].commit, head)
        first = self.graph.optimize(purge=True, operation=operation, if_head=head)
        self.graph.create_checkpoint("afterwards")
        self.graph.mutate([{"op": "insert", "node": "S", "set": {"k": "b"}}])
        again = self.graph.optimize(purge=True, operation=operation, if_head=head)
        self.assertEqual((again["repeated"], again["commit"], again["holders"]), (True, first["commit"], []))
        self.assertEqual(set(again["tables"]), set(first["tables"]))
        self.assertEqual([each.kind for each in self.graph.log()], ["mutate", "purge", "purge", "mutate", "init"])

    def test_a_kill_at_any_step_changes_no_row_and_the_next_purge_is_complete(self):
        self.create()
        for number, point in enumerate(some(self.FAILPOINTS, 2)):
            self.planted = []
            key = self.people(20 * number, 20)
            self.graph.mutate([{"op": "insert", "node": "S", "set": {"k": str(number)}}])
            self.graph.mutate([{"op": "delete", "node": "P", "key": key, "detach": True}])
            rows = self.rows()
            killed = self.run_program("optimize", self.location, "--purge", env={"SLUICE_FAILPOINT": point + "=kill"})
            self.assertEqual((killed.code, self.rows()), (-9, rows), point)
            self.erase()


class Local(Erasure, ProgramTest):
    FAILPOINTS = ("purge.after_rewrite", "purge.after_frame", "purge.after_segment", "purge.after_commit")

    def setUp(self):
        super().setUp()
        self.location = self.path("g")

    def files(self):
        return read_files(self.location)

    def test_holders_are_named_and_hold_until_they_are_gone(self):
        self.create()
        graph, key = self.graph, self.people(0, 20)
        graph.create_branch("old")
        graph.create_checkpoint("then")
        with graph.snapshot():
            self.delete(key)
            graph.optimize(purge=True)
            graph.create_branch("new")
            graph.create_checkpoint("now")
            graph.create_checkpoint("on new", branch="new")
            graph.create_branch("of old", "old")
            holders = graph.optimize(purge=True)["holders"]
            text = self.finish(self.start("optimize", "g", "--purge")).out
        named = sorted((each["kind"], each["name"]) for each in holders)
        self.assertEqual(named, [("branch", "of old"), ("branch", "old"), ("checkpoint", "then"), ("reader", "main")])
        self.assertIn(f"still held by a reader (process {os.getpid()}", text)
        self.assertIn("still held by checkpoint then\n", text)
        for remove, name in (
            (graph.delete_branch, "old"),
            (graph.delete_checkpoint, "then"),
            (graph.delete_branch, "of old"),
        ):
            graph.gc(keep=1)
            self.assertTrue(self.found())
            remove(name)
        self.erase()

    def test_a_purged_branch_keeps_its_beginning(self):
        self.create()
        self.graph.create_branch("b")
        holders = self.graph.optimize(purge=True, branch="b")["holders"]
        self.assertEqual(sorted(each["name"] for each in holders), ["b", "main"])

    def test_requests_in_the_commit_queue(self):
        self.create()
        Path(self.location, "branches/1/queue").write_bytes(bytes(16384) + self.text().encode())
        self.erase()

    def test_a_writer_that_compacts_first_does_not_end_it_early(self):
        self.create()
        self.delete(self.people(0, 20))
        process = self.start("optimize", "g", "--purge", env={"SLUICE_FAILPOINT": "purge.after_segment=stop"})
        pid = self.stopped_process(process)
        for number in range(40):
            self.graph.mutate([{"op": "insert", "node": "P", "set": {"id": 100 + number}}])
        os.kill(pid, signal.SIGCONT)
        self.assertEqual(self.finish(process).code, 0)
        self.graph.gc(keep=1)
        self.assertEqual((self.found(), self.graph.count("P")), ({}, 60))

    def test_an_error_after_the_commit_of_a_step_reports_the_callers_operation(self):
        self.create()
        self.graph.mutate([{"op": "insert", "node": "S", "set": {"k": "a"}}])
        operation = str(uuid.uuid4())
        words = ("optimize", self.location, "--purge", "--op-id", operation, "--if-head", self.graph.log()[0].commit)
        error = self.refused(1, *words, "--json", env={"SLUICE_FAILPOINT": "prepare.after_pin=error@3"}).error
        self.assertEqual((error["operation_id"], error["committed"]), (operation, False))
        self.assertEqual(self.graph.log()[0].kind, "purge")
        self.done(*words)
        self.assertEqual(self.graph.log()[0].operation, operation)


class Packing:
    """Packs every fragment. All texts of a column are UUIDs, so a search of the bytes finds none of them."""

    def setUp(self):
        self.enterContext(mock.patch.dict(os.environ, SLUICE_TEST_PACK="1", SLUICE_TEST_BULK="1"))
        super().setUp()

    def text(self):
        self.planted.append(str(uuid.UUID(bytes=noise(16))))
        return self.planted[-1]

    def public(self, label):
        return str(uuid.uuid5(uuid.NAMESPACE_OID, label))


class Packed(Packing, Local):
    # These count on rows in the log, and search no files.
    test_refusals_and_retries = test_an_error_after_the_commit_of_a_step_reports_the_callers_operation = None

    def plant_keys(self):
        """Loads a secret key and an edge. Returns the key, and the fragments and key directories that hold it."""
        self.create({"nodes": SCHEMA["nodes"], "edges": {"L": {"from": "S", "to": "S"}}})
        keys = [self.text(), *(self.public(str(i)) for i in range(300))]
        self.graph.load({"S": [{"k": key} for key in keys], "L": [{"from": key, "to": key} for key in keys]})
        holders = [path for path in files_holding(self.location, keys[0]) if path.parent.name == "fragments"]
        self.assertGreaterEqual(len(holders), 2)
        self.assertEqual([path for path in holders if keys[0].encode() in path.read_bytes()], [])
        return keys[0], holders

    def test_a_key_that_only_decoding_finds(self):
        key, _ = self.plant_keys()
        self.graph.load({"S": [{"k": key}]}, mode="delete", detach=True)
        self.erase()
        self.assertEqual(files_holding(self.location, key), [])

    def test_the_search_finds_an_orphan_and_fails_on_a_truncated_file(self):
        key, holders = self.plant_keys()
        orphan = holders[0].with_stem("orphan")
        orphan.write_bytes(holders[0].read_bytes())
        self.assertIn(orphan, files_holding(self.location, key))
        orphan.write_bytes(holders[0].read_bytes()[:-1])
        self.assertRaises(Undecodable, files_holding, self.location, key)


class OnS3(Erasure, S3Test):
    FAILPOINTS = ("purge.after_commit",)

    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch.dict(os.environ, {**without_aws(os.environ), **self.environment}, clear=True))
        self.location = self.url("g")

    def files(self):
        objects = {key: self.server.get(self.bucket, key) for key in self.server.sizes(self.bucket)}
        return {**objects, **read_files(self.environment["SLUICE_CACHE_DIR"])}


if __name__ == "__main__":
    main()
