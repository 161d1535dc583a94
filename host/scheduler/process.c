/*
 * A runner's process: pausing, dismissing, killing and reaping it. Nothing here decides what becomes of its job.
 */
#include "host/scheduler/scheduler.h"

uint32_t host_runner_number(const host_server *host, const host_runner *runner)
{
    return (uint32_t)(runner - host->runners);
}

void host_runner_dismiss(host_server *host, host_runner *runner)
{
    pf_watch_descriptor_forget(host->watch, runner->channel);
    pf_descriptor_close(&runner->channel);
    runner->state = HOST_RUNNER_LEAVING;
}

void host_runners_dismiss(host_server *host, const host_graph *graph)
{
    for (uint32_t i = 0; i < HOST_RUNNERS_MAX; i++) {
        host_runner *runner = &host->runners[i];
        if (runner->state == HOST_RUNNER_IDLE && (!graph || runner->graph == graph))
            host_runner_dismiss(host, runner);
    }
}

void host_runner_kill(host_runner *runner)
{
    runner->killed_ns = runner->killed_ns ? runner->killed_ns : pf_monotonic_ns();
    pf_child_kill(&runner->child);
}

void host_runners_kill(host_server *host)
{
    for (uint32_t i = 0; i < HOST_RUNNERS_MAX; i++) {
        if (host->runners[i].state != HOST_RUNNER_NONE && host->runners[i].state != HOST_RUNNER_DEAD)
            pf_child_kill(&host->runners[i].child);
    }
}

void host_runner_pause(host_runner *runner, bool paused)
{
    if (runner->paused != paused)
        pf_child_pause(&runner->child, paused);
    runner->paused = paused;
}

bool host_runners_left(const host_server *host)
{
    for (uint32_t i = 0; i < HOST_RUNNERS_MAX; i++) {
        if (host->runners[i].state != HOST_RUNNER_NONE)
            return true;
    }
    return false;
}

void host_runner_listen(host_server *host, host_runner *runner, unsigned stream, bool reads)
{
    if (runner->output[stream] < 0 || runner->reads[stream] == reads)
        return;
    runner->reads[stream] = reads;
    pf_watch_descriptor_change(
        host->watch, runner->output[stream],
        HOST_TAG(stream == 0 ? HOST_TAG_OUTPUT : HOST_TAG_ERRORS, host_runner_number(host, runner)), reads, false);
}

bool host_job_has_slow_client(const host_job *job)
{
    for (const host_waiter *waiter = job->waiters; waiter; waiter = waiter->next)
        if (waiter->streams && host_client_is_slow(waiter->client))
            return true;
    return false;
}

void host_runners_retire(host_server *host, const host_graph *graph)
{
    host_runners_dismiss(host, graph);
    for (host_runner *runner = host->runners; runner < host->runners + HOST_RUNNERS_MAX; runner++)
        runner->retires |= !graph || runner->graph == graph;
}

void host_runner_pace(host_server *host, host_job *job)
{
    if (!job->runner)
        return;
    bool slow = !job->cancelled && host_job_has_slow_client(job); /* a cancelled job must not stay blocked */
    host_runner_listen(host, job->runner, 0, !slow);
    host_runner_listen(host, job->runner, 1, !slow);
}

bool host_runner_reap(host_server *host, host_runner *runner)
{
    bool ended = false;
    pf_watch_forget(host->watch, &runner->child);
    if (pf_child_wait(&runner->child, pf_deadline_in_ms(CO_LEAVE_MS), &ended, &runner->wait_status, NULL) !=
            SLUICE_OK ||
        !ended) {
        (void)pf_watch_child(host->watch, &runner->child, host_runner_number(host, runner),
                             NULL); /* retry at the next event */
        return false;
    }
    host_region_revoke(runner);
    return true;
}

void host_runner_close(host_server *host, host_runner *runner)
{
    if (runner->channel >= 0)
        pf_watch_descriptor_forget(host->watch, runner->channel);
    pf_descriptor_close(&runner->channel);
    pf_buffer_free(&runner->orders);
    pf_buffer_free(&runner->answer);
    if (runner->job)
        runner->job->runner = NULL;
    runner->state = HOST_RUNNER_DEAD;
    runner->killed_ns = runner->killed_ns ? runner->killed_ns : pf_monotonic_ns();
}

/* A pool goes with the runner above it, and nothing is decided before all of it is gone: then nobody is left who could
 * write to the runner's output. */
static bool is_silent(host_server *host, host_runner *runner)
{
    for (unsigned stream = 0; stream < 2; stream++) {
        if (runner->output[stream] >= 0 && runner->job && !runner->stays)
            return false;
        if (runner->output[stream] >= 0)
            pf_watch_descriptor_forget(host->watch, runner->output[stream]);
        pf_descriptor_close(&runner->output[stream]);
    }
    return true;
}

bool host_runner_release(host_server *host, host_runner *runner)
{
    if (!is_silent(host, runner) || !host_region_clean_up(runner))
        return false;
    runner->job = NULL;
    runner->state = HOST_RUNNER_NONE;
    runner->graph->runners--;
    return true;
}
