#!/usr/bin/env python3
"""A write changes only what its input mentions: syncs, upserts and deletes."""

import json
import os
import signal
from collections.abc import Callable

from support.nights import NightTest
from support.program import Result, main

SMALL_STEPS = {"SLUICE_TEST_SLICE": "2", "SLUICE_TEST_RANGE": "2"}


class Syncs(NightTest):
    def import_shops(self, name: str, *rows: object) -> None:
        self.imports(self.put(name, *rows), "--open")
        self.ask("MATCH (s:Shop) SET s.rating = 5, s:Vip")

    def test_what_the_file_never_supplied_stays(self) -> None:
        self.import_shops("Shop.csv", "id,city", "1,Oslo", "2,")
        before = self.commits()
        self.sync("Shop.csv")
        self.assertEqual(self.commits(), before)
        for number, name in enumerate(("Shop.csv", ":Shop=Shop.csv", "Shop=Shop.csv")):
            self.put("Shop.csv", "id,city", "1,Oslo", f"2,Rome{number}")
            self.sync(name)
            self.assertEqual(self.ask("MATCH (s:Vip) RETURN s.city, s.rating"), ["Oslo,5", f"Rome{number},5"])
        self.load(":Shop=" + self.put("other.csv", "id", "1", "2"), "--mode", "sync")
        self.assertEqual(self.ask("MATCH (s:Vip) RETURN s.city, s.rating"), ["Oslo,5", "Rome2,5"])

    def test_a_first_pipe_follows_the_last_sync_and_no_other_load(self) -> None:
        self.init({"open": True, "nodes": {"T": {"key": "id", "properties": {"id": "int64", "a": "string?",
                                                                             "b": "string?", "own": "int64?"}}}})
        self.ask("CREATE CONSTRAINT FOR (n:L) REQUIRE n.id IS UNIQUE")
        for label, name in ("T", "T"), ("L", ":L"):
            self.load(f"{name}=" + self.put("monday.csv", "id,a,b", "1,x,y"), "--mode", "sync")
            self.load(f"{name}=" + self.put("own.csv", "id,own", "1,5"), "--mode", "upsert")
            words = f"{name}=" + self.put("tuesday.csv", "id,a", "1,z"), "--mode", "sync"
            with open(self.path("tuesday.csv")) as file:
                piped = self.run_program("load", "G", f"{name}=-", "--mode", "sync", stdin=file).err
            self.assertIn(f"lacks {label}.b,", piped)
            self.assertNotIn(".own", piped)
            self.load(*words)  # this file has never supplied b
            for day in "abcdefghij":
                self.load(f"{name}=" + self.put(f"{day}.csv", "id,a", f"1,{day}"), "--mode", "sync")
            self.assertEqual(self.ask(f"MATCH (n:{label}) RETURN n.a, n.b, n.own"), ["j,y,5"])

    def test_each_json_file_of_a_type_must_keep_its_members(self) -> None:
        self.init({"open": True, "nodes": {"T": {"key": "id", "properties": {"id": "int64", "a": "int64?"}}}})
        self.ask("CREATE CONSTRAINT FOR (n:L) REQUIRE n.id IS UNIQUE")
        for label, name in ("T", "T"), ("L", ":L"):
            words = f"{name}=north.jsonl", f"{name}=south.jsonl", "--mode", "sync"
            self.put("north.jsonl", {"id": 1, "a": 1}, {"id": 2, "a": 2})
            self.put("south.jsonl", {"id": 3, "a": 3})
            self.load(*words[:2])
            self.put("south.jsonl", {"id": 3})
            self.assertIn(f"lacks {label}.a,", self.refusal("load", *words))
            self.load(*words, "--allow", "values-removed")
            self.put("north.jsonl", {"id": 1, "a": 1}, {"id": 2})
            self.load(*words)
            self.assertEqual(self.ask(f"MATCH (n:{label}) RETURN n.id, n.a"), ["1,1", "2,", "3,"])

    def test_a_part_that_loses_a_member_is_refused_if_it_clears_several_values(self) -> None:
        self.init({"open": True, "nodes": {"T": {"key": "id", "properties": {"id": "int64", "a": "int64?"}}}})
        self.ask("CREATE CONSTRAINT FOR (n:L) REQUIRE n.id IS UNIQUE")
        cases = (1, 1, False), (2, 2, True), (4, 2, True), (40, 1, False), (40, 2, True)
        for label, name, parts in ("T", "T", 2), ("L", ":L", 2), ("T", "T", 12), ("L", ":L", 12):
            words = [*(f"{name}=dump-{i}.jsonl" for i in range(parts)), "--mode", "sync", "--max-deleted", "100%"]
            for i in range(parts):
                self.put(f"dump-{i}.jsonl", {"id": 100 + i, "a": 1})
            for rows, valued, is_refused in cases:
                with self.subTest(name=name, parts=parts, rows=rows, valued=valued):
                    self.put("dump-1.jsonl", *({"id": i, "a": 1} if i < valued else {"id": i} for i in range(rows)))
                    self.load(*words)
                    self.put("dump-1.jsonl", *({"id": i} for i in range(rows)))
                    for command in ("load", "import") if is_refused else ():
                        self.assertIn(f"lacks {label}.a,", self.refusal(command, *words))
                    self.load(*words, *(("--allow", "values-removed") if is_refused else ()))
                    self.assertEqual(self.ask(f"MATCH (n:{label}) RETURN count(n.a)"), [str(parts - 1)])

    def test_so_is_a_part_that_loses_a_member_of_its_extra(self) -> None:
        self.init({"open": True, "nodes": {"T": {"key": "id", "properties": {"id": "int64"}}}})
        for parts in 2, 12:
            rows = [{"id": key, "_extra": {"a": 1, "b": 2}} for key in range(2 * parts)]
            words = ["T=" + self.put(f"dump-{i}.jsonl", *rows[2 * i:2 * i + 2]) for i in range(parts)]
            self.load(*words, "--mode", "sync")
            self.put("dump-1.jsonl", {"id": 2, "_extra": {"b": 2}}, {"id": 3, "_extra": {"b": 2}})
            self.assertIn("lacks T.a,", self.refusal("load", *words, "--mode", "sync"))
            self.put("dump-1.jsonl", {"id": 2, "_extra": {"b": 2}}, {"id": 3, "_extra": {"a": 1}})
            self.load(*words, "--mode", "sync")
            self.assertEqual(self.ask("MATCH (n:T) RETURN count(n.a)"), [str(2 * parts - 1)])

    def test_so_is_a_part_of_rows_without_a_key(self) -> None:
        columns = {"x": "int64", "a": "int64?", "b": "int64?"}
        self.init({"open": True, "edges": {"R": {"from": "T", "to": "T", "properties": columns}},
                   "nodes": {"T": {"key": "id", "properties": {"id": "int64"}}, "N": {"properties": columns},
                             "L": {"properties": columns}, "E": {"properties": {"one": "int64"}}}})
        self.load("T=" + self.put("T.csv", "id", "1"))
        shapes = (("N", "(n:N)", dict), (":L", "(n:L)", dict), ("E", "(n:E)", lambda row: {"one": 1, "_extra": row}),
                  ("R", "()-[n:R]->()", lambda row: {"from": 1, "to": 1, **row}))
        rare = {"a": 1, "b": 2}
        first = [{0: rare, 1: rare, 2: {}}, {10: rare, 11: rare, 12: {}}, {20: {}, 21: {}}, {30: rare}]
        nights = (  # the parts that differ from `first`
            ("lost", True, {1: {10: {}, 11: {}, 12: {}}}),
            ("one of two members lost", True, {1: {10: {"b": 2}, 11: {"b": 2}, 12: {}}}),
            ("lost while others gain it", True, {1: {10: {}, 11: {}}, 3: {30: rare, 31: rare, 32: rare}}),
            ("cleared in a part that has it", False, {1: {10: {}, 11: {}, 12: rare}}),
            ("one cleared in each part", False, {1: {10: {}, 12: {}, 13: {}}, 3: {30: {}, 31: {}}}),
            ("deleted and added", False, {1: {12: {}, 13: {}, 14: {}}}),
            ("changed", False, {0: {0: rare | {"a": 5}, 1: rare | {"a": 6}}, 2: {22: {}, 23: {}}}),
            ("moved", False, {1: {20: {}, 21: {}, 13: {}, 14: {}}, 2: {10: rare, 11: {"a": 7}, 12: {}}}))
        for name, pattern, shape in shapes:
            def put(changed: dict, name: str = name, shape: Callable[[dict], dict] = shape) -> list[str]:
                return [f"{name}=" + self.put(f"dump-{i}.jsonl", *(shape({"x": x, **row}) for x, row in part.items()))
                        for i, part in (dict(enumerate(first)) | changed).items()]

            for night, is_refused, changed in nights:
                with self.subTest(name=name, night=night):
                    self.load(*put({}), "--mode", "sync", "--allow", "values-removed")
                    words = *put(changed), "--mode", "sync"
                    if is_refused:
                        self.assertIn(f"lacks {name.lstrip(':')}.a,", self.refusal("load", *words))
                    self.load(*words, *(("--allow", "values-removed") if is_refused else ()))
                    parts = (dict(enumerate(first)) | changed).values()
                    self.assertEqual(self.ask(f"MATCH {pattern} RETURN n.x, n.a"),
                                     sorted(f"{x},{row.get('a', '')}" for part in parts for x, row in part.items()))

    def test_a_node_without_a_key_loses_a_member_of_its_extra_only_by_being_deleted(self) -> None:
        self.init({"open": True, "nodes": {"N": {"properties": {"x": "int64"}}}})
        words = "N=dump.jsonl", "--mode", "sync"
        self.put("dump.jsonl", {"x": 1, "_extra": {"a": 1, "b": 1}}, {"x": 2, "_extra": {"b": 2}})
        self.load(*words)
        self.put("dump.jsonl", {"x": 1, "_extra": {"b": 1}}, {"x": 2, "_extra": {"b": 2}})
        self.assertIn("lacks N.a,", self.refusal("load", *words))
        self.put("dump.jsonl", {"x": 2, "_extra": {"b": 2}})
        self.load(*words)
        self.assertEqual(self.ask("MATCH (n:N) RETURN n.x, n.b"), ["2,2"])

    def test_a_part_clears_the_value_of_a_single_edge_that_also_changes_otherwise(self) -> None:
        edge = {"from": "T", "to": "T", "properties": {"x": "int64", "a": "int64?"}}
        self.init({"nodes": {"T": {"key": "id", "properties": {"id": "int64"}}}, "edges": {"R": edge}})
        self.load("T=" + self.put("T.csv", "id", *map(str, range(6))))
        words = "R=dump-0.jsonl", "R=dump-1.jsonl", "--mode", "sync"
        self.put("dump-0.jsonl", {"from": 0, "to": 0, "x": 1, "a": 1})
        self.put("dump-1.jsonl", *({"from": 0, "to": i, "x": 1} | ({"a": 1} if i < 3 else {}) for i in range(1, 6)))
        self.load(*words)
        self.put("dump-1.jsonl", *({"from": 0, "to": i, "x": 2} for i in range(1, 6)))
        self.assertIn("lacks R.a,", self.refusal("load", *words))

    def test_each_of_many_small_json_files_is_judged_by_its_own_records(self) -> None:
        edge = {"from": "T", "to": "T", "properties": {"a": "int64?"}}
        self.init({"nodes": {"T": {"key": "id", "properties": {"id": "int64", "a": "int64?"}},
                             "N": {"properties": {"id": "int64", "a": "int64?"}}}, "edges": {"R": edge}})
        for name, pattern in ("T", "(n:T)"), ("N", "(n:N)"), ("R", "()-[n:R]->()"):
            def put(letter: str, *values: dict[str, int], name: str = name) -> str:
                first = 2 * ord(letter)
                keys = [{"from": i, "to": i} if name == "R" else {"id": i} for i in (first, first + 1)]
                return f"{name}=" + self.put(f"{letter}.jsonl", *map(dict.__or__, keys, values))

            words = [*(put(letter, {"a": 1}, {"a": 2}) for letter in "abcdefghijk"), put("l", {}, {}), "--mode", "sync"]
            self.load(*words)
            put("e", {"a": 1}, {})
            self.load(*words)
            put("e", {}, {})
            self.assertIn(f"lacks {name}.a,", self.refusal("load", *words))
            self.assertEqual(self.ask(f"MATCH {pattern} RETURN count(n.a)"), ["21"])

    def test_a_member_of_one_json_file_is_not_null_in_another(self) -> None:
        self.init({"open": True, "nodes": {"T": {"key": "id", "properties": {"id": "int64", "a": "int64?"}}}})
        self.ask("CREATE CONSTRAINT FOR (n:L) REQUIRE n.id IS UNIQUE")
        for label, name in ("T", "T"), ("L", ":L"):
            words = f"{name}=north.jsonl", f"{name}=south.jsonl", "--mode", "sync"
            self.put("north.jsonl", {"id": 1, "a": 1}, {"id": 2, "a": 2})
            self.put("south.jsonl", {"id": 3})
            self.load(*words)
            self.put("north.jsonl", {"id": 1, "a": 1}, {"id": 2})
            self.load(*words)
            self.ask(f"MATCH (n:{label} {{id: 3}}) SET n.a = 5")
            for command in "load", "import":
                self.assertIn(f"lacks {label}.a,", self.refusal(command, *words))
            self.load(*words, "--keep", "a")
            self.assertEqual(self.ask(f"MATCH (n:{label}) RETURN n.id, n.a"), ["1,1", "2,", "3,5"])

    def test_a_member_of_one_json_file_is_not_null_in_another_for_edges_without_a_key(self) -> None:
        edge = {"from": "T", "to": "T", "properties": {"w": "int64?", "v": "int64?"}}
        self.init({"nodes": {"T": {"key": "id", "properties": {"id": "int64"}}}, "edges": {"R": edge, "S": edge}})
        self.load("T=" + self.put("T.csv", "id", "1", "2", "3"))
        for name, other in ("R", {}), ("S", {"v": 7}):
            words = f"{name}=north.jsonl", f"{name}=south.jsonl", "--mode", "sync"
            values = f"MATCH (a)-[r:{name}]->(b) RETURN a.id, b.id, r.w"
            self.put("north.jsonl", {"from": 1, "to": 2, "w": 1}, {"from": 1, "to": 3, "w": 2})
            self.put("south.jsonl", {"from": 2, "to": 3, **other})
            self.load(*words)
            self.put("north.jsonl", {"from": 1, "to": 2, "w": 1}, {"from": 1, "to": 3})
            self.load(*words)
            self.assertEqual(self.ask(values), ["1,2,1", "1,3,", "2,3,"])
            self.ask(f"MATCH (:T {{id: 2}})-[r:{name}]->() SET r.w = 5")
            self.assertIn(f"lacks {name}.w,", self.refusal("load", *words))
            self.load(*words, "--keep", "w")
            self.assertEqual(self.ask(values), ["1,2,1", "1,3,", "2,3,5"])

    def test_changed_rows_without_a_key_are_judged_only_by_their_own_files(self) -> None:
        self.init({"nodes": {"N": {"properties": {"x": "int64", "w": "int64?"}}}})
        self.put("c.jsonl", {"x": 3})
        for night in 1, 2:
            self.put("a.jsonl", {"x": 1, "w": night})
            self.put("b.jsonl", {"x": 2, "w": night})
            self.put("d.csv", "x,w", f"4,{night}")
            self.load("N=a.jsonl", "N=b.jsonl", "N=c.jsonl", "N=d.csv", "--mode", "sync")
        self.assertEqual(self.ask("MATCH (n:N) RETURN n.x, n.w"), ["1,2", "2,2", "3,", "4,2"])
        self.ask("MATCH (n:N {x: 3}) SET n.w = 5")
        self.put("a.jsonl", {"x": 1, "w": 3})
        self.assertIn("lacks N.w,", self.refusal("load", "N=a.jsonl", "N=c.jsonl", "N=b.jsonl", "--mode", "sync"))

    def test_a_ninth_file_is_remembered_if_the_last_sync_lacked_its_column(self) -> None:
        self.init({"nodes": {"T": {"key": "id", "properties": {"id": "int64", "a": "string?", "b": "string?",
                                                               "c": "string?"}}}})
        parts = [f"T={self.put(f'{letter}.csv', 'id,a', f'{i},x')}" for i, letter in enumerate("abcdefghijklmnopqrst")]
        self.load(*parts, "--mode", "sync")
        for name in "i.csv", "j.csv":
            self.load("T=" + self.put(name, "id,a,b", f"8,x,{name}"), "--mode", "upsert")
        self.put("t.csv", "id,a,c", "19,x,z")
        self.load(*parts[10:], "--mode", "upsert")
        for name, lost in ("i.csv", "b"), ("j.csv", "b"), ("t.csv", "c"):
            self.put(name, "id,a", *(f"{i},y" for i in range(20)))
            self.assertIn(f"lacks T.{lost},", self.refusal("load", f"T={name}", "--mode", "sync"))

    def test_null_in_csv_is_null_after_a_first_file_of_json(self) -> None:
        self.done("init", "G", "--open")
        self.ask("CREATE CONSTRAINT FOR (n:L) REQUIRE n.id IS UNIQUE")
        self.put("dump.jsonl", {"id": 1, "a": "x"}, {"id": 2, "a": None})
        self.put("dump.csv", "id,a", '1,"NULL"', "2,NULL")
        for command, label, name in ("import", "T", "T"), ("load", "L", ":L"):
            self.done(command, "G", f"{name}=dump.jsonl")
            self.done(command, "G", f"{name}=dump.csv", "--mode", "sync")
            self.assertEqual(self.ask(f"MATCH (n:{label}) RETURN n.id, n.a IS NULL"), ["1,false", "2,true"])

    def test_quoted_nulls_are_null_below_a_title_too(self) -> None:
        self.imports(self.put("T.csv", "Report of today", '"id","a"', '"k1","x"', '"k2",""'))
        self.assertEqual(self.ask("MATCH (t:T) RETURN t.id, t.a IS NULL"), ["k1,false", "k2,true"])

    def test_one_part_without_nulls_does_not_vouch_for_the_quotes_of_another(self) -> None:
        self.init({"nodes": {"T": {"key": "id", "properties": {"id": "string", "a": "string?"}}}})
        parts = self.put("T-1.csv", "id,a", '"k1","x"'), self.put("T-2.csv", "id,a", '"k2",')
        self.imports(*parts)
        self.put("T-2.csv", "id,a", '"k2",""')
        self.assertIn("--quoted-nulls", self.refusal("import", *parts, "--mode", "sync"))

    def test_commas_in_most_values_do_not_outvote_tabs_in_all_rows(self) -> None:
        self.put("T.csv", "k1\tDoe, Jane", "k2\tRoe, Rick", "k3\tCher")
        self.imports("T.csv", "--no-header", "--columns", "id,a")
        self.assertEqual(self.ask("MATCH (t:T) RETURN t.id, t.a"), ['k1,"Doe, Jane"', 'k2,"Roe, Rick"', "k3,Cher"])

    def test_a_vanished_column_is_refused_until_it_is_kept(self) -> None:
        self.import_shops("Shop.csv", "id,city,staff", "1,Oslo,3", "2,Bergen,4")
        self.put("Shop.csv", "id,city", "1,Oslo", "2,Rome")
        for words in (["Shop.csv"], ["Shop.csv", "--evolve"], [":Shop=Shop.csv", "--evolve"]):
            self.assertRegex(self.refusal("import", *words, "--mode", "sync"), r"(?s)staff.*--keep.*--allow")
        self.sync("Shop.csv", "--evolve", "--keep", "staff")
        self.put("Shop.csv", "id,city", "1,Bonn", "2,Rome")
        self.sync("Shop.csv")
        self.assertEqual(self.ask("MATCH (s:Shop) RETURN s.city, s.staff, s.rating"), ["Bonn,3,5", "Rome,4,5"])
        self.assertIn("--keep staff", self.done("imports", "show", "G").out)

    def test_a_permission_removes_only_the_vanished_column_and_only_once(self) -> None:
        self.import_shops("Shop.csv", "id,city,staff", "1,Oslo,3", "2,Bergen,")
        self.put("Shop.csv", "id,city", "1,Oslo", "2,Rome")
        self.sync("Shop.csv", "--allow", "values-removed")
        self.assertEqual(self.ask("MATCH (s:Shop) RETURN s.city, s.staff, s.rating"), ["Oslo,,5", "Rome,,5"])
        self.ask("MATCH (s:Shop) SET s.staff = 1")
        self.put("Shop.csv", "id,name", "1,a", "2,b")
        refusal = self.refusal("import", "Shop.csv", "--mode", "sync", "--evolve")
        self.assertIn("Shop.city", refusal)
        self.assertNotIn("Shop.staff", refusal)

    def test_an_absent_member_is_null_only_while_another_record_has_it(self) -> None:
        self.import_shops("Shop.jsonl", {"id": 1, "city": "Oslo"}, {"id": 2, "city": "Rome"}, {"id": 3})
        for name in ("Shop.jsonl", ":Shop=Shop.jsonl"):
            self.ask("MATCH (s:Shop) SET s.city = 'Bonn'")
            self.put("Shop.jsonl", {"id": 1, "city": "Oslo"}, {"id": 2}, {"id": 3})
            self.sync(name)
            self.assertEqual(self.ask("MATCH (s:Vip) RETURN s.id, s.city, s.rating"), ["1,Oslo,5", "2,,5", "3,,5"])
            self.put("Shop.jsonl", {"id": 1}, {"id": 2}, {"id": 3})
            self.assertIn("Shop.city", self.refusal("import", name, "--mode", "sync"))

    def test_json_of_unknown_origin_must_say_what_stays(self) -> None:
        self.import_shops("Shop.csv", "id,city", "1,Oslo")
        words = ["Shop=" + self.put("other.jsonl", {"id": 1, "city": "Rome"}), "--mode", "sync"]
        self.assertIn("Shop.rating", self.refusal("load", *words))
        self.load(*words, "--keep", "rating")
        self.assertEqual(self.ask("MATCH (s:Vip) RETURN s.city, s.rating"), ["Rome,5"])

    def test_a_column_of_labels_replaces_only_its_own(self) -> None:
        self.import_shops("n.csv", "id:ID,:LABEL", "a,Shop;New", "b,Shop", "c,Shop")
        before = self.commits()
        self.sync("n.csv")
        self.assertEqual(self.commits(), before)
        self.sync(self.put("n.csv", "id:ID,:LABEL", "a,Shop", "b,Shop;New", "c,Shop"))
        self.assertEqual(self.ask("MATCH (s:Shop:Vip) RETURN s.id, s:New"), ["a,false", "b,true", "c,false"])
        self.clean()

    def test_a_label_of_unknown_origin_is_not_removed_unasked(self) -> None:
        self.done("init", "G", "--open")
        self.ask("CREATE CONSTRAINT FOR (p:P) REQUIRE p.name IS UNIQUE")
        self.imports(":P=" + self.put("p.csv", "name,:LABEL", "a,P;Staff", "b,P"))
        self.sync(":P=" + self.put("p.csv", "name,:LABEL", "a,P", "b,P;Staff"))
        self.ask("MATCH (p:P) SET p:Vip")
        self.put("p.csv", "name,:LABEL", "a,P;Staff", "b,P")
        self.assertIn("P._labels", self.refusal("import", ":P=p.csv", "--mode", "sync"))
        self.sync(":P=p.csv", "--keep", "_labels")
        self.sync(":P=p.csv")
        self.assertEqual(self.ask("MATCH (p:Vip) RETURN p.name, p:Staff"), ["a,true", "b,false"])

    def test_a_file_with_labels_supplies_each_type_its_own_properties(self) -> None:
        self.import_shops("n.csv", "id:ID,rating,:LABEL", "a,,Shop", "b,4,Town")
        self.sync("n.csv", "--evolve")
        self.assertEqual(self.ask("MATCH (n) RETURN n.id, n.rating"), ["a,5", "b,4"])

    def test_an_added_property_may_be_named_like_an_endpoint(self) -> None:
        self.imports(self.put("P.csv", "id", "1", "2"), self.put("K.csv", "source,target,w", "1,2,3"), "--open")
        self.ask("MATCH ()-[r]->() SET r.source = 'crm'")
        self.sync("P.csv", self.put("K.csv", "source,target,w", "1,2,4"))
        self.assertEqual(self.ask("MATCH ()-[r]->() RETURN r.source, r.w"), ["crm,4"])

    def test_rows_go_with_the_last_of_their_label(self) -> None:
        self.put("m.csv", "id:ID,:LABEL", "x,Road")
        self.imports(self.put("n.csv", "id:ID,:LABEL", "a,Shop", "b,Town", "c,Shop"), "m.csv")
        self.sync(self.put("n.csv", "id:ID,:LABEL", "a,Shop", "c,Shop"))
        self.assertEqual(self.ask("MATCH (n) RETURN n.id"), ["a", "c", "x"])
        self.sync(self.put("n.csv", "id:ID,:LABEL", "y,Road"))  # another file of that name
        self.assertEqual(self.ask("MATCH (n) RETURN n.id"), ["a", "c", "y"])

    def test_nodes_from_endpoints_keep_their_properties(self) -> None:
        self.imports(self.put("PLAYED.csv", "from,to,rank", "Peru,Fiji,1", "Fiji,Chad,2"), "--open")
        self.ask("MATCH (n) SET n.rank = 7")
        self.sync(self.put("PLAYED.csv", "from,to,rank", "Peru,Fiji,1", "Fiji,Chad,2", "Chad,Mali,3"))
        self.assertEqual(self.ask("MATCH (n) RETURN n.id, n.rank"), ["Chad,7", "Fiji,7", "Mali,", "Peru,7"])
        self.ask("CREATE (:Node {id: 'Togo', rank: 1})")
        self.sync(self.put("PLAYED.csv", "from,to,rank", "Fiji,Chad,2", "Chad,Oman,3"))
        expected = ["Chad,7", "Fiji,7", "Mali,", "Oman,", "Peru,7", "Togo,1"]
        self.assertEqual(self.ask("MATCH (n) RETURN n.id, n.rank"), expected)
        self.assertEqual(self.ask("MATCH (a)-->(b) RETURN a.id, b.id"), ["Chad,Oman", "Fiji,Chad"])
        self.clean()

    def test_endpoints_delete_no_node(self) -> None:
        self.imports(self.put("E.csv", "from,to", "a,b", "b,c"), "--open")
        self.ask("CREATE (:Node {id: 'own'})")
        nodes = ["a", "b", "c", "own"]
        for new, mode in ("d", "sync"), ("e", "overwrite"), ("f", "sync --where from=a"), ("f", "sync"):
            self.imports(self.put("E.csv", "from,to", f"a,{new}"), "--mode", *mode.split())
            nodes = sorted({*nodes, new})
            self.assertEqual(self.ask("MATCH (n) RETURN n.id"), nodes)
            self.assertEqual(self.ask("MATCH (a)-->(b) RETURN a.id, b.id"), [f"a,{new}"])
        self.clean()

    def test_a_node_that_is_created_meanwhile_stays(self) -> None:
        self.imports(self.put("E.csv", "from,to", "1,2"))
        for mode, endpoint, created in ("sync", 3, 4), ("overwrite", 5, 6), ("sync", 7, 7):
            result = self.race(self.put("E.csv", "from,to", f"1,{endpoint}"), f"CREATE (:Node {{id: {created}}})", mode)
            self.assertEqual(result.code, 0, result.err)
            self.assertEqual(self.ask("MATCH (n) RETURN n.id"), [str(i + 1) for i in range(created)])
            self.assertEqual(self.ask("MATCH (a)-->(b) RETURN a.id, b.id"), [f"1,{endpoint}"])
        self.clean()

    def test_rows_of_shared_types_go_with_the_last_of_their_label(self) -> None:
        nodes, edges = ["id:ID,:LABEL", "1,A", "2,B", "3,C"], [":START_ID,:END_ID,:TYPE", "1,2,R", "1,2,S", "1,3,T"]
        others = self.put("m.csv", nodes[0], "4,D"), self.put("f.csv", edges[0], "1,4,U")
        self.imports(self.put("n.csv", *nodes), self.put("e.csv", *edges), *others, "--shared-types")
        self.sync(self.put("n.csv", *nodes[:3]), self.put("e.csv", *edges[:2]))
        self.assertEqual(self.ask("MATCH (n) RETURN n.id"), ["1", "2", "4"])
        self.assertEqual(self.ask("MATCH ()-[r]->() RETURN type(r)"), ["R", "U"])
        self.ask("MATCH (a:A), (b:B) CREATE (a)-[:S]->(b)")
        self.sync("n.csv", "e.csv")
        self.assertEqual(self.ask("MATCH ()-[r]->() RETURN type(r)"), ["R", "S", "U"])
        self.clean()

    def test_an_edge_list_is_read_whole_only_for_a_new_endpoint(self) -> None:
        rows = [f"{i % 50},{i % 70},{i}" for i in range(12_000)]
        self.imports(self.put("E.csv", "from,to,w", *rows))
        self.assertNotIn("reading all rows", self.sync(self.put("E.csv", "from,to,w", *rows, "1,2,-1")).err)
        self.sync(self.put("E.csv", "from,to,w", *rows, "1,99,-2"))
        self.assertEqual(self.ask("MATCH (a)-[e]->(b) WHERE e.w < 0 RETURN a.id, b.id, e.w"), ["1,99,-2"])

    def test_a_load_notices_the_vanished_column_of_a_file_that_no_import_has_read(self) -> None:
        declared = {"key": "id", "properties": {"id": "int64", "a": "string?", "b": "string?"}}
        self.init({"open": True, "nodes": {"T": declared}})
        self.ask("CREATE CONSTRAINT FOR (n:L) REQUIRE n.id IS UNIQUE")
        for label, name in ("T", "T"), ("L", ":L"):
            self.load(f"{name}=" + self.put("dump-2026-03-01.csv", "id,a,b", "1,x,y"))
            self.ask(f"MATCH (n:{label}) SET n.own = 1")
            self.load(f"{name}=" + self.put("dump-2026-03-02.csv", "id,a,b", "1,x,z"), "--mode", "sync")
            words = [f"{name}=" + self.put("dump-2026-03-03.csv", "id,a", "1,w"), "--mode", "sync"]
            for command in "load", "import":
                self.assertRegex(self.refusal(command, *words), rf"lacks {label}\.b,")
            self.load(f"{name}=" + self.put("other.csv", "id", "1"), "--mode", "sync")
            self.load(*words, "--keep", "b")
            self.load(*words)
            self.assertEqual(self.ask(f"MATCH (n:{label}) RETURN n.a, n.b, n.own"), ["w,z,1"])
        self.put("dump.csv", "id", "1")
        self.assertIn("T.a", self.refusal("load", "T=dump.csv", "--mode", "sync"))
        self.done("imports", "forget", "G", "T")
        self.load("T=dump.csv", "--mode", "sync")
        self.clean()

    def test_a_pipe_that_has_filled_a_type_counts_as_its_first_sync(self) -> None:
        self.init({"nodes": {"T": {"key": "id", "properties": {"id": "int64", "a": "string?", "own": "string?"}}}})

        def pipe(mode: str, *lines: str) -> Result:
            with open(self.path(self.put("piped", *lines))) as file:
                return self.run_program("load", "G", "T=-", "--mode", mode, stdin=file)

        self.assertEqual(pipe("insert", "id,a", "1,x").code, 0)
        self.assertEqual(pipe("upsert", "id,own", "1,mine").code, 0)
        self.assertIn("lacks T.a,", pipe("sync", "id", "1").err)
        self.assertEqual(pipe("sync", "id,a", "1,y").code, 0)
        self.assertEqual(self.ask("MATCH (t:T) RETURN t.a, t.own"), ["y,mine"])

    def test_a_merge_unites_what_a_file_has_supplied_on_both_branches(self) -> None:
        self.imports(self.put("T.csv", "id,n", "1,a", "2,b"))
        self.done("branch", "create", "G", "b")
        self.sync(self.put("T.csv", "id,n,z", "1,a,k", "2,b,l"), "--evolve", "--branch", "b")
        self.sync(self.put("T.csv", "id,n,p", "1,a,x", "2,b,y"), "--evolve")
        self.done("merge", "G", "b")
        self.assertIn("lacks T.z,", self.refusal("import", "T.csv", "--mode", "sync", "--evolve"))
        self.put("T.csv", "id,n,z", "1,a,k", "2,b,l")
        self.assertIn("lacks T.p,", self.refusal("import", "T.csv", "--mode", "sync"))
        before = self.commits()
        self.load("T=" + self.put("T.csv", "id,n,p,z", "1,a,x,k", "2,b,y,l"), "--mode", "sync")
        self.assertEqual(self.commits(), before)

    def test_concurrent_loads_both_add_to_what_a_file_has_supplied(self) -> None:
        self.init({"nodes": {"T": {"key": "id", "properties": {"id": "int64", "p": "string?", "z": "string?"}}}})
        switches = {"SLUICE_FAILPOINT": "prepare.after_plan=stop@1", "SLUICE_CHECK_READS": "1"}
        process = self.start("load", "G", "T=" + self.put("T-2026-03-02.csv", "id,p", "2,x"), env=switches)
        self.addCleanup(process.kill)
        stopped = self.stopped_process(process)
        other = self.start("load", "G", "T=" + self.put("T-2026-03-03.csv", "id,z", "3,k"))
        self.assertEqual(self.finish(other).code, 0)
        os.kill(stopped, signal.SIGCONT)
        self.assertEqual(self.finish(process).code, 0)
        refusal = self.refusal("load", "T=" + self.put("T.csv", "id", "2", "3"), "--mode", "sync")
        self.assertIn("T.p", refusal)
        self.assertIn("T.z", refusal)

    def test_a_column_under_the_former_name_of_its_property_is_refused(self) -> None:
        self.imports(self.put("T.csv", "id,name,phone", "1,a,x", "2,b,"))
        schema = json.loads(self.done("schema", "show", "G").out)
        properties = schema["nodes"]["T"]["properties"]
        properties["tel"] = {"type": properties.pop("phone"), "renamed_from": "phone"}
        self.done("schema", "apply", "G", self.put("schema.json", schema))
        for words in ("import", "T.csv"), ("load", "T=T.csv"):
            for mode in "sync", "upsert":
                self.assertIn("T.phone has been renamed to tel", self.refusal(*words, "--mode", mode, "--evolve"))
        self.sync(self.put("T.csv", "id,name,tel", "1,a,y", "2,b,"), "--evolve")
        self.assertEqual(self.ask("MATCH (t:T) RETURN t.id, t.tel"), ["1,y", "2,"])

    def test_a_renamed_property_is_still_missed(self) -> None:
        self.imports(self.put("T.csv", "id,a,b", "1,x,y", "2,x,"))
        schema = json.loads(self.done("schema", "show", "G").out)
        properties = schema["nodes"]["T"]["properties"]
        properties["c"] = {"type": properties.pop("b"), "renamed_from": "b"}
        self.done("schema", "apply", "G", self.put("schema.json", schema))
        self.put("T.csv", "id,a", "1,z")
        for command in "load", "import":
            self.assertIn("lacks T.c,", self.refusal(command, "T=T.csv", "--mode", "sync"))
        self.sync("T.csv", "--keep", "c")
        self.assertEqual(self.ask("MATCH (t:T) RETURN t.a, t.c"), ["z,y"])

    def test_so_is_one_that_is_renamed_in_the_import_of_an_export(self) -> None:
        self.done("import", "old", self.put("T.csv", "id,a,b", "1,x,y", "2,x,"))
        self.done("export", "old", "exported")
        self.imports("exported")
        schema = json.loads(self.done("schema", "show", "G").out)
        properties = schema["nodes"]["T"]["properties"]
        properties["c"] = {"type": properties.pop("b"), "renamed_from": "b"}
        self.done("schema", "apply", "G", self.put("schema.json", schema))
        self.put("T.csv", "id,a", "1,z")
        for command in "load", "import":
            self.assertIn("lacks T.c,", self.refusal(command, "T=T.csv", "--mode", "sync"))

    def test_every_mode_remembers_the_members_of_json(self) -> None:
        properties = {"id": "int64", "a": "string?", "b": "string?", "own": "int64?"}
        declared = {"nodes": {"T": {"key": "id", "properties": properties}}}
        for mode in "insert", "upsert", "overwrite":
            for name, schema in ("T", declared), (":T", {"open": True}):
                graph = mode + name.replace(":", "-")
                self.init(schema, graph)
                if name == ":T":
                    self.done("query", graph, "CREATE CONSTRAINT FOR (n:T) REQUIRE n.id IS UNIQUE")
                self.done("query", graph, "CREATE (:T {id: 0})")
                self.put("dump.jsonl", {"id": 1, "a": "x"}, {"id": 2, "a": "x", "b": "y"})
                self.done("load", graph, f"{name}=dump.jsonl", "--mode", mode)
                self.done("query", graph, "MATCH (n:T) SET n.own = 1")
                words = [f"{name}=" + self.put("dump.csv", "id,a", "1,z", "2,z"), "--mode", "sync"]
                refusal = self.refused(4, "load", graph, *words).err
                self.assertIn("lacks T.b,", refusal)
                self.assertNotIn("T.own", refusal)

    def test_a_sync_remembers_a_file_of_which_nothing_was_known(self) -> None:
        """As after a load of release 0.6.0."""
        self.init({"nodes": {"T": {"key": "id", "properties": {"id": "int64", "a": "string?", "b": "string?"}}}})
        self.ask("CREATE (:T {id: 1, a: 'x', b: 'y'})")
        self.load("T=" + self.put("dump.csv", "id,a", "1,z"), "--mode", "sync")
        self.assertEqual(self.ask("MATCH (t:T) RETURN t.a, t.b"), ["z,y"])
        refusal = self.refusal("load", "T=" + self.put("dump.csv", "id", "1"), "--mode", "sync")
        self.assertIn("lacks T.a,", refusal)
        self.assertNotIn("T.b", refusal)

    def test_a_property_without_a_column_is_missed_too(self) -> None:
        self.done("init", "G", "--open")
        self.ask("CREATE CONSTRAINT FOR (n:T) REQUIRE n.id IS UNIQUE")
        self.load(":T=" + self.put("dump.csv", "id,a", "1,5"))
        self.ask("MATCH (n:T) SET n.a = 'five'")
        self.assertIn("T.a", self.refusal("load", ":T=" + self.put("dump.csv", "id", "1"), "--mode", "sync"))

    def test_labels_in_a_shared_type_each_remember_their_own_columns(self) -> None:
        shared = {"SLUICE_TEST_OWN_TYPES": "0"}
        self.done("init", "G", "--open")
        for label in "A", "B":
            self.done("query", "G", f"CREATE CONSTRAINT FOR (n:{label}) REQUIRE n.id IS UNIQUE", env=shared)
        for name, rows in (":A", ["id,a", "1,x"]), (":B", ["id,b", "1,y"]):
            self.done("load", "G", f"{name}=" + self.put("data.csv", *rows), "--mode", "sync", env=shared)
        self.ask("MATCH (n:A) SET n.b = 'own'")
        self.assertIn("A.a,", self.refusal("load", ":A=" + self.put("data.csv", "id", "1"), "--mode", "sync"))
        self.load(":A=" + self.put("data.csv", "id,a", "1,z"), "--mode", "sync")
        self.assertEqual(self.ask("MATCH (n:A) RETURN n.a, n.b"), ["z,own"])

    def test_a_sync_of_more_than_eight_files_remembers_all_their_columns(self) -> None:
        properties = {"id": "int64", "a": "string?", "b": "string?", "rating": "int64?", "own": "int64?"}
        self.init({"nodes": {"T": {"key": "id", "properties": properties}}})
        names = [f"{letter}.csv" for letter in "abcdefghijkl"]
        parts = [f"T={self.put(name, 'id,a,b' if i == 11 else 'id,a', f'{i},x' + ',y' * (i == 11))}"
                 for i, name in enumerate(names)]
        self.load(*parts, "--mode", "sync")
        self.load("T=" + self.put("ratings.csv", "id,rating", "0,5"), "--mode", "upsert")
        self.ask("MATCH (t:T) SET t.own = 1")
        before = self.commits()
        self.load(*parts, "--mode", "sync")
        self.assertEqual(self.commits(), before)
        keys = "id", *map(str, range(12))
        for name, lost in ("a.csv", "a"), ("h.csv", "a"), ("l.csv", "b"), ("ratings.csv", "rating"):
            refusal = self.refusal("load", f"T={self.put(name, *keys)}", "--mode", "sync")
            self.assertIn(f"T.{lost}", refusal)
            self.assertNotIn("T.own", refusal)
            self.assertEqual("T.rating" in refusal, lost == "rating")

    def test_an_insert_is_remembered_beside_eight_files_and_through_an_export(self) -> None:
        properties = {"id": "int64", "a": "string?", "b": "string?"}
        self.init({"nodes": {"T": {"key": "id", "properties": properties}}})
        self.load(*(f"T={self.put(f'{letter}.csv', 'id,a', f'{i},x')}" for i, letter in enumerate("abcdefgh")))
        self.load("T=" + self.put("same.csv", "id,a", "8,x"))
        self.load("T=" + self.put("wider.csv", "id,a,b", "9,x,y"))
        self.done("export", "G", "exported")
        self.done("import", "copy", "exported")
        for graph in "G", "copy":
            for name, rows, lost in ("same.csv", ["id", "8"], "a"), ("wider.csv", ["id,a", "9,x"], "b"):
                refusal = self.refused(4, "load", graph, f"T={self.put(name, *rows)}", "--mode", "sync").err
                self.assertIn(f"lacks T.{lost},", refusal)

    def test_an_unchanged_sync_commits_only_a_missing_record_of_loaded_rows(self) -> None:
        """Release 0.6.0 left as little as `imports forget` does."""
        self.init({"open": True, "nodes": {"T": {"key": "id", "properties": {"id": "int64", "a": "string?"}}}})
        self.ask("CREATE CONSTRAINT FOR (n:L) REQUIRE n.id IS UNIQUE")
        for label, name in ("T", "T"), ("L", ":L"):
            self.ask(f"CREATE (:{label} {{id: 1, a: 'x'}})")
            words = f"{name}=" + self.put("dump.csv", "id,a", "1,x"), "--mode", "sync"
            before = self.commits()
            self.load(*words)
            self.assertEqual(self.commits(), before)
            self.put("dump.csv", "id,a", "1,y")
            self.load(*words)
            self.done("imports", "forget", "G", label)
            self.load(*words)
            before = self.commits()
            self.load(*words)
            self.assertEqual(self.commits(), before)
            self.put("dump.csv", "id", "1")
            self.assertIn(f"lacks {label}.a,", self.refusal("load", *words))
        self.clean()

    def test_a_load_remembers_that_edges_have_lost_their_last_property(self) -> None:
        self.init({"nodes": {"T": {"key": "id", "properties": {"id": "int64"}}},
                   "edges": {"E": {"from": "T", "to": "T", "properties": {"w": "int64?"}}}})
        self.load("T=" + self.put("t.csv", "id", "1", "2"))
        for answer in ("--keep", "w"), ("--allow", "values-removed"):
            self.load("E=" + self.put("e.csv", "from,to,w", "1,2,3"), "--mode", "sync")
            words = "E=" + self.put("e.csv", "from,to", "1,2"), "--mode", "sync"
            self.assertIn("E.w", self.refusal("load", *words))
            self.load(*words, *answer)
            self.ask("MATCH ()-[e:E]->() SET e.w = 7")
            self.load(*words)
            self.assertEqual(self.ask("MATCH ()-[e:E]->() RETURN e.w"), ["7"])

    def test_a_sync_of_large_json_learns_what_it_supplies(self) -> None:
        self.init({"nodes": {"D": {"key": "id", "properties": {"id": "int64", "late": "int64?", "own": "int64?"}}}})
        rows = [{"id": i} for i in range(10_100)]
        self.sync(self.put("D.jsonl", *rows, {"id": -1, "late": 1}))
        self.ask("MATCH (d:D {id: -1}) SET d.own = 7")
        self.sync(self.put("D.jsonl", *rows, {"id": -1, "late": 2}))
        self.assertEqual(self.ask("MATCH (d:D {id: -1}) RETURN d.late, d.own"), ["2,7"])
        self.assertIn("D.late", self.refusal("import", self.put("D.jsonl", *rows, {"id": -1}), "--mode", "sync"))

    def test_a_set_of_labels_covers_its_table_beside_a_bare_name(self) -> None:
        self.done("init", "G", "--open")
        self.ask("CREATE CONSTRAINT FOR (p:P) REQUIRE p.id IS UNIQUE")
        self.ask("CREATE (:P {id: 1}), (:P:S {id: 2}), (:P:S {id: 3})")
        self.load("P=" + self.put("p.csv", "id", "1"), ":P:S=" + self.put("s.csv", "id", "2"), "--mode", "sync")
        self.assertEqual(self.ask("MATCH (p:P) RETURN p.id, p:S"), ["1,false", "2,true"])

    def test_a_sync_spares_a_node_that_loses_its_label_meanwhile(self) -> None:
        self.import_shops("Shop.csv", "id,city", "1,Oslo", "2,Rome")
        self.put("Shop.csv", "id,city", "1,Bonn")
        self.assertIn("have lost that label", self.race("Shop.csv", "MATCH (s:Shop {id: 2}) REMOVE s:Shop").err)
        self.sync("Shop.csv")
        self.assertEqual(self.ask("MATCH (s:Vip) RETURN s.id, s.city"), ["1,Bonn", "2,Rome"])

    def test_a_file_of_a_new_name_follows_the_dump_and_no_other_file(self) -> None:
        self.imports(self.put("Shop.csv", "id,city,staff", "1,Oslo,3", "2,,"))
        self.imports("Shop=" + self.put("ratings.csv", "id,rating", "1,5"), "--mode", "upsert", "--evolve")
        refusal = self.refusal("import", "Shop=" + self.put("late.csv", "id,city", "1,Rome", "2,"), "--mode", "sync")
        self.assertIn("Shop.staff", refusal)
        self.assertNotIn("Shop.rating", refusal)

    def test_usual_columns_make_a_renamed_file_only_with_stored_rows(self) -> None:
        self.imports(self.put("City.csv", "id,name", "1,Oslo", "2,Rome"), self.put("ROAD.csv", "from,to", "1,2"))
        self.put("towns.csv", "id,name", "1,Oslo", "2,Bonn", "3,Bern")
        self.put("streets.csv", "from,to", "1,2", "2,2")
        for name in "towns.csv", "streets.csv":
            self.assertIn("file-unknown", self.refusal("import", name, "--mode", "sync"))
        self.sync(self.put("RAIL.csv", "from,to", "2,1"))
        self.sync(self.put("Land.csv", "id,name", "1,Norway", "2,Italy"))
        self.assertEqual(self.ask("MATCH (n:Land) RETURN n.name"), ["Italy", "Norway"])

    def test_a_changed_edge_without_a_key_keeps_its_properties(self) -> None:
        self.imports(self.put("PAID.csv", "from,to,amount", "a,b,10", "b,a,20", "b,a,30"), "--open")
        self.ask("MATCH ()-[r]->() SET r.seen = true")
        for amount, name in enumerate(("PAID.csv", "[:PAID]=PAID.csv")):
            self.put("PAID.csv", "from,to,amount", f"a,b,{amount}", "b,a,20", "b,a,30")
            self.sync(name)
            expected = [f"{amount},true", "20,true", "30,true"]
            self.assertEqual(self.ask("MATCH ()-[r]->() RETURN r.amount, r.seen"), expected)
            self.put("PAID.csv", "from,to,amount", f"a,b,{amount}", "b,a,20", "b,a,31")
            self.assertIn("PAID.seen", self.refusal("import", name, "--mode", "sync"))
        self.clean()

    def test_a_vanished_foreign_key_takes_its_edges_along_only_if_allowed(self) -> None:
        self.put("City.csv", "id,name", "1,Oslo")
        self.put("Shop.csv", "id,city_id,staff", "0,,1", *(f"{i},1,1" for i in range(1, 30)))
        self.imports("City.csv", "Shop.csv", "--link", "Shop.city_id=City")
        self.put("Shop.csv", "id,staff", *(f"{i},2" for i in range(30)))
        self.assertIn("Shop.city_id", self.refusal("import", "Shop.csv", "--mode", "sync"))
        self.sync("Shop.csv", "--keep", "city_id", "--branch", "kept", "--create-branch")
        self.assertEqual(self.done("count", "G", "Shop_city_id", "--branch", "kept").out, "29\n")
        self.sync("Shop.csv", "--allow", "values-removed")
        self.assertEqual(self.ask("MATCH ()-[r]->() RETURN count(r)"), ["0"])

    def test_so_does_one_that_only_a_load_has_supplied(self) -> None:
        self.put("Shop.csv", "id,city", "1,", "2,1")
        self.imports(self.put("City.csv", "id", "1"), "Shop.csv", "--link", "Shop.city=City")
        self.load("Shop=" + self.put("other.csv", "id,city", "1,1", "2,"), "--mode", "sync")
        words = ["Shop=" + self.put("other.csv", "id", "1", "2"), "--mode", "sync"]
        self.assertIn("Shop.city", self.refusal("load", *words))
        self.load(*words, "--allow", "values-removed")
        self.assertEqual(self.ask("MATCH (s:Shop) OPTIONAL MATCH (s)-->(c) RETURN count(s.city), count(c)"), ["0,0"])

    def test_a_skipped_reference_leaves_its_value_and_no_edge(self) -> None:
        self.put("Shop.csv", "id,city,n", "1,1,1", "2,2,1")
        self.imports(self.put("City.csv", "id", "1", "2"), "Shop.csv", "--link", "Shop.city=City")
        linked = "MATCH (s:Shop) OPTIONAL MATCH (s)-->(c) RETURN s.id, s.city, c.id"
        words = ["Shop=" + self.put("Shop.csv", "id,city,n", "1,9,2", "2,1,bad", "3,2,1"), "--mode", "upsert"]
        self.assertIn('no City with the key "9"', self.done("load", "G", *words, "--on-error", "skip").err)
        self.assertEqual(self.ask(linked), ["1,9,", "2,2,2", "3,2,2"])
        self.load("City=" + self.put("City.csv", "id", "9"))
        self.put("Shop.csv", "id,city,n", "1,9,2")
        self.load(*words)
        self.assertEqual(self.ask(linked), ["1,9,9", "2,2,2", "3,2,2"])


