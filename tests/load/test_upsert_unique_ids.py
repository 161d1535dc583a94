"""An upsert declares the unique values that it sets, also if an earlier constraint of the type was dropped."""

import os
import signal
from typing import Any

from support.program import ProgramTest, main


def schema(*unique: str) -> Any:
    properties = {"id": "int64", "a": "int64?", "b": "int64?"}
    return {"nodes": {"P": {"key": "id", "properties": properties, "unique": [[name] for name in unique]}}}


class UniqueIds(ProgramTest):
    def test_a_concurrent_insert_of_the_same_value_is_refused(self) -> None:
        self.init(schema("a", "b"))
        self.load("P=" + self.write("old.csv", "id,b\n1,1\n"))
        self.done("schema", "apply", "G", self.write("fewer.json", schema("b")), "--allow=rule-dropped")
        self.write("new.csv", "id,b\n1,5\n")
        load = ("load", "G", "P=" + self.write("insert.csv", "id,b\n2,5\n"), "--json")
        process = self.start(*load, env={"SLUICE_FAILPOINT": "prepare.after_plan=stop"})
        stopped = self.stopped_process(process)
        upsert = self.finish(self.start("load", "G", "P=new.csv", "--mode", "upsert"))
        os.kill(stopped, signal.SIGCONT)
        insert = self.finish(process)
        self.assertEqual((upsert.code, self.rows("P")), (0, [{"id": 1, "a": None, "b": 5}]))
        self.assertEqual(insert.error["code"], "CONSTRAINT_UNIQUE")


if __name__ == "__main__":
    main()
