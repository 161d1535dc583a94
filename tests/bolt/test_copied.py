"""Replies that wait for a host's continuous copy, and the host's role, over the socket, HTTP and Bolt."""

import contextlib
import json
import os
import select
import signal
import threading
from collections.abc import Iterator
from typing import Any

from bolting import BEGIN, COMMIT, FAILURE, HELLO, LOGON, PULL, RUN, SUCCESS, Bare, message
from gateway import Reply, free_port
from machines import MachinesTest
from serving import insert
from stating import Job
from support.program import TIMEOUT, main

import sluice


@contextlib.contextmanager
def stalled(machine: Any) -> Iterator[None]:
    """The store holds this machine's requests."""
    gate = threading.Event()
    machine.proxy.rule = lambda request: None if gate.wait(TIMEOUT) else "drop-request"
    try:
        yield
    finally:
        gate.set()


def await_copying(machine: Any, count: int) -> None:
    machine.until("replies wait", lambda: machine.graph_status("G")["copying"] == count)


def outcome(reply: Any) -> tuple[Any, ...]:
    return (*reply.outcome, reply.document["error"]["committed"], reply.document["error"]["acknowledged"])


def next_key(feed: Any) -> Any:
    """Bounds the wait, since an idle feed sends spaces for ever."""
    start = feed.read(3)
    assert start.strip(), "the feed stays idle"
    return json.loads(start + feed.readline()).get("key")


def health(machine: Any, query: str = "") -> str:
    return "{} {}".format(*machine.fetch("/healthz" + query))


