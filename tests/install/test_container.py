"""The image, tried as a new user would: the manual's docker commands are carried out by buildah, in a chroot.

A chroot shares this machine's network, so each server gets 127.0.0.1 and free ports in place of -p, and the image's own
address is never bound. Each container gets its own process ids, as under Docker, so a new one repeats those of the
last. The base and the layers stay in build/container for the next run.
"""

import argparse
import contextlib
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import neo4j
from support.ports import free_port
from support.program import SANITIZED, TIMEOUT, ProgramTest, descendants, main

if not os.environ.get("SLUICE_LONG") or SANITIZED:
    print("skipped: slow")
    sys.exit(77)
if subprocess.run(["unshare", "--mount", "--pid", "--fork", "true"], check=False).returncode != 0:
    print("skipped: needs root and mounts")
    sys.exit(77)

ROOT = Path(os.environ["SLUICE_SOURCE_DIR"])
CACHE = (ROOT / "build/container").resolve()
BUILDAH = ("buildah", "--root", str(CACHE / "storage"), "--runroot", str(CACHE / "run"), "--storage-driver", "vfs")
OWN_PROCESS_IDS = ("unshare", "--pid", "--fork", "--mount-proc")
AUTHORITIES = "/etc/ssl/certs/ca-certificates.crt"
MANUAL = (ROOT / "docs/start/container.md").read_text(encoding="utf-8")
(BUILD, SERVE, PASSWORD), (IMPORT, QUERY), (STOP, REMOVE, SERVE_AGAIN), (BACKUP,) = (
    block.splitlines() for block in re.findall(r"(?ms)^```sh\n(.*?)^```$", MANUAL))


