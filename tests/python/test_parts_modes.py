"""Loads in parts that upsert, delete and skip bad rows do what one ordinary load of the same inputs does."""

import json
import os
import random
import uuid
from unittest import mock

from support.program import ProgramTest, main, seed_of_run
from support.s3 import S3Test, without_aws

import support.package  # noqa: F401
import sluice

SCHEMA = {
    "nodes": {
        "P": {"key": "id", "properties": {"id": "int64", "age": "int32", "mail": "string?"}, "unique": [["mail"]]}
    },
    "edges": {"K": {"from": "P", "to": "P", "key": [], "properties": {"w": "int64?"}}, "SAW": {"from": "P", "to": "P"}},
}


def outcome(load, *arguments, **options):
    rejects = []
    try:
        receipt = load(*arguments, rejects=rejects, **options)
    except sluice.SluiceError as error:
        return error.code
    return receipt.inserted, receipt.updated, receipt.deleted, [each.code for each in rejects]


class Modes:
    """Subclasses provide `location` and ROUNDS."""

    def create(self):
        self.graph = sluice.Graph.create(self.location, SCHEMA)
        self.addCleanup(self.graph.close)
        self.graph.load({"P": [{"id": i, "age": i, "mail": f"m{i}"} for i in range(6)], "K": [{"from": 0, "to": 1}]})

    def stage(self, load, parts, **flags):
        """Each part with a cache of its own, as on another machine."""
        results = []
        for number, data in enumerate(parts):
            with mock.patch.dict(os.environ, SLUICE_CACHE_DIR=self.path(uuid.uuid4().hex)):
                results.append(sluice.stage(self.graph.path, load.ticket, number, data, **flags))
        return results

    def commit(self, parts, rejects=None, detach=False, operation=None, **flags):
        with sluice.DistributedLoad(self.graph, len(parts), operation=operation) as load:
            return load.commit(self.stage(load, parts, **flags), rejects=rejects, detach=detach, **flags)

    def rows(self, branch=None):
        return [sorted(map(str, self.graph.to_arrow(name, branch=branch).to_pylist())) for name in "PK"]

    def test_parts_equal_one_load(self):
        r = random.Random(seed_of_run())

        def person(mode, bad):
            row = {"id": "x" if r.random() < bad else r.randrange(12)}
            more = {"age": r.randrange(99), "mail": r.choice((None, f"m{r.randrange(40)}"))}
            return row if mode == "delete" else {**row, **{k: v for k, v in more.items() if r.random() < 0.8}}

        def edge(mode):
            return {
                "from": r.randrange(4),
                "to": r.randrange(4),
                **({} if mode == "delete" or r.random() < 0.5 else {"w": r.randrange(9)}),
            }

        self.graph.create_branch("whole")
        for number in range(self.ROUNDS):
            mode = ("upsert", "delete", "insert", "upsert", "overwrite")[number % 5]
            flags = {"mode": mode, "on_error": ("skip", "fail")[number % 2], "detach": mode == "delete"}
            flags["allow"] = "file-empty"  # a load judges each input, and parts only all inputs of a type
            flags["compress"] = mode != "delete" and r.random() < 0.3
            bad, size = (0.15, 6) if flags["on_error"] == "skip" else (0.02, 1)
            people = [[person(mode, bad) for _ in range(r.randint(1, size))] for _ in range(2)]
            edges = [edge(mode) for _ in range(size)]
            found = outcome(self.commit, [{"P": people[0]}, {"P": people[1], "K": edges}], **flags)
            expected = outcome(self.graph.load, {"P": [*people], "K": edges}, branch="whole", **flags)
            if not (isinstance(found, str) and isinstance(expected, str)):  # of two faults, either may come first
                self.assertEqual(found, expected, flags)
            self.assertEqual(self.rows(), self.rows("whole"), flags)
        self.graph.gc()
        self.assertEqual(self.graph.verify()["problems"], [])


