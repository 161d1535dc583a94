"""Probes for what this machine permits, independent of the tests, so that a broken test cannot excuse its own skip."""

import ctypes
import os
import pathlib
import struct
import subprocess
import sys
import tempfile
from collections.abc import Callable

SYS_LANDLOCK_CREATE_RULESET = 444
NOBODY = 65534


def succeeds(*command: str, user: int | None = None) -> bool:
    groups: list[int] | None = None if user is None else []
    run = subprocess.run(command, user=user, group=user, extra_groups=groups, capture_output=True, check=False)
    return run.returncode == 0


def test_directory(build: str) -> str:
    return os.environ.get("SLUICE_TEST_DIR") or build


def loop_mount(build: str) -> bool:
    with tempfile.TemporaryDirectory(dir=test_directory(build)) as directory:
        script = 'cd "$0" && mkdir disk && /sbin/mkfs.ext4 -q -F image 4M && mount -o loop image disk'
        return succeeds("unshare", "--mount", "sh", "-c", script, directory)


def filesystem(name: str) -> Callable[[str], bool]:
    """A test's attempt to mount the filesystem has loaded its module, if there is one."""
    return lambda _: name in pathlib.Path("/proc/filesystems").read_text().split()


def memory_cgroup(_: str) -> bool:
    for parent, limit in (("/sys/fs/cgroup/memory", "memory.limit_in_bytes"), ("/sys/fs/cgroup", "memory.max")):
        if os.path.exists(f"{parent}/cgroup.procs"):
            group = tempfile.mkdtemp(prefix="sluice-probe-", dir=parent)
            found = os.access(f"{group}/{limit}", os.W_OK)
            os.rmdir(group)
            return found
    return False


def default_acl(build: str) -> bool:
    entries = b"".join(struct.pack("<HHi", tag, 7, -1) for tag in (0x01, 0x04, 0x20))  # owner, group, others
    with tempfile.TemporaryDirectory(dir=test_directory(build)) as directory:
        os.setxattr(directory, "system.posix_acl_default", struct.pack("<I", 2) + entries)
    return True


def uses_minio(_: str) -> bool:
    program = pathlib.Path(__file__).resolve().parents[2] / "build/minio/bin/minio"
    return program.exists() and os.environ.get("SLUICE_TEST_S3") != "ceph"


PROBES: dict[str, Callable[[str], bool]] = {
    "root": lambda _: os.geteuid() == 0,
    "other-user": lambda build: succeeds("/bin/test", "-x", build, "-a", "-x", test_directory(build), user=NOBODY),
    "mount": lambda _: succeeds("unshare", "--mount", "true"),
    "loop": loop_mount,
    "ptrace": lambda _: succeeds(sys.executable, "-c", "import ctypes; exit(ctypes.CDLL(None).ptrace(0, 0, 0, 0))"),
    "cgroup": memory_cgroup,
    "acl": default_acl,
    "landlock": lambda _: ctypes.CDLL(None).syscall(SYS_LANDLOCK_CREATE_RULESET, None, None, 1) >= 2,
    "sysfs": lambda _: os.path.exists("/sys/class/net/lo/speed") and not succeeds("cat", "/sys/class/net/lo/speed"),
    "systemd": lambda _: succeeds("systemd-analyze", "verify", "--man=no", "--recursive-errors=no", "basic.target"),
    "chromium": lambda _: succeeds("sh", "-c", "command -v chromium"),
    "minio": uses_minio,
    **{name: filesystem(name) for name in ("xfs", "btrfs", "f2fs", "overlay")},
}


def available(name: str, build: str) -> bool:
    try:
        return PROBES[name](build)
    except OSError:  # not permitted, or not installed
        return False
