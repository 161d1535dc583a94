"""A filter refuses a bare value that looks like a column, a parameter, a call or None."""

from support.program import ProgramTest, main

REFUSED = {
    "a column": ["country", "m.country", "`country`"],
    "a parameter": [":c", "@c", "{c}", "%(c)s", "%s", "?"],
    "a call": ["lower(Peru)", "now()"],
    "a missing value": ["None"],
    "parameter $c is missing": ["$c"],
}


class FilterWords(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.rows = self.write("M.csv", "id,home,country\n1,Peru,Peru\n2,country,Peru\n3,Paris (Texas),None\n")

    def test_each_reader_and_a_sync_refuse_them(self) -> None:
        self.done("import", "closed", self.rows)
        self.done("import", "open", self.rows, "--open")
        for graph, name in ("closed", "M"), ("open", "M"), ("open", ":M"):
            for words in ("scan", graph, name), ("load", graph, f"{name}={self.rows}", "--mode", "sync"):
                for cause, values in REFUSED.items():
                    for value in values:
                        self.assertIn(cause, self.refused(2, *words, "--where", f"home != {value}").err)
                self.assertIn("a column", self.refused(2, *words, "--where", "home in (Peru, country)").err)

    def test_quoted_and_ordinary_values_pass(self) -> None:
        self.done("import", "G", self.rows)
        for where, count in (
            ("home = 'country'", 1),
            ("country = 'None'", 1),
            ("home = Paris (Texas)", 1),
            ("home != '$c'", 3),
            ("home in (Country, none, a@b.org, 12:30, 5%)", 0),
        ):
            shown = self.done("scan", "G", "M", "--where", where, "--format", "csv").out
            self.assertEqual(len(shown.splitlines()) - 1, count, where)

    def test_a_property_of_another_type_of_the_label(self) -> None:
        self.done("init", "G", "--open")
        self.done("query", "G", "CREATE CONSTRAINT FOR (m:M) REQUIRE m.id IS UNIQUE")
        self.done("query", "G", "CREATE (:M {id: 1, home: 'a'}), (:M {id: 2, home: 7}), (:M:N {id: 3, away: 'a'})")
        for words in ("scan", "G", ":M"), ("load", "G", f":M={self.rows}", "--mode", "sync"):
            for where in "home != away", "home in (7, away)":
                self.assertIn("a column", self.refused(2, *words, "--where", where).err)

    def test_a_traversal_refuses_it_for_the_type_that_has_the_column(self) -> None:
        self.done("init", "G", "--open")
        self.done("query", "G", "CREATE CONSTRAINT FOR (t:T) REQUIRE t.id IS UNIQUE")
        self.done("query", "G", "CREATE (:T {id: 1, home: 'a'})-[:R]->(:M {home: 'a', away: 'a'})")
        self.assertIn("a column", self.refused(2, "neighbors", "G", "T", "1", "--where", "home = away").err)


if __name__ == "__main__":
    main()
