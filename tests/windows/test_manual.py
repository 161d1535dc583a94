"""The examples of the README and of some pages print what the manual shows. They need no shell."""

import os
import re
import shlex
import shutil
import subprocess
import sys
import types

from installed import PROGRAM, SOURCE, TIMEOUT, Case

sys.path.append(str(SOURCE / "tests/docs"))
sys.path.append(str(SOURCE / "tests"))
sys.modules["support.s3"] = types.ModuleType("support.s3")  # its servers need Linux
os.environ.update(SLUICE_SOURCE_DIR=str(SOURCE), SLUICE_BUILD_DIR="", SLUICE=PROGRAM)
import test_transcripts as manual  # noqa: E402


class Manual(Case):
    def follow(self, document: str, least: int) -> None:
        shutil.copytree(SOURCE / "examples", "examples", copy_function=shutil.copy)  # Wine 8 lacks CopyFile2
        steps, _ = manual.script_of(document)
        self.assertGreaterEqual(len(steps), least)
        for _, command, shown in steps:
            if command.startswith("cd "):
                os.chdir(command[3:])
                continue
            code = re.fullmatch(r"python3 - <<'END_OF_PYTHON'\n(.*)\nEND_OF_PYTHON", command, re.S)
            words = [sys.executable, "-c", code[1]] if code else [PROGRAM, *shlex.split(command)[1:]]
            self.assertTrue(code or command.startswith("sluice "), command)
            done = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=TIMEOUT, check=False)
            printed = done.stdout.decode()
            self.assertEqual(
                done.returncode != 0, any(line.startswith("sluice: ") for line in shown), f"{command}\n{printed}"
            )
            self.assertTrue(not shown or manual.matches(shown, printed.split("\n")[:-1]), f"{command}\n{printed}")

    def test_readme(self) -> None:
        self.follow("README.md", 7)

    def test_search(self) -> None:
        self.follow("docs/guides/search.md", 9)

    def test_windows(self) -> None:
        self.follow("docs/reference/systems.md", 3)

    def test_the_entry_point_passes_on_output_and_status(self) -> None:
        words = [sys.executable, "-c", "import _sluice_command; _sluice_command.main()", "count", "gr\u00e4ph"]
        done = subprocess.run(words, capture_output=True, timeout=TIMEOUT, check=False)
        self.assertEqual(done.stderr, self.command("count", "gr\u00e4ph", status=done.returncode).stderr)
        self.assertIn("gr\u00e4ph: no such directory", done.stderr.decode())
