#!/usr/bin/env python3
"""A load stores text endpoints as ranks in a key directory, and finding a rank is its check of that endpoint.
It must store and refuse exactly what a load without a directory does."""

import glob
import os
import random
import shutil
import signal

from support.program import ProgramTest, main, seed_of_run

CODED = {"SLUICE_TEST_PACK": "1", "SLUICE_TEST_CHUNK": "4000"}
EQUAL_HASHES = {"SLUICE_TEST_EQUAL_HASHES": "1"}
SCHEMA = {
    "nodes": {
        "P": {"key": "id", "properties": {"age": "int32?", "id": "string"}},
        "Q": {"key": "id", "properties": {"id": "string"}},
        "N": {"key": "id", "properties": {"id": "int64"}},
    },
    "edges": {
        "K": {"from": "P", "to": "P", "properties": {"n": "int64?"}},
        "L": {"from": "P", "to": "Q", "key": [], "properties": {"n": "int64?"}},
        "M": {"from": "N", "to": "P", "properties": {"n": "int64?"}},
    },
}
PEOPLE = [f"person/{i}" + "x" * (i % 7) for i in range(300)]
PLACES = [f"place {i}" for i in range(40)]


class CodedEndpoints(ProgramTest):
    def setUp(self):
        super().setUp()
        if not self.done("version", "--json").document["build"]["failpoints"]:
            self.skipTest("a build without failpoints")
        self.dice = random.Random(seed_of_run())
        self.init(SCHEMA)
        self.pairs = self.some_pairs(PEOPLE[:-1], PEOPLE[:-1])

    def some_pairs(self, sources, targets, count=700):
        return self.dice.sample([(a, b) for a in sources for b in targets], count)

    def nodes(self, name="P", keys=PEOPLE):
        self.write(f"{name}.csv", "id\n" + "".join(f"{key}\n" for key in keys))
        return f"{name}={name}.csv"

    def edges(self, pairs, name="K"):
        self.write(f"{name}.csv", "from,to,n\n" + "".join(f"{a},{b},{n}\n" for n, (a, b) in enumerate(pairs)))
        return f"{name}={name}.csv"

    def coded(self, *words, env=None):
        """Loads into G. Returns whether the load ran a probe."""
        self.write("trace", "")
        self.write("tasks", "")
        traces = {"SLUICE_FAILPOINT_TRACE": "trace", "SLUICE_TASK_TRACE": "tasks"}
        self.done("load", "G", *words, env={**CODED, **traces, **(env or {})})
        return " task probe " in self.read("tasks")

    def assert_stored(self, pairs, name="K"):
        self.assertEqual(sorted((row["from"], row["to"]) for row in self.rows(name)), sorted(pairs))

    def directories(self, graph="G"):
        return sorted(glob.glob(os.path.join(glob.escape(self.path(graph)), "tables/*/fragments/*.keys")))

    def delete(self, key):
        self.write("gone.jsonl", f'{{"op":"delete","node":"P","key":"{key}"}}\n')
        self.assertEqual(self.finish(self.start("mutate", "G", "gone.jsonl")).code, 0)

    def test_the_rows_are_those_of_a_load_without_a_directory(self):
        words = self.edges(self.pairs), self.nodes(), "--workers", "2"
        self.init(SCHEMA, "plain")
        self.load(*words, graph="plain")
        self.coded(*words)
        self.assertEqual((len(self.directories()), self.directories("plain")), (1, []))
        self.assertEqual(self.rows("K"), self.rows("K", "plain"))
        where = "--where", f"to='{self.pairs[0][1]}'"
        self.assertEqual(self.rows("K", "G", *where), self.rows("K", "plain", *where))
        self.done("gc", "G")
        self.clean()

    def test_each_edge_type_has_a_directory_for_each_node_type_with_text_keys(self):
        visits, numbered = self.some_pairs(PEOPLE, PLACES), self.some_pairs(range(10), PEOPLE)
        nodes = self.nodes(), self.nodes("Q", PLACES), self.nodes("N", range(10))
        self.coded(*nodes, self.edges(self.pairs), self.edges(visits, "L"), self.edges(numbered, "M"), "--index")
        self.assertEqual(len(self.directories()), 4)
        for name, pairs in ("K", self.pairs), ("L", visits), ("M", numbered):
            self.assert_stored(pairs, name)
        self.clean()

    def test_the_same_rows_are_refused_with_the_same_words(self):
        self.load(self.nodes(keys=[*PEOPLE[:100], "deleted"]), self.nodes("Q", PLACES))
        self.delete("deleted")
        visits, new = self.some_pairs(PEOPLE, PLACES), PEOPLE[100:]
        faults = {
            "a target": (new, [(PEOPLE[0], "nowhere")]),
            "a source": (new, [("nobody", PLACES[0])]),
            "a key of the other type": (new, [(PEOPLE[0], PEOPLE[1])]),
            "a deleted node": (new, [("deleted", PLACES[0])]),
            "a repeated edge": (new, [visits[0]]),
            "a repeated node": ([*new, PEOPLE[0]], []),
            "a bad node": ([*new, "a,b,c"], []),
            "a bad edge": (new, [("a,b", "c")]),
        }
        for name, (people, bad) in faults.items():
            with self.subTest(fault=name):
                words = "load", "G", self.edges(visits[:500] + bad + visits[500:], "L"), self.nodes(keys=people)
                plain, coded = self.run_program(*words), self.run_program(*words, env=CODED)
                self.assertNotEqual(plain.code, 0)
                self.assertEqual((coded.code, coded.err.splitlines()[:-1]), (plain.code, plain.err.splitlines()[:-1]))
        self.clean()

    def test_no_node_at_all(self):
        self.assertIn("K.csv:2", self.refused(4, "load", "G", self.edges(self.pairs), env=CODED).err)

    def test_a_directory_is_reused_while_the_keys_are_the_same(self):
        self.coded(self.nodes(), self.edges(self.pairs))
        first = self.directories()
        self.assertFalse(self.coded(self.edges(self.pairs)))
        self.coded(self.nodes(keys=PEOPLE[::-1]), self.edges(self.pairs[:50]), "--mode", "overwrite")
        self.assertEqual(self.directories(), first)
        self.delete(PEOPLE[-1])
        self.coded(self.nodes(keys=["other"]), self.edges([("other", PEOPLE[0])]))
        self.assertEqual(len(self.directories()), 2)
        self.assert_stored([*self.pairs[:50], ("other", PEOPLE[0])])
        self.clean()

    def test_replaced_nodes_are_no_endpoints(self):
        self.load(self.nodes())
        words = self.nodes(keys=PEOPLE[:-1]), self.edges([*self.pairs, (PEOPLE[0], PEOPLE[-1])]), "--mode", "overwrite"
        self.assertIn("K.csv:702", self.refused(4, "load", "G", *words, env=CODED).err)

    def test_a_node_that_is_deleted_meanwhile_fails_the_load(self):
        planned = [("load.after_edits", action) for action in (signal.SIGCONT, signal.SIGKILL)]
        for point, action in ("keys.after_directory", signal.SIGCONT), *planned:
            with self.subTest(point=point, action=action):
                self.load(self.nodes(), "--mode", "overwrite")
                edges = self.edges([*self.pairs, (PEOPLE[0], PEOPLE[-1])])
                stop = {**CODED, "SLUICE_FAILPOINT": f"{point}=stop"}
                process = self.start("load", "G", edges, "--workers", "1", env=stop)
                worker = self.stopped_worker(process)
                self.delete(PEOPLE[-1])
                os.kill(worker, action)
                result = self.finish(process)
                self.assertEqual(result.code, 4, result.err)
                self.assertIn("K.csv:702", result.err)
                self.assert_stored([])
        self.clean()

    def test_a_reused_directory_outlasts_a_concurrent_gc(self):
        self.coded(self.nodes(), self.edges(self.pairs))
        self.write("other.csv", f"from,to\n{PEOPLE[0]},{PEOPLE[1]}\n")
        stop = {**CODED, "SLUICE_FAILPOINT": "load.after_edits=stop"}
        process = self.start("load", "G", "K=K.csv", "--workers", "1", env=stop)
        worker = self.stopped_worker(process)
        for words in ("load", "G", "K=other.csv", "--mode", "overwrite"), ("gc", "G", "--keep", "1"):
            other = self.finish(self.start(*words))
            self.assertEqual(other.code, 0, other.err)
        os.kill(worker, signal.SIGCONT)
        self.assertEqual(self.finish(process).code, 0)
        self.done("gc", "G", "--keep", "1")
        self.assert_stored([*self.pairs, (PEOPLE[0], PEOPLE[1])])
        self.clean()

    def test_equal_hashes(self):
        self.environment = {**self.environment, **EQUAL_HASHES}
        self.coded(self.nodes(), self.edges(self.pairs))
        self.assertTrue(self.coded(self.edges(self.pairs)))  # only one key of each hash has a rank, so a probe runs
        self.assertEqual(self.directories(), [])  # no batch could be coded
        self.assert_stored(self.pairs * 2)
        dangling = self.edges([*self.pairs, (PEOPLE[0], "person/")])
        self.assertIn("K.csv:702", self.refused(4, "load", "G", dangling, env=CODED).err)
        self.clean()

    def test_loads_that_keep_text(self):
        self.load(self.nodes())
        for words in ("--dry-run",), ("--on-error", "skip"), ("--no-compress",):
            ran_probe = self.coded(self.edges(self.pairs), *words)
            self.assertTrue(ran_probe or "skip" in words)  # that has a phase for each rule
            self.assertEqual(self.directories(), [])
        self.assert_stored(self.pairs * 2)

    def test_a_first_upsert_or_sync_has_a_directory(self):
        visits = self.some_pairs(PEOPLE, PLACES)
        for mode in "upsert", "sync":
            with self.subTest(mode=mode):
                shutil.rmtree(self.path("G"))
                self.init(SCHEMA)
                self.load(self.nodes("Q", PLACES))
                words = self.nodes(), self.edges([*visits, ("nobody", PLACES[0])], "L"), "--mode", mode
                self.assertIn("L.csv:702", self.refused(4, "load", "G", *words, env=CODED).err)
                self.done("gc", "G")
                self.coded(self.nodes(), self.edges(visits, "L"), "--mode", mode)
                self.assertEqual(len(self.directories()), 2)
                self.coded(self.nodes(), self.edges(visits[::-1], "L"), "--mode", mode)
                self.assertEqual(len(self.directories()), 2)
                self.assert_stored(visits, "L")
                self.clean()

    def test_a_first_upsert_meets_a_concurrent_delete(self):
        self.load(self.nodes(), self.nodes("Q", PLACES))
        edges = self.edges([*self.some_pairs(PEOPLE[:-1], PLACES), (PEOPLE[-1], PLACES[0])], "L")
        stop = {**CODED, "SLUICE_FAILPOINT": "load.after_edits=stop"}
        process = self.start("load", "G", edges, "--mode", "upsert", "--workers", "1", env=stop)
        worker = self.stopped_worker(process)
        self.delete(PEOPLE[-1])
        os.kill(worker, signal.SIGCONT)
        self.assertIn("L.csv:702", self.finish(process).err)
        self.assert_stored([], "L")

    def test_an_import_has_a_directory(self):
        self.nodes()
        self.edges(self.pairs)
        self.done("import", "G", "P=P.csv", "K=K.csv", env=CODED)
        self.assertEqual(len(self.directories()), 1)
        self.assert_stored(self.pairs)
        self.clean()

    def test_a_load_by_label_has_a_directory(self):
        self.nodes()
        self.edges(self.pairs)
        self.done("load", "G", ":P=P.csv", ":K=K.csv", env={**CODED, "SLUICE_TEST_BY_LABEL": "1"})
        self.assertEqual(len(self.directories()), 1)
        self.assert_stored(self.pairs)
        self.clean()

    def test_an_upsert_of_a_few_linked_rows_follows_an_import(self):
        def write_orders(name, orders):
            self.write(name, "id,person_id\n" + "".join(f"{order},{person}\n" for order, person in orders.items()))

        orders = {order: self.dice.randrange(299) for order in range(400)}
        changes = {1: orders[1], 2: 299, 400: 0}
        self.nodes("person", range(300))
        write_orders("orders.csv", orders)
        os.mkdir(self.path("b"))
        write_orders("b/orders.csv", changes)
        self.done("import", "linked", "person.csv", "orders.csv", "--link", "orders.person_id=person", env=CODED)
        self.done("import", "linked", "b/orders.csv", "--mode", "upsert", env={**CODED, "SLUICE_TEST_STORED": "probe"})
        statement = "MATCH (o:orders)-->(p:person) RETURN o.id AS o, p.id AS p"
        links = self.done("query", "linked", statement, "--json").lines
        self.assertEqual(sorted((link["o"], link["p"]) for link in links), sorted((orders | changes).items()))
        self.clean("linked")

    def test_few_compressed_edges_have_no_directory(self):
        self.environment.pop("SLUICE_TEST_PACK", None)
        self.load(self.nodes(), self.edges(self.pairs), "--compress")
        self.done("optimize", "G", "--compress")
        self.assertEqual(self.directories(), [])
        self.load(self.edges(self.pairs * 2), "--compress")
        self.assertEqual(len(self.directories()), 1)
        self.assert_stored(self.pairs * 3)

    def test_a_load_survives_the_death_of_any_worker(self):
        points = ["keys.after_directory=kill", *(f"load.after_task_result=kill@{n}" for n in range(2, 19, 3))]
        for number, point in enumerate([*points, "load.after_edits=kill"]):
            with self.subTest(point=point):
                people = [*PEOPLE, f"new {number}"]
                words = self.nodes(keys=people), self.edges(self.pairs[number:]), "--mode", "overwrite"
                self.coded(*words, "--workers", "2", env={"SLUICE_FAILPOINT": point})
                self.assertIn(" kill\n", self.read("trace"))
                self.assert_stored(self.pairs[number:])
        self.done("gc", "G", "--keep", "1")
        self.assertEqual(len(self.directories()), 1)
        self.clean()

    def test_the_directory_of_a_killed_load_is_collected(self):
        words = "load", "G", self.nodes(), self.edges(self.pairs)
        killed = self.run_program(*words, env={**CODED, "SLUICE_FAILPOINT": "keys.after_directory=killpool"})
        self.assertEqual((killed.code, len(self.directories())), (-signal.SIGKILL, 1))
        self.assert_stored([])
        self.done("gc", "G")
        self.assertEqual(self.directories(), [])
        self.clean()


if __name__ == "__main__":
    main()
