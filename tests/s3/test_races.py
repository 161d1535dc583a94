"""Writers, readers and collectors on several machines, held at the points where they could harm each other."""

import threading
import uuid

from s3.graphs import SCHEMA, GraphTest, insert, is_swap
from support.program import main
from support.s3_proxy import in_turn

EVICTING = {"SLUICE_LEASE_SECONDS": "0"}


class Writers(GraphTest):
    def test_a_lost_race_is_arbitrated_again(self):
        self.load(self.people(0, 10), graph=self.graph)
        edge = {"op": "insert", "edge": "E", "from": 1, "to": 2}
        cases = [
            (("mutate", self.records(insert(20))), insert(21), None),
            (("mutate", self.records(insert(22))), insert(22), "KEY_CONFLICT"),
            (("load", self.people(30, 5)), insert(40), None),
            (("load", self.people(50, 5)), insert(52), "KEY_CONFLICT"),
            (("mutate", self.records(edge)), {"op": "delete", "node": "P", "key": 2}, "CONSTRAINT_ENDPOINT"),
        ]
        for (verb, argument), winner, code in cases:
            resume = self.stopped_at("publish.after_mark", verb, self.graph, argument)
            self.beside("mutate", self.graph, self.records(winner))
            result = resume()
            self.assertEqual(result.error["code"] if result.code else None, code, result.out)
            self.assertTrue(code is None or result.error["committed"] is False)
        self.assertEqual(self.ids(), [0, 1, *range(3, 10), 20, 21, 22, *range(30, 35), 40, 52])
        self.done("gc", self.graph)
        self.clean(self.graph)

    def test_one_creator_of_a_branch_wins_and_a_deleted_branch_takes_no_commit(self):
        creating = ("load", self.graph, self.people(0, 5), "--branch", "b", "--create-branch")
        resume = self.stopped_at("new_branch.before_ref", *creating)
        self.beside("branch", "create", self.graph, "b")
        self.assertEqual(resume().error["code"], "ALREADY_EXISTS")
        resume = self.stopped_at("publish.after_mark", "mutate", self.graph, self.records(insert(1)), "--branch", "b")
        self.beside("branch", "delete", self.graph, "b")
        self.assertEqual(resume().error["committed"], False)
        resume = self.stopped_at("new_branch.before_ref", *creating)
        self.beside("mutate", self.graph, self.records(insert(9)))
        self.assertEqual(resume().code, 0)
        self.assertEqual((self.ids(), self.ids("--branch", "b")), ([9], list(range(5))))
        self.clean(self.graph)

    def test_optimize_yields_to_a_compaction_that_merged_its_fragments(self):
        for first in (0, 1):
            self.load(self.people(first, 1), graph=self.graph)
        before = self.objects()
        for number in range(2, 200):
            compact = self.stopped_at("publish.after_mark", "mutate", self.graph, self.records(insert(number)))
            if self.objects() != before:
                break
            self.assertEqual(compact().code, 0)
        optimize = self.stopped_at("maintain.after_edits", "optimize", self.graph)
        self.assertEqual(compact().code, 0)
        self.assertIn(optimize().code, (0, 3))
        self.assertEqual(self.ids(), list(range(number + 1)))
        self.clean(self.graph)

    def test_a_killed_worker_or_leader_is_replaced(self):
        points = ("load.after_fragment_sync", "publish.after_mark", "finalize.before_retire")
        for i, point in enumerate(points):
            self.done("load", self.graph, self.people(10 * i, 10), env={"SLUICE_FAILPOINT": point + "=kill"})
        self.assertEqual(self.ids(), list(range(30)))
        self.assertEqual(self.done("gc", self.graph, "--json", env=EVICTING).document["attempts"], 0)
        self.clean(self.graph)


class Replies(GraphTest):
    def test_a_swap_is_applied_once_whatever_becomes_of_its_reply(self):
        faults = ["drop-reply", "drop-request", "repeat", (500, "InternalError"), (409, "ConditionalRequestConflict")]
        for number, fault in enumerate(faults):
            self.use_proxy(in_turn(fault, when=is_swap))
            self.done("mutate", self.graph, self.records(insert(number)))
        self.assertEqual(self.ids(), list(range(len(faults))))
        self.assertEqual(len(self.done("log", self.graph, "--json").lines), 1 + len(faults))

    def test_an_unanswered_swap_is_recognized_after_others_have_committed(self):
        direct, unanswered = dict(self.server.environment), threading.Event()

        def rule(request):
            if is_swap(request) and not unanswered.is_set():
                unanswered.set()
                proxy.forward(request)
                self.beside("checkpoint", "delete", self.graph, "c", **direct)
                return "drop-request"

        proxy = self.use_proxy(rule)
        self.done("checkpoint", "create", self.graph, "c")
        self.assertNotIn('"c"', self.done("checkpoint", "list", self.graph, "--json").out)

    def test_a_swap_still_under_way_is_unknown_and_its_retry_is_safe(self):
        self.environment["AWS_MAX_ATTEMPTS"] = "2"
        for number, arrives_first in enumerate((True, False)):
            words = ("mutate", self.graph, self.records(insert(number)), "--op-id", str(uuid.uuid4()), "--json")
            proxy = self.use_proxy(lambda request: "late" if is_swap(request) else None)
            self.assertIsNone(self.refused(1, *words).error["committed"])
            proxy.rule = None
            if arrives_first:
                proxy.deliver_late()
            self.assertEqual(self.done(*words).document["repeated"], arrives_first)
            proxy.deliver_late()
        self.assertEqual(self.ids(), [0, 1])


