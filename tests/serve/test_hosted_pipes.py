"""A named pipe is no file of that name, although a host gets only its bytes."""

import os
import threading
from pathlib import Path

from gateway import ApiTest
from support.program import main


class HostedPipes(ApiTest):  # type: ignore[misc]
    def test_only_a_file_gets_the_remembered_format(self) -> None:
        self.write("T.csv", "id,w\n1,a\n2,?\n")
        path, text = Path(self.path("T.csv")), "id,w\n1,?\n"
        self.done("import", "G", "T.csv", "--null", "?")
        self.configure_api("G")
        self.serve()
        for graph, env in ("G", {"SLUICE_SOCKET": self.socket_path}), (self.url(), {"SLUICE_TOKEN": "G-admin"}):
            for is_pipe in True, False:
                os.remove(self.path("T.csv"))
                if is_pipe:
                    os.mkfifo(self.path("T.csv"))
                writer = threading.Thread(target=path.write_text, args=(text,), daemon=True)
                writer.start()
                if not is_pipe:
                    writer.join()
                loaded = self.finish(self.start("load", graph, "T=T.csv", "--mode", "upsert", env=env))
                self.assertEqual(loaded.code, 0, loaded.err)
                found = self.finish(self.start("query", graph, "MATCH (t:T {id: 1}) RETURN t.w", env=env))
                self.assertEqual("?" in found.out, is_pipe)


if __name__ == "__main__":
    main()
