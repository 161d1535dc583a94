"""The intended differences between a release and the current build. No other file excuses one.

An exception names its releases, gives its reason, and recognizes its cause in a compare.Difference. It must not match
by the symptom alone. It may match a release's wording, which cannot change any more. Each must match in the fixed
seeds, so that one which has become needless is noticed. Where it can, an exception also has a rewrite, which removes
the cause from the program: the step must then agree.

An exception needs an entry under "Upgrading" or "Changed" in CHANGELOG.md, unless the release refused the step
or answered wrongly.
"""

import functools
import json
import re
from pathlib import PurePath
from typing import Callable, NamedTuple, Optional

from releases.program import WRITES, parse, text_of


class Intended(NamedTuple):
    name: str
    releases: tuple
    reason: str
    has_cause: Callable
    rewrite: Optional[Callable] = None  # from a difference to its program without the cause

    def covers(self, difference):
        return (difference.release in self.releases and bool(self.has_cause(difference))
                and (not self.rewrite or self.rewrite(difference) != difference.program))


EXCEPTIONS = []


def exception(*releases, rewrite=None):
    """Lists a predicate as an exception. Its docstring is the reason."""

    def register(has_cause):
        EXCEPTIONS.append(Intended(has_cause.__name__, releases, has_cause.__doc__, has_cause, rewrite))
        return has_cause

    return register


# Facts about a difference


def errors(difference):
    return (difference.old, difference.new) if difference.member == "error" else None


def old_said(difference, words):
    return words in difference.outcome(difference.old_outcomes).get("said", "")


def is_open(difference):
    return bool(re.search(r"'--open'|^create\('graph', None", creation_of(difference)))


def creation_of(difference):
    return text_of(step for step in difference.program if step.kind in ("create", "sluice init"))


def input_files(difference):
    """The texts of the files in the directories that the step reads, by path."""
    return {step.arguments[0]: step.arguments[1] for step in difference.program if step.function == "write"
            and re.search(rf"['=]{PurePath(step.arguments[0]).parent}['/]", str(difference.step))}


def changed_rows(difference):
    """The rows that only the release has, and those that only the build has."""
    if "rows" not in difference.path or not isinstance(difference.old, list) or not isinstance(difference.new, list):
        return None
    return tuple([json.loads(row) for row in rows if row not in others]
                 for rows, others in ((difference.old, difference.new), (difference.new, difference.old)))


def actions_of(difference):
    """The kinds of a transaction's actions, with "write" for a statement that writes."""
    actions = difference.step.arguments[1] if difference.step.function == "transaction" else []
    return [kind if kind == "beside" or not WRITES.search(action) else "write" for kind, action in actions]


def operation_of(step):
    words = step.arguments
    return words[words.index("--op-id") + 1] if "--op-id" in words else step.options.get("operation")


def earlier_uses(difference):
    """The earlier steps that were committed under the operation id of this one."""
    operation = operation_of(difference.step)
    return [step for step, outcome in zip(difference.program[:-1], difference.old_outcomes)
            if operation and operation_of(step) == operation and not outcome["error"]
            and not re.search("rollback|dry.run", str(step))]


def namesakes(difference):
    """The input files that have an earlier one's name but for a suffix of compression or backup, and other text."""
    files = list(input_files(difference).items())
    stem = functools.partial(re.sub, r"(\.gz|\.zst|~|\.bak)$", "")
    return [name for at, (name, text) in enumerate(files)
            if any(stem(name) == stem(other) and text != other_text for other, other_text in files[:at])]


def is_in_statement(difference):
    return difference.action.function in ("run", "fetch")


# Rewrites


def in_step(pattern, replacement):
    """Changes the text of the step, and of the earlier attempts that it repeats."""
    return lambda difference: [parse(re.sub(pattern, replacement, str(step)))[0] if step == difference.step else step
                               for step in difference.program]


def in_files(change):
    """`change` takes the difference, and the path and text of an input file. It returns those, or None to remove it."""

    def rewrite(difference):
        files, program = input_files(difference), []
        for step in difference.program:
            if step.function != "write" or step.arguments[0] not in files:
                program.append(step)
            elif changed := change(difference, *step.arguments):
                program.append(step._replace(arguments=list(changed)))
        return program

    return rewrite


def with_distinct_names(difference, path, text):
    is_rotated = path in namesakes(difference)[:1]
    return re.sub(r"\.(?=[a-z])", f"-{len(text)}.", path, count=1) if is_rotated else path, text


def with_named_colors(difference, path, text):
    return path, re.sub(r"\b([ibl]c)( [\d.]+){3}", r"\1 Red", text)


