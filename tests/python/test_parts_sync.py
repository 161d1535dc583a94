"""A sync in parts does what one ordinary sync of the same inputs does, in the driver and on workers."""

import os
import random
import uuid
from unittest import mock

from support.program import ProgramTest, main, seed_of_run
from support.s3 import S3Test, without_aws

import support.package  # noqa: F401
import sluice

SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64", "day": "int32", "note": "string?", "tag": "string?"}}},
    "edges": {"SAW": {"from": "P", "to": "P"}},
}


def outcome(load, *arguments, **options):
    emptied = []
    try:
        receipt = load(*arguments, mode="sync", emptied=emptied, allow="values-removed", **options)
    except sluice.SluiceError as error:
        return error.code
    return receipt.inserted, receipt.updated, receipt.deleted, emptied


class Sync:
    """Subclasses provide ROUNDS."""

    def create(self, location):
        self.graph = sluice.Graph.create(location, SCHEMA)
        self.addCleanup(self.graph.close)
        self.graph.load({"P": [{"id": i, "day": i % 2, "note": "n", "tag": "t"} for i in range(6)]})

    def elsewhere(self, function, *arguments, **options):
        with mock.patch.dict(os.environ, SLUICE_CACHE_DIR=self.path(uuid.uuid4().hex)):
            return function(*arguments, **options)

    def machines(self, function, tasks):
        return [self.elsewhere(function, task) for task in tasks]

    def commit(self, parts, mode="sync", operation=None, **options):
        with sluice.DistributedLoad(self.graph, len(parts), operation=operation) as load:
            stage = (sluice.stage, self.graph.path, load.ticket)
            results = [self.elsewhere(*stage, number, data, mode=mode) for number, data in enumerate(parts)]
            return load.commit(results, mode=mode, **options)

    def csv(self, columns, rows):
        lines = [columns, *([row[name] for name in columns] for row in rows)]
        return self.path(
            self.write(uuid.uuid4().hex + ".csv", "".join(",".join(map(str, line)) + "\n" for line in lines))
        )

    def test_parts_equal_one_sync(self):
        r = random.Random(seed_of_run())

        def rows(branch):
            tables = (self.graph.to_arrow(name, branch=branch).to_pylist() for name in ("P", "SAW"))
            return [sorted(str({k: v for k, v in row.items() if k != "_row_id"}) for row in table) for table in tables]

        self.graph.create_branch("whole")
        for number in range(self.ROUNDS):
            options = {"detach": r.random() < 0.8, "keep": r.choice((None, "note", ["P.note", "tag"]))}
            options.update(max_deleted=r.choice((None, None, 3, "90%")), where="day = 1" if number % 3 == 2 else None)
            ids = r.sample(range(1, 12, 2) if options["where"] else range(12), 6)
            people = [{"id": i, "day": i % 2, "note": r.choice("ab"), "tag": r.choice("cd")} for i in ids]
            files = [
                self.csv(["id", "day", *r.sample(["note", "tag"], r.randrange(3))], people[i::2]) for i in range(2)
            ]
            pairs = [{"from": r.choice(ids), "to": r.choice(ids)} for _ in range(3)]
            edges = {} if options["where"] else {"SAW": self.csv(["from", "to"], pairs)}
            parts = [{"P": files[0]}, {"P": files[1], **edges}]
            found = outcome(self.commit, parts, map=None if number % 4 == 3 else self.machines, index=True, **options)
            self.assertEqual(found, outcome(self.graph.load, {"P": files, **edges}, branch="whole", **options), options)
            self.assertEqual(rows("main"), rows("whole"), options)
        self.graph.gc()
        self.assertEqual(self.graph.verify()["problems"], [])


