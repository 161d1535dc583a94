"""The tables: one section for each part, with its commit, machine, targets and cases."""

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


def whole(results, bars, about):
    lines = ["# Benchmark", "", "Medians, with minimum and maximum. Each run is a new process, and the subjects take turns."]
    if leading := headlines.format_table(results, about.get("Sluice", "unknown")):
        lines += ["", "## Headlines", "", leading]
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
