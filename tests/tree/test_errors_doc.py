#!/usr/bin/env python3
"""docs/reference/errors.md has a row for every code of include/sluice/error.h, in its order, and says the same of it.

It also lists the reasons of platform/reason.h.
"""

import os
import re
import sys

ROOT = os.environ.get("SLUICE_SOURCE_DIR") or os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))


def main():
    with open(os.path.join(ROOT, "include/sluice/error.h"), encoding="utf-8") as file:
        codes = re.findall(r"^\s*X\((\w+), (\d+), (true|false), (\w+)\)", file.read(), re.M)
    with open(os.path.join(ROOT, "docs/reference/errors.md"), encoding="utf-8") as file:
        page = file.read()
    rows = re.findall(r"^\| `(\w+)` \| (\d+) \| (yes|no) \| (\w+) \| (\S.+) \|$", page, re.M)
    wanted = [(code, status, "yes" if retryable == "true" else "no", action.lower()) for code, status, retryable, action in codes]
    told = [row[:4] for row in rows]
    wrong = [row for row in wanted if row not in told] + [row for row in told if row not in wanted]
    if len(codes) < 30 or wrong or wanted != told:
        print("docs/reference/errors.md and include/sluice/error.h differ: %s" % (wrong or "in their order"))
        return 1
    with open(os.path.join(ROOT, "platform/reason.h"), encoding="utf-8") as file:
        reasons = re.findall(r'^\s*X\(\w+, "(\w+)"\)', file.read(), re.M)
    listed = re.findall(r"^\| `(\w+)` \| \S", page.partition("\n## Reasons\n")[2].partition("\n## ")[0], re.M)
    if not reasons or reasons != listed:
        print("docs/reference/errors.md and platform/reason.h differ: %s" % (set(reasons) ^ set(listed) or "in their order"))
        return 1
    print("%d codes and %d reasons are documented" % (len(codes), len(reasons)))
    return 0


if __name__ == "__main__":
    sys.exit(main())
