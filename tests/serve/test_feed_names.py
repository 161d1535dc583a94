"""A consumer that knows types and properties only by name follows renames and replacements, through every interface."""

import json
import random

import pyarrow.ipc
from gateway import ApiTest
from support.program import main, seed_of_run

import support.package  # noqa: F401

import sluice  # noqa: E402

KINDS = ("int32?", "int64?", "string?", {"type": "int64?", "default": 1}, {"type": "int64?", "default": 2})


def node(**properties: object) -> dict:
    return {"key": "id", "properties": {"id": "int64", **properties}}


def full(kind: str | dict) -> dict:
    return kind if isinstance(kind, dict) else {"type": kind}


def renamed(members: dict, names: dict[str, str]) -> dict:
    kept = {name: value for name, value in members.items() if name not in names.values()}
    return kept | {new: members[old] for new, old in names.items() if old in members}


class FeedNames(ApiTest):
    def setUp(self) -> None:
        super().setUp()
        self.graph = self.enterContext(sluice.Graph.create(self.path("G"), {"nodes": {"P": node(a="int64?")}}))
        self.graph.load({"P": [{"id": i, "a": i} for i in (1, 2, 3)]})
        self.graph.create_branch("b")

    def apply(self, **nodes: dict) -> None:
        self.graph.apply_schema({"nodes": nodes}, allow_data_loss=True, branch="b")

    def replay(self, tables: dict, change: sluice.Change) -> dict:
        """The manual's rules."""
        if change.change == "schema":
            names = change.name.get("renamed_from", {"types": {}, "properties": {}})
            tables = renamed(tables, names["types"])
            for name, type in change.after["nodes"].items():
                for key, row in tables.get(name, {}).items():
                    row = renamed(row, names["properties"].get(name, {}))
                    tables[name][key] = {p: row.get(p, full(k).get("default")) for p, k in type["properties"].items()}
        elif change.change != "commit":
            row = tables.setdefault(change.type, {}).pop(change.name["key"], None)
            self.assertEqual(row is None, change.change == "insert", change)
            if change.change == "update":  # a deleted row is shown under the older schema
                self.assertEqual({p: row[p] for p in change.before}, change.before, change)
            if change.after:
                tables[change.type][change.name["key"]] = (row or {}) | change.after
        return {name: rows for name, rows in tables.items() if rows}

    def change_anything(self, r: random.Random) -> None:
        nodes = self.graph.schema(branch="b")["nodes"]
        name = r.choice(list(nodes))
        properties = nodes[name]["properties"]
        if r.random() < 0.3:
            values = {p: (str if full(k)["type"] == "string?" else int)(r.randrange(4)) for p, k in properties.items()}
            self.graph.load({name: [values]}, mode="upsert", branch="b")
            return
        members, names, fresh = r.choice([(nodes, "PQR", node())] + 2 * [(properties, "abc", r.choice(KINDS))])
        old, new = r.sample(names, 2)
        if old not in members:
            members[old] = fresh
        elif new not in members:
            members[new] = full(members.pop(old)) | {"renamed_from": old}
        else:
            del members[old]
        self.apply(**nodes)

    def test_a_replica_follows_merges_and_reverts(self) -> None:
        r, graph, tables = random.Random(seed_of_run()), self.graph, {}
        for number in range(24):
            for _ in range(8):
                self.change_anything(r)
            if number % 4 == 3:
                graph.revert(r.choice(graph.log()).commit, branch="b")
            graph.merge("b", delete_source=True)
            graph.create_branch("b")
        with graph.changes() as feed:
            changes = feed.read()
        for at, change in enumerate(changes):
            tables = self.replay(tables, change)
            with graph.changes(change.cursor) as feed:
                self.assertEqual(feed.read(1), changes[at + 1 : at + 2])
            if change.change == "commit":
                with graph.snapshot("main", change.commit) as state:
                    stored = {name: state.to_arrow(name).to_pylist() for name in state.schema()["nodes"]}
                self.assertEqual(tables, {n: {row["id"]: row for row in rows} for n, rows in stored.items() if rows})

    def test_a_replaced_property_is_compared_by_name(self) -> None:
        self.apply(P=node())
        self.apply(P=node(a="int64?"))
        self.graph.load({"P": [{"id": 1, "a": 5}, {"id": 3, "a": 3}]}, mode="upsert", branch="b")
        changes = self.graph.diff("main", "b")
        self.assertEqual({c.name["key"]: (c.before["a"], c.after["a"]) for c in changes}, {1: (1, 5), 2: (2, None)})
        with self.graph.changes("head") as feed:
            self.assertEqual(self.graph.merge("b").receipt.updated, 2)
            self.assertEqual([c[:5] for c in feed.read()[1:-1]], [c[:5] for c in changes])

    def test_a_replaced_type_loses_its_rows_first(self) -> None:
        self.apply(Q=node())
        self.apply(P=node())
        self.graph.load({"P": [{"id": 1}]}, branch="b")
        with self.graph.snapshot() as old, self.graph.snapshot("b") as new:
            for changes in old.diff(new), self.graph.diff("main", "b", memory="256M"):
                self.assertEqual([c.change for c in changes], ["delete"] * 3 + ["insert"])
        self.assertEqual(self.graph.diff_summary("main", "b"), {"P": (1, 0, 3, "replaced")})
        with self.graph.changes("head") as feed:
            self.graph.merge("b")
            self.assertEqual([c.change for c in feed.read()], ["delete"] * 3 + ["schema", "insert", "commit"])

    def test_every_interface_lists_renames(self) -> None:
        self.apply(Q=node(c={"type": "int64?", "renamed_from": "a"}) | {"renamed_from": "P"})
        self.graph.merge("b")
        names = {"types": {"Q": "P"}, "properties": {"Q": {"c": "a"}}}
        self.assertEqual(self.done("changes", "G").lines[-2]["renamed_from"], names)
        stream = self.start("changes", "G", "--format", "arrow").communicate()[0]
        keys = pyarrow.ipc.open_stream(stream).read_all()["key"]
        self.assertEqual(json.loads(keys[-2].as_py()), {"renamed_from": names})
        self.configure_api("G")
        self.serve()
        self.assertEqual(self.ok("GET", "changes").lines[-2]["renamed_from"], names)
        remotes = sluice.connect(self.url(), token="G-read"), sluice.connect("G", socket=self.socket_path)
        for graph in self.graph, *remotes:
            with graph, graph.changes() as feed:
                self.assertEqual(feed.read()[-2].name, {"renamed_from": names})


if __name__ == "__main__":
    main()
