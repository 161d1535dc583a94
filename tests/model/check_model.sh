#!/usr/bin/env bash
# check_model.sh NAME [SPIN_OPTION...]: the model NAME.pml keeps its invariants in every state, and each planted defect breaks one.
# Each of its definitions of a number is a defect, which the variable DEFECT selects.
# With LARGE set, the verifier is optimized, states are stored compressed, and no defect is tried.
set -euo pipefail
model="$SLUICE_SOURCE_DIR/tests/model/$1.pml"
if ! command -v spin >/dev/null || ! command -v gcc >/dev/null; then
  echo "spin or gcc is missing: scripts/setup"
  exit 77
fi
directory=$(mktemp -d -p "${SLUICE_TEST_DIR:-$SLUICE_BUILD_DIR}" model-XXXXXX)
trap 'rm -rf "$directory"' EXIT
cd "$directory"
spin "${@:2}" -a "$model"
gcc -w ${LARGE:+-O2 -DCOLLAPSE} -DSAFETY -DMEMLIM=3000 -o pan pan.c

expect() {
  DEFECT=$1 ./pan -n -w22 ${LARGE:+-w26} >output || true
  grep -q "$2" output || { echo "defect $1: expected $2" && cat output && exit 1; }
}

expect 0 'errors: 0$'
! grep -E 'too small|not completed|out of memory' output || exit 1
grep 'states, stored' output
[ -z "${LARGE-}" ] || exit 0
awk '/^#define/ && $3 ~ /^[0-9]+$/ { print $3 }' "$model" | while read -r defect; do
  expect "$defect" 'assertion violated\|invalid end state (at'
done
