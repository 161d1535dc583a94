/* See host/copier/census.h. */
#include "host/copier/census.h"
#include "host/copier/child.h"
#include "host/copier/copier.h"
#include "host/failover/uncopied.h"
#include "host/scheduler/scheduler.h"
#include "platform/check.h"

#define PAUSE_NS INT64_C(2000000) /* at least, for each directory, so that many rewinds cause few counts */

typedef struct census_result {
    host_uncopied_total total;
    sluice_status status;
    bool finished;
} census_result;

typedef struct census_order {
    host_config config;
    host_asides asides;
} census_order;

typedef struct host_census {
    co_background child;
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

static void take_census(host_server *host, void *context, void *results)
{
    const census_order *order = context;
    host_transfer transfer = {.config = order->config};
    census_result *result = results;
    sluice_error error = {0};
    result->status = pf_volume_open(host->config.directory, PF_WRITE, &transfer.catalog, &error);
    if (result->status == SLUICE_OK) {
        result->status = host_uncopied_delete(&transfer, &order->asides, &error);
        if (count_commits(&transfer, &order->asides, &result->total, &error) != SLUICE_OK)
            result->status = error.code;
    }
    result->finished = true;
}

/* ---- in the supervisor ---- */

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
    census_order order = {0};
    PF_ALWAYS(host->listener >= 0); /* so the list of graphs is allocated */
    PF_TRY(host_copier_configure(host, &order.config, err));
    sluice_status status = host_uncopied_find(&order.config, &order.asides, err);
    host->census->earliest_ns = pf_monotonic_ns() + (int64_t)order.asides.count * PAUSE_NS;
    if (status == SLUICE_OK && review_names(host->census, &order.asides))
        status = host_child_start(host, &host->census->child, take_census, &order, sizeof(census_result), err);
    host_uncopied_free(&order.asides);
    free(order.config.graphs);
    return status;
}

static void note_failure(host_census *census, sluice_status status)
{
    host_log("error", "uncopied-not-checked", "code=%s", sluice_status_name(status));
    census->names = UINT64_MAX; /* so the next listing starts a child */
}

static void take_result(host_server *host)
{
    host_census *census = host->census;
    const census_result *result = census->child.results.address;
    if (result->finished)
        census->total = result->total;
    if (!result->finished || result->status != SLUICE_OK)
        note_failure(census, result->finished ? result->status : SLUICE_INTERNAL);
    co_background_end(&census->child);
    host_status_forget(host);
}

void host_census_tick(host_server *host, int64_t now)
{
    sluice_error error = {0};
    if (!host->catalog || (!host->census && PF_NEW(host->census, 1, NULL) != SLUICE_OK))
        return;
    host_census *census = host->census;
    if (co_background_await(&census->child, PF_AT_ONCE))
        take_result(host);
    if (census->child.is_running || host->draining || host->catalog_lost || now < census->earliest_ns ||
        (pf_schedule_at(now) < census->due_ns && pf_wall_us() < census->expires_us))
        return;
    census->due_ns = pf_schedule_at(now) + HOST_CENSUS_NS;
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

bool host_census_is_busy(const host_server *host)
{
    return host->census && host->census->child.is_running;
}

void host_census_stop(host_server *host)
{
    if (host->census)
        co_background_end(&host->census->child);
    free(host->census);
    host->census = NULL;
}
