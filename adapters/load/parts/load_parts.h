/*
 * A load in parts: any number of processes or machines stage rows under one attempt, and its owner commits them once.
 *
 *   co_parts_begin    makes the attempt, whose lock or lease protects staged files from gc, and a ticket
 *   co_parts_stage    the payload half of a load, for one part; returns a result that names the files it wrote
 *   co_parts_commit   the plan half over one result per part: all probes, one commit
 *   co_parts_serve    some tasks of that plan, if the commit has a scheduler (coord/pool/cluster.h)
 *
 * That is the way of a *staged* part. Which row an element is may depend on all inputs and on the base of the commit, as under a
 * label. Such a part is *unbound*: it stores its inputs as they are. If a load has one, its commit gathers the inputs of all parts
 * and passes them to an ordinary load, which has an attempt of its own.
 *
 * Every try of a part numbers its files from a new random start, so repeated and concurrent tries never share a name.
 * Files of the tries whose results are not committed are orphans, which gc removes once the attempt has ended. The
 * ticket fixes the operation id, so no file can be committed twice. Tickets and results are JSON text.
 */
#ifndef ADAPTERS_LOAD_PARTS_LOAD_PARTS_H
#define ADAPTERS_LOAD_PARTS_LOAD_PARTS_H

#include "adapters/load/load.h"
#include "coord/pool/cluster.h"

#define CO_PARTS_MAX     1000000u
#define CO_PARTS_UNKNOWN UINT64_MAX /* as their number, to the begin or to the commit, but not to both */

/* `branch` NULL: main; `operation` nil: a new id. Appends the ticket. */
sluice_status co_parts_begin(st_graph *graph, const char *branch, const pf_id *operation, uint64_t part_count,
                             co_attempt *ret_attempt, pf_buffer *ticket, sluice_error *err);
/* Appends the name of the branch, terminated. */
sluice_status co_parts_read_ticket(st_graph *graph, const char *ticket, pf_buffer *branch, sluice_error *err);

/* A repeated part is unbound and stores nothing. Its digests let the commit recognize a load that has committed already. */
typedef enum co_part_kind { CO_PART_STAGED, CO_PART_UNBOUND, CO_PART_REPEATED } co_part_kind;
/* Uses the inputs, dialect, mode, skipping, compress and callbacks of `options`. Appends the result. The inputs of an unbound
 * part are no pipes. */
sluice_status co_parts_stage(st_graph *graph, const char *ticket, uint64_t part, co_part_kind kind,
                             const co_load_options *options, pf_buffer *result, sluice_error *err);
/* Completes an error that came before co_parts_stage: an earlier load with the ticket's operation id may have committed. */
void co_parts_not_staged(st_graph *graph, const char *ticket, sluice_status status, sluice_error *err);

typedef struct co_parts_loader { /* runs an ordinary load, whose inputs may name labels */
    sluice_status (*load)(void *context, const co_load_options *options, co_load_result *ret_result, sluice_error *err);
    void *context;
} co_parts_loader;
/* Uses the branch, mode and its options, skipping, index, commit fields and callbacks of `options`. The names in *ret_result point into `names`, an
 * empty buffer that the caller frees. If `scheduler` is NULL, all tasks run in this process. If a part is unbound, the loader
 * gets those options instead, and the scheduler no task. */
sluice_status co_parts_commit(st_graph *graph, const char *ticket, uint64_t part_count, const char *const *results,
                              uint64_t count, const co_load_options *options, const co_scheduler *scheduler,
                              const co_parts_loader *loader, pf_buffer *names, co_load_result *ret_result,
                              sluice_error *err);
co_serve_fn co_parts_serve;
/* Ends the attempt. Its files are removed unless `maybe_committed`; what cannot be removed is left to gc. */
void co_parts_end(st_graph *graph, co_attempt *attempt, bool maybe_committed);

#endif
