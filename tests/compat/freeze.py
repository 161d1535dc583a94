#!/usr/bin/env python3
"""Records a release in releases/NAME (see recording.py). Needs strace.

    SLUICE=BUILD/sluice SLUICE_BUILD_DIR=BUILD SLUICE_SOURCE_DIR=SOURCE PYTHONPATH=tests \\
        SLUICE_TEST_DIR=/tmp/recording build/venv/bin/python tests/compat/freeze.py NAME

Hosts store the paths of their copies, so give SLUICE_TEST_DIR a neutral name.
Each of TOPICS gets a subdirectory. Record its manual afterwards, with freeze_manual.py.
Recordings contain their own commands, so this script may grow with the product without affecting older ones.
"""

import copy
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys

from compat import clients, freeze_copies, freeze_receipts, interfaces, services
from compat.recording import RELEASES, pack, shape

# Each has a script freeze_TOPIC.py.
TOPICS = ("blocks borrowed converted derived dropped failover formats id_ranges imports increments intents joined "
          "ledger links merge_rules notes omitted parts pattern_ids points rdf readings removals repeated replay "
          "revert supplied tenants text_marks undo upgrade used_ids").split()
VALUES = {
    "bool": True,
    "int32": -(2**31),
    "int64": -(2**63),
    "uint64": 2**64 - 1,
    "float32": 1.5,
    "float64": -1e-300,
    "string": 'é "漢"\n',
    "bytes": "AP8=",
    "date": "1969-12-31",
    "timestamp": "2020-02-29T12:00:00.000001Z",
}
SCHEMA = {
    "nodes": {
        "P": {
            "key": "id",
            "properties": {"id": "int64", "name": "string?", "age": "int32?", "old": "string?"},
            "unique": [["name"]],
            "checks": {"age": {"min": 0, "max": 150}},
        },
        "V": {"key": ["a", "b"], "properties": {"a": "string", "b": "int32", **{t: t + "?" for t in VALUES}}},
    },
    "edges": {
        "E": {"from": "P", "to": "P", "properties": {"w": "float32?"}, "key": []},
        "M": {"from": "P", "to": "P", "properties": {}},
    },
}
ID = "00000000-0000-7000-8000-000000000000"
SAMPLES = {"": "", "UUID": ID, "ID": ID, "COMMIT": ID, "SIZE": "64M", "DURATION": "30d", "F": "csv", "C": ";"}
LOAD = "load G P=p.csv E=e.csv M=m.csv V=v.jsonl --index -m first --op-id 00000000-0000-7000-8000-000000000001"
MUTATE = "mutate G edit.jsonl --op-id 00000000-0000-7000-8000-000000000002"
MERGE = "merge G merged --delete-source --op-id 00000000-0000-7000-8000-000000000003"
HISTORY = f"""{LOAD}
checkpoint create G first
load G P=packed.csv --compress
load G P=upsert.csv --mode upsert
branch create G merged
mutate G ours.jsonl --branch merged
{MUTATE}
{MERGE}
optimize G E --compress
index G
mutate G new.jsonl
revert G --to 6
schema apply G second.json --allow-data-loss
branch create G side
mutate G theirs.jsonl --branch side
mutate G last.jsonl"""

