"""A hosted transaction whose state gc has expired can be repeated, also if it has run no statement yet."""

from serve.serving import ServeTest
from support.program import main

import support.package  # noqa: F401

import sluice


class ExpiredBegin(ServeTest):
    def test_its_first_statement_gets_a_conflict(self):
        self.done("init", "G", "--open")
        self.configure("G")
        self.serve()
        with sluice.connect("G", socket=self.socket_path) as graph:
            graph.query("CREATE (:P)")
            with self.assertRaises(sluice.SluiceError) as caught, graph.transaction() as transaction:
                for _ in range(2):
                    graph.query("CREATE (:P)")
                graph.gc(keep=1)
                transaction.query("CREATE (:P)")
        self.assertEqual(caught.exception.code, "WRITE_CONFLICT")
        self.end()


if __name__ == "__main__":
    main()
