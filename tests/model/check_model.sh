#!/usr/bin/env bash
# check_model.sh NAME: the model NAME.pml keeps its invariants in every state, and each planted defect breaks one.
# Each of its definitions of a number is a defect, which the variable DEFECT selects.
set -euo pipefail
model="$SLUICE_SOURCE_DIR/tests/model/$1.pml"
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
  DEFECT=$1 ./pan -n -w20 >output || true
  grep -q "$2" output || { echo "defect $1: expected $2" && cat output && exit 1; }
}

expect 0 'errors: 0$'
awk '/^#define/ && $3 ~ /^[0-9]+$/ { print $3 }' "$model" | while read -r defect; do
  expect "$defect" 'assertion violated\|invalid end state (at'
done