class Copied(MachinesTest):  # type: ignore[misc]
    def host(self, *flags: str, wait_ms: int = 0, lag_seconds: float = 3600, **backup: Any) -> Any:
        port = free_port()
        backup = {"acknowledge": "local", **backup}
        machine = self.machine({"bolt": {"listen": f"127.0.0.1:{port}"}}, lag_seconds=lag_seconds, **backup)
        machine.bolt_port = port
        machine.serve(*flags, env={"SLUICE_TEST_COPY_WAIT": str(wait_ms)} if wait_ms else {})
        return machine

    def bolt(self, machine: Any, token: str) -> Bare:
        client = Bare(machine.bolt_port)
        self.addCleanup(client.close)
        self.assertEqual(client.ask(HELLO, {})[0], SUCCESS)
        self.assertEqual(client.ask(LOGON, {"credentials": token})[0], SUCCESS)
        return client

    def test_no_client_sees_success_before_the_copy_has_the_write(self) -> None:
        a = self.host(acknowledge="copied")
        token = a.tenant("G", 1)
        bolt, stream = self.bolt(a, token), a.connect()
        self.addCleanup(stream.close)
        with stalled(a):
            del a.proxy.requests[:]
            self.assertEqual(bolt.ask(BEGIN, {})[0], SUCCESS)  # only the commit of a transaction waits
            self.assertEqual(bolt.ask(RUN, "CREATE (:P {id: 2})", {}, {})[0], SUCCESS)
            self.assertEqual(bolt.ask(PULL, {"n": -1})[0], SUCCESS)
            bolt.socket.sendall(message(COMMIT))
            large = "CREATE (:P {id: 3}) WITH 1 AS one UNWIND range(1, 500) AS n RETURN n, $text AS text"
            request = {"query": large, "params": json.dumps({"text": "é" * 10000}), "format": "typed"}
            stream.submit("G", "query", request, stream=True)
            calls = [a.send("POST", "mutate", insert(key), token=token, op_id=f"k{key}") for key in range(4, 20)]
            await_copying(a, 18)
            calls.append(a.send("POST", "mutate", insert(4), token=token, op_id="k4"))
            calls.append(a.send("POST", "branch_create", token=token, name="side"))
            calls.append(a.send("POST", "mutate", insert(5), token=token))
            await_copying(a, 21)
            self.assertEqual(a.graph_status("G")["running"], 0)
            self.assertEqual([job["state"] for job in a.jobs()].count("copying"), 21)
            self.assertIn("sluice_jobs_copying 21\n", a.fetch("/metrics")[1])
            self.assertGreater(a.status()["lag_seconds"], 0)
            self.assertEqual(Job(a, "CREATE (:P {id: $missing})").wait(), "USAGE")
            self.assertEqual(a.ids("G", token), list(range(1, 20)))
            self.assertEqual(select.select([bolt.socket, stream.socket, *(c.sock for c in calls)], [], [], 0)[0], [])
        self.assertEqual([call.getresponse().status for call in calls], [200] * 18 + [409])
        self.assertEqual(bolt.receive()[0], SUCCESS)
        text = ""
        while "params" in (line := stream.receive()):
            text += line["params"]["text"] * (line["params"]["stream"] == 1)
        self.assertEqual(line["result"]["exit"], 0)
        self.assertTrue([*map(json.loads, text.splitlines()[1:-1])] == [[n, "é" * 10000] for n in range(1, 501)])
        self.assertLessEqual(sum(r.method == "PUT" and r.key.endswith("/ROOT") for r in a.proxy.requests), 4)

        with stalled(a):  # a host that shuts down still answers
            last = Job(a, "CREATE (:P {id: 20}) RETURN 1")
            await_copying(a, 1)
            a.server.send_signal(signal.SIGTERM)
            a.until("it drains", lambda: "event=draining" in a.read("log"))
        self.assertEqual(last.wait(), [[1]])
        a.reap(0)

    def test_notes_of_waiting_pass_while_the_outcome_is_withheld(self) -> None:
        def await_note(connection: Any, text: str) -> None:
            while text not in connection.receive()["params"]["text"]:
                pass

        a = self.machine()
        graph = self.enterContext(sluice.Graph.create(a.path("G"), mode="queued"))  # a tenant's is always optimistic
        backup = {"destination": self.url("backup"), "lag_seconds": 3600, "acknowledge": "copied"}
        a.configure_api("G", host={"directory": "tenants", "backup": backup})
        tx = graph.transaction()  # before the host starts, which then refuses direct writers
        tx.query("CREATE (:P {id: 2})")
        a.serve(env={"SLUICE_TEST_HOLDER_CHECK": "10"})
        running, queued = (self.enterContext(contextlib.closing(a.connect())) for _ in range(2))
        with stalled(a):
            running.submit("G", "query", {"query": "CREATE (:P {id: 3}) RETURN 1"}, stream=True)
            await_note(running, f"waiting for an open transaction of process {os.getpid()}")
            queued.submit("G", "query", {"query": "CREATE (:P {id: 4}) RETURN 1"}, stream=True)
            await_note(queued, "waiting behind a job")
            a.fails("FENCED", tx.commit)
            await_copying(a, 2)
            for connection in (running, queued):
                connection.send("status")  # its reply follows all that the host has sent so far
                while "params" in (line := connection.receive()):
                    for event in line["params"]["text"].splitlines():
                        self.assertIn("holder_pid", json.loads(event))
                self.assertNotIn("exit", line["result"])
        for connection in (running, queued):
            while "params" in (line := connection.receive()):
                pass
            self.assertEqual(line["result"]["exit"], 0)
        self.assertEqual(graph.query("MATCH (p:P) RETURN p.id ORDER BY p.id").all(), [(3,), (4,)])

    def test_without_the_store_a_write_is_committed_but_not_acknowledged(self) -> None:
        a = self.host()
        token, local = a.tenant("G"), a.tenant("local")
        a.operator.update("G", acknowledge="copied")
        a.end()
        a.serve(env={"SLUICE_TEST_COPY_WAIT": "100"})
        a.proxy.rule = lambda request: (403, "AccessDenied")
        a.ok("POST", "mutate", insert(1), graph="local", token=local)

        def write() -> Any:
            return a.ask("POST", "mutate", insert(1), token=token, op_id="one")

        first, retry = write(), write()
        self.assertEqual({outcome(first), outcome(retry)}, {(503, "IO", True, False)})
        self.assertEqual(outcome(a.ask("POST", "mutate", insert(1), token=token)), (503, "IO", False, False))
        self.assertEqual(outcome(a.ask("POST", "branch_create", token=token, name="b")), (503, "IO", True, False))
        self.assertIn(b"TransactionCommitFailed", self.bolt(a, token).ask(RUN, "CREATE (:P {id: 2})", {}, {})[1])
        keyed = {"tx_metadata": {"sluice_op_id": "three"}}
        self.assertIn(b"TransientError", self.bolt(a, token).ask(RUN, "CREATE (:P {id: 3})", {}, keyed)[1])
        self.assertTrue(a.fails("IO", a.operator.revoke, "local", "app").committed)
        self.assertFalse(a.accepts("local", local))
        a.fails("IO", a.operator.revoke, "local", "app")  # NOT_FOUND would pass for success
        self.assertNotIn("revoke_token", [job["command"] for job in a.jobs()])
        self.assertTrue(a.fails("IO", a.operator.remove, "local").committed)
        a.until("it is degraded", lambda: health(a).startswith("200 degraded: the continuous copy"))

        a.proxy.rule = None
        replies = [retry]

        def succeeds() -> bool:
            replies.append(write())
            return bool(replies[-1].status == 200)

        a.until("the retry succeeds", succeeds)
        self.assertIn(first.document["error"]["commit_id"].encode(), replies[-1].body)
        a.until("it is healthy", lambda: health(a).startswith("200 ok\nrole=primary term=2 "))

    def refuses_changes(self, machine: Any, token: str, role: str) -> None:
        for route, body in ("mutate", insert(99)), ("gc", None), ("optimize", None):
            self.assertEqual(outcome(machine.ask("POST", route, body, token=token)), (503, "FENCED", False, False))
        tag, fields = self.bolt(machine, token).ask(RUN, "CREATE (:P {id: 99})", {}, {})
        self.assertEqual((tag, b"Cluster.NotALeader" in fields), (FAILURE, True))
        self.assertEqual(self.bolt(machine, token).ask(RUN, "MATCH (p:P) RETURN p", {}, {})[0], SUCCESS)
        machine.fails("FENCED", machine.operator.create, "other")
        if role == "standby":
            machine.fails("FENCED", machine.operator.revoke, "G", "app")
        machine.fails("FENCED", machine.operator.remove, "G")
        self.assertIn(f'sluice_role{{role="{role}"}} 1\n', machine.fetch("/metrics")[1])
        self.assertRegex(health(machine, "?role=primary"), f"^503 .*\nrole={role} ")

    def test_a_standby_serves_what_arrives_and_a_takeover_fails_waiting_writes(self) -> None:
        a = self.host(lag_seconds=0.1, acknowledge="copied")
        token = a.tenant("G", 1)
        b = self.host("--standby", lag_seconds=0.1, acknowledge="copied")

        def arrives(text: str, rows: Any, **request: Any) -> None:
            b.until(text, lambda: Job(b, text, **request).wait() == rows)

        b.until("it has the tenant", lambda: b.accepts("G", token))
        arrives("MATCH (p:P) RETURN count(p)", [[1]])
        self.refuses_changes(b, token, "standby")
        feed = b.send("GET", "changes", token=token, follow="true").getresponse()
        a.ok("POST", "mutate", insert(2), token=token)
        self.assertEqual([next_key(feed) for _ in range(4)], [1, None, 2, None])
        arrives("MATCH (p:P) RETURN count(p)", [[2]])
        a.ok("POST", "branch_create", token=token, name="side")
        self.assertEqual(Job(a, "CREATE INDEX by_v FOR (p:P) ON (p.v)", branch="side").wait(), [])
        arrives("SHOW INDEXES YIELD name WHERE name = 'by_v' RETURN name", [["by_v"]], branch="side")

        with stalled(a):
            waiting = a.send("POST", "mutate", insert(3), token=token)
            await_copying(a, 1)
            cursor = a.ok("GET", "changes", token=token).lines[-1]["cursor"]
            b.run_host("promote")
        self.assertEqual(outcome(Reply(waiting.getresponse())), (503, "FENCED", None, False))
        self.refuses_changes(a, token, "fenced")
        self.assertRegex(health(a), "^503 fenced: ")
        a.until("it reports its loss", lambda: a.graph_status("G")["uncopied_commits"] == 1)
        for key in 4, 5:  # the second time, the cursor's generation holds another commit
            reply = b.ask("GET", "changes", token=token, since=cursor)
            self.assertEqual((reply.outcome, b'"gap":true' in reply.body), ((404, "NOT_FOUND"), True))
            b.ok("POST", "mutate", insert(key), token=token)
        self.assertEqual(next_key(feed), 4)
        self.assertRegex(health(b, "?role=primary"), "^200 ok\nrole=primary term=2 ")

    def test_readers_that_began_during_a_copy_see_its_end(self) -> None:
        a = self.host(lag_seconds=0.1, acknowledge="copied")
        token = a.tenant("G", 1)
        b = self.machine(lag_seconds=0.1)
        b.boot("--standby")
        b.until("it has the tenant", lambda: b.accepts("G", token) and b.ask("GET", "count", token=token).status == 200)
        graph = "tenants/" + b.operator.show("G")["entry"]
        b.until("the row arrives", lambda: b.ids("G", token) == [1])
        before = b.read(graph + "/backup")
        a.ok("POST", "mutate", insert(2), token=token)
        b.until("the row arrives", lambda: b.ids("G", token) == [1, 2])
        b.end()
        b.write(graph + "/backup.before", before)  # as before the last step of a round
        b.proxy.rule = lambda request: (403, "AccessDenied")
        b.boot("--standby")
        feed = b.send("GET", "changes", token=token, follow="true").getresponse()
        self.assertEqual([next_key(feed) for _ in range(2)], [1, None])
        self.assertEqual(Job(b, "MATCH (p:P) RETURN count(p)").wait(), [[1]])
        os.remove(b.path(graph + "/backup.before"))
        self.assertEqual(next_key(feed), 2)
        self.assertEqual(Job(b, "MATCH (p:P) RETURN count(p)").wait(), [[2]])

    def test_copied_needs_a_continuous_copy(self) -> None:
        for backup, text in (
            ({"acknowledge": "copied"}, 'needs "lag_seconds"'),
            ({"acknowledge": "always"}, "not one of local, copied"),
            ({"lag_seconds": 0}, "from 0.1 to 86400"),
        ):
            self.assertIn(text, self.machine(**backup).command("serve", "--check", "--config", "c.json", code=4).err)
        a = self.machine({"directory": "s3://bucket/tenants"})
        self.assertIn("local directory", a.command("serve", "--check", "--config", "c.json", code=4).err)
        a = self.machine()
        a.boot()
        token = a.tenant("G", acknowledge="copied")
        self.assertEqual(outcome(a.ask("POST", "mutate", insert(1), token=token)), (400, "USAGE", False, False))


if __name__ == "__main__":
    main()
