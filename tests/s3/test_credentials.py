"""Where credentials come from, their renewal, regions and public buckets. Every service is a mock on loopback."""

import json
import os
import time
from unittest import mock

import botocore.session
from s3 import test_client
from s3.graphs import GraphTest
from support.aws_services import Issuer
from support.program import main
from support.s3 import KEY_ID, SECRET, S3Test

ROLE, PROOF = "arn:aws:iam::123456789012:role/a+b", "sluicetesttoken.of+the/pod="


class WithIssuer(S3Test):
    connect, reply, ask = test_client.Client.connect, test_client.Client.reply, test_client.Client.ask

    def use_issuer(self):
        self.issuer = Issuer()
        self.addCleanup(self.issuer.close)
        self.proxy = self.use_proxy(self.issuer.store_rule)
        self.environment.update(self.issuer.environment)
        proof = self.path(self.write("proof", PROOF))
        self.web = {"AWS_WEB_IDENTITY_TOKEN_FILE": proof, "AWS_ROLE_ARN": ROLE, "AWS_ROLE_SESSION_NAME": "job"}
        self.container = {
            "AWS_CONTAINER_CREDENTIALS_FULL_URI": self.issuer.endpoint + "/container",
            "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": proof,
            "AWS_CONTAINER_AUTHORIZATION_TOKEN": "outranked",
        }
        self.instance = {"SLUICE_S3_CREDENTIALS": "instance"}

    def config(self, text):
        return {"AWS_CONFIG_FILE": self.path(self.write("config", text))}


