"""An import, and a load that evolves the schema, is one write: with concurrent writers, retries and kills."""

import functools
import os
import pathlib
import signal
import subprocess
from collections.abc import Callable
from typing import Any

from support.program import main

import support.package  # noqa: F401
import pyarrow
import pyarrow.parquet
import sluice
from test_evolve import Case

SCHEMA = {
    "nodes": {name: {"key": "id", "properties": {"id": "int64", "n": "int64?"}} for name in "PQ"},
    "edges": {"K": {"from": "P", "to": "P", "properties": {"w": "int64?"}}},
}
ODD = 2**53 + 1


class Writes(Case):
    def filled(self, name: str = "G", **options: Any) -> sluice.Graph:
        graph = self.enterContext(sluice.Graph.create(self.path(name), SCHEMA, **options))
        graph.load({**{type: [{"id": i, "n": i} for i in (1, 2, 3)] for type in "PQ"}, "K": [{"from": 1, "to": 2}]})
        self.addCleanup(lambda: self.assertEqual(graph.verify()["problems"], []))
        return graph

    def values(self, graph: sluice.Graph, type: str, name: str = "n", **place: Any) -> dict[int, Any]:
        return {row["id"]: row[name] for row in graph.to_arrow(type, **place).to_pylist()}

    def launch(self, *words: str, **env: str) -> subprocess.Popen:
        return self.start(*words, "--json", "--workers", "2", env=env)

    def result(self, process: subprocess.Popen) -> dict[str, Any]:
        return self.finish(process).lines[-1]

    def command(self, *words: str) -> dict[str, Any]:
        done = self.result(self.launch(*words))
        self.assertNotIn("error", done)
        return done

    def overtaken(self, words: list[str], other: Callable[[], Any]) -> dict[str, Any]:
        """Runs `other` between the command's first plan and its commit."""
        process = self.launch(*words, SLUICE_FAILPOINT="prepare.after_plan=stop")
        leader = self.stopped_worker(process)
        try:
            other()
        finally:
            os.kill(leader, signal.SIGCONT)
        return self.result(process)


