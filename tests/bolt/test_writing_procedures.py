"""A procedure that writes is guarded, counted and checked for conflicts as a clause is."""

from typing import Any

import neo4j
from bolting import BoltTest
from neo4j.exceptions import ClientError, TransientError
from support.program import main

MERGE = "CALL apoc.merge.node(['A'], {k: 1}, {id: apoc.create.uuid()}) YIELD node RETURN node.id"


class WritingProcedures(BoltTest):
    def session(self, token: str, **settings: Any) -> Any:
        address = f"bolt://127.0.0.1:{self.port}"
        driver = neo4j.GraphDatabase.driver(address, auth=("neo4j", token), telemetry_disabled=True)
        self.addCleanup(driver.close)
        return driver.session(**settings)

    def test_guards_and_conflicts(self) -> None:
        self.host("G")
        with self.session("G-read") as reader, self.session("G-write", default_access_mode="READ") as reading:
            self.assertRaisesRegex(ClientError, "Security.Forbidden", reader.run, MERGE)
            self.assertRaisesRegex(ClientError, "AccessMode", reading.run, MERGE)
            for session in reader, reading:
                for call in "cypher.run($q)", "cypher.doIt($q)", "when(true, $q)", "periodic.iterate($q, 'RETURN 1')":
                    with self.assertRaisesRegex(ClientError, "Forbidden|AccessMode|a statement that writes"):
                        session.run("CALL apoc." + call, q="CREATE (a:A) RETURN a").consume()
            self.assertEqual(reader.run("CALL apoc.meta.stats()").value("nodeCount"), [0])
        with self.session("G-write") as first, self.session("G-write") as second:
            admin = self.enterContext(self.session("G-admin"))
            admin.run("CREATE INDEX kept FOR (b:B) ON (b.k)").consume()
            for change in "{}, {}", "{B: ['other']}, {}", "{}, {B: ['u']}, false":
                with self.assertRaisesRegex(ClientError, "Security.Forbidden"):
                    first.run(f"CALL apoc.schema.assert({change})").consume()
            with self.assertRaisesRegex(ClientError, "changes an index"):
                first.run("CALL apoc.cypher.doIt('DROP INDEX kept')").consume()
            admin.run("DROP INDEX kept").consume()
            self.assertEqual(first.run("EXPLAIN CALL apoc.schema.assert({}, {})").consume().query_type, "s")
            self.assertEqual(first.run("EXPLAIN " + MERGE).consume().query_type, "rw")
            first.run(MERGE.replace("1", "0")).consume()
            winner, loser = first.begin_transaction(), second.begin_transaction()
            ids = winner.run(MERGE).value()
            self.assertEqual(loser.run(MERGE).consume().counters.nodes_created, 1)
            winner.commit()
            self.assertRaises(TransientError, loser.commit)
            self.assertEqual(second.run(MERGE).value(), ids)
        self.end()
        both = self.done("query", "G", "CALL apoc.schema.assert({A: ['id']}, {A: ['k']})")
        self.assertIn("constraints added: 1, indexes added: 1;", both.err)


if __name__ == "__main__":
    main()
