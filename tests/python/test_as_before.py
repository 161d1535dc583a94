"""What an import remembers: the next night's files, and the life of the record."""

import contextlib
import os
import signal
import time
from pathlib import Path

import pyarrow
from support.program import ProgramTest, main, workers

import support.package  # noqa: F401

import sluice  # noqa: E402

CITIES = "id,name\n1,Oslo\n2,Rome\n3,Bern\n"
MONDAY = "id,name,city\n1,Ann,1\n2,Bo,1\n"
TUESDAY = "id,name,city\n1,Ann,2\n2,Bo,1\n3,Cy,2\n"
MOVED = [(1, 2), (2, 1), (3, 2)]


class Nights(ProgramTest):
    def setUp(self):
        super().setUp()
        self.enterContext(contextlib.chdir(self.folder))
        self.at = "G"

    def run_import(self, files, **flags):
        """A name is FILE or TYPE=FILE."""
        sources = []
        for name, text in files.items():
            label, _, path = name.rpartition("=")
            Path(path).write_bytes(text if isinstance(text, bytes) else text.encode())
            sources.append({label: path} if label else path)
        result = sluice.import_graph(self.at, *sources, workers=0, **flags)
        self.warnings = "\n".join(line for line in result["decisions"] if line.startswith("warning: "))
        return result

    def night(self, files, mode="sync", **flags):
        return self.run_import(files, mode=mode, **flags)

    def monday(self, **flags):
        self.run_import({"City.csv": CITIES, "Person.csv": MONDAY}, link="Person.city=City", **flags)
        return self.graph()

    def graph(self):
        return self.enterContext(sluice.Graph.open(self.at))

    def query(self, text, **options):
        with sluice.Graph.open(self.at) as graph:
            return sorted(tuple(row.values()) for row in graph.query(text, **options).to_arrow().to_pylist())

    def edges(self, label="Person_city", **options):
        return self.query(f"MATCH (a)-[:{label}]->(b) RETURN a.id AS a, b.id AS b", **options)

    def remembered(self, **options):
        with sluice.Graph.open(self.at) as graph:
            return {item["name"]: item["flags"] for item in graph.imports(**options)}

    def change_schema(self, change):
        graph = self.graph()
        schema = self.done("schema", "show", self.at).document
        change(schema)
        graph.apply_schema(schema, allow_data_loss=True)


