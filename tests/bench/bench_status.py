#!/usr/bin/env python3
"""The commits of two clients on a quiet host, and beside 1,000 idle clients and 10,000 status requests a second.

    bench_status.py SLUICE FOLDER SECONDS

Commits slow down as the graph's log fills, so the phases come in the order quiet, busy, busy, quiet, which favours
neither. Prints a JSON line per measure."""

import concurrent.futures
import json
import multiprocessing
import os
import resource
import subprocess
import sys
import tempfile
import time
import uuid

from bench_tenants import SCHEMA, Client

IDLE, STATUS_PER_SECOND, BATCH = 1000, 10000, 25
QUIET, BUSY = "quiet", "beside status requests"


def commit_until(client, end):
    count = 0
    while count == 0 or time.monotonic() < end:
        text = json.dumps({"op": "insert", "node": "P", "set": {"id": uuid.uuid4().int >> 65, "v": "x"}})
        result = client.ask("submit", graph="g", operation="mutate", request={"text": text})
        if result["exit"] != 0:
            sys.exit(f"a commit failed: {result}")
        count += 1
    return count


def ask_status(client, end, answered):
    request = b'{"jsonrpc": "2.0", "id": 1, "method": "status"}\n'
    due = time.monotonic()
    while time.monotonic() < end:
        time.sleep(max(0, due - time.monotonic()))
        due += BATCH / STATUS_PER_SECOND
        client.socket.sendall(request * BATCH)
        answers = [client.answers.readline() for _ in range(BATCH)]
        if "result" not in json.loads(answers[-1]):
            sys.exit(f"a status request failed: {answers[-1]}")
        answered.value += BATCH


def phase(connect, writers, host, seconds):
    """Returns the commits and the answered status requests a second."""
    idle = [connect() for _ in range(IDLE)] if host == BUSY else []
    context = multiprocessing.get_context("fork")
    answered, began = context.Value("q", 0), time.monotonic()
    asker = context.Process(target=ask_status, args=(connect(), began + seconds * bool(idle), answered))
    asker.start()
    with concurrent.futures.ThreadPoolExecutor(len(writers)) as threads:
        commits = sum(threads.map(commit_until, writers, [began + seconds] * len(writers)))
    rate = commits / (time.monotonic() - began)
    asker.join()
    if asker.exitcode != 0:
        sys.exit(1)
    return rate, answered.value / seconds


def main(sluice, folder, seconds):
    os.chdir(folder)
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(most, 4 * IDLE), most))
    with tempfile.TemporaryDirectory(dir="/tmp") as short:  # the path of a socket is bounded
        config = {"socket": short + "/socket", "connections": 3 * IDLE, "requests_per_second": 1000000}
        for name, document in (("schema.json", SCHEMA), ("config.json", {**config, "graphs": [{"path": "g"}]})):
            with open(name, "w") as file:
                json.dump(document, file)
        subprocess.run([sluice, "init", "g", "--schema", "schema.json"], check=True, capture_output=True)
        with subprocess.Popen([sluice, "serve", "--config", "config.json"], stderr=subprocess.DEVNULL) as supervisor:
            try:

                def connect():
                    return Client(config["socket"], supervisor)

                writers, rates = [connect(), connect()], {QUIET: [], BUSY: []}
                for host in (QUIET, BUSY, BUSY, QUIET) * 2:
                    rates[host].append(phase(connect, writers, host, seconds))
            finally:
                supervisor.kill()
    for host, phases in rates.items():
        for measure, each in zip(("commits", "status requests"), zip(*phases)):
            print(json.dumps({"read": "mutate", "host": host, "measure": measure, "value": sum(each) / len(each)}))


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    main(os.path.abspath(sys.argv[1]), sys.argv[2], float(sys.argv[3]))
