"""A host's confined runner fetches ranges into its own cache."""

from gateway import ApiTest
from support.program import main
from support.s3 import shared_server, without_aws
from support.s3_proxy import FaultProxy

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "rank": "int64?", "text": "string"}}}}


class HostedRanges(ApiTest):
    def test_lookups_and_a_small_write(self):
        store = shared_server()
        address, proxy = f"s3://{store.make_bucket()}/G", FaultProxy(store)
        self.addCleanup(proxy.close)
        self.environment = without_aws(self.environment)
        direct = {**store.environment, "SLUICE_CACHE_DIR": self.path("own-cache")}
        self.write("p.csv", "id,text\n" + "".join(f"{i},{i:x<1000}\n" for i in range(4000)))
        self.done("init", address, "--schema", self.write("schema.json", SCHEMA), env=direct)
        self.done("load", address, "P=p.csv", env=direct)
        self.configure({"path": address})
        self.serve(env={**proxy.environment, "SLUICE_CACHE_DIR": self.path("hosts-cache")})
        for key, change in ((777, ""), (2000, ""), (3000, "SET p.rank = 1"), (3000, "")):
            statement = f"MATCH (p:P {{id: {key}}}) {change} RETURN p.text"
            result = self.say(self.start("query", "G", statement, "--json", env={"SLUICE_SOCKET": self.socket_path}))
            self.assertIn(f"{key:x<1000}", result.out, result.err)
        self.assertEqual({"range" in each.headers for each in proxy.requests if "/fragments/" in each.key}, {True})
        self.assertLess(sum(proxy.reply_sizes), 1000000)
        self.end()


if __name__ == "__main__":
    main()
