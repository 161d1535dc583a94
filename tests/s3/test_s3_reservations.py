"""Reservations on an object store, where they are part of ROOT and no kernel frees them."""

import signal
import time
import uuid

from coord.reservations import ALL_OF_P, LASTING, ReservationCases, update
from support.program import main
from support.s3 import S3Test


class OnObjectStore(ReservationCases, S3Test):
    def setUp(self):
        super().setUp()
        self.fill(self.url("g"))

    def test_the_reservation_of_a_dead_owner_expires(self):
        self.kill_after_reserving("query", self.graph, ALL_OF_P, SLUICE_TEST_EXPIRY="200")
        self.change(update("P", 1, 7))
        self.assertEqual(self.values("P"), {0: 1, 1: 7, 2: 0})

    def test_a_kill_in_a_renewal_costs_one_term(self):
        failpoints = "prepare.after_plan=stop,reservation.after_take=stop,bucket.after_swap=killpool@2"
        began = time.monotonic()
        statement = self.reserved("query", self.graph, ALL_OF_P,
                                  env={**LASTING, "SLUICE_TEST_TERM": "0", "SLUICE_FAILPOINT": failpoints})
        time.sleep(time.monotonic() - began)  # longer than any gap so far, so the second swap is a renewal
        self.step(statement)
        self.assertEqual(self.finish(statement).code, -signal.SIGKILL)
        self.change(update("P", 1, 7))
        self.assertEqual(self.values("P"), {0: 1, 1: 7, 2: 0})

    def test_the_next_writer_downloads_only_the_fragment_of_its_row(self):
        """The owner dies after five swaps: its lease, reservation, commit, list and release."""
        for value in (0, 8):
            self.write(f"{value}.csv", "id,n\n" + "".join(f"{key},{value}\n" for key in range(60000)))
        self.command("load", self.graph, "P=0.csv", "--mode", "overwrite")
        proxy = self.use_proxy()
        env = {**LASTING, "SLUICE_TEST_SLICE": "10000", "SLUICE_FAILPOINT":
               "prepare.after_plan=stop,summary.before_publish=stop,bucket.after_swap=killpool@5"}
        upsert = self.reserved("load", self.graph, "P=8.csv", "--mode", "upsert", env=env)
        self.assertEqual(self.values("P")[0], 8)
        self.must_wait("MATCH (p:P {id: 1}) SET p.n = 7")
        self.step(upsert)
        self.assertEqual(self.finish(upsert).code, -signal.SIGKILL)
        proxy.requests.clear()
        self.command(*self.mutation(update("P", 1, 7)), env={"SLUICE_CACHE_DIR": self.path("cold")})
        self.assertEqual(len({request.key for request in proxy.requests if request.key.endswith(".arrow")}), 1)
        self.clean(self.graph)

    def test_a_retry_takes_it_over(self):
        words = ("query", self.graph, ALL_OF_P, "--op-id", str(uuid.uuid4()))
        self.kill_after_reserving(*words)
        self.must_wait("MATCH (p:P {id: 1}) SET p.n = 7")
        self.command("gc", self.graph)
        self.command("backup", self.graph, "copy")
        self.clean("copy")
        self.command(*words)
        self.change(update("P", 1, 7))
        self.assertEqual(self.values("P"), {0: 11, 1: 7, 2: 10})

    def test_a_write_that_planned_before_it_finds_it_at_its_swap(self):
        statement = self.planned("query", self.graph, ALL_OF_P)
        self.change(update("P", 0, 1))
        early = self.planned(*self.mutation(update("P", 1, 7)), env={"SLUICE_FAILPOINT": "gates.after=stop"})
        self.step(statement)
        self.stopped_process(statement)
        self.step(early)
        self.must_wait("MATCH (p:P {id: 2}) SET p.n = 7")
        self.assertEqual(self.result_of(statement)["restarts"], 1)
        self.assertEqual(self.finish(early).code, 0)
        self.assertEqual(self.values("P"), {0: 11, 1: 7, 2: 10})


if __name__ == "__main__":
    main()
