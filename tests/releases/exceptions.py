"""The intended differences between a release and the current build. No other file excuses one.

An exception names its releases, gives its reason, and recognizes its cause in a compare.Difference. It must not match
by the symptom alone. It may match a release's wording, which cannot change any more. Each must match in the fixed
seeds, so that one which has become needless is noticed. Where it can, an exception also has a rewrite, which removes
the cause from the program: the step must then agree.

An exception for 0.3.0 needs an entry under "Upgrading" or "Changed" in CHANGELOG.md, unless that release refused
the step or answered wrongly.
"""

import functools
import json
import re
from pathlib import PurePath
from typing import Callable, NamedTuple, Optional

from releases.inputs import ENDPOINTS
from releases.program import HANDOVER, WRITES, parse, text_of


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


def admits_one_writer(difference):
    """Whether the graph was created in the single or the queued mode."""
    return bool(re.search("'(single|queued)'", creation_of(difference)))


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


def action_number(difference):
    """The position of the action that differs. The commit comes after the last."""
    return difference.path[1] if difference.path[0] == "actions" else len(actions_of(difference))


def operation_of(step):
    words = step.arguments
    return words[words.index("--op-id") + 1] if "--op-id" in words else step.options.get("operation")


def earlier_uses(difference):
    """The earlier steps that were committed under the operation id of this one."""
    operation = operation_of(difference.step)
    return [step for step, outcome in zip(difference.program[:-1], difference.old_outcomes)
            if operation and operation_of(step) == operation and not outcome["error"]
            and not re.search("rollback|dry.run", str(step))]


def namesakes(difference, same_text):
    """The input files that have an earlier one's name but for a suffix of compression or backup."""
    files = list(input_files(difference).items())
    stem = functools.partial(re.sub, r"(\.gz|\.zst|~|\.bak)$", "")
    return [name for at, (name, text) in enumerate(files)
            if any(stem(name) == stem(other) and (text == other_text) == same_text for other, other_text in files[:at])]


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


def without_copies(difference, path, text):
    return None if path in namesakes(difference, same_text=True) else (path, text)


def with_distinct_names(difference, path, text):
    is_rotated = path in namesakes(difference, same_text=False)[:1]
    return re.sub(r"\.(?=[a-z])", f"-{len(text)}.", path, count=1) if is_rotated else path, text


def with_named_colors(difference, path, text):
    return path, re.sub(r"\b([ibl]c)( [\d.]+){3}", r"\1 Red", text)


def with_distinct_merges(difference):
    """Gives another id to each node that an earlier step has merged on another branch."""
    branches, program = {}, []
    for position, step in enumerate(difference.program):
        text = str(step)
        branch = re.findall(r"branch\d+", text)[:1]
        for pattern, key in re.findall(r"(MERGE \(\w:\w+ \{id: (\d+)\}\)) ON CREATE", text):
            if branches.setdefault(pattern, branch) != branch:
                text = re.sub(rf"\{{id: {key}\b", f"{{id: {1000 * position + int(key)}", text)
        program += parse(text)
    return program


# Statements


@exception("0.3.0", rewrite=in_step(r"\\+p\{Alpha\}", "[A-Za-z]"))
def patterns_have_javas_meaning(difference):
    """A pattern of =~ that is valid in Java has Java's meaning, so \\p{Alpha} is ASCII."""
    return "p{Alpha}" in str(difference.step)


@exception("0.3.0", rewrite=in_step(r", (p\.\w+ = )", r" SET \1"))
def one_set_reads_the_old_values(difference):
    """The items of one SET read the values from before it, as in Neo4j. In 0.3.0, each saw the earlier items."""
    return re.search(r"SET p(?:\.| \+= \{)(\w+)\b[^']*, p\.\w+ = [^']*p\.\1", str(difference.step).replace("O\\'", ""))


@exception("0.3.0", rewrite=in_step(r'(?<=\w) (AND |OR |NOT |-)(?=\w+"\) YIELD)', " "))
def search_text_has_operators(difference):
    """The db.index.fulltext procedures read Lucene's operators, unless they get the option {lucene: false}."""
    return "db.index.fulltext" in str(difference.step) and difference.member == "rows"


