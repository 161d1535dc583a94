"""Loads and imports that change the schema as their rows need, keys of imported edges, and add_property."""

import datetime
import decimal
import gzip
import pathlib
import sys
from typing import Any

from support.program import main

import support.package  # noqa: F401
import pyarrow
import sluice

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "serve"))
from gateway import ApiTest  # noqa: E402

SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int32", "name": "string", "n": "int32"}}},
    "edges": {"K": {"from": "P", "to": "P", "properties": {"w": "int64"}}},
}


class Case(ApiTest):
    def make(self, schema: Any = None, name: str = "G") -> sluice.Graph:
        graph = self.enterContext(sluice.Graph.create(self.path(name), schema or SCHEMA))
        if not schema:
            graph.load({"P": [{"id": 1, "name": "a", "n": 5}], "K": [{"from": 1, "to": 1, "w": 2}]})
        self.addCleanup(lambda: self.assertEqual(graph.verify()["problems"], []))
        return graph

    def csv(self, text: str, name: str = "rows.csv") -> str:
        return str(self.path(self.write(name, text)))

    def evolve(self, graph: sluice.Graph, data: Any, **options: Any) -> list[str]:
        """The steps, which came in one commit together with the rows."""
        steps: list[str] = []
        before = len(graph.log())
        graph.load(data, evolve=True, schema_changes=steps, **options)
        self.assertEqual(len(graph.log()), before + 1)
        return steps

    def refusal(self, call: Any, *arguments: Any, **options: Any) -> sluice.SluiceError:
        with self.assertRaises(sluice.SluiceError) as raised:
            call(*arguments, **options)
        return raised.exception


