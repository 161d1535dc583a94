"""The options of `sluice serve GRAPH`: its address, HTTP, the password's file and the form of EXPLAIN."""

import json
import os
import signal
import urllib.request
from typing import Any

import neo4j
from support.program import ProgramTest, main

SERVE = ("serve", "G", "--port", "0", "--json")
KEEP_PASSWORD = (*SERVE, "--token-file", "password")


class SingleOptions(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.environment.pop("SLUICE_TOKEN", None)

    def serve(self, *words: str, **options: Any) -> dict[str, Any]:
        self.server = self.start(*SERVE, *words, **options)
        self.addCleanup(self.server.kill)
        served: dict[str, Any] = json.loads(self.server.stdout.readline())
        return served

    def stop(self) -> None:
        self.server.terminate()
        result = self.finish(self.server)
        self.assertEqual((result.code, result.out, result.err), (0, "", ""))

    def query(self, served: dict[str, Any], password: str, text: str) -> Any:
        with neo4j.GraphDatabase.driver(served["url"], auth=("neo4j", password), telemetry_disabled=True) as driver:
            return driver.execute_query(text)

    def test_one_password_opens_bolt_and_http_at_the_chosen_address(self) -> None:
        served = self.serve("--listen", "127.0.0.2", "--http-port", "0", "--allow-plain-text")
        self.assertRegex(served["url"], r"^bolt://127\.0\.0\.2:")
        self.assertRegex(served["http_url"], r"^http://127\.0\.0\.2:\d+/v1/graphs/graph$")
        self.query(served, served["token"], "CREATE (:A)")
        count = self.finish(self.start("count", served["http_url"], "--json", env={"SLUICE_TOKEN": served["token"]}))
        self.assertEqual(count.document["A"], 1)
        stranger = self.finish(self.start("count", served["http_url"], env={"SLUICE_TOKEN": "other"}))
        self.assertIn("(PERMISSION)", stranger.err)
        self.stop()  # which shows that loopback gets no warning

    def test_a_generated_password_is_private_and_stays(self) -> None:
        self.assertIsNone(self.serve("--token-file", "password", umask=0)["token"])
        self.stop()
        self.assertEqual(os.stat(self.path("password")).st_mode & 0o7777, 0o600)
        password = self.read("password").removesuffix("\n")
        self.assertRegex(password, "^sluice_[0-9a-f]{64}$")
        self.query(self.serve("--token-file", "password"), password, "RETURN 1")
        self.stop()
        served = self.serve("--token-file", "password", env={"SLUICE_TOKEN": "mine"})
        self.query(served, "mine", "RETURN 1")
        self.assertRaises(neo4j.exceptions.AuthError, self.query, served, password, "RETURN 1")
        self.stop()
        self.assertEqual(self.read("password"), password + "\n")

    def test_ordinary_spellings_of_the_address_and_the_password_file(self) -> None:
        with open(self.path("password"), "w", encoding="utf-8-sig") as file:
            file.write(" mine \t\r\n\r\n")
        served = self.serve("--listen", "localhost", "--token-file", "password")
        self.query({"url": served["url"].replace("localhost", "127.0.0.1")}, "mine", "RETURN 1")
        self.stop()

    def test_a_password_from_standard_input_opens_the_printed_addresses(self) -> None:
        with open(self.path(self.write("input", "piped\n"))) as password:
            self.server = self.start("serve", "G", "--port", "0", "--http-port", "0", "--token-file", "-",
                                     stdin=password)
        self.addCleanup(self.server.kill)
        printed = dict(self.server.stdout.readline().decode().split(maxsplit=1) for _ in range(6))
        self.assertEqual(printed["password:"], "read from standard input\n")
        self.query({"url": printed["address:"].strip()}, "piped", "RETURN 1")
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(printed["explorer:"].strip()) as page:
            self.assertEqual(page.headers.get_content_type(), "text/html")
        self.stop()
        self.assertFalse(os.path.exists(self.path("-")))

    def test_a_kill_leaves_no_part_of_a_password(self) -> None:
        killed = self.run_program(*KEEP_PASSWORD, env={"SLUICE_FAILPOINT": "secret.before_link=kill"})
        self.assertEqual(killed.code, -signal.SIGKILL)
        self.assertEqual(os.listdir(self.folder), ["G"])

    def test_of_two_first_starts_the_later_takes_the_password_of_the_earlier(self) -> None:
        self.server = self.start(*KEEP_PASSWORD, env={"SLUICE_FAILPOINT": "secret.before_link=stop"})
        self.addCleanup(self.server.kill)
        stopped = self.stopped_process(self.server)
        self.write("password", "earlier\r\n")
        os.kill(stopped, signal.SIGCONT)
        self.query(json.loads(self.server.stdout.readline()), "earlier", "RETURN 1")
        self.stop()

    def test_bad_passwords_are_refused_and_not_printed(self) -> None:
        error = self.refused(2, *SERVE, "--http-port", "0", env={"SLUICE_TOKEN": "two words"}).err
        self.assertNotIn("two words", error)
        for text in "", "\n", "secret\nsecret\n", "secret\0":
            error = self.refused(2, *SERVE, "--token-file", self.write("password", text)).err
            self.assertIn("password must hold one line", error)
            self.assertNotIn("secret", error)
        error = self.run_program(*SERVE, "--token-file", "missing/password").err
        self.assertRegex(error, r"cannot create missing/password.*\nhint: .*SLUICE_TOKEN")

    def test_plain_text_beyond_loopback_needs_its_flag_and_warns(self) -> None:
        serve = ("serve", "missing/G", "--port", "0", "--listen")  # the graph fails, so that nothing is ever bound
        for address in "0.0.0.0", "[::]":
            self.assertIn("--allow-plain-text", self.refused(2, *serve, address).err)
            allowed = self.run_program(*serve, address, "--allow-plain-text")
            self.assertRegex(allowed.err, r"^sluice: warning: .* not encrypted .*\nsluice: .*\(NOT_FOUND\)")
        for address in "example.com", "127.0.0.1:80", "::1", "", '127.0.0.1"', "1" * 300:
            self.assertIn("numeric address", self.refused(2, *serve, address, "--allow-plain-text").err)
        self.write("c.json", {"socket": "s", "graphs": [], "bolt": {"listen": "0.0.0.0:7687"}})
        self.assertIn("clear text", self.run_program("serve", "--config", "c.json", "--check").err)
        error = self.refused(2, "serve", "--config", "c.json", "--check", "--allow-plain-text").err
        self.assertIn("its own flags", error)

    def test_explain_has_the_form_of_neo4j_with_and_without_its_flag(self) -> None:
        for flags in ["--neo4j-explain"], []:
            served = self.serve(*flags)
            result = self.query(served, served["token"], "EXPLAIN MATCH (n) RETURN n")
            self.assertEqual((result.keys, result.records), (["n"], []))
            self.assertIn("operatorType", result.summary.plan)
            self.stop()


if __name__ == "__main__":
    main()
