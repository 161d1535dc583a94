/* See host/catalog/guards.h. */
#include "host/catalog/guards.h"
#include "host/disk/bucket.h"
#include "host/scheduler/scheduler.h"
#include "platform/net/local_socket.h"
#include "platform/s3/s3.h"
#include "store/bucket/bucket.h"
#include "store/bucket/owner.h"
#include "store/graph/guard.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WAIT_MS  2000 /* of a start or reload, for the object store */
#define RETRY_MS 10000
#define POLL_MS  5 /* only a tick notices that a child has exited */

/* The graphs in directories have a child of their own, so that no reply waits for an object store. */
typedef struct guard_lane {
    bool of_buckets;
    bool has_due; /* it may have a graph that is HOST_GUARD_DUE */
    co_background child;
    host_server *host; /* for that child */
} guard_lane;

static struct { /* a process has one supervisor */
    guard_lane directories, buckets;
    int64_t retry_ns; /* 0: nothing is left to do */
} guards = {.buckets.of_buckets = true};

static void retry_later(void)
{
    guards.retry_ns = pf_deadline_in_ms(RETRY_MS).monotonic_ns;
}

static bool needs_guard(const host_server *host, const host_graph *graph)
{
    if (host_graph_is_leaving(graph) && !graph->created)
        return false;
    return graph->config.refuses_writes || host_acknowledges_copied(host, graph);
}

/* A write that was admitted under "local" is acknowledged without its copy, also if it commits after the change. */
static bool has_local_write(const host_server *host, const host_graph *graph)
{
    for (const host_job *job = host->oldest; job; job = job->next) {
        const bool commits = job->command->traits & OP_WRITES && !job->low && !job->hold.manages;
        if (job->graph == graph && commits && !job->hold.on && job->state != HOST_ENDED)
            return true;
    }
    return false;
}

static int64_t find_copied_since(const host_server *host, const host_graph *graph, const st_guard *old)
{
    if (!host_acknowledges_copied(host, graph))
        return 0;
    if (old->copied_since_us != 0 && old->copied_since_us != ST_GUARD_NOT_YET)
        return old->copied_since_us;
    if (!has_local_write(host, graph))
        return pf_wall_us();
    retry_later();
    return ST_GUARD_NOT_YET;
}

/* A listed graph may be another host's too, so a host that shares the graph leaves that host's guard. */
static sluice_status update_guard(const host_server *host, const host_graph *graph, pf_volume *volume,
                                  bool *ret_changed, sluice_error *err)
{
    const st_guard old = st_guard_read(volume);
    st_guard next = {.is_set = needs_guard(host, graph)};
    if (!next.is_set) {
        *ret_changed = old.is_set && (graph->created || st_guard_admits(&old));
        return *ret_changed ? st_guard_store(volume, &next, err) : SLUICE_OK;
    }
    (void)snprintf(next.host, sizeof next.host, "%s", host->config.socket);
    (void)snprintf(next.name, sizeof next.name, "%s", graph->config.name);
    next.copied_since_us = find_copied_since(host, graph, &old);
    if (next.copied_since_us == old.copied_since_us && strcmp(next.host, old.host) == 0 &&
        strcmp(next.name, old.name) == 0)
        return SLUICE_OK;
    *ret_changed = true;
    return st_guard_store(volume, &next, err);
}

/* Follows links. */
static bool identify(const host_graph *graph, uint64_t *ret_device, uint64_t *ret_inode)
{
    char *inside = NULL;
    if (asprintf(&inside, "%s/.", graph->config.path) < 0)
        return false;
    const bool exists = pf_folder_identity(inside, ret_device, ret_inode, &(bool){false}, NULL) == SLUICE_OK;
    free(inside);
    return exists;
}

/* A reload can list a directory under another path, and the graph with the old path then leaves. */
static bool is_listed_again(const host_server *host, const host_graph *leaving)
{
    uint64_t device = 0, inode = 0;
    if (!identify(leaving, &device, &inode))
        return false;
    for (const host_graph *graph = host->graphs; graph; graph = graph->next) {
        uint64_t other_device = 0, other_inode = 0;
        if (graph->listed && !graph->created && needs_guard(host, graph) &&
            identify(graph, &other_device, &other_inode) && other_device == device && other_inode == inode)
            return true;
    }
    return false;
}

static guard_lane *lane_of(const host_graph *graph)
{
    return pf_is_s3_url(graph->config.path) ? &guards.buckets : &guards.directories;
}

