"""What the tests of graphs on an object store share."""

import json
import os
import signal

from support.s3 import ON_CEPH, S3Test

SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64", "name": "string?"}}},
    "edges": {"E": {"from": "P", "to": "P", "key": [], "properties": {}}},
}


def writes_root(request):
    return request.method == "PUT" and request.key.endswith("/ROOT")


def is_swap(request):
    """One that can take effect: Ceph refuses the quoted ETag with which a process begins."""
    return writes_root(request) and not (ON_CEPH and request.headers.get("if-match", "").startswith('"'))


def insert(number, name=None):
    return {"op": "insert", "node": "P", "set": {"id": number, "name": name}}


class GraphTest(S3Test):
    """self.graph exists and is empty."""

    def setUp(self):
        super().setUp()
        self.graph = self.url("g")
        self.init(SCHEMA, self.graph)
        self.machines = 0

    def elsewhere(self, **more):
        """The environment of a machine with an empty cache of its own."""
        self.machines += 1
        return {"SLUICE_CACHE_DIR": self.path(f"machine-{self.machines}"), **more}

    def people(self, first, count):
        rows = "".join(f"{n},name {n}\n" for n in range(first, first + count))
        return "P=" + self.write(f"p-{first}.csv", "id,name\n" + rows)

    def links(self, first, count):
        rows = "".join(f"{n},{n + 1}\n" for n in range(first, first + count))
        return "E=" + self.write(f"e-{first}.csv", "from,to\n" + rows)

    def records(self, *records):
        self.machines += 1
        return self.write(f"m-{self.machines}.jsonl", "".join(json.dumps(record) + "\n" for record in records))

    def ids(self, *words, graph=None):
        """As a machine without a cache sees them."""
        scan = self.done("scan", graph or self.graph, "P", "--json", *words, env=self.elsewhere())
        return sorted(row["id"] for row in scan.lines)

    def objects(self, prefix="tables/"):
        return self.server.sizes(self.bucket, "g/" + prefix)

    def stopped_at(self, failpoint, *words, **variables):
        """Starts a command on another machine. Returns a function that lets it go on and gives its result."""
        process = self.start(*words, "--json", env=self.elsewhere(SLUICE_FAILPOINT=failpoint + "=stop", **variables))
        pid = self.stopped_process(process)

        def resume():
            os.kill(pid, signal.SIGCONT)
            return self.finish(process)

        return resume

    def beside(self, *words, **variables):
        """self.done, while another command is still running."""
        result = self.finish(self.start(*words, env=self.elsewhere(**variables)))
        self.assertEqual(result.code, 0, result.out + result.err)
        return result
