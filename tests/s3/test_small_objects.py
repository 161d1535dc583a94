"""Small objects share fragments in a graph on S3, and a bad row names its own object."""

import io

import pyarrow
import pyarrow.parquet
from support.program import main
from support.s3 import S3Test

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "city": "string?"}}}}


class SmallObjects(S3Test):
    def put(self, key: str, ids: list[int]) -> None:
        file = io.BytesIO()
        pyarrow.parquet.write_table(pyarrow.table({"id": ids}), file)
        self.server.put(self.bucket, key, file.getvalue())

    def test_partitions_of_parquet(self) -> None:
        graph = self.url("graph")
        self.init(SCHEMA, graph)
        for i in range(12):
            self.put(f"p/city=c{i:02}/0.parquet", [i, 3] if i == 9 else [i])
        said = self.done("load", graph, "P=" + self.url("p/"), "--on-error", "skip").err
        self.assertRegex(said, r"city=c09/0\.parquet:2: .* already on line 1 of .*city=c03/0\.parquet")
        self.assertEqual(self.rows("P", graph), [{"id": i, "city": f"c{i:02}"} for i in range(12)])
        self.assertIn('"fragments":1,', self.done("status", graph, "--json").out)


if __name__ == "__main__":
    main()
