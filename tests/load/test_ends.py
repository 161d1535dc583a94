#!/usr/bin/env python3
"""Ends that are looked for at a glance (worker/load/ends.h) or by name (names.h): none is taken for there that is not."""

import json

from support.program import ProgramTest, main


def schema(key):
    return {"nodes": {"N": {"key": "id", "properties": {"id": key}}}, "edges": {"E": {"from": "N", "to": "N"}}}


class Ends(ProgramTest):
    def nodes(self, keys):
        self.write("n.csv", "id\n" + "".join("%s\n" % key for key in keys))
        return "N=n.csv"

    def edges(self, pairs):
        self.write("e.csv", "from,to\n" + "".join("%s,%s\n" % pair for pair in pairs))
        return "E=e.csv"

    def dangles(self, line, *words, **options):
        result = self.run_program("load", *words, "--json", **options)
        self.assertEqual((result.error["code"], result.error["details"]["line"]), ("CONSTRAINT_ENDPOINT", line))

    def test_an_equal_hash_is_no_proof_of_a_text(self):
        equal = {"SLUICE_TEST_EQUAL_HASHES": "1"}
        self.init(schema("string"))
        for other in ("adb", "ad", "adaa", '""'):
            self.dangles(3, "G", self.nodes(["ada"]), self.edges([("ada", "ada"), ("ada", other)]), env=equal)
        self.done("load", "G", self.nodes(["ada", "bo", '""']), self.edges([("ada", "bo"), ('""', "ada")]), env=equal)

    def test_composite_keys_are_compared_member_by_member(self):
        properties = {"a": "string", "b": "int32", "c": "string"}
        nodes = {"N": {"key": list(properties), "properties": properties}}
        header = "to.c,from.a,from.b,from.c,to.a,to.b\n"
        self.write("n.csv", "a,b,c\nx,1,yz\n")
        for graph, env in ("G", {}), ("equal", {"SLUICE_TEST_EQUAL_HASHES": "1"}):
            self.init({"nodes": nodes, "edges": {"E": {"from": "N", "to": "N"}}}, graph)
            for other in ("xy,1,z", "x,2,yz", "x,1,y", "yz,1,x"):
                self.write("e.csv", header + "yz,x,1,yz,x,1\nyz,%s,x,1\n" % other)
                self.dangles(3, graph, "N=n.csv", "E=e.csv", env=env)
            self.write("e.csv", header + "yz,x,1,yz,x,1\n")
            self.done("load", graph, "N=n.csv", "E=e.csv", env=env)
            self.assertEqual([(e["from"], e["to"]) for e in self.rows("E", graph)], [(["x", 1, "yz"],) * 2])

    def test_nodes_of_the_base_count_unless_they_are_deleted_or_replaced(self):
        for graph, key in (("int64", int), ("string", str)):
            self.init(schema(graph), graph)
            self.done("load", graph, self.nodes([1, 2, 3]), "--compress")
            self.write("m.jsonl", "".join(json.dumps({"op": op, "node": "N", "key": key(which)}) + "\n" for op, which in (("delete", 2), ("insert", 4))))
            self.done("mutate", graph, "m.jsonl")
            good = [(1, 3), (4, 5), (5, 1)]
            self.dangles(5, graph, self.nodes([5]), self.edges(good + [(1, 2)]))
            self.dangles(3, graph, self.nodes([1, 3, 5]), self.edges(good), "--mode", "overwrite")
            self.done("load", graph, self.nodes([5]), self.edges(good))
            self.clean(graph)

    def test_one_end_is_missed_in_the_last_batch_of_many(self):
        keys = ["k%d" % i for i in range(140000)]
        pairs = list(zip(keys, reversed(keys)))
        self.init(schema("string"))
        self.dangles(len(pairs) + 2, "G", self.nodes(keys), self.edges(pairs + [("k1", "k")]))
        self.done("load", "G", "N=n.csv", self.edges(pairs))

    def test_names_of_one_hash_may_be_as_long_as_any(self):
        self.init({"nodes": {"N": {"properties": {"n": "int64"}}}})
        self.write("n.csv", ":ID,n\n" + "".join("%01024d,1\n" % i for i in range(12)))
        self.done("load", "G", "N=n.csv", env={"SLUICE_TEST_EQUAL_HASHES": "1"})

    def test_short_and_long_names_of_many_chunks_find_their_rows(self):
        names = ["%d" % i + "x" * (i % 20) for i in range(6144)]
        pairs = [(i, i * 7 % len(names)) for i in range(len(names))]
        self.init({"nodes": {"N": {"properties": {"n": "int64"}}}, "edges": {"E": {"from": "N", "to": "N"}}})
        self.write("n.csv", ":ID,n\n" + "".join("%s,%d\n" % (name, i) for i, name in enumerate(names)))
        self.done("load", "G", "N=n.csv", self.edges((names[a], names[b]) for a, b in pairs), "--compress", env={"SLUICE_TEST_CHUNK": "20000"})
        number = {row["_row_id"]: row["n"] for row in self.rows("N")}
        self.assertEqual(sorted((number[edge["from"]], number[edge["to"]]) for edge in self.rows("E")), pairs)


if __name__ == "__main__":
    main()
