/*
 * Finds the rows of a CSV table that were written for its readers and are no data: units or a rule below the header row, headings,
 * another table, and totals or notes at the end. Imports, loads and LOAD CSV all ask here. docs/reference/table-shapes.md lists the signs.
 *
 * Invariants:
 *   1. Only the first and last rows are read, unless they give cause to read all.
 *   2. A heading, another table, a total or a note is reported only after all rows were read.
 *   3. A malformed record is no evidence, since the caller's reader reports or skips it.
 */
#ifndef WORKER_INGEST_ODD_ROWS_H
#define WORKER_INGEST_ODD_ROWS_H

#include "worker/ingest/format.h"

/* What a value looks like, however it is spelled: 1,881 and 45% are numbers, and 3/1/22 is a date. */
typedef enum wk_form { WK_NO_VALUE, WK_FORM_TEXT, WK_FORM_NUMBER, WK_FORM_DATE, WK_FORM_TRUTH, WK_FORMS } wk_form;
wk_form wk_form_of(const wk_spelling *spelling, const wk_cell *cell);

typedef enum wk_oddity {
    WK_ODD_TITLE = 1,  /* the header row, above the true one */
    WK_ODD_WORDS = 2,  /* the row below it has units or more names, and may be the true one too */
    WK_ODD_TOP = 4,    /* that row is a rule or the like, or both were saved in a wrong way */
    WK_ODD_FOOTER = 8, /* a total, a note, a heading or another table */
    WK_ODD_ANY = 15
} wk_oddity;

typedef struct wk_odd_search {
    const wk_input *input; /* of which the source, the mark, the lexer and the dialect are used */
    bool has_header;
    unsigned kinds;                                              /* the oddities to look for */
    sluice_status (*check_in)(void *context, sluice_error *err); /* lets a long search be cancelled; may be NULL */
    void *context;
} wk_odd_search;

typedef struct wk_odd_row {
    wk_oddity kind; /* 0: there is none */
    uint64_t line;
    char text[WK_FAULT_TEXT]; /* the cause, and how to correct the file */
} wk_odd_row;

sluice_status wk_find_odd_row(const wk_odd_search *search, wk_odd_row *ret_row, sluice_error *err);

#endif
