/*
 * Recognizes units, notes, totals and the header rows of other tables between the rows of a CSV file, as where reports were
 * concatenated. A reader passes each record to the watch. docs/reference/table-shapes.md lists the signs.
 *
 * The usual record costs a few comparisons. A *suspect* is one whose own cells fit a sign. For it, the watch reads rows above again,
 * and gathers their *history*, until that clears the suspect or reaches it. Those rows are the *head*, which is the first rows and tells
 * which columns hold numbers or dates, and the *window*, which begins with the mebibyte of the file before that of the suspect.
 *
 * Invariants:
 *   1. More history never accuses a record that the head has cleared, except by a sum, for which the whole window is read. The window
 *      depends only on the record's offset. So the verdict does not depend on how the file is split into chunks.
 *   2. Odd rows are no part of the history, so each needs a sign of its own.
 *   3. All suspects in one mebibyte share a history, so the rereading grows no faster than the file.
 */
#ifndef WORKER_INGEST_ROW_WATCH_H
#define WORKER_INGEST_ROW_WATCH_H

#include "worker/ingest/odd_rows.h"

#define WK_AFFIX_HASHES 4096u

typedef struct wk_row_watch {      /* zero: it recognizes nothing */
    const wk_input *input;         /* as in wk_odd_search */
    unsigned kinds;                /* the oddities to look for */
    uint64_t end;                  /* of the previous record; a reader that begins in the middle sets it */
    uint32_t probe;                /* the column in which a figure was seen last */
    bool affixes[WK_AFFIX_HASHES]; /* the hashes of the first and last bytes of the words for totals */
    struct wk_history *history;    /* NULL until there is a suspect */
} wk_row_watch;

void wk_row_watch_begin(wk_row_watch *ret_watch, const wk_input *input, unsigned kinds);
void wk_row_watch_end(wk_row_watch *watch);
/* *ret_flag: one of WK_FIELD_ODD, or 0. The records come in the order of the file, and their fields are not resolved yet. */
sluice_status wk_watch_row(wk_row_watch *watch, const wk_record *record, unsigned *ret_flag, sluice_error *err);
const char *wk_describe_odd_row(unsigned flags); /* the cause, and how to correct the file */

#endif
