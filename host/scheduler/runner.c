/*
 * Runners: the processes that do the work, as their parent sees them (see host/host.h).
 *
 * What goes to a runner: an order and the request, with the job's descriptors. What comes back: whatever it writes to
 * its standard output and error, and then, through the channel, its answer (the command's exit status). Output that was
 * written before the answer is read before the answer is believed. A runner that ends without an answer has died over
 * its job.
 */
#include "host/catalog/catalog.h"
#include "host/runner/work.h"
#include "host/scheduler/scheduler.h"
#include "host/socket/socket.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/process/memory.h"
#include "platform/process/span.h"
#include "store/format/utf8.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#define READ_STEP   65536u
#define ANSWER_STEP 8192u
#define COSTLY_KIB  1024u /* open transactions that other jobs avoid, by their memory */
#define COSTLY_MS   50u   /* or by the time of their replay */
#define KEPT_PART   8u    /* of the host's memory, for the open transactions in idle runners */

static uint32_t number_of(const host_server *host, const host_runner *runner)
{
    return (uint32_t)(runner - host->runners);
}

/* ---- starting ---- */

/* In the child. Never returns: what the supervisor has on its stack is not the runner's. */
static _Noreturn void become_runner(host_server *host, const host_runner *runner, const int far[3])
{
    const int keep[] = {far[0]};
    const host_place place = {.run_words = host->run_words,
                              .graph_path = runner->graph->config.path,
                              .channel = far[0],
                              .stays = runner->stays,
                              .region = runner->seated ? &runner->graph->region : NULL,
                              .token = runner->token,
                              .account = &runner->graph->shared->account,
                              .graph = runner->graph,
                              .directory = host->config.directory,
                              .given_up = runner->graph->given_up,
                              .given_up_count = runner->graph->given_up_count};
    host_regions_leave(host, runner->graph, runner->seated);
    pf_tallies_share(&runner->graph->shared->tallies, number_of(host, runner));
    if (pf_descriptor_become(far[1], 1, NULL) != SLUICE_OK || pf_descriptor_become(far[2], 2, NULL) != SLUICE_OK)
        pf_leave(1);
    pf_close_other_descriptors(keep, 1);
    pf_forbid_core();
    pf_spans_disable(); /* a confined runner could not write the trace, and would refuse every job */
    pf_failpoints_pool((int)pf_parent_pid());
    const char *only = getenv("SLUICE_FAILPOINT_GRAPH"); /* a test's: the rules are for one graph */
    if (only && strcmp(only, runner->graph->config.name) != 0)
        pf_failpoints_forget();
    pf_leave(host_work(&place));
}

static sluice_status watch_runner(host_server *host, host_runner *runner, sluice_error *err)
{
    uint32_t number = number_of(host, runner);
    PF_TRY(pf_watch_child(host->watch, &runner->child, number, err));
    PF_TRY(pf_watch_descriptor(host->watch, runner->channel, HOST_TAG(HOST_TAG_CHANNEL, number), true, false, err));
    PF_TRY(pf_watch_descriptor(host->watch, runner->output[0], HOST_TAG(HOST_TAG_OUTPUT, number), true, false, err));
    return pf_watch_descriptor(host->watch, runner->output[1], HOST_TAG(HOST_TAG_ERRORS, number), true, false, err);
}

