"""The table of writers: each entry point that commits, and what it does to a graph (the reference model).

Every test of this directory reads it, those in C through write_rows.py; test_table.py fails if a writer is missing. A row's
words are a command line. In the place of the command they may have a C function (calls.c) or a Python method (driver/methods.py).

A state is what a reader can say: for each branch its people {id: name}, its edges {(from, to)} and the names of the properties, and the
names of all checkpoints. `does` changes a copy of such a state as the command must.
"""

import copy
import gzip
import json

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "name": "string?", "note": "string?"}, "unique": [["name"]]}},
          "edges": {"K": {"from": "P", "to": "P", "properties": {}, "key": []}}}
WIDER = copy.deepcopy(SCHEMA)
WIDER["nodes"]["P"]["properties"]["age"] = {"type": "int32", "default": 7}

# Small pieces and little memory, so that a small load has many tasks, spills, and reads its bytes chunk by chunk.
MANY = {"SLUICE_TEST_CHUNK": "1000", "SLUICE_TEST_RANGE": "20", "SLUICE_SPLIT": "200", "SLUICE_TEST_SPILL": "5"}

BASE = {"main": {"P": {i: "n%d" % i for i in range(1, 7)}, "K": {(1, 2), (2, 3), (4, 5)}, "properties": ("id", "name", "note"),
                 "other types": {}, "declares": False, "embedded": set()}}
NEWCOMERS = {i: "new %d" % i for i in range(100, 140)}
NEW_EDGES = {(i, i + 1) for i in range(100, 139)}
CHANGED = {1: "other", 50: "fifty"}

MANY_MORE = {i: "more %d" % i for i in range(2000, 2700)}

FILES = {
    "new.csv": "id,name\n" + "".join("%d,%s\n" % item for item in NEWCOMERS.items()),
    "edges.csv": "from,to\n" + "".join("%d,%d\n" % edge for edge in sorted(NEW_EDGES)),
    "bad.csv": "id,name\n" + "".join("%d,%s\n" % item for item in NEWCOMERS.items()) + "nobody,x\n",
    "up.csv": "id,name\n" + "".join("%d,%s\n" % item for item in CHANGED.items()),
    "up-keys.csv": "id\n" + "".join("%d\n" % key for key in CHANGED),
    "same.csv": "id,name,note\n1,other,\n2,stale,differs\n50,fifty,\n",
    "same-taken.csv": "id,name,note\n1,n2,\n",
    "upk.csv": "from,to\n1,2\n50,1\n",
    "over.csv": "id,name\n" + "".join("%d,over %d\n" % (i, i) for i in (1, 2, 3, 4, 5, 77)),
    "m.jsonl": '{"op":"insert","node":"P","set":{"id":20,"name":"twenty"}}\n{"op":"insert","edge":"K","from":20,"to":1}\n'
               '{"op":"update","node":"P","key":2,"set":{"name":"two"}}\n{"op":"delete","node":"P","key":4,"detach":true}\n',
    "many.jsonl": "".join('{"op":"insert","node":"P","set":{"id":%d,"name":"%s"}}\n' % item for item in MANY_MORE.items()),
    "big.jsonl": '{"op":"insert","node":"P","set":{"id":21,"name":"big","note":"%s"}}\n' % ("y" * 24000),
}


