#!/usr/bin/env python3
"""An import finds nodes with generated keys by their unique values, whether --endpoints is stated or detected."""

import json
import re
import shlex
import shutil

from support.program import ProgramTest, main

PAIRS = [("ann", "bo"), ("bo", "cy")]


class DetectedEndpoints(ProgramTest):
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

    def test_the_shortest_command_finds_the_nodes(self) -> None:
        headers = ["Source,Target", "Person.id,Person.id", ":START_ID(Person),:END_ID(Person)", "start_id,end_id"]
        for number, header in enumerate(headers):
            name = f"R{number}"
            self.done("import", "G", self.write(f"{name}.csv", f"{header}\n1,2\n2,3\n"))
            self.assertEqual(self.pairs(name), PAIRS)
            self.done("import", "G", self.write(f"{name}.csv", f"{header}\n1,2\n3,1\n"), "--mode", "sync")
            self.assertEqual(self.pairs(name), [("ann", "bo"), ("cy", "ann")])

    def test_so_does_a_load_that_evolves(self) -> None:
        self.done("load", "G", "R=R.csv", "--evolve")
        self.assertEqual(self.pairs(), PAIRS)

    def test_a_retry_repeats_the_result(self) -> None:
        for _ in range(2):
            self.done("import", "G", "R.csv", "--op-id", "01a2ff38-02d3-751c-9e1d-4da9b225cb80")
        self.assertEqual(self.pairs(), PAIRS)

    def test_the_header_row_chooses_among_labels(self) -> None:
        self.add_label("Place", "id,name\n1,rome\n2,oslo\n")
        self.assertNotEqual(self.run_program("import", "G", "R.csv").code, 0)
        self.done("import", "G", self.write("R.csv", "Person.id,Place.id\n1,2\n2,1\n"))
        self.assertEqual(self.pairs(), [("ann", "oslo"), ("bo", "rome")])

    def test_without_it_each_value_chooses(self) -> None:
        self.add_label("Place", "id,name\n7,rome\n")
        self.done("import", "G", self.write("R.csv", "Source,Target\n1,2\n2,7\n"))
        self.assertEqual(self.pairs(), [("ann", "bo"), ("bo", "rome")])
        self.done("import", "G", "[:R]=" + self.write("R.csv", "Source,Target\n2,7\n7,3\n"), "--mode", "sync")
        self.assertEqual(self.pairs(), [("bo", "rome"), ("rome", "cy")])

    def test_no_file_gets_the_endpoints_of_another(self) -> None:
        self.add_label("Place", "id,name\n1,rome\n2,oslo\n")
        people = "R=" + self.write("1.csv", ":START_ID(Person),:END_ID(Person)\n3,2\n")
        places = "R=" + self.write("2.csv", ":START_ID(Person),:END_ID(Place)\n1,2\n")
        self.assertIn("one at a time", self.refused(2, "import", "G", places, people).err)
        self.done("import", "G", people)
        for mode in "insert", "sync":
            self.assertIn("names nodes of Place", self.refused(4, "import", "G", places, "--mode", mode).err)
        self.done("import", "G", places, "--endpoints", "R=Person,Place")
        self.assertEqual(self.pairs(), [("ann", "oslo"), ("cy", "bo")])

    def test_a_column_of_types_is_not_ignored(self) -> None:
        self.add_label("Place", "id,name\n7,rome\n8,oslo\n")
        file = self.write("R.csv", "source,source_type,target,target_type\n1,Person,7,Person\n2,Person,8,Place\n")
        self.assertIn("target_type gives the endpoints several types", self.refused(4, "import", "G", file).err)

    def test_labels_may_share_a_table(self) -> None:
        shutil.rmtree(self.path("G"))
        self.done("init", "G", "--shared-types")
        self.add_label("Person", "id,name\n1,ann\n2,bo\n3,cy\n")
        self.done("import", "G", "R.csv")
        self.assertEqual(self.pairs(), PAIRS)
        self.add_label("Place", "id,name\n1,rome\n2,oslo\n")
        self.done("import", "G", self.write("IN.csv", "Person.id,Place.id\n1,2\n"))
        self.assertEqual(self.pairs("`IN`"), [("ann", "oslo")])

    def test_no_value_becomes_the_generated_key_of_a_new_node(self) -> None:
        self.done("query", "G", "CREATE (:Plain {id: 1})")
        for flags in [], ["--allow", "endpoints-doubtful"], ["--endpoints", "R=Plain,Plain"]:
            refusal = self.refused(2, "import", "G", "R.csv", "--create-nodes", *flags)
            self.assertIn("--create-nodes does not apply", refusal.err)

    def test_edges_among_new_nodes_are_still_inferred(self) -> None:
        self.done("import", "G", self.write("City.csv", "id,name\n1,rome\n2,oslo\n3,bern\n"), "R.csv")
        self.assertEqual(self.pairs(), [("oslo", "bern"), ("rome", "oslo")])

    def test_new_nodes_need_a_command_of_their_own(self) -> None:
        files = self.write("City.csv", "id,name\n1,rome\n"), self.write("R.csv", "Person.id,City.id\n2,1\n")
        self.assertIn("import City.csv first", self.refused(2, "import", "G", *files).err)
        for file in files:
            self.done("import", "G", file)
        self.assertEqual(self.pairs(), [("bo", "rome")])

    def test_a_type_within_a_file_name_must_be_stated(self) -> None:
        refusal = self.refused(2, "import", "G", self.write("person_knows_person.csv", "Person.id,Person.id\n1,2\n"))
        self.done("import", "G", *shlex.split(re.findall("as in (.*)", refusal.err)[0]))
        self.assertEqual(self.pairs("knows"), [("ann", "bo")])

    def test_a_plan_is_refused(self) -> None:
        self.assertIn("a plan cannot", self.refused(2, "import", "G", "R.csv", "--plan-out", "plan.json").err)


if __name__ == "__main__":
    main()
