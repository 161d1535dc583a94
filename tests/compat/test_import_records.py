#!/usr/bin/env python3
"""The records of imports in the recordings. test_stored.py repeats their commands."""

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


if __name__ == "__main__":
    main()
