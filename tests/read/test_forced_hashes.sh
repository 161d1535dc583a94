#!/usr/bin/env bash
# Look-ups, differences and verify with every key hash equal: only the keys themselves tell rows apart (LESSONS K-04).
set -euo pipefail
. "$SLUICE_SOURCE_DIR/tests/support/sample.sh"
export SLUICE_TEST_EQUAL_HASHES=1
# This test looks up each of 40,000 keys. With a single hash, that takes 800 million comparisons, so 625 keys share each.
large=packed_texts_stay_valid_until_the_handle_is_closed
for program in test_snapshot test_diff test_lib_lookup test_verify; do
  sanitized_sample 2 env SLUICE_TEST_EXCEPT=$large "$SLUICE_BUILD_DIR/tests/$program"
done
sanitized_sample 2 env SLUICE_TEST=$large SLUICE_TEST_EQUAL_HASHES=64 "$SLUICE_BUILD_DIR/tests/test_lib_lookup"
