"""What a Python user expects: reprs, tables, local times, text as an operation id, and errors that name the mistake."""

import datetime
import html.parser
import os
import pathlib
import pickle
import sys
import time
import types
import unittest.mock
import uuid

from support.program import main

import support.package  # noqa: F401
import pandas
import pyarrow
import sluice

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "serve"))
from gateway import ApiTest  # noqa: E402

HOSTILE = "<script>&amp;$x$\x1b"
SHOWN = "<script>&amp;$x$\\x1b"
SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "name": "string?"}}},
          "edges": {name: {"from": "P", "to": "P"} for name in "ABC"}}
NIGHT = "c1fc126e-c61f-841b-b47d-23234d3c112c"  # of the text "night-1"


class Page(html.parser.HTMLParser):
    def __init__(self, text):
        super().__init__()
        self.tags, self.texts = set(), []
        self.feed(text)

    def handle_starttag(self, tag, attributes):
        self.tags.add(tag)

    def handle_data(self, data):
        self.texts.append(data)


class Native(ApiTest):
    def make(self):
        graph = sluice.Graph.create(self.path("G"), SCHEMA)
        self.addCleanup(graph.close)
        graph.load({"P": [{"id": i, "name": HOSTILE if i == 1 else None} for i in range(30)],
                    **{name: [{"from": 0, "to": to}] for to, name in enumerate("ABC", 1)}})
        return graph

    def connections(self):
        self.configure_api("G", host={"directory": "tenants"})
        self.serve()
        for graph in sluice.connect(self.url(), token="G-admin"), sluice.connect("G", socket=self.socket_path):
            self.addCleanup(graph.close)
            yield graph

    def test_every_interface_derives_the_same_id_from_a_text(self):
        graph, change = self.make(), '{"op": "insert", "node": "P", "set": {"id": 100}}\n'
        self.assertEqual(graph.mutate(change, operation="night-1").operation, NIGHT)
        self.assertTrue(graph.mutate(change, operation=uuid.UUID(NIGHT)).repeated)
        said = self.done("mutate", "G", self.write("m", change), "--op-id", "night-1", "--json")
        self.assertTrue(said.document["repeated"])
        self.refused(2, "mutate", "G", "m", "--op-id", "--dry-run")
        for repeated in (False, True):
            self.assertEqual(graph.query("CREATE (:P {id: 101})", operation="é 2").receipt.repeated, repeated)
        with graph.transaction(operation="night-3") as transaction:
            transaction.query("CREATE (:P {id: 102})")
        self.assertEqual(uuid.UUID(transaction.receipt.operation).version, 8)
        self.assertRaisesRegex(sluice.SluiceError, "is empty", graph.mutate, change, operation="")
        self.assertRaisesRegex(sluice.SluiceError, "is empty", graph.transaction, operation="")
        self.assertRaisesRegex(sluice.SluiceError, "not a UUID", graph.mutate, change, if_head="night-1")
        for remote in self.connections():
            self.assertTrue(remote.mutate(change, operation="night-1").repeated)
        reply = self.ok("POST", "mutate", change, {"Idempotency-Key": "night-1"})
        self.assertEqual(reply.document["operation_id"], NIGHT)

    def test_neighbors_take_their_arguments_at_their_word(self):
        local = self.make()
        lines = self.done("neighbors", "G", "P", "0", "--edge", "A", "--edge", "B", "--json").lines
        self.assertCountEqual([line["key"] for line in lines], [1, 2])
        for graph in local, *self.connections():
            self.assertEqual(graph.neighbors("P", 0, depth=0), [])
            self.assertRaises(sluice.SluiceError, graph.neighbors, "P", 0, depth=-1)
            self.assertCountEqual([each.key for each in graph.neighbors("P", 0, edge=("A", "C"))], [1, 3])
            self.assertEqual([len(graph.shortest_path("P", 0, "P", to, edge=["A", "C"])) for to in (2, 3)], [0, 2])
            self.assertRaises(ValueError, graph.neighbors, "P", 0, edge=[])
            found = graph.neighbors("P", 0, edge="A", columns=pandas.Index(["name", "id"]))
            self.assertEqual(found, [("P", 1, 1)])
            self.assertEqual(pandas.DataFrame(pickle.loads(pickle.dumps(found))).to_dict("records"),
                             [{"type": "P", "key": 1, "depth": 1, "properties": {"name": HOSTILE, "id": 1}}])
            self.assertIn("'id': 1", repr(found))
            self.assertEqual(graph.schema()["nodes"]["P"]["properties"].keys(), {"id", "name"})
        self.assertCountEqual(graph.sql("FROM neighbors('P', 0, edge := ['B', 'C'])")["key"].to_pylist(), ["2", "3"])

    def test_a_name_that_no_url_can_hold_is_refused(self):
        self.make()
        next(self.connections())
        for name in ("%2E", "%2E%2E"):
            reply = self.ask("PUT", "/v1/graphs/" + name, '{"schema": {"nodes": {}}}', token="operator")
            self.assertEqual(reply.outcome, (400, "USAGE"))
            self.assertIn(b"cannot be named", reply.body)

    def test_a_time_without_a_zone_is_local(self):
        graph = self.make()
        between = graph.log()[0].time
        while datetime.datetime.now(datetime.UTC) <= between:
            pass
        graph.mutate([{"op": "insert", "node": "P", "set": {"id": 100}}])
        self.addCleanup(time.tzset)
        for zone in ("JST-9", "PST8"):
            with unittest.mock.patch.dict(os.environ, TZ=zone):
                time.tzset()
                local = between.astimezone().replace(tzinfo=None)
                for at in (between, between.astimezone(), local, pandas.Timestamp(local)):
                    self.assertEqual(graph.count("P", at=at), 30, (zone, at))

    def test_reprs(self):
        graph = self.make()
        self.assertEqual(sluice.__version__, sluice.version())
        self.assertEqual(repr(graph), f"<Graph {self.path('G')!r}>")
        with graph.snapshot() as snapshot, graph.changes("head") as feed, graph.transaction() as transaction:
            self.assertEqual(repr(snapshot), f"<Snapshot of 'main' at generation 2, commit {snapshot.commit}>")
            self.assertIn(feed.cursor, repr(feed))
            self.assertEqual(repr(transaction), "<Transaction, open>")
        self.assertEqual(repr(graph.table("P")), "<Table 'P' at generation 2: 'id': int64, 'name': string>")
        self.assertEqual(str(sluice.preview(graph.sql("SELECT id, name, '' AS e FROM P ORDER BY id"), 2)).splitlines(),
                         ["id  name                  e", ' 0  null                  ""', f' 1  {SHOWN}  ""',
                          "(2 of 30 rows)"])
        self.assertIn("0000-01-01", str(sluice.preview(graph.sql("SELECT DATE '0001-01-01 (BC)' AS day"))))
        graph.close()
        for closed in (graph, snapshot):
            self.assertTrue(repr(closed).endswith(", closed>") and closed._repr_html_() is None)

    def test_text_stays_text_in_html(self):
        graph, formatters = self.make(), {}
        formatter = unittest.mock.MagicMock(for_type=formatters.__setitem__)
        shell = types.SimpleNamespace(display_formatter=types.SimpleNamespace(formatters={"text/html": formatter}))
        with unittest.mock.patch.dict(sys.modules, IPython=types.SimpleNamespace(get_ipython=lambda: shell)):
            table = graph.sql('SELECT name AS "<b>" FROM P ORDER BY id')
        self.assertIsNone(formatters[pyarrow.Table](pyarrow.table({"theirs": [1]})))
        result = graph.query("MATCH (p:P) RETURN p.name AS `<b>` ORDER BY p.id")
        for text, expected in ((formatters[pyarrow.Table](table), {SHOWN, "<b>", "20 of 30 rows"}),
                               (result._repr_html_(), {SHOWN, "<b>", "20 of 30 rows"}),
                               (graph.table("P")._repr_html_(), {SHOWN, "20 of 30 rows"}),
                               (graph.table("P", where="id > 0")._repr_html_(), {SHOWN, "the first 20 rows"}),
                               (graph.table("P", limit=2)._repr_html_(), {SHOWN, "2 rows"}),
                               (graph._repr_html_(), {"P", "30", "id, name", "P -> P"})):
            page = Page(text)
            self.assertEqual(page.tags, {"div", "table", "thead", "tbody", "tr", "th", "td", "p"})
            self.assertLessEqual(expected, set(page.texts))
        self.assertEqual(len(result), 30)

    def test_likely_mistakes_are_named(self):
        graph, frame = self.make(), pandas.DataFrame({"id": [100]})
        for data in (frame, pyarrow.table(frame), "id", pathlib.Path("p.csv"), ["id"], [{"id": 1, "name": "a"}],
                     {"id": [1]}, {"id": 1}, None):
            self.assertRaisesRegex(TypeError, "needs the name of its type", graph.load, data)
        for advice, mistake in (("name of its type", lambda: sluice.import_graph(self.path("H"), frame)),
                                ("Graph.open", lambda: sluice.Graph(graph.path)),
                                ("sluice.connect", lambda: sluice.Graph.open(self.url())),
                                ("Graph.open", lambda: sluice.connect(graph.path)),
                                ("in a list", lambda: graph.mutate({"op": "delete", "node": "P", "key": 1})),
                                ("load", lambda: graph.mutate(frame)),
                                (r"\.commit", lambda: graph.revert(graph.log()[0])),
                                ("fromtimestamp", lambda: graph.count("P", at=time.time())),
                                ("in a list", lambda: graph.sql("SELECT ?", 1)),
                                ("openCypher", lambda: graph.sql("MATCH (p) RETURN p")),
                                ("by name", lambda: graph.to_arrow("P", columns=[0])),
                                ("at least 0", lambda: graph.scan("P", limit=-1)),
                                ("graph.path", lambda: pickle.dumps(graph))):
            self.assertRaisesRegex((TypeError, ValueError, sluice.SluiceError), advice, mistake)
        self.assertEqual(len(graph.log()), 2)


if __name__ == "__main__":
    main()
