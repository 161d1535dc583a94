#!/usr/bin/env python3
"""The rules of the house that a machine can check, over the sources as they stand (no build needed).

Each function below is one rule and yields "file:line: what is wrong". A rule that a place must break has its exception here,
with the reason, and nowhere else.
"""

import functools
import os
import re
import subprocess
import sys
import tempfile

from support.layers import MODULES, may_use

ROOT = os.environ.get("SLUICE_SOURCE_DIR") or os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
LINES_MAX = 900

# The machine, which only platform/ may ask. Calls only: not members (x->open) and not declarations of our own names.
SYSTEM_CALLS = """
    open openat open64 creat close read write pread pwrite readv writev pread64 pwrite64 lseek truncate ftruncate fallocate
    posix_fallocate posix_fadvise fsync fdatasync sync syncfs sync_file_range rename renameat renameat2 link linkat symlink
    symlinkat unlink unlinkat remove mkdir mkdirat rmdir opendir fdopendir readdir closedir scandir nftw ftw stat fstat lstat
    fstatat statx statfs fstatfs access faccessat realpath readlink readlinkat chmod fchmod fchmodat chown fchown umask flock
    fcntl lockf ioctl mmap munmap mremap msync madvise mprotect mlock memfd_create shm_open fork vfork clone execv execve
    execvp execl execlp posix_spawn wait waitpid waitid wait4 kill killpg raise tgkill signal sigaction sigprocmask signalfd
    pidfd_open pidfd_send_signal prctl setsid setrlimit getrlimit getpid getppid getuid geteuid getgid alarm pause sleep usleep
    nanosleep clock_nanosleep clock_gettime gettimeofday time timerfd_create localtime localtime_r getrandom getentropy random
    rand srand drand48 poll ppoll select pselect epoll_create1 epoll_ctl epoll_wait eventfd pipe pipe2 dup dup2 dup3 socket
    socketpair bind listen accept accept4 connect send recv sendmsg recvmsg syscall sysconf get_nprocs sched_yield
    sched_getaffinity isatty fopen fdopen freopen popen tmpfile mkstemp mkdtemp fileno uname gethostname
    pthread_create pthread_cond_wait sem_wait sem_post
""".split()
BANNED = """
    strcpy strcat strncat sprintf vsprintf strtok gets atoi atol atoll atof system popen alloca tmpnam tempnam mktemp
    setlocale strerror asctime ctime gmtime localtime rand srand
""".split()


def files(*suffixes, folders=None):
    for folder in folders or sorted(os.listdir(ROOT)):
        top = os.path.join(ROOT, folder)
        if folder.startswith((".git", "build")) or folder == ".venv":
            continue
        if os.path.isfile(top):
            if top.endswith(suffixes):
                yield folder
            continue
        for path, names, found in os.walk(top):
            names[:] = sorted(n for n in names if n not in ("build", "__pycache__"))
            for name in sorted(found):
                full = os.path.join(path, name)
                if name.endswith(suffixes) and not os.path.islink(full):
                    yield os.path.relpath(full, ROOT)


def text_of(path):
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return file.read()


TOKEN = re.compile(r'//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])*\'', re.S)


def blank(match):
    kept = match.group(0)[0] if match.group(0)[0] in "\"'" else " "
    return kept + re.sub(r"[^\n]", " ", match.group(0)[1:-1]) + (kept if kept != " " else " ")


@functools.cache
def blanked(text):
    return TOKEN.sub(blank, text)


def code_of(path):
    """The text without comments and the insides of strings, line numbers kept."""
    return blanked(text_of(path))


@functools.cache
def words_in(code):
    return set(re.findall(r"\w+", code))


def calls(path, names):
    pattern, names = re.compile(r"(?<![\w.>])(\w+)\s*\("), set(names)
    if names.isdisjoint(words_in(code_of(path))):
        return
    for number, line in enumerate(code_of(path).split("\n"), 1):
        if "(" in line and not line.lstrip().startswith("#include"):
            yield from ((number, name) for name in pattern.findall(line) if name in names)


def only_platform_asks_the_machine():
    for module in MODULES:
        if module == "platform":
            continue
        for path in files(".c", ".h", folders=[module]):
            for number, name in calls(path, SYSTEM_CALLS):
                yield "%s:%d: calls %s, which only platform/ may" % (path, number, name)


