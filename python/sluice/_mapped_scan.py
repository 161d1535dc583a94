"""The reader of a scan whose rows were first written to a file.

Engines read a stream on their own threads, where Python code would abort the interpreter at exit. So nothing here can
notice that an engine has reached the end, and each one gets a reader of its own instead.
"""

import itertools
from typing import Any

import pyarrow.ipc

# As lib/stream.c reports it.
_REREAD = ("this scan was already read to its end (USAGE); scan again, or use table() or to_arrow(), "
           "which can be read repeatedly")


class MappedScan(pyarrow.ipc.RecordBatchStreamReader):  # type: ignore[misc]
    def __init__(self, buffer: pyarrow.Buffer) -> None:
        super().__init__(buffer)
        self._buffer, self._taken, self._has_ended = buffer, 0, False

    def _refuse_reread(self) -> None:
        if self._has_ended:
            raise OSError(_REREAD)

    def read_next_batch(self) -> pyarrow.RecordBatch:
        self._refuse_reread()
        try:
            batch = super().read_next_batch()
        except StopIteration:
            self._has_ended = True
            raise
        self._taken += 1
        return batch

    def read_all(self) -> pyarrow.Table:
        return pyarrow.Table.from_batches(list(self), self.schema)

    def __arrow_c_stream__(self, requested_schema: Any = None) -> Any:
        self._refuse_reread()
        reader = pyarrow.ipc.open_stream(self._buffer)
        for _ in itertools.islice(reader, self._taken):
            pass
        return reader.__arrow_c_stream__(requested_schema)
