/*
 * The methods `probe` and `metrics`, with which the gateway of `sluice serve GRAPH` answers /healthz and /metrics
 * (host/api/probe.c).
 *
 * A probe is a job, so it fails wherever a statement would: at admission, at the start of a runner, or in the graph's
 * files. Callers need no token, so they all share one job at a time, and ended probes do not displace the jobs that the
 * host remembers.
 */
#include "host/monitor/monitor.h"
#include "host/scheduler/scheduler.h"
#include "host/socket/rpc.h"
#include "ops/operation.h"
#include "platform/volume/free_space.h"

#define ROOM_LEAST (UINT64_C(4) << 20) /* free bytes, below which even small writes begin to fail */

static sluice_status run_probe(op_call *call, sluice_error *err)
{
    PF_TRY(op_open(call, PF_WRITE, err));
    PF_TRY(op_pin(call, err));
    if (pf_volume_free_bytes(st_graph_volume(call->graph)) < ROOM_LEAST)
        return pf_fail(err, SLUICE_NO_SPACE, "the graph's disk is full");
    return SLUICE_OK;
}

static const op_field fields[] = {OP_READ_BRANCH_FIELD, {0}};
static const op_def probe_def = {.name = "probe", .fields = fields, .run = run_probe};

static host_job *find_last_probe(const host_server *host)
{
    host_job *job = host->newest;
    while (job && job->command != &probe_def)
        job = job->previous;
    return job;
}

static sluice_status start_probe(host_server *host, host_job **ret_job, sluice_error *err)
{
    *ret_job = host_job_make_own(host->graphs, &(op_call){.op = &probe_def});
    if (!*ret_job)
        return pf_fail_memory(err);
    (*ret_job)->low = false;
    (*ret_job)->unrequested = true;
    return host_job_admit(host, *ret_job, err);
}

static bool is_gateway_of_guest(const rpc_request *request)
{
    if (host_is_guest(request->host) && request->id.length > 0)
        return true;
    host_rpc_answer_parameters(request, "this method is only for the gateway of `sluice serve GRAPH`");
    return false;
}

static void answer_text(const rpc_request *request, const void *text, size_t length)
{
    st_json json;
    host_rpc_begin(&json, request->client, &request->id);
    op_put_object(&json, "result");
    st_json_name(&json, "stdout");
    st_json_lossy_text(&json, text, length);
    st_json_object_end(&json);
    host_rpc_end(request->host, request->client, &json);
}

/* A server whose places are taken by running jobs is busy, which is no fault. The job then serves a later probe. */
static sluice_status answer_probe(const rpc_request *request, sluice_error *err)
{
    host_server *host = request->host;
    host_job *job = find_last_probe(host);
    if (host_jobs_stuck(host, pf_monotonic_ns()) > 0)
        return pf_fail(err, SLUICE_TIMEOUT, "jobs make no progress");
    if (job && job->state == HOST_ENDED) {
        host_job_trim_first(host, job);
        job = NULL;
    }
    if (!job)
        PF_TRY(start_probe(host, &job, err));
    host_dispatch(host);
    if (job->state != HOST_WAITING || job->graph->running == 0 || host->draining)
        return host_rpc_wait_for(request, job, false, err);
    answer_text(request, "", 0);
    return SLUICE_OK;
}

void host_rpc_probe(const rpc_request *request)
{
    sluice_error error = {0};
    if (is_gateway_of_guest(request) && answer_probe(request, &error) != SLUICE_OK)
        host_rpc_answer_error(request, &error);
}

void host_rpc_metrics(const rpc_request *request)
{
    pf_buffer page = {0};
    if (!is_gateway_of_guest(request))
        return;
    host_metrics_put(&page, request->host);
    answer_text(request, page.data, page.length);
    pf_buffer_free(&page);
}
