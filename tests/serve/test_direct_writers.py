#!/usr/bin/env python3
"""Commands write through a running host, and a read-only or "copied" graph refuses every writer but its host."""

import json
import os
import shutil
import signal
import subprocess
import threading
from pathlib import Path
from typing import Any

from machines import MachinesTest
from managed import ManagedTest, sluice
from serving import SCHEMA, insert
from support.program import TIMEOUT, main
from support.s3 import shared_server, without_aws
from support.s3_proxy import FaultProxy, Request
from support.seeds import noise

CREATE = "CREATE (:P {id: 9})"
WEEK = 7 * 86400


class GuardTest(ManagedTest):  # type: ignore[misc]
    def reload(self, **host: object) -> None:
        self.configure_api(host={"directory": "tenants", "http": self.http_path, **host})
        self.command("reload", "--socket", self.socket_path)

    def directory(self, name: str = "t") -> str:
        return str(self.path("tenants/" + self.operator.show(name)["entry"]))

    def check_refusal(self, *words: str, **options: Any) -> None:
        said = self.command(*words, code=5, **options).err
        self.assertIn(f"only the host at {self.socket_path} may write", said)
        self.assertIn("sluice host release", said)

    def check_commands(self, graph: str) -> None:
        """No command that writes changes the graph, which has the row 1 and the branch side."""
        self.write("p.csv", "id,v\n9,x\n")
        before = self.command("log", graph, "--json").out, self.command("branch", "list", graph, "--json").out
        for line in (
            "import G P=p.csv",
            "import G P=p.csv --branch new --create-branch",
            "load G P=p.csv",
            f"mutate G {self.write('m.jsonl', insert(9))}",
            "undo G head",
            "merge G side",
            "branch create G new",
            "branch delete G side",
            "checkpoint create G now",
            "gc G",
            "optimize G",
            "recover G",
        ):
            with self.subTest(line):
                self.check_refusal(*(graph if word == "G" else word for word in line.split()))
        self.check_refusal("query", graph, CREATE)
        after = self.command("log", graph, "--json").out, self.command("branch", "list", graph, "--json").out
        self.assertEqual((after, self.keys(graph)), (before, [1]))
        self.command("import", graph, "P=p.csv", "--dry-run")
        self.command("verify", graph)

    def fill(self, graph: str) -> None:
        self.command("query", graph, "CREATE (:P {id: 1})", "--op-id", "first")
        self.command("branch", "create", graph, "side")


