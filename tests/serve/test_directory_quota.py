"""A load that has no room for a key directory stores its endpoints as text."""

from pathlib import Path

from serve.serving import ServeTest
from support.program import main
from support.seeds import noise

SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "string"}}},
    "edges": {"K": {"from": "P", "to": "P", "properties": {}}},
}
MIB = 1 << 20


class DirectoryQuota(ServeTest):
    def load_edges(self, room: int) -> list[Path]:
        """The pieces take about 4 MiB, and the directory at least half as much. Returns the directories."""
        self.environment["SLUICE_TEST_PACK"] = "1"
        self.init(SCHEMA)
        keys = [noise(100).hex() for _ in range(20000)]
        self.load("P=" + self.write("p.csv", "id\n" + "\n".join(keys) + "\n"))
        self.write("G/padding", bytes(8 * MIB))  # the least quota
        graph = Path(self.path("G"))
        self.configure({"path": "G", "quota": sum(path.stat().st_blocks * 512 for path in graph.rglob("*")) + room})
        self.serve()
        pairs = sorted(zip(keys[:100], keys[100:200], strict=True))
        self.write("k.csv", "from,to\n" + "".join(f"{a},{b}\n" for a, b in pairs))
        result = self.say(self.start("load", "G", "K=k.csv"))
        self.assertEqual(result.code, 0, result.err)
        self.end()
        self.assertEqual(sorted((row["from"], row["to"]) for row in self.rows("K")), pairs)
        return list(graph.rglob("*.keys"))

    def test_the_pieces_do_not_fit(self) -> None:
        self.assertEqual(self.load_edges(MIB), [])

    def test_the_directory_does_not_fit(self) -> None:
        self.assertEqual(self.load_edges(5 * MIB), [])

    def test_both_fit(self) -> None:
        self.assertEqual(len(self.load_edges(20 * MIB)), 1)


if __name__ == "__main__":
    main()
