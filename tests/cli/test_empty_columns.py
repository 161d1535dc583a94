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

    def test_a_scan_is_restored_exactly_or_refused(self):
        self.done("init", "G", "--open")
        self.done("import", "G", self.write("t.csv", "id,n\na,\nb,\n"))
        self.done("query", "G", "MATCH (x) SET x.n = CASE x.id WHEN 'a' THEN '1.10' ELSE '10' END")
        scans = {
            kind: ":t=" + self.write(f"s.{kind}", self.done("scan", "G", ":t", "--format", kind).out)
            for kind in ("csv", "jsonl")
        }
        for words in (scans["csv"], "--type", "t.n=string"), (scans["jsonl"],):
            self.done("query", "G", "MATCH (x) REMOVE x.n")
            self.assertIn("empty so far", self.refused(4, "load", "G", scans["csv"], "--mode", "upsert").err)
            self.done("load", "G", *words, "--mode", "upsert")
            found = self.done("query", "G", "MATCH (x) RETURN x.n AS n ORDER BY n", "--format", "jsonl")
            self.assertEqual(found.lines, [{"n": "1.10"}, {"n": "10"}])

    def test_the_first_values_of_a_scan_are_not_united(self):
        self.done("import", "G", self.write("t.csv", "id,n\na,\nb,\n"))
        for column in "n", "new":
            rows = self.write("s.csv", f'id,_labels,{column}\na,"[""t""]",1.1\nb,"[""t""]",1.10\n')
            self.assertIn("spelling-lost", self.refused(4, "load", "G", ":t=" + rows, "--mode=upsert", "--evolve").err)

    def test_nor_are_those_of_rows_that_a_unique_value_identifies(self):
        self.done("import", "G", self.write("t.csv", "id,u\na,p\nb,q\n"))
        self.done("query", "G", "CREATE CONSTRAINT FOR (x:t) REQUIRE x.u IS UNIQUE")
        rows = self.write("s.csv", "u,new\np,1.1\nq,1.10\n")
        self.assertIn("spelling-lost", self.refused(4, "load", "G", ":t=" + rows, "--mode=upsert", "--evolve").err)


if __name__ == "__main__":
    main()
