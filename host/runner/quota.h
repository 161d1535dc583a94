/*
 * A graph's disk quota, as its runners enforce it.
 *
 * Everything in the graph's directory counts, except for the duplicates of maintenance (platform/volume/duplicates.h).
 * At most a quota's worth of those is exempt, and maintenance writes no more. A load's copies of its inputs are exempt too, up
 * to the quota or the job's memory, whichever is larger.
 * A write that adds data starts only below the quota, and its staged files
 * stop at it; its log record is never refused, so the graph can pass the quota by a log segment per running write.
 * Work that frees space has to write first, and may go on up to a ceiling: twice the quota, or twice what the graph
 * used when the quota took effect. gc, recover and the deletion of branches and checkpoints always run.
 * Under "fit_quota", a write may pass the quota by its overdraft (overdraft.h), but never twice the quota, or twice what the
 * graph used when the quota took effect.
 */
#ifndef HOST_RUNNER_QUOTA_H
#define HOST_RUNNER_QUOTA_H

#include "host/runner/task.h"
#include "ops/op.h"

/* Limits this process for the call on call->path, or refuses it with QUOTA. A mutation's records
 * may be read into `storage`, which must then outlive the call. `frees`: it is a statement that only deletes. */
sluice_status host_quota_admit(const co_host_task *task, op_call *call, bool frees, pf_buffer *storage,
                               sluice_error *err);
/* Call it after any operation. Under "fit_quota", history expires only for the writes that it finds committed. */
void host_quota_note_result(const co_host_task *task, const op_call *call, sluice_status status);
/* Call it after a successful operation. A gc that has expired all history sets the ceiling of deletes again, so that a
 * tenant can delete what direct writers have added beyond the ceiling. */
sluice_status host_quota_review(host_account *account, const op_call *call, sluice_error *err);
/* Measures the graph for the supervisor, which compares its size after a refusal with that after a final round
 * (host/scheduler/room.c). */
void host_quota_recount(const co_host_task *task, const op_call *call);
/* Call it after QUOTA. The message then names what holds the space, and the hint fits the graph's retention. If other
 * distributed loads are open, the hint begins with their staged parts. */
void host_quota_explain(const co_host_task *task, const op_call *call, sluice_error *err);

#endif
