/*
 * A digest of records that depends neither on their order nor on how they are divided among inputs. It is the sum of one
 * hash for each record, so a record counts as often as it occurs.
 *
 * It needs no schema, because a request must be recognized after the schema has changed. A record of a text format is
 * hashed as it is written, and one of Arrow or Parquet by its values. The hash detects mistakes, not forgeries.
 */
#ifndef WORKER_INGEST_ROW_DIGEST_H
#define WORKER_INGEST_ROW_DIGEST_H

#include "platform/digest.h"
#include "worker/ingest/format.h"

typedef struct wk_row_digest {
    pf_xxh128 sum;
    /* Of the input that is being read: */
    pf_xxh128 context; /* a hash of all else that gives its records their meaning, such as the names of the columns */
    bool has_header;   /* record 0 is no data */
    bool is_ordered;   /* its lines are one JSON document, so their positions count. Set at its first record */
    uint64_t line;     /* of the record that could not be read, after a failure */
} wk_row_digest;

/* Adds the records of a chunk. The chunks of an input come in order, and view->columns is not used. */
sluice_status wk_row_digest_add_chunk(wk_row_digest *digest, const wk_chunk_view *view, sluice_error *err);

static inline void wk_row_digest_add(pf_xxh128 *sum, pf_xxh128 more)
{
    sum->low += more.low;
    sum->high += more.high;
}

/* format_arrow.c: the value of a field of a record. It fails as st_arrow_get does; a column that is not read is null. */
struct st_arrow_value;
sluice_status wk_arrow_record_get(const wk_record *record, uint32_t field, struct st_arrow_value *ret_value,
                                  sluice_error *err);

#endif
