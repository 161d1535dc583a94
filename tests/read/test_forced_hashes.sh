#!/usr/bin/env bash
# Look-ups, differences and verify with every key hash equal: only the keys themselves tell rows apart (LESSONS K-04).
set -euo pipefail
. "$SLUICE_SOURCE_DIR/tests/support/sample.sh"
export SLUICE_TEST_EQUAL_HASHES=1
for program in test_snapshot test_diff test_lib_lookup test_verify; do
  sanitized_sample 2 "$SLUICE_BUILD_DIR/tests/$program"
done
