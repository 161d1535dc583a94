#!/usr/bin/env python3
"""Small inputs share tasks and fragments. Rows, errors, skipped rows and the request's digest are those of a load that
gives each input a task of its own."""

import gzip
import io
import json
import os
import random
import shutil
import signal
import uuid

import pyarrow as pa
import pyarrow.feather
import pyarrow.parquet

from support.program import ProgramTest, main, seed_of_run

SCHEMA = {
    "nodes": {
        "P": {"key": "id", "properties": {"id": "int64", "age": "int32", "mail": "string?"}, "unique": [["mail"]]},
        "N": {"properties": {"a": "int64?", "b": "int64?"}},
    },
    "edges": {"K": {"from": "P", "to": "P", "properties": {"w": "int64?"}}, "L": {"from": "N", "to": "N"}},
}
FORMATS = ("csv", "jsonl", "csv.gz", "arrow", "parquet")
APART = {"SLUICE_TEST_TASK_INPUTS": "1"}
ROUNDS = 120 if os.environ.get("SLUICE_LONG") == "1" else 10


def encode(form, columns, rows):
    """A file of these rows."""
    if form.endswith(".gz"):
        return gzip.compress(encode(form[:-3], columns, rows))
    if form == "jsonl":
        return "".join(json.dumps(dict(zip(columns, row))) + "\n" for row in rows).encode()
    if form == "csv":
        lines = [",".join("" if value is None else str(value) for value in row) for row in [columns, *rows]]
        return ("\n".join(lines) + "\n").encode()
    table = pa.table(
        {
            name: pa.array([row[i] for row in rows], pa.string() if name == "mail" else pa.int64())
            for i, name in enumerate(columns)
        }
    )
    out = io.BytesIO()
    if form == "arrow":
        pyarrow.feather.write_feather(table, out, chunksize=2)
    else:
        pyarrow.parquet.write_table(table, out, row_group_size=4)
    return out.getvalue()


