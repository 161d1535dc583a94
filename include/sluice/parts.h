/*
 * One load, optimize or index on many processes or machines. Included by sluice/sluice.h, whose rules for errors,
 * ownership, threads and forks apply. sluice_maintain_with is one call, and a load has these steps:
 *
 *   driver    sluice_parts_begin, and sends sluice_parts_ticket to the workers
 *   workers   sluice_parts_stage for each part, and send the results back
 *   driver    sluice_parts_commit with one result for each part, then sluice_parts_close
 *
 * That commit checks, completes and indexes the rows in the driver. sluice_parts_commit_with has the workers do so.
 *
 * A part that writes by label only checks and stores its inputs. The commit of a load that has such a part is an ordinary
 * load of all rows in the calling thread, and has no tasks for workers.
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

/* As the number of parts: the request of the commit states it instead, as "parts". */
#define SLUICE_PARTS_UNKNOWN UINT64_MAX

/* Begins a load of `count` parts into a branch (NULL: main). `operation` is as in sluice_write_options; the same
 * rows in another order or in other parts are the same request. Until the handle is closed, gc keeps what is staged. The
 * handle belongs to `graph`, as a snapshot does. */
sluice_status sluice_parts_begin(sluice_graph *graph, const char *branch, const char *operation, uint64_t count,
                                 sluice_parts **ret_parts, sluice_error *err);
const char *sluice_parts_ticket(const sluice_parts *parts); /* valid until the handle is closed */

/* Parses, checks and stores the rows of part `number`, counted from 0. `graph` is any handle of the graph that can
 * write. `request` and `options` are those of sluice_call for "load", limited to the inputs, the fields that say how
 * to read them, "compress", "mode", "on_error", "max_errors", "no_strict" and "allow". Free *ret_result with sluice_free.
 * READ_SET_CHANGED: the schema changed since the load began, unless the part writes by label. FENCED: the load has ended.
 * UNSUPPORTED_FORMAT: the ticket is of a release with another format. */
sluice_status sluice_parts_stage(sluice_graph *graph, const char *ticket, uint64_t number, const char *request,
                                 const struct sluice_call_options *options, char **ret_result, sluice_error *err);

/* Checks keys, unique values, endpoints and cardinality over all parts, and makes one commit. `results` are in any
 * order. `request` may have "mode" (that of the parts), "on_error", "max_errors", "detach", "where", "max_deleted", "keep",
 * "compress", "index", "no_strict", "allow", "if_head" and "message"; these, `options` and *ret_result are as for sluice_call of
 * "load". It also reports the rows that the parts skipped. After a failure it may be called again, and commits at most once. */
sluice_status sluice_parts_commit(sluice_parts *parts, const char *const *results, size_t count, const char *request,
                                  const struct sluice_call_options *options, char **ret_result, sluice_error *err);

/* Has workers call sluice_parts_run for each of `count` tasks (at most 256), and waits. It stores their results, in any
 * order, in `results`, which has `count` NULLs at first. Tasks whose results are missing are passed again, up to five
 * times in all. The tasks are valid during the call; the results stay the callee's, and must be valid until its next call
 * or the commit's return. Return false to stop with CANCELLED; once the load is committed, the driver finishes alone
 * instead. It runs on the commit's thread, and must not use the handle of the load or of its graph. */
typedef bool sluice_parts_map_fn(void *context, const char *const *tasks, size_t count, const char **results);

/* sluice_parts_commit, in which `map` (NULL: none) runs each phase of the checks, of an upsert's completion and of the
 * adjacency. The outcome is the same, and a task's failure is the commit's. USAGE: a result is not of those tasks. IO: a
 * task never got a result. */
sluice_status sluice_parts_commit_with(sluice_parts *parts, const char *const *results, size_t count,
                                       sluice_parts_map_fn *map, void *context, const char *request,
                                       const struct sluice_call_options *options, char **ret_result, sluice_error *err);

/* sluice_call of the `operation` "optimize" or "index", in which `map` (NULL: none) has workers read and write the tables'
 * files. The calling thread only plans and commits. With `map`, "workers" in `request` is the number of tasks that can run
 * at once, and "memory" is what each task is planned for. Errors are as for sluice_parts_commit_with.
 *
 * The files of declared indexes are built after the commit. If that fails, optimize warns, and index returns an error whose
 * `committed` reports the commit. Free *ret_result with sluice_free. */
sluice_status sluice_maintain_with(sluice_graph *graph, const char *operation, sluice_parts_map_fn *map, void *context,
                                   const char *request, const struct sluice_call_options *options, char **ret_result,
                                   sluice_error *err);

/* Runs one task. `graph` is as for sluice_parts_stage. `request` has no fields, and of `options` only `cancelled` is
 * used; both may be NULL. A task may run any number of times, also at once and after its job has ended, and its process
 * may die. If it fails, the result says so. Free *ret_result with sluice_free.
 * USAGE: it is no task of this graph, or was altered. UNSUPPORTED_FORMAT: the driver is of another release. */
sluice_status sluice_parts_run(sluice_graph *graph, const char *task, const char *request,
                               const struct sluice_call_options *options, char **ret_result, sluice_error *err);

/* Ends the load, and discards what it has not committed. NULL allowed. */
void sluice_parts_close(sluice_parts *parts);

#ifdef __cplusplus
}
#endif
#endif
