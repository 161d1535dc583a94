/*
 * The schema that a handle has stored last (st_graph_store_schema). The later stages of its write need not read it, and
 * can store it again: until an intent or a commit names a schema's file, gc may remove it.
 */
#ifndef STORE_GRAPH_SCHEMAS_H
#define STORE_GRAPH_SCHEMAS_H

#include "store/graph/graph.h"

/* st_graph_store_schema for a schema that was decoded and then grown (grow.h), and changes no more. The handle may share it. */
sluice_status st_graph_store_grown_schema(st_graph *graph, st_schema *schema, pf_sha256 *ret_identity,
                                          sluice_error *err);
/* The schema that a delta brings. It may be shared, so the caller frees it and does not change it. */
sluice_status st_graph_fetch_new_schema(st_graph *graph, const pf_sha256 *identity, st_schema **ret_schema,
                                        sluice_error *err);
/* Stores the last schema again if it has this identity and its file is gone. The caller holds the reclaim lock. */
sluice_status st_graph_restore_schema(st_graph *graph, const pf_sha256 *identity, sluice_error *err);
/* For a generation that may have expired. *ret_schema is NULL if it has, and gc has removed its schema. */
sluice_status st_graph_fetch_past_schema(st_graph *graph, uint64_t incarnation, uint64_t generation,
                                         const pf_sha256 *identity, st_schema **ret_schema, sluice_error *err);

#endif
