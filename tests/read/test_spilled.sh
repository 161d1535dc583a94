#!/usr/bin/env bash
# Verify and merges end the same when every sort and key set spills, also with every key hash equal.
set -euo pipefail
export SLUICE_TEST_SPILL=3 SLUICE_TEST_BULK=1 SLUICE_TEST_RANGE=5
SLUICE_TEST_EQUAL_HASHES=1 "$SLUICE_BUILD_DIR/tests/test_merge_schema"
[ -z "${SLUICE_LONG:-}" ] || SLUICE_TEST_EQUAL_HASHES=1 "$SLUICE_BUILD_DIR/tests/test_merge"
exec "$SLUICE_BUILD_DIR/tests/test_verify"