def buildah(*words: str) -> str:
    return subprocess.run([*BUILDAH, *words], cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


def make_base() -> None:
    """Debian 12, which trusts the authorities that this machine trusts, since a mirror of packages may need them."""
    if "localhost/base" in buildah("images", "--format", "{{.Name}}").split():
        return
    container = buildah("from", "scratch")
    root = buildah("mount", container)
    subprocess.run(["unshare", "--mount", "debootstrap", "--variant=minbase", "bookworm", root],
                   stdout=subprocess.DEVNULL, check=True)
    subprocess.run(["chroot", root, "apt-get", "clean"], check=True)
    shutil.copytree("/usr/local/share/ca-certificates", f"{root}/usr/local/share/ca-certificates", dirs_exist_ok=True)
    buildah("config", "--env", f"PIP_CERT={AUTHORITIES}", "--env", f"NODE_EXTRA_CA_CERTS={AUTHORITIES}",
            "--env", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", container)
    buildah("commit", "--quiet", "--rm", "--format", "docker", container, "localhost/base")


def build_image() -> None:
    build = (*BUILDAH, "build", "--isolation", "chroot", "--format", "docker", "--layers", "--pull-never",
             "--build-arg", "BASE=localhost/base")
    # The stage's tag keeps its layers from the pruning.
    subprocess.run([*build, "--target", "build", "-t", "stage", "."], cwd=ROOT, check=True)
    subprocess.run([*build, *BUILD.removeprefix("docker build ").split()], cwd=ROOT, check=True)
    buildah("rmi", "--prune")


def parse_run(words: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser("docker run")
    for flag in "-d", "--rm":
        parser.add_argument(flag, action="store_true")
    for flag in "-v", "-p", "-e":
        parser.add_argument(flag, action="append", default=[])
    for name in "--name", "--user", "image":
        parser.add_argument(name)
    parser.add_argument("arguments", nargs=argparse.REMAINDER)
    return parser.parse_args(words)


@dataclass
class Container:
    id: str
    run: list[str]  # the words that run a command in it
    process: subprocess.Popen[str]


class Image(ProgramTest):
    config: dict[str, Any]

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        buildah("rm", "--all")  # of a run that was interrupted
        make_base()
        build_image()
        cls.config = json.loads(buildah("inspect", "--type", "image", "sluice"))["Docker"]["config"]

    def setUp(self) -> None:
        super().setUp()
        self.containers: dict[str, Container] = {}
        self.ports = {"SLUICE_BOLT_PORT": free_port(), "SLUICE_HTTP_PORT": free_port()}
        self.variables = ["SLUICE_LISTEN=127.0.0.1", *(f"{name}={port}" for name, port in self.ports.items())]
        self.namespace: list[str] = []
        self.addCleanup(buildah, "rm", "--all")

    # ---- docker's commands ----

    def mount_of(self, container: str, volume: str) -> str:
        """Docker fills a new named volume from the image, with the directory's owner."""
        source, target = volume.split(":")[:2]
        if source.startswith("/"):
            return volume
        if not os.path.exists(self.path(source)):
            subprocess.run(["cp", "-a", buildah("mount", container) + target, self.path(source)], check=True)
        return self.path(volume)

    def start_container(self, given: argparse.Namespace) -> Container:
        for published in given.p:
            address, _, port = published.split(":")
            self.assertEqual(address, "127.0.0.1")
            self.assertIn(port + "/tcp", self.config["ExposedPorts"])
        name = buildah("from", "--pull-never", given.image)
        # Under Docker, -v replaces the image's own volume. Buildah 1.28 may prefer the image's, so that is removed.
        if any(volume.split(":")[1] == "/data" for volume in given.v):
            self.assertIn("/data", self.config["Volumes"])
            buildah("config", "--volume", "/data-", name)
        user = ["--user", given.user] if given.user else []
        run = [*self.namespace, *BUILDAH, "run", "--isolation", "chroot", *user,
               *(f"--env={variable}" for variable in self.variables + given.e),
               *(f"--volume={self.mount_of(name, volume)}" for volume in given.v), name, "--"]
        process = subprocess.Popen([*OWN_PROCESS_IDS, *run, *self.config["Entrypoint"], *given.arguments],
                                   stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                   text=True)
        container = Container(name, run, process)
        self.addCleanup(self.kill, container)
        return container

    def processes_of(self, container: Container) -> list[int]:
        """Its first process, and then that one's descendants."""
        (first,) = (pid for pid in descendants(container.process.pid)
                    if Path(f"/proc/{pid}/comm").read_text() == "tini\n")
        return [first, *descendants(first)]

    def kill(self, container: Container) -> None:
        """As the kernel does when a container's first process is killed."""
        if container.process.poll() is None:
            for pid in self.processes_of(container):
                with contextlib.suppress(ProcessLookupError):  # it has died with its parent
                    os.kill(pid, signal.SIGKILL)
            container.process.communicate(timeout=TIMEOUT)

    def is_healthy(self, container: Container) -> bool:
        kind, *check = self.config["Healthcheck"]["Test"]
        self.assertEqual(kind, "CMD")
        checked = subprocess.run([*container.run, *check], capture_output=True, timeout=TIMEOUT, check=False)
        return checked.returncode == 0

    def await_health(self, container: Container) -> None:
        deadline = time.monotonic() + TIMEOUT
        while not self.is_healthy(container):
            if container.process.poll() is not None:
                self.fail(container.process.communicate()[0])
            self.assertLess(time.monotonic(), deadline)

    def output_of(self, container: Container, code: int = 0) -> str:
        output = container.process.communicate(timeout=TIMEOUT)[0]
        self.assertEqual(container.process.returncode, code, output)
        return output

    def docker(self, line: str, code: int = 0) -> str:
        """Returns what the command prints; for `stop`, the container's log."""
        _, verb, *words = (word.replace("$PWD", str(ROOT)) for word in shlex.split(line))
        if verb == "run":
            given = parse_run(words)
            container = self.start_container(given)
            if not given.d:
                return self.output_of(container, code)
            self.containers[given.name] = container
            self.await_health(container)
            return ""
        container = self.containers[words[0]]
        if verb == "exec":
            return subprocess.check_output([*container.run, *words[1:]], text=True, timeout=TIMEOUT)
        if verb == "stop":
            os.kill(self.processes_of(container)[0], signal.SIGTERM)
            return self.output_of(container)
        self.assertEqual(verb, "rm")
        return buildah("rm", self.containers.pop(words[0]).id)

    def driver(self, password: str) -> Any:
        driver = neo4j.GraphDatabase.driver(f"neo4j://127.0.0.1:{self.ports['SLUICE_BOLT_PORT']}",
                                            auth=("neo4j", password), telemetry_disabled=True)
        self.addCleanup(driver.close)
        return driver

    # ---- the tests ----

    def test_the_graph_survives_a_stop_a_kill_and_new_containers(self) -> None:
        self.docker(SERVE)
        password = self.docker(PASSWORD).strip()
        stored = os.stat(self.path("sluice-data/password"))
        self.assertEqual((stored.st_mode & 0o7777, stored.st_uid), (0o600, 10001))
        for pid in self.processes_of(self.containers["db"]):
            self.assertRegex(Path(f"/proc/{pid}/status").read_text(), r"\nUid:(\t10001){4}\n")
            self.assertNotIn(password, Path(f"/proc/{pid}/cmdline").read_text())
        self.assertIn("Person: 300 rows", self.docker(IMPORT))
        self.assertIn("Radia Lamport", self.docker(QUERY))
        explained = self.driver(password).execute_query("EXPLAIN MATCH (n) RETURN n")
        self.assertEqual((explained.keys, explained.records), (["n"], []))
        self.assertEqual(explained.summary.server.agent, "Neo4j/5.26.0")
        self.assertNotIn(password, self.docker(STOP))  # with the driver still connected
        self.assertFalse(self.is_healthy(self.containers["db"]))
        self.docker(REMOVE)

        self.docker(SERVE_AGAIN)
        driver = self.driver(password)
        for number in range(50):
            driver.execute_query("CREATE (:Note {number: $number})", number=number)
        with driver.session() as session:
            unfinished = session.begin_transaction()
            unfinished.run("CREATE (:Note {number: -1})").consume()
            self.kill(self.containers["db"])
            self.assertRaises(neo4j.exceptions.DriverError, unfinished.commit)
        self.docker(REMOVE)

        self.docker(SERVE_AGAIN)
        notes = self.driver(password).execute_query("MATCH (n:Note) RETURN n.number ORDER BY n.number").records
        self.assertEqual([note[0] for note in notes], list(range(50)))
        self.assertIn("Radia Lamport", self.docker(QUERY))
        self.docker("docker exec db sluice verify graph")
        restore = "tar -x -C /var/tmp && sluice verify /var/tmp/graph"
        backup = BACKUP.removeprefix("docker exec db ").removesuffix(" >graph.tar")
        self.docker(f"docker exec db sh -c '{backup} | {restore}'")

    def test_own_password_user_directory_and_flags(self) -> None:
        data = self.path("data")
        os.mkdir(data)
        os.chown(data, 1234, 1234)
        self.docker(f"docker run -d --name db --user 1234 -e SLUICE_TOKEN=mine -v {data}:/data sluice --neo4j-ids")
        (record,) = self.driver("mine").execute_query("CREATE (n:A) RETURN left(elementId(n), 2)").records
        self.assertEqual(record[0], "4:")
        self.assertEqual(os.listdir(data), ["graph"])

    def test_the_image_has_what_is_loaded_on_first_use(self) -> None:
        self.docker(SERVE)
        self.docker(IMPORT)
        driver = self.driver(self.docker(PASSWORD).strip())
        driver.execute_query("CREATE FULLTEXT INDEX names FOR (p:Person) ON EACH [p.name]")
        self.assertTrue(driver.execute_query("CALL db.index.fulltext.queryNodes('names', 'lamport')").records)
        statement = "RETURN toUpper('é'), datetime('2026-07-01T12:00[Europe/Paris]').offset"
        (record,) = driver.execute_query(statement).records
        self.assertEqual(record.values(), ["É", "+02:00"])
        self.assertIn("300", self.docker("docker exec db sluice sql graph 'SELECT count(*) FROM Person'"))
        explorer = f"http://127.0.0.1:{self.ports['SLUICE_HTTP_PORT']}/v1/ui/cytoscape.min.js"
        subprocess.run(["curl", "-fsS", "--noproxy", "*", "-o", os.devnull, explorer], check=True)

    def test_a_volume_that_cannot_hold_a_graph_names_a_remedy(self) -> None:
        of_root = self.path("of-root")
        os.mkdir(of_root)
        run = f"docker run -v {of_root}:/data sluice"
        self.assertRegex(self.docker(run, 2), r"\(PERMISSION\)\nhint: .*named volume.*--user")
        self.assertRegex(self.docker("docker run -v sluice-data:/data:ro sluice", 7),
                         r"read-only.*\nhint: .*volume's options")
        self.namespace = ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs tmpfs "$0" && exec "$@"', of_root]
        self.assertRegex(self.docker(run, 7), r"tmpfs.*\nhint: .*named volume")


if __name__ == "__main__":
    main()