class Guards(GuardTest):
    def begin_copied(self) -> str:
        self.manage(backup={"destination": "copy", "lag_seconds": 0.1})
        self.tenant("t")
        self.fill(graph := self.directory())
        return graph

    def test_a_copied_tenant_refuses_commands_while_its_host_is_down(self) -> None:
        graph = self.begin_copied()
        self.end(signal.SIGKILL, -signal.SIGKILL)
        self.check_commands(graph)
        retry = self.command("query", graph, "CREATE (:P {id: 1})", "--op-id", "first", "--json", code=5).error
        self.assertIsNone(retry["committed"])  # the copy might lack it
        self.restart()
        self.command("import", graph, "P=p.csv")
        self.end()
        self.check_refusal("query", graph, "CREATE (:P {id: 10})")
        self.assertEqual(self.keys(graph), [1, 9])

    def test_a_handle_follows_the_settings(self) -> None:
        backup = {"destination": "copy", "lag_seconds": 0.1, "acknowledge": "local"}
        self.manage(backup=backup)
        self.tenant("t")
        graph = self.enterContext(sluice.Graph.open(self.directory()))
        graph.query("CREATE (:P {id: 1})")
        writes = (
            lambda: graph.query(CREATE),
            lambda: graph.load({"P": [{"id": 9}]}),
            lambda: sluice.import_graph(graph.path, {"P": [{"id": 9}]}, workers=0),
            lambda: graph.create_branch("side"),
            lambda: graph.gc(),
            lambda: graph.optimize(),
        )
        for key, (name, value) in enumerate([("read_only", True), ("acknowledge", "copied")], 2):
            transaction = graph.transaction()
            transaction.query(CREATE)
            self.operator.update("t", **{name: value})
            for write in transaction.commit, *writes:
                self.assertIn(self.socket_path, str(self.fails("FENCED", write)))
            self.operator.update("t", **{name: None})
            graph.query("CREATE (:P {id: $id})", {"id": key})
        self.reload(backup={**backup, "acknowledge": "copied"})
        self.fails("FENCED", graph.query, CREATE)
        self.reload(backup=backup)
        graph.query("CREATE (:P {id: 4})")
        self.assertEqual(self.keys(graph.path), [1, 2, 3, 4])

    def test_copies_of_a_guarded_graph_can_be_written(self) -> None:
        graph = self.begin_copied()
        self.command("backup", graph, "saved")
        self.command("backup", "t", "fetched", env={"SLUICE_SOCKET": self.socket_path})
        self.command("export", graph, "exported")
        self.command("import", "imported", "exported")
        self.end()
        shutil.copytree(graph, self.path("copied"))
        for name in "saved", "fetched", "imported", "copied":
            self.command("query", name, CREATE)
            self.assertEqual(self.keys(name), [1, 9])

    def test_a_listed_graph_leaves_by_a_reload_or_a_release(self) -> None:
        self.graphs("G", "H", "shared")
        listed = [{"path": "shared"}, {"path": "G", "read_only": True}, {"path": "H", "read_only": True}]
        self.manage(graphs=listed)
        self.assertIn("a running host serves", self.command("host", "release", "G", code=3).err)
        self.reload(graphs=listed[:2])
        self.end()
        self.check_refusal("query", "G", CREATE)
        for released in True, False:
            self.assertEqual(self.command("host", "release", "G", "--json").document, {"released": released})
        for name in "G", "H", "shared":
            self.command("query", name, CREATE)

    def test_a_graph_that_is_listed_under_another_path_keeps_its_guard(self) -> None:
        self.graphs("G")
        Path(self.path("link")).symlink_to("G")
        self.manage(graphs=[{"path": "G", "read_only": True}])
        self.configure_api(
            host={
                "directory": "tenants",
                "http": self.http_path,
                "graphs": [{"path": "link", "name": "G", "read_only": True}],
            }
        )
        self.say(self.start("reload", "--socket", self.socket_path))  # which may find the directory still in use
        self.end()
        self.check_refusal("query", "G", CREATE)

    def test_a_change_is_not_acknowledged_before_its_guard_is_flushed(self) -> None:
        self.manage()
        self.tenant("t", 1)
        graph = self.directory()
        self.end()
        self.restart("guard.before_flush=killpool")
        change = "tenant", "set", "t", "--settings", '{"read_only": true}', "--socket", self.socket_path, "--json"
        error = self.say(self.start(*change)).error
        self.assertEqual((error["code"], error["committed"]), ("IO", None))
        self.assertEqual(self.finish(self.server).code, -9)
        self.check_refusal("query", graph, CREATE)
        killed = self.start("serve", "--config", "c.json", env={"SLUICE_FAILPOINT": "guard.before_flush=killpool"})
        self.assertEqual(self.finish(killed).code, -9)  # it finds the guard in place, and flushes it all the same
        self.restart()
        self.operator.update("t", read_only=True)
        self.end()
        self.command("host", "release", graph, env={"SLUICE_FAILPOINT": "guard.before_flush=kill"}, code=-9)

    def test_a_change_fails_unless_its_guard_is_stored_and_flushed(self) -> None:
        self.manage(failpoint="guard.before_flush=error@*")
        token = self.tenant("t", 1)
        self.tenant("other", 1)
        for read_only in True, True, None, None, True:
            error = self.fails("IO", self.operator.update, "t", read_only=read_only)
            self.assertEqual((error.committed, "guard" in str(error)), (True, True))
        error = self.say(self.start("reload", "--socket", self.socket_path, "--json")).error
        self.assertEqual((error["code"], error["committed"]), ("IO", True))
        self.operator.update("other", weight=2)
        self.operator.revoke("t", "app")
        self.assertFalse(self.accepts("t", token))
        self.operator.remove("t", keep="1d")
        self.fails("IO", self.operator.restore, "t")
        self.end(signal.SIGKILL, -signal.SIGKILL)
        self.restart()
        obstacle = Path(self.directory("other"), "cache/guard")
        obstacle.mkdir()
        self.fails("IO", self.operator.update, "other", read_only=True)
        obstacle.rmdir()
        self.operator.update("other", read_only=True)
        self.command("reload", "--socket", self.socket_path)
        self.end()

    def test_a_reload_fails_while_a_guard_is_not_flushed(self) -> None:
        self.graphs("G")
        self.manage("G", failpoint="guard.before_flush=stop")
        self.configure_api(host={"graphs": [{"path": "G", "read_only": True}]})
        error = self.say(self.start("reload", "--socket", self.socket_path, "--json")).error
        self.assertEqual((error["code"], error["committed"]), ("IO", True))
        self.end()

    def test_a_start_and_a_reload_flush_the_guards_that_they_change(self) -> None:
        self.graphs("G")
        self.manage("G", failpoint="guard.before_flush=killpool")
        self.configure_api(host={"graphs": [{"path": "G", "read_only": True}]})
        self.say(self.start("reload", "--socket", self.socket_path))
        self.assertEqual(self.finish(self.server).code, -9)
        self.check_refusal("query", "G", CREATE)
        os.remove(self.path("G/cache/guard"))  # as a power loss before the flush may
        killed = self.start("serve", "--config", "c.json", env={"SLUICE_FAILPOINT": "guard.before_flush=killpool"})
        self.assertEqual(self.finish(killed).code, -9)
        self.check_refusal("query", "G", CREATE)

    def test_the_shell_begins_no_transaction_while_the_host_is_down(self) -> None:
        graph = self.begin_copied()
        self.end()
        shell = self.start("shell", graph, stdin=subprocess.PIPE)
        said = shell.communicate(f":begin\n{CREATE};\n:commit\n".encode())[1].decode()
        self.assertEqual(shell.returncode, 5, said)
        self.assertIn("through that host while it runs", said)

    def test_another_host_is_refused_too(self) -> None:
        self.graphs("G")
        self.manage(graphs=[{"path": "G", "read_only": True}])
        self.end()
        first, self.socket_path = self.socket_path, self.socket_path + "2"
        self.manage("G")
        self.assertIn(f"only the host at {first} ", self.command("query", "G", CREATE, code=5).err)

    def test_a_guard_that_cannot_be_read_admits_only_hosts(self) -> None:
        self.graphs("G")
        self.write("G/cache/guard", "")
        self.assertIn("only the graph's host", self.command("query", "G", CREATE, code=5).err)
        self.manage("G")
        self.end()
        self.command("query", "G", CREATE)

    def test_the_stored_guard(self) -> None:
        self.graphs("G")
        inode = Path(self.path("G")).stat().st_ino
        self.write("G/cache/guard", f"{inode:016x} 0006572d8b1c4000 {self.socket_path}\0people\0")
        self.assertIn('calls "people" and copies', self.command("query", "G", CREATE, code=5).err)


