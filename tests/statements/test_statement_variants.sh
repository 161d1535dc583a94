#!/usr/bin/env bash
# The layouts of statements with all hashes equal, without runs and adjacency, and planned in batches: no answer may change.
set -euo pipefail
run() { env "$@" "$SLUICE_BUILD_DIR/tests/test_statement_layouts" >/dev/null || { echo "fails with: $*"; exit 1; }; }
run SLUICE_TEST_EQUAL_HASHES=1
run SLUICE_NO_RUNS=1 SLUICE_NO_INDEXES=1 SLUICE_TEST_BULK=1
