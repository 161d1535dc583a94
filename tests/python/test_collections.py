"""Collections and frames as parameters of statements, and elements as dicts."""

import pandas
import polars
import pyarrow
import support.package  # noqa: F401
import sluice
from support.program import ProgramTest, main


class Collections(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.graph = self.enterContext(sluice.Graph.create(self.path("G")))

    def echo(self, value: object) -> object:
        return self.graph.query("RETURN $x.y", {"x": {"y": value}}).all()[0][0]

    def test_collections_are_lists(self) -> None:
        for value in ({1}, frozenset([1]), range(1, 2), {1: 2}.keys(), {2: 1}.values(), pandas.Index([1])):
            self.assertEqual(self.echo(value), [1])
        for make in (pandas.Series, polars.Series, pyarrow.array):
            for items in ([1.5, None], ["a", None]):
                self.assertEqual(self.echo(make(items)), items)
        self.assertRaisesRegex(TypeError, "cannot be a parameter", self.echo, object())

    def test_frames_are_lists_of_maps(self) -> None:
        rows = [{"id": 2**60 + 1, "x": 0.5}, {"id": 2, "x": None}]
        frame = pandas.DataFrame(rows)
        for value in (frame, frame.set_index("id"), polars.DataFrame(rows), pyarrow.Table.from_pylist(rows)):
            self.assertEqual(self.echo(value), rows)
        self.assertRaisesRegex(ValueError, "two columns", self.echo, frame[["x", "x"]])

    def test_elements_convert_to_dicts(self) -> None:
        node, edge, empty = self.graph.query("CREATE (a {x: 1})-[r:R {y: 2}]->(b) RETURN a, r, b").all()[0]
        self.assertEqual((dict(node), dict(edge), dict(empty)), ({"x": 1}, {"y": 2}, {}))
        self.assertTrue(empty)
        self.assertEqual(list(pandas.Series([node, empty]) == node), [True, False])
        self.assertEqual(list(pandas.DataFrame({"n": [1, 2]}).replace({1: node})["n"]), [node, 2])


if __name__ == "__main__":
    main()
