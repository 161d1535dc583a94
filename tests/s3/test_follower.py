"""A follower of one graph: the cost of its rounds, terms, and old owners that wake."""

import json
import os
import random
import shutil
import signal
import subprocess
import tarfile
import threading
import time
import uuid
from pathlib import Path

from s3.graphs import SCHEMA, GraphTest, insert, is_swap, writes_root
from support.program import TIMEOUT, main
from support.s3_proxy import FaultProxy, Request, in_turn
from support.seeds import noise

DRIVER = Path(os.environ["SLUICE_BUILD_DIR"]) / "tests/s3_follower"
UNFINISHED, DIFFERS, CURRENT = range(3)


class Follower:
    def __init__(self, test, source, copy, term=0, keep=0, **variables):
        self.test = test
        self.process = subprocess.Popen(
            [DRIVER, source, copy, str(term), str(keep)],
            cwd=test.folder,
            env={**test.environment, **test.proxy.environment, **test.elsewhere(**variables)},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )
        test.addCleanup(self.close)

    def close(self):
        self.process.send_signal(signal.SIGCONT)
        self.process.communicate(timeout=TIMEOUT)
        self.test.assertIn(self.process.returncode, (0, -signal.SIGKILL))

    def send(self, command):
        print(command, file=self.process.stdin, flush=True)

    def answer(self, *statuses):
        line = self.process.stdout.readline()
        self.test.assertIn(line.split(" ")[0], statuses or ["OK"], line)
        return int(line.split()[1])

    def __call__(self, command="round", status="OK"):
        self.send(command)
        return self.answer(status)

    def requests(self, command="round"):
        self.test.proxy.requests.clear()
        self(command)
        counted = [r for r in self.test.proxy.requests if is_swap(r) or not writes_root(r)]
        return [(r.method, (r.key + "/").split("/")[1]) for r in counted]


