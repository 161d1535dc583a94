#!/usr/bin/env python3
"""Import finds the endpoints that a file means, generates stable names, and gives hints that keep the values."""

import json
import re
import shlex
import shutil
from typing import Any

from support.program import ProgramTest, main

JOBS = "source,target,from,to\nann,mill,2001,2005\n"
JOB = {"from": "ann", "to": "mill", "from_3": 2001, "to_4": 2005}
SYNC = ("--mode", "sync", "--evolve")
Files = dict[str, Any]


class Imports(ProgramTest):
    def command(self, files: Files, *flags: str) -> list[str]:
        for name, content in files.items():
            self.write(name, content if isinstance(content, (str, bytes)) else json.dumps(content))
        if "sync" not in flags:
            shutil.rmtree(self.path("G"), ignore_errors=True)
        return ["import", "G", *files, *flags, "--workers", "1"]

    def values(self, name: str) -> list[dict[str, Any]]:
        rows = self.done("scan", "G", name, "--format", "jsonl").out.splitlines()
        return [{k: v for k, v in json.loads(row).items() if v is not None and k[0] != "_"} for row in rows]

    def imported(self, name: str, files: Files, *flags: str) -> list[dict[str, Any]]:
        self.done(*self.command(files, *flags))
        return self.values(name)

    def hinted(self, pattern: str, files: Files, *flags: str) -> list[list[str]]:
        result = self.run_program(*self.command(files, *flags))
        self.assertNotEqual(result.code, 0)
        self.assertRegex(result.err, pattern)
        return [shlex.split(words) for words in re.findall(pattern, result.err)]

    def test_two_pairs_are_a_question_whose_answer_the_graph_keeps(self) -> None:
        for pair in ("source,target", "start_id,end_id", "person,the company"):
            files = {"e.csv": JOBS.replace("source,target", pair)}
            years, names = self.hinted(r"--endpoints (?:'[^']+'|[\w=:,]+)", files)[:2]
            for answer, row in (
                (names, JOB),
                (years, {"from": 2001, "to": 2005, **dict(zip(pair.split(","), ["ann", "mill"]))}),
            ):
                self.assertEqual(self.imported("e", files, *answer), [row])
                self.assertEqual(self.imported("e", files, *SYNC), [row])

    def test_evidence_spares_the_question(self) -> None:
        self.assertEqual(self.imported("e", {"n.csv": "id\nann\nmill\n", "e.csv": JOBS}), [JOB])
        for text in (
            "from,to,source,target\n2001-01-01,2002-01-01,a,b\n",
            "from,to,source,target\n,,a,b\n",
            "source_id,target_id,source,target\n1,2,a,b\n",
            "Source,source,target\nweb,a,b\n",
            "hash,block,from,to\nx,1,a,b\n",
        ):
            self.assertEqual(self.imported("Node", {"e.csv": text}), [{"id": "a"}, {"id": "b"}], text)

    def test_two_pairs_of_keys_give_the_first_with_a_warning(self) -> None:
        nodes = {"n.csv": "id\n1\n2\n3\n4\n2001\n2005\n"}
        for name, text in (
            ("e.csv", "src,dst,from,to\n1,2,3,4\n"),
            ("e.jsonl", '{"src":1,"dst":2,"from":3,"to":4}\n'),
        ):
            for flags, warnings in (("--allow", "endpoints-doubtful"), 1), (SYNC, 0):
                said = self.done(*self.command({**nodes, name: text}, *flags)).err
                self.assertEqual(said.count("the columns from and to, not src and dst"), warnings, said)
                self.assertEqual(self.values("e"), [{"from": 3, "to": 4, "src": 1, "dst": 2}])
        for row in "1,2,2001,2005", "1,8,3,9":  # years that happen to be keys, and pairs that lack nodes
            self.hinted("from and to, or src and dst", {**nodes, "e.csv": f"src,dst,from,to\n{row}\n"})

    def test_pairs_without_ids_are_edges_under_any_name(self) -> None:
        pairs = [{"from": 1, "to": 2}]
        self.assertEqual(self.imported("Edge", {"g.json": {"nodes": pairs}}), pairs)

    def test_lines_without_the_other_pair_are_edges_too(self) -> None:
        lines = '{"source":"ann","target":"mill","from":2001,"to":2005}\n{"source":"mill","target":"ann"}\n'
        for flags in (), SYNC:
            edges = self.imported("e", {"n.csv": "id\nann\nmill\n", "e.jsonl": lines}, *flags)
            self.assertEqual(edges, [JOB, {"from": "mill", "to": "ann"}])

    def test_the_format_fixes_nodes_and_endpoints(self) -> None:
        nodes = [{"ID": 3 - i, "source": "en", "target": "fr", "from": 1, "to": 1, "id": i} for i in (1, 2)]
        edges = [{"from": 2, "to": 1, "Source": "web", "source": 1, "target": 2}, {"source": 2, "target": 2}]
        wrapped = {"nodes": [{"data": n} for n in nodes], "edges": [{"data": e} for e in edges]}
        plain = {"nodes": nodes, "links": edges}
        expected = [{"from": 1, "to": 2, "from_N": 2, "to_N": 1, "Source": "web"}, {"from": 2, "to": 2}]
        for document in plain, {"graphs": [plain]}, {"elements": wrapped}, wrapped:
            for flags in (), SYNC:
                found = self.imported("Edge", {"g.json": document}, *flags)
                self.assertEqual(json.loads(re.sub(r"_\d+", "_N", json.dumps(found))), expected, document)
                self.assertEqual(self.values("Node"), nodes)
                self.assertIn(
                    "[1,2]", self.done("query", "G", "MATCH (a)-->(b) RETURN [a.id, b.id]", "--format", "jsonl").out
                )
        for vis in {"from": 1, "to": 2}, {"from": 1, "to": 2, "source": "web", "target": "_blank"}:
            self.assertEqual(self.imported("Edge", {"g.json": {"nodes": nodes, "edges": [vis]}}), [vis])

    def test_networkx_attributes_are_only_attributes(self) -> None:
        for graph, name in ({}, "road:type"), ({"authors": [{"id": 5}]}, "road_type"):
            document = {
                "multigraph": False,
                "graph": graph,
                "nodes": [{"id": 1}],
                "links": [{name: "x", "source": 1, "target": 1}],
            }
            self.assertEqual(self.imported("Edge", {"g.json": document}), [{"from": 1, "to": 1, "road_type": "x"}])
            self.assertEqual(
                self.done("query", "G", "MATCH (n) RETURN n.id AS id", "--format", "jsonl").out, '{"id":1}\n'
            )

    def test_jgf_edges_inherit_the_direction(self) -> None:
        for nodes, default in ([{"id": "a"}], True), ([{"id": "a"}], False), ({"a": {}}, True), ({"a": {}}, False):
            edges = [{"source": "a", "target": "a"}, {"source": "a", "target": "a", "directed": not default}]
            graph = {"nodes": nodes, "edges": edges, **({} if default else {"directed": False})}
            self.assertEqual(
                [e["directed"] for e in self.imported("Edge", {"g.json": {"graph": graph}})], [default, not default]
            )

    def test_cx2_aliases_and_defaults(self) -> None:
        declared = {
            "nodes": {"name": {"d": "string", "a": "n"}, "x": {"d": "string", "v": "no"}},
            "edges": {"w": {"d": "double", "v": 1}},
        }
        cx = [
            {"CXVersion": "2.0", "hasFragments": True},
            {"attributeDeclarations": [declared]},
            {"nodes": [{"id": 0, "x": 1.5, "v": {"n": "A", "tags": ["t"]}}]},
            {"edges": [{"id": 7, "s": 1, "t": 0}]},
            {"nodes": [{"id": 1, "v": {"name": "B", "x": "yes"}}]},
        ]
        self.assertEqual(self.imported("Edge", {"g.cx2": cx}), [{"from": 1, "to": 0, "id": 7, "w": 1}])
        self.assertEqual(
            self.values("Node"),
            [{"id": 0, "name": "A", "tags": ["t"], "x": "no", "node_x": 1.5}, {"id": 1, "name": "B", "x": "yes"}],
        )
        self.hinted("writing this file failed", {"g.cx2": [*cx, {"status": [{"success": False}]}]})

    def test_other_formats_load_or_are_named(self) -> None:
        nodes = [{"id": "a"}, {"id": "b"}]
        vos = {"network": {"items": nodes, "links": [{"source_id": "b", "target_id": "a", "strength": 2}]}}
        obo = {"graphs": [{"id": "o", "nodes": nodes, "edges": [{"sub": "b", "pred": "is_a", "obj": "a"}]}]}
        self.assertEqual(self.imported("Edge", {"g.json": vos}), [{"from": "b", "to": "a", "strength": 2}])
        self.assertEqual(self.imported("Edge", {"g.json": obo}), [{"from": "b", "to": "a", "pred": "is_a"}])
        self.hinted("CX version 1", {"g.cx": [{"numberVerification": [{"longNumber": 1}]}, {"nodes": [{"@id": 1}]}]})
        self.hinted("GraphSON", {"g.json": {"@type": "tinker:graph", "@value": {"vertices": [{}]}}})
        self.hinted("APOC", {"g.json": {"nodes": {"0": {}}, "rels": {"0": {"start": {"id": "0"}}}}})

    def test_generated_names_stay_when_columns_move(self) -> None:
        first, moved = (
            "source,target,from,a,a,a,,\nx,y,1,2,3,4,5,6\n",
            "source,target,new,,a,a,a,from,\nx,y,,5,2,3,4,1,6\n",
        )
        row = {"from": "x", "to": "y", "from_3": 1, "a": 2, "a_5": 3, "a_6": 4, "column7": 5, "column8": 6}
        self.assertEqual(self.imported("e", {"e.csv": first}), [row])
        for text in first, moved:
            self.assertEqual(self.imported("e", {"e.csv": text}, *SYNC), [row])
        self.assertEqual(self.imported("e", {"e-1.csv": first, "e-2.csv": moved}), [row, row])
        rows = self.imported("n", {"n-1.csv": "id,a_1\n1,5\n", "n-2.csv": "id,a,a\n2,6,7\n"})
        self.assertEqual(rows, [{"id": 1, "a_1": 5}, {"id": 2, "a": 6, "a_3": 7}])
        self.assertEqual(
            self.imported("n", {"n.csv": "name,a,a\nx,1,2\n"}, "--key", "n=a_3"), [{"name": "x", "a": 1, "a_3": 2}]
        )

    def test_an_attribute_that_comes_or_goes_leaves_the_key(self) -> None:
        def night(**more: Any) -> Files:
            nodes = [{"id": i, "attributes": {"n": i, **{k: 3 - i for k in more}}} for i in (1, 2)]
            return {"g.json": {"nodes": nodes, "edges": [{"source": 1, "target": 2}]}}

        for first, second in (night(), night(id=True)), (night(id=True), night()):
            for files, flags in (first, ()), (second, SYNC), (second, SYNC):
                self.done(*self.command(files, *flags, "--allow", "values-removed"))
                found = self.done("query", "G", "MATCH (a)-->(b) RETURN [a.n, b.n]", "--format", "jsonl")
                self.assertIn("[1,2]", found.out)

    def test_a_sync_reads_the_file_as_the_graph_has_it(self) -> None:
        files = {"people.json": {"people": [{"id": 1}], "links": [{"source": 1, "target": 1}]}}
        self.done(*self.command(files))
        self.assertIn("nothing to do", self.done(*self.command(files, *SYNC)).out)
        pairs = [{"id": 1, "from": "a", "to": "b"}]
        for flags in ("--endpoints", "Edge=Node,Node"), SYNC:
            self.assertEqual(self.imported("Edge", {"g.json": {"nodes": pairs}}, *flags), pairs)
        self.done(*self.command({"g.json": {"nodes": [{"id": 1, "attributes": {"n": 2}}]}}))
        for more in {"attributes": {"n": 2}}, {"n:int": 2}:
            document = {"multigraph": False, "nodes": [{"id": 1, "x": 3, **more}]}
            self.assertEqual(self.imported("Node", {"g.json": document}, *SYNC), [{"id": 1, "n": 2, "x": 3}])
        node = {"id": 1, "data": {"n": 2}}
        self.done(*self.command({"g.json": {"nodes": [{**node, "x": 3}]}}))
        night = {"g.json": {"nodes": [node]}}
        self.assertEqual(self.imported("Node", night, *SYNC, "--allow", "values-removed"), [node])

    def test_members_keep_their_names(self) -> None:
        node = {"id:wd": "Q", "id": 1, "osm:id": 2, "road:type": "x", "name": "a", "name:short": "b"}
        for networkx, row in ({}, node), ({"multigraph": False}, {**node, "start:date": "soon"}):
            found = self.imported("Node", {"g.json": {**networkx, "nodes": [row]}})
            self.assertEqual(found, [{k.replace(":", "_"): v for k, v in row.items()}])
        nodes = {"a": {"label": "A"}, "b": {"label": "B", "metadata": {"label": "m"}}}
        self.assertNotIn(
            "skipped", self.done(*self.command({"g.json": {"network": {"nodes": nodes, "edges": []}}})).err
        )
        self.assertEqual([row["node_label"] for row in self.values("Node")], ["A", "B"])

    def test_graphs_keep_their_directions(self) -> None:
        graphs = [{"directed": i > 0, "nodes": [i], "edges": [[i, i]]} for i in (0, 1)]
        self.assertIn("several graphs", self.done(*self.command({"g.json": {"graphs": graphs}})).err)
        self.assertEqual([e["directed"] for e in self.values("Edge")], [False, True])

    def test_periods_and_names_with_commas_are_questions(self) -> None:
        for period in "1995,present", "2019-01,Mar 2020", "31/01/1995,99991231":
            self.hinted("or person and company", {"e.csv": f"person,company,from,to\na,b,{period}\n"})
        self.hinted("--delimiter ';'", {"e.csv": "Doe, J;Roe, R\nRoe, R;Poe, E\n"})

    def test_a_load_warns_of_a_second_pair_once(self) -> None:
        self.write("e.csv", "source,target,from,to\n1,1,2001,2001\n")
        self.done("init", "G", "--open")
        self.done("import", "G", self.write("n.csv", "id\n1\n2001\n"), "--evolve")
        for words in ["E=e.csv", "--evolve"], [":F=e.csv"]:
            self.assertIn("not source and target", self.refused(4, "load", "G", *words).err)
            self.done("load", "G", *words, "--allow", "endpoints-doubtful")
            self.assertNotIn("not source and target", self.done("load", "G", *words).err)

    def test_some_edges_have_a_weight(self) -> None:
        for text in "1 2\n2 3 0.5\n3 1\n", "# c\n2\t3\t0.5\n1\t2\n", "b c 0.5\na b\nc a\n":
            edges = self.imported("e", {"e.txt": text})
            self.assertEqual([e["column3"] for e in edges if len(e) > 2], [0.5])
            self.assertEqual(len(edges), text.count("\n") - text.count("#"))
        for text in "1,2\n2,3,0.5\n3,1\n", "a b\nb c 0.5\nc a\n":
            flags = self.hinted("--no-header --short-rows [^;]+", {"e.txt": text})[0]
            self.assertEqual([e.get("weight") for e in self.imported("e", {"e.txt": text}, *flags)], [None, 0.5, None])

    def test_a_quote_in_place_of_the_space(self) -> None:
        rows = self.imported("n", {"n.csv": 'id, name, age\n1,"a, b", 3\n2, c, 4\n'})
        self.assertEqual(rows, [{"id": 1, "name": "a, b", "age": 3}, {"id": 2, "name": "c", "age": 4}])

    def test_the_encoding_hint_keeps_the_text_of_every_file(self) -> None:
        text = "5 € “café”"
        files = {"n-1.csv": f"id,name\n1,{text}\n".encode("cp1252"), "n-2.csv": f"id,name\n2,{text}\n".encode()}
        rows = self.imported("n", files, *self.hinted(r"--encoding [\w.=/-]+", files)[0])
        self.assertEqual([row["name"] for row in rows], [text, text])


if __name__ == "__main__":
    main()
