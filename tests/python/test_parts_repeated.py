"""A load in parts is recognized under its operation id in any order of rows and any division into parts."""

import json
import unittest.mock
import uuid

from support.program import ProgramTest, main

import support.package  # noqa: F401
import pyarrow
import sluice

SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64", "a": "string?", "b": "string?", "v": "list<float64>?"}}},
    "edges": {"SAW": {"from": "P", "to": "P"}},
}
COLUMNS = pyarrow.schema({"id": "int64", "a": "string", "b": "string", "v": pyarrow.list_(pyarrow.float64())})
ROWS = [{"id": i, "a": "x" * i, "b": None, "v": [i, 0.5]} for i in range(4)]


class Repeated:
    """Subclasses provide PREFIX, which makes a name a label."""

    def setUp(self):
        super().setUp()
        self.graph = sluice.Graph.create(self.path("g"), SCHEMA)
        self.addCleanup(self.graph.close)
        self.operation = str(uuid.uuid4())

    def stage(self, load, parts, name="P", **flags):
        return [sluice.stage(self.graph.path, load.ticket, number, {self.PREFIX + name: rows}, **flags)
                for number, rows in enumerate(parts)]

    def commit(self, *parts, name="P", branch=None, **flags):
        with sluice.DistributedLoad(self.graph, len(parts), branch=branch, operation=self.operation) as load:
            return load.commit(self.stage(load, parts, name, **flags), **flags)

    def conflicts(self, *parts, **options):
        with self.assertRaises(sluice.SluiceError) as caught:
            self.commit(*parts, **options)
        self.assertEqual(caught.exception.code, "IDEMPOTENCY_CONFLICT", parts)

    def as_table(self, rows):
        return pyarrow.Table.from_pylist(rows, COLUMNS)

    def as_file(self, text, suffix=".csv"):
        return self.path(self.write(uuid.uuid4().hex + suffix, text))

    def as_csv(self, rows):
        quoted = [[row["id"], *("" if row[name] is None else f'"{row[name]}"' for name in "abv")] for row in rows]
        return self.as_file("\n".join(["id,a,b,v", *(",".join(map(str, row)) for row in quoted)]))

    def test_only_the_same_rows_are_a_repetition(self):
        changes = ({"a": None}, {"b": ""}, {"a": None, "b": ""}, {"v": [0.5, 0]}, {"v": [0]}, {"id": 9})
        swapped = [{**ROWS[0], "a": "x"}, {**ROWS[1], "a": ""}, *ROWS[2:]]
        for number, form in enumerate((list, self.as_table, self.as_csv)):
            self.graph.create_branch(branch := f"b{number}")
            first = self.commit(form(ROWS[:2]), form(ROWS[2:]), branch=branch)
            for parts in ([ROWS[::-1]], [[ROWS[2]], [ROWS[3], ROWS[0]], [ROWS[1]]]):
                again = self.commit(*map(form, parts), self.as_table([]), branch=branch)
                self.assertEqual((again.repeated, again.commit, again.inserted), (True, first.commit, 4))
            for rows in (ROWS[1:], swapped, *([{**ROWS[0], **change}, *ROWS[1:]] for change in changes)):
                self.conflicts(form(rows), branch=branch)
            self.conflicts(form(ROWS), branch=branch, mode="upsert")

    def test_equal_rows_count_and_so_do_the_names_of_columns(self):
        self.graph.load({"P": ROWS})
        self.commit(self.as_file("from,to\n0,1\n2,3\n"), name="SAW")
        self.conflicts(self.as_file("from,to\n0,1\n2,3\n2,3\n2,3\n"), name="SAW")
        self.conflicts(self.as_file("to,from\n0,1\n2,3\n"), name="SAW")
        self.assertTrue(self.commit(self.as_file("from,to\r\n2,3\r\n0,1"), name="SAW").repeated)
        self.assertEqual(self.graph.count("SAW"), 2)

    def test_the_first_order_of_duplicates_stands(self):
        rows = [{"id": 1, "a": "early"}, {"id": 1, "a": "late"}, {"id": "bad"}]
        self.commit(rows, mode="upsert", on_error="skip")
        self.graph.add_property("P", "added", "int64", default=1)
        self.assertTrue(self.commit(rows[::-1], mode="upsert", on_error="skip").repeated)
        self.assertEqual(self.graph.get("P", 1)["a"], "late")

    def test_a_receipt_without_a_sum_of_rows_is_recognized_in_its_own_order(self):
        """As a receipt that release 0.4.0 has stored."""
        def without_sums(*arguments, **flags):
            result = json.loads(stage(*arguments, **flags))
            del result["rows"]
            return json.dumps(result)

        stage = sluice.stage
        with unittest.mock.patch("sluice.stage", without_sums):
            self.commit(ROWS)
        self.assertTrue(self.commit(ROWS).repeated)
        self.conflicts(ROWS[::-1])
        self.operation = str(uuid.uuid4())
        self.commit([{"id": 7}])
        with unittest.mock.patch("sluice.stage", without_sums):
            self.assertTrue(self.commit([{"id": 7}]).repeated)


class ByType(Repeated, ProgramTest):
    PREFIX = ""

    def test_the_digests_of_a_part_never_change(self):
        """Receipts store them. Release 0.4.0 gives the same for the bytes."""
        with sluice.DistributedLoad(self.graph, 3, operation=self.operation) as load:
            results = [json.loads(each) for each in self.stage(load, (ROWS, self.as_table(ROWS), self.as_csv(ROWS)))]
        sums = [each["rows"][:16] for each in results]
        self.assertEqual(sums, ["b23f00e050ce7e53", "b4153fb52f603333", "558e01c7a802ba0c"])
        self.assertEqual(results[2]["digest"][:16], "7852ff9c9b2339c3")

    def test_a_load_that_commits_in_another_order_meanwhile(self):
        def overtake(function, tasks):
            if not firsts:
                with sluice.Graph.open(self.graph.path) as graph, \
                        sluice.DistributedLoad(graph, 1, operation=self.operation) as other:
                    firsts.append(other.commit(self.stage(other, [ROWS[::-1]])))
            return map(function, tasks)

        firsts = []
        with sluice.DistributedLoad(self.graph, 1, operation=self.operation) as load:
            again = load.commit(self.stage(load, [ROWS]), map=overtake)
        self.assertEqual((again.repeated, again.commit), (True, firsts[0].commit))


class ByLabel(Repeated, ProgramTest):
    PREFIX = ":"

    def test_the_lines_of_one_json_document_keep_their_order(self):
        text = '[\n{"id": 1,\n"a": "%s"},\n{"id": 2,\n"a": "%s"},\n{"id": 3}]\n'
        self.assertEqual(self.commit(self.as_file(text % ("x", "y"), ".json")).inserted, 3)
        self.conflicts(self.as_file(text % ("y", "x"), ".json"))


if __name__ == "__main__":
    main()
