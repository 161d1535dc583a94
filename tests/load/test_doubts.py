#!/usr/bin/env python3
"""A load by label unites no nodes by a guess, and warns if it may misread a column. A stated choice settles both."""

import json
from typing import Any

from support.program import ProgramTest, main

SMALL_TASKS = {"SLUICE_TEST_CHUNK": "4096", "SLUICE_TEST_BULK": "1"}


class Doubts(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.done("init", "G", "--open")
        for name in "id", "desk":
            self.ask(f"CREATE CONSTRAINT FOR (p:P) REQUIRE p.{name} IS UNIQUE")

    def ask(self, text: str) -> list[Any]:
        return [next(iter(json.loads(line).values())) for line in
                self.done("query", "G", text, "--format", "jsonl").out.splitlines()]

    def warnings(self, *texts: str, flags: str = "", name: str = ":P") -> list[str]:
        inputs = [f"{name}=" + self.write(f"{i}.csv", text) for i, text in enumerate(texts)]
        said: str = self.done("load", "G", *inputs, *flags.split(), env=SMALL_TASKS).err
        return [line for line in said.splitlines() if "warning" in line]

    def test_the_first_row_whose_unique_values_disagree_is_refused(self) -> None:
        def staff(renumbered: set[int]) -> str:
            return "id,desk\n" + "".join(f"{i + 5000 * (i in renumbered)},D{i}\n" for i in range(1500))

        self.warnings(staff(set()))
        for mode in "upsert", "sync", "overwrite", "delete":
            words = "load", "G", ":P=" + self.write("p.csv", staff({600, 1499})), "--mode", mode
            self.assertRegex(self.refused(4, *words, env=SMALL_TASKS).err, r"p.csv:602: .*\n.*--identify-by id or")

    def test_a_second_choice_takes_no_node_that_another_row_names(self) -> None:
        self.warnings("id,desk,name\n1,D1,Ann\n")
        self.warnings("id,desk\n2,D1\n1,D2\n", flags="--mode sync --identify-by id --identify-by desk --keep name")
        self.assertEqual(self.ask("MATCH (p) RETURN p.name ORDER BY p.id"), ["Ann", None])

    def test_the_chosen_properties_identify_in_their_own_order(self) -> None:
        self.warnings("id,desk,name\n1,D1,Ann\n2,D2,Bo\n")
        names = "MATCH (p) RETURN p.name ORDER BY p.id"
        self.warnings("desk,id\nD1,2\nD2,1\n", flags="--mode upsert --identify-by id --identify-by desk")
        self.assertEqual(self.ask(names), ["Ann", "Bo"])
        self.warnings("id,desk\n1,D1\n2,D2\n", flags="--mode upsert --identify-by desk", name="P")
        self.assertEqual(self.ask(names), ["Bo", "Ann"])

    def test_a_choice_that_does_not_fit_is_refused(self) -> None:
        self.warnings("id,desk\n1,D1\n")
        desks = self.write("desks.csv", "desk\nD1\n")
        for name, mode in (":P", "sync"), ("P", "overwrite"):
            said = self.refused(2, "load", "G", f"{name}={desks}", "--mode", mode, "--identify-by", "id").err
            self.assertIn("no unique value", said)
        self.assertIn('"Desk"', self.refused(2, "load", "G", f":P={desks}", "--identify-by", "Desk").err)

    def test_a_retry_must_repeat_the_choice(self) -> None:
        words = ["load", "G", ":P=" + self.write("p.csv", "id,desk\n1,D1\n"), "--mode", "sync", "--op-id",
                 "0b9f6c0e-3a57-4c1b-9a51-0d1c6f1f2a10"]
        self.done(*words)
        self.assertIn("IDEMPOTENCY_CONFLICT", self.run_program(*words, "--identify-by", "id").err)

    def test_a_padded_key_is_noticed_in_compressed_rows_of_a_shared_type(self) -> None:
        shared = SMALL_TASKS | {"SLUICE_TEST_OWN_TYPES": "0"}
        self.done("query", "G", "CREATE (:Q {id: 'a', desk: 'D1'}), (:Other {id: 'b'})", env=shared)
        self.done("query", "G", "CREATE CONSTRAINT FOR (q:Q) REQUIRE q.id IS UNIQUE", env=shared)
        rows = "id,desk\n" + "".join(f"employee {i},desk number {i}\n" for i in range(100))
        padded, clean = self.write("padded.csv", rows + '"a ",D2\n'), self.write("clean.csv", rows + "b,D2\n")
        for flags in [], ["--compress"]:
            said = self.refused(4, "load", "G", f":Q={padded}", *flags, env=shared).err
            self.assertIn("in the spaces around it", said)
        self.done("load", "G", f":Q={clean}", "--compress", env=shared)
        self.assertEqual(self.ask("MATCH (q:Q) RETURN count(*)"), [102])

    def test_a_property_with_only_text_stays_text(self) -> None:
        self.warnings("id,age\n1,old\n")
        self.assertEqual(self.warnings("id,age\n2,2\n", "id,age\n3,3\n"), [])
        self.assertEqual(self.ask("MATCH (p {id: 3}) RETURN p.age"), ["3"])
        self.assertEqual(self.warnings("id,age\n8,8\n", flags="--type P.age=int64"), [])
        self.assertEqual(self.ask("MATCH (p) WHERE p.age > 7 RETURN p.age"), [8])

    def test_a_rounded_number_among_integers(self) -> None:
        self.warnings("id,ean,mass\n1,4006381333931,0.5\n")
        rows = "id,ean,mass\n1,4.00638E+12,4.00638E+12\n"
        for name in ":P", "P":
            [said] = self.warnings(rows, flags="--mode upsert --dry-run --allow value-rounded", name=name)
            self.assertRegex(said, r'0.csv:2: "4.00638E\+12" looks like an integer .*P.ean')
        self.assertEqual(self.warnings(rows.replace("4.00638E+12", "3e+05"), flags="--mode upsert --dry-run"), [])
        self.assertEqual(self.warnings(rows.replace("ean", "ean:double"), flags="--mode upsert"), [])


if __name__ == "__main__":
    main()
