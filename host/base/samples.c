/*
 * What graphs did lately, in steps of HOST_SAMPLE_MS, for the page and `top` (see host/base/host.h): differences of
 * the counters that the metrics show, in a ring for each active graph and one for the host. Latencies are told from the cells of a histogram, so
 * they are as exact as its bounds.
 */
#include "host/base/host.h"

static void add(host_sample *to, const host_sample *sample)
{
    to->commits += sample->commits;
    to->conflicts += sample->conflicts;
    to->syncs += sample->syncs;
    to->queued += sample->queued;
    to->running += sample->running;
    for (unsigned i = 0; i <= HOST_SECONDS_BUCKETS; i++)
        to->took[i] += sample->took[i];
}

void host_samples_take(host_server *host, host_graph *graph)
{
    const pf_tallies *tallies = &graph->shared->tallies;
    host_sample *sample = &graph->samples[host->sample_at];
    host_sample_base *base = &graph->sample_base;
    const host_sample_base now = {.commits = tallies->counts[PF_TALLY_COMMITS],
                                  .conflicts = host_graph_conflicts(graph),
                                  .syncs = tallies->counts[PF_TALLY_FILE_SYNCS],
                                  .took = graph->took};
    *sample = (host_sample){.commits = (uint32_t)(now.commits - base->commits),
                            .conflicts = (uint32_t)(now.conflicts - base->conflicts),
                            .syncs = (uint32_t)(now.syncs - base->syncs),
                            .queued = graph->queued,
                            .running = graph->running};
    for (unsigned i = 0; i < HOST_SECONDS_BUCKETS; i++)
        sample->took[i] = (uint32_t)(now.took.buckets[i] - base->took.buckets[i]);
    sample->took[HOST_SECONDS_BUCKETS] = (uint32_t)(now.took.count - base->took.count);
    *base = now;
    add(&host->samples[host->sample_at], sample);
}

void host_samples_tick(host_server *host, int64_t now)
{
    if (now < host->next_sample_ns)
        return;
    host->next_sample_ns = now + HOST_SAMPLE_MS * INT64_C(1000000);
    host->sample_at = (host->sample_at + 1) % HOST_SAMPLES;
    host->samples[host->sample_at] = (host_sample){0};
    for (host_graph *graph = host->active; graph; graph = graph->active_next)
        host_samples_take(host, graph);
}

void host_sample_get(const host_server *host, const host_graph *only, uint32_t number, uint32_t count,
                     host_sample *ret_sample)
{
    *ret_sample = (host_sample){0};
    const host_sample *ring = only ? only->samples : host->samples;
    for (uint32_t i = number; ring && i < number + count; i++)
        add(ret_sample, &ring[(host->sample_at + 1 + i) % HOST_SAMPLES]);
}

double host_sample_seconds(const host_sample *sample, double share)
{
    uint32_t count = sample->took[HOST_SECONDS_BUCKETS];
    double wanted = share * count, before = 0, lower = 0;
    if (count == 0)
        return 0;
    for (unsigned i = 0; i < HOST_SECONDS_BUCKETS; i++) {
        double until = sample->took[i], upper = host_seconds_bounds[i];
        if (until >= wanted && until > before)
            return lower + (upper - lower) * (wanted - before) / (until - before);
        before = until;
        lower = upper;
    }
    return lower; /* beyond all bounds */
}

const double host_seconds_bounds[HOST_SECONDS_BUCKETS] = {0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1,
                                                          0.25,  0.5,    1,     2.5,  10,    60,   600};

void host_count_seconds(host_histogram *histogram, int64_t nanoseconds)
{
    double seconds = (double)nanoseconds / 1e9;
    histogram->sum += seconds;
    histogram->count++;
    for (unsigned i = 0; i < HOST_SECONDS_BUCKETS; i++)
        histogram->buckets[i] += seconds <= host_seconds_bounds[i];
}

uint64_t host_graph_conflicts(const host_graph *graph)
{
    uint64_t count = 0;
    for (unsigned code = 0; code < PF_TALLY_CODES; code++)
        count += sluice_status_exit((sluice_status)code) == 3 ? graph->shared->tallies.failures[code] : 0;
    return count;
}
