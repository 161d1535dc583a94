#!/usr/bin/env python3
"""Small mutations that wait on a host are committed together, each with its own result."""

import json
import os
import signal

from serve.serving import ServeTest, insert
from support.program import main

OPERATION = "0190a000-0000-7000-8000-000000000001"


def upsert(key):
    return json.dumps({"op": "upsert", "node": "P", "key": key, "set": {"v": "changed"}}) + "\n"


class Groups(ServeTest):
    def hold(self, *failpoints, **settings):
        """Stops a first mutation, of key 0, so that later ones wait."""
        self.configure({"path": "G", "max_jobs": 1, **settings})
        self.serve(env={"SLUICE_FAILPOINT": ",".join(("prepare.after_plan=stop@1", *failpoints))})
        self.clients = []
        self.add(insert(0))
        self.runner = self.stopped()

    def add(self, text, params=None, **request):
        client = self.connect()
        self.addCleanup(client.close)
        known = len(self.jobs())
        self.clients.append(client.submit("G", "mutate", {"text": text, **request}, **(params or {})))
        self.until("it is admitted", lambda: len(self.jobs()) > known)

    def release(self):
        os.kill(self.runner, signal.SIGCONT)

    def answers(self):
        """Of those after the first: the result, or the error's code."""
        self.replies = [client.receive() for client in self.clients][1:]
        jobs = [reply.get("result") or reply["error"]["data"] for reply in self.replies]
        return [job.get("code") or json.loads(job["stdout"]) for job in jobs]

    def assert_commits(self, *generations):
        """Checks that exactly these results follow the first mutation in the log, in these generations."""
        log = [each["commit"] for each in self.say(self.start("log", "G", "--json")).lines]
        commits = [[result["commit"] for result in results] for results in generations]
        first = commits[0][0]["generation"]
        self.assertEqual([[(each["generation"] - first, each["index"]) for each in group] for group in commits],
                         [[(number, index) for index in range(len(group))] for number, group in enumerate(commits)])
        later = log[::-1][2:]  # than the schema and key 0
        self.assertEqual(later, [each["id"] for group in commits for each in group])
        self.assertEqual({result["repeated"] for results in generations for result in results}, {False})

    def test_each_gets_its_own_result_or_error(self):
        self.graphs("G")
        self.assertEqual(self.say(self.start("branch", "create", "G", "b")).code, 0)
        self.hold()
        self.add(insert(1))
        self.add(insert(2, 3), {"progress": True}, message="two rows", op_id=OPERATION)
        self.add(insert(4))
        self.add(insert(2, 3), {"detail": True}, op_id=OPERATION)
        self.add(insert(4))
        self.add("no record")
        self.add(insert(5), dry_run=True)
        self.add(insert(6), branch="b")
        self.add(insert(7), unknown=1)
        self.add(insert(8), message="x" * 5000)
        self.release()
        carrier, pair, single, retry, *others, dry, branched, unknown, verbose = self.answers()
        generation = carrier["commit"]["generation"]
        places = [(each["commit"]["generation"], each["commit"]["index"]) for each in (carrier, pair, single)]
        self.assertEqual(places, [(generation, index) for index in range(3)])
        self.assertEqual(pair, {**carrier, "commit": pair["commit"], "inserted": 2, "operation_id": OPERATION})
        self.assertEqual(json.loads(self.replies[1]["result"]["stderr"])["commit"], pair["commit"]["id"])
        self.assertEqual((retry["repeated"], retry["commit"]["id"]), (True, pair["commit"]["id"]))
        self.assertEqual([*others, unknown, verbose], ["KEY_CONFLICT", "INPUT_SYNTAX", "USAGE", "RESOURCE_LIMIT"])
        self.assertEqual((dry["commit"], branched["commit"]["branch"]), (None, "b"))
        self.assertEqual({job["attempts"] for job in self.jobs()}, {1})
        log = {each["commit"]: each for each in self.say(self.start("log", "G", "--json")).lines}
        self.assertEqual([log[each["commit"]["id"]]["message"] for each in (pair, single)], ["two rows", None])
        self.end()
        self.assertEqual(self.keys(), [0, 1, 2, 3, 4])
        self.clean()

    def test_a_group_whose_runner_dies_or_fails_commits_each_once(self):
        self.graphs("made")
        for rule, repeated in (
            ("publish.after_take=kill@1", False),
            ("publish.after_log_record_sync=kill@2", True),
            ("publish.after_log_record_sync=error@2", True),
        ):
            with self.subTest(rule=rule):
                self.graphs("G")
                self.hold(rule)
                for key in (1, 2, 3):
                    self.add(insert(key))
                self.release()
                companions = self.answers()[1:]
                self.assertEqual([(each["inserted"], each["repeated"]) for each in companions], [(1, repeated)] * 2)
                self.assertEqual([job["attempts"] for job in self.jobs()[2:]], [2, 2])
                self.end()
                self.assertEqual(self.keys(), [0, 1, 2, 3])
                self.clean()
                os.rename(self.path("G"), self.path(rule))

    def test_a_cancellation_affects_only_its_own_job(self):
        self.graphs("G")
        self.hold("prepare.after_plan=stop@2")
        for key in (1, 2, 3):
            self.add(insert(key))
        self.release()
        self.until("the group runs", lambda: [job["state"] for job in self.jobs()][1:] == ["running"] * 3)
        self.runner = self.stopped()
        for job in self.jobs()[1:3]:
            self.say(self.start("cancel", job["job"], "--socket", self.socket_path))
        self.release()
        self.assertEqual(self.answers()[:2], ["CANCELLED"] * 2)
        self.end()
        self.assertEqual(self.keys(), [0, 3])

    def test_a_delete_takes_no_insert_past_the_quota(self):
        self.graphs("G")
        self.hold(quota="8M")
        self.add('{"op": "delete", "node": "P", "key": 0}')
        self.add(insert(1))
        self.configure({"path": "G", "max_jobs": 1, "quota": "9M"})  # a new quota is measured at once
        self.write("G/cache/filler", "x" * (6 << 20))
        self.server.send_signal(signal.SIGHUP)
        self.until("it has reloaded", lambda: "event=reloaded" in self.read("log"))
        self.release()
        deleted, refused = self.answers()
        self.assertEqual((deleted["deleted"], refused), (1, "QUOTA"))
        self.end()

    def generations_behind(self, failing):
        """Of three inserts that wait behind so many failing ones, each of which is the carrier in its turn."""
        self.graphs("G")
        self.hold()
        for key in [0] * failing + [1, 2, 3]:
            self.add(insert(key))
        self.release()
        answers = self.answers()
        self.assertEqual(answers[:failing], ["KEY_CONFLICT"] * failing)
        self.assertEqual({job["attempts"] for job in self.jobs()}, {1})
        self.end()
        self.assertEqual(self.keys(), [0, 1, 2, 3])
        return {answer["commit"]["generation"] for answer in answers[failing:]}

    def test_companions_whose_carrier_commits_nothing_join_the_next_group(self):
        self.assertEqual(len(self.generations_behind(2)), 1)

    def test_companions_run_alone_after_three_such_groups(self):
        self.assertEqual(len(self.generations_behind(3)), 3)

    def test_companions_whose_carrier_does_not_lead_join_the_next_group(self):
        self.graphs("G")
        self.hold("publish.after_line=stop@1")
        # The stopped mutation makes a direct writer join the commit queue. It stops as leader, before it has a base.
        no_host = os.path.join(self.sockets, "absent")
        leader = self.mutate(insert(9), env={"SLUICE_SOCKET": no_host, "SLUICE_FAILPOINT": "barrier.before=stop@1"})
        self.addCleanup(leader.kill)
        self.stopped_process(leader)
        for key in (1, 2, 3, 4):
            self.add(insert(key))
        self.release()
        self.until("the group runs", lambda: [job["state"] for job in self.jobs()][1:] == ["running"] * 4)
        self.runner = self.stopped()  # the carrier has posted its offer
        leader.send_signal(signal.SIGCONT)
        direct = self.say(leader)
        self.assertEqual(direct.code, 0, direct.err)
        self.release()
        carrier, *companions = self.answers()
        self.assert_commits([direct.document, carrier], companions)
        self.assertEqual({job["attempts"] for job in self.jobs()}, {1})
        self.end()
        self.assertEqual(self.keys(), [0, 1, 2, 3, 4, 9])
        self.clean()

    def test_companions_whose_base_is_stale_join_the_next_group(self):
        # After two commits in a row, the runner plans on the head that it remembers.
        self.graphs("G")
        self.configure({"path": "G", "max_jobs": 1})
        self.serve(env={"SLUICE_FAILPOINT": "publish.after_mark=stop@3,prepare.after_plan=stop@4"})
        client = self.connect()
        self.addCleanup(client.close)
        for key in (7, 8):
            self.assertIn("result", client.submit("G", "mutate", {"text": insert(key)}).receive())
        self.clients = []
        self.add(insert(0))
        self.runner = self.stopped()
        for key in (1, 2, 3, 4):
            self.add(insert(key))
        self.release()
        self.until("the group runs", lambda: [job["state"] for job in self.jobs()][3:] == ["running"] * 4)
        self.runner = self.stopped()
        no_host = {"SLUICE_SOCKET": os.path.join(self.sockets, "absent")}
        self.assertEqual(self.say(self.start("load", "G", "P=" + self.write("p.csv", "id\n9\n"), env=no_host)).code, 0)
        self.release()
        _, *companions = self.answers()
        self.assertEqual(len({each["commit"]["generation"] for each in companions}), 1)
        self.end()
        self.assertEqual(self.keys(), [0, 1, 2, 3, 4, 7, 8, 9])
        self.clean()

    def test_companions_that_lose_a_conflict_run_alone(self):
        # The losers conflict only with their carrier, so a second group would commit both upserts in one generation.
        self.graphs("G")
        self.hold()
        for text in (insert(1, 2, 3), upsert(1), upsert(2), insert(3, 5), insert(4)):
            self.add(text)
        self.release()
        carrier, first, second, duplicate, unrelated = self.answers()
        self.assert_commits([carrier, unrelated], [first], [second])
        self.assertEqual([(each["inserted"], each["updated"]) for each in (first, second)], [(0, 1)] * 2)
        self.assertEqual(duplicate, "KEY_CONFLICT")
        self.assertEqual({job["attempts"] for job in self.jobs()}, {1})
        self.end()
        self.assertEqual(self.keys(), [0, 1, 2, 3, 4])
        self.clean()

    def test_a_stopped_mutation_holds_others_only_briefly(self):
        self.graphs("G")
        self.hold(max_jobs=2)
        self.add(insert(1))
        self.clock.advance(0.02)
        self.assertEqual(self.clients[1].receive()["result"]["exit"], 0)
        self.release()
        self.end()
        self.assertEqual(self.keys(), [0, 1])


if __name__ == "__main__":
    main()