class Writer:
    """A command, what must be done before it, and what it does."""

    def __init__(self, name, words, does, *, prepare=(), env=None, operation=True, pool=False, branches=("main",), settles=None,
                 commits=True, layout=None, dead=None, full=False, halfway=None, other=None, bad=None, declares=None, sends=None,
                 steps=1, route=None, prepare_env=None):
        self.name, self.words, self.does, self.prepare = name, words, does, prepare
        self.env, self.prepare_env = env or {}, prepare_env
        self.operation = operation  # takes --op-id
        self.pool = pool            # work is done by workers under a supervisor
        self.branches = branches    # whose contents are looked at
        self.settles = settles      # "new": whatever happens, in the end it is done
        self.commits = commits      # by a commit on `branches`' first
        self.layout = layout        # a type whose fragments, or indexed fragments, it changes
        self.dead = dead            # a command of the preparation that is killed, and where
        self.full = full            # the active segment has no room for it
        self.halfway = halfway      # what stands when its commit does and what follows the commit does not
        self.other = other          # replacements of words that give the request other content
        self.bad = bad              # replacements for which it is refused because of the data
        self.declares = declares    # a text that it adds to the schema, without spaces
        self.sends = sends          # the command to which a Python method amounts: Python cannot run on the simulated disk
        self.steps = steps          # the most commits that it makes; the last has the operation id
        self.route = route or {}    # failpoints, and how often an undisturbed run must pass each

    def changed(self, replacements):
        assert set(replacements) <= set(self.words), self.name
        return [replacements.get(word, word) for word in self.words]

    def after(self, state):
        state = copy.deepcopy(state)
        self.does(state)
        return state


def insert(state):
    state["branches"]["main"]["P"].update(NEWCOMERS)
    state["branches"]["main"]["K"] |= NEW_EDGES


def upsert(state):
    state["branches"]["main"]["P"].update(CHANGED)
    state["branches"]["main"]["K"] |= {(1, 2), (50, 1)}


def upsert_if_same(state):
    state["branches"]["main"]["P"][1] = "other"


def overwrite(state):
    state["branches"]["main"]["P"] = {i: "over %d" % i for i in (1, 2, 3, 4, 5, 77)}


def on_a_new_branch(state):
    state["branches"]["made"] = copy.deepcopy(state["branches"]["main"])
    state["branches"]["made"]["P"].update(NEWCOMERS)
    state["branches"]["made"]["K"] |= NEW_EDGES


def change(state):
    people, edges = state["branches"]["main"]["P"], state["branches"]["main"]["K"]
    people.pop(4, None)
    people.update({20: "twenty", 2: "two"})
    state["branches"]["main"]["K"] = {edge for edge in edges if 4 not in edge} | {(20, 1)}


def insert_many(state):
    state["branches"]["main"]["P"].update(MANY_MORE)


def insert_big(state):
    state["branches"]["main"]["P"][21] = "big"


def merge(state):
    state["branches"]["main"]["P"].update({30: "thirty", 3: "three"})


def merge_and_delete(state):
    merge(state)
    state["branches"].pop("b")


def widen(state):
    state["branches"]["main"]["properties"] = ("id", "name", "note", "age")


def revert(state):
    state["branches"]["main"] = copy.deepcopy(BASE["main"])


def undo_change(state):
    main = state["branches"]["main"]
    main["P"].pop(20, None)
    main["P"].update({2: "n2", 4: "n4"})
    main["K"] = main["K"] - {(20, 1)} | {(4, 5)}


def undo_growth(state):
    state["branches"]["main"]["P"].pop(21, None)
    state["branches"]["main"]["properties"] = BASE["main"]["properties"]


def make_branch(state):
    state["branches"]["made"] = copy.deepcopy(state["branches"]["main"])


def delete_branch(state):
    state["branches"].pop("b", None)


def make_checkpoint(state):
    state["checkpoints"].add("made")


def delete_checkpoint(state):
    state["checkpoints"].discard("early")


def delete(state):
    state["branches"]["main"]["P"].pop(6)


def add_type(state, branch="main"):
    state["branches"][branch]["other types"]["Q"] = 2


def move_link(state):
    state["branches"]["main"]["other types"].update(Q=4, Q_boss=1)


def declare(state):
    state["branches"]["main"]["declares"] = True


def embed(state):
    state["branches"]["main"]["embedded"] = {1, 2}


def both(*effects):
    return lambda state: [does(state) for does in effects]


def nothing(state):
    pass