@exception("0.4.0", rewrite=in_step(r'[:?](?=[^"]*"\) YIELD node RETURN)', " "))
def search_text_has_punctuation(difference):
    """0.4.0 took any word before a colon for a property and a final ? for a wildcard, and so missed rows."""
    changed = changed_rows(difference)
    return "db.index.fulltext" in str(difference.step) and changed and not changed[0]


@exception("0.3.0", rewrite=in_step(r"(?<=\w)\\?'s\b", ""))
def a_possessive_is_no_word(difference):
    """0.3.0 searched for the s of a possessive, so that Bob's matched Ann's."""
    return difference.member == "rows" and re.search("search|fulltext", str(difference.step))


@exception("0.3.0")
def a_vector_index_can_follow_its_data(difference):
    """0.3.0 refused a vector index on a list of floats."""
    return errors(difference) == ("USAGE", None) and old_said(difference, "which has type list<float64>")


# Files


@exception("0.3.0", rewrite=in_files(without_copies))
def copies_are_skipped(difference):
    """Directories and patterns skip backups and compressed copies. 0.3.0 read their rows a second time."""
    return namesakes(difference, same_text=True)


def without_readme(_, path, text):
    return None if path.endswith("README.md") else (path, text)


@exception("0.4.0", rewrite=in_files(without_readme))
def a_bare_name_takes_new_columns(difference):
    """In an open graph, a type's name loads as its label does if the input has new columns. 0.4.0 refused them. The
    generated inputs have them only in a README that a pattern matches."""
    return (is_open(difference) and errors(difference) == ("INPUT_SYNTAX", None) and "*" in str(difference.step)
            and old_said(difference, "README.md:1: column") and old_said(difference, "has no such property"))


@exception("0.3.0", rewrite=in_files(without_readme))
def a_load_skips_documentation(difference):
    """0.3.0 skipped a directory's README only in an import. A load took it for rows, and failed."""
    return difference.member == "error" and old_said(difference, "README.md")


@exception("0.4.0", rewrite=in_files(with_distinct_names))
def rotated_files_are_read(difference):
    """0.4.0 skipped a compressed file because of its name, although its rows were not those of the other file."""
    return namesakes(difference, same_text=False)


@exception("0.3.0")
def a_missing_weight_is_one(difference):
    """In GEXF and Pajek, a missing weight is 1 if any edge has one."""
    if difference.path[-1] != "edges" or not any(name.endswith((".gexf", ".net")) for name in input_files(difference)):
        return False
    old, new = changed_rows(difference) or ([], [])
    for _, edge, _ in old:
        edge["properties"].setdefault("weight", 1)
    return old and len(old) == len(new) and all(old.count(row) == new.count(row) for row in old)


@exception("0.3.0", "0.4.0", rewrite=in_files(with_named_colors))
def pajek_has_rgb_colors(difference):
    """A color of three numbers is one value. 0.4.0 refused it, and 0.3.0 made a property of its second number."""
    if difference.member == "error":
        return difference.new is None
    return difference.path[-1] == "nodes"


@exception("0.3.0")
def nothing_decides_between_two_pairs(difference):
    """An import asks if two pairs of columns could be the endpoints and no file of nodes decides between them. 0.3.0
    went by the names of the columns, and could make nodes of a pair of years."""
    texts = list(input_files(difference).values())
    if errors(difference) != (None, "INPUT_SYNTAX") or len(texts) != 1:
        return False
    names = set(re.findall(r"\w+", texts[0].splitlines()[0]))
    return sum(set(pair) <= names for pair in ENDPOINTS) == 2


