/*
 * Writes the batches of a producer in the same process (an Arrow C stream) as an IPC stream, because worker processes
 * cannot call the producer. A load then reads it like any other Arrow input.
 *
 * The stream has the widest type of each kind (int64, uint64, utf8 and so on), resolved dictionaries, members of
 * endpoints as columns "from.A", and nested values as JSON. Under the conversion rules (arrow_rules.h), this does not
 * change the loaded rows.
 */
#ifndef WORKER_INGEST_ARROW_SPOOL_H
#define WORKER_INGEST_ARROW_SPOOL_H

#include "store/arrow/c_stream.h"

typedef sluice_status wk_arrow_put_fn(void *context, const void *bytes, size_t length, sluice_error *err);

/* Takes the stream over and releases it, whatever comes of it. UNSUPPORTED_FORMAT for a column that no property can
 * come from, CONSTRAINT_TYPE for a value that cannot be said exactly, with column and row; IO when the producer fails.
 */
sluice_status wk_arrow_spool(struct ArrowArrayStream *stream, wk_arrow_put_fn *put, void *context, uint64_t *ret_rows,
                             sluice_error *err);

#endif
