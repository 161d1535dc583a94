#!/usr/bin/env python3
"""The records of imports in the recordings. test_stored.py repeats their commands."""

import json

from compat.recording import RELEASES, Session
from support.program import main
from support.trees import members_of

# What the record has gained since 0.5.0. The last is a member of JSON as an endpoint.
MEMBERS = (b'"padded":true', b'"padded":false', b'"stated_delimiter":true', b'"stated_quote":true', b'"trim":true',
           b'"stated_no_header":true', b'"omit_dangling":true', b'"stated":true', b'"padded_columns":["text"]',
           b'"skipped_row":true', b'"skipped_word":', b'"odd_word":', b'"quoted":true', b'"quoted_nulls":true',
           b'"total":true', b'"names":', b'"name_order":', b'"from_column":"seller"')
# The rows of the later files of freeze_notes.py, with other separators and headings, and the columns in another order.
RESAVED = {
    "land.csv": "CODE;ID\nNO;7\nIT;8\n",
    "staff-2.csv": "Lands,Id,Born\nIT,1,03/04/2000\nNO,2,?\nNO,2,?\n",
    "knows-2.csv": "5;2;1\n",
    "things-2.csv": "KIND\tID\nA\t1\nB\t2\nB\t3\n",
    "roads-2.csv": "To;From\n1;2\n",
    "stops-2.csv": "TO|FROM\nc|b\n",
}


class ImportRecords(Session):  # type: ignore[misc]
    def test_each_new_member_is_recorded(self) -> None:
        files = members_of(RELEASES / "format-notes-2" / "graphs.tar.xz")
        log = b"".join(content for member, content in files if "/log/" in member.name)
        self.assertEqual([member for member in MEMBERS if member not in log], [])

    def test_a_record_of_0_5_0_fits_files_that_are_saved_in_another_way(self) -> None:
        self.unpack(RELEASES / "0.5.0" / "notes")
        night = ("import", "G", *RESAVED, "--as-before", "--mode", "sync")
        self.done(*night)
        expected = self.content()
        self.setUp()
        self.unpack(RELEASES / "0.5.0" / "notes")
        for name, text in RESAVED.items():
            self.write(name, text)
        self.done(*night, "--strict")
        self.assertEqual(self.content(), expected)
        self.assertEqual(self.rows("roads"), [{"from": 8, "to": 7}])

    def test_a_record_without_columns_shows_a_vanished_one(self) -> None:
        self.unpack(RELEASES / "0.6.0" / "notes")
        self.write("staff-2.csv", "id;lands\n1;IT\n2;NO\n")
        refusal = self.refused(4, "import", "G", "staff-2.csv", "--mode", "sync", "--evolve").err
        self.assertIn("values-removed", refusal)

    def test_a_repeat_of_0_6_0_is_known_by_its_properties(self) -> None:
        self.unpack(RELEASES / "0.6.0" / "unrecorded")
        self.write("one.csv", "id,x\n1,c\n")
        self.assertIn("reading-changed", self.refused(4, "import", "plain", "plain=one.csv", "--mode", "upsert").err)
        self.write("street.csv", "id,address\n1,c\n")
        for graph, mode in ("plain", "sync"), ("mixed", "sync"), ("street", "upsert"):
            self.done("import", graph, f"{graph}.csv", "--mode", mode)
        self.assertEqual(self.scan("plain", "plain"), [{"id": 1, "x": "a", "x_3": "b"}])
        self.assertEqual([edge["name"] for edge in self.scan("mixed", "R")], ["c"])

    def test_columns_that_0_6_0_has_shifted_are_repaired_by_a_sync(self) -> None:
        self.unpack(RELEASES / "0.6.0" / "unrecorded")
        night, repair = ("import", "labelled", "labelled.csv"), "--mode sync --evolve --allow reading-changed"
        self.assertIn(repair, self.refused(4, *night, "--mode", "upsert", "--evolve").err)
        for flags in repair, "--mode sync":
            self.done(*night, *flags.split())
            self.assertEqual(self.scan("labelled", "Q"), [{"id": 2, "x": None, "x_4": "d", "x_5": "e"}])

    def test_a_repeat_follows_a_renamed_property(self) -> None:
        for graph, start, row in ("plain", "id", "1"), ("labelled", "id,:LABEL", "1,P"):
            former, night = f"x_{start.count(',') + 3}", ("import", graph, "P.csv", "--mode", "upsert", "--evolve")
            self.write("P.csv", f"{start},x,x\n{row},a,b\n")
            self.done("import", graph, "P.csv")
            schema = self.done("schema", "show", graph).document
            properties = schema["nodes"]["P"]["properties"]
            del properties[former]
            properties["y"] = {"type": "string", "renamed_from": former}
            self.write("schema.json", json.dumps(schema))
            self.done("schema", "apply", graph, "schema.json")
            self.assertIn("has been renamed to y", self.refused(4, *night).err)
            for value in "cd":
                self.write("P.csv", f"{start},x,y\n{row},a,{value}\n")
                self.done(*night)
            self.write("P.csv", f"{start},x,x\n{row},a,b\n")
            self.assertIn("reading-changed", self.refused(4, *night).err)
            self.assertEqual(self.scan(graph, "P"), [{"id": 1, "x": "a", "y": "d"}])

    def scan(self, graph: str, name: str) -> list[dict[str, object]]:
        return list(self.done("scan", graph, name, "--json").lines)


if __name__ == "__main__":
    main()
