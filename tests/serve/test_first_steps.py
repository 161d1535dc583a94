"""What a new application meets: open tenants and imports, its start-up statements, and a host that is away."""

import contextlib
import hashlib
import json

import support.package  # noqa: F401
import sluice
from managed import ManagedTest
from serving import SCHEMA
from support.program import main
from support.trees import remove_in_use

GROW = "MATCH (a:A) SET a.rank = 0.5 CREATE (a)-[:R]->(:New)"


class FirstSteps(ManagedTest):
    def client_of(self, name: str, role: str = "admin") -> sluice.Graph:
        token = self.operator.grant(name, role, role=role)["token"]
        return self.enterContext(sluice.connect(self.url(name), token=token))

    def test_tenants_can_be_open(self) -> None:
        self.manage()
        url, env = f"http://127.0.0.1:{self.port}", {"SLUICE_TOKEN": "operator"}
        self.write("s.json", '{"open": false, "nodes": {"P": {}}}')
        self.command("tenant", "create", "a", "--open", "--socket", self.socket_path)
        self.command("tenant", "create", "b", "--open", "--schema", "s.json", "--url", url, env=env)
        self.command("tenant", "show", "a", "--open", "--socket", self.socket_path, code=2)
        self.operator.create("c", SCHEMA, open=True)
        for value, status in ((1, 400), (False, 400), (True, 201)):
            body, headers = json.dumps({"open": value}), {"Content-Type": "application/json"}
            self.assertEqual(self.ask("PUT", "/v1/graphs/d", body, headers, token="operator").status, status)
        for name in "abcd":
            graph = self.client_of(name)
            graph.query("CREATE (:New {a: 1})")
            self.assertEqual("P" in graph.schema()["nodes"], name in "bc")
        self.operator.create("closed")
        graph = self.client_of("closed")
        self.assertIn("tenant create --open", self.fails("INPUT_SYNTAX", graph.query, "CREATE (:New)").hint)
        for repeated in (False, True):
            result = sluice.import_graph(graph, {"A": [{"id": 1}]}, open=True, operation="first")
            self.assertEqual(result["repeated"], repeated)
        self.assertEqual(graph.query(GROW).changes.nodes_created, 1)
        self.fails("KEY_CONFLICT", graph.query, "CREATE (:A {id: 1})")
        said = self.command("tenant", "grant", "a", "b!", "--json", "--socket", self.socket_path, code=4)
        self.assertRegex(said.error["message"], "^a name has 1 to")
        self.assertNotIn("secret", self.fails("INPUT_SYNTAX", self.operator.update, "a", quota="secret").message)
        for change, name in ((self.operator.update, "a"), (self.operator.create, "e")):
            self.assertRegex(self.fails("INPUT_SYNTAX", change, name, weight="secret").message, "not a string$")
        self.end()

    def test_a_tenant_is_created_with_shared_types(self) -> None:
        self.manage()
        self.command("tenant", "create", "a", "--shared-types", "--socket", self.socket_path)
        url, env = f"http://127.0.0.1:{self.port}", {"SLUICE_TOKEN": "operator"}
        self.command("tenant", "create", "b", "--shared-types", "--url", url, env=env)
        self.operator.create("c", {**SCHEMA, "open": False}, shared_types=True)
        for value, status in ((1, 400), (False, 400), (True, 201)):
            body, headers = json.dumps({"shared_types": value}), {"Content-Type": "application/json"}
            self.assertEqual(self.ask("PUT", "/v1/graphs/d", body, headers, token="operator").status, status)
        for name in "abcd":
            graph = self.client_of(name)
            graph.query("CREATE (:New), (:New:X)")
            self.assertEqual(graph.count("shared"), 2)
        self.end()

    def test_embed_learns_from_the_host_that_a_name_means_its_label(self) -> None:
        self.manage()
        self.operator.create("a", open=True)
        graph = self.client_of("a")
        graph.query("CREATE (:Doc {t: 'a', v: [0.0], v_source: ''}), (:Doc:X {t: 'b', x: 1})")
        self.assertEqual(graph.embed("Doc", "v", source="t", using=lambda _: [[1.0]], model="m", where="x = 1"), 1)
        self.assertEqual([row[0] for row in graph.query("MATCH (d:Doc) RETURN d.v ORDER BY d.t")], [[0.0], [1.0]])
        self.end()

    def test_an_analyst_gets_early_warnings_and_a_timeout(self) -> None:
        self.manage()
        self.operator.create("a", open=True)
        text = "OPTIONAL MATCH (n:Typo) UNWIND range(1, 3000) AS i RETURN i, $pad"
        for graph in (self.client_of("a"), sluice.Graph.create(self.path("local"))):
            sluice.import_graph(graph, {"A": [{"id": 1}]})
            with graph.snapshot() as snapshot:
                for target in (graph, snapshot):
                    result = target.query(text, {"pad": "x" * 500})
                    self.assertIn("no label `Typo`", result._repr_html_())
                    self.assertIn("streaming", repr(result))
                    self.assertEqual(len(result), 3000)
            self.assertEqual(len(graph.shortest_path("A", 1, "A", 1, timeout=59.5)), 1)
            self.assertIn("timeout", str(self.fails("USAGE", graph.shortest_path, "A", 1, "A", 1, timeout=0)))
        with graph.query(text, {"pad": "x" * 500}) as result:
            graph.close()
            self.assertIn("not known yet", result._repr_html_())
        self.end()

    def test_a_search_for_a_path_ends_at_its_timeout(self) -> None:
        self.manage()
        self.operator.create("a", open=True)
        token = self.operator.grant("a", "app", role="admin")["token"]
        with sluice.connect(self.url("a"), token=token) as graph:
            sluice.import_graph(graph, {"A": [{"id": 1}, {"id": 2}]})
            graph.query("MATCH (a:A {id: 1}), (b:A {id: 2}) CREATE (a)-[:R {w: 1}]->(b)")
        self.end()
        self.restart("read.before_pin=sleep:1000@*")  # so each search takes at least a second
        with sluice.connect(self.url("a"), token=token) as graph, graph.snapshot() as snapshot:
            for weight in (None, "w"):
                error = self.fails("TIMEOUT", snapshot.shortest_path, "A", 1, "A", 2, weight=weight, timeout=0.5)
                self.assertIn("the search exceeded its time limit", str(error))
            self.assertEqual(len(snapshot.shortest_path("A", 1, "A", 2, timeout=3600)), 2)
        self.end()

    def test_imports_can_be_open(self) -> None:
        self.write("A.csv", "id,name\n1,x\n")
        self.write("B.csv", "id,size\n7,3\n")
        self.done("import", "closed", "A.csv")
        self.assertIn("import --open", self.command("query", "closed", GROW, code=4).err)
        self.assertIn("schema apply", self.command("import", "closed", "B.csv", "--open", code=2).err)
        self.done("export", "closed", "dump")
        self.done("import", "none", "A.csv", "--plan-out", "closed.plan")
        self.done("import", "none", "A.csv", "--plan-out", "open.plan", "--open")
        imports = ("A.csv --open", "dump --open", "--plan closed.plan --open", "--plan open.plan")
        for name, words in zip("abcd", imports):
            self.done("import", name, *words.split())
            self.assertIn("nodes created: 1", self.done("query", name, GROW).out)
            self.done("verify", name)
        self.done("import", "a", "B.csv", "--open")

    def test_a_lost_graph_and_a_stopped_host_are_unavailable(self) -> None:
        self.manage()
        self.assertEqual(self.fetch("/healthz")[0], 200)
        token, url = self.tenant("a", 1), self.url("a")
        remove_in_use(self.path("tenants"))
        self.until("no graph is hosted", lambda: self.fetch("/healthz")[0] == 503)
        self.assertEqual(self.ask("GET", "count", graph="a", token=token).outcome, (503, "NOT_FOUND"))
        self.end()
        for function in (
            lambda: sluice.connect(url, token=token),
            lambda: sluice.connect("a", socket=self.socket_path),
            self.operator.graphs,
            sluice.Operator(socket=self.socket_path).graphs,
        ):
            error = self.fails("IO", function)
            self.assertEqual((error.retryable, error.action, error.committed), (True, "retry", False))
        for words in (("count", url), ("tenant", "list", "--socket", self.socket_path)):
            document = self.run_program(*words, "--json", env={"SLUICE_TOKEN": token}).error
            self.assertEqual((document["retryable"], document["action"]), (True, "retry"))

    def test_a_writer_may_ask_for_rules_that_exist(self) -> None:
        self.manage()
        self.operator.create("a", open=True)
        admin, writer, reader = (self.client_of("a", role) for role in ("admin", "write", "read"))
        for kind, rest in (("CONSTRAINT", "REQUIRE p.a IS UNIQUE"), ("INDEX", "ON (p.b)")):
            create = f"CREATE {kind} a{kind} IF NOT EXISTS FOR (p:P) {rest}"
            self.assertIn("command `query`", self.fails("PERMISSION", writer.query, create).hint)
            head = admin.query(create).receipt.commit
            writer.query(create)
            self.fails("PERMISSION", reader.query, create)
            for text in (f"DROP {kind} a{kind} IF EXISTS", "CALL apoc.schema.assert({}, {})"):
                self.fails("PERMISSION", writer.query, text)
                with writer.transaction() as transaction:
                    self.fails("PERMISSION", transaction.query, text)
                    transaction.rollback()
            self.assertEqual(admin.log(limit=1)[0].commit, head)
        self.end()

    def test_a_writer_changes_no_rule_by_a_race_or_a_command_line(self) -> None:
        self.manage()
        self.operator.create("a", open=True)
        admin, writer = self.client_of("a"), self.client_of("a", "write")
        digest = hashlib.sha256(self.operator.grant("a", "words", role="write")["token"].encode()).hexdigest()
        connection = self.connect()
        self.addCleanup(connection.close)
        create, drop = "CREATE INDEX i IF NOT EXISTS FOR (p:P) ON (p.b)", "DROP INDEX i IF EXISTS"
        for asked, meanwhile, count in ((drop, create, 1), (create, drop, 0)):
            transaction = writer.transaction()
            transaction.query(asked)
            transaction.query("CREATE (:P {b: 'x'})")
            admin.query(meanwhile)
            with contextlib.suppress(sluice.SluiceError):  # it may commit its row, or find that the rule has changed
                transaction.commit()
            answer = connection.ask("submit", graph="a", token=digest, command="query", words=["a", asked, "--json"])
            self.assertIn("may only write rows", json.dumps(answer))
            self.assertEqual(len(admin.query("SHOW INDEXES")), count)
        self.end()


if __name__ == "__main__":
    main()
