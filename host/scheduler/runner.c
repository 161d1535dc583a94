/*
 * Gives a job to a runner, which is an idle one or a new fork. It gets an order and the request, with the job's descriptors.
 */
#include "host/access/access.h"
#include "host/disk/usage.h"
#include "host/runner/overdraft.h"
#include "host/runner/work.h"
#include "host/scheduler/scheduler.h"
#include "platform/failpoint.h"
#include "platform/process/span.h"
#include <stdlib.h>
#include <string.h>

#define COSTLY_KIB     1024u /* open transactions that other jobs avoid, by their memory; or by HOST_COSTLY_NS */
#define CROWDED_FACTOR 16u   /* times both, for a runner beyond max_jobs: each has its own caches of the graph */
#define KEPT_PART      8u    /* of the host's memory, for the open transactions in idle runners */

/* In the child. Never returns: what the supervisor has on its stack is not the runner's. */
[[noreturn]] static void become_runner(host_server *host, const host_runner *runner, const int far[3])
{
    const int keep[] = {far[0]};
    const host_place place = {.run_words = host->run_words,
                              .graph_path = runner->graph->config.path,
                              .channel = far[0],
                              .stays = runner->stays,
                              .region = runner->has_slot ? &runner->graph->region : NULL,
                              .token = runner->token,
                              .account = &runner->graph->shared->account,
                              .moves = &runner->graph->shared->moves,
                              .graph = runner->graph,
                              .directory = host->config.directory,
                              .given_up = runner->graph->given_up,
                              .given_up_count = runner->graph->given_up_count};
    host_regions_leave(host, runner->graph, runner->has_slot);
    pf_tallies_share(&runner->graph->shared->tallies, host_runner_number(host, runner));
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
    uint32_t number = host_runner_number(host, runner);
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
    graph->shared->tallies.places[host_runner_number(host, runner)] = SLUICE_PHASE_NONE;
    for (unsigned i = 0; i < 3; i++)
        graph->shared->tallies.heaps[host_runner_number(host, runner)][i] = 0;
    if (stays)
        PF_TRY(host_region_assign(graph, runner, err));
    PF_GOTO(status, done, pf_socket_pair(channel, err));
    PF_GOTO(status, done, pf_pipe_make(out, err));
    PF_GOTO(status, done, pf_pipe_make(errors, err));
    PF_GOTO(status, done, pf_fork(&runner->child, &in_child, err));
    if (in_child) {
        const int far[3] = {channel[1], out[1], errors[1]};
        graph->config.read_only |= host->role != HOST_PRIMARY;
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
    if (runner->has_slot)
        shm_slot_started(&graph->region, runner->token.slot, runner->child.pid);
    status = watch_runner(host, runner, err);
    if (status != SLUICE_OK) { /* no event may announce its exit */
        pf_child_kill(&runner->child);
        if (host_runner_reap(host, runner)) {
            host_runner_close(host, runner);
            (void)host_runner_release(host, runner); /* else at a later tick */
        }
    }
done:
    if (status != SLUICE_OK && runner->child.pid == 0 && runner->has_slot) {
        host_region_revoke(runner); /* no process started, so there is nothing to clean up */
        graph->slot_taken[runner->token.slot] = false;
        runner->has_slot = false;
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

static bool is_costly(const host_runner *runner, uint32_t factor)
{
    return runner->kept_kib > factor * COSTLY_KIB || HOST_MILLISECONDS(runner->kept_ms) > factor * HOST_COSTLY_NS;
}

static bool has_free_slot(const host_graph *graph)
{
    for (uint32_t i = 0; i < graph->slot_count; i++) {
        if (!graph->slot_taken[i])
            return true;
    }
    return graph->slot_count == 0; /* the region is made with the first runner */
}

/* NULL also if a new runner is better. */
static host_runner *find_idle(host_server *host, const host_graph *graph)
{
    host_runner *best = graph->last_idle && is_idle(graph->last_idle, graph) ? graph->last_idle : NULL;
    for (uint32_t i = 0; i < HOST_RUNNERS_MAX && (!best || is_costly(best, 1)); i++) {
        host_runner *each = &host->runners[i];
        if (is_idle(each, graph) && (!best || !is_costly(each, 1) || each->kept_ms < best->kept_ms))
            best = each;
    }
    const uint32_t factor = graph->runners < graph->config.max_jobs ? 1 : CROWDED_FACTOR;
    return best && is_costly(best, factor) && has_free_slot(graph) ? NULL : best;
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
    bool can = has_free_slot(graph);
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

/* Idle runners spare their graphs a fork and an open per job. Half as many stay as graphs may be open, or one for
 * each worker if that is more. Beyond that bound, the one that has waited longest goes. */
static void trim_idle(host_server *host)
{
    const host_runner *oldest;
    const uint32_t half = host_open_limit(host) / 2, most = half > host->config.workers ? half : host->config.workers;
    uint32_t runners = 0; /* this follows every job, and a pass over all slots would fill the processor's cache */
    for (const host_graph *graph = host->active; graph; graph = graph->active_next)
        runners += graph->runners;
    if (runners > most && count_idle(host, &oldest) > most)
        host_runner_dismiss(host, &host->runners[host_runner_number(host, oldest)]);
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
    if (largest && kib << 10 > (uint64_t)pf_test_switch("SLUICE_TEST_KEPT_BYTES", (int64_t)(host->memory / KEPT_PART)))
        host_runner_dismiss(host, largest);
}

void host_runners_trim(host_server *host, const host_runner *runner)
{
    trim_idle(host);
    if (runner->kept_kib > COSTLY_KIB)
        trim_transactions(host);
}

void host_runner_ahead(host_server *host, host_graph *graph)
{
    const host_runner *oldest;
    host_runner *runner = find_free(host);
    if (!runner || !host_graph_is_ready(graph) || count_idle(host, &oldest) >= host->config.workers ||
        find_idle(host, graph))
        return;
    (void)fork_runner(host, graph, true, runner, NULL); /* the first job tries again and reports the error */
}

void host_runner_send_orders(host_server *host, host_runner *runner)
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
    pf_watch_descriptor_change(host->watch, runner->channel,
                               HOST_TAG(HOST_TAG_CHANNEL, host_runner_number(host, runner)), true, runner->sends);
}

/* On an object store, jobs that have waited together share a read of ROOT. But a commit on an older state would lose its
 * swap, and a job that has a turn or has run before must see what was committed while it waited. */
static bool may_share_read(const host_job *job)
{
    return job->lane == HOST_SMALL && !job->commits && job->attempts == 1 && !job->in_doubt && !host_has_turn(job);
}

sluice_status host_runner_start(host_server *host, host_job *job, sluice_error *err)
{
    bool stays = job->lane == HOST_SMALL && job->outcome_checks == 0;
    const char *branches = host_access_branches(job);
    host_order order = {.length = job->length,
                        .branches = branches ? strlen(branches) + 1 : 0,
                        .memory = job->memory,
                        .quota = job->graph->config.quota,
                        .limited_token = host_overdraft_key(host_access_limited_token(job)),
                        .operation = job->operation,
                        .transaction = job->step.transaction,
                        .deadline = {job->statement.deadline_ns},
                        .arrived_ns = may_share_read(job) ? job->submitted_ns : INT64_MAX,
                        .has_turn = host_has_turn(job),
                        .impatient = stays && job->repeatable,
                        .command = job->command,
                        .descriptors = job->outcome_checks > 0 ? 0 : job->descriptor_count,
                        .attempt = job->attempts,
                        .workers = job->workers,
                        .foreign = job->user != pf_user(),
                        .admin = host_access_is_admin(job),
                        .reads_all = !branches,
                        .stopped_seconds = host->config.stopped_seconds,
                        .lacks_retention = !host_is_guest(host) && host_grows_without_retention(job->graph),
                        .fits_quota = host_fits_quota(&job->graph->config),
                        .round_stage = (uint8_t)host_room_round_stage(job->graph),
                        .may_wait_for_room = host_room_may_wait(job),
                        .room_stage = (uint8_t)job->room.stage,
                        .is_scheduled = job == job->graph->maintenance.job,
                        .unrequested = job->unrequested,
                        .looks = job->outcome_checks > 0};
    memcpy(order.actor, job->actor, sizeof order.actor);
    const bool keeps = host_order_keeps_runner(&order);
    host_runner *home = host_step_home(job);
    host_runner *runner = stays   ? (home && !home->job ? home : find_idle(host, job->graph))
                          : keeps ? find_kept(host, job)
                                  : NULL;
    if (!runner || (stays && job->needs_new_runner && has_free_slot(job->graph))) {
        runner = find_free(host);
        if (!runner)
            return pf_fail(err, SLUICE_RESOURCE_LIMIT, "%u processes are running", HOST_RUNNERS_MAX);
        PF_TRY(fork_runner(host, job->graph, stays, runner, err));
    }
    host_group_gather(host, job, runner);
    order.crowded =
        job->repeatable && !job->needs_new_runner && (runner->jobs > 0 || host_memory_can_grow(host, job->graph));
    order.on_trial = job->statement.may_try && (job->statement.beyond_max_jobs || job->companions);
    runner->orders.length = 0;
    if (pf_buffer_append(&runner->orders, &order, sizeof order, NULL) != SLUICE_OK ||
        pf_buffer_append(&runner->orders, job->line, job->length, NULL) != SLUICE_OK ||
        host_group_put_orders(job, &runner->orders, NULL) != SLUICE_OK ||
        (branches && pf_buffer_append(&runner->orders, branches, order.branches, NULL) != SLUICE_OK)) {
        host_runner_dismiss(host, runner);
        return pf_fail_memory(err);
    }
    order.companions = runner->orders.length - sizeof order - job->length - order.branches;
    order.began_ns = runner->began_ns = runner->resumed_ns = pf_monotonic_ns();
    memcpy(runner->descriptors, job->descriptors, sizeof job->descriptors);
    order.records = (uint8_t)host_room_list_records(job, runner->descriptors + order.descriptors);
    order.descriptors += order.records;
    memcpy(runner->orders.data, &order, sizeof order);
    runner->state = HOST_RUNNER_BUSY;
    runner->kept_for = keeps ? job->command : NULL;
    runner->job = job;
    job->runner = runner;
    runner->jobs++;
    runner->answer.length = 0;
    runner->tail_length[0] = runner->tail_length[1] = 0;
    runner->descriptor_count = order.descriptors;
    host_runner_send_orders(host, runner);
    return SLUICE_OK;
}
