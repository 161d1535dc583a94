#!/usr/bin/env python3
"""A load reads a file as an import would: with the remembered flags, and with all of its rows."""

import datetime
import os
from typing import Any

from support.program import ProgramTest, main

import support.package  # noqa: F401

import sluice  # noqa: E402


class LoadReading(ProgramTest):  # type: ignore[misc]
    def ask(self, statement: str, graph: str = "G") -> list[tuple[Any, ...]]:
        with sluice.Graph.open(self.path(graph)) as opened:
            return [tuple(row) for row in opened.query(statement)]

    def loaded(self, name: str, text: str, values: str, *flags: str, target: str = "T") -> tuple[Any, ...]:
        """Loads the row with the id 9, and returns those values of it."""
        self.done("load", "G", f"{target}={self.write(name, text)}", "--mode", "upsert", *flags)
        return self.ask(f"MATCH (t:T {{id: 9}}) RETURN {values}")[0]

    def test_a_file_of_a_new_name_gets_the_flags_that_fit_it(self) -> None:
        self.write("T.csv", "id\tx\td\tw\n1\t1,125\t2024-31-01\t?\n2\t2,5\t2024-30-01\tb\n")
        self.done("import", "G", "T.csv", "--decimal-comma", "--date-format", "%Y-%d-%m", "--null", "?", "--open")
        for target in "T", ":T", "type:T":
            for name, text, wanted in (
                ("same.csv", "id\tx\td\tw\n9\t1.251\t2024-02-03\t?\n", (1251, "2024-03-02", None)),
                ("standard.csv", "id\tx\td\tw\n9\t1.5\t2024-01-31\tNULL\n", (1.5, "2024-01-31", None)),
                ("commas.csv", "id,x,d,w\n9,1.251,2024-01-31,c\n", (1.251, "2024-01-31", "c")),
                ("j.jsonl", '{"id": 9, "x": 1.5, "d": "2024-02-03", "w": "?"}\n', (1.5, "2024-02-03", "?")),
            ):
                found = self.loaded(name, text, "t.x, toString(t.d), t.w", target=target)
                self.assertEqual(found, wanted, (target, name))
        self.assertEqual(self.loaded("a.csv", "id,w\n9,?\n", "t.w", "--no-as-before"), ("?",))

    def test_a_found_format_holds_unless_the_imports_disagree(self) -> None:
        self.done("import", "G", self.write("T.csv", "id,d\n1,31/01/2026\n"))
        self.assertEqual(self.loaded("a.csv", "id,d\n9,01/02/2026\n", "t.d"), (datetime.date(2026, 2, 1),))
        self.assertEqual(self.loaded("b.csv", "id,d\n9,2026-03-04\n", "t.d"), (datetime.date(2026, 3, 4),))
        self.done("import", "G", "T=" + self.write("us.csv", "id,d\n2,01/31/2026\n"), "--date-format", "%m/%d/%Y")
        self.assertIn("column d", self.refused(4, "load", "G", "T=a.csv", "--mode", "upsert").err)

    def test_json_gets_the_flags_of_json(self) -> None:
        self.done("import", "G", self.write("T.jsonl", '{"id": 1, "d": "31/01/2026"}\n'), "--date-format", "%d/%m/%Y")
        for text, day in ("01/02/2026", datetime.date(2026, 2, 1)), ("2026-03-04", datetime.date(2026, 3, 4)):
            self.assertEqual(self.loaded("a.jsonl", f'{{"id": 9, "d": "{text}"}}\n', "t.d"), (day,))

    def test_the_remembered_layout_yields_to_a_header_row(self) -> None:
        self.write("T.csv", "1,'a,b'\n2,c\n")
        self.done("import", "G", "T.csv", "--no-header", "--columns", "id,w", "--quote", "'", "--encoding", "latin1")
        self.assertEqual(self.loaded("a.csv", "9,'d,e'\n", "t.w"), ("d,e",))
        self.assertEqual(self.loaded("b.csv", "w,id\n'f,g',9\n", "t.w"), ("f,g",))
        self.assertEqual(self.loaded("c.csv", 'id,w\n9,"\u00e9,h"\n', "t.w"), ("\u00e9,h",))

    def test_a_first_row_of_data_makes_no_properties(self) -> None:
        self.done("import", "G", self.write("P.csv", "id\n1\n"))
        self.done("init", "O", "--open")
        for text in "Oslo,Capital\nRome,Capital\n", "Ada,1990\nBo,25\n", "1,Ada\n2,Bo\n", "Oslo,Norway\nRome,Italy\n":
            self.write("t.csv", text)
            for graph, *flags in ["G", "--evolve"], ["O"], ["O", "--evolve"]:
                self.assertIn("--no-header", self.refused(4, "load", graph, "T=t.csv", *flags).err, (text, flags))
        self.assertIn("--no-header", self.refused(4, "init", "I", "--infer", "T=t.csv").err)
        for graph, *flags in ["G", "--evolve"], ["O"]:
            self.done("load", graph, "T=t.csv", "--no-header", "--columns", "a,b", *flags)
            self.assertEqual(self.ask("MATCH (t:T) RETURN t.a ORDER BY t.a", graph), [("Oslo",), ("Rome",)])

    def test_unusual_names_need_a_flag_only_without_any_sign(self) -> None:
        self.done("init", "G", "--open")
        self.done("load", "G", ":A=" + self.write("a.csv", "vorname,ort\nAda,Oslo\n"))
        self.done("load", "G", ":B=" + self.write("b.csv", "Farbe,Form\nRot,Rund\n"), "--header", "each")
        self.done("load", "G", ":C=b.csv", ":B=" + self.write("c.csv", "Farbe,Ton\nBlau,Hell\n"))
        parts = (self.write(f"d{number}.csv", f"Tier,Laut\n{row}\n") for number, row in enumerate(("Kuh,Muh", "Ur,Uh")))
        self.done("load", "G", *(f":D={part}" for part in parts))
        self.assertEqual(self.ask("MATCH (n) RETURN count(*)"), [(6,)])

    def test_identifiers_are_a_header_unless_they_look_like_data(self) -> None:
        self.done("init", "G", "--open")
        for number, text in enumerate(("k,v\nx,y\n", "word\nblue\n", "role,tag\nauthor,old\n")):
            self.done("load", "G", f":T{number}=" + self.write("a.csv", text))
        self.assertEqual(self.ask("MATCH (n) RETURN count(n.k), count(n.word), count(n.role)"), [(1, 1, 1)])
        for text in "ada,red\nbo,red\n", "ada,bo\nbo,cy\n", "yes,yes\nno,maybe\n":
            self.assertIn("--no-header", self.refused(4, "load", "G", ":U=" + self.write("b.csv", text)).err, text)

    def test_an_import_takes_partitions_above_other_directories(self) -> None:
        for name, text in ("day=1/more/a.csv", "id\n1\n"), ("day=2/more/a.jsonl", '{"id": 2}\n'):
            os.makedirs(self.path(os.path.dirname(f"run=5/d/{name}")))
            self.write(f"run=5/d/{name}", text)
        rows = "MATCH (t:T) RETURN properties(t) ORDER BY t.id"
        self.done("import", "G", "T=run=5/d", "--plan-out", "plan.json")
        self.done("import", "G", "T=run=5/d")
        self.done("import", "H", "--plan", "plan.json")
        for graph in "G", "H":
            self.assertEqual(self.ask(rows, graph), [({"id": 1, "day": 1},), ({"id": 2, "day": 2},)])
        self.done("import", "G", "T=" + self.write("run=5/d/day=1/more/b.csv", "id\n3\n"))
        self.assertEqual(self.ask(rows)[2:], [({"id": 3, "day": 1},)])

    def test_a_named_partition_adds_its_property_to_a_label(self) -> None:
        self.done("init", "G", "--open")
        os.makedirs(self.path("run=5/data/day=2024-01-01"))
        self.write("run=5/data/day=2024-01-01/a.csv", "id\n1\n")
        for _ in "first", "retry":
            self.done("load", "G", "T=run=5/data/day=2024-01-01", "--op-id", "night")
        self.assertEqual(self.ask("MATCH (t:T) RETURN t.day, t.run"), [(datetime.date(2024, 1, 1), None)])

    def test_a_named_partition_is_not_dropped_silently(self) -> None:
        self.done("import", "G", self.write("P.csv", "id\n1\n"))
        os.makedirs(self.path("run=5/d/year=2024"))
        files = [f"P={self.write(f'run=5/d/year=2024/{key}.csv', f'id\n{key}\n')}" for key in (2, 3)]
        for given in files, ["P=run=5/d/year=2024"], [*files, "--evolve"]:
            self.assertIn('"year" fill no property', self.refused(4, "load", "G", *given).err)
        self.assertEqual(self.done("load", "G", *files, "--allow", "part-skipped").err.count("fill no property"), 1)
        self.done("load", "G", *files, "--mode", "delete")
        self.done("load", "G", "P=" + self.write("run=5/d/year=2024/own.csv", "id,year\n4,2024\n"), "--evolve")
        self.done("load", "G", *files)
        self.assertEqual(self.ask("MATCH (p:P) RETURN p.year ORDER BY p.id"), [(None,), (2024,), (2024,), (2024,)])

    def test_an_export_loads_from_a_directory_that_is_named_like_a_partition(self) -> None:
        self.done("import", "G", self.write("P.csv", "id\n1\n"))
        os.mkdir(self.path("backup"))
        for form in "arrow", "csv":
            self.done("export", "G", f"backup/{form}=2026", "--format", form)
            self.done("import", form, f"backup/{form}=2026")
            self.assertEqual(self.done("scan", form, "P", "--json").lines, [{"id": 1}])

    def test_evolve_keeps_the_partitions_that_a_plain_load_keeps(self) -> None:
        os.makedirs(self.path("d/day=2024-01-01"))
        self.write("d/day=2024-01-01/a.csv", "id,v\n1,2\n")
        self.write("d/day=2024-01-01/b.jsonl", '{"id": 2, "v": 3}\n')
        self.done("init", "G", "--open")
        for given in ":Aa=d/day=2024-01-01", ":Bb=d", "Cc=d/day=2024-01-01", "Dd=d":
            for _ in "first", "retry":
                self.done("load", "G", given, "--evolve", "--op-id", given.strip(":")[:2])
        self.assertEqual(self.ask("MATCH (n) RETURN n.day"), [(datetime.date(2024, 1, 1),)] * 8)

    def test_a_load_takes_the_types_of_an_export(self) -> None:
        self.done("init", "G", "--open")
        self.ask(
            "CREATE (:Uu {z: '12', d: '2024-01-01', b: 'true', day: date('2024-01-02'), f: 2.0, l: ['1'], m: 1, "
            "p: point({x: 1, y: 2})})-[:K {w: '5'}]->(:Uu {z: '13', m: '7', f: 3})"
        )
        rows = "MATCH (n) OPTIONAL MATCH (n)-[k]->() RETURN properties(n), properties(k), n.p.x ORDER BY n.z"
        for form in "csv", "jsonl":
            self.done("export", "G", form, "--format", form)
            self.done("init", f"H{form}", "--open")
            said = self.done("load", f"H{form}", f"Uu={form}/Uu.{form}", f"[:K]={form}/Uu_K_Uu.{form}").err
            self.assertNotIn("scan", said)
            self.assertEqual(repr(self.ask(rows, f"H{form}")), repr(self.ask(rows)))

    def test_evolve_takes_the_types_of_an_export(self) -> None:
        self.done("import", "G", self.write("T.csv", "id,z:string,d:string\n1,12,2024-01-01\n"))
        self.done("export", "G", "out")
        for graph, name, *flags in ["H", "T"], ["I", "T", "--evolve"], ["J", ":T", "--evolve"]:
            self.done("init", graph, "--open")
            self.done("load", graph, f"{name}=out/T.csv", *flags)
            self.assertEqual(self.ask("MATCH (t:T) RETURN t.id, t.z, t.d", graph), [(1, "12", "2024-01-01")])

    def test_a_doubt_about_the_header_is_reported_once_with_its_answers(self) -> None:
        self.done("init", "G", "--open")
        said = self.refused(4, "load", "G", ":T=" + self.write("t.csv", "1,Ada\n2,Bo\n")).err
        self.assertEqual(said.count("the first row"), 1, said)
        self.assertRegex(said, "header-doubtful.*\nhint: .*--no-header --columns.*--header each")


if __name__ == "__main__":
    main()
