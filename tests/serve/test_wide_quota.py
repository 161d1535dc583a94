"""Rows that a wide commit puts into its log record stop at the quota, as staged rows do."""

from pathlib import Path

from gateway import ApiTest
from support.program import main


class WideQuota(ApiTest):
    def test_a_load_and_a_statement_are_refused(self) -> None:
        self.environment["SLUICE_TEST_LARGE_SCHEMAS"] = "1"
        self.done("init", "G", "--open")
        self.write("G/padding", bytes(8 << 20))  # the least quota
        used = sum(path.stat().st_blocks * 512 for path in Path(self.path("G")).rglob("*"))
        self.configure({"path": "G", "quota": used + (1 << 20)})
        self.serve()
        text = "x" * 1000
        inputs = [f":L{i}=" + self.write(f"{i}.csv", "s\n" + f"{text}\n" * 50) for i in range(40)]
        nodes = ",".join(f"(:L{i} {{s: s}})" for i in range(40))
        create = f"WITH '{text}' AS s UNWIND range(1, 50) AS i CREATE {nodes}"
        for words in (["load", "G", *inputs], ["query", "G", create]):
            refused = self.say(self.start(*words, "--json"))
            self.assertEqual(refused.code, 10, words[0])
            self.assertEqual((refused.error["code"], refused.error["committed"]), ("QUOTA", False))
        self.assertEqual(self.say(self.start("query", "G", create.replace("50)", "10)"))).code, 0)
        self.end()


if __name__ == "__main__":
    main()
