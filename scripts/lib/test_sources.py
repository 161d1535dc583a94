"""Finds the test cases in tests/, and whether each reaches an assertion.

Only calls are followed, and only into the case's own file and the helpers that it includes or imports.
"""

import ast
import functools
import pathlib
import re
from typing import NamedTuple

C_NOISE = re.compile(r"""/\*.*?\*/|//[^\n]*|"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'""", re.DOTALL)
C_FUNCTION = re.compile(r"^[a-z][\w *]*?\b(\w+)\([^;{}]*\) *\n\{\n(.*?)^\}", re.MULTILINE | re.DOTALL)
C_MACRO = re.compile(r"^#define (\w+)\(((?:[^\n]*\\\n)*[^\n]*)", re.MULTILINE)
ASSERTION = re.compile(r"assert\w*|ASSERT_\w+|fail|fail_msg")


class Source(NamedTuple):
    cases: set[str]
    calls: dict[str, set[str]]  # for each function, the names that it calls
    private: set[str]
    helpers: list[pathlib.Path]


def read_c(root: pathlib.Path, path: pathlib.Path) -> Source:
    text = path.read_text()
    code = C_NOISE.sub(" ", text)
    calls: dict[str, set[str]] = {}
    for name, body in C_FUNCTION.findall(code) + C_MACRO.findall(code):
        calls.setdefault(name, set()).update(re.findall(r"(?<![\w.>])(\w+)\s*\(", body))
    candidates = re.findall(r"^static void (\w+)\(void \*\*", code, re.MULTILINE)
    registered = set(re.findall(r"[(,]\s*(\w+)(?=\s*[,)])", code))
    private = re.findall(r"^static [\w *]*?(\w+)\(", code, re.MULTILINE) if path.suffix == ".c" else []
    included = re.findall(r'^#include "(.*)"', text, re.MULTILINE)
    headers = [(root if name.startswith("tests/") else path.parent) / name for name in included]
    helpers = headers + [header.with_suffix(".c") for header in headers]
    return Source(set(candidates) & registered, calls, set(private), helpers)


def name_of(node: ast.expr) -> str:
    """The last name in an expression such as b, a.b or a.b()."""
    if isinstance(node, ast.Call):
        return name_of(node.func)
    return node.attr if isinstance(node, ast.Attribute) else node.id if isinstance(node, ast.Name) else ""


def read_python(root: pathlib.Path, path: pathlib.Path) -> Source:
    nodes = list(ast.walk(ast.parse(path.read_text())))
    modules = [alias.name for node in nodes if isinstance(node, ast.Import) for alias in node.names]
    for node in nodes:
        if isinstance(node, ast.ImportFrom) and node.module:
            modules += [node.module, *(f"{node.module}.{alias.name}" for alias in node.names)]
    paths = [base / (name.replace(".", "/") + ".py") for name in modules for base in (root / "tests", path.parent)]
    helpers = [helper for helper in paths if helper.exists()]
    # Methods count on the test, on helper modules and on instances of helper classes: json.load() is not self.load().
    receivers = {"self", "cls", "case", "super", *(helper.stem for helper in helpers)}
    for node in nodes:
        if isinstance(node, ast.Assign) and name_of(node.value)[:1].isupper():
            receivers.add(name_of(node.targets[0]))
    calls: dict[str, set[str]] = {}
    for function in (node for node in nodes if isinstance(node, ast.FunctionDef)):
        called = calls.setdefault(function.name, set())
        for node in ast.walk(function):
            if isinstance(node, ast.Assert):
                called.add("assert")
            elif isinstance(node, ast.Call):
                receiver = name_of(node.func.value) if isinstance(node.func, ast.Attribute) else None
                if receiver is None or receiver in receivers or receiver[:1].isupper():
                    called.add(name_of(node))
    return Source({name for name in calls if name.startswith("test_")}, calls, set(), helpers)


class Tests:
    def __init__(self, root: str) -> None:
        self.root = pathlib.Path(root)
        self.sources: dict[pathlib.Path, Source] = {}
        self.asserts = functools.cache(self.reaches_assertion)
        found = (path for path in self.root.glob("tests/*/test_*") if path.suffix in (".c", ".py", ".sh"))
        self.files = {str(path.relative_to(root)) for path in found}

    def source(self, path: pathlib.Path) -> Source:
        if path not in self.sources:
            self.sources[path] = (read_python if path.suffix == ".py" else read_c)(self.root, path)
        return self.sources[path]

    def cases(self, file: str) -> set[str]:
        """Empty for a script that is a single test."""
        return set() if file.endswith(".sh") else self.source(self.root / file).cases

    def reaches_assertion(self, file: str, case: str) -> bool:
        scope = [self.root / file]
        for path in scope:
            scope += [helper for helper in self.source(path).helpers if helper not in scope and helper.exists()]
        reached = [(scope[0], case)]
        for path, function in reached:
            calls = self.source(path).calls
            for name in calls[function]:
                if name in calls and name != function:
                    homes = [path]
                else:
                    homes = [p for p in scope if name in self.source(p).calls and name not in self.source(p).private]
                if ASSERTION.fullmatch(name) and name not in calls:
                    return True
                reached += [(home, name) for home in homes if (home, name) not in reached]
        return False

    def wrong(self, reference: str) -> str | None:
        """Why "FILE:CASE" or "FILE" is no evidence; None if it is."""
        file, _, case = reference.partition(":")
        if file not in self.files:
            return f"no such file of tests: {file}"
        if not case:
            return f"has tests of its own, name them: {reference}" if self.cases(file) else None
        if case not in self.cases(file):
            return f"no such test: {reference}"
        return None if self.asserts(file, case) else f"asserts nothing: {reference}"
