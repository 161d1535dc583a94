#!/usr/bin/env python3
"""Every declaration, symbol, flag and Python signature of 0.6.0 and later releases still exists, unchanged."""

import json

from compat import interfaces
from compat.recording import Session, differences, releases
from support.program import main

RECORDED = [json.loads((release / "interface.json").read_text()) for release in releases("interface.json")]
# The changelog of 0.7.0 has the step for this.
STRICT_BY_DEFAULT = ".strict.default:"


class Interface(Session):
    def test_c_declarations_and_symbols(self):
        actual = interfaces.c_interface()
        for recorded in RECORDED:
            self.assertEqual(list(differences(recorded["c"], actual)), [])
        for name, members in actual["structs"].items():
            if name.startswith("sluice_") and name not in RECORDED[0]["c"]["structs"]:
                self.assertRegex(members, r"^\w+ \w*size\b", f"{name} must begin with a size member")

    def test_flags_are_accepted(self):
        self.refused(2, "load", "--no-such-flag", "--help")  # so --help does not hide an unknown flag
        for recorded in RECORDED:
            for command, flags in recorded["flags"].items():
                for long in {flag.startswith("--") for flag in flags}:  # apart, since -m repeats --message
                    chosen = " ".join(flag for flag in flags if flag.startswith("--") == long)
                    self.done(command, *chosen.split(), "--help")

    def test_python_signatures(self):
        actual = interfaces.python_interface(self.path("G"))
        for recorded in RECORDED:
            found = differences(recorded["python"], actual)
            self.assertEqual([line for line in found if STRICT_BY_DEFAULT not in line], [])
            for name, old in recorded["python"]["functions"].items():
                for parameter, entry in actual["functions"][name].items():
                    self.assertTrue(parameter in old or "default" in entry, f"{name}: new {parameter} needs a default")


if __name__ == "__main__":
    main()
