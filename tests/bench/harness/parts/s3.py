"""A graph on MinIO (else Ceph) on loopback, beside the same graph in a directory, a bare upload, and Lance."""

import glob
import os
import shutil
import subprocess
import sys

from harness import measure
from harness.bench import ROOT, SOURCES

sys.path.insert(0, os.path.join(ROOT, "tests"))
from support import s3, s3_proxy  # noqa: E402

WORKERS = ("--workers", "2")
COLUMN = "weight"
PLAIN_BYTES = """
import sys, pyarrow
print(sum(batch.nbytes for batch in pyarrow.ipc.open_stream(sys.stdin.buffer)))
"""


class Part:
    def __init__(self, bench, server):
        self.bench, self.server, self.graph = bench, server, bench.sizes.graphs[0]
        self.bucket = server.make_bucket()
        self.url, self.lance_url = f"s3://{self.bucket}/sluice", f"s3://{self.bucket}/lance"
        self.with_lance = "pylance" in bench.peers
        self.variables = {**server.environment, "SLUICE_CACHE_DIR": bench.path("s3 cache")}

    def sluice(self, *words, **variables):
        return self.bench.run(self.bench.program, *words, env={**self.variables, **variables})

    def lance(self, work, *words, **variables):
        """Its own time, without Python's start."""
        program = os.path.join(SOURCES, "peers/lance_s3_peer.py")
        ran = self.bench.run(
            self.bench.python, program, work, self.lance_url, *words, env={**self.variables, **variables}
        )
        return ran.measures()["wall"][1]

    def clear(self, prefix):
        for key in self.server.sizes(self.bucket, prefix + "/"):
            self.server.delete(self.bucket, key)

    def timed(self, work, subjects, slow=False):
        """`subjects`: functions that return seconds. Slow ones have three runs at most."""
        case = "%s of %s" % (work, self.graph[0])

        def keep(name):
            return lambda run: self.bench.results.add("s3", case, name, "wall", "s", run, subjects[name]())

        kept = {name: keep(name) for name in subjects if self.with_lance or "lance" not in name}
        self.bench.in_turns("s3", case, kept, runs=min(self.bench.runs, 3) if slow else None)
        return case

    def local_files(self):
        return glob.glob(glob.escape(self.bench.path("s3 local")) + "/tables/*/*/*")

    def load(self):
        bench, (nodes, edges) = self.bench, self.bench.files(*self.graph)

        def local():
            os.sync()
            return bench.load_sluice(self.graph, "s3 local", *WORKERS).wall

        def upload():
            self.clear("bare")
            words = ["curl", "-fsS", "--noproxy", "*", "--parallel", "--parallel-immediate", "--parallel-max", "4"]
            words += ["--aws-sigv4", f"aws:amz:{s3.REGION}:s3", "--user", f"{s3.KEY_ID}:{s3.SECRET}"]
            words += ["-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]
            for number, path in enumerate(self.local_files()):
                words += ["-T", path, f"{self.server.endpoint}/{self.bucket}/bare/{number}"]
            os.sync()
            return bench.run(*words).wall

        def remote():
            self.clear("sluice")
            bench.remove("s3 cache")
            self.sluice("init", self.url, "--schema", bench.path("schema.json"))
            os.sync()
            return self.sluice("load", self.url, "N=" + nodes, "E=" + edges, *WORKERS).wall

        def lance():
            self.clear("lance")
            os.sync()
            return self.lance("load", nodes, edges)

        subjects = {"sluice, local": local, "bare upload": upload, "sluice": remote, "lance": lance}
        case = self.timed("load", subjects, slow=True)
        terms = (bench.results.values("s3", case, name, "wall") for name in ("sluice, local", "bare upload"))
        for run, walls in enumerate(zip(*terms)):
            bench.results.add("s3", case, "local load + bare upload", "wall", "s", run, sum(walls))

    def scan(self, graph, *more, **variables):
        words = [self.bench.program, "scan", graph, "E", "--format", "arrow", *more]
        return measure.milliseconds_of(words, {**self.variables, **variables}) / 1e3

    def scans(self):
        def cold():
            self.bench.remove("s3 cache")
            return self.scan(self.url)

        self.timed("cold scan", {"sluice": cold, "lance": lambda: self.lance("scan")}, slow=True)
        local = self.bench.path("s3 local")
        self.timed("warm scan", {"sluice": lambda: self.scan(self.url), "sluice, local": lambda: self.scan(local)})

    def cold_column(self):
        """The column's stored bytes are those of its Arrow buffers, as in a plain fragment."""
        bench, proxy = self.bench, s3_proxy.FaultProxy(self.server)

        def sluice(**variables):
            bench.remove("s3 cache")
            return self.scan(self.url, "--columns", COLUMN, **variables)

        subjects = {"sluice": sluice, "lance": lambda **variables: self.lance("column", COLUMN, **variables)}
        case = self.timed("cold scan of one column", subjects)
        words = [bench.program, "scan", bench.path("s3 local"), "E", "--columns", COLUMN, "--format", "arrow"]
        with subprocess.Popen(words, stdout=subprocess.PIPE) as scan:
            stored = int(subprocess.check_output([bench.python, "-c", PLAIN_BYTES], stdin=scan.stdout))
        bench.results.add("s3", case, "stored", "bytes", "MB", 0, stored / 1e6)
        try:
            for name in subjects if self.with_lance else ["sluice"]:
                proxy.reply_sizes.clear()
                subjects[name](**proxy.environment)
                bench.results.add("s3", case, name, "bytes", "MB", 0, sum(proxy.reply_sizes) / 1e6)
                bench.results.add("s3", case, name, "requests", "", 0, len(proxy.reply_sizes))
        finally:
            proxy.close()

    def cold_get(self):
        key, proxy = str(self.graph[1] // 2), s3_proxy.FaultProxy(self.server)

        def sluice(**variables):
            self.bench.remove("s3 cache")
            return self.sluice("get", self.url, "N", key, **variables).wall

        subjects = {"sluice": sluice, "lance": lambda **variables: self.lance("get", key, **variables)}
        case = self.timed("cold get", subjects, slow=True)
        try:
            for name in subjects if self.with_lance else ["sluice"]:
                proxy.requests.clear()
                subjects[name](**proxy.environment)
                self.bench.results.add("s3", case, name, "requests", "", 0, len(proxy.requests))
        finally:
            proxy.close()

    def small_cache(self):
        """Once, because optimize leaves nothing to optimize."""
        case = "%s, cache of a quarter" % self.graph[0]
        bound = sum(self.server.sizes(self.bucket, "sluice/").values()) // 4
        for work, wall in (
            ("scan", lambda: self.scan(self.url, SLUICE_CACHE_SIZE=str(bound))),
            ("optimize", lambda: self.sluice("optimize", self.url, *WORKERS, SLUICE_CACHE_SIZE=str(bound)).wall),
        ):
            self.bench.remove("s3 cache")
            self.bench.results.add("s3", case, work, "wall", "s", 0, wall())
            files = glob.glob(glob.escape(self.bench.path("s3 cache")) + "/**", recursive=True)
            kept = sum(os.stat(path).st_blocks * 512 for path in files if os.path.isfile(path))
            self.bench.results.add("s3", case, work, "cache afterwards, of its bound", "", 0, kept / bound)
        self.sluice("verify", self.url)

    def requests(self):
        """Each command starts with an empty cache, unless it is called warm."""
        bench, url, proxy = self.bench, f"s3://{self.bucket}/counted", s3_proxy.FaultProxy(self.server)
        nodes, edges = bench.files(*self.graph)
        commands = {
            "init": ("init", url, "--schema", bench.path("schema.json")),
            "load --index": ("load", url, "N=" + nodes, "E=" + edges, "--index", *WORKERS),
            "count": ("count", url),
            "get": ("get", url, "N", "7"),
            "get, warm": ("get", url, "N", "7"),
            "neighbors": ("neighbors", url, "N", "7"),
            "scan of the edges": ("scan", url, "E", "--where", "weight < -1"),
            "scan of one column": ("scan", url, "E", "--columns", COLUMN, "--where", COLUMN + " < -1"),
            "mutate": ("mutate", url, bench.path("s3 change")),
            "mutate, warm": ("mutate", url, bench.path("s3 change")),
            "branch create": ("branch", "create", url, "b"),
            "optimize": ("optimize", url, *WORKERS),
            "gc": ("gc", url, "--keep", "1"),
        }
        try:
            for name, words in commands.items():
                if not name.endswith("warm"):
                    bench.remove("s3 cache")
                with open(bench.path("s3 change"), "w") as file:
                    file.write('{"op": "update", "node": "N", "key": 7, "set": {"name": "%s"}}\n' % name)
                proxy.requests.clear()
                self.sluice(*words, **proxy.environment)
                kinds = [request.method if request.key else "LIST" for request in proxy.requests]
                kinds += ["swaps" for request in proxy.requests if request.conditional and request.key.endswith("ROOT")]
                for kind in ("GET", "HEAD", "PUT", "LIST", "DELETE", "swaps"):
                    bench.results.add("s3", "requests on " + self.graph[0], name, kind, "", 0, kinds.count(kind))
        finally:
            proxy.close()


def start_server(bench):
    """None if there is none."""
    if not s3.MINIO.exists() and not shutil.which("radosgw"):
        return bench.results.leave_out("an S3 server", "scripts/setup installs one")
    for name in [name for name in os.environ if name.startswith("AWS_")]:  # no program may see the user's account
        del os.environ[name]
    return (s3.Minio if s3.MINIO.exists() else s3.Ceph)(bench.folder)


def run(bench):
    if not (server := start_server(bench)):
        return
    try:
        part = Part(bench, server)
        part.load()
        part.scans()
        part.cold_column()
        part.cold_get()
        part.small_cache()
        part.requests()
    finally:
        server.close()
        bench.remove("s3 cache", "s3 local", "s3 change")
