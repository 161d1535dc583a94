"""usage: python3 scripts/lib/select_tests.py tests BUILD GROUP [NAME...]
       python3 scripts/lib/select_tests.py targets BUILD TEST...

The first form prints the tests of a group (tiers.py). With names, it prints only those of these areas, tests or long
parts. The second prints the targets that tests need.

BUILD must be configured, and need not be built. A script needs the command, the library, and each program of the build
that it or a helper that it imports names.
"""

import difflib
import json
import re
import subprocess
import sys
from pathlib import Path

from tiers import TESTS, groups_of, read_tiers

# Targets that a test, or each test of an area, needs without naming them.
UNNAMED = {
    "install.test_install": "sluice_static|sluice_words",
    "load.test_load_crash_coded": "area_load",
    "load.test_load_crash_early": "area_load",
    "matrix": "matrix_(driver|library)",
    "measure.test_bench": "bench_(commits|kinds|gate|statements)",
    "sabotage.test_feature_defects": "sabotage_(command|library|test_backup|test_topology)",
    "sabotage.test_sabotage": "sabotage_test_.*",
    "statements.test_topology_reads": "area_statements",
}


def read_parts(text: str) -> dict[str, list[str]]:
    """The entries of each part in the text of tests/long.txt. A part that is a command has none."""
    rows = re.findall(r"^([\w-]+):.*\n((?: .*\n)*)", text, re.MULTILINE)
    return {name: [] if body.lstrip().startswith("$") else body.split() for name, body in rows}


def parts_of(test: str, parts: dict[str, list[str]]) -> list[str]:
    """The parts that name the test, or else those that name its area."""
    by_name, by_area = ([part for part in parts if entry in parts[part]] for entry in (test, test.split(".")[0]))
    return by_name or by_area


def unsharded(test: str) -> str:
    return test.partition("@")[0]


def tests_of(build: Path) -> list[str]:
    # In the subdirectory, because ctest replaces the log of the last run even when it only lists.
    listed = subprocess.check_output(["ctest", "--test-dir", build / "tests", "--show-only=json-v1"])
    return [test["name"] for test in json.loads(listed)["tests"]]


def select(names: list[str], tests: list[str], parts: dict[str, list[str]]) -> list[str]:
    known: dict[str, set[str]] = {}
    for test in tests:
        whole = unsharded(test)
        for name in (test, whole, whole.replace(".test_", ".", 1), test.split(".")[0], *parts_of(test, parts)):
            known.setdefault(name, set()).add(test)
    for name in names:
        if name not in known:
            close = difflib.get_close_matches(name, known, 1)
            raise LookupError(
                f"this build has no area or test '{name}'. {f'Did you mean {close[0]}? ' if close else ''}"
                "The file tests/AREA/test_NAME.* is the test AREA.test_NAME; tests/long.txt has the parts of --long."
            )
    return sorted({test for name in names for test in known[name]})


def imported_files(script: Path) -> list[Path]:
    """The script, and all that it imports from tests/."""
    files = [script]
    for file in files:
        for package, names in re.findall(r"^ *(?:from ([\w.]+) )?import (.+)", file.read_text(), re.MULTILINE):
            for module in (package, *(f"{package}.{name}" for name in re.findall(r"[\w.]+", names))):
                paths = {parent / (module.strip(".").replace(".", "/") + ".py") for parent in (TESTS, file.parent)}
                files += [path for path in paths if path.exists() and path not in files]
    return files


def words_of(script: Path) -> set[str]:
    """The words in those of its files that use the build directory."""
    texts = (file.read_text() for file in imported_files(script))
    return {word for text in texts if "BUILD" in text for word in re.findall(r"\w+", text)}


def targets_of(build: Path, tests: list[str]) -> list[str]:
    rules = (build / "build.ninja").read_text()
    targets = re.findall(r"^build (\w+): phony", rules, re.MULTILINE)
    programs = {name: name for name in re.findall(r"^build (\w+_\w+): phony tests/(?:\w+/)?\1$", rules, re.MULTILINE)}
    links = {link.name: link.readlink().name for link in build.glob("tests/test_*") if link.is_symlink()}
    programs |= {name: target for name, target in links.items() if target in programs}
    needed: set[str] = set()
    for test in map(unsharded, tests):
        area, name = test.split(".")
        scripts = [path for path in (TESTS / area).glob(name + ".*") if path.suffix in (".py", ".sh")]
        if scripts:
            needed |= {"sluice", "sluice_shared"}
        needed.update(programs[word] for word in (words_of(scripts[0]) if scripts else {name}) if word in programs)
        unnamed = UNNAMED.get(test) or UNNAMED.get(area, "")
        needed.update(target for target in targets if re.fullmatch(unnamed, target))
    return sorted(needed)


def select_in_group(build: Path, group: str, *names: str) -> list[str]:
    tests, rows = tests_of(build), read_tiers((TESTS / "tiers.txt").read_text())
    if names:
        tests = select(list(names), tests, read_parts((TESTS / "long.txt").read_text()))
    return [test for test in tests if group in groups_of(unsharded(test), rows)]


def main(question: str, build: str, *arguments: str) -> None:
    if question == "targets":
        print(*targets_of(Path(build), list(arguments)), sep="\n")
        return
    try:
        print(*select_in_group(Path(build), *arguments), sep="\n")
    except (LookupError, ValueError) as error:
        sys.exit(f"test: {error}")


if __name__ == "__main__":
    if len(sys.argv) < 4 or sys.argv[1] not in ("tests", "targets"):
        sys.exit(__doc__)
    main(*sys.argv[1:])
