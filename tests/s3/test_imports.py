"""Imports that add types, rewrite rows or create the graph, from several machines at once."""

from s3.graphs import GraphTest
from support.program import main


class Imports(GraphTest):
    def test_the_loser_rewrites_the_rows_of_the_winner(self) -> None:
        words = ("import", self.graph, "R=" + self.write("a.csv", "id,n\n1,0.5\n"), "--evolve", "--op-id", "x")
        resume = self.stopped_at("prepare.after_plan", *words)
        self.beside("import", self.graph, "R=" + self.write("b.csv", "id,n\n2,2\n"))
        first = resume().document
        self.assertEqual(first["rows"], {"R": 1})
        self.assertEqual([step["step"] for step in first["schema_changes"]], ["change-type"])
        self.assertEqual(self.beside(*words, "--json").document["commit"], first["commit"])
        self.beside("import", self.graph, "S=a.csv", "--branch", "b", "--create-branch")
        self.beside("gc", self.graph, "--keep", "1")
        rows = self.beside("scan", self.graph, "R", "--json").lines
        self.assertEqual(sorted(row["n"] for row in rows), [0.5, 2])
        self.beside("verify", self.graph)

    def test_the_next_night_is_as_before(self) -> None:
        self.write("City.csv", "id\n1\n2\n")
        night = ("import", self.graph, "City.csv", "Shop.csv", "--as-before")
        self.write("Shop.csv", "id,city\n1,1\n2,1\n")
        self.beside(*night, "--link", "Shop.city=City")
        self.write("Shop.csv", "id,city\n1,2\n3,1\n")
        self.beside(*night, "--mode", "sync")
        self.beside("gc", self.graph, "--keep", "1")
        self.write("Shop.csv", "id,city\n3,2\n")
        self.beside("import", self.graph, "Shop.csv", "--as-before", "--mode", "upsert")
        edges = self.beside("scan", self.graph, "Shop_city", "--json").lines
        self.assertEqual(sorted((edge["from"], edge["to"]) for edge in edges), [(1, 2), (3, 2)])
        self.write("Shop.csv", "id,city\n3,1\n")
        self.beside("load", self.graph, "Shop=Shop.csv", "--mode", "upsert")
        edges = self.beside("scan", self.graph, "Shop_city", "--json").lines
        self.assertEqual(sorted((edge["from"], edge["to"]) for edge in edges), [(1, 2), (3, 1)])
        self.beside("verify", self.graph)

    def test_triples_make_a_graph(self) -> None:
        new = self.url("new")
        self.done("import", new, self.write("t.nt", '<a:1> <a:p> <a:2> .\n<a:1> <a:v> "x" .\n'))
        self.beside("import", new, self.write("t.nt", '<a:2> <a:p> <a:1> .\n<a:1> <b:v> "y" .\n'), "--mode", "sync",
                    "--allow", "values-removed")
        self.assertEqual(
            self.done("get", new, "Resource", "a:1", "--json").document, {"uri": "a:1", "v": None, "b_v": "y"}
        )
        self.assertEqual([row["from"] for row in self.rows("p", new)], ["a:2"])

    def test_parallel_imports_of_triples_agree_on_names(self) -> None:
        self.write("a.nt", '<a:1> <a:v> "x" .\n<a:1> <a:p> <a:0> .\n')
        resume = self.stopped_at("prepare.after_plan", "import", self.graph, "a.nt")
        self.beside("import", self.graph, self.write("b.nt", '<a:2> <b:v> "y" .\n<a:2> <a:p> <a:0> .\n'))
        resume()
        rows = self.beside("scan", self.graph, "Resource", "--json").lines
        found = {row["uri"]: (row["v"], row["a_v"]) for row in rows}
        self.assertEqual(found, {"a:0": (None, None), "a:1": (None, "x"), "a:2": ("y", None)})

    def test_one_creates_the_graph_and_all_commit(self) -> None:
        started = [self.start("import", self.url("new"), self.people(i, 1), env=self.elsewhere()) for i in range(3)]
        for result in list(map(self.finish, started)):
            self.assertEqual(result.code, 0, result.err)
        self.assertEqual(self.ids(graph=self.url("new")), [0, 1, 2])


if __name__ == "__main__":
    main()
