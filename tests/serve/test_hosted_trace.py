#!/usr/bin/env python3
"""SLUICE_TASK_TRACE has no effect on a host's jobs, whether the host or its client has it."""

import os

from serve.serving import ServeTest
from support.program import main


class HostedTrace(ServeTest):
    def test_a_hosted_load_commits_and_traces_nothing(self) -> None:
        self.graphs("G")
        self.configure({"path": "G"})
        self.serve(env={"SLUICE_TASK_TRACE": self.path("of the host")})
        self.write("p.csv", "id,v\n1,x\n")
        result = self.say(self.start("load", "G", "P=p.csv", env={"SLUICE_TASK_TRACE": self.path("of the client")}))
        self.assertEqual(result.code, 0, result.err)
        self.assertEqual((self.graph_status("G")["done"], self.keys()), (1, [1]))
        self.assertEqual([name for name in os.listdir(self.folder) if name.startswith("of the")], [])
        self.end()


if __name__ == "__main__":
    main()
