"""What the compatibility tests and freeze.py share: observing a build, and comparing it with a recording.

Each directory in releases/ was written by freeze.py with one build, and its files never change. That of a format
version has only the first two files, or only receipts.*:
    graphs.tar.xz    graphs, a backup and input files
    commands.jsonl   commands run on them, with exit status and output
    host.json        socket replies, HTTP routes and metrics
    interface.json   from 0.6.0 on: C declarations, symbols, flags and Python signatures
    manual.tar.xz    from 0.6.0 on: the examples of its manual, from freeze_manual.py
    services.json    from 0.2.0 on: see services.py
    clients.json     from 0.3.0 on: see clients.py
    splits.json      from 0.4.0 on: splits of a graph in graphs.tar.xz, with their rows
    copies.*         from 0.4.0 on: continuous copies of a host, and its machines' directories; see freeze_copies.py
    receipts.*       from 0.4.0 on: graphs, inputs, and the answers to retried writes; see freeze_receipts.py
    TOPIC/           from 0.5.0 on: what freeze_TOPIC.py recorded with the same build

A recording is a lower bound: an object may gain keys, but may not lose or change one. A release with an
interface.json promises all that it has recorded. The other recordings promise only what is stored; see expected().
"""

import http.client
import itertools
import json
import pathlib
import re
import socket
import tarfile

from serve.serving import ServeTest
from support.trees import extract

RELEASES = pathlib.Path(__file__).resolve().parent / "releases"
FORMAT = 5  # the version of a graph that this build writes
TYPES = {"<string>": (str,), "<number>": (int, float), "<boolean>": (bool,), "<array>": (list,)}
# Values that stay the same from run to run, even in output that also has new ids, times and sizes.
STABLE = {
    "code",
    "committed",
    "acknowledged",
    "retryable",
    "action",
    "repeated",
    "inserted",
    "updated",
    "deleted",
    "skipped",
    "outcome",
    "problems",
    "exit",
    "jsonrpc",
    "dry_run",
}
LOCAL = {"journal", "sanitizers", "jemalloc", "disk_bytes"}  # even their types depend on the machine, build or timing
TRANSIENT = {"next_in_seconds"}  # present only at times, so no shape has them


def releases(part):
    """The directories of the releases, topics and format versions that have this file."""
    found = sorted(path.parent for path in RELEASES.rglob(part))
    assert found, "no recorded release"
    return found


def newest_release():
    return max(releases("interface.json"), key=lambda release: [int(part) for part in release.name.split(".")])


def promises_interfaces(release):
    return (RELEASES / release.relative_to(RELEASES).parts[0] / "interface.json").exists()


def read_steps(release):
    """The steps of commands.jsonl, by group. Each group starts from the stored graphs."""
    steps = map(json.loads, (release / "commands.jsonl").read_text().splitlines())
    return {name: list(group) for name, group in itertools.groupby(steps, lambda step: step["group"])}


def name_of(release):
    return str(release.relative_to(RELEASES))


def pack(folder, path):
    """Writes a new archive of all that is in the folder."""
    with tarfile.open(path, "x:xz") as archive:
        for entry in sorted(pathlib.Path(folder).iterdir()):
            archive.add(entry, entry.name)


def shape(value):
    """Replaces values by their types, except the STABLE ones. An array becomes the shapes that must occur in it."""
    if isinstance(value, dict):
        value = {key: None if key in LOCAL else item for key, item in value.items() if key not in TRANSIENT}
        return {
            key: item if key in STABLE and not isinstance(item, dict) else shape(item) for key, item in value.items()
        }
    if isinstance(value, list):
        shapes = {json.dumps(shape(item)) for item in value if isinstance(item, dict)}
        return {"<contains>": [json.loads(text) for text in sorted(shapes)]} if shapes else "<array>"
    return next((name for name, types in TYPES.items() if type(value) in types), "<any>")


