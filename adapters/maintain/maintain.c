/*
 * Maintenance as the command line calls it: the request is checked before a process is forked; then the job runs, in a
 * pool, on a cluster or here; then its attempt is ended, and the tables just before and just after the commit are measured.
 */
#include "adapters/maintain/maintain_job.h"
#include "adapters/registry.h"
#include "platform/check.h"
#include "platform/process/memory.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- the request ---- */

sluice_status co_maintain_digest(const co_maintain_options *options, pf_sha256 *ret_digest, sluice_error *err)
{
    pf_buffer text = {0};
    sluice_status status;
    PF_GOTO(status, done,
            pf_buffer_append_format(&text, err, "%s %d %llu\n", options->kind == CO_OPTIMIZE ? "optimize" : "index",
                                    (int)options->compression, (unsigned long long)options->fragment_bytes));
    for (uint32_t i = 0; i < options->type_count; i++)
        PF_GOTO(status, done, pf_buffer_append_format(&text, err, "%s\n", options->types[i]));
    if (options->if_fragments + options->if_edits + options->if_dead > 0)
        PF_GOTO(status, done,
                pf_buffer_append_format(&text, err, "/if %llu %llu %llu\n", (unsigned long long)options->if_fragments,
                                        (unsigned long long)options->if_edits, (unsigned long long)options->if_dead));
    if (options->purge)
        PF_GOTO(status, done, pf_buffer_append_text(&text, "/purge\n", err));
    *ret_digest = pf_sha256_of(text.data, text.length);
done:
    pf_buffer_free(&text);
    return status;
}

/* Unknown types, before any work. */
static sluice_status check_types(st_graph *graph, const maintain_spec *spec, sluice_error *err)
{
    st_snapshot *snapshot = NULL;
    sluice_status status = SLUICE_OK;
    PF_TRY(st_snapshot_open(graph, spec->job.request.branch, NULL, &snapshot, err));
    for (uint32_t i = 0; i < spec->options->type_count && status == SLUICE_OK; i++) {
        const st_type_def *type = NULL;
        status = st_snapshot_type(snapshot, spec->options->types[i], &type, err);
    }
    st_snapshot_close(snapshot);
    return status;
}

/* ---- on a cluster ---- */

/* The options that tasks read. In the job's description, the name of the branch follows. */
typedef struct described_options {
    uint64_t fragment_bytes, if_fragments, if_edits, if_dead;
    uint32_t kind;
    uint16_t compression;
    bool keeps_compression, purge;
} described_options;

static sluice_status attach_cluster(maintain_spec *spec, co_cluster *cluster, sluice_error *err)
{
    const co_maintain_options *options = spec->options;
    const char *branch = spec->job.request.branch;
    const described_options described = {.fragment_bytes = options->fragment_bytes,
                                         .if_fragments = options->if_fragments,
                                         .if_edits = options->if_edits,
                                         .if_dead = options->if_dead,
                                         .kind = options->kind,
                                         .compression = (uint16_t)options->compression,
                                         .keeps_compression = options->keeps_compression,
                                         .purge = options->purge};

    *cluster = (co_cluster){.scheduler = *options->scheduler, .kind = CO_CLUSTER_MAINTAIN, .workers = options->workers};
    co_cluster_attach(cluster, &spec->job);
    PF_TRY(co_put(&cluster->description, &described, sizeof described, err));
    return co_put(&cluster->description, branch, strlen(branch) + 1, err);
}

sluice_status co_maintain_serve(st_graph *graph, co_batch *batch, co_result description, sluice_error *err)
{
    described_options described;

    co_take_copy(&description, &described, sizeof described);
    const co_maintain_options options = {.fragment_bytes = described.fragment_bytes,
                                         .if_fragments = described.if_fragments,
                                         .if_edits = described.if_edits,
                                         .if_dead = described.if_dead,
                                         .kind = (co_maintain_kind)described.kind,
                                         .compression = (st_compression)described.compression,
                                         .keeps_compression = described.keeps_compression,
                                         .purge = described.purge};
    maintain_spec spec = {.options = &options,
                          .job = {.type = &maintain_job_type,
                                  .spec = &spec,
                                  .phases = maintain_phases,
                                  .graph = graph,
                                  .request.branch = (const char *)co_take(&description).data}};
    return co_batch_run(batch, &spec.job, NULL, NULL, err);
}

/* ---- the job ---- */

/* `graph_path` as in co_job. */
static sluice_status run(st_graph *graph, const char *graph_path, const co_maintain_options *options,
                         co_maintain_result *ret_result, sluice_error *err)
{
    maintain_spec spec = {.options = options,
                          .adapter = options->kind == CO_OPTIMIZE ? &ad_optimize : &ad_index,
                          .job = {.type = &maintain_job_type,
                                  .spec = &spec,
                                  .phases = maintain_phases,
                                  .graph = graph,
                                  .graph_path = graph_path,
                                  .request = co_job_request(options->branch, &options->operation),
                                  .memory = options->memory,
                                  .pool = {.workers = options->workers,
                                           .stopped_seconds = options->stopped_seconds,
                                           .progress_context = options->progress_context,
                                           .progress = options->progress},
                                  .cancelled = options->cancelled}};
    co_cluster cluster = {0};
    co_job_answer answer = {0};
    sluice_error error = {0};
    sluice_status status;
    *ret_result = (co_maintain_result){0};
    spec.job.request.message = options->message;
    spec.job.request.if_head = options->if_head;
    PF_GOTO(status, done, co_maintain_digest(options, &spec.job.request.request, &error));
    PF_GOTO(status, done, check_types(graph, &spec, &error));
    if (options->scheduler)
        PF_GOTO(status, done, attach_cluster(&spec, &cluster, &error));
    PF_GOTO(status, done, co_job_run(&spec.job, &answer, &error));
    ret_result->receipt = answer.receipt;
    ret_result->seconds = spec.job.seconds;
    ret_result->memory_peak = spec.job.memory_peak;
    status = maintain_sizes_report(&spec, ret_result, &error);
    if (status != SLUICE_OK)
        co_maintain_result_free(ret_result);
    if (status == SLUICE_NOT_FOUND) /* the branch was deleted since */
        status = SLUICE_OK;
done:
    co_cluster_close(&cluster);
    co_job_end(&spec.job, &answer, status, &error);
    if (status != SLUICE_OK && err)
        *err = error;
    return status;
}

sluice_status co_maintain_inline(st_graph *graph, const co_maintain_options *options, co_maintain_result *ret_result,
                                 sluice_error *err)
{
    if (!options->scheduler || options->memory == 0)
        return run(graph, NULL, options, ret_result, err);
    const uint64_t advised = pf_memory_advise(options->memory); /* each batch carries it to its worker */
    const sluice_status status = run(graph, NULL, options, ret_result, err);
    (void)pf_memory_advise(advised);
    return status;
}

sluice_status co_maintain(const co_maintain_options *options, co_maintain_result *ret_result, sluice_error *err)
{
    st_graph *graph = NULL;
    PF_TRY(co_graph_open(options->graph_path, PF_WRITE, &ad_registry, &graph, err));
    sluice_status status = run(graph, options->graph_path, options, ret_result, err);
    st_graph_close(graph);
    return status;
}
