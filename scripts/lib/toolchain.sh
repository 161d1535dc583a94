# toolchain.sh (sourced in the checkout's root): puts the tools that scripts/setup has installed in place of old ones first on PATH.
# shellcheck shell=bash
export PATH=$PWD/build/toolchain/bin:$PATH
