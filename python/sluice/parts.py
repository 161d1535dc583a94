"""One load from many processes or machines, for any scheduler that can map a function and collect its results.

with sluice.DistributedLoad(graph, len(files)) as load:                       # on the driver
    results = pool.starmap(sluice.stage, [(graph.path, load.ticket, number, {"KNOWS": file})
                                          for number, file in enumerate(files)])
    load.commit(results)
"""

from __future__ import annotations

from typing import Any, Iterable

from ._call import Handle, c_text
from ._library import ffi, lib, string
from ._local import call_library, rows_in_files
from ._operation import Operation
from ._sources import Sources, resolve
from ._values import Path, choice
from .graph import Graph, _dialect, schema_at
from .results import Receipt

MODES = ("insert", "overwrite")


class DistributedLoad:
    """A load of `parts` parts that others stage with its `ticket`. Closing it discards what it has not committed."""

    def __init__(self, graph: Graph, parts: int, *, branch: str | None = None, operation: str | None = None) -> None:
        writer = graph._local.writer
        self._handle = Handle("parts", writer.lock).open(
            lib.sluice_parts_begin, writer, c_text(branch), c_text(operation), parts
        )
        self.ticket = string(lib.sluice_parts_ticket(self._handle.pointer()))

    def commit(
        self,
        results: Iterable[str],
        *,
        mode: str = "insert",
        index: bool = False,
        message: str | None = None,
        actor: str | None = None,
        if_head: str | None = None,
    ) -> Receipt:
        """Checks the constraints over all parts and makes one commit. Takes one result for each part, in any order."""
        texts = [c_text(result) for result in results]
        request = {"mode": choice(mode, MODES), "index": bool(index), "message": message, "if_head": if_head}
        operation = Operation("load_commit", request, actor=actor)
        call_library(operation, instead=(lib.sluice_parts_commit, self._handle, ffi.new("char *[]", texts), len(texts)))
        return operation.receipt

    def close(self) -> None:
        self._handle.close()

    def __enter__(self) -> DistributedLoad:
        return self

    def __exit__(self, *exception: Any) -> None:
        self.close()


def stage(path: Path, ticket: str, part: int, data: Sources, **flags: Any) -> str:
    """Stores `data` in the graph at `path` as one part of a load, and returns the result for its commit.

    Takes the sources of Graph.load, its arguments for reading files, and `compress`. It is safe to repeat.
    """
    operation = Operation(
        "load_stage", _dialect(**flags), resolve(data, flags), read_schema=lambda: schema_at(path, {})
    )
    graph = Handle("graph").open(lib.sluice_open, c_text(path), lib.SLUICE_WRITE)
    try:
        with rows_in_files(operation):
            call_library(operation, instead=(lib.sluice_parts_stage, graph, c_text(ticket), part))
    finally:
        graph.close()
    return operation.output.decode()
