"""gc in a versioned bucket frees old versions, or reports that it cannot. Ceph cannot commit in such a bucket."""

import re
import sys
import xml.etree.ElementTree as ElementTree

from s3.graphs import GraphTest, insert
from support.program import main
from support.s3 import ON_CEPH, sign


class Versioned(GraphTest):
    def set_versioning(self, state):
        body = f"<VersioningConfiguration><Status>{state}</Status></VersioningConfiguration>"
        self.server.checked("PUT", f"/{self.bucket}?versioning=", body.encode())


class WithoutConditions(Versioned):
    def test_a_server_that_matches_no_etag_in_a_versioned_bucket_takes_no_write(self):
        self.done("mutate", self.graph, self.records(insert(1)))
        self.set_versioning("Enabled")
        refusal = self.refused(7, "init", self.url("h"), "--open", "--json").error
        self.assertEqual(refusal["code"], "UNSUPPORTED_FILESYSTEM")
        self.assertIs(self.refused(1, "load", self.graph, self.people(5, 1), "--json").error["committed"], False)
        self.assertEqual(self.ids(), [1])


class Versions(Versioned):
    def old_versions(self):
        """The keys of noncurrent versions and of delete markers."""
        page = ElementTree.fromstring(self.server.checked("GET", f"/{self.bucket}?versions="))
        old = [item for item in page.iterfind("{*}Version") if item.findtext("{*}IsLatest") == "false"]
        return sorted(item.findtext("{*}Key") for item in old + page.findall("{*}DeleteMarker"))

    def make_garbage(self):
        self.load(self.people(0, 2000), graph=self.graph)
        self.done("load", self.graph, self.people(5000, 2000), "--mode", "overwrite")
        self.done("mutate", self.graph, self.records(insert(1)))

    def gc(self, *words):
        return self.done("gc", self.graph, "--keep", "1", "--json", *words).lines[-1]

    def test_only_current_objects_and_foreign_versions_remain(self):
        def small_pages(request):
            if request.target.endswith("&versions="):
                request.target = request.target.replace("&prefix=", "&max-keys=3&prefix=")
                request.headers = sign("GET", request.target, request.headers)

        self.set_versioning("Enabled")
        self.graph = self.url("a b+c")
        self.init({"nodes": {"P": {"key": "id", "properties": {"id": "int64", "name": "string?"}}}}, self.graph)
        for key in ("a b+c/notes", "a b+c2/ROOT") * 2:
            self.server.put(self.bucket, key, b"x")
        self.make_garbage()
        before = self.old_versions()
        self.assertEqual(self.gc("--dry-run")["versions"], before.count("a b+c/ROOT"))
        self.assertEqual(self.old_versions(), before)
        self.use_proxy(small_pages)
        report = self.gc()
        self.assertEqual((report["versions_kept"], report["versions_unlisted"]), (0, False))
        self.assertGreaterEqual(report["versions"], before.count("a b+c/ROOT") + report["files"])
        self.assertEqual(
            [key for key in self.old_versions() if not key.endswith("CLAIM")], ["a b+c/notes", "a b+c2/ROOT"]
        )
        self.assertEqual(self.ids(), [1, *range(5000, 7000)])

    def test_refusals_are_reported_and_no_deleted_object_reappears(self):
        self.assertNotIn("versions", self.gc())
        self.set_versioning("Enabled")
        self.make_garbage()
        proxy = self.use_proxy(lambda request: (403, "AccessDenied") if "&versions=" in request.target else None)
        self.assertIn("s3:ListBucketVersions", self.done("gc", self.graph, "--keep", "1").out)
        current = self.objects()
        locked = re.compile(r"/tables/.*versionId=")
        proxy.rule = lambda request: (403, "AccessDenied") if locked.search(request.target) else None
        self.assertIn("s3:DeleteObjectVersion", self.done("gc", self.graph).out)
        self.assertEqual(self.objects(), current)
        # ROOT's version from before versioning stays: a commit in a suspended bucket would take its id.
        proxy.rule = None
        self.assertEqual(self.gc()["versions_kept"], 1)
        self.assertEqual((self.old_versions(), self.objects()), (["g/ROOT"], current))
        self.done("mutate", self.graph, self.records(insert(2)))
        self.set_versioning("Suspended")
        self.done("mutate", self.graph, self.records(insert(3)))
        self.assertEqual(self.gc()["versions_kept"], 0)
        self.assertEqual((self.old_versions(), self.ids()[:4]), ([], [1, 2, 3, 5000]))


if __name__ == "__main__":
    sys.argv[1:] = sys.argv[1:] or ["WithoutConditions" if ON_CEPH else "Versions"]
    main()
