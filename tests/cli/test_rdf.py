#!/usr/bin/env python3
"""Imports of N-Triples and N-Quads."""

import bz2
import gzip
import json
import lzma
import os
import random
import re
import signal
import subprocess

from support.program import ProgramTest, main, seed_of_run

PREFIXES = {
    "e": "http://example.org/",
    "foaf": "http://xmlns.com/foaf/0.1/",
    "schema": "https://schema.org/",
    "rdf": "http://www.w3.org/1999/02/22-rdf-syntax-ns#",
    "xsd": "http://www.w3.org/2001/XMLSchema#",
}
SMALL_TASKS = {"SLUICE_TEST_CHUNK": "4096", "SLUICE_TEST_BULK": "1", "SLUICE_SPLIT": "61"}


def triples(*lines):
    """From lines such as `e:a foaf:name "Ann"`."""
    text = "".join(line + " .\n" for line in lines)
    return re.sub(rf"\b({'|'.join(PREFIXES)}):([\w/-]+)", lambda found: f"<{PREFIXES[found[1]]}{found[2]}>", text)


def short(uri):
    return uri.removeprefix(PREFIXES["e"])


class Rdf(ProgramTest):
    def imported(self, *lines, flags=(), graph="G"):
        return self.done("import", graph, self.write("in.nt", triples(*lines)), *flags)

    def query(self, text, graph="G"):
        lines = self.done("query", graph, text, "--format", "typed").out.split("\n")
        return [json.loads(line) for line in lines[1:-2]]

    def nodes(self, graph="G"):
        """The properties of each, and under ":" its classes."""
        found = {}
        for labels, properties in self.query("MATCH (n:Resource) RETURN labels(n), properties(n)", graph):
            classes = sorted(set(labels) - {"Resource"})
            uri = short(properties.pop("uri"))
            found[uri] = {**properties, **({":": classes} if classes else {})}
        return found

    def edges(self, graph="G"):
        rows = self.query("MATCH (a)-[r]->(b) RETURN a.uri, type(r), b.uri", graph)
        return sorted(" ".join(map(short, row)) for row in rows)

    def assert_unchanged(self, *inputs, **options):
        self.assertIn("nothing to do", self.done("import", "G", *inputs, "--mode", "sync", **options).out)

    def test_resources_literals_and_classes(self):
        said = self.imported(
            "e:a rdf:type foaf:Person",
            "e:a foaf:knows e:b",
            'e:b foaf:name "Bob"',
            'e:a foaf:name "Ann"',
            "e:a rdf:type e:Author",
            "e:a foaf:knows e:b",
            'e:a foaf:name "Ann"^^xsd:string',
            'e:b foaf:name "Bert"',
            'e:b foaf:name "Robert"@EN-gb',
            'e:b e:motto "Nie"@de',
            'e:a foaf:knows "somebody"',
            "e:b foaf:knows e:c",
            'e:a e:born "1950"^^xsd:gYear',
            'e:b e:born "1950-01-31"^^xsd:date',
            'e:c e:uri "x"',
            "e:c rdf:type e:Resource",
            "e:c e:self e:c",
            "e:c e:cites e:d",
        ).err
        self.assertEqual(
            self.nodes(),
            {
                "a": {":": ["Author", "Person"], "name": "Ann", "knows": "somebody", "born_gYear": "1950"},
                "b": {"name": ["Bert", "Bob"], "name_en_gb": "Robert", "motto": "Nie", "born": {"$date": "1950-01-31"}},
                "c": {":": ["example_Resource"], "example_uri": "x"},
                "d": {},
            },
        )
        self.assertEqual(self.edges(), ["a knows b", "b knows c", "c cites d", "c self c"])
        self.assertIn("motto is <http://example.org/motto>@de", said)
        self.assertEqual(self.done("count", "G", "Person").out, "1\n")
        self.assert_unchanged("in.nt")
        self.clean()

    def test_literals(self):
        exact = [
            ("+007", "integer", 7),
            ("-9223372036854775808", "long", -(2**63)),
            ("-.5", "decimal", -0.5),
            ("1.50000000000000000000", "decimal", 1.5),
            ("1.E3", "double", 1000.0),
            ("-INF", "float", {"$float": "-Infinity"}),
            ("1", "boolean", True),
            ("2026-01-31T10:00:01Z", "dateTime", {"$datetime": "2026-01-31T10:00:01Z"}),
            ("2026-01-31T10:00:01-03:30", "dateTime", {"$datetime": "2026-01-31T10:00:01-03:30"}),
            ("2026-01-31T10:00:01.123456789Z", "dateTime", {"$datetime": "2026-01-31T10:00:01.123456789Z"}),
            ("2026-01-31T10:00:01", "dateTime", {"$localdatetime": "2026-01-31T10:00:01"}),
            ("12000-01-31T10:00:01Z", "dateTime", {"$datetime": "+12000-01-31T10:00:01Z"}),
            ("12000-01-31", "date", {"$date": "+12000-01-31"}),
            ("-12000-01-31", "date", {"$date": "-12000-01-31"}),
            ("10:00:01+02:00", "time", {"$time": "10:00:01+02:00"}),
            ("10:00:01", "time", {"$localtime": "10:00:01"}),
            ("P1Y2DT3.5S", "duration", {"$duration": "P1Y2DT3.5S"}),
            ("007", "string", "007"),
            ("", "string", ""),
        ]
        texts = {
            "integer": ["9223372036854775808", "1.0", "", "+-1"],
            "decimal": ["0.12345678901234567890", "1e3", "."],
            "double": ["1e999", "1,5", "inf", "1e"],
            "boolean": ["TRUE"],
            "date": ["2026-02-30", "2026-01-31+02:00"],
            "dateTime": ["2026-01-31", "2026-01-31T25:00:00Z"],
            "duration": ["P", "P1DT", "P1S"],
        }
        cases = exact + [(text, datatype, text) for datatype, each in texts.items() for text in each]
        lines = [
            f'e:{at} e:{name} "{text}"^^xsd:{datatype}'
            for at, (text, datatype, _) in enumerate(cases)
            for name in ("mixed", f"own{at}")
        ]
        mixed_list = [
            f'e:list e:mixed "{text}"^^xsd:{kind}' for text, kind in [(10, "int"), ("x", "string"), (9, "int")]
        ]
        said = self.imported(*lines, *mixed_list).err
        wanted = {str(at): {"mixed": value, f"own{at}": value} for at, (*_, value) in enumerate(cases)}
        wanted["list"] = {"mixed": [9, 10, "x"]}
        self.assertEqual(
            json.dumps(self.nodes(), sort_keys=True, indent=0), json.dumps(wanted, sort_keys=True, indent=0)
        )
        self.assertRegex(
            said, rf"in.nt:{2 * len(exact) + 1}: a literal stays text.*\({2 * (len(cases) - len(exact))} in"
        )
        self.assert_unchanged("in.nt")

    def test_spellings_of_one_file(self):
        text = '# a comment\n\n<a:\\u00e9>\t<a:p>"\\t\\"\\\\\\u0000\\uD83D\\uDE00\\U0001F600 # é".# more\n'
        text += "_:b.1 <a:q> _:é.\n"
        self.done("import", "G", self.write("plain.nt", text))
        self.assertEqual(self.nodes()["a:é"], {"p": '\t"\\\0😀😀 # é'})
        self.assertRegex(self.edges()[0], r"^_:b\.1\.(\w{16}) q _:é\.\1$")
        os.mkdir(self.path("parts"))
        for at, line in enumerate(["", *text.splitlines()]):
            self.write(f"parts/{at}.nt", line)
        self.assert_unchanged("parts", "--max-deleted", "0")
        for name, content in [
            ("windows.nt", "\ufeff" + text.replace("\n", "\r\n")),
            ("mac.NT", text.replace("\n", "\r")),
            ("twice.nt", text + text.rstrip()),
            ("wide.nt", text.encode("utf-16")),
            ("packed.nt.gz", gzip.compress(text.encode())),
            ("named.ttl", "\n".join(reversed(text.splitlines()))),
        ]:
            with self.subTest(name):
                self.assert_unchanged(self.write(name, content), env={"SLUICE_SPLIT": "1", "SLUICE_TEST_CHUNK": "16"})
        with subprocess.Popen(["cat", self.path("named.ttl")], stdout=subprocess.PIPE) as pipe:
            self.assert_unchanged("-", stdin=pipe.stdout)
        with subprocess.Popen(["cat", self.path("packed.nt.gz")], stdout=subprocess.PIPE) as pipe:
            words = ["-", "--format", "nt.gz", "--mode", "sync", "--json"]  # it commits the flag
            result = self.done("import", "G", *words, stdin=pipe.stdout).document
        self.assertEqual([result[count] for count in ("inserted", "updated", "deleted")], [0, 0, 0])

    def test_any_order_files_and_workers(self):
        chance = random.Random(seed_of_run())
        facts = [(chance.randrange(150), chance.randrange(6), chance.randrange(200)) for _ in range(1500)]
        forms = ["e:{} rdf:type e:C{}", 'e:{} e:n "{}"^^xsd:int', *(f"e:{{}} e:p{at} e:{{}}" for at in range(4))]
        lines = [forms[form].format(subject, other) for subject, form, other in facts]
        files = [self.write(f"{at}.nt", triples(*lines[at::3])) for at in range(3)]
        nodes = {
            str(each): {} for subject, form, other in facts for each in ([subject, other] if form > 1 else [subject])
        }
        for node, properties in nodes.items():
            classes, numbers = ({other for s, f, other in facts if (str(s), f) == (node, form)} for form in range(2))
            properties.update({":": sorted(f"C{each}" for each in classes)} if classes else {})
            properties.update({"n": sorted(numbers) if len(numbers) > 1 else min(numbers)} if numbers else {})
        for graph, workers in [("G", "3"), ("H", "1")]:
            self.done("import", graph, *files, "--workers", workers, env=SMALL_TASKS)
        self.assertEqual(self.nodes(), nodes)
        self.assertEqual(self.edges(), sorted({f"{s} p{form - 2} {other}" for s, form, other in facts if form > 1}))
        self.assertEqual(self.rows("Resource"), self.rows("Resource", "H"))
        chance.shuffle(lines)
        self.assert_unchanged(self.write("all.nt", triples(*lines)))
        self.write("2.nt", triples(*lines[:400], "e:a e:b", *lines[:99], "late"))
        self.assertIn("2.nt:401: ", self.refused(4, "import", "K", *files, "--workers", "3", env=SMALL_TASKS).err)

    def test_a_killed_worker_changes_nothing(self):
        self.write("in.nt", triples(*(f"e:{at % 97} e:p e:{at}" for at in range(400))))
        kills = {"SLUICE_FAILPOINT": "worker.before_done=kill@3", "SLUICE_FAILPOINT_TRACE": self.path("trace")}
        self.write("trace", "")
        self.done("import", "G", "in.nt", "--workers", "2", env={**SMALL_TASKS, **kills})
        self.assertIn("worker.before_done 3 kill", self.read("trace"))
        self.assertEqual(self.edges(), sorted(f"{at % 97} p {at}" for at in range(400)))

    def test_blank_nodes_belong_to_their_file(self):
        same = triples("e:a e:has _:x", '_:x e:v "1"')
        self.done("import", "G", self.write("1.nt", same), self.write("2.nt", same))
        self.assert_unchanged("2.nt", self.write("renamed.nt", same))
        self.imported("e:a e:has _:x", '_:x e:v "2"', "e:a rdf:type _:x", flags=["--mode", "upsert"])
        self.assertEqual(self.query("MATCH ()-[:has]->(x) RETURN x.v ORDER BY x.v"), [["1"], ["1"], ["2"]])
        self.assertEqual(self.query("MATCH ()-[:type]->(x) RETURN x.v"), [["2"]])

    def test_a_sync_keeps_the_blank_nodes_of_a_changed_file(self):
        def night(day, **values):
            return [
                self.write(f"{name}-2026-01-0{day}.nt", triples(f"e:{name} e:has _:x", f'_:x e:v "{value}"'))
                for name, value in values.items()
            ]

        def found():
            return self.query("MATCH (a)-[:has]->(x) RETURN x.v, x.uri ORDER BY x.v")

        self.done("import", "G", *night(1, a="a1", b="b1"))
        [(_, a), (_, b)] = found()
        for day in (2, 3):
            files = night(day, b=f"b{day}", a=f"a{day}")
            self.done("import", "G", *files, "--mode", "sync", "--max-deleted", "0")
            self.assertEqual(found(), [[f"a{day}", a], [f"b{day}", b]])
        self.assert_unchanged(*files)
        for _ in range(2):  # the first version must not join the nodes that now have its scope
            self.done("import", "G", *night(1, a="a1"), *night(4, b="b3"), "--mode", "upsert")
            first, *others = found()
            self.assertEqual((first[0], others), ("a1", [["a3", a], ["b3", b]]))
        self.done("import", "G", *night(5, a="a5", c="c5"), "--mode", "sync")
        [kept, new] = found()
        self.assertEqual(kept, ["a5", a])
        self.assertNotIn(new[1], (a, b))

    def test_a_refused_sync_names_new_labels_of_blank_nodes(self):
        self.imported("e:a e:has _:x", "e:b e:has e:a")
        for lines, is_named in [(["e:a e:has _:y", "e:b e:has e:a"], True), (["e:a e:has _:x"], False)]:
            self.write("in.nt", triples(*lines))
            said = self.refused(4, "import", "G", "in.nt", "--mode", "sync", "--max-deleted", "0").err
            self.assertEqual("blank nodes count as deleted" in said, is_named, said)

    def test_a_sync_warns_only_of_a_property_that_the_whole_input_lacks(self):
        kept = ['e:a e:age "1"', 'e:a e:at "10:00:01"^^xsd:time', "e:a e:p e:b"]
        lost = ['e:b e:age "2"', 'e:b e:at "10:00:02"^^xsd:time', 'e:b e:name "B"', "e:b rdf:type e:C"]
        self.imported(*kept, *lost)
        said = self.imported(*kept, flags=["--mode", "sync", "--allow", "values-removed"]).err
        self.assertEqual(re.findall("the input lacks (.*?),", said), ["Resource.name", "Resource._labels"])
        self.assertEqual(self.nodes()["b"], {})

    def test_hints_for_compressed_files(self):
        turtle = b"@prefix : <http://example.org/> .\n:a :p :b .\n"
        said = self.refused(7, "import", "G", self.write("in.ttl.gz", gzip.compress(turtle))).err
        self.assertIn("unpack it with gunzip, then convert it to N-Triples", said)
        for name, module, tool in [("in.nt.bz2", bz2, "bzcat"), ("in.nt.xz", lzma, "xzcat")]:
            self.write(name, module.compress(triples("e:a e:p e:b").encode()))
            self.assertIn(f"pipe it through {tool} and give -", self.run_program("import", "G", name).err)

    def test_a_merge_warns_of_one_name_for_two_predicates(self):
        self.imported('e:a e:v "1"')
        for branch, prefix in [("same", "foaf"), ("other", "schema")]:
            self.done("branch", "create", "G", branch)
            self.imported(f'e:{branch} {prefix}:name "{prefix}"', flags=["--branch", branch])
        self.imported('e:main foaf:name "foaf"')
        self.assertNotIn("RDF", self.done("merge", "G", "same").err)
        self.assertIn("--allow terms-united", self.refused(4, "merge", "G", "other").err)
        said = self.done("merge", "G", "other", "--allow", "terms-united").err
        self.assertRegex(said, r"warning: .*name is \S*foaf\S* in the target, but \S*schema")
        self.imported('e:main foaf:name "foaf"', 'e:other schema:name "schema"', flags=["--mode", "sync"])
        self.assertEqual(self.nodes(), {"main": {"name": "foaf"}, "other": {"schema_name": "schema"}})

    def test_megabytes_of_names(self):
        """They fit --memory, and later commits do not each repeat them in a new segment."""
        space = "x" * 3000
        lines = [f'e:a e:{space}/v{at} "{at}"' for at in range(1500)]
        self.imported(*lines, 'e:b e:v "1"', flags=["--workers", "4", "--memory", "128M"])
        for at in range(6):
            self.done("query", "G", f"CREATE (:Resource {{uri: 'a:{at}'}})")
        self.assertLessEqual(len(os.listdir(self.path("G/branches/1/log"))), 3)
        self.assertEqual(len(self.nodes()["a"]), 1500)

    def test_long_iris_labels_and_literals(self):
        long = "é" * 600
        self.imported(f"e:{long}1 e:{long} e:{long}2", f'_:{long} e:text "{long * 500}"', f"e:a rdf:type e:{long}")
        [edge] = self.query("MATCH (a)-[r]->(b) RETURN a.full_uri, type(r), b.full_uri")
        self.assertEqual([short(each) for each in edge], [long + "1", long[:36], long + "2"])
        self.assertEqual(self.query("MATCH (n) RETURN count(n), max(size(n.text))"), [[4, 300000]])
        self.assert_unchanged("in.nt")

    def test_thousands_of_terms(self):
        count = 1100
        lines = [f"e:{at} rdf:type e:C{at}" for at in range(count)]
        lines += [f'e:{at} e:v{at} "{at}"^^xsd:int' for at in range(count)]
        lines += [f"e:0 e:r{at} e:1" for at in range(count)]
        self.imported(*lines, flags=["--shared-types"])
        self.assertEqual(self.nodes(), {str(at): {":": [f"C{at}"], f"v{at}": at} for at in range(count)})
        self.assertEqual(self.edges(), sorted(f"0 r{at} 1" for at in range(count)))
        self.assert_unchanged("in.nt")

    def test_rare_predicates_share_a_type(self):
        self.imported(*(f"e:0 e:r{at} e:1" for at in range(260)), "e:1 e:r99 e:0")
        counts = self.done("count", "G", "--json").document
        self.assertEqual((len(counts), counts["r99"], counts["Resource_shared_Resource"]), (258, 2, 4))
        self.assertEqual(len(set(self.edges())), 261)

    def test_modes(self):
        self.imported("e:a rdf:type e:A", 'e:a e:n "1"^^xsd:int', 'e:a e:at "10:00:01"^^xsd:time', "e:a e:p e:b")
        at = {"$localtime": "10:00:01"}
        self.imported("e:a e:q e:b", "e:c e:p e:a", "e:c rdf:type e:C", 'e:c e:new "x"')
        self.write("more.nt", triples("e:z e:p e:a", 'e:a e:n "one"'))
        said = self.refused(4, "import", "G", self.write("first.nt", triples("e:y e:p e:z")), "more.nt").err
        self.assertRegex(said, "more.nt:2: .*already exists.*\n.*--mode upsert")
        self.done("import", "G", "more.nt", "--mode", "upsert")
        self.assertEqual(self.nodes()["a"], {":": ["A"], "n": [1, "one"], "at": at})
        self.imported('e:a e:n "2"^^xsd:int', "e:a rdf:type e:B", flags=["--mode", "upsert"])
        self.assertEqual(
            self.nodes(),
            {"a": {":": ["A", "B"], "n": [1, 2, "one"], "at": at}, "b": {}, "c": {":": ["C"], "new": "x"}, "z": {}},
        )
        self.assertEqual(self.edges(), ["a p b", "a q b", "c p a", "z p a"])
        self.assertIn(
            "no triples", self.refused(4, "import", "G", "in.nt", self.write("no.nt", ""), "--mode", "sync").err
        )
        for mode, other in [("sync", "c"), ("overwrite", "d")]:
            flags = ["--mode", mode, "--allow=values-removed"]
            self.imported(f"e:a e:{other} e:{other}", f'e:a e:n "{other}"', flags=flags)
            self.assertEqual((self.nodes(), self.edges()), ({"a": {"n": other}, other: {}}, [f"a {other} {other}"]))
        self.clean()

    def test_the_triples_of_an_upsert_add_to_the_stored_ones(self):
        facts = ["e:a rdf:type e:A", "e:a rdf:type e:B", 'e:a e:v "x"', 'e:a e:v "y"', 'e:a e:at "10:00:01"^^xsd:time',
                 'e:b e:v "2.5"^^xsd:double', 'e:b e:on "2020-01-31T10:00:00Z"^^xsd:dateTime', 'e:b e:n "41"']
        self.init({"open": True, "nodes": {"Resource": {"key": "uri", "properties": {"uri": "string", "n": "int32?"}}}})
        self.imported(*facts)
        more = ["e:a rdf:type e:C", 'e:a e:v "z"', 'e:a e:at "11:00:01"^^xsd:time', 'e:b e:v "w"', 'e:c e:v "new"']
        more += ['e:b e:on "2021-01-31"^^xsd:date', 'e:b e:n "41"']
        self.done("query", "G", "MATCH (r:A) SET r:Own")
        self.imported(*more, flags=["--mode", "upsert", "--strict"])
        a, b = self.nodes()["a"], self.nodes()["b"]
        self.assertEqual((a["v"], len(a["at"]), b["v"], len(b["on"]), b["n"]), (["x", "y", "z"], 2, [2.5, "w"], 2, 41))
        self.assertEqual(self.done("count", "G", ":A:B:C:Own").out, "1\n")
        self.assertIn("nothing to do", self.imported(*facts, flags=["--mode", "upsert"]).out)
        self.done("query", "G", "MATCH (r:A) SET r.v = point({x: 1, y: 2})")
        self.assertIn("removes a stored value of v", self.refused(4, "import", "G", "in.nt", "--mode=upsert").err)

    def test_a_sync_keeps_what_no_triple_ever_gave(self):
        self.imported("e:a rdf:type e:A", "e:b rdf:type e:A", 'e:a e:v "x"', 'e:b e:v "y"', flags=["--open"])
        self.done("query", "G", "MATCH (r) SET r:Own, r.rank = 1")
        self.imported("e:a rdf:type e:B", 'e:b e:v "z"', flags=["--mode", "sync", "--strict"])
        text = "MATCH (r:Own) RETURN r:A, r:B, r.v, r.rank ORDER BY r.uri"
        rows = self.done("query", "G", text, "--format", "csv").out.split()[1:]
        self.assertEqual(rows, ["false,true,,1", "false,false,z,1"])

    def test_a_sync_covers_a_predicate_that_another_import_adds_meanwhile(self):
        self.imported('e:a e:v "1"', "e:a e:p e:b")
        night = self.write("night.nt", triples('e:a e:v "2"', "e:a e:p e:b"))
        sync = self.start("import", "G", night, "--mode", "sync", env={"SLUICE_FAILPOINT": "load.after_edits=stop@1"})
        stopped = self.stopped_process(sync)
        other = self.write("other.nt", triples('e:a e:v "3"', "e:b e:q e:a"))
        self.assertEqual(self.finish(self.start("import", "G", other, "--mode", "upsert")).code, 0)
        os.kill(stopped, signal.SIGCONT)
        self.assertEqual(self.finish(sync).code, 0)
        self.assertEqual((self.nodes()["a"], self.edges()), ({"v": "2"}, ["a p b"]))

    def test_names_stay_from_night_to_night(self):
        self.imported('e:a foaf:name "f"', 'e:a e:title "t"@en', "e:a foaf:knows e:a", "e:a rdf:type foaf:Person")
        second = ['e:a schema:name "s"', 'e:a e:title "T"@de', "e:a schema:knows e:a", "e:a rdf:type schema:Person"]
        self.imported(*second, flags=["--mode", "upsert"])
        wanted = {":": ["schema_Person"], "schema_name": "s", "title_de": "T"}
        self.assertEqual(self.nodes()["a"], {**wanted, ":": ["Person", "schema_Person"], "name": "f", "title": "t"})
        self.imported(*second, flags=["--mode", "sync", "--allow", "values-removed"])
        self.assertEqual((self.nodes()["a"], self.edges()), (wanted, ["a schema_knows a"]))

    def test_as_before_keeps_the_format_and_the_encoding(self):
        self.write("dump.txt", b'<a:s> <a:p> "\xe9" <a:g> .\n')
        self.done("import", "G", "dump.txt", "--format", "nquads", "--encoding", "windows-1252")
        self.assert_unchanged("dump.txt", "--as-before")
        self.write("dump.txt", b'<a:s> <a:p> "\xe8" <a:g> .\n')
        self.done("import", "G", "dump.txt", "--as-before", "--mode", "sync")
        self.assertEqual(self.nodes(), {"a:s": {"p": "è"}})

    def test_no_namespace_is_preferred(self):
        self.imported('e:a foaf:name "f"', 'e:a schema:name "s"', 'e:a e:1/x "1"', 'e:a e:2/x "2"', 'e:a e:X "X"')
        found = self.nodes()["a"]
        self.assertRegex(" ".join(sorted(found, key=found.get)), r"^example_x example_x_\w{6} X foaf_name schema_name$")

    def test_declared_properties_convert_and_check(self):
        properties = {"uri": "string", "age": "int32?", "name": "string"}
        self.init({"nodes": {"Resource": {"key": "uri", "properties": properties}}})
        self.imported('e:a e:age "41"', 'e:a e:name "7"^^xsd:int', 'e:b e:age "old"', 'e:b e:name "B"')
        self.assertEqual(self.nodes(), {"a": {"age": 41, "name": "7"}, "b": {"age": "old", "name": "B"}})
        self.write("two.nt", triples('e:c e:name "x"', 'e:c e:name "y"'))
        self.assertRegex(self.refused(4, "import", "G", "two.nt").err, "two.nt:1: .*several values")

    def test_malformed_lines(self):
        cases = [
            ("<a:s> <a:p> <a:o>", "expected a full stop"),
            ("<a:s> <a:p> <a:o> <a:g> .", "expected a full stop"),
            ("<a:s> <a:p> <a:o> . <a:s>", "expected the end"),
            ('<a:s> <a:p> "open .', "closing quote"),
            ('<a:s> <a:p> "\\n\\x" .', "escape"),
            ('<a:s> <a:p> "\\uD800" .', "escape"),
            ('<a:s> <a:p> "x"@1 .', "language"),
            ("<a:s> <a:p> 1 .", "expected an object"),
            ("<a:s> _:p <a:o> .", "expected a predicate"),
            ('"s" <a:p> <a:o> .', "expected a subject"),
            ("<s> <a:p> <a:o> .", "absolute"),
            ("<a:s t> <a:p> <a:o> .", "space"),
            ("<a:\\u000A> <a:p> <a:o> .", "escape"),
            ("<< <a:s> <a:p> <a:o> >> <a:p> <a:o> .", "RDF-star"),
            (f"<a:s> <a:{'p' * 5000}> <a:o> .", "4096 bytes"),
        ]
        self.write("good.nt", triples("e:a e:p e:b"))
        self.write("bad.nt", "# first\r\n" + "".join(line + "\r\n" for line, _ in cases) + triples("e:b e:p e:c"))
        self.assertRegex(self.refused(4, "import", "G", "good.nt", "bad.nt").err, "bad.nt:2: expected a full stop")
        words = ("import", "G", "good.nt", "bad.nt", "--on-error", "skip")
        self.refused(4, *words, "--max-errors", "3")
        self.assertFalse(os.path.exists(self.path("G")))
        self.run_program(*words, "--rejects", "rejects.jsonl", env={"SLUICE_TEST_CHUNK": "128"})
        rejects = [json.loads(line) for line in self.read("rejects.jsonl").splitlines()]
        self.assertEqual(
            [(each["file"], each["line"], each["record"]) for each in rejects],
            [("bad.nt", at + 2, line) for at, (line, _) in enumerate(cases)],
        )
        for reject, (_, problem) in zip(rejects, cases):
            self.assertIn(problem, reject["message"])
        self.assertEqual(self.edges(), ["a p b", "b p c"])
        self.write("latin.nt", b'<a:s> <a:p> "\xe9" .\n')
        self.assertIn("--encoding windows-1252", self.refused(4, "import", "H", "latin.nt").err)
        self.done("import", "H", "latin.nt", "--encoding", "windows-1252")
        self.assertEqual(self.nodes("H"), {"a:s": {"p": "é"}})

    def test_quads_are_joined(self):
        text = triples("e:a e:p e:b", "e:a e:p e:b e:g", 'e:a e:v "x" _:g')
        self.assertIn("--format nquads", self.refused(4, "import", "G", self.write("q.txt", text)).err)
        self.assertRegex(
            self.done("import", "G", self.write("q.nq", text), "--allow", "part-skipped").err,
            r"warning: q.nq:2: .*graph.*\(2 in all"
        )
        self.assertEqual((self.nodes(), self.edges()), ({"a": {"v": "x"}, "b": {}}, ["a p b"]))

    def test_a_retry_is_known_by_its_content(self):
        flags = ["--op-id", "first", "--json"]
        first, second = (self.imported("e:a e:p e:b", flags=flags).document for _ in range(2))
        self.assertEqual((second["repeated"], second["commit"]), (True, first["commit"]))
        other = self.run_program("import", "G", self.write("in.nt", triples("e:a e:p e:c")), *flags)
        self.assertEqual(other.error["code"], "IDEMPOTENCY_CONFLICT")

    def test_requests_that_do_not_fit(self):
        self.write("a.nt", triples("e:a e:p e:b"))
        self.init({"nodes": {"Resource": {"key": "id", "properties": {"id": "int64"}}}})
        for words, problem in [
            (("import", "G", "a.nt"), "string key uri"),
            (("load", "G", "Resource=a.nt"), "`import`"),
            (("init", "H", "--infer", "T=a.nt"), "`import`"),
            (("import", "H", "a.nt", "--plan-out", "plan.json"), "--plan-out is for tables"),
            (("import", "H", "Person=a.nt"), "rdf:type"),
            (("import", "H", "a.nt", self.write("t.csv", "id\n1\n")), "t.csv: this file is not RDF"),
        ]:
            self.assertIn(problem, self.refused(2, *words).err)

    def test_a_named_table_stays_one(self):
        self.write("t.nt", "<a:1> <a:p> <a:2> .\n")
        self.done(
            "import", "G", "T=t.nt", "--delimiter", " ", "--no-header", "--columns", "id,p,o,end", "--key", "T=id"
        )
        self.assertEqual(self.rows("T"), [{"id": "<a:1>", "p": "<a:p>", "o": "<a:2>", "end": "."}])


if __name__ == "__main__":
    main()
