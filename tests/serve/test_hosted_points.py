"""In a graph without points, a sluice.Point is a point and a dict like its tag is a map, except in a load."""

import itertools

import support.package  # noqa: F401
from gateway import ApiTest
from support.program import main

import sluice

POINT = sluice.Point(1, 2)
TAG = {"$point": str(POINT)}


def load_rows(graph, branch, value):
    graph.load({":P": [{"at": value}]}, branch=branch)


def load_frame(graph, branch, value):
    graph.load({":P": {"at": [value]}}, branch=branch)


def load_parts(graph, branch, value):
    with sluice.DistributedLoad(graph, 2, branch=branch) as load:
        parts = [{":Q": [{"id": 1}]}, {":P": [{"at": value}]}]
        load.commit([sluice.stage(load.location, load.ticket, number, part) for number, part in enumerate(parts)])


def mutate(graph, branch, value):
    graph.mutate([{"op": "insert", "node": ":P", "set": {"at": value}}], branch=branch)


class HostedPoints(ApiTest):
    def check_client(self, name, graph):
        (row,) = graph.query("RETURN $p, $q", {"p": [{"at": POINT}, TAG], "q": TAG})
        self.assertEqual(tuple(row), ([{"at": POINT}, TAG], TAG))
        for write, value in itertools.product((load_rows, load_frame, load_parts, mutate), (POINT, TAG)):
            with self.subTest(branch := f"{name}-{write.__name__}-{type(value).__name__}".lower()):
                graph.create_branch(branch)
                write(graph, branch, value)
                found = graph.query("MATCH (p:P) WHERE p.at IS NOT NULL RETURN p.at", branch=branch)
                self.assertEqual([row[0] for row in found], [POINT])

    def test_each_client(self):
        self.init({"open": True}, "G")
        with sluice.Graph.open(self.path("G")) as graph:
            graph.query("CREATE (:P {wait: duration('P1D')})")
            self.check_client("embedded", graph)
        self.configure_api("G")
        self.serve()
        self.check_client("http", self.enterContext(sluice.connect(self.url(), token="G-admin")))
        self.check_client("socket", self.enterContext(sluice.connect("G", socket=self.socket_path)))


if __name__ == "__main__":
    main()
