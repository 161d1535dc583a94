"""A write plans again if gc expires its base while no lease protects it."""

import uuid

from s3.graphs import GraphTest, insert
from support.program import main


class ExpiredBase(GraphTest):
    def expire(self):
        """Replaces every fragment, and deletes the old ones."""
        self.beside("load", self.graph, self.people(0, 10), "--mode", "overwrite")
        self.beside("gc", self.graph, "--keep", "1")

    def check(self, failpoint, *words):
        self.expire()
        resume = self.stopped_at(failpoint, *words)
        self.expire()
        result = resume()
        self.assertEqual(result.code, 0, (failpoint, words, result.err))
        self.assertEqual(self.ids(), list(range(11)))

    def test_a_job_before_its_lease(self):
        for more in (("--workers", "2"), ("--op-id", str(uuid.uuid4()), "--mode", "upsert")):
            self.check("barrier.after", "load", self.graph, self.people(10, 1), self.links(9, 1), *more)
            self.done("query", self.graph, "MATCH ()-[e:E]->() DELETE e")
        self.clean(self.graph)

    def test_a_small_write(self):
        update = {"op": "update", "node": "P", "key": 1, "set": {"name": "x"}}
        self.check("prepare.after_pin", "mutate", self.graph, self.records(insert(10), update))
        for failpoint in ("prepare.after_pin", "prepare.after_plan"):
            self.check(failpoint, "query", self.graph, "MATCH (p:P) WITH max(p.id) AS last CREATE (:P {id: last + 1})")
        self.clean(self.graph)

    def test_a_deleted_branch_is_a_conflict(self):
        self.done("load", self.graph, self.people(0, 3), "--branch", "b", "--create-branch")
        resume = self.stopped_at("prepare.after_pin", "query", self.graph, "MATCH (p:P) DELETE p", "--branch", "b")
        self.beside("branch", "delete", self.graph, "b")
        self.expire()
        self.assertIn("READ_SET_CHANGED", resume().err)


if __name__ == "__main__":
    main()
