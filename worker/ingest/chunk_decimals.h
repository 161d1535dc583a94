/*
 * Carries what the guards of a chunk have seen of its floats (guard.h) to the leader. wk_staged.decimals has two characters for each
 * property, up to the last one with floats. Each is `@` plus some bits: first those of the numbers of decimals below
 * ST_MANY_DECIMALS, then flags.
 */
#ifndef WORKER_INGEST_CHUNK_DECIMALS_H
#define WORKER_INGEST_CHUNK_DECIMALS_H

#include "worker/ingest/rows.h"
#include "worker/ingest/staged.h"

/* Call it after each input, since the next one gets new guards. */
void wk_report_decimals(const wk_rows *rows, wk_staged *chunk);
/* Adds a chunk's report to `digits`, which has an item for each of the `count` properties of its type. */
void wk_collect_decimals(const wk_staged *chunk, wk_digits *digits, uint32_t count);

#endif
