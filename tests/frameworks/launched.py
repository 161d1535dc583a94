"""Runs a framework's own server through sluice.launch. In place of listening, it answers one request in this process,
and the result is printed as JSON."""

import json
import os
import runpy
import sys
from typing import Any

import stand_ins

FRAMEWORK = sys.argv[1]
stand_ins.require(FRAMEWORK)
import support.package  # noqa: E402, F401, I001
import tiktoken  # noqa: E402
import uvicorn  # noqa: E402
from fastapi.testclient import TestClient  # noqa: E402


def answer(server: Any, **_options: Any) -> None:
    with TestClient(server.config.app) as client:
        result = client.get("/graph/label/list" if FRAMEWORK == "lightrag" else "/health").json()
    server.started = True
    print(json.dumps(result), file=sys.__stdout__)


tiktoken.get_encoding = tiktoken.encoding_for_model = lambda _name: tiktoken.Encoding(
    "bytes", pat_str=r"\S+|\s+", mergeable_ranks={bytes([i]): i for i in range(256)}, special_tokens={})
uvicorn.Server.run = answer
os.environ.update(HOST="127.0.0.1", HTTP_API_HOST="127.0.0.1", HTTP_API_PORT="0")
sys.stdout, sys.argv[1:] = sys.stderr, [FRAMEWORK + "-server"]
runpy.run_module("sluice.launch", run_name="__main__")
