#!/usr/bin/env bash
# The model of mutations with everything switched off that must not change an answer: runs, gates and pins; attaching; and
# with all hashes equal, so that nothing but keys decides.
set -euo pipefail
. "$SLUICE_SOURCE_DIR/tests/support/sample.sh"
run() { env "$@" "$SLUICE_BUILD_DIR/tests/test_mutate_model" >/dev/null || { echo "fails with: $*"; exit 1; }; }
sanitized_sample 2 run SLUICE_TEST_EQUAL_HASHES=1
sanitized_sample 2 run SLUICE_NO_RUNS=1 SLUICE_NO_GATES=1 SLUICE_NO_PINS=1
sanitized_sample 2 run SLUICE_TEST_BULK=1 SLUICE_CHECK_READS=1
sanitized_sample 2 run SLUICE_TEST_BULK=1 SLUICE_TEST_EQUAL_HASHES=1
SLUICE_TEST_BULK=1 "$SLUICE_BUILD_DIR/tests/test_conflicts" >/dev/null  # the read sets of batches
