"""SQL against DuckDB on exported rows, traversals against networkx, and lookups against filters in Python.

The graphs are seeded, with nulls, deletions, unfolded commits and a schema change; a writer and gc run meanwhile.
"""

import concurrent.futures
import copy
import datetime
import decimal
import os
import random
import signal
import threading

from support.program import ProgramTest, main

import support.package  # noqa: F401
import duckdb
import networkx
import polars
import pyarrow.feather
import sluice

SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64", "age": "int32?"}},
              "S": {"key": "id", "properties": {"id": "string"}},
              "C": {"key": ["a", "b"], "properties": {"a": "string", "b": "int32"}}},
    "edges": {name: {"from": name[0], "to": name[1], "properties": {"w": "int32?"}}
              for name in ("PP", "PS", "SS", "SC", "CP")},
}
KEYS = {"P": lambda i: i - 50, "S": lambda i: "key " * (i % 5) + str(i), "C": lambda i: (f"c{i % 7}", i)}
NODES = 300
QUERIES = (
    "SELECT age, city, count(*), count(age), sum(id) FROM P GROUP BY ALL",
    'SELECT a.age, b.id, w FROM P a JOIN PS ON "from" = a.id JOIN S b ON "to" = b.id',
    'SELECT x."from", count(*), max(y.w) FROM PP x LEFT JOIN PP y ON x."to" = y."from" GROUP BY ALL',
    'SELECT SC."from", CP."from".b, CP."to" FROM SC JOIN CP ON SC."to" = CP."from"',
)


