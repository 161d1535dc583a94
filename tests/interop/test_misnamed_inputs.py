#!/usr/bin/env python3
"""A file that is neither Parquet nor Arrow gets advice about the format in its name."""

from support.program import ProgramTest, main


class Misnamed(ProgramTest):
    def test_advice(self) -> None:
        self.init({"nodes": {"N": {"key": "id", "properties": {"id": "int64"}}}})
        for name, content, text in (
            ("a.parquet", "", "is empty.*\n.*its writer may have failed"),
            ("b.arrow", "", "is empty.*\n.*its writer may have failed"),
            ("c.parquet", "PA", "not a Parquet file.*\n.*--format"),
            ("d.parquet", "id\n1\n2\n3\n", "not a Parquet file.*\n.*--format"),
        ):
            for words in ("load", "G", "N=" + name), ("import", "H", name):
                self.write(name, content)
                error = self.refused(7, *words).err
                self.assertRegex(error, f"{name}.*{text}")
                self.assertNotRegex(error, "Arrow|feather")


if __name__ == "__main__":
    main()
