"""A write that is refused before its operation id is looked up has an unknown outcome, for whoever chose the id."""

import json
import socket
import uuid

import support.package  # noqa: F401
import sluice
from gateway import CSV, ApiTest, rows
from support.program import main

EVENTS = {"Accept": "application/vnd.sluice.events"}
INSERT = "CREATE (:P {id: 7})"


def verdict(error):
    return error["committed"], error["acknowledged"], error["retryable"], error["action"]


class UncheckedIds(ApiTest):
    def occupy(self, mode):
        """The graph takes one writer at a time, and a load that waits for its input is that writer."""
        self.graphs("G")
        self.configure_api("G")
        config = json.loads(self.read("c.json"))
        config["graphs"][0]["mode"] = mode
        self.write("c.json", json.dumps(config))
        self.serve()
        self.ok("POST", "query", INSERT, {"Idempotency-Key": "first"})
        self.input, self.writer = socket.socketpair()
        self.addCleanup(self.input.close)
        self.addCleanup(self.writer.close)
        self.loader = self.connect()
        self.addCleanup(self.loader.close)
        self.loader.submit("G", "load", {"inputs": ["P=-"]}, [self.input.fileno()], inputs=["-"], once=True)
        self.until("the load runs", lambda: any(job["state"] == "running" for job in self.jobs()))

    def over_socket(self, request, **params):
        client = self.connect()
        self.addCleanup(client.close)
        return client.submit("G", "query", {"query": INSERT, **request}, **params).receive()["error"]["data"]

    def test_a_write_that_expires_in_the_queue(self):
        self.occupy("queued")
        self.assertEqual(verdict(self.over_socket({"op_id": "first"}, start_within_ms=1)), (None, None, True, "retry"))
        self.assertEqual(verdict(self.over_socket({}, start_within_ms=1)), (False, False, True, "retry"))

    def test_each_interface(self):
        self.occupy("single")
        unknown, failed = (None, None, True, "retry"), (False, False, True, "retry")
        key = {"Idempotency-Key": "first"}
        for route, body, headers, query in (("query", INSERT, {}, {}), ("load", rows(1, 1), CSV, {"type": "P"})):
            error = self.ask("POST", route, body, {**headers, **key}, **query).document["error"]
            self.assertEqual((verdict(error), error["attempt_committed"]), (unknown, False))
            self.assertEqual(verdict(self.ask("POST", route, body, headers, **query).document["error"]), failed)
        self.assertIsNone(self.ask("POST", "query", INSERT, key, token="revoked").document["error"]["committed"])
        self.assertIs(self.ask("POST", "query", INSERT, key, unknown=1).document["error"]["committed"], False)
        self.assertEqual(verdict(self.over_socket({"op_id": "first"})), unknown)
        self.assertEqual(verdict(self.over_socket({})), failed)

        # What released clients send with an id that they have generated
        self.assertEqual(verdict(self.ask("POST", "query", INSERT, EVENTS, op_id="new").lines[-1]), failed)
        self.assertEqual(verdict(self.over_socket({"op_id": "new"}, stream=True, binary=True, progress=True)), failed)

        self.environment["SLUICE_TOKEN"] = "G-write"
        for graph in ("G", self.url()):
            for flags, expected in ((("--op-id", "first"), unknown), ((), failed)):
                said = self.say(self.start("query", graph, INSERT, "--json", *flags))
                self.assertEqual(verdict(said.error), expected)

        for place, options in ((self.url(), {"token": "G-write"}), ("G", {"socket": self.socket_path})):
            with sluice.connect(place, **options) as graph:
                for own, expected in (({"operation": "first"}, unknown), ({}, failed)):
                    with self.assertRaises(sluice.SluiceError) as caught:
                        graph.query(INSERT, **own)
                    self.assertEqual(verdict(vars(caught.exception)), expected)

    def test_the_id_of_a_transaction(self):
        self.occupy("queued")
        state = {"at": "head", "operation": "first", "keep": True}
        for text in (INSERT, "RETURN 1"):
            for record in (state, json.dumps(state)):
                error = self.over_socket({"query": text, "format": "typed", "transaction": record}, token="0" * 64)
                self.assertEqual((error["code"], error["committed"]), ("PERMISSION", None))
            reply = self.ask("POST", "query", text, token="revoked", format="typed", transaction=json.dumps(state))
            self.assertIsNone(reply.document["error"]["committed"])
        step = {"format": "typed", "transaction": state}
        self.assertEqual(verdict(self.over_socket(step, start_within_ms=1)), (None, None, True, "retry"))

    def test_a_distributed_load_whose_token_is_revoked(self):
        self.host("G")
        graph = self.enterContext(sluice.connect(self.url(), token="G-write"))
        self.enterContext(self.assertLogs("sluice", "WARNING"))  # that the loads cannot be closed
        ids = (None, str(uuid.uuid4()))
        loads = [self.enterContext(sluice.DistributedLoad(graph, 1, operation=own)) for own in ids]
        results = [sluice.stage(load.location, load.ticket, 0, {"P": [{"id": 1}]}) for load in loads]
        config = json.loads(self.read("c.json"))
        del config["graphs"][0]["tokens"]
        self.write("c.json", json.dumps(config))
        self.reload()
        for load, result, expected in zip(loads, results, (False, None)):
            with self.assertRaises(sluice.SluiceError) as caught:
                load.commit([result])
            self.assertEqual((caught.exception.code, caught.exception.committed), ("PERMISSION", expected))


if __name__ == "__main__":
    main()
