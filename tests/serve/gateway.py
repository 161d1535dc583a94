"""A host with the HTTP API on a free loopback port, and tokens named GRAPH-ROLE."""

import hashlib
import http.client
import json
import os
import re
import signal
import socket
import subprocess
import urllib.parse
from pathlib import Path

from serving import ServeTest
from support.ports import free_port
from support.program import TIMEOUT, process_state

ROOT = Path(__file__).resolve().parents[2]
ROLES = ("read", "write", "admin")
CSV = {"Content-Type": "text/csv"}
ARROW = "application/vnd.apache.arrow.stream"


def entry(secret, role):
    return {"name": secret, "role": role, "sha256": hashlib.sha256(secret.encode()).hexdigest()}


def rows(first, count):
    return "id,v\n" + "".join("%d,value %d\n" % (key, key) for key in range(first, first + count))


class Reply:
    def __init__(self, response):
        self.status, self.headers, self.body = response.status, response.headers, response.read()

    @property
    def document(self):
        return json.loads(self.body)

    @property
    def lines(self):
        return [json.loads(line) for line in self.body.splitlines()]

    @property
    def outcome(self):
        return self.status, self.document["error"]["code"]


class ApiTest(ServeTest):
    def setUp(self):
        super().setUp()
        self.port = free_port()
        self.environment.pop("SLUICE_TOKEN", None)
        self.environment["no_proxy"] = "*"

    def url(self, graph="G", scheme="http"):
        return "%s://127.0.0.1:%d/v1/graphs/%s" % (scheme, self.port, graph)

    def configure_api(self, *names, roles=ROLES, host=None, **api):
        graphs = [{"path": name, "tokens": [entry("%s-%s" % (name, role), role) for role in roles]} for name in names]
        api = {"listen": "127.0.0.1:%d" % self.port, "tokens": [entry("operator", "operator")], **api}
        self.configure(*graphs, api=api, **(host or {}))

    def host(self, *names, env=None, **api):
        self.graphs(*names)
        self.configure_api(*names, **api)
        self.serve(env=env)

    def certify(self):
        """The settings for TLS, with a new self-signed cert.pem."""
        words = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test -keyout key.pem"
        words += " -addext subjectAltName=IP:127.0.0.1 -out cert.pem"
        subprocess.run(["openssl", *words.split()], cwd=self.folder, check=True, capture_output=True)
        return {"certificate": "cert.pem", "key": "key.pem"}

    def start_nginx(self):
        """With the manual's block, on loopback."""
        port = free_port()
        self.certify()
        block = re.search(r"```nginx\n(.*?)```", (ROOT / "docs/guides/hosting.md").read_text(), re.S)[1]
        for old, new in (("443", f"127.0.0.1:{port}"), ("8080", str(self.port)), ("/etc/ssl/sluice", self.folder)):
            self.assertIn(old, block)
            block = block.replace(old, new, 1 if old.isdigit() else 2)
        paths = "".join(f"{kind}_temp_path {kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        self.write("nginx.conf", f"daemon off; master_process off; user root; pid nginx.pid; events {{}}\n"
                                 f"http {{ access_log off; {paths}\n{block} }}")
        nginx = subprocess.Popen([ROOT / "build/nginx/usr/sbin/nginx", "-p", self.folder, "-c", "nginx.conf"])
        self.addCleanup(lambda: (nginx.kill(), nginx.wait()))

        def listens():
            self.assertIsNone(nginx.poll())
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0

        self.until("nginx listens", listens)
        return port

    def reload(self):
        before = self.read("log").count("event=reloaded")
        self.server.send_signal(signal.SIGHUP)
        self.until("reloaded", lambda: self.read("log").count("event=reloaded") > before)

    def gateway(self):
        """The process id of the newest gateway."""
        return int(re.findall(r"event=api-serving pid=(\d+)", self.read("log"))[-1])

    def await_exit(self, pid):
        self.until("the process exits", lambda: process_state(pid) in ("", "Z"))

    def open_files(self):
        return len(os.listdir("/proc/%d/fd" % self.gateway()))

    def http(self):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=TIMEOUT)
        self.addCleanup(connection.close)
        return connection

    def send(self, verb, route, body=None, headers=None, token="G-admin", graph="G", connection=None, **query):
        """Sends a request and returns its connection."""
        connection = connection or self.http()
        path = route if route.startswith("/") else "/v1/graphs/%s/%s" % (graph, route)
        path += "?" + urllib.parse.urlencode(query, doseq=True) if query else ""
        headers = {**({"Authorization": "Bearer " + token} if token else {}), **(headers or {})}
        connection.request(verb, path, body.encode() if isinstance(body, str) else body, headers)
        return connection

    def ask(self, *arguments, **options):
        connection = self.send(*arguments, **options)
        reply = Reply(connection.getresponse())
        if "connection" not in options:
            connection.close()
        return reply

    def ok(self, *arguments, **options):
        reply = self.ask(*arguments, **options)
        self.assertEqual(reply.status, 200, reply.body)
        return reply

    def count(self, **options):
        return self.ok("GET", "count", **options).document["P"]
