"""A load of few rows into many tables stages no files, and does what staging does."""

import contextlib
import glob
import json
import os
import random
import shutil
import signal
import time
from typing import Any

from support.program import SANITIZED, TIMEOUT, ProgramTest, descendants, main, process_state, seed_of_run

LABELS, NODES = 6, 240
CONTENT = ("MATCH (a) OPTIONAL MATCH (a)-[r]->(b) "
           "RETURN labels(a) AS l, properties(a) AS a, type(r) AS t, properties(r) AS r, b.k AS b")
WIDE, STAGED = {"SLUICE_TEST_WIDE_TABLES": "1"}, {"SLUICE_TEST_WIDE_TABLES": "99999"}


class WideLoads(ProgramTest):  # type: ignore[misc]
    def setUp(self) -> None:
        super().setUp()
        self.environment.update(SLUICE_TEST_LARGE_SCHEMAS="1", SLUICE_TEST_OWN_TYPES=str(LABELS))
        self.done("init", "G", "--open")
        for label in range(LABELS):
            self.done("query", "G", f"CREATE CONSTRAINT FOR (n:L{label}) REQUIRE n.k IS UNIQUE")
        self.load(*(self.source(f"L{i}", [{"k": k} for k in range(i, NODES, LABELS)]) for i in range(LABELS)))

    def source(self, name: str, rows: list[dict[str, object]]) -> str:
        return f":{name}={self.write(name + '.jsonl', ''.join(json.dumps(row) + chr(10) for row in rows))}"

    def facts(self, graph: str, branch: str = "main") -> list[str]:
        lines = self.done("query", graph, CONTENT, "--json", "--branch", branch).lines
        return sorted(json.dumps(line, sort_keys=True) for line in lines)

    def edges(self, branch: str = "main") -> int:
        return sum('"b": null' not in fact for fact in self.facts("G", branch))

    def dense(self) -> list[str]:
        return [self.source(f"R{i}", [{"from.k": k, "to.k": k // LABELS} for k in range(i, NODES, 5)])
                for i in range(5)]

    def test_no_mode_but_an_overwrite_stages_a_file(self) -> None:
        bad = self.source("S", [{"from.k": 0, "to.k": 1}, {"from.k": 0, "to.k": -1}])
        again = ":R0=" + self.write("again.csv", "from.k,to.k\n0,0\n")
        mixed = self.source("L0", [{"k": 0, "v": 1}, {"k": LABELS, "v": 0.5}])
        for words, count in (((), NODES), (("--mode", "upsert"), NODES),
                             (("--mode", "upsert", "--dry-run"), NODES), (("--mode", "sync"), NODES),
                             ((mixed, "--mode", "upsert"), NODES),
                             ((again, "--mode", "delete"), 0),
                             ((bad, "--on-error", "skip"), NODES + 1),
                             (("--branch", "new", "--create-branch"), NODES + 1)):
            writer = self.start("load", "G", *self.dense(), *words, env={"SLUICE_FAILPOINT": "prepare.after_plan=stop"})
            stopped = self.stopped_process(writer)
            staged = len(glob.glob(self.path("G/tables/*")))
            os.kill(stopped, signal.SIGCONT)
            self.assertEqual((self.finish(writer).code, staged, self.edges()), (0, 0, count), words)
        self.assertEqual(self.edges("new"), 2 * NODES + 1)
        self.clean()

    def test_one_large_table_among_them(self) -> None:
        large: list[dict[str, object]] = [{"from.k": 0, "to.k": 1, "s": f"{i:0999}"} for i in range(80)]
        self.load(*self.dense(), self.source("S", large), "--branch", "new", "--create-branch")
        self.load(*self.dense(), self.source("S", [*large, {"from.k": -1}]), "--on-error", "skip")
        self.load(*self.dense(), self.source("S", large))
        self.assertEqual((self.edges("new"), self.edges()), (NODES + 80, 2 * (NODES + 80)))
        self.clean()

    def test_a_generated_operation_id_can_be_retried(self) -> None:
        for env in (WIDE, STAGED):
            words = ["load", "G", self.source("S", [{"from.k": 0, "to.k": 1}]), "--json"]
            first = self.done(*words, env=env).document
            again = self.done(*words, "--op-id", first["operation_id"], env=env).document
            self.assertEqual((again["commit"], again["repeated"]), (first["commit"], True))

    def test_only_a_file_without_any_good_row_gets_a_warning(self) -> None:
        rows: list[dict[str, object]] = [{"from.k": k, "to.k": 1, "_id": k} for k in range(1, 5)]  # a table each
        bad = [{**row, "to.k": -1} for row in rows]
        notes = self.done("load", "G", self.source("S", [bad[0], rows[1]]), self.source("T", bad[:1:-1]),
                          "--on-error", "skip", "--allow", "file-empty").err
        self.assertEqual(notes.count("no row of"), 1, notes)
        self.assertIn("all 2 are bad; the first is T.jsonl:1", notes)

    def test_a_new_name_with_only_bad_rows(self) -> None:
        edges, nodes = self.source("S", [{"from.k": 0, "to.k": -1}]), ":N=" + self.write("n.csv", "a,b\n1,2,3\n")
        good = self.source("T", [{"from.k": 0, "to.k": 1}])
        self.done("init", "H", "--open")
        for graph, mode, words, env in (("G", "overwrite", [edges, nodes, good], STAGED),
                                        ("G", "insert", [edges], WIDE),
                                        ("G", "upsert", [nodes, edges, good], WIDE), ("G", "upsert", [nodes], STAGED),
                                        ("G", "overwrite", [nodes], STAGED), ("H", "insert", [edges], STAGED)):
            ended = self.done("load", graph, *words, "--mode", mode, "--on-error", "skip", "--rejects", "bad",
                              "--allow", "file-empty", env=env)
            bad = len(set(words) - {good})
            self.assertEqual((ended.err.count("no row of"), len(self.read("bad").splitlines())), (bad, bad), words)
        self.assertEqual((len(self.facts("G")), self.edges()), (NODES, 1))
        self.clean()

    def test_short_lines_of_large_rows_keep_the_memory_limit(self) -> None:
        text = {"type": "string", "default": "x" * 4000}
        columns = {"k": "int64", **{f"s{i}": text for i in range(8)}}
        self.init({"open": True, "nodes": {"D": {"key": "k", "properties": columns}}}, "H")
        writer = self.start("load", "H", self.source("D", [{"k": k} for k in range(1500)]), "--memory", "256M",
                            "--dry-run", env={**WIDE, "SLUICE_FAILPOINT": "prepare.after_plan=stop"})
        self.stopped_process(writer)
        held = self.read(f"/proc/{writer.pid}/status").partition("RssAnon:")[2].split()[0]
        self.assertEqual(self.resume(writer).code, 0)
        self.assertTrue(SANITIZED or int(held) < 40_000, held)

    def test_a_sync_guards_nodes_and_edges(self) -> None:
        self.load(*self.dense())
        nodes = self.source("L0", [{"k": k} for k in range(0, NODES, LABELS) if k != 120])
        for words in ([nodes, *self.dense()], [nodes, *self.dense(), "--detach"], [nodes, *self.dense()[1:]],
                      [nodes, "--detach", "--max-deleted", "1"], [nodes, "--detach", "--max-deleted", "1%"],
                      [f":R0={self.write('empty.csv', 'from,to')}"]):
            ended = self.run_program("load", "G", *words, "--mode", "sync", "--json", env=WIDE)
            self.assertIn(ended.error["code"], ("CONSTRAINT_ENDPOINT", "CONSTRAINT_CHECK"), words)
            staged = self.run_program("load", "G", *words, "--mode", "sync", "--json", env=STAGED)
            self.assertEqual({**ended.error, "operation_id": ""}, {**staged.error, "operation_id": ""})
        self.done("load", "G", nodes, *self.dense()[1:], "--mode", "sync", "--detach", env=WIDE)
        self.assertEqual(self.edges(), NODES - 1)
        self.clean()

    def test_endpoints_that_exceed_the_memory_limit(self) -> None:
        keys = range(1000, 1400)
        self.load(self.source("L0", [{"k": k, "s": "x" * 200_000} for k in keys]), "--compress")
        edges = self.source("S", [{"from.k": k, "to.k": 1} for k in keys])
        traced = {**WIDE, "SLUICE_FAILPOINT_TRACE": self.path(self.write("trace", ""))}
        loaded = self.done("load", "G", edges, "--memory", "128M", "--json", env=traced)
        self.assertEqual(loaded.document["inserted"], len(keys))
        self.assertTrue(SANITIZED or "load.before_key_check" in self.read("trace"), "the rows were not staged")

    def test_a_share_of_deleted_rows_is_that_of_the_name(self) -> None:
        rows: list[dict[str, object]] = [{"from.k": k, "to.k": k} for k in range(5)]
        self.load(self.source("S", rows), self.source("X", [{"_id": 1}]))
        self.done("query", "G", "CREATE (:L0:X {k: -1})")
        for source, less, enough, text in (
                (self.source("S", rows[1:]), "19%", "20%", "1 of 5 rows of :S"),
                (self.source("X", [{"_id": 1}]), "49%", "50%", "1 of 2 rows of :X")):
            words = ["load", "G", source, "--mode", "sync", "--max-deleted"]
            self.assertIn(text, self.run_program(*words, less).err)
            self.assertEqual(self.done(*words, enough, "--json").document["deleted"], 1)

    def test_a_sync_undoes_a_concurrent_update(self) -> None:
        self.load(*self.dense(), self.source("S", [{"from.k": k, "to.k": k, "w": 1} for k in (0, 1)]))
        edges = self.source("S", [{"from.k": k, "to.k": k, "w": k} for k in (0, 1)])
        writer = self.start("load", "G", *self.dense(), edges, "--mode", "sync",
                            env={"SLUICE_FAILPOINT": "prepare.after_plan=stop"})
        self.stopped_process(writer)
        self.assertEqual(self.finish(self.start("query", "G", "MATCH ({k: 1})-[r:S]->() SET r.w = 9")).code, 0)
        self.assertEqual(self.resume(writer).code, 0)
        self.assertEqual(self.done("query", "G", "MATCH ()-[r:S]->() RETURN sum(r.w) AS w", "--json").lines, [{"w": 1}])

    def test_a_killed_load_is_atomic_and_commits_once(self) -> None:
        for i, (point, branch) in enumerate((("arm.after", "new"), ("prepare.after_plan", "main"))):
            words = ["load", "G", *self.dense(), "--branch", branch, *["--create-branch"] * (branch == "new"),
                     "--op-id", f"00000000-0000-4000-8000-00000000000{i}"]
            writer = self.start(*words, env={"SLUICE_FAILPOINT": point + "=stop"})
            for pid in dict.fromkeys([writer.pid, self.stopped_process(writer)]):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            self.finish(writer)
            self.done("recover", "G")
            self.assertEqual(self.edges(), 0)
            for _ in range(2):
                self.done(*words)
                self.assertEqual(self.edges(branch), NODES)
        self.done("gc", "G")
        self.clean()

    def test_a_killed_sync_is_atomic_and_commits_once(self) -> None:
        self.load(*self.dense(), self.source("S", [{"from.k": k, "to.k": k} for k in range(3)]))
        words = ["load", "G", *self.dense(), self.source("S", [{"from.k": 0, "to.k": 0, "w": 1}]), "--mode", "sync",
                 "--op-id", "00000000-0000-4000-8000-000000000001"]
        before = self.facts("G")
        writer = self.start(*words, env={"SLUICE_FAILPOINT": "prepare.after_plan=stop"})
        for pid in dict.fromkeys([writer.pid, self.stopped_process(writer)]):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        self.finish(writer)
        self.assertEqual(self.facts("G"), before)
        self.assertEqual([self.done(*words, "--json").document["deleted"] for _ in range(2)], [2, 2])
        self.assertEqual(self.edges(), NODES + 1)
        self.clean()

    def test_other_writers_lose_nothing(self) -> None:
        self.load(*self.dense(), self.source("S", [{"from.k": k, "to.k": k, "w": k or "text", "x": 0} for k in (0, 6)]))
        update, create = "MATCH ({k: 0})-[r:S]->() SET r.x = r.x + 1", "MATCH (a:L0 {k: 0}) CREATE (a)-[:R1]->(a)"
        for mode, statement, fails, total in (("upsert", update, False, 1), ("overwrite", update, True, 2),
                                              ("sync", create, False, 0)):
            writer = self.start("load", "G", self.source("S", [{"from.k": 0, "to.k": 0, "w": mode}]), "--mode", mode,
                                "--allow=values-removed", env={**WIDE, "SLUICE_FAILPOINT": "prepare.after_plan=stop"})
            self.stopped_process(writer)
            self.assertEqual(self.finish(self.start("query", "G", statement)).code, 0)
            self.assertEqual(self.resume(writer).code != 0, fails, mode)
            self.assertEqual(self.done("query", "G", "MATCH ()-[r:S]->() RETURN sum(r.x) AS x", "--json").lines,
                             [{"x": total}], mode)
        self.assertEqual(self.edges(), NODES + 2)

    def test_an_endpoint_that_is_deleted_meanwhile_is_skipped(self) -> None:
        self.load(*self.dense())
        writer = self.start("load", "G", *self.dense(), "--on-error", "skip",
                            env={"SLUICE_FAILPOINT": "prepare.after_plan=stop"})
        self.stopped_process(writer)
        self.assertEqual(self.finish(self.start("query", "G", "MATCH (a:L0 {k: 120}) DETACH DELETE a")).code, 0)
        self.assertEqual(self.resume(writer).code, 0)
        self.assertEqual(self.edges(), 2 * (NODES - 1))
        self.clean()

    def resume(self, writer: Any) -> Any:
        """Each new process of the load stops again. Only stopped processes are continued: SIGCONT would discard the
        SIGSTOP with which LeakSanitizer suspends an exiting process, and that process would never exit."""
        deadline = time.monotonic() + TIMEOUT
        while writer.poll() is None and time.monotonic() < deadline:
            for pid in [writer.pid, *descendants(writer.pid)]:
                if process_state(pid) == "T":
                    with contextlib.suppress(ProcessLookupError):
                        os.kill(pid, signal.SIGCONT)
            time.sleep(0.01)
        return self.finish(writer)

    def outcome(self, graph: str, words: list[str], env: dict[str, str]) -> object:
        self.write("rejects", "")
        ended = self.run_program("load", graph, *words, "--json", env=env)
        answer = ended.error if ended.code else ended.document
        kept = {name: answer.get(name)
                for name in ("code", "message", "rows", "inserted", "updated", "deleted", "rejected", "emptied")}
        return ended.code, kept, ended.err.count("warning"), self.read("rejects"), self.facts(graph)

    def test_results_equal_those_of_staging(self) -> None:
        dice = random.Random(seed_of_run())
        shutil.copytree(self.path("G"), self.path("S"))

        def values(mixed: bool) -> dict[str, object]:
            choices: dict[str, list[object]] = {"i": [1, 2, None], "s": ["", 'a,"b"\n', "nul\0"][:2 + mixed],
                                                "f": [0.0, -0.0, "text"][:2 + mixed],
                                                "b": [True, False], "l": [[1], [2, 3]]}
            return {name: dice.choice(some) for name, some in choices.items() if dice.random() < 0.5}

        for step in range(40 if os.environ.get("SLUICE_LONG") else 10):
            mode = dice.choice(["insert", "upsert", "upsert", "delete", "sync", "sync"])
            skips, mixed = dice.random() < 0.5 and mode != "sync", step % 3 == 2
            keys = [0, 1, 6, 7] * 2 + [-1] * skips
            words = [self.source(name, [{"from.k": dice.choice(keys), "to.k": dice.choice(keys), **values(mixed)}
                                        for _ in range(4)]) for name in dice.sample("PQRST", 3)]
            nodes = [0, 6, *range(NODES, NODES + 7)]
            if dice.random() < 0.4:
                words.append(self.source(dice.choice(["L0", "L0:X", "L2"]),
                                         [{"k": k, **values(mixed)} for k in dice.choices(nodes, k=3)]))
            words += ["--mode", mode, *["--on-error", "skip", "--rejects", "rejects"] * skips]
            if mode == "sync":
                words += dice.choice([[], [], ["--detach"], ["--keep", "i"], ["--max-deleted", "3"]])
            words += ["--dry-run"] * (dice.random() < 0.15)
            self.assertEqual(self.outcome("G", words, WIDE), self.outcome("S", words, STAGED), words)
        self.clean()


if __name__ == "__main__":
    main()
