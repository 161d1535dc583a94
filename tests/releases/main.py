"""The options and the report of scripts/test-releases."""

import argparse
import json
import os
import sys
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path
from queue import SimpleQueue

from releases import imports
from releases.builds import TESTS, Build
from releases.compare import Comparison
from releases.exceptions import EXCEPTIONS
from releases.grammar import generate
from releases.program import HANDOVER, parse, text_of

# Those after the range reach rare exceptions, or breaks of 0.4.0. Add a seed that has found a break.
FIXED_SEEDS = [*range(25), 26, 29, 35, 38, 39, 40, 42, 45, 56, 73, 117, 5775, 680019, 680056, 925772329, 925772393,
               1798225456, 334002661]
NEW_SEEDS = 150


def seeds_from(text):
    seeds = []
    for item in text.split(","):
        first, _, last = item.partition("-")
        seeds += range(int(first), int(last or first) + 1)
    return seeds


def parse_options():
    parser = argparse.ArgumentParser(prog="scripts/test-releases", description=(
        "Compares generated programs on the last releases and on a build. By default it runs the fixed seeds, "
        "new ones from SLUICE_SEED if that is set, and the text cases of import and load."))
    parser.add_argument("--build", metavar="NAME", help=(
        "the build under test: a release, or a source tree with build/dev (default: this one)"))
    parser.add_argument("--release", action="append", metavar="VERSION", help="compare only with this release")
    parser.add_argument("--seeds", type=seeds_from, metavar="A-B,C", help="run only these seeds")
    parser.add_argument("--program", type=Path, metavar="FILE", help="run this program, such as one that failed")
    parser.add_argument("--imports", nargs="?", const="", metavar="TEXT", help=(
        "run only the text cases of import and load, or those with TEXT in their file or title"))
    parser.add_argument("--release-command", type=Path, metavar="FILE", help=(
        f"with --imports: the command of {imports.RELEASE}, if it is built elsewhere"))
    parser.add_argument("--no-shrink", action="store_true", help="report failures without their programs")
    parser.add_argument("--releases", type=Path, default=TESTS.parent / "build/releases", metavar="DIR",
                        help="where the releases are built (default: build/releases)")
    options = parser.parse_args()
    lines = (TESTS / "releases/releases.txt").read_text().splitlines()
    versions = [line.split()[0] for line in lines if not line.startswith("#")]
    if not set(options.release or ()) <= set(versions):
        parser.error(f"--release takes one of {', '.join(versions)}")
    if options.release_command and options.imports is None:
        parser.error("--release-command needs --imports")
    options.tree = options.releases / options.build if options.build in versions else options.build or TESTS.parent
    options.is_full_run = not (options.build or options.release or options.seeds or options.program)
    options.release = options.release or [version for version in versions if version != options.build]
    if not options.seeds:
        first_new = os.environ.get("SLUICE_SEED")
        options.seeds = [*FIXED_SEEDS, *(range(int(first_new), int(first_new) + NEW_SEEDS) if first_new else ())]
    return options


def describe(difference):
    old, new = difference.old, difference.new
    if "rows" in difference.path and isinstance(old, list) and isinstance(new, list) and sorted(old) != sorted(new):
        old, new = ("only here: " + " ".join(Counter(one) - Counter(other)) for one, other in ((old, new), (new, old)))
    lines = [f"  step: {difference.step}", f"  member: {'.'.join(map(str, difference.path))}"]
    if HANDOVER in difference.program:
        lines.append(f"  on a graph that {difference.release} wrote")
    sides = (difference.release, old, difference.old_outcomes), ("now", new, difference.new_outcomes)
    for name, value, outcomes in sides:
        said = difference.outcome(outcomes).get("said", "") if difference.member == "error" and value else ""
        lines.append(f"  {name}: {value if isinstance(value, str) else json.dumps(value)} {said}".rstrip()[:1000])
    return "\n".join(lines)