LOAD = ("load", "G", "P=new.csv", "K=edges.csv", "--workers", "2")
BRANCH = (("branch", "create", "G", "b"), ("mutate", "G", "b.jsonl", "--branch", "b"))
FILES["b.jsonl"] = ('{"op":"insert","node":"P","set":{"id":30,"name":"thirty"}}\n{"op":"update","node":"P","key":3,"set":{"name":"three"}}\n')
MAIN_MOVES = (("mutate", "G", "main.jsonl"),)
FILES["main.jsonl"] = '{"op":"insert","node":"P","set":{"id":40,"name":"forty"}}\n'
FRAGMENTS = (("load", "G", "P=one.csv", "K=one-k.csv"), ("load", "G", "P=two.csv"))
FILES.update({"one.csv": "id,name\n61,a\n62,b\n", "one-k.csv": "from,to\n61,62\n", "two.csv": "id,name\n63,c\n"})

FILES["open.json"] = json.dumps({**SCHEMA, "open": True})
STATEMENT = ("MATCH (a:P {id: 1}), (b:P {id: 2}), (c:P {id: 4}) CREATE (:P {id: 20, name: 'twenty'})-[:K]->(a) "
             "SET b.name = 'two' DETACH DELETE c")
STATEMENTS = ("MATCH (a:P {id: 1}) CREATE (:P {id: 20, name: 'twenty'})-[:K]->(a)", "MATCH (b:P {id: 2}) SET b.name = 'two'",
              "MATCH (c:P {id: 4}) DETACH DELETE c")
GROWING = STATEMENT + " SET b.age = 7"
ANOTHER, TAKEN = "CREATE (:P {id: 22})", "CREATE (:P {id: 22, name: 'n5'})"
INDEX = "CREATE INDEX by_note FOR (p:P) ON (p.note)"
CONSTRAINT = "CREATE CONSTRAINT one_note FOR (p:P) REQUIRE p.note IS UNIQUE"

SET_UP = (("load", "G", "P=base.csv", "K=base-k.csv"), ("checkpoint", "create", "G", "early"))  # from SCHEMA to BASE
OPEN = (("schema", "apply", "G", "open.json"),)
CHANGE = (("mutate", "G", "m.jsonl"),)
TWO_BRANCHES = (*BRANCH, ("branch", "create", "G", "c"))


def loading(word, other="new2.csv", bad="taken.csv"):
    """`other` and `bad` for a row with this input, FILE or TYPE=FILE."""
    prefix = word[:word.find("=") + 1]
    return {"other": {word: prefix + other}, "bad": bad and {word: prefix + bad}}


def running(statement):
    return {"other": {statement: ANOTHER}, "bad": {statement: TAKEN}}


def mutating(file):
    return loading(file, "main.jsonl", "taken.jsonl")


# Generation 3 updates a row of up.csv, and the load misses it at first. It plans twice, and checks all rows only once.
REDOING = {"env": {"SLUICE_TEST_LATE_GENERATION": "3", "SLUICE_TEST_BULK": "1", "SLUICE_NO_RESERVATIONS": "1"},
           "prepare": (("mutate", "G", "late.jsonl"),), "route": {"load.after_edits": 2, "load.before_key_check": 1}}
FILES["late.jsonl"] = '{"op":"update","node":"P","key":1,"set":{"note":"late"}}\n'
# A wide load stages no fragment. It takes no edges with a key, such as K's.
WIDE = {"env": {"SLUICE_TEST_WIDE_TABLES": "1", "SLUICE_TEST_LARGE_SCHEMAS": "1"}, "prepare": OPEN,
        "route": {"prepare.after_plan": 1, "load.before_fragment": 0}}
BORROWING = {"SLUICE_TEST_BORROW": "1"}
NOTES = ("load", "G", "P=notes.csv", "--mode", "upsert")
FILES["notes.csv"] = "id,note\n1,a\n2,b\n"
LINKED = (("import", "G", "Q=linked.csv", "--link", "Q.boss=P.name"),)
FILES.update({"linked.csv": "id,boss\n1001,n1\n1002,n2\n1003,\n", "moved.csv": "id,boss\n1001,n3\n1002,\n1003,\n1004,\n",
              "dangling.csv": "id,boss\n1001,nobody\n"})
