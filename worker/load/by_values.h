/*
 * Joins the rows of a delete with stored edges that have no key. A row means each edge that has its endpoints, and its value of
 * every property that it gives (pattern.h). The cost is linear in the edges of the nodes that the rows start at.
 */
#ifndef WORKER_LOAD_BY_VALUES_H
#define WORKER_LOAD_BY_VALUES_H

#include "worker/load/staged_rows.h"
#include "worker/load/stream.h"

typedef struct wk_by_values {
    wk_staged_rows *rows; /* with `reads_all` */
    wk_stream *stream;    /* of their first endpoints */
    wk_lookup *lookup;    /* of those of the stored edges */
    st_table_reader *reader;
    bool reports_missing; /* the rows that mean no edge; otherwise each edge that is meant, with the first such row */
    sluice_status (*report)(void *context, const wk_place *row, const wk_place *edge, sluice_error *err);
    void *context;
} wk_by_values;

sluice_status wk_join_by_values(const wk_by_values *request, sluice_error *err);

#endif
