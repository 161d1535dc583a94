"""What differs between S3 servers and their tools: signatures, the form of If-Match, and the choice of a profile."""

import subprocess

from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from s3.graphs import SCHEMA, GraphTest, insert, writes_root
from s3.test_client import DRIVER, NO_KEYS
from support.program import main
from support.s3 import KEY_ID, SECRET, sign


def signature_by_botocore(request, endpoint, credentials, region):
    """Over the headers that a request should sign: the host, its conditions and checksums, and those of Amazon."""
    wanted = ("host", "range", "if-", "content-md5", "content-type", "x-amz-")
    headers = {name: value for name, value in request.headers.items() if name.startswith(wanted)}
    theirs = AWSRequest(request.method, endpoint + request.target, headers)
    theirs.context["timestamp"] = headers["x-amz-date"]
    signer = S3SigV4Auth(credentials, "s3", region)
    signature = signer.signature(signer.string_to_sign(theirs, signer.canonical_request(theirs)), theirs)
    signer._inject_signature_to_request(theirs, signature)
    return theirs.headers["Authorization"]


class Servers(GraphTest):
    def test_signatures_equal_those_of_botocore(self):
        def accept(request):
            headers = {name: value for name, value in request.headers.items() if name != "x-amz-security-token"}
            request.headers = sign(request.method, request.target, headers)

        proxy = self.use_proxy(accept)
        self.write("small", "0123456789")
        self.write("large", bytes(11 << 20))
        keys = ("plain", "a b+c&d=e?f#g%41*", "ü/<日本>'\"", "~-_.")
        lines = [f"put\t{key}\tsmall\nhead\t{key}\nget\t{key}\tout\t2\t3\nlist\t{key}\ndelete\t{key}\n" for key in keys]
        for secret in (SECRET, "long/+" * 20):
            variables = {"AWS_SECRET_ACCESS_KEY": secret, "AWS_SESSION_TOKEN": "a/+=", "AWS_REGION": "eu-north-1"}
            proxy.requests.clear()
            driver = subprocess.run(
                [DRIVER, self.url("p")],
                input="".join(lines) + "put\tparts\tlarge\n",
                cwd=self.folder,
                env={**self.environment, **variables, "SLUICE_S3_PART_SIZE": str(5 << 20)},
                capture_output=True,
                text=True,
                check=True,
            )
            self.assertEqual(driver.stdout.count('"status":"OK"'), 5 * len(keys) + 2, driver.stdout)
            self.assertEqual({request.method for request in proxy.requests}, {"PUT", "HEAD", "GET", "DELETE", "POST"})
            for request in proxy.requests:
                expected = signature_by_botocore(request, proxy.endpoint, Credentials(KEY_ID, secret), "eu-north-1")
                self.assertEqual(request.headers["authorization"], expected, request.target)

    def check_form(self, rule):
        """Commits, a lost race and an input on a server that applies `rule` to requests with If-Match.

        Returns whether each try of one more commit had a quoted ETag.
        """
        proxy = self.use_proxy(lambda request: "if-match" in request.headers and rule(request))
        self.graph = self.url("strict")
        self.init(SCHEMA, self.graph)
        self.server.put(self.bucket, "p.csv", b"id\n1\n2\n")
        self.done("load", self.graph, "P=" + self.url("p.csv"))
        resume = self.stopped_at("bucket.before_swap", "mutate", self.graph, self.records(insert(3)))
        self.beside("mutate", self.graph, self.records(insert(4)))
        self.assertEqual(resume().code, 0)
        self.assertEqual(self.ids(), [1, 2, 3, 4])
        proxy.requests.clear()
        self.done("mutate", self.graph, self.records(insert(5)))
        return [request.headers["if-match"][0] == '"' for request in proxy.requests if writes_root(request)]

    def test_a_server_that_demands_quoted_etags(self):
        def demand(request):
            if request.headers["if-match"][0] != '"':
                return 400, "InvalidArgument"
            bare = request.headers["if-match"].strip('"')  # which every server behind the proxy accepts
            request.headers = sign(request.method, request.target, {**request.headers, "if-match": bare})

        self.assertEqual(self.check_form(demand), [True])

    def test_a_server_that_demands_bare_etags(self):
        self.assertEqual(
            self.check_form(lambda request: request.headers["if-match"][0] == '"' and (412, "PreconditionFailed")),
            [True, False],
        )

    def test_init_refuses_a_server_on_which_no_etag_matches(self):
        self.use_proxy(lambda request: "if-match" in request.headers and (412, "PreconditionFailed"))
        result = self.run_program("init", self.url("never"), "--schema", "schema.json", "--json")
        self.assertEqual(result.error["code"], "UNSUPPORTED_FILESYSTEM")
        self.assertIn("even when the ETag matches", result.error["message"])

    def test_init_does_not_blame_the_server_for_concurrent_claims(self):
        claims = iter(range(20))

        def claim_first(request):
            if "if-match" in request.headers and (number := next(claims, None)) is not None:
                self.server.put(self.bucket, "raced/CLAIM", b"%d" % number)

        self.use_proxy(claim_first)
        self.done("init", self.url("raced"), "--schema", "schema.json")
        self.assertIsNone(next(claims, None))

    def test_the_default_profile_can_be_renamed(self):
        keys = f"aws_access_key_id = {KEY_ID}\naws_secret_access_key = "
        self.write("credentials", f"[default]\n{keys}wrong\n[other]\n{keys}wrong\n[prod]\n{keys}{SECRET}\n")
        variables = {**NO_KEYS, "AWS_SHARED_CREDENTIALS_FILE": self.path("credentials")}
        self.done("count", self.graph, env={**variables, "AWS_DEFAULT_PROFILE": "prod"})
        self.done("count", self.graph, env={**variables, "AWS_DEFAULT_PROFILE": "other", "AWS_PROFILE": "prod"})
        result = self.refused(2, "count", self.graph, env={**variables, "AWS_DEFAULT_PROFILE": "absent"})
        self.assertIn("AWS_DEFAULT_PROFILE: there is no profile absent", result.err)


if __name__ == "__main__":
    main()
