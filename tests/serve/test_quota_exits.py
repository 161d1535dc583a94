#!/usr/bin/env python3
"""Whatever has filled a tenant's quota, the tenant can get below it."""

import itertools
import re
from collections.abc import Callable

from managed import ManagedTest, sluice
from support.program import main
from support.seeds import noise_text

ROW = 100000  # bytes
SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "n": "int64?", "v": "string?"}}}}


class QuotaExits(ManagedTest):
    real_time = True  # it observes maintenance as the host schedules it

    def setUp(self) -> None:
        super().setUp()
        self.manage(defaults={"quota": "8M"})
        self.numbers = itertools.count()

    def create(self, **settings: object) -> None:
        self.name = f"t{next(self.numbers)}"
        self.operator.create(self.name, SCHEMA, **settings)
        self.tokens = {role: self.operator.grant(self.name, role, role=role)["token"] for role in ("write", "admin")}
        self.writer, self.admin = (sluice.connect(self.url(self.name), token=token) for token in self.tokens.values())
        self.addCleanup(self.writer.close)
        self.addCleanup(self.admin.close)

    def run_as(self, role: str, line: str) -> None:
        self.command(*line.replace("GRAPH", self.url(self.name)).split(), env={"SLUICE_TOKEN": self.tokens[role]})

    def write_rows(self, count: int) -> str:
        return self.write("rows.csv", "id,v\n" + "".join(f"{key},{noise_text(ROW)}\n" for key in range(count)))

    def overfill(self, prepare: Callable[[], object] = dict, **settings: object) -> None:
        """A new tenant whose rows exceed the quota."""
        self.create(quota=False, **settings)
        self.run_as("write", "load GRAPH P=rows.csv")
        prepare()
        self.operator.update(self.name, quota=None)
        self.assertFalse(self.can_write())

    def add_row(self) -> None:
        self.writer.query("CREATE (:P {id: $id})", {"id": 1000 + next(self.numbers)})

    def update_row(self, _: int) -> None:
        self.writer.query("MERGE (p:P {id: 1}) SET p.v = $v", {"v": noise_text(20000)})

    def can_write(self) -> bool:
        try:
            self.add_row()
        except sluice.SluiceError as error:
            self.assertEqual(error.code, "QUOTA")
            self.hint = error.hint
            return False
        return True

    def follow_hint(self) -> None:
        for line in re.findall(r"`sluice ([^`]+)`", self.hint):
            self.run_as("admin", line)
        self.add_row()

    def fill_by(self, step: Callable[[int], object]) -> None:
        self.hint = self.fails("QUOTA", lambda: [step(number) for number in range(1000)]).hint

    def delete_in_transaction(self) -> None:
        with self.writer.transaction() as transaction:
            transaction.query("MATCH (p:P) WHERE p.id >= 5 DELETE p")

    def test_every_way_to_delete_works_at_the_quota(self) -> None:
        self.write_rows(90)
        self.write("keys.csv", "id\n" + "".join(f"{key}\n" for key in range(5, 90)))
        self.write("one.csv", "id,v\n1,x\n")
        self.write("deletes.jsonl", "".join(f'{{"op":"delete","node":"P","key":{key}}}\n' for key in range(5, 90)))
        self.write("narrow.json", {"nodes": {"P": {"key": "id", "properties": {"id": "int64"}}}})
        ways = {
            "statement": lambda: self.writer.query("MATCH (p:P) WHERE p.id >= 5 DETACH DELETE p"),
            "transaction": self.delete_in_transaction,
            "property": lambda: self.writer.query("MATCH (p:P) REMOVE p.v"),
            "mutation": lambda: self.run_as("write", "mutate GRAPH deletes.jsonl"),
            "load": lambda: self.run_as("write", "load GRAPH P=keys.csv --mode delete"),
            "overwrite": lambda: self.run_as("write", "load GRAPH P=one.csv --mode overwrite"),
            "sync": lambda: self.run_as("write", "load GRAPH P=one.csv --mode sync --max-deleted 100%"),
            "revert": lambda: self.run_as("write", "revert GRAPH --to empty"),
            "schema": lambda: self.run_as("admin", "schema apply GRAPH narrow.json --allow-data-loss"),
        }
        for name, delete in ways.items():
            with self.subTest(name):
                self.overfill(lambda: self.run_as("write", "checkpoint create GRAPH empty --at 1"))
                delete()
                self.follow_hint()

    def test_indexes_branches_and_checkpoints_can_be_dropped(self) -> None:
        def hold_rows() -> None:
            self.admin.query("CREATE INDEX by_n FOR (p:P) ON (p.n)")
            self.run_as("write", "checkpoint create GRAPH kept")
            self.writer.create_branch("other")
            self.writer.query("MATCH (p:P) DELETE p")

        self.write_rows(90)
        self.overfill(hold_rows)
        self.admin.query("/* unused */ drop INDEX by_n")
        self.fails("QUOTA", self.admin.query, "CREATE INDEX by_n FOR (p:P) ON (p.n)")
        self.run_as("write", "checkpoint delete GRAPH kept")
        self.writer.delete_branch("other")
        self.follow_hint()

    def test_the_hint_frees_a_log_of_small_writes(self) -> None:
        self.create()
        self.fill_by(self.update_row)
        self.follow_hint()

    def test_a_direct_writer_cannot_lock_the_tenant_out(self) -> None:
        self.create()
        self.add_row()
        with sluice.Graph.open(self.path("tenants/" + self.operator.show(self.name)["entry"])) as direct:
            direct.load({"P": self.path(self.write_rows(180))})
        self.clock.skip(20)  # the last measurement is no longer trusted
        self.assertFalse(self.can_write())
        self.run_as("admin", "gc GRAPH --keep 1")
        # An overwrite can add rows. If gc raised its limit too, the tenant could grow without bound.
        self.fails("QUOTA", lambda: self.writer.load({"P": self.path(self.write_rows(1))}, mode="overwrite"))
        self.writer.query("MATCH (p:P) WHERE p.id >= 5 DELETE p")
        self.follow_hint()

    def await_room(self) -> None:
        def retry() -> bool:
            if not self.graph_status(self.name)["running"]:
                self.clock.skip(2)
            return self.can_write()

        self.until("the host makes room", retry, pause=0.1)

    def test_a_writer_needs_no_admin_under_a_retention(self) -> None:
        """Neither the schedule nor these thresholds would ever be reached."""
        maintenance = {"every_seconds": 86400, "optimize": {"dead_bytes": "1G"}, "gc": {"bytes": "1G"}}
        self.write_rows(90)
        self.overfill(retention={"keep": 1}, maintenance=maintenance)
        self.writer.query("MATCH (p:P) WHERE p.id >= 5 DELETE p")
        self.await_room()

    def test_a_retention_frees_a_log_that_fills_the_quota(self) -> None:
        self.create(maintenance=False, retention={"keep": 1})
        self.fill_by(self.update_row)
        self.operator.update(self.name, maintenance={"optimize": {"fragments": 64}})
        self.await_room()

    def test_deleted_branches_are_freed_without_any_setting(self) -> None:
        self.create()
        self.fill_by(lambda number: self.writer.create_branch(f"b{number}"))
        for branch in self.writer.branches():
            if branch.name != "main":
                self.writer.delete_branch(branch.name)
        self.await_room()


if __name__ == "__main__":
    main()
