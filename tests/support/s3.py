"""S3 servers on loopback, for tests and the benchmark.

    class Case(S3Test):                    # a ProgramTest with one server for the file, and a bucket for each test
        def test_x(self):
            self.done("init", self.url("g"), ...)
            proxy = self.use_proxy(lambda request: "drop-reply" if request.method == "PUT" else None)

The server is MinIO, or Ceph's radosgw if MinIO is not installed or SLUICE_TEST_S3 is "ceph". Every environment made
here names a loopback endpoint and hides the user's own AWS settings.
"""

import atexit
import ctypes
import functools
import hashlib
import hmac
import http.client
import os
import shutil
import subprocess
import tempfile
import time
import uuid
import xml.etree.ElementTree as ElementTree
from pathlib import Path
from urllib.parse import quote

from support.ports import free_port
from support.program import PR_SET_CHILD_SUBREAPER, TIMEOUT, ProgramTest

KEY_ID, SECRET, REGION = "sluicetestkey", "sluicetestsecret", "us-east-1"
MINIO = Path(__file__).resolve().parents[2] / "build/minio/bin/minio"
ON_CEPH = os.environ.get("SLUICE_TEST_S3") == "ceph" or not MINIO.exists()
PR_GET_CHILD_SUBREAPER = 37


def environment(endpoint):
    """The variables that point Sluice, and other S3 clients, at this endpoint alone."""
    return {
        "AWS_ENDPOINT_URL": endpoint,
        "AWS_ENDPOINT_URL_S3": endpoint,
        "AWS_REGION": REGION,
        "AWS_ACCESS_KEY_ID": KEY_ID,
        "AWS_SECRET_ACCESS_KEY": SECRET,
        "AWS_CONFIG_FILE": os.devnull,
        "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
        "AWS_EC2_METADATA_DISABLED": "true",
        "SLUICE_S3_STALL_SECONDS": "60",  # tests hold and count requests, also on a starved machine
    }


def without_aws(variables):
    return {name: value for name, value in variables.items() if not name.startswith("AWS_")}


