"""A small load by label reads only the stored rows that it can mean, and gives the same result as if it read all."""

import json
import os
import random
import shutil
import signal
from pathlib import Path

from support.program import ProgramTest, main

ENTRY_BYTES = 36  # in the binder's index, with its bucket
TINY_TASKS = {"SLUICE_TEST_CHUNK": "24", "SLUICE_TEST_BULK": "1", "SLUICE_CHECK_READS": "1"}
COUNTS = ("inserted", "updated", "deleted", "rejected")
ROUTES = ({"SLUICE_TEST_SEEK": "0"}, {"SLUICE_TEST_SEEK": "1"}, {**TINY_TASKS, "SLUICE_TEST_SEEK": "1"})


def table(header, rows):
    return header + "\n" + "".join(",".join(map(str, row)) + "\n" for row in rows)


class Seeking(ProgramTest):
    def create(self, nodes, edges, *flags):
        self.done("init", "G", "--open")
        self.done("query", "G", "CREATE CONSTRAINT FOR (n:N) REQUIRE n.k IS UNIQUE")
        self.write("n.csv", table("k", ([f"n{k}"] for k in range(nodes))))
        self.write("e.csv", table("from,to,w", ((f"n{a}", f"n{b}", w) for a, b, w in edges)))
        self.done("load", "G", ":N=n.csv", "[:E]=e.csv", *flags)

    def ask(self, statement, graph="G"):
        return self.done("query", graph, statement, "--format", "csv").out.splitlines()[1:]

    def index_sizes(self, content, *flags, env=()):
        """Loads the rows, and returns the bytes in each partition of the binder's index of stored relationships."""
        words = ("load", "G", "[:E]=" + self.write("few.csv", content), *flags)
        process = self.start(*words, env={**dict(env), "SLUICE_FAILPOINT": "load.after_binding=stop@1"})
        stopped = self.stopped_process(process)
        sizes = [file.stat().st_size for file in Path(self.path("G")).rglob("*groups-index*")]
        os.kill(stopped, signal.SIGCONT)
        self.assertEqual(self.finish(process).code, 0)
        return sizes

    def indexed(self, content, *flags):
        return sum(self.index_sizes(content, *flags)) // ENTRY_BYTES

    def test_the_partitions_follow_the_relationships_that_were_found(self):
        """A worker holds a partition in memory, and one row can mean any number of parallel relationships."""
        self.create(3, [(0, 1, w) for w in range(50)])
        env = {"SLUICE_TEST_BULK": "1", "SLUICE_TEST_SEEK": "1"}  # which allows at most three
        self.assertEqual(len(self.index_sizes("from,to\nn0,n1\n", "--mode", "delete", env=env)), 3)
        self.assertEqual(self.ask("MATCH ()-[e]->() RETURN count(e)"), ["0"])

    def test_the_index_follows_the_input(self):
        """Node 0 is a hub at both endpoints, and 500 parallel relationships lead from 1 to 2."""
        spokes = [edge for k in range(1, 1000) for edge in ((0, k, k), (k, 0, k))]
        self.create(1000, [*spokes, (0, 0, 0), *((1, 2, w) for w in range(2000, 2500))])
        for is_optimized in False, True:
            with self.subTest(is_optimized=is_optimized):
                if is_optimized:
                    self.done("optimize", "G", "--compress")
                k = 5 + is_optimized
                rows = [("n0", "n0", -k), ("n0", f"n{k}", -k), (f"n{k}", "n0", -k)]
                self.assertIn(self.indexed(table("from,to,w", rows), "--mode", "upsert"), range(3, 6))
                sync = ("--mode", "sync", "--where", f"w = {-k}")
                self.assertIn(self.indexed(table("from,to,w", rows[1:]), *sync), range(2, 5))
                self.assertIn(self.indexed(f"from,to\nn0,n{k}\n", "--mode", "delete"), range(1, 4))
                self.assertEqual(self.ask(f"MATCH (a)-[{{w: {-k}}}]->(b) RETURN a.k, b.k"), [f"n{k},n0"])
        one = json.loads(self.done("scan", "G", "[:E]", "--where", "w = 2007", "--format", "jsonl").out)["_id"]
        self.assertIn(self.indexed(f"from,to,_id,w\nn1,n2,{one},1\n", "--mode", "upsert"), range(1, 4))
        self.assertIn(self.indexed("from,to\nn1,n2\n", "--mode", "delete"), range(500, 503))
        self.assertEqual(self.ask("MATCH ()-[e]->() RETURN count(e)"), [str(len(spokes) - 2)])

    def create_days(self, *days):
        """One fragment for each list of values."""
        self.done("init", "G", "--open")
        self.done("query", "G", "CREATE CONSTRAINT FOR (n:N) REQUIRE n.k IS UNIQUE")
        for part, values in enumerate(days):
            rows = ({"k": 10_000 * part + k, "day": day} for k, day in enumerate(values))
            self.done("load", "G", ":N=" + self.write("n.jsonl", "\n".join(map(json.dumps, rows))), "--no-compress")

    def empty_sync(self, where):
        words = (":N=" + self.write("none.csv", "k,day\n"), "--mode", "sync", "--max-deleted", "100%", "--dry-run")
        return self.run_program("load", "G", *words, "--where", where, "--json", env={"SLUICE_TEST_SLICE": "2500"})

    def test_a_sync_reads_only_the_slices_that_its_filter_may_cover(self):
        """Damage shows whether a fragment is read."""
        marker = 0x1122334455667700
        self.create_days([2] * 5000, [marker] * 5000)
        stored = marker.to_bytes(8, "little") * 5000
        [file] = [file for file in Path(self.path("G")).rglob("*.arrow") if stored in file.read_bytes()]
        file.chmod(0o600)
        file.write_bytes(file.read_bytes().replace(stored, bytes(len(stored))))
        self.assertEqual(self.empty_sync("day < 3").document["deleted"], 5000)
        self.assertEqual(self.empty_sync("day > 3").error["code"], "CORRUPT")

    def test_a_sync_covers_a_spilled_value_outside_the_bounds_of_its_column(self):
        self.create_days([2] * 5000, [3] * 4999 + [2.5])
        self.assertEqual(self.empty_sync("day < 3").document["deleted"], 5001)

    def assert_same_on_all_routes(self, *words):
        outcomes = []
        for route in ROUTES:
            shutil.rmtree(self.path("C"), ignore_errors=True)
            shutil.copytree(self.path("G"), self.path("C"))
            result = self.run_program("load", "C", *words, "--json", env=route)
            counts = result.error["message"] if result.code else [result.document[n] for n in COUNTS]
            edges = self.ask("MATCH (a)-[e]->(b) RETURN a.k, b.k, e.w", "C")
            outcomes.append((result.code, counts, sorted(edges)))
        self.assertEqual(outcomes[1:], [outcomes[0]] * 2)
        return outcomes[0]

    def test_both_routes_agree_among_hubs_and_parallel_relationships(self):
        dice = random.Random(1)
        edges = [(int(dice.random() ** 4 * 40), int(dice.random() ** 4 * 40), dice.randrange(4)) for _ in range(700)]
        self.create(40, edges, "--index")
        self.done("query", "G", "MATCH (a:N {k: 'n0'}), (b:N) CREATE (a)-[:E {w: 1}]->(b)")
        rows = [(f"n{a}", f"n{b}", w) for a, b, w in [*dice.sample(edges, 25), (39, 38, 1), (0, 0, 1), (0, 0, 1)]]
        self.write("some.csv", table("from,to,w", [*rows[:9], ("n1", "nobody", 1), *rows[9:]]))
        self.write("ones.csv", table("from,to,w", (row for row in rows if row[2] == 1)))
        self.write("malformed.csv", table("from,to,w", [("n0", "n0", 1), ("n1",)]))
        for code, *words in (
            (0, "[:E]=some.csv", "--mode", "upsert", "--on-error", "skip"),
            (0, "[:E]=some.csv", "--mode", "delete", "--on-error", "skip"),
            (0, "[:E]=ones.csv", "--mode", "sync", "--where", "w = 1", "--max-deleted", "100%"),
            (4, "[:E]=malformed.csv", "--mode", "upsert"),
        ):
            with self.subTest(words):
                self.assertEqual(self.assert_same_on_all_routes(*words)[0], code)

    def test_both_routes_agree_on_endpoints_with_declared_keys(self):
        for types, keys in (
            ({"k": "string"}, ["", "a b", "a"]),
            ({"k": "int32"}, [0, -1, 7]),
            ({"k": "date"}, ["2020-01-01", "2020-01-02", "1969-12-31"]),
            ({"k": "string", "n": "int64"}, [["a,b", 1], ["", 2], ["a", 1]]),
        ):
            with self.subTest(types):
                shutil.rmtree(self.path("G"), ignore_errors=True)
                self.init({"nodes": {"N": {"key": list(types), "properties": types}}})
                self.done("schema", "open", "G")
                nodes = [dict(zip(types, key if len(types) > 1 else [key])) for key in keys]
                self.done("load", "G", "N=" + self.write("n.jsonl", "\n".join(map(json.dumps, nodes))))
                self.done("query", "G", "MATCH (a:N), (b:N) CREATE (a)-[:E {w: 1}]->(b)")
                rows = ({"from": a, "to": b, "w": 2} for a in keys for b in keys[:2])
                words = ("[:E]=" + self.write("e.jsonl", "\n".join(map(json.dumps, rows))), "--mode", "upsert")
                code, _, edges = self.assert_same_on_all_routes(*words)
                self.assertEqual((code, sorted(edge[-1] for edge in edges)), (0, list("111222222")))

    def test_both_routes_agree_on_a_key_that_no_input_can_spell(self):
        properties = {"k": "string", "n": "int64", "u": "string"}
        self.init({"nodes": {"N": {"key": ["k", "n"], "properties": properties, "unique": [["u"]]}}})
        self.done("schema", "open", "G")
        self.ask(r"CREATE (:N {k: 'a\u0000b', n: 1, u: 'x'}), (:N {k: 'a', n: 1, u: 'y'})")
        self.ask("MATCH (a:N), (b:N) CREATE (a)-[:E {w: 0}]->(b)")
        self.ask("MATCH (:N {u: 'x'})-[e]->() SET e.w = 1")
        words = ("[:E]=" + self.write("e.csv", "from.u,to.u,w\nx,y,2\ny,x,2\ny,y,2\n"), "--mode", "upsert")
        self.assertEqual(self.assert_same_on_all_routes(*words)[:2], (0, [0, 3, 0, 0]))


if __name__ == "__main__":
    main()
