/*
 * Finds the rows of a CSV table that were written for its readers, and whose place is part of the evidence: units or a rule below the
 * header row, a table at the side, and totals or notes at the end. The readers find those between the rows (row_watch.h).
 * Imports, loads and LOAD CSV all ask here. docs/reference/table-shapes.md lists the signs.
 *
 * Invariants:
 *   1. Only the first and last rows are read, unless they give cause to read all.
 *   2. A table at the side, a total or a note is reported only after all rows were read.
 *   3. A malformed record is no evidence, since the caller's reader reports or skips it.
 */
#ifndef WORKER_INGEST_ODD_ROWS_H
#define WORKER_INGEST_ODD_ROWS_H

#include "worker/ingest/cell_signs.h"

typedef enum wk_oddity {
    WK_ODD_TITLE = 1,  /* the header row, above the true one */
    WK_ODD_WORDS = 2,  /* a row has units or more names; directly below it, that may be the true one too */
    WK_ODD_TOP = 4,    /* that row is a rule or the like, or both were saved in a wrong way */
    WK_ODD_FOOTER = 8, /* a total, a note or a table at the side */
    WK_ODD_MARK = 16,  /* the mark of an export, in a file without its schema. Only the reader finds it */
    WK_ODD_ANY = 31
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