static sluice_status fork_runner(host_server *host, host_graph *graph, bool stays, host_runner *runner,
                                 sluice_error *err)
{
    int channel[2] = {-1, -1}, out[2] = {-1, -1}, errors[2] = {-1, -1};
    bool in_child = false;
    sluice_status status;
    *runner = (host_runner){.channel = -1, .output = {-1, -1}, .graph = graph, .stays = stays};
    PF_TRY(host_graph_share(graph, err));
    graph->shared->tallies.places[number_of(host, runner)] = SLUICE_PHASE_NONE;
    for (unsigned i = 0; i < 3; i++)
        graph->shared->tallies.heaps[number_of(host, runner)][i] = 0;
    if (stays)
        PF_TRY(host_region_seat(graph, runner, err));
    PF_GOTO(status, done, pf_socket_pair(channel, err));
    PF_GOTO(status, done, pf_pipe_make(out, err));
    PF_GOTO(status, done, pf_pipe_make(errors, err));
    PF_GOTO(status, done, pf_fork(&runner->child, &in_child, err));
    if (in_child) {
        const int far[3] = {channel[1], out[1], errors[1]};
        become_runner(host, runner, far);
    }
    runner->channel = channel[0];
    runner->output[0] = out[0];
    runner->output[1] = errors[0];
    runner->reads[0] = runner->reads[1] = true;
    graph->runners++;
    runner->state = HOST_RUNNER_IDLE;
    runner->idle_since_ns = pf_monotonic_ns();
    runner->memory_kills = pf_memory_kills();
    channel[0] = out[0] = errors[0] = -1;
    if (runner->seated)
        shm_slot_started(&graph->region, runner->token.slot, runner->child.pid);
    status = watch_runner(host, runner, err);
    if (status != SLUICE_OK) { /* no event may announce its exit */
        pf_child_kill(&runner->child);
        host_runner_ended(host, number_of(host, runner));
    }
done:
    if (status != SLUICE_OK && runner->child.pid == 0 && runner->seated) {
        host_region_unseat(runner); /* nobody has sat there: there is nothing to bury */
        graph->seat_taken[runner->token.slot] = false;
        runner->seated = false;
    }
    for (unsigned i = 0; i < 2; i++) {
        pf_descriptor_close(&channel[i]);
        pf_descriptor_close(&out[i]);
        pf_descriptor_close(&errors[i]);
    }
    return status;
}

static bool is_idle(const host_runner *runner, const host_graph *graph)
{
    return runner->state == HOST_RUNNER_IDLE && runner->graph == graph && runner->stays;
}

static bool is_costly(const host_runner *runner)
{
    return runner->kept_kib > COSTLY_KIB || runner->kept_ms > COSTLY_MS;
}

static bool has_free_seat(const host_graph *graph)
{
    for (uint32_t i = 0; i < graph->seats; i++) {
        if (!graph->seat_taken[i])
            return true;
    }
    return graph->seats == 0; /* the region is made with the first runner */
}

/* NULL also if a new runner is better. */
static host_runner *find_idle(host_server *host, const host_graph *graph)
{
    host_runner *best = graph->last_idle && is_idle(graph->last_idle, graph) ? graph->last_idle : NULL;
    for (host_runner *each = host->runners; each < host->runners + HOST_RUNNERS_MAX && (!best || is_costly(best));
         each++) {
        if (is_idle(each, graph) && (!best || !is_costly(each) || each->kept_ms < best->kept_ms))
            best = each;
    }
    return best && is_costly(best) && has_free_seat(graph) ? NULL : best;
}

static host_runner *find_kept(host_server *host, const host_job *job)
{
    for (host_runner *runner = host->runners; runner < host->runners + HOST_RUNNERS_MAX; runner++)
        if (runner->state == HOST_RUNNER_IDLE && runner->graph == job->graph && runner->kept_for == job->command)
            return runner;
    return NULL;
}

bool host_runner_can_start(const host_server *host, const host_graph *graph)
{
    if (host_region_is_damaged(graph))
        return false;
    bool can = has_free_seat(graph);
    for (uint32_t i = 0; !can && i < HOST_RUNNERS_MAX; i++)
        can = is_idle(&host->runners[i], graph);
    return can;
}

static host_runner *find_free(host_server *host)
{
    for (uint32_t i = 0; i < HOST_RUNNERS_MAX; i++) {
        if (host->runners[i].state == HOST_RUNNER_NONE)
            return &host->runners[i];
    }
    return NULL;
}

/* An idle runner leaves when its channel is closed. */
static void dismiss(host_server *host, host_runner *runner)
{
    pf_watch_descriptor_forget(host->watch, runner->channel);
    pf_descriptor_close(&runner->channel);
    runner->state = HOST_RUNNER_LEAVING;
}

static uint32_t count_idle(const host_server *host, const host_runner **ret_oldest)
{
    uint32_t idle = 0;
    *ret_oldest = NULL;
    for (uint32_t i = 0; i < HOST_RUNNERS_MAX; i++) {
        const host_runner *runner = &host->runners[i];
        if (runner->state != HOST_RUNNER_IDLE)
            continue;
        idle++;
        if (!*ret_oldest || runner->idle_since_ns < (*ret_oldest)->idle_since_ns)
            *ret_oldest = runner;
    }
    return idle;
}

