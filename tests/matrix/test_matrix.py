#!/usr/bin/env python3
"""The recovery matrix: writer × window × what happens × who comes after it (tests/matrix/cells.py says what must hold).

Windows are generated: every failpoint that the program lists and a traced run of the writer passes. Each run takes one cell
for every writer, then kills a writer at every failpoint where none has died yet (except under the sanitizers). SLUICE_SEED makes
the choice. All cells with SLUICE_LONG=1; SLUICE_MATRIX=REGEX runs those whose names match,
and SLUICE_SHARD=K/N the K-th of N parts.
"""

import os
import random
import re
import shutil

from matrix.cells import RECOVERERS, Cells
from matrix.writers import WRITERS
from support.program import SANITIZED, main, seed_of_run

# The ledger: failpoints that neither a writer of the table nor init passes, and why. Checked both ways.
DARK = {"gc.after_lineage": "a segment goes only behind many commits: tests/cli/test_gc.py strikes here",
        "gc.after_segment": "likewise",
        **dict.fromkeys(("drop.after_control", "drop.after_horizon", "drop.after_file",
                         "drop.after_forget", "note.after_eviction", "note.after_write"),
                        "needs a long history: tests/cli/test_disk_space.py strikes here"),
        **dict.fromkeys(("publish.after_line", "publish.after_take"), "needs a commit queue: tests/coord/test_group.c strikes here"),
        **dict.fromkeys(("index.before_publish", "index.after_publish"), "needs an index: tests/index/test_upkeep.py strikes here"),
        **dict.fromkeys(("upgrade.after_format", "upgrade.after_log"),
                        "needs an earlier format: tests/compat/test_conversion.py strikes here"),
        "keys.after_directory": "needs text keys: tests/load/test_coded_endpoints.py strikes here",
        "ledger.after_run": "needs old operation ids: tests/cli/test_operation_ids.py strikes here",
        "secret.before_link": "needs a host: tests/bolt/test_single_options.py strikes here",
        "reservation.after_take": "needs a conflict: tests/coord/test_reservations.py strikes here",
        "cluster.after_reserve": "needs an object store: tests/python/test_parts_workers.py strikes here",
        **dict.fromkeys(("table.after_directories", "gc.after_schemas"),
                        "needs a large or expired open schema: tests/state/test_large_schemas.py strikes here"),
        **dict.fromkeys(("past.after_note", "past.after_expiry"), "needs a host: tests/serve/test_past.py strikes here"),
        **dict.fromkeys(("copy.after_guard", "copy.after_term"), "needs a term: tests/s3/test_follower.py strikes here"),
        **dict.fromkeys(("bucket.after_claim", "bucket.after_upload", "bucket.after_image", "bucket.before_swap", "bucket.after_swap",
                         "cache.before_admit", "lease.after_take", "summary.before_publish", "gc.after_expiry", "gc.after_delete",
                         "bucket.after_versions"),
                        "needs an object store: tests/s3/test_kills.py strikes here"),
        **dict.fromkeys(("catalog.before_replace", "catalog.during_replace", "catalog.after_move"),
                        "only a host passes it: tests/serve/test_management.py strikes here"),
        **dict.fromkeys(("catalog.before_exchange", "catalog.after_exchange"),
                        "needs a host's directory: tests/serve/test_health.py strikes here"),
        **dict.fromkeys(("scrub.before_rewrite", "scrub.during_clear"),
                        "needs a host's copy: tests/serve/test_scrub.py strikes here"),
        **dict.fromkeys(("receive.after_download", "receive.after_place", "receive.after_segment", "receive.after_commit",
                         "receive.after_gc", "remote.before_remove", "remote.after_remove", "clone.before_publish"),
                        "needs two graphs: tests/replica/test_kills.py strikes here"),
        **dict.fromkeys(("receive.before_settle", "pull.before_merge", "push.after_checkpoint", "push.after_branch",
                         "push.after_merge", "push.after_response"),
                        "needs two graphs: tests/replica/test_push_kills.py strikes here"),
        "guard.before_flush": "needs a host: tests/serve/test_direct_writers.py strikes here",
        "restore.during_omit": "needs a damaged copy: tests/serve/test_damaged_restore.py strikes here",
        **dict.fromkeys(("catalog.before_tombstone", "catalog.after_forget"),
                        "needs a host's directory: tests/serve/test_tombstones.py strikes here"),
        **dict.fromkeys(("host_backup.after_copy", "host_backup.after_record", "host_backup.before_delete",
                         "host_backup.after_delete", "host_restore.after_copy", "host_restore.after_entry"),
                        "needs a host's directory: tests/serve/test_host_backup.py strikes here"),
        "host_heartbeat.before_delete": "needs two hosts: tests/serve/test_automatic.py strikes here",
        **dict.fromkeys(("host_pending.after_mark", "host_pending.after_clear"),
                        "needs two hosts: tests/serve/test_degraded_tenants.py strikes here"),
        **dict.fromkeys(("host_term.before_swap", "host_term.after_swap", "host_promote.after_raise", "host_promote.before_admit",
                         "host_standby.after_copy", "host_standby.after_set_aside"),
                        "needs two hosts: tests/serve/test_standby.py strikes here"),
        **dict.fromkeys(("host_rewind.after_draft", "host_uncopied.before_delete"),
                        "needs two hosts: tests/serve/test_rewind.py strikes here"),
        **dict.fromkeys(("catalog.after_revision", "catalog.before_publish", "catalog.after_publish", "catalog.after_retire",
                         "catalog.after_delete"),
                        "only a host passes it: tests/serve/test_catalog.py strikes here")}


