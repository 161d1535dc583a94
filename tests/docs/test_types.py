"""mypy accepts the manual's Python examples, and finds misspelled arguments.

Other packages count as untyped, because reading their types takes ten times as long.
"""

import os
import re
import subprocess
from pathlib import Path

from support.program import ProgramTest, main

SOURCE = Path(os.environ["SLUICE_SOURCE_DIR"])
MISTAKES = (
    'graph.load({}, mode="upsrt")',
    'graph.load({}, on_error="ignore")',
    'graph.search("Doc", vectr=[1])',
    'graph.snapshot().search("Doc", limit="3")',
    'graph.to_arrow("Doc", colums=["id"])',
    'graph.shortest_path("P", 1, "P", 2, direction="up")',
    'sluice.Graph.temporary(mode="queue")',
)


class Types(ProgramTest):
    def test_examples_pass_and_mistakes_fail(self) -> None:
        files = ["mistakes.py"]
        self.write("mistakes.py", "\n".join(("import sluice; graph = sluice.Graph.temporary()", *MISTAKES)))
        for page in (SOURCE / "README.md", *SOURCE.glob("docs/**/*.md")):
            text = page.read_text(encoding="utf-8")
            for number, block in enumerate(re.finditer(r"^```python\n(.*?)^```$", text, re.M | re.S)):
                files.append(re.sub(r"\W", "_", str(page.relative_to(SOURCE))) + f"{number}.py")
                self.write(files[-1], "\n" * text.count("\n", 0, block.start(1)) + block[1])  # at the page's lines
        self.assertGreater(len(files), 30)
        flags = "--check-untyped-defs --no-site-packages --ignore-missing-imports --follow-imports=silent".split()
        said = subprocess.run([SOURCE / "build/venv/bin/mypy", *flags, "--cache-dir", os.devnull, *files],
                              cwd=self.path("."), env={**os.environ, "MYPYPATH": str(SOURCE / "python")},
                              capture_output=True, text=True, check=False)
        found = set(re.findall(r"^(\S+): error", said.stdout, re.M))
        self.assertEqual(found, {f"mistakes.py:{2 + i}" for i in range(len(MISTAKES))}, said.stdout + said.stderr)


if __name__ == "__main__":
    main()
