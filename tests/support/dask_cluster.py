"""A Dask cluster of processes on loopback, and a way to kill one of its workers."""

import contextlib
import os
import signal
import tempfile
from collections.abc import Iterator
from typing import Any

import dask
import distributed

PATIENT = {  # on a loaded machine, Dask would give up workers that are only slow
    "distributed.comm.timeouts.connect": 300,
    "distributed.comm.timeouts.tcp": 300,
    "distributed.deploy.lost-worker-timeout": 300,
    "distributed.scheduler.worker-ttl": None,
    "distributed.worker.profile.enabled": False,
}


class OwnCache(distributed.WorkerPlugin):
    """Gives each worker an empty cache, as on a machine of its own."""

    def __init__(self, directory: str) -> None:
        self.directory = directory

    def setup(self, worker: Any) -> None:
        os.environ["SLUICE_CACHE_DIR"] = tempfile.mkdtemp(dir=self.directory)


class KillOnce(distributed.WorkerPlugin):
    """Kills the first worker that finishes more than `spared` tasks, before it reports that. Creates `marker`."""

    def __init__(self, marker: str, spared: int) -> None:
        self.marker, self.spared = marker, spared

    def transition(self, key: Any, start: str, finish: str, **_: Any) -> None:
        self.spared -= (start, finish) == ("executing", "memory")
        if self.spared < 0:
            with contextlib.suppress(FileExistsError), open(self.marker, "x"):
                os.kill(os.getpid(), signal.SIGKILL)


@contextlib.contextmanager
def local_cluster(directory: str, workers: int) -> Iterator[Any]:
    """Yields a client."""
    with (
        dask.config.set({"temporary-directory": directory, **PATIENT}),
        distributed.LocalCluster(
            n_workers=workers,
            threads_per_worker=1,
            host="127.0.0.1",
            dashboard_address=None,
            silence_logs=40,
            scheduler_kwargs={"dashboard": False, "dashboard_address": "127.0.0.1:0"},
            memory_limit=0,
        ) as cluster,
        distributed.Client(cluster) as client,
    ):
        client.register_plugin(OwnCache(directory))
        yield client
