"""Commits requests under operation ids, and records how the build answers their retries. freeze.py calls it.

The character # in a request or an input stands for 1 in the first attempt, and for 2 in a retry with other content.
"""

import gzip
import json
import pathlib
from typing import Any, NamedTuple

from compat.receipts import Receipts, sluice
from compat.recording import pack

WIDE_LABELS = 36  # a load is wide from 32 tables on


class Case(NamedTuple):
    request: str
    same: tuple[str, ...] = ()  # other spellings of the request, which are retries too
    other: tuple[str, ...] = ()  # requests that differ in something other than #


def with_options(request: str, *options: str, same: tuple[str, ...] = (), other: tuple[str, ...] = ()) -> Case:
    """A command that is another request without any one of `options`. `same` and `other` are further options."""
    full = " ".join((request, *options))
    fewer = tuple(" ".join((request, *options[:i], *options[i + 1 :])) for i in range(len(options)))
    return Case(full, tuple(f"{full} {more}" for more in same), fewer + tuple(f"{full} {more}" for more in other))


def lines(*records: dict[str, Any]) -> str:
    return "".join(json.dumps(record) + "\n" for record in records)


def wide_edges(step: int) -> str:
    return "from.k,to.k,w\n" + "".join(f"{k},{(k + step) % WIDE_LABELS},{step}#\n" for k in range(WIDE_LABELS))