class Matrix(Cells):
    rivals_in_between = 0

    def cells_of(self, writer):
        """All cells of a writer: (point, passage, action, recoverer)."""
        for point, count in sorted(self.template(writer)[2].items()):
            for passage in sorted({1, max(1, count // 2)}):
                yield point, passage, "error", "writer"
                yield point, passage, "stop", "writer"
                if writer.pool:
                    yield point, passage, "kill", "writer"
                for recoverer in RECOVERERS:
                    yield point, passage, "killpool" if writer.pool else "kill", recoverer

    def sample(self, seed):
        """Every writer and every kind of cell in turn, windows by the dice."""
        dice = random.Random(seed)
        kinds = [("error", "writer"), ("stop", "writer"), ("kill", None)] + [("killpool", r) for r in RECOVERERS]
        first = dice.randrange(len(WRITERS))
        for i in range(10 if SANITIZED else len(WRITERS)):
            writer = WRITERS[(first + i) % len(WRITERS)]
            action, recoverer = kinds[(i + first) % len(kinds)]
            cells = list(self.cells_of(writer))
            fitting = [c for c in cells if c[2] == action and c[3] == (recoverer or c[3])]
            yield writer, dice.choice(fitting or [c for c in cells if c[2] == "kill" and c[3] == (recoverer or c[3])])

    def chosen(self, seed):
        pattern = os.environ.get("SLUICE_MATRIX")
        if not pattern and not os.environ.get("SLUICE_LONG"):
            return list(self.sample(seed))
        cells = [(writer, cell) for writer in WRITERS for cell in self.cells_of(writer)]
        return [(writer, cell) for writer, cell in cells if not pattern or re.search(pattern, self.name(writer, cell))]

    def name(self, writer, cell):
        return "%s/%s@%d/%s/%s" % (writer.name, *cell)

    def test_every_cell_leaves_the_old_state_or_the_new(self):
        seed = seed_of_run()
        shard, shards = map(int, os.environ.get("SLUICE_SHARD", "1/1").split("/"))
        cells = self.chosen(seed)[shard - 1::shards]
        for writer, cell in cells:
            with self.subTest(cell=self.name(writer, cell)):
                self.run_cell(writer, *cell)
        print("%d cells, %d with a write in between" % (len(cells), self.rivals_in_between), flush=True)
        if shard == 1 and not SANITIZED and not os.environ.get("SLUICE_MATRIX"):
            self.kill_at_the_rest(random.Random(seed), {cell[0] for _, cell in cells if cell[2].startswith("kill")})

    def kill_at_the_rest(self, dice, struck):
        """Every failpoint is struck here or by the test of init, or is listed in DARK with the test that strikes it."""
        points = set(self.done("version", "--failpoints").out.split())
        for point in sorted(points - struck):
            writers = [writer for writer in WRITERS if point in self.template(writer)[2]]
            if writers:
                writer = dice.choice(writers)
                passage = dice.choice((1, max(1, self.template(writer)[2][point] // 2)))
                with self.subTest(cell="%s/%s@%d" % (writer.name, point, passage)):
                    self.run_short_cell(writer, point, passage)
                struck.add(point)
        print("writers were killed at %d of %d failpoints" % (len(struck), len(points)), flush=True)
        self.assertEqual(points - struck - set(self.windows_of_init()), set(DARK))

    # ---- init has no old state ----

    def init_words(self):
        shutil.rmtree(self.path("run"), ignore_errors=True)
        os.mkdir(self.path("run"))  # nothing is known of the filesystem yet
        shutil.rmtree(self.path("N"), ignore_errors=True)
        self.write("trace", "")
        return ["init", "N", "--schema", "schema.json", "--json"], {"XDG_RUNTIME_DIR": self.path("run"), "SLUICE_FAILPOINT_TRACE": "trace"}

    def windows_of_init(self):
        words, env = self.init_words()
        self.done(*words, env=env)
        windows = {}
        for line in self.read("trace").splitlines():
            name, count = line.split()
            windows[name] = max(int(count), windows.get(name, 0))
        return windows

    def test_a_graph_is_made_or_not_wherever_its_making_ends(self):
        """No graph, one that the next init finishes, or the empty graph (L-037, L-038)."""
        windows = self.windows_of_init()
        cells = [(point, passage, action) for point, count in sorted(windows.items())
                 for passage in sorted({1, max(1, count // 2), count}) for action in ("error", "kill")]
        if not os.environ.get("SLUICE_LONG"):
            dice = random.Random(seed_of_run())
            cells = [dice.choice([cell for cell in cells if cell[0] == point]) for point in sorted(windows)]
            cells = dice.sample(cells, 4) if SANITIZED else cells
            cells.append(("volume.open", windows["volume.open"], "error"))  # it stands by then, and cannot be looked at
        for point, passage, action in cells:
            with self.subTest(point=point, passage=passage, action=action):
                words, env = self.init_words()
                result = self.run_program(*words, env={**env, "SLUICE_FAILPOINT": "%s=%s@%d" % (point, action, passage)})
                self.assertIn("%s %d %s" % (point, passage, action), self.read("trace").splitlines())
                again = self.run_program(*words)
                self.assertIn(again.code, (0, 8), again.out + again.err)
                if result.code > 0:
                    self.assertEqual(again.code, 8 if result.error["committed"] else 0, result.out + again.out)
                if result.code == 0:
                    self.assertEqual(again.code, 8)
                self.assertEqual(self.done("count", "N", "--json").document, {"P": 0, "K": 0})
                self.load("P=base.csv", "K=base-k.csv", graph="N")
                self.clean("N")
        print("%d cells of init" % len(cells), flush=True)


if __name__ == "__main__":
    main()
