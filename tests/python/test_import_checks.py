"""import checks its own result: keys by what edges use, all questions in one run, and hints that work when pasted."""

import ast
import contextlib
import json
import os
import re
import subprocess
from pathlib import Path
from typing import Any

import pyarrow
from support.program import ProgramTest, main

import support.package  # noqa: F401

import sluice  # noqa: E402

Files = dict[str, str]
PEOPLE = "id,name\n1,Ada\n2,Bob\n3,Cy\n"
TITLED = "id,title,kind\nf3,A,org\n9c,B,org\n77,C,place\n"
FEED = {"routes.txt": "route_id,name\nR1,Red\nR2,Blue\n", "calendar.txt": "service_id,monday\nWEEK,1\nSUN,0\n",
        "calendar_dates.txt": "service_id,date\nWEEK,1\nWEEK,2\n", "shapes.txt": "shape_id,lat\nS1,37.5\nS1,37.6\n",
        "stops.txt": "stop_id,name\na,x\na,x\nb,y\n"}


def document(names: list[str], *links: tuple[int, int]) -> Files:
    return {"g.json": json.dumps({"nodes": [{"name": name, "group": 2 - i} for i, name in enumerate(names)],
                                  "links": [{"source": a, "target": b} for a, b in links]})}


class Checks(ProgramTest):
    count = 0

    def directory(self, files: Files) -> str:
        self.count += 1
        directory = Path(self.path(f"in{self.count}"))
        directory.mkdir()
        for name, text in files.items():
            (directory / name).write_text(text)
        self.graph = self.path(f"g{self.count}")
        return str(directory)

    def imported(self, files: Files, **flags: Any) -> str:
        directory = self.directory(files)
        self.result = sluice.import_graph(self.graph, directory, workers=0, **flags)
        return "\n".join(self.result["decisions"])

    def refusal(self, files: Files, **flags: Any) -> sluice.SluiceError:
        with self.assertRaises(sluice.SluiceError) as raised:
            self.imported(files, **flags)
        self.assertFalse(os.path.exists(self.graph))
        return raised.exception

    def follow(self, files: Files, **flags: Any) -> str:
        """Imports with the arguments that the refusal suggests."""
        call = ast.parse("f(%s)" % self.refusal(files, **flags).hint.rpartition("try ")[2], mode="eval").body
        assert isinstance(call, ast.Call)
        return self.imported(files, **{str(each.arg): ast.literal_eval(each.value) for each in call.keywords})

    def pairs(self, name: str) -> list[tuple[Any, Any]]:
        with sluice.Graph.open(self.graph) as graph:
            return sorted((row["from"], row["to"]) for row in graph.to_arrow(name).to_pylist())

    def test_the_key_is_the_column_that_edges_use(self) -> None:
        edges = "source,target\nA,B\nB,C\n"
        for flags in {}, {"create_nodes": True}, {"on_error": "skip"}:
            said = self.imported({"n.csv": TITLED, "e.csv": edges}, **flags)
            self.assertIn("n: the key is title", said)
            self.assertIn("result: 3 nodes, 2 edges, 0 unconnected nodes", said)
        self.imported({"n.csv": "id,new_id\n700,1\n800,0\n900,2\n", "e.csv": "from,to\n0,1\n1,2\n"})
        self.assertEqual(self.rows("n", self.graph, "--where", "new_id = 0"), [{"id": 800, "new_id": 0}])
        self.imported({"n.csv": "size,code\n1.5,A\n1.5,B\n2.5,C\n", "e.csv": edges})
        self.assertEqual(self.pairs("e"), [("A", "B"), ("B", "C")])
        self.assertIn("4 nodes, 3 edges", self.follow({"n.csv": TITLED, "e.csv": edges + "C,D\n"}))
        self.assertIn("3 nodes, 2 edges", self.follow({"n.csv": TITLED, "e.csv": edges}, key={"n": "id"}))

    def test_a_doubtful_key_is_a_question(self) -> None:
        for nodes, edges, want in [("id,a,b\n1,x,y\n2,y,x\n", "x,y\n", "n.a or of n.b"),
                                   ("id,rank\n1,2\n2,9\n3,1\n", "1,2\n2,9\n", "all are values of n.rank"),
                                   (TITLED, "f3,B\n9c,C\n", "column to"),
                                   (PEOPLE, "x,y\ny,z\n", "no endpoints in this column are keys"),
                                   (PEOPLE, "0,1\n1,2\n", "may be positions")]:
            for flags in [{}] if nodes == TITLED else [{}, {"create_nodes": True}, {"on_error": "skip"}]:
                error = self.refusal({"n.csv": nodes, "e.csv": "from,to\n" + edges}, **flags)
                self.assertIn(want, str(error))
                self.assertIn("fill in the capitals", error.hint)
        self.imported({"n.csv": "id,rank\n1,2\n2,9\n3,1\n", "e.csv": "from,to\n1,2\n2,9\n"},
                      key="n=id", create_nodes=True)
        self.assertEqual(self.result["rows"], {"n": 4, "e": 2})
        self.assertIn("replace FROM_TYPE",
                      self.refusal({"e.csv": "from,to\n1,2\n"}, endpoints="e=FROM_TYPE,TO_TYPE").text)

    def test_edges_give_positions(self) -> None:
        for first in 0, 1:
            self.imported(document(["ash", "elm", "oak"], (first, first + 1), (first + 1, first + 2)),
                          create_nodes=True)
            self.assertEqual(self.pairs("Edge"), [("ash", "elm"), ("elm", "oak")])
        files = {"n.csv": 'name\nash\n"e,lm"\noak\nyew\n', "e.csv": "from,to,total\n1,2,5\n"}
        self.assertIn("positions=['n=FIRST']", self.refusal(files).hint)
        self.assertIn("2 unconnected nodes (n: 2)", self.imported(files, positions={"n": 1}))
        self.assertEqual(self.pairs("e"), [("ash", "e,lm")])
        plan = self.path("plan")
        self.imported(files, positions={"n": 0}, plan_out=plan)
        sluice.import_graph(self.graph, plan=plan, workers=0)
        self.assertEqual(self.pairs("e"), [("e,lm", "oak")])
        self.assertIn('no row at position "4"',
                      self.refusal({**files, "e.csv": "from,to,total\n1,4,5\n"}, plan=plan).text)
        self.assertIn("could shift", self.refusal({**files, "n.csv": "name\na\nb,c\nd\ne\n"},
                                                  positions="n=0", on_error="skip").hint)

    def test_nodes_without_a_key_are_joined_by_position(self) -> None:
        self.follow({"node-feat.csv": "5,0,10\n5,0,11\n7,0,12\n5,0,13\n", "edge.csv": "0,1\n3,2\n"})
        with sluice.Graph.open(self.graph) as graph:
            found = graph.query("MATCH (a)-->(b) RETURN a.column3, b.column3 ORDER BY a.column3")
            self.assertEqual([tuple(row) for row in found], [(10, 11), (13, 12)])

    def test_a_number_is_one_node_in_any_spelling(self) -> None:
        for name, text in [("e.csv", "source,target\n1,2.0\n2,3.0\n3,1.0\n"), ("e.csv", "1,2.0\n2,3.0\n3,1.0\n"),
                           ("e.csv", "source,target\n1.0,2.0\n2.0,3.0\n3.0,1.0\n"),
                           ("e.jsonl", "".join('{"from": %d, "to": %d.0}\n' % (i, i % 3 + 1) for i in (1, 2, 3)))]:
            self.assertIn("3 nodes, 3 edges", self.imported({name: text}))
            self.assertEqual(self.pairs("e"), [(1, 2), (2, 3), (3, 1)])
        table = pyarrow.table({"from": [1, 2], "to": [2.0, 3e5]})
        self.directory({})
        sluice.import_graph(self.graph, {"e": table}, workers=0)
        self.assertEqual(self.pairs("e"), [(1, 2), (2, 300000)])
        self.imported({"n.csv": "id,x\n1.0,a\n2.0,b\n", "e.csv": "from,to\n1,2.0\n"})
        self.assertEqual(self.pairs("e"), [(1, 2)])
        self.imported({"e.csv": "from,to\n1.0,1.5\n1.5,2.0\n"})
        self.assertEqual(self.pairs("e"), [("1.0", "1.5"), ("1.5", "2.0")])
        self.assertIn("another spelling", self.refusal({"e.csv": "from,to\n2,x\nx,2.0\n"}).text)

    def test_rows_become_neither_edges_nor_nodes_by_mistake(self) -> None:
        for text in "0 1 1 0\n0 0 0 1\n1 0 0 0\n0 1 0 0\n", ",a,b,c\na,0,2,0\nb,1,0,0\nc,0,0.5,0\n":
            self.assertIn("adjacency matrix", self.refusal({"m.txt": text}).text)
        self.assertIn("more unnamed columns", self.refusal({"t.csv": "5,0,4,5,2\n5,0,3,5,1\n"}).text)
        self.assertIn("3 nodes, 3 edges", self.imported({"t.csv": "1,2,5\n2,3,5\n3,1,5\n"}))
        self.assertIn("3 nodes, 3 edges", self.imported({"t.csv": "u,v,key\n1,2,0\n2,3,0\n2,1,0\n"}))
        for text in "TF,Target\nA,B\nA,C\nC,B\n", "kind,x_index,y_index\np,0,2\np,1,0\nq,2,1\n":
            self.assertIn("3 nodes, 3 edges", self.follow({"t.csv": text}))
        self.assertIn("t=FROM_TYPE:gene_a,TO_TYPE:gene_b", self.imported({"t.csv": "id,gene_a,gene_b\n1,A,B\n"}))

    def test_one_run_asks_every_question(self) -> None:
        error = self.refusal(FEED)
        self.assertEqual(sum(line.startswith("question") for line in error.report["decisions"]), 3)
        self.follow(FEED)
        self.assertEqual(self.result["rows"],
                         {"routes": 2, "calendar": 2, "calendar_dates": 2, "shapes": 2, "stops": 2})
        error = self.refusal({"a.csv": PEOPLE, "b.csv": PEOPLE, "e.csv": "from,to\n1,2\n", "f.csv": "from,to\n2,3\n"})
        self.assertIn("endpoints=['e=FROM_TYPE,TO_TYPE', 'f=FROM_TYPE,TO_TYPE']", error.hint)

    def test_the_command_runs_in_a_shell(self) -> None:
        odd = {"it's $(x) `y` GRAPH.csv": "id,n\n1,a\n1,a\n", "o'k.csv": "id,n\n1,a\n1,b\n"}
        many = {f"{'long' * 10}{chr(97 + i)}.csv": "id,n\n1,a\n1,b\n" for i in range(12)}
        for graph, files in ("my graph", odd), ("many", many):
            names = [self.write(name, text) for name, text in files.items()]
            said = self.run_program("import", graph, *names, "--null", "-", "--workers", "1", "--mode", "insert").err
            command = re.search(r"try `(sluice .*)`$", said, re.M)
            assert command, said
            subprocess.run(["sh", "-c", command[1]], cwd=self.folder, check=True, capture_output=True,
                           env={**self.environment, "PATH": os.path.dirname(self.program) + ":" + os.environ["PATH"]})
            with sluice.Graph.open(self.path(graph)) as made:
                self.assertEqual(list(made.query("MATCH (n) RETURN count(n)"))[0][0], 3 if files is odd else 24)
        self.assertIn("3 nodes", self.follow(odd, null="\\'"))

    def test_foreign_keys_are_suggested_if_their_values_fit(self) -> None:
        said = self.imported({
            "raw_orders.csv": "id,x\n1,a\n2,b\n", "Person.csv": PEOPLE, "lands.csv": "code,n\nDE,1\nFR,2\n",
            "pay.csv": "id,order_id,CreatorPersonId,person_id,origin\n1,1,3,70,DE\n2,2.0,1,71,FR\n3,,1,72,DE\n"})
        links = re.findall(r"--link '?([^'\n]*)", said)
        self.assertEqual(links, ["pay.order_id=raw_orders", "pay.CreatorPersonId=Person", "pay.origin=lands"])
        with contextlib.chdir(self.folder):
            result = sluice.import_graph("linked", f"in{self.count}", link=links, workers=0)
        self.assertIn("result: 10 nodes, 8 edges, 1 unconnected node (Person: 1)", result["decisions"])

    def test_unconnected_nodes_of_every_kind_of_key(self) -> None:
        many = "".join(f"{i},{i + 1}\n" for i in range(0, 600, 2))
        self.assertIn("400 unconnected nodes", self.imported(
            {"n.csv": "id\n" + "".join(f"{i}\n" for i in range(1000)), "e.csv": "from,to\n" + many}))
        self.assertIn("1 unconnected node (n: 1)", self.imported(
            {"n.csv": "a,b\n1,x\n1,y\n2,x\n", "e.csv": "from.a,from.b,to.a,to.b\n1,x,2,x\n2,x,1,x\n"},
            key={"n": ("a", "b")}))
        more = sluice.import_graph(self.graph, self.path(self.write("p.csv", PEOPLE)), workers=0)
        self.assertIn("result: 3 nodes, 0 edges, 3 unconnected nodes of new types (p: 3)", more["decisions"])

    def test_labels_need_all_nodes_but_only_a_sample_of_the_edges(self) -> None:
        nodes = ":ID,:LABEL\n" + "".join(f"{i},A\n" for i in range(10010)) + "10010,A;B\n"
        said = self.imported({"n.csv": nodes, "e.csv": ":START_ID,:END_ID\n" + "1,2\n" * 10010})
        self.assertNotIn("reading all rows", said)
        with sluice.Graph.open(self.graph) as graph:
            self.assertEqual([row[0] for row in graph.query("MATCH (n:B) RETURN n.id")], [10010])


if __name__ == "__main__":
    main()
