"""The MCP server's default diff, its wide numbers, its limits at the start, and calls that the client cancels."""

import asyncio
import contextlib
import io
import threading
from typing import Any
from unittest import mock

import support.package  # noqa: F401
import sluice
import sluice.mcp
from gateway import ApiTest
from mcp import Client
from sluice import _cancel
from support.program import main

WIDE = "123456789012345678901234567890.12"
SCHEMA = {"nodes": {"N": {"key": "id", "properties": {"id": "uint64", "text": "string?", "sum": "decimal(38,2)?"}}}}
ENDLESS = "UNWIND range(1, 100000) AS a UNWIND range(1, 100000) AS b WITH count(a + b) AS n "


def call(server: Any, tool: str, **arguments: Any) -> Any:
    """The result, or the text of the error."""
    async def run() -> Any:
        async with Client(server) as client:
            return await client.call_tool(tool, arguments)

    result = asyncio.run(run())
    return result.content[0].text if result.is_error else result.structured_content


class McpCalls(ApiTest):
    def setUp(self) -> None:
        super().setUp()
        self.graph = sluice.Graph.create(self.path("G"), SCHEMA)
        self.addCleanup(self.graph.close)
        self.graph.mutate([{"op": "insert", "node": "N", "set": {"id": id, "text": text, "sum": sum}}
                           for id, text, sum in ((2**64 - 1, "big", None), (0, "wide", WIDE))])

    def test_diff_lists_the_changes_since_the_fork(self) -> None:
        for id, (branch, start) in enumerate((("agent", None), ("2", None), ("head", "2")), 1):
            server = sluice.mcp.server(self.graph, write=branch, branch=start)
            call(server, "write", statement="CREATE (:N {id: $id})", parameters={"id": id})
            self.graph.query("CREATE (:N {id: $id})", {"id": 100 + id})
            self.assertEqual([(each["change"], each["key"]) for each in call(server, "diff")["changes"]],
                             [("insert", id)])
        self.assertIsNotNone(self.graph.get("N", 2, branch="head"))
        server = sluice.mcp.server(self.graph)
        self.assertEqual([each["key"] for each in call(server, "diff", new="agent")["changes"]], [1])
        self.assertEqual(len(call(server, "diff", old="main", new="agent")["changes"]), 4)
        self.assertIn("give `old`", call(server, "diff"))

    def test_an_open_graph_is_shown_by_labels(self) -> None:
        graph = self.enterContext(sluice.Graph.create(self.path("O")))
        graph.query("CREATE VECTOR INDEX FOR (p:P) ON p.v")
        server = sluice.mcp.server(graph, write="agent")
        call(server, "write", statement="CREATE (:P {name: 'A', v: [1.0, 0.1]})-[:R]->(:P:Q {name: 'B', v: [0, 1]})")
        self.assertEqual({each["label"]: each["rows"] for each in call(server, "schema")["labels"]},
                         {"P": 2, "Q": 1, "R": 1})
        self.assertEqual(call(server, "schema", type="R")["labels"][0]["between"], [["P", "P"], ["P", "Q"]])
        self.assertEqual([each["properties"] for each in call(server, "search", type=":P", vector=[1, 0])["hits"]],
                         [{"name": "A"}, {"name": "B"}])
        self.assertEqual(call(server, "diff")["changes"][-1]["caption"], '(:P {name: "A"})-[:R]->(:P:Q {name: "B"})')
        with graph.snapshot("agent") as snapshot:
            self.assertIn("<td>R</td><td>P -&gt; P, P -&gt; Q</td>", snapshot._repr_html_() or "")

    def test_unknown_arguments_are_refused(self) -> None:
        server = sluice.mcp.server(self.graph, write="main")
        self.assertEqual([tool.input_schema["additionalProperties"] for tool in asyncio.run(server.list_tools())],
                         [False] * 5)
        create = {"statement": "CREATE (:N {id: 1})"}
        for tool, arguments in (("write", create), ("query", {"statement": "RETURN 1"}), ("schema", {}),
                                ("search", {"type": "N", "text": "big", "on": ["text"]}), ("diff", {"old": "1"})):
            self.assertIn("no argument dry_run", call(server, tool, **arguments, dry_run=True))
        self.assertIn("only the branch main", call(server, "write", **create, branch="scratch"))
        self.assertEqual(self.graph.count("N"), 2)

    def test_a_generation_may_be_an_integer(self) -> None:
        server = sluice.mcp.server(self.graph)
        last, first = (commit.generation for commit in self.graph.log())
        for at, rows in ((first, 0), (str(first), 0), (last, 2)):
            self.assertEqual(call(server, "query", statement="MATCH (n) RETURN count(n)", at=at)["rows"], [[rows]])
        self.assertEqual([each["change"] for each in call(server, "diff", old=last, new=first)["changes"]],
                         ["delete"] * 2)
        self.assertIn("valid integer", call(server, "schema", at=True))

    def reads_wide_numbers(self, graph: sluice.Graph) -> None:
        server = sluice.mcp.server(graph)
        for row in ({"id": str(2**64 - 1), "text": "big"}, {"id": 0, "text": "wide", "sum": WIDE}):
            hit, = call(server, "search", type="N", text=row["text"], on=["text"])["hits"]
            self.assertEqual(hit["properties"], row)
        self.assertEqual(len(call(server, "query", statement="MATCH (n) RETURN n")["rows"]), 2)
        error = call(server, "query", statement="MATCH (n) RETURN n.id")
        self.assertIn("return the whole node", error)
        self.assertNotIn("SQL", error)
        self.assertEqual(len(call(server, "query", statement="MATCH (n) RETURN n.text")["rows"]), 2)

    def cancels(self, graph: sluice.Graph) -> None:
        """A statement that is not cancelled ends with TIMEOUT."""
        def watched(cancellation: _cancel.Cancellation, function: Any) -> Any:
            started.set()
            try:
                return run(cancellation, function)
            except sluice.SluiceError as error:
                codes.append(error.code)
                raise
            finally:
                ended.set()

        async def cancel(tool: str, statement: str) -> None:
            async with Client(server) as client:
                task = asyncio.ensure_future(client.call_tool(tool, {"statement": statement}))
                await asyncio.to_thread(started.wait)
                await asyncio.sleep(0.2)
                task.cancel()
                await asyncio.to_thread(ended.wait)

        server, run, before = sluice.mcp.server(graph, write="main"), _cancel.Cancellation.run, graph.log()
        for tool, rest, expected in (("write", "CREATE (:N {id: n})", ["CANCELLED"]),
                                     ("query", "RETURN n", ["CANCELLED", "IO"])):
            started, ended, codes = threading.Event(), threading.Event(), list[str]()
            with mock.patch.object(_cancel.Cancellation, "run", watched):
                asyncio.run(cancel(tool, ENDLESS + rest))
            self.assertIn(codes[0], expected)
        self.assertEqual(graph.log(), before)
        self.assertEqual(call(server, "query", statement="RETURN 1")["rows"], [[1]])

    def test_a_local_graph(self) -> None:
        self.reads_wide_numbers(self.graph)
        self.cancels(self.graph)

    def test_a_hosted_graph(self) -> None:
        self.configure_api("G")
        self.serve()
        with sluice.connect(self.url(), token="G-write") as graph:
            self.reads_wide_numbers(graph)
            self.cancels(graph)
            self.assertRaisesRegex(sluice.SluiceError, "memory", sluice.mcp.server, graph, memory="2M")
        with sluice.connect("G", socket=self.socket_path) as graph:
            self.cancels(graph)
        self.end()

    def test_unusable_limits_are_refused_at_the_start(self) -> None:
        for flag, message in (("--memory=2M", "at least"), ("--timeout=0.3", "whole number of seconds")):
            with self.assertRaises(SystemExit) as exit, contextlib.redirect_stderr(io.StringIO()) as said:
                sluice.mcp.main([self.path("G"), "--write=agent", flag])
            self.assertEqual(exit.exception.code, 2)
            self.assertIn(message, said.getvalue())
        self.assertEqual(len(self.graph.branches()), 1)
        for command in (["mcp", "G"], ["query", "G", "RETURN 1"]):
            self.assertIn("whole number of seconds", self.refused(2, *command, "--timeout", "0.3").err)


if __name__ == "__main__":
    main()
