#!/usr/bin/env python3
"""Under "fit_quota", a write that meets the quota waits while the host makes room, and fails only if there is none.

The schedule clock is held, so every round of maintenance here begins for a waiting write.
"""

import json
import os
import signal
import socket
import subprocess
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from managed import ManagedTest, sluice
from serving import insert
from support.program import main
from support.seeds import noise_text

PACKAGED = json.loads((Path(__file__).parents[2] / "packaging/serve.json").read_text())["defaults"]
OPTIMIZE = {**PACKAGED["maintenance"]["optimize"], "compress": False}  # so that sizes are known
MIB = 1 << 20
QUOTA = 8 * MIB
NEW_ROWS = "MATCH (p:P) WHERE p.id >= 1000 RETURN p.id AS id, p.v AS v ORDER BY id"


def make_rows(first: int, size: int) -> str:
    """A hundred of them."""
    return "id,v\n" + "".join(f"{key},{noise_text(size // 100)}\n" for key in range(first, first + 100))


class Room(ManagedTest):
    real_time = False

    def begin(self, failpoint: str = "", workers: int = 2, reader_wait_ms: int = 0, **settings: object) -> None:
        env = {"SLUICE_TEST_READER_WAIT_MS": str(reader_wait_ms)}
        defaults = {**PACKAGED, "quota": QUOTA, "maintenance": {"optimize": OPTIMIZE}}
        self.manage(defaults=defaults, failpoint=failpoint, workers=workers, env=env)
        self.token = self.tenant("t", **settings)
        self.graph = self.open()

    def open(self) -> Any:
        return self.enterContext(sluice.connect(self.url("t"), token=self.token))

    def load(self, first: int, size: int, mode: str = "upsert") -> Any:
        return self.graph.load({"P": self.path(self.write("p.csv", make_rows(first, size)))}, mode=mode)

    def fill(self, megabytes: int = 8) -> None:
        """Adds so much history, of 1 MiB of rows."""
        self.operator.update("t", quota="32M")
        for _ in range(megabytes):
            self.load(0, MIB)
        self.operator.update("t", quota=QUOTA)

    def fill_and_commit(self) -> None:
        """One write waits, and commits beyond the quota. So the next gc expires history."""
        self.fill()
        self.load(0, 1000)
        self.fill(1)  # under a new quota, the next write waits again

    def count_waits(self) -> int:
        return int(self.read("log").count("event=job-needs-room"))

    def count_rounds(self) -> int:
        return sum(self.graph_status("t")["maintenance"]["gc"].values())

    def assert_waits(self, write: Callable[[], object], rows: int) -> None:
        waits, before = self.count_waits(), self.graph.count("P")
        write()
        self.assertGreater(self.count_waits(), waits)
        self.assertEqual(self.graph.count("P"), before + rows)

    def pipe(self, rows: str) -> Any:
        environment = {"SLUICE_SOCKET": self.socket_path}
        process = self.start("load", "t", "P=-", "--json", stdin=subprocess.PIPE, env=environment)
        out, err = process.communicate(rows.encode())
        return process.returncode, out.decode() + err.decode()

    def test_each_kind_of_write_waits_and_commits_once(self) -> None:
        self.begin()
        self.graph.create_branch("side")
        self.graph.mutate(insert(1000), branch="side")
        words = {"graph": "t", "command": "mutate", "words": ["t"], "text": insert(1003)}
        writes: dict[str, tuple[Callable[[], object], int]] = {
            "merge": (lambda: self.graph.merge("side", delete_source=True), 1),
            "mutation": (lambda: self.graph.mutate(insert(1001)), 1),
            "statement": (lambda: self.graph.query("CREATE (:P {id: 1002})"), 1),
            "words": (lambda: self.assertEqual(self.ask_socket(words), (0, "")), 1),
            "load": (lambda: self.load(2000, 1000, "insert"), 100),
            "checkpoint": (lambda: self.graph.create_checkpoint("now"), 0),
        }
        for name, (write, rows) in writes.items():
            with self.subTest(name):
                self.fill()
                self.assert_waits(write, rows)
        self.assertNotIn("code=QUOTA", self.read("log"))
        self.end()

    def ask_socket(self, params: dict[str, Any]) -> tuple[int, str]:
        connection = self.connect()
        result = connection.ask("submit", **params)["result"]
        connection.close()
        return result["exit"], result.get("stderr", "")

    def test_concurrent_mutations_all_commit(self) -> None:
        self.begin()
        clients = [self.open() for _ in range(8)]
        self.fill()
        with ThreadPoolExecutor(len(clients)) as pool:
            self.assert_waits(lambda: list(pool.map(lambda i: clients[i].mutate(insert(1000 + i)), range(8))), 8)
        self.end()

    def test_a_load_that_is_stopped_half_way_is_repeated_even_from_a_pipe(self) -> None:
        self.begin()
        rows = make_rows(1000, 3 * MIB // 2)
        self.fill(6)
        self.assert_waits(lambda: self.assertEqual(self.pipe(rows)[0], 0), 100)
        stored = "".join(f"{row['id']},{row['v']}\n" for row in self.graph.query(NEW_ROWS))
        self.assertTrue("id,v\n" + stored == rows)
        self.fill(1)
        self.assert_waits(lambda: self.load(2000, 4 * MIB, "insert"), 100)
        self.end()

    def test_a_part_of_a_distributed_load_waits(self) -> None:
        self.begin()
        self.fill(6)
        data = {"P": self.path(self.write("part.csv", make_rows(1000, 5 * MIB // 2)))}

        def load_in_parts() -> None:
            with sluice.DistributedLoad(self.graph, 1) as load:
                load.commit([sluice.stage(load.location, load.ticket, 0, data)])

        self.assert_waits(load_in_parts, 100)
        self.end()

    def test_a_pipe_without_a_record_is_not_read_again(self) -> None:
        self.begin()
        self.fill(6)
        connection = self.connect()
        file = self.path(self.write("p.csv", make_rows(1000, 3 * MIB)))
        job = {"graph": "t", "command": "load", "words": ["t", "P=-"], "inputs": ["-"]}  # it lacks "once"
        with subprocess.Popen(["cat", file], stdout=subprocess.PIPE) as cat:
            assert cat.stdout
            connection.send("submit", 1, [cat.stdout.fileno()], **job)
            result = connection.receive()["result"]
        connection.close()
        self.assertEqual((result["exit"], self.count_waits(), self.graph.count("P")), (10, 0, 100), result)
        self.end()

    def test_a_write_that_has_waited_may_use_the_space_of_all_history(self) -> None:
        self.begin()
        self.fill(4)
        self.assert_waits(lambda: self.load(1000, 11 * MIB // 2, "insert"), 100)
        self.assertNotIn("last=1", self.read("log"))
        self.graph.mutate(insert(2000))
        self.end()

    def test_a_waiting_write_blocks_no_read_and_can_be_cancelled(self) -> None:
        self.begin("gc.before_boundary=stop", queue=2, max_jobs=1)
        other = self.tenant("other")
        self.fill_and_commit()
        cancelled, timed = self.connect(), self.connect()
        cancelled.submit("t", "mutate", {"text": insert(1000)})
        gc = self.stopped()
        timed.submit("t", "query", {"query": "CREATE (:P {id: 1001})", "timeout": 30})
        self.until("both wait", lambda: self.count_waits() == 3)
        self.assertEqual(self.graph.query("MATCH (p:P) RETURN count(p) AS n")[0]["n"], 100)
        self.ok("POST", "mutate", insert(1), graph="other", token=other)
        (job,) = (job for job in self.jobs() if job["state"] == "queued" and job["command"] == "mutate")
        self.assertIn("result", timed.ask("cancel", job=job["job"]))
        self.assertIn("CANCELLED", json.dumps(cancelled.receive()))
        self.clock.skip(31)
        self.assertIn("TIMEOUT", json.dumps(timed.receive()))
        os.kill(gc, signal.SIGCONT)
        self.graph.mutate(insert(1002))
        self.assertEqual(self.graph.count("P"), 101)
        cancelled.close()
        timed.close()
        self.end()

    def test_a_cleanup_that_frees_nothing_is_not_repeated(self) -> None:
        self.begin(quota="32M")
        for number in range(3):
            self.load(0, 3 * MIB)
            self.graph.create_checkpoint(f"c{number}")
        self.operator.update("t", quota=QUOTA)
        for _ in range(5):
            refusal = self.fails("QUOTA", self.graph.mutate, insert(1000))
            self.fails("QUOTA", self.load, 1000, 1000)
        self.assertIn("checkpoints: 3", refusal.message)
        self.assertIn("cannot make enough room", refusal.hint)
        self.assertEqual(self.count_rounds(), 2)
        head = self.graph.log(limit=1)
        self.elapse(300)
        self.fails("QUOTA", self.graph.mutate, insert(1000))
        self.assertEqual((self.count_rounds(), self.graph.log(limit=1)), (3, head))  # and no further purge
        for number in range(3):
            self.graph.delete_checkpoint(f"c{number}")
        self.assert_waits(lambda: self.graph.mutate(insert(1000)), 1)
        self.end()

    def test_checkpoints_keep_little_of_the_log(self) -> None:
        self.begin()
        for key in range(140):  # 64 commits fill 256 KiB
            self.graph.mutate(insert(key))
            if key == 80:
                self.graph.create_checkpoint("second-segment")
        refusal = self.fails("QUOTA", self.load, 1000, 2 * QUOTA)  # the last attempt may pass the quota a little
        self.assertRegex(refusal.message, r"this job so far: .* logs of checkpoints: 2\d\d\.\d KiB, other logs: ")
        self.assertIn("delete checkpoints", refusal.hint)
        self.assertNotIn("delete rows", refusal.hint)
        self.end()

    def test_the_last_attempt_waits_for_a_reader(self) -> None:
        self.begin(reader_wait_ms=600_000)
        transaction = self.open().transaction()
        transaction.query("CREATE (:P {id: 1000})")
        self.fill()
        writer = self.connect().submit("t", "mutate", {"text": insert(2000)})
        self.until("the final round begins", lambda: self.count_waits() == 2)
        self.until("gc runs", lambda: any((job["command"], job["state"]) == ("gc", "running") for job in self.jobs()))
        self.assertEqual(self.graph.count("P"), 100)
        transaction.rollback()
        self.assertEqual(writer.receive()["result"]["exit"], 0)
        writer.close()
        self.end()

    def test_a_load_that_never_fits_leaves_no_files_in_the_way(self) -> None:
        self.begin()
        first = self.load(0, MIB).commit
        self.load(0, MIB)
        for _ in range(2):
            refusal = self.fails("QUOTA", self.load, 1000, 2 * QUOTA)
        self.assertRegex(refusal.message, r"\(this job so far: [\d.]+ MiB, tables of main: ")
        self.assertIn("stages its input uncompressed", refusal.hint)
        self.assertEqual((self.count_rounds(), self.graph.count("P", at=first)), (2, 100))
        self.load(1000, 4 * MIB)
        self.end()

    def test_the_files_of_a_refused_upsert_do_not_refuse_the_next_write(self) -> None:
        def reload(mode: str, count: int = QUOTA // 3 // 1024) -> None:
            rows = "".join(f"{key},{noise_text(1024)}\n" for key in range(count))
            self.graph.load({"P": self.path(self.write("p.csv", "id,v\n" + rows))}, mode=mode)

        self.begin()
        reload("insert")
        reload("upsert", 1000)  # so that there is history to expire
        for _ in range(2):  # it fails after it has staged its input, and leaves that to gc
            refusal = self.fails("QUOTA", reload, "upsert")
            self.assertRegex(refusal.message, r"this job so far: [\d.]+ MiB, .* other files: 1\.\d MiB")  # the history
            self.assertIn("load less at a time", refusal.hint)
        reload("overwrite")
        self.end()

    def fill_the_log(self) -> None:
        """Only a purge makes room afterwards, because the active segment was made without "fit_quota"."""
        self.operator.update("t", retention={**PACKAGED["retention"], "fit_quota": False})
        self.load(0, 7 * MIB)
        for key in range(1000, 1030):
            self.graph.mutate([{"op": "insert", "node": "P", "set": {"id": key, "v": noise_text(40_000)}}])
            self.graph.mutate([{"op": "delete", "node": "P", "key": key}])
        self.operator.update("t", quota=QUOTA, retention=PACKAGED["retention"])

    def test_a_purge_frees_deleted_rows_that_the_log_holds(self) -> None:
        self.begin(quota="32M")
        self.fill_the_log()
        self.assert_waits(lambda: self.graph.mutate(insert(2000)), 1)
        self.assertIn("last=1", self.read("log"))
        self.end()

    def test_readers_that_hold_every_slot_do_not_starve_the_last_attempt(self) -> None:
        self.begin("purge.after_commit=stop", workers=1, quota="32M")
        self.fill_the_log()
        writer = self.connect().submit("t", "mutate", {"text": insert(2000)})
        purge = self.stopped_process(self.server)
        reader = self.connect().submit("t", "query", {"query": "MATCH (p:P) RETURN p.v"}, stream=True)
        reader.receive()  # it runs, and then blocks on the unread rows
        os.kill(purge, signal.SIGCONT)
        self.until("the final round has ended", lambda: self.count_rounds() == 2)
        self.assertEqual(self.graph_status("t")["queued"], 1)
        reader.close()
        self.assertEqual(writer.receive()["result"]["exit"], 0)
        writer.close()
        self.assertEqual(self.count_rounds(), 2)
        self.end()

    def test_the_deadline_of_the_graph_ends_a_wait(self) -> None:
        self.begin("gc.before_boundary=stop", deadline_seconds=600)
        self.fill_and_commit()
        writer = self.connect().submit("t", "mutate", {"text": insert(1000)})
        self.stopped()
        self.clock.skip(601)  # which ends the stopped gc too
        error = writer.receive()["error"]["data"]
        writer.close()
        self.assertEqual((error["code"], error["committed"]), ("TIMEOUT", False))
        self.assertIn("waited for room", error["message"])
        self.graph.mutate(insert(1001))
        self.assertEqual([row["id"] for row in self.graph.query(NEW_ROWS)], [1001])
        self.end()

    def test_a_write_does_not_begin_again_once_the_graph_is_read_only(self) -> None:
        self.begin()
        self.fill(6)
        source, feeder = (self.enterContext(end) for end in socket.socketpair())
        load = self.connect().submit("t", "load", {"inputs": ["P=-"]}, [source.fileno()], inputs=["-"], once=True)
        source.close()
        self.until("the load runs", lambda: self.graph_status("t")["running"] == 1)
        operator = self.connect()
        operator.send("update_graph", graph="t", settings={"read_only": True})
        self.until("it is in force", lambda: self.operator.show("t").get("read_only"))
        feeder.sendall(make_rows(1000, 6 * MIB).encode())
        feeder.close()
        self.assertIn('"read_only": true', json.dumps(load.receive()))
        self.assertTrue(operator.receive()["result"]["read_only"])
        self.assertEqual(self.graph.count("P"), 100)
        load.close()
        operator.close()
        self.end()

    def test_writes_keep_their_order_in_queued_mode(self) -> None:
        self.begin(mode="queued")
        self.fill()
        connection = self.connect()
        for text in (insert(1000), '{"op": "delete", "node": "P", "key": 1000}\n'):
            connection.submit("t", "mutate", {"text": text})
        self.assertEqual([connection.receive()["result"]["exit"] for _ in range(2)], [0, 0])
        connection.close()
        self.assertEqual((self.count_waits(), self.graph.count("P")), (1, 100))
        self.end()

    def test_a_transaction_survives_the_waits_of_its_steps(self) -> None:
        self.begin()
        self.fill()
        with self.open().transaction() as transaction:
            transaction.query("CREATE (:P {id: 1000})")
        self.assertEqual(self.count_waits(), 1)
        for statements in (1, 2):
            self.fill()
            self.operator.update("t", quota="32M")
            with self.open().transaction() as transaction:
                transaction.query("CREATE (:P {id: $id})", {"id": 1000 + statements})
                self.operator.update("t", quota=QUOTA)
                if statements == 2:
                    transaction.query("CREATE (:P {id: 2000})")
        self.assertEqual((self.count_waits(), self.graph.count("P")), (3, 104))
        self.end()

    def test_a_clock_that_was_set_back_costs_only_the_oldest_history(self) -> None:
        self.begin()
        self.clock.skip(1800)
        self.operator.update("t", quota="32M")
        commits = [self.load(0, MIB).commit for _ in range(8)]
        self.operator.update("t", quota=QUOTA)
        self.end()
        self.clock = self.make_clock()
        self.environment.update(self.clock.environment)
        self.restart()
        self.graph = self.open()
        self.assert_waits(lambda: self.graph.mutate(insert(1000)), 1)
        self.elapse(3000)  # the schedule dates from before the clock was set back
        self.fails("NOT_FOUND", self.graph.count, "P", at=commits[0])
        self.assertEqual(self.graph.count("P", at=commits[-2]), 100)
        self.end()


if __name__ == "__main__":
    main()
