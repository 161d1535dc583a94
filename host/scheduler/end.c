/*
 * A job's end, which is reported to its maker and its waiters. A job ends once, and a carrier only after
 * its companions have ended or returned to the queue (group.c).
 */
#include "host/access/access.h"
#include "host/base/audit.h"
#include "host/disk/bucket.h"
#include "host/disk/change.h"
#include "host/runner/task.h"
#include "host/runner/work.h"
#include "host/scheduler/scheduler.h"
#include "ops/unchecked.h"
#include "platform/check.h"
#include "platform/s3/s3.h"
#include "platform/s3/store_failure.h"
#include <stdio.h>
#include <string.h>

/* What the job shows of its graph's object store (host/monitor/health.c). */
static void note_store(host_server *host, const host_job *job)
{
    bool busy = job->code == SLUICE_WRITER_BUSY || job->code == SLUICE_QUEUE_FULL || job->code == SLUICE_CANCELLED;
    bool failed = job->of_store || (job == host->probe && job->code != SLUICE_OK && !busy);
    int64_t soon_ns = pf_schedule_ns() + HOST_PROBE_FAILED_NS;
    host_graph *graph = job->graph;
    if (job == host->probe && graph->volume)
        host_home_read_id(graph->volume, &graph->id);
    if (job == host->probe)
        host->probe = NULL;
    if (!pf_is_s3_url(graph->config.path))
        return;
    if (!failed && job->code != SLUICE_OK) { /* only a probe tells a wrong request from a missing graph */
        graph->probe_due_ns = graph->probe_due_ns < soon_ns ? graph->probe_due_ns : soon_ns;
        return;
    }
    if (graph->store_failed != failed)
        host_log(failed ? "error" : "info", failed ? "store-failed" : "store-recovered", "graph=%u message=\"%s\"",
                 graph->number, job->reason);
    graph->store_failed = failed;
    graph->probe_due_ns = failed ? soon_ns : pf_schedule_ns() + HOST_PROBE_NS;
}

/* Each statement of a transaction has that transaction's id. */
static bool has_callers_id(const host_job *job)
{
    if (job->step.kind != HOST_NO_STEP)
        return true;
    return job->operation_given && !job->reads && !host_is_change(job->command);
}

void host_job_end(host_server *host, host_job *job, int exit, const sluice_error *failed)
{
    PF_ASSERT(job->state < HOST_COPYING);
    host->changes++;
    if (job->state == HOST_WAITING) {
        host_job_dequeue(job);
    } else if (!job->carried) {
        host_group_end(host, job, NULL, 0);
        host_place_release(host, job);
    }
    job->state = HOST_ENDED;
    job->exit = exit;
    job->ended_ns = pf_monotonic_ns();
    if (failed) {
        job->failed = *failed;
        if (job->found_commit) {
            job->failed.committed = job->failed.acknowledged = SLUICE_TRUE;
            job->failed.hint[0] = '\0';
            pf_id_text(&job->commit, job->failed.commit_id);
            pf_hint(&job->failed,
                    "it was committed before that; the same request with this operation id gets its result");
        } else if (job->in_doubt) {
            job->failed.committed = job->failed.acknowledged = SLUICE_UNKNOWN;
            pf_hint(&job->failed, "retry with this operation id to learn the outcome");
        } else if (has_callers_id(job) && job->outcome_checks == 0) {
            op_mark_unchecked(&job->failed);
        }
        if (job->failed.operation_id[0] == '\0')
            pf_id_text(&job->operation, job->failed.operation_id);
    }
    if (failed) {
        job->code = failed->code;
        job->of_store = pf_is_store_failure(failed);
        (void)snprintf(job->reason, sizeof job->reason, "%s", failed->message);
    }
    host_step_ended(job);
    job->runner = NULL;
    if (exit != 0 || failed)
        host_log(job->code == SLUICE_NO_SPACE || job->code == SLUICE_CORRUPT ? "error"
                 : failed && !host_job_is_cancelled(job)                     ? "warn"
                                                                             : "info",
                 host_job_is_cancelled(job) ? "job-cancelled" : "job-failed",
                 "graph=%u exit=%d attempts=%u code=%s by=%s", job->graph->number,
                 failed ? host_exit_status(failed->code) : exit, job->attempts,
                 job->code ? sluice_status_name(job->code) : "-", host_job_caller(job).text);
    if (!job->low && (host_is_change(job->command) || host_role_of(job->command) == HOST_ADMIN))
        host_audit(host_job_caller(job), op_name(job->command, (char[OP_NAME_BYTES]){0}), job->graph, NULL, job->code);
    note_store(host, job);
    host_room_note_end(host, job);
    if (job->tell_maker)
        job->tell_maker(host, job);
    job->graph->held -= job->descriptor_count;
    host_job_drop_request(job);
    host_job_conclude(host, job);
}

void host_job_return(host_server *host, host_job *job)
{
    job->carried = false;
    if (!job->statement.timeout_given && job->postponed_until_ns == 0)
        job->statement.deadline_ns = 0;
    host_job_enqueue(job, true);
    if (job->cancelled)
        (void)host_job_cancel(host, job, NULL); /* never refused for a waiting job */
}

