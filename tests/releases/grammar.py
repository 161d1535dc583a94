"""Generates a program from a seed.

A program creates a graph that is open, declared or imported, and then takes steps from the productions below. Each seed
uses a random subset of them, so that a few features meet often (swarm testing). The generator remembers names, such as
branches and operation ids, but has no model of the data: the release is the model, also of the steps that it refuses.

Graphs are directories whose names start with "graph". Any change here changes the programs of the fixed seeds.
"""

import json
import random

from releases.inputs import ENDPOINTS, Inputs
from releases.program import step
from releases.statements import CITIES, IDS, Statements

GRAPH = "graph"
FLAGS = {"operation": "op-id", "start": "from"}
PRODUCTIONS = {
    "read": 3, "write": 4, "change_schema": 1, "search": 3, "transact": 4, "retry": 3, "mutate": 2, "load": 3,
    "import_other": 2, "inspect": 2, "branch": 3, "travel": 1, "maintain": 2, "back_up": 1, "export": 1,
}


def generate(seed, release):
    """The program of a seed. It uses only what that release offers."""
    return Generator(random.Random(seed), tuple(map(int, release.split(".")))).program()


def flags(options):
    words = []
    for name, value in options.items():
        words += ["--" + FLAGS.get(name, name).replace("_", "-"), *([] if value is True else [str(value)])]
    return words


