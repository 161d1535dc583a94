/*
 * The rows of a table in the layout of a newer schema: values are converted, and endpoints get the new keys of their
 * nodes. The first row that does not fit is an error, which names it by its present key.
 */
#ifndef ADAPTERS_SCHEMA_SCHEMA_CONVERT_H
#define ADAPTERS_SCHEMA_SCHEMA_CONVERT_H

#include "store/read/snapshot.h"
#include "store/read/watch.h"
#include "store/schema/convert.h"
#include "store/schema/label_changes.h"
#include "worker/ingest/check.h"

typedef struct schema_conversion {
    st_snapshot *base;
    const st_schema *newer;
    const st_type_def *after; /* in `newer` */
    st_watch watch;
    const st_label_changes *label_changes; /* or NULL */
    bool moves_vectors;                    /* as in co_schema_spilled */
    /* Set by schema_conversion_open: */
    const st_type_def *before;
    wk_check *checks; /* per property */
    st_following members;
    st_converter values;
    st_datum_room vector;
    pf_buffer key;
    uint64_t row_bytes[2]; /* st_reader_limit_unpacked, per endpoint */
} schema_conversion;

/* Do new endpoints at this node type of `newer` come from the rows of the nodes, rather than from the old endpoints? */
bool schema_needs_nodes(const st_schema *older, const st_schema *newer, const st_type_def *node);

/* Close it also on failure. */
sluice_status schema_conversion_open(schema_conversion *conversion, sluice_error *err);
void schema_conversion_close(schema_conversion *conversion);
/* Appends rows of a batch with all columns of `before` to a builder for each column of `after`. */
sluice_status schema_convert_rows(void *conversion, const st_batch *batch, uint64_t first, uint64_t rows,
                                  st_column_builder *const *builders, sluice_error *err);
/* Converts all rows, and keeps none. */
sluice_status schema_convert_dry(schema_conversion *conversion, sluice_error *err);

#endif
