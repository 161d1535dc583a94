"""Twins where no key records a pattern; and twins beside renames, syncs and kills."""

import json
import os
import signal
from unittest import mock

from support.program import main
from test_twins import ADA, UNIQUE, TwinsTest, content

import sluice

KEYLESS = {
    "open": True,
    "nodes": {"P": {"properties": {"k": "string"}}},
    "edges": {"R": {"from": "P", "to": "P", "properties": {"n": "int64?"}}},
}
NODES = ADA + "MERGE (b:P {k: 'Bo'}) "
FACT = NODES + "MERGE (a)-[r:R]->(b) "


class TwinLimits(TwinsTest):
    def paired(self, source: str, target: str, *pair: str) -> str:
        name = self.fork(target)
        self.graph.merge(source, into=name, pair=pair, keep_apart=True)
        return name

    def rename(self, branch: str, label: str = "P") -> str:
        """P.v becomes label.w."""
        schema = self.graph.schema(branch=branch)
        node = schema["nodes"][label] = schema["nodes"].pop("P")
        node["properties"]["w"] = {"type": node["properties"].pop("v"), "renamed_from": "v"}
        node.update(inferred=["w"], **({"renamed_from": "P"} if label != "P" else {}))
        self.done("schema", "apply", "g", self.write("s.json", schema), "--branch", branch)
        return branch

    def test_rows_without_a_key_pair_and_stay_paired(self) -> None:
        self.graph = self.enterContext(sluice.Graph.create(self.path("declared"), KEYLESS))
        for start, pair in (("", ("P.k", "R")), (UNIQUE, (":R",)), (NODES, ("R",))):
            with self.subTest(start=start):
                steps = [start, f"{NODES};{FACT}SET a.x = 1, r.x = 1 MERGE (a)-[:S]->(:Q)",
                         f"{NODES};{FACT}SET a.y = 1, r.y = 1 MERGE (a)-[:S]->(:Q) MERGE (b)-[:R]->(a)",
                         FACT + "SET b.k = 'Cy', r.n = 2", "MATCH (b {k: 'Cy'}) DETACH DELETE b"]
                base = self.fork("main", start)
                a, b = self.fork(base, steps[1]), self.fork(base, steps[2])
                a, ba = self.paired(b, a, *pair), self.paired(a, b, *pair)
                self.assertEqual(list(self.graph.diff(a, ba)), [])
                self.expect(self.merged(a, ba), ";".join(steps[:3]))
                b = self.fork(b, steps[3])
                for merged in (b := self.merged(a, b), a := self.merged(b, a)):
                    self.expect(merged, ";".join(steps[:4]))
                self.expect(self.merged(self.fork(b, steps[4]), a), ";".join(steps))
        self.graph.verify()

    def test_relationships_without_a_pattern_are_reported_or_paired(self) -> None:
        script = (ADA + "WITH a UNWIND %s AS n CREATE (a)-[:R {n: n}]->(a)").__mod__
        a, b, other = (self.fork("main", script(n)) for n in ("[1, 1, 2, null]", "[1, 1, 1, 3, null]", "[4]"))
        self.expect(self.paired(b, a, "R.n"), script("[1, 1, 1, 2, 3, null, null]"))
        self.assertEqual(self.warning(other, a), "")
        self.assertIn("pair unites", self.warning(b, a))
        self.expect(a, script("[1, 1, 2, null, 1, 1, 1, 3, null, 4]"))

    def test_a_wrong_pattern_is_refused(self) -> None:
        a, b = (self.fork("main", FACT) for _ in range(2))
        for pair in ("", "P", "S", "P.", "P.k,", "P.typo", "P." + "k" * 256, "P.k" + ",k" * 99):
            with self.subTest(pair=pair), self.assertRaisesRegex(sluice.SluiceError, "^pair .*USAGE"):
                self.graph.merge(b, into=a, pair=pair)
        self.graph.merge(b, into=a, pair="R", operation="once")
        self.graph.merge(b, into=a, pair="R", operation="once")
        with self.assertRaises(sluice.SluiceError):
            self.graph.merge(b, into=a, pair="P.k", operation="once")

    def test_new_types_follow_a_rename(self) -> None:
        script = "CREATE (:{0} {{{1}: 1}});MERGE (:{0}:X {{{1}: 2}}) MERGE (:X {{v: 3}})".format
        first, second = script("P", "v").split(";")
        base = self.fork("main", first)
        for label in ("P", "Person"):
            a, b = self.fork(base), self.fork(base, second)
            self.rename(a, label)
            for renamed in (a, self.fork(a, f"MERGE (:{label}:X {{w: 2}})")):
                for sides in ((renamed, b), (b, renamed)):
                    with self.subTest(label=label, sides=sides):
                        merged = self.fork(sides[1])
                        self.graph.merge(sides[0], into=merged, allow="values-remain")  # in X
                        self.expect(merged, script(label, "w"))
                        later = self.fork(b, "MATCH (n:P:X) SET n.v = 5")
                        self.expect(self.merged(later, merged), script(label, "w").replace("2", "5"))

    def test_mixed_values_follow_a_rename(self) -> None:
        start = "UNWIND [1, 'a', 'b', 'c'] AS i CREATE (:P {v: i});"
        writes = "MATCH (a {v: 'a'}), (b {v: 'b'}) SET a.v = 2.5 REMOVE b.v CREATE (:P {v: true})"
        base = self.fork("main", start)
        renamed, idle, busy = self.rename(self.fork(base)), self.fork(base, "CREATE (:Q)"), self.fork(base, writes)
        for sides in ((idle, renamed), (renamed, idle)):
            self.expect(self.merged(*sides), start.replace("v", "w") + "CREATE (:Q)")
        self.expect(self.merged(busy, renamed), (start + writes).replace("v", "w"))
        self.assertIn("make the same change there", self.conflicts(renamed, busy)[0].text)
        self.expect(self.merged(renamed, self.rename(busy)), (start + writes).replace("v", "w"))

    def test_a_rename_does_not_restore_the_last_mixed_value(self) -> None:
        start = "CREATE (:P {v: 1}), (:P {v: 'a'});"
        base = self.fork("main", start)
        renamed = self.rename(self.fork(base))
        for write in ("REMOVE n.v", "SET n.v = 5", "DELETE n"):
            script = "MATCH (n {v: 'a'}) " + write
            self.expect(self.merged(renamed, self.fork(base, script)), (start + script).replace("v", "w"))
        self.graph.apply_schema({**self.graph.schema(branch=base), "open": False}, branch=base)
        removed = self.fork(base, "MATCH (n {v: 'a'}) REMOVE n.v")
        self.assertIn("_extra", self.conflicts(self.rename(base), removed)[0].text)

    def test_an_inherited_index_gives_way_to_its_new_definition(self) -> None:
        index, write = "CREATE INDEX i FOR (n:P) ON (n.%s);", "CREATE (:P:X {v: 1, w: 2})"
        base = self.fork("main", index % "v")
        a, b = self.fork(base, write), self.fork(base, "DROP INDEX i;" + index % "w" + write)
        for merged in (self.merged(a, b), self.merged(b, a)):
            types = self.graph.schema(branch=merged)["nodes"].values()
            self.assertEqual([each["indexes"]["i"]["on"] for each in types], ["w", "w"])

    def test_twins_outlast_a_sync(self) -> None:
        a, b = (self.fork("main", UNIQUE + ";" + ADA + "SET a.x = 1") for _ in range(2))
        a = self.merged(b, a)
        self.done("load", "g", ":P=" + self.write("p.csv", "k,x\nAda,2\n"), "--mode", "sync", "--branch", a)
        self.expect(self.merged(self.fork(b, ADA + "SET a.k = 'Bo'"), a), UNIQUE + ";CREATE (:P {k: 'Bo', x: 2})")

    def test_twins_outlast_an_overwrite(self) -> None:
        cases = (100, "label"), (100, "skip"), (100, "type"), (100, "scan"), (0, "label"), (0, "part")
        for own_types, form in cases:
            with self.subTest(own_types=own_types, form=form):
                self.enterContext(mock.patch.dict(os.environ, SLUICE_TEST_OWN_TYPES=str(own_types)))
                start = UNIQUE + (";CREATE (:Q)-[:S]->(:Q)" if form == "part" else "")
                base = self.fork("main", start)
                a, b = (self.fork(base, FACT + "SET a.x = 1") for _ in range(2))
                a = self.merged(b, a)
                names, texts = [":P", ":R"], ["k,x\nAda,2\nBo,\nCy,\n", "from,to\nAda,Bo\nBo,Cy\n"]
                if form in ("type", "scan"):
                    a = self.fork(a, NODES + "SET a.x = 2 CREATE (b)-[:R]->(:P {k: 'Cy'})")
                    names = ["P", *self.graph.schema(branch=a)["edges"]]
                    texts = [self.done("scan", "g", name, "--branch", a, "--format", "csv", *(
                        ("--columns", columns) if form == "type" else ())).out
                        for name, columns in zip(names, ("_id,k,x", "from,to,_id"), strict=True)]
                flags = ["--on-error", "skip"] if form == "skip" else []
                texts[1] += "Ada,Nobody\n" if flags else ""
                inputs = [f"{names[i]}={self.write(f'{i}.csv', texts[i])}" for i in range(2)]
                self.done("load", "g", *inputs, "--mode", "overwrite", "--branch", a, *flags)
                self.expect(self.merged(self.fork(b, FACT + "DELETE r SET a.k = 'Di'"), a),
                            start + ";CREATE (:P {k: 'Di', x: 2}), (:P {k: 'Bo'})-[:R]->(:P {k: 'Cy'})")

    def test_many_twins_among_rows_without_one(self) -> None:
        tree = "UNWIND range({}, {}) AS i MERGE (a:P {{k: 't' + i}}) MERGE (b:P {{k: 't' + i / 2}}) MERGE (a)-[:R]->(b)"
        base = self.fork("main", UNIQUE)
        a, b = self.fork(base, tree.format(1, 200)), self.fork(base, tree.format(70, 300))
        serial = self.fork(a, tree.format(70, 300))
        self.assertEqual(content(self.graph, self.merged(b, a)), content(self.graph, serial))

    def test_a_killed_merge_of_twins_is_whole_or_absent(self) -> None:
        a, b = self.fork("main", FACT), self.fork("main", FACT + "SET r.x = 1 MERGE (b)-[:S]->(a)")
        before, after = content(self.graph, a), content(self.graph, b)
        later = self.fork(b, FACT + "SET a.k = 'Cy'")
        # The first record is of control/: it takes row ids for the rewired relationship.
        for point, committed in (("publish.after_log_record_sync=kill@1", False), ("prepare.after_plan=kill", False),
                                 ("arm.after=kill", True), ("publish.after_log_record_sync=kill@2", True)):
            with self.subTest(point=point):
                target = self.fork(a)
                merge = ("merge", "g", self.fork(b), "--into", target, "--delete-source", "--op-id", point)
                self.assertEqual(self.run_program(*merge, env={"SLUICE_FAILPOINT": point}).code, -signal.SIGKILL)
                self.done("recover", "g")
                self.assertEqual(content(self.graph, target), after if committed else before)
                self.assertEqual("_twins" in json.dumps(self.graph.schema(branch=target)), committed)
                self.done(*merge)
                self.assertEqual(content(self.graph, self.merged(later, target)), content(self.graph, later))
        self.graph.verify()


if __name__ == "__main__":
    main()