class Limits(NightTest):
    def rows_of(self, count: int) -> str:
        return self.put("P.csv", "id,n", *(f"{i},x" for i in range(count)))

    def test_a_sync_deletes_at_most_half_or_ten(self) -> None:
        self.imports(self.rows_of(100), "--open")
        self.rows_of(49)
        for name in ("P=P.csv", ":P=P.csv"):
            for command in ("import", "load"):
                self.assertRegex(self.refusal(command, name, "--mode", "sync"), "(?s)51 of 100.*--max-deleted")
        self.sync(self.rows_of(50))
        self.sync(self.rows_of(12), "--max-deleted", "100%")
        self.assertIn("11 of 12", self.refusal("import", self.rows_of(1), "--mode", "sync"))
        self.sync(self.rows_of(2))

    def test_rows_without_a_key_count_by_their_net_loss(self) -> None:
        self.imports(self.put("E.csv", "from,to,w", *(f"a,b,{i}" for i in range(40))))
        self.sync(self.put("E.csv", "from,to,w", *(f"a,b,{i}" for i in range(100, 140))))
        self.put("E.csv", "from,to,w", *(f"a,b,{i}" for i in range(19)))
        self.assertIn("21 of 40", self.refusal("import", "E.csv", "--mode", "sync"))

    def test_the_limit_holds_for_rows_that_arrive_meanwhile(self) -> None:
        self.imports(self.put("P.csv", "id,n", "1,x"))
        result = self.race(self.put("P.csv", "id,n", "1,y"), "UNWIND range(2, 30) AS i CREATE (:P {id: i, n: 'z'})")
        self.assertIn("29 of 30 rows", result.err)
        self.assertEqual(self.ask("MATCH (p:P) RETURN count(p), min(p.n)"), ["30,x"])

    def test_the_error_for_programs_names_the_option(self) -> None:
        self.imports(self.put("P.csv", "id,n", *(f"{i},x" for i in range(30))), "--open")
        for name in "P", ":P":
            words = [f"{name}=" + self.put("P.csv", "id,n", "1,x"), "--mode", "sync", "--json"]
            self.assertIn("--max-deleted", self.refused(4, "load", "G", *words).error["hint"])

    def test_an_overwrite_needs_rows(self) -> None:
        self.imports(self.rows_of(3), "--open")
        self.ask("CREATE (:P:Other {id: 9, n: 'y'})")
        for file in (self.put("P.jsonl"), self.put("P.csv", "id,n")):
            for name in ("P", ":P"):
                self.assertIn("--max-deleted", self.refusal("load", f"{name}={file}", "--mode", "overwrite"))
        self.load("P=P.csv", "--mode", "overwrite", "--max-deleted", "100%")
        self.assertEqual(self.ask("MATCH (p:P) RETURN count(*)"), ["0"])


