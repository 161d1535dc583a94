"""Graph.embed through a host, within a token's role and a tenant's quota."""

import random
from typing import Any
from unittest import mock

import support.package  # noqa: F401
from managed import ManagedTest
from support.program import main

import sluice


class HostedEmbedding(ManagedTest):
    def test_a_label_in_two_types(self) -> None:
        def embed(model: str, **options: Any) -> tuple[int, str]:
            def using(texts: list[str]) -> list[list[float]]:
                graph.query("MATCH (d:D {t: $t}) DELETE d", {"t": texts[0]})
                return [[float(text)] * 1024 for text in texts]

            return graph.embed(":D", "v", source="t", using=using, model=model, **options), graph.log(limit=1)[0].kind

        self.enterContext(mock.patch("sluice._embed_writes._LOAD_COST", 4096))  # so that a few rows go as arrays
        self.manage()
        self.operator.create("a", open=True)
        token = self.operator.grant("a", "admin", role="admin")["token"]
        graph = self.enterContext(sluice.connect(self.url("a"), token=token))
        graph.query("UNWIND range(1, 5) AS n CREATE (:D {t: toString(n)}), (:D:X {t: toString(-n)})")
        self.assertEqual(embed("1", single_commit=True), (9, "load"))
        token = self.operator.grant("a", "writer", role="write", branches="main")["token"]
        graph = self.enterContext(sluice.connect(self.url("a"), token=token))
        self.assertEqual(embed("2"), (8, "load"))
        self.assertEqual([row[0] for row in graph.query("MATCH (d:D) RETURN d.v[9] = toFloat(d.t)")], [True] * 8)
        self.operator.update("a", quota="8M")
        graph.query("UNWIND range(1, 2500) AS n CREATE (:D {t: 'same'})")
        with self.assertRaisesRegex(sluice.SluiceError, "quota"):
            graph.embed(":D", "v", source="t", using=lambda texts: [[0.5] * 1024] * len(texts), model="4")
        self.assertEqual(graph.log(limit=1)[0].message, "embed")  # the batches that fit stay
        self.end()

    def test_a_move_that_exceeds_the_quota_is_left_with_a_warning(self) -> None:
        def count_moved(branch: str = "main") -> int:
            cells = graph.to_arrow("type:D", columns=["_extra"], branch=branch)[0].to_pylist()
            return sum('"v":' not in (cell or "") for cell in cells)

        def using(texts: list[str]) -> list[list[float]]:
            return [[chance.random() for _ in range(512)] for _ in texts]  # equal vectors would be packed as one

        chance = random.Random(1)
        self.manage()
        self.operator.create("a", open=True)
        token = self.operator.grant("a", "admin", role="admin")["token"]
        graph = self.enterContext(sluice.connect(self.url("a"), token=token))
        graph.query("UNWIND range(1, 1600) AS n CREATE (:D {t: toString(n)})")
        graph.embed(":D", "v", source="t", using=using, model="m")
        schema = graph.schema()
        schema["nodes"]["D"]["properties"]["v"] = "list<float64>?"
        schema["nodes"]["D"]["indexes"] = {"v": {"kind": "vector", "on": "v", "dimensions": 512}}
        for branch in "by_schema", "with_room":
            graph.create_branch(branch)
        self.operator.update("a", quota="100M")
        used = self.ok("GET", "status", graph="a", token=token).document["disk_bytes"]
        self.operator.update("a", quota=str(used + 2**20))
        (coded,) = graph.apply_schema(schema, branch="by_schema").coded_warnings
        self.assertEqual(coded.code, "vectors-unindexed")
        with self.assertLogs("sluice.embed") as logs:
            self.assertEqual(graph.embed(":D", "v", source="t", using=using, model="m", single_commit=True), 0)
        self.assertIn("quota", logs.output[0])
        create = "CREATE VECTOR INDEX v FOR (d:D) ON d.v OPTIONS {indexConfig: {`vector.dimensions`: 512}}"
        (warning,) = graph.query(create).warnings
        self.assertIn("the quota", warning)
        self.assertEqual(count_moved(), 0)
        self.operator.update("a", quota="100M")
        graph.query(warning[warning.index("MATCH ") :])
        self.assertEqual(count_moved(), 1600)
        self.assertEqual(graph.query(create, branch="with_room").warnings, [])
        self.assertEqual(count_moved("with_room"), 1600)
        self.end()

    def test_a_writer_moves_values_but_changes_no_closed_schema(self) -> None:
        call = "CALL sluice.moveValues('D', 'v', 'list<float64>')"
        self.manage()
        self.operator.create("a", open=True)
        admin, writer, reader = (
            self.enterContext(sluice.connect(self.url("a"), token=self.operator.grant("a", role, role=role)["token"]))
            for role in ("admin", "write", "read")
        )
        writer.mutate([{"op": "insert", "node": ":D", "set": {"v": [0.5]}}])
        admin.create_branch("closed")
        admin.apply_schema({**admin.schema(), "open": False}, branch="closed")
        with self.assertRaises(sluice.SluiceError) as refused:
            reader.query(call)
        self.assertEqual(refused.exception.code, "PERMISSION")
        self.assertEqual([writer.query(call, branch=each).single()[0] for each in ("closed", "main")], [0, 1])
        self.assertNotIn("v", admin.schema(branch="closed")["nodes"]["D"]["properties"])
        self.end()


if __name__ == "__main__":
    main()
