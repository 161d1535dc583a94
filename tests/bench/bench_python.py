"""A load from Python, timed from opening the graph: bench_python.py GRAPH NODES EDGES. Arrow files go in as tables."""

import json
import sys
import time

import sluice

path, *sources = sys.argv[1:]
if sources[0].endswith(".arrow"):
    import pyarrow.feather

    sources = [pyarrow.feather.read_table(source) for source in sources]
started = time.monotonic()
with sluice.Graph.open(path) as graph:
    graph.load(zip("NE", sources), workers=2)
print(json.dumps({"measure": "call", "unit": "s", "value": time.monotonic() - started}))
