"""A key directory is uploaded, fetched, copied and collected like the fragments that name it."""

from maintain.test_key_directories import FORCED, SCHEMA, make_key
from support.program import main
from support.s3 import S3Test

NODES = 300


class Directories(S3Test):
    def list_directories(self) -> list[str]:
        return [key for key in self.server.sizes(self.bucket, "coded/") if ".keys" in key]

    def test_optimize_a_backup_and_a_purge(self) -> None:
        graph = self.url("coded")
        self.environment.update(FORCED)
        self.init(SCHEMA, graph)
        self.write("p.csv", "id\n" + "".join(f"{make_key(i)}\n" for i in range(NODES + 1)))
        self.write("k.csv", "from,to,n\n" + "".join(f"{make_key(i)},{make_key(i // 2)},{i}\n" for i in range(NODES)))
        self.load("P=p.csv", "K=k.csv", "--no-compress", graph=graph)
        before = self.content(graph)
        self.done("optimize", graph, "--compress")
        self.done("gc", graph, "--keep", "1")
        [first] = self.list_directories()
        self.done("backup", graph, "copy", env={"SLUICE_CACHE_DIR": self.path("cold")})
        self.assertEqual(self.content("copy"), before)
        self.clean("copy")

        self.done("query", graph, f"MATCH (p:P {{id: '{make_key(NODES)}'}}) DELETE p")
        self.done("optimize", graph, "P", "--purge")
        self.done("gc", graph, "--keep", "1")
        [second] = self.list_directories()
        self.assertNotEqual(second, first)
        self.environment["SLUICE_CACHE_DIR"] = self.path("colder")
        self.assertEqual(self.content(graph)["K"], before["K"])
        self.clean(graph)


if __name__ == "__main__":
    main()
