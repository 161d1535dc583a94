/*
 * Finds 1.10 beside 1.1 where they are in different chunks or files of a load. A guard (guard.h) sees only the values of one.
 *
 * So each chunk reports the state of its guards, as lines of "COLUMN DECIMALS HAS_ZEROS" in wk_staged.decimals, and the leader
 * unites them. A report has room for about a hundred columns.
 */
#ifndef WORKER_INGEST_CHUNK_DECIMALS_H
#define WORKER_INGEST_CHUNK_DECIMALS_H

#include "worker/ingest/rows.h"
#include "worker/ingest/staged.h"

/* Call it after each input, since the next one gets new guards. */
void wk_report_decimals(const wk_rows *rows, wk_staged *chunk);
/* CONSTRAINT_TYPE if one guard would have refused the values of all chunks. */
sluice_status wk_check_decimals(const st_schema *schema, const wk_staged *chunks, uint32_t count, sluice_error *err);

#endif