INPUTS = {
    "people-#.csv": "name,age,city\nAnn,3#,Oslo\nBo,40,Rome\nCy,50,\nDi,60,Bern\n",
    "renamed-#.csv": "name,age,city\nAnn,3#,Oslo\nBo,40,Rome\nCy,50,\nDi,60,Bern\n",
    "older-#.csv": "name,age\nAnn,4#\nEd,20\n",
    "staff-#.jsonl": lines({"name": "Bo", "desk": "d#", "since": {"$date": "2020-02-29"}}),
    "synced-#.csv": "name,age\nAnn,5#\nBo,41\nCy,50\nDi,60\n",
    "old-#.csv": "name,age\nDi,7#\n",
    "knows-#.csv": "from,to,since\nAnn,Bo,200#\nBo,Cy,2010\n",
    "knows-more-#.csv": "from.name,to.name,since\nAnn,Bo,201#\nCy,Di,2020\n",
    "knows-synced-#.csv": ":START_ID(Person),:END_ID(Person),since\nAnn,Bo,202#\nCy,Di,2020\n",
    "knows-all-#.csv": "from,to,since\nBo,Ann,199#\nDi,Ann,1980\nCy,Ann,1970\n",
    "knows-gone-#.csv": "from,to\nBo,Ann\n" + "Nobody#,Ann\n",
    "cities-#.csv": "name,size\nOslo,#\nRome,3\n",
    "lives-#.csv": "from,to,floor\nAnn,Oslo,#\n",
    "tags-#.csv": "tag\nt#\nu\n",
    "tags-all-#.csv": "tag\nv#\nw1\n",
    "tags-gone-#.csv": "tag\nw#\n",
    "faulty-#.csv": "name,age\nFlo,#\nFlo,3\n",
    "dialect-#.txt": "skipped\n%note\n'a;#';1,5;31/01/2026;NA\nb;2,5\n",
    "headless-#.csv": "x#,1\n",
    "piped-#.csv": "n\n#\n",
    "parts-#/year=2026/part.csv": "n\n#\n",
    "parts-#/year=2025/part.csv": "n\n0\n",
    "moved-#/year=2026/part.csv": "n\n#\n",
    "moved-#/year=2024/part.csv": "n\n0\n",
    "mixed-#.jsonl": lines({"_labels": ["Pet", "Cat"], "n": "c#"}, {"_labels": ["Pet", "Dog"], "n": "d"}),
    "typed-#.csv": "name,age\nGus,#\n",
    "typed-upsert-#.csv": "name,age\nGus,9#\n",
    "typed-misfit-#.csv": "name,age,shoe\nHal,old#,44\n",
    "members-#.csv": "id,name\n1,a#\n2,b\n",
    "members-new-#.csv": "id,name,city\n1,a,c#\n",
    "members-synced-#.csv": "id,name\n1,z#\n",
    "members-extra-#.csv": "id,name,unknown\n5,e#,x\n",
    "follows-#.csv": "from,to,w\n1,2,#\n",
    "insert-#.jsonl": lines(
        {"op": "insert", "node": ":Person", "set": {"name": "Ida", "age": "#"}},
        {"op": "insert", "edge": ":KNOWS", "from": "Ida", "to": {"node": ":Person", "key": "Ann"}},
    ),
    "upsert-#.jsonl": lines(
        {"op": "upsert", "node": ":Person:Staff", "key": {"name": "Ida"}, "set": {"desk": "e#"}},
        {"op": "update", "edge": ":KNOWS", "from": "Ida", "to": "Ann", "set": {"note": "n"}},
    ),
    "delete-#.jsonl": lines(
        {"op": "delete", "edge": ":KNOWS", "from": "Ida", "to": "Ann"},
        {"op": "delete", "node": ":Person", "key": {"name": "Ida"}, "if": {"desk": "e#"}},
    ),
    "wide-nodes-#.csv": "k,v\n" + "".join(f"{k},#\n" for k in range(WIDE_LABELS)),
    "wide-synced-#.csv": "k,u\n" + "".join(f"{k},#\n" for k in range(WIDE_LABELS)),
    "wide-new-#.jsonl": lines(*({"_labels": [f"L{k}", "N"], "k": 100 + k, "s": "#"} for k in range(WIDE_LABELS))),
    **{f"wide-edges{step}-#.csv": wide_edges(step) for step in (1, 2, 3, 4)},
    "wide-gone-#.csv": "from.k,to.k\n"
    + "".join(f"{k},{(k + 4) % WIDE_LABELS}\n" for k in range(WIDE_LABELS))
    + "0,9#\n",
}
CLOSED = {
    "nodes": {"M": {"key": "id", "labels": ["Member"], "properties": {"id": "int64", "name": "string"}}},
    "edges": {"F": {"from": "M", "to": "M", "label": "FOLLOWS", "properties": {"w": "int64?"}}},
}
LOAD = "sluice load labels"
UNDIGESTED = ("-m again --workers 1 --memory 1G --compress --index --branch main", "--evolve --no-index")
DIALECT = (
    *("--format csv", "--delimiter ';'", '--quote "\'"', "--escape '\\'", "--null NA", "--encoding windows-1252"),
    *("--skip-lines 1", "--comment %", "--short-rows", "--date-format %d/%m/%Y", "--decimal-comma"),
)
COMMANDS = (
    Case(
        f"{LOAD} :Person=people-#.csv",
        same=(
            f"{LOAD} :Person=renamed-#.csv --mode insert --on-error fail",
            *(f"{LOAD} :Person=people-#.csv {options}" for options in UNDIGESTED),
        ),
        other=(f"{LOAD} :Guest=people-#.csv", f"{LOAD} :Person=people-#.csv --mode upsert"),
    ),
    with_options(f"{LOAD} :Person=older-#.csv", "--mode upsert", other=("--ignore-unknown",)),
    Case(
        f"{LOAD} :Person:Staff=staff-#.jsonl --mode upsert --evolve",
        same=(f"{LOAD} :Person:Staff=staff-#.jsonl --mode upsert",),
        other=(f"{LOAD} :Staff:Person=staff-#.jsonl --mode upsert",),
    ),
    with_options(
        f"{LOAD} :Person=synced-#.csv --mode sync", "--keep city", "--keep desk", "--detach", "--max-deleted 50%"
    ),
    with_options(f"{LOAD} :Person=old-#.csv --mode sync", "--where 'age >= 60'"),
    Case(f"{LOAD} :KNOWS=knows-#.csv"),
    Case(f"{LOAD} :KNOWS=knows-more-#.csv --mode upsert"),
    Case(f"{LOAD} :KNOWS=knows-synced-#.csv --mode sync"),
    Case(f"{LOAD} :KNOWS=knows-all-#.csv --mode overwrite"),
    Case(f"{LOAD} :KNOWS=knows-gone-#.csv --mode delete --on-error skip"),
    Case(
        f"{LOAD} :City=cities-#.csv :LIVES_IN=lives-1.csv", other=(f"{LOAD} :LIVES_IN=lives-#.csv :City=cities-#.csv",)
    ),
    Case(f"{LOAD} :Tag=tags-#.csv"),
    Case(f"{LOAD} :Tag=tags-all-#.csv --mode overwrite"),
    with_options(f"{LOAD} :Tag=tags-gone-#.csv --mode delete", "--detach"),
    with_options(f"{LOAD} :Person=faulty-#.csv --on-error skip", "--max-errors 5", same=("--rejects rejects.jsonl",)),
    with_options(f"{LOAD} :Odd=dialect-#.txt --no-header --columns s,x,day,none", *DIALECT),
    with_options(f"{LOAD} :Odd=headless-#.csv --no-header --columns s,x", "--if-head {head}"),
    with_options(f"{LOAD} :Row=piped-#.csv :Row=piped-1.csv --branch side --create-branch", "--from {head}"),
    Case(f"{LOAD} :Row=- < piped-#.csv"),
    Case(f"{LOAD} :Row=packed-#.csv.gz"),
    Case(f"{LOAD} :Row=columns-#.parquet"),
    Case(f"{LOAD} :Row=parts-#", other=(f"{LOAD} :Row=moved-#",)),
    Case(f"{LOAD} :Pet=mixed-#.jsonl"),
    Case("sluice import labels :Row=piped-#.csv"),
    # An input that names a type of an open graph is matched like a label's only if it needs that.
    Case(f"{LOAD} Person=typed-#.csv"),
    Case(f"{LOAD} Person=typed-upsert-#.csv --mode upsert"),
    Case(f"{LOAD} Person=typed-misfit-#.csv --evolve"),
    Case("sluice load closed :Member=members-#.csv :FOLLOWS=follows-1.csv"),
    Case("sluice load closed :Member=members-new-#.csv --mode upsert --evolve"),
    with_options("sluice load closed :Member=members-synced-#.csv --mode sync --detach", "--keep city"),
    with_options("sluice load closed :Member=members-extra-#.csv", "--ignore-unknown"),
    Case("sluice mutate labels insert-#.jsonl", same=("sluice mutate labels -m again < insert-#.jsonl",)),
    with_options("sluice mutate labels upsert-#.jsonl", "--if-head {head}"),
    Case("sluice mutate labels delete-#.jsonl"),
    Case("sluice query labels 'CREATE (:Note {n: #})'", same=("sluice query labels 'CREATE (:Note {n: #})' -m again",)),
    Case("sluice query labels 'MERGE (n:Note {n: $n}) SET n.day = $day' --param n=1# --param day:date=2026-01-31"),
    Case("sluice query labels 'MATCH (n:Note) SET n.m = # RETURN n, timestamp() AS now ORDER BY n.n'"),
    Case("sluice query labels \"LOAD CSV WITH HEADERS FROM 'file:///tags-#.csv' AS r CREATE (:Note {tag: r.tag})\""),
    Case("sluice query labels 'CREATE INDEX by_n# FOR (n:Note) ON (n.n)'"),
)
WIDE_COLUMNS = f"{{'k': range({WIDE_LABELS}), 'v': [3#] * {WIDE_LABELS}}}"
WIDE = (
    Case("sluice load wide :N=wide-nodes-#.csv --mode upsert"),
    with_options("sluice load wide :N=wide-synced-#.csv --mode sync", "--keep v"),
    Case("sluice load wide :N=wide-new-#.jsonl"),
    Case("sluice load wide :S=wide-edges1-#.csv"),
    Case("sluice load wide :S=wide-edges2-#.csv --mode upsert"),
    Case("sluice load wide :S=wide-edges3-#.csv --mode sync"),
    Case("sluice load wide :S=wide-edges4-#.csv --mode overwrite"),
    Case("sluice load wide :S=wide-gone-#.csv --mode delete --on-error skip"),
    Case(f"wide.load({{':N': pyarrow.table({WIDE_COLUMNS})}}, mode='upsert', operation=op)"),
)


