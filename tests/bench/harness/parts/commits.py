"""Small durable commits: a program's own handle, and 1 to 500 writers at once."""

import functools
import os
import re
import sys

from harness.bench import SOURCES

KINDS = "by kind"
MIXED = "16 writers, mixed"
ONE_KEY = "16 writers, one key"
CLOSE = ("sluice", "sqlite", "postgresql")
TRANSPORTS = {"sluice serve": "socket", "sluice serve, HTTP": "http"}


def run(bench):
    for writers in bench.sizes.writers:
        case = "%d writer%s" % (writers, "s" if writers > 1 else "")
        subjects = {"sluice": lambda number, case=case, writers=writers: library(bench, case, writers, number)}
        if writers <= 16:
            for name in TRANSPORTS:
                subjects[name] = functools.partial(hosted, bench, case, writers, name)
        for peer in bench.of("commits"):
            # Those that are called from Python write by one connection; of many they answer with errors, or one after the other.
            if writers == 1 or peer.name in ("sqlite", "lmdb", "rocksdb", "postgresql"):
                subjects[peer.name] = lambda number, case=case, writers=writers, peer=peer: of_peer(bench, case, writers, peer, number)
        bench.in_turns("commits", case, subjects, close=CLOSE)
        bench.remove("commits", "flushes")
    bench.in_turns("commits", KINDS, {"sluice": lambda number: kinds(bench, number)})
    names = ["sluice"] + [peer.name for peer in bench.of("commits") if peer.name == "postgresql"]
    most = max(bench.sizes.writers)
    bench.in_turns("commits", ONE_KEY, {name: functools.partial(one_key, bench, name, min(16, most)) for name in names},
                   close=CLOSE)
    if most > 1:
        bench.in_turns("commits", "500 writers", {"sluice": functools.partial(library, bench, "500 writers", 500)})
    bench.in_turns("commits", MIXED, {name: lambda number, name=name: mixed(bench, name, number) for name in names},
                   runs=1)


def kinds(bench, number):
    """Each kind of small commit, on a table that has rows and a unique property."""
    said = bench.run(bench.built("bench_kinds"), bench.path("kinds"), bench.sizes.depth, bench.sizes.commits).output.decode()
    bench.remove("kinds")
    for name, value, unit in map(str.split, said.splitlines()):
        bench.results.add("commits", KINDS, "sluice", name, unit, number, float(value))


def of_peer(bench, case, writers, peer, number):
    bench.remove("commits")
    ran = bench.run(*peer.words, "commits", bench.path("commits"), writers, bench.sizes.seconds, env=peer.env)
    bench.results.add_printed("commits", case, peer.name, number, ran)


def one_key(bench, name, writers, number):
    bench.remove("commits")
    program, env = ([bench.built("peer_sluice")], None) if name == "sluice" else (bench.peers[name].words, bench.peers[name].env)
    ran = bench.run(*program, "one-key", bench.path("commits"), writers, bench.sizes.seconds, env=env)
    bench.results.add_printed("commits", ONE_KEY, name, number, ran)


def hosted(bench, case, writers, name, number):
    bench.remove("commits")
    os.mkdir(bench.path("commits"))
    words = bench.program, bench.path("commits"), bench.sizes.seconds, writers, TRANSPORTS[name]
    ran = bench.run(sys.executable, "-B", os.path.join(SOURCES, "bench_hosted.py"), *words)
    bench.results.add_printed("commits", case, name, number, ran)


def library(bench, case, writers, number):
    bench.remove("commits", "flushes")
    seconds = bench.sizes.seconds * (5 if writers > 64 else 1)  # so many take half a second to make their first commits
    ran = bench.run(bench.built("peer_sluice"), "commits", bench.path("commits"), writers, seconds)
    bench.results.add_printed("commits", case, "sluice", number, ran)
    if writers > 1:
        return
    # In turns of a hundred with bare flushes of as many bytes, in one process: both meet the same disk.
    said = bench.run(bench.built("bench_commits"), bench.path("flushes"), max(100, int(1000 * bench.sizes.seconds))).output.decode()
    for measure, name in (("bare flushes", "flushes"), ("commits beside flushes", "commits")):
        value = float(re.search(r"^%s +([\d.]+)" % name, said, re.M).group(1))
        bench.results.add("commits", "1 writer", "sluice", measure, "/s", number, value)


def mixed(bench, name, number):
    """On a loaded graph, each writer in turn inserts a node, updates one, inserts an edge and deletes its node."""
    graph = bench.sizes.graphs[0]
    words = ("mixed", bench.path("mixed"), min(16, max(bench.sizes.writers)), 30 * bench.sizes.seconds, graph[1])
    bench.remove("mixed")
    if name == "sluice":
        bench.load_sluice(graph, "mixed")
        ran = bench.run(bench.built("peer_sluice"), *words)
    else:
        ran = bench.run(*bench.peers[name].words, *words, *bench.files(*graph), env=bench.peers[name].env)
    bench.results.add_printed("commits", MIXED, name, number, ran)
    bench.remove("mixed")
