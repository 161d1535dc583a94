/*
 * One load from many processes or machines. Included by sluice/sluice.h, whose rules for errors, ownership, threads and
 * forks apply.
 *
 *   driver    sluice_parts_begin, and sends sluice_parts_ticket to the workers
 *   workers   sluice_parts_stage for each part, and send the results back
 *   driver    sluice_parts_commit with one result for each part, then sluice_parts_close
 *
 * Tickets and results are opaque UTF-8 texts without secrets. A part may be staged any number of times, also at once;
 * only the result that is given to the commit counts. Nothing is visible before the commit.
 */
#ifndef SLUICE_PARTS_H
#define SLUICE_PARTS_H

#include <sluice/sluice.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct sluice_parts sluice_parts;
struct sluice_call_options;

/* Begins a load of `count` parts into a branch (NULL: main). `operation` is as in sluice_write_options. Until the handle
 * is closed, gc keeps what is staged. The handle belongs to `graph`, as a snapshot does. */
sluice_status sluice_parts_begin(sluice_graph *graph, const char *branch, const char *operation, uint64_t count,
                                 sluice_parts **ret_parts, sluice_error *err);
const char *sluice_parts_ticket(const sluice_parts *parts); /* valid until the handle is closed */

/* Parses, checks and stores the rows of part `number`, counted from 0. `graph` is any handle of the graph that can
 * write. `request` and `options` are those of sluice_call for "load", limited to the inputs, the fields that say how
 * to read them, "compress", "mode", "on_error" and "max_errors". Free *ret_result with sluice_free.
 * READ_SET_CHANGED: the schema changed since the load began. FENCED: the load has ended. */
sluice_status sluice_parts_stage(sluice_graph *graph, const char *ticket, uint64_t number, const char *request,
                                 const struct sluice_call_options *options, char **ret_result, sluice_error *err);

/* Checks keys, unique values, endpoints and cardinality over all parts, and makes one commit. `results` are in any
 * order. `request` may have "mode" (that of the parts: "insert", "upsert", "overwrite" or "delete"), "on_error",
 * "max_errors", "detach", "compress", "index", "if_head" and "message"; `options` and *ret_result are as for sluice_call
 * of "load". It also reports the rows that the parts skipped. After a failure it may be called again, and commits at
 * most once. */
sluice_status sluice_parts_commit(sluice_parts *parts, const char *const *results, size_t count, const char *request,
                                  const struct sluice_call_options *options, char **ret_result, sluice_error *err);

/* Ends the load, and discards what it has not committed. NULL allowed. */
void sluice_parts_close(sluice_parts *parts);

#ifdef __cplusplus
}
#endif
#endif