class Concurrent(Writes):
    def test_a_sync_that_adds_a_type_and_rewrites_rows_leaves_its_input(self) -> None:
        graph = self.filled()
        inputs = [f"{type}={self.csv(text, type + '.csv')}" for type, text in
                  (("P", "id,n\n1,1\n2,2.5\n"), ("Q", "id,n\n1,1\n"), ("R", "id\n7\n"))]  # fmt: skip
        done = self.overtaken(
            ["import", "G", *inputs, "--mode", "sync", "--evolve"],
            lambda: graph.load({type: [{"id": 9, "n": 9}] for type in "PQ"}),
        )
        self.assertEqual((self.values(graph, "P"), self.values(graph, "Q")), ({1: 1.0, 2: 2.5}, {1: 1}))
        self.assertEqual((done["rows"], done["deleted"]), ({"P": 1, "Q": 0, "R": 1}, 5))

    def test_imports_that_need_the_same_missing_node_all_commit(self) -> None:
        graph = self.filled()
        for edge, node, nodes in (("K", "P", [1, 2, 3, 7, 8]), ("L", "N", [1, 2, 7, 8])):
            words = ["import", "G", "--create-nodes", "--endpoints", f"{edge}={node},{node}"]
            self.write("a.csv", "from,to\n1,7\n7,8\n")
            self.write("b.csv", "from,to\n2,7\n")
            other = functools.partial(self.command, *words, f"{edge}=b.csv")
            done = self.overtaken([*words, f"{edge}=a.csv", "--op-id", edge], other)
            self.assertEqual((done["rows"][edge], sorted(self.values(graph, node, "id"))), (2, nodes))
        self.write("b.csv", "from,to\n1,9\n")
        taken = self.launch("import", "G", "K=b.csv", "P=" + self.csv("id\n1\n"), "--create-nodes")
        self.assertEqual(self.result(taken)["error"]["code"], "KEY_CONFLICT")

    def test_a_rewrite_takes_in_concurrent_changes(self) -> None:
        graph = self.filled()
        changes = [
            {"op": "update", "node": "P", "key": {"id": 1}, "set": {"n": 10}},
            {"op": "delete", "node": "P", "key": {"id": 3}},
            {"op": "insert", "node": "P", "set": {"id": 4, "n": 4}},
        ]
        words = ["load", "G", "P=" + self.csv("id,n\n2,0.5\n3,1.5\n"), "--mode", "upsert", "--evolve"]
        done = self.overtaken(words, lambda: graph.mutate(changes))
        self.assertEqual(self.values(graph, "P"), {1: 10.0, 2: 0.5, 3: 1.5, 4: 4.0})
        self.assertEqual((done["rows"], done["inserted"], done["updated"]), ({"P": 2}, 1, 1))

    def test_a_row_that_enters_an_empty_type_is_rewritten(self) -> None:
        graph = self.make(SCHEMA)
        words = ["load", "G", "P=" + self.csv("id,n\n2,0.5\n"), "--evolve"]
        self.overtaken(words, lambda: graph.load({"P": [{"id": 1, "n": 1}]}))
        self.assertEqual(self.values(graph, "P"), {1: 1.0, 2: 0.5})

    def test_steps_are_taken_from_the_schema_of_the_winner(self) -> None:
        graph = self.filled()
        words = ["import", "G", "R=" + self.csv("id,x,a\n2,0.5,own\n"), "--evolve"]
        done = self.overtaken(words, lambda: graph.load({"R": [{"id": 1, "b": True, "x": 1}]}, evolve=True))
        self.assertEqual((self.values(graph, "R", "x"), done["rows"]), ({1: 1.0, 2: 0.5}, {"R": 1}))
        steps = {(step["step"], step["property"]) for step in done["schema_changes"]}
        self.assertEqual(steps, {("allow-null", "b"), ("change-type", "x"), ("add-property", "a")})

    def test_the_type_of_the_winner_changes_no_value(self) -> None:
        graph = self.filled()
        for type, own, other, code in (
            ("A", f"id,x\n2,{ODD}\n", "id,x\n1,0.5\n", "CONSTRAINT_TYPE"),
            ("B", "id,x\n2,007\n", "id,x\n1,5\n", "CONSTRAINT_TYPE"),
            ("C", "id,x\n2,1\n", "id,x:ID\n1,5\n", "READ_SET_CHANGED"),
        ):
            done = self.overtaken(
                ["import", "G", f"{type}={self.csv(own)}"],
                functools.partial(self.command, "import", "G", f"{type}={self.csv(other, 'other.csv')}"),
            )
            self.assertEqual((done.get("error", {}).get("code"), graph.count(type)), (code, 1), type)

    def test_parallel_evolves_all_commit(self) -> None:
        graph = self.filled()
        files = [self.csv(f"id,n,c{i}\n{10 + i},{i / 2:g},x\n", f"{i}.csv") for i in range(10)]
        done = list(map(self.result, [self.launch("load", "G", f"P={file}", "--evolve") for file in files]))
        self.assertEqual([each.get("rows") or each for each in done], [{"P": 1}] * 10)
        self.assertEqual(sum(len(each["schema_changes"]) for each in done), 11)
        self.assertEqual(self.values(graph, "P"), {1: 1, 2: 2, 3: 3, **{10 + i: i / 2 for i in range(10)}})

    def test_parallel_imports_all_commit_and_one_creates_the_graph(self) -> None:
        self.filled()
        os.mkdir(self.path("empty"))
        files = [self.csv(f"id,n\n{i},{i}\n", f"{i}.csv") for i in range(4)]
        for name in ("G", "new", "empty"):
            done = list(map(self.result, [self.launch("import", name, f"R={file}") for file in files]))
            self.assertEqual([each.get("rows") or each for each in done], [{"R": 1}] * 4, name)
            with sluice.Graph.open(self.path(name)) as graph:
                self.assertEqual((graph.count("R"), len(graph.branches())), (4, 1))

    def test_gc_spares_a_new_type_and_a_failure_leaves_no_file(self) -> None:
        graph = self.filled()
        done = self.overtaken(["import", "G", "R=" + self.csv("id\n1\n")], lambda: graph.gc(keep=1))
        self.assertEqual((done["rows"], self.values(graph, "R", "id")), ({"R": 1}, {1: 1}))
        before = set(pathlib.Path(self.path("G/tables")).rglob("*.*"))
        failed = self.result(self.launch("import", "G", "S=rows.csv", "R=rows.csv"))
        self.assertEqual(failed["error"]["code"], "KEY_CONFLICT")
        self.assertEqual(set(pathlib.Path(self.path("G/tables")).rglob("*.*")), before)

    def test_a_busy_branch_gets_nothing_staged(self) -> None:
        self.filled(mode="single")
        tables = pathlib.Path(self.path("G/tables"))

        def refused() -> None:
            before = set(tables.rglob("*"))
            done = self.result(self.launch("import", "G", "R=" + self.csv("id\n1\n", "r.csv")))
            self.assertEqual((done["error"]["code"], set(tables.rglob("*"))), ("WRITER_BUSY", before))

        self.overtaken(["load", "G", "P=" + self.csv("id\n9\n")], refused)


