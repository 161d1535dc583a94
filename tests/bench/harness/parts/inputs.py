"""The first graph as files come in life: other line ends, quotes, texts for keys, other formats, edges in a load of their own."""

import copy
import json
import os
import shutil

from harness.bench import ROOT, SCHEMA

TEXT_KEYS = "csv, texts for keys"
REWRITTEN = {"csv, CR LF": lambda line, keys: line[:-1] + "\r\n",
             "csv, all quoted": lambda line, keys: '"%s"\n' % line[:-1].replace(",", '","'),
             TEXT_KEYS: lambda line, keys: "user_" + line.replace(",", ",user_", keys - 1)}


def make_files(bench, graph, rewritten=tuple(REWRITTEN), exported=("jsonl", "arrow", "parquet")):
    """{subject: the files of nodes and of edges}"""
    files = {"csv": bench.files(*graph)}
    os.mkdir(bench.path("inputs"))
    for number, name in enumerate(rewritten):
        files[name] = [bench.path("inputs/%s%d.csv" % (kind, number)) for kind in "NE"]
        for keys, plain, other in zip((1, 2), files["csv"], files[name]):
            with open(plain) as lines, open(other, "w", newline="") as out:
                out.write(next(lines))
                out.writelines(REWRITTEN[name](line, keys) for line in lines)
    for form in exported:
        bench.run(bench.program, "export", bench.database("sluice", graph), bench.path("inputs"), "--format", form)
        files[form] = [bench.path("inputs/%s.%s" % (kind, form)) for kind in "NE"]
    schema = copy.deepcopy(SCHEMA)
    schema["nodes"]["N"]["properties"]["id"] = "string"
    with open(bench.path("inputs/schema.json"), "w") as file:
        json.dump(schema, file)
    os.sync()
    return files


def run(bench):
    graph = bench.sizes.graphs[0]
    bench.remove("inputs")
    files = make_files(bench, graph)

    def load(*inputs):
        return bench.run(bench.program, "load", bench.path("inputs/graph"), *inputs, "--workers", "2")

    def whole(name, number):
        bench.new_graph("inputs/graph", "inputs/schema.json" if name == TEXT_KEYS else "schema.json")
        bench.keep("inputs", graph[0], name, number, load("N=" + files[name][0], "E=" + files[name][1]))

    def edges_later(number):
        bench.new_graph("inputs/graph")
        load("N=" + files["csv"][0])
        bench.keep("inputs", graph[0], "csv, the edges alone", number, load("E=" + files["csv"][1]))

    def from_python(form, number):
        bench.new_graph("inputs/graph")
        python = shutil.which(os.path.join(ROOT, "build/venv/bin/python")) or bench.python
        env = {"PYTHONPATH": os.path.join(ROOT, "python"), "SLUICE_LIBRARY": os.path.join(bench.builds, "libsluice.so")}
        ran = bench.run(python, os.path.join(ROOT, "tests/bench/bench_python.py"), "inputs/graph", *files[form], env=env)
        bench.keep("inputs", graph[0], "python, " + form, number, ran)

    subjects = {name: lambda number, name=name: whole(name, number) for name in files}
    subjects.update({"python, " + form: lambda number, form=form: from_python(form, number) for form in ("csv", "arrow")})
    bench.in_turns("inputs", graph[0], {**subjects, "csv, the edges alone": edges_later})
    bench.remove("inputs")
