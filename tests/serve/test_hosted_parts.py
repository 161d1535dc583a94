"""Distributed loads and splits through a host, for tenants in a directory and on S3."""

import concurrent.futures
import fcntl
import hashlib
import json
import os
import pickle
import random
import shutil
import signal
import time
import unittest
from pathlib import Path
from unittest import mock

import support.package  # noqa: F401
import pyarrow
import pyarrow.parquet
import sluice
from gateway import CSV, ROLES, entry
from machines import MachinesTest
from managed import ManagedTest
from support.manual import examples_in
from support.program import main
from support.s3 import shared_server, without_aws
from support.trees import extract

LONG = bool(os.environ.get("SLUICE_LONG"))
SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "v": "string?"}},
                    "Person": {"key": "id", "properties": {"id": "int64", "name": "string"}}},
          "edges": {"K": {"from": "P", "to": "P", "key": []}}}
TICKETS = Path(__file__).parent / "fixtures/tickets"
SECRET = "a-secret-that-names-nothing"


def people(*keys, v="x"):
    return [{"id": key, "v": v} for key in keys]


def bulky(first, kibibytes):
    """Rows of about that size, packed or not: each text is random over 127 characters."""
    keys = range(first, first + kibibytes)
    texts = [bytes(1 + byte % 127 for byte in hashlib.shake_128(b"%d" % key).digest(1024)).decode() for key in keys]
    return {"P": pyarrow.table({"id": keys, "v": texts})}


def stage(load, number, data, **options):
    return sluice.stage(load.location, load.ticket, number, data, **options)


def load_parts(graph, *parts, mode="insert", branch=None, operation=None, on_error="fail", **options):
    with sluice.DistributedLoad(graph, len(parts), branch=branch, operation=operation) as load:
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            results = list(pool.map(lambda part: stage(load, *part, mode=mode, on_error=on_error), enumerate(parts)))
        return load.commit(results, mode=mode, on_error=on_error, **options)


class PartsTest(ManagedTest):
    place = "G"

    def open(self, failpoint="", **settings):
        self.init(SCHEMA, self.place)
        self.serve_graph(failpoint, **settings)

    def serve_graph(self, failpoint="", **settings):
        tokens = [*(entry("G-" + role, role) for role in ROLES), {**entry(SECRET, "write"), "name": "etl"},
                  {**entry("limited", "write"), "branches": ["job"]}]
        api = {"listen": f"127.0.0.1:{self.port}", "tokens": [entry("operator", "operator")]}
        self.configure({"path": self.place, "tokens": tokens, **settings}, api=api, directory="tenants")
        self.restart(failpoint)
        self.graph, self.admin = self.client(SECRET), self.client("G-admin")

    def client(self, token, name="G"):
        return self.enterContext(sluice.connect(self.url(name), token=token))

    def stored(self, **place):
        return {row["id"]: row["v"] for row in self.graph.to_arrow("P", **place).to_pylist()}

    def holds(self):
        return [folder for folder, _, names in os.walk(self.folder) if "hold" in names]

    def table_files(self):
        return [name for folder, _, names in os.walk(self.folder) if "/tables/" in folder for name in names]

    def abandon(self, **tenant):
        """Leaves a load with two parts and no driver."""
        load = self.ok("POST", "parts_begin", **tenant).document["load"]
        for part, name in enumerate(("P", ":P")):
            self.ok("POST", "parts_stage", f"id\n{part}\n", CSV, load=load, part=part, type=name, **tenant)
        self.assertTrue(self.table_files())
        return load

    def let_time_pass(self):
        (folder,) = self.holds()
        with open(folder + "/hold", "r+b") as hold:
            hold.write((1).to_bytes(8, "little"))

    def await_freed(self):
        self.until("the load is freed", lambda: not self.holds() and not self.table_files())


