/*
 * Recognizes a branch's dropped generations by their writers.
 *
 * Each commit has the epoch of the handle or the host that wrote it. An epoch is random and belongs to one open graph,
 * so all of its commits on a branch lie on one chain. If this graph had a commit of an epoch at some generation, then it
 * also had each earlier commit of that epoch, and everything before it. Whoever writes to a fork has another epoch.
 *
 * The exception is recovery, which publishes for a dead writer and may do so in a fork. It can add one commit for each
 * intent, so a proof covers more generations than there are intents.
 */
#ifndef STORE_STATE_WRITERS_H
#define STORE_STATE_WRITERS_H

#include "store/graph/graph.h"

/* Appends the fingerprints of these generations, for st_control_restart. */
sluice_status st_writers_list(st_log *log, uint64_t first, uint64_t last, pf_buffer *writers, sluice_error *err);
/* Is it certain that the graph's history has generation `number` of `other`, the same branch's log in another graph? */
sluice_status st_writers_prove_prefix(st_graph *graph, st_log *other, uint64_t number, bool *ret_proven,
                                      sluice_error *err);

#endif
