"""Writes the table of writers as C (acts.h), for the tests on a simulated disk. Usage: write_rows.py FILE"""

import json
import sys
from collections.abc import Sequence
from pathlib import Path

from writers import FILES, MANY, SCHEMA, SET_UP, WRITERS, Writer, nothing


def words(line: Sequence[str]) -> str:
    return "MATRIX_WORDS(%s)" % ", ".join(map(json.dumps, line))


def script(lines: Sequence[Sequence[str]]) -> str:
    return "{%s}" % ", ".join([*map(words, lines), "NULL"])


def file(name: str, content: str | bytes) -> str:
    data = content.encode() if isinstance(content, str) else content
    return '{"%s", (const uint8_t[]){%s}, %d}' % (name, ",".join(map(str, data)), len(data))


def failpoint(name: str) -> str:
    return "PF_FP_" + name.upper().replace(".", "_")


def row(writer: Writer) -> str:
    members = {
        "name": json.dumps(writer.name),
        "words": words(writer.sends or writer.words),
        "script": "(const matrix_words[])" + script(writer.prepare),
        "settles": int(bool(writer.settles)),
        "follows": int(bool(writer.halfway)),
        "unseen": int(writer.does is nothing),
    }
    if writer.dead:
        members.update(dead=words(writer.dead[0]), dead_at=failpoint(writer.dead[1]))
    if writer.env and writer.env is not MANY:  # many small tasks would only multiply the disks to try
        members["environment"] = words([word for pair in writer.env.items() for word in pair])
    if writer.prepare_env:
        members["script_environment"] = words([word for pair in writer.prepare_env.items() for word in pair])
    if writer.route:
        passages = ", ".join(f"{{{failpoint(name)}, {count}}}" for name, count in writer.route.items())
        members.update(route="(const matrix_passages[]){%s}" % passages, route_count=len(writer.route))
    return "{%s}" % ", ".join(f".{name} = {value}" for name, value in members.items())


if __name__ == "__main__":
    lines = [
        '#include "acts.h"',
        "const char matrix_schema[] = %s;" % json.dumps(json.dumps(SCHEMA)),
        "const matrix_words matrix_set_up[] = %s;" % script(SET_UP),
        "const matrix_file matrix_files[] = {%s, {0}};" % ",\n".join(file(*item) for item in FILES.items()),
        "const matrix_writer matrix_writers[] = {%s};" % ",\n".join(map(row, WRITERS)),
        "const unsigned matrix_writer_count = %d;\n" % len(WRITERS),
    ]
    Path(sys.argv[1]).write_text("\n".join(lines))
