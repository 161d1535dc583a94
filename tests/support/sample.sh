# shellcheck shell=bash
# sample.sh (sourced): sample.h, for scripts that run test programs again in other modes.

step=0
sanitized_sample() { # STRIDE COMMAND...: in a sampled form only one of STRIDE consecutive calls runs its command
  step=$((step + 1))
  if [ -z "${SLUICE_TEST_SAMPLED-}" ] || [ -n "${SLUICE_LONG-}" ] || (((step + ${SLUICE_SEED:-1}) % $1 == 0)); then "${@:2}"; fi
}
