"""salvage rebuilds a key directory that the bucket has lost."""

from maintain.test_key_directories import FORCED, SCHEMA, make_key
from support.program import main
from support.s3 import S3Test

NODES = 300


class LostDirectory(S3Test):
    def test_its_edges_are_salvaged(self) -> None:
        graph = self.url("coded")
        self.environment.update(FORCED)
        self.init(SCHEMA, graph)
        self.write("p.csv", "id\n" + "".join(f"{make_key(i)}\n" for i in range(NODES)))
        self.write("k.csv", "from,to,n\n" + "".join(f"{make_key(i)},{make_key(i // 2)},{i}\n" for i in range(NODES)))
        self.load("P=p.csv", "K=k.csv", "--no-compress", graph=graph)
        self.done("optimize", graph, "--compress")
        before = self.content(graph)["K"]
        [directory] = (key for key in self.server.sizes(self.bucket, "coded/") if ".keys" in key)
        self.server.delete(self.bucket, directory)
        self.environment["SLUICE_CACHE_DIR"] = self.path("cold")
        self.refused(6, "scan", graph, "K")
        self.done("salvage", graph, "K", "--into", "S")
        self.assertEqual(self.content("S")["K"], before)


if __name__ == "__main__":
    main()
