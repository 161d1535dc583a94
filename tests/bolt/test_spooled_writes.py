"""Spooled statements and transactions over Bolt."""

from bolting import BEGIN, COMMIT, FAILURE, PULL, RESET, RUN, SUCCESS, BoltTest
from support.program import main


class SpooledWrites(BoltTest):
    def test_they_commit_or_fail_as_a_whole(self) -> None:
        self.done("init", "G", "--open")
        self.write("G/trace", "")  # a runner can write only in its graph
        self.configure_bolt("G")
        self.serve(env={"SLUICE_TEST_SPOOL": "1", "SLUICE_FAILPOINT_TRACE": self.path("G/trace")})
        self.command("query", "G", "CREATE CONSTRAINT FOR (s:S) REQUIRE s.n IS UNIQUE")
        client = self.bare()
        for request in (
            (RUN, "UNWIND range(1, 40) AS i CREATE (:S {n: i})", {}, {}),
            (PULL, {"n": -1}),
            (BEGIN, {}),
            (RUN, "MATCH (s:S) SET s.n = -s.n", {}, {}),
            (PULL, {"n": -1}),
            (COMMIT,),
        ):
            self.assertEqual(client.ask(*request)[0], SUCCESS)
        kind, failure = client.ask(RUN, "MATCH (s:S) SET s.n = s.n % 30", {}, {})
        self.assertEqual((kind, b"must be unique" in failure), (FAILURE, True))
        self.assertEqual(client.ask(RESET)[0], SUCCESS)
        self.assertEqual(self.command("query", "G", "MATCH (s:S) RETURN sum(s.n) AS n"), [{"n": -820}])
        self.end()
        self.assertGreaterEqual(self.read("G/trace").count("load.after_spooling"), 2)


if __name__ == "__main__":
    main()
