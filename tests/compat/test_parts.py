#!/usr/bin/env python3
"""A release's distributed load by label is recognized (freeze_parts.py), and its drivers are refused."""

import json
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

    def test_a_worker_refuses_the_ticket_of_another_format(self) -> None:
        with sluice.Graph.create(self.path("G")) as graph, sluice.DistributedLoad(graph, 1) as load:
            for other in ("sluice-load-ticket/1", "sluice-load-ticket/3"):
                ticket = json.dumps({**json.loads(load.ticket), "format": other}, separators=(",", ":"))
                with self.assertRaisesRegex(sluice.SluiceError, "different releases") as raised:
                    sluice.stage(self.path("G"), ticket, 0, {":Person": [{"name": "Ann"}]})
                self.assertEqual(raised.exception.code, "UNSUPPORTED_FORMAT")

    def test_a_retry_is_recognized_in_another_order_and_other_rows_are_refused(self) -> None:
        for graph in self.recorded_graphs():
            self.assertTrue(self.retry_in_one_part(graph, "Bo", "Ann").repeated)
            with self.assertRaises(sluice.SluiceError) as raised:
                self.retry_in_one_part(graph, "Bo", "Di")
            self.assertEqual(raised.exception.code, "IDEMPOTENCY_CONFLICT")


if __name__ == "__main__":
    main()
