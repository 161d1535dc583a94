# long-parts.sh (sourced by scripts/test): runs the parts in tests/long.txt. Each installs and builds what it needs, so none depends
# on another. They are steps, in which `set -e` has no effect.
# shellcheck shell=bash disable=SC2154 # the variables of scripts/test

run_part() { # PART
  local command
  read -ra command <<<"$(sed -n "/^$1:/{n;s/^ *[$] //p}" tests/long.txt)"
  [ ${#command[@]} -gt 0 ] || command=(long_forms "$1")
  ("${command[@]}")
}

# The gate judges the tests that ran, and no longer excuses the cases that only a long form runs.
long_forms() ( # NAME...
  export SLUICE_LONG=1
  build_for "$preset" "$group" "$@" || return
  [[ ! ${selected[*]} =~ bolt\.|frameworks\.|install\.test_container|interop\.test_cypher_export|python\.test_embed ]] || scripts/setup --long || return
  at_once=$((at_once * 2 / 3 + 1)) run_tests "$preset" -R "$(any_of "${selected[@]}")" && scripts/contract-gate --part --results build/"$preset"
)

clang_tests() { # scripts spend their time outside the compiled code
  local tests
  tests=$(printf '%s\n' tests/*/test_*.c tests/cypher/test_*.py | sed -E 's#tests/(.*)/(.*)\..*#\1.\2#' | paste -sd'|')
  CC=clang-22 build clang && run_tests clang -R "$(any_of "$tests")"
}

sanitized_tests() { # QUARTER: 1 to 4
  export UNSAMPLED=yes
  select_tests asan all || return
  mapfile -t selected < <(printf '%s\n' "${selected[@]}" | sed -n "$1~4p")
  test_only asan all "${selected[@]}"
}

starved_tests() { # ten runs in a row, every second one with starved processes
  local run
  for run in 0 1 2 3 4; do
    test_only dev quick bolt serve && SLUICE_SEED=$((SLUICE_SEED + run)) starved=yes test_only dev quick bolt serve || return
  done
}

ceph_tests() { scripts/setup --long && SLUICE_TEST_S3=ceph at_once=$jobs test_only dev all s3; }


newest_tests() { build_for dev all python interop && scripts/test-newest; }

unprivileged_tests() {
  build_for dev all cli.test_kill_random maintain.test_maintain_kill recovery.test_kills_under_pressure matrix.test_matrix &&
    scripts/unprivileged ctest --test-dir build/dev --output-on-failure --no-tests=error -j"$jobs" -R "$(any_of "${selected[@]}")"
}

with_mounts() { # COMMAND...
  if unshare --mount true 2>/dev/null; then "$@"; else echo "skipped: this part needs root and mounts"; fi
}

coverage() ( # of the named areas and tests, or of all
  export SLUICE_SEED=$fixed_seed LLVM_PROFILE_FILE=$PWD/build/coverage/build.profraw # each test has a file of its own
  unset CCACHE_BASEDIR CCACHE_NOHASHDIR # coverage is reported by the paths in the objects, which must be this checkout's
  scripts/setup --coverage || return
  rm -rf build/coverage/profiles
  build coverage && test_only coverage "$group" "${names[@]}" && scripts/coverage
)
