"""The API against its OpenAPI document, by schemathesis: no server error, and only documented responses."""

import os
import subprocess
import sys
import unittest

from gateway import ApiTest
from serving import insert
from support.program import TIMEOUT

CHECKS = "not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance,ignored_auth"
# Fixed values, so that requests get past the first checks and end.
CONFIG = """
[parameters]
"path.graph_name" = "G"
"query.follow" = false
%s
"""


class OpenApi(ApiTest):
    def fuzz(self, token, *options, parameters=""):
        self.write("schemathesis.toml", CONFIG % parameters)
        words = [os.path.join(os.path.dirname(sys.executable), "schemathesis"), "run", "--checks", CHECKS, *options]
        words += ["--header", "Authorization: Bearer " + token, "--seed", os.environ.get("SLUICE_SEED", "1")]
        words += ["--generation-database", "none", "--suppress-health-check", "all", "--request-timeout", str(TIMEOUT)]
        words += ["http://127.0.0.1:%d/v1/openapi.json" % self.port]
        ran = subprocess.run(words, cwd=self.folder, env=self.environment, capture_output=True, text=True)
        self.assertEqual(ran.returncode, 0, ran.stdout + ran.stderr)

    def test_generated_requests(self):
        self.host("G")
        self.ok("POST", "mutate", insert(1, 2))
        long = os.environ.get("SLUICE_LONG")
        amount = ("--phases", "coverage,fuzzing" if long else "fuzzing", "--max-examples", "25" if long else "2")
        self.fuzz("G-admin", *amount, parameters='"query.type" = "P"')
        self.assertTrue(any(job["state"] == "done" and job["command"] == "scan" for job in self.jobs()) or long)
        if long:
            self.fuzz("G-admin", *amount)
        self.ok("GET", "verify")
        self.assertNotIn("died", self.read("log"))
        self.end()


if __name__ == "__main__":
    unittest.main()
