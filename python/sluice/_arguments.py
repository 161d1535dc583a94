"""The types of keyword arguments that several methods share, so that a type checker finds misspellings."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Literal, TypedDict

Direction = Literal["out", "in", "both"]
LoadMode = Literal["insert", "upsert", "overwrite", "delete", "sync"]
OnError = Literal["fail", "skip"]
WriteMode = Literal["optimistic", "single", "queued"]


class ScanOptions(TypedDict, total=False):
    columns: Sequence[str] | None
    where: str | None
    parameters: Mapping[str, Any] | None
    limit: int | None
    split: str | None


class MergeOptions(TypedDict, total=False):
    on_conflict: str
    rules: Mapping[str, str] | None
    pair: str | Iterable[str]
    keep_apart: bool
    strict: bool
    allow: str | Iterable[str]
    dry_run: bool
    workers: int | None
    memory: int | str | None
    progress: Callable[[int, int], Any] | None


class PathOptions(TypedDict, total=False):
    edge: str | Sequence[str] | None
    direction: Direction
    max_depth: int | None
    columns: Sequence[str]
    weight: str | None
    timeout: float | None


class SearchOptions(TypedDict, total=False):
    vector: Any
    where: str | None
    parameters: Mapping[str, Any] | None
    keys: Iterable[Any] | None
    limit: int
    columns: Sequence[str] | None
    using: str | Sequence[str] | None
    on: str | Sequence[str] | None
    language: str | None
    metric: str | None
    literal: bool
    lucene: bool
    exact: bool
