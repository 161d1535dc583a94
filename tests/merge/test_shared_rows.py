"""A small merge reads a row that the target shares with the base only once."""

import os
import subprocess
from pathlib import Path

from support.program import ProgramTest, main

ROWS = 20_000  # too many to lie in the log


class SharedRows(ProgramTest):
    def count_mappings(self, files, *words):
        command = ["strace", "-f", "-y", "-e", "trace=mmap", "-o", "trace", self.program, *words]
        env = {**self.environment, **self.no_leaks}
        subprocess.run(command, cwd=self.folder, env=env, check=True, capture_output=True)
        return sum(self.read("trace").count(os.path.basename(file)) for file in files)

    def test_a_merge_maps_the_stored_rows_no_more_often_than_a_diff(self):
        """Each reader that maps a file decompresses and verifies it for itself."""
        self.require_ptrace()
        self.done("init", "G", "--open")
        self.done("query", "G", "CREATE CONSTRAINT FOR (n:N) REQUIRE n.k IS UNIQUE")
        self.load(":N=" + self.write("n.csv", "k,v\n" + "".join(f"n{k},0\n" for k in range(ROWS))), "--compress")
        files = list(Path(self.path("G/tables")).glob("*/fragments/*.arrow"))
        self.done("branch", "create", "G", "b")
        self.done("checkpoint", "create", "G", "base")
        self.done("query", "G", "MATCH (a:N {k: 'n1'}), (b:N {k: 'n2'}) SET a.v = 1 DELETE b", "--branch", "b")
        self.done("query", "G", "MATCH (a:N {k: 'n3'}) SET a.v = 3")
        once = self.count_mappings(files, "diff", "G", "base", "b")
        self.assertGreater(once, 0)
        self.assertEqual(self.count_mappings(files, "merge", "G", "b"), once)
        rows = self.done("query", "G", "MATCH (n:N) RETURN count(n), sum(n.v)", "--format", "csv").out.split()[1:]
        self.assertEqual(rows, [f"{ROWS - 1},4"])

        self.done("branch", "create", "G", "many")  # enough for the route of large merges
        gone = self.write("gone.csv", "k\n" + "".join(f"n{k}\n" for k in range(10, 5010)))
        self.load(":N=" + gone, "--mode", "delete", "--branch", "many")
        self.done("query", "G", "MATCH (a:N {k: 'n3'}) SET a.v = 4")
        self.assertEqual(self.count_mappings(files, "merge", "G", "many"), once)


if __name__ == "__main__":
    main()
