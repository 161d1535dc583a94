"""What the tests of imports into the graph G share."""

import json
import os
import signal

from support.program import ProgramTest, Result


class NightTest(ProgramTest):
    def put(self, name: str, *lines: object) -> str:
        texts = [line if isinstance(line, str) else json.dumps(line) for line in lines]
        return self.write(name, "".join(text + "\n" for text in texts))

    def ask(self, statement: str) -> list[str]:
        return sorted(self.done("query", "G", statement, "--format", "csv").out.splitlines()[1:])

    def imports(self, *words: str) -> Result:
        return self.done("import", "G", *words)

    def sync(self, *words: str) -> Result:
        return self.imports(*words, "--mode", "sync")

    def refusal(self, command: str, *words: str) -> str:
        return self.refused(4, command, "G", *words).err

    def race(self, file: str, statement: str, mode: str = "sync") -> Result:
        """Commits the statement between the import's first plan and its commit."""
        switches = {"SLUICE_FAILPOINT": "prepare.after_plan=stop@1", "SLUICE_CHECK_READS": "1"}
        process = self.start("import", "G", file, "--mode", mode, env=switches)
        self.addCleanup(process.kill)
        stopped = self.stopped_process(process)
        self.assertEqual(self.finish(self.start("query", "G", statement)).code, 0)
        os.kill(stopped, signal.SIGCONT)
        return self.finish(process)

    def commits(self) -> str:
        return self.done("log", "G", "--json").out
