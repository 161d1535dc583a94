"""Makes the empty graph of a case in a mode: its schema, its switches, and the host that serves it."""

import contextlib
import ctypes
import datetime
import json
import os
import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from unittest import mock

import support.package  # noqa: F401

import sluice
from elements.modes import Mode
from support.program import NO_LEAK_CHECK, TIMEOUT

SAMPLES = {"int64": 1, "float64": 0.5, "string": "a", "bool": True, "list<int64>": [1], "list<string>": ["a"]}
SHARED_COLUMNS = 32
PR_SET_PDEATHSIG = 1


def identifying(definition: dict[str, Any]) -> list[str]:
    """The key of a type, if it is one property, and then its unique properties."""
    key = definition.get("key") or []
    return list(dict.fromkeys([*([key] if isinstance(key, str) else key), *sum(definition.get("unique", []), [])]))


def sample_properties(definition: dict[str, Any], values: str, number: int) -> dict[str, Any]:
    """The properties of an element that leaves its type with the columns that the mode wants."""
    properties = {f"filler{i}": 1 for i in range(SHARED_COLUMNS if values == "no-columns" else 0)}
    for name, declared in definition.get("properties", {}).items():
        kind = declared.rstrip("?")
        if name in identifying(definition):
            properties[name] = SAMPLES[kind] * number
        elif values == "columns" and kind in SAMPLES:
            properties[name] = SAMPLES[kind]
        elif values == "extra":
            properties[name] = datetime.date(2026, 1, 31)
    return properties


def prepare_open_graph(graph: sluice.Graph, schema: dict[str, Any], mode: Mode) -> None:
    """Adds the constraints, and creates and deletes one element of each type."""
    patterns, parameters, constraints = [], {}, []
    for number, (name, definition) in enumerate([*schema["nodes"].items(), *schema["edges"].items()], 1):
        parameters[name] = sample_properties(definition, mode.values, number)
        if "from" in definition:
            label = definition.get("label", name)
            patterns.append(f"({definition['from']})-[:{label} ${name}]->({definition['to']})")
            scope = f"()-[e:{label}]-()"
        else:
            labels = definition.get("labels", [name])
            patterns.append(f"({name}:{':'.join(labels)} ${name})")
            scope = f"(e:{labels[0]})"
        constraints += [f"CREATE CONSTRAINT FOR {scope} REQUIRE e.{each} IS UNIQUE" for each in identifying(definition)]
    constraints = list(dict.fromkeys(constraints))
    samples = [f"CREATE {', '.join(patterns)}", "MATCH (n) DETACH DELETE n"]
    for statement in constraints + samples if mode.layout == "small" else samples + constraints:
        graph.query(statement, parameters)


def die_with_parent() -> None:
    """The library runs in the test's process, which a failed assertion ends without any cleanup."""
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)


class Graphs(contextlib.ExitStack):
    """Closing it stops its hosts. A host reads the switches from its own environment, so each set of them has one."""

    def __init__(self) -> None:
        super().__init__()
        # Each directory lies directly in this one, which spreads them over the disk (scripts/lib/test-dir.sh).
        self.parent = os.path.realpath(os.environ.get("SLUICE_TEST_DIR") or os.environ["SLUICE_BUILD_DIR"])
        self.sockets: dict[str, str] = {}
        self.hosted_count = 0

    def start_host(self) -> str:
        directory = Path(self.enter_context(tempfile.TemporaryDirectory(dir=self.parent)))
        path = self.enter_context(tempfile.TemporaryDirectory(dir="/tmp")) + "/s"  # a socket's path must be short
        (directory / "c.json").write_text(json.dumps({"socket": path, "directory": "tenants", "workers": 2}))
        options = os.environ.get("ASAN_OPTIONS", "").replace(NO_LEAK_CHECK, "")
        with open(directory / "log", "wb") as log:
            command = [os.environ["SLUICE"], "serve", "--config", "c.json"]
            environment = {**os.environ, "ASAN_OPTIONS": options}
            host = subprocess.Popen(command, cwd=directory, stderr=log, env=environment, preexec_fn=die_with_parent)
        self.callback(self.stop_host, host, directory / "log")
        deadline = time.monotonic() + TIMEOUT
        while True:
            with socket.socket(socket.AF_UNIX) as probe:
                if probe.connect_ex(path) == 0:
                    return path
            assert host.poll() is None and time.monotonic() < deadline, (directory / "log").read_text()
            time.sleep(0.01)

    @staticmethod
    def stop_host(host: subprocess.Popen, log: Path) -> None:
        host.terminate()
        assert host.wait(TIMEOUT) == 0 and "Sanitizer" not in log.read_text(), log.read_text()[-4000:]

    @contextlib.contextmanager
    def hosted(self, schema: dict[str, Any], mode: Mode) -> Iterator[sluice.Graph]:
        switches = str(mode.switches)
        if switches not in self.sockets:
            self.sockets[switches] = self.start_host()
        self.hosted_count += 1
        name, operator = f"g{self.hosted_count}", sluice.Operator(socket=self.sockets[switches])
        operator.create(name, schema)
        try:
            with sluice.connect(name, socket=self.sockets[switches]) as graph:
                yield graph
        finally:
            operator.remove(name, keep="0s")

    @contextlib.contextmanager
    def empty(self, schema: dict[str, Any], mode: Mode) -> Iterator[tuple[sluice.Graph, Path]]:
        """The graph, and a directory for its inputs. The mode's switches are set meanwhile."""
        initial = {"open": True, "nodes": {}} if mode.is_open else schema
        if mode.naming.startswith("opened"):
            initial = {**schema, "open": True}
        is_hosted = mode.route == "hosted"
        with (
            mock.patch.dict(os.environ, mode.switches, SLUICE_CHECK_READS="1"),
            tempfile.TemporaryDirectory(dir=self.parent) as path,
            self.hosted(initial, mode) if is_hosted else sluice.Graph.create(f"{path}/g", initial) as graph,
        ):
            if mode.is_open:
                prepare_open_graph(graph, schema, mode)
            yield graph, Path(path)
