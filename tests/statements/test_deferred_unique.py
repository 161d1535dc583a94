"""Transactions that leave their unique checks to the commit."""

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice

SWAP = ("MATCH (u:U {name: 'Ann'}) SET u.mail = 'b'", "MATCH (u:U {name: 'Bo'}) SET u.mail = 'a'")
SCHEMA = {"open": True, "nodes": {"K": {"key": "id", "properties": {"id": "int64", "v": "int64?"}}}}
STORED = [("Ann", "a"), ("Bo", "b")]
SWAPPED = [("Ann", "b"), ("Bo", "a")]


class DeferredUnique(ProgramTest):
    def setUp(self):
        super().setUp()
        self.graph = self.enterContext(sluice.Graph.create(self.path("G"), SCHEMA))
        self.graph.query("CREATE CONSTRAINT FOR (u:U) REQUIRE u.mail IS UNIQUE")
        self.graph.query("CREATE (:U {name: 'Ann', mail: 'a'}), (:U {name: 'Bo', mail: 'b'}), (:K {id: 1, v: 1})")

    def users(self):
        return self.graph.query("MATCH (u:U) RETURN u.name, u.mail ORDER BY u.name").all()

    def deferring(self, *statements):
        tx = self.graph.transaction(defer_unique=True)
        for text in statements:
            tx.query(text)
        return tx

    def failure(self, call, *arguments):
        head = self.graph.log(limit=1)
        with self.assertRaises(sluice.SluiceError) as caught:
            call(*arguments)
        self.assertEqual((caught.exception.committed, self.graph.log(limit=1)), (False, head))
        return caught.exception

    def test_by_default_the_statement_fails_and_names_the_option(self):
        for text, code in ((SWAP[0], "CONSTRAINT_UNIQUE"), ("CREATE (:K {id: 1})", "KEY_CONFLICT")):
            error = self.failure(self.graph.transaction().query, text)
            self.assertEqual(error.code, code)
            self.assertIn("defer_unique", error.hint)
            self.assertNotIn("defer", self.failure(self.graph.query, text).hint)

    def test_values_are_swapped_and_both_holders_are_found_meanwhile(self):
        with self.deferring(SWAP[0]) as tx:
            holders = tx.query("MATCH (u:U {mail: 'b'}) RETURN u.name ORDER BY u.name").all()
            tx.query(SWAP[1])
        self.assertEqual((holders, self.users()), ([("Ann",), ("Bo",)], SWAPPED))

    def test_a_node_is_created_before_the_one_that_it_replaces_goes(self):
        self.deferring(
            "CREATE (:U {name: 'Cy', mail: 'a'}), (:U {name: 'Di', mail: 'b'}), (:K {id: 1, v: 2})",
            "MATCH (u:U {name: 'Ann'}), (k:K {v: 1}) DELETE u, k",
            "MATCH (u:U {name: 'Bo'}) REMOVE u:U",
        ).commit()
        self.assertEqual(self.users(), [("Cy", "a"), ("Di", "b")])
        self.assertEqual(self.graph.query("MATCH (k:K) RETURN k.id, k.v").all(), [(1, 2)])
        self.graph.verify()

    def test_a_duplicate_that_remains_fails_the_commit_also_on_a_newer_head(self):
        for statements, code in (
            ([SWAP[0]], "CONSTRAINT_UNIQUE"),
            (["CREATE (:U {mail: 'c'})", "CREATE (:U {mail: 'c'})"], "CONSTRAINT_UNIQUE"),
            (["CREATE (:Other {mail: 'a'})", "MATCH (o:Other) SET o:U"], "CONSTRAINT_UNIQUE"),
            (["CREATE (:U {name: 'Bo'})", "CREATE CONSTRAINT FOR (u:U) REQUIRE u.name IS UNIQUE"], "CONSTRAINT_UNIQUE"),
            (["CREATE (:K {id: 1})"], "KEY_CONFLICT"),
            (["CREATE (:K {id: 2})", "CREATE (:K {id: 2})"], "KEY_CONFLICT"),
        ):
            for head_moves in (False, True):
                with self.subTest(statements=statements, head_moves=head_moves):
                    tx = self.deferring(*statements)
                    if head_moves:
                        self.graph.query("CREATE (:Audit)")
                    self.assertEqual(self.failure(tx.commit).code, code)
        self.assertEqual(self.users(), STORED)

    def test_statements_that_run_again_still_defer(self):
        tx = self.deferring(*SWAP)
        self.graph.query("CREATE (:U {name: 'Cy', mail: 'c'})")
        tx.commit()
        self.assertEqual(self.users(), [*SWAPPED, ("Cy", "c")])

    def test_a_value_that_another_commit_takes_fails_the_commit(self):
        tx = self.deferring("CREATE (:U {name: 'Di', mail: 'c'})")
        self.graph.query("CREATE (:U {name: 'Cy', mail: 'c'})")
        self.assertEqual(self.failure(tx.commit).code, "CONSTRAINT_UNIQUE")

    def test_in_the_shell(self):
        for begin, statements, code, users in (
            (":begin", SWAP, 4, STORED),
            (":begin defer_unique", SWAP[:1], 4, STORED),
            (":begin defer_uniqe", SWAP, 2, STORED),
            (":begin defer_unique", SWAP, 0, SWAPPED),
        ):
            with open(self.path(self.write("script", f"{begin}\n{';'.join(statements)};\n:commit\n"))) as script:
                result = self.run_program("shell", "G", stdin=script)
            self.assertEqual((result.code, self.users()), (code, users), result.err)


if __name__ == "__main__":
    main()
