"""Where the workers of a distributed load or read find its graph."""

from collections.abc import Callable
from typing import Any

from ._host import Host
from .graph import Graph
from .remote import RemoteGraph, RemoteSnapshot
from .snapshot import Snapshot


def is_hosted(path: Any) -> bool:
    return isinstance(path, str) and path.startswith(("http://", "https://"))


class Location:
    """A graph's directory or s3:// address. Unlike an open graph, it can be pickled."""

    def __init__(self, path: str) -> None:
        self.path = path

    def __repr__(self) -> str:
        return f"<Location {self.path!r}>"

    def open(self) -> Graph:
        """Opens the graph for a task that reads."""
        return Graph.open(self.path, write=False)

    def scanner(self, graph: Graph, branch: str | None) -> Snapshot:
        """A snapshot of that graph through which to scan a split of this branch."""
        return graph.snapshot()  # a split outlives its branch


class HostedLocation(Location):
    """A graph on a host. Its pickle has the token; its repr, which schedulers log, does not."""

    def __init__(self, graph: RemoteGraph) -> None:
        super().__init__(graph.path)
        self._kind = type(graph)
        self._make_host: Callable[[], Host] = graph._open_host().make_another

    def open(self) -> RemoteGraph:
        """Sends no request. The token decides whether the graph can be written."""
        return self._kind(self._make_host(), self.path)

    def scanner(self, graph: Graph, branch: str | None) -> Snapshot:
        assert isinstance(graph, RemoteGraph)
        return RemoteSnapshot(graph._open_host(), branch, None)


def locate(graph: Graph) -> Location:
    return HostedLocation(graph) if isinstance(graph, RemoteGraph) else Location(graph._local._path)