/* Idle runners spare their graphs a fork and an open per job. Beyond the bound, the one that has waited longest goes. */
static void trim_idle(host_server *host)
{
    const host_runner *oldest;
    uint32_t half = host_open_limit(host) / 2;
    if (count_idle(host, &oldest) > (half > host->config.workers ? half : host->config.workers))
        dismiss(host, &host->runners[number_of(host, oldest)]);
}

/* No job's memory limit covers what idle runners keep. Beyond the bound, the largest transactions are left to be replayed. */
static void trim_transactions(host_server *host)
{
    host_runner *largest = NULL;
    uint64_t kib = 0;
    for (host_runner *runner = host->runners; runner < host->runners + HOST_RUNNERS_MAX; runner++) {
        if (runner->state != HOST_RUNNER_IDLE)
            continue;
        kib += runner->kept_kib;
        largest = !largest || runner->kept_kib > largest->kept_kib ? runner : largest;
    }
    if (largest && kib << 10 > host->memory / KEPT_PART)
        dismiss(host, largest);
}

void host_runner_ahead(host_server *host, host_graph *graph)
{
    const host_runner *oldest;
    host_runner *runner = find_free(host);
    if (!runner || !graph->ready || count_idle(host, &oldest) >= host->config.workers || find_idle(host, graph))
        return;
    (void)fork_runner(host, graph, true, runner, NULL); /* the first job tries again and reports the error */
}

static void send_orders(host_server *host, host_runner *runner)
{
    size_t done = 0;
    if (runner->channel < 0)
        return;
    /* A broken channel is a dead runner: its end comes as an event of its own. */
    (void)pf_socket_send(runner->channel, runner->orders.data, runner->orders.length, runner->descriptors,
                         runner->descriptor_count, &done, NULL);
    if (done > 0)
        runner->descriptor_count = 0;
    if (done < runner->orders.length)
        memmove(runner->orders.data, runner->orders.data + done, runner->orders.length - done);
    runner->orders.length -= done;
    if (runner->sends == (runner->orders.length > 0))
        return;
    runner->sends = !runner->sends;
    pf_watch_descriptor_change(host->watch, runner->channel, HOST_TAG(HOST_TAG_CHANNEL, number_of(host, runner)), true,
                               runner->sends);
}

sluice_status host_runner_start(host_server *host, host_job *job, sluice_error *err)
{
    bool stays = job->lane == HOST_SMALL && job->fates == 0;
    host_order order = {.length = job->length,
                        .memory = job->memory,
                        .quota = job->graph->config.quota,
                        .operation = job->operation,
                        .transaction = job->step.transaction,
                        .deadline = {job->statement.deadline_ns},
                        .has_turn = host_has_turn(job),
                        .impatient = stays && job->repeatable,
                        .command = job->command,
                        .descriptors = job->fates > 0 ? 0 : job->descriptor_count,
                        .attempt = job->attempts,
                        .workers = job->workers,
                        .foreign = job->user != pf_user(),
                        .admin = host_access_is_admin(job),
                        .stopped_seconds = host->config.stopped_seconds,
                        .looks = job->fates > 0};
    memcpy(order.actor, job->actor, sizeof order.actor);
    const bool keeps = host_order_keeps_runner(&order);
    host_runner *home = host_step_home(job);
    host_runner *runner = stays   ? (home && !home->job ? home : find_idle(host, job->graph))
                          : keeps ? find_kept(host, job)
                                  : NULL;
    if (!runner || (stays && job->needs_new_runner && has_free_seat(job->graph))) {
        runner = find_free(host);
        if (!runner)
            return pf_fail(err, SLUICE_RESOURCE_LIMIT, "%u processes are running", HOST_RUNNERS_MAX);
        PF_TRY(fork_runner(host, job->graph, stays, runner, err));
    }
    host_group_gather(host, job, runner);
    order.crowded = job->repeatable && !job->needs_new_runner && runner->jobs > 0;
    order.on_trial = job->statement.may_try && (job->statement.beyond_max_jobs || job->companions);
    runner->orders.length = 0;
    if (pf_buffer_append(&runner->orders, &order, sizeof order, NULL) != SLUICE_OK ||
        pf_buffer_append(&runner->orders, job->line, job->length, NULL) != SLUICE_OK ||
        host_group_put_orders(job, &runner->orders, NULL) != SLUICE_OK) {
        dismiss(host, runner);
        return pf_fail_memory(err);
    }
    order.companions = runner->orders.length - sizeof order - job->length;
    memcpy(runner->orders.data, &order, sizeof order);
    runner->state = HOST_RUNNER_BUSY;
    runner->began_ns = runner->resumed_ns = pf_monotonic_ns();
    runner->kept_for = keeps ? job->command : NULL;
    runner->job = job;
    job->runner = runner;
    runner->jobs++;
    runner->answer.length = 0;
    runner->tail_length[0] = runner->tail_length[1] = 0;
    memcpy(runner->descriptors, job->descriptors, sizeof job->descriptors);
    runner->descriptor_count = order.descriptors;
    send_orders(host, runner);
    return SLUICE_OK;
}

