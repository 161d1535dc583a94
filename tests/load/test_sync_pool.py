"""load --mode sync in a pool: against a model beside writers and kills, and which commits restart its plan."""

import os
import random
import signal
from typing import Any

from load.test_sync import SCHEMA, Row, Tables, changes, next_dump, text
from support.program import ProgramTest, main, seed_of_run

import support.package  # noqa: F401

import sluice  # noqa: E402

SMALL = {"SLUICE_TEST_CHUNK": "2000", "SLUICE_TEST_SLICE": "25"}


class Pool(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.graph = sluice.Graph.create(self.path("G"), SCHEMA)
        self.addCleanup(self.graph.close)

    def words(self, tables: Tables, *flags: str) -> tuple[str, ...]:
        files = ["%s=%s" % (name, self.write(name + ".jsonl", "".join(text(row) + "\n" for row in rows)))
                 for name, rows in tables.items()]
        return ("load", "G", *files, "--mode", "sync", "--max-deleted", "100%", "--json", *flags)

    def stored(self) -> Tables:
        return {name: [{k: v for k, v in row.items() if k != "_row_id"}
                       for row in self.graph.to_arrow(name).to_pylist()] for name in "NCLEK"}

    def race(self, words: tuple[str, ...], rival: Row) -> Any:
        """`rival` commits after the first plan."""
        trace = self.path(self.write("trace", ""))
        env = {"SLUICE_FAILPOINT": "load.after_edits=stop@1", "SLUICE_FAILPOINT_TRACE": trace, **SMALL}
        process = self.start(*words, "--workers", "1", env=env)
        worker = self.stopped_worker(process)
        try:
            self.graph.mutate([rival])
            self.before = self.stored()
        finally:
            os.kill(worker, signal.SIGCONT)
        return self.finish(process)

    def plans(self) -> int:
        """Of the last race."""
        return self.read("trace").count("prepare.after_pin ")

    def test_against_a_model(self) -> None:
        chance = random.Random(seed_of_run())
        model = next_dump(chance, dict.fromkeys("NCLEK", []), None)
        self.done(*self.words(model))
        events = ["insert", "keyless", "edge", "update", "delete", "load.after_fragment_write=kill@3",
                  "load.after_task_result=kill@9", "load.after_task_result=kill@17", "load.after_edits=kill@1",
                  "load.after_task_result=killpool@12", "arm.after=killpool@1"]
        events *= 8 if os.environ.get("SLUICE_LONG") else 1
        for night, event in enumerate(chance.sample(events, len(events))):
            new, node = next_dump(chance, model, None), chance.choice(model["N"])["id"]
            words = self.words(new, "--op-id", "5d1c1c0e-8a3b-4c52-9a55-%012d" % night)
            rivals: dict[str, Row] = {
                "insert": {"op": "insert", "node": "N", "set": {"id": 1000, "day": 0}},
                "keyless": {"op": "insert", "node": "L", "set": chance.choice(new["L"])},
                "edge": {"op": "insert", "edge": "E", "from": node, "to": node, "set": {"day": 9}},
                "update": {"op": "update", "node": "N", "key": node, "set": {"day": 9}},
                "delete": {"op": "delete", "node": "N", "key": node, "detach": True}}
            self.before = model
            if event in rivals:
                result = self.race(words, rivals[event])
            else:
                result = self.run_program(*words, "--workers", "2", "--memory", "128M",
                                          env={"SLUICE_FAILPOINT": event, **SMALL})
            if "killpool" in event:
                self.assertEqual((result.code, changes(model, self.stored())), (-9, (0, 0, 0)))
                result = self.run_program(*words, env=SMALL)
            self.assertEqual(result.code, 0, event + result.out)
            counts = tuple(result.document[name] for name in ("inserted", "updated", "deleted"))
            self.assertEqual((counts, changes(new, self.stored())), (changes(self.before, new), (0, 0, 0)), event)
            model = new
        self.done("gc", "G")
        self.clean()

    def test_writers_beside_a_filter(self) -> None:
        def update(key: int, **values: Any) -> Row:
            return {"op": "update", "node": "N", "key": key, "set": values}

        old = [{"id": i, "day": i // 3, "mail": None, "x": None} for i in range(5)]
        new = [old[0], {**old[1], "x": 1.0}]
        edge = {"op": "insert", "edge": "E", "from": 2, "to": 3, "set": {"day": 0}}
        for rival, flags, restarts, others in (
            (update(4, x=2.0), (), False, [3, 4]), (update(0, x=2.0), (), True, [3, 4]),
            (update(4, day=0), (), True, [3]), (update(2, day=1), (), True, [2, 3, 4]),
            (edge, ("--detach",), True, [3, 4]),
            ({"op": "insert", "node": "N", "set": {"id": 9, "day": 0}}, (), True, [3, 4]),
            ({"op": "insert", "node": "L", "set": {"day": 0}}, (), False, [3, 4])):
            self.graph.load({"N": old}, mode="sync", workers=0)
            result = self.race(self.words({"N": new}, "--where", "day = 0", *flags), rival)
            self.assertEqual(result.code, 0, result.out)
            self.assertEqual(self.plans() > 1, restarts, rival)
            stored = self.stored()
            self.assertCountEqual([row for row in stored["N"] if row["day"] == 0], new)
            self.assertCountEqual([row["id"] for row in stored["N"] if row["day"] != 0], others)
            self.assertEqual(stored["E"], [])
        self.graph.load({"N": old}, mode="sync", workers=0)
        self.assertEqual(self.race(self.words({"N": new}, "--where", "day = 0"), edge).error["code"],
                         "CONSTRAINT_ENDPOINT")

    def test_a_delete_by_endpoints_meets_a_new_parallel_edge(self) -> None:
        edge = {"op": "insert", "edge": "E", "from": 1, "to": 1, "set": {"day": 0}}
        self.graph.mutate([{"op": "insert", "node": "N", "set": {"id": 1, "day": 0}}, edge])
        self.write("E.csv", "from,to\n1,1\n")
        result = self.race(("load", "G", "E=E.csv", "--mode", "delete", "--json"), edge)
        self.assertEqual((result.document["deleted"], self.stored()["E"]), (2, []))


if __name__ == "__main__":
    main()
