"""Bolt on a graph in an object store, which a direct writer changes too."""

from typing import Any

import neo4j
from bolting import BoltTest
from support.program import main
from support.s3 import shared_server, without_aws


class ObjectStore(BoltTest):
    def test_a_driver_and_a_direct_writer_see_each_other(self) -> None:
        store = shared_server()
        address = f"s3://{store.make_bucket()}/G"
        self.environment = {**without_aws(self.environment), **store.environment, "SLUICE_CACHE_DIR": self.path("own")}
        self.command("init", address, "--open")
        self.configure_bolt("G", graph={"path": address})
        self.serve(env={"SLUICE_CACHE_DIR": self.path("hosts")})
        seen = []

        def double(tx: Any) -> None:
            seen.append(tx.run("MATCH (c:C {k: 1}) RETURN c.n").single()[0])
            if len(seen) == 1:
                self.command("query", address, "MATCH (c:C {k: 1}) SET c.n = 21")
            tx.run("MATCH (c:C {k: 1}) SET c.n = $n", n=2 * seen[-1])

        options = {"auth": ("G", "G-admin"), "telemetry_disabled": True, "initial_retry_delay": 0.001}
        url = f"neo4j://127.0.0.1:{self.port}"
        with neo4j.GraphDatabase.driver(url, **options) as driver, driver.session() as session:
            driver.execute_query("CREATE CONSTRAINT FOR (c:C) REQUIRE c.k IS UNIQUE")
            driver.execute_query("CREATE (:C {k: 1, n: 0})-[:AT]->(:Place {zone: datetime('2026-01-31T12:00[UTC]')})")
            self.assertRaises(neo4j.exceptions.ConstraintError, driver.execute_query, "CREATE (:C {k: 1})")
            with session.begin_transaction() as tx:
                tx.run("MATCH (n) DETACH DELETE n")
                tx.rollback()
            session.execute_write(double)
            self.assertEqual(seen, [0, 21])
            self.assertEqual(self.command("query", address, "MATCH (c:C) RETURN c.n AS n"), [{"n": 42}])
            for n in (1, 2):  # also by a runner that has read before
                self.command("query", address, f"MATCH (c:C) SET c.n = {n}")
                path = session.run("MATCH p = (:C)-->() RETURN p").single()[0]
                self.assertEqual((path.start_node["n"], path.end_node["zone"].hour), (n, 12))
            padded = [{"k": k, "pad": "x" * 1000} for k in range(2, 302)]  # parameters and results in files
            rows = driver.execute_query("UNWIND $rows AS row CREATE (c:C) SET c = row RETURN c", rows=padded).records
            self.assertEqual([dict(node) for (node,) in rows], padded)
            self.assertEqual(session.run("MATCH (n) DETACH DELETE n").consume().counters.nodes_deleted, 302)
        self.command("verify", address)
        self.end()


if __name__ == "__main__":
    main()