class Alone(Writes):
    def test_each_mode_rewrites_in_one_commit(self) -> None:
        for mode, text, expected in (
            ("insert", "4,0.5", {1: 1, 2: 2, 3: 3, 4: 0.5}),
            ("upsert", "2,0.5", {1: 1, 2: 0.5, 3: 3}),
            ("overwrite", "1,0.5\n2,7", {1: 0.5, 2: 7}),
            ("sync", "1,0.5\n2,2", {1: 0.5, 2: 2}),
        ):
            graph = self.filled(mode)
            words = ["load", mode, "P=" + self.csv(f"id,n\n{text}\n"), "--mode", mode, "--evolve"]
            files = set(pathlib.Path(self.path(mode), "tables").rglob("*"))
            dry = self.command(*words, "--dry-run")
            self.assertEqual(files, set(pathlib.Path(self.path(mode), "tables").rglob("*")))
            done = self.command(*words, "--branch", "b", "--create-branch", "--op-id", "x")
            self.assertEqual((dry["rows"], dry["schema_changes"]), (done["rows"], done["schema_changes"]))
            self.assertEqual((len(graph.log(branch="b")), self.values(graph, "P", branch="b")), (3, expected))
            graph.load({"Q": [{"id": 9}]})
            graph.merge("b")
            graph.optimize()
            graph.gc(keep=1)
            self.assertEqual(self.values(graph, "P"), expected)

    def test_rewritten_rows_still_hold_their_keys(self) -> None:
        graph = self.filled()
        data = {"P": self.csv("id,n\n1,0.5\n5,0.5\n"), "K": self.csv("from,to,w\n3,5,0.5\n3,6,1\n", "k.csv")}
        self.assertEqual(self.refusal(graph.load, {"P": data["P"]}, evolve=True).code, "KEY_CONFLICT")
        self.assertEqual(graph.load(data, evolve=True, on_error="skip", index=True).inserted, 2)
        self.assertEqual((graph.count("P"), graph.count("K")), (4, 2))

    def test_an_integer_in_a_list_is_not_rounded(self) -> None:
        for kind, odd in (("list<float64>", ODD), ("list<float32>", 2**24 + 1), ("vector<2>", 2**24 + 1)):
            graph = self.make({"nodes": {"F": {"properties": {"a": kind}}}}, kind[-3:-1].strip("<"))
            for rows in (
                self.csv(f'a\n"[0.5, -{odd}]"\n'),
                self.csv(f"a:double[]\n{odd};1\n", "b.csv"),
                self.csv(f'{{"a": [1e30, {odd}]}}\n', "c.jsonl"),
                pyarrow.table({"a": [[1, odd]]}),
            ):
                self.assertIn(str(odd), self.refusal(graph.load, {"F": rows}, evolve=True).text)
            fit = [self.csv(f'a\n"[{odd + 1}, 0.{odd}]"\n"[{10**30}, 1]"\n'), pyarrow.table({"a": [[2.0**60, 1e30]]})]
            self.assertEqual(graph.load({"F": fit}, evolve=True).inserted, 3)
        parts = [pyarrow.table({"id": [i], "a": [[item]]}) for i, item in enumerate((2.0**60, 3, ODD))]
        self.assertIn(str(ODD), self.refusal(sluice.import_graph, graph, {"N": parts}).text)
        self.assertEqual(sluice.import_graph(graph, {"N": parts[:2]})["inserted"], 2)

    def test_widened_checks_admit_the_stored_rows_and_their_digits(self) -> None:
        checks = {"a": {"max": 0.1}, "b": {"min": 0.7}}
        graph = self.make({"nodes": {"F": {"properties": {"a": "float32", "b": "float32"}, "checks": checks}}})
        graph.load({"F": self.csv("a,b\n0.1,0.7\n")})
        graph.load({"F": self.csv("a,b\n0.0123456789012,1.0123456789012\n0.1,0.7\n")}, evolve=True)
        self.assertEqual(graph.load({"F": graph.to_arrow("F").select(["a", "b"])}).inserted, 3)
        self.assertEqual(self.refusal(graph.load, {"F": self.csv("a,b\n0.1001,1\n")}).code, "CONSTRAINT_CHECK")

    def test_a_retry_gets_the_first_receipt(self) -> None:
        requests = (
            ["import", "R=" + self.csv("id,x\n1,a\n", "r.csv")],
            ["import", "R=r.csv", "--branch", "b", "--create-branch"],
            ["import", "K=" + self.csv("from,to\n1,8\n", "k.csv"), "--create-nodes"],
            ["load", "Q=" + self.csv("id,n\n7,0.5\n", "q.csv"), "--evolve"],
        )
        for number, (verb, *rest) in enumerate(requests):
            graph = self.filled(f"G{number}")
            words = [verb, f"G{number}", *rest, "--op-id", "x", "--if-head", graph.log()[0].commit]
            first, again = self.command(*words), self.command(*words)
            self.assertEqual((again["repeated"], again["commit"]), (True, first["commit"]))
            self.assertLessEqual(again["rows"].items(), first["rows"].items())
            for name in "ZR":
                graph.apply_schema({"nodes": {name: {"key": "k", "properties": {"k": "date"}}}}, allow_data_loss=True)
            self.assertEqual(self.command(*words)["commit"], first["commit"])
            other = self.result(self.launch(*words, "--null", "none"))
            self.assertEqual(other["error"]["code"], "IDEMPOTENCY_CONFLICT")

    def test_the_import_that_created_the_graph_is_retried_from_another_path(self) -> None:
        first, again = (
            self.command("import", "G", "K=" + self.csv("from,to\n1,2\n", name), "--op-id", "x")
            for name in ("a.csv", "b.csv")
        )
        self.assertEqual((again["repeated"], again["commit"]), (True, first["commit"]))

    def test_a_kill_leaves_the_old_or_the_new_graph(self) -> None:
        inputs = ["P=" + self.csv("id,n\n4,0.5\n"), "R=" + self.csv("id\n1\n", "r.csv")]
        for point, committed in (("schema.after_rewrite", False), ("publish.after_log_record_sync", True)):
            for action in ("kill", "killpool"):  # after the first, another worker leads
                graph = self.filled(point + action)
                words = ["import", point + action, *inputs, "--evolve", "--op-id", "x"]
                self.finish(self.launch(*words, SLUICE_FAILPOINT=f"{point}={action}"))
                new = committed or action == "kill"
                self.assertEqual((graph.count("P"), "R" in graph.schema()["nodes"]), (3 + new, new))
                done = self.command(*words)
                self.assertEqual((done["repeated"], done["rows"], len(graph.branches())), (new, {"P": 1, "R": 1}, 1))


