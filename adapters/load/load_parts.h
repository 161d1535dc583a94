/*
 * A load in parts: any number of processes or machines stage rows under one attempt, and its owner commits them once.
 *
 *   co_parts_begin    makes the attempt, whose lock or lease protects staged files from gc, and a ticket
 *   co_parts_stage    the payload half of a load, for one part; returns a result that names the files it wrote
 *   co_parts_commit   the plan half over one result per part: all probes, one commit
 *
 * Every try of a part numbers its files from a new random start, so repeated and concurrent tries never share a name.
 * Files of the tries whose results are not committed are orphans, which gc removes once the attempt has ended. The
 * ticket fixes the operation id, so no file can be committed twice. Tickets and results are JSON text.
 */
#ifndef ADAPTERS_LOAD_LOAD_PARTS_H
#define ADAPTERS_LOAD_LOAD_PARTS_H

#include "adapters/load/load.h"

#define CO_PARTS_MAX 1000000u

/* `branch` NULL: main; `operation` nil: a new id. Appends the ticket. */
sluice_status co_parts_begin(st_graph *graph, const char *branch, const pf_id *operation, uint64_t part_count,
                             co_attempt *ret_attempt, pf_buffer *ticket, sluice_error *err);
/* Uses the inputs, dialect, mode, skipping, compress and callbacks of `options`. Appends the result. */
sluice_status co_parts_stage(st_graph *graph, const char *ticket, uint64_t part, const co_load_options *options,
                             pf_buffer *result, sluice_error *err);
/* Uses the branch, mode, detach, skipping, index, commit fields and callbacks of `options`. The names in *ret_result point into `names`, an
 * empty buffer that the caller frees. */
sluice_status co_parts_commit(st_graph *graph, const char *ticket, const char *const *results, uint64_t count,
                              const co_load_options *options, pf_buffer *names, co_load_result *ret_result,
                              sluice_error *err);
/* Ends the attempt. Its files are removed unless `maybe_committed`; what cannot be removed is left to gc. */
void co_parts_end(st_graph *graph, co_attempt *attempt, bool maybe_committed);

#endif
