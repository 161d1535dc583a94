/*
 * Checks that the supervisor's counts and lists agree. Builds with failpoints do so after each turn of the main loop, so
 * a test fails in the turn that breaks an invariant.
 */
#include "host/monitor/monitor.h"
#include "platform/check.h"

#if SLUICE_FAILPOINTS

#define ALL_GRAPHS_MAX 256u /* with more, only the active ones are checked: an idle graph must cost a turn nothing */

static void check_state(const host_graph *graph)
{
    PF_ALWAYS((graph->change != NULL) == host_graph_is_changing(graph));
    PF_ALWAYS(host_graph_is_leaving(graph) || graph->state.staying == graph->state.now);
    PF_ALWAYS(host_graph_is_ready(graph) || host_graph_is_leaving(graph) || graph->problem.code != SLUICE_OK);
    PF_ALWAYS(!host_graph_is_changing(graph) || graph->queued + graph->running > 0);
    PF_ALWAYS(graph->samples || graph->queued + graph->running + graph->runners == 0);
    PF_ALWAYS(!host_graph_is_changing(graph) || !host_graph_has_editor(graph));
    PF_ALWAYS(graph->loading <= graph->writing);
    PF_ALWAYS(graph->maintenance.refused_jobs <= graph->queued + graph->writing);
    PF_ALWAYS(!graph->maintenance.last_job || graph->maintenance.last_job->state <= HOST_RUNNING);
    PF_ALWAYS(graph->copy.copied <= graph->copy.changes);
}

static void check_all_graphs(const host_server *host)
{
    uint32_t count = 0, leaving = 0, deferred = 0, editors = 0;
    uint64_t weights = 0;
    for (const host_graph *graph = host->graphs; graph; graph = graph->next) {
        check_state(graph);
        count++;
        leaving += host_graph_is_leaving(graph);
        deferred += host_graph_is_deferred(graph);
        editors += host_graph_has_editor(graph);
        weights += host_graph_is_leaving(graph) ? 0 : graph->config.weight;
    }
    PF_ALWAYS(count == host->graph_count);
    PF_ALWAYS(leaving == host->leaving);
    PF_ALWAYS(deferred == host->deferred);
    PF_ALWAYS(editors <= host->editors);
    PF_ALWAYS(weights == host->weights);
}

typedef struct totals {
    uint32_t queued, running, writing, runners;
} totals;

static totals check_active_graphs(const host_server *host)
{
    totals sum = {0};
    uint32_t count = 0;
    for (const host_graph *graph = host->active; graph; graph = graph->active_next) {
        uint32_t queued = 0, in_lanes = 0;
        check_state(graph);
        for (const host_job *job = graph->queue; job; job = job->queued_next, queued++)
            PF_ALWAYS(job->graph == graph && job->state == HOST_WAITING);
        for (unsigned lane = 0; lane < HOST_LANES; lane++)
            in_lanes += graph->in_lane[lane];
        PF_ALWAYS(graph->samples && queued == graph->queued && in_lanes == graph->running);
        count++;
        sum.queued += graph->queued;
        sum.running += graph->running;
        sum.writing += graph->writing;
        sum.runners += graph->runners;
    }
    PF_ALWAYS(count == host->active_count);
    return sum;
}

static void check_jobs(const host_server *host, totals of_graphs)
{
    uint32_t in_state[HOST_ENDED + 1] = {0}, used[HOST_LANES] = {0}, running = 0, writing = 0, extra = 0;
    for (const host_job *job = host->oldest; job; job = job->next) {
        PF_ALWAYS(job->next ? job->next->previous == job : host->newest == job);
        PF_ALWAYS(job->state == HOST_ENDED ? !job->waiters : job->graph != NULL);
        PF_ALWAYS(!job->runner || (job->state == HOST_RUNNING && job->runner->job == job));
        in_state[job->state]++;
        if (job->state != HOST_RUNNING || job->carried)
            continue;
        running++;
        writing += !job->reads;
        extra += job->extra;
        used[job->lane] += job->workers;
    }
    PF_ALWAYS(in_state[HOST_WAITING] == of_graphs.queued);
    PF_ALWAYS(in_state[HOST_COPYING] == host->copying);
    PF_ALWAYS(in_state[HOST_ENDED] == host->ended);
    PF_ALWAYS(running == of_graphs.running && writing == of_graphs.writing && extra == host->extra);
    for (unsigned lane = 0; lane < HOST_LANES; lane++)
        PF_ALWAYS(used[lane] == host->used[lane]);
}

static void check_runners(const host_server *host, totals of_graphs)
{
    uint32_t count = 0;
    for (const host_runner *runner = host->runners; runner < host->runners + HOST_RUNNERS_MAX; runner++) {
        if (runner->state == HOST_RUNNER_NONE)
            continue;
        count++;
        PF_ALWAYS(runner->state != HOST_RUNNER_IDLE || !runner->job);
        PF_ALWAYS(!runner->job || runner->job->graph == runner->graph); /* no runner serves two tenants */
    }
    PF_ALWAYS(count == of_graphs.runners);
}

void host_check_invariants(const host_server *host)
{
    if (host->graph_count <= ALL_GRAPHS_MAX)
        check_all_graphs(host);
    PF_ALWAYS(host->edits || host->editors == 0);
    PF_ALWAYS(!host->edits || host->editors > 0 || host->recorder.wanted > 0); /* an edit waits for nothing else */
    const totals of_graphs = check_active_graphs(host);
    check_jobs(host, of_graphs);
    check_runners(host, of_graphs);
}

#endif
