/*
 * The operation search, for the front ends that take its rows as columns.
 */
#ifndef OPS_READ_SEARCH_H
#define OPS_READ_SEARCH_H

#include "ops/operation.h"
#include "platform/array.h"
#include "store/search/search.h"

typedef struct op_found { /* a zeroed one is empty */
    st_source *source;
    st_skipped skipped;
    bool row_id; /* is shown first */
    /* The chosen columns, and last _score: */
    PF_ARRAY(const st_column_spec *) specs;
    st_column_builder **builders;
    st_column *columns;
    uint64_t *row_ids;
    uint64_t rows;
} op_found;

/* Pins the snapshot, and chooses the source and the columns. */
sluice_status op_search_plan(op_call *call, op_found *found, sluice_error *err);
/* Searches, and reads the rows in the plan's columns. They borrow nothing from the snapshot. */
sluice_status op_search_read(op_call *call, op_found *found, sluice_error *err);
void op_found_free(op_found *found); /* also after a failure */

#endif