class NextNight(Nights):
    def test_endpoints_that_count_only_as_first_columns_may_move_later(self):
        def table(names, order):
            rows = (names, ("A", "B", "5", "x", "y"), ("B", "C", "6", "y", "z"), ("C", "A", "7", "z", "x"))
            return "".join(",".join(row[at] for at in order) + "\n" for row in rows)

        cases = (
            (("origin", "destination", "count"), {}, {}),
            (("from_port", "to_port", "count"), {}, {"open": True}),
            (("parent", "child", "count"), {"ports.csv": "id,size\nA,1\nB,2\nC,3\n"}, {}),
            (("sender", "receiver", "count", "origin", "destination"), {}, {"shared_types": True}),
        )
        for number, (names, nodes, flags) in enumerate(cases):
            self.at = f"G{number}"
            self.run_import({**nodes, "trips.csv": table(names, range(len(names)))}, **flags)
            for order in ((2, 1, 0), (0, 2, 1), (1, 0, 2)):
                with self.subTest(names=names, order=order):
                    moved = table(names, (*range(3, len(names)), *order))
                    self.assertIsNone(self.night({**nodes, "trips.csv": moved}, evolve=True)["commit"])
                    self.assertEqual(self.edges("trips"), [("A", "B"), ("B", "C"), ("C", "A")])

    def test_such_endpoints_may_move_in_a_file_with_labels(self):
        self.run_import({"trips.csv": "origin,destination,:TYPE\nA,B,FLY\nB,C,SAIL\n"})
        moved = ":TYPE,destination,origin\nFLY,B,A\nSAIL,C,B\n"
        self.assertIsNone(self.night({"trips.csv": moved}, evolve=True)["commit"])
        self.assertEqual((self.edges("FLY"), self.edges("SAIL")), ([("A", "B")], [("B", "C")]))

    def test_one_script_serves_every_night(self):
        for number, flags in enumerate(({}, {"open": True}, {"shared_types": True})):
            with self.subTest(**flags):
                self.at = f"G{number}"
                self.night({"City.csv": CITIES, "Person.csv": MONDAY}, link="Person.city=City", **flags)
                self.night({"City.csv": CITIES, "Person.csv": TUESDAY})
                self.assertEqual((self.edges(), self.warnings), (MOVED, ""))
                self.assertIsNone(self.night({"Person.csv": TUESDAY})["commit"])
                self.night({":Person=Person.csv": MONDAY})
                self.assertEqual(self.edges(), [(1, 1), (2, 1)])
                self.assertNotIn("link", self.done("schema", "show", self.at).out)

    def test_flags_and_inferred_decisions_come_back(self):
        nodes = {"N.csv": "id\n1\n2\n3\n"}
        cases = [  # the first night and its flags, the next night, a query and its rows
            (
                {"T.csv": "id;day;x\n1;01/02/2020;1,5\n"},
                {"date_format": "%d/%m/%Y", "decimal_comma": True, "null": "?"},
                {"T.csv": "id;day;x\n1;03/04/2020;2,5\n"},
                "MATCH (t:T) RETURN t.day.month AS m, t.x AS x",
                [(4, 2.5)],
            ),
            (
                {"T.csv": "id,name\n1,Zoë\n".encode("latin-1")},
                {"encoding": "windows-1252"},
                {"T.csv": "id,name\n1,René\n".encode("latin-1")},
                "MATCH (t:T) RETURN t.name",
                [("René",)],
            ),
            (
                {"T.csv": "1,a\n"},
                {"no_header": True, "columns": "id,name"},
                {"T.csv": "2,b\n"},
                "MATCH (t:T) RETURN t.id, t.name",
                [(2, "b")],
            ),
            ({"T.csv": "Code,Size\nx,1\ny,2\n"}, {}, {"T.csv": "Code,Size\n"}, "MATCH (t:T) RETURN t.Code", []),
            (
                {"T.csv": "Code,Town\nNO,Oslo\nIT,Rome\n"},
                {"header": "each"},
                {"T.csv": "Code,Town\nCH,Bern\n"},
                "MATCH (t:T) RETURN t.Town",
                [("Bern",)],
            ),
            (
                {"T-1.csv": "id,name\n1,a\n", "T-2.csv": "2,b\n"},
                {"header": "first"},
                {"T-7.csv": "id,name\n1,a\n", "T-8.csv": "3,c\n"},
                "MATCH (t:T) RETURN t.id",
                [(1,), (3,)],
            ),
            (
                {"T.txt": "id|a;b\n1|x\n2|y\n"},
                {},
                {"T.txt": "id|a;b\n1|x;y\n2|y;z\n"},
                "MATCH (t:T) RETURN t.`a;b`",
                [("x;y",), ("y;z",)],
            ),
            (
                {"T.dat": '{"id": 1}\n'},
                {"format": "jsonl"},
                {"T.dat": '\n{"id": 2}\n'},
                "MATCH (t:T) RETURN t.id",
                [(2,)],
            ),
            (
                {"T.jsonl": '{"id": 1, "zip": "0150"}\n{"id": 2, "zip": 10115}\n'},
                {},
                {"T.jsonl": '{"id": 2, "zip": 20095}\n'},
                "MATCH (t:T) RETURN t.zip",
                [("20095",)],
            ),
            (
                {"T.csv": "id,v\n1,a\n1,a\n"},
                {"drop_duplicates": True},
                {"T.csv": "id,v\n2,b\n2,b\n"},
                "MATCH (t:T) RETURN t.id",
                [(2,)],
            ),
            ({"E.csv": "from,to\n1,2\n"}, {}, {"E.csv": "from,to\n2,3\n"}, "MATCH (n) RETURN n.id", [(1,), (2,), (3,)]),
            (
                {**nodes, "E.csv": "from,to\n1,4\n"},
                {"create_nodes": True},
                {**nodes, "E.csv": "from,to\n1,5\n"},
                "MATCH ()-->(n) RETURN n.id",
                [(5,)],
            ),
            (
                {**nodes, "E.csv": "w,a,b\n3,1,2\n"},
                {"endpoints": "E=N:b,N:a"},
                {"E.csv": "a,w,b\n3,1,2\n"},
                "MATCH (x)-[e]->(y) RETURN x.id, y.id, e.w",
                [(2, 3, 1)],
            ),
            (
                {"N.csv": "id\na\nb\nc\n", "E.csv": "from,to\n1,2\n"},
                {"positions": "N=1"},
                {"N.csv": "id\na\nb\nc\n", "E.csv": "from,to\n2,1\n"},
                "MATCH (x)-->(y) RETURN x.id, y.id",
                [("b", "a")],
            ),
            (
                {"all.csv": "id,kind\n1,A\n2,B\n"},
                {"label": "kind"},
                {"all.csv": "id,kind\n1,A\n2,B\n3,C\n"},
                "MATCH (c:C) RETURN c.id",
                [(3,)],
            ),
            (
                {"v.csv": ":ID,:LABEL\na,P\nb,P\n", "e.csv": ":ID,:START_ID,:END_ID,:TYPE\ne1,a,a,K\n"},
                {},
                {"e.csv": ":ID,:START_ID,:END_ID,:TYPE\ne2,a,b,K\n"},
                "MATCH ()-[k:K]->() RETURN k.id",
                [("e2",)],
            ),
            (
                {"C.csv": "id,code\n7,NO\n8,IT\n", "R.csv": "id,in\n1,NO;IT\n"},
                {"link": "R.in=C.code[;]:IN"},
                {"R.csv": "id,in\n1,IT\n2,IT;NO\n"},
                "MATCH (r)-[:IN]->(c) RETURN r.id, c.id",
                [(1, 8), (2, 7), (2, 8)],
            ),
            (
                {"N.csv": "a,b\n1,x\n2,y\n", "M.jsonl": '{"id": 7, "ref": [1, "x"]}\n'},
                {"link": "M.ref=N", "key": "N=a,b"},
                {"M.jsonl": '{"id": 7, "ref": [2, "y"]}\n'},
                "MATCH (:M)-->(n) RETURN n.b",
                [("y",)],
            ),
            (
                {"N.csv": "id,rank\n11,1\n12,2\n13,3\n", "E.csv": "from,to\n11,1\n12,2\n13,3\n"},
                {"key": "N=id", "create_nodes": True},
                {"N.csv": "id,rank\n11,1\n12,2\n13,3\n", "E.csv": "from,to\n11,2\n12,3\n13,1\n"},
                "MATCH (:N {id: 11})-->(n) RETURN n.id",
                [(2,)],
            ),
            (
                {"R.csv": "id,tag\n1,a\n"},
                {"link": "R.tag=Tag", "create_nodes": True},
                {"R.csv": "id,tag\n1,b\n"},
                "MATCH (r)-->(t:Tag) RETURN t.id",
                [("b",)],
            ),
        ]
        for number, (first, flags, second, query, rows) in enumerate(cases):
            with self.subTest(first=first, **flags):
                self.at = f"G{number}"
                self.run_import(first, allow="endpoints-doubtful", **flags)  # which no later night needs
                self.assertIsNone(self.night(first)["commit"])
                self.night(second, max_deleted="100%")
                self.assertEqual(self.query(query), rows)

    def test_files_have_other_names_columns_and_tables(self):
        self.run_import({"City.csv": CITIES, "Person=2026-03-01_staff.csv": MONDAY}, link="Person.city=City")
        for name in ("2026-03-02_staff.csv", "staff-20260303T0200Z.csv", "staff_part2.csv", "Person=other.csv"):
            self.night({"staff.csv": MONDAY})
            self.night({name: TUESDAY})
            self.assertEqual((self.edges(), self.warnings), (MOVED, ""), name)
        self.assertIsNone(self.night({"Person=yet_another.csv": TUESDAY})["commit"])
        self.night(
            {"City.csv": CITIES, "staff.tsv": "id\tname\tcity\tage\n1\tAnn\t3\t40\n", "Pet.csv": "id,owner\n1,1\n"},
            evolve=True,
            link="Pet.owner=Person",
        )
        self.assertEqual((self.edges(), self.edges("Pet_owner"), self.warnings), ([(1, 3)], [(1, 1)], ""))
        self.night({"crew.csv": "id,name\n1,Ann\n9,Di\n"}, allow="file-unknown")
        self.assertRegex(self.warnings, "crew.csv: no earlier import has read a file of this name; .*=crew.csv")
        self.night({"Pet=staff.csv": "id,owner\n2,1\n"})
        with self.assertRaisesRegex(sluice.SluiceError, "imported as both"):
            self.night({"staff.csv": MONDAY})

    def test_explicit_flags_win_and_stay(self):
        self.monday(null="NA")
        self.night(
            {"Person.csv": "id;name;city\n1;NA;2\n2;?;?\n"},
            delimiter=";",
            null="?",
            evolve=True,
            link="Person.city=City:HOME",
        )
        self.night({"Person.csv": "id;name;city\n1;NA;3\n2;?;?\n"})
        self.assertEqual(self.query("MATCH (p:Person) RETURN p.id, p.name"), [(1, "NA"), (2, None)])
        self.assertEqual(self.edges("HOME"), [(1, 3)])
        self.run_import({"Person.csv": "id;name;city\n1;Ann;3\n2;Bo;\n"}, mode="sync")
        self.assertIn("--null '?'", self.remembered()["Person"])

    def test_the_formats_can_be_ignored_but_not_the_links(self):
        self.monday(null="?")
        self.night({"Person.csv": "id,name,city\n1,?,2\n"}, as_before=False)
        self.assertEqual((self.query("MATCH (p:Person) RETURN p.name"), self.edges()), ([("?",)], [(1, 2)]))
        self.assertIn("--null '?'", self.remembered()["Person"])

    def test_neither_the_mode_nor_a_permission_is_remembered(self):
        graph = self.monday(mode="sync", evolve=True, detach=True, max_deleted="100%")
        graph.query("MATCH (p:Person {id: 2}) SET p.name = 'Bob'")
        for files, mode, code in (
            ({"Person.csv": MONDAY}, "insert", "KEY_CONFLICT"),
            ({"Person.csv": "id,name,city\n"}, "sync", "CONSTRAINT_CHECK"),
            ({"Person.csv": "id,name,city,age\n1,Ann,1,3\n"}, "sync", "INPUT_SYNTAX"),
            ({"City.csv": "id,name\n2,Rome\n"}, "sync", "CONSTRAINT_ENDPOINT"),
        ):
            with self.assertRaises(sluice.SluiceError) as caught:
                self.night(files, mode)
            self.assertEqual(caught.exception.code, code)

    def test_an_import_by_label_remembers_its_format(self):
        with sluice.Graph.create("G") as graph:
            graph.query("CREATE CONSTRAINT FOR (p:P) REQUIRE p.id IS UNIQUE")
        self.run_import({":P=p.csv": "id,v\n1,?\n"}, null="?")
        self.night({"p.csv": "id,v\n1,x\n2,?\n"})
        self.assertEqual(self.query("MATCH (p:P) RETURN p.id, p.v"), [(1, "x"), (2, None)])

    def test_triples_beside_linked_tables(self):
        graph = self.monday()
        self.run_import({"facts.txt": "<urn:a> <urn:knows> <urn:b> .\n"}, format="ntriples")
        self.night({"facts.txt": "<urn:a> <urn:knows> <urn:c> .\n"}, max_deleted="100%")
        self.assertEqual((self.query("MATCH ()-[:knows]->(b) RETURN b.uri"), self.warnings), ([("urn:c",)], ""))
        self.night({"more.nt": "<urn:a> <urn:knows> <urn:d> .\n"}, "upsert")
        self.assertEqual(self.warnings, "")
        self.assertIn("--format ntriples", [item["flags"] for item in graph.imports() if item["name"] == "Resource"])
        graph.forget_imports("Resource")
        self.assertEqual(set(self.remembered()), {"City", "Person", "Person.city"})

    def test_frames(self):
        sluice.import_graph(
            "G",
            {"City": pyarrow.table({"id": [1, 2]}), "Person": pyarrow.table({"id": [1], "city": [1]})},
            link="Person.city=City",
            workers=0,
        )
        sluice.import_graph(
            "G", {"Person": pyarrow.table({"id": [1], "city": [2]})}, as_before=True, mode="sync", workers=0
        )
        self.assertEqual(self.edges(), [(1, 2)])

    def test_no_lines_to_skip_replace_the_remembered_ones(self):
        self.run_import({"t.csv": "Roads\n1,2\n2,3\n"}, skip_lines=1)
        self.night({"t.csv": "1,2\n2,3\n3,1\n"}, skip_lines=0, strict=True)
        self.assertEqual(self.edges("t"), [(1, 2), (2, 3), (3, 1)])
        self.assertNotIn("--skip-lines", self.remembered()["t"])

    def test_a_retry_returns_the_first_commit(self):
        first = {"City.csv": CITIES, "Person=staff.csv": "# staff\n" + MONDAY}
        receipts = [
            self.night(first, link="Person.city=City", skip_lines=1, operation="a"),
            self.night({"staff.csv": "# staff\n" + TUESDAY}, operation="b"),
        ]
        self.night({"staff.csv": "#\n#\n" + MONDAY}, skip_lines=2)
        retries = [
            self.night(first, link="Person.city=City", skip_lines=1, operation="a"),
            self.night({"staff.csv": "# staff\n" + TUESDAY}, operation="b"),
        ]
        self.assertEqual(
            [(each["commit"], each["repeated"]) for each in retries], [(each["commit"], True) for each in receipts]
        )
        with self.assertRaises(sluice.SluiceError) as caught:
            self.night({"staff.csv": "# staff\n" + MONDAY}, operation="b")
        self.assertEqual(caught.exception.code, "IDEMPOTENCY_CONFLICT")


