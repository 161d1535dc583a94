"""CREATE USER grants nothing, and leaves its password nowhere. It warns, or fails for the caller's own user."""

from pathlib import Path

from bolting import BEGIN, COMMIT, FAILURE, HELLO, LOGON, PULL, RESET, RUN, SUCCESS, BoltTest
from support.program import main

CREATE = "CREATE OR REPLACE USER ann SET PASSWORD 'hunter2' CHANGE NOT REQUIRED"


class CreateUser(BoltTest):
    def test_it_only_warns(self) -> None:
        self.host("G", access_log=True)
        client = self.bare()
        client.ask(BEGIN, {})
        for text in CREATE, "CREATE (:A)":
            self.assertEqual(client.ask(RUN, text, {}, {})[0], SUCCESS)
            self.assertEqual(b"no account or password" in client.ask(PULL, {"n": -1})[1], text == CREATE)
        self.assertEqual(client.ask(COMMIT)[0], SUCCESS)
        self.assertEqual(client.ask(RUN, "CREATE USER G IF NOT EXISTS SET PASSWORD 'hunter2'", {}, {})[0], SUCCESS)
        self.assertIn(b"no account or password", client.ask(PULL, {"n": -1})[1])
        own = [CREATE.replace("ann", name) for name in ("G", "neo4j", "`G/draft`", "'neo4j'", "$name")]
        for text in *own, CREATE.replace("'", ""), CREATE + " x", "alter user G set plaintext password 'hunter2'":
            tag, error = client.ask(RUN, text, {"name": "G", "sluice.client": {}}, {})
            self.assertEqual(b"your own user" in error, text in own, error)
            self.assertEqual((tag, b"hunter2" in error, client.ask(RESET)[0]), (FAILURE, False, SUCCESS), error)
        user = self.bare(None)
        user.ask(HELLO, {})
        self.assertIn(b"Unauthorized", user.ask(LOGON, {"principal": "G", "credentials": "hunter2"})[1])
        self.assertNotIn("hunter2", str([self.jobs(), self.command("query", "G", "EXPLAIN " + CREATE)]))
        written = b"".join(path.read_bytes() for path in Path(self.folder).rglob("*") if path.is_file())
        self.assertEqual((b"bolt-request" in written, b"hunter2" in written), (True, False))


if __name__ == "__main__":
    main()
