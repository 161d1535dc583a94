/*
 * The side file that lists the values which an upsert's records lack (worker/load/upsert.h), as text that can travel to
 * another machine: zstd, then base64. Most inputs lack the same values in every record, so the text is short.
 */
#ifndef WORKER_LOAD_ABSENT_H
#define WORKER_LOAD_ABSENT_H

#include "worker/sink/spool.h"

/* Appends the text of a file of the spool; nothing, and *ret_size 0, if it is missing or empty. */
sluice_status wk_absent_export(const wk_spool *spool, const char *name, pf_buffer *text, uint64_t *ret_size,
                               sluice_error *err);
/* Creates the file. CORRUPT unless the text stands for exactly `size` bytes. */
sluice_status wk_absent_import(const wk_spool *spool, const char *name, const char *text, uint64_t size,
                               sluice_error *err);

#endif