class InBucket(GuardTest):
    def test_a_read_only_graph_refuses_direct_writers(self) -> None:
        store = shared_server()
        address = f"s3://{store.make_bucket()}/G"
        self.environment = {**without_aws(self.environment), **store.environment, "SLUICE_CACHE_DIR": self.path("c")}
        self.command("init", address, "--schema", self.write("schema.json", SCHEMA))
        self.fill(address)

        def configure(**settings: object) -> None:
            self.configure({"path": address, "name": "g", **settings})

        def await_exit_status(status: int) -> None:
            """A host waits only briefly for the store."""
            self.until("the guard", lambda: self.say(self.start("recover", address)).code == status, pause=0.05)

        configure(read_only=True)
        self.serve()
        await_exit_status(5)
        self.command("host", "release", address, code=3)
        self.end()
        self.check_commands(address)
        for copy in "saved", address + "2":
            self.command("backup", address, copy)
            self.command("query", copy, CREATE)
        configure()
        self.serve()
        await_exit_status(0)
        configure(read_only=True)
        self.command("reload", "--socket", self.socket_path)
        await_exit_status(5)
        self.end()
        self.command("host", "release", address)
        self.command("query", address, CREATE)

    def test_a_direct_write_that_precedes_a_slow_guard_is_kept(self) -> None:
        store = shared_server()
        address = f"s3://{store.make_bucket()}/G"
        self.environment = {**without_aws(self.environment), **store.environment, "SLUICE_CACHE_DIR": self.path("c")}
        self.command("init", address, "--schema", self.write("schema.json", SCHEMA))
        proxy, released = FaultProxy(store), threading.Event()
        self.addCleanup(proxy.close)
        self.addCleanup(released.set)

        def hold_writes(request: Request) -> None:
            if request.method == "PUT":
                released.wait(TIMEOUT)

        self.configure({"path": address, "name": "g"})
        self.serve(env={**proxy.environment, "SLUICE_CACHE_DIR": self.path("host-cache")})
        proxy.rule = hold_writes
        self.configure({"path": address, "name": "g", "read_only": True})
        self.command("reload", "--socket", self.socket_path)
        self.command("query", address, CREATE)
        released.set()
        self.until("the guard", lambda: self.say(self.start("recover", address)).code == 5, pause=0.05, step=1)
        self.end()
        self.assertEqual(self.command("count", address, "P").out.split()[-1], "1")


