/*
 * What comes back from a runner: its standard output and error, and then, through the channel, its answer. Output that was
 * written before the answer is read before the answer is believed. A runner that ends without an answer has died over its
 * job.
 */
#include "host/runner/task.h"
#include "host/runner/work.h"
#include "host/scheduler/scheduler.h"
#include "host/scheduler/waiting.h"
#include "platform/utf8_boundary.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#define READ_STEP   65536u
#define ANSWER_STEP 8192u

/* Reads what is there, at most so many times; true when there was no more. */
static bool read_output(host_server *host, host_runner *runner, unsigned stream, unsigned times)
{
    static uint8_t bytes[READ_STEP + sizeof runner->tail[0]];
    size_t got = 0;
    bool again = false;
    while (times-- > 0) {
        uint32_t before = runner->tail_length[stream];
        memcpy(bytes, runner->tail[stream], before);
        if (pf_pipe_read(runner->output[stream], bytes + before, READ_STEP, &got, &again, NULL) != SLUICE_OK || again)
            return true;
        if (got == 0) {
            pf_watch_descriptor_forget(host->watch, runner->output[stream]);
            pf_descriptor_close(&runner->output[stream]);
            return true;
        }
        got += before;
        uint32_t tail = (uint32_t)(got - pf_utf8_complete_length(bytes, got));
        memcpy(runner->tail[stream], bytes + got - tail, tail);
        runner->tail_length[stream] = tail;
        if (runner->job && stream == 1)
            host_pass_on_wait(host, runner->job, bytes, got - tail);
        if (runner->job)
            host_job_output(host, runner->job, stream, bytes, got - tail);
    }
    return false;
}

/* All that was said before now. */
static void drain(host_server *host, host_runner *runner)
{
    for (unsigned stream = 0; stream < 2; stream++) {
        while (runner->output[stream] >= 0 && !read_output(host, runner, stream, UINT32_MAX))
            continue;
        if (runner->tail_length[stream] > 0 && runner->job)
            host_job_output(host, runner->job, stream, runner->tail[stream], runner->tail_length[stream]);
        runner->tail_length[stream] = 0;
        host_runner_listen(host, runner, stream, true);
    }
}

/* Does nothing until it is complete. */
static void take_answer(host_server *host, host_runner *runner)
{
    host_answer answer;
    host_job *job = runner->job;
    if (!job || runner->answer.length < sizeof answer)
        return;
    memcpy(&answer, runner->answer.data, sizeof answer);
    if (runner->answer.length - sizeof answer < (uint64_t)answer.output + answer.replies)
        return;
    host_group_end(host, job, runner->answer.data + sizeof answer + answer.output, answer.replies);
    if (answer.output > 0 && answer.output <= HOST_SHORT_OUTPUT)
        host_job_output(host, job, 0, runner->answer.data + sizeof answer, answer.output);
    drain(host, runner);
    if (job->outcome_checks == 0)
        runner->graph->crashes = 0;
    runner->job = NULL;
    runner->answer.length = 0;
    runner->kept_kib = answer.kept_kib;
    runner->kept_ms = answer.kept_ms;
    host_runner_pause(runner, false);
    runner->graph->last_idle = runner->stays ? runner : runner->graph->last_idle;
    runner->state = HOST_RUNNER_IDLE;
    runner->idle_since_ns = pf_monotonic_ns();
    if (answer.exit == HOST_EXIT_DECLINED) { /* the graph's other idle runners would decline it too */
        host_runners_dismiss(host, runner->graph);
        host_job_declined(host, job);
        return;
    }
    runner->kept_for = answer.exit == 0 ? runner->kept_for : NULL;
    if ((!runner->stays && !runner->kept_for) || runner->killed_ns != 0 || runner->retires ||
        job->cancelled /* its signal may be pending */ || runner->jobs >= HOST_RUNNER_JOBS ||
        host_graph_is_leaving(runner->graph) || host->draining || answer.exit == HOST_EXIT_CROWDED)
        host_runner_dismiss(host, runner);
    host_runners_trim(host, runner);
    if (answer.exit == HOST_EXIT_LONG && !job->reads) {
        job->in_doubt |= answer.outcome == CO_HOST_OUTCOME_UNKNOWN;
        job->found_commit = answer.outcome == CO_HOST_COMMITTED;
        job->commit = answer.commit;
    }
    if (answer.exit == HOST_EXIT_LONG || answer.exit == HOST_EXIT_CROWDED) {
        job->needs_new_runner |= answer.exit == HOST_EXIT_CROWDED;
        job->statement.may_try = false;
        (host->draining ? host_job_postpone : host_job_declined)(host, job);
        return;
    }
    if (answer.exit == HOST_EXIT_FULL && job->room.stage != HOST_ROOM_LAST) {
        host_job_await_room(host, job);
        return;
    }
    if (answer.exit == HOST_EXIT_POSTPONED) {
        host_job_postpone(host, job);
        return;
    }
    if (job->outcome_checks == 0 && answer.exit != 0) {
        job->code = answer.code > 0 && answer.code < PF_TALLY_CODES ? (sluice_status)answer.code : SLUICE_INTERNAL;
        (void)snprintf(job->reason, sizeof job->reason, "%.255s", answer.message);
        job->of_store = answer.of_store != 0;
    }
    if (job->outcome_checks > 0) {
        host_job_outcome(host, job, &answer);
        return;
    }
    job->hold.committed = answer.outcome == CO_HOST_COMMITTED       ? SLUICE_TRUE
                          : answer.outcome == CO_HOST_NOT_COMMITTED ? SLUICE_FALSE
                                                                    : SLUICE_UNKNOWN;
    job->commit = answer.commit;
    host_job_end(host, job, (int)(answer.exit & 0xff), NULL);
}

