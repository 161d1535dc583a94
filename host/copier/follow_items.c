/* Keeps an item for each key of the continuous copy, and notices which need a task (host/copier/follow_state.h). */
#include "host/catalog/catalog.h"
#include "host/copier/follow_state.h"
#include "host/scheduler/scheduler.h"
#include "platform/s3/s3.h"

#define POLL_SHARE 40 /* fingerprints take at most 1/40 of the supervisor's time */

static int by_key(const void *key, const void *item)
{
    return memcmp(key, &(*(host_followed *const *)item)->key, sizeof(pf_id));
}

host_followed *host_follow_need_item(host_follow *follow, const pf_id *key)
{
    const size_t at = PF_ARRAY_LOWER_BOUND(&follow->items, key, by_key);
    if (at < follow->items.count && pf_id_equal(&follow->items.items[at]->key, key))
        return follow->items.items[at];
    follow->due.count = 0;
    if (PF_ARRAY_RESERVE(&follow->items, 1, NULL) != SLUICE_OK ||
        PF_ARRAY_RESERVE(&follow->due, follow->items.count + 1, NULL) != SLUICE_OK)
        return NULL;
    host_followed *item = malloc(sizeof *item);
    if (!item)
        return NULL;
    *item = (host_followed){.key = *key, .tidy_ns = NEVER};
    for (size_t i = follow->items.count++; i > at; i--)
        follow->items.items[i] = follow->items.items[i - 1];
    return follow->items.items[at] = item;
}

void host_follow_want(host_followed *item, bool checks)
{
    checks &= is_check(item);
    item->wanted = true;
    if (item->graph)
        host_copy_changed(item->graph);
    if (item->graph && checks)
        item->routine = item->graph->copy.changes;
}

void host_follow_outdate_copiers(host_follow *follow)
{
    for (size_t i = 0; i < SLOTS; i++)
        follow->slots[i].outdated = true;
}

static void link_graph(host_server *host, host_graph *graph)
{
    pf_id key = {0};
    if (!graph->created)
        key = host_listed_key(graph->config.name);
    graph->copy.followed = NULL;
    if (pf_is_s3_url(graph->config.path) || (graph->created && !pf_id_parse(host_catalog_id(graph), &key)))
        return;
    host_followed *item = host_follow_need_item(host->follow, &key);
    host->follow->relinks |= !item;
    if (!item || item->graph) /* a graph that is leaving still has the name */
        return;
    graph->copy.followed = item;
    item->graph = graph;
    if (!host_graph_is_leaving(graph))
        item->name = pf_xxh64_of(graph->config.name, strlen(graph->config.name));
}

void host_follow_link_graphs(host_server *host, int64_t now)
{
    host_follow *follow = host->follow;
    const bool reloaded = follow->relinks; /* entries may have been edited */
    follow->relinks = false;
    follow->graphs_ever = host->graphs_ever;
    follow->graph_count = host->graph_count;
    follow->pass_ns = now;
    for (size_t i = 0; i < follow->items.count; i++)
        follow->items.items[i]->graph = NULL;
    for (host_graph *graph = host->graphs; graph; graph = graph->next)
        link_graph(host, graph);
    for (size_t i = 0; i < follow->items.count; i++) {
        host_followed *item = follow->items.items[i];
        const uint32_t number = item->graph ? item->graph->number : 0;
        if (number != item->number && host->role == HOST_PRIMARY) /* a removal need not wait for a retry */
            item->failures = 0;
        if (number != item->number)
            item->routine = 0;
        if (number != item->number && item->graph && !item->graph->created) /* they may know its predecessor's path */
            host_follow_outdate_copiers(follow);
        if (number != item->number && number && reloaded && host->role != HOST_FENCED)
            item->tidy_ns =
                earlier(item->tidy_ns, pf_schedule_at(now) + HOST_SURVEY_NS / 288 * (32 + item->key.bytes[15]));
        if ((number != item->number || reloaded) && (host->role == HOST_PRIMARY || (number && reloaded)))
            host_follow_want(item, true);
        item->number = number;
    }
}

void host_follow_poll_fingerprints(host_server *host, int64_t now, int64_t until_ns)
{
    host_follow *follow = host->follow;
    for (size_t n = 0; n < follow->items.count && pf_monotonic_ns() < until_ns; n++) {
        host_followed *item = follow->items.items[follow->polled++ % follow->items.count];
        if (item->graph && !item->running && !is_behind(item) &&
            host_fingerprint(item->graph->config.path) != item->fingerprint)
            host_follow_want(item, false);
    }
    const int64_t pause_ns = (pf_monotonic_ns() - now) * POLL_SHARE, least_ns = earlier(lag_ns(host) / 5, 1000 * MS);
    follow->poll_ns =
        now + (pause_ns > least_ns || pf_monotonic_ns() >= until_ns ? earlier(pause_ns, 1000 * MS) : least_ns);
}
