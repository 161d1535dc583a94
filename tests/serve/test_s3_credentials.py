"""Hosted graphs with credentials of their own, which are renewed although their runners are confined."""

import json
import os

from gateway import ApiTest
from serving import SCHEMA, insert
from support.aws_services import Issuer
from support.program import main
from support.s3 import KEY_ID, SECRET, shared_server, without_aws
from support.s3_proxy import FaultProxy


class Credentials(ApiTest):
    def setUp(self):
        super().setUp()
        store, self.issuer = shared_server(), Issuer()
        self.proxy = FaultProxy(store, self.issuer.store_rule)
        self.addCleanup(self.issuer.close)
        self.addCleanup(self.proxy.close)
        self.bucket = store.make_bucket()
        self.environment = {**without_aws(self.environment), "SLUICE_CACHE_DIR": self.path("cache")}
        self.direct = store.environment
        self.hosts = {
            **self.proxy.environment,
            "AWS_ENDPOINT_URL_STS": self.issuer.endpoint,
            "AWS_SESSION_TOKEN": "host",
            "AWS_CONFIG_FILE": self.path("config"),
        }
        self.issuer.valid |= {"host", "first", "second"}

    def replace(self, name, text):
        os.rename(self.path(self.write("new", text)), self.path(name))

    def profiles(self, token):
        self.replace(
            "config",
            f"[profile web]\nrole_arn = tenant-a\nweb_identity_token_file = {self.path('proof')}\nregion = eu-west-3\n"
            f"[profile keys]\naws_access_key_id = {KEY_ID}\naws_secret_access_key = {SECRET}\n"
            f"aws_session_token = {token}\n[profile empty]\n",
        )

    def configure_profiles(self, **profiles):
        self.configure(
            *(
                {"path": f"s3://{self.bucket}/{name}", **({"aws_profile": profile} if profile else {})}
                for name, profile in profiles.items()
            )
        )

    def tokens_of(self, graph, key):
        """The session tokens with which the host commits a row."""
        self.proxy.requests.clear()
        result = self.say(self.mutate(insert(key), graph, env={"SLUICE_SOCKET": self.socket_path}))
        self.assertEqual(result.code, 0, result.err)
        own = [request for request in self.proxy.requests if request.key.startswith(graph + "/")]
        return [request.headers["x-amz-security-token"] for request in own]

    def test_each_graph_uses_and_renews_its_own(self):
        for name in "ABC":
            self.done("init", f"s3://{self.bucket}/{name}", "--schema", self.write("s.json", SCHEMA), env=self.direct)
        self.profiles("first")
        self.replace("proof", "one")
        self.configure_profiles(A="web", B="keys", C=None, D="empty")
        self.serve(env=self.hosts)
        self.assertEqual([set(self.tokens_of(name, 1)) for name in "BC"], [{"first"}, {"host"}])
        self.assertRegex(self.tokens_of("A", 1)[-1], "^sluicetesttoken/")
        for request in self.proxy.requests:
            self.assertEqual("/eu-west-3/" in request.headers["authorization"], request.key.startswith("A/"))
        refused = self.say(self.start("count", "D", env={"SLUICE_SOCKET": self.socket_path}))
        self.assertNotEqual(refused.code, 0)
        self.assertEqual([request for request in self.proxy.requests if request.key.startswith("D/")], [])

        def expire_during_the_job(request):
            if request.method == "PUT" and not expired:
                expired.append(True)
                self.profiles("second")
                self.replace("proof", "two")
                self.issuer.valid &= {"host", "second"}
            return self.issuer.store_rule(request)

        expired, self.proxy.rule = [], expire_during_the_job
        tokens = self.tokens_of("A", 2)
        self.assertNotEqual(tokens[0], tokens[-1])
        self.assertEqual(self.issuer.requests[-1][2]["WebIdentityToken"], "two")
        self.assertEqual(self.tokens_of("B", 2)[-1], "second")

        self.configure_profiles(A="web", B="keys", C="keys")
        self.reload()
        self.assertIn("second", self.tokens_of("C", 2))
        self.end()
        for secret in (SECRET, "sluicetesttoken"):
            self.assertNotIn(secret, self.read("log"))

    def test_check_finds_what_would_fail_every_job(self):
        def check(code, **variables):
            result = self.run_program("serve", "--config", "c.json", "--check", env={**self.hosts, **variables})
            self.assertEqual(result.code, code, result.err)
            return result.err

        self.profiles("first")
        self.configure_profiles(A="web")
        check(0)
        self.assertEqual((os.path.exists(self.path("cache")), self.issuer.requests), (False, []))
        self.assertIn("SLUICE_CACHE_DIR", check(2, SLUICE_CACHE_DIR=self.path("config/below")))
        self.configure_profiles(A="absent")
        self.assertIn("no profile absent", check(2))
        self.write("c.json", json.dumps({"socket": self.socket_path, "graphs": [{"path": "G", "aws_profile": "web"}]}))
        self.assertIn("s3:// path", check(4))


if __name__ == "__main__":
    main()
