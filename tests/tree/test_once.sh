#!/usr/bin/env bash
# scripts/lib/once spares only a command that has passed, and keeps its output and the status of any other.
set -euo pipefail
once=$SLUICE_SOURCE_DIR/scripts/lib/once
folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT
export SLUICE_PASSED=$folder

expect() { # "OUTPUT STATUS" NAME SCRIPT
  local output status=0
  output=$("$once" "$2" sh -c "$3") || status=$?
  [ "$output $status" = "$1" ] || { echo "$2: expected '$1', got '$output $status'"; exit 1; }
}

expect "failed 3" a 'echo failed; exit 3'
expect "skipped 77" a 'echo skipped; exit 77'
expect "killed 137" a 'echo killed; kill -KILL $$'
expect "passed 0" a 'echo passed >&2'
expect "passed 0" a 'echo again; exit 1'
expect " 1" b 'printenv SLUICE_PASSED'
SLUICE_PASSED='' expect "again 1" a 'echo again; exit 1'
