"""The S3 backend of the objects port against a real server: requests, retries, errors, credentials and TLS."""

import json
import os
import platform
import random
import socket
import subprocess
import time
from pathlib import Path

from support.clock import Clock
from support.program import main
from support.s3 import KEY_ID, SECRET, Minio, S3Test, environment, sign
from support.s3_proxy import in_turn
from support.waiting import until

DRIVER = Path(os.environ["SLUICE_BUILD_DIR"]) / "tests/s3_driver"
NO_KEYS = {"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": ""}
TOKEN = "sluicetesttoken"
CRC = "x-amz-checksum-crc32c"


class Client(S3Test):
    def connect(self, url=None, **variables):
        """Starts a driver for ask(); returns its reply to opening the URL."""
        self.driver = subprocess.Popen(
            [DRIVER, url or self.url("p")],
            cwd=self.folder,
            text=True,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            env={**self.environment, **variables},
        )
        self.addCleanup(
            lambda driver: self.assertEqual((driver.communicate()[0], driver.returncode), ("", 0)), self.driver
        )
        return self.reply()

    def reply(self):
        line = self.driver.stdout.readline()
        for secret in (KEY_ID, SECRET, TOKEN):
            self.assertNotIn(secret, line)
        return json.loads(line)

    def ask(self, *words, **expected):
        print(*words, sep="\t", file=self.driver.stdin, flush=True)
        reply, expected = self.reply(), {"status": "OK", **expected}
        self.assertEqual({name: reply[name] for name in expected}, expected, reply)
        return reply

    def stored(self, key):
        return self.server.get(self.bucket, "p/" + key)

    def test_objects_ranges_and_unusual_keys(self):
        self.connect()
        keys = ["plain", "a b+c&d=e?f#g%41", "ü/<日本>'\"", "empty"]
        for key in keys:
            content = "" if key == "empty" else "0123456789" + key
            etag = self.ask("put", key, self.write("in", content), outcome="done")["etag"]
            self.assertEqual(self.stored(key), content.encode())
            self.ask("head", key, outcome="done", etag=etag, size=len(content.encode()))
            self.ask("get", key, "out", outcome="done", etag=etag)
            self.assertEqual(self.read("out"), content)
            (entry,) = self.ask("list", key)["entries"]
            self.assertEqual((entry["key"], entry["etag"], entry["size"]), (key, etag, len(content.encode())))
            self.assertAlmostEqual(entry["modified"], time.time(), delta=600)
        for offset, length, content in ((0, 2, "01"), (3, 4, "3456"), (12, 99, "ain"), (99, 1, "")):
            self.ask("get", "plain", "out", offset, length, outcome="done", size=len(content))
            self.assertEqual(self.read("out"), content)
        self.ask("get", "plain", "/dev/full", status="NO_SPACE", retries=0)
        for key in [*keys, "never"]:
            self.ask("delete", key, outcome="done")
            self.ask("get", key, "out", outcome="missing")
            self.ask("head", key, outcome="missing")

    def test_conditions(self):
        self.connect()
        first = self.ask("put", "k", self.write("1", "one"), "*", outcome="done")["etag"]
        for _ in range(10):
            self.ask("put", "k", self.write("2", "two" * 1000), "*", outcome="refused")
        self.write("2", "two")
        self.ask("put", "k", "2", first, outcome="done")
        self.ask("put", "k", self.write("3", "three"), first, outcome="refused")
        self.assertEqual(self.stored("k"), b"two")

    def test_a_conditional_write_that_may_have_landed_is_never_called_refused(self):
        proxy = self.use_proxy()
        self.connect()
        for key, content in (("new connection", "x"), ("reused connection", "x"), ("no body", "")):
            proxy.rule = in_turn("drop-reply")
            self.ask("put", key, self.write("in", content), "*", outcome="unknown")
            self.assertEqual(self.stored(key), content.encode())
        proxy.rule = in_turn((500, "InternalError"))
        self.ask("put", "no body", "in", "*", outcome="unknown", retries=1)
        proxy.rule = in_turn((409, "ConditionalRequestConflict"))
        self.ask("put", "no body", "in", "*", outcome="refused", retries=1)
        proxy.rule = lambda request: "late"
        self.connect(AWS_MAX_ATTEMPTS="2")
        self.ask("put", "late", "in", "*", outcome="unknown", retries=1)
        self.assertEqual(proxy.deliver_late(), [200, 412])

    def delay_in_turn(self, proxy, clock, *delays):
        """Each delay has the seconds that pass during a request, and its fault."""
        left = iter(delays)

        def rule(request):
            seconds, fault = next(left, (0, None))
            clock.skip(seconds)
            time.sleep(0.3 if seconds and not fault else 0)  # lets the client check its limit
            return fault

        proxy.rule = rule

    def test_a_stalled_request_is_repeated_and_its_first_try_may_land_at_any_time(self):
        proxy, clock = self.use_proxy(), Clock(self.path("clock"))
        self.connect(**clock.environment, SLUICE_S3_STALL_SECONDS="20")  # which a starved server does not exceed
        etag = self.ask("put", "k", self.write("in", "one"), "*", outcome="done")["etag"]
        self.delay_in_turn(proxy, clock, (20, "stall"))
        self.ask("list", "", retries=1)
        self.delay_in_turn(proxy, clock, (20, "stall"))
        etag = self.ask("put", "k", self.write("in", "two"), etag, outcome="done")["etag"]
        self.ask("put", "k", self.write("in", "three"), etag, outcome="done")
        self.connect(**clock.environment, SLUICE_S3_STALL_SECONDS="")
        self.delay_in_turn(proxy, clock, (3, "stall"))
        self.assertGreater(self.ask("get", "k", "out", outcome="done")["retries"], 0)
        until("all three have been abandoned", lambda: len(proxy.late) == 3)
        self.assertEqual((sorted(proxy.deliver_late()), self.stored("k")), ([200, 200, 412], b"three"))

    def test_a_store_that_writes_slowly_but_refuses_at_once_gets_more_time(self):
        def land_first(request):
            if len(proxy.requests) > 1:
                return None
            proxy.forward(request)
            clock.skip(20)
            return "stall"

        proxy, clock = self.use_proxy(land_first), Clock(self.path("clock"))
        self.connect(**clock.environment, SLUICE_S3_STALL_SECONDS="20")
        self.ask("put", "k", self.write("in", "one"), "*", outcome="unknown")
        self.delay_in_turn(proxy, clock, (21, None))
        self.ask("put", "next", "in", "*", outcome="done", retries=0)

    def test_a_pause_does_not_restart_a_large_download(self):
        def pause():
            time.sleep(0.3)  # lets the client receive the first half
            clock.skip(21)
            time.sleep(0.3)

        proxy, clock = self.use_proxy(), Clock(self.path("clock"))
        self.connect(**clock.environment, SLUICE_S3_STALL_SECONDS="20")
        self.ask("put", "k", self.write("in", "x" * 2**23), outcome="done")
        proxy.rule = in_turn(pause)
        self.ask("get", "k", "out", size=2**23, retries=0)

    def test_a_slow_store_gets_more_time(self):
        proxy, clock = self.use_proxy(), Clock(self.path("clock"))
        self.connect(**clock.environment, SLUICE_S3_STALL_SECONDS="20")
        self.delay_in_turn(proxy, clock, (25, "stall"), (25, None), (0, None), (25, None))
        for retries in 1, 0, 0:
            self.ask("head", "k", retries=retries)
        self.connect(**clock.environment, SLUICE_S3_STALL_SECONDS="", AWS_MAX_ATTEMPTS="1")
        self.delay_in_turn(proxy, clock, (25, None))
        self.ask("head", "k", outcome="missing")

    def test_transient_failures_are_retried_and_others_are_not(self):
        proxy = self.use_proxy()
        self.connect(AWS_MAX_ATTEMPTS="3")
        self.write("in", "content")
        for fault in (
            (500, "InternalError"),
            (502, ""),
            (503, "SlowDown"),
            (504, ""),
            (429, ""),
            (400, "RequestTimeout"),
            (409, "OperationAborted"),
            (200, "InternalError"),
        ):
            proxy.rule = in_turn(fault)
            self.ask("put", str(fault), "in", outcome="done", retries=1)
            self.assertEqual(self.stored(str(fault)), b"content")
        proxy.rule = in_turn("cut-reply", (503, "SlowDown"))
        self.ask("get", str(fault), "out", size=7, retries=2)
        self.assertEqual(self.read("out"), "content")
        proxy.rule = in_turn("cut-reply", (200, "InternalError"))
        self.assertEqual(len(self.ask("list", "", retries=2)["entries"]), 8)
        proxy.rule = lambda request: (503, "SlowDown")
        self.assertIn("HTTP 503 SlowDown", self.ask("put", "k", "in", status="TIMEOUT", retries=2)["text"])
        self.ask("list", "", status="TIMEOUT", retries=2)
        for fault in ((501, "NotImplemented"), (400, "InvalidRequest"), (404, "")):
            proxy.rule = in_turn(fault)
            self.ask("get", "k", "out", status="IO", retries=0)

    def test_a_damaged_upload_is_not_stored(self):
        def damage_first(request):
            if len(proxy.requests) == 1:
                request.body = b"c0ntent"

        proxy = self.use_proxy(damage_first)
        self.connect()
        self.ask("put", "k", self.write("in", "content"), outcome="done", retries=1)
        self.assertEqual(self.stored("k"), b"content")

    def test_a_large_upload_has_a_crc_only_while_the_server_checks_it(self):
        def ignore(request):
            request.headers = sign("PUT", request.target, {k: v for k, v in request.headers.items() if k != CRC})

        def damage(request):
            request.body = b"?" + request.body[1:]

        content = bytes(range(256)) * 4096 + b"odd"
        offered = isinstance(self.server, Minio) and platform.machine() == "x86_64"
        proxy = self.use_proxy()
        for number, fault in enumerate((None, ignore, damage, lambda request: (501, "NotImplemented"))):
            proxy.rule = lambda request, fault=fault: fault(request) if fault and CRC in request.headers else None
            self.connect()
            self.ask("head", "k")
            proxy.requests.clear()
            for _ in range(2):
                self.ask("put", number, self.write("in", content), outcome="done")
            sent = ["md5" if "content-md5" in request.headers else "crc" for request in proxy.requests]
            self.assertEqual(sent, ["md5"] * 2 if not offered else ["crc", "md5", "md5"] if fault else ["crc"] * 2)
            self.assertEqual(self.stored(str(number)), content)

    def test_a_batch_with_failures_and_a_listing_of_two_pages(self):
        chance = random.Random(1)
        proxy = self.use_proxy(lambda request: (503, "SlowDown") if chance.random() < 0.01 else None)
        self.connect()
        self.server.put(self.bucket, "p2/other", b"")
        reply = self.ask("fill", "a+b/", 1003)
        self.assertEqual((reply["requests"], reply["requests"] - reply["retries"]), (len(proxy.requests), 1003))
        proxy.rule = in_turn(None, "cut-reply")
        self.assertEqual(
            [entry["key"] for entry in self.ask("list", "")["entries"]], [f"a+b/{i:05}" for i in range(1003)]
        )

    def test_large_objects_go_in_parts(self):
        content = random.Random(1).randbytes(11 << 20)
        faults = in_turn(None, (200, "InternalError"), "drop-reply", when=lambda request: request.method == "POST")
        proxy = self.use_proxy(faults)
        self.connect(SLUICE_S3_PART_SIZE=str(5 << 20), AWS_MAX_ATTEMPTS="3")
        etag = self.ask("put", "k", self.write("in", content), outcome="done")["etag"]
        self.assertTrue(self.stored("k") == content)
        self.assertTrue(etag.endswith("-3"))
        self.ask("head", "k", etag=etag)
        proxy.rule = lambda request: (403, "AccessDenied") if "partNumber=2" in request.target else None
        self.ask("put", "denied", "in", status="PERMISSION")
        self.assertTrue(any(request.method == "DELETE" and "uploadId" in request.target for request in proxy.requests))
        self.ask("head", "denied", outcome="missing")

    def test_wrong_keys_a_missing_bucket_and_an_unreachable_server(self):
        for variables in ({"AWS_SECRET_ACCESS_KEY": SECRET + "x"}, {"AWS_ACCESS_KEY_ID": KEY_ID + "x"}):
            self.connect(**variables)
            self.assertIn("AWS_SECRET_ACCESS_KEY", self.ask("get", "k", "out", status="PERMISSION", retries=0)["hint"])
        self.connect("s3://no-such-bucket/p")
        for words in (("get", "k", "out"), ("put", "k", "out"), ("list", "")):
            self.ask(*words, status="NOT_FOUND", message="the bucket does not exist")
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            endpoint = "http://127.0.0.1:%d" % closed.getsockname()[1]
            self.connect(**environment(endpoint), AWS_MAX_ATTEMPTS="2")
            reply = self.ask(
                "put", "k", "out", "*", status="TIMEOUT", outcome="failed", message="cannot connect to the object store"
            )
            self.assertIn(endpoint, reply["text"])
        self.use_proxy(in_turn((400, "ExpiredToken"), (301, "PermanentRedirect")))
        self.connect(AWS_SESSION_TOKEN=TOKEN)
        self.assertIn("ExpiredToken", self.ask("get", "k", "out", status="PERMISSION")["text"])
        self.assertIn("AWS_REGION", self.ask("get", "k", "out", status="USAGE")["hint"])

    def test_invalid_settings(self):
        for variables, status, word in (
            (NO_KEYS, "PERMISSION", "no credentials"),
            ({"AWS_SECRET_ACCESS_KEY": ""}, "PERMISSION", "secret access key"),
            ({"AWS_SESSION_TOKEN": TOKEN + "\r\nX: y"}, "PERMISSION", "control character"),
            ({"AWS_PROFILE": "absent"}, "USAGE", "no profile absent"),
            ({"AWS_REGION": "a/b"}, "USAGE", "AWS_REGION"),
            ({"SLUICE_S3_STALL_SECONDS": "61"}, "USAGE", "from 1 to 60"),
            ({"AWS_MAX_ATTEMPTS": "0"}, "USAGE", "AWS_MAX_ATTEMPTS"),
            ({"AWS_ENDPOINT_URL_S3": self.server.endpoint[7:]}, "USAGE", "AWS_ENDPOINT_URL"),
            (
                {"AWS_ENDPOINT_URL_S3": self.server.endpoint.replace("//", f"//a:{SECRET}@")},
                "USAGE",
                "AWS_ENDPOINT_URL",
            ),
        ):
            reply = self.connect(**variables)
            self.assertEqual((reply["status"], word in reply["text"]), (status, True), reply)
        for url in ("s3://", "s3:///p", "s3://a b/p", f"s3://{KEY_ID}:{SECRET}@bucket/p"):
            self.assertEqual(self.connect(url)["status"], "USAGE")

    def test_default_endpoints_as_text(self):
        """Opening a handle and asking for its location sends nothing."""
        for url, region, location in (
            ("s3://data/g/", "", "https://data.s3.us-east-1.amazonaws.com/g/"),
            ("s3://my.data", "eu-west-1", "https://s3.eu-west-1.amazonaws.com/my.data/"),
            ("s3://data/g", "cn-north-1", "https://data.s3.cn-north-1.amazonaws.com.cn/g/"),
        ):
            self.connect(url, AWS_ENDPOINT_URL="", AWS_ENDPOINT_URL_S3="", AWS_REGION=region)
            self.ask("location", location=location, requests=0)

    def test_profiles(self):
        proxy = self.use_proxy(lambda request: "ignore-token")
        self.write(
            "credentials",
            f"[default]\naws_access_key_id=no\n\n[work]\r\n# x = y\r\naws_access_key_id = {KEY_ID}\r\n"
            f"aws_secret_access_key = {SECRET}\r\naws_session_token = {TOKEN}\r\n",
        )
        self.write(
            "config",
            "[work]\nregion = a\n[profile work]\ns3 =\n  region = b\nregion = eu-north-1\n"
            "[profile role]\nrole_arn = x\n",
        )
        files = {**NO_KEYS, "AWS_SHARED_CREDENTIALS_FILE": "credentials", "AWS_CONFIG_FILE": "config", "AWS_REGION": ""}
        self.connect(**files, AWS_PROFILE="work")
        self.ask("list", "")
        headers = proxy.requests[0].headers
        self.assertEqual(headers["x-amz-security-token"], TOKEN)
        self.assertRegex(headers["authorization"], KEY_ID + r"/\d+/eu-north-1/s3/.*x-amz-security-token")
        self.assertIn("credential_process", self.connect(**files, AWS_PROFILE="role")["hint"])

    def test_credential_process_runs_again_when_its_keys_expire(self):
        def give(expiration):
            self.write(
                "keys", {"Version": 1, "AccessKeyId": KEY_ID, "SecretAccessKey": SECRET, "Expiration": expiration}
            )

        variables = {
            **NO_KEYS,
            "AWS_CONFIG_FILE": self.write("config", "[default]\ncredential_process = echo >>runs; cat keys\n"),
        }
        self.assertIn("credential_process failed", self.connect(**variables)["text"])
        self.write("keys", SECRET)
        self.assertIn("must print JSON", self.connect(**variables)["text"])
        give("2001-01-01T00:00:00Z")
        self.connect(**variables)
        give(time.strftime("%Y-%m-%dT%H:%M:%S.5-02:00", time.gmtime()))  # in two hours
        self.ask("list", "")
        self.ask("list", "")
        self.assertEqual(self.read("runs"), "\n" * 4)

    def test_tls_is_verified_and_survives_a_fork(self):
        subprocess.run(
            "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost "
            "-keyout key.pem -out ca.pem; cat key.pem ca.pem >both.pem",
            shell=True,
            cwd=self.folder,
            check=True,
            capture_output=True,
        )
        proxy = self.use_proxy(certificate=self.path("both.pem"))
        self.connect()
        self.assertIn("certificate", self.ask("list", "", status="IO", retries=0)["hint"])
        self.connect(AWS_CA_BUNDLE="ca.pem", **environment(proxy.endpoint.replace("localhost", "127.0.0.1")))
        self.ask("list", "", status="IO", retries=0)
        self.assertEqual(proxy.requests, [])
        self.connect(AWS_CA_BUNDLE="ca.pem")
        self.ask("put", "before", self.write("in", "x"), outcome="done")
        self.ask("fork", "put", "child", "in", outcome="done")
        self.ask("put", "child", "in", "*", outcome="refused", retries=0)
        threads = []
        proxy.rule = lambda request: threads.extend(os.listdir(f"/proc/{self.driver.pid}/task"))
        self.ask("fill", "k", 20)
        self.assertEqual(set(threads), {str(self.driver.pid)})


if __name__ == "__main__":
    main()
