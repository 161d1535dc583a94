"""A tenant's loads compact its tables without any setting, and that costs it no quota."""

import contextlib
import glob
import os

from serve.serving import ServeTest
from support.program import main
from support.seeds import noise, noise_text


class HostedCompaction(ServeTest):  # type: ignore[misc]
    def test_loads_merge_fragments_only_where_the_quota_has_room(self) -> None:
        self.graphs("G", "H")
        self.configure({"path": "G", "quota": "11M"}, {"path": "H", "quota": "64M"})
        self.serve()
        for first in range(0, 2700, 300):  # 4.3 MB in all, so a second copy would exceed the smaller quota
            self.write("p.csv", "id,v\n" + "".join(f"{first + i},{noise_text(1600)}\n" for i in range(300)))
            for graph in "GH":
                said = self.say(self.start("load", graph, "P=p.csv"))
                self.assertEqual(said.code, 0, said.err)
        self.end()
        for graph, fragments in (("G", 9), ("H", 2)):
            types = self.done("status", graph, "--json").document["branches"][0]["types"]
            self.assertEqual([(t["rows"], t["fragments"]) for t in types if t["type"] == "P"], [(2700, fragments)])
            self.clean(graph)

    def test_a_load_needs_no_quota_for_a_copy_of_its_keys(self) -> None:
        keys = [noise(200).hex() for _ in range(3000)]
        self.write("n.csv", "id\n" + "".join(key + "\n" for key in keys))
        self.write("e.csv", "from,to\n" + "".join(f"{keys[i % 3000]},{keys[i % 2999]}\n" for i in range(6000)))
        tasks = []
        for graph, quota in ("G", "10M"), ("H", "64M"):  # the rows and the copy take 6 MB each
            self.init({"nodes": {"N": {"key": "id", "properties": {"id": "string"}}},
                       "edges": {"E": {"from": "N", "to": "N"}}}, graph)
            self.configure({"path": graph, "quota": quota})
            trace = self.write(graph + "/trace", "")  # where a confined runner can write
            self.serve(env={"SLUICE_TEST_RANGE": "1000", "SLUICE_FAILPOINT_TRACE": self.path(trace)})
            said = self.say(self.start("load", graph, "N=n.csv", "E=e.csv", "--workers", "1"))
            self.assertEqual(said.code, 0, said.err)
            self.end()
            tasks.append(self.read(trace).count("load.after_task_result"))
            os.remove(self.path(trace))
        self.assertLess(tasks[0], tasks[1])  # the quota has refused a file
        self.assertEqual(len(self.rows("E")), 6000)
        self.clean()

    def count_omitted_bytes(self) -> int:
        total = 0
        for path in glob.glob(self.path("G/**"), recursive=True, include_hidden=True):
            with contextlib.suppress(FileNotFoundError):  # the host may be removing it
                total += os.stat(path).st_blocks * 512
        return total - self.count_charged_bytes()

    def count_charged_bytes(self) -> int:
        return int(self.graph_status("G").get("disk_bytes", 0))

    def test_merged_fragments_count_only_when_their_sources_are_gone(self) -> None:
        self.graphs("G")
        self.configure({"path": "G", "quota": "24M"})
        self.serve()
        for first in range(0, 2700, 300):  # eight of them, 1.9 MB, are merged
            self.write("p.csv", "id,v\n" + "".join(f"{first + i},{noise_text(800)}\n" for i in range(300)))
            self.assertEqual(self.say(self.start("load", "G", "P=p.csv")).code, 0)
        self.end()
        self.serve()
        self.until("it is measured", self.count_charged_bytes)
        self.assertGreater(self.count_omitted_bytes(), 1_900_000)
        self.assertGreater(self.graph_status("G")["directory_bytes"], self.count_charged_bytes() + 1_900_000)
        room = (24 << 20) - self.count_charged_bytes()
        self.write("p.csv", "id,v\n" + "".join(f"{-i},{noise_text(100_000)}\n" for i in range(1, room // 100_000 - 5)))
        said = self.say(self.start("load", "G", "P=p.csv"))
        self.assertEqual(said.code, 0, said.err)
        self.assertEqual(self.say(self.start("gc", "G", "--keep", "1")).code, 0)
        self.until("all files count", lambda: abs(self.count_omitted_bytes()) < 300_000)
        self.end()


if __name__ == "__main__":
    main()
