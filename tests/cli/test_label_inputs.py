#!/usr/bin/env python3
"""Imports of inputs that are named by a label or a relationship type, without a key."""

from support.program import ProgramTest, main


class LabelInputs(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.done("init", "G", "--shared-types")
        self.write("F.csv", "name,size\na,1\nb,2\n")

    def assert_repeats(self, name: str) -> None:
        self.assertIn("rows-may-repeat", self.refused(4, "import", "G", name).err)

    def test_equal_rows_of_another_label_are_no_repeats(self) -> None:
        for label in "ABC":
            self.done("import", "G", f":{label}=F.csv")
        self.done("query", "G", "MATCH (n:C) SET n:More")
        for label in "ABC":
            self.assert_repeats(f":{label}=F.csv")
        names = self.done("query", "G", "MATCH (n:B) RETURN n.name AS name ORDER BY name", "--format", "csv")
        self.assertEqual(names.out.split(), ["name", "a", "b"])

    def test_a_key_for_a_label_is_refused_with_a_remedy(self) -> None:
        for key in "C=name", ":C=name":
            said = self.refused(2, "import", "G", ":C=F.csv", "--key", key).err
            self.assertRegex(said, "constraint.*:C without the colon")
        self.assertIn("key name", self.done("import", "G", "C=F.csv", "--key", "C=name").err)


if __name__ == "__main__":
    main()
