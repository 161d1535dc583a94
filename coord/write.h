/*
 * The write protocol: one state machine, stages A to H, for every graph-visible write (docs/internals/protocol.md).
 *
 * The caller (a job's leader) gives a co_adapter: the payload half (parse, encode, stage; depends on the base only
 * through its types' schema and survives restarts) and the plan half (constraint probes, delta, read set; made again
 * after every conflict, against a fresh base). The machine does everything else: recovery barrier, pin, gates,
 * revalidation, intent, publish, finalize, retries with a budget, receipts.
 */
#ifndef COORD_WRITE_H
#define COORD_WRITE_H

#include "coord/stages/step.h"

/* Runs A to H for a registered adapter, whose steps receive `context`.
 * On failure err carries phase, committed, acknowledged, operation and commit id. The executor's fence
 * check (when it has one) is installed in the graph's volume and stays there: it must live as long as the graph's
 * handle. */
sluice_status co_write_run(st_graph *graph, const co_request *request, co_attempt *attempt, wk_executor *executor,
                           const co_adapter *adapter, void *context, co_receipt *ret_receipt, sluice_error *err);
/* In the single and queued modes, passes stage A for a transaction, so that the branch's head stays as it is until the
 * caller closes *ret_admission (lk_lockfile_close, on any thread). That write sets co_request.admitted. Fails as stage A
 * does. *ret_admission is NULL if the calling thread has the branch's admission already, for another write. */
sluice_status co_admission_take(st_graph *graph, const co_request *request, wk_executor *executor,
                                lk_lockfile **ret_admission, sluice_error *err);
/* A job failed with `err` before its write began: under its operation id, when that was given, somebody may have
 * written before. Where that is so, or cannot be told, err says that it is not known whether the operation is
 * committed. Of the request: operation, operation_given, branch, creates. */
void co_write_not_begun(st_graph *graph, const co_request *request, sluice_error *err);
/* A job failed with `err` after its write had ended with this receipt: where there is a commit, err says that it
 * stands. */
void co_write_stands(const co_receipt *receipt, sluice_error *err);

/* Signs every write that names no actor, in a process that works for one user at a time and in the workers that it
 * forks. Borrowed; NULL: "cli". */
void co_set_default_actor(const char *actor);

#endif
