"""Builds the C library by CMake and puts it into the Python package; SLUICE_LIBRARY names one that is built already."""

import os
import shutil

from setuptools import Extension, setup
from setuptools.command.build_ext import build_ext
from setuptools.errors import ExecError

LIBRARY = "libsluice.so.0"


class BuildLibrary(build_ext):
    def get_ext_filename(self, fullname):
        return os.path.join(*fullname.split(".")[:-1], LIBRARY)

    def build_extension(self, ext):
        target = self.get_ext_fullpath(ext.name)
        self.mkpath(os.path.dirname(target))
        shutil.copy(os.environ.get("SLUICE_LIBRARY") or self.build_library(), target)

    def build_library(self):
        jobs = os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL") or str(len(os.sched_getaffinity(0)))
        try:
            self.spawn(["cmake", "--preset", "release", "-B", self.build_temp, "-DCMAKE_SHARED_LINKER_FLAGS=-Wl,--strip-debug"])
            self.spawn(["cmake", "--build", self.build_temp, "--target", "sluice_shared", "--parallel", jobs])
        except ExecError as error:
            raise ExecError("%s; scripts/setup --build installs what the build needs" % error) from None
        return os.path.join(self.build_temp, LIBRARY)


setup(ext_modules=[Extension("sluice.libsluice", sources=[])], cmdclass={"build_ext": BuildLibrary},
      options={"build": {"build_base": "build/python"}})
