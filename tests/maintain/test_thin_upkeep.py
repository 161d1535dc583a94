"""optimize, gc, status, backup, recovery, verify and salvage on tables with thin fragments."""

import os
import shutil
import signal
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from support.program import ProgramTest, end_of_orphans, main
from support.seeds import noise
from support.thin import list_fragments, list_thin

import support.package  # noqa: F401
import sluice

ROWS = 300
PROPERTIES = {"id": "int64", "text": "string?", "a": "int64?", "b": "int64?"}
SCHEMA = {"nodes": {"P": {"key": "id", "properties": PROPERTIES, "indexes": {"i": {"kind": "sorted", "on": "text"}}}}}
os.environ["SLUICE_TEST_INDEX_PART"] = "1000000"


class ThinTest(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.location = self.path("G")
        self.graph = self.enterContext(sluice.Graph.create(self.location, SCHEMA))
        self.model: dict[int, dict[str, Any]] = {}
        self.insert(ROWS)
        [self.base] = list_fragments(self.location)

    def insert(self, count: int) -> None:
        rows = [{"id": len(self.model) + i, "text": noise(500).hex(), "a": 0, "b": 0} for i in range(count)]
        self.graph.load({"P": rows})
        self.model.update({row["id"]: row for row in rows})

    def update(self, keys: Iterable[int] = (), **values: object) -> Path:
        """Returns the newest thin fragment."""
        before, rows = list_thin(self.location), [{"id": key, **values} for key in keys or self.model]
        self.graph.load({"P": rows}, mode="upsert")
        for row in rows:
            self.model[row["id"]].update(row)
        self.assertNotIn(list_thin(self.location)[-1], before)
        return list_thin(self.location)[-1]

    def tidy(self) -> None:
        self.graph.optimize()
        self.graph.gc(keep=1)

    def check(self, graph: str = "G") -> None:
        self.assertTrue({row["id"]: row for row in self.rows("P", graph)} == self.model)
        self.clean(graph)

    def stored_bytes(self) -> int:
        return sum(path.stat().st_size for path in list_fragments(self.location))

    def reported_bytes(self) -> int:
        return self.graph.status()["branches"][0]["types"][0]["bytes"]


class Upkeep(ThinTest):
    def test_nightly_updates_and_maintenance_copy_no_row_and_stay_bounded(self) -> None:
        self.insert(100)
        index_files = set(Path(self.location).glob("derived/*/*/*"))
        self.assertEqual(len(index_files), 2)
        self.graph.backup(self.path("copy"))
        for night in range(1, 5):
            self.update(a=night)
            self.update(range(night, len(self.model)), b=night)
            self.assertEqual(self.reported_bytes() // 50_000, self.stored_bytes() // 50_000)
            self.tidy()
            self.assertEqual((len(list_thin(self.location)), len(list_fragments(self.location))), (4, 6))
            self.assertEqual(self.reported_bytes(), self.stored_bytes())
            self.assertEqual(set(Path(self.location).glob("derived/*/*/*")), index_files)
            self.assertLess(self.graph.backup(self.path("copy")).bytes, self.base.stat().st_size / 2)
        self.assertIsNone(self.graph.optimize()["commit"])
        self.check()
        self.check("copy")

    def test_only_replaced_columns_and_deleted_rows_are_dead(self) -> None:
        self.update(a=1)
        self.assertIsNone(self.graph.optimize(if_dead=50_000)["commit"])
        self.graph.load({"P": [{"id": self.model.pop(key)["id"]} for key in range(100)]}, mode="delete")
        self.graph.optimize(if_dead=50_000, no_compress=True)  # the sizes below are those of plain texts
        self.graph.gc(keep=1)
        self.assertEqual((list_thin(self.location), self.base.exists()), ([], False))
        self.update(text="short")
        sizes = self.graph.optimize(if_dead=150_000)["tables"]["P"]
        self.graph.gc(keep=1)
        self.assertGreater(sizes["before"]["bytes"], 10 * self.stored_bytes())
        self.assertEqual(sizes["after"]["bytes"], self.stored_bytes())
        self.check()

    def test_later_writes_free_a_lender_that_is_mostly_dead(self) -> None:
        self.update(text="short")
        for _ in range(40):
            self.insert(1)
        self.graph.gc(keep=1)
        self.assertFalse(self.base.exists())
        self.check()

    def test_a_plan_keeps_its_lenders_from_optimize_and_gc_and_so_does_its_intent(self) -> None:
        for value, action in enumerate(("prepare.after_plan=stop@1", "arm.after=killpool"), 1):
            self.write("a.csv", "id,a\n" + "".join(f"{key},{value}\n" for key in self.model))
            process = self.start("load", "G", "P=a.csv", "--mode=upsert", env={"SLUICE_FAILPOINT": action})
            if "stop" in action:
                pid = self.stopped_process(process)
                self.graph.optimize(compress=True)
                self.graph.gc(keep=1)
                os.kill(pid, signal.SIGCONT)
            self.assertEqual(self.finish(process).code, 0 if "stop" in action else -signal.SIGKILL)
            self.assertEqual(end_of_orphans(), [])
            self.graph.gc(keep=1)
            self.tidy()
            self.assertEqual((len(list_thin(self.location)), self.base.exists()), (1, True))
            self.model = {key: {**row, "a": value} for key, row in self.model.items()}
            self.check()

    def test_index_repairs_a_shared_run_and_index_file(self) -> None:
        self.update(a=1)
        self.tidy()
        for pattern in ("tables/*/keys/*", "derived/*/*/*"):
            [path] = Path(self.location).glob(pattern)
            path.unlink()
        self.done("index", "G")
        self.tidy()
        self.assertTrue(path.exists())
        self.check()


class Damage(ThinTest):
    def salvage(self, *lost: Path) -> dict[str, Any]:
        """Salvages a copy that lacks the files into N."""
        for name in "DN":
            shutil.rmtree(self.path(name), ignore_errors=True)
        shutil.copytree(self.location, self.path("D"))
        for path in lost:
            Path(self.path("D"), path.relative_to(self.location)).unlink()
        result = self.run_program("salvage", "D", "P", "--into", "N", "--json")
        self.assertEqual(result.code != 0, bool(lost), result.err)
        return result.lines[0]

    def salvaged_values(self) -> set[tuple[int, int]]:
        rows = self.rows("P", "N")
        self.assertTrue({row["id"]: row["text"] for row in rows} == {k: row["text"] for k, row in self.model.items()})
        return {(row["a"], row["b"]) for row in rows}

    def test_verify_and_backup_name_a_damaged_lender(self) -> None:
        lender = self.update(a=1)
        self.update(b=1)
        self.tidy()
        for path in (self.base, lender):
            content = path.read_bytes()
            at = len(content) // 3
            path.write_bytes(content[:at] + bytes([content[at] ^ 1]) + content[at + 1 :])
            self.assertIn(path.name, self.run_program("backup", "G", "copy" + str(at)).err)
            for _ in ("damaged", "lost"):
                problems = self.run_program("verify", "G", "--json").lines[0]["problems"]
                self.assertEqual({Path(each["object"]).name for each in problems}, {path.name})
                path.unlink(missing_ok=True)
            path.write_bytes(content)
        self.check()

    def test_a_lost_update_costs_its_values_and_a_lost_base_its_rows(self) -> None:
        self.graph.mutate([{"op": "delete", "node": "P", "key": self.model.pop(7)["id"]}])
        lender = self.update(a=1)
        borrower = self.update(range(10, ROWS), b=1)  # carries rows, and so stores their ids
        for _ in ("in edits", "in a list page"):
            for path, values in ((borrower, (1, 0)), (lender, (0, 0))):
                report = self.salvage(path)
                self.assertEqual((self.salvaged_values(), report["lost_rows"]), ({values}, 0))
                self.assertRegex(report["losses"][0]["what"], "older values.*" + path.name)
            self.tidy()
        self.assertEqual(self.salvage(self.base)["lost_rows"], len(self.model))
        self.assertTrue(self.salvage()["whole"])
        self.check("N")

    def test_without_a_log_each_row_has_its_newest_values(self) -> None:
        self.write("m.jsonl", '{"op": "update", "node": "P", "key": 0, "set": {"text": "moved"}}\n')
        self.done("mutate", "G", "m.jsonl", env={"SLUICE_NO_ATTACH": "1"})
        self.model[0]["text"] = "moved"
        for values in ({"a": 1}, {"b": 1}, {"a": 2}):
            self.update(range(1, ROWS), **values)
        for _ in ("with all history", "without the lender of a lender"):
            report = self.salvage(*Path(self.location).glob("branches/1/log/*"))
            self.assertEqual([each["object"] for each in report["losses"]], ["log"])
            self.check("N")
            self.tidy()

    def test_without_a_log_a_redone_statement_hides_no_newer_row(self) -> None:
        stop = {"SLUICE_NO_ATTACH": "1", "SLUICE_TEST_SPOOL": "1", "SLUICE_FAILPOINT": "prepare.after_plan=stop@1"}
        process = self.start("query", "G", "MATCH (p:P) SET p.a = 1", env=stop)
        pid = self.stopped_process(process)
        self.graph.mutate([{"op": "update", "node": "P", "key": 0, "set": {"b": 5}}])
        os.kill(pid, signal.SIGCONT)
        self.assertEqual(self.finish(process).code, 0)
        self.salvage(*Path(self.location).glob("branches/1/log/*"))
        self.assertEqual(self.salvaged_values(), {(1, 0), (1, 5)})

    def test_rows_without_a_key_are_salvaged_once(self) -> None:
        self.location = self.path("keyless")
        self.environment["SLUICE_TEST_SPOOL"] = "1"
        self.graph = self.enterContext(sluice.Graph.create(self.location, {"nodes": {"P": {"properties": PROPERTIES}}}))
        self.graph.load({"P": list(self.model.values())})
        for text in ("SET p.a = 1", "WHERE p.id > 9 SET p.b = 1"):
            self.done("query", "keyless", "MATCH (p:P) " + text)
        lender, borrower = list_thin(self.location)
        for _ in ("in edits", "in a list page"):
            log = list(Path(self.location).glob("branches/1/log/*"))
            for lost, values in ((log, {(1, 0), (1, 1)}), ([borrower], {(1, 0)}), ([lender], {(0, 0)})):
                self.salvage(*lost)
                self.assertEqual((self.salvaged_values(), len(self.rows("P", "N"))), (values, ROWS))
            self.tidy()


if __name__ == "__main__":
    main()