def includes_go_downward():
    for module in MODULES:
        for path in files(".c", ".h", folders=[module]):
            for number, line in enumerate(text_of(path).split("\n"), 1):
                match = re.match(r'\s*#\s*include\s+"([^"]+)"', line)
                if not match:
                    continue
                target = match.group(1).split("/")[0]
                if target not in MODULES:
                    yield '%s:%d: include "%s": name it from the root' % (path, number, match.group(1))
                elif not may_use(path, match.group(1)):
                    yield "%s:%d: %s must not use %s" % (path, number, os.path.dirname(path), match.group(1))


def adapters_neither_take_gates_nor_append():
    names = ("lk_gates_take", "st_log_append", "st_log_append_settled", "co_append_deltas")
    for path in files(".c", folders=["adapters"]):
        for number, name in calls(path, names):
            yield "%s:%d: calls %s, which is the coordinator's job" % (path, number, name)


def adapters_leave_results_to_the_task_runner():
    for path in files(".c", folders=["adapters"]):
        for number, name in calls(path, ("wk_spool_put", "wk_spool_get")):
            if not path.startswith("adapters/common/"):
                yield "%s:%d: calls %s; use a phase, an input or a note (coord/pool/phase.h)" % (path, number, name)


def statements_leave_access_paths_to_the_store():
    for path in files(".c", ".h", folders=["query"]):
        for number, line in enumerate(code_of(path).split("\n"), 1):
            for name in re.findall(r"\bst_(?:sorted_candidates|nearby_\w+|topology_\w+)", line):
                yield "%s:%d: uses %s; find rows through store/read/selection.h or links.h" % (path, number, name)


def writers_grow_a_schema_through_store_element():
    """A merge joins rows that have their tables and columns already, so it does not bind elements."""
    allowed = ("store/", "adapters/merge/")
    pattern = re.compile(r"\b(?:st_schema_place_\w+|st_schema_allow_spill|st_view_retype_property)\b")
    for path in files(".c", ".h", folders=list(MODULES)):
        if path.startswith(allowed) or not pattern.search(code_of(path)):
            continue
        for number, line in enumerate(code_of(path).split("\n"), 1):
            for name in pattern.findall(line):
                yield "%s:%d: uses %s; call store/element/route.h or fit.h" % (path, number, name)


def only_the_commit_builder_names_conflict_spaces():
    for path in files(".c", ".h", folders=["adapters"]):
        for number, line in enumerate(code_of(path).split("\n"), 1):
            if "ST_SPACE_" in line and not path.startswith("adapters/common/"):
                yield "%s:%d: names a conflict space; use adapters/common/commit.h" % (path, number)


def the_state_machine_does_not_know_its_target():
    for path in files("coord/write.c", "coord/stages/prepare.c", folders=["coord/write.c", "coord/stages/prepare.c"]):
        for number, line in enumerate(code_of(path).split("\n"), 1):
            for name in re.findall(r"\b(creates|st_is_bucket|st_graph_in_bucket)\b", line):
                yield "%s:%d: tests %s, which belongs in a method of co_target" % (path, number, name)


def no_banned_function():
    for path in files(".c", ".h"):
        for number, name in calls(path, BANNED):
            if name == "setlocale" and path.startswith("tests/"):
                continue  # to show that nothing depends on it
            yield "%s:%d: %s is banned (unbounded, locale-bound, or not reentrant)" % (path, number, name)


def nothing_is_left_to_do():
    marks = re.compile(r"\b(TO" + r"DO|FIX" + r"ME|XX" + r"X|HA" + r"CK)\b|not (yet )?implemented|unimplemented")
    for path in files(".c", ".h", ".py", ".sh", ".md", ".txt", ".cmake"):
        for number, line in enumerate(text_of(path).split("\n"), 1):
            if marks.search(line) and "marks = " not in line:
                yield "%s:%d: a mark of unfinished work: %s" % (path, number, line.strip()[:80])


def files_are_of_a_size_to_be_read():
    for path in files(".c", ".h", ".py", ".sh"):
        count = text_of(path).count("\n")
        if count > LINES_MAX:
            yield "%s:%d: longer than %d lines: is it one idea?" % (path, count, LINES_MAX)


def files_say_what_they_are_for():
    for path in files(".c", ".h"):
        if path.endswith(".c") and os.path.exists(os.path.join(ROOT, path[:-2] + ".h")):
            continue  # its header says it
        if not text_of(path).lstrip().startswith("/*"):
            yield "%s:1: no head comment" % path


