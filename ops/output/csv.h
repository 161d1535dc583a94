/*
 * Text cells of CSV output. They are exact unless an option puts an apostrophe before formulas (worker/ingest/text_mark.h).
 */
#ifndef OPS_OUTPUT_CSV_H
#define OPS_OUTPUT_CSV_H

#include "store/schema/schema.h"

#define OP_SPREADSHEET_FIELD                                                                                           \
    {"spreadsheet", 0, OP_FLAG, NULL, "CSV: put ' before text that a spreadsheet would run as a formula", 0}
#define OP_FORMULA_WARNING                                                                                             \
    "warning: a spreadsheet would run some text in this CSV as a formula; --spreadsheet prevents that"

/* Options and findings of CSV output; zero it first. */
typedef struct op_csv {
    bool spreadsheet;      /* mark every formula, also one that only computes, such as a phone number */
    bool marks_reversibly; /* mark those that begin with = or call something, and each text that looks marked */
    bool has_formula;      /* one of those was written as it is */
    bool has_mark;
} op_csv;

/* Appends a cell, quoted when it must be and when it would otherwise be null: the empty text, NULL and \N. */
sluice_status op_csv_cell(op_csv *csv, const char *text, size_t length, pf_buffer *line, sluice_error *err);

#endif
