"""Lets the small mutations of a Graph on S3 run concurrently, so that the library commits them with one swap.

The writes of one Graph never conflict with each other. So all other operations run alone, and a mutation that loses a
conflict while another one is running is repeated alone.

Locks are taken only by `with` on the lock itself. Ctrl-C can interrupt a Condition, or any other context manager
written in Python, while it holds its lock.
"""

import threading
from collections.abc import Callable

from ._call import Handle, Mutex, Pool
from .errors import SluiceError

_LOST = ("WRITE_CONFLICT", "READ_SET_CHANGED", "LIVE_WRITER_CONTENTION")


class Writers:
    """`main` is the Graph's handle for writes. Further ones are opened only when mutations overlap."""

    def __init__(self, main: Handle) -> None:
        self._main = main
        self._spares: Pool[Handle] = Pool()
        self._entrance = Mutex()  # held by the operation that runs alone, or waits to
        self._running: dict[int, Mutex] = {}  # by thread, a lock that it holds during its mutation
        self._started = 0

    def close(self) -> None:
        self._spares.close()

    def run_alone[T](self, work: Callable[[], T]) -> T:
        if threading.get_ident() in self._running:  # a signal handler, which must not wait for its own thread
            return work()
        with self._entrance:
            for running in self._running.copy().values():
                with running:
                    pass
            return work()

    def mutate(self, run: Callable[[Handle], None], open_handle: Callable[[], Handle]) -> None:
        if threading.get_ident() in self._running or not self._try_beside_others(run, open_handle):
            self.run_alone(lambda: run(self._main))

    def _try_beside_others(self, run: Callable[[Handle], None], open_handle: Callable[[], Handle]) -> bool:
        thread, running = threading.get_ident(), Mutex()
        with running:
            try:
                with self._entrance:
                    is_first = not self._running
                    self._running[thread] = running
                    number = self._started = self._started + 1
                if is_first:
                    run(self._main)
                else:
                    self._run_on_spare(run, open_handle)
                return True
            except SluiceError as error:
                if error.code not in _LOST or error.committed is not False or (is_first and number == self._started):
                    raise
                return False
            finally:
                self._running.pop(thread, None)

    def _run_on_spare(self, run: Callable[[Handle], None], open_handle: Callable[[], Handle]) -> None:
        try:
            handle = self._spares.idle.pop()
        except IndexError:
            handle = open_handle()
        try:
            run(handle)
        finally:
            self._spares.put(handle)
