"""The cases of tests/statements/usage_cases.py on an object store."""

import os
from unittest import mock

from statements.usage_cases import UsageCases
from support.program import main
from support.s3 import S3Test


class OnS3(S3Test, UsageCases):
    def test_only_conflicting_writers_wait(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, self.environment, clear=True))  # for this process's handle
        self.check_only_conflicting_writers_wait(self.url("g"))


if __name__ == "__main__":
    main()
