"""Doubts, --allow and --no-strict, for each kind of write and each way to run it."""

import gzip
import json
import os
import pickle
from collections.abc import Callable
from typing import Any, NamedTuple

import support.package  # noqa: F401
import sluice
from gateway import ApiTest
from support.program import main

Document = dict[str, Any]
SCHEMA = {"open": True, "nodes": {
    "P": {"key": "id", "properties": {"id": "int64", "v": "string?", "_extra": "json?"}},
    "Q": {"labels": ["P", "Q"], "key": "id", "properties": {"id": "int64", "v": "string?"}}}}
FILES = {"narrow.jsonl": '{"id": 1}\n', "full.csv": "id,v\n1,new\n", "bad.csv": "id,v\nx,y\n", "more.csv": "id\n7\n",
         "some.csv": "id\n8\nx\n", "both.csv": "id,v\n1,b\n5,q\n", "rotated/rows.csv": "id\n10\n",
         "rotated/rows.csv.gz": gzip.compress(b"id\n11\n")}
RISKS = {"values-removed": "dropped", "file-empty": "dropped"}


class Write(NamedTuple):
    operation: str
    subject: str  # the input, branch, place or schema file
    fields: Document = {}


class Case(NamedTuple):
    code: str
    doubtful: Write
    clean: Write
    prepare: Callable[[sluice.Graph, str], object] = lambda graph, branch: None


def add_similar_rows(graph: sluice.Graph, branch: str) -> None:
    for name in "similar", "other":
        graph.create_branch(f"{name}-{branch}", branch)
        graph.query("CREATE (:Tag {name: $name})", {"name": name}, branch=f"{name}-{branch}")
    graph.query("CREATE (:Tag {name: 'similar'})", branch=branch)


def delete_map_then_add_points(graph: sluice.Graph, branch: str) -> None:
    graph.load({"P": [{"id": 2, "_extra": {"at": {"$point": "SRID=4326;POINT(12.5 55.7)"}}}]}, branch=branch)
    graph.create_checkpoint(f"map-{branch}", branch=branch)
    graph.query("MATCH (p:P {id: 2}) DELETE p", branch=branch)
    graph.create_checkpoint(f"deleted-{branch}", branch=branch)
    graph.query("CREATE (:P {id: 3, at: point({x: 1, y: 2})})", branch=branch)
    graph.query("CREATE (:P {id: 4})", branch=branch)


SYNC = {"mode": "sync"}
CASES = [
    Case("values-removed", Write("load", "type:P=narrow.jsonl", SYNC), Write("load", "type:P=full.csv", SYNC)),
    Case("values-removed", Write("import", "type:P=narrow.jsonl", SYNC), Write("import", "type:P=full.csv", SYNC)),
    Case("rows-similar", Write("merge", "similar-{}"), Write("merge", "other-{}"), add_similar_rows),
    Case("map-as-point", Write("undo", "deleted-{}"), Write("undo", "head"), delete_map_then_add_points),
    Case("map-as-point", Write("revert", "map-{}"), Write("revert", "head~1"), delete_map_then_add_points),
]
LOADS = [  # whose warnings arise elsewhere in the job
    Case("file-empty", Write("load", "P=bad.csv", {"on_error": "skip", "inputs": ["P=more.csv"]}),
         Write("load", "P=some.csv", {"on_error": "skip"})),
    Case("values-removed", Write("load", ":P=narrow.jsonl", SYNC), Write("load", ":P=both.csv", SYNC)),
    Case("name-similar", Write("load", "Tags=more.csv"), Write("load", ":Other=more.csv"),
         lambda graph, branch: graph.query("CREATE (:Tag)", branch=branch)),
    Case("files-overlap", Write("load", "P=rotated"), Write("load", "P=some.csv", {"on_error": "skip"})),
]


class Refused(Exception):
    pass


