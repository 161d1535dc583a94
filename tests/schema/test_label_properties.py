"""Dropping or renaming a property reaches the values that other types of its label hold."""

import json
import os
import signal
from typing import Any

from support.program import ProgramTest, main
from support.stored_text import files_holding

import support.package  # noqa: F401
import sluice

Row = dict[str, Any]
SPILLS = {"name": "string", "_extra": "json?"}
SCHEMA = {
    "open": True,
    "nodes": {
        "User": {"key": "name", "properties": {"name": "string", "phone": "string?", "fax": "string?"}},
        "Admin": {"labels": ["Admin", "User"], "key": "name", "properties": {**SPILLS, "desk": "string?"}},
        "Other": {"key": "name", "properties": SPILLS},
    },
    "edges": {
        "CALLS": {"from": "User", "to": "User", "properties": {"phone": "string?"}},
        "ADMIN_CALLS": {"label": "CALLS", "from": "Admin", "to": "User", "properties": {"_extra": "json?"}},
    },
}


class LabelProperties(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.graph = graph = self.enterContext(sluice.Graph.create(self.path("G"), SCHEMA))
        self.addCleanup(lambda: self.assertEqual(graph.verify()["problems"], []))
        graph.load({
            "User": [{"name": "u", "phone": "phone-of-user"}],
            "Admin": [{"name": "a", "_extra": {"phone": "phone-of-admin", "fax": 1}}],
            "Other": [{"name": "o", "_extra": {"phone": "other"}}, {"name": "p", "_extra": {"phone": "promoted"}}],
            "ADMIN_CALLS": [{"from": "a", "to": "u", "_extra": {"phone": "call"}}],
        })
        graph.query("MATCH (p {name: 'p'}) SET p:User")

    def values(self, name: str, branch: str = "main") -> Row:
        rows = self.graph.query(f"MATCH (n) WHERE n.{name} IS NOT NULL RETURN n.name, n.{name}", branch=branch)
        return {row[0]: row[1] for row in rows}

    def changed(self, type: str = "User", **new_names: str | None) -> Row:
        """The schema in which these properties are renamed, or with None dropped."""
        schema = self.graph.schema()
        properties = {**schema["nodes"], **schema["edges"]}[type]["properties"]
        for old in new_names:
            del properties[old]
        properties.update({new: {"type": "string?", "renamed_from": old} for old, new in new_names.items() if new})
        return schema

    def command(self, verb: str, schema: Row, *words: str) -> Any:
        return self.done("schema", verb, "G", self.write("schema.json", json.dumps(schema)),
                         "--allow=values-remain", *words)

    def has_bytes(self, text: bytes) -> bool:
        return bool(files_holding(self.path("G"), text))

    def test_a_drop_is_planned_confirmed_and_purged(self) -> None:
        schema = self.changed(phone=None)
        planned = self.command("plan", schema, "--json")
        self.assertEqual([(step["cost"], step["rows"]) for step in planned.document["steps"]], [("loses data", 3)])
        with self.assertRaisesRegex(sluice.SluiceError, "User.phone is dropped, with 3 values"):
            self.graph.apply_schema(schema)
        self.command("apply", schema, "--allow-data-loss")
        self.assertEqual((self.values("phone"), self.values("fax")), ({"o": "other"}, {"a": 1}))
        self.assertEqual(self.graph.query("MATCH ()-[r]->() RETURN r.phone").single()[0], "call")
        self.assertTrue(self.has_bytes(b"phone-of-admin"))
        self.graph.optimize(purge=True)
        self.graph.gc(keep=1)
        self.assertFalse(self.has_bytes(b"phone-of"))

    def test_a_value_that_is_written_meanwhile_is_dropped_too(self) -> None:
        words = "schema", "apply", "G", self.write("schema.json", json.dumps(self.changed(fax=None)))
        stop = {"SLUICE_FAILPOINT": "prepare.after_plan=stop@1", "SLUICE_NO_RESERVATIONS": "1"}
        change = self.start(*words, "--allow-data-loss", env=stop)
        stopped = self.stopped_process(change)
        self.graph.mutate([{"op": "update", "node": "Other", "key": "p", "set": {"_extra": {"fax": 2}}}])
        os.kill(stopped, signal.SIGCONT)
        self.assertEqual((self.finish(change).code, self.values("fax")), (0, {}))

    def test_a_relationship_type(self) -> None:
        self.graph.apply_schema(self.changed("CALLS", phone="line"))
        self.assertEqual(self.graph.query("MATCH ()-[r]->() RETURN properties(r)").single()[0], {"line": "call"})
        self.assertEqual(len(self.values("phone")), 4)

    def test_a_rename_and_a_drop_at_once(self) -> None:
        self.graph.apply_schema(self.changed(phone="line", fax=None), allow_data_loss=True)
        self.assertEqual(self.values("line"), {"u": "phone-of-user", "a": "phone-of-admin", "p": "promoted"})
        self.assertEqual((self.values("phone"), self.values("fax")), ({"o": "other"}, {}))

    def assert_refused(self, schema: Row, cause: str) -> None:
        with self.assertRaises(sluice.SluiceError) as raised:
            self.graph.apply_schema(schema, allow_data_loss=True)
        self.assertIn(cause, raised.exception.hint)

    def test_a_rename_is_refused_if_the_new_name_is_taken(self) -> None:
        self.graph.query("MATCH (a:Admin) SET a.desk = 'taken'")
        self.assert_refused(self.changed(phone="desk"), "cannot take the new name")

    def test_the_column_of_another_type_follows(self) -> None:
        self.graph.add_property("Admin", "phone", "string")
        self.graph.load({"Admin": [{"name": "b", "phone": "in-column"}]})
        self.graph.query("CREATE CONSTRAINT FOR (a:Admin) REQUIRE a.code IS UNIQUE")
        expected = {name: value for name, value in self.values("phone").items() if name != "o"}
        self.graph.apply_schema(self.changed(phone="line"))
        self.assertEqual((self.values("line"), self.values("phone")), (expected, {"o": "other"}))
        self.graph.apply_schema(self.changed(line=None), allow_data_loss=True)
        self.assertEqual(self.values("line"), {})
        self.assertNotIn("line", self.graph.schema()["nodes"]["Admin"]["properties"])

    def test_a_rename_may_be_applied_again(self) -> None:
        self.graph.add_property("Admin", "phone", "string")
        self.graph.load({"Admin": [{"name": "b", "phone": "in-column"}]})
        schema = self.changed(phone="line")
        self.graph.apply_schema(schema)
        self.assertEqual(self.command("plan", schema, "--json").document["steps"], [])
        self.graph.apply_schema(schema, allow_data_loss=True)
        self.assertEqual(self.values("line")["b"], "in-column")

    def test_a_drop_may_be_applied_again_and_the_older_file_adds_the_columns(self) -> None:
        self.graph.query("CREATE (:P {ssn: '1'}), (:P:Staff {ssn: '2'})")
        older, schema = self.graph.schema(), self.changed("P", ssn=None)
        self.graph.apply_schema(schema, allow_data_loss=True)
        self.assertEqual(self.command("plan", schema, "--json").document["steps"], [])
        self.graph.apply_schema(older)
        self.assertEqual(self.graph.schema(), older)

    def test_the_column_of_a_type_without_the_label_never_follows(self) -> None:
        """Another branch may have rows in it that lack the label."""
        self.graph.query("CREATE (:P {ssn: '1'}), (:Q {k: 2, ssn: '2'}), (:Q {k: 3})")
        self.graph.query("MATCH (n {k: 2}) SET n:P")
        self.assert_refused(self.changed("P", ssn="tax"), "also serves other labels")

    def test_the_column_of_a_type_that_stores_its_labels_follows(self) -> None:
        self.graph.query("CREATE (:P {name: 'x', ssn: '1'}), (:P:Staff {name: 'y', ssn: '2'})")
        self.graph.query("MATCH (n:Staff) SET n:Boss")
        self.graph.apply_schema(self.changed("P", ssn="tax"))
        self.assertEqual(self.values("tax"), {"x": "1", "y": "2"})

    def test_a_column_that_serves_other_labels_too_is_refused(self) -> None:
        self.graph.add_property("Other", "phone", "string")
        self.assert_refused(self.changed(phone=None), "also serves other labels")
        self.graph.query("MATCH (u:User) REMOVE u.phone")
        self.graph.apply_schema(self.changed(phone=None))
        self.assertEqual(self.values("phone"), {"o": "other"})

    def test_a_row_that_has_lost_the_label_keeps_its_value(self) -> None:
        self.graph.query("MATCH (u:User {name: 'u'}) REMOVE u:User")
        self.assert_refused(self.changed(phone=None), "no longer have")

    def test_the_column_of_another_edge_type_follows(self) -> None:
        self.graph.query("CREATE (a:P)-[:R {w: 'a'}]->(a), (a)-[:R {w: 'b'}]->(:Q), (a)-[:S {w: 'c'}]->(a)")
        self.graph.apply_schema(self.changed("P_R_P", w="u"))
        found = self.graph.query("MATCH (:P)-[r]->() RETURN properties(r) ORDER BY coalesce(r.u, r.w)")
        self.assertEqual([row[0] for row in found], [{"u": "a"}, {"u": "b"}, {"w": "c"}])

    def test_a_constraint_covers_the_renamed_values(self) -> None:
        self.graph.query("CREATE CONSTRAINT FOR (o:Other) REQUIRE o.line IS UNIQUE")
        self.graph.query("CREATE (:Other {name: 'q', line: 'promoted'}), (:Other {name: 'r', line: 5})")
        with self.assertRaises(sluice.SluiceError) as raised:
            self.graph.apply_schema(self.changed(phone="line"))
        self.assertEqual(raised.exception.code, "CONSTRAINT_UNIQUE")

    def test_a_merge_carries_it_and_a_revert_undoes_it(self) -> None:
        start = self.graph.log(limit=1)[0].commit
        before = self.values("phone")
        self.graph.create_branch("side")
        self.graph.apply_schema(self.changed(phone="line"), branch="side")
        self.graph.query("MATCH (a:Admin) SET a.desk = 'd'")
        self.graph.merge("side")
        self.assertEqual((self.values("phone"), self.values("desk")), ({"o": "other"}, {"a": "d"}))
        self.assertEqual(self.values("line"), {"u": "phone-of-user", "a": "phone-of-admin", "p": "promoted"})
        self.graph.revert(start)
        self.assertEqual((self.values("phone"), self.values("line")), (before, {}))

    def test_the_feed_has_the_rows_that_follow(self) -> None:
        start = self.graph.log(limit=1)[0].commit
        self.graph.apply_schema(self.changed(phone=None), allow_data_loss=True)
        changes = self.done("changes", "G", "--since", start, "--json").lines
        self.assertEqual(sorted(each["type"] for each in changes if each.get("change") == "update"), ["Admin", "Other"])


if __name__ == "__main__":
    main()
