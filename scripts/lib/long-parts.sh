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
  build_for "$preset" "$@" || return
  [[ ! ${selected[*]} =~ bolt\.|frameworks\.|python\.test_embed ]] || scripts/setup --long || return
  at_once=$((2 * jobs + 1)) run_tests "$preset" -R "$(any_of "${selected[@]}")" && scripts/contract-gate --part --results build/"$preset"
)

clang_tests() { # scripts spend their time outside the compiled code
  local tests
  tests=$(printf '%s\n' tests/*/test_*.c tests/cypher/test_*.py | sed -E 's#tests/(.*)/(.*)\..*#\1.\2#' | paste -sd'|')
  CC=clang build clang && run_tests clang -R "$(any_of "$tests")" -E "$(any_of "${slow[@]}")"
}

sampled_tests() { # HALF: 0 or 1
  local size=$(((${#sampled[@]} + 1) / 2))
  test_only asan "${sampled[@]:$1*size:size}"
}

ceph_tests() { scripts/setup --long && SLUICE_TEST_S3=ceph at_once=$jobs test_only dev s3; }

release_tests() { configure dev && compile dev sluice sluice_shared && JOBS=$jobs scripts/test-releases; }

newest_tests() { build_for dev python interop && scripts/test-newest; }

unprivileged_tests() {
  build_for dev cli.test_kill_random maintain.test_maintain_kill recovery.test_kills_under_pressure matrix.test_matrix &&
    scripts/unprivileged ctest --test-dir build/dev --output-on-failure --no-tests=error -j"$jobs" -R "$(any_of "${selected[@]}")"
}

with_mounts() { # COMMAND...
  if unshare --mount true 2>/dev/null; then "$@"; else echo "skipped: this part needs root and mounts"; fi
}

coverage() { # of the named areas and tests, if there are any
  local status=0 profiles=$PWD/build/coverage/profiles only=(-E "$(any_of "${slow[@]}")")
  scripts/setup --coverage || return
  export LLVM_PROFILE_FILE=$profiles/%m%c.profraw # one mapped file for each program, which all of its processes share
  if [ ${#names[@]} -eq 0 ]; then
    build coverage || return
  else
    build_for coverage "${names[@]}" && compile coverage sluice sluice_shared || return
    only=(-R "$(any_of "${selected[@]}")")
  fi
  rm -rf "$profiles"
  run_tests coverage "${only[@]}" || status=$?
  scripts/coverage && return $status
}
