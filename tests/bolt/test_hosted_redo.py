"""A hosted algorithm keeps its results beside a writer that inserts, and that writer's update lasts."""

import json
import os
import signal
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import neo4j
from bolting import BoltTest
from coord.reservations import STEPWISE
from support.program import TIMEOUT, main

import support.package  # noqa: F401

import sluice  # noqa: E402

ROWS = 2400
RANK = "CALL algo.pageRank({snapshot: true}) YIELD node, score SET node.s = score"


class HostedRedo(BoltTest):
    real_time = True  # its clients run freely

    def race(self, rank: Callable[[], object], over_http: bool = False) -> None:
        self.assertEqual(self.say(self.start("init", "G", "--open")).code, 0)
        graph = self.enterContext(sluice.Graph.open(self.path("G")))  # a command would go through the host
        graph.query(f"UNWIND range(1, {ROWS}) AS i CREATE (:P {{id: i, m: 0}})")
        (self.configure_api if over_http else self.configure_bolt)("G")
        self.serve(env=STEPWISE)
        pool = ThreadPoolExecutor(1)
        self.addCleanup(pool.shutdown, wait=False)
        job = pool.submit(rank)
        stopped = self.stopped_process(self.server)
        graph.query("MATCH (p:P {id: 1}) SET p.m = 7 CREATE (:P {id: 0})")
        os.kill(stopped, signal.SIGCONT)
        os.kill(self.stopped_process(self.server), signal.SIGCONT)
        job.result(TIMEOUT)
        found = graph.query("MATCH (p:P) RETURN [count(p), count(p.s), sum(p.m)]")
        self.assertEqual([row[0] for row in found], [[ROWS + 1, ROWS, 7]])

    def driver(self) -> neo4j.Driver:
        address = f"bolt://127.0.0.1:{self.port}"
        return neo4j.GraphDatabase.driver(address, auth=("neo4j", "G-admin"), telemetry_disabled=True)

    def test_over_http(self) -> None:
        headers = {"Content-Type": "application/json"}
        self.race(lambda: self.ok("POST", "query", json.dumps({"query": RANK}), headers), over_http=True)

    def test_over_bolt(self) -> None:
        def rank() -> None:
            with self.driver() as driver, driver.session() as session:
                session.run(RANK).consume()

        self.race(rank)

    def test_at_the_first_conflict_of_a_transaction(self) -> None:
        def rank() -> None:
            with self.driver() as driver, driver.session() as session, session.begin_transaction() as transaction:
                transaction.run(RANK).consume()

        self.race(rank)

    def test_beside_a_commit_during_a_transaction(self) -> None:
        self.assertEqual(self.say(self.start("init", "G", "--open")).code, 0)
        self.configure_bolt("G")
        self.serve()
        with self.driver() as driver, driver.session() as session:
            driver.execute_query(f"UNWIND range(1, {ROWS}) AS i CREATE (:P {{id: i, m: 0}})")
            with session.begin_transaction() as transaction:
                transaction.run(RANK).consume()
                driver.execute_query("MATCH (p:P {id: 1}) SET p.m = 7 CREATE (:P {id: 0})")
            found = session.run("MATCH (p:P) RETURN count(p), count(p.s), sum(p.m)").values()
        self.assertEqual(found, [[ROWS + 1, ROWS, 7]])


if __name__ == "__main__":
    main()
