"""The image's entry script, without an image. test_container.py runs it in one."""

import os
import subprocess
from pathlib import Path

from support.ports import free_port
from support.program import TIMEOUT, ProgramTest, main

ENTRY = Path(__file__).resolve().parents[2] / "packaging/sluice-container"


class Entry(ProgramTest):
    def run_entry(self, *words: str, **variables: str) -> "subprocess.CompletedProcess[str]":
        path = os.path.dirname(self.program) + os.pathsep + os.environ["PATH"]
        return subprocess.run([ENTRY, *words], cwd=self.folder, env={**self.environment, "PATH": path, **variables},
                              capture_output=True, text=True, timeout=TIMEOUT, check=False)

    def test_it_checks_health_and_runs_commands(self) -> None:
        variables = {"SLUICE_LISTEN": "127.0.0.1", "SLUICE_HTTP_PORT": str(free_port()), "SLUICE_TOKEN": "a*$b"}
        server = self.start("serve", "G", "--port", "0", "--http-port", variables["SLUICE_HTTP_PORT"], env=variables)
        self.addCleanup(server.kill)
        self.assertIn(b"bolt://127.0.0.1:", server.stdout.readline())
        healthy = self.run_entry("health", **variables)
        self.assertEqual((healthy.returncode, healthy.stdout, healthy.stderr), (0, "", ""))
        as_in_the_image = {**variables, "SLUICE_LISTEN": "0.0.0.0"}  # for which the check asks 127.0.0.1
        self.assertEqual(self.run_entry("health", **as_in_the_image).returncode, 0)
        self.assertIn("(PERMISSION)", self.run_entry("health", **{**variables, "SLUICE_TOKEN": "other"}).stderr)
        server.terminate()
        self.assertEqual(self.finish(server).code, 0)
        self.assertNotEqual(self.run_entry("health", **variables).returncode, 0)
        self.assertEqual(self.run_entry("query", "G", "RETURN 'a  *' AS x", "--json").stdout, '{"x":"a  *"}\n')
        self.assertEqual(self.run_entry("--version").stdout, self.run_program("--version").out)


if __name__ == "__main__":
    main()
