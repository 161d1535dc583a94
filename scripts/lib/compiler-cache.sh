# compiler-cache.sh (sourced in the checkout's root): makes the builds of the tests use ccache, if it is installed.
#
# Paths are cached relative to the root, so all checkouts on a machine share their objects. A stack trace may therefore name a file in
# another checkout, which had the same content. In depend mode, a miss does not run the preprocessor a second time.
# shellcheck shell=bash

if command -v ccache >/dev/null; then
  export CMAKE_C_COMPILER_LAUNCHER=ccache CCACHE_DEPEND=1 CCACHE_BASEDIR=$PWD CCACHE_NOHASHDIR=1
fi
