"""What differs between clients: the structures of Bolt 4, the form of ids, and words that programs seek in errors."""

import struct

import neo4j
from bolting import FAILURE, HELLO, PULL, RECORD, RUN, SUCCESS, Bare, BoltTest, pack
from support.program import main

ROUTE = 0x66
NOON = 1782907200  # 2026-07-01T12:00Z
FIND = "MATCH %s WHERE %s(e) = $id RETURN e.n"


def packed_datetime(tag, seconds, zone):
    return b"\xb3" + tag + b"\xca" + struct.pack(">i", seconds) + b"\x05" + zone


class Dialects(BoltTest):
    def old_client(self, minor, **hello):
        client = Bare(self.port, bytes([0, 0, minor, 4]))
        self.addCleanup(client.close)
        tag, fields = client.ask(HELLO, {"credentials": "G-write", **hello})
        self.assertEqual((tag, b"patch_bolt" in fields), (SUCCESS, "patch_bolt" in hello))
        return client

    def packed_value(self, client, text, **parameters):
        self.assertEqual(client.ask(RUN, text, parameters, {})[0], SUCCESS)
        tag, row = client.ask(PULL, {"n": -1})
        self.assertEqual((tag, client.receive()[0]), (RECORD, SUCCESS))
        return row[1:]

    def session(self):
        driver = neo4j.GraphDatabase.driver(f"bolt://127.0.0.1:{self.port}", auth=("G", "G-write"))
        self.addCleanup(driver.close)
        session = driver.session()
        self.addCleanup(session.close)
        return session

    def test_bolt_4(self):
        self.host("G")
        client, patched = self.old_client(0), self.old_client(4, patch_bolt=b"\x91" + pack("utc"))
        node_id = self.packed_value(client, "CREATE (a:A)-[:R]->(a) RETURN id(a)")
        edge_id = self.packed_value(client, "MATCH ()-[r]->() RETURN id(r)")
        self.assertEqual(self.packed_value(client, "MATCH (a) RETURN a"), b"\xb3N" + node_id + b"\x91\x81A\xa0")
        self.assertEqual(self.packed_value(client, "MATCH ()-[r]->() RETURN r"),
                         b"\xb5R" + edge_id + 2 * node_id + b"\x81R\xa0")
        self.assertIn(b"\xb3r" + edge_id + b"\x81R\xa0\x92", self.packed_value(client, "MATCH p = ()-->() RETURN p"))
        for local_tag, utc_tag, zone in (b"F", b"I", b"\xc9\x1c\x20"), (b"f", b"i", b"\x8bEurope/Rome"):
            local, utc = packed_datetime(local_tag, NOON + 7200, zone), packed_datetime(utc_tag, NOON, zone)
            for given in local, utc:
                self.assertEqual(self.packed_value(client, "RETURN $at", at=given), local)
                self.assertEqual(self.packed_value(patched, "RETURN $at", at=given), utc)
        distant = b"\xb3F" + pack(86400 * 2**32) + b"\x00\x00"
        self.assertEqual(self.packed_value(client, "RETURN $at", at=distant), distant)
        self.assertIn(b"G/dev", self.old_client(3).ask(ROUTE, {}, b"\x90", "G/dev")[1])

    def test_refusals_of_bolt_4(self):
        self.host("G", host={"max_statement": "1M"})
        for hello in {}, {"credentials": "wrong"}, {"credentials": "G-write", "user_agent": "x" * 100_000}:
            client = Bare(self.port, bytes([0, 0, 4, 4]))
            self.addCleanup(client.close)
            self.assertEqual((client.ask(HELLO, hello)[0], client.receive()[0]), (FAILURE, None))
        distant = [b"\xb3" + tag + pack(seconds) + b"\x00" + pack(zone)
                   for seconds in (2**63 - 1, -2**63) for tag, zone in ((b"F", 0), (b"f", "Europe/Rome"))]
        for value in "x" * 2**20, *distant:
            self.assertEqual(self.old_client(4).ask(RUN, "RETURN $v", {"v": value}, {})[0], FAILURE, value[:20])

    def test_neo4j_ids(self):
        self.host("G", neo4j_ids=True)
        session = self.session()
        with session.begin_transaction() as transaction:
            node, edge = transaction.run("CREATE (a:A {n: 1})-[r:R {n: 1}]->(a) RETURN a, r").single()
            transaction.run("MATCH (a) WHERE elementId(a) = $id SET a.saved = elementId(a)", id=node.element_id)
            self.command("query", "G", "CREATE (:B)")  # the commit runs both statements again
        self.assertEqual(session.run("MATCH (a:A) RETURN a.saved").value(), [node.element_id])
        self.assertEqual(edge.start_node.element_id, node.element_id)
        for element, prefix, pattern in (node, "4", "(e)"), (edge, "5", "()-[e]->()"):
            native, number = element.element_id[2:].rsplit(":", 1)
            with self.assertWarns(DeprecationWarning):
                self.assertEqual(element.element_id, f"{prefix}:{native}:{element.id}")
            self.assertLess(int(number), 2**53)
            self.assertEqual(session.run(FIND % (pattern, "id"), id=float(number)).value(), [1])
            self.assertEqual(session.run(FIND % (pattern, "elementId"), id=element.element_id).value(), [1])
            for wrong in native, f"{prefix}:{native}", f"{prefix}:{native}:1", f"6:{native}:{number}", prefix + ":", "":
                self.assertEqual(session.run(FIND % (pattern, "elementId"), id=wrong).value(), [], wrong)
        for given in node.element_id, float(node.element_id.rsplit(":", 1)[1]):
            nested = session.run("CALL apoc.nodes.get([$id]) YIELD node RETURN node.n", id=given)
            self.assertEqual(nested.value(), [1])

    def test_a_failed_validation_ends_with_its_message(self):
        self.host("G")
        session = self.session()
        for call in "CALL apoc.util.validate", "RETURN apoc.util.validatePredicate":
            with self.assertRaises(neo4j.exceptions.ClientError) as caught:
                session.run(call + "(true, 'denied: %d', [7])").consume()
            self.assertEqual(caught.exception.code, "Neo.ClientError.Statement.ArgumentError")
            self.assertRegex(caught.exception.message,
                             r"^CONSTRAINT_TYPE: .*\(line 1, .* Caused by: java.lang.RuntimeException: denied: 7$")


if __name__ == "__main__":
    main()