@exception("0.3.0")
def keys_decide_between_two_pairs(difference):
    """Of two pairs of columns, an import takes the one that holds keys. 0.3.0 went by their names, and then refused the
    edges if those were years."""
    headers = [set(re.findall(r"\w+", text.partition("\n")[0])) for text in input_files(difference).values()]
    has_two_pairs = any(sum(set(pair) <= names for pair in ENDPOINTS) == 2 for names in headers)
    return (errors(difference) == ("CONSTRAINT_ENDPOINT", None) and has_two_pairs
            and any(old_said(difference, f"column {start}: there is no") for start, _ in ENDPOINTS))


@exception("0.4.0")
def two_pairs_of_keys_are_imported(difference):
    """0.4.0 refused edges with two pairs of columns that could be the endpoints. 0.3.0's choice is back."""
    return errors(difference) == ("INPUT_SYNTAX", None) and old_said(difference, "the endpoints may be the columns")


# History


@exception("0.3.0", rewrite=with_distinct_merges)
def nodes_of_one_merge_become_one(difference):
    """Branches of an open graph merge by meaning: nodes that the same MERGE made on both become one, or conflict if
    their values differ. 0.3.0 kept two nodes."""
    return is_open(difference) and difference.step.kind.endswith("merge")


@exception("0.3.0")
def counts_include_columns_of_one_side(difference):
    """In an open graph, the counts of reverts and fast-forwards include values whose column only one side has."""
    return (is_open(difference) and difference.step.kind.endswith(("revert", "merge"))
            and difference.path[-1] == "updated" and isinstance(difference.new, int) and difference.new > difference.old
            and re.search(r"p:Staff|p\.tag|p\.seen|'rank'|add_property", text_of(difference.program)))


# Transactions


@exception("0.4.0")
def a_thread_writes_beside_its_transaction(difference):
    """0.4.0 refused the writes of a transaction's own thread in the single and queued modes. 0.3.0 took them."""
    return (errors(difference) and difference.old in ("WRITER_BUSY", "LIVE_WRITER_CONTENTION")
            and difference.new not in ("WRITER_BUSY", "LIVE_WRITER_CONTENTION")
            and difference.action.function in ("query", "call") and difference.action is not difference.step)


without_sorting = in_step(r""" ORDER BY ((?! RETURN |['"]\]).)*(?=['"]\])""", "")


@exception("0.3.0", rewrite=without_sorting)
def a_changed_order_is_a_conflict(difference):
    """0.3.0 committed a transaction although another writer had changed the keys by which it had sorted its rows.
    The comparison with 0.4.0, which checks the order, still reports a needless conflict of this form."""
    actions = difference.step.arguments[1] if difference.step.function == "transaction" else []
    others = str([action for kind, action in actions if kind == "beside"])  # also before the read, which sees none
    orders = re.findall(r"""ORDER BY [^'"]*""", str(difference.step))
    sets_sort_key = any(re.search(rf" SET \w+\.{key} =", others) for key in re.findall(r"\.(\w+)", str(orders)))
    return errors(difference) == (None, "WRITE_CONFLICT") and sets_sort_key


@exception("0.4.0", rewrite=without_sorting)
def ties_keep_their_order(difference):
    """In 0.4.0, a transaction conflicted with an update that only moved a row among those with an equal sort key."""
    return errors(difference) == ("WRITE_CONFLICT", None) and "beside" in actions_of(difference)


@exception("0.3.0")
def another_process_beside_a_transaction(difference):
    """In the single mode, a transaction is its branch's one writer from its first write on. 0.4.0 promises that it then
    cannot conflict with other processes."""
    return (errors(difference) and difference.new == "WRITER_BUSY" and difference.action.function == "command"
            and "write" in actions_of(difference)[:action_number(difference)])


@exception("0.3.0")
def conflicts_are_decided_at_the_first_write(difference):
    """In the single and queued modes, a transaction moves to the head when it becomes the branch's writer. A commit
    before that fails its first write or is seen by it, where 0.3.0 refused the transaction at its end."""
    kinds = actions_of(difference)
    if not admits_one_writer(difference) or "write" not in kinds or "beside" not in kinds[:kinds.index("write")]:
        return False
    was_discarded = difference.old_outcomes[-1]["error"] == "WRITE_CONFLICT" or difference.step.options.get("rollback")
    return was_discarded and action_number(difference) >= kinds.index("write")


