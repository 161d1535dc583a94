"""The cases of tests/statements/redo_cases.py on an object store."""

import os
from unittest import mock

from statements.redo_cases import DECLARED, GROWING, OPEN, ROWS, STATEMENTS, RedoCases
from support.program import main
from support.s3 import S3Test


class OnS3(S3Test, RedoCases):
    def setUp(self) -> None:
        super().setUp()
        self.enterContext(mock.patch.dict(os.environ, self.environment, clear=True))  # for this process's handle

    def test_a_declared_graph_uploads_its_rows_once(self) -> None:
        self.fill(DECLARED, self.url("g"))
        self.compare_all(self.random.sample(STATEMENTS, 2))
        proxy = self.use_proxy()
        self.race(STATEMENTS[0], [lambda: self.graph.query("MATCH (p:P {id: 1}) SET p.n = 9"), lambda: None])
        uploads = [each for each in proxy.requests if each.method == "PUT" and each.key.endswith(".arrow")]
        self.assertEqual([int(each.headers["content-length"]) > 8 * ROWS for each in uploads], [True, False])

    def test_an_open_graph(self) -> None:
        self.fill(OPEN, self.url("g"))
        self.compare_all(GROWING[:1])


if __name__ == "__main__":
    main()
