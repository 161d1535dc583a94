"""One scenario gives equal results through the command, the C library, Python and the host."""

import ctypes
import json
import os
import re
import socket

from serving import ServeTest
from support.package import LIBRARY
from support.program import main

SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64", "v": "string?"}}},
    "edges": {"E": {"from": "P", "to": "P", "properties": {}}},
}
BIG = 2**53 + 1
FILES = {
    "p.csv": f"id,v\n1,é\n2,\nbad,x\n{BIG},z\n",
    "e.csv": f"from;to\n1;2\n2;{BIG}\n",
    "ours.jsonl": '{"op": "update", "node": "P", "key": 1, "set": {"v": "ours"}}\n',
    "theirs.jsonl": '{"op": "update", "node": "P", "key": 1, "set": {"v": "theirs"}}\n',
}


def changes(receipt):
    return {name: getattr(receipt, name) for name in ("inserted", "updated", "deleted")}


# The command line, the same as a request, and the Python call with the members that it shares with the first document.
STEPS = [
    ("load G P=p.csv", {"inputs": ["P=p.csv"]}, lambda g: g.load({"P": "p.csv"})),
    (
        "load G P=p.csv --on-error skip",
        {"inputs": ["P=p.csv"], "on_error": "skip"},
        lambda g: changes(g.load({"P": "p.csv"}, on_error="skip")),
    ),
    (
        "load G E=e.csv --delimiter ; --memory 256M",
        {"inputs": ["E=e.csv"], "delimiter": ";", "memory": "256M"},
        lambda g: changes(g.load({"E": "e.csv"}, delimiter=";")),
    ),
    ("checkpoint create G v1", {"name": "v1"}, lambda g: g.create_checkpoint("v1")),
    ("branch create G b", {"name": "b"}, lambda g: g.create_branch("b")),
    ("mutate G ours.jsonl", {"text": FILES["ours.jsonl"]}, lambda g: changes(g.mutate(FILES["ours.jsonl"]))),
    (
        "mutate G theirs.jsonl --branch b",
        {"file": "theirs.jsonl", "branch": "b"},
        lambda g: changes(g.mutate(FILES["theirs.jsonl"], branch="b")),
    ),
    ("merge G b", {"source": "b"}, lambda g: g.merge("b")),
    (
        "merge G b --on-conflict theirs",
        {"source": "b", "on_conflict": "theirs"},
        lambda g: changes(g.merge("b", on_conflict="theirs").receipt),
    ),
    ("get G P 1", {"type": "P", "keys": [1]}, lambda g: g.get("P", 1)),
    (f"get G P {BIG}", {"type": "P", "keys": [BIG]}, lambda g: g.get("P", BIG)),
    ("count G P --branch nowhere", {"type": "P", "branch": "nowhere"}, lambda g: g.count("P", branch="nowhere")),
    ("revert G --to v1", {"to": "v1"}, lambda g: changes(g.revert("v1"))),
    ("optimize G P --compress", {"types": ["P"], "compress": True}, lambda g: g.optimize("P", compress=True)),
    ("index G", {}, lambda g: g.index()),
    ("describe G P", {"type": "P"}, lambda g: g.describe("P")["P"]),
    ("count G", {}, lambda g: {name: g.count(name) for name in "PE"}),
    ("status G", {}, lambda g: g.status()),
    ("verify G", {}, lambda g: g.verify()),
    ("recover G", {}, lambda g: g.recover()),
    ("scan G P --order-by key", {"type": "P", "order_by": "key"}, None),
    ("neighbors G P 1 --depth 2", {"type": "P", "key": 1, "depth": 2}, None),
    ("diff G v1 b --keys", {"from": "v1", "to": "b", "keys": True}, None),
    ("changes G --since v1", {"since": "v1"}, None),
    ("log G -n 3", {"limit": 3}, None),
]
VARYING = {"time", "seconds", "memory_peak", "bytes", "actor", "cursor"}


def documents(text):
    """JSON Lines without ids, the members that differ between runs, and the command's error document."""
    text = re.sub(r"[0-9a-f]{8}-[0-9a-f-]{27}", "ID", text)
    found = [
        json.loads(line, object_pairs_hook=lambda pairs: {k: v for k, v in pairs if k not in VARYING})
        for line in text.splitlines()
    ]
    return [each for each in found if "error" not in each]


def outcome(exit_status, text):
    return json.loads(text.splitlines()[-1])["error"]["code"] if exit_status else "OK", documents(text)


def operation(line):
    return line.partition(" G")[0].replace(" ", "_")


