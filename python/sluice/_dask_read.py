"""Scans as lazy Dask frames: each split is a partition, which the worker that needs it reads from the graph."""

from __future__ import annotations  # or inspect.signature() fails on the names under TYPE_CHECKING

import dataclasses
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from ._location import Location, locate
from ._values import Place
from .graph import Graph
from .parts import check_graph

if TYPE_CHECKING:
    import pandas


@dataclasses.dataclass(frozen=True)
class _Scan:
    location: Location
    branch: str | None
    type: str
    where: str | None
    parameters: Mapping[str, Any] | None
    names: list[str]


def _read_split(split: str, *, scan: _Scan, columns: Sequence[str] | None = None) -> pandas.DataFrame:
    """Dask passes `columns` if the computation needs only some."""
    names = scan.names if columns is None else list(columns)
    scanned = sorted(names or scan.names[:1], key=lambda name: name != "_row_id")  # which must come first
    with scan.location.open() as graph, scan.location.scanner(graph, scan.branch) as snapshot:
        return snapshot.to_pandas(scan.type, split=split, columns=scanned, where=scan.where,
                                  parameters=scan.parameters)[names]


def read(graph: Graph, type: str, *, columns: Sequence[str] | None = None, where: str | None = None,
         parameters: Mapping[str, Any] | None = None, partitions: int | None = None, branch: str | None = None,
         at: Place | None = None) -> Any:
    """The rows of a type at one commit, as a lazy Dask frame with at most `partitions` (default: one for each 64 MiB).

    Workers need this package and access to the graph or its host. The other arguments are those of Graph.scan.
    Computing the frame raises READ_SET_CHANGED if gc has expired the commit.
    """
    import dask
    import dask.dataframe

    check_graph(graph)
    with graph.snapshot(branch, at) as snapshot:
        splits = snapshot.splits(type, partitions)
        empty = snapshot.to_pandas(type, split=splits[0], columns=columns, where=where, parameters=parameters, limit=0)
    scan = _Scan(locate(graph), snapshot._branch, type, where, parameters and dict(parameters), list(empty.columns))
    frames: Any = dask.dataframe  # its functions are not typed
    with dask.config.set({"dataframe.convert-string": False}):  # it would replace bytes, lists and dates with text
        return frames.from_map(_read_split, splits, scan=scan, meta=empty, label="sluice-read", enforce_metadata=False)
