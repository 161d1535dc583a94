"""The image's entry script, without an image. test_container.py runs it in one."""

import os
import subprocess
from pathlib import Path

from support.ports import free_port
from support.program import TIMEOUT, ProgramTest, main

ENTRY = Path(__file__).resolve().parents[2] / "packaging/sluice-container"


class Entry(ProgramTest):
    def run_entry(self, *words: str, **variables: str) -> subprocess.CompletedProcess[str]:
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
        os.chmod(self.path("G/graph.json"), 0o606)
        unhealthy = self.run_entry("health", **variables)
        self.assertEqual(unhealthy.returncode, 1)
        self.assertIn("statements would fail: PERMISSION", unhealthy.stderr)
        os.chmod(self.path("G/graph.json"), 0o600)
        server.terminate()
        self.assertEqual(self.finish(server).code, 0)
        self.assertNotEqual(self.run_entry("health", **variables).returncode, 0)
        self.assertEqual(self.run_entry("query", "G", "RETURN 'a  *' AS x", "--json").stdout, '{"x":"a  *"}\n')
        self.assertEqual(self.run_entry("--version").stdout, self.run_program("--version").out)

    def test_the_variables_of_a_kubernetes_service_are_no_ports(self) -> None:
        self.program = self.path(self.write("sluice", '#!/bin/sh\necho "$@"\n'))
        os.chmod(self.program, 0o755)
        variables = {"SLUICE_LISTEN": "127.0.0.1", "SLUICE_BOLT_PORT": "1", "SLUICE_HTTP_PORT": "tcp://127.0.0.1:80"}
        self.assertIn("--port 1 --http-port 8080", self.run_entry(**variables).stdout)
        variables["SLUICE_BOLT_PORT"] = "tcp://127.0.0.1:2"
        self.assertIn("--port 7687 --http-port 8080", self.run_entry(**variables).stdout)


if __name__ == "__main__":
    main()