void host_runner_channel(host_server *host, uint32_t number, bool readable, bool writable)
{
    host_runner *runner = &host->runners[number];
    size_t got = 0;
    uint32_t count = 0;
    bool again = false, lost = false;
    if (runner->channel < 0)
        return;
    if (writable && runner->orders.length > 0)
        host_runner_send_orders(host, runner);
    if (!readable)
        return;
    if (runner->answer.length > HOST_REPLIES_MAX ||
        pf_buffer_reserve(&runner->answer, ANSWER_STEP, NULL) != SLUICE_OK) {
        runner->answer.length = 0;
        host_runner_kill(runner);
        host_runner_dismiss(host, runner);
        return;
    }
    sluice_status status =
        pf_socket_receive(runner->channel, runner->answer.data + runner->answer.length,
                          runner->answer.capacity - runner->answer.length, NULL, 0, &count, &lost, &got, &again, NULL);
    if (again)
        return;
    if (status != SLUICE_OK || got == 0) { /* its end comes as an event of its own */
        pf_watch_descriptor_forget(host->watch, runner->channel);
        pf_descriptor_close(&runner->channel);
        if (runner->state == HOST_RUNNER_IDLE)
            runner->state = HOST_RUNNER_LEAVING;
        return;
    }
    runner->answer.length += got;
    take_answer(host, runner);
}

/* The rest of a death, once what the runner held is given back: its job goes on elsewhere. */
static void finish_death(host_server *host, host_runner *runner)
{
    host_job *job = runner->job;
    char how[32];
    if (job)
        drain(host, runner);
    if (!host_runner_release(host, runner) || !job)
        return;
    if (WIFSIGNALED(runner->wait_status))
        (void)snprintf(how, sizeof how, "signal %d", WTERMSIG(runner->wait_status));
    else
        (void)snprintf(how, sizeof how, "exit status %d", WEXITSTATUS(runner->wait_status));
    if (!(job->reads || job->unrequested) || !job->cancelled)
        host_log("warn", "runner-died", "graph=%u attempt=%u how=\"%s\"", job->graph->number, job->attempts, how);
    host_job_lost(host, job, co_is_crash(runner->wait_status, runner->memory_kills), how);
}

void host_runner_output(host_server *host, uint32_t number, unsigned stream)
{
    host_runner *runner = &host->runners[number];
    if (runner->output[stream] >= 0)
        (void)read_output(host, runner, stream, 4);
    if (runner->state == HOST_RUNNER_DEAD)
        finish_death(host, runner);
}

void host_runner_ended(host_server *host, uint32_t number)
{
    host_runner *runner = &host->runners[number];
    if (!host_runner_reap(host, runner))
        return;
    if (runner->channel >= 0 && runner->job) /* an answer may have come before the end */
        host_runner_channel(host, number, true, false);
    host_runner_close(host, runner);
    finish_death(host, runner);
}

/* A process that stands still is ended. (A test may want to see what its fence is worth: then it is only fenced.) */
static void end_stopped(host_runner *runner)
{
#if SLUICE_FAILPOINTS
    if (getenv("SLUICE_FENCE_ONLY")) {
        host_region_revoke(runner);
        host_log("warn", "runner-fenced", "graph=%u", runner->graph->number);
        return;
    }
#endif
    host_runner_kill(runner);
}

void host_runners_tick(host_server *host, int64_t now)
{
    for (uint32_t i = 0; i < HOST_RUNNERS_MAX; i++) {
        host_runner *runner = &host->runners[i];
        if (runner->state == HOST_RUNNER_DEAD)
            finish_death(host, runner);
        if (runner->state == HOST_RUNNER_NONE || runner->state == HOST_RUNNER_DEAD)
            continue;
        if (runner->paused || !pf_child_is_stopped(&runner->child))
            runner->stopped_since_ns = 0;
        else if (runner->stopped_since_ns == 0)
            runner->stopped_since_ns = now;
        else if (host->config.stopped_seconds > 0 &&
                 now - runner->stopped_since_ns > host->config.stopped_seconds * INT64_C(1000000000))
            end_stopped(runner);
    }
}
