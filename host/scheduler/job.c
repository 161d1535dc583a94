/*
 * A job's record, and the host's list of them. An ended job is freed only at the end of a turn.
 */
#include "host/scheduler/scheduler.h"
#include <stdlib.h>

host_job *host_job_find(host_server *host, const pf_id *id)
{
    host_job *job = host->newest;
    while (job && !pf_id_equal(&job->id, id))
        job = job->previous;
    return job;
}

void host_job_drop_request(host_job *job)
{
    free(job->line);
    job->line = NULL;
    free(job->bookmarks);
    job->bookmarks = NULL;
    for (uint32_t i = 0; i < job->descriptor_count; i++)
        pf_descriptor_close(&job->descriptors[i]);
    job->descriptor_count = 0;
    while (job->room.record_count > 0)
        pf_scratch_close(job->room.records[--job->room.record_count]);
    free(job->room.records);
    job->room.records = NULL;
}

void host_job_free(host_job *job)
{
    host_job_drop_request(job);
    pf_buffer_free(&job->record);
    pf_buffer_free(&job->output[0]);
    pf_buffer_free(&job->output[1]);
    host_spool_free(&job->hold.output);
    free(job->statement.masked);
    free(job);
}

void host_job_link(host_server *host, host_job *job)
{
    host->changes++;
    job->submitted_ns = pf_monotonic_ns();
    job->previous = host->newest;
    if (host->newest)
        host->newest->next = job;
    else
        host->oldest = job;
    host->newest = job;
}

static void unlink_job(host_server *host, host_job *job)
{
    if (job->previous)
        job->previous->next = job->next;
    else
        host->oldest = job->next;
    if (job->next)
        job->next->previous = job->previous;
    else
        host->newest = job->previous;
}

void host_job_trim_first(host_server *host, host_job *job)
{
    if (job == host->oldest)
        return;
    unlink_job(host, job);
    job->previous = NULL;
    job->next = host->oldest;
    host->oldest->previous = job;
    host->oldest = job;
}

void host_jobs_trim(host_server *host)
{
    for (host_job *job = host->oldest; job && host->ended > HOST_ENDED_KEPT;) {
        host_job *next = job->next;
        if (job->state == HOST_ENDED) {
            unlink_job(host, job);
            host_job_free(job);
            host->ended--;
        }
        job = next;
    }
}

static sluice_status put_request(pf_buffer *line, const op_call *call)
{
    st_json json;
    st_json_begin(&json, line);
    st_json_object(&json);
    st_json_name(&json, "params");
    st_json_object(&json);
    st_json_name(&json, "request");
    op_request_encode(call, &json);
    st_json_object_end(&json);
    st_json_object_end(&json);
    PF_TRY(st_json_end(&json, false, NULL));
    return pf_buffer_append(line, "", 1, NULL);
}

host_job *host_job_make(host_graph *graph, const op_def *op)
{
    host_job *job = calloc(1, sizeof *job);
    if (!job)
        return NULL;
    job->id = pf_id_new();
    job->operation = pf_id_new_operation();
    job->command = op;
    job->reads = !(op->traits & OP_WRITES);
    job->lane = HOST_POOL;
    job->graph = graph;
    job->user = pf_user();
    job->workers = 1;
    job->start_by_ns = job->end_by_ns = INT64_MAX;
    return job;
}

host_job *host_job_make_own(host_graph *graph, const op_call *call)
{
    pf_buffer line = {0};
    host_job *job = put_request(&line, call) == SLUICE_OK ? host_job_make(graph, call->op) : NULL;
    if (!job) {
        pf_buffer_free(&line);
        return NULL;
    }
    job->length = line.length - 1;
    job->line = (char *)line.data; /* the job's from here on */
    job->low = true;
    return job;
}

bool host_job_is_cancelled(const host_job *job)
{
    return job->failed.code == SLUICE_CANCELLED || (job->reads && job->code == SLUICE_CANCELLED);
}

/* A graph with a running job makes progress, however long that job is, and so does one that backs off. */
uint32_t host_jobs_stuck(const host_server *host, int64_t now)
{
    int64_t since = now - host->config.stuck_seconds * INT64_C(1000000000);
    uint32_t stuck = 0;
    for (const host_job *job = host->oldest; job; job = job->next) {
        if (job->state == HOST_WAITING && !job->low && job->graph->running == job->graph->in_lane[HOST_FOLLOW])
            stuck +=
                job->submitted_ns < since && job->graph->idle_since_ns < since && job->graph->not_before_ns < since;
    }
    for (uint32_t i = 0; i < HOST_RUNNERS_MAX; i++) {
        const host_runner *runner = &host->runners[i];
        int64_t halted_ns = runner->killed_ns ? runner->killed_ns : runner->stopped_since_ns;
        stuck += runner->job && halted_ns != 0 && halted_ns < since;
    }
    for (const host_graph *graph = host->graphs; graph && host->editors > 0; graph = graph->next)
        stuck += host_graph_has_editor(graph) && graph->edit_began_ns < since;
    return stuck;
}

const char *host_state_name(const host_job *job)
{
    if (job->state == HOST_WAITING)
        return job->outcome_checks > 0 ? "settling" : job->attempts > 0 ? "retrying" : "queued";
    if (job->state == HOST_RUNNING)
        return job->cancelled ? "cancelling" : "running";
    if (job->state == HOST_COPYING)
        return "copying";
    if (host_job_is_cancelled(job))
        return "cancelled";
    return job->failed.code != SLUICE_OK || job->exit != 0 ? "failed" : "done";
}
