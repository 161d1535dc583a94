#!/usr/bin/env python3
"""A backup changes only a copy. With its arguments swapped, it would delete what only the original has."""

import pathlib

from compat.services import Services
from support.program import main

COACH = ("MATCH (c:Coach) RETURN c.name", "--branch", "draft", "--json")


class Direction(Services):  # type: ignore[misc]
    def diverge(self, original: str) -> None:
        """The copy continues every log that both have, but lacks a branch, a checkpoint and history of the original."""
        self.done("init", original, "--open")
        self.done("query", original, "CREATE (:Team {name: 'Peru'})")
        self.done("branch", "create", original, "draft")
        self.done("checkpoint", "create", original, "early")
        self.done("backup", original, "copy")
        self.done("query", original, "CREATE (:Coach {name: 'Ana'})", "--branch", "draft")
        self.done("branch", "delete", "copy", "draft")
        self.done("checkpoint", "delete", "copy", "early")
        self.done("query", "copy", "CREATE (:Team {name: 'Fiji'})")
        self.done("gc", "copy", "--keep", "1")

    def check_refused(self, original: str) -> None:
        error = self.run_program("backup", "copy", original, "--json").error
        self.assertEqual(error["code"], "ALREADY_EXISTS")
        self.assertIn("original", error["message"])
        self.assertEqual(self.done("query", original, *COACH).lines, [{"c.name": "Ana"}])

    def test_an_original_in_a_directory_keeps_every_byte(self) -> None:
        self.diverge("G")
        files = [path for path in pathlib.Path(self.path("G")).rglob("*") if path.is_file()]
        before = [path.read_bytes() for path in files]
        self.check_refused("G")
        self.assertTrue([path.read_bytes() for path in files] == before)

    def test_an_original_on_s3_keeps_its_root(self) -> None:
        server, bucket, url = self.use_bucket()
        self.diverge(url)
        before = server.get(bucket, "g/ROOT")
        self.check_refused(url)
        self.assertEqual(server.get(bucket, "g/ROOT"), before)

    def test_a_restored_graph_becomes_an_original_with_its_first_write(self) -> None:
        self.done("init", "lost", "--open")
        self.done("branch", "create", "lost", "draft")
        self.done("backup", "lost", "copy")
        self.done("backup", "copy", "G")
        self.done("query", "G", "CREATE (:Coach {name: 'Ana'})", "--branch", "draft")
        self.done("branch", "delete", "copy", "draft")
        self.assertEqual(self.run_program("backup", "copy", "G", "--json").error["code"], "ALREADY_EXISTS")
        self.assertEqual(self.done("query", "G", *COACH).lines, [{"c.name": "Ana"}])


if __name__ == "__main__":
    main()
