/*
 * Recognizes a header row among the records of a CSV file, as where files were concatenated or a sheet has two tables.
 * A reader passes each record to the watch, so the usual record costs only a few comparisons.
 */
#ifndef WORKER_INGEST_HEADER_ROWS_H
#define WORKER_INGEST_HEADER_ROWS_H

#include "worker/ingest/record.h"

#define WK_COLUMNS_COMPARED 64u /* one bit each */
#define WK_GAP_REACH                                                                                                   \
    UINT64_C(8192) /* bytes after which an empty line is forgotten, so that any reader can know of it */

typedef struct wk_header_watch { /* zero: it recognizes nothing */
    uint32_t count;
    uint64_t names[WK_COLUMNS_COMPARED]; /* hashes of the header's names that are not empty */
    uint64_t words;                      /* those that have two letters in a row */
    bool begins[256], ends[256];         /* the bytes that a cell with such a name may have there */
    uint64_t end;                        /* of the previous record; 0: unknown */
    uint64_t gap;                        /* the end of the last empty line, if only titles have followed it; or 0 */
    uint64_t previous_gap;               /* that of the previous row. If it has one too, gaps mean nothing */
} wk_header_watch;

void wk_header_watch_begin(wk_header_watch *ret_watch, const wk_record *header);
/* Does the record have the header's names in any order, or other usual names after an empty line? Its fields are not resolved yet. */
bool wk_is_header_row(wk_header_watch *watch, const wk_record *record);

#endif
