#!/usr/bin/env python3
"""Schema changes that rewrite rows, and loads that evolve the schema: in the pool, killed, and beside other writers."""

import copy
import json
import os
import signal
from typing import Any

from support.program import ProgramTest, main

SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64", "code": "string"}}},
    "edges": {"K": {"from": "P", "to": "P", "properties": {}}},
}
NEWER = copy.deepcopy(SCHEMA)
NEWER["nodes"]["P"] = {
    "key": "code",
    "properties": {"id": "int64", "code": "int64", "note": {"type": "string", "default": "n"}},
}
BULK = {"SLUICE_TEST_BULK": "1"}
APPLY = ("schema", "apply", "G", "new.json", "--json", "--workers", "2", "--memory", "256M")


class Rewrite(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.init(SCHEMA)
        self.write("new.json", NEWER)
        self.load(
            "P=" + self.write("p.csv", "id,code\n1,10\n2,20\n3,30\n"),
            "K=" + self.write("k.csv", "from,to\n1,2\n2,3\n"),
            "--compress",
        )

    def beside(self, *words: str, **options: Any) -> str:
        """Runs a command while another one is stopped."""
        result = self.finish(self.start(*words, **options))
        self.assertEqual(result.code, 0, result.err)
        return result.out

    def mutate(self, *changes: dict) -> None:
        self.beside("mutate", "G", self.write("m.jsonl", "".join(json.dumps(each) + "\n" for each in changes)))

    def state(self) -> tuple[list, list]:
        return tuple(sorted(tuple(row.values()) for row in self.rows(name)) for name in "PK")

    def fragments(self) -> int:
        return sum(len(files) for folder, _, files in os.walk(self.path("G/tables")) if folder.endswith("fragments"))

    def test_the_plan_counts_and_checks_the_rows(self) -> None:
        plan = self.done("schema", "plan", "G", "new.json", "--json").document
        self.assertEqual(
            [(step["step"], step["cost"], step["rows"]) for step in plan["steps"][:2]],
            [("change-key", "rewrites rows", 5), ("change-type", "rewrites rows", 3)],
        )
        self.assertIsNone(plan["violation"])
        for code, violation in (
            ("10", 'P 1, P 3 share "10"'),
            ("x", 'P 3: its code, "x", does not convert exactly to int64'),
        ):
            self.mutate({"op": "update", "node": "P", "key": 3, "set": {"code": code}})
            self.assertIn(violation, self.done("schema", "plan", "G", "new.json").out)
        before = self.fragments()
        self.assertIn("does not convert", self.refused(4, *APPLY, env=BULK).err)
        self.assertEqual(self.fragments(), before)

    def test_a_kill_leaves_the_old_rows_or_the_new(self) -> None:
        old = self.state()
        for point in ("load.after_fragment_write=killpool", "schema.after_rewrite=kill"):
            self.assertEqual(
                self.finish(self.start(*APPLY, env={**BULK, "SLUICE_FAILPOINT": point})).code, -signal.SIGKILL
            )
            self.assertEqual(self.state(), old)
        self.done("gc", "G")
        self.assertEqual(self.fragments(), 2)
        killed = self.start(*APPLY, env={**BULK, "SLUICE_FAILPOINT": "load.after_fragment_sync=kill,arm.after=kill"})
        self.assertEqual(self.finish(killed).code, -signal.SIGKILL)
        self.done("recover", "G")
        self.assertEqual(self.state(), ([(1, 10, "n"), (2, 20, "n"), (3, 30, "n")], [(10, 20), (20, 30)]))
        self.clean()

    def test_rows_that_others_write_meanwhile_are_kept(self) -> None:
        rounds = [
            lambda: self.mutate(
                {"op": "update", "node": "P", "key": 1, "set": {"code": "11"}},
                {"op": "insert", "node": "P", "set": {"id": 4, "code": "40"}},
            ),
            lambda: self.mutate(
                {"op": "delete", "node": "P", "key": 3, "detach": True},
                {"op": "update", "node": "P", "key": 1, "set": {"code": "12"}},
                {"op": "insert", "edge": "K", "from": 4, "to": 1},
            ),
            lambda: None,
        ]
        process = self.start(*APPLY, env={"SLUICE_FAILPOINT": "schema.after_rewrite=stop@*"})
        for write in rounds:
            stopped = self.stopped_process(process)
            write()
            os.kill(stopped, signal.SIGCONT)
        self.assertEqual(self.finish(process).code, 0)
        self.assertEqual(self.state(), ([(1, 12, "n"), (2, 20, "n"), (4, 40, "n")], [(12, 20), (40, 12)]))
        self.clean()

    def test_a_tail_that_grows_meanwhile_is_rewritten_with_its_new_rows(self) -> None:
        def insert(key: int) -> dict:
            return {"op": "insert", "node": "P", "set": {"id": key, "code": f"{key}0"}}

        self.mutate(insert(4))
        self.mutate(insert(5))
        process = self.start(*APPLY, env={"SLUICE_FAILPOINT": "schema.after_rewrite=stop@*"})
        for changes in ([insert(6)], [insert(7), {"op": "delete", "node": "P", "key": 5}], []):
            stopped = self.stopped_process(process)
            if changes:
                self.mutate(*changes)
            os.kill(stopped, signal.SIGCONT)
        self.assertEqual(self.finish(process).code, 0)
        nodes = [(key, 10 * key, "n") for key in (1, 2, 3, 4, 6, 7)]
        self.assertEqual(self.state(), (nodes, [(10, 20), (20, 30)]))
        self.clean()

    def test_a_load_evolves_from_the_schema_that_another_writer_has_made(self) -> None:
        self.write("a.csv", "id,code,a\n4,x,1\n")
        process = self.start("load", "G", "P=a.csv", "--evolve", "--ignore-unknown", "--dry-run")
        self.assertNotIn("is added", self.finish(process).out)
        process = self.start("load", "G", "P=a.csv", "--evolve", env={"SLUICE_FAILPOINT": "prepare.after_plan=stop@*"})
        stopped = self.stopped_process(process)
        with open(self.path(self.write("b.csv", "id,code,b\n5,y,true\n")), "rb") as pipe:
            self.assertIn("schema: P.b is added", self.beside("load", "G", "P=-", "--evolve", stdin=pipe))
        os.kill(stopped, signal.SIGCONT)
        os.kill(self.stopped_process(process), signal.SIGCONT)
        self.assertIn("schema: P.a is added", self.finish(process).out)
        self.assertEqual(self.state()[0][3:], [(4, "x", None, 1), (5, "y", True, None)])
        self.clean()


if __name__ == "__main__":
    main()
