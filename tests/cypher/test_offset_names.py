"""Java's names of offsets, such as GMT+2, are time zones."""

from support.program import ProgramTest, main


class OffsetNames(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.done("init", "G", "--open")

    def test_they_are_offsets_and_the_databases_names_stay(self) -> None:
        zones = {"GMT+2": "+02:00", "UTC+01:00": "+01:00", "UT-0330": "-03:30", "GMT-11": "-11:00", "UTC-0": "Z",
                 "GMT+0": "Z[GMT+0]", "GMT": "Z[GMT]", "Etc/GMT+2": "-02:00[Etc/GMT+2]"}
        for zone, expected in zones.items():
            forms = [f"'2026-01-01T12:00:01[{zone}]'", f"'2026-01-01T12:00:01{expected.split('[')[0]}[{zone}]'",
                     f"{{year: 2026, month: 1, day: 1, hour: 12, minute: 0, second: 1, timezone: '{zone}'}}"]
            query = f"UNWIND [{', '.join(forms)}] AS f RETURN toString(datetime(f)) AS t"
            self.assertEqual(self.done("query", "G", query).out.split()[1:], ["2026-01-01T12:00:01" + expected] * 3)

    def test_wrong_ones_are_refused(self) -> None:
        for zone, words in (("+01:00[GMT+2]", "not that of the time zone"), ("[GMT+19]", "is not a"),
                            ("[UTC+1:00]", "is not a"), ("[GMT+2", "is not a"), ("[GMTC+2]", "unknown time zone"),
                            ("[UTC+]", "unknown time zone")):
            self.assertIn(words, self.refused(4, "query", "G", f"RETURN datetime('2026-01-01T12:00{zone}')").err)


if __name__ == "__main__":
    main()
