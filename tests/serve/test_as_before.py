#!/usr/bin/env python3
"""A host remembers imports, and applies them for the command, over its socket and over HTTP, and for Python."""

import pathlib

from serve.gateway import ApiTest
from support.program import main

import support.package  # noqa: F401

import sluice  # noqa: E402


class AsBefore(ApiTest):
    def sluice(self, *words):
        result = self.finish(self.start(*words))
        self.assertEqual(result.code, 0, (words, result.err))
        return result

    def test_a_stated_type_of_a_column(self):
        self.environment["SLUICE_TOKEN"] = "G-admin"
        self.host("G")
        rows = self.path(self.write("parts.csv", "id,version\n1,1.10\n2,1.1\n"))
        self.sluice("import", self.url(), "Command=" + rows, "--type", "Command.version=string")
        with sluice.connect(self.url(), token="G-admin") as graph:
            sluice.import_graph(graph, {"Python": rows}, type={"Python.version": "string"})
            for name in "Command", "Python":
                self.assertEqual(graph.to_arrow(name)["version"].to_pylist(), ["1.10", "1.1"])

    def test_a_sync_removes_only_what_its_file_has_supplied(self):
        self.environment["SLUICE_TOKEN"] = "G-admin"
        self.host("G")

        def file(name, text):
            return self.path(self.write(name, text))

        self.sluice("import", self.url(), file("road.csv", "from,to,a,b\n1,2,x,\n2,3,,y\n"),
                    "--endpoints", "road=Node,Node", "--create-nodes")
        self.sluice("query", self.url(), "CREATE (:Node {id: 9})")
        for _ in range(2):
            self.sluice("import", self.url(), file("road.csv", "from,to,a,b\n1,4,x,y\n"), "--mode", "sync")
        self.sluice("load", self.url(), "road=" + file("other.csv", "from,to,a,b\n1,4,z,y\n"), "--mode", "sync")
        with sluice.connect(self.url(), token="G-admin") as graph:
            with self.assertRaisesRegex(sluice.SluiceError, "values-removed"):
                graph.load({"road": file("other.csv", "from,to,a\n1,4,x\n")}, mode="sync")
            self.assertEqual(sorted(graph.to_arrow("Node")["id"].to_pylist()), [1, 2, 3, 4, 9])
            self.assertEqual(graph.to_arrow("road")["b"].to_pylist(), ["y"])

    def test_the_next_night(self):
        self.environment["SLUICE_TOKEN"] = "G-admin"
        self.host("G")
        pathlib.Path(self.path("private")).mkdir()
        cities = self.write("private/City.csv", "id\n1\n2\n3\n")

        def shops(day, city):
            return self.path(self.write(f"private/2026-03-0{day}_secret.csv", f"id;city;staff\n1;{city};?\n2;1;4\n"))

        def edges():
            return sorted((edge["from"], edge["to"]) for edge in self.sluice("scan", "G", "Shop_city", "--json").lines)

        self.sluice("import", self.url(), cities, "Shop=" + shops(1, 1), "--link", "Shop.city=City", "--null", "?")
        for graph, city, mode in (("G", 2, "sync"), (self.url(), 3, "upsert")):
            self.sluice("import", graph, shops(city, city), "--as-before", "--mode", mode)
            self.assertEqual(edges(), [(1, city), (2, 1)])
            self.assertIn(
                "nothing to do", self.sluice("import", graph, shops(9, city), "--as-before", "--mode", "sync").out
            )
            self.assertIn("--link 'Shop.city=City'", self.sluice("imports", "show", graph).out)
            self.sluice("load", graph, "Shop=" + shops(8, 1), "--mode", "upsert")
            self.assertEqual(edges(), [(1, 1), (2, 1)])
        with sluice.connect(self.url(), token="G-admin") as graph:
            sluice.import_graph(graph, shops(4, 2), as_before=True, mode="sync")
            self.assertEqual(edges(), [(1, 2), (2, 1)])
            graph.load({"Shop": [{"id": 2, "city": 3}]}, mode="upsert")
            self.assertEqual(edges(), [(1, 2), (2, 3)])
            graph.forget_imports("Shop.city")
            self.assertEqual([item["name"] for item in graph.imports()], ["City", "Shop"])
        self.sluice("imports", "forget", "G", "City", "Shop")
        self.assertEqual(self.sluice("imports", "show", self.url(), "--json").lines, [])
        self.end()
        for path in filter(pathlib.Path.is_file, pathlib.Path(self.path("G")).rglob("*")):
            self.assertNotRegex(path.read_bytes(), b"private|secret", path)

    def test_a_total_is_refused_until_it_is_allowed(self) -> None:
        self.environment["SLUICE_TOKEN"] = "G-admin"
        self.host("G")
        self.sluice("import", self.url(), self.write("sales.csv", "name,n\nada,4\n"))
        rows = "sales=" + self.write("sales.csv", "name,n\nbo,5\ncy,2\nTotal,7\n")
        for command in "import", "load":
            refused = self.finish(self.start(command, self.url(), rows, "--mode", "upsert"))
            self.assertIn("sales.csv:4: this row may be a ", refused.err)
        self.assertEqual(len(self.sluice("scan", "G", "sales", "--json").lines), 1)
        self.sluice("load", self.url(), rows, "--allow", "reading-doubtful")
        self.assertEqual(len(self.sluice("scan", "G", "sales", "--json").lines), 4)

    def test_a_stated_default_replaces_the_record(self):
        self.environment["SLUICE_TOKEN"] = "G-admin"
        self.host("G")
        self.sluice("import", self.url(), self.write("road.csv", "Roads\n1,2\n2,3\n"), "--skip-lines", "1")
        self.sluice("import", self.url(), self.write("road.csv", "1,2\n2,3\n3,1\n"), "--skip-lines", "0",
                    "--as-before", "--mode", "sync", "--strict")
        self.assertEqual(len(self.sluice("scan", "G", "road", "--json").lines), 3)
        self.assertNotIn("--skip-lines", self.sluice("imports", "show", "G").out)


if __name__ == "__main__":
    main()
