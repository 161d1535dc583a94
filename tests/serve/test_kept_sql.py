"""A host keeps a graph's DuckDB between its queries, apart from other graphs."""

import json

from serve.serving import ServeTest, insert
from support.program import main


class KeptSql(ServeTest):
    def ask(self, graph, query="SELECT current_connection_id() AS call, count(*) AS n FROM P"):
        client = self.connect()
        answer = client.ask("submit", graph=graph, command="sql", words=[graph, query, "--json"])["result"]
        client.close()
        self.assertEqual(answer["exit"], 0, answer["stderr"])
        return json.loads(answer["stdout"])

    def test_a_graph_has_its_own_database_until_a_statement_may_change_it(self):
        self.graphs("G", "F")
        self.configure("G", "F")
        self.serve()
        first = self.ask("G")
        self.assertEqual(self.say(self.start("mutate", "G", self.write("m.jsonl", insert(1, 2)))).code, 0)
        self.until("a call is quick enough to keep its database", lambda: self.ask("G")["call"] > first["call"])
        self.assertEqual(self.ask("G")["n"], 2)
        self.assertEqual(self.ask("F"), first)
        self.ask("G", "EXPLAIN ANALYZE DROP VIEW P")
        self.assertEqual(self.ask("G"), {**first, "n": 2})
        self.end()


if __name__ == "__main__":
    main()
