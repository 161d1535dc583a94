"""Merge rules through a host: on its socket, over HTTP, and for a token that may write only its own branch."""

import json

import support.package  # noqa: F401
import sluice
from gateway import ApiTest, entry
from support.program import main

COUNT = "MERGE (p:P {k: 1}) SET p.n = coalesce(p.n, 0) + $by, p.s = $s"


class HostedMergeRules(ApiTest):
    def setUp(self):
        super().setUp()
        self.init({"open": True}, "G")
        self.configure_api("G")
        config = json.loads(self.read("c.json"))
        config["graphs"][0]["tokens"].append({**entry("agent", "write"), "write_branches": ["agent"]})
        self.write("c.json", config)
        self.serve()
        self.graph = self.enterContext(sluice.connect("G", socket=self.socket_path))
        self.graph.query(COUNT, {"by": 10, "s": ""})

    def values(self):
        return tuple(self.graph.query("MATCH (p:P) RETURN p.n, p.s").single())

    def by_property(self, source, **options):
        with self.assertRaises(sluice.MergeConflict) as caught:
            self.graph.merge(source, **options)
        return caught.exception.by_property

    def command(self, *words):
        return self.finish(self.start(*words, env={"SLUICE_SOCKET": self.socket_path}))

    def test_the_socket(self):
        graph = self.graph
        for branch in "a", "b":
            graph.create_branch(branch)
        for branch, by in ("main", 1), ("a", 1), ("b", 5):
            graph.query(COUNT, {"by": by, "s": branch}, branch=branch)
        self.assertEqual(self.by_property("b"), {"n": 1, "s": 1})
        refused = self.command("merge", "G", "b", "--rule", "n=sum")
        self.assertEqual(refused.code, 3)
        self.assertIn("property s: 1 conflict; to settle it, pass --rule s=ours", refused.out)
        self.assertIn("no such property", self.command("merge", "G", "b", "--rule", "m=sum").err)
        self.assertEqual(graph.merge("a", rules={"n": "sum", "P.s": "min"}, dry_run=True).settled, 2)
        for branch in "main", "a":  # both discard the 5
            graph.merge("b", into=branch, on_conflict="ours")
        graph.set_merge_rules({"n": "sum"})
        self.assertEqual(self.command("schema", "apply", "G", "--merge-rule", "s=max").code, 0)
        self.assertEqual(self.by_property("a"), {"n": 1})
        graph.query(COUNT, {"by": 2, "s": "z"}, branch="b")
        self.assertIn("rules settled 2 values", self.command("merge", "G", "b").out)
        self.assertEqual(self.values(), (13, "z"))

    def test_the_command_sends_a_rule_to_a_url(self):
        for verb in "plan", "apply":
            words = "schema", verb, self.url(), "--merge-rule", "n=sum"
            result = self.finish(self.start(*words, env={"SLUICE_TOKEN": "G-admin"}))
            self.assertEqual(result.code, 0, result.err)
        self.assertEqual(self.graph.schema()["merge_rules"], {"n": "sum"})

    def test_an_agent_cannot_choose_the_rules_of_main(self):
        agent = self.enterContext(sluice.connect(self.url(), token="agent"))
        self.graph.set_merge_rules({"s": "theirs"})
        lax = self.graph.log(limit=1)[0].commit
        self.graph.set_merge_rules({"s": None, "n": "sum"})
        agent.create_branch("agent")
        for attempt in (
            lambda: agent.set_merge_rules({"s": "theirs"}),
            lambda: agent.set_merge_rules({"s": "theirs"}, branch="agent"),
            lambda: agent.apply_schema({**agent.schema(), "merge_rules": {}}, branch="agent"),
            lambda: agent.revert(lax, branch="agent"),
            lambda: agent.undo("head", branch="agent"),
            lambda: agent.merge("agent", rules={"s": "theirs"}),
        ):
            with self.assertRaises(sluice.SluiceError) as caught:
                attempt()
            self.assertEqual(caught.exception.code, "PERMISSION")
        agent.delete_branch("agent")
        agent.create_branch("agent", lax)
        agent.query(COUNT, {"by": 1, "s": "agent"}, branch="agent")
        self.graph.query(COUNT, {"by": 1, "s": "main"})
        self.assertEqual(self.by_property("agent"), {"s": 1})
        self.graph.merge("agent", rules={"s": "ours"})
        self.assertEqual((self.values(), self.graph.schema()["merge_rules"]), ((12, "main"), {"n": "sum"}))


if __name__ == "__main__":
    main()
