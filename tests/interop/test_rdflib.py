#!/usr/bin/env python3
"""The hints for other syntaxes of RDF lead to N-Triples, which Python imports."""

import os
import subprocess
import sys

import support.package  # noqa: F401

# isort: split
import sluice
from support.program import ProgramTest, main

TURTLE = '@prefix : <http://example.org/> .\n:a a :Person; :name "Zoë"; :knows [ :age 41 ] .\n'
XML = """<?xml version="1.0"?>
<rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#" xmlns="http://example.org/">
  <Person rdf:about="http://example.org/a"><name>Zoë</name>
    <knows rdf:parseType="Resource"><age rdf:datatype="http://www.w3.org/2001/XMLSchema#integer">41</age></knows>
  </Person>
</rdf:RDF>"""
PERSON = {"@id": "http://example.org/a", "@type": "Person", "name": "Zoë", "knows": {"age": 41}}
JSON_LD = {"@context": {"@vocab": "http://example.org/"}, "@graph": [PERSON]}
TRIG = TURTLE.replace("\n:a", "\n:g { :a") + "}\n"


class Hints(ProgramTest):
    def test_each_leads_to_the_same_graph(self):
        samples = {"ttl": TURTLE, "owl": XML, "json": JSON_LD, "trig": TRIG}
        if os.environ.get("SLUICE_LONG"):
            samples.update(txt=TURTLE, n3=TURTLE, rdf=XML, jsonld=JSON_LD)
        environment = {**self.environment, "PATH": os.path.dirname(sys.executable) + os.pathsep + os.environ["PATH"]}
        for extension, content in samples.items():
            with self.subTest(extension):
                name = self.write("people." + extension, content)
                hint = self.refused(7, "import", extension, name).err.split("import that: ")[1].splitlines()[0]
                subprocess.run(hint.replace("FILE", name), shell=True, check=True, cwd=self.folder, env=environment)
                result = sluice.import_graph(self.path(extension), self.path("graph.nt"), workers=0)
                self.assertEqual((result["nodes"], result["edges"]), (2, 1))
                with sluice.Graph.open(self.path(extension)) as graph:
                    rows = graph.query("MATCH (a:Person)-[:knows]->(b) RETURN a.uri, a.name, b.age")
                    self.assertEqual([tuple(row) for row in rows], [("http://example.org/a", "Zoë", 41)])


if __name__ == "__main__":
    main()
