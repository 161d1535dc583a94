"""The cases of tests/load/test_redo.py on an object store, where a lost plan's uploads are deleted too."""

import os
from unittest import mock

from load.test_redo import LONG, SCHEMA, Counted, Differential
from support.program import main
from support.s3 import S3Test


class OnS3(S3Test, Differential, Counted):
    def setUp(self) -> None:
        super().setUp()
        self.enterContext(mock.patch.dict(os.environ, self.environment, clear=True))  # for this process's handle

    def sizes(self) -> dict[str, int]:
        return self.server.sizes(self.bucket, "g/tables/")

    def test_it_ends_as_if_it_had_run_alone_afterwards(self) -> None:
        self.make(SCHEMA, self.url("g"))
        self.run_cases(30 if LONG else 3)

    def test_a_sync_uploads_only_the_touched_rows_again(self) -> None:
        self.fill(self.url("g"))
        self.check_redone_bytes("sync", 1)

    def test_a_full_pass_first_deletes_the_uploads_of_the_last(self) -> None:
        self.fill(self.url("g"))
        self.check_discarded()


if __name__ == "__main__":
    main()
