/*
 * A census: which labels and relationship types a snapshot has, with their properties and endpoints.
 *
 * It scans the types whose rows may differ in their labels, and counts a property for the labels of the rows that have it.
 * Of other types it scans only the spilled values, and their columns count for all rows.
 * Where the endpoints' types do not fix their labels, it samples ST_CENSUS_SAMPLE edges per type and relationship type.
 */
#ifndef STORE_LABELS_CENSUS_H
#define STORE_LABELS_CENSUS_H

#include "platform/arena.h"
#include "platform/array.h"
#include "store/read/snapshot.h"
#include "store/read/watch.h"

#define ST_CENSUS_SAMPLE 1000u

/*   kind      texts[1]            texts[2]
 *   ROWS      empty               empty
 *   PROPERTY  its name            its column's type, or "any" if it has spilled
 *   ENDS      a label of `from`   a label of `to`
 */
typedef enum st_fact_kind { ST_FACT_ROWS, ST_FACT_PROPERTY, ST_FACT_ENDS } st_fact_kind;

typedef struct st_fact {
    bool edge;
    st_fact_kind kind;
    const char *texts[3];       /* the first is the label; a node without one counts as having the empty label */
    uint64_t rows;              /* of ST_FACT_ROWS */
    uint64_t table, table_rows; /* the last type that had such rows, and how many */
} st_fact;

typedef struct st_census {
    PF_ARRAY(st_fact) facts; /* distinct; by `edge`, label, kind and the other texts */
    pf_arena arena;
} st_census;

/* Fills a zeroed one, which the caller frees, also on failure. */
sluice_status st_census_take(st_snapshot *snapshot, st_watch watch, st_census *census, sluice_error *err);
void st_census_free(st_census *census);

#endif
