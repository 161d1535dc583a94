"""The notices cover the code inside DuckDB and Cytoscape.js, and the licences that Debian's notices only refer to."""

import os
import pathlib
import re
import subprocess

from support.program import ProgramTest, main

SOURCE = pathlib.Path(os.environ["SLUICE_SOURCE_DIR"])
DIRECTORIES = {"apache": "thrift", "hll": "hyperloglog", "moodycamel": "concurrentqueue", "skiplistlib": "skiplist"}


class Notices(ProgramTest):
    def test_every_library_in_duckdb_has_its_text(self) -> None:
        text = (SOURCE / "build/notices/NOTICES.duckdb").read_text(errors="replace")
        paths = " ".join(re.findall(r"^==== (.*) ====$", text, re.M))
        library = (SOURCE / "build/duckdb/libduckdb.so").read_bytes()
        spaces = {name[:int(size)].decode() for size, name in re.findall(rb"_ZN(\d+)(duckdb_\w+)", library)}
        self.assertIn("duckdb_re2", spaces)
        for name in {space.removeprefix("duckdb_") for space in spaces} | {"fsst", "jemalloc", "pcg", "utf8proc"}:
            in_comments = name in ("adbc", "nanoarrow")
            self.assertRegex(paths, f"/{DIRECTORIES.get(name, name)}/{'' if in_comments else 'LICENSE'}")
        extensions = set(re.findall(rb"_ZN6duckdb\d+([A-Za-z]+)Extension4Load", library))
        self.assertEqual(extensions, {b"Autocomplete", b"CoreFunctions", b"Icu", b"Json", b"Parquet"})
        for words in ("Stichting DuckDB", "Grant of Patent License", "Boost Software License - Version 1.0",
                      "UNICODE LICENSE V3", "salesforce.com", "Martin Ankerl", "Lucent Technologies"):
            self.assertTrue(words in text, words)

    def test_they_are_those_of_the_pinned_versions(self) -> None:
        (version,) = re.findall(r"^duckdb=(\S+)", (SOURCE / "scripts/fetch-notices").read_text(), re.M)
        self.assertIn(f"\nversion={version}-", (SOURCE / "scripts/fetch-duckdb").read_text())
        packages = re.findall(r"^==== (\S+)@", (SOURCE / "build/notices/NOTICES.cytoscape").read_text(), re.M)
        self.assertEqual(((SOURCE / "build/cytoscape/version").read_text(), packages),
                         ("3.35.1\n", ["gl-matrix", "heap", "lodash"]), "list the imports of Cytoscape's src/")

    def test_common_licences_are_added_or_packaging_fails(self) -> None:
        os.mkdir(self.path("n"))
        command = [str(SOURCE / "scripts/common-licences"), self.path("n")]
        self.write("n/a", "See /usr/share/common-licenses/Apache-2.0. Or `/usr/share/common-licenses/LGPL-3'.")
        subprocess.run(command, check=True)
        self.assertEqual(sorted(os.listdir(self.path("n"))), ["Apache-2.0", "GPL-3", "LGPL-3", "a"])
        self.write("n/b", "/usr/share/common-licenses/Absent")
        self.assertNotEqual(subprocess.run(command, capture_output=True).returncode, 0)


if __name__ == "__main__":
    main()
