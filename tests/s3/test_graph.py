"""Commands on an s3:// graph do what they do in a directory."""

import json
import os
import re
import shutil
import socket
import tarfile
from pathlib import Path

from s3.graphs import SCHEMA, GraphTest, insert
from support.program import main
from support.s3 import KEY_ID, SECRET, environment

VARYING = re.compile(
    r'[0-9a-f]{8}-[0-9a-f-]{27}|"(time|seconds|memory\w*|cursor|\w+_per_second)": ?("[^"]*"|[\d.e+-]+)'
)


class Commands(GraphTest):
    def test_every_command_answers_as_in_a_directory(self):
        self.init(SCHEMA)
        wider = {**SCHEMA, "nodes": {**SCHEMA["nodes"], "Q": {"key": "id", "properties": {"id": "int64"}}}}
        change = self.records(insert(900), {"op": "delete", "node": "P", "key": 3, "detach": True})
        steps = [
            (0, "load", "G", self.people(0, 500), self.links(0, 400)),
            (4, "load", "G", self.people(499, 2)),
            (4, "load", "G", self.links(499, 1)),
            (0, "load", "G", self.people(490, 20), "--mode", "upsert"),
            (0, "mutate", "G", change),
            (4, "mutate", "G", self.records(insert(900))),
            (0, "checkpoint", "create", "G", "early"),
            (0, "branch", "create", "G", "side"),
            (8, "branch", "create", "G", "side"),
            (0, "load", "G", self.people(1000, 10), "--branch", "side"),
            (0, "load", "G", self.people(2000, 10), "--branch", "new", "--create-branch"),
            (0, "schema", "apply", "G", self.write("wider.json", wider)),
            (0, "merge", "G", "side", "--delete-source"),
            (0, "branch", "list", "G"),
            (0, "branch", "delete", "G", "new"),
            (0, "load", "G", self.people(1002, 12), "--mode", "sync", "--where", "id >= 1000"),
            (0, "load", "G", self.links(0, 2), self.links(4, 300), "--mode", "sync"),
            (0, "optimize", "G"),
            (0, "index", "G"),
            (0, "neighbors", "G", "P", "5", "--depth", "3"),
            (0, "get", "G", "P", "1005"),
            (0, "sql", "G", "select count(*) n, sum(id) s from P"),
            (0, "diff", "G", "early", "main"),
            (0, "revert", "G", "--to", "early"),
            (0, "changes", "G", "--since", "early"),
            (0, "log", "G"),
            (0, "upgrade", "G"),
            (0, "recover", "G"),
            (0, "scan", "G", "E"),
        ]
        for code, *words in steps:
            local = self.run_program(*words, "--json")
            remote = self.run_program(*(self.graph if w == "G" else w for w in words), "--json", env=self.elsewhere())
            self.assertEqual((local.code, remote.code), (code, code), (words, local.out, remote.out, remote.err))
            self.assertEqual(VARYING.sub("", remote.out), VARYING.sub("", local.out), words)
        before = self.objects() | self.objects("log/")
        would = self.done("gc", self.graph, "--keep", "1", "--dry-run", "--json").document
        self.assertEqual(self.objects() | self.objects("log/"), before)
        did = self.done("gc", self.graph, "--keep", "1", "--json").document
        freed = sum(before.values()) - sum((self.objects() | self.objects("log/")).values())
        self.assertGreater(freed, 0)
        self.assertEqual((would["bytes"], did["bytes"]), (freed, freed))
        self.assertEqual(self.ids("--at", "early"), self.ids("--at", "early", graph="G"))
        self.assertEqual(self.content(self.graph), self.content())
        self.clean(self.graph)
        self.done("status", self.graph)
        self.done("salvage", self.graph, "P", "--into", "saved")
        self.assertEqual(self.ids(graph="saved"), self.ids())

    def test_a_cold_get_takes_few_requests_and_a_warm_one_only_root(self):
        self.load(self.people(0, 5000), self.links(0, 4000), graph=self.graph)
        self.done("optimize", self.graph)
        proxy, machine = self.use_proxy(), self.elsewhere()
        self.done("get", self.graph, "P", "77", env=machine)
        self.assertLessEqual(len(proxy.requests), 5, [request.target for request in proxy.requests])
        proxy.requests.clear()
        self.done("get", self.graph, "P", "78", env=machine)
        self.assertEqual([request.key for request in proxy.requests], ["g/ROOT"])

    def test_readers_write_nothing_to_the_store(self):
        self.load(self.people(0, 50), graph=self.graph)
        self.use_proxy(lambda request: None if request.method == "GET" else (403, "AccessDenied"))
        self.assertEqual(self.ids(), list(range(50)))
        self.clean(self.graph)
        self.done("backup", self.graph, "copy")
        error = self.refused(2, "mutate", self.graph, self.records(insert(60)), "--json").error
        self.assertEqual((error["code"], error["committed"]), ("PERMISSION", False))


