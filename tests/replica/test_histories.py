#!/usr/bin/env python3
"""Random histories run on an origin. After each pull, its replicas have its rows, row ids, schema, notes and commits.

One replica receives files from the directory. The others ask a host: one with a limited token, so it receives
rows, and one with either token in turn. A fourth follows the first.
"""

import os
import random
from typing import Any

from replica.replicas import LIMITED, READER, SCHEMA, ReplicaTest
from support.program import main, seed_of_run

IS_LONG = bool(os.environ.get("SLUICE_LONG"))
HISTORIES, ROUNDS = (12, 25) if IS_LONG else (2, 7)
FAULTS = ("(CORRUPT)", "(INTERNAL)", "(IO)")  # any other error is a refusal, as of a commit that has expired


class History:
    """Each method `write_*` changes the branch that `self.on` names, unless the origin refuses that."""

    def __init__(self, test: ReplicaTest, seed: int) -> None:
        self.test, self.dice = test, random.Random(seed)
        self.on: tuple[str, ...] = ()
        self.serial = 0
        self.deck: list[Any] = []

    def number(self) -> int:
        self.serial += 1
        return self.serial

    def run(self, *words: str, env: dict[str, str] | None = None) -> None:
        result = self.test.run_program(*words, env=env)
        self.test.assertFalse(result.code < 0 or any(fault in result.err for fault in FAULTS), (words, result.err))
        print(result.code, *words)

    def query(self, text: str, env: dict[str, str] | None = None) -> None:
        self.run("query", "G", text, *self.on, env=env)

    def some_people(self) -> str:
        first = self.dice.randrange(3000)
        return self.test.people(range(first, first + self.dice.choice((3, 200, 2500))), f"v{self.number()}")

    def write_upsert(self) -> None:
        self.run("load", "G", self.some_people(), "--mode", "upsert", *self.on)

    def write_edges(self) -> None:
        rows = "".join(f"{self.dice.randrange(3000)},{self.dice.randrange(3000)},{w}\n" for w in range(1500))
        self.run("load", "G", "K=" + self.test.write("k.csv", "from,to,w\n" + rows), "--on-error", "skip", *self.on)

    def write_sync(self) -> None:
        keys = self.dice.sample(range(400), 300)
        file = self.test.write(
            "Tag.csv", "id,text\n" + "".join(f"{key},t{key % self.dice.randint(2, 9)}\n" for key in keys)
        )
        self.run("import", "G", file, "--mode", "sync", "--no-strict", *self.on)

    def write_small(self) -> None:
        statements = []
        for _ in range(self.dice.choice((2, 45))):  # enough for both graphs to compact
            key = self.dice.randrange(3000)
            statements.append(
                self.dice.choice(
                    (
                        f"MERGE (p:P {{id: {key}}}) SET p.name = 's{self.number()}';",
                        f"MATCH (p:P {{id: {key}}}) DETACH DELETE p;",
                        f"MATCH (p:P {{id: {key}}}) CREATE (p)-[:K {{w: {key}}}]->(p);",
                    )
                )
            )
        with open(self.test.path(self.test.write("script", "\n".join(statements)))) as script:
            self.test.done("shell", "G", *self.on, stdin=script)

    def write_column(self) -> None:
        self.query(f"MATCH (p:P) WHERE p.id % 3 > 0 SET p.n = {self.number()}", {"SLUICE_TEST_BORROW": "1"})

    def write_growth(self) -> None:
        self.query(f"CREATE (:Note {{p{self.dice.randrange(4)}: {self.number()}}})")

    def write_deletion(self) -> None:
        self.query(f"MATCH (p:P) WHERE p.id % {self.dice.choice((2, 50))} = 1 DETACH DELETE p")

    def change_schema(self, change: Any) -> None:
        schema = self.test.done("schema", "show", "G", *self.on).document
        change(schema["nodes"], schema["nodes"]["P"]["properties"])
        self.run(
            "schema", "apply", "G", self.test.write("next.json", schema), "--allow-data-loss", "--no-strict", *self.on
        )

    def write_property(self) -> None:
        def add_or_rename(_nodes: Any, properties: Any) -> None:
            name = f"x{self.number()}"
            old = next((each for each in properties if each.startswith("x")), None)
            properties[name] = {"type": "int64", "default": 7}
            if old:
                del properties[old]
                properties[name]["renamed_from"] = old

        self.change_schema(add_or_rename)

    def write_drop(self) -> None:
        def drop(nodes: Any, properties: Any) -> None:
            if "Tag" in nodes and self.dice.random() < 0.5:
                del nodes["Tag"]
            elif properties.pop("n", None) is None:
                properties["n"] = "int64?"
            nodes["P"].pop("inferred", None)

        self.change_schema(drop)

    def write_unique(self) -> None:
        def toggle(nodes: Any, _properties: Any) -> None:
            if not nodes["P"].pop("unique", None):
                nodes["P"]["unique"] = [["id", "name"]]

        self.change_schema(toggle)

    def write_undo(self) -> None:
        self.run("undo", "G", f"head~{self.dice.randrange(3)}", "--on-conflict", "theirs", "--no-strict", *self.on)

    def write_revert(self) -> None:
        self.run("revert", "G", "--to", f"head~{self.dice.randint(1, 4)}", "--no-strict", *self.on)

    def write_optimize(self) -> None:
        self.run(self.dice.choice(("optimize", "index")), "G", *self.on)

    def write_purge(self) -> None:
        self.run("optimize", "G", "--purge", *self.on)

    def write_gc(self) -> None:
        self.run("gc", "G", "--keep", self.dice.choice(("1", "3")), *self.dice.choice(((), ("--drop-metadata",))))

    def write_merge(self) -> None:
        self.run("branch", "create", "G", "work")
        for branch in ("work", "work", "main")[: self.dice.randint(2, 3)]:
            self.on = ("--branch", branch)
            self.dice.choice((self.write_upsert, self.write_small, self.write_drop, self.write_column))()
        self.on = ()
        self.run("merge", "G", "work", "--on-conflict", "theirs", "--no-strict")
        self.run("branch", "delete", "G", "work")

    def advance(self) -> None:
        """Deals from a deck, so that even a short history has every kind of write."""
        for _ in range(self.dice.randint(2, 4)):
            if not self.deck:
                self.deck = [getattr(self, name) for name in dir(self) if name.startswith("write_")] + [
                    self.write_merge
                ]
                self.dice.shuffle(self.deck)
            self.deck.pop()()


