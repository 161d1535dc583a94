/*
 * Branch names by incarnation, for a report that needs many of them. The refs are listed at the first question, and again
 * only for a branch that may be newer than that listing. A name may be stale.
 */
#ifndef STORE_GRAPH_REF_NAMES_H
#define STORE_GRAPH_REF_NAMES_H

#include "platform/number_map.h"
#include "store/graph/cut.h"

typedef struct st_ref_names { /* zeroed is empty */
    st_cut listed;            /* only its refs */
    pf_number_map positions;  /* in them, by incarnation */
    uint64_t highest;         /* incarnation that the listing answers for */
} st_ref_names;

/* *ret_name is NULL for a branch without a readable ref, and valid until the next call. */
sluice_status st_ref_names_find(st_graph *graph, st_ref_names *names, uint64_t incarnation, const char **ret_name,
                                sluice_error *err);
void st_ref_names_free(st_ref_names *names); /* leaves it empty */

#endif
