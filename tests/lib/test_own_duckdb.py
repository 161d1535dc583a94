"""SQL works in a program that has its own DuckDB and its own malloc."""

import os
import re
import subprocess

from support.program import SANITIZED, ProgramTest, main

BUILD, SOURCE = os.environ["SLUICE_BUILD_DIR"], os.environ["SLUICE_SOURCE_DIR"]
DUCKDB = os.path.realpath(os.path.join(BUILD, "libduckdb.so"))
PROGRAM = r"""
#include <sluice/sluice.h>
#include <stdio.h>
int main(void)
{
    const char *requests[] = {"{\"query\": \"select 6 * 7 + count(*) as n from P\"}", "{\"query\": \"select x\"}"};
    for (int i = 0; i < 2; i++) {
        sluice_call_options options = {.size = sizeof options, .path = "G"};
        sluice_error err;
        char *result = NULL;
        puts(sluice_call(NULL, "sql", requests[i], &options, &result, NULL, &err) == SLUICE_OK ? result : err.text);
        sluice_free(result);
    }
}
"""


class OwnDuckDB(ProgramTest):
    def test_neither_replaces_the_other(self):
        """The other DuckDB is a stand-in with the same names, each of which crashes when it is called."""
        symbols = subprocess.check_output(["nm", "-D", "--defined-only", DUCKDB], text=True)
        names = re.findall(r" T (duckdb_\w+|_ZNK?6duckdb\w+)$", symbols, re.MULTILINE)
        self.assertGreater(len(names), 1000)
        self.write("other.s", ".data\n" + "".join(f".globl {name}\n{name}:\n" for name in names) + ".quad 0\n")
        self.write("program.c", PROGRAM)
        allocator = "-fsanitize=address,undefined" if SANITIZED else "-ljemalloc"
        for command in (
            "-shared -o libother.so other.s -z noexecstack",
            f"program.c -I{SOURCE}/include -Wl,--no-as-needed,-rpath,{BUILD}:{self.folder} {allocator}"
            f" -l:libstdc++.so.6 -L. -lother -L{BUILD} -lsluice",
        ):
            subprocess.run(["cc", *command.split()], cwd=self.folder, check=True)
        self.init({"nodes": {"P": {"key": "id", "properties": {"id": "int64"}}}})
        self.program = self.path("a.out")
        self.assertRegex(self.done().out, r'(?s)^{"n":42}\n.*"x"')
        self.assertIn("links another DuckDB", self.done(env={"SLUICE_DUCKDB": DUCKDB}).out)


if __name__ == "__main__":
    main()