class Anywhere:
    def test_every_mode(self):
        self.open()
        for name in ("P", ":P"):
            first = load_parts(self.graph, {name: people(1, 2)}, {name: pyarrow.table({"id": [3]})},
                               {"K": [{"from": 1, "to": 3}]}, index=True)
            self.assertEqual((first.inserted, first.repeated, self.graph.log()[0].actor), (4, False, "etl"))
            load_parts(self.graph, {name: people(2, v="y")}, {name: people(4)}, mode="upsert")
            self.assertEqual(self.stored(), {1: "x", 2: "y", 3: None, 4: "x"})
            done = load_parts(self.graph, {name: people(2)}, {name: people(4, 5)}, mode="sync", detach=True)
            self.assertEqual((done.inserted, done.updated, done.deleted), (1, 1, 3))
            load_parts(self.graph, {name: people(7)}, mode="overwrite")
            self.assertEqual(self.stored(), {7: "x"})
            self.assertEqual(load_parts(self.graph, {name: [{"id": 7}]}, mode="delete").deleted, 1)
        self.admin.verify()
        self.until("no load is left", lambda: not self.holds())

    def test_tasks_that_run_twice_or_late_and_a_repeated_load(self):
        self.open()
        with sluice.DistributedLoad(self.graph, 2, operation="night") as load:
            first, clash, second = (stage(load, min(at, 1), {"P": people(key)}) for at, key in enumerate((1, 1, 2)))
            stage(load, 0, {"P": people(9)})
            self.admin.gc(keep=1)
            self.fails("KEY_CONFLICT", load.commit, [first, clash])
            self.fails("USAGE", load.commit, [first])
            request = {"load": json.loads(load.ticket)["load"], "op_id": "night", "results": [first, second]}
            rival = self.send("POST", "parts_commit", json.dumps(request))
            done = load.commit([second, first])
            self.assertEqual(json.load(rival.getresponse())["commit"]["id"], done.commit)
        self.fails("FENCED", stage, load, 0, {"P": people(8)})
        self.assertIsNone(self.ask("POST", "parts_commit", json.dumps(request)).document["error"]["committed"])
        again = load_parts(self.graph, {"P": people(2, 1)}, operation="night")
        self.assertEqual((again.commit, again.repeated, again.inserted), (done.commit, True, 2))
        self.fails("IDEMPOTENCY_CONFLICT", load_parts, self.graph, {"P": people(3)}, operation="night")
        self.admin.gc()
        self.admin.verify()
        self.assertEqual(self.stored(), {1: "x", 2: "x"})

    def test_a_runner_dies_in_each_step(self):
        points = ["hold.after_create", "parts.after_stage", "parts.after_result", "parts.before_commit",
                  *self.COMMIT_POINTS, "parts.after_commit", "hold.after_revoke"]
        self.open()
        for number, chosen in enumerate([[point] for point in points] if LONG else [points[::2], points[1::2]]):
            self.end()
            self.restart(",".join(point + "=kill" for point in chosen))
            commits = len(self.graph.log())
            done = load_parts(self.graph, {"P": people(number, -1, v=str(number))}, mode="upsert")
            self.assertEqual(sum(job["attempts"] - 1 for job in self.jobs() if job["command"] == "parts"), len(chosen))
            self.assertEqual((done.inserted + done.updated, len(self.graph.log())), (2, commits + 1))
            self.admin.gc()
            self.admin.verify()
            self.assertEqual(self.stored(), {-1: str(number), **{key: str(key) for key in range(number + 1)}})

    def test_a_load_outlives_its_host(self):
        self.open()
        with sluice.DistributedLoad(self.graph, None) as load, concurrent.futures.ThreadPoolExecutor() as pool:
            first = stage(load, 0, {"P": people(1)})
            self.end(signal.SIGKILL, -signal.SIGKILL)
            second = pool.submit(stage, load, 1, {"P": pyarrow.table({"id": [2]}).to_reader()})
            self.restart()
            self.admin.gc()
            load.commit([first, second.result()], parts=2)
        self.assertEqual(self.stored(), {1: "x", 2: None})

    def test_an_abandoned_load_expires_after_a_restart(self):
        """The host's own job "parts expire" needs no gc."""
        self.open(maintenance=False)
        load = self.abandon()
        self.end(signal.SIGKILL, -signal.SIGKILL)
        self.let_time_pass()
        self.restart()
        self.await_freed()
        self.assertEqual(self.ask("POST", "parts_renew", load=load).outcome, (409, "FENCED"))
        self.fails("KEY_CONFLICT", load_parts, self.graph, {"P": people(1)}, {"P": people(1)})
        self.await_freed()

    def test_splits_read_one_commit(self):
        self.open()
        load_parts(self.graph, bulky(0, 100), bulky(100, 100))
        splits = {name: self.client("G-read").snapshot().splits(name, 2) for name in ("P", ":P")}
        self.graph.load({"P": people(-1)}, mode="overwrite")
        for name, texts in splits.items():
            read = [self.graph.to_arrow(name, split=text, columns=["id"], where="id > 4")["id"] for text in texts]
            self.assertEqual([ids.to_pylist() for ids in read], [list(range(5, 100)), list(range(100, 200))])
        self.fails("USAGE", self.graph.scan, "K", split=splits["P"][0])
        self.admin.gc(keep=1)
        self.fails("READ_SET_CHANGED", self.graph.scan, "P", split=splits["P"][0])