@exception("0.3.0")
def a_duplicate_fails_its_statement(difference):
    """In an open graph, a transaction's statement that leaves a duplicate fails at once, unless the transaction defers
    its unique checks."""
    return (errors(difference) == (None, "CONSTRAINT_UNIQUE") and is_in_statement(difference)
            and is_open(difference) and "IS UNIQUE" in text_of(difference.program))


# Retries


@exception("0.3.0")
def a_repeated_statement_has_its_rows(difference):
    """A repeated statement returns the rows of its commit. 0.3.0 returned none."""
    if difference.step not in earlier_uses(difference) or difference.step.kind not in ("query", "sluice query"):
        return False
    first = difference.new_outcomes[difference.program.index(difference.step)]
    is_about_rows = difference.member == "rows" or difference.path == ("report", "columns")
    return is_about_rows and difference.new_outcomes[-1].get("rows") == first.get("rows")


@exception("0.3.0")
def a_repeated_transaction_has_its_results(difference):
    """The statements of a repeated transaction give the results of its commit. 0.3.0 ran them on the head."""
    if difference.step not in earlier_uses(difference) or not is_in_statement(difference):
        return False
    attempts = [outcome["actions"] for step, outcome in zip(difference.program[:-1], difference.new_outcomes)
                if step == difference.step and not outcome["error"]]
    return attempts[0][action_number(difference):][:1] == [difference.outcome(difference.new_outcomes)]


@exception("0.3.0", "0.4.0")
def a_used_id_reads_the_state_before_its_commit(difference):
    """Under a used operation id, a transaction that may be a retry reads the state before that commit. If it is another
    request and its results differ on the head, it is refused at its end, unless it rolls back. 0.3.0
    always read the head, and 0.4.0 never did."""
    uses = [step for step in earlier_uses(difference) if step != difference.step]
    if not uses or difference.step.function != "transaction":
        return False
    if errors(difference) == (None, "IDEMPOTENCY_CONFLICT"):  # 0.3.0's commits do not record their first statement
        return difference.release == "0.3.0" and HANDOVER in difference.program[difference.program.index(uses[0]):]
    is_refused = difference.new_outcomes[-1]["error"] == "IDEMPOTENCY_CONFLICT"
    return is_in_statement(difference) and (is_refused or "rollback" in difference.step.options)


@exception("0.3.0")
def lost_rows_are_reported(difference):
    """Reading the rows of a retry fails with committed: true if gc has expired the state before its commit, or if
    0.3.0 made that commit. 0.3.0 returned no rows of a statement, and other rows of a transaction."""
    if errors(difference) != (None, "ALREADY_EXISTS") or difference.step not in earlier_uses(difference):
        return False
    between = difference.program[difference.program.index(difference.step):]
    has_expired = any(step.kind.endswith("gc") and "keep" in str(step) for step in between)
    reads_rows = re.search(r"^command|^query(?!.*fetch=False)|\['fetch'", str(difference.step))
    return (has_expired or HANDOVER in between) and reads_rows and " RETURN " in str(difference.step)


@exception("0.3.0")
def the_outcome_under_an_expired_id_is_unknown(difference):
    """If gc has expired the state before an operation's commit, a transaction under its id may be a retry that has seen
    other rows. Its refusal therefore has committed: null, where 0.3.0 gave false."""
    uses = earlier_uses(difference)
    if not uses or (difference.path[-1], difference.old, difference.new) != ("committed", False, None):
        return False
    between = difference.program[difference.program.index(uses[0]):]
    return any(step.kind.endswith("gc") and "keep" in str(step) for step in between)


@exception("0.3.0")
def a_failed_statement_denies_no_earlier_commit(difference):
    """A transaction that fails in a statement cannot know whether the commit under its operation id was its own. Its
    error therefore has committed: null, where 0.3.0 gave false."""
    return (earlier_uses(difference) and is_in_statement(difference)
            and (difference.path[-1], difference.old, difference.new) == ("committed", False, None))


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
