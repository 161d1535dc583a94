"""open_or_create refuses an existing graph that lacks a type or key of its schema."""

from typing import Any

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice

PERSON = {"key": "id", "properties": {"id": "int64", "mail": "string"}}
KNOWS = {"from": "P", "to": "P"}


def schema(person: dict[str, Any], **edges: dict[str, Any]) -> dict[str, Any]:
    return {"nodes": {"P": person}, "edges": edges}


class OpenOrCreate(ProgramTest):
    def test_a_missing_type_or_key_is_refused(self) -> None:
        for path in self.path("G"), ":memory:":
            sluice.Graph.open_or_create(path, schema(PERSON, KNOWS=KNOWS)).close()
            for wanted, missing in (
                (schema(PERSON, LIKES=KNOWS), "edge type LIKES"),
                (schema({**PERSON, "key": "mail"}), "key of P"),
                (schema(PERSON, KNOWS={**KNOWS, "key": []}), "key of KNOWS"),
                (schema({**PERSON, "unique": [["mail"]]}), "unique constraint"),
            ):
                with self.assertRaisesRegex(sluice.SluiceError, missing):
                    sluice.Graph.open_or_create(path, wanted)

    def test_a_graph_may_have_grown(self) -> None:
        wanted = {**schema({**PERSON, "unique": [["mail"]]}, KNOWS=KNOWS), "open": True}
        with sluice.Graph.open_or_create(self.path("G"), wanted) as graph:
            graph.query("CREATE (:P:Staff {id: 1, mail: 'a', desk: 7})-[:OWNS]->(:Q)")
        for given in wanted, schema(PERSON), None:
            sluice.Graph.open_or_create(self.path("G"), given).close()


if __name__ == "__main__":
    main()
