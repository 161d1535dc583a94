#!/usr/bin/env python3
"""An import takes no unique value for a generated key. It suggests the --endpoints that find such nodes."""

import json
import re
import shlex
import shutil

from support.program import ProgramTest, main

PAIRS = [("ann", "bo"), ("bo", "cy")]


class GeneratedKeys(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.done("init", "G", "--open")
        self.add_label("Person", "id,name\n1,ann\n2,bo\n3,cy\n")
        self.write("R.csv", "Source,Target\n1,2\n2,3\n")

    def add_label(self, label: str, rows: str) -> None:
        self.done("query", "G", f"CREATE CONSTRAINT FOR (n:{label}) REQUIRE n.id IS UNIQUE")
        self.done("load", "G", f"{label}=" + self.write("nodes.csv", rows))

    def pairs(self, name: str = "R") -> list[tuple[str, str]]:
        query = f"MATCH (a)-[:{name}]->(b) RETURN a.name AS a, b.name AS b ORDER BY a, b"
        rows = map(json.loads, self.done("query", "G", query, "--format", "jsonl").out.splitlines())
        return [(row["a"], row["b"]) for row in rows]

    def import_as_suggested(self, file: str, start: str, end: str) -> None:
        (words,) = re.findall("import only (.*)", self.refused(4, "import", "G", file).err)
        self.done("import", "G", *shlex.split(words.replace("FROM_LABEL", start).replace("TO_LABEL", end)))

    def test_the_suggested_flag_finds_the_nodes_and_is_remembered(self) -> None:
        headers = ["Source,Target", "Person.id,Person.id", ":START_ID(Person),:END_ID(Person)", "start_id,end_id"]
        for number, header in enumerate(headers):
            name = f"R{number}"
            self.import_as_suggested(self.write(f"{name}.csv", f"{header}\n1,2\n2,3\n"), "Person", "Person")
            self.assertEqual(self.pairs(name), PAIRS)
            self.done("import", "G", self.write(f"{name}.csv", f"{header}\n1,2\n3,1\n"), "--mode", "sync")
            self.assertEqual(self.pairs(name), [("ann", "bo"), ("cy", "ann")])

    def test_it_chooses_among_labels(self) -> None:
        self.add_label("Place", "id,name\n1,rome\n2,oslo\n")
        self.import_as_suggested(self.write("R.csv", "Person.id,Place.id\n1,2\n2,1\n"), "Person", "Place")
        self.assertEqual(self.pairs(), [("ann", "oslo"), ("bo", "rome")])

    def test_it_names_the_type_of_a_file_with_a_longer_name(self) -> None:
        file = self.write("Person_LIKES_Person.csv", "Person.id,Person.id\n1,2\n2,3\n")
        self.import_as_suggested(file, "Person", "Person")
        self.assertEqual(self.pairs("LIKES"), PAIRS)

    def test_remembered_labels_do_not_overrule_a_header(self) -> None:
        self.add_label("Place", "id,name\n1,rome\n2,oslo\n")
        self.import_as_suggested(self.write("R.csv", ":START_ID(Person),:END_ID(Person)\n3,2\n"), "Person", "Person")
        for label, mode in ("Place", "insert"), ("place", "sync"):
            self.write("R.csv", f":START_ID(Person),:END_ID({label})\n1,2\n")
            self.assertIn(f"names nodes of {label}", self.refused(4, "import", "G", "R.csv", "--mode", mode).err)
        self.done("import", "G", "R.csv", "--endpoints", "R=Person,Place")
        self.assertEqual(self.pairs(), [("ann", "oslo"), ("cy", "bo")])

    def test_a_type_between_keyed_nodes_still_gains_nodes(self) -> None:
        self.done("import", "H", self.write("K.csv", "from,to\na,b\nb,c\n"), "--open")
        self.done("query", "H", "CREATE CONSTRAINT FOR (n:Note) REQUIRE n.t IS UNIQUE")
        self.done("query", "H", "CREATE (:Note {t: 'x'})")
        self.done("import", "H", self.write("K.csv", "from,to\na,d\n"))
        self.assertEqual(self.done("count", "H", ":K").out, "3\n")

    def test_a_dangling_edge_among_generated_keys_can_be_skipped(self) -> None:
        found = self.done("scan", "G", "Person", "--columns", "_id", "--format", "csv").out.split()[1:]
        self.write("R.csv", f"from,to\n{found[0]},{found[1]}\n{found[1]},77\n")
        self.assertIn("R: 1 rows", self.run_program("import", "G", "R.csv", "--on-error", "skip").out)
        self.assertEqual(len(self.pairs()), 1)

    def test_labels_may_share_a_table(self) -> None:
        shutil.rmtree(self.path("G"))
        self.done("init", "G", "--shared-types")
        self.add_label("Person", "id,name\n1,ann\n2,bo\n3,cy\n")
        self.import_as_suggested("R.csv", "Person", "Person")
        self.assertEqual(self.pairs(), PAIRS)

    def test_no_value_becomes_the_generated_key_of_a_new_node(self) -> None:
        self.done("query", "G", "CREATE (:Plain {id: 1})")
        for flags in [], ["--allow", "endpoints-doubtful"], ["--endpoints", "R=Plain,Plain"]:
            self.assertIn("generated keys", self.refused(4, "import", "G", "R.csv", "--create-nodes", *flags).err)

    def test_edges_among_new_nodes_are_still_inferred(self) -> None:
        self.done("import", "G", self.write("City.csv", "id,name\n1,rome\n2,oslo\n3,bern\n"), "R.csv")
        self.assertEqual(self.pairs(), [("oslo", "bern"), ("rome", "oslo")])


if __name__ == "__main__":
    main()
