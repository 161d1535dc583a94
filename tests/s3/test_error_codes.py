"""An error's code decides whether a request is repeated, and whether a conditional write is then in doubt."""

from botocore.retries.standard import ThrottledRetryableChecker, TransientRetryableChecker
from s3 import test_client, test_versions
from support.program import main
from support.s3 import ON_CEPH, S3Test
from support.s3_proxy import Request, in_turn


class Codes(S3Test):
    connect, reply, ask = test_client.Client.connect, test_client.Client.reply, test_client.Client.ask

    def setUp(self) -> None:
        super().setUp()
        self.proxy = self.use_proxy()
        self.connect()
        self.etag = self.ask("put", "k", self.write("in", "x"))["etag"]

    def test_the_codes_that_botocore_repeats(self) -> None:
        codes = ThrottledRetryableChecker._THROTTLED_ERROR_CODES + TransientRetryableChecker._TRANSIENT_ERROR_CODES
        for code in (*codes, "KMS.ThrottlingException", "ClientDisconnect"):
            self.proxy.rule = in_turn((400, code))
            self.ask("get", "k", "out", outcome="done", retries=1)

    def test_a_known_code_is_not_blamed_on_the_quotes_of_an_etag(self) -> None:
        for code, status, requests in (
            ("KMS.DisabledException", "IO", 1),
            ("ExpiredToken", "PERMISSION", 1),
            ("QuotaExceeded", "NO_SPACE", 1),
            ("RequestTimeout", "OK", 2),
        ):
            self.proxy.rule, self.proxy.requests = in_turn((400, code)), []
            self.ask("put", "k", "in", self.etag, status=status)
            self.assertEqual([x.headers["if-match"] for x in self.proxy.requests[:2]], [f'"{self.etag}"'] * requests)

    def test_a_write_that_may_have_landed_is_not_reported_as_refused(self) -> None:
        for fault, outcome in (
            ((400, "ClientDisconnect"), "unknown"),
            ((409, "PriorRequestNotComplete"), "unknown"),
            ((503, "RequestTimeout"), "unknown"),
            ((400, "ThrottlingException"), "refused"),
        ):
            self.proxy.rule = in_turn(fault, (412, "PreconditionFailed"))
            self.ask("put", "k", "in", "*", outcome=outcome)


class Locks(test_versions.Versioned):
    def test_gc_goes_on_after_locked_versions(self) -> None:
        def lock_the_newest(request: Request) -> object:
            return next(locks, None) if "versionId=" in request.target else None

        if ON_CEPH:
            self.skipTest("Ceph holds no graph in a versioned bucket")
        self.set_versioning("Enabled")
        root = self.server.get(self.bucket, "g/ROOT")
        for _ in range(71):
            self.server.put(self.bucket, "g/ROOT", root)
        locks = iter([(403, "AccessDenied"), (400, "InvalidRequest")] * 20)
        self.use_proxy(lock_the_newest)
        report = self.done("gc", self.graph, "--json").lines[-1]
        self.assertEqual(report["versions_kept"], 41)  # with the one from before versioning
        self.assertGreaterEqual(report["versions"], 30)


if __name__ == "__main__":
    main()
