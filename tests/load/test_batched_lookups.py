"""A small load beside a table of many fragments probes their runs in batches, and refuses exactly the bad rows."""

import random
from collections.abc import Callable
from typing import Any
from unittest import mock

import pyarrow
from support.program import ProgramTest, main

import support.package  # noqa: F401

import sluice

LOADS = 6


class BatchedLookups(ProgramTest):  # type: ignore[misc]
    def expect_model(self, key_type: str, key_of: Callable[[int], Any], rows: int, asked: int) -> None:
        """The table gets LOADS * `rows` nodes. Then one load brings `asked` nodes and as many edges."""
        node = {"key": "id", "properties": {"id": key_type, "code": "int64"}, "unique": [["code"]]}
        schema = {"nodes": {"N": node}, "edges": {"E": {"from": "N", "to": "N"}}}
        dice, stored = random.Random(1), LOADS * rows

        def make_nodes(keys: Any, codes: Any) -> dict[str, pyarrow.Table]:
            return {"N": pyarrow.table({"id": [key_of(key) for key in keys], "code": list(codes)})}

        with sluice.Graph.create(self.path("G"), schema) as graph:
            for first in range(0, stored, rows):
                graph.load(make_nodes(range(first, first + rows), range(first, first + rows)), workers=0)
            updated, deleted = range(0, stored, 7), range(0, stored, 5)  # so a key may be dead in one run or two
            graph.load(make_nodes(updated, (-key for key in updated)), mode="upsert", workers=0)
            graph.load({"N": pyarrow.table({"id": [key_of(key) for key in deleted]})}, mode="delete", workers=0)
            graph.query("CREATE (:N {id: $key, code: $code})", {"key": key_of(stored), "code": stored})  # has no run
            before = {key: -key if key in updated else key for key in range(stored) if key not in deleted}
            before[stored] = stored

            absent = dice.sample(range(stored + 1, 2 * stored), asked // 2)
            keys = [stored, *absent, *dice.sample(range(stored), asked // 2)]
            taken = set(before.values())
            codes = dice.sample(range(2 * stored), len(keys))
            # A row breaks one rule at most.
            codes = [3 * stored + key if key in before else code for key, code in zip(keys, codes)]
            after = before | {key: code for key, code in zip(keys, codes) if key not in before and code not in taken}
            ends = keys + dice.sample(range(stored + stored // 8), 2 * asked)
            pairs = [(dice.choice(ends), dice.choice(ends)) for _ in range(asked)]
            edges = pyarrow.table({"from": [key_of(a) for a, _ in pairs], "to": [key_of(b) for _, b in pairs]})
            graph.load(make_nodes(keys, codes) | {"E": edges}, on_error="skip", max_errors=3 * asked, workers=0)

            nodes = {row["id"]: row["code"] for row in graph.to_arrow("N").to_pylist()}
            self.assertTrue(nodes == {key_of(key): code for key, code in after.items()})
            joined = [(key_of(a), key_of(b)) for a, b in pairs if a in after and b in after]
            self.assertEqual([(row["from"], row["to"]) for row in graph.to_arrow("E").to_pylist()], joined)
            self.assertTrue(0 < len(joined) < asked and 0 < len(after) - len(before) < asked)

    def test_integer_keys(self) -> None:
        self.expect_model("int64", int, rows=2000, asked=1400)

    def test_text_keys(self) -> None:
        self.expect_model("string", str, rows=2000, asked=1400)

    def test_text_keys_with_equal_hashes(self) -> None:
        with mock.patch.dict("os.environ", SLUICE_TEST_EQUAL_HASHES="1"):
            self.expect_model("string", str, rows=100, asked=70)


if __name__ == "__main__":
    main()