class OnS3(Anywhere, PartsTest):
    COMMIT_POINTS = ["publish.before_append"]

    def setUp(self):
        super().setUp()
        self.store = shared_server()
        self.bucket = self.store.make_bucket()
        self.place = f"s3://{self.bucket}/G"
        self.environment = {**without_aws(self.environment), **self.store.environment,
                            "SLUICE_CACHE_DIR": self.path("cache")}

    def table_files(self):
        return list(self.store.sizes(self.bucket, "G/tables/"))

    def test_a_part_after_the_commit_is_no_fault_of_the_host(self):
        self.open()
        with sluice.DistributedLoad(self.graph, 1) as load:
            load.commit([stage(load, 0, {"P": people(1)})])
            late = self.ask("POST", "parts_stage", "id\n1\n", CSV, load=json.loads(load.ticket)["load"], type="P")
        self.assertEqual(late.outcome, (409, "FENCED"))

    def test_a_worker_fetches_an_input_with_its_own_keys(self):
        self.open()
        self.store.put(self.bucket, "p.csv", b"id\n1\n")
        with mock.patch.dict(os.environ, self.environment, clear=True):
            self.assertEqual(load_parts(self.graph, {"P": f"s3://{self.bucket}/p.csv"}).inserted, 1)


class InDirectory(Anywhere, PartsTest):
    def test_a_load_goes_on_with_a_stored_ticket_of_each_format(self):
        self.open()
        for version in (1, 2):
            with sluice.DistributedLoad(self.graph, 2) as load:
                first = stage(load, 0, {"P": people(version)})
                self.end()
                (folder,) = self.holds()
                path = Path(folder, "ticket")
                written = json.loads(path.read_text())
                recorded = json.loads((TICKETS / f"{version}.json").read_text())
                recorded.update({name: written[name] for name in ("graph", "attempt", "operation", "schema")})
                self.assertEqual(recorded == written, version == 2)
                path.write_text(json.dumps(recorded, separators=(",", ":")))
                self.restart()
                load.commit([first, stage(load, 1, {"P": people(-version)})])
        self.assertEqual(sorted(self.stored()), [-2, -1, 1, 2])

    COMMIT_POINTS = ["arm.after", "publish.after_log_record_write"]

    def test_files_and_bad_rows_over_each_transport(self):
        self.open()
        pyarrow.parquet.write_table(pyarrow.table({"id": [3]}), self.path("p.parquet"))
        self.write("p.csv", "id,v\n1,a\nbad,b\n")
        for name, graph in (("P", self.enterContext(sluice.connect("G", socket=self.socket_path))), (":P", self.graph)):
            rejects = []
            load_parts(graph, {name: self.path("p.csv")}, {name: self.path("p.parquet")}, {name: people("no", 4)},
                       mode="overwrite", on_error="skip", rejects=rejects)
            self.assertEqual([(each.input, each.line) for each in rejects],
                             [("part 0: p.csv", 3), ("part 2: dicts.jsonl", 1)])
            self.assertEqual(self.stored(), {1: "a", 3: None, 4: "x"})

    def test_optimize_and_index_on_a_cluster_are_refused(self):
        self.open()
        for graph in self.admin, self.enterContext(sluice.connect("G", socket=self.socket_path)):
            for name in "optimize", "index":
                with self.assertRaisesRegex(TypeError, rf"cannot go through a host.* graph\.{name}\(\)"):
                    getattr(graph, name)(map=self.fail)
                self.assertIn("P", getattr(graph, name)()["tables"])

    def test_parts_count_towards_the_quota(self):
        self.open(quota="16M")
        room = (16 << 10) - self.admin.status()["disk_bytes"] // 1024
        first, second = bulky(0, room * 6 // 10), bulky(room, room * 6 // 10)
        with sluice.DistributedLoad(self.graph, 2) as load:
            stage(load, 0, first)
            self.assertNotIn("staged parts", self.fails("QUOTA", stage, load, 1, second).hint)
            self.fails("QUOTA", stage, load, 1, {":P": second["P"]})
            self.assertIn("staged parts", self.fails("QUOTA", self.graph.load, second).hint)
        self.assertEqual(self.table_files(), [])
        self.assertEqual([load_parts(self.graph, second, operation="o").repeated for _ in range(2)], [False, True])

    def test_a_full_graph_takes_a_repeated_load_but_no_large_overwrite_in_small_parts(self):
        self.open(quota="16M", maintenance=False)
        load_parts(self.graph, {"P": people(1)}, operation="o")
        Path(self.path("G/filler")).write_bytes(random.Random(1).randbytes(13 << 20))
        self.fails("QUOTA", load_parts, self.graph, {"P": people(2)})
        self.assertTrue(load_parts(self.graph, {"P": people(1)}, operation="o").repeated)
        with sluice.DistributedLoad(self.graph, 2) as load:
            stage(load, 0, bulky(0, 150), mode="overwrite")
            self.fails("QUOTA", stage, load, 1, bulky(150, 150), mode="overwrite")

    def test_a_closed_load_leaves_nothing_to_gc(self):
        self.open(maintenance=False)
        edge = {"from": 0, "to": 1}
        for mode, rows in (("insert", {**bulky(0, 99), "K": [edge]}), ("sync", bulky(0, 100)),
                           ("upsert", {"P": [{"id": 1}, {"id": 100}]}), ("delete", {"P": [{"id": 2}]})):
            with sluice.DistributedLoad(self.graph, 1) as load:
                tries = [stage(load, 0, rows, mode=mode) for _ in range(2)]
                load.commit(tries[1:], mode=mode, index=mode == "insert")
                self.graph.load({"Person": [{"id": 1, "name": mode}]}, mode="upsert")
            self.assertEqual(self.admin.gc().files, 0, mode)
            self.admin.verify()
        self.assertEqual(set(self.stored()), set(range(101)) - {2})

    def test_a_load_is_closed_after_its_commit_has_expired_or_its_branch_was_replaced(self):
        self.open(maintenance=False)
        with sluice.DistributedLoad(self.graph, 1) as load:
            load.commit([stage(load, 0, bulky(0, 100))])
            self.graph.load({"P": people(-1)})
            self.admin.gc(keep=1)
        self.graph.create_branch("job")
        with sluice.DistributedLoad(self.graph, 1, branch="job") as load:
            load.commit([stage(load, 0, bulky(100, 100))])
            self.graph.merge("job")
            self.graph.delete_branch("job")
            self.graph.create_branch("job")
        self.admin.verify()
        self.assertEqual((len(self.stored()), self.holds()), (201, []))

    def test_a_load_that_outlives_its_receipt_does_not_commit_again(self):
        """A receipt lasts for 10,000 commits, so this gives the marker of one load to another."""
        self.open()
        with sluice.DistributedLoad(self.graph, 1) as first, sluice.DistributedLoad(self.graph, 1) as second:
            first.commit([stage(first, 0, {"P": people(1)})])
            os.rename(*(self.path(f"G/attempts/{json.loads(each.ticket)['load']}/committed")
                        for each in (first, second)))
            error = self.fails("IDEMPOTENCY_CONFLICT", second.commit, [stage(second, 0, {"P": people(2)})])
        self.assertEqual((error.committed, self.stored()), (True, {1: "x"}))

    def test_a_step_arrives_while_its_load_is_freed(self):
        self.open(maintenance=False)
        load = self.abandon()
        with concurrent.futures.ThreadPoolExecutor() as pool, open(self.path(f"G/attempts/{load}/lock"), "r+") as lock:
            fcntl.lockf(lock, fcntl.LOCK_EX)
            reply = pool.submit(self.ask, "POST", "parts_renew", load=load)
            time.sleep(0.5)  # so that the step usually waits for the lock; a later one gets the same reply
            shutil.rmtree(self.path(f"G/attempts/{load}"))
        self.assertEqual(reply.result().outcome, (409, "FENCED"))

    def test_stored_loads(self):
        """The fixture has a load that has committed and one that has not. Their holds last until the year 2200."""
        extract(Path(__file__).parent / "fixtures/held/graph.tar.xz", self.folder, "")
        self.assertEqual(self.done("gc", "G", "--json").document["attempts"], 0)
        self.serve_graph(maintenance=False)
        for request in json.loads(self.read("commits.json")).values():
            self.ok("POST", "parts_commit", json.dumps(request))
            self.ok("POST", "parts_end", load=request["load"])
        freed = self.admin.gc().files  # only the two segments of control/, which the commit has upgraded
        self.assertEqual((self.stored(), self.holds(), freed), ({0: None, 1: None}, [], 2))
        self.admin.verify()

    def test_rights_of_tenants_roles_and_branches(self):
        self.open()
        self.graph.create_branch("job")
        self.graph.load({"P": people(666)})
        other, limited, reader = self.client(self.tenant("H"), "H"), self.client("limited"), self.client("G-read")
        (split,) = self.graph.snapshot().splits("P")
        self.fails("USAGE", other.scan, "P", split=split)
        self.fails("READ_SET_CHANGED", limited.scan, "P", split=split, branch="job")
        for graph in (reader, limited):
            self.fails("PERMISSION", sluice.DistributedLoad, graph, 1)
        with (sluice.DistributedLoad(self.graph, 1) as load, sluice.DistributedLoad(other, 1) as foreign,
              sluice.DistributedLoad(limited, 1, branch="job") as job):
            result, rows = stage(load, 0, {"P": people(1)}), {"P": people(2)}
            self.fails("FENCED", sluice.stage, foreign.location, load.ticket, 0, rows)
            self.fails("PERMISSION", sluice.stage, job.location, load.ticket, 0, rows)
            self.fails("USAGE", sluice.stage, job.location, load.ticket.replace("main", "job"), 0, rows)
            id = json.loads(load.ticket)["load"]
            self.assertEqual(self.ask("POST", "parts_end", token="limited", load=id, branch="job").status, 400)
            for text in (result, f"../{id}/{result}", self.read(f"G/attempts/{id}/{result}.result")):
                self.fails("USAGE", job.commit, [text])
            self.fails("USAGE", foreign.commit, [result])
            with mock.patch.dict(os.environ, SLUICE_TOKEN="limited"):
                job.commit([sluice.stage(self.url(), job.ticket, 0, rows)])
            error = self.fails("CONSTRAINT_TYPE", stage, load, 0, {"P": people("x")})
            load.commit([result])
            self.assertNotIn(SECRET, repr([vars(load), result, split, pickle.dumps(error), self.read("log")]))
        self.assertEqual((set(self.stored()), set(self.stored(branch="job"))), ({1, 666}, {2}))

    def test_a_driver_renews_its_load_and_an_idle_one_expires(self):
        self.open()
        self.ok("POST", "parts_begin", idle_seconds=1)
        self.await_freed()
        with mock.patch("sluice._hosted_parts._RENEWALS", 9000), sluice.DistributedLoad(self.graph, 1):
            hold = Path(*self.holds(), "hold")
            before = hold.read_bytes()
            self.until("it is renewed", lambda: hold.read_bytes() != before)

    def test_a_removed_tenant_keeps_no_load(self):
        self.manage()
        token = self.tenant("H")
        self.abandon(graph="H", token=token)
        self.operator.remove("H", keep="1h")
        self.let_time_pass()
        self.operator.restore("H")
        self.await_freed()
        self.abandon(graph="H", token=token)
        self.operator.remove("H")
        self.await_freed()

    def test_a_full_queue_only_delays_parts(self):
        self.open("parts.after_stage=stop", queue=1, max_jobs=1)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            done = pool.submit(load_parts, self.graph, *({"P": pyarrow.table({"id": [key]})} for key in range(4)))
            runner = self.stopped()
            self.until("a part is refused", lambda: self.graph_status("G")["refused"])
            os.kill(runner, signal.SIGCONT)
            self.assertEqual(done.result().inserted, 4)

    def test_a_load_is_closed_during_a_step(self):
        self.open("parts.after_stage=stop,parts.before_commit=stop")

        def close_during(load, step, *arguments, **options):
            with concurrent.futures.ThreadPoolExecutor() as pool:
                done = pool.submit(step, *arguments, **options)
                runner = self.stopped()
                load.close()
                os.kill(runner, signal.SIGCONT)
                return done.result()

        load = sluice.DistributedLoad(self.graph, 1)
        close_during(load, stage, load, 0, {"P": people(1)})
        self.await_freed()
        load = sluice.DistributedLoad(self.graph, 1)
        close_during(load, load.commit, [stage(load, 0, {"P": people(2)})], workers=1)
        self.until("the load is freed", lambda: not self.holds())
        self.admin.verify()
        self.assertEqual(self.stored(), {2: "x"})

    def test_parts_are_staged_at_once_and_a_commit_can_be_cancelled(self):
        self.open("parts.after_stage=stop,parts.before_commit=stop")
        with sluice.DistributedLoad(self.graph, 2) as load, concurrent.futures.ThreadPoolExecutor() as pool:
            first = pool.submit(stage, load, 0, {"P": people(1)})
            runner = self.stopped()
            second = stage(load, 1, {"P": people(2)})
            os.kill(runner, signal.SIGCONT)
            done = pool.submit(load.commit, [first.result(), second])
            runner = self.stopped()
            self.ok("POST", "cancel", job=self.jobs()[-1]["job"])
            os.kill(runner, signal.SIGCONT)
            self.assertIs(self.fails("CANCELLED", done.result).committed, False)
            self.assertEqual(load.commit([first.result(), second]).inserted, 2)

    def test_gc_frees_an_expired_load_without_a_host(self):
        self.open()
        self.abandon()
        self.end()
        self.assertEqual(self.done("gc", "G", "--json").document["attempts"], 0)
        self.let_time_pass()
        self.done("gc", "G")
        self.assertEqual((self.holds(), self.table_files()), ([], []))

    def test_new_labels_in_each_mode_of_admission(self):
        self.manage()
        for mode in ("single", "queued"):
            self.operator.create(mode, {"open": True}, mode=mode)
            graph = self.client(self.operator.grant(mode, "etl", role="write")["token"], mode)
            load_parts(graph, *({":Town": [{"name": name}]} for name in "abc"))
            self.assertEqual(sorted(graph.to_arrow(":Town")["name"].to_pylist()), list("abc"))

    def test_uploads_that_together_exceed_max_body_take_turns_over_tls(self):
        self.host("G", max_body="4M", tls=self.certify())
        with sluice.connect(self.url(scheme="https"), token="G-write", ca_file=self.path("cert.pem")) as graph:
            self.assertEqual(load_parts(graph, *(bulky(3000 * part, 3000) for part in range(3))).inserted, 9000)
            self.fails("RESOURCE_LIMIT", load_parts, graph, bulky(9000, 5000))

    def test_limits(self):
        self.open()
        self.fails("RESOURCE_LIMIT", sluice.DistributedLoad, self.graph, 10001)
        self.assertEqual(self.ask("POST", "parts_begin", idle_seconds=21601).status, 400)
        for _ in range(64):
            self.ok("POST", "parts_begin")
        self.fails("RESOURCE_LIMIT", sluice.DistributedLoad, self.graph, 1)

    def copy_with_dask(self):
        import sluice.dask

        self.graph.create_branch("job")
        graph = self.client("limited")
        sluice.dask.load(graph, {"P": [bulky(0, 100)["P"], bulky(100, 100)["P"]]}, branch="job")
        frame = sluice.dask.read(graph, "P", partitions=2, where="id >= $least", parameters={"least": 50}, branch="job")
        graph.load({"P": people(1000)}, branch="job")
        self.assertNotIn("limited", repr(dict(frame.optimize().dask)) + frame.expr.tree_repr())
        self.assertEqual((frame.npartitions, sluice.dask.load(self.graph, {":P": frame[["id"]]}).inserted), (2, 150))
        self.assertEqual(self.stored(), dict.fromkeys(range(50, 200)))

    def test_dask(self):
        self.open()
        self.copy_with_dask()

    def test_the_manual(self):
        self.open()
        (example,) = examples_in("docs/guides/clusters.md", "Loading through a host")
        exec(example, {"url": self.url(), "token": SECRET})
        self.assertEqual(self.graph.count("Person"), 2)

    @unittest.skipUnless(LONG, "slow")
    def test_a_dask_cluster_that_loses_a_worker(self):
        import sluice.dask
        from support.dask_cluster import KillOnce, local_cluster

        mark = self.path("died")
        self.open()
        with local_cluster(self.folder, 2) as client:
            client.register_plugin(KillOnce(mark, 0))
            self.copy_with_dask()
            self.fails("CONSTRAINT_TYPE", sluice.dask.load, self.graph, {"P": people("x")})
            logs = repr([client.get_worker_logs(), client.get_scheduler_logs()])
        self.assertEqual((os.path.exists(mark), "CONSTRAINT_TYPE" in logs, SECRET in logs), (True, True, False))


class WithStandby(MachinesTest):
    def test_only_the_commit_waits_for_the_copy_and_a_failover_ends_a_load(self):
        a, b = (self.machine(lag_seconds=0.1, acknowledge="copied") for _ in range(2))
        a.environment["SLUICE_TEST_COPY_WAIT"] = "60000"
        a.boot()
        token = a.tenant("t", 1)
        graph = self.enterContext(sluice.connect([a.url("t"), b.url("t")], token=token))
        b.boot("--standby")
        a.cut()
        with (sluice.DistributedLoad(graph, 1) as copied, sluice.DistributedLoad(graph, 1) as lost,
              concurrent.futures.ThreadPoolExecutor() as pool):
            first, second = stage(copied, 0, {"P": [{"id": 2}]}), stage(lost, 0, {"P": [{"id": 3}]})
            done = pool.submit(copied.commit, [first])
            a.until("the commit waits", lambda: any(job["state"] == "copying" for job in a.jobs()))
            a.proxy.rule = lambda request: None
            done.result()
            a.kill()
            b.run_host("promote")
            self.assertIs(b.fails("FENCED", lost.commit, [second]).committed, False)
        self.assertEqual(b.ids("t", token), [1, 2])


if __name__ == "__main__":
    main()