class Local(Modes, ProgramTest):
    ROUNDS = 200 if os.environ.get("SLUICE_LONG") else 10

    def setUp(self):
        super().setUp()
        self.location = self.path("g")
        self.create()

    def fails(self, code, text, function, *arguments, **options):
        with self.assertRaises(sluice.SluiceError) as caught:
            function(*arguments, **options)
        self.assertEqual(caught.exception.code, code, caught.exception)
        self.assertRegex(f"{caught.exception} {caught.exception.hint}", text)

    def test_faults_name_their_part_and_row(self):
        part = {"P": self.path(self.write("p.csv", "id,mail\nx,a\n1,m2\n20,b\n3,c\n"))}
        rejects, operation = [], str(uuid.uuid4())
        for _ in range(2):
            done = self.commit([part], mode="upsert", on_error="skip", rejects=rejects, operation=operation)
        self.assertEqual((done.updated, done.repeated), (1, True))
        self.assertEqual(
            [(each.input, each.line) for each in rejects], [(f"part 0: {part['P']}", n) for n in (2, 0, 0)]
        )
        self.assertEqual([each.text[:17] for each in rejects[1:]], ["row 2: column mai", "row 3: column age"])
        for most in 1, 2:
            self.fails(
                "CONSTRAINT_NULL",
                f"bad row number {most + 1}, ",
                self.commit,
                [part],
                mode="upsert",
                on_error="skip",
                max_errors=most,
            )
        self.fails(
            "CONSTRAINT_TYPE",
            "number 2 of the part",
            self.commit,
            [{"P": [{"id": "x", "age": 1}] * 2}],
            on_error="skip",
            max_errors=1,
        )
        self.fails(
            "CONSTRAINT_UNIQUE",
            "part 0: .*row 2: column mail",
            self.commit,
            [{"P": [{"id": 0}, {"id": 1, "mail": "m2"}]}],
            mode="upsert",
        )
        self.fails("CONSTRAINT_NULL", "row 2: column age", self.commit, [{"P": [{"id": 0}, {"id": 30}]}], mode="upsert")
        self.fails("CONSTRAINT_ENDPOINT", "row 1: .*detach", self.commit, [{"P": [{"id": 0}]}], mode="delete")

    def test_results_must_suit_the_commit_which_can_be_tried_again(self):
        with sluice.DistributedLoad(self.graph, 1) as load:
            first = self.stage(load, [{"P": [{"id": "x"}, {"id": 1, "mail": "m2"}]}], mode="upsert", on_error="skip")
            for mode in "insert", "delete":
                self.fails("USAGE", "another mode", load.commit, first, mode=mode, on_error="skip")
            self.fails("USAGE", "skipped bad rows", load.commit, first, mode="upsert")
            for change in {"absent": "AAAA"}, {"absent_bytes": "99999999999"}, {"bad": []}, {"bad": [{}]}:
                result = json.loads(first[0])
                result["carried"][0].update(change)
                self.fails("USAGE", "not the result", load.commit, [json.dumps(result)], mode="upsert", on_error="skip")
            self.fails("CONSTRAINT_UNIQUE", "row 2", load.commit, first, mode="upsert", on_error="skip", max_errors=1)
            load.commit(self.stage(load, [{"P": [{"id": 1, "age": 50}]}], mode="upsert"), mode="upsert")
        self.assertEqual((self.graph.get("P", 1)["age"], self.graph.get("P", 1)["mail"]), (50, "m1"))

    def test_edges_without_a_key_are_deleted_by_endpoints_or_row_ids(self):
        self.graph.load({"SAW": [{"from": 0, "to": to} for to in (1, 1, 2, 3, 4)]})
        ids = self.graph.to_arrow("SAW", columns=["_row_id"])["_row_id"].to_pylist()
        by_id, by_endpoints = {"SAW": [{"_row_id": ids[2]}]}, {"SAW": [{"from": 0, "to": 1}]}
        self.fails("USAGE", "use one way", self.commit, [by_id, by_endpoints], mode="delete")
        self.assertEqual(self.commit([by_id, {"SAW": [{"_row_id": ids[3]}]}], mode="delete").deleted, 2)
        self.fails("NOT_FOUND", "row 1: column _row_id", self.commit, [by_id], mode="delete")
        self.assertEqual(self.commit([by_endpoints], mode="delete").deleted, 2)
        self.assertEqual(self.graph.to_arrow("SAW")["to"].to_pylist(), [4])

    def test_dask(self):
        import dask
        import sluice.dask

        rejects, rows = [], dask.delayed(list)([{"id": 1, "age": 7}, {"id": "x"}])
        with dask.config.set(scheduler="synchronous"):
            done = sluice.dask.load(
                self.graph, {"P": [rows, dask.delayed(list)([])]}, mode="upsert", on_error="skip", rejects=rejects
            )
            self.assertEqual((done.updated, len(rejects)), (1, 1))
            self.assertEqual(sluice.dask.load(self.graph, {"P": [{"id": 0}]}, mode="delete", detach=True).deleted, 2)
        self.assertRaisesRegex(TypeError, "Graph.open", sluice.dask.load, self.location, {"P": rows})


class OnS3(Modes, S3Test):
    ROUNDS = 20 if os.environ.get("SLUICE_LONG") else 1

    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch.dict(os.environ, {**without_aws(os.environ), **self.environment}, clear=True))
        self.location = self.url("g")
        self.create()


if __name__ == "__main__":
    main()
