#!/usr/bin/env python3
"""Records imports with each kind of link and of extracted input in releases/NAME. It is run like freeze.py.

receipts.jsonl has the answers to their retries. commands.jsonl continues the imports of the graph "closed" with
--as-before, and has the resulting nodes and edges.

As in freeze_receipts.py, the character # stands for 1 in the first attempt, and for 2 in other content.
"""

import gzip
import json
import pathlib
import shutil
import sys

from compat import freeze_receipts
from compat.freeze import freeze
from compat.freeze_receipts import Case, lines, with_options
from compat.recording import RELEASES, pack

INPUTS = {
    "city.csv": "id,code\n1,c1\n2,c2\n3,c3\n",
    # Nodes with references.
    "shop-#.csv": "id,city_id\n10,#\n11,3\n12,\n",
    "depot-#.csv": "id,site\n10,c#\n11,c3\n",
    "port-#.csv": "id,site\n10,c#\n11,c3\n",
    "tour-#.csv": "id,stops\n10,#|3|3\n11,\n",
    "race-#.csv": "id,stops\n10,\"['c#', 'c3']\"\n11,[]\n",
    "cruise-#.jsonl": '{"id": 10, "stops": [#, 3]}\n',
    "flight-#.jsonl": '{"id": 10, "stops": [{"id": #, "gate": "a"}, {"id": 3}]}\n',
    "firm-#.csv": "id,seat,plant\n10,#,3\n",
    "staff-#.csv": "id,boss\n1,\n2,1\n3,#\n",
    "film-#.csv": "id,genres\n10,g#|drama\n11,drama\n",
    "album-#.csv": "id,band\n10,Rock|Roll#\n",
    "kiosk-#.csv": "id,city_id\n10,#\n11,99\n",
    "stall-#.csv": "id,city_id\n10,#\n",
    "booth-#.csv": "id,city_id\n10,#\n",
    "farm-#/year=2026/part.csv": "id,city_id\n10,#\n",
    "upserted-#.csv": "id,city_id\n11,#\n",
    "synced-#.csv": "id,city_id\n10,3\n11,3\n13,#\n",
    "overwritten-#.csv": "id,city_id\n10,#\n11,3\n",
    "evolved-#.csv": "id,city_id,size\n14,#,5\n",
    # Inputs whose rows an import extracts before it loads them.
    "pets-#.csv": "id,kind,city_id\n20,Cat,#\n21,Dog,3\n",
    "visit-#.csv": "id,city_id\n10,#\n10,#\n",
    "road-#.csv": "from,to\n0,#\n",
    "track-#.csv": "from,to\na,b#\nc,a\n",
    "triples-#.csv": "subject,predicate,object\nann,likes,bo#\nbo#,helps,ann\n",
    "admin-nodes.csv": "name:ID,:LABEL\nann,Actor;Singer\nm1,Movie\nm2,Movie\n",
    "admin-edges-#.csv": ":START_ID,:END_ID,:TYPE\nann,m#,ACTED_IN\nm1,m2,PRECEDES\n",
    "apoc-#.jsonl": lines(
        {"type": "node", "id": "u", "labels": ["User"], "properties": {"name": "n#"}},
        {"type": "node", "id": "t", "labels": ["Team"], "properties": {"name": "red"}},
        {"type": "relationship", "label": "JOINED", "start": {"id": "u"}, "end": {"id": "t"}},
    ),
    "document-#.json": json.dumps({"nodes": [{"id": "x"}, {"id": "y#"}], "links": [{"source": "x", "target": "y#"}]}),
    "network-#.graphml": '<graphml><graph><node id="4#"/><edge source="4#" target="4#"/></graph></graphml>',
    "network-#.gexf": (
        '<gexf><graph><nodes><node id="2#"/></nodes><edges><edge source="2#" target="2#"/></edges></graph></gexf>'
    ),
    "network-#.gml": "graph [ node [ id 3# ] edge [ source 3# target 3# ] ]\n",
    "network-#.net": '*Vertices 2\n1 "a"\n2 "b"\n*Arcs\n1 #\n',
    "facts-#.nt": '<a:ann> <a:knows> _:x .\n_:x <a:name> "n#" .\n',
}
CLOSED = "sluice import closed"
OPEN = "sluice import labels"
SHOPS = "city.csv shop-#.csv --link shop.city_id=city"
LINKS = (
    Case(
        f"{CLOSED} {SHOPS}",  # creates the graph
        same=(f"{CLOSED} {SHOPS} -m again --workers 1 --compress --evolve --mode insert",),
        other=(f"{CLOSED} {SHOPS}:IN", f"{CLOSED} city.csv shop-#.csv"),
    ),
    with_options(f"{CLOSED} depot-#.csv", "--link depot.site=city.code"),
    Case(f"{CLOSED} port-#.csv --link port.site=city"),  # the values choose the column "code"
    Case(f"{CLOSED} tour-#.csv --link tour.stops=city[|]"),
    Case(f"{CLOSED} race-#.csv --link race.stops=city.code[list]:PASSES"),
    Case(f"{CLOSED} cruise-#.jsonl --link cruise.stops=city"),
    Case(f"{CLOSED} flight-#.jsonl --link flight.stops=city"),
    Case(f"{CLOSED} train-#.parquet --link train.stops=city"),
    with_options(f"{CLOSED} firm-#.csv --link firm.seat=city:AT", "--link firm.plant=city:AT"),
    Case(f"{CLOSED} staff-#.csv --link staff.boss=staff"),
    with_options(f"{CLOSED} film-#.csv --link film.genres=genre.name[|]", "--create-nodes"),
    Case(f"{CLOSED} album-#.csv --link album.band=band[one] --create-nodes"),
    with_options(f"{CLOSED} kiosk-#.csv --link kiosk.city_id=city", "--on-error skip"),
    Case(f"{CLOSED} mill-#.csv.gz --link mill.city_id=city"),
    Case(f"{CLOSED} farm=farm-# --link farm.city_id=city"),
    Case(f"{CLOSED} stall=- --link stall.city_id=city < stall-#.csv"),
    Case(f"{OPEN} {SHOPS}"),
    Case(f"{OPEN} race-#.csv --link race.stops=city.code[list]:PASSES"),
    Case("import_graph(labels, 'depot-#.csv', link={'depot.site': 'city.code'}, operation=op)"),
    Case("import_graph(labels, {'bus': pyarrow.table({'id': [7], 'via': [[#]]})}, link='bus.via=city', operation=op)"),
    Case("import_graph(labels, {'inn': [{'id': 7, 'site': #}]}, link='inn.site=city', workers=0, operation=op)"),
)
REMEMBERED = (
    with_options(f"{CLOSED} shop=upserted-#.csv --mode upsert", "--as-before"),
    Case(f"{CLOSED} shop=synced-#.csv --mode sync --as-before"),
    Case(f"{CLOSED} shop=overwritten-#.csv --mode overwrite --as-before"),
    Case(f"{OPEN} shop=evolved-#.csv --evolve --as-before"),
)
EXTRACTED = (
    Case(f"{CLOSED} pets-#.csv --label kind --link Cat.city_id=city"),
    with_options(f"{CLOSED} visit-#.csv --link visit.city_id=city", "--drop-duplicates"),
    Case(f"{CLOSED} city.csv road-#.csv --positions city=0 --endpoints road=city,city --mode sync"),
    Case(f"{CLOSED} track-#.csv --endpoints track=halt,halt --create-nodes"),
    Case(f"{CLOSED} admin-nodes.csv admin-edges-#.csv"),
    Case(f"{CLOSED} apoc-#.jsonl"),
    Case(f"{CLOSED} document-#.json"),
    Case(f"{OPEN} triples-#.csv --endpoints likes=Fan,Fan --endpoints helps=Fan,Fan --create-nodes"),
    *(Case(f"{OPEN} network-#.{extension} --evolve") for extension in ("graphml", "gexf", "gml", "net")),
    Case(f"{OPEN} facts-#.nt"),
)
PLANNED = Case(f"{CLOSED} --plan plan-#.json")
# The inputs of each later import. None has a flag: the graph remembers them.
NEXT_INPUTS = (
    "shop-2.csv depot-2.csv port-2.csv tour-2.csv race-2.csv cruise-2.jsonl flight-2.jsonl train-2.parquet",
    "firm-2.csv staff-2.csv film-2.csv album-2.csv mill-2.csv.gz farm=farm-2 pets-2.csv visit-2.csv",
    "city.csv road-2.csv track-2.csv",
    "admin-nodes.csv admin-edges-2.csv",
    "apoc-2.jsonl",
    "document-2.json",
)
READS = (
    "query closed -- MATCH (n) RETURN labels(n) AS labels, properties(n) AS node ORDER BY labels, n.id, n.name",
    "query closed -- MATCH (a)-[r]->(b) RETURN type(r) AS type, coalesce(a.id, a.name) AS source,"
    " coalesce(b.id, b.name) AS target ORDER BY type, source, target",
)


