"""Several hosts that share one backup on the suite's S3 server, each behind a fault proxy of its own.

    class Case(MachinesTest):
        def test_x(self):
            a, b = self.machine(lag_seconds=0.1), self.machine(lag_seconds=0.1)
            a.boot()
            token = a.tenant("t", 1, 2)
            b.boot("--standby")
            a.proxy.rule = lambda request: "drop-reply"
            a.kill()
            b.run_host("promote")
"""

import base64
import contextlib
import hashlib
import os
import re
import shutil
import signal

import managed
import sluice
from support.clock import ClockTest
from support.ports import free_port
from support.program import descendants, end_of_orphans, process_state
from support.s3 import S3Test, send, sign, without_aws
from support.s3_proxy import FaultProxy, unwell
from support.waiting import until


def signal_each(pids, number):
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


def await_states(pids, *states):
    """Waits until each process has one of these states, or has exited."""
    until(f"{pids} in {states}", lambda: all(process_state(pid) in ("", "Z", *states) for pid in pids), 0.002)


def print_warnings(machines):
    for number, machine in enumerate(machines):
        lines = machine.read("log").splitlines() if machine.server else []
        warnings = [line for line in lines if "role-changed" in line or not re.search("level=info|event=refused", line)]
        print(f"machine {number}:", *warnings[-12:], sep="\n")


class Machine(managed.ManagedTest):
    """One host with its own directory, sockets and port. Use command(), not done(), which waits for all hosts."""

    __eq__, __hash__ = object.__eq__, object.__hash__  # test cases are equal by name

    def __init__(self, test, backup, host):
        super().__init__()
        self.program, self.shapes, self.leaks = test.program, test.shapes, test.leaks
        self.addCleanup = test.addCleanup
        self.make_clock = lambda: test.clock
        self.setUp()
        self.proxy = FaultProxy(test.server)
        self.addCleanup(self.proxy.close)
        self.environment = {
            **without_aws(self.environment),
            **self.proxy.environment,
            "SLUICE_CACHE_DIR": self.path("cache"),
            # No heartbeats unless "heartbeat_seconds" asks for them, so that a test decides when requests are sent.
            "SLUICE_TEST_HEARTBEAT_MS": os.environ.get("SLUICE_TEST_HEARTBEAT_MS", "0"),
            "SLUICE_TEST_SCRUB_REQUESTS": "0",  # tests count requests, and damage copies on purpose
        }
        self.configure_api(host={"directory": "tenants", "http": self.http_path, "backup": backup, **host})
        self.operator = sluice.Operator(f"http://127.0.0.1:{self.port}", token="operator")

    def boot(self, *flags, failpoint=""):
        self.serve(*flags, env={"SLUICE_FAILPOINT": failpoint})

    def run_host(self, *words, **options):
        """Runs `sluice host WORDS` with this machine's configuration."""
        return self.command("host", *words, "--config", "c.json", "--json", **options)

    def freeze(self):
        """Stops the host with all its descendants, and returns their ids."""
        stopped = set()
        while found := {self.server.pid, *descendants(self.server.pid)} - stopped:
            signal_each(found, signal.SIGSTOP)
            await_states(found, "T", "D")
            stopped |= found
        return stopped

    def cut(self):
        """Cuts the machine off from the store, until `proxy.rule` is set again."""
        self.proxy.rule = lambda request: (403, "AccessDenied")

    def use_unwell_store(self, dice):
        """From now on some requests fail or stall. Call it before boot(), for the default limit on stalls."""
        choose, self.injected = unwell(dice), []  # one fault or None for each request

        def inject(request):
            self.injected.append(fault := choose(request))
            return fault

        self.proxy.background = inject
        del self.environment["SLUICE_S3_STALL_SECONDS"]

    def await_role(self, role):
        self.until(f"its role is {role}", lambda: self.status()["role"] == role)

    def wake(self):
        signal_each([*descendants(self.server.pid), self.server.pid], signal.SIGCONT)

    def image_to(self, other):
        """Gives `other` this machine's directory as of one instant, and leaves a running host frozen."""
        if self.server and self.server.poll() is None:
            self.freeze()
        shutil.copytree(self.path("tenants"), other.path("tenants"))

    def kill(self):
        """Kills the host and its descendants at one instant. The files stay."""
        pids = self.freeze()
        signal_each(pids, signal.SIGKILL)
        await_states(pids)
        self.reap(-signal.SIGKILL)

    def end(self, signal_number=signal.SIGTERM, code=0):
        self.server.send_signal(signal_number)
        self.reap(code)

    def reap(self, code):
        self.assertEqual(self.finish(self.server).code, code, self.read("log"))
        self.assertNotRegex(self.read("log"), "Sanitizer|runtime error:|assertion failed")

    def leave_nobody(self):
        if self.server and self.server.poll() is None:
            self.kill()


class MachinesTest(S3Test, ClockTest):
    def setUp(self):
        super().setUp()
        self.addCleanup(lambda: self.assertEqual(end_of_orphans(), []))

    def lock_objects(self) -> None:
        """Replaces the test's bucket with one that retains each version for a day."""
        self.bucket += "-locked"
        body = (
            b"<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>"
            b"<Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>"
        )
        for query, content in ("", b""), ("?object-lock=", body):
            headers = {
                "host": f"127.0.0.1:{self.server.port}",
                "x-amz-bucket-object-lock-enabled": "true",
                "content-md5": base64.b64encode(hashlib.md5(content).digest()).decode(),
            }
            target = f"/{self.bucket}{query}"
            self.assertEqual(send(self.server.port, "PUT", target, sign("PUT", target, headers), content)[0], 200)

    def machine(self, host=None, **backup):
        """A configured host that does not run yet. `backup` and `host` are members of its configuration.

        It makes backups only on request, unless `every_seconds` is given, or is None for the default.
        """
        if backup.setdefault("every_seconds", 0) is None:
            del backup["every_seconds"]
        return Machine(self, {"destination": self.url("backup"), **backup}, host or {})

    def peers(self, count, bolt=None, host=None, **backup):
        """Machines that serve Bolt at their `bolt_port`, and name each other in their routing tables."""
        ports, machines = [free_port() for _ in range(count)], []
        addresses = [f"127.0.0.1:{port}" for port in ports]
        for port, own in zip(ports, addresses):
            settings = {"listen": own, "advertise": own, "peers": addresses, **(bolt or {})}
            given = {name: value for name, value in settings.items() if value is not None}
            machines.append(self.machine({"bolt": given, **(host or {})}, **backup))
            machines[-1].bolt_port = port
        return machines
