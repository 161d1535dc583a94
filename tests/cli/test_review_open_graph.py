"""diff, changes and describe show an open graph by its labels, whichever types hold its rows."""

from typing import Any

from support.program import ProgramTest, main

ADA, BO = '(:Person {mail: "ada"})', '(:Person:Staff {mail: "bo"})'


class Review(ProgramTest):
    def lines(self, *words: str) -> Any:
        return self.done(*words, "--json").lines

    def review(self, budget: str) -> None:
        self.environment["SLUICE_TEST_OWN_TYPES"] = budget
        self.done("init", "G", "--open")
        self.done("query", "G", "CREATE CONSTRAINT FOR (p:Person) REQUIRE p.mail IS UNIQUE")
        self.done("query", "G", "CREATE (:Person {mail: 'ada', age: 3})-[:OWNS]->(:Cat {name: 'Tom'})")
        self.assertEqual("shared" in self.lines("count", "G")[0], budget == "0")
        self.done("branch", "create", "G", "agent")
        self.done("query", "G", "CREATE (:Dog)")
        for statement in (
            "CREATE INDEX since FOR ()-[r:LIKES]-() ON (r.since)",
            "MATCH (a)-->(c) DETACH DELETE c SET a.age = 'old', a._x = 1 "
            "CREATE (a)-[:KNOWS {w: 1}]->(:Person:Staff {mail: 'bo'})",
        ):
            self.done("query", "G", statement, "--branch", "agent")
        diff = ("diff", "G", "main", "agent", "--since-fork")
        rows = {row["caption"]: row for row in self.lines(*diff, "--keys")}
        changes = {
            ADA: "updated",
            BO: "inserted",
            f"{ADA}-[:KNOWS]->{BO}": "inserted",
            '(:Cat {name: "Tom"})': "deleted",
            ADA + '-[:OWNS]->(:Cat {name: "Tom"})': "deleted",
        }
        self.assertEqual({caption: row["change"] for caption, row in rows.items()}, changes)
        self.assertRegex(self.done(*diff, "--keys").out, r'"ada"}\) +(age, _x|_x, age)\n')
        ids = self.done("query", "G", "MATCH (a)-[r]->() RETURN elementId(a), elementId(r)", "--branch", "agent").out
        for caption in (ADA, f"{ADA}-[:KNOWS]->{BO}"):
            self.assertIn(rows[caption]["id"], ids)
        counts = {row["type"]: row for row in self.lines(*diff)}
        self.assertEqual((counts["Person_OWNS_Cat"]["deleted"], counts["index: since"]["schema"]), (1, "added"))
        inserted = {row["type"] for row in self.done("changes", "G").lines if row["change"] == "insert"}
        owns = "shared_shared_shared" if budget == "0" else "Person_OWNS_Cat"
        self.assertEqual(inserted, {"Person", "Cat", "Dog", owns})

        describe = ("describe", "G", "--branch", "agent")
        labels = {row["label"]: row for row in self.lines(*describe, "--by", "label") if row["rows"]}
        self.assertEqual({name: row["rows"] for name, row in labels.items()}, dict(Person=2, Staff=1, KNOWS=1))
        self.assertEqual(labels["Person"]["properties"], {"_x": "any", "age": "any", "mail": "string"})
        self.assertEqual([rule["on"] for rule in labels["Person"]["rules"]], [["mail"]])
        self.assertRegex(
            self.done(*describe).out, r":KNOWS +edges +1 +w int64 +\(:Person\)->\(:Person\), \(:Person\)->\(:St"
        )

        self.done("merge", "G", "main", "--into", "agent")
        self.assertEqual({row["caption"] for row in self.lines(*diff, "--keys")}, set(changes))
        self.done("merge", "G", "agent")
        self.assertEqual(self.lines(*diff), [])

    def test_a_label_has_only_the_properties_of_its_nodes(self) -> None:
        self.done("init", "G", "--open")
        self.done("query", "G", "CREATE (p:Entity {name: 'Ann', salary: 5}), (c:Entity {name: 'Oslo'})")
        self.done("query", "G", "MATCH (p {name: 'Ann'}), (c {name: 'Oslo'}) SET p:Person, c:City, c.name = 1")
        self.assertEqual(
            {row["label"]: row["properties"] for row in self.lines("describe", "G", "--by", "label")},
            {"City": {"name": "any"}, "Entity": {"name": "any", "salary": "int64"},
             "Person": {"name": "string", "salary": "int64"}},
        )

    def test_the_fork_may_be_on_a_third_branch(self) -> None:
        self.done("init", "G", "--open")
        for name in ("one", "two", "third"):
            self.done("branch", "create", "G", name)
            self.done("query", "G", "CREATE (:N)", "--branch", name)
        self.assertEqual(len(self.lines("diff", "G", "one", "two", "--since-fork", "--keys")), 1)
        for name in ("one", "two"):
            self.done("merge", "G", "third", "--into", name)
        self.assertEqual(len(self.lines("diff", "G", "one", "two", "--since-fork", "--keys")), 1)

    def test_types_of_their_own(self) -> None:
        self.review("64")

    def test_shared_types(self) -> None:
        self.review("0")


if __name__ == "__main__":
    main()
