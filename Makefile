# The usual words for what CMake and the scripts do. JOBS sets the number of compilers, and DEBUG_INFO=ON adds variables and types
# to the debugging information.
PREFIX ?= /usr/local
DEBUG_INFO ?= OFF
export PATH := $(CURDIR)/build/toolchain/bin:$(PATH)

all:
	cmake --preset release -DCMAKE_INSTALL_PREFIX=$(PREFIX) -DSLUICE_DEBUG_INFO=$(DEBUG_INFO) >/dev/null
	scripts/lib/compile build/release

install: all
	cmake --install build/release

package:
	scripts/fetch-notices build/notices || echo "the package will lack the notices of bundled code: do not distribute it"
	cmake --preset release -DCMAKE_INSTALL_PREFIX=/usr -DSLUICE_DEBUG_INFO=$(DEBUG_INFO) >/dev/null
	scripts/lib/compile build/release
	cd build/release && cpack -G DEB

test check:
	scripts/test

clean:
	rm -rf build/release build/dev build/asan build/clang

.PHONY: all install package test check clean
