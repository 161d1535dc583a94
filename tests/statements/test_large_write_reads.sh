#!/usr/bin/env bash
# Read sets stay complete and precise when pending writes spill and DETACH DELETE finds its relationships by a join.
set -euo pipefail
SLUICE_TEST_LARGE_WRITES=1 exec "$SLUICE_BUILD_DIR/tests/test_statement_reads"