def without_unpromised(recorded):
    """A graph's format number and its list of features may differ from the recording, and a probe is gone."""
    if isinstance(recorded, list):
        return [without_unpromised(item) for item in recorded]
    if not isinstance(recorded, dict):
        return recorded
    if recorded.keys() == {"from", "to", "upgraded"}:
        return shape(recorded)
    if recorded.keys() >= {"format", "features"}:
        recorded = {**recorded, "format": "<number>", "features": "<array>"}
    if recorded.keys() >= {"Source", "Temporal"}:  # among the constructors: a type alias, which no program could call
        recorded = {key: item for key, item in recorded.items() if key != "Source"}
    if recorded.get("if_same") == "<boolean>":  # of a snapshot: no manual showed it; clients detected older hosts by it
        recorded = {key: item for key, item in recorded.items() if key != "if_same"}
    return {key: without_unpromised(item) for key, item in recorded.items()}


def stored_facts(recorded):
    """Keeps values such as rows, commits and counts. Drops mere types, and all of an error but its code."""
    if isinstance(recorded, list):
        return [stored_facts(item) for item in recorded]
    if not isinstance(recorded, dict):
        return recorded
    if isinstance(recorded.get("error"), dict):
        recorded = {**recorded, "error": {"code": recorded["error"]["code"]}}
    if "<contains>" in recorded:
        wanted = [facts for facts in stored_facts(recorded["<contains>"]) if facts]
        return {"<contains>": wanted} if wanted else {}
    facts = {key: stored_facts(item) for key, item in recorded.items() if item not in ("<any>", *TYPES)}
    return {key: item for key, item in facts.items() if item != {} or recorded[key] == {}}


def expected(release, recorded, stored=None):
    """What this build must still give of a recorded result. `stored` names its members that describe stored data."""
    recorded = without_unpromised(recorded)
    if promises_interfaces(release):
        return recorded
    return stored_facts({key: item for key, item in recorded.items() if stored is None or key in stored})


def differences(recorded, actual, path=""):
    """Yields a line for everything in `recorded` that `actual` lacks or contradicts."""
    if isinstance(recorded, dict) and "<contains>" in recorded and isinstance(actual, list):
        for wanted in recorded["<contains>"]:
            yield from min(
                (list(differences(wanted, item, path + "[]")) for item in actual),
                key=len,
                default=[f"{path}: is empty"],
            )
    elif isinstance(recorded, dict) and isinstance(actual, dict):
        for key, wanted in recorded.items():
            if key in actual:
                yield from differences(wanted, actual[key], f"{path}.{key}")
            else:
                yield f"{path}.{key}: is missing"
    elif isinstance(recorded, list) and isinstance(actual, list) and len(recorded) == len(actual):
        for index, (wanted, item) in enumerate(zip(recorded, actual)):
            yield from differences(wanted, item, f"{path}[{index}]")
    elif isinstance(recorded, str) and recorded in TYPES:
        if type(actual) not in TYPES[recorded]:
            yield f"{path}: was a {recorded}, is {actual!r}"
    elif recorded != "<any>" and (recorded != actual or isinstance(recorded, bool) != isinstance(actual, bool)):
        yield f"{path}: was {recorded!r}, is {actual!r}"


# Commands that meant a type of an open graph, and now mean its label. The changelog has a step for that.
RESPELLED = {f"scan {graph} {name}": f"scan {graph} type:{name}"
             for graph, name in (("open", "Person"), ("G", "Person"), ("G", "Resource"))}  # fmt: skip


