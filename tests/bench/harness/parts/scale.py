"""The life of a graph under --memory 1G, once at each of two sizes: does the time per edge hold as the graph grows?

A branch updates half of the nodes and adds a fifth more edges, while main moves on, so that the merge is a real one.
"""

import json

from harness import measure

STEPS = ("load", "upsert", "append", "merge", "optimize", "verify")


def run(bench):
    for graph in bench.sizes.scale:
        live(bench, *graph)


def live(bench, case, nodes, edges):
    def step(name, verb, *words):
        ran = bench.run(bench.program, verb, "scale", *words, "--memory", "1G")
        bench.keep("scale", case, name, 0, ran)
        for what, seconds in (("wall", ran.wall), ("cpu", ran.cpu)):
            bench.results.add("scale", case, name, what + " per edge", "ns", 0, seconds / edges * 1e9)
        bench.results.add("scale", case, name, "disk", "MB", 0, measure.size_of(bench.path("scale")) / 1e6)
        measure.say(f"bench: {name} of {case}: {ran.wall:.1f} s, {ran.cpu:.1f} CPU s, {ran.anonymous >> 20} MiB")

    node_file, edge_file = bench.files("scale", nodes, edges)
    bench.new_graph("scale")
    step("load", "load", "N=" + node_file, "E=" + edge_file, "--index")
    bench.remove("files scale")

    node_file, edge_file = bench.files("scale", nodes // 2, edges // 5, seed=43)
    step("upsert", "load", "N=" + node_file, "--mode", "upsert", "--branch", "review", "--create-branch")
    step("append", "load", "E=" + edge_file, "--index", "--branch", "review")
    bench.remove("files scale")

    with open(bench.path("moves.jsonl"), "w") as file:
        print(json.dumps({"op": "update", "node": "N", "key": nodes - 1, "set": {"age": 0}}), file=file)
        edge = {"op": "insert", "edge": "E", "from": 0, "to": 1, "set": {"weight": 1, "since": 1}}
        print(json.dumps(edge), file=file)
    bench.run(bench.program, "mutate", "scale", "moves.jsonl")
    step("merge", "merge", "review", "--delete-source")
    step("optimize", "optimize")
    step("verify", "verify")

    counts = json.loads(bench.run(bench.program, "count", "scale", "--json").output)
    if counts != {"N": nodes, "E": edges + edges // 5 + 1}:
        raise measure.Failed(f"the graph of {case} ends with {counts}")
    bench.remove("scale", "moves.jsonl")
