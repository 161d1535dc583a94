"""Other clients of Bolt, each a program that checks its own results."""

import os
import subprocess
import sys
import unittest

from bolting import CLIENTS, BoltTest
from support.program import TIMEOUT, main

HERE = os.path.dirname(os.path.abspath(__file__))
JAVA = ("java", "-XX:TieredStopAtLevel=1", "-cp")
long = unittest.skipUnless(os.environ.get("SLUICE_LONG"), "needs SLUICE_LONG, and scripts/setup --long")


class Clients(BoltTest):
    real_time = True  # its clients run freely

    def output_of(self, *words: str, script: str = "") -> str:
        paths = {"NODE_PATH": CLIENTS + "/node_modules", "PYTHONPATH": CLIENTS + "/python", "HOME": self.folder}
        ran = subprocess.run(
            words, input=script, env={**os.environ, **paths}, capture_output=True, text=True, timeout=TIMEOUT
        )
        self.assertEqual(ran.returncode, 0, ran.stdout + ran.stderr)
        self.end()
        return ran.stdout

    def check(self, *program: str, **bolt: object) -> None:
        self.host("G", **bolt)
        self.assertEqual(self.output_of(*program, f"neo4j://127.0.0.1:{self.port}", "G-admin").split()[-1], "done")

    def test_javascript_driver(self) -> None:
        self.check("node", HERE + "/client.js")

    @long
    def test_long_java_driver(self) -> None:
        self.check(*JAVA, CLIENTS + "/driver/*", HERE + "/Client.java", server_agent="Neo4j/5.26.0")

    @long
    def test_long_spring_data(self) -> None:
        classes = self.path("classes")
        path = ("-cp", f"{CLIENTS}/spring/*:{classes}")
        subprocess.run(["javac", "-proc:none", "-parameters", *path, "-d", classes, HERE + "/Spring.java"],
                       check=True, timeout=TIMEOUT)
        self.check("java", "-XX:TieredStopAtLevel=1", *path, "library.Spring", as_neo4j=True, neo4j_ids=True)

    @long
    def test_long_neomodel(self) -> None:
        self.check(sys.executable, HERE + "/mapper.py")

    @long
    def test_long_cypher_shell(self) -> None:
        self.host("G", server_agent="Neo4j/5.26.0")
        self.command("branch", "create", "G", "dev")
        script = """:param {name: 'Ann', day: date('2026-01-31')}
            CREATE (:P {name: $name})-[:R]->(:Q {day: $day});
            :begin
            MATCH (n) DETACH DELETE n;
            :rollback
            :begin
            MATCH (p:P) SET p.name = 'Bo';
            :commit
            MATCH p = (:P)-->() RETURN p;
            :use G/dev
            MATCH (n) RETURN count(n) AS on_branch;
            :use G
            MATCH (q:Q) DETACH DELETE q;
            MATCH (n) RETURN count(n) AS left;
        """
        shell = (*JAVA, CLIENTS + "/java/*", "-Duser.home=" + self.folder, "org.neo4j.shell.Main", "--format", "plain")
        output = self.output_of(
            *shell, "-a", f"neo4j://127.0.0.1:{self.port}", "-u", "G", "-p", "G-admin", script=script
        )
        self.assertEqual(output, 'p\n(:P {name: "Bo"})-[:R]->(:Q {day: 2026-01-31})\non_branch\n0\nleft\n1\n')


if __name__ == "__main__":
    main()