def sign(method, target, headers):
    """The headers with a Signature Version 4. The target's query is already sorted and encoded."""
    now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    signed = {
        "x-amz-content-sha256": "UNSIGNED-PAYLOAD",
        **{k.lower(): v for k, v in headers.items()},
        "x-amz-date": now,
    }
    signed.pop("authorization", None)
    names, scope = sorted(signed), f"{now[:8]}/{REGION}/s3/aws4_request"
    path, _, query = target.partition("?")
    lines = [method, path, query, *(f"{name}:{signed[name]}" for name in names), "", ";".join(names)]
    digest = hashlib.sha256("\n".join([*lines, signed["x-amz-content-sha256"]]).encode()).hexdigest()
    key = ("AWS4" + SECRET).encode()
    for text in [*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{digest}"]:
        key = hmac.digest(key, text.encode(), "sha256")
    fields = f"Credential={KEY_ID}/{scope}, SignedHeaders={';'.join(names)}, Signature={key.hex()}"
    return {**signed, "authorization": "AWS4-HMAC-SHA256 " + fields}


def send(port, method, target, headers, body):
    """One HTTP request to a loopback port: (status, headers, body)."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT)
    try:
        connection.connect()  # a server that is starting may reset it, and then there is no answer to read
        try:
            connection.request(method, target, body, headers)
        except (BrokenPipeError, ConnectionResetError):
            pass  # the server may have answered before it read the body
        response = connection.getresponse()
        return response.status, response.getheaders(), response.read()
    finally:
        connection.close()


class Daemon:
    """A server process that is killed when the test's process ends, however it ends. It is not our descendant, because
    ProgramTest takes those for processes that the program left behind."""

    KEEPER = 'exec 3<&0; ("$@" 4>&1 >&2 & read -r _ <&3; kill -9 $!; wait) &'

    def __init__(self, command, log, variables=None):
        prctl, reaper = ctypes.CDLL(None).prctl, ctypes.c_int()
        prctl(PR_GET_CHILD_SUBREAPER, ctypes.byref(reaper), 0, 0, 0)
        prctl(PR_SET_CHILD_SUBREAPER, 0, 0, 0, 0)
        with open(log, "ab") as output:
            self.shell = subprocess.Popen(
                ["sh", "-c", self.KEEPER, "sh", *map(str, command)],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=output,
                start_new_session=True,
                env={"PATH": os.environ["PATH"], **(variables or {})},
            )
        self.shell.wait()
        prctl(PR_SET_CHILD_SUBREAPER, reaper.value, 0, 0, 0)

    def kill(self):
        self.shell.stdin.close()
        with self.shell.stdout as lifeline:
            lifeline.read()


class Server:
    """A running server with its data in a new directory below `parent`. kill() and start() restart it."""

    def __init__(self, parent=None):
        parent = parent or os.environ.get("SLUICE_TEST_DIR") or os.environ.get("SLUICE_BUILD_DIR")
        self.folder = Path(tempfile.mkdtemp(prefix="sluice-s3-", dir=parent)).resolve()
        self.log, self.port, self.daemon = self.folder / "log", free_port(), None
        self.endpoint = f"http://127.0.0.1:{self.port}"
        self.environment = environment(self.endpoint)
        atexit.register(self.close)
        self.start()

    def start(self):
        self.daemon = self.launch()
        deadline = time.monotonic() + TIMEOUT
        while time.monotonic() < deadline:
            try:
                if self.request("GET", "/")[0] == 200:
                    return
            except OSError:
                pass
            time.sleep(0.05)
        raise RuntimeError("the S3 server did not start:\n" + self.log.read_text()[-4000:])

    def kill(self):
        if self.daemon:
            self.daemon.kill()
        self.daemon = None

    def close(self):
        self.kill()
        shutil.rmtree(self.folder, ignore_errors=True)

    def request(self, method, target, body=b""):
        return send(self.port, method, target, sign(method, target, {"host": f"127.0.0.1:{self.port}"}), body)

    def checked(self, method, target, body=b""):
        status, _, content = self.request(method, target, body)
        assert status // 100 == 2, (method, target, status, content)
        return content

    def make_bucket(self):
        name = "b" + uuid.uuid4().hex[:12]
        self.checked("PUT", "/" + name)
        return name

    def put(self, bucket, key, content):
        self.checked("PUT", f"/{bucket}/{quote(key)}", content)

    def get(self, bucket, key):
        return self.checked("GET", f"/{bucket}/{quote(key)}")

    def delete(self, bucket, key):
        self.checked("DELETE", f"/{bucket}/{quote(key)}")

    def sizes(self, bucket, prefix=""):
        """{key: size} of the objects whose keys begin with the prefix."""
        found, resume = {}, ""
        while True:
            page = ElementTree.fromstring(
                self.checked("GET", f"/{bucket}?{resume}list-type=2&prefix={quote(prefix, '')}")
            )
            found.update(
                {item.findtext("{*}Key"): int(item.findtext("{*}Size")) for item in page.iterfind("{*}Contents")}
            )
            if page.findtext("{*}IsTruncated") != "true":
                return found
            resume = f"continuation-token={quote(page.findtext('{*}NextContinuationToken'), '')}&"


class Minio(Server):
    def launch(self):
        variables = {
            "MINIO_ROOT_USER": KEY_ID,
            "MINIO_ROOT_PASSWORD": SECRET,
            "MINIO_UPDATE": "off",
            "MINIO_BROWSER": "off",
            "MINIO_CALLHOME_ENABLE": "off",
            "MINIO_API_REQUESTS_MAX": "1000",
            "GOGC": "400",  # its heap is small, so the default collects garbage all the time
            "HOME": str(self.folder),
        }
        command = [MINIO, "server", "--quiet", "--address", f"127.0.0.1:{self.port}", self.folder / "data"]
        return Daemon(command, self.log, variables)


class Ceph(Server):
    """One monitor and one OSD that keeps its data in memory. Only the gateway is killed and restarted."""

    cluster = ()

    def launch(self):
        options = ["--conf", self.folder / "ceph.conf"]
        if not self.cluster:
            self.start_cluster(options)
        return Daemon(["radosgw", "-f", "-n", "client.rgw", "--ms-mon-client-mode=crc", *options], self.log)

    def start_cluster(self, options):
        def run(*command):
            with open(self.log, "ab") as log:
                subprocess.run([*command, *options], stdout=log, stderr=log, check=True, timeout=TIMEOUT)

        folder, cluster_id, osd_id, monitor = (
            self.folder,
            uuid.uuid4(),
            str(uuid.uuid4()),
            f"[v2:127.0.0.1:{free_port()}]",
        )
        settings = {
            "fsid": cluster_id,
            "mon_host": monitor,
            "public_addr": "127.0.0.1",
            "cluster_addr": "127.0.0.1",
            "auth_cluster_required": "none",
            "auth_service_required": "none",
            "auth_client_required": "none",
            "ms_mon_client_mode": "crc",
            "ms_bind_msgr1": "false",
            "run_dir": folder,
            "admin_socket": '""',
            "log_file": self.log,
            "mon_cluster_log_file": self.log,
            "crash_dir": folder,
            "keyring": folder / "keyring",
            "mon_data": folder / "mon",
            "mon_data_avail_crit": 0,
            "osd_data": folder / "osd",
            "rgw_data": folder,
            "osd_objectstore": "memstore",
            "memstore_device_bytes": 8 << 30,
            "osd_crush_chooseleaf_type": 0,
            "osd_pool_default_size": 1,
            "osd_pool_default_pg_num": 1,
            "osd_pool_default_pgp_num": 1,
            "osd_pool_default_pg_autoscale_mode": "off",
            "rgw_rados_pool_pg_num_min": 1,
            "paxos_propose_interval": 0.05,
            "rgw_frontends": f"beast endpoint=127.0.0.1:{self.port}",
            "rgw_thread_pool_size": 32,
        }
        (folder / "ceph.conf").write_text(
            "[global]\n" + "".join(f"{name} = {value}\n" for name, value in settings.items())
        )
        (folder / "osd").mkdir()
        run("monmaptool", "--create", "--fsid", str(cluster_id), "--addv", "a", monitor, folder / "monmap")
        run("ceph-mon", "--mkfs", "-i", "a", "--monmap", folder / "monmap")
        self.cluster = [Daemon(["ceph-mon", "-f", "-i", "a", *options], self.log)]
        run("ceph", "osd", "new", osd_id)
        run("ceph-osd", "--mkfs", "-i", "0", "--osd-uuid", osd_id)
        self.cluster.append(Daemon(["ceph-osd", "-f", "-i", "0", *options], self.log))
        run(
            "radosgw-admin",
            "user",
            "create",
            "--uid",
            "t",
            "--display-name",
            "t",
            "--access-key",
            KEY_ID,
            "--secret-key",
            SECRET,
        )

    def close(self):
        while self.cluster:
            self.cluster.pop().kill()
        super().close()


@functools.cache
def shared_server():
    """The server of this process, started at the first call and stopped at exit."""
    return Ceph() if ON_CEPH else Minio()


class S3Test(ProgramTest):
    def setUp(self):
        super().setUp()
        self.server = shared_server()
        self.bucket = self.server.make_bucket()
        self.environment = {
            **without_aws(self.environment),
            **self.server.environment,
            "SLUICE_CACHE_DIR": self.path("cache"),
        }

    def url(self, key):
        return f"s3://{self.bucket}/{key}"

    def use_proxy(self, rule=None, **options):
        """Sends this test's programs through a new FaultProxy."""
        from support.s3_proxy import FaultProxy

        proxy = FaultProxy(self.server, rule, **options)
        self.addCleanup(proxy.close)
        self.environment.update(proxy.environment)
        return proxy
