/*
 * Changing a graph that may be on an object store (store/bucket/bucket.h). In a directory each function here only does
 * the work, under the locks that the work takes itself.
 */
#ifndef STORE_GRAPH_TRANSACTION_H
#define STORE_GRAPH_TRANSACTION_H

#include "store/bucket/bucket.h"
#include "store/graph/graph.h"

bool st_graph_in_bucket(st_graph *graph);

/* st_bucket_transact, which also keeps the handle's logs and caches true. `run` may be called several times, and must
 * not keep the log of a branch that it creates. */
typedef sluice_status st_transaction_fn(void *context, sluice_error *err);
sluice_status st_graph_transact(st_graph *graph, st_transaction_fn *run, void *context, pf_deadline deadline,
                                sluice_error *err);

/* st_control_read for a writer that will rely on the result: a record above the durable watermark is flushed first. */
sluice_status st_control_read_durable(st_graph *graph, pf_deadline deadline, st_control *ret_control,
                                      sluice_error *err);

/* st_schema_store, as a transaction of its own. */
sluice_status st_graph_store_schema(st_graph *graph, const st_schema *schema, pf_sha256 *ret_identity,
                                    sluice_error *err);

#endif
