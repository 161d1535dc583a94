#!/usr/bin/env python3
"""Every writer meets every retry rule of the contract.

A run takes one window for a rule, and SLUICE_LONG=1 all. A sanitized run takes a sample of the writers.
"""

import contextlib
import subprocess

from support.program import Result, main

from matrix.cells import GRACE, OPERATION
from matrix.rules import LONG, Rules
from matrix.writers import WRITERS, Writer

IDENTIFIED = [writer for writer in WRITERS if writer.operation]
UNLOCKED = ("barrier.after", "prepare.after_pin", "purge.after_rewrite", "purge.after_segment", "parts.before_commit")
UNKNOWN_COMMIT = "01890a5d-ac96-7b4b-8cce-b302099a8057"


def is_conditional(writer: Writer) -> bool:
    """Does it take --if-head?"""
    return writer.commits and writer.operation and writer.branches[0] == "main"


class Retries(Rules):
    def request(self, writer: Writer, conditional: bool) -> list[str]:
        if conditional and is_conditional(writer):
            return [*self.words(writer), "--if-head", self.commits(writer)[0]["commit"]]
        return self.words(writer)

    def any_request(self, writer: Writer) -> list[str]:
        """One that passes all the writer's windows. A conditional write never plans twice."""
        plans_twice = writer.route.get("load.after_edits", 0) > 1
        return self.request(writer, self.dice.random() < 0.5 and not plans_twice)

    def expect_receipt(self, first: Result, again: Result) -> None:
        for member in ("commit", "inserted", "updated", "deleted"):
            self.assertEqual(again.document.get(member), first.document.get(member), member)

    def expect_repeated(self, writer: Writer, words: list[str], first: Result) -> None:
        before = self.heads(writer)
        again = self.done(*words, env=writer.env)
        self.assertEqual(self.heads(writer), before)
        if writer.operation:
            self.expect_receipt(first, again)
            self.assertIs(again.document["repeated"], True)

    def expect_once(self, writer: Writer, answer: Result) -> None:
        self.assertEqual(self.see(writer)["said"], self.template(writer)[1]["said"])
        if writer.commits and writer.operation:
            commits = [line["commit"] for line in self.commits(writer) if line["operation_id"] == OPERATION]
            self.assertEqual(commits, [answer.document["commit"]["id"]])

    def expect_refusal(self, writer: Writer, words: list[str], code: str) -> None:
        before = self.heads(writer)
        self.failed(self.run_program(*words, env=writer.env), code)
        self.assertEqual(self.heads(writer), before)

    def windows(self, writer: Writer, prefixes: tuple[str, ...]) -> list[str]:
        """Each passage of the writer's failpoints whose names begin so."""
        counts = sorted(self.template(writer)[2].items())
        return [f"{name}@{n + 1}" for name, count in counts if name.startswith(prefixes) for n in range(min(count, 4))]

    # ---- rules ----

    def exact_retry(self, writer: Writer, conditional: bool = False) -> None:
        """At once and after a write; in a sample also after a new schema, gc, and the removal of its types."""
        words = self.request(writer, conditional)
        first = self.done(*words, env=writer.env)
        self.expect_repeated(writer, words, first)
        self.done("mutate", "G", "next.jsonl")
        self.expect_repeated(writer, words, first)
        if writer.operation and (LONG or self.dice.random() < 1 / 3):
            self.done("load", "G", "P=later.csv", "--evolve")
            self.expect_repeated(writer, words, first)
            self.done("revert", "G", "--to", "1")
            self.done("gc", "G", "--keep", "1")
            self.expect_repeated(writer, words, first)
            self.done("schema", "apply", "G", "foreign.json", "--allow-data-loss")
            again = self.run_program(*words, env=writer.env)
            if again.code == 0:
                self.expect_receipt(first, again)
            else:  # its input can no longer be read, so it cannot be compared
                self.assertIsNot(again.error["committed"], False, again.err)

    def conditional_retry(self, writer: Writer) -> None:
        self.expect_refusal(writer, [*self.words(writer), "--if-head", UNKNOWN_COMMIT], "READ_SET_CHANGED")
        self.exact_retry(writer, conditional=True)

    def other_content(self, writer: Writer) -> None:
        self.done(*self.words(writer), env=writer.env)
        self.done("mutate", "G", "next.jsonl")
        self.expect_refusal(writer, self.words(writer, writer.other), "IDEMPOTENCY_CONFLICT")

    def id_of_another_writer(self, writer: Writer) -> None:
        self.done("mutate", "G", "next.jsonl", "--op-id", OPERATION)
        self.expect_refusal(writer, self.words(writer), "IDEMPOTENCY_CONFLICT")

    def concurrent_retry(self, writer: Writer) -> None:
        """The retry overtakes the first attempt where that holds no lock, and races it from the other windows."""
        for window in self.some_of(
            self.windows(writer, (*UNLOCKED, "prepare.", "arm.", "publish.", "branch.")) or ["volume.sync"]
        ):
            self.prepare(writer)
            words = self.any_request(writer)
            with self.subTest(window=window, words=words), self.stopped(words, window, writer.env) as resume:
                with self.running(words, writer.env) as retry:
                    with contextlib.suppress(subprocess.TimeoutExpired):  # either order must give the same
                        retry.wait(2 if window.startswith(UNLOCKED) else GRACE)
                    answers = [self.succeeded(resume()), self.succeeded(self.finish(retry))]
                self.expect_once(writer, answers[0])
                if writer.operation:
                    self.expect_receipt(*answers)
                    self.assertEqual(sorted(answer.document["repeated"] for answer in answers), [False, True])

    def retry_after_kill(self, writer: Writer) -> None:
        """Nobody recovers in between."""
        prefixes = ("prepare.", "arm.", "publish.", "finalize.", "purge.", "parts.", "branch.", "new_branch.", "gc.")
        for window in self.some_of(self.windows(writer, prefixes) or ["volume.sync"]):
            self.prepare(writer)
            words = self.any_request(writer)
            with self.subTest(window=window, words=words):
                self.kill(words, window, writer.env)
                self.expect_once(writer, self.done(*words, env=writer.env))
                self.clean()

    # ---- tests ----

    def setUp(self) -> None:
        super().setUp()
        self.write("later.csv", "id,name,later\n902,later,x\n")
        self.write("foreign.json", {"nodes": {"Z": {"key": "id", "properties": {"id": "int64"}}}})

    def test_an_exact_retry_returns_the_first_receipt_and_commits_nothing(self) -> None:
        self.for_each(self.exact_retry)
        self.for_each(self.conditional_retry, writers=filter(is_conditional, WRITERS))

    def test_a_used_id_with_other_content_changes_nothing(self) -> None:
        self.for_each(self.other_content, writers=IDENTIFIED)
        self.for_each(self.id_of_another_writer, writers=filter(is_conditional, WRITERS))

    def test_a_retry_during_or_after_an_unfinished_attempt_commits_once(self) -> None:
        self.for_each(self.concurrent_retry, writers=[each for each in WRITERS if each.operation or each.commits])
        self.for_each(self.retry_after_kill)


if __name__ == "__main__":
    main()
