"""A program for the rows of the table of writers that name a Python method. It fails as the command does with --json.

methods.py Graph.METHOD GRAPH TYPE PROPERTY ARGUMENT
"""

import json
import os
import sys

import support.package  # noqa: F401

os.environ["SLUICE_LIBRARY"] = os.path.join(os.environ["SLUICE_BUILD_DIR"], "tests", "libmatrix_library.so")

import sluice  # noqa: E402

MEMBERS = ("code", "message", "committed", "commit_id", "details")
EXIT_STATUS = {
    "WRITER_BUSY": 3,
    "WRITE_CONFLICT": 3,
    "READ_SET_CHANGED": 3,
    "IO": 1,
    "SUSPECT": 6,
    "RECOVERY_REQUIRED": 5,
}


def write(method: str, path: str, kind: str, name: str, argument: str) -> None:
    with sluice.Graph.open(path) as graph:
        if method == "Graph.embed":
            graph.embed(
                kind, name, source=argument, model="m", where="id < 3", using=lambda texts: [[1, 2]] * len(texts)
            )
        else:
            assert method == "Graph.add_property"
            graph.add_property(kind, name, argument, default=7)


if __name__ == "__main__":
    try:
        write(*sys.argv[1:6])
    except sluice.SluiceError as error:
        print(json.dumps({"error": {name: getattr(error, name) for name in MEMBERS}}))
        print(error, file=sys.stderr)
        sys.exit(EXIT_STATUS.get(error.code, 2))
