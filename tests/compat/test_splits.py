#!/usr/bin/env python3
"""The splits that a release made give the rows that it read, also after this build has rewritten their fragments."""

import json
from typing import Any

from compat.recording import releases
from compat.services import Session, sluice
from support.program import main


class Splits(Session):  # type: ignore[misc]
    def check_rows(self, recorded: dict[str, Any]) -> None:
        for split, entry in recorded.items():
            with self.subTest(split=split), sluice.Graph.open(self.path(entry["graph"]), write=False) as graph:
                name, schema = entry["type"], graph.schema()
                if schema.get("open") and name in schema["nodes"]:  # that name now means the label
                    name = f"type:{name}"
                self.assertEqual(graph.to_arrow(name, split=split).to_pylist(), entry["rows"])

    def test_splits_give_the_recorded_rows(self) -> None:
        for release in releases("splits.json"):
            recorded = json.loads((release / "splits.json").read_text())
            graphs = {entry["graph"] for entry in recorded.values()}
            self.setUp()
            self.unpack(release, *graphs)
            self.check_rows(recorded)
            for graph in graphs:
                self.done("query", graph, "MATCH ()-[r]->() DELETE r")
                self.done("optimize", graph)
            self.check_rows(recorded)


if __name__ == "__main__":
    main()