MERGING = {"other": {"b": "c"}, "branches": ("main", "b")}

WRITERS = [
    Writer("load", LOAD, insert, pool=True, env=MANY, **loading("P=new.csv")),
    Writer("load-skip", ("load", "G", "P=bad.csv.gz", "K=edges.csv", "--workers", "2", "--on-error", "skip", "--rejects", "r.jsonl", "--index"),
           insert, pool=True, env=MANY, other={"P=bad.csv.gz": "P=new2.csv"}),
    Writer("upsert", ("load", "G", "P=up.csv", "K=upk.csv", "--mode", "upsert", "--workers", "2"), upsert, pool=True, env=MANY,
           **loading("P=up.csv")),
    Writer("upsert-compacting", ("load", "G", "P=up.csv", "K=upk.csv", "--mode", "upsert"), upsert, pool=True,
           prepare=(("load", "G", "P=new.csv"),), env={"SLUICE_TEST_EAGER_COMPACTION": "1"}, route={"compact.after_merge": 1},
           **loading("P=up.csv")),
    Writer("upsert-borrowing", ("load", "G", "P=up.csv", "K=upk.csv", "--mode", "upsert", "--workers", "2"), upsert, pool=True,
           env=BORROWING, route={"load.after_thin_fragment": 1}, **loading("P=up.csv")),
    # The last rows have no name, so their chunk is written again with the names of the earlier ones.
    Writer("upsert-folding", ("load", "G", "P=up.csv", "P=up-keys.csv", "K=upk.csv", "--mode", "upsert", "--workers", "2"), upsert,
           pool=True, **loading("P=up.csv")),
    Writer("upsert-by-label", ("load", "G", ":P=up.csv", ":K=upk.csv", "--mode", "upsert", "--workers", "2"), upsert, pool=True,
           **loading(":P=up.csv")),
    Writer("upsert-if-same", ("load", "G", "P=same.csv", "--mode", "upsert", "--if-same", "note"), upsert_if_same, pool=True,
           other={"note": "id"}, bad={"P=same.csv": "P=same-taken.csv"}),
    Writer("redo", ("load", "G", "P=up.csv", "K=upk.csv", "--mode", "upsert", "--workers", "2"), upsert, pool=True, **REDOING,
           **loading("P=up.csv")),
    Writer("load-wide", ("load", "G", ":P=aged.csv"), both(insert_big, widen), pool=True, **WIDE, **loading(":P=aged.csv")),
    Writer("overwrite", ("load", "G", "P=over.csv", "--mode", "overwrite", "--workers", "2"), overwrite, pool=True, env=MANY,
           prepare=(("mutate", "G", "six.jsonl"),), other={"overwrite": "sync"}, bad={"P=over.csv": "P=two.csv"}),
    Writer("delete", ("load", "G", "P=six.csv", "--mode", "delete"), delete, pool=True, **loading("P=six.csv", "five.csv", "five.csv")),
    Writer("sync", ("load", "G", "P=over.csv", "--mode", "sync", "--workers", "2"), overwrite, pool=True, env=MANY,
           other={"sync": "upsert"}, bad={"P=over.csv": "P=two.csv"}),
    Writer("load-branch", (*LOAD, "--create-branch", "--branch", "made"), on_a_new_branch, pool=True, branches=("made", "main"),
           **loading("P=new.csv")),
    Writer("load-evolve", ("load", "G", "P=aged.csv", "--evolve"), both(insert_big, widen), pool=True,
           **loading("P=aged.csv", "fraction.csv")),
    Writer("evolve-rewrite", ("load", "G", "P=fraction.csv", "--evolve"), both(insert_big, declare), pool=True, declares="float64",
           prepare=(("schema", "apply", "G", "wider.json"),), **loading("P=fraction.csv", "aged.csv")),
    Writer("import", ("import", "G", "P=new.csv", "K=edges.csv"), insert, pool=True, **loading("P=new.csv")),
    Writer("import-type", ("import", "G", "P=over.csv", "Q=q.csv", "--mode", "sync"), both(overwrite, add_type), pool=True,
           other={"Q=q.csv": "Q=two.csv"}, bad={"P=over.csv": "P=two.csv"}),
    Writer("import-evolve", ("import", "G", "P=aged.csv", "Q=q.csv", "--evolve"), both(insert_big, widen, add_type), pool=True,
           **loading("P=aged.csv")),
    Writer("import-branch", ("import", "G", "Q=q.csv", "--create-branch", "--branch", "made"), pool=True, branches=("made", "main"),
           does=both(make_branch, lambda state: add_type(state, "made")), other={"Q=q.csv": "Q=two.csv"}),
    Writer("import-link", ("import", "G", "Q=moved.csv", "--as-before", "--mode", "upsert"), move_link, pool=True, prepare=LINKED,
           **loading("Q=moved.csv", "linked.csv", "dangling.csv")),
    Writer("notes", ("imports", "forget", "G", "P"), nothing, other={"P": "K"}, bad={"P": "Q"},
           prepare=(("import", "G", "P=base.csv", "K=base-k.csv", "--mode", "sync", "--delimiter", ","),)),
    Writer("parts", ("sluice_parts_commit", "G", "insert", "P", "new.csv", "K", "edges.csv"), insert, **loading("new.csv")),
    Writer("parts-upsert", ("sluice_parts_commit", "G", "upsert", "P", "up.csv", "K", "upk.csv"), upsert, **loading("up.csv")),
    Writer("parts-by-label", ("sluice_parts_commit", "G", "upsert", ":P", "up.csv", "K", "upk.csv"), upsert, **loading("up.csv")),
    Writer("parts-workers", ("sluice_parts_commit_with", "G", "upsert", "P", "up.csv", "K", "upk.csv"), upsert, **loading("up.csv")),
    Writer("parts-held", ("sluice_call_parts", "G", "upsert", "P", "up.csv", "K", "upk.csv"), upsert, **loading("up.csv")),
    Writer("parts-overwrite", ("sluice_parts_commit", "G", "overwrite", "P", "over.csv"), overwrite, other={"overwrite": "insert"}),
    Writer("parts-sync", ("sluice_parts_commit", "G", "sync", "P", "over.csv"), overwrite, other={"sync": "upsert"}),
    Writer("parts-delete", ("sluice_parts_commit", "G", "delete", "P", "six.csv"), delete, **loading("six.csv", "five.csv", "five.csv")),
    Writer("mutate", ("mutate", "G", "m.jsonl"), change, **mutating("m.jsonl")),
    Writer("mutate-staged", ("mutate", "G", "m.jsonl"), change, env={"SLUICE_NO_ATTACH": "1"}, **mutating("m.jsonl")),
    Writer("mutate-large", ("mutate", "G", "many.jsonl"), insert_many, env={"SLUICE_NO_ATTACH": "1"},  # its plan in a side file
           **mutating("many.jsonl")),
    Writer("mutate-segment", ("mutate", "G", "big.jsonl"), insert_big, full=True, **mutating("big.jsonl")),
    Writer("query", ("query", "G", STATEMENT), change, **running(STATEMENT)),
    Writer("query-spooled", ("query", "G", STATEMENT), change, env={"SLUICE_TEST_SPOOL": "1"}, route={"load.after_spooling": 1},
           **running(STATEMENT)),
    Writer("query-schema", ("query", "G", GROWING), both(change, widen), prepare=OPEN, **running(GROWING)),
    Writer("create-index", ("query", "G", INDEX), declare, declares="by_note", other={INDEX: CONSTRAINT},
           bad={INDEX: "DROP INDEX by_note"}),
    Writer("create-constraint", ("query", "G", CONSTRAINT), declare, declares='["note"]', prepare=OPEN, other={CONSTRAINT: INDEX}),
    Writer("transaction", ("sluice_transaction_commit", "G", *STATEMENTS), change, **running(STATEMENTS[2])),
    Writer("transaction-schema", ("sluice_transaction_commit", "G", INDEX), declare, declares="by_note", other={INDEX: ANOTHER}),
    Writer("fast-forward", ("merge", "G", "b"), merge, prepare=TWO_BRANCHES, **MERGING),
    Writer("three-way", ("merge", "G", "b"), merge, prepare=TWO_BRANCHES + MAIN_MOVES, **MERGING),
    Writer("merge-delete", ("merge", "G", "b", "--delete-source"), merge_and_delete, prepare=TWO_BRANCHES + MAIN_MOVES, halfway=merge,
           **MERGING),
    Writer("schema", ("schema", "apply", "G", "wider.json"), widen, other={"wider.json": "open.json"}),
    Writer("schema-open", ("schema", "open", "G", "--no-index"), declare, declares='"open":true', other={"open": "apply", "--no-index": "wider.json"}),
    Writer("schema-rewrite", ("schema", "apply", "G", "retyped.json"), widen, **loading("retyped.json", "wider.json", "numbers.json")),
    Writer("optimize", ("optimize", "G", "--workers=2"), nothing, pool=True, prepare=FRAGMENTS, layout="fragments",
           other={"--workers=2": "--purge"}),
    Writer("purge", ("optimize", "G", "--purge", "--workers=2"), nothing, pool=True, steps=3,
           prepare=(*FRAGMENTS, *MAIN_MOVES, ("mutate", "G", "six.jsonl")), other={"--workers=2": "K"}, bad={"--workers=2": "Q"}),
    Writer("purge-lenders", ("optimize", "G", "--purge", "--workers=2"), nothing, pool=True, steps=3,
           prepare=(NOTES, *MAIN_MOVES), prepare_env=BORROWING, other={"--workers=2": "K"}, bad={"--workers=2": "Q"}),
    Writer("index", ("index", "G", "--workers=2"), nothing, pool=True, prepare=FRAGMENTS, layout="indexed", other={"--workers=2": "K"}),
    Writer("optimize-cluster", ("sluice_maintain_with", "G", "optimize", '"purge":false'), nothing, prepare=FRAGMENTS,
           layout="fragments", other={'"purge":false': '"types":["K"]'}, bad={'"purge":false': '"types":["Q"]'}),
    Writer("index-cluster", ("sluice_maintain_with", "G", "index", '"workers":2'), nothing, prepare=FRAGMENTS,
           layout="indexed", other={'"workers":2': '"types":["K"]'}),
    Writer("revert", ("revert", "G", "--to", "early"), revert, prepare=CHANGE, other={"early": "1"}),
    Writer("undo", ("undo", "G", "3"), undo_change, prepare=CHANGE + MAIN_MOVES, other={"3": "4"}, bad={"3": "made"}),
    Writer("undo-schema", ("undo", "G", "3"), undo_growth, prepare=(("load", "G", "P=aged.csv", "--evolve"),), other={"3": "2"}),
    Writer("c-call", ("sluice_call", "G", "mutate", "file", "m.jsonl"), change, **mutating("m.jsonl")),
    Writer("c-commit", ("sluice_commit", "G", "m.jsonl"), change, **mutating("m.jsonl")),
    Writer("c-load", ("sluice_load", "G", "P", "over.csv"), overwrite, **loading("over.csv")),
    Writer("c-load-with", ("sluice_load_with", "G", "P", "aged.csv"), insert_big, **loading("aged.csv", bad=None)),
    Writer("c-merge", ("sluice_merge", "G", "b"), merge, prepare=TWO_BRANCHES + MAIN_MOVES, **MERGING),
    Writer("c-query", ("sluice_query", "G", STATEMENT), change, **running(STATEMENT)),
    Writer("c-revert", ("sluice_revert", "G", "early"), revert, prepare=CHANGE, other={"early": "1"}),
    Writer("c-schema", ("sluice_schema_apply", "G", "wider.json"), widen, **loading("wider.json", "open.json", "numbers.json")),
    Writer("embed", ("Graph.embed", "G", "P", "v", "name"), embed, operation=False, prepare=(("schema", "apply", "G", "vectors.json"),),
           sends=("mutate", "G", "vectors.jsonl"), bad={"v": "note"}),
    Writer("add-property", ("Graph.add_property", "G", "P", "age", "int32"), widen, operation=False,
           sends=("schema", "apply", "G", "wider.json"), bad={"age": "note"}),
    Writer("branch-create", ("branch", "create", "G", "made"), make_branch, branches=("made", "main"), commits=False, other={"create": "delete"}),
    Writer("branch-delete", ("branch", "delete", "G", "b"), delete_branch, prepare=BRANCH, branches=("b", "main"), commits=False,
           other={"delete": "create"}),
    Writer("checkpoint-create", ("checkpoint", "create", "G", "made"), make_checkpoint, commits=False, other={"create": "delete"}),
    Writer("checkpoint-delete", ("checkpoint", "delete", "G", "early"), delete_checkpoint, commits=False, other={"delete": "create"}),
    Writer("gc", ("gc", "G"), nothing, operation=False, commits=False,
           prepare=(*BRANCH, ("branch", "delete", "G", "b")), dead=(LOAD, "load.after_edits")),
    Writer("gc-history", ("gc", "G", "--keep", "1"), nothing, operation=False, commits=False, prepare=FRAGMENTS + MAIN_MOVES),
    Writer("recover", ("recover", "G"), insert, operation=False, settles="new", commits=False, dead=(LOAD, "arm.after")),
    Writer("recover-branch", ("recover", "G"), on_a_new_branch, operation=False, settles="new", commits=False,
           branches=("made", "main"), dead=((*LOAD, "--create-branch", "--branch", "made"), "new_branch.before_ref")),
]
FILES["retyped.json"] = json.dumps(WIDER).replace('"note": "string?"', '"note": "int64?"')
FILES["aged.csv"] = "id,name,age\n21,big,7\n"
FILES["six.jsonl"] = '{"op":"delete","node":"P","key":6}\n'
FILES.update({
    "schema.json": json.dumps(SCHEMA),
    "wider.json": json.dumps(WIDER),
    "numbers.json": json.dumps(SCHEMA).replace('"name": "string?"', '"name": "int64?"'),
    "vectors.json": json.dumps(SCHEMA).replace('"note":', '"v": "vector<2>?", "v_source": "string?", "note":'),
    "vectors.jsonl": "".join('{"op":"update","node":"P","key":%d,"set":{"v":[1,2],"v_source":"x"},"if":{"name":"n%d"}}\n' % (i, i) for i in (1, 2)),
    "base.csv": "id,name\n" + "".join("%d,%s\n" % item for item in BASE["main"]["P"].items()),
    "base-k.csv": "from,to\n" + "".join("%d,%d\n" % edge for edge in sorted(BASE["main"]["K"])),
    "bad.csv.gz": gzip.compress(FILES["bad.csv"].encode(), mtime=0),
    "new2.csv": FILES["new.csv"].replace("new 139", "new 931"),
    "taken.csv": FILES["new.csv"] + "50,n5\n",
    "taken.jsonl": '{"op":"insert","node":"P","set":{"id":22,"name":"n5"}}\n',
    "fraction.csv": "id,name,age\n21,big,7.5\n",
    "q.csv": "id,name\n1001,a\n1002,b\n",
    "five.csv": "id\n5\n",
    "six.csv": "id\n6\n",
})
