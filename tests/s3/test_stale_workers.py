"""The workers of a job have read ROOT before the schema changes on another machine. (A backup from S3 has none.)"""

import copy
import os
import signal
from typing import Any

from s3.graphs import SCHEMA, GraphTest, insert
from support.program import main

INPUTS, ROWS = 8, 20


class StaleWorkers(GraphTest):
    def across_a_schema_change(self, failpoint: str, *words: str, **variables: str) -> Any:
        """Adds a property while the command, which has three workers, is stopped. Returns the command's document."""
        schema: Any = copy.deepcopy(SCHEMA)
        schema["nodes"]["P"]["properties"]["added"] = "int64?"
        environment = self.elsewhere(SLUICE_FAILPOINT=failpoint + "=stop", SLUICE_WORKERS="3", **variables)
        process = self.start(*words, "--json", env=environment)
        stopped = self.stopped_process(process)
        self.beside("schema", "apply", self.graph, self.write("added.json", schema))
        os.kill(stopped, signal.SIGCONT)
        result = self.finish(process)
        self.assertEqual(result.code, 0, result.out + result.err)
        self.clean(self.graph)
        return result.document

    def inputs(self) -> list[str]:
        self.environment["SLUICE_TEST_TASK_INPUTS"] = "1"  # a fragment for each file
        return [self.people(ROWS * i, ROWS) for i in range(INPUTS)]

    def test_a_load_stages_its_rows_again(self) -> None:
        self.across_a_schema_change("prepare.after_plan", "load", self.graph, *self.inputs())
        self.assertEqual(self.ids(), list(range(INPUTS * ROWS)))

    def test_an_overwrite_stages_its_rows_again(self) -> None:
        self.load(self.people(1000, 1), graph=self.graph)
        self.across_a_schema_change("prepare.after_plan", "load", self.graph, *self.inputs(), "--mode", "overwrite")
        self.assertEqual(self.ids(), list(range(INPUTS * ROWS)))

    def maintain(self, command: str) -> None:
        self.load(*self.inputs(), self.links(0, 10), self.links(10, 10), graph=self.graph)
        self.assertIsNotNone(self.across_a_schema_change("maintain.after_edits", command, self.graph)["commit"])
        self.assertEqual(self.ids(), list(range(INPUTS * ROWS)))

    def test_optimize_plans_again(self) -> None:
        self.maintain("optimize")

    def test_index_plans_again(self) -> None:
        self.maintain("index")

    def test_a_large_mutation_plans_again(self) -> None:
        records = self.records(*map(insert, range(40)))
        self.across_a_schema_change("worker.after_start", "mutate", self.graph, records, SLUICE_TEST_BULK="1")
        self.assertEqual(self.ids(), list(range(40)))

    def test_a_merge_plans_again(self) -> None:
        self.load(self.people(0, 10), graph=self.graph)
        self.done("branch", "create", self.graph, "b")
        self.load(self.people(10, 10), self.links(0, 5), "--branch", "b", graph=self.graph)
        self.load(self.people(20, 10), self.links(20, 5), graph=self.graph)
        self.across_a_schema_change("worker.after_start", "merge", self.graph, "b", SLUICE_TEST_BULK="1")
        self.assertEqual(self.ids(), list(range(30)))

    def test_verify_finds_no_damage(self) -> None:
        self.load(*self.inputs(), graph=self.graph)
        report = self.across_a_schema_change("worker.after_start", "verify", self.graph, SLUICE_TEST_BULK="1")
        self.assertEqual(report["problems"], [])


if __name__ == "__main__":
    main()