# Statements


@exception("0.4.0", rewrite=in_step(r'[:?](?=[^"]*"\) YIELD node RETURN)', " "))
def search_text_has_punctuation(difference):
    """0.4.0 took any word before a colon for a property and a final ? for a wildcard, and so missed rows."""
    changed = changed_rows(difference)
    return "db.index.fulltext" in str(difference.step) and changed and not changed[0]


# Files


def without_readme(_, path, text):
    return None if path.endswith("README.md") else (path, text)


@exception("0.4.0", rewrite=in_files(without_readme))
def a_bare_name_takes_new_columns(difference):
    """In an open graph, a type's name loads as its label does if the input has new columns. 0.4.0 refused them. The
    generated inputs have them only in a README that a pattern matches."""
    return (is_open(difference) and errors(difference) == ("INPUT_SYNTAX", None) and "*" in str(difference.step)
            and old_said(difference, "README.md:1: column") and old_said(difference, "has no such property"))


@exception("0.4.0", rewrite=in_files(with_distinct_names))
def rotated_files_are_read(difference):
    """0.4.0 skipped a compressed file because of its name, although its rows were not those of the other file."""
    return namesakes(difference)


@exception("0.4.0", rewrite=in_files(with_named_colors))
def pajek_has_rgb_colors(difference):
    """A color of three numbers is one value. 0.4.0 refused it."""
    return difference.member == "error" and difference.new is None


@exception("0.4.0")
def two_pairs_of_keys_are_imported(difference):
    """0.4.0 refused edges with two pairs of columns that could be the endpoints. 0.3.0's choice is back."""
    return errors(difference) == ("INPUT_SYNTAX", None) and old_said(difference, "the endpoints may be the columns")


# Transactions


@exception("0.4.0")
def a_thread_writes_beside_its_transaction(difference):
    """0.4.0 refused the writes of a transaction's own thread in the single and queued modes. 0.3.0 took them."""
    return (errors(difference) and difference.old in ("WRITER_BUSY", "LIVE_WRITER_CONTENTION")
            and difference.new not in ("WRITER_BUSY", "LIVE_WRITER_CONTENTION")
            and difference.action.function in ("query", "call") and difference.action is not difference.step)


without_sorting = in_step(r""" ORDER BY ((?! RETURN |['"]\]).)*(?= RETURN |['"]\])""", "")


@exception("0.4.0", rewrite=without_sorting)
def ties_keep_their_order(difference):
    """In 0.4.0, a transaction conflicted with an update that only moved a row among those with an equal sort key."""
    return errors(difference) == ("WRITE_CONFLICT", None) and "beside" in actions_of(difference)


# Retries


@exception("0.4.0")
def a_used_id_reads_the_state_before_its_commit(difference):
    """Under a used operation id, a transaction that may be a retry reads the state before that commit. If it is another
    request and its results differ on the head, it is refused at its end, unless it rolls back.
    0.4.0 never read the head."""
    uses = [step for step in earlier_uses(difference) if step != difference.step]
    if not uses or difference.step.function != "transaction":
        return False
    if errors(difference) == (None, "IDEMPOTENCY_CONFLICT"):
        return False
    is_refused = difference.new_outcomes[-1]["error"] == "IDEMPOTENCY_CONFLICT"
    return is_in_statement(difference) and (is_refused or "rollback" in difference.step.options)


@exception("0.4.0")
def a_retry_succeeds(difference):
    """0.4.0 failed a retry that returned the clock, or whose lost rows were not read. 0.3.0 succeeded."""
    return (errors(difference) == ("ALREADY_EXISTS", None) and difference.step in earlier_uses(difference)
            and old_said(difference, "cannot be reproduced"))


@exception("0.4.0")
def a_reader_may_have_a_used_id(difference):
    """A transaction that only reads under a used operation id reads the head, as in 0.3.0. 0.4.0 refused it."""
    return (earlier_uses(difference) and actions_of(difference) and "write" not in actions_of(difference)
            and (difference.old_outcomes[-1]["error"], difference.new_outcomes[-1]["error"])
            == ("IDEMPOTENCY_CONFLICT", None))


# The text cases of import and load, which imports.py compares with 0.5.0


class Correction(NamedTuple):
    title: str  # of the case
    command: str  # a regular expression that finds the commands which differ
    reason: str  # what 0.5.0 did wrong


IMPORT_CORRECTIONS: list[Correction] = [
    Correction("the title above a list without a header row goes", r"--as-before .*--skip-lines 0",
               "It took --skip-lines 0 for an absent flag, skipped the remembered lines, and so deleted a row."),
]
