/*
 * The newest commits of a branch, for the page (see host/base/host.h). The supervisor reads no graph itself: it asks
 * by a job of its own, `log`, when somebody looks at the page and what is known is older than the graph's last commit
 * or than a while, and keeps what the job said.
 */
#include "host/monitor/monitor.h"
#include "host/scheduler/scheduler.h"
#include "ops/table.h"
#include <stdlib.h>
#include <string.h>

#define GOOD_FOR_MS 30000 /* commits of others than hosted jobs are seen after so long */
#define NEWEST      60

bool host_lineage_is_known(const host_graph *graph, const char *branch)
{
    const host_lineage *known = &graph->lineage;
    return known->branch && !known->job && strcmp(known->branch, branch) == 0 &&
           known->commits == graph->shared->tallies.counts[PF_TALLY_COMMITS] &&
           pf_monotonic_ns() - known->asked_ns < GOOD_FOR_MS * INT64_C(1000000);
}

void host_lineage_ask(host_server *host, host_graph *graph, const char *branch, host_ended_fn *ended)
{
    host_lineage *known = &graph->lineage;
    op_call call = {.op = &op_log_def};
    if (known->job || host->draining || !host_graph_is_served(graph) || host_lineage_is_known(graph, branch))
        return;
    if (host_graph_activate(host, graph, HOST_IF_ROOM, NULL) != SLUICE_OK)
        return;
    char *name = strdup(branch);
    op_set_number(&call, "all", true);
    op_set_number(&call, "limit", NEWEST);
    op_set_text(&call, "branch", branch);
    host_job *job = name ? host_job_make_own(graph, &call) : NULL;
    if (!job) {
        free(name);
        return;
    }
    if (!known->branch || strcmp(known->branch, branch) != 0)
        known->text.length = 0;
    free(known->branch);
    known->branch = name;
    known->commits = graph->shared->tallies.counts[PF_TALLY_COMMITS];
    known->asked_ns = pf_monotonic_ns();
    known->job = job;
    job->tell_maker = ended;
    host_job_add(host, job);
}

void host_lineage_ended(host_graph *graph, const host_job *job)
{
    host_lineage *known = &graph->lineage;
    known->job = NULL;
    known->failed = job->failed.code != SLUICE_OK || job->exit != 0;
    known->text.length = 0;
    if (!known->failed)
        (void)pf_buffer_append(&known->text, job->output[0].data, job->output[0].length, NULL); /* else it is shorter */
}
