#!/usr/bin/env python3
"""Repeating an import, or giving it two dumps of one table, doubles nothing."""

import os
import random

from support.nights import NightTest
from support.program import main


class Repeats(NightTest):
    def test_an_import_without_a_mode_doubles_nothing(self) -> None:
        self.imports(self.put("KNOWS.csv", "from,to,since", *(f"p{i},p{i + 1},{i}" for i in range(100))), "--open")
        for name in ("KNOWS.csv", "[:KNOWS]=KNOWS.csv"):
            self.assertRegex(self.refusal("import", name), "KNOWS.*--mode sync.*--mode insert")
        self.put("KNOWS-3.csv", "from,to,since,new", *(f"p{i},p{i + 1},{i},x" for i in range(100)))
        self.assertIn("rows-may-repeat", self.refusal("import", "KNOWS-3.csv", "--evolve"))
        self.imports(self.put("KNOWS-2.csv", "from,to,since", *(f"p{i},p{i + 1},{-i}" for i in range(100))))
        self.imports("KNOWS.csv", "--mode", "insert")
        self.assertEqual(self.ask("MATCH ()-[r]->() RETURN count(r)"), ["300"])

    def test_a_skipping_import_accepts_a_file_whose_rows_are_stored(self) -> None:
        self.imports(self.put("P.csv", "id,n", "1,5", "2,6"), "--open")
        self.put("P.csv", "id,n", "3", "1,5", "2,6")
        for name in "P.csv", ":P=P.csv":
            self.imports(name, "--on-error", "skip")
        self.assertEqual(self.ask("MATCH (p) RETURN p.id"), ["1", "2"])
        self.imports("P.csv", self.put("K.csv", "from,to", "1,2"), "--on-error", "skip")
        self.assertIn("file-empty", self.refusal("load", "P=" + self.put("P.csv", "id,n", "3"), "--on-error", "skip"))

    def test_nor_does_the_dump_of_an_earlier_night(self) -> None:
        self.sync(self.put("P.csv", "id", "a", "b", "c"), self.put("k.csv", "from,to", "a,b"))
        for directory in "2026-01-01", "2026-01-02":
            os.mkdir(self.path(directory))
        names = (("k-2026-01-01.csv", "k-2026-01-02.csv"), ("2026-01-01/k.csv", "2026-01-02/k.csv"),
                 ("k-2026-01-01.csv", "k.csv"), ("k-2026-01.csv", "k-2026-02.csv"),
                 ("k-31.01.2026.csv", "k-01.02.2026.csv"), ("k-01-31-2026.csv", "k-02-01-2026.csv"),
                 ("k-31.01.2026_2300.csv", "k-01.02.2026_0100.csv"), ("k-2026-03-01.csv", "k-20260301.csv"))
        for earlier, later in names:
            words = f"k={later}", f"k={earlier}", "--mode", "sync"
            self.put(earlier, "from,to", "a,b", "b,c", "a,a")
            self.put(later, "to,from", "a,c", "c,b", "b,a")
            for command in "import", "load":
                self.assertRegex(self.refusal(command, *words), f"{earlier}: .*{later}.*files-overlap")
            self.put(later, "to,from", "a,c", "c,b", "b,b")
            self.imports(*words)
            self.assertEqual(self.ask("MATCH ()-[r:k]->() RETURN count(r)"), ["6"])

    def test_earlier_dumps_are_found_among_parts_and_despite_a_lost_column(self) -> None:
        files = {"k-2026-01-01_part1.csv": ("from,to,w", "a,b,1", "b,c,2"), "k-2026-01-01_part2.csv": ("from,to,w",),
                 "k-2026-01-02.csv": ("from,to", "a,b", "b,c"), "k-2026-01-03.csv": ("from,to",)}
        inputs = [f"k={self.put(name, *lines)}" for name, lines in files.items()]
        self.assertIn("files-overlap", self.refusal("import", *inputs))

    def test_a_number_after_the_day_may_be_that_of_a_part(self) -> None:
        parts = {"01": ("a,b", "b,c"), "02": ("c,d", "d,a")}
        inputs = [self.put(f"k-2026-03-0{day}-{part}.csv", "from,to", *parts[part]) for day in (1, 2) for part in parts]
        self.assertIn("files-overlap", self.refusal("import", *inputs))
        self.imports(*inputs[2:])

    def test_alike_events_differ_from_dumps_whose_rows_repeat(self) -> None:
        rng = random.Random(7)
        for pages, count in (20, 60), (300, 300), (30, 3000):
            views = [[f"p{rng.randrange(pages)},200" for _ in range(count)] for _ in range(2)]
            days = [f"V{pages}=" + self.put(f"views-2026-01-0{i + 1}.csv", "page,status", *views[i]) for i in (0, 1)]
            grown = views[0] + views[1][:count // 50]
            self.put("views-2026-01-02.csv", "page,status", *rng.sample(grown, len(grown)))
            self.assertIn("files-overlap", self.refusal("import", *days, "--key", f"V{pages}="))
            self.put("views-2026-01-02.csv", "page,status", *views[1])
            self.imports(*days, "--key", f"V{pages}=")
            self.assertEqual(self.ask(f"MATCH (v:V{pages}) RETURN count(v)"), [str(2 * count)])

    def test_two_dumps_are_found_beside_one_that_differs(self) -> None:
        for earlier, later, other in "123", "132":
            files = {earlier: ("a,b", "b,c"), later: ("a,b", "b,c", "c,d"), other: ("x,y",)}
            inputs = [self.put(f"k-2026-03-0{day}.csv", "from,to", *rows) for day, rows in files.items()]
            self.assertRegex(self.refusal("import", *inputs), f"0{earlier}.csv: .*0{later}.csv.*files-overlap")

    def test_a_whole_file_beside_its_parts_is_refused(self) -> None:
        rows = [f"p{i},p{i + 1}" for i in range(3000)]
        self.imports(self.put("k2.csv", "from,to", *rows))
        for stem in "k2", "k2-2026-03-01":
            parts = [self.put(f"{stem}-part{i}.csv", "from,to", *rows[1500 * i:1500 * (i + 1)]) for i in (0, 1)]
            words = [f"k2={name}" for name in (self.put(f"{stem}.csv", "from,to", *rows), *parts)]
            for command in "import", "load":
                self.assertIn("files-overlap", self.refusal(command, *words, "--mode", "sync"))
            self.put(f"{stem}.csv", "from,to", "p5,p1")  # as in a rotated log
            self.sync(*words)
            self.assertEqual(self.ask("MATCH ()-[r]->() RETURN count(r)"), ["3001"])

    def test_nor_nodes_without_a_key(self) -> None:
        self.put("Event.csv", "name,size", "a,1", "a,1", "b,2", "b,")
        self.imports("Event.csv", "--key", "Event=", "--open")
        self.imports(":Visit=Event.csv")
        for name in ("Event=Event.csv", ":Visit=Event.csv"):
            self.assertIn("rows-may-repeat", self.refusal("import", name))
        self.imports("Event=" + self.put("more.csv", "name,size", "a,1", "a,2", "b,3"))

    def test_blank_nodes_that_span_parts_are_refused(self) -> None:
        triples = ["<urn:a> <urn:address> _:b .", '_:b <urn:city> "Oslo" .']
        parts = [self.put(f"dump-{i}.nt", triple) for i, triple in enumerate(triples)]
        self.assertIn("blank-nodes-split", self.refusal("import", *parts))
        self.imports(*(self.put(f"dump-{i}.nt", *triples) for i in range(2)))
        self.assertEqual(self.ask("MATCH ()-[:address]->(b) RETURN b.city"), ["Oslo", "Oslo"])


if __name__ == "__main__":
    main()
