/*
 * Quick values: fields of text in which all is as it is nearly always.
 *
 * A field that needs no rewriting and fills a column or an endpoint's member without checks goes straight from the text into that
 * column. Whatever is unusual in the least (no value, one that does not parse) is left to the format's own way, which
 * alone knows faults. So this way says nothing that the other would not.
 */
#ifndef WORKER_INGEST_QUICK_H
#define WORKER_INGEST_QUICK_H

#include "worker/ingest/rows_build.h"

/* Fills rows->quick. */
void wk_quick_set(wk_rows *rows);
/* Appends the values of a record from field `first` on; returns the first field that it has not taken. WK_LEX_SLACK
 * bytes behind the record's text can be read. */
uint32_t wk_quick_add(const wk_rows *rows, const wk_record *record, uint32_t first);

#endif