class Integers(Writes):
    def test_evolving_rounds_none(self) -> None:
        graph = self.filled()
        for data in (
            self.csv(f"id,n\n4,{ODD}\n5,2.5\n", "a.csv"),
            self.csv(f"id,n\n4,2.5\n5,-{ODD}\n", "b.csv"),
            self.csv("id,n\n4,2.5\n5,1234567890123456800\n", "c.csv"),
            self.csv(f'{{"id": 4, "n": {ODD}}}\n{{"id": 5, "n": 2.5}}\n', "d.jsonl"),
            [pyarrow.table({"id": [4], "n": [ODD]}), pyarrow.table({"id": [5], "n": [2.5]})],
            [pyarrow.table({"id": [4], "new": [ODD]}), pyarrow.table({"id": [5], "new": [2.5]})],
            [{"id": 4, "n": ODD}, {"id": 5, "n": 2.5}],
        ):
            with self.subTest(data=data):
                error = self.refusal(graph.load, {"P": data}, evolve=True, dry_run=True)
                self.assertEqual(error.code, "CONSTRAINT_TYPE")
        floats = pyarrow.table({"id": [5, 6], "n": [2.5, 1.2345678901234568e18]})
        graph.load({"P": [self.csv(f"id,n\n4,{2**60}\n"), floats]}, evolve=True)
        self.assertEqual(self.values(graph, "P")[4], 2**60)
        self.assertIn(str(ODD), self.refusal(graph.load, {"P": self.csv(f"id,n\n9,{ODD}\n")}, evolve=True).text)

    def test_inference_rounds_none(self) -> None:
        self.command("import", "G", "P=" + self.csv(f"id,n\n1,{ODD}\n2,2.5\n"))
        with sluice.Graph.open(self.path("G")) as graph:
            self.assertEqual(self.values(graph, "P"), {1: str(ODD), 2: "2.5"})
        for id, value in enumerate((ODD, 2.5)):
            pyarrow.parquet.write_table(pyarrow.table({"id": [id], "n": [value]}), self.path(f"{id}.parquet"))
        done = self.result(self.launch("import", "H", "P=0.parquet", "P=1.parquet"))
        self.assertEqual(done["error"]["code"], "CONSTRAINT_TYPE")


if __name__ == "__main__":
    main()