class Histories(ReplicaTest):
    leaks = False

    def check_commits(self, replica: str) -> None:
        """They are the origin's, in its order. Only expiry leaves gaps."""
        known, received = self.log("G", "-n", "2000"), self.log(replica, "-n", "2000")
        ids = {commit[0] for commit in known}
        self.assertEqual(received[0], known[0])
        shared = [commit for commit in received if commit[0] in ids]
        self.assertEqual(shared, [commit for commit in known if commit in shared])

    def run_history(self, seed: int) -> None:
        history = History(self, seed)
        self.init(SCHEMA)
        self.done("load", "G", self.people(range(3000)))
        url = self.serve_graph()
        sources = {"files": "G", "rows": url, "both": url, "chained": "files"}
        for name, source in sources.items():
            self.done("clone", source, name, "--replica", env=LIMITED)
        for number in range(ROUNDS):
            history.advance()
            expected = self.state("G")
            for name in sources:
                if name in ("both", "chained") and number < ROUNDS - 1 and history.dice.random() < 0.5:
                    continue
                self.pull(name, env=history.dice.choice((READER, LIMITED)) if name == "both" else LIMITED)
                self.assertEqual(self.state(name), expected, (seed, number, name))
                self.check_commits(name)
        for name in sources:
            self.clean(name)
            self.done("gc", name, "--keep", "1", "--drop-metadata")
            self.clean(name)
        self.end()

    def test_replicas_equal_their_origin_after_each_pull(self) -> None:
        for seed in range(seed_of_run(), seed_of_run() + HISTORIES):
            with self.subTest(seed=seed):
                self.run_history(seed)
            self.doCleanups()
            self.setUp()


if __name__ == "__main__":
    main()
