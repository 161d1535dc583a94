"""A tenant's loads compact its tables without any setting, but not with the last of its quota."""

from serve.serving import ServeTest
from support.program import main
from support.seeds import noise


class HostedCompaction(ServeTest):  # type: ignore[misc]
    def test_loads_merge_fragments_only_where_the_quota_has_room(self) -> None:
        self.graphs("G", "H")
        self.configure({"path": "G", "quota": "11M"}, {"path": "H", "quota": "64M"})
        self.serve()
        for first in range(0, 2700, 300):  # 4.3 MB in all, so a second copy would exceed the smaller quota
            self.write("p.csv", "id,v\n" + "".join(f"{first + i},{noise(800).hex()}\n" for i in range(300)))
            for graph in "GH":
                said = self.say(self.start("load", graph, "P=p.csv"))
                self.assertEqual(said.code, 0, said.err)
        self.end()
        for graph, fragments in (("G", 9), ("H", 2)):
            types = self.done("status", graph, "--json").document["branches"][0]["types"]
            self.assertEqual([(t["rows"], t["fragments"]) for t in types if t["type"] == "P"], [(2700, fragments)])
            self.clean(graph)


if __name__ == "__main__":
    main()
