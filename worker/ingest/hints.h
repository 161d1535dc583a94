/*
 * Hints for faults in an input. Following a hint must let the load continue: it names a flag to add, or what to write
 * in the file instead. A fault without a hint of its own gets that of its rule (load_fail).
 */
#ifndef WORKER_INGEST_HINTS_H
#define WORKER_INGEST_HINTS_H

#include "worker/ingest/header.h"

#define WK_HINT_UNCLOSED "close the quote; to include a quote in a value, quote the value and write the quote twice"
#define WK_HINT_DECIMAL_COMMA "--decimal-comma applies to this file: write numbers as 1,5 or 1.234,5, or omit the flag"

/* Sets the hint of a fault; what it shows of the input must be printable already (wk_shown). */
void wk_hint(wk_fault *fault, const char *fmt, ...) PF_PRINTF(2, 3);
void wk_hint_at_json_lines(wk_fault *fault); /* for a line that is not one JSON object */
/* Of a text that is no value of a type. */
void wk_hint_type(st_type type, wk_fault *fault);
/* Replaces that hint, and returns true, if a declared spelling refuses the text, or if its own is doubtful. */
bool wk_hint_spelling(const wk_spelling *spelling, bool in_heading, st_type type, const char *text, size_t length,
                      wk_fault *fault);
/* Adds --evolve to the hint, if a wider type holds the text and its spelling is not doubtful. */
void wk_hint_wider(const wk_spelling *spelling, st_type type, bool is_key, const char *text, size_t length,
                   wk_fault *fault);
/* An unquoted text that was no value of its column: does it say that there is none? */
void wk_hint_null(const char *text, size_t length, wk_fault *fault);
/* The same in a column of numbers or times, where any single word may say so. The fault has the hint of its type. */
void wk_hint_placeholder(const char *text, size_t length, bool is_required, wk_fault *fault);
/* Two files have the same key. If they are NAME and NAME.gz or the like, the hint names a pattern for the first, which is read last. */
void wk_hint_namesakes(const char *path, const char *other, wk_fault *fault);
/* A field with text behind its closing quote. */
void wk_hint_quote(const char *text, size_t length, bool has_escape, wk_fault *fault);
/* A carriage return alone. */
void wk_hint_line_end(wk_fault *fault);
/* A record with too few or too many values. */
void wk_hint_count(uint64_t given, uint32_t wanted, wk_fault *fault);
/* A first line of CSV that does not fit the type: another delimiter? No heading? Else the hint stays as it is. */
void wk_hint_heading(const wk_name *names, uint32_t count, const st_type_def *type, wk_fault *fault);
/* Where the first name of a heading is Excel's "sep=;". */
bool wk_is_sep_line(const wk_name *first);
void wk_hint_sep_line(const wk_name *first, wk_fault *fault);

#endif
