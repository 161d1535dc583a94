"""s3:// addresses as the inputs of loads and imports, and as the target of an export."""

import gzip
import io
import resource
import socket
import time

import pyarrow
import pyarrow.parquet
from support.clock import Clock
from support.program import main
from support.s3 import SECRET, S3Test, environment

SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64", "city": "string?"}}},
    "edges": {"K": {"from": "P", "to": "P"}},
}


def parquet(**columns):
    file = io.BytesIO()
    pyarrow.parquet.write_table(pyarrow.table(columns), file)
    return file.getvalue()


class Files(S3Test):
    def put(self, objects):
        for key, content in objects.items():
            self.server.put(self.bucket, key, content.encode() if isinstance(content, str) else content)

    def ids(self, graph="G"):
        return sorted(row["id"] for row in self.rows("P", graph))

    def test_objects_prefixes_and_patterns(self):
        self.init(SCHEMA)
        self.put(
            {
                "one file+.csv": "id\n1\n",
                "p/a.csv.gz": gzip.compress(b"id\n2\n"),
                "p/b.jsonl": '{"id": 3}\n',
                "p/city=Oslo/c.parquet": parquet(id=[4]),
                "p/_SUCCESS": "x",
                "p/.hidden/d.csv": "x",
                "p/README.md": "x",
                "p/dir/": "",
                "p2/e.csv": "x",
                "k-1.csv": "from,to\n1,2\n",
                "k-2.csv": "from,to\n3,4\n",
                "k-3.txt": "x",
            }
        )
        words = "P=" + self.url("one file+.csv"), "P=" + self.url("p"), "K=" + self.url("k-*.csv")
        self.assertEqual(self.load(*words, "--workers", "2")["rows"], {"P": 4, "K": 2})
        self.assertEqual(self.done("get", "G", "P", "4", "--json").document["city"], "Oslo")
        self.put({"bad.csv": "id\n5\nx\n", "empty.jsonl": ""})
        self.assertIn(self.url("bad.csv:3"), self.refused(4, "load", "G", "P=" + self.url("bad.csv")).err)
        self.assertEqual(self.load("P=" + self.url("empty.jsonl"))["rows"], {"P": 0})

    def test_each_object_is_read_once_at_every_depth(self):
        self.init(SCHEMA)
        keys = "p.csv", "a/p.csv", "a/city=Oslo/p.csv", "a/p.csv~", ".a/p.csv"
        self.put({f"d/{key}": f"id\n{number}\n" for number, key in enumerate(keys)})
        self.put({"d/a/p.csv.gz": gzip.compress(b"id\n1\n")})
        for paths, skipped in (["d/**/*.csv"], 0), (["**/p.csv"], 0), (["d/**"], 2), (["d", "d/p.csv"], 3):
            said = self.done("load", "G", "--mode", "overwrite", *("P=" + self.url(path) for path in paths)).err
            self.assertEqual({row["id"]: row["city"] for row in self.rows("P")}, {0: None, 1: None, 2: "Oslo"})
            self.assertEqual(said.count("skipped"), skipped, said)

    def test_a_sync_keeps_the_rows_of_a_compressed_namesake(self):
        self.init(SCHEMA)
        rows = b"id\n2\n"
        packed = {"d/p.csv.gz": gzip.compress(rows), "d/p.csv.zst": pyarrow.compress(rows, "zstd", asbytes=True)}
        self.put({"d/p.csv": "id\n1\n", **packed})
        said = self.done("load", "G", "--mode", "sync", "P=" + self.url("d"), "--allow", "files-overlap").err
        self.assertEqual(self.ids(), [1, 2])
        self.assertRegex(said, r"p.csv.gz: read, since it is not a copy(?s:.*)p.csv.zst: skipped, .*p.csv.gz")

    def test_more_objects_than_the_limit_of_open_files(self):
        self.init(SCHEMA)
        self.put({f"p/{i}.csv": f"id\n{i}\n" for i in range(80)})
        limits = 64, resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        self.done(
            "load", "G", "P=" + self.url("p/"), preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, limits)
        )
        self.assertEqual(self.ids(), list(range(80)))

    def test_import_downloads_once_and_its_plan_names_the_objects(self):
        self.put({"d/people.csv": "id,name\n1,a\n2,b\n", "d/knows.parquet": parquet(source=[1], target=[2])})
        proxy = self.use_proxy()
        rows = self.done("import", "G", self.url("d"), "--json").document["rows"]
        self.assertEqual(sorted(rows.values()), [1, 2])
        self.assertEqual(sum(request.method == "GET" and request.key != "" for request in proxy.requests), 2)
        self.done("import", "H", self.url("d"), "--plan-out", "plan.json")
        self.done("import", "H", "--plan", "plan.json")
        self.assertEqual(self.content("H"), self.content())

    def test_a_large_object_comes_in_ranges_of_one_version(self):
        def replace(request):
            if request.headers.get("range", "bytes=0-").split("-")[0] != "bytes=0":
                self.put({"big.csv": content.replace("x", "y")})

        self.init(SCHEMA)
        content = "id,city\n" + "".join(f"{i},{'x' * 100000}\n" for i in range(170))
        self.put({"big.csv": content})
        proxy = self.use_proxy(replace)
        self.assertIn("changed while it was read", self.refused(4, "load", "G", "P=" + self.url("big.csv")).err)
        cuts = iter(["cut-reply"])
        proxy.rule = lambda request: next(cuts, None) if "range" in request.headers else None
        self.load("P=" + self.url("big.csv"))
        self.assertEqual({row["city"] for row in self.rows("P")}, {"y" * 100000})
        self.assertEqual(self.ids(), list(range(170)))

    def test_errors(self):
        self.init(SCHEMA)
        self.put({"p.csv": "id\n1\n", "empty/_SUCCESS": ""})
        good = "P=" + self.url("p.csv")
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            unreachable = {**environment("http://127.0.0.1:%d" % closed.getsockname()[1]), "AWS_MAX_ATTEMPTS": "1"}
            for code, text, words, variables in (
                (2, "no such object", ["P=" + self.url("p")], {}),
                (2, "no such object", ["P=" + self.url("*.tsv")], {}),
                (2, "no data files", ["P=" + self.url("empty")], {}),
                (8, "bucket does not exist", ["P=s3://no-such-bucket/p.csv"], {}),
                (2, "denied access", [good], {"AWS_SECRET_ACCESS_KEY": SECRET + "x"}),
                (1, "cannot connect", [good], unreachable),
                (2, "must be a local file", [good, "--on-error", "skip", "--rejects", self.url("r")], {}),
                (2, "only the data files", [good, "--plan", self.url("plan.json")], {}),
            ):
                said = self.refused(code, "load", "G", *words, env=variables).err
                self.assertIn(text, said)
                self.assertNotIn(SECRET, said)
        self.assertEqual(self.ids(), [])

    def test_an_export_does_not_abandon_a_slow_upload(self):
        def delay_uploads(request):
            if request.method == "PUT":
                clock.skip(10)
                time.sleep(0.3)  # lets the client check its limit

        self.init(SCHEMA)
        proxy, clock = self.use_proxy(delay_uploads), Clock(self.path("clock"))
        self.environment.update(clock.environment, SLUICE_S3_STALL_SECONDS="")
        self.done("export", "G", self.url("out/"))
        keys = [request.key for request in proxy.requests if request.method == "PUT"]
        self.assertEqual((len(keys), len(set(keys))), (3, 3), keys)  # two tables and the schema

    def test_export_and_load_again(self):
        self.init(SCHEMA)
        self.load("P=" + self.write("p.csv", "id,city\n1,a\n2,\n"), "K=" + self.write("k.csv", "from,to\n1,2\n"))
        for kind in ("csv", "parquet"):
            self.done("export", "G", self.url("out/"), "--format", kind)
            self.init(SCHEMA, kind)
            self.load(*(f"{name}={self.url(f'out/{name}.{kind}')}" for name in "PK"), graph=kind)
            self.assertEqual(self.content(kind), self.content())
        self.done("import", "copy", self.url("out/*.csv"))
        self.assertEqual(self.done("schema", "show", "copy").out, self.done("schema", "show", "G").out)
        self.put({"out/P.csv": "mine"})
        self.assertIn("--force", self.refused(8, "export", "G", self.url("out")).err)
        proxy = self.use_proxy(lambda request: (403, "AccessDenied"))
        self.refused(2, "export", "G", self.url("out"), "--force")
        self.assertEqual(self.server.get(self.bucket, "out/P.csv"), b"mine")
        proxy.rule = None
        self.done("export", "G", self.url("out"), "--force", "--workers", "2")
        self.done("export", "G", "local")
        self.assertEqual(self.server.get(self.bucket, "out/P.csv").decode(), self.read("local/P.csv"))
        self.assertEqual(len(self.server.sizes(self.bucket)), 6)

    def test_an_exports_schema_is_not_skipped_while_the_server_fails(self):
        self.init(SCHEMA)
        self.load("P=" + self.write("p.csv", "id,city\n1,007\n"))
        self.done("export", "G", self.url("out/"))
        proxy = self.use_proxy(lambda request: (503, "SlowDown") if ".schema." in request.key else None)
        words = ("import", "copy", self.url("out/P.csv"), "--json")
        self.assertEqual(self.refused(1, *words, env={"AWS_MAX_ATTEMPTS": "2"}).error["code"], "TIMEOUT")
        proxy.rule = lambda request: (403, "AccessDenied") if ".schema." in request.key else None
        self.done(*words)

    def test_a_delta_table_is_refused(self):
        self.put({"t/_delta_log/0.json": "{}", "t/p=1/a.parquet": "PAR1"})
        self.assertIn("Delta", self.refused(7, "import", "G", self.url("t")).err)


if __name__ == "__main__":
    main()
