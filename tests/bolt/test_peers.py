"""A host without its copy asks its peers who the primary is, and a standby keeps no client that it cannot serve."""

import hashlib
import hmac
import http.server
import json
import logging
import os
import select
import signal
import ssl
import threading
import urllib.request
from typing import Any

import neo4j
from bolting import FAILURE, HELLO, LOGON, RUN, SUCCESS, Bare
from machines import MachinesTest
from serving import insert
from support.program import main

logging.getLogger("neo4j").setLevel(logging.CRITICAL)
COUNT, ROUTE = "MATCH (p:P) RETURN count(p)", 0x66
COPIED = {"lag_seconds": 0.1, "acknowledge": "copied"}


def prove(machine: Any, challenge: str, term: int, owner: int = 0, destination: str = "") -> str:
    """The answer of a host of this machine's copy, as host/failover/term_proof.h defines it."""
    directory = bytes.fromhex(json.loads(machine.read("tenants/backup.json"))["directory"].replace("-", ""))
    destination = destination or json.loads(machine.read("c.json"))["backup"]["destination"]
    key = hashlib.sha256(directory + hashlib.sha256(destination.encode()).digest()).digest()
    proof = hmac.new(key, f"sluice-term/1 {challenge} {term} {owner}".encode(), "sha256").hexdigest()
    return f"{term} {owner} {proof}\n"