class Session(ServeTest):
    leaks = False  # the tests of each command check for leaks

    def unpack(self, release, *prefixes):
        extract(release / "graphs.tar.xz", self.folder, prefixes or "")

    def observe(self, command):
        """The command is split at spaces, except that all after " -- " is one argument."""
        words, *statement = RESPELLED.get(command, command).split(" -- ", 1)
        result = self.run_program(*words.split(), *statement, "--json")
        output = [result.document] if command.startswith("schema show") else result.lines
        if command.startswith(("scan", "neighbors", "diff")):  # their order is unspecified
            output.sort(key=json.dumps)
        return {"exit": result.code, "output": output}

    def replay(self, release, steps):
        for step in steps:
            with self.subTest(release=name_of(release), command=step["command"]):
                found = differences(expected(release, step["result"]), self.observe(step["command"]))
                self.assertEqual(list(found), [])

    def get(self, route):
        connection = http.client.HTTPConnection("localhost")
        connection.sock = socket.socket(socket.AF_UNIX)
        try:
            connection.sock.connect(self.http_path)
            connection.request("GET", route)
            reply = connection.getresponse()
            return f"{reply.status} {reply.headers.get_content_type()}", reply.read().decode()
        finally:
            connection.close()

    def observe_host(self):
        """Hosts the graph whose supervisor was killed during a job, with every released configuration key."""
        maintenance = {
            "every_seconds": 3600,
            "gc": {"bytes": "64M", "keep": 1000, "older_than": "30d"},
            "optimize": {"fragments": 64, "edits": 48, "dead_bytes": "256M", "branches": ["main"]},
        }
        graph = {
            "path": "hosted",
            "name": "hosted",
            "mode": "queued",
            "weight": 2,
            "max_jobs": 4,
            "queue": 8,
            "quota": "1G",
            "deadline_seconds": 600,
        }
        self.configure(
            {**graph, "memory": "1G", "uids": [0], "readers": [1], "maintenance": maintenance},
            socket_mode="0600",
            http_names=True,
            log="json",
            connections=64,
            requests_per_second=1000,
        )
        self.done("serve", "--config", "c.json", "--check")
        self.configure(graph, http=self.http_path)
        self.serve()
        connection = self.connect()
        self.addCleanup(connection.close)
        job = self.read("job")
        replies = {"watch": connection.ask("watch", job=job)}
        for name in ("submit", "submit a duplicate"):
            replies[name] = connection.ask(
                "submit",
                graph="hosted",
                command="mutate",
                words=["hosted"],
                wait=True,
                stream=False,
                workers=1,
                start_within_ms=300000,
                text=self.read("new.jsonl"),
            )
        with open(self.path("more.csv")) as file:
            replies["submit a file"] = connection.ask(
                "submit",
                graph="hosted",
                command="load",
                words=["hosted", "P=more.csv"],
                inputs=["more.csv"],
                descriptors=[file.fileno()],
            )
        replies["list"] = connection.ask("list", graph="hosted")
        replies["status"] = connection.ask("status")
        replies["cancel"] = connection.ask("cancel", job=job)
        replies["unknown graph"] = connection.ask("list", graph="absent")
        replies["unknown method"] = connection.ask("absent")
        for command in (["jobs"], ["top"], ["cancel", job]):
            result = self.say(self.start(*command, "--socket", self.socket_path, "--json"))
            replies["sluice " + command[0]] = {"exit": result.code, "output": result.lines}
        routes = {
            route: self.get(route)[0]
            for route in ("/", "/graph/1", "/healthz", "/metrics", "/style.css", "/refresh.js", "/icon.svg")
        }
        text = self.get("/metrics")[1]
        metrics = {name: {"type": kind} for name, kind in re.findall(r"^# TYPE (\S+) (\S+)", text, re.MULTILINE)}
        for name, labels in re.findall(r"^(\w+?)(?:_count)?\{(.*)\}", text, re.MULTILINE):
            if name in metrics:
                metrics[name].update(("label " + label, True) for label in re.findall(r'(\w+)="', labels))
        self.end()
        ledger = [
            [entry["command"], entry["state"]] for entry in replies["list"]["result"]["jobs"] if entry["job"] == job
        ]
        return {"replies": replies, "ledger": ledger, "routes": routes, "metrics": metrics, "keys": self.keys("hosted")}