class Freezer(freeze_receipts.Freezer):  # type: ignore[misc]
    def write_inputs(self) -> None:
        import pyarrow.parquet

        self.write_variants(INPUTS)
        for number in (1, 2):
            self.write(f"mill-{number}.csv.gz", gzip.compress(f"id,city_id\n10,{number}\n".encode(), mtime=0))
            table = pyarrow.table({"id": [10], "stops": [[number, 3]]})
            pyarrow.parquet.write_table(table, self.path(f"train-{number}.parquet"))

    def write_plans(self) -> None:
        for number in (1, 2):
            flags = f"--link booth.city_id=city --dry-run --plan-out plan-{number}.json"
            self.done("import", "closed", f"booth-{number}.csv", *flags.split())

    def record_next_imports(self, release: pathlib.Path) -> None:
        imports = [f"import closed {inputs} --as-before --mode sync --max-deleted 100%" for inputs in NEXT_INPUTS]
        steps = []
        for command in ("imports show closed", *imports, *READS, "verify closed"):
            result = self.observe(command)
            self.assertEqual(result["exit"], 0, (command, result))
            if command.startswith(("import ", "verify ")):
                del result["output"]  # other recordings have its shape
            steps.append({"group": "as-before", "command": command, "result": result})
        (release / "commands.jsonl").write_text(lines(*steps))

    def freeze(self, release: pathlib.Path) -> None:
        self.write_inputs()
        self.done("init", "labels", "--open")
        retries = []
        with self.handles():
            for number, case in enumerate((*LINKS, *REMEMBERED, *EXTRACTED)):
                retries += self.commit(case, f"import-{number}")
            self.write_plans()
            retries += self.commit(PLANNED, "planned")
        release.mkdir()
        pack(self.folder, release / "receipts.tar.xz")
        with self.handles():
            self.check_retries(retries)
        (release / "receipts.jsonl").write_text(lines(*retries))
        shutil.rmtree(self.path("labels"))
        pack(self.folder, release / "graphs.tar.xz")
        self.record_next_imports(release)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