class ThroughTheHost(GuardTest):
    def test_every_form_of_import_is_a_job(self) -> None:
        self.manage(backup={"destination": "copy", "lag_seconds": 0.1})  # so a direct import would fail
        self.operator.create("t", {"nodes": {}, "edges": {}})
        graph = self.directory()
        self.write("City.csv", "id,name\n1,Oslo\n2,Rome\n")
        self.write("Shop.csv", "id,city\n1,1\n2,?\n")
        self.command("import", graph, "City.csv", "Shop.csv", "--link", "Shop.city=City", "--null", "?")
        self.write("Shop.csv", "id,city\n1,2\n2,?\n3,1\nx,1\n")  # the graph remembers both flags
        self.command("import", graph, "Shop.csv", "--mode", "upsert", "--on-error", "skip", "--rejects", "bad.jsonl")
        self.assertEqual(len(self.read("bad.jsonl").splitlines()), 1)
        self.command("import", graph, self.write("Town.csv", "id\n7\n"), "--plan-out", "plan.json")
        self.command("import", graph, "--plan", "plan.json")
        piped = self.start("import", graph, "Village=-", stdin=subprocess.PIPE)
        said = piped.communicate(b"id\n8\n")
        self.assertEqual(piped.returncode, 0, said)
        text = "MATCH (s:Shop)-->(c) WITH s, c ORDER BY s.id "
        text += "RETURN collect(c.name) AS cities, COUNT { (:Town|Village) } AS n"
        self.assertEqual(self.command("query", graph, text, "--json").document, {"cities": ["Rome", "Oslo"], "n": 2})

    def test_rejects_are_written_by_the_command(self) -> None:
        self.manage()
        self.tenant("t")
        graph = self.directory()
        self.write("p.csv", "id,v\n1,a\nx,b\n")
        words = ("import", graph, "P=p.csv", "--on-error", "skip", "--mode", "upsert", "--rejects")
        self.assertIn("inside the graph", self.command(*words, graph + "/bad", code=2).err)
        self.assertIn("nowhere/bad", self.command(*words, "nowhere/bad", code=2).err)
        self.assertEqual(self.keys(graph), [])
        self.assertIn('"record":"x,b"', self.command(*words, "/dev/stdout").out)
        self.addCleanup(os.umask, os.umask(0o077))
        self.command(*words, "bad.jsonl")
        self.assertEqual(Path(self.path("bad.jsonl")).stat().st_mode & 0o777, 0o600)

    def test_a_suggested_import_has_only_the_users_flags(self) -> None:
        self.manage()
        self.tenant("t")
        said = self.command("import", self.directory(), self.write("Twice.csv", "id,v\n1,a\n1,b\n"), code=4).err
        self.assertIn("Twice.csv --key Twice=`", said)

    def test_an_import_meets_the_quota_and_read_only(self) -> None:
        self.manage()
        self.tenant("t", quota="8M")
        self.write("p.csv", "id,v\n" + "".join(f"{key},{noise(4000).hex()}\n" for key in range(3000)))
        self.assertEqual(self.say(self.start("import", self.directory(), "P=p.csv", "--json")).error["code"], "QUOTA")
        self.operator.update("t", read_only=True)
        refusal = self.command("import", self.directory(), "P=p.csv", "--json", code=3).error
        self.assertEqual((refusal["details"]["read_only"], self.keys(self.directory())), (True, []))

    def test_load_csv_gets_its_files_from_the_client(self) -> None:
        self.manage(backup={"destination": "copy", "lag_seconds": 0.1})
        self.tenant("t")
        graph = self.directory()
        Path(self.path("in")).mkdir()
        for key in 1, 2:
            self.write(f"in/{key}.csv", f"id\n{key}\n")
        self.write("outside.csv", "id\n3\n")
        load = "UNWIND $names AS name LOAD CSV WITH HEADERS FROM 'file:///' + name AS row "
        create = ("query", graph, load + "CREATE (:P {id: toInteger(row.id)})", "--import-dir", "in", "--params")
        for name in "missing.csv", "../outside.csv":
            said = self.command(*create, json.dumps({"names": ["1.csv", name]}), code=2).err
            self.assertIn(f"{name}: no such file below", said)
        self.command(*create, json.dumps({"names": ["1.csv", "2.csv"]}))
        self.assertEqual(self.keys(graph), [1, 2])
        read = ("query", "t", load + "RETURN row.id AS id", "--json", "--params")
        rows = self.command(*read, '{"names": ["outside.csv"]}', env={"SLUICE_SOCKET": self.socket_path})
        self.assertEqual(rows.lines, [{"id": "3"}])
        self.operator.update("t", read_only=True)
        self.command(*create, '{"names": []}', code=3)

    def test_a_name_of_two_graphs_is_refused(self) -> None:
        self.graphs("listed", "local")
        self.manage("listed")
        self.tenant("t", 1)
        self.tenant("exported", 1)
        self.environment["SLUICE_SOCKET"] = self.socket_path
        self.command("backup", "t", "t")
        for words in ("query", "t", CREATE), ("count", "t"), ("gc", "t"), ("backup", "t", "b"), ("mcp", "t"):
            said = self.command(*words, code=2).err
            self.assertIn(f"on the host at {self.socket_path} and the local graph ./t", said)
        self.command("export", "exported", "exported")
        for name in "./t", "exported", "listed", "local":
            self.command("query", name, CREATE)
        self.assertEqual((self.keys(self.directory()), self.keys(self.directory("exported"))), ([1], [1, 9]))
        self.end()
        self.assertIn("write ./t", self.command("query", "t", "CREATE (:P {id: 2})", code=8).err)
        self.command("query", "listed", "CREATE (:P {id: 2})")
        self.assertEqual(self.keys("t"), [1, 9])


