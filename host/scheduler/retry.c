/*
 * A job whose runner declined it or died: it waits again, or fails once another runner has looked for its commit. The
 * crash rules are in host/base/host.h.
 */
#include "host/disk/change.h"
#include "host/runner/task.h"
#include "host/scheduler/scheduler.h"
#include "ops/remote/protocol.h"
#include "platform/reason.h"

#define POSTPONE_LEAST_NS INT64_C(5000000)
#define POSTPONE_MOST_NS  INT64_C(500000000)

void host_job_declined(host_server *host, host_job *job)
{
    host_place_release(host, job);
    job->runner = NULL;
    job->attempts--;
    host_job_return(host, job);
}

static void fail_shutdown(const host_job *job, sluice_error *error)
{
    (void)pf_fail(error, job->lane == HOST_FOLLOW ? SLUICE_CANCELLED : SLUICE_WRITER_BUSY, "the host is shutting down");
    pf_details(error, "{\"shutdown\":true}");
}

void host_job_postpone(host_server *host, host_job *job)
{
    const int64_t now = pf_monotonic_ns(), pause_ns = POSTPONE_LEAST_NS + (now - job->submitted_ns) / 8;
    sluice_error error = {0};
    if (host->draining) {
        fail_shutdown(job, &error);
        host_job_end(host, job, 0, &error);
        return;
    }
    job->postponed_until_ns = now + (pause_ns < POSTPONE_MOST_NS ? pause_ns : POSTPONE_MOST_NS);
    host_job_declined(host, job);
}

static void forget_output(host_job *job)
{
    job->output[0].length = job->output[1].length = 0;
    host_spool_clear(&job->hold.output);
    job->hold.lost = job->hold.in_line = false;
    job->truncated[0] = job->truncated[1] = false;
}

void host_job_await_room(host_server *host, host_job *job)
{
    sluice_error error = {0};
    if (host->draining) {
        fail_shutdown(job, &error);
        host_job_end(host, job, 0, &error);
        return;
    }
    /* Either may have changed while it ran. No round would come, and waiting writes are refused (revoke.c). */
    if (host_require_primary(host, &error) != SLUICE_OK || host_check_writable(job, &error) != SLUICE_OK) {
        host_job_end(host, job, 0, &error);
        return;
    }
    forget_output(job);
    host_room_ask(host, job);
    job->postponed_until_ns = pf_monotonic_ns(); /* so it keeps its deadline */
    host_job_declined(host, job);
}

/* Each crash in a row of a graph's runners doubles the pause before its next job; others go on as before. */
static void back_off(host_graph *graph)
{
    int64_t pause = HOST_BACKOFF_MS;
    for (unsigned i = 1; i < graph->crashes && pause < HOST_BACKOFF_MAX; i++)
        pause *= 2;
    graph->not_before_ns = pf_monotonic_ns() + (pause < HOST_BACKOFF_MAX ? pause : HOST_BACKOFF_MAX) * 1000000;
}

static void end_as_failed(host_server *host, host_job *job)
{
    const sluice_error error = job->failed;
    host_job_end(host, job, 0, &error);
}

/* The job has failed, and its processes are gone. Whether it had committed before, another runner finds out: it keeps
 * the job's place. */
static void check_outcome(host_server *host, host_job *job)
{
    if (host->over || !job->in_doubt || job->outcome_checks++ >= HOST_OUTCOME_CHECKS_MAX) {
        end_as_failed(host, job);
        return;
    }
    job->end_by_ns = pf_monotonic_ns() + HOST_OUTCOME_CHECK_MS * INT64_C(1000000);
    if (host_runner_start(host, job, NULL) != SLUICE_OK)
        end_as_failed(host, job);
}

void host_job_outcome(host_server *host, host_job *job, const host_answer *answer)
{
    sluice_error *error = &job->failed;
    job->in_doubt = answer->outcome == CO_HOST_OUTCOME_UNKNOWN;
    if (answer->outcome == CO_HOST_NOT_COMMITTED) {
        error->committed = error->acknowledged = SLUICE_FALSE;
        error->hint[0] = '\0';
    } else if (answer->outcome == CO_HOST_COMMITTED) {
        job->found_commit = true;
        job->commit = answer->commit;
    }
    end_as_failed(host, job);
}

void host_job_lost(host_server *host, host_job *job, bool crashed, const char *how)
{
    host_graph *graph = job->graph;
    sluice_error error = {0};
    host_group_end(host, job, NULL, 0);
    graph->restarts += !(job->reads || job->unrequested) || !job->cancelled;
    job->in_doubt |= !job->reads && !host_is_change(job->command);
    if (job->outcome_checks > 0) {
        check_outcome(host, job);
        return;
    }
    job->crashes += crashed;
    if (crashed && !job->low) {
        graph->crashes++;
        back_off(graph);
        if (graph->crashes == HOST_CRASHES_MAX)
            host_log("error", "crash-loop", "graph=%u crashes=%u", graph->number, graph->crashes);
    }
    bool partial = job->reads && job->streamed; /* a second run would send the same rows again */
    bool again = !partial && job->crashes < HOST_CRASHES_MAX && job->attempts < HOST_DEATHS_MAX && !job->once &&
                 !job->low && !job->cancelled && !job->late && !host->draining;
    if (again) {
        host_place_release(host, job);
        job->runner = NULL;
        forget_output(job);
        host_job_enqueue(job, true);
        return;
    }
    bool removed = job->cancelled && graph->state.now == HOST_GRAPH_REMOVING && !host_is_change(job->command);
    if (removed)
        host_fail_removed(&error);
    else if (job->cancelled && job->reads && host->draining)
        fail_shutdown(job, &error);
    else if (job->cancelled)
        (void)pf_fail(&error, SLUICE_CANCELLED, "the job was cancelled");
    else if (job->late && pf_monotonic_ns() < job->end_by_ns)
        host_fail_overdue(&error);
    else if (job->late)
        (void)pf_fail(&error, SLUICE_TIMEOUT, "the job ran longer than its graph's deadline of %llu s",
                      (unsigned long long)graph->config.deadline_seconds);
    else
        (void)pf_fail(&error, SLUICE_INTERNAL, "the job's process died %u time%s, the last time by %s", job->attempts,
                      job->attempts == 1 ? "" : "s", how);
    if (partial && !removed) {
        pf_hint(&error, "%s", job->lane == HOST_FOLLOW ? "resume the feed after its last cursor" : OP_HINT_RERUN);
        pf_set_reason(&error, PF_REASON_OUTPUT_INCOMPLETE);
    }
    job->failed = error;
    check_outcome(host, job);
}
