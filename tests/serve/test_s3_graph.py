"""A host serves a graph on an object store to clients without credentials, beside direct writers."""

import os
import shutil

from gateway import ApiTest
from serving import SCHEMA, insert
from support.program import main
from support.s3 import shared_server, without_aws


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

    def test_tenants_and_direct_writers_see_each_other(self):
        self.configure_api("G")
        self.write("c.json", self.read("c.json").replace('"path": "G"', f'"path": "{self.address}"'))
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
        shutil.rmtree(self.path("hosts-cache"))
        self.lines("mutate", "G", self.write("m.jsonl", insert(12)), env=self.tenant)
        self.assertEqual(len(self.lines("scan", "G", "P", env=self.tenant)), 13)
        (home,) = os.listdir(self.path("hosts-cache/sluice-cache-1"))
        self.assertTrue(home.startswith("hosted-"))
        self.end()

    def test_a_quota_is_refused(self):
        self.configure({"path": self.address, "quota": "1G"})
        self.assertIn("local directory", self.refused(4, "serve", "--config", "c.json", "--check").err)


if __name__ == "__main__":
    main()