class Restored(MachinesTest):  # type: ignore[misc]
    def test_graphs_are_guarded_before_their_new_host_starts(self) -> None:
        a, b, c = (self.machine(destination=self.path("copy"), lag_seconds=0.1) for _ in range(3))
        a.boot()
        a.tenant("copied", 1)
        a.tenant("local", 1, acknowledge="local")
        a.tenant("frozen", 1, acknowledge="local")
        a.operator.update("frozen", read_only=True)
        entries = {name: a.operator.show(name)["entry"] for name in ("copied", "local", "frozen")}
        a.end()
        for machine, flags in (b, ()), (c, ("--take-over",)):
            machine.run_host("restore", *flags)
            for name, code in ("copied", 5), ("local", 0), ("frozen", 5):
                with self.subTest(name, flags=flags):
                    machine.command("query", "tenants/" + entries[name], CREATE, code=code)
        c.boot()
        c.command("query", "tenants/" + entries["copied"], CREATE)

    def test_a_repeated_restore_completes_the_guard(self) -> None:
        a = self.machine(destination=self.path("copy"), lag_seconds=0.1)
        a.boot()
        a.tenant("t", 1)
        graph = "tenants/" + a.operator.show("t")["entry"]
        a.end()
        shutil.rmtree(a.path(graph))
        for point in "host_restore.after_copy", "guard.before_flush", "guard.before_flush":
            a.run_host("restore", env={"SLUICE_FAILPOINT": point + "=kill"}, code=-9)
        a.run_host("restore")
        a.command("query", graph, CREATE, code=5)