class Strict(ApiTest):
    def setUp(self) -> None:
        super().setUp()
        os.mkdir(self.path("rotated"))
        for name, content in FILES.items():
            self.write(name, content)
        self.init(SCHEMA)
        with sluice.Graph.open(self.path("G")) as graph:
            graph.load({"P": [{"id": 1, "v": "a"}], "Q": [{"id": 5, "v": "q"}]})
        self.branches, self.is_hosted = 0, False

    # ---- the ways: each returns the commit, whether it is repeated, and the coded warnings ----

    def by_command(self, place: str, **env: str) -> Callable[..., Any]:
        def run(write: Write, branch: str, **options: Any) -> Any:
            subject = write.subject.format(branch)
            words = {"merge": ["merge", place, subject, "--into", branch],
                     "revert": ["revert", place, "--to", subject, "--branch", branch],
                     "schema": ["schema", "apply", place, subject, "--branch", branch],
                     }.get(write.operation, [write.operation, place, subject, "--branch", branch])
            for name, value in {**write.fields, **options}.items():
                flag = "--op-id" if name == "operation" else "--" + name.replace("_", "-")
                for each in value if isinstance(value, list) else [value]:
                    words += [each] if name == "inputs" else [flag] if each is True else [flag, each]
            done = self.finish(self.start(*words, "--json", env=env))
            if done.code == 3:  # look-alikes are a conflict unless their code is allowed
                self.assertIn("--keep-apart", done.err)
                raise Refused("rows-similar")
            if done.code != 0:
                self.assertEqual((done.code, done.error["code"], done.error["committed"]),
                                 (4, "CONSTRAINT_CHECK", False), done.err)
                code = done.error["details"]["warning"]
                self.assertIn(f"[{code}]\n", done.err)
                self.assertIn(f"--allow {code}", done.err)
                raise Refused(code)
            result = done.document
            return (result["commit"] or {}).get("id"), result.get("repeated"), result["coded_warnings"]

        return run

    def by_python(self, graph: sluice.Graph, **shared: Any) -> Callable[..., Any]:
        def call(write: Write, branch: str, options: Document) -> Any:
            subject = write.subject.format(branch)
            if write.operation == "merge":
                merged = graph.merge(subject, into=branch, **options, **shared)
                self.assertEqual(merged.coded_warnings, merged.receipt.coded_warnings)
                return merged.receipt
            if write.operation == "schema":
                return graph.apply_schema(json.loads(self.read(subject)), branch=branch, **options, **shared)
            if write.operation == "revert":
                return graph.revert(subject, branch=branch, **options)
            if write.operation == "undo":
                return graph.undo(subject, branch=branch, **options, **shared)
            inputs = [each.split("=") for each in (subject, *options.pop("inputs", ()))]
            data = {inputs[0][0]: [self.path(path) for _, path in inputs]}
            if write.operation == "load":
                return graph.load(data, branch=branch, **options, **shared)
            return sluice.import_graph(graph, data, branch=branch, **options, **shared)

        def run(write: Write, branch: str, **options: Any) -> Any:
            try:
                done = call(write, branch, {**write.fields, **options})
            except sluice.MergeConflict as error:
                self.assertEqual([each.kind for each in error.conflicts], ["look-alike"])
                raise Refused("rows-similar") from None
            except sluice.SluiceError as error:
                self.assertEqual((error.code, error.reason, error.committed),
                                 ("CONSTRAINT_CHECK", "strict", False), error)
                self.assertIn(f"allow='{error.details['warning']}'", error.hint)
                raise Refused(error.details["warning"]) from None
            if isinstance(done, dict):
                return done["commit"]["id"], done["repeated"], done["coded_warnings"]
            self.assertEqual((len(done), pickle.loads(pickle.dumps(done)).coded_warnings), (12, done.coded_warnings))
            return done.commit, done.repeated, [each._asdict() for each in done.coded_warnings]

        return run

    # ---- the promise ----

    def check(self, graph: sluice.Graph, run: Callable[..., Any], cases: list[Case], dry_run: bool = False) -> None:
        for case in cases:
            with self.subTest(case.doubtful):
                self.check_case(graph, run, case, dry_run)

    def check_case(self, graph: sluice.Graph, run: Callable[..., Any], case: Case, dry_run: bool) -> None:
        self.branches += 1
        branch = f"b{self.branches}"
        graph.create_branch(branch)
        case.prepare(graph, branch)
        graph.create_branch(f"clean-{branch}", branch)
        before = graph.log(branch)
        for more in [{}, {"allow": "only-loops"}] + [{"dry_run": True}] * dry_run:
            with self.assertRaisesRegex(Refused, f"^{case.code}$"):
                run(case.doubtful, branch, **more)
        self.assertEqual(graph.log(branch), before)

        commit, repeated, warnings = run(case.doubtful, branch, allow=["only-loops", case.code],
                                         operation=branch)
        self.assertEqual((commit, repeated), (graph.log(branch)[0].commit, False))
        self.assertEqual(len(graph.log(branch)), len(before) + 1)
        self.assertEqual({(each["code"], each["risk"]) for each in warnings if each["risk"] != "advice"},
                         {(case.code, RISKS.get(case.code, "misread"))})
        self.assertFalse(any(each["text"].startswith("warning") for each in warnings))
        retries: list[Document] = [{"allow": case.code}]
        if case.code != "files-overlap" or not self.is_hosted:  # which the client refuses
            retries.append({})
        for options in retries:
            self.assertEqual(run(case.doubtful, branch, operation=branch, **options)[:2], (commit, True))

        clean = case.clean._replace(subject=case.clean.subject.format(branch))
        commit, _, warnings = run(clean, f"clean-{branch}")
        self.assertEqual(commit, graph.log(f"clean-{branch}")[0].commit)
        self.assertEqual([each for each in warnings if each["risk"] != "advice"], [])

    def local(self) -> sluice.Graph:
        return self.enterContext(sluice.Graph.open(self.path("G")))

    def hosted(self) -> sluice.Graph:
        self.is_hosted = True
        self.configure_api("G")
        self.serve()
        return self.enterContext(sluice.connect(self.url(), token="G-admin"))

    def test_the_command(self) -> None:
        self.check(self.local(), self.by_command("G"), CASES + LOADS, dry_run=True)

    def test_the_library(self) -> None:
        graph = self.local()
        self.check(graph, self.by_python(graph, workers=0), CASES + LOADS)

    def test_python_with_workers(self) -> None:
        graph = self.local()
        self.check(graph, self.by_python(graph, workers=2), CASES)

    def test_python_over_http(self) -> None:
        graph = self.hosted()
        self.check(graph, self.by_python(graph), CASES)

    def test_the_command_over_http(self) -> None:
        self.check(self.hosted(), self.by_command(self.url(), SLUICE_TOKEN="G-admin"), [CASES[2], *LOADS[2:]])

    def test_the_socket(self) -> None:
        graph = self.hosted()
        self.check(graph, self.by_command("G", SLUICE_SOCKET=self.socket_path), LOADS[3:])
        with sluice.connect("G", socket=self.socket_path) as connected:
            self.check(graph, self.by_python(connected), [CASES[0], LOADS[3]])

    def test_a_distributed_load(self) -> None:
        def check(graph: sluice.Graph, name: str) -> None:
            self.branches += 1
            graph.create_branch(branch := f"b{self.branches}")
            with sluice.DistributedLoad(graph, 1, branch=branch) as load:
                results = [sluice.stage(load.location, load.ticket, 0, {name: self.path("narrow.jsonl")}, mode="sync")]
                with self.assertRaises(sluice.SluiceError) as caught:
                    load.commit(results, mode="sync")
                self.assertEqual((caught.exception.reason, graph.log(branch)), ("strict", graph.log()))
                receipt = load.commit(results, mode="sync", allow="values-removed")
            self.assertEqual([each.code for each in receipt.coded_warnings], ["values-removed"])

        for name in "type:P", ":P":
            check(self.local(), name)
        check(self.hosted(), "type:P")

    def test_a_part_judges_how_its_files_were_found(self) -> None:
        for graph in self.local(), self.hosted():
            with sluice.DistributedLoad(graph, 1) as load:
                data = {"type:P": self.path("rotated")}
                with self.assertRaisesRegex(sluice.SluiceError, "files-overlap"):
                    sluice.stage(load.location, load.ticket, 0, data, mode="upsert")
                staged = sluice.stage(load.location, load.ticket, 0, data, mode="upsert",
                                      allow="files-overlap")
                load.commit([staged], mode="upsert")
            self.assertEqual(graph.count("type:P"), 3)

    def test_a_sync_of_triples_may_drop_some_values_of_a_property(self) -> None:
        triples = ['<e:a> <e:n> "1" .\n', '<e:a> <e:m> "2" .\n', '<e:b> <e:n> "3" .\n', '<e:b> <e:m> "4" .\n']
        self.done("import", "R", self.write("t.nt", "".join(triples)))
        self.done("import", "R", self.write("t.nt", "".join(triples[:3])), "--mode", "sync")
        self.write("t.nt", triples[0] + triples[2])
        self.assertIn("[values-removed]", self.refused(4, "import", "R", "t.nt", "--mode", "sync").err)

    def test_no_strict_accepts_every_doubt(self) -> None:
        words = "load", "G", "P=rotated", "P=bad.csv", "--on-error", "skip", "--no-strict"
        self.refused(4, *words, "--strict")
        warnings = self.done(*words, "--json").document["coded_warnings"]
        self.assertEqual([each["code"] for each in warnings], ["files-overlap", "file-empty"])
        data = {"P": [self.path("rotated"), self.path("bad.csv")]}
        for graph in self.local(), self.hosted():
            receipt = graph.load(data, mode="upsert", on_error="skip", strict=False)
            self.assertEqual({each.code for each in receipt.coded_warnings}, {"files-overlap", "file-empty"})

    def test_a_new_label_is_doubtful_only_as_another_form_of_a_word(self) -> None:
        self.local().query("CREATE (:Host)")
        for name in "host", "Hosts":
            self.assertIn(f"write :{name}", self.refused(4, "load", "G", f"{name}=more.csv").err)
        self.done("load", "G", ":Hosts=more.csv")
        warnings = self.done("load", "G", "Post=more.csv", "--json").document["coded_warnings"]
        self.assertEqual([(each["code"], each["risk"]) for each in warnings], [("name-new", "advice")])

    def test_a_remembered_file_that_a_directory_lacks_is_advice(self) -> None:
        def codes(*inputs: str) -> list[str]:
            done = self.done("import", "N", *inputs, "--mode", "sync", "--json")
            return [each["code"] for each in done.document["coded_warnings"]]

        os.mkdir(self.path("dump"))
        self.write("dump/City.csv", "id,name\n1,Oslo\n")
        self.write("dump/Shop.csv", "id,staff\n1,4\n")
        self.done("import", "N", "dump")
        self.assertEqual(codes("dump"), [])
        os.remove(self.path("dump/City.csv"))
        self.assertEqual((codes("dump"), codes("dump/Shop.csv")), (["file-missing"], []))
        self.assertEqual(self.rows("City", "N"), [{"id": 1, "name": "Oslo"}])
        self.done("imports", "forget", "N", "City")
        self.assertEqual(codes("dump"), [])

    def test_an_export_with_another_file_is_not_typed_again(self) -> None:
        self.done("import", "N", "T=" + self.write("t.csv", "id,code:string\n1,42\n"))
        self.done("export", "N", "out")
        self.write("out/Other.csv", "id\n1\n")
        self.assertIn("export-mismatch: ", self.refused(4, "import", "M", "out").err)
        self.done("import", "M", "out/T.csv")
        self.assertEqual(self.rows("T", "M"), [{"id": 1, "code": "42"}])

    def test_a_new_graph_is_not_created(self) -> None:
        self.assertIn("--allow files-overlap", self.refused(4, "import", "N", "P=rotated").err)
        self.refused(8, "count", "N")

    def test_the_error_lists_each_refused_code(self) -> None:
        words = "load", "G", "P=rotated", "P=bad.csv", "--on-error", "skip"
        self.assertIn("warning file-empty: no row", self.refused(4, *words, "--allow", "files-overlap").err)
        self.local().query("CREATE (:Tag)")
        said = self.refused(4, "load", "G", "Tags=more.csv", ":P=bad.csv", "--on-error", "skip").err
        self.assertIn("warnings name-similar, file-empty: Tags is new", said)
        self.assertIn("add: --allow name-similar --allow file-empty\n", said)

    def test_allow_takes_only_codes(self) -> None:
        words = "load", "G", "P=more.csv", "--allow"
        self.assertIn('did you mean "file-empty"?', self.refused(2, *words, "file-emtpy").err)
        self.refused(2, *words, "all")
        self.done(*words, "file-empty")

    def test_a_result_keeps_a_warning_once_and_some_of_each_code(self) -> None:
        os.mkdir(self.path("many"))
        for number in range(120):
            self.write(f"many/{number}.png", "")
        self.write("many/rows.csv", "id\n9\n")
        done = self.done("load", "G", "P=many", "P=many", "P=bad.csv", "--on-error", "skip", "--no-strict", "--json")
        self.assertEqual(done.err.count("many/77.png"), 1)
        self.assertEqual([each["code"] for each in done.document["coded_warnings"]],
                         ["file-skipped"] * 100 + ["file-empty"])


if __name__ == "__main__":
    main()
