"""usage: python -m sluice.launch PROGRAM [ARGUMENT...]

Runs one of LightRAG's or Cognee's own programs with Sluice as its graph store."""

import importlib
import importlib.metadata
import importlib.util
import os
import runpy
import sys

_PROGRAMS = ("lightrag-server", "lightrag-gunicorn", "lightrag-rebuild-vdb", "cognee-server", "cognee-cli")
_SETTINGS = {"lightrag": {"LIGHTRAG_GRAPH_STORAGE": "SluiceGraphStorage"},
             "cognee": {"GRAPH_DATABASE_PROVIDER": "sluice", "GRAPH_DATASET_DATABASE_HANDLER": "sluice"}}
_DISTRIBUTIONS = {"lightrag": "lightrag-hku", "cognee": "cognee"}


def _main() -> None:
    program = sys.argv[1] if sys.argv[1:] else ""
    if program not in _PROGRAMS:
        print(__doc__, "PROGRAM is one of: " + ", ".join(_PROGRAMS), sep="\n", file=sys.stderr)
        sys.exit(0 if program in ("-h", "--help") else 2)
    framework = program.partition("-")[0]
    if not importlib.util.find_spec(framework):
        sys.exit(f"sluice: {program} is not installed\nhint: pip install {_DISTRIBUTIONS[framework]}")
    del sys.argv[0]
    os.environ.update(_SETTINGS[framework])  # first, as the frameworks read their settings during the import
    importlib.import_module("sluice." + framework)
    for name, value in _SETTINGS[framework].items():
        if os.environ.get(name) != value:
            sys.exit(f"sluice: the .env file selects another graph store\nhint: set {name}={value} there")
    if program == "cognee-server":  # it has no script
        runpy.run_module("cognee.api.client", run_name="__main__", alter_sys=True)
    else:
        scripts = importlib.metadata.distribution(_DISTRIBUTIONS[framework]).entry_points
        sys.exit(next(script for script in scripts if script.name == program).load()())


if __name__ == "__main__":
    _main()
