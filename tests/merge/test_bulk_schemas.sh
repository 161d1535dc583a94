#!/usr/bin/env bash
# Merges of schemas end the same when they adopt fragments, which keep their old types, and work in blocks of two rows.
set -euo pipefail
SLUICE_TEST_BULK=1 SLUICE_TEST_RANGE=2 "$SLUICE_BUILD_DIR/tests/test_merge_schema"
