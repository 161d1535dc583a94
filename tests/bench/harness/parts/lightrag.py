"""LightRAG's calls to its graph storage while it adds documents to a large graph: Sluice and the default, NetworkX."""

import functools
import os
from typing import Any

from harness import measure

STORAGES = {"sluice": "SluiceGraphStorage", "networkx": "NetworkXStorage"}
DOCUMENTS = 2  # the default storage rewrites its whole file for each, which takes many seconds


def case_of(sizes: Any) -> str:
    return "%d nodes" % (sizes.graphs[0][1] // 10)


def run(bench: Any) -> None:
    if "lightrag" not in bench.peers:
        return
    peer, case = bench.peers["lightrag"], case_of(bench.sizes)
    env = {**peer.env, "SLUICE_LIBRARY": os.path.join(bench.builds, "libsluice.so")}

    def once(subject: str, number: int) -> None:
        bench.remove("lightrag")
        ran = bench.run(*peer.words, STORAGES[subject], bench.path("lightrag"), case.split()[0], DOCUMENTS, env=env)
        bench.results.add_printed("lightrag", case, subject, number, ran)

    bench.in_turns("lightrag", case, {subject: functools.partial(once, subject) for subject in STORAGES}, runs=1)
    bench.remove("lightrag")
    answers = {bench.results.median(("lightrag", case, subject, "answer of query")) for subject in STORAGES}
    if len(answers) != 1:
        raise measure.Failed("the storages give different answers: %s" % answers)
