"""The MCP server, through the client of the official SDK: as a command, in this process, and for a hosted graph."""

import asyncio
import json
import os
import sys
from typing import Any

import support.package
import sluice
import sluice.mcp
from gateway import ApiTest
from mcp import Client, StdioServerParameters
from support.program import main

SCHEMA = {"nodes": {"Doc": {"key": "id", "properties": {"id": "int64", "title": "string", "embedding": "vector<2>?"},
                            "indexes": {"words": {"kind": "text", "on": ["title"], "language": "english"}}}},
          "edges": {"CITES": {"from": "Doc", "to": "Doc", "properties": {"why": "string?"}}}}
WRITES = ("CREATE (:Doc {id: 99, title: 'new'})", "MATCH (d) DETACH DELETE d",
          "/* RETURN */ MERGE (:Doc {id: 99, title: ''})",
          "MATCH (d:Doc) CALL { WITH d SET d.title = '' } RETURN 1",
          "FOREACH (i IN [99] | CREATE (:Doc {id: i, title: ''}))",
          "CREATE INDEX more FOR (d:Doc) ON (d.title)", "DROP INDEX words",
          "CREATE CONSTRAINT FOR (d:Doc) REQUIRE d.title IS UNIQUE")


class Mcp(ApiTest):
    def setUp(self) -> None:
        super().setUp()
        self.environment.update(SLUICE_PYTHON=sys.executable, PYTHONPATH=support.package.SOURCE)
        self.graph = sluice.Graph.create(self.path("G"), SCHEMA)
        self.addCleanup(self.graph.close)
        self.graph.query("UNWIND range(1, 9) AS i CREATE (:Doc {id: i, embedding: [1, i], "
                         "title: CASE i WHEN 4 THEN 'Fluttering wings' ELSE 'Paper ' + toString(i) END})")
        self.graph.query("MATCH (a:Doc {id: 1}), (b:Doc {id: 4}) CREATE (a)-[:CITES {why: 'for its method'}]->(b)")

    def session(self, server: Any, steps: Any) -> None:
        async def run() -> None:
            async with Client(server) as self.client:
                await steps()

        try:
            asyncio.run(run())
        except BaseExceptionGroup as group:  # noqa: F821
            while isinstance(group, BaseExceptionGroup):  # noqa: F821
                group = group.exceptions[0]
            raise group from None

    async def call(self, tool: str, **arguments: Any) -> Any:
        result = await self.client.call_tool(tool, arguments)
        self.assertFalse(result.is_error, result.content)
        self.assertEqual(json.loads(result.content[0].text), result.structured_content)
        return result.structured_content

    async def fails(self, pattern: str, tool: str, **arguments: Any) -> None:
        result = await self.client.call_tool(tool, arguments)
        self.assertTrue(result.is_error, (arguments, result.content))
        self.assertRegex(result.content[0].text, pattern)

    async def reads_and_cannot_write(self) -> None:
        before = self.graph.log(), self.graph.branches()
        types = (await self.call("schema"))["types"]
        self.assertEqual([(each["type"], each["kind"], each["rows"]) for each in types],
                         [("Doc", "node", 9), ("CITES", "edge", 1)])
        found = await self.call("query",
                                statement="MATCH (d:Doc {id: $id})-[r]->(e) RETURN e.title AS title, $text AS text",
                                parameters={"id": 1, "text": "') DELETE d //"})
        self.assertEqual((found["columns"], found["rows"], found["truncated"]),
                         (["title", "text"], [["Fluttering wings", "') DELETE d //"]], False))
        hit, = (await self.call("search", type="Doc", text="wing flutter"))["hits"]
        self.assertEqual((hit["labels"], hit["properties"]), (["Doc"], {"id": 4, "title": "Fluttering wings"}))
        change, = (await self.call("diff", old="2"))["changes"]
        self.assertEqual((change["change"], change["type"], change["from"], change["to"]), ("insert", "CITES", 1, 4))
        for statement in WRITES:
            await self.fails("USAGE|PERMISSION", "query", statement=statement)
        self.assertEqual((self.graph.log(), self.graph.branches()), before)

    async def writes_to_its_branch_only(self) -> None:
        before = self.graph.log()
        await self.reads_and_cannot_write()
        tools = (await self.client.list_tools()).tools
        self.assertEqual([tool.name for tool in tools if not tool.annotations.read_only_hint], ["write"])
        done = await self.call("write", statement="MATCH (d:Doc {id: 2}) SET d.title = $title RETURN d.id",
                               parameters={"title": "Renamed"}, message="rename", branch="agent")
        self.assertEqual((done["branch"], done["changes"], done["rows"]), ("agent", {"properties_set": 1}, [[2]]))
        self.assertEqual([(each.commit, each.message) for each in self.graph.log("agent", limit=1)],
                         [(done["commit"], "rename")])
        await self.fails("KEY_CONFLICT", "write", statement="CREATE (:Doc {id: 1, title: ''})")
        self.assertEqual((await self.call("diff"))["changes"], [
            {"change": "update", "type": "Doc", "key": 2, "before": {"title": "Paper 2"},
             "after": {"title": "Renamed"}}])
        for branch, title in ((None, "Renamed"), ("main", "Paper 2")):
            found = await self.call("query", statement="MATCH (d:Doc {id: 2}) RETURN d.title", branch=branch)
            self.assertEqual(found["rows"], [[title]])
        self.assertEqual(self.graph.log(), before)

    def test_the_command_is_read_only_by_default(self) -> None:
        async def steps() -> None:
            tools = (await self.client.list_tools()).tools
            self.assertEqual([tool.name for tool in tools], ["schema", "query", "search", "diff"])
            await self.reads_and_cannot_write()
            await self.fails("write", "write", statement=WRITES[0])
            self.assertEqual(len((await self.call("query", statement="MATCH (d) RETURN d.id"))["rows"]), 3)

        self.write("mcp.py", "raise SystemExit('a module of the working directory was imported')")
        self.session(StdioServerParameters(command=self.program,
                                           args=["mcp", "G", "--max-rows", "3", "--max-bytes", "1K"],
                                           cwd=self.folder, env=self.environment), steps)

    def test_one_branch_is_written(self) -> None:
        self.session(sluice.mcp.server(self.graph, write="agent"), self.writes_to_its_branch_only)
        sluice.mcp.server(self.graph, write="agent")
        self.assertEqual(self.graph.get("Doc", 2, branch="agent")["title"], "Renamed")

    def test_the_entry_point_of_a_client_without_the_command_serves_a_hosted_graph(self) -> None:
        entry = ["-c", "import _sluice_command; _sluice_command.main()"]
        self.configure_api("G")
        self.serve()
        self.session(StdioServerParameters(command=sys.executable, args=[*entry, "mcp", self.url(), "--write", "agent"],
                                           env={**self.environment, "SLUICE_TOKEN": "G-admin"}),
                     self.writes_to_its_branch_only)
        self.end()

    def test_a_directory_is_written_through_its_running_host(self) -> None:
        command = StdioServerParameters(command=self.program, args=["mcp", "G", "--write", "agent"], cwd=self.folder,
                                        env=self.environment)

        async def write() -> None:
            await self.call("write", statement="MATCH (d:Doc {id: 1}) SET d.title = d.title + '!'")

        async def exceed_quota() -> None:
            await write()
            await self.fails("QUOTA", "write",
                             statement="UNWIND range(100, 600) AS i CREATE (:Doc {id: i, title: "
                                       "apoc.text.join([j IN range(1, 1000) | randomUUID()], '')})")

        self.configure({"path": "G", "quota": "8M"})
        self.serve()
        self.session(command, exceed_quota)
        self.end()
        self.session(command, write)
        self.assertEqual(self.graph.get("Doc", 1, branch="agent")["title"], "Paper 1!!")

    def test_results_are_bounded_and_say_so(self) -> None:
        async def rows(statement: str, tool: str = "query") -> tuple[int, bool, str]:
            found = await self.call(tool, statement=statement)
            return len(found["rows"]), found["truncated"], found.get("note", "").partition(":")[0]

        async def steps() -> None:
            by_rows, by_bytes = "truncated at the limit of 3 rows", "truncated at the limit of 500 bytes"
            self.assertEqual(await rows("UNWIND range(1, 3) AS i RETURN i"), (3, False, ""))
            self.assertEqual(await rows("UNWIND range(1, 100000) AS i UNWIND range(1, 100000) AS j RETURN i"),
                             (3, True, by_rows))
            self.assertEqual(await rows("UNWIND [1, 2] AS i RETURN '%s' AS text" % ("é" * 150)), (1, True, by_bytes))
            self.assertEqual(await rows("RETURN range(1, 1000)"), (0, True, by_bytes))
            self.assertEqual(await rows("MATCH (d:Doc) SET d.title = 'x' RETURN d.id", "write"), (3, True, by_rows))
            found = await self.call("diff")
            self.assertEqual((found["types"][0]["updated"], len(found["changes"]), found["truncated"]), (9, 3, True))
            for limit, truncated in ((3, False), (10**9, True)):
                found = await self.call("search", type="Doc", vector=[0, 1], on=["embedding"], columns=["id"],
                                        limit=limit,
                                        where="id < $most", parameters={"most": 8})
                self.assertEqual(([hit["properties"] for hit in found["hits"]], found["truncated"]),
                                 ([{"id": 7}, {"id": 6}, {"id": 5}], truncated))
            await self.call("write", statement="UNWIND range(10, 10010) AS i CREATE (:Doc {id: i, title: ''})")
            found = await self.call("diff")
            self.assertEqual((found["types"][0]["inserted"], found["changes"], found["truncated"]), (10001, [], True))
            await self.fails("RESOURCE_LIMIT", "query",
                             statement="UNWIND range(1, 9999) AS i RETURN collect(range(1, i))")

        async def endless() -> None:
            await self.fails("TIMEOUT", "query", statement="MATCH (a), (b), (c) WHERE a.id + b.id + c.id < 0 RETURN a")

        self.session(sluice.mcp.server(self.graph, write="agent", max_rows=3, max_bytes=500, memory="32M"), steps)
        self.session(sluice.mcp.server(self.graph, branch="agent", timeout=0.05), endless)

    def test_values_warnings_and_errors_reach_the_client(self) -> None:
        async def steps() -> None:
            found = await self.call("query",
                                    statement="MATCH p = (d:Doc)-->() RETURN 0.0 / 0.0, date('2026-01-31'), d.nil, p")
            self.assertEqual((found["rows"][0][:3], found["rows"][0][3][1]["type"]),
                             (["NaN", "2026-01-31", None], "CITES"))
            self.assertIn("nil", found["warnings"][0])
            found = await self.call("query", statement="MATCH (d:Doc {id: $id}) RETURN d", parameters={"id": "1"})
            self.assertIn("is an Integer, so its comparison with a String", found["warnings"][0])
            self.assertEqual((await self.call("schema", type="CITES", at="2"))["types"][0]["rows"], 0)
            self.assertEqual((await self.call("search", type="CITES", text="method", on=["why"]))["hits"][0]["type"],
                             "CITES")
            await self.fails(r"`q` is not defined \(line 1, column 8\)", "query", statement="RETURN q")
            await self.fails("U\\+0000", "query", statement="RETURN '\0'")
            await self.fails("NOT_FOUND", "query", statement="RETURN 1", branch="absent")
            for tool, arguments in (("schema", {}), ("search", {"text": "a"})):
                await self.fails("Nothing", tool, type="Nothing", **arguments)
            await self.fails("at least 0", "search", type="Doc", text="a", limit=-1)
            await self.fails("absent", "diff", old="absent")

        self.session(sluice.mcp.server(self.graph), steps)

    def test_a_failed_start_says_what_to_do(self) -> None:
        self.assertIn("pip install '.[mcp]'", self.refused(8, "mcp", "G", env={"SLUICE_PYTHON": "absent"}).err)
        os.mkdir(self.path("empty"))
        self.write("empty/sluice.py", "")
        without_package = {**self.no_leaks, "PYTHONPATH": self.path("empty")}
        self.assertIn("pip install '.[mcp]'", self.refused(8, "mcp", "G", env=without_package).err)
        self.refused(2, "mcp", "G", "--max-rows", "0", env=self.no_leaks)  # Python frees little as it exits
        for arguments in ([self.path("absent")], [self.path("G"), "--branch=absent"]):
            with self.assertRaises(SystemExit) as exit:
                sluice.mcp.main(arguments)
            self.assertEqual(exit.exception.code, 8)


if __name__ == "__main__":
    main()