class Loads(Case):
    def test_each_error_names_the_flag_that_cures_it(self) -> None:
        graph = self.make()
        for number, (type, rows, step) in enumerate(
            [
                ("P", "id,name,n,city\n{},x,1,Rome\n", "P.city is added: string, null in existing rows"),
                ("P", "id,name,n\n{},x,3000000000\n", "P.n: int32 becomes int64"),
                ("P", "id,name,n\n{},x,0.5\n", "P.n: int64 becomes float64"),
                ("P", "id,name,n\n{},,1\n", "P.name may be null from now on"),
                ("P", "id\n{}\n", "P.n may be null from now on"),
                ("K", "from,to,w\n1,2,NA\n", "K.w may be null from now on"),
                ("T", "id,t\n{},2026-01-31\n", "T is added, a type of nodes"),
                ("T", "id,t\n{},2026-01-31 10:00\n", "T.t: date becomes timestamp"),
                ("M", "from,to\n2,3\n", "M is added, a type of edges"),
            ],
            2,
        ):
            with self.subTest(step):
                data = {type: self.csv(rows.format(number))}
                self.assertIn("evolve=True", self.refusal(graph.load, data).hint)
                self.assertEqual(self.evolve(graph, data), [step])
        self.assertEqual(graph.get("P", 1), {"id": 1, "name": "a", "n": 5.0, "city": None})
        self.assertEqual([graph.get("P", key)["n"] for key in (3, 4, 6)], [3e9, 0.5, None])
        self.assertEqual(graph.log()[0].kind, "load")

    def test_types_get_no_wider_than_their_values_need(self) -> None:
        cases = {
            "a": ("float32", "0.1", None),
            "b": ("float32", "0.123456789012", "float64"),
            "c": ("int32", "7.0", None),
            "d": ("decimal(4,2)", "1234.5", "decimal(6,2)"),
            "e": ("decimal(4,2)", "1.125", "decimal(5,3)"),
            "id": ("int32", "3000000000", "int64"),
            "f": ("string", "7", None),
        }
        graph = self.make(
            {"nodes": {"P": {"key": "id", "properties": {name: case[0] for name, case in cases.items()}}}}
        )
        graph.load({"P": [dict.fromkeys(cases, "1")]})
        self.evolve(
            graph, {"P": self.csv(",".join(cases) + "\n" + ",".join(case[1] for case in cases.values()) + "\n")}
        )
        self.assertEqual(
            graph.schema()["nodes"]["P"]["properties"], {name: case[2] or case[0] for name, case in cases.items()}
        )
        self.assertEqual((graph.get("P", 3000000000)["b"], graph.get("P", 1)["e"]), (0.123456789012, "1.000"))

    def test_a_failed_load_changes_no_schema(self) -> None:
        graph = self.make()
        schema, branches = graph.schema(), graph.branches()
        for rows, code in (
            ("id,name,n,x\n1,b,1,1\n", "KEY_CONFLICT"),
            ("id,name,n,x\n2,b,many,1\n", "CONSTRAINT_TYPE"),
            ("id,name,n\n1,b,0.5\n", "KEY_CONFLICT"),
            ("id,name,n\n,,1\n", "CONSTRAINT_NULL"),
            ("id,name,n\n2.5,b,1\n", "CONSTRAINT_TYPE"),
        ):
            self.assertEqual(self.refusal(graph.load, {"P": self.csv(rows)}, evolve=True).code, code)
        steps: list[str] = []
        graph.load({"P": self.csv("id,name,n,x\n2,b,0.5,1\n")}, evolve=True, dry_run=True, schema_changes=steps)
        self.assertEqual((len(steps), graph.schema(), graph.branches()), (2, schema, branches))
        self.assertEqual(self.refusal(graph.load, {"P": self.csv("id\n1\n")}, evolve=True, mode="delete").code, "USAGE")

    def test_every_mode_and_source(self) -> None:
        graph = self.make()
        self.assertEqual(
            len(self.evolve(graph, {"P": [{"id": 1, "day": datetime.date(2026, 1, 31)}]}, mode="upsert")), 1
        )
        table = pyarrow.table(
            {"id": [1, 2], "name": ["a", None], "n": [5, 2**40], "price": [decimal.Decimal("1.50"), None]}
        )
        self.assertEqual(len(self.evolve(graph, {"P": table, "T": [{"id": 1}]}, mode="sync")), 4)
        self.write("p.csv.gz", gzip.compress(b"id,n,x\n1,1,true\n2,bad,false\n"))
        self.assertEqual(
            len(self.evolve(graph, {"P": str(self.path("p.csv.gz"))}, mode="overwrite", on_error="skip", workers=2)), 1
        )
        self.assertEqual(
            graph.schema()["nodes"]["P"]["properties"],
            {"id": "int32", "name": "string?", "n": "int64", "day": "date?", "price": "decimal(3,2)?", "x": "bool?"},
        )
        self.assertEqual(graph.to_arrow("P", columns=["id", "x"]).to_pylist(), [{"id": 1, "x": True}])
        self.assertEqual(self.evolve(graph, {"P": [{"id": 3, "n": 0}]}), [])

    def test_a_retry_commits_once(self) -> None:
        graph = self.make()
        for night, rows in enumerate(("id,name,n,x\n2,b,1,1\n", "id,name,n\n3,c,0.5\n")):
            first, again = (
                graph.load({"P": self.csv(rows)}, evolve=True, operation=f"night-{night}") for _ in range(2)
            )
            self.assertEqual((again.commit, again.repeated, first.inserted), (first.commit, True, 1))
        data = {"P": self.csv("id,name,n,y\n4,d,1,1\n1,again,1,1\n")}
        first, again = (graph.load(data, evolve=True, on_error="skip", operation="skips") for _ in range(2))
        self.assertEqual((again.commit, again.repeated, again.skipped), (first.commit, True, 1))

    def test_branches_that_add_the_same_merge(self) -> None:
        graph = self.make()
        for key, options in ((2, {"branch": "b", "create_branch": True}), (3, {})):
            graph.load(
                {"P": [{"id": key, "name": "x", "n": 0, "city": f"c{key}"}], "T": [{"id": key}]}, evolve=True, **options
            )
        graph.merge("b")
        self.assertEqual(
            ([graph.get("P", key)["city"] for key in (1, 2, 3)], graph.count("T")), ([None, "c2", "c3"], 2)
        )
        graph.revert(2)
        self.evolve(graph, {"P": [{"id": 4, "name": "x", "n": 0, "city": "c4"}], "T": [{"id": 4}]})
        self.assertEqual(graph.count("T"), 1)

    def test_on_a_host(self) -> None:
        self.make()
        self.configure_api("G")
        self.serve()
        with sluice.connect(self.url(), token="G-write") as graph:
            self.assertEqual(
                self.refusal(graph.load, {"P": [{"id": 9, "name": "x", "n": 0, "z": 1}]}, evolve=True).code,
                "PERMISSION",
            )
            self.assertEqual(graph.load({"P": [{"id": 9, "name": "x", "n": 0}]}).inserted, 1)
        for key, graph in enumerate(
            (sluice.connect(self.url(), token="G-admin"), sluice.connect("G", socket=self.socket_path)), 2
        ):
            with graph:
                self.assertEqual(len(self.evolve(graph, {"P": [{"id": key, "name": "x", "n": 0, f"c{key}": 1}]})), 1)
                self.assertEqual(len(self.evolve(graph, {"P": [{"id": key, f"c{key}": 1.5}]}, mode="upsert")), 1)
                graph.add_property("K", f"c{key}", "bool")
                schema = graph.schema()
                schema["nodes"]["P"]["properties"][f"c{key}"] = "string?"
                graph.apply_schema(schema)
                self.assertEqual(graph.get("P", key)[f"c{key}"], "1.5")

    def test_add_property(self) -> None:
        graph = self.make()
        graph.add_property("P", "city", "string")
        graph.add_property("K", "since", "date", default=datetime.date(2026, 1, 31))
        self.assertIsNone(graph.add_property("P", "city", "string").commit)
        self.assertEqual(
            (graph.get("P", 1)["city"], graph.to_arrow("K")["since"][0].as_py()), (None, datetime.date(2026, 1, 31))
        )
        for arguments in (("P", "city", "int64"), ("Nobody", "x", "int64")):
            self.assertEqual(self.refusal(graph.add_property, *arguments).code, "USAGE")
        self.write("old.json", SCHEMA)
        self.assertIn("schema has changed", self.refused(3, "schema", "apply", "G", "old.json", "--if-schema", "2").err)