/* ---- output ---- */

static void listen_to(host_server *host, host_runner *runner, unsigned stream, bool reads)
{
    if (runner->output[stream] < 0 || runner->reads[stream] == reads)
        return;
    runner->reads[stream] = reads;
    pf_watch_descriptor_change(host->watch, runner->output[stream],
                               HOST_TAG(stream == 0 ? HOST_TAG_OUTPUT : HOST_TAG_ERRORS, number_of(host, runner)),
                               reads, false);
}

void host_runner_pace(host_server *host, host_job *job)
{
    if (!job->runner)
        return;
    bool slow = false; /* a cancelled job must not stay blocked on its output */
    for (const host_waiter *waiter = job->waiters; waiter && !job->cancelled; waiter = waiter->next)
        slow |= waiter->streams && host_client_is_slow(waiter->client);
    listen_to(host, job->runner, 0, !slow);
    listen_to(host, job->runner, 1, !slow);
}

/* How many bytes at the end are the beginning of a character. */
static uint32_t open_end(const uint8_t *bytes, size_t length)
{
    for (uint32_t back = 1; back <= 3 && back <= length; back++) {
        uint8_t byte = bytes[length - back];
        if ((byte & 0xC0) == 0x80)
            continue;
        uint32_t needs = byte >= 0xF0 ? 4 : byte >= 0xE0 ? 3 : byte >= 0xC0 ? 2 : 1;
        return needs > back ? back : 0;
    }
    return 0;
}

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
        uint32_t tail = open_end(bytes, got);
        memcpy(runner->tail[stream], bytes + got - tail, tail);
        runner->tail_length[stream] = tail;
        if (runner->job)
            host_job_output(host, runner->job, stream, bytes, got - tail);
    }
    return false;
}

static void finish_death(host_server *host, host_runner *runner);

void host_runner_output(host_server *host, uint32_t number, unsigned stream)
{
    host_runner *runner = &host->runners[number];
    if (runner->output[stream] >= 0)
        (void)read_output(host, runner, stream, 4);
    if (runner->state == HOST_RUNNER_DEAD)
        finish_death(host, runner);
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
        listen_to(host, runner, stream, true);
    }
}

