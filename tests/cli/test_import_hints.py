#!/usr/bin/env python3
"""Each flag or command that an import or a load suggests leads to the right nodes and edges.

The cases are in import_hints.txt, load_hints.txt and shape_hints.txt. Each starts in an empty directory, and has
lines of these kinds:

    == TITLE
    file NAME: TEXT   writes a file; TEXT has Python's escapes for bytes
    table NAME: JSON  writes these columns as Parquet or Arrow; one named `union` gets that type
    base              makes the graph G of the two common files
    $ COMMAND         runs a command, whose output has the hint that the next lines follow.
                      `< FILE` among its words pipes that file to it
    says TEXT         that output contains TEXT
    never TEXT        that output does not contain TEXT
    add FLAGS         repeats the command with flags that the output contains.
                      {A=B} is A in the output, and B in the command
    try A=B ...       runs the command that the output suggests, with B for the placeholder A
    run A && B        runs other commands
    = ELEMENTS        all of the graph: nodes as LABEL:VALUES, and edges as FROM>TYPE:VALUES>TO, with a node's
                      first value. The value of `id` comes first, and the others in the order of their names

Each `add`, `try` and `run` starts from the graph as it was before the `$` command. At the end, the test reads the
source code of import and load, and fails if a text there names a flag or a command that no case has followed.
"""

import collections
import glob
import json
import os
import re
import shlex
import shutil
from pathlib import Path

import pyarrow.feather
import pyarrow.parquet
from support.program import SAMPLED, ProgramTest, main

import support.package  # noqa: F401

import sluice  # noqa: E402

SOURCE = os.environ["SLUICE_SOURCE_DIR"]
SOURCES = ("ops/input/*/*.c ops/write/import.c ops/write/load.c ops/write/inputs.c worker/ingest/*.[ch] "
           "worker/load/*.c adapters/load/*.[ch] adapters/load/*/*.[ch]")
C_TOKEN = re.compile(r"""/\*.*?\*/|'(?:\\.|[^'\\])'|static const op_field .*?^};|"""
                     r"""(?P<text>(?:"(?:\\.|[^"\\])*"[\s\\]*)+)|(?P<call>\w*)\(|(?P<close>\))""", re.S | re.M)
STATES_A_FAULT = ("pf_fail", "pf_fail_private", "wk_fault_set")
FLAG = re.compile(r"(?<![\w-])--(?!ltr|rtl)[a-z][a-z-]+")  # those two are directions of text in RDF
COMMAND = re.compile(r"`(?:sluice )?(import|load|schema apply|scan|export|count|describe)\b")
VARIABLE = re.compile(r"\{([^{}=]*)=([^{}]*)\}")
REPEATABLE = ("--type", "--null", "--key", "--link", "--endpoints", "--encoding")

# The start of each text that has no case, and why.
WITHOUT_CASE = {
    "it reports what a flag that was given has done, and suggests nothing": [
        "warning: no value of %s is a key",
        "without --on-error skip, the first", "%s: --ignore-unknown skips column",
        "--ignore-unknown skipped", "--where applies to every type",
        " of the part, and --max-errors"],
    "it names the flag that it refuses, or is a part of other hints": ["--type: %s.%s has"],
    "its command only shows the graph, or repeats a result": [
        "warning: %s adds rows; a label's scan", "the load is committed; the same"],
    "it needs a memory limit or a cluster": [
        "the limit follows from --memory", "increase --memory", "unpack it first", "commit with --on-error skip, too"],
    "it needs a large file, which test_trim.py has": ["warning: %s: earlier files had text in single quotes"],
    "it needs an unusual graph": [
        "change it with `schema apply` first", "this is the property's default",
        "an import of all files with --mode sync forgets"],
}


def texts_that_name_flags():
    for pattern in SOURCES.split():
        for path in sorted(glob.glob(pattern, root_dir=SOURCE)):
            calls = [""]
            for token in C_TOKEN.finditer(Path(SOURCE, path).read_text()):
                if token["call"] is not None:
                    calls.append(token["call"])
                elif token["close"]:
                    calls.pop()
                elif token["text"] and calls[-1] not in STATES_A_FAULT:
                    text = re.sub(r"\\(.)", r"\1", "".join(re.findall(r'"((?:\\.|[^"\\])*)"', token["text"])))
                    if FLAG.search(text) or COMMAND.search(text):
                        yield path, text