static void make_due(host_server *host, host_graph *graph)
{
    graph->guard = HOST_GUARD_DUE;
    lane_of(graph)->has_due = true;
    host->next_tick_ns = 0;
}

static void note_failure(host_graph *graph, sluice_status status)
{
    host_log("error", "guard-not-updated", "graph=%u code=%s", graph->number, sluice_status_name(status));
    graph->guard = HOST_GUARD_FAILED;
    retry_later();
}

/* A killed supervisor may have stored the guard that this one finds, without flushing it. */
static void update_in_directory(host_server *host, host_graph *graph)
{
    bool is_changed = false;
    pf_volume *volume = NULL;
    sluice_status status = pf_volume_open(graph->config.path, PF_WRITE, &volume, NULL);
    if (status == SLUICE_OK)
        status = update_guard(host, graph, volume, &is_changed, NULL);
    pf_volume_close(volume);
    const bool is_inherited = graph->guard == HOST_GUARD_UNCHECKED && needs_guard(host, graph);
    if (status != SLUICE_OK && status != SLUICE_NOT_FOUND) /* host_graphs_check reports a lost directory */
        note_failure(graph, status);
    else if (is_changed || is_inherited || graph->guard == HOST_GUARD_FAILED)
        make_due(host, graph);
    else if (graph->guard == HOST_GUARD_UNCHECKED)
        graph->guard = HOST_GUARD_DURABLE;
}

static sluice_status open_home(const host_graph *graph, pf_volume **ret_home, sluice_error *err)
{
    char *path = NULL;
    PF_TRY(host_home_of(graph->config.path, &path, err));
    const sluice_status status = pf_volume_open(path, PF_WRITE, ret_home, err);
    free(path);
    return status;
}

static bool may_have_guard_in_bucket(const host_server *host, const host_graph *graph)
{
    pf_volume *home = NULL;
    const bool is_noted = open_home(graph, &home, NULL) == SLUICE_OK && st_guard_read(home).is_set;
    pf_volume_close(home);
    return is_noted || needs_guard(host, graph);
}

void host_guard_update(host_server *host, host_graph *graph)
{
    if (!host_graph_is_ready(graph)) /* it is checked when it opens again */
        graph->guard = HOST_GUARD_UNCHECKED;
    if (host_is_guest(host) || !host_graph_is_ready(graph))
        return;
    if (host_graph_is_leaving(graph) && !graph->created && is_listed_again(host, graph))
        return;
    if (!lane_of(graph)->of_buckets)
        update_in_directory(host, graph);
    else if (may_have_guard_in_bucket(host, graph))
        make_due(host, graph);
}

/* ---- in a child ---- */

static sluice_status update_and_flush(const host_server *host, const host_graph *graph, pf_volume *volume,
                                      sluice_error *err)
{
    PF_TRY(update_guard(host, graph, volume, &(bool){false}, err));
    return st_guard_flush(volume, err);
}

/* The note in the home comes first, and goes last. */
static sluice_status update_in_bucket(const host_server *host, const host_graph *graph, sluice_error *err)
{
    pf_volume *home = NULL, *bucket = NULL;
    sluice_status status;
    pf_s3_use_profile(graph->config.aws_profile);
    PF_GOTO(status, done, open_home(graph, &home, err));
    if (needs_guard(host, graph))
        PF_GOTO(status, done, update_and_flush(host, graph, home, err));
    PF_GOTO(status, done, st_bucket_open(graph->config.path, PF_WRITE, &bucket, err));
    if (st_bucket_sequence(bucket) > 0 && !st_bucket_term(bucket).guarded) /* else there is no graph to write */
        PF_GOTO(status, done, update_and_flush(host, graph, bucket, err));
    if (!needs_guard(host, graph))
        status = update_and_flush(host, graph, home, err);
done:
    pf_volume_close(bucket);
    pf_volume_close(home);
    return status;
}

static sluice_status flush_directory(const host_graph *graph)
{
    pf_volume *volume = NULL;
    sluice_status status = pf_volume_open(graph->config.path, PF_WRITE, &volume, NULL);
    if (status == SLUICE_OK)
        status = st_guard_flush(volume, NULL);
    pf_volume_close(volume);
    return status == SLUICE_NOT_FOUND ? SLUICE_OK : status; /* the graph may have been removed */
}

typedef struct guard_result { /* a child has one for each graph's number */
    bool is_finished;
    sluice_status status;
} guard_result;

static void leave_supervisor(void *lane)
{
    host_regions_leave(((guard_lane *)lane)->host, NULL, false);
}

