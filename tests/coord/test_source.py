#!/usr/bin/env python3
"""What the sources of the write protocol must look like (OW-001, OW-011, OW-075): who publishes, who retires, who writes."""

import os
import re
import tempfile
import unittest

from support.layers import MODULES

ROOT = os.environ.get("SLUICE_SOURCE_DIR") or os.getcwd()


def callers(function, root=ROOT):
    """The files that call a function or take its address (not those that only declare or define it)."""
    found = set()
    call = re.compile(r"(?<![\w.>])%s\b" % re.escape(function))
    for module in MODULES:
        for folder, _, names in os.walk(os.path.join(root, module)):
            for name in names:
                if not name.endswith((".c", ".h")):
                    continue
                path = os.path.join(folder, name)
                with open(path, encoding="utf-8") as file:
                    text = re.sub(r"/\*.*?\*/", " ", file.read(), flags=re.S)
                for match in call.finditer(text):
                    *lines, before = text[:match.start()].rsplit("\n", 2)
                    if "PF_SABOTAGE(" not in lines[-1] and not re.match(r"(static )?(sluice_status|void) ?$", before):
                        found.add(os.path.relpath(path, root))
    return found


class Source(unittest.TestCase):
    def test_only_one_function_publishes(self):
        self.assertEqual(callers("st_log_append_settled"), {"coord/commit/append.c", "store/log/append.c"})
        self.assertEqual(callers("st_log_append"), {"coord/commit/append.c", "store/graph/control.c", "store/state/init.c"})
        self.assertEqual(callers("st_generation_build"), {"coord/commit/append.c"})
        self.assertEqual(callers("co_append_deltas"), {"coord/stages/publish.c", "coord/targets/new_branch.c", "coord/recovery/resolve.c"})

    def test_a_planted_bypass_is_found(self):
        planted = {"store/call.c": "    st_log_append(log);", "store/pointer.c": "    append = st_log_append;",
                   "store/macro.h": "#define APPEND st_log_append"}
        with tempfile.TemporaryDirectory() as root:
            os.mkdir(os.path.join(root, "store"))
            for path, line in {**planted, "store/declared.h": "sluice_status st_log_append(st_log *log);"}.items():
                with open(os.path.join(root, path), "w", encoding="utf-8") as file:
                    file.write("/* st_log_append() */\n%s\n" % line)
            self.assertEqual(callers("st_log_append", root), set(planted))

    def test_only_finalize_and_recovery_retire_an_intent(self):
        self.assertEqual(callers("co_slot_retire"), {"coord/stages/finalize.c", "coord/recovery/quarantine.c", "coord/recovery/resolve.c"})

    def test_each_job_writes_through_the_one_machine(self):
        jobs = {"maintain/purge", "merge/merge", "mutate/mutate", "notes/adapter", "query/commit", "revert/revert", "schema/schema_change"}
        jobs |= {"push/push", "receive/adapter"}
        self.assertEqual(callers("co_write_run"), {"adapters/%s.c" % job for job in jobs} | {"coord/pool/job.c"})


if __name__ == "__main__":
    unittest.main(verbosity=2)