class Upserts(Nights):
    def test_an_edge_moves_with_its_reference(self):
        for mode in ("insert", "upsert"):  # the second gives the edges a key
            with self.subTest(mode):
                self.at = mode
                self.monday(mode=mode)
                self.change_schema(lambda schema: schema["edges"]["Person_city"].update(cardinality={"out": "0..1"}))
                result = self.night({"Person=up.csv": "id,city,name\n1,3,A\n3,2,C\n1,2,A\n"}, "upsert")
                self.assertEqual((self.edges(), self.warnings), (MOVED, ""))
                self.assertEqual(
                    [result[count] for count in ("inserted", "updated", "deleted", "superseded")], [3, 1, 1, 1]
                )
                self.assertIsNone(
                    self.night({"Person.csv": TUESDAY.replace("Ann", "A").replace("Cy", "C")}, "upsert")["commit"]
                )
                self.night({"Person.csv": "id,name\n1,Ann\n"}, "upsert")
                self.night({"Person.csv": "id,city\n2,\n"}, "upsert", evolve=True)
                self.assertEqual((self.edges(), self.warnings), ([(1, 2), (3, 2)], ""))
                self.clean(self.at)

    def test_a_list_gains_and_loses_edges(self):
        self.run_import(
            {"W.jsonl": '{"id": "a", "c": ["b", "c"]}\n{"id": "b", "c": ["c"]}\n{"id": "c", "c": []}\n'}, link="W.c=W"
        )
        self.night({"W.jsonl": '{"id": "a", "c": ["c", "a"]}\n{"id": "c", "c": ["b"]}\n'}, "upsert")
        self.assertEqual(self.edges("W_c"), [("a", "a"), ("a", "c"), ("b", "c"), ("c", "b")])

    def test_an_edge_to_a_composite_key_or_a_row_id_moves(self):
        def refer(reference, **flags):
            files = {"M.jsonl": '{"id": 7, "ref": %s}\n' % reference}
            return self.run_import(files, mode="upsert", **flags)

        for key in ("a,b", ""):
            with self.subTest(key=key):
                self.at = f"G{len(key)}"
                self.run_import({"N.csv": "a,b\n1,x\n2,y\n"}, key=f"N={key}")
                ids = self.done("scan", self.at, "N", "--columns", "_row_id", "--json").lines
                first, second = ('[1, "x"]', '[2,"y"]') if key else (row["_row_id"] for row in ids)
                refer(first, link="M.ref=N")
                refer(first, link="M.ref=N")
                refer(second)
                self.assertEqual(self.query("MATCH (:M)-->(n) RETURN n.b"), [("y",)])
                self.assertIsNone(refer(second)["commit"])

    def test_edges_that_the_rows_do_not_settle_stay(self):
        self.run_import(
            {"City.csv": CITIES, "P.csv": "id,home,work\n1,1,2\n"},
            mode="upsert",
            link=["P.home=City:IN", "P.work=City:IN"],
        )
        with self.assertRaisesRegex(sluice.SluiceError, "the reference changes"):
            self.night({"P.csv": "id,home\n1,3\n"}, "upsert")
        self.night({"P.csv": "id,home,work\n1,3,2\n"}, "upsert", on_error="skip")
        self.assertEqual(self.edges("IN"), [(1, 2), (1, 3)])

    def test_another_upsert_of_the_row_commits_first(self):
        self.monday()
        self.write("late.csv", "id,city\n1,2\n")
        late = self.start(
            "import",
            "G",
            "Person=late.csv",
            "--mode",
            "upsert",
            "--as-before",
            env={"SLUICE_FAILPOINT": "prepare.after_plan=stop@1", "SLUICE_WORKERS": "1"},
        )
        stopped = self.stopped_process(late)
        self.night({"Person.csv": "id,city\n1,3\n2,3\n"}, "upsert")
        while late.poll() is None:  # each new load stops there again
            for process in [stopped, *workers(late.pid)]:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(process, signal.SIGCONT)
            time.sleep(0.01)
        self.assertEqual(self.finish(late).code, 0)
        self.assertEqual(self.edges(), [(1, 2), (2, 3)])

    def test_superseded_rows_are_counted(self):
        self.monday()
        self.write("c.csv", "id,name\n1,a\n4,b\n1,c\n1,d\n2,e\n")
        for words in (("City=c.csv",), ("City=c.csv", "--on-error", "skip"), (":City=c.csv",)):
            self.assertEqual(self.load(*words, "--mode", "upsert")["superseded"], 2, words)
        self.assertIn("same key: 2 rows", self.done("load", "G", "City=c.csv", "--mode", "upsert").out)