class Sources(WithIssuer):
    def setUp(self):
        super().setUp()
        self.use_issuer()

    def test_sources_are_chosen_and_asked_as_botocore_does(self):
        web = f"role_arn = {ROLE}2\nweb_identity_token_file = {self.path('proof')}\nrole_session_name = own\n"
        keys = f"AWS_ACCESS_KEY_ID: {KEY_ID}\naws_secret_access_key = {SECRET}\n"
        self.issuer.has_tokens = False  # so that the server itself checks the secret
        self.environment.update({name: self.server.endpoint for name in ("AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3")})
        for variables, profile, requests in (
            ({**self.web, **self.container}, keys, 1),
            (self.container, web, 1),
            (self.container, keys, 0),
            (self.container, "", 1),
            ({**self.container, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": ""}, "", 1),
            ({**self.web, "AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": SECRET}, "", 0),
            (self.instance, "", 3),
        ):
            variables = {**variables, **self.config('[profile "a b"]\n' + profile), "AWS_PROFILE": "a b"}
            self.issuer.requests.clear()
            self.connect(**variables)
            self.ask("list", "")
            ours, self.issuer.requests = self.issuer.requests, []
            given = {name: value for name, value in {**self.environment, **variables}.items() if value}
            with mock.patch.dict(os.environ, {**given, "no_proxy": "*"}, clear=True):
                theirs = botocore.session.Session().get_credentials().get_frozen_credentials()
            self.assertEqual((theirs.secret_key, len(ours), ours), (SECRET, requests, self.issuer.requests))

    def test_instance_metadata_is_asked_only_when_a_setting_says_so(self):
        self.assertIn("SLUICE_S3_CREDENTIALS", self.connect()["hint"])
        self.assertIn("DISABLED", self.connect(**self.instance, AWS_EC2_METADATA_DISABLED="True")["text"])
        self.assertEqual(self.connect(SLUICE_S3_CREDENTIALS="ec2")["status"], "USAGE")
        self.assertEqual(self.issuer.requests, [])
        self.connect(**self.config("[default]\nsluice_credentials = instance\n"))
        self.ask("list", "")

    def test_failures_name_the_cause_and_no_secret(self):
        port = self.issuer.server_address[1]
        for variables, word in (
            ({**self.web, "AWS_ROLE_ARN": ""}, "AWS_ROLE_ARN"),
            ({**self.web, "AWS_WEB_IDENTITY_TOKEN_FILE": "absent"}, "token file"),
            ({**self.web, "AWS_ENDPOINT_URL_STS": f"http://a:{SECRET}@127.0.0.1:{port}"}, "password"),
            ({**self.container, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": self.write("two", "a\nb: c")}, "line break"),
            # The mock again, under a name that is not recognized as loopback.
            ({"AWS_CONTAINER_CREDENTIALS_FULL_URI": f"http://0x7f000001:{port}/container"}, "must use https"),
        ):
            reply = self.connect(**variables)
            self.assertEqual((reply["status"], word in reply["text"]), ("PERMISSION", True), reply)
        self.assertEqual(self.issuer.requests, [])
        for refusal, status, tries in (
            ((400, "ExpiredTokenException"), "PERMISSION", 1),
            ((400, "IDPCommunicationError"), "TIMEOUT", 3),
            ((200, "Nonsense"), "PERMISSION", 1),
        ):
            self.issuer.refusal, self.issuer.requests = refusal, []
            reply = self.connect(**self.web)
            self.assertEqual((reply["status"], len(self.issuer.requests)), (status, tries), reply)
            self.assertIn(refusal[1] if refusal[0] != 200 else "no access key id", reply["message"])

    def test_denied_keys_are_replaced_once_also_in_a_child(self):
        self.connect(**self.web)
        self.write("in", "x")
        for number, words in enumerate(
            (("put", "k", "in", "*"), ("head", "k"), ("list", ""), ("fill", "f", 40), ("fork", "get", "k", "out"))
        ):
            self.issuer.valid.clear()
            self.write("proof", f"rotated {number}\n")
            self.assertIn(self.ask(*words, retries=0).get("outcome"), ("done", None))
            self.assertEqual(self.issuer.issued, number + 2)
            self.assertEqual(self.issuer.requests[-1][2]["WebIdentityToken"], f"rotated {number}")
        self.assertEqual(len(self.server.sizes(self.bucket, "p/f")), 40)
        self.proxy.rule, self.proxy.requests = lambda request: (400, "ExpiredToken"), []
        self.ask("head", "k", status="PERMISSION")
        self.assertEqual(len(self.proxy.requests), 2)

    def test_a_replaced_credentials_file_is_read_after_a_denial(self):
        def give():
            token = self.issuer.issue("Token")["Token"]
            keys = f"aws_access_key_id={KEY_ID}\naws_secret_access_key={SECRET}\naws_session_token={token}\n"
            return self.write("credentials", "[default]\n" + keys)

        self.connect(AWS_SHARED_CREDENTIALS_FILE=give())
        self.issuer.valid.clear()
        self.ask("list", "", status="PERMISSION")
        give()
        self.ask("list", "")

    def test_keys_are_renewed_before_they_expire_and_outlast_a_failed_renewal(self):
        self.issuer.lifetime = 5
        self.connect(**self.container)
        self.issuer.refusal = (403, "")
        while len(self.issuer.requests) < 2:
            self.ask("list", "")
            time.sleep(0.1)
        self.issuer.refusal, self.issuer.lifetime = None, 3600
        while self.issuer.issued < 2:
            self.ask("list", "")
            time.sleep(0.1)
        self.assertIn("/2+", self.proxy.requests[-1].headers["x-amz-security-token"])


class Buckets(WithIssuer):
    def test_a_bucket_is_followed_to_its_region(self):
        def only_in_paris(refusal):
            return lambda request: "ignore-token" if "/eu-west-3/" in request.headers["authorization"] else refusal

        proxy, header = self.use_proxy(), {"x-amz-bucket-region": "eu-west-3"}
        self.write("in", "x")
        for refusal, words in (
            ((301, "PermanentRedirect", header), ("put", "k", "in", "*")),
            ((400, "", header), ("head", "k")),
            ((400, "AuthorizationHeaderMalformed</Code><Region>eu-west-3</Region><Code>X"), ("list", "")),
            ((307, "TemporaryRedirect", header), ("fill", "f", 40)),
        ):
            proxy.rule = only_in_paris(refusal)
            self.connect(AWS_MAX_ATTEMPTS="1")
            self.assertIn(self.ask(*words).get("outcome"), ("done", None))
            proxy.requests.clear()
            self.ask("get", "k", "out", size=1)
            self.assertEqual(len(proxy.requests), 1)
        self.assertEqual(len(self.server.sizes(self.bucket, "p/f")), 40)
        names = iter(range(100))
        for region in (lambda: f"r{next(names)}", lambda: "a/b"):
            proxy.rule = lambda request, region=region: (301, "", {"x-amz-bucket-region": region()})
            self.ask("list", "", status="USAGE")
        self.assertEqual(next(names), 3)

    def test_addresses_as_text(self):
        """Opening a handle with keys and asking for its location sends nothing."""
        own = f"[default]\nendpoint_url = {self.server.endpoint}\n"
        services = f"services = x\n[services x]\ns3 =\n  endpoint_url = {self.server.endpoint}/own\n"
        unset = {"AWS_ENDPOINT_URL": "", "AWS_ENDPOINT_URL_S3": ""}
        for profile, region, location in (
            (own + "s3 =\n  addressing_style = virtual\n", "", self.server.endpoint + "/data"),
            (own + services, "", self.server.endpoint + "/own/data"),
            ("", "eusc-de-east-1", "https://data.s3.eusc-de-east-1.amazonaws.eu"),
        ):
            self.connect("s3://data", **unset, **self.config(profile), AWS_REGION=region)
            self.ask("location", location=location + "/", requests=0)
        self.assertIn("services", self.connect(**unset, **self.config(own + "services = y\n"))["text"])


class Jobs(GraphTest, WithIssuer):
    def test_workers_share_the_keys_of_their_job_and_renew_them(self):
        def expire_at_an_upload(request):
            if request.method == "PUT" and "/tables/" in request.key and self.issuer.issued == 2:
                self.issuer.valid.clear()
            return self.issuer.store_rule(request)

        self.server.put(self.bucket, "in.csv", b"id\n5000\n")
        self.use_issuer()
        self.done("load", self.graph, self.people(0, 2000), "P=" + self.url("in.csv"), "--workers", "3", env=self.web)
        self.assertEqual(self.issuer.issued, 1)
        self.proxy.rule = expire_at_an_upload
        self.done("load", self.graph, self.people(2000, 2000), self.links(0, 3000), "--workers", "3", env=self.web)
        self.assertGreater(self.issuer.issued, 2)
        self.environment.update(self.server.environment)
        self.assertEqual(self.ids(), [*range(4000), 5000])

    def test_a_public_graph_is_read_without_keys(self):
        self.load(self.people(0, 2000), graph=self.graph)
        self.environment.update(AWS_ACCESS_KEY_ID="", AWS_SECRET_ACCESS_KEY="", SLUICE_S3_CREDENTIALS="anonymous")
        self.assertIn("bucket's policy", self.refused(2, "count", self.graph).err)
        public = {
            "Effect": "Allow",
            "Principal": {"AWS": ["*"]},
            "Action": ["s3:GetObject"],
            "Resource": [f"arn:aws:s3:::{self.bucket}/*"],
        }
        policy = json.dumps({"Version": "2012-10-17", "Statement": [public]})
        self.server.checked("PUT", f"/{self.bucket}?policy=", policy.encode())
        self.assertEqual(self.ids(), list(range(2000)))
        self.refused(2, "branch", "create", self.graph, "b")


if __name__ == "__main__":
    main()
