"""A host's copy, scrub, standby and quota with thin fragments."""

import os

import test_quota_maintenance as quotas
from support.program import main
from support.stored_text import may_hold, read_files
from support.thin import LONG, is_thin, list_fragments, list_thin
from test_scrub import ScrubTest


class Copies(ScrubTest):
    def holds_old_values(self, directory: str) -> bool:
        return may_hold(read_files(directory), "value 1999")

    def test_a_lender_is_copied_repaired_and_erased_everywhere(self) -> None:
        self.start_host(keep_seconds=0)
        [lender] = self.files("/fragments/")
        self.host.write("v.csv", "id,v\n" + "".join(f"{-key},{key:040}\n" for key in range(1, 2001)))
        for line in ("load t P=v.csv --mode upsert", "optimize t", "gc t --keep 1"):
            self.act(line)
        self.assertEqual([is_thin(self.get(key)) for key in self.files("/fragments/")], [False, True])
        self.check_repairs((os.path.basename(lender), True))
        standby = self.start_standby()
        self.wait("the standby has the lender", lambda: self.holds_old_values(standby.path("tenants")))
        self.act("optimize t --purge")
        self.act("gc t --keep 1")
        self.wait("the copy is erased", lambda: lender not in self.files("/fragments/"))
        self.wait("the standby is erased", lambda: not self.holds_old_values(standby.path("tenants")))
        self.act("load t P=p.csv --mode upsert")
        standby.run_host("promote")
        self.assertEqual(standby.ids("t", self.token), [*range(-2000, 0), 1])


class Quota(quotas.ManagedTest):
    begin = quotas.Maintenance.begin
    start_round = quotas.Maintenance.start_round
    await_round = quotas.Maintenance.await_round

    def test_an_update_is_charged_its_column_and_a_scheduled_rewrite_nothing(self) -> None:
        tenant = self.begin()
        for _ in range(5):
            tenant.load(200_000, no_compress=True)
        tenant.run("checkpoint", "create", "GRAPH", "loaded")
        with quotas.sluice.connect(self.url("t"), token=tenant.tokens["admin"]) as graph:
            graph.add_property("P", "n", "int64")
        before = tenant.measure_charge()
        tenant.graph.load({"P": [{"id": key, "n": 1} for key in range(tenant.rows)]}, mode="upsert")
        self.assertTrue(list_thin(str(tenant.directory)))
        self.start_round()
        self.await_round()
        tenant.run("gc", "GRAPH", "--keep", "1")
        self.assertGreater(list_fragments(str(tenant.directory))[-1].stat().st_size, 900_000)
        self.assertEqual(list_thin(str(tenant.directory)), [])
        self.assertLess(tenant.measure_charge(), before + 700_000)  # the feature starts new log segments


if not LONG:  # it waits a minute for the copies to delete their garbage
    del Copies

if __name__ == "__main__":
    main()
