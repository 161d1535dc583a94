#!/usr/bin/env python3
"""Every job gives the same result on tables of more fragments than a process may map (SLUICE_TEST_MAPPINGS) or open."""

import resource
import shutil

from support.program import ProgramTest, main

FILES, ROWS = 70, 70
NODES = FILES * ROWS
SCHEMA = {
    "nodes": {
        "N": {"key": "id", "properties": {"id": "string", "mail": "string?", "v": "int64?"}, "unique": [["mail"]]}
    },
    "edges": {"E": {"from": "N", "to": "N", "properties": {"w": "int32?"}}},
}
FEW = {"SLUICE_TEST_MAPPINGS": "4"}  # the 53rd mapping fails


def few_descriptors():
    resource.setrlimit(resource.RLIMIT_NOFILE, (64, 64))


class ManyFragments(ProgramTest):
    def files(self, type_name, stem, header, row):
        """One input, and so one fragment, for each residue of the node numbers."""
        return [
            "%s=%s"
            % (type_name, self.write("%s%d.csv" % (stem, f), header + "".join(row(i) for i in range(f, NODES, FILES))))
            for f in range(FILES)
        ]

    def on_both(self, verb, *words):
        few = self.done(*verb.split(), "G", *words, env=FEW, preexec_fn=few_descriptors)
        return few.out, self.done(*verb.split(), "reference", *words).out

    def same(self, verb, *words):
        few, reference = self.on_both(verb, *words)
        self.assertEqual(few, reference, (verb, words))
        self.assertTrue(few)

    def same_rows(self):
        self.same("scan", "N", "--order-by", "key", "--json")
        self.same("scan", "E", "--order-by", "key", "--columns", "from,to,w", "--json")

    def test_every_job(self):
        self.environment["SLUICE_TEST_TASK_INPUTS"] = "1"  # a fragment for each file
        self.init(SCHEMA)
        nodes = self.files("N", "n", "id,mail,v\n", lambda i: "k%d,m%d,%d\n" % (i, i, i))
        edges = self.files("E", "e", "from,to,w\n", lambda i: "k%d,k%d,%d\n" % (i % 3, i, i))
        self.done("load", "G", *nodes, *edges, "--workers", "1", env=FEW, preexec_fn=few_descriptors)
        self.assertGreaterEqual(self.done("status", "G", "--json").out.count('"fragments":%d' % FILES), 2)
        shutil.copytree(self.path("G"), self.path("reference"))
        self.same("get", "N", "k%d" % (NODES - 1), "--json")
        self.same("scan", "E", "--where", "from=k1", "--json")
        self.same("neighbors", "N", "k1", "--depth", "2", "--json")
        self.on_both("branch create", "b")
        self.on_both(
            "load", *self.files("N", "u", "id,v\n", lambda i: "k%d,-1\n" % i), "--mode", "upsert", "--branch", "b"
        )
        self.on_both("load", *edges, "--branch", "b")
        self.write(
            "some.jsonl",
            "".join('{"op":"update","node":"N","key":"k%d","set":{"mail":"x%d"}}\n' % (i, i) for i in range(200)),
        )
        self.on_both("mutate", "some.jsonl")
        self.same("diff", "main", "b", "--json")
        self.on_both("merge", "b")
        self.same_rows()
        self.on_both("mutate", self.write("hub.jsonl", '{"op":"delete","node":"N","key":"k0","detach":true}'))
        self.on_both(
            "load",
            "N=" + self.write("gone.csv", "id\n" + "".join("k%d\n" % i for i in range(100, 300))),
            "--mode",
            "delete",
            "--detach",
        )
        self.on_both("index")
        self.same("neighbors", "N", "k1", "--json")
        self.same("verify", "--json")
        for words in ("export", "G", "out"), ("backup", "G", "copy"), ("changes", "G", "--since", "1"):
            self.done(*words, env=FEW, preexec_fn=few_descriptors)
        self.on_both("optimize")
        self.same_rows()
        self.clean()


if __name__ == "__main__":
    main()
