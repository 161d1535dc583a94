/*
 * The ids of elements that MERGE creates, which record its pattern (store/schema/pattern_ids.h).
 */
#ifndef QUERY_GRAPH_GRAPH_MERGE_H
#define QUERY_GRAPH_GRAPH_MERGE_H

#include "query/graph/graph.h"
#include "store/schema/pattern_ids.h"

/* The sum of the terms of a new element: its labels or type, and its values for the keys of `properties`, a map or null. */
sluice_status qy_graph_sum_terms(qy_graph *graph, qy_ref element, qy_value properties, uint64_t *ret_sum,
                                 sluice_error *err);
/* Replaces the `_id` of a new element, before anything has read it. `link` is NULL unless an endpoint is new too. */
sluice_status qy_graph_record_pattern(qy_graph *graph, qy_ref element, uint64_t sum, const st_pattern_link *link,
                                      st_pattern_traits traits, sluice_error *err);

#endif