class Following(GraphTest):
    leaks = False

    def setUp(self):
        super().setUp()
        self.proxy = FaultProxy(self.server)
        self.addCleanup(self.proxy.close)
        self.init(SCHEMA)
        self.copy, self.key = self.url("c"), 0

    def run_program(self, *words, timeout=TIMEOUT, **options):
        """Followers keep running."""
        return self.finish(self.start(*words, **options), timeout)

    def commit(self, *words, graph="G", name=None):
        self.key += 1
        self.done("mutate", graph, self.records(insert(self.key, name)), *words)

    def load_files(self, *words, graph="G"):
        self.done("load", graph, self.people(self.key + 1, 300), self.links(self.key + 1, 200), *words)
        self.key += 300

    def same(self, copy, graph="G"):
        self.clean(copy)
        self.assertEqual(*(self.done("branch", "list", g, "--json").out for g in (copy, graph)))

    def test_a_round_costs_what_is_new(self):
        follower = Follower(self, "G", self.copy, 1)
        follower()
        calls = []
        for _ in range(2):
            for _ in range(3):
                self.load_files()
                requests = follower.requests()
                self.assertEqual(set(requests), {("PUT", "ROOT"), ("PUT", "tables")})
            self.commit()
            self.assertEqual(follower.requests(), [("PUT", "ROOT")])
            calls.append(follower("calls"))
            self.assertEqual((follower.requests(), follower()), ([], 0))
        self.assertLessEqual(calls[1], calls[0])
        self.done("branch", "create", "G", "side")
        self.commit("--branch", "side")
        self.assertEqual(follower.requests(), [("PUT", "ROOT")])
        self.assertEqual(Follower(self, "G", self.copy, 1).requests(), [("GET", "ROOT")])
        self.commit()
        self.assertEqual(Follower(self, "G", self.copy, 1).requests(), [("GET", "ROOT"), ("PUT", "ROOT")])
        self.commit()
        self.assertEqual(follower(), 1)
        self.same(self.copy)

    def test_an_owner_copies_a_compaction_in_two_round_trips(self) -> None:
        owner, plain = Follower(self, "G", self.copy, 1), Follower(self, "G", self.url("plain"))
        owner(), plain()
        while not list(Path(self.folder).glob("G/tables/*/lists/*")):
            self.commit()
        uploads, swap = [("PUT", "tables")] * 3, [("PUT", "ROOT")]
        together = threading.Barrier(len(uploads), timeout=TIMEOUT)

        def hold_uploads(request: Request) -> None:
            if "/tables/" in request.key:
                together.wait()

        self.proxy.rule = hold_uploads
        self.assertEqual(owner.requests(), uploads + swap)
        self.assertEqual(plain.requests(), swap + uploads + swap)
        self.same(self.copy)

    def test_a_large_round_is_resumed(self) -> None:
        follower = Follower(self, "G", self.copy, 1)
        follower()
        rows = "".join(f"{key},{noise(50000).hex()}\n" for key in range(200))
        self.done("load", "G", "P=" + self.write("large.csv", "id,name\n" + rows))
        self.proxy.rule = in_turn(None, (403, "AccessDenied"), when=writes_root)
        follower("round", "PERMISSION")
        self.assertNotIn(("PUT", "tables"), follower.requests())
        self.same(self.copy)

    def test_tidying_spares_the_uploads_of_a_swap_that_is_still_on_its_way(self) -> None:
        for term in (1, 2):
            follower = Follower(self, "G", self.copy, 1)
            follower()
            self.load_files()
            self.proxy.rule = in_turn("late", (403, "AccessDenied"), when=writes_root)
            follower("round", "PERMISSION")
            Follower(self, "G", self.copy, term)("tidy")
            self.assertEqual(self.proxy.deliver_late(), [412])
            self.same(self.copy)

    def test_a_gc_from_before_the_first_term_spares_the_owners_uploads(self) -> None:
        self.done("backup", "G", self.copy)
        listing, uploaded = threading.Event(), threading.Event()

        def hold_listing(request: Request) -> None:
            if not request.key and not listing.is_set():
                listing.set()
                uploaded.wait(TIMEOUT)

        self.proxy.rule = hold_listing
        gc = self.start("gc", self.copy, "--json", env=self.proxy.environment)
        self.assertTrue(listing.wait(TIMEOUT))
        Follower(self, "G", self.copy, 1)("raise")
        self.load_files()
        owner = Follower(self, "G", self.copy, 1, SLUICE_FAILPOINT="bucket.before_swap=stop")
        owner.send("round")
        self.stopped_process(owner.process)
        uploaded.set()
        self.assertEqual(self.finish(gc).error["code"], "FENCED")
        owner.process.send_signal(signal.SIGCONT)
        owner.answer()
        self.same(self.copy)

    def test_tidying_deletes_replaced_images(self):
        follower = Follower(self, "G", self.copy, 1)
        follower(), follower("tidy")
        for _ in range(22):
            self.commit(name="x" * 14000)
            self.assertLessEqual(set(follower.requests()), {("PUT", "ROOT"), ("PUT", "log"), ("PUT", "tables")})
        self.assertIn(("DELETE", "log"), follower.requests("tidy"))
        self.assertFalse([r for r in self.proxy.requests if "tables" in r.target and not r.key])
        self.same(self.copy)

    def test_a_sweep_spares_the_files_that_the_source_could_commit_again(self) -> None:
        follower = Follower(self, "G", self.copy, 1)
        self.done("branch", "create", "G", "side")
        self.load_files("--branch", "side")
        follower()
        files = self.server.sizes(self.bucket, "c/tables/")
        self.done("branch", "delete", "G", "side")
        follower("tidy")
        self.assertEqual(self.server.sizes(self.bucket, "c/tables/"), files)
        self.done("gc", "G")
        follower = Follower(self, "G", self.copy, 1, SLUICE_FAILPOINT="gc.after_delete=kill")
        self.assertNotIn("DELETE", dict(follower.requests("mark")))
        self.load_files()
        follower()
        follower.send("sweep")
        self.assertEqual(follower.process.wait(TIMEOUT), -signal.SIGKILL)
        self.assertFalse(files.keys() & self.server.sizes(self.bucket).keys())
        self.same(self.copy)

    def make_directory_with_garbage(self, count: int) -> list[Path]:
        self.load_files()
        self.done("backup", "G", "D")
        folder = next(Path(self.folder).glob("D/tables/*/fragments"))
        garbage = [folder / f"{uuid.UUID(int=1, version=4)}-{number}.arrow" for number in range(count)]
        for path in garbage:
            path.touch()
        return garbage

    def test_rounds_run_between_the_deletions_in_a_directory(self) -> None:
        garbage = self.make_directory_with_garbage(2000)
        follower = Follower(self, "G", "D", 1, SLUICE_FAILPOINT="volume.remove=sleep:20@*")
        follower()
        self.assertEqual(follower("mark"), 1)
        self.assertIn(sum(map(Path.exists, garbage)), range(1, len(garbage)))
        self.load_files()
        self.assertEqual(follower(), 1)
        self.same("D")
        self.assertEqual(Follower(self, "G", "D", 1)("tidy"), 0)
        self.assertEqual([*filter(Path.exists, garbage), *Path(self.folder).glob("D/trash/*")], [])
        self.same("D")

    def test_the_command_continues_its_deletions_whatever_the_lag(self) -> None:
        garbage = self.make_directory_with_garbage(140)
        slow = {"SLUICE_FAILPOINT": "volume.remove=sleep:10@*"}
        process = self.start("backup", "G", "D", "--follow", "--lag", "3600", env=slow)
        self.addCleanup(process.kill)
        deadline = time.monotonic() + TIMEOUT
        while any(map(Path.exists, garbage)):
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.05)
        process.send_signal(signal.SIGTERM)
        self.assertEqual(self.finish(process).code, 0)

    def test_the_command_copies_during_its_sweep(self) -> None:
        self.done("backup", "G", self.copy)
        self.server.put(self.bucket, "c/log/1-0000000000000001", b"a replaced image")
        held, released = threading.Event(), threading.Event()
        self.addCleanup(released.set)

        def hold_deletions(request: Request) -> None:
            if request.method == "DELETE":
                held.set()
                released.wait(TIMEOUT)

        self.proxy.rule = hold_deletions
        process = self.start("backup", "G", self.copy, "--follow", "--lag", "0.1", "--json", env=self.proxy.environment)
        self.addCleanup(process.kill)
        process.stdout.readline()
        self.assertTrue(held.wait(TIMEOUT))
        self.commit()
        process.stdout.readline()
        self.assertTrue(self.server.sizes(self.bucket, "c/log/1-"))
        self.same(self.copy)
        released.set()
        process.send_signal(signal.SIGTERM)
        self.assertEqual(self.finish(process).code, 0)

    def test_a_slow_round_holds_only_what_it_has_yet_to_read(self):
        for point, remembers in (("bucket.after_upload", True), ("bucket.before_swap", False)):
            self.commit(), self.commit()
            self.done("backup", "G", self.copy)
            follower = Follower(self, "G", self.copy, SLUICE_FAILPOINT=point + "=stop")
            if remembers:
                follower()
                self.load_files()
            self.commit()
            follower.send("round")
            self.stopped_process(follower.process)
            expired = self.done("gc", "G", "--keep", "1", "--json").lines[-1]["generations"]
            follower.process.send_signal(signal.SIGCONT)
            self.assertEqual((follower.answer(), expired), (1, 2 if remembers else 5))
            self.same(self.copy)

    def test_a_complete_backup_holds_nothing_that_has_expired(self):
        self.load_files()
        self.done("checkpoint", "create", "G", "early")
        for _ in range(2):
            self.commit()
            self.done("optimize", "G", "--purge")
        self.done("gc", "G", "--keep", "1")
        resume = self.stopped_at("bucket.after_upload", "backup", "G", self.copy)
        self.done("checkpoint", "delete", "G", "early")
        self.assertEqual(self.done("gc", "G", "--keep", "1", "--json").lines[-1]["generations"], 0)
        self.assertEqual(resume().code, 0)
        self.same(self.copy)

    def test_a_restore_by_an_earlier_release_gets_the_directories_of_its_empty_tables(self):
        for write in (self.commit, self.load_files):
            self.done("backup", "G", graph := write.__name__)
            for table in Path(self.folder, graph, "tables").iterdir():
                shutil.rmtree(table)
            write(graph=graph)
            self.done("load", graph, "E=" + self.write("none.csv", "from,to\n"), self.people(9000, 300))
            self.done("optimize", graph, "--purge")
            self.clean(graph)

    def test_a_file_that_a_directory_has_lost_is_copied_again(self):
        self.load_files()
        self.done("backup", "G", "D")
        for idle in (True, False):
            next(Path(self.folder).glob("D/tables/*/fragments/*")).unlink()
            if not idle:
                self.commit()
            Follower(self, "G", "D")()
            self.same("D")

    def test_the_expired_tail_of_a_deleted_parent_stops_no_round(self) -> None:
        self.init({**SCHEMA, "open": True}, "O")
        self.done("branch", "create", "O", "parent")
        self.commit("--branch", "parent", graph="O")
        self.done("branch", "create", "O", "child", "--from", "parent")
        self.done("query", "O", "CREATE (:New)", "--branch", "parent")
        self.done("branch", "delete", "O", "parent")
        self.done("gc", "O")
        for copy in ("D", self.copy):
            Follower(self, "O", copy, 1)()
            self.commit("--branch", "child", graph="O")
            requests = Follower(self, "O", copy, 1).requests()  # a complete backup would take a lease
            self.assertEqual(requests, [] if copy == "D" else [("GET", "ROOT"), ("PUT", "ROOT")])
            self.same(copy, "O")
        Follower(self, "O", self.copy, 1)("tidy")
        restored = self.url("restored")
        for words in (("backup", self.copy, restored), ("gc", restored), ("merge", restored, "child")):
            self.done(*words)

    def test_a_new_follower_reads_no_earlier_state(self):
        follower = Follower(self, "G", self.copy, 1, 3600)
        for name in "abc":
            self.done("branch", "create", "G", name)
            follower()
        self.assertEqual(Follower(self, "G", self.copy, 1, 3600).requests(), [("GET", "ROOT")])

    def test_a_branch_for_each_job_causes_no_collection_until_a_state_expires(self) -> None:
        follower = Follower(self, "G", self.copy, 1, 3600)
        for name in "abc":
            for verb in ("create", "delete"):
                self.done("branch", verb, "G", name)
                follower()
            follower.requests("tidy")
            self.assertEqual(any("tables" in request.target for request in self.proxy.requests), name == "a")
        self.same(self.copy)

    def test_a_round_flushes_the_source_only_after_a_change_of_its_branches(self) -> None:
        follower = Follower(self, "G", self.copy, 1)
        follower(), follower()
        for verb in ("create", "delete"):
            self.done("branch", verb, "G", "side")
            self.assertEqual((follower(), follower("flushes")), (1, 1))
            self.commit()
            self.assertEqual((follower(), follower("flushes")), (1, 0))

    def test_a_source_that_was_receiving_a_backup_is_followed_past_it(self):
        self.done("backup", "G", "D")
        self.write("D/backup.before", self.read("D/backup"))
        os.symlink("D", self.path("read-only"))
        follower = Follower(self, "read-only", "E")
        follower()
        self.commit()
        self.done("backup", "G", "D")
        self.assertEqual(follower(), 1)
        self.same("E")

    def test_the_command_removes_what_an_earlier_run_left(self):
        self.load_files()
        follower = Follower(self, "G", "D")
        follower()
        self.done("mutate", "G", self.records({"op": "delete", "node": "P", "key": self.key}))
        self.done("optimize", "G", "--purge")
        self.done("gc", "G", "--keep", "1")
        follower()
        process = self.start("backup", "G", "D", "--follow", "--json")
        self.addCleanup(process.kill)
        process.stdout.readline()
        process.send_signal(signal.SIGTERM)
        self.assertEqual(self.finish(process).code, 0)
        self.assertEqual(*({f.name for f in Path(self.folder, g).glob("tables/*/fragments/*")} for g in "GD"))

    def changes(self, dice, side):
        """In an order in which each can succeed."""
        yield self.load_files()
        yield self.done("branch", "create", "G", side)
        yield self.load_files("--branch", side)
        yield self.commit(name="x" * dice.randrange(20000))
        yield self.done("mutate", "G", self.records({"op": "delete", "node": "P", "key": self.key}))
        yield self.done("merge", "G", side)
        yield self.done("branch", "delete", "G", side)
        yield self.done("checkpoint", "create", "G", side)
        yield self.done("optimize", "G", *dice.choice([[], ["--purge"]]))
        yield self.done("gc", "G", "--keep", "1")
        yield self.done("revert", "G", "--to", side)
        yield self.done("checkpoint", "delete", "G", side)
        self.nodes[side] = {"key": "id", "properties": {"id": "int64"}}
        yield self.done("schema", "apply", "G", self.write("next.json", {**SCHEMA, "nodes": self.nodes}))
        yield self.done("gc", "G", "--keep", "1")

    def test_copies_and_their_standbys_follow_every_change(self):
        pairs = [("G", self.copy, 1), (self.copy, "S"), ("G", "D", 1), ("D", "T")]
        followers = [Follower(self, *pair) for pair in pairs]
        self.nodes = dict(SCHEMA["nodes"])
        for seed in range(8 if os.environ.get("SLUICE_LONG") else 1):
            dice = random.Random(seed)
            for _ in self.changes(dice, f"b{seed}"):
                for follower, pair in zip(followers, pairs):
                    if seed == 0 or dice.random() < 0.5:
                        follower()
                    if dice.random() < 0.2:
                        follower("tidy")
                        self.clean(pair[1])
            for follower, pair in zip(followers, pairs):
                follower()
                self.same(pair[1])
        for standby in "ST":
            self.done("load", standby, "b0=" + self.write("b.csv", "id\n" + "\n".join(map(str, range(5000)))))

    def test_a_higher_term_fences_all_other_writers(self):
        for copy, local in ((self.copy, "S"), ("D", "T")):
            old, new = Follower(self, "G", copy, 1), Follower(self, local, copy, 2)
            old()
            self.done("backup", copy, local)
            self.commit(), self.commit()
            self.assertLessEqual(len(new.requests("raise")), 2)
            self.assertEqual(new("raise"), CURRENT)
            for command in ("round", "round", "tidy", "raise"):
                old(command, "FENCED")
            for words in (("mutate", copy, self.records(insert(0))), ("gc", copy), ("backup", "G", copy)):
                self.assertEqual(self.run_program(*words, "--json").error["code"], "FENCED")
            self.commit(graph=local)
            self.assertEqual((new("raise"), new(), old("uncopied")), (DIFFERS, 1, 2))
            self.same(copy, local)
            self.done("query", copy, "MATCH (p:P) RETURN count(*)")
        self.assertEqual(self.server.get(self.bucket, "c/ROOT")[:8], b"SLUICEO2")
        self.assertEqual((self.read("D/FORMAT"), self.read("T/FORMAT")), ("sluice-graph/5+", "sluice-graph/5\n"))

    def test_stored_terms_still_fence(self):
        with tarfile.open(Path(os.environ["SLUICE_SOURCE_DIR"], "tests/golden/terms-1.tar.xz")) as fixture:
            fixture.extractall(self.folder)
        self.server.put(self.bucket, "c/ROOT", Path(self.folder, "ROOT").read_bytes())
        for copy in (self.copy, "D"):
            self.assertEqual(self.ids(graph=copy), [1])
            Follower(self, "G", copy, 1)("raise", "FENCED")
            Follower(self, "G", copy, 2)("raise")

    def test_a_copy_is_fenced_before_its_first_round(self):
        for copy in (self.copy, "D"):
            old, new = Follower(self, "G", copy, 1), Follower(self, "G", copy, 2)
            self.assertEqual((new("raise"), old("uncopied")), (UNFINISHED, 1))
            old("round", "FENCED")
            new()
            self.same(copy)

    def test_a_killed_takeover_is_repeated(self):
        for point in ("copy.after_guard", "copy.after_term"):
            self.done("backup", "G", point)
            killed = Follower(self, "G", point, 2, SLUICE_FAILPOINT=point + "=kill")
            killed.send("raise")
            self.assertEqual(killed.process.wait(TIMEOUT), -signal.SIGKILL)
            Follower(self, "G", point, 2)("raise")
            Follower(self, "G", point, 1)("round", "FENCED")
            self.same(point)

    def test_an_old_owner_that_wakes_does_no_harm(self):
        for point, command in (("bucket.after_upload", "round"), ("gc.after_expiry", "tidy")):
            copy = self.url(point)
            self.done("backup", "G", copy)
            Follower(self, "G", copy, 1)("raise")
            self.load_files()
            old, new = Follower(self, "G", copy, 1, SLUICE_FAILPOINT=point + "=stop"), Follower(self, point, copy, 2)
            old.send(command)
            self.stopped_process(old.process)
            new("raise")
            self.done("backup", copy, point)
            self.load_files(graph=point)
            new(), new("tidy")
            old.process.send_signal(signal.SIGCONT)
            old.answer(*(["FENCED"] if command == "round" else ["OK", "FENCED"]))
            self.same(copy, point)

    def test_a_round_survives_lost_replies_and_refusals(self):
        follower = Follower(self, "G", self.copy, 1)
        follower()
        for fault, status in (("drop-reply", "OK"), ("late", "OK"), ((403, "AccessDenied"), "PERMISSION")):
            self.load_files()
            self.proxy.rule = in_turn(fault, when=writes_root)
            follower("round", status)
            self.proxy.deliver_late()
        self.assertEqual(follower(), 1)
        self.same(self.copy)

    def test_damage_is_not_copied_and_a_written_copy_is_not_overwritten(self):
        followers = {copy: Follower(self, "G", copy) for copy in (self.copy, "D")}
        for follower in followers.values():
            follower()
        self.load_files()
        fragment = max(Path(self.folder).glob("G/tables/*/fragments/*"), key=os.path.getsize)
        intact = fragment.read_bytes()
        fragment.chmod(0o600)
        for copy, follower in followers.items():
            fragment.write_bytes(intact.replace(b"name 7", b"nome 7"))
            follower("round", "CORRUPT")
            fragment.write_bytes(intact)
            follower()
            self.commit(), follower()
            self.same(copy)
            self.commit(graph=copy), self.commit()
            follower("round", "ALREADY_EXISTS")
            self.assertEqual(self.ids(graph=copy)[-1], self.key - 1)

    def test_the_command_follows_and_copies_the_rest_when_interrupted(self):
        for copy, lag in ((self.copy, "0.01"), ("D", "3600")):
            process = self.start("backup", "G", copy, "--follow", "--lag", lag, "--json")
            self.addCleanup(process.kill)
            self.assertTrue(json.loads(process.stdout.readline())["first"])
            self.commit()
            if copy == self.copy:
                self.assertFalse(json.loads(process.stdout.readline())["first"])
            process.send_signal(signal.SIGTERM)
            self.assertEqual(self.finish(process).code, 0)
            self.same(copy)
        for words in (["--lag", "1"], ["--follow", "--lag", "0"], ["--follow", "--lag", "nan"]):
            self.assertEqual(self.run_program("backup", "G", "D", *words, "--json").error["code"], "USAGE")


if __name__ == "__main__":
    main()