class FrontEnds(ServeTest):
    expected = None

    def setUp(self):
        super().setUp()
        self.maxDiff = None
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(self.folder)
        for name, content in FILES.items():
            self.write(name, content)
        if not FrontEnds.expected:
            self.init(SCHEMA, "local")
            FrontEnds.expected = {line: self.command(line.replace(" G", " local")) for line, _, _ in STEPS}
        self.init(SCHEMA)

    def command(self, line, **options):
        result = self.say(self.start(*line.split(), "--json", **options))
        return outcome(result.code, result.out)

    def compare(self, run):
        for line, request, _ in STEPS:
            self.assertEqual(run(line, request), self.expected[line], line)

    def host(self):
        self.configure({"path": "G", "name": "remote"})
        self.serve()

    def submit(self, **params):
        files = [name for name in FILES if name in json.dumps(params)]
        descriptors = [os.open(name, os.O_RDONLY) for name in files]
        connection = self.connect()
        params.update(graph="remote", inputs=files)
        line = json.dumps({"jsonrpc": "2.0", "id": 1, "method": "submit", "params": params}) + "\n"
        socket.send_fds(connection.socket, [line.encode()], descriptors)
        answer = connection.receive()
        connection.close()
        for descriptor in descriptors:
            os.close(descriptor)
        return answer

    def test_the_command(self):
        failures = [code for code, _ in self.expected.values() if code != "OK"]
        self.assertEqual(failures, ["CONSTRAINT_TYPE", "MERGE_CONFLICT", "NOT_FOUND"])
        self.assertEqual(self.expected["get G P 1"][1], [{"id": 1, "v": "theirs"}])
        rows = [{"id": 1, "v": "é"}, {"id": 2, "v": None}, {"id": BIG, "v": "z"}]
        self.assertEqual(self.expected["scan G P --order-by key"][1], rows)

    def test_the_command_as_a_client_of_a_host(self):
        self.host()
        env = {"SLUICE_SOCKET": self.socket_path}
        self.compare(lambda line, _: self.command(line.replace(" G", " remote"), env=env))
        for line in ("log G --graph", "describe G P", "get G P 1 7", "scan G E", "count G Q"):
            local = self.say(self.start(*line.split()))
            hosted = self.say(self.start(*line.replace(" G", " remote").split(), env=env))
            hosted.err = hosted.err.replace(" remote", " G")
            self.assertEqual(vars(hosted), vars(local))
        self.end()

    def test_requests_to_a_host(self):
        def run(line, request):
            job = self.submit(operation=operation(line), request=request)["result"]
            return json.loads(job["stderr"].splitlines()[-1])["code"] if job["exit"] else "OK", documents(job["stdout"])

        self.host()
        self.compare(run)
        for line, request in (("count", []), ("count", {"typ": "P"}), ("get", {})):
            self.assertEqual(run(line, request), ("USAGE", []))
        for name in ("export", "backup", "salvage", "init", "branch", "unknown"):
            self.assertEqual(self.submit(operation=name)["error"]["code"], -32602)
        self.end()

    def test_command_lines_to_a_host(self):
        def run(line, _):
            command, *words = line.split()
            job = self.submit(command=command, words=[*words, "--json"])["result"]
            return outcome(job["exit"], job["stdout"])

        self.host()
        self.compare(run)
        self.end()

    def test_library_from_c(self):
        def run(line, request):
            result = ctypes.c_char_p()
            arguments = operation(line).encode(), json.dumps(request).encode(), None, ctypes.byref(result)
            status = library.sluice_call(graph, *arguments, None, None)
            self.addCleanup(library.sluice_free, result)
            return library.sluice_status_name(status).decode(), documents((result.value or b"").decode())

        library, graph = ctypes.CDLL(LIBRARY), ctypes.c_void_p()
        library.sluice_status_name.restype = ctypes.c_char_p
        self.assertEqual(library.sluice_open(b"G", 1, ctypes.byref(graph), None), 0)
        self.addCleanup(library.sluice_close, graph)
        self.compare(run)
        os.chdir("/")  # the handle was opened by a relative path
        self.assertEqual(run("verify", {}), self.expected["verify G"])

    def test_library_from_python(self):
        import sluice

        with sluice.Graph.open("G") as graph:
            for line, _, call in STEPS:
                code, expected = self.expected[line]
                if call is None:  # Python returns these as other types; compare the graph that it wrote
                    self.assertEqual(self.command(line), (code, expected), line)
                elif code != "OK":
                    with self.assertRaises(sluice.SluiceError) as caught:
                        call(graph)
                    self.assertEqual(caught.exception.code, code, line)
                else:
                    got = documents(json.dumps(call(graph) or {}))[0]
                    self.assertEqual(got, {name: expected[0][name] for name in got}, line)


if __name__ == "__main__":
    main()
