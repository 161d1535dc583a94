"""The HTTP API on loopback beside the same work on the graph's directory. Scans are written to a file."""

import contextlib
import hashlib
import json
import os
import socket
import subprocess
import tempfile
import time

from harness import measure

TOKEN = "bench"
ENVIRONMENT = {"SLUICE_TOKEN": TOKEN, "no_proxy": "*"}


@contextlib.contextmanager
def hosting(program, graph, workers, host=None, tenants=(), **settings):
    """Serves a graph as G, and `tenants` with the same token. Yields the control socket and the API's port."""
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    token = {"name": "bench", "role": "write", "sha256": hashlib.sha256(TOKEN.encode()).hexdigest()}
    with tempfile.TemporaryDirectory(dir="/tmp") as short:  # the path of a socket is bounded
        config = {
            "socket": short + "/socket",
            "workers": workers,
            "api": {"listen": "127.0.0.1:%d" % port, "requests_per_second": 1000000},
            "graphs": [{"tokens": [token], **each} for each in ({"path": graph, "name": "G", **settings}, *tenants)],
            **(host or {}),
        }
        with open(short + "/config.json", "w") as file:
            json.dump(config, file)
        with subprocess.Popen([program, "serve", "-c", short + "/config.json"], stderr=subprocess.DEVNULL) as host:
            try:
                while subprocess.run([program, "jobs", "--socket", config["socket"]], capture_output=True).returncode:
                    if host.poll() is not None:
                        raise measure.Failed("the host did not start")
                    time.sleep(0.01)
                yield config["socket"], port
            finally:
                host.terminate()


def run(bench):
    graph, directory = bench.sizes.graphs[0], bench.path("api")
    nodes, edges = bench.files(*graph)
    curl = ("curl", "-fsS", "-H", "Authorization: Bearer " + TOKEN)
    loads = {
        "command, URL": lambda url: (bench.program, "load", url, "N=" + nodes, "E=" + edges),
        "curl": lambda url: (*curl, "-F", "N=@" + nodes, "-F", "E=@" + edges, url + "/load"),
    }
    scans = {
        "command, directory": lambda url: (bench.program, "scan", directory, "E", "--format", "arrow"),
        "command, URL": lambda url: (bench.program, "scan", url, "E", "--format", "arrow"),
        "curl": lambda url: (*curl, "-H", "Accept: application/vnd.apache.arrow.stream", url + "/scan?type=E"),
    }

    def timed(work, name, number, words):
        os.sync()
        with hosting(bench.program, directory, 2, max_jobs=1) as (_, port):
            ran = bench.run(*words("http://127.0.0.1:%d/v1/graphs/G" % port), env=ENVIRONMENT)
        bench.results.add("api", "%s of %s" % (work, graph[0]), name, "wall", "s", number, ran.wall)

    def load(name, number):
        if name in loads:
            bench.new_graph("api")
            return timed("load", name, number, loads[name])
        os.sync()
        ran = bench.load_sluice(graph, "api", "--workers", "2")
        bench.results.add("api", "load of " + graph[0], name, "wall", "s", number, ran.wall)

    bench.in_turns("api", "load", {name: lambda number, name=name: load(name, number) for name in scans})
    subjects = {name: lambda number, name=name: timed("Arrow scan", name, number, scans[name]) for name in scans}
    bench.in_turns("api", "Arrow scan", subjects)
    bench.remove("api")
