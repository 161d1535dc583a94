#!/usr/bin/env python3
"""Every kind of write covers more types than a gate table or an intent's frame has room for, with 256 descriptors.
The long form has 1,000 types, and also runs without a host, in the library and with workers."""

import glob
import json
import os
import resource
import signal
from typing import Any

import support.package  # noqa: F401
import sluice
from serving import ServeTest
from support.program import Result, main

LONG = bool(os.environ.get("SLUICE_LONG"))
NODES, EDGES = (900, 100) if LONG else (130, 2)
FEW: dict[str, Any] = {"preexec_fn": lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (256, 256))}


def schema(nodes: int = NODES, edges: int = EDGES, **more: str) -> dict[str, Any]:
    return {
        "nodes": {f"N{i}": {"key": "id", "properties": {"id": "int64", "v": "int32?", **more}} for i in range(nodes)},
        "edges": {f"E{i}": {"from": f"N{i}", "to": f"N{i + 1}", "properties": {}} for i in range(edges)},
    }


class ManyTypes(ServeTest):
    def command(self, *words: str) -> Result:
        result = self.say(self.start(*words, **FEW))
        self.assertEqual(result.code, 0, f"{words[:6]}: {result.err[-2000:]}")
        return result

    def expect(self, nodes: int, edges: int, *words: str, graph: str = "G") -> None:
        """So many rows of each type."""
        counts = {f"N{i}": nodes for i in range(NODES)} | {f"E{i}": edges for i in range(EDGES)}
        self.assertEqual(self.command("count", graph, "--json", *words).document, counts)

    def inputs(self, *keys: int, value: int = 0) -> list[str]:
        self.write("n.csv", "id,v\n" + "".join(f"{key},{value}\n" for key in keys))
        return [f"N{i}=n.csv" for i in range(NODES)]

    def edges(self) -> list[str]:
        self.write("e.csv", "from,to\n1,1\n")
        return [f"E{i}=e.csv" for i in range(EDGES)]

    def insert(self, key: int, *words: str) -> None:
        lines = (json.dumps({"op": "insert", "node": f"N{i}", "set": {"id": key}}) + "\n" for i in range(NODES))
        self.command("mutate", "G", self.write("m.jsonl", "".join(lines)), *words)

    def apply(self, new: dict[str, Any]) -> None:
        self.command("schema", "apply", "G", self.write("new.json", new), "--allow-data-loss")

    def write_in_every_way(self) -> None:
        self.command("load", "G", *self.inputs(1, 2), *self.edges())
        self.insert(3)
        self.expect(3, 1)
        if LONG:
            self.write_in_more_ways()
        self.apply(schema(1, 0))
        self.assertEqual(list(self.command("count", "G", "--json").document), ["N0"])
        self.command("verify", "G")

    def write_in_more_ways(self) -> None:
        first = self.command("log", "G", "-n", "1", "--json").lines[0]["commit"]
        self.command("load", "G", *self.inputs(3, 4, value=1), "--mode", "upsert")
        self.write("k.csv", "id\n2\n")
        self.command("load", "G", *(f"N{i}=k.csv" for i in range(NODES)), "--mode", "delete", "--detach")
        self.expect(3, 1)
        self.command("index", "G")
        self.command("optimize", "G")
        self.command("load", "G", *self.inputs(1, 5), *self.edges(), "--mode", "overwrite", "--index")
        self.command("load", "G", *self.inputs(1, 6, 7), "--mode", "sync")
        self.expect(3, 1)
        self.command("load", "G", *self.inputs(8), "--branch", "b", "--create-branch")
        self.insert(9)
        self.command("merge", "G", "b", "--delete-source")
        self.expect(5, 1)
        self.command("query", "G", "MATCH (n) WHERE n.id > 7 DETACH DELETE n")
        self.command("query", "G", "MATCH (n) SET n.v = 5")
        self.apply(schema(v="int64?", w="string?"))
        self.command("optimize", "G", "--purge")
        self.expect(3, 1)
        self.command("export", "G", "out")
        self.command("import", "H", "out")
        self.command("import", "G", "out", "--mode", "overwrite")
        self.expect(3, 1, graph="H")
        self.command("revert", "G", "--to", first)
        self.command("gc", "G", "--keep", "1")
        self.command("backup", "G", "copy")
        self.command("backup", "copy", "restored")
        self.expect(3, 1, graph="restored")

    def test_through_a_host(self) -> None:
        self.command("init", "G", "--schema", self.write("schema.json", schema()))
        self.configure("G")
        self.serve(**FEW)
        self.write_in_every_way()
        self.assertEqual([job["command"] for job in self.jobs()][:2], ["load", "mutate"])
        self.end()

    if LONG:

        def test_in_the_library(self) -> None:
            limits = resource.getrlimit(resource.RLIMIT_NOFILE)
            resource.setrlimit(resource.RLIMIT_NOFILE, (256, limits[1]))
            self.addCleanup(resource.setrlimit, resource.RLIMIT_NOFILE, limits)
            with sluice.Graph.create(self.path("G"), schema()) as graph:
                for mode, keys in (("insert", (1, 2)), ("overwrite", (1, 3)), ("upsert", (4,)), ("sync", (1, 4, 5))):
                    words = self.inputs(*keys) + (self.edges() if mode == "overwrite" else [])
                    graph.load({name: self.path(file) for name, file in (w.split("=") for w in words)}, mode=mode)
                graph.index()
                graph.optimize(purge=True)
            self.expect(3, 1)
            self.command("export", "G", "out", "--format", "parquet")
            self.assertEqual(len(glob.glob("*.parquet", root_dir=self.path("out"))), NODES + EDGES)

        def test_with_workers(self) -> None:
            self.environment.update(SLUICE_WORKERS="2", SLUICE_TEST_BULK="1")
            self.command("init", "G", "--schema", self.write("schema.json", schema()))
            self.write_in_every_way()

    def test_a_killed_drop_is_finished_from_its_side_file(self) -> None:
        self.init(schema())
        words = ("schema", "apply", "G", self.write("new.json", schema(1, 0)), "--allow-data-loss")
        for point, types in (("arm.after_side_file", NODES + EDGES), ("arm.after", 1)):
            self.assertEqual(self.run_program(*words, env={"SLUICE_FAILPOINT": point + "=kill"}).code, -signal.SIGKILL)
            self.assertEqual(len(glob.glob(self.path("G/attempts/*/plan-*"))), 1)
            self.done("gc", "G")
            self.assertEqual(len(self.done("count", "G", "--json").document), types)
            self.assertEqual(os.listdir(self.path("G/attempts")), [])
        self.clean()


if __name__ == "__main__":
    main()
