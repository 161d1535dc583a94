#!/usr/bin/env python3
"""A tenant cannot store a row that its graph's memory cannot read back."""

import json
import os

from gateway import CSV, ApiTest, entry
from support.program import main

MIB = 1 << 20
SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "a": "string?", "b": "string?"}}}}


def upsert(key, **values):
    return json.dumps({"op": "upsert", "node": "P", "key": key, "set": values}) + "\n"


class RowLimit(ApiTest):
    def test_every_way_to_grow_a_row_has_one_limit(self):
        self.init(SCHEMA)
        graph = {"path": "G", "memory": "64M", "tokens": [entry("G-admin", "admin")]}
        self.configure(graph, api={"listen": "127.0.0.1:%d" % self.port})
        self.serve()
        escaped = "\1" * 2 * MIB  # 12 MiB as JSON
        self.ok("POST", "load", "id,a\n1,%s\n" % escaped, CSV, type="P")
        for route, body, parameters in (
            ("mutate", upsert(2, a="x" * 13 * MIB), {}),
            ("mutate", upsert(1, b="x" * MIB), {}),
            ("query", "MATCH (p:P) SET p.b = p.a", {}),
            ("load", "id,b\n1,%s\n" % ("x" * MIB), {"type": "P", "format": "csv", "mode": "upsert"}),
            ("load", "id,a\n2,%s\n" % ("\1" * 3 * MIB), {"type": "P", "format": "csv"}),
        ):
            reply = self.ask("POST", route, body, **parameters)
            self.assertEqual(reply.outcome, (413, "RESOURCE_LIMIT"), (route, parameters))
            self.assertIn("the graph's memory allows", reply.document["error"]["text"])
        self.assertTrue(self.ok("GET", "scan", type="P").lines == [{"id": 1, "a": escaped, "b": None}])
        self.ok("POST", "mutate", '{"op": "delete", "node": "P", "key": 1}')
        if os.environ.get("SLUICE_LONG"):  # one stored batch that exceeds the memory, of rows that each fit
            self.ok("POST", "mutate", "".join(upsert(key, a="x" * 9 * MIB) for key in range(7)))
            self.assertEqual(len(self.ok("GET", "scan", type="P", format="arrow").body) // MIB, 63)
        self.end()


if __name__ == "__main__":
    main()
