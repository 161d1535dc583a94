"""Uses every kind of remote call, in a process that test_pure_client.py has left with only the client and pyarrow."""

import os
import sys

# What Windows lacks. Each module is imported after those that it examines.
sys.modules.update(dict.fromkeys(("fcntl", "grp", "pwd", "resource", "termios")))
for module, names in {"os": "fork register_at_fork sendfile getuid pread", "select": "poll epoll", "mmap": "PROT_READ",
                      "socket": "AF_UNIX send_fds", "signal": "SIGPIPE SIGKILL SIGHUP"}.items():
    for name in names.split():
        vars(__import__(module)).pop(name, None)

import unittest  # noqa: E402

import pyarrow  # noqa: E402
import sluice  # noqa: E402

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "v": "string?"}}},
          "edges": {"E": {"from": "P", "to": "P"}}}
check = unittest.TestCase()


def write(name, text):
    with open(name, "w") as file:
        file.write(text)
    return name


def failure(function, *arguments, **options):
    with check.assertRaises(sluice.SluiceError) as caught:
        function(*arguments, **options)
    return caught.exception


def write_rows(graph):
    check.assertEqual(graph.mutate([{"op": "insert", "node": "P", "set": {"id": 1, "v": "red fox"}}]).inserted, 1)
    sources = {"P": [pyarrow.table({"id": [2]}), write("p.csv", "id\n3\nx\n"), [{"id": 4}, {"id": 5, "v": None}]],
               "E": [{"from": 1, "to": 2}]}
    rejects = []
    check.assertEqual(graph.load(sources, on_error="skip", rejects=rejects).inserted, 5)
    check.assertEqual([(each.input, each.line) for each in rejects], [("p.csv", 3)])
    many = [write(f"{key}.csv", f"id\n{key}\n") for key in range(100, 231)]
    check.assertEqual(graph.load({"P": many}).inserted, len(many))
    check.assertEqual(graph.query("MATCH (p:P) WHERE p.id >= $n DELETE p", {"n": 100}).receipt.deleted, len(many))
    with graph.transaction() as transaction:
        transaction.query("CREATE (:P {id: 6})")
        check.assertEqual(transaction.query("MATCH (p:P) RETURN count(p)").all()[0][0], 6)
    error = failure(graph.load, {"P": [{"id": 1}]})
    check.assertEqual((error.code, error.retryable, error.action, error.committed),
                      ("KEY_CONFLICT", False, "fix", False))
    check.assertIn("mode='upsert'", error.hint)


def read_rows(graph):
    check.assertEqual(graph.sorted_scan("P").read_all()["id"].to_pylist(), [1, 2, 3, 4, 5, 6])
    check.assertEqual(graph.to_arrow("P", where="id = 1")["v"].to_pylist(), ["red fox"])
    check.assertEqual((graph.count("P"), graph.get("P", 2), graph.get("P", 99)), (6, {"id": 2, "v": None}, None))
    check.assertEqual(graph.search("P", "fox", on="v")["id"].to_pylist(), [1])
    check.assertEqual(graph.sql("SELECT max(id) n FROM P").to_pylist(), [{"n": 6}])
    check.assertEqual([each.key for each in graph.neighbors("P", 1)], [2])
    check.assertIsInstance(graph.query("MATCH w = ()-->() RETURN w").all()[0][0], sluice.Path)
    check.assertIn("<table", graph._repr_html_())


def follow_a_merge(graph):
    with graph.changes(since="head") as feed:
        graph.create_branch("side")
        graph.mutate([{"op": "delete", "node": "P", "key": 6}], branch="side")
        graph.merge("side")
        check.assertEqual(next(iter(feed)).name, {"key": 6})
    check.assertTrue(graph.verify()["ok"])


def import_files(graph):
    os.mkdir("data")
    sluice.import_graph(graph, write("data/towns.csv", "id;size\n1;5\n"), plan_out="plan.json")
    done = sluice.import_graph(graph, "data/towns.csv", {"Road": pyarrow.table({"id": [1]})})
    check.assertEqual(done["rows"], {"towns": 1, "Road": 1})
    write("data/towns.csv", "id;size\n2;6\n")
    check.assertEqual((graph.load({}, plan="plan.json").inserted, graph.count("towns")), (1, 2))
    check.assertIn("name each file", failure(sluice.import_graph, graph, "data").hint)


def use_what_is_missing(graph):
    check.assertRaises(ImportError, __import__, "_cffi_backend")
    for function, *arguments in ((sluice.Graph.open, "G"), (sluice.Graph.create, "new"), (sluice.version,),
                                 (sluice.import_graph, "new", "p.csv"), (sluice.infer_schema, {"P": "p.csv"}),
                                 (sluice.salvage, "G", "P", "new"), (sluice.stage, "G", "{}", 0, {"P": "p.csv"})):
        check.assertRaisesRegex(ImportError, "can only use a host, with sluice.connect", function, *arguments)
    check.assertFalse(os.path.exists("new"))
    check.assertIn("needs the sluice command", failure(graph.export, "out").text)
    check.assertIn("no Unix sockets", failure(sluice.connect, "G", socket="s").text)


operator = sluice.Operator(sys.argv[1], token="operator")
operator.create("tenant", SCHEMA)
with sluice.connect(sys.argv[1] + "/tenant", token=operator.grant("tenant", "app", role="admin")["token"]) as connected:
    for step in (write_rows, read_rows, follow_a_merge, import_files, use_what_is_missing):
        step(connected)
    operator.revoke("tenant", "app")
    check.assertEqual(failure(connected.count, "P").code, "PERMISSION")
print(sluice.__file__)
