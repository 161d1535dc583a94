#!/usr/bin/env bash
# The object store's model (object_store.pml) keeps its invariants in every state, and each planted defect breaks one.
set -euo pipefail
model="$SLUICE_SOURCE_DIR/tests/model/object_store.pml"
if ! command -v spin >/dev/null || ! command -v gcc >/dev/null; then
  echo "spin or gcc is missing: scripts/setup"
  exit 77
fi
directory=$(mktemp -d -p "${SLUICE_TEST_DIR:-$SLUICE_BUILD_DIR}" model-XXXXXX)
trap 'rm -rf "$directory"' EXIT
cd "$directory"
form=SHORT optimize=-O0 table=-w20
[ -z "${SLUICE_LONG-}" ] || form=LONG optimize=-O2 table=-w26
spin -D$form -a "$model"
gcc -w $optimize -DSAFETY -o pan pan.c

expect() {
  DEFECT=$1 ./pan -n $table >output || true
  grep -q "$2" output || { echo "defect $1: expected $2" && cat output && exit 1; }
}

expect 0 'errors: 0$'
! grep -E 'too small|not completed|out of memory' output || exit 1
grep 'states, stored' output
awk '/^#define [A-Z_]+ +[0-9]+$/ { print $3 }' "$model" | while read -r defect; do
  expect "$defect" 'assertion violated'
done
