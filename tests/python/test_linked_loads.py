"""Links: every load applies them, whatever identifies a node starts or ends one, and they travel with an export."""

import contextlib
import itertools
import json
import uuid
from pathlib import Path
from typing import Any

import pyarrow
from support.program import ProgramTest, main

import support.package  # noqa: F401

import sluice  # noqa: E402

CITIES = "id,code\n1,OSL\n2,ROM\n3,BER\n"
SHOPS = "id,name,city\n1,Ann,1\n2,Bo,1\n"
MATCHES = "day,home,away\n01/02/2020,Peru,Fiji\n02/02/2020,Fiji,Peru\n"


class Links(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.enterContext(contextlib.chdir(self.folder))
        self.at = "G"

    def put(self, files: dict[str, str]) -> list[str]:
        """A name is FILE or TYPE=FILE."""
        for name, text in files.items():
            Path(name.rpartition("=")[2]).write_text(text)
        return list(files)

    def give(self, command: str, files: dict[str, str], words: str = "") -> Any:
        return self.done(command, self.at, *self.put(files), *words.split(), "--json").document

    def refusal(self, code: str, command: str, files: dict[str, str], words: str = "") -> str:
        said = str(self.run_program(command, self.at, *self.put(files), *words.split()).err)
        self.assertIn(f"({code})", said)
        return said

    def query(self, text: str) -> list[tuple[Any, ...]]:
        with sluice.Graph.open(self.at) as graph:
            return sorted(tuple(row) for row in graph.query(text))

    def edges(self) -> list[tuple[Any, ...]]:
        return self.query("MATCH (s:Shop)-->(c:City) RETURN s.id, c.id")

    def begin(self, words: str = "") -> None:
        self.give("import", {"City.csv": CITIES, "Shop.csv": SHOPS}, f"--link Shop.city=City {words}")


class Loads(Links):
    def test_every_way_to_load_moves_the_edges(self) -> None:
        def rows(*cities: int) -> list[dict[str, Any]]:
            return [{"id": 1 + at, "name": "x", "city": city} for at, city in enumerate(cities)]

        def in_parts() -> None:
            with sluice.DistributedLoad(graph, 1) as load:
                part = sluice.stage(self.at, load.ticket, 0, {"Shop": rows(3)}, mode="upsert")
                load.commit([part], mode="upsert")

        def upsert(name: str, text: str, words: str = "") -> None:
            self.give("load", {name: text}, f"--mode upsert {words}")

        plan = {"inputs": [{"file": "p.csv", "mappings": [{"type": "Shop", "columns": {"id": "a", "city": "b"}}]}]}
        frame = pyarrow.Table.from_pylist(rows(2))
        self.put({"plan.json": json.dumps(plan)})
        writes = {
            "insert": (lambda: graph.load({"Shop": rows(1, 1, 2)[2:]}), [(1, 1), (2, 1), (3, 2)]),
            "dicts": (lambda: graph.load({"Shop": rows(2)}, mode="upsert"), [(1, 2), (2, 1)]),
            "frame": (lambda: graph.load({"Shop": frame}, mode="upsert"), [(1, 2), (2, 1)]),
            "dry run": (lambda: graph.load({"Shop": rows(2)}, mode="upsert", dry_run=True), [(1, 1), (2, 1)]),
            "by label": (lambda: graph.load({":Shop": rows(2)}, mode="upsert"), [(1, 2), (2, 1)]),
            "sync": (lambda: graph.load({"Shop": rows(2)}, mode="sync"), [(1, 2)]),
            "overwrite": (lambda: graph.load({"Shop": rows(2, 3)}, mode="overwrite"), [(1, 2), (2, 3)]),
            "in parts": (in_parts, [(1, 3), (2, 1)]),
            "respelled": (lambda: upsert("Shop=a.csv", "City,ID\n3,2\n"), [(1, 1), (2, 3)]),
            "late member": (lambda: upsert("Shop=a.jsonl", '{"id":1,"name":"y"}\n{"id":2,"City":3}'), [(1, 1), (2, 3)]),
            "no header": (lambda: upsert("Shop=a.csv", "2,Bo,3\n", "--no-header"), [(1, 1), (2, 3)]),
            "evolve": (lambda: upsert("Shop=a.csv", "id,city,age\n1,,3\n", "--evolve"), [(2, 1)]),
            "plan": (lambda: upsert("Shop=p.csv", "a,b\n1,3\n", "--plan plan.json"), [(1, 3), (2, 1)]),
            "other column": (lambda: upsert("Shop=a.csv", "id,name\n1,y\n"), [(1, 1), (2, 1)]),
            "skipped row": (
                lambda: self.run_skipping("id,name,city\n1,Ann,3\n3,Cy,2\n3,Di,1\n"),
                [(1, 1), (2, 1), (3, 2)],
            ),
            "with the edges": (
                lambda: graph.load({"Shop": rows(2), "Shop_city": [{"from": 1, "to": 3}]}, mode="sync"),
                [(1, 3)],
            ),
            "statement": (lambda: graph.query("MATCH (s:Shop) SET s.city = 2"), [(1, 1), (2, 1)]),
        }
        for self.at, words in ("closed", ""), ("open", "--open"):
            self.begin(words)
            graph = self.enterContext(sluice.Graph.open(self.at))
            for name, (write, edges) in writes.items():
                with self.subTest(name, graph=self.at):
                    write()
                    self.assertEqual(self.edges(), edges)
                graph.revert(2)

    def test_an_insert_under_further_labels_makes_the_edges(self) -> None:
        self.begin("--open")
        for number, command in (3, "import"), (4, "load"):
            files = {":Shop:Big=a.csv": f"id,name,city\n{number},Cy,2\n"}
            self.give(command, files)
            for mode in "upsert", "sync":
                self.assertIn("linked column", self.refusal("USAGE", command, files, f"--mode {mode}"))
        self.assertEqual(self.edges(), [(1, 1), (2, 1), (3, 2), (4, 2)])

    def test_missing_targets_are_created_if_an_import_did_so(self) -> None:
        self.give("import", {"M.csv": "id,g\n1,a|b\n"}, "--link M.g=G[|] --create-nodes")
        self.give("load", {"M=new.csv": "id,g\n2,b|c\n"})
        self.give("load", {"M=new.csv": "id,g\n1,d\n"}, "--mode upsert")
        self.assertEqual(self.query("MATCH (m)-->(g) RETURN m.id, g.id"), [(1, "d"), (2, "b"), (2, "c")])

    def test_an_open_graph_gains_a_new_column(self) -> None:
        self.begin("--open")
        for mode, column, city in ("upsert", "a", 2), ("sync", "b", 3), ("overwrite", "c", 1):
            files = {f"Shop={column}.csv": f"id,name,city,{column}\n1,Ann,{city},7\n2,Bo,1,8\n"}
            words = f"--mode {mode} --op-id {uuid.uuid4()}"
            self.assertEqual(self.give("load", files, words)["commit"], self.give("load", files, words)["commit"])
            self.assertEqual(self.edges(), [(1, city), (2, 1)])
            self.assertEqual(self.query(f"MATCH (s:Shop) RETURN s.{column}"), [(7,), (8,)])

    def test_a_new_column_loosens_no_other(self) -> None:
        self.begin("--open")
        self.refusal("CONSTRAINT_TYPE", "load", {"Shop=a.csv": "id,name,city,z\n3.5,Cy,1,x\n"})
        self.refusal("CONSTRAINT_NULL", "load", {"Shop=a.csv": "id,name,city,z\n3,Cy,,x\n"})
        self.refusal("INPUT_SYNTAX", "load", {"Shop=a.csv": "id,city,z\n3,1,x\n"})
        self.refusal("USAGE", "load", {"Shop=a.csv": "id,name,city,z\n3,Cy,1,x\n", "type:New=b.csv": "id\n1\n"})
        self.give("load", {"Shop=a.csv": "id,name,city,z\n3,Cy,,x\n4,Di,2,y\n"}, "--on-error skip")
        self.assertEqual(self.query("MATCH (s:Shop) WHERE s.id > 2 RETURN s.id, s.z"), [(4, "y")])
        self.assertEqual(self.edges(), [(1, 1), (2, 1), (4, 2)])

    def test_first_values_get_the_types_of_a_load_without_a_link(self) -> None:
        self.begin("--open")
        for change in "SET s.n = 'x'", "REMOVE s.n":
            self.done("query", self.at, f"MATCH (s:Shop) {change}")
        tagged = {"Shop=a.jsonl": '{"id": 1, "city": 3, "n": {"$date": "2020-01-02"}}'}
        self.refusal("USAGE", "load", tagged, "--mode upsert")
        files, words = {"Shop=a.csv": "id,name,city,n\n3,Cy,2,4\n"}, f"--op-id {uuid.uuid4()}"
        self.assertEqual(self.give("load", files, words)["commit"], self.give("load", files, words)["commit"])
        day = '"day": {"$date": "2020-01-02"}'
        files = {"Shop=a.jsonl": f'{{"id": 3, "city": 3, "text": "2020-01-02", {day}}}'}
        for words in "--mode upsert", "--mode upsert --evolve":
            self.assertIn("separately", self.refusal("USAGE", "load", files, words))
        for row in day, '"city": 3, "text": "2020-01-02"':
            self.give("load", {"Shop=b.jsonl": f'{{"id": 3, {row}}}'}, "--mode upsert")
        self.assertEqual(self.query("MATCH (s {id: 3})-->() RETURN s.n, s.text, s.day.year"), [(4, "2020-01-02", 2020)])
        self.assertEqual(self.edges(), [(1, 1), (2, 1), (3, 3)])

    def test_an_unknown_column_gets_the_hint_of_any_load(self) -> None:
        self.begin()
        self.assertIn("--evolve", self.refusal("INPUT_SYNTAX", "load", {"Shop=a.csv": "id,name,city,z\n3,Cy,1,x\n"}))

    def run_skipping(self, text: str) -> None:
        with sluice.Graph.open(self.at) as graph:
            graph.load({"Shop": self.put({"a.csv": text})[0]}, on_error="skip", rejects=[])

    def test_a_retry_returns_the_first_commit(self) -> None:
        self.begin()
        files, words = {"Shop=a.csv": "id,city\n1,2\n"}, "--mode upsert --op-id 01a2e490-d999-76eb-8d48-f11f9c68117f"
        first = self.give("load", files, words)
        self.give("load", {"Shop=b.csv": "id,city\n1,3\n"}, "--mode upsert")
        again = self.give("load", files, words)
        self.assertEqual((again["commit"], again["repeated"], self.edges()), (first["commit"], True, [(1, 3), (2, 1)]))
        self.refusal("IDEMPOTENCY_CONFLICT", "load", {"Shop=a.csv": "id,city\n1,1\n"}, words)

    def test_a_file_but_no_export_gets_the_remembered_format(self) -> None:
        self.give("import", {"T.csv": "id;x;w\n1;1,5;a\n2;2,5;?\n"}, "--decimal-comma --null ?")
        self.done("export", "G", "out", "--format", "csv")
        text = "id;w\n1;?\n"
        cases = [("T=T.csv", "", None), ("T=T-2026-03-01.csv", "", None), ("T=other.csv", "", None)]
        for name, words, value in [*cases, ("T=T.csv", "--no-as-before", "?")]:
            self.give("load", {name: text}, f"--mode upsert {words}")
            self.assertEqual(self.query("MATCH (t:T {id: 1}) RETURN t.w"), [(value,)], (name, words))
        self.assertEqual(self.give("load", {}, "T=out/T.csv --mode sync")["updated"], 1)
        self.assertIsNone(self.give("import", {}, "T=out/T.csv --mode sync")["commit"])
        self.assertEqual(self.query("MATCH (t:T) RETURN t.x"), [(1.5,), (2.5,)])

    def test_a_referenced_value_changes_only_with_the_rows_that_refer_to_it(self) -> None:
        self.give("import", {"City.csv": CITIES, "Shop.csv": "id,city\n1,ROM\n2,ROM\n"}, "--link Shop.city=City.code")
        moved = "id,code\n2,OLD\n4,ROM\n"
        for command in "import", "load":
            for shops in {}, {"Shop=Shop.csv": "id,city\n1,ROM\n"}:
                said = self.refusal("CONSTRAINT_ENDPOINT", command, {"City=City.csv": moved, **shops}, "--mode upsert")
                self.assertIn("City.csv:2: column code", said)
        self.give("load", {"City=City.csv": "id,code\n2,ROM\n3,BRN\n"}, "--mode upsert")
        self.give("load", {"City=City.csv": moved, "Shop=Shop.csv": "id,city\n1,ROM\n2,OLD\n"}, "--mode upsert")
        self.assertEqual(self.edges(), [(1, 4), (2, 2)])

    def test_a_sync_needs_all_columns_that_fill_one_type_of_edges(self) -> None:
        files = {"City.csv": CITIES, "Shop.csv": "id,a,b\n1,1,2\n"}
        self.give("import", files, "--link Shop.a=City:IN --link Shop.b=City:IN")
        for command in "import", "load":
            said = self.refusal("CONSTRAINT_CHECK", command, {"Shop=Shop.csv": "id,a\n1,1\n"}, "--mode sync --keep b")
            self.assertIn("the linked column b is missing", said)

    def test_a_sync_keeps_no_value_without_its_edge(self) -> None:
        self.begin()
        parts = {"Shop=a.csv": "id,name,city\n1,Ann,2\n", "Shop=b.csv": "id,name\n2,Bo\n"}
        records = {"Shop=a.jsonl": '{"id":1,"name":"Ann","city":2}\n{"id":2,"name":"Bo"}'}
        for command in "import", "load":
            for files, place in (parts, "b.csv"), (records, "a.jsonl:2"):
                said = self.refusal("CONSTRAINT_CHECK", command, files, "--mode sync --keep city")
                self.assertIn(f"{place}: the linked column city is missing", said)

    def test_a_sync_of_some_rows_covers_their_edges(self) -> None:
        self.begin()
        for command, words in ("load", "--workers 3"), ("import", ""):
            self.give("load", {"Shop=a.csv": "id,name,city\n1,Ann,1\n2,Bo,1\n3,Ann,2\n4,Ann,3\n"}, "--mode sync")
            files = {"Shop=a.csv": "id,name,city\n1,Ann,2\n4,Ann,3\n5,Ann,1\n"}
            result = self.give(command, files, f"--mode sync --where name=Ann {words}")
            self.assertEqual((self.edges(), result["deleted"]), ([(1, 2), (2, 1), (4, 3), (5, 1)], 3))
            self.assertIsNone(self.give(command, files, "--mode sync --where name=Ann")["commit"])

    def test_a_column_that_a_sync_empties_loses_its_edges(self) -> None:
        for self.at, words in ("allowed", "--allow values-removed"), ("lenient", "--no-strict"):
            self.give("import", {"City.csv": CITIES, "Shop.csv": SHOPS + "3,Cy,\n"}, "--link Shop.city=City")
            self.give("load", {"Shop=Shop.csv": "id,name\n1,Ann\n2,Bo\n"}, f"--mode sync {words}")
            self.assertEqual(self.edges(), [])

    def test_a_second_load_of_the_same_edges_is_doubtful(self) -> None:
        self.begin()
        said = self.refusal("CONSTRAINT_CHECK", "load", {"Shop_city=e.csv": "from,to\n1,1\n"})
        self.assertIn("rows-may-repeat", said)

    def test_a_remembered_title_that_has_become_a_row_is_refused(self) -> None:
        self.give("import", {"P.csv": "title\nk1,a\nk2,b\n"}, "--no-header --columns id,v --skip-lines 1")
        for words in "--mode sync", "--mode sync --evolve":
            said = self.refusal("CONSTRAINT_CHECK", "load", {"P=P.csv": "k1,a\nk2,b\nk3,c\n"}, words)
            self.assertIn("reading-doubtful", said)
        self.assertEqual(self.give("load", {"P=P.csv": "title\nk1,a\nk2,b\nk3,c\n"}, "--mode sync")["inserted"], 1)

    def test_a_file_of_targets_may_lack_the_referenced_column_only_if_that_is_kept(self) -> None:
        self.give("import", {"City.csv": CITIES, "Shop.csv": "id,city\n1,ROM\n"}, "--link Shop.city=City.code")
        cities = {"City=City.csv": "id\n1\n2\n3\n"}
        said = self.refusal("CONSTRAINT_ENDPOINT", "load", cities, "--mode overwrite --evolve")
        self.assertIn("code is missing", said)
        self.give("load", {**cities, "Shop=Shop.csv": "id,city\n1,BER\n"}, "--mode sync --evolve --keep City.code")
        self.assertEqual(self.edges(), [(1, 3)])


class SkippedRows(Links):
    def setUp(self) -> None:
        super().setUp()
        files = {"City.csv": CITIES, "Shop.csv": "id,n,city\n1,1,1\n2,2,1\n"}
        self.give("import", files, "--link Shop.city=City --open")
        self.query("CREATE CONSTRAINT FOR (s:Shop) REQUIRE s.n IS UNIQUE")

    def skip(self, command: str, files: dict[str, str], words: str = "") -> Any:
        words = f"--on-error skip --rejects bad.jsonl --json {words}"
        return json.loads(self.run_program(command, self.at, *self.put(files), *words.split()).out)

    def test_only_the_stored_row_of_a_key_makes_an_edge(self) -> None:
        rows = [(3, "x", 1), (3, 3, 2), (3, 4, 3), (1, 5, 3), (4, 2, 2)]
        records = [json.dumps(dict(zip(("id", "n", "city"), row))) for row in rows]
        texts = {
            "a.csv": "id,n,city\n" + "".join("%s,%s,%s\n" % row for row in rows),
            "a.jsonl": "\n".join(records),
            "a.json": f"[{','.join(records)}]",
        }
        graph = self.enterContext(sluice.Graph.open(self.at))
        for command, name in ("load", "a.csv"), ("load", "a.jsonl"), *(("import", name) for name in texts):
            with self.subTest(command, name=name):
                result = self.skip(command, {f"type:Shop={name}": texts[name]}, "--max-errors 4")
                self.assertEqual((self.edges(), result["rejected"]), ([(1, 1), (2, 1), (3, 2)], 4))
            graph.revert(3)

    def test_an_upsert_moves_only_the_edges_of_stored_rows(self) -> None:
        files = {"Shop=a.csv": "id,n,city\n1,1,2\n1,x,3\n2,1,3\n3,3,3\n4,4,9\n"}
        words = f"--mode upsert --op-id {uuid.uuid4()}"
        first, again = self.skip("load", files, words), self.skip("load", files, words)
        self.assertEqual((self.edges(), first["rejected"]), ([(1, 2), (2, 1), (3, 3)], 3))
        self.assertEqual(first["commit"], again["commit"])

    def test_a_skipped_target_gives_no_value_to_refer_to(self) -> None:
        self.give("import", {"P.csv": "id,town\n1,OSL\n"}, "--link P.town=City.code")
        files = {"City=a.csv": "id,code\n2,NEW\n5,RIG\n", "P=b.csv": "id,town\n2,NEW\n3,RIG\n"}
        self.assertEqual(self.skip("load", files)["rejected"], 2)
        self.assertEqual(self.skip("load", {"P=b.csv": "id,town\n1,NEW\n2,ROM\n"}, "--mode upsert")["rejected"], 1)
        self.assertEqual(self.query("MATCH (p:P)-->(c) RETURN p.id, c.id"), [(2, 2), (3, 5)])

    def test_a_first_import(self) -> None:
        Path("empty").mkdir()
        for self.at in "new", "empty":
            files = {"City.csv": CITIES, "Shop.csv": "id,n:int64,city\n1,x,1\n1,1,2\n"}
            result = self.skip("import", files, "--link Shop.city=City --key Shop=id")
            self.assertEqual((self.edges(), result["rejected"]), ([(1, 2)], 1))


class Defaults(Links):
    def test_a_default_makes_its_edge(self) -> None:
        self.begin()
        schema = self.done("schema", "show", "G").document
        schema["nodes"]["Shop"]["properties"]["city"] = {"type": "int64", "default": 3}
        self.done("schema", "apply", "G", *self.put({"schema.json": json.dumps(schema)}))
        names, cy = "id,name\n1,Al\n2,Bo\n3,Cy\n", '{"id":3,"name":"Cy"'
        writes = [
            ("a.csv", "id,name\n3,Cy\n", "", [1, 1, 3]),
            ("a.csv", "id,name,city\n3,Cy,\n", "", [1, 1, 3]),
            ("a.csv", names, "--mode upsert", [1, 1, 3]),
            ("a.csv", names, "--mode sync --keep city", [1, 1, 3]),
            ("a.csv", names, "--mode overwrite", [3, 3, 3]),
            ("a.jsonl", cy + "}", "", [1, 1, 3]),
            ("a.jsonl", '{"id":1,"city":2}\n{"id":2}\n' + cy + "}", "--mode upsert", [2, 1, 3]),
            ("a.jsonl", cy + ',"city":2}\n' + cy + "}", "--mode upsert", [1, 1, 2]),
        ]
        graph = self.enterContext(sluice.Graph.open(self.at))
        for command, (name, text, words, cities) in itertools.product(("load", "import"), writes):
            with self.subTest(command, text=text, words=words):
                self.give(command, {f"Shop={name}": text}, words)
                self.assertEqual(self.edges(), list(enumerate(cities, 1)))
                self.assertEqual(self.query("MATCH (s:Shop) RETURN s.id, s.city"), self.edges())
            graph.revert(3)


class LaterNights(Links):
    def test_a_first_list_is_read_as_on_a_first_night(self) -> None:
        for self.at, target, names in ("guessed", "G", ["a", "b"]), ("stated", "G[one]", ["a", "a|b", "b"]):
            self.give("import", {"M.csv": "id,g\n1,a\n2,b\n"}, f"--link M.g={target} --create-nodes")
            self.give("import", {"M.csv": "id,g\n1,a\n2,b\n3,a\n"}, "--mode sync")
            self.give("import", {"M.csv": "id,g\n1,a\n2,b\n3,a|b\n"}, "--mode sync")
            self.assertEqual([name for (name,) in self.query("MATCH (g:G) RETURN g.id")], names)

    def test_an_update_finds_its_id_space_in_a_file_of_any_name(self) -> None:
        self.give("import", {"user.csv": "uid:ID(User),name,:LABEL\n1,a,Person\n2,b,Person\n"})
        self.give("import", {"delta.csv": "uid:ID(User),name,:LABEL\n1,A,Person\n3,c,Person\n"}, "--mode upsert")
        self.assertEqual(self.query("MATCH (p:Person) RETURN p.uid, p.name"), [(1, "A"), (2, "b"), (3, "c")])

    def test_the_identifying_property_is_remembered(self) -> None:
        self.done("init", "G", "--open")
        for name in "mail", "desk":
            self.query(f"CREATE CONSTRAINT FOR (p:P) REQUIRE p.{name} IS UNIQUE")
        self.give("import", {":P=staff.csv": "mail,desk\na,1\n"}, "--mode upsert --identify-by mail")
        for command, desk in ("import", 2), ("load", 3):
            self.give(command, {":P=staff.csv": f"mail,desk\na,{desk}\n"}, "--mode upsert")
            self.assertEqual(self.query("MATCH (p:P) RETURN p.mail, p.desk"), [("a", desk)])
        self.refusal("KEY_CONFLICT", "load", {":P=other.csv": "mail,desk\na,4\n"}, "--mode upsert")
        self.give("import", {"staff.csv": "mail,desk\nb,3\n"}, "--mode upsert --identify-by desk")
        self.assertEqual(self.query("MATCH (p:P) RETURN p.mail, p.desk"), [("b", 3)])
        self.assertRegex(self.done("imports", "show", "G").out, "(?m)each --identify-by desk$")

    def test_only_a_file_that_looks_renamed_is_refused(self) -> None:
        self.begin()
        self.give("import", {"Pet.csv": "id,kind,legs\n1,cat,4\n"}, "--strict --mode sync")
        self.give("import", {"Bar.csv": SHOPS}, "--strict")
        for name, words in ("stores.csv", "--mode sync"), ("Shop_new.csv", ""):
            said = self.refusal("CONSTRAINT_CHECK", "import", {name: SHOPS}, f"--strict {words}")
            self.assertIn("file-unknown", said)

    def test_the_record_travels_with_an_export(self) -> None:
        self.give("import", {"A.csv": "id\n1\n"})
        self.begin("--null ?")
        files = {"M.csv": "a,b\n1,2\n", "N.csv": "id,x,y\n7,1,2\n"}
        self.give("import", files, "--key M=a,b --key N=id --link N.x,y=M")
        remembered = sorted(self.done("imports", "show", "G").out.splitlines())
        for form in "csv", "parquet", "graphml":
            with self.subTest(form):
                self.done("export", "G", form, "--format", form)
                self.at = f"from_{form}"
                self.give("import", {}, form)
                self.assertEqual(sorted(self.done("imports", "show", self.at).out.splitlines()), remembered)
                self.give("import", {"Shop.csv": "id,name,city\n1,?,2\n2,Bo,1\n"}, "--mode sync --evolve")
                self.assertEqual(self.edges(), [(1, 2), (2, 1)])
                self.assertEqual(self.query("MATCH (s:Shop {id: 1}) RETURN s.name"), [(None,)])
                self.give("import", {"N.csv": "id,x,y\n7,1,2\n"}, "--mode upsert")
                self.assertEqual(self.done("imports", "show", self.at).out.count("N.x,y="), 1)
                self.assertEqual(self.done("import", "G", form, "--mode", "sync", "--json").document["inserted"], 0)
        schema = Path("csv/.schema.csv.json")
        schema.write_text(schema.read_text().replace('"members":2', '"members":2,"items":"|"'))
        self.at = "damaged"
        self.assertIn("malformed", self.refusal("INPUT_SYNTAX", "import", {}, "csv"))


class Identities(Links):
    def homes(self) -> list[tuple[Any, ...]]:
        return self.query("MATCH (m:Match)-[:WON]->(t) RETURN m.day.day, t.id")

    def test_a_composite_key_starts_a_link(self) -> None:
        matches = "day,home,winner\n01/02/2020,Peru,Fiji\n02/02/2020,Peru,Peru\n"
        words = "--key Match=day,home --link Match.winner=Team:WON --create-nodes --date-format %d/%m/%Y"
        self.give("import", {"Match.csv": matches}, words)
        self.assertEqual(self.homes(), [(1, "Fiji"), (2, "Peru")])
        for command, winner in ("import", "Peru"), ("load", "Fiji"):
            self.give(command, {"Match=Match.csv": f"day,home,winner\n01/02/2020,Peru,{winner}\n"}, "--mode upsert")
            self.assertEqual(self.homes(), [(1, winner), (2, "Peru")])

    def test_a_repeated_composite_key_is_shown_whole(self) -> None:
        said = self.refusal("KEY_CONFLICT", "import", {"M.csv": "a,b,c\n1,x,1\n1,x,2\n"}, "--key M=a,b")
        self.assertRegex(said, "1, ?.?x")

    def test_rows_without_a_key_start_a_link(self) -> None:
        words = "--key Match= --link Match.home=Team:WON --create-nodes --date-format %d/%m/%Y"
        self.give("import", {"Match.csv": MATCHES}, words)
        self.assertEqual(self.homes(), [(1, "Peru"), (2, "Fiji")])
        self.give("load", {"Match=Match.csv": "day,home,away\n03/02/2020,Fiji,Peru\n"})
        self.assertEqual(self.homes(), [(1, "Peru"), (2, "Fiji"), (3, "Fiji")])
        self.give("import", {"Match.csv": MATCHES.replace("Fiji,Peru", "Peru,Peru")}, "--mode overwrite")
        self.assertEqual(self.homes(), [(1, "Peru"), (2, "Peru")])
        for command in "import", "load":
            self.give(command, {"Match=Match.csv": MATCHES}, "--mode sync")
            self.assertEqual(self.homes(), [(1, "Peru"), (2, "Fiji")])
        self.give("load", {"Match=Match.csv": "day,home,away\n05/02/2020,Fiji,Peru\n"}, "--mode sync --where home=Fiji")
        self.assertEqual(self.homes(), [(1, "Peru"), (5, "Fiji")])
        self.assertEqual(self.query("MATCH (m:Match) RETURN count(m)"), [(2,)])

    def test_a_sync_replaces_no_rows_that_others_have_added_to(self) -> None:
        files = {"City.csv": CITIES, "M.csv": "w,city\n0.5,1\n0.5,2\n"}
        self.give("import", files, "--key M= --link M.city=City --open")
        self.query("MATCH (m:M {city: 1}) SET m.note = 'x'")
        self.assertIn("values-removed", self.refusal("CONSTRAINT_CHECK", "import", files, "--mode sync"))
        self.query("MATCH (m:M {city: 1}), (c:City {id: 3}) REMOVE m.note CREATE (c)-[:LIKES]->(m)")
        self.assertIn("LIKES", self.refusal("USAGE", "import", files, "--mode sync --detach"))

    def test_a_dropped_duplicate_makes_no_edge(self) -> None:
        files = {"M.csv": "w,h\n0.5,a\n0.5,a\n0.7,a\n"}
        self.give("import", files, "--key M= --link M.h=T --create-nodes --drop-duplicates")
        self.assertEqual(self.query("MATCH (m:M) OPTIONAL MATCH (m)-->(t) RETURN m.w, t.id"), [(0.5, "a"), (0.7, "a")])

    def test_a_unique_value_ends_a_link_at_a_composite_key(self) -> None:
        def targets() -> list[tuple[Any, ...]]:
            return self.query("MATCH (n:N)-->(m) RETURN n.id, m.a, m.b")

        files = {"M.csv": "a,b,u\n1,x,p\n1,7,q\n2,y,r\n2,z,s\n", "N.csv": "id,r\n1,q\n2,p\n"}
        self.give("import", files, "--key M=a,b --link N.r=M.u")
        self.assertEqual(targets(), [(1, 1, "7"), (2, 1, "x")])
        self.assertIsNone(self.give("import", files, "--mode sync")["commit"])
        self.give("load", {"N=N.csv": "id,r\n1,p\n2,p\n"}, "--mode upsert")
        self.assertEqual(targets(), [(1, 1, "x"), (2, 1, "x")])
        self.assertIn('no M whose u is "z"', self.refusal("CONSTRAINT_ENDPOINT", "import", {"N.csv": "id,r\n3,z\n"}))
        self.refusal("CONSTRAINT_ENDPOINT", "load", {"M=M.csv": "a,b,u\n1,x,new\n"}, "--mode upsert")

    def test_several_columns_end_a_link(self) -> None:
        def goals() -> list[tuple[Any, ...]]:
            return self.query("MATCH (g:Goal)-[:IN]->(m) RETURN g.id, m.home")

        files = {"Match.csv": MATCHES, "Goal.csv": "id,home,day\n1,Peru,01/02/2020\n2,Fiji,02/02/2020\n3,,\n"}
        words = "--key Match=day,home --key Goal=id --link Goal.home,day=Match:IN --date-format %d/%m/%Y"
        self.give("import", files, words)
        self.assertEqual(goals(), [(1, "Peru"), (2, "Fiji")])
        self.assertIn("Goal.day,home=Match:IN", self.done("imports", "show", "G").out)
        self.assertIsNone(self.give("import", files, "--mode sync")["commit"])
        self.give("import", {"Goal.csv": "id,home,day\n1,Fiji,02/02/2020\n2,,\n"}, "--mode upsert")
        self.give("load", {"Goal=Goal.csv": "id,home,day\n3,Peru,01/02/2020\n"}, "--mode upsert")
        self.assertEqual(goals(), [(1, "Fiji"), (3, "Peru")])
        for command in "import", "load":
            self.refusal("USAGE", command, {"Goal=Goal.csv": "id,home\n1,Peru\n"}, "--mode upsert")
        self.done("imports", "forget", "G", "Goal.day,home")
        self.assertNotIn("--link", self.done("imports", "show", "G").out)


class UniqueValues(Links):
    """A graph that is restored from its Cypher export has generated keys, and its former keys are unique values."""

    FILES = {"City.csv": CITIES, "Shop.csv": SHOPS, "road.csv": "b,a,km\n2,1,5\n"}
    FLAGS = "--link Shop.city=City:IN --endpoints road=City:a,City:b"

    def setUp(self) -> None:
        super().setUp()
        self.give("import", self.FILES, self.FLAGS)
        self.done("export", "G", "out", "--format", "cypher")
        self.at = "back"
        self.done("init", self.at, "--open")
        self.done("shell", self.at, "--restore", "out/graph.cypher")

    def roads(self) -> list[tuple[Any, ...]]:
        return self.query("MATCH (a)-[r:road]->(b) RETURN a.id, b.id, r.km")

    def test_such_a_graph_takes_its_dumps_and_remembers_how(self) -> None:
        first = self.give("import", self.FILES, f"--mode sync {self.FLAGS}")
        self.assertEqual((first["inserted"], first["updated"], first["deleted"]), (0, 0, 0))
        self.query("CREATE (:Pet)-[:IN]->(:Box)")
        files = {"City.csv": CITIES + "4,BRN\n", "Shop.csv": "id,name,city\n1,Ann,4\n2,Bo,\n3,Cy,1\n"}
        self.give("import", {**files, "road.csv": "a,b,km\n1,2,5\n4,3,7\n"}, "--mode sync --evolve")
        self.assertEqual((self.edges(), self.roads()), ([(1, 4), (3, 1)], [(1, 2, 5), (4, 3, 7)]))
        self.assertEqual(self.query("MATCH (:Pet)-[r:IN]->() RETURN count(r)"), [(1,)])
        self.give("load", {"Shop=new.jsonl": '{"id": 4, "name": "Di", "city": 2}'})
        self.assertEqual(self.edges(), [(1, 4), (3, 1), (4, 2)])

    def test_the_temporary_label_of_the_export_leaves_no_trace(self) -> None:
        for command in "count", "describe":
            self.assertNotIn("export_", self.done(command, self.at).out)

    def test_a_link_is_remembered_or_refused(self) -> None:
        empty = {"Shop.csv": "id,name,city,next\n1,Ann,1,\n2,Bo,1,\n"}
        self.assertIn("remembered", self.refusal("USAGE", "import", empty, "--mode sync --link Shop.next=Shop"))
        self.give("import", {"Shop.csv": SHOPS.replace("city", "City")}, "--mode sync --link Shop.City=City:IN")
        self.give("import", {"Shop.csv": "id,name,City\n1,Ann,2\n2,Bo,1\n"}, "--mode sync")
        self.assertEqual(self.edges(), [(1, 2), (2, 1)])

    def test_a_referenced_value_does_not_change_alone(self) -> None:
        self.query("CREATE CONSTRAINT FOR (c:City) REQUIRE c.code IS UNIQUE")
        shops = {"Shop.csv": "id,name,city,near\n1,Ann,1,ROM\n2,Bo,1,\n"}
        self.give("import", shops, "--mode sync --link Shop.near=City.code")
        said = self.refusal("USAGE", "load", {"City=a.csv": "id,code\n2,OLD\n"}, "--mode upsert --identify-by id")
        self.assertIn("could change", said)

    def test_what_it_cannot_follow_is_refused(self) -> None:
        self.give("import", self.FILES, f"--mode sync {self.FLAGS}")
        for command in "import", "load":
            said = self.refusal("USAGE", command, {"Shop=Shop.csv": SHOPS}, "--mode upsert")
            self.assertIn("cannot move edges", said)
        self.assertIn("only some", self.refusal("USAGE", "import", {"Shop.csv": SHOPS}, "--mode sync --where id=1"))
        self.assertIn("lacks", self.refusal("USAGE", "load", {"Shop=a.csv": "id,name\n1,Al\n"}, "--mode overwrite"))
        self.give("load", {"Shop=names.csv": "id,name\n1,Al\n"}, "--mode upsert")
        for header in "y,x", "from,to":
            said = self.refusal("INPUT_SYNTAX", "import", {"road.csv": f"{header},km\n2,1,5\n"}, "--mode sync")
            self.assertIn("--endpoints", said)
        dangling = {"Shop.csv": "id,name,city\n1,Al,\n2,Bo,9\n"}
        said = self.refusal("CONSTRAINT_ENDPOINT", "import", dangling, "--mode sync")
        self.assertIn("city of Shop.csv:3", said)
        self.assertEqual((self.edges(), self.roads()), ([(1, 1), (2, 1)], [(1, 2, 5)]))

    def test_a_retry_returns_the_first_commit(self) -> None:
        files = {**self.FILES, "Shop.csv": "id,name,city\n1,Ann,2\n2,Bo,1\n"}
        words = f"--mode sync {self.FLAGS} --op-id 01a2e490-d999-76eb-8d48-f11f9c68117f"
        self.assertEqual(self.give("import", files, words)["commit"], self.give("import", files, words)["commit"])


if __name__ == "__main__":
    main()
