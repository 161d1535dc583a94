"""The seeds of randomized tests, so that the same code gets the same verdict. support/seeds.h is the same for C.

A test takes all its choices from SLUICE_SEED. Only the fixed seed promises to reach anything, so a test asserts a
coverage floor only if has_fixed_seed(). With any other seed it asserts only that the answers are right.
"""

import base64
import functools
import random
from pathlib import Path

from support.program import FIXED_SEED, seed_of_run

TESTS = Path(__file__).resolve().parents[1]


def has_fixed_seed() -> bool:
    return seed_of_run() == FIXED_SEED


def read_failed_seeds() -> list[tuple[str, int, str]]:
    """The test, seed and fault of each row of tests/failed-seeds.txt."""
    lines = (TESTS / "failed-seeds.txt").read_text(encoding="utf-8").splitlines()
    rows = (line.split(maxsplit=2) for line in lines if line and not line.startswith("#"))
    return [(test, int(seed), fault) for test, seed, fault in rows]


def failed_seeds(test: str) -> list[int]:
    """The seeds with which AREA.TEST once failed."""
    return [seed for name, seed, _ in read_failed_seeds() if name == test]


def seeds_of(test: str, count: int) -> list[int]:
    """`count` seeds from SLUICE_SEED on, and then those with which AREA.TEST once failed."""
    first = seed_of_run()
    return list(dict.fromkeys([*range(first, first + count), *failed_seeds(test)]))


@functools.cache
def _noise_generator() -> random.Random:
    return random.Random(seed_of_run())


def noise(size: int) -> bytes:
    """Bytes that do not compress. Each call gives others, and each run with one seed gives the same."""
    return _noise_generator().randbytes(size)


def noise_text(length: int) -> str:
    """Text that keeps about its size when it is packed, as hexadecimal digits do not. It needs no quoting."""
    return base64.b64encode(noise(length)).decode()[:length]
