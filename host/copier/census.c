/* See host/copier/census.h. */
#include "host/copier/census.h"
#include "host/failover/uncopied.h"
#include "host/scheduler/scheduler.h"
#include "platform/failpoint.h"

#define LIST_NS  INT64_C(60000000000) /* between listings that nothing has requested, and after a failure */
#define PAUSE_NS INT64_C(2000000)     /* at least, for each directory, so that many rewinds cause few counts */

typedef struct census_result {
    host_uncopied_total total;
    sluice_status status;
} census_result;

typedef struct host_census {
    pf_child child; /* pid 0: none */
    int channel;
    host_uncopied_total total;
    uint64_t names;     /* a hash of those that were last counted; 0: none */
    int64_t expires_us; /* the next directory */
    int64_t due_ns, earliest_ns;
} host_census;

/* ---- in the child ---- */

static sluice_status count_commits(const host_transfer *transfer, const host_asides *asides, host_uncopied_total *total,
                                   sluice_error *err)
{
    for (size_t i = 0; i < asides->count; i++) {
        const host_aside *aside = &asides->items[i];
        st_tree *note = NULL;
        if (aside->kind != HOST_ASIDE_KEPT)
            continue;
        if (pf_folder_is_missing(aside->path)) {
            if (aside->is_unwanted)
                host_log("warn", "uncopied-expired", "key=%s", aside->key);
            continue;
        }
        total->directories++;
        PF_TRY(host_uncopied_read_note(transfer, aside, &note, err));
        total->commits += op_member_number(st_tree_root(note), "commits");
        st_tree_free(note);
    }
    return SLUICE_OK;
}

static _Noreturn void become_census(host_server *host, const host_config *config, const host_asides *asides,
                                    int channel)
{
    host_transfer transfer = {.config = *config};
    census_result result = {0};
    sluice_error error = {0};
    host_regions_leave(host, NULL, false);
    pf_close_other_descriptors(&channel, 1);
    pf_forbid_core();
    pf_failpoints_pool((int)pf_parent_pid());
    result.status = pf_volume_open(config->directory, PF_WRITE, &transfer.catalog, &error);
    if (result.status == SLUICE_OK) {
        result.status = host_uncopied_delete(&transfer, asides, &error);
        if (count_commits(&transfer, asides, &result.total, &error) != SLUICE_OK)
            result.status = error.code;
    }
    pf_leave(pf_socket_send(channel, &result, sizeof result, NULL, 0, &(size_t){0}, NULL) != SLUICE_OK);
}

/* ---- in the supervisor ---- */

static sluice_status start_child(host_server *host, const host_config *config, const host_asides *asides,
                                 sluice_error *err)
{
    int ends[2] = {-1, -1};
    bool in_child = false;
    pf_child child;
    PF_TRY(pf_socket_pair(ends, err));
    const sluice_status status = pf_fork(&child, &in_child, err);
    if (in_child)
        become_census(host, config, asides, ends[1]);
    pf_descriptor_close(&ends[1]);
    if (status == SLUICE_OK)
        host->census->child = child;
    else
        pf_descriptor_close(&ends[0]);
    host->census->channel = ends[0];
    return status;
}

/* Marks the expired directories, and returns whether a child has any work. */
static bool review_names(host_census *census, host_asides *asides)
{
    const uint64_t counted = census->names;
    bool has_expired = false;
    census->names = 0;
    for (size_t i = 0; i < asides->count; i++) {
        host_aside *aside = &asides->items[i];
        census->names += pf_xxh64_of(aside->path, strlen(aside->path));
        aside->is_unwanted = aside->expires_us <= pf_wall_us();
        has_expired |= aside->is_unwanted;
        if (!aside->is_unwanted && aside->expires_us < census->expires_us)
            census->expires_us = aside->expires_us;
    }
    return has_expired || census->names != counted;
}

static sluice_status list_names(host_server *host, sluice_error *err)
{
    host_config config = host->config;
    host_asides asides = {0};
    PF_TRY(PF_NEW(config.graphs, host->graph_count, err));
    config.graph_count = 0;
    for (const host_graph *graph = host->graphs; graph; graph = graph->next)
        if (!graph->created && !graph->leaving)
            config.graphs[config.graph_count++] = graph->config;
    sluice_status status = host_uncopied_find(&config, &asides, err);
    host->census->earliest_ns = pf_monotonic_ns() + (int64_t)asides.count * PAUSE_NS;
    if (status == SLUICE_OK && review_names(host->census, &asides))
        status = start_child(host, &config, &asides, err);
    host_uncopied_free(&asides);
    free(config.graphs);
    return status;
}

static void note_failure(host_census *census, sluice_status status)
{
    host_log("error", "uncopied-not-checked", "code=%s", sluice_status_name(status));
    census->names = UINT64_MAX; /* so the next listing starts a child */
}

static void reap_child(host_server *host)
{
    host_census *census = host->census;
    census_result result;
    bool ended = false;
    size_t got = 0;
    if (pf_child_wait(&census->child, PF_AT_ONCE, &ended, &(int){0}, NULL) != SLUICE_OK || !ended)
        return;
    if (pf_pipe_read(census->channel, &result, sizeof result, &got, &(bool){false}, NULL) != SLUICE_OK ||
        got != sizeof result)
        result = (census_result){census->total, SLUICE_INTERNAL};
    census->child = (pf_child){0};
    pf_descriptor_close(&census->channel);
    census->total = result.total;
    host_status_forget(host);
    if (result.status != SLUICE_OK)
        note_failure(census, result.status);
}

void host_census_tick(host_server *host, int64_t now)
{
    sluice_error error = {0};
    if (!host->catalog || (!host->census && PF_NEW(host->census, 1, NULL) != SLUICE_OK))
        return;
    host_census *census = host->census;
    if (census->child.pid != 0)
        reap_child(host);
    if (census->child.pid != 0 || host->draining || host->catalog_lost || now < census->earliest_ns ||
        (now < census->due_ns && pf_wall_us() < census->expires_us))
        return;
    census->due_ns = now + LIST_NS;
    census->expires_us = INT64_MAX;
    if (list_names(host, &error) != SLUICE_OK)
        note_failure(census, error.code);
}

void host_census_request(host_server *host)
{
    if (host->census)
        host->census->due_ns = 0;
}

host_uncopied_total host_census_total(const host_server *host)
{
    host_uncopied_total total = host->census ? host->census->total : (host_uncopied_total){0};
    for (const host_graph *graph = host->graphs; graph && host->role == HOST_FENCED; graph = graph->next)
        total.commits += graph->copy.uncopied;
    return total;
}

void host_census_stop(host_server *host)
{
    host_census *census = host->census;
    if (census && census->child.pid != 0) {
        pf_child_kill(&census->child);
        (void)pf_child_wait(&census->child, PF_FOREVER, &(bool){false}, &(int){0}, NULL); /* it cannot survive */
        pf_descriptor_close(&census->channel);
    }
    free(census);
    host->census = NULL;
}
