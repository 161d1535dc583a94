/*
 * Turns the records that a killed supervisor left (ledger.c) into jobs that look for their outcome.
 */
#include "host/request/operation.h"
#include "host/scheduler/scheduler.h"
#include "ops/cypher/statement.h"
#include <stdlib.h>
#include <string.h>

static bool read_id(const st_node *root, const char *name, pf_id *ret_id)
{
    const st_node *node = st_node_member(root, name);
    return node && node->kind == ST_NODE_STRING && pf_id_parse(node->text, ret_id);
}

static bool fill(host_job *job, const st_node *root)
{
    job->command = host_find_operation(op_member_text(root, "command"), op_member(root, "params"));
    if (job->command == &op_query_def) /* only writes are recorded, but without their statements */
        job->command = &op_query_write_def;
    job->user = (uint32_t)op_member_number(root, "user");
    return job->command && op_member_text(root, "user") && read_id(root, "job", &job->id) &&
           read_id(root, "operation", &job->operation);
}

/* NULL: not one that could be believed. */
static host_job *read_record(host_graph *graph, const char *text, size_t length)
{
    st_tree *tree = NULL;
    const char *problem = NULL;
    uint64_t line = 0;
    host_job *job = calloc(1, sizeof *job);
    if (!job)
        return NULL;
    job->line = strndup(text, length);
    job->length = length;
    bool good = job->line && pf_buffer_append(&job->record, text, length, NULL) == SLUICE_OK &&
                st_tree_parse(text, length, HOST_NODES_MAX, &tree, &problem, &line, NULL) == SLUICE_OK &&
                fill(job, st_tree_root(tree));
    st_tree_free(tree);
    if (!good) {
        host_job_free(job);
        return NULL;
    }
    (void)pf_fail(&job->failed, SLUICE_IO, "the supervisor exited before the job finished");
    job->failed.committed = job->failed.acknowledged = SLUICE_UNKNOWN;
    pf_hint(&job->failed, "retry with this operation id to learn the outcome");
    job->graph = graph;
    job->lane = HOST_POOL;
    job->workers = 1;
    job->reads = true; /* it changes nothing, it looks */
    job->outcome_checks = 1;
    job->start_by_ns = job->end_by_ns = INT64_MAX;
    return job;
}

void host_ledger_recover(host_server *host, host_graph *graph)
{
    pf_buffer kept = {0};
    uint32_t found = 0;
    host_ledger_open(graph, &kept);
    for (size_t at = 0; at < kept.length; at += HOST_SLOT_BYTES) {
        size_t room = kept.length - at < HOST_SLOT_BYTES ? kept.length - at : HOST_SLOT_BYTES;
        const uint8_t *end = kept.data[at] == '{' ? memchr(kept.data + at, '\n', room) : NULL;
        host_job *job =
            end ? read_record(graph, (const char *)kept.data + at, (size_t)(end - (kept.data + at)) + 1) : NULL;
        if (!job)
            continue;
        found++;
        host_job_add(host, job);
    }
    if (found > 0)
        host_log("warn", "jobs-interrupted", "graph=%u jobs=%u", graph->number, found);
    pf_buffer_free(&kept);
}
