"""The layers in cmake/layers.txt, and which file may use which."""

import os
from pathlib import Path

LINES = (Path(__file__).parents[2] / "cmake/layers.txt").read_text().splitlines()
MODULES = {name: rank for rank, line in enumerate(LINES) if line[:1].isalpha() for name in line.split()}
ORDERS = {
    line.split(":")[0].strip(): {name: rank for rank, name in enumerate(line.split()[1:])}
    for line in LINES
    if line.startswith(" ")
}


def subdirectory(path, directory):
    first, slash, _ = path.removeprefix(directory + "/").partition("/")
    return first if slash else "."


def may_use(user, used):
    """Both are paths from the root. A subdirectory that its directory's order omits is a KeyError."""
    common = os.path.commonpath([os.path.dirname(user), os.path.dirname(used)])
    if not common:
        return MODULES[used.split("/")[0]] < MODULES[user.split("/")[0]]
    sub, used_sub = subdirectory(user, common), subdirectory(used, common)
    # The registry's header declares every adapter, so each adapter includes it.
    if sub == used_sub or common not in ORDERS or used.startswith("adapters/registry."):
        return True
    order = ORDERS[common]
    if "..." in order and not {sub, used_sub} <= order.keys():
        return True
    if sub not in order and used_sub not in order:
        return False
    return order[used_sub if used_sub in order else "*"] <= order[sub if sub in order else "*"]
