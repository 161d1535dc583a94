"""Plain JSON over HTTP: lists as documents, arrays as input, pages of a scan, and requests from other origins."""

import http.client
import json
import random
import unittest

from gateway import ApiTest
from serving import insert

JSON = {"Content-Type": "application/json"}
VALUES = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "v": "string?"}},
                    "V": {"key": "id", "properties": {"id": "int64", "big": "uint64", "real": "float64", "raw": "bytes",
                                                      "day": "date", "at": "timestamp", "price": "decimal(8,2)"}}},
          "edges": {"E": {"from": "P", "to": "P", "key": [], "properties": {}}}}


def strict(body):
    """As a browser parses: NaN is no JSON."""
    def refuse(word):
        raise ValueError(word)

    return json.loads(body, parse_constant=refuse)


class PlainJson(ApiTest):
    def setUp(self):
        super().setUp()
        self.init(VALUES, "G")
        self.configure_api("G")
        self.serve()

    def document(self, route, body=None, **query):
        reply = self.ok("POST", route, body, document="true", **query)
        self.assertEqual(reply.headers["Content-Type"], "application/json")
        return strict(reply.body)

    def test_a_list_is_a_document_only_for_those_who_ask(self):
        self.ok("POST", "mutate", insert(1, 2) + '{"op": "insert", "edge": "E", "from": 1, "to": 2}')
        rows = ("scan?type=P", "sql?query=FROM+P", "changes", "query?query=MATCH+(p:P)+RETURN+p")
        others = ("get?type=P&keys=1", "neighbors?type=P&key=1", "log", "branch_list", "checkpoint_list", "describe")
        for route in rows + others:
            lines = self.ok("GET", route)
            self.assertEqual(strict(self.ok("GET", route + "&?"["?" not in route] + "document=true").body)["rows"],
                             lines.lines)
            # What browsers, axios and HTTPie send by default
            for accept in ("*/*", "application/json, text/plain, */*", "application/json, */*;q=0.5", "application/*",
                           "application/json, application/x-ndjson") if "sql" not in route else ():
                reply = self.ok("GET", route, headers={"Accept": accept})
                self.assertEqual((reply.headers["Content-Type"], reply.body), ("application/x-ndjson", lines.body))
            reply = self.ok("GET", route, headers={"Accept": "application/json"})
            self.assertEqual(reply.document["rows"] if route in rows else reply.lines, lines.lines, route)
        self.assertEqual(self.document("count"), {"P": 2, "V": 0, "E": 1})
        self.assertEqual(self.document("scan", type="V"), {"rows": [], "warnings": []})
        self.assertEqual(self.document("get", type="P", keys=[1, 8, 9])["warnings"],
                         ["P 8: not found", "P 9: not found"])
        self.assertEqual(self.ok("GET", "scan", type="P", format="csv", document="true").body, b"id,v\n1,x\n2,x\n")
        self.assertEqual(self.ask("GET", "scan", type="P", document="maybe").outcome, (400, "USAGE"))
        self.assertEqual(self.ask("GET", "changes", follow="true", document="true").outcome, (400, "USAGE"))
        cursor = self.document("changes")["cursor"]
        self.assertEqual(self.document("changes", since=cursor), {"rows": [], "cursor": cursor, "warnings": []})
        self.ok("POST", "mutate", insert(3))
        later = self.document("changes", since=cursor)["rows"]
        self.assertEqual([row["change"] for row in later], ["insert", "commit"])

    def test_a_document_reports_missing_keys_and_skipped_rows(self):
        self.assertEqual(self.document("get", type="P", keys=9), {"rows": [], "warnings": ["P 9: not found"]})
        self.assertEqual(self.ask("GET", "get", type="P", keys=9).outcome, (404, "NOT_FOUND"))
        self.assertEqual(self.ask("GET", "get", type="P", keys=9, branch="no", document="true").outcome[0], 404)
        body, skip = json.dumps([{"id": 1}] + [{"id": "x"}] * 1001), {"type": "P", "on_error": "skip"}
        result = self.ok("POST", "load", body, JSON, document="true", **skip).document
        self.assertEqual((result["rejected"], result["warnings"]), (1001, []))
        self.assertEqual([(row["line"], row["code"]) for row in result["rejects"]],
                         [(line, "CONSTRAINT_TYPE") for line in range(2, 1002)])
        self.assertNotIn("rejects", self.ok("POST", "load", '[{"id": 2}, 7]', JSON, **skip).document)
        refused = self.ask("POST", "load", '[{"id": 4}, null]', JSON, type="P")
        self.assertIn("each element of the array", refused.document["error"]["hint"])
        self.assertNotIn(b"JSON Lines", self.ask("POST", "mutate", "[null]", JSON).body)

    def test_values_return_as_they_were_sent(self):
        row = {"id": -2**63, "big": 2**64 - 1, "real": "NaN", "raw": "AP8=", "day": "2026-01-31",
               "at": "2026-01-31T10:00:00.000001Z", "price": "9.50"}
        rows = [row, {**row, "id": 2**53 + 1, "real": "-Infinity"}]
        self.ok("POST", "load", json.dumps(rows[:1], indent=1), JSON, type="V")
        self.ok("POST", "mutate", json.dumps([{"op": "insert", "node": "V", "set": rows[1]}], indent=1))
        self.assertEqual(self.document("scan", type="V", order_by="key")["rows"], rows)

    def test_statements(self):
        created = self.document("query", "CREATE (:P {id: 1})-[:E]->(:P {id: 2})")
        self.assertEqual((created["rows"], created["summary"]["changes"]["nodes_created"]), ([], 2))
        changed = self.document("query", "MATCH (p:P {id: 1}) SET p.v = 'a' RETURN p.v AS changes")
        self.assertEqual((changed["rows"], changed["summary"]["updated"]), ([{"changes": "a"}], 1))
        text = "MATCH w = (a)-[e]->(b) RETURN a, e, b, w, date('2026-01-31') AS d, 0.0 / 0.0 AS n"
        (row,) = self.document("query", text)["rows"]
        self.assertEqual(row["a"], {"id": row["e"]["start"], "labels": ["P"], "properties": {"id": 1, "v": "a"}})
        self.assertEqual((row["w"], row["d"], row["n"]), ([row["a"], row["e"], row["b"]], "2026-01-31", "NaN"))
        typed = self.document("query", text, format="typed")
        a, e, b = {"$node": row["a"]}, {"$relationship": row["e"]}, {"$node": row["b"]}
        self.assertEqual(typed, {"columns": list(row), "summary": {}, "warnings": [], "rows": [
            [a, e, b, {"$path": [a, e, b]}, {"$date": "2026-01-31"}, {"$float": "NaN"}]]})
        for count in (0, 2):
            self.assertEqual(self.document("query", f"UNWIND range(1, {count}) AS i RETURN i", format="typed")["rows"],
                             [[1], [2]][:count])
        self.assertIn("Nobody", self.document("query", "MATCH (n:Nobody) RETURN n")["warnings"][0])

        record = {"at": self.document("snapshot")["commit"], "operation": "one", "statements": []}
        step = self.document("query", json.dumps({"query": "CREATE (:P {id: 3})", "transaction": record}),
                             format="typed")
        record["statements"].append({"query": "CREATE (:P {id: 3})", "mark": step["summary"]["mark"]})
        done = self.document("query", json.dumps({"query": "COMMIT", "transaction": record, "op_id": "one"}),
                             format="typed")
        self.assertEqual((done["columns"], done["rows"], done["summary"]["inserted"]), ([], [], 1))

    def test_an_error_after_the_first_row(self):
        text = "UNWIND range(1, %d) AS i RETURN '%s' AS pad, 1 / (%d - i) AS n"
        self.assertEqual(self.ask("POST", "query", text % (2000, "x" * 1000, 2000), document="true").status, 422)
        with self.assertRaises(http.client.IncompleteRead) as caught:
            self.ask("POST", "query", text % (20000, "x" * 1000, 20000), document="true")
        self.assertTrue(caught.exception.partial.startswith(b'{"rows":[{"pad"'))
        self.assertRaises(ValueError, json.loads, caught.exception.partial)
        self.assertEqual(len(self.document("query", text % (6000, "x" * 1000, 0))["rows"]), 6000)

    def test_arrays_in_pieces_of_any_size(self):
        chance = random.Random(1)
        rows = [{"id": key, "v": "".join(chance.choices('[]{},"\\\n é', k=key % 40))} for key in range(9000)]

        def pieces(value):
            text = ("\n " + json.dumps(value, indent=1) + "\r\n").encode()
            cuts = sorted({0, *range(300), *chance.sample(range(len(text)), 50)})
            return (text[start:end] for start, end in zip(cuts, [*cuts[1:], len(text)]))

        records = [{"op": "insert", "node": "P", "set": row} for row in rows[:3000]]
        key = {"Idempotency-Key": "first"}
        self.ok("POST", "mutate", pieces(records[:10]), key)
        self.assertTrue(self.ok("POST", "mutate", b"".join(pieces(records[:10])), key).document["repeated"])
        self.ok("POST", "mutate", pieces(records[10:]), JSON)  # beyond what stays in memory
        self.ok("POST", "load", pieces(rows[3000:8000]), JSON, type="P")
        part = '--b\r\nContent-Disposition: form-data; name="P"\r\nContent-Type: application/json\r\n\r\n%s\r\n'
        form = {"Content-Type": "multipart/form-data; boundary=b"}
        self.ok("POST", "load", part % json.dumps(rows[8000:-1]) + part % json.dumps(rows[-1]) + "--b--\r\n", form)
        self.assertEqual(self.document("scan", type="P", order_by="key")["rows"], rows)
        self.assertEqual(self.ok("POST", "mutate", "[ ]").document["inserted"], 0)
        self.assertEqual(self.ok("POST", "load", "[]", JSON, type="P").document["inserted"], 0)

        for route, good in (("mutate", insert(-1).strip()), ("load?type=P", '{"id": -1}')):
            for body, problem in (("[%s", "element 1 is truncated"), ("[%s,]", "element 2 is missing"),
                                  ("[,%s]", "element 1 is missing"), ("[%s] x", "after its end"),
                                  ("[%s}", "unmatched"), ('[%s, "a\nb"]', "element 2 has a line break"),
                                  ("[%s {}]", ":1:"), ("\n[\n%s,\n\n7]", ":2:")):
                reply = self.ask("POST", route, body % good, JSON)
                self.assertEqual(reply.outcome, (400, "INPUT_SYNTAX"), body)
                self.assertIn(problem, reply.document["error"]["text"])
        cut = self.ask("POST", "load", part % '[{"id": -1}' + part % '[{"id": -2}]' + "--b--\r\n", form)
        self.assertEqual((cut.outcome, self.count()), ((400, "INPUT_SYNTAX"), len(rows)))

    def test_the_pages_of_a_scan_are_of_one_commit(self):
        self.ok("POST", "load", json.dumps([{"id": key * 7 % 100} for key in range(60)]), JSON, type="P")
        for key in range(200, 204):
            self.ok("POST", "mutate", insert(key))
        for number, query in enumerate(({}, {"order_by": "key"}, {"where": "id >= 30"})):
            whole, pages, following = self.document("scan", type="P", **query)["rows"], [], {}
            while following is not None:
                page = self.document("scan", type="P", limit=16, **query, **following)
                pages, following = [*pages, page["rows"]], page["next"]
                self.ok("POST", "mutate", insert(-100 * number - len(pages)))
            self.assertEqual(pages, [whole[start:start + 16] for start in range(0, len(whole) + 1, 16)])
        whole = self.ok("GET", "scan", type="P").lines
        self.assertEqual(self.ok("GET", "scan", type="P", offset=59).lines, whole[59:])
        self.assertEqual(self.document("scan", type="P", offset=2**63 - 1, limit=2**63 - 1, order_by="key")["rows"], [])
        self.assertIsNone(self.document("scan", type="P", limit=0)["next"])
        framed = self.ok("GET", "scan", headers={"Accept": "application/vnd.sluice.events; progress=true"}, type="P",
                         limit=1)
        self.assertNotIn(b"summary", framed.body)

    def test_origins(self):
        app, allowed = {"Origin": "https://app.example"}, "Access-Control-Allow-Origin"
        asking = {"Access-Control-Request-Method": "POST", "Access-Control-Request-Headers": "authorization,x-trace"}

        def allow(*origins):
            old = self.gateway()
            self.configure_api("G", origins=origins)
            self.reload()
            self.await_exit(old)

        def preflight(origin):
            return self.ask("OPTIONS", "mutate", headers={**origin, **asking}, token=None)

        self.assertEqual(preflight(app).status, 405)
        self.assertEqual([self.ok("GET", "count", headers=app).headers[name] for name in (allowed, "Vary")], [None] * 2)
        allow("http://localhost:5173", "https://APP.example")
        reply = preflight(app)
        self.assertEqual((reply.status, reply.body, reply.headers[allowed]), (204, b"", app["Origin"]))
        self.assertEqual(reply.headers["Access-Control-Allow-Headers"], "authorization,x-trace")
        self.assertIn("PATCH", reply.headers["Access-Control-Allow-Methods"])
        for route, token, status in (("count", "G-read", 200), ("count", None, 401), ("absent", "G-read", 404),
                                     ("scan?type=None", "G-read", 400), ("/v1/openapi.json", None, 200),
                                     ("changes?follow=true", "G-read", 200)):
            response = self.send("GET", route, headers=app, token=token).getresponse()
            self.assertEqual((response.status, response.headers[allowed], response.headers["Vary"]),
                             (status, app["Origin"], "Origin"))
            self.assertIn("Retry-After", response.headers["Access-Control-Expose-Headers"])
            self.assertIsNone(response.headers["Access-Control-Allow-Credentials"])
            response.close()
        for other in ("https://app.example.org", "https://app.exampl", "http://app.example", "null"):
            for reply in (preflight({"Origin": other}), self.ok("GET", "count", headers={"Origin": other})):
                self.assertEqual((reply.headers[allowed], reply.headers["Vary"]), (None, "Origin"))
        self.configure_api("G", origins=["*"])
        self.reload()
        self.until("any origin is allowed", lambda: preflight({"Origin": "null"}).headers[allowed] == "*")
        allow()
        self.assertIsNone(preflight(app).headers[allowed])
        for wrong in ("app.example", "https://app.example/", "https://*.example", "https://app.example:443", "null"):
            self.configure_api("G", origins=[wrong])
            self.assertIn("or an origin such as", self.say(self.start("serve", "--config", "c.json", "--check")).err)


if __name__ == "__main__":
    unittest.main()
