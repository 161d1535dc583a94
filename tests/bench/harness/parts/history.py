"""What a commit and an open cost behind many commits: by one writer, one row each."""

import json

FEW = 100
SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "name": "string?"}}}}  # as peer_sluice's


def run(bench):
    sizes = bench.sizes
    deep = "%d commits" % sizes.depth
    subjects = {"sluice": lambda number: sluice(bench, sizes.depth, number)}
    for peer in bench.of("history"):
        if peer.name in ("sqlite", "lmdb", "rocksdb"):
            subjects[peer.name] = lambda number, peer=peer: of_peer(bench, deep, sizes.depth, peer, number)
    # A hundred thousand commits take a minute or more: once.
    bench.in_turns("history", deep, subjects, runs=1 if sizes.depth > 10000 else min(bench.runs, 3))
    if sizes.depth >= FEW:
        bench.in_turns("history", "%d commits" % FEW, {"sluice": lambda number: sluice(bench, FEW, number)})
    bench.in_turns("history", "opening", {depth: lambda number, depth=depth: opening(bench, depth, number) for depth in {FEW, sizes.depth} if depth <= sizes.depth},
                   runs=10 * bench.runs)
    bench.remove("history", "history %d" % FEW, "history %d" % sizes.depth)
    # Both depths in turns, commit by commit: the machine is not the same a minute later.
    said = bench.run(bench.built("bench_commits"), bench.path("history"), FEW * bench.runs, sizes.depth).output.decode()
    for number, line in enumerate(said.splitlines()):
        for measure, value in zip(("commit at the end", "commit at depth 100"), line.split()):
            bench.results.add("history", deep, "sluice, in turns", measure, "us", number, float(value))
    bench.remove("history")
    against_bulk(bench, 10 * sizes.depth)


def against_bulk(bench, rows):
    """The same reads of rows that were committed one by one, and of rows that were loaded."""
    bench.remove("committed")
    bench.run(bench.built("peer_sluice"), "fill", bench.path("committed"), 20, rows // 20)
    with open(bench.path("rows.csv"), "w") as file:
        file.write("id,name\n" + "".join("%d,somebody\n" % key for key in range(rows)))
    with open(bench.path("rows.json"), "w") as file:
        json.dump(SCHEMA, file)
    bench.new_graph("loaded", "rows.json")
    bench.run(bench.program, "load", bench.path("loaded"), "P=" + bench.path("rows.csv"))

    def read(name, number):
        ran = bench.run(bench.built("peer_sluice"), "first-reads", bench.path(name), rows)
        bench.results.add_printed("history", "%d rows" % rows, "sluice, " + name, number, ran)
    bench.in_turns("history", "%d rows" % rows,
                   {name: lambda number, name=name: read(name, number) for name in ("committed", "loaded")})
    bench.remove("committed", "loaded", "rows.csv", "rows.json")


def sluice(bench, depth, number):
    case, graph = "%d commits" % depth, bench.path("history %d" % depth)
    bench.remove("history %d" % depth)
    ran = bench.run(bench.built("peer_sluice"), "history", graph, depth)
    bench.results.add_printed("history", case, "sluice", number, ran)


def opening(bench, depth, number):
    opened = bench.run(bench.built("peer_sluice"), "snapshots", bench.path("history %d" % depth), min(1000, depth))
    bench.results.add_printed("history", "%d commits" % depth, "sluice", number, opened)


def of_peer(bench, case, depth, peer, number):
    bench.remove("history")
    ran = bench.run(*peer.words, "history", bench.path("history"), depth, env=peer.env)
    bench.results.add_printed("history", case, peer.name, number, ran)
