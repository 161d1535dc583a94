#!/usr/bin/env python3
"""Whatever fails in a pool's supervisor, `committed` agrees with the log.

strace fails one system call of the supervisor per run; workers are not traced. A failpoint kills the leader before or
after its commit, so that the calls that handle its death fail too.
"""

import collections
import os
import re
import signal
import subprocess

from support.program import SANITIZED, ProgramTest, end_of_orphans, main, some

LONG = bool(os.environ.get("SLUICE_LONG"))
SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64"}}},
    "edges": {"E": {"from": "P", "to": "P", "properties": {}}},
}
LOAD = ("load", "G", "E=e.csv")
BEFORE_COMMIT, ARMED, AFTER_COMMIT = "gates.after=kill", "arm.after=kill", "publish.after_mark=kill"
# These cannot fail with the arguments that they get, or belong to the allocator.
INFALLIBLE = {"getpid", "geteuid", "rt_sigprocmask", "munmap", "madvise", "brk", "futex", "exit_group", "getrandom"}
if SANITIZED:  # its allocator aborts
    INFALLIBLE.add("mmap")
# The tests of the volume fail each of these, so a short run only samples them.
FILE_CALLS = {"openat", "openat2", "close", "read", "pread64", "statx", "newfstatat", "fstat", "fcntl", "unlinkat",
              "getdents64", "lseek"}


class Outcome(ProgramTest):
    leaks = False  # the leak check does not work under ptrace

    def setUp(self):
        super().setUp()
        self.init(SCHEMA)
        self.write("e.csv", "from,to\n1,1\n")
        self.load("P=" + self.write("p.csv", "id\n1\n"), "E=e.csv")
        self.head = self.newest()

    def newest(self):
        return self.done("log", "G", "-n", "1", "--json").document["commit"]

    def run_traced(self, words, failpoint, *faults):
        """Checks the command's claim against the log, and returns it: "ok", True, False or None."""
        self.require_ptrace()
        command = ["strace", "-o", "trace", *[f"--inject={fault}" for fault in faults], self.program, *words]
        result = self.finish(subprocess.Popen(
            [*command, "--workers", "1", "--json"], cwd=self.folder, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
            env={**self.environment, "SLUICE_FAILPOINT": failpoint}))
        self.assertEqual(end_of_orphans(), [])
        context = (faults, result.code, result.err)
        if result.code == -9 and faults and failpoint == AFTER_COMMIT:
            # It ended a worker that had armed, and then met the failpoint in its own recovery.
            self.done("recover", "G")
            self.head = self.newest()
            return None
        self.assertGreaterEqual(result.code, 0, context)
        claim = "ok"
        if result.code != 0:
            self.assertIn("committed: ", result.err, context)
            claim = {"yes": True, "no": False, "unknown": None}[re.search(r"committed: (\w+)", result.err)[1]]
            self.done("recover", "G")  # "no" also means that recovery will not commit it
        before, self.head = self.head, self.newest()
        if claim is not None:
            self.assertEqual(self.head != before, bool(claim), context)
        if claim is True:
            self.assertIn(self.head, result.err)
        return claim

    def traced_calls(self):
        """The calls of the last run from the start of the pool on: name, occurrence, and whether it is file I/O."""
        seen = collections.Counter()
        for name, arguments in re.findall(r"^(\w+)\((.*)", self.read("trace"), re.M):
            seen[name] += 1
            if seen["epoll_create1"] and name not in INFALLIBLE:
                # Opening a file first polls the standard descriptors.
                yield name, seen[name], name in FILE_CALLS or arguments.startswith("[{fd=0,")

    def test_every_call_of_the_supervisor_fails(self):
        claims = set()
        for failpoint in ("", BEFORE_COMMIT, ARMED, AFTER_COMMIT) if LONG else (AFTER_COMMIT,):
            self.assertEqual(self.run_traced(LOAD, failpoint), "ok")
            calls = list(self.traced_calls())
            chosen = [call for i, call in enumerate(calls) if LONG or not call[2] or (len(calls) - 1 - i) % 40 == 0]
            for name, number, _ in some(chosen, 8):
                claims.add(self.run_traced(LOAD, failpoint, f"{name}:error=EIO:when={number}"))
        self.assertLessEqual({"ok", False}, claims)
        self.clean()

    def test_the_log_decides_after_a_leader_died(self):
        no_successor = ",worker.after_start=error@2"
        for words in (LOAD, ("index", "G"), ("optimize", "G")):
            for failpoint, committed in some([(AFTER_COMMIT, True), (BEFORE_COMMIT, False), (ARMED, True)], 1):
                with self.subTest(command=words[0], failpoint=failpoint):
                    self.load("E=e.csv")
                    self.head = self.newest()
                    self.assertIs(self.run_traced(words, failpoint + no_successor), committed)
        if LONG:  # forking is retried for 30 s
            self.assertIs(self.run_traced(LOAD, AFTER_COMMIT, "clone:error=EAGAIN:when=2+"), True)
        self.clean()

    def test_a_load_that_creates_its_branch(self):
        for failpoint, committed in ((BEFORE_COMMIT, False), ("finalize.before_retire=kill", True)):
            result = self.run_program(*LOAD, "--branch", "new", "--create-branch", "--workers", "1", "--json",
                                      env={"SLUICE_FAILPOINT": failpoint + ",worker.after_start=error@2"})
            self.assertIs(result.error["committed"], committed)
            self.assertEqual('"new"' in self.done("branch", "list", "G", "--json").out, committed)

    def test_a_known_outcome_outranks_a_failed_cleanup(self):
        self.assertEqual(self.run_traced(LOAD, "", "wait4:error=EIO"), "ok")

    def test_a_worker_that_cannot_be_reaped_leaves_the_outcome_unknown(self):
        self.assertIsNone(self.run_traced(LOAD, AFTER_COMMIT, "wait4:error=EIO"))

    def test_a_worker_that_cannot_be_watched_does_no_work(self):
        for number in (1, 2):  # the first leader, then its successor; the delay would let either take over the job
            fault = f"pidfd_open:error=EIO:delay_enter=200ms:when={number}"
            self.assertEqual(self.run_traced(LOAD, AFTER_COMMIT, fault), "ok")
        self.assertEqual(self.done("count", "G", "--json").document["E"], 3)

    def test_children_that_the_embedding_program_reaps(self):
        self.assertEqual(self.run_traced(LOAD, AFTER_COMMIT, "wait4:error=ECHILD"), "ok")
        self.assertEqual(self.done("count", "G", "--json").document["E"], 2)

    def test_sigchld_is_ignored(self):
        for words in (("init", "H", "--schema", "schema.json"), LOAD, ("index", "G"), ("optimize", "G")):
            self.done(*words, preexec_fn=lambda: signal.signal(signal.SIGCHLD, signal.SIG_IGN))
        self.assertEqual(self.done("count", "G", "--json").document["E"], 2)


if __name__ == "__main__":
    main()
