"""import --link: the column that a reference names, lists of references, named edges, and the nights after."""

import contextlib
import json
import re
import shlex
from pathlib import Path

import pyarrow
import pyarrow.feather
import pyarrow.parquet
from support.program import ProgramTest, main

import support.package  # noqa: F401

import sluice  # noqa: E402

COUNTRIES = "id,code,iso3,name\n71,NO,NOR,Norway\n72,IT,ITA,Italy\n73,NA,NAM,Namibia\n"
REGIONS = "id,name,country\n1,Viken,NO\n2,Lazio,IT\n3,Kunene,NA\n4,Sea,\n"
CITES = {"a": ["b", "c"], "b": ["c"], "c": []}


def lines(*records):
    return "".join(json.dumps(record) + "\n" for record in records)


def works(cites):
    return lines(*({"id": key, "cites": value} for key, value in cites.items()))


class Links(ProgramTest):
    graphs = 0

    def setUp(self):
        super().setUp()
        self.enterContext(contextlib.chdir(self.folder))

    def again(self, files, *links, **flags):
        for name, content in files.items():
            if isinstance(content, str):
                Path(name).write_text(content)
            else:
                write = pyarrow.parquet.write_table if name.endswith("parquet") else pyarrow.feather.write_feather
                write(content, name)
        result = sluice.import_graph(f"g{self.graphs}", *files, workers=0, link=list(links) or None, **flags)
        self.said = "\n".join(result["decisions"])
        return self.edges()

    def imported(self, files, *links, **flags):
        self.graphs += 1
        return self.again(files, *links, **flags)

    def refusal(self, run, *arguments, **flags):
        with self.assertRaises(sluice.SluiceError) as raised:
            run(*arguments, **flags)
        return f"{raised.exception}\n{raised.exception.hint}"

    def query(self, statement):
        with sluice.Graph.open(f"g{self.graphs}") as graph:
            return sorted(" ".join(map(str, row)) for row in graph.query(statement))

    def edges(self):
        return ", ".join(self.query("MATCH (a)-->(b) RETURN a.id, b.id"))

    def test_an_option_with_an_unknown_type_lists_the_types(self):
        files = {"shop.csv": "id,r\na,1\n", "my-parts.csv": "id,r\n1,a\n2,a\n", "made-of.csv": "from,to\n1,2\n"}
        for option, value, listed in (
            ("key", "my-parts=id", "node types my_parts, shop"),
            ("positions", "my-parts=0", "node types my_parts, shop"),
            ("edge-key", "made-of=from,to", "edge type made_of"),
            ("endpoints", "made-of=my_parts,my_parts", "edge type made_of"),
            ("endpoints", "made_of=my-parts,my_parts", "node types my_parts, shop"),
            ("link", "my-parts.r=shop", "node types my_parts, shop"),
            ("link", "shop.r=my-parts", "node types my_parts, shop"),
            ("link", "my_parts.r=shops", "node types shop, my_parts"),
        ):
            words = ("import", "G", *(self.write(*each) for each in files.items()), "--" + option, value)
            self.assertIn("the inputs have the " + listed, self.refused(2, *words).err)
        many = [self.write(f"{name}.csv", "id\n1\n") for name in (*"abcdefghi", "my-parts")]
        refused = self.refused(2, "import", "G", *many, "--key", "my-parts=id")
        self.assertIn("types my_parts, a, b, c, d, e, f, g and 2 more", refused.err)

    def test_the_hint_of_max_deleted_names_only_the_refused_link(self):
        files = {"p.csv": "id\n1\n2\n", "q.csv": "id,r,s\na,1,1\n", "other.csv": "id\nx\ny\n"}
        links = ("q.r=p:R", "q.s=p:RS")
        self.imported(files, *links)
        for change, limit, columns in (
            ({"other.csv": "id\nx\n"}, "5%", []),
            ({"other.csv": "id\nx\n"}, "0", []),
            ({"q.csv": "id,r,s\na,2,1\n"}, "5%", ["q.r"]),
            ({"q.csv": "id,r,s\na,1,2\n"}, "5%", ["q.s"]),
        ):
            said = self.refusal(self.again, files | change, *links, mode="sync", max_deleted=limit)
            self.assertIn("raise max_deleted", said)
            self.assertEqual(re.findall(r"missing value of (\S+)", said.splitlines()[-1]), columns)

    def test_a_link_follows_the_column_that_it_refers_to(self):
        files = {"countries.csv": COUNTRIES, "regions.csv": REGIONS}
        for link in "countries", "countries.code", "countries.code[one]":
            self.assertEqual(self.imported(files, f"regions.country={link}"), "1 71, 2 72, 3 73")
            self.assertIn("countries: nodes, key id", self.said)
            self.assertIn("regions_country: edges from regions to countries by its code", self.said)
        self.assertEqual(self.imported(files, "regions.country=countries", key="countries=code"), "1 71, 2 72, 3 73")

    def test_two_links_refer_to_different_columns_of_one_table(self):
        files = {"countries.csv": COUNTRIES, "ships.csv": "id,flag,port,owner\n1,NO,ITA,73\n2,IT,ITA,\n"}
        self.imported(files, "ships.flag=countries:FLIES", "ships.port=countries", "ships.owner=countries:OWNED")
        self.assertEqual(self.query("MATCH (a)-[r]->(b) RETURN a.id, type(r), b.id"),
                         ["1 FLIES 71", "1 OWNED 73", "1 ships_port 72", "2 FLIES 72", "2 ships_port 72"])

    def test_a_target_without_a_key_takes_the_column(self):
        files = {"lands.csv": "size,code\n0.5,NO\n0.5,IT\n", "regions.csv": "id,country\n1,IT\n"}
        self.imported(files, "regions.country=lands")
        self.assertEqual(self.query("MATCH (a)-->(b) RETURN a.id, b.code"), ["1 IT"])

    def test_the_nights_after_a_link_to_another_column(self):
        link = "regions.country=countries"
        self.imported({"countries.csv": COUNTRIES})
        self.assertEqual(self.again({"regions.csv": REGIONS}, link, mode="upsert"),
                         "1 71, 2 72, 3 73")
        self.assertEqual(self.again({"regions.csv": REGIONS.replace("NO", "IT")}, link, mode="sync"),
                         "1 72, 2 72, 3 73")
        swapped = COUNTRIES.replace("71,NO", "71,IT").replace("72,IT", "72,NO")
        self.assertEqual(self.again({"countries.csv": swapped, "regions.csv": REGIONS}, link, mode="sync"),
                         "1 72, 2 71, 3 73")
        moved = {"countries.csv": "id,code,iso3,name\n73,XX,NAM,Namibia\n74,NA,NEW,New\n"}
        new = {**moved, "regions.csv": "id,name,country\n5,x,NA\n6,y,NO\n"}
        self.assertIn("stored edges that refer to the old one", self.refusal(self.again, new, link, mode="upsert"))
        self.assertEqual(self.again({**moved, "regions.csv": REGIONS}, link, mode="upsert"), "1 72, 2 71, 3 74")

    def test_references_without_a_single_node(self):
        files = {"countries.csv": COUNTRIES, "regions.csv": REGIONS + "5,Lost,ZZ\n"}
        self.assertIn('regions.csv:6: column country: there is no countries whose code is "ZZ"',
                      self.refusal(self.imported, files, "regions.country=countries", create_nodes=True))
        files["countries.csv"] += "74,IT,VAT,Vatican\n"
        self.assertIn('regions.csv:3: column country: there is more than one countries whose code is "IT"',
                      self.refusal(self.imported, {**files, "regions.csv": REGIONS}, "regions.country=countries.code"))
        self.assertEqual(self.imported(files, "regions.country=countries.code", on_error="skip", rejects=(bad := [])),
                         "1 71, 3 73")
        self.assertEqual([(each.line, each.code, each.text) for each in bad],
                         [(3, "CONSTRAINT_ENDPOINT",
                           'column country: there is more than one countries whose code is "IT"'),
                          (6, "CONSTRAINT_ENDPOINT", 'column country: there is no countries whose code is "ZZ"')])

    def test_two_columns_that_fit_are_a_question(self):
        files = {"n.csv": "id,old,new\n1,x,y\n2,y,x\n", "m.csv": "id,ref\n7,x\n"}
        self.assertRegex(self.refusal(self.imported, files, "m.ref=n"), "n.old or to n.new")
        self.assertEqual(self.imported(files, "m.ref=n.new"), "7 2")

    def test_skipped_references_are_not_read_in_another_way(self):
        places = {"t.csv": "id\nYork\nParis\nRome\n"}
        for name in "New York", '"Paris, Texas"':
            self.assertEqual(self.imported({**places, "p.csv": f"id,c\n1,{name}\n2,Rome\n3,Paris\n"}, "p.c=t",
                                           on_error="skip"), "2 Rome, 3 Paris")
        rooms = {"t.csv": "id,floor\n2,1\n20,2\n30,3\n"}
        for column, values, edges in ("c", (1, 3), ""), ("c", (1, 2), "8 2"), ("floor", (1, 3), "7 2, 8 30"):
            self.assertEqual(self.imported({**rooms, "p.csv": "id,%s\n7,%d\n8,%d\n" % (column, *values)},
                                           f"p.{column}=t", on_error="skip", strict=False), edges)

    def test_a_later_night_refers_to_the_same_column(self):
        self.imported({"t.csv": "id,floor\n10,1\n20,2\n", "p.csv": "id,c\n7,10\n"}, "p.c=t")
        late = {"p.csv": "id,c\n8,2\n"}
        self.assertRegex(self.refusal(self.again, late, "p.c=t"), "t.floor or to t.id")
        self.assertIn("the column floor fits better", self.refusal(self.again, late, "p.c=t", on_error="skip"))
        self.assertEqual(self.again(late, "p.c=t", on_error="skip", strict=False), "7 10")
        self.assertEqual(self.again({"p.csv": "id,c\n9,1\n"}, "p.c=t", create_nodes=True, evolve=True,
                                    allow="link-doubtful"), "7 10, 9 1")
        self.imported({"t.csv": "id,floor\n2,1\n20,2\n", "p.csv": "id,c\n7,1\n"}, "p.c=t")
        self.assertEqual(self.again(late, "p.c=t"), "7 2, 8 20")

    def test_lists_in_every_form(self):
        table = pyarrow.table({"id": list(CITES), "cites": list(CITES.values())})
        forms = [{"works.jsonl": works(CITES)}, {"works.parquet": table}, {"works.arrow": table},
                 {"works.jsonl": works({"a": ["b", None, "", "c"], "b": "c", "c": None})},
                 {"works.json": json.dumps({"works": [{"id": k, "cites": v} for k, v in CITES.items()]})},
                 {"works.csv": "id,cites:string[]\na,b;c\nb,c\nc,\n"},
                 {"works.csv": "id,cites:string[]{separator:/}\na,b/c\nb,c\nc,\n"}]
        forms += [{"works.csv": f"id,cites\na,{two}\nb,{one}\nc,{none}\n"} for two, one, none in [
            ('"[""b"", ""c""]"', '"[""c""]"', "[]"), ("\"['b', 'c']\"", "['c']", "[]"), ('"{b,c}"', "{c}", "{}"),
            ("['b' 'c']", "['c']", ""), ("b;c", "c", ""), ("b|c|", "c", '""'), ('"b, c"', "c", ""), ("b c", "c", "")]]
        for files in forms:
            with self.subTest(files=files):
                self.assertEqual(self.imported(files, "works.cites=works"), "a b, a c, b c")
                form = re.search(r"one for each item(?: between '(.)')?", self.said)[1]
                said = sluice.import_graph("none", *files, workers=0, plan_out="plan.json")["decisions"]
                suggested, = shlex.split(re.search(r"for edges, add --link (.*)", "\n".join(said))[1])
                self.assertIn(suggested, ("works.cites=works", f"works.cites=works[{form or 'list'}]"))

    def test_lists_of_integers_of_objects_and_of_another_column(self):
        for files in ({"w.jsonl": works({1: [2, 3, 3], 2: [], 3: [1]})},
                      {"w.csv": "id,cites\n1,2;3;3\n2,NA\n3,1\n"},
                      {"w.jsonl": works({1: [{"n": 1, "id": 2}, {"id": 3}, {"id": 3}], 2: [{"id": None}],
                                         3: {"id": 1}})},
                      {"w.jsonl": lines({"id": 1, "doi": "é", "cites": ["y", "z", "z"]}, {"id": 2, "doi": "y"},
                                        {"id": 3, "doi": "z", "cites": ["é"]})}):
            self.assertEqual(self.imported(files, "w.cites=w"), "1 2, 1 3, 1 3, 3 1")

    def test_a_key_that_looks_like_a_list_stays_one_reference(self):
        for files, edges in [({"n.csv": "id,ref\na,\nb,\na;b,\nc,a;b\n"}, "c a;b"),
                             ({"n.csv": "id,ref\n[a],\na,[a]\n"}, "a [a]"),
                             ({"n.csv": 'id,ref\n"",\na,""\n'}, "a ")]:
            self.assertEqual(self.imported(files, "n.ref=n"), edges)
        self.imported({"n.csv": "a,b\n1,x\n", "m.jsonl": lines({"id": 7, "ref": [1, "x"]})}, "m.ref=n", key="n=a,b")
        self.assertEqual(self.query("MATCH (m)-->(n) RETURN m.id, n.a, n.b"), ["7 1 x"])

    def test_the_nights_after_a_list(self):
        link = "works.cites=works:CITES"
        self.imported({"works.jsonl": works(CITES)}, link, mode="upsert")
        self.assertEqual(self.again({"works.jsonl": works({"b": ["a", "c"]})}, link, mode="upsert"),
                         "a b, a c, b a, b c")
        for shorter, edges in (["c"], "a b, a c, b c"), ([], "a b, a c"):
            self.assertEqual(self.again({"works.jsonl": works({"b": shorter})}, link, mode="upsert"), edges)
        self.assertEqual(self.again({"works.jsonl": works({"a": ["c", "c"], "c": ["a"]})}, link, mode="sync"),
                         "a c, c a")
        self.assertEqual(self.again({"works.jsonl": works({"a": [], "c": []})}, link, mode="sync", max_deleted="100%"),
                         "")

    def test_missing_targets_are_created(self):
        files = {"works.jsonl": lines({"id": "a", "year": 1999, "cites": ["b", "x"]},
                                      {"id": "b", "year": 1, "cites": ["x"]})}
        self.assertRegex(self.refusal(self.imported, files, "works.cites=works"),
                         'works.jsonl:1: .*"x"(?s:.*)create_nodes')
        self.assertEqual(self.imported(files, "works.cites=works", create_nodes=True), "a b, a x, b x")
        self.assertEqual(self.query("MATCH (n) RETURN n.id, n.year"), ["a 1999", "b 1", "x None"])
        self.imported({"works.jsonl": files["works.jsonl"].replace('"x"', '"a"')}, "works.cites=works")
        self.assertEqual(self.again(files, "works.cites=works", create_nodes=True, mode="sync", evolve=True),
                         "a b, a x, b x")

    def test_a_type_is_made_of_the_references_and_gains_new_ones(self):
        films = {"films.csv": "id,genres,year\n1,Crime|Drama,1999.0\n2,Drama,\n"}
        self.assertIn("no node type Genre", self.refusal(self.imported, films, "films.genres=Genre"))
        self.assertIn("may be a list", self.refusal(self.imported, films, "films.genres=Genre", create_nodes=True))
        self.assertEqual(self.imported(films, "films.genres=Genre[one]", "films.year=Year", create_nodes=True),
                         "1 1999, 1 Crime|Drama, 2 Drama")
        link, named = "films.genres=Genre.name[|]:IN", "MATCH (f)-[:IN]->(g:Genre) RETURN f.id, g.name"
        self.imported(films, link, create_nodes=True)
        self.assertEqual(self.query(named), ["1 Crime", "1 Drama", "2 Drama"])
        for genres, left in ("Drama|War", ["Drama", "War"]), ("Drama", ["Drama"]):
            self.again({"films.csv": f"id,genres,year\n1,{genres},1999.0\n2,Drama,\n"}, link, create_nodes=True,
                       mode="sync")
            self.assertEqual(self.query("MATCH (g:Genre) RETURN g.name"), ["Crime", "Drama", "War"])
            self.assertEqual(self.query(named), [f"1 {genre}" for genre in left] + ["2 Drama"])

    def test_links_share_a_name(self):
        files = {"land.csv": "id\nno\n", "city.csv": "id,land\noslo,no\n",
                 "p.csv": "id,city,father,mother\nann,oslo,,\nbo,,,\ncy,,bo,ann\n"}
        links = "city.land=land:IN", "p.city=city:IN", "p.father=p:PARENT", "p.mother=p:PARENT"
        for mode in "insert", "sync", "sync":
            (self.imported if mode == "insert" else self.again)(files, *links, mode=mode)
            self.assertEqual(self.query("MATCH (a)-[r]->(b) RETURN a.id, type(r), b.id"),
                             ["ann IN oslo", "cy PARENT ann", "cy PARENT bo", "oslo IN no"])

    def test_a_sample_does_not_decide_a_link(self):
        many = "id,ref\n" + "".join(f"{i},x\n" for i in range(10010)) + "10010,x;y\n"
        self.imported({"n.csv": "id\nx\ny\n", "m.csv": many}, "m.ref=n")
        self.assertEqual(self.query("MATCH ()-->(n) RETURN n.id, count(*)"), ["x 10011", "y 1"])

    def test_a_plan_repeats_a_link(self):
        files = {"countries.csv": COUNTRIES, "ships.csv": "id,ports\n1,NO;IT\n"}
        self.imported(files)
        self.done("import", "g2", *files, "--link", "ships.ports=countries", "--plan-out", "plan.json")
        self.assertIn('"to_column": "code"', self.read("plan.json"))
        self.assertEqual(self.imported({}, plan="plan.json"), "1 71, 1 72")
        for old, new in ('"items": ";"', '"items": "many"'), ('"to_column": "code"', '"to_column": "x"'):
            self.write("bad.json", self.read("plan.json").replace(old, new))
            self.assertIn("expected", self.refusal(self.imported, {}, plan="bad.json"))

    def test_a_flag_that_fits_nothing_is_refused(self):
        files = {"countries.csv": COUNTRIES, "regions.csv": REGIONS}
        for link, cause in [("regions.land=countries", 'no column "land"'), ("regions.country", "expected"),
                            ("regions.country=countries.cod", 'no column "cod"'),
                            ("regions.country=countries:", "not valid"), ("regions.country=", "expected"),
                            ("regions.name=countries", "no column of the target has these values")]:
            self.assertIn(cause, self.refusal(self.imported, files, link))


if __name__ == "__main__":
    main()