/* ---- answers and ends ---- */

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
    if (job->fates == 0)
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
    if ((!runner->stays && !runner->kept_for) || runner->killed_ns != 0 ||
        job->cancelled /* its signal may be pending */ || runner->jobs >= HOST_RUNNER_JOBS || runner->graph->leaving ||
        host->draining || answer.exit == HOST_EXIT_CROWDED)
        dismiss(host, runner);
    trim_idle(host);
    if (answer.kept_kib > COSTLY_KIB)
        trim_transactions(host);
    if (answer.exit == HOST_EXIT_LONG || answer.exit == HOST_EXIT_CROWDED) {
        job->needs_new_runner |= answer.exit == HOST_EXIT_CROWDED;
        job->statement.may_try = false;
        (host->draining ? host_job_postpone : host_job_declined)(host, job);
        return;
    }
    if (answer.exit == HOST_EXIT_POSTPONED) {
        host_job_postpone(host, job);
        return;
    }
    if (job->fates == 0 && answer.exit != 0) {
        job->code = answer.code > 0 && answer.code < PF_TALLY_CODES ? (sluice_status)answer.code : SLUICE_INTERNAL;
        (void)snprintf(job->reason, sizeof job->reason, "%.255s", answer.message);
        job->of_store = answer.of_store != 0;
    }
    if (job->fates > 0)
        host_job_fate(host, job, &answer);
    else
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
        send_orders(host, runner);
    if (!readable)
        return;
    if (runner->answer.length > HOST_REPLIES_MAX ||
        pf_buffer_reserve(&runner->answer, ANSWER_STEP, NULL) != SLUICE_OK) {
        runner->answer.length = 0;
        host_runner_kill(runner);
        dismiss(host, runner);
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

/* A pool goes with the runner above it, and nothing is decided before all of it is gone: then nobody is left who could
 * write to the runner's output. */
static bool is_silent(host_server *host, host_runner *runner)
{
    if (runner->job)
        drain(host, runner);
    for (unsigned stream = 0; stream < 2; stream++) {
        if (runner->output[stream] >= 0 && runner->job && !runner->stays)
            return false;
        if (runner->output[stream] >= 0)
            pf_watch_descriptor_forget(host->watch, runner->output[stream]);
        pf_descriptor_close(&runner->output[stream]);
    }
    return true;
}

/* The rest of a death, once what the runner held is given back: its job goes on elsewhere. */
static void finish_death(host_server *host, host_runner *runner)
{
    host_job *job = runner->job;
    char how[32];
    if (!is_silent(host, runner) || !host_region_bury(runner))
        return;
    runner->job = NULL;
    runner->state = HOST_RUNNER_NONE;
    runner->graph->runners--;
    if (!job)
        return;
    if (WIFSIGNALED(runner->wait_status))
        (void)snprintf(how, sizeof how, "signal %d", WTERMSIG(runner->wait_status));
    else
        (void)snprintf(how, sizeof how, "exit status %d", WEXITSTATUS(runner->wait_status));
    if (!job->reads || !job->cancelled)
        host_log("warn", "runner-died", "graph=%u attempt=%u how=\"%s\"", job->graph->number, job->attempts, how);
    host_job_lost(host, job, co_is_crash(runner->wait_status, runner->memory_kills), how);
}

void host_runner_ended(host_server *host, uint32_t number)
{
    host_runner *runner = &host->runners[number];
    bool ended = false;
    pf_watch_forget(host->watch, &runner->child);
    if (pf_child_wait(&runner->child, pf_deadline_in_ms(CO_LEAVE_MS), &ended, &runner->wait_status, NULL) !=
            SLUICE_OK ||
        !ended) {
        (void)pf_watch_child(host->watch, &runner->child, number, NULL); /* retry at the next event */
        return;
    }
    host_region_unseat(runner);
    if (runner->channel >= 0 && runner->job) /* an answer may have come before the end */
        host_runner_channel(host, number, true, false);
    if (runner->channel >= 0)
        pf_watch_descriptor_forget(host->watch, runner->channel);
    pf_descriptor_close(&runner->channel);
    pf_buffer_free(&runner->orders);
    pf_buffer_free(&runner->answer);
    if (runner->job)
        runner->job->runner = NULL;
    runner->state = HOST_RUNNER_DEAD;
    runner->killed_ns = runner->killed_ns ? runner->killed_ns : pf_monotonic_ns();
    finish_death(host, runner);
}

void host_runners_dismiss(host_server *host, const host_graph *graph)
{
    for (uint32_t i = 0; i < HOST_RUNNERS_MAX; i++) {
        host_runner *runner = &host->runners[i];
        if (runner->state == HOST_RUNNER_IDLE && (!graph || runner->graph == graph))
            dismiss(host, runner);
    }
}

void host_runner_kill(host_runner *runner)
{
    runner->killed_ns = runner->killed_ns ? runner->killed_ns : pf_monotonic_ns();
    pf_child_kill(&runner->child);
}

void host_runner_pause(host_runner *runner, bool paused)
{
    if (runner->paused != paused)
        pf_child_pause(&runner->child, paused);
    runner->paused = paused;
}

/* A process that stands still is ended. (A test may want to see what its fence is worth: then it is only fenced.) */
static void end_stopped(host_runner *runner)
{
#if SLUICE_FAILPOINTS
    if (getenv("SLUICE_FENCE_ONLY")) {
        host_region_unseat(runner);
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

bool host_runners_left(const host_server *host)
{
    for (uint32_t i = 0; i < HOST_RUNNERS_MAX; i++) {
        if (host->runners[i].state != HOST_RUNNER_NONE)
            return true;
    }
    return false;
}

void host_runners_kill(host_server *host)
{
    for (uint32_t i = 0; i < HOST_RUNNERS_MAX; i++) {
        if (host->runners[i].state != HOST_RUNNER_NONE && host->runners[i].state != HOST_RUNNER_DEAD)
            pf_child_kill(&host->runners[i].child);
    }
}