class Imports(Case):
    def run_import(self, people: str | None, edges: str, **flags: Any) -> dict[str, Any]:
        data = {"K": self.csv(edges, "k.csv"), **({"P": self.csv(people, "p.csv")} if people else {})}
        return sluice.import_graph(self.path("G"), data, workers=0, **flags)

    def stored(self, type: str) -> list[tuple[Any, ...]]:
        with sluice.Graph.open(self.path("G")) as graph:
            return sorted(tuple(row.values()) for row in graph.to_arrow(type).to_pylist())

    def test_edges_have_no_key_unless_asked(self) -> None:
        done = self.run_import("id\n1\n2\n", "from,to,w\n1,2,5\n1,2,6\n")
        self.assertTrue(any(line.startswith("K: no key") and "edge" in line for line in done["decisions"]))
        self.assertIn("schema apply", self.refusal(self.run_import, None, "from,to,w\n1,2,5\n", edge_key="K=w").hint)

    def test_a_chosen_key_serves_every_night(self) -> None:
        self.assertEqual(
            self.refusal(self.run_import, "id\n1\n2\n", "from,to\n1,2\n1,2\n", edge_key={"K": None}).code,
            "KEY_CONFLICT",
        )
        for wrong in ("K=nothing", "P=id"):
            self.assertEqual(
                self.refusal(self.run_import, "id\n1\n2\n", "from,to\n1,2\n", edge_key=wrong).code, "USAGE"
            )
        for value in (1, 2):
            self.run_import("id\n1\n2\n", f"from,to,w,v\n1,2,5,0\n1,2,6,{value}\n", edge_key={"K": "w"}, mode="upsert")
        self.assertEqual(self.stored("K"), [(1, 2, 5, 0), (1, 2, 6, 2)])

    def test_an_upsert_keys_edges_by_their_endpoints(self) -> None:
        self.assertTrue(
            any(
                "the key is from, to" in line
                for line in self.run_import("id\n1\n2\n", "from,to,w\n1,2,5\n", mode="upsert")["decisions"]
            )
        )
        self.run_import("id\n1\n2\n", "from,to,w\n1,2,6\n", mode="upsert")
        self.assertEqual(self.stored("K"), [(1, 2, 6)])

    def test_the_second_dump_evolves_and_syncs(self) -> None:
        self.run_import("id,name,n\n1,a,1\n2,b,2\n3,c,3\n", "from,to\n1,2\n2,3\n", mode="sync")
        dump = "id,name,n,Home Town\n1,a,1,\n2,,2.5,Rome\n", "from,to,w\n1,2,\n2,1,7\n"
        self.assertIn("evolve", self.refusal(self.run_import, *dump, mode="sync").hint)
        done = self.run_import(*dump, mode="sync", evolve=True)
        self.assertEqual(
            [(step["step"], step["property"]) for step in done["schema_changes"]],
            [("allow-null", "name"), ("change-type", "n"), ("add-property", "Home Town"), ("add-property", "w")],
        )
        self.assertEqual((done["inserted"], done["updated"], done["deleted"]), (1, 1, 2))
        self.assertEqual(
            (self.stored("P"), self.stored("K")),
            ([(1, "a", 1.0, None), (2, None, 2.5, "Rome")], [(1, 2, None), (2, 1, 7)]),
        )
        again = self.run_import(*dump, mode="sync", evolve=True)
        self.assertEqual((again["commit"], again["schema_changes"]), (None, []))

    def test_a_change_after_the_sample_is_found(self) -> None:
        self.run_import("id\n1\n2\n", "from,to,w\n1,2,0\n")
        done = self.run_import(None, "from,to,w\n" + "2,1,0\n" * 10_001 + "2,1,\n", evolve=True)
        self.assertEqual([step["text"] for step in done["schema_changes"]], ["K.w may be null from now on"])

    def test_a_sync_keeps_the_nodes_that_it_makes_from_endpoints(self) -> None:
        self.run_import(None, "from,to\n1,2\n2,3\n", mode="sync")
        done = self.run_import(None, "from,to\n1,2\n2,4\n", mode="sync", create_nodes=True)
        self.assertEqual((done["inserted"], done["deleted"], self.stored("Node")), (2, 1, [(1,), (2,), (3,), (4,)]))
        with sluice.Graph.open(self.path("G")) as graph:
            graph.add_property("Node", "name", "string")
        self.run_import(None, "from,to\n1,5\n", mode="sync", create_nodes=True)
        self.assertEqual(self.stored("Node"), [(i, None) for i in range(1, 6)])

    def test_an_export_evolves_its_copy(self) -> None:
        graph = self.make(name="source")
        for options in ({}, {"mode": "sync", "evolve": True}):
            graph.export(self.path("out"), force=True)
            done = sluice.import_graph(self.path("G"), self.path("out"), workers=0, **options)
            graph.add_property("P", "price", "decimal(6,2)", default=decimal.Decimal("1.50"))
        self.assertEqual((done["updated"], self.stored("P")), (1, [(1, "a", 5, decimal.Decimal("1.50"))]))


if __name__ == "__main__":
    main()
