"""The small inputs of a part share a fragment, and the commit still names the input and row of each fault."""

import os
from unittest import mock

from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "age": "int32"}}}}
FILES = {"a": "id,age\n1,1\nx,2\n", "empty": "id,age\n", "b": "age,id\n3,3\n4,y\n5,1\n", "c": "id\n6\n"}


@mock.patch.dict(os.environ, SLUICE_TEST_TASK_INPUTS="512")  # also in parts of a few
class SmallInputsOfParts(ProgramTest):
    def test_faults_name_their_own_input(self):
        with sluice.Graph.create(self.path("G"), SCHEMA) as graph, sluice.DistributedLoad(graph, 2) as load:
            for name, text in FILES.items():
                self.write(name + ".csv", text)
            parts = [{"P": [{"id": 9, "age": 9}]}, {"P": [self.path(name + ".csv") for name in FILES]}]
            flags, rejects = {"mode": "upsert", "on_error": "skip"}, []
            results = [sluice.stage(graph.path, load.ticket, i, data, **flags) for i, data in enumerate(parts)]
            self.assertEqual(sum(len(names) for folder, _, names in os.walk(graph.path) if "fragments" in folder), 2)
            load.commit(results, rejects=rejects, **flags)
            found = [(os.path.basename(each.input), each.line or each.text.split(":")[0]) for each in rejects]
            self.assertEqual(found, [("a.csv", 3), ("b.csv", 3), ("c.csv", "row 1")])
            self.assertEqual(sorted(graph.to_arrow("P")["age"].to_pylist()), [3, 5, 9])

    def test_a_duplicate_names_both_inputs(self):
        with sluice.Graph.create(self.path("G"), SCHEMA) as graph, sluice.DistributedLoad(graph, 1) as load:
            paths = [self.path(self.write(f"{i}.csv", f"id,age\n{i},0\n{10 + min(i, 1)},0\n")) for i in range(3)]
            with self.assertRaisesRegex(sluice.SluiceError, r"2\.csv: row 2: .* already on row 2 of part 0: .*1\.csv"):
                load.commit([sluice.stage(graph.path, load.ticket, 0, {"P": paths})])


if __name__ == "__main__":
    main()
