#!/usr/bin/env python3
"""import: the conventions, what is never guessed, plans, and what a failure leaves behind."""

import bz2
import gzip
import json
import lzma
import os

from support.program import ProgramTest, main

PEOPLE = "id,name\n1,Ada\n2,Bob\n3,Cy\n"
MIXED = {"n.csv": "~id,~label,ok:Bool,size:Int\n1,port,true,\n2,land,,7\n3,port,false,\n4,sea,,9\n",
         "e.csv": "~from,~to,~label\n1,3,route\n2,1,has\n4,3,has\n"}


def lines(*records):
    return "".join(json.dumps(record) + "\n" for record in records)


class Import(ProgramTest):
    def setUp(self):
        super().setUp()
        self.environment["SLUICE_WORKERS"] = "1"

    def files(self, files):
        return [self.write(name, text) for name, text in files.items()]

    def imported(self, files, *words, graph="G"):
        return self.done("import", graph, *self.files(files), *words, "--json").document["rows"]

    def failure(self, files, *words, code=4):
        names = self.files(files)
        before = sorted(os.listdir(self.folder))
        result = self.refused(code, "import", "G", *names, *words)
        self.assertEqual(sorted(os.listdir(self.folder)), before)
        return result.err

    def plan(self, files, *words):
        return self.done("import", "G", *self.files(files), *words, "--plan-out", "-").document

    def values(self, name, *columns, graph="G"):
        return sorted(tuple(row[column] for column in columns) for row in self.rows(name, graph))

    def test_conventions_give_types_and_endpoints(self):
        places = "id,name\n1,x\n2,y\n3,z\n"
        for files, nodes, edges in [
            ({"person_0_0.csv": PEOPLE, "place_0_0.csv": places, "person_in_place_0.csv": "Person.id,Place.id\n1,2\n",
              "person_knows_person.csv": "Person.id,Person.id\n1,2\n"},
             "person place", {"in": "person place", "knows": "person person"}),
            ({"club-nodes.csv": "Id,Label\na,A\nb,B\n", "club-edges.csv": "Source,Target,Type\na,b,Undirected\n"},
             "club", {"club_edges": "club club"}),
            ({"n.tsv": "id\tcategory\nA:1\tbiolink:Gene\nB:1\tbiolink:Drug|biolink:Thing\n",
              "e.tsv": "subject\tpredicate\tobject\nB:1\tbiolink:affects\tA:1\n"},
             "Gene Drug", {"affects": "Drug Gene"}),
            ({"Place.csv": "id:ID(Place),:LABEL\n1,City\n2,Land\n", "x.csv": ":ID(X)\n1\n",
              "at.csv": ":START_ID(X),:END_ID(Place)\n1,1\n"}, "Place X", {"at": "X Place"}),
            ({"all.csv": "_id,_labels,n,_start,_end,_type\n1,:A,x,,,\n2,:B,y,,,\n,,,1,2,R\n"}, "A B", {"R": "A B"}),
            ({"g.jsonl": lines({"type": "A", "data": {"slug": "a"}}, {"edge": "R", "from": "a", "to": "a"})},
             "A", {"R": "A A"}),
            ({"g.json": {"nodes": [{"id": "a"}], "links": [{"source": "a", "target": "a"}]}},
             "Node", {"Edge": "Node Node"}),
            ({"g.json": {"elements": {"nodes": [{"data": {"id": "a"}}],
                                      "edges": [{"data": {"id": "e", "source": "a", "target": "a"}}]}}},
             "Node", {"Edge": "Node Node"}),
            ({"nodes.csv": "1\n2\n3\n", "edges.csv": "1,2,5\n2,3,5\n"}, "Node", {"Edge": "Node Node"}),
            ({"node.csv": PEOPLE, "edge.csv": "1,2\n"}, "Node", {"Edge": "Node Node"}),
            ({"users.csv": PEOPLE, "follows.csv": "follower_id,followee_id\n1,2\n"},
             "users", {"follows": "users users"}),
            ({"users.csv": PEOPLE, "friends.csv": "user_id,friend_id\n1,2\n3,2\n"},
             "users", {"friends": "users users"}),
            ({"flights.csv": "origin,destination,n\nA,B,1\nB,C,2\n"}, "Node", {"flights": "Node Node"}),
            ({"users.csv": PEOPLE, "orders.csv": "user_id,order_id\n1,70\n1,71\n"}, "users orders", {}),
            ({"pays.csv": "from_account,to_account,n\na,b,1\n"}, "Node", {"pays": "Node Node"}),
            ({"terms.csv": "from_year,to_year,n\n1990,1994,1\n"}, "terms", {}),
            ({"trips.csv": "id,origin,destination\n1,A,B\n"}, "trips", {}),
            ({"g.json": [{"id": 1, "labels": ["P"], "properties": {}, "type": "node"},
                         {"id": 0, "start": 1, "end": 1, "label": "K", "properties": {}, "type": "relationship"}]},
             "P", {"K": "P P"}),
            ({"people.json": [{"id": 1}], "cities.csv": "cityId,n\n1,2\n", "visits.csv": "person_id,cityId\n1,1\n"},
             "people cities", {"visits": "people cities"}),
        ]:
            with self.subTest(list(files)):
                schema = self.plan(files)["schema"]
                self.assertEqual(list(schema["nodes"]), nodes.split())
                self.assertEqual({name: f"{e['from']} {e['to']}" for name, e in schema["edges"].items()}, edges)

    def test_a_label_that_joins_several_pairs_is_split(self):
        self.assertEqual(self.imported(MIXED),
                         {"port": 2, "land": 1, "sea": 1, "route": 1, "land_has_port": 1, "sea_has_port": 1})
        self.assertEqual(self.rows("port"), [{"id": 1, "ok": True}, {"id": 3, "ok": False}])
        self.assertEqual(self.values("sea_has_port", "from", "to"), [(4, 3)])
        self.assertEqual(self.imported({"more.csv": "~from,~to,~label\n2,3,has\n"}), {"land_has_port": 1})
        self.clean()

    def test_neo4j_header_files_labels_and_arrays(self):
        self.imported({"films_header.csv": "f:ID,tags:int[],:LABEL\n", "films_part1.csv": "a,1;2,Film\n",
                       "films_part2.csv.gz": gzip.compress(b"b,3,Film;Sequel\n")})
        self.assertEqual(self.values("Film", "f", "tags"), [("a", [1, 2]), ("b", [3])])
        found = self.done("query", "G", "MATCH (n:Sequel) RETURN n.f, size(keys(n))", "--format", "csv").out
        self.assertEqual(found.split()[1:], ["b,2"])

    def test_headers_of_neptune_and_kuzu(self):
        self.imported({"v.csv": ":ID,tags:String(set)[],n:INT32,:LABEL\na,x;y,1,P\n",
                       "e.csv": ":ID,:START_ID,:END_ID,:TYPE\ne1,a,a,K\n"})
        self.assertEqual(self.rows("P"), [{"id": "a", "tags": ["x", "y"], "n": 1}])
        self.assertEqual(self.rows("K"), [{"from": "a", "to": "a", "id": "e1"}])

    def test_a_space_after_every_delimiter_is_no_part_of_the_values(self):
        files = {"p.csv": 'id, name, age\na, " x, y", 3\nb, z,\n', "k.csv": "from, to\na, b\n",
                 "q.csv": "id, s\n1, a\n2,b\n"}
        self.imported({}, "--plan", self.write("plan", self.plan(files)))
        self.assertEqual(self.values("p", "id", "name", "age"), [("a", " x, y", 3), ("b", "z", None)])
        self.assertEqual(self.values("k", "from", "to"), [("a", "b")])
        self.assertEqual(self.values("q", "s"), [(" a",), ("b",)])

    def test_content_is_recognized_under_any_name_and_in_a_pipe(self):
        graph = {"nodes": [{"id": 1}, {"id": 2}], "edges": [{"from": 1, "to": 2}]}
        self.assertEqual(self.imported({"g.dump": gzip.compress(json.dumps(graph, indent=1).encode())}),
                         {"Node": 2, "Edge": 1})
        read, write = os.pipe()
        with open(read, "rb") as pipe:
            with open(write, "wb") as sender:
                sender.write(gzip.compress(lines({"id": 1}, {"id": 2}).encode()))
            self.done("import", "G", "A=-", stdin=pipe)
        self.load("A=" + self.write("more", lines({"id": 3})))
        self.assertEqual(self.values("A", "id"), [(1,), (2,), (3,)])
        for content, cause in (b"PK\3\4\0", "a zip"), (lzma.compress(b"id"), "xz"), (bz2.compress(b"id"), "bzip2"):
            self.assertIn(cause, self.failure({"t.csv": content}))

    def test_edge_lists_keep_their_data_and_their_stated_size(self):
        self.imported({"nx.edgelist": "0 1 {'w': 4, 's': \"it's\"}\n1 2 {}\n2 0 {'a': {'b': 1}}"})
        self.assertEqual(self.values("nx", "column3"), [("{'a': {'b': 1}}",), ("{'w': 4, 's': \"it's\"}",), ("{}",)])
        matrix = "%%MatrixMarket matrix coordinate pattern general\n3 3 3\n1 2\n2 1\n"
        self.assertIn("m.mtx:2: this line states 3 entries, but 2 follow", self.failure({"m.mtx": matrix}))
        self.assertEqual(self.imported({"m.mtx": matrix + "\n3 1"}, graph="M"), {"Node": 3, "m": 3})
        self.assertIn("--skip-lines 2 --endpoints", self.failure({"out.b": "% bip unweighted\n% 2 1 2\n1 1\n1 2\n"}))
        self.assertEqual(self.imported({}, "R=out.b", "--skip-lines", "2", "--endpoints", "R=Row,Column", graph="B"),
                         {"Row": 1, "Column": 2, "R": 2})

    def test_what_may_be_edges_never_becomes_something_else_quietly(self):
        ratings = {"movies.csv": PEOPLE, "ratings.csv": "userId,movieId,stars\n1,1,4\n1,3,5\n"}
        self.assertIn("--endpoints ratings=", self.failure(ratings))
        self.assertEqual(self.imported(ratings, "--endpoints", "ratings=User,movies", "--create-nodes", graph="R"),
                         {"movies": 3, "User": 1, "ratings": 2})
        self.assertIn("--endpoints r=", self.failure({"r.csv": "user_id,item_id\n1,10\n1,11\n"}))
        self.assertIn("like an edge list", self.failure({"pairs.txt": "1 10\n2 11\n"}))
        triples = {"kg.txt": "a\tlikes\tb\nb\thas\tc\na\thas\tb\n"}
        self.assertIn("--label column2 --endpoints", self.failure(triples, "--no-header"))
        self.assertEqual(self.imported({}, "kg.txt", "--no-header", "--label", "column2", "--endpoints", "kg=Node,Node",
                                       graph="K"), {"Node": 3, "likes": 1, "has": 2})
        self.assertIn("GraphSON", self.failure({"g.json": lines({"id": 1}, {"id": 2, "outE": {"k": [{"inV": 1}]}})}))
        self.assertIn("g.json:2: this record is marked as an edge", self.failure({"g.json": lines(
            {"type": "node", "id": 1, "properties": {}}, {"type": "relationship", "id": 2, "a": 1, "b": 1})}))
        said = self.done("import", "G", *self.files({"staff.csv": "id,reportsTo\n1,\n2,1\n",
                                                     "likes.csv": "id,fan_id,idol_id\n1,1,2\n"})).err
        self.assertIn("staff.reportsTo=staff", said)
        self.assertIn("likes=FROM_TYPE:fan_id,TO_TYPE:idol_id", said)

    def test_dates_get_their_format(self):
        for text, want in ("10 Dec 1985", "%d %b %Y"), ("1985/12/10", "%Y/%m/%d"):
            self.write("t.csv", f"id,born\n1,{text}\n")
            for flags in (), ("--date-format", want):
                self.assertEqual(self.plan({}, "t.csv", *flags)["schema"]["nodes"]["t"]["properties"]["born"], "date")

    def test_apoc_values_survive_extraction(self):
        odd = {"id": 7, "s": 'é "q",\n', "e": "", "l": [1.5], "j": {"a": "b"}, "m": 1}
        self.imported({"all.json": lines(
            {"type": "node", "id": "0", "labels": ["U"], "properties": odd},
            {"type": "node", "id": "1", "labels": ["U"], "properties": {"j": "text", "m": "x"}},
            {"type": "relationship", "id": "0", "label": "R", "start": {"id": "1", "labels": ["U"]},
             "end": {"id": "0", "labels": ["U"]}})})
        self.assertEqual(self.rows("U"), [{**odd, "node_id": "0", "m": "1"},
                                          {**dict.fromkeys(odd), "node_id": "1", "j": "text", "m": "x"}])
        self.assertEqual(self.values("R", "from", "to"), [("1", "0")])

    def test_a_first_row_is_never_lost(self):
        self.assertIn("--no-header", self.failure({"t.csv": "Ada,Paris\nBob,Rome\n"}))
        os.mkdir(self.path("d"))
        self.files({"d/user.csv": "Ada,30\nBob,40\n", "d/city.csv": "Paris,2\nRome,3\n", "d/README.md": "# x",
                    "d/home.csv": "Ada,Paris\nBob,Rome\n"})
        self.assertEqual(self.imported({}, "d"), {"user": 2, "city": 2, "home": 2})
        self.assertEqual(self.values("home", "from", "to"), [("Ada", "Paris"), ("Bob", "Rome")])

    def test_an_edge_list_makes_its_nodes(self):
        self.write("web.tsv", "1\t2\n1\t3\n3\t3\n")
        self.assertEqual(self.imported({}, "w*.tsv"), {"Node": 3, "web": 3})
        self.assertIn("web.tsv:1", self.failure({"web.tsv": "3\t4\n"}, "--no-as-before"))
        self.assertEqual(self.imported({}, "web.tsv", "--mode", "insert"), {"Node": 1, "web": 1})

    def test_ambiguity_is_refused_with_the_way_to_choose(self):
        self.assertIn("--key m=", self.failure({"a.csv": PEOPLE, "m.csv": "owner,mail\n1,x\n1,y\n"}))
        self.assertIn("a whole graph", self.failure({"g.json": {"nodes": [1]}}))
        files = {"a.csv": PEOPLE, "b.csv": PEOPLE, "e.csv": "from,to\n1,2\n"}
        self.assertRegex(self.failure(files), "may be a or b.*\n.*--endpoints e=")
        for flag, value in ("--endpoints", "e=a"), ("--endpoints", "e=a,z"), ("--key", "z=id"), ("--link", "a.z=b"):
            self.failure(files, flag, value, code=2)
        self.assertEqual(self.plan(files, "--endpoints", "e=b,a")["schema"]["edges"]["e"]["from"], "b")

    def test_duplicates_and_foreign_keys_follow_the_hints(self):
        files = {"teams.csv": "teamID,n\n1,2\n", "staff.csv": "id,teamID\n1,1\n2,\n1,1\n"}
        self.assertRegex(self.failure(files), "staff.csv:4.*\n.*--drop-duplicates")
        self.assertIn("staff.teamID=teams", self.done("import", "G", *files, "--drop-duplicates", "--dry-run").err)
        self.assertFalse(os.path.exists(self.path("G")))
        self.assertEqual(self.imported(files, "--drop-duplicates", "--link", "staff.teamID=teams"),
                         {"teams": 1, "staff": 2, "staff_teamID": 1})

    def test_a_wrong_guess_from_the_sample_is_corrected(self):
        for graph, usual, last, want in [("A", "1", "007", "007"), ("B", "1", "", None),
                                         ("C", "0.5", str(2**53 + 1), str(2**53 + 1))]:
            self.write("t.csv", "id,v\n" + "".join(f"{i},{usual}\n" for i in range(10010)) + f"-1,{last}\n")
            report = self.done("import", graph, "t.csv").err
            self.assertEqual(self.rows("t", graph, "--where", "id < 0"), [{"id": -1, "v": want}])
            self.assertEqual('t.csv:10012: t.v is a string because of "007"' in report, graph == "A")

    def test_bad_rows_of_a_split_file_keep_their_lines(self):
        files = {"n.csv": MIXED["n.csv"] + '5,sea,,x\n\n6,"sea"\n', "e.csv": MIXED["e.csv"] + "2,9,has\n"}
        self.assertIn("n.csv:8", self.failure(files))
        self.assertRegex(self.done("import", "H", *files, "--on-error", "skip").err, "(?s)e.csv:5:.*port: nodes")
        self.imported(files, "--on-error", "skip", "--rejects", "bad")
        bad = {(r["file"], r["line"]): r["record"] for r in map(json.loads, self.read("bad").splitlines())}
        self.assertEqual(bad, {("n.csv", 6): "5,x", ("n.csv", 8): '6,"sea"', ("e.csv", 5): "2,9"})

    def test_an_edited_plan_is_followed_and_loses_nothing(self):
        plan = self.plan({"p.csv": "id,name,junk\n1,Ada,x\n"})
        plan["inputs"][0].update(ignore=["junk"], mappings=[{"type": "p", "columns": {"id": "id", "title": "name"}}])
        plan["schema"]["nodes"]["p"]["properties"] = {"id": "string", "title": "string"}
        self.imported({}, "--plan", self.write("plan", plan))
        self.load("--plan", "plan", self.write("q.csv", "junk,name,id\ny,Bob,2\n"))
        self.assertEqual(self.values("p", "id", "title"), [("1", "Ada"), ("2", "Bob")])
        self.assertIn('"more"', self.failure({"q.csv": "id,name,junk,more\n3,a,b,c\n"}, "--plan", "plan"))
        self.assertIn("ignor: unknown", self.failure({}, "--plan", self.write("x", {"inputs": [{"ignor": []}]})))
        self.write("plan", self.plan(MIXED, "--endpoints", "route=port,port", "--endpoints", "has=land,port",
                                     "--on-error", "skip"))
        for row, cause in ("5,lake,,1", "no mapping"), ("5,port,true,1", 'the plan does not map column "size:Int"'):
            self.assertIn("n.csv:6: " + cause, self.failure({"n.csv": MIXED["n.csv"] + row}, "--plan", "plan"))

    def test_new_types_join_a_graph_in_one_commit_or_not_at_all(self):
        os.mkdir(self.path("G"))
        self.failure({"p.csv": "id,n:int\n1,x\n"})
        self.assertEqual(os.listdir(self.path("G")), [])
        self.imported({"p.csv": PEOPLE})
        before = self.done("branch", "list", "G", "--json").out
        self.assertIn("k.csv:2", self.failure({"k.csv": "from,to,n:int\n1,2,x\n"}))
        self.assertEqual(self.done("branch", "list", "G", "--json").out, before)
        result = self.done("import", "G", self.write("k.csv", "from,to\n1,2\n"), "--json").document
        self.assertEqual((result["commit"]["generation"], result["inserted"]), (3, 1))
        self.imported({}, "L=k.csv", "--branch", "b", "--create-branch")
        self.assertEqual(self.done("count", "G", "--branch", "b", "--json").document, {"p": 3, "k": 1, "L": 1})
        self.assertNotIn("import-", self.done("branch", "list", "G").out)
        self.clean()

    def test_errors_name_the_graph_and_not_its_draft(self):
        os.mkdir(self.path("real"))
        os.symlink("real", self.path("link"))
        said = self.run_program("import", "link/G", self.write("p.csv", PEOPLE)).err
        self.assertRegex(said, "sluice: link/G leads through.*\n.*without links: /.*/real/G\n")
        self.assertEqual(os.listdir(self.path("real")), [])

    def test_a_killed_import_leaves_no_graph_or_all_of_it(self):
        self.files({"p.csv": PEOPLE, "trace": ""})
        self.done("import", "A", "p.csv", env={"SLUICE_FAILPOINT_TRACE": self.path("trace")})
        last = dict(line.split() for line in self.read("trace").splitlines())
        if not last:
            self.skipTest("a build without failpoints")
        for point, exists in ("init.after_publish", False), ("volume.publish", False), ("volume.sync_dir", True):
            result = self.run_program("import", "G", "p.csv", env={"SLUICE_FAILPOINT": f"{point}=kill@{last[point]}"})
            self.assertEqual((result.code, os.path.exists(self.path("G"))), (-9, exists), point)
        self.assertEqual(len(self.rows("p")), 3)


if __name__ == "__main__":
    main()
