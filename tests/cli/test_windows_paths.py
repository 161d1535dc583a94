#!/usr/bin/env python3
"""Windows's paths and names above the platform. To Linux, a path with backslashes is one file's name."""

import os
import re

from support.program import ProgramTest, main

WINDOWS = {"SLUICE_TEST_WINDOWS_PATHS": "1"}
PLAIN = ["City", "NULL", "end.", "Дом", "Кот"]
UNFIT = ["NUL", "Aux", "com1.x", "Person", "person", "Été", "éTÉ", "why?", "why*", ".a|b"]


class WindowsPaths(ProgramTest):
    def test_an_export_avoids_reserved_names_and_twins_and_is_imported_everywhere(self):
        names = PLAIN + UNFIT
        self.init({"nodes": {name: {"key": "id", "properties": {"id": "int64"}} for name in names}, "edges": {}})
        self.load(*[name + "=" + self.write(f"{i}.csv", f"id\n{i}\n") for i, name in enumerate(names)])
        self.done("export", "G", "linux")
        self.assertCountEqual(os.listdir(self.path("linux")), [name + ".csv" for name in names] + [".schema.csv.json"])

        printed = re.findall(r"^out/(.*): 1 rows", self.done("export", "G", "out", env=WINDOWS).out, re.M)
        self.assertCountEqual(os.listdir(self.path("out")), printed + [".schema.csv.json"])
        self.assertEqual(len({name.upper() for name in printed}), len(names))
        stems = PLAIN + [re.sub("[.?*|]", "+", name) + "=" for name in UNFIT]
        self.assertCountEqual([re.sub("=[0-9a-f]{8}", "=", name) for name in printed], [s + ".csv" for s in stems])
        for graph, env in (("linux", None), ("windows", WINDOWS)):
            self.assertNotIn("inferred", self.done("import", graph + ".graph", "out", env=env).err)
            self.done("export", graph + ".graph", graph + ".again")
            for i, name in enumerate(names):
                self.assertEqual(self.read(f"{graph}.again/{name}.csv"), f"id\n{i}\n")

    def test_drives_and_backslashes_in_inputs(self):
        path = self.write("C:\\data.v1\\people\\year=2020\\part-0.csv", "id\n1\n")
        self.done("import", "G", path, self.write("D:cities.csv", "id\n2\n"), env=WINDOWS)
        self.assertEqual(self.content(), {"people": ['{"id": 1, "year": 2020}'], "cities": ['{"id": 2}']})
        self.done("load", "G", "cities=" + self.write("C:\\a=b\\in\\more.csv", "id\n3\n"), env=WINDOWS)
        self.assertEqual(self.rows("cities"), [{"id": 2}, {"id": 3}])
        self.assertIn("not a valid type name", self.run_program("import", "H", path).err)  # TYPE=FILE on Linux

        self.done("export", "G", "out", "--format", "parquet")
        os.rename(self.path("out/cities.parquet"), self.path("C:year=2021\\more.parquet"))
        self.done("load", "G", "people=C:year=2021\\more.parquet", env=WINDOWS)
        self.assertEqual({row["id"]: row["year"] for row in self.rows("people")}, {1: 2020, 2: 2021, 3: 2021})


if __name__ == "__main__":
    main()
