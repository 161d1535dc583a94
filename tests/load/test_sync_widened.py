"""A sync's filter covers the right rows of a property that was widened after they were stored."""

from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice

VALUES = [None if i % 7 == 0 else i % 101 - 50 for i in range(2500)]  # more than two blocks
FILTERS = {
    "x >= -3": range(-3, 51),
    f"x in {tuple(range(-10, 20))}": range(-10, 20),  # long enough for a binary search
    "x = 1 or x = null": (1, None),
}


def schema(type: str) -> dict:
    return {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "x": type + "?"}}}}


class Widened(ProgramTest):
    def test_only_covered_rows_are_deleted(self) -> None:
        rows = self.write("p.csv", "id,x\n" + "".join(f"{i},{'' if x is None else x}\n" for i, x in enumerate(VALUES)))
        new = self.write("new.csv", "id,x\n-1,1\n")
        for narrow, wide in ("int32", "int64"), ("float32", "float64"), ("decimal(4,1)", "decimal(30,1)"):
            graph = self.enterContext(sluice.Graph.create(self.path(narrow[:3]), schema(narrow)))
            graph.load({"P": self.path(rows)})
            graph.apply_schema(schema(wide))
            for name, (where, covered) in zip("abc", FILTERS.items()):
                graph.load({"P": self.path(new)}, mode="sync", where=where, max_deleted="100%", branch=name,
                           create_branch=True)
                left = sorted(graph.to_arrow("P", branch=name)["id"].to_pylist())
                self.assertEqual(left, [-1] + [i for i, x in enumerate(VALUES) if x not in covered], (wide, where))


if __name__ == "__main__":
    main()
