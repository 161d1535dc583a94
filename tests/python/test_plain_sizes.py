"""Jobs are divided by the size of their rows without packing, since work and memory follow that."""

import json
import subprocess
from unittest import mock

import pyarrow
from support.program import ProgramTest, main

import support.package  # noqa: F401

import sluice  # noqa: E402

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "text": "string"}}}}
ROWS = pyarrow.table({"id": range(40000), "text": ["ab"[i % 2] * 100 for i in range(40000)]})


class PlainSizes(ProgramTest):
    def measure(self, graph, **options):
        """The stored size, the plain size, and that of all splits."""
        graph.load({"P": ROWS}, mode="overwrite", **options)
        [branch] = self.done("status", "G", "--json").document["branches"]
        [table] = branch["types"]
        with graph.snapshot() as snapshot:
            in_splits = sum(int(json.loads(split)["bytes"]) for split in snapshot.splits("P"))
        return table["bytes"], table["plain_bytes"], in_splits

    def test_packing_does_not_make_a_job_look_smaller(self):
        with sluice.Graph.create(self.path("G"), SCHEMA) as graph:
            stored, plain, in_splits = self.measure(graph)
            with (
                mock.patch("sluice._local.POOL_BYTES", 10 * stored),
                mock.patch("subprocess.Popen", wraps=subprocess.Popen) as spy,
            ):
                graph.verify()
            self.assertTrue(any("verify" in str(call.args) for call in spy.call_args_list), spy.call_args_list)
            unpacked = self.measure(graph, no_compress=True)
        self.assertEqual(unpacked, (unpacked[0],) * 3)
        self.assertAlmostEqual(plain / unpacked[0], 1, delta=0.05)
        self.assertEqual(in_splits, plain)

    def test_a_statement_builds_the_index_file_of_few_long_rows(self):
        with sluice.Graph.create(self.path("G"), SCHEMA) as graph:
            graph.query("CREATE INDEX FOR (x:P) ON (x.text)")
            graph.query("UNWIND range(1, 3000) AS i CREATE (:P {id: i, text: $text})", {"text": "a" * 600})
        self.assertIn("1 of 1 files", self.done("status", "G").out)


if __name__ == "__main__":
    main()