class Upserts(NightTest):
    SCHEMA = {
        "nodes": {
            "P": {
                "key": "id",
                "properties": {
                    "id": "int64",
                    "age": "int64",
                    "city": "string?",
                    "state": {"type": "string?", "default": "new"},
                },
            }
        }
    }

    def people(self) -> list[str]:
        return self.ask("MATCH (p:P) RETURN p.id, p.age, p.city, p.state")

    def test_partial_rows_apply_in_order(self) -> None:
        self.init({**self.SCHEMA, "open": True})
        self.put("ages.csv", "id,age", *(f"{i},{i}" for i in range(9)))
        self.put("cities.csv", "id,city", *(f"{i},c{i}" for i in reversed(range(9))))
        self.put("more.jsonl", {"id": 1, "state": "paid", "age": 5}, {"id": 1, "city": None}, {"id": 1, "age": 6})
        expected = [f"{i},{i},c{i},new" if i != 1 else "1,6,,paid" for i in range(9)]
        for name in ("P", ":P"):
            for flags, env in (((), {}), (("--on-error", "skip"), {}), (("--workers", "2"), SMALL_STEPS)):
                with self.subTest(name=name, flags=flags):
                    inputs = [f"{name}={file}" for file in ("ages.csv", "cities.csv", "more.jsonl")]
                    self.done("load", "G", *inputs, "--mode", "upsert", *flags, env=env)
                    self.assertEqual(self.people(), expected)
                    self.ask("MATCH (p:P) DELETE p")
        self.clean()

    def test_partial_rows_apply_to_properties_without_a_column(self) -> None:
        self.done("init", "G", "--open")
        self.ask("CREATE CONSTRAINT FOR (p:P) REQUIRE p.id IS UNIQUE")
        self.put("p.jsonl", {"id": 1, "a": 1, "b": 2}, {"id": 2, "a": "x"}, {"id": 1, "a": [1]}, {"id": 1, "c": 3})
        self.load(":P=p.jsonl", "--mode", "upsert")
        self.assertEqual(self.ask("MATCH (p:P {id: 1}) RETURN p.a, p.b, p.c"), ["[1],2,3"])

    def test_one_label_in_two_spellings(self) -> None:
        self.imports(self.put("P.csv", "id,a", "1,1", "2,2"), "--open")
        self.ask("MATCH (p:P) SET p.x = CASE p.id WHEN 1 THEN 7 ELSE 's' END")
        inputs = ["P=" + self.put("x.csv", "id,x", "1,5"), ":P=" + self.put("a.csv", "id,a", "1,6")]
        self.done("load", "G", *inputs, "--mode", "upsert")
        self.assertEqual(self.ask("MATCH (p:P {id: 1}) RETURN p.a, p.x"), ["6,5"])

    def test_a_mapping_leaves_absent_members_alone(self) -> None:
        self.init(self.SCHEMA)
        self.load("P=" + self.put("p.csv", "id,age,city,state", "1,30,Oslo,paid"))
        self.write("P.json", [{"id": 1, "city": "Rome"}, {"id": 2, "age": 3, "state": "old"}, {"id": 3, "age": 4}])
        self.imports("P.json", "--mode", "upsert")
        self.assertEqual(self.people(), ["1,30,Rome,paid", "2,3,,old", "3,4,,new"])

    def test_an_empty_field_is_null_and_an_absent_one_the_default(self) -> None:
        self.init(self.SCHEMA)
        self.load("P=" + self.put("p.csv", "id,age,state", "1,1,paid", "2,2,"))
        self.load("P=" + self.put("p.csv", "id,age", "3,3"))
        self.write("P.json", [{"id": 4, "age": 4, "state": None}, {"id": 5, "age": 5}])
        self.imports("P.json")
        self.load("P=" + self.put("p.csv", "id,state", "1,"), "--mode", "upsert")
        self.assertEqual(self.people(), ["1,1,,", "2,2,,", "3,3,,new", "4,4,,", "5,5,,new"])

    def test_a_guessed_key_unites_no_different_edges(self) -> None:
        self.put("PAID.csv", "from,to,amount", "a,b,10", "a,b,20")
        self.assertRegex(self.refusal("import", "PAID.csv", "--mode", "upsert"), "PAID.csv:3: .*--edge-key")
        self.imports(self.put("PAID.csv", "from,to,amount", "a,b,10", "a,b,10"), "--mode", "upsert")
        self.put("PAID.csv", "from,to,amount", "b,a,1", "b,a,2")
        self.assertIn("--edge-key", self.refusal("import", "PAID.csv", "--mode", "upsert"))
        other = self.put("other.csv", "from,to,amount", "b,a,1", "b,a,2")
        self.assertIn("edges-united", self.refusal("load", "PAID=" + other, "--mode", "upsert"))
        self.imports("PAID.csv", "--mode", "upsert", "--edge-key", "PAID=")
        self.imports(self.put("PAID.csv", "from,to,amount", "b,a,3", "b,a,4"), "--mode", "upsert")
        self.assertEqual(self.ask("MATCH ()-[r]->() RETURN r.amount"), ["10", "4"])

    def test_a_key_that_this_upsert_chooses_unites_no_different_nodes(self) -> None:
        self.put("T.csv", "id,year", "1,2020", "1,2021", "2,2020")
        self.assertRegex(self.refusal("import", "T.csv", "--mode", "upsert"), "T.csv:3: .*--key.*nodes-united")
        self.imports("T.csv", "--mode", "upsert", "--key", "T=id")
        self.imports(self.put("T.csv", "id,year", "2,2021", "2,2022"), "--mode", "upsert")
        self.assertEqual(self.ask("MATCH (n:T) RETURN n.id, n.year"), ["1,2021", "2,2022"])
        self.imports(self.put("U.jsonl", {"id": 1, "a": 1}, {"id": 1, "b": 2}, {"id": 1, "a": 1}), "--mode", "upsert")
        self.assertEqual(self.ask("MATCH (n:U) RETURN n.id, n.a, n.b"), ["1,1,2"])

    def test_endpoints_unite_no_different_relationships(self) -> None:
        self.imports(self.put("P.csv", "id,n", "a,1", "b,2"), "--open")
        self.put("paid.csv", "from,to,amount", "a,b,10", "a,b,20")
        self.assertIn("edges-united", self.refusal("load", "[:PAID]=paid.csv", "--mode", "upsert"))


class Deletes(NightTest):
    def test_every_given_column_must_match(self) -> None:
        self.imports(self.put("P.csv", "id,n", "a,1", "b,2"), "--open")
        self.put("all.csv", "from,to,amount,note", "a,b,10,x", "a,b,10,y", "a,b,20,x", "a,b,,x", "b,a,10,x")
        self.imports("TYPED=all.csv")
        self.load("[:LOOSE]=all.csv")
        for name, label in (("TYPED", "TYPED"), ("[:LOOSE]", "LOOSE")):
            with self.subTest(name=name):
                words = [f"{name}=gone.csv", "--mode", "delete"]
                amounts = f"MATCH ()-[r:{label}]->() RETURN r.amount, r.note"
                self.put("gone.csv", "from,to,amount", "a,b,11")
                self.assertIn("NOT_FOUND", self.run_program("load", "G", *words).err)
                self.put("gone.csv", "from,to,amount", "a,b,10", "a,b,", "a,b,10")
                self.load(*words)
                self.assertEqual(self.ask(amounts), ["10,x", "20,x"])
                self.put("gone.csv", "from,to", "a,b")
                self.load(*words)
                self.assertEqual(self.ask(amounts), ["10,x"])
        self.clean()


if __name__ == "__main__":
    main()
