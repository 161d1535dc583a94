"""Describes the C and Python interfaces of the build under test as JSON values."""

import importlib
import inspect
import os
import pathlib
import re
import subprocess

import cffi
from pycparser import CParser, c_ast, c_generator
from support.package import LIBRARY

SOURCE = pathlib.Path(os.environ["SLUICE_SOURCE_DIR"])


def output_of(*command, text=None):
    return subprocess.run(command, input=text, check=True, stdout=subprocess.PIPE, text=True).stdout


def walk(node):
    yield node
    for child in node:
        yield from walk(child)


def c_interface():
    """What a program sees after including sluice/sluice.h, and what the shared library exports."""
    source = "#include <sluice/sluice.h>\n#define ROW(c, e, r, a) @c e r a@\nSLUICE_CODES(ROW)\n"
    text = output_of("cc", "-std=c17", "-E", "-dD", f"-I{SOURCE}/include", "-x", "c", "-", text=source)
    parts = re.split(r'^# \d+ "([^"]*)".*\n', text, flags=re.MULTILINE)
    ours = "".join(body for name, body in zip(parts[1::2], parts[2::2]) if "/include/sluice/" in name)
    code = re.sub(r"^#.*", "", ours, flags=re.MULTILINE)
    statuses = [row.split() for row in re.findall("@([^@]*)@", re.sub(r"^#.*", "", text, flags=re.MULTILINE))]
    ffi = cffi.FFI()
    ffi.cdef(code)
    constants = ffi.dlopen(None)
    standard = "".join(f"typedef int {name};" for name in set(re.findall(r"\b(?:u?int\w+|s?size)_t\b", code)))
    tree = CParser().parse(standard + code)
    for parameters in (node for node in walk(tree) if isinstance(node, c_ast.ParamList)):
        for node in walk(parameters):
            if isinstance(node, c_ast.TypeDecl):
                node.declname = None  # parameter names are no part of a C interface

    def show(node):
        return " ".join(c_generator.CGenerator().visit(node).split())

    return {
        "headers": {path.name: True for path in sorted((SOURCE / "include/sluice").glob("*.h"))},
        "macros": dict(re.findall(r"^#define (\w+) (\d+)\s*$", ours, re.MULTILINE)),
        "statuses": {row[0]: " ".join(row[1:]) for row in statuses},
        "constants": {n.name: getattr(constants, n.name) for n in walk(tree) if isinstance(n, c_ast.Enumerator)},
        "typedefs": dict.fromkeys(ffi.list_types()[0], True),
        "structs": {
            n.name: "; ".join(map(show, n.decls))
            for n in walk(tree)
            if isinstance(n, c_ast.Struct) and n.name and n.decls
        },
        "functions": {n.name: show(n) for n in tree if isinstance(n.type, c_ast.FuncDecl)},
        "symbols": dict.fromkeys(re.findall(r" T (sluice_\S+)", output_of("nm", "-D", LIBRARY)), True),
        "soname": re.search(r"SONAME\s+(\S+)", output_of("objdump", "-p", LIBRARY))[1],
    }


def signature(function):
    described = {}
    for position, parameter in enumerate(inspect.signature(function).parameters.values()):
        if parameter.kind in (parameter.VAR_POSITIONAL, parameter.VAR_KEYWORD):
            described[parameter.kind.name] = {"default": "empty"}
            continue
        entry = described[parameter.name] = {}
        if parameter.kind != parameter.KEYWORD_ONLY:
            entry["position"] = position
        if parameter.kind != parameter.POSITIONAL_ONLY:
            entry["keyword"] = True
        if parameter.default is not parameter.empty:
            entry["default"] = repr(parameter.default)
    return described


def python_interface(graph_path):
    sluice = importlib.import_module("sluice")
    schema = {"nodes": {"P": {"key": "id", "properties": {"id": "int64"}}}}
    with sluice.Graph.create(graph_path, schema) as graph, graph.snapshot() as snapshot:
        attributes = {"Graph": dir(graph), "Snapshot": dir(snapshot)}
        try:
            snapshot.count("Absent")
        except sluice.SluiceError as error:
            attributes["SluiceError"] = dir(error)
    functions, classes = {}, {}
    for name in sluice.__all__:
        value = getattr(sluice, name)
        if not inspect.isclass(value):
            if inspect.isfunction(value):
                functions[name] = signature(value)
            continue
        entry = classes[name] = {"base " + base.__name__: True for base in value.__mro__[1:-1]}
        if issubclass(value, tuple):
            entry["fields"] = " ".join(value._fields)  # programs unpack tuples: one more field would break them
            continue
        for member in sorted(set(attributes.get(name, dir(value))) - set(dir(Exception))):
            if member.startswith("_"):
                if member in ("__enter__", "__exit__", "__iter__", "__next__", "__len__"):
                    entry[member] = True
            elif inspect.isroutine(getattr(value, member, None)):
                functions[f"{name}.{member}"] = signature(getattr(value, member))
            else:
                entry[member] = True
    return {"functions": functions, "classes": classes}