class Creating(GraphTest):
    def test_a_server_that_ignores_conditions_is_refused(self):
        for header in ("if-match", "if-none-match"):
            self.use_proxy(lambda request, header=header: "ignore-conditions" if header in request.headers else None)
            said = self.refused(7, "init", self.url(header), "--schema", "schema.json").err
            self.assertIn("ignores " + header, said.lower())
            self.assertEqual(self.server.sizes(self.bucket, header + "/ROOT"), {})
        self.use_proxy()
        self.init(SCHEMA, self.url("if-match"))

    def test_import_creates_a_graph_unless_it_is_a_dry_run_or_fails(self):
        words = ("import", self.url("new"), self.people(0, 20))
        self.done(*words, "--dry-run")
        self.refused(4, "import", self.url("new"), "P=" + self.write("bad.csv", 'id,name\n1,"a\n'))
        self.assertEqual(self.server.sizes(self.bucket, "new/"), {})
        self.done(*words)
        self.done("import", self.url("new"), self.people(20, 5))
        self.assertEqual(self.ids(graph=self.url("new")), list(range(25)))
        self.assertFalse(os.path.exists(self.path("s3:")))

    def test_a_used_prefix_and_other_modes_are_refused(self):
        self.server.put(self.bucket, "data/tables/sales.csv", b"1")
        self.assertIn("not empty", self.refused(8, "init", self.url("data"), "--schema", "schema.json").err)
        self.assertEqual(list(self.server.sizes(self.bucket, "data/")), ["data/tables/sales.csv"])
        self.assertIn("already exists", self.refused(8, "init", self.graph, "--schema", "schema.json").err)
        said = self.refused(2, "init", self.url("h"), "--schema", "schema.json", "--mode", "queued").err
        self.assertIn("local directory", said)

    def test_each_wrong_setting_has_its_error(self):
        self.assertIn("no graph at", self.refused(8, "count", self.url("other")).err)
        self.assertIn("bucket", self.refused(8, "count", "s3://no-such-bucket/g").err)
        self.refused(2, "count", self.graph, env={"AWS_SECRET_ACCESS_KEY": "wrong"})
        self.assertIn("SLUICE_CACHE_SIZE", self.refused(2, "count", self.graph, env={"SLUICE_CACHE_SIZE": "x"}).err)
        said = self.refused(2, "count", self.graph, env={"SLUICE_CACHE_DIR": self.path("schema.json")}).err
        self.assertIn("SLUICE_CACHE_DIR", said)
        with socket.socket() as held:
            held.bind(("127.0.0.1", 0))
            self.environment["AWS_MAX_ATTEMPTS"] = "2"
            port = str(held.getsockname()[1])
            self.assertIn(port, self.refused(1, "count", self.graph, env=environment("http://127.0.0.1:" + port)).err)

    def test_hints_are_about_the_store_and_not_about_local_disks(self):
        config = self.write("config", "[default]\ncredential_process = echo nonsense\n")
        no_keys = {"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "", "AWS_CONFIG_FILE": config}
        proxy = self.use_proxy()
        for variables, fault, setting in (
            ({"AWS_SECRET_ACCESS_KEY": "wrong"}, None, "AWS_SECRET_ACCESS_KEY"),
            ({"AWS_SECRET_ACCESS_KEY": ""}, None, "AWS_SECRET_ACCESS_KEY"),
            (no_keys, None, "AWS_PROFILE"),
            ({}, (403, "RequestTimeTooSkewed"), "clock"),
            ({}, (400, "InvalidRequest"), "AWS_ENDPOINT_URL"),
            ({}, (507, "QuotaExceeded"), "bucket"),
            ({}, "drop-request", "AWS_ENDPOINT_URL"),
        ):
            proxy.rule = lambda request, fault=fault: fault
            said = self.run_program("count", self.graph, "--json", env={"AWS_MAX_ATTEMPTS": "1", **variables})
            self.assertRegex(said.err, "hint: .*" + setting)
            self.assertIn(setting, said.document["error"]["hint"])

    def test_another_spelling_of_the_scheme_gets_a_hint(self):
        for address in ("S3://bucket/g", "s3a://bucket/g"):
            for words in (
                ("count", address),
                ("init", address, "--schema", "schema.json"),
                ("load", self.graph, "P=" + address),
                ("export", self.graph, address),
                ("backup", self.graph, address),
            ):
                self.assertRegex(self.run_program(*words).err, "hint: .* as s3://BUCKET/PATH", words)

    def test_a_graph_inside_another_is_refused(self):
        before = self.objects("")
        self.assertIn("inside a graph", self.refused(2, "init", self.graph + "/a/b", "--schema", "schema.json").err)
        self.assertEqual(self.objects(""), before)

    def test_a_damaged_root_is_reported(self):
        root = bytearray(self.server.get(self.bucket, "g/ROOT"))
        root[-20] ^= 1
        self.server.put(self.bucket, "g/ROOT", bytes(root))
        self.assertIn("ROOT is damaged", self.refused(6, "count", self.graph).err)


class Secrets(GraphTest):
    def test_error_documents_and_stored_objects_name_no_credential_server_or_address(self):
        token = "sluicetesttoken"
        proxy = self.use_proxy(lambda request: "ignore-token")
        self.environment.update(AWS_SESSION_TOKEN=token, AWS_MAX_ATTEMPTS="1")
        self.load(self.people(0, 10), graph=self.graph)
        self.done("gc", self.graph)
        kept = [self.server.get(self.bucket, key) for key in self.objects("")]
        self.done("backup", self.graph, "copy")  # ROOT's content, uncompressed
        kept += [
            path.read_bytes() for top in ("copy", "cache") for path in Path(self.path(top)).rglob("*") if path.is_file()
        ]
        for fault in ((403, "SignatureDoesNotMatch"), (503, "SlowDown"), (404, "NoSuchBucket"), "drop-request"):
            proxy.rule = lambda request, fault=fault: fault
            result = self.run_program("load", self.graph, self.people(10, 10), "--json")
            kept.append(json.dumps(result.error).encode())
            for secret in (KEY_ID, SECRET, token):
                self.assertNotIn(secret, result.err)
        for canary in (KEY_ID, SECRET, token, "127.0.0.1", self.bucket):
            self.assertEqual([content for content in kept if canary.encode() in content], [], canary)


class Stored(GraphTest):
    def test_the_first_format_of_root_opens_and_takes_writes(self):
        """It has an image, inline records, a branch, a checkpoint, and the lease and uploads of a killed load."""
        old = self.url("old")
        with tarfile.open(os.path.join(os.environ["SLUICE_SOURCE_DIR"], "tests/golden/bucket-1.tar.xz")) as objects:
            for member in objects:
                self.server.put(self.bucket, "old/" + member.name, objects.extractfile(member).read())
        ids = [0, 1, 2, *range(4, 50), *range(100, 106)]
        self.assertEqual(self.ids(graph=old), ids)
        self.assertEqual(self.done("count", old, "--json").document, {"P": 55, "E": 38})
        self.assertEqual(self.done("get", old, "P", "101", "--json").document["name"], "x" * 30000)
        self.assertEqual(self.ids("--branch", "side", graph=old), list(range(60)))
        self.done("mutate", old, self.records(insert(300)))
        collected = self.done("gc", old, "--keep", "1", "--json", env={"SLUICE_LEASE_SECONDS": "0"}).document
        self.assertEqual(collected["attempts"], 1)
        self.assertEqual(self.ids("--at", "early", graph=old), list(range(50)))
        self.assertEqual(self.ids(graph=old), [*ids, 300])
        self.clean(old)


class Cache(GraphTest):
    def cached(self, folder):
        objects = os.path.join(folder, "sluice-cache-1", "objects")
        return {each.path: min(each.stat().st_size, each.stat().st_blocks * 512) for each in os.scandir(objects)}

    def test_a_graph_of_four_times_the_cache_scans_and_optimizes(self):
        for first in range(0, 24000, 2000):
            self.load(self.people(first, 2000), graph=self.graph)
        bound = sum(self.objects().values()) // 4
        small = self.elsewhere(SLUICE_CACHE_SIZE=str(bound))
        for words in (("scan", self.graph, "P"), ("optimize", self.graph), ("verify", self.graph)):
            self.done(*words, env=small)
            self.assertTrue(0 < sum(self.cached(small["SLUICE_CACHE_DIR"]).values()) <= bound, words)
        self.assertEqual(len(self.done("scan", self.graph, "P", "--json", env=small).lines), 24000)

    def test_losing_the_cache_loses_nothing(self):
        self.load(self.people(0, 3000), graph=self.graph)
        shutil.rmtree(self.path("cache"))
        self.assertEqual(len(self.rows("P", self.graph)), 3000)

    def test_a_damaged_copy_is_fetched_again(self):
        proxy = self.use_proxy()
        self.load(self.people(0, 3000), self.links(0, 2000), "--index", graph=self.graph)
        self.load(
            "P=" + self.write("gone.csv", "id\n" + "".join(f"{n}\n" for n in range(2500, 3000))),
            "--mode",
            "delete",
            graph=self.graph,
        )
        self.load(self.people(1000, 1500), "--mode", "upsert", graph=self.graph)  # leaves a deletion set
        commands = [("scan", self.graph, "P"), ("get", self.graph, "P", "7"), ("neighbors", self.graph, "P", "7")]
        commands += [("sql", self.graph, "select sum(id), max(name) from P")]
        answers = [self.done(*words).out for words in commands]
        sound = {path: Path(path).read_bytes() for path in self.cached(self.path("cache"))}
        damages = (
            lambda content: content[: len(content) // 4] + b"damage" + content[len(content) // 4 + 6 :],
            lambda content: content[:-30] + b"damage" + content[-24:],
            lambda content: content[:-1],
            lambda content: content + b"x",
        )
        for number, damage in enumerate(damages):
            for words, answer in zip([*commands, ("backup", self.graph, f"copy-{number}")], [*answers, None]):
                for path, content in sound.items():
                    Path(path).write_bytes(damage(content))
                proxy.requests.clear()
                result = self.done(*words)
                self.assertIn(answer, (result.out, None), words)
                self.assertTrue(number == 0 or len(proxy.requests) > 1, words)  # the first may hit unread bytes
                if words[0] == "neighbors":  # which can do without a damaged index
                    self.assertTrue(any("/indexes/" in request.key for request in proxy.requests))

    def test_a_copy_that_is_damaged_since_this_call_fetched_it_is_fetched_again(self):
        def damage_once(request):
            status, headers, body = forward(request)
            if "/fragments/" in request.key:
                proxy.forward, body = forward, body[:5000] + b"damage" + body[5006:]
            return status, headers, body

        self.load(self.people(0, 3000), graph=self.graph)
        proxy = self.use_proxy()
        forward, proxy.forward = proxy.forward, damage_once
        self.assertEqual(self.ids(), list(range(3000)))
        self.assertEqual(sum("/fragments/" in request.key for request in proxy.requests), 2)

    def test_a_damaged_object_is_fetched_twice_and_reported(self):
        self.load(self.people(0, 3000), graph=self.graph)
        (key,) = (key for key in self.objects() if key.endswith(".arrow"))
        content = self.server.get(self.bucket, key)
        self.server.put(self.bucket, key, content[:5000] + b"damage" + content[5006:])
        proxy, machine = self.use_proxy(), self.elsewhere()
        for times in (2, 4):
            self.assertIn("is damaged", self.refused(6, "scan", self.graph, "P", env=machine).err)
            self.assertEqual([request.key for request in proxy.requests].count(key), times)

    def test_the_files_of_a_mutations_and_a_merges_workers_are_uploaded(self):
        self.load(self.people(0, 50), self.links(0, 40), graph=self.graph)
        self.done("branch", "create", self.graph, "side")
        edges = [{"op": "insert", "edge": "E", "from": 900 + i, "to": 1} for i in range(8)]
        change = self.records(*map(insert, range(900, 908)), *edges)
        self.done("mutate", self.graph, self.records(insert(800)))
        for verb, *words in ("mutate", change, "--branch", "side"), ("merge", "side"):
            trace = self.path(self.write("trace", ""))
            env = {"SLUICE_TEST_BULK": "1", "SLUICE_FAILPOINT": "worker.before_done=kill@1"}
            self.done(verb, self.graph, *words, "--workers", "2", env={**env, "SLUICE_FAILPOINT_TRACE": trace})
            self.assertIn(" kill", self.read("trace"))
        counts = [self.done("count", self.graph, name, env=self.elsewhere()).out for name in "PE"]
        self.assertEqual(counts, ["59\n", "48\n"])
        self.done("verify", self.graph, env=self.elsewhere())

    def test_verify_checks_the_store_and_not_the_cache(self):
        self.load(self.people(0, 3000), graph=self.graph)
        key = next(key for key in self.objects() if key.endswith(".arrow"))
        content = bytearray(self.server.get(self.bucket, key))
        content[len(content) // 2] ^= 1
        self.server.put(self.bucket, key, bytes(content))
        (cached,) = (Path(path) for path, size in self.cached(self.path("cache")).items() if size == len(content))
        sound = cached.read_bytes()
        for workers in ("1", "2"):
            cached.write_bytes(sound)
            result = self.refused(6, "verify", self.graph, "--workers", workers, env={"SLUICE_TEST_BULK": "1"})
            self.assertIn(key[2:], result.out)
        self.server.delete(self.bucket, key)
        self.assertIn("missing", self.refused(6, "scan", self.graph, "P", env=self.elsewhere()).err)


class Backup(GraphTest):
    def history(self, graph):
        return [
            self.done(*words, graph, "--json").out for words in (("log",), ("branch", "list"), ("checkpoint", "list"))
        ]

    def test_to_the_store_and_back_incrementally_with_history(self):
        copy = self.url("copy")
        self.init(SCHEMA)
        self.load(self.people(0, 500), self.links(0, 400))
        self.done("checkpoint", "create", "G", "early")
        self.load(self.people(500, 10), "--branch", "side", "--create-branch")
        first = [self.done("backup", *pair, "--json").document for pair in (("G", copy), (copy, "back"))]
        self.load(self.people(600, 10))
        self.done("mutate", "G", self.records(insert(700)))
        again = [self.done("backup", *pair, "--json").document for pair in (("G", copy), (copy, "back"))]
        for one, two in zip(first, again):
            self.assertEqual((one["first"], two["first"]), (True, False))
            self.assertGreater(two["reused"]["bytes"], two["copied"]["bytes"] / 100)
            self.assertLess(two["copied"]["files"], one["copied"]["files"])
        for graph in (copy, "back"):
            self.assertEqual(self.history(graph), self.history("G"))
            self.assertEqual(self.content(graph), self.content())
            self.assertEqual(self.ids("--branch", "side", graph=graph), list(range(510)))
            self.assertEqual(self.ids("--at", "early", graph=graph), list(range(500)))
            self.clean(graph)
        self.assertIn("another graph", self.refused(8, "backup", "G", self.graph).err)
        self.done("mutate", copy, self.records(insert(701)))
        self.assertNotEqual(self.run_program("backup", "G", copy).code, 0)
        self.assertIn(701, self.ids(graph=copy))

    def test_a_backup_and_its_graph_cannot_contain_each_other(self):
        before = self.objects("")
        for inner in ("", "/", "/backup", "/tables/x"):
            self.assertIn("inside the graph", self.refused(2, "backup", self.graph, self.graph + inner).err)
        self.assertIn("inside DEST", self.refused(2, "backup", self.graph, "s3://" + self.bucket).err)
        self.assertEqual(self.objects(""), before)
        self.done("backup", self.graph, self.graph + "2")

    def test_an_interrupted_backup_changes_nothing_and_is_resumed(self):
        copy = self.url("copy")
        self.init(SCHEMA)
        for first in (0, 100):
            self.load(self.people(first, 100))
            uploaded = []

            def fail_the_commit(request, uploaded=uploaded):
                if request.method == "PUT" and "/tables/" in request.key:
                    uploaded.append(request.key)
                return (403, "AccessDenied") if uploaded and request.key == "copy/ROOT" else None

            self.use_proxy(fail_the_commit)
            self.refused(2, "backup", "G", copy)
            proxy = self.use_proxy()
            if first:
                self.assertEqual(self.ids(graph=copy), list(range(100)))
                self.done("gc", copy)
            self.done("backup", "G", copy, env=self.elsewhere())
            self.assertFalse({request.key for request in proxy.requests if request.method != "GET"} & set(uploaded))
            self.assertEqual(self.ids(graph=copy), list(range(first + 100)))
        self.clean(copy)


if __name__ == "__main__":
    main()
