# shellcheck shell=bash
# sample.sh (sourced): sample.h, for scripts that run test programs again in other modes.

step=0
sanitized_sample() { # STRIDE COMMAND...: under the sanitizers only one of STRIDE consecutive calls runs its command
  step=$((step + 1))
  if [ "${SLUICE_BUILD_DIR##*/}" != asan ] || [ -n "${SLUICE_LONG-}" ] || (((step + ${SLUICE_SEED:-1}) % $1 == 0)); then "${@:2}"; fi
}
