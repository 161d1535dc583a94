/*
 * The side file that lists the values which the records of an upsert or a sync omit (worker/load/upsert.h). To send it
 * to another machine, it can be encoded as text: zstd, then base64. Most inputs omit the same values in every record,
 * so the text is short.
 */
#ifndef WORKER_LOAD_ABSENT_H
#define WORKER_LOAD_ABSENT_H

#include "store/schema/schema.h"
#include "worker/sink/spool.h"

#define WK_ABSENT_BYTES ((ST_SCHEMA_PROPERTIES_MAX + 2 + 7) / 8) /* of one record, at most */

/* The bits of the columns that all of the rows [first, end) lack, or with `any` at least one. */
sluice_status wk_absent_columns(const wk_spool *spool, const char *name, uint32_t columns, uint64_t first, uint64_t end,
                                bool any, uint8_t ret_bits[WK_ABSENT_BYTES], sluice_error *err);

/* Replaces the content of `bits` with those of all rows; it is empty if there is no such file. */
sluice_status wk_absent_read(const wk_spool *spool, const char *name, pf_buffer *bits, sluice_error *err);

/* Appends the text of a file of the spool; nothing, and *ret_size 0, if it is missing or empty. */
sluice_status wk_absent_export(const wk_spool *spool, const char *name, pf_buffer *text, uint64_t *ret_size,
                               sluice_error *err);
/* Creates the file. CORRUPT unless the text stands for exactly `size` bytes. */
sluice_status wk_absent_import(const wk_spool *spool, const char *name, const char *text, uint64_t size,
                               sluice_error *err);

#endif
