"""A client fetches its own s3:// inputs and uploads its own exports. A host never uses its credentials for that."""

from gateway import ApiTest
from support.program import main
from support.s3 import shared_server, without_aws
from support.s3_proxy import FaultProxy


class Inputs(ApiTest):
    def test_only_the_client_reaches_the_store(self):
        store = shared_server()
        bucket, hosts_way = store.make_bucket(), FaultProxy(store)
        self.addCleanup(hosts_way.close)
        for key in (1, 2, 3):
            store.put(bucket, f"{key}.csv", b"id\n%d\n" % key)
        self.environment = {**without_aws(self.environment), **store.environment, "SLUICE_TOKEN": "G-admin"}
        self.host("G", env=hosts_way.environment)
        for words in (
            ("load", "G", f"P=s3://{bucket}/1.csv"),
            ("load", self.url(), f"P=s3://{bucket}/2*"),
            ("export", self.url(), f"s3://{bucket}/out"),
        ):
            result = self.say(self.start(*words))
            self.assertEqual(result.code, 0, result.err)
        self.assertEqual(len(store.get(bucket, "out/P.csv").splitlines()), 3)

        connection = self.connect()
        self.addCleanup(connection.close)
        connection.submit("G", "load", {"inputs": [f"P=s3://{bucket}/3.csv"]})
        while "id" not in (answer := connection.receive()):
            pass
        self.assertIn("a host fetches none", str(answer))
        self.assertEqual((self.keys(), hosts_way.requests), ([1, 2], []))
        self.end()


if __name__ == "__main__":
    main()
