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

build() { # COLLECTORS SYMMETRIC OPTIMIZATION
  spin -DCOLLECTORS="$1" -DSYMMETRIC="$2" -a "$model"
  gcc -w "$3" -DSAFETY -DMEMLIM=1500 -o pan pan.c
}

expect() {
  DEFECT=$1 ./pan -n -w22 >output || true
  grep -q "$2" output || { echo "defect $1: expected $2" && cat output && exit 1; }
}

holds() {
  expect 0 'errors: 0$'
  ! grep -E 'too small|not completed|out of memory' output || exit 1
  grep 'states, stored' output
}

if [ -n "${SLUICE_LONG-}" ]; then
  build 1 true -O2
  holds
  build 2 false -O2
  holds
fi
build 1 false -O0
holds
awk '/^#define [A-Z_]+ +[0-9]+$/ { print $3 }' "$model" | while read -r defect; do
  expect "$defect" 'assertion violated'
done