# "=" records the output's values, "~" its shape. Each group starts from the stored graphs.
READS = """~ verify {0}
= count {0}
= scan {0} P
= scan {0} V
= scan {0} E
= scan {0} M
= scan {0} P --branch side --where id<9 --columns id,age
= scan {0} P --at first --order-by key --limit 9
= get {0} P 1 41
= neighbors {0} P 1 --edge E --depth 2 --direction both
= log {0} --all
= checkpoint list {0}
= schema show {0}
= changes {0} --since {{cursor}}
"""
GROUPS = {
    "graph": READS.format("G")
    + f"""= diff G first side --keys
= diff G 2 3
~ show G first
~ describe G
~ describe G V
~ branch list G
~ status G
~ version
~ export G exported --format jsonl
~ salvage G P --into salvaged
= count salvaged
~ init fresh --schema schema.json --mode single
~ {LOAD}
~ {MUTATE}
~ {MERGE}
~ {MUTATE.replace("edit", "new")}
~ load G P=packed.csv
~ mutate G duplicate.jsonl
~ scan G Absent
~ mutate G new.jsonl
~ load G P=more.csv
~ merge G side
~ merge G side --on-conflict theirs
~ schema plan G third.json
~ schema apply G third.json
~ branch create G later --from first
~ revert G --to first --branch side
~ branch delete G later
~ checkpoint create G second
~ checkpoint delete G first
~ optimize G
~ index G
~ backup G backup
~ verify backup
= count backup
~ gc G --keep 1
~ verify G
= scan G P --columns id,label,age,city
= neighbors G P 1 --edge E""",
    "backup": READS.format("backup") + "~ mutate backup new.jsonl\n= count backup\n~ verify backup",
    "collected": """~ verify collected
= log collected
= scan collected P
~ load collected P=more.csv
= count collected""",
}
EDGES_SCHEMA = {
    "nodes": {name: {"key": "id", "properties": {"id": key}} for name, key in (("I", "int64"), ("T", "string"))},
    "edges": {
        name + "E": {"from": name, "to": name, "properties": {"w": "float64?"}, "key": []} for name in ("I", "T")
    },
}
GROUPS["edges"] = """~ verify edges
= count edges
= scan edges IE --where from<3
= scan edges IE --where to>1000
= neighbors edges I 1 --edge IE --direction both
= neighbors edges T 1 --edge TE --direction both
~ load edges IE=narrow.csv
~ load edges I=gone.csv T=gone.csv --mode delete --detach
= count edges
~ optimize edges
~ verify edges"""
EXTENDED = {
    **VALUES,
    "decimal(38,9)": "-12345678901234567890123456789.123456789",
    "vector<2>": [0.5, -1],
    "json": {"b": [1.5, None, "é"], "a": {}},
}
EXTENDED.update({f"list<{name}>": [value, None] for name, value in list(EXTENDED.items())[:-2]})
TYPES_ROW = {f"p{number}": value for number, value in enumerate(EXTENDED.values())}
TYPES_PROPERTIES = {f"p{number}": name + "?" for number, name in enumerate(EXTENDED)}
GROUPS["types"] = """~ verify types
= scan types N
= scan types L
= neighbors types N 1 --depth 3
= path types N 1 N 3
= changes types --since 1
~ export types exported --format jsonl
~ optimize types --compress
= scan types N
= scan types L
~ verify types"""
GROUPS["plan"] = """~ import planned --plan plan.json
= schema show planned
= scan planned people
= scan planned Edge
~ load planned --plan plan.json --mode overwrite
= count planned"""
OPEN = """CREATE CONSTRAINT FOR (p:Person) REQUIRE p.name IS UNIQUE
CREATE (:Person {name: 'Ann', age: 30})-[:KNOWS {since: 2020, note: 'school', v: [1.0, 0.0]}]->(:Person {name: 'Cy'})
CREATE (:Person:Admin {name: 'Bo'}), (:Person {name: 'Di', age: 'old', rest: duration('P1D')}), ({name: 'none'})
MATCH (p:Person {name: 'Cy'}) SET p:Guest
CREATE VECTOR INDEX meaning FOR (d:Doc) ON d.v OPTIONS {indexConfig: {`vector.dimensions`: 2}}
UNWIND range(0, 4199) AS i CREATE (:Doc {year: i % 2000, title: 't' + toString(i % 1000), v: [i % 8 * 1.0, 1.0]})
CREATE INDEX by_year FOR (d:Doc) ON (d.year)
CREATE FULLTEXT INDEX words FOR (d:Doc) ON EACH [d.title]
CREATE FULLTEXT INDEX notes FOR ()-[k:KNOWS]-() ON EACH [k.note]
CREATE VECTOR INDEX ties FOR ()-[k:KNOWS]-() ON k.w OPTIONS {indexConfig: {`vector.dimensions`: 2}}
MATCH ()-[k:KNOWS]->() SET k.w = [0.0, 1.0]"""
GROUPS["open"] = """~ verify open
~ status open
= count open
= schema show open
= scan open Person
= scan open Doc --where year=1962
~ search open Doc --text t7
= sql open -- select count(*) as n from Doc where year = 7
= query open -- MATCH (p:Person) OPTIONAL MATCH (p)-[k]->() RETURN p, k, elementId(p) ORDER BY p.name
= query open -- SHOW INDEXES
= query open -- SHOW CONSTRAINTS
= query open -- CALL db.labels()
= query open -- CALL db.relationshipTypes()
= query open -- CALL db.propertyKeys()
= query open -- CALL db.constraints()
= query open -- CALL db.indexes()
= query open -- CALL db.ping()
~ query open -- CALL dbms.components()
= query open -- CALL db.index.fulltext.queryNodes('words', 't7') YIELD node, score RETURN sum(node.year), count(score)
= query open -- CALL db.index.vector.queryNodes('meaning', 1, [0, 1]) YIELD node, score RETURN node.v, round(score)
= query open -- CALL db.index.fulltext.queryRelationships('notes', 'school') YIELD relationship RETURN relationship
= query open -- CALL db.index.vector.queryRelationships('ties', 1, [0, 1]) YIELD relationship RETURN relationship
= query open -- CALL sluice.search('Doc', {text: 't7'}) YIELD node, relationship, score RETURN sum(node.year)
~ query open -- CREATE (:Person {name: 'Ann'})
~ query open -- CREATE (:Doc {year: 1})
~ query open -- CREATE (:Cat {name: 'Tom'}), (:Person {name: 'Ed', city: 'Oslo'})
~ merge open side
~ optimize open --purge
~ gc open --keep 1
~ verify open
= query open -- MATCH (n) WHERE NOT n:Doc RETURN labels(n), properties(n) ORDER BY n.name"""
KEYED = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64", "code": "int64"}}},
    "edges": {"E": {"from": "P", "to": "P"}},
}
GROUPS["rekeyed"] = """~ verify rekeyed
= schema show rekeyed
= scan rekeyed E
= scan rekeyed E --at 2
= changes rekeyed --since 2
= query rekeyed -- MATCH (a)-[:E]->(b) RETURN a.id, b.id
~ revert rekeyed --to 2
= query rekeyed -- MATCH (a)-[:E]->(b) RETURN a.id, b.id
~ verify rekeyed"""
GROUPS["evolved"] = """= scan evolved P
~ schema apply evolved keyed.json --allow-data-loss
~ load evolved P=city-2.csv --evolve
= scan evolved P
~ load evolved P=city-1.csv --mode sync
= scan evolved P
~ verify evolved"""
GROUPS["armed"] = """= count armed
~ recover armed --probe
~ recover armed
= count armed
~ verify armed"""
FACT = "MERGE (p:Person {id: 7}) MERGE (t:Topic {name: 'tides'}) MERGE (p)-[s:STUDIES]->(t) MERGE (p)-[:LIKES]-(t)"
FACTS = """= query twins -- MATCH (n) RETURN elementId(n), labels(n), properties(n) ORDER BY elementId(n)
= query twins -- MATCH (a)-[r]->(b) RETURN elementId(a), type(r), properties(r), elementId(b) ORDER BY type(r)"""
GROUPS["twins"] = f"""~ verify twins
{FACTS}
~ merge twins third
{FACTS}
~ merge twins rival
~ merge twins rival --on-conflict theirs
{FACTS}
~ merge twins second
{FACTS}
~ verify twins"""
SUMS = """= query large -- MATCH (a:N)-[r]->(b:N) RETURN type(r), count(*), sum(r.w), sum(a.k * b.k) ORDER BY type(r)
= query large -- MATCH (n) RETURN count(*), sum(n.k), collect(n.late)"""
GROUPS["large"] = f"""~ verify large
~ status large
= upgrade large
= count large :N
= query large -- SHOW CONSTRAINTS
= query large --at 5 -- MATCH ()-[r]->() RETURN count(*)
{SUMS}
~ query large -- CREATE (:New:N {{k: 1}})
~ query large -- CREATE (:New:Mixed {{id: 'two'}})
~ query large -- MATCH (a:L1) CREATE (a)-[:U {{w: 2}}]->(:New:N {{k: 99}})
~ merge large side
~ optimize large
~ gc large --keep 1
{SUMS}
~ verify large"""
RECOVERY = """= count {0}
~ status {0}
~ recover {0} --probe
~ recover {0}
~ log {0} --audit
~ mutate {0} new.jsonl
= scan {0} P --columns id
~ verify {0}"""


