"""The errors for mistakes and retries over Bolt and HTTP, and a request that arrives as the host exits."""

import json
import signal
from typing import Any

from bolting import FAILURE, RESET, RUN, SUCCESS, BoltTest
from gateway import free_port
from support.program import main, process_state

JSON = {"Content-Type": "application/json"}


class Mistakes(BoltTest):
    def test_an_error_names_the_mistake(self) -> None:
        api = free_port()
        self.host("G", host={"api": {"listen": f"127.0.0.1:{api}"}})
        client = self.bare()
        for value, text in (("a\0b", b"$v: U+0000"), (b"\x91" * 33 + b"\1", b"$v: nested too deeply")):
            tag, fields = client.ask(RUN, "RETURN $v", {"a": 1, "v": value, "z": 2}, {})
            self.assertEqual((tag, text in fields, b"ArgumentError" in fields), (FAILURE, True, True), fields)
            self.assertEqual(client.ask(RESET)[0], SUCCESS)
        wrong = self.say(self.start("count", self.url(), env={"SLUICE_TOKEN": "G-read"}))
        self.assertIn("this port serves Bolt, not HTTP", wrong.err)
        error = self.ask("POST", "mutate", "{}").document["error"]
        self.assertEqual((error["code"], error["committed"]), ("USAGE", False))

        self.port = api

        def query(text: str, headers: Any = None, **params: Any) -> Any:
            body = json.dumps({"query": text, "params": params})
            return self.ask("POST", "query", body, headers, document="true").document

        self.assertIn('{"$map": {"$date"', query("RETURN $a AS a", a={"$date": 1})["error"]["hint"])
        self.assertEqual(query("RETURN $a AS a", a={"$map": {"$date": 1}})["rows"], [{"a": {"$date": 1}}])
        first, again = (query("CREATE (n:N {k: 1}) RETURN n.k AS k", {"Idempotency-Key": "rows"}) for _ in range(2))
        self.assertEqual((first["rows"], first["warnings"], again["rows"]), ([{"k": 1}], [], [{"k": 1}]))
        self.assertEqual(again["warnings"], [])
        self.assertEqual([query("CREATE (:N)", {"Idempotency-Key": "none"})["warnings"] for _ in range(2)], [[], []])
        indented = json.dumps({"op": "insert", "node": "N", "set": {"k": 2}}, indent=1)
        self.assertIn("send an array", self.ask("POST", "mutate", indented, JSON).document["error"]["hint"])
        self.assertIn("send an array", self.ask("POST", "load", indented, JSON, type="N").document["error"]["hint"])
        self.assertIn("one complete object", self.say(self.start("mutate", "G", self.write("m", indented))).err)
        self.end()

    def test_a_request_that_arrives_as_the_host_exits_is_answered(self) -> None:
        self.configure(directory="catalog")  # with no graph there is no runner to wait for
        self.serve()
        link, other = self.connect(), self.connect()
        for each in (link, other):  # after the other's turn the link is no longer ready, so the signal comes first
            self.addCleanup(each.close)
            each.ask("list")
        self.server.send_signal(signal.SIGSTOP)
        self.until("it is stopped", lambda: process_state(self.server.pid) == "T")
        self.server.send_signal(signal.SIGTERM)
        link.submit("G", "query", {"query": "CREATE (:N)"})
        self.server.send_signal(signal.SIGCONT)
        error = link.receive()["error"]["data"]
        self.assertIs(error["committed"], False)
        self.finish(self.server)


if __name__ == "__main__":
    main()
