"""A statement that stores an algorithm's result runs again if another commit changes what the algorithm has read."""

import os
import signal
import time

from support.program import ProgramTest, main

NODE = {"key": "k", "properties": {"k": "int64", "v": "int64?"}}
EDGES = {name: {"from": "A", "to": to, "properties": {"w": "int64?"}} for name, to in ("TA", "UB")}
COST = """MATCH (a:A {k: 0}), (b:A {k: 2}) CALL algo.cheapestPath(a, b, {weight: 'w'}) YIELD cost
    WITH toInteger(cost) AS v"""
GROUPS = "CALL algo.components({labels: ['A', 'B']}) YIELD component WITH count(DISTINCT component) AS v"


class Conflicts(ProgramTest):  # type: ignore[misc]
    def test_a_concurrent_commit_is_seen(self) -> None:
        if not self.done("version", "--json").document["build"]["failpoints"]:
            self.skipTest("needs failpoints")
        self.init({"nodes": {"A": NODE, "B": NODE, "Result": NODE}, "edges": EDGES})
        self.done("query", "G", "CREATE (:A {k: 0})-[:T {w: 1}]->(:A {k: 1})-[:T {w: 1}]->(:A {k: 2})")
        cases = (
            (COST, "MATCH (:A {k: 1})-[e]->() SET e.w = 9", 10),
            (COST, "MATCH (a:A {k: 0}), (b:A {k: 2}) CREATE (a)-[:T {w: 5}]->(b)", 5),
            (GROUPS, "MATCH (:A {k: 0})-[e]->() DELETE e", 2),
            (GROUPS, "CREATE (:B {k: 9})", 3),
            (GROUPS, "MATCH (a:A {k: 0}), (b:B) CREATE (a)-[:U]->(b)", 2),
        )
        for k, (call, concurrent, _) in enumerate(cases):
            text = f"{call} CREATE (:Result {{k: {k}, v: v}})"
            process = self.start("query", "G", text, env={"SLUICE_FAILPOINT": "prepare.after_plan=stop@1"})
            stopped = self.stopped_process(process)
            self.assertEqual(self.finish(self.start("query", "G", concurrent)).code, 0)
            os.kill(stopped, signal.SIGCONT)
            self.assertEqual(self.finish(process).code, 0)
        self.assertEqual([row["v"] for row in self.rows("Result")], [value for _, _, value in cases])

    def test_a_path_obeys_its_timeout(self) -> None:
        if not self.done("version", "--json").document["build"]["failpoints"]:
            self.skipTest("needs failpoints")
        self.init({"nodes": {"A": NODE, "B": NODE}, "edges": EDGES})
        self.done("query", "G", "CREATE (:A {k: 0})-[:T {w: 1}]->(:A {k: 1})")
        search = "path G A 0 A 1 --weight w --timeout".split()
        self.done(*search, "3600")
        process = self.start(*search, "1", env={"SLUICE_FAILPOINT": "read.before_pin=stop@1"})
        stopped = self.stopped_process(process)
        time.sleep(1)
        os.kill(stopped, signal.SIGCONT)
        self.assertIn("time limit", self.finish(process).err)


if __name__ == "__main__":
    main()
