"""The tables: one section for each part, with its commit, machine, targets and cases."""

import re
import statistics

from harness import headlines


def number(value):
    return "%.0f" % value if abs(value) >= 1000 else "%.3g" % value


def bars_table(results, bars):
    lines = ["| work | compared with | target | measured | |", "|---|---|---|---|---|"]
    for bar in bars:
        value = bar.value(results)
        seen = "not measured" if value is None else number(value) + bar.unit + (" ×" if bar.below else "")
        verdict = "" if value is None else "met" if bar.met(value) else "**missed**"
        lines.append("| %s | %s | %s | %s | %s |" % (bar.work, bar.against, bar.bound(), seen, verdict))
    return lines


def case_table(results, part, case):
    """Subjects down, measures across; what cannot be compared across subjects (answers) is left to the raw rows."""
    keys = [key for key in results.keys() if key[:2] == (part, case) and not key[3].startswith(("answer of", "sum of"))]
    subjects, measures = list(dict.fromkeys(key[2] for key in keys)), list(dict.fromkeys(key[3] for key in keys))
    units = {key[3]: results.units[key] for key in keys}
    heads = ["%s %s" % (measure, units[measure]) for measure in measures]
    lines = ["| %s | %s | runs |" % (case, " | ".join(heads)), "|---|" + "---|" * len(measures) + "---|"]
    for subject in subjects:
        cells, runs = [], 0
        for measure in measures:
            values = results.values(part, case, subject, measure)
            runs = max(runs, len(values))
            spread = " (%s..%s)" % (number(min(values)), number(max(values))) if len(values) > 1 else ""
            cells.append(number(statistics.median(values)) + spread if values else "")
        lines.append("| %s | %s | %d |" % (subject, " | ".join(cells), runs))
    return lines


BEGIN, END = "<!-- written by scripts/bench --into -->", "<!-- end of what scripts/bench has written -->"


def sections_of(text):
    """The section of each part, by its name."""
    return {section.split()[1]: section.strip() for section in re.split(r"^(?=## )", text, flags=re.MULTILINE)[1:]}


def split_document(path):
    """What is before, between and after the two marks."""
    with open(path, encoding="utf-8") as file:
        before, mark, rest = file.read().partition(BEGIN)
    body, end, after = rest.partition(END)
    if not mark or not end:
        raise ValueError("%s lacks the marks %s and %s" % (path, BEGIN, END))
    return before, body, after


def put_into(path, text, only=None):
    """Replaces or adds the sections of `text`, or `only` those parts, between the marks of a document. Its other sections stay."""
    before, body, after = split_document(path)
    old, new = sections_of(body), sections_of(text)
    replaced = {part: section for part, section in new.items() if part != headlines.SECTION and (not only or part in only)}
    leading = headlines.merge_sections(old.pop(headlines.SECTION, ""), new.get(headlines.SECTION, ""), replaced)
    sections = filter(None, [leading, *(old | replaced).values()])
    with open(path, "w", encoding="utf-8") as file:
        file.write(before + "\n\n".join([BEGIN, *sections, END]) + after)


def whole(results, bars, about):
    lines = ["# Benchmark", "", "Medians, with minimum and maximum. Each run is a new process, and the subjects take turns."]
    if leading := headlines.format_section(results):
        lines += ["", leading]
    for part, seconds in results.durations.items():
        lines += ["", "## " + part, "", "; ".join("%s: %s" % pair for pair in about.items()) + "; duration: %.0f s" % seconds]
        if results.left_out:
            lines += ["", "Left out: " + "; ".join("%s (%s)" % pair for pair in results.left_out.items()) + "."]
        for failure in results.failures:
            if failure["part"] == part:
                lines += ["", "Failed: %(subject)s in %(part)s, %(case)s: %(reason)s" % failure]
        if targets := [bar for bar in bars if bar.above[0] == part]:
            lines += [""] + bars_table(results, targets)
        for case in dict.fromkeys(key[1] for key in results.keys() if key[0] == part):
            lines += [""] + case_table(results, part, case)
    return "\n".join(lines) + "\n"
