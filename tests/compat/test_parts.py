#!/usr/bin/env python3
"""A release's part of a distributed load by label is committed, and its load is recognized (freeze_parts.py)."""

import json
import shutil
from collections.abc import Iterator
from typing import Any

from compat.recording import releases
from compat.services import Session, sluice
from support.program import main
from support.trees import extract


class Parts(Session):  # type: ignore[misc]
    def recorded_graphs(self) -> Iterator[Any]:
        for release in releases("parts.tar.xz"):
            self.setUp()
            extract(release / "parts.tar.xz", self.folder, "")
            with sluice.Graph.open(self.path("G")) as graph:
                yield graph

    def retry_in_one_part(self, graph: Any, *names: str) -> Any:
        with sluice.DistributedLoad(graph, 1, operation="first") as load:
            rows = [{"name": name} for name in names]
            return load.commit([sluice.stage(self.path("G"), load.ticket, 0, {":Person": rows})])

    def test_a_stored_part_is_committed_under_a_new_ticket(self) -> None:
        for graph in self.recorded_graphs():
            part = self.read("part")
            with sluice.DistributedLoad(graph, 1) as load:
                attempt = json.loads(load.ticket)["attempt"]
                shutil.copytree(self.path("inputs"), self.path(f"G/attempts/{attempt}"), dirs_exist_ok=True)
                load.commit([part.replace(json.loads(part)["attempt"], attempt)])
            (row,) = graph.query("MATCH (a)-[k:KNOWS]->(b) RETURN [a.name, k.since, b.name] AS edge")
            self.assertEqual(row["edge"], ["Cy", 2020, "Ann"])
            self.clean()

    def test_a_retry_is_recognized_in_another_order_and_other_rows_are_refused(self) -> None:
        for graph in self.recorded_graphs():
            self.assertTrue(self.retry_in_one_part(graph, "Bo", "Ann").repeated)
            with self.assertRaises(sluice.SluiceError) as raised:
                self.retry_in_one_part(graph, "Bo", "Di")
            self.assertEqual(raised.exception.code, "IDEMPOTENCY_CONFLICT")


if __name__ == "__main__":
    main()