def headers_are_guarded_by_their_path():
    for path in files(".h", folders=list(MODULES)):
        guard = re.sub(r"[^A-Z0-9]", "_", path.upper())
        text = text_of(path)
        if "#ifndef %s\n#define %s\n" % (guard, guard) not in text:
            yield "%s:1: the include guard is not %s" % (path, guard)


def the_contract_is_held_against_tests_that_exist():
    gate = os.path.join(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))), "scripts", "contract-gate")
    if os.path.exists(os.path.join(ROOT, "tests", "contracts")):
        done = subprocess.run([sys.executable, gate, "--root", ROOT], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        if done.returncode != 0:
            yield from done.stderr.splitlines() or ["scripts/contract-gate failed"]


def no_path_of_a_building_machine():
    pattern = re.compile(r"/(?<![\w.]/)(work|farm|home/[a-z]+|root)/[a-z]")
    for path in files(".c", ".h", ".py", ".sh", ".md", ".txt", ".cmake", ".json"):
        for number, line in enumerate(text_of(path).split("\n"), 1):
            if pattern.search(line) and "re.compile" not in line:
                yield "%s:%d: a path of some machine: %s" % (path, number, line.strip()[:80])


def every_failpoint_is_used():
    table = "platform/failpoint.h"
    if not os.path.exists(os.path.join(ROOT, table)):
        return
    used = set()
    for path in files(".c", ".h", folders=list(MODULES)):
        if not path.startswith("platform/failpoint."):
            used.update(re.findall(r"\b(?:PF_FAILPOINT\(|PF_FP_)(\w+)", code_of(path)))
    for number, line in enumerate(text_of(table).split("\n"), 1):
        match = re.match(r'\s*X\((\w+), "[\w.]+"\)', line)
        if match and match.group(1) not in used:
            yield "%s:%d: the failpoint %s is passed nowhere" % (table, number, match.group(1))


# The files and functions that may search an error's texts.
READERS_OF_WORDING = {
    "platform/duckdb_errors.c",  # DuckDB gives only text
    "python/sluice/_values.py:to_json",  # so does Python's json
    "python/sluice/errors.py:batches",  # and an Arrow stream
    "platform/reason.c:pf_detail",  # these two read and edit the JSON of the details
    "query/error.c:qy_mark_compile_time",
    "ops/spell.c:op_hint_branch",  # inserts a branch into a suggested command
    "worker/ingest/fault.c:wk_hint_name_input",  # and this an input into a suggested flag
    "cli/error.c:fill_hint",  # the next four insert or remove a path or an address
    "host/request/files.c:host_hide_path",
    "host/runner/task.c:hide_store",
    "ops/write/import_new_graph.c:name_target",
    "ops/input/infer/questions.c:add_question",  # compares two errors with each other
    "worker/ingest/parquet_query.c:wk_parquet_next_batch",  # removes our prefix from DuckDB's message
}


def no_decision_by_wording():
    error = r"\b\w*(?:err|error|cause|fault|failure|failed|inner)"
    c_text = rf"(?:(?:->|\.)(?:message|hint|details)|{error}(?:->|\.)text|\b(?:message|hint|problem))\s*[,)]"
    text = rf"(?:(?:\.(?:message|hint)|{error}\.text)\b|{error}(?:\[|\.get\()\"(?:message|text|hint)\"[])]|\b(?:str|String)\({error}\))"
    script = (rf"{text}(?:\s*[=!]=| (?:not )?in |\??\.(?:(?:starts|ends)[wW]ith|includes|indexOf|find|match|search)\()"
              rf"|(?:[=!]=|\bin) [\w.]*{text}|(?:\bre\.\w+|\.test|\.exec)\(.*{text}")
    c_call = rf"\b(?:str(?:case)?str|strn?(?:case)?cmp|memmem|sscanf)\((?:[^();]|\([^()]*\))*?{c_text}"
    for suffixes, read, search, function in (((".c", ".h"), code_of, c_call, r"^\w[^(\n]*?(\w+)\("),
                                             ((".py", ".js"), text_of, script, r"\b(?:def|function) (\w+)")):
        for path in files(*suffixes, folders=[*MODULES, "python"]):
            source = read(path)
            for match in re.finditer(search, source):
                before = source[:match.start()]
                name = "".join(re.findall(function, before, re.M)[-1:])
                if not {path, path + ":" + name} & READERS_OF_WORDING:
                    yield "%s:%d: %s searches an error's wording; use a reason (platform/reason.h)" % (
                        path, before.count("\n") + 1, name)


# Each rule with a breach of it, planted in an otherwise empty tree: a rule that does not see its breach proves nothing.
RULES = {
    only_platform_asks_the_machine: ("store/x.c", "int f(void)\n{\n    return fsync(3);\n}\n"),
    includes_go_downward: ("store/x.c", '#include "coord/write.h"\n'),
    adapters_neither_take_gates_nor_append: ("adapters/load/x.c", "int f(void)\n{\n    return st_log_append(0);\n}\n"),
    adapters_leave_results_to_the_task_runner: ("adapters/load/x.c", "int f(void)\n{\n    return wk_spool_put(0);\n}\n"),
    writers_grow_a_schema_through_store_element: [
        ("query/graph/x.c", "int f(void)\n{\n    return st_schema_place_node(0);\n}\n"),
        ("adapters/mutate/x.c", "int f(void)\n{\n    return st_schema_allow_spill(0);\n}\n"),
        ("worker/load/x.c", "int f(void)\n{\n    return st_view_retype_property(0);\n}\n"),
    ],
    statements_leave_access_paths_to_the_store: [
        ("query/graph/x.c", "int f(void)\n{\n    return st_sorted_candidates(0);\n}\n"),
        ("query/run/x.h", "#define OPEN st_nearby_open\n"),
    ],
    only_the_commit_builder_names_conflict_spaces: ("adapters/load/x.c", "int x = ST_SPACE_KEY_INSERTED;\n"),
    the_state_machine_does_not_know_its_target: ("coord/write.c", "int f(t *r)\n{\n    return r->creates;\n}\n"),
    no_banned_function: ("platform/x.c", "void f(char *a, char *b)\n{\n    strcpy(a, b);\n}\n"),
    nothing_is_left_to_do: ("cli/x.c", "/* TO" + "DO: all */\n"),
    files_are_of_a_size_to_be_read: ("cli/x.c", "\n" * (LINES_MAX + 1)),
    files_say_what_they_are_for: ("cli/x.c", "int x;\n"),
    headers_are_guarded_by_their_path: ("cli/x.h", "#ifndef X_H\n#define X_H\n#endif\n"),
    the_contract_is_held_against_tests_that_exist: ("tests/contracts/durability-isolation.json", "{}\n"),
    every_failpoint_is_used: ("platform/failpoint.h", '    X(ARM_NEVER, "arm.never")\n'),
    no_path_of_a_building_machine: ("docs/x.md", "See /ro" + "ot/tree.\n"),
    no_decision_by_wording: [
        ("cli/x.c", 'bool f(t *e)\n{\n    return strstr(e->message, "branch");\n}\n'),
        ("cli/x.c", 'bool f(t cause)\n{\n    return strcmp(NO_PATH,\n        cause.text) == 0;\n}\n'),
        ("python/sluice/x.py", 'missing = error.message == "there is no path"\n'),
        ("python/sluice/x.py", 'missing = "branch" in str(error)\n'),
        ("host/explorer/page/x.js", 'const writes = error.message.startsWith("the statement writes");\n'),
    ],
}
HARMLESS = {
    "store/x.h": "/* A call of fsync(), in words. */\n#ifndef STORE_X_H\n#define STORE_X_H\nint (*open)(int fd);\n#endif\n",
    "store/x.c": '/* strcpy( and TO DO. */\n#include "platform/volume/volume.h"\nconst char *f(t *x)\n{\n'
                 '    return x->open(3) ? "rename(" : pf_open(x);\n}\n',
}


def found_in(tree, rule):
    """The breaches of a rule in a made tree of {path: text}."""
    global ROOT
    before = ROOT
    with tempfile.TemporaryDirectory() as ROOT:
        try:
            for path, text in tree.items():
                os.makedirs(os.path.dirname(os.path.join(ROOT, path)), exist_ok=True)
                with open(os.path.join(ROOT, path), "w", encoding="utf-8") as file:
                    file.write(text)
            return list(rule())
        finally:
            ROOT = before


def main():
    failed = 0
    for rule, planted in RULES.items():
        breaches = list(rule())
        if not all(found_in(dict([each]), rule) for each in (planted if isinstance(planted, list) else [planted])):
            breaches.append("the rule does not see its own planted breach")
        breaches += ["the rule sees a breach where none is: " + b for b in found_in(HARMLESS, rule)]
        print("%s %s" % ("FAIL" if breaches else "ok  ", rule.__name__))
        for breach in breaches:
            print("     " + breach)
        failed += bool(breaches)
    print("%d passed, %d failed" % (len(RULES) - failed, failed))
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
