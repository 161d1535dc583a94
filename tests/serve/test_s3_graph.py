"""A host serves a graph on an object store to clients without credentials, beside direct writers."""

import fcntl
import json
import os

from gateway import CSV, ApiTest
from serving import SCHEMA, insert
from support.program import main
from support.s3 import KEY_ID, SECRET, shared_server, without_aws
from support.s3_proxy import FaultProxy
from support.trees import remove_in_use

HOST_BYTE = 3


class Hosted(ApiTest):
    def setUp(self):
        super().setUp()
        store = shared_server()
        self.address = f"s3://{store.make_bucket()}/graphs/G"
        self.environment = without_aws(self.environment)
        self.direct = {**store.environment, "SLUICE_CACHE_DIR": self.path("own-cache")}
        self.hosts = {**store.environment, "SLUICE_CACHE_DIR": self.path("hosts-cache")}
        self.tenant = {"SLUICE_SOCKET": self.socket_path, "SLUICE_TOKEN": "G-admin"}
        self.done("init", self.address, "--schema", self.write("schema.json", SCHEMA), env=self.direct)

    def lines(self, *words, env):
        result = self.say(self.start(*words, "--json", env=env))
        self.assertEqual(result.code, 0, (words, result.err))
        return result.lines

    def configure_bucket(self):
        self.configure_api("G")
        self.write("c.json", self.read("c.json").replace('"path": "G"', f'"path": "{self.address}"'))

    def test_a_retry_has_an_unknown_outcome_while_the_store_is_down(self):
        proxy = FaultProxy(shared_server())
        self.addCleanup(proxy.close)
        self.configure_bucket()
        self.serve(env={**self.hosts, **proxy.environment, "AWS_MAX_ATTEMPTS": "1"})
        writes = [("query", "CREATE (:P {id: 1})", {"Idempotency-Key": "one"}, {}),
                  ("mutate", insert(2), {"Idempotency-Key": "two"}, {}),
                  ("load", "id\n3\n", {**CSV, "Idempotency-Key": "three"}, {"type": "P"})]
        for route, body, headers, query in writes:
            self.ok("POST", route, body, headers, **query)
        proxy.rule = lambda request: (503, "ServiceUnavailable")
        step = {"format": "typed", "transaction": json.dumps({"at": "head", "operation": "one"})}
        for route, body, headers, query in (*writes, ("query", "CREATE (:P {id: 1})", {}, step)):
            error = self.ask("POST", route, body, headers, **query).document["error"]
            self.assertIsNone(error["committed"], error)
        proxy.rule = None
        for route, body, headers, query in writes:
            self.ok("POST", route, body, headers, **query)
        self.assertEqual(sorted(row["id"] for row in self.ok("GET", "scan", type="P").lines), [1, 2, 3])

    def test_tenants_and_direct_writers_see_each_other(self):
        self.configure_bucket()
        self.assertNotIn("warning", self.done("serve", "--config", "c.json", "--check").err)
        self.serve(env=self.hosts)
        ways = (("G", self.tenant), (self.url(), self.tenant), (self.address, {**self.tenant, **self.direct}))
        for i, (graph, env) in enumerate(ways):
            self.lines("load", graph, "P=" + self.write("p.csv", f"id\n{2 * i}\n"), env=env)
            self.lines("mutate", graph, self.write("m.jsonl", insert(2 * i + 1)), env=env)
            for reader, variables in ways:
                rows = self.lines("scan", reader, "P", env=variables)
                self.assertEqual(sorted(row["id"] for row in rows), list(range(2 * i + 2)))
        writers = [self.mutate(insert(key), env=self.tenant) for key in range(6, 12)]
        self.assertEqual([self.say(writer).code for writer in writers], [0] * 6)
        for words in (("optimize", "G"), ("gc", "G", "--keep", "1"), ("verify", "G"), ("backup", "G", "copy")):
            self.lines(*words, env=self.tenant)
        self.assertEqual(self.lines("sql", "G", "select count(*) n from P", env=self.tenant), [{"n": 12}])
        self.assertEqual(self.keys("copy"), list(range(12)))
        remove_in_use(self.path("hosts-cache"))
        self.lines("mutate", "G", self.write("m.jsonl", insert(12)), env=self.tenant)
        self.assertEqual(len(self.lines("scan", "G", "P", env=self.tenant)), 13)
        (home,) = os.listdir(self.path("hosts-cache/sluice-cache-1"))
        self.assertTrue(home.startswith("hosted-"))
        with open(self.path(f"hosts-cache/sluice-cache-1/{home}/locks/graph"), "r+b") as locks:
            self.assertRaises(BlockingIOError, fcntl.lockf, locks, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, HOST_BYTE)
        nested = self.say(self.start("backup", "G", self.address + "/old/copy", env={**self.tenant, **self.direct}))
        self.assertEqual((nested.code, "inside a graph" in nested.err), (2, True), nested.err)
        self.lines("backup", "G", self.address + "2", env={**self.tenant, **self.direct})
        self.end()

    def test_an_idle_runner_whose_cache_was_deleted_passes_its_job_on(self):
        self.configure_bucket()
        self.serve(env=self.hosts)
        self.lines("load", "G", "P=" + self.write("p.csv", "id\n1\n"), env=self.tenant)
        for graph in ("G", self.url(), "G"):
            self.lines("get", graph, "P", "1", env=self.tenant)
            remove_in_use(self.path("hosts-cache"))
            self.assertEqual([row["id"] for row in self.lines("get", graph, "P", "1", env=self.tenant)], [1])
        self.end()

    def test_a_credential_process_runs_again_for_keys_that_expire(self):
        def give(secret, expiration):
            self.write(
                "keys", {"Version": 1, "AccessKeyId": KEY_ID, "SecretAccessKey": secret, "Expiration": expiration}
            )

        def mutate(key):
            return self.say(self.start("mutate", "G", self.write("m.jsonl", insert(key)), env=self.tenant))

        config = self.write("config", f"[default]\ncredential_process = cat {self.path('keys')}\n")
        self.configure_bucket()
        self.serve(
            env={
                **self.hosts,
                "AWS_ACCESS_KEY_ID": "",
                "AWS_SECRET_ACCESS_KEY": "",
                "AWS_CONFIG_FILE": self.path(config),
            }
        )
        self.assertIn("credential_process failed", mutate(0).err)
        give("expired", "2001-01-01T00:00:00Z")
        self.assertIn("denied access", mutate(0).err)
        self.assertIn("the graph's storage", self.say(self.start("get", self.url(), "P", "0", env=self.tenant)).err)
        give(SECRET, "2999-01-01T00:00:00Z")
        self.assertEqual(mutate(0).code, 0)
        self.lines("load", "G", "P=" + self.write("p.csv", "id\n1\n"), env=self.tenant)
        self.assertEqual(len(self.lines("scan", "G", "P", env=self.tenant)), 2)
        self.end()

    def test_a_quota_is_refused(self):
        self.configure({"path": self.address, "quota": "1G"})
        self.assertIn("local directory", self.refused(4, "serve", "--config", "c.json", "--check").err)


if __name__ == "__main__":
    main()
