#!/usr/bin/env python3
"""A graph records the features that it uses, and a program that does not know one refuses what it would damage.

A later release is played by a copy of the command in which a feature has another name. For earlier releases the tests
check the stored bytes that decide what those do.
"""

from __future__ import annotations

import json
import os
import pathlib
import signal
from typing import Any
from unittest import mock

from compat.recording import RELEASES
from compat.services import Services, sluice
from support.program import main

DERIVED, REWRITTEN = "derived-ids", "rewritten-types"
EVOLVE = ("P=city-2.csv", "--evolve", "--mode", "upsert")
REKEY = ("schema", "apply", "evolved", "rekeyed.json", "--allow-data-loss")
CREATE = "CREATE (:P {id: 9, code: 9})"
ARM = {"SLUICE_FAILPOINT": "arm.after=kill"}


class Features(Services):  # type: ignore[misc]
    def setUp(self) -> None:
        super().setUp()
        self.unpack(RELEASES / "0.3.0", "rekeyed", "evolved", "keyed", "city", "open")

    def state(self, graph: str) -> tuple[int, list[str]]:
        status = self.done("status", graph, "--json").document
        return status["format"], sorted(entry["feature"] for entry in status["features"])

    def new(self, graph: str = "G") -> str:
        self.done("init", graph, "--schema", "keyed.json")
        self.done("query", graph, "CREATE (:P {id: 1, code: 2})-[:E]->(:P {id: 2, code: 3})")
        return graph

    def later(self, feature: str, *words: str, **options: Any) -> int:
        program = pathlib.Path(self.path("later"))
        name = feature.encode() + b"\0"
        program.write_bytes(pathlib.Path(self.program).read_bytes().replace(name, b"x" + name[1:]))
        program.chmod(0o700)
        with mock.patch.object(self, "program", str(program)):
            return int(self.run_program(*words, **options).code)

    def unknown(self, feature: str, *words: str) -> None:
        error = self.run_program(*words, "--json").error
        self.assertEqual((error["code"], error["details"]), ("UNSUPPORTED_FORMAT", {"feature": "x" + feature[1:]}))

    def refuses(self, graph: Any, text: str) -> None:
        with self.assertRaises(sluice.SluiceError) as raised:
            list(graph.query(text))
        self.assertEqual(raised.exception.code, "UNSUPPORTED_FORMAT")

    def schemas(self, graph: str) -> list[Any]:
        return [json.loads(path.read_text()) for path in pathlib.Path(self.path(graph), "schema").iterdir()]

    def test_a_graph_without_features_keeps_its_versions(self) -> None:
        self.new()
        self.done("load", "G", *EVOLVE, "--dry-run")
        self.done("schema", "plan", "G", "rekeyed.json")
        for kind in ("int32?", "int64?"):
            schema = self.read("keyed.json").replace('"code"', f'"n": "{kind}", "code"')
            self.done("schema", "apply", "G", self.write("wider.json", schema))
        self.done("revert", "G", "--to", "3")
        self.done("branch", "create", "G", "side")
        self.done("branch", "create", "G", "nested", "--from", "side")
        self.done("query", "open", "CREATE (:New {n: 1})")
        for graph in ("G", "open"):
            self.done("upgrade", graph)
            self.assertEqual(self.state(graph), (2, []))
        self.assertEqual({schema["format"] for schema in self.schemas("G")}, {"sluice-schema/1"})

    def test_upgrade_restores_the_version_of_a_repaired_format_file(self) -> None:
        self.done("upgrade", "rekeyed")
        self.write("rekeyed/FORMAT", "sluice-graph/2\n")
        self.done("upgrade", "rekeyed")
        self.assertEqual(self.read("rekeyed/FORMAT"), "sluice-graph/3\n")
        self.done("verify", "rekeyed")

    def test_a_mark_survives_a_merge_a_revert_and_a_backup(self) -> None:
        changes = ((DERIVED, ["load"], EVOLVE), (REWRITTEN, ["schema", "apply"], ["rekeyed.json"]))
        for number, (feature, command, arguments) in enumerate(changes):
            graph = self.new(feature)
            self.done("branch", "create", graph, "side")
            self.done(*command, graph, *arguments, "--branch", "side")
            stored = [(schema["format"], schema.get("retired")) for schema in self.schemas(graph)]
            self.assertIn(("sluice-schema/3", [str(2**41 + number)]), stored)
            self.done("merge", graph, "side", "--delete-source")
            self.done("revert", graph, "--to", "2")
            self.assertIsNone(self.done("schema", "apply", graph, "keyed.json", "--json").document["commit"])
            self.done("upgrade", graph)
            self.done("backup", graph, graph + "-copy")
            self.assertEqual(self.state(graph + "-copy"), (2, [feature]))
            self.assertIn(feature, self.done("status", graph).out)

    def test_an_armed_statement_is_stored_as_a_kind_that_every_release_recovers(self) -> None:
        self.new()
        texts = (
            "UNWIND range(11, 5010) AS i CREATE (:P {id: i, code: i})",
            "CREATE CONSTRAINT FOR (p:P) REQUIRE p.code IS UNIQUE",
        )
        for text in texts:
            self.assertEqual(self.run_program("query", "G", text, env=ARM).code, -signal.SIGKILL)
            self.assertIn(b'"sluice-intent/1","kind":"mutate"', pathlib.Path(self.path("G/intents")).read_bytes())
            recovered = self.done("recover", "G", "--json").document
            self.assertEqual((recovered["kind"], recovered["action"]), ("query", "publish"))
        self.assertEqual(self.state("G"), (2, []))

    def test_upgrade_lists_what_a_release_used_and_backups_follow(self) -> None:
        for graph, feature in (("rekeyed", REWRITTEN), ("evolved", DERIVED)):
            self.done("backup", graph, graph + "-copy")
            self.assertEqual(self.done("upgrade", graph, "--json").document, {"from": 2, "to": 3, "upgraded": True})
            self.assertEqual(self.done("upgrade", graph, "--json").document, {"from": 3, "to": 3, "upgraded": False})
            self.done("backup", graph, graph + "-copy")
            self.assertEqual(self.state(graph + "-copy"), (3, [feature]))
            self.clean(graph + "-copy")
            self.done("salvage", graph, "P", "--into", graph + "-salvaged")

    def test_a_killed_first_use_is_completed_by_the_next(self) -> None:
        self.done("branch", "create", "evolved", "side")
        for point in ("upgrade.after_format", "feature.after_list", "upgrade.after_log"):
            killed = self.run_program("upgrade", "evolved", env={"SLUICE_FAILPOINT": point + "=kill"})
            self.assertEqual(killed.code, -signal.SIGKILL)
            self.clean("evolved")
        self.done("upgrade", "evolved")
        with sluice.Graph.open(self.path("evolved")) as graph:
            graph.query(CREATE)
            kill = {"SLUICE_FAILPOINT": "feature.after_list=kill"}
            self.assertEqual(self.later(REWRITTEN, *REKEY, "--branch", "side", env=kill), -signal.SIGKILL)
            self.assertEqual(self.later(REWRITTEN, *REKEY, "--branch", "side"), 0)
            self.refuses(graph, "MATCH (p) RETURN p")

    def check_writers_feature(self, path: str) -> None:
        self.done("upgrade", path)
        self.done("revert", path, "--to", "2")
        self.done("branch", "create", path, "side")
        with sluice.Graph.open(path) as graph:
            for key in range(10, 14):  # enough for the handle to plan on its remembered head
                graph.mutate([{"op": "insert", "node": "P", "set": {"id": key, "code": key}}])
            self.assertEqual(self.later(DERIVED, "load", path, *EVOLVE, "--branch", "side"), 0)
            with self.assertRaisesRegex(sluice.SluiceError, "xerived-ids"):
                graph.mutate([{"op": "delete", "node": "P", "key": 10}])
            self.refuses(graph, CREATE)
            self.assertEqual(graph.count("P"), 7)
        with sluice.Graph.open(path) as graph:
            self.assertEqual(len(list(graph.query("MATCH (p) RETURN p"))), 7)
        self.clean(path)
        self.assertIn("xerived-ids", self.state(path)[1])
        for command in (
            "load @ P=city-1.csv --ignore-unknown --branch new --create-branch --mode upsert",
            *("revert @ --to 3", "merge @ side", "optimize @", "gc @", "upgrade @", "backup @ copy"),
            *("branch create @ new", "branch delete @ side", "checkpoint create @ now"),
        ):
            with self.subTest(command=command):
                self.unknown(DERIVED, *(path if word == "@" else word for word in command.split()))

    def test_an_unknown_feature_of_writers_leaves_the_graph_readable(self) -> None:
        self.check_writers_feature(self.path("rekeyed"))

    def test_the_same_on_an_object_store(self) -> None:
        url = self.use_bucket()[2]
        self.done("backup", "rekeyed", url)
        with mock.patch.dict(os.environ, self.environment, clear=True):
            self.check_writers_feature(url)

    def test_an_unknown_feature_of_readers_stops_everything(self) -> None:
        with sluice.Graph.open(self.path("rekeyed"), write=False) as graph:
            self.assertEqual(graph.count("P"), 3)
            self.assertEqual(self.later(REWRITTEN, "upgrade", "rekeyed"), 0)
            self.refuses(graph, "MATCH (p) RETURN p")
        for command, *rest in (["log"], ["verify"], ["query", CREATE], ["salvage", "P", "--into", "copy"]):
            self.unknown(REWRITTEN, command, "rekeyed", *rest)

    def test_an_open_handle_leaves_the_intent_of_a_later_release(self) -> None:
        self.done("upgrade", "evolved")
        with sluice.Graph.open(self.path("evolved")) as graph:
            graph.query(CREATE)
            self.assertEqual(self.later(REWRITTEN, *REKEY, env=ARM), -signal.SIGKILL)
            intents = pathlib.Path(self.path("evolved/intents"))
            before = intents.read_bytes()
            with self.assertRaisesRegex(sluice.SluiceError, "xewritten-types"):
                graph.mutate([{"op": "delete", "node": "P", "key": 9}])
            self.assertEqual(intents.read_bytes(), before)
        self.assertEqual(self.later(REWRITTEN, "get", "evolved", "P", "9"), 0)


if __name__ == "__main__":
    main()
