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

static struct { /* a process has one supervisor */
    co_background child, flusher;
    /* Changes of guards are numbered. These are the last, and the last that a flusher was given or has made durable. */
    uint64_t changed, begun, flushed;
    int64_t retry_ns; /* 0: nothing is left to do */
} guards;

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

static void log_failure(const host_graph *graph, sluice_status status)
{
    host_log("error", "guard-not-updated", "graph=%u code=%s", graph->number, sluice_status_name(status));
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

void host_guard_update(host_server *host, host_graph *graph)
{
    bool is_changed = false;
    pf_volume *volume = NULL;
    if (host_is_guest(host) || !host_graph_is_ready(graph) || pf_is_s3_url(graph->config.path))
        return;
    if (host_graph_is_leaving(graph) && !graph->created && is_listed_again(host, graph))
        return;
    sluice_status status = pf_volume_open(graph->config.path, PF_WRITE, &volume, NULL);
    if (status == SLUICE_OK)
        status = update_guard(host, graph, volume, &is_changed, NULL);
    pf_volume_close(volume);
    if (is_changed) {
        graph->guard_change = ++guards.changed;
        graph->awaits_guard = true;
        host->next_tick_ns = 0;
    }
    if (status == SLUICE_OK || status == SLUICE_NOT_FOUND) /* host_graphs_check reports a lost directory */
        return;
    log_failure(graph, status);
    retry_later();
}

/* ---- flushing ---- */

static void leave_supervisor(void *host)
{
    host_regions_leave(host, NULL, false);
}

/* The result is a bool: have all succeeded? */
static void flush_changed(void *context, void *result)
{
    const host_server *host = context;
    bool succeeded = true;
    for (const host_graph *graph = host->graphs; graph; graph = graph->next) {
        pf_volume *volume = NULL;
        if (graph->guard_change <= guards.flushed)
            continue;
        sluice_status status = pf_volume_open(graph->config.path, PF_WRITE, &volume, NULL);
        if (status == SLUICE_OK)
            status = st_guard_flush(volume, NULL);
        pf_volume_close(volume);
        if (status != SLUICE_OK && status != SLUICE_NOT_FOUND) { /* the graph may have been removed */
            log_failure(graph, status);
            succeeded = false;
        }
    }
    *(bool *)result = succeeded;
}

static void end_flush(host_server *host, bool succeeded)
{
    if (succeeded)
        guards.flushed = guards.begun;
    else
        retry_later();
    for (host_graph *graph = host->graphs; graph; graph = graph->next)
        graph->awaits_guard &= graph->guard_change > guards.begun;
    host_copy_answer(host);
}

static void start_flusher(host_server *host)
{
    const co_background_work work = {host, sizeof(bool), leave_supervisor, flush_changed};
    if (guards.flusher.is_running || guards.begun == guards.changed)
        return;
    guards.begun = guards.changed;
    if (co_background_start(&guards.flusher, work, &(sluice_error){0}) != SLUICE_OK)
        end_flush(host, false);
}

static void await_flusher(host_server *host, pf_deadline deadline)
{
    if (!co_background_await(&guards.flusher, deadline))
        return;
    const bool succeeded = *(const bool *)guards.flusher.results.address;
    co_background_end(&guards.flusher);
    end_flush(host, succeeded);
}

/* ---- on an object store ---- */

static sluice_status update_and_flush(const host_server *host, const host_graph *graph, pf_volume *volume,
                                      sluice_error *err)
{
    bool is_changed = false;
    PF_TRY(update_guard(host, graph, volume, &is_changed, err));
    return is_changed ? st_guard_flush(volume, err) : SLUICE_OK;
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
    if (!pf_is_s3_url(graph->config.path) || !host_graph_is_ready(graph))
        return false;
    const bool is_noted = open_home(graph, &home, NULL) == SLUICE_OK && st_guard_read(home).is_set;
    pf_volume_close(home);
    return is_noted || needs_guard(host, graph);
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
    status = update_and_flush(host, graph, home, err);
done:
    pf_volume_close(bucket);
    pf_volume_close(home);
    return status;
}

/* The result is a bool: have all succeeded? */
static void update_all_buckets(void *context, void *result)
{
    const host_server *host = context;
    bool succeeded = true;
    for (const host_graph *graph = host->graphs; graph; graph = graph->next) {
        sluice_error error = {0};
        if (may_have_guard_in_bucket(host, graph) && update_in_bucket(host, graph, &error) != SLUICE_OK) {
            log_failure(graph, error.code);
            succeeded = false;
        }
    }
    *(bool *)result = succeeded;
}

static void start_child(host_server *host)
{
    const co_background_work work = {host, sizeof(bool), leave_supervisor, update_all_buckets};
    const host_graph *graph = host->graphs;
    sluice_error error = {0};
    co_background_end(&guards.child); /* it has earlier settings */
    while (graph && !may_have_guard_in_bucket(host, graph))
        graph = graph->next;
    if (graph && co_background_start(&guards.child, work, &error) != SLUICE_OK) {
        log_failure(graph, error.code);
        retry_later();
    }
}

static void await_child(pf_deadline deadline)
{
    if (!co_background_await(&guards.child, deadline))
        return;
    if (!*(const bool *)guards.child.results.address)
        retry_later();
    co_background_end(&guards.child);
}

void host_guards_settle(host_server *host)
{
    const pf_deadline deadline = pf_deadline_in_ms(WAIT_MS);
    if (host_is_guest(host))
        return;
    start_child(host);
    await_flusher(host, deadline); /* it may have begun before the last changes */
    start_flusher(host);
    await_flusher(host, deadline);
    await_child(deadline);
}

void host_guards_tick(host_server *host)
{
    await_child(PF_AT_ONCE);
    await_flusher(host, PF_AT_ONCE);
    start_flusher(host);
    const int64_t poll_ns = pf_deadline_in_ms(POLL_MS).monotonic_ns;
    if (guards.flusher.is_running && poll_ns < host->next_tick_ns)
        host->next_tick_ns = poll_ns;
    if (guards.retry_ns == 0 || pf_monotonic_ns() < guards.retry_ns || guards.child.is_running)
        return;
    guards.retry_ns = 0;
    if (!guards.flusher.is_running)
        guards.begun = guards.flushed;
    for (host_graph *graph = host->graphs; graph; graph = graph->next)
        host_guard_update(host, graph);
    start_child(host);
}

void host_guards_close(host_server *host)
{
    co_background_end(&guards.child);
    co_background_end(&guards.flusher);
    flush_changed(host, &(bool){false}); /* it logs a failure */
}