class Differential(ProgramTest):
    def make(self, dice, name):
        """The graph, and the same edges in networkx."""
        graph, model = sluice.Graph.create(self.path(name), SCHEMA), networkx.MultiDiGraph()
        self.addCleanup(graph.close)

        def edge(kind):
            ends = [(end, KEYS[end](dice.randrange(NODES))) for end in kind]
            model.add_edge(*ends, kind=kind)
            return {"from": ends[0][1], "to": ends[1][1]}

        model.add_nodes_from((kind, key(i)) for kind, key in KEYS.items() for i in range(NODES))
        graph.load({"P": [{"id": KEYS["P"](i), "age": dice.choice((None, 1, 2))} for i in range(NODES)],
                    "S": [{"id": KEYS["S"](i)} for i in range(NODES)],
                    "C": [{"a": KEYS["C"](i)[0], "b": i} for i in range(NODES)]})
        for count, options in ((300, {"index": True}), (70, {"compress": True})):
            graph.load({kind: [{**edge(kind), "w": dice.choice((None, 5))} for _ in range(count)]
                        for kind in SCHEMA["edges"]}, **options)
        for kind in SCHEMA["edges"]:
            graph.mutate([{"op": "insert", "edge": kind, **edge(kind)} for _ in range(5)])
        gone = dice.sample(list(model), 40)
        model.remove_nodes_from(gone)
        graph.mutate([{"op": "delete", "node": kind, "key": key, "detach": True} for kind, key in gone])
        changed = copy.deepcopy(SCHEMA)
        changed["nodes"]["P"]["properties"].update(age="int64?", city={"type": "string", "default": "none"})
        graph.apply_schema(changed)
        return graph, model

    def check_sql(self, snapshot, exported):
        with duckdb.connect() as reference:
            for name in (*SCHEMA["nodes"], *SCHEMA["edges"]):
                reference.register(name, pyarrow.feather.read_table(f"{exported}/{name}.arrow"))
            for query in QUERIES:
                expected = reference.sql(query).fetchall()
                self.assertTrue(expected)
                self.assertCountEqual([tuple(row.values()) for row in snapshot.sql(query).to_pylist()], expected)

    def check_traversals(self, snapshot, model, dice):
        def node(hop):
            return hop.type, tuple(hop.key) if hop.type == "C" else hop.key

        views = {"out": model, "in": model.reverse(), "both": model.to_undirected()}
        for direction in list(views) * 8:
            start = dice.choice(list(model))
            depths = networkx.single_source_shortest_path_length(views[direction], start)
            reached = snapshot.neighbors(*start, direction=direction, depth=999)
            self.assertCountEqual([(start, 0), *((node(hop), hop.depth) for hop in reached)], depths.items())
            for goal in (start, *dice.sample(list(model), 6)):
                path = snapshot.shortest_path(*start, *goal, direction=direction)
                self.assertEqual(len(path) - 1, depths.get(goal, -1))
                self.assertEqual([*map(node, path[:1] + path[-1:])], [start, goal] if path else [])
                for before, hop in zip(path, path[1:]):
                    ends = (node(before), node(hop))[::1 if hop.direction == "out" else -1]
                    self.assertIn({"kind": hop.edge}, model.get_edge_data(*ends).values())
                    self.assertIn(direction, ("both", hop.direction))

    def check_lookups(self, snapshot, dice):
        for name, column in (("P", "id"), ("S", "id"), ("PS", "from"), ("PS", "to")):
            rows = snapshot.to_arrow(name).to_pylist()
            for key in map(KEYS[name[-1] if column == "to" else name[0]], dice.sample(range(NODES), 25)):
                self.assertEqual(snapshot.to_arrow(name, where=f"{column} = '{key}'").to_pylist(),
                                 [row for row in rows if row[column] == key])

    def test_answers_equal_the_references(self):
        def churn(graph, victims, stop):
            for kind, key in victims:
                graph.mutate([{"op": "delete", "node": kind, "key": key, "detach": True}])
                graph.optimize()
                graph.gc(keep=1)
                if stop.wait(0.1):
                    break

        for seed in range(40 if os.environ.get("SLUICE_LONG") else 1):
            dice, stop = random.Random(seed), threading.Event()
            graph, model = self.make(dice, f"g{seed}")
            graph.export(self.path(f"out{seed}"), format="arrow")
            with graph.snapshot() as snapshot, concurrent.futures.ThreadPoolExecutor() as pool:
                writer = pool.submit(churn, graph, list(model)[:10], stop)
                self.check_sql(snapshot, self.path(f"out{seed}"))
                self.check_traversals(snapshot, model, dice)
                self.check_lookups(snapshot, dice)
                converted = snapshot.to_networkx()
                self.assertCountEqual(converted, model)
                self.assertCountEqual(converted.edges(), model.edges())
                stop.set()
                writer.result()

    def test_a_table_and_a_snapshot_outlive_their_branch_and_graph(self):
        with sluice.Graph.create(self.path("g"), SCHEMA) as graph:
            graph.load({"P": [{"id": 1}, {"id": 2, "age": 3}], "PP": [{"from": 1, "to": 2}]})
            self.assertEqual(graph.neighbors("P", 1, where="age = 3", columns=["age"])[0].properties, {"age": 3})
            graph.create_branch("side")
            people, snapshot = graph.table("P"), graph.snapshot("side")
            graph.delete_branch("side")
            self.assertEqual(snapshot.sql("FROM P WHERE id > ?", [1]).to_pylist(), [{"id": 2, "age": 3}])
        for _ in range(2):
            self.assertEqual(duckdb.sql("SELECT count(*) FROM people a, people b").fetchall(), [(4,)])
            self.assertEqual(polars.DataFrame(people).height, 2)
        self.assertEqual(snapshot.sql("FROM P").num_rows, 2)

    def test_parameters_keep_their_python_types(self):
        values = [b"\0\xff", '"quoted"', "[1]", 2**64 - 1, float("inf"), decimal.Decimal("-1.50"), None, ["a", None],
                  datetime.date(2024, 2, 29), datetime.datetime(2024, 2, 29, 1, tzinfo=datetime.UTC),
                  [b"a"], [datetime.date(1969, 1, 1), None], [decimal.Decimal("1.5"), decimal.Decimal("0.25")]]
        with sluice.Graph.create(self.path("g"), SCHEMA) as graph:
            result = graph.sql("SELECT " + ", ".join("?" * len(values)), values)
            self.assertEqual([column[0].as_py() for column in result], values)
            self.assertRaises(sluice.SluiceError, graph.sql, "SELECT ?", ["a\0b"])
            self.assertRaises(TypeError, graph.sql, "SELECT ?, ?", "ab")

    def test_one_column_may_be_given_by_its_name(self):
        with sluice.Graph.create(self.path("g"), SCHEMA) as graph:
            graph.load({"P": [{"id": 1}, {"id": 2, "age": 3}], "PP": [{"from": 1, "to": 2}]})
            self.assertEqual(graph.neighbors("P", 1, columns="age")[0].properties, {"age": 3})
            self.assertEqual(graph.shortest_path("P", 1, "P", 2, columns="age")[1].properties, {"age": 3})
            self.assertEqual(graph.to_arrow("P", columns="age").column_names, ["age"])

    def test_a_signal_stops_a_traversal_between_its_levels(self):
        """Python runs a handler only in a callback or after the call, and the frame shows which."""
        class Interrupted(Exception):
            pass

        def interrupt(_number, frame):
            while frame and frame.f_code.co_name != "forward":
                frame = frame.f_back
            if frame:
                signal.setitimer(signal.ITIMER_VIRTUAL, 0)
                raise Interrupted

        nodes = 20000
        with sluice.Graph.create(self.path("g"), SCHEMA) as graph:
            graph.load({"P": {"id": range(nodes)}, "PP": {"from": range(nodes - 1), "to": range(1, nodes)}}, index=True)
            self.addCleanup(signal.signal, signal.SIGVTALRM, signal.signal(signal.SIGVTALRM, interrupt))
            self.addCleanup(signal.setitimer, signal.ITIMER_VIRTUAL, 0)
            for search in (lambda: graph.shortest_path("P", 0, "P", nodes - 1),
                           lambda: graph.neighbors("P", 0, depth=nodes, where="age = 1")):
                signal.setitimer(signal.ITIMER_VIRTUAL, 0.001, 0.001)
                with self.assertRaises(Interrupted):
                    for _ in range(20):
                        search()
            self.assertEqual(len(graph.shortest_path("P", 0, "P", 5)), 6)

    def test_ctrl_c_stops_a_query(self):
        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))
        with sluice.Graph.create(self.path("g"), SCHEMA) as graph, self.assertRaises(KeyboardInterrupt):
            threading.Timer(0.3, os.kill, (os.getpid(), signal.SIGINT)).start()
            graph.sql("SELECT count(*) FROM range(1000000000000000) WHERE hash(range) = 0")


if __name__ == "__main__":
    main()