class Peers(MachinesTest):  # type: ignore[misc]
    def start(self, a: Any, b: Any, env: Any = None) -> None:
        a.serve()
        self.token = a.tenant("G", 1)
        b.serve("--standby", env=env or {})
        b.until("it follows", lambda: b.fetch("/healthz")[1].startswith("ok") and b.accepts("G", self.token))

    def bare(self, machine: Any, **hello: Any) -> Bare:
        client = Bare(machine.bolt_port)
        self.addCleanup(client.close)
        client.ask(HELLO, hello)
        self.assertEqual(client.ask(LOGON, {"credentials": self.token})[0], SUCCESS)
        return client

    def readers(self, machine: Any, *machines: Any) -> list[bool]:
        """Whether the routing table of the first names each of the others for reads."""
        client = self.bare(machine, routing={})
        part = client.ask(ROUTE, {}, b"\x90", {})[1].partition(b"READ")[2].partition(b"WRITE")[0]
        client.close()
        return [str(each.bolt_port).encode() in part for each in machines]

    def mock_peer(self, answer: Any, tls: ssl.SSLContext | None = None) -> str:
        """Starts a server that gives `answer` each request, and returns its address."""
        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                body = answer(self).encode()
                self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))

        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(server.shutdown)
        return f"127.0.0.1:{server.server_port}"

    def start_cut_off(self, machine: Any) -> None:
        machine.serve()
        self.token = machine.tenant("G", 1)
        machine.until("it is copied", lambda: machine.status()["lag_seconds"] == 0)
        machine.cut()

    def test_a_replaced_primary_without_the_store_stops_serving(self) -> None:
        a, b = self.peers(2, **COPIED, heartbeat_seconds=0.2)
        self.start(a, b)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                f"http://127.0.0.1:{a.bolt_port}/term/{'5' * 64}") as reply:
            self.assertEqual(reply.read().decode(), prove(a, "5" * 64, 1))
        stored = a.read("tenants/term.json")
        a.cut()
        b.run_host("promote")
        a.await_role("fenced")
        self.assertEqual([each.fetch("/healthz?role=primary")[0] for each in (a, b)], [503, 200])
        self.assertIn('sluice_role{role="primary"} 0', a.fetch("/metrics")[1])
        self.assertEqual(a.ask("POST", "mutate", insert(2), token=self.token).outcome[1], "FENCED")
        refusal = a.ask("POST", "/v1/graphs/G/token_revoke", token="operator", name="any").document["error"]
        self.assertEqual((refusal["code"], refusal["hint"]), ("FENCED", "send the request to the primary host"))
        for token in self.token, b.operator.grant("G", "late")["token"]:
            self.assertEqual(a.ask("GET", "count", token=token).outcome, (503, "WRITER_BUSY"))
        self.assertEqual(self.readers(a, a, b), [False, True])
        self.assertEqual(a.read("tenants/term.json"), stored)
        a.proxy.rule = None
        a.until("the store has fenced it", lambda: "role-changed role=fenced" in a.read("log"))
        self.assertEqual(a.count(token=self.token), 1)

    def test_peers_are_heard_over_tls_without_a_trusted_certificate(self) -> None:
        a, b = self.peers(2, {"tls": {"certificate": "cert.pem", "key": "key.pem"}}, **COPIED, heartbeat_seconds=0.2)
        for machine in a, b:
            machine.certify()
        self.start(a, b)
        a.cut()
        b.run_host("promote")
        a.await_role("fenced")

    def test_a_peer_is_heard_through_a_proxy_that_speaks_only_tls(self) -> None:
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        peer = self.mock_peer(lambda request: prove(a, request.path.removeprefix("/term/"), 2), tls)
        (a,) = self.peers(1, {"peers": [peer], "proxy": True}, lag_seconds=0.1, heartbeat_seconds=0.2)
        tls.load_cert_chain(*map(a.path, a.certify().values()))
        self.start_cut_off(a)
        a.await_role("fenced")

    def test_a_peer_that_is_added_during_an_outage_is_asked(self) -> None:
        (a,) = self.peers(1, {"peers": [self.mock_peer(lambda request: "")]}, lag_seconds=0.1, heartbeat_seconds=0.2)
        self.start_cut_off(a)
        a.until("it has asked", lambda: "peer-not-heard" in a.read("log"))
        config = json.loads(a.read("c.json"))
        config["bolt"]["peers"].append(self.mock_peer(lambda request: prove(a, request.path.removeprefix("/term/"), 2)))
        a.write("c.json", config)
        a.server.send_signal(signal.SIGHUP)
        a.await_role("fenced")

    def test_a_peer_that_never_answers_delays_neither_the_host_nor_the_other_peers(self) -> None:
        questions: list[Any] = []  # the connections to the silent peer

        def stay_silent(request: Any) -> str:
            questions.append(request.connection.dup())
            self.addCleanup(questions[-1].close)
            select.select([request.connection], [], [])  # until the host gives up
            return ""

        def answer(request: Any) -> str:
            """A higher term, if the host has given up one question and serves a read while it waits for another."""
            earlier = questions.copy()
            is_served = len(earlier) > 1 and a.ask("GET", "count", token=self.token).status == 200
            still_waits = is_served and not select.select(earlier[-1:], [], [], 0)[0]
            return prove(a, request.path.removeprefix("/term/"), 2 if still_waits else 1)

        peers = [self.mock_peer(stay_silent), self.mock_peer(answer)]
        (a,) = self.peers(1, {"peers": peers}, lag_seconds=0.1, acknowledge="local", heartbeat_seconds=0.2)
        self.start_cut_off(a)
        a.await_role("fenced")
        self.assertRegex(a.read("log"), "peer-not-heard peer=1 code=TIMEOUT")

    def test_a_write_that_ends_on_a_superseded_primary_is_neither_acknowledged_nor_taken_for_copied(self) -> None:
        is_honest = threading.Event()
        peer = self.mock_peer(
            lambda request: prove(a, request.path.removeprefix("/term/"), 9 if is_honest.is_set() else 1))
        (a,) = self.peers(1, {"peers": [peer]}, **COPIED, heartbeat_seconds=0.2)
        a.serve()
        self.token = a.tenant("G", 1)
        a.end()
        a.boot(failpoint="publish.after_mark=stop")
        a.until("it is copied", lambda: a.status()["lag_seconds"] == 0)
        a.cut()
        waiting = a.send("POST", "mutate", insert(2), token=self.token)
        runner = a.stopped()
        is_honest.set()
        a.await_role("fenced")
        os.kill(runner, signal.SIGCONT)
        error = json.load(waiting.getresponse())["error"]
        self.assertEqual((error["code"], error["committed"], error["acknowledged"]), ("FENCED", None, False))
        a.until("it reports a lag", lambda: a.status()["lag_seconds"] > 0)
        is_honest.clear()
        a.proxy.rule = None
        a.await_role("primary")
        a.until("it reports no lag", lambda: a.status()["lag_seconds"] == 0)
        self.assertEqual(a.count(token=self.token), 2)
        a.kill()
        b = self.machine(**COPIED)
        b.run_host("restore", "--take-over")
        b.boot()
        self.assertEqual(b.count(token=self.token), 2)

    def test_a_token_that_is_stored_while_its_host_is_superseded_is_not_acknowledged(self) -> None:
        is_honest = threading.Event()
        peer = self.mock_peer(
            lambda request: prove(a, request.path.removeprefix("/term/"), 9 if is_honest.is_set() else 1))
        (a,) = self.peers(1, {"peers": [peer]}, lag_seconds=0.1, acknowledge="local", heartbeat_seconds=0.2)
        a.boot(failpoint="catalog.before_replace=stop@2")  # the first copy replaces the revision
        a.operator.create("G")
        a.until("it is copied", lambda: a.status()["lag_seconds"] == 0)
        a.cut()
        waiting = a.send("POST", "/v1/graphs/G/token_create", token="operator", name="late")
        editor = a.stopped()
        is_honest.set()
        a.await_role("fenced")
        os.kill(editor, signal.SIGCONT)
        error = json.load(waiting.getresponse())["error"]
        self.assertEqual((error["code"], error["committed"]), ("FENCED", None))

    def test_only_a_proven_higher_term_counts_and_the_store_overrules_it(self) -> None:
        answers = [lambda challenge: "9 0 " + "0" * 64 + "\n",
                   lambda challenge: "9" * 500,
                   lambda challenge: prove(a, "0" * 64, 9),
                   lambda challenge: prove(a, challenge, 9, destination="s3://another/copy"),
                   lambda challenge: "9" + prove(a, challenge, 1),
                   lambda challenge: prove(a, challenge, 1)]
        requests, is_honest = [], threading.Event()

        def answer(request: Any, number: int) -> str:
            requests.append((number, request.path, set(request.headers)))
            challenge = request.path.removeprefix("/term/")
            return prove(a, challenge, 2) if is_honest.is_set() else str(answers[number](challenge))

        addresses = [self.mock_peer(lambda request, n=n: answer(request, n)) for n in range(len(answers))]
        (a,) = self.peers(1, {"peers": addresses}, lag_seconds=0.1, acknowledge="local", heartbeat_seconds=0.2)
        a.serve()
        self.token = a.tenant("G", 1)
        a.cut()
        a.until("each is asked again",
                lambda: all([each[0] for each in requests].count(number) > 1 for number in range(len(answers))))
        self.assertEqual(a.fetch("/healthz?role=primary")[0], 200)

        def write() -> Any:
            operation = "01890000-0000-4000-8000-000000000001"
            return a.connect().submit("G", "mutate", {"text": insert(2)}, operation_id=operation).receive()

        self.assertEqual(write()["result"]["exit"], 0)
        for _, path, headers in requests.copy():
            self.assertRegex(path, "^/term/[0-9a-f]{64}$")
            self.assertLessEqual(headers, {"Host", "Accept", "Content-Length", "Content-Type"})
        is_honest.set()
        a.await_role("fenced")
        self.assertIn("FENCED", json.dumps(write()))  # not the kept reply, since a successor lacks that commit
        is_honest.clear()  # heartbeats may recover later than the copy, and until then the host asks again
        a.proxy.rule = None
        a.await_role("primary")
        a.ok("POST", "mutate", insert(3), token=self.token)
        self.assertEqual(a.count(token=self.token), 3)

    def test_a_standby_that_is_not_following_sends_readers_to_a_primary_that_answers(self) -> None:
        a, b = self.peers(2, **COPIED)
        self.start(a, b, {"SLUICE_TEST_BOOKMARK_WAIT": "200"})
        b.until("it keeps readers", lambda: self.readers(b, a, b) == [False, True])
        driver = self.enterContext(neo4j.GraphDatabase.driver(
            f"neo4j://127.0.0.1:{b.bolt_port}", auth=("G", self.token), initial_retry_delay=0.05))
        driver.execute_query(COUNT, routing_="r")
        b.cut()
        b.until("it sends readers away", lambda: self.readers(b, a, b) == [True, False])
        bookmark = a.ok("POST", "mutate", insert(2), token=self.token).headers["Sluice-Bookmark"]
        self.assertEqual(driver.execute_query(COUNT, routing_="r").records[0][0], 2)
        self.assertEqual(self.bare(b).ask(RUN, COUNT, {}, {"mode": "r"})[0], SUCCESS)  # bolt:// has chosen this host
        self.assertEqual(b.ask("GET", "count", token=a.operator.grant("G", "late")["token"]).status, 503)

        a.kill()
        b.until("it serves what it has", lambda: self.readers(b, a, b) == [True, True])
        self.assertEqual(self.bare(b, routing={}).ask(RUN, COUNT, {}, {"mode": "r"})[0], SUCCESS)
        tag, failure = self.bare(b, routing={}).ask(RUN, COUNT, {}, {"bookmarks": b"\x91\xd0\x24" + bookmark.encode()})
        self.assertEqual((tag, b"DatabaseUnavailable" in failure), (FAILURE, True))
        b.proxy.rule = None
        b.until("it keeps readers again", lambda: self.readers(b, a, b) == [False, True])

    def test_a_standby_fetches_a_token_before_it_refuses_it(self) -> None:
        a, b = self.peers(2, lag_seconds=3600, acknowledge="copied")  # so that no poll brings it
        self.start(a, b, {"SLUICE_TEST_COPY_WAIT": "600000"})
        self.assertTrue(b.accepts("G", a.operator.grant("G", "late")["token"]))
        heads = []

        def store_head(request: Any) -> None:
            if request.method == "PUT" and request.key.endswith("host.json") and a.proxy.forward(request)[0] == 200:
                heads.append(request.body)

        a.proxy.rule = store_head
        self.token = a.tenant("H", 1)
        key = a.operator.show("H")["entry"].encode()
        a.until("it is published", lambda: any(key in head for head in heads))
        self.bare(b)  # which names no graph
        self.assertFalse(b.accepts("G", "wrong"))


if __name__ == "__main__":
    main()