class Record(Nights):
    def test_it_belongs_to_the_branch(self):
        graph = self.monday()
        before = self.remembered()
        for branch, pet in (("a", "Cat"), ("b", "Dog")):
            graph.create_branch(branch)
            self.night(
                {f"{pet}.csv": "id,owner\n1,1\n", "Person.csv": MONDAY},
                link=f"{pet}.owner=Person",
                null=branch,
                branch=branch,
            )
        graph.forget_imports("City", branch="b")
        self.assertEqual(self.remembered(), before)
        outcomes = [graph.merge(branch, allow="reading-changed").outcome for branch in "ab"]  # they differ in --null
        self.assertEqual(outcomes, ["fast-forward", "merged"])
        merged = self.remembered()
        self.assertEqual(set(merged), {"Person", "Person.city", "Cat", "Cat.owner", "Dog", "Dog.owner"})
        self.assertIn("--null a", merged["Person"])
        graph.revert(2)
        self.assertEqual(self.remembered(), before)
        self.assertEqual(self.remembered(branch="a", at=2), before)
        graph.forget_imports("Person.city")
        self.night({"Person.csv": TUESDAY})
        self.assertEqual((self.edges(), self.warnings), ([(1, 1), (2, 1)], ""))
        graph.revert(2)
        for words in (
            ("optimize", "G", "--purge"),
            ("gc", "G", "--keep", "1", "--drop-metadata"),
            ("backup", "G", "copy"),
        ):
            self.done(*words)
        self.at = "copy"
        self.night({"Person.csv": TUESDAY})
        self.assertEqual(self.edges(), MOVED)
        self.clean("copy")

    def test_undo_reverses_the_rows_the_edges_and_the_record(self):
        graph = self.monday()
        before = self.remembered()
        self.night({"Person.csv": TUESDAY}, "upsert", null="NA")
        graph.forget_imports("Person.city")
        for place in (4, 3):
            self.assertEqual(self.done("undo", "G", str(place)).err, "")
        self.assertEqual((self.edges(), self.remembered()), ([(1, 1), (2, 1)], before))

    def test_a_link_follows_renames_and_types(self):
        self.monday()

        def rename(schema):
            person = schema["nodes"]["Human"] = {**schema["nodes"].pop("Person"), "renamed_from": "Person"}
            del person["properties"]["city"]
            person["properties"]["town"] = {"type": "int64", "renamed_from": "city"}
            schema["nodes"]["Town"] = {**schema["nodes"].pop("City"), "renamed_from": "City"}
            schema["edges"] = {"IN": {"from": "Human", "to": "Town", "properties": {}, "renamed_from": "Person_city"}}

        self.change_schema(rename)
        self.night({"City.csv": CITIES, "Person.csv": TUESDAY})
        self.assertEqual((self.edges("IN"), self.warnings), (MOVED, ""))
        self.change_schema(lambda schema: schema["nodes"]["Human"]["properties"].update(town="string"))
        self.night({"Human.csv": MONDAY.replace("city", "town")})
        self.assertEqual(self.edges("IN"), [(1, 1), (2, 1)])

    def test_a_dropped_column_or_type_loses_its_link(self):
        drops = (
            lambda schema: schema["nodes"]["Person"]["properties"].pop("city"),
            lambda schema: schema["edges"].clear(),
        )
        for number, drop in enumerate(drops):
            self.at = f"G{number}"
            self.monday()
            self.change_schema(drop)
            self.night({"Person.csv": TUESDAY}, evolve=True)
            self.assertEqual(set(self.remembered()), {"City", "Person"})
            self.assertNotIn((3, 2), self.edges())

    def test_it_is_bounded_and_names_no_file(self):
        self.monday()
        for night in range(12):
            self.night(
                {f"Person=secret{'abcdefghijkl'[night]}.csv": MONDAY.replace("Ann", str(night) + "x")}, null=f"n{night}"
            )
        with sluice.Graph.open("G") as graph:
            self.assertEqual(sum(item["name"] == "Person" for item in graph.imports()), 8)
            self.assertTrue(any(item["name"] == "Person" and "--null" not in item["flags"] for item in graph.imports()))
        for path in filter(Path.is_file, Path("G").rglob("*")):
            self.assertNotIn(b"secret", path.read_bytes(), path)

    def test_it_commits_with_the_rows(self):
        self.run_import({"City.csv": CITIES})
        self.write("Person.csv", MONDAY)
        for point, commits in (("prepare.after_plan", False), ("arm.after_side_file", False), ("arm.after", True)):
            killed = self.run_program(
                "import", "G", "Person.csv", "--link", "Person.city=City", env={"SLUICE_FAILPOINT": point + "=killpool"}
            )
            self.assertEqual(killed.code, -signal.SIGKILL)
            self.done("recover", "G")
            self.assertEqual(("Person.city" in self.remembered(), bool(self.edges())), (commits, commits), point)

    def test_parallel_imports_all_leave_theirs(self):
        self.run_import({"City.csv": CITIES})
        started = [
            self.start(
                "import", "G", self.write(f"{name}.csv", MONDAY), "--link", f"{name}.city=City", "--workers", "1"
            )
            for name in "ABC"
        ]
        self.assertEqual([self.finish(process).code for process in started], [0, 0, 0])
        self.assertLessEqual({"A.city", "B.city", "C.city"}, set(self.remembered()))

    def test_a_graph_without_a_record(self):
        self.at = "linked"
        self.monday()
        self.at = "G"
        with sluice.Graph.create("G", self.done("schema", "show", "linked").document) as graph:
            graph.load(
                {
                    "City": "City.csv",
                    "Person": "Person.csv",
                    "Person_city": [{"from": 1, "to": 1}, {"from": 2, "to": 1}],
                }
            )
            graph.create_branch("own")
            graph.forget_imports("Person.city", branch="own")
        for branch, warns in (("main", True), ("main", True), ("own", False)):
            self.night({"Person.csv": MONDAY}, branch=branch)
            self.assertEqual("add --link 'Person.city=City' once" in self.warnings, warns)
        self.assertIsNotNone(self.night({"Person.csv": MONDAY}, link="Person.city=City")["commit"])
        self.night({"Person.csv": TUESDAY})
        self.assertEqual(self.edges(), MOVED)


if __name__ == "__main__":
    main()
