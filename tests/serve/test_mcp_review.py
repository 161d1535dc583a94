"""An MCP server keeps working after its branch was reviewed and deleted, and explains a refused write."""

import support.package  # noqa: F401
import sluice
import sluice.mcp
from support.program import ProgramTest, main
from test_mcp_calls import call


class Review(ProgramTest):
    def test_the_branch_starts_again(self) -> None:
        graph = self.enterContext(sluice.Graph.create(self.path("G")))
        graph.create_branch("base")
        server = sluice.mcp.server(graph, write="agent", branch="base")
        for count, tool in enumerate(("write", "query"), 1):
            self.assertNotIn("notice", call(server, "write", statement="CREATE (:N)"))
            self.done("merge", "G", "agent", "--into", "base", "--delete-source")
            self.assertIn("no branch", call(server, "schema", branch="other"))
            result = call(server, tool, statement="MATCH (n) RETURN count(n)")
            self.assertEqual(result["rows"], [[count]])
            self.assertIn("starts again from base", result["notice"])
        graph.delete_branch("agent")
        self.assertEqual(call(server, "diff")["changes"], [])

    def test_a_refused_write_names_its_remedy(self) -> None:
        graph = self.enterContext(sluice.Graph.create(self.path("G")))
        for write, remedy in ((None, "server is read-only.*--write"), ("agent", "use the tool `write`")):
            self.assertRegex(call(sluice.mcp.server(graph, write=write), "query", statement="CREATE (:N)"), remedy)


if __name__ == "__main__":
    main()