def save(difference, seed, options):
    """Writes the program to a file, and returns it with the command that runs it."""
    text = text_of(difference.program)
    path = options.releases / f"failed-{difference.release}-{seed}.py"
    path.write_text(text)
    build = f" --build {options.build}" if options.build else ""
    return f"{text}  run it: scripts/test-releases{build} --release {difference.release} --program {path}"


def start_builds(options, stack):
    """The releases and the build under test, for one thread."""
    releases = [Build(version, options.releases / version) for version in options.release]
    build = Build(options.build or "the current build", options.tree)
    for one in *releases, build:
        stack.enter_context(closing(one))
    return releases, build


def run_file(options, stack):
    releases, build = start_builds(options, stack)
    program = parse(options.program.read_text())
    failed = False
    for release in releases:
        comparison = Comparison(release, build, EXCEPTIONS)
        difference = comparison.compare(program)[0]
        print(f"{release.name}: FAILED\n{describe(difference)}" if difference else f"{release.name}: passed")
        for name in comparison.excepted:
            print(f"  exception: {name}")
        failed |= difference is not None
    return failed


def run_seeds(options, stack):
    jobs, idle, shrunk = int(os.environ.get("JOBS", 1)), SimpleQueue(), set()
    for _ in range(jobs):
        idle.put(start_builds(options, stack))

    def run_seed(seed):
        releases, build = taken = idle.get()
        try:
            return [check_seed(Comparison(release, build, EXCEPTIONS), seed) for release in releases]
        finally:
            idle.put(taken)

    def check_seed(comparison, seed):
        difference = comparison.check(generate(seed, comparison.release.name))
        if difference:
            is_new = not options.no_shrink and difference.symptom not in shrunk  # shrinking takes many runs
            shrunk.add(difference.symptom)
            difference = comparison.shrink(difference) if is_new else difference
            saved = save(difference, seed, options)
            print(f"FAILED: seed {seed}, against {difference.release}\n{describe(difference)}\n"
                  f"{saved if is_new else saved.splitlines()[-1]}\n", flush=True)
        return seed, comparison, difference

    pool = ThreadPoolExecutor(jobs)
    stack.callback(pool.shutdown, cancel_futures=True)
    return summarize([result for results in pool.map(run_seed, options.seeds) for result in results], options)


def summarize(results, options):
    """Prints the totals, and returns whether the run failed."""
    excepted, succeeded, refused, used = Counter(), Counter(), Counter(), set()
    for seed, comparison, _ in results:
        excepted += comparison.excepted
        succeeded += comparison.succeeded
        refused += comparison.refused
        used |= set(comparison.excepted) if seed in FIXED_SEEDS else set()
    print(f"{len(results)} programs; {sum(succeeded.values())} steps succeeded alike, and "
          f"{sum(refused.values())} were refused alike")
    for name, count in excepted.most_common():
        print(f"  exception {name}: {count}")
    faults = [f"seed {seed}, against {difference.release}" for seed, _, difference in results if difference]
    if options.is_full_run and not faults:  # a failure ends its program, and so hides what follows
        faults += [f"the exception {one.name} matches nothing in the fixed seeds; remove it from exceptions.py"
                   for one in EXCEPTIONS if one.name not in used]
        faults += [f"{kind} never succeeds; correct grammar.py" for kind in refused if kind not in succeeded]
    for fault in faults:
        print(f"FAILED: {fault}")
    return bool(faults)


def run_imports(options):
    release = options.release_command or options.releases / imports.RELEASE / "build/dev/sluice"
    return imports.compare_imports(release, Path(options.tree, "build/dev/sluice"), options.imports or "")


def main():
    options = parse_options()
    with ExitStack() as stack:
        try:
            if options.imports is not None:
                return int(run_imports(options))
            failed = (run_file if options.program else run_seeds)(options, stack)
            if options.is_full_run:
                failed |= run_imports(options)
            return int(failed)
        except FileNotFoundError as error:
            return f"test-releases: {error}"


if __name__ == "__main__":
    sys.exit(main())
