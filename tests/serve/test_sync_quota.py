#!/usr/bin/env python3
"""A sync of a hosted graph that is at its quota."""


from serve.serving import ServeTest, insert
from support.program import main
from support.seeds import noise_text


class Quota(ServeTest):
    def test_a_sync_may_delete_rows(self):
        self.graphs("G")
        rows = ["%d,%s\n" % (row, noise_text(100000)) for row in range(60)]
        self.load("P=" + self.write("all.csv", "id,v\n" + "".join(rows)))
        self.configure({"path": "G", "quota": "8M"})
        self.serve()
        self.assertEqual(self.say(self.mutate(insert(100))).error["code"], "QUOTA")
        for command, kept in ("load", 2), ("import", 1):
            self.write("some.csv", "id,v\n" + "".join(rows[:kept]))
            said = self.say(self.start(command, "G", "P=some.csv", "--mode", "sync", "--max-deleted", "100%"))
            self.assertEqual(said.code, 0, said.err)
            self.assertEqual(self.keys(), list(range(kept)))
        self.end()


if __name__ == "__main__":
    main()