def load_call(data: str, options: str = "", graph: str = "labels") -> str:
    return f"{graph}.load({{{data}}}, {options}{', ' if options else ''}operation=op)"


BOOKS = "':Book': pyarrow.table({'isbn': ['a', 'b', 'c'], 'pages': [#, 20, 30], 'shelf': ['x', None, 'y']})"
SYNCED = "':Book': pyarrow.table({'isbn': ['a', 'b'], 'pages': [3#, 20]})"
CITES = "':CITES': pyarrow.table({'from': ['a'], 'to': ['b'], 'page': [%d#]})"
CREATE = "('CREATE (n:Step {n: $n}) RETURN n.n', {'n': #})"
LINK = "('MATCH (s:Step), (b:Book) CREATE (s)-[:READS]->(b)',)"
CALLS = (
    Case(
        load_call(BOOKS),
        same=(load_call(BOOKS, "message='again', index=True"),),
        other=(load_call(BOOKS, "mode='upsert'"),),
    ),
    Case(load_call("':Book': pandas.DataFrame({'isbn': ['a', 'd'], 'pages': [1#, 40]})", "mode='upsert'")),
    Case(load_call("':Book': polars.DataFrame({'isbn': ['a', 'e'], 'pages': [2#, 50]})", "mode='upsert', evolve=True")),
    Case(load_call(SYNCED, "mode='sync', keep='shelf'"), other=(load_call(SYNCED, "mode='sync'"),)),
    Case(load_call("':Book': [{'isbn': 'f', 'pages': #, 'tags': ['x']}, {'isbn': 'g1'}]")),
    Case(load_call("':Book': pyarrow.table({'isbn': ['g#']})", "mode='delete', detach=True")),
    Case(load_call("':Book': pyarrow.table({'isbn': ['h#']})", "workers=1")),
    Case(load_call("':Shelf': pyarrow.table({'n': [#]}).to_reader()")),
    Case(load_call("':Shelf': pandas.DataFrame({'n': [1#, 0]})", "mode='overwrite'")),
    *(
        Case(load_call(CITES % n, f"mode='{mode}'"))
        for n, mode in enumerate(("insert", "upsert", "sync", "overwrite"), 1)
    ),
    Case(
        load_call("':CITES': [{'from': 'a', 'to': 'b'}, {'from': 'a', 'to': 'z#'}]", "mode='delete', on_error='skip'")
    ),
    Case(load_call("':Row': 'piped-#.csv'"), same=(f"{LOAD} :Row=piped-#.csv",)),
    Case(load_call("':Member': pyarrow.table({'id': [7], 'name': ['g'], 'age': [#]})", "evolve=True", "closed")),
    Case("labels.mutate([{'op': 'upsert', 'node': ':Book', 'key': 'a', 'set': {'pages': 9#}}], operation=op)"),
    Case("labels.query('CREATE (n:Note {n: $n}) RETURN n.n AS n', {'n': 2#}, operation=op)"),
    Case(
        "labels.query('CREATE (:Note {n: $n})', {'n': 3#}, operation=op)",
        same=("transact(labels, op, ('CREATE (:Note {n: $n})', {'n': 3#}))",),
    ),
    Case(
        f"transact(labels, op, {CREATE}, {LINK})",
        other=(f"transact(labels, op, {LINK}, {CREATE})", f"transact(labels, op, {CREATE})"),
    ),
)


