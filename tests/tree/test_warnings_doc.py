#!/usr/bin/env python3
"""docs/reference/warnings.md ends with the table of ops/warning_codes.h. `--write` puts the current table there."""

import os
import pathlib
import re
import sys

ROOT = pathlib.Path(os.environ.get("SLUICE_SOURCE_DIR") or pathlib.Path(__file__).resolve().parents[2])
PAGE = ROOT / "docs/reference/warnings.md"
BACKTICKS = r"`\1`"
HEAD = "| Code | Risk | Meaning |\n|---|---|---|\n"


def main() -> int:
    source = (ROOT / "ops/warning_codes.h").read_text(encoding="utf-8")
    rows = re.findall(r'^    X\(\w+, "([a-z-]+)", (\w+), "([^"\\\n]+)"\)', source, re.M)
    if not rows or len({code for code, _, _ in rows}) != source.count("\n    X("):
        print("ops/warning_codes.h repeats a code, or a meaning has a quote or a backslash")
        return 1
    table = "".join(f"| `{code}` | {risk.lower()} | {re.sub('(--[a-z-]+)', BACKTICKS, meaning)} |\n"
                    for code, risk, meaning in rows)
    text, _, listed = PAGE.read_text(encoding="utf-8").partition(HEAD)
    if sys.argv[1:] == ["--write"]:
        PAGE.write_text(text + HEAD + table, encoding="utf-8")
    elif listed != table:
        print("docs/reference/warnings.md differs from ops/warning_codes.h: run this test with --write")
        return 1
    print(f"{len(rows)} warnings are documented")
    return 0


if __name__ == "__main__":
    sys.exit(main())
