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


if __name__ == "__main__":
    main()