/* Consumes the next reply. One that is missing or malformed leaves its companion in doubt. */
static host_companion_outcome take_reply(host_server *host, host_job *job, const uint8_t **at, size_t *left)
{
    host_companion_reply reply;
    if (*left < sizeof reply)
        return HOST_IN_DOUBT;
    memcpy(&reply, *at, sizeof reply);
    const uint8_t *output = *at + sizeof reply;
    uint64_t length = sizeof reply + (uint64_t)reply.lengths[0] + reply.lengths[1];
    if (length > *left) {
        *left = 0;
        return HOST_IN_DOUBT;
    }
    *at += length;
    *left -= length;
    if (reply.outcome == HOST_RETURNED || reply.outcome == HOST_DEFERRED || reply.outcome == HOST_UNPLANNED)
        return reply.outcome;
    if (reply.outcome != HOST_COMMITTED)
        return HOST_IN_DOUBT;
    job->hold.committed = SLUICE_TRUE;
    job->commit = reply.commit;
    host_job_output(host, job, 0, output, reply.lengths[0]);
    host_job_output(host, job, 1, output + reply.lengths[0], reply.lengths[1]);
    return HOST_COMMITTED;
}

void host_group_end(host_server *host, host_job *carrier, const uint8_t *replies, size_t length)
{
    host_job *returned = NULL; /* in reverse */
    host_group_release(carrier);
    while (carrier->companions) {
        host_job *job = carrier->companions;
        carrier->companions = job->queued_next;
        host_companion_outcome outcome = take_reply(host, job, &replies, &length);
        if (outcome == HOST_COMMITTED) {
            host_job_end(host, job, 0, NULL);
            continue;
        }
        job->unplanned += outcome == HOST_UNPLANNED;
        if (outcome == HOST_RETURNED || !host_group_may_rejoin(job, outcome == HOST_UNPLANNED))
            job->group = 0;
        job->in_doubt |= outcome == HOST_IN_DOUBT;
        job->attempts -= outcome != HOST_IN_DOUBT;
        job->queued_next = returned;
        returned = job;
    }
    while (returned) {
        host_job *job = returned;
        returned = job->queued_next;
        host_job_return(host, job);
    }
}

sluice_status host_job_cancel(host_server *host, host_job *job, sluice_error *err)
{
    sluice_error error = {0};
    if (job->state >= HOST_COPYING)
        return SLUICE_OK;
    if (job->state == HOST_WAITING) {
        (void)pf_fail(&error, SLUICE_CANCELLED, "the job was cancelled before it began");
        host_job_end(host, job, 0, &error);
        return SLUICE_OK;
    }
    if (job->graph->mode == HOST_QUEUED && !job->reads)
        return pf_fail(err, SLUICE_WRITER_BUSY,
                       "the job has started: in queued mode only waiting jobs can be cancelled");
    job->cancelled = true;
    if (job->runner && job->reads) /* reads do not poll for interrupts, and have nothing to undo */
        host_runner_kill(job->runner);
    else if (job->runner && job->outcome_checks == 0)
        pf_child_interrupt(&job->runner->child);
    host_runner_pace(host, job);
    return SLUICE_OK;
}

void host_fail_removed(sluice_error *error)
{
    (void)pf_fail(error, SLUICE_CANCELLED, "the graph was removed");
    pf_hint(error, "ask the host's operator to restore it");
    pf_details(error, "{\"removed\":true}");
}

void host_jobs_abort(host_server *host, const host_graph *graph)
{
    sluice_error error = {0};
    host_fail_removed(&error);
    for (host_job *job = host->oldest; job; job = job->next) {
        if (job->graph != graph || job->state >= HOST_COPYING)
            continue;
        job->cancelled = true;
        if (job->state == HOST_WAITING)
            host_job_end(host, job, 0, &error);
        else if (job->runner && job->outcome_checks == 0)
            host_runner_kill(job->runner);
    }
}

void host_job_waiter_left(host_server *host, host_job *job)
{
    if (job->reads && job->attached && !job->waiters)
        (void)host_job_cancel(host, job, NULL); /* never refused for a read */
    host_runner_pace(host, job);
}

void host_jobs_tick(host_server *host, int64_t now)
{
    for (host_job *job = host->oldest; job;) {
        host_job *next = job->next;
        sluice_error error = {0};
        if (job->state == HOST_WAITING && job->attempts == 0 && now >= job->start_by_ns) {
            (void)pf_fail(&error, SLUICE_TIMEOUT, "the job did not begin before its deadline");
            host_job_end(host, job, 0, &error);
        } else if (job->state == HOST_WAITING && job->statement.deadline_ns && now >= job->statement.deadline_ns) {
            host_fail_overdue(&error);
            host_job_end(host, job, 0, &error);
        } else if (job->state == HOST_WAITING && now >= job->end_by_ns && job->room.stage != HOST_ROOM_UNASKED) {
            (void)pf_fail(&error, SLUICE_TIMEOUT, "the job waited for room below the quota until its graph's deadline");
            host_job_end(host, job, 0, &error);
        } else if (job->state == HOST_RUNNING && now >= job->end_by_ns && job->runner) {
            job->late = true;
            host_runner_kill(job->runner);
        } else if (job->state == HOST_RUNNING && job->reads && !job->cancelled && host->draining &&
                   now >= host->reads_end_ns) {
            (void)host_job_cancel(host, job, NULL); /* never refused for a read */
        }
        job = next;
    }
}