def pattern_of(text):
    """What printf can make of a text. The command fills in GRAPH."""
    parts = re.split(r"%(?:[.*\d]*l*[sucd]|$)|GRAPH", text.replace("%%", "\0"))
    return ".*".join(re.escape(part.replace("\0", "%")) for part in parts).removeprefix(".*")


def with_flags(command, flags):
    """A flag replaces the command's own for the same thing."""
    words = list(command)
    for flag, value in zip(flags, [*flags[1:], ""], strict=True):
        for at, (word, old) in enumerate(zip(words, words[1:], strict=False)):
            is_same = flag not in REPEATABLE or old.split("=")[0] == value.split("=")[0]
            if word == flag and FLAG.fullmatch(flag) and is_same:
                del words[at:at + 2]
                break
    return words + flags


def shown(value):
    return f"[{','.join(map(shown, value))}]" if isinstance(value, list) else re.sub(r"\s", "_", str(value))


def values_of(properties):
    return [shown(properties[name]) for name in sorted(properties, key=lambda name: (name != "id", name))]


class ImportHints(ProgramTest):
    def setUp(self):
        super().setUp()
        self.environment["SLUICE_WORKERS"] = "1"
        self.followed = collections.defaultdict(str)  # the output with a hint -> the commands that followed it

    def copy_graph(self, source, target):
        shutil.rmtree(self.path(target), ignore_errors=True)
        if os.path.exists(self.path(source)):
            shutil.copytree(self.path(source), self.path(target))

    def elements(self):
        with sluice.Graph.open(self.path("G")) as graph:
            nodes = graph.query("MATCH (n) RETURN labels(n)[0], properties(n)")
            found = [f"{label}:{','.join(values_of(values))}" for label, values in nodes]
            edges = graph.query("MATCH (a)-[r]->(b) RETURN properties(a), type(r), properties(r), properties(b)")
            for a, name, values, b in edges:
                more = ":" + ",".join(values_of(values)) if values else ""
                found.append(f"{values_of(a)[0]}>{name}{more}>{values_of(b)[0]}")
        return sorted(found)

    def run_words(self, words):
        at = words.index("<") if "<" in words else len(words)
        reading, writing = os.pipe()
        with open(reading, "rb") as pipe:
            with open(writing, "w") as source:
                source.write("".join(map(self.read, words[at + 1:at + 2])))
            return self.run_program(*words[:at], *words[at + 2:], stdin=pipe)

    def follow(self, *commands):
        self.copy_graph("before", "G")
        for words in commands:
            result = self.run_words(words)
            self.assertEqual(result.code, 0, f"{words}: {result.err}")
            self.followed[self.said] += " " + shlex.join(words)

    def step(self, kind, text):
        if kind == "file":
            name, _, content = text.partition(": ")
            os.makedirs(os.path.dirname(self.path(name)), exist_ok=True)
            self.write(name, content.encode().decode("unicode_escape").encode("latin-1"))
        elif kind == "table":
            name, _, content = text.partition(": ")
            write = pyarrow.parquet.write_table if name.endswith(".parquet") else pyarrow.feather.write_feather
            columns = {column: pyarrow.array(values) for column, values in json.loads(content).items()}
            if values := columns.get("union"):
                columns["union"] = pyarrow.UnionArray.from_sparse(pyarrow.array([0] * len(values), "int8"), [values])
            write(pyarrow.table(columns), self.path(name))
        elif kind == "base":
            self.copy_graph("base", "G")
        elif kind == "$":
            if self.is_after_hint:
                self.copy_graph("before", "G")
            self.copy_graph("G", "before")
            self.command = shlex.split(text)
            self.said, self.is_after_hint = self.run_words(self.command).err, False
        elif kind == "says":
            self.assertIn(text, self.said)
        elif kind == "never":
            self.assertNotIn(text, self.said)
        elif kind == "add":
            for part in re.split(r" (?=--)", VARIABLE.sub(r"\1", text)):
                self.assertIn(re.sub("['\"]", "", part).strip(), re.sub("['\"]", "", self.said))
            self.follow(with_flags(self.command, shlex.split(VARIABLE.sub(r"\2", text))))
        elif kind == "try":
            command = re.search(r"`sluice (import [^`]*)`", self.said)
            self.assertTrue(command, self.said)
            answers = dict(answer.split("=") for answer in text.split())
            self.follow(shlex.split(re.sub(r"\w+", lambda word: answers.get(word[0], word[0]), command[1])))
        elif kind == "run":
            self.follow(*map(shlex.split, text.split(" && ")))
        else:
            self.assertEqual(kind, "=")
            self.assertEqual(self.elements(), sorted(text.split()), self.said)
        self.is_after_hint |= kind in ("add", "try", "run")

    def run_lines(self, lines):
        for line in lines:
            if line and not line.startswith("#"):
                kind, _, text = line.partition(" ")
                self.step(kind, text)

    def has_case(self, text):
        pattern = re.compile(pattern_of(text))
        commands = "".join(after for said, after in self.followed.items() if pattern.search(said))
        return all(name in commands for name in FLAG.findall(text) + COMMAND.findall(text))

    def test_every_hint_leads_to_the_right_graph(self):
        common, *cases = Path(__file__).with_name("import_hints.txt").read_text().split("\n== ")
        for name in "load_hints.txt", "shape_hints.txt":
            cases += Path(__file__).with_name(name).read_text().split("\n== ")[1:]
        self.is_after_hint = False
        self.run_lines([*common.splitlines(), "$ import base p.csv e.csv"])
        for case in cases[::4] if SAMPLED else cases:
            title, *lines = case.splitlines()
            with self.subTest(title):
                shutil.rmtree(self.path("G"), ignore_errors=True)
                self.is_after_hint = False
                self.run_lines(common.splitlines() + lines)
        if not SAMPLED:
            self.check_that_all_hints_were_followed()

    def check_that_all_hints_were_followed(self):
        unfollowed = [(path, text) for path, text in texts_that_name_flags() if not self.has_case(text)]
        excused = tuple(start for starts in WITHOUT_CASE.values() for start in starts)
        missing = [f"{path}: {text}" for path, text in unfollowed if not text.startswith(excused)]
        if missing:
            self.fail("add a case to import_hints.txt that follows each flag of these texts:\n" + "\n".join(missing))
        self.assertEqual([start for start in excused if not any(text.startswith(start) for _, text in unfollowed)], [],
                         "these no longer belong in WITHOUT_CASE")

    def test_signs_are_found_beyond_the_first_rows(self):
        def save(null, footer="", last="x"):
            rows = "".join(f"k{i},{null if i == 2500 else 'x'},{i}\n" for i in range(3000))
            self.write("t.csv", f"id,home,n\n{rows}z9,{last},0\n{footer}")

        self.environment.update(SLUICE_WORKERS="2", SLUICE_TEST_BULK="1", SLUICE_TEST_CHUNK="8192")
        night = ("import", "G", "t.csv", "--as-before", "--mode", "sync", "--strict")
        save("")
        self.done("import", "G", "t.csv")
        save("", f"Total,,{sum(range(3000))}\n")
        self.assertIn('has the sum of column "n"', self.run_program(*night).err)
        save("NA", f"Total,,{sum(range(3001))}\n", last="")
        self.done(*night)

    def test_a_blank_row_in_the_middle_makes_no_node(self):
        rows = "".join(f"x,{i % 7}\n" for i in range(20000))
        self.write("t.csv", f"name,n\n{rows},\r\n{rows}")
        self.done("init", "G", "--open")
        self.assertIn("t.csv:20002: this row has no values", self.refused(4, "load", "G", ":L=t.csv").err)
        self.assertIn("t.csv:20002: this row has no values", self.refused(4, "import", "H", "t.csv").err)
        self.done("load", "G", ":L=t.csv", "--allow", "header-doubtful")
        self.done("import", "H", "t.csv", "--allow", "header-doubtful")
        self.assertEqual(self.count_rows("H"), 40001)
        self.done("import", "I", "t.csv", "--on-error", "skip")
        self.assertEqual(self.count_rows("I"), 40000)

    def count_rows(self, graph):
        return len(self.done("scan", graph, "t", "--format", "jsonl").out.splitlines())

    def save_around(self, line, above, below=3000):
        """The rows above have the sum `above` times 12 in column n."""
        rows = [f"k{i},Oslo,12,{i % 7}.5\n" for i in range(above + below)]
        self.write("t.csv", "".join(["name,city,n,m\n", *rows[:above], line + "\n", *rows[above:]]))

    def test_an_odd_row_is_refused_wherever_it_is(self):
        self.environment.update(SLUICE_WORKERS="2", SLUICE_TEST_BULK="1", SLUICE_TEST_CHUNK="8192")
        self.done("init", "G", "--open")
        load_csv = "LOAD CSV WITH HEADERS FROM 't.csv' AS r CREATE (:L {name: r.name})"
        for above in 3, 3000:
            for line, cause in [
                (",,kg,kg", "may hold units"),
                ("product,maker,width,depth", "may hold units or begin another table"),
                ("\nOrt,Land,Breite,Tiefe", "may hold units or begin another table"),
                (",,Sales by city,", "may be a title or a note"),
                ("Source: ONS,,,", "may be a title or a note"),
                ("\nPage two,,,", "may be a title or a note"),
                ("Oslo total,,5,", "may be a total"),
                (f"Subtotal,Oslo,{above * 12},1.5", "may be a total"),
            ]:
                self.save_around(line, above)
                said = f"t.csv:{above + 2 + line.count(chr(10))}: this row {cause}"
                with self.subTest(line=line, above=above):
                    self.assertIn(said, self.refused(4, "import", "H", "t.csv").err)
                    self.assertIn(said, self.refused(4, "load", "G", ":L=t.csv").err)
                    self.assertIn(said, self.refused(4, "query", "G", load_csv, "--import-dir", ".").err)
        self.done("import", "H", "t.csv", "--on-error", "skip")
        self.assertEqual(self.count_rows("H"), 6000)

    def test_rows_that_only_resemble_odd_ones_are_data(self):
        self.environment.update(SLUICE_WORKERS="2", SLUICE_TEST_BULK="1", SLUICE_TEST_CHUNK="8192")
        placeholders = ["Ida,Rome,tbd,tbd", "Utah,Provo,(D),(X)", "Top,Bern,unlimited,custom"]
        for number, line in enumerate(["Ida Berg,,,", "Total,Paris,4,1.5", *placeholders]):
            self.save_around(line, 3000)
            self.done("import", f"G{number}", "t.csv", "--allow", "word-as-null")
            self.assertEqual(self.count_rows(f"G{number}"), 6001)

    def test_an_empty_line_counts_at_the_start_of_a_chunk(self):
        self.environment.update(SLUICE_WORKERS="2", SLUICE_TEST_BULK="1", SLUICE_TEST_CHUNK="8192")
        self.done("init", "G", "--open")
        rows = "name,city\n" + "ada,Oslo\n" * 909  # one byte less than a chunk
        for number, gap in enumerate(["\n", "\r\n"]):
            self.write("t.csv", f"{rows}{gap}product,maker\n" + "pen,Bic\n" * 900)
            said = self.refused(4, "load", "G", f":L{number}=t.csv").err
            self.assertIn("t.csv:912: this row repeats the header row, or begins another table", said)
        self.write("t.csv", "kind,size\n\n" + "pen,big\n\n" * 2 + "team,big\n\n" * 3000)
        self.done("load", "G", ":Spaced=t.csv")

    def test_a_chunk_may_begin_anywhere_around_a_title(self):
        self.done("init", "G", "--open")
        rows = "name,city\n" + "ada,Oslo\n" * 20
        self.write("titled.csv", f"{rows}\nOur goods,\nproduct,maker\npen,Bic\n")
        self.write("spaced.csv", f"{rows}\nbo,Rome\n\nteam,Bern\ncy,Oslo\n")
        for chunk in range(len(rows), len(rows) + 15, 2):
            self.environment.update(SLUICE_WORKERS="2", SLUICE_TEST_BULK="1", SLUICE_TEST_CHUNK=str(chunk))
            said = self.refused(4, "load", "G", ":L=titled.csv", "--allow", "reading-doubtful").err
            self.assertIn("titled.csv:24: this row repeats", said)
            self.done("load", "G", f":L{chunk}=spaced.csv")

    def test_only_odd_rows_are_skipped(self):
        section = "".join(f"k{i},Oslo,12,0.5\n" for i in range(10)) + "Subtotal,Oslo,120,5\n"
        self.write("t.csv", f"name,city,n,m\n{section * 300}Total,Paris,400,1.5\nz,Oslo,1,1\n")
        self.done("import", "G", "t.csv", "--on-error", "skip")
        self.assertEqual(self.count_rows("G"), 3002)

    def test_columns_that_share_a_note_have_one(self):
        self.write("t.csv", "id,x,y\n1,2026-01-31T10:00+02:00,2026-01-31T11:00+01:00\n")
        [note] = re.findall(".*offset.*", self.done("import", "G", "t.csv").err)
        self.assertRegex(note, r"loses its offset, since t.x .*\(likewise t.y\)")


if __name__ == "__main__":
    main()
