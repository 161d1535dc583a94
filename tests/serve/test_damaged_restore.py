#!/usr/bin/env python3
"""A backup or restore omits the lost and damaged files that can be rebuilt, and the copy gives the same answers."""

import json
import os
import re
import shutil
from pathlib import Path

from machines import MachinesTest
from support.program import TIMEOUT, main

LEDGER = f"tables/{2**42 - 1}/"
QUERIES = (
    "MATCH (p:P {id: 1500}) RETURN p.mail",
    "MATCH (p:P {mail: 'm77'}) RETURN p.id",
    "MATCH (:P {id: 5})-[:K*1..3]->(p) RETURN p.id ORDER BY p.id",
    "MATCH (:P {id: 5})<-[:K]-(p) RETURN p.id ORDER BY p.id",
    "MATCH ()-[k:K]->() RETURN count(k)",
)
SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64", "mail": "string"}, "unique": [["mail"]]}},
    "edges": {"K": {"from": "P", "to": "P"}},
}


def is_derived(path: str) -> bool:
    return bool(re.search("/keys/.|/indexes/.", path)) and LEDGER not in path


def damage(content: bytes, number: int) -> bytes | None:
    """The kinds of damage take turns. None: the file is lost."""
    middle = len(content) // 2
    return (content[:middle] + b"XXXX" + content[middle + 4 :], None, content[:middle], b"")[number % 4]


