/*
 * The fast path for ordinary text fields.
 *
 * If a field needs no rewriting, and its column or endpoint member has no checks, it is parsed straight into that
 * column. Anything unusual, such as a missing value or one that does not parse, is left to the format's general path,
 * which alone reports faults. So the fast path never changes a result.
 */
#ifndef WORKER_INGEST_QUICK_H
#define WORKER_INGEST_QUICK_H

#include "worker/ingest/rows_build.h"

/* For a column, or a member of an endpoint. */
static inline wk_quick *wk_quick_of(const wk_rows *rows, const wk_target *target)
{
    if (target->kind == WK_TARGET_MEMBER)
        return &rows->quick[rows->count + target->column * ST_KEY_MEMBERS_MAX + target->member];
    return &rows->quick[target->column];
}

/* Fills rows->quick. */
void wk_quick_set(wk_rows *rows);
/* Appends the values of a record from field `first` on; returns the first field that it has not taken. WK_LEX_SLACK
 * bytes behind the record's text can be read. */
uint32_t wk_quick_add(const wk_rows *rows, const wk_record *record, uint32_t first);

#endif
