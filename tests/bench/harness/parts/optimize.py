"""Maintenance: many one-row commits become one piece; a hundred fragments of edges become big ones, beside a bare copy and table formats."""

import glob
import os


def run(bench):
    rows(bench, bench.sizes.commits, "optimize")
    if bench.of("pieces"):  # their commits slow down with depth: the whole history would take many minutes
        rows(bench, max(2, bench.sizes.commits // 10), "pieces")
    edges(bench)


def peer_subjects(bench, case, ability, *words):
    """Each peer's database is made once, by `words`, and copied for each run."""
    def of(peer):
        def once(number):
            made = bench.path("before optimize/%s %s" % (peer.name, ability))
            if number == 0:
                os.makedirs(bench.path("before optimize"), exist_ok=True)
                bench.run(*peer.words, words[0], made, *words[1:], env=peer.env)
            bench.remove("rows")
            bench.run("cp", "-a", made, bench.path("rows"))
            ran = bench.run(*peer.words, "optimize", bench.path("rows"), env=peer.env)
            bench.results.add_printed("optimize", case, peer.name, number, ran)
        return once
    return {peer.name: of(peer) for peer in bench.of(ability)}


def rows(bench, commits, ability):
    case = "%d commits" % commits

    def sluice(number):
        bench.remove("rows")
        bench.run(bench.built("peer_sluice"), "history", bench.path("rows"), commits)
        ran = bench.run(bench.program, "optimize", bench.path("rows"))
        bench.results.add("optimize", case, "sluice", "optimize", "s", number, ran.wall)
        bench.results.add("optimize", case, "sluice", "cpu", "s", number, ran.cpu)

    bench.in_turns("optimize", case, {"sluice": sluice, **peer_subjects(bench, case, ability, "history", commits)})
    bench.remove("rows", "before optimize")


def split(bench, path, pieces):
    """The file in so many pieces of whole lines, each with the line of the names."""
    with open(path, "rb") as file:
        names, lines = file.readline(), file.readlines()
    each = -(-len(lines) // pieces)
    found = []
    for i in range(0, len(lines), each):
        found.append(bench.path("piece-%d.csv" % (i // each)))
        with open(found[-1], "wb") as file:
            file.write(names)
            file.writelines(lines[i:i + each])
    return found


def edges(bench):
    """The graph is made once, and copied for each run."""
    sizes = bench.sizes
    case, graph = "%d fragments" % sizes.fragments, sizes.graphs[0]
    nodes, edge_file = bench.files(*graph)
    bench.new_graph("fragments")
    bench.run(bench.program, "load", bench.path("fragments"), "N=" + nodes)
    pieces = split(bench, edge_file, sizes.fragments)
    for piece in pieces:
        bench.run(bench.program, "load", bench.path("fragments"), "E=" + piece, "--workers", "1")

    def files():
        tables = glob.glob(os.path.join(bench.path("fragments"), "tables/*/fragments"))
        edges_table = max(tables, key=lambda table: len(os.listdir(table)))
        keys = os.path.join(os.path.dirname(edges_table), "keys")
        return [os.path.join(folder, name) for folder in (edges_table, keys) for name in sorted(os.listdir(folder))]

    def sluice(number):
        bench.remove("optimized")
        bench.run("cp", "-a", bench.path("fragments"), bench.path("optimized"))
        bytes_read = sum(os.path.getsize(path) for path in files())
        ran = bench.run(bench.program, "optimize", bench.path("optimized"), "E", "--workers", "2")
        for measure, unit, value in (("optimize", "s", ran.wall), ("cpu", "s", ran.cpu), ("bandwidth", "MB/s", bytes_read / ran.wall / 1e6),
                                     ("anonymous memory", "MiB", ran.anonymous / 2**20)):
            bench.results.add("optimize", case, "sluice", measure, unit, number, value)
        ran = bench.run(bench.program, "index", bench.path("optimized"), "E", "--workers", "2")
        bench.results.add("optimize", case, "sluice", "then index", "s", number, ran.wall)

    def copy(number):
        for path in glob.glob(glob.escape(bench.path("copy")) + ".*"):
            os.remove(path)
        ran = bench.run(bench.path("copy_files"), bench.path("copy"), *files())
        bench.results.add_printed("optimize", case, "bare copy", number, ran)

    subjects = {"sluice": sluice, "bare copy": copy, **peer_subjects(bench, case, "pieces", "pieces", *pieces)}
    bench.in_turns("optimize", case, subjects, close=("sluice", "pylance"))
    bench.remove("fragments", "optimized", "rows", "before optimize", *pieces)
    for path in glob.glob(glob.escape(bench.path("copy")) + ".*"):
        os.remove(path)
