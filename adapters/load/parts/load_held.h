/*
 * A held load is a load in parts (load_parts.h) whose driver is not trusted and has no process here, such as a host's tenant.
 * Each step may run in another process. Between the steps, a hold keeps the attempt (coord/files/hold.h).
 *
 * The ticket and the results name files and vouch for their content, so they stay in the attempt's directory. The driver gets
 * only ids: that of the attempt for the load, and a new one for each result.
 *
 *   ticket, <id>.result   as co_parts_begin and co_parts_stage made them
 *   unreferenced          no commit names a file of the load, or ever will unless this marker is removed first
 *   committed             a commit has returned a receipt, so any further one must find that receipt
 *   settled               the id of the only commit that names files of the load, which has left nothing to recovery
 *
 * A load is freed once its hold is revoked and no step runs. Only the presence of a marker or a lease permits a removal, so it
 * is safe to lose one:
 *
 *   | the load is                                              | removed                  | left to gc   |
 *   | in a directory, and settled                              | attempt and unused files |              |
 *   | in a directory, and unreferenced                         | attempt and files        |              |
 *   | in a directory otherwise, as after a commit that died    | hold                     | the rest     |
 *   | on an object store, and no commit has redeemed its lease | attempt and files        |              |
 *   | on an object store otherwise                             | attempt                  | unused files |
 *
 * Lock rules: each step shares the attempt's lock, and freeing takes it alone. Byte 1 of that file admits one commit at a time.
 */
#ifndef ADAPTERS_LOAD_PARTS_LOAD_HELD_H
#define ADAPTERS_LOAD_PARTS_LOAD_HELD_H

#include "adapters/load/parts/load_parts.h"
#include "platform/array.h"

#define CO_HELD_LOADS_MAX 64u    /* open at once in a graph */
#define CO_HELD_PARTS_MAX 10000u /* so that the ids of their results fit a request to a host */

typedef struct co_held_load { /* zero it first, and call co_held_leave also after a failure */
    st_graph *graph;
    co_attempt attempt;
    pf_buffer ticket;   /* terminated */
    const char *branch; /* borrowed */
    pf_id operation;
    bool is_repeated;      /* the operation id has a receipt already */
    bool has_committed;    /* as co_held_prepare_commit found it */
    bool was_unreferenced; /* before this process began to commit */
    PF_ARRAY(char *) results;
} co_held_load;

/* As co_parts_begin. The load expires when it has had no step for `idle_seconds`. */
sluice_status co_held_begin(st_graph *graph, const char *branch, const pf_id *operation, uint64_t part_count,
                            uint32_t idle_seconds, co_held_load *load, sluice_error *err);
/* Begins a step, and renews the hold. FENCED: the graph has no such load, or no longer. USAGE: it is of another branch. */
sluice_status co_held_enter(st_graph *graph, const pf_id *id, const char *branch, co_held_load *load,
                            sluice_error *err);
/* Renews the hold again, since the step may have been long. */
void co_held_leave(co_held_load *load);

sluice_status co_held_store_result(const co_held_load *load, const pf_buffer *result, pf_id *ret_id, sluice_error *err);
/* Appends to load->results. USAGE: the text is not the id of one of this load's results. */
sluice_status co_held_read_result(co_held_load *load, const char *id, sluice_error *err);

/* These two surround co_parts_commit. The first waits for another commit of the load, and calls `waiting` meanwhile. */
sluice_status co_held_prepare_commit(co_held_load *load, sluice_status (*waiting)(void *context, sluice_error *err),
                                     void *context, sluice_error *err);
/* `referenced`: whether this commit names files of the parts. */
void co_held_record_outcome(const co_held_load *load, const co_receipt *receipt, sluice_truth referenced);

/* Ends the load, and discards what it has not committed. It succeeds if there is no such load. */
sluice_status co_held_end(st_graph *graph, const pf_id *id, const char *branch, sluice_error *err);
/* Frees the loads that have expired or ended, except those with a running step. */
sluice_status co_held_expire(st_graph *graph, sluice_error *err);

#endif