class Generator(Statements):
    def __init__(self, random, version):
        super().__init__(random, version)
        self.inputs = Inputs(random)
        self.origin = self.pick("open", "open", "declared", "imported")
        self.mode = "optimistic" if self.origin == "imported" else self.pick("optimistic", "single", "queued")
        self.steps, self.repeatable, self.branches, self.checkpoints, self.names = [], [], ["main"], [], 0

    def program(self):
        getattr(self, f"start_{self.origin}")()
        enabled = [name for name in PRODUCTIONS if self.chance(0.5)] or ["write"]
        for name in self.random.choices(enabled, [PRODUCTIONS[name] for name in enabled], k=20):
            getattr(self, f"add_{name}")()
        self.add(step("command", "verify", GRAPH))
        return self.steps

    def add(self, one):
        self.steps.append(one)
        if "operation" in one.options or "--op-id" in one.arguments:
            self.repeatable.append(one)

    def name(self, prefix):
        self.names += 1
        return f"{prefix}{self.names}"

    def add_files(self, directory, files):
        self.steps += [step("write", f"{directory}/{name}", text) for name, text in files.items()]

    def either(self, words, method, *arguments, **options):
        """An operation by the command, whose words name the graph, or by the method of Graph."""
        if self.chance(0.5):
            return step("command", *words, *flags(options))
        return step("call", GRAPH, method, *arguments, **options)

    def on_branch(self):
        branch = self.pick(*self.branches)
        return {} if branch == "main" else {"branch": branch}

    def write_options(self):
        return self.on_branch() | self.maybe(0.3, lambda: {"operation": self.name("op")}, {})

    def statement(self, text, ordered=False, **options):
        order = {"ordered": True} if ordered else {}
        if self.chance(0.3):
            return step("command", "query", GRAPH, text, *flags(options), **order)
        return step("query", GRAPH, text, **options, **order, **self.maybe(0.15, {"fetch": False}, {}))

    # The start of a program

    def add_creation(self, schema):
        if self.chance(0.5):
            self.add(step("create", GRAPH, schema, mode=self.mode))
        else:
            source = ["--schema", "-"] if schema else ["--open"]
            self.add(step("command", "init", GRAPH, *source, "--mode", self.mode, stdin=json.dumps(schema)))

    def add_rows(self):
        self.add(self.statement(self.create_all("Person", IDS)))
        self.add(self.statement(self.create_all("Doc", IDS)))
        self.add(self.statement(self.connect_all([list(pair) for pair in self.inputs.pairs(IDS, 16)])))

    def start_open(self):
        self.add_creation(None)
        rules = [self.constraint(), self.constraint(), self.text_index(), self.vector_index()]
        before = [rule for rule in rules if self.chance(0.5)]
        self.steps += map(self.statement, before)
        self.add_rows()
        self.steps += [self.statement(rule) for rule in rules[2:] if rule not in before]

    def start_declared(self):
        person = {"id": "int64", "name": "string?", "age": self.pick("int32?", "int64?"),
                  "score": self.pick("float64?", "float64?", "float32?"), "city": "string?"}
        document = {"id": "int64", "title": "string?", "body": "string?", "v": "vector<3>?"}
        indexes = {"words": {"kind": "text", "on": ["title", "body"]}, "meaning": {"kind": "vector", "on": "v"}}
        rules = self.maybe(0.5, {"unique": [["name"]]}, {}) | self.maybe(0.3, {"checks": {"age": {"min": 0}}}, {})
        knows = {"from": "Person", "to": "Person", "properties": {"w": "int64?"}} | self.maybe(0.5, {"key": []}, {})
        self.add_creation({
            "nodes": {"Person": {"key": "id", "properties": person, **rules},
                      "Doc": {"key": "id", "properties": document, "indexes": indexes},
                      "Event": {"key": "id", "properties": {"id": "int64", "at": "timestamp?"}}},
            "edges": {"KNOWS": knows}})
        self.add_rows()

    def start_imported(self):
        self.add_files("start", self.inputs.parts("Person", [self.person(key) for key in IDS]))
        self.add_files("start", self.inputs.parts("KNOWS", self.inputs.edges(IDS, self.pick(*ENDPOINTS))))
        self.add_files("start", {"Doc.jsonl": self.inputs.table(".jsonl", [self.document(key) for key in IDS])})
        self.add_files("start", {"Event.csv": "id,at\n1,2011-02-03T04:05:06Z\n"})
        sources = self.pick(["start"], ["Person=start/Person*", "KNOWS=start/KNOWS*", "start/Doc.jsonl", "start/E*"])
        self.add(step("command", "import", GRAPH, *sources, "--endpoints", "KNOWS=Person,Person",
                      *self.maybe(0.3, ["--edge-key", "KNOWS="], [])))
        self.add(self.statement(self.text_index()))

    # Statements and transactions

    def any_write(self):
        return self.open_write() if self.origin == "open" and self.chance(0.2) else self.write()

    def add_read(self):
        self.add(self.statement(*self.read(), **self.on_branch()))

    def add_write(self):
        self.add(self.statement(self.any_write(), **self.write_options(), **self.maybe(0.05, {"dry_run": True}, {})))

    def add_change_schema(self):
        self.add(self.pick(
            *[lambda: self.statement(self.schema_change(), **self.on_branch())] * 3,
            lambda: step("call", GRAPH, "add_property", "Person", self.name("extra"), "int64",
                         default=self.pick(None, 7), **self.on_branch())))

    def add_search(self):
        text, vector = self.search_text(), self.vector()
        self.add(self.pick(
            *[lambda: self.statement(self.search(), **self.on_branch())] * 4,
            step("command", "search", GRAPH, "Doc", f"--text={text}", "--columns", "id", "--limit", "100"),
            step("call", GRAPH, "search", "Doc", vector=vector, on="v", columns=["id"], limit=100)))

    def add_transact(self):
        branch, actions, has_written = self.on_branch(), [], False
        # The letters stand for a read, a write, a write beside the transaction and an exchange of names.
        for kind in self.pick("w", "rw", "ww", "r", "rbw", "rbw", "rwb", "rwb", "wb", "wbw", "brw", "rbr", "www", "n"):
            if kind == "r":
                actions.append(["fetch", self.read()[0]])
            elif kind == "n":
                actions += [["run", text] for text in self.exchange_of_names()]
            elif kind == "w":
                actions.append([self.pick("fetch", "run"), self.pick(self.any_write, self.any_write, self.event)])
                has_written = True
            else:
                actions.append(["beside", list(self.concurrent_write(branch, has_written))])
        operation = self.maybe(0.4, lambda: {"operation": self.name("op")}, {})
        self.add(step("transaction", GRAPH, actions, **branch, **operation, **self.maybe(0.1, {"rollback": True}, {})))

    def concurrent_write(self, branch, has_written):
        text = self.pick(self.any_write, self.update)
        # In a queue, another process would wait for the transaction, which waits for that process. On 0.4.0, so would
        # a write with a timeout, until that has passed.
        would_wait = self.mode == "queued" and has_written
        others = [] if would_wait else [step("command", "query", GRAPH, text, *flags(branch))]
        timeout = {} if would_wait and self.version == (0, 4, 0) else {"timeout": 10}
        return self.pick(*[step("query", GRAPH, text, **branch)] * 2, *others,
                         step("query", GRAPH, text, **branch, **timeout),
                         lambda: step("call", GRAPH, "mutate", [self.record()], **branch))

    def add_retry(self):
        """Repeats a request under its operation id, or uses the id for another request."""
        while not self.repeatable:
            self.pick(self.add_write, self.add_transact, self.add_transact, self.add_mutate)
        first = self.pick(*self.repeatable[-3:])
        if self.chance(0.2):
            self.add_maintain()
        if "operation" in first.options and self.chance(0.2):
            actions = [["fetch", self.pick(self.any_write, lambda: self.read()[0])]]
            first = step("transaction", GRAPH, actions, operation=first.options["operation"])
        self.steps.append(first)

    # Mutations and files

    def record(self):
        node = {"node": "Person", "key": self.id()}
        values = self.pick({"age": self.pick(-1, 5, 50)}, {"city": self.pick(*CITIES, None)}, {"name": "Zed"})
        edge = {"edge": "KNOWS", "from": self.id(), "to": self.id()}
        insert = {"op": "insert", "node": "Person", "set": self.person(self.new_id())}
        if self.origin == "open":  # its types have no keys
            return insert
        return self.pick(
            insert, {"op": "upsert", **node, "set": self.person(node["key"])}, {"op": "update", **node, "set": values},
            {"op": "update", **node, "set": values, "if": {"age": 30}}, {"op": "assert", **node, "present": True},
            {"op": "delete", **node, "detach": self.chance(0.8)}, {"op": "insert", **edge, "set": {"w": 9}})

    def add_mutate(self):
        records, options = self.several(self.record, 3), self.write_options()
        lines = "".join(json.dumps(record) + "\n" for record in records)
        self.add(self.pick(step("command", "mutate", GRAPH, *flags(options), stdin=lines),
                           step("call", GRAPH, "mutate", records, **options)))

    def add_load(self):
        modes = ["insert"] if self.origin == "open" else ["insert", "upsert", "overwrite", "sync", "sync", "delete"]
        mode, label, directory = self.pick(*modes), self.pick("Person", "Person", "Doc", "KNOWS"), self.name("input")
        keys = [self.new_id() for _ in range(4)] if mode == "insert" else self.random.sample(range(1, 15), 11)
        if label == "KNOWS" and self.origin != "open":
            rows = self.inputs.edges(IDS)
        else:
            label = label.replace("KNOWS", "Person")
            rows = [{"id": key} for key in keys[:2]] if mode == "delete" else [self.row(label, key) for key in keys]
        options = {"mode": mode} | self.write_options() | self.pick(
            *[{}] * 4, {"on_error": "skip"}, {"dry_run": True}, {"compress": True}, {"index": True})
        if mode in ("sync", "delete") and label != "KNOWS" and self.chance(0.9):
            options["detach"] = True
        if mode != "delete" and self.chance(0.15):
            rows, options = [row | {"rank": self.pick(1, 2)} for row in rows], options | {"evolve": True}
        if self.chance(0.15):
            self.add(step("call", GRAPH, "load", {label: rows}, **options))
            return
        self.add_files(directory, self.inputs.parts(label, rows))
        source = self.pick(directory, directory, f"{directory}/{label}*", f"{directory}/*.*")
        verb = "load" if mode == "delete" else self.pick("load", "import")
        self.add(self.either([verb, GRAPH, f"{label}={source}"], "load", {label: source}, **options))

    def add_import_other(self):
        graph, directory, files = self.name(GRAPH), self.name("input"), self.inputs.graph_files()
        self.add_files(directory, files)
        sources = self.pick([directory], [f"{directory}/{name}" for name in files])
        self.add(step("command", "import", graph, *sources))
        if self.chance(0.3):
            self.add(step("command", "import", graph, *sources, "--mode", self.pick("sync", "overwrite", "insert")))
        if self.chance(0.3):
            self.add(step("call", graph, "schema"))

    def add_export(self):
        directory, graph = self.name("export"), self.name(GRAPH)
        options = {"format": self.pick("csv", "jsonl", "arrow", "parquet", "graphml")} | self.on_branch()
        self.add(step("command", "export", GRAPH, directory, *flags(options)))
        self.add(step("command", "import", graph, directory))

    def add_inspect(self):
        key, other, branch = self.id(), self.id(), self.on_branch()
        where = self.pick("age >= 30", "city = 'Oslo' or score < 1", "id in (1, 2, 3)", "name starts_with 'A'")
        sql = self.pick("SELECT city, count(*) AS n, max(age) AS oldest FROM Person GROUP BY city",
                        f"SELECT id, name FROM Person WHERE id > {key}")
        walk = {"direction": self.pick("out", "in", "both"), "depth": self.pick(1, 2)}
        by_key = [] if self.origin == "open" else [
            lambda: self.either(["get", GRAPH, "Person", str(key)], "get", "Person", key, **branch),
            lambda: self.either(["neighbors", GRAPH, "Person", str(key)], "neighbors", "Person", key, **walk, **branch),
            lambda: step("command", "diff", GRAPH, "main", self.pick(*self.branches, *self.checkpoints), "--keys"),
            lambda: step("command", "get", GRAPH, "Person", str(key), str(other), *flags(branch))]
        self.add(self.pick(
            *by_key, lambda: self.either(["count", GRAPH, "Person"], "count", "Person", **branch),
            lambda: self.either(["scan", GRAPH, "Person"], "to_arrow", "Person", where=where, **branch),
            lambda: self.either(["sql", GRAPH, sql], "sql", sql, **branch),
            lambda: step("command", "describe", GRAPH, "Person", *flags(branch)),
            lambda: step("command", "branch", "list", GRAPH)))

    # History

    def add_branch(self):
        self.pick(*([self.add_fork] if len(self.branches) < 4 else []),
                  *([self.add_merge, self.add_merge, self.add_branch_deletion] if len(self.branches) > 1 else []))

    def add_fork(self):
        name, start = self.name("branch"), self.pick(*self.branches)
        self.add(self.either(["branch", "create", GRAPH, name], "create_branch", name, start=start))
        self.branches.append(name)
        for branch in self.some([name, start], 2):
            self.add(self.statement(self.any_write(), branch=branch))

    def add_merge(self):
        source, target = self.random.sample(self.branches, 2)
        options = {"into": target} | self.pick({}, {}, {"on_conflict": "ours"}, {"on_conflict": "theirs"})
        options |= self.maybe(0.2, lambda: {"operation": self.name("op")}, {})
        self.add(self.either(["merge", GRAPH, source], "merge", source, **options))

    def add_branch_deletion(self):
        name = self.pick(*self.branches[1:])
        self.branches.remove(name)
        self.add(self.either(["branch", "delete", GRAPH, name], "delete_branch", name))
        if self.chance(0.5):
            self.add_gc()

    def add_travel(self):
        if not self.checkpoints or self.chance(0.3):
            name = self.name("checkpoint")
            self.add(self.either(["checkpoint", "create", GRAPH, name], "create_checkpoint", name))
            self.checkpoints.append(name)
            self.add_write()
        place = self.pick(*self.checkpoints)
        self.add(self.pick(step("command", "revert", GRAPH, "--to", place), step("call", GRAPH, "revert", place),
                           lambda: self.statement(*self.read(), at=place)))

    def add_gc(self):
        self.add(self.either(["gc", GRAPH], "gc", **self.pick({}, {"keep": 1}, {"keep": 1})))

    def add_maintain(self):
        verb = self.pick("gc", "gc", "optimize", "index")
        if verb == "gc":
            self.add_gc()
        else:
            options = self.pick({}, {}, {"purge": True}, {"compress": True}) if verb == "optimize" else {}
            self.add(self.either([verb, GRAPH], verb, **options, **self.on_branch()))

    def add_back_up(self):
        self.add(self.either(["backup", GRAPH, "graph-copy"], "backup", "graph-copy"))
