#!/usr/bin/env bash
# Gates only keep writers from needless races: with all of them off the answers are the same (OW-044, O-13).
set -euo pipefail
. "$SLUICE_SOURCE_DIR/tests/support/sample.sh"
export SLUICE_NO_GATES=1
run() {
  echo "== $1 without gates"
  timeout 200 "$SLUICE_BUILD_DIR/tests/$1" 2>&1 | grep -v 'RUN  \|  OK '
}
for program in test_write test_recover test_interrupt_at_every_call test_rival_processes; do
  sanitized_sample 4 run "$program"
done
