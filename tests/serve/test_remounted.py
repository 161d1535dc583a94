"""A host with tenants and a continuous copy, on a volume that Kubernetes mounts with fsGroup."""

import os

from serve.serving import ServeTest
from support.program import main
from support.remount import remount, writable_by_group


class Remounted(ServeTest):
    def command(self, *words: str) -> str:
        result = self.say(self.start(*words, env={"SLUICE_SOCKET": self.socket_path}))
        self.assertEqual(result.code, 0, result.err)
        return result.out

    def test_it_serves_and_copies_after_each_mount(self) -> None:
        os.mkdir(self.path("data"))
        self.configure(directory="data/tenants", backup={"destination": "data/backup", "lag_seconds": 0.1})
        for name in "a", "b":
            remount(self.path("data"))
            self.serve()
            self.assertEqual(writable_by_group(self.path("data/tenants")), [])
            self.command("tenant", "create", name, "--open")
            remount(self.path("data"))
            self.command("query", "a", "CREATE (:A)")
            self.command("tenant", "set", name, "--settings", '{"quota": "1.5 GiB"}')
            self.end()
            self.assertEqual(writable_by_group(self.path("data")), [self.path("data")])
        self.serve()
        self.assertEqual(self.command("query", "a", "MATCH (a:A) RETURN count(*) AS n", "--json"), '{"n":2}\n')
        self.end()


if __name__ == "__main__":
    main()
