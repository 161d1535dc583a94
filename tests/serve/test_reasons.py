"""An error has the same reason in the library, from a worker, over the host's socket and over HTTP."""

from pathlib import Path

import support.package  # noqa: F401
from gateway import ApiTest
from support.program import main

import sluice


class Reasons(ApiTest):
    def failure(self, call, *arguments, **options):
        with self.assertRaises(sluice.SluiceError) as caught:
            call(*arguments, **options)
        return caught.exception.reason, sorted(caught.exception.details)

    def test_every_front_end_gives_the_reason_and_keeps_the_details(self):
        self.host("G")
        inputs = {"key_exists": ("taken.csv", "id,v\n1,a\n"), "bad_row": ("long.csv", "id,v\n2,a,b\n"),
                  "not_json_lines": ("number.jsonl", '{"id": 2, "v": "a"}\n7\n')}
        for name, text in inputs.values():
            Path(self.path(name)).write_text(text, encoding="utf-8")
        graphs = {"library": sluice.Graph.open(self.path("G")), "socket": sluice.connect("G", socket=self.socket_path),
                  "HTTP": sluice.connect(self.url(), token="G-admin")}
        graphs["HTTP"].load({"P": self.path("taken.csv")})
        for front_end, graph in graphs.items():
            with self.subTest(front_end), graph:
                self.assertEqual(self.failure(graph.query, "RETURN 1", branch="absent"), ("no_branch", []))
                self.assertEqual(self.failure(graph.query, "RETURN (")[0], None)
                with graph.snapshot() as snapshot:
                    self.assertEqual(self.failure(snapshot.query, "CREATE (:P {id: 5})"), ("read_only", []))
                for reason, (name, _) in inputs.items():
                    self.assertEqual(self.failure(graph.load, {"P": self.path(name)}, workers=2),
                                     (reason, ["column", "input", "line"]))

    def test_a_load_adapts_its_hint_to_the_reason(self):
        def run(*words):
            return self.say(self.start(*words)).err

        for name, text in {"P": "id,v\n1,5\n2,6\n", "K": "from,to\n1,2\n", "dangling": "from,to\n1,9\n",
                           "zeros": "id,v\n3,007\n", "text": "id,v\n3,x\n", "long": "id,v\n3,4,5\n",
                           "back": "from,to\n2,1\n"}.items():
            Path(self.path(name + ".csv")).write_text(text, encoding="utf-8")
        run("import", "G", "P.csv", "K.csv")
        self.assertIn("--create-nodes makes", run("import", "G", "K=dangling.csv"))
        self.assertIn("no key detects duplicates in K", run("import", "G", "P.csv", "K=back.csv"))
        self.assertIn("lists its bad rows", run("load", "G", "P=long.csv", "--mode", "sync"))
        for given in ("P=zeros.csv", "P=text.csv"):
            self.assertEqual(run("load", "G", given, "--evolve").count("schema apply"), 1)


if __name__ == "__main__":
    main()
