"""A reader runs algorithms on a hosted graph in an object store, over Bolt, HTTP and MCP."""

import neo4j
import support.package  # noqa: F401
from bolting import BoltTest
from gateway import free_port
from support.program import main
from support.s3 import shared_server, without_aws

import sluice
import sluice.mcp
from test_mcp_calls import call

RANKED = "CALL algo.pageRank({weight: 'w'}) YIELD node, score RETURN node.k ORDER BY score"


class HostedAlgorithms(BoltTest):
    def test_a_reader_runs_them(self) -> None:
        store = shared_server()
        address = f"s3://{store.make_bucket()}/G"
        self.environment = {**without_aws(self.environment), **store.environment, "SLUICE_CACHE_DIR": self.path("own")}
        self.command("init", address, "--open")
        self.command("query", address, "CREATE CONSTRAINT FOR (n:N) REQUIRE n.k IS UNIQUE")
        triangle = "(a:N {k: 1})-[:R {w: 1}]->(:N {k: 2})-[:R {w: 2}]->(:N {k: 3})<-[:R {w: 9}]-(a)"
        self.command("query", address, "CREATE " + triangle)
        api = f"127.0.0.1:{free_port()}"
        self.configure_bolt("G", graph={"path": address}, host={"api": {"listen": api}})
        self.serve(env={"SLUICE_CACHE_DIR": self.path("hosts")})
        url = f"bolt://127.0.0.1:{self.port}"
        with neo4j.GraphDatabase.driver(url, auth=("G", "G-read"), telemetry_disabled=True) as driver:
            self.assertEqual([k for (k,) in driver.execute_query(RANKED).records], [1, 2, 3])
            text = "MATCH (a {k: 1}), (b {k: 3}) CALL algo.cheapestPath(a, b, {weight: 'w'}) YIELD path RETURN path"
            self.assertEqual([edge["w"] for edge in driver.execute_query(text).records[0][0]], [1, 2])
        with sluice.connect(f"http://{api}/v1/graphs/G", token="G-read") as graph:
            self.assertEqual([hop.cost for hop in graph.shortest_path("N", 1, "N", 3, weight="w")], [0, 1, 3])
            self.assertEqual(call(sluice.mcp.server(graph), "query", statement=RANKED)["rows"], [[1], [2], [3]])
        self.end()


if __name__ == "__main__":
    main()
