"""The work and the measurements that the tests of a copy's size and cost share."""

import glob
import xml.etree.ElementTree as ElementTree
from collections.abc import Callable

from machines import Machine, MachinesTest
from serving import insert


class CopyTest(MachinesTest):
    def begin(self, failpoint: str = "", **backup: object) -> None:
        """Starts a primary with the tenant t."""
        self.backup = {"lag_seconds": 0.1, "keep_seconds": 1, "keep_removed": "0s", "acknowledge": "copied", **backup}
        self.host = self.machine(**{name: value for name, value in self.backup.items() if value is not None})
        self.host.boot(failpoint=failpoint)
        self.token, self.key = self.host.tenant("t", 0), 0

    def start_standby(self, failpoint: str = "") -> Machine:
        standby = self.machine(**self.backup)
        standby.boot("--standby", failpoint=failpoint)
        return standby

    def act(self, line: str) -> None:
        self.host.command(*line.split(), env={"SLUICE_SOCKET": self.host.socket_path})

    def commit(self, branch: str = "main") -> None:
        self.key += 1
        self.host.ok("POST", "mutate", insert(self.key), graph="t", token=self.token, branch=branch)

    def load(self, name: str = "t") -> None:
        """Replaces all rows with 2,000 others."""
        self.host.write("p.csv", "id,v\n" + "".join(f"{-key},value {key}\n" for key in range(1, 2001)))
        self.act(f"load {name} P=p.csv --mode overwrite")

    def merge_branch(self) -> None:
        self.act("branch create t side")
        self.commit("side")
        self.act("merge t side --delete-source")

    def wait(self, what: str, condition: Callable[[], object]) -> None:
        """Polls while scrubs, tidying and sweeps go on."""
        self.host.until(what, condition, step=0.4, pause=0.2)

    def cached(self, machine: Machine) -> list[str]:
        return glob.glob(machine.path("cache/*/objects/*"), include_hidden=True)

    def set_versioning(self, state: str) -> None:
        body = f"<VersioningConfiguration><Status>{state}</Status></VersioningConfiguration>".encode()
        self.server.checked("PUT", f"/{self.bucket}?versioning=", body)

    def old_versions(self) -> list[str]:
        """The keys of noncurrent versions and of delete markers."""
        page = ElementTree.fromstring(self.server.checked("GET", f"/{self.bucket}?versions="))
        old = [item for item in page.iterfind("{*}Version") if item.findtext("{*}IsLatest") == "false"]
        return sorted(item.findtext("{*}Key", "") for item in old + page.findall("{*}DeleteMarker"))