class Local(Sync, ProgramTest):
    ROUNDS = 200 if os.environ.get("SLUICE_LONG") else 8

    def setUp(self):
        super().setUp()
        self.create(self.path("g"))

    def test_guards(self):
        empty, one = ({"P": self.csv(["id", "day"], rows)} for rows in ([], [{"id": 0, "day": 0}]))
        for text, parts, options in (
            ("has no rows, and the sync would delete 6 rows", [empty, empty], {}),
            ("would delete 5 rows, but .* allows 4", [one], {"max_deleted": 4}),
            ("part 1: .*row 1: the row does not match", [empty, one], {"where": "day = 1"}),
            ("no synced type has this property", [one], {"keep": "nothing"}),
            ("requires mode='sync'", [one], {"mode": "upsert", "where": "day = 1"}),
            ("takes no on_error='skip'", [one], {"on_error": "skip"}),
        ):
            self.assertRaisesRegex(sluice.SluiceError, text, self.commit, parts, map=map, **options)
        self.assertEqual(self.commit([empty, one], map=map, emptied=[]).deleted, 5)

    def test_the_options_identify_the_request(self):
        parts, operation = [{"P": self.csv(["id", "day"], [{"id": 1, "day": 1}])}], str(uuid.uuid4())
        options = {"where": "day = 1", "max_deleted": 5, "keep": ["note", "tag"]}
        receipts = [self.commit(parts, operation=operation, **options) for _ in range(2)]
        self.assertEqual([(each.deleted, each.repeated) for each in receipts], [(2, False), (2, True)])
        for name in options:
            other = outcome(self.commit, parts, operation=operation, **{**options, name: None})
            self.assertEqual(other, "IDEMPOTENCY_CONFLICT", name)

    def test_a_vanished_column_is_refused_until_it_is_kept(self):
        def part(*columns, day=0):
            return [{"P": self.csv(columns, [{"id": i, "day": day, "note": "n", "tag": "t"} for i in range(6)])}]

        self.graph.load(part("id", "day", "note", "tag")[0], mode="sync")
        self.assertRaisesRegex(sluice.SluiceError, "lacks P.tag", self.commit, part("id", "day", "note"))
        self.commit(part("id", "day", "note", day=1), keep="tag")
        self.commit(part("id", "day", "note", day=2))
        self.assertRaisesRegex(sluice.SluiceError, "lacks P.note", self.commit, part("id", "day"))
        self.assertEqual(self.graph.to_arrow("P")["tag"].to_pylist(), ["t"] * 6)

    def test_a_part_without_a_member_clears_only_one_value(self):
        def parts(name, *valued):
            rows = [{"id": i, "day": 0} | ({"note": "n"} if i in valued else {}) for i in range(12)]
            return [{name: rows[:6]}, {name: rows[6:]}]

        self.graph = sluice.Graph.create(self.path("two"), {"nodes": {
            "P": SCHEMA["nodes"]["P"], "Keyless": {"properties": SCHEMA["nodes"]["P"]["properties"]}}})
        self.addCleanup(self.graph.close)
        for name in "P", "Keyless":
            self.commit(parts(name, 0, 6, 7))
            with self.assertRaisesRegex(sluice.SluiceError, f"lacks {name}.note"):
                self.commit(parts(name, 0), map=self.machines)
            self.commit(parts(name, 0, 6))
            self.commit(parts(name, 0), map=self.machines)
            self.assertEqual(self.graph.to_arrow(name)["note"].null_count, 11)

    def test_dask(self):
        import dask.bag
        import sluice.dask

        rows = dask.bag.from_sequence([{"id": i, "day": 1} for i in range(4)], npartitions=2).filter(
            lambda row: row["id"] == 3
        )
        found = outcome(sluice.dask.load, self.graph, {"P": rows}, where="day = 1", keep="note", client="synchronous")
        self.assertEqual(found, (0, 1, 2, ["P.tag"]))


class OnS3(Sync, S3Test):
    ROUNDS = 30 if os.environ.get("SLUICE_LONG") else 1

    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch.dict(os.environ, {**without_aws(os.environ), **self.environment}, clear=True))
        self.create(self.url("g"))


if __name__ == "__main__":
    main()
