"""Sluice, a crash-safe property-graph store, with rows as Arrow.

    import sluice

    with sluice.Graph.create("social", schema) as graph:
        graph.load({"Person": "people.csv", "KNOWS": table_of_edges})
        graph.mutate([{"op": "upsert", "node": "Person", "key": 7, "set": {"name": "Ada"}}])
        frame = graph.to_polars("Person", where="age >= 18")

Failures raise SluiceError. Threads may share all objects; a forked child must open the graph again.
"""

from ._library import VERSION, version
from ._sources import Source
from ._statements import Transaction
from ._values import Place, Schema
from .copies import salvage
from .display import preview
from .elements import Duration, Node, Path, Relationship, Temporal, temporal
from .errors import GapError, MergeConflict, SluiceError
from .feed import Feed
from .graph import Graph, import_graph, infer_schema
from .parquet import to_parquet
from .parts import DistributedLoad, stage
from .point import Point
from .history import Blame, RowChange
from .remote import connect
from .result import Changes, Result, Row
from .results import (Branch, Change, Checkpoint, CodedWarning, Collected, Commit, Conflict, Copied, Difference,
                      Finding, Hop, MergeReceipt, Neighbor, Receipt, Reject, Salvaged)
from .snapshot import Snapshot
from .table import Table
from .tenants import Operator

__version__ = VERSION
__all__ = ["Branch", "Change", "Checkpoint", "Collected", "Commit", "Conflict", "Copied", "Feed", "Finding", "GapError",
           "Graph", "Hop", "MergeConflict", "MergeReceipt", "Neighbor", "DistributedLoad", "Place", "Receipt", "Reject",
           "Salvaged", "Schema", "SluiceError", "Snapshot", "Source", "Table", "connect", "import_graph",
           "infer_schema", "salvage", "stage", "to_parquet", "version", "Changes", "Duration", "Node", "Path", "Point",
           "Relationship", "Result", "Row", "Temporal", "Transaction", "temporal", "preview", "Operator", "Difference",
           "CodedWarning", "Blame", "RowChange"]