class Uncopied(MachinesTest):  # type: ignore[misc]
    def test_copied_counts_only_from_the_end_of_the_earlier_writes(self) -> None:
        a = self.machine(destination=self.path("copy"), lag_seconds=0.1)
        a.boot()
        a.tenant("t", 1, acknowledge="local")
        graph = "tenants/" + a.operator.show("t")["entry"]
        load = a.start("load", graph, "P=-", stdin=subprocess.PIPE)
        a.until("the load", lambda: "load" in a.command("jobs", graph).out)
        a.operator.update("t", acknowledge="copied")
        since = Path(a.path(graph + "/cache/guard")).read_text().split()[1]
        self.assertEqual(int(since, 16), 2**63 - 1)
        load.communicate(b"id\n2\n")
        self.assertEqual(load.returncode, 0)
        a.until("the guard's time", lambda: since not in a.read(graph + "/cache/guard"), step=5)

    def test_what_a_standby_has_fetched_never_expires(self) -> None:
        a, b = (self.machine(destination=self.path("copy"), lag_seconds=0.1) for _ in range(2))
        a.boot()
        a.tenant("t", 1)
        graph = "tenants/" + a.operator.show("t")["entry"]
        b.boot("--standby")
        b.until("the guard", Path(b.path(graph + "/cache/guard")).exists, step=1)
        a.end()
        shutil.copytree(self.path("copy"), self.path("earlier"))
        self.clock.skip(1)
        a.boot()
        a.command("query", graph, CREATE)
        b.until("the commit", lambda: b.keys(graph) == [1, 9], step=1)
        a.end()
        b.end()
        shutil.rmtree(self.path("copy"))
        shutil.copytree(self.path("earlier"), self.path("copy"))  # the destination loses an acknowledged write
        b.boot("--standby")
        b.until("the rewind", lambda: b.status().get("uncopied_directories") == 1, step=1)
        self.assertIsNone(b.run_host("uncopied").document["uncopied"][0]["expires"])

    def test_only_commits_that_were_never_acknowledged_expire(self) -> None:
        a, b = (self.machine(destination=self.path("copy"), lag_seconds=0.1) for _ in range(2))
        a.boot()
        paths = {}
        for name in "copied", "local", "earlier":
            a.tenant(name, 1, **({"acknowledge": "local"} if name == "local" else {}))
            paths[name] = Path(a.path("tenants/" + a.operator.show(name)["entry"]))
        a.end()
        guard = (paths["copied"] / "cache/guard").read_bytes()
        for path in paths.values():
            a.command("host", "release", str(path))
            a.command("query", str(path), CREATE)
        (paths["copied"] / "cache/guard").write_bytes(guard)  # as if the host had died before it copied that commit
        b.run_host("restore", "--take-over")
        self.clock.skip(1)
        a.boot()  # which guards "earlier" only after its commit, as at an upgrade
        a.end()
        a.boot("--standby")
        a.until("the rewinds", lambda: a.status().get("uncopied_directories") == 3, step=1)

        def find_expiries() -> dict[str, bool]:
            return {each["graph"]: bool(each["expires"]) for each in a.run_host("uncopied").document["uncopied"]}

        self.assertEqual(find_expiries(), {"copied": True, "local": False, "earlier": False})
        self.clock.skip(WEEK - 3600)
        a.await_rest()
        self.assertIn("copied", find_expiries())
        self.clock.skip(7200)
        a.until("the expiry", lambda: a.status()["uncopied_directories"] == 2, step=1)
        self.assertEqual(find_expiries(), {"local": False, "earlier": False})


if __name__ == "__main__":
    main()