static void finish_guards(void *lane, void *results)
{
    const host_server *host = ((guard_lane *)lane)->host;
    for (const host_graph *graph = host->graphs; graph; graph = graph->next) {
        if (graph->guard != HOST_GUARD_IN_CHILD || lane_of(graph) != lane)
            continue;
        guard_result *result = (guard_result *)results + graph->number;
        if (lane_of(graph)->of_buckets)
            result->status = update_in_bucket(host, graph, &(sluice_error){0});
        else
            result->status = flush_directory(graph);
        result->is_finished = true;
    }
}

/* ---- the children ---- */

/* A graph whose guard has become due again since the fork is left to the next child. */
static void end_child(host_server *host, guard_lane *lane)
{
    const guard_result *results = lane->child.results.address;
    for (host_graph *graph = host->graphs; graph; graph = graph->next) {
        if (graph->guard != HOST_GUARD_IN_CHILD || lane_of(graph) != lane)
            continue;
        if (!results || !results[graph->number].is_finished)
            note_failure(graph, SLUICE_INTERNAL);
        else if (results[graph->number].status != SLUICE_OK)
            note_failure(graph, results[graph->number].status);
        else
            graph->guard = HOST_GUARD_DURABLE;
    }
    co_background_end(&lane->child);
    host_copy_answer(host);
}

static void start_child(host_server *host, guard_lane *lane)
{
    const size_t result_bytes = ((size_t)host->graphs_ever + 1) * sizeof(guard_result);
    if (lane->child.is_running || !lane->has_due)
        return;
    lane->has_due = false;
    for (host_graph *graph = host->graphs; graph; graph = graph->next)
        if (graph->guard == HOST_GUARD_DUE && lane_of(graph) == lane)
            graph->guard = HOST_GUARD_IN_CHILD;
    lane->host = host;
    const co_background_work work = {lane, result_bytes, leave_supervisor, finish_guards};
    if (co_background_start(&lane->child, work, &(sluice_error){0}) != SLUICE_OK)
        end_child(host, lane);
}

/* Takes the results of a child that exits by the deadline, and starts the next one. */
static void advance(host_server *host, guard_lane *lane, pf_deadline deadline)
{
    if (co_background_await(&lane->child, deadline))
        end_child(host, lane);
    start_child(host, lane);
}

void host_guards_settle(host_server *host)
{
    const pf_deadline deadline = pf_deadline_in_ms(WAIT_MS);
    if (guards.buckets.has_due) { /* its child has earlier settings, and those graphs are due again */
        co_background_end(&guards.buckets.child);
        start_child(host, &guards.buckets);
    }
    advance(host, &guards.directories, deadline); /* its child may have begun before the last changes */
    advance(host, &guards.directories, deadline);
    advance(host, &guards.buckets, deadline);
}

sluice_status host_guards_check(const host_server *host, sluice_error *err)
{
    for (const host_graph *graph = host->graphs; graph; graph = graph->next) {
        const bool is_late = graph->guard == HOST_GUARD_DUE || graph->guard == HOST_GUARD_IN_CHILD;
        if (graph->guard == HOST_GUARD_FAILED || (is_late && !lane_of(graph)->of_buckets))
            return host_fail_unguarded(err);
    }
    return SLUICE_OK;
}

void host_guards_tick(host_server *host)
{
    if (guards.retry_ns != 0 && pf_monotonic_ns() >= guards.retry_ns && !guards.buckets.child.is_running) {
        guards.retry_ns = 0;
        for (host_graph *graph = host->graphs; graph; graph = graph->next)
            host_guard_update(host, graph);
    }
    advance(host, &guards.buckets, PF_AT_ONCE);
    advance(host, &guards.directories, PF_AT_ONCE);
    const int64_t poll_ns = pf_deadline_in_ms(POLL_MS).monotonic_ns;
    if (guards.directories.child.is_running && poll_ns < host->next_tick_ns)
        host->next_tick_ns = poll_ns;
}

void host_guards_close(host_server *host)
{
    co_background_end(&guards.buckets.child);
    co_background_end(&guards.directories.child);
    for (host_graph *graph = host->graphs; graph; graph = graph->next) {
        if (graph->guard == HOST_GUARD_UNCHECKED || graph->guard == HOST_GUARD_DURABLE || lane_of(graph)->of_buckets)
            continue;
        const sluice_status status = flush_directory(graph);
        if (status != SLUICE_OK)
            note_failure(graph, status);
    }
}