class SmallInputs(ProgramTest):
    def setUp(self):
        super().setUp()
        self.init(SCHEMA)
        self.environment["SLUICE_TEST_TASK_INPUTS"] = "512"  # also in loads of a few

    def fragments(self, graph="G"):
        return sum(
            len(names) for folder, _, names in os.walk(self.path(graph + "/tables")) if folder.endswith("fragments")
        )

    def files(self, folder, form, columns, parts):
        os.makedirs(self.path(folder), exist_ok=True)
        for number, rows in enumerate(parts):
            self.write(f"{folder}/{number:04}.{form}", encode(form, columns, rows))

    def test_each_format_shares_fragments(self):
        for number, form in enumerate(FORMATS):
            ids = range(number * 1000, number * 1000 + 210)
            self.files(form, form, ["id", "age"], [[(i, i % 7) for i in ids[at : at + 3]] for at in range(0, 210, 3)])
            self.done("load", "G", f"P={form}", "--workers", "2")
            self.assertEqual(self.fragments(), number + 1, form)
            self.assertEqual([(row["id"], row["age"]) for row in self.rows("P")[-210:]], [(i, i % 7) for i in ids])
        self.clean()

    def test_over_8_inputs_share_tasks_of_at_most_512(self):
        del self.environment["SLUICE_TEST_TASK_INPUTS"]
        for count, fragments in (8, 8), (9, 1), (1025, 3):
            self.files("p", "csv", ["id", "age"], [[(i, 1)] for i in range(count)])
            self.init(SCHEMA, f"G{count}")
            self.done("load", f"G{count}", "P=p")
            self.assertEqual((self.fragments(f"G{count}"), len(self.rows("P", f"G{count}"))), (fragments, count))

    def test_partitions_share_fragments_in_load_and_import(self):
        for form in "csv", "parquet":
            for age in range(40):
                self.files(f"{form}/age={age}", form, ["id"], [[(age + 100 * len(form),)]])
            self.done("load", "G", f"P={form}")
            self.done("import", "I" + form, f"P={form}")
            self.assertEqual(self.fragments("I" + form), 1)
            found = sorted((row["id"] % 100, int(row["age"])) for row in self.rows("P", "I" + form))
            self.assertEqual(found, [(i, i) for i in range(40)])
        self.assertEqual(
            sorted((row["id"], row["age"]) for row in self.rows("P")),
            [(at + i, i) for at in (300, 700) for i in range(40)],
        )
        self.assertEqual(self.fragments(), 2)

    def test_faults_name_their_own_file_and_line(self):
        self.write("a.csv", "id,age\n1,1\n2,2\n")
        self.write("empty.csv", "id,age\n")
        self.write("b.csv", 'mail,age,id\n"two\nlines",3,3\n\nm,x,4\nn,5,2\n')
        self.write("c.jsonl", '{"id": 3, "age": 1}\n')
        self.write("k1.csv", "from,to\n1,2\n")
        self.write("k2.csv", "to,from\n1,2\n9,1\n")
        words = ("load", "G", "P=a.csv", "P=empty.csv", "P=b.csv", "P=c.jsonl", "K=k1.csv", "K=k2.csv")
        self.assertIn("b.csv:5: column age", self.refused(4, *words).err)
        said = self.done(*words, "--on-error", "skip", "--rejects", "bad.jsonl", "--dry-run", "--no-strict").err
        found = [json.loads(line) for line in self.read("bad.jsonl").splitlines()]
        self.assertEqual(
            [(each["file"], each["line"], each["record"]) for each in found],
            [("b.csv", 5, "m,x,4"), ("b.csv", 6, "n,5,2"), ("c.jsonl", 1, '{"id": 3, "age": 1}'), ("k2.csv", 3, "9,1")],
        )
        self.assertTrue(found[1]["message"].endswith("is already on line 3 of a.csv"), found[1])
        self.assertTrue(found[2]["message"].endswith("is already on line 2 of b.csv"), found[2])
        self.assertRegex(said, r"c\.jsonl.* line 2 of b\.csv")  # the input of which nothing is left

    def test_nodes_after_a_damaged_input_are_still_endpoints(self):
        self.write("k.csv", "from,to\n1,3\n")
        self.write("a.csv", 'id,age\n1,1\n"2,2\n')
        self.write("b.csv", "id,age\n3,3\n")
        self.assertIn("a.csv:3: a quote opens", self.refused(4, "load", "G", "K=k.csv", "P=a.csv", "P=b.csv").err)

    def test_only_some_inputs_name_their_rows(self):
        for name, text in {
            "a": ":ID,a\nx,1\n",
            "b": "a,:ID\n2,y\n",
            "c": "a\n3\n",
            "l": "from,to\nx,y\n",
            "m": "from,to\ny,y\n",
        }.items():
            self.write(name + ".csv", text)
        self.done("load", "G", "N=a.csv", "N=b.csv", "N=c.csv", "L=l.csv", "L=m.csv")
        values = {row["_row_id"]: row["a"] for row in self.rows("N")}
        self.assertEqual([(values[row["from"]], values[row["to"]]) for row in self.rows("L")], [(1, 2), (2, 2)])

    def test_a_small_input_that_changes_is_noticed(self):
        self.files("p", "csv", ["id", "age"], [[(i, 1)] for i in range(40)])
        process = self.start("load", "G", "P=p", env={"SLUICE_FAILPOINT": "load.after_boundaries=stop"})
        stopped = self.stopped_process(process)
        self.write("p/0039.csv", "id,age\n39,1\n40,1\n")
        os.kill(stopped, signal.SIGCONT)
        self.assertIn("p/0039.csv changed while it was read", self.finish(process).err)
        self.assertEqual(self.rows("P"), [])

    def test_a_killed_worker_repeats_all_inputs_of_its_task(self):
        self.files("p", "csv.gz", ["id", "age"], [[(i, 1)] for i in range(12)])
        for point in "load.while_spooling=kill@5", "load.after_task_result=kill@1":
            trace = self.path(self.write("trace", ""))
            env = {"SLUICE_FAILPOINT": point, "SLUICE_FAILPOINT_TRACE": trace}
            self.done("load", "G", "P=p", "--mode", "overwrite", "--workers", "2", env=env)
            self.assertIn(" kill", self.read(trace))
            self.assertEqual([row["id"] for row in self.rows("P")], list(range(12)))
        self.clean()

    def random_input(self, dice, name, kind, mode, bad):
        columns = ["from", "to", "w"] if kind == "K" else ["a", "b"] if kind == "N" else ["id", "age", "mail"]
        if mode == "delete" or dice.random() < 0.4:
            columns = columns[:1] if kind == "N" or (kind == "P" and mode in ("upsert", "delete")) else columns[:2]
        dice.shuffle(columns)
        value = {
            "id": lambda: dice.randrange(14) if dice.random() < bad else next(self.fresh),
            "age": lambda: 2**40 if dice.random() < bad / 2 else dice.randrange(99),
            "mail": lambda: f"m{dice.randrange(9)}" if dice.random() < bad else None,
            "to": lambda: 99 if dice.random() < bad else dice.randrange(3),
        }
        rows = [
            [value.get(column, lambda: dice.randrange(3))() for column in columns] for _ in range(dice.randrange(5))
        ]
        form = dice.choice(FORMATS)
        self.write(f"{name}.{form}", encode(form, columns, rows))
        return f"{kind}={name}.{form}"

    def outcome(self, graph, words, env):
        shutil.rmtree(self.path(graph), ignore_errors=True)
        shutil.copytree(self.path("G"), self.path(graph))
        self.write("bad.jsonl", "")
        result = self.run_program("load", graph, *words, env=env)
        said = [
            line.replace(graph, "G")
            for line in (result.out + result.err).splitlines()
            if not line.startswith("commit ")
        ]
        rows = [
            sorted(str({**row, "_row_id": 0}) for row in self.rows(kind, graph)) for kind in "PKN"
        ]  # skipped rows may use up ids
        return result.code, said, self.read("bad.jsonl"), rows

    def test_sharing_changes_no_outcome(self):
        dice = random.Random(seed_of_run())
        self.write("p.csv", "id,age,mail\n" + "".join(f"{i},{i},m{i}\n" for i in range(8)))
        self.write("n.csv", "a,b\n1,1\n2,2\n")
        self.done("load", "G", "P=p.csv", "N=n.csv")
        for number in range(ROUNDS):
            mode = ("insert", "upsert", "delete", "sync", "overwrite")[number % 5]
            skips = number % 2 == 0 and mode in ("insert", "upsert", "delete")
            self.fresh = iter(range(20 if mode == "insert" else 0, 999))
            kinds = "PPPPP" if mode in ("upsert", "delete") else "PPPPKKKNNN"
            bad = 0.3 if skips else dice.choice((0, 0.1))
            words = [self.random_input(dice, f"{number}-{i}", kind, mode, bad) for i, kind in enumerate(kinds)]
            words += ["--mode", mode, "--op-id", str(uuid.UUID(int=number + 1, version=4))]
            words += ["--on-error", "skip", "--rejects", "bad.jsonl"] if skips else []
            words += ["--max-errors", "3"] if skips and dice.random() < 0.2 else []
            words += ["--max-deleted", "100%"] if mode == "sync" and dice.random() < 0.7 else []
            apart = self.outcome("APART", [*words, "--workers", "1"], APART)
            self.assertEqual(
                self.outcome(
                    "SHARED", [*words, "--workers", "2"], {"SLUICE_TEST_TASK_INPUTS": dice.choice(("3", "512"))}
                ),
                apart,
                words,
            )
            if apart[0] == 0:  # another digest would be an IDEMPOTENCY_CONFLICT
                self.done("load", "APART", *words)
                self.assertLessEqual(self.fragments("SHARED"), self.fragments("APART"))


if __name__ == "__main__":
    main()
