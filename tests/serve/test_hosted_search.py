"""A host's confined runners search as the library does, over the socket and over HTTP."""

import json

from gateway import ApiTest
from support.program import main

import support.package  # noqa: F401

import sluice  # noqa: E402

INDEXES = {"words": {"kind": "text", "on": "t"}, "near": {"kind": "vector", "on": "v"}}
SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64", "t": "string", "v": "vector<2>"}, "indexes": INDEXES}}
}


class HostedSearch(ApiTest):
    def test_every_client_gets_the_same_hits(self) -> None:
        with sluice.Graph.create(self.path("G"), SCHEMA) as graph:
            graph.load({"P": [{"id": i, "t": "Café wings " + "flutter " * i, "v": [i, 1]} for i in range(5)]})
            want = graph.search("P", "CAFÉ flutters", vector=[1, 2], keys=[1, 2, 4], limit=2).to_pylist()
        self.assertEqual(len(want), 2)
        self.configure_api("G")
        self.serve()
        request = {"type": "P", "text": "CAFÉ flutters", "vector": [1, 2], "keys": [1, 2, 4], "limit": 2}
        flags = {**request, "vector": "[1, 2]", "keys": "[1, 2, 4]"}
        body = {"body": json.dumps(request), "headers": {"Content-Type": "application/json"}}
        self.assertEqual(self.ok("POST", "search", token="G-read", **body).lines, want)
        self.assertEqual(self.ok("GET", "search", token="G-read", **flags).lines, want)
        self.assertEqual(self.ask("GET", "search", type="P", vector="[1]").outcome, (400, "USAGE"))
        self.assertEqual(self.ok("GET", "search", **{**flags, "keys": "[]"}).lines, [])
        lists = {"type": "P", "text": "wing", "on": ["t"], "columns": ["id", "t"], "keys": [1, 2]}
        hits = self.ok("POST", "search", **{**body, "body": json.dumps(lists)}).lines
        self.assertEqual([(hit["id"], len(hit)) for hit in hits], [(1, 3), (2, 3)])
        for keys, count in (("keys=1&keys=2", 2), ("keys=1", 1)):
            path = f"search?type=P&text=wing&on=t&columns=id&columns=t&{keys}"
            self.assertEqual(self.ok("GET", path).lines, hits[:count])
        for remote in (sluice.connect(self.url(), token="G-read"), sluice.connect("G", socket=self.socket_path)):
            with remote, remote.snapshot() as snapshot:
                self.assertEqual(remote.search(**request).to_pylist(), want)
                self.assertEqual(snapshot.search(**request).to_pylist(), want)
        words = ["P", "--json", *(f"--{name}={value}" for name, value in flags.items() if name != "type")]
        for place, variable in ((self.url(), {"SLUICE_TOKEN": "G-read"}), ("G", {"SLUICE_SOCKET": self.socket_path})):
            printed = self.finish(self.start("search", place, *words, env=variable)).out
            self.assertEqual([json.loads(line) for line in printed.splitlines()], want)


if __name__ == "__main__":
    main()