class DamagedRestore(MachinesTest):
    def setUp(self) -> None:
        super().setUp()
        self.host = self.machine({"graphs": []})
        self.host.write("schema.json", SCHEMA)
        self.host.write("p.csv", "id,mail\n" + "".join(f"{key},m{key}\n" for key in range(3000)))
        self.host.write("q.csv", "id,mail\n" + "".join(f"{key},m{key}\n" for key in range(3000, 6000)))
        self.host.write("k.csv", "from,to\n" + "".join(f"{key % 3000},{key * 7 % 2999}\n" for key in range(9000)))

    def run_line(self, line: str, code: int = 0) -> str:
        result = self.host.command(*line.split(), code=code)
        return str(result.out + result.err)

    def fill(self, graph: str) -> None:
        for line in "load G P=p.csv K=k.csv", "index G", "branch create G side", "load G P=q.csv --branch side":
            self.run_line(line.replace("G", graph))

    def answers(self, graph: str) -> list[str]:
        return [self.host.command("query", graph, text, "--format", "csv").out for text in QUERIES]

    def damage_directory(self, directory: str, first: int = 0) -> int:
        paths = sorted(path for path in Path(self.host.path(directory)).rglob("*") if is_derived(str(path)))
        for number, path in enumerate(paths, first):
            content = damage(path.read_bytes(), number)
            path.unlink()
            if content is not None:
                path.write_bytes(content)
        return len(paths)

    def damage_bucket(self, prefix: str) -> int:
        keys = sorted(key for key in self.server.sizes(self.bucket, prefix) if is_derived(key))
        for number, key in enumerate(keys):
            content = damage(self.server.get(self.bucket, key), number)
            self.server.checked("DELETE", f"/{self.bucket}/{key}")
            if content is not None:
                self.server.put(self.bucket, key, content)
        shutil.rmtree(self.host.path("cache"))
        return len(keys)

    def check_graph(self, graph: str, answers: list[str]) -> None:
        """It reads and verifies, enforces its constraints, and can be maintained."""
        self.run_line(f"verify {graph}")
        self.assertEqual(self.answers(graph), answers)
        for row in "1,new", "9999,m1":
            self.host.write("twice.csv", f"id,mail\n{row}\n")
            self.assertIn("already exists", self.host.say(self.host.start("load", graph, "P=twice.csv")).err)
        self.host.command("query", graph, "MATCH (p:P {id: 2999}) DETACH DELETE p")
        for line in "merge G side", "index G", "optimize G", "verify G", "gc G --keep 1", "verify G":
            self.run_line(line.replace("G", graph))
        self.assertEqual(self.run_line(f"count {graph} P"), "5999\n")

    def make_copy(self, copy: str) -> list[str]:
        self.run_line("init G --schema schema.json")
        self.fill("G")
        self.run_line(f"backup G {copy}")
        return self.answers("G")

    def test_a_graph_is_restored_from_a_directory(self) -> None:
        answers = self.make_copy("copy")
        count = self.damage_directory("copy")
        self.run_line("verify copy", code=6)
        killed = self.host.start("backup", "copy", "R", env={"SLUICE_FAILPOINT": "restore.during_omit=kill"})
        self.assertEqual(self.host.say(killed).code, -9)
        last = {"SLUICE_FAILPOINT": f"restore.during_omit=kill@{count}"}  # the other placeholders are complete then
        self.assertEqual(self.host.say(self.host.start("backup", "copy", "R", env=last)).code, -9)
        self.assertFalse(os.path.exists(self.host.path("R/FORMAT")))
        for graph in "R", "R", self.url("R"):
            self.assertIn(f"omitted {count} ", self.run_line(f"backup copy {graph}"))
        with open(self.host.path("R.tar"), "wb") as archive:
            writer = self.host.start("backup", "copy", "-", stdout=archive)
            self.assertIn(f"omitted {count} ", writer.communicate(timeout=TIMEOUT)[1].decode())
        runs = Path(self.host.path("R")).glob("tables/*/keys/*")
        self.assertEqual({path.read_bytes() for path in runs}, {b"SLUICEO1"})
        self.assertNotIn("omitted", self.run_line("backup R again"))
        for graph in "again", self.url("R"):
            self.check_graph(graph, answers)

    def test_a_graph_is_restored_from_an_object_store(self) -> None:
        answers = self.make_copy(self.url("copy"))
        count = self.damage_bucket("copy/")
        self.assertIn(f"omitted {count} ", self.run_line(f"backup {self.url('copy')} R"))
        self.check_graph("R", answers)

    def test_files_without_data_are_not_needed(self) -> None:
        answers = self.make_copy("copy")
        for number, name in enumerate(("branches/1/locks", "control/locks", "locks/graph", "intents")):
            os.remove(self.host.path("copy/" + name))
            self.run_line(f"backup copy R{number}")
        self.check_graph("R3", answers)

    def test_other_damage_still_fails(self) -> None:
        self.make_copy("copy")
        self.damage_directory("copy", 1)
        fragment = next(Path(self.host.path("copy")).glob("tables/*/fragments/*"))
        fragment.write_bytes(damage(fragment.read_bytes(), 0) or b"")
        self.assertIn(fragment.name, self.run_line("backup copy R", code=6))
        self.assertFalse(os.path.exists(self.host.path("R/FORMAT")))

    def test_a_damaged_original_is_backed_up(self) -> None:
        answers = self.make_copy("earlier")
        shutil.copytree(self.host.path("G"), self.host.path("intact"))
        count = self.damage_directory("G")
        self.assertIn("copy them back", self.run_line("backup G earlier", code=6))
        self.run_line("verify earlier")
        copies = "copy", self.url("copy")
        for copy in copies * 2:
            self.assertIn(f"omitted {count} ", self.run_line(f"backup G {copy}"))
        self.assertEqual(self.answers("copy"), answers)
        for copy in copies:
            self.run_line(f"verify {copy}")
            self.assertNotIn("omitted", self.run_line(f"backup intact {copy}"))
        self.assertNotIn(b"SLUICEO1", {path.read_bytes() for path in Path(self.host.path("copy")).glob("tables/*/*/*")})

    def test_a_host_backs_up_a_damaged_tenant(self) -> None:
        host, config = self.host, json.loads(self.host.read("c.json"))
        host.environment["SLUICE_SOCKET"] = host.socket_path
        for backup in {"destination": "copy"}, {"destination": self.url("copy"), "lag_seconds": 0.1}:
            with self.subTest(backup):
                host.write("c.json", {name: value for name, value in config.items() if name != "backup"})
                host.boot()
                self.run_line("tenant create t --schema schema.json")
                self.fill("t")
                answers = self.answers("t")
                host.end()
                count = self.damage_directory("tenants")
                host.write("c.json", {**config, "backup": backup})
                host.boot()
                host.await_rest()
                self.assertRegex(host.read("log"), f"damaged-files-omitted key=\\S+ files={count}\n")
                self.run_line("branch create t later --from side")
                host.operator.backup()
                self.assertEqual(host.fetch("/healthz")[1].splitlines()[0], "ok")
                host.end()
                shutil.rmtree(host.path("tenants"))
                host.run_host("restore")
                host.boot()
                self.assertEqual(self.answers("t"), answers)
                self.assertEqual(self.run_line("count t P --branch later"), "6000\n")
                host.end()
                shutil.rmtree(host.path("tenants"))

    def test_a_host_is_restored_and_continues_its_backup(self) -> None:
        host, config = self.host, json.loads(self.host.read("c.json"))
        host.environment["SLUICE_SOCKET"] = host.socket_path
        for destination in "copy", self.url("copy"):
            with self.subTest(destination):
                host.write("c.json", {**config, "backup": {"destination": destination, "every_seconds": 0}})
                host.boot()
                self.run_line("tenant create t --schema schema.json")
                self.fill("t")
                answers = self.answers("t")
                host.run_host("backup")
                host.end()
                shutil.rmtree(host.path("tenants"))
                count = self.damage_directory("copy") if destination == "copy" else self.damage_bucket("copy/")
                failpoint = {"SLUICE_FAILPOINT": "host_restore.after_copy=kill"}
                killed = host.start("host", "restore", "-c", "c.json", env=failpoint)
                self.assertIn(f"omitted {count} ", host.say(killed).err)
                host.run_host("restore")
                host.boot()
                host.run_host("backup")
                host.run_host("verify")
                self.check_graph("t", answers)
                host.end()
                shutil.rmtree(host.path("tenants"))


if __name__ == "__main__":
    main()
