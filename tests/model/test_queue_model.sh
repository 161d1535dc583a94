#!/usr/bin/env bash
# The commit queue's model (queue.pml) keeps its invariant in every state, and each planted defect breaks it.
set -euo pipefail
model="$SLUICE_SOURCE_DIR/tests/model/queue.pml"
if ! command -v spin >/dev/null || ! command -v gcc >/dev/null; then
  echo "spin or gcc is missing: scripts/setup"
  exit 77
fi
directory=$(mktemp -d -p "${SLUICE_TEST_DIR:-$SLUICE_BUILD_DIR}" model-XXXXXX)
trap 'rm -rf "$directory"' EXIT
cd "$directory"
spin -a "$model"
gcc -w -DSAFETY -o pan pan.c

expect() {
  DEFECT=$1 ./pan -n -w16 >output || true
  grep -q "$2" output || { echo "defect $1: expected $2" && cat output && exit 1; }
}

expect 0 'errors: 0$'
awk '/^#define/ { print $3 }' "$model" | while read -r defect; do
  expect "$defect" 'assertion violated'
done
