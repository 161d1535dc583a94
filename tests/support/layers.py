"""The layers in cmake/layers.txt, and which file may use which."""

from pathlib import Path

LINES = (Path(__file__).parents[2] / "cmake/layers.txt").read_text().splitlines()
MODULES = {name: rank for rank, line in enumerate(LINES) if line[:1].isalpha() for name in line.split()}
ORDERS = {
    line.split(":")[0].strip(): {name: rank for rank, name in enumerate(line.split()[1:])}
    for line in LINES
    if line.startswith(" ")
}


def split(path):
    parts = path.split("/")
    return parts[0], parts[1] if len(parts) > 2 else "."


def may_use(user, used):
    """Both are paths from the root. A subdirectory that its directory's order omits is a KeyError."""
    (top, sub), (used_top, used_sub) = split(user), split(used)
    if top != used_top:
        return MODULES[used_top] < MODULES[top]
    # The registry's header declares every adapter, so each adapter includes it.
    if sub == used_sub or top not in ORDERS or used.startswith("adapters/registry."):
        return True
    order = ORDERS[top]
    if "..." in order and not {sub, used_sub} <= order.keys():
        return True
    if sub not in order and used_sub not in order:
        return False
    return order[used_sub if used_sub in order else "*"] <= order[sub if sub in order else "*"]
