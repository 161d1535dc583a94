#!/usr/bin/env python3
"""load --mode delete: against a model, its refusals, concurrent writers and killed workers."""

import os
import random
import signal

from support.program import ProgramTest, main, seed_of_run

SCHEMA = {"nodes": {"N": {"key": "id", "properties": {"id": "string", "mail": "string"}, "unique": [["mail"]]},
                    "C": {"key": ["a", "b"], "properties": {"a": "int32", "b": "string"}}},
          "edges": {"E": {"from": "N", "to": "N"},
                    "K": {"from": "N", "to": "C", "key": [], "properties": {"w": "int32"}}}}
SMALL = {"SLUICE_TEST_CHUNK": "1000", "SLUICE_TEST_RANGE": "100"}
DELETE = ("--mode", "delete")


class Delete(ProgramTest):
    def csv(self, type_name, header, rows):
        self.write(type_name + ".csv", header + "\n" + "".join(",".join(map(str, row)) + "\n" for row in rows))
        return "%s=%s.csv" % (type_name, type_name)

    def keys(self, *numbers):
        return self.csv("N", "id", [("n%d" % i,) for i in numbers])

    def build(self, count, edges, keyed=(), *words, graph="G", env=None):
        self.init(SCHEMA, graph)
        self.done("load", graph, self.csv("N", "id,mail", [("n%d" % i, "m%d" % i) for i in range(count)]),
                  self.csv("C", "a,b", [(i, "x") for i in range(count)]),
                  self.csv("E", "from,to", [("n%d" % a, "n%d" % b) for a, b in edges]),
                  self.csv("K", "from,to.a,to.b,w", [("n%d" % a, b, "x", 1) for a, b in keyed]), *words, env=env)

    def counts(self, graph="G"):
        return self.done("count", graph, "--json").document

    def test_against_a_model(self):
        chance = random.Random(seed_of_run())
        for graph, count, words, env in (("plain", 1500, (), SMALL), ("packed", 60, ("--compress", "--index"), {}),
                                         ("colliding", 40, (), {"SLUICE_TEST_EQUAL_HASHES": "1"})):
            pairs = [(chance.randrange(count), chance.randrange(count)) for _ in range(4 * count)]
            keyed = sorted(set(pairs[:count]))
            self.build(count, pairs + pairs[:9], keyed, *words, graph=graph, env=env)
            self.done("load", graph, self.csv("N", "id,mail", [("n%d" % i, "new%d" % i) for i in range(0, count, 3)]),
                      "--mode", "upsert", env=env)
            nodes, targets = chance.sample(range(count), count // 4), chance.sample(range(count), count // 4)
            named = chance.sample(keyed, 5)
            before = self.counts(graph)
            words = ("load", graph, self.keys(*nodes, nodes[0]), self.csv("C", "b,a", [("x", i) for i in targets]),
                     self.csv("K", "from,to.a,to.b", [("n%d" % a, b, "x") for a, b in named]), *DELETE, "--detach",
                     "--json",
                     "--op-id", "5d1c1c0e-8a3b-4c52-9a55-0c5f0e9a7b11")
            dry = self.done(*words, "--dry-run", env=env).document
            self.assertEqual(self.counts(graph), before)
            result = self.done(*words, "--workers", "2", "--memory", "64M", env=env).document
            again = self.done(*words, env=env).document
            self.assertEqual({row["id"] for row in self.rows("N", graph)},
                             {"n%d" % i for i in range(count) if i not in nodes})
            self.assertCountEqual([(row["from"], row["to"]) for row in self.rows("E", graph)],
                                  [("n%d" % a, "n%d" % b) for a, b in pairs + pairs[:9] if a not in nodes
                                   and b not in nodes])
            self.assertCountEqual([(row["from"], row["to"][0]) for row in self.rows("K", graph)],
                                  [("n%d" % a, b) for a, b in keyed if a not in nodes and b not in targets
                                   and (a, b) not in named])
            gone = {name: before[name] - rows for name, rows in self.counts(graph).items()}
            for report in (dry, result, again):
                self.assertEqual((report["inserted"], report["deleted"]), (0, sum(gone.values())))
                self.assertEqual(report["rows"], {name: gone[name] for name in "NCK"})
            self.assertTrue(again["repeated"])
            self.done("verify", graph, env=env)

    def test_refusals_change_nothing(self):
        self.build(5, [(1, 2)], [(3, 0)])
        before = self.content()
        for keys, code, line in (((0, 2, 1), "CONSTRAINT_ENDPOINT", 3), ((0, 4, 9), "NOT_FOUND", 4)):
            error = self.run_program("load", "G", self.keys(*keys), *DELETE, "--json").error
            self.assertEqual((error["code"], error["details"]["line"]), (code, line))
        self.assertIn("--detach", self.run_program("load", "G", self.keys(1), *DELETE, "--on-error", "skip").err)
        self.refused(2, "load", "G", self.keys(0), "--detach")
        self.refused(2, "load", "G", self.keys(0), *DELETE, "--index")
        self.refused(2, "import", "G", self.keys(0), *DELETE)
        self.assertEqual(self.content(), before)

    def test_edges_named_by_key_and_skipped_keys(self):
        self.build(5, [], [(3, 0)])
        result = self.done("load", "G", self.keys(9, 3), "K=K.csv", *DELETE, "--on-error", "skip", "--json")
        self.assertEqual((result.document["deleted"], result.document["rejected"]), (2, 1))
        self.assertIn("N.csv:2", result.err)
        self.done("load", "G", self.csv("N", "id,mail", [("other", "m3")]))  # the unique value is free again

    def test_concurrent_writers(self):
        edge = {"op": "insert", "edge": "E", "from": "n0", "to": "n1"}
        cases = ((edge, ("--detach",), 0, 0), (edge, (), 4, 2002),
                 ({"op": "delete", "node": "N", "key": "n3", "detach": True}, ("--detach",), 0, 0))
        for number, (change, words, code, edges) in enumerate(cases):
            graph = "G%d" % number
            self.build(4, [(2, 3)] * 2001, graph=graph)
            keys = self.keys(1, 2) if words else self.keys(1)
            process = self.start("load", graph, keys, *DELETE, *words,
                                 env={"SLUICE_FAILPOINT": "load.after_edits=stop@1"})
            worker = self.stopped_worker(process)
            self.write("change.jsonl", change)
            self.assertEqual(self.finish(self.start("mutate", graph, "change.jsonl")).code, 0)
            os.kill(worker, signal.SIGCONT)
            self.assertEqual(self.finish(process).code, code)
            self.assertEqual(self.counts(graph)["E"], edges)
            self.clean(graph)

    def test_a_killed_worker_loses_nothing(self):
        self.build(600, [(i % 600, i * 7 % 600) for i in range(3000)])
        keys = self.keys(*range(0, 600, 2))
        for number, failpoint in enumerate(("load.after_fragment_write=kill@1", "load.after_task_result=kill@9",
                                            "load.after_edits=kill@1", "arm.after=kill@1",
                                            "load.after_edits=killpool@1")):
            branch = ("--branch", "b%d" % number)
            self.done("branch", "create", "G", branch[1])
            result = self.run_program("load", "G", keys, *DELETE, "--detach", *branch, "--workers", "2",
                                      env={"SLUICE_FAILPOINT": failpoint, **SMALL})
            counts = self.done("count", "G", *branch, "--json").document
            self.assertEqual((result.code, counts["N"], counts["E"]), (-9, 600, 3000)
                             if "pool" in failpoint else (0, 300, 1500))
        self.done("gc", "G")
        self.clean()


if __name__ == "__main__":
    main()
