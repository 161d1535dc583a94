"""Installations on other systems: without time zones, with upstream's libedit, and under systemd."""

import glob
import os
import pathlib
import pty
import shutil
import subprocess

import tzdata
from support.program import TIMEOUT, ProgramTest, main

SOURCE = pathlib.Path(os.environ["SLUICE_SOURCE_DIR"])


class Systems(ProgramTest):
    def test_the_wheel_uses_pythons_zones_if_the_system_has_none(self) -> None:
        if subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode:
            self.skipTest("needs a mount namespace")
        self.done("init", "G", "--open")
        os.mkdir(self.path("sluice"))
        hide = 'mount -t tmpfs none /usr/share/zoneinfo && exec "$0" "$@"'
        command = ["unshare", "--mount", "sh", "-c", hide, shutil.copy(self.program, self.path("sluice")), "query", "G",
                   "UNWIND [1960, 1990, 2026] AS y WITH datetime({year: y, month: 7, timezone: 'Europe/Rome'}) AS t "
                   "RETURN t.offsetMinutes AS m"]

        def run() -> str:
            done = subprocess.run(command, cwd=self.folder, capture_output=True, text=True, timeout=TIMEOUT)
            return done.stdout + done.stderr

        self.assertIn("unknown time zone", run())
        os.symlink(tzdata.__path__[0], self.path("tzdata"))
        self.assertEqual(run().split(), ["m", "60", "120", "120"])
        self.assertIn('"tzdata>=', (SOURCE / "pyproject.toml").read_text())

    def test_libedit_is_found_under_its_upstream_name(self) -> None:
        self.done("init", "G", "--open")
        self.write("libedit.so.2", "")  # hides Debian's
        os.symlink(glob.glob("/usr/lib/*/libedit.so.2")[0], self.path("libedit.so.0"))
        terminal, other = pty.openpty()
        self.addCleanup(os.close, terminal)
        self.addCleanup(os.close, other)
        os.write(terminal, b"RETURN 42;\n:quit\n")
        environment = {"HOME": self.folder, "TERM": "xterm", "LD_LIBRARY_PATH": self.folder}
        shell = self.start("shell", "G", env=environment, stdin=other, stdout=other, stderr=other)
        self.addCleanup(shell.kill)
        self.assertEqual(shell.wait(TIMEOUT), 0)
        self.assertIn("42;", pathlib.Path(self.path(".sluice_history")).read_text())

    def test_the_unit_has_the_network_and_outlives_a_killed_worker(self) -> None:
        unit, service = (SOURCE / "packaging/sluice.service").read_text().split("[Service]")
        for setting in ("Wants", "After"):
            self.assertRegex(unit, rf"\n{setting}=.*network-online\.target")
        self.assertIn("\nOOMPolicy=continue\n", service)


if __name__ == "__main__":
    main()
