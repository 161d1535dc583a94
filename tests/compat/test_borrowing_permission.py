#!/usr/bin/env python3
"""A graph of an earlier release gets thin fragments only after `upgrade`, and lists their feature before the first."""

from __future__ import annotations

import pathlib
import signal

from compat.recording import RELEASES
from compat.services import Services
from support.program import main

FORCED = {"SLUICE_TEST_BORROW": "1"}


class Permission(Services):  # type: ignore[misc]
    def has_feature(self, graph: str) -> bool:
        return "borrowed-columns" in self.done("status", graph).out

    def upsert(self, graph: str, name: str, **variables: str) -> int:
        self.write("p.csv", "id,name\n" + "".join(f"{i},{name}\n" for i in range(1000, 3000)))
        return int(self.run_program("load", graph, "P=p.csv", "--mode", "upsert", env=FORCED | variables).code)

    def check(self, graph: str) -> None:
        self.assertEqual([self.upsert(graph, name) for name in "ab"], [0, 0])
        self.assertEqual(["by column" in self.done("upgrade", graph).err for _ in range(2)], [True, False])
        self.assertFalse(self.has_feature(graph))
        self.assertEqual(self.upsert(graph, "c", SLUICE_FAILPOINT="feature.after_list=killpool"), -signal.SIGKILL)
        self.assertEqual(self.rows("P", graph, "--where", "name = 'c' and id = 2000"), [])
        self.assertEqual(self.upsert(graph, "d"), 0)
        self.assertTrue(self.has_feature(graph))
        self.assertEqual(self.rows("P", graph, "--where", "id = 2000"), [{"id": 2000, "name": "d"}])
        self.clean(graph)

    def test_in_a_directory(self) -> None:
        self.unpack(RELEASES / "0.4.0", "driver")
        self.check("driver")

    def test_on_an_object_store(self) -> None:
        self.unpack(RELEASES / "0.4.0", "bucket")
        server, bucket, url = self.use_bucket()
        stored = pathlib.Path(self.path("bucket"))
        for path in filter(pathlib.Path.is_file, stored.rglob("*")):
            server.put(bucket, str(path.relative_to(stored)), path.read_bytes())
        self.check(url)


if __name__ == "__main__":
    main()
