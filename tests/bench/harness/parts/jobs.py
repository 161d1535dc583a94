"""An upsert of all rows and a sync of 1% changed rows, alone and on a live graph, in a directory and on S3.

The live graph has a writer of the job's type, a writer of another type, and a load of a third whose input stays open.
Bytes are those that the job's processes write to disk, or on S3 upload.
"""

import contextlib
import json
import os
import resource
import shutil
import subprocess
import time
from collections import Counter

from harness import measure
from harness.bench import ROOT, SCHEMA, SOURCES
from harness.parts.s3 import s3, s3_proxy

PYTHON = os.path.join(ROOT, "build/venv/bin/python")
MODES = ("upsert", "sync")
ALONE, LIVE = "sluice, alone", "sluice, beside writers"
SMALL = {"key": "id", "properties": {"id": "int64", "age": "int32?"}}
OTHER_ROWS = 1000


def places_of(sizes):
    """For each place: the rows, and the updates a second of the job's type and of the other."""
    rows = 10 * sizes.graphs[0][1]
    return {"in a directory": (rows, 100, 10), "on S3": (rows // 10, 2, 2)}


def case_of(mode, place, rows):
    return f"{mode} of {rows:,} rows {place}"


def library(bench):
    """The variables with which PYTHON finds the package and the build's library."""
    return {"PYTHONPATH": os.pathsep.join(os.path.join(ROOT, name) for name in ("python", "tests")),
            "SLUICE_LIBRARY": os.path.join(bench.builds, "libsluice.so")}


@contextlib.contextmanager
def s3_server(bench):
    """None if no server is installed."""
    if not s3.MINIO.exists() and not shutil.which("radosgw"):
        bench.results.leave_out("an S3 server", "scripts/setup installs one")
        yield None
        return
    for name in [name for name in os.environ if name.startswith("AWS_")]:  # no program may see the user's account
        del os.environ[name]
    with contextlib.closing((s3.Minio if s3.MINIO.exists() else s3.Ceph)(bench.folder)) as server:
        yield server


class Directory:
    def __init__(self, bench):
        self.bench, self.path = bench, bench.path("live")

    def variables(self, machine):
        return {}

    def clear(self):
        self.bench.remove("live")

    @contextlib.contextmanager
    def metered(self):
        """Gives the job's variables, and a function that returns its bytes so far."""
        before = resource.getrusage(resource.RUSAGE_CHILDREN).ru_oublock  # of children that have been waited for
        yield {}, lambda: 512 * (resource.getrusage(resource.RUSAGE_CHILDREN).ru_oublock - before)


class Bucket:
    def __init__(self, bench, server):
        self.bench, self.server, self.bucket, self.graphs = bench, server, server.make_bucket(), 0

    @property
    def path(self):
        return f"s3://{self.bucket}/{self.graphs}"

    def variables(self, machine):
        return {**self.server.environment, "SLUICE_CACHE_DIR": self.bench.path("live/" + machine)}

    def clear(self):
        self.bench.remove("live")
        for key in self.server.sizes(self.bucket):
            self.server.delete(self.bucket, key)
        self.graphs += 1

    @contextlib.contextmanager
    def metered(self):
        with contextlib.closing(s3_proxy.FaultProxy(self.server)) as proxy:
            yield proxy.environment, lambda: sum(int(each.headers.get("content-length", 0)) for each in proxy.requests)


class Case:
    def __init__(self, bench, place, name, mode, rows, rates):
        self.bench, self.place, self.name, self.mode, self.rows, self.rates = bench, place, name, mode, rows, rates
        self.old = bench.files(f"{rows} nodes", rows, 1)[0]
        if mode == "upsert":
            self.new = bench.files(f"{rows} other nodes", rows, 1, seed=43)[0]
        else:
            os.makedirs(bench.path("live dump"), exist_ok=True)
            bench.run(bench.path("next_dump"), os.path.dirname(self.old), bench.path("live dump"), rows, 1)
            self.new = bench.path("live dump/nodes.csv")
        self.commits, self.failures, self.seconds_alone = [], Counter(), 0

    def sluice(self, command, *words, **variables):
        return self.bench.run(self.bench.program, command, self.place.path, *words,
                              env={**self.place.variables("job"), **variables})

    def add(self, subject, name, unit, number, value):
        self.bench.results.add("jobs", self.name, subject, name, unit, number, value)

    def prepare(self):
        self.place.clear()
        self.sluice("init", "--schema", self.bench.path("live.json"))
        self.sluice("load", "N=" + self.old, "Other=" + self.bench.path("live.csv"), "--workers", "2")

    def job(self, subject, number):
        with self.place.metered() as (variables, written):
            ran = self.sluice("load", "N=" + self.new, "--mode", self.mode, "--memory", "256M", "--json", **variables)
            self.add(subject, "bytes written", "MB", number, written() / 1e6)
        if "restarts" in (receipt := json.loads(ran.output)):
            self.add(subject, "restarts", "", number, receipt["restarts"])
        ran.output = b""  # it has no measures
        self.bench.keep("jobs", self.name, subject, number, ran)
        return ran

    def alone(self, number):
        self.prepare()
        self.seconds_alone = self.job(ALONE, number).wall

    def start(self, running, machine, *words):
        """The process ends with its input."""
        variables = {**os.environ, **library(self.bench), **self.place.variables(machine)}
        return running.enter_context(subprocess.Popen(list(map(str, words)), env=variables, stdin=subprocess.PIPE,
                                                      stdout=subprocess.PIPE, stderr=subprocess.PIPE))

    def live(self, number):
        """The writers first run without the job for as long as it takes alone, which gives their quiet figures."""
        self.prepare()
        with contextlib.ExitStack() as running:
            load = self.start(running, "load", self.bench.program, "load", self.place.path, "Open=-", "--format", "csv")
            os.write(load.stdin.fileno(), b"id\n1\n")
            writers = [self.start(running, type, PYTHON, os.path.join(SOURCES, "bench_updates.py"), self.place.path,
                                  type, rows, rate)
                       for type, rows, rate in zip(("N", "Other"), (self.rows, OTHER_ROWS), self.rates)]
            for writer in writers:
                os.read(writer.stdout.fileno(), len("ready\n"))
            quiet = time.monotonic()
            time.sleep(self.seconds_alone)
            began = time.monotonic()
            try:
                self.job(LIVE, number)
                self.commits.append(1)
            except measure.Failed as failed:
                self.commits.append(0)
                self.bench.results.fail("jobs", self.name, LIVE, str(failed))
            ended = time.monotonic()
            same, other = (json.loads(finish(writer)) for writer in writers)
            finish(load)
        before = [each for each in other if each[1] <= began]  # a later one may have waited for the job
        self.failures.update(code for _, _, code in same + other if code)
        self.add(LIVE, "longest wait, same type", "ms", number, 1e3 * longest(same, began, ended))
        self.add(LIVE, "its share of the job's time", "", number, longest(same, began, ended) / (ended - began))
        self.add(LIVE, "longest wait, other type", "ms", number, 1e3 * longest(other, began, ended))
        self.add(LIVE, "the same without the job", "ms", number, 1e3 * longest(before, quiet, began))
        self.add(LIVE, "updates", "/s", number, sum(began <= each[0] <= ended for each in same) / (ended - began))

    def run(self):
        self.bench.in_turns("jobs", self.name, {ALONE: self.alone, LIVE: self.live}, slow=(ALONE,))
        if self.commits:  # over all runs, since a median would hide a failure
            self.add(LIVE, "jobs", "", 0, len(self.commits))
            self.add(LIVE, "failed jobs", "", 0, self.commits.count(0))
            self.add(LIVE, "failed updates", "", 0, sum(self.failures.values()))
        for code, count in self.failures.items():
            self.add(LIVE, code, "", 0, count)


def finish(process):
    output, errors = process.communicate()
    if process.returncode != 0:
        raise measure.Failed(f"{' '.join(process.args)} ended with {process.returncode}: {measure.end_of(errors)}")
    return output


def longest(updates, first, last):
    """Of the updates that overlap the period; if it is too short to have one, of the next."""
    later = [(began, ended) for began, ended, _ in updates if ended >= first] or [updates[-1][:2]]
    return max(ended - began for began, ended in later if began <= max(last, later[0][0]))


def run(bench):
    with open(bench.path("live.json"), "w") as file:
        json.dump({"nodes": {"N": SCHEMA["nodes"]["N"], "Other": SMALL, "Open": SMALL}}, file)
    with open(bench.path("live.csv"), "w") as file:
        file.write("id\n" + "".join(f"{key}\n" for key in range(OTHER_ROWS)))
    with s3_server(bench) as server:
        places = (Directory(bench), server and Bucket(bench, server))
        for place, (name, (rows, *rates)) in zip(places, places_of(bench.sizes).items()):
            for mode in MODES if place else ():
                Case(bench, place, case_of(mode, name, rows), mode, rows, rates).run()
            bench.remove("live", "live dump", f"files {rows} nodes", f"files {rows} other nodes")