class Collectors(GraphTest):
    def test_a_lease_keeps_uploads_and_history(self):
        self.load(self.people(0, 10), graph=self.graph)
        resume = self.stopped_at("load.before_key_check", "load", self.graph, self.people(10, 10), self.links(5, 10))
        self.beside("load", self.graph, self.people(100, 10))
        self.beside("optimize", self.graph)
        self.beside("gc", self.graph, "--keep", "1")
        self.assertEqual(resume().code, 0)
        self.assertEqual(self.ids(), [*range(20), *range(100, 110)])
        self.clean(self.graph)

    def test_a_writer_resumed_after_its_eviction_publishes_nothing(self):
        for point in ("arm.after", "publish.after_mark"):
            resume = self.stopped_at(point, "load", self.graph, self.people(0, 10))
            self.assertTrue(self.objects())
            self.beside("gc", self.graph, **EVICTING)
            self.assertEqual(self.objects(), {})
            error = resume().error
            self.assertEqual((error["code"], error["committed"]), ("FENCED", False))
        self.assertEqual(self.ids(), [])
        self.clean(self.graph)

    def test_a_job_whose_base_went_with_its_lease_may_be_retried(self):
        for first in (0, 10):
            self.load(self.people(first, 10), graph=self.graph)
        resume = self.stopped_at("prepare.after_pin", "optimize", self.graph)
        self.beside("mutate", self.graph, self.records(insert(20)))
        self.beside("gc", self.graph, "--keep", "1", **EVICTING)
        error = resume().error
        self.assertEqual((error["code"], error["retryable"], error["committed"]), ("READ_SET_CHANGED", True, False))

    def test_expired_history_is_never_named_again(self):
        sources = [("revert", self.graph, "--to"), ("branch", "create", self.graph, "b", "--at")]
        sources += [("checkpoint", "create", self.graph, "c", "--at")]
        for words in sources:
            old = self.load(self.people(0, 10), "--mode", "overwrite", graph=self.graph)["commit"]["id"]
            self.load(self.people(10, 10), "--mode", "overwrite", graph=self.graph)
            resume = self.stopped_at("publish.after_mark", *words, old)
            self.beside("gc", self.graph, "--keep", "1")
            self.assertEqual(resume().error["committed"], False, words)
            self.assertEqual(self.ids(), list(range(10, 20)))
            self.clean(self.graph)

    def test_a_branch_that_is_restored_during_a_collection_stays(self):
        self.done("branch", "create", self.graph, "work")
        head = self.done("load", self.graph, self.people(0, 10), "--branch", "work", "--json").document["commit"]["id"]
        resume = self.stopped_at("gc.after_expiry", "gc", self.graph, "--keep", "1")
        self.beside("branch", "delete", self.graph, "work")
        self.beside("branch", "create", self.graph, "work", "--from", head)
        self.assertEqual(resume().code, 0)
        self.done("merge", self.graph, "work")
        self.assertEqual(self.ids(), list(range(10)))
        self.clean(self.graph)

    def test_a_stalled_collector_spares_what_came_since(self):
        self.load(self.people(0, 10), graph=self.graph)
        self.load(self.people(10, 10), "--mode", "overwrite", graph=self.graph)
        resume = self.stopped_at("gc.after_boundary", "gc", self.graph, "--keep", "1")
        self.beside("revert", self.graph, "--to", "2")
        self.beside("load", self.graph, self.people(20, 10))
        self.assertEqual(resume().code, 0)
        self.assertEqual(self.ids(), [*range(10), *range(20, 30)])
        self.clean(self.graph)

    def test_segments_that_are_filled_during_a_collection_stay(self):
        self.init(SCHEMA)
        for graph, point in (("G", "gc.after_move"), (self.graph, "gc.after_delete")):
            for first in (0, 10):
                self.load(self.people(first, 1), "--mode", "overwrite", graph=graph)
            resume = self.stopped_at(point, "gc", graph, "--keep", "1")
            for number in range(100, 130):
                self.beside("mutate", graph, self.records(insert(number, "x" * 30000)))
            self.assertEqual(resume().code, 0)
            self.assertEqual(self.ids("--at", "16", graph=graph), [10, *range(100, 113)])
            self.clean(graph)

    def test_a_reader_overtaken_by_gc_is_told_so(self):
        self.load(self.people(0, 10), graph=self.graph)
        resume = self.stopped_at("read.before_pin", "scan", self.graph, "P")
        self.beside("load", self.graph, self.people(10, 10), "--mode", "overwrite")
        self.beside("gc", self.graph, "--keep", "1")
        result = resume()
        self.assertEqual(result.error["code"], "READ_SET_CHANGED")
        self.assertIn("expired", result.err)

    def test_foreign_objects_stay(self):
        names = ["tables/64/fragments/mine.arrow", f"tables/64/other/{uuid.uuid4()}-1", "log/1-notes", "notes.txt"]
        for name in names:
            self.server.put(self.bucket, "g/" + name, b"x")
        self.done("gc", self.graph, "--keep", "1", env=EVICTING)
        self.assertLessEqual({"g/" + name for name in names}, set(self.objects("")))


if __name__ == "__main__":
    main()
