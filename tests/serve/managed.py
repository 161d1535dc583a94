"""A host with a directory and the HTTP API, and its operator."""

import json
import os

import support.package  # noqa: F401
import sluice
from documents import read_document
from gateway import ApiTest
from serving import SCHEMA, insert


class ManagedTest(ApiTest):
    def read(self, name):
        return read_document(self.path(name)) if str(name).endswith(".json") else super().read(name)

    def manage(self, *listed, failpoint="", env=None, **host):
        self.configure_api(*listed, host={"directory": "tenants", "http": self.http_path, **host})
        self.restart(failpoint, env)

    def restart(self, failpoint="", env=None):
        self.serve(env={"SLUICE_FAILPOINT": failpoint, **(env or {})})
        self.operator = sluice.Operator("http://127.0.0.1:%d" % self.port, token="operator")

    def tenant(self, name, *keys, **settings):
        """Creates a graph with these rows, and returns an admin's token."""
        self.operator.create(name, SCHEMA, **settings)
        token = self.operator.grant(name, "app", role="admin")["token"]
        if keys:
            self.ok("POST", "mutate", insert(*keys), graph=name, token=token)
        return token

    def ids(self, name, token, **query):
        return sorted(row["id"] for row in self.ok("GET", "scan", graph=name, token=token, type="P", **query).lines)

    def accepts(self, name, token):
        status = self.ask("GET", "jobs", graph=name, token=token).status
        self.assertIn(status, (200, 401))
        return status == 200

    def names(self):
        return sorted(graph["graph"] for graph in self.operator.graphs())

    def files(self, directory="tenants"):
        """The suffixes of what the directory holds of graphs."""
        return sorted(name[36:].split("-")[0] for name in os.listdir(self.path(directory)) if len(name) >= 36)

    def entry(self, name):
        return json.loads(self.read("tenants/%s.json" % self.operator.show(name)["entry"]))

    def fails(self, code, function, *arguments, **options):
        with self.assertRaises(sluice.SluiceError) as caught:
            function(*arguments, **options)
        self.assertEqual(caught.exception.code, code, caught.exception)
        return caught.exception

    def command(self, *words, code=0, **options):
        """Runs the command while the host does."""
        result = self.say(self.start(*words, **options))
        self.assertEqual(result.code, code, (words, result.err))
        return result