def update(key, age):
    return {"op": "update", "node": "P", "key": key, "set": {"age": age}}


def dump(value, depth):
    """JSON with one line for each value at `depth`."""
    if depth == 0 or not isinstance(value, dict):
        return json.dumps(value)
    return "{\n" + ",\n".join(f"{json.dumps(key)}: {dump(item, depth - 1)}" for key, item in value.items()) + "\n}"


class Freezer(clients.Clients):
    varying = staticmethod(shape)

    def write_inputs(self):
        self.write("p.csv", "id,name,age,old\n" + "".join(f"{i},n{i},{i if i % 3 else ''},x\n" for i in range(20)))
        self.write("packed.csv", "id,age\n" + "".join(f"{i},7\n" for i in range(40, 70)))
        self.write("upsert.csv", "id,name,age\n2,two,22\n30,thirty,30\n")
        self.write("more.csv", "id\n200\n201\n")
        self.write("e.csv", "from,to,w\n" + "".join(f"{i % 5},{(i + 1) % 20},{i / 4}\n" for i in range(20)))
        self.write("m.csv", "from,to\n1,2\n1,2\n3,3\n")
        records = {
            "v": [{"a": "full", "b": 1, **VALUES}, {"a": "null", "b": 2}],
            "edit": [update(1, 11), {"op": "delete", "node": "P", "key": 6, "detach": True}],
            "ours": [update(3, 33)],
            "theirs": [update(4, 44), update(5, 55)],
            "last": [
                update(4, 45),
                {"op": "insert", "node": "V", "set": {"a": "logged", "b": 3, **VALUES}},
                {"op": "insert", "edge": "E", "from": 1, "to": 41, "set": {"w": 1}},
                {"op": "delete", "node": "P", "key": 42},
            ],
            "new": [{"op": "insert", "node": "P", "set": {"id": 100}}],
            "duplicate": [{"op": "insert", "node": "P", "set": {"id": 101, "label": "n7"}}],
        }
        for name, lines in records.items():
            self.write(name + ".jsonl", "".join(json.dumps(line) + "\n" for line in lines))
        schema = copy.deepcopy(SCHEMA)
        schema["nodes"]["P"].update(
            unique=[["label"]],
            properties={
                "id": "int64",
                "label": {"type": "string?", "renamed_from": "name"},
                "age": "int64?",
                "city": {"type": "string", "default": "unknown"},
            },
        )
        self.write("second.json", schema)
        schema["nodes"]["P"]["properties"].update(label="string?", extra="bool?")
        self.write("third.json", schema)

    def load_edges(self):
        """Narrow and wide endpoints, compression, and adjacency that serves as the runs of several fragments."""
        small = {"SLUICE_TEST_ADJACENCY_RUNS": "1", "SLUICE_TEST_CHUNK": "4000"}
        self.write("ids.csv", "id\n" + "".join(f"{i}\n" for i in (*range(100), 2**40)))
        self.write("gone.csv", "id\n2\n")
        edges = (f"{i % 100},{(i // 100 + i) % 100},{i / 4}\n" for i in range(900))
        self.write("narrow.csv", "from,to,w\n" + "".join(edges))
        self.write("wide.csv", f"from,to\n1,{2**40}\n")
        self.init(EDGES_SCHEMA, "edges")
        self.done("load", "edges", "I=ids.csv", "T=ids.csv", "IE=narrow.csv", "TE=narrow.csv", "--index", env=small)
        self.done("load", "edges", "IE=wide.csv", "TE=wide.csv", "--index", "--compress")

    def store_types(self):
        """Every property type on nodes and edges: in fragments, plain and compressed, and in row records."""
        nodes = {"N": {"key": "id", "properties": {"id": "int64", **TYPES_PROPERTIES}}}
        self.init({"nodes": nodes, "edges": {"L": {"from": "N", "to": "N", "properties": TYPES_PROPERTIES}}}, "types")
        for key, flag in ((1, "--index"), (2, "--compress")):
            self.write("n.jsonl", json.dumps({"id": key, **TYPES_ROW}) + "\n" + json.dumps({"id": -key}))
            self.write("l.jsonl", {"from": 1, "to": key, **TYPES_ROW})
            self.done("load", "types", "N=n.jsonl", "L=l.jsonl", flag)
        for record in ({"node": "N", "key": 3}, {"edge": "L", "from": 2, "to": 3}):
            self.done("mutate", "types", self.write("small.jsonl", {"op": "insert", **record, "set": TYPES_ROW}))

    def store_open(self):
        """Labels, `_extra`, constraints, and every kind of index with its files."""
        self.done("init", "open", "--open")
        for text in OPEN.split("\n"):
            self.done("query", "open", text)
        self.done("branch", "create", "open", "side")
        self.done("query", "open", "CREATE (:Cat {name: 'Kit'})", "--branch", "side")

    def store_declared(self):
        """Closed schemas with a changed key, with an evolved property, and with the intent of a killed statement."""
        for graph in ("rekeyed", "evolved", "armed"):
            self.done("init", graph, "--schema", self.write("keyed.json", KEYED))
        self.done("query", "rekeyed", "CREATE (:P {id: 1, code: 2})-[:E]->(:P {id: 2, code: 3}), (:P {id: 3, code: 1})")
        changed = {**KEYED, "nodes": {"P": {**KEYED["nodes"]["P"], "key": "code"}}}
        self.done("schema", "apply", "rekeyed", self.write("rekeyed.json", changed))
        for key in (1, 2):
            self.write(f"city-{key}.csv", f"id,code,city\n{key},{key},Oslo\n")
        self.done("load", "evolved", "P=city-1.csv", "--evolve")
        text = "UNWIND range(1, 5000) AS i CREATE (:P {id: i, code: 0})"
        killed = self.run_program("query", "armed", text, env={"SLUICE_FAILPOINT": "arm.after=kill"})
        self.assertEqual(killed.code, -signal.SIGKILL)

    def store_twins(self):
        """Branches that add the same facts. Two are merged, and then one changes the values that paired them.

        Only the stored `_twins` can pair that branch's rows again."""
        self.done("init", "twins", "--open")
        self.done("query", "twins", "CREATE CONSTRAINT FOR (p:Person) REQUIRE p.id IS UNIQUE")
        changes = {"first": "p.a = 1", "second": "p.b = 2, s.b = 2", "third": "t.c = 3, s.c = 3", "rival": "p.a = 4"}
        for branch, change in changes.items():
            self.done("branch", "create", "twins", branch)
            self.done("query", "twins", f"{FACT} SET {change}", "--branch", branch)
        for branch in ("first", "second"):
            self.done("merge", "twins", branch)
        rename = "MATCH (p)-[s:STUDIES]->(t) SET p.id = 8, s.later = true, t.name = 'waves'"
        self.done("query", "twins", rename, "--branch", "second")

    def store_large(self):
        """A graph whose schemas have version 5, the later ones as patches."""
        freeze_receipts.create_large(self.path("large"))
        self.done("branch", "create", "large", "side")
        self.done("query", "large", "MATCH (a:L1), (b:L2) CREATE (a)-[:S {w: 1}]->(b)")
        self.done("query", "large", "MATCH (a:L3) SET a.late = 'x' CREATE (a)-[:T {w: 5}]->(a)", "--branch", "side")
        stored = b"".join(path.read_bytes() for path in pathlib.Path(self.path("large/schema")).iterdir())
        for version in (b"sluice-schema/5", b"sluice-schema-patch/1"):
            self.assertTrue(b'{"format":"%s"' % version in stored, version)

    def store_splits(self):
        """Returns splits of types and labels, at heads and at an earlier commit, each with its rows."""
        found = {}
        for graph, name, place in (
            ("G", "P", {}),
            ("G", "E", {}),
            ("G", "P", {"at": "first"}),
            ("G", "P", {"branch": "side"}),
            ("open", ":Person", {}),
            ("open", ":KNOWS", {}),
        ):
            with services.sluice.Graph.open(self.path(graph), write=False) as handle, handle.snapshot(**place) as view:
                for split in view.splits(name, 3):
                    rows = handle.to_arrow(name, split=split).to_pylist()
                    found[split] = {"graph": graph, "type": name, "rows": rows}
        return found

    def record_services(self, release, name, observers):
        observed = {}
        for part, observe in observers.items():
            self.setUp()
            self.unpack(release)
            observed[part] = observe(self)
        (release / name).write_text(dump(observed, 3) + "\n")

    def record_interfaces(self, release):
        host = self.observe_host()
        host["replies"] = shape(host["replies"])
        (release / "host.json").write_text(dump(host, 2) + "\n")
        interface = {
            "c": interfaces.c_interface(),
            "python": interfaces.python_interface(self.path("python")),
            "flags": self.flags(),
        }
        (release / "interface.json").write_text(dump(interface, 3) + "\n")

    def kill_loads(self):
        """Kills an embedded load at each write in turn; keeps one graph for each way that recovery can go."""
        program = "import sluice; sluice.Graph.open('killed', write=True).load({'P': 'more.csv'})"
        environment = {
            **os.environ,
            "PYTHONPATH": str(interfaces.SOURCE / "python"),
            "SLUICE_LIBRARY": interfaces.LIBRARY,
        }
        kept = {}
        for call in range(1, 100):
            shutil.copytree(self.path("hosted"), self.path("killed"))
            status = subprocess.run(
                [
                    "strace",
                    "-o",
                    os.devnull,
                    "-e",
                    f"inject=pwrite64:signal=KILL:when={call}",
                    sys.executable,
                    "-c",
                    program,
                ],
                cwd=self.folder,
                env=environment,
                check=False,
            ).returncode
            self.assertIn(status, (0, -signal.SIGKILL))
            probe = self.run_program("recover", "killed", "--probe", "--json").out
            outcome = re.search(r'"classification": ?"([^"]+)"', probe)
            if outcome and outcome[1] not in kept:
                kept[outcome[1]] = f"pending-{len(kept) + 1}"
                shutil.copytree(self.path("killed"), self.path(kept[outcome[1]]))
            shutil.rmtree(self.path("killed"))
            if status == 0:
                break
        self.assertTrue(kept, "no kill left an intent")
        return kept.values()

    def kill_host(self):
        """Leaves a job in the ledger: its input is a pipe that never ends."""
        self.configure("hosted")
        self.serve()
        connection, pipe = self.connect(), os.pipe()
        reply = connection.ask(
            "submit",
            graph="hosted",
            command="load",
            words=["hosted", "P=slow.csv"],
            inputs=["slow.csv"],
            descriptors=pipe[:1],
            wait=False,
        )
        self.write("job", reply["result"]["job"])
        self.end(signal.SIGKILL, -signal.SIGKILL)
        connection.close()
        for name in ("c.json", "log"):
            os.remove(self.path(name))

    def flags(self):
        """For each command, every flag in its help, with a value where it takes one."""
        found = {}
        for command in re.findall(r"^  ([a-z]+)  ", self.done("help").out, re.MULTILINE):
            arguments = []
            for short, flag, values in re.findall(
                r"^  (?:(-\w), )?(-[-\w]+)(?: (\S+))?", self.done("help", command).out, re.MULTILINE
            ):
                if flag != "--help":
                    value = values.split("|")[0] if values.islower() else SAMPLES.get(values, "1")
                    arguments += [f"{name} {value}".strip() for name in (short, flag) if name]
            found[command] = arguments
        return found

    def freeze(self, release):
        self.write_inputs()
        self.init(SCHEMA)
        self.init(SCHEMA, "hosted")
        for command in HISTORY.split("\n"):
            self.done(*command.split())
        cursor = next(line["cursor"] for line in self.done("changes", "G", "--since", "3").lines if "cursor" in line)
        self.done("backup", "G", "backup")
        shutil.copytree(self.path("G"), self.path("collected"))
        for age in range(70):  # enough small commits to be compacted
            self.done("mutate", "collected", self.write("small.jsonl", update(age % 5, age)))
        self.done("gc", "collected", "--keep", "2")
        groups = {**GROUPS, **{name: RECOVERY.format(name) for name in self.kill_loads()}}
        self.load_edges()
        self.store_types()
        self.write_rows()
        self.done("import", "imported", "people.csv", "links.csv", "--plan-out", "plan.json")
        self.store_open()
        self.store_declared()
        self.store_twins()
        self.store_large()
        splits = self.store_splits()
        self.store_host_backup()
        self.store_catalog()
        self.store_bucket()
        self.kill_host()
        release.mkdir(parents=True)
        pack(self.folder, release / "graphs.tar.xz")
        self.record_interfaces(release)
        self.record_services(release, "services.json", services.OBSERVERS)
        self.record_services(release, "clients.json", clients.OBSERVERS)
        (release / "splits.json").write_text(dump(splits, 1) + "\n")
        with open(release / "commands.jsonl", "w") as file:
            for group, script in groups.items():
                self.setUp()
                self.unpack(release)
                for line in script.replace("{cursor}", cursor).split("\n"):
                    result = self.observe(line[2:])
                    step = {"group": group, "command": line[2:], "result": result if line[0] == "=" else shape(result)}
                    print(json.dumps(step, separators=(",", ":")), file=file)


def freeze(kind, release):
    kind.setUpClass()
    freezer = kind()
    try:
        freezer.setUp()
        freezer.freeze(release)
    finally:
        freezer.doCleanups()


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
    freeze(freeze_receipts.Freezer, RELEASES / sys.argv[1])
    freeze(freeze_copies.Freezer, RELEASES / sys.argv[1])
    for topic in TOPICS:
        subprocess.run([sys.executable, "-m", f"compat.freeze_{topic}", f"{sys.argv[1]}/{topic}"], check=True)