def create_large(path: str) -> None:
    """An open graph with enough types for a large schema. Most nodes have the label N and a unique k."""
    with sluice.Graph.create(path) as graph:
        graph.query("CREATE " + ", ".join(f"(:L{k}:N {{k: {k}}})" for k in range(WIDE_LABELS)))
        graph.query("CREATE CONSTRAINT FOR (m:Mixed) REQUIRE m.id IS UNIQUE")
        graph.query("CREATE (:Mixed {id: 1}), (:Mixed {id: 'two'}), (:Mixed:Staff {id: 2.5})")  # so the rule is listed
        graph.query("MATCH (a), (b) WHERE a.k < 15 AND b.k < 15 CREATE (a)-[:R {w: a.k * b.k}]->(b)")
        graph.query("CREATE CONSTRAINT FOR (n:N) REQUIRE n.k IS UNIQUE")


class Freezer(Receipts):  # type: ignore[misc]
    def write_variants(self, inputs: dict[str, str]) -> None:
        for digit in "12":
            for name, text in inputs.items():
                path = pathlib.Path(self.path(name.replace("#", digit)))
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_text(text.replace("#", digit))

    def write_inputs(self) -> None:
        import pyarrow.parquet

        self.write_variants(INPUTS)
        for digit in "12":
            self.write(f"packed-{digit}.csv.gz", gzip.compress(f"n\n{digit}\n".encode(), mtime=0))
            pyarrow.parquet.write_table(pyarrow.table({"n": [int(digit)]}), self.path(f"columns-{digit}.parquet"))

    def create_graphs(self) -> None:
        self.done("init", "labels", "--open")
        for label, name in (("Person", "name"), ("City", "name"), ("Tag", "tag"), ("Book", "isbn")):
            self.done("query", "labels", f"CREATE CONSTRAINT FOR (n:{label}) REQUIRE n.{name} IS UNIQUE")
        self.init(CLOSED, "closed")
        create_large(self.path("wide"))

    def commit(self, case: Case, operation: str) -> list[dict[str, Any]]:
        """Makes the first attempt, and returns the retries with the results that they must have."""
        with self.names["labels"].snapshot() as snapshot:
            head = snapshot.commit

        def spell(request: str, digit: str = "1") -> str:
            return request.replace("#", digit).replace("{head}", head)

        first = self.send(spell(case.request), operation)
        self.assertTrue(first.get("rows") or (first.get("commit") and not first["repeated"]), (case.request, first))
        repeated = {**first, "repeated": True} if "repeated" in first else first
        refused = {"error": "IDEMPOTENCY_CONFLICT"}
        retries = [(spell(request), repeated) for request in (case.request, *case.same)]
        retries += [(request, refused) for request in (spell(case.request, "2"), *map(spell, case.other))]
        return [{"operation": operation, "request": request, "result": result} for request, result in retries]

    def freeze(self, release: pathlib.Path) -> None:
        self.write_inputs()
        self.create_graphs()
        tables = pathlib.Path(self.path("wide/tables"))
        stored, retries = set(tables.rglob("*")), []
        with self.handles():
            for number, case in enumerate((*COMMANDS, *WIDE, *CALLS)):
                retries += self.commit(case, f"request-{number}")
        self.assertEqual(set(tables.rglob("*")), stored, "a wide load stages no files")
        pack(self.folder, release / "receipts.tar.xz")
        with self.handles():
            self.check_retries(retries)
        (release / "receipts.jsonl").write_text(lines(*retries))
