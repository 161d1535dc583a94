"""A column that an import found empty takes the type of its first values, by whichever route they arrive."""

from support.program import ProgramTest, main

NODES, EDGES = "id,u,n\na,p,5\nb,q,10\n", "from,to,n\na,b,5\nb,a,10\n"
SCANNED = 'id,u,_labels,n\na,p,"[""t""]",5\nb,q,"[""t""]",10\n'
ROUTES = (
    ("load", "t", NODES),
    ("load", "type:t", NODES),
    ("load", ":t", NODES),
    ("import", ":t", NODES),
    ("load", ":t", SCANNED),
    ("load", "[:k]", EDGES),
)


class EmptyColumns(ProgramTest):
    def test_evolve_gives_numbers(self):
        for number, (verb, name, text) in enumerate(ROUTES * 2):
            graph, is_open = f"G{number}", number >= len(ROUTES)
            with self.subTest(verb=verb, name=name, text=text, is_open=is_open):
                if is_open:
                    self.done("init", graph, "--open")
                first = self.write("t.csv", "id,u,n\na,p,\nb,q,\n"), self.write("k.csv", "from,to,n\na,b,\n")
                self.done("import", graph, *first)
                mode, pattern = ("insert", "()-[x]->()") if text is EDGES else ("upsert", "(x)")
                self.done(verb, graph, f"{name}={self.write('later.csv', text)}", "--mode", mode, "--evolve")
                found = self.done("query", graph, f"MATCH {pattern} RETURN max(x.n) AS n", "--format", "jsonl")
                self.assertEqual(found.lines, [{"n": 10}])


if __name__ == "__main__":
    main()
