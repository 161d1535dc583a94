"""`shell --restore` through a host: on its socket and over HTTP."""

from gateway import ApiTest
from support.program import main

CONTENT = "MATCH (a)-[r]->(b) RETURN labels(a), properties(a), type(r), size(r.text), labels(b), COUNT { () }"


class HostedRestore(ApiTest):
    def test_a_truncated_export_continues_and_a_repetition_adds_nothing(self):
        for graph in "source", "G", "H":
            self.done("init", graph, "--open")
        self.done("query", "source", "CREATE (:A {n: 1})-[:R {text: apoc.text.repeat('x', 5000000)}]->(:B)")
        self.done("export", "source", "out", "--format", "cypher")
        expected = self.done("query", "source", CONTENT).out
        script = self.read("out/graph.cypher")
        self.write("cut", script[: script.index(";\n", script.index("`R`")) + 2])
        self.configure_api("G", "H")
        self.serve()

        over_http = self.url().removesuffix("G") + "H"
        for graph, env in ("G", {"SLUICE_SOCKET": self.socket_path}), (over_http, {"SLUICE_TOKEN": "H-admin"}):
            truncated = self.finish(self.start("shell", graph, "--restore", "cut", env=env))
            self.assertIn("is truncated", truncated.err)
            for _ in range(2):
                restored = self.finish(self.start("shell", graph, "--restore", "out/graph.cypher", env=env))
                self.assertEqual(restored.code, 0, restored.err)
                self.assertEqual(self.finish(self.start("query", graph, CONTENT, env=env)).out, expected)

    def test_joined_batches_commit_once_and_a_failure_names_its_line(self):
        batches = "".join(f"UNWIND [{2 * i}, {2 * i + 1}] AS row CREATE (:A {{n: row}});\n" for i in range(3))
        start = "CREATE CONSTRAINT FOR (a:A) REQUIRE a.n IS UNIQUE;\n" + batches + "CREATE (:B);\n"
        self.write("dump", start + batches.replace("[0, 1]", "[6]"))
        for graph in "G", "H":
            self.done("init", graph, "--open")
        self.configure_api("G", "H")
        self.serve()

        over_http = self.url().removesuffix("G") + "H"
        for graph, env in ("G", {"SLUICE_SOCKET": self.socket_path}), (over_http, {"SLUICE_TOKEN": "H-admin"}):
            failed = self.finish(self.start("shell", graph, "--restore", "dump", env=env))
            self.assertEqual(failed.err.count("CONSTRAINT_UNIQUE"), 1, failed.err)
            self.assertIn("its line 7", failed.err)
            log = self.finish(self.start("log", graph, "--json", env=env)).lines
            self.assertEqual([commit["inserted"] for commit in log[:3]], [1, 1, 6])

    def test_a_limit_that_each_statement_respects_does_not_stop_it(self):
        self.write("dump", f"UNWIND ['{'x' * 700000}'] AS row CREATE (:A {{n: size(row)}});\n" * 3)
        for graph in "G", "H":
            self.done("init", graph, "--open")
        self.configure_api("G", "H", host={"max_statement": "1M"})
        self.serve()

        over_http = self.url().removesuffix("G") + "H"
        for graph, env in ("G", {"SLUICE_SOCKET": self.socket_path}), (over_http, {"SLUICE_TOKEN": "H-admin"}):
            restored = self.finish(self.start("shell", graph, "--restore", "dump", env=env))
            self.assertEqual(restored.code, 0, restored.err)
            total = self.finish(self.start("query", graph, "MATCH (a:A) RETURN sum(a.n)", env=env))
            self.assertIn("2100000", total.out)


if __name__ == "__main__":
    main()
